//! The table of hooks. From its rows come [`Hooks`], what a policy may say of them ([`WrittenHooks`]), the JSON Schema, and the reference in
//! `docs/policy.md`, which shows their comments.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use guardian_hook::protocol::JOINING;
use jiff::SignedDuration;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_saphyr::Location;

use super::hook::{Hook, When};
use super::limits::{MAX_TIMEOUT, START_WAIT, STOP_WAIT};
use super::written::hook::{self as written, WrittenHook};
use super::written::value::Spanned;

/// Declares the hooks. A row consists of the field, the name in policies, the type with the keys of the hook, and what does not hold for
/// [every hook](HookKind::of).
macro_rules! hooks {
    ($($(#[$doc:meta])* $field:ident $name:literal: $keys:ident { $($term:ident: $value:expr),* $(,)? })*) => {
        /// The hooks of a policy.
        #[derive(Clone, Debug, Default, PartialEq, Eq)]
        pub struct Hooks {
            $($(#[$doc])* pub $field: Option<Hook>,)*
        }

        /// The hooks as they are written.
        #[derive(Debug, Deserialize, JsonSchema)]
        #[serde(deny_unknown_fields, rename_all = "camelCase")]
        #[schemars(rename = "Hooks", description = "")]
        pub(super) struct WrittenHooks {
            $($(#[$doc])* $field: Option<Spanned<written::$keys>>,)*
        }

        /// All hooks, in the order of a pod's life.
        pub(super) const HOOKS: &[HookKind] = &[$(HookKind { $($term: $value,)* ..HookKind::of($name) }),*];

        impl Hooks {
            /// The hook with this name in the policy.
            #[must_use]
            pub fn get(&self, name: &str) -> Option<&Hook> {
                match name {
                    $($name => self.$field.as_ref(),)*
                    _ => None,
                }
            }

            /// From the hooks by name.
            pub(super) fn of(mut hooks: BTreeMap<&'static str, Hook>) -> Self {
                Self { $($field: hooks.remove($name),)* }
            }
        }

        impl WrittenHooks {
            /// The names of those that are there.
            pub(super) fn names(&self) -> BTreeSet<&'static str> {
                [$(self.$field.as_ref().map(|_| $name)),*].into_iter().flatten().collect()
            }

            /// Each with its name and position.
            pub(super) fn into_list(self) -> Vec<(&'static str, Location, WrittenHook)> {
                let all = [$(self.$field.map(|hook| ($name, hook.referenced, WrittenHook::$keys(hook.value)))),*];
                all.into_iter().flatten().collect()
            }
        }
    };
}

hooks! {
    /// Before every start of a pod, with the application's image, environment and volumes
    init "init": Init { by: StartedBy::Start, not_by_hand: BEFORE_START }
    /// In each pod's init container, after an outage of all members. It prints how recent the pod's data is
    position "position": Position { by: StartedBy::Waiting, idempotent: true, not_by_hand: BEFORE_START }
    /// After `position`, in the pod with the newest data, before that pod starts the cluster
    restart "restart": Hook {
        by: StartedBy::Waiting,
        needs: &[("position", "`hooks.position`, which determines the seed member")],
        idempotent: true,
        not_by_hand: BEFORE_START,
    }
    /// Once for a new cluster, in the first pod, when all pods are ready. With `readyAfter` or `when: running`, they only have to be running
    bootstrap "bootstrap": Hook {
        targets: &[Pods::Any, Pods::Ordinal],
        not_by_hand: Some("it creates the cluster, and only once: to have it created again, delete the PVCs, or run `guardian adopt SET --new` if their data is unknown"),
    }
    /// In each pod that starts on a new volume, except the one that ran `bootstrap`
    join "join": Join { idempotent: true }
    /// In a pod that starts again with its data, after a failure, a restart or a replacement
    rejoin "rejoin": Rejoin { idempotent: true }
    /// When `rejoin` cannot succeed. It deletes the pod's data and [copies it from another member](hooks.md#copying-everything)
    reinit "reinit": Join { idempotent: true }
    /// Before a pod stops, and by default before the StatefulSet's own `preStop`
    pre_stop "preStop": PreStop {
        by: StartedBy::Stop,
        not_by_hand: Some("the pod runs it when it stops: use `kubectl delete pod`"),
    }
    /// Before a [scale-in](hooks.md#scaling-in) removes a member permanently
    leave "leave": Hook { targets: ONE_WHO_ACTS }
    /// After `leave`, in a remaining pod, once the removed member's pod is gone
    after_leave "afterLeave": Hook {
        targets: &[Pods::Any, Pods::Ordinal, Pods::Role],
        needs: &[("leave", "`hooks.leave`")],
        not_by_hand: Some("the pod that it is about is gone: use a task"),
    }
    /// Before the pod with the role in `target` is [evicted](updates.md#drains). It promotes another member
    switchover "switchover": Hook { targets: &[Pods::Role], is_urgent: true }
    /// Before a [guarded update](updates.md) replaces a pod
    before_update "beforeUpdate": Hook {}
    /// When an updated pod is ready again
    after_update "afterUpdate": Hook {}
    /// Before the StatefulSet goes to [zero replicas](hooks.md#shutting-down), in one ready pod
    shutdown "shutdown": Hook { targets: ANYWHERE }
    /// Before `rejoin`, if no `preStop` could run: after a crash, an OOM kill, or the loss or reboot of a node
    post_mortem "postMortem": Hook { targets: &[Pods::Itself, Pods::Any] }
    /// Before a [snapshot](snapshots.md), or as a rule's action. It stops changes to the data
    freeze "freeze": Freeze { not_by_hand: Some("nothing would thaw the data afterwards: use `guardian snapshot`") }
    /// After `freeze`, in the same container, unless `freeze` has `hold: true`
    thaw "thaw": Hook {}
    /// In a ready pod on another node, when a [node is lost](hooks.md#lost-nodes). It succeeds only if the lost pod can no longer write
    fence "fence": Hook {
        targets: &[Pods::Any, Pods::All, Pods::Ordinal, Pods::Role],
        is_urgent: true,
        not_by_hand: Some("it proves that a lost pod cannot write, so it runs only when a pod is lost"),
    }
    /// In the replica with the newest data, when the [primary is lost](roles.md#failover). It promotes that replica
    failover "failover": Failover {
        needs: &[("rejoin", "`hooks.rejoin`, by which the other pods follow the next primary")],
        is_urgent: true,
        not_by_hand: Some("it would make a second primary: use `switchover`, or the database's own command"),
    }
}

/// What holds for a hook.
#[derive(Clone, Copy, Debug)]
pub struct HookKind {
    /// Its name in a policy.
    pub name: &'static str,
    /// What starts it.
    pub by: StartedBy,
    /// Allowed targets; if empty, only the pod that the event is about.
    pub targets: &'static [Pods],
    /// Other hooks without which it would never run, each with the words that ask for it.
    pub needs: &'static [(&'static str, &'static str)],
    /// Default of `idempotent`: whether an attempt with an unknown outcome is repeated.
    pub idempotent: bool,
    /// Default of `when`.
    pub when: When,
    /// Whether something waits for it that does not wait long, so that it does not queue behind others.
    pub is_urgent: bool,
    /// Why it cannot be run by hand; `None` if it can.
    pub not_by_hand: Option<&'static str>,
}

/// What starts a hook.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartedBy {
    /// The pod, before the application starts.
    Start,
    /// The controller, while the pod waits in its init container.
    Waiting,
    /// The pod, when it stops.
    Stop,
    /// The controller.
    Controller,
}

/// A kind of target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pods {
    /// `self`
    Itself,
    /// `any`
    Any,
    /// `all`
    All,
    /// `ordinal:N`
    Ordinal,
    /// `role:NAME`
    Role,
}

/// How long another controller takes to lead.
const NEXT_LEADER: Duration = Duration::from_secs(15);

const ANYWHERE: &[Pods] = &[Pods::Itself, Pods::Any, Pods::All, Pods::Ordinal, Pods::Role];
const ONE_WHO_ACTS: &[Pods] = &[Pods::Itself, Pods::Any, Pods::Ordinal, Pods::Role];
const BEFORE_START: Option<&str> = Some("it runs in an init container before the application starts");

/// What holds for tasks.
pub(super) const TASK: HookKind = HookKind { targets: ANYWHERE, ..HookKind::of("a task") };
/// What holds for `traffic.drain`.
pub(super) const DRAIN: HookKind = HookKind::of("drain");

impl Hooks {
    /// A hook that the controller starts, by its name in the policy.
    #[must_use]
    pub fn started_by_controller(&self, name: &str) -> Option<&Hook> {
        let is_started = |kind: HookKind| matches!(kind.by, StartedBy::Controller | StartedBy::Waiting);
        self.get(name).filter(|_| HookKind::find(name).is_some_and(is_started))
    }

    /// All hooks that the policy has, by their names in it.
    #[must_use]
    pub fn all(&self) -> BTreeMap<&'static str, &Hook> {
        HOOKS.iter().filter_map(|kind| Some((kind.name, self.get(kind.name)?))).collect()
    }

    /// How long a pod waits for the controller before it starts: not at all if its `init` does not need it, and `Duration::MAX` if only an answer ends the wait. With
    /// `position`, no pod starts before it is known whether its cluster is up.
    #[must_use]
    pub fn start_wait(&self) -> Duration {
        if self.position.is_some() {
            return Duration::MAX;
        }
        self.init.as_ref().map(|hook| hook.wait(START_WAIT)).max(self.failover_wait()).unwrap_or_default()
    }

    /// Whether the hook `init` tells the runner that the volume has no data.
    #[must_use]
    pub fn reports_empty_volume(&self) -> bool {
        self.init.as_ref().is_some_and(|init| init.mentions(&[guardian_hook::protocol::EXIT_IF_EMPTY]))
    }

    /// How long it waits at least if there may be a failover: until its hook has ended, and the next controller has taken the place of one that died.
    pub(super) fn failover_wait(&self) -> Option<Duration> {
        self.failover.as_ref().map(|hook| hook.timeout.saturating_add(NEXT_LEADER).min(MAX_TIMEOUT))
    }

    /// How long `preStop` waits for that.
    #[must_use]
    pub fn stop_wait(&self) -> Duration {
        self.pre_stop.as_ref().map(|hook| hook.wait(STOP_WAIT)).unwrap_or_default()
    }
}

impl HookKind {
    /// A hook that the controller runs in the pod that the event is about.
    const fn of(name: &'static str) -> Self {
        Self {
            name,
            by: StartedBy::Controller,
            targets: &[],
            needs: &[],
            idempotent: false,
            when: When::Running,
            is_urgent: false,
            not_by_hand: None,
        }
    }

    /// Whether a pod belongs to its cluster once this hook has succeeded in it.
    #[must_use]
    pub fn joins(&self) -> bool {
        JOINING.contains(&self.name)
    }

    /// Whether the success of a hook in a pod makes good that another one, or an earlier run, has failed there.
    #[must_use]
    pub fn makes_good(hook: &str, failed: &str) -> bool {
        let joins = |hook| Self::find(hook).is_some_and(|kind| kind.joins());
        hook == failed || joins(hook) && joins(failed)
    }

    /// Those of the hook with this name.
    #[must_use]
    pub fn find(name: &str) -> Option<Self> {
        HOOKS.iter().copied().find(|kind| kind.name == name)
    }
}

/// Longest wait for a role to move. Clients wait longer for a pod: `kubectl drain` forever, the Cluster Autoscaler 2 minutes.
pub const HAND_OVER: SignedDuration = SignedDuration::from_secs(100);
