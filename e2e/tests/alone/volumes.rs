//! The controller dies while one volume has to grow and another is being replaced.

use std::time::Duration;

use guardian_e2e::{Outcome, Signal, eventually, expandable, guardian, namespace, policy};
use guardian_ledger::Verdict;

use crate::{ALONE, guardian_pods, policy_text};

/// On a new volume, the hook lasts until the test ends it.
const JOIN: &str = r#"#!/bin/sh
[ "$GUARDIAN_REASON" = VolumeLost ] || exit 0
echo started >> /data/joins
until [ -e /data/go ]; do sleep 1; done
"#;

#[tokio::test]
async fn alone_an_expansion_and_a_replacement_survive_the_death_of_the_controller() -> Outcome {
    let _alone = ALONE.lock().await;
    namespace::enabled_within("volumes-killed", Duration::from_secs(340), async |ns| {
        let with = |more: &str| {
            policy(
                "app",
                &policy_text(&format!("hooks: {{join: {{script: join.sh, timeout: 5m}}}}\n{more}")),
                &[("join.sh", JOIN)],
            )
        };
        ns.kubectl.apply_objects(&[with(""), expandable("app", 2)]).await?;
        ns.until_members("app", 2).await?;
        ns.expect_deletion("data-app-1").await;
        let replace =
            async || guardian(&["volume", "replace", "-n", &ns.name, "app", "--pod", "app-1", "--yes", "--no-wait"]).await?.ok();
        replace().await?;
        eventually("join has started", async || ns.kubectl.exec("app-1", &["ls", "/data/joins"]).await).await?;
        assert!(replace().await?.stdout.contains("have already been deleted"));

        // The quota keeps the expansion open until the controller is dead.
        ns.kubectl.run(&["create", "quota", "storage", "--hard=requests.storage=20Mi"]).await?.ok()?;
        ns.kubectl.run(&["wait", "quota", "storage", r"--for=jsonpath={.status.used.requests\.storage}=20Mi"]).await?.ok()?;
        ns.kubectl.apply_objects(&[with("volumes: {data: {size: 30Mi}}")]).await?;
        ns.until_event("app", "Warning", "exceeded quota").await?;
        for pod in &guardian_pods(ns, "controller").await? {
            ns.signal(pod, Signal::Kill).await?;
        }
        ns.kubectl.run(&["delete", "quota", "storage"]).await?.ok()?;
        ns.kubectl.exec("app-1", &["touch", "/data/go"]).await?;

        for pod in ["app-0", "app-1"] {
            ns.until_file_system_has(pod, "/data", 30).await?;
        }
        ns.until_ledger("app", "each operation has succeeded once", |ledger| {
            let count = |hook: &str| {
                ledger.records().filter(|record| record.hook == hook && record.verdict == Verdict::Succeeded).count()
            };
            let counts = (count("resize"), count("replace"));
            if counts == (2, 1) { Ok(()) } else { Err(format!("{counts:?}")) }
        })
        .await?;
        assert_eq!(ns.kubectl.exec("app-1", &["cat", "/data/joins"]).await?, "started\n");
        Ok(())
    })
    .await
}
