//! A migration, its undo, and a restore in place need no more room than the database had.

use guardian_e2e::{Done, Outcome, until};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use serde_json::json;

use super::{DIGEST, POD, Tight, on_a_tight_cluster};
use crate::expect;
use crate::jobs::patiently;
use crate::upgrade_of_backups::{SET, sql};

const MIGRATION: &str = "--image postgres:17 --skip-isolation-test --execute";
const NOW: &str = r#"select to_char(clock_timestamp() at time zone 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')"#;

impl Tight<'_> {
    /// Runs a command, and changes the major version when it waits for that.
    async fn with_version(&self, version: &str, command: &str, flags: &str) -> Outcome {
        let is_held = |pod: &Pod| if pod.finalizers().is_empty() { Err("it has no finalizer".to_owned()) } else { Ok(()) };
        let release = async {
            patiently(async || until(&self.ns.api::<Pod>(), POD, "the command holds it", is_held).await).await?;
            self.ns.kubectl.run(&["set", "image", "statefulset", SET, &format!("postgres=postgres:{version}")]).await?.ok()
        };
        tokio::try_join!(async { self.guardian(command, flags).await?.ok() }, release)?;
        expect(sql(self.ns, "shop", "show server_version").await?.starts_with(version), "the server has another version")
    }

    /// Gives the quota what a refusal asks for, which must be nothing but Secrets.
    async fn raise_quota(&self, refused: &Done) -> Outcome {
        let (_, count) = refused.stderr.trim().split_once("Raise the ResourceQuota team to secrets=").unwrap_or_default();
        expect(count.parse::<u8>().is_ok(), &refused.stderr)?;
        let patch = json!({"spec": {"hard": {"secrets": count}}});
        self.ns.kubectl.run(&["patch", "resourcequota", "team", "-p", &patch.to_string()]).await?.ok().map(drop)
    }
}

#[tokio::test]
async fn alone_a_database_is_migrated_and_the_migration_is_undone() -> Outcome {
    on_a_tight_cluster(async |tight| {
        let before = sql(tight.ns, "shop", DIGEST).await?;
        tight.guardian("guard", "--restart --accept-outage --yes").await?.ok()?;
        tight.raise_quota(&tight.guardian("migrate", MIGRATION).await?).await?;

        tight.with_version("17", "migrate", MIGRATION).await?;
        assert_eq!(sql(tight.ns, "shop", DIGEST).await?, before);
        tight.with_version("15", "migrate undo", "--yes").await?;
        tight.guardian("migrate discard", "--yes").await?.ok()?;
        assert_eq!(sql(tight.ns, "shop", DIGEST).await?, before);
        tight.has_no_problem().await
    })
    .await
}

#[tokio::test]
async fn alone_a_database_is_replaced_by_an_earlier_moment() -> Outcome {
    on_a_tight_cluster(async |tight| {
        tight.guardian("guard", "--restart --accept-outage --yes").await?.ok()?;
        tight.guardian("backup base", "").await?.ok()?;
        sql(tight.ns, "shop", "insert into orders values (0, 'after the base backup')").await?;
        let before = sql(tight.ns, "shop", DIGEST).await?;
        let moment = sql(tight.ns, "shop", NOW).await?;
        sql(tight.ns, "shop", "delete from orders where id < 100").await?;

        tight.guardian("restore time", &format!("--to-time {} --replace --yes", moment.trim())).await?.ok()?;
        tight.guardian("restore discard", "--yes").await?.ok()?;
        // The old files have nearly filled the volume, so the server keeps little WAL until the next run of the archive.
        tight.guardian("backup log", "").await?.ok()?;
        assert_eq!(sql(tight.ns, "shop", DIGEST).await?, before);
        tight.has_no_problem().await
    })
    .await
}
