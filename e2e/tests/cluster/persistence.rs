//! Whether the commands know which volumes outlive their pod, with the present policy and with a released one that sees only the mount table.

use guardian_e2e::{Failure, Namespace, Outcome, application, guardian, namespace, policy, released_copy};
use serde_json::{Value, json};

use crate::admission::policy_text;
use crate::data::until_status;

fn present_policy(app: &str) -> Value {
    policy("redis", &policy_text(app, "from: redis-basic"), &[])
}

/// Starts a Redis with a PVC on tmpfs at `/claim`, and with temporary volumes below that. Its image declares a volume at `/data`.
async fn start(ns: &Namespace, name: &str, folder: &str) -> Outcome {
    let mut set = application(name, 1);
    let claim = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "16Mi"}}});
    set["spec"]["volumeClaimTemplates"] = json!([{"metadata": {"name": "data"}, "spec": claim}]);
    set["spec"]["volumeClaimTemplates"][0]["spec"]["storageClassName"] = json!("csi-expandable");
    let pod = &mut set["spec"]["template"]["spec"];
    pod["volumes"] = json!([
        {"name": "memory", "emptyDir": {"medium": "Memory"}},
        {"name": "brief", "ephemeral": {"volumeClaimTemplate": {"spec": claim}}},
    ]);
    let server = &mut pod["containers"][0];
    server["image"] = json!("redis:7");
    // The manifests do not show the folder.
    server["command"] = json!(["sh", "-c", format!("cd {folder} && exec redis-server --shutdown-on-sigterm nosave")]);
    server["readinessProbe"] = json!({"tcpSocket": {"port": 6379}, "periodSeconds": 1});
    server["volumeMounts"] = json!([
        {"name": "data", "mountPath": "/claim"},
        {"name": "memory", "mountPath": "/claim/memory"},
        {"name": "brief", "mountPath": "/claim/brief"},
    ]);
    ns.kubectl.apply_objects(&[set]).await?;
    ns.ready(&format!("{name}-0")).await.map(drop)
}

#[tokio::test]
async fn check_and_guard_count_a_claim_on_tmpfs_and_no_temporary_volume() -> Outcome {
    namespace::not_enabled("persistence", async |ns| {
        for (name, folder, is_kept) in
            [("claim", "/claim", true), ("memory", "/claim/memory", false), ("brief", "/claim/brief", false)]
        {
            start(ns, name, folder).await?;
            for (version, policy) in
                [("released", released_copy("redis", name, "redis-basic@4")?), ("present", present_policy(name))]
            {
                let file = tempfile::NamedTempFile::new().map_err(|error| Failure::Unexpected(error.to_string()))?;
                serde_json::to_writer(&file, &policy)?;
                let path = file.path().display().to_string();
                let checked = guardian(&["check", "-n", &ns.name, name, "-o", "json", "-f", &path]).await?;
                let is_content = checked.stdout.contains(&format!("{folder} is on "));
                let has_alarm = checked.stdout.contains("persistent volume");
                assert_eq!((is_content, has_alarm), (is_kept, !is_kept), "{version}: {checked:?}");
            }
            let planned = guardian(&["guard", "-n", &ns.name, name, "--restart", "--dry-run"]).await?;
            let is_refused = planned.stderr.contains("a restart empties");
            assert_eq!((planned.code == Some(0), is_refused), (is_kept, !is_kept), "{planned:?}");
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn status_reports_data_on_a_volume_that_the_image_declares() -> Outcome {
    namespace::enabled("declared-volume", async |ns| {
        ns.kubectl.apply_objects(&[present_policy("redis")]).await?;
        start(ns, "redis", "/data").await?;
        until_status(ns, "redis", "The data in /data is on no volume that outlives the pod").await.map(drop)
    })
    .await
}
