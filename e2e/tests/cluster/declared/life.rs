//! The page on kubectl and Git, section by section.

use guardian_e2e::Outcome;
use guardian_e2e::page::read;

use super::{PAGE, with_site};
use crate::reader::Reader;

#[tokio::test]
async fn a_database_lives_its_whole_life_with_kubectl_alone() -> Outcome {
    with_site("life", async |site| {
        let page = site.localize(&read(PAGE)?);
        assert!(!page.contains("$ guardian"), "the page needs the command");
        let reader = Reader::new(site.ns)?;
        reader.save_files(&page)?;
        let annotated = "kind: StatefulSet\nmetadata:\n  annotations: {stateful-guardian.io/policy: postgres-policy}\n";
        reader.save(
            "statefulset.yaml",
            &read("examples/postgres/statefulset.yaml")?.replace("kind: StatefulSet\nmetadata:\n", annotated),
        )?;

        for section in page.split("\n## ") {
            let heading = section.lines().next().unwrap_or_default();
            if heading == "Come back after a loss" {
                site.expect_loss().await?;
            }
            reader.follow_text(section).await?;
            if heading == "Ask for something" {
                site.until_event("Normal", "switchover succeeded").await?;
                let warnings = site.events("Warning").await?;
                assert!(
                    warnings.lines().all(|line| line.contains("shared disk")),
                    "routine work has raised a warning:\n{warnings}"
                );
            }
        }
        Ok(())
    })
    .await
}
