//! The tutorial's Redis, exactly as in `examples/redis`.

use guardian_e2e::ledger::attempts;
use guardian_e2e::{
    Failure, Namespace, Outcome, container_id, eventually, example, installation, namespace, restarts, uid, until,
};
use guardian_ledger::Verdict;
use guardian_objects::names;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::ResourceExt as _;
use serde_json::{Value, json};

const SET: &str = "redis-sts";
const FIRST: &str = "redis-sts-0";
const SECOND: &str = "redis-sts-1";

#[tokio::test]
async fn a_killed_redis_server_rejoins_its_primary_exactly_once() -> Outcome {
    namespace::enabled("redis-killed", async |ns| {
        apply_redis(ns).await?;
        rewritten_field_by_field(ns).await?;
        for pod in [FIRST, SECOND] {
            let ready = ns.ready(pod).await?;
            assert_eq!(ready.spec.as_ref().and_then(|s| s.priority), Some(1_000_000), "the priority class is in force");
            ns.until_answered(SET, pod, &container_id(&ready), Verdict::Succeeded).await?;
        }
        names_resolve(ns).await?;
        replicates(ns, SECOND, FIRST).await?;
        assert_eq!(redis(ns, FIRST, &["set", "greeting", "hello"]).await?, "OK");

        let back = ns.kill_server(SECOND).await?;
        let ledger = ns.until_answered(SET, SECOND, &container_id(&back), Verdict::Succeeded).await?;
        let [run] = attempts(&ledger, "rejoin", SECOND).try_into().expect("exactly one run");
        // A kubelet may restart a container without reporting how the previous one has ended. The guardian must not guess then.
        let mut statuses = back.status.iter().flat_map(|status| status.container_statuses.iter().flatten());
        let is_reported = statuses.any(|status| status.last_state.as_ref().is_some_and(|last| last.terminated.is_some()));
        let reason = if is_reported { "Crash" } else { "Unknown" };
        assert_eq!((run.reason.as_str(), run.attempt), (reason, Some(1)));
        let event = |reason: &str| ("Normal".to_owned(), reason.to_owned());
        let (mut events, mut expected) = (ns.our_events(SECOND).await?, [event(reason), event("FirstStart")]);
        events.sort();
        expected.sort();
        assert_eq!(events, expected, "one Event for each");
        assert_eq!(ns.our_events(FIRST).await?, [event("FirstStart")]);
        replicates(ns, SECOND, FIRST).await?;
        assert_eq!(redis(ns, SECOND, &["get", "greeting"]).await?, "hello");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn nothing_runs_again_for_a_start_that_was_answered() -> Outcome {
    namespace::enabled("redis-answered", async |ns| {
        apply_redis(ns).await?;
        ns.ready(FIRST).await?;
        // A server that is killed before its `join` has succeeded joins again instead of rejoining.
        let joined = ns.ready(SECOND).await?;
        ns.until_answered(SET, SECOND, &container_id(&joined), Verdict::Succeeded).await?;
        let back = ns.kill_server(SECOND).await?;
        ns.until_answered(SET, SECOND, &container_id(&back), Verdict::Succeeded).await?;

        // A change of the pod that means nothing, followed by a restart in the same StatefulSet. Once the controller has handled the
        // restart, it has also seen the change.
        ns.kubectl.run(&["annotate", "pod", SECOND, "example.com/note=nothing"]).await?.ok()?;
        ns.kubectl.run(&["label", "pod", SECOND, "example.com/label=nothing"]).await?.ok()?;
        let first = ns.kill_server(FIRST).await?;
        let ledger = ns.until_answered(SET, FIRST, &container_id(&first), Verdict::Succeeded).await?;
        assert_eq!(attempts(&ledger, "rejoin", SECOND).len(), 1, "once for the kill, not again for the annotation");
        assert_eq!(attempts(&ledger, "rejoin", FIRST).len(), 1);
        assert!(ledger.state.runs.is_empty() && ledger.state.episodes.is_empty(), "nothing is left open: {:?}", ledger.state);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_deleted_pod_saves_its_data_by_its_pre_stop_hook_and_rejoins_once() -> Outcome {
    namespace::enabled("redis-deleted", async |ns| {
        apply_redis(ns).await?;
        let before = ns.ready(FIRST).await?;
        ns.until_answered(SET, FIRST, &container_id(&before), Verdict::Succeeded).await?;
        let volume = volume(ns, "data-redis-sts-0").await?;
        // Without save points, Redis does not save at SIGTERM, so only the hook does.
        assert_eq!(redis(ns, FIRST, &["config", "set", "save", ""]).await?, "OK");
        assert_eq!(redis(ns, FIRST, &["set", "written", "just before"]).await?, "OK");

        ns.kubectl.run(&["delete", "pod", FIRST, "--wait=false"]).await?.ok()?;
        let after = ns.replaced(&before).await?;
        assert_eq!(self::volume(ns, "data-redis-sts-0").await?, volume, "the same volume");
        assert_eq!(restarts(&after), 0);
        let ledger = ns.until_answered(SET, FIRST, &container_id(&after), Verdict::Succeeded).await?;
        let [run] = attempts(&ledger, "rejoin", FIRST).try_into().expect("exactly one run");
        assert_eq!((run.reason.as_str(), run.pod_uid), ("Deleted", uid(&after)));
        assert_eq!(redis(ns, FIRST, &["get", "written"]).await?, "just before");
        let failed = ns.kubectl.run(&["get", "events", "--field-selector=reason=FailedPreStopHook", "-o", "name"]).await?.ok()?;
        assert_eq!(failed.stdout, "", "a clean stop leaves no warning");
        Ok(())
    })
    .await
}

/// Replicas copy what the primary has, and on a new volume that is nothing.
#[tokio::test]
async fn a_primary_that_has_lost_its_volume_copies_from_the_replica_that_took_over() -> Outcome {
    namespace::enabled("redis-emptied", async |ns| {
        apply_redis(ns).await?;
        let before = ns.ready(FIRST).await?;
        replicates(ns, SECOND, FIRST).await?;
        assert_eq!(redis(ns, FIRST, &["set", "greeting", "hello"]).await?, "OK");
        eventually("the replica has the key", async || {
            redis(ns, SECOND, &["get", "greeting"]).await.and_then(|said| expect(&said, "hello"))
        })
        .await?;
        ns.delete_volume("data-redis-sts-0").await?;
        ns.kubectl.run(&["delete", "pod", FIRST, "--wait=false"]).await?.ok()?;
        ns.replaced(&before).await?;
        replicates(ns, FIRST, SECOND).await?;
        for pod in [FIRST, SECOND] {
            assert_eq!(redis(ns, pod, &["get", "greeting"]).await?, "hello", "{pod}");
        }
        labelled(ns, SECOND, "primary").await
    })
    .await
}

/// The other pod was promoted in the meantime, as an administrator or Sentinel does it, and nobody has told the guardian.
#[tokio::test]
async fn a_former_primary_follows_the_pod_that_was_promoted_by_hand() -> Outcome {
    namespace::enabled("redis-promoted", async |ns| {
        apply_redis(ns).await?;
        let before = ns.ready(FIRST).await?;
        replicates(ns, SECOND, FIRST).await?;
        ns.kubectl.run(&["create", "quota", "away", "--hard=pods=1"]).await?.ok()?;
        ns.kubectl.run(&["delete", "pod", FIRST]).await?.ok()?;
        assert_eq!(redis(ns, SECOND, &["replicaof", "no", "one"]).await?, "OK");
        assert_eq!(redis(ns, SECOND, &["set", "greeting", "hello"]).await?, "OK");
        labelled(ns, SECOND, "primary").await?;

        ns.kubectl.run(&["delete", "quota", "away"]).await?.ok()?;
        // The StatefulSet controller tries again after a growing pause, or at once when the set changes.
        ns.kubectl.run(&["annotate", "statefulset", SET, "example.com/note=again"]).await?.ok()?;
        ns.replaced(&before).await?;
        replicates(ns, FIRST, SECOND).await?;
        assert_eq!(redis(ns, FIRST, &["get", "greeting"]).await?, "hello");
        // It stays the primary when it restarts itself.
        let back = ns.kill_server(SECOND).await?;
        ns.until_answered(SET, SECOND, &container_id(&back), Verdict::Succeeded).await?;
        replicates(ns, FIRST, SECOND).await
    })
    .await
}

/// Applies the PriorityClass, which exists once per cluster, then the policy and the StatefulSet.
async fn apply_redis(ns: &Namespace) -> Outcome {
    ns.priority_class().await?;
    ns.kubectl.apply(&example("policy.yaml")).await?;
    ns.kubectl.apply(&example("statefulset.yaml")).await?;
    Ok(())
}

async fn rewritten_field_by_field(ns: &Namespace) -> Outcome {
    let set = ns.kubectl.get("statefulset", SET).await?;
    let webhook = guardian_e2e::Kubectl { namespace: installation() }.get("deployment", "guardian-webhook").await?;
    let image = at(&webhook, "/spec/template/spec/containers/0/env")
        .as_array()
        .and_then(|env| env.iter().find(|v| v["name"] == "GUARDIAN_IMAGE"))
        .map(|variable| variable["value"].clone())
        .unwrap_or_default();
    let mount = json!({"name": "guardian", "mountPath": "/guardian"});
    let data = json!({"name": "data", "mountPath": "/data"});

    let spec = at(&set, "/spec/template/spec");
    let inits = spec["initContainers"].as_array().cloned().unwrap_or_default();
    let names: Vec<&Value> = inits.iter().map(|c| &c["name"]).collect();
    assert_eq!(names, ["guardian-init", "guardian-init-hook"], "ours come first, in this order");
    assert_eq!(inits[0]["image"], image);
    assert_eq!(inits[0]["command"], json!(["/guardian-hook", "install"]));
    assert_eq!(inits[0]["volumeMounts"], json!([mount]));
    assert_eq!(inits[0]["securityContext"]["runAsNonRoot"], true);
    assert_eq!(inits[1]["image"], "redis:7-alpine");
    // It asks who else is ready, which only the controller knows.
    assert_eq!(inits[1]["command"], json!(["/guardian/guardian-hook", "init", "--wait", "30s"]));
    assert_eq!(inits[1]["volumeMounts"], json!([data, mount]));
    assert_eq!(spec["volumes"], json!([{"name": "guardian", "emptyDir": {}}]));
    assert_eq!(spec["containers"].as_array().map(Vec::len), Some(1), "no sidecar");
    let container = &spec["containers"][0];
    assert_eq!(container["volumeMounts"], json!([data, mount]));
    assert_eq!(container["lifecycle"], json!({"preStop": {"exec": {"command": ["/guardian/guardian-hook", "stop"]}}}));
    assert_eq!(container["image"], "redis:7-alpine");
    assert_eq!(spec["priorityClassName"], "stateful-critical");
    // 30 s for the hook and 10 s for the server.
    assert_eq!(spec["terminationGracePeriodSeconds"], 40);

    let metadata = at(&set, "/spec/template/metadata");
    assert_eq!(metadata["labels"], json!({"app": "redis", names::GUARDED: "true"}));
    let record: Value = serde_json::from_str(metadata["annotations"][names::INJECTED].as_str().unwrap_or_default())?;
    assert_eq!(record["policy"], "redis-policy");
    let parts: Vec<&String> = record["parts"].as_object().into_iter().flat_map(|parts| parts.keys()).collect();
    assert_eq!(parts, ["guardian-init", "guardian-init-hook"]);
    assert_eq!(record["revision"].as_str().map(str::len), Some(16));
    assert_eq!(record["scalars"]["spec/priorityClassName"], json!({"was": null, "wrote": "stateful-critical"}));
    assert_eq!(record["scalars"]["spec/terminationGracePeriodSeconds"], json!({"was": 30, "wrote": 40}));
    assert_eq!(record["scalars"]["spec/containers/redis/lifecycle/preStop"]["was"], Value::Null);

    assert_eq!(at(&set, "/metadata/labels"), json!({"app": "redis"}), "the set's own metadata is the user's");
    assert_eq!(at(&set, "/spec/replicas"), 2);
    Ok(())
}

async fn names_resolve(ns: &Namespace) -> Outcome {
    // The DNS server learns of a pod shortly after it has become Ready.
    for (from, to) in [(FIRST, SECOND), (SECOND, FIRST)] {
        eventually(&format!("{from} reaches {to} by name"), async || {
            redis(ns, from, &["-h", &format!("{to}.redis-service"), "ping"]).await.and_then(|said| expect(&said, "PONG"))
        })
        .await?;
    }
    Ok(())
}

async fn labelled(ns: &Namespace, pod: &str, role: &str) -> Outcome {
    until(&ns.api::<Pod>(), pod, &format!("it is labelled {role}"), |pod| match pod.labels().get(names::ROLE) {
        Some(label) if label == role => Ok(()),
        other => Err(format!("{other:?}")),
    })
    .await
    .map(drop)
}

async fn replicates(ns: &Namespace, pod: &str, primary: &str) -> Outcome {
    // The hook only starts the replication, which then takes some time.
    eventually(&format!("{pod} is a replica of {primary} with its link up"), async || {
        let info = redis(ns, pod, &["info", "replication"]).await?;
        expect(&info, "role:slave")?;
        expect(&info, &format!("master_host:{primary}.redis-service"))?;
        expect(&info, "master_link_status:up")
    })
    .await
}

fn expect(text: &str, words: &str) -> Outcome {
    if text.contains(words) { Ok(()) } else { Err(Failure::Unexpected(format!("no `{words}` in: {text}"))) }
}

async fn redis(ns: &Namespace, pod: &str, arguments: &[&str]) -> Outcome<String> {
    let command: Vec<&str> = ["redis-cli"].into_iter().chain(arguments.iter().copied()).collect();
    Ok(ns.kubectl.exec(pod, &command).await?.trim().to_owned())
}

async fn volume(ns: &Namespace, claim: &str) -> Outcome<Option<String>> {
    Ok(ns.api::<PersistentVolumeClaim>().get(claim).await?.spec.and_then(|s| s.volume_name))
}

fn at(object: &Value, path: &str) -> Value {
    guardian_test_json::at(object, path).cloned().unwrap_or_default()
}
