//! A database whose policy declares its backups restores itself, while Argo CD recreates and heals its namespace.

use guardian_e2e::{Failure, Outcome, eventually};
use serde_json::json;

use super::application::{Application, Apply};
use crate::backups::jobs::patiently;
use crate::damage::databases;
use crate::declared::losses::OF_POSTGRES;
use crate::declared::with_site;

#[tokio::test]
async fn a_deleted_namespace_comes_back_from_git_with_its_data() -> Outcome {
    with_site("argo-declared", async |site| {
        let ns = site.ns;
        Application::run(ns, Apply::ServerSide, async |app| {
            let own =
                [ns.name.clone(), format!("{}-proofs", ns.name)].map(|namespace| json!({"server": "*", "namespace": namespace}));
            app.change("appproject", &json!({"destinations": own})).await?;
            let database = databases::postgres();
            app.write("namespace.yaml", &site.file("namespace.yaml")?)?;
            app.write("backups.yaml", &site.file("shop-backups.yaml")?)?;
            app.write("database.yaml", &site.manifests(&database, "prove: false").await?)?;
            app.sync().await?;
            site.fill(&database).await?;

            let claim = ns.kubectl.get("pvc", "data-postgres-0").await?;
            site.expect_loss().await?;
            site.shell("kubectl delete namespace shop --wait=false").await?.ok()?;
            app.write("client.json", &OF_POSTGRES.pod().to_string())?;
            let is_recreated = async || {
                // A sync fails while the namespace is terminating, and is repeated only for another commit.
                app.push().await?;
                let is_new = ns.kubectl.get("pvc", "data-postgres-0").await?["metadata"]["uid"] != claim["metadata"]["uid"];
                if is_new { Ok(()) } else { Err(Failure::Unexpected("the PVC is the same".to_owned())) }
            };
            patiently(async || eventually("Argo CD has recreated the database", is_recreated).await).await?;
            app.sync().await?;
            site.client_has_always_seen(100_000).await?;
            app.sync().await
        })
        .await
    })
    .await
}
