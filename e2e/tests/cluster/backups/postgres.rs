//! Backups, proofs and restores of PostgreSQL with the built-in policies.

use std::fs;

use guardian_e2e::page::root;
use guardian_e2e::{Failure, Namespace, Outcome, eventually, guardian, namespace, policy, restarts, until_any, until_gone};
use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1;
use kube::{Api, ResourceExt as _};

use super::bucket::{Bucket, with_bucket};
use super::jobs::{Jobs, kill_controllers, objects, until_only};
use super::{WITHIN, patiently};
use crate::data::until_status;
use crate::metrics::scrape;

pub(crate) const SET: &str = "postgres";
pub(crate) const FIRST: &str = "postgres-0";
const FIRST_MEBIBYTES: u32 = 100;
pub(crate) const CREATE: &str = "create table orders (id serial primary key, note text)";
/// Writes about 10 MB.
pub(crate) const INSERT: &str = "insert into orders (note) select repeat(md5(random()::text), 30) from generate_series(1, 10000)";
pub(crate) const DIGEST: &str = "select count(*), md5(string_agg(md5(id || note), '' order by id)) from orders";

pub(crate) async fn install(ns: &Namespace, example: &str) -> Outcome {
    let file = |name| root().join("examples").join(example).join(name);
    ns.kubectl.apply(&file("policy.yaml")).await?;
    let manifests = fs::read_to_string(file("statefulset.yaml")).map_err(|error| Failure::Run(example.to_owned(), error))?;
    // Without a CPU request, the primary can starve beside restic until it is failed over.
    let manifests = manifests.replace("requests:\n            memory", "requests:\n            cpu: 200m\n            memory");
    ns.kubectl.with_input(&["apply", "-f", "-"], &manifests).await?.ok()?;
    patiently(async || ns.settled(SET).await).await.map(drop)
}

/// Installs a single pod on a small volume, with a rule that grows it.
async fn install_small(ns: &Namespace) -> Outcome {
    let rule = "{name: full, when: {usage: disk, above: 50%}, do: [resize], resize: {disk: {by: 100%, max: 1Gi}}}";
    let text = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nfrom: postgres-basic\nrules: [{rule}]");
    ns.kubectl.apply_objects(&[policy(SET, &text, &[])]).await?;
    // The files on a volume of this class count as the container's memory.
    let manifests = include_str!("../../../../examples/postgres-basic/statefulset.yaml")
        .replace("storage: 2Gi", &format!("storage: {FIRST_MEBIBYTES}Mi\n      storageClassName: csi-expandable"))
        .replace("memory: 192Mi", "memory: 768Mi");
    ns.kubectl.with_input(&["apply", "-f", "-"], &manifests).await?.ok()?;
    patiently(async || ns.settled(SET).await).await.map(drop)
}

/// Writes more than the volume could hold at first. The writer pauses above 60 %, so the test does not depend on the machine's speed.
async fn outgrow_volume(ns: &Namespace) -> Outcome {
    let used = "df -Pm $PGDATA | awk 'NR == 2 { print $3; exit ($3 > 0.6 * $2) }'";
    let has_room = async || eventually("the volume has room", async || ns.kubectl.exec(FIRST, &["sh", "-c", used]).await).await;
    while serde_json::from_str::<u32>(&patiently(has_room).await?)? <= FIRST_MEBIBYTES {
        sql(ns, FIRST, INSERT).await?;
    }
    assert_eq!(restarts(&ns.ready(FIRST).await?), 0);
    Ok(())
}

pub(crate) async fn sql(ns: &Namespace, pod: &str, statement: &str) -> Outcome<String> {
    ns.kubectl.exec(pod, &["sh", "-c", r#"psql -U "${POSTGRES_USER:-postgres}" -d postgres -Atc "$0""#, statement]).await
}

/// Waits until the original's namespace is gone, and restores its latest backup in a new one.
async fn restore(bucket: &Bucket<'_>, example: &str, (original, digest): (String, String), pods: &[&str]) -> Outcome {
    patiently(async || until_gone(&Api::<v1::Namespace>::all(bucket.ns.client.clone()), &original).await).await?;
    namespace::enabled_within("restored", WITHIN, async |ns| {
        install(ns, example).await?;
        let restore = format!("guardian restore dump -n {} {SET} --backup latest --of {original}/{SET}", ns.name);
        // The upload passes through a proxy that closes idle connections.
        let proxy = crate::connections::proxy(ns).await?;
        bucket.shell(&format!("HTTPS_PROXY={} NO_PROXY=example.com {restore}", proxy.url("http"))).await?.ok()?;
        assert!(proxy.new_tunnels() > 0);
        for pod in pods {
            eventually("the member has every row", async || {
                let found = sql(ns, pod, DIGEST).await?;
                if found == digest { Ok(()) } else { Err(Failure::Unexpected(format!("{found} instead of {digest}"))) }
            })
            .await?;
        }
        let changed = sql(ns, FIRST, INSERT).await.and(sql(ns, FIRST, DIGEST).await)?;
        let again = bucket.shell(&restore).await?;
        assert!(again.code == Some(1) && again.stderr.contains("`load` in postgres-0 has failed"), "{again:?}");
        assert_eq!(sql(ns, FIRST, DIGEST).await?, changed, "a restore never overwrites data");
        Ok(())
    })
    .await
}

async fn check_permissions(jobs: &Jobs<'_>) -> Outcome {
    let account = |step| format!("{}:{}", jobs.home.name, jobs.name(step));
    let controller = format!("{}:guardian-controller", guardian_e2e::installation());
    for (account, ns, request, answer) in [
        (account("backup"), jobs.ns, "get secrets/postgres", "no"),
        (account("backup"), jobs.ns, "update configmaps", "no"),
        (account("proof"), jobs.ns, "get secrets/postgres", "yes"),
        (account("proof"), jobs.ns, "get secrets/other", "no"),
        (account("proof"), jobs.ns, "create statefulsets", "no"),
        (account("proof"), jobs.ns, "delete persistentvolumeclaims/data-postgres-0", "no"),
        (controller.clone(), jobs.home, "get secrets/restic", "no"),
        (controller, jobs.home, "create pods --subresource=exec", "no"),
    ] {
        let question = format!("auth can-i {request} --as=system:serviceaccount:{account}");
        assert_eq!(ns.kubectl.run(&Vec::from_iter(question.split(' '))).await?.stdout.trim(), answer, "{question}");
    }
    Ok(())
}

async fn check_metrics(jobs: &Jobs<'_>) -> Outcome {
    for (step, run) in jobs.ns.ledger(SET).await?.state.backups.into_iter().filter(|(_, run)| !run.schedule.is_empty()) {
        for (what, time) in [("succeeded", run.succeeded), ("overdue", run.overdue())] {
            let labels = format!(r#"namespace="{}",set="{SET}",step="{step}""#, jobs.ns.name);
            let line = format!("guardian_backup_{what}_timestamp_seconds{{{labels}}} {}\n", time.unwrap_or_default().as_second());
            let missing = || Failure::Unexpected("it is not exported".to_owned());
            eventually(&line, async || scrape(jobs.ns).await?.find(&line).ok_or_else(missing)).await?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn a_single_pod_outgrows_its_disk_and_is_backed_up_and_proven_and_restored_after_its_namespace_is_deleted() -> Outcome {
    with_bucket(async |bucket| {
        let mut backed_up = Default::default();
        namespace::enabled_within("shop", WITHIN, async |ns| {
            install_small(ns).await?;
            let jobs = Jobs { home: bucket.ns, ns, set: SET };
            jobs.scheduled(&[], async || {
                check_permissions(&jobs).await?;
                // The backup of an empty database proves nothing.
                jobs.succeeds("backup", "stored").await?;
                jobs.fails("proof", "`verify` in postgres-0 has failed").await?;

                sql(ns, FIRST, CREATE).await?;
                outgrow_volume(ns).await?;
                backed_up = (ns.name.clone(), sql(ns, FIRST, DIGEST).await?);
                jobs.succeeds("backup", "stored").await?;
                sql(ns, FIRST, INSERT).await?;
                jobs.succeeds("proof", "nothing is missing of the inventory").await?;
                // The fast growth may have raised a warning, which ends after a minute without growth.
                until_status(ns, SET, "").await?;
                check_metrics(&jobs).await?;
                until_only(&jobs.copy(), "").await?;

                let binding = format!("guardian:{}:{}", jobs.home.name, jobs.name("backup"));
                ns.kubectl.run(&["delete", "rolebinding", &binding]).await?.ok()?;
                let status = guardian(&["status", "-n", &ns.name, SET]).await?;
                assert!(status.stderr.contains("is not backed up"), "{status:?}");
                Ok(())
            })
            .await
        })
        .await?;
        restore(bucket, "postgres-basic", backed_up, &[FIRST]).await
    })
    .await
}

#[tokio::test]
async fn three_members_are_backed_up_from_a_replica_and_proven_although_the_controller_dies() -> Outcome {
    with_bucket(async |bucket| {
        let mut backed_up = Default::default();
        namespace::enabled_within("three", WITHIN, async |ns| {
            install(ns, "postgres").await?;
            sql(ns, FIRST, &format!("{CREATE}; {INSERT}")).await?;
            for replica in ["postgres-1", "postgres-2"] {
                backed_up = (ns.name.clone(), eventually("it has the table", async || sql(ns, replica, DIGEST).await).await?);
            }
            let jobs = Jobs { home: bucket.ns, ns, set: SET };
            jobs.scheduled(&[], async || {
                jobs.succeeds("backup", "stored").await?;
                assert!(ns.ledger(SET).await?.records().any(|record| record.hook == "tasks.dump" && record.pod != FIRST));
                let job = jobs.start("proof").await?;
                eventually("the copy has a pod", async || jobs.copy().get("pod", FIRST).await).await?;
                kill_controllers().await?;
                jobs.ends(&job, true, "restores").await?;
                // The next copy finds the ledger of this one.
                jobs.succeeds("proof", "restores").await?;
                until_only(&jobs.copy(), "").await
            })
            .await
        })
        .await?;
        restore(bucket, "postgres", backed_up, &[FIRST, "postgres-1", "postgres-2"]).await
    })
    .await
}

#[tokio::test]
async fn the_latest_snapshot_is_proven_on_a_schedule_and_only_its_copy_is_deleted() -> Outcome {
    namespace::enabled_within("snapshot", WITHIN, async |ns| {
        install(ns, "postgres-basic").await?;
        let (jobs, before) = (Jobs { home: ns, ns, set: SET }, objects(&ns.kubectl).await?);
        jobs.scheduled(&["--snapshots", "--prove-at=* * * * *"], async || {
            jobs.fails("proof", "no snapshot").await?;
            ns.kubectl.run(&["delete", "jobs", "--all"]).await?.ok()?;
            // The test cluster's driver copies files one by one, so nothing may be left to write.
            sql(ns, FIRST, &format!("{CREATE}; {INSERT}")).await?;
            sql(ns, FIRST, "checkpoint").await?;
            guardian(&["snapshot", "-n", &ns.name, SET]).await?.ok()?;
            ns.kubectl.run(&["wait", "volumesnapshots", "--all", "--for=jsonpath={.status.readyToUse}=true"]).await?.ok()?;
            // Only the copy has rows now, so `verify` would fail in the original.
            sql(ns, FIRST, "drop table orders").await?;

            ns.expect_deletion("data-*-postgres-proof-0").await;
            let suspend = async |is: bool| {
                let patch = format!(r#"{{"spec": {{"suspend": {is}}}}}"#);
                ns.kubectl.run(&["patch", "cronjob", &jobs.name("proof"), "-p", &patch]).await?.ok()
            };
            suspend(false).await?;
            let job = until_any(&ns.api::<Job>(), "", "the schedule starts a Job", |_| Ok(())).await?;
            suspend(true).await?;
            jobs.ends(&job.name_any(), true, "restores").await?;
            until_only(&ns.kubectl, &before).await
        })
        .await
    })
    .await
}
