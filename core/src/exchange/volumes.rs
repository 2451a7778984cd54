//! The folders on the PVCs whose files are exchanged, and the room that they need.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::{Value, json};

use crate::backup::inventory::in_units;
use crate::kubernetes::{self, StatefulSet, list, name_of, text, texts};
use crate::ledger::{Exchange, Part};
use crate::recognition::Footprint;

/// The steps on the volumes. Its first lines describe them.
pub(super) const SCRIPT: &str = include_str!("volumes.sh");
/// The folder in which the files wait that are not in place.
pub(super) const FOLDER: &str = ".guardian-exchange";
pub(super) const POD: &str = "/spec/template/spec";
/// With so many files at its top, a volume is the data directory itself.
const FILES_OF_A_SERVER: u64 = 3;

/// A PVC, or the folder on it that the server mounts. All files in it are exchanged.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The name of the PVC.
    pub claim: String,
    /// The folder on it, or empty.
    pub sub_path: String,
    /// Where the server mounts it.
    pub mount_path: String,
}

/// What the step `look` says about a [`Place`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Look {
    /// The free bytes.
    pub free: u64,
    /// The bytes of the files in place.
    pub used: u64,
    /// Whether the server keeps its files at the top, and not in a folder.
    pub is_data_directory: bool,
    /// Whether the server's user can create a folder there.
    pub is_writable: bool,
}

impl Look {
    /// Reads the output of the step, which has a line for each place.
    #[must_use]
    pub fn parse(output: &str) -> Vec<Self> {
        let look = |line: &str| {
            let numbers: Vec<u64> = line.split_whitespace().map_while(|word| word.parse().ok()).collect();
            let [free, used, files, is_writable] = numbers[..] else { return None };
            let [free, used] = [free, used].map(|kib| kib.saturating_mul(1024));
            Some(Self { free, used, is_data_directory: files >= FILES_OF_A_SERVER, is_writable: is_writable == 1 })
        };
        output.lines().filter_map(look).collect()
    }

    /// Fails unless the PVC can take these bytes in a new folder, and a tenth more.
    ///
    /// # Errors
    /// With the sizes and the remedy.
    pub fn require_room(&self, claim: &str, needed: u64) -> Result<(), String> {
        let needed = needed.saturating_add(needed / 10);
        if !self.is_writable {
            Err(format!(
                "the server's user cannot create a folder at the top of the PVC {claim}. Set fsGroup in the pod's securityContext"
            ))
        } else if self.free < needed {
            let [free, needed] = [self.free, needed].map(in_units);
            Err(format!(
                "the PVC {claim} has {free} free, and needs {needed}, because no old file is deleted. Enlarge it first: see docs/volumes.md"
            ))
        } else {
            Ok(())
        }
    }
}

impl Place {
    /// Whether both are the same folder.
    #[must_use]
    pub fn is(&self, other: &Self) -> bool {
        (&self.claim, &self.sub_path) == (&other.claim, &other.sub_path)
    }

    /// Whether a folder on a PVC is this one, or lies within it.
    pub(super) fn contains(&self, claim: &str, sub_path: &str) -> bool {
        self.claim == claim && Path::new(sub_path).starts_with(&self.sub_path)
    }
}

/// A container of a StatefulSet, or null.
pub(super) fn server<'s>(set: &'s Value, container: &str) -> &'s Value {
    list(set, "/spec/template/spec/containers").iter().find(|other| name_of(other) == container).unwrap_or(&Value::Null)
}

/// The PVC behind a volume of the pod with this ordinal.
pub(super) fn claim_of(set: &Value, volume: &str, ordinal: impl std::fmt::Display) -> Option<String> {
    if list(set, "/spec/volumeClaimTemplates").iter().any(|template| kubernetes::name(template) == volume) {
        return Some(format!("{volume}-{}-{ordinal}", kubernetes::name(set)));
    }
    let listed = list(set, &format!("{POD}/volumes")).iter().find(|listed| name_of(listed) == volume)?;
    listed.pointer("/persistentVolumeClaim/claimName")?.as_str().map(str::to_owned)
}

/// The places of one pod: what its server may write to on PVCs, except for the volumes in `without`.
///
/// # Errors
/// If there is none, or one depends on a variable.
pub fn places(set: &Value, container: &str, ordinal: u32, without: &[String]) -> Result<Vec<Place>, String> {
    let (name, mut all) = (kubernetes::name(set), Vec::new());
    for mount in list(server(set, container), "/volumeMounts") {
        let is_left_out = mount.get("readOnly") == Some(&json!(true)) || without.iter().any(|volume| volume == name_of(mount));
        let Some(claim) = claim_of(set, name_of(mount), ordinal).filter(|_| !is_left_out) else { continue };
        if !text(mount, "/subPathExpr").is_empty() {
            return Err(format!(
                "StatefulSet {name} mounts the volume {} with `subPathExpr`, which is not supported",
                name_of(mount)
            ));
        }
        let sub_path = text(mount, "/subPath").trim_matches('/').to_owned();
        all.push(Place { claim, sub_path, mount_path: text(mount, "/mountPath").to_owned() });
    }
    let is_inner = |place: &Place| all.iter().any(|outer| !outer.is(place) && outer.contains(&place.claim, &place.sub_path));
    let mut outermost: Vec<Place> = Vec::new();
    for place in all.iter().filter(|place| !is_inner(place)) {
        if !outermost.iter().any(|other| other.is(place)) {
            outermost.push(place.clone());
        }
    }
    if outermost.is_empty() { Err(format!("the server of StatefulSet {name} keeps its data on no PVC")) } else { Ok(outermost) }
}

/// The places of each pod that the StatefulSet has or had, as far as their PVCs are bound. The first pod comes first.
///
/// # Errors
/// Like [`places`].
pub fn all_places(set: &Value, part: &Part, claims: &[Value], without: &[String]) -> Result<Vec<(u32, Vec<Place>)>, String> {
    let is_usable =
        |claim: &&Value| text(claim, "/status/phase") == "Bound" && text(claim, "/metadata/deletionTimestamp").is_empty();
    let bound: BTreeSet<&str> = claims.iter().filter(is_usable).map(kubernetes::name).collect();
    let mut ordinals: BTreeSet<u32> = bound.iter().filter_map(|claim| claim.rsplit_once('-')?.1.parse().ok()).collect();
    ordinals.remove(&part.ordinals.start);
    let mut all: Vec<(u32, Vec<Place>)> = Vec::new();
    for ordinal in [part.ordinals.start].into_iter().chain(ordinals) {
        let mut own = places(set, &part.container, ordinal, without)?;
        // An ordinary PVC is the same in each pod.
        own.retain(|place| bound.contains(place.claim.as_str()) && all.iter().all(|(_, others)| !others.contains(place)));
        all.extend((!own.is_empty()).then_some((ordinal, own)));
    }
    Ok(all)
}

/// The PVCs that Kubernetes would create for the first pod.
#[must_use]
pub fn new_claims(set: &Value) -> Vec<Value> {
    let claim = |template: &Value| {
        let mut labels = texts(template, "/metadata/labels");
        labels.extend(texts(set, "/spec/selector/matchLabels"));
        let name = claim_of(set, kubernetes::name(template), StatefulSet::of(set).ordinals.start);
        let metadata = json!({"name": name, "labels": labels, "annotations": texts(template, "/metadata/annotations")});
        json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": template.get("spec")})
    };
    list(set, "/spec/volumeClaimTemplates").iter().map(claim).collect()
}

/// The existing PVCs that only the other side of a finished exchange has used, and that nothing uses now.
#[must_use]
pub fn unused_claims<'c>(exchange: &Exchange, claims: &'c [Value], sets: &[Value], pods: &[Value]) -> Vec<&'c Value> {
    let (present, other) = (exchange.side(exchange.present()), exchange.side(exchange.present().other()));
    let footprints: Vec<Footprint> = sets.iter().map(Footprint::of).collect();
    let is_unused = |claim: &&Value| {
        let name = kubernetes::name(claim);
        let is_used = footprints.iter().any(|set| set.uses(name)) || pods.iter().any(|pod| mounts_claim(pod, name));
        other.claims.contains(name) && !present.claims.contains(name) && !is_used
    };
    claims.iter().filter(is_unused).collect()
}

/// Whether a pod that has not ended has this PVC.
#[must_use]
pub fn mounts_claim(pod: &Value, claim: &str) -> bool {
    !["Succeeded", "Failed"].contains(&text(pod, "/status/phase"))
        && list(pod, "/spec/volumes").iter().any(|volume| text(volume, "/persistentVolumeClaim/claimName") == claim)
}
