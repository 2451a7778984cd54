//! What a report says.

use std::time::Duration;

use super::{ALL, PRESSURE, REJOIN, What, failing, options, played, runs, told};
use crate::simulation::{Fails, Options};

#[test]
fn a_report_states_what_its_scenario_assumes_in_figures() {
    let pressure = Options { lasts: Some(Duration::from_secs(20)), ..options("rule:pressure") };
    let rows: &[(&str, Options, &str)] = &[
        (ALL, options("crash"), "no hook is executed: each succeeds after 0.5 s, unless --fail or --hook-time say otherwise"),
        (ALL, options("crash"), "db-0 has the role primary at the start, unless --role says otherwise"),
        (
            ALL,
            options("crash"),
            "a role stays with its pod, and with the pod's replacement, unless switchover moves it: the application does not \
             fail over by itself",
        ),
        (
            REJOIN,
            options("node-lost"),
            "the pods of a node that does not respond become not ready after 50 s, are evicted 300 s later, and are deleted with \
             the Node object after 600 s",
        ),
        (
            REJOIN,
            options("zone-outage"),
            "the nodes are back after 120 s, before their pods are evicted; a pod becomes not ready when its node has not \
             responded for 50 s",
        ),
        (
            PRESSURE,
            pressure,
            "the value of the rule is measured every 5 s, and stays beyond its threshold for 20 s (--lasts), whatever is done \
             about it",
        ),
    ];
    for (text, options, expected) in rows {
        let stated = played(text, options).assumptions;
        assert!(stated.iter().any(|line| line == expected), "{expected}\n{stated:#?}");
    }
}

#[test]
fn the_start_of_a_hook_is_told_with_its_attempt_and_with_the_pod_that_it_is_about() {
    let again = played(REJOIN, &failing("crash", &[("rejoin", Fails::Times(1))]));
    let expected = [
        "1 db-2 rejoin starts: Crash, attempt 1 of 3, timeout 30 s",
        "6.5 db-2 rejoin starts: Crash, attempt 2 of 3, timeout 30 s",
    ];
    assert_eq!(told(&again, &[What::Run]), expected);
    let attempts = again.lines.iter().filter(|line| line.what == What::Run).map(|line| line.attempt);
    assert_eq!(attempts.collect::<Vec<_>>(), [Some(1), Some(2)]);

    let fenced = played("hooks: {fence: {command: [a]}}\n", &options("node-lost"));
    let expected = "385 db-0 fence starts: NodeLost, about db-2, attempt 1 of 1, timeout 30 s";
    assert_eq!(told(&fenced, &[What::Run]), [expected]);
}

#[test]
fn a_failure_is_forgotten_once_the_same_hook_succeeds_in_the_same_pod() {
    let twice = Options { times: Some(2), ..failing("crash", &[("rejoin", Fails::Times(3))]) };
    let report = played(REJOIN, &twice);
    assert_eq!((runs(&report).len(), report.is_quiet()), (5, true), "{:#?}", report.failed);
}

#[test]
fn all_pods_are_ready_since_the_last_one_is_back_and_no_surplus_one_is_left() {
    let rows = [("crash", 2000), ("scale-in", 1000)];
    for (scenario, expected) in rows {
        assert_eq!(played(REJOIN, &options(scenario)).all_ready_at_ms, Some(expected), "{scenario}");
    }
}

#[test]
fn without_named_pods_an_outage_hits_the_upper_half_and_a_drain_the_holder_of_the_role() {
    let outage = played(REJOIN, &Options { replicas: Some(4), ..options("zone-outage") });
    let lost = told(&outage, &[What::Cluster]).into_iter().filter(|line| line.ends_with("its node no longer responds"));
    assert_eq!(lost.collect::<Vec<_>>(), ["2", "3"].map(|n| format!("0 db-{n} its node no longer responds")));

    let drained = played(ALL, &Options { roles: vec![("primary".into(), vec![2])], ..options("drain") });
    assert_eq!(runs(&drained)[0], "0 switchover db-2 Drained");
}
