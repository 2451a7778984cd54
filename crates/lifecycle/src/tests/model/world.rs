//! The state of the model: a StatefulSet, its ledger and its controllers at one moment. It is small, and equal where nothing
//! distinguishes two states.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use guardian_ledger::{Scope, State};

use super::happens::Faults;
use super::outage::{Data, Told, Wrong};
use crate::{Decision, Loss};

/// Pods of the StatefulSet. With three, a majority is not all of them.
pub(super) const PODS: usize = 3;

/// Id of a run.
pub(super) type Id = Arc<str>;

/// Where a run takes place: the ordinal of the pod, and its generation among the pods with this ordinal.
pub(super) type Place = (u8, u8);

/// The pod with this `metadata.uid`.
pub(super) fn place(pod_uid: &str) -> Place {
    let (ordinal, generation) = pod_uid.trim_start_matches('o').split_once('g').unwrap();
    (ordinal.parse().unwrap(), generation.parse().unwrap())
}

/// The whole state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct World {
    /// Seconds since the start.
    pub(super) now: u32,
    pub(super) members: [Member; PODS],
    pub(super) data: [Data; PODS],
    pub(super) book: Book,
    /// Everything that the runners in the pods have ever claimed.
    pub(super) claims: BTreeMap<(Id, Place), Claim>,
    /// Sorted, because only what they know distinguishes them.
    pub(super) guardians: Vec<Guardian>,
    /// Faults that may still happen.
    pub(super) left: Faults,
    /// The first start that was wrong.
    pub(super) wrong: Option<Wrong>,
}

/// The pod of an ordinal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Member {
    pub(super) generation: u8,
    pub(super) restarts: u8,
    /// Number of the run of its init container.
    pub(super) inits: u8,
    pub(super) created: u32,
    pub(super) started: u32,
    pub(super) is: Condition,
    /// Whether the guardian has evicted it.
    pub(super) evicted: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Condition {
    Runs,
    /// Its container has ended: the init container, if that is where it waits to start.
    Waits,
    /// It waits in its init container until it is told to start.
    Prepares,
    /// It has been told, and its application does not run yet.
    Enters,
    /// It has ended with its node, and looks as if it ran.
    Dark,
    Terminates,
    Gone,
    /// The StatefulSet has been scaled in.
    Removed,
}

impl Member {
    /// Whether its application runs.
    pub(super) fn runs(&self) -> bool {
        matches!(self.is, Condition::Runs | Condition::Terminates)
    }

    pub(super) fn serves(&self) -> bool {
        self.is == Condition::Runs
    }

    /// Differs after each change.
    pub(super) fn version(&self) -> String {
        format!("{}{:?}", self.restarts, self.is)
    }
}

/// The state of a ledger in its written form.
#[derive(Clone)]
pub(super) struct Book {
    pub(super) text: Arc<str>,
    pub(super) state: Arc<State>,
}

impl Book {
    /// Writes the state and reads it back, so that anything that does not survive this is lost.
    pub(super) fn new(state: &State) -> Self {
        let text = serde_json::to_string(state).unwrap();
        let state = serde_json::from_str(&text).unwrap();
        Self { text: text.into(), state: Arc::new(state) }
    }

    /// Whether no two open episodes hold the same pod, and an episode that holds the StatefulSet is the only one.
    pub(super) fn is_without_clash(&self) -> bool {
        let scopes: Vec<&Scope> = self.state.episodes.values().map(|episode| &episode.scope).collect();
        let whole = scopes.contains(&&Scope::Set);
        let twice = scopes.iter().enumerate().any(|(n, scope)| scopes.iter().skip(n + 1).any(|other| other == scope));
        !twice && (!whole || scopes.len() == 1)
    }
}

impl std::fmt::Debug for Book {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.text)
    }
}

impl PartialEq for Book {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for Book {}

impl PartialOrd for Book {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Book {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.text.cmp(&other.text)
    }
}

impl Hash for Book {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.text.hash(hasher);
    }
}

/// What a runner remembers about an id.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Claim {
    /// Number of processes that it has started for it.
    pub(super) starts: u8,
    /// The run of the init container in which it was claimed.
    pub(super) inits: u8,
    /// How it ended; `None` while it is running.
    pub(super) end: Option<End>,
}

/// How a run ended, as the controller that asked sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum End {
    Succeeded,
    /// The same, and this is how new the data is.
    Says(u8),
    Failed,
    /// It ended with its container.
    Interrupted,
    /// The pod with this name is a new one.
    Refused,
    /// There was no answer at this time.
    Lost(u32, Loss),
}

/// A controller that believes it is the leader.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Guardian {
    /// The pods as it last saw them.
    pub(super) view: [Member; PODS],
    /// When the volumes were created that it last saw, which it watches separately.
    pub(super) volumes: [Option<u32>; PODS],
    /// The pods that it tells to start, by the run of the init container in which it sees them wait.
    pub(super) told: BTreeMap<(Place, u8), Told>,
    pub(super) jobs: BTreeMap<Id, Job>,
    pub(super) phase: Phase,
}

/// The phases of a pass. Between any two of them anything may happen, for any length of time.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Phase {
    Idle,
    /// It has read the ledger and decided. `is_newest` says whether the ledger is still what it read.
    Decided {
        plan: Arc<Plan>,
        is_newest: bool,
    },
    /// Its decision is written.
    Written(Arc<Plan>),
    /// The runs are handed over, and this many of the evictions are requested.
    Evicts(Arc<Plan>, usize),
}

/// A pod and its version.
pub(super) type Seen = (Place, String);

/// Instead of the version: the replicas are lowered.
pub(super) const LOWER: &str = "lower";

/// What to write, and what to do then.
#[derive(Clone, Debug)]
pub(super) struct Plan {
    pub(super) decision: Decision,
    pub(super) book: Book,
    /// Runs to ask for, and where.
    pub(super) runs: Vec<(Id, Place)>,
    /// Pods to evict if they still have this version.
    pub(super) evictions: Vec<Seen>,
}

impl Plan {
    fn told_by(&self) -> (&Book, &[(Id, Place)], &[Seen]) {
        (&self.book, &self.runs, &self.evictions)
    }
}

impl PartialEq for Plan {
    fn eq(&self, other: &Self) -> bool {
        self.told_by() == other.told_by()
    }
}

impl Eq for Plan {}

impl PartialOrd for Plan {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Plan {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.told_by().cmp(&other.told_by())
    }
}

impl Hash for Plan {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.told_by().hash(hasher);
    }
}

/// A run that a controller is carrying out.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Job {
    pub(super) place: Place,
    /// When it first tried to reach the runner.
    pub(super) since: Option<u32>,
    pub(super) stage: Stage,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Stage {
    Queued,
    /// The runner has been asked, and answers when the run ends.
    Asked,
    Ended(End),
}

impl Guardian {
    /// One that knows nothing but the ledger and what it watches.
    pub(super) fn new(view: [Member; PODS], volumes: [Option<u32>; PODS]) -> Self {
        Self { view, volumes, told: BTreeMap::new(), jobs: BTreeMap::new(), phase: Phase::Idle }
    }

    /// Drops the runs that are no longer open in the ledger. Returns whether there were any.
    pub(super) fn keep_only(&mut self, book: &Book) -> bool {
        let before = self.jobs.len();
        self.jobs.retain(|id, _| book.state.runs.contains_key(&**id));
        self.jobs.len() != before
    }

    /// Starts what is written. A run that is already being carried out continues.
    pub(super) fn hand_over(&mut self) {
        let Phase::Written(plan) = self.phase.clone() else { return };
        self.keep_only(&plan.book);
        for (id, place) in &plan.runs {
            let since = match self.jobs.get(id) {
                None | Some(Job { stage: Stage::Ended(End::Lost(_, Loss::NoConnection)), .. }) => None,
                Some(Job { stage: Stage::Ended(_), since, .. }) => *since,
                Some(_) => continue,
            };
            self.jobs.insert(Arc::clone(id), Job { place: *place, since, stage: Stage::Queued });
        }
        self.phase = if plan.evictions.is_empty() { Phase::Idle } else { Phase::Evicts(plan, 0) };
    }
}

impl World {
    pub(super) fn starts_nothing_twice(&self) -> bool {
        let mut starts: BTreeMap<&Id, u8> = BTreeMap::new();
        self.claims.iter().for_each(|((id, _), claim)| *starts.entry(id).or_default() += claim.starts);
        starts.into_values().all(|starts| starts <= 1)
    }

    /// Ends a run in its pod, and tells the controllers that wait for it.
    pub(super) fn end(&mut self, id: &Id, place: Place, end: End) {
        if let Some(claim) = self.claims.get_mut(&(Arc::clone(id), place)) {
            claim.end = Some(end);
        }
        self.tell(|job_id, job| job_id == id && job.place == place, end);
    }

    /// Ends a container, with everything that runs in it.
    pub(super) fn stops(&mut self, n: usize, is: Condition) {
        let member = &mut self.members[n];
        member.is = is;
        let at = (u8::try_from(n).unwrap(), member.generation);
        for (_, claim) in self.claims.iter_mut().filter(|((_, place), claim)| *place == at && claim.end.is_none()) {
            claim.end = Some(End::Interrupted);
        }
        self.tell(|_, job| job.place == at, End::Lost(self.now, Loss::NoAnswer));
    }

    /// Lowers the replicas, unless that has happened: the last pod is removed.
    pub(super) fn lower(&mut self) {
        if self.members[PODS - 1].is != Condition::Removed {
            self.stops(PODS - 1, Condition::Removed);
        }
    }

    /// Evicts a pod, unless something forbids it.
    pub(super) fn evict(&mut self, (ordinal, generation): Place, version: &str, has_budget: bool) {
        let n = usize::from(ordinal);
        let others_serve = self.members.iter().enumerate().all(|(other, member)| other == n || member.serves());
        let member = &mut self.members[n];
        let is_as_seen = member.generation == generation && member.version() == version;
        let is_there = is_as_seen && matches!(member.is, Condition::Runs | Condition::Waits);
        if !is_there || (has_budget && member.serves() && !others_serve) {
            return;
        }
        member.evicted = true;
        member.is = if member.serves() { Condition::Terminates } else { Condition::Gone };
    }

    /// Whether `rejoin` has run only where `join` had succeeded before, if the policy has such a hook. Pods that exist from the start are members.
    pub(super) fn rejoins_only_members(&self) -> bool {
        let of = |hook: &'static str| self.claims.iter().filter(move |((id, _), claim)| id.starts_with(hook) && claim.starts > 0);
        let is_member =
            |ordinal: u8| of("join-").any(|((_, place), claim)| place.0 == ordinal && claim.end == Some(End::Succeeded));
        of("join-").next().is_none() || of("rejoin-").all(|((_, place), _)| is_member(place.0))
    }

    /// Starts another container or another pod, later than the one before it, because their times distinguish them.
    pub(super) fn starts(&mut self, n: usize, is: Condition, next: impl Fn(Member) -> Member) {
        let before = self.members[n];
        self.now = self.now.max(before.started + 1);
        let next = next(before);
        let created = if next.generation == before.generation { before.created } else { self.now };
        self.members[n] = Member { created, started: self.now, is, evicted: false, ..next };
    }

    fn tell(&mut self, who: impl Fn(&Id, &Job) -> bool, end: End) {
        let jobs = self.guardians.iter_mut().flat_map(|guardian| &mut guardian.jobs);
        for (_, job) in jobs.filter(|(id, job)| job.stage == Stage::Asked && who(id, job)) {
            job.stage = Stage::Ended(end);
        }
    }
}
