//! A PostgreSQL whose data is at risk: changes that it cannot follow, a start beside it, and a volume that is lost.

use std::path::Path;
use std::time::Duration;

use guardian_e2e::{Done, Failure, Namespace, Outcome, eventually, guardian, namespace};
use guardian_objects::names;

const WITHIN: Duration = Duration::from_mins(8);
const FOLDER: &str = "PGDATA=/var/lib/postgresql/data/pgdata";
const OTHER_FOLDER: &str = "PGDATA=/var/lib/postgresql/data/new";

/// Applies a file of the repository with the policies that `guardian new` writes for it.
pub(crate) async fn install(ns: &Namespace, path: &str) -> Outcome {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path);
    let policies = guardian(&["new", "-f", &file.display().to_string()]).await?.ok()?.stdout;
    ns.kubectl.with_input(&["apply", "-f", "-"], &policies).await?.ok()?;
    ns.kubectl.apply(&file).await.map(drop)
}

/// Waits until the problems that `guardian status` lists have these words, or until there are none if `words` is empty.
pub(crate) async fn until_status(ns: &Namespace, set: &str, words: &str) -> Outcome<String> {
    eventually(&format!("the problems are `{words}`"), async || {
        let status = guardian(&["status", "-n", &ns.name, set, "-o", "json"]).await?.json()?;
        let problems = status["sets"][0]["problems"].to_string();
        // The volumes are folders on the disk of the machine, which other programs may fill.
        let is_about_machine = |problem: &serde_json::Value| problem.to_string().contains("shared disk");
        let has_none = status["sets"][0]["problems"].as_array().is_some_and(|all| all.iter().all(is_about_machine));
        let is_right = if words.is_empty() { has_none } else { problems.contains(words) };
        if is_right { Ok(problems) } else { Err(Failure::Unexpected(problems)) }
    })
    .await
}

pub(crate) async fn sql(ns: &Namespace, statement: &str) -> Outcome<String> {
    let command = ["psql", "-XAt", "-U", "shop", "-d", "postgres", "-c", statement];
    eventually(statement, async || ns.kubectl.exec("postgres-0", &command).await).await
}

pub(crate) async fn with_orders(ns: &Namespace) -> Outcome {
    install(ns, "examples/postgres-basic/statefulset.yaml").await?;
    ns.settled("postgres").await?;
    sql(ns, "create table orders as select generate_series(1, 1000)").await?;
    let knows = |is_known: bool| if is_known { Ok(()) } else { Err("it is unknown".to_owned()) };
    ns.until_ledger("postgres", "the identity is known", |ledger| knows(ledger.state.data.identity.is_some())).await.map(drop)
}

async fn change(ns: &Namespace, what: &str, value: &str) -> Outcome<Done> {
    ns.kubectl.run(&["set", what, "statefulset/postgres", value]).await
}

async fn annotate(ns: &Namespace, annotation: &str) -> Outcome {
    ns.kubectl.run(&["annotate", "statefulset", "postgres", annotation]).await?.ok().map(drop)
}

#[tokio::test]
async fn a_change_that_the_data_cannot_follow_is_refused_or_stops_the_start_and_the_way_back_is_open() -> Outcome {
    namespace::enabled_within("data-change", WITHIN, async |ns| {
        with_orders(ns).await?;
        for (what, value, why) in
            [("image", "postgres=postgres:17", "PostgreSQL 17 cannot open"), ("env", OTHER_FOLDER, "start empty")]
        {
            let said = change(ns, what, value).await?.stderr;
            assert!(said.contains("denied the request") && said.contains(why), "{said}");
        }

        // The hold stands for a webhook that is down.
        for (what, value, back, why) in [
            ("image", "postgres=postgres:17", "postgres=postgres:15", "PostgreSQL 17 cannot open the data of PostgreSQL 15"),
            ("env", OTHER_FOLDER, FOLDER, "would start empty"),
        ] {
            annotate(ns, &format!("{}=test", names::HOLD)).await?;
            change(ns, what, value).await?.ok()?;
            annotate(ns, &format!("{}-", names::HOLD)).await?;
            eventually("the check stops the start", async || {
                let log = ns.kubectl.run(&["logs", "postgres-0", "-c", names::INIT_HOOK]).await?.ok()?.stdout;
                if log.contains(why) { Ok(()) } else { Err(Failure::Unexpected(log)) }
            })
            .await?;
            change(ns, what, back).await?.ok()?;
            assert_eq!(sql(ns, "select count(*) from orders").await?.trim(), "1000");
            ns.settled("postgres").await?;
        }
        until_status(ns, "postgres", "").await.map(drop)
    })
    .await
}

#[tokio::test]
async fn other_data_is_reported_until_the_earlier_data_is_back_or_a_person_accepts_it() -> Outcome {
    namespace::enabled_within("data-loss", WITHIN, async |ns| {
        with_orders(ns).await?;
        annotate(ns, &format!("{}=15", names::ALLOW_DATA_CHANGE)).await?;
        change(ns, "env", OTHER_FOLDER).await?.ok()?;
        until_status(ns, "postgres", "the identity of the data in pod postgres-0").await?;
        ns.settled("postgres").await?;
        annotate(ns, &format!("{}-", names::ALLOW_DATA_CHANGE)).await?;
        change(ns, "env", FOLDER).await?.ok()?;
        assert_eq!(sql(ns, "select count(*) from orders").await?.trim(), "1000");
        until_status(ns, "postgres", "").await?;
        ns.settled("postgres").await?;

        ns.delete_volume("data-postgres-0").await?;
        ns.kubectl.run(&["delete", "--wait=false", "pod/postgres-0"]).await?.ok()?;
        let problems = until_status(ns, "postgres", "the only copy was on a volume that is lost").await?;
        assert!(problems.contains("knows no backup"), "{problems}");
        ns.settled("postgres").await?;
        until_status(ns, "postgres", "the data is gone").await?;
        ns.until_event("postgres", "Warning", "data-in-doubt").await?;
        ns.until_health("postgres", r#""health":"critical""#).await?;
        crate::advice::follow_advice(ns, "postgres", "data accept").await?;
        ns.until_health("postgres", r#""health":"ok""#).await?;
        until_status(ns, "postgres", "").await.map(drop)
    })
    .await
}
