//! Services send traffic to serving pods, and a pod is shed for a while: without faults, and when the controller is killed at any call.

use guardian_objects::names::SERVING;
use guardian_testing::{KILLED, SILENCE, Stage, Wrong, each_call, play, seconds};
use serde_json::json;

const POLICY: &str = "\
traffic: {services: [clients]}
hooks: {rejoin: {command: [rejoin]}}
";
const DRAINS: &str = "\
traffic: {services: [clients], drain: {command: [kick], timeout: 5s}}
hooks: {rejoin: {command: [rejoin]}}
";
const WITHOUT: &str = "hooks: {rejoin: {command: [rejoin]}}\n";

#[test]
fn a_service_asks_for_the_label_once_all_pods_have_it_and_as_long_as_they_do() {
    play(async |stage| {
        stage.usual(POLICY);
        stage.endpoints("clients", &[0, 1], None);
        stage.apply_service("clients", &json!({}));
        stage.until_said("NotSelected").await;
        stage.label_template(true);
        stage.vanish(1);
        stage.new_pod(1, "r2");
        stage.until_settled().await;
        stage.assert_silence().await;
        assert!(!stage.asks("clients"), "one pod has it not");
        stage.vanish(0);
        stage.new_pod(0, "r2");
        stage.endpoints("clients", &[0, 1], None);
        stage.until("all have it", |s| s.asks("clients")).await;
        stage.until_settled().await;
        stage.assert_silence().await;

        // The owner changes the selector to other pods, and a merge keeps the label.
        stage.select("clients", &json!({"app": "maintenance", (SERVING): "true"}));
        stage.until("it sends somewhere again", |s| !s.asks("clients")).await;
        stage.select("clients", &json!({"app": "redis"}));
        stage.until("it is back with the set", |s| s.asks("clients")).await;
        // As after a server-side apply, which replaces the whole selector.
        stage.select("clients", &json!({"app": "redis"}));
        stage.until("it is back", |s| s.asks("clients")).await;
        // A rollback to the older template.
        stage.label_template(false);
        stage.until("it is gone before any pod is lost", |s| !s.asks("clients")).await;
        stage.label_template(true);
        stage.until("it is back", |s| s.asks("clients")).await;
        stage.apply_policy(WITHOUT);
        stage.until("nobody names it", |s| !s.asks("clients")).await;
        stage.assert_silence().await;
    });
}

#[test]
fn a_service_sends_to_a_set_that_comes_back_without_the_guardian() {
    play(async |stage| {
        stage.serving_set(POLICY).await;
        stage.change_set(0, "r1");
        [0, 1].into_iter().for_each(|ordinal| stage.vanish(ordinal));
        seconds(60).await;
        stage.label_template(false);
        stage.until("new pods will not have the label", |s| !s.asks("clients")).await;
    });
}

#[test]
fn a_service_of_two_sets_is_left_to_the_one_whose_pods_have_the_label() {
    play(async |stage| {
        stage.serving_set(POLICY).await;
        stage.apply_neighbour("redis-old");
        seconds(60).await;
        assert!(stage.asks("clients"));
        stage.assert_silence().await;
    });
}

#[test]
fn an_endpoint_of_the_pod_before_the_present_one_is_no_stranger() {
    play(async |stage| {
        stage.enable();
        stage.apply_policy(POLICY);
        stage.apply_set(0);
        stage.label_template(true);
        stage.change_set(2, "r1");
        [0, 1].into_iter().for_each(|ordinal| stage.new_pod(ordinal, "r1"));
        stage.endpoints("clients", &[0, 1], None);
        stage.vanish(1);
        stage.new_pod(1, "r1");
        stage.apply_service("clients", &json!({}));
        stage.until("the Service asks for the label", |s| s.asks("clients")).await;
    });
}

#[test]
fn a_service_that_sends_elsewhere_too_or_names_pods_is_left_alone_and_that_is_said() {
    let cases = [
        (json!({}), Some("10.0.9.9"), "it also sends traffic to 10.0.9.9"),
        (json!({"clusterIP": "None"}), None, "headless"),
        (json!({"publishNotReadyAddresses": true}), None, "not ready"),
        (json!({"selector": {"app": "other"}}), None, "there is no Service clients that selects pods of the StatefulSet"),
    ];
    for (spec, stranger, words) in cases {
        play(async |stage| {
            stage.enable();
            stage.apply_policy(POLICY);
            stage.apply_set(0);
            stage.label_template(true);
            stage.change_set(2, "r1");
            [0, 1].into_iter().for_each(|ordinal| stage.new_pod(ordinal, "r1"));
            stage.endpoints("clients", &[0, 1], stranger);
            stage.apply_service("clients", &spec);
            stage.until_said(words).await;
            seconds(300).await;
            assert!(!stage.asks("clients"), "{words}");
        });
    }
}

#[test]
fn a_pod_is_shed_for_its_time_drained_once_and_serves_again() {
    let stage = play(async |stage| {
        stage.serving_set(DRAINS).await;
        stage.ask_shed(1, Some(300));
        stage.until("it is shed", |s| s.serving() == ["true", "false"]).await;
        stage.until("it is drained", |s| s.hooks() == ["drain redis-1"] && s.is_settled()).await;
        stage.ask_shed(0, Some(300));
        stage.until_said("no other pod is serving").await;
        stage.ask_shed(0, None);
        seconds(200).await;
        assert_eq!(stage.serving(), ["true", "false"]);
        stage.until("it serves again", |s| s.serving() == ["true", "true"]).await;
        stage.until_settled().await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.hooks(), ["drain redis-1"]);
}

async fn swept(stage: &Stage) {
    stage.serving_set(DRAINS).await;
    stage.ask_shed(1, Some(60));
    stage.until("it is shed", |s| s.serving() == ["true", "false"]).await;
    stage.until("it is drained", |s| s.hooks().len() == 1 && s.is_settled()).await;
    stage.until("it serves again", |s| s.serving() == ["true", "true"] && s.state().get("sheds").is_none()).await;
    stage.until_settled().await;
    seconds(90).await;
}

#[tokio::test(start_paused = true)]
async fn a_controller_killed_at_any_call_of_a_shed_ends_it_and_drains_once() {
    let ends = async |stage: &Stage, wrong: Wrong<'_>| {
        stage.assert_silence_for(SILENCE).await;
        let context = || format!("{wrong}: {:#?}", stage.history());
        assert_eq!(stage.hooks(), ["drain redis-1"], "{}", context());
        let told = ["Requested Succeeded null", "Requested Succeeded 1", "Requested Succeeded null"];
        assert_eq!(stage.told(), told, "{}", context());
    };
    each_call(&KILLED, swept, ends).await;
}
