//! Which holds are problems, and what they mean. The text of a hold can quote a script, so a message has these sentences instead.

use jiff::SignedDuration;

use super::{AFTER_REPAIR, AFTER_RESTART, AFTER_WAIT};
use crate::reason::Hold;

/// It is `None` if a person has asked for the hold, or if nothing is wrong.
pub(super) const fn patience(hold: Hold) -> Option<SignedDuration> {
    match hold {
        Hold::OnHold | Hold::UpdateWaits | Hold::OtherBudget | Hold::NoHook | Hold::NoPolicy => None,
        Hold::NoWrites | Hold::NoFailover | Hold::SeparateDatabases | Hold::EmptyPrimary => Some(AFTER_RESTART),
        Hold::HeldBy
        | Hold::NoPod
        | Hold::Quorum
        | Hold::Budget
        | Hold::RuleBudget
        | Hold::Braked
        | Hold::Flapping
        | Hold::FailoverUnready
        | Hold::VolumeAttached
        | Hold::VolumeGrowing
        | Hold::VolumeReplacement
        | Hold::Exchange
        | Hold::PodPending
        | Hold::PodTerminating
        | Hold::RoleUnknown
        | Hold::MembersNotCurrent => Some(AFTER_WAIT),
        _ => Some(AFTER_REPAIR),
    }
}

pub(super) const fn facts(hold: Hold) -> &'static str {
    match hold {
        Hold::OnHold | Hold::UpdateWaits | Hold::OtherBudget | Hold::NoHook | Hold::NoPolicy => "The guardian waits.",
        Hold::HeldBy => "An action waits for another one that has not ended.",
        Hold::LedgerTooNew => "A newer guardian has written the ledger, so this one does not act.",
        Hold::LedgerUnreadable => "The guardian cannot read its ledger, so it does not act.",
        Hold::LedgerFull => "The guardian's ledger is full, so an action waits.",
        Hold::Forbidden => "The API server forbids a request of the guardian.",
        Hold::PolicyInvalid => "The last edit of the policy is invalid, so it has no effect.",
        Hold::PolicyNotApproved => "The last edit of the policy is not approved, so it has no effect.",
        Hold::NoSuchContainer => "The policy names a container that the pods do not have.",
        Hold::NoRunner => "A pod cannot be guarded until it restarts.",
        Hold::RoleUnknown => "A pod does not report its role.",
        Hold::RoleContested => "Two pods claim the same role, such as that of the primary.",
        Hold::SeparateDatabases => "Two pods are primaries with different data.",
        Hold::EmptyPrimary => "The primary has lost its data. It does not start, because a replica still has that data.",
        Hold::RoleOutdated => "A pod still claims a role that has moved to another pod.",
        Hold::NoWrites => "The database does not accept writes.",
        Hold::LoginFailed => "The write check gets no session, so it is unknown whether the database accepts writes.",
        Hold::NoFailover => "The primary is lost, and no replica can take over.",
        Hold::FailoverUnready => "No replica could take over if the primary were lost.",
        Hold::RoleMissing => "No pod has a role that the policy or a Service needs.",
        Hold::NoSuchRole => "The policy names a role that no pod has ever had.",
        Hold::UnknownHistory => "It is unknown whether the data on a volume belongs to this cluster, so a person has to decide.",
        Hold::BootstrapFailed => "The hook `bootstrap` has failed, so the cluster may be incomplete.",
        Hold::HookFailed => "A pod has not joined its cluster, and the guardian has stopped trying.",
        Hold::Quorum => "An action waits, because too few other pods are ready.",
        Hold::Braked => "An action waits, because too many hooks run at the same time.",
        Hold::BreakerOpen => "The guardian has repeated a repair without success, and has stopped trying.",
        Hold::Flapping => "The readiness of a pod keeps changing.",
        Hold::NotFenced => "The node of a pod does not respond. The pod is not replaced, because it may still write.",
        Hold::VolumeAttached => "A new pod waits for its volume, which is still attached to a lost node.",
        Hold::Budget => "A PodDisruptionBudget keeps the guardian from evicting a pod.",
        Hold::RuleBudget => "A rule of the policy is due, but has used up its budget.",
        Hold::NoPod => "A hook or a task is due, but there is no pod in which it can run.",
        Hold::NotSelected => "A pod cannot be taken out of a Service, because of that Service's selector.",
        Hold::TwoBudgets => "Two PodDisruptionBudgets select a pod, so it cannot be evicted.",
        Hold::MembersNotCurrent => "The list of members in a pod is out of date.",
        Hold::ClusterRestart => "All members have stopped, and it is not known yet which one has the newest data.",
        Hold::Exchange => "A restore or a migration has not ended.",
        Hold::UpdateStopped => "The update has stopped, because a pod has not come back or its hook has failed.",
        Hold::ApiUnavailable => "The API server does not answer a request of the guardian.",
        Hold::PodPending => "A pod has not started.",
        Hold::PodTerminating => "A pod has not stopped.",
        Hold::VolumeGrowing => "The expansion of a PVC has not ended.",
        Hold::VolumeCannotGrow => "A PVC should grow, and cannot.",
        Hold::VolumeReplacement => "The replacement of a member's volumes has not ended.",
    }
}
