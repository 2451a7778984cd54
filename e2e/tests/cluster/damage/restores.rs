//! `guardian restore dump --set-aside` brings back a database that cannot start.

use guardian_e2e::{Outcome, Signal, eventually, namespace, restarts, until};
use k8s_openapi::api::core::v1::Pod;

use super::databases::{self, Database};
use super::{Site, advised, assert_fails, with_site};
use crate::backups::jobs::{WITHIN, patiently};
use crate::data::until_status;

const SET_ASIDE: &str = "--backup latest --set-aside --yes";

/// Restores a single pod with the command that `guardian status` names, and undoes that.
async fn restore_and_undo(name: &str, database: &Database) -> Outcome {
    with_site(name, database, async |site| {
        let rows = site.back_up().await?;
        site.damage().await?;
        let status = site.until_status_says(database.set, "--set-aside").await?;
        site.shell(&format!("{} --yes", advised(&status, "guardian restore dump")?)).await?.ok()?;
        assert_eq!(site.rows(0).await?, rows);
        until_status(site.ns, database.set, "").await?;
        site.guardian("backup create", "").await?.ok()?;
        site.undo().await
    })
    .await
}

/// Restores a primary whose replica still runs.
async fn restore_beside_replica(site: &Site<'_>, flags: &str) -> Outcome {
    let rows = site.back_up().await?;
    site.damage().await?;
    site.until_status_says(site.database.set, "--set-aside").await?;
    let refused = site.guardian("restore dump", SET_ASIDE).await?;
    assert_fails(&refused, &["still runs", &format!("--pod {}", site.pod(1)), "--accept-data-loss"]);
    let restored = site.guardian("restore dump", &format!("{SET_ASIDE} --accept-data-loss {flags}")).await?.ok()?;
    assert!(format!("{restored:?}").contains("has the restored data"), "{restored:?}");
    assert!(["you may not", "is forbidden"].iter().all(|words| !format!("{restored:?}").contains(words)), "{restored:?}");
    assert_eq!([site.rows(0).await?, site.rows(1).await?], [rows.clone(), rows]);
    site.ask(0, site.database.write).await?;
    site.until_rows(&site.pod(1), &site.rows(0).await?).await?;
    until_status(site.ns, site.database.set, "").await.map(drop)
}

#[tokio::test]
async fn mysql_comes_back_although_its_files_are_at_the_top_of_the_volume() -> Outcome {
    restore_and_undo("damaged-mysql", &databases::mysql()).await
}

#[tokio::test]
async fn a_single_mongodb_comes_back() -> Outcome {
    restore_and_undo("damaged-mongodb", &databases::mongodb()).await
}

#[tokio::test]
async fn redis_and_its_replica_come_back_through_a_job() -> Outcome {
    with_site("damaged-redis", &databases::redis(), async |site| {
        restore_beside_replica(site, &format!("--secret {}/restic", site.bucket.ns.name)).await?;
        site.undo().await
    })
    .await
}

#[tokio::test]
async fn mariadb_and_its_replica_come_back_and_no_backup_has_the_old_files() -> Outcome {
    with_site("damaged-mariadb", &databases::mariadb(), async |site| {
        restore_beside_replica(site, "").await?;
        assert!(site.ask(0, "show databases").await?.contains("guardian-exchange"));
        site.guardian("backup create", "").await?.ok()?;
        let dump = site.shell("restic dump latest --path /dump /dump | grep -c -e guardian-exchange").await?;
        assert_eq!(dump.stdout.trim(), "0");
        site.guardian("restore dump", "--backup latest --replace --yes").await?.ok()?;
        site.undo().await
    })
    .await
}

#[tokio::test]
async fn a_crashed_table_does_not_block_the_restore() -> Outcome {
    with_site("crashed-table", &databases::mariadb().edited("s/replicas: 2/replicas: 1/"), async |site| {
        site.ask(0, "create table shop.old engine = MyISAM select * from shop.orders; flush tables").await?;
        let rows = site.back_up().await?;
        site.ns.kubectl.exec("mariadb-0", &["truncate", "-s", "1000", "/var/lib/mysql/shop/old.MYD"]).await?;
        let refused = site.guardian("restore dump", "--backup latest --replace --yes").await?;
        assert_fails(&refused, &["nothing was replaced"]);
        site.shell(&format!("{} --yes", advised(&refused.stderr, "guardian restore dump")?)).await?.ok()?;
        assert_eq!(site.ask(0, &site.database.digest.replace("orders", "old")).await?, rows);
        site.guardian("restore discard", "--yes").await?.ok()?;
        assert!(!site.ask(0, "show databases").await?.contains("guardian-exchange"));
        Ok(())
    })
    .await
}

#[tokio::test]
async fn postgres_comes_back_although_the_command_is_killed_in_each_stage() -> Outcome {
    with_site("damaged-postgres", &databases::postgres(), async |site| {
        let rows = site.back_up().await?;
        site.damage().await?;
        assert_fails(
            &site.guardian("restore dump", "--backup latest --replace --yes").await?,
            &["has been restarted", "--set-aside"],
        );
        let start = format!("guardian restore dump -n shop postgres {SET_ASIDE}");
        let go_on = "guardian restore continue -n shop postgres";
        let state = "kubectl -n shop get configmap guardian-ledger-postgres -o jsonpath='{.data.state}'";
        let has_stage = |stages: &str| format!(r#"{state} | grep -E '"stage":"({stages})"'"#);
        let kills = [
            (start.as_str(), has_stage("awaiting|parking|filling")),
            (go_on, has_stage("parking|filling")),
            (start.as_str(), "kubectl -n shop get pods | grep -e '-new-0.*Running'".to_owned()),
            (go_on, has_stage("swapping|swapped|opening")),
            (go_on, has_stage("swapped|opening")),
            (go_on, has_stage("opening")),
        ];
        for (command, moment) in kills {
            site.shell(&format!("{command} & until {moment} || ! kill -0 $!; do sleep 0.1; done; kill -9 $!")).await?.ok()?;
        }
        site.shell(go_on).await?.ok()?;
        assert_eq!(site.rows(0).await?, rows);
        until_status(site.ns, "postgres", "").await?;
        site.undo().await?;
        site.guardian("restore discard", "--yes").await?.ok().map(drop)
    })
    .await
}

#[tokio::test]
async fn a_database_that_crashes_without_the_guardian_is_guarded_and_restored_as_the_messages_advise() -> Outcome {
    with_site("damaged-unguarded", &databases::postgres(), async |site| {
        let rows = site.back_up().await?;
        site.ns
            .kubectl
            .exec("postgres-0", &["sh", "-c", r#"sed -i '1i host all banned all reject' "$PGDATA/pg_hba.conf""#])
            .await?;
        site.guardian("unguard", "--yes").await?.ok()?;
        let pod = site.ns.ready("postgres-0").await?;
        let kill = site.ns.prepare_signal(&pod, Signal::Kill).await?;
        site.ns.kubectl.exec("postgres-0", &["sh", "-ec", site.database.damage]).await?;
        kill.await?;
        let crashes = |pod: &Pod| if restarts(pod) >= 2 { Ok(()) } else { Err(String::new()) };
        patiently(async || until(&site.ns.api(), "postgres-0", "it keeps crashing", crashes).await).await?;

        let refused = site.guardian("restore dump", SET_ASIDE).await?;
        let guarded = site.shell(&format!("{} --yes", advised(&refused.stderr, "guardian guard")?)).await?.ok()?;
        site.shell(&format!("{} --yes", advised(&guarded.stdout, "guardian restore dump")?)).await?.ok()?;
        assert_eq!(site.rows(0).await?, rows);
        assert_eq!(site.ask(0, "select user_name from pg_hba_file_rules where auth_method = 'reject'").await?.trim(), "{banned}");
        until_status(site.ns, "postgres", "").await.map(drop)
    })
    .await
}

/// A small PostgreSQL on a volume of this class, which has no room for a second copy. The files of some classes count as its memory.
fn tight_postgres(class: &str) -> Database {
    let small = Database { fill: "create table orders as select 1 as id, 'first' as note", ..databases::postgres() };
    small.edited(&format!(
        r"s/storage: .*/storage: 250Mi/; s/memory: 192Mi/memory: 1Gi/; s/^\( *\)accessModes:.*/&\n\1storageClassName: {class}/"
    ))
}

async fn fill_up_and_damage(site: &Site<'_>) -> Outcome<(String, String)> {
    let rows = site.back_up().await?;
    let fill = "cd /var/lib/postgresql/data; head -c $(($(stat -f -c '%a * %S' .) - 35000000)) /dev/zero > filler";
    site.ns.kubectl.exec("postgres-0", &["sh", "-c", fill]).await?;
    site.damage().await?;
    let refused = site.guardian("restore dump", SET_ASIDE).await?;
    assert_fails(&refused, &["the PVC data-postgres-0 has"]);
    assert!(site.ns.ledger("postgres").await?.state.exchanges.is_empty());
    Ok((rows, refused.stderr))
}

#[tokio::test]
async fn a_volume_without_room_is_enlarged_as_the_refusal_advises() -> Outcome {
    with_site("no-room", &tight_postgres("csi-expandable"), async |site| {
        let (rows, refusal) = fill_up_and_damage(site).await?;
        site.shell(advised(&refusal, "kubectl patch pvc")?).await?.ok()?;
        eventually("the volume has grown", async || site.guardian("restore dump", SET_ASIDE).await?.ok()).await?;
        assert_eq!(site.rows(0).await?, rows);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_volume_that_cannot_grow_is_restored_elsewhere_as_the_refusal_advises() -> Outcome {
    with_site("no-growth", &tight_postgres("csi-ext4"), async |site| {
        let (rows, refusal) = fill_up_and_damage(site).await?;
        assert!(!refusal.contains("Enlarge"), "{refusal}");
        namespace::enabled_within("elsewhere", WITHIN, async |ns| {
            let other = Site { ns, bucket: site.bucket, database: &databases::postgres() };
            other.install().await?;
            other
                .shell(&advised(&refusal, "guardian restore dump")?.replace("NAMESPACE STATEFULSET", "shop postgres"))
                .await?
                .ok()?;
            assert_eq!(other.rows(0).await?, rows);
            Ok(())
        })
        .await
    })
    .await
}
