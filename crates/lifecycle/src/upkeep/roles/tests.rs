use guardian_policy::reason;
use guardian_policy::role::{Claim, Fault, RoleReport, Silence};

use super::*;
use crate::tests::example::{EXIT_1, Example, OK, policy_of};

/// Three pods of a policy with a role, and what each of them has just reported.
fn example(words: [&str; 3]) -> Example {
    let mut example = Example::at_rest(3);
    example.policy = Some(policy_of("role: {command: [role], every: 5s}"));
    for (ordinal, word) in (0..).zip(words) {
        let claim = Claim::parse(word).ok().map(|claim| (claim, example.now));
        example.observed.roles.insert(ordinal, RoleReport { since: example.now, claim, steady: example.now, silence: None });
    }
    example
}

fn label(example: &mut Example, labels: [&str; 3]) {
    for (pod, label) in example.observed.pods.values_mut().zip(labels) {
        pod.role = (!label.is_empty()).then(|| label.to_owned());
    }
}

/// The changes, as `POD ROLE`.
fn changes(example: &Example) -> Vec<String> {
    let decision = example.decide();
    assert!(decision.steps.iter().all(|step| matches!(step, Step::Note { change: Change::Holder { .. }, .. })), "{decision:?}");
    let told = |change: &Relabel| format!("{} {}", change.pod, change.role.as_deref().unwrap_or("-"));
    decision.upkeep.roles.iter().map(told).collect()
}

#[test]
fn labels_follow_what_the_pods_say_and_then_nothing_is_to_be_done() {
    let mut example = example(["primary 2", "replica", "primary 1"]);
    label(&mut example, ["", "primary", "primary"]);
    assert_eq!(changes(&example), ["redis-1 replica", "redis-2 -", "redis-0 primary"]);
    label(&mut example, ["primary", "replica", ""]);
    assert_eq!(changes(&example), [""; 0]);
}

/// Tells what a pod says from now on.
fn say(example: &mut Example, ordinal: u32, word: &str) {
    let (now, claim) = (example.now, Claim::parse(word).ok().map(|claim| (claim, example.now)));
    example.observed.roles.insert(ordinal, RoleReport { since: now, claim, steady: now, silence: None });
}

/// Decides, and sets the labels as decided. Returns them, with the primary that a `rejoin` is told.
fn settle(example: &mut Example) -> (Vec<String>, Option<u32>) {
    for _ in 0..3 {
        example.label();
    }
    let labels = example.observed.pods.values().map(|pod| pod.role.clone().unwrap_or_else(|| "-".into())).collect();
    (labels, last_primary(&example.observed, example.policy.as_ref().unwrap(), &example.ledger.state))
}

const REJOINS: &str = "role: {command: [role], every: 5s}\nhooks: {rejoin: {command: [rejoin]}}";

fn labels(labels: [&str; 3]) -> Vec<String> {
    labels.map(str::to_owned).to_vec()
}

/// Its server has started again, and believes that it is the primary until it is told otherwise.
#[test]
fn a_restarted_replica_does_not_become_the_primary_while_the_primary_is_away() {
    for (primary, claim) in [("primary 1", "primary 1"), ("primary", "primary")] {
        let mut example = example([primary, "replica", "replica"]);
        example.policy = Some(policy_of(REJOINS));
        assert_eq!(settle(&mut example), (labels(["primary", "replica", "replica"]), Some(0)));
        example.observed.pods.remove(&0);
        example.observed.roles.remove(&0);
        example.crash(1);
        say(&mut example, 1, claim);
        let told = |labels: [&str; 2]| labels.map(str::to_owned).to_vec();
        assert_eq!(settle(&mut example), (told(["replica", "replica"]), Some(0)), "it is told to follow the one that is away");
        assert_eq!(example.decide().early_claims, [example.observed.pods[&1].uid.clone()]);
        example.end_all(&OK);
        example.pass();
        say(&mut example, 1, "replica");
        example.later(1);
        example.new_pod(0);
        say(&mut example, 0, primary);
        assert_eq!(settle(&mut example), (labels(["primary", "replica", "replica"]), Some(0)), "and it is back at once");
    }
}

#[test]
fn when_all_pods_restart_the_last_primary_is_named_to_all_and_has_its_role_again() {
    let mut example = example(["replica", "primary 4", "replica"]);
    example.policy = Some(policy_of(REJOINS));
    settle(&mut example);
    example.later(60);
    for ordinal in 0..3 {
        example.new_pod(ordinal);
        example.observed.roles.remove(&ordinal);
    }
    assert_eq!(settle(&mut example), (labels(["-", "-", "-"]), Some(1)));
    (0..3).for_each(|ordinal| say(&mut example, ordinal, "primary 4"));
    assert_eq!(settle(&mut example), (labels(["-", "primary", "-"]), Some(1)));
}

#[test]
fn a_primary_is_not_named_any_more_once_its_data_is_gone_or_it_has_given_the_role_up() {
    type Spoil = fn(&mut Example);
    let cases: [(&str, Spoil, Option<u32>); 4] = [
        ("it is away", |_| {}, Some(0)),
        ("its volume is another one", |e| e.new_volume(0), None),
        ("it was scaled in", |e| e.observed.set.ordinals = 1..3, None),
        ("it is back and says so", |e| say(e, 0, "replica"), None),
    ];
    for (why, spoil, expected) in cases {
        let mut example = example(["primary 1", "replica", "replica"]);
        example.policy = Some(policy_of(REJOINS));
        settle(&mut example);
        example.observed.pods.get_mut(&0).unwrap().role = None;
        example.observed.roles.remove(&0);
        spoil(&mut example);
        let last = last_primary(&example.observed, example.policy.as_ref().unwrap(), &example.ledger.state);
        assert_eq!(last, expected, "{why}");
    }
}

#[test]
fn a_single_pod_and_the_first_one_of_a_new_cluster_have_their_role_before_they_have_joined() {
    let joins = format!("{REJOINS}\n").replace("hooks: {", "hooks: {join: {command: [join]}, ");
    for replicas in [1, 3] {
        let mut example = Example::at_rest(replicas);
        example.policy = Some(policy_of(&joins));
        example.observed.set.has_volumes = true;
        example.ledger = guardian_ledger::Ledger::new("set");
        example.later(60);
        (0..replicas).for_each(|ordinal| example.new_volume(ordinal));
        (0..replicas).for_each(|ordinal| example.new_pod(ordinal));
        example.observed.set.created = example.now;
        say(&mut example, 0, "primary 1");
        assert_eq!(settle(&mut example).0[0], "primary", "{replicas}");
        assert!(!example.observed.running.is_empty(), "join runs");
        // The volume of a single pod is lost. No other pod could have the role.
        example.later(60);
        example.new_volume(0);
        example.new_pod(0);
        say(&mut example, 0, "primary 1");
        assert_eq!(settle(&mut example).0[0], if replicas == 1 { "primary" } else { "-" }, "{replicas}");
    }
}

/// A version may be a position in a log, which always grows.
#[test]
fn the_ledger_is_written_when_the_role_moves_and_at_most_once_a_minute_for_a_version_that_grows() {
    let mut example = example(["primary 1", "replica", "replica"]);
    settle(&mut example);
    let mut written = 0;
    for version in 2..62 {
        example.later(2);
        say(&mut example, 0, &format!("primary {version}"));
        written += usize::from(example.pass().is_written());
    }
    assert_eq!(written, 2);
    example.ledger.state.holders.get_mut("primary").unwrap().at += SignedDuration::from_hours(24);
    say(&mut example, 0, "primary 62");
    assert!(example.pass().is_written(), "the clock was ahead when it was written last");
    say(&mut example, 1, "primary 99");
    assert!(example.pass().is_written());
    assert_eq!(example.ledger.state.holders["primary"].ordinal, 1);
}

#[test]
fn a_role_that_several_pods_have_belongs_to_nobody_unless_it_is_that_of_the_primary() {
    for (role, version, stays) in [("primary", "", true), ("primary", " 1", false), ("learner", " 1", false)] {
        let mut example = example([&format!("{role}{version}"), "replica", "replica"]);
        settle(&mut example);
        assert_eq!(example.ledger.state.holders.keys().collect::<Vec<_>>(), [role]);
        // The policy prints no versions any more.
        (0..2).for_each(|ordinal| say(&mut example, ordinal, role));
        settle(&mut example);
        assert_eq!(example.ledger.state.holders.contains_key(role), stays, "{role}{version}");
    }
}

#[test]
fn a_role_that_the_policy_names_and_no_pod_has_ever_had_is_reported_after_a_minute() {
    let named = "role: {command: [role], every: 5s}\nupdate: {strategy: guarded, last: 'role:prmary'}\n\
                 metrics: [{name: lag, type: gauge, help: x, command: [lag], on: 'role:repilca'}]\n\
                 tasks: {backup: {command: [x], target: 'role:replica'}}";
    let mut example = example(["primary", "replica", "replica"]);
    example.policy = Some(policy_of(named));
    settle(&mut example);
    let told = |example: &Example| {
        let holds = example.decide().holds.into_iter().filter(|held| held.reason == reason::WaitReason::NoSuchRole);
        holds.map(|held| held.why).collect::<Vec<_>>()
    };
    assert_eq!(told(&example), [""; 0]);
    example.later(60);
    let expected = [
        "`update.last` names the role prmary, which no pod has had yet. The pods report: primary, replica",
        "`metrics.lag.on` names the role repilca, which no pod has had yet. The pods report: primary, replica",
    ];
    assert_eq!(told(&example), expected);
    example.observed.vacant.insert("repilca".into(), example.now);
    assert_eq!(told(&example), expected[..1], "a pod has had it before");
    example.observed.roles.remove(&2);
    assert_eq!(told(&example), [""; 0], "pod 2 may have it");
}

#[test]
fn a_set_on_hold_or_without_a_policy_keeps_its_labels_and_one_without_a_role_loses_them() {
    let mut example = example(["primary", "replica", "replica"]);
    label(&mut example, ["replica", "", ""]);
    example.observed.set.hold = Some("on call".into());
    assert_eq!(changes(&example), [""; 0]);
    example.observed.set.hold = None;
    let policy_with = example.policy.take();
    assert_eq!(changes(&example), [""; 0]);
    example.policy = Some(policy_of(""));
    assert_eq!(changes(&example), ["redis-0 -"]);
    example.policy = policy_with;
    assert_eq!(changes(&example), ["redis-1 replica", "redis-2 replica", "redis-0 primary"]);
}

#[test]
fn silence_is_looked_at_again_when_it_has_lasted_and_said() {
    let mut example = example(["primary", "replica", "replica"]);
    label(&mut example, ["primary", "replica", "replica"]);
    let since = example.now;
    example.observed.roles.get_mut(&0).unwrap().silence =
        Some(Silence { since, why: Some("it hangs".into()), fault: Fault::Command });
    assert_eq!(example.decide().wake, Some(since + SignedDuration::from_secs(15)));
    example.later(15);
    let decision = example.decide();
    assert_eq!((decision.wake, changes(&example)), (None, Vec::new()));
    let [held] = &decision.holds[..] else { panic!("{decision:?}") };
    assert_eq!((held.scenario, held.reason), ("role", reason::WaitReason::RoleUnknown));
    assert!(held.why.starts_with("pod redis-0 does not report its role, and keeps its label"), "{}", held.why);
}

#[test]
fn the_primary_is_the_only_pod_of_the_role_that_the_policy_moves() {
    let role = "role: {command: [role]}\n";
    let moved = format!("{role}hooks: {{switchover: {{command: [x], target: 'role:leader'}}}}\n");
    let both = format!("{moved}update: {{strategy: guarded, last: 'role:master'}}");
    let last = format!("{role}update: {{strategy: guarded, last: 'role:master'}}");
    let at = format!("{role}update: {{strategy: guarded, last: 'ordinal:1'}}");
    let mut example = Example::at_rest(3);
    for (rest, labels, expected) in [
        (moved.as_str(), ["leader", "primary", ""], Some(0)),
        (&moved, ["replica", "primary", ""], None),
        (&both, ["leader", "master", ""], Some(0)),
        (&last, ["primary", "master", ""], Some(1)),
        (&at, ["replica", "replica", "primary"], Some(2)),
        (role, ["replica", "master", "replica"], Some(1)),
        (role, ["master", "primary", "replica"], Some(1)),
        (role, ["primary", "primary", "replica"], None),
        (role, ["", "", ""], None),
    ] {
        label(&mut example, labels);
        assert_eq!(primary(&example.observed, &policy_of(rest)), expected, "{rest} {labels:?}");
    }
}

/// It runs on the nothing that it has, and believes that it is a primary.
#[test]
fn a_pod_whose_join_has_failed_gets_no_role() {
    let mut example = example(["replica", "replica", "primary"]);
    example.policy = Some(policy_of("role: {command: [role], every: 5s}\nhooks: {join: {command: [join]}}"));
    example.observed.set.has_volumes = true;
    (0..3).for_each(|ordinal| example.new_volume(ordinal));
    example.observed.volumes.values_mut().for_each(|volume| volume.is_member = true);
    (0..3).for_each(|ordinal| example.new_pod(ordinal));
    example.play(&OK);
    example.new_volume(2);
    example.new_pod(2);
    example.play(&EXIT_1);
    say(&mut example, 2, "primary");
    assert_eq!(settle(&mut example).0, labels(["replica", "replica", "-"]));
}
