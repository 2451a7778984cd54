//! The objects that seem to back up a database. None of them proves that a backup can be restored, and a backup can also be made from
//! outside of the cluster. So the risk is that none was found.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::full_name;
use super::inventory::{Inventory, Kind};
use super::risk::{Risk, Severity};
use super::subject::{Subject, claim_names, pod_names};
use crate::backup::steps::BACKUP;
use crate::kubernetes::{image_name, list, name, name_of, sends_to, text, texts};
use crate::ledger::{self, Ledger};
use crate::names;
use crate::policy::Selector;
use crate::recognition::words;

/// With one of these in its name, its image or its commands, a CronJob makes backups.
const COPIES: [&str; 9] = ["backup", "dump", "snapshot", "restic", "kopia", "bgsave", "--rdb", "wal-g", "pgbackrest"];
/// Words by which a container beside the server is recognised as one that makes backups.
const SIDECARS: [&str; 4] = ["backup", "wal-g", "pgbackrest", "barman"];
/// Settings with which a server stores its own backups.
const ARCHIVES: [&str; 4] = ["walg_", "wal_s3_bucket", "wal_gs_bucket", "pgbackrest"];

/// Where a scan has looked, as far as it could.
pub(super) fn places(inventory: &Inventory) -> Vec<&'static str> {
    let kinds = [Kind::CRON_JOB, Kind::SNAPSHOT, Kind::VELERO, Kind::K8UP, Kind::VOLSYNC];
    let read = kinds.into_iter().filter(|kind| inventory.has_read_all(*kind)).map(|kind| kind.title);
    let ledgers = (inventory.is_cluster && inventory.has_read_all(Kind::CONFIG_MAP)).then_some("the guardian's records");
    read.chain(["containers beside the server"]).chain(ledgers).collect()
}

/// The risk of a database for which nothing was found. Replicas leave it to their primary.
pub(super) fn missing(subject: &Subject<'_>) -> Option<Risk> {
    let remedy = if has_dumps(subject) {
        "Schedule backups. For a guarded database, `guardian backup schedule` writes the CronJobs."
    } else {
        "Schedule volume snapshots, or backups with the tools of the database."
    };
    let consequence = "No backup was found. Without one, deleted or damaged data cannot be brought back.";
    (subject.stores_data() && !subject.found.has_only_replicas())
        .then(|| Risk::new("no-backup-found", Severity::High, consequence, remedy))
}

fn has_dumps(subject: &Subject<'_>) -> bool {
    let engine = subject.found.database.engine;
    engine
        .data(engine.card.versions.len())
        .and_then(|data| data.get(names::POLICY_KEY))
        .is_some_and(|policy| policy.contains("\n  dump:"))
}

/// The backups of all databases.
pub(super) struct Backups<'i> {
    /// What backs up the Service, pod, PVC or Secret with this namespace and name.
    by_name: BTreeMap<(&'i str, &'i str), BTreeSet<String>>,
    /// The schedules that take whole namespaces, each with its own.
    velero: Vec<(&'i str, &'i Value)>,
    k8up: BTreeMap<&'i str, Vec<&'i Value>>,
}

impl<'i> Backups<'i> {
    pub(super) fn among(inventory: &'i Inventory) -> Self {
        let is_on = |object: &Value, field: &str| object.pointer(field) != Some(&true.into());
        let mut by_name: BTreeMap<_, BTreeSet<String>> = BTreeMap::new();
        for (namespace, job) in inventory.all(Kind::CRON_JOB).filter(|(_, job)| is_on(job, "/spec/suspend")) {
            for named in named_by(inventory, namespace, job) {
                by_name.entry(named).or_default().insert(format!("CronJob {}", full_name(namespace, name(job))));
            }
        }
        for (namespace, source) in inventory.all(Kind::VOLSYNC).filter(|(_, source)| is_on(source, "/spec/paused")) {
            by_name
                .entry((namespace, text(source, "/spec/sourcePVC")))
                .or_default()
                .insert(format!("ReplicationSource {}", name(source)));
        }
        for (namespace, snapshot) in
            inventory.all(Kind::SNAPSHOT).filter(|(_, snapshot)| snapshot.pointer("/status/error").is_none())
        {
            let claim = text(snapshot, "/spec/source/persistentVolumeClaimName");
            by_name.entry((namespace, claim)).or_default().insert(format!("VolumeSnapshots of {claim}"));
        }
        let mut k8up: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (namespace, schedule) in inventory.all(Kind::K8UP).filter(|(_, schedule)| schedule.pointer("/spec/backup").is_some())
        {
            k8up.entry(namespace).or_default().push(schedule);
        }
        Self {
            by_name,
            k8up,
            velero: inventory.all(Kind::VELERO).filter(|(_, schedule)| is_on(schedule, "/spec/paused")).collect(),
        }
    }

    /// What seems to back up a database, or another StatefulSet with the same data.
    pub(super) fn of(&self, subject: &Subject<'_>) -> Vec<String> {
        let mut found = BTreeSet::new();
        for set in &subject.members {
            let named = names_of(subject, set);
            found
                .extend(named.iter().filter_map(|name| self.by_name.get(&(subject.namespace, name.as_str()))).flatten().cloned());
            found.extend(in_pods(set).chain(recorded(subject, set)));
            if subject.lasting_mounts().next().is_some() {
                let velero = self.velero.iter().filter(|(_, schedule)| velero_takes(schedule, subject.namespace, set));
                found.extend(velero.map(|(own, schedule)| format!("Velero's Schedule {}", full_name(own, name(schedule)))));
                let k8up = self.k8up.get(subject.namespace).into_iter().flatten().filter(|_| k8up_takes(subject, set));
                found.extend(k8up.map(|schedule| format!("K8up's Schedule {}", name(schedule))));
            }
        }
        let archives = ARCHIVES.iter().any(|word| subject.found.settings.says(word));
        found.into_iter().chain(archives.then(|| "the server's own archive".to_owned())).collect()
    }
}

/// The objects that a CronJob names, each with its namespace, if it makes backups.
fn named_by<'i>(inventory: &'i Inventory, own: &'i str, job: &'i Value) -> Vec<(&'i str, &'i str)> {
    let pod = job.pointer("/spec/jobTemplate/spec/template/spec");
    let mut said = words(pod);
    let maps: Vec<&Value> = said.iter().filter_map(|word| inventory.find(Kind::CONFIG_MAP, own, word)).collect();
    said.extend(maps.into_iter().flat_map(|map| words(map.get("data"))));
    let containers = || pod.into_iter().flat_map(|pod| list(pod, "/containers"));
    let mut texts = said.iter().copied().chain([name(job)]).chain(containers().map(image_name));
    // The guardian's proofs make no backup.
    if !texts.any(|text| COPIES.iter().any(|word| text.to_lowercase().contains(word))) || said.contains("prove") {
        return Vec::new();
    }
    let arguments = containers().flat_map(|container| list(container, "/command").iter().chain(list(container, "/args")));
    let arguments: Vec<&str> = arguments.filter_map(Value::as_str).flat_map(|text| text.split([' ', '\n', '='])).collect();
    let other = arguments.iter().zip(arguments.iter().skip(1)).find(|(flag, _)| ["-n", "--namespace"].contains(flag));
    // The option -n of pg_dump names a schema.
    let is_for_cluster = said.contains("kubectl") || said.contains("--namespace");
    let namespace = other.filter(|_| is_for_cluster).map_or(own, |(_, namespace)| namespace);
    let objects = |word: &'i str| match word.split(".svc").next().unwrap_or_default().split('.').collect::<Vec<_>>()[..] {
        [host] => vec![(namespace, host)],
        [host, second] if word.contains(".svc") => vec![(second, host)],
        // This is a Service and its namespace, or a pod and its Service.
        [host, second] => vec![(second, host), (namespace, second)],
        [_, host, namespace] => vec![(namespace, host)],
        _ => Vec::new(),
    };
    said.into_iter().flat_map(objects).collect()
}

/// The names by which a CronJob can mean a StatefulSet: its own, and those of its pods, PVCs, Services and Secrets.
fn names_of(subject: &Subject<'_>, set: &Value) -> Vec<String> {
    let labels = texts(set, "/spec/template/metadata/labels");
    let leads_here = |service: &&&Value| {
        let mut selector = texts(service, "/spec/selector");
        selector.retain(|key, _| !names::PER_POD.contains(&key.as_str()));
        Kind::SERVICE.is(service) && sends_to(&selector, &labels)
    };
    let services = subject.around.iter().filter(leads_here).map(|service| name(service));
    let secrets = list(subject.found.container, "/env").iter().map(|variable| text(variable, "/valueFrom/secretKeyRef/name"));
    let own =
        [name(set), text(set, "/spec/serviceName")].into_iter().chain(services).chain(secrets).filter(|name| !name.is_empty());
    own.map(str::to_owned).chain(pod_names(set)).chain(claim_names(set)).collect()
}

fn in_pods(set: &Value) -> impl Iterator<Item = String> {
    let is_for_backups = |name: &str| SIDECARS.iter().any(|word| name.starts_with(word) || name.ends_with(&format!("-{word}")));
    let containers = list(set, "/spec/template/spec/containers").iter();
    let found = containers.filter(move |container| is_for_backups(name_of(container)) || is_for_backups(image_name(container)));
    found.map(|container| format!("the container {}", name_of(container)))
}

/// A backup that `guardian backup create` has recorded, wherever that command ran.
fn recorded(subject: &Subject<'_>, set: &Value) -> Option<String> {
    let map = subject.inventory.find(Kind::CONFIG_MAP, subject.namespace, &ledger::name_for(name(set)))?;
    let at = Ledger::read(&texts(map, "/data")).ok()?.state.backups.get(BACKUP)?.succeeded?;
    Some(format!("the guardian's backup of {}", at.strftime("%Y-%m-%d")))
}

fn velero_takes(schedule: &Value, namespace: &str, set: &Value) -> bool {
    let template = schedule.pointer("/spec/template").unwrap_or(&Value::Null);
    let has = |field: &str| {
        let matches = |pattern: &str| match pattern.split_once('*') {
            Some((start, end)) => namespace.starts_with(start) && namespace.ends_with(end),
            None => pattern == namespace,
        };
        list(template, field).iter().filter_map(Value::as_str).any(matches)
    };
    let labels = texts(set, "/spec/template/metadata/labels");
    let selectors: Vec<Selector> =
        template.get("labelSelector").into_iter().chain(list(template, "/orLabelSelectors")).filter_map(Selector::read).collect();
    let is_off = |field: &str| template.get(field) == Some(&false.into());
    (list(template, "/includedNamespaces").is_empty() || has("/includedNamespaces"))
        && !has("/excludedNamespaces")
        && (selectors.is_empty() || selectors.iter().any(|selector| selector.matches(&labels)))
        && !(is_off("snapshotVolumes")
            && is_off("defaultVolumesToFsBackup")
            && !has_annotation(set, "backup.velero.io/backup-volumes"))
}

/// K8up takes each PVC of its namespace that does not opt out, and runs the backup command of a pod.
fn k8up_takes(subject: &Subject<'_>, set: &Value) -> bool {
    let opts_out = |claim: &Value| text(claim, "/metadata/annotations/k8up.io~1backup") == "false";
    let claim_opts_out = |claim: String| subject.inventory.find(Kind::CLAIM, subject.namespace, &claim).is_some_and(opts_out);
    has_annotation(set, "k8up.io/backupcommand") || !claim_names(set).all(claim_opts_out)
}

fn has_annotation(set: &Value, key: &str) -> bool {
    texts(set, "/spec/template/metadata/annotations").contains_key(key)
}
