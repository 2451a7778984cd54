//! What a failover does not wait for, and how a loop of failovers slows down.

use guardian_ledger::Run;
use guardian_objects::switching::Switch;
use guardian_policy::reason::WaitReason;
use jiff::SignedDuration;

use super::cluster;
use crate::Service;
use crate::driver::repeats::PROMOTIONS_COUNT;
use crate::tests::example::Example;

fn in_a_switchover(example: &mut Example) {
    let run = Run { hook: "switchover".to_owned(), claimed: example.now, ..Run::default() };
    example.ledger.state.runs.insert("switchover-1".to_owned(), run);
}

fn terminating(example: &mut Example) {
    example.observed.pods.get_mut(&0).unwrap().deleted = Some(example.now + SignedDuration::from_secs(100));
}

fn count(runs: &[String], hook: &str) -> usize {
    runs.iter().filter(|run| run.starts_with(hook)).count()
}

#[test]
fn a_switchover_or_a_shutdown_delays_the_failover_only_while_the_primary_is_reached() {
    for explains in [in_a_switchover, terminating] {
        for (is_reached, seconds) in [(true, 100), (false, 15)] {
            let mut example = cluster(3, "after: 15s");
            explains(&mut example);
            if is_reached {
                example.falls_silent(0);
            } else {
                example.is_cut_off(0);
            }
            assert_eq!([count(&example.after(seconds - 1), "fence"), count(&example.after(1), "fence")], [0, 2]);
        }
    }
}

#[test]
fn only_the_replicas_without_a_proof_are_asked_again() {
    type Happens = fn(&mut Example);
    let rows: [(Happens, &str, usize); 4] =
        [(|_| {}, "fenced\n", 0), (|_| {}, "", 1), (in_a_switchover, "fenced\n", 2), (terminating, "fenced\n", 2)];
    for (happens, second, again) in rows {
        let mut example = cluster(3, "after: 30s");
        happens(&mut example);
        example.is_cut_off(0);
        example.after(30);
        example.prints([(1, "fenced\none 9".to_owned()), (2, format!("{second}one 9"))]);
        let runs = example.after(0);
        assert_eq!((count(&runs, "fence") - 2, count(&runs, "failover")), (again, usize::from(again == 0)));
        assert!(example.is_stopped(0) && example.observed.pods[&0].role.is_none());
    }
}

#[test]
fn no_failover_begins_while_a_service_selects_the_primary_by_name() {
    let mut example = cluster(3, "after: 30s");
    let switch = Some(Switch { role: "primary".to_owned(), pod: "redis-0".to_owned(), since: example.now });
    example.observed.services.push(Service { selects: true, switch, ..Service::default() });
    example.falls_silent(0);
    assert_eq!((example.after(30).len(), example.decide().upkeep.switches[0].to.clone()), (0, None));
    example.observed.services[0].switch = None;
    assert_eq!(count(&example.after(0), "fence"), 2);
}

#[test]
fn the_pause_before_a_pod_is_promoted_again_doubles_up_to_four_minutes_and_is_forgotten() {
    let mut example = cluster(2, "after: 10s");
    let promotions = |example: &mut Example, pauses: &[i64]| {
        for pause in pauses {
            example.ledger.state.spend("failover/redis-1", PROMOTIONS_COUNT, example.now);
            let mut lost = example.clone();
            lost.claims(0, Some(7));
            lost.falls_silent(0);
            assert_eq!((lost.after(pause - 1).len(), lost.held_by().contains(&WaitReason::NoFailover)), (0, true), "{pause}");
            assert_eq!(lost.after(1), ["fence redis-1"], "{pause}");
            example.later(*pause);
        }
    };
    promotions(&mut example, &[30, 60, 120, 240, 240, 240, 240, 240]);
    example.later(900);
    promotions(&mut example, &[30]);
}
