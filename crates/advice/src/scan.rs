//! The risks of the databases among some objects, for `guardian scan`. A risk is reported only with evidence for it. What cannot be told
//! from the objects is listed as not checked.
//!
//! | module | what |
//! |---|---|
//! | `inventory` | the objects, and which of them could not be read |
//! | `workload`, `subject`, `storage`, `risk` | one database with its surroundings, the volumes with its data, and what is found |
//! | `data`, `backups`, `availability`, `images`, `deployments` | the rules |
//! | `any_data` | the rules for an unknown program |
//! | `answers` | what the running pods have said |

mod answers;
mod any_data;
mod availability;
mod backups;
mod data;
mod deployments;
mod images;
mod inventory;
mod risk;
mod storage;
mod subject;
#[cfg(test)]
mod tests;
mod workload;

use std::collections::{BTreeMap, BTreeSet};

pub use answers::{Answer, Questions};
use backups::Backups;
use guardian_objects::{Object, StatefulSet};
use guardian_policy::Logic;
use guardian_policy::finding::Severity;
use guardian_recognition::rules::rule;
use guardian_recognition::{Neighbours, Unknown, support};
pub use inventory::{Inventory, Kind, full_name};
use jiff::civil::Date;
pub use risk::{HIGH, LOW, MEDIUM, Risk, SEVERITIES, word};
use serde::Serialize;
use storage::{Folder, Storage};
use subject::Subject;

use crate::draft;

/// The result of a scan.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// The name of the cluster, unless manifests were scanned.
    pub cluster: Option<String>,
    /// The databases, those with the worst risks first, and caches last.
    pub databases: Vec<Database>,
    /// The workloads that run no known database, or belong to an operator.
    pub left_out: Vec<LeftOut>,
    /// What could not be checked, as sentences.
    pub not_checked: BTreeSet<String>,
    /// Where backups were looked for.
    pub backups_searched: Vec<&'static str>,
    /// The day on which the tables of frozen images and ends of life were compared with their sources.
    pub tables_checked: Date,
}

/// A StatefulSet or a Deployment that runs a database.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Database {
    /// Its namespace, which manifests need not name.
    pub namespace: String,
    /// Its name.
    pub set: String,
    /// `StatefulSet` or `Deployment`.
    pub kind: &'static str,
    /// What it runs.
    pub database: &'static str,
    /// How many pods it should have.
    pub replicas: u32,
    /// Whether the guardian has written into its pod template.
    pub guarded: bool,
    /// Whether it is taken for a cache: a Redis that is set up as one, or that runs beside another database.
    pub cache: bool,
    /// Whether a restart of its pods loses the data.
    #[serde(skip)]
    pub restart_empties: bool,
    /// Its risks, the worst first.
    #[serde(serialize_with = "risk::serialize")]
    pub risks: Vec<Risk>,
    /// The objects that seem to back it up.
    pub backups: Vec<String>,
    /// The role of each pod that was asked.
    pub roles: BTreeMap<String, String>,
    /// What its pods can be asked.
    #[serde(skip)]
    pub questions: Option<Questions>,
}

/// A StatefulSet or a Deployment to which the rules for databases do not apply.
#[derive(Debug, Serialize)]
pub struct LeftOut {
    /// Its namespace.
    pub namespace: String,
    /// Its name.
    pub set: String,
    /// The reason, as a clause.
    pub why: String,
    /// The risks that hold for any data.
    #[serde(serialize_with = "risk::serialize")]
    pub risks: Vec<Risk>,
}

/// Whether a scan can have something to say about a Deployment.
#[must_use]
pub fn may_run_database(deployment: &Object) -> bool {
    let Some(deployment) = deployment.as_set_or_deployment() else { return false };
    match guardian_recognition::recognise(deployment, &[]) {
        Ok(found) => deployments::runs_server(&found),
        Err(Unknown::Other(_)) => {
            let containers = deployment.pod_spec().containers().iter();
            containers.filter_map(guardian_recognition::Unsupported::of).any(|other| other.keeps_data)
                && deployments::has_claim(deployment)
        }
        Err(Unknown::Nothing(_)) => false,
    }
}

/// Finds the databases and their risks. With `will_ask`, each StatefulSet has the [`Questions`] for its pods.
#[must_use]
pub fn scan(inventory: &Inventory, today: Date, will_ask: bool) -> Report {
    let backups = Backups::among(inventory);
    let not_checked = inventory.gaps();
    let backups_searched = backups::places(inventory);
    let mut report = Report { not_checked, backups_searched, tables_checked: support::checked(), ..Report::default() };
    let mut without_folder = Vec::new();
    for (namespace, objects) in inventory.namespaces() {
        let neighbours = Neighbours::of(objects.clone());
        let counts = |object: &&Object| Kind::STATEFUL_SET.is(object) || Kind::DEPLOYMENT.is(object) && may_run_database(object);
        let mut subjects = Vec::new();
        for set in objects.into_iter().filter(counts).filter_map(Object::as_set_or_deployment) {
            match recognise(inventory, namespace, set, neighbours.around(set)) {
                Ok(subject) => subjects.push(subject),
                Err(why) => {
                    let risks = any_data::risks(inventory, namespace, set, &neighbours.around(set), &backups);
                    report.left_out.push(LeftOut { namespace: namespace.to_owned(), set: set.name().to_owned(), why, risks });
                }
            }
        }
        let is_redis = |subject: &Subject<'_>| subject.found.database.has(Logic::Redis);
        let has_other = subjects.iter().any(|subject| !is_redis(subject) && subject.stores_data());
        for subject in &subjects {
            let cache = is_redis(subject) && (has_other || data::is_set_up_as_cache(subject));
            let found = backups.of(subject);
            let storage = Storage::of(subject);
            let mut database = examine(subject, &storage, found.backups, cache, today);
            database.questions = (will_ask && !subject.is_deployment()).then(|| Questions::for_pods_of(subject));
            if database.backups.is_empty() {
                report.not_checked.extend(found.doubts.iter().map(|doubt| format!("{}: {doubt}", database.full_name())));
            }
            if storage.folder == Folder::Unknown
                && storage.lost.is_none()
                && subject.stores_data()
                && database.questions.is_none()
            {
                without_folder.push(database.full_name());
            }
            report.databases.push(database);
        }
    }
    if !without_folder.is_empty() {
        let names = without_folder.join(", ");
        report.not_checked.insert(format!("The manifests do not show whether the data folder is on the volume in {names}."));
    }
    report.sort();
    report
}

fn recognise<'a>(
    inventory: &'a Inventory,
    namespace: &'a str,
    set: &'a StatefulSet,
    around: Vec<&'a Object>,
) -> Result<Subject<'a>, String> {
    if let Some(owner) = draft::operator(set) {
        return Err(format!("the operator of {owner} manages it"));
    }
    let found = guardian_recognition::recognise(set, &around).map_err(|unknown| match unknown {
        Unknown::Other(title) => format!("it runs {title}, for which there are no rules"),
        Unknown::Nothing(_) => "no database was recognised in it".to_owned(),
    })?;
    Ok(Subject::new(inventory, namespace, set, found, around))
}

fn examine(subject: &Subject<'_>, storage: &Storage<'_>, backups: BTreeSet<String>, cache: bool, today: Date) -> Database {
    let mut risks = data::losses(subject, storage);
    let restart_empties = risks.iter().any(|risk| [rule::DATA_NOT_ON_VOLUME, rule::NOT_PERSISTENT].contains(&risk.rule));
    // Nobody backs up a cache that each restart empties.
    let needs_backup = !(cache && restart_empties);
    if needs_backup && backups.is_empty() {
        risks.extend(backups::missing(subject));
    }
    risks.extend(deployments::second_server(subject, storage));
    if cache {
        risks.iter_mut().for_each(|risk| risk.severity = risk::for_a_cache(risk.severity));
    }
    risks.extend(data::cannot_grow(subject, storage).into_iter().chain(images::risks(subject, today)));
    risks.extend(availability::risks(subject));
    Database {
        namespace: subject.namespace.to_owned(),
        set: subject.set.name().to_owned(),
        kind: if subject.is_deployment() { Kind::DEPLOYMENT.kind } else { Kind::STATEFUL_SET.kind },
        database: subject.found.database.title(),
        replicas: subject.replicas(),
        guarded: subject.is_guarded(),
        cache,
        restart_empties,
        risks,
        backups: backups.into_iter().collect(),
        roles: BTreeMap::new(),
        questions: None,
    }
}

impl Database {
    /// `NAMESPACE/SET`.
    #[must_use]
    pub fn full_name(&self) -> String {
        full_name(&self.namespace, &self.set)
    }

    /// Whether it is a Deployment, which cannot be guarded.
    #[must_use]
    pub fn is_deployment(&self) -> bool {
        self.kind == Kind::DEPLOYMENT.kind
    }
}

impl Report {
    /// How many risks have this severity.
    #[must_use]
    pub fn count(&self, severity: Severity) -> usize {
        let of_others = self.left_out.iter().flat_map(|set| &set.risks);
        self.databases
            .iter()
            .flat_map(|database| &database.risks)
            .chain(of_others)
            .filter(|risk| risk.severity == severity)
            .count()
    }

    /// The database to look after first: the worst one that `guardian guard` can restart without a loss, or else the worst guarded one.
    #[must_use]
    pub fn next(&self) -> Option<&Database> {
        let candidates = || self.databases.iter().filter(|database| !database.cache && !database.is_deployment());
        let can_be_guarded = |database: &&Database| !database.guarded && !database.restart_empties && database.replicas > 0;
        candidates().find(can_be_guarded).or_else(|| candidates().find(|database| database.guarded))
    }

    fn sort(&mut self) {
        for database in &mut self.databases {
            database.risks.sort_by_key(|risk| risk.severity);
        }
        self.databases.sort_by_cached_key(|database| {
            let count = |severity| std::cmp::Reverse(database.risks.iter().filter(|risk| risk.severity == severity).count());
            (database.cache, SEVERITIES.map(count), database.full_name())
        });
    }
}
