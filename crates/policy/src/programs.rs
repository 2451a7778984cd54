//! Lists every program that a policy can run, for people who are asked to approve it.

use std::collections::BTreeMap;
use std::collections::BTreeSet;

use super::hooks::{HOOKS, HookKind};
use super::{Hooks, Policy, Probe, Program};

impl Policy {
    /// Every program of the policy with its path, such as `hooks.rejoin` or `tasks.nightly`.
    #[must_use]
    pub fn programs(&self) -> Vec<(String, &Program)> {
        let monitor = self.monitor.iter().map(|monitor| ("monitor".to_owned(), &monitor.program));
        let tasks = self.tasks.iter().map(|(name, task)| (format!("tasks.{name}"), &task.hook.program));
        let drain = self.traffic.iter().filter_map(|traffic| traffic.drain.as_ref());
        let drain = drain.map(|hook| ("traffic.drain".to_owned(), &hook.program));
        self.hooks.programs().into_iter().chain(self.checks()).chain(monitor).chain(tasks).chain(drain).collect()
    }

    /// The programs that are not scripts of its built-in policy, including those of a drill. Each has its path, and the container that it names.
    #[must_use]
    pub fn own_programs(&self) -> Vec<(String, &Program, Option<&String>)> {
        let hooks = self.hooks.all().into_iter().map(|(name, hook)| (format!("hooks.{name}"), hook));
        let tasks =
            self.tasks.iter().filter(|(_, task)| !task.snapshot).map(|(name, task)| (format!("tasks.{name}"), &task.hook));
        let drain = self.run_by_controller("drain").map(|hook| ("traffic.drain".to_owned(), hook));
        let hooks = hooks.chain(tasks).chain(drain).map(|(path, hook)| (path, &hook.program, hook.container.as_ref()));
        let alive = self.hooks.position.iter().filter_map(|hook| Some(("hooks.position.alive".to_owned(), hook.alive.as_ref()?)));
        let drill = self.drill.iter().flat_map(|drill| drill.commands());
        let probes =
            self.probes().chain(alive).chain(drill).map(|(path, probe)| (path, &probe.program, probe.container.as_ref()));
        let monitor = self.monitor.iter().map(|monitor| ("monitor".to_owned(), &monitor.program, None));
        hooks.chain(probes).chain(monitor).filter(|(_, program, _)| self.is_own(program)).collect()
    }

    /// The containers that its hooks, tasks and checks name for themselves.
    pub(crate) fn named_containers(&self) -> impl Iterator<Item = &str> {
        let hooks = self.hooks.all().into_iter().filter(|(name, _)| !["init", "preStop"].contains(name)).map(|(_, hook)| hook);
        let hooks = hooks.chain(self.tasks.values().map(|task| &task.hook)).chain(self.run_by_controller("drain"));
        let of_checks = self.probes().filter_map(|(_, probe)| probe.container.as_deref());
        hooks.filter_map(|hook| hook.container.as_deref()).chain(of_checks)
    }

    /// The text of each script that it runs, also in a drill, by the script's name.
    pub(super) fn scripts(&self) -> BTreeMap<&str, &str> {
        let drill = self.drill.iter().flat_map(|drill| drill.commands()).map(|(_, probe)| &probe.program);
        let programs = self.programs().into_iter().map(|(_, program)| program).chain(drill);
        let scripts = programs.filter_map(|program| match program {
            Program::Script { name, text } => Some((name.as_str(), &**text)),
            Program::Command(_) => None,
        });
        scripts.collect()
    }

    /// The programs that run at intervals, with their paths.
    pub fn checks(&self) -> impl Iterator<Item = (String, &Program)> {
        self.probes().map(|(path, probe)| (path, &probe.program))
    }

    fn probes(&self) -> impl Iterator<Item = (String, &Probe)> {
        let role = self.role.iter().map(|role| ("role".to_owned(), &role.probe));
        let polls = [
            ("writes", &self.writes),
            ("identity", &self.identity),
            ("inspect", &self.inspect),
            ("reserve", &self.reserve),
            ("stop", &self.stop),
        ];
        let polls = polls.into_iter().filter_map(|(name, poll)| Some((name.to_owned(), &poll.as_ref()?.probe)));
        let metrics = self.metrics.iter().map(|metric| (format!("metrics.{}", metric.name), &metric.probe));
        role.chain(polls).chain(metrics)
    }
}

impl Hooks {
    fn programs(&self) -> Vec<(String, &Program)> {
        let alive = self.position.as_ref().and_then(|position| position.alive.as_ref());
        let mut all = Vec::new();
        for HookKind { name, .. } in HOOKS {
            all.extend(self.get(name).map(|hook| (format!("hooks.{name}"), &hook.program)));
            let alive = alive.filter(|_| *name == "position");
            all.extend(alive.map(|probe| ("hooks.position.alive".to_owned(), &probe.program)));
        }
        all
    }
}

impl Policy {
    /// The containers in which the controller runs commands. `first` is the first container of the pod.
    #[must_use]
    pub fn runner_containers<'a>(&'a self, first: &'a str) -> BTreeSet<&'a str> {
        let main = self.container.as_deref().unwrap_or(first);
        self.named_containers().chain([main]).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use guardian_objects::names::POLICY_KEY;
    use serde_json::Value;

    use super::*;
    use crate::{json_schema, parse};

    /// A policy in which each command is its own path.
    const TEXT: &str = "apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  init: {command: [hooks.init]}
  position: {command: [hooks.position], alive: {command: [hooks.position.alive]}}
  restart: {command: [hooks.restart]}
  bootstrap: {command: [hooks.bootstrap]}
  join: {command: [hooks.join]}
  rejoin: {command: [hooks.rejoin]}
  reinit: {command: [hooks.reinit]}
  preStop: {command: [hooks.preStop]}
  leave: {command: [hooks.leave]}
  afterLeave: {command: [hooks.afterLeave]}
  switchover: {command: [hooks.switchover], target: 'role:primary'}
  beforeUpdate: {command: [hooks.beforeUpdate]}
  afterUpdate: {command: [hooks.afterUpdate]}
  shutdown: {command: [hooks.shutdown]}
  postMortem: {command: [hooks.postMortem]}
  freeze: {command: [hooks.freeze]}
  thaw: {command: [hooks.thaw]}
  fence: {command: [hooks.fence], target: all}
  failover: {command: [hooks.failover]}
role: {command: [role], every: 5s}
writes: {command: [writes]}
identity: {command: [identity]}
inspect: {command: [inspect]}
reserve: {command: [reserve]}
monitor: {command: [monitor]}
metrics: [{name: a_b, type: gauge, help: x, every: 15s, command: [metrics.a_b]}]
tasks: {nightly: {command: [tasks.nightly]}}
traffic: {services: [redis], drain: {command: [traffic.drain]}}
";

    #[test]
    fn whoever_is_asked_is_shown_every_program() {
        let policy = parse("redis", &BTreeMap::from([(POLICY_KEY.to_owned(), TEXT.to_owned())]));
        let policy = policy.unwrap_or_else(|invalid| panic!("{invalid}"));
        let shown = policy.programs();
        for (path, program) in &shown {
            assert_eq!(**program, Program::Command(vec![path.clone()]));
        }
        assert_eq!(policy.own_programs().len(), shown.len());
        assert_eq!(shown.len(), TEXT.matches("command: [").count());
        let forgotten = HOOKS.iter().find(|kind| !TEXT.contains(&format!("\n  {}: {{command", kind.name)));
        assert!(forgotten.is_none(), "{forgotten:?}");
    }

    #[test]
    fn the_table_has_every_hook_that_a_policy_can_have() {
        let schema = json_schema();
        let hooks = guardian_test_json::at(&schema, "/$defs/Hooks/properties").and_then(Value::as_object).unwrap();
        let known: BTreeSet<_> = HOOKS.iter().map(|kind| kind.name).collect();
        assert_eq!(hooks.keys().map(String::as_str).collect::<BTreeSet<_>>(), known);
    }
}
