//! A restore to a moment and a major upgrade, while Argo CD heals and prunes.

use guardian_e2e::page::read;
use guardian_e2e::{Outcome, namespace};
use guardian_ledger::{ExchangeStage as Stage, SideName};

use super::application::{Application, Apply};
use crate::backups::bucket::{Bucket, with_bucket};
use crate::backups::jobs::{WITHIN, patiently};
use crate::backups::postgres::{CREATE, DIGEST, FIRST, INSERT, SET, sql};
use crate::migrations::execution::until_exchange;
use crate::point_in_time::NOW;
use crate::writer;

#[tokio::test]
async fn the_data_is_restored_and_upgraded_without_a_fight_and_both_are_undone() -> Outcome {
    with_bucket(async |bucket| {
        namespace::enabled_within("argo-exchange", WITHIN, async |ns| {
            Application::run(ns, Apply::ServerSide, async |app| {
                app.write("policy.yaml", &read("examples/postgres-basic/policy.yaml")?)?;
                // Without a CPU request, the server can starve beside Argo CD.
                let manifests = read("examples/postgres-basic/statefulset.yaml")?
                    .replace("memory: 64Mi", "memory: 64Mi\n            cpu: 200m");
                app.write("database.yaml", &manifests)?;
                app.sync().await?;
                patiently(async || ns.settled(SET).await).await?;
                sql(ns, FIRST, &format!("{CREATE}; {INSERT}")).await?;
                writer::start(ns, SET, "shop").await?;
                Box::pin(upgrade(app)).await?;
                Box::pin(restore(app, bucket)).await
            })
            .await
        })
        .await
    })
    .await
}

async fn upgrade(app: &Application<'_>) -> Outcome {
    let (ns, digest) = (app.ns, sql(app.ns, FIRST, DIGEST).await?);
    for (target, command, [from, to]) in [
        (SideName::New, "migrate --image postgres:17 --skip-isolation-test --execute", ["postgres:15", "postgres:17"]),
        (SideName::Old, "migrate undo --yes", ["postgres:17", "postgres:15"]),
    ] {
        let merge = async {
            until_exchange(ns, SET, target, Stage::Awaiting).await?;
            app.edit("database.yaml", from, to)?;
            app.push().await
        };
        tokio::try_join!(async { app.guardian(command, SET).await?.ok() }, merge)?;
        if target == SideName::New {
            writer::lost_nothing(ns, FIRST).await?;
        }
        assert_eq!(sql(ns, FIRST, DIGEST).await?, digest);
        app.sync().await?;
    }
    Ok(())
}

async fn restore(app: &Application<'_>, bucket: &Bucket<'_>) -> Outcome {
    let ns = app.ns;
    bucket.shell(&format!("guardian backup base -n {} {SET}", ns.name)).await?.ok()?;
    let (digest, moment) = (sql(ns, FIRST, DIGEST).await?, sql(ns, FIRST, NOW).await?.trim().to_owned());
    sql(ns, FIRST, "delete from orders").await?;
    app.guardian(&format!("restore time --to-time {moment} --replace --yes --secret={}/restic", bucket.ns.name), SET)
        .await?
        .ok()?;
    assert_eq!(sql(ns, FIRST, DIGEST).await?, digest);
    app.sync().await?;
    app.guardian("restore undo --yes", SET).await?.ok()?;
    assert_eq!(sql(ns, FIRST, "select count(*) from orders").await?.trim(), "0");
    app.until_health("Healthy").await.map(drop)
}
