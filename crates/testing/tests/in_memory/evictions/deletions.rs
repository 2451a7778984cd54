//! The StatefulSet controller wants to delete a pod for an update, while the API server does not answer the webhook.

use std::sync::Arc;

use guardian_testing::Fault;
use guardian_webhook::paths::{Kind, WebhookPath};
use guardian_webhook::server::Handler as _;
use hyper::body::Bytes;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::{Cluster, REJOINS, pod};

const GUARDED_UPDATE: &str = "update: {strategy: guarded}\n";
const LOOKUPS: [&str; 2] = ["GET statefulsets", "GET leases"];
const OVERLOADS: [Fault; 4] = [Fault::Silence, Fault::Cut, Fault::Status(429), Fault::Status(500)];

/// Whether the deletion is allowed if one lookup has this fault. The cluster has no controller, so it is allowed without a fault.
async fn is_allowed(policy: &str, lookup: &str, fault: Fault) -> bool {
    let mut cluster = Cluster::with(Timestamp::constant(1_780_000_000, 0), &format!("{REJOINS}{policy}"));
    let replica = cluster.replica("webhook").await;
    cluster.api.fail_next(lookup, fault);
    let review = json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {
        "uid": "u", "namespace": "shop", "name": "redis-1", "operation": "DELETE", "oldObject": pod("replica"),
        "kind": {"group": "", "version": "v1", "kind": "Pod"}, "resource": {"group": "", "version": "v1", "resource": "pods"},
        "userInfo": {"username": "system:serviceaccount:kube-system:statefulset-controller"},
    }});
    let called = WebhookPath { kind: Kind::Validate, resources: Arc::new(["pods".to_owned()]), is_required: false };
    let answer = replica.webhook.handle(called, Bytes::from(review.to_string())).await;
    serde_json::from_slice::<Value>(&answer.body).expect("JSON")["response"]["allowed"].as_bool().expect("a decision")
}

#[tokio::test(start_paused = true)]
async fn an_overloaded_api_server_is_no_reason_to_delete_a_pod_out_of_turn() {
    for lookup in LOOKUPS {
        for fault in OVERLOADS {
            assert!(!is_allowed(GUARDED_UPDATE, lookup, fault).await, "{lookup} {fault:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn kubernetes_goes_on_without_a_guarded_update_and_when_a_lookup_is_refused() {
    for lookup in LOOKUPS {
        assert!(is_allowed("", lookup, Fault::Silence).await, "{lookup}");
        for refusal in [Fault::Status(403), Fault::Status(404)] {
            assert!(is_allowed(GUARDED_UPDATE, lookup, refusal).await, "{lookup} {refusal:?}");
        }
    }
}
