//! Tries what the author of a policy has written. `preflight` speaks for the scripts of a built-in policy.

use std::collections::{BTreeMap, BTreeSet};

use guardian_admission::in_place;
use guardian_advice::authoring::{Format, Reading, Source};
use guardian_ledger::Inspected;
use guardian_objects::Pod;
use guardian_policy::Condition;
use guardian_policy::finding::Severity;
use guardian_recognition::persistence::Volumes;
use guardian_recognition::rules::{Finding, rule};

use super::Subject;
use crate::ops::check::findings::{self, shown};
use crate::plumbing::exec::{self, Obstacle};
use crate::plumbing::script::Script;

impl Subject<'_> {
    pub(super) async fn own_commands(&self, pods: &[Pod], roles: &BTreeMap<String, String>) -> Vec<Finding> {
        let primary = pods.iter().find(|pod| roles.get(pod.name()).is_some_and(|role| self.policy.is_primary(role)));
        let Some(one) = primary.or(pods.first()) else { return Vec::new() };
        let mut checks = self.syntax(one).await;
        for reading in Reading::all(self.policy).iter().filter(|reading| self.policy.is_own(reading.program)) {
            let runs_in = |pod: &&Pod| match reading.format {
                Format::Role => false,
                Format::Inventory | Format::Numbers | Format::Members => *pod == one,
                Format::Identity if !pod.is_ready() => false,
                _ => reading.on.is_none() || reading.on == roles.get(pod.name()),
            };
            for pod in pods.iter().filter(runs_in) {
                let finding = self.read(pod, reading).await;
                checks.push(Finding { message: format!("{}: {}", reading.path, finding.message), ..finding });
            }
        }
        checks
    }

    async fn read(&self, pod: &Pod, reading: &Reading<'_>) -> Finding {
        let command = Script::reading(self.policy, reading);
        let output = match self.run(rule::COMMAND, pod, &command).await {
            Ok(output) => output,
            Err(failed) => {
                return match self.excuse(pod, reading) {
                    Some(excuse) if failed.remedy.is_empty() => {
                        Finding { severity: Severity::Warning, remedy: excuse.to_owned(), ..failed }
                    }
                    _ => failed,
                };
            }
        };
        if reading.format == Format::Inspection
            && let Some(outside) = self.folder_outside(pod, command.container_in(self.set), &output)
        {
            return Finding { severity: Severity::Warning, ..Finding::ok(rule::COMMAND, pod.name(), shown(&outside)) };
        }
        match reading.format.fault(&output) {
            Some(fault) => Finding::error(rule::COMMAND, pod.name(), shown(&fault), ""),
            None if output.trim().is_empty() && reading.format != Format::Numbers => {
                Finding { severity: Severity::Warning, ..Finding::ok(rule::COMMAND, pod.name(), "it printed nothing") }
            }
            None => Finding::ok(rule::COMMAND, pod.name(), "its output is valid"),
        }
    }

    fn folder_outside(&self, pod: &Pod, container: &str, output: &str) -> Option<String> {
        if self.policy.cache || Inspected::fault(output).is_some() {
            return None;
        }
        Volumes::of(pod.spec()).folder_outside(container, Inspected::parse(output)?.server.folders())
    }

    /// Why a correct command may fail here.
    fn excuse(&self, pod: &Pod, reading: &Reading<'_>) -> Option<&'static str> {
        let is_awaited = |metric: &str| {
            self.policy.rules.iter().any(|rule| matches!(&rule.when, Condition::Absent { name, .. } if name == metric))
        };
        let needs_runner = in_place::names_mount_path(reading.program);
        match reading.format {
            Format::Numbers | Format::Members => Some("it may need what only a drill provides"),
            Format::Metric(metric) if is_awaited(&metric.name) => Some("this triggers the rule with `absent`"),
            _ if needs_runner && !in_place::has_runner_volume(pod) => {
                Some("check again when the pod is guarded, and has /guardian")
            }
            _ => None,
        }
    }

    async fn syntax(&self, pod: &Pod) -> Vec<Finding> {
        let mut tested = BTreeSet::new();
        let mut checks = Vec::new();
        for (path, program, container) in self.policy.own_programs() {
            let container = self.container(container);
            let Some(source) = Source::of(program).filter(|source| tested.insert((container, *source))) else { continue };
            if pod.status_of(container).is_some() {
                checks.push(self.parse(pod, container, source.key.unwrap_or(&path), source).await);
            }
        }
        checks
    }

    async fn parse(&self, pod: &Pod, container: &str, name: &str, source: Source<'_>) -> Finding {
        let pod_name = pod.name();
        let mut result = exec::test_syntax(self.set, pod_name, container, source).await;
        let is_missing = result.as_ref().is_err_and(|error| error.obstacle == Some(Obstacle::NoShell));
        // The runner starts a script in BusyBox, but a command only finds `sh` in its PATH.
        let takes_busybox = source.shell().is_some() && (source.key.is_some() || ["sh", "ash"].contains(&source.interpreter));
        if is_missing && !(takes_busybox && self.policy.inject.shell.is_some()) {
            let remedy =
                "use a program of the image, or add `inject: {shell: busybox:1.37-musl}` to the policy, which provides `sh`";
            return Finding::error(
                rule::SYNTAX,
                name,
                format!("the container {container} has no {}", source.interpreter),
                remedy,
            );
        }
        if is_missing && let Some(tools) = exec::tools(pod) {
            let interpreter = &format!("{tools}/sh");
            result = exec::test_syntax(self.set, pod_name, container, Source { interpreter, ..source }).await;
        }
        match result {
            Ok(Some(complaint)) => Finding::error(rule::SYNTAX, name, shown(&complaint), ""),
            Ok(None) if source.shell().is_some() => Finding::ok(rule::SYNTAX, name, "the pod's shell finds no error"),
            Ok(None) => Finding::note(rule::SYNTAX, name, "only shell scripts are parsed", "try it with `guardian run -f`"),
            Err(error) => findings::not_run(rule::SYNTAX, name, &error, true),
        }
    }
}
