//! A volume that fills up under writes, and a node that has to make room.

use std::path::Path;

use guardian_core::names::PRIORITY_CLASS;
use guardian_e2e::{Outcome, eventually, namespace};
use kube::ResourceExt as _;
use serde_json::json;

use super::scarcity::idle_pod;
use super::{DIGEST, POD, Tight, on_a_tight_cluster};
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

    async fn survives_a_full_volume(&self) -> Outcome {
        self.until_status_says("holds a reserve").await?;
        let before = sql(self.ns, "shop", DIGEST).await?;
        sql(self.ns, "shop", "create table uploads (body text); alter table uploads alter body set storage external").await?;
        for _ in 0..5 {
            sql(self.ns, "shop", "insert into uploads select repeat('x', 1000000) from generate_series(1, 40); checkpoint")
                .await?;
        }
        let import = "select pg_logical_emit_message(true, 'import', repeat('x', 1000000)) from generate_series(1, 400)";
        expect(sql(self.ns, "shop", import).await.is_err(), "the volume has not filled up")?;
        let status = self.until_status_says("PostgreSQL is read-only").await?;
        assert!(
            status.find("Enlarge it") < status.find("may write") && !status.to_lowercase().contains("drop table"),
            "{status}"
        );
        assert_eq!(self.until_sql(DIGEST).await?, before);
        let session = status.split('`').find_map(|part| part.split_once(" -- env ")).map_or("", |(_, command)| command);
        self.ns.kubectl.exec(POD, &["sh", "-c", &format!("{session} -c '\\c shop' -c 'drop table uploads'")]).await?;
        self.until_sql("create table again ()").await.map(drop)
    }
}

#[tokio::test]
async fn alone_a_database_outlasts_a_full_volume_and_a_full_node() -> Outcome {
    on_a_tight_cluster(async |tight| {
        tight.guardian("guard", "--yes").await?.ok()?;
        // Without loop devices, the volume is a directory on the machine's own disk.
        if Path::new("/dev/loop-control").exists() {
            tight.survives_a_full_volume().await?;
        }
        tight.outlasts_an_ordinary_pod().await
    })
    .await
}
