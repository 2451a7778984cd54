//! A migration moves and deletes only the database's own files.

use guardian_e2e::{Outcome, namespace};
use guardian_ledger::SideName;

use super::OFFICIAL;
use super::execution::{WITHIN, major_version, migrate, run, with_release};
use crate::backups::jobs::patiently;
use crate::backups::postgres::{FIRST, SET};
use crate::data::sql;

/// A script for sed that gives the example a second volume.
const WITH_DUMPS: &str = r"s|^        volumeMounts:|&\n        - {name: dumps, mountPath: /dumps}|
    s|^  volumeClaimTemplates:|&\n  - {metadata: {name: dumps}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}|";
const USERS_FILES: &str = "/dumps/monday.sql /var/lib/postgresql/data/notes.txt";

#[tokio::test]
async fn the_users_files_outlast_a_migration_that_recreates_the_statefulset() -> Outcome {
    namespace::enabled_within("own-files", WITHIN, async |ns| {
        let old = format!("<(sed '{WITH_DUMPS}' {OFFICIAL})");
        run(ns, &format!("kubectl -n shop apply -f examples/postgres-basic/policy.yaml -f {old}")).await?.ok()?;
        patiently(async || ns.settled(SET).await).await?;
        // Both names are keywords in PostgreSQL 17.
        sql(ns, "create table json as select generate_series(1, 1000) as system_user").await?;
        ns.kubectl.exec(FIRST, &["sh", "-c", &format!("echo mine | tee {USERS_FILES}")]).await?;

        let new = format!("<(sed 's/postgres:15/postgres:17/; s/serviceName: postgres/&-headless/' {old})");
        let delete = format!("kubectl delete statefulset -n {} {SET} --cascade=orphan", ns.name);
        let upgrade = format!(
            "until grep -q 'Now upgrade' \"$log\" || ! kill -0 $!; do sleep 0.5; done; {delete} && kubectl -n shop apply -f {new}"
        );
        let command = migrate(SET, &format!("-f {new}"));
        // The process substitution in the upgrade changes `$!`.
        let line = format!(
            "log=$(mktemp); trap 'cat \"$log\"; rm \"$log\"' EXIT; {command} &> \"$log\" & job=$!; {upgrade} && wait $job"
        );
        let printed = run(ns, &line).await?.ok()?.stdout;
        for words in [&delete, "The PVC dumps-postgres-0 has no data of the database", "Left alone: notes.txt"] {
            assert!(printed.contains(words), "{words}: {printed}");
        }
        assert_eq!(major_version(ns, FIRST).await?, "17");
        assert_eq!(sql(ns, r#"select sum("system_user") from "json""#).await?.trim(), "500500");

        let is_held = "kubectl -n shop wait pod/postgres-0 --for=jsonpath='{.metadata.finalizers}'";
        let roll_back = format!("{is_held} && {delete} && kubectl -n shop apply -f {old}");
        with_release(ns, SET, SideName::Old, "guardian migrate undo -n shop postgres --yes", &roll_back).await?;
        let discarded = run(ns, "guardian migrate discard -n shop postgres --yes").await?.ok()?;
        assert!(discarded.stderr.contains("It has pgdata ("), "{discarded:?}");
        assert_eq!(ns.kubectl.exec(FIRST, &["sh", "-c", &format!("cat {USERS_FILES}")]).await?, "mine\nmine\n");
        Ok(())
    })
    .await
}
