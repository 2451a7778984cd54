//! A ConfigMap among the manifests of a schedule tells the controller when backups are due. So an alert also fires for a CronJob that
//! has never run.

use std::collections::BTreeMap;

use guardian_objects::{Object, entries, is_dns_label, metadata};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::backup_steps::{self, BACKUP, BASE, LOG, MERGE, PROOF, REPLAY};
use crate::{State, version};

/// The label of the ConfigMap, with the value `true`.
pub const LABEL: &str = "stateful-guardian.io/backup-schedule";
const PREFIXES: [&str; 2] = ["guardian-backups-", "guardian-snapshot-proofs-"];
const GENERATION: &str = "generation";
/// Only the scheduler's ConfigMaps have this key.
pub const REPOSITORY: &str = "repository";
const SECRET: &str = "secret";
const SOURCE: &str = "source";
const PROBLEM: &str = "problem";
/// The most characters of a problem.
const LONGEST_PROBLEM: usize = 900;
/// The steps that can be announced, each with its key in the ConfigMap.
const STEPS: [(&str, &str); 3] = [(BACKUP, BACKUP), (PROOF, PROOF), (LOG, "log")];

/// When the CronJobs of a StatefulSet run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Announcement {
    /// The schedule of each step that has one, with its time zone.
    pub schedules: BTreeMap<String, String>,
    /// The [`backup_steps::generation`] of the guardian that has written the CronJobs.
    pub generation: u32,
    /// `NAMESPACE/NAME` of the repository, if the scheduler keeps the CronJobs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repository: Option<String>,
    /// `NAMESPACE/NAME` of the Secret with restic's variables, if `guardian backup schedule` has written the CronJobs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
    /// The name under which that repository stores this cluster's backups.
    #[serde(skip)]
    pub source: Option<String>,
    /// What keeps them from running, as far as the scheduler knows.
    #[serde(skip)]
    pub problem: Option<String>,
}

/// The names of a StatefulSet's ConfigMaps: that for its backups, and that for the proofs of its snapshots.
#[must_use]
pub fn names(set: &str) -> [String; 2] {
    PREFIXES.map(|prefix| format!("{prefix}{set}"))
}

/// The StatefulSet that a ConfigMap with this name is about.
#[must_use]
pub fn set_of(name: &str) -> Option<&str> {
    PREFIXES.iter().find_map(|prefix| name.strip_prefix(prefix))
}

/// The name goes into commands that people copy, so nothing else may pass for one.
fn names_a_secret(text: &str) -> bool {
    text.split_once('/').is_some_and(|(namespace, name)| is_dns_label(namespace) && name.split('.').all(is_dns_label))
}

impl Announcement {
    /// Removes from the data of a ConfigMap what no announcement has, so that a watch need not keep it.
    pub fn keep_known(data: &mut BTreeMap<String, String>) {
        let is_known =
            |key: &str| [GENERATION, REPOSITORY, SECRET, SOURCE].contains(&key) || STEPS.iter().any(|(_, known)| key == *known);
        data.retain(|key, value| {
            is_known(key) && value.len() <= 200 || key == PROBLEM && value.chars().count() <= LONGEST_PROBLEM
        });
    }

    /// Reads the data of a StatefulSet's ConfigMaps. It has two if its snapshots are proven, too. A schedule that is not valid is left out.
    pub fn read<'d>(maps: impl IntoIterator<Item = &'d BTreeMap<String, String>>) -> Option<Self> {
        let one = |data: &BTreeMap<String, String>| {
            let schedule =
                |(step, key): (&str, &str)| Some((step.to_owned(), backup_steps::schedule(data.get(key)?.trim()).ok()?));
            let generation = data.get(GENERATION).and_then(|number| number.parse().ok()).unwrap_or_default();
            Self {
                schedules: STEPS.into_iter().filter_map(schedule).collect(),
                generation,
                repository: data.get(REPOSITORY).cloned(),
                secret: data.get(SECRET).filter(|text| names_a_secret(text)).cloned(),
                source: data.get(SOURCE).cloned(),
                problem: data.get(PROBLEM).cloned(),
            }
        };
        maps.into_iter().map(one).reduce(|first, mut other| {
            other.schedules.extend(first.schedules);
            Self {
                generation: first.generation.min(other.generation),
                schedules: other.schedules,
                secret: first.secret.or(other.secret),
                ..first
            }
        })
    }

    /// Whether 0.4.0 or an earlier release has written the CronJobs.
    #[must_use]
    pub fn is_of_0_4(&self) -> bool {
        self.generation < version::number("0.5.0")
    }

    /// The ConfigMap.
    #[must_use]
    pub fn manifest(&self, namespace: &str, set: &str) -> Object {
        let entry = |(step, key): (&str, &str)| Some((key.to_owned(), self.schedules.get(step)?.clone()));
        let mut data: BTreeMap<String, String> = STEPS.into_iter().filter_map(entry).collect();
        data.insert(GENERATION.to_owned(), self.generation.to_string());
        data.extend(self.repository.clone().map(|name| (REPOSITORY.to_owned(), name)));
        data.extend(self.secret.clone().map(|name| (SECRET.to_owned(), name)));
        data.extend(self.source.clone().map(|name| (SOURCE.to_owned(), name)));
        data.extend(self.problem.as_ref().map(|why| (PROBLEM.to_owned(), why.chars().take(LONGEST_PROBLEM).collect())));
        let [of_backups, of_snapshots] = names(set);
        let name = if self.schedules.contains_key(BACKUP) || self.repository.is_some() { of_backups } else { of_snapshots };
        let metadata = ObjectMeta { labels: Some(entries([(LABEL, "true")])), ..metadata(Some(namespace), &name) };
        Object::from_json(json!(ConfigMap { metadata, data: Some(data), ..ConfigMap::default() }))
    }

    /// A short form for the ledger. Each announcement is applied once, so that a CronJob whose flags were edited has the last word.
    #[must_use]
    pub fn digest(&self) -> String {
        guardian_objects::sha256::digits([json!(self).to_string()], 8)
    }

    /// Makes the ledger expect these steps, and no others.
    pub fn apply(&self, state: &mut State, now: Timestamp) {
        state.backups.values_mut().for_each(|run| run.generation = self.generation);
        if state.announced.is_some() && !self.schedules.contains_key(LOG) {
            state.backups.retain(|step, _| ![LOG, BASE, MERGE, REPLAY].contains(&step.as_str()));
        }
        for (step, _) in STEPS {
            match (self.schedules.get(step), state.backups.get_mut(step)) {
                (Some(schedule), _) => state.expect_step(step, schedule, self.generation, now),
                (None, Some(run)) if state.announced.is_some() => run.schedule.clear(),
                (None, _) => {}
            }
        }
        state.backup_secret.clone_from(&self.secret);
        state.announced = Some(self.digest());
    }
}

#[cfg(test)]
mod tests {
    use guardian_test_json::texts;

    use super::*;

    fn of(steps: &[(&str, &str)]) -> Announcement {
        Announcement {
            schedules: steps.iter().map(|(step, at)| ((*step).to_owned(), (*at).to_owned())).collect(),
            generation: 7,
            ..Announcement::default()
        }
    }

    #[test]
    fn the_manifest_reads_as_it_was_written_without_what_is_not_valid() {
        let written = of(&[(BACKUP, "7 3 * * * UTC"), (PROOF, "soon"), ("other", "7 3 * * * UTC")]).manifest("shop", "db");
        assert_eq!(Announcement::read([&texts(written.as_json(), "/data")]), Some(of(&[(BACKUP, "7 3 * * * UTC")])));
        let of_snapshots = of(&[(PROOF, "7 5 * * * UTC")]).manifest("shop", "db");
        assert_ne!(of_snapshots.name(), written.name());
        let both = Announcement::read([&texts(written.as_json(), "/data"), &texts(of_snapshots.as_json(), "/data")]);
        assert_eq!(both, Some(of(&[(BACKUP, "7 3 * * * UTC"), (PROOF, "7 5 * * * UTC")])));
    }

    #[test]
    fn the_advised_restore_names_the_secret_of_the_schedule_unless_that_is_no_name() {
        for (secret, flags) in [
            ("backups/restic.eu", "--backup ID --secret backups/restic.eu --replace`"),
            ("backups/restic; rm -rf ~", "--backup ID --replace`"),
            ("restic", "--backup ID --replace`"),
        ] {
            let written = Announcement { secret: Some(secret.to_owned()), ..of(&[(BACKUP, "7 3 * * * UTC")]) };
            let mut data = texts(written.manifest("shop", "db").as_json(), "/data");
            Announcement::keep_known(&mut data);
            let mut state = State::new("uid");
            Announcement::read([&data]).unwrap().apply(&mut state, Timestamp::UNIX_EPOCH);
            state.end_step(BACKUP, Timestamp::UNIX_EPOCH, true);
            state.data.loss = Some(crate::DataLoss { since: Timestamp::UNIX_EPOCH, why: String::new() });
            let advice = state.advice_for_lost_data("shop", "db").unwrap();
            assert!(advice.contains(flags), "{advice}");
        }
    }

    #[test]
    fn a_step_that_never_runs_becomes_overdue_until_it_is_no_longer_announced() {
        let (mut state, now) = (State::new("uid"), "2027-01-01T12:00:00Z".parse().unwrap());
        of(&[(BACKUP, "7 3 * * * UTC"), (PROOF, "7 5 * * * UTC")]).apply(&mut state, now);
        assert_eq!(state.backups[PROOF].overdue(), "2027-01-03T05:07:00Z".parse().ok());
        of(&[(BACKUP, "7 3 * * * UTC")]).apply(&mut state, Timestamp::MAX);
        assert_eq!(
            (state.backups[BACKUP].overdue(), state.backups[PROOF].overdue()),
            ("2027-01-03T03:07:00Z".parse().ok(), None)
        );
    }
}
