//! This version restores the backups that each release has stored. `e2e/released/record.sh` has made these repositories.

use guardian_e2e::page::{read, root};
use guardian_e2e::{Done, Namespace, Outcome, namespace, shell_within};

use super::WITHIN;
use super::postgres::{FIRST, SET, install, sql};

const WITHOUT_ARCHIVE: &str = "53dbf333";
const WITH_ARCHIVE: [&str; 4] = ["5a9bc43a", "b30d0a09", "ed325d3e", "f954b2c8"];
const ROWS: &str = "select count(*), sum(id) from orders";
/// The dump has the first 1,000 rows. The archive has 1,000 more at the recorded moment, after which half of them were deleted.
const IN_DUMP: &str = "1000|500500";
const AT_MOMENT: &str = "2000|2001000";

/// Runs `guardian restore` on a copy of a release's repository.
async fn restore(ns: &Namespace, release: &str, source: &str, flags: &str) -> Outcome<Done> {
    let line = format!(
        r#"work=$(mktemp -d); trap 'rm -rf "$work"' EXIT
        cp -r tests/testdata/released/{release}/repository "$work"
        export RESTIC_REPOSITORY=$work/repository RESTIC_CACHE_DIR=$work/cache RESTIC_PASSWORD=password-of-the-test-repository
        guardian restore {source} -n {} {SET} --of shop/postgres {flags}"#,
        ns.name
    );
    shell_within(&root(), &line, WITHIN).await
}

#[tokio::test]
async fn the_dump_of_each_release_is_restored_and_replaces_data_only_on_request() -> Outcome {
    namespace::enabled_within("released-dumps", WITHIN, async |ns| {
        install(ns, "postgres-basic").await?;
        sql(ns, FIRST, "create database mine").await?;
        ns.kubectl
            .exec(FIRST, &["sh", "-c", r#"psql -U "${POSTGRES_USER:-postgres}" -d mine -c 'create table notes ()'"#])
            .await?;
        // A database that refuses connections is not empty.
        sql(ns, FIRST, "alter database mine allow_connections false").await?;
        let refused = restore(ns, WITHOUT_ARCHIVE, "dump", "--backup latest").await?;
        assert!(refused.code == Some(1) && refused.stderr.contains("Nothing was changed"), "{refused:?}");
        sql(ns, FIRST, "alter database mine allow_connections true").await?;

        for release in [WITHOUT_ARCHIVE].into_iter().chain(WITH_ARCHIVE) {
            let replaced = restore(ns, release, "dump", "--backup latest --replace --yes").await?.ok()?;
            // The first of them has stored no inventory.
            assert_eq!(replaced.stdout.contains("nothing was compared"), release == WITHOUT_ARCHIVE, "{release}: {replaced:?}");
            assert_eq!(sql(ns, FIRST, ROWS).await?.trim(), IN_DUMP, "{release}");
            sql(ns, FIRST, "delete from orders").await?;
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn the_archive_of_each_release_is_restored_to_a_moment() -> Outcome {
    namespace::enabled_within("released-archives", WITHIN, async |ns| {
        install(ns, "postgres-basic").await?;
        for release in WITH_ARCHIVE {
            let moment = read(&format!("tests/testdata/released/{release}/moment.txt"))?;
            let pod = format!("of-{release}");
            restore(ns, release, "time", &format!("--to-time '{}' --to {pod}", moment.trim())).await?.ok()?;
            assert_eq!(ns.kubectl.exec(&pod, &["psql", "-d", "postgres", "-Atc", ROWS]).await?.trim(), AT_MOMENT, "{release}");
        }
        Ok(())
    })
    .await
}
