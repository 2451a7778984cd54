//! What the simulated cluster does.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_objects::{Service, names};
use jiff::SignedDuration;
use serde_json::{Value, json};

use super::{
    ALL, CRASH, PRESSURE, REJOIN, What, alone, at_rest, budget, options, played, played_with, policy, runs, sentences, set, told,
};
use crate::simulation::measure::CrossedThreshold;
use crate::simulation::subject::Subject;
use crate::simulation::world::World;
use crate::simulation::{BEGINS, MAX_TIME, Options, Script, Simulation, simulate};

/// Something that happens after so many milliseconds.
type Event = (i64, fn(&mut World<'_>));

/// Events, and what is told about them first.
type Case<'c> = (&'c [Event], &'c [&'c str]);

/// Lets these events happen.
fn happen(world: &mut World<'_>, events: &[Event]) {
    for (at_ms, event) in events.iter().copied() {
        world.after(SignedDuration::from_millis(at_ms), event);
    }
    world.play(MAX_TIME);
}

#[test]
fn a_pod_that_is_deleted_or_lost_starts_nothing_more_and_a_lost_one_stays() {
    let policy = policy("hooks: {init: {command: [a]}}\n");
    let ends = |world: &mut World<'_>| world.ends(2, CRASH);
    let deleted = |world: &mut World<'_>| world.goes(2, None);
    let lost = |world: &mut World<'_>| world.node_lost(2);
    let rows: &[Case<'_>] = &[
        (
            &[(0, ends), (500, deleted)],
            &[
                "0 db-2 container db ends: Error, exit code 1",
                "0.5 db-2 the pod stops (Delete)",
                "1.5 db-2 the pod is gone",
                "1.5 db-2 the pod is created",
            ],
        ),
        (
            &[(0, deleted), (2500, deleted)],
            &[
                "0 db-2 the pod stops (Delete)",
                "1 db-2 the pod is gone",
                "1 db-2 the pod is created",
                "2.5 db-2 the pod stops (Delete)",
                "3.5 db-2 the pod is gone",
            ],
        ),
        (
            &[(0, deleted), (500, lost)],
            &[
                "0 db-2 the pod stops (Delete)",
                "0.5 db-2 its node no longer responds",
                "50.5 db-2 not ready: its node has not responded for 50 s",
                "600.5 db-2 its Node object is deleted, and the pod with it",
            ],
        ),
    ];
    for (events, expected) in rows {
        let mut world = at_rest(&policy, &[]);
        happen(&mut world, events);
        let told = sentences(&world.transcript.lines, &[What::Cluster]);
        assert_eq!(told[..expected.len()], **expected);
    }
}

#[test]
fn a_hook_ends_with_its_container_and_that_is_known_once_the_container_runs_again() {
    let policy = policy(
        "rules: [{name: pressure, when: {usage: memory, above: 85%}, do: [{run: throttle}]}]\n\
         tasks: {throttle: {command: [a], target: 'ordinal:0', timeout: 60s}}\n",
    );
    let mut world = at_rest(&policy, &[]);
    world.script.times.insert("tasks.throttle".to_owned(), Duration::from_secs(20));
    world.crossed = Some(CrossedThreshold::new(&policy.rules[0], vec![2], SignedDuration::from_mins(5)));
    // The second end is just before the runner is asked again.
    let ends = |world: &mut World<'_>| world.ends(0, CRASH);
    happen(&mut world, &[(0, |world| world.crosses(false)), (5000, ends), (6500, ends)]);
    let records = sentences(&world.transcript.lines, &[What::Record]);
    let ended = records.iter().find(|line| line.contains(" db-2 tasks.throttle ")).unwrap();
    assert!(ended.starts_with("19.001 ") && ended.contains("was interrupted"), "{records:#?}");
    assert_eq!(world.observed.pods[&0].containers["db"].restarts, 2);
}

#[test]
fn a_pod_whose_node_is_lost_loses_its_role_once_it_is_not_ready() {
    let options = Options { roles: vec![("primary".into(), vec![2])], ..options("node-lost") };
    let upkeep = told(&played(ALL, &options), &[What::Level]);
    assert_eq!(upkeep[0], "50 db-2 its role label is removed", "{upkeep:#?}");
}

#[test]
fn a_rollout_replaces_one_pod_after_the_other_even_if_pods_are_made_all_at_once() {
    let parallel = set(&json!({"spec": {"podManagementPolicy": "Parallel"}}));
    let report = played_with(&parallel, REJOIN, &options("rollout"), &[]).unwrap();
    assert_eq!(runs(&report), ["3 rejoin db-2 Updated", "7 rejoin db-1 Updated", "11 rejoin db-0 Updated"]);
}

#[test]
fn a_pod_that_is_not_ready_is_evicted_if_enough_others_are_or_its_budget_always_lets_it_go() {
    let policy = policy(REJOIN);
    let rows = [
        (json!({"maxUnavailable": 1}), true),
        (json!({"minAvailable": 3}), false),
        (json!({"minAvailable": 3, "unhealthyPodEvictionPolicy": "AlwaysAllow"}), true),
    ];
    for (spec, is_allowed) in rows {
        let mut world = at_rest(&policy, &[budget(spec.clone())]);
        world.ends(2, CRASH);
        assert_eq!(world.evict(2).is_ok(), is_allowed, "{spec}");
    }
}

#[test]
fn our_budget_follows_the_number_of_replicas() {
    let report = played(ALL, &Options { to: Some(5), ..options("scale-out") });
    let upkeep = told(&report, &[What::Level]);
    let budgets: Vec<_> = upkeep.iter().filter(|line| line.contains("PodDisruptionBudget")).collect();
    assert_eq!(budgets, ["0 - PodDisruptionBudget guardian-db is set to maxUnavailable: 2"]);
}

#[test]
fn a_set_without_volumes_is_simulated_too() {
    let without = set(&json!({"spec": {"volumeClaimTemplates": null}}));
    assert_eq!(runs(&played_with(&without, REJOIN, &options("crash"), &[]).unwrap()), ["1 rejoin db-2 Crash"]);
}

#[test]
fn of_the_given_services_those_that_select_the_pods_take_part_and_missing_ones_are_believed() {
    let policy = policy(&PRESSURE.replace("[clients]", "[clients, missing]"));
    let service = |name: &str, spec: Value| Service::from_json(json!({"metadata": {"name": name}, "spec": spec}));
    let services = [
        service("clients", json!({"selector": {"app": "db"}})),
        service("serving", json!({"selector": {"app": "db", (names::SERVING): "true"}})),
        service("headless", json!({"selector": {"app": "db"}, "clusterIP": "None"})),
        service("early", json!({"selector": {"app": "db"}, "publishNotReadyAddresses": true})),
        service("db", json!({"selector": {"app": "db"}})),
        service("elsewhere", json!({"selector": {"app": "web"}})),
        service("external", json!({})),
    ];
    let set = set(&json!({}));
    let simulation = Simulation { services: &services, ..alone(&set, &policy) };
    let subject = Subject::read(&set, None, BEGINS.parse().unwrap()).unwrap().among(&simulation);
    let found: Vec<_> = subject.services.iter().map(|found| (found.name.as_str(), found.asks, found.names_pods)).collect();
    let expected = [
        ("clients", false, false),
        ("serving", true, false),
        ("headless", false, true),
        ("early", false, true),
        ("db", false, true),
        ("missing", false, false),
    ];
    assert_eq!((found.as_slice(), subject.believed.as_slice()), (expected.as_slice(), ["missing".to_owned()].as_slice()));
}

#[test]
fn the_only_pod_with_the_role_that_a_service_selects_is_not_shed() {
    let policy = policy(&format!("role: {{command: [role]}}\n{PRESSURE}"));
    let selector = json!({"app": "db", (names::ROLE): "primary"});
    let services = [Service::from_json(json!({"metadata": {"name": "clients"}, "spec": {"selector": selector}}))];
    let options = Options { pods: vec!["0".into()], roles: vec![("primary".into(), vec![0])], ..options("rule:pressure") };
    let set = set(&json!({}));
    let simulation = Simulation { services: &services, ..alone(&set, &policy) };
    let upkeep = told(&simulate(&simulation, &options).unwrap(), &[What::Level]);
    assert!(!upkeep.iter().any(|line| line.contains("no new connections")), "{upkeep:?}");
}

#[test]
fn a_budget_for_two_sets_counts_the_pods_of_both() {
    let policy = policy(REJOIN);
    let (set, mut other) = (set(&json!({})), set(&json!({"metadata": {"name": "eb"}})));
    let budgets = [budget(json!({"minAvailable": 4}))];
    for (replicas, is_drained) in [(3, true), (1, false)] {
        other.declared_replicas_mut().set(replicas);
        let others = std::slice::from_ref(&other);
        let report = simulate(&Simulation { budgets: &budgets, others, ..alone(&set, &policy) }, &options("drain")).unwrap();
        assert_eq!(report.is_quiet(), is_drained, "{:?}", told(&report, &[What::Cluster]));
    }
}

#[test]
fn a_pre_stop_hook_ends_with_the_grace_period_and_does_not_run_beside_a_handler_that_stays() {
    let hook = "hooks: {preStop: {command: [save], timeout: 120s}}";
    let takes = |seconds| BTreeMap::from([("preStop".to_owned(), Duration::from_secs(seconds))]);
    let stopped = |pod: Value, seconds| {
        let script = Script { times: takes(seconds), fails: BTreeMap::new() };
        let set = set(&json!({"spec": {"template": {"spec": pod}}}));
        let report = played_with(&set, hook, &Options { script, ..options("delete") }, &[]).unwrap();
        told(&report, &[What::Cluster]).into_iter().filter(|line| line.contains("preStop")).collect::<Vec<_>>().join("\n")
    };
    let long = json!({"terminationGracePeriodSeconds": 130});
    assert!(stopped(long, 100).contains("preStop succeeded after 100"));
    let cut = stopped(json!({"terminationGracePeriodSeconds": 30}), 100);
    assert!(cut.contains("timeout 30 s") && !cut.contains("succeeded"), "{cut}");
    let own = json!({"containers": [{"name": "db", "lifecycle": {"preStop": {"httpGet": {"port": 80}}}}]});
    assert_eq!(stopped(own, 1), "");
}

#[test]
fn a_replica_takes_over_from_a_primary_without_power_which_comes_back_as_a_replica() {
    let text = "role: {command: [role], every: 2s}\nhooks: {rejoin: {command: [follow]}, fence: {command: [let-go], target: all}, \
                failover: {command: [take-over]}}";
    let options = Options { positions: vec![("2".to_owned(), "data 9".to_owned())], ..options("failover") };
    let report = played_with(&set(&json!({"spec": {"podManagementPolicy": "Parallel"}})), text, &options, &[]).unwrap();
    let runs = report.lines.iter().filter(|line| line.what == What::Run);
    let runs: Vec<String> = runs.filter_map(|line| Some(format!("{} {}", line.hook.as_ref()?, line.pod.as_ref()?))).collect();
    assert_eq!(runs[..6], ["fence db-1", "fence db-2", "fence db-1", "fence db-2", "failover db-2", "rejoin db-1"]);
    assert_eq!((runs.last().map(String::as_str), report.holds.len()), (Some("rejoin db-0"), 0));
}
