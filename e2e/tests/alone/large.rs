//! Many large reviews at once, with the memory limit of the webhook's own manifest.

use futures::future::join_all;
use guardian_e2e::{
    Failure, Namespace, Outcome, application, eventually, guardian, installation, is_guarded, namespace, policy, restarts, uid,
};
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::ResourceExt as _;
use kube::api::PostParams;
use serde_json::{Value, json};

use crate::{ALONE, guardian_pods, policy_text};

/// The tolerations of a StatefulSet of 1 MiB, whose parsed form is somewhat below the 20 MiB that the webhook allows. With as many
/// environment variables, the API server would need minutes to record the manager of each one.
const TOLERATIONS: usize = 18_000;
const AT_ONCE: usize = 24;

#[tokio::test]
async fn alone_a_webhook_under_large_reviews_serves_small_ones_and_is_not_killed() -> Outcome {
    let _alone = ALONE.lock().await;
    namespace::enabled("large", async |ns| {
        ns.kubectl.apply_objects(&[policy("app", &policy_text("hooks: {preStop: {command: ['true']}}"), &[])]).await?;
        let before = lives(ns).await?;
        let tolerations: Vec<Value> =
            (0..TOLERATIONS).map(|n| json!({"key": format!("taint-number-{n:05}"), "value": "of-some-bytes"})).collect();
        let mut large = application("app", 0);
        large["spec"]["template"]["spec"]["tolerations"] = Value::from(tolerations);
        let small = application("app", 0);
        let (large_answers, small) = futures::join!(dry_runs(ns, &large, "large"), dry_runs(ns, &small, "small"));
        // Objects whose review is refused are admitted unchanged: the API server treats a 503 like a webhook that is down. It does the same after
        // 2 s, so whether a large one was rewritten is only certain from the audit trail.
        assert_eq!(large_answers?.len(), AT_ONCE);
        eventually("a large one is rewritten", async || {
            // On a slow machine, the API server is too busy during the burst to give the webhook its policies in time.
            let mut alone = large.clone();
            alone["metadata"]["name"] = json!("large-alone");
            ns.rehearsed(&alone).await?;
            let installation = installation();
            let arguments = ["audit", "-n", &ns.name, "--decision", "patched", "--installation", &installation, "-o", "json"];
            let entries = guardian(&arguments).await?.json()?["entries"].as_array().cloned().unwrap_or_default();
            let is_large = |entry: &Value| entry["name"].as_str().is_some_and(|name| name.starts_with("large"));
            if entries.iter().any(is_large) { Ok(()) } else { Err(Failure::Unexpected("none so far".to_owned())) }
        })
        .await?;
        let guarded = small?.into_iter().filter(is_guarded).count();
        assert!(guarded > 0, "none of {AT_ONCE} small ones was guarded meanwhile");
        assert_eq!(lives(ns).await?, before, "nobody was killed for its memory");
        assert!(is_guarded(&ns.rehearsed(&application("app", 0)).await?), "and afterwards all is as before");
        Ok(())
    })
    .await
}

async fn dry_runs(ns: &Namespace, set: &Value, name: &str) -> Outcome<Vec<Value>> {
    let params = PostParams { dry_run: true, ..PostParams::default() };
    let set: StatefulSet = serde_json::from_value(set.clone())?;
    let sets = ns.api::<StatefulSet>();
    let made = join_all((0..AT_ONCE).map(|n| {
        let (sets, params, mut set) = (sets.clone(), params.clone(), set.clone());
        set.metadata.name = Some(format!("{name}-{n}"));
        async move { sets.create(&params, &set).await }
    }));
    made.await.into_iter().map(|made| Ok(serde_json::to_value(made.map_err(Failure::from)?)?)).collect()
}

/// The name, uid and restart count of each webhook pod.
async fn lives(ns: &Namespace) -> Outcome<Vec<(String, String, i32)>> {
    Ok(guardian_pods(ns, "webhook").await?.iter().map(|pod| (pod.name_any(), uid(pod), restarts(pod))).collect())
}
