//! What the first released version has written in a cluster counts for this one. `tests/testdata/released/` has the objects as they were stored there.

use guardian_testing::{play, seconds};
use serde_json::Value;

const VOLUME: &str = include_str!("../../../../tests/testdata/released/volume.json");
const MEMBERS: &str = include_str!("../../../../tests/testdata/released/members.json");

#[test]
fn a_marked_volume_has_the_data_of_a_member() {
    let stage = play(async |stage| {
        stage.enable();
        stage.apply_policy("hooks: {join: {command: [join]}, rejoin: {command: [rejoin]}}\n");
        stage.api.put("v1", "persistentvolumeclaims", "shop", "data-redis-0", &serde_json::from_str(VOLUME).unwrap());
        stage.apply_set_with_claims(2);
        stage.until("both volumes are marked", |s| s.marks() == ["data-redis-0 redis", "data-redis-1 redis"]).await;
        stage.until_settled().await;
    });
    let mut hooks = stage.hooks();
    hooks.sort();
    assert_eq!(hooks, ["join redis-1", "rejoin redis-0"]);
}

#[test]
fn programs_in_pods_are_told_the_members_in_the_same_words() {
    let stage = play(async |stage| {
        for (pod, role) in [("redis-0", "primary 1"), ("redis-1", "replica"), ("redis-2", "replica")] {
            stage.runner.prints(pod, role);
        }
        stage.enable();
        stage.apply_policy("members: true\nrole: {command: [role]}\n");
        stage.apply_set(3);
        seconds(30).await;
    });
    let (.., text) = stage.runner.put().into_iter().rfind(|(_, pod, _)| pod == "redis-1").expect("it has the file");
    let [mut before, now]: [Value; 2] = [MEMBERS, &text].map(|text| serde_json::from_str(text).unwrap());
    for (ordinal, member) in now["members"].as_array().unwrap().iter().enumerate() {
        assert!(member["ip"].is_string(), "{member}");
        before["members"][ordinal]["ip"] = member["ip"].clone();
        keeps(&before["members"][ordinal], member);
    }
    before["members"] = now["members"].clone();
    keeps(&before, &now);
}

/// Every field has the same value. There may be new ones.
#[track_caller]
fn keeps(before: &Value, now: &Value) {
    let mut merged = now.clone();
    json_patch::merge(&mut merged, before);
    assert_eq!(&merged, now);
}
