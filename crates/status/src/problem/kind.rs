//! The kinds of problems.

use guardian_lifecycle::capacity::Shortage;
use guardian_policy::finding::Severity;
use guardian_policy::reason::WaitReason;
use jiff::SignedDuration;
use serde::{Serialize, Serializer};

use super::patience::{AFTER_REPAIR, AFTER_RESTART, AFTER_WAIT};
use super::{holds, rules};

macro_rules! kinds {
    ($(#[doc = $meaning:literal] $variant:ident = $name:literal,)*) => {
        /// The kinds without a parameter, each with its meaning.
        #[cfg(test)]
        pub(super) const PLAIN: &[(Kind, &str)] = &[$((Kind::$variant, $meaning)),*];

        /// What is wrong. The name of a kind is a part of IDs, so it never changes.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Kind {
            $(#[doc = $meaning] $variant,)*
            /// A volume or the memory runs out.
            Shortage(Shortage),
            /// The guardian cannot do something that is due.
            Wait(WaitReason),
            /// The policy's command `inspect` reports this rule.
            Finding(String),
        }

        impl Kind {
            /// Its name.
            #[must_use]
            pub fn name(&self) -> &str {
                match self {
                    $(Self::$variant => $name,)*
                    Self::Shortage(shortage) => shortage.rule(),
                    Self::Wait(hold) => hold.as_str(),
                    Self::Finding(rule) => rule,
                }
            }

            /// The kind with this name.
            #[must_use]
            pub fn named(name: &str) -> Self {
                let shortage = Shortage::ALL.into_iter().find(|shortage| shortage.rule() == name);
                match (name, shortage, name.parse()) {
                    $(($name, ..) => Self::$variant,)*
                    (_, Some(shortage), _) => Self::Shortage(shortage),
                    (_, _, Ok(hold)) => Self::Wait(hold),
                    _ => Self::Finding(name.to_owned()),
                }
            }
        }
    };
}

kinds! {
    /// The data may be lost or incomplete.
    DataInDoubt = "data-in-doubt",
    /// A volume was full, and nothing measures it now.
    ReserveUnattended = "reserve-unattended",
    /// The kernel has killed the container or one of its processes.
    KilledForMemory = "killed-for-memory",
    /// The server has crashed on a full disk.
    CrashedOnFullVolume = "crashed-on-full-volume",
    /// The primary is lost, and a replica takes its place.
    Failover = "failover",
    /// The repository of the backups is damaged.
    RepositoryDamaged = "repository-damaged",
    /// No server of a database with an archive starts.
    NoServerStarts = "no-server-starts",
    /// A check of the policy keeps failing.
    CheckFails = "check-fails",
    /// `guard` or `unguard` has not restarted all pods.
    FirstRestart = "first-restart",
    /// Kubernetes does not create a pod.
    PodMissing = "pod-missing",
    /// No pod is the primary.
    RoleVacant = "role-vacant",
    /// A hook or a task has failed for good.
    HookFailed = "hook-failed",
    /// A task has failed in a pod that is gone.
    TaskInterrupted = "task-interrupted",
    /// The last run of a step of the backups has failed.
    BackupFailed = "backup-failed",
    /// The newest backup lacks something that the policy has not accepted.
    BackupIncomplete = "backup-incomplete",
    /// The backups succeed, but may not bring the database back.
    BackupAtRisk = "backup-at-risk",
    /// The last success of a step of the backups is too old.
    BackupOverdue = "backup-overdue",
    /// A pod does not start.
    PodStuck = "pod-stuck",
    /// A pod is taken out of its Services.
    PodShed = "pod-shed",
    /// An annotation still turns the checks of the data off.
    DataChecksOff = "data-checks-off",
    /// An older guardian has written the CronJobs of the backups.
    CronJobsOutdated = "cron-jobs-outdated",
    /// The policy runs the scripts of an earlier release.
    PolicyOutdated = "policy-outdated",
    /// The policy that chose its primary is gone.
    PolicyDeleted = "policy-deleted",
    /// The pod template has a hook with a known fault.
    HookHarmful = "hook-harmful",
    /// The ledger cannot be read.
    LedgerUnreadable = "ledger-unreadable",
    /// The controller has not been able to create the ledger.
    LedgerMissing = "ledger-missing",
    /// A policy selects the StatefulSet, and does not guard it.
    NotGuarded = "not-guarded",
    /// The manifests show that a restart of the pods empties the database.
    RestartEmpties = "restart-empties",
    /// The pods are guarded in place, so nothing keeps a primary from starting empty and wiping its replicas.
    StartUnchecked = "start-unchecked",
    /// The API server does not reach the webhook.
    WebhookUnreachable = "webhook-unreachable",
    /// The controller cannot remember all problems, so some are not posted.
    TooManyProblems = "too-many-problems",
}

const NO_WRITES: &str = "Writes of the application fail or wait.";
const FEWER_MEMBERS: &str = "The database runs with fewer members than it should.";
const OLD_BACKUP: &str = "The application is not affected, but a restore could lose more data than planned, or fail.";

impl Kind {
    /// How long a problem has to last before it needs a person. It is `None` for a hold that is no problem.
    #[must_use]
    pub fn patience(&self) -> Option<SignedDuration> {
        Some(match self {
            Self::Wait(hold) => return holds::patience(*hold),
            Self::Finding(_) | Self::WebhookUnreachable | Self::TooManyProblems | Self::PolicyDeleted | Self::LedgerMissing => {
                AFTER_RESTART
            }
            Self::NoServerStarts | Self::CheckFails | Self::PodMissing | Self::RoleVacant | Self::HookFailed | Self::PodStuck => {
                AFTER_REPAIR
            }
            Self::FirstRestart | Self::PodShed | Self::DataChecksOff | Self::CronJobsOutdated | Self::NotGuarded => AFTER_WAIT,
            Self::PolicyOutdated | Self::HookHarmful | Self::RestartEmpties | Self::StartUnchecked => AFTER_WAIT,
            _ => SignedDuration::ZERO,
        })
    }

    /// Whether the JSON of `guardian status` has it under another key than `problems`, such as `holds`.
    #[must_use]
    pub const fn has_own_key(&self) -> bool {
        match self {
            Self::Wait(hold) => !matches!(hold, WaitReason::NoWrites | WaitReason::LoginFailed),
            Self::Failover | Self::LedgerUnreadable | Self::NotGuarded => true,
            _ => false,
        }
    }

    /// Whether it comes from the checks of a policy. The ledger keeps their last results when they no longer run.
    pub(crate) const fn is_measurement(&self) -> bool {
        matches!(self, Self::Shortage(_) | Self::Finding(_) | Self::CheckFails)
    }

    pub(super) fn severity(&self) -> Severity {
        match self {
            Self::DataInDoubt
            | Self::ReserveUnattended
            | Self::KilledForMemory
            | Self::CrashedOnFullVolume
            | Self::Failover
            | Self::RepositoryDamaged
            | Self::NoServerStarts
            | Self::RoleVacant
            | Self::WebhookUnreachable
            | Self::PolicyDeleted
            | Self::Shortage(Shortage::VolumeFull)
            | Self::Wait(WaitReason::SeparateDatabases | WaitReason::EmptyPrimary | WaitReason::EmptyDatabase)
            | Self::Wait(
                WaitReason::NoWrites
                | WaitReason::NoFailover
                | WaitReason::NotFenced
                | WaitReason::RoleContested
                | WaitReason::RoleMissing,
            ) => Severity::Error,
            Self::Finding(rule) => rules::find(rule).map_or(Severity::Warning, |rule| rule.severity),
            _ => Severity::Warning,
        }
    }

    /// What is wrong, as far as the kind tells it.
    pub(super) fn facts(&self) -> String {
        let facts = match self {
            Self::Wait(hold) => holds::facts(*hold),
            Self::Finding(rule) => match rules::find(rule) {
                Some(rule) => rule.facts,
                None => return format!("The policy's command `inspect` reports `{rule}`."),
            },
            Self::DataInDoubt => "The data may be lost or incomplete.",
            Self::PolicyOutdated => "Its policy runs the scripts of an earlier release, and gets no fixes.",
            Self::PodMissing => "Kubernetes does not create a pod.",
            Self::PodStuck => "The pod does not start.",
            Self::PodShed => "The pod is taken out of its Services.",
            Self::LedgerUnreadable => "The guardian cannot read its ledger, which has its record of this StatefulSet.",
            other => return format!("It has the problem `{}`.", other.name()),
        };
        facts.to_owned()
    }

    pub(super) fn impact(&self) -> Option<&'static str> {
        Some(match self {
            Self::Finding(rule) => rules::find(rule)?.impact,
            Self::Shortage(Shortage::VolumeFull) => "Writes fail or wait as soon as they need more space.",
            Self::Wait(WaitReason::NoWrites | WaitReason::NoFailover | WaitReason::RoleMissing | WaitReason::EmptyPrimary)
            | Self::RoleVacant => NO_WRITES,
            Self::Wait(WaitReason::RoleContested | WaitReason::SeparateDatabases) => {
                "Clients may write to two different servers."
            }
            Self::Wait(WaitReason::FailoverUnready) => "The application is not affected while the primary works.",
            Self::Wait(WaitReason::LoginFailed) | Self::CheckFails => "The application may work, but the guardian cannot tell.",
            Self::Wait(
                WaitReason::NotFenced | WaitReason::VolumeAttached | WaitReason::PodPending | WaitReason::PodTerminating,
            )
            | Self::PodMissing
            | Self::PodStuck
            | Self::PodShed => FEWER_MEMBERS,
            Self::Shortage(Shortage::VolumeFilling | Shortage::Inodes) => "Writes work now, and fail when the volume is full.",
            Self::Shortage(Shortage::Memory) => "A kill would end all connections to this pod.",
            Self::KilledForMemory => "The clients of this pod have lost their connections, and it can happen again.",
            Self::DataInDoubt => "The application may miss data, and a restore replaces what it writes from now on.",
            Self::ReserveUnattended => "The database may stay read-only although there is room.",
            Self::CrashedOnFullVolume => "This pod serves no client.",
            Self::NoServerStarts | Self::Wait(WaitReason::AwaitsBackup | WaitReason::EmptyDatabase) => {
                "The application cannot connect."
            }
            Self::Failover => "Writes fail until a replica has been promoted.",
            Self::BackupFailed
            | Self::BackupIncomplete
            | Self::BackupAtRisk
            | Self::Wait(WaitReason::BackupsBlocked)
            | Self::BackupOverdue
            | Self::RepositoryDamaged
            | Self::CronJobsOutdated => OLD_BACKUP,
            Self::PolicyOutdated => "The database runs, but with faults that the present scripts no longer have.",
            Self::PolicyDeleted => "Writes stop when the present primary restarts.",
            Self::RestartEmpties => "The database will not survive its next restart.",
            Self::StartUnchecked => "If the primary loses its volume, it starts empty, and its replicas can copy that.",
            Self::HookHarmful => "The database runs, but the fault can show whenever a pod starts or stops.",
            Self::DataChecksOff => "A change that destroys data would not be refused.",
            Self::NotGuarded | Self::LedgerUnreadable | Self::LedgerMissing => {
                "The database runs, but the guardian may not act on a failure."
            }
            Self::WebhookUnreachable => {
                "The databases run, but no eviction waits, and neither policies nor their StatefulSets can be changed."
            }
            Self::Wait(_) | Self::FirstRestart | Self::HookFailed | Self::TaskInterrupted | Self::TooManyProblems => return None,
        })
    }

    /// What the guardian has seen when a problem ends.
    pub(crate) const fn end(&self) -> &'static str {
        match self {
            Self::Shortage(Shortage::Memory) => "The use of memory has stayed below the threshold.",
            Self::Shortage(Shortage::VolumeFull) => "The volume is no longer full.",
            Self::Shortage(_) => "The use of the volume is below the threshold.",
            Self::KilledForMemory => "The pod is ready, and no further kill has been seen.",
            Self::Wait(WaitReason::NoWrites) => "The write check reports no failure any more.",
            Self::PodStuck | Self::CrashedOnFullVolume | Self::NoServerStarts => "The server runs, and is ready.",
            Self::DataInDoubt => "The data has been restored, or a person has accepted it.",
            Self::BackupFailed | Self::BackupOverdue => "It has succeeded, or its schedule has been changed or removed.",
            Self::Finding(_) => "The database has been checked again, and no longer reports it.",
            Self::WebhookUnreachable => "The webhook answers again.",
            _ => "It has ended.",
        }
    }
}

impl Serialize for Kind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}
