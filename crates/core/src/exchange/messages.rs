//! What `guardian status`, the controller and the commands say about an exchange.

use std::collections::BTreeMap;

use guardian_objects::StatefulSet;

use super::disk::{Entry, FOLDER};
use super::swap::VolumeFiles;
use super::top_of_volume::note_about_listed_folder;
use super::volumes::Server;
use crate::backup::inventory::in_units;
use crate::ledger::{Exchange, ExchangeStage as Stage, SideName};

/// How many files a message names.
const NAMED: usize = 40;

impl Exchange {
    /// `migration`, `restore to` with its moment, or `restore of backup` with its ID.
    #[must_use]
    pub fn noun(&self) -> String {
        match (&self.backup, &self.replay) {
            (Some(backup), _) => format!("restore of backup {:.8}", backup.id),
            (None, Some(replay)) => format!("restore to {}", replay.moment),
            (None, None) => "migration".to_owned(),
        }
    }

    /// Which data the database has after the exchange has ended, in sentences.
    #[must_use]
    pub fn outcome(&self, namespace: &str) -> String {
        let noun = self.noun();
        let state = if self.returns_to_damaged_files() {
            "The old files are back in place, and `guardian status` shows whether the server starts on them".to_owned()
        } else {
            format!("The database runs on its {} data", self.target.as_str())
        };
        match (self.target, self.opened) {
            (SideName::Old, None) if self.returns_to_damaged_files() => format!("The {noun} was not carried out. {state}"),
            (SideName::Old, None) => format!("The {noun} was not carried out, and the database runs on its old data"),
            _ => format!("{state}. Note that {}: {}", self.progress(), self.advice(namespace)),
        }
    }

    /// The command that continues, undoes or discards it, in backquotes.
    #[must_use]
    pub fn command(&self, action: &str, namespace: &str) -> String {
        format!("`guardian {} {action} -n {namespace} {}`", self.kind().command(), self.side(self.side_on_volumes()).primary())
    }

    /// How it stands, as a clause.
    #[must_use]
    pub fn progress(&self) -> String {
        let noun = self.noun();
        let side = self.target.as_str();
        let subject = if self.target == SideName::New { format!("the {noun}") } else { format!("the undoing of the {noun}") };
        match (self.stage, &self.failure) {
            (Stage::Awaiting, _) => format!("{subject} waits for the {side} release until {:.0}", self.until),
            (Stage::Parking, _) => format!("{subject} stops the pods"),
            (Stage::Filling, Some(why)) => format!("{subject} has failed, and keeps the pods stopped on the old files ({why})"),
            (Stage::Filling, None) => format!("{subject} keeps the pods stopped, and creates the new data"),
            (Stage::Swapping, _) => format!("{subject} keeps the pods stopped, and puts the {side} files in place"),
            (Stage::Swapped, _) => format!("{subject} keeps the pods stopped until the {side} release is applied"),
            (Stage::Opening, _) => format!("{subject} starts the pods on the {side} data"),
            (Stage::Done, _) if self.keeps_copy => {
                format!("the {noun} has failed, and left an incomplete copy of the data on the volume")
            }
            (Stage::Done, _) => {
                let other = self.side(self.target.other());
                let claims = Vec::from_iter(other.claims.iter().map(String::as_str)).join(", ");
                let size = other.bytes.map_or_else(|| "an unknown size".to_owned(), in_units);
                let image = other.sets.first().map_or("", |layout| layout.image());
                format!(
                    "{subject} has set the {} files aside at {:.0} ({image}, {size} on {claims})",
                    self.target.other().as_str(),
                    self.since
                )
            }
        }
    }

    /// The commands that end it, as a clause.
    #[must_use]
    pub fn advice(&self, namespace: &str) -> String {
        let [go_on, undo, discard] = ["continue", "undo", "discard"].map(|action| self.command(action, namespace));
        match (self.is_open() || self.opened.is_none(), self.target) {
            _ if self.keeps_copy && self.stage == Stage::Done => format!("{go_on} removes it"),
            (true, SideName::New) => format!("{go_on} goes on if its command no longer runs, and {undo} returns to the old data"),
            (true, SideName::Old) => format!("{go_on} goes on if its command no longer runs"),
            (false, _) if self.is_discarded => format!("their deletion has begun, and {discard} ends it"),
            (false, SideName::New) => format!("{discard} deletes them, and {undo} returns to them"),
            (false, SideName::Old) => format!("{discard} deletes them, with all writes that only they have"),
        }
    }

    /// What `discard` deletes, in sentences. `unused` has the PVCs that only those files have used.
    pub fn deletions(&self, volumes: &[VolumeFiles], unused: &[String], on_unused: &[VolumeFiles]) -> Vec<String> {
        let mut lines = vec![format!("Note that {}.", self.progress())];
        lines.extend(volumes.iter().map(|VolumeFiles { mount, usage, .. }| {
            format!(
                "The folder {FOLDER}/{} on the PVC {} will be deleted. It has {}.",
                self.id,
                mount.claim,
                listed(&usage.aside)
            )
        }));
        lines.extend(unused.iter().map(|claim| if self.shared_claims.contains(claim) {
            format!("The PVC {claim} is kept, because it may have other files than the database's. Delete it when you need none of them.")
        } else {
            let volume = on_unused.iter().find(|volume| volume.mount.claim == *claim);
            format!("The PVC {claim} will be deleted. It has {}.", listed(volume.map_or(&[], |volume| &volume.usage.data)))
        }));
        let aside = volumes.iter().map(|volume| (&volume.mount.claim, &volume.usage.dumps_aside));
        let whole = on_unused.iter().map(|volume| (&volume.mount.claim, &volume.usage.dumps));
        let deleted = aside.chain(whole.filter(|(claim, _)| !self.shared_claims.contains(*claim)));
        lines.extend(deleted.filter(|(_, dumps)| !dumps.is_empty()).map(|(claim, dumps)| {
            format!("Warning: on the PVC {claim}, that includes files that may be yours: {}.", listed(dumps))
        }));
        if self.target == SideName::Old || !self.kind().copies_old_data() {
            lines.push("Those files have writes that the running database lacks.".to_owned());
        }
        lines
    }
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
