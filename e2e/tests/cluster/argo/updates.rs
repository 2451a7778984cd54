//! A PostgreSQL with three pods is updated, rolled back, failed over and scaled in, while Argo CD heals.

use guardian_e2e::page::read;
use guardian_e2e::{Failure, Namespace, Outcome, Signal, eventually, namespace, uid, whole_policy};
use guardian_ledger::Verdict;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;

use super::application::{Application, Apply};
use super::with_both_kinds_of_apply;
use crate::backups::jobs::{WITHIN, patiently};
use crate::backups::postgres::SET;
use crate::writer;

const DATABASE: &str = "database.yaml";
const POLICY: &str = "policy.yaml";
const GUARDED: &str = "update: {strategy: guarded}";
const WITH_APPROVAL: &str = "update: {strategy: guarded, approval: true}";

with_both_kinds_of_apply!(updates_failovers_and_scale_ins_lose_no_write);

async fn updates_failovers_and_scale_ins_lose_no_write(apply: Apply) -> Outcome {
    namespace::enabled_within("argo-updates", WITHIN, async |ns| {
        Application::run(ns, apply, async |app| {
            app.write(POLICY, whole_policy("postgres"))?;
            app.edit(POLICY, GUARDED, WITH_APPROVAL)?;
            app.write(DATABASE, &read("examples/postgres/statefulset.yaml")?)?;
            // Without a CPU request, the primary can starve beside other tests until it is failed over.
            app.edit(DATABASE, "memory: 128Mi\n", "memory: 128Mi\n            cpu: 200m\n")?;
            app.sync().await?;
            patiently(async || ns.settled(SET).await).await?;
            writer::start(ns, "postgres-primary", "postgres").await?;
            Box::pin(update(app)).await?;
            Box::pin(broken_update(app)).await?;
            Box::pin(scale_in(app)).await?;
            Box::pin(failover(app)).await?;
            writer::lost_nothing(ns, &ns.primary().await?.name_any()).await
        })
        .await
    })
    .await
}

async fn successes(ns: &Namespace, hook: &str) -> Outcome<usize> {
    Ok(ns.ledger(SET).await?.records().filter(|record| record.hook == hook && record.verdict == Verdict::Succeeded).count())
}

async fn update(app: &Application<'_>) -> Outcome {
    app.edit(DATABASE, "wal_keep_size=256MB", "wal_keep_size=300MB")?;
    app.sync().await?;
    assert!(app.until_health("Suspended").await?.contains("guardian update approve"));
    app.guardian("update approve", SET).await?.ok()?;
    app.guardian("update wait", SET).await?.ok()?;
    assert_eq!(successes(app.ns, "switchover").await?, 1);
    app.sync().await?;
    app.until_health("Healthy").await.map(drop)
}

/// One commit edits the policy and breaks the template. Only the template is reverted.
async fn broken_update(app: &Application<'_>) -> Outcome {
    let (ns, pods) = (app.ns, app.ns.api::<Pod>());
    let before = [pods.get("postgres-0").await?, pods.get("postgres-1").await?, pods.get("postgres-2").await?];
    app.edit(POLICY, WITH_APPROVAL, GUARDED)?;
    app.edit(DATABASE, "--wal_keep_size", "--no_such_setting")?;
    app.sync().await?;
    let why = patiently(async || app.until_health("Degraded").await).await?;
    assert!(why.contains("revert the change in Git") && !why.contains("abort"), "{why}");
    let undone = app.guardian("update abort", SET).await?;
    assert!(undone.code == Some(1) && undone.stderr.contains("was undone"), "{undone:?}");

    app.edit(DATABASE, "--no_such_setting", "--wal_keep_size")?;
    app.sync().await?;
    patiently(async || ns.settled(SET).await).await?;
    let mut kept = 0;
    for pod in &before {
        kept += usize::from(uid(&pods.get(&pod.name_any()).await?) == uid(pod));
    }
    assert_eq!((kept, successes(ns, "switchover").await?), (2, 1));
    Ok(())
}

async fn scale_in(app: &Application<'_>) -> Outcome {
    for replicas in [["replicas: 3", "replicas: 2"], ["replicas: 2", "replicas: 3"]] {
        app.edit(DATABASE, replicas[0], replicas[1])?;
        app.sync().await?;
        patiently(async || app.ns.settled(SET).await).await?;
    }
    assert_eq!(successes(app.ns, "leave").await?, 1);
    Ok(())
}

async fn failover(app: &Application<'_>) -> Outcome {
    let (ns, hung) = (app.ns, app.ns.primary().await?);
    let is_whole = |ledger: &guardian_ledger::Ledger| ledger.state.episodes.is_empty().then_some(()).ok_or_else(String::new);
    ns.until_ledger(SET, "every pod has rejoined", is_whole).await?;
    ns.signal(&hung, Signal::Stop).await?;
    let look = async || match ns.primary().await? {
        primary if primary.name_any() == hung.name_any() => Err(Failure::Unexpected("it is the same".to_owned())),
        _ => Ok(()),
    };
    patiently(async || eventually("another pod is the primary", look).await).await?;
    app.sync().await
}
