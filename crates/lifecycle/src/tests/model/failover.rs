//! A primary is lost, in every order in which that can go. The decisions come from the real code; the database, the nodes and the hooks are modelled.
//!
//! The controller decides at once on what it sees. What it asks for arrives in any order, and faults come between any two steps. A second controller, or a watch
//! that is behind, is a pass on an earlier sight of the pods. Time passes when nothing else has to happen.
//!
//! Not modelled: lost volumes, `position`, a `switchover` that gives up, more than three pods, and a `fence` that arrives after it was given up.

mod controller;
mod database;
mod faults;
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use controller::{End, Frame, Hook, Message, Object, Report, Request, Sight, place};
use database::{Condition, Database, PODS, Status};
use faults::{Broken, Fault};
use guardian_ledger::{Ledger, Stage};
use guardian_policy::Policy;
use guardian_policy::reason::WaitReason;
use stateright::{Model, Property};

use super::world::Book;
use crate::tests::example::{Example, policy_of};
use crate::{Decision, MayStart, Observed, Step, decide, entry};

#[derive(Clone, Debug, PartialEq)]
enum Action {
    Fault(Fault),
    Arrives(Message),
    /// The role command runs.
    Asked(usize),
    /// The kubelet notices a crash.
    Notices(usize),
    /// The kubelet stops a pod that was deleted.
    Stops(usize),
    /// The next pod takes its place.
    Replaced(usize),
    /// With `OrderedReady`, that pod is created only now, because those before it are ready.
    Created(usize),
    Wait,
    /// What follows may happen at any time, or never.
    Writes(usize),
    Restarts(usize),
    TakesEffect(usize),
    /// The script of [`Fault::HandsOver`] promotes its successor.
    HandsOver(usize),
    /// Only with [`Broken::Meanwhile`].
    Rejoins(usize),
    Heals,
    Thaws,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct World {
    now: u32,
    /// When time stands still.
    until: u32,
    database: Database,
    sight: Sight,
    frozen: Option<Sight>,
    mute: [bool; PODS],
    book: Book,
    underway: BTreeSet<Message>,
    ends: BTreeMap<String, End>,
    /// The pods that have been told to start, or to wait.
    told: BTreeSet<Message>,
    faults: u8,
    /// Whether there was a moment in which no replica that can be asked has heard the primary.
    was_lost: bool,
    /// Whether the StatefulSet is `OrderedReady`.
    is_ordered: bool,
}

#[derive(Clone)]
struct Failing {
    frame: Frame,
    policy: Policy,
    first: World,
    /// The faults that may come first, second and so on.
    faults: Vec<Vec<Fault>>,
    writes: u32,
    broken: Option<Broken>,
    /// Whether the first run of `fence` prints its proof, as that of the newest built-in policies does.
    proves_at_once: bool,
}

impl Failing {
    fn new(is_synchronous: bool, faults: Vec<Vec<Fault>>, broken: Option<Broken>) -> Self {
        let (loss, acks) = (if is_synchronous { "none" } else { "lag" }, if broken == Some(Broken::Everybody) { 2 } else { 1 });
        let is_scaled_in = faults.iter().flatten().any(|fault| *fault == Fault::ScaledIn);
        let leave =
            if is_scaled_in && broken != Some(Broken::Leave) { "leave: {command: [leave], target: 'ordinal:1'}," } else { "" };
        let recovery = if faults.iter().flatten().any(|fault| *fault == Fault::CrashesUnnoticed) { "0s" } else { "5m" };
        let policy = policy_of(&format!(
            "role: {{command: [role], every: 2s, outdated: rejoin}}\nhooks: {{{leave} rejoin: {{command: [follow]}}, \
             fence: {{command: [let-go], target: all}}, failover: {{command: [take-over], loss: {loss}, acks: {acks}, recovery: {recovery}}}}}"
        ));
        let mut set = Observed { pods: BTreeMap::new(), ..Example::at_rest(3).observed };
        (set.set.has_volumes, set.set.ordered) = (true, false);
        let database = Database::new(is_synchronous);
        let object = |status| Object {
            status,
            deleted: None,
            label: None,
            before: None,
            unreached: None,
            is_missing: false,
            is_behind: false,
        };
        let sight = Sight {
            objects: database.servers.map(|server| object(server.status)),
            reports: [Report::default(); PODS],
            paused: None,
            is_scaled_in: false,
        };
        let book = Book::new(&Ledger::new(&set.set.uid).state);
        let (underway, ends, told) = Default::default();
        let first = World {
            now: 0,
            until: 0,
            database,
            sight,
            frozen: None,
            mute: [false; PODS],
            book,
            underway,
            ends,
            told,
            faults: 0,
            was_lost: false,
            is_ordered: false,
        };
        let writes = u32::from(is_synchronous);
        let mut model = Self { frame: Frame(set), policy, first, faults, writes, broken, proves_at_once: true };
        while let Some(action) = model.progress(&model.first).into_iter().next() {
            model.first = model.next_state(&model.first, action).unwrap();
        }
        model.first.now = 100;
        model
    }

    /// Makes this the model of a StatefulSet with `OrderedReady`.
    fn ordered(mut self) -> Self {
        (self.frame.0.set.ordered, self.first.is_ordered) = (true, true);
        self
    }

    fn observed(&self, world: &World, sight: &Sight) -> Observed {
        let mut observed = self.frame.observed(sight, world.now);
        let underway = (&world.underway, |message: &Message| world.can_arrive(message));
        self.frame.add_runs(&mut observed, (&world.book.state, &world.ends), underway, world.now);
        if self.broken == Some(Broken::Proof) {
            observed.departed.values_mut().for_each(|departed| departed.has_stopped = true);
        }
        observed
    }

    /// Passes until nothing more is decided. Returns the last decision.
    fn settle(&self, world: &mut World) -> Decision {
        let sight = world.sight;
        (0..50)
            .find_map(|_| self.pass(world, &sight))
            .unwrap_or_else(|| panic!("{:?}: the passes do not end: {world:?}", self.broken))
    }

    /// Returns the decision if it has no steps.
    fn pass(&self, world: &mut World, sight: &Sight) -> Option<Decision> {
        let observed = self.observed(world, sight);
        let decision = decide(&observed, Some(&self.policy), &world.book.state, self.frame.time(world.now));
        let labels =
            decision.upkeep.roles.iter().map(|change| (&change.pod_uid, change.role.as_ref().map(|role| role == "primary")));
        world.underway.extend(labels.map(|(uid, label)| Message { to: place(uid), asks: Request::Label(label) }));
        if decision.steps.is_empty() {
            self.tell(world, sight, &observed);
            return Some(decision);
        }
        let mut ledger = Ledger::new(&observed.set.uid);
        ledger.state = (*world.book.state).clone();
        decision.write(&observed, &mut ledger);
        let state = &mut ledger.state;
        if let Some(failover) = state.outage.failover.as_mut().filter(|_| self.broken == Some(Broken::Disproof)) {
            failover.running.retain(|_, ordinal| *ordinal == failover.lost);
        }
        for step in &decision.steps {
            let (uid, asks) = match step {
                Step::Stop { pod_uid, pod_version, .. } => (pod_uid, Request::Stop(pod_version.clone())),
                Step::Release { pod_uid, .. } => (pod_uid, Request::Release),
                _ => {
                    let Some((id, run)) = step.starts().and_then(|id| state.runs.get_key_value(id)) else { continue };
                    let failover = state.outage.failover.clone().unwrap_or_default();
                    let hook = match run.hook.as_str() {
                        "fence" => Hook::Fence { lost: failover.lost as usize, is_proof: failover.stage == Stage::Prove },
                        "failover" => Hook::Failover { version: failover.version as u8 },
                        "leave" => Hook::Leave,
                        _ => Hook::Rejoin,
                    };
                    (&run.pod_uid, Request::Run(id.clone(), hook))
                }
            };
            world.underway.insert(Message { to: place(uid), asks });
        }
        // An exec of `failover` may arrive however late.
        let is_withdrawn = |asks: &Request| matches!(asks, Request::Run(id, Hook::Fence { .. } | Hook::Rejoin | Hook::Leave) if !state.runs.contains_key(id));
        world.underway.retain(|message| !is_withdrawn(&message.asks));
        world.ends.retain(|id, _| state.runs.contains_key(id));
        world.book = Book::new(state);
        None
    }

    /// Tells the pods that wait in their init containers.
    fn tell(&self, world: &mut World, sight: &Sight, observed: &Observed) {
        for (n, object) in sight.objects.iter().enumerate().filter(|(_, it)| it.waits_in_init()) {
            let is_closed = entry(observed, Some(&self.policy), &world.book.state, n as u32) == MayStart::AfterFailover;
            let is_closed = match self.broken {
                Some(Broken::Gate) => false,
                Some(Broken::Waiting) => world.book.state.outage.failover.is_some(),
                Some(Broken::Opening) => is_closed || world.book.state.outage.last_abort.is_some(),
                _ => is_closed,
            };
            let message = Message { to: (n, object.status.generation), asks: Request::Start { is_closed } };
            if world.told.insert(message.clone()) {
                world.underway.insert(message);
            }
        }
    }

    /// What has to happen before time passes.
    fn progress(&self, world: &World) -> Vec<Action> {
        let mut next: Vec<Action> =
            world.underway.iter().filter(|it| world.can_arrive(it)).cloned().map(Action::Arrives).collect();
        // A pass waits until its labels are written, so the next one, with other answers, comes after the label of a primary.
        let listens = !world.underway.iter().any(|message| message.asks == Request::Label(Some(true)));
        for (n, object) in world.sight.objects.iter().enumerate() {
            next.extend((listens && world.answer(n) != world.sight.reports[n]).then_some(Action::Asked(n)));
            next.extend((object.is_behind && world.is_reached(n)).then_some(Action::Notices(n)));
            match object.status.is {
                _ if object.is_missing => {
                    next.extend((0..n).all(|earlier| world.is_ready(earlier)).then_some(Action::Created(n)));
                }
                _ if object.deleted.is_none() || object.unreached.is_some() => {}
                Condition::Stopped => next.push(Action::Replaced(n)),
                _ => next.push(Action::Stops(n)),
            }
        }
        next
    }

    /// Lets time pass until something is decided. `None` if nothing is any more.
    fn wait(&self, world: &mut World) -> Option<()> {
        let (book, underway) = (world.book.clone(), world.underway.clone());
        let mut wake = self.settle(world).wake;
        while (&world.book, &world.underway) == (&book, &underway) {
            world.now = Some(self.frame.seconds(wake?).max(world.now + 1)).filter(|next| *next <= world.until)?;
            wake = self.settle(world).wake;
        }
        Some(())
    }

    fn arrives(&self, world: &mut World, message: &Message) {
        world.underway.remove(message);
        let ((n, generation), now) = (message.to, world.now);
        let (object, database) = (&mut world.sight.objects[n], &mut world.database);
        let is_it = object.status.generation == generation;
        match &message.asks {
            Request::Run(id, hook) => {
                let end = match *hook {
                    _ if !is_it => None,
                    Hook::Fence { lost, is_proof } => database.fence(n, lost, is_proof, self.broken),
                    Hook::Failover { version } => {
                        database.is_unrivalled(n, version).then(|| database.promote(n, version)).map(|()| 0)
                    }
                    Hook::Leave => database.is_safe_to_leave().then_some(0),
                    Hook::Rejoin => {
                        database.rejoin(n);
                        Some(0)
                    }
                };
                if world.book.state.runs.contains_key(id) {
                    let has_proof = database.is_synchronous && self.proves_at_once || self.broken == Some(Broken::EarlyProof);
                    let said = match (database.servers[n].has_position, self.broken) {
                        (false, _) if !matches!(hook, Hook::Fence { .. }) => End::Says(0),
                        (false, Some(Broken::Position)) => End::Says(0),
                        (false, _) => End::CannotSay,
                        (true, _) if has_proof => End::Proves(end.unwrap_or_default()),
                        (true, _) => End::Says(end.unwrap_or_default()),
                    };
                    world.ends.insert(id.clone(), end.map_or(End::Refuses, |_| said));
                }
            }
            _ if !is_it => {}
            Request::Label(label) => object.label = *label,
            Request::Stop(version) => object.deleted = object.deleted.or((*version == object.version()).then_some(now + 1)),
            Request::Release => world.replace(n),
            Request::Start { is_closed: true } => {
                if let Condition::Prepares { is_closed } = &mut database.servers[n].status.is {
                    *is_closed = true;
                }
            }
            Request::Start { is_closed: false } => {
                world.start(n);
                if self.broken == Some(Broken::Comeback) && n == 0 {
                    world.database.promote(0, 9);
                }
            }
        }
    }

    /// Whether there is a primary that the others follow as far as they can, or a hold says why not; and no pod waits for a failover that is over.
    fn is_in_order(&self, world: &World) -> bool {
        let mut later = world.clone();
        if !self.progress(world).is_empty() || self.wait(&mut later).is_some() {
            return true;
        }
        let (database, outage) = (&world.database, &world.book.state.outage);
        let waits = |n: usize| world.sight.objects[n].waits_in_init() && world.is_reached(n);
        if outage.failover.is_none() && (0..PODS).any(waits) {
            return false;
        }
        // The gate keeps a pod from being created. Unless the failover goes on by itself, a hold has to name the way out.
        if waits(0) && world.sight.objects.iter().any(|object| object.is_missing) {
            later.until += 300;
            let names_it = self.settle(&mut later).holds.iter().any(|held| held.why.contains("podManagementPolicy: Parallel"));
            return names_it || self.wait(&mut later).is_some();
        }
        let is_told =
            |primary: usize, n: usize| !database.runs(n) || !database.hears(n, primary) || !world.is_reached(n) || world.mute[n];
        let leads = |primary: usize| (0..PODS).all(|n| is_told(primary, n) || database.servers[n].upstream == Some(primary));
        // At the horizon, the next try may just be in progress.
        let says_why = outage.last_abort.is_some()
            || self
                .settle(&mut later)
                .holds
                .iter()
                .any(|held| [WaitReason::NoFailover, WaitReason::RoleOutdated].contains(&held.reason));
        // A server that recovers, and a hook in a pod that is lost, have more time than is explored.
        later.until += 300;
        let is_whole = outage.failover.is_none() && database.primaries().any(leads);
        says_why || is_whole || outage.since.is_some() && self.wait(&mut later).is_some()
    }
}

impl World {
    fn is_reached(&self, n: usize) -> bool {
        self.sight.objects[n].unreached.is_none()
    }

    fn is_ready(&self, n: usize) -> bool {
        let object = &self.sight.objects[n];
        object.status.is == Condition::Runs && object.deleted.is_none() && self.is_reached(n)
    }

    fn can_arrive(&self, message: &Message) -> bool {
        let n = message.to.0;
        match message.asks {
            Request::Run(..) => self.is_reached(n) && self.database.runs(n),
            Request::Start { .. } => self.is_reached(n),
            // The controller gives it only once it has taken it from the former primary.
            Request::Label(Some(true)) => !self.underway.iter().any(|other| {
                let object = &self.sight.objects[other.to.0];
                let takes = matches!(other.asks, Request::Label(None | Some(false)));
                takes && object.label == Some(true) && object.status.generation == other.to.1
            }),
            Request::Label(_) | Request::Stop(_) | Request::Release => true,
        }
    }

    /// What the controller knows once it has asked for the role.
    fn answer(&self, n: usize) -> Report {
        let (before, version) = (self.sight.reports[n], self.database.servers[n].version);
        if self.is_reached(n) && self.database.runs(n) && !self.mute[n] {
            Report { claim: before.claim.filter(|(said, _)| *said == version).or(Some((version, self.now))), silent: None }
        } else {
            Report { silent: before.silent.or(Some(self.now)), ..before }
        }
    }

    fn start(&mut self, n: usize) {
        let (status, now) = (&mut self.database.servers[n].status, self.now);
        if matches!(status.is, Condition::Prepares { .. }) {
            (status.is, status.started) = (Condition::Runs, [now; 2]);
            self.database.servers[n].is_cut_off = false;
            self.database.rejoin(n);
        }
    }

    /// The object of a pod is gone, and the next one is created. Its kubelet follows as soon as it hears of that.
    fn replace(&mut self, n: usize) {
        let old = self.sight.objects[n];
        let is = Condition::Prepares { is_closed: false };
        let status = Status { generation: old.status.generation + 1, restarts: 0, is, started: [self.now; 2] };
        let before = Some((old.status.generation, old.status.is == Condition::Stopped));
        self.sight.objects[n] =
            Object { status, deleted: None, label: None, before, is_missing: self.is_ordered && n > 0, ..old };
        self.sight.reports[n] = Report::default();
    }

    /// What follows at once from a change: kubelets that can do so report, and replicas connect.
    fn synchronise(&mut self, broken: Option<Broken>) {
        for n in (0..PODS).filter(|n| self.is_reached(*n) && !self.sight.objects[*n].is_behind).collect::<Vec<_>>() {
            let (object, server) = (&mut self.sight.objects[n], &mut self.database.servers[n]);
            if server.status.generation != object.status.generation {
                (server.status, server.promotes) = (object.status, None);
            }
            object.status = server.status;
        }
        let is_found = |n: &usize| self.sight.objects[*n].label == Some(true) || *n == 0 && broken == Some(Broken::Label);
        let labelled: Vec<usize> = (0..PODS).filter(is_found).collect();
        self.database.connect(&labelled);
        self.was_lost |= (1..PODS).all(|n| !self.database.hears(n, 0) || !self.is_reached(n));
    }
}

impl Model for Failing {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        vec![self.first.clone()]
    }

    fn actions(&self, world: &World, next: &mut Vec<Action>) {
        next.extend(self.progress(world));
        if next.is_empty() {
            next.push(Action::Wait);
        }
        next.extend(self.faults.get(usize::from(world.faults)).into_iter().flatten().copied().map(Action::Fault));
        let database = &world.database;
        for (n, server) in database.servers.iter().enumerate() {
            let writes = server.upstream.is_some_and(|primary| database.is_open(primary))
                && database.acknowledged.count_ones() < self.writes;
            next.extend(writes.then_some(Action::Writes(n)));
            next.extend((server.status.is == Condition::Crashed).then_some(Action::Restarts(n)));
            next.extend(server.promotes.map(|_| Action::TakesEffect(n)));
            next.extend((self.broken == Some(Broken::Meanwhile) && server.is_cut_off).then_some(Action::Rejoins(n)));
        }
        let follows = |n: &usize| {
            database.servers[*n].upstream == Some(0) || self.broken == Some(Broken::Successor) && database.hears(*n, 0)
        };
        next.extend(database.successor.filter(follows).map(Action::HandsOver));
        let is_cut = (0..PODS).any(|n| !world.is_reached(n) || database.servers[n].is_apart);
        next.extend(is_cut.then_some(Action::Heals));
        next.extend(world.frozen.filter(|frozen| Sight { paused: None, ..*frozen } != world.sight).map(|_| Action::Thaws));
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        let mut world = world.clone();
        match action {
            Action::Fault(fault) => fault.strike(&mut world)?,
            Action::Arrives(message) => self.arrives(&mut world, &message),
            Action::Asked(n) => world.sight.reports[n] = world.answer(n),
            Action::Notices(n) => world.sight.objects[n].is_behind = false,
            Action::Stops(n) => world.database.stop(n, Condition::Stopped),
            Action::Replaced(n) => world.replace(n),
            Action::Created(n) => world.sight.objects[n].is_missing = false,
            Action::Wait => self.wait(&mut world)?,
            Action::Writes(n) => world.database.write(n),
            Action::Restarts(n) => {
                let status = &mut world.database.servers[n].status;
                (status.is, status.restarts, status.started) =
                    (Condition::Runs, status.restarts + 1, [world.now, status.started[0]]);
            }
            Action::TakesEffect(n) => world.database.promote(n, world.database.servers[n].promotes?),
            Action::HandsOver(n) => world.database.hand_over(n),
            Action::Rejoins(n) => world.database.rejoin(n),
            Action::Heals => {
                world.sight.objects.iter_mut().for_each(|object| object.unreached = None);
                world.database.servers.iter_mut().for_each(|server| server.is_apart = false);
                world.until = world.until.max(world.now + 60);
            }
            Action::Thaws => {
                let frozen = world.frozen.take()?;
                self.pass(&mut world, &frozen);
            }
        }
        world.synchronise(self.broken);
        self.settle(&mut world);
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(ONE, |_, world: &World| {
                let (database, version) = (&world.database, |n: usize| world.database.servers[n].version);
                database.writers().all(|n| database.primaries().all(|other| other == n || version(other) < version(n)))
            }),
            Property::always(KEPT, |_, world: &World| {
                let database = &world.database;
                database.writers().all(|n| database.acknowledged & !database.servers[n].log == 0)
            }),
            Property::always(HEARD, |_, world: &World| world.was_lost || world.sight.objects[0].deleted.is_none()),
            Property::always(FEW, |_, world: &World| world.database.promotions <= world.faults),
            Property::always(ENDS, |model: &Self, world: &World| model.is_in_order(world)),
            Property::always(BACK, |_, world: &World| {
                let is_closed = |n: usize| world.database.servers[n].status.is == Condition::Prepares { is_closed: true };
                world.book.state.outage.failover.iter().all(|open| (1..PODS).all(|n| n == open.lost as usize || !is_closed(n)))
            }),
            // Checks the model itself.
            Property::sometimes(TAKES_OVER, |_, world: &World| world.database.writers().any(|n| n != 0)),
        ]
    }
}

const ONE: &str = "no server has a write acknowledged beside a primary that is as new";
const KEPT: &str = "a server that has writes acknowledged has all earlier ones";
const HEARD: &str = "no primary is stopped that another pod has always heard";
const FEW: &str = "no more pods take over than faults have come";
const ENDS: &str = "in the end the pods follow a primary or a hold says why not, and none waits for a failover that is over";
const BACK: &str = "a replica that is away can come back and be asked";
const TAKES_OVER: &str = "another pod has writes acknowledged";
