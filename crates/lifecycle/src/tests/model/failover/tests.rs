use std::collections::BTreeSet;
use std::time::Instant;

use stateright::{Checker as _, HasDiscoveries, Model as _};

use super::{Action, BACK, Broken, ENDS, FEW, Failing, Fault, HEARD, KEPT, ONE, TAKES_OVER};

const CRASH: Fault = Fault::Crashes(0);
const POWER_CUT: Fault = Fault::Cut { nodes: 0b001, from_api: true, from_others: true };
/// Only the way to the API server is cut, as if the kubelet had died.
const KUBELET: Fault = Fault::Cut { nodes: 0b001, from_api: true, from_others: false };
/// The primary takes one replica with it.
const SHARED_NODE: Fault = Fault::Cut { nodes: 0b101, from_api: true, from_others: true };
const ISOLATED: Fault = Fault::Cut { nodes: 0b001, from_api: false, from_others: true };
const REPLICA_CUT: Fault = Fault::Cut { nodes: 0b010, from_api: true, from_others: true };

/// How the primary is lost, or seems to be.
const FIRST: [Fault; 6] = [CRASH, POWER_CUT, KUBELET, SHARED_NODE, ISOLATED, Fault::Mutes(0)];

/// Explores the whole model, expects no violation, and prints in one line what was explored.
fn explore(name: &str, model: Failing) {
    let began = Instant::now();
    let checker = model.checker().finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join();
    let mut found = checker.discoveries();
    for property in [ONE, KEPT, HEARD, FEW, ENDS, BACK] {
        if let Some(path) = found.remove(property) {
            let last = path.last_state().clone();
            panic!("{name}: not {property:?}: {}\n{last:?}", told(&path.into_actions()));
        }
    }
    assert!(found.contains_key(TAKES_OVER), "{name}: no pod ever takes over");
    let (states, steps, depth) = (checker.unique_state_count(), checker.state_count(), checker.max_depth());
    println!("| {name} | {states} | {steps} | {depth} | {:.1} s |", began.elapsed().as_secs_f32());
}

/// Whether fewer cases are wanted, as of the sweeps in `make test`.
fn is_quick() -> bool {
    std::env::var_os("SWEEP_ONE_IN").is_some()
}

fn told(actions: &[Action]) -> String {
    actions.iter().map(|action| format!("\n  {action:?}")).collect()
}

#[test]
fn however_the_primary_is_lost_one_pod_takes_over_with_every_write_or_none_does() {
    let faults = if is_quick() { &FIRST[..1] } else { &FIRST };
    explore("a lost primary", Failing::new(true, vec![faults.to_vec()], None));
}

#[test]
fn the_proof_may_also_come_from_a_second_run_of_fence() {
    let model = Failing::new(true, vec![vec![CRASH, POWER_CUT]], None);
    explore("two runs of fence", Failing { proves_at_once: false, ..model });
}

#[test]
fn a_failover_may_begin_before_the_kubelet_has_noticed_the_crash() {
    explore("an unnoticed crash", Failing::new(true, vec![vec![Fault::CrashesUnnoticed]], None));
}

#[test]
fn without_synchronous_replication_a_failover_may_begin_before_the_kubelet_has_noticed_the_crash() {
    explore("an unnoticed crash, asynchronous", Failing::new(false, vec![vec![Fault::CrashesUnnoticed]], None));
}

#[test]
fn a_switchover_on_a_lost_node_that_comes_back_makes_no_second_primary() {
    explore("a switchover first", Failing::new(true, vec![vec![Fault::HandsOver(2)], vec![POWER_CUT]], None));
}

#[test]
fn a_script_that_was_killed_and_takes_effect_later_makes_no_second_primary() {
    explore("a killed failover", Failing::new(true, vec![vec![CRASH], vec![Fault::Killed]], None));
}

#[test]
fn without_synchronous_replication_a_pod_takes_over_only_from_one_that_has_stopped() {
    explore("asynchronous", Failing::new(false, vec![vec![CRASH, POWER_CUT]], None));
}

#[test]
fn a_scale_in_before_the_loss_of_the_primary_loses_no_write() {
    explore("a scale-in first", Failing::new(true, vec![vec![Fault::ScaledIn], vec![CRASH]], None));
}

#[test]
fn a_replica_that_cannot_report_its_position_loses_no_write() {
    explore("no position", Failing::new(true, vec![vec![CRASH], vec![Fault::Forgets(2)]], None));
}

#[test]
fn with_ordered_pods_a_killed_script_ends_in_a_failover_or_a_hold_names_the_way_out() {
    explore("OrderedReady, then Killed", Failing::new(true, vec![vec![CRASH], vec![Fault::Killed]], None).ordered());
}

#[test]
fn with_ordered_pods_a_replica_that_goes_meanwhile_comes_back_or_a_hold_names_the_way_out() {
    explore("OrderedReady, then Deleted(1)", Failing::new(true, vec![vec![CRASH], vec![Fault::Deleted(1)]], None).ordered());
}

#[test]
#[ignore = "takes minutes: `make model`"]
fn with_ordered_pods_however_the_primary_is_lost() {
    let second = vec![Fault::Killed, Fault::Deleted(1)];
    explore("OrderedReady", Failing::new(true, vec![FIRST.to_vec(), second], None).ordered());
}

/// A test for each fault that comes while the primary is replaced, so that they share the processors.
macro_rules! in_the_middle {
    ($($name:ident: $second:expr,)*) => {$(
        #[test]
        #[ignore = "takes minutes: `make model`"]
        fn $name() {
            explore(&format!("a lost primary, then {:?}", $second), Failing::new(true, vec![FIRST.to_vec(), vec![$second]], None));
        }
    )*};
}

in_the_middle! {
    also_if_the_script_is_killed: Fault::Killed,
    also_if_the_object_of_its_pod_vanishes: Fault::Vanishes(0),
    also_if_a_person_promotes_a_replica: Fault::Promotes(2),
    also_if_the_database_fails_over_by_itself: Fault::Elects(2),
    also_if_its_pod_is_drained_or_updated: Fault::Deleted(0),
    also_if_a_replica_is_drained_or_updated: Fault::Deleted(1),
    also_if_the_controller_dies: Fault::Dies,
    also_if_the_candidate_crashes: Fault::Crashes(1),
    also_if_the_other_replica_crashes: Fault::Crashes(2),
    also_if_a_replica_is_cut_off: REPLICA_CUT,
    also_if_its_node_is_lost_later: POWER_CUT,
    also_if_a_replica_is_silent: Fault::Mutes(1),
    also_if_requests_come_late: Fault::Delay,
    also_if_a_second_controller_has_a_stale_view: Fault::Freezes,
}

/// Asserts that the model violates the property when one of the rules of a failover is taken out.
fn assert_found(broken: Broken, is_synchronous: bool, faults: Vec<Vec<Fault>>, property: &'static str) {
    let checker = Failing::new(is_synchronous, faults, Some(broken)).checker();
    let checker = checker.finish_when(HasDiscoveries::AnyOf(BTreeSet::from([property]))).spawn_dfs().join();
    assert!(checker.discovery(property).is_some(), "{broken:?}: {property:?} held in all of {}", checker.unique_state_count());
}

/// A test for each rule that is taken out.
macro_rules! taken_out {
    ($($name:ident: $broken:expr, $is_synchronous:expr, $faults:expr, $property:expr;)*) => {$(
        #[test]
        fn $name() {
            assert_found($broken, $is_synchronous, $faults, $property);
        }
    )*};
}

mod one_fault_reveals_the_missing_rule {
    use super::*;

    taken_out! {
        everybody: Broken::Everybody, true, vec![vec![SHARED_NODE]], ONE;
        question: Broken::Question, true, vec![vec![KUBELET]], HEARD;
        gate: Broken::Gate, false, vec![vec![CRASH]], ONE;
        proof: Broken::Proof, false, vec![vec![POWER_CUT]], ONE;
        early_proof: Broken::EarlyProof, false, vec![vec![POWER_CUT]], ONE;
        label: Broken::Label, true, vec![vec![POWER_CUT]], ONE;
        comeback: Broken::Comeback, true, vec![vec![CRASH]], FEW;
    }
}

mod two_faults_reveal_the_missing_rule {
    use super::*;

    taken_out! {
        cut_off: Broken::CutOff, true, vec![vec![ISOLATED], vec![Fault::Mutes(0)]], KEPT;
        disproof: Broken::Disproof, true, vec![vec![CRASH], vec![Fault::Killed]], ONE;
        opening: Broken::Opening, true, vec![vec![CRASH], vec![Fault::Crashes(1)]], ENDS;
        meanwhile: Broken::Meanwhile, true, vec![vec![ISOLATED], vec![Fault::Mutes(0)]], KEPT;
        waiting: Broken::Waiting, true, vec![vec![CRASH], vec![Fault::Killed]], BACK;
        leave: Broken::Leave, true, vec![vec![Fault::ScaledIn], vec![CRASH]], KEPT;
        successor: Broken::Successor, true, vec![vec![Fault::HandsOver(2)], vec![POWER_CUT]], ONE;
        position: Broken::Position, true, vec![vec![Fault::Forgets(2)], vec![CRASH]], KEPT;
    }
}
