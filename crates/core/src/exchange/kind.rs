//! The two kinds of exchange, and how they differ.

use jiff::Timestamp;

use crate::ledger::{Exchange, SideName};

/// Where the new data of an exchange comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// From a dump of the old data.
    Migration,
    /// From the archive.
    Restore,
}

impl Kind {
    /// The command of `guardian` that begins, continues and undoes it.
    pub const fn command(self) -> &'static str {
        match self {
            Self::Migration => "migrate",
            Self::Restore => "restore",
        }
    }

    /// Whether the user applies another release, so that each side has pod templates of its own.
    pub const fn changes_release(self) -> bool {
        matches!(self, Self::Migration)
    }

    /// Whether the new data is a copy of the old. The old data then has to be trusted, and on the volume of the first pod.
    pub const fn copies_old_data(self) -> bool {
        matches!(self, Self::Migration)
    }
}

/// What a user has asked `guardian restore --replace` for.
#[derive(Clone, Copy, Debug, Default)]
pub struct RestoreRequest<'r> {
    /// The moment, unless a transaction names it.
    pub moment: Option<Timestamp>,
    /// The transaction before whose commit the data ends.
    pub before_transaction: Option<u64>,
    /// Whether the data ends with the log.
    pub to_latest: bool,
    /// `NAMESPACE/SET` of the archive, if that is another StatefulSet.
    pub of: Option<&'r str>,
    /// The installation whose log is restored, or empty.
    pub installation: &'r str,
    /// Whether subscriptions stay enabled.
    pub keeps_subscriptions: bool,
}

impl Exchange {
    /// Whether it is a migration or a restore.
    pub const fn kind(&self) -> Kind {
        if self.replay.is_some() { Kind::Restore } else { Kind::Migration }
    }

    /// Whether a request repeats the one with which this unfinished restore has begun.
    pub fn is_repeated_by(&self, request: &RestoreRequest<'_>) -> bool {
        let Some(replay) = self.replay.as_ref().filter(|_| self.is_open() && self.target == SideName::New) else { return false };
        let is_same_target = match request.before_transaction {
            Some(id) => self.before_transaction == Some(id),
            None if request.to_latest => self.to_latest,
            None => request.moment == Some(replay.moment),
        };
        let is_same_archive = replay.of.as_deref() == request.of && replay.installation == request.installation;
        is_same_target && is_same_archive && replay.keeps_subscriptions == request.keeps_subscriptions
    }
}
