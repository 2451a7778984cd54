//! The CronJobs that back up a database, and the pods that K8up starts for a dump. A name is no evidence: the commands, the scripts that they
//! name, or the image have to show a dump of this kind of database, or a copy of its volume.

use std::collections::{BTreeMap, BTreeSet};

use guardian_objects::{ConfigMap, Container, CronJob, Object, PodSpec};
use guardian_policy::{Logic, Schedule};
use guardian_recognition::{Database, command_line, words};
use serde_json::Value;

use super::foreign::{field, text};
use super::script::effective_commands;
use crate::scan::inventory::{Inventory, Kind, full_name};
use crate::scan::storage::Storage;
use crate::scan::subject::command_words;
use crate::scan::workload::{Workload, pod_names};

/// For each basic policy, the programs and options that dump its database.
const DUMPS: [(&str, &[&str]); 8] = [
    ("postgres-basic", &["pg_dump", "pg_dumpall", "pg_basebackup", "backup-push", "barman-cloud-backup"]),
    ("mysql-basic", MYSQL),
    ("galera-basic", MYSQL),
    ("mongodb-basic", &["mongodump"]),
    ("redis-basic", &["--rdb", "dump.rdb", "redis-dump", "redis-dump-go"]),
    ("etcd-basic", &["snapshot save"]),
    ("openbao-basic", &["snapshot save"]),
    ("opensearch-basic", &["_snapshot"]),
];
const MYSQL: &[&str] = &["mysqldump", "mariadb-dump", "mysqlpump", "mydumper", "xtrabackup", "mariabackup", "mariadb-backup"];
/// The programs that load a dump into a server.
const LOADS: [&str; 5] = ["psql", "pg_restore", "mysql", "mariadb", "mongorestore"];
/// What copies the files of a volume that the job mounts, or makes a snapshot of one that it names.
const COPIES: [&str; 9] = ["restic", "kopia", "borg", "rclone", "rsync", "tar", "s3 sync", "s3 cp", "volumesnapshot"];
/// With one of these in its name, its image or its commands, a job may be meant as a backup.
const HINTS: [&str; 4] = ["backup", "backups", "dump", "snapshot"];

/// A CronJob or a PreBackupPod.
struct Source<'i> {
    title: &'static str,
    namespace: &'i str,
    job: &'i Object,
    pod: &'i PodSpec,
    /// The command that K8up runs in the pod.
    backup_command: Option<&'i Value>,
}

struct Job<'i> {
    title: String,
    /// The words of its commands and of the scripts that they name, in small letters, with a space on each side.
    runs: String,
    images: Vec<&'i str>,
    name: &'i str,
    /// Whether it names a Service. If so, a Secret that it shares with a database does not show that it means that one.
    names_service: bool,
    /// Whether it pipes a dump into a server. That stores no backup, of the source or of the target.
    loads: bool,
}

pub(super) struct Jobs<'i> {
    all: Vec<Job<'i>>,
    /// The indices of those that name a Service, workload, pod, PVC or Secret with this namespace and name.
    by_name: BTreeMap<(&'i str, &'i str), BTreeSet<usize>>,
}

impl<'i> Jobs<'i> {
    pub(super) fn among(inventory: &'i Inventory) -> Self {
        let mut jobs = Self { all: Vec::new(), by_name: BTreeMap::new() };
        for (namespace, object) in inventory.all(Kind::CRON_JOB) {
            if let Some(job) = object.as_kind::<CronJob>()
                && !job.is_suspended()
                && !Schedule::never_comes(job.schedule())
            {
                jobs.add(inventory, &Source { title: "CronJob", namespace, job, pod: job.pod_spec(), backup_command: None });
            }
        }
        for (namespace, job) in inventory.all(Kind::K8UP_POD) {
            let mut schedules = inventory.of_kind(Kind::K8UP, namespace);
            if schedules.any(|schedule| !text(schedule, "/spec/backup/schedule").is_empty())
                && let Some(pod) = field::<Option<&PodSpec>>(job, "/spec/pod/spec")
            {
                let backup_command = field(job, "/spec/backupCommand");
                jobs.add(inventory, &Source { title: "K8up's PreBackupPod", namespace, job, pod, backup_command });
            }
        }
        jobs
    }

    fn add(&mut self, inventory: &'i Inventory, source: &Source<'i>) {
        let Source { title, namespace: own, job, pod, backup_command } = *source;
        let mut said = words(Some(pod));
        said.extend(words(backup_command));
        let maps: Vec<&ConfigMap> = said.iter().filter_map(|word| inventory.get(own, word)).collect();
        said.extend(maps.iter().flat_map(|map| words(map.data_as_written())));

        let backup_command = backup_command.and_then(Value::as_str).unwrap_or_default();
        let commands: Vec<&str> = pod.all_containers().flat_map(command_words).chain(backup_command.split_whitespace()).collect();
        let is_run = |file: &str| commands.iter().any(|word| word.rsplit('/').next() == Some(file));
        let files = maps.iter().flat_map(|map| map.data()).filter(|(file, _)| is_run(file));
        let inline = pod.all_containers().map(command_line).chain([backup_command.to_owned()]);
        let scripts = inline.chain(files.map(|(_, script)| script));
        let script: Vec<String> = scripts.flat_map(|script| effective_commands(&script)).collect();
        let runs = spaced(script.iter().map(String::as_str));
        let loads = pipes_dump_into_server(&script.join(" ; "));

        let other = commands.iter().zip(commands.iter().skip(1)).find(|(flag, _)| ["-n", "--namespace"].contains(flag));
        // The option -n of pg_dump names a schema.
        let is_for_cluster = said.contains("kubectl") || said.contains("--namespace");
        let namespace = match other {
            Some((_, namespace)) if is_for_cluster => *namespace,
            _ => own,
        };
        let named: Vec<(&str, &str)> = said.into_iter().flat_map(|word| objects(namespace, word)).collect();
        let names_service = named.iter().any(|(namespace, name)| inventory.find(Kind::SERVICE, namespace, name).is_some());
        for object in named {
            self.by_name.entry(object).or_default().insert(self.all.len());
        }
        let title = format!("{title} {}", full_name(own, job.name()));
        let images = pod.all_containers().map(Container::image_name).collect();
        self.all.push(Job { title, runs, images, name: job.name(), names_service, loads });
    }

    /// The jobs that back up a database, and those that name it and may be meant to.
    pub(super) fn of(&self, member: &Workload<'_>, storage: &Storage<'_>) -> (Vec<String>, Vec<String>) {
        let naming = |names: &[&str]| -> BTreeSet<usize> {
            let all = names.iter().filter_map(|name| self.by_name.get(&(member.namespace, *name)));
            all.flatten().copied().collect()
        };
        let pods: Vec<String> = pod_names(member.set).collect();
        let hosts =
            naming(&member.services().chain([member.set.name()]).chain(pods.iter().map(String::as_str)).collect::<Vec<_>>());
        let secrets = member.container.env().iter().filter_map(|variable| Some(variable.secret_key()?.name()));
        let secrets = naming(&secrets.filter(|name| !name.is_empty()).collect::<Vec<_>>());
        let claims = naming(&storage.claims().map(|claim| claim.name.as_str()).collect::<Vec<_>>());
        let mut backups = Vec::new();
        let mut unclear = Vec::new();
        for at in hosts.iter().chain(&secrets).chain(&claims).collect::<BTreeSet<_>>() {
            let Some(job) = self.all.get(*at) else { continue };
            let is_client = hosts.contains(at) || secrets.contains(at) && !job.names_service;
            if is_client && job.dumps(member) && !job.loads || claims.contains(at) && job.copies() {
                backups.push(job.title.clone());
            } else if (is_client || claims.contains(at)) && job.hints() {
                unclear.push(job.title.clone());
            }
        }
        (backups, unclear)
    }
}

/// pgBackRest also has commands that only look, such as `info` and `check`.
fn runs_pgbackrest_backup(words: &str) -> bool {
    const COMMANDS: [&str; 7] = ["backup", "info", "check", "expire", "verify", "restore", "stanza-create"];
    words.split(" pgbackrest ").skip(1).any(|rest| rest.split(' ').find(|word| COMMANDS.contains(word)) == Some("backup"))
}

/// Whether a command dumps this database.
pub(super) fn is_dump(command: &str, database: Database) -> bool {
    let words = spaced([command].into_iter());
    let mut tools = DUMPS.iter().filter(|(engine, _)| *engine == database.engine.name).flat_map(|(_, tools)| tools.iter());
    tools.any(|tool| words.contains(&format!(" {tool} ")))
}

fn pipes_dump_into_server(script: &str) -> bool {
    let parts: Vec<&str> = script.split('|').collect();
    parts.iter().zip(parts.iter().skip(1)).any(|(source, target)| {
        let source = source.rsplit([';', '&']).next().unwrap_or_default();
        let program = target.split_whitespace().find(|word| !word.contains('='));
        source.contains("dump") && program.is_some_and(|program| LOADS.contains(&program))
    })
}

impl Job<'_> {
    fn has(&self, words: &str) -> bool {
        self.runs.contains(&format!(" {words} "))
    }

    fn dumps(&self, member: &Workload<'_>) -> bool {
        let is_guardian = !member.is_deployment()
            && ["create", "base"].iter().any(|step| self.has(&format!("backup {step} {}", member.set.name())));
        let Some(database) = member.database else { return is_guardian || self.hints() };
        let mut tools = DUMPS.iter().filter(|(engine, _)| *engine == database.engine.name).flat_map(|(_, tools)| tools.iter());
        let is_made_for_it = |image: &&str| {
            let mut names = database.description.signs.images.iter();
            (image.contains("backup") || image.contains("dump"))
                && (names.any(|name| image.contains(name)) || image.starts_with("db-"))
        };
        tools.any(|tool| self.has(tool))
            || database.has(Logic::Postgres) && runs_pgbackrest_backup(&self.runs)
            || self.images.iter().any(is_made_for_it)
            || is_guardian
    }

    fn copies(&self) -> bool {
        COPIES.iter().any(|tool| self.has(tool) || self.images.contains(tool))
    }

    /// The guardian's proofs make no backup, and a dump of another kind of database leaves no doubt.
    fn hints(&self) -> bool {
        let texts = self.images.iter().copied().chain([self.name, &self.runs]);
        let mut parts = texts.flat_map(|text| text.split(|letter: char| !letter.is_ascii_alphanumeric()));
        let dumps_another = DUMPS.iter().flat_map(|(_, tools)| tools.iter()).any(|tool| self.has(tool));
        parts.any(|part| HINTS.contains(&part)) && !self.has("backup prove") && !dumps_another
    }
}

/// The words of these texts, without the folders of programs.
fn spaced<'t>(texts: impl Iterator<Item = &'t str>) -> String {
    let words = texts.flat_map(|text| text.split(|letter: char| !letter.is_ascii_alphanumeric() && !"-._".contains(letter)));
    format!(" {} ", words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ").to_lowercase())
}

/// The objects that a word can name, each with its namespace.
fn objects<'w>(namespace: &'w str, word: &'w str) -> Vec<(&'w str, &'w str)> {
    match word.split(".svc").next().unwrap_or_default().split('.').collect::<Vec<_>>()[..] {
        [host] => vec![(namespace, host)],
        [host, second] if word.contains(".svc") => vec![(second, host)],
        // This is a Service and its namespace, or a pod and its Service.
        [host, second] => vec![(second, host), (namespace, second)],
        [_, host, namespace] => vec![(namespace, host)],
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn pgbackrest_counts_only_with_its_command_backup() {
        assert!(super::runs_pgbackrest_backup(" pgbackrest check pgbackrest --stanza db --type full backup "));
        assert!(!super::runs_pgbackrest_backup(" pgbackrest info echo last backup pgbackrest check "));
    }
}
