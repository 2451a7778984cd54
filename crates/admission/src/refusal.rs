//! What a guard answers about a request that may do harm.

use std::collections::BTreeSet;

use guardian_ledger::State;
use guardian_objects::{EnvSource, Object, StatefulSet};
use guardian_recognition::Recognised;

use super::facts::ClusterFacts;
use super::verdict::{Question, Reason};

/// The most ConfigMaps that are read for one review. Each has up to 1 MiB.
const MOST_MAPS: usize = 8;

/// Why a request does not pass yet.
pub(super) enum Refusal {
    /// It is denied with this message.
    Deny(Reason, String),
    /// The answer to this question decides.
    Ask(Question),
}

impl ClusterFacts {
    /// The ledger of the request's StatefulSet.
    pub(super) fn ledger_of(&self, set: &str) -> Result<&State, Refusal> {
        self.ledger.as_deref().ok_or_else(|| Refusal::Ask(Question::Ledger(set.to_owned())))
    }

    /// The ConfigMaps from which the pods get files or variables. `found` was recognised without them.
    pub(super) fn config_maps_of(&self, set: &StatefulSet, found: &Recognised<'_>) -> Result<Vec<&Object>, Refusal> {
        if let Some(maps) = &self.config_maps {
            return Ok(maps.iter().collect());
        }
        let mut names: BTreeSet<&str> = found.settings.unseen.iter().map(String::as_str).collect();
        for container in set.pod_spec().all_containers() {
            names.extend(container.env_from().iter().map(EnvSource::config_map_name));
            names.extend(container.env().iter().filter_map(|variable| Some(variable.config_map_key()?.name())));
        }
        names.remove("");
        if names.is_empty() || names.len() > MOST_MAPS {
            return Ok(Vec::new());
        }
        Err(Refusal::Ask(Question::ConfigMaps(names.into_iter().map(str::to_owned).collect())))
    }
}
