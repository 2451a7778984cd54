//! A dump has all that the primary has. The tests use copies of released policies, whose scripts check none of this themselves.

use guardian_e2e::{Done, Namespace, Outcome, eventually, namespace, released_copy};
use guardian_generator::shared::pasted_into_all;
use guardian_policy::Data;

use super::bucket::with_bucket;
use super::postgres::{CREATE, DIGEST, FIRST, INSERT, SET, sql};
use super::{WITHIN, patiently};

const POSTGRES: &str = include_str!("../../../../examples/postgres-basic/statefulset.yaml");
const MARIADB: &str = include_str!("../../../../engines/mysql-basic/tests/charts/mariadb-replicas.yaml");

async fn install(ns: &Namespace, set: &str, from: &str, manifests: &str) -> Outcome {
    ns.kubectl.apply_objects(&[released_copy("policy", set, from)?]).await?;
    ns.kubectl.with_input(&["apply", "-f", "-"], manifests).await?.ok()?;
    patiently(async || ns.settled(set).await).await.map(drop)
}

#[track_caller]
fn assert_ends(done: &Done, code: i32, phrases: &[&str]) {
    let said = format!("{}{}", done.stdout, done.stderr);
    assert!(done.code == Some(code) && phrases.iter().all(|phrase| said.contains(phrase)), "{phrases:?}: {done:?}");
}

#[tokio::test]
async fn without_sed_no_dump_succeeds_and_an_empty_one_of_an_earlier_release_is_never_loaded() -> Outcome {
    with_bucket(async |bucket| {
        namespace::enabled_within("no-sed", WITHIN, async |ns| {
            let as_root = POSTGRES.replace("postgres:15", "postgres:17").replace("runAsUser: 999", "runAsUser: 0");
            install(ns, SET, "postgres-basic@4", &as_root).await?;
            sql(ns, FIRST, &format!("{CREATE}; {INSERT}")).await?;
            let digest = sql(ns, FIRST, DIGEST).await?;
            let in_pod = async |script: &str| ns.kubectl.exec(FIRST, &["sh", "-c", script]).await;
            let guardian =
                async |verb: &str, flags: &str| bucket.shell(&format!("guardian {verb} -n {} {SET} {flags}", ns.name)).await;
            assert_eq!(guardian("backup create", "").await?.ok()?.stderr.matches("Warning").count(), 0);

            in_pod("while path=$(command -v sed); do mv $path /tmp/sed; done").await?;
            for (verb, flags) in [("backup create", ""), ("run", "dump"), ("restore dump", "--backup latest --replace --yes")] {
                assert_ends(&guardian(verb, flags).await?, 1, &["lacks the program sed", "inject.shell"]);
            }
            assert_eq!(bucket.count().await?, 1);

            let released: Data = serde_json::from_value(released_copy(SET, SET, "postgres-basic@4")?["data"].take())?;
            let script = &pasted_into_all(&released)["backup-dump.sh"];
            in_pod(&format!("GUARDIAN_POD={FIRST}; exec > /tmp/empty\n{script}")).await?;
            in_pod("mv /tmp/sed /bin/sed").await?;
            let flags = format!("--host {}/{SET} --tag {} --stdin-filename dump", ns.name, ns.ledger(SET).await?.state.set_uid);
            let store =
                format!("restic backup {flags} --stdin-from-command -- kubectl exec -n {} {FIRST} -- cat /tmp/empty", ns.name);
            // Beside the good backup, the empty one would be refused for its size.
            bucket.shell(&format!("restic forget $(restic list snapshots --quiet) && {store}")).await?.ok()?;
            for (verb, flags) in [("restore dump", "--backup latest --replace --yes"), ("backup prove", "--shrink-limit 0")] {
                assert_ends(&guardian(verb, flags).await?, 1, &["has no database at all"]);
            }
            assert_eq!(sql(ns, FIRST, DIGEST).await?, digest);
            Ok(())
        })
        .await
    })
    .await
}

#[tokio::test]
async fn a_replica_that_lacks_data_is_dumped_only_on_request_and_a_restore_names_what_it_would_drop() -> Outcome {
    with_bucket(async |bucket| {
        namespace::enabled_within("partial", WITHIN, async |ns| {
            install(ns, "mariadb", "mysql-basic@4", MARIADB).await?;
            let client = r#"MYSQL_PWD=change-me mariadb --user=root --execute="$0""#;
            let sql = async |pod: &str, statements: &str| ns.kubectl.exec(pod, &["sh", "-c", client, statements]).await;
            let guardian =
                async |verb: &str, flags: &str| bucket.shell(&format!("guardian {verb} -n {} mariadb {flags}", ns.name)).await;
            sql("mariadb-0", "create database `a``b`; create table `a``b`.`\"c.d` select 1 n").await?;
            eventually("the replica has the table", async || sql("mariadb-1", "select n from `a``b`.`\"c.d`").await).await?;
            let complete = guardian("backup create", "").await?.ok()?;
            assert!(!complete.stderr.contains("lack"), "{complete:?}");
            assert!(ns.ledger("mariadb").await?.records().any(|run| run.hook == "tasks.dump" && run.pod == "mariadb-1"));

            sql("mariadb-0", "set sql_log_bin = 0; create table `a``b`.teas select 'rooibos' name").await?;
            assert_ends(&guardian("run", "dump").await?, 0, &["mariadb-1 is passed over", "table teas in a`b", "rooibos"]);
            sql("mariadb-0", "set sql_log_bin = 0; create database blog; create table blog.posts select 'oolong' body").await?;
            assert_ends(&guardian("backup create", "").await?, 0, &["mariadb-1 is passed over", "database blog"]);
            assert_ends(&bucket.shell(&format!("restic dump --host {}/mariadb latest /dump", ns.name)).await?, 0, &["oolong"]);

            sql("mariadb-1", "stop slave").await?;
            let requested = guardian("backup create", "--pod mariadb-1 --shrink-limit 0").await?;
            assert_ends(&requested, 0, &["which lacks what mariadb-0 has: database blog"]);
            let id = requested.stdout.split(' ').nth(2).unwrap_or_default();
            // Without a terminal, the command ends at its question.
            for place in [String::new(), format!("--secret={}/restic", bucket.ns.name)] {
                let asked = guardian("restore dump", &format!("--backup {id} --replace {place}")).await?;
                assert_ends(&asked, 2, &["the backup lacks the database blog"]);
            }
            sql("mariadb-0", "select body from blog.posts").await.map(drop)
        })
        .await
    })
    .await
}
