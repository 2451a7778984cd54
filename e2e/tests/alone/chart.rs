//! The Helm chart takes over an installation that `kubectl` made, and leaves again, under a running database.

use std::path::Path;
use std::time::Duration;

use guardian_e2e::{Namespace, Outcome, application, container_id, guardian, helm, installation, namespace, policy, uid};
use guardian_ledger::Verdict;
use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};

use crate::upgrade::Version;
use crate::{ALONE, guardian_pods, policy_text, webhook_is_back};

/// Six installations and as many crashes.
const ALL: Duration = Duration::from_mins(10);

#[tokio::test]
async fn alone_a_chart_is_installed_upgraded_rolled_back_and_uninstalled_under_a_running_database() -> Outcome {
    from(&[Version::present()]).await
}

/// Its name makes it one of the tests of `make upgrade`, which build the last release.
#[tokio::test]
async fn alone_an_upgrade_from_the_released_manifests_to_the_chart_restarts_no_pod() -> Outcome {
    from(&[Version::released()?]).await
}

async fn from(installed: &[Version]) -> Outcome {
    let _alone = ALONE.lock().await;
    let done = namespace::not_enabled_within("chart", ALL, async |ns| lives(ns, installed).await).await;
    // Fails if the test has uninstalled it, or never installed it.
    release("uninstall", &[], &Value::Null).await.ok();
    done.and(Version::present().install().await) // for the tests after this one
}

async fn lives(ns: &Namespace, installed: &[Version]) -> Outcome {
    for version in installed {
        version.install().await?;
    }
    guardian(&["enable", &ns.name, "--installation", &installation()]).await?.ok()?;
    ns.kubectl.apply_objects(&[policy("app", &policy_text("hooks: {rejoin: {command: ['true']}}"), &[])]).await?;
    webhook_is_back(ns).await?;
    ns.kubectl.apply_objects(&[application("app", 1)]).await?;
    ns.ready("app-0").await?;
    recovers(ns).await?;
    let before = database(ns).await?;

    let image = Version::present().image;
    let (repository, tag) = image.rsplit_once(':').unwrap_or_default();
    let values = json!({"image": {"repository": repository, "tag": tag}});
    release("install", &[&chart(), "--take-ownership", "--server-side=false"], &values).await?;
    webhook_is_back(ns).await?;
    guardian(&["check", "-n", &ns.name, "--installation", &installation()]).await?.ok()?;
    assert_eq!(database(ns).await?, before);
    recovers(ns).await?;

    let mut changed = values.clone();
    changed["podLabels"] = json!({"team": "data"});
    release("upgrade", &[&chart()], &changed).await?;
    webhook_is_back(ns).await?;
    assert_eq!(labelled(ns).await?, [true, true]);
    release("rollback", &["1"], &Value::Null).await?;
    webhook_is_back(ns).await?;
    assert_eq!(labelled(ns).await?, [false, false]);

    release("uninstall", &["--wait"], &Value::Null).await?;
    ns.ready("app-0").await?;
    // The policy needs no new approval, and the release finds what the previous one has left.
    release("install", &[&chart()], &values).await?;
    webhook_is_back(ns).await?;
    recovers(ns).await
}

fn chart() -> String {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../manifests/chart").display().to_string()
}

async fn release(verb: &str, arguments: &[&str], values: &Value) -> Outcome {
    let all = [&[verb, "guardian"], arguments].concat();
    helm(&installation(), &all, values).await?.ok().map(drop)
}

/// Kills the server of the pod and waits until the hook has answered.
async fn recovers(ns: &Namespace) -> Outcome {
    let back = ns.kill_server("app-0").await?;
    ns.until_answered("app", "app-0", &container_id(&back), Verdict::Succeeded).await.map(drop)
}

/// What has to stay when the guardian is installed in another way.
async fn database(ns: &Namespace) -> Outcome<(String, Value)> {
    let pod = ns.api::<Pod>().get("app-0").await?;
    Ok((uid(&pod), ns.kubectl.get("statefulset", "app").await?["spec"]["template"].take()))
}

/// Whether the webhooks have the label of the changed values.
async fn labelled(ns: &Namespace) -> Outcome<Vec<bool>> {
    let pods = guardian_pods(ns, "webhook").await?;
    Ok(pods.iter().map(|pod| pod.metadata.labels.as_ref().is_some_and(|labels| labels.contains_key("team"))).collect())
}
