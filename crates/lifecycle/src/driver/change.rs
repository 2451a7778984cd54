//! What is written to the ledger without an episode.

use std::time::Duration;

use guardian_ledger::announcement::Announcement;
use guardian_ledger::{
    Adopted, AnsweredRequest, Capacity, DeclaredBackups, EmptyDatabase, Expansion, Failures, Fingerprint, Holder, Inspection,
    KnownData, LetIn, Outage, Replacement, Shed, Shutdown, Snapshot, Start, State, TaskRun, TriggeredRule, Turn,
};
use jiff::Timestamp;

/// A change of the ledger.
#[derive(Clone, Debug, PartialEq)]
pub enum Change {
    /// Records that a start needs nothing.
    Answer {
        /// Ordinal of the pod.
        ordinal: u32,
        /// The start.
        start: Box<Start>,
    },
    /// Takes a pod out of its Services for a time. Its label follows from this.
    Shed {
        /// `metadata.uid` of the pod.
        pod_uid: String,
        /// Until when, and why.
        shed: Box<Shed>,
    },
    /// Lets Services send to the pod again.
    Restore {
        /// `metadata.uid` of the pod.
        pod_uid: String,
    },
    /// A rule is triggered for a pod, or continues.
    Rule {
        /// Its key in the ledger.
        key: String,
        /// What changes.
        change: RuleChange,
    },
    /// Updates the failures that rules count for the pods of an ordinal.
    Count {
        /// Ordinal of the pod.
        ordinal: u32,
        /// All counted failures after this step.
        failures: Box<Failures>,
    },
    /// Records which pod has a role that only one pod has at a time.
    Holder {
        /// The role.
        role: String,
        /// The pod; `None` if several have the role.
        holder: Option<Box<Holder>>,
    },
    /// Records how far a task has got with its schedule.
    Tick {
        /// Name of the task.
        task: String,
        /// `None` if it has no schedule any more.
        tick: Option<TaskRun>,
        /// The snapshot that it requests.
        snapshot: Option<Box<Snapshot>>,
    },
    /// Records the schedules of backups that the user's manifests announce.
    Announced {
        /// The schedules.
        announcement: Announcement,
        /// When they were first seen.
        at: Timestamp,
    },
    /// Records the backups that the policy declares, or that it has none.
    Declared(Option<Box<DeclaredBackups>>),
    /// Records that the database waits without data, or no longer does.
    Empty {
        /// What it waits for.
        database: Option<Box<EmptyDatabase>>,
        /// The UIDs of the PVCs that no server has used.
        new_volumes: Vec<String>,
    },
    /// Records the answer to an annotation.
    Request {
        /// The annotation.
        annotation: &'static str,
        /// Its value, or `None` if it has been removed.
        answered: Option<AnsweredRequest>,
        /// What it brings about.
        granted: Option<Box<Granted>>,
    },
    /// Records the identity of the data, or that the data is gone or back.
    Data(Box<KnownData>),
    /// Records that the StatefulSet asks for the turn in its group, has it, or is done.
    Turn(Box<Turn>),
    /// Records what the policy's command `inspect` has found.
    Inspection(Box<Inspection>),
    /// Records how much disk space and memory the pods use.
    Capacity(Box<Capacity>),
    /// Records whether the policy protects the namespace.
    Protection(bool),
    /// Forgets a failed load, because the volumes that it had changed are gone.
    LoadForgotten,
    /// Forgets the snapshot before the last update, and requests this one for the next.
    SnapshotForUpdate(Option<Box<Snapshot>>),
    /// Records why a pod goes.
    Disrupted {
        /// Ordinal of the pod.
        ordinal: u32,
        /// Reason of its condition `DisruptionTarget`.
        disruption: String,
    },
    /// Records that the StatefulSet was scaled in.
    ScaledIn {
        /// The time, if no replica is left.
        emptied: Option<Timestamp>,
        /// The ordinals that are gone and may have the newest data, because no pod ran.
        unheard: Vec<u32>,
    },
    /// Records the silence of the primary, or how far its failover is.
    Outage(Box<Outage>),
    /// Records a shutdown of the whole StatefulSet, or that it is over.
    ShutDown(Option<Box<Shutdown>>),
    /// Lets a pod start that waits in its init container, as part of a restart of the whole cluster.
    LetIn {
        /// The pod.
        who: LetIn,
        /// Whether it is the first one.
        is_seed: bool,
    },
    /// Ends the restart of the whole cluster: no pod waits any more.
    Restarted,
    /// Records the latest expansion of a PVC.
    Expansion {
        /// Name of the PVC.
        claim: String,
        /// `None` if the expansion is cancelled.
        expansion: Option<Box<Expansion>>,
    },
    /// Acknowledges the replacement of a member's volumes, or ends it.
    Replacement(Option<Box<Replacement>>),
    /// Clears the ledger: the StatefulSet is a new one with the same name, and none of the older one's data is left.
    NewLife,
}

/// What a person has asked for by an annotation.
#[derive(Clone, Debug, PartialEq)]
pub enum Granted {
    /// A switchover, which begins when the ledger has the request.
    Switchover,
    /// The update to this revision.
    Update(String),
    /// The acceptance of this data.
    Data(Fingerprint),
}

/// A change of a triggered rule.
#[derive(Clone, Debug, PartialEq)]
pub enum RuleChange {
    /// It is triggered.
    Triggered {
        /// Its state.
        triggered: Box<TriggeredRule>,
        /// How long this counts towards its budget, if it has one.
        every: Option<Duration>,
        /// For a rule by cause, the ordinal of the pod: its failures so far do not trigger the rule again.
        failures_of: Option<u32>,
    },
    /// Its next action, or the next task in `undo`, was taken or skipped.
    Acted {
        /// When.
        at: Timestamp,
        /// The pod that it took out of its Services, by uid.
        shed: Option<(String, Box<Shed>)>,
        /// Whether a task or hook was run.
        ran: bool,
    },
    /// It has ended; undoing it comes next.
    Over {
        /// When.
        at: Timestamp,
    },
    /// It is undone.
    Forgotten,
}

impl Change {
    pub(crate) fn apply(&self, state: &mut State) {
        match self {
            Self::Answer { ordinal, start } => state.answer(*ordinal, (**start).clone()),
            Self::Count { ordinal, failures } => drop(state.failures.insert(*ordinal, (**failures).clone())),
            Self::Holder { role, holder: Some(holder) } => drop(state.holders.insert(role.clone(), (**holder).clone())),
            Self::Holder { role, holder: None } => drop(state.holders.remove(role)),
            Self::Shed { pod_uid, shed } => drop(state.sheds.insert(pod_uid.clone(), (**shed).clone())),
            Self::Restore { pod_uid } => drop(state.sheds.remove(pod_uid)),
            Self::Rule { key, change } => change.apply(state, key),
            Self::Tick { task, tick, snapshot } => {
                state.tick(task, tick.clone());
                if let Some(snapshot) = snapshot {
                    state.snapshot = Some((**snapshot).clone());
                }
            }
            Self::Announced { announcement, at } => announcement.apply(state, *at),
            Self::Declared(Some(declared)) => {
                state.declared = Some((**declared).clone());
                state.declines_backups = false;
            }
            Self::Declared(None) => state.forget_declared_backups(),
            Self::Empty { database, new_volumes } => {
                state.content.empty = database.as_deref().cloned();
                state.volumes.extend(new_volumes.iter().map(|uid| (uid.clone(), Adopted::New)));
            }
            Self::Request { annotation, answered, granted } => {
                state.requests.remove(*annotation);
                state.requests.extend(answered.clone().map(|answered| ((*annotation).to_owned(), answered)));
                match granted.as_deref() {
                    Some(Granted::Update(revision)) => state.update.get_or_insert_default().approved = Some(revision.clone()),
                    Some(Granted::Data(present)) => drop(state.accept_data(present.clone())),
                    Some(Granted::Switchover) | None => {}
                }
            }
            Self::Data(data) => state.data = (**data).clone(),
            Self::Turn(turn) => state.turn = Some((**turn).clone()),
            Self::Inspection(inspection) => state.inspection = (**inspection).clone(),
            Self::Capacity(capacity) => state.capacity = (**capacity).clone(),
            Self::Protection(protects) => state.protects_namespace = *protects,
            Self::LoadForgotten => state.content.incomplete = None,
            Self::SnapshotForUpdate(snapshot) => {
                state.snapshotted_for = None;
                if let Some(snapshot) = snapshot {
                    state.snapshot = Some((**snapshot).clone());
                }
            }
            Self::Disrupted { ordinal, disruption } => {
                if let Some(start) = state.answered.get_mut(ordinal) {
                    start.disruption = Some(disruption.clone());
                }
            }
            // The replicas themselves are part of every write.
            Self::ScaledIn { emptied, unheard } => {
                state.emptied = emptied.or(state.emptied);
                if !unheard.is_empty() {
                    state.restart.get_or_insert_default().scaled_in.extend(unheard);
                }
            }
            Self::Outage(outage) => state.outage = (**outage).clone(),
            Self::ShutDown(shutdown) => state.shutdown = shutdown.as_deref().cloned(),
            Self::LetIn { who, is_seed } => state.let_in(who.clone(), *is_seed),
            Self::Restarted => state.restart = None,
            Self::Expansion { claim, expansion: Some(expansion) } => {
                state.expansions.insert(claim.clone(), (**expansion).clone());
            }
            Self::Expansion { claim, expansion: None } => drop(state.expansions.remove(claim)),
            Self::Replacement(replacement) => state.replacement = replacement.as_deref().cloned(),
            Self::NewLife => state.begin_after_loss(),
        }
    }
}

impl RuleChange {
    pub(crate) fn apply(&self, state: &mut State, key: &str) {
        match self {
            Self::Triggered { triggered, every, failures_of } => {
                if let Some(failures) = failures_of.and_then(|ordinal| state.failures.get_mut(&ordinal)) {
                    failures.spent.insert(triggered.rule.clone(), triggered.since);
                }
                if let Some(every) = every {
                    state.spend(&triggered.rule, *every, triggered.since);
                }
                state.rules.insert(key.to_owned(), (**triggered).clone());
            }
            Self::Acted { at, shed, ran } => {
                if let Some(triggered) = state.rules.get_mut(key) {
                    let counter = if triggered.over.is_some() { &mut triggered.undone } else { &mut triggered.actions };
                    *counter += 1;
                    triggered.ran |= *ran;
                    // While it is undone, this is the time of the last failure.
                    triggered.acted = triggered.over.is_none().then_some(*at);
                }
                if let Some((pod_uid, shed)) = shed {
                    state.sheds.insert(pod_uid.clone(), (**shed).clone());
                }
            }
            Self::Over { at } => {
                if let Some(triggered) = state.rules.get_mut(key) {
                    triggered.over = Some(*at);
                }
            }
            Self::Forgotten => drop(state.rules.remove(key)),
        }
    }
}
