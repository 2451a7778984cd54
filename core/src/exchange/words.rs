//! What `guardian status`, the controller and the commands say about an exchange.

use crate::backup::inventory::in_units;
use crate::ledger::{Exchange, ExchangeStage as Stage, Toward};

impl Exchange {
    /// `migration`, or `restore to` with its moment.
    #[must_use]
    pub fn noun(&self) -> String {
        self.replay.as_ref().map_or_else(|| "migration".to_owned(), |replay| format!("restore to {}", replay.moment))
    }

    /// A command of `guardian exchange` about it, in backquotes.
    #[must_use]
    pub fn command(&self, action: &str, namespace: &str) -> String {
        format!("`guardian exchange {action} -n {namespace} {}`", self.side(self.present()).primary())
    }

    /// How it stands, as a clause.
    #[must_use]
    pub fn progress(&self) -> String {
        let (noun, side) = (self.noun(), self.toward.as_str());
        let subject = if self.toward == Toward::New { format!("the {noun}") } else { format!("the undoing of the {noun}") };
        match (self.stage, &self.failure) {
            (Stage::Awaiting, _) => format!("{subject} waits for the {side} release until {:.0}", self.until),
            (Stage::Parking, _) => format!("{subject} stops the pods"),
            (Stage::Filling, Some(why)) => format!("{subject} has failed, and keeps the pods stopped on the old files ({why})"),
            (Stage::Filling, None) => format!("{subject} keeps the pods stopped, and creates the new data"),
            (Stage::Swapping, _) => format!("{subject} keeps the pods stopped, and puts the {side} files in place"),
            (Stage::Swapped, _) => format!("{subject} keeps the pods stopped until the {side} release is applied"),
            (Stage::Opening, _) => format!("{subject} starts the pods on the {side} data"),
            (Stage::Done, _) => {
                let other = self.side(self.toward.other());
                let claims = Vec::from_iter(other.claims.iter().map(String::as_str)).join(", ");
                let size = other.bytes.map_or_else(|| "an unknown size".to_owned(), in_units);
                format!("{subject} has set the {} files aside, with {size} on {claims}", self.toward.other().as_str())
            }
        }
    }

    /// The commands that end it, as a clause.
    #[must_use]
    pub fn advice(&self, namespace: &str) -> String {
        let [go_on, undo, discard] = ["continue", "undo", "discard"].map(|action| self.command(action, namespace));
        match (self.is_open() || self.opened.is_none(), self.toward) {
            (true, Toward::New) => format!("{go_on} goes on if its command no longer runs, and {undo} returns to the old data"),
            (true, Toward::Old) => format!("{go_on} goes on if its command no longer runs"),
            (false, Toward::New) => format!("{discard} deletes them, and {undo} returns to them"),
            (false, Toward::Old) => format!("{discard} deletes them, with all writes that only they have"),
        }
    }
}
