//! The one table of which operations may run beside each other on a database.
//!
//! An operation asks in the same write of the ledger that records it, so two commands cannot both pass. That record is its claim, and
//! it stays if the command is killed. Only a shutdown is recorded by the controller, a moment after its command has asked.

use jiff::{SignedDuration, Timestamp};

use crate::State;
use crate::names::SHUTDOWN;

/// The claim of a way out or of a shutdown can outlast its operation, and so it ends by itself. By then, the StatefulSet is excluded from
/// all policies or has no pods, unless a hook of its shutdown still runs.
const LAPSES_AFTER: SignedDuration = SignedDuration::from_mins(10);

/// What a command or the controller is about to begin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// A dump for a backup.
    Backup,
    /// The dump of the data that a restore is about to replace.
    BackupBeforeLoad,
    /// A restore into the running server.
    Load,
    /// A migration, a restore that sets the files aside, or the undo of either.
    Exchange,
    /// `volume replace` deletes a copy of the data.
    ReplaceVolumes,
    /// `shutdown` stops all pods.
    Shutdown,
    /// The controller replaces pods for a changed template.
    Update,
    /// `unguard` and `disable --eject` restart the pods without the guardian's part.
    Leave,
}

/// What the ledger shows of an operation that has not ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Claim {
    Exchange { has_stopped_pods: bool },
    Load,
    FailedLoad,
    Dump,
    Replacement,
    Shutdown,
    Leaving,
}

impl Claim {
    /// A restore is the way out of a failed load, update or replacement, so none of those excludes it.
    const fn excludes(self, next: Operation) -> bool {
        use Operation::{Backup, BackupBeforeLoad, Exchange, Leave, Load, ReplaceVolumes, Shutdown, Update};
        match self {
            Self::Exchange { has_stopped_pods } => has_stopped_pods || !matches!(next, Backup),
            // The controller updates the other pods meanwhile, and waits with the one that loads.
            Self::Load => !matches!(next, Update),
            Self::FailedLoad => matches!(next, Backup | ReplaceVolumes | Leave),
            Self::Dump => matches!(next, Load | Exchange | Leave),
            // The new volume is empty until a hook has filled it.
            Self::Replacement => matches!(next, Leave),
            Self::Shutdown => matches!(next, BackupBeforeLoad | Load | Exchange | ReplaceVolumes | Leave),
            Self::Leaving => matches!(next, BackupBeforeLoad | Load | Exchange | ReplaceVolumes | Shutdown),
        }
    }
}

impl State {
    /// Fails if this operation has to wait for another one.
    ///
    /// # Errors
    /// With a clause that names the other operation, and how it ends.
    pub fn admit(&self, next: Operation, namespace: &str, set: &str, now: Timestamp) -> Result<(), String> {
        let obstacle = self.claims(namespace, set, now).find(|(claim, _)| claim.excludes(next));
        obstacle.map_or(Ok(()), |(_, why)| Err(why))
    }

    fn claims(&self, namespace: &str, set: &str, now: Timestamp) -> impl Iterator<Item = (Claim, String)> {
        let target = format!("-n {namespace} {set}");
        let exchange = self.open_exchange().map(|open| {
            (Claim::Exchange { has_stopped_pods: open.parks() }, format!("{}: {}", open.progress(), open.advice(namespace)))
        });
        let load = self.refuse_running_load().err().map(|why| (Claim::Load, why));
        let failed_load = self.failed_load().map(|load| (Claim::FailedLoad, load.advice(namespace, set)));
        let dump = self.running_dump().map(|dump| {
            (
                Claim::Dump,
                format!("a dump is running in pod {}: try again when it has ended, or stop its Job or command", dump.pod),
            )
        });
        let replacement = self.replacement.as_ref().map(|open| {
            let pod = guardian_objects::names::pod(set, open.ordinal);
            let go_on = format!("`guardian volume replace {target} --pod {pod}` goes on with that");
            (Claim::Replacement, format!("the volumes of pod {pod} are being replaced: {go_on}"))
        });
        let is_recent = |since: Timestamp| now.duration_since(since) < LAPSES_AFTER;
        let runs_hook = self.episodes.values().any(|episode| episode.scenario == SHUTDOWN);
        let shutdown = self.shutdown.as_ref().filter(|shutdown| shutdown.left > 0 && (runs_hook || is_recent(shutdown.asked)));
        let shutdown =
            shutdown.map(|_| (Claim::Shutdown, format!("the database is shutting down: `guardian start {target}` cancels that")));
        let leaving = self.leaving.filter(|since| is_recent(*since));
        let leaving = leaving.map(|_| {
            let ways = format!("`guardian unguard {target}` goes on with that, and `guardian guard {target}` takes it back");
            (Claim::Leaving, format!("the database is leaving the guardian: {ways}"))
        });
        [exchange, load, failed_load, dump, replacement, shutdown, leaving].into_iter().flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Shutdown;

    #[test]
    fn a_shutdown_that_is_over_and_the_claim_of_a_killed_unguard_hold_up_no_restore() {
        let now = Timestamp::UNIX_EPOCH + SignedDuration::from_hours(1);
        let ago = |minutes| now - SignedDuration::from_mins(minutes);
        let shutdown = |left, minutes| State {
            shutdown: Some(Shutdown { left, asked: ago(minutes), ..Shutdown::default() }),
            ..State::default()
        };
        let leaving = |minutes| State { leaving: Some(ago(minutes)), ..State::default() };
        for (state, is_admitted) in
            [(shutdown(1, 9), false), (shutdown(0, 9), true), (shutdown(1, 10), true), (leaving(9), false), (leaving(10), true)]
        {
            assert_eq!(state.admit(Operation::Exchange, "shop", "db", now).is_ok(), is_admitted, "{state:?}");
        }
    }
}
