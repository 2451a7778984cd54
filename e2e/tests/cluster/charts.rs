//! StatefulSets that behave like the charts that people have. Each fixture gets the policy that `guardian new` chooses for it, and is
//! drilled. Its lines `# new:` and `# drill:` have the arguments of these commands.

use std::path::Path;
use std::time::Duration;

use guardian_e2e::drill::Drill;
use guardian_e2e::page::{read, typed};
use guardian_e2e::{Failure, Outcome, eventually, guardian, installation, is_guarded, namespace, shell, shell_within};
use guardian_objects::names;
use serde_json::{Value, json};

fn in_repository(path: &str) -> String {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path).display().to_string()
}

async fn drill(engine: &str, kind: &str) -> Outcome {
    let path = match kind {
        "example" => format!("examples/{engine}/statefulset.yaml"),
        _ => format!("engines/{engine}/tests/charts/{}.yaml", kind.replace('_', "-")),
    };
    let (manifests, file) = (read(&path)?, in_repository(&path));
    let arguments = |start: &str| -> Vec<&str> {
        manifests.lines().filter_map(|line| line.strip_prefix(start)).flat_map(str::split_whitespace).collect()
    };
    let policy = guardian(&[&["new", "-f", &file], arguments("# new: ").as_slice()].concat()).await?.ok()?.stdout;
    assert!(policy.contains(&format!("from: {engine}\n")), "{policy}");
    Drill::with_arguments(manifests.clone(), policy, &arguments("# drill: ")).passes(engine).await
}

macro_rules! fixtures {
    ($($engine:ident: $($kind:ident),+;)*) => {$(
        mod $engine {$(
            mod $kind {
                #[tokio::test]
                async fn loses_no_write() -> guardian_e2e::Outcome {
                    super::super::drill(&stringify!($engine).replace('_', "-"), stringify!($kind)).await
                }
            }
        )+}
    )*};
}

include!("charts/fixtures.rs");

#[tokio::test]
async fn a_policy_is_checked_in_pods_that_are_not_guarded() -> Outcome {
    namespace::not_enabled("preflight", async |ns| {
        ns.kubectl.apply(Path::new(&in_repository("examples/redis-basic/statefulset.yaml"))).await?.ok()?;
        ns.ready("redis-1").await?;
        let check = async || -> Outcome<(bool, Value)> {
            let line = format!("guardian check -n {0} redis -f - -o json < <(guardian new -n {0} redis)", ns.name);
            let done = shell(Path::new("."), &line).await?;
            let report: Value = serde_json::from_str(&done.stdout).unwrap_or_else(|_| panic!("{}", done.stderr));
            Ok((done.ok().is_ok(), report))
        };
        let state_of_service = |report: &Value| {
            let mut checks = report["checks"].as_array().into_iter().flatten();
            checks.find(|check| check["name"] == "service").map(|check| check["state"].clone())
        };
        let (has_passed, report) = check().await?;
        assert_eq!((has_passed, state_of_service(&report)), (true, Some(json!("ok"))), "{report:#}");

        let to_replica = json!({"spec": {"selector": {"statefulset.kubernetes.io/pod-name": "redis-1"}}}).to_string();
        ns.kubectl.run(&["patch", "service", "redis-primary", "-p", &to_replica]).await?.ok()?;
        let (has_passed, report) = check().await?;
        assert_eq!((has_passed, state_of_service(&report)), (false, Some(json!("failed"))), "{report:#}");
        Ok(())
    })
    .await
}

/// The fixture is no Helm release, so the line that pipes one into a drill is left out.
#[tokio::test]
async fn a_running_database_is_guarded_as_the_page_says_and_keeps_its_data() -> Outcome {
    let folder = tempfile::tempdir().map_err(|error| Failure::Run("a folder".to_owned(), error))?;
    namespace::not_enabled_within("release", Duration::from_mins(8), async |ns| {
        ns.kubectl.apply(Path::new(&in_repository("examples/redis-basic/statefulset.yaml"))).await?.ok()?;
        let pods = [ns.ready("redis-0").await?, ns.ready("redis-1").await?];
        let redis = async |command: &str| {
            let line = format!(r#"REDISCLI_AUTH=$(cat "$REDIS_PASSWORD_FILE") redis-cli -e {command}"#);
            ns.kubectl.exec("redis-0", &["sh", "-c", &line]).await
        };
        redis("set order 7").await?;
        for line in typed(&read("docs/charts.md")?).iter().filter(|line| !line.starts_with("helm ")) {
            let line = line.replace("guard -n", "guard --restart --yes -n").replace("cache", "redis").replace("shop", &ns.name);
            shell_within(folder.path(), &line, Duration::from_mins(4)).await?.ok()?;
        }
        for pod in &pods {
            ns.replaced(pod).await?;
        }
        ns.settled("redis").await?;
        assert!(is_guarded(&ns.kubectl.get("statefulset", "redis").await?));
        assert_eq!(redis("get order").await?.trim(), "7");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_service_for_the_first_pod_follows_the_primary_until_the_guardian_is_disabled() -> Outcome {
    let file = in_repository("engines/redis-failover/tests/charts/pinned.yaml");
    let policy = guardian(&["new", "--for", "redis-failover", "-f", &file]).await?.ok()?.stdout;
    namespace::enabled_within("unpinned", Duration::from_secs(420), async |ns| {
        let apply = async || ns.kubectl.run(&["apply", "--server-side", "-f", &file]).await?.ok();
        let selector = async || Outcome::Ok(ns.kubectl.get("service", "cache-write").await?["spec"]["selector"].clone());
        let write = async |order: &str| {
            let command = ["redis-cli", "-e", "-h", "cache-write", "sadd", "orders", order];
            eventually("the Service accepts a write", async || ns.kubectl.exec("cache-2", &command).await).await
        };
        // A change of the role closes the connections of clients, which then connect again.
        let ask_first =
            async |command: &[&str]| eventually("it answers", async || ns.kubectl.exec("cache-0", command).await).await;
        ns.kubectl.with_input(&["apply", "-f", "-"], &policy).await?.ok()?;
        apply().await?;
        ns.settled("cache").await?;
        ns.until_ledger("cache", "all pods have joined", |ledger| {
            let is_done = ledger.state.answered.len() == 3 && ledger.state.episodes.is_empty();
            if is_done { Ok(()) } else { Err(format!("{:?}", ledger.state.episodes.keys())) }
        })
        .await?;
        guardian(&["run", "-n", &ns.name, "cache", "switchover"]).await?.ok()?;
        write("1").await?;

        // An upgrade or a rollback of a Helm release applies the original selector again.
        apply().await?;
        assert_eq!(selector().await?, json!({"app": "cache", names::ROLE: "primary"}));

        let disable = ["disable", &ns.name, "--installation", &installation()];
        guardian(&[disable.as_slice(), &["--dry-run"]].concat()).await?.ok()?;
        assert!(ask_first(&["redis-cli", "role"]).await?.starts_with("slave"));
        guardian(&disable).await?.ok()?;
        assert_eq!(selector().await?, json!({"app": "cache", names::POD_NAME: "cache-0"}));
        write("2").await?;
        assert!(ask_first(&["redis-cli", "role"]).await?.starts_with("master"));
        assert_eq!(ask_first(&["redis-cli", "scard", "orders"]).await?.trim(), "2");
        Ok(())
    })
    .await
}
