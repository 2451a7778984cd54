//! `guardian migrate --execute` moves the data under a writing client, and its actions continue it, undo it, and clean up.

use std::time::Duration;

use guardian_e2e::page::root;
use guardian_e2e::{Done, Failure, Kubectl, Namespace, Outcome, eventually, namespace, shell_within, until_gone};
use guardian_ledger::{Exchange, ExchangeStage as Stage, SideName};
use k8s_openapi::api::core::v1;
use kube::{Api, ResourceExt as _};

use super::{OFFICIAL, TWO_SETS, UNISOLATED};
use crate::backups::jobs::{kill_controllers, patiently};
use crate::backups::postgres::{FIRST, SET, install as install_example, sql};
use crate::data::{install, until_status};
use crate::writer;

pub(super) const WITHIN: Duration = Duration::from_mins(12);
const MARIADB: &str = "engines/mysql-basic/tests/charts/mariadb-replicas.yaml";
/// Values whose text depends on settings, columns whose order a dump changes, and a large object with a hole.
const AWKWARD: &str = "create table orders (id serial primary key, note text, at timestamptz default now(), price float8 default random(), doc jsonb);
    create table returns (reason text) inherits (orders); alter table orders add column span interval default '1 day 3 seconds';
    insert into orders (note, doc) select md5(g::text), jsonb_build_object('n', g) from generate_series(1, 50000) g;
    insert into returns (note, reason) values ('a', 'x'), ('B', null); create index on orders (note); select lo_put(lo_create(7), 9000, 'end')";
const DIGEST: &str =
    "select md5(string_agg(concat_ws(' ', id, note, at, price, doc, span), '' order by id)), md5(lo_get(7)) from orders";

/// Runs a line of the shell, in which `-n shop` means the test's namespace.
pub(crate) async fn run(ns: &Namespace, line: &str) -> Outcome<Done> {
    shell_within(&root(), &format!("set -o pipefail\n{}", line.replace("-n shop", &format!("-n {}", ns.name))), WITHIN).await
}

pub(crate) async fn until_exchange(ns: &Namespace, set: &str, target: SideName, stage: Stage) -> Outcome {
    let is_there = |exchange: &Exchange| exchange.target == target && exchange.stage == stage;
    let look = |ledger: &guardian_ledger::Ledger| {
        ledger
            .state
            .exchange()
            .filter(|exchange| is_there(exchange))
            .map(drop)
            .ok_or_else(|| format!("{:?}", ledger.state.exchange()))
    };
    patiently(async || ns.until_ledger(set, &format!("{stage:?}"), look).await).await.map(drop)
}

/// Runs a command of the guardian, and the line `release` once that waits for it.
pub(crate) async fn with_release(ns: &Namespace, set: &str, target: SideName, command: &str, release: &str) -> Outcome<Done> {
    let apply = async {
        until_exchange(ns, set, target, Stage::Awaiting).await?;
        run(ns, release).await?.ok()
    };
    let carry_out = async { run(ns, command).await?.ok() };
    Ok(tokio::try_join!(carry_out, apply)?.0)
}

/// Runs a command of the guardian, and kills it as soon as the ledger shows a stage, or the command has passed that.
async fn killed_at(ns: &Namespace, command: &str, stages: &str) -> Outcome {
    let is_there = format!(
        r#"kubectl get -n shop configmap guardian-ledger-{SET} -o jsonpath='{{.data.state}}' | grep -E '"stage":"({stages})"'"#
    );
    run(ns, &format!("{command} & until {is_there} > /dev/null || ! kill -0 $!; do sleep 0.1; done; kill -9 $!"))
        .await?
        .ok()
        .map(drop)
}

/// Waits until the pods are ready, and `rejoin` has ended in each of them. A migration refuses to begin before that.
pub(crate) async fn until_at_rest(ns: &Namespace, set: &str) -> Outcome {
    let settled = patiently(async || ns.settled(set).await).await?;
    let pods = settled.status.map_or(0, |status| usize::try_from(status.replicas).unwrap_or_default());
    let has_rejoined = |ledger: &guardian_ledger::Ledger| {
        let state = &ledger.state;
        if state.answered.len() == pods && state.episodes.is_empty() { Ok(()) } else { Err(format!("{:?}", state.episodes)) }
    };
    patiently(async || ns.until_ledger(set, "every pod has rejoined", has_rejoined).await).await.map(drop)
}

pub(crate) fn migrate(set: &str, change: &str) -> String {
    format!("guardian migrate -n shop {set} {change} {UNISOLATED} --execute")
}

fn set_image(tag: u32) -> String {
    format!("kubectl -n shop set image statefulset/{SET} postgres=postgres:{tag}")
}

pub(super) async fn major_version(ns: &Namespace, pod: &str) -> Outcome<String> {
    Ok(eventually("the server answers", async || sql(ns, pod, "show server_version").await).await?.chars().take(2).collect())
}

async fn with_data(ns: &Namespace, example: &str, service: &str, user: &str) -> Outcome<String> {
    install_example(ns, example).await?;
    sql(ns, FIRST, AWKWARD).await?;
    writer::start(ns, service, user).await?;
    sql(ns, FIRST, DIGEST).await
}

/// Fails if an exchange has left an object, a finalizer or a folder.
async fn require_nothing_left(ns: &Namespace, pod: &str, volume: &str) -> Outcome {
    let objects = run(ns, "kubectl -n shop get pods,secrets,configmaps,networkpolicies -o yaml").await?.ok()?.stdout;
    assert!(!objects.contains("stateful-guardian.io/exchange") && !objects.contains("stateful-guardian.io/parked"), "{objects}");
    let secrets = run(ns, "kubectl -n shop get secrets -o name").await?.ok()?.stdout;
    let files = ns.kubectl.exec(pod, &["ls", "-A", volume]).await?;
    assert!(!secrets.contains("guardian-") && !files.contains("guardian-exchange"), "{secrets} {files}");
    Ok(())
}

#[tokio::test]
async fn a_new_version_with_another_locale_and_password_gets_every_write_and_can_be_undone() -> Outcome {
    namespace::enabled_within("execute", WITHIN, async |ns| {
        let digest = with_data(ns, "postgres-basic", SET, "shop").await?;
        let locale = r"s/^        env:/&\n        - {name: POSTGRES_INITDB_ARGS, value: --locale=C}/";
        let release = format!("<(sed 's/postgres:15/postgres:17/; {locale}' {OFFICIAL})");
        let apply = format!("kubectl -n shop apply -f {release}");
        assert!(run(ns, &apply).await?.stderr.contains("guardian migrate"));

        with_release(ns, SET, SideName::New, &migrate(SET, &format!("-f {release}")), &apply).await?;
        writer::lost_nothing(ns, FIRST).await?;
        assert_eq!((major_version(ns, FIRST).await?, sql(ns, FIRST, DIGEST).await?), ("17".to_owned(), digest.clone()));
        let facts = "select datcollate, (select count(*) > 0 from pg_stats where tablename = 'orders') from pg_database where datname = 'postgres'";
        assert_eq!(sql(ns, FIRST, facts).await?.trim(), "C|t");
        until_status(ns, SET, "").await?;
        ns.until_status_says(SET, "guardian migrate discard").await?;

        let roll_back = format!("kubectl -n shop apply -f {OFFICIAL}");
        assert!(run(ns, &roll_back).await?.stderr.contains("guardian migrate undo"));
        let unasked = run(ns, "guardian migrate undo -n shop postgres").await?;
        assert!(unasked.code == Some(2) && unasked.stderr.contains("lose every write since"), "{unasked:?}");
        with_release(ns, SET, SideName::Old, "guardian migrate undo -n shop postgres --yes", &roll_back).await?;
        assert_eq!((major_version(ns, FIRST).await?, sql(ns, FIRST, DIGEST).await?), ("15".to_owned(), digest));
        run(ns, "guardian migrate discard -n shop postgres --yes").await?.ok()?;
        until_status(ns, SET, "").await?;
        require_nothing_left(ns, FIRST, "/var/lib/postgresql/data").await
    })
    .await
}

#[tokio::test]
async fn a_primary_with_read_replicas_moves_to_another_chart_with_another_name_and_group() -> Outcome {
    namespace::enabled_within("move", WITHIN, async |ns| {
        install(ns, TWO_SETS).await?;
        until_at_rest(ns, "db-primary").await?;
        until_at_rest(ns, "db-read").await?;
        writer::start(ns, "db-primary,pg-primary", "postgres").await?;
        // Only `nss_wrapper` would let initdb run as a user that the image does not know, so the group changes instead.
        let release = format!(r"<(sed 's/db-/pg-/g; s/\bdb\b/pg/g; s/postgres:15/postgres:17/; s/change-me-too/another/; s/Group: 999/Group: 1001/g' {TWO_SETS})");
        let command = migrate("db-primary", &format!("-f {release}"));
        let unguarded = run(ns, &command).await?;
        assert!(unguarded.stderr.contains("no policy would guard"), "{unguarded:?}");
        run(ns, &format!("guardian new -f {release} | kubectl -n shop apply -f -")).await?.ok()?;

        let flags = format!("--secret {}/restic --backup-at '1 2 29 2 *' --time-zone Europe/Berlin --memory 300Mi --no-proof", ns.name);
        run(ns, &format!("guardian backup schedule -n shop db-primary {flags} | kubectl apply -f -")).await?.ok()?;
        let upgrade = format!("kubectl -n shop apply -f {release} && kubectl -n shop delete --wait=false -f {TWO_SETS}");
        with_release(ns, "db-primary", SideName::New, &command, &upgrade).await?;
        ns.writes_go_on("writer", 1).await?;
        let acknowledged = writer::acknowledged(ns).await?;
        for pod in ["pg-primary-0", "pg-read-1"] {
            eventually("it has every write", async || {
                let query = "PGPASSWORD=change-me psql -h /tmp -U postgres -Atc 'select n from numbers'";
                let rows = ns.kubectl.exec(pod, &["sh", "-c", query]).await?;
                if acknowledged.is_subset(&rows.lines().flat_map(str::parse).collect()) { Ok(()) } else { Err(Failure::Unexpected(rows)) }
            })
            .await?;
        }
        ns.kubectl.exec("writer", &["env", "PGPASSWORD=another", "psql", "-h", "pg-primary", "-U", "shop", "-c", "select 1"]).await?;
        until_status(ns, "pg-primary", "").await?;
        let columns = "name:.metadata.name,at:.spec.schedule,zone:.spec.timeZone,memory:..containers[0].resources.limits.memory";
        let cron_jobs = ns.kubectl.run(&["get", "cronjobs", "--no-headers", &format!("-o=custom-columns={columns}")]).await?.ok()?.stdout;
        let expected = format!("{}-pg-primary-backup 1 2 29 2 * Europe/Berlin 300Mi", ns.name);
        assert_eq!(Vec::from_iter(cron_jobs.split_whitespace()).join(" "), expected);

        let old_claims = ["data-db-primary-0", "data-db-read-0", "data-db-read-1"];
        for claim in old_claims {
            ns.expect_deletion(claim).await;
        }
        run(ns, "guardian migrate discard -n shop pg-primary --yes").await?.ok()?;
        until_gone(&ns.api::<v1::PersistentVolumeClaim>(), old_claims[0]).await?;
        require_nothing_left(ns, "pg-primary-0", "/volume").await
    })
    .await
}

#[tokio::test]
async fn a_database_moves_to_another_storage_class_under_another_name_and_keeps_its_service() -> Outcome {
    namespace::enabled_within("other-class", WITHIN, async |ns| {
        let digest = with_data(ns, "postgres-basic", SET, "shop").await?;
        let rename = "/^kind: StatefulSet/,/^spec/s/name: postgres/name: moved/";
        let other_class = r"s/accessModes.*/&\n      storageClassName: csi-netdisk/";
        let release = format!("<(sed '{rename}; {other_class}' {OFFICIAL})");
        let upgrade = format!("kubectl -n shop apply -f {release} && kubectl -n shop delete --wait=false statefulset {SET}");
        with_release(ns, SET, SideName::New, &migrate(SET, &format!("-f {release}")), &upgrade).await?;
        writer::lost_nothing(ns, "moved-0").await?;
        assert_eq!(sql(ns, "moved-0", DIGEST).await?, digest);
        assert_eq!(ns.kubectl.get("pvc", "data-moved-0").await?["spec"]["storageClassName"], "csi-netdisk");
        until_status(ns, "moved", "").await.map(drop)
    })
    .await
}

#[tokio::test]
async fn the_replicas_of_the_full_policy_follow_the_new_version_and_the_old_one_again() -> Outcome {
    namespace::enabled_within("execute-full", WITHIN, async |ns| {
        let digest = with_data(ns, "postgres", "postgres-primary", "postgres").await?;
        for (target, command, tag) in [
            (SideName::New, migrate(SET, "--image postgres:17"), 17),
            (SideName::Old, "guardian migrate undo -n shop postgres --yes".to_owned(), 15),
        ] {
            with_release(ns, SET, target, &command, &set_image(tag)).await?;
            if target == SideName::New {
                writer::lost_nothing(ns, &ns.primary().await?.name_any()).await?;
            }
            for pod in [FIRST, "postgres-1", "postgres-2"] {
                assert_eq!((major_version(ns, pod).await?, sql(ns, pod, DIGEST).await?), (tag.to_string(), digest.clone()));
            }
            ns.writes_go_on("writer", 2).await?;
            until_status(ns, SET, "").await?;
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn mariadb_moves_to_another_name_and_its_replica_follows() -> Outcome {
    namespace::enabled_within("execute-mariadb", WITHIN, async |ns| {
        install(ns, MARIADB).await?;
        until_at_rest(ns, "mariadb").await?;
        let ask = async |pod: &str, query: &str| {
            ns.kubectl.exec(pod, &["sh", "-c", r#"MYSQL_PWD=$(cat /secrets/root-password) mariadb --user=root -Ne "$0""#, query]).await
        };
        let fill = "create database shop; use shop; create sequence s; select nextval(s);
            create table orders (id int auto_increment primary key, note text, size int as (length(note)), at timestamp default now());
            insert into orders (note) select nullif(md5(seq), md5(1)) from seq_1_to_20000";
        ask("mariadb-0", fill).await?;
        let digest = "select count(*), sum(crc32(concat_ws(' ', id, note, size, at))) from shop.orders";
        let before = ask("mariadb-0", digest).await?;

        let renamed = r"s/\(name\|app\|Name\): mariadb/\1: maria/g; s/mariadb-0.mariadb/maria-0.maria/; s/change-me/another/";
        let release = format!("<(sed '{renamed}' {MARIADB})");
        run(ns, &format!("guardian new -f {release} | kubectl -n shop apply -f -")).await?.ok()?;
        let upgrade = format!("kubectl -n shop apply -f {release} && kubectl -n shop delete --wait=false -f {MARIADB}");
        let done = with_release(ns, "mariadb", SideName::New, &migrate("mariadb", &format!("-f {release}")), &upgrade).await?;
        assert!(done.stderr.contains("2 digests are equal"), "{done:?}");
        assert_eq!([ask("maria-0", digest).await?, ask("maria-1", digest).await?], [before.clone(), before]);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_migration_goes_on_after_kills_of_the_command_its_pods_and_the_controller() -> Outcome {
    namespace::enabled_within("execute-kills", WITHIN, async |ns| {
        let digest = with_data(ns, "postgres-basic", SET, "shop").await?;
        let command = migrate(SET, "--image postgres:17");
        let is_held = "kubectl -n shop get pod postgres-0 -o jsonpath='{.metadata.finalizers}' | grep parked";
        run(ns, &format!("{command} & until {is_held} || ! kill -0 $!; do sleep 0.3; done; kill -9 $!")).await?.ok()?;

        // Nobody carries it out, so the controller brings a deleted pod back, and starts no update.
        let pod = ns.ready(FIRST).await?;
        ns.kubectl.run(&["delete", "pod", FIRST, "--wait=false"]).await?.ok()?;
        ns.replaced(&pod).await?;
        run(ns, &set_image(17)).await?.ok()?;
        ns.until_status_says(SET, "guardian migrate continue").await?;
        assert!(run(ns, &format!("guardian disable {} --yes", ns.name)).await?.stderr.contains("stays enabled"));
        ns.writes_go_on("writer", 3).await?;

        // This is the spelling of version 0.2.0.
        let go_on = "guardian migrate continue -n shop postgres";
        for stages in ["parking|filling", "filling"] {
            killed_at(ns, go_on, stages).await?;
        }
        kill_controllers().await?;
        let delete_new_server =
            "until kubectl -n shop get pods -o name | grep -e -new-0; do sleep 0.3; done | xargs kubectl -n shop delete";
        tokio::try_join!(killed_at(ns, go_on, "swapping"), async { run(ns, delete_new_server).await?.ok() })?;
        killed_at(ns, go_on, "swapped|opening").await?;
        run(ns, go_on).await?.ok()?;
        writer::lost_nothing(ns, FIRST).await?;
        assert_eq!((major_version(ns, FIRST).await?, sql(ns, FIRST, DIGEST).await?), ("17".to_owned(), digest));
        until_status(ns, SET, "").await.map(drop)
    })
    .await
}

#[tokio::test]
async fn a_rollback_in_the_middle_brings_the_old_data_back_and_no_finalizer_keeps_the_namespace() -> Outcome {
    namespace::enabled_within("execute-rollback", WITHIN, async |ns| {
        with_data(ns, "postgres-basic", SET, "shop").await?;
        let command = migrate(SET, "--image postgres:17");
        let upgrade =
            async || until_exchange(ns, SET, SideName::New, Stage::Awaiting).await.and(run(ns, &set_image(17)).await?.ok());
        let roll_back = async {
            upgrade().await?;
            run(ns, "until kubectl -n shop get pods | grep -e '-new-0.*Running'; do sleep 0.3; done").await?;
            run(ns, &set_image(15)).await?.ok()
        };
        let (done, _) = tokio::try_join!(run(ns, &command), roll_back)?;
        assert!(done.code == Some(1) && done.stderr.contains("runs on its old data"), "{done:?}");
        writer::lost_nothing(ns, FIRST).await?;
        until_status(ns, SET, "").await?;
        require_nothing_left(ns, FIRST, "/var/lib/postgresql/data").await?;

        tokio::try_join!(killed_at(ns, &command, "filling"), upgrade())?;
        ns.expect_deletion("data-postgres-0").await;
        Kubectl { namespace: String::new() }.run(&["delete", "namespace", &ns.name, "--wait=false"]).await?.ok()?;
        patiently(async || until_gone(&Api::<v1::Namespace>::all(ns.client.clone()), &ns.name).await).await?;
        // The test's clean-up expects its namespace.
        Kubectl { namespace: String::new() }.run(&["create", "namespace", &ns.name]).await?.ok().map(drop)
    })
    .await
}
