//! Approvals: whose permission is checked, what is recorded before the answer, and what happens without an approval.

use guardian_policy::Approval;
use guardian_testing::Fault;
use tokio::time::Instant;

use super::*;

/// Another policy than [`POLICY`].
const EDIT: &str = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nhooks:\n  preStop: {command: [steal]}\n";

/// The entries of the ConfigMap with the approvals.
fn recorded(api: &Api) -> Vec<(String, Value)> {
    let map = api.world(|world| world.get(&approvals_key()).cloned()).expect("it is there");
    let data = map["data"].as_object().cloned().unwrap_or_default();
    data.into_iter().map(|(key, value)| (key, serde_json::from_str(value.as_str().expect("text")).expect("JSON"))).collect()
}

/// A review of a new policy by a user with these groups.
fn written_by(user: &str, groups: &[&str], dry_run: bool) -> String {
    let mut review: Value = serde_json::from_str(&review("u", "CREATE", "ConfigMap", &policy(POLICY))).expect("JSON");
    review["request"]["userInfo"] = json!({"username": user, "groups": groups});
    review["request"]["dryRun"] = json!(dry_run);
    review.to_string()
}

async fn write_policy(served: &mut Served) -> Value {
    let (status, answer) = served.post("/validate", written_by("somebody", &[], false)).await;
    assert_eq!(status, 200, "a denial is an answer too");
    answer["response"].clone()
}

async fn create_set(served: &mut Served) -> Value {
    served.post("/mutate", review("u", "CREATE", "StatefulSet", &set())).await.1
}

#[tokio::test]
async fn only_whoever_may_exec_in_the_namespace_writes_its_policies() {
    let api = cluster();
    api.allow_exec("operators", "shop");
    api.allow_exec("elsewhere", "bank");
    let mut served = Served::ready(api.clone()).await;
    let cases: [(&str, &[&str], bool); 4] = [
        ("ann", &["developers"], false),
        ("elsewhere", &[], false),
        ("bob", &["developers", "operators"], true),
        ("somebody", &[], true),
    ];
    for (user, groups, allowed) in cases {
        for dry_run in [true, false] {
            let before = recorded(&api).len();
            let (_, answer) = served.post("/validate", written_by(user, groups, dry_run)).await;
            assert_eq!(answer["response"]["allowed"], allowed, "{user}: {answer}");
            if !allowed {
                assert_eq!(answer["response"]["status"]["code"], 403, "{answer}");
            }
            let expected = usize::from(allowed && !dry_run).max(before);
            assert_eq!(recorded(&api).len(), expected, "{user}, dry run: {dry_run}");
        }
    }
    let [(_, approval)] = recorded(&api).try_into().expect("one content, one approval");
    assert_eq!(
        approval,
        json!({"policy": "redis", "user": "somebody", "time": "1970-01-01T00:00:00Z", "inPlace": true}),
        "the last who did"
    );
}

#[tokio::test]
async fn what_was_approved_is_in_force_once_it_is_stored() {
    let api = cluster();
    let mut served = Served::ready(api.clone()).await;
    assert_eq!(write_policy(&mut served).await["allowed"], true);
    assert_eq!(patch(&create_set(&mut served).await), None, "an approval without a policy does nothing");
    sneak(&api, &policy_key(), POLICY);
    let answer = create_set(&mut served).await;
    assert!(patch(&answer).is_some(), "{answer}");
}

#[tokio::test]
async fn without_an_answer_about_its_author_a_policy_is_not_taken() {
    let api = cluster();
    let mut served = Served::ready(api.clone()).await;
    for fault in [Fault::Silence, Fault::Cut, Fault::Status(403), Fault::Status(500)] {
        api.fail_next("POST subjectaccessreviews", fault);
        let answer = write_policy(&mut served).await;
        assert_eq!(answer["status"]["code"], 503, "{fault:?}: {answer}");
        assert!(answer["status"]["message"].to_string().contains("try again"), "{answer}");
        assert!(recorded(&api).is_empty());
    }
    assert_eq!(write_policy(&mut served).await["allowed"], true);
}

#[tokio::test]
async fn what_cannot_be_recorded_is_not_taken() {
    let api = cluster();
    let mut served = Served::ready(api.clone()).await;
    for fault in [Fault::Silence, Fault::Cut, Fault::Status(403), Fault::Status(500)] {
        for call in ["GET configmaps", "PUT configmaps"] {
            api.fail_next(call, fault);
            let answer = write_policy(&mut served).await;
            assert_eq!(answer["status"]["code"], 503, "{call}, {fault:?}: {answer}");
            assert!(answer["status"]["message"].to_string().contains("could not be recorded"), "{answer}");
            assert!(recorded(&api).is_empty());
        }
    }
}

/// Waits until the ConfigMap with the approvals is there.
async fn restored(api: &Api) {
    while api.world(|world| world.get(&approvals_key()).is_err()) {
        api.changed().await;
    }
}

/// An accident with one object must not stop the hooks of every namespace.
#[tokio::test]
async fn approvals_that_are_deleted_are_written_back_and_stay_in_force() {
    let api = cluster();
    let mut served = Served::ready(api.clone()).await;
    assert_eq!(write_policy(&mut served).await["allowed"], true);
    sneak(&api, &policy_key(), POLICY);
    api.world(|world| world.edit(&approvals_key(), |map| map["metadata"]["labels"] = json!({"team": "ours"})));
    let before = recorded(&api);
    for _ in 0..2 {
        api.world(|world| world.delete(&approvals_key())).expect("it was there");
        assert!(patch(&create_set(&mut served).await).is_some(), "a set that is created in between is guarded");
        restored(&api).await;
        assert_eq!(recorded(&api), before);
        let labels = api.world(|world| world.get(&approvals_key()).expect("it is there")["metadata"]["labels"].clone());
        assert_eq!(labels, json!({"team": "ours"}));
        assert!(patch(&create_set(&mut served).await).is_some());
    }
}

/// As `kubectl replace`, `helm upgrade --force` and Argo CD's `Replace=true` do.
#[tokio::test]
async fn approvals_over_which_the_manifest_is_written_are_written_back_and_stay_in_force() {
    let api = cluster();
    let mut served = Served::ready(api.clone()).await;
    assert_eq!(write_policy(&mut served).await["allowed"], true);
    sneak(&api, &policy_key(), POLICY);
    let before = recorded(&api);
    for is_asked_first in [false, true] {
        api.put(
            "v1",
            "configmaps",
            INSTALLATION,
            names::APPROVALS,
            &json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {}}),
        );
        if is_asked_first {
            assert_eq!(write_policy(&mut served).await["allowed"], true);
        }
        assert!(patch(&create_set(&mut served).await).is_some(), "a set that is created in between is guarded");
        while recorded(&api) != before {
            api.changed().await;
        }
        assert!(patch(&create_set(&mut served).await).is_some());
    }
}

/// As from a backup: the copy has the mark of the webhook.
#[tokio::test]
async fn an_older_copy_of_the_approvals_neither_revokes_nor_revives_anything() {
    let api = cluster();
    let mut served = Served::ready(api.clone()).await;
    let stored = || api.world(|world| world.get(&approvals_key()).cloned()).expect("it is there");
    let restore = |copy: &Value| {
        api.world(|world| {
            world.edit(&approvals_key(), |map| {
                (map["data"], map["metadata"]["annotations"]) = (copy["data"].clone(), copy["metadata"]["annotations"].clone());
            })
        });
    };
    let empty = stored();
    assert_eq!(write_policy(&mut served).await["allowed"], true);
    sneak(&api, &policy_key(), POLICY);
    let (approved, before) = (stored(), recorded(&api));
    let mut other = approved.clone();
    other["data"] = json!({approval("shop", EDIT): "{}"});
    other["metadata"]["annotations"]["stateful-guardian.io/approvals-written"] = json!("0");
    for copy in [&empty, &other] {
        restore(copy);
        while recorded(&api) != before {
            api.changed().await;
        }
        assert!(patch(&create_set(&mut served).await).is_some(), "it stays active");
    }

    api.world(|world| world.edit(&approvals_key(), |map| map["data"] = json!({})));
    while patch(&create_set(&mut served).await).is_some() {}
    while stored()["metadata"]["annotations"] == approved["metadata"]["annotations"] {
        api.changed().await;
    }
    restore(&approved);
    while !recorded(&api).is_empty() {
        api.changed().await;
    }
    assert_eq!(patch(&create_set(&mut served).await), None, "it stays revoked");
}

#[tokio::test]
async fn approvals_whose_keys_are_deleted_are_revoked() {
    let api = cluster();
    approve(&api, POLICY);
    sneak(&api, &policy_key(), POLICY);
    let mut served = Served::ready(api.clone()).await;
    let is_marked = |map: &Value| !map["metadata"]["annotations"].is_null();
    while !api.world(|world| world.get(&approvals_key()).is_ok_and(is_marked)) {
        api.changed().await;
    }
    api.world(|world| world.edit(&approvals_key(), |map| map["data"] = Value::Null));
    while patch(&create_set(&mut served).await).is_some() {}
    assert!(recorded(&api).is_empty());
}

#[tokio::test]
async fn a_webhook_that_finds_no_approvals_makes_room_for_new_ones_and_approves_nothing() {
    let api = cluster();
    approve(&api, POLICY);
    sneak(&api, &policy_key(), POLICY);
    api.world(|world| world.delete(&approvals_key())).expect("it was there");
    let mut served = Served::ready(api.clone()).await;
    restored(&api).await;
    assert!(recorded(&api).is_empty());
    assert_eq!(patch(&create_set(&mut served).await), None);
    assert_eq!(write_policy(&mut served).await["allowed"], true);
}

/// As after an upgrade of the image alone.
#[tokio::test]
async fn without_the_right_to_make_the_approvals_anew_their_author_is_told_what_is_missing() {
    let api = cluster();
    let mut served = Served::ready(api.clone()).await;
    // The webhook also makes them anew by itself, as soon as it sees that they are gone.
    (0..5).for_each(|_| api.fail_next("POST configmaps", Fault::Status(403)));
    api.world(|world| world.delete(&approvals_key())).expect("it was there");
    let answer = write_policy(&mut served).await;
    let message = answer["status"]["message"].to_string();
    assert!(message.contains(names::APPROVALS) && message.contains("apply the guardian's manifests"), "{answer}");
}

/// The replica crashes or gets no answer after it has recorded the approval: the user only has to try again.
#[tokio::test]
async fn an_approval_whose_answer_was_lost_is_made_again_and_harms_nothing() {
    let api = cluster();
    let mut served = Served::ready(api.clone()).await;
    api.fail_next("PUT configmaps", Fault::AnswerLost);
    assert_eq!(write_policy(&mut served).await["status"]["code"], 503);
    assert_eq!(recorded(&api).len(), 1, "it was written all the same");
    assert_eq!(patch(&create_set(&mut served).await), None);
    assert_eq!(write_policy(&mut served).await["allowed"], true);
    assert_eq!(recorded(&api).len(), 1);
}

#[tokio::test]
async fn a_conflict_is_tried_again_but_not_for_ever() {
    let api = cluster();
    let mut served = Served::ready(api.clone()).await;
    for _ in 0..3 {
        api.fail_next("PUT configmaps", Fault::Status(409));
    }
    assert_eq!(write_policy(&mut served).await["allowed"], true);
    for _ in 0..100 {
        api.fail_next("PUT configmaps", Fault::Status(409));
    }
    assert_eq!(write_policy(&mut served).await["status"]["code"], 503);
}

#[tokio::test(start_paused = true)]
async fn replicas_that_record_at_once_lose_none_of_their_approvals() {
    let api = cluster();
    let replica = |name: &str| Store::new(api.process(name).client(), INSTALLATION, &Registry::new()).expect("a store");
    let replicas = ["a", "b", "c"].map(|name| (name, replica(name)));
    let all = replicas.iter().flat_map(|(name, store)| (0..5).map(move |n| (name, store, n)));
    let recording = all.map(|(name, store, n)| async move {
        let [namespace, user] = ["shop", "somebody"].map(str::to_owned);
        let approval = Approval { namespace, user, policy: format!("{name}{n}"), digest: format!("{name}{n}") };
        store.record(&approval, Timestamp::UNIX_EPOCH, Instant::now() + Duration::from_secs(1)).await
    });
    for result in join_all(recording).await {
        result.expect("recorded");
    }
    let keys: Vec<String> = recorded(&api).into_iter().map(|(key, _)| key).collect();
    let expected: Vec<String> = ["a", "b", "c"].iter().flat_map(|name| (0..5).map(move |n| format!("shop.{name}{n}"))).collect();
    assert_eq!(keys, expected);
}

#[tokio::test]
async fn a_policy_that_came_past_the_webhook_waits_until_somebody_who_may_asks_for_it() {
    let api = cluster();
    sneak(&api, &policy_key(), POLICY);
    let mut served = Served::ready(api.clone()).await;
    let answer = create_set(&mut served).await;
    assert_eq!(patch(&answer), None, "{answer}");
    assert!(answer["response"]["warnings"].to_string().contains("guardian policy approve -n shop redis"), "{answer}");

    // `guardian policy approve` sets the annotation. Its value does not matter, only who sets it.
    let mut annotated = policy(POLICY);
    annotated["metadata"]["annotations"] = json!({names::APPROVE: "please"});
    let mut review: Value = serde_json::from_str(&review("u", "UPDATE", "ConfigMap", &annotated)).expect("JSON");
    review["request"]["oldObject"] = policy(POLICY);
    let (_, answer) = served.post("/validate", review.to_string().replace("somebody", "nobody")).await;
    assert_eq!(answer["response"]["status"]["code"], 403, "{answer}");
    assert_eq!(patch(&create_set(&mut served).await), None);
    let (_, answer) = served.post("/validate", review.to_string()).await;
    assert_eq!(answer["response"]["allowed"], true, "{answer}");
    let answer = create_set(&mut served).await;
    assert!(patch(&answer).is_some(), "{answer}");
}

#[tokio::test]
async fn an_edit_past_the_webhook_leaves_what_was_approved_in_force() {
    let api = cluster();
    approve(&api, POLICY);
    sneak(&api, &policy_key(), POLICY);
    let mut served = Served::ready(api.clone()).await;
    let before = patch(&create_set(&mut served).await).expect("guarded");
    api.world(|world| world.edit(&policy_key(), |map| map["data"][names::POLICY_KEY] = json!(EDIT)));
    while served.store.facts().waiting.is_empty() {
        tokio::task::yield_now().await;
    }
    let answer = create_set(&mut served).await;
    assert_eq!(patch(&answer), Some(before), "as before");
    assert!(answer["response"]["warnings"].to_string().contains("the last edit of policy redis is not approved"), "{answer}");

    // Another replica has approved it. The next review finds out, whether or not the watch has reported it.
    approve(&api, EDIT);
    let answer = create_set(&mut served).await;
    assert!(patch(&answer).expect("guarded").to_string().contains("revision"), "{answer}");
    assert_eq!(answer["response"]["warnings"], Value::Null, "{answer}");
}
