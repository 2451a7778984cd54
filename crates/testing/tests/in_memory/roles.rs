//! Roles: what the pods print becomes their labels, whatever happens to the controller meanwhile.

use std::time::Duration;

use guardian_hook::protocol::RunResult;
use guardian_testing::{ANY_FAULT, Answer, Fault, SILENCE, Stage, Wrong, each_call, play, seconds};
use serde_json::json;

const POLICY: &str = "\
role: {command: [role], every: 5s, timeout: 2s}
hooks:
  rejoin: {command: [rejoin], timeout: 30s, retries: 2, backoff: 5s}
";

/// Two pods that print these roles and have them as labels.
async fn labelled(stage: &Stage, first: &str, second: &str) {
    stage.runner.prints("redis-0", first);
    stage.runner.prints("redis-1", second);
    stage.usual(POLICY);
    let word = |text: &str| text.split_whitespace().next().unwrap_or_default().to_owned();
    let expected = [word(first), word(second)];
    stage.until("the labels are there", |s| s.roles() == expected).await;
    stage.until_settled().await;
}

#[test]
fn pods_are_labelled_with_what_they_print_and_then_left_alone() {
    let stage = play(async |stage| {
        labelled(&stage, "primary 7\n", "replica\n").await;
        let before = stage.runner.asked().len();
        stage.assert_silence_for(Duration::from_secs(1800)).await;
        let asked = stage.runner.asked().len() - before;
        assert!((718..=722).contains(&asked), "two pods every 5 s for half an hour: {asked}");
    });
    assert_eq!(stage.called("PATCH pods"), 2);
    assert_eq!(stage.events(), [""; 0]);
}

#[test]
fn labels_follow_a_switchover_within_an_interval() {
    let stage = play(async |stage| {
        labelled(&stage, "primary 7", "replica").await;
        // The old primary has not noticed the switchover and still claims its old term.
        stage.runner.prints("redis-1", "primary 8");
        seconds(6).await;
        assert_eq!(stage.roles(), ["", "primary"]);
        stage.runner.prints("redis-0", "replica");
        seconds(6).await;
        assert_eq!(stage.roles(), ["replica", "primary"]);
        stage.assert_silence().await;
    });
    assert_eq!(stage.called("PATCH pods"), 5);
}

#[test]
fn a_service_selects_the_new_primary_by_name_for_a_moment_unless_it_also_leads_elsewhere() {
    play(async |stage| {
        let usual = json!({"app": "redis", "stateful-guardian.io/role": "primary"});
        labelled(&stage, "primary 7", "replica").await;
        for (service, stranger) in [("writers", None), ("shards", Some("10.0.9.9"))] {
            stage.apply_service(service, &json!({"selector": usual}));
            stage.endpoints(service, &[0], stranger);
        }
        stage.runner.prints("redis-1", "primary 8");
        stage.until("the labels have moved", |s| s.roles() == ["", "primary"]).await;
        assert_eq!(stage.selector("writers"), json!({"app": "redis", "statefulset.kubernetes.io/pod-name": "redis-1"}));
        assert_eq!(stage.selector("shards"), usual);
        seconds(4).await;
        assert_eq!(stage.selector("writers"), usual);
    });
}

#[test]
fn two_claims_of_one_version_change_nothing_and_are_told_once() {
    let stage = play(async |stage| {
        labelled(&stage, "primary 7", "replica").await;
        stage.runner.prints("redis-1", "primary 7");
        stage.until("it is told", |s| !s.events().is_empty()).await;
        stage.assert_silence().await;
        assert_eq!(stage.roles(), ["primary", "replica"]);
    });
    let why = "redis-0 and redis-1 claim the role primary with the same version 7: their labels are not changed";
    assert_eq!(stage.events(), [format!("Warning StatefulSet RoleContested: {why}")]);
}

/// How `status` and an Event say that a pod keeps its label.
const STAYS: &str = ", and keeps its label until it is no longer ready or another pod is promoted";

#[test]
fn a_primary_whose_command_fails_keeps_its_role_while_it_is_ready_and_the_reason_is_told() {
    let silences = [
        ("it printed 2 lines: one line `ROLE` or `ROLE VERSION` is expected", None),
        ("its role probe exited with code 1", Some(Answer::exit(1))),
        ("its role probe was killed at its timeout", Some(Answer::after(9))),
    ];
    for (why, answer) in silences {
        let stage = play(async |stage| {
            labelled(&stage, "primary", "replica").await;
            match answer {
                Some(answer) => stage.runner.probe("redis-0", answer),
                None => stage.runner.prints("redis-0", "primary\nreplica\n"),
            }
            seconds(22).await;
            stage.assert_silence().await;
            assert_eq!((stage.roles(), stage.held_by()), (labels("primary", "replica"), vec!["RoleUnknown".to_owned()]), "{why}");
            stage.runner.prints("redis-0", "primary");
            stage.until("it speaks again", |s| s.held_by().is_empty()).await;
            assert_eq!(stage.roles(), ["primary", "replica"], "{why}");
        });
        let expected = format!("Normal StatefulSet RoleUnknown: pod redis-0 does not report its role{STAYS}: {why}");
        assert_eq!(stage.events(), [expected]);
    }
}

/// As after a changed password, and as if the API server could not reach the kubelets, while the applications are fine.
#[test]
fn when_no_pod_answers_the_labels_stay_until_a_pod_has_not_been_ready_for_a_while() {
    for fails in [true, false] {
        play(async |stage| {
            labelled(&stage, "primary", "replica").await;
            if fails {
                ["redis-0", "redis-1"].into_iter().for_each(|pod| stage.runner.probe(pod, Answer::exit(1)));
            } else {
                (0..1000).for_each(|_| stage.api.fail_next("COLLECT", Fault::Cut));
            }
            seconds(60).await;
            assert_eq!((stage.roles(), stage.held_by()), (labels("primary", "replica"), vec!["RoleUnknown".to_owned(); 2]));
            stage.set_ready(0, false);
            seconds(14).await;
            assert_eq!(stage.roles(), ["primary", "replica"]);
            seconds(2).await;
            assert_eq!(stage.roles(), ["", "replica"]);
        });
    }
}

/// The others follow it without having started anew, and are told who it is.
#[test]
fn after_a_move_of_the_role_the_others_rejoin_if_the_policy_says_so() {
    let stage = play(async |stage| {
        stage.runner.prints("redis-0", "primary 7");
        ["redis-1", "redis-2"].into_iter().for_each(|pod| stage.runner.prints(pod, "replica"));
        stage.enable();
        stage.apply_policy(&POLICY.replace("timeout: 2s}", "timeout: 2s, outdated: rejoin}"));
        stage.apply_set(3);
        stage.until("there is a primary", |s| s.roles() == ["primary", "replica", "replica"]).await;
        stage.until_settled().await;
        stage.vanish(0);
        stage.runner.prints("redis-1", "primary 8");
        stage.until("the third pod follows", |s| !s.hooks().is_empty()).await;
        stage.until_settled().await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.hooks(), ["rejoin redis-2"]);
    assert_eq!(stage.runner.started()[0].request.env["GUARDIAN_PRIMARY"], "redis-1.redis.shop.svc");
}

fn labels(first: &str, second: &str) -> Vec<String> {
    vec![first.to_owned(), second.to_owned()]
}

#[test]
fn a_pod_that_crashed_keeps_its_role_until_the_bound_and_a_new_pod_has_none() {
    let stage = play(async |stage| {
        labelled(&stage, "primary", "replica").await;
        stage.stop_container(0, "Error", 1);
        stage.set_ready(0, false);
        seconds(9).await;
        assert_eq!(stage.roles(), ["primary", "replica"]);
        seconds(13).await;
        assert_eq!(stage.roles(), ["", "replica"]);
        stage.runner.prints("redis-0", "replica");
        stage.start_container(0);
        stage.until("it is back", |s| s.roles() == ["replica", "replica"]).await;
        stage.vanish(1);
        stage.runner.prints("redis-1", "primary");
        stage.new_pod(1, "r1");
        assert_eq!(stage.roles(), ["replica", ""]);
        stage.until("it is told", |s| s.roles() == ["replica", "primary"]).await;
        stage.until_settled().await;
    });
    assert!(stage.events().iter().all(|e| !e.contains("RoleUnknown")), "{:?}", stage.events());
}

#[test]
fn a_label_that_somebody_else_takes_or_gives_is_put_right() {
    play(async |stage| {
        labelled(&stage, "primary", "replica").await;
        stage.set_role(0, None);
        stage.set_role(1, Some("primary"));
        stage.until("it is put right", |s| s.roles() == ["primary", "replica"]).await;
        stage.assert_silence().await;
    });
}

#[test]
fn nobody_is_asked_on_hold_and_labels_stay() {
    play(async |stage| {
        labelled(&stage, "primary", "replica").await;
        stage.annotate_set("stateful-guardian.io/hold", Some("on call"));
        stage.runner.prints("redis-1", "primary 9");
        seconds(2).await;
        let asked = stage.runner.asked().len();
        stage.assert_silence().await;
        assert_eq!(stage.runner.asked().len(), asked);
        assert_eq!(stage.roles(), ["primary", "replica"]);
        stage.annotate_set("stateful-guardian.io/hold", None);
        stage.until("the hold is over", |s| s.roles() == ["", "primary"]).await;
    });
}

#[test]
fn a_policy_that_asks_for_no_role_any_more_takes_the_labels_away() {
    play(async |stage| {
        labelled(&stage, "primary", "replica").await;
        stage.apply_policy(&POLICY.replace("role: ", "# "));
        stage.until("they are gone", |s| s.roles() == ["", ""]).await;
        let asked = stage.runner.asked().len();
        stage.assert_silence().await;
        assert_eq!(stage.runner.asked().len(), asked);
    });
}

/// Every pod keeps its label until it has been silent for too long, also after a change of the controller.
#[tokio::test(start_paused = true)]
async fn a_controller_that_begins_takes_no_label_away_that_is_right() {
    let stage = Stage::new();
    labelled_by_another(&stage).await;
    let before = stage.called("PATCH pods");
    stage.play(2, seconds(120)).await;
    assert_eq!((stage.roles(), stage.called("PATCH pods")), (vec!["primary".to_owned(), "replica".to_owned()], before));
}

async fn labelled_by_another(stage: &Stage) {
    stage.play(1, labelled(stage, "primary", "replica")).await;
}

#[test]
fn a_namespace_that_gives_no_right_to_label_is_told_and_its_hooks_run_all_the_same() {
    let stage = play(async |stage| {
        labelled(&stage, "primary", "replica").await;
        stage.runner.prints("redis-1", "standby");
        for _ in 0..3 {
            stage.api.fail_next("PATCH pods", Fault::Status(403));
        }
        stage.until_said("Forbidden").await;
        stage.restart_container(1, "Error", 1);
        stage.until("it is rejoined", |s| !s.told().is_empty()).await;
        stage.until("the right is there", |s| s.roles()[1] == "standby").await;
    });
    assert_eq!(stage.told(), ["Crash Succeeded 1"]);
    assert_eq!(stage.said("Forbidden"), 1, "{:?}", stage.events());
}

#[test]
fn pods_with_a_runner_from_before_are_told_of_and_asked_seldom() {
    let stage = play(async |stage| {
        stage.runner.prints("redis-1", "replica");
        for _ in 0..2 {
            stage.api.fail_next("COLLECT", Fault::Status(404));
        }
        stage.usual(POLICY);
        stage.until("it is told", |s| s.events().len() == 2).await;
        let before = stage.runner.asked().len();
        seconds(500).await;
        assert_eq!(stage.runner.asked().len(), before);
    });
    assert_eq!(stage.said("the runner in this pod is too old for this"), stage.events().len());
}

/// The server of the replica starts again and believes that it is the primary, as a Redis does until it has rejoined.
#[test]
fn a_restarted_replica_follows_the_primary_that_is_away_and_does_not_take_its_role() {
    for primary in ["primary 1", "primary"] {
        let stage = play(async |stage| {
            labelled(&stage, primary, "replica").await;
            stage.vanish(0);
            stage.runner.answer([Answer::after(20)]);
            stage.runner.prints("redis-1", primary);
            stage.restart_container(1, "Error", 137);
            seconds(15).await;
            assert_eq!(stage.roles(), ["replica"], "{primary}");
            stage.runner.prints("redis-1", "replica");
            stage.until_settled().await;
            seconds(20).await;
            assert_eq!(stage.roles(), ["replica"], "{primary}");
            stage.new_pod(0, "r1");
            stage.until("the primary is back", |s| s.roles() == ["primary", "replica"]).await;
            stage.until_settled().await;
        });
        let told: Vec<String> =
            stage.runner.started().iter().map(|order| order.request.env["GUARDIAN_PRIMARY"].clone()).collect();
        assert_eq!(told, ["redis-0.redis.shop.svc"; 2], "the replica, and then the primary itself");
        assert_eq!(stage.said("RoleContested"), 0, "{:?}", stage.events());
    }
}

#[test]
fn a_pod_that_still_claims_a_role_that_another_one_took_over_is_reported_until_it_follows() {
    play(async |stage| {
        labelled(&stage, "primary 1", "replica").await;
        stage.runner.prints("redis-1", "primary 2");
        stage.until_said("RoleOutdated").await;
        seconds(1).await;
        assert_eq!((stage.roles(), stage.held_by()), (labels("", "primary"), vec!["RoleOutdated".to_owned()]));
        stage.runner.prints("redis-0", "replica");
        stage.until("it follows", |s| s.held_by().is_empty()).await;
    });
}

#[test]
fn a_role_that_a_service_selects_and_nobody_has_is_reported_after_a_minute() {
    let stage = play(async |stage| {
        stage.apply_service("writers", &json!({"selector": {"app": "redis", "stateful-guardian.io/role": "primary"}}));
        labelled(&stage, "primary 1", "replica").await;
        stage.runner.prints("redis-0", "replica");
        seconds(55).await;
        assert_eq!(stage.held_by(), [""; 0]);
        seconds(15).await;
        assert_eq!(stage.held_by(), ["RoleMissing"]);
        stage.runner.prints("redis-1", "primary 2");
        stage.until("there is one again", |s| s.held_by().is_empty()).await;
    });
    let said = stage.events().into_iter().find(|event| event.contains("RoleMissing")).unwrap_or_default();
    assert!(
        said.contains("the Service writers needs a pod with the role") && said.ends_with("The last one was redis-0"),
        "{said}"
    );
}

#[test]
fn hooks_are_told_their_role_and_who_is_the_primary() {
    let stage = play(async |stage| {
        labelled(&stage, "primary", "replica").await;
        stage.restart_container(1, "Error", 1);
        stage.until("it is rejoined", |s| !s.told().is_empty()).await;
    });
    let started = stage.runner.started();
    let env = &started.first().expect("one run").request.env;
    let told = |name: &str| env.get(name).cloned().unwrap_or_default();
    assert_eq!((told("GUARDIAN_ROLE").as_str(), told("GUARDIAN_PRIMARY").as_str()), ("replica", "redis-0.redis.shop.svc"));
}

/// A role moves from one pod to the other. The sweep kills the controller or makes a call fail at any point of this.
async fn moved(stage: &Stage) {
    labelled(stage, "primary 1", "replica").await;
    stage.runner.prints("redis-0", "replica");
    stage.runner.prints("redis-1", "primary 2");
    stage.until("it has moved", |s| s.roles() == ["replica", "primary"]).await;
}

#[tokio::test(start_paused = true)]
async fn whatever_call_goes_wrong_the_labels_are_right_in_the_end() {
    let ends = async |stage: &Stage, wrong: Wrong<'_>| {
        stage.until_settled().await;
        // A call whose answer was lost is repeated.
        seconds(10).await;
        stage.assert_silence_for(SILENCE).await;
        assert_eq!(stage.roles(), ["replica", "primary"], "{wrong}");
    };
    each_call(&ANY_FAULT, moved, ends).await;
}

#[tokio::test(start_paused = true)]
async fn two_controllers_agree() {
    let stage = Stage::new();
    let script = async {
        moved(&stage).await;
        stage.until_settled().await;
        // The other controller learns about it from its own probe.
        seconds(10).await;
        stage.assert_silence().await;
    };
    stage.play(2, script).await;
}

#[test]
fn a_pod_without_room_for_the_command_keeps_its_role_while_it_is_ready() {
    play(async |stage| {
        labelled(&stage, "primary", "replica").await;
        let result = RunResult::NotStarted { message: "no space left on device".to_owned() };
        stage.runner.probe("redis-0", Answer { takes: Duration::ZERO, result });
        seconds(60).await;
        assert_eq!(stage.roles(), ["primary", "replica"]);
    });
}
