//! The CronJobs, the approvals and a policy with a script of the user's live through the upgrade from the last release, and its rollback.

use guardian_e2e::page::read;
use guardian_e2e::{Failure, Kubectl, Namespace, Outcome, eventually, guardian, installation, namespace, policy};
use guardian_objects::names;
use serde_json::Value;

use crate::bucket::{Bucket, with_bucket};
use crate::jobs::{Jobs, WITHIN, patiently};
use crate::upgrade::{State, Version};
use crate::{ALONE, every_webhook_writes, expect, probe_policy};

pub(crate) const SET: &str = "postgres";
pub(crate) const INSERT: &str = "insert into orders select generate_series(1, 1000)";
pub(crate) const NUMBERED: &str = "from: postgres-basic@4";
const OWN_SCRIPT: [(&str, &str); 1] = [("caught-up.sh", "#!/bin/sh\necho the script of the user has run\n")];

pub(crate) async fn sql(ns: &Namespace, database: &str, statement: &str) -> Outcome<String> {
    ns.kubectl
        .exec("postgres-0", &["sh", "-c", r#"psql -U "${POSTGRES_USER:-postgres}" -d "$0" -Atc "$1""#, database, statement])
        .await
}

/// A policy with the name of its StatefulSet.
pub(crate) fn policy_for(set: &str, keys: &str, scripts: &[(&str, &str)]) -> Value {
    policy(
        set,
        &format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nstatefulSets: [{set}]\n{keys}"),
        scripts,
    )
}

#[tokio::test]
async fn alone_an_upgrade_keeps_the_approvals_and_the_cron_jobs_of_the_last_release_working() -> Outcome {
    let _alone = ALONE.lock().await;
    with_released_cron_jobs("upgrade-backups", policy_for(SET, NUMBERED, &OWN_SCRIPT), &[], upgrade).await
}

/// Installs the last release, and runs `body` while a PostgreSQL has this policy, and the CronJobs that the release writes with these flags.
pub(crate) async fn with_released_cron_jobs(
    name: &str,
    policy: Value,
    flags: &[&str],
    body: impl AsyncFnOnce(&Bucket<'_>, &Jobs<'_>) -> Outcome,
) -> Outcome {
    let released = Version::released()?;
    let ended = namespace::not_enabled_within(name, WITHIN, async |ns| {
        released.install().await?;
        released.run(&["enable", &ns.name, "--installation", &installation()]).await?;
        ns.kubectl.apply_objects(&[probe_policy(), policy]).await?;
        every_webhook_writes(ns, &released.image).await?;
        ns.kubectl.with_input(&["apply", "-f", "-"], &read("examples/postgres-basic/statefulset.yaml")?).await?.ok()?;
        patiently(async || ns.settled(SET).await).await?;
        sql(ns, "shop", &format!("create table orders (id int); {INSERT}")).await?;
        with_bucket(async |bucket| {
            let jobs = Jobs { home: bucket.ns, ns, set: SET };
            let written = released.run(&Vec::from_iter(jobs.schedule_command(flags).iter().map(String::as_str))).await?;
            jobs.applied(&written, async || body(bucket, &jobs).await).await
        })
        .await
    });
    let ended = ended.await;
    ended.and(Version::present().install().await) // for the tests after this one
}

/// Stores an edit of an approved policy while the webhook is not asked.
async fn store_unapproved_edit(ns: &Namespace) -> Outcome {
    ns.kubectl.apply_objects(&[policy_for("edited", "from: redis-basic@4", &[])]).await?;
    let label = async |change: String| ns.kubectl.run(&["label", "namespace", &ns.name, &change]).await?.ok();
    label(format!("{}-", names::ENABLED)).await?;
    eventually("the webhook is no longer asked", async || {
        let invalid = policy("invalid", "no policy", &[]).to_string();
        ns.kubectl.with_input(&["create", "--dry-run=server", "-f", "-"], &invalid).await?.ok()
    })
    .await?;
    ns.kubectl.apply_objects(&[policy_for("edited", "from: redis-basic@4\nhooks: {rejoin: {command: [other]}}", &[])]).await?;
    label(format!("{}=true", names::ENABLED)).await.map(drop)
}

async fn approvals() -> Outcome<Value> {
    Ok(Kubectl { namespace: installation() }.get("configmap", names::APPROVALS).await?["data"].take())
}

/// Installs a version, and checks that no pod of the database has restarted.
async fn switch_to(version: &Version, ns: &Namespace) -> Outcome {
    let (before, approved) = (State::of(ns, &[SET]).await?, approvals().await?);
    version.install().await?;
    every_webhook_writes(ns, &version.image).await?;
    before.assert_is_kept_in(&State::of(ns, &[SET]).await?);
    assert_eq!(approvals().await?, approved);
    Ok(())
}

async fn until_problems_are(jobs: &Jobs<'_>, phrases: &[&str]) -> Outcome {
    eventually("the problems are as expected", async || {
        let problems = jobs.status().await?["problems"].take();
        let has_all = phrases.iter().all(|phrase| problems.to_string().contains(phrase));
        if has_all && problems.as_array().map(Vec::len) == Some(phrases.len()) {
            Ok(())
        } else {
            Err(Failure::Unexpected(problems.to_string()))
        }
    })
    .await
}

async fn upgrade(_: &Bucket<'_>, jobs: &Jobs<'_>) -> Outcome {
    let ns = jobs.ns;
    store_unapproved_edit(ns).await?;
    jobs.succeeds("backup", "stored").await?;

    switch_to(&Version::present(), ns).await?;
    let checked = guardian(&["check", "-n", &ns.name]).await?;
    expect(checked.stdout.contains("not in force as stored: edited\n"), &checked.stdout)?;
    let rejoined = guardian(&["run", "-n", &ns.name, SET, "rejoin", "--pod", "postgres-0"]).await?.ok()?;
    expect(rejoined.stdout.contains("the script of the user has run"), &rejoined.stdout)?;
    jobs.succeeds("backup", "stored").await?;
    jobs.succeeds("proof", "restores").await?;
    until_problems_are(jobs, &["repeat `guardian backup schedule`", "the hook init of postgres-basic@4"]).await?;

    // The CronJobs find the approval that this version gives an edit, and so does the release after a rollback.
    ns.kubectl.apply_objects(&[policy_for(SET, &format!("{NUMBERED}\nwarnAt: {{volume: 90%}}"), &OWN_SCRIPT)]).await?;
    jobs.succeeds("backup", "stored").await?;
    let without_number = [policy_for(SET, "from: postgres-basic", &[])];
    let refused = ns.kubectl.try_apply_objects(&without_number).await?;
    expect(refused.stderr.contains(&format!("`guardian backup schedule -n {} {SET}`", ns.name)), &refused.stderr)?;
    let released = Version::released()?;
    switch_to(&released, ns).await?;
    released.run(&["run", "-n", &ns.name, SET, "preflight"]).await?;

    switch_to(&Version::present(), ns).await?;
    jobs.scheduled(&[], async || {
        ns.kubectl.apply_objects(&without_number).await?;
        jobs.succeeds("backup", "stored").await?;
        ns.kubectl.run(&["rollout", "restart", "statefulset", SET]).await?.ok()?;
        patiently(async || until_problems_are(jobs, &[]).await).await
    })
    .await
}
