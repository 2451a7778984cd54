//! The arbiter: makes one decision per StatefulSet and pass.

use guardian_ledger::State;
use guardian_ledger::exclusion::Operation;
use guardian_policy::{Policy, reason};
use jiff::Timestamp;

use super::driver::attempt::turn;
use super::driver::change::Change;
use super::driver::data_origin::{self, LedgerOwner};
use super::driver::scenario::Scenario;
use super::driver::scope_locks::ScopeLocks;
use super::driver::step::Step;
use super::driver::view::{Decision, Next, Upkeep, View};
use super::observed::Observed;
use super::scenarios::{
    bootstrap, command, failover, fence, follow, hand_over, leave, replace, reserve, restart, rules, scale_in, scheduled,
    shutdown, snapshot, start, traffic, update,
};
use super::upkeep::{
    self, backups, budget, capacity, exchange, expansion, in_place, inspection, lost_data, pinned, protection, readiness, roles,
    stop_signal, stuck, switching, topology, writes,
};
use super::{annotations, empty_database};

/// All scenarios by priority: if two exclude each other, the first one wins.
const SCENARIOS: &[Scenario] = &[
    command::SCENARIO,
    failover::SCENARIO,
    fence::SCENARIO,
    restart::SCENARIO,
    bootstrap::SCENARIO,
    hand_over::SCENARIO,
    leave::SCENARIO,
    shutdown::SCENARIO,
    start::SCENARIO,
    replace::SCENARIO,
    reserve::SCENARIO,
    update::SCENARIO,
    follow::SCENARIO,
    rules::SCENARIO,
    traffic::SCENARIO,
    snapshot::SCENARIO,
    scheduled::SCENARIO,
];

/// Decides what to do. `policy` is `None` if no policy guards the StatefulSet (any more).
#[must_use]
pub fn decide(observed: &Observed, policy: Option<&Policy>, ledger: &State, now: Timestamp) -> Decision {
    let view = View { observed, policy, ledger, now };
    let mut decision = Decision { upkeep: upkeep::of(&view), ..Decision::default() };
    writes::report(&view, &mut decision);
    roles::correct(&view, &mut decision);
    topology::report(&view, &mut decision);
    switching::correct(&view, &mut decision);
    pinned::correct(&view, &mut decision);
    budget::correct(&view, &mut decision);
    expansion::correct(&view, &mut decision);
    traffic::correct(&view, &mut decision);
    readiness::report(&view, &mut decision);
    in_place::report(&view, &mut decision);
    stop_signal::await_turn(&view, &mut decision);
    scale_in::finish(&view, &mut decision);
    decision.upkeep.hand_overs = hand_over::ended(&view);
    let mut locks = ScopeLocks::new(ledger, observed);
    // The ledger is about another StatefulSet: it is cleared before anything is decided from it.
    let owner = data_origin::owner(&view);
    if owner == LedgerOwner::Lost {
        decision.steps.push(Step::Note { change: Change::NewLife, record: None });
    }
    if owner != LedgerOwner::Lost {
        backups::correct(&view, &mut decision);
        protection::correct(&view, &mut decision);
        lost_data::notice(&view, &mut decision);
        empty_database::correct(&view, &mut decision);
        annotations::answer(&view, &mut decision);
    }
    if owner == LedgerOwner::Holds {
        update::group::correct(&view, &mut decision);
        inspection::store(&view, &mut decision);
        capacity::store(&view, &mut decision);
    }
    // During an exchange, the template may not fit the files, and the pods are the command's to replace.
    let may_update = ledger.admit(Operation::Update, &observed.namespace, &observed.set.name, view.now).is_ok();
    let is_suspended = |scenario: &Scenario| !may_update && scenario.name == update::SCENARIO.name;
    for scenario in SCENARIOS.iter().filter(|scenario| owner != LedgerOwner::Lost && !is_suspended(scenario)) {
        for next in scenario.next(&view) {
            match next {
                Next::Wait { until } => decision.look_again(until),
                Next::Hold { until, reason, why } => {
                    decision.hold(scenario.name, reason, why);
                    until.into_iter().for_each(|at| decision.look_again(at));
                }
                Next::Step(step) if failover::holds_up(&view, scenario, &step) => {}
                Next::Step(step) if comes_later(&view, &step, &decision.steps) => {}
                Next::Step(step) => match locks.take(scenario, &step) {
                    Ok(()) => decision.steps.push(*step),
                    Err(why) => decision.hold(scenario.name, reason::WaitReason::HeldBy, why),
                },
            }
        }
    }
    if owner == LedgerOwner::Unclear {
        // Any write would assign the ledger to this StatefulSet, and then no person could answer the question any more.
        decision.steps.clear();
    }
    if let Some(why) = &observed.set.hold {
        // A Service must not keep selecting a pod by name.
        decision.upkeep = Upkeep { switches: decision.upkeep.switches, ..Upkeep::default() };
        decision.steps.retain(Step::is_bookkeeping);
        decision.hold("", reason::WaitReason::OnHold, why.clone());
        if restart::is_held_up(&view) {
            decision.holds.retain(|held| held.scenario != restart::SCENARIO.name);
            let why = "the whole cluster is down, and its pods cannot start while the StatefulSet is on hold".to_owned();
            decision.hold(restart::SCENARIO.name, reason::WaitReason::ClusterRestart, why);
        }
    }
    stuck::report(&view, &mut decision);
    exchange::correct(&view, &mut decision);
    decision
}

/// Whether an earlier step of this pass does to another pod what is done to one pod at a time. The next pass follows immediately, and decides about this pod
/// with the other one taken out, or while its hook runs.
fn comes_later(view: &View<'_>, step: &Step, earlier: &[Step]) -> bool {
    let is_second = |is: &dyn Fn(&Step) -> bool| is(step) && earlier.iter().any(is);
    is_second(&Step::takes_out) || is_second(&|step| turn::is_taken(view, step))
}
