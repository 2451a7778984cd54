//! What the pages of the documentation show, in namespaces of their own. `alone::pages` has all other commands.

use std::fs;

use guardian_e2e::page::{read, root, typed};
use guardian_e2e::{Done, Failure, Kubectl, Namespace, Outcome, eventually, example, guardian, namespace, policy};
use k8s_openapi::api::core::v1::Pod;
use serde_json::json;

use crate::reader::Reader;

/// The commands of a page, each in one line, and without what follows them in a pipe or a comment.
fn commands(page: &str) -> Vec<String> {
    let own = |line: String| line.replace("\\\n", "").split(" | ").next()?.split("  #").next().map(str::to_owned);
    typed(page).into_iter().filter_map(own).collect()
}

/// Getting started offers both ways.
#[tokio::test]
async fn install_prints_what_kustomize_makes_of_the_overlay() -> Outcome {
    let objects = |text: &str| {
        let all: Vec<serde_json::Value> = serde_saphyr::from_multiple(text).unwrap_or_default();
        let by_name = all.into_iter().map(|object| (format!("{} {}", object["kind"], object["metadata"]["name"]), object));
        by_name.collect::<std::collections::BTreeMap<_, _>>()
    };
    let overlay = root().join("manifests/overlays/dev").display().to_string();
    let made = objects(&Kubectl { namespace: "default".to_owned() }.run(&["kustomize", &overlay]).await?.ok()?.stdout);
    let install = ["install", "--image", "localhost/stateful-guardian:dev", "-n", "stateful-guardian"];
    let printed = objects(&guardian(&install).await?.ok()?.stdout);
    assert!(!made.is_empty() && made.keys().eq(printed.keys()), "{:?}", printed.keys());
    for (name, object) in &made {
        assert_eq!(&printed[name], object, "{name}");
    }
    Ok(())
}

#[tokio::test]
async fn the_core_use_in_the_readme_works_as_written() -> Outcome {
    let page = read("README.md")?;
    let section = page.split("\n## ").find(|section| section.starts_with("Write your own policy")).expect("the section");
    // The user's name depends on the cluster. A kubelet does not always learn that a container was killed for its memory.
    let text = section
        .replace("examples/", &root().join("examples/").display().to_string())
        .replace(" admin ", " ... ")
        .replace("(OOMKilled):", "...")
        .replace("code 137", "code ...")
        .replace("OOMKilled", "...")
        .replace("guardian unguard", "guardian unguard --yes");
    let (guarded, leaving) = text.split_once("**To [leave]").expect("the way out");
    namespace::not_enabled("readme", async |ns| {
        let reader = Reader::new(ns)?;
        reader.save_files(section)?;
        reader.follow_text(guarded).await?;
        eventually("the replica follows again", async || follows(ns, "redis-sts-1").await).await?;
        reader.follow_text(leaving).await?;
        assert!(!guardian_e2e::is_guarded(&ns.kubectl.get("statefulset", "redis-sts").await?));
        Ok(())
    })
    .await
}

async fn follows(ns: &Namespace, pod: &str) -> Outcome {
    match ns.kubectl.exec(pod, &["redis-cli", "info", "replication"]).await? {
        info if info.contains("master_link_status:up") => Ok(()),
        info => Err(Failure::Unexpected(info)),
    }
}

/// Runs a command of a page in the test's namespace.
async fn as_written(ns: &Namespace, command: &str) -> Outcome<Done> {
    let examples = root().join("examples/").display().to_string();
    let command = command.replace("shop", &ns.name).replace("examples/", &examples);
    let words: Vec<&str> = command.split_whitespace().collect();
    match words.split_first() {
        Some((&"guardian", arguments)) => guardian(arguments).await,
        Some((&"kubectl", arguments)) => ns.kubectl.run(arguments).await,
        _ => Err(Failure::Unexpected(format!("neither of guardian nor of kubectl: {command}"))),
    }
}

#[tokio::test]
async fn a_database_that_already_runs_comes_under_a_policy_as_written() -> Outcome {
    let steps = commands(&read("docs/guide/databases.md")?);
    assert!(steps.len() >= 9, "{steps:?}");
    let folder = tempfile::tempdir().map_err(|error| Failure::Run("a folder".to_owned(), error))?;
    let at = |name: &str| folder.path().join(name).display().to_string();
    let save = |name: &str, text: &str| fs::write(at(name), text).map_err(|error| Failure::Run(at(name), error));
    namespace::not_enabled("runs-already", async |ns| {
        // As in charts, the other pods start as replicas of the first one.
        let follows_first = r#"[sh, -c, '[ "$(hostname)" = redis-0 ] || set -- "$@" --replicaof redis-0.redis-service 6379; exec "$0" "$@"', redis-server,"#;
        let example = read("examples/redis-failover/statefulset.yaml")?.replace("redis-sts", "redis");
        save("statefulset.yaml", &example.replace("args: [redis-server,", &format!("command: {follows_first}")))?;
        ns.kubectl.run(&["apply", "-f", &at("statefulset.yaml")]).await?.ok()?;
        ns.ready("redis-0").await?;
        for replica in ["redis-1", "redis-2"] {
            ns.ready(replica).await?;
            eventually("the replica follows", async || follows(ns, replica).await).await?;
        }
        assert_eq!(ns.kubectl.exec("redis-0", &["redis-cli", "set", "order", "7"]).await?, "OK\n");
        let pods = ns.api::<Pod>();
        let before = [pods.get("redis-0").await?, pods.get("redis-1").await?];
        for step in steps {
            let step = step.replace("shop", &ns.name);
            let (command, to) = step.split_once(" > ").map_or((step.as_str(), None), |(command, to)| (command, Some(to)));
            let here = |word: &str| if word.ends_with(".yaml") { at(word) } else { word.to_owned() };
            let printed = as_written(ns, &command.split(' ').map(here).collect::<Vec<_>>().join(" ")).await?.ok()?.stdout;
            if let Some(file) = to {
                save(file, &printed)?;
            }
        }
        for pod in &before {
            ns.replaced(pod).await?;
        }
        ns.settled("redis").await?;
        let primary = ns.primary().await?.metadata.name;
        for pod in ["redis-0", "redis-1", "redis-2"] {
            if primary.as_deref() != Some(pod) {
                eventually("the replica follows", async || follows(ns, pod).await).await?;
            }
            assert_eq!(ns.kubectl.exec(pod, &["redis-cli", "get", "order"]).await?, "7\n");
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn replicas_in_a_set_of_their_own_follow_the_primary_with_the_policy_as_written() -> Outcome {
    let page = read("docs/operations.md")?;
    let section = page.split("\n## ").find(|section| section.starts_with("One cluster in several")).unwrap_or_default();
    let written = section.split("```yaml\n").nth(1).and_then(|rest| rest.split("```").next()).unwrap_or_default();
    let text = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{written}");
    namespace::enabled("readers", async |ns| {
        let readers = json!({
            "apiVersion": "apps/v1",
            "kind": "StatefulSet",
            "metadata": {"name": "readers", "labels": {"app": "redis-readers"}},
            "spec": {
                "serviceName": "redis-service",
                "selector": {"matchLabels": {"app": "redis-readers"}},
                "template": {
                    "metadata": {"labels": {"app": "redis-readers"}},
                    "spec": {"containers": [{"name": "redis", "image": "redis:7-alpine"}]},
                },
            },
        });
        ns.kubectl.apply(&example("../redis-failover/policy.yaml")).await?;
        ns.kubectl.apply(&example("../redis-failover/statefulset.yaml")).await?;
        ns.kubectl.apply_objects(&[policy("readers", &text, &[]), readers]).await?;
        ns.settled("redis-sts").await?;
        let primary = ns.api::<Pod>().get("redis-sts-0").await?;
        for value in ["before", "after"] {
            ns.ready("readers-0").await?;
            let write = ["redis-cli", "-e", "-h", "redis-primary", "set", "written", value];
            eventually("somebody writes", async || ns.kubectl.exec("readers-0", &write).await).await?;
            eventually("the reader has it", async || {
                match ns.kubectl.exec("readers-0", &["redis-cli", "get", "written"]).await? {
                    read if read.trim() == value => Ok(()),
                    read => Err(Failure::Unexpected(read)),
                }
            })
            .await?;
            if value == "before" {
                eventually("the primary is evicted", async || ns.evict("redis-sts-0", "", &json!({})).await?.ok()).await?;
                ns.replaced(&primary).await?;
            }
        }
        Ok(())
    })
    .await
}
