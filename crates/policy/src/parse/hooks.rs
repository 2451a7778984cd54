//! Hooks, tasks, and the commands that are run regularly.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_hook::protocol::{FOREVER, MAX_SPEC, Program};
use serde_saphyr::Location;

use super::Check;
use crate::hook::{FreezeHold, Hook, OnFailure, Probe, Schedule, Target, Task, When};
use crate::hooks::{DRAIN, HookKind, Hooks, Pods, StartedBy, TASK, WrittenHooks};
use crate::limits::{DEFAULT_BACKOFF, DEFAULT_TIMEOUT, MAX_GRACE, MAX_RETRIES, MAX_TIMEOUT, START_WAIT, STOP_TIME, STOP_WAIT};
use crate::problem::{PolicyError, Problem};
use crate::written::hook as written;
use crate::written::hook::WrittenHook;
use crate::written::value::{Spanned, Time};

/// Longest time for a hook of a pod that stops.
const LONGEST_STOP: Duration = MAX_GRACE.saturating_sub(STOP_TIME);
/// Default of the longest freeze.
const DEFAULT_FREEZE: Duration = Duration::from_secs(60);
/// Bytes that the pod needs in addition to the hooks: two names of at most 253 bytes, keys, and the user's own preStop, which is
/// rarely longer than 4 KiB. If it is, the StatefulSet is stored unguarded, with a warning.
const SPEC_RESERVE: usize = 8 * 1024;

impl Check<'_> {
    pub(super) fn hooks(&mut self, hooks: Option<WrittenHooks>) -> Hooks {
        let mut hooks = hooks.map(WrittenHooks::into_list).unwrap_or_default();
        // Of several hooks that run a doubtful script, a warning names the first one that is read.
        hooks.sort_by_key(|(name, ..)| !["init", "rejoin", "reinit", "preStop"].contains(name));
        Hooks::of(hooks.into_iter().map(|(name, at, hook)| (name, self.table_hook(name, at, hook))).collect())
    }

    /// A hook of the table, with the keys that only some hooks have.
    fn table_hook(&mut self, name: &'static str, at: Location, hook: WrittenHook) -> Hook {
        match hook {
            WrittenHook::Hook(hook) => {
                let hook = self.named(name, at, hook);
                if name == "fence" && hook.target == Some(Target::All) {
                    self.needs(
                        "hooks.fence.target",
                        at,
                        self.declared.hooks.contains("failover"),
                        "target: all",
                        "`hooks.failover`",
                    );
                }
                if name == "switchover" {
                    let needed = "`target: \"role:NAME\"`: the role that is handed over";
                    self.needs("hooks.switchover", at, hook.target.is_some(), name, needed);
                }
                hook
            }
            WrittenHook::Join(mut join) => {
                let parallel = join.parallel.take().is_none_or(|parallel| parallel.value);
                Hook { parallel, ..self.named(name, at, join.hook()) }
            }
            WrittenHook::Rejoin(mut rejoin) => {
                let parallel = rejoin.parallel.take().is_none_or(|parallel| parallel.value);
                let first_start = rejoin.first_start.take().is_some_and(|first_start| first_start.value);
                Hook { parallel, first_start, ..self.named(name, at, rejoin.hook()) }
            }
            WrittenHook::Init(mut init) => {
                let wait = init.wait.take().map(|Spanned { value, referenced }| match value.as_str() {
                    FOREVER => Duration::MAX,
                    _ => {
                        let time = Spanned { value: Time(value), referenced };
                        self.duration("hooks.init.wait".to_owned(), Some(time), START_WAIT, MAX_TIMEOUT)
                    }
                });
                let only_checks = init.only_checks.take().is_some_and(|only_checks| only_checks.value);
                Hook { wait, only_checks, ..self.named(name, at, init.hook()) }
            }
            WrittenHook::PreStop(mut stop) => {
                let wait = stop.wait.take();
                let wait = wait.map(|wait| self.duration("hooks.preStop.wait".to_owned(), Some(wait), STOP_WAIT, LONGEST_STOP));
                Hook { wait, ..self.named(name, at, stop.hook()) }
            }
            WrittenHook::Position(mut position) => {
                let alive = position.alive.take().map(|Spanned { value: p, referenced }| {
                    self.probe("hooks.position.alive", referenced, (p.script, p.command), p.container, p.timeout)
                });
                Hook { alive, ..self.named(name, at, position.hook()) }
            }
            WrittenHook::Freeze(freeze) => self.freeze(at, freeze),
            WrittenHook::Failover(failover) => self.failover(at, failover),
        }
    }

    pub(super) fn named(&mut self, name: &'static str, at: Location, hook: written::Hook) -> Hook {
        let kind = HookKind::find(name).unwrap_or(TASK); // the table has all of them
        for (other, needed) in kind.needs {
            self.needs(format!("hooks.{name}"), at, self.declared.hooks.contains(other), name, needed);
        }
        // With `readyAfter: join`, pods are not ready before there is a cluster to join.
        let when = if name == "bootstrap" && !self.declared.ready_after { When::Ready } else { kind.when };
        self.hook(&format!("hooks.{name}"), at, hook, HookKind { when, ..kind })
    }

    fn freeze(&mut self, at: Location, mut freeze: written::Freeze) -> Hook {
        let holds = freeze.hold.as_ref().is_some_and(|hold| hold.value);
        if !holds {
            let needed = "`hooks.thaw`, or `hold: true` if the process itself holds the freeze";
            self.needs("hooks.freeze", at, self.declared.hooks.contains("thaw"), "freeze", needed);
        }
        if let Some(ready) = freeze.ready.as_ref().filter(|_| !holds) {
            self.needs("hooks.freeze.ready", ready.referenced, false, "ready", "`hold: true`: only then is the output read");
        }
        let timeout = self.duration("hooks.freeze.max".to_owned(), freeze.max.take(), DEFAULT_FREEZE, MAX_TIMEOUT);
        let hold = holds.then(|| FreezeHold { ready: freeze.ready.take().map(|ready| ready.value) });
        Hook { timeout, hold, ..self.named("freeze", at, freeze.hook()) }
    }

    pub(super) fn tasks(&mut self, tasks: Option<BTreeMap<String, Spanned<written::Task>>>) -> BTreeMap<String, Task> {
        let tasks = tasks.unwrap_or_default();
        for (name, task) in &tasks {
            if let Some(meant) = crate::tasks::meant_by(name, |other| tasks.contains_key(other)) {
                self.doubt(format!("tasks.{}", name.escape_debug()), task.referenced, Problem::NearlyBackupTask(meant));
            }
        }
        tasks.into_iter().map(|(name, task)| (name.clone(), self.task(&name, task))).collect()
    }

    fn task(&mut self, name: &str, mut task: Spanned<written::Task>) -> Task {
        let path = format!("tasks.{}", name.chars().take(63).flat_map(char::escape_debug).collect::<String>());
        self.label(path.clone(), Spanned { value: name.to_owned(), referenced: task.referenced });
        let mut hook = task.value.hook();
        let snapshot = task.value.snapshot.take().filter(|snapshot| snapshot.value);
        if let Some(snapshot) = &snapshot {
            self.needs(format!("{path}.snapshot"), snapshot.referenced, task.value.schedule.is_some(), "snapshot", "`schedule`");
            let commands = [("script", Spanned::place(&hook.script)), ("command", Spanned::place(&hook.command))];
            self.not_here(&path, "snapshot: true", SNAPSHOTS, &commands);
            (hook.script, hook.command) =
                (None, Some(Spanned { value: vec!["snapshot".to_owned()], referenced: task.referenced }));
        }
        let own = hook.target.as_ref().filter(|t| t.value == "self").map(|t| t.referenced);
        let mut hook = self.hook(&path, task.referenced, hook, TASK);
        if snapshot.is_some() {
            hook.program = Program::Command(Vec::new());
        }
        let task = task.value;
        let keep = self.keep(&path, task.keep, snapshot.is_some());
        let Some(cron) = task.schedule else {
            let only = [
                ("timeZone", task.time_zone.map(|zone| zone.referenced)),
                ("startingDeadline", task.starting_deadline.map(|text| text.referenced)),
            ];
            for (key, at) in only {
                at.into_iter().for_each(|at| self.needs(format!("{path}.{key}"), at, false, key, "`schedule`"));
            }
            return Task { hook, schedule: None, snapshot: false, keep };
        };
        if let Some(own) = own {
            self.error(
                format!("{path}.target"),
                own,
                Problem::NotHere { key: "target: self", hook: "a schedule", why: SCHEDULED },
            );
        }
        self.cron(format!("{path}.schedule"), cron.referenced, &cron.value);
        let schedule = Schedule {
            cron: cron.value,
            time_zone: task.time_zone.map_or_else(|| "UTC".to_owned(), |zone| self.time_zone(format!("{path}.timeZone"), &zone)),
            starting_deadline: task
                .starting_deadline
                .map(|text| self.duration(format!("{path}.startingDeadline"), Some(text), MAX_TIMEOUT, MAX_TIMEOUT)),
        };
        // A scheduled task is not about any pod.
        let usual = if snapshot.is_some() { Target::All } else { Target::Any };
        hook.target = Some(hook.target.take().unwrap_or(usual));
        Task { hook, schedule: Some(schedule), snapshot: snapshot.is_some(), keep }
    }

    /// The key `keep` of a task or of `update`.
    pub(super) fn keep(&mut self, path: &str, keep: Option<Spanned<usize>>, takes_snapshots: bool) -> Option<usize> {
        let (path, keep) = (format!("{path}.keep"), keep?);
        self.needs(path.as_str(), keep.referenced, takes_snapshots, "keep", "`snapshot: true`");
        self.needs(path, keep.referenced, keep.value > 0, "keep", "a number above 0");
        Some(keep.value)
    }

    /// The hook `traffic.drain`.
    pub(super) fn drain(&mut self, hook: Spanned<written::Hook>) -> Hook {
        self.hook("traffic.drain", hook.referenced, hook.value, DRAIN)
    }

    fn hook(&mut self, path: &str, at: Location, hook: written::Hook, kind: HookKind) -> Hook {
        self.only_here(path, &hook, kind);
        if let Some(retries) = hook.retries.as_ref().filter(|r| r.value > MAX_RETRIES) {
            self.error(format!("{path}.retries"), retries.referenced, Problem::TooManyRetries(retries.value));
        }
        let longest = if kind.by == StartedBy::Stop { LONGEST_STOP } else { MAX_TIMEOUT };
        Hook {
            program: self.program(path, at, hook.script, hook.command),
            target: hook.target.and_then(|t| self.hook_target(&format!("{path}.target"), &t, kind)),
            container: hook.container.map(|c| self.label(format!("{path}.container"), c)),
            when: hook.when.map_or(kind.when, |when| when.value),
            timeout: self.duration(format!("{path}.timeout"), hook.timeout, DEFAULT_TIMEOUT, longest),
            retries: hook.retries.map_or(0, |r| r.value),
            backoff: self.duration(format!("{path}.backoff"), hook.backoff, DEFAULT_BACKOFF, MAX_TIMEOUT),
            idempotent: hook.idempotent.map_or(kind.idempotent, |i| i.value),
            on_failure: hook.on_failure.map(|on| on.value).unwrap_or_default(),
            parallel: true,
            first_start: false,
            only_checks: false,
            env: hook.env.unwrap_or_default().into_iter().map(|(name, value)| self.variable(path, name, value)).collect(),
            wait: None,
            alive: None,
            hold: None,
            terms: None,
        }
    }

    /// Reports keys that have no meaning for this hook. Hooks that the pod runs by itself run once per start or stop.
    fn only_here(&mut self, path: &str, hook: &written::Hook, kind: HookKind) {
        let why = match kind.by {
            StartedBy::Start => "the pod runs it once per start; with `onFailure: block` the kubelet runs it again",
            StartedBy::Waiting => "the pod waits until it has succeeded, however often it has to run",
            StartedBy::Stop => "the pod runs it once, and then stops",
            StartedBy::Controller => "",
        };
        let keys = [
            ("retries", Spanned::place(&hook.retries)),
            ("backoff", Spanned::place(&hook.backoff)),
            ("idempotent", Spanned::place(&hook.idempotent)),
            ("when", Spanned::place(&hook.when)),
        ];
        if kind.by != StartedBy::Controller {
            self.not_here(path, kind.name, why, &keys);
        }
        let Some(on_failure) = &hook.on_failure else { return };
        let (key, why) = match (on_failure.value, kind.by) {
            (OnFailure::Continue, _)
            | (OnFailure::Block, StartedBy::Start | StartedBy::Waiting)
            | (OnFailure::Recreate, StartedBy::Controller) => return,
            (OnFailure::Reinit, _) if kind.name == "rejoin" => {
                let there = self.declared.hooks.contains("reinit");
                let path = format!("{path}.onFailure");
                return self.needs(path, on_failure.referenced, there, "onFailure: reinit", "the hook `reinit`");
            }
            (OnFailure::Reinit, _) => ("onFailure: reinit", "it is only for `rejoin`"),
            (OnFailure::Block, StartedBy::Stop) => ("onFailure: block", "the stop of a pod cannot be blocked"),
            (OnFailure::Block, StartedBy::Controller) => ("onFailure: block", "the pod has already started"),
            (OnFailure::Recreate, StartedBy::Start | StartedBy::Waiting) => {
                ("onFailure: recreate", "the pod has not started; `block` makes the kubelet start it again")
            }
            (OnFailure::Recreate, StartedBy::Stop) => ("onFailure: recreate", "the pod stops anyway"),
        };
        self.error(format!("{path}.onFailure"), on_failure.referenced, Problem::NotHere { key, hook: kind.name, why });
    }

    fn hook_target(&mut self, path: &str, text: &Spanned<String>, kind: HookKind) -> Option<Target> {
        let target = self.target(path, text)?;
        let pods = match target {
            Target::Itself => Pods::Itself,
            Target::Any => Pods::Any,
            Target::All => Pods::All,
            Target::Ordinal(_) => Pods::Ordinal,
            Target::Role(_) => Pods::Role,
        };
        let possible = if kind.targets.is_empty() { &[Pods::Itself] } else { kind.targets };
        if !possible.contains(&pods) {
            let possible: Vec<&str> = possible.iter().map(|p| p.written()).collect();
            let (found, possible) = (text.value.clone(), possible.join(", "));
            self.error(path, text.referenced, Problem::Variant { found, expected: possible });
        }
        Some(target)
    }

    pub(super) fn probe(
        &mut self,
        path: &str,
        at: Location,
        (script, command): (Option<Spanned<String>>, Option<Spanned<Vec<String>>>),
        container: Option<Spanned<String>>,
        timeout: Option<Spanned<Time>>,
    ) -> Probe {
        Probe {
            program: self.program(path, at, script, command),
            container: container.map(|c| self.label(format!("{path}.container"), c)),
            timeout: self.duration(format!("{path}.timeout"), timeout, DEFAULT_TIMEOUT, MAX_TIMEOUT),
        }
    }

    pub(super) fn variable(&mut self, path: &str, name: String, value: Spanned<String>) -> (String, String) {
        let inner = name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_');
        let problem = if name.is_empty() || !inner || name.starts_with(|c: char| c.is_ascii_digit()) {
            Some(Problem::NotAVariable(name.clone()))
        } else if name.starts_with("GUARDIAN_") {
            Some(Problem::ReservedVariable(name.clone()))
        } else if value.value.contains('\0') {
            Some(Problem::ZeroByte)
        } else {
            None
        };
        problem.into_iter().for_each(|p| self.error(format!("{path}.env"), value.referenced, p));
        (name, value.value)
    }

    /// What goes into a pod must fit into one environment string, as [`guardian_hook::protocol::Installed::encode`] encodes it.
    pub(super) fn pod_hooks(&mut self, hooks: &Hooks) {
        let alive = hooks.position.as_ref().and_then(Hook::alive_in_pod);
        let in_pod: Vec<_> = [&hooks.init, &hooks.pre_stop].into_iter().flatten().map(Hook::in_pod).chain(alive).collect();
        let json = serde_json::to_vec(&in_pod).map_or(0, |json| json.len());
        let (size, most) = (json.div_ceil(3) * 4, MAX_SPEC - SPEC_RESERVE);
        if size > most {
            let error = PolicyError::of_map(Problem::PodHooksTooLarge { size, most });
            self.errors.push(PolicyError { path: "hooks".to_owned(), ..error });
        }
    }
}

/// Why a snapshot has no command of its own.
const SNAPSHOTS: &str = "the hooks `freeze` and `thaw` are all that runs for a snapshot";

/// Why a scheduled task cannot have `target: self`.
const SCHEDULED: &str = "a scheduled task is not about a certain pod; write `any`, `all`, `ordinal:N` or `role:NAME`";

impl Pods {
    pub(crate) fn written(self) -> &'static str {
        match self {
            Self::Itself => "self",
            Self::Any => "any",
            Self::All => "all",
            Self::Ordinal => "ordinal:N",
            Self::Role => "role:NAME",
        }
    }
}
