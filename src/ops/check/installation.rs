//! Checks the Deployments, and the endpoints of the webhook's Service.

use guardian_recognition::rules::{Finding, rule};
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::Api;
use kube::api::ListParams;

use super::configurations::Configurations;
use super::result::{APPLY, unread};
use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::outage;

/// This Deployment does not exist if cert-manager creates the certificates, because only one of them may write the caBundle.
const CERTS: (&str, &str) = ("guardian-certs", "certificates are not renewed");
const SCHEDULER: (&str, &str) =
    ("guardian-scheduler", "the key `backup` of a policy gets no CronJobs, and no empty database is restored");
const SERVICE: &str = "guardian-webhook";

pub(super) async fn check(cluster: &Cluster, installation: &str, configurations: &Configurations) -> Vec<Finding> {
    let mut checks = vec![part(cluster, installation, CERTS, configurations.is_injected()).await];
    checks.extend(running(cluster, installation, configurations).await);
    checks.push(part(cluster, installation, SCHEDULER, Some(false)).await);
    checks.extend(version(cluster).await);
    let slices: Api<EndpointSlice> = cluster.api(installation);
    let of_service = ListParams::default().labels(&format!("kubernetes.io/service-name={SERVICE}"));
    let subject = format!("{installation}/{SERVICE}");
    checks.push(match call(format!("list the EndpointSlices of {installation}"), slices.list(&of_service)).await {
        Ok(slices) => endpoints(&slices.items, subject),
        Err(error) => unread(rule::ENDPOINTS, subject, &error),
    });
    checks
}

/// Whether webhook and controller are running.
pub(super) async fn running(cluster: &Cluster, installation: &str, configurations: &Configurations) -> Vec<Finding> {
    let without = configurations.without_webhook();
    let (webhook, controller) = tokio::join!(
        part(cluster, installation, ("guardian-webhook", &without), Some(false)),
        part(cluster, installation, ("guardian-controller", "no hooks run"), Some(false))
    );
    let mut checks = vec![webhook, controller];
    // A controller that cannot get the Lease stands by, and counts as available.
    if let Some(outage) = outage::present(cluster).await {
        let remedy = format!("find out why: kubectl -n {installation} logs deployment/guardian-controller");
        checks.push(Finding::error(rule::DEPLOYMENT, format!("{installation}/guardian-controller"), outage, remedy));
    }
    checks
}

/// An error if the leading controller is older than this command.
pub(super) async fn version(cluster: &Cluster) -> Option<Finding> {
    let subject = format!("{}/guardian-controller", cluster.installation);
    let is_older = outage::has_older_controller(cluster).await;
    is_older.then(|| {
        Finding::error(rule::VERSION, subject, "the controller is older than this command, and may not read its policies", APPLY)
    })
}

/// Checks a Deployment, given the consequence if it is missing. `injected`: whether cert-manager writes the caBundle; `None` if that is not known.
async fn part(cluster: &Cluster, installation: &str, (name, without): (&str, &str), injected: Option<bool>) -> Finding {
    let deployments: Api<Deployment> = cluster.api(installation);
    let subject = format!("{installation}/{name}");
    match call(format!("read the Deployment {subject}"), deployments.get_opt(name)).await {
        Ok(None) if injected != Some(false) => without_certs(injected, subject),
        Ok(deployment) => replicas(deployment.as_ref(), &subject, (installation, name), without),
        Err(error) => unread(rule::DEPLOYMENT, subject, &error),
    }
}

/// The result if the Deployment that creates certificates does not exist.
fn without_certs(injected: Option<bool>, subject: String) -> Finding {
    let (message, remedy) = match injected {
        Some(_) => (
            "it does not exist, because cert-manager writes the caBundle",
            "check that cert-manager renews the certificate: kubectl get certificates -A",
        ),
        None => (
            "it does not exist, and whether cert-manager writes the caBundle cannot be read",
            "ask somebody who has the permission to read the ValidatingWebhookConfiguration",
        ),
    };
    Finding::note(rule::DEPLOYMENT, subject, message, remedy)
}

fn replicas(deployment: Option<&Deployment>, subject: &str, (installation, name): (&str, &str), without: &str) -> Finding {
    let Some(deployment) = deployment else {
        let remedy = format!("if the guardian is in another namespace, name that with --installation. Otherwise, {APPLY}");
        return Finding::error(rule::DEPLOYMENT, subject, format!("it does not exist: {without}"), remedy);
    };
    let wanted = deployment.spec.as_ref().and_then(|spec| spec.replicas).unwrap_or(1);
    let status = deployment.status.clone().unwrap_or_default();
    let available = status.available_replicas.unwrap_or(0);
    let message = format!("{available} of {wanted} replicas are available");
    let remedy = format!(
        "find out why: kubectl -n {installation} describe deployment {name}; kubectl -n {installation} logs deployment/{name}"
    );
    let has_old_pods = status.replicas.unwrap_or(0) > status.updated_replicas.unwrap_or(0);
    let is_overdue =
        status.conditions.iter().flatten().any(|condition| condition.reason.as_deref() == Some("ProgressDeadlineExceeded"));
    match (available, has_old_pods, is_overdue) {
        (0, ..) => Finding::error(rule::DEPLOYMENT, subject, format!("{message}: {without}"), remedy),
        (_, true, true) => Finding::error(
            rule::DEPLOYMENT,
            subject,
            format!("{message}, but its rollout is stuck, and old pods still run"),
            remedy,
        ),
        (_, true, false) => Finding::note(
            rule::DEPLOYMENT,
            subject,
            format!("{message}, but its rollout has not ended, and old pods still run"),
            format!("wait for it: kubectl -n {installation} rollout status deployment {name}"),
        ),
        (_, false, _) => Finding::ok(rule::DEPLOYMENT, subject, message),
    }
}

fn endpoints(slices: &[EndpointSlice], subject: String) -> Finding {
    let all = slices.iter().flat_map(|slice| &slice.endpoints);
    // A missing condition counts as ready (`discovery.k8s.io/v1`).
    let ready = all.filter(|endpoint| endpoint.conditions.as_ref().and_then(|c| c.ready).unwrap_or(true));
    let nodes: Vec<Option<&str>> = ready.map(|endpoint| endpoint.node_name.as_deref()).collect();
    if let [first, others @ ..] = nodes.as_slice() {
        let together = first.filter(|_| !others.is_empty() && others.iter().all(|other| other == first));
        let together =
            together.map(|node| format!(", all on node {node}: if there are others, delete one of the pods, which moves it"));
        return Finding::ok(rule::ENDPOINTS, subject, format!("{} ready{}", nodes.len(), together.unwrap_or_default()));
    }
    let remedy =
        "a replica is ready once it has listed all policies and has a valid certificate: see /readyz of the webhook, or its log";
    Finding::error(
        rule::ENDPOINTS,
        subject,
        "the Service has no ready endpoints, so the API server cannot reach the webhook",
        remedy,
    )
}

#[cfg(test)]
mod tests {
    use guardian_policy::finding::Severity;
    use serde_json::json;

    #[test]
    fn old_pods_do_not_hide_a_rollout_that_has_not_ended() {
        let found = |updated: u8, reason: &str| {
            let conditions = json!([{"type": "Progressing", "status": "True", "reason": reason}]);
            let status = json!({"replicas": 3, "updatedReplicas": updated, "availableReplicas": 2, "conditions": conditions});
            let deployment = serde_json::from_value(json!({"status": status})).unwrap();
            super::replicas(Some(&deployment), "", ("guardian", "webhook"), "").severity
        };
        let all = [found(3, "NewReplicaSetAvailable"), found(1, "ReplicaSetUpdated"), found(1, "ProgressDeadlineExceeded")];
        assert_eq!(all, [Severity::Ok, Severity::Note, Severity::Error]);
    }

    #[test]
    fn webhooks_that_would_be_lost_together_are_named_with_their_node() {
        let found = |nodes: &[&str]| {
            let endpoints: Vec<_> = nodes.iter().map(|node| json!({"addresses": [], "nodeName": node})).collect();
            let slice = json!({"addressType": "IPv4", "endpoints": endpoints, "ports": []});
            super::endpoints(&[serde_json::from_value(slice).unwrap()], String::new()).message
        };
        assert!(found(&["a", "a"]).starts_with("2 ready, all on node a: "));
        assert_eq!([found(&["a", "b"]), found(&["a"])], ["2 ready", "1 ready"]);
    }
}
