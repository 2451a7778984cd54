//! The rules with which the volumes of a StatefulSet grow by themselves.

use guardian_objects::{Container, quantity, yaml};
use serde_json::json;
use serde_saphyr::FlowMap;

use super::Objects;

/// The key `rules` of a policy, with a rule for each volume of the server that is smaller than `most` bytes.
///
/// # Errors
/// If there is no such volume.
pub fn growth_rules(objects: &Objects<'_>, most: u64) -> Result<String, String> {
    let first = objects.set.pod_spec().containers().first().unwrap_or(Container::absent());
    let server = objects.recognised().map_or(first, |found| found.container);
    let is_mounted = |name: &str| server.mounts().iter().any(|mount| mount.volume() == name);
    let max = quantity::size(most);
    let mut rules = Vec::new();
    for (position, claim) in objects.set.claim_templates().iter().filter(|claim| is_mounted(claim.name())).enumerate() {
        // The first volume is measured with every check, and a named one with requests of its own.
        let mut when = json!({"usage": "disk", "above": "80%"});
        json_patch::merge(&mut when, &json!({"volume": (position > 0).then(|| claim.name())}));
        let rule = json!({"name": format!("grow-volume-{}", position + 1), "when": when, "do": ["resize"], "resize": {"disk": {"max": max}}});
        rules.extend((claim.requested_bytes() < most).then_some(FlowMap(rule)));
    }
    if rules.is_empty() {
        let set = objects.set.name();
        return Err(format!(
            "the server of StatefulSet {set} mounts no volumeClaimTemplate below {max}, so none can grow to that size"
        ));
    }
    yaml::of(&rules).map(|rules| format!("rules:\n{rules}")).map_err(|error| error.to_string())
}
