//! `guardian check SET`: whether what a policy assumes is true in the running pods. They need not be guarded yet.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use guardian_core::kubernetes::{StatefulSet, list, name, name_of, sends_to, text, texts};
use guardian_core::names;
use guardian_core::policy::{Policy, Program};
use k8s_openapi::api::core::v1::{Pod, Service};
use kube::ResourceExt as _;
use kube::api::ListParams;
use serde_json::Value;

use super::findings::{self, Endpoints};
use super::result::Check;
use crate::ops::cluster::Cluster;
use crate::ops::exec::Exec;
use crate::ops::failure::Failure;
use crate::ops::manifests;

/// The task that tests a policy's assumptions.
const PREFLIGHT: &str = "preflight";
/// The interpreters that can be given a script without a file.
const SHELLS: [&str; 4] = ["sh", "bash", "dash", "ash"];

/// A running StatefulSet, and the policy that is checked against it.
struct Subject<'a> {
    cluster: &'a Cluster,
    namespace: &'a str,
    set: Value,
    facts: StatefulSet,
    policy: Policy,
}

/// A command of the policy.
struct Command<'p> {
    name: &'static str,
    program: &'p Program,
    container: Option<&'p String>,
    env: &'p BTreeMap<String, String>,
    timeout: Duration,
}

/// Checks a StatefulSet against the policy in the files, or else against the one that guards it in the cluster.
pub(super) async fn check(
    cluster: &Cluster,
    namespace: &str,
    name: &str,
    files: &[PathBuf],
    installation: &str,
) -> Result<Vec<Check>, Failure> {
    let set = cluster.set(namespace, name).await?;
    let policy = policy_for(cluster, namespace, &set, files, installation).await?;
    let subject = Subject { cluster, namespace, facts: StatefulSet::of(&set), set, policy };
    let (mut checks, pods) = subject.running_pods().await?;
    let (roles, failures) = subject.roles(&pods).await;
    checks.extend(failures);
    checks.extend(subject.services(&pods, &roles).await);
    checks.extend(subject.preflight(&pods).await);
    Ok(findings::merged(checks))
}

async fn policy_for(
    cluster: &Cluster,
    namespace: &str,
    set: &Value,
    files: &[PathBuf],
    installation: &str,
) -> Result<Policy, Failure> {
    if !files.is_empty() {
        return manifests::policy_of(set, &manifests::read(files)?);
    }
    // Its commands run with the caller's permissions, so a policy that nobody has approved must not count.
    let approvals = cluster.known_approvals(installation).await.map_err(|error| format!("{error}. Name the policy with -f"))?;
    let (stored, _) = cluster.stored_policies(namespace, approvals).await?;
    let in_force = stored.in_force().remove(namespace).unwrap_or_default();
    let (labels, annotations) = (texts(set, "/metadata/labels"), texts(set, "/metadata/annotations"));
    let chosen = Policy::choose(in_force.values().map(AsRef::as_ref), &labels, &annotations);
    chosen.map(|(policy, _)| policy.clone()).ok_or_else(|| {
        format!("no approved policy selects StatefulSet {}: name one with -f. `guardian new` writes it", name(set)).into()
    })
}

impl Subject<'_> {
    /// The pods that run, and a result for each one that does not.
    async fn running_pods(&self) -> Result<(Vec<Check>, Vec<Pod>), Failure> {
        let (mut checks, mut pods) = (Vec::new(), Vec::new());
        for name in self.pod_names() {
            let found = self.cluster.find::<Pod>(self.namespace, &name).await?;
            match found.filter(|pod| pod.status.as_ref().and_then(|status| status.phase.as_deref()) == Some("Running")) {
                Some(pod) => pods.push(pod),
                None => checks.push(Check::skipped("pod", name, "it is not running", "check again when it runs")),
            }
        }
        if pods.is_empty() {
            return Err(format!("no pod of StatefulSet {} is running, so nothing can be checked", self.facts.name).into());
        }
        Ok((checks, pods))
    }

    fn pod_names(&self) -> impl Iterator<Item = String> {
        self.facts.ordinals.clone().map(|ordinal| names::pod(&self.facts.name, ordinal))
    }

    /// The role that each pod prints, and the results of asking.
    async fn roles(&self, pods: &[Pod]) -> (BTreeMap<String, String>, Vec<Check>) {
        let (mut roles, mut checks) = (BTreeMap::new(), Vec::new());
        let Some(role) = &self.policy.role else { return (roles, checks) };
        let (probe, env) = (&role.probe, &role.env);
        // The first connection of an exec takes longer than the timeout of a role that a failover relies on.
        let timeout = probe.timeout + Duration::from_secs(10);
        let command = Command { name: "role", program: &probe.program, container: probe.container.as_ref(), env, timeout };
        for pod in pods {
            match self.run(pod, &command).await {
                Ok(output) => {
                    let role = output.split_whitespace().next().unwrap_or_default().to_owned();
                    checks.push(findings::role(&pod.name_any(), &role));
                    roles.insert(pod.name_any(), role);
                }
                Err(check) => checks.push(check),
            }
        }
        (roles, checks)
    }

    /// Whether the Services that select a single pod lead to the primary.
    async fn services(&self, pods: &[Pod], roles: &BTreeMap<String, String>) -> Vec<Check> {
        let services: Vec<Service> = match self.cluster.list("Services", self.namespace, &ListParams::default()).await {
            Ok(services) => services,
            Err(error) => return vec![Check::unread("service", "", &error)],
        };
        let template = texts(&self.set, "/spec/template/metadata/labels");
        let of_this_set = services.into_iter().filter_map(|service| {
            let (name, selector) = (service.name_any(), service.spec?.selector?);
            let selects = |pod: &&Pod| selector.iter().all(|(key, value)| pod.labels().get(key) == Some(value));
            let pods: Vec<String> = pods.iter().filter(selects).map(Pod::name_any).collect();
            (!pods.is_empty() || sends_to(&selector, &template)).then_some(Endpoints { service: name, selector, pods })
        });
        let primaries: Vec<&String> = roles.iter().filter(|(_, role)| self.policy.is_primary(role)).map(|(pod, _)| pod).collect();
        findings::services(&self.policy, &of_this_set.collect::<Vec<_>>(), &primaries)
    }

    async fn preflight(&self, pods: &[Pod]) -> Vec<Check> {
        let Some(hook) = self.policy.tasks.get(PREFLIGHT).map(|task| &task.hook) else {
            let message = format!("policy {} has no task `{PREFLIGHT}`", self.policy.name);
            return vec![Check::skipped(PREFLIGHT, "", message, "`guardian drill` tests the whole policy on a copy")];
        };
        let (program, container, env) = (&hook.program, hook.container.as_ref(), &hook.env);
        let command = Command { name: PREFLIGHT, program, container, env, timeout: hook.timeout };
        let mut checks = Vec::new();
        for pod in pods {
            match self.run(pod, &command).await {
                Ok(output) => checks.extend(findings::preflight(&pod.name_any(), &output)),
                Err(check) => checks.push(check),
            }
        }
        checks
    }

    /// Runs a command in a pod, and returns its output. Nothing is written into the pod, so a script comes through standard input.
    async fn run(&self, pod: &Pod, command: &Command<'_>) -> Result<String, Check> {
        let name = pod.name_any();
        let mut inits = pod.spec.iter().flat_map(|spec| spec.init_containers.iter().flatten());
        let has_copied_shell = inits.any(|init| init.name == names::INIT_SHELL);
        let tools = if has_copied_shell { format!("{}/", names::SHELL_PATH) } else { String::new() };
        let (program, input) = match command.program {
            Program::Command(words) => (words.clone(), ""),
            Program::Script { text, .. } => {
                let words = through_input(text, &tools).ok_or_else(|| {
                    Check::skipped(command.name, &name, "its script is not a shell script", "run it with `guardian run`")
                })?;
                (words, text.as_str())
            }
        };
        let words = [format!("{tools}env")].into_iter().chain(self.variables(&name, command)).chain(program).collect();
        let first = list(&self.set, "/spec/template/spec/containers").first().map(name_of).unwrap_or_default();
        let container = command.container.or(self.policy.container.as_ref()).map_or(first, String::as_str);
        let exec = Exec { pod: &name, container, command: words, input, within: command.timeout };
        let answer = exec.run(&self.cluster.api(self.namespace)).await;
        answer.map_err(|error| findings::not_run(command.name, &name, &error.to_string(), self.policy.inject.shell.is_some()))
    }

    /// The environment of a command, as arguments of `env`.
    fn variables(&self, pod: &str, command: &Command<'_>) -> Vec<String> {
        let (namespace, service) = (self.namespace, text(&self.set, "/spec/serviceName"));
        let peers = self.pod_names().filter(|peer| peer != pod).map(|peer| format!("{peer}.{service}.{namespace}.svc"));
        let told = [
            ("GUARDIAN_HOOK", command.name.to_owned()),
            ("GUARDIAN_NAMESPACE", namespace.to_owned()),
            ("GUARDIAN_SET", self.facts.name.clone()),
            ("GUARDIAN_POD", pod.to_owned()),
            ("GUARDIAN_ORDINAL", pod.rsplit('-').next().unwrap_or_default().to_owned()),
            ("GUARDIAN_SERVICE", service.to_owned()),
            ("GUARDIAN_REPLICAS", self.facts.replicas().to_string()),
            ("GUARDIAN_FIRST_ORDINAL", self.facts.ordinals.start.to_string()),
            ("GUARDIAN_PEERS", peers.collect::<Vec<_>>().join(" ")),
        ];
        let own = command.env.iter().map(|(name, value)| format!("{name}={value}"));
        own.chain(told.map(|(name, value)| format!("{name}={value}"))).collect()
    }
}

/// The command that reads a shell script from standard input, and runs it without further input. `tools` is the directory of the
/// shell that the guardian has copied into the pod, or empty.
fn through_input(script: &str, tools: &str) -> Option<Vec<String>> {
    let line = script.lines().next()?.strip_prefix("#!")?;
    let shell = line.split_whitespace().filter_map(|word| word.rsplit('/').next()).find(|word| SHELLS.contains(word))?;
    let (shell, path) = match tools {
        "" => (shell.to_owned(), String::new()),
        _ => (if shell == "sh" { format!("{tools}sh") } else { shell.to_owned() }, format!("PATH=$PATH:{tools}; ")),
    };
    Some(vec![shell, "-c".to_owned(), format!(r#"{path}eval "$(head -c {})" < /dev/null"#, script.len())])
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::process::{self, Stdio};

    use super::*;

    #[test]
    fn a_script_runs_although_its_input_stays_open_and_cannot_read_itself() {
        let script = "#!/bin/sh\ncat\necho \"it's größer: $#\"\n";
        let words = through_input(script, "").unwrap();
        let mut shell = process::Command::new(&words[0]);
        let mut shell = shell.args(&words[1..]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut input = shell.stdin.take().unwrap();
        input.write_all(script.as_bytes()).unwrap();
        assert_eq!(String::from_utf8(shell.wait_with_output().unwrap().stdout).unwrap(), "it's größer: 0\n");
    }

    #[test]
    fn only_shell_scripts_can_run_without_a_file() {
        assert_eq!(through_input("#!/usr/bin/env bash\n", "").unwrap()[0], "bash");
        assert_eq!(through_input("#!/bin/sh\n", "/guardian/shell/").unwrap()[0], "/guardian/shell/sh");
        assert_eq!(through_input("#!/usr/bin/python3\n", ""), None);
    }
}
