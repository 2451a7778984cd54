//! Which holds are problems, and what they mean. The text of a hold can quote a script, so a message has these sentences instead.

use guardian_policy::reason::WaitReason;
use jiff::SignedDuration;

use super::{AFTER_REPAIR, AFTER_RESTART, AFTER_WAIT};

/// It is `None` if a person has asked for the hold, or if nothing is wrong.
pub(super) const fn patience(hold: WaitReason) -> Option<SignedDuration> {
    match hold {
        WaitReason::OnHold | WaitReason::UpdateWaits | WaitReason::OtherBudget | WaitReason::NoHook | WaitReason::NoPolicy => {
            None
        }
        WaitReason::NoWrites
        | WaitReason::NoFailover
        | WaitReason::SeparateDatabases
        | WaitReason::EmptyPrimary
        | WaitReason::BackupsBlocked => Some(AFTER_RESTART),
        WaitReason::EmptyDatabase => Some(SignedDuration::ZERO),
        WaitReason::HeldBy
        | WaitReason::NoPod
        | WaitReason::Quorum
        | WaitReason::Budget
        | WaitReason::RuleBudget
        | WaitReason::Braked
        | WaitReason::Flapping
        | WaitReason::FailoverUnready
        | WaitReason::VolumeAttached
        | WaitReason::VolumeGrowing
        | WaitReason::VolumeReplacement
        | WaitReason::ReplacingData
        | WaitReason::AwaitsBackup
        | WaitReason::PodPending
        | WaitReason::PodTerminating
        | WaitReason::RoleUnknown
        | WaitReason::MembersNotCurrent => Some(AFTER_WAIT),
        _ => Some(AFTER_REPAIR),
    }
}

pub(super) const fn facts(hold: WaitReason) -> &'static str {
    match hold {
        WaitReason::OnHold | WaitReason::UpdateWaits | WaitReason::OtherBudget | WaitReason::NoHook | WaitReason::NoPolicy => {
            "The guardian waits."
        }
        WaitReason::HeldBy => "An action waits for another one that has not ended.",
        WaitReason::LedgerTooNew => "A newer guardian has written the ledger, so this one does not act.",
        WaitReason::LedgerUnreadable => "The guardian cannot read its ledger, so it does not act.",
        WaitReason::LedgerFull => "The guardian's ledger is full, so an action waits.",
        WaitReason::Forbidden => "The API server forbids a request of the guardian.",
        WaitReason::PolicyInvalid => "The last edit of the policy is invalid, so it has no effect.",
        WaitReason::PolicyNotApproved => "The last edit of the policy is not approved, so it has no effect.",
        WaitReason::NoSuchContainer => "The policy names a container that the pods do not have.",
        WaitReason::NoRunner => "A pod cannot be guarded until it restarts.",
        WaitReason::RoleUnknown => "A pod does not report its role.",
        WaitReason::RoleContested => "Two pods claim the same role, such as that of the primary.",
        WaitReason::SeparateDatabases => "Two pods are primaries with different data.",
        WaitReason::EmptyPrimary => "The primary has lost its data. It does not start, because a replica still has that data.",
        WaitReason::AwaitsBackup => "The database has no data, and waits for its newest backup.",
        WaitReason::EmptyDatabase => "The database has no data, and is not restored. It does not start until a person decides.",
        WaitReason::BackupsBlocked => "Something keeps the policy's backups or their proofs from running.",
        WaitReason::RoleOutdated => "A pod still claims a role that has moved to another pod.",
        WaitReason::NoWrites => "The database does not accept writes.",
        WaitReason::LoginFailed => "The write check gets no session, so it is unknown whether the database accepts writes.",
        WaitReason::NoFailover => "The primary is lost, and no replica can take over.",
        WaitReason::FailoverUnready => "No replica could take over if the primary were lost.",
        WaitReason::RoleMissing => "No pod has a role that the policy or a Service needs.",
        WaitReason::NoSuchRole => "The policy names a role that no pod has ever had.",
        WaitReason::UnknownHistory => {
            "It is unknown whether the data on a volume belongs to this cluster, so a person has to decide."
        }
        WaitReason::BootstrapFailed => "The hook `bootstrap` has failed, so the cluster may be incomplete.",
        WaitReason::HookFailed => "A pod has not joined its cluster, and the guardian has stopped trying.",
        WaitReason::Quorum => "An action waits, because too few other pods are ready.",
        WaitReason::Braked => "An action waits, because too many hooks run at the same time.",
        WaitReason::BreakerOpen => "The guardian has repeated a repair without success, and has stopped trying.",
        WaitReason::Flapping => "The readiness of a pod keeps changing.",
        WaitReason::NotFenced => "The node of a pod does not respond. The pod is not replaced, because it may still write.",
        WaitReason::VolumeAttached => "A new pod waits for its volume, which is still attached to a lost node.",
        WaitReason::Budget => "A PodDisruptionBudget keeps the guardian from evicting a pod.",
        WaitReason::RuleBudget => "A rule of the policy is due, but has used up its budget.",
        WaitReason::NoPod => "A hook or a task is due, but there is no pod in which it can run.",
        WaitReason::NotSelected => "A pod cannot be taken out of a Service, because of that Service's selector.",
        WaitReason::TwoBudgets => "Two PodDisruptionBudgets select a pod, so it cannot be evicted.",
        WaitReason::MembersNotCurrent => "The list of members in a pod is out of date.",
        WaitReason::ClusterRestart => "All members have stopped, and it is not known yet which one has the newest data.",
        WaitReason::ReplacingData => "A restore or a migration has not ended.",
        WaitReason::UpdateStopped => "The update has stopped, because a pod has not come back or its hook has failed.",
        WaitReason::ApiUnavailable => "The API server does not answer a request of the guardian.",
        WaitReason::PodPending => "A pod has not started.",
        WaitReason::PodTerminating => "A pod has not stopped.",
        WaitReason::VolumeGrowing => "The expansion of a PVC has not ended.",
        WaitReason::VolumeCannotGrow => "A PVC should grow, and cannot.",
        WaitReason::VolumeReplacement => "The replacement of a member's volumes has not ended.",
    }
}
