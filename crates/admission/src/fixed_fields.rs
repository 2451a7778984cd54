//! Names the field of a StatefulSet that a request may not change, with the remedy. The API server refuses the request after the
//! webhook has answered, and before Kubernetes 1.37 its message does not name the field.

use guardian_objects::Claim;
use guardian_objects::quantity::{parse_bytes, size};
use guardian_objects::retention::{WHEN_DELETED, deletes_claims};
use serde_json::Value;

use super::review::Review;
use super::verdict::Verdict;
use crate::json::NULL;

const TEMPLATES: &str = "volumeClaimTemplates";
const RECREATE: &str =
    "Keep the old value, or recreate the StatefulSet after `kubectl delete --cascade=orphan`, which keeps its pods and PVCs";
const MIGRATE: &str = "To move the data, also give the StatefulSet another name, and run `guardian migrate` with that manifest";

/// Adds a warning for each such field that the request changes.
pub(super) fn warn(review: &Review<'_>, mut verdict: Verdict) -> Verdict {
    let Some((old, new)) = review.both_objects() else { return verdict };
    let (Some(old), Some(new)) = (old.get("spec"), new.get("spec")) else { return verdict };
    for field in ["selector", "serviceName", "podManagementPolicy", TEMPLATES] {
        let [old, new] = [old, new].map(|spec| spec.get(field).unwrap_or(NULL));
        match field {
            _ if old == new => {}
            TEMPLATES => verdict.warnings.extend(of_templates(&templates_in(old.clone()), &templates_in(new.clone()))),
            "selector" => {
                verdict.warnings.push(format!("spec.selector cannot be changed. Keep the old labels{}", other_selector(review)));
            }
            _ => verdict.warnings.push(format!("spec.{field} cannot be changed. {RECREATE}")),
        }
    }
    verdict
}

/// Pods with other labels cannot be taken over, so they have to stop.
fn other_selector(review: &Review<'_>) -> &'static str {
    match review.old_set() {
        Ok(Some(old)) if !deletes_claims(old, WHEN_DELETED) => {
            ", or delete the StatefulSet and apply it again under the same name, which stops its pods and keeps its PVCs"
        }
        _ => ". Do not delete the StatefulSet: its persistentVolumeClaimRetentionPolicy would delete the PVCs",
    }
}

fn templates_in(list: Value) -> Vec<Claim> {
    serde_json::from_value(list).unwrap_or_default()
}

fn of_templates(old: &[Claim], new: &[Claim]) -> Vec<String> {
    if !old.iter().map(|claim| claim.name()).eq(new.iter().map(|claim| claim.name())) {
        return vec![format!(
            "the names and the order of spec.{TEMPLATES} cannot be changed. Keep them: a volume with a new name would start empty"
        )];
    }
    old.iter().zip(new).flat_map(|(old, new)| of_template(old, new)).collect()
}

fn of_template(old: &Claim, new: &Claim) -> Vec<String> {
    let volume = new.name();
    let mut warnings = Vec::new();
    match (parse_bytes(old.requested_size()), parse_bytes(new.requested_size())) {
        (Some(old), Some(new)) if new > old => warnings.push(format!(
            "{TEMPLATES} cannot be changed. To expand the PVCs, keep the old size there, and add `volumes: {{{volume}: {{size: {}}}}}` to the \
             guardian's policy",
            size(new)
        )),
        (Some(old), Some(new)) if new < old => {
            warnings.push(format!("the size of {volume} in spec.{TEMPLATES} cannot be changed, and a PVC cannot shrink. Keep {}", size(old)));
        }
        _ => {}
    }
    for field in old.fields_changed_in(new) {
        let remedy = if field.ends_with("storageClassName") { MIGRATE } else { RECREATE };
        warnings.push(format!("{field} in {TEMPLATES} cannot be changed. {remedy}"));
    }
    warnings
}
