//! The policy document as it is written: typed, with all keys known, and each value with its position in the text.
//!
//! These types check only what a YAML parser can check; [`super::parse`] turns them into a [`super::Policy`]. The JSON Schema is generated from
//! them, so their comments are shown by editors and in the reference of `docs/policy.md`.

pub(super) mod backup;
pub(super) mod drill;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;

use super::hooks::WrittenHooks;
use super::limits::{API_VERSION, KIND};
use super::parts::{Collect, Deletion, OwnPreStop, ReadyAfter};
use super::rule::Usage;
use super::written::hook::{Hook, Task};
use super::written::value::{Scalar, Spanned, Time};

/// The JSON Schema of the document (draft 2020-12), for editors. It checks the structure. [`super::parse`] checks the rest, such as
/// whether a name is declared.
#[must_use]
pub fn json_schema() -> serde_json::Value {
    schemars::schema_for!(Document).to_value()
}

/// Policy for StatefulSets of a namespace.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[schemars(title = "GuardianPolicy")]
pub(super) struct Document {
    /// `stateful-guardian.io/v1alpha1`
    #[schemars(extend("const" = API_VERSION))]
    pub(super) api_version: Spanned<String>,
    /// `GuardianPolicy`
    #[schemars(extend("const" = KIND))]
    pub(super) kind: Spanned<String>,
    /// [Built-in policy](databases.md#policies-that-come-with-the-guardian) to start from, such as `postgres`
    pub(super) from: Option<Spanned<String>>,
    /// Settings of the built-in policy that `from` names
    pub(super) with: Option<Spanned<BTreeMap<String, String>>>,
    /// Hooks or other parts to leave out of the built-in policy that `from` names
    pub(super) without: Option<Spanned<Vec<String>>>,
    /// Built-in policy of which this one is a copy, as `guardian explain --full` writes it. The guardian then knows the database
    pub(super) copy_of: Option<Spanned<String>>,
    /// Selects StatefulSets by their own labels, with `matchLabels` or `matchExpressions`. Default: all in the namespace
    pub(super) selector: Option<LabelSelector>,
    /// Selects StatefulSets by their names. With a `selector`, both have to match
    pub(super) stateful_sets: Option<Spanned<Vec<Spanned<String>>>>,
    /// Makes these StatefulSets [one database](updates.md#several-statefulsets-as-one-database) with others, also those of other policies
    pub(super) group: Option<Spanned<Group>>,
    /// Container in which commands run. Default: the first container of the pod template
    pub(super) container: Option<Spanned<String>>,
    /// If `true`, scripts can [include functions](#shared-functions) from the key `shared-functions.sh`
    pub(super) shared_functions: Option<Spanned<bool>>,
    /// Safeguards that need no hook, such as a quorum and deletion protection
    pub(super) protect: Option<Protect>,
    /// How the webhook adds the guardian's containers and handlers to the pod template
    pub(super) inject: Option<Inject>,
    /// With `join`, a pod becomes [ready](hooks.md#ready-only-after-joining) only when its `join` or `rejoin` has succeeded, or `readyWithin` has passed
    pub(super) ready_after: Option<Spanned<ReadyAfter>>,
    /// How long `readyAfter` may delay readiness, counted from the container's start. Default: 60s
    pub(super) ready_within: Option<Spanned<Time>>,
    /// Commands that run at certain points in the life of a pod
    pub(super) hooks: Option<WrittenHooks>,
    /// Command that prints the [role](roles.md) of its pod, such as `primary`
    pub(super) role: Option<Spanned<Role>>,
    /// Command that succeeds if the database [accepts writes](roles.md#checking-writes) through its pod
    pub(super) writes: Option<Spanned<WriteCheck>>,
    /// Command that prints the [identity of the data](data.md#when-the-data-is-gone), such as PostgreSQL's system identifier
    pub(super) identity: Option<Spanned<Poll>>,
    /// Command that prints the [problems of the database](data.md#what-the-database-reports), and which versions can use its data
    pub(super) inspect: Option<Spanned<Poll>>,
    /// Command that [holds disk space back](running-out.md#a-reserve-in-your-own-policy), and releases it when the volume is full
    pub(super) reserve: Option<Spanned<Poll>>,
    /// Command that [stops the server](data.md#will-it-come-back) in a pod that is being deleted, if `inspect` has reported `no-stop-signal` there
    pub(super) stop: Option<Spanned<Poll>>,
    /// Commands that print [metrics](metrics.md) of the database. At most 50
    pub(super) metrics: Option<Vec<Spanned<Metric>>>,
    /// Process that keeps a session with the database, and [answers these checks](metrics.md#a-monitor) without starting their commands
    pub(super) monitor: Option<Spanned<Monitor>>,
    /// What runs the commands of `role`, `writes` and `metrics`: the controller (`exec`, the default) or a [sidecar](metrics.md#agents) (`agent`)
    pub(super) collect: Option<Collect>,
    /// [Actions](rules.md) to take when a value crosses a threshold or a pod fails. At most 200 rules
    #[schemars(length(max = 200))]
    pub(super) rules: Option<Spanned<Vec<Spanned<Rule>>>>,
    /// Named commands that a [schedule](operations.md#tasks-on-a-schedule), a rule or `guardian run` can start
    pub(super) tasks: Option<BTreeMap<String, Spanned<Task>>>,
    /// Lets rules and `guardian shed` [take a pod out of its Services](roles.md#traffic)
    pub(super) traffic: Option<Traffic>,
    /// If `true`, a [file](roles.md#members) in each pod lists all members
    pub(super) members: Option<bool>,
    /// If `true`, the database is a [cache](data.md#caches): nothing is reported or refused because it starts empty
    pub(super) cache: Option<bool>,
    /// [Backups](backups.md) with their proofs and retention, and whether an empty database is restored
    pub(super) backup: Option<Spanned<backup::Backup>>,
    /// Names of things that a dump may [lack](backups.md#what-a-dump-contains). A warning of a backup that has one of these texts is no problem
    pub(super) accepted_omissions: Option<Vec<String>>,
    /// How pods are updated. Default: Kubernetes follows the StatefulSet's `updateStrategy`
    pub(super) update: Option<Update>,
    /// [Sizes of the PVCs](volumes.md#grow-a-volume), by their name in `volumeClaimTemplates`
    pub(super) volumes: Option<BTreeMap<String, Volume>>,
    /// The use from which a volume or the memory is [reported](running-out.md#warnings-for-every-policy)
    pub(super) warn_at: Option<WarnAt>,
    /// Commands with which [`guardian drill`](drill.md#commands-of-your-own) writes to a copy of the database, and checks its members
    pub(super) drill: Option<Spanned<drill::Drill>>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct WarnAt {
    /// Percentage of a volume's bytes or inodes, such as `90%`. Default: 85%, or 75% on a node's own disk
    pub(super) volume: Option<Spanned<Scalar>>,
    /// Percentage of the container's memory limit. With `100%`, only a kill is reported. Default: 90%
    pub(super) memory: Option<Spanned<Scalar>>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Group {
    /// Name of the group within its namespace
    pub(super) name: Spanned<String>,
    /// StatefulSets with a lower number are updated first. Among equals, the one with the primary is the last. Default: 0
    pub(super) order: Option<u32>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct LabelSelector {
    /// Labels that must have exactly these values
    pub(super) match_labels: Option<BTreeMap<String, String>>,
    /// Further requirements
    pub(super) match_expressions: Option<Vec<Expression>>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Expression {
    /// Label key
    pub(super) key: String,
    /// `In`, `NotIn`, `Exists` or `DoesNotExist`
    pub(super) operator: Spanned<Operator>,
    /// Values for `In` and `NotIn`
    pub(super) values: Option<Vec<String>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
pub(super) enum Operator {
    In,
    NotIn,
    Exists,
    DoesNotExist,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Protect {
    /// PriorityClass for the pods. It is ignored if it does not exist, or if its name begins with `system-`
    pub(super) priority_class_name: Option<Spanned<String>>,
    /// If `true`, the policy's values replace [those that the StatefulSet sets](policy.md#what-the-guardian-writes)
    #[serde(rename = "override")]
    pub(super) overrides: Option<bool>,
    /// How many pods must stay ready: `majority`, `all-but-one`, a number or a percentage
    pub(super) quorum: Option<Spanned<Scalar>>,
    /// If `true`, the controller maintains a [PodDisruptionBudget](updates.md#poddisruptionbudgets). Requires `protect.quorum`
    pub(super) disruption_budget: Option<Spanned<bool>>,
    /// Scaling below this number of replicas is denied. Scaling to zero is a shutdown, and is denied only if this number is `1`
    #[schemars(range(min = 1))]
    pub(super) min_replicas: Option<Spanned<u32>>,
    /// With `deny`, the StatefulSet can be deleted only if it has the annotation `stateful-guardian.io/allow-deletion: "true"`
    pub(super) deletion: Option<Deletion>,
    /// If `true`, [the namespace and the PVCs of its releases](data.md#protect-a-namespace) can be deleted only with that annotation
    pub(super) namespace: Option<bool>,
    /// Topology keys, such as `kubernetes.io/hostname`, over which the scheduler spreads the pods if it can
    pub(super) spread: Option<Spanned<Vec<Spanned<String>>>>,
    /// How long [an eviction](updates.md#drains) may wait for other members to join or rejoin. `0s` disables the wait. Default: 10m
    pub(super) evictions_wait: Option<Spanned<Time>>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Inject {
    /// Position of the guardian's init containers among yours: `first` (the default), `last`, `before:NAME` or `after:NAME`
    #[schemars(regex(pattern = "^(first|last|(before|after):.+)$"))]
    pub(super) init_order: Option<Spanned<String>>,
    /// The StatefulSet's own `preStop` runs after the policy's hook (`chain`, the default), before it (`first`), instead of it (`keep`) or not at all (`replace`, the default with `protect.override`). HTTP and TCP handlers cannot be chained, and are kept
    pub(super) own_pre_stop: Option<OwnPreStop>,
    /// Image with a static BusyBox, such as `busybox:1.37-musl`, from which scripts get [a shell](policy.md#images-without-a-shell)
    pub(super) shell: Option<Spanned<String>>,
    /// Keep the guardian's emptyDir in memory, for nodes that mount other emptyDirs with `noexec`. Its files count for the pod's memory limit
    pub(super) in_memory: Option<bool>,
    /// With `false`, the controller copies no program into [running pods](in-place.md), so a basic policy takes effect only with the next template change. Default: true
    pub(super) in_place: Option<bool>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Role {
    /// Key of this ConfigMap that holds the script
    pub(super) script: Option<Spanned<String>>,
    /// Program and arguments, as a list
    pub(super) command: Option<Spanned<Vec<String>>>,
    /// Container to run in. Default: the policy's `container`
    pub(super) container: Option<Spanned<String>>,
    /// After this time the command is killed. Default: 30s
    pub(super) timeout: Option<Spanned<Time>>,
    /// How often the command runs. Default: 5s
    pub(super) every: Option<Spanned<Time>>,
    /// With `rejoin`, the `rejoin` hook runs in the other pods [when the primary changes](roles.md#when-the-primary-changes). Default: `report`
    pub(super) outdated: Option<Spanned<Outdated>>,
    /// Additional environment variables
    pub(super) env: Option<BTreeMap<String, Spanned<String>>>,
    /// With `move`, the controller points a [Service that selects the first pod](roles.md#services-that-select-the-first-pod) to the primary. Default:
    /// `report`
    pub(super) pinned: Option<Pinned>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct WriteCheck {
    /// Key of this ConfigMap that holds the script
    pub(super) script: Option<Spanned<String>>,
    /// Program and arguments, as a list
    pub(super) command: Option<Spanned<Vec<String>>>,
    /// Container to run in. Default: the policy's `container`
    pub(super) container: Option<Spanned<String>>,
    /// After this time the command is killed. Default: 30s
    pub(super) timeout: Option<Spanned<Time>>,
    /// How often the command runs. Default: 5s
    pub(super) every: Option<Spanned<Time>>,
    /// With `role:NAME`, the write check runs only in pods with that role. Default: all pods
    #[schemars(regex(pattern = "^role:.+$"))]
    pub(super) on: Option<Spanned<String>>,
    /// Additional environment variables
    pub(super) env: Option<BTreeMap<String, Spanned<String>>>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Poll {
    /// Key of this ConfigMap that holds the script
    pub(super) script: Option<Spanned<String>>,
    /// Program and arguments, as a list
    pub(super) command: Option<Spanned<Vec<String>>>,
    /// Container to run in. Default: the policy's `container`
    pub(super) container: Option<Spanned<String>>,
    /// After this time the command is killed. Default: 30s
    pub(super) timeout: Option<Spanned<Time>>,
    /// How often the command runs. Default: 15s
    pub(super) every: Option<Spanned<Time>>,
    /// With `role:NAME`, the command runs only in pods with that role. `identity` also waits until the pod is ready. Default: all pods
    #[schemars(regex(pattern = "^role:.+$"))]
    pub(super) on: Option<Spanned<String>>,
    /// Additional environment variables
    pub(super) env: Option<BTreeMap<String, Spanned<String>>>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Monitor {
    /// Key of this ConfigMap that holds the script
    pub(super) script: Option<Spanned<String>>,
    /// Program and arguments, as a list
    pub(super) command: Option<Spanned<Vec<String>>>,
    /// The checks about which it is asked, such as `role` or `metrics.NAME`. Default: all that run in the policy's `container`
    pub(super) checks: Option<Vec<Spanned<String>>>,
    /// Additional environment variables
    pub(super) env: Option<BTreeMap<String, Spanned<String>>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) enum Outdated {
    Report,
    Rejoin,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) enum Pinned {
    Report,
    Move,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Metric {
    /// Name of the metric in Prometheus
    pub(super) name: Spanned<String>,
    /// Type of the metric: `gauge` or `counter`
    #[serde(rename = "type")]
    pub(super) kind: MetricKind,
    /// Description of the metric in Prometheus
    pub(super) help: Option<String>,
    /// Key of this ConfigMap that holds the script
    pub(super) script: Option<Spanned<String>>,
    /// Program and arguments, as a list
    pub(super) command: Option<Spanned<Vec<String>>>,
    /// Container to run in. Default: the policy's `container`
    pub(super) container: Option<Spanned<String>>,
    /// After this time the command is killed. Default: 30s
    pub(super) timeout: Option<Spanned<Time>>,
    /// How often the metric's command runs. Default: 15s
    pub(super) every: Option<Spanned<Time>>,
    /// Names of the metric's labels, in addition to `namespace`, `set` and `pod`
    pub(super) labels: Option<Vec<Spanned<String>>>,
    /// With `role:NAME`, the metric is collected only from pods with that role. Default: all pods
    #[schemars(regex(pattern = "^role:.+$"))]
    pub(super) on: Option<Spanned<String>>,
    /// Additional environment variables
    pub(super) env: Option<BTreeMap<String, Spanned<String>>>,
}

#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) enum MetricKind {
    Gauge,
    Counter,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Rule {
    /// Name of the rule, unique within the policy
    pub(super) name: Spanned<String>,
    /// Condition that triggers the rule. It has a `usage`, a `metric` or a `cause`
    pub(super) when: Spanned<Condition>,
    /// Condition that ends the rule, with `above`, `below` and `for`. By default, the rule ends as soon as `when` is false
    pub(super) until: Option<Spanned<Until>>,
    /// Actions, each tried only if those before it did not help: `shed`, `rejoin`, `recreate`, `resize`, `switchover`, `freeze` or `{run: TASK}`
    #[serde(rename = "do")]
    pub(super) actions: Spanned<Vec<Spanned<Action>>>,
    /// Tasks to run when the rule has ended: `{run: TASK}`
    pub(super) undo: Option<Vec<Undo>>,
    /// For the action `resize`: the highest limit (`max`) and the step (`by`, 25% by default) of `cpu` and `memory`, or of the [`disk`](volumes.md#grow-a-volume-automatically)
    pub(super) resize: Option<Spanned<Resize>>,
    /// How many `pods` the rule may act on in a period (`every`)
    pub(super) budget: Option<Budget>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Condition {
    /// Resource to watch: the container's `cpu`, `memory` or `throttling`, or the `disk` space of its data volume
    pub(super) usage: Option<Spanned<Usage>>,
    /// For `usage: disk`, a name in `volumeClaimTemplates`. Default: the first one that the container mounts
    pub(super) volume: Option<Spanned<String>>,
    /// Name of the metric to watch, which this policy must define
    pub(super) metric: Option<Spanned<String>>,
    /// [Reasons](policy.md#reasons) of the failures to count, such as `[Crash, OOMKilled]`
    pub(super) cause: Option<Spanned<Vec<Spanned<String>>>>,
    /// The rule triggers above this value: a number for a `metric`, and a percentage of the limit or a quantity such as `512Mi` for a `usage`
    pub(super) above: Option<Spanned<Scalar>>,
    /// The rule triggers below this value, which has the same format as `above`
    pub(super) below: Option<Spanned<Scalar>>,
    /// Compares a counter's increase per second, averaged over this period (30s to 15m), with the threshold
    pub(super) rate: Option<Spanned<Time>>,
    /// If `true`, the rule triggers when the metric's command fails or prints no value
    pub(super) absent: Option<Spanned<bool>>,
    /// How long the condition must be true without interruption
    #[serde(rename = "for")]
    pub(super) during: Option<Spanned<Time>>,
    /// How many failures trigger the rule, at most 5. Default: 1
    #[schemars(range(min = 1, max = 5))]
    pub(super) times: Option<Spanned<u32>>,
    /// Period in which failures are counted. Default: 10m
    pub(super) within: Option<Spanned<Time>>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Until {
    /// The rule ends above this value
    pub(super) above: Option<Spanned<Scalar>>,
    /// The rule ends below this value
    pub(super) below: Option<Spanned<Scalar>>,
    /// How long the condition must be true without interruption
    #[serde(rename = "for")]
    pub(super) during: Option<Spanned<Time>>,
}

/// `shed`, `rejoin`, `recreate`, `resize`, `switchover`, `freeze`, or `run` with the name of a task
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) enum Action {
    Shed,
    Rejoin,
    Recreate,
    Resize,
    Switchover,
    Freeze,
    Run(Spanned<String>),
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Undo {
    /// Name of the task
    pub(super) run: Spanned<String>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Resize {
    /// CPU limit
    pub(super) cpu: Option<Spanned<Growth>>,
    /// Memory limit
    pub(super) memory: Option<Spanned<Growth>>,
    /// Size of the PVC that the rule measures
    pub(super) disk: Option<Spanned<Growth>>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Volume {
    /// Smaller PVCs are expanded to this size, such as `200Gi`. Larger ones keep their size
    pub(super) size: Spanned<Scalar>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Growth {
    /// Increase per step: a whole percentage of the limit, or a quantity such as `256Mi`. Default: 25%
    pub(super) by: Option<Spanned<Scalar>>,
    /// Highest limit, such as `2Gi`
    pub(super) max: Spanned<Scalar>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Budget {
    /// Number of pods
    #[schemars(range(min = 1))]
    pub(super) pods: Spanned<u32>,
    /// Period of time, such as `10m`
    pub(super) every: Spanned<Time>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Traffic {
    /// Names of the Services that a pod can be taken out of
    pub(super) services: Spanned<Vec<Spanned<String>>>,
    /// Hook that runs in a pod when it is taken out of its Services, to close its connections
    pub(super) drain: Option<Spanned<Hook>>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Update {
    /// `guarded` replaces pods [one by one, the primary last](updates.md). `recreate` replaces all at once. `unblock` leaves the update to Kubernetes,
    /// but [removes a broken pod that blocks it](updates.md#updates-by-kubernetes)
    pub(super) strategy: Strategy,
    /// If `true`, each update waits for `guardian update approve`
    pub(super) approval: Option<Spanned<bool>>,
    /// Pod to update first, without a switchover: `role:NAME` or `ordinal:N`
    #[schemars(regex(pattern = "^(ordinal:[0-9]+|role:.+)$"))]
    pub(super) first: Option<Spanned<String>>,
    /// Pods to update last: `role:NAME` or `ordinal:N`. Default: the primary
    #[schemars(regex(pattern = "^(ordinal:[0-9]+|role:.+)$"))]
    pub(super) last: Option<Spanned<String>>,
    /// Maintenance window in which pods may be updated, such as `Sat 02:00-05:00 UTC`
    pub(super) window: Option<Spanned<String>>,
    /// If `true`, each update waits for a [snapshot](snapshots.md#before-each-update) of all volumes
    pub(super) snapshot: Option<Spanned<bool>>,
    /// Number of snapshots from before updates to [keep](snapshots.md#deleting-old-snapshots). Default: all
    #[schemars(range(min = 1))]
    pub(super) keep: Option<Spanned<usize>>,
}

#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) enum Strategy {
    Guarded,
    Recreate,
    Unblock,
}
