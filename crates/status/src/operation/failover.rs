//! A primary that is silent, and its failover.

use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_ledger::{Failover, Stage, Verdict};
use guardian_lifecycle::OUT_OF_SERVICE;
use guardian_objects::names;
use guardian_policy::reason;
use jiff::{SignedDuration, Timestamp};

use super::{Operation, Phase};
use crate::namespace::time;
use crate::pod::PodSummary;
use crate::problem::{Kind, Problem, State};
use crate::set::SetSummary;

const FAILOVER: &str = "failover";
/// How long a failover stays in the list of problems after its end.
const REPORTED_FOR: SignedDuration = SignedDuration::from_mins(30);

impl SetSummary {
    pub(super) fn failover(&self) -> Option<Operation> {
        let outage = &self.ledger()?.state.outage;
        let operation = Operation {
            name: FAILOVER,
            reason: reason::Start::Failover.as_str(),
            phase: Phase::Going,
            since: Some(outage.since?),
            says: outage.failover.as_ref().map_or_else(
                || "the primary is not responding: unless it recovers in time, a replica will be promoted".to_owned(),
                |failover| format!("the primary {} is lost: {}", self.pod_name(failover.lost), self.stage(failover)),
            ),
            then: String::new(),
            pods: outage.failover.as_ref().map(parts).unwrap_or_default(),
        };
        let operation = operation.held(self.hold_of(FAILOVER));
        Some(if operation.then.is_empty() { Operation { then: self.way_out(operation.phase), ..operation } } else { operation })
    }

    /// A failover in progress, or one that has just ended. Most are over before anybody looks.
    pub(crate) fn problem_of_failover(&self, now: Timestamp) -> Option<Problem> {
        let ledger = self.ledger()?;
        if let Some(failover) = &ledger.state.outage.failover {
            let facts = format!("The primary {} does not respond", self.pod_name(failover.lost));
            let done = format!("The guardian has begun a failover ({}).", self.stage(failover));
            let problem = Problem::quoting(Kind::Failover, self.failover()?.text()).with_facts(&facts);
            return Some(Problem { done: Some(done), ..problem });
        }
        let promotion = ledger.records.iter().rfind(|record| record.hook == FAILOVER && record.verdict == Verdict::Succeeded)?;
        let text = format!("A failover has promoted {} at {}, and clients have to reconnect", promotion.pod, time(promotion.at));
        let remedy = format!("`guardian history -n {} {}` says whether writes were lost", self.namespace.name, self.name());
        let problem = Problem::new(Kind::Failover, text).with_remedy(&remedy);
        let is_recent = now.duration_since(promotion.at) < REPORTED_FOR;
        is_recent.then_some(Problem { state: State::Ended, happened: Some(promotion.at), impact: None, ..problem })
    }

    /// What a person can do: say that the primary has stopped, or keep the guardian from replacing it.
    fn way_out(&self, phase: Phase) -> String {
        let state = self.ledger().map(|ledger| &ledger.state);
        let is_primary = |pod: &&Arc<PodSummary>| {
            state.is_some_and(|it| it.holders.values().any(|role| self.pod_name(role.ordinal) == pod.name))
        };
        let stops = self.pods.iter().filter(is_primary).find(|pod| pod.stopping);
        match stops.and_then(|pod| pod.node.as_ref()) {
            Some(node) => format!("if you know that its machine is off, run `kubectl taint node {node} {OUT_OF_SERVICE}`"),
            None if phase == Phase::Going => {
                format!("to prevent an automatic failover, run {}", self.advice().annotate_for_now(names::HOLD, "failover"))
            }
            None => String::new(),
        }
    }

    fn stage(&self, failover: &Failover) -> String {
        match (failover.stage, failover.candidates.last()) {
            (Stage::TakeOver, Some(candidate)) => format!("{} is being promoted", self.pod_name(candidate.ordinal)),
            (Stage::Stop, _) => "its kubelet has to confirm that it has stopped".to_owned(),
            (Stage::Prove, _) => "it cannot be stopped, so the other pods have to prove that it cannot write".to_owned(),
            _ => "asking the replicas whether they can reach it, and for their replication positions".to_owned(),
        }
    }
}

/// How it stands with each pod.
fn parts(failover: &Failover) -> BTreeMap<u32, String> {
    let answers = failover.answers.iter().map(|(ordinal, answer)| {
        let position = answer.position.as_ref().map_or_else(|| "none".to_owned(), ToString::to_string);
        (*ordinal, format!("has stopped replicating, at the position `{position}`"))
    });
    answers.chain([(failover.lost, "the lost primary".to_owned())]).collect()
}
