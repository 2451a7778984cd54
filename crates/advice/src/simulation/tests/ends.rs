//! When a simulation ends, and when none begins.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::json;

use super::{REJOIN, What, failing, options, played, played_with, policy, runs, set, told};
use crate::simulation::assumptions::MAX_PASSES;
use crate::simulation::subject::Subject;
use crate::simulation::world::World;
use crate::simulation::{BEGINS, Ended, Fails, Options};

#[test]
fn a_simulation_goes_on_while_a_hook_or_a_rule_is_open_even_if_nothing_happens_for_long() {
    let hook = "\
hooks: {rejoin: {command: [a], retries: 1, backoff: 10m}}
rules: [{name: full, when: {usage: memory, above: 85%}, do: [recreate]}]
";
    let report = played(hook, &failing("crash", &[("rejoin", Fails::Times(1))]));
    assert_eq!(runs(&report), ["1 rejoin db-2 Crash", "601.5 rejoin db-2 Crash"]);

    let rule = "\
rules: [{name: full, when: {usage: memory, above: 85%}, until: {below: 75%, for: 10m}, do: [{run: more}], undo: [{run: less}]}]
tasks: {more: {command: [a]}, less: {command: [a]}}
";
    let report = played(rule, &Options { lasts: Some(Duration::from_secs(60)), ..options("rule:full") });
    assert_eq!(runs(&report), ["0 tasks.more db-2 Rule", "660 tasks.less db-2 Rule"]);
}

#[test]
fn what_waits_only_for_time_to_pass_still_happens() {
    let text = "\
hooks: {rejoin: {command: [a]}}
rules: [{name: flaps, when: {cause: [Crash], times: 1, within: 10m}, do: [recreate], budget: {pods: 1, every: 5m}}]
";
    let report = played(text, &Options { pods: vec!["1".into(), "2".into()], ..options("crash") });
    let evicted = told(&report, &[What::Cluster]).into_iter().filter(|line| line.contains("eviction"));
    let pods: Vec<_> = evicted.map(|line| line.split(' ').nth(1).unwrap().to_owned()).collect();
    assert_eq!(pods, ["db-1", "db-2"]);
}

#[test]
fn the_last_moment_of_the_hour_belongs_to_it() {
    let hourly = Options { times: Some(2), every: Some(Duration::from_secs(3600)), ..options("crash") };
    let report = played(REJOIN, &hourly);
    assert_eq!(told(&report, &[What::Cluster]).last().unwrap(), "3600 db-2 container db ends: Error, exit code 1");
    assert_eq!(report.ended, Ended::Time);
}

#[test]
fn a_set_that_does_not_settle_is_not_simulated() {
    let other = played_with(&set(&json!({})), &format!("container: web\n{REJOIN}"), &options("crash"), &[]).unwrap_err();
    let expected = "the StatefulSet does not settle before the scenario starts: NoSuchContainer: pod db-0 has no container web, \
                    which the policy names. Examine this with --scenario first-start";
    assert_eq!((other.to_string().as_str(), other.is_usage()), (expected, false));

    let (policy, begins) = (policy(REJOIN), BEGINS.parse().unwrap());
    let empty = Subject::read(&set(&json!({})), Some(0), begins).unwrap();
    for (passes, settles) in [(0, true), (MAX_PASSES - 1, false)] {
        let mut world = World::new(&policy, empty.clone(), "shop", BTreeMap::new());
        world.passes = passes;
        assert_eq!(world.come_to_rest(begins).is_ok(), settles, "after {passes} passes");
    }
}
