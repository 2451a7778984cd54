//! A policy: what a team wants done for its StatefulSets in which situation.
//!
//! A [`Policy`] is always valid: [`parse`] is the only way to create one from text, and it checks every reference, limit and key.
//!
//! | files | what |
//! |---|---|
//! | `hooks` | the table of hooks: a new one is a row there |
//! | `hook`, `rule`, `parts`, `selector` | one hook or task, one rule, everything else that a policy consists of, and which StatefulSets it selects |
//! | `drill`, `backup` | the commands of `guardian drill`, and the backups that a policy declares |
//! | `limits`, `problem` | limits and defaults, and everything that can be wrong, with the messages |
//! | `yaml`, `schema`, `written`, `parse` | text to typed document, the types of that document with their JSON Schema, document to [`Policy`] |
//! | `engine`, `from`, `origin` | the policies that come with the guardian, how one that names them is written out, and what a policy has of them |
//! | `tree` | a YAML document with the position of each value, also for the commands that read manifests |
//! | `present` | what a policy takes from the present text of its engine |
//! | `resolve` | from the user's ConfigMap to a [`Policy`] and its digest |
//! | `condensed` | a policy as a text to read |
//! | `numbered`, `released` | the numbered texts of the releases up to 0.4.0, and the policies and copies of them that users have stored |
//! | `approval`, `in_force` | which contents are approved, and which revision of each policy is in force |
//! | `opt_out` | how a StatefulSet is excluded |
//! | `programs`, `template_revision` | all programs of a policy, and a digest of what it writes into pod templates |
//! | `reason`, `finding` | the words that scripts and alerts match on, and the lines in which scripts report findings |
//! | `role`, `probe`, `window` | what the output of a command means, and when an update may begin |

mod approval;
mod backup;
mod condensed;
mod drill;
mod engine;
pub mod finding;
mod from;
mod hook;
mod hooks;
mod in_force;
mod limits;
mod numbered;
pub mod opt_out;
mod origin;
mod parse;
mod parts;
mod present;
pub mod probe;
mod problem;
mod programs;
pub mod reason;
mod released;
mod resolve;
pub mod role;
mod rule;
mod schema;
mod selector;
pub mod tasks;
mod template_revision;
#[cfg(test)]
mod tests;
pub mod tree;
pub mod window;
mod written;
mod yaml;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

pub use approval::{Approval, Approvals, Full};
pub use backup::{BackupPlan, Keep};
pub use condensed::condensed;
pub use drill::Drill;
pub use engine::{
    Card, DefaultFolder, Description, Durability, Engine, Kind, Level, Logic, Need, Releases, Remedies, Setting, Signs,
    WithoutShell,
};
pub use from::copy_by_0_4;
pub use guardian_hook::metric::MetricKind;
pub use guardian_hook::protocol::{Monitor, Program};
pub use guardian_objects::quantity::Resource;
use guardian_objects::{StatefulSet, names, sha256};
pub use hook::{FailoverTerms, FreezeHold, Hook, Loss, OnFailure, Probe, Schedule, Target, Task, When};
pub use hooks::HAND_OVER;
pub use hooks::{HookKind, Hooks, StartedBy};
pub use in_force::{ByNamespace, Policies, Revisions};
pub use limits::*;
pub use origin::Origin;
pub use parse::duration;
pub use parts::{
    Collect, Deletion, Group, InitOrder, Inject, Metric, OwnPreStop, Poll, Protect, Quorum, ReadyAfter, Role, Thresholds,
    Traffic, Update, Window,
};
pub use problem::{Invalid, PolicyError, Problem};
pub use released::{Outdated, is_readable_by_0_4};
pub use resolve::{digest, parse, written_out};
pub use rule::{Action, Amount, Budget, Condition, Growth, LEAST_BYTES, Rule, Stride, Threshold, Until, Usage};
pub use schema::json_schema;
pub use selector::{Labels, Requirement, Selector};
pub use yaml::nearest;

/// The `data` of a policy's ConfigMap.
pub type Data = BTreeMap<String, String>;

/// Bytes of all keys and values.
fn size(data: &Data) -> usize {
    data.iter().map(|(key, value)| key.len() + value.len()).sum()
}

/// Parses a policy ConfigMap as the webhook does; `binary` are the keys of its `binaryData`.
///
/// # Errors
/// If there is one, or like [`parse`].
pub fn parse_map<'k>(
    name: &str,
    data: &BTreeMap<String, String>,
    binary: impl IntoIterator<Item = &'k String>,
) -> Result<Policy, Invalid> {
    let keys: Vec<&str> = binary.into_iter().map(String::as_str).collect();
    if keys.is_empty() { parse(name, data) } else { Err(PolicyError::of_map(Problem::Binary(keys.join(", "))).into()) }
}

/// A valid policy.
#[derive(Clone, Debug, PartialEq)]
pub struct Policy {
    /// Name of its ConfigMap.
    pub name: String,
    /// The [`digest`] of its ConfigMap, to which approvals refer.
    pub digest: String,
    /// The first 16 digits of the digest: enough to distinguish revisions of a policy, and short enough to read.
    pub revision: String,
    /// Bytes of all keys and values, written out, and of the shared functions that were pasted into its scripts.
    pub size: usize,
    /// The built-in policy that it names in `from`, or of which it is a copy.
    pub origin: Option<Origin>,
    /// Selects the StatefulSets of its namespace that it guards.
    pub selector: Selector,
    /// The names of the StatefulSets to which that is limited, unless this is empty.
    pub sets: BTreeSet<String>,
    /// The group to which they belong.
    pub group: Option<Group>,
    /// The container in which hooks run; `None` for the first one of the template.
    pub container: Option<String>,
    /// Protection that needs no hook.
    pub protect: Protect,
    /// How the guardian's parts are placed in the pod template.
    pub inject: Inject,
    /// Which hook must have run before a pod becomes ready.
    pub ready_after: Option<ReadyAfter>,
    /// How long a pod waits for that hook before it becomes ready without it.
    pub ready_within: Duration,
    /// The hooks.
    pub hooks: Hooks,
    /// How the role of a pod is determined. Shared, like the metrics, with everything that polls it.
    pub role: Option<Arc<Role>>,
    /// How it is checked that the database accepts writes.
    pub writes: Option<Arc<Poll>>,
    /// The command that prints the identity of the data.
    pub identity: Option<Arc<Poll>>,
    /// The command that prints the problems of the database, and which versions can use its data.
    pub inspect: Option<Arc<Poll>>,
    /// The command that holds some disk space back, and releases it when the volume is full.
    pub reserve: Option<Arc<Poll>>,
    /// The command that stops a server which the signal of Kubernetes does not reach.
    pub stop: Option<Arc<Poll>>,
    /// The metrics of the application.
    pub metrics: Vec<Arc<Metric>>,
    /// The process that answers these checks without starting their commands.
    pub monitor: Option<Arc<Monitor>>,
    /// Who polls the role and the metrics.
    pub collect: Collect,
    /// The rules.
    pub rules: Vec<Rule>,
    /// Commands for rules, schedules and people, by name.
    pub tasks: BTreeMap<String, Task>,
    /// Services that send traffic only to pods that are serving.
    pub traffic: Option<Traffic>,
    /// Whether each pod has a file with all members of the StatefulSet.
    pub members: bool,
    /// Whether the database may lose its data without an alarm.
    pub cache: bool,
    /// The backups that the scheduler makes.
    pub backup: Option<BackupPlan>,
    /// A warning of a backup that has one of these texts is no problem.
    pub accepted_omissions: Vec<String>,
    /// How pods are updated; `None` for the StatefulSet's own strategy.
    pub update: Option<Update>,
    /// With its own strategy: whether a pod is recreated that does not work and keeps Kubernetes from updating the others.
    pub unblocks: bool,
    /// The least size of the PVCs in bytes, by their name in `volumeClaimTemplates`.
    pub volumes: BTreeMap<String, u64>,
    /// The use from which a volume or the memory is reported.
    pub warn_at: Thresholds,
    /// The commands of `guardian drill`. See [`Policy::drill_commands`].
    pub drill: Option<Arc<Drill>>,
    /// What is valid, but can hardly be meant, in the order of the text. See [`Policy::warnings`].
    pub doubts: Vec<PolicyError>,
}

/// All that a policy says about a failover.
#[derive(Clone, Copy, Debug)]
pub struct TakeOver<'p> {
    /// The hook `failover`.
    pub hook: &'p Hook,
    /// The hook `fence`.
    pub fence: &'p Hook,
    /// How the primary is asked.
    pub role: &'p Role,
    terms: &'p FailoverTerms,
}

impl std::ops::Deref for TakeOver<'_> {
    type Target = FailoverTerms;

    fn deref(&self) -> &FailoverTerms {
        self.terms
    }
}

impl Policy {
    /// Whether a Service that selects the first pod is made to lead to the primary.
    #[must_use]
    pub fn moves_pinned_services(&self) -> bool {
        self.role.as_ref().is_some_and(|role| role.moves_pinned)
    }

    /// What it says about a failover, if it has one.
    #[must_use]
    pub fn take_over(&self) -> Option<TakeOver<'_>> {
        let hook = self.hooks.failover.as_ref()?;
        Some(TakeOver { hook, fence: self.hooks.fence.as_ref()?, role: self.role.as_deref()?, terms: hook.terms.as_deref()? })
    }

    /// Whether a hook may create or copy the data before the server starts. The `init` of a basic policy only looks at it.
    #[must_use]
    pub fn prepares_data(&self) -> bool {
        self.hooks.init.is_some() && !self.is_basic()
    }

    /// Its name and revision, for the audit trail.
    pub fn version(&self) -> (String, String) {
        (self.name.clone(), self.revision.clone())
    }

    /// What happens to the user's own preStop handler.
    #[must_use]
    pub fn own_pre_stop(&self) -> OwnPreStop {
        let default = if self.protect.overrides { OwnPreStop::Replace } else { OwnPreStop::Chain };
        self.inject.own_pre_stop.unwrap_or(default)
    }

    /// Whether a role is that of the pod which accepts writes: the one that `switchover` moves or that is updated last, or else a usual name.
    #[must_use]
    pub fn is_primary(&self, role: &str) -> bool {
        self.primary_role().map_or_else(|| USUAL_PRIMARY_ROLES.contains(&role), |named| named == role)
    }

    /// The role that a switchover moves, or else the one that is updated last.
    #[must_use]
    pub fn primary_role(&self) -> Option<&str> {
        let moved = self.hooks.switchover.as_ref().and_then(Hook::role);
        moved.or_else(|| self.update.as_ref()?.last.as_ref()?.role())
    }

    /// The hook or task that the controller runs in a pod under this name.
    #[must_use]
    pub fn run_by_controller(&self, name: &str) -> Option<&Hook> {
        if let Some(task) = name.strip_prefix("tasks.") {
            return self.tasks.get(task).map(|task| &task.hook);
        }
        match name {
            "drain" => self.traffic.as_ref()?.drain.as_ref(),
            _ => self.hooks.started_by_controller(name),
        }
    }

    /// Whether a hook runs at the first guarded start of a pod, and on a new volume.
    #[must_use]
    pub fn has_hook_for_first_start(&self) -> bool {
        self.hooks.join.is_some() || self.hooks.rejoin.as_ref().is_some_and(|rejoin| rejoin.first_start)
    }

    /// Warnings for the author of a valid policy: its doubts, one if pods cannot start without the guardian, those if `readyAfter` waits
    /// for nothing at the first start of a pod, or not as long as the hook may take, and those about `collect: agent`.
    pub fn warnings(&self) -> impl Iterator<Item = String> {
        let within = self.ready_within.as_secs();
        let waits = self.ready_after.filter(|_| !self.has_hook_for_first_start()).map(|ReadyAfter::Join| {
            format!("without hooks.join, nothing runs at the first start of a pod, so readyAfter waits the full {within} s there")
        });
        let joins = [("join", &self.hooks.join), ("rejoin", &self.hooks.rejoin)];
        let joins =
            joins.into_iter().filter(|_| self.ready_after.is_some()).filter_map(|(name, hook)| Some((name, hook.as_ref()?)));
        let late = joins.filter(|(_, hook)| hook.timeout > self.ready_within).map(move |(name, hook)| {
            let timeout = hook.timeout.as_secs();
            format!("hooks.{name} may take {timeout} s, but readyAfter waits only {within} s for it: set readyWithin")
        });
        let alone = self.hooks.position.as_ref().filter(|position| position.alive.is_none());
        let alone = alone
            .map(|_| "without hooks.position.alive, no pod starts while the guardian is down, even if the others run".to_owned());
        let doubts = self.doubts.iter().map(ToString::to_string);
        doubts.chain(waits).chain(late).chain(alone).chain(self.asked_by_exec_all_the_same())
    }

    /// What is polled by exec despite `collect: agent`.
    fn asked_by_exec_all_the_same(&self) -> Vec<String> {
        if self.collect != Collect::Agent {
            return Vec::new();
        }
        let role = self.role.iter().map(|role| ("role".to_owned(), &role.probe));
        let metrics = self.metrics.iter().map(|metric| (format!("the metric {}", metric.name), &metric.probe));
        let writes = self.writes.iter().map(|check| ("writes".to_owned(), &check.probe));
        let probes = role.chain(writes).chain(metrics);
        let elsewhere = probes.filter(|(_, probe)| probe.container.is_some() && probe.container != self.container);
        let elsewhere = elsewhere.map(|(what, _)| {
            format!(
                "{what} runs in another container, so it is collected by exec: collect: agent runs commands only in \
                     `container`"
            )
        });
        let uses = self.rules.iter().any(|rule| matches!(rule.when, Condition::Usage { .. }));
        let usage = "a sidecar cannot see the resource usage of the application: for rules on usage, it is read by exec, even with \
             collect: agent";
        elsewhere.chain(uses.then(|| usage.to_owned())).collect()
    }

    /// Whether it selects the StatefulSet with this name and these labels.
    #[must_use]
    pub fn selects(&self, set: &str, labels: &impl Labels) -> bool {
        (self.sets.is_empty() || self.sets.contains(set)) && self.selector.matches(labels)
    }

    /// Whether its StatefulSets and those of the other policy are one database.
    #[must_use]
    pub fn shares_group(&self, other: &Self) -> bool {
        self.group.as_ref().zip(other.group.as_ref()).is_some_and(|(ours, theirs)| ours.name == theirs.name)
    }

    /// The policy that guards a StatefulSet, of those in its namespace: the one that an annotation names, or without that the first by name that selects it.
    /// One that has it in `statefulSets` comes before the others. There is none if it is excluded. Also returns the names of the others that select it.
    pub fn choose<'p>(
        policies: impl IntoIterator<Item = &'p Policy>,
        set: &str,
        labels: &impl Labels,
        annotations: &impl Labels,
    ) -> Option<(&'p Policy, Vec<&'p str>)> {
        let named = annotations.value_of(names::POLICY);
        let selects = |policy: &Policy| named.as_ref().map_or_else(|| policy.selects(set, labels), |name| policy.name == *name);
        let mut candidates: Vec<&Policy> = policies.into_iter().filter(|policy| selects(policy)).collect();
        candidates.sort_by_key(|policy| (policy.sets.is_empty(), &policy.name));
        let (first, others) = candidates.split_first().filter(|_| !opt_out::is_out(annotations))?;
        Some((first, others.iter().map(|p| p.name.as_str()).collect()))
    }

    /// Chooses the policy for a StatefulSet that is given as JSON, by the rules of [`Self::choose`].
    pub fn choose_for<'p>(
        policies: impl IntoIterator<Item = &'p Policy>,
        set: &StatefulSet,
    ) -> Option<(&'p Policy, Vec<&'p str>)> {
        Self::choose(policies, set.name(), &set.labels(), &set.annotations())
    }

    /// Whether a pod may have to wait before it starts: for its turn after an outage of all members, or for a failover.
    #[must_use]
    pub const fn has_start_gate(&self) -> bool {
        self.hooks.position.is_some() || self.has_failover_gate()
    }

    /// Whether a failover can keep a pod from starting. Only the stored ledger tells whether a failover is in progress.
    #[must_use]
    pub const fn has_failover_gate(&self) -> bool {
        self.hooks.failover.is_some()
    }

    /// The hook whose container is the model for the init container, in which a pod runs `init` and waits at the gate.
    /// Returns `None` if pods need no such container.
    pub fn init_container_hook(&self) -> Option<&Hook> {
        self.hooks.init.as_ref().or(self.hooks.position.as_ref()).or(self.hooks.failover.as_ref())
    }
}

/// Keys and values are separated by bytes that never occur in UTF-8, so different contents have different checksums.
fn checksum(data: &Data) -> String {
    sha256::digits(data.iter().flat_map(|(key, value)| [key.as_bytes(), &[0xff], value.as_bytes(), &[0xfe]]), 32)
}
