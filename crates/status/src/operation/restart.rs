//! A restart of the whole cluster: who has said how new its data is, and who starts.

use std::collections::BTreeMap;

use guardian_ledger::stored_sentences::{reported_position, why_pod_is_missing};
use guardian_ledger::{Answer, Episode, LetIn, State};
use guardian_policy::reason;
use jiff::Timestamp;

use super::{Operation, Phase};
use crate::set::SetSummary;

const RESTART: &str = "restart";

/// How it stands with a member.
enum Part {
    /// It runs again.
    Back,
    /// It was chosen to start the cluster.
    First,
    /// It is being asked how new its data is.
    Asked,
    /// It has said how new its data is.
    Answered(String),
    /// The others do not wait for it.
    LeftOut,
    /// It has data, but has said nothing about it, for this reason.
    Missing(String),
}

impl SetSummary {
    /// The restart in progress. The sentence of the controller is not used where the ledger has the same facts, because it is cut if there are many pods.
    pub(super) fn restart(&self) -> Option<Operation> {
        let state = &self.ledger()?.state;
        let hold = self.hold_of(RESTART);
        if state.restart.is_none() && hold.is_none() && self.episode_of(RESTART).is_none() {
            return None;
        }
        let scaled_in = state.restart.iter().flat_map(|restart| restart.scaled_in.iter().copied());
        let all = self.object.ordinals().chain(scaled_in);
        let parts: BTreeMap<u32, Part> = all.filter_map(|ordinal| Some((ordinal, self.part(state, ordinal)?))).collect();
        let named = |is_meant: fn(&Part) -> bool| -> Vec<String> {
            parts.iter().filter(|(_, part)| is_meant(part)).map(|(ordinal, _)| self.pod_name(*ordinal)).collect()
        };
        let missing = named(|part| matches!(part, Part::Missing(_)));
        let can_start = !named(|part| matches!(part, Part::Answered(_))).is_empty();
        let is_asked = !named(|part| matches!(part, Part::Asked)).is_empty();
        let began = self.pods.iter().filter_map(|pod| Some(pod.waits.as_ref()?.since)).min();
        let going = Operation {
            name: RESTART,
            reason: reason::Start::ClusterRestart.as_str(),
            phase: Phase::Going,
            since: began.or(hold.map(|hold| hold.since)),
            says: "the whole cluster restarts: each member is asked for its replication position".to_owned(),
            then: String::new(),
            pods: parts.into_iter().map(|(ordinal, part)| (ordinal, part.words())).collect(),
        };
        Some(match self.first(state) {
            _ if self.hold().is_some() => going.held(hold),
            Some(first) => {
                let says =
                    format!("the whole cluster restarts: {first} has the newest data and starts first, then the others follow");
                Operation { says, ..going }
            }
            None if hold.is_some() && !missing.is_empty() && !self.pods.is_empty() => {
                let (says, then) = self.waits_for(&missing, can_start);
                Operation { says, then, phase: Phase::Stopped, ..going }
            }
            None if is_asked => going,
            None => going.held(hold),
        })
    }

    /// The pod that was chosen, while it is on its way. If its container ends, its data may have changed, and all members are asked again.
    fn first(&self, state: &State) -> Option<String> {
        let seed = state.restart.as_ref().and_then(|restart| restart.seed.as_ref());
        let is_on_its_way = |seed: &&LetIn| {
            let pod = self.pods.iter().find(|pod| pod.ordinal() == seed.ordinal);
            pod.is_some_and(|pod| pod.waits.as_ref().is_none_or(|waits| waits.container_id == seed.container_id))
        };
        let prepares = || self.episodes().find(|episode| episode.scenario == RESTART && episode.hook == RESTART && runs(episode));
        seed.filter(is_on_its_way).map(|seed| self.pod_name(seed.ordinal)).or_else(|| Some(prepares()?.pod.clone()))
    }

    /// What is said while members are missing. Without any answer, no member could start the cluster.
    fn waits_for(&self, missing: &[String], can_start: bool) -> (String, String) {
        let says = format!("the whole cluster restarts, and waits for {}, which may have the newest data", missing.join(", "));
        let without = self.command("start", &format!(" --without {}", missing.join(" ")));
        let (they, they_have) = if missing.len() == 1 { ("it", "it has") } else { ("they", "they have") };
        let then = format!("if {they} cannot come back, {without} starts the others, and loses any writes that only {they_have}");
        (says, if can_start { then } else { String::new() })
    }

    fn part(&self, state: &State, ordinal: u32) -> Option<Part> {
        let restart = state.restart.as_ref();
        let name = self.pod_name(ordinal);
        let pod = self.pods.iter().find(|pod| pod.ordinal() == ordinal);
        if restart.is_some_and(|restart| restart.without.contains(&ordinal)) {
            return Some(Part::LeftOut);
        }
        if pod.is_some_and(|pod| pod.ready) {
            return Some(Part::Back);
        }
        if self.first(state).as_ref() == Some(&name) {
            return Some(Part::First);
        }
        if self.episodes().any(|episode| episode.scenario == RESTART && episode.pod == name && runs(episode)) {
            return Some(Part::Asked);
        }
        // What it has said counts as long as it waits in the same run of its init container.
        let waits = pod.and_then(|pod| pod.waits.as_ref());
        let answer = restart.and_then(|restart| restart.answers.get(&ordinal));
        if let Some(answer) = answer.filter(|answer| waits.is_some_and(|waits| waits.container_id == answer.container_id)) {
            return Some(Part::Answered(in_words(answer)));
        }
        let why = self.hold_of(RESTART).and_then(|hold| why_pod_is_missing(&hold.why, &name));
        let is_member = why.is_some() || answer.is_some() || state.answered.contains_key(&ordinal);
        let unknown = if pod.is_some() { "has not answered yet" } else { "has no pod" };
        is_member.then(|| Part::Missing(why.unwrap_or(unknown).to_owned()))
    }

    /// The last restart that is over: when, the pod that started the cluster, and how new its data was.
    pub fn last_restart(&self) -> Option<(Timestamp, &str, &str)> {
        let chosen = self.last_success(RESTART, None)?;
        if self.restart().is_some() {
            return None;
        }
        let position = self.last_success("position", Some(&chosen.pod)).and_then(|record| reported_position(&record.message));
        Some((chosen.at, &chosen.pod, position.unwrap_or("-")))
    }
}

impl Part {
    fn words(self) -> String {
        match self {
            Self::Back => "back".to_owned(),
            Self::First => "starts first: its data is the newest".to_owned(),
            Self::Asked => "is asked for its replication position".to_owned(),
            Self::Answered(position) => format!("says {position}"),
            Self::LeftOut => "left out".to_owned(),
            Self::Missing(why) => format!("awaited: {why}"),
        }
    }
}

/// Whether its hook runs for the first time. One that has failed may never succeed.
const fn runs(episode: &Episode) -> bool {
    episode.attempts <= 1 && episode.next.is_none()
}

fn in_words(answer: &Answer) -> String {
    answer.position.as_ref().map_or_else(|| "none".to_owned(), ToString::to_string)
}
