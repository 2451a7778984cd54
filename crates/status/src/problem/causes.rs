//! Decides which problem explains which other one, so that one incident makes one entry.

use guardian_lifecycle::capacity::Shortage;
use guardian_policy::reason::WaitReason;

use super::{Kind, Problem};

const FULL: &str = Shortage::VolumeFull.rule();
const FILLING: &str = Shortage::VolumeFilling.rule();
const CONNECTIONS: &str = "connections-running-out";
const PASSWORD: &str = guardian_policy::finding::PASSWORD_REJECTED;

/// The findings that only say more about a volume with little room.
const ABOUT_DISK_SPACE: [&str; 8] = [
    "volume-contents",
    "slot-holds-wal",
    "binary-logs-fill-volume",
    "orphaned-file",
    "subscription-writes",
    "wal-not-kept",
    "no-room-for-snapshot",
    "save-fails",
];

/// The kinds that can explain this one, the most likely first. No kind explains itself, also not through others.
fn possible_causes(effect: &Kind) -> Vec<Kind> {
    let named = |names: &[&str]| Vec::from_iter(names.iter().map(|name| Kind::named(name)));
    let crashes = || vec![Kind::CrashedOnFullVolume, Kind::KilledForMemory, Kind::NoServerStarts];
    match effect {
        Kind::Finding(rule) if ABOUT_DISK_SPACE.contains(&rule.as_str()) => named(&[FULL, FILLING]),
        Kind::Wait(WaitReason::VolumeCannotGrow | WaitReason::VolumeGrowing) => named(&[FULL, FILLING]),
        Kind::CrashedOnFullVolume | Kind::ReserveUnattended => named(&[FULL]),
        Kind::Shortage(Shortage::Memory) => vec![Kind::KilledForMemory],
        Kind::PodStuck => [vec![Kind::Wait(WaitReason::EmptyPrimary)], crashes()].concat(),
        Kind::PodMissing | Kind::HookFailed | Kind::Wait(WaitReason::PodPending | WaitReason::RoleUnknown) => {
            vec![Kind::PodStuck]
        }
        Kind::Wait(WaitReason::HookFailed) => vec![Kind::HookFailed],
        Kind::Wait(WaitReason::NoWrites) => {
            let outages = vec![Kind::Failover, Kind::Wait(WaitReason::NoFailover), Kind::PodStuck, Kind::RoleVacant];
            [named(&[FULL, "save-fails"]), outages].concat()
        }
        Kind::RoleVacant | Kind::Wait(WaitReason::RoleMissing) => {
            vec![Kind::Failover, Kind::Wait(WaitReason::NoFailover), Kind::Wait(WaitReason::EmptyPrimary)]
        }
        Kind::Wait(WaitReason::NotFenced | WaitReason::VolumeAttached | WaitReason::PodTerminating) => vec![Kind::Failover],
        Kind::Wait(WaitReason::LoginFailed) | Kind::CheckFails => named(&[CONNECTIONS, PASSWORD]),
        Kind::PodShed => named(&["replica-disconnected", "replica-behind"]),
        Kind::BackupFailed => vec![Kind::RepositoryDamaged],
        Kind::BackupOverdue => vec![Kind::BackupFailed],
        _ => Vec::new(),
    }
}

/// Gives each problem the kind of its first cause. A problem of `replicas` alone does not explain why the primary refuses writes.
pub(crate) fn link(problems: &mut [Problem], replicas: &[String]) {
    let is_of_replicas =
        |cause: &Problem| !cause.subject.pods.is_empty() && cause.subject.pods.iter().all(|pod| replicas.contains(pod));
    let direct_cause = |effect: &Problem| {
        let needs_primary = effect.kind == Kind::Wait(WaitReason::NoWrites);
        let explains =
            |cause: &&Problem| cause.is_open() && can_affect(cause, effect) && !(needs_primary && is_of_replicas(cause));
        possible_causes(&effect.kind)
            .into_iter()
            .find_map(|kind| problems.iter().filter(explains).find(|cause| cause.kind == kind))
    };
    let first_cause = |problem: &Problem| {
        let causes = std::iter::successors(direct_cause(problem), |cause| direct_cause(cause));
        causes.last().map(|cause| cause.kind.clone())
    };
    let causes: Vec<Option<Kind>> = problems.iter().map(first_cause).collect();
    problems.iter_mut().zip(causes).for_each(|(problem, cause)| problem.cause = cause);
}

/// A problem in one pod explains nothing in another pod, and a failed proof does not explain an overdue backup.
fn can_affect(cause: &Problem, effect: &Problem) -> bool {
    let of_cause = &cause.subject.pods;
    let of_effect = &effect.subject.pods;
    let covers_pods = of_cause.is_empty() || of_effect.iter().all(|pod| of_cause.contains(pod));
    covers_pods && (effect.kind != Kind::BackupOverdue || cause.subject.part == effect.subject.part)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn causes(problems: &[(&str, &[&str])]) -> Vec<Option<String>> {
        let problem = |(kind, pods): &(&str, &[&str])| Problem::new(Kind::named(kind), "").in_pods(pods.iter().copied());
        let mut problems: Vec<Problem> = problems.iter().map(problem).collect();
        link(&mut problems, &["db-1".to_owned()]);
        problems.into_iter().map(|problem| problem.cause.map(|cause| cause.name().to_owned())).collect()
    }

    #[test]
    fn a_chain_leads_to_its_first_cause_and_stays_within_its_pod() {
        let full = || Some(FULL.to_owned());
        let in_first: &[&str] = &["db-0"];
        let problems = [
            (FULL, in_first),
            ("crashed-on-full-volume", in_first),
            ("pod-stuck", in_first),
            ("pod-stuck", &["db-1"]),
            ("NoWrites", &[]),
        ];
        assert_eq!(causes(&problems), [None, full(), full(), None, full()]);
    }

    #[test]
    fn a_replica_does_not_explain_an_outage() {
        assert_eq!(causes(&[(FULL, &["db-1"]), ("NoWrites", &[])]), [None, None]);
    }

    #[test]
    fn no_kind_explains_itself() {
        fn depth(kind: &Kind, so_far: usize) {
            assert!(so_far < 8, "{kind:?} is in a circle");
            possible_causes(kind).iter().for_each(|cause| depth(cause, so_far + 1));
        }
        let others = [Kind::PodMissing, Kind::PodShed, Kind::BackupOverdue, Kind::CheckFails, Kind::Shortage(Shortage::Memory)];
        WaitReason::ALL.iter().map(|hold| Kind::Wait(*hold)).chain(others).for_each(|kind| depth(&kind, 0));
    }
}
