//! The risks of the databases among some objects, for `guardian scan`. A risk is reported only with evidence for it. What cannot be told
//! from the objects is listed as not checked.
//!
//! | module | what |
//! |---|---|
//! | `inventory` | the objects, and which of them could not be read |
//! | `subject`, `risk` | one database with its surroundings, and what is found |
//! | `data`, `backups`, `availability` | the rules |
//! | `answers` | what the running pods have said |

mod answers;
mod availability;
mod backups;
mod data;
mod inventory;
mod risk;
mod subject;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::Value;

pub use answers::{Answer, Questions};
pub use inventory::{Inventory, Kind};
pub use risk::{Risk, Severity};

use crate::draft;
use crate::kubernetes::name;
use crate::recognition::{self, Neighbours};
use backups::Backups;
use subject::Subject;

/// The result of a scan.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// The databases, those with the worst risks first.
    pub databases: Vec<Database>,
    /// The StatefulSets that get no advice.
    pub left_out: Vec<LeftOut>,
    /// What could not be checked, as sentences.
    pub not_checked: BTreeSet<String>,
    /// Where backups were looked for.
    pub backups_searched: Vec<&'static str>,
}

/// A StatefulSet that runs a database.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Database {
    /// Its namespace, which manifests need not name.
    pub namespace: String,
    /// Its name.
    pub set: String,
    /// What it runs.
    pub database: &'static str,
    /// How many pods it should have.
    pub replicas: u32,
    /// Whether the guardian has written into its pod template.
    pub guarded: bool,
    /// Its risks, the worst first.
    pub risks: Vec<Risk>,
    /// The objects that seem to back it up.
    pub backups: Vec<String>,
    /// The role of each pod that was asked.
    pub roles: BTreeMap<String, String>,
    /// What its pods can be asked.
    #[serde(skip)]
    pub questions: Option<Questions>,
}

/// A StatefulSet that gets no advice.
#[derive(Debug, Serialize)]
pub struct LeftOut {
    /// Its namespace.
    pub namespace: String,
    /// Its name.
    pub set: String,
    /// The reason, as a clause.
    pub why: String,
}

/// `NAMESPACE/SET`, or only the latter if manifests name no namespace.
#[must_use]
pub fn full_name(namespace: &str, set: &str) -> String {
    if namespace.is_empty() { set.to_owned() } else { format!("{namespace}/{set}") }
}

/// Finds the databases and their risks. With `will_ask`, each one has the [`Questions`] for its pods.
#[must_use]
pub fn scan(inventory: &Inventory, will_ask: bool) -> Report {
    let backups = Backups::among(inventory);
    let mut report = Report { not_checked: inventory.gaps(), backups_searched: backups::places(inventory), ..Report::default() };
    for (namespace, objects) in inventory.namespaces() {
        let neighbours = Neighbours::of(objects.clone());
        for set in objects.into_iter().filter(|object| Kind::STATEFUL_SET.is(object)) {
            match recognise(inventory, namespace, set, neighbours.around(set)) {
                Ok(subject) => report.databases.push(examine(&subject, &backups, will_ask)),
                Err(why) => report.left_out.push(LeftOut { namespace: namespace.to_owned(), set: name(set).to_owned(), why }),
            }
        }
    }
    report.sort();
    report
}

fn recognise<'a>(
    inventory: &'a Inventory,
    namespace: &'a str,
    set: &'a Value,
    around: Vec<&'a Value>,
) -> Result<Subject<'a>, String> {
    if let Some(owner) = draft::operator(set) {
        return Err(format!("the operator of {owner} manages it"));
    }
    let found = recognition::recognise(set, &around).map_err(|unknown| match unknown {
        recognition::Unknown::Other(title) => format!("it runs {title}, for which there are no rules"),
        recognition::Unknown::Nothing(_) => "it runs no database that the guardian knows".to_owned(),
    })?;
    Ok(Subject::new(inventory, namespace, set, found, around))
}

fn examine(subject: &Subject<'_>, backups: &Backups<'_>, will_ask: bool) -> Database {
    let found = backups.of(subject);
    let no_backup = found.is_empty().then(|| backups::missing(subject)).flatten();
    Database {
        namespace: subject.namespace.to_owned(),
        set: name(subject.set).to_owned(),
        database: subject.found.database.title(),
        replicas: subject.replicas(),
        guarded: subject.is_guarded(),
        risks: data::risks(subject).chain(no_backup).chain(availability::risks(subject)).collect(),
        backups: found,
        roles: BTreeMap::new(),
        questions: will_ask.then(|| Questions::for_pods_of(subject)),
    }
}

impl Database {
    /// `NAMESPACE/SET`.
    #[must_use]
    pub fn full_name(&self) -> String {
        full_name(&self.namespace, &self.set)
    }
}

impl Report {
    /// How many risks have this severity.
    #[must_use]
    pub fn count(&self, severity: Severity) -> usize {
        self.databases.iter().flat_map(|database| &database.risks).filter(|risk| risk.severity == severity).count()
    }

    fn sort(&mut self) {
        for database in &mut self.databases {
            database.risks.sort_by_key(|risk| risk.severity);
        }
        self.databases.sort_by_cached_key(|database| {
            let count = |severity| std::cmp::Reverse(database.risks.iter().filter(|risk| risk.severity == severity).count());
            (Severity::ALL.map(count), database.full_name())
        });
    }
}
