//! Readiness that keeps changing (flapping): a pod that is ready at the moment is not necessarily one to rely on.
//!
//! Kubernetes only keeps the time of the last change of the condition `Ready`, so the controller counts the changes, and loses the count when it
//! stops. Changes that each come within [`SETTLED`] of the previous one form a sequence. A pod flaps from the [`MANY`]th change of a sequence on,
//! until nothing has changed for [`SETTLED`]. So it is detected after `(MANY - 1) * SETTLED` = 10 minutes at most, and a single change cannot end
//! the flapping and start it again.
//!
//! If a sequence started before the controller watched, its length is unknown. Such a pod does not count as flapping, but only what must not wait relies
//! on it before it has settled. A new controller learns the time of the last change from `lastTransitionTime`.

use jiff::{SignedDuration, Timestamp};

/// Three times not ready and back. A start is one change. The restart of a container causes two, and two more if its hook makes the pod unready.
pub(crate) const MANY: u32 = 6;

/// Twelve probes in a row at the kubelet's default interval of ten seconds.
pub(crate) const SETTLED: SignedDuration = SignedDuration::from_secs(120);

/// Changes of a pod's readiness, each within two minutes of the previous one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Toggles {
    /// The first known change.
    pub began: Timestamp,
    /// The last change.
    pub last: Timestamp,
    /// Number of known changes.
    pub changes: u32,
    /// Whether the first known change is the first of the sequence.
    pub whole: bool,
}

impl Toggles {
    /// For a pod that is older than the watch, and whose readiness last changed at `since`.
    #[must_use]
    pub const fn unwatched(since: Timestamp) -> Self {
        Self { began: since, last: since, changes: 1, whole: false }
    }

    /// Adds `changes` further changes, of which the last one happened at `at`.
    #[must_use]
    pub fn changed(before: Option<&Self>, changes: u32, at: Timestamp) -> Self {
        match before.filter(|before| !before.is_over(at)) {
            Some(before) => Self { last: at, changes: before.changes.saturating_add(changes), ..before.clone() },
            None => Self { began: at, last: at, changes, whole: true },
        }
    }

    /// Whether nothing has changed for so long that the sequence is over.
    #[must_use]
    pub fn is_over(&self, now: Timestamp) -> bool {
        now >= self.effect()
    }

    /// Whether the pod keeps changing between ready and not ready.
    #[must_use]
    pub fn flaps(&self, now: Timestamp) -> bool {
        self.changes >= MANY && !self.is_over(now)
    }

    pub(crate) fn effect(&self) -> Timestamp {
        self.last.saturating_add(SETTLED).unwrap_or(Timestamp::MAX)
    }
}
