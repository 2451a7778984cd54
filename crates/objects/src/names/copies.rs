//! The names of a copy's PVCs, and of the pods that look into them. The permissions of a Job name them too.

use crate::sha256;

/// Some drivers write the name of a PVC into a label.
pub const LONGEST_NAME: usize = 63;

/// The name that a PVC gets in the copy with this seed.
pub fn unique_claim_name(original: &str, seed: &str) -> String {
    unique_name(original, seed, LONGEST_NAME)
}

/// As much of the name as fits, and six digits that depend on the whole name and on the seed.
pub fn unique_name(original: &str, seed: &str, room: usize) -> String {
    let suffix = sha256::digits([seed, "/", original], 3);
    let beginning: String = original.chars().take(room.saturating_sub(suffix.len() + 1)).collect();
    match beginning.trim_end_matches(['-', '.']) {
        "" => format!("v{suffix}"),
        beginning => format!("{beginning}-{suffix}"),
    }
}

/// The name of the PVC of a restore's pod. It is known in advance, so that the Job of a restore needs rights to no other PVC.
#[must_use]
pub fn restored_claim(namespace: &str, pod: &str, class: Option<&str>) -> String {
    unique_claim_name(&format!("{pod}-data"), &format!("{namespace}/{}", class.unwrap_or_default()))
}

/// The name of a pod that looks into the PVCs for a copy with this name.
#[must_use]
pub fn looking_pod(copy: &str, number: usize) -> String {
    format!("{copy}-first-look-{number}")
}
