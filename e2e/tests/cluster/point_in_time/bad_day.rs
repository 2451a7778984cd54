//! Restores without a server that starts, without the image of today, and without the guardian.

use guardian_e2e::page::{read, scripts_after};
use guardian_e2e::{Namespace, Outcome, eventually, namespace};

use super::{apply, run, settled, types, until_sql};
use crate::backups::bucket::{Bucket, with_bucket};
use crate::backups::jobs::WITHIN;
use crate::backups::postgres::{CREATE, DIGEST, FIRST, INSERT, SET, sql};
use crate::data::until_status;

async fn with_archive(body: impl AsyncFnOnce(&Bucket<'_>, &Namespace) -> Outcome) -> Outcome {
    with_bucket(async |bucket| {
        namespace::enabled_within("bad-day", WITHIN, async |ns| {
            apply(ns, "postgres-basic", ["memory: 192Mi", "memory: 768Mi"]).await?;
            settled(ns).await?;
            sql(ns, FIRST, &format!("{CREATE}; insert into orders (note) values ('first')")).await?;
            run(bucket, ns, "backup base").await?.ok()?;
            Box::pin(body(bucket, ns)).await
        })
        .await
    })
    .await
}

#[tokio::test]
async fn the_advice_of_status_restores_the_last_commit_of_a_server_that_cannot_start() -> Outcome {
    with_archive(async |bucket, ns| {
        sql(ns, FIRST, INSERT).await?;
        let digest = sql(ns, FIRST, DIGEST).await?;
        let damage = "dd if=/dev/zero of=$PGDATA/global/pg_control bs=8192 count=1 conv=notrunc; kill -QUIT 1";
        ns.kubectl.run(&["exec", FIRST, "--", "sh", "-c", damage]).await?;
        let advice = format!("guardian restore time -n {} {SET} --to-time latest --replace", ns.name);
        until_status(ns, SET, &advice).await?;
        until_status(ns, SET, "accept writes").await?;
        run(bucket, ns, "status").await?.ok()?;
        assert_eq!(run(bucket, ns, "status --fail-on problems").await?.code, Some(3));
        let log = types(&format!("{advice} --yes --secret {}/restic", bucket.ns.name)).await?;
        assert!(log.contains("The log goes as far as"), "{log}");
        until_sql(ns, FIRST, DIGEST, &digest).await?;
        run(bucket, ns, "backup log").await?.ok()?;
        eventually("all is well", async || run(bucket, ns, "status --fail-on problems").await?.ok()).await.map(drop)
    })
    .await
}

#[tokio::test]
async fn the_steps_of_the_manual_restore_across_promotions_with_restic_and_postgres_alone() -> Outcome {
    with_archive(async |bucket, ns| {
        for _ in 0..2 {
            ns.kubectl.run(&["exec", FIRST, "--", "sh", "-c", "touch $PGDATA/standby.signal; kill -INT 1"]).await?;
            until_sql(ns, FIRST, "select pg_promote()", "t").await?;
            sql(ns, FIRST, "insert into orders (note) values ('after a promotion')").await?;
        }
        eventually("the log is stored", async || run(bucket, ns, "backup log").await?.ok()).await?;
        let digest = sql(ns, FIRST, DIGEST).await?;
        let in_pod = format!("kubectl exec -i -n {} {FIRST} --", ns.name);
        bucket.shell(&format!("{in_pod} sh -c 'cat > /tmp/restic; chmod +x /tmp/restic' < $(command -v restic)")).await?.ok()?;
        let page = read("docs/without-the-guardian.md")?.replace("shop/", &format!("{}/", ns.name));
        let [base, log, history, replay] = scripts_after(&page, "PostgreSQL to a moment").try_into().expect("four steps");
        let begin = format!("export {} HOME=/tmp PATH=$PATH:/tmp; cd $(mktemp -d)", bucket.assignments());
        let end = format!("psql -h $PWD -U shop -d postgres -Atc \"{DIGEST}\"; pg_ctl -D data -m immediate stop");
        // The released versions have stored the same archives without the history files.
        let as_released = "rm log/*.history\n";
        for (further, is_restored) in [("", true), (as_released, false), (&format!("{as_released}{history}"), true)] {
            let done = bucket.shell(&format!("{in_pod} bash <<'ALL'\n{begin}\n{base}{log}{further}{replay}{end}\nALL")).await?;
            assert_eq!([done.code == Some(0), done.stdout.contains(&digest)], [is_restored; 2], "{further}: {done:?}");
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_dump_opens_beside_the_database_and_a_moment_beside_a_newer_major_version() -> Outcome {
    with_archive(async |bucket, ns| {
        run(bucket, ns, "backup create").await?.ok()?;
        let page = read("docs/guide/backups.md")?
            .replace("-U shop -d shop", "-Ushop -dpostgres")
            .replace(" shop", &format!(" {}", ns.name))
            .replace("backups/restic", &format!("{}/restic --skip-isolation-test", bucket.ns.name));
        sql(ns, FIRST, "update orders set note = 'changed'").await?;
        let shown = types(&format!("set -e\n{}", scripts_after(&page, "Get single tables back").concat())).await?;
        assert!(shown.contains("1\tfirst\n"), "{shown}");
        assert_eq!(bucket.count().await?, 1);

        let newer = "kubectl -n $n get statefulset postgres -o json | jq '{apiVersion, kind, metadata: {name: \"newer\"}, spec}
            | .spec.replicas = 0 | .spec.template.spec.containers[0].image = \"postgres:17\"' | kubectl -n $n create -f -";
        let restore = "guardian restore time -n $n newer --of $n/postgres --to-time latest --to earlier";
        let restored = bucket.shell(&format!("set -e; n={}\n{newer}\n{restore}", ns.name)).await?.ok()?;
        assert!(restored.stderr.contains("with the image"), "{restored:?}");
        // A Job has the rights to store the newest log of the original first.
        let as_job = bucket.shell(&format!("n={}\n{restore}-by-job --secret {}/restic 2>&1", ns.name, bucket.ns.name)).await?;
        assert!(as_job.code == Some(0) && !as_job.stdout.contains("is forbidden"), "{as_job:?}");
        for pod in ["earlier", "earlier-by-job"] {
            assert_eq!(ns.kubectl.exec(pod, &["psql", "-Atc", "select note from orders"]).await?, "changed\n");
        }
        Ok(())
    })
    .await
}
