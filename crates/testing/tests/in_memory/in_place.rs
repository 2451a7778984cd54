//! Running pods whose template lacks the guardian's part.
#![expect(clippy::indexing_slicing, reason = "a test ends where it fails")]

use guardian_objects::names;
use guardian_testing::sim::{Key, Resource};
use guardian_testing::{Stage, play, seconds};
use serde_json::{Value, json};

const POLICY: &str = "from: redis-basic\n";

fn set() -> Key {
    Resource::new("apps/v1", "statefulsets").named("shop", "redis")
}

fn pod(ordinal: u32) -> Key {
    Resource::new("v1", "pods").named("shop", &format!("redis-{ordinal}"))
}

fn read(stage: &Stage, key: &Key) -> Value {
    stage.api.world(|world| world.get(key).cloned().unwrap_or_default())
}

fn is_labelled(stage: &Stage, ordinal: u32) -> bool {
    read(stage, &pod(ordinal))["metadata"]["labels"][names::GUARDED] == "true"
}

fn is_marked(stage: &Stage) -> bool {
    read(stage, &set())["metadata"]["annotations"][names::IN_PLACE].is_string()
}

/// A Redis of two pods that has run without the guardian.
fn run_unguarded(stage: &Stage) {
    stage.enable();
    stage.apply_set(0);
    stage.api.world(|world| {
        world.edit(&set(), |set| {
            set["spec"]["template"]["metadata"]["annotations"] = json!({});
            set["spec"]["template"]["spec"] = json!({"containers": [{"name": "redis", "image": "redis:7"}]});
        })
    });
    stage.change_set(2, "r1");
    for (ordinal, role) in [(0, "primary"), (1, "replica")] {
        stage.new_pod(ordinal, "r1");
        stage.unguard_pod(ordinal);
        stage.runner.prints(&format!("redis-{ordinal}"), role);
    }
}

async fn guard(stage: &Stage) {
    run_unguarded(stage);
    stage.apply_policy(POLICY);
    stage.approve_policy_in_place(POLICY);
    stage.until("both have rejoined", |stage| stage.hooks().len() == 2 && stage.is_settled()).await;
}

#[test]
fn only_a_new_approval_guards_running_pods() {
    play(async |stage| {
        run_unguarded(&stage);
        stage.apply_policy(POLICY);
        seconds(120).await;
        assert!(!is_marked(&stage) && !is_labelled(&stage, 0) && stage.runner.copies.attempts() == 0);

        stage.approve_policy_in_place(POLICY);
        seconds(10).await;
        assert!(is_marked(&stage));
        assert_eq!(stage.roles(), ["primary", "replica"]);
        assert_eq!(stage.runner.copies.attempts(), 2);
    });
}

#[test]
fn a_restarted_container_a_new_pod_and_a_wiped_folder_get_the_runner_again() {
    play(async |stage| {
        guard(&stage).await;
        seconds(60).await;
        stage.restart_container(1, "Error", 1);
        stage.until("the container has rejoined", |stage| stage.hooks().len() == 3).await;
        stage.delete_pod(1).await;
        stage.new_pod(1, "r1");
        stage.unguard_pod(1);
        stage.until("the pod has rejoined", |stage| stage.hooks().len() == 4).await;
        let started = stage.runner.started();
        let mut folders = Vec::from_iter(started.iter().filter_map(|order| Some(&order.runner.as_ref()?.folder)));
        folders.sort();
        folders.dedup();
        assert_eq!(folders.len(), 4, "no folder has the name of one whose records are gone");

        stage.runner.copies.wipe();
        stage.runner.prints("redis-0", "replica");
        stage.runner.prints("redis-1", "primary");
        seconds(60).await;
        assert_eq!(stage.runner.copies.count(), 2);
        assert_eq!(stage.roles(), ["replica", "primary"]);
    });
}

#[test]
fn a_pod_that_cannot_take_the_runner_is_reported_and_not_asked_again_and_again() {
    play(async |stage| {
        stage.runner.copies.refuse("its image has no sh");
        run_unguarded(&stage);
        stage.apply_policy(POLICY);
        stage.approve_policy_in_place(POLICY);
        seconds(300).await;
        assert_eq!(stage.held_by(), ["NoRunner"]);
        assert!(stage.is_settled(), "nothing waits for a hook that cannot run");
        assert_eq!(stage.runner.copies.attempts(), 2);
    });
}

#[test]
fn a_hold_keeps_everything_and_an_exclusion_takes_everything_back() {
    play(async |stage| {
        guard(&stage).await;
        stage.annotate_set(names::HOLD, Some("maintenance"));
        stage.annotate_set(names::INJECT, Some("false"));
        seconds(60).await;
        assert!(is_marked(&stage) && is_labelled(&stage, 0));

        stage.annotate_set(names::HOLD, None);
        seconds(60).await;
        assert!(!is_marked(&stage) && !is_labelled(&stage, 0) && !is_labelled(&stage, 1));
        assert_eq!(stage.runner.copies.count(), 0);
        assert!(read(&stage, &pod(0))["metadata"]["labels"][names::ROLE].is_null());
        let budgets = Resource::new("policy/v1", "poddisruptionbudgets");
        assert_eq!(stage.api.world(|world| world.list(&budgets, "shop").count()), 0);
    });
}

#[test]
fn the_first_rollout_is_a_guarded_update_and_ends_the_mark() {
    play(async |stage| {
        guard(&stage).await;
        stage.runner.prints("redis-0", "replica");
        stage.runner.prints("redis-1", "primary");
        seconds(60).await;
        stage.inject(true);
        stage.change_set(2, "r2");
        // Kubernetes would begin with the highest ordinal, which is the primary.
        for ordinal in [0, 1] {
            assert!(is_marked(&stage));
            stage.let_evicted_pod_go(ordinal).await;
            stage.new_pod(ordinal, "r2");
        }
        stage.until("the mark has ended", |stage| !is_marked(stage) && stage.is_settled()).await;
        assert!(is_labelled(&stage, 0) && is_labelled(&stage, 1));
    });
}

#[test]
fn a_rollout_that_drops_the_mark_leaves_the_old_pods_guarded() {
    play(async |stage| {
        guard(&stage).await;
        stage.annotate_set(names::IN_PLACE, None);
        stage.inject(true);
        seconds(30).await;
        assert!(is_marked(&stage) && is_labelled(&stage, 0));
        assert_eq!(stage.runner.copies.count(), 2);
    });
}
