//! A volume that fills up under writes, and a node that has to make room.

use std::path::Path;

use guardian_e2e::{Outcome, eventually, namespace};
use guardian_objects::names::PRIORITY_CLASS;
use kube::ResourceExt as _;
use serde_json::json;

use super::scarcity::idle_pod;
use super::{DIGEST, POD, Tight, WITHIN, on_a_tight_cluster};
use crate::expect;
use crate::jobs::patiently;
use crate::upgrade_of_backups::sql;

impl Tight<'_> {
    /// Returns the problems and the notes.
    async fn until_status_says(&self, words: &str) -> Outcome<String> {
        let says = async || {
            let status = self.jobs().status().await?;
            let status = format!("{} {}", status["problems"], status["notes"]);
            expect(status.contains(words), &status).map(|()| status)
        };
        patiently(async || eventually(words, says).await).await
    }

    async fn until_sql(&self, statement: &str) -> Outcome<String> {
        patiently(async || eventually(statement, async || sql(self.ns, "shop", statement).await).await).await
    }

    /// Without its priority, the database would be the victim, because it has started last.
    async fn outlasts_an_ordinary_pod(&self) -> Outcome {
        let database = self.ns.ready(POD).await?;
        let spec = database.spec.clone().unwrap_or_default();
        assert_eq!(
            (spec.priority_class_name.as_deref(), spec.preemption_policy.as_deref()),
            (Some(PRIORITY_CLASS), Some("Never"))
        );
        namespace::not_enabled("urgent", async |urgent| {
            urgent.priority_class().await?;
            let mut pod = idle_pod("urgent", spec.node_name.as_deref().unwrap_or_default(), 100);
            pod["spec"]["priorityClassName"] = json!("stateful-critical");
            eventually("the namespace accepts pods", async || urgent.kubectl.apply_objects(&[pod.clone()]).await).await?;
            urgent.ready("urgent").await.map(drop)
        })
        .await?;
        expect(self.ns.ready(POD).await?.uid() == database.uid(), "the database was preempted")
    }

    /// The burst leaves the unguarded twin about 40 MiB, until a checkpoint recycles it.
    async fn writes_after_a_burst_of_wal_like_its_twin(&self) -> Outcome {
        self.until_status_says("holds a reserve").await?;
        namespace::not_enabled_within("twin", WITHIN, async |twin| {
            Tight { ns: twin, ..*self }.install().await?;
            let free = twin.kubectl.exec(POD, &["sh", "-c", "echo $(($(stat -f -c '%a * %S' $PGDATA) >> 20))"]).await?;
            let segments = free.trim().parse::<usize>().unwrap_or_default().saturating_sub(40) / 16;
            expect(segments > 5, &free)?;
            let burst = "select pg_logical_emit_message(true, 'burst', ''); select pg_switch_wal(); ".repeat(segments);
            sql(twin, "shop", &format!("{burst} checkpoint")).await?;
            sql(twin, "shop", "create table after_burst ()").await?;
            // This may fail, because it needs the space of the reserve.
            let _ = sql(self.ns, "shop", &burst).await;
            self.until_sql("create table after_burst ()").await?;
            assert_eq!(self.until_sql(DIGEST).await?, sql(twin, "shop", DIGEST).await?);
            Ok(())
        })
        .await
    }

    async fn survives_a_full_volume(&self) -> Outcome {
        self.until_status_says("holds a reserve").await?;
        let before = sql(self.ns, "shop", DIGEST).await?;
        sql(self.ns, "shop", "create table uploads (body text); alter table uploads alter body set storage external").await?;
        for _ in 0..5 {
            sql(self.ns, "shop", "insert into uploads select repeat('x', 1000000) from generate_series(1, 40); checkpoint")
                .await?;
        }
        // Without the slot, the recovery would recycle the WAL, and writes would return by themselves.
        sql(self.ns, "shop", "select pg_create_physical_replication_slot('forgotten', true)").await?;
        let import = "select pg_logical_emit_message(true, 'import', repeat('x', 1000000)) from generate_series(1, 400)";
        expect(sql(self.ns, "shop", import).await.is_err(), "the volume has not filled up")?;
        let status = self.until_status_says("-U shop shop`").await?;
        assert!(
            status.find("Enlarge it") < status.find("may write") && !status.to_lowercase().contains("drop table"),
            "{status}"
        );
        assert_eq!(self.until_sql(DIGEST).await?, before);
        let session = status.split('`').find_map(|part| part.split_once(" -- env ")).map_or("", |(_, command)| command);
        self.ns.kubectl.exec(POD, &["sh", "-c", &format!("{session} -c 'drop table uploads'")]).await?;
        self.until_sql("create table again ()").await?;
        self.until_sql("select pg_drop_replication_slot('forgotten'); checkpoint").await.map(drop)
    }
}

#[tokio::test]
async fn alone_a_database_outlasts_a_full_volume_and_a_full_node() -> Outcome {
    on_a_tight_cluster(async |tight| {
        tight.guardian("guard", "--restart --accept-outage --yes").await?.ok()?;
        // Without loop devices, the volume is a directory on the machine's own disk.
        if Path::new("/dev/loop-control").exists() {
            tight.survives_a_full_volume().await?;
            Box::pin(tight.writes_after_a_burst_of_wal_like_its_twin()).await?;
        }
        tight.outlasts_an_ordinary_pod().await
    })
    .await
}
