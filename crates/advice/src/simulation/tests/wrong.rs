use std::time::Duration;

use guardian_objects::StatefulSet;
use serde_json::json;

use super::causes::CAUSE;
use super::{ALL, PRESSURE, REJOIN, failing, options, played_with, set};
use crate::simulation::subject::few;
use crate::simulation::{Fails, Options, Scenario};

#[test]
fn what_cannot_be_simulated_is_refused_in_a_sentence() {
    let with = |change: fn(&mut Options)| {
        let mut options = options("crash");
        change(&mut options);
        options
    };
    let rows: &[(&str, Options, &str)] = &[
        (
            REJOIN,
            with(|a| a.pods = vec!["7".into()]),
            "StatefulSet db has no pod 7: it has db-0 to db-2 (for more, use --replicas)",
        ),
        (
            REJOIN,
            with(|a| a.pods = vec!["web-0".into()]),
            "StatefulSet db has no pod web-0: it has db-0 to db-2 (for more, use --replicas)",
        ),
        (REJOIN, with(|a| a.replicas = Some(0)), "StatefulSet db has no pods: set their number with --replicas"),
        (REJOIN, with(|a| a.replicas = Some(101)), "101 replicas are too many for a simulation: at most 100 are possible"),
        (
            REJOIN,
            with(|a| a.to = Some(4)),
            "scenario crash does not change the number of replicas: remove --to, or set the initial number with --replicas",
        ),
        (REJOIN, with(|a| a.lasts = Some(Duration::ZERO)), "scenario crash is not about the value of a rule: remove --lasts"),
        (REJOIN, with(|a| a.roles = vec![("primary".into(), vec![0])]), "policy db has no `role`, so no pod has a role"),
        (
            ALL,
            with(|a| a.roles = vec![("primary".into(), vec![3])]),
            "StatefulSet db has no pod 3: it has db-0 to db-2 (for more, use --replicas)",
        ),
        (REJOIN, failing("crash", &[("rejion", Fails::Always)]), "policy db has no hook or task rejion: did you mean rejoin?"),
        (
            PRESSURE,
            failing("crash", &[("xyzzy", Fails::Always)]),
            "policy db has no hook or task xyzzy: it has tasks.throttle, tasks.unthrottle",
        ),
        (
            REJOIN,
            Options { pods: vec!["0".into()], ..options("scale-out") },
            "scenario scale-out affects the whole StatefulSet: remove --pod",
        ),
        (REJOIN, Options { to: Some(3), ..options("scale-out") }, "--to 3 is not greater than the 3 replicas of the StatefulSet"),
        (REJOIN, Options { to: Some(3), ..options("scale-in") }, "--to 3 is not less than the 3 replicas of the StatefulSet"),
        (REJOIN, Options { to: Some(4), ..options("scale-in") }, "--to 4 is not less than the 3 replicas of the StatefulSet"),
        (
            REJOIN,
            Options { times: Some(2), ..options("delete") },
            "scenario delete happens only once: remove --times and --every",
        ),
        (
            CAUSE,
            options("rule:flaps"),
            "rule flaps is triggered by Crash or OOMKilled, not by a value: simulate that failure instead, with --times",
        ),
        (PRESSURE, options("rule:presure"), "policy db has no rule presure: did you mean pressure?"),
        (REJOIN, options("rule:x"), "policy db has no rule x: it has none"),
    ];
    for (text, options, expected) in rows {
        let refused = played_with(&set(&json!({})), text, options, &[]).unwrap_err();
        assert_eq!((refused.to_string().as_str(), refused.is_usage()), (*expected, true));
    }
    assert_eq!(few(100).ok(), Some(100), "the most that are possible");
    let unreadable =
        played_with(&StatefulSet::from_json(json!({"spec": {"replicas": "three"}})), REJOIN, &options("crash"), &[]).unwrap_err();
    assert!(!unreadable.is_usage() && unreadable.to_string().starts_with("the StatefulSet cannot be read: "), "{unreadable}");
}

#[test]
fn a_scenario_is_known_by_its_name_and_its_like() {
    for (name, scenario, _) in Scenario::NAMED {
        assert_eq!((name.parse(), scenario.to_string().as_str()), (Ok(scenario.clone()), *name));
    }
    assert_eq!("rule:a".parse(), Ok(Scenario::Rule("a".into())));
    assert_eq!("crahs".parse::<Scenario>().unwrap_err().to_string(), "there is no scenario \"crahs\": did you mean crash?");
    let unlike = "rule:".parse::<Scenario>().unwrap_err().to_string();
    assert!(unlike.ends_with("scale-out, scale-in, shutdown, scale-to-zero, rollout and rule:NAME"), "{unlike}");
}
