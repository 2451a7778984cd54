//! Which files a swap moves, and what it requires of the volumes before it moves any.

use guardian_ledger::{Exchange, Side, SideName};
use guardian_objects::names;

use super::disk::{DiskUsage, FOLDER, VolumeStep};
use super::volumes::DataMount;

/// What has to happen on the volumes, so that they have the files of an exchange's target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Swap {
    /// Run these steps on the volumes of all pods, each as the user of its side.
    Rename(Vec<(VolumeStep, SideName)>),
    /// The old files have never moved, and the first pod's volume may have an unfinished copy.
    RemoveCopy,
    /// Nothing was written.
    Nothing,
}

/// What one mount has of the files in question.
#[derive(Clone, Debug)]
pub struct VolumeFiles {
    /// The pod of the database to which it belongs.
    pub pod: String,
    /// The mount.
    pub mount: DataMount,
    /// What was found there.
    pub usage: DiskUsage,
}

/// The steps that delete the files of a side, and then the folder of the exchange.
pub const fn removal(side: SideName) -> [(VolumeStep, SideName); 2] {
    [(VolumeStep::Remove, side), (VolumeStep::RemoveFolder, side.other())]
}

/// The name of the first pod of the StatefulSet with the primary.
pub fn first_pod(side: &Side) -> String {
    side.sets.first().map(|layout| names::pod(&layout.name, layout.ordinals.start)).unwrap_or_default()
}

/// Whether a pod with this name belongs to a StatefulSet that takes part.
pub fn has_pod(exchange: &Exchange, name: &str) -> bool {
    names::set_and_ordinal(name).is_some_and(|(set, _)| exchange.sets().contains(set))
}

/// Plans the swap.
pub fn next_swap(exchange: &Exchange) -> Swap {
    if exchange.target == SideName::Old && !exchange.has_renamed {
        return if exchange.fills > 0 { Swap::RemoveCopy } else { Swap::Nothing };
    }
    let mut steps = vec![(VolumeStep::SetAside, exchange.target.other()), (VolumeStep::PutInPlace, exchange.target)];
    // No client has seen the new data, so it is only a copy.
    if exchange.target == SideName::Old && exchange.opened.is_none() {
        steps.extend(removal(SideName::New));
    }
    Swap::Rename(steps)
}

/// The record with which the renames begin. `volumes` has what all volumes have of the target's files.
///
/// # Errors
/// If the database could not run on those files.
pub fn renaming(exchange: &Exchange, volumes: &[VolumeFiles]) -> Result<Exchange, String> {
    let mut next = Exchange { has_renamed: true, ..exchange.clone() };
    if exchange.target == SideName::Old {
        require_old_files(exchange, volumes)?;
        next.emptied_claims
            .extend(volumes.iter().filter(|volume| !volume.usage.has_side).map(|volume| volume.mount.claim.clone()));
        return Ok(next);
    }
    let of_first: Vec<_> = volumes.iter().filter(|volume| volume.pod == first_pod(&exchange.new)).collect();
    let has_new_files = !of_first.is_empty() && of_first.iter().all(|volume| volume.usage.has_side);
    if has_new_files { Ok(next) } else { Err("the PVC with the new data is gone".to_owned()) }
}

/// Fails unless the old database can start again. A replica whose volume was replaced copies the data anew.
///
/// # Errors
/// With the remedy.
pub fn require_old_files(exchange: &Exchange, volumes: &[VolumeFiles]) -> Result<(), String> {
    for VolumeFiles { pod, mount, usage } in volumes.iter().filter(|volume| exchange.old.claims.contains(&volume.mount.claim)) {
        let claim = &mount.claim;
        if !usage.has_side && needs_old_files_of(exchange, pod) {
            return Err(format!(
                "the old files of {pod} are not on the PVC {claim} any more, which may have been replaced. Restore a backup instead"
            ));
        }
        if let Some(owner) = usage.former_owner {
            return Err(format!(
                "the old files on the PVC {claim} have got another owner, probably from a `chown -R` of the new chart, so the old server \
                 could not open them. As root, in a pod that mounts this PVC like {pod}, run `chown -R {owner} {}/{FOLDER}/{}/old`. \
                 Then repeat this command",
                mount.mount_path, exchange.id
            ));
        }
    }
    Ok(())
}

/// Whether a pod may have had writes that no other has.
pub(super) fn needs_old_files_of(exchange: &Exchange, pod: &str) -> bool {
    let may_have_been_primary = match &exchange.old_primary {
        Some(primary) => primary == pod,
        None => {
            !exchange.kind().copies_old_data()
                && names::set_and_ordinal(pod).is_some_and(|(set, _)| set == exchange.old.primary())
        }
    };
    may_have_been_primary || pod == first_pod(&exchange.new)
}
