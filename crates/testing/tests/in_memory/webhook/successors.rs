//! A new StatefulSet beside the PVC of a deleted one: the webhook finds the ledger and the PVC, and asks nothing about other creations.

use super::*;

fn postgres(claim: &str) -> Value {
    let server = json!({"name": "postgres", "image": "postgres:17", "volumeMounts": [{"name": claim, "mountPath": "/data"}]});
    let spec = json!({"template": {"spec": {"containers": [server]}}, "volumeClaimTemplates": [{"metadata": {"name": claim}}]});
    json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "redis", "uid": "new"}, "spec": spec})
}

async fn served() -> Served {
    let api = cluster();
    let all = json!([{"resources": ["statefulsets"]}]);
    api.world(|world| world.edit(&configuration("validating"), |stored| stored["webhooks"][0]["rules"] = all));
    Served::ready(api).await
}

async fn is_allowed(served: &mut Served, set: &Value) -> bool {
    served.post("/validate", review("u", "CREATE", "StatefulSet", set)).await.1["response"]["allowed"] == true
}

fn lists(served: &Served) -> usize {
    served.api.calls().iter().filter(|call| call.kind == "LIST persistentvolumeclaims").count()
}

#[tokio::test]
async fn it_is_denied_by_the_ledger_of_an_earlier_release_unless_the_pvcs_cannot_be_read() {
    let mut served = served().await;
    assert!(is_allowed(&mut served, &postgres("storage")).await);
    assert_eq!(lists(&served), 0, "the namespace has no ledger");

    served.api.put("v1", "persistentvolumeclaims", "shop", "data-redis-0", &json!({}));
    let claim = Resource::new("v1", "persistentvolumeclaims").named("shop", "data-redis-0");
    let uid = served.api.world(|world| world.get(&claim).expect("a PVC")["metadata"]["uid"].clone());
    let start = json!({"podUid": "p", "containerId": "c", "container": "db", "restarts": 0, "created": Timestamp::UNIX_EPOCH, "volume": uid});
    let state = json!({"format": 1, "setUid": "old", "answered": {"0": start}}).to_string();
    let ledger = json!({"metadata": {"labels": {"stateful-guardian.io/ledger": "true"}}, "data": {"state": state}});
    served.api.put("v1", "configmaps", "shop", "guardian-ledger-redis", &ledger);
    while lists(&served) == 0 {
        // The watch has not shown the ledger yet.
        is_allowed(&mut served, &postgres("storage")).await;
    }
    assert!(!is_allowed(&mut served, &postgres("storage")).await);
    assert!(is_allowed(&mut served, &postgres("data")).await);

    let before = lists(&served);
    assert!(is_allowed(&mut served, &set()).await);
    assert_eq!(lists(&served), before, "a Redis without a PVC is a cache");

    served.api.forbid("persistentvolumeclaims");
    assert!(is_allowed(&mut served, &postgres("storage")).await);
}
