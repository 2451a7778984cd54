//! Whether the volumes and the quotas have room for an exchange.

use std::collections::BTreeMap;
use std::ops::Deref;

use guardian_ledger::Exchange;
use guardian_objects::quantity::{self, in_units};
use guardian_objects::{Amounts, Claim, NamespaceLimits, Object, Pod, named, names};
use serde_json::json;

use super::migration::Room;
use super::swap::VolumeFiles;
use super::volumes::Server;
use crate::exchange::volumes::first_data_mounts;

const GIBIBYTE: u64 = 1 << 30;

/// The data may grow a little until the pause, and a file system needs some room for itself.
const fn with_margin(bytes: u64) -> u64 {
    bytes.saturating_add(bytes / 20)
}

/// Fails unless this PVC, which has so many bytes free, can take the `needed` ones.
///
/// # Errors
/// With the size to which it has to grow.
pub fn require_room(claim: &Claim, free: u64, needed: u64, namespace: &str) -> Result<(), String> {
    let needed = with_margin(needed);
    let Some(lacking) = needed.checked_sub(free).filter(|lacking| *lacking > 0) else { return Ok(()) };
    let name = claim.name();
    let size = quantity::size(claim.requested_bytes().saturating_add(with_margin(lacking)).next_multiple_of(GIBIBYTE));
    let patch = json!({"spec": {"resources": {"requests": {"storage": size}}}});
    let remedy = match claim.uid() {
        "" => format!("Give it {size} in the new release"),
        _ => format!("Enlarge it to {size} first: `kubectl patch pvc -n {namespace} {name} -p '{patch}'`"),
    };
    Err(format!(
        "the PVC {name} has {} free, and needs {}, because no old file is deleted. {remedy}",
        in_units(free),
        in_units(needed)
    ))
}

/// A dump that does not fit on the database's volume.
#[derive(Clone, Debug)]
pub struct Spill {
    /// The manifest of a temporary PVC for it.
    pub claim: Claim,
    /// What the database's volume lacks, with the size to which it would have to grow.
    pub lack: String,
}

/// Checks that the files on each volume can be swapped, and that the new ones fit beside them. `claims` also has the PVCs that the
/// new release adds.
///
/// # Errors
/// With the remedy.
pub fn plan_room(
    exchange: &Exchange,
    new: Server<'_>,
    room: Room,
    found: &[VolumeFiles],
    claims: &[Claim],
    namespace: &str,
) -> Result<Option<Spill>, String> {
    let data = room.new_data.unwrap_or_default();
    let dump = room.dump.unwrap_or_default();
    let with_dump = first_data_mounts(exchange, new).into_iter().next().map(|mount| mount.claim);
    let mut spill = None;
    for name in &exchange.new.claims {
        let claim = named(claims, name)
            .ok_or_else(|| format!("the new release mounts the PVC {name}, which neither it nor the namespace has"))?;
        let volume = found.iter().find(|volume| volume.mount.claim == *name);
        volume.map_or(Ok(()), |volume| volume.usage.require_movable(&volume.mount))?;
        let free = volume.map_or(claim.requested_bytes() / 20 * 19, |volume| volume.usage.free);
        let whole = if with_dump.as_ref() == Some(name) { data.saturating_add(dump) } else { data };
        if let Err(lack) = require_room(claim, free, whole, namespace) {
            if with_margin(data) > free {
                return Err(lack);
            }
            spill = Some(Spill { claim: dump_claim(&exchange.id, claim, dump), lack });
        }
    }
    Ok(spill)
}

/// A temporary PVC for a dump of this size, with the class of the database's PVC.
fn dump_claim(id: &str, like: &Claim, dump: u64) -> Claim {
    let size = with_margin(with_margin(dump)).next_multiple_of(GIBIBYTE).min(like.requested_bytes().max(dump.saturating_mul(2)));
    Claim::from_json(json!({
        "apiVersion": "v1", "kind": "PersistentVolumeClaim",
        "metadata": {
            "name": format!("guardian-{id}-dump"), "labels": {(names::EXCHANGE): id}, "annotations": {(names::ALLOW_DELETION): "true"},
        },
        "spec": {
            "accessModes": ["ReadWriteOnce"], "storageClassName": like.class().filter(|class| !class.is_empty()),
            "resources": {"requests": {"storage": quantity::size(size)}},
        },
    }))
}

/// All that an exchange creates, by the time at which it exists.
#[derive(Clone, Debug, Default)]
pub struct Demand {
    /// The Secrets, ConfigMaps and PVCs that are added.
    pub objects: Vec<Object>,
    /// The pods that stand beside the running database, and stay until the pause ends.
    pub placeholders: Vec<Pod>,
    /// The pods of the database that stop.
    pub stopped: Vec<Pod>,
    /// The pods of the pause. Each group ends before the next one starts.
    pub workers: Vec<Vec<Pod>>,
    /// The pods of the database afterwards.
    pub started: Vec<Pod>,
}

impl Demand {
    /// Fails if a quota would refuse anything of it.
    ///
    /// # Errors
    /// With the values that the quotas need.
    pub fn require_quota(&self, limits: &NamespaceLimits) -> Result<(), String> {
        let stopped = as_objects(&self.stopped);
        let added_first: Vec<&Object> = self.objects.iter().chain(as_objects(&self.placeholders)).collect();
        let before = limits.exceeded(&added_first, &[], &[]);
        let during = |workers: &Vec<Pod>| limits.exceeded(&as_objects(workers.iter().chain(&self.placeholders)), &stopped, &[]);
        let after = limits.exceeded(&as_objects(&self.started), &[], &stopped);
        let mut needed: BTreeMap<String, Amounts> = BTreeMap::new();
        for ((quota, name), amount) in self.workers.iter().flat_map(during).chain(before).chain(after) {
            let most = needed.entry(quota).or_default().0.entry(name).or_default();
            *most = amount.max(*most);
        }
        let describe = |(quota, amounts): (String, Amounts)| {
            let values: Vec<String> =
                amounts.0.iter().map(|(name, amount)| format!("{name}={}", Amounts::written(name, *amount))).collect();
            format!("the ResourceQuota {quota} to {}", values.join(", "))
        };
        let raised: Vec<String> = needed.into_iter().map(describe).collect();
        if raised.is_empty() { Ok(()) } else { Err(format!("the quota has too little room. Raise {}", raised.join(", and "))) }
    }
}

fn as_objects<'p>(pods: impl IntoIterator<Item = &'p Pod>) -> Vec<&'p Object> {
    pods.into_iter().map(Deref::deref).collect()
}
