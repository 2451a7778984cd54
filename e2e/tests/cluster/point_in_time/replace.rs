//! `restore time --to-time --replace` on a running StatefulSet with replicas.

use guardian_e2e::{Outcome, namespace};
use kube::ResourceExt as _;

use super::{NOW, apply, check_indexes, run, settled, until_sql};
use crate::backups::bucket::with_bucket;
use crate::backups::jobs::WITHIN;
use crate::backups::postgres::{CREATE, DIGEST, FIRST, INSERT, SET, sql};
use crate::data::until_status;
use crate::writer;

const PODS: [&str; 3] = [FIRST, "postgres-1", "postgres-2"];

#[tokio::test]
async fn the_running_database_returns_to_a_moment_and_back_and_its_archive_goes_on() -> Outcome {
    with_bucket(async |bucket| {
        namespace::enabled_within("replace", WITHIN, async |ns| {
            apply(ns, "postgres", ["256MB", "512MB"]).await?;
            settled(ns).await?;
            sql(ns, FIRST, &format!("{CREATE}; {INSERT}")).await?;
            run(bucket, ns, "backup base").await?.ok()?;
            // The restored data goes to the first pod, whichever is the primary.
            let first = ns.primary().await?;
            ns.kubectl.run(&["delete", "pod", FIRST]).await?.ok()?;
            ns.replaced(&first).await?;
            settled(ns).await?;
            let primary = ns.primary().await?.name_any();
            writer::start(ns, "postgres-primary", "postgres").await?;
            sql(ns, &primary, INSERT).await?;
            let (digest, moment) = (sql(ns, &primary, DIGEST).await?, sql(ns, &primary, NOW).await?.trim().to_owned());
            sql(ns, &primary, "delete from orders where id > 10").await?;
            let (damaged, restore) = (sql(ns, &primary, DIGEST).await?, format!("restore time --to-time {moment} --replace"));

            assert_eq!(run(bucket, ns, &restore).await?.code, Some(2));
            let acknowledged = writer::acknowledged(ns).await?;
            run(bucket, ns, &format!("{restore} --yes")).await?.ok()?;
            for pod in PODS {
                until_sql(ns, pod, DIGEST, &digest).await?;
            }
            check_indexes(ns, FIRST).await?;
            ns.writes_go_on("writer", 2).await?;
            assert!(run(bucket, ns, "backup log").await?.ok()?.stdout.contains("can be restored"));
            until_status(ns, SET, "").await?;

            run(bucket, ns, "restore undo --yes").await?.ok()?;
            for pod in PODS {
                until_sql(ns, pod, DIGEST, &damaged).await?;
            }
            writer::has_all(ns, FIRST, &acknowledged).await?;
            // Without a base backup of the undo, the log would have a gap.
            run(bucket, ns, "backup log").await?.ok().map(drop)
        })
        .await
    })
    .await
}
