//! Deletes the objects of a StatefulSet's schedule.

use std::collections::BTreeSet;

use guardian_backup::jobs;
use guardian_backup::rights::Rights;
use guardian_ledger::backup_steps::PROOF;
use guardian_objects::{CronJob, Object, metadata, names};
use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::{Api, ResourceExt as _};
use serde_json::json;

use super::site::ProofSite;
use crate::plumbing::schedules;
use crate::plumbing::set::Set;

/// Deletes objects, and remembers those that stay.
pub(crate) struct Removal<'a> {
    set: &'a Set,
    /// The objects that the caller may not delete. Some may not exist.
    forbidden: BTreeSet<String>,
    others: Vec<String>,
}

impl<'a> Removal<'a> {
    pub(crate) const fn new(set: &'a Set) -> Self {
        Self { set, forbidden: BTreeSet::new(), others: Vec::new() }
    }

    /// Deletes a CronJob with all that only it uses. Its ServiceAccount goes first, so that no Job begins meanwhile.
    pub(crate) async fn cron_job(&mut self, cron_job: &CronJob) {
        let home = cron_job.namespace();
        let (stem, step) = cron_job.name().rsplit_once('-').unwrap_or_default();
        let binding = self.permissions(home, cron_job.name()).await;
        if cron_job.annotation(names::EGRESS_PORTS).is_some() {
            self.delete(&network_policy(home, &format!("{stem}-jobs"))).await;
        }
        if step == PROOF {
            self.namespace_of_proofs(cron_job.name()).await;
            self.isolation_of_snapshots().await;
        }
        if self.delete(&cron_job.clone().into()).await
            && let Some(binding) = binding
        {
            self.delete(&binding).await;
        }
    }

    /// Deletes the Jobs that interrupted commands have left, with their permissions.
    pub(crate) async fn jobs_of_commands(&mut self) {
        let Set { cluster, namespace, .. } = self.set;
        let about = format!("{namespace}-{}", self.set.name());
        let own = ["restore", "preview", "transactions"].map(|verb| jobs::name(&about, verb));
        let accounts = schedules::accounts_with_rights_in(cluster, namespace).await.unwrap_or_default();
        for (home, name) in accounts.iter().filter(|(_, name)| own.contains(name)) {
            let job = Job { metadata: metadata(Some(home), name), ..Job::default() };
            self.delete(&Object::from_json(json!(job))).await;
            self.delete(&network_policy(home, name)).await;
            if let Some(binding) = self.permissions(home, name).await {
                self.delete(&binding).await;
            }
        }
    }

    /// Deletes a ServiceAccount with its permissions, except for the RoleBinding in the database's namespace, which it returns. A repeated
    /// command finds the other objects by that one, so it has to go last.
    async fn permissions(&mut self, home: &str, account: &str) -> Option<Object> {
        let Set { cluster, namespace, .. } = self.set;
        let mut binding = None;
        for object in Rights::all_objects(home, account, &[namespace, &cluster.installation]) {
            if object.kind() == "RoleBinding" && object.namespace() == namespace {
                binding = Some(object);
            } else {
                self.delete(&object).await;
            }
        }
        binding
    }

    /// A PVC that a killed proof has left may have the folder of the original, which its deletion would delete too.
    async fn namespace_of_proofs(&mut self, name: &str) {
        let cluster = &self.set.cluster;
        match Api::<Namespace>::all(cluster.client.clone()).get_metadata_opt(name).await {
            Ok(Some(found)) if found.annotations().get(names::PROOF_OF) == Some(&self.set.full_name()) => {}
            Ok(_) => return,
            Err(_) => {
                return self.others.push(format!("The namespace {name} for its proofs, if that exists. You may not read it."));
            }
        }
        if cluster.claims(name).await.is_ok_and(|claims| claims.is_empty()) {
            self.delete(&Object::from_json(json!(Namespace { metadata: metadata(None, name), ..Namespace::default() }))).await;
        } else {
            self.others.push(format!(
                "The namespace {name}, in which a proof may have left PVCs. Read docs/copies.md before you delete it."
            ));
        }
    }

    /// The NetworkPolicy has to outlast the pods of a copy.
    async fn isolation_of_snapshots(&mut self) {
        let Set { cluster, namespace, .. } = self.set;
        let site = ProofSite::for_snapshots(self.set);
        if cluster.sets(namespace).await.is_ok_and(|sets| sets.iter().all(|other| other.name() != site.set)) {
            self.delete(&network_policy(namespace, &site.name())).await;
        } else {
            let copy = format!("The copy {} of an unfinished proof", site.set);
            self.others.push(format!("{copy}. Delete the ConfigMap {}, and then the NetworkPolicy of that name.", site.name()));
        }
    }

    /// Returns whether the object is gone.
    pub(crate) async fn delete(&mut self, object: &Object) -> bool {
        let Err(error) = self.set.cluster.delete(object).await else { return true };
        if error.code() == Some(403) {
            let place = if object.namespace().is_empty() { String::new() } else { format!(" in {}", object.namespace()) };
            self.forbidden.insert(format!("{} {}{place}", object.kind(), object.name()));
        } else {
            self.others.push(format!("A part of its schedule: {error}."));
        }
        false
    }

    /// What stays, in sentences.
    pub(crate) fn remains(mut self) -> Vec<String> {
        if !self.forbidden.is_empty() {
            let objects = Vec::from_iter(self.forbidden).join(", ");
            self.others.push(format!(
                "These parts of its schedule, as far as they exist. Ask an administrator to delete them: {objects}."
            ));
        }
        self.others
    }
}

fn network_policy(namespace: &str, name: &str) -> Object {
    Object::from_json(json!(NetworkPolicy { metadata: metadata(Some(namespace), name), spec: None }))
}
