//! The CLI and the webhook share their code. These tests check that they also produce the same results.

use std::path::Path;

use guardian_e2e::{Failure, Kubectl, Namespace, Outcome, eventually, example, guardian, installation, namespace};
use guardian_objects::names;
use serde_json::Value;

/// An API server sets defaults in what it stores. So the output of `inject` also goes through the API server, in a namespace without the guardian.
#[tokio::test]
async fn guardian_inject_writes_what_the_webhook_writes() -> Outcome {
    let set = example("statefulset.yaml").display().to_string();
    let policy = example("policy.yaml").display().to_string();
    let mut live = Value::Null;
    namespace::enabled("inject-live", async |ns| {
        ns.priority_class().await?;
        ns.kubectl.apply(&example("policy.yaml")).await?;
        live = template(ns, &["-f", &set], "").await?;
        Ok(())
    })
    .await?;
    let image = live["spec"]["initContainers"][0]["image"].as_str().unwrap_or_default().to_owned();
    namespace::not_enabled("inject-offline", async |ns| {
        let printed = guardian(&["inject", "-f", &set, "--policy", &policy, "--image", &image]).await?.ok()?;
        let mut offline = template(ns, &["-f", "-"], &printed.stdout).await?;
        assert_eq!(take_record(&mut offline)?, take_record(&mut live)?);
        assert_eq!(offline, live);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn every_decision_leaves_an_audit_line() -> Outcome {
    namespace::enabled("audited", async |ns| {
        ns.priority_class().await?;
        ns.kubectl.apply(&example("policy.yaml")).await?;
        ns.kubectl.run(&["apply", "--dry-run=server", "-f", &example("statefulset.yaml").display().to_string()]).await?.ok()?;
        // The log line is written after the response, by another thread, and read from the node, so there is nothing to watch.
        let line = eventually("the audit line of the dry run", async || {
            let installed = Kubectl { namespace: installation() };
            let arguments = ["logs", "--selector=app.kubernetes.io/name=guardian-webhook", "--tail=-1"];
            let log = installed.run(&arguments).await?.ok()?.stdout;
            let lines = log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
            // The other replica may have validated the request, and its log may come first.
            let mut lines = lines.filter(|line| line["reason"] != "NothingToGuard");
            let mine = lines.find(|line| line["namespace"] == ns.name.as_str() && line["name"] == "redis-sts");
            mine.ok_or_else(|| Failure::Unexpected("no line yet".to_owned()))
        })
        .await?;
        assert_eq!(line["log"], "audit");
        assert_eq!(line["operation"], "CREATE");
        assert_eq!(line["dryRun"], true);
        assert_eq!((&line["decision"], &line["reason"]), (&Value::from("patched"), &Value::from("Injected")));
        assert_eq!(line["policy"], "redis-policy");
        assert!(line["changes"].as_array().is_some_and(|c| c.iter().any(|c| c == "guardian-init")), "{line}");
        assert!(!line.to_string().contains("redis-cli"), "no script's text");
        Ok(())
    })
    .await
}

/// kube-prometheus-stack selects monitors and rules only by a label that is not theirs, and says nothing about others.
#[tokio::test]
async fn the_overlay_of_the_page_about_alerts_makes_objects_that_kube_prometheus_stack_selects() -> Outcome {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let unreadable = |error| Failure::Run("the overlay of docs/metrics.md".to_owned(), error);
    let page = std::fs::read_to_string(root.join("docs/metrics.md")).map_err(unreadable)?;
    let mut blocks = page.split("```").filter_map(|block| block.strip_prefix("yaml\n"));
    let overlay = blocks.find(|block| block.starts_with("resources: [../../base]")).unwrap_or_default();
    let folder = tempfile::tempdir_in(root.join("manifests/overlays")).map_err(unreadable)?;
    std::fs::write(folder.path().join("kustomization.yaml"), overlay).map_err(unreadable)?;
    let kubectl = Kubectl { namespace: installation() };
    let made = kubectl.run(&["kustomize", &folder.path().display().to_string()]).await?.ok()?.stdout;
    for kind in ["ServiceMonitor", "PodMonitor", "PrometheusRule"] {
        let has = |object: &str, line: &str| object.lines().any(|other| other == line);
        let of_kind: Vec<&str> = made.split("\n---\n").filter(|object| has(object, &format!("kind: {kind}"))).collect();
        assert!(
            !of_kind.is_empty() && of_kind.iter().all(|object| has(object, "    release: monitoring")),
            "{kind}: {of_kind:?}"
        );
    }
    assert!(!made.contains("        release: monitoring"), "the label is in no pod template, so nothing restarts");
    Ok(())
}

async fn template(ns: &Namespace, from: &[&str], input: &str) -> Outcome<Value> {
    let all = [&["apply", "--dry-run=server", "-o", "json"], from].concat();
    let printed = ns.kubectl.with_input(&all, input).await?.json()?;
    let items = printed["items"].as_array().cloned().unwrap_or_default();
    let set = items.into_iter().find(|item| item["kind"] == "StatefulSet").unwrap_or_default();
    Ok(set["spec"]["template"].clone())
}

/// Removes the record and returns it without two values that differ where the API server has set defaults, the previous value of the grace
/// period and the digest of the part that is copied from a container, and without the revision: `inject` writes that of the template's part alone.
fn take_record(template: &mut Value) -> Outcome<Value> {
    let text = template["metadata"]["annotations"][names::INJECTED].take();
    let mut record: Value = serde_json::from_str(text.as_str().unwrap_or_default())?;
    record["scalars"]["spec/terminationGracePeriodSeconds"]["was"].take();
    record["parts"]["guardian-init-hook"].take();
    record["revision"].take();
    Ok(record)
}
