//! The rules with which the volumes of a StatefulSet grow by themselves.

use serde_json::{Value, json};
use serde_saphyr::FlowMap;

use super::Objects;
use crate::kubernetes::{self, SetView, list, name_of};
use crate::{quantity, yaml};

/// The key `rules` of a policy, with a rule for each volume of the server that is smaller than `most` bytes.
///
/// # Errors
/// If there is no such volume.
pub fn growth_rules(objects: &Objects<'_>, most: u64) -> Result<String, String> {
    let first = list(objects.set, "/spec/template/spec/containers").first().unwrap_or(&Value::Null);
    let server = objects.recognised().map_or(first, |found| found.container);
    let is_mounted = |name: &str| list(server, "/volumeMounts").iter().any(|mount| name_of(mount) == name);
    let max = quantity::size(most);
    let mut rules = Vec::new();
    for (position, claim) in SetView(objects.set).claim_templates().filter(|claim| is_mounted(claim.name())).enumerate() {
        // The first volume is measured with every check, and a named one with requests of its own.
        let mut when = json!({"usage": "disk", "above": "80%"});
        json_patch::merge(&mut when, &json!({"volume": (position > 0).then(|| claim.name())}));
        let rule = json!({"name": format!("grow-volume-{}", position + 1), "when": when, "do": ["resize"], "resize": {"disk": {"max": max}}});
        rules.extend((claim.requested_bytes() < most).then_some(FlowMap(rule)));
    }
    if rules.is_empty() {
        let set = kubernetes::name(objects.set);
        return Err(format!(
            "the server of StatefulSet {set} mounts no volumeClaimTemplate below {max}, so none can grow to that size"
        ));
    }
    yaml::of(&rules).map(|rules| format!("rules:\n{rules}")).map_err(|error| error.to_string())
}
