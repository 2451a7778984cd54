//! Generates `docs/problems.md`. `UPDATE_EXPECT=1 cargo test --workspace --lib problem::reference` rewrites it.

use expect_test::expect_file;
use guardian_lifecycle::capacity::Shortage;
use guardian_policy::finding::Severity;
use guardian_policy::reason::WaitReason;

use super::Kind;
use super::kind::PLAIN;
use super::rules::RULES;

const INTRODUCTION: &str = "\
# Problems

<!-- crates/status/src/problem/reference.rs generates this page. -->

This page lists each problem by the name that it has in Warning Events, in the annotation `stateful-guardian.io/health` and in the IDs of chat
messages. Critical problems are in bold. `guardian status` and the Event add the details, and usually the exact command that helps.
";

const READ_HISTORY: &str = "Read the output in `guardian history`, remove the cause, and repeat the hook with `guardian run`.";
const GET_STARTED: &str = "[Find out what the pod waits for](guide/troubleshooting.md#a-pod-does-not-start).";
const ENLARGE: &str = "[Enlarge the volume](volumes.md#grow-a-volume), or make room on it.";
const RAISE_MEMORY: &str = "Raise the container's memory limit, or lower the server's own settings.";
const REPAIR_LEDGER: &str = "[Repair the ledger](runbook.md#guardianledgerunusable).";
const RESTART: &str = "Restart the pods with `kubectl rollout restart`.";
const CORRECT_POLICY: &str = "Correct the policy.";
const FOLLOW_STATUS: &str = "Run the command that the message names.";

/// The match has no default, so a new kind needs its remedy.
fn remedy(kind: &Kind) -> &'static str {
    match kind {
        Kind::Wait(reason) => remedy_of_wait(*reason),
        Kind::Finding(rule) => remedy_of_finding(rule),
        Kind::Shortage(Shortage::Memory) | Kind::KilledForMemory => RAISE_MEMORY,
        Kind::Shortage(_) | Kind::CrashedOnFullVolume => ENLARGE,
        Kind::DataInDoubt => {
            "Stop the application, and [restore the data](guide/backups.md#after-a-loss). If the present data is right, run \
             `guardian data accept`."
        }
        Kind::ReserveUnattended => {
            "Guard the database again, or [end the read-only mode yourself](running-out.md#a-full-volume)."
        }
        Kind::Failover => "Wait. If no replica can take over, the problem `NoFailover` follows.",
        Kind::RepositoryDamaged => "[Repair the repository](runbook.md#repair-a-damaged-repository).",
        Kind::NoServerStarts => "[Restore it to the latest moment](point-in-time.md#if-the-server-cannot-start).",
        Kind::CheckFails => "Run `guardian check` for the StatefulSet, which prints the error of the command.",
        Kind::FirstRestart => "Repeat the interrupted command.",
        Kind::PodMissing | Kind::PodStuck | Kind::RoleVacant => GET_STARTED,
        Kind::HookFailed | Kind::TaskInterrupted => READ_HISTORY,
        Kind::BackupFailed | Kind::BackupOverdue => {
            "Read the log of the last Job, remove the cause, and start a Job from its CronJob."
        }
        Kind::BackupIncomplete => "Save that part in another way, and [accept the omission](backups.md#what-a-dump-contains).",
        Kind::BackupAtRisk => "Remove the risk that the message names, such as a repository on the database's own disk.",
        Kind::PodShed => "Remove the cause of the rule, or run `guardian shed --end`.",
        Kind::DataChecksOff => "Remove the annotation that the message names.",
        Kind::CronJobsOutdated => "Repeat `guardian backup schedule`, and apply its output.",
        Kind::PolicyOutdated => "Edit the policy as the message says.",
        Kind::PolicyDeleted => "Apply the policy again. To leave the guardian, use [`guardian unguard`](leaving.md).",
        Kind::HookHarmful => RESTART,
        Kind::LedgerUnreadable => REPAIR_LEDGER,
        Kind::LedgerMissing => "Look for a refusal, such as that of a ResourceQuota, in the Events of the StatefulSet.",
        Kind::NotGuarded => "Remove the cause that `guardian status` names, and run `guardian guard`.",
        Kind::RestartEmpties => "Back the database up, and then give it a persistent volume.",
        Kind::StartUnchecked => "Restart the pods with `guardian guard --restart`.",
        Kind::WebhookUnreachable => "Run `guardian check`.",
        Kind::TooManyProblems => "Read the others with `guardian status -A`.",
    }
}

fn remedy_of_wait(reason: WaitReason) -> &'static str {
    match reason {
        WaitReason::OnHold | WaitReason::UpdateWaits | WaitReason::OtherBudget | WaitReason::NoHook | WaitReason::NoPolicy => "",
        WaitReason::HeldBy | WaitReason::RuleBudget => "Wait. The action continues by itself.",
        WaitReason::Braked => "Wait. If hooks time out, repair the service to which they connect.",
        WaitReason::NoPod | WaitReason::Quorum | WaitReason::FailoverUnready => "Bring back the pods that are down.",
        WaitReason::Budget => "Bring back the pods that are down, or correct the PodDisruptionBudget.",
        WaitReason::TwoBudgets => "Delete one of the budgets.",
        WaitReason::LedgerTooNew => "Install that version of the guardian again.",
        WaitReason::LedgerUnreadable | WaitReason::LedgerFull => REPAIR_LEDGER,
        WaitReason::Forbidden => "Run `guardian enable` for the namespace.",
        WaitReason::PolicyInvalid | WaitReason::NoSuchContainer | WaitReason::NoSuchRole => CORRECT_POLICY,
        WaitReason::PolicyNotApproved => "Read the policy, and run `guardian policy approve`.",
        WaitReason::NoRunner => "Restart the pods with `guardian guard --restart`.",
        WaitReason::RoleUnknown => "Run `guardian check` for the StatefulSet, which prints the error of the command `role`.",
        WaitReason::RoleContested => {
            "Stop the wrong server, or promote the right one again. You can also set the label `stateful-guardian.io/role` yourself."
        }
        WaitReason::SeparateDatabases => {
            "Save what clients have written to the wrong pod. Then make it a replica, or scale to one pod."
        }
        WaitReason::EmptyPrimary => "Run the two commands in the message, which back up the replica and restore that backup.",
        WaitReason::AwaitsBackup => "Read the log of the Job whose name ends with `.if-empty`.",
        WaitReason::EmptyDatabase => {
            "Remove the cause, [restore a backup](guide/kubectl.md#restore-a-backup), or accept the empty data."
        }
        WaitReason::BackupsBlocked => "Add what the message names to [the repository](guide/kubectl.md#set-up-a-repository).",
        WaitReason::RoleOutdated => "Save any data that only this pod has. Then run its hook `rejoin` with `guardian run`.",
        WaitReason::NoWrites => "[Find the cause](guide/troubleshooting.md#the-database-accepts-no-writes).",
        WaitReason::LoginFailed => "Make the database's password match that of the pod, or free some connections.",
        WaitReason::NoFailover | WaitReason::RoleMissing => {
            "Run the command that the message names. Promote a replica yourself only if the primary cannot come back."
        }
        WaitReason::UnknownHistory => "Inspect the data, and [say what the volumes contain](hooks.md#new-and-existing-data).",
        WaitReason::BootstrapFailed => "Correct the policy, or [say what the volumes contain](hooks.md#new-and-existing-data).",
        WaitReason::HookFailed => READ_HISTORY,
        WaitReason::BreakerOpen => "Correct the hook, or remove what triggers the rule. Then delete the pod.",
        WaitReason::Flapping => "Look for a shortage of memory or CPU, or give the readiness probe more time.",
        WaitReason::NotFenced => "Make sure that the machine is off, and [taint its node](guide/failures.md#a-node-is-lost).",
        WaitReason::VolumeAttached => "Wait about six minutes, or [have it detached at once](hooks.md#lost-nodes).",
        WaitReason::NotSelected => {
            "Make the Service [qualify](roles.md#traffic), or [move the primary back](roles.md#services-that-select-the-first-pod)."
        }
        WaitReason::MembersNotCurrent => "Run `guardian check`, and look at the pod's node.",
        WaitReason::ClusterRestart => {
            "Bring back the pods that the message names, or [start without them](hooks.md#when-all-pods-are-lost)."
        }
        WaitReason::ReplacingData | WaitReason::VolumeReplacement => {
            "If its command has ended, run the one that the message names."
        }
        WaitReason::UpdateStopped => "[Correct the template, or roll back](guide/updates.md#when-an-update-stops).",
        WaitReason::ApiUnavailable => "Check the API server, and the network path to it.",
        WaitReason::PodPending => GET_STARTED,
        WaitReason::PodTerminating => "Check whether [its node is lost](guide/failures.md#a-node-is-lost).",
        WaitReason::VolumeGrowing | WaitReason::VolumeCannotGrow => "[Find the cause](volumes.md#when-a-volume-cannot-grow).",
    }
}

fn remedy_of_finding(rule: &str) -> &'static str {
    match rule {
        "archive-fails" => "Repair `archive_command`, whose error is in the server's log.",
        "binary-logs-fill-volume" => "Run the task [`purge-binary-logs`](databases/mysql.md#repairs).",
        "checksum-failed" => "[Replace the pod's volume](guide/failures.md#a-volume-is-lost-or-damaged), or restore a backup.",
        "collation-changed" => {
            "Return to the previous image, or [rebuild the indexes](databases/postgres.md#a-changed-collation-version)."
        }
        "connections-running-out" => "Close idle connections, or raise the server's limit.",
        "data-not-on-volume" => "Back the database up, and then give it a persistent volume.",
        "not-persistent" | "loses-writes" => {
            "[Turn the append-only file on](databases/redis.md#redis-basic), or write `cache: true` into the policy."
        }
        "named-by-address" | "orphaned-file" => FOLLOW_STATUS,
        "no-sentinel-quorum" => "Run at least three Sentinels, and bring back those that are down.",
        "no-stop-signal" => "Start the server with `exec`. Until then, a built-in policy sends the signal itself.",
        "maxmemory-nearly-reached" => "Raise `maxmemory`, delete keys, or allow evictions.",
        "no-room-for-snapshot" | "volume-contents" | "wal-not-kept" => ENLARGE,
        "save-fails" => "Read the server's log. The usual cause is a full volume.",
        "old-init" => RESTART,
        "password-rejected" | "primary-has-other-password" => {
            "[Restore the Secret, or store the new password](tasks/rotate-a-password.md#if-the-secret-has-changed-first)."
        }
        "replica-behind" | "replica-disconnected" | "replication-stopped" | "not-replicating" => {
            "Read the replica's log, and check that its primary runs."
        }
        "slots-not-served" => "Bring back a pod of that shard.",
        "slot-holds-wal" => "Bring the slot's consumer back, or drop the slot.",
        "subscription-writes" => "Disable the subscription until there is room.",
        "subscriptions-off" => "Make room, and delete the pod.",
        "transaction-ids-running-out" => "End what holds the oldest transaction, and run `vacuumdb --all --freeze`.",
        "two-primaries" => "Save what clients have written to the wrong pod, and make it a replica.",
        "upgrade-skipped" => "Run `mariadb-upgrade`.",
        "writes-refused" => "Remove the cause that the message names, such as an alarm of the server.",
        "modules-loaded-twice" => "Start `redis-server` with `command`, and load the modules in its configuration file.",
        other => panic!("the rule {other} has no remedy"),
    }
}

const fn meaning_of(shortage: Shortage) -> &'static str {
    match shortage {
        Shortage::VolumeFull => "A volume is full, or PostgreSQL has needed its reserve.",
        Shortage::VolumeFilling => "A volume is nearly full, or will be full soon.",
        Shortage::Inodes => "A volume has few inodes left.",
        Shortage::Memory => "The container is close to its memory limit.",
    }
}

fn section(heading: &str, problems: impl Iterator<Item = (Kind, String)>) -> String {
    let mut problems: Vec<_> = problems.filter(|(kind, _)| kind.patience().is_some()).collect();
    problems.sort_by_key(|(kind, _)| kind.name().to_owned());
    let rows = problems.iter().map(|(kind, meaning)| {
        let bold = if kind.severity() == Severity::Error { "**" } else { "" };
        format!("| {bold}`{}`{bold} | {} | {} |\n", kind.name(), meaning.trim(), remedy(kind))
    });
    format!("\n## {heading}\n\n| problem | meaning | what to do |\n|---|---|---|\n{}", rows.collect::<String>())
}

#[test]
fn the_page_has_every_problem_with_a_remedy() {
    let with_facts = |kind: Kind| (kind.clone(), kind.facts());
    let plain = PLAIN.iter().map(|(kind, meaning)| (kind.clone(), (*meaning).to_owned()));
    let shortages = Shortage::ALL.map(|shortage| (Kind::Shortage(shortage), meaning_of(shortage).to_owned()));
    let findings = RULES.iter().map(|rule| Kind::Finding(rule.name.to_owned()));
    let waits = WaitReason::ALL.iter().copied().map(Kind::Wait);
    let page = [
        INTRODUCTION.to_owned(),
        section("Pods, volumes and backups", plain.chain(shortages)),
        section("Reported by the database", findings.map(with_facts)),
        section("Actions that wait", waits.map(with_facts)),
    ];
    expect_file!["../../../../docs/problems.md"].assert_eq(&page.concat());
}
