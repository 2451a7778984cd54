//! What a simulation assumes, in figures. Each simulation states them.

use std::time::Duration;

use jiff::SignedDuration;

/// Duration of a hook, unless one is given.
pub(super) const HOOK: Duration = Duration::from_millis(500);
/// What `position` prints, unless something else is given.
pub(super) const POSITION: &str = "data 1";
/// From the end of a container to its next start. The kubelet makes the first restart immediately, and the container runtime takes about a second.
pub(super) const RESTART: SignedDuration = SignedDuration::from_secs(1);
/// From the creation of a pod to the start of its containers, or of its init hook: it is scheduled, and volume and image are there.
pub(super) const START: SignedDuration = SignedDuration::from_secs(2);
/// From the start of its containers until a pod is ready.
pub(super) const READY: SignedDuration = SignedDuration::from_secs(1);
/// From the end of a pod's preStop until it is gone.
pub(super) const STOP: SignedDuration = SignedDuration::from_secs(1);
/// The first pause of a kubelet before it repeats a failed init container. It doubles, up to [`MAX_INIT_AGAIN`].
pub(super) const INIT_AGAIN: SignedDuration = SignedDuration::from_secs(10);
/// The longest such pause.
pub(super) const MAX_INIT_AGAIN: SignedDuration = SignedDuration::from_mins(5);
/// Pause before a drain repeats an eviction that waits for a hand-over: the `Retry-After` of the response.
pub(super) const ASK_AGAIN: SignedDuration = SignedDuration::from_secs(1);
/// The same if a PodDisruptionBudget denies it, as in `kubectl drain`.
pub(super) const ASK_BUDGET_AGAIN: SignedDuration = SignedDuration::from_secs(5);
/// How long a node does not respond before its pods are not ready any more (`node-monitor-grace-period`).
pub(super) const NOT_READY: SignedDuration = SignedDuration::from_secs(50);
/// How long after that they are evicted (`tolerationSeconds` of the default tolerations).
pub(super) const TOLERATED: SignedDuration = SignedDuration::from_secs(300);
/// When the Node object of a lost node is deleted, and its pods with it.
pub(super) const NODE_DELETED: SignedDuration = SignedDuration::from_secs(600);
/// How long the nodes of a zone are without power: not long enough for the eviction of their pods.
pub(super) const OUTAGE: SignedDuration = SignedDuration::from_secs(120);
/// How long a StatefulSet has no replicas in `scale-to-zero`.
pub(super) const NIGHT: SignedDuration = SignedDuration::from_mins(10);
/// Interval between two measurements of a rule's value.
pub(super) const MEASURED: SignedDuration = SignedDuration::from_secs(5);
/// Memory limit of a container in the simulation of a rule: 1 GiB. Its CPU limit is one core.
pub(super) const MEMORY: f64 = 1024.0 * 1024.0 * 1024.0;
/// Size of its data volume: 10 GiB.
pub(super) const DISK: f64 = 10.0 * MEMORY;

/// Longest simulated time of a simulation: four times the longest pause between two attempts of a hook (15 minutes), and six times [`NODE_DELETED`].
pub(super) const MAX_TIME: SignedDuration = SignedDuration::from_hours(1);
/// The same for the start of the StatefulSet before the scenario. With `readyAfter`, a pod may take 60 s to become ready, one after the other:
/// this is enough for 1,440 pods.
pub(super) const MAX_START: SignedDuration = SignedDuration::from_hours(24);
/// Maximum number of passes of a simulation. A rule causes one every 5 s, which is 720 times in [`MAX_TIME`]; a drain asks at most 720 times;
/// each hook takes three passes.
pub(super) const MAX_PASSES: u32 = 10_000;
/// Maximum number of replicas. Each pass examines every pod, so a simulation examines a million pods at most, which takes seconds.
pub(super) const MAX_REPLICAS: u32 = 100;
/// If nothing is open, a simulation ends after this time without a change. It is longer than a silent pod keeps its role, unless roles are read
/// less often than every 100 s, and as long as a rule trusts a value without a new measurement.
pub(super) const CALM: SignedDuration = SignedDuration::from_mins(5);
