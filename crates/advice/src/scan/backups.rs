//! The objects that show that the data of a database is stored elsewhere. None of them proves that a backup can be restored, and a backup can
//! also be made from outside of the cluster. So the risk is that none was found.
//!
//! | module | what |
//! |---|---|
//! | `jobs` | CronJobs, and the pods that K8up starts before a backup |
//! | `velero`, `longhorn`, `kasten` | the schedules of these programs |
//! | `volumes` | the programs that name a PVC or a workload: K8up, VolSync, Stash, kopiur and VolumeSnapshots |
//! | `foreign` | the fields of the custom resources of all these programs |

mod foreign;
mod jobs;
mod kasten;
mod longhorn;
mod script;
mod velero;
mod volumes;

use std::collections::BTreeSet;

use guardian_ledger::Ledger;
use guardian_ledger::backup_steps::BACKUP;
use guardian_objects::{ConfigMap, Container, EnvVar, Object};
use guardian_recognition::rules::rule;
use jobs::Jobs;

use super::inventory::{Inventory, Kind, full_name};
use super::risk::{Risk, risk};
use super::storage::Storage;
use super::subject::{Subject, command_words};
use super::workload::Workload;

/// Words by which a container beside the server is recognised as one that makes backups.
const SIDECARS: [&str; 4] = ["backup", "wal-g", "pgbackrest", "barman"];
/// The words of a command that does nothing.
const IDLE: [&str; 12] = ["sh", "bash", "exec", "sleep", "tail", "infinity", "inf", "null", "while", "true", "do", "done"];
/// The variables that name the place to which WAL-G or pgBackRest store.
const ARCHIVES: [&str; 9] = [
    "WALG_S3_PREFIX",
    "WALG_GS_PREFIX",
    "WALG_AZ_PREFIX",
    "WALG_SWIFT_PREFIX",
    "WALG_SSH_PREFIX",
    "WALG_FILE_PREFIX",
    "WAL_S3_BUCKET",
    "WAL_GS_BUCKET",
    "PGBACKREST_REPO1_S3_BUCKET",
];

/// Where a scan has looked, as far as it could.
pub(super) fn places(inventory: &Inventory) -> Vec<&'static str> {
    let kinds = [
        Kind::CRON_JOB,
        Kind::SNAPSHOT,
        Kind::VELERO,
        Kind::K8UP,
        Kind::VOLSYNC,
        Kind::LONGHORN,
        Kind::KASTEN,
        Kind::STASH,
        Kind::KOPIUR,
    ];
    let read = kinds.into_iter().filter(|kind| inventory.has_read_all(*kind)).map(|kind| kind.title);
    let ledgers = (inventory.is_cluster && inventory.has_read_all(Kind::CONFIG_MAP)).then_some("the guardian's records");
    read.chain(["containers beside the server"]).chain(ledgers).collect()
}

/// The risk of a database for which nothing was found. Replicas leave it to their primary.
pub(super) fn missing(subject: &Subject<'_>) -> Option<Risk> {
    let obstacle = subject.found.backup_obstacle();
    let remedy = if let Some(remedy) = &obstacle {
        remedy
    } else if has_dumps(subject) && !subject.is_deployment() {
        "Schedule backups with `guardian guard --backup-secret`, or with `guardian backup schedule`."
    } else {
        "Schedule volume snapshots, or backups with the tools of the database."
    };
    (subject.stores_data() && !subject.found.has_only_replicas()).then(|| none_found(remedy))
}

pub(super) fn none_found(remedy: &str) -> Risk {
    risk(rule::NO_BACKUP_FOUND, "No backup was found. Without one, deleted or damaged data cannot be brought back.", remedy)
}

fn has_dumps(subject: &Subject<'_>) -> bool {
    subject.found.database.engine.has_dumps()
}

/// What was found for one database.
#[derive(Default)]
pub(super) struct Found {
    /// What stores its data.
    pub(super) backups: BTreeSet<String>,
    /// What may do so, each as a sentence that says why it does not count.
    pub(super) doubts: BTreeSet<String>,
}

/// The objects that can back up databases of several namespaces, each with its own namespace.
pub(super) struct Backups<'i> {
    jobs: Jobs<'i>,
    velero: Vec<(&'i str, &'i Object)>,
    kasten: Vec<(&'i str, &'i Object)>,
    longhorn: longhorn::Jobs<'i>,
}

impl<'i> Backups<'i> {
    pub(super) fn among(inventory: &'i Inventory) -> Self {
        Self {
            jobs: Jobs::among(inventory),
            velero: inventory.all(Kind::VELERO).collect(),
            kasten: inventory.all(Kind::KASTEN).collect(),
            longhorn: longhorn::Jobs::among(inventory),
        }
    }

    /// What backs up a database, or another StatefulSet with the same data.
    pub(super) fn of(&self, subject: &Subject<'_>) -> Found {
        let mut found = Found::default();
        let others = subject.other_members();
        for member in [subject].into_iter().chain(&others).filter(|member| member.stores_data()) {
            self.add(member, &Storage::of(member), &mut found);
            found.backups.extend(archive(member));
        }
        found
    }

    pub(super) fn add(&self, member: &Workload<'_>, storage: &Storage<'_>, found: &mut Found) {
        let (dumps, unclear) = self.jobs.of(member, storage);
        found.backups.extend(dumps);
        found.doubts.extend(
            unclear.iter().map(|job| format!("{job} does not count as its backup, because its commands show no dump or copy.")),
        );
        for (namespace, schedule) in self.velero.iter().filter(|(_, schedule)| velero::takes(schedule, member, storage)) {
            let title = format!("Velero's Schedule {}", full_name(namespace, schedule.name()));
            if velero::has_resource_policy(schedule) {
                found
                    .doubts
                    .insert(format!("{title} does not count as its backup, because its resourcePolicy may skip the volume."));
            } else {
                found.backups.insert(title);
            }
        }
        let kasten = self.kasten.iter().filter(|(_, policy)| kasten::takes(policy, member, storage));
        found
            .backups
            .extend(kasten.map(|(namespace, policy)| format!("Kasten's Policy {}", full_name(namespace, policy.name()))));
        found.backups.extend(self.longhorn.of(member, storage));
        found.backups.extend(volumes::of(member, storage));
        found.backups.extend(in_pods(member).chain(recorded(member)));
    }
}

fn in_pods<'s>(member: &'s Workload<'_>) -> impl Iterator<Item = String> + 's {
    let is_for_backups = |name: &str| SIDECARS.iter().any(|word| name.starts_with(word) || name.ends_with(&format!("-{word}")));
    let is_exporter =
        |container: &Container| container.name().contains("exporter") || container.image_name().contains("exporter");
    let others = member.set.pod_spec().containers().iter().filter(move |other| *other != member.container);
    let found = others.filter(move |other| {
        (is_for_backups(other.name()) || is_for_backups(other.image_name())) && !is_exporter(other) && !only_waits(other)
    });
    found.map(|container| format!("the container {}", container.name()))
}

/// Whether a container only waits for a person to run something in it.
fn only_waits(container: &Container) -> bool {
    let words = command_words(container);
    let programs = || words.iter().filter_map(|word| word.rsplit('/').next());
    let is_idle = |word: &str| IDLE.contains(&word) || word.starts_with(|first: char| first == '-' || first.is_ascii_digit());
    programs().any(|word| ["sleep", "tail"].contains(&word)) && programs().all(is_idle)
}

/// Many charts have the settings of an archive although it is switched off, so only a named place counts.
fn archive(member: &Subject<'_>) -> Option<String> {
    let names_secret = |variable: &EnvVar| variable.secret_key().is_some_and(|secret| !secret.name().is_empty());
    let is_from_secret =
        |key: &str| member.found.container.env().iter().any(|variable| variable.name() == key && names_secret(variable));
    let has =
        |key: &&str| member.found.settings.variables().get(*key).is_some_and(|value| !value.is_empty() || is_from_secret(key));
    ARCHIVES.iter().any(has).then(|| "the server's own archive".to_owned())
}

/// A backup that `guardian backup create` has recorded, wherever that command ran.
fn recorded(member: &Workload<'_>) -> Option<String> {
    let map = member.inventory.get::<ConfigMap>(member.namespace, &guardian_ledger::name_for(member.set.name()))?;
    let at = Ledger::read(&map.data()).ok()?.state.backups.get(BACKUP)?.succeeded?;
    (!member.is_deployment()).then(|| format!("the guardian's backup of {}", at.strftime("%Y-%m-%d")))
}
