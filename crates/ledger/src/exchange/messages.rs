//! What `guardian status`, the controller and the commands say about an exchange.

use guardian_objects::quantity::in_units;

use super::{Exchange, ExchangeStage as Stage, SideName};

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
            (Stage::Awaiting, _) if !self.kind().changes_release() => format!("{subject} prepares to stop the pods"),
            (Stage::Awaiting, _) => format!("{subject} waits for the {side} release until {:.0}", self.until),
            (Stage::Parking, _) => format!("{subject} stops the pods"),
            (Stage::Filling, Some(why)) => format!("{subject} has failed, and keeps the pods stopped on the old files ({why})"),
            (Stage::Filling, None) => format!("{subject} keeps the pods stopped, and creates the new data"),
            (Stage::Swapping, _) => format!("{subject} keeps the pods stopped, and puts the {side} files in place"),
            (Stage::Swapped, _) if !self.kind().changes_release() => format!("{subject} has put the {side} files in place"),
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
}

/// How to restore a database that cannot start or cannot be dumped, as a sentence.
#[must_use]
pub fn advice_to_set_aside(namespace: &str, set: &str, backup: &str) -> String {
    format!(
        "If its files are damaged, `guardian restore dump -n {namespace} {set} --backup {backup} --set-aside` keeps them on their volume, \
         and loads the backup into new ones"
    )
}
