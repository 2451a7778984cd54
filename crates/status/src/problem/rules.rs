//! What the findings of the built-in policies mean. A script's own text can name tables and users, so a message has these sentences instead.

use guardian_policy::finding::Severity::{self, Error, Warning};

pub(super) struct Rule {
    pub(super) name: &'static str,
    pub(super) severity: Severity,
    pub(super) facts: &'static str,
    pub(super) impact: &'static str,
}

const fn rule(name: &'static str, severity: Severity, facts: &'static str, impact: &'static str) -> Rule {
    Rule { name, severity, facts, impact }
}

const FILLS: &str = "Writes fail when the volume is full.";
const EMPTIES: &str = "The database will not survive its next restart.";
const STALE: &str = "Clients of this replica read old data.";
const LOCKED_OUT: &str = "Clients that use this password cannot log in.";

pub(super) const RULES: [Rule; 33] = [
    rule("archive-fails", Warning, "`archive_command` fails or hangs, so the server keeps all WAL.", FILLS),
    rule("binary-logs-fill-volume", Warning, "Binary logs fill more than a quarter of the volume.", FILLS),
    rule(
        "checksum-failed",
        Error,
        "A page of the data has failed its checksum.",
        "Queries and backups that read this page fail.",
    ),
    rule(
        "collation-changed",
        Error,
        "The C library sorts text differently than when the indexes were built.",
        "Queries can miss rows until those indexes are rebuilt.",
    ),
    rule(
        "connections-running-out",
        Warning,
        "All or nearly all connections are in use.",
        "New clients may be refused. Those that are connected keep working.",
    ),
    rule("data-not-on-volume", Error, "The data is on no PersistentVolume.", EMPTIES),
    rule("not-persistent", Error, "The server saves its data in no file.", EMPTIES),
    rule(
        "named-by-address",
        Error,
        "A member is registered under the IP address of its pod.",
        "The member will not survive its next restart, because the next pod has another address.",
    ),
    rule(
        "no-sentinel-quorum",
        Warning,
        "Too few Sentinels would be left without the primary's pod.",
        "Sentinel could not replace a lost primary.",
    ),
    rule(
        "no-stop-signal",
        Warning,
        "The stop signal of Kubernetes does not reach the server.",
        "A restart can kill the server, which then loses what it has not saved.",
    ),
    rule(
        "maxmemory-nearly-reached",
        Warning,
        "Redis uses most of `maxmemory`, and may evict no key.",
        "Redis refuses writes when it reaches that limit.",
    ),
    rule(
        "no-room-for-snapshot",
        Warning,
        "The next snapshot would not fit on the volume.",
        "Redis may refuse writes when a save fails.",
    ),
    rule(
        "old-init",
        Warning,
        "The pod still has the hook `init` of an earlier policy version.",
        "A start on a full volume can delete WAL that is needed.",
    ),
    rule("orphaned-file", Warning, "A crash has left a large file that belongs to no table.", FILLS),
    rule("password-rejected", Error, "The server rejects a password that its pod has.", LOCKED_OUT),
    rule("primary-has-other-password", Warning, "The primary has another password than this pod.", LOCKED_OUT),
    rule("replica-behind", Warning, "The replica is far behind its primary.", STALE),
    rule("replica-disconnected", Warning, "The replica is not connected to its primary.", STALE),
    rule("replication-stopped", Warning, "The replication has stopped.", STALE),
    rule("not-replicating", Warning, "The replica does not replicate.", STALE),
    rule(
        "save-fails",
        Error,
        "Redis cannot save its data to the volume.",
        "Redis may refuse writes, and a restart loses the newest data.",
    ),
    rule("slots-not-served", Error, "A shard of Redis Cluster has no working primary.", "Its keys cannot be read or written."),
    rule(
        "loses-writes",
        Warning,
        "Redis has no append-only file.",
        "A crash of the primary loses all writes since its last snapshot.",
    ),
    rule("slot-holds-wal", Warning, "A replication slot holds WAL that fills the volume.", FILLS),
    rule("subscription-writes", Warning, "A subscription keeps writing to the full volume.", "That can stop the server."),
    rule(
        "subscriptions-off",
        Warning,
        "Subscriptions were turned off for a start on a full volume.",
        "Their tables get no changes until the pod is deleted.",
    ),
    rule(
        "transaction-ids-running-out",
        Error,
        "A database has used more than half of its transaction IDs.",
        "PostgreSQL refuses writes before a wraparound.",
    ),
    rule("two-primaries", Error, "Two pods are primaries.", "Clients may write to two different servers."),
    rule(
        "upgrade-skipped",
        Warning,
        "The system tables are those of an earlier version, because `mariadb-upgrade` has not run.",
        "Some statements and dumps can fail.",
    ),
    rule("volume-contents", Warning, "`guardian status` names the largest tables and files on the volume.", FILLS),
    rule(
        "wal-not-kept",
        Warning,
        "The guardian has lowered `wal_keep_size`, because the volume was nearly full.",
        "Point-in-time recovery may have a gap until the next base backup.",
    ),
    rule("writes-refused", Error, "The server refuses writes.", "Writes of the application fail."),
    rule("modules-loaded-twice", Warning, "Redis is told twice to load a module.", "The server may not start again."),
];

pub(super) fn find(name: &str) -> Option<&'static Rule> {
    RULES.iter().find(|rule| rule.name == name)
}
