//! When a person can return to the old files, and what is deleted when they give that up.

use guardian_admission::layout::{ANY_ORDINAL, set_layout};
use guardian_ledger::ExchangeKind;
use guardian_ledger::{Exchange, ExchangeStage as Stage, SideName};
use guardian_objects::{Claim, Pod, StatefulSet, named, names};
use guardian_recognition::SetIdentity;
use jiff::Timestamp;

use super::disk::Account;
use super::facts::Facts;
use super::swap::VolumeFiles;
use super::volumes::{Server, VolumeChoices, data_folders};
use crate::exchange::layout::mismatch;
use crate::exchange::steps::{stage_of_return, turned};
use crate::exchange::swap::{first_pod, needs_old_files_of};

/// The exchange after a person has asked for the old data.
///
/// # Errors
/// If the database has that already.
pub fn undone(exchange: &Exchange, now: Timestamp) -> Result<Exchange, String> {
    match (exchange.target, exchange.stage) {
        _ if exchange.is_discarded => Err(format!("the files that the {} has set aside are being deleted", exchange.noun())),
        (SideName::Old, Stage::Done) => Err(format!("the {} is undone already", exchange.noun())),
        (SideName::Old, _) => Ok(exchange.clone()),
        (SideName::New, _) => Ok(turned(exchange, stage_of_return(exchange), now)),
    }
}

/// Whether this is an undo that has yet to stop the new database.
pub fn is_about_to_leave_new_data(exchange: &Exchange) -> bool {
    exchange.target == SideName::Old && exchange.opened.is_some() && exchange.stage == Stage::Awaiting
}

/// Whether an undo stops the running server with the record `next`. Under another name, the rollback itself stops that server.
pub fn stops_serving_new_data(exchange: &Exchange, next: &Exchange, facts: &Facts) -> bool {
    is_about_to_leave_new_data(exchange) && next.parks() && !facts.is_down && exchange.old.primary() == exchange.new.primary()
}

/// Takes the new side as it is now, because its release may have been updated since.
pub fn follow_release(exchange: &mut Exchange, sets: &[StatefulSet]) {
    if exchange.kind().changes_release() && mismatch(exchange, SideName::Old, sets).is_none() {
        return;
    }
    for layout in &mut exchange.new.sets {
        if let Some(set) = named(sets, &layout.name) {
            *layout = set_layout(set, &layout.container);
        }
    }
}

/// Fails if a PVC is gone that the old database cannot do without.
///
/// # Errors
/// With the remedy.
pub fn require_old_claims(exchange: &Exchange, claims: &[Claim]) -> Result<(), String> {
    let pods =
        exchange.old.sets.iter().flat_map(|layout| layout.ordinals.clone().map(|ordinal| names::pod(&layout.name, ordinal)));
    let replicas: Vec<String> =
        pods.filter(|pod| *pod != first_pod(&exchange.old) && !needs_old_files_of(exchange, pod)).collect();
    let mut needed = exchange.old.claims.iter().filter(|claim| !replicas.iter().any(|pod| claim.ends_with(&format!("-{pod}"))));
    match needed.find(|name| !named(claims, name).is_some_and(Claim::is_usable)) {
        Some(gone) => Err(format!("the PVC {gone} with the old files is gone. Restore a backup instead")),
        None => Ok(()),
    }
}

/// Judges a PVC whose files no pod can look at. It fails if the old database needs it, and it was created after the swap.
///
/// # Errors
/// With the remedy.
pub fn require_original_claim(exchange: &Exchange, pod: &str, claim: &Claim) -> Result<(), String> {
    let name = claim.name();
    if exchange.old.claims.contains(name) && needs_old_files_of(exchange, pod) && claim.created() > exchange.opened {
        return Err(format!(
            "the PVC {name} was replaced after the {}, and no pod can look for the old files on it. Restore a backup instead",
            exchange.noun()
        ));
    }
    Ok(())
}

/// Fails if the new chart has closed the top of a volume to the old server's user.
///
/// # Errors
/// With the remedy.
pub fn require_open_to_old_user(exchange: &Exchange, [old, new]: [Server<'_>; 2], volumes: &[VolumeFiles]) -> Result<(), String> {
    let [old_user, new_user] = [old, new].map(|server| server.set.pod_spec().user_of(server.container));
    if old_user == new_user {
        return Ok(());
    }
    let Some(user) = old_user else { return Ok(()) };
    let [old_group, new_group] = [old, new].map(|server| server.set.pod_spec().security_context().fs_group());
    let account = Account { user, groups: old_group.into_iter().chain(new_group).collect() };
    let mut kept = volumes.iter().filter(|volume| exchange.old.claims.contains(&volume.mount.claim));
    let closed = kept.find(|volume| !volume.usage.admits(&account, new_group, old_group));
    let Some(VolumeFiles { pod, mount, .. }) = closed else { return Ok(()) };
    Err(format!(
        "the old server's user {user} could not write to the top of the PVC {}. Run `chmod o+rwx {}` in {pod}, and repeat this command",
        mount.claim, mount.mount_path
    ))
}

/// Notes the size of the files in place, and the PVCs that have other files too.
pub fn note_files_in_place(exchange: &mut Exchange, volumes: &[VolumeFiles]) {
    exchange
        .shared_claims
        .extend(volumes.iter().filter(|volume| has_other_files(volume)).map(|volume| volume.mount.claim.clone()));
    exchange.side_mut(exchange.side_on_volumes()).bytes =
        volumes.iter().map(|volume| volume.usage.used()).reduce(u64::saturating_add);
}

/// Keeps each of these PVCs, unless it has no volume, or `seen` shows that it has only the database's files.
pub fn spare_claims_with_other_files(exchange: &mut Exchange, unused: &[String], seen: &[VolumeFiles], claims: &[Claim]) {
    let has_volume = |claim: &&String| named(claims, claim).is_some_and(Claim::is_usable);
    let may_have_others = |claim: &&String| seen.iter().find(|volume| volume.mount.claim == **claim).is_none_or(has_other_files);
    exchange.shared_claims.extend(unused.iter().filter(has_volume).filter(may_have_others).cloned());
}

/// Notes the existing PVCs that only the new release uses. No pod has shown their files, so they are never deleted.
pub fn note_existing_claims(exchange: &mut Exchange, claims: &[Claim]) {
    let added = exchange.new.claims.difference(&exchange.old.claims);
    exchange.shared_claims.extend(added.filter(|name| named(claims, name).is_some_and(Claim::is_usable)).cloned());
}

/// Version 0.2.0 has also set aside the files on further volumes, which may be the user's. This leaves those volumes out of a
/// deletion, and returns their names.
pub fn spare_further_volumes(exchange: &mut Exchange, server: Server<'_>) -> Vec<String> {
    let choices = VolumeChoices { data: &[], without: &exchange.without };
    if exchange.data_folders.is_some() {
        return Vec::new();
    }
    // If the template does not tell which volume has the data, each may be the user's.
    let folders = data_folders(server, &[], choices).unwrap_or_default();
    let further = server.claim_mounts(ANY_ORDINAL).into_iter().filter(|(_, claim)| !folders.contains_key(claim));
    let mut volumes: Vec<String> = further.map(|(mount, _)| mount.volume().to_owned()).collect();
    for volume in &volumes {
        exchange.shared_claims.extend(server.set.ordinals().filter_map(|ordinal| server.set.claim_of(volume, ordinal)));
    }
    volumes.retain(|volume| !exchange.without.contains(volume));
    exchange.without.extend(volumes.clone());
    volumes
}

/// The PVCs that were created for a migration which was called off before any pod could write to them.
pub fn never_used_claims<'e>(exchange: &'e Exchange, sets: &[StatefulSet]) -> Vec<&'e String> {
    let is_unused = |claim: &&String| exchange.fills == 0 && sets.iter().all(|set| !SetIdentity::of(set).uses(claim));
    exchange.created_claims.iter().filter(is_unused).collect()
}

/// The record with which the deletion of the files that are set aside begins. It closes the way back.
///
/// # Errors
/// If the deletion would fail, so that the way back has to stay open.
pub fn discarding(exchange: &Exchange, volumes: &[VolumeFiles]) -> Result<Exchange, String> {
    for VolumeFiles { mount, usage, .. } in volumes {
        if let Some(entry) = usage.aside.iter().find(|entry| !entry.is_movable) {
            return Err(format!(
                "the user {} may not delete the folder {} that is set aside on the PVC {}",
                usage.account.user, entry.name, mount.claim
            ));
        }
    }
    Ok(Exchange { is_discarded: true, ..exchange.clone() })
}

/// Shells and charts leave small hidden files, which do not count. Of a PVC that is mounted with `subPath`, the rest cannot be seen.
fn has_other_files(volume: &VolumeFiles) -> bool {
    let has_others = volume.usage.others.iter().any(|entry| !entry.name.starts_with('.') || entry.bytes > 1 << 20);
    has_others || !volume.mount.sub_path.is_empty()
}

/// The exchanges whose files a command deletes, oldest first: those of one kind, or all.
///
/// # Errors
/// If one has not ended, or if an undo could afterwards return to files that do not fit the release.
pub fn to_discard<'e>(all: &'e [Exchange], kind: ExchangeKind, namespace: &str) -> Result<Vec<&'e Exchange>, String> {
    let is_meant = |exchange: &&Exchange| exchange.kind() == kind;
    let refusal = |other: &Exchange, advice: String| format!("nothing was deleted, because {}: {advice}", other.progress());
    if let Some(open) = all.iter().find(|exchange| exchange.is_open()) {
        return Err(refusal(open, open.advice(namespace)));
    }
    let meant: Vec<&Exchange> = match kind {
        ExchangeKind::Migration => all.iter().take_while(is_meant).collect(),
        ExchangeKind::Restore => all.iter().filter(is_meant).collect(),
    };
    match all.first() {
        Some(other) if meant.is_empty() => Err(refusal(other, format!("{} deletes those", other.command("discard", namespace)))),
        _ => Ok(meant),
    }
}

/// The existing PVCs that only the other side of a finished exchange has used, and that nothing uses now.
pub fn unused_claims(exchange: &Exchange, claims: &[Claim], sets: &[StatefulSet], pods: &[Pod]) -> Vec<String> {
    let present = exchange.side(exchange.side_on_volumes());
    let other = exchange.side(exchange.side_on_volumes().other());
    let identities: Vec<SetIdentity> = sets.iter().map(SetIdentity::of).collect();
    let is_used = |claim: &str| identities.iter().any(|set| set.uses(claim)) || pods.iter().any(|pod| pod.uses_claim(claim));
    other.claims.difference(&present.claims).filter(|claim| named(claims, claim).is_some() && !is_used(claim)).cloned().collect()
}
