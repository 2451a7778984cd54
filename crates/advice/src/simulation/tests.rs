mod causes;
mod cluster;
mod ends;
mod resizes;
mod told;
mod values;
mod wrong;

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_objects::{DisruptionBudget, StatefulSet, names};
use guardian_policy::{API_VERSION, KIND, Policy};
use jiff::SignedDuration;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::assumptions::MAX_TIME;
use super::options::BEGINS;
use super::participants::Participants;
use super::subject::Subject;
use super::world::{End, World};
use super::{Ended, Fails, Line, Options, Report, Scenario, Script, Simulation, SimulationError, What, simulate};

/// Hooks for every event.
const ALL: &str = "\
role: {command: [role]}
protect: {quorum: majority, disruptionBudget: true}
hooks:
  init: {command: [init]}
  bootstrap: {command: [bootstrap]}
  join: {command: [join]}
  rejoin: {command: [rejoin], timeout: 30s, retries: 2, backoff: 5s}
  postMortem: {command: [look]}
  switchover: {command: [move], target: 'role:primary'}
  preStop: {command: [stop]}
";

const REJOIN: &str = "hooks: {rejoin: {command: [rejoin], timeout: 30s, retries: 2, backoff: 5s}}\n";

fn policy(text: &str) -> Policy {
    let text = format!("apiVersion: {API_VERSION}\nkind: {KIND}\n{text}");
    guardian_policy::parse("db", &BTreeMap::from([(names::POLICY_KEY.to_owned(), text)])).unwrap()
}

/// An admitted StatefulSet with three replicas. `changes` are merged into it.
fn set(changes: &Value) -> StatefulSet {
    let mut set = json!({
        "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"},
        "spec": {
            "replicas": 3, "serviceName": "db",
            "template": {"metadata": {"labels": {"app": "db", (names::SERVING): "true"}}, "spec": {"containers": [{"name": "db"}]}},
            "volumeClaimTemplates": [{"metadata": {"name": "data"}}],
        },
    });
    json_patch::merge(&mut set, changes);
    StatefulSet::from_json(set)
}

fn options(scenario: &str) -> Options {
    Options::new(scenario.parse().unwrap())
}

fn failing(scenario: &str, fails: &[(&str, Fails)]) -> Options {
    let fails = fails.iter().map(|(hook, fails)| ((*hook).to_owned(), *fails)).collect();
    Options { script: Script { fails, times: BTreeMap::new() }, ..options(scenario) }
}

/// Nothing but a StatefulSet and its policy.
const fn alone<'a>(set: &'a StatefulSet, policy: &'a Policy) -> Simulation<'a> {
    Simulation { set, namespace: "shop", policy, services: &[], budgets: &[], others: &[] }
}

fn played_with(
    set: &StatefulSet,
    text: &str,
    options: &Options,
    budgets: &[DisruptionBudget],
) -> Result<Report, SimulationError> {
    simulate(&Simulation { budgets, ..alone(set, &policy(text)) }, options)
}

fn played(text: &str, options: &Options) -> Report {
    played_with(&set(&json!({})), text, options, &[]).unwrap()
}

/// A PodDisruptionBudget of the user for the pods of the StatefulSet.
fn budget(mut spec: Value) -> DisruptionBudget {
    spec["selector"] = json!({"matchLabels": {"app": "db"}});
    DisruptionBudget::from_json(json!({"kind": "PodDisruptionBudget", "metadata": {"name": "theirs"}, "spec": spec}))
}

/// The cluster after the start of the StatefulSet, with these PodDisruptionBudgets.
fn at_rest<'p>(policy: &'p Policy, budgets: &[DisruptionBudget]) -> World<'p> {
    let (set, begins) = (set(&json!({})), BEGINS.parse().unwrap());
    let subject = Subject::read(&set, None, begins).unwrap().among(&Simulation { budgets, ..alone(&set, policy) });
    let participants = Participants::new(&options("crash"), &subject, policy).unwrap();
    let mut world = World::new(policy, subject, "shop", participants.claims);
    world.come_to_rest(begins + SignedDuration::from_hours(24)).unwrap();
    world
}

/// The lines of these kinds: `second pod message`.
fn told(report: &Report, kinds: &[What]) -> Vec<String> {
    sentences(&report.lines, kinds)
}

fn sentences(lines: &[Line], kinds: &[What]) -> Vec<String> {
    let lines = lines.iter().filter(|line| kinds.contains(&line.what));
    let told = lines.map(|line| {
        let pod = line.pod.as_deref().unwrap_or("-");
        format!("{} {pod} {}", line.at_ms as f64 / 1000.0, line.sentence())
    });
    told.collect()
}

/// The runs: `second hook pod reason`.
fn runs(report: &Report) -> Vec<String> {
    let runs = report.lines.iter().filter(|line| line.what == What::Run);
    let run = |line: &Line| {
        let (hook, pod, reason) = (line.hook.clone()?, line.pod.clone()?, line.reason.clone()?);
        Some(format!("{} {hook} {pod} {reason}", line.at_ms as f64 / 1000.0))
    };
    runs.filter_map(run).collect()
}

#[test]
fn each_scenario_runs_the_hooks_of_its_occasion_and_ends_quiet() {
    let rows: &[(&str, &[&str])] = &[
        ("first-start", &["10.5 bootstrap db-0 FirstStart", "11 join db-1 FirstStart", "11 join db-2 FirstStart"]),
        ("crash", &["1 postMortem db-2 Crash", "1.5 rejoin db-2 Crash"]),
        ("oom", &["1 postMortem db-2 OOMKilled", "1.5 rejoin db-2 OOMKilled"]),
        ("liveness", &["1 rejoin db-2 LivenessFailed"]),
        ("delete", &["4 rejoin db-2 Deleted"]),
        ("volume-lost", &["4 join db-2 VolumeLost"]),
        ("drain", &["0 switchover db-0 Drained", "5 rejoin db-0 Drained"]),
        ("scale-out", &["2.5 join db-3 ScaleOut"]),
        ("scale-in", &[]),
        (
            "scale-to-zero",
            &["602.5 rejoin db-0 ClusterRestart", "606 rejoin db-1 ClusterRestart", "609.5 rejoin db-2 ClusterRestart"],
        ),
        ("rollout", &["4 rejoin db-2 Updated", "9 rejoin db-1 Updated", "14 rejoin db-0 Updated"]),
        ("node-lost", &["602.5 postMortem db-2 NodeLost", "603 rejoin db-2 NodeLost"]),
    ];
    for (scenario, expected) in rows {
        let report = played(ALL, &options(scenario));
        assert_eq!(runs(&report), *expected, "{scenario}");
        assert!(report.is_quiet(), "{scenario}: {report:#?}");
        assert_eq!(report.all_ready_at_ms.is_some(), report.not_ready.is_empty(), "{scenario}");
        assert!(report.quorum_kept || *scenario == "first-start", "{scenario}: {}", report.least_ready);
    }
    let outage = played(ALL, &options("zone-outage"));
    assert!(outage.is_quiet() && !outage.quorum_kept, "{outage:#?}");
    assert_eq!((outage.least_ready, outage.least_ready_at_ms), (1, 50_000));
}

#[test]
fn a_guarded_update_hands_the_role_over_and_replaces_its_pod_last() {
    let report = played(&format!("{ALL}update: {{strategy: guarded}}\n"), &options("rollout"));
    let hooks: Vec<String> = runs(&report).iter().filter_map(|run| Some(run.split_once(' ')?.1.to_owned())).collect();
    let turn = |pod| [format!("recreate {pod} Update"), format!("rejoin {pod} Updated")];
    assert_eq!(hooks[..4], [turn("db-2"), turn("db-1")].concat());
    assert_eq!(hooks[4..], ["recreate db-0 Update", "switchover db-0 Drained", "rejoin db-0 Updated"]);
    assert!(report.is_quiet() && report.quorum_kept, "{report:#?}");
}

/// After a power cut, with these positions.
fn restarted(positions: [&str; 3]) -> Report {
    let hooks = "hooks: {position: {command: [a]}, restart: {command: [b]}, rejoin: {command: [c]}}\n";
    let positions = positions.iter().enumerate().map(|(ordinal, said)| (ordinal.to_string(), (*said).to_owned())).collect();
    played(hooks, &Options { positions, ..options("total-outage") })
}

#[test]
fn after_a_total_outage_the_pod_with_the_newest_data_starts_first() {
    let report = restarted(["a 5", "a 11", "none"]);
    let hooks: Vec<String> = runs(&report).iter().filter_map(|run| Some(run.split_once(' ')?.1.to_owned())).collect();
    let position = |ordinal| format!("position db-{ordinal} ClusterRestart");
    assert_eq!(hooks[..4], [position(0), position(1), position(2), "restart db-1 ClusterRestart".to_owned()]);
    assert!(hooks[4].starts_with("rejoin db-1 ") && hooks.len() == 7 && report.is_quiet(), "{hooks:?} {report:?}");

    let torn = restarted(["a 5", "b 11", "a 9"]);
    assert_eq!((torn.holds[0].reason.as_str(), torn.not_ready.len()), ("ClusterRestart", 3));
}

#[test]
fn a_shutdown_runs_its_hook_before_any_pod_stops() {
    let report = played("hooks: {shutdown: {command: [save]}}\n", &options("shutdown"));
    assert_eq!(runs(&report)[0], "0 shutdown db-0 Shutdown");
    assert!(report.replicas == 0 && report.is_quiet(), "{report:?}");
    let stops = told(&report, &[What::Cluster]).into_iter().filter(|line| line.contains("the pod stops (Shutdown)")).count();
    assert_eq!(stops, 3);
    let failed = played("hooks: {shutdown: {command: [save]}}\n", &failing("shutdown", &[("shutdown", Fails::Always)]));
    assert_eq!((failed.replicas, failed.holds[0].reason.as_str()), (3, "HookFailed"));
}

#[test]
fn an_init_that_asks_is_told_whose_data_its_pod_has() {
    let asks = "hooks: {init: {command: [sh, -c, 'echo $GUARDIAN_DATA']}}\n";
    let rows = [
        (
            "first-start",
            "db-0 init starts in its init container (FirstStart, GUARDIAN_DATA=new, GUARDIAN_CLUSTER=new), timeout 30 s",
        ),
        (
            "volume-lost",
            "db-2 init starts in its init container (VolumeLost, GUARDIAN_DATA=new, GUARDIAN_CLUSTER=exists), timeout 30 s",
        ),
        (
            "scale-to-zero",
            "db-0 init starts in its init container (ClusterRestart, GUARDIAN_DATA=member, GUARDIAN_CLUSTER=exists), timeout 30 s",
        ),
    ];
    for (scenario, expected) in rows {
        let told = told(&played(asks, &options(scenario)), &[What::Cluster]);
        assert!(told.iter().any(|line| line.ends_with(expected)), "{scenario}: {told:#?}");
    }
}

#[test]
fn a_simulation_is_the_same_each_time() {
    for (scenario, ..) in Scenario::NAMED {
        let twice = [(); 2].map(|()| json!(played(ALL, &failing(scenario, &[("rejoin", Fails::Times(2))]))));
        assert_eq!(twice[0], twice[1], "{scenario}");
    }
}

#[test]
fn a_hook_that_fails_is_tried_again_after_its_backoff_and_then_until_it_succeeds() {
    let rows: &[(Fails, &[&str], bool)] = &[
        (Fails::Times(1), &["1 rejoin db-2 Crash", "6.5 rejoin db-2 Crash"], true),
        (Fails::Times(2), &["1 rejoin db-2 Crash", "6.5 rejoin db-2 Crash", "17 rejoin db-2 Crash"], true),
        (
            Fails::Times(3),
            &["1 rejoin db-2 Crash", "6.5 rejoin db-2 Crash", "17 rejoin db-2 Crash", "23.75 rejoin db-2 Crash"],
            true,
        ),
        (Fails::Always, &["1 rejoin db-2 Crash", "6.5 rejoin db-2 Crash", "17 rejoin db-2 Crash"], false),
    ];
    for (fails, expected, quiet) in rows {
        let report = played(REJOIN, &failing("crash", &[("rejoin", *fails)]));
        assert_eq!((runs(&report), report.is_quiet()), (expected.iter().map(ToString::to_string).collect(), *quiet), "{fails:?}");
        assert_eq!((report.failed.len(), report.ended), (usize::from(!quiet), Ended::Quiet), "{fails:?}");
    }
}

#[test]
fn a_failed_hook_is_left_although_another_hook_of_its_pod_succeeds_later() {
    let rows = [
        ("drain", "switchover", "db-0"),
        ("delete", "preStop", "db-2"),
        ("scale-in", "preStop", "db-2"),
        ("first-start", "init", "db-0"),
        ("crash", "postMortem", "db-2"),
    ];
    for (scenario, hook, pod) in rows {
        let report = played(ALL, &failing(scenario, &[(hook, Fails::Always)]));
        let failed: Vec<_> = report.failed.iter().map(|failed| (failed.hook.as_str(), failed.pod.as_str())).collect();
        assert!(failed.contains(&(hook, pod)) && !report.is_quiet(), "{scenario}: {failed:?}");
    }
    let blocks = "hooks: {init: {command: [a], onFailure: block}}\n";
    let again = played(blocks, &failing("first-start", &[("init", Fails::Times(1))]));
    assert!(again.is_quiet(), "it has succeeded since: {:?}", again.failed);
}

#[test]
fn a_hook_that_takes_as_long_as_its_time_out_is_killed_at_it() {
    let times =
        |time: u64| Script { times: BTreeMap::from([("rejoin".to_owned(), Duration::from_secs(time))]), ..Script::default() };
    let report = |time| played(REJOIN, &Options { script: times(time), ..options("crash") });
    assert_eq!(told(&report(29), &[What::Record]).len(), 1);
    let late = report(30);
    assert_eq!(runs(&late), ["1 rejoin db-2 Crash", "36 rejoin db-2 Crash", "76 rejoin db-2 Crash"]);
    assert!(late.failed[0].message.ends_with("rejoin was killed at its timeout, after 30.0 s"), "{:?}", late.failed);
}

#[test]
fn a_pod_whose_rejoin_fails_is_made_anew_three_times_and_then_left() {
    let report =
        played("hooks: {rejoin: {command: [a], onFailure: recreate}}\n", &failing("crash", &[("rejoin", Fails::Always)]));
    let made = told(&report, &[What::Cluster]).into_iter().filter(|line| line.ends_with("the pod is created")).count();
    assert_eq!((made, runs(&report).len()), (3, 4));
    assert_eq!(report.holds.iter().map(|held| held.reason.as_str()).collect::<Vec<_>>(), ["BreakerOpen"]);
    assert_eq!(report.ended, Ended::Quiet);
}

#[test]
fn a_drained_pod_hands_its_role_over_first_and_goes_with_it_after_a_hundred_seconds() {
    let moved = played(ALL, &options("drain"));
    let labels = told(&moved, &[What::Level]);
    for label in ["0.5 db-0 its role label is removed", "0.5 db-1 is labelled with the role primary"] {
        assert!(labels.contains(&label.to_owned()), "{labels:?}");
    }
    assert!(!labels.iter().any(|label| label.ends_with("db-0 is labelled with the role primary")), "{labels:?}");
    let failed = played(ALL, &failing("drain", &[("switchover", Fails::Always)]));
    let kept = told(&failed, &[What::Cluster]);
    assert!(
        kept.iter().any(|line| line.starts_with("100 db-0 its eviction is allowed; pod db-0 is evicted with the role")),
        "{kept:?}"
    );
    assert!(!told(&failed, &[What::Level]).iter().any(|line| line.contains("its role has moved")), "{failed:#?}");

    let elsewhere = Options { roles: vec![("primary".into(), vec![2]), ("replica".into(), vec![0, 1])], ..options("drain") };
    let swapped = told(&played(ALL, &elsewhere), &[What::Level]);
    for label in ["0.5 db-0 is labelled with the role primary", "0.5 db-2 is labelled with the role replica"] {
        assert!(swapped.contains(&label.to_owned()), "{swapped:?}");
    }
}

#[test]
fn of_two_evictions_at_once_the_second_waits_for_the_budget() {
    let both = Options { pods: vec!["1".into(), "db-2".into()], ..options("drain") };
    let cluster = told(&played(ALL, &both), &[What::Cluster]);
    let refused = "0 db-2 its eviction is refused (DisruptionBudget): PodDisruptionBudget guardian-db requires 2 ready pods, and 2 are ready";
    assert!(cluster.contains(&refused.to_owned()), "{cluster:#?}");
    let ready = cluster.iter().position(|line| line.ends_with("db-1 ready")).unwrap();
    let granted = cluster.iter().position(|line| line.ends_with("db-2 its eviction is allowed")).unwrap();
    assert!(ready < granted, "{cluster:#?}");

    let without = told(&played(REJOIN, &both), &[What::Cluster]);
    assert!(without.contains(&"0 db-2 its eviction is allowed".to_owned()), "{without:#?}");
}

#[test]
fn the_budget_of_somebody_else_counts_and_holds_ours() {
    let both = Options { pods: vec!["1".into(), "2".into()], ..options("drain") };
    let refused = |spec: Value| {
        let report = played_with(&set(&json!({})), REJOIN, &both, &[budget(spec)]).unwrap();
        told(&report, &[What::Cluster]).iter().filter(|line| line.contains("refused")).count()
    };
    assert_eq!(refused(json!({"maxUnavailable": 2})), 0);
    assert_eq!(refused(json!({"maxUnavailable": "50%"})), 0, "rounded up, as the disruption controller does");
    assert_eq!(refused(json!({"maxUnavailable": 1})), 1);
    assert_eq!(refused(json!({"minAvailable": 1})), 0);
    assert_eq!(refused(json!({"minAvailable": "60%"})), 1);
    let ours = played_with(&set(&json!({})), ALL, &options("crash"), &[budget(json!({"maxUnavailable": 1}))]).unwrap();
    assert_eq!(ours.holds[0].reason, "OtherBudget");
    assert!(!ours.is_quiet());
}

#[test]
fn pods_are_made_one_after_the_other_or_all_at_once() {
    let made = |changes: Value| {
        let report = played_with(&set(&changes), REJOIN, &options("first-start"), &[]).unwrap();
        told(&report, &[What::Cluster]).into_iter().filter(|line| line.ends_with("is created")).skip(1).collect::<Vec<_>>()
    };
    let expected = |seconds: [u32; 3]| [0, 1, 2].map(|n| format!("{} db-{n} the pod is created", seconds[n]));
    assert_eq!(made(json!({})), expected([0, 3, 6]));
    assert_eq!(made(json!({"spec": {"podManagementPolicy": "Parallel"}})), expected([0, 0, 0]));
}

#[test]
fn under_ready_after_a_pod_waits_for_its_hook_and_not_for_ever() {
    let probe = json!([{"name": "db", "startupProbe": {"exec": {"command": [names::RUNNER, "joined"]}}}]);
    let set = set(&json!({"spec": {"podManagementPolicy": "Parallel", "template": {"spec": {"containers": probe}}}}));
    let text = "readyAfter: join\nhooks: {join: {command: [a]}, rejoin: {command: [a], timeout: 50s}}\n";
    let ready = |options: &Options| {
        let report = played_with(&set, text, options, &[]).unwrap();
        told(&report, &[What::Cluster]).pop().unwrap()
    };
    let script = Script { times: BTreeMap::from([("rejoin".to_owned(), Duration::from_secs(20))]), ..Script::default() };
    assert_eq!(ready(&Options { script, ..options("crash") }), "21 db-2 ready");
    let failed = failing("crash", &[("rejoin", Fails::Always)]);
    assert_eq!(ready(&failed), "61 db-2 ready, although neither join nor rejoin succeeded in time");
}

#[test]
fn an_init_hook_that_blocks_is_tried_again_and_a_simulation_has_an_end() {
    let text = "hooks: {init: {command: [a], onFailure: block}, rejoin: {command: [a]}}\n";
    let late = played(text, &failing("delete", &[("init", Fails::Times(2))]));
    assert_eq!((runs(&late), late.is_quiet()), (vec!["34.5 rejoin db-2 Deleted".to_owned()], true));
    let never = played(text, &failing("delete", &[("init", Fails::Always)]));
    assert_eq!((never.ended, never.not_ready.as_slice()), (Ended::Time, ["db-2".to_owned()].as_slice()));
    assert!(never.after_ms <= 3_600_000 && !never.is_quiet());
    let goes_on =
        played("hooks: {init: {command: [a]}, rejoin: {command: [a]}}\n", &failing("delete", &[("init", Fails::Always)]));
    assert!(goes_on.not_ready.is_empty(), "by default it does not block: {goes_on:#?}");
}

const PRESSURE: &str = "\
traffic: {services: [clients]}
rules:
- name: pressure
  when: {usage: memory, above: 85%, for: 30s}
  until: {below: 75%, for: 60s}
  do: [shed, {run: throttle}]
  undo: [{run: unthrottle}]
  budget: {pods: 1, every: 5m}
tasks: {throttle: {command: [a]}, unthrottle: {command: [a]}}
";

#[test]
fn a_rule_sets_in_for_as_long_as_its_value_is_beyond_its_bound() {
    let report = played(PRESSURE, &options("rule:pressure"));
    assert_eq!(runs(&report), ["60 tasks.throttle db-2 Rule", "390 tasks.unthrottle db-2 Rule"]);
    assert!(report.is_quiet(), "{report:#?}");
    let upkeep = told(&report, &[What::Level]);
    assert_eq!(upkeep, ["30 db-2 Services send no new connections to it", "390 db-2 Services send to it again"]);

    let short = played(PRESSURE, &Options { lasts: Some(Duration::from_secs(20)), ..options("rule:pressure") });
    assert_eq!((runs(&short).len(), short.is_quiet()), (0, true), "shorter than its `for`");
    let two = played(PRESSURE, &Options { pods: vec!["0".into(), "1".into()], ..options("rule:pressure") });
    let holds: Vec<String> =
        told(&two, &[What::Hold, What::Released]).iter().map(|line| line.chars().take(25).collect()).collect();
    assert_eq!(holds, ["30 - HOLD RuleBudget: rul", "330 - no longer held: Rul"]);
}

#[test]
fn a_rule_that_freezes_thaws_when_it_ends_or_when_the_hook_has_lasted_as_long_as_allowed() {
    for (max, expected) in
        [("20m", "rule full: freeze held for 300.0 s"), ("2m", "rule full: freeze was killed at its timeout, after 120.0 s")]
    {
        let text = format!(
            "hooks: {{freeze: {{command: [a], hold: true, max: {max}}}}}\n\
             rules: [{{name: full, when: {{usage: disk, above: 90%, for: 30s}}, until: {{below: 80%}}, do: [freeze]}}]\n"
        );
        let report = played(&text, &options("rule:full"));
        let ended = told(&report, &[What::Record]);
        assert!(ended.iter().any(|line| line.ends_with(expected)), "{ended:?}");
    }
}

#[test]
fn a_scale_in_that_the_webhook_denies_is_denied_in_its_words() {
    let text = "protect: {minReplicas: 3}\n";
    let report = played(text, &options("scale-in"));
    let cluster = told(&report, &[What::Cluster]);
    assert_eq!((cluster.len(), report.replicas), (1, 3));
    assert!(cluster[0].starts_with("0 - scaling to 2 replicas is denied (BelowMinReplicas): "), "{cluster:?}");
    let allowed = played("protect: {minReplicas: 2}\n", &options("scale-in"));
    assert_eq!((allowed.replicas, allowed.is_quiet()), (2, true));
}

#[test]
fn a_set_on_hold_is_left_alone_and_that_is_what_is_left() {
    let set = set(&json!({"metadata": {"annotations": {(names::HOLD): "incident"}}}));
    let report = played_with(&set, REJOIN, &options("crash"), &[]).unwrap();
    assert_eq!((runs(&report).len(), report.holds[0].reason.as_str()), (0, "OnHold"));
    let drained = played_with(&set, ALL, &options("drain"), &[]).unwrap();
    assert!(told(&drained, &[What::Cluster])[0].starts_with("0 db-0 its eviction is allowed"), "nothing is denied");
}

/// After how many seconds what happens to which ordinal.
type Happening = (i64, u32, u32);

const ENDS: u32 = 0;
const EVICTED: u32 = 2;
const NODE_LOST: u32 = 3;
const ROLLOUT: u32 = 4;

/// An application that ends with an error.
const CRASH: End = End { reason: "Error", exit_code: 1, by_probe: false };

/// Hooks take this many seconds and succeed. Whatever happens, within the hour every pod is back, its start is answered, and nothing is open.
fn comes_to_rest(happenings: &[Happening], hook_seconds: u64) {
    let policy = policy(ALL);
    let mut world = at_rest(&policy, &[]);
    world.script.times = ["rejoin", "join", "switchover"].map(|hook| (hook.to_owned(), Duration::from_secs(hook_seconds))).into();
    for (second, what, ordinal) in happenings.iter().copied() {
        let pod = world.id(ordinal).unwrap();
        world.after(SignedDuration::from_secs(second), move |world| match what {
            ENDS => world.ends(ordinal, CRASH),
            EVICTED => world.asks_eviction(pod, ""),
            NODE_LOST => world.node_lost(ordinal),
            ROLLOUT => world.rollout(),
            _ => world.goes(ordinal, None),
        });
    }
    assert_eq!(world.play(MAX_TIME), Ended::Quiet);
    assert!(!world.is_open(), "{:#?}", world.ledger.state.episodes);
    assert!(world.observed.running.is_empty() && world.observed.ends.is_empty(), "{:#?}", world.observed.ends);
    assert!(world.transcript.whole.is_some() && world.transcript.held.is_empty(), "{:#?}", world.transcript.lines);
    for (ordinal, pod) in &world.observed.pods {
        assert!(world.ledger.state.answered[ordinal].is(&pod.start("db").unwrap()), "{}", pod.name);
    }
}

#[test]
fn a_role_that_moves_back_to_where_an_older_claim_is_has_one_holder() {
    comes_to_rest(&[(0, ENDS, 0), (17, EVICTED, 0), (31, ROLLOUT, 0), (41, NODE_LOST, 0)], 15);
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn whatever_happens_the_set_comes_to_rest(
        happenings in prop::collection::vec((0..120_i64, 0..5_u32, 0..3_u32), 0..12),
        hook_seconds in 0..25_u64,
    ) {
        comes_to_rest(&happenings, hook_seconds);
    }
}

/// They run at their times whatever else happens, so they say nothing about a scenario.
#[test]
fn tasks_on_a_schedule_do_not_run() {
    for schedule in ["*/5 * * * *", "0 3 * * *"] {
        let text = format!("{REJOIN}tasks: {{backup: {{command: [backup], schedule: '{schedule}'}}}}\n");
        for scenario in ["first-start", "crash"] {
            let report = played(&text, &options(scenario));
            assert_eq!((runs(&report), report.ended), (runs(&played(REJOIN, &options(scenario))), Ended::Quiet), "{scenario}");
        }
    }
}
