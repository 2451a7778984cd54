//! PVCs grow as far as the policy says and no further, whatever happens to the controller, the pod or the CSI driver.

#![expect(clippy::indexing_slicing, reason = "a missing key of a JSON value gives null")]

use guardian_objects::names;
use guardian_testing::{ANY_FAULT, SILENCE, Stage, Wrong, each_call, play, seconds};
use serde_json::json;
use tokio::time::sleep;

const SIZE: &str = "volumes: {data: {size: 150Mi}}\n";
const RULE: &str =
    "rules: [{name: full, when: {usage: disk, above: 80%}, do: [resize], resize: {disk: {by: 50%, max: 300Mi}}}]\n";
const CLAIM: &str = "data-redis-0";

async fn until_requested(stage: &Stage, claim: &str, size: &str) {
    stage.until(&format!("{claim} requests {size}"), |stage| stage.requested(claim) == size).await;
}

async fn until_held(stage: &Stage, reason: &str, words: &str) {
    stage.until(words, |stage| stage.held_by() == [reason] && stage.state()["holds"].to_string().contains(words)).await;
}

async fn assert_stays(stage: &Stage, size: &str) {
    seconds(120).await;
    assert_eq!(stage.requested(CLAIM), size, "{:#?}", stage.history());
}

/// The only pod's data volume is 90 % full, and the rule has taken its first step.
async fn first_step(stage: &Stage) {
    stage.runner.fills("redis-0", "/data", 90, 100);
    stage.with_disks(RULE, 1);
    until_requested(stage, CLAIM, "150Mi").await;
}

/// One volume grows by a rule, and the other by its size in the policy.
async fn both_grow(stage: &Stage) {
    stage.runner.fills("redis-0", "/data", 90, 100);
    stage.with_disks(&format!("{RULE}volumes: {{wal: {{size: 120Mi}}}}\n"), 1);
    until_requested(stage, CLAIM, "150Mi").await;
    until_requested(stage, "wal-redis-0", "120Mi").await;
    seconds(6).await;
    stage.runner.fills("redis-0", "/data", 90, 150);
    stage.expand(CLAIM, "150Mi");
    stage.expand("wal-redis-0", "120Mi");
    stage.until("all is over", |s| s.told().len() >= 2 && s.state()["rules"].is_null() && s.held_by().is_empty()).await;
}

fn assert_grown_once(stage: &Stage, when: &str) {
    assert_eq!([stage.requested(CLAIM), stage.requested("wal-redis-0")], ["150Mi", "120Mi"], "{when}");
    assert_eq!(stage.told(), ["Rule Succeeded null", "Requested Succeeded null"], "{when}");
}

#[tokio::test(start_paused = true)]
async fn each_volume_grows_once_with_a_fault_at_any_call() {
    let ends = async |stage: &Stage, wrong: Wrong<'_>| {
        sleep(SILENCE).await;
        assert_grown_once(stage, &wrong.to_string());
    };
    each_call(&ANY_FAULT, both_grow, ends).await;
}

#[tokio::test(start_paused = true)]
async fn each_volume_grows_once_with_several_controllers() {
    let stage = Stage::new();
    stage.play(3, both_grow(&stage)).await;
    assert_grown_once(&stage, "three controllers");
}

#[test]
fn a_size_never_lowers_a_request_and_skips_claims_that_are_unbound_or_scaled_in() {
    play(async |stage| {
        stage.with_disks(SIZE, 3);
        stage.patch_claim("data-redis-1", &json!({"spec": {"resources": {"requests": {"storage": "1Gi"}}}}));
        stage.patch_claim("data-redis-2", &json!({"status": {"phase": "Pending"}}));
        stage.new_disk("data-redis-3");
        until_requested(&stage, CLAIM, "150Mi").await;
        stage.apply_policy("volumes: {data: {size: 120Mi}}\n");
        assert_stays(&stage, "150Mi").await;
        let others = ["data-redis-1", "data-redis-2", "data-redis-3", "wal-redis-0"].map(|claim| stage.requested(claim));
        assert_eq!(others, ["1Gi", "100Mi", "100Mi", "100Mi"]);
    });
}

#[test]
fn a_refused_size_that_the_user_corrects_is_not_requested_later() {
    for (corrected, expected) in [(SIZE, "150Mi"), ("members: false\n", "100Mi")] {
        play(async |stage| {
            stage.with_disks("members: false\n", 1);
            stage.until_settled().await;
            stage.api.forbid("persistentvolumeclaims");
            stage.apply_policy("volumes: {data: {size: 150Ti}}\n");
            until_held(&stage, "VolumeCannotGrow", CLAIM).await;
            stage.apply_policy(corrected);
            seconds(5).await;
            stage.api.permit("persistentvolumeclaims");
            assert_stays(&stage, expected).await;
        });
    }
}

#[test]
fn steps_start_from_the_capacity_come_one_at_a_time_and_end_at_the_max() {
    play(async |stage| {
        first_step(&stage).await;
        assert_stays(&stage, "150Mi").await;
        // The driver rounds up.
        for (capacity, next) in [(160, "240Mi"), (240, "300Mi"), (300, "300Mi")] {
            stage.runner.fills("redis-0", "/data", capacity - 1, capacity);
            stage.expand(CLAIM, &format!("{capacity}Mi"));
            assert_stays(&stage, next).await;
        }
        until_held(&stage, "VolumeCannotGrow", "the `max` of rule full").await;
        stage.apply_policy(&RULE.replace("300Mi", "1Gi"));
        until_requested(&stage, CLAIM, "450Mi").await;
    });
}

#[test]
fn an_expansion_that_leaves_the_file_system_as_it_was_is_not_repeated() {
    play(async |stage| {
        first_step(&stage).await;
        stage.expand(CLAIM, "150Mi");
        until_held(&stage, "VolumeCannotGrow", "did not enlarge").await;
        assert_stays(&stage, "150Mi").await;
    });
}

#[test]
fn a_crash_earns_one_step_if_the_volume_was_too_full() {
    for (used, expected) in [(90, "150Mi"), (50, "100Mi")] {
        play(async |stage| {
            stage.runner.fills("redis-0", "/data", used, 100);
            stage.with_disks(&RULE.replace("80%", "80%, for: 10m"), 1);
            assert_stays(&stage, "100Mi").await;
            stage.stop_container(0, "Error", 1);
            assert_stays(&stage, expected).await;
            stage.expand(CLAIM, expected);
            stage.kill(&stage.leader());
            assert_stays(&stage, expected).await;
            until_held(&stage, "VolumeCannotGrow", "keeps crashing").await;
        });
    }
}

#[test]
fn a_rule_measures_and_expands_the_volume_that_it_names() {
    play(async |stage| {
        stage.runner.fills("redis-0", "/data", 90, 100);
        stage.runner.fills("redis-0", "/wal", 10, 100);
        stage.runner.fills("redis-1", "/wal", 90, 100);
        stage.with_disks(&RULE.replace("disk, ", "disk, volume: wal, "), 2);
        assert_stays(&stage, "100Mi").await;
        assert_eq!(
            ["wal-redis-0", "wal-redis-1", "data-redis-1"].map(|claim| stage.requested(claim)),
            ["100Mi", "150Mi", "100Mi"]
        );
    });
}

#[test]
fn only_a_new_claim_gets_the_size_that_a_rule_has_given_another_member() {
    play(async |stage| {
        stage.runner.fills("redis-1", "/data", 90, 100);
        stage.with_disks(RULE, 2);
        until_requested(&stage, "data-redis-1", "150Mi").await;
        stage.runner.fills("redis-1", "/data", 90, 150);
        stage.expand("data-redis-1", "150Mi");
        assert_stays(&stage, "100Mi").await;
        stage.new_disk(CLAIM);
        assert_stays(&stage, "150Mi").await;
    });
}

#[test]
fn progress_and_the_troubles_of_the_driver_are_reported() {
    play(async |stage| {
        first_step(&stage).await;
        until_held(&stage, "VolumeGrowing", "from 100Mi to 150Mi: waiting for the CSI driver").await;
        let report = |kind: &str| {
            let condition = json!({"type": kind, "status": "True", "message": "rate limit", "lastTransitionTime": stage.time()});
            stage.patch_claim(CLAIM, &json!({"status": {"conditions": [condition]}}));
        };
        report("ControllerResizeError");
        until_held(&stage, "VolumeCannotGrow", "rate limit").await;
        report("FileSystemResizePending");
        until_held(&stage, "VolumeGrowing", "waiting for the kubelet").await;
        until_held(&stage, "VolumeCannotGrow", "kubectl delete pod -n shop redis-0").await;
        assert!(!stage.is_evicted(0));
    });
}

#[test]
fn a_misspelt_volume_is_reported() {
    for policy in [SIZE.replace("data", "date"), RULE.replace("disk, ", "disk, volume: date, ")] {
        play(async |stage| {
            stage.with_disks(&policy, 1);
            until_held(&stage, "VolumeCannotGrow", "volumeClaimTemplates are: data, wal").await;
        });
    }
}

#[test]
fn nothing_grows_on_hold_or_beside_another_autoresizer() {
    play(async |stage| {
        stage.with_disks(SIZE, 1);
        stage.annotate_set(names::HOLD, Some("maintenance"));
        assert_stays(&stage, "100Mi").await;
        stage.patch_claim(CLAIM, &json!({"metadata": {"annotations": {"resize.topolvm.io/storage_limit": "1Gi"}}}));
        seconds(1).await;
        stage.annotate_set(names::HOLD, None);
        until_held(&stage, "VolumeCannotGrow", "pvc-autoresizer").await;
        assert_stays(&stage, "100Mi").await;
    });
}
