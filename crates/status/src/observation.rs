//! Decides what the absence of a problem means. A problem ends only if something shows that it has.

use guardian_lifecycle::capacity::Shortage;
use guardian_policy::reason::WaitReason;
use jiff::Timestamp;

use super::set::SetSummary;
use crate::notification::{Absence, Observed};
use crate::problem::{Kind, Problem};

/// The problems of a StatefulSet at one moment.
pub struct Observation<'s> {
    set: &'s SetSummary,
    problems: Vec<Problem>,
}

impl SetSummary {
    /// What the notifications get. It is `None` for a trial copy, and for a StatefulSet without a policy whose data is not in doubt.
    #[must_use]
    pub fn observe(&self, now: Timestamp) -> Option<Observation<'_>> {
        self.is_watched().then(|| Observation { set: self, problems: self.problems(now) })
    }

    pub(super) fn is_watched(&self) -> bool {
        !self.is_trial_copy && (self.policy().is_some() || !self.problems_of_data().is_empty())
    }
}

impl Observation<'_> {
    fn has(&self, kind: &Kind) -> bool {
        self.problems.iter().any(|problem| problem.kind == *kind && problem.is_open())
    }

    /// Whether this pod is ready, or any pod if none is named. A pod that a scale-in has removed has no problem either.
    fn serves(&self, pod: Option<&str>) -> bool {
        let is_removed = pod.is_some_and(|pod| self.set.wanted_pods().all(|wanted| wanted != pod));
        let mut candidates = self.set.pods.iter().filter(|candidate| pod.is_none_or(|pod| candidate.name == pod));
        is_removed || candidates.any(|candidate| candidate.ready && !candidate.stopping)
    }
}

impl Observed for Observation<'_> {
    fn name(&self) -> String {
        format!("{}/{}", self.set.namespace.name, self.set.name())
    }

    fn command(&self) -> String {
        format!("guardian status -n {} {}", self.set.namespace.name, self.set.name())
    }

    fn problems(&self) -> &[Problem] {
        &self.problems
    }

    fn absence(&self, kind: &Kind, pod: Option<&str>, since: Timestamp) -> Absence {
        if !self.set.is_measured() && *kind != Kind::DataInDoubt {
            return Absence::Vanished;
        }
        if is_only_in_ledger(kind)
            && self.set.ledger_error().is_none()
            && self.set.ledger().is_none_or(|ledger| ledger.created > Some(since))
        {
            return Absence::Forgotten;
        }
        if let Some(worse) = replacements(kind).into_iter().find(|worse| self.has(worse)) {
            return Absence::ReplacedBy(worse);
        }
        // The controller reports no other hold while a person holds the StatefulSet.
        let is_paused = matches!(kind, Kind::Wait(_) | Kind::CheckFails) && self.set.hold().is_some();
        if is_paused || self.set.ledger_error().is_some() {
            Absence::NotObserved
        } else if !needs_running_pod(kind) {
            Absence::Ended
        } else if self.set.is_scaled_to_zero() {
            Absence::ShutDown
        } else if self.serves(pod) {
            Absence::Ended
        } else {
            Absence::NotObserved
        }
    }
}

/// The problems that take the place of this one, or keep it from being checked.
fn replacements(kind: &Kind) -> Vec<Kind> {
    match kind {
        Kind::Shortage(Shortage::VolumeFilling | Shortage::Inodes) => vec![Kind::Shortage(Shortage::VolumeFull)],
        Kind::Shortage(Shortage::Memory) => vec![Kind::KilledForMemory],
        Kind::Wait(WaitReason::NoWrites) => vec![Kind::Wait(WaitReason::LoginFailed), Kind::Failover],
        Kind::Wait(WaitReason::LoginFailed) => vec![Kind::Wait(WaitReason::NoWrites)],
        Kind::Failover => vec![Kind::Wait(WaitReason::NoFailover)],
        Kind::DataInDoubt => vec![Kind::DataInDoubt],
        Kind::HookFailed => vec![Kind::TaskInterrupted],
        _ => Vec::new(),
    }
}

/// Whether nothing finds a problem again after its ledger has been deleted.
const fn is_only_in_ledger(kind: &Kind) -> bool {
    matches!(kind, Kind::DataInDoubt | Kind::BackupFailed | Kind::BackupOverdue | Kind::RepositoryDamaged | Kind::TaskInterrupted)
}

/// Whether the evidence of a problem disappears with its pod.
const fn needs_running_pod(kind: &Kind) -> bool {
    matches!(
        kind,
        Kind::PodStuck
            | Kind::PodMissing
            | Kind::PodShed
            | Kind::KilledForMemory
            | Kind::CrashedOnFullVolume
            | Kind::NoServerStarts
            | Kind::RoleVacant
            | Kind::HookFailed
            | Kind::CheckFails
            | Kind::Failover
            | Kind::Shortage(_)
            | Kind::Wait(
                WaitReason::NoWrites
                    | WaitReason::LoginFailed
                    | WaitReason::NoFailover
                    | WaitReason::RoleMissing
                    | WaitReason::HookFailed
                    | WaitReason::PodPending
            )
    )
}
