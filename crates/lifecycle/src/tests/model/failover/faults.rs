//! What can go wrong, and the precautions that can be taken out.

use guardian_ledger::Stage;

use super::World;
use super::controller::{End, Hook, Report, Request, Sight};
use super::database::{Condition, PODS};

/// Seconds that are explored after the last fault: enough for a failover that is in vain, and for the next one.
const HORIZON: u32 = 90;
/// Seconds after which a pod starts that no controller has reached.
const ALONE: u32 = 45;

/// A sentence of the design that is taken out, to show that the checker notices.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Broken {
    /// The answer of one replica is enough.
    Everybody,
    /// `fence` does not ask whether the primary answers.
    Question,
    /// `fence` says how new the data is, and the replica goes on following.
    CutOff,
    /// A candidate that has failed is taken for a replica.
    Disproof,
    /// The next pod of the primary starts at once.
    Gate,
    /// It is not let in after a failover without a winner.
    Opening,
    /// A pod counts as stopped once its object is gone.
    Proof,
    /// The first run of `fence` prints its proof although replication is asynchronous.
    EarlyProof,
    /// Replicas find the lost primary as if it still had its label.
    Label,
    /// `rejoin` runs during the failover.
    Meanwhile,
    /// The next pod of the old primary takes the role back.
    Comeback,
    /// Every pod waits in its init container, and not only that of the primary.
    Waiting,
    /// The policy has no `leave`, so nothing waits for the replica that stays.
    Leave,
    /// The script of a switchover also promotes a replica that no longer follows the primary.
    Successor,
    /// A replica that cannot say how new its data is counts as empty.
    Position,
}

/// What can go wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Fault {
    /// The container ends. It may start again, as what it was.
    Crashes(usize),
    /// The primary crashes, and the controller learns that before the kubelet does. The policy has `recovery: 0s`.
    CrashesUnnoticed,
    /// These nodes, one bit each, are cut off from the API server, from the other nodes, or from both. They may come back.
    Cut { nodes: u8, from_api: bool, from_others: bool },
    /// The role command fails, while the server works.
    Mutes(usize),
    /// The object of a pod is deleted while its kubelet cannot be reached.
    Vanishes(usize),
    /// `failover` is killed, and takes effect later.
    Killed,
    /// A person promotes a replica that has every write, once the pod of the primary is being deleted. Before that, the primary may come back and get its
    /// label in the moment before the guardian hears of the other one.
    Promotes(usize),
    /// The database fails over by itself, at any time at which no replica hears the primary.
    Elects(usize),
    /// A switchover stops the writes, and its script may promote this replica at any time at which that follows the primary.
    HandsOver(usize),
    /// A drain or an update deletes the pod.
    Deleted(usize),
    /// The controller dies, and the next one knows only the ledger.
    Dies,
    /// A controller keeps its present sight of the pods, and decides on it later.
    Freezes,
    /// No request arrives for so long that pods start by themselves.
    Delay,
    /// A scale-in removes the last pod at once, as it does without the webhook.
    ScaledIn,
    /// The replica keeps its data, but can no longer say how new that is, as a Redis after a restart.
    Forgets(usize),
}

impl Fault {
    /// `None` if it cannot happen now.
    pub(super) fn strike(self, world: &mut World) -> Option<()> {
        match self {
            Self::CrashesUnnoticed => {
                world.database.stop(0, Condition::Crashed);
                world.sight.objects[0].is_behind = true;
            }
            Self::Crashes(n) => world.database.runs(n).then(|| world.database.stop(n, Condition::Crashed))?,
            Self::Cut { nodes, from_api, from_others } => {
                for n in (0..PODS).filter(|n| nodes >> n & 1 == 1) {
                    let unreached = &mut world.sight.objects[n].unreached;
                    *unreached = unreached.or(from_api.then_some(world.now));
                    world.database.servers[n].is_apart |= from_others;
                }
            }
            Self::ScaledIn => {
                world.database.stop(PODS - 1, Condition::Stopped);
                world.sight.is_scaled_in = true;
            }
            Self::Forgets(n) => world.database.servers[n].has_position = false,
            Self::Mutes(n) => world.mute[n] = true,
            Self::Vanishes(n) => world.sight.objects[n].unreached.map(|_| world.replace(n))?,
            Self::Killed => {
                let (message, id, version) = world.underway.iter().find_map(|message| match &message.asks {
                    Request::Run(id, Hook::Failover { version }) if world.can_arrive(message) => {
                        Some((message.clone(), id.clone(), *version))
                    }
                    _ => None,
                })?;
                world.underway.remove(&message);
                world.ends.insert(id, End::Killed);
                world.database.servers[message.to.0].promotes = Some(version);
            }
            Self::Promotes(n) => {
                let failover = world.book.state.outage.failover.as_ref().filter(|failover| failover.stage != Stage::Ask)?;
                let primary = &world.sight.objects[0];
                (primary.deleted.is_some() || primary.status.generation > 0).then_some(())?;
                let (version, database) = (failover.version as u8, &mut world.database);
                let is_right =
                    database.runs(n) && database.servers[n].log == database.acknowledged && database.is_unrivalled(n, version);
                (is_right && database.promotions == 0).then(|| database.promote(n, version))?;
            }
            Self::HandsOver(n) => {
                let database = &mut world.database;
                (database.is_closed, database.successor, database.servers[n].log) = (true, Some(n), database.servers[0].log);
            }
            Self::Elects(n) => world.database.elect(n)?,
            Self::Deleted(n) => {
                let deleted = &mut world.sight.objects[n].deleted;
                *deleted = deleted.is_none().then_some(Some(world.now + 30))?;
                world.was_lost |= n == 0;
            }
            Self::Dies => {
                world.sight.reports = [Report::default(); PODS];
                world.sight.objects.iter_mut().for_each(|object| object.before = None);
                world.told.clear();
            }
            Self::Freezes => world.frozen = Some(Sight { paused: Some(world.now), ..world.sight }),
            Self::Delay => {
                (!world.underway.is_empty()).then_some(())?;
                world.now += ALONE;
                let untold = |n: &usize| world.database.servers[*n].status.is == Condition::Prepares { is_closed: false };
                let exists = |n: &usize| !world.sight.objects[*n].is_missing;
                (0..PODS).filter(untold).filter(exists).collect::<Vec<_>>().into_iter().for_each(|n| world.start(n));
            }
        }
        (world.faults, world.until) = (world.faults + 1, world.now + HORIZON);
        Some(())
    }
}
