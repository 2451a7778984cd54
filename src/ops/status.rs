//! Reads what is known about StatefulSets: their policies, pods and ledgers, and what keeps the guardian from working.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use futures::{StreamExt as _, stream};
use guardian_objects::Pod;
use guardian_policy::Approvals;
use guardian_policy::finding::Severity;
use guardian_status::{Namespace, PodSummary, SetSummary, StoredLedger, failed_start};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::api::LogParams;
use tokio::time::timeout;

use super::check;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::Progress;
use crate::plumbing::{alarm, now, schedules};

/// How many namespaces are read at a time, and the logs of how many StatefulSets.
const AT_ONCE: usize = 8;
/// The logs of this many pods of a StatefulSet are read. A node that is down does not answer.
const MOST_LOGS: usize = 3;
const LOG_TIMEOUT: Duration = Duration::from_secs(3);

/// StatefulSets, and the problems that concern more than one of them.
pub(crate) struct Status {
    pub(crate) sets: Vec<SetSummary>,
    pub(crate) problems: Vec<String>,
}

/// Reads one namespace, or every enabled one. `webhooks` is the name of the webhook configurations.
pub(crate) async fn read(
    cluster: &Cluster,
    namespace: Option<&str>,
    set: Option<&str>,
    webhooks: &str,
) -> Result<Status, Failure> {
    let namespaces = match namespace {
        Some(name) => vec![cluster.namespace(name).await?],
        None => cluster.enabled().await?,
    };
    let image = cluster.image().await;
    let (approvals, unknown) = cluster.approvals().await?;
    let mut status = Status { sets: Vec::new(), problems: Vec::from_iter(unknown) };
    status.problems.extend(check::failures(cluster, webhooks, &namespaces).await);
    let of_alarm = alarm::findings(cluster).await.into_iter();
    status.problems.extend(of_alarm.map(|found| format!("{}: {}; {}", found.subject, found.message, found.remedy)));
    let names = Vec::from_iter(namespaces.iter().map(|namespace| namespace.name.as_str()));
    let harmful =
        schedules::harmful_proofs(cluster, &names, set).await.into_iter().filter(|found| found.severity == Severity::Error);
    status.problems.extend(harmful.map(|found| format!("{}: {}; {}", found.subject, found.message, found.remedy)));
    if let (Some(namespace), Some(set)) = (namespace, set) {
        status.problems.extend(schedules::without_rights(cluster, namespace, set).await);
    }
    let mut progress = Progress::start();
    let installed = (approvals.as_ref(), image.as_deref());
    let reads = stream::iter(&namespaces).map(|one| of_namespace(cluster, one, set, installed));
    let mut reads = reads.buffered(AT_ONCE).enumerate();
    while let Some((number, read)) = reads.next().await {
        progress.say(&format!("reading namespace {} of {}", number + 1, namespaces.len()));
        match read {
            Ok(Status { sets, problems }) => {
                status.sets.extend(sets);
                status.problems.extend(problems);
            }
            // One namespace that cannot be read must not hide the others.
            Err(error) if namespace.is_none() => status.problems.push(error.to_string()),
            Err(error) => return Err(error),
        }
    }
    let add_logs = async |set: &mut SetSummary| set.last_logs = last_logs(cluster, set).await;
    stream::iter(&mut status.sets).for_each_concurrent(AT_ONCE, add_logs).await;
    Ok(status)
}

/// Why [`read`] cannot tell whether the controller runs, if that is so.
pub(crate) async fn unseen_installation(cluster: &Cluster) -> Option<String> {
    match cluster.webhook().await {
        Ok(Some(_)) => None,
        Ok(None) => Some(format!("the guardian is not installed in {}", cluster.installation)),
        Err(error) => Some(format!("it is unknown whether the controller runs: {error}")),
    }
}

/// The last lines of the containers that have crashed, by pod, as far as the caller may read them.
async fn last_logs(cluster: &Cluster, set: &SetSummary) -> BTreeMap<String, String> {
    let pods = &cluster.api_for::<Pod>(&set.namespace.name);
    let logs = set.crashes(now()).take(MOST_LOGS).map(async |(pod, crash)| {
        // A container that has ended is the previous one as soon as the kubelet has noticed that.
        for previous in [crash.is_previous, !crash.is_previous] {
            let end = LogParams {
                container: Some(crash.container.clone()),
                previous,
                tail_lines: Some(failed_start::LINES.into()),
                limit_bytes: Some(1 << 20),
                ..LogParams::default()
            };
            let log = timeout(LOG_TIMEOUT, pods.logs(&pod.name, &end)).await.ok()?.ok()?;
            // The kubelet reports a log that it has lost in the place of that log.
            if !log.starts_with("unable to retrieve container logs") {
                return Some((pod.name.clone(), log));
            }
        }
        None
    });
    join_all(logs).await.into_iter().flatten().collect()
}

/// One StatefulSet, assuming that its policy is approved. `None` if it does not exist, or the caller may not read enough.
pub(crate) async fn of_set(cluster: &Cluster, namespace: &str, set: &str) -> Option<SetSummary> {
    let namespace = cluster.namespace(namespace).await.ok()?;
    of_namespace(cluster, &namespace, Some(set), (None, None)).await.ok()?.sets.pop()
}

/// Reads the StatefulSets of a namespace, or one of them, given the approvals and the image of the installation, if they are known.
pub(crate) async fn of_namespace(
    cluster: &Cluster,
    namespace: &Namespace,
    set: Option<&str>,
    (approvals, image): (Option<&Approvals>, Option<&str>),
) -> Result<Status, Failure> {
    let sets = match set {
        Some(set) => vec![cluster.set(&namespace.name, set).await?],
        None => cluster.sets(&namespace.name).await?,
    };
    let policies = cluster.policies(&namespace.name, approvals).await?;
    let pods = cluster.pods(&namespace.name).await?;
    let pods: Vec<Arc<PodSummary>> = pods.iter().filter_map(PodSummary::of).map(Arc::new).collect();
    let complaints =
        if pods.iter().any(|pod| pod.is_vague) { cluster.complaints(&namespace.name).await } else { BTreeMap::new() };
    let pods = guardian_status::by_set(pods, &complaints);
    let ledgers: BTreeMap<String, ConfigMap> =
        cluster.ledgers(&namespace.name).await?.into_iter().map(|map| (map.name_any(), map)).collect();
    // A viewer need not have the right to list them.
    let services = cluster.services(&namespace.name).await.unwrap_or_default();
    let mut here = Vec::new();
    let mut problems = Vec::new();
    for set in &sets {
        problems.extend(policies.shadowed(&namespace.name, set));
        let guard = guardian_status::guard(set, namespace, &policies, image);
        let ledger = ledgers.get(&guardian_ledger::name_for(set.name())).map(|map| Arc::new(StoredLedger::read(map)));
        let summary = SetSummary::of(namespace, set, guard, &policies, &pods, ledger);
        problems.extend(summary.ledger_error().cloned());
        problems.extend(summary.abandoned(set, &services));
        here.push(summary);
    }
    if here.iter().any(SetSummary::lacks_pods) {
        let mut refusals = cluster.refusals(&namespace.name).await;
        here.iter_mut().for_each(|set| set.refused = refusals.remove(set.name()));
    }
    problems.extend(policies.problems);
    Ok(Status { sets: here, problems })
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use http::{Request, Response};
    use http_body_util::Full;
    use hyper::body::Bytes;
    use kube::Client;
    use kube::client::Body;
    use serde_json::json;

    use super::*;

    /// What an API server answers that has three enabled namespaces. `bank` is forbidden, and `old` is being deleted.
    fn answer(path: &str) -> Response<Full<Bytes>> {
        let namespaces = json!([
            {"metadata": {"name": "bank"}},
            {"metadata": {"name": "old", "deletionTimestamp": "2026-01-01T00:00:00Z"}},
            {"metadata": {"name": "shop"}},
        ]);
        let (code, body) = match path {
            "/api/v1/namespaces" => (200, json!({"metadata": {}, "items": namespaces})),
            "/apis/apps/v1/namespaces/shop/statefulsets" => (200, json!({"items": [{"metadata": {"name": "redis"}}]})),
            path if path.contains("/shop/") || path.ends_with("/priorityclasses") => (200, json!({"metadata": {}, "items": []})),
            _ => {
                (403, json!({"status": "Failure", "code": 403, "message": format!("{path} is forbidden"), "reason": "Forbidden"}))
            }
        };
        let mut response = Response::new(Full::from(body.to_string()));
        *response.status_mut() = http::StatusCode::from_u16(code).unwrap();
        response
    }

    #[tokio::test]
    async fn a_namespace_that_cannot_be_read_does_not_hide_the_others() {
        let service = tower::service_fn(|request: Request<Body>| {
            let answer = answer(request.uri().path());
            async { Ok::<_, Infallible>(answer) }
        });
        let name = crate::plumbing::cluster::ClusterTitle::Context("test".to_owned());
        let installation = "stateful-guardian".to_owned();
        let cluster = Cluster { client: Client::new(service, "default"), name, installation };
        let Status { sets, problems } = read(&cluster, None, None, "stateful-guardian").await.unwrap();
        assert_eq!(sets.iter().map(|set| (set.namespace.name.as_str(), set.name())).collect::<Vec<_>>(), [("shop", "redis")]);
        let named = |namespace: &str| problems.iter().any(|problem| problem.contains(&format!(" in {namespace}")));
        assert!(named("bank") && !named("old"), "{problems:#?}");
    }
}
