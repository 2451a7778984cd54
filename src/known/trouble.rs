//! One thing that is wrong with a StatefulSet.

use jiff::SignedDuration;

pub(crate) struct Trouble {
    /// The last part of the ID of its notification.
    pub(super) kind: String,
    /// What `status` says.
    pub(crate) text: String,
    /// What a notification says. It has no output of a script, and no line of a log.
    pub(super) summary: String,
    /// How long it has to last before it is posted.
    pub(super) patience: SignedDuration,
}

impl Trouble {
    /// A trouble that is posted at once, with all of its text.
    pub(super) fn new(kind: &str, text: String) -> Self {
        Self { kind: kind.to_owned(), summary: text.clone(), text, patience: SignedDuration::ZERO }
    }

    pub(super) fn with_summary(self, summary: &str) -> Self {
        Self { summary: summary.to_owned(), ..self }
    }

    pub(super) fn after(self, patience: SignedDuration) -> Self {
        Self { patience, ..self }
    }
}
