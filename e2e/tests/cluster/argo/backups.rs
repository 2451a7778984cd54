//! A team whose AppProject allows only its own namespaces schedules backups through Git, loses its namespace, and restores the data.

use guardian_e2e::page::read;
use guardian_e2e::{Failure, Kubectl, Outcome, eventually, guardian, namespace};
use guardian_objects::names;
use serde_json::json;

use super::application::{Application, Apply};
use crate::backups::bucket::with_bucket;
use crate::backups::jobs::{Jobs, WITHIN, patiently, suspended};
use crate::backups::postgres::{FIRST, SET};
use crate::data::until_status;
use crate::writer;

#[tokio::test]
async fn backups_are_scheduled_in_git_and_bring_back_a_namespace_that_was_recreated() -> Outcome {
    with_bucket(async |bucket| {
        namespace::not_enabled_within("argo-backups", WITHIN, async |ns| {
            Application::run(ns, Apply::ServerSide, async |app| {
                let jobs = Jobs { home: bucket.ns, ns, set: SET };
                Box::pin(install(app, &jobs)).await?;
                let (team, admin) = (schedule(&jobs, "--only=team").await?, schedule(&jobs, "--only=admin").await?);
                app.write("backups.yaml", &suspended(&format!("{team}{admin}"))?)?;
                app.is_refused("is not permitted in project").await?;
                app.write("backups.yaml", &suspended(&team)?)?;
                app.sync().await?;
                jobs.applied(&admin, async || Box::pin(lose_and_restore(app, &jobs)).await).await
            })
            .await
        })
        .await
    })
    .await
}

async fn schedule(jobs: &Jobs<'_>, part: &str) -> Outcome<String> {
    let command = jobs.schedule_command(&["--point-in-time", part]);
    Ok(guardian(&Vec::from_iter(command.iter().map(String::as_str))).await?.ok()?.stdout)
}

/// The way that the manual recommends: Argo CD creates the namespace, and the Application has its label.
async fn install(app: &Application<'_>, jobs: &Jobs<'_>) -> Outcome {
    let own = [&app.ns.name, &jobs.home.name].map(|namespace| json!({"server": "*", "namespace": namespace}));
    app.change("appproject", &json!({"destinations": own})).await?;
    app.write("database.yaml", &read("examples/postgres-basic/statefulset.yaml")?)?;
    app.sync().await?;
    app.write("guardian.yaml", &app.guardian("guard --dry-run -o yaml --without-namespace", SET).await?.ok()?.stdout)?;
    app.sync_with(&["CreateNamespace=true"]).await?;
    app.change("application", &json!({"syncPolicy": {"managedNamespaceMetadata": {"labels": {names::ENABLED: "true"}}}})).await?;
    app.sync().await?;
    app.ns.settled(SET).await?;
    app.guardian("guard --yes", SET).await?.ok()?;
    writer::start(app.ns, "postgres", "shop").await
}

async fn lose_and_restore(app: &Application<'_>, jobs: &Jobs<'_>) -> Outcome {
    let (ns, acknowledged) = (app.ns, writer::acknowledged(app.ns).await?);
    for (step, words) in [("backup", "stored"), ("base", "base backup"), ("log", ""), ("proof", " restores: ")] {
        jobs.succeeds(step, words).await?;
    }
    let secret = format!("--secret={}/restic", jobs.home.name);
    let listed = app.guardian(&format!("backup list {secret} -o json"), SET).await?.json()?;

    let (claim, anywhere) = (ns.kubectl.get("pvc", "data-postgres-0").await?, Kubectl { namespace: String::new() });
    ns.expect_deletion("data-postgres-0").await;
    anywhere.run(&["delete", "namespace", &ns.name, "--wait=false"]).await?.ok()?;
    let is_recreated = async || {
        // A sync fails while the namespace is terminating, and is repeated only for another commit.
        app.push().await?;
        let is_new = ns.kubectl.get("pvc", "data-postgres-0").await?["metadata"]["uid"] != claim["metadata"]["uid"];
        if is_new { Ok(()) } else { Err(Failure::Unexpected("the PVC is the same".to_owned())) }
    };
    patiently(async || eventually("Argo CD has recreated the database", is_recreated).await).await?;
    app.sync().await?;
    ns.settled(SET).await?;
    writer::start(ns, "postgres", "shop").await?;

    // The log is stored every few minutes, so its next run is the first to notice. It fails, because the new data has no base backup.
    jobs.ends(&jobs.start("log").await?, false, "the data is gone").await?;
    let problems = until_status(ns, SET, "--to-time").await?;
    let id = listed["backups"][0]["id"].as_str().unwrap_or_default();
    assert!(problems.contains(id.get(..8).unwrap_or_default()), "{problems}");
    ns.kubectl.run(&["delete", "pod", "writer"]).await?.ok()?;
    app.guardian(&format!("restore dump {secret} --backup {id} --replace --yes"), SET).await?.ok()?;
    writer::has_all(ns, FIRST, &acknowledged).await?;
    app.sync().await
}
