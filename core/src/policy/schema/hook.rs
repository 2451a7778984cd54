//! Hooks and tasks as they are written. [`HookKind`](crate::policy::HookKind) has their names.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;

use super::value::{Spanned, Time};
use crate::policy::hook::{Loss, OnFailure, When};

/// A hook, by the keys that it has beside those of every hook.
#[derive(Debug)]
pub(in crate::policy) enum WrittenHook {
    Hook(Hook),
    Join(Join),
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
        pub(in crate::policy) struct $name {
            /// Key of this ConfigMap that holds the script. Its first line names the interpreter, such as `#!/bin/sh`
            pub(in crate::policy) script: Option<Spanned<String>>,
            /// Program and arguments as a list, without a shell
            pub(in crate::policy) command: Option<Spanned<Vec<String>>>,
            /// Pods to run in: `self`, `any`, `all`, `ordinal:N` or `role:NAME`. Default: the pod that the event is about
            #[schemars(regex(pattern = "^(self|any|all|ordinal:[0-9]+|role:.+)$"))]
            pub(in crate::policy) target: Option<Spanned<String>>,
            /// Container to run in. Default: the policy's `container`
            pub(in crate::policy) container: Option<Spanned<String>>,
            /// State in which the pod must be: `running` (the default, except for `bootstrap`) or `ready`
            pub(in crate::policy) when: Option<Spanned<When>>,
            /// Then the command is killed, with everything that it started. Default: 30s
            pub(in crate::policy) timeout: Option<Spanned<Time>>,
            /// Further attempts if the first one fails, at most 100. Default: 0
            #[schemars(range(max = 100))]
            pub(in crate::policy) retries: Option<Spanned<u32>>,
            /// Pause before the second attempt; doubles each time, up to 15m. Default: 5s
            pub(in crate::policy) backoff: Option<Spanned<Time>>,
            /// Whether an attempt with an unknown outcome is [repeated](policy.md#hooks)
            pub(in crate::policy) idempotent: Option<Spanned<bool>>,
            /// `continue` (the default): the failure is recorded. `block`, of `init`: the pod does not start. `recreate`, of `join`, `rejoin` and `reinit`: the pod is [recreated](hooks.md#recreating-a-pod). `reinit`, of `rejoin`: that hook follows
            pub(in crate::policy) on_failure: Option<Spanned<OnFailure>>,
            /// Additional environment variables
            pub(in crate::policy) env: Option<BTreeMap<String, Spanned<String>>>,
            $($(#[$key_doc])* pub(in crate::policy) $key: Option<$type>,)*
        }
    };
}

/// Implements `hook` for types that have more keys than a hook.
macro_rules! into_hook {
    ($($name:ident),+) => {
        $(
            impl $name {
                /// Takes out the keys that all hooks have.
                pub(in crate::policy) fn hook(&mut self) -> Hook {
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
        /// `false`: hooks with this run in one pod at a time, and not while a member leaves
        parallel: Spanned<bool>,
    }
}

hook! {
    Init {
        /// Longest wait for the [controller](policy.md#environment), or `forever`. Default: 30s if the command needs it
        #[schemars(regex(pattern = "^(forever|([0-9]+(ms|s|m|h))+)$"))]
        wait: Spanned<String>,
    }
}

hook! {
    PreStop {
        /// Longest wait for the [controller](policy.md#environment). Default: 2s if the command needs it
        wait: Spanned<Time>,
    }
}

hook! {
    Position {
        /// Command that runs while the pod waits: success means that the cluster is up
        alive: Spanned<Probe>,
    }
}

hook! {
    Freeze {
        /// `true`: the data stays frozen while the command runs
        hold: Spanned<bool>,
        /// Line of its output that means that the data is frozen
        ready: Spanned<String>,
        /// Longest freeze, from the start of the command on. Replaces `timeout`. Default: 60s
        max: Spanned<Time>,
    }
}

hook! {
    Failover {
        /// How long the primary may be silent. Default: 30s
        after: Spanned<Time>,
        /// The same after a first crash; `0s` replaces a crashed primary at once. Default: 5m
        recovery: Spanned<Time>,
        /// Number of replicas that have each acknowledged write. Default: 1
        #[schemars(range(min = 1))]
        acks: Spanned<usize>,
        /// [What may be lost](roles.md#what-may-be-lost): `none` (the default), `unreplicated`, `lag` or `unbounded`
        loss: Loss,
    }
}

hook! {
    Task {
        /// When it runs by itself: minute, hour, day of month, month, day of week
        schedule: Spanned<String>,
        /// IANA time zone of the schedule. Default: UTC
        time_zone: Spanned<String>,
        /// A run that could not start within this time is skipped
        starting_deadline: Spanned<Time>,
        /// `true`: takes [snapshots](snapshots.md#on-a-schedule) instead of running a command
        snapshot: Spanned<bool>,
    }
}

into_hook!(Join, Init, PreStop, Position, Freeze, Failover, Task);

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(in crate::policy) struct Probe {
    /// Key of this ConfigMap that holds the script. Its first line names the interpreter, such as `#!/bin/sh`
    pub(in crate::policy) script: Option<Spanned<String>>,
    /// Program and arguments as a list, without a shell
    pub(in crate::policy) command: Option<Spanned<Vec<String>>>,
    /// Container to run in. Default: the policy's `container`
    pub(in crate::policy) container: Option<Spanned<String>>,
    /// Then the command is killed, with everything that it started. Default: 30s
    pub(in crate::policy) timeout: Option<Spanned<Time>>,
}
