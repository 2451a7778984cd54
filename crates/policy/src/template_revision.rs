//! The part of a policy that goes into pod templates. The rest concerns the controller, and is in force as soon as it is stored.

use std::time::Duration;

use guardian_hook::protocol::InPodHook;
use guardian_objects::sha256;
use serde::Serialize;

use super::{Collect, Hook, Inject, Policy, READY_WITHIN, ReadyAfter};

/// Everything that the webhook's plan for a template reads from a policy.
#[derive(Serialize)]
struct InTemplates<'p> {
    container: &'p Option<String>,
    init: Option<InPod<'p>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    init_wait: Option<Duration>,
    #[serde(skip_serializing_if = "Option::is_none")]
    failover_wait: Option<Duration>,
    /// The container of `position`, and what the pod keeps of it.
    #[serde(skip_serializing_if = "Option::is_none")]
    position: Option<(&'p Option<String>, Option<InPodHook>)>,
    pre_stop: Option<InPod<'p>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pre_stop_wait: Option<Duration>,
    /// The containers of `join` and `rejoin`, one of which may wait for its hook.
    joins: [Option<&'p String>; 2],
    ready_after: Option<ReadyAfter>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ready_within: Option<Duration>,
    inject: &'p Inject,
    priority_class_name: &'p Option<String>,
    overrides: bool,
    spread: &'p [String],
    collect: Collect,
    traffic: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    waits_for_restore: bool,
}

#[derive(Serialize)]
struct InPod<'p> {
    container: &'p Option<String>,
    hook: InPodHook,
}

impl<'p> From<&'p Hook> for InPod<'p> {
    fn from(hook: &'p Hook) -> Self {
        Self { container: &hook.container, hook: hook.in_pod() }
    }
}

impl Policy {
    /// Like [`revision`](Self::revision), but it changes only with what the policy writes into pod templates: not with an edited rule or metric, or the
    /// `retries` of a hook.
    #[must_use]
    pub fn revision_in_templates(&self) -> String {
        let wait = |hook: &Option<Hook>| hook.as_ref().and_then(|hook| hook.wait);
        let written = InTemplates {
            container: &self.container,
            init: self.hooks.init.as_ref().map(InPod::from),
            init_wait: wait(&self.hooks.init),
            failover_wait: self.hooks.failover_wait(),
            position: self.hooks.position.as_ref().map(|position| (&position.container, position.alive_in_pod())),
            pre_stop: self.hooks.pre_stop.as_ref().map(InPod::from),
            pre_stop_wait: wait(&self.hooks.pre_stop),
            joins: [&self.hooks.join, &self.hooks.rejoin].map(|hook| hook.as_ref()?.container.as_ref()),
            ready_after: self.ready_after,
            ready_within: Some(self.ready_within).filter(|within| *within != READY_WITHIN),
            inject: &self.inject,
            priority_class_name: &self.protect.priority_class_name,
            overrides: self.protect.overrides,
            spread: &self.protect.spread,
            collect: self.collect,
            traffic: self.traffic.is_some(),
            waits_for_restore: self.restores_if_empty() && self.hooks.position.is_none(),
        };
        let text = serde_json::to_string(&written).unwrap_or_default(); // cannot fail: its keys are strings
        sha256::digits([text], 8)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use crate::parse;

    fn revision(body: &str) -> String {
        let text = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{body}\n");
        parse("p", &BTreeMap::from([("policy.yaml".to_owned(), text)])).unwrap().revision_in_templates()
    }

    const HOOKS: &str = "hooks: {preStop: {command: [stop]}, rejoin: {command: [follow]}}";

    /// Pod templates contain it, so another value restarts pods.
    #[test]
    fn it_is_the_same_in_every_release() {
        assert_eq!(revision(HOOKS), "822d8606a8517d62");
    }

    #[test]
    fn only_an_edit_of_what_is_written_into_templates_changes_it() {
        let before = revision(HOOKS);
        for controller in [
            "hooks: {preStop: {command: [stop]}, rejoin: {command: [follow], retries: 3}}",
            "hooks: {preStop: {command: [stop]}, rejoin: {command: [other], timeout: 5m}}",
            &format!("{HOOKS}\nmetrics: [{{name: lag, type: gauge, help: h, command: [lag]}}]"),
            &format!("{HOOKS}\nprotect: {{quorum: majority, deletion: deny, namespace: true, minReplicas: 2}}"),
            &format!("{HOOKS}\nselector: {{matchLabels: {{app: db}}}}"),
        ] {
            assert_eq!(revision(controller), before, "{controller}");
        }
        for template in [
            "hooks: {preStop: {command: [halt]}, rejoin: {command: [follow]}}",
            "hooks: {preStop: {command: [stop], timeout: 40s}, rejoin: {command: [follow]}}",
            "hooks: {preStop: {command: [stop], container: db}, rejoin: {command: [follow]}}",
            "hooks: {preStop: {command: [stop], wait: 5s}, rejoin: {command: [follow]}}",
            "hooks: {preStop: {command: [stop]}, rejoin: {command: [follow]}, init: {command: [make]}}",
            "hooks: {preStop: {command: [stop]}, rejoin: {command: [follow]}, position: {command: [say]}}",
            &format!("{HOOKS}\nprotect: {{priorityClassName: high}}"),
            &format!("{HOOKS}\nprotect: {{override: true}}"),
            &format!("{HOOKS}\nprotect: {{spread: [zone]}}"),
            &format!("{HOOKS}\ninject: {{initOrder: last}}"),
            &format!("{HOOKS}\ninject: {{ownPreStop: keep}}"),
            &format!("{HOOKS}\ninject: {{shell: busybox}}"),
            &format!("{HOOKS}\ninject: {{inMemory: true}}"),
            &format!("{HOOKS}\nreadyAfter: join"),
            &format!("{HOOKS}\nreadyAfter: join\nreadyWithin: 5m"),
            &format!("{HOOKS}\ncollect: agent"),
            &format!("{HOOKS}\ntraffic: {{services: [clients]}}"),
            &format!("{HOOKS}\ncontainer: db"),
        ] {
            assert_ne!(revision(template), before, "{template}");
        }
    }
}
