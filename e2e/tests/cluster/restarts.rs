//! After all pods are lost, the member with the newest data starts the cluster.

use guardian_e2e::ledger::attempts;
use guardian_e2e::{Namespace, Outcome, application, guardian, installation, namespace, policy};
use guardian_ledger::Verdict;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{DeleteParams, ListParams};

use crate::admission::policy_text;

const HOOKS: &str = "\
hooks:
  position: {command: [sh, -c, 'echo lineage $(cat /data/position)']}
  restart: {command: [sh, -c, 'echo $GUARDIAN_POD >> /data/started']}
  rejoin: {command: [sh, -c, 'echo $GUARDIAN_REASON >> /data/rejoined']}
";

/// Three members, of which the second one has the newest data.
async fn cluster(ns: &Namespace) -> Outcome {
    ns.kubectl.apply_objects(&[policy("app", &policy_text("app", HOOKS), &[]), application("app", 3)]).await?;
    ns.settled("app").await?;
    for (pod, position) in [("app-0", "5"), ("app-1", "11"), ("app-2", "9")] {
        ns.kubectl.exec(pod, &["sh", "-c", &format!("echo {position} > /data/position")]).await?;
    }
    Ok(())
}

/// Only the second member of this set has started a cluster.
async fn is_seeded(ns: &Namespace, set: &str) -> Outcome {
    let seeds = ns.until_ledger(set, "one member has started the cluster", |ledger| {
        match attempts(ledger, "restart", &format!("{set}-1")).as_slice() {
            [run] if run.verdict == Verdict::Succeeded => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
    let ledger = seeds.await?;
    for other in ["0", "2"] {
        assert_eq!(attempts(&ledger, "restart", &format!("{set}-{other}")), [], "{set}-{other}");
    }
    assert_eq!(ns.kubectl.exec(&format!("{set}-1"), &["cat", "/data/started"]).await?, format!("{set}-1\n"));
    Ok(())
}

#[tokio::test]
async fn when_all_pods_are_deleted_the_one_with_the_newest_data_starts_first_and_alone() -> Outcome {
    namespace::enabled("restart", async |ns| {
        cluster(ns).await?;
        let pods = ns.api::<Pod>();
        let before = pods.list(&ListParams::default()).await?.items;
        pods.delete_collection(&DeleteParams::default(), &ListParams::default()).await?;
        for pod in &before {
            ns.replaced(pod).await?;
        }
        ns.settled("app").await?;
        is_seeded(ns, "app").await
    })
    .await
}

#[tokio::test]
async fn copies_of_all_volumes_start_with_the_newest_data_too() -> Outcome {
    namespace::enabled("restored", async |ns| {
        cluster(ns).await?;
        let done =
            guardian(&["snapshot", "-n", &ns.name, "app", "--installation", &installation(), "-o", "json"]).await?.json()?;
        let from = done["name"].as_str().unwrap_or_default();
        let copy =
            guardian(&["restore", "snapshot", "-n", &ns.name, "app", "--from", from, "--to", "copy", "--skip-isolation-test"])
                .await?
                .ok()?
                .stdout;
        ns.kubectl.with_input(&["apply", "-f", "-"], &copy).await?.ok()?;
        ns.settled("copy").await?;
        is_seeded(ns, "copy").await
    })
    .await
}
