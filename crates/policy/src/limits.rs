//! Limits and defaults of the policy language.

use std::time::Duration;

/// `apiVersion` of the policy document.
pub const API_VERSION: &str = "stateful-guardian.io/v1alpha1";
/// `kind` of the policy document.
pub const KIND: &str = "GuardianPolicy";

/// Maximum bytes of a policy ConfigMap, keys and values together: a quarter of the API server's limit for a ConfigMap (1 MiB). So a
/// watch of one policy in each of 1,000 namespaces receives at most 256 MiB. What `from` stands for does not count.
pub const MAX_POLICY_BYTES: usize = 256 * 1024;
/// Maximum bytes of all policies together that are not approved. Without this limit, a user who may create ConfigMaps in any namespace,
/// enabled or not, could fill the memory of webhook and controller. It is enough for 64 of the largest policies, or for thousands of usual ones.
pub const MAX_WAITING_BYTES: usize = 16 * 1024 * 1024;
/// Maximum bytes of a script. The runner's protocol relies on it: a request of 1 MiB can hold a script of this size with every byte escaped.
pub const MAX_SCRIPT_BYTES: usize = 64 * 1024;
/// Longest timeout of a hook.
pub const MAX_TIMEOUT: Duration = Duration::from_secs(24 * 3600);
/// Maximum number of attempts after the first.
pub const MAX_RETRIES: u32 = 100;
/// Maximum number of rules of a policy: all of them are evaluated whenever something about a StatefulSet changes.
pub const MAX_RULES: usize = 200;
/// Maximum number of metrics of a policy. Together with the role that is 51 probes, fewer than a request to the runner may contain
/// ([`MAX_PROBES`](guardian_hook::protocol::MAX_PROBES), 64), and their outputs take at most 1.6 MiB: see
/// [`metric::MAX_OUTPUT`](guardian_lifecycle::metric::MAX_OUTPUT).
pub const MAX_METRICS: usize = 50;
/// Maximum number of failures that are kept for an ordinal: no rule by cause needs more. With their reasons they take 0.3 KiB.
pub const MAX_FAILURES: usize = 5;
/// Default timeout of a hook.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a pod waits by default for its `join` or `rejoin` after the start of its container; then it becomes ready without it. The controller reacts
/// within a second, so nearly all of this is available to the hook. Liveness and readiness probes wait just as long.
pub const READY_WITHIN: Duration = Duration::from_secs(60);
/// Time left for the application's own reaction to SIGTERM after the last preStop handler.
pub const STOP_TIME: Duration = Duration::from_secs(10);
/// Longest `terminationGracePeriodSeconds` that is ever written: a drain waits this long for a pod that hangs.
pub const MAX_GRACE: Duration = Duration::from_secs(600);
/// How long a preStop that needs what only the controller knows waits for it, by default. The controller needs an exec after it has seen the
/// deletion: 55 ms, but more than half a second on a busy node. Without a controller, the hook runs with the reason `Unknown`.
pub const STOP_WAIT: Duration = Duration::from_secs(2);
/// The same for `init`: longer than another controller needs to take over, because a wrong start may cost data, and a late one does not.
pub const START_WAIT: Duration = Duration::from_secs(30);
/// How long an eviction waits by default for members that are not back. Managed node upgrades wait longer for a pod: 15 minutes at least.
pub const EVICTIONS_WAIT: Duration = Duration::from_secs(600);
/// Default pause before the second attempt of a hook; it doubles with each further attempt.
pub const DEFAULT_BACKOFF: Duration = Duration::from_secs(5);

/// The roles that stand for the primary, unless a policy names another one.
pub const USUAL_PRIMARY_ROLES: [&str; 3] = ["primary", "master", "leader"];

/// Labels that a metric may not have: those of every series of an application, and those that Prometheus adds when it scrapes.
pub(super) const RESERVED_LABELS: [&str; 5] = ["namespace", "set", "pod", "job", "instance"];
/// How long a backup or a proof may take by default.
pub const BACKUP_TIMEOUT: Duration = Duration::from_hours(6);
