//! What the controller asks of the scheduler: the backups of the approved policy, and the restore of an empty database.
//!
//! Only a user who may run commands in the pods can write a ledger, which is also who may approve a policy. The scheduler trusts it no further.

use guardian_policy::BackupPlan;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::{EmptyDatabase, Exchange, Rest, State};

/// The key `backup` of the last policy that was in force.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct DeclaredBackups {
    /// What the policy says.
    pub plan: BackupPlan,
    /// Since when it has named this repository, and that has had this source.
    pub since: Timestamp,
    /// The name under which the repository stores this cluster's backups.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

impl State {
    /// Whether the Job that restores an empty database has something to do.
    #[must_use]
    pub fn needs_automatic_restore(&self) -> bool {
        match self.open_exchange() {
            Some(exchange) => exchange.is_own_automatic_restore(),
            None => self.content.empty.as_ref().is_some_and(|empty| empty.wants_restore),
        }
    }

    /// Like [`Self::begin_anew`], but a database that restores itself remembers that it has had data, which may be newer than its backups.
    pub fn begin_after_loss(&mut self) {
        let had_data = self.has_seen_data() || self.content.empty.as_ref().is_some_and(|empty| empty.had_data);
        let restoring = self.declared.as_ref().filter(|declared| had_data && declared.plan.restore_if_empty);
        let empty = restoring.map(|declared| EmptyDatabase { since: declared.since, had_data, ..EmptyDatabase::default() });
        self.begin_anew();
        self.content.empty = empty;
    }

    /// Lets the pods that were created until this time start without data.
    pub fn allow_empty_start(&mut self, until: Timestamp) {
        self.data.empty_start_allowed = Some(until);
        self.content.empty = None;
    }

    /// Stops expecting the backups that a policy has declared.
    pub fn forget_declared_backups(&mut self) {
        self.declared = None;
        self.declines_backups = true;
        self.forget_schedules();
    }
}

impl Exchange {
    /// Whether the scheduler's Job may carry it out. That Job can read the whole repository, so a forged record must not name the
    /// backups of another database.
    #[must_use]
    pub fn is_own_automatic_restore(&self) -> bool {
        self.is_automatic && self.replay.as_ref().is_some_and(|replay| replay.of.is_none())
    }
}
