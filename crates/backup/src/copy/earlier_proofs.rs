//! Finds the CronJobs whose proofs would delete their original. Up to version 0.3.0, the PVCs of a copy had the names of the original's,
//! and nothing checked their StorageClass.

use guardian_objects::{Claim, CronJob, Object, StatefulSet, Typed as _};
use guardian_recognition::rules::{Finding, rule};
use serde_json::json;

use super::detach::use_class;
use super::{ClaimsIn, ClusterInfo, possible_claims};
use crate::rescheduling::{OWN_FOLDERS, arguments};

/// A running StatefulSet, with the PVCs of its namespace and the StorageClasses.
#[derive(Clone, Copy, Debug)]
pub struct Proven<'a> {
    /// The StatefulSet.
    pub set: &'a StatefulSet,
    /// The PVCs.
    pub claims: &'a [Claim],
    /// The cluster.
    pub cluster: &'a ClusterInfo,
}

impl Proven<'_> {
    /// Says in a clause why an earlier version would share a folder with the original, in a proof with these arguments.
    #[must_use]
    pub fn shared_folder(&self, arguments: &[String]) -> Option<String> {
        let namespace = self.set.namespace();
        let left_out =
            self.set.pod_spec().claims().filter(|(volume, _)| arguments.contains(&format!("--without-volume={volume}")));
        let left_out: Vec<&str> = left_out.map(|(_, claim)| claim).collect();
        let set: &Object = self.set;
        let mut originals = possible_claims([set], self.claims);
        originals.retain(|claim| !left_out.contains(&claim.name()));

        let is_beside = arguments.iter().any(|word| word == "--snapshots");
        let class = arguments.iter().find_map(|word| word.strip_prefix("--proof-storage-class="));
        let mut copies = originals.clone();
        for copy in &mut copies {
            let name = if is_beside { format!("{}-proof", copy.name()) } else { copy.name().to_owned() };
            copy.kind_mut().set(Claim::KIND);
            copy.name_mut().set(name);
            copy.volume_mut().remove();
            if let Some(class) = class {
                use_class(copy, class);
            }
        }
        let site = if is_beside { namespace.to_owned() } else { format!("{namespace}-{}-proof", self.set.name()) };
        self.cluster.shared_folder(ClaimsIn { namespace: &site, claims: &copies }, ClaimsIn { namespace, claims: &originals })
    }

    /// Reports a CronJob of this StatefulSet if its next proof can delete the data.
    #[must_use]
    pub fn judge(&self, cron_job: &CronJob) -> Option<Finding> {
        let arguments = arguments(cron_job);
        let is_earlier_proof =
            arguments.get(1).is_some_and(|word| word == "prove") && !arguments.iter().any(|word| word == OWN_FOLDERS);
        if !is_earlier_proof || cron_job.is_suspended() {
            return None;
        }
        let why = self.shared_folder(&arguments)?;
        let home = cron_job.namespace();
        let cron_job = cron_job.name();
        let message = format!(
            "the next proof of the CronJob {home}/{cron_job} can DELETE THE DATA, because an earlier guardian has written it: {why}"
        );
        let remedy = format!(
            "suspend it now, also in Git if it comes from there: `kubectl patch cronjob -n {home} {cron_job} -p '{}'`. Then repeat \
             `guardian backup schedule`, apply the output, and set `suspend` to false",
            json!({"spec": {"suspend": true}})
        );
        Some(Finding::error(rule::PROOFS, format!("{}/{}", self.set.namespace(), self.set.name()), message, remedy))
    }
}

#[cfg(test)]
mod tests {
    use guardian_objects::StorageClass;

    use super::*;

    #[test]
    fn a_proof_is_reported_by_what_its_own_flags_would_create() {
        let template = json!({"metadata": {"name": "data"}, "spec": {"storageClassName": "share"}});
        let set =
            json!({"metadata": {"name": "db", "namespace": "shop"}, "spec": {"replicas": 1, "volumeClaimTemplates": [template]}});
        for (pattern, words, is_reported) in [
            ("${pvc.metadata.name}", "prove", true),
            ("${pvc.metadata.name}", "create", false),
            ("${pvc.metadata.name}", "prove --own-folders", false),
            ("${pvc.metadata.name}", "prove --snapshots", false),
            ("${pvc.metadata.name}", "prove --proof-storage-class=disk", false),
            ("${pvc.metadata.namespace}", "prove", false),
            ("${pvc.metadata.namespace}", "prove --snapshots", true),
        ] {
            let class = json!({"metadata": {"name": "share"}, "parameters": {"subDir": pattern}});
            let cluster = &ClusterInfo { storage_classes: vec![StorageClass::from_json(class)], ..ClusterInfo::default() };
            let pod = json!({"containers": [{"args": Vec::from_iter(["backup"].into_iter().chain(words.split(' ')))}]});
            let cron_job = json!({"spec": {"jobTemplate": {"spec": {"template": {"spec": pod}}}}});
            assert_eq!(
                Proven { set: StatefulSet::from_json_ref(&set), claims: &[], cluster }
                    .judge(&CronJob::from_json(cron_job))
                    .is_some(),
                is_reported,
                "{pattern} {words}"
            );
        }
    }
}
