//! Starts whose hook is interrupted, fails for good or cannot run yet, and the reasons of starts that only Events contain.

use guardian_testing::sim::Resource;
use guardian_testing::{Answer, KILLED, POLICY, SILENCE, Stage, Wrong, each_call, play, seconds};
use tokio::time::Instant;

const JOINED: &str = "\
hooks:
  join: {command: [join], timeout: 30s}
  rejoin: {command: [rejoin], timeout: 30s}
";

/// Two pods on new volumes. While the first one joins, its container ends.
async fn interrupted(stage: &Stage) {
    stage.enable();
    stage.apply_policy(JOINED);
    stage.runner.answer([Answer::after(20), Answer::after(20)]);
    stage.apply_set_with_claims(2);
    stage.until("both join", |s| s.hooks().len() == 2).await;
    stage.restart_container(0, "Error", 137);
    stage.until("it joins again", |s| s.hooks().len() > 2).await;
    stage.until_settled().await;
    stage.until("the volumes are marked", |s| s.marks().len() == 2).await;
}

/// The volume of the first pod is lost, and it gets a new one.
fn replace_claim(stage: &Stage) {
    let claim = Resource::new("v1", "persistentvolumeclaims").named("shop", "data-redis-0");
    assert!(stage.api.world(|world| world.delete(&claim)).is_ok(), "there is a claim");
    let new = serde_json::json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim"});
    stage.api.put("v1", "persistentvolumeclaims", "shop", "data-redis-0", &new);
}

#[test]
fn an_interrupted_join_runs_again_and_only_its_success_makes_the_volume_a_members() {
    let stage = play(async |stage| {
        stage.enable();
        stage.apply_policy(JOINED);
        stage.runner.answer([Answer::after(20), Answer::after(20), Answer::exit(1)]);
        stage.apply_set_with_claims(2);
        stage.until("both join", |s| s.hooks().len() == 2).await;
        stage.vanish(0);
        seconds(120).await;
        stage.new_pod(0, "r1");
        stage.until("its next join has failed", |s| s.held_by() == ["HookFailed"]).await;
        assert_eq!(stage.marks(), ["data-redis-1 redis"]);
        stage.until("the volume is marked", |s| s.marks().len() == 2 && s.held_by().is_empty()).await;
        stage.restart_container(0, "Error", 1);
        stage.until("it rejoins", |s| s.hooks().len() == 5).await;
        stage.until_settled().await;
        stage.assert_silence().await;
    });
    assert_eq!(stage.hooks()[2..], ["join redis-0", "join redis-0", "rejoin redis-0"]);
}

#[tokio::test(start_paused = true)]
async fn a_controller_killed_before_or_after_any_call_of_an_interrupted_join_never_rejoins_half_a_copy() {
    let ends = async |stage: &Stage, wrong: Wrong<'_>| {
        stage.assert_silence_for(SILENCE).await;
        let mut hooks = stage.hooks();
        hooks.sort();
        assert_eq!(hooks, ["join redis-0", "join redis-0", "join redis-1"], "{wrong}: {:#?}", stage.history());
    };
    each_call(&KILLED, interrupted, ends).await;
}

/// On a node with cgroup v2, a hook that exceeds the container's memory takes the application with it.
#[test]
fn a_hook_that_ends_its_container_each_time_is_given_up_and_said_so() {
    let stage = play(async |stage| {
        stage.at_rest(POLICY).await;
        stage.runner.answer(vec![Answer::after(5); 20]);
        stage.restart_container(0, "Error", 1);
        for n in 1..=4 {
            stage.until("the hook runs", |s| s.hooks().len() == n).await;
            seconds(1).await;
            stage.stop_container(0, "OOMKilled", 137);
            seconds(10).await;
            stage.start_container(0);
        }
        stage.until_said("HookFailed").await;
        assert_eq!(stage.held_by(), ["HookFailed"]);
        stage.assert_silence().await;
    });
    assert_eq!(stage.hooks().len(), 4);
    assert_eq!(
        stage.said("Warning Pod RejoinFailed: the previous container exited with code 137 (OOMKilled); rejoin is given up"),
        1
    );
    assert_eq!(stage.said("Warning StatefulSet HookFailed"), 1);
}

#[test]
fn what_falls_due_while_the_policy_is_missing_runs_at_once_when_it_is_back() {
    for (policy, hook) in [(POLICY, "rejoin redis-0"), (JOINED, "join redis-0")] {
        let stage = play(async |stage| {
            stage.enable();
            stage.apply_policy(policy);
            stage.apply_set_with_claims(2);
            stage.until_settled().await;
            let before = stage.hooks().len();
            stage.delete_policy();
            seconds(10).await;
            stage.vanish(0);
            if policy == JOINED {
                replace_claim(&stage);
            }
            stage.new_pod(0, "r1");
            seconds(300).await;
            assert_eq!(stage.hooks().len(), before);
            let back = Instant::now();
            stage.apply_policy(policy);
            stage.until("it is done", |s| s.hooks().len() > before).await;
            assert!(back.elapsed().as_secs() < 2, "{:?}", back.elapsed());
            stage.until_settled().await;
            seconds(5).await;
            stage.assert_silence().await;
        });
        assert_eq!(stage.hooks().last().unwrap(), hook);
    }
}

/// A policy for the whole namespace applies while that of the database is replaced.
#[test]
fn a_pod_that_starts_while_another_policy_applies_for_a_moment_joins_all_the_same() {
    let policy = Resource::new("v1", "configmaps").named("shop", "redis-policy");
    let stage = play(async |stage| {
        stage.enable();
        stage.apply_policy("protect: {quorum: majority}\n");
        let other = stage.api.world(|world| world.get(&policy).cloned()).expect("it is stored");
        stage.api.put("v1", "configmaps", "shop", "zz-everything", &other);
        stage.apply_policy(JOINED);
        stage.apply_set_with_claims(2);
        stage.until("both have joined", |s| s.marks().len() == 2).await;
        stage.delete_policy();
        seconds(1).await;
        stage.vanish(0);
        replace_claim(&stage);
        stage.new_pod(0, "r1");
        seconds(60).await;
        assert_eq!(stage.hooks().len(), 2);
        stage.apply_policy(JOINED);
        stage.until("it is done", |s| s.hooks().len() > 2).await;
        stage.until_settled().await;
    });
    assert_eq!(stage.hooks()[2..], ["join redis-0"]);
}

/// What has failed may do so for days.
#[test]
fn hooks_that_have_failed_keep_none_waiting_that_has_just_become_due() {
    const SETS: usize = 40;
    play(async |stage| {
        stage.crowd("storm", &POLICY.replace("retries: 2", "retries: 0"), SETS + 1);
        stage.until("all are noted", |s| s.is_crowd_settled("storm", SETS + 1)).await;
        stage.runner.answer(vec![Answer { result: Answer::exit(1).result, ..Answer::after(25) }; 40 * SETS]);
        (0..SETS).for_each(|n| stage.restart_in_crowd("storm", n));
        seconds(600).await;
        let started = stage.runner.started().len();
        assert!(started > 2 * SETS, "they are tried again: {started}");
        stage.restart_in_crowd("storm", SETS);
        seconds(1).await;
        let last = format!("redis-{SETS}-0");
        assert!(stage.runner.started()[started..].iter().any(|order| order.pod == last));
    });
}

#[test]
fn what_fell_due_while_the_ledger_was_unreadable_runs_as_soon_as_somebody_deletes_it() {
    let stage = play(async |stage| {
        stage.enable();
        stage.apply_policy(POLICY);
        stage.apply_set_with_claims(2);
        stage.until_settled().await;
        stage.set_state("{ garbage");
        stage.delete_pod(0).await;
        stage.new_pod(0, "r1");
        stage.until_said("LedgerUnreadable").await;
        seconds(60).await;
        let deleted = Instant::now();
        stage.delete_ledger();
        stage.until("it rejoins", |s| !s.hooks().is_empty()).await;
        assert!(deleted.elapsed().as_secs() < 2, "{:?}", deleted.elapsed());
        stage.until_settled().await;
        stage.assert_silence().await;
    });
    assert_eq!((stage.hooks(), stage.told()), (vec!["rejoin redis-0".to_owned()], vec!["Deleted Succeeded 1".to_owned()]));
}

#[test]
fn a_pod_that_its_kubelet_has_evicted_is_told_so_even_if_its_status_does_not_say_it() {
    for (events, reason) in [(true, "Evicted"), (false, "Unknown")] {
        let stage = play(async |stage| {
            stage.at_rest(POLICY).await;
            if !events {
                stage.api.forbid("events");
            }
            stage.evict_from_node(0);
            stage.new_pod(0, "r1");
            stage.until("it is seen", |s| !s.told().is_empty()).await;
            stage.until_settled().await;
        });
        assert_eq!(stage.told(), [format!("{reason} Succeeded 1")]);
    }
}

#[test]
fn a_failed_probe_is_told_even_when_the_kubelet_no_longer_says_that_it_kills_the_container() {
    let stage = play(async |stage| {
        stage.at_rest(POLICY).await;
        seconds(60).await;
        stage.fail_liveness_quietly(0);
        stage.until("it is seen", |s| !s.told().is_empty()).await;
        stage.until_settled().await;
    });
    assert_eq!(stage.told(), ["LivenessFailed Succeeded 1"]);
}

/// Kubernetes before 1.34 accepted it.
#[test]
fn a_set_with_a_nameless_volume_claim_template_hides_no_other_set() {
    play(async |stage| {
        let odd = serde_json::json!({
            "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"generation": 1},
            "spec": {"replicas": 1, "volumeClaimTemplates": [{"spec": {}}]},
        });
        stage.api.put("apps/v1", "statefulsets", "other", "odd", &odd);
        stage.at_rest(POLICY).await;
        stage.restart_container(0, "Error", 1);
        stage.until("it rejoins", |s| s.hooks().len() == 1).await;
    });
}
