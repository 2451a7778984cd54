//! The manifests of the CronJobs that make and prove backups.

use guardian_backup::copy::earlier_proofs::Proven;
use guardian_backup::copy::{Snapshot, secrets};
use guardian_backup::jobs::{Limits, Restic, Worker};
use guardian_backup::rescheduling;
use guardian_backup::rights::{ProofCopy, Rights};
use guardian_backup::timetable::{self, Entry, Work};
use guardian_ledger::announcement;
use guardian_ledger::backup_steps::{BACKUP, PROOF};
use guardian_objects::{CronJob, Object, entries, metadata, names};
use guardian_policy::Policy;
use guardian_policy::tasks::DUMP;
use k8s_openapi::api::core::v1::{ConfigMap, Namespace};
use kube::{Api, ResourceExt as _};
use serde_json::json;

use super::prove::Proof;
use super::site::ProofSite;
use super::{postgres, remote, task};
use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::copy::storage_classes;
use crate::plumbing::failure::Failure;
use crate::plumbing::namespace::controller_binding;
use crate::plumbing::runner::Runner;
use crate::plumbing::schedules;
use crate::plumbing::set::Set;

const POD_SECURITY: &str = "pod-security.kubernetes.io/enforce";

/// The CronJobs of one StatefulSet.
pub(crate) struct Schedule {
    /// The namespace of the CronJobs.
    pub(crate) home: String,
    /// The beginning of their names.
    pub(crate) stem: String,
    pub(crate) image: String,
    pub(crate) restic: Option<Restic>,
    pub(crate) limits: Limits,
    /// With a NetworkPolicy for the Jobs: the further ports that it allows.
    pub(crate) egress_ports: Option<Vec<u16>>,
    pub(crate) time_zone: String,
    pub(crate) entries: Vec<Entry>,
    pub(crate) proof: Proof,
}

/// The beginning of the names of a StatefulSet's CronJobs, and of the namespace for its proofs.
pub(crate) fn stem(set: &Set, named: Option<&str>) -> String {
    ProofSite::stem(set, named)
}

/// The names of the ConfigMaps that announce the schedules of a StatefulSet.
pub(crate) async fn announcements(set: &Set) -> Result<Vec<String>, Failure> {
    let mut found = Vec::new();
    for name in announcement::names(set.name()) {
        found.extend(set.cluster.find::<ConfigMap>(&set.namespace, &name).await?.map(|_| name));
    }
    Ok(found)
}

/// The CronJobs for the backups of a StatefulSet, which need not exist.
pub(crate) async fn cron_jobs(cluster: &Cluster, namespace: &str, set: &str) -> Result<Vec<CronJob>, Failure> {
    let mut found = schedules::cron_jobs_for(cluster, namespace).await?;
    found.retain(|job| rescheduling::is_for(job, namespace, set));
    Ok(found)
}

impl Schedule {
    /// Applies the manifests, and then deletes the CronJobs whose place they take.
    pub(crate) async fn replace(&self, set: &Set, earlier: &[CronJob]) -> Result<(), Failure> {
        for object in self.manifests(set, &*set.policy(&set.observe().await?).await?).await? {
            set.cluster.apply(&object).await?;
        }
        for cron_job in earlier {
            set.cluster.delete(cron_job).await?;
        }
        Ok(())
    }

    /// What would fail every backup or proof is refused here already.
    pub(crate) async fn manifests(&self, set: &Set, policy: &Policy) -> Result<Vec<Object>, Failure> {
        let mut all = Vec::from_iter(self.worker("jobs", Vec::new()).network_policy().map(Object::from));
        for entry in &self.entries {
            let mut entry = entry.clone();
            let mut rights = Rights::of_backup(remote::original(set));
            match entry.work {
                Work::Backup => drop(task::own(policy, DUMP)?),
                Work::Log => postgres::server::check(&Runner::of(set.clone()).await?).await?,
                Work::Base => {}
                Work::Proof => {
                    let site = self.proof.site(set);
                    refuse_second_proof(set, &self.proof).await?;
                    all.extend(site_manifests(&site, policy, &self.proof).await?);
                    rights = self.rights_of_proof(&site);
                    entry = barred_to_earlier_versions(set, &entry).await;
                }
            }
            let worker = Worker { switches: entry.switches, ..self.worker(entry.work.name(), entry.arguments) };
            all.extend(rights.for_worker(&worker));
            all.push(Object::from_json(json!(worker.cron_job(
                &entry.cron,
                &self.time_zone,
                entry.work.retries(),
                entry.deadline
            ))));
        }
        let mut announcement = timetable::announcement(&self.entries, &self.time_zone);
        announcement.secret = self.restic.as_ref().map(|restic| format!("{}/{}", self.home, restic.secret));
        all.push(announcement.manifest(&set.namespace, set.name()));
        let warnings = remote::warnings(&set.cluster, &self.worker(BACKUP, Vec::new())).await;
        warnings.iter().for_each(|warning| say!("Warning: {warning}"));
        Ok(all)
    }

    fn rights_of_proof(&self, site: &ProofSite<'_>) -> Rights {
        let namespace = &site.namespace;
        if site.is_beside_original() {
            say!("Warning: the proof may create StatefulSets in {namespace}, so its ServiceAccount can mount every Secret there");
        }
        let secrets = Vec::from_iter(secrets(&site.original.object));
        let copy = ProofCopy { namespace, set: &site.set, owner: &site.name(), secrets: &secrets };
        let rights = Rights::of_proof(remote::original(site.original), copy);
        if self.proof.point_in_time.is_some() { rights.with_replay(namespace, &site.name()) } else { rights }
    }

    /// Whether one of its CronJobs does this.
    pub(crate) fn has(&self, work: Work) -> bool {
        self.entries.iter().any(|entry| entry.work == work)
    }

    /// The name of the CronJob of a step.
    pub(crate) fn name(&self, step: &str) -> String {
        format!("{}-{step}", self.stem)
    }

    fn worker(&self, step: &str, arguments: Vec<String>) -> Worker {
        let Self { home, image, restic, limits, .. } = self;
        Worker {
            namespace: home.clone(),
            name: self.name(step),
            image: image.clone(),
            restic: restic.clone(),
            limits: *limits,
            arguments,
            switches: &[],
            egress_ports: self.egress_ports.clone(),
        }
    }
}

/// The CronJob's image may be older than this command. Where its proof would delete the original, it gets a flag that it refuses.
async fn barred_to_earlier_versions(set: &Set, proof: &Entry) -> Entry {
    let claims = &set.cluster.claims(&set.namespace).await.unwrap_or_default();
    let proven = Proven { set: &set.object, claims, cluster: &storage_classes(&set.cluster).await };
    let mut barred = proof.clone();
    barred.arguments.extend(proven.shared_folder(&proof.arguments).map(|_| rescheduling::OWN_FOLDERS.to_owned()));
    barred
}

/// What has to exist before a proof can create its copy.
async fn site_manifests(site: &ProofSite<'_>, policy: &Policy, proof: &Proof) -> Result<Vec<Object>, Failure> {
    let without = if proof.of_snapshot { "" } else { "\nWith --no-proof, backups are made but not proven." };
    let copy = proof.plan(policy, site, &Snapshot::default(), None).await.map_err(|error| format!("{error}{without}"))?;
    proof.refuse_retained_volumes(site.original, &copy.objects).await?;
    let namespace = if site.is_beside_original() { Vec::new() } else { namespace_for_copies(site).await?.into() };
    Ok([namespace, vec![site.marked(copy.network_policy)]].concat())
}

/// The proofs of backups and of snapshots share one record, in which the success of one would hide the failure of the other.
async fn refuse_second_proof(set: &Set, proof: &Proof) -> Result<(), Failure> {
    let [of_backups, of_snapshots] = announcement::names(set.name());
    let (name, proven) = if proof.of_snapshot { (of_backups, "backups") } else { (of_snapshots, "snapshots") };
    let other: Option<ConfigMap> = set.cluster.find(&set.namespace, &name).await?;
    if other.and_then(|map| map.data).is_some_and(|data| data.contains_key(PROOF)) {
        let remedy = format!("delete the manifests with the ConfigMap {name} first, or make backups with --no-proof");
        return Err(format!(
            "the {proven} of {} are proven already, and a StatefulSet has only one proof: {remedy}",
            set.full_name()
        )
        .into());
    }
    Ok(())
}

/// An enabled namespace. Its Pod Security Standard limits what the permission to create StatefulSets there can be used for.
async fn namespace_for_copies(site: &ProofSite<'_>) -> Result<[Object; 2], Failure> {
    let Set { cluster, namespace, .. } = site.original;
    let name = &site.namespace;
    let original = site.original.full_name();
    let namespaces = Api::<Namespace>::all(cluster.client.clone());
    let existing = call(format!("read the namespace {name}"), namespaces.get_opt(name)).await?;
    if existing.is_some_and(|existing| existing.annotations().get(names::PROOF_OF) != Some(&original)) {
        return Err(format!("the namespace {name} exists, and is not for proofs of {original}: choose another --name").into());
    }
    let own = call(format!("read the namespace {namespace}"), namespaces.get(namespace)).await?;
    let standard = own.labels().get(POD_SECURITY).map_or("baseline", String::as_str);
    let mut copies = Namespace { metadata: metadata(None, name), ..Namespace::default() };
    copies.labels_mut().extend(entries([(names::ENABLED, "true"), (POD_SECURITY, standard)]));
    // It has only copies, although their policy may protect its namespace.
    copies.annotations_mut().extend(entries([(names::PROOF_OF, &original), (names::ALLOW_DELETION, "true")]));
    let mut binding = controller_binding(&cluster.installation);
    binding.metadata.namespace = Some(name.clone());
    Ok([json!(copies), json!(binding)].map(Object::from_json))
}
