//! Reads from the CronJobs of a StatefulSet how they were scheduled, so that its backups can go on under another name or with other flags.

use std::collections::BTreeSet;

use serde_json::Value;

use super::jobs::WEEKLY;
use crate::gitops::GitOps;
use crate::kubernetes::{list, name, name_of, text, texts};

const CONTAINER: &str = "/spec/jobTemplate/spec/template/spec/containers/0";
/// The flag of a proof that an earlier guardian must not run, because its copy would get the folders of the original.
pub const OWN_FOLDERS: &str = "--own-folders";
/// The flags of a CronJob that `backup schedule` derives from the StatefulSet or from its own flags.
const DERIVED: [&str; 6] = [OWN_FOLDERS, "--namespace=", "--installation=", "--expect-", "--name=", "--if-due="];
/// The flags of a schedule that `guardian guard` has too.
const OF_GUARD: [&str; 5] = ["--secret=", "--restic-image=", "--memory=", "--cpu=", "--skip-isolation-test"];

pub(crate) fn arguments(cron_job: &Value) -> Vec<String> {
    list(cron_job, &format!("{CONTAINER}/args")).iter().filter_map(Value::as_str).map(|word| word.replace("$$", "$")).collect()
}

/// Whether a CronJob makes or proves backups of this StatefulSet.
#[must_use]
pub fn is_for(cron_job: &Value, namespace: &str, set: &str) -> bool {
    matches!(&arguments(cron_job)[..], [command, _, name, of, ..] if command == "backup" && name == set && *of == format!("--namespace={namespace}"))
}

/// The CronJob without its condition, if it runs this subcommand of `guardian backup`.
#[must_use]
pub fn unconditional(cron_job: &Value, subcommand: &str) -> Option<Value> {
    let mut changed = arguments(cron_job).get(1).is_some_and(|own| own == subcommand).then(|| cron_job.clone())?;
    let words = changed.pointer_mut(&format!("{CONTAINER}/args"))?.as_array_mut()?;
    words.retain(|word| !word.as_str().is_some_and(|word| word.starts_with("--if-due=")));
    Some(changed)
}

/// Whether Helm or a GitOps tool would bring a deleted CronJob back.
#[must_use]
pub fn is_managed(cron_job: &Value) -> bool {
    GitOps::of(cron_job).is_some() || texts(cron_job, "/metadata/annotations").contains_key("meta.helm.sh/release-name")
}

/// The namespace and the name of the Secret with which the CronJobs store dumps.
#[must_use]
pub fn secret(cron_jobs: &[Value]) -> Option<String> {
    flags(cron_jobs).iter().find_map(|flag| flag.strip_prefix("--secret=")).map(str::to_owned)
}

/// Whether `guardian guard` may apply its manifests over the stored CronJobs. Nobody else must have written those, and they must
/// differ only in the flags of that command.
#[must_use]
pub fn may_guard_correct(stored: &[Value], manifests: &[Value]) -> bool {
    let wanted: Vec<Value> = manifests.iter().filter(|object| text(object, "/kind") == "CronJob").cloned().collect();
    let other_flags = |cron_jobs: &[Value]| -> BTreeSet<String> {
        flags(cron_jobs).into_iter().filter(|flag| !OF_GUARD.iter().any(|own| flag.starts_with(own))).collect()
    };
    let names = |cron_jobs: &[Value]| -> BTreeSet<String> {
        cron_jobs.iter().map(|job| format!("{}/{}", text(job, "/metadata/namespace"), name(job))).collect()
    };
    let mut writers = stored.iter().flat_map(|cron_job| list(cron_job, "/metadata/managedFields"));
    let is_own = writers.all(|writer| text(writer, "/manager") == "guardian" || text(writer, "/subresource") == "status");
    is_own && names(stored) == names(&wanted) && other_flags(stored) == other_flags(&wanted)
}

/// The flags with which `guardian backup schedule` writes the same CronJobs.
#[must_use]
pub fn flags(cron_jobs: &[Value]) -> Vec<String> {
    let mut flags: Vec<String> = Vec::new();
    for cron_job in cron_jobs {
        let (words, cron) = (arguments(cron_job), text(cron_job, "/spec/schedule"));
        let own = words.iter().skip(3).filter(|word| !DERIVED.iter().any(|derived| word.starts_with(derived))).cloned();
        let of_container = |flag: &str, pointer: &str| format!("--{flag}={}", text(cron_job, &format!("{CONTAINER}/{pointer}")));
        let secret = text(cron_job, &format!("{CONTAINER}/envFrom/0/secretRef/name"));
        let found: Vec<String> = match words.get(1).map(String::as_str) {
            Some("create") => own
                .chain([format!("--backup-at={cron}"), format!("--secret={}/{secret}", text(cron_job, "/metadata/namespace"))])
                .chain(
                    [("restic-image", "image"), ("memory", "resources/limits/memory"), ("cpu", "resources/limits/cpu")]
                        .map(|(flag, at)| of_container(flag, at)),
                )
                .collect(),
            // The image is that of the present installation.
            Some("prove") => own.filter(|word| !word.starts_with("--image=")).chain([format!("--prove-at={cron}")]).collect(),
            Some("log") => {
                let interval =
                    cron.strip_prefix("*/").and_then(|rest| Some(format!("--log-interval={}m", rest.split_once(' ')?.0)));
                own.filter_map(|word| Some(format!("--log-timeout={}", word.strip_prefix("--timeout=")?)))
                    .chain(interval)
                    .collect()
            }
            Some("base") if !list(cron_job, &format!("{CONTAINER}/env")).iter().any(|one| name_of(one) == WEEKLY) => {
                vec!["--daily-base-backups".to_owned()]
            }
            _ => Vec::new(),
        };
        let zone =
            Some(text(cron_job, "/spec/timeZone")).filter(|zone| !zone.is_empty()).map(|zone| format!("--time-zone={zone}"));
        for flag in found.into_iter().chain(zone) {
            let is_given =
                |other: &String| !flag.starts_with("--without-volume") && other.split('=').next() == flag.split('=').next();
            if !flags.iter().any(is_given) {
                flags.push(flag);
            }
        }
    }
    let has_proof = flags.iter().any(|flag| flag.starts_with("--prove-at="));
    flags.extend((!has_proof).then(|| "--no-proof".to_owned()));
    flags
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn proof(namespace: &str, manager: &str, flag: &str) -> Value {
        let writers = json!([{"manager": manager}, {"manager": "kube-controller-manager", "subresource": "status"}]);
        let pod = json!({"spec": {"containers": [{"args": ["backup", "prove", "db", flag]}]}});
        json!({
            "kind": "CronJob",
            "metadata": {"namespace": namespace, "name": "db-proof", "managedFields": writers},
            "spec": {"jobTemplate": {"spec": {"template": pod}}},
        })
    }

    #[test]
    fn guard_corrects_only_its_own_flags_in_its_own_cron_jobs() {
        let wanted = [proof("backups", "", "--skip-isolation-test")];
        assert!(may_guard_correct(&[proof("backups", "guardian", "--namespace=shop")], &wanted));
        assert!(!may_guard_correct(&[proof("backups", "kubectl", "--namespace=shop")], &wanted));
        assert!(!may_guard_correct(&[proof("backups", "guardian", "--keep-daily=7")], &wanted));
        assert!(!may_guard_correct(&[proof("other", "guardian", "--namespace=shop")], &wanted));
        assert!(!may_guard_correct(&[], &wanted));
    }
}
