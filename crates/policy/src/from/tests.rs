use std::collections::BTreeMap;
use std::time::Duration;

use guardian_objects::names::POLICY_KEY;

use crate::{Approvals, Engine, MAX_WAITING_BYTES, Policies, Policy, Program, Setting, parse, written_out};

/// A policy whose third line is the first of `body`.
fn data(body: &str) -> BTreeMap<String, String> {
    BTreeMap::from([(
        POLICY_KEY.to_owned(),
        format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{body}\n"),
    )])
}

const POSTGRES: &str = "from: postgres\nwith: {primaryService: db-rw}";

fn postgres(more: &str) -> Policy {
    parse("db", &data(&format!("{POSTGRES}\n{more}"))).unwrap_or_else(|invalid| panic!("{invalid}"))
}

/// Only the digest differs, and what `lint` says about replaced scripts.
#[test]
fn a_policy_that_is_written_out_is_the_same_policy() {
    for engine in Engine::all() {
        let with: Vec<String> = engine.card.with.iter().map(|(key, setting)| format!("{key}: {}", setting.example)).collect();
        for keys in ["selector: {matchLabels: {app: db}}", "without: [drill]", "tasks: {mine: {command: [mine]}}"] {
            let short = data(&format!("from: {}\nwith: {{{}}}\n{keys}", engine.name, with.join(", ")));
            let long = written_out(&short).unwrap();
            assert!(!long[POLICY_KEY].contains("from:") && written_out(&long).unwrap() == long, "{}", engine.name);
            let [mut of_short, of_long] = [&short, &long].map(|data| parse("db", data).unwrap());
            assert_eq!(of_short.warnings().collect::<Vec<_>>(), [""; 0], "{}", engine.name);
            assert_ne!(of_short.digest, of_long.digest);
            of_short.digest.clone_from(&of_long.digest);
            of_short.revision.clone_from(&of_long.revision);
            // Only a drill gets this value, so a copy cannot show that its policy had it.
            of_short.origin.as_mut().unwrap().with.remove("drillPort");
            assert_eq!(of_short.origin, of_long.origin, "{keys}");
            assert!(of_short == of_long, "{}: {keys}", engine.name);
        }
    }
}

#[test]
fn only_the_built_in_check_of_the_data_may_be_skipped() {
    for (keys, own_script, only_checks) in [
        ("", None, true),
        ("hooks: {init: {timeout: 1m, script: check-data.sh}}", None, true),
        ("", Some("check-data.sh"), false),
        ("hooks: {init: {script: mine.sh}}", Some("mine.sh"), false),
        ("hooks: {init: {command: [prepare]}}", None, false),
        ("hooks: {init: {command: [check], onlyChecks: true}}", None, true),
    ] {
        let mut short = data(&format!("from: postgres-basic\n{keys}"));
        short.extend(own_script.map(|name| (name.to_owned(), "#!/bin/sh\n".to_owned())));
        for data in [written_out(&short).unwrap(), short] {
            assert_eq!(parse("db", &data).unwrap().hooks.init.unwrap().only_checks, only_checks, "{keys} {own_script:?}");
        }
    }
}

#[test]
fn a_built_in_rule_is_left_out_with_its_metric_or_its_task() {
    let rules = |keys: &str| Vec::from_iter(postgres(keys).rules.into_iter().map(|rule| rule.name));
    assert_eq!(rules("without: [tasks]"), ["lost-its-primary"]);
    assert_eq!(rules("without: [metrics]"), [""; 0]);
    let mentioned = data(&format!("{POSTGRES}\nwithout: [metrics]\nrules: [{{name: lost-its-primary, do: [rejoin]}}]"));
    assert!(parse("db", &mentioned).unwrap_err().to_string().contains("there is no `postgres_follows`"));
}

#[test]
fn nothing_of_the_examples_own_set_is_taken_over() {
    let policy = parse("db", &data("from: redis")).unwrap();
    assert_eq!((policy.selector, policy.container, policy.protect.priority_class_name), Default::default());
}

#[test]
fn own_keys_win_one_by_one() {
    let policy = postgres(
        "hooks: {failover: {after: 10s}, rejoin: {command: [mine]}, shutdown: {command: [checkpoint]}}\n\
         metrics: [{name: postgres_follows, every: 1m}, {name: size, type: gauge, command: [size]}]\n\
         rules: [{name: lost-its-primary, do: [rejoin, recreate]}]",
    );
    let take_over = policy.take_over().unwrap();
    assert_eq!((take_over.after, take_over.hook.mentions(&["pg_promote"])), (Duration::from_secs(10), true));
    let rejoin = policy.hooks.rejoin.as_ref().unwrap();
    assert_eq!((&rejoin.program, rejoin.timeout.as_secs()), (&Program::Command(vec!["mine".to_owned()]), 12 * 3600));
    let metrics: Vec<(&str, u64)> = policy.metrics.iter().map(|metric| (metric.name.as_str(), metric.every.as_secs())).collect();
    assert_eq!((metrics.first(), metrics.last()), (Some(&("postgres_follows", 60)), Some(&("size", 15))));
    assert_eq!(policy.rules.len(), postgres("").rules.len());
    assert_eq!((policy.rules.last().unwrap().actions.len(), policy.hooks.shutdown.is_some()), (2, true));
    assert_eq!(policy.origin.unwrap().replaced, ["replaced.sh"]);
}

#[test]
fn a_script_of_the_same_name_replaces_that_of_the_engine() {
    let mut own = data(POSTGRES);
    own.insert("role.sh".to_owned(), "#!/bin/sh\necho mine\n".to_owned());
    assert_eq!(written_out(&own).unwrap()["role.sh"], own["role.sh"]);
    assert_eq!(parse("db", &own).unwrap().origin.unwrap().replaced, ["role.sh"]);
}

#[test]
fn without_takes_parts_out_with_their_scripts() {
    let without = "without: [fence, failover, rules.lost-its-primary, protect.minReplicas]";
    let policy = postgres(without);
    assert_eq!((policy.hooks.fence, policy.rules.len(), policy.protect.min_replicas), (None, postgres("").rules.len() - 1, None));
    assert_eq!(policy.origin.unwrap().replaced, [""; 0]);
    assert!(!written_out(&data(&format!("{POSTGRES}\n{without}"))).unwrap().contains_key("let-go.sh"));
}

#[test]
fn values_reach_the_commands_that_name_them_as_variables() {
    let policy = postgres("");
    let given =
        policy.hooks.all().into_iter().filter(|(_, hook)| hook.env.get("PRIMARY_SERVICE").is_some_and(|it| it == "db-rw"));
    let given: Vec<&str> = given.map(|(name, _)| name).collect();
    assert!(["init", "position", "preStop", "rejoin", "switchover"].iter().all(|name| given.contains(name)), "{given:?}");
    assert!(!given.contains(&"restart"));
    assert!(policy.programs().iter().all(|(_, program)| !format!("{program:?}").contains("db-rw")));
}

#[test]
fn the_users_text_stays_as_it_is_however_it_is_written() {
    let task = r#"tasks: {a: &a {command: [1.10, 0x10, 1e3, "null", '', a b, "x: #y\n\t\u0085é'\"\\", -c], env: {A: 007}}, b: {<<: *a, timeout: 1m}}"#;
    let alone = parse("db", &data(task)).unwrap().tasks;
    let merged = postgres(task).tasks;
    assert_eq!((&merged["a"], &merged["b"]), (&alone["a"], &alone["b"]));
    let saved =
        BTreeMap::from([(POLICY_KEY.to_owned(), format!("\u{feff}---\n{}", data(POSTGRES)[POLICY_KEY]).replace('\n', "\r\n"))]);
    let json = r#"{"apiVersion": "stateful-guardian.io/v1alpha1", "kind": "GuardianPolicy", "from": "etcd"}"#;
    assert!(written_out(&saved).unwrap() == written_out(&data(POSTGRES)).unwrap());
    assert!(parse("db", &BTreeMap::from([(POLICY_KEY.to_owned(), json.to_owned())])).unwrap().hooks.leave.is_some());
}

#[test]
fn each_error_is_at_what_the_user_has_written() {
    let bomb: String = (1..30).map(|n| format!("a{n}: &a{n} [*a{0}, *a{0}]\n", n - 1)).collect();
    let with = |more: &str| format!("{POSTGRES}\n{more}");
    for (body, said) in [
        ("from: postgress".to_owned(), "3:7: from: `postgress` is not one of the values that are possible here: etcd, "),
        ("from: etcd\ncopyOf: etcd".to_owned(), "4:9: copyOf: a policy either names a built-in policy in `from`, or"),
        ("copyOf: etc".to_owned(), "3:9: copyOf: `etc` is not one of the values"),
        ("from: postgres@99".to_owned(), "3:7: from: `postgres@99` is not one"),
        (
            "from: postgres".to_owned(),
            "3:7: with: `primaryService` is missing: write the name of a Service that selects the role primary",
        ),
        (
            "from: postgres\nwith: {primaryServce: a}".to_owned(),
            "4:8: with: unknown key `primaryServce`: did you mean `primaryService`?",
        ),
        ("from: postgres\nwith: {primaryService: a; rm}".to_owned(), "4:24: with.primaryService: `a; rm` is not possible"),
        ("from: redis\nwith: {dataFolder: /a/../b}".to_owned(), "4:20: with.dataFolder: `/a/../b` is not possible"),
        (with("hooks: {fence: ~}"), "5:16: hooks.fence: there is no value"),
        (with("hooks:\n  fence:\n"), "hooks.fence: there is no value"),
        (with("without: [fense]"), "5:11: without: `fense` is not one of the values"),
        (with("without: [fence]"), "3:7: hooks.failover: `failover` needs `hooks.fence`"),
        (with("hooks:\n  failover: {after: soon}"), "6:21: hooks.failover.after: `soon` is not a duration"),
        (with("hooks:\n  failover: {aftr: 1m}"), "6:14: hooks.failover.aftr: unknown key `aftr`: did you mean `after`?"),
        (with("hooks: {rejoin: {command: [a], script: b}}"), "not both"),
        (with("from: etcd"), "the key `from` appears twice"),
        (with(&format!("a0: &a0 x\n{bomb}")), "unknown key `a0`"),
        ("with: {a: b}".to_owned(), "3:7: with: `with` needs `from`"),
    ] {
        let found = parse("db", &data(&body)).unwrap_err().to_string();
        assert!(found.contains(said), "{body}: {found}");
    }
}

#[test]
fn policies_that_wait_for_approval_count_with_all_that_they_stand_for() {
    let mut policies = Policies::default();
    policies.approve(Approvals::default());
    let mut own = data(POSTGRES);
    own.insert("padding".to_owned(), " ".repeat(200_000));
    let kept = (0..100).filter(|n| policies.put("shop", &n.to_string(), &own).is_ok()).count();
    let size = parse("db", &own).unwrap().size;
    assert!(size > 400_000 && kept == MAX_WAITING_BYTES / size, "{kept} of {size} bytes");
}

#[test]
fn a_value_of_with_is_checked_by_its_type() {
    let cases: [(&str, &[&str], &[&str]); 3] = [
        ("Port, example: 6379", &["1", "6380", "65535"], &["", "0", "080", "+80", "65536", "80 ", "http"]),
        (
            "File, example: /tls/ca.crt",
            &["/tls/ca.crt", "/run/.secret_1"],
            &["", "/", "ca.crt", "/tls/", "/a/../b", "/a b", "/$(id)"],
        ),
        ("Name, example: root", &["root", "my-master_1.a"], &["", "-u", "a b", "a;b", "a'b", "a/b", ".."]),
    ];
    for (kind, good, bad) in cases {
        let setting: Setting = serde_saphyr::from_str(&format!("{{variable: V, found: true, is: {kind}}}")).unwrap();
        assert_eq!(good.iter().find(|value| !setting.allows(value)), None, "{kind}");
        assert_eq!(bad.iter().find(|value| setting.allows(value)), None, "{kind}");
    }
}

#[test]
fn a_built_in_monitor_answers_for_no_command_of_the_user() {
    let rows = [
        ("role: {every: 9s}", None, "role", true),
        ("role: {command: [mine]}", None, "role", false),
        ("role: {command: [mine]}", None, "writes", true),
        ("writes: {env: {PGUSER: other}}", None, "writes", false),
        ("", Some("metric.sh"), "metrics.postgres_follows", false),
        ("metrics: [{name: mine, type: gauge, command: [mine]}]", None, "metrics.mine", false),
        ("without: [inspect]", None, "inspect", false),
        ("role: {command: [mine]}\nmonitor: {command: [mine], checks: [role]}", None, "role", true),
    ];
    for (own, script, check, is_monitored) in rows {
        let mut data = data(&format!("from: postgres-basic\n{own}"));
        data.extend(script.map(|name| (name.to_owned(), "#!/bin/sh\n".to_owned())));
        let monitor = parse("db", &data).unwrap().monitor.unwrap();
        assert_eq!(monitor.checks.contains(&check.to_owned()), is_monitored, "{own}");
    }
    let misspelt = parse("db", &data("from: postgres-basic\nmonitor: {checks: [rolle]}")).unwrap_err();
    assert!(misspelt.to_string().contains("rolle"), "{misspelt}");
}
