//! What a controller knows of the pods, and what it has sent.

use std::collections::{BTreeMap, BTreeSet};

use guardian_hook::protocol::RunResult;
use guardian_ledger::State;
use guardian_policy::role::{Claim, Fault, RoleReport, Silence};
use jiff::{SignedDuration, Timestamp};

use super::database::{Condition, PODS, Status};
use crate::tests::example::outcome;
use crate::{Container, Departed, Loss, Node, Observed, Pod, RunEnd, Terminated, Volume};

/// Seconds after which Kubernetes says that a node does not respond.
const NOT_READY: u32 = 40;

/// A pod in the API server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Object {
    /// What its kubelet has last reported.
    pub(super) status: Status,
    pub(super) deleted: Option<u32>,
    /// Its role label: whether that is the primary's.
    pub(super) label: Option<bool>,
    /// The generation before it, and whether its kubelet has stopped that.
    pub(super) before: Option<(u8, bool)>,
    /// Since when neither its kubelet nor an exec reaches the API server.
    pub(super) unreached: Option<u32>,
    /// Whether the StatefulSet has not created this generation yet.
    pub(super) is_missing: bool,
    /// Whether its kubelet has yet to notice a crash.
    pub(super) is_behind: bool,
}

/// What the role command of a pod has said.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Report {
    /// The version of a primary, or 0; and since when.
    pub(super) claim: Option<(u8, u32)>,
    pub(super) silent: Option<u32>,
}

/// What a decision is based on, beside the ledger and the runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Sight {
    pub(super) objects: [Object; PODS],
    pub(super) reports: [Report; PODS],
    /// When a controller was paused with it.
    pub(super) paused: Option<u32>,
    /// Whether the last pod has been removed.
    pub(super) is_scaled_in: bool,
}

/// A request that is on its way, to the pod of this ordinal and generation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Message {
    pub(super) to: (usize, u8),
    pub(super) asks: Request,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Request {
    /// The run with this id.
    Run(String, Hook),
    Label(Option<bool>),
    /// A deletion, if the pod still has this resource version.
    Stop(String),
    /// A deletion without its kubelet.
    Release,
    Start {
        is_closed: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Hook {
    Fence { lost: usize, is_proof: bool },
    Failover { version: u8 },
    Rejoin,
    Leave,
}

/// How a run has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum End {
    /// With success, and how new the data is.
    Says(u32),
    /// The run has succeeded, and has printed its proof before the position.
    Proves(u32),
    /// With success, and `none` as its position.
    CannotSay,
    Refuses,
    Killed,
}

/// The ordinal and the generation of the pod with this uid.
pub(super) fn place(uid: &str) -> (usize, u8) {
    let (ordinal, generation) = uid[1..].split_once('g').unwrap();
    (ordinal.parse().unwrap(), generation.parse().unwrap())
}

impl Object {
    pub(super) fn waits_in_init(&self) -> bool {
        !self.is_missing && matches!(self.status.is, Condition::Prepares { .. })
    }

    /// Differs after each change.
    pub(super) fn version(&self) -> String {
        format!("{:?}{:?}{:?}", self.status, self.deleted, self.label)
    }
}

/// A StatefulSet without pods, and its clock.
#[derive(Clone)]
pub(super) struct Frame(pub(super) Observed);

impl Frame {
    pub(super) fn time(&self, at: u32) -> Timestamp {
        self.0.set.created + SignedDuration::from_secs(at.into())
    }

    pub(super) fn seconds(&self, at: Timestamp) -> u32 {
        let since = at.duration_since(self.time(0));
        u32::try_from(since.as_secs()).unwrap() + u32::from(since.subsec_nanos() > 0)
    }

    pub(super) fn observed(&self, sight: &Sight, now: u32) -> Observed {
        let mut observed = self.0.clone();
        observed.set.ordinals.end -= u32::from(sight.is_scaled_in);
        for (ordinal, (object, report)) in observed.set.ordinals.clone().zip(sight.objects.iter().zip(&sight.reports)) {
            let pod = self.pod(ordinal, object, now);
            let gone = |(generation, has_stopped)| Departed {
                uid: format!("o{ordinal}g{generation}"),
                has_stopped,
                ..Departed::default()
            };
            let going = object.deleted.map(|_| (object.status.generation, object.status.is == Condition::Stopped));
            observed.departed.extend(going.or(object.before).map(|departed| (ordinal, gone(departed))));
            let (claim, uid) = (format!("data-{ordinal}"), format!("v{ordinal}"));
            let volume = Volume {
                claim,
                uid,
                created: self.time(0),
                is_copy: false,
                is_reused: false,
                was_seen_empty: false,
                is_member: true,
            };
            observed.volumes.insert(ordinal, volume);
            if object.is_missing {
                continue;
            }
            observed.roles.insert(ordinal, self.report(report, object, sight.paused.unwrap_or(now)));
            observed.pods.insert(ordinal, pod);
        }
        observed
    }

    fn pod(&self, ordinal: u32, object: &Object, now: u32) -> Pod {
        let Status { generation, restarts, is, started } = object.status;
        let uid = format!("o{ordinal}g{generation}");
        let prepares = matches!(is, Condition::Prepares { .. });
        let ended = if is == Condition::Crashed { Some(started[0]) } else { (restarts > 0).then_some(started[1]) };
        let container = Container {
            id: if prepares { String::new() } else { format!("{uid}r{restarts}") },
            running_since: (is == Condition::Runs).then(|| self.time(started[0])),
            restarts: restarts.into(),
            last: ended.map(|began| Terminated { exit_code: 137, began: Some(self.time(began)), ..Terminated::default() }),
            ..Container::default()
        };
        let silent_since =
            object.unreached.map(|since| since + NOT_READY).filter(|since| now >= *since).map(|since| self.time(since));
        Pod {
            name: format!("redis-{ordinal}"),
            version: object.version(),
            created: self.time(generation.into()),
            revision: "r1".into(),
            ready: is == Condition::Runs && silent_since.is_none(),
            deleted: object.deleted.map(|at| self.time(at)),
            node: Some(Node { name: format!("node-{ordinal}"), silent_since, ..Node::default() }),
            role: object.label.map(|is_primary| role(is_primary).to_owned()),
            first_container: "redis".into(),
            containers: BTreeMap::from([("redis".into(), container)]),
            is_gated: true,
            uid,
            ..Pod::default()
        }
    }

    fn report(&self, report: &Report, object: &Object, now: u32) -> RoleReport {
        let fault = match (object.is_behind, object.unreached, object.status.is) {
            (true, ..) => Fault::Container,
            (false, None, Condition::Runs) => Fault::Command,
            _ => Fault::Connection,
        };
        let claim = |(version, _): (u8, u32)| Claim {
            role: role(version > 0).to_owned(),
            version: (version > 0).then_some(version.into()),
        };
        RoleReport {
            since: self.time(report.silent.unwrap_or_default()),
            claim: report.claim.map(|said| (claim(said), self.time(report.silent.unwrap_or(now)))),
            steady: self.time(report.claim.map_or(0, |(_, since)| since)),
            silence: report.silent.map(|since| Silence { since: self.time(since), why: None, fault }),
        }
    }

    /// Adds the runs: those that have ended, those that are on their way, and those whose pod cannot be reached.
    pub(super) fn add_runs(
        &self,
        observed: &mut Observed,
        (state, ends): (&State, &BTreeMap<String, End>),
        (underway, is_reached): (&BTreeSet<Message>, impl Fn(&Message) -> bool),
        now: u32,
    ) {
        for (id, end) in ends {
            let mut ended = outcome(match end {
                End::Says(_) | End::Proves(_) | End::CannotSay => RunResult::Exited { code: 0 },
                End::Refuses => RunResult::Exited { code: 1 },
                End::Killed => RunResult::TimedOut,
            });
            if let RunEnd::Outcome(outcome) = &mut ended {
                outcome.stdout.text = match end {
                    End::Says(writes) => format!("one {writes}"),
                    End::Proves(writes) => format!("fenced\none {writes}"),
                    _ => "none".to_owned(),
                };
            }
            observed.ends.insert(id.clone(), ended);
        }
        for message in underway {
            let Request::Run(id, _) = &message.asks else { continue };
            let Some(run) = state.runs.get(id) else { continue };
            if is_reached(message) {
                observed.running.insert(id.clone());
            } else {
                let lost = RunEnd::Lost { since: run.claimed, at: self.time(now), loss: Loss::NoConnection, why: String::new() };
                observed.ends.insert(id.clone(), lost);
            }
        }
    }
}

fn role(is_primary: bool) -> &'static str {
    if is_primary { "primary" } else { "replica" }
}
