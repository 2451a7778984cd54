use std::collections::BTreeSet;
use std::time::Instant;

use guardian_policy::Quorum;
use stateright::{Checker, CheckerBuilder, HasDiscoveries, Model as _};

use super::happens::{Action, Faults};
use super::world::{Book, Condition};
use super::{ALONE, ANSWERED, Broken, CLAIMED, Guarding, JOINED, LEFT, NEWEST, ONCE, ONE_SEED, OVER, QUORUM, SEEDED};
use crate::tests::example::policy_with;

const REJOIN: &str = "rejoin: {command: [rejoin], timeout: 30s, retries: 1, backoff: 5s}";
const RECREATE: &str = "rejoin: {command: [rejoin], timeout: 30s, retries: 0, onFailure: recreate}";
/// A hook that runs in another pod than the one that it is about, if there is one.
const ON_PEERS: &str = "postMortem: {command: [look], timeout: 30s, retries: 0, target: any}, \
    rejoin: {command: [rejoin], timeout: 30s, retries: 0}";
const BOOTSTRAP: &str =
    "bootstrap: {command: [make], timeout: 30s, retries: 0}, join: {command: [join], timeout: 30s, retries: 0}";
const JOIN: &str = "join: {command: [join], timeout: 30s, retries: 0}, rejoin: {command: [rejoin], timeout: 30s, retries: 0}";

const LEAVE: &str = "leave: {command: [leave], timeout: 30s, retries: 1, backoff: 5s, target: any}, \
    rejoin: {command: [rejoin], timeout: 30s, retries: 0}";

/// Pods wait in their init containers until one is chosen to start first.
const RESTART: &str = "position: {command: [say], timeout: 30s}, restart: {command: [seed], timeout: 30s}";

fn at_rest(hooks: &str, controllers: usize, faults: Faults) -> Guarding {
    Guarding::new(policy_with(hooks), controllers, faults).at_rest()
}

fn new(hooks: &str, controllers: usize, faults: Faults) -> Guarding {
    Guarding::new(policy_with(hooks), controllers, faults)
}

/// Steps after which an exploration ends, because the end of the largest world is not known.
const MOST: usize = 20_000_000;

/// Explores the whole model, expects no violation, and prints in one line what was explored.
fn explore(name: &str, model: Guarding) {
    let (began, faults) = (Instant::now(), model.first.left);
    let checker = model.checker().finish_when(HasDiscoveries::AnyFailures).target_state_count(MOST).spawn_dfs().join();
    let mut found = checker.discoveries();
    for property in [ONCE, JOINED, ALONE, QUORUM, LEFT, SEEDED, CLAIMED, ONE_SEED, NEWEST, ANSWERED] {
        if let Some(path) = found.remove(property) {
            panic!("{name}: not {property:?}: {}", told(&path.into_actions()));
        }
    }
    assert!(found.contains_key(OVER), "{name}: the end of it was not explored");
    let (states, steps, depth) = (checker.unique_state_count(), checker.state_count(), checker.max_depth());
    let part = if steps < MOST { "" } else { " (a part of it)" };
    println!("| {name}{part} | {states} | {steps} | {depth} | {:.1} s | {faults:?} |", began.elapsed().as_secs_f32());
}

/// Explores until the property is violated.
fn until_broken(model: Guarding, property: &'static str) -> CheckerBuilder<Guarding> {
    model.checker().finish_when(HasDiscoveries::AnyOf(BTreeSet::from([property])))
}

/// Asserts that a violation of the property is found.
fn assert_found(checker: impl Checker<Guarding>, property: &'static str) {
    let checker = checker.join();
    let path =
        checker.discovery(property).unwrap_or_else(|| panic!("{property:?} held in all of {}", checker.unique_state_count()));
    println!("not {property:?}: {}", told(&path.into_actions()));
}

fn told(actions: &[Action]) -> String {
    actions.iter().map(|action| format!("\n  {action:?}")).collect()
}

const NONE: Faults = Faults::NONE;
const ONE_OF_THREE: Faults = Faults { all: 2, stops: 1, failures: 1, losses: 1, ..NONE };
const STOPS_AND_FAILURES: Faults = Faults { all: 4, stops: 2, failures: 2, ..NONE };
const ONE_OF_ALL: Faults = Faults { all: 1, stops: 1, deletions: 1, failures: 1, losses: 1, delays: 1, volumes: 1, lies: 1 };

/// This number of faults of the pods and the controllers.
const fn any(all: u8) -> Faults {
    Faults { all, stops: all, deletions: all, failures: all, losses: all, delays: 1, ..NONE }
}

fn with_budget(mut model: Guarding) -> Guarding {
    model.has_budget = true;
    model
}

/// Two tests for each model: one with its own faults, and one with the faults that `make model` explores.
macro_rules! worlds {
    ($($name:ident: $model:expr, $more:expr;)*) => {$(
        mod $name {
            use super::*;

            #[test]
            fn keeps_every_promise_whatever_the_order() {
                explore(stringify!($name), $model);
            }

            #[test]
            #[ignore = "takes minutes: `make model`"]
            fn keeps_every_promise_with_more_faults() {
                let mut model = $model;
                model.first.left = $more;
                explore(stringify!($name), model);
            }
        }
    )*};
}

/// Nothing is started twice, and everything is answered in the end.
mod running {
    use super::*;

    worlds! {
        rejoin: at_rest(REJOIN, 1, any(2)), any(3);
        rejoin_with_two_controllers: at_rest(REJOIN, 2, ONE_OF_THREE), any(2);
        post_mortem_by_a_peer_with_two_controllers: at_rest(ON_PEERS, 2, any(1)), ONE_OF_THREE;
        recreate: at_rest(RECREATE, 1, STOPS_AND_FAILURES), Faults { deletions: 1, losses: 1, delays: 1, ..STOPS_AND_FAILURES };
        recreate_with_two_controllers_and_a_budget:
            with_budget(at_rest(RECREATE, 2, Faults { all: 2, stops: 1, failures: 1, ..NONE })), Faults { all: 2, ..STOPS_AND_FAILURES };
        bootstrap_and_join_with_two_controllers: new(BOOTSTRAP, 2, NONE), any(1);
        join_and_rejoin: new(JOIN, 1, Faults { all: 1, stops: 1, ..NONE }), ONE_OF_THREE;
    }
}

/// After all pods were lost at once, one pod starts the cluster, and has the newest data.
mod fallen {
    use super::*;

    worlds! {
        all_pods_deleted: at_rest(RESTART, 1, Faults { stops: 0, deletions: 0, ..ONE_OF_ALL }).fallen(Condition::Gone), ONE_OF_ALL;
        power_cut: at_rest(RESTART, 1, Faults { all: 1, delays: 1, ..NONE }).fallen(Condition::Dark), ONE_OF_ALL;
    }
}

/// The pod that leaves, or another one, may fail meanwhile.
#[test]
fn a_pod_is_removed_only_after_its_member_has_left_whatever_fails() {
    explore("a member leaves, one controller", at_rest(LEAVE, 1, any(1)).scaled_in());
    explore("a member leaves, two controllers", at_rest(LEAVE, 2, NONE).scaled_in());
}

#[test]
#[ignore = "takes minutes: `make model`"]
fn two_controllers_let_a_member_leave_and_choose_one_pod_to_start_first() {
    explore("a member leaves, two controllers", at_rest(LEAVE, 2, Faults { all: 1, stops: 1, ..NONE }).scaled_in());
    let asked = at_rest(RESTART, 1, NONE).fallen(Condition::Gone).asked(2);
    explore("who starts first, two controllers", asked);
    let chosen = at_rest(RESTART, 1, Faults { all: 1, stops: 1, ..NONE }).fallen(Condition::Gone).chosen();
    explore("two controllers tell who was chosen", chosen);
}

/// The model with this promise broken.
fn broken(mut model: Guarding, how: Broken) -> Guarding {
    model.broken = Some(how);
    model
}

#[test]
fn a_runner_that_starts_whatever_it_is_asked_is_found() {
    let model = at_rest(REJOIN, 1, Faults { all: 2, stops: 1, losses: 1, ..NONE });
    assert_found(until_broken(broken(model, Broken::Claims), ONCE).spawn_dfs(), ONCE);
}

#[test]
fn a_ledger_that_is_written_whoever_wrote_it_meanwhile_is_found() {
    let faults = Faults { all: 2, stops: 2, ..NONE };
    let [on_peers, rejoin] = [ON_PEERS, REJOIN].map(|hooks| broken(at_rest(hooks, 2, faults), Broken::Versions));
    assert_found(until_broken(on_peers, ONCE).spawn_bfs(), ONCE);
    assert_found(until_broken(rejoin, ALONE).spawn_bfs(), ALONE);
}

/// The model of a restart of all pods after which one volume may be lost.
fn restart() -> Guarding {
    at_rest(RESTART, 1, Faults { all: 1, volumes: 1, ..NONE }).fallen(Condition::Gone)
}

#[test]
fn a_controller_that_lets_everybody_in_is_found() {
    assert_found(until_broken(broken(restart(), Broken::Doors), SEEDED).spawn_dfs(), SEEDED);
}

/// Two controllers let the first one in. It starts, ends, and waits again before the second one's message arrives.
#[test]
fn a_runner_that_hears_what_was_for_an_earlier_container_is_found() {
    let model = at_rest(RESTART, 1, Faults { all: 1, stops: 1, ..NONE }).fallen(Condition::Gone);
    assert_found(until_broken(broken(model, Broken::Lives).chosen(), SEEDED).spawn_bfs(), SEEDED);
}

#[test]
fn a_controller_that_lets_pods_in_before_their_volumes_are_seen_is_found() {
    assert_found(until_broken(broken(restart(), Broken::Volumes), CLAIMED).spawn_dfs(), CLAIMED);
}

#[test]
fn somebody_who_leaves_out_the_newest_data_is_found() {
    let mut model = restart();
    let mut state = (*model.first.book.state).clone();
    state.restart.get_or_insert_default().without.insert(1);
    model.first.book = Book::new(&state);
    assert_found(until_broken(model, NEWEST).spawn_dfs(), NEWEST);
}

#[test]
fn a_pod_that_still_believes_to_be_the_first_one_is_found() {
    let mut model = restart();
    model.first.data[0].is_first = true;
    assert_found(until_broken(model, ONE_SEED).spawn_dfs(), ONE_SEED);
}

#[test]
fn a_controller_that_sees_nothing_is_found() {
    let model = at_rest(REJOIN, 1, Faults { all: 1, stops: 1, ..NONE });
    assert_found(until_broken(broken(model, Broken::Watches), ANSWERED).spawn_dfs(), ANSWERED);
}

#[test]
fn a_ledger_that_forgets_which_join_has_not_succeeded_is_found() {
    let model = new(JOIN, 1, Faults { all: 1, stops: 1, ..NONE });
    assert_found(until_broken(broken(model, Broken::Unfinished), JOINED).spawn_dfs(), JOINED);
}

#[test]
fn a_policy_that_protects_too_few_is_found() {
    let mut model = at_rest(RECREATE, 1, Faults { all: 4, stops: 2, failures: 2, ..NONE });
    model.policy.protect.quorum = Some(Quorum::Number(1));
    assert_found(until_broken(model, QUORUM).spawn_dfs(), QUORUM);
}
