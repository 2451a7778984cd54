//! What goes wrong with dumps, buckets and proofs. The database is one file, so that a test can stop its dump in the middle.

use futures::future::try_join;
use guardian_e2e::{Failure, Kubectl, Outcome, application, eventually, guardian, namespace, policy};
use guardian_ledger::Verdict;
use serde_json::json;

use super::bucket::{Bucket, with_bucket};
use super::jobs::{Jobs, kill_controllers, until_only};
use super::{WITHIN, patiently};

const POLICY: &str = "apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
tasks:
  dump: {command: [sh, /data/dump], timeout: 10m}
  load: {command: [sh, -c, ': $GUARDIAN_REPLACE; [ ! -e /data/before-load ] || . /data/before-load; cat > /data/loaded'], timeout: 5m}
  verify: {command: [md5sum, /data/loaded], timeout: 1m}";

/// Prints more than restic keeps before it uploads, and waits until the test lets it go on.
const PAUSED: &str = "head -c 50000000 /dev/urandom; touch /data/paused; while [ -e /data/paused ]; do sleep 1; done; echo end";

async fn with_file(flags: &[&str], body: impl AsyncFnOnce(&Bucket<'_>, &Jobs<'_>) -> Outcome) -> Outcome {
    with_bucket(async |bucket| {
        namespace::enabled_within("file", WITHIN, async |ns| {
            let mut set = application("db", 1);
            set["spec"]["template"]["spec"]["containers"][0]["ports"] = json!([{"containerPort": 8080}]);
            ns.kubectl.apply_objects(&[policy("db", POLICY, &[]), set]).await?;
            ns.ready("db-0").await?;
            ns.until_ledger("db", "it exists", |_| Ok(())).await?;
            let jobs = Jobs { home: bucket.ns, ns, set: "db" };
            jobs.scheduled(flags, async || body(bucket, &jobs).await).await
        })
        .await
    })
    .await
}

impl Jobs<'_> {
    async fn in_pod(&self, script: &str) -> Outcome<String> {
        self.ns.kubectl.exec("db-0", &["sh", "-ec", script]).await
    }

    /// Sets the script of the next dump, once the last one is over.
    async fn dumps(&self, script: &str) -> Outcome {
        self.ns
            .until_ledger("db", "nothing runs", |ledger| ledger.state.episodes.keys().next().cloned().map_or(Ok(()), Err))
            .await?;
        self.in_pod(&format!("rm -f /data/paused; echo '{script}' > /data/dump")).await.map(drop)
    }

    /// Starts a backup, and returns its Job when it is in the middle of the dump.
    async fn paused_backup(&self) -> Outcome<String> {
        self.dumps(PAUSED).await?;
        let job = self.start("backup").await?;
        let is_paused = async || self.in_pod("test -e /data/paused").await;
        patiently(async || eventually("the dump is paused", is_paused).await).await?;
        Ok(job)
    }
}

#[tokio::test]
async fn a_dump_that_fails_or_is_cut_off_is_not_stored_but_one_without_a_controller_is() -> Outcome {
    with_file(&["--no-proof"], async |bucket, jobs| {
        jobs.dumps("echo half; echo the disk is broken >&2; exit 3").await?;
        jobs.fails("backup", "the disk is broken").await?;
        jobs.dumps("true").await?;
        jobs.fails("backup", "has printed nothing").await?;

        let (job, pod) = (jobs.paused_backup().await?, jobs.ns.ready("db-0").await?);
        jobs.ns.kubectl.run(&["delete", "pod", "db-0", "--wait=false"]).await?.ok()?;
        jobs.ends(&job, false, "`dump` in db-0").await?;
        jobs.ns.replaced(&pod).await?;
        assert_eq!(bucket.count().await?, 0);

        let job = jobs.paused_backup().await?;
        kill_controllers().await?;
        jobs.in_pod("rm /data/paused").await?;
        jobs.ends(&job, true, "(50000004 bytes)").await?;
        assert_eq!(jobs.status().await?["backups"]["backup"]["last"]["verdict"], "Succeeded");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_database_that_is_shut_down_fails_no_backup() -> Outcome {
    with_file(&[], async |_, jobs| {
        jobs.ns.kubectl.run(&["scale", "statefulset/db", "--replicas=0"]).await?.ok()?;
        jobs.ns.until_ledger("db", "it is shut down", |ledger| ledger.state.emptied.map(drop).ok_or_else(String::new)).await?;
        for step in ["backup", "proof"] {
            jobs.succeeds(step, "is shut down, so this run is skipped").await?;
        }
        assert_eq!(jobs.status().await?["problems"].to_string(), "[]");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_bucket_that_fails_in_the_middle_leaves_no_backup_and_the_next_one_works() -> Outcome {
    with_file(&["--no-proof"], async |bucket, jobs| {
        let name = jobs.paused_backup().await?;
        eventually("a part is uploaded", async || bucket.on_server("find . -size +1000k | grep .").await).await?;
        bucket.on_server("touch /tmp/down; kill -9 $(cat /tmp/pid)").await?;
        jobs.in_pod("rm /data/paused").await?;
        jobs.ends(&name, false, "the repository refuses requests, or does not answer").await?;
        let backup = jobs.status().await?["backups"]["backup"].take();
        assert!(backup["failed"] == true && backup["succeeded"].is_null(), "{backup}");

        bucket.on_server("rm /tmp/down").await?;
        assert_eq!(bucket.count().await?, 0);
        jobs.dumps("echo rows").await?;
        jobs.succeeds("backup", "(5 bytes)").await?;
        let without_the_guardian = format!("restic dump --host {}/db latest /dump", jobs.ns.name);
        assert_eq!(bucket.shell(&without_the_guardian).await?.ok()?.stdout, "rows\n");

        // Credentials that can only read make no backup, but can restore one.
        bucket.restart("--read-only").await?;
        jobs.fails("backup", "the repository refuses writes").await?;
        let id = bucket.shell("restic snapshots --no-lock --json --path /dump").await?.json()?[0]["short_id"].take();
        let restored = bucket.shell(&format!("guardian restore dump -n {} db --backup {id}", jobs.ns.name)).await?.ok()?;
        assert!(restored.stderr.contains("read without a lock"), "{restored:?}");
        assert_eq!(jobs.in_pod("cat /data/loaded").await?, "rows\n");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_second_backup_waits_and_a_deleted_job_leaves_no_dump_and_no_lock() -> Outcome {
    with_file(&["--no-proof"], async |bucket, jobs| {
        let first = jobs.paused_backup().await?;
        let second = jobs.start("backup").await?;
        patiently(async || jobs.until_logged(&second, "another dump has been running").await).await?;
        assert_eq!(jobs.status().await?["problems"].to_string(), "[]");

        // The first dump stays paused, so the second one can only run once the first has been ended.
        jobs.in_pod("echo 'echo rows' > /data/next; mv /data/next /data/dump").await?;
        bucket.ns.kubectl.run(&["delete", "job", &first, "--cascade=foreground"]).await?.ok()?;
        jobs.ends(&second, true, "(5 bytes)").await?;
        assert_eq!(bucket.count().await?, 1);
        assert_eq!(bucket.shell("restic list locks --no-lock").await?.ok()?.stdout, "");
        let dumps: Vec<Verdict> =
            jobs.ns.ledger("db").await?.records().filter(|run| run.hook == "tasks.dump").map(|run| run.verdict).collect();
        assert_eq!(dumps, [Verdict::Failed, Verdict::Succeeded]);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_backup_that_has_blocked_twice_waits_and_unguard_removes_all_of_its_schedule() -> Outcome {
    with_file(&["--network-policies"], async |_, jobs| {
        jobs.dumps("echo rows").await?;
        jobs.succeeds("backup", "stored").await?;
        jobs.dumps("echo ALTER TABLE has waited. Set DUMP_MAY_BLOCK. >&2; exit 1").await?;
        for words in ["ALTER TABLE has waited", "ALTER TABLE has waited", "waits for its next schedule"] {
            jobs.fails("backup", words).await?;
        }
        let before = jobs.status().await?;
        assert!(before["problems"].to_string().contains("ALTER TABLE has waited"), "{before}");

        guardian(&["unguard", "-n", &jobs.ns.name, "db", "--yes"]).await?.ok()?;
        let kinds = "cronjobs,serviceaccounts,roles,rolebindings,clusterroles,clusterrolebindings,networkpolicies,namespaces";
        eventually("nothing of the schedule is left", async || {
            let all =
                Kubectl { namespace: String::new() }.run(&["get", kinds, "--all-namespaces", "-o", "name"]).await?.ok()?.stdout;
            all.lines()
                .find(|name| name.contains(&jobs.name("")))
                .map_or(Ok(()), |name| Err(Failure::Unexpected(name.to_owned())))
        })
        .await?;
        assert!(jobs.ns.ledger("db").await?.state.backups["backup"].succeeded.is_some());
        Ok(())
    })
    .await
}

#[tokio::test]
async fn two_restores_never_meet_and_a_half_loaded_database_is_not_backed_up() -> Outcome {
    with_file(&["--no-proof"], async |bucket, jobs| {
        jobs.dumps("echo rows").await?;
        jobs.succeeds("backup", "stored").await?;
        let restore = format!("guardian restore dump -n {} db --backup latest --replace --yes", jobs.ns.name);
        jobs.in_pod("echo 'echo The load has begun. >&2; touch /data/paused; while [ -e /data/paused ]; do sleep 1; done; exit 3' > /data/before-load").await?;
        let second = async {
            patiently(async || eventually("the load is paused", async || jobs.in_pod("test -e /data/paused").await).await).await?;
            let refused = bucket.shell(&restore).await?;
            jobs.in_pod("rm /data/paused /data/before-load").await.map(|_| refused)
        };
        let (first, second) = try_join(bucket.shell(&restore), second).await?;
        assert!(second.code == Some(1) && second.stderr.contains("a restore has been running in pod db-0"), "{second:?}");
        assert!(first.code == Some(1) && first.stderr.contains("may be half loaded"), "{first:?}");
        jobs.fails("backup", "the database is incomplete").await?;

        // Nothing is replaced that could not be saved.
        jobs.dumps("exit 1").await?;
        let unsaved = bucket.shell(&restore).await?;
        assert!(unsaved.stderr.contains("nothing was replaced") && jobs.in_pod("test -e /data/loaded").await.is_err(), "{unsaved:?}");
        jobs.dumps("echo half").await?;
        bucket.shell(&restore).await?.ok()?;
        assert_eq!(jobs.in_pod("cat /data/loaded").await?, "rows\n");
        jobs.succeeds("backup", "stored").await?;
        assert_eq!(jobs.status().await?["problems"].to_string(), "[]");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn missing_old_and_damaged_backups_fail_the_proof_and_only_a_proof_deletes_backups() -> Outcome {
    with_file(&["--keep-days=7"], async |bucket, jobs| {
        let store_old = async |tag: &str| {
            let flags = format!("--host {}/db --tag {tag} --stdin-filename dump --time '2020-01-01 03:00:00'", jobs.ns.name);
            bucket.shell(&format!("restic backup {flags} --stdin-from-command echo old")).await?.ok()
        };
        store_old("an-earlier-installation").await?;
        jobs.fails("proof", "no backup").await?;
        store_old(&jobs.ns.ledger("db").await?.state.set_uid).await?;
        jobs.fails("proof", "is too old").await?;

        jobs.dumps("head -c 2000000 /dev/urandom | tee /data/dumped").await?;
        jobs.succeeds("backup", "stored").await?;
        bucket
            .on_server("find . -size +400k | while read -r f; do echo damage | dd of=$f bs=1 seek=300000 conv=notrunc; done")
            .await?;
        jobs.fails("proof", "`restic dump` has failed").await?;
        assert_eq!(bucket.count().await?, 3);

        // The same data refers to the same files.
        jobs.dumps("cat /data/dumped").await?;
        jobs.fails("backup", "restic repair index").await?;
        let listed = bucket.shell("guardian backup list -A -o json").await?.json()?["databases"][0]["backups"].take();
        assert!(listed[2]["damaged"] == true && listed[3]["damaged"] == true, "{listed}");
        jobs.dumps("head -c 2000000 /dev/urandom | tee /data/dumped").await?;
        jobs.succeeds("backup", "stored").await?;
        assert!(jobs.status().await?["problems"].to_string().contains("restic repair index"));
        // The CronJobs take the steps of the guardian.
        bucket.repair(|steps| steps.replace("guardian ", ": ")).await?;
        jobs.succeeds("proof", "deleted backup").await?;
        let (digest, proof) =
            (jobs.in_pod("md5sum /data/dumped | head -c 32").await?, jobs.status().await?["backups"]["proof"].take());
        assert!(proof["last"]["message"].to_string().contains(&digest), "{proof}");
        assert_eq!(bucket.count().await?, 2, "the old backup of the other installation stays");
        assert_eq!(jobs.status().await?["problems"].to_string(), "[]");
        until_only(&jobs.copy(), "").await
    })
    .await
}

#[tokio::test]
async fn a_copy_starts_only_if_it_is_the_only_one_and_cannot_reach_the_original() -> Outcome {
    with_file(&[], async |bucket, jobs| {
        jobs.dumps("echo rows").await?;
        jobs.succeeds("backup", "stored").await?;
        let owner = |until| json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "guardian-proof-db"}, "data": {"until": until}});
        jobs.copy().apply_objects(&[owner("9000-01-01T00:00:00Z")]).await?;
        jobs.fails("proof", "another proof may still be running").await?;
        jobs.copy().apply_objects(&[owner("2020-01-01T00:00:00Z")]).await?;

        // Nothing listens on the original's port yet, which looks like a NetworkPolicy that rejects connections.
        let prove = format!("guardian backup prove -n {} db", jobs.ns.name);
        bucket.shell(&prove).await?.ok()?;
        until_only(&jobs.copy(), "").await?;
        jobs.in_pod("httpd -p 8080 -h /data").await?;
        let refused = bucket.shell(&prove).await?;
        assert!(refused.code == Some(1) && refused.stderr.contains("it can reach the original"), "{refused:?}");
        until_only(&jobs.copy(), "").await
    })
    .await
}
