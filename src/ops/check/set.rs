//! Checks whether what a policy assumes is true in the running pods. They need not be guarded yet.

mod own_commands;

use std::collections::BTreeMap;
use std::path::PathBuf;

use guardian_lifecycle::request::restart_order::ReportedRole;
use guardian_objects::{Container, Object, Pod, Service, StatefulSet, of_kind, sends_to};
use guardian_policy::Policy;
use guardian_policy::role::Claim;
use guardian_recognition::image_programs::AFTER_RESTART;
use guardian_recognition::rules::{Finding, Rule, rule};
use kube::api::ListParams;

use super::findings::{self, Endpoints};
use super::programs;
use super::result::unread;
use crate::ops::new::stored;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::script::Script;
use crate::plumbing::set::Set;
use crate::plumbing::{exec, in_force, manifests, preflight, schedules};

/// What the commands of a policy have found in the pods of a StatefulSet.
pub(crate) struct Examination {
    pub(crate) checks: Vec<Finding>,
    /// The role of each pod that has reported one, in the order of the ordinals.
    pub(crate) roles: Vec<ReportedRole>,
}

/// A running StatefulSet, and the policy that is checked against it.
struct Subject<'a> {
    set: &'a Set,
    policy: &'a Policy,
    /// The pods that lack a program until their restart. A script that fails there must not prevent that restart.
    waiting_for_busybox: &'a [String],
}

/// Checks a StatefulSet against the policy in the files, or else against the one that guards it in the cluster. Without a name, it checks
/// each StatefulSet of the namespace that a policy in the files selects.
pub(crate) async fn check(
    cluster: &Cluster,
    namespace: &str,
    name: Option<&str>,
    files: &[PathBuf],
) -> Result<Vec<Finding>, Failure> {
    let policies = if files.is_empty() {
        approved_policies(cluster, namespace).await?
    } else {
        manifests::policies(&manifests::read(files)?)?
    };
    let objects = stored::objects(cluster, namespace).await?;
    let guarded = || of_kind::<StatefulSet>(&objects).filter_map(|set| Some((set, Policy::choose_for(&policies, set)?.0)));
    let names: Vec<&str> = name.map_or_else(|| guarded().map(|(set, _)| set.name()).collect(), |name| vec![name]);
    if names.is_empty() {
        return Err(format!("no policy in the files selects a StatefulSet in {namespace}: `guardian new` writes one").into());
    }
    let around: Vec<&Object> = objects.iter().collect();
    let mut checks: Vec<Finding> = Vec::new();
    for own in &names {
        let set = Set::open(cluster, namespace, own).await?;
        let policy =
            if files.is_empty() { approved_policy(&set, &policies)? } else { manifests::policy_among(&set.object, &policies)? };
        let selected = guarded().filter(|(_, other)| other.name == policy.name).map(|(set, _)| set);
        for other in selected.filter(|other| !names.contains(&other.name())) {
            checks.push(findings::also_selected(
                policy,
                other.name(),
                guardian_recognition::rules::misfit(other, policy, &around),
            ));
        }
        match guardian_recognition::rules::misfit(&set.object, policy, &around) {
            Some(why) if name.is_none() => checks.push(findings::also_selected(policy, own, Some(why))),
            _ => checks.extend(against(&set, policy).await?),
        }
    }
    checks.extend(schedules::harmful_proofs(cluster, &[namespace], name).await);
    Ok(checks)
}

/// Checks one StatefulSet against a policy.
pub(crate) async fn against(set: &Set, policy: &Policy) -> Result<Vec<Finding>, Failure> {
    Ok(examine(set, policy).await?.checks)
}

/// Like [`against`], and also tells the roles of the pods.
pub(crate) async fn examine(set: &Set, policy: &Policy) -> Result<Examination, Failure> {
    Subject { set, policy, waiting_for_busybox: &[] }.examine().await
}

/// The policy's commands run with the caller's permissions, so a policy that nobody has approved must not count.
pub(crate) async fn approved_policies(cluster: &Cluster, namespace: &str) -> Result<Vec<Policy>, Failure> {
    let approvals = in_force::approvals(cluster, namespace).await.map_err(|error| format!("{error}. Name the policy with -f"))?;
    let (stored, _) = cluster.stored_policies(namespace, approvals).await?;
    Ok(stored.in_force().remove(namespace).unwrap_or_default().values().map(|policy| Policy::clone(policy)).collect())
}

fn approved_policy<'p>(set: &Set, policies: &'p [Policy]) -> Result<&'p Policy, Failure> {
    Policy::choose_for(policies, &set.object).map(|(policy, _)| policy).ok_or_else(|| {
        format!("no approved policy selects StatefulSet {}: name one with -f. `guardian new` writes it", set.name()).into()
    })
}

impl Subject<'_> {
    async fn examine(&self) -> Result<Examination, Failure> {
        let (mut checks, pods) = self.running_pods().await?;
        let probed = programs::check(self.set, self.policy, &pods).await;
        checks.extend(probed.findings);
        let subject = Subject { waiting_for_busybox: &probed.waiting_for_busybox, ..*self };
        let (mut roles, of_commands) = subject.run_commands(&pods).await;
        checks.extend(of_commands);
        let in_order = pods.iter().filter_map(|pod| roles.remove_entry(pod.name()));
        Ok(Examination {
            checks: findings::merged(checks),
            roles: in_order.map(|(pod, role)| ReportedRole { pod, role }).collect(),
        })
    }

    /// The role that each pod prints, and the results of all commands.
    async fn run_commands(&self, pods: &[Pod]) -> (BTreeMap<String, String>, Vec<Finding>) {
        let (roles, mut checks) = self.roles(pods).await;
        checks.extend(self.services(pods, &roles).await);
        checks.extend(self.preflight(pods).await);
        checks.extend(self.own_commands(pods, &roles).await);
        checks.extend(super::installation::version(&self.set.cluster).await);
        if self.policy.inject.shell.is_some()
            && !self.policy.own_programs().is_empty()
            && pods.iter().any(|pod| exec::tools(pod).is_none())
        {
            checks.iter_mut().for_each(findings::await_tools);
        }
        (roles, checks)
    }

    /// The pods that run, and a result for each one that does not.
    async fn running_pods(&self) -> Result<(Vec<Finding>, Vec<Pod>), Failure> {
        let mut checks = Vec::new();
        let mut pods = Vec::new();
        for name in self.set.pod_names() {
            let found = self.set.cluster.read::<Pod>(&self.set.namespace, &name).await?;
            match found.filter(|pod| pod.phase() == "Running") {
                Some(pod) => pods.push(pod),
                None => checks.push(Finding::note(rule::POD, name, "it is not running", "check again when it runs")),
            }
        }
        if pods.is_empty() {
            return Err(format!("no pod of StatefulSet {} is running, so nothing can be checked", self.set.name()).into());
        }
        Ok((checks, pods))
    }

    /// The role that each pod prints, and the results of asking.
    async fn roles(&self, pods: &[Pod]) -> (BTreeMap<String, String>, Vec<Finding>) {
        let mut roles = BTreeMap::new();
        let mut checks = Vec::new();
        let Some(command) = Script::role(self.policy) else { return (roles, checks) };
        for pod in pods {
            match self.run(rule::ROLE, pod, &command).await {
                Ok(output) => {
                    checks.push(findings::role(pod.name(), &output));
                    roles.extend(Claim::parse(&output).map(|claim| (pod.name().to_owned(), claim.role)));
                }
                Err(check) => checks.push(check),
            }
        }
        (roles, checks)
    }

    /// Whether the Services that select a single pod lead to the primary.
    async fn services(&self, pods: &[Pod], roles: &BTreeMap<String, String>) -> Vec<Finding> {
        let services: Vec<Service> =
            match self.set.cluster.read_all("Services", &self.set.namespace, &ListParams::default()).await {
                Ok(services) => services,
                Err(error) => return vec![unread(rule::SERVICE, "", &error)],
            };
        let template = self.set.object.pod_labels();
        let mut of_this_set = Vec::new();
        for service in services.iter().filter(|service| !service.selector().is_empty()) {
            let selector = service.selector();
            let is_selected = |pod: &&Pod| selector.iter().all(|(key, value)| pod.label(key) == Some(value));
            let selected: Vec<String> = pods.iter().filter(is_selected).map(|pod| pod.name().to_owned()).collect();
            if !selected.is_empty() || sends_to(&selector, &template) {
                of_this_set.push(Endpoints { service: service.name().to_owned(), selector, pods: selected });
            }
        }
        let primaries: Vec<&String> = roles.iter().filter(|(_, role)| self.policy.is_primary(role)).map(|(pod, _)| pod).collect();
        findings::services(self.policy, &of_this_set, &primaries)
    }

    async fn preflight(&self, pods: &[Pod]) -> Vec<Finding> {
        let Some(hook) = self.policy.tasks.get("preflight").map(|task| &task.hook) else {
            let message = format!("policy {} has no task `preflight`", self.policy.name);
            return vec![Finding::note(rule::PREFLIGHT, "", message, "`guardian drill` tests the whole policy on a copy")];
        };
        let command = Script::hook(self.policy, rule::PREFLIGHT.name, hook);
        let mut checks = Vec::new();
        for pod in pods {
            match preflight::run(self.set, pod, self.policy, &command).await {
                Err(error) if self.waits_for_busybox(pod, &error) => checks.push(cannot_run_yet(rule::PREFLIGHT, pod)),
                Ok(output) => checks.extend(findings::preflight(pod.name(), &output)),
                Err(error) => {
                    checks.push(findings::not_run(rule::PREFLIGHT, pod.name(), &error, self.policy.inject.shell.is_some()));
                }
            }
        }
        checks
    }

    /// The container in which a command runs that names `own`.
    fn container<'s>(&'s self, own: Option<&'s String>) -> &'s str {
        let first = self.set.object.pod_spec().containers().first().map(Container::name).unwrap_or_default();
        own.or(self.policy.container.as_ref()).map_or(first, String::as_str)
    }

    /// Runs a command in a pod, and returns its output.
    async fn run(&self, check: &'static Rule, pod: &Pod, command: &Script<'_>) -> Result<String, Finding> {
        let name = pod.name();
        let output = self.set.run(command, name).await;
        output.map_err(|error| {
            if self.waits_for_busybox(pod, &error) {
                return cannot_run_yet(check, pod);
            }
            findings::not_run(check, name, &error, self.policy.inject.shell.is_some())
        })
    }

    /// Whether a script has failed in a pod that lacks programs until its restart.
    fn waits_for_busybox(&self, pod: &Pod, error: &exec::ExecError) -> bool {
        error.obstacle.is_none() && !error.is_unknown && self.waiting_for_busybox.iter().any(|waiting| waiting == pod.name())
    }
}

fn cannot_run_yet(check: &'static Rule, pod: &Pod) -> Finding {
    Finding::note(check, pod.name(), "its script cannot run yet", AFTER_RESTART)
}
