//! Keeps a copy of a StatefulSet away from the original, for `restore`, `drill` and `backup prove`.
//!
//! | module | what a copy in another namespace needs |
//! |---|---|
//! | `original`, `refusals` | the user's manifests, and what in them could reach outside of the namespace |
//! | `objects`, `hosts` | the objects of the copy, and the host names in them |

mod hosts;
pub(crate) mod objects;
pub(crate) mod original;
pub(crate) mod refusals;

use std::fmt::Display;

use serde_json::{Value, json};

use super::failure::Failure;
use super::yaml;

/// Where DNS listens: its Service, and its pods, whose port counts where a network looks behind the Service. That is 53 in most clusters, 5353 in OpenShift and
/// 8053 in Gardener.
const DNS: [u16; 3] = [53, 5353, 8053];

/// A NetworkPolicy that lets the selected pods reach only each other, DNS, and these IP addresses.
pub(crate) fn network_policy(metadata: &Value, pods: &Value, addresses: &[String]) -> Value {
    let dns: Vec<Value> =
        DNS.iter().flat_map(|port| ["UDP", "TCP"].map(|protocol| json!({"port": port, "protocol": protocol}))).collect();
    let block =
        |address: &String| json!({"ipBlock": {"cidr": format!("{address}/{}", if address.contains(':') { 128 } else { 32 })}});
    let peers: Vec<Value> = [json!({"podSelector": pods})].into_iter().chain(addresses.iter().map(block)).collect();
    json!({
        "apiVersion": "networking.k8s.io/v1",
        "kind": "NetworkPolicy",
        "metadata": metadata,
        "spec": {"podSelector": pods, "policyTypes": ["Egress"], "egress": [{"to": peers}, {"ports": dns}]},
    })
}

/// The text of the policy `name` for a copy: with the changes of `edit`, and without schedules, because a nightly backup of the copy
/// could replace that of the original. A text that needs no change stays as it is.
pub(crate) fn policy_for_copy(name: &str, text: &str, edit: impl FnOnce(&mut Value)) -> Result<String, Failure> {
    let unreadable = |error: &dyn Display| format!("policy {name} cannot be rewritten for the copy: {error}");
    let before: Value = serde_saphyr::from_str_with_options(text, serde_saphyr::options! { strict_booleans: true })
        .map_err(|error| unreadable(&error))?;
    let mut policy = before.clone();
    edit(&mut policy);
    if let Some(tasks) = policy.get_mut("tasks").and_then(Value::as_object_mut) {
        tasks.retain(|_, task| task.get("snapshot") != Some(&json!(true)));
        for task in tasks.values_mut() {
            json_patch::merge(task, &json!({"schedule": null, "timeZone": null, "startingDeadline": null}));
        }
    }
    if policy == before { Ok(text.to_owned()) } else { Ok(yaml::text(&policy).map_err(|error| unreadable(&error))?) }
}
