use guardian_policy::role::{Claim, RoleReport};

use crate::tests::example::{EXIT_1, Example, OK, policy_with};

/// Three pods that report these roles and have them as labels.
fn example(outdated: &str, words: [&str; 3]) -> Example {
    let mut example = Example::at_rest(3);
    let text = format!(
        "rejoin: {{command: [rejoin]}}, switchover: {{command: [move], target: 'role:primary'}}}}\nrole: {{command: [role], outdated: {outdated}"
    );
    example.policy = Some(policy_with(&text));
    example.later(60);
    (0..).zip(words).for_each(|(ordinal, word)| say(&mut example, ordinal, word));
    settle(&mut example);
    assert_eq!(example.runs(), [""; 0], "the first primary has followed no other one");
    example
}

/// Tells what a pod reports from now on.
fn say(example: &mut Example, ordinal: u32, word: &str) {
    let claim = Claim::parse(word).ok().map(|claim| (claim, example.now));
    example.observed.roles.insert(ordinal, RoleReport { since: example.now, claim, steady: example.now, silence: None });
}

/// Makes passes until the labels are as decided and all hooks have ended well.
fn settle(example: &mut Example) {
    for _ in 0..5 {
        example.label();
        example.end_all(&OK);
        example.later(1);
    }
}

/// The runs since the last call.
fn runs(example: &mut Example) -> Vec<String> {
    let runs = example.runs();
    example.told_runs.clear();
    runs
}

/// The former primary knows that it is a replica now, and the third pod has noticed nothing.
#[test]
fn the_replicas_rejoin_once_after_each_move_of_the_role() {
    for versions in [true, false] {
        let word = |version: u32| if versions { format!("primary {version}") } else { "primary".to_owned() };
        for (outdated, expected) in [("report", false), ("rejoin", true)] {
            let mut example = example(outdated, [&word(1), "replica", "replica"]);
            for (version, (from, to, third)) in (2..).zip([(0, 1, 2), (1, 0, 2), (0, 2, 1), (2, 0, 1), (0, 1, 2)]) {
                say(&mut example, from, "replica");
                say(&mut example, to, &word(version));
                settle(&mut example);
                let rejoin = if expected { vec![format!("rejoin redis-{third}")] } else { Vec::new() };
                assert_eq!(runs(&mut example), rejoin, "{outdated} {version}");
                example.later(30);
            }
            settle(&mut example);
            assert_eq!(runs(&mut example), [""; 0], "and then they are left alone");
        }
    }
}

/// As after `replicaof no one` in Redis, while the old primary lives on.
#[test]
fn without_versions_the_others_follow_once_only_one_pod_claims_the_role() {
    let mut example = example("rejoin", ["primary", "replica", "replica"]);
    say(&mut example, 1, "primary");
    settle(&mut example);
    assert_eq!(runs(&mut example), [""; 0]);
    say(&mut example, 0, "replica");
    settle(&mut example);
    assert_eq!(runs(&mut example), ["rejoin redis-2"]);
}

#[test]
fn a_pod_that_starts_after_the_move_rejoins_only_because_of_that() {
    let mut example = example("rejoin", ["primary 1", "replica", "replica"]);
    say(&mut example, 0, "replica");
    say(&mut example, 1, "primary 2");
    example.observed.pods.get_mut(&2).unwrap().containers.get_mut("redis").unwrap().running_since = None;
    settle(&mut example);
    assert_eq!(runs(&mut example), [""; 0], "no hook runs in a container that has ended");
    example.run_again(2);
    settle(&mut example);
    assert_eq!(runs(&mut example), ["rejoin redis-2"]);
}

#[test]
fn a_switchover_that_still_runs_is_not_disturbed() {
    let mut example = example("rejoin", ["primary 1", "replica", "replica"]);
    let run = example.by_hand("switchover", 0);
    example.observed.running.insert(run.clone());
    say(&mut example, 0, "replica");
    say(&mut example, 1, "primary 2");
    example.label();
    example.pass();
    assert_eq!(runs(&mut example), [""; 0]);
    example.end_all(&OK);
    settle(&mut example);
    assert_eq!(runs(&mut example), ["rejoin redis-2"]);
}

/// Pod 0 was cut off while pod 1 was promoted, and its `rejoin` does not help.
#[test]
fn a_pod_that_another_one_has_replaced_as_the_primary_rejoins_once_an_hour_if_the_policy_says_so() {
    let mut example = example("rejoin", ["primary 1", "replica", "replica"]);
    say(&mut example, 1, "primary 2");
    settle(&mut example);
    assert_eq!(runs(&mut example), ["rejoin redis-2"], "it may notice by itself");
    for _ in 0..10 {
        example.later(10);
        settle(&mut example);
    }
    assert_eq!(runs(&mut example), ["rejoin redis-0"]);
    say(&mut example, 2, "primary 3");
    say(&mut example, 1, "replica");
    example.later(10);
    settle(&mut example);
    settle(&mut example);
    assert_eq!(runs(&mut example), ["rejoin redis-0"]);
    example.later(3600);
    settle(&mut example);
    assert_eq!(runs(&mut example), ["rejoin redis-0"]);
}

#[test]
fn a_pod_that_cannot_follow_is_held_like_one_that_has_started() {
    let mut example = example("rejoin", ["primary 1", "replica", "replica"]);
    say(&mut example, 0, "replica");
    say(&mut example, 1, "primary 2");
    example.label();
    example.play(&EXIT_1);
    assert!(example.held_by().contains(&guardian_policy::reason::WaitReason::HookFailed), "{:?}", example.held_by());
}

#[test]
fn replicas_follow_one_at_a_time_if_their_hook_takes_turns() {
    let mut example = example("rejoin", ["primary 1", "replica", "replica"]);
    example.policy.as_mut().unwrap().hooks.rejoin.as_mut().unwrap().parallel = false;
    example.observed.set.ordinals = 0..4;
    example.new_pod(3);
    say(&mut example, 3, "replica");
    settle(&mut example);
    runs(&mut example);
    say(&mut example, 0, "replica");
    say(&mut example, 1, "primary 2");
    example.label();
    (0..3).for_each(|_| drop(example.pass()));
    assert_eq!(runs(&mut example), ["rejoin redis-2"]);
    settle(&mut example);
    assert_eq!(runs(&mut example), ["rejoin redis-3"]);
}
