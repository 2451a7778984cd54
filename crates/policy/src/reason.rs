//! All reasons: for hooks (`GUARDIAN_REASON`), Events, metrics, log lines and the ledger, always with this spelling.
//!
//! They are part of the public interface: scripts and alerts match on them, so words are added but never changed.

use std::fmt;
use std::str::FromStr;

/// A word that is not a known reason of the requested kind: it comes from a newer guardian, or from a person.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{word:?} is not a {kind} reason known to this version")]
pub struct UnknownReason {
    kind: &'static str,
    word: String,
}

/// Declares a kind of reason. The names of the variants are its words.
macro_rules! reasons {
    ($(#[$kind_doc:meta])* $kind:ident { $($(#[$doc:meta])* $word:ident,)+ }) => {
        $(#[$kind_doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
        pub enum $kind { $($(#[$doc])* $word,)+ }

        impl $kind {
            /// All words of this kind.
            pub const ALL: &'static [Self] = &[$(Self::$word),+];

            /// The word.
            #[must_use]
            pub const fn as_str(self) -> &'static str {
                match self { $(Self::$word => stringify!($word),)+ }
            }
        }

        impl fmt::Display for $kind {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(self.as_str())
            }
        }

        impl FromStr for $kind {
            type Err = UnknownReason;

            fn from_str(word: &str) -> Result<Self, UnknownReason> {
                Self::ALL.iter().copied().find(|r| r.as_str() == word).ok_or_else(|| UnknownReason {
                    kind: stringify!($kind),
                    word: word.to_owned(),
                })
            }
        }
    };
}

reasons! {
    /// Why a container has started.
    Start {
        /// The first start of an ordinal that the guardian has seen.
        FirstStart,
        /// The StatefulSet was scaled out.
        ScaleOut,
        /// The application ended with an error, or by a signal that was not an OOM kill.
        Crash,
        /// The kernel killed it at its memory limit.
        OOMKilled,
        /// The application exited with code 0.
        Completed,
        /// The kubelet killed it because its liveness probe failed.
        LivenessFailed,
        /// The kubelet or a taint removed the pod.
        Evicted,
        /// The scheduler removed the pod for one with a higher priority.
        Preempted,
        /// The pod was removed through the eviction API, as `kubectl drain` and the autoscalers do.
        Drained,
        /// A user or a program deleted the pod.
        Deleted,
        /// The pod was replaced by one of another revision.
        Updated,
        /// The pod's node is gone.
        NodeLost,
        /// The pod's node was restarted.
        NodeRebooted,
        /// The pod's volume is gone, and it has a new one.
        VolumeLost,
        /// The StatefulSet had no replicas.
        ClusterRestart,
        /// Nothing has started: a user requested it (`guardian run`, `guardian shed`).
        Requested,
        /// A rule of the policy requested it.
        Rule,
        /// It was time for it: a task on a schedule.
        Scheduled,
        /// Nothing has started: the primary is lost.
        Failover,
        /// Kubernetes recorded nothing that explains it.
        Unknown,
    }
}

impl Start {
    /// Whether it is a failure. What a person, a rollout or a drain has stopped was stopped on purpose.
    #[must_use]
    pub const fn is_failure(self) -> bool {
        use Start::{
            Completed, Crash, Evicted, LivenessFailed, NodeLost, NodeRebooted, OOMKilled, Preempted, Unknown, VolumeLost,
        };
        matches!(
            self,
            Crash | OOMKilled | Completed | LivenessFailed | Evicted | Preempted | NodeLost | NodeRebooted | VolumeLost | Unknown
        )
    }
}

reasons! {
    /// Why a pod is being stopped.
    Stop {
        /// The StatefulSet is scaled in.
        ScaleIn,
        /// The pod is replaced by one of another revision.
        Update,
        /// The pod is evicted through the API.
        Drain,
        /// The scheduler removes it for a pod with a higher priority.
        Preemption,
        /// The node is short of memory, disk or process ids.
        NodePressure,
        /// Its liveness probe failed.
        Liveness,
        /// A user or a program deleted it.
        Delete,
        /// The whole StatefulSet is shut down on purpose.
        Shutdown,
        /// The node is shut down.
        NodeShutdown,
        /// The pod did not learn the reason in time.
        Unknown,
    }
}

reasons! {
    /// Why something that is due is not done, or not yet.
    WaitReason {
        /// The StatefulSet or its namespace has the annotation `stateful-guardian.io/hold`.
        OnHold,
        /// Another episode is in progress for the same pod, or for the whole StatefulSet.
        HeldBy,
        /// The ledger was written by a newer guardian.
        LedgerTooNew,
        /// The ledger cannot be read.
        LedgerUnreadable,
        /// The ledger has no room left.
        LedgerFull,
        /// The guardian lacks a permission in the API server.
        Forbidden,
        /// The policy, or its last edit, cannot be read.
        PolicyInvalid,
        /// The policy, or its last edit, is not approved by a user who may run commands in the namespace's pods.
        PolicyNotApproved,
        /// No policy guards the StatefulSet.
        NoPolicy,
        /// The policy has no hook for this event.
        NoHook,
        /// The policy names a container that the pod does not have.
        NoSuchContainer,
        /// The runner cannot be copied into a running pod.
        NoRunner,
        /// A pod does not report its role, or reports something that is not a role.
        RoleUnknown,
        /// Two pods claim a role with the same version, or one does while the other is away.
        RoleContested,
        /// Several pods are primaries with data of their own, and have the same clients.
        SeparateDatabases,
        /// A primary without data is kept from starting, because another member still has the data.
        EmptyPrimary,
        /// A database without data waits until its newest backup is restored, or the repository has answered that it has none.
        AwaitsBackup,
        /// A database without data is kept from starting, and it is not restored without a person.
        EmptyDatabase,
        /// The policy declares backups, and something keeps them from running.
        BackupsBlocked,
        /// A pod still claims a role that another pod has with a higher version.
        RoleOutdated,
        /// The database does not accept writes.
        NoWrites,
        /// The database refuses the login of the write check or has no free connection, so it is unknown whether it accepts writes.
        LoginFailed,
        /// The primary is lost, and no pod can take over.
        NoFailover,
        /// If the primary were lost now, no pod could take over.
        FailoverUnready,
        /// No pod has a role that the policy or a Service relies on.
        RoleMissing,
        /// The policy names a role that no pod has ever had.
        NoSuchRole,
        /// It is unknown whether the data on a volume belongs to a member of the cluster.
        UnknownHistory,
        /// The `bootstrap` hook failed, or it is unknown how far it got.
        BootstrapFailed,
        /// The `join` or `rejoin` hook of a pod has failed for the last time.
        HookFailed,
        /// Too few other pods are ready.
        Quorum,
        /// The limit of concurrent hooks is reached, in the namespace or in total.
        Braked,
        /// It has been done several times, and did not help.
        BreakerOpen,
        /// The readiness of a pod keeps changing, so nothing relies on it.
        Flapping,
        /// The node of a pod does not respond, and nothing proves that the pod cannot write any more.
        NotFenced,
        /// The replacement of a fenced pod waits for its volume, which may still be attached to the lost node.
        VolumeAttached,
        /// A PodDisruptionBudget, or the webhook for evictions, does not allow it now.
        Budget,
        /// A rule is due, but its budget is used up.
        RuleBudget,
        /// There is no pod in which it can run.
        NoPod,
        /// A Service does not distinguish serving pods from others, so no pod can be taken out of it.
        NotSelected,
        /// Two PodDisruptionBudgets of others select a pod, so it cannot be evicted.
        TwoBudgets,
        /// Another PodDisruptionBudget selects pods of the StatefulSet, so the guardian does not have one of its own.
        OtherBudget,
        /// The list of members in a pod is out of date.
        MembersNotCurrent,
        /// All members may have been lost, and it is not known yet who has the newest data.
        ClusterRestart,
        /// A restore or a migration replaces the data, and keeps the pods stopped or waits for a release.
        #[serde(alias = "Exchange")]
        ReplacingData,
        /// An update of the pods waits for its window, or for a person.
        UpdateWaits,
        /// An update of the pods has stopped, because one did not come back or its hook failed.
        UpdateStopped,
        /// The API server did not answer, or answered with an error.
        ApiUnavailable,
        /// A pod has not started for two minutes.
        PodPending,
        /// A pod has not stopped for two minutes.
        PodTerminating,
        /// A PVC is being expanded.
        VolumeGrowing,
        /// A PVC should grow, and cannot without a person.
        VolumeCannotGrow,
        /// A member's volumes are being replaced.
        VolumeReplacement,
    }
}

impl WaitReason {
    /// Whether a first start, a switchover, an update or a `rejoin` causes this wait although all goes well. It is a warning only if it lasts.
    #[must_use]
    pub const fn is_routine(self) -> bool {
        matches!(
            self,
            Self::HeldBy
                | Self::Quorum
                | Self::UpdateWaits
                | Self::RoleOutdated
                | Self::RoleMissing
                | Self::RoleUnknown
                | Self::NoWrites
                | Self::FailoverUnready
                | Self::MembersNotCurrent
                | Self::AwaitsBackup
                | Self::BackupsBlocked
                | Self::ReplacingData
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_reads_back_from_the_word_it_is_written_as() {
        for reason in Start::ALL {
            assert_eq!(reason.as_str().parse(), Ok(*reason));
            let json = serde_json::to_string(reason).unwrap();
            assert_eq!(json, format!("\"{reason}\""), "one spelling everywhere");
        }
        for reason in Stop::ALL {
            assert_eq!(reason.as_str().parse(), Ok(*reason));
        }
        for reason in WaitReason::ALL {
            assert_eq!(reason.as_str().parse(), Ok(*reason));
        }
    }

    #[test]
    fn the_spelling_of_the_contract_is_kept() {
        let start: Vec<&str> = Start::ALL.iter().map(|r| r.as_str()).collect();
        assert_eq!(
            start.join(" "),
            "FirstStart ScaleOut Crash OOMKilled Completed LivenessFailed Evicted Preempted Drained Deleted Updated NodeLost \
             NodeRebooted VolumeLost ClusterRestart Requested Rule Scheduled Failover Unknown"
        );
        let stop: Vec<&str> = Stop::ALL.iter().map(|r| r.as_str()).collect();
        assert_eq!(stop.join(" "), "ScaleIn Update Drain Preemption NodePressure Liveness Delete Shutdown NodeShutdown Unknown");
    }

    #[test]
    fn a_word_of_another_kind_is_refused_by_name() {
        let error = "ScaleIn".parse::<Start>().unwrap_err();
        assert_eq!(error.to_string(), "\"ScaleIn\" is not a Start reason known to this version");
    }
}
