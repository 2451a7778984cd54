//! Rejoin hooks that fail, and the reason that a hook receives.

use guardian_e2e::ledger::attempts;
use guardian_e2e::{Outcome, application, container_id, is_ready, namespace, policy, until};
use guardian_ledger::Verdict;
use jiff::SignedDuration;
use k8s_openapi::api::core::v1::Pod;
use serde_json::json;

use crate::admission::policy_text;

/// Counts its runs in the volume. It never succeeds in the pod with ordinal 0, and at the third attempt in others.
const SCRIPT: &str = r#"#!/bin/sh
set -eu
n=$(cat /data/runs 2>/dev/null || echo 0)
n=$((n + 1))
echo "$n" > /data/runs
echo "$GUARDIAN_ATTEMPT" >> /data/attempts
echo "run $n is not enough" >&2
[ "$GUARDIAN_ORDINAL" != 0 ] && [ "$n" -ge 3 ]
"#;

#[tokio::test]
async fn a_failing_rejoin_is_retried_with_a_growing_pause_and_recorded() -> Outcome {
    namespace::enabled("retried", async |ns| {
        let text = policy_text("app", "hooks: {rejoin: {script: rejoin.sh, retries: 3, backoff: 1s}}");
        ns.kubectl.apply_objects(&[policy("app", &text, &[("rejoin.sh", SCRIPT)]), application("app", 2)]).await?;
        ns.ready("app-0").await?;
        ns.ready("app-1").await?;
        let back = ns.kill_server("app-1").await?;
        let ledger = ns.until_answered("app", "app-1", &container_id(&back), Verdict::Succeeded).await?;

        let runs = attempts(&ledger, "rejoin", "app-1");
        let told: Vec<_> = runs.iter().map(|r| (r.attempt, r.verdict)).collect();
        assert_eq!(told, [(Some(1), Verdict::Retrying), (Some(2), Verdict::Retrying), (Some(3), Verdict::Succeeded)]);
        let pauses: Vec<_> = runs.windows(2).map(|two| two[1].at.duration_since(two[0].at)).collect();
        assert!(pauses[0] >= SignedDuration::from_secs(1) && pauses[1] >= SignedDuration::from_secs(2), "{pauses:?}");
        assert!(runs[0].message.contains("run 1 is not enough"), "its last words are kept: {}", runs[0].message);
        assert_eq!(ns.kubectl.exec("app-1", &["cat", "/data/attempts"]).await?, "1\n2\n3\n");
        ns.until_event("app-1", "Warning", "attempt 1 of 4").await?;
        assert!(attempts(&ledger, "rejoin", "app-0").is_empty(), "the other pod is left alone");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_replica_that_cannot_catch_up_copies_everything_and_is_back() -> Outcome {
    namespace::enabled("reinit", async |ns| {
        let hooks = "hooks:
  rejoin: {script: rejoin.sh, retries: 1, backoff: 1s, onFailure: reinit}
  reinit: {command: [sh, -c, 'rm -r /data/*; echo copied > /data/state']}
";
        ns.kubectl
            .apply_objects(&[policy("app", &policy_text("app", hooks), &[("rejoin.sh", SCRIPT)]), application("app", 2)])
            .await?;
        ns.settled("app").await?;
        let back = ns.kill_server("app-1").await?;
        let ledger = ns.until_answered("app", "app-1", &container_id(&back), Verdict::Succeeded).await?;
        let told = |hook| attempts(&ledger, hook, "app-1").iter().map(|run| run.verdict).collect::<Vec<_>>();
        assert_eq!((told("rejoin"), told("reinit")), (vec![Verdict::Retrying, Verdict::Failed], vec![Verdict::Succeeded]));
        assert_eq!(ns.kubectl.exec("app-1", &["sh", "-c", "cat /data/*"]).await?, "copied\n");
        ns.until_event("app-1", "Warning", "reinit replaces the pod's data with a full copy").await?;
        Ok(())
    })
    .await
}

/// A container that was killed after its liveness probe failed looks like one that crashed. Only the kubelet's Event distinguishes them.
#[tokio::test]
async fn a_container_that_its_liveness_probe_has_ended_is_told_so() -> Outcome {
    namespace::enabled("liveness", async |ns| {
        let text = policy_text("app", "hooks: {rejoin: {command: [sh, -c, 'echo \"$GUARDIAN_REASON\" >> /data/reasons']}}");
        let mut set = application("app", 2);
        let container = &mut set["spec"]["template"]["spec"]["containers"][0];
        // It exits at once with code 0 on SIGTERM: a graceful exit after a failed probe is no different.
        container["command"] = json!(["sh", "-c", "rm -f /data/sick; trap 'exit 0' TERM; sleep 86400 & wait"]);
        // A probe that is running when the container is killed fails with it, and a busy machine may answer late: one failure is not enough.
        container["livenessProbe"] = json!({
            "exec": {"command": ["sh", "-c", "test ! -e /data/sick"]}, "periodSeconds": 1, "timeoutSeconds": 10, "failureThreshold": 2
        });
        ns.kubectl.apply_objects(&[policy("app", &text, &[]), set]).await?;
        ns.ready("app-0").await?;
        let before = ns.ready("app-1").await?;
        ns.kubectl.exec("app-1", &["touch", "/data/sick"]).await?;
        let pods = ns.api::<Pod>();
        let back = until(&pods, "app-1", "its container runs again", |pod| {
            if container_id(pod) != container_id(&before) && is_ready(pod).is_ok() { Ok(()) } else { Err(container_id(pod)) }
        })
        .await?;
        ns.until_answered("app", "app-1", &container_id(&back), Verdict::Succeeded).await?;
        assert_eq!(ns.kubectl.exec("app-1", &["cat", "/data/reasons"]).await?, "LivenessFailed\n");

        let crashed = ns.kill_server("app-1").await?;
        ns.until_answered("app", "app-1", &container_id(&crashed), Verdict::Succeeded).await?;
        assert_eq!(
            ns.kubectl.exec("app-1", &["cat", "/data/reasons"]).await?,
            "LivenessFailed\nCrash\n",
            "the older Event does not count"
        );
        Ok(())
    })
    .await
}
