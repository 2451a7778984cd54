//! Every pod has a current list of the members, soon after each change and without needless updates.

use std::time::Duration;

use guardian_hook::protocol::RunResult;
use guardian_testing::{Answer, Fault, Stage, play, seconds};
use serde_json::Value;
use tokio::time::Instant;

const POLICY: &str = "members: true\n";
const ROLE: &str = "role: {command: [role], every: 5s, timeout: 2s}\n";

/// The content of a pod's file as `POD STATE ROLE`; empty if there is none.
fn members(stage: &Stage, pod: &str) -> Vec<String> {
    let Some((_, _, text)) = stage.runner.put().into_iter().rfind(|(_, of, _)| of == pod) else { return Vec::new() };
    let file: Value = serde_json::from_str(&text).unwrap_or_default();
    let member = |member: &Value| {
        ["pod", "state", "role"].map(|key| member.get(key).and_then(Value::as_str).unwrap_or("-").to_owned()).join(" ")
    };
    file.get("members").and_then(Value::as_array).into_iter().flatten().map(member).collect()
}

/// How often the file was written in a pod since then.
fn told(stage: &Stage, pod: &str, since: Instant) -> usize {
    stage.runner.put().iter().filter(|(at, of, _)| of == pod && *at >= since).count()
}

#[test]
fn a_change_is_known_in_every_pod_within_a_second_and_the_rest_is_silence() {
    let stage = play(async |stage| {
        stage.usual(POLICY);
        seconds(1).await;
        for pod in ["redis-0", "redis-1"] {
            assert_eq!(members(&stage, pod), ["redis-0 ready -", "redis-1 ready -"], "{pod}");
        }
        seconds(10).await;
        let since = Instant::now();
        stage.set_ready(1, false);
        seconds(1).await;
        for pod in ["redis-0", "redis-1"] {
            assert_eq!(members(&stage, pod), ["redis-0 ready -", "redis-1 running -"], "{pod}");
            assert_eq!(told(&stage, pod, since), 1, "{pod}");
        }
        let since = Instant::now();
        seconds(3600).await;
        assert_eq!(told(&stage, "redis-0", since), 12, "once in five minutes, in case something in the pod has changed it");
    });
    assert!(stage.runner.started().is_empty(), "no hook was run");
    assert_eq!(stage.held_by(), [""; 0]);
}

#[test]
fn a_role_that_moves_is_known_in_every_pod() {
    play(async |stage| {
        stage.runner.prints("redis-0", "primary 1");
        stage.runner.prints("redis-1", "replica");
        stage.usual(&format!("{POLICY}{ROLE}"));
        stage.until("redis-1 knows it", |s| members(s, "redis-1") == ["redis-0 ready primary", "redis-1 ready replica"]).await;
        stage.runner.prints("redis-0", "replica");
        stage.runner.prints("redis-1", "primary 2");
        seconds(7).await;
        for pod in ["redis-0", "redis-1"] {
            assert_eq!(members(&stage, pod), ["redis-0 ready replica", "redis-1 ready primary"], "{pod}");
        }
    });
}

#[test]
fn a_pod_that_a_scale_in_takes_is_told_of_until_it_is_gone_and_hears_of_the_others_itself() {
    play(async |stage| {
        stage.usual(POLICY);
        seconds(2).await;
        stage.change_set(1, "r1");
        stage.stop_pod(1, None);
        seconds(1).await;
        for pod in ["redis-0", "redis-1"] {
            assert_eq!(members(&stage, pod), ["redis-0 ready -", "redis-1 stopping -"], "{pod}");
        }
        stage.vanish(1);
        seconds(1).await;
        assert_eq!(members(&stage, "redis-0"), ["redis-0 ready -"]);
    });
}

#[test]
fn what_changes_while_a_pod_is_told_is_told_after_it_and_never_before() {
    play(async |stage| {
        let slow = Answer::after(3);
        stage.usual(POLICY);
        seconds(2).await;
        stage.runner.takes_members_like("redis-0", slow);
        let since = Instant::now();
        stage.set_ready(1, false);
        seconds(1).await;
        stage.set_ready(1, true);
        seconds(1).await;
        assert_eq!(told(&stage, "redis-0", since), 0, "the first takes its time");
        seconds(10).await;
        assert_eq!(told(&stage, "redis-0", since), 2);
        assert_eq!(members(&stage, "redis-0"), ["redis-0 ready -", "redis-1 ready -"]);
    });
}

#[test]
fn a_pod_that_cannot_be_told_is_tried_again_and_held_until_it_knows() {
    play(async |stage| {
        stage.usual(POLICY);
        seconds(2).await;
        stage.runner.takes_members_like("redis-0", Answer::exit(1));
        stage.set_ready(1, false);
        stage.until("it is held", |s| s.held_by() == ["MembersNotCurrent"]).await;
        assert_eq!(members(&stage, "redis-1"), ["redis-0 ready -", "redis-1 running -"], "the other knows");
        stage.runner.takes_members_like("redis-0", Answer::exit(0));
        seconds(8).await;
        assert_eq!(members(&stage, "redis-0"), ["redis-0 ready -", "redis-1 running -"]);
        assert_eq!(stage.held_by(), [""; 0]);
        // A lost connection is handled like a failed write.
        stage.api.fail_next("COLLECT", Fault::Status(500));
        let since = Instant::now();
        stage.set_ready(1, true);
        seconds(8).await;
        assert_eq!((told(&stage, "redis-0", since), told(&stage, "redis-1", since)), (1, 1));
    });
}

#[test]
fn a_pod_with_an_older_runner_is_held_and_not_asked_again_and_again() {
    play(async |stage| {
        stage
            .runner
            .takes_members_like("redis-0", Answer { takes: Duration::from_millis(50), result: RunResult::Exited { code: 2 } });
        stage.usual(POLICY);
        stage.until("it is held", |s| s.held_by() == ["MembersNotCurrent"]).await;
        let rounds = || stage.runner.rounds().iter().filter(|round| round.pod == "redis-0").count();
        let before = rounds();
        seconds(3600).await;
        assert_eq!(rounds() - before, 12);
        // The policy no longer requests the file.
        stage.apply_policy(&POLICY.replace("members: true\n", ""));
        stage.until("it is held no more", |s| s.held_by().is_empty()).await;
    });
}

#[test]
fn without_the_policy_s_word_no_pod_is_told_anything() {
    let stage = play(async |stage| {
        stage.usual(&POLICY.replace("members: true\n", ""));
        seconds(60).await;
        stage.set_ready(1, false);
        seconds(90).await;
    });
    assert!(stage.runner.rounds().is_empty());
    assert_eq!(stage.runner.measured().iter().filter(|pod| *pod == "redis-0").count(), 3, "it is only measured, once a minute");
}
