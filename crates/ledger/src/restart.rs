//! A restart of the whole cluster: how new the data of each member is, and who may start.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display, Formatter};

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::{Rest, State};

/// A restart of the whole cluster, until no pod waits any more.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Restart {
    /// What the members have said, by ordinal.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub answers: BTreeMap<u32, Answer>,
    /// The ordinals that a person has left out, because their pods cannot answer.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub without: BTreeSet<u32>,
    /// The ordinals that were scaled in while no pod ran. They may have the newest data.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub scaled_in: BTreeSet<u32>,
    /// The ordinal that was chosen last to start the cluster. Its `restart` hook may have run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chosen: Option<u32>,
    /// The pod that starts the cluster, once it may start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed: Option<LetIn>,
    /// The last of the others that was let in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub follower: Option<LetIn>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// What a member has said about its data.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Answer {
    /// The run of the init container in which it waits. Once that has ended, the data may have changed.
    pub container_id: String,
    /// The run of `position`. A message that lets the pod in names it, so that it counts only in the same run of the init container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run_id: Option<String>,
    /// How new its data is; `None` if it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub position: Option<Position>,
    /// Whether the first run of `fence` has also proved that the primary cannot write without its replicas.
    #[serde(rename = "proof", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_proof: bool,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// How new the data of a member is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Position {
    /// Only positions of the same lineage can be compared. If the data has several, this is all of them with their numbers: a guardian that knows only one then
    /// finds different histories, and asks.
    pub lineage: String,
    /// The highest is the newest.
    pub number: i64,
}

impl Position {
    /// Reads `LINEAGE INTEGER`, once for each lineage. `None` if it is anything else.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let parts = parts(text)?;
        match parts.first_key_value()? {
            (lineage, number) if parts.len() == 1 => Some(Self { lineage: (*lineage).to_owned(), number: *number }),
            _ => {
                let all: Vec<String> = parts.iter().map(|(lineage, number)| format!("{lineage} {number}")).collect();
                Some(Self { lineage: all.join(" "), number: 0 })
            }
        }
    }

    /// Whether data at this position has all that data at another one has.
    #[must_use]
    pub fn includes(&self, other: &Self) -> bool {
        let (own, other) = (self.to_string(), other.to_string());
        let (own, other) = (parts(&own).unwrap_or_default(), parts(&other).unwrap_or_default());
        other.iter().all(|(lineage, number)| own.get(lineage).is_some_and(|own| own >= number))
    }
}

/// As it is printed.
impl Display for Position {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { lineage, number } = self;
        if lineage.contains(' ') { f.write_str(lineage) } else { write!(f, "{lineage} {number}") }
    }
}

/// The numbers by lineage. `None` if a number is missing, or a lineage has two.
fn parts(text: &str) -> Option<BTreeMap<&str, i64>> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let pairs = words.chunks(2).map(|pair| Some((*pair.first()?, pair.get(1)?.parse().ok()?)));
    let parts: BTreeMap<&str, i64> = pairs.collect::<Option<_>>()?;
    (parts.len().saturating_mul(2) == words.len()).then_some(parts)
}

/// A pod that may start.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LetIn {
    /// Its ordinal.
    pub ordinal: u32,
    /// The run of the init container in which it waited.
    pub container_id: String,
    /// When this was decided.
    pub at: Timestamp,
    /// For the first one, the last run of a hook there: the message that lets it in counts only in the same run of the init container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run_id: Option<String>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

impl State {
    /// Records what a member has said about its data.
    pub fn hear(&mut self, ordinal: u32, answer: Answer) {
        self.restart.get_or_insert_default().answers.insert(ordinal, answer);
    }

    /// Records that a pod may start. Its data changes from now on, so what it has said does not count any more.
    pub fn let_in(&mut self, who: LetIn, is_seed: bool) {
        let restart = self.restart.get_or_insert_default();
        restart.answers.remove(&who.ordinal);
        (restart.seed, restart.follower) = if is_seed { (Some(who), None) } else { (restart.seed.take(), Some(who)) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_is_newer_only_if_it_has_all_of_the_other() {
        for (one, other, includes) in [
            ("a 7", "a 7", [true, true]),
            ("a 9", "a 7", [true, false]),
            ("a 9", "b 7", [false, false]),
            ("a 9 b 1", "a 9", [true, false]),
            ("a 9\nb 1", "a 10", [false, false]),
            ("b 2\na 9", "a 9 b 1", [true, false]),
        ] {
            let [one, other] = [one, other].map(|text| Position::parse(text).unwrap());
            assert_eq!([one.includes(&other), other.includes(&one)], includes, "{one}, {other}");
        }
        for wrong in ["", "a", "a b", "a 1 b", "a 1 a 2"] {
            assert_eq!(Position::parse(wrong), None, "{wrong}");
        }
    }
}
