//! A single PostgreSQL that Argo CD has deployed is guarded through Git, changed in harmful ways, and loses its guardian again.

use guardian_e2e::page::read;
use guardian_e2e::{Outcome, eventually, is_guarded, namespace, uid, until_gone};
use guardian_objects::names;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::json;

use super::application::{Application, Apply};
use super::with_both_kinds_of_apply;
use crate::backups::jobs::WITHIN;
use crate::backups::postgres::{FIRST, SET};
use crate::data::until_status;
use crate::writer;

const DATABASE: &str = "database.yaml";
const GUARDIAN: &str = "guardian.yaml";

with_both_kinds_of_apply!(a_running_database_is_guarded_through_git_and_survives_every_commit);

async fn a_running_database_is_guarded_through_git_and_survives_every_commit(apply: Apply) -> Outcome {
    namespace::not_enabled_within("argo-first", WITHIN, async |ns| {
        Application::run(ns, apply, async |app| {
            app.write(DATABASE, &read("examples/postgres-basic/statefulset.yaml")?)?;
            // The guardian wraps this handler, so the StatefulSet differs from its manifest.
            app.edit(DATABASE, "        ports:\n", "        lifecycle: {preStop: {exec: {command: [sync]}}}\n        ports:\n")?;
            // A chart renders such a key when its values have no entry for it, and the guardian fills it.
            app.edit(DATABASE, "      containers:\n", "      initContainers:\n      containers:\n")?;
            app.sync().await?;
            ns.settled(SET).await?;
            writer::start(ns, "postgres", "shop").await?;
            Box::pin(guard(app)).await?;
            Box::pin(refusals(app, apply)).await?;
            Box::pin(scale_to_zero(app)).await?;
            Box::pin(prune(app)).await?;
            writer::lost_nothing(ns, FIRST).await?;
            Box::pin(new_password(app)).await?;
            Box::pin(revert(app)).await
        })
        .await
    })
    .await
}

async fn guard(app: &Application<'_>) -> Outcome {
    let ns = app.ns;
    let without = app.guardian("guard --dry-run -o yaml --without-namespace", SET).await?.ok()?;
    assert!(!without.stdout.contains("kind: Namespace") && without.stderr.contains(names::ENABLED), "{without:?}");
    let with = app.guardian("guard --dry-run -o yaml", SET).await?.ok()?;
    assert!(
        with.stdout.contains("pod-security.kubernetes.io/enforce") && with.stderr.contains("--without-namespace"),
        "{with:?}"
    );
    app.write(GUARDIAN, &with.stdout)?;
    app.sync().await?;
    app.guardian("guard --restart --yes", SET).await?.ok()?;
    let guarded = ns.kubectl.get("statefulset", SET).await?;
    assert!(is_guarded(&guarded));
    app.sync().await?;

    // This sync replaces every object, and the manifest lacks the annotation of the first restart.
    app.sync_with(&["Replace=true"]).await?;
    app.edit(DATABASE, "  name: postgres\n  labels:\n", "  name: postgres\n  labels:\n    team: shop\n")?;
    app.sync().await?;
    app.sync_with(&[]).await?;
    let replaced = ns.kubectl.get("statefulset", SET).await?;
    assert_eq!((&replaced["metadata"]["labels"]["team"], &replaced["spec"]), (&json!("shop"), &guarded["spec"]));
    Ok(())
}

/// Changes the tag of the image, and gives the StatefulSet these options for its sync.
fn upgrade(app: &Application<'_>, options: &str, tag: &str) -> Outcome {
    let annotated = format!("  annotations: {{argocd.argoproj.io/sync-options: '{options}'}}\n  labels:\n    team:");
    app.edit(DATABASE, "  labels:\n    team:", &annotated)?;
    app.edit(DATABASE, "postgres:15", &format!("postgres:{tag}"))
}

async fn refusals(app: &Application<'_>, apply: Apply) -> Outcome {
    let (ns, pod) = (app.ns, app.ns.ready(FIRST).await?);
    let all: &[&str] =
        if apply == Apply::ClientSide { &["Validate=true", "Replace=true", "Force=true"] } else { &["Validate=true"] };
    for (options, tag) in all.iter().zip(["17", "17.1", "17.2"]) {
        upgrade(app, options, tag)?;
        app.is_refused(&format!(r#"{}: \"{tag}\"` for the StatefulSet"#, names::ALLOW_DATA_CHANGE)).await?;
        app.revert().await?;
    }

    app.edit(DATABASE, "storage: 2Gi", "storage: 3Gi")?;
    app.is_refused("is invalid").await?;
    let audit = guardian_e2e::guardian(&["audit", "-n", &ns.name, "-o", "json"]).await?.ok()?.stdout;
    assert!(audit.contains("volumes: {data: {size: 3Gi}}"), "{audit}");
    app.revert().await?;
    assert_eq!(uid(&ns.ready(FIRST).await?), uid(&pod));

    if apply == Apply::ClientSide {
        // With both options, Argo CD deletes the StatefulSet and creates it again. Then only the pod's own check protects the data.
        upgrade(app, "Force=true,Replace=true", "17")?;
        app.sync().await?;
        ns.until_status_says(SET, "PostgreSQL 17 cannot open the data of PostgreSQL 15").await?;
        app.revert().await?;
        ns.settled(SET).await?;
    }
    Ok(())
}

async fn scale_to_zero(app: &Application<'_>) -> Outcome {
    let undone = app.guardian("shutdown", SET).await?;
    assert!(undone.code == Some(1) && undone.stderr.contains("so commit `replicas: 0` instead"), "{undone:?}");
    app.ns.settled(SET).await?;
    app.edit(DATABASE, "replicas: 1", "replicas: 0")?;
    app.sync().await?;
    app.ns.until_status_says(SET, "a commit with replicas: 1 brings it back").await?;
    let undone = app.guardian("start", SET).await?;
    assert!(undone.code == Some(1) && undone.stderr.contains("commit `replicas: 1`"), "{undone:?}");
    app.edit(DATABASE, "replicas: 0", "replicas: 1")?;
    app.sync().await?;
    app.ns.settled(SET).await.map(drop)
}

/// The StatefulSet leaves Git, first against its policy, and comes back.
async fn prune(app: &Application<'_>) -> Outcome {
    let (ns, database) = (app.ns, read("examples/postgres-basic/statefulset.yaml")?);
    app.edit(GUARDIAN, "    kind: GuardianPolicy\n", "    kind: GuardianPolicy\n    protect: {deletion: deny}\n")?;
    app.sync().await?;
    app.write(DATABASE, database.split("---\napiVersion: apps/v1").next().unwrap_or_default())?;
    app.is_refused("denies the deletion of StatefulSet").await?;
    ns.kubectl.run(&["annotate", "statefulset", SET, &format!("{}=true", names::ALLOW_DELETION)]).await?.ok()?;
    app.sync().await?;
    until_gone(&ns.api::<StatefulSet>(), SET).await?;
    app.write(DATABASE, &database)?;
    app.sync().await?;
    ns.settled(SET).await.map(drop)
}

/// A chart that generates its password renders another one for each commit, and restarts the pod for it.
async fn new_password(app: &Application<'_>) -> Outcome {
    app.edit(DATABASE, "password: change-me", "password: generated")?;
    app.edit(DATABASE, "  template:\n    metadata:\n", "  template:\n    metadata:\n      annotations: {checksum: other}\n")?;
    app.sync().await?;
    until_status(app.ns, SET, "store-password").await?;
    // It waits if the `rejoin` of the new pod still runs.
    app.guardian("run", &format!("{SET} store-password")).await?.ok()?;
    until_status(app.ns, SET, "").await.map(drop)
}

async fn revert(app: &Application<'_>) -> Outcome {
    let (ns, acknowledged) = (app.ns, writer::acknowledged(app.ns).await?);
    app.remove(GUARDIAN).await?;
    app.push().await?;
    until_gone(&ns.api::<ConfigMap>(), "postgres-policy").await?;
    app.until_it_shows("ignored (no prune)").await?;
    app.delete().await?;
    until_gone(&ns.api::<ConfigMap>(), "marker").await?;
    until_gone(&ns.api::<StatefulSet>(), SET).await?;
    assert_eq!(ns.kubectl.get("namespace", &ns.name).await?["status"]["phase"], "Active");
    let database = read("examples/postgres-basic/statefulset.yaml")?;
    eventually("the database is installed again", async || ns.kubectl.with_input(&["apply", "-f", "-"], &database).await?.ok())
        .await?;
    ns.settled(SET).await?;
    writer::has_all(ns, FIRST, &acknowledged).await
}
