//! Which policies are valid, and the messages for the others.

mod built_in;
mod doubts;
mod reference;
mod shared_functions;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use guardian_objects::names;

use super::{
    Action, Amount, Condition, DEFAULT_TIMEOUT, Deletion, Growth, Hook, Hooks, InitOrder, MAX_POLICY_BYTES, MAX_SCRIPT_BYTES,
    MetricKind, OnFailure, OwnPreStop, Policy, Program, Quorum, ReadyAfter, Resource, START_WAIT, STOP_WAIT, Schedule, Stride,
    Target, Threshold, Usage, When, Window, duration, parse,
};
use crate::reason::Start;

const HEAD: &str = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n";

fn data(policy: &str) -> BTreeMap<String, String> {
    let scripts = [("policy.yaml", policy.to_owned()), ("rejoin.sh", "#!/bin/sh\nredis-cli ping\n".to_owned())];
    scripts.into_iter().map(|(key, text)| (key.to_owned(), text)).collect()
}

fn message(policy: &str) -> String {
    parse("redis", &data(policy)).map_or_else(|invalid| invalid.to_string(), |policy| panic!("accepted: {policy:?}"))
}

fn accepted(policy: &str) -> Policy {
    parse("redis", &data(policy)).unwrap_or_else(|invalid| panic!("{invalid}"))
}

#[test]
fn bombs_are_refused_at_once() {
    let bombs = [
        format!("{HEAD}hooks: {{rejoin: {{command: {}", "[".repeat(100_000)),
        format!("{HEAD}hooks: {{rejoin: {{command: {}{}}}}}", "[".repeat(10_000), "]".repeat(10_000)),
        format!("{HEAD}{}x", "? ".repeat(50_000)),
        format!("{HEAD}hooks: {{rejoin: {{env: {{A: &a x}}, command: [{}]}}}}", "*a,".repeat(20_000)),
        format!("{HEAD}hooks: {{rejoin: {{command: &a [x, x]}}, init: {{command: [{}]}}}}", "*a,".repeat(20_000)),
        format!("{HEAD}selector: {{matchLabels: {{{}}}}}", "k: v,".repeat(40_000)),
        format!("{HEAD}{}: 1", "k".repeat(200_000)),
    ];
    for bomb in bombs {
        let start = Instant::now();
        let message = message(&bomb);
        assert!(start.elapsed() < Duration::from_secs(5), "{message}");
        assert!(message.len() < 400, "{message}");
    }
}

#[test]
fn of_many_errors_the_first_ten_are_shown() {
    let env: String = (0..30).map(|n| format!("      {n}: x\n")).collect();
    let message = message(&format!("{HEAD}hooks:\n  rejoin:\n    script: rejoin.sh\n    env:\n{env}"));
    assert!(message.ends_with("; and 20 more"), "{message}");
}

#[test]
fn plain_scalars_are_the_text_that_stands_there() {
    let policy = accepted(&format!("{HEAD}hooks:\n  rejoin: {{command: [echo, on, yes, 5, 1e3, 0x10, 007, 1.0]}}\n"));
    let argv = ["echo", "on", "yes", "5", "1e3", "0x10", "007", "1.0"].map(str::to_owned).to_vec();
    assert_eq!(policy.hooks.rejoin.unwrap().program, Program::Command(argv));
}

#[test]
fn a_byte_order_mark_and_document_marks_do_no_harm() {
    let plain = accepted(HEAD);
    for text in [format!("\u{feff}{HEAD}"), format!("---\n{HEAD}...\n"), HEAD.replace('\n', "\r\n")] {
        let policy = accepted(&text);
        let (digest, revision) = (plain.digest.clone(), plain.revision.clone());
        assert_eq!(Policy { digest, revision, size: plain.size, ..policy }, plain);
    }
}

#[test]
fn null_is_as_good_as_absent() {
    let text =
        "selector:\ncontainer: null\nprotect:\nhooks:\n  init:\n  rejoin: {script: rejoin.sh, timeout: , env: , retries: ~}\n";
    let policy = accepted(&format!("{HEAD}{text}"));
    assert_eq!(policy.hooks.init, None);
    assert_eq!(policy.hooks.rejoin, accepted(&format!("{HEAD}hooks: {{rejoin: {{script: rejoin.sh}}}}")).hooks.rejoin);
}

#[test]
fn durations_add_up() {
    for (text, millis) in
        [("1ms", 1), ("1h30m", 5_400_000), ("1m1ms", 60_001), ("00090s", 90_000), ("1s1s", 2_000), ("24h", 86_400_000)]
    {
        let policy = accepted(&format!("{HEAD}hooks: {{rejoin: {{script: rejoin.sh, timeout: {text}}}}}"));
        assert_eq!(policy.hooks.rejoin.unwrap().timeout, Duration::from_millis(millis), "{text}");
    }
    for text in ["", "ms", "5", "1hm", "1 s", "-1s"] {
        assert_eq!(duration(text), None, "{text}");
    }
}

#[test]
fn the_least_that_is_said_gives_the_documented_defaults() {
    let rejoin = accepted(&format!("{HEAD}hooks: {{rejoin: {{script: rejoin.sh}}}}")).hooks.rejoin.unwrap();
    assert_eq!((rejoin.timeout.as_secs(), rejoin.backoff.as_secs(), rejoin.retries), (30, 5, 0));
    assert_eq!((rejoin.idempotent, rejoin.on_failure, rejoin.container), (true, OnFailure::Continue, None));
}

#[test]
fn the_revision_follows_every_byte_of_the_data() {
    let revision = |data: &BTreeMap<String, String>| parse("redis", data).unwrap().revision;
    let before = data(HEAD);
    let mut after = before.clone();
    after.insert("rejoin.sh".to_owned(), "#!/bin/sh\nredis-cli pinG\n".to_owned());
    assert_ne!(revision(&before), revision(&after));
    assert_eq!(revision(&before), revision(&before.clone()));
    assert_eq!(revision(&before).len(), 16);
}

#[test]
fn one_policy_guards_a_set_and_the_others_are_named() {
    let named = |name: &str, app: &str| Policy {
        name: name.to_owned(),
        ..accepted(&format!("{HEAD}selector: {{matchLabels: {{app: {app}}}}}"))
    };
    let policies = [named("c", "redis"), named("b", "redis"), named("a", "postgres")];
    let labels = BTreeMap::from([("app".to_owned(), "redis".to_owned())]);
    let choose = |annotations: &[(&str, &str)]| {
        let annotations: BTreeMap<String, String> =
            annotations.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        Policy::choose(&policies, "redis", &labels, &annotations).map(|(policy, others)| (policy.name.as_str(), others))
    };
    assert_eq!(choose(&[]), Some(("b", vec!["c"])));
    assert_eq!(choose(&[(names::POLICY, "a")]), Some(("a", vec![])), "the annotation wins over the selector");
    assert_eq!(choose(&[(names::POLICY, "z")]), None, "and no other policy stands in for the one it names");
    assert_eq!(choose(&[(names::POLICY, "a"), (names::INJECT, "false")]), None, "its owner wants none at all");
}

const WHOLE: &str = include_str!("testdata/whole.yaml");

#[test]
fn protection_is_read_as_it_is_written() {
    let policy = accepted(WHOLE);
    let protect = &policy.protect;
    assert_eq!((protect.overrides, protect.quorum, protect.disruption_budget), (true, Some(Quorum::Majority), true));
    assert_eq!((protect.min_replicas, protect.deletion), (Some(2), Deletion::Deny));
    assert_eq!(protect.spread, ["kubernetes.io/hostname", "topology.kubernetes.io/zone"]);
    assert_eq!(protect.evictions_wait, Duration::from_secs(1800));
    assert_eq!(policy.inject.init_order, InitOrder::After("prepare".into()));
    assert_eq!((policy.inject.own_pre_stop, policy.ready_after), (Some(OwnPreStop::Keep), Some(ReadyAfter::Join)));
    for (text, quorum) in [("2", Quorum::Number(2)), ("'2'", Quorum::Number(2)), ("50%", Quorum::Percent(50))] {
        assert_eq!(accepted(&format!("{HEAD}protect: {{quorum: {text}}}")).protect.quorum, Some(quorum));
    }
    assert_eq!(accepted(HEAD).protect, super::Protect::default());
}

#[test]
fn hooks_are_read_as_they_are_written() {
    let hooks = accepted(WHOLE).hooks;
    let rejoin = hooks.rejoin.unwrap();
    assert_eq!((rejoin.on_failure, rejoin.when, rejoin.target), (OnFailure::Recreate, When::Running, Some(Target::Itself)));
    assert_eq!(hooks.bootstrap.unwrap().target, Some(Target::Ordinal(0)));
    assert_eq!(hooks.switchover.unwrap().target, Some(Target::Role("primary".into())));
    assert_eq!(hooks.shutdown.unwrap().target, Some(Target::All));
    assert_eq!(hooks.position.unwrap().alive.unwrap().timeout, Duration::from_secs(1));
    let freeze = hooks.freeze.unwrap();
    assert_eq!((freeze.hold.unwrap().ready.as_deref(), freeze.timeout), (Some("frozen"), Duration::from_secs(90)));
    let idempotent = [hooks.join.unwrap(), rejoin_default(), hooks.restart.unwrap(), hooks.leave.unwrap(), hooks.fence.unwrap()];
    assert_eq!(idempotent.map(|hook| hook.idempotent), [true, true, true, false, true]);
}

fn rejoin_default() -> Hook {
    accepted(&format!("{HEAD}hooks: {{rejoin: {{script: rejoin.sh}}}}")).hooks.rejoin.unwrap()
}

#[test]
fn rules_are_read_as_they_are_written() {
    let rules = accepted(WHOLE).rules;
    let [memory, crowded, broken, busy, full, throttled, mute, errors, idle, wal] = rules.as_slice() else { panic!("{rules:?}") };
    let secs = Duration::from_secs;
    let above = Threshold::Above(Amount::Percent(85.0));
    assert_eq!(memory.when, Condition::Usage { usage: Usage::Memory, volume: None, threshold: above, during: secs(30) });
    assert_eq!(memory.until.as_ref().unwrap().threshold, Threshold::Below(Amount::Percent(75.0)));
    assert_eq!(
        (memory.actions.as_slice(), memory.undo.as_slice()),
        (&[Action::Shed, Action::Run("throttle".into())][..], &["unthrottle".to_owned()][..])
    );
    assert_eq!(memory.budget.as_ref().map(|b| (b.pods, b.every)), Some((1, secs(300))));
    let name = "redis_connected_clients".to_owned();
    assert_eq!(crowded.when, Condition::Metric { name, rate: None, threshold: Threshold::Above(1000.5), during: Duration::ZERO });
    let causes = vec![Start::Crash, Start::OOMKilled];
    assert_eq!(broken.when, Condition::Cause { causes, times: 3, within: secs(600) });
    let Condition::Usage { threshold, .. } = &busy.when else { panic!("{busy:?}") };
    assert_eq!(*threshold, Threshold::Above(Amount::Absolute(1.5)));
    let cpu = Growth { by: Stride::Absolute(500), max: 4000 };
    let memory = Growth { by: Stride::Percent(25), max: 3 << 29 };
    assert_eq!(busy.actions, [Action::Resize([(Resource::Cpu, cpu), (Resource::Memory, memory)].into())]);
    let above = Threshold::Above(Amount::Percent(90.0));
    assert_eq!(full.when, Condition::Usage { usage: Usage::Disk, volume: None, threshold: above, during: secs(300) });
    let above = Threshold::Above(Amount::Percent(25.0));
    assert_eq!(throttled.when, Condition::Usage { usage: Usage::Throttling, volume: None, threshold: above, during: secs(60) });
    assert_eq!(mute.when, Condition::Absent { name: "redis_connected_clients".into(), during: secs(120) });
    let (name, rate, threshold) = ("redis_errors_total".to_owned(), Some(secs(300)), Threshold::Above(0.5));
    assert_eq!(errors.when, Condition::Metric { name, rate, threshold, during: Duration::ZERO });
    assert_eq!((wal.volume(), wal.expansion()), (Some("wal"), Some(Growth { by: Stride::Absolute(10 << 30), max: 1 << 40 })));
    let Condition::Usage { threshold, .. } = &idle.when else { panic!("{idle:?}") };
    assert_eq!(*threshold, Threshold::Below(Amount::Absolute(536_870_912.0)));
}

#[test]
fn tasks_traffic_and_updates_are_read_as_they_are_written() {
    let policy = accepted(WHOLE);
    let schedule = |cron: &str, zone: &str| {
        let starting_deadline = (zone != "UTC").then_some(Duration::from_hours(1));
        Some(Schedule { cron: cron.into(), time_zone: zone.into(), starting_deadline })
    };
    assert_eq!(policy.tasks["nightly"].schedule, schedule("0 3 * * *", "Europe/Paris"));
    assert_eq!(policy.tasks["hourly"].schedule, schedule("0 * * * *", "UTC"));
    assert_eq!(policy.tasks["hourly"].hook.target, Some(Target::Any), "a time is about no pod");
    assert_eq!(policy.tasks["throttle"].hook.target, None, "a rule is about a pod");
    assert_eq!(policy.traffic.unwrap().services, ["redis-clients"]);
    let update = policy.update.unwrap();
    assert_eq!(update.last, Some(Target::Role("primary".into())));
    assert_eq!(update.window, Some(Window { days: vec![5, 6], start: 22 * 60, end: 5 * 60, time_zone: "UTC".into() }));
    for (text, days) in [("Fri-Mon ", vec![0, 4, 5, 6]), ("", vec![0, 1, 2, 3, 4, 5, 6]), ("Mon,Mon ", vec![0])] {
        let policy = accepted(&format!("{HEAD}update: {{strategy: guarded, window: \"{text}00:00-24:00 Europe/Paris\"}}"));
        assert_eq!(policy.update.unwrap().window.unwrap().days, days, "{text}");
    }
    let to_the_minute =
        accepted(&format!("{HEAD}update: {{strategy: guarded, window: \"01:30-05:45 UTC\"}}")).update.unwrap().window;
    assert_eq!(to_the_minute.map(|window| (window.start, window.end)), Some((90, 345)));
}

#[test]
fn only_what_its_author_should_know_is_a_warning() {
    let warnings: Vec<String> = accepted(WHOLE).warnings().collect();
    assert!(warnings.iter().all(|w| w.len() < 200), "the API server cuts longer ones");
    let waits = accepted(&format!("{HEAD}readyAfter: join\nhooks: {{rejoin: {{command: [a]}}}}"));
    let expected = "without hooks.join, nothing runs at the first start of a pod, so readyAfter waits the full 60 s there";
    assert_eq!(waits.warnings().collect::<Vec<_>>(), [expected]);
    let late = "readyAfter: join\nhooks: {join: {command: [a]}, rejoin: {command: [a], timeout: 10m}}";
    let expected = "hooks.rejoin may take 600 s, but readyAfter waits only 60 s for it: set readyWithin";
    assert_eq!(accepted(&format!("{HEAD}{late}")).warnings().collect::<Vec<_>>(), [expected]);
    assert_eq!(accepted(&format!("{HEAD}{late}\nreadyWithin: 10m")).warnings().count(), 0);
}

#[test]
fn metrics_are_read_as_they_are_written() {
    let policy = accepted(WHOLE);
    let [metric, _] = policy.metrics.as_slice() else { panic!("{:?}", policy.metrics) };
    assert_eq!((metric.kind, metric.every, metric.probe.timeout), (MetricKind::Gauge, Duration::from_secs(30), DEFAULT_TIMEOUT));
    assert_eq!((metric.labels.as_slice(), metric.on.as_deref()), (&["db".to_owned()][..], Some("primary")));
    let plain = accepted(&format!("{HEAD}metrics: [{{name: a, type: counter, command: [a]}}]")).metrics.remove(0);
    assert_eq!((plain.every, plain.labels.len(), plain.on.as_deref()), (Duration::from_secs(15), 0, None));
}

#[test]
fn fifty_metrics_are_enough() {
    let metrics = |n: usize| (0..n).map(|n| format!("- {{name: m{n}, type: gauge, command: [a]}}\n")).collect::<String>();
    assert_eq!(accepted(&format!("{HEAD}metrics:\n{}", metrics(50))).metrics.len(), 50);
    let message = message(&format!("{HEAD}metrics:\n{}", metrics(51)));
    assert_eq!(message, "policy.yaml:54:3: metrics: 51 metrics are too many: at most 50 are allowed");
}

#[test]
fn two_hundred_rules_are_enough() {
    let rules =
        |n: usize| (0..n).map(|n| format!("- {{name: r{n}, when: {{cause: [Crash]}}, do: [recreate]}}\n")).collect::<String>();
    assert_eq!(accepted(&format!("{HEAD}rules:\n{}", rules(200))).rules.len(), 200);
    let message = message(&format!("{HEAD}rules:\n{}", rules(201)));
    assert_eq!(message, "policy.yaml:4:3: rules: 201 rules are too many: at most 200 are allowed");
}

#[test]
fn what_an_agent_cannot_ask_is_named_and_nothing_else() {
    let asked = "container: redis\nrole: {command: [a], container: redis}\nmetrics: [{name: keys, type: gauge, command: [a]}]\n";
    assert_eq!(accepted(&format!("{HEAD}collect: agent\n{asked}")).warnings().count(), 0);
    let elsewhere = "collect: agent\nmetrics: [{name: lag, type: gauge, command: [a], container: proxy}]\n\
        rules: [{name: full, when: {usage: memory, above: 85%}, do: [{run: now}]}]\ntasks: {now: {command: [a]}}\n";
    let expected = [
        "the metric lag runs in another container, so it is collected by exec: collect: agent runs commands only in `container`",
        "a sidecar cannot see the resource usage of the application: for rules on usage, it is read by exec, even with collect: agent",
    ];
    assert_eq!(accepted(&format!("{HEAD}{elsewhere}")).warnings().collect::<Vec<_>>(), expected);
    assert_eq!(accepted(&format!("{HEAD}{elsewhere}").replace("collect: agent", "collect: exec")).warnings().count(), 0);
}

#[test]
fn the_last_possible_value_is_accepted_and_the_next_one_is_refused() {
    let longest = format!("{}/zone", ["a"; 127].join("."));
    let too_long = format!("a{longest}");
    // Each value stands in turn for the `$` of its policy.
    let table: [(&str, &[&str], &[&str]); 12] = [
        ("hooks: {rejoin: {script: rejoin.sh, retries: $}}", &["0", "100"], &["101"]),
        ("protect: {quorum: $}", &["1", "1%", "100%"], &["0", "0%", "101%"]),
        ("protect: {evictionsWait: $}", &["0s", "24h"], &["24h1s"]),
        (
            "protect: {spread: ['$']}",
            &["zone", "k8s.io/zone", "my-cloud.io/zone", &longest],
            &["my_cloud.io/zone", "A.io/zone", "-a.io/zone", "a-.io/zone", "a..io/zone", "/zone", "a.io/", "a/b/c", &too_long],
        ),
        (
            "role: {command: [a]}\ntasks: {a: {command: [a], target: '$'}}",
            &["role:primary", "ordinal:0"],
            &["role:", "role:a b", "role:-a", "ordinal:"],
        ),
        (
            "rules: [{name: a, when: {cause: [Crash], $}, do: [recreate]}]",
            &["times: 1", "times: 2", "times: 2, within: 1m", "times: 5, within: 1m"],
            &["times: 0", "times: 6, within: 1m"],
        ),
        (
            "rules: [{name: a, when: {usage: memory, above: $}, do: [recreate]}]",
            &["0.1%", "1000%", "1", "1Ki"],
            &["0%", "1000.1%", "0", "0Ki"],
        ),
        (
            "metrics: [{name: m, type: gauge, command: [a]}]\nrules: [{name: a, when: {metric: m, above: $}, do: [recreate]}]",
            &["0", "-1.5", "1000"],
            &["1e3", ".5", "inf", "1.2.3"],
        ),
        ("rules: [{name: a, when: {usage: memory, above: 85%}, until: {below: $}, do: [recreate]}]", &["85%"], &["85.1%"]),
        ("rules: [{name: a, when: {usage: memory, below: 85%}, until: {above: $}, do: [recreate]}]", &["85%"], &["84.9%"]),
        ("update: {strategy: guarded, window: '$-06:00 UTC'}", &["00:00", "23:59"], &["24:00", "1:00", "01:0", "01:60", "06:00"]),
        ("update: {strategy: guarded, window: '06:00-$ UTC'}", &["00:00", "24:00"], &["24:01", "25:00", "07:75"]),
    ];
    for (policy, possible, impossible) in table {
        let is_valid = |value: &str| parse("redis", &data(&format!("{HEAD}{}", policy.replace('$', value)))).is_ok();
        let refused: Vec<_> = possible.iter().filter(|value| !is_valid(value)).collect();
        let accepted: Vec<_> = impossible.iter().filter(|value| is_valid(value)).collect();
        assert!(refused.is_empty() && accepted.is_empty(), "{policy}: refused {refused:?}, accepted {accepted:?}");
    }
}

#[test]
fn a_script_names_its_interpreter_and_fits_into_64_kib() {
    let of_size = |size: usize| format!("#!/bin/sh\n{}", "x".repeat(size - 10));
    let [full, too_large] = [MAX_SCRIPT_BYTES, MAX_SCRIPT_BYTES + 1].map(of_size);
    for (script, is_valid) in
        [("#!/bin/sh", true), ("#!", false), ("#! \necho\n", false), ("", false), (&full, true), (&too_large, false)]
    {
        let policy = format!("{HEAD}hooks: {{rejoin: {{script: a.sh}}}}");
        let data = BTreeMap::from([("policy.yaml".to_owned(), policy), ("a.sh".to_owned(), script.to_owned())]);
        assert_eq!(parse("redis", &data).is_ok(), is_valid, "{} bytes: {script:.20}", script.len());
    }
}

#[test]
fn a_policy_fits_into_256_kib_with_its_keys() {
    for (size, is_valid) in [(MAX_POLICY_BYTES, true), (MAX_POLICY_BYTES + 1, false)] {
        let padding = " ".repeat(size - HEAD.len() - "policy.yaml".len() - "padding".len());
        let data = BTreeMap::from([("policy.yaml".to_owned(), HEAD.to_owned()), ("padding".to_owned(), padding)]);
        assert_eq!(parse("redis", &data).is_ok(), is_valid, "{size}");
    }
}

#[test]
fn what_the_controller_can_start_is_found_by_its_name() {
    let policy = accepted(WHOLE);
    let started = [
        "position",
        "restart",
        "bootstrap",
        "join",
        "rejoin",
        "reinit",
        "leave",
        "shutdown",
        "postMortem",
        "switchover",
        "freeze",
        "thaw",
        "fence",
        "failover",
        "afterLeave",
        "beforeUpdate",
        "afterUpdate",
    ];
    for (name, hook) in policy.hooks.all() {
        assert_eq!(policy.run_by_controller(name), started.contains(&name).then_some(hook), "{name}");
    }
    assert_eq!(policy.run_by_controller("drain"), policy.traffic.as_ref().unwrap().drain.as_ref());
    assert_eq!(policy.run_by_controller("tasks.throttle"), Some(&policy.tasks["throttle"].hook));
    assert_eq!(policy.run_by_controller("throttle"), None);
}

#[test]
fn a_start_or_a_stop_waits_for_the_controller_only_if_its_hook_uses_what_the_controller_knows() {
    let command = |argument: &str| Program::Command(["sh", "-c", argument].map(str::to_owned).to_vec());
    let script = |text: &str| Program::Script { name: "stop.sh".to_owned(), text: text.into() };
    for (program, asks) in [
        (command("echo $GUARDIAN_REASON"), true),
        (command("echo $GUARDIAN_POD"), false),
        (script("#!/bin/sh\necho ${GUARDIAN_PEERS}\n"), true),
        (script("#!/bin/sh\n[ $GUARDIAN_CLUSTER = new ] || exit 1\n"), true),
        (script("#!/bin/sh\nredis-cli shutdown\n"), false),
    ] {
        let hook = Hook { program, ..rejoin_default() };
        let hooks = Hooks { init: Some(hook.clone()), pre_stop: Some(hook.clone()), ..Hooks::default() };
        let waits = |expected: [Duration; 2]| assert_eq!([hooks.start_wait(), hooks.stop_wait()], expected, "{hooks:?}");
        waits(if asks { [START_WAIT, STOP_WAIT] } else { [Duration::ZERO; 2] });
        let hook = Some(Hook { wait: Some(Duration::from_secs(9)), ..hook });
        let hooks = Hooks { init: hook.clone(), pre_stop: hook, ..Hooks::default() };
        assert_eq!([hooks.start_wait(), hooks.stop_wait()], [Duration::from_secs(9); 2]);
    }
}

#[test]
fn a_policy_that_names_its_sets_selects_no_other_one_and_comes_first() {
    let policy = |name: &str, rest: &str| {
        let text = format!("apiVersion: {}\nkind: {}\n{rest}", super::API_VERSION, super::KIND);
        parse(name, &BTreeMap::from([(names::POLICY_KEY.to_owned(), text)]))
    };
    let policies =
        [("a", ""), ("b", "statefulSets: [store]"), ("c", "statefulSets: [watch]\nselector: {matchLabels: {app: other}}")];
    let policies = policies.map(|(name, rest)| policy(name, rest).unwrap());
    let chosen = |set| Policy::choose(&policies, set, &BTreeMap::new(), &BTreeMap::new()).unwrap().0.name.as_str();
    assert_eq!(["store", "store-2", "watch"].map(chosen), ["b", "a", "a"]);
    // An empty list would otherwise select all.
    for wrong in ["statefulSets: []", "statefulSets: [Store]", "group: {name: db}"] {
        assert!(policy("a", wrong).is_err(), "{wrong}");
    }
}
