//! A StatefulSet that is deleted without its pods and made again: the webhook finds the template that they carry.

use guardian_testing::Fault;

use super::*;

const EDIT: &str = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nhooks:\n  preStop: {command: [halt]}\n";

fn own() -> Value {
    let mut set = set();
    set["spec"]["selector"] = json!({"matchLabels": {"app": "redis"}});
    set
}

async fn created(served: &mut Served) -> Value {
    let (_, answer) = served.post("/mutate", review("u", "CREATE", "StatefulSet", &own())).await;
    let patch = patch(&answer).and_then(|patch| serde_json::from_value::<json_patch::Patch>(patch).ok()).expect("guarded");
    let mut set = own();
    json_patch::patch(&mut set, &patch).expect("it fits");
    set["spec"]["template"].take()
}

/// Leaves behind what `kubectl delete --cascade=orphan` leaves: a ledger, revisions and a pod.
fn orphan(api: &Api, template: &Value) {
    let ledger = json!({"metadata": {"labels": {"stateful-guardian.io/ledger": "true"}}});
    api.put("v1", "configmaps", "shop", "guardian-ledger-redis", &ledger);
    for (revision, image) in [(1, "redis:4"), (2, "redis:5"), (3, "redis:6")] {
        let mut template = template.clone();
        template["$patch"] = json!("replace");
        template["spec"]["containers"][0]["image"] = json!(image);
        let data = json!({"spec": {"template": template}});
        let revision = json!({"metadata": {"name": format!("redis-{revision}"), "labels": {"app": "redis"}}, "revision": revision, "data": data});
        api.put("apps/v1", "controllerrevisions", "shop", revision["metadata"]["name"].as_str().expect("a name"), &revision);
    }
    let pod = json!({"metadata": {"labels": {"app": "redis", "controller-revision-hash": "redis-2"}}});
    api.put("v1", "pods", "shop", "redis-1", &pod);
}

fn edit(api: &Api) {
    approve(api, EDIT);
    assert!(api.world(|world| world.edit(&policy_key(), |map| map["data"][names::POLICY_KEY] = json!(EDIT))));
}

async fn until_edited(served: &Served) {
    let revision = |served: &Served| served.store.facts().policies["shop"]["redis"].revision.clone();
    let before = revision(served);
    edit(&served.api);
    while revision(served) == before {
        tokio::task::yield_now().await;
    }
}

async fn guarded() -> Served {
    let api = cluster();
    approve(&api, POLICY);
    sneak(&api, &policy_key(), POLICY);
    Served::ready(api).await
}

#[tokio::test]
async fn after_an_edit_of_the_policy_it_gets_what_its_running_pods_carry() {
    let mut served = guarded().await;
    let running = created(&mut served).await;
    orphan(&served.api, &running);
    until_edited(&served).await;
    while created(&mut served).await != running {
        // The watch has not shown the ledger yet.
        tokio::task::yield_now().await;
    }

    served.api.fail_next("LIST controllerrevisions", Fault::Status(500));
    assert_ne!(created(&mut served).await, running, "without an answer, it is written as any new one");
    let pod = Resource::new("v1", "pods").named("shop", "redis-1");
    let owner = json!([{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "redis", "uid": "old", "controller": true}]);
    served.api.world(|world| world.edit(&pod, |pod| pod["metadata"]["ownerReferences"] = owner));
    assert_ne!(created(&mut served).await, running, "pods that are deleted with their owner are not taken over");
}

#[tokio::test]
async fn about_one_that_was_never_there_nobody_is_asked() {
    let mut served = guarded().await;
    let asked = |served: &Served| served.api.calls().iter().filter(|call| call.kind == "LIST controllerrevisions").count();
    loop {
        let before = asked(&served);
        created(&mut served).await;
        // Until the ledgers are listed, any StatefulSet may have been there.
        if asked(&served) == before {
            break;
        }
    }
}
