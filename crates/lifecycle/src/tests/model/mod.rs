//! Explores every order in which things can happen to a small StatefulSet, within bounds: two controllers both believe that they lead. Each has a
//! view of the pods that may be out of date, and may be interrupted between reading, deciding, writing and acting. Meanwhile containers end, pods
//! are deleted, hooks fail, connections and answers are lost, controllers die, and time passes.
//!
//! The decisions come from the real code: [`decide`] and [`Decision::write`]. The model replaces what carries them out: the compare-and-swap of
//! the ledger, the runs of a controller, the runner's claim, and the API server's handling of evictions. In some worlds all pods are lost, volumes too, and a
//! `position` hook may lie. `failover` is a model of its own. `make model` prints what they have explored.
//!
//! # Limits
//! - Not modelled: what a controller remembers to save a read, the write of what is held, Events, rules, hand-overs, nodes that stay lost, the `alive` command
//!   of `position`, and commands by hand.
//! - Time passes when nothing else can happen, up to the moment at which a controller wants to look again, or by [`LONG`] as one of the faults.
//! - [`ANSWERED`] is a property of the ends, so a schedule that goes round for ever is not found.
//! - An exploration ends after 20 million steps, and says so.
//! - If `restart` has succeeded in a pod, and another one is chosen after all, the hook has to see to it that the first one starts no cluster when it follows.

mod failover;
mod happens;
mod outage;
mod tests;
mod world;

use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_hook::protocol::{Refusal, RunResult};
use guardian_ledger::Ledger;
use guardian_policy::{Policy, reason};
use happens::{Action, Faults};
use jiff::{SignedDuration, Timestamp};
use outage::{Data, POSITIONS, Wrong, printed};
use stateright::{Model, Property};
use world::{Book, Claim, Condition, End, Guardian, Id, Job, LOWER, Member, PODS, Phase, Plan, Stage, World, place};

use super::example::{Example, outcome};
use crate::{Container, Decision, Loss, Observed, Pod, RunEnd, ScaleIn, Step, Terminated, Volume, decide, quorum};

/// Seconds: more than a runner is waited for, and more than any pause between two attempts.
const LONG: u32 = 200;

/// The model: a StatefulSet with its policy, and what may happen to it.
#[derive(Clone)]
struct Guarding {
    /// The set, without pods.
    set: Observed,
    policy: Policy,
    /// Pods that must stay ready, even if the policy demands less.
    quorum: usize,
    first: World,
    /// Whether the API server enforces a PodDisruptionBudget that permits one disruption at a time.
    has_budget: bool,
    broken: Option<Broken>,
}

/// A promise that is broken on purpose, to show that the checker notices.
#[derive(Clone, Copy, PartialEq)]
enum Broken {
    /// The runner starts the hook each time it is asked.
    Claims,
    /// The API server accepts the write of a ledger that another controller has changed since it was read: the steps are applied to the current one.
    Versions,
    /// The controllers see no change of the pods after the start.
    Watches,
    /// The ledger does not keep which hooks have not succeeded.
    Unfinished,
    /// Pods are told to start, whichever others have data.
    Doors,
    /// Pods are told to start before their volumes have been seen.
    Volumes,
    /// What tells a pod to start counts in whatever run of its init container.
    Lives,
}

impl Guarding {
    /// A StatefulSet with running pods and an empty ledger, and this number of controllers.
    fn new(policy: Policy, controllers: usize, faults: Faults) -> Self {
        let mut set = Observed { pods: BTreeMap::new(), ..Example::at_rest(u32::try_from(PODS).unwrap()).observed };
        if policy.hooks.position.is_some() {
            (set.set.has_volumes, set.set.ordered) = (true, false);
        }
        let member = Member { generation: 0, restarts: 0, inits: 0, created: 0, started: 0, is: Condition::Runs, evicted: false };
        let book = Book::new(&Ledger::new(&set.set.uid).state);
        let data = POSITIONS.map(|position| Data { volume: Some(0), position, said: None, is_first: false });
        let guardian = Guardian::new([member; PODS], data.map(|data| data.volume));
        let guardians = vec![guardian; controllers];
        let (members, claims) = ([member; PODS], BTreeMap::new());
        let first = World { now: 0, members, data, book, claims, guardians, left: faults, wrong: None };
        let quorum = quorum(Some(&policy), &set);
        Self { set, policy, quorum, first, has_budget: false, broken: None }
    }

    /// The same, once the starts of all pods are answered.
    fn at_rest(mut self) -> Self {
        let decision = self.decide(&self.first, &self.first.guardians[0]);
        let mut ledger = Ledger::new(&self.set.set.uid);
        decision.write(&self.observed(&self.first.guardians[0]), &mut ledger);
        self.first.book = Book::new(&ledger.state);
        assert!(self.is_answered(&self.first), "{:?}", self.first.book);
        self
    }

    /// The same while a user wants one replica less.
    fn scaled_in(mut self) -> Self {
        let (lease, uid, version) = ("scale-in".into(), "lease".into(), "1".into());
        self.set.scale_in =
            Some(ScaleIn { lease, uid, version, replicas: PODS - 1, from: Some(PODS), refused: false, began: self.time(0) });
        self
    }

    fn time(&self, at: u32) -> Timestamp {
        self.set.set.created + SignedDuration::from_secs(at.into())
    }

    fn observed(&self, guardian: &Guardian) -> Observed {
        let mut observed = self.set.clone();
        if guardian.view[PODS - 1].is == Condition::Removed {
            observed.set.ordinals.end -= 1;
        }
        let is_there = |member: &Member| !matches!(member.is, Condition::Gone | Condition::Removed);
        for (ordinal, member) in (0..).zip(&guardian.view).filter(|(_, member)| is_there(member)) {
            observed.pods.insert(ordinal, self.pod(ordinal, member));
        }
        for (ordinal, created) in (0..).zip(&guardian.volumes).filter(|_| self.set.set.has_volumes) {
            observed.volumes.extend(created.map(|created| (ordinal, self.volume(ordinal, created))));
        }
        for (id, job) in &guardian.jobs {
            match &job.stage {
                Stage::Ended(end) => drop(observed.ends.insert(id.to_string(), self.end(job, *end))),
                Stage::Queued | Stage::Asked => drop(observed.running.insert(id.to_string())),
            }
        }
        observed
    }

    fn pod(&self, ordinal: u32, member: &Member) -> Pod {
        let Member { generation, restarts, inits, is, .. } = *member;
        let is_in_init = is == Condition::Prepares || is == Condition::Waits && self.waits_to_start();
        let runs = member.runs() || is == Condition::Dark;
        let last = (restarts > 0).then(|| Terminated { reason: "Error".into(), exit_code: 137, ..Terminated::default() });
        let uid = format!("o{ordinal}g{generation}");
        // A pod that has never got beyond its init container has no other one yet.
        let has_run = runs || !self.waits_to_start() || restarts > 0;
        let id = if has_run { format!("{uid}r{restarts}") } else { String::new() };
        let since = |runs: bool| runs.then(|| self.time(member.started));
        let container = Container { id, running_since: since(runs), restarts: restarts.into(), last, ..Container::default() };
        let init = is_in_init.then(|| Container {
            id: format!("{uid}i{inits}"),
            running_since: since(is == Condition::Prepares),
            restarts: inits.into(),
            ..Container::default()
        });
        Pod {
            name: format!("redis-{ordinal}"),
            uid,
            version: member.version(),
            created: self.time(member.created),
            revision: "r1".into(),
            ip: Some(format!("10.0.{ordinal}.{generation}")),
            ready: matches!(is, Condition::Runs | Condition::Dark),
            deleted: (is == Condition::Terminates).then(|| self.time(LONG + member.started)),
            first_container: "redis".into(),
            containers: BTreeMap::from([("redis".into(), container)]),
            init,
            ..Pod::default()
        }
    }

    fn volume(&self, ordinal: u32, created: u32) -> Volume {
        let (claim, uid) = (format!("data-redis-{ordinal}"), format!("o{ordinal}v{created}"));
        Volume {
            claim,
            uid,
            created: self.time(created),
            is_copy: false,
            is_reused: false,
            was_seen_empty: false,
            is_member: false,
        }
    }

    fn end(&self, job: &Job, end: End) -> RunEnd {
        let said = if let End::Says(position) = end { printed(position) } else { String::new() };
        let mut end = outcome(match end {
            End::Succeeded | End::Says(_) => RunResult::Exited { code: 0 },
            End::Failed => RunResult::Exited { code: 1 },
            End::Interrupted => RunResult::Interrupted,
            End::Refused => RunResult::Refused { why: Refusal::OtherPod { uid: "another".into() } },
            End::Lost(at, loss) => {
                let since = self.time(job.since.unwrap_or(at));
                return RunEnd::Lost { since, at: self.time(at), loss, why: "cut".into() };
            }
        });
        if let RunEnd::Outcome(outcome) = &mut end {
            outcome.stdout.text = said;
        }
        end
    }

    fn decide(&self, world: &World, guardian: &Guardian) -> Decision {
        decide(&self.observed(guardian), Some(&self.policy), &world.book.state, self.time(world.now))
    }

    /// Reads the ledger and decides. Returns `false` if there is nothing to do.
    fn pass(&self, world: &mut World, n: usize) -> bool {
        let decision = self.decide(world, &world.guardians[n]);
        if decision.steps.is_empty() {
            let is_told = self.lets_in(world, n);
            let World { guardians, book, .. } = world;
            return guardians[n].keep_only(book) || is_told;
        }
        let book =
            if decision.is_written() { self.written(&decision, &world.book, &world.guardians[n]) } else { world.book.clone() };
        let started = decision.steps.iter().filter_map(Step::starts);
        let runs = started.map(|id| (id.into(), place(&book.state.runs[id].pod_uid))).collect();
        let removed = decision.steps.iter().filter_map(|step| match step {
            Step::Recreate { pod_uid, pod_version, .. } => Some((place(pod_uid), pod_version.clone())),
            Step::Lower { .. } => Some(((0, 0), LOWER.to_owned())),
            _ => None,
        });
        let evictions = removed.collect();
        let is_written = decision.is_written();
        let plan = Arc::new(Plan { decision, book, runs, evictions });
        world.guardians[n].phase = if is_written { Phase::Decided { plan, is_newest: true } } else { Phase::Written(plan) };
        true
    }

    fn written(&self, decision: &Decision, book: &Book, guardian: &Guardian) -> Book {
        let mut ledger = Ledger::new(&self.set.set.uid);
        ledger.state = (*book.state).clone();
        decision.write(&self.observed(guardian), &mut ledger);
        if self.broken == Some(Broken::Unfinished) {
            ledger.state.answered.values_mut().for_each(|start| start.unfinished = None);
        }
        Book::new(&ledger.state)
    }

    /// The compare-and-swap of the ledger. The controller learns of it unless the answer is lost.
    fn save(&self, world: &mut World, n: usize, is_heard: bool) {
        let Phase::Decided { plan, is_newest } = world.guardians[n].phase.clone() else { return };
        world.guardians[n].phase = Phase::Idle;
        if !is_newest && self.broken != Some(Broken::Versions) {
            return;
        }
        world.book = if is_newest { plan.book.clone() } else { self.written(&plan.decision, &world.book, &world.guardians[n]) };
        for other in &mut world.guardians {
            if let Phase::Decided { is_newest, .. } = &mut other.phase {
                *is_newest = false;
            }
        }
        if is_heard {
            world.guardians[n].phase = Phase::Written(plan);
        }
    }

    /// What the runner does when it is asked for a run, and what the controller learns.
    fn exec(&self, world: &mut World, n: usize, id: &Id) -> Option<()> {
        let (now, job) = (world.now, world.guardians[n].jobs.get_mut(id)?);
        job.since.get_or_insert(now);
        let (ordinal, generation) = job.place;
        let member = &world.members[usize::from(ordinal)];
        let takes_exec = if self.waits_to_start() { member.is == Condition::Prepares } else { member.runs() };
        job.stage = if !takes_exec {
            Stage::Ended(End::Lost(now, Loss::NoConnection))
        } else if member.generation != generation {
            Stage::Ended(End::Refused)
        } else {
            let inits = world.members[usize::from(job.place.0)].inits;
            let claim = world.claims.entry((Arc::clone(id), job.place)).or_insert(Claim { starts: 0, inits, end: None });
            if claim.starts == 0 || self.broken == Some(Broken::Claims) {
                claim.starts += 1;
            }
            claim.end.map_or(Stage::Asked, Stage::Ended)
        };
        Some(())
    }

    /// Whether nothing more can happen unless something else goes wrong.
    fn is_over(&self, world: &World) -> bool {
        let mut next = Vec::new();
        self.progress(world, &mut next);
        let is_late = |action: &Action| matches!(action, Action::Pass(_) | Action::Wait);
        next.iter().all(is_late) && next.into_iter().all(|action| self.next_state(world, action).is_none())
    }

    fn is_answered(&self, world: &World) -> bool {
        let state = &world.book.state;
        let is_answered = |(ordinal, member): (u32, &Member)| {
            let start = self.pod(ordinal, member).start("redis");
            member.is == Condition::Removed
                || member.serves()
                    && state.answered.get(&ordinal).zip(start.as_ref()).is_some_and(|(answered, start)| answered.is(start))
        };
        let is_closed = state.episodes.is_empty() && state.runs.is_empty();
        let asks = || world.guardians.iter().any(|guardian| self.says_why_not(&self.decide(world, guardian)));
        is_closed && ((0..).zip(&world.members).all(is_answered) && state.restart.is_none() || asks())
    }

    /// Whether a person has to act first.
    fn says_why_not(&self, decision: &Decision) -> bool {
        decision.asks_person() || decision.holds.iter().any(|held| held.reason == reason::WaitReason::ClusterRestart)
    }

    /// What happens by itself, sooner or later.
    fn progress(&self, world: &World, next: &mut Vec<Action>) {
        for (n, member) in world.members.iter().enumerate() {
            match member.is {
                Condition::Runs | Condition::Removed | Condition::Prepares => {}
                Condition::Enters => next.push(Action::Begins(n)),
                Condition::Waits | Condition::Dark => next.push(Action::RunsAgain(n)),
                Condition::Terminates => next.push(Action::Goes(n)),
                Condition::Gone => next.push(Action::IsMade(n)),
            }
        }
        let running = world.claims.iter().filter(|(_, claim)| claim.end.is_none());
        next.extend(running.map(|((id, place), _)| Action::Succeeds(Arc::clone(id), *place)));
        for (n, guardian) in world.guardians.iter().enumerate() {
            if guardian.view != world.members && self.broken != Some(Broken::Watches) {
                next.push(Action::Watch(n));
            }
            if guardian.volumes != world.data.map(|data| data.volume) {
                next.push(Action::WatchVolumes(n));
            }
            next.extend(guardian.tells().map(|run| Action::Tell(n, run)));
            match &guardian.phase {
                Phase::Idle => {}
                Phase::Decided { .. } => next.push(Action::Save(n)),
                Phase::Written(_) => next.push(Action::HandOver(n)),
                Phase::Evicts(..) => next.push(Action::Evict(n)),
            }
            let queued = guardian.jobs.iter().filter(|(_, job)| job.stage == Stage::Queued);
            next.extend(queued.map(|(id, _)| Action::Exec(n, Arc::clone(id))));
        }
        let is_quiet = next.is_empty();
        let idle = world.guardians.iter().enumerate().filter(|(_, guardian)| guardian.phase == Phase::Idle);
        next.extend(idle.map(|(n, _)| Action::Pass(n)));
        if is_quiet {
            next.push(Action::Wait);
        }
    }

    fn wait(&self, world: &mut World) -> Option<()> {
        let mut wakes = Vec::new();
        for (n, guardian) in world.guardians.iter().enumerate() {
            let decision = self.decide(world, guardian);
            if self.pass(&mut world.clone(), n) {
                return None;
            }
            wakes.extend(decision.wake.filter(|_| !decision.asks_person()));
        }
        let next = wakes.into_iter().min()?.duration_since(self.time(0));
        world.now = u32::try_from(next.as_secs()).ok()? + u32::from(next.subsec_nanos() > 0);
        Some(())
    }

    fn apply(&self, world: &mut World, action: Action) -> Option<()> {
        match action {
            Action::Watch(n) => world.guardians[n].watch(&world.members),
            Action::WatchVolumes(n) => world.guardians[n].volumes = world.data.map(|data| data.volume),
            Action::Tell(n, run) => world.hears(n, run),
            Action::Pass(n) => return self.pass(world, n).then_some(()),
            Action::Save(n) => self.save(world, n, true),
            Action::SavesUnheard(n) => self.save(world, n, false),
            Action::HandOver(n) => world.guardians[n].hand_over(),
            Action::Evict(n) => {
                let Phase::Evicts(plan, done) = world.guardians[n].phase.clone() else { return None };
                let (place, version) = &plan.evictions[done];
                match version.as_str() {
                    LOWER => world.lower(),
                    _ => world.evict(*place, version, self.has_budget),
                }
                let is_last = done + 1 == plan.evictions.len();
                world.guardians[n].phase = if is_last { Phase::Idle } else { Phase::Evicts(plan, done + 1) };
            }
            Action::Exec(n, id) => return self.exec(world, n, &id),
            Action::Succeeds(id, place) => world.succeeds(&id, place),
            Action::Lies(id, place, lie) => world.says(&id, place, lie),
            Action::Fails(id, place) => world.end(&id, place, End::Failed),
            Action::RunsAgain(n) if self.waits_to_start() => {
                let has_run = u8::from(world.members[n].is == Condition::Dark);
                let next = |member: Member| Member { inits: member.inits + 1, restarts: member.restarts + has_run, ..member };
                world.starts(n, Condition::Prepares, next);
            }
            Action::RunsAgain(n) => {
                world.now += 1;
                world.starts(n, Condition::Runs, |member| Member { restarts: member.restarts + 1, ..member });
            }
            Action::Begins(n) => {
                world.starts(n, Condition::Runs, |member| member);
                // The next time it looks for its cluster.
                world.data[n].is_first = false;
            }
            Action::IsMade(n) => {
                // Those that wait do so since the same moment, so that their order makes no difference.
                let (is, pause) = if self.waits_to_start() { (Condition::Prepares, 0) } else { (Condition::Runs, 1) };
                world.now += pause;
                world.starts(n, is, |member| Member { restarts: 0, inits: 0, generation: member.generation + 1, ..member });
                let now = world.now;
                world.data[n].volume.get_or_insert(now);
            }
            Action::LosesVolume(n) => world.data[n] = Data { volume: None, position: 0, said: None, is_first: false },
            Action::Goes(n) => world.stops(n, Condition::Gone),
            Action::Stops(n) if self.waits_to_start() && world.members[n].runs() => world.stops(n, Condition::Dark),
            Action::Stops(n) => world.stops(n, Condition::Waits),
            Action::IsDeleted(n) if world.members[n].runs() => world.members[n].is = Condition::Terminates,
            Action::IsDeleted(n) => world.stops(n, Condition::Gone),
            Action::Wait => return self.wait(world),
            Action::Delay => world.now += LONG,
            Action::Dies(n) => {
                let view = if self.broken == Some(Broken::Watches) { world.guardians[n].view } else { world.members };
                world.guardians[n] = Guardian::new(view, world.data.map(|data| data.volume));
            }
            Action::IsCut(n, id) => {
                world.guardians[n].jobs.get_mut(&id)?.stage = Stage::Ended(End::Lost(world.now, Loss::NoAnswer));
            }
        }
        Some(())
    }
}

impl Model for Guarding {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        vec![self.first.clone()]
    }

    fn actions(&self, world: &World, next: &mut Vec<Action>) {
        self.progress(world, next);
        world.faults(next);
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        let mut world = world.clone();
        world.left.take(&action);
        self.apply(&mut world, action)?;
        world.guardians.sort();
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(ONCE, |_, world: &World| world.starts_nothing_twice()),
            Property::always(JOINED, |_, world: &World| world.rejoins_only_members()),
            Property::always(ALONE, |_, world: &World| world.book.is_without_clash()),
            Property::always(QUORUM, |model: &Self, world: &World| {
                let away = world.members.iter().filter(|member| member.evicted && !member.serves());
                away.count() <= PODS - model.quorum
            }),
            Property::always(LEFT, |_, world: &World| {
                world.members[PODS - 1].is != Condition::Removed || world.book.state.has_left(2, None)
            }),
            Property::always(ANSWERED, |model: &Self, world: &World| !model.is_over(world) || model.is_answered(world)),
            Property::always(SEEDED, |_, world: &World| world.wrong != Some(Wrong::Unseeded)),
            Property::always(CLAIMED, |_, world: &World| world.wrong != Some(Wrong::Unclaimed)),
            Property::always(ONE_SEED, |_, world: &World| world.wrong != Some(Wrong::Second)),
            Property::always(NEWEST, |_, world: &World| world.wrong != Some(Wrong::Older)),
            // Checks the model itself.
            Property::sometimes(OVER, |model: &Self, world: &World| world.left.all == 0 && model.is_over(world)),
        ]
    }
}

const ONCE: &str = "no attempt is started twice";
const JOINED: &str = "no pod rejoins before a join has succeeded";
const ALONE: &str = "no two open episodes hold one pod";
const QUORUM: &str = "no more pods are away for the guardian than the quorum allows";
const LEFT: &str = "no pod is removed before its member has left";
const SEEDED: &str = "no pod starts before another one runs, or it was chosen to start the cluster";
const CLAIMED: &str = "no pod starts before its volume's claim was seen";
const ONE_SEED: &str = "no pod starts a cluster beside another one";
const NEWEST: &str = "who starts the cluster has the newest data of all that have any";
const OVER: &str = "all that may go wrong has, and it is over";
const ANSWERED: &str = "in the end every start is answered, and nothing is open";
