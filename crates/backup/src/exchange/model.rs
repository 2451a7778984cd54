//! Explores every order of the command's requests, kills of the command, drains, upgrades and rollbacks, for a primary with one replica.
//! A swap is one step here, and `volumes` explores it on the volume of each pod.

mod volumes;

use std::collections::BTreeSet;

use guardian_admission::layout::{admits, releases};
use guardian_ledger::{Exchange, ExchangeStage as Stage, Replay, SideName};
use guardian_objects::StatefulSet;
use jiff::{SignedDuration, Timestamp};

use super::tests::{migration, set};
use super::{Facts, Member, Next, PodState};
use crate::exchange::steps::next_step;
use crate::exchange::undo::undone;

const NOW: Timestamp = Timestamp::UNIX_EPOCH;
const NAMES: [&str; 2] = ["db-0", "db-1"];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Pod {
    template: SideName,
    runs: bool,
    is_held: bool,
    is_marked: bool,
    is_deleted: bool,
    is_placeholder: bool,
}

/// What tells two worlds apart.
type Key = (Option<(Stage, SideName, bool, bool, bool, u32)>, SideName, [Option<Pod>; 2], Option<SideName>, bool, bool);

#[derive(Clone, Debug)]
struct World {
    /// `None` once it is forgotten.
    exchange: Option<Exchange>,
    template: SideName,
    pods: [Option<Pod>; 2],
    /// `None` while they are half swapped.
    files: Option<SideName>,
    /// Whether the new files have every write of the old ones.
    is_complete: bool,
    /// What only the running command knows.
    is_filled: bool,
}

impl Pod {
    const fn new(template: SideName) -> Self {
        Self { template, runs: false, is_held: false, is_marked: false, is_deleted: false, is_placeholder: false }
    }

    const fn state(self) -> PodState {
        match self {
            Self { is_placeholder: true, .. } => PodState::Placeholder,
            Self { is_held: false, is_deleted: true, .. } => PodState::Leaving,
            Self { is_held: false, .. } => PodState::Free,
            Self { is_marked: true, is_deleted: true, runs: true, .. } => PodState::Stopping,
            Self { is_marked: true, is_deleted: true, .. } => PodState::Parked,
            Self { .. } => PodState::Held,
        }
    }
}

struct Model {
    /// The StatefulSet of each side.
    old: StatefulSet,
    new: StatefulSet,
    is_restore: bool,
}

impl World {
    fn key(&self) -> Key {
        let brief = |it: &Exchange| (it.stage, it.target, it.opened.is_some(), it.failure.is_some(), it.until > NOW, it.fills);
        (self.exchange.as_ref().map(brief), self.template, self.pods, self.files, self.is_complete, self.is_filled)
    }

    fn with(&self, change: impl FnOnce(&mut Self)) -> Self {
        let mut next = self.clone();
        change(&mut next);
        next
    }

    fn with_pod(&self, at: usize, pod: Option<Pod>) -> Self {
        // A deleted pod without a finalizer goes once it has stopped.
        self.with(|world| world.pods[at] = pod.filter(|pod| !pod.is_deleted || pod.is_held || pod.runs))
    }

    fn recorded(&self, exchange: Exchange) -> Self {
        self.with(|world| (world.exchange, world.is_filled) = (Some(exchange), false))
    }
}

impl Model {
    fn set(&self, side: SideName) -> &StatefulSet {
        if side == SideName::New { &self.new } else { &self.old }
    }

    fn fits(&self, template: SideName, files: SideName) -> bool {
        self.is_restore || template == files
    }

    fn next(&self, world: &World) -> Next {
        let Some(exchange) = &world.exchange else { return Next::End };
        let member = |(at, name): (usize, &str)| Member {
            name: name.to_owned(),
            state: world.pods[at].map_or(PodState::Missing, Pod::state),
            is_primary: at == 0,
            is_needed: true,
        };
        let mismatch = |side| (!self.fits(world.template, side)).then(String::new);
        next_step(
            exchange,
            &Facts {
                not_old: mismatch(SideName::Old),
                not_new: mismatch(SideName::New),
                members: NAMES.into_iter().enumerate().map(member).collect(),
                is_filled: world.is_filled,
                now: NOW,
                ..Facts::default()
            },
        )
    }

    /// The worlds after the next request of the command. The first one is that in which all goes well.
    fn command(&self, world: &World) -> Vec<World> {
        let Some(exchange) = &world.exchange else { return Vec::new() };
        let each = |names: Vec<String>, change: &dyn Fn(Option<Pod>) -> Option<Pod>| {
            let numbers = (0..2).filter(|at| names.iter().any(|name| name == NAMES[*at]));
            numbers.map(|at| world.with_pod(at, change(world.pods[at]))).collect()
        };
        let placeholder = Pod { is_placeholder: true, ..Pod::new(SideName::Old) };
        match self.next(world) {
            Next::Record(next) => vec![world.recorded(*next)],
            Next::Hold(names) => each(names, &|pod| Some(pod.map_or(placeholder, |pod| Pod { is_held: true, ..pod }))),
            Next::Stop(names) => {
                each(names, &|pod| pod.map(|pod| Pod { is_marked: true, is_deleted: pod.is_deleted || pod.is_marked, ..pod }))
            }
            Next::Release(names) => each(names, &|pod| {
                pod.filter(|pod| !pod.is_placeholder).map(|pod| Pod { is_held: false, is_marked: false, ..pod })
            }),
            Next::Fill if exchange.fills == 0 => vec![world.recorded(Exchange { fills: 1, ..exchange.clone() })],
            Next::Fill => vec![
                world.with(|world| (world.is_complete, world.is_filled) = (true, true)),
                world
                    .recorded(Exchange { failure: Some(String::new()), ..exchange.clone() })
                    .with(|world| world.is_complete = false),
            ],
            Next::Swap if world.files == Some(exchange.target) => vec![world.recorded(exchange.at(Stage::Swapped, NOW))],
            Next::Swap => vec![world.with(|world| world.files = world.files.is_none().then_some(exchange.target))],
            Next::Confirm if self.serves(world) => vec![world.recorded(exchange.at(Stage::Done, NOW))],
            Next::Forget => vec![world.with(|world| world.exchange = None)],
            Next::Confirm | Next::Wait(_) | Next::GiveUp(_) | Next::End => Vec::new(),
        }
    }

    /// What Kubernetes and the controller do by themselves. The `init` hook stops a pod whose template does not fit the files.
    fn cluster(&self, world: &World) -> Vec<World> {
        let of_pod = |at: usize| {
            let Some(pod) = world.pods[at] else { return Some(world.with_pod(at, Some(Pod::new(world.template)))) };
            if pod.is_deleted && pod.runs {
                Some(world.with_pod(at, Some(Pod { runs: false, ..pod })))
            } else if pod.is_deleted {
                releases(world.exchange.as_ref(), Some(self.set(world.template))).then(|| world.with_pod(at, None))
            } else if pod.runs || pod.is_placeholder {
                None
            } else if world.files.is_none_or(|files| self.fits(pod.template, files)) {
                Some(world.with_pod(at, Some(Pod { runs: true, ..pod })))
            } else {
                // An update replaces a pod that does not start.
                world
                    .exchange
                    .as_ref()
                    .is_none_or(|it| !it.is_open())
                    .then(|| world.with_pod(at, Some(Pod { is_deleted: true, ..pod })))
            }
        };
        let written = |next: World| {
            let has_write = next.files == Some(SideName::Old) && next.pods[0].is_some_and(|pod| pod.runs);
            World { is_complete: next.is_complete && !has_write, ..next }
        };
        (0..2).filter_map(of_pod).map(written).collect()
    }

    /// The user applies the other release, if the webhook admits it.
    fn apply(&self, world: &World) -> Option<World> {
        let other = world.template.other();
        let is_admitted = world.exchange.as_ref().is_some_and(|exchange| admits(exchange, self.set(other), NOW));
        (is_admitted && !self.is_restore).then(|| world.with(|world| world.template = other))
    }

    /// Another command goes on.
    fn resumed(world: &World, exchange: &Exchange) -> World {
        world.recorded(Exchange { failure: None, until: NOW + SignedDuration::from_hours(1), ..exchange.clone() })
    }

    fn incidents(&self, world: &World) -> Vec<World> {
        let drained = (0..2).filter_map(|at| {
            let pod = world.pods[at].filter(|pod| !pod.is_placeholder)?;
            Some(world.with_pod(at, Some(Pod { is_deleted: true, ..pod })))
        });
        let of_exchange = world.exchange.iter().flat_map(|exchange| {
            let expired = world.with(|world| world.exchange = Some(Exchange { until: NOW, ..exchange.clone() }));
            [Self::resumed(world, exchange), expired]
                .into_iter()
                .chain(undone(exchange, NOW).map(|undone| Self::resumed(world, &undone)))
        });
        drained.chain(of_exchange).chain(self.apply(world)).collect()
    }

    fn serves(&self, world: &World) -> bool {
        world.files.is_some_and(|files| self.fits(world.template, files))
            && world.pods.iter().all(|pod| pod.is_some_and(|pod| pod.runs))
    }

    /// Whether `continue` ends with a database that serves, if the user applies the release that it waits for. `known` has
    /// the worlds from which it does.
    fn recovers(&self, world: &World, known: &mut BTreeSet<Key>) -> bool {
        let mut world = world.exchange.as_ref().map_or_else(|| world.clone(), |exchange| Self::resumed(world, exchange));
        let mut path = Vec::new();
        for _ in 0..60 {
            path.push(world.key());
            if known.contains(&world.key()) {
                known.extend(path);
                return true;
            }
            let is_awaited = world.exchange.as_ref().is_some_and(|exchange| exchange.target != world.template);
            let mut steps =
                self.cluster(&world).into_iter().chain(self.command(&world)).chain(self.apply(&world).filter(|_| is_awaited));
            match steps.next() {
                Some(next) => world = next,
                None if self.next(&world) == Next::End
                    && self.serves(&world)
                    && world.pods.iter().flatten().all(|pod| !pod.is_held) =>
                {
                    known.insert(world.key());
                }
                None => return false,
            }
        }
        false
    }

    fn explore(&self, exchange: Exchange) {
        let running = Some(Pod { runs: true, ..Pod::new(SideName::Old) });
        let exchange = Some(Exchange { until: NOW + SignedDuration::from_hours(1), ..exchange });
        let first = World {
            exchange,
            template: SideName::Old,
            pods: [running; 2],
            files: Some(SideName::Old),
            is_complete: false,
            is_filled: false,
        };
        let (mut seen, mut open, mut ends) = (BTreeSet::from([first.key()]), vec![first], BTreeSet::new());
        let mut recovering = BTreeSet::new();
        while let Some(world) = open.pop() {
            let runs = |pod: &Option<Pod>| pod.is_some_and(|pod| pod.runs);
            assert!(world.files.is_some() || !world.pods.iter().any(runs), "a pod runs on half of the files: {world:#?}");
            assert!(world.files != Some(SideName::New) || world.is_complete, "the new data lacks a write: {world:#?}");
            assert!(self.recovers(&world, &mut recovering), "no command gets the database back: {world:#?}");
            if self.next(&world) == Next::End {
                ends.insert((world.files, world.exchange.is_some()));
            }
            for next in [self.command(&world), self.cluster(&world), self.incidents(&world)].concat() {
                if seen.insert(next.key()) {
                    open.push(next);
                }
            }
        }
        assert_eq!(ends.len(), 3, "it can be done, undone and called off: {ends:?}");
    }
}

#[test]
fn a_migration_loses_no_write_and_can_be_ended_after_any_kill() {
    Model { old: set("db", "15"), new: set("db", "17"), is_restore: false }.explore(migration("db"));
}

#[test]
fn so_does_a_restore() {
    let exchange = migration("db");
    let exchange = Exchange { replay: Some(Replay::default()), new: exchange.old.clone(), ..exchange };
    Model { old: set("db", "15"), new: set("db", "15"), is_restore: true }.explore(exchange);
}
