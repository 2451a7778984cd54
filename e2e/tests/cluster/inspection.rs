//! What the database itself reports: a password that it rejects, and the version behind a tag that shows none.

use std::time::Duration;

use guardian_e2e::{Done, Namespace, Outcome, guardian, namespace};
use guardian_ledger::Inspection;

use crate::data::{install, until_status};

const WITHIN: Duration = Duration::from_mins(8);

async fn inspected(ns: &Namespace) -> Outcome<Inspection> {
    install(ns, "examples/postgres-basic/statefulset.yaml").await?;
    ns.settled("postgres").await?;
    let has_answered = |inspection: &Inspection| inspection.server.as_ref().map(drop).ok_or("there is no answer".to_owned());
    Ok(ns
        .until_ledger("postgres", "the server has answered", |ledger| has_answered(&ledger.state.inspection))
        .await?
        .state
        .inspection)
}

async fn change_secret(ns: &Namespace, password: &str) -> Outcome {
    let patch = serde_json::json!({"stringData": {"password": password}}).to_string();
    ns.kubectl.run(&["patch", "secret", "postgres", "--patch", &patch]).await?.ok().map(drop)
}

async fn restart(ns: &Namespace) -> Outcome {
    let before = ns.ready("postgres-0").await?;
    ns.kubectl.run(&["delete", "pod", "postgres-0", "--wait=false"]).await?.ok()?;
    let after = ns.replaced(&before).await?;
    let answered = guardian_ledger::Verdict::Succeeded;
    ns.until_answered("postgres", "postgres-0", &guardian_e2e::container_id(&after), answered).await.map(drop)
}

async fn store_password(ns: &Namespace) -> Outcome<Done> {
    guardian(&["run", "-n", &ns.name, "postgres", "store-password"]).await
}

#[tokio::test]
async fn a_regenerated_password_is_reported_until_it_is_stored_and_an_outdated_one_is_never_stored() -> Outcome {
    const NEW: &str = r#"it's "new" $HOME \ 100%"#;
    namespace::enabled_within("password", WITHIN, async |ns| {
        assert_eq!(inspected(ns).await?.findings, []);
        change_secret(ns, NEW).await?;
        let refused = store_password(ns).await?;
        assert!(refused.stderr.contains("POSTGRES_PASSWORD in pod postgres-0 differs"), "{}", refused.stderr);

        restart(ns).await?;
        let problems = until_status(ns, "postgres", "store-password").await?;
        assert!(problems.contains("POSTGRES_PASSWORD") && !problems.contains("100%"), "{problems}");
        let checked = guardian(&["check", "-n", &ns.name, "postgres"]).await?;
        assert!(checked.stdout.contains("store-password") && checked.ok().is_err());

        store_password(ns).await?.ok()?;
        until_status(ns, "postgres", "").await?;
        let login = r#"PGPASSWORD=$1 psql -XAt -h "$(hostname)" -U shop -d postgres -c 'select 1'"#;
        assert_eq!(ns.kubectl.exec("postgres-0", &["sh", "-c", login, "sh", NEW]).await?.trim(), "1");
        assert!(ns.kubectl.exec("postgres-0", &["sh", "-c", login, "sh", "change-me"]).await.is_err());
        assert!(!ns.kubectl.run(&["logs", "postgres-0", "-c", "postgres"]).await?.ok()?.stdout.contains("100%"));
        Ok(())
    })
    .await
}

#[tokio::test]
async fn the_stored_version_decides_about_a_change_from_a_tag_that_shows_none() -> Outcome {
    namespace::enabled_within("moving-tag", WITHIN, async |ns| {
        let version = inspected(ns).await?.server.and_then(|server| server.version).unwrap_or_default();
        assert!(version.starts_with("PostgreSQL 15."), "{version}");
        // Without pods, no image has to exist.
        ns.kubectl.run(&["scale", "statefulset", "postgres", "--replicas=0"]).await?.ok()?;
        ns.settled("postgres").await?;
        let change = async |image: &str, how: &str| ns.kubectl.run(&["set", "image", "statefulset/postgres", image, how]).await;
        let warned = change("postgres=postgres:latest", "--dry-run=none").await?.ok()?.stderr;
        assert!(warned.contains("not checked: the tag latest"), "{warned}");
        let refused = change("postgres=postgres:17", "--dry-run=server").await?.stderr;
        assert!(refused.contains("PostgreSQL 17 cannot open the data of PostgreSQL 15"), "{refused}");
        let allowed = change("postgres=postgres:15", "--dry-run=server").await?.ok()?.stderr;
        assert!(!allowed.contains("not checked"), "{allowed}");
        Ok(())
    })
    .await
}
