//! A database that would start empty: a Redis that has lost its files, and a PostgreSQL that is renamed, scaled or deleted.

use std::time::Duration;

use guardian_e2e::{Failure, Namespace, Outcome, eventually, guardian, namespace, shell_within};
use guardian_ledger::Ledger;
use guardian_objects::names;
use serde_json::{Value, json};

use crate::data::{install, sql, until_status, with_orders};

const RELEASE: &str = "app.kubernetes.io/instance";
const WITHIN: Duration = Duration::from_mins(8);

/// The manifest of the running PostgreSQL under these names, without the guardian's part. Only the name `postgres` has a policy.
async fn renamed(ns: &Namespace, name: &str, claim: &str) -> Outcome<Value> {
    let stored = ns.kubectl.get("statefulset", "postgres").await?;
    let applied = stored["metadata"]["annotations"]["kubectl.kubernetes.io/last-applied-configuration"].as_str();
    let mut set: Value = serde_json::from_str(applied.unwrap_or_default())
        .map_err(|error| Failure::Unexpected(format!("the applied manifest: {error}")))?;
    let labels = json!({"app": name});
    set["metadata"] = json!({"name": name, "labels": {"app": name, RELEASE: "shop"}});
    set["spec"]["selector"]["matchLabels"] = labels.clone();
    set["spec"]["serviceName"] = json!(name);
    set["spec"]["template"]["metadata"]["labels"] = labels;
    set["spec"]["template"]["spec"]["containers"][0]["volumeMounts"][0]["name"] = json!(claim);
    set["spec"]["volumeClaimTemplates"][0]["metadata"]["name"] = json!(claim);
    Ok(set)
}

async fn with_known_home(ns: &Namespace) -> Outcome {
    with_orders(ns).await?;
    ns.kubectl.run(&["label", "statefulset", "postgres", &format!("{RELEASE}=shop")]).await?.ok()?;
    let known = ns.until_ledger("postgres", "its home is known", |ledger| {
        ledger
            .state
            .data
            .remembered
            .as_ref()
            .filter(|home| !home.releases.is_empty())
            .map(drop)
            .ok_or_else(|| "it is unknown".to_owned())
    });
    known.await.map(drop)
}

async fn delete_set(ns: &Namespace, set: &str) -> Outcome {
    ns.kubectl.run(&["annotate", "statefulset", set, &format!("{}=true", names::ALLOW_DELETION)]).await?.ok()?;
    ns.kubectl.run(&["delete", "statefulset", set, "--cascade=foreground"]).await?.ok().map(drop)
}

#[tokio::test]
async fn a_set_on_another_claim_is_refused_until_it_is_allowed_and_one_on_the_old_claim_is_not() -> Outcome {
    namespace::enabled_within("other-claim", WITHIN, async |ns| {
        with_known_home(ns).await?;
        let (same, mut other) = (renamed(ns, "postgres", "data").await?, renamed(ns, "postgres", "storage").await?);
        delete_set(ns, "postgres").await?;
        let said = ns.kubectl.try_apply_objects(std::slice::from_ref(&other)).await?.stderr;
        assert!(said.contains("denied the request") && said.contains("PVC data-postgres-0"), "{said}");

        ns.kubectl.apply_objects(&[same]).await?;
        assert_eq!(sql(ns, "select count(*) from orders").await?.trim(), "1000");
        ns.settled("postgres").await?;
        until_status(ns, "postgres", "").await?;

        delete_set(ns, "postgres").await?;
        other["metadata"]["annotations"] = json!({(names::ALLOW_EMPTY_START): "postgres"});
        ns.kubectl.apply_objects(&[other]).await?;
        let ledger = ns.until_ledger("postgres", "the new volume is its home", |ledger| {
            let home = ledger.state.data.remembered.as_ref().filter(|home| home.claims.contains_key("storage-postgres-0"));
            home.map(drop).ok_or_else(|| format!("{:?}", ledger.state.data))
        });
        assert_eq!(ledger.await?.state.data.loss, None);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_renamed_set_takes_neither_the_service_nor_the_place_of_its_predecessor_unnoticed() -> Outcome {
    namespace::enabled_within("renamed-set", WITHIN, async |ns| {
        with_known_home(ns).await?;
        let mut behind_service = renamed(ns, "shop-db", "data").await?;
        behind_service["spec"]["serviceName"] = json!("postgres");
        let said = ns.kubectl.try_apply_objects(&[behind_service]).await?.stderr;
        assert!(said.contains("denied the request") && said.contains("helm rollback"), "{said}");

        let said = ns.kubectl.apply_objects(&[renamed(ns, "shop-db", "data").await?]).await?.stderr;
        assert!(said.contains("If it replaces postgres"), "{said}");
        ns.settled("shop-db").await?;
        until_status(ns, "shop-db", "").await?;

        let said = ns.kubectl.run(&["delete", "statefulset", "postgres"]).await?.stderr;
        assert!(said.contains("StatefulSet shop-db, which would take its place, has started empty"), "{said}");
        // Helm goes on after that refusal.
        ns.kubectl.run(&["delete", "service", "postgres"]).await?.ok()?;
        until_status(ns, "shop-db", "has taken the place of postgres").await?;

        delete_set(ns, "postgres").await?;
        let problems = until_status(ns, "shop-db", "has taken the place of postgres").await?;
        assert!(problems.contains("PVC data-postgres-0"), "{problems}");
        guardian(&["data", "accept", "-n", &ns.name, "shop-db"]).await?.ok()?;
        until_status(ns, "shop-db", "").await.map(drop)
    })
    .await
}

/// Runs a line of shell in the primary, in which `redis-cli` is logged in.
async fn in_redis(ns: &Namespace, line: &str) -> Outcome<String> {
    let script = format!("REDISCLI_AUTH=$(cat \"$REDIS_PASSWORD_FILE\"); export REDISCLI_AUTH; {line}");
    eventually(line, async || ns.kubectl.exec("redis-0", &["sh", "-ec", &script]).await).await
}

async fn until_primary(ns: &Namespace, has_token: bool) -> Outcome {
    let known = ns.until_ledger("redis", "the primary has keys", |ledger| {
        let primary = ledger.state.data.members.get(&0).filter(|member| member.filled.is_some());
        primary.filter(|member| member.created.is_some() == has_token).map(drop).ok_or_else(|| format!("{:?}", ledger.state.data))
    });
    assert_eq!(known.await?.state.data.loss, None);
    Ok(())
}

#[tokio::test]
async fn a_redis_whose_container_restarts_is_reported_only_if_it_has_lost_its_files() -> Outcome {
    namespace::enabled_within("empty-redis", WITHIN, async |ns| {
        install(ns, "examples/redis-basic/statefulset.yaml").await?;
        ns.settled("redis").await?;
        in_redis(ns, "redis-cli set order 1 | grep OK").await?;
        until_primary(ns, true).await?;
        ns.kill_server("redis-0").await?;
        until_primary(ns, false).await?;

        in_redis(ns, "redis-cli bgrewriteaof; until redis-cli info | grep -q aof_rewrite_in_progress:0; do sleep 1; done; rm /data/appendonlydir/*.manifest").await?;
        ns.kill_server("redis-0").await?;
        until_status(ns, "redis", "pod redis-0 has started empty").await?;
        crate::advice::follow_advice(ns, "redis", "data accept").await?;
        until_status(ns, "redis", "").await.map(drop)
    })
    .await
}

#[tokio::test]
async fn a_primary_on_a_new_volume_waits_and_the_advice_brings_the_data_back() -> Outcome {
    namespace::enabled_within("empty-primary", WITHIN, async |ns| {
        install(ns, "examples/redis-basic/statefulset.yaml").await?;
        ns.settled("redis").await?;
        in_redis(ns, "redis-cli set order paid | grep OK").await?;
        let has_copy = |ledger: &Ledger| {
            ledger.state.data.members.get(&1).and_then(|member| member.filled).map(drop).ok_or_else(String::new)
        };
        ns.until_ledger("redis", "the replica has keys", has_copy).await?;
        ns.delete_volume("data-redis-0").await?;
        ns.kubectl.run(&["delete", "--wait=false", "pod/redis-0"]).await?.ok()?;

        let hold =
            |ledger: &Ledger| ledger.state.holds.iter().find(|hold| hold.reason == "EmptyPrimary").map(|hold| hold.why.clone());
        let ledger =
            ns.until_ledger("redis", "the primary waits", |ledger| hold(ledger).map(drop).ok_or_else(String::new)).await?;
        let advice = hold(&ledger).unwrap_or_default();
        let [back_up, restore, _] = advice.split('`').skip(1).step_by(2).collect::<Vec<_>>()[..] else { panic!("{advice}") };
        let folder = tempfile::tempdir().expect("a directory");
        let follow = async |command: &str| {
            let line = format!(
                "export RESTIC_REPOSITORY=$PWD/rescue RESTIC_PASSWORD=for-this-test RESTIC_CACHE_DIR=$PWD/cache; {command}"
            );
            shell_within(folder.path(), &line, WITHIN).await?.ok()
        };
        let stored = follow(&format!("restic init --quiet && {back_up}")).await?.stdout;
        let id = stored.split_whitespace().nth(2).unwrap_or_default();
        follow(&restore.replace(" ID ", &format!(" {id} --yes "))).await?;
        until_status(ns, "redis", "").await?;
        assert_eq!(in_redis(ns, "redis-cli get order").await?.trim(), "paid");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn neither_scaling_nor_a_deletion_loses_the_only_copy_until_a_person_allows_it() -> Outcome {
    namespace::enabled_within("only-copy", WITHIN, async |ns| {
        with_known_home(ns).await?;
        let deleting =
            json!({"spec": {"persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete", "whenDeleted": "Delete"}}});
        ns.kubectl.run(&["patch", "statefulset", "postgres", "-p", &deleting.to_string()]).await?.ok()?;
        for (request, why) in [
            ("scale statefulset postgres --replicas=0", "whenScaled"),
            ("scale statefulset postgres --replicas=2", "Service postgres would send clients to it"),
            ("delete statefulset postgres", "whenDeleted"),
        ] {
            let said = ns.kubectl.run(&request.split(' ').collect::<Vec<_>>()).await?.stderr;
            assert!(said.contains("denied the request") && said.contains(why), "{request}: {said}");
        }
        assert_eq!(sql(ns, "select count(*) from orders").await?.trim(), "1000");
        ns.expect_deletion("data-postgres-0").await;
        guardian(&["shutdown", "-n", &ns.name, "postgres", "--accept-data-loss"]).await?.ok()?;
        assert!(ns.kubectl.get("statefulset", "postgres").await?["metadata"]["annotations"][names::ALLOW_DELETION].is_null());
        Ok(())
    })
    .await
}
