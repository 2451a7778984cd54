//! The CronJobs that back up a database, and the pods that K8up starts for a dump. A name is no evidence: the commands, the scripts that they
//! name, or the image have to show a dump of this kind of database, or a copy of its volume.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::script::effective_commands;
use crate::kubernetes::{image_name, list, name, text};
use crate::policy::Schedule;
use crate::recognition::{command_line, words};
use crate::scan::inventory::{Inventory, Kind, full_name, is_on};
use crate::scan::storage::Storage;
use crate::scan::subject::command_words;
use crate::scan::workload::{Workload, pod_names};

/// For each basic policy, the programs and options that dump its database.
const DUMPS: [(&str, &[&str]); 8] = [
    ("postgres-basic", &["pg_dump", "pg_dumpall", "pg_basebackup", "pgbackrest", "backup-push", "barman-cloud-backup"]),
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
        let runs = |job: &Value| !is_on(job, "/spec/suspend") && !Schedule::never_comes(text(job, "/spec/schedule"));
        for (namespace, job) in inventory.all(Kind::CRON_JOB).filter(|(_, job)| runs(job)) {
            jobs.add(inventory, "CronJob", (namespace, job), "/spec/jobTemplate/spec/template/spec");
        }
        for (namespace, pod) in inventory.all(Kind::K8UP_POD) {
            if inventory.of_kind(Kind::K8UP, namespace).any(|schedule| !text(schedule, "/spec/backup/schedule").is_empty()) {
                jobs.add(inventory, "K8up's PreBackupPod", (namespace, pod), "/spec/pod/spec");
            }
        }
        jobs
    }

    fn add(&mut self, inventory: &'i Inventory, title: &str, (own, job): (&'i str, &'i Value), at: &str) {
        let Some(pod) = job.pointer(at) else { return };
        let containers = || list(pod, "/initContainers").iter().chain(list(pod, "/containers"));
        let mut commands: Vec<&str> = containers().flat_map(command_words).collect();
        commands.extend(text(job, "/spec/backupCommand").split_whitespace());
        let mut said = words(Some(pod));
        said.extend(words(job.pointer("/spec/backupCommand")));
        let maps: Vec<&Value> = said.iter().filter_map(|word| inventory.find(Kind::CONFIG_MAP, own, word)).collect();
        let files = maps.iter().filter_map(|map| map.get("data")?.as_object()).flatten();
        let scripts = files.filter(|(file, _)| commands.iter().any(|word| word.rsplit('/').next() == Some(file.as_str())));
        let inline: Vec<String> = containers().map(command_line).chain([text(job, "/spec/backupCommand").to_owned()]).collect();
        let scripts = inline.iter().map(String::as_str).chain(scripts.filter_map(|(_, script)| script.as_str()));
        let script: Vec<String> = scripts.flat_map(effective_commands).collect();
        let (runs, loads) = (spaced(script.iter().map(String::as_str)), pipes_dump_into_server(&script.join(" ; ")));
        said.extend(maps.iter().flat_map(|map| words(map.get("data"))));
        let other = commands.iter().zip(commands.iter().skip(1)).find(|(flag, _)| ["-n", "--namespace"].contains(flag));
        // The option -n of pg_dump names a schema.
        let is_for_cluster = said.contains("kubectl") || said.contains("--namespace");
        let namespace = other.filter(|_| is_for_cluster).map_or(own, |(_, namespace)| namespace);
        let named: Vec<(&str, &str)> = said.into_iter().flat_map(|word| objects(namespace, word)).collect();
        let names_service = named.iter().any(|(namespace, name)| inventory.find(Kind::SERVICE, namespace, name).is_some());
        for object in named {
            self.by_name.entry(object).or_default().insert(self.all.len());
        }
        let title = format!("{title} {}", full_name(own, name(job)));
        self.all.push(Job { title, runs, images: containers().map(image_name).collect(), name: name(job), names_service, loads });
    }

    /// The jobs that back up a database, and those that name it and may be meant to.
    pub(super) fn of(&self, member: &Workload<'_>, storage: &Storage<'_>) -> (Vec<String>, Vec<String>) {
        let naming = |names: &[&str]| -> BTreeSet<usize> {
            let all = names.iter().filter_map(|name| self.by_name.get(&(member.namespace, *name)));
            all.flatten().copied().collect()
        };
        let pods: Vec<String> = pod_names(member.set).collect();
        let hosts =
            naming(&member.services().chain([name(member.set)]).chain(pods.iter().map(String::as_str)).collect::<Vec<_>>());
        let secrets = list(member.container, "/env").iter().map(|variable| text(variable, "/valueFrom/secretKeyRef/name"));
        let secrets = naming(&secrets.filter(|name| !name.is_empty()).collect::<Vec<_>>());
        let claims = naming(&storage.claims().map(|claim| claim.name.as_str()).collect::<Vec<_>>());
        let (mut backups, mut unclear) = (Vec::new(), Vec::new());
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
            && ["create", "base"].iter().any(|step| self.has(&format!("backup {step} {}", name(member.set))));
        let Some(database) = member.database else { return is_guardian || self.hints() };
        let mut tools = DUMPS.iter().filter(|(engine, _)| *engine == database.engine.name).flat_map(|(_, tools)| tools.iter());
        let is_made_for_it = |image: &&str| {
            let mut names = database.description.signs.images.iter();
            (image.contains("backup") || image.contains("dump"))
                && (names.any(|name| image.contains(name)) || image.starts_with("db-"))
        };
        tools.any(|tool| self.has(tool)) || self.images.iter().any(is_made_for_it) || is_guardian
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
