//! Checks whether what a policy assumes is true in the running pods. They need not be guarded yet.

mod own_commands;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use guardian_core::finding::Finding;
use guardian_core::image_programs::AFTER_RESTART;
use guardian_core::kubernetes::{self, list, name_of, sends_to, texts};
use guardian_core::lint;
use guardian_core::policy::Policy;
use guardian_core::role::Claim;
use k8s_openapi::api::core::v1::{Pod, Service};
use kube::ResourceExt as _;
use kube::api::ListParams;
use serde_json::Value;

use super::findings::{self, Endpoints};
use super::programs;
use super::result::{Check, unread};
use crate::ops::cluster::Cluster;
use crate::ops::exec::{self, Direct};
use crate::ops::failure::Failure;
use crate::ops::manifests::{self, is_set};
use crate::ops::new::stored;
use crate::ops::preflight;
use crate::ops::schedules;
use crate::ops::set::Set;

/// The task that tests a policy's assumptions.
const PREFLIGHT: &str = "preflight";

/// The first connection of an exec takes longer than the timeout of a role that a failover relies on.
const CONNECTING: Duration = Duration::from_secs(10);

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
) -> Result<Vec<Check>, Failure> {
    let policies = if files.is_empty() {
        approved_policies(cluster, namespace).await?
    } else {
        manifests::policies(&manifests::read(files)?)?
    };
    let objects = stored::objects(cluster, namespace).await?;
    let sets = || objects.iter().filter(|object| is_set(object));
    let guarded = || sets().filter_map(|set| Some((set, Policy::choose_for(&policies, set)?.0)));
    let names: Vec<&str> = name.map_or_else(|| guarded().map(|(set, _)| kubernetes::name(set)).collect(), |name| vec![name]);
    if names.is_empty() {
        return Err(format!("no policy in the files selects a StatefulSet in {namespace}: `guardian new` writes one").into());
    }
    let (mut checks, around): (Vec<Check>, Vec<&Value>) = (Vec::new(), objects.iter().collect());
    for own in &names {
        let set = Set::open(cluster, namespace, own).await?;
        let policy =
            if files.is_empty() { approved_policy(&set, &policies)? } else { manifests::policy_among(&set.object, &policies)? };
        let selected = guarded().filter(|(_, other)| other.name == policy.name).map(|(set, _)| set);
        for other in selected.filter(|other| !names.contains(&kubernetes::name(other))) {
            checks.push(findings::also_selected(policy, kubernetes::name(other), lint::misfit(other, policy, &around)).into());
        }
        match lint::misfit(&set.object, policy, &around).filter(|_| name.is_none()) {
            Some(why) => checks.push(findings::also_selected(policy, own, Some(why)).into()),
            None => checks.extend(against(&set, policy).await?),
        }
    }
    checks.extend(schedules::harmful_proofs(cluster, &[namespace], name).await.into_iter().map(Check::from));
    Ok(checks)
}

/// Checks one StatefulSet against a policy.
pub(crate) async fn against(set: &Set, policy: &Policy) -> Result<Vec<Check>, Failure> {
    Ok(Subject { set, policy, waiting_for_busybox: &[] }.check().await?.into_iter().map(Check::from).collect())
}

/// The policy's commands run with the caller's permissions, so a policy that nobody has approved must not count.
pub(crate) async fn approved_policies(cluster: &Cluster, namespace: &str) -> Result<Vec<Policy>, Failure> {
    let approvals = cluster.known_approvals().await.map_err(|error| format!("{error}. Name the policy with -f"))?;
    let (stored, _) = cluster.stored_policies(namespace, approvals).await?;
    Ok(stored.in_force().remove(namespace).unwrap_or_default().values().map(|policy| Policy::clone(policy)).collect())
}

fn approved_policy<'p>(set: &Set, policies: &'p [Policy]) -> Result<&'p Policy, Failure> {
    Policy::choose_for(policies, &set.object).map(|(policy, _)| policy).ok_or_else(|| {
        format!("no approved policy selects StatefulSet {}: name one with -f. `guardian new` writes it", set.name()).into()
    })
}

impl Subject<'_> {
    async fn check(&self) -> Result<Vec<Finding>, Failure> {
        let (mut checks, pods) = self.running_pods().await?;
        let probed = programs::check(self.set, self.policy, &pods).await;
        checks.extend(probed.findings);
        let subject = Subject { waiting_for_busybox: &probed.waiting_for_busybox, ..*self };
        checks.extend(subject.run_commands(&pods).await);
        Ok(findings::merged(checks))
    }

    async fn run_commands(&self, pods: &[Pod]) -> Vec<Finding> {
        let (roles, mut checks) = self.roles(pods).await;
        checks.extend(self.services(pods, &roles).await);
        checks.extend(self.preflight(pods).await);
        checks.extend(self.own_commands(pods, &roles).await);
        checks.extend(super::installation::too_old_for(&self.set.cluster, [self.policy]).await);
        if self.policy.inject.shell.is_some()
            && !self.policy.own_programs().is_empty()
            && pods.iter().any(|pod| exec::tools(pod).is_none())
        {
            checks.iter_mut().for_each(findings::await_tools);
        }
        checks
    }

    /// The pods that run, and a result for each one that does not.
    async fn running_pods(&self) -> Result<(Vec<Finding>, Vec<Pod>), Failure> {
        let (mut checks, mut pods) = (Vec::new(), Vec::new());
        for name in self.set.pod_names() {
            let found = self.set.cluster.find::<Pod>(&self.set.namespace, &name).await?;
            match found.filter(|pod| pod.status.as_ref().and_then(|status| status.phase.as_deref()) == Some("Running")) {
                Some(pod) => pods.push(pod),
                None => checks.push(Finding::note("pod", name, "it is not running", "check again when it runs")),
            }
        }
        if pods.is_empty() {
            return Err(format!("no pod of StatefulSet {} is running, so nothing can be checked", self.set.name()).into());
        }
        Ok((checks, pods))
    }

    /// The role that each pod prints, and the results of asking.
    async fn roles(&self, pods: &[Pod]) -> (BTreeMap<String, String>, Vec<Finding>) {
        let (mut roles, mut checks) = (BTreeMap::new(), Vec::new());
        let Some(role) = &self.policy.role else { return (roles, checks) };
        let (probe, env) = (&role.probe, &role.env);
        let timeout = probe.timeout + CONNECTING;
        let command =
            Direct { name: "role", program: &probe.program, container: self.container(probe.container.as_ref()), env, timeout };
        for pod in pods {
            match self.run("role", pod, &command).await {
                Ok(output) => {
                    checks.push(findings::role(&pod.name_any(), &output));
                    roles.extend(Claim::parse(&output).map(|claim| (pod.name_any(), claim.role)));
                }
                Err(check) => checks.push(check),
            }
        }
        (roles, checks)
    }

    /// Whether the Services that select a single pod lead to the primary.
    async fn services(&self, pods: &[Pod], roles: &BTreeMap<String, String>) -> Vec<Finding> {
        let services: Vec<Service> = match self.set.cluster.list("Services", &self.set.namespace, &ListParams::default()).await {
            Ok(services) => services,
            Err(error) => return vec![unread("service", "", &error)],
        };
        let template = texts(&self.set.object, "/spec/template/metadata/labels");
        let of_this_set = services.into_iter().filter_map(|service| {
            let (name, selector) = (service.name_any(), service.spec?.selector?);
            let selects = |pod: &&Pod| selector.iter().all(|(key, value)| pod.labels().get(key) == Some(value));
            let pods: Vec<String> = pods.iter().filter(selects).map(Pod::name_any).collect();
            (!pods.is_empty() || sends_to(&selector, &template)).then_some(Endpoints { service: name, selector, pods })
        });
        let primaries: Vec<&String> = roles.iter().filter(|(_, role)| self.policy.is_primary(role)).map(|(pod, _)| pod).collect();
        findings::services(self.policy, &of_this_set.collect::<Vec<_>>(), &primaries)
    }

    async fn preflight(&self, pods: &[Pod]) -> Vec<Finding> {
        let Some(hook) = self.policy.tasks.get(PREFLIGHT).map(|task| &task.hook) else {
            let message = format!("policy {} has no task `{PREFLIGHT}`", self.policy.name);
            return vec![Finding::note(PREFLIGHT, "", message, "`guardian drill` tests the whole policy on a copy")];
        };
        let (program, container, env) = (&hook.program, self.container(hook.container.as_ref()), &hook.env);
        let command = Direct { name: PREFLIGHT, program, container, env, timeout: hook.timeout };
        let mut checks = Vec::new();
        for pod in pods {
            match preflight::run(self.set, pod, self.policy, &command).await {
                Err(error) if self.waits_for_busybox(pod, &error) => checks.push(cannot_run_yet(PREFLIGHT, pod)),
                Ok(output) => checks.extend(findings::preflight(&pod.name_any(), &output)),
                Err(error) => {
                    checks.push(findings::not_run(PREFLIGHT, &pod.name_any(), &error, self.policy.inject.shell.is_some()));
                }
            }
        }
        checks
    }

    /// The container in which a command runs that names `own`.
    fn container<'s>(&'s self, own: Option<&'s String>) -> &'s str {
        let first = list(&self.set.object, "/spec/template/spec/containers").first().map(name_of).unwrap_or_default();
        own.or(self.policy.container.as_ref()).map_or(first, String::as_str)
    }

    /// Runs a command in a pod, and returns its output.
    async fn run(&self, check: &'static str, pod: &Pod, command: &Direct<'_>) -> Result<String, Finding> {
        let name = pod.name_any();
        let output = command.run(self.set, &name, exec::tools(pod)).await;
        output.map_err(|error| {
            if self.waits_for_busybox(pod, &error) {
                return cannot_run_yet(check, pod);
            }
            findings::not_run(check, &name, &error, self.policy.inject.shell.is_some())
        })
    }

    /// Whether a script has failed in a pod that lacks programs until its restart.
    fn waits_for_busybox(&self, pod: &Pod, error: &exec::ExecError) -> bool {
        error.obstacle.is_none() && !error.is_unknown && self.waiting_for_busybox.contains(&pod.name_any())
    }
}

fn cannot_run_yet(check: &'static str, pod: &Pod) -> Finding {
    Finding::note(check, pod.name_any(), "its script cannot run yet", AFTER_RESTART)
}
