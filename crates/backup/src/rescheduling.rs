//! Reads from the CronJobs of a StatefulSet how they were scheduled, so that its backups can go on under another name or with other flags.

use std::collections::BTreeSet;

use guardian_objects::gitops::GitOps;
use guardian_objects::{Container, CronJob, EnvSource, Object, names, of_kind};
use serde_json::Value;

use super::jobs::{EPHEMERAL_STORAGE, WEEKLY};

/// The flag of a proof that an earlier guardian must not run, because its copy would get the folders of the original.
pub const OWN_FOLDERS: &str = "--own-folders";
/// The flags of a CronJob that `backup schedule` derives from the StatefulSet or from its own flags.
const DERIVED: [&str; 6] = [OWN_FOLDERS, "--namespace=", "--installation=", "--expect-", "--name=", "--if-due="];
/// The flags of a schedule that `guardian guard` has too.
const OF_GUARD: [&str; 8] = [
    "--secret=",
    "--restic-image=",
    "--memory=",
    "--cpu=",
    "--ephemeral-storage=",
    "--network-policies",
    "--egress-ports=",
    "--skip-isolation-test",
];

fn container(cron_job: &CronJob) -> &Container {
    cron_job.pod_spec().containers().first().unwrap_or(Container::absent())
}

pub(crate) fn arguments(cron_job: &CronJob) -> Vec<String> {
    container(cron_job).args().iter().map(|word| word.replace("$$", "$")).collect()
}

/// Whether a CronJob makes or proves backups of this StatefulSet.
#[must_use]
pub fn is_for(cron_job: &CronJob, namespace: &str, set: &str) -> bool {
    matches!(&arguments(cron_job)[..], [command, _, name, of, ..] if command == "backup" && name == set && *of == format!("--namespace={namespace}"))
}

/// The CronJob without its condition, if it runs this subcommand of `guardian backup`.
#[must_use]
pub fn unconditional(cron_job: &CronJob, subcommand: &str) -> Option<CronJob> {
    if arguments(cron_job).get(1)? != subcommand {
        return None;
    }
    let mut words = container(cron_job).args();
    words.retain(|word| !word.starts_with("--if-due="));
    // The command refuses this part of the condition without the rest.
    let mut variables = container(cron_job).env().to_vec();
    variables.retain(|variable| variable.name() != WEEKLY);
    let mut changed = cron_job.clone();
    let worker = changed.pod_spec_mut().get()?.containers_mut().items().next()?;
    worker.args_mut().set(words);
    worker.env_mut().set(variables);
    Some(changed)
}

/// Whether Helm or a GitOps tool would bring a deleted CronJob back.
#[must_use]
pub fn is_managed(cron_job: &CronJob) -> bool {
    GitOps::of(cron_job).is_some() || cron_job.annotation("meta.helm.sh/release-name").is_some()
}

/// The namespace and the name of the Secret with which the CronJobs store dumps.
#[must_use]
pub fn secret(cron_jobs: &[CronJob]) -> Option<String> {
    flags(cron_jobs).iter().find_map(|flag| flag.strip_prefix("--secret=")).map(str::to_owned)
}

/// Whether `guardian guard` may apply its manifests over the stored CronJobs. Nobody else must have written those, and they must
/// differ only in the flags of that command.
#[must_use]
pub fn may_guard_correct(stored: &[CronJob], manifests: &[Object]) -> bool {
    let wanted: Vec<CronJob> = of_kind(manifests).cloned().collect();
    let other_flags = |cron_jobs: &[CronJob]| -> BTreeSet<String> {
        flags(cron_jobs).into_iter().filter(|flag| !OF_GUARD.iter().any(|own| flag.starts_with(own))).collect()
    };
    let names = |cron_jobs: &[CronJob]| -> BTreeSet<String> {
        cron_jobs.iter().map(|job| format!("{}/{}", job.namespace(), job.name())).collect()
    };
    let mut writers = stored.iter().flat_map(|cron_job| cron_job.managed_fields());
    let is_own = writers.all(|writer| writer.manager() == "guardian" || writer.subresource() == "status");
    is_own && names(stored) == names(&wanted) && other_flags(stored) == other_flags(&wanted)
}

/// The flags with which `guardian backup schedule` writes the same CronJobs.
#[must_use]
pub fn flags(cron_jobs: &[CronJob]) -> Vec<String> {
    let mut flags: Vec<String> = Vec::new();
    for cron_job in cron_jobs {
        let zone = cron_job.time_zone().filter(|zone| !zone.is_empty()).map(|zone| format!("--time-zone={zone}"));
        for flag in flags_of_step(cron_job).into_iter().chain(zone).chain(network_flags(cron_job)) {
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

fn network_flags(cron_job: &CronJob) -> Vec<String> {
    match cron_job.annotation(names::EGRESS_PORTS) {
        None => Vec::new(),
        Some("") => vec!["--network-policies".to_owned()],
        Some(ports) => vec!["--network-policies".to_owned(), format!("--egress-ports={ports}")],
    }
}

/// The flags that one CronJob shows, apart from its time zone and its NetworkPolicy.
fn flags_of_step(cron_job: &CronJob) -> Vec<String> {
    let words = arguments(cron_job);
    let cron = cron_job.schedule();
    let worker = container(cron_job);
    let own = words.iter().skip(3).filter(|word| !DERIVED.iter().any(|derived| word.starts_with(derived))).cloned();
    match words.get(1).map(String::as_str) {
        Some("create") => {
            let secret = worker.env_from().first().map_or("", EnvSource::secret_name);
            let limit = |resource| worker.resources().limit(resource).and_then(Value::as_str).unwrap_or_default();
            let of_manifest = [
                format!("--backup-at={cron}"),
                format!("--secret={}/{secret}", cron_job.namespace()),
                format!("--restic-image={}", worker.image()),
                format!("--memory={}", limit("memory")),
                format!("--cpu={}", limit("cpu")),
            ];
            // Version 0.3.0 has set no label and no request. Without the request, a later CronJob must not get one.
            let no_request = cron_job.pod_labels().contains_key(names::JOB_FOR).then_some("0");
            let storage = worker.resources().request(EPHEMERAL_STORAGE).and_then(Value::as_str).or(no_request);
            own.chain(of_manifest).chain(storage.map(|size| format!("--ephemeral-storage={size}"))).collect()
        }
        // The image is that of the present installation.
        Some("prove") => own.filter(|word| !word.starts_with("--image=")).chain([format!("--prove-at={cron}")]).collect(),
        Some("log") => {
            let timeout = own.filter_map(|word| Some(format!("--log-timeout={}", word.strip_prefix("--timeout=")?)));
            let minutes = cron.strip_prefix("*/").and_then(|rest| rest.split_once(' '));
            let interval = minutes.map(|(minutes, _)| format!("--log-interval={minutes}m"));
            timeout.chain(interval).collect()
        }
        Some("base") if worker.env().iter().all(|variable| variable.name() != WEEKLY) => vec!["--daily-base-backups".to_owned()],
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn proof(namespace: &str, manager: &str, flag: &str) -> CronJob {
        let writers = json!([{"manager": manager}, {"manager": "kube-controller-manager", "subresource": "status"}]);
        let pod = json!({"spec": {"containers": [{"args": ["backup", "prove", "db", flag]}]}});
        CronJob::from_json(json!({
            "kind": "CronJob",
            "metadata": {"namespace": namespace, "name": "db-proof", "managedFields": writers},
            "spec": {"jobTemplate": {"spec": {"template": pod}}},
        }))
    }

    #[test]
    fn a_job_without_a_request_for_storage_keeps_that_unless_an_earlier_version_has_written_it() {
        for (labels, is_kept) in [(json!({}), false), (json!({names::JOB_FOR: "restic-secret"}), true)] {
            let pod = json!({"metadata": {"labels": labels}, "spec": {"containers": [{"args": ["backup", "create", "db"]}]}});
            let cron_job = CronJob::from_json(json!({"spec": {"jobTemplate": {"spec": {"template": pod}}}}));
            assert_eq!(flags(&[cron_job]).contains(&"--ephemeral-storage=0".to_owned()), is_kept);
        }
    }

    #[test]
    fn a_base_backup_on_request_keeps_no_part_of_its_condition() {
        let variables = json!([{"name": "HOME", "value": "/tmp"}, {"name": WEEKLY, "value": "true"}]);
        let pod = json!({"spec": {"containers": [{"args": ["backup", "base", "db", "--if-due=x"], "env": variables}]}});
        let scheduled = CronJob::from_json(json!({"spec": {"jobTemplate": {"spec": {"template": pod}}}}));
        let at_once = unconditional(&scheduled, "base").unwrap();
        assert_eq!(json!(container(&at_once)), json!({"args": ["backup", "base", "db"], "env": [variables[0]]}));
    }

    #[test]
    fn guard_corrects_only_its_own_flags_in_its_own_cron_jobs() {
        let wanted = [proof("backups", "", "--skip-isolation-test").into()];
        assert!(may_guard_correct(&[proof("backups", "guardian", "--namespace=shop")], &wanted));
        assert!(!may_guard_correct(&[proof("backups", "kubectl", "--namespace=shop")], &wanted));
        assert!(!may_guard_correct(&[proof("backups", "guardian", "--keep-daily=7")], &wanted));
        assert!(!may_guard_correct(&[proof("other", "guardian", "--namespace=shop")], &wanted));
        assert!(!may_guard_correct(&[], &wanted));
    }
}
