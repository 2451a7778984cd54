//! The two kinds of exchange, and how they differ.

use jiff::Timestamp;

use crate::{Exchange, Replay, SideName};

/// Where the new data of an exchange comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExchangeKind {
    /// From a dump of the old data.
    Migration,
    /// From the archive, or from a stored dump.
    Restore,
}

impl ExchangeKind {
    /// The command of `guardian` that begins, continues and undoes it.
    pub const fn command(self) -> &'static str {
        match self {
            Self::Migration => "migrate",
            Self::Restore => "restore",
        }
    }

    /// What a user calls it.
    pub const fn noun(self) -> &'static str {
        match self {
            Self::Migration => "migration",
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

/// What a user has asked `guardian restore time --replace` for.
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
    pub const fn kind(&self) -> ExchangeKind {
        if self.replay.is_some() { ExchangeKind::Restore } else { ExchangeKind::Migration }
    }

    fn unfinished_restore(&self) -> Option<&Replay> {
        self.replay.as_ref().filter(|_| self.is_open() && self.target == SideName::New)
    }

    /// Whether this is the unfinished restore of a dump of the StatefulSet `of`, whose ID begins with `id`.
    pub fn restores_dump(&self, id: &str, of: Option<&str>) -> bool {
        let has_id = self.backup.as_ref().is_some_and(|backup| backup.id.starts_with(id));
        has_id && self.unfinished_restore().is_some_and(|replay| replay.of.as_deref() == of)
    }

    /// Whether the restore of a dump is undone. Its old files may be damaged, so nobody waits for a server to start on them.
    pub fn returns_to_damaged_files(&self) -> bool {
        self.backup.is_some() && self.target == SideName::Old
    }

    /// Whether a request repeats the one with which this unfinished restore has begun.
    pub fn is_repeated_by(&self, request: &RestoreRequest<'_>) -> bool {
        let Some(replay) = self.unfinished_restore().filter(|_| self.backup.is_none()) else { return false };
        let is_same_target = match request.before_transaction {
            Some(id) => self.before_transaction == Some(id),
            None if request.to_latest => self.to_latest,
            None => request.moment == Some(replay.moment),
        };
        let is_same_archive = replay.of.as_deref() == request.of && replay.installation == request.installation;
        is_same_target && is_same_archive && replay.keeps_subscriptions == request.keeps_subscriptions
    }
}
