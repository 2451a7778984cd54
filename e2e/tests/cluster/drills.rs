//! `guardian drill` finds faults that the tests plant, and leaves the rest of the cluster alone.

use std::time::Duration;

use guardian_e2e::drill::{Drill, has_passed, rows};
use guardian_e2e::{Failure, Namespace, Outcome, eventually, guardian, guardian_started, installation, namespace, shell};
use serde_json::{Value, json};

/// One Redis that has each write on its volume before it acknowledges it.
const SINGLE_POD: &str = "
{apiVersion: v1, kind: Service, metadata: {name: cache}, spec: {selector: {app: cache}, ports: [{port: 6379}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cache}
spec:
  selector: {matchLabels: {app: cache}}
  serviceName: cache
  template:
    metadata: {labels: {app: cache}}
    spec:
      securityContext: {runAsUser: 999, fsGroup: 999}
      containers:
      - name: redis
        image: redis:7-alpine
        args: [redis-server, --appendonly, 'yes', --appendfsync, always]
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}}
";

/// The two commands that a policy of one's own adds.
const COMMANDS: &str = r#"drill:
  write: {command: [sh, -c, 'exec redis-cli -e -h "$GUARDIAN_HOST" sadd numbers "$GUARDIAN_NUMBER"']}
  list: {command: [redis-cli, -e, smembers, numbers]}"#;

fn own_policy(keys: &str) -> String {
    let text = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{keys}");
    let metadata = json!({"name": "cache-policy", "labels": {"stateful-guardian.io/policy": "true"}});
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"policy.yaml": text}}).to_string()
}

async fn reports(drill: Drill, name: &str, judge: impl FnOnce(&Value) -> Outcome) -> Outcome {
    drill.run(name, async |_, _| Ok(()), |report| has_passed(&rows(report)[0]).and_then(|()| judge(report))).await
}

/// A busy machine can keep the pods from getting as far as the planted fault, so another reason counts as a timeout.
fn has_not_recovered(row: &Value, words: &str) -> Outcome {
    assert_eq!((&row["result"], &row["wholeAfterMs"]), (&json!("failed"), &Value::Null), "{row:#}");
    let why = row["why"].to_string();
    if why.contains(words) {
        Ok(())
    } else {
        Err(Failure::NotInTime { what: words.to_owned(), within: Duration::ZERO, last: why })
    }
}

#[tokio::test]
async fn a_script_that_wipes_a_volume_is_reported_with_the_lost_writes() -> Outcome {
    let policy = own_policy(&format!("hooks: {{init: {{command: [rm, -rf, /data/appendonlydir]}}}}\n{COMMANDS}"));
    let drill = Drill::new(SINGLE_POD.to_owned(), policy, "crash,delete:replica,delete:0");
    reports(drill, "drill-wipe", |report| {
        let [_, crash, replica, deleted] = rows(report) else { panic!("{report:#}") };
        // A container restarts without its init containers.
        has_passed(crash)?;
        assert_eq!((&replica["result"], &replica["why"]), (&json!("skipped"), &json!("the StatefulSet has a single pod")));
        assert_eq!((&deleted["result"], &deleted["lostNumbers"]["cache-0"][0]), (&json!("failed"), &json!(0)), "{deleted:#}");
        assert!(deleted["lost"].as_u64() >= crash["writes"].as_u64(), "{report:#}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_rejoin_that_does_nothing_is_reported_with_the_member_that_does_not_replicate() -> Outcome {
    let mut drill = Drill::of("redis", "crash:1,update").await?.with(&["--timeout", "25s"]);
    drill.policy = drill.policy.replace("    from: ", "    hooks: {rejoin: {command: ['true']}}\n    from: ");
    reports(drill, "drill-rejoin", |report| {
        let [_, crash, update] = rows(report) else { panic!("{report:#}") };
        has_not_recovered(crash, "redis-sts-1 lacks the latest writes")?;
        assert!(crash["history"].to_string().contains("rejoin succeeded"), "{crash:#}");
        assert_eq!(update["why"], "the StatefulSet has not recovered");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_service_that_is_pinned_to_the_first_pod_is_reported_with_the_error_of_the_client() -> Outcome {
    let mut drill = Drill::of("redis-failover", "switchover").await?.with(&["--timeout", "30s"]);
    drill.manifests =
        drill.manifests.replace("stateful-guardian.io/role: primary", "statefulset.kubernetes.io/pod-name: redis-sts-0");
    drill.policy = drill.policy.replace("    from: ", "    role: {pinned: report}\n    from: ");
    reports(drill, "drill-pinned", |report| has_not_recovered(&rows(report)[1], "cannot write: READONLY")).await
}

#[tokio::test]
async fn without_commands_the_hooks_are_reported_and_the_data_is_not() -> Outcome {
    let drill = Drill::new(SINGLE_POD.to_owned(), own_policy("hooks: {rejoin: {command: ['true']}}"), "crash");
    reports(drill, "drill-unchecked", |report| {
        let crash = &rows(report)[1];
        has_passed(crash)?;
        assert_eq!([&report["dataChecked"], &crash["lost"], &crash["hooks"]], [&json!(false), &Value::Null, &json!(["rejoin"])]);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn without_the_guardian_no_hook_runs_and_a_missing_permission_skips_its_incident() -> Outcome {
    namespace::not_enabled("drill-rights", async |ns| {
        // The name of this namespace is that of the user, and the namespace owns the role, so that both are deleted with it.
        let owner = ns.kubectl.get("namespace", &ns.name).await?;
        let owners = json!([{"apiVersion": "v1", "kind": "Namespace", "name": ns.name, "uid": owner["metadata"]["uid"]}]);
        let (metadata, rbac) = (json!({"name": ns.name, "ownerReferences": owners}), "rbac.authorization.k8s.io");
        let resources = ["namespaces", "configmaps", "services", "pods", "pods/log", "pods/exec", "statefulsets", "networkpolicies"];
        let rules = json!([
            {"apiGroups": ["*"], "resources": resources, "verbs": ["get", "list", "create", "delete"]},
            {"apiGroups": [""], "resources": ["persistentvolumeclaims"], "verbs": ["list", "create", "patch"]},
        ]);
        let (api_version, role) = (format!("{rbac}/v1"), json!({"apiGroup": rbac, "kind": "ClusterRole", "name": ns.name}));
        let user = json!([{"apiGroup": rbac, "kind": "User", "name": ns.name}]);
        ns.kubectl
            .apply_objects(&[
                json!({"apiVersion": api_version, "kind": "ClusterRole", "metadata": metadata, "rules": rules}),
                json!({"apiVersion": api_version, "kind": "ClusterRoleBinding", "metadata": metadata, "roleRef": role, "subjects": user}),
            ])
            .await?;
        let policy = own_policy(&format!("hooks: {{rejoin: {{command: ['true']}}}}\n{COMMANDS}"));
        let drill = Drill::new(SINGLE_POD.to_owned(), policy, "evict,crash").with(&["--without-guardian", "--as", &ns.name]);
        reports(drill, "drill-unguarded", |report| {
            let [_, evict, crash] = rows(report) else { panic!("{report:#}") };
            assert_eq!((&evict["why"], &crash["hooks"]), (&json!("you may not create pods/eviction"), &json!([])));
            has_passed(crash)
        })
        .await
    })
    .await
}

/// Only the policy's `bootstrap` and `rejoin` make the second pod a replica.
#[tokio::test]
async fn a_database_that_needs_its_policy_is_created_with_it_and_shown_not_to_recover_without_it() -> Outcome {
    let drill = Drill::of("redis", "crash").await?.with(&["--without-guardian", "--timeout", "60s"]);
    reports(drill, "drill-removed", |report| {
        let removed = &rows(report)[1];
        assert_eq!(removed["incident"], "guardian-removed");
        has_not_recovered(removed, "redis-sts-1 lacks the latest writes")
    })
    .await
}

#[tokio::test]
async fn a_drill_takes_no_existing_namespace_and_deletes_its_own_after_ctrl_c() -> Outcome {
    namespace::not_enabled("drill-interrupted", async |ns| {
        let folder = tempfile::tempdir().map_err(|error| Failure::Run("a temporary folder".to_owned(), error))?;
        let file = folder.path().join("all.yaml").display().to_string();
        std::fs::write(&file, format!("{SINGLE_POD}---\n{}", own_policy(COMMANDS)))
            .map_err(|error| Failure::Run(file.clone(), error))?;
        let (own, installation) = (format!("{}-own", ns.name), installation());
        let arguments = |name| ["drill", "-f", &file, "--installation", &installation, "--new-namespace", name];

        let refused = guardian(&arguments(&ns.name)).await?;
        assert!(refused.code == Some(1) && refused.stderr.contains("acts only in one that it has created"), "{refused:?}");

        let drill = guardian_started(&arguments(&own))?;
        eventually("the clients exist", async || ns.kubectl.run(&["get", "-n", &own, "pod", Namespace::CLIENTS]).await?.ok())
            .await?;
        shell(folder.path(), &format!("kill -INT {}", drill.id().unwrap_or(u32::MAX))).await?.ok()?;
        let ended = drill.wait_with_output().await.map_err(|error| Failure::Run("guardian drill".to_owned(), error))?;
        assert_eq!(ended.status.code(), Some(130), "{ended:?}");
        let phase = async |name| {
            ns.kubectl.run(&["get", "namespace", name, "--ignore-not-found", "-o", "jsonpath={.status.phase}"]).await
        };
        assert!(["Terminating", ""].contains(&phase(&own).await?.ok()?.stdout.as_str()));
        assert_eq!(phase(&ns.name).await?.stdout, "Active");
        Ok(())
    })
    .await
}

/// The test cluster enforces no NetworkPolicies.
#[tokio::test]
async fn a_drill_warns_of_a_copy_that_is_not_isolated_and_continues() -> Outcome {
    let folder = tempfile::tempdir().map_err(|error| Failure::Run("a temporary folder".to_owned(), error))?;
    let file = folder.path().join("all.yaml").display().to_string();
    std::fs::write(&file, format!("{SINGLE_POD}---\n{}", own_policy(COMMANDS)))
        .map_err(|error| Failure::Run(file.clone(), error))?;
    let ended = guardian(&["drill", "-f", &file, "--installation", &installation(), "--incident", "crash"]).await?;
    assert!(ended.code == Some(0) && ended.stderr.contains("does not enforce the NetworkPolicy"), "{ended:?}");
    Ok(())
}
