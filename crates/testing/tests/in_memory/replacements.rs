//! The controller's part of `guardian volume replace`.

#![expect(clippy::indexing_slicing, reason = "a missing key of a JSON value gives null")]

use guardian_testing::{KILLED, SILENCE, Stage, Wrong, each_call, seconds};
use serde_json::{Value, json};

const CLAIMS: [&str; 2] = ["data-redis-1", "wal-redis-1"];

async fn replaced(stage: &Stage) {
    stage.with_disks("hooks: {join: {command: [join]}}\n", 2);
    stage.until_settled().await;
    let claims: Value = CLAIMS.into_iter().map(|name| (name, stage.claim(name)["metadata"]["uid"].clone())).collect();
    let mut state = stage.state();
    state["replacement"] = json!({"ordinal": 1, "claims": claims, "requested": stage.time()});
    stage.set_state(&state.to_string());
    stage.until("it is acknowledged", |stage| stage.state()["replacement"]["acknowledged"] == true).await;
    stage.vanish(1);
    CLAIMS.into_iter().for_each(|name| stage.new_disk(name));
    // Without the request, the history of a PVC that is this much older than its pod would be unknown.
    seconds(61).await;
    stage.new_pod(1, "r1");
    stage.until("it has ended", |stage| stage.state()["replacement"].is_null() && stage.held_by().is_empty()).await;
}

#[tokio::test(start_paused = true)]
async fn a_replaced_member_joins_once_with_a_controller_killed_at_any_call() {
    let ends = async |stage: &Stage, wrong: Wrong<'_>| {
        tokio::time::sleep(SILENCE).await;
        let told: Vec<String> = stage.told().into_iter().filter(|told| !told.starts_with("FirstStart")).collect();
        assert_eq!(told, ["VolumeLost Succeeded 1", "Requested Succeeded null"], "{wrong}");
    };
    each_call(&KILLED, replaced, ends).await;
}
