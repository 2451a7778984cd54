//! What a simulation reports and counts.

use std::collections::{BTreeMap, BTreeSet};

use guardian_ledger::ReportedWait;
use guardian_lifecycle::{Observed, Pod};
use guardian_policy::{HookKind, reason};
use jiff::Timestamp;

use super::line::{Line, What, millis};

/// What has been reported so far.
#[derive(Default)]
pub(super) struct Transcript {
    pub(super) began: Timestamp,
    pub(super) lines: Vec<Line>,
    /// The current holds.
    pub(super) held: BTreeSet<(reason::WaitReason, String)>,
    /// The last failure of each hook, by pod and hook, unless this hook has succeeded there since.
    pub(super) failed: BTreeMap<(String, String), String>,
    /// Why the last eviction of each pod was refused, as a word and a sentence, unless the pod is gone since.
    pub(super) refused: BTreeMap<String, (String, String)>,
    /// The smallest number of ready pods, and when it was reached first.
    pub(super) least: Option<(usize, Timestamp)>,
    /// Since when all pods have been ready.
    pub(super) whole: Option<Timestamp>,
}

impl Transcript {
    pub(super) fn new(began: Timestamp) -> Self {
        Self { began, ..Self::default() }
    }

    pub(super) fn add(&mut self, now: Timestamp, line: Line) {
        self.lines.push(Line { at_ms: millis(self.began, now), ..line });
    }

    /// Remembers the failure of a hook until it, or one that makes it good, succeeds in the same pod.
    pub(super) fn ended(&mut self, pod: &str, hook: &str, result: Result<(), String>) {
        match result {
            Ok(()) => self.failed.retain(|(of, failed), _| of != pod || !HookKind::makes_good(hook, failed)),
            Err(message) => drop(self.failed.insert((pod.to_owned(), hook.to_owned()), message)),
        }
    }

    /// Counts the pods that are ready.
    pub(super) fn count(&mut self, now: Timestamp, observed: &Observed) {
        let ready = observed.pods.values().filter(|pod| pod.serves()).count();
        if self.least.is_none_or(|(least, _)| ready < least) {
            self.least = Some((ready, now));
        }
        let ordinals = &observed.set.ordinals;
        let all = ordinals.clone().all(|ordinal| observed.pods.get(&ordinal).is_some_and(Pod::serves));
        let is_whole = all && observed.pods.len() == ordinals.len();
        self.whole = if is_whole { self.whole.or(Some(now)) } else { None };
    }

    /// Reports new holds, and those that have ended.
    pub(super) fn hold(&mut self, now: Timestamp, holds: &[ReportedWait]) {
        let held: BTreeSet<_> = holds.iter().map(|held| (held.reason, held.why.clone())).collect();
        let before = std::mem::replace(&mut self.held, held.clone());
        let ended = before.difference(&held).map(|held| (What::Released, held));
        for (what, (reason, why)) in ended.chain(held.difference(&before).map(|held| (What::Hold, held))) {
            self.add(now, Line::of_hold(what, *reason, why.clone()));
        }
    }
}
