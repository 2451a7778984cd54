//! Hooks and tasks as they are written. [`HookKind`](crate::HookKind) has their names.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;

use super::value::{Spanned, Time};
use crate::hook::{Loss, OnFailure, When};

/// A hook, by the keys that it has beside those of every hook.
#[derive(Debug)]
pub(crate) enum WrittenHook {
    Hook(Hook),
    Join(Join),
    Rejoin(Rejoin),
    Init(Init),
    PreStop(PreStop),
    Position(Position),
    Freeze(Freeze),
    Failover(Failover),
}

/// Declares a hook or task with the keys that all of them have, and with keys of its own.
macro_rules! hook {
    ($(#[$doc:meta])* $name:ident { $($(#[$key_doc:meta])* $key:ident: $type:ty,)* }) => {
        $(#[$doc])*
        #[derive(Debug, Deserialize, JsonSchema)]
        #[serde(deny_unknown_fields, rename_all = "camelCase")]
        pub(crate) struct $name {
            /// Key of this ConfigMap that holds the script. Its first line names the interpreter, such as `#!/bin/sh`
            pub(crate) script: Option<Spanned<String>>,
            /// Program and arguments, as a list. No shell interprets them
            pub(crate) command: Option<Spanned<Vec<String>>>,
            /// Pods to run in: `self`, `any`, `all`, `ordinal:N` or `role:NAME`. Default: the affected pod
            #[schemars(regex(pattern = "^(self|any|all|ordinal:[0-9]+|role:.+)$"))]
            pub(crate) target: Option<Spanned<String>>,
            /// Container to run in. Default: the policy's `container`
            pub(crate) container: Option<Spanned<String>>,
            /// State that the pod must reach before the command runs: `running` (the default, except for `bootstrap`) or `ready`
            pub(crate) when: Option<Spanned<When>>,
            /// Time after which the command and all its child processes are killed. Default: 30s
            pub(crate) timeout: Option<Spanned<Time>>,
            /// How often a failed command is retried, at most 100. Default: 0
            #[schemars(range(max = 100))]
            pub(crate) retries: Option<Spanned<u32>>,
            /// Delay before the first retry. It doubles with each retry, up to 15m. Default: 5s
            pub(crate) backoff: Option<Spanned<Time>>,
            /// Whether an attempt with an unknown outcome is repeated. The default [depends on the hook](policy.md#hooks)
            pub(crate) idempotent: Option<Spanned<bool>>,
            /// What happens after the last failed attempt. `continue` (the default) records the failure. `block` (for `init`) keeps the pod from
            /// starting. `recreate` (for `join`, `rejoin` and `reinit`) [replaces the pod](hooks.md#recreating-a-pod). `reinit` (for `rejoin`) runs the
            /// `reinit` hook
            pub(crate) on_failure: Option<Spanned<OnFailure>>,
            /// Additional environment variables
            pub(crate) env: Option<BTreeMap<String, Spanned<String>>>,
            $($(#[$key_doc])* pub(crate) $key: Option<$type>,)*
        }
    };
}

/// Implements `hook` for types that have more keys than a hook.
macro_rules! into_hook {
    ($($name:ident),+) => {
        $(
            impl $name {
                /// Takes out the keys that all hooks have.
                pub(crate) fn hook(&mut self) -> Hook {
                    Hook {
                        script: self.script.take(),
                        command: self.command.take(),
                        target: self.target.take(),
                        container: self.container.take(),
                        when: self.when.take(),
                        timeout: self.timeout.take(),
                        retries: self.retries.take(),
                        backoff: self.backoff.take(),
                        idempotent: self.idempotent.take(),
                        on_failure: self.on_failure.take(),
                        env: self.env.take(),
                    }
                }
            }
        )+
    };
}

hook! {
    Hook {}
}

hook! {
    Join {
        /// All hooks that set this to `false` run in one pod at a time, and not while a member is leaving
        parallel: Spanned<bool>,
    }
}

hook! {
    Rejoin {
        /// `false`: hooks with this run in one pod at a time, and not while a member leaves
        parallel: Spanned<bool>,
        /// `true`: in a policy without `join`, `rejoin` also runs on a new volume and at the first guarded start of a pod. Default: `false`
        first_start: Spanned<bool>,
    }
}

hook! {
    Init {
        /// How long `init` waits for the [controller's variables](policy.md#environment), or `forever`. Default: 30s if the command uses them
        #[schemars(regex(pattern = "^(forever|([0-9]+(ms|s|m|h))+)$"))]
        wait: Spanned<String>,
        /// If `true`, `init` only checks the data, so the pod starts if it times out or cannot be run. Default: `false`
        only_checks: Spanned<bool>,
    }
}

hook! {
    PreStop {
        /// How long `preStop` waits for the [controller's variables](policy.md#environment). Default: 2s if the command uses them
        wait: Spanned<Time>,
    }
}

hook! {
    Position {
        /// Command that succeeds if the cluster is already running. It lets a waiting pod start while the controller is down
        alive: Spanned<Probe>,
    }
}

hook! {
    Freeze {
        /// If `true`, the data stays frozen for as long as the `freeze` command runs
        hold: Spanned<bool>,
        /// Line that the `freeze` command prints once the data is frozen
        ready: Spanned<String>,
        /// How long a freeze may last, counted from the command's start. Replaces `timeout`. Default: 60s
        max: Spanned<Time>,
    }
}

hook! {
    Failover {
        /// How long the primary may be unresponsive before a failover begins. Default: 30s
        after: Spanned<Time>,
        /// How long a crashed primary may take to restart before a replica is promoted. `0s` starts the failover immediately. Default: 5m
        recovery: Spanned<Time>,
        /// How many replicas must confirm a write before the database acknowledges it. Default: 1
        #[schemars(range(min = 1))]
        acks: Spanned<usize>,
        /// [Which writes a failover may lose](roles.md#what-may-be-lost): `none` (the default), `unreplicated`, `lag` or `unbounded`
        loss: Loss,
    }
}

hook! {
    Task {
        /// Cron schedule of the task: minute, hour, day of month, month, day of week
        schedule: Spanned<String>,
        /// IANA time zone of the schedule. Default: UTC
        time_zone: Spanned<String>,
        /// How late a scheduled run may start. After that, the run is skipped
        starting_deadline: Spanned<Time>,
        /// If `true`, the task takes [snapshots](snapshots.md#on-a-schedule) instead of running a command
        snapshot: Spanned<bool>,
        /// Number of its snapshots to [keep](snapshots.md#deleting-old-snapshots). Default: all
        #[schemars(range(min = 1))]
        keep: Spanned<usize>,
    }
}

into_hook!(Join, Rejoin, Init, PreStop, Position, Freeze, Failover, Task);

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(crate) struct Probe {
    /// Key of this ConfigMap that holds the script. Its first line names the interpreter, such as `#!/bin/sh`
    pub(crate) script: Option<Spanned<String>>,
    /// Program and arguments, as a list. No shell interprets them
    pub(crate) command: Option<Spanned<Vec<String>>>,
    /// Container to run in. Default: the policy's `container`
    pub(crate) container: Option<Spanned<String>>,
    /// Time after which the command and all its child processes are killed. Default: 30s
    pub(crate) timeout: Option<Spanned<Time>>,
}
