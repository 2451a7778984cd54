//! A database that starts empty, in its own StatefulSet or in a successor, whatever happens to the controller meanwhile.
#![expect(clippy::indexing_slicing, reason = "a `Value` has null where there is nothing")]

use std::time::Duration;

use guardian_ledger::State;
use guardian_objects::names;
use guardian_testing::sim::Resource;
use guardian_testing::{Stage, play, seconds};
use serde_json::{Value, json};

const POLICY: &str = "role: {command: [role]}\nidentity: {command: [identity]}\n";

/// The StatefulSet `redis` of the release `shop`, with one pod that has keys.
async fn with_keys(stage: &Stage) {
    stage.runner.prints("redis-0", "primary");
    stage.runner.identifies("redis-0", "created: first\nsize: 3\n");
    stage.enable();
    stage.apply_policy(POLICY);
    stage.apply_set_with_claims(1);
    stage.set_ready(0, true);
    become_redis(stage, "data");
    stage.until("the data is known", |s| s.state()["data"]["members"]["0"]["filled"].is_string()).await;
    stage.until("its home is known", |s| s.state()["data"]["home"].is_object()).await;
}

/// What makes a StatefulSet a Redis of the release `shop`, with its data on this volume.
fn redis(volume: &str) -> Value {
    let server = json!({"name": "redis", "image": "redis:7", "volumeMounts": [{"name": volume, "mountPath": "/data"}]});
    json!({
        "metadata": {"labels": {"app.kubernetes.io/instance": "shop"}},
        "spec": {"template": {"spec": {"containers": [server]}}, "volumeClaimTemplates": [{"metadata": {"name": volume}}]},
        "status": {"readyReplicas": 1},
    })
}

fn become_redis(stage: &Stage, volume: &str) {
    let set = Resource::new("apps/v1", "statefulsets").named("shop", "redis");
    assert!(stage.api.world(|world| world.edit(&set, |set| json_patch::merge(set, &redis(volume)))));
}

/// Creates the StatefulSet `store`, which no policy selects.
fn create_successor(stage: &Stage, annotations: &Value) {
    let mut set = redis("data");
    json_patch::merge(&mut set, &json!({"metadata": {"annotations": annotations}}));
    stage.api.put("apps/v1", "statefulsets", "shop", "store", &set);
    stage.api.put("v1", "persistentvolumeclaims", "shop", "data-store-0", &json!({}));
}

fn alarms(stage: &Stage) -> Vec<String> {
    let series = stage.counted("guardian_data_lost");
    series.iter().filter_map(|labels| Some(labels.split_once("set=\"")?.1.split_once('"')?.0.to_owned())).collect()
}

fn kill_controller(stage: &Stage) {
    stage.kill("controller-0-0");
}

#[test]
fn a_container_that_starts_empty_is_reported_within_a_minute_also_by_the_next_controller() {
    for (answer, is_away, expected) in [
        ("created: second\nsize: 0", false, &["redis"][..]),
        ("created: second\nsize: 9", true, &["redis"]),
        ("size: 3", true, &[]),
    ] {
        play(async |stage| {
            with_keys(&stage).await;
            if is_away {
                kill_controller(&stage);
            }
            stage.runner.identifies("redis-0", answer);
            stage.restart_container(0, "Error", 1);
            stage.set_ready(0, true);
            seconds(55).await;
            assert_eq!(alarms(&stage), expected, "{answer}");
        });
    }
}

#[test]
fn a_size_that_changes_is_not_written() {
    play(async |stage| {
        with_keys(&stage).await;
        seconds(60).await;
        stage.runner.identifies("redis-0", "created: first\nsize: 4000\n");
        stage.assert_silence_for(Duration::from_secs(120)).await;
    });
}

#[test]
fn a_successor_without_a_policy_is_reported_once_its_predecessor_is_gone_until_a_person_accepts_it() {
    for is_away in [false, true] {
        play(async |stage| {
            with_keys(&stage).await;
            create_successor(&stage, &json!({}));
            seconds(600).await;
            assert_eq!(alarms(&stage), [""; 0]);
            if is_away {
                kill_controller(&stage);
            }
            stage.delete_set();
            seconds(55).await;
            assert_eq!(alarms(&stage), ["store"]);
            stage.assert_silence_for(Duration::from_secs(3 * 3600)).await;

            let ledger = Resource::new("v1", "configmaps").named("shop", "guardian-ledger-store");
            let accept = |map: &mut Value| {
                let text = guardian_test_json::at_mut(map, "/data/state").unwrap();
                let mut state: State = serde_json::from_str(text.as_str().unwrap()).unwrap();
                assert!(state.advice_for_lost_data("shop", "store").unwrap().contains("PVC data-redis-0"));
                state.data.accept();
                *text = json!(serde_json::to_string(&state).unwrap());
            };
            assert!(stage.api.world(|world| world.edit(&ledger, accept)));
            seconds(120).await;
            assert_eq!(alarms(&stage), [""; 0]);
        });
    }
}

#[test]
fn an_allowed_successor_and_a_deletion_with_the_pvcs_are_not_reported() {
    for (annotations, deletes_claim) in [(json!({(names::ALLOW_EMPTY_START): "redis"}), false), (json!({}), true)] {
        play(async |stage| {
            with_keys(&stage).await;
            create_successor(&stage, &annotations);
            stage.delete_set();
            seconds(5).await;
            if deletes_claim {
                let claim = Resource::new("v1", "persistentvolumeclaims").named("shop", "data-redis-0");
                stage.api.world(|world| world.delete(&claim)).unwrap();
            }
            seconds(600).await;
            assert_eq!(alarms(&stage), [""; 0]);
        });
    }
}

#[test]
fn a_set_that_is_created_again_on_another_claim_is_reported_until_it_is_back_on_the_first() {
    play(async |stage| {
        with_keys(&stage).await;
        for (volume, answer, expected) in [("storage", "created: second\nsize: 0", &["redis"][..]), ("data", "size: 3", &[])] {
            stage.delete_set();
            seconds(30).await;
            stage.runner.identifies("redis-0", answer);
            stage.apply_set_with_volumes(1, &[volume]);
            stage.set_ready(0, true);
            become_redis(&stage, volume);
            seconds(55).await;
            assert_eq!(alarms(&stage), expected, "{:#}", stage.state());
        }
    });
}

#[test]
fn a_ledger_stays_as_long_as_an_ordinary_pvc_with_its_data() {
    play(async |stage| {
        with_keys(&stage).await;
        let set = Resource::new("apps/v1", "statefulsets").named("shop", "redis");
        let volumes = json!([{"name": "data", "persistentVolumeClaim": {"claimName": "keys"}}]);
        let ordinary = json!({"spec": {"volumeClaimTemplates": null, "template": {"spec": {"volumes": volumes}}}});
        stage.delete_claims();
        stage.api.put("v1", "persistentvolumeclaims", "shop", "keys", &json!({}));
        seconds(1).await;
        stage.api.world(|world| world.edit(&set, |set| json_patch::merge(set, &ordinary)));
        stage.until("its home has moved", |s| guardian_test_json::at(&s.state(), "/data/home/claims/keys").is_some()).await;
        stage.delete_set();
        seconds(3 * 3600).await;
        assert!(!stage.state().is_null());
        stage.delete_claims();
        seconds(2 * 3600).await;
        assert!(stage.state().is_null());
    });
}
