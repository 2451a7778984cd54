use std::collections::BTreeMap;
use std::time::Duration;

use crate::names::POLICY_KEY;
use crate::policy::{Approvals, Engine, MAX_WAITING_BYTES, Policies, Policy, Program, Setting, digest, parse, written_out};

/// A policy whose third line is the first of `body`.
fn data(body: &str) -> BTreeMap<String, String> {
    BTreeMap::from([(
        POLICY_KEY.to_owned(),
        format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{body}\n"),
    )])
}

const POSTGRES: &str = "from: postgres@1\nwith: {primaryService: db-rw}";

fn postgres(more: &str) -> Policy {
    parse("db", &data(&format!("{POSTGRES}\n{more}"))).unwrap_or_else(|invalid| panic!("{invalid}"))
}

#[test]
fn a_released_version_never_changes() {
    let mut changed = Vec::new();
    for engine in Engine::all() {
        let with: Vec<String> = engine.card.with.iter().map(|(key, setting)| format!("{key}: {}", setting.example)).collect();
        for (version, card) in (1..).zip(&engine.card.versions) {
            let from = format!("{}@{version}", engine.name);
            let policy = parse("db", &data(&format!("from: {from}\nwith: {{{}}}", with.join(", "))));
            let policy = policy.unwrap_or_else(|invalid| panic!("{from}: {invalid}"));
            assert_eq!(policy.warnings().collect::<Vec<_>>(), [""; 0], "{from}");
            let together =
                "its other hooks change at once, so they must be tested beside the `init` and `preStop` of each earlier version";
            assert_eq!(card.works_beside, (1..version).collect::<Vec<_>>(), "{from}: {together}");
            let is_newest = version == engine.card.versions.len();
            assert!(
                policy.harm().is_none_or(|harm| !is_newest && harm.len() <= 200),
                "{from}: an admission warning has 200 bytes"
            );
            changed.extend((policy.revision != card.revision).then(|| format!("{from} {}", policy.revision)));
        }
    }
    assert_eq!(changed, [""; 0], "write the revision into `versions` of engine.yaml. A released version needs a new entry");
}

#[test]
fn the_policy_is_the_text_that_is_written_out() {
    let short = data(&format!("{POSTGRES}\nselector: {{matchLabels: {{app: db}}}}"));
    let long = written_out(&short).unwrap();
    assert!(!long[POLICY_KEY].contains("from:") && long.contains_key("take-over.sh"), "{long:?}");
    let [of_short, of_long] = [&short, &long].map(|data| parse("db", data).unwrap());
    assert_eq!(Policy { origin: None, ..of_short }, of_long);
    assert_eq!((digest(&short), written_out(&long).unwrap()), (of_long.digest, long));
}

#[test]
fn nothing_of_the_examples_own_set_is_taken_over() {
    let policy = parse("db", &data("from: redis@1")).unwrap();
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
    assert_eq!(metrics, [("postgres_follows", 60), ("size", 15)]);
    assert_eq!((policy.rules.len(), policy.rules[0].actions.len(), policy.hooks.shutdown.is_some()), (1, 2, true));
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
    assert_eq!((policy.hooks.fence, policy.rules.len(), policy.protect.min_replicas), (None, 0, None));
    assert_eq!(policy.origin.unwrap().replaced, [""; 0]);
    assert!(!written_out(&data(&format!("{POSTGRES}\n{without}"))).unwrap().contains_key("let-go.sh"));
}

#[test]
fn values_reach_the_commands_that_name_them_as_variables() {
    let policy = postgres("");
    let given =
        policy.hooks.all().into_iter().filter(|(_, hook)| hook.env.get("PRIMARY_SERVICE").is_some_and(|it| it == "db-rw"));
    assert_eq!(given.map(|(name, _)| name).collect::<Vec<_>>(), ["init", "position", "preStop", "rejoin", "switchover"]);
    assert!(policy.programs().iter().all(|(_, program)| !format!("{program:?}").contains("db-rw")));
}

#[test]
fn the_users_text_stays_as_it_is_however_it_is_written() {
    let task = r#"tasks: {a: &a {command: [1.10, 0x10, 1e3, "null", '', a b, "x: #y\n\t\u0085é'\"\\", -c], env: {A: 007}}, b: {<<: *a, timeout: 1m}}"#;
    let alone = parse("db", &data(task)).unwrap().tasks;
    assert_eq!(postgres(task).tasks, alone);
    let saved =
        BTreeMap::from([(POLICY_KEY.to_owned(), format!("\u{feff}---\n{}", data(POSTGRES)[POLICY_KEY]).replace('\n', "\r\n"))]);
    let json = r#"{"apiVersion": "stateful-guardian.io/v1alpha1", "kind": "GuardianPolicy", "from": "etcd@1"}"#;
    assert_eq!(digest(&saved), digest(&data(POSTGRES)));
    assert!(parse("db", &BTreeMap::from([(POLICY_KEY.to_owned(), json.to_owned())])).unwrap().hooks.leave.is_some());
}

#[test]
fn each_error_is_at_what_the_user_has_written() {
    let bomb: String = (1..30).map(|n| format!("a{n}: &a{n} [*a{0}, *a{0}]\n", n - 1)).collect();
    let with = |more: &str| format!("{POSTGRES}\n{more}");
    for (body, said) in [
        ("from: postgres".to_owned(), "3:7: from: `postgres` is not one of the values that are possible here: etcd@3, "),
        ("from: postgres@99".to_owned(), "3:7: from: `postgres@99` is not one"),
        (
            "from: postgres@1".to_owned(),
            "3:7: with: `primaryService` is missing: write the name of a Service that selects the role primary",
        ),
        (
            "from: postgres@1\nwith: {primaryServce: a}".to_owned(),
            "4:8: with: unknown key `primaryServce`: did you mean `primaryService`?",
        ),
        ("from: postgres@1\nwith: {primaryService: a; rm}".to_owned(), "4:24: with.primaryService: `a; rm` is not possible"),
        ("from: redis@1\nwith: {dataFolder: /a/../b}".to_owned(), "4:20: with.dataFolder: `/a/../b` is not possible"),
        (with("hooks: {fence: ~}"), "5:16: hooks.fence: there is no value"),
        (with("hooks:\n  fence:\n"), "hooks.fence: there is no value"),
        (with("without: [fense]"), "5:11: without: `fense` is not one of the values"),
        (with("without: [fence]"), "3:7: hooks.failover: `failover` needs `hooks.fence`"),
        (with("hooks:\n  failover: {after: soon}"), "6:21: hooks.failover.after: `soon` is not a duration"),
        (with("hooks:\n  failover: {aftr: 1m}"), "6:14: hooks.failover.aftr: unknown key `aftr`: did you mean `after`?"),
        (with("hooks: {rejoin: {command: [a], script: b}}"), "not both"),
        (with("from: etcd@1"), "the key `from` appears twice"),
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
    let size: usize = written_out(&own).unwrap().iter().map(|(key, value)| key.len() + value.len()).sum();
    assert!(size > 210_000 && kept == MAX_WAITING_BYTES / size, "{kept} of {size} bytes");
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
        let mut data = data(&format!("from: postgres-basic@5\n{own}"));
        data.extend(script.map(|name| (name.to_owned(), "#!/bin/sh\n".to_owned())));
        let monitor = parse("db", &data).unwrap().monitor.unwrap();
        assert_eq!(monitor.checks.contains(&check.to_owned()), is_monitored, "{own}");
    }
    let misspelt = parse("db", &data("from: postgres-basic@5\nmonitor: {checks: [rolle]}")).unwrap_err();
    assert!(misspelt.to_string().contains("rolle"), "{misspelt}");
}
