//! The manifests of the CronJobs that make and prove backups.

use std::time::Duration;

use guardian_backup::copy::earlier_proofs::Proven;
use guardian_backup::copy::{Snapshot, secrets};
use guardian_backup::jobs::{Limits, Restic, Worker};
use guardian_backup::rescheduling;
use guardian_backup::rights::{ProofCopy, Rights};
use guardian_ledger::announcement::{self, Announcement};
use guardian_ledger::backup_steps::{self, BACKUP, LOG, PROOF};
use guardian_objects::{CronJob, Object, entries, metadata, names};
use guardian_policy::Policy;
use guardian_policy::tasks::DUMP;
use k8s_openapi::api::core::v1::{ConfigMap, Namespace};
use kube::{Api, ResourceExt as _};
use serde_json::json;

use super::prove::Proof;
use super::site::{PROOF_OF, ProofSite};
use super::{postgres, remote, task};
use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::copy::storage_classes;
use crate::plumbing::failure::Failure;
use crate::plumbing::namespace::controller_binding;
use crate::plumbing::runner::Runner;
use crate::plumbing::schedules;
use crate::plumbing::set::Set;

const POD_SECURITY: &str = "pod-security.kubernetes.io/enforce";
/// How often a failed backup is tried again, as when the bucket was away. A proof is tried again once.
const RETRIES: i32 = 3;

/// When a CronJob runs, and the arguments of its `guardian`.
#[derive(Clone)]
pub(crate) struct Entry {
    pub(crate) cron: String,
    pub(crate) arguments: Vec<String>,
    pub(crate) switches: &'static [&'static str],
    /// After this time, Kubernetes ends a Job, also one whose pod has never started.
    pub(crate) deadline: Duration,
}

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
    pub(crate) backups: Option<Entry>,
    pub(crate) proofs: Option<(Entry, Proof)>,
    /// The runs that store the write-ahead log, and those that make a base backup if one is due.
    pub(crate) archive: Option<[Entry; 2]>,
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
        let mut announcement = Announcement { generation: backup_steps::generation(), ..Announcement::default() };
        let mut add = |name: &str, step: Option<&str>, entry: &Entry, rights: Rights, retries| {
            let worker = Worker { switches: entry.switches, ..self.worker(name, entry.arguments.clone()) };
            announcement.schedules.extend(step.map(|step| (step.to_owned(), format!("{} {}", entry.cron, self.time_zone))));
            let cron_job = worker.cron_job(&entry.cron, &self.time_zone, retries, entry.deadline);
            let mut objects = rights.manifests(&self.home, &worker.name);
            objects.push(Object::from_json(json!(cron_job)));
            objects
        };
        if let Some(entry) = &self.backups {
            task::own(policy, DUMP)?;
            all.extend(add(BACKUP, Some(BACKUP), entry, Rights::of_backup(remote::original(set)), RETRIES));
        }
        if let Some([log, base]) = &self.archive {
            postgres::server::check(&Runner::of(set.clone()).await?).await?;
            // Their next run is sooner than a retry would be useful.
            all.extend(add("log", Some(LOG), log, Rights::of_backup(remote::original(set)), 0));
            all.extend(add("base", None, base, Rights::of_backup(remote::original(set)), 0));
        }
        if let Some((entry, proof)) = &self.proofs {
            refuse_second_proof(set, proof).await?;
            let site = proof.site(set);
            let secrets = Vec::from_iter(secrets(&set.object));
            all.extend(site_manifests(&site, policy, proof).await?);
            if site.is_beside_original() {
                say!(
                    "Warning: the proof may create StatefulSets in {}, so its ServiceAccount can mount every Secret there",
                    site.namespace
                );
            }
            let copy = ProofCopy { namespace: &site.namespace, set: &site.set, owner: &site.name(), secrets: &secrets };
            let rights = Rights::of_proof(remote::original(set), copy);
            let rights = if proof.point_in_time.is_some() { rights.with_replay(&site.namespace, &site.name()) } else { rights };
            all.extend(add(PROOF, Some(PROOF), &barred_to_earlier_versions(set, entry).await, rights, 1));
        }
        all.push(announcement.manifest(&set.namespace, set.name()));
        let warnings = remote::warnings(&set.cluster, &self.worker(BACKUP, Vec::new())).await;
        warnings.iter().for_each(|warning| say!("Warning: {warning}"));
        Ok(all)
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
    if proof.storage_class.is_none() {
        refuse_retained_volumes(site.original, &copy.objects).await?;
    }
    let namespace = if site.is_beside_original() { Vec::new() } else { namespace_for_copies(site).await?.into() };
    Ok([namespace, vec![site.marked(copy.network_policy)]].concat())
}

/// Kubernetes would keep the disks of each proof, with the real data on them.
async fn refuse_retained_volumes(set: &Set, objects: &[Object]) -> Result<(), Failure> {
    let cluster = storage_classes(&set.cluster).await;
    let Some(class) = objects.iter().flat_map(|object| cluster.retaining(object)).next() else { return Ok(()) };
    Err(format!(
        "StorageClass {class} has `reclaimPolicy: Retain`, so each proof would leave its disks behind, with a copy of the data. Name a class \
         with `Delete` in --proof-storage-class. If you delete those disks yourself, name {class} there"
    )
    .into())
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
    if existing.is_some_and(|existing| existing.annotations().get(PROOF_OF) != Some(&original)) {
        return Err(format!("the namespace {name} exists, and is not for proofs of {original}: choose another --name").into());
    }
    let own = call(format!("read the namespace {namespace}"), namespaces.get(namespace)).await?;
    let standard = own.labels().get(POD_SECURITY).map_or("baseline", String::as_str);
    let mut copies = Namespace { metadata: metadata(None, name), ..Namespace::default() };
    copies.labels_mut().extend(entries([(names::ENABLED, "true"), (POD_SECURITY, standard)]));
    // It has only copies, although their policy may protect its namespace.
    copies.annotations_mut().extend(entries([(PROOF_OF, &original), (names::ALLOW_DELETION, "true")]));
    let mut binding = controller_binding(&cluster.installation);
    binding.metadata.namespace = Some(name.clone());
    Ok([json!(copies), json!(binding)].map(Object::from_json))
}
