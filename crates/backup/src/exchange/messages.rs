//! What the commands say about the files and PVCs of an exchange.

use std::collections::BTreeMap;

use guardian_ledger::{Exchange, SideName};
use guardian_objects::StatefulSet;
use guardian_objects::quantity::in_units;

use super::disk::{Entry, FOLDER};
use super::swap::VolumeFiles;
use super::top_of_volume::note_about_listed_folder;
use super::volumes::Server;

/// How many files a message names.
const NAMED: usize = 40;

/// What `discard` deletes, in sentences. `unused` has the PVCs that only those files have used.
pub fn deletions(exchange: &Exchange, volumes: &[VolumeFiles], unused: &[String], on_unused: &[VolumeFiles]) -> Vec<String> {
    let mut lines = vec![format!("Note that {}.", exchange.progress())];
    lines.extend(volumes.iter().map(|VolumeFiles { mount, usage, .. }| {
        format!(
            "The folder {FOLDER}/{} on the PVC {} will be deleted. It has {}.",
            exchange.id,
            mount.claim,
            listed(&usage.aside)
        )
    }));
    lines.extend(unused.iter().map(|claim| if exchange.shared_claims.contains(claim) {
        format!("The PVC {claim} is kept, because it may have other files than the database's. Delete it when you need none of them.")
    } else {
        let volume = on_unused.iter().find(|volume| volume.mount.claim == *claim);
        format!("The PVC {claim} will be deleted. It has {}.", listed(volume.map_or(&[], |volume| &volume.usage.data)))
    }));
    let aside = volumes.iter().map(|volume| (&volume.mount.claim, &volume.usage.dumps_aside));
    let whole = on_unused.iter().map(|volume| (&volume.mount.claim, &volume.usage.dumps));
    let deleted = aside.chain(whole.filter(|(claim, _)| !exchange.shared_claims.contains(*claim)));
    lines.extend(
        deleted.filter(|(_, dumps)| !dumps.is_empty()).map(|(claim, dumps)| {
            format!("Warning: on the PVC {claim}, that includes files that may be yours: {}.", listed(dumps))
        }),
    );
    if exchange.target == SideName::Old || !exchange.kind().copies_old_data() {
        lines.push("Those files have writes that the running database lacks.".to_owned());
    }
    lines
}

fn listed(entries: &[Entry]) -> String {
    let mut largest_first = Vec::from_iter(entries);
    largest_first.sort_by_key(|entry| std::cmp::Reverse(entry.bytes));
    let mut names: Vec<String> =
        largest_first.iter().take(NAMED).map(|entry| format!("{} ({})", entry.name, in_units(entry.bytes))).collect();
    names.extend((entries.len() > NAMED).then(|| format!("and {} more", entries.len() - NAMED)));
    if names.is_empty() { "no files".to_owned() } else { names.join(", ") }
}

/// A sentence for each PVC that a server can write to, about what happens to it. `volumes` has what the running pods have shown.
pub fn volume_plan(exchange: &Exchange, old: &[Server<'_>], new: &[Server<'_>], volumes: &[VolumeFiles]) -> Vec<String> {
    let claims_of = |servers: &[Server<'_>]| -> Vec<String> {
        let mounts = servers.iter().flat_map(|server| server.set.ordinals().flat_map(|ordinal| server.claim_mounts(ordinal)));
        mounts.map(|(_, claim)| claim).collect()
    };
    let of_new = claims_of(new);
    let swapped = |claim: &String| {
        let Some(VolumeFiles { usage, .. }) = volumes.iter().find(|volume| volume.mount.claim == *claim) else {
            return "gets the new data. The database's old files are set aside".to_owned();
        };
        let others = if usage.others.is_empty() { String::new() } else { format!(". Left alone: {}", listed(&usage.others)) };
        let dumps = if usage.dumps.is_empty() { String::new() } else { format!(", including {}", listed(&usage.dumps)) };
        format!("gets the new data. Set aside: {}{dumps}{others}", listed(&usage.data))
    };
    let fate = |claim: &String| match (exchange.old.claims.contains(claim), exchange.new.claims.contains(claim)) {
        (true, true) => swapped(claim),
        (true, false) => "keeps the old data".to_owned(),
        (false, true) if exchange.shared_claims.contains(claim) => {
            "exists already, and gets the new data. Any files in the new server's folders there are set aside".to_owned()
        }
        (false, true) => "gets the new data".to_owned(),
        (false, false) if of_new.contains(claim) => "has no data of the database, and is left alone".to_owned(),
        (false, false) => "is left alone, and the new release does not mount it".to_owned(),
    };
    let mut fates: BTreeMap<String, String> =
        claims_of(old).iter().chain(&of_new).map(|claim| (claim.clone(), fate(claim))).collect();
    fates.extend(exchange.dump_claim.clone().map(|claim| (claim, "holds the dump, and is deleted afterwards".to_owned())));
    let sentences = fates.into_iter().map(|(claim, fate)| format!("The PVC {claim} {fate}."));
    sentences.chain(note_about_listed_folder(volumes)).collect()
}

/// How to apply a version of a StatefulSet that Kubernetes would refuse as an update, if it would.
pub fn recreation_steps(stored: &StatefulSet, wanted: &StatefulSet) -> Option<String> {
    let fields = stored.fixed_fields_changed_in(wanted).join(" and ");
    let delete = format!("kubectl delete statefulset -n {} {} --cascade=orphan", stored.namespace(), stored.name());
    (!fields.is_empty()).then(|| format!(
        "StatefulSet {} has to be recreated, because Kubernetes refuses to change its {fields}. `{delete}` keeps its pods and PVCs. \
         With Helm or kubectl, run that just before you apply the release. With Git, turn automatic syncs off, merge, run that, and sync.",
        stored.name()
    ))
}
