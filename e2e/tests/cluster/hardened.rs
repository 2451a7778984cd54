//! A PostgreSQL whose image lacks sed, grep and tar, and has a name that does not tell that.

use guardian_e2e::page::read;
use guardian_e2e::{Namespace, Outcome, namespace};
use guardian_ledger::SideName;
use kube::ResourceExt as _;

use crate::backups::bucket::with_bucket;
use crate::backups::jobs::WITHIN;
use crate::backups::postgres::{CREATE, DIGEST, FIRST, INSERT, SET, sql};
use crate::data::until_status;
use crate::migrations::execution::{migrate, run, with_release};
use crate::point_in_time::NOW;

/// `e2e/hardened/install.sh` makes this image.
const IMAGE: &str = "own/postgres:17";

/// Starts an unguarded database, and returns the digest of its rows.
async fn start_with_rows(ns: &Namespace, image: &str) -> Outcome<String> {
    let manifests = read("examples/postgres-basic/statefulset.yaml")?.replace("postgres:15", image);
    ns.kubectl.with_input(&["apply", "-f", "-"], &manifests).await?.ok()?;
    ns.ready(FIRST).await?;
    sql(ns, FIRST, &format!("{CREATE}; {INSERT}")).await?;
    sql(ns, FIRST, DIGEST).await
}

#[tokio::test]
async fn check_names_the_missing_programs_and_guard_adds_them_for_every_kind_of_restore() -> Outcome {
    with_bucket(async |bucket| {
        namespace::not_enabled_within("hardened", WITHIN, async |ns| {
            let digest = start_with_rows(ns, IMAGE).await?;
            let pod_before = ns.ready(FIRST).await?;
            let checked = run(ns, &format!("guardian check -n shop {SET} -f <(guardian new -n shop {SET})")).await?;
            assert_eq!(checked.code, Some(1), "{checked:?}");
            assert!(checked.stdout.contains("lacks grep, sed") && checked.stdout.contains("inject: {shell"), "{checked:?}");
            assert_eq!(ns.ready(FIRST).await?.uid(), pod_before.uid());

            let guardian = async |command: &str| bucket.shell(&format!("guardian {command} -n {} {SET}", ns.name)).await?.ok();
            let guarded = guardian("guard --restart --yes").await?;
            assert!(guarded.stdout.contains("missing programs from busybox:"), "{guarded:?}");
            assert!(!guardian("check").await?.stdout.contains("lacks"));
            guardian("backup create").await?;
            guardian("backup base").await?;
            let moment = sql(ns, FIRST, NOW).await?;
            for restore in [format!("restore time --to-time {}", moment.trim()), "restore dump --backup latest".to_owned()] {
                sql(ns, FIRST, "delete from orders where id > 10").await?;
                guardian(&format!("{restore} --replace --yes")).await?;
                assert_eq!(sql(ns, FIRST, DIGEST).await?, digest, "{restore}");
            }
            Ok(())
        })
        .await
    })
    .await
}

#[tokio::test]
async fn a_migration_gives_its_rehearsal_and_its_hidden_server_the_missing_programs() -> Outcome {
    namespace::enabled_within("hardened-migration", WITHIN, async |ns| {
        let policy = "guardian new -f examples/postgres-basic/statefulset.yaml --shell busybox:1.37-musl";
        run(ns, &format!("{policy} | kubectl -n shop apply -f -")).await?.ok()?;
        let digest = start_with_rows(ns, "postgres:15").await?;
        until_status(ns, SET, "").await?;
        let set_image = format!("kubectl -n shop set image statefulset/{SET} postgres={IMAGE}");
        with_release(ns, SET, SideName::New, &migrate(SET, &format!("--image {IMAGE}")), &set_image).await?;
        assert_eq!(sql(ns, FIRST, DIGEST).await?, digest);
        Ok(())
    })
    .await
}
