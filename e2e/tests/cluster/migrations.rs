//! `guardian migrate` rehearses a migration of PostgreSQL, and changes nothing.

pub(crate) mod execution;
mod own_files;

use std::path::Path;
use std::time::Duration;

use guardian_e2e::page::{read, root, steps};
use guardian_e2e::{Done, Failure, Namespace, Outcome, eventually, namespace, shell_within};
use serde_json::Value;

use crate::data::{install, sql};

const WITHIN: Duration = Duration::from_secs(340);
const OFFICIAL: &str = "examples/postgres-basic/statefulset.yaml";
const TWO_SETS: &str = "engines/postgres-basic/tests/charts/primary-and-read-set.yaml";
/// The test cluster does not enforce NetworkPolicies.
const UNISOLATED: &str = "--skip-isolation-test";

/// Runs a line of the shell, and checks that each namespace that it has created is being deleted.
async fn run(ns: &Namespace, line: &str) -> Outcome<Done> {
    let done = shell_within(&root(), &line.replace("-n shop", &format!("-n {}", ns.name)), WITHIN).await?;
    for created in done.stderr.split_whitespace().filter(|word| word.starts_with("guardian-rehearsal-") && !word.contains('/')) {
        let phase = ns.kubectl.run(&["get", "namespace", created, "--ignore-not-found", "-o=jsonpath={.status.phase}"]).await?;
        assert_ne!(phase.ok()?.stdout, "Active", "{done:?}");
    }
    Ok(done)
}

/// Rehearses with a file that `sed` has changed as the new release, and returns the report.
async fn rehearse(ns: &Namespace, set: &str, file: &str, sed: &str, code: i32) -> Outcome<Value> {
    let done = run(ns, &format!("guardian migrate -n shop {set} {UNISOLATED} -o json -f <(sed '{sed}' {file})")).await?;
    assert_eq!(done.code, Some(code), "{done:?}");
    serde_json::from_str(&done.stdout).map_err(|_| Failure::Unexpected(format!("{done:?}")))
}

async fn start(ns: &Namespace, file: &str, pod: &str) -> Outcome {
    ns.kubectl.apply(&root().join(Path::new(file))).await?;
    ns.ready(pod).await.map(drop)
}

async fn versions(ns: &Namespace) -> Outcome<String> {
    let columns = "-o=custom-columns=NAME:.metadata.name,VERSION:.metadata.resourceVersion";
    Ok(ns.kubectl.run(&["get", "statefulsets,pods,secrets,configmaps,services,pvc", columns]).await?.ok()?.stdout)
}

#[tokio::test]
async fn the_example_of_the_manual_reports_a_lost_setting_and_changes_nothing() -> Outcome {
    namespace::not_enabled_within("migrate-image", WITHIN, async |ns| {
        start(ns, OFFICIAL, "postgres-0").await?;
        for statement in [
            "create table orders as select generate_series(1, 1000)",
            "alter system set work_mem = '64MB'",
            "select pg_reload_conf()",
        ] {
            sql(ns, statement).await?;
        }
        let (step, before) = (steps(&read("docs/migrate.md")?).remove(0), versions(ns).await?);
        let refused = run(ns, &step.command).await?;
        assert!(
            refused.code == Some(1) && refused.stderr.contains(UNISOLATED) && !refused.stderr.contains("Copying"),
            "{refused:?}"
        );
        let done = run(ns, &format!("{} {UNISOLATED}", step.command)).await?.ok()?;
        assert!(step.matches(&done.stdout) && done.stdout.contains("version 17."), "{done:?}");
        assert_eq!(versions(ns).await?, before);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_move_to_another_chart_reports_that_the_application_becomes_a_superuser() -> Outcome {
    namespace::not_enabled_within("migrate-chart", WITHIN, async |ns| {
        start(ns, TWO_SETS, "db-primary-0").await?;
        let fill =
            "create table orders as select g, md5(g::text) from generate_series(1, 300000) g; grant select on orders to shop";
        let line = format!(r#"PGPASSWORD=$(cat /secrets/postgres-password) psql -X -h /tmp -U postgres -c "{fill}""#);
        eventually("the data is written", async || ns.kubectl.exec("db-primary-0", &["sh", "-c", &line]).await).await?;

        let report = rehearse(ns, "db-primary", OFFICIAL, "s/postgres:15/postgres:17/", 0).await?;
        assert_eq!((&report["to"]["set"], &report["verified"]), (&"postgres".into(), &"300000 rows in 1 tables".into()));
        assert!(report["differences"].to_string().contains("role shop changes from LOGIN to SUPERUSER"), "{report}");
        let bytes = |name: &str| report["bytes"][name].as_u64().unwrap_or_default();
        assert!(bytes("dump") > 10_000_000 && bytes("newData") > bytes("dump") && bytes("free") > 0, "{report}");

        let replicas = run(ns, "guardian migrate -n shop db-read --image postgres:17").await?;
        assert!(replicas.code == Some(1) && replicas.stderr.contains("has no primary"), "{replicas:?}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_release_that_would_lose_the_data_or_cannot_take_it_fails() -> Outcome {
    namespace::not_enabled_within("migrate-fails", WITHIN, async |ns| {
        start(ns, OFFICIAL, "postgres-0").await?;
        sql(ns, "create table orders as select generate_series(1, 1000)").await?;
        let beside_the_volume = "s|/var/lib/postgresql/data/pgdata|/tmp/pgdata|";
        let report = rehearse(ns, "postgres", OFFICIAL, beside_the_volume, 3).await?;
        assert!(report["obstacles"].to_string().contains("/tmp/pgdata"), "{report}");

        let without_password = "s/name: POSTGRES_PASSWORD/name: PASSWORD/";
        let report = rehearse(ns, "postgres", OFFICIAL, without_password, 3).await?;
        assert!(report["obstacles"].to_string().contains("does not start"), "{report}");

        // The catalog then names an extension that no image has.
        sql(ns, "create extension pg_trgm; update pg_extension set extname = 'rare' where extname = 'pg_trgm'").await?;
        sql(ns, "create table notes as select md5(g::text) from generate_series(1, 1000000) g").await?;
        let report = rehearse(ns, "postgres", OFFICIAL, "", 3).await?;
        assert!(report["obstacles"].to_string().contains("needs the extension rare"), "{report}");
        eventually("the dump has released its locks", async || {
            let sessions =
                sql(ns, "select count(*) from pg_stat_activity where application_name like 'stateful-guardian%'").await?;
            if sessions.trim() == "0" { Ok(()) } else { Err(Failure::Unexpected(sessions)) }
        })
        .await?;
        let log = ns.kubectl.run(&["logs", "postgres-0"]).await?.ok()?.stdout;
        assert!(!log.contains("terminating any other active server processes"), "{log}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_guarded_database_is_rehearsed_with_its_own_policy() -> Outcome {
    namespace::enabled_within("migrate-guarded", WITHIN, async |ns| {
        install(ns, OFFICIAL).await?;
        ns.settled("postgres").await?;
        sql(ns, "create table orders as select generate_series(1, 1000)").await?;
        let done = run(ns, &format!("guardian migrate -n shop postgres --image postgres:17 {UNISOLATED}")).await?.ok()?;
        assert!(done.stdout.contains("version 17.") && done.stdout.contains("1000 rows"), "{done:?}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_primary_that_was_deleted_out_of_turn_is_named_as_the_cause() -> Outcome {
    namespace::enabled_within("migrate-bypass", WITHIN, async |ns| {
        install(ns, OFFICIAL).await?;
        ns.settled("postgres").await?;
        // The finalizer keeps the stopped pod until the commands have seen it.
        let set_finalizers =
            |list| format!("kubectl -n shop patch pod postgres-0 -p '{{\"metadata\": {{\"finalizers\": {list}}}}}'");
        run(ns, &set_finalizers(r#"["example.com/test"]"#)).await?.ok()?;
        let named = async {
            ns.kubectl.run(&["delete", "pod", "postgres-0", "--wait=false"]).await?.ok()?;
            ns.kubectl.run(&["rollout", "restart", "statefulset", "postgres"]).await?.ok()?;
            ns.kubectl
                .run(&["wait", "pod/postgres-0", "--for=jsonpath={.status.phase}=Succeeded", "--timeout=100s"])
                .await?
                .ok()?;
            for command in ["migrate --image postgres:17", "backup create"] {
                let line =
                    format!("RESTIC_REPOSITORY=/dev/null RESTIC_PASSWORD=unused timeout 10 guardian {command} -n shop postgres");
                eventually("the command names the deletion", async || {
                    let said = run(ns, &line).await?.stderr;
                    if said.contains("postgres-0 was deleted outside the guarded update") {
                        Ok(())
                    } else {
                        Err(Failure::Unexpected(said))
                    }
                })
                .await?;
            }
            Ok(())
        }
        .await;
        run(ns, &set_finalizers("null")).await?.ok().and(named)
    })
    .await
}
