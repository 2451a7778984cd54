//! PostgreSQL is restored to a moment, from base backups and a write-ahead log in restic.

mod bad_day;
mod direct;
mod replace;
mod whole;

use guardian_e2e::page::{read, root, typed};
use guardian_e2e::{Done, Failure, Namespace, Outcome, eventually, guardian, namespace, shell_within, until_gone};
use jiff::Timestamp;
use k8s_openapi::api::core::v1;
use kube::{Api, ResourceExt as _};

use crate::backups::bucket::{Bucket, with_bucket};
use crate::backups::jobs::{Jobs, WITHIN, patiently};
use crate::backups::postgres::{CREATE, DIGEST, FIRST, INSERT, SET, sql};

pub(crate) const NOW: &str = r#"select to_char(clock_timestamp() at time zone 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')"#;

/// Applies an example, with one text replaced in the manifests of its StatefulSet.
async fn apply(ns: &Namespace, example: &str, [old, new]: [&str; 2]) -> Outcome {
    let manifests = read(&format!("examples/{example}/statefulset.yaml"))?;
    assert!(manifests.contains(old), "{old}");
    // Without a CPU request, the primary can starve beside restic until it is failed over.
    let manifests = manifests
        .replace(old, new)
        .replace("requests:\n            memory", "requests:\n            cpu: 200m\n            memory");
    ns.kubectl.apply(&root().join("examples").join(example).join("policy.yaml")).await?;
    ns.kubectl.with_input(&["apply", "-f", "-"], &manifests).await?.ok().map(drop)
}

async fn settled(ns: &Namespace) -> Outcome {
    patiently(async || ns.settled(SET).await).await.map(drop)
}

async fn until_sql(ns: &Namespace, pod: &str, query: &str, expected: &str) -> Outcome {
    let look = async || match sql(ns, pod, query).await? {
        found if found.trim() == expected.trim() => Ok(()),
        found => Err(Failure::Unexpected(format!("{found} instead of {expected}"))),
    };
    patiently(async || eventually(query, look).await).await
}

async fn until_pod(ns: &Namespace, pod: &str) -> Outcome {
    eventually("the pod exists", async || ns.kubectl.get("pod", pod).await).await.map(drop)
}

async fn check_indexes(ns: &Namespace, pod: &str) -> Outcome {
    let check = r#"pg_amcheck -U "${POSTGRES_USER:-${PGUSER:-postgres}}" -d postgres --install-missing --heapallindexed"#;
    ns.kubectl.exec(pod, &["sh", "-c", check]).await.map(drop)
}

async fn run(bucket: &Bucket<'_>, ns: &Namespace, command: &str) -> Outcome<Done> {
    bucket.shell(&format!("guardian {command} -n {} {SET}", ns.name)).await
}

/// The commands that the manual shows, with the names of this test.
struct Shown {
    schedule: String,
    first_base: String,
    status: String,
    transactions: String,
    restore_beside: String,
    copy_table: String,
    merge_rows: String,
    delete_pod: String,
    restore_whole: String,
}

impl Shown {
    fn read(bucket: &Bucket<'_>, ns: &Namespace, moment: &str) -> Outcome<Self> {
        let page = read("docs/point-in-time.md")?
            .replace("-n shop", &format!("-n {}", ns.name))
            .replace("cronjob/shop", &format!("cronjob/{}", ns.name))
            .replace("-n backups", &format!("-n {}", bucket.ns.name))
            .replace("backups/restic", &format!("{}/restic", bucket.ns.name))
            .replace("2026-11-21T16:59:59Z", moment)
            // The test applies the CronJobs itself, and its cluster does not enforce NetworkPolicies.
            .replace("| kubectl apply -f -", "--skip-isolation-test")
            .replace("-d shop", "-d postgres");
        // The test creates and enables its namespaces itself, and `--replace` has a test of its own.
        let [schedule, first_base, status, transactions, restore_beside, copy_table, merge_rows, delete_pod, _, _, restore_whole] =
            typed(&page).try_into().map_err(|all| Failure::Unexpected(format!("the page has other commands: {all:?}")))?;
        Ok(Self { schedule, first_base, status, transactions, restore_beside, copy_table, merge_rows, delete_pod, restore_whole })
    }
}

/// Runs a command line that has no credentials for the bucket, and returns its output.
async fn types(line: &str) -> Outcome<String> {
    Ok(shell_within(&root(), line, WITHIN).await?.ok()?.stdout)
}

fn assert_fails(done: &Done, words: &str) {
    assert!(done.code == Some(1) && done.stderr.contains(words), "expected `{words}`: {done:?}");
}

#[tokio::test]
async fn a_wrong_delete_is_undone_beside_the_database_and_after_its_namespace_is_gone() -> Outcome {
    with_bucket(async |bucket| {
        let mut before = Default::default();
        namespace::enabled_within("moment", WITHIN, async |ns| {
            // Like some charts, it admits no replication connection, not even on the socket.
            apply(ns, "postgres-basic", ["change-me", "a-password"]).await?;
            settled(ns).await?;
            ns.kubectl.exec(FIRST, &["sh", "-c", r#"sed -i /replication/d "$PGDATA/pg_hba.conf" && pg_ctl reload"#]).await?;
            let jobs = Jobs { home: bucket.ns, ns, set: SET };
            let manifests = types(&Shown::read(bucket, ns, "")?.schedule).await?;
            jobs.applied(&manifests, async || Box::pin(archive(bucket, &jobs)).await.map(|found| before = found)).await?;
            eventually("it is unscheduled", async || run(bucket, ns, "backup unschedule").await?.ok()).await?;
            until_sql(ns, FIRST, "show wal_keep_size", "0").await
        })
        .await?;
        let [original, moment, digest]: [String; 3] = before;
        patiently(async || until_gone(&Api::<v1::Namespace>::all(bucket.ns.client.clone()), &original).await).await?;
        namespace::enabled_within("recovered", WITHIN, async |ns| {
            let restore = format!("restore time --of {original}/{SET} --to-time");
            assert_fails(&run(bucket, ns, &format!("{restore} 2020-01-01T00:00:00Z")).await?, "cannot be restored");
            assert_eq!(ns.kubectl.run(&["get", "pods,pvc", "-o", "name"]).await?.stdout, "");

            let has_begun = format!("kubectl exec -n {} postgres-restore -- sh -c 'ls $PGDATA/*/data/base/1'", ns.name);
            let killed =
                format!("guardian {restore} {moment} -n {} {SET} & until {has_begun}; do sleep 0.2; done; kill -9 $!", ns.name);
            let install =
                async { until_pod(ns, FIRST).await.and(apply(ns, "postgres-basic", ["change-me", "another-password"]).await) };
            tokio::try_join!(bucket.shell(&killed), install)?;
            assert_eq!(ns.kubectl.get("pod", FIRST).await?["status"]["phase"], "Pending");

            types(&format!("{} --of {original}/{SET}", Shown::read(bucket, ns, &moment)?.restore_whole)).await?;
            settled(ns).await?;
            // The image trusts its loopback address, so only the pod's own address tests the password.
            let login = format!(r#"PGPASSWORD=another-password psql -h "$HOSTNAME" -U shop -d postgres -Atc "{DIGEST}""#);
            assert_eq!(ns.kubectl.exec(FIRST, &["sh", "-c", &login]).await?, digest);
            check_indexes(ns, FIRST).await?;

            assert_fails(&run(bucket, ns, &format!("{restore} {moment}")).await?, "never overwrites data");
            ns.scale_to(SET, 0).await?;
            until_gone(&ns.api::<v1::Pod>(), FIRST).await?;
            assert_fails(&run(bucket, ns, &format!("{restore} {moment}")).await?, "already has files");

            // A StatefulSet that exists is restored at 0 replicas, if its PVC is gone.
            ns.delete_volume("data-postgres-0").await?;
            until_gone(&ns.api::<v1::PersistentVolumeClaim>(), "data-postgres-0").await?;
            assert!(run(bucket, ns, &format!("{restore} {moment}")).await?.ok()?.stdout.contains("not checked yet"));
            ns.scale_to(SET, 1).await?;
            settled(ns).await?;
            assert_eq!(ns.kubectl.exec(FIRST, &["sh", "-c", &login]).await?, digest);
            assert!(ns.ledger(SET).await?.records().all(|record| record.hook != "data"), "a loss was reported");
            Ok(())
        })
        .await
    })
    .await
}

/// Runs the CronJobs around a wrong `DELETE`. Returns the namespace, the moment before the `DELETE`, and the digest of the rows then.
async fn archive(bucket: &Bucket<'_>, jobs: &Jobs<'_>) -> Outcome<[String; 3]> {
    let ns = jobs.ns;
    sql(ns, FIRST, &format!("{CREATE}; {INSERT}")).await?;
    types(&Shown::read(bucket, ns, "")?.first_base).await?;
    jobs.ends("first-base", true, "stored a base backup").await?;
    assert_ne!(sql(ns, FIRST, "show wal_keep_size").await?.trim(), "0");
    sql(ns, FIRST, INSERT).await?;
    let (digest, moment) = (sql(ns, FIRST, DIGEST).await?, sql(ns, FIRST, NOW).await?.trim().to_owned());
    sql(ns, FIRST, "delete from orders where id > 10").await?;
    let shown = Shown::read(bucket, ns, &moment)?;
    let found = types(&shown.transactions).await?;
    let accident = found.lines().find(|line| line.ends_with("deleted 19990 rows of public.orders in postgres"));
    let accident = accident.and_then(|line| line.split_whitespace().nth(1)).ok_or_else(|| Failure::Unexpected(found.clone()))?;
    jobs.succeeds("log", "can be restored from").await?;
    let listed = run(bucket, ns, "backup list -o json").await?.json()?;
    let window = jobs.status().await?["restorable"].take();
    let time = |text: Option<&str>| {
        text.and_then(|text| text.parse::<Timestamp>().ok())
            .ok_or_else(|| Failure::Unexpected(format!("no window: {window}, {listed}")))
    };
    let (from, to) = (time(window["from"].as_str())?, time(window["to"].as_str())?);
    assert!((from..to).contains(&time(Some(&moment))?), "{moment} is not within {window}");
    assert_eq!(to, time(listed["restorable"][0]["to"].as_str())?);

    assert!(!types(&shown.status).await?.contains("NOT CHECKED"));
    let restored = types(&shown.restore_beside.replace("48213", accident)).await?;
    assert!(
        !restored.contains("direct connection") && !restored.contains("API server"),
        "little data needs no other way: {restored}"
    );
    types(&shown.copy_table).await?;
    types(&shown.merge_rows).await?;
    assert_eq!(sql(ns, FIRST, DIGEST).await?, digest);
    ns.expect_deletion("earlier-data-*").await;
    types(&shown.delete_pod).await?;

    let dumped = run(bucket, ns, "backup create").await?;
    assert!(dumped.code == Some(0) && !dumped.stderr.contains("wal_keep_size"), "{dumped:?}");
    jobs.succeeds("proof", "is there, and").await?;
    Ok([ns.name.clone(), moment, digest])
}

#[tokio::test]
async fn the_archive_goes_on_through_a_failover_an_outage_and_a_gap_and_replicas_follow_its_restore() -> Outcome {
    with_bucket(async |bucket| {
        let mut before = Default::default();
        namespace::enabled_within("archive", WITHIN, async |ns| {
            // A vacuum after the bulk load would outrun the kept log once more, during the base backup that closes the gap.
            let settings = ["--autovacuum=off", "--max_wal_size=48MB", "--wal_keep_size=96MB"].join("\n        - ");
            apply(ns, "postgres", ["--wal_keep_size=256MB", &settings]).await?;
            settled(ns).await?;
            let schedule = guardian(&["backup", "schedule", "-n", &ns.name, SET, "--secret=a/b", "--point-in-time"]).await?;
            assert_fails(&schedule, "fixes wal_keep_size at 96 MB");
            Box::pin(faults(bucket, ns)).await.map(|found| before = found)
        })
        .await?;
        let [original, moment, digest]: [String; 3] = before;
        namespace::enabled_within("members", WITHIN, async |ns| {
            let restore = format!("restore time --of {original}/{SET} --to-time {moment}");
            let install = async { until_pod(ns, FIRST).await.and(apply(ns, "postgres", ["256MB", "512MB"]).await) };
            tokio::try_join!(async { run(bucket, ns, &restore).await?.ok() }, install)?;
            settled(ns).await?;
            for pod in [FIRST, "postgres-1", "postgres-2"] {
                until_sql(ns, pod, DIGEST, &digest).await?;
            }
            check_indexes(ns, &ns.primary().await?.name_any()).await
        })
        .await
    })
    .await
}

/// Returns the namespace, a moment after a failover that no base backup has followed, and the digest of the rows then.
async fn faults(bucket: &Bucket<'_>, ns: &Namespace) -> Outcome<[String; 3]> {
    let old = ns.primary().await?;
    sql(ns, &old.name_any(), &format!("{CREATE}; {INSERT}")).await?;
    assert_fails(&run(bucket, ns, "backup log").await?, "no base backup yet");
    run(bucket, ns, "backup base").await?.ok()?;

    // This file takes no room, and keeps the next base backup from ending.
    ns.kubectl.exec(&old.name_any(), &["sh", "-c", "dd of=$PGDATA/endless bs=1M seek=1000000 count=0"]).await?;
    let fail_over = async {
        until_sql(ns, &old.name_any(), "select count(*) from pg_stat_activity where query like 'copy%endless%'", "1").await?;
        run(bucket, ns, "backup log").await?.ok()?;
        ns.kubectl.run(&["delete", "pod", &old.name_any(), "--wait=false"]).await?.ok()
    };
    assert_eq!(tokio::try_join!(run(bucket, ns, "backup base"), fail_over)?.0.code, Some(1));
    patiently(async || ns.replaced(&old).await).await?;
    settled(ns).await?;
    let primary = ns.primary().await?.name_any();
    assert_ne!(primary, old.name_any());

    bucket.on_server("touch /tmp/down; kill -9 $(cat /tmp/pid)").await?;
    assert_eq!(run(bucket, ns, "backup log --timeout 5s").await?.code, Some(1));
    sql(ns, &primary, INSERT).await?;
    let (digest, moment) = (sql(ns, &primary, DIGEST).await?, sql(ns, &primary, NOW).await?.trim().to_owned());
    sql(ns, &primary, "delete from orders where id > 10").await?;
    bucket.on_server("rm /tmp/down").await?;
    run(bucket, ns, "backup log").await?.ok()?;

    for _ in 0..12 {
        sql(ns, &primary, &format!("{INSERT}; select pg_switch_wal(); checkpoint")).await?;
    }
    assert_fails(&run(bucket, ns, "backup log").await?, "the log has a gap");
    ns.until_status_says(SET, "the last log backup has failed").await?;
    let closed = run(bucket, ns, "backup base --if-due '0 3 * * * UTC' --weekly").await?.ok()?;
    assert!(closed.stdout.contains("stored a base backup"), "{closed:?}");
    assert_eq!(run(bucket, ns, "backup list -o json").await?.json()?["restorable"].as_array().map(Vec::len), Some(2));
    Ok([ns.name.clone(), moment, digest])
}

/// Two base backups and their log seem to be years old. The third merges that log, and the proof replays it and deletes the first.
async fn merge_and_expire(bucket: &Bucket<'_>, ns: &Namespace, prove: &str) -> Outcome {
    let count = async |file: &str| {
        let snapshots = bucket.shell(&format!("restic snapshots --json --path {file}")).await?.json()?;
        Ok::<_, Failure>(snapshots.as_array().map_or(0, Vec::len))
    };
    run(bucket, ns, "backup base").await?.ok()?;
    run(bucket, ns, "backup base").await?.ok()?;
    let tags =
        r#"restic snapshots --json | jq -r '.[] | .id + " " + (.tags[0] | gsub("\"time\":\"[0-9-]+"; "\"time\":\"2020-01-01"))'"#;
    bucket.shell(&format!(r#"{tags} | while read -r id tag; do restic tag --quiet --set "$tag" $id; done"#)).await?.ok()?;
    run(bucket, ns, "backup base").await?.ok()?;
    assert_eq!(count("/log.tar").await?, 3, "one for the finished day, and two for the last base backup");
    run(bucket, ns, "backup create").await?.ok()?;
    let proven = run(bucket, ns, prove).await?.ok()?.stdout;
    assert!(proven.contains("the base backup of 2020-01-01"), "{proven}");
    assert_eq!(count("/base.tar").await?, 2);
    Ok(())
}

#[tokio::test]
async fn a_proof_passes_after_a_merge_and_fails_for_a_damaged_segment_until_the_runbook_is_followed() -> Outcome {
    with_bucket(async |bucket| {
        namespace::enabled_within("damaged", WITHIN, async |ns| {
            apply(ns, "postgres-basic", ["change-me", "a-password"]).await?;
            settled(ns).await?;
            let jobs = Jobs { home: bucket.ns, ns, set: SET };
            jobs.scheduled(&["--point-in-time"], async || {
                let prove = "backup prove --point-in-time --skip-isolation-test";
                sql(ns, FIRST, &format!("{CREATE}; {INSERT}")).await?;
                Box::pin(merge_and_expire(bucket, ns, prove)).await?;
                let before_damage = sql(ns, FIRST, NOW).await?;
                sql(ns, FIRST, INSERT).await?;
                run(bucket, ns, "backup log").await?.ok()?;
                bucket
                    .on_server("yes | dd of=$(ls -S $(ls -t */* | head -n 2) | head -n 1) bs=100 seek=1 count=9 conv=notrunc")
                    .await?;
                assert_fails(&run(bucket, ns, prove).await?, "cannot be restored: `restic dump` has failed");
                assert_eq!(jobs.status().await?["restorable"]["to"].as_str().filter(|to| *to > before_damage.trim()), None);
                assert_fails(&run(bucket, ns, "backup log").await?, "restic repair index");
                assert_fails(&run(bucket, ns, prove).await?, "the log has a gap");
                bucket.repair(|steps| steps.replace("shop", &ns.name)).await?;
                assert_eq!(jobs.status().await?["problems"].to_string(), "[]");
                Ok(())
            })
            .await
        })
        .await
    })
    .await
}

#[tokio::test]
async fn a_drill_writes_across_a_failover_and_restores_to_a_moment() -> Outcome {
    let drill = "guardian drill -f examples/postgres --incident crash:primary --point-in-time --skip-isolation-test -o json";
    let report = types(drill).await?;
    assert!(report.contains("point-in-time"), "{report}");
    Ok(())
}
