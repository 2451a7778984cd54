//! Turns what the pods of a StatefulSet have said into the results of `guardian check SET`.

use std::collections::BTreeMap;

use guardian_objects::names::{self, POD_NAME};
use guardian_policy::Policy;
use guardian_policy::finding::{Line, Severity, parse_line};
use guardian_policy::role::Claim;
use guardian_recognition::image_programs::AFTER_RESTART;
use guardian_recognition::rules::{Finding, Rule, rule};

use crate::plumbing::exec::{ExecError, Obstacle};
use crate::plumbing::messages::printable;

/// The result for a StatefulSet that the policy selects, and in which nothing was run. `misfit` says why its hooks cannot work there.
pub(super) fn also_selected(policy: &Policy, set: &str, misfit: Option<String>) -> Finding {
    let remedy = format!("list the StatefulSets that policy {} is meant for in its key `statefulSets`", policy.name);
    match misfit {
        Some(why) => Finding::error(rule::SELECTOR, set, why, remedy),
        None => Finding::note(
            rule::SELECTOR,
            set,
            format!("policy {} also selects this StatefulSet", policy.name),
            "check that one, too",
        ),
    }
}

/// A Service of the StatefulSet, and the running pods that it selects.
pub(super) struct Endpoints {
    pub(super) service: String,
    pub(super) selector: BTreeMap<String, String>,
    pub(super) pods: Vec<String>,
}

pub(super) fn role(pod: &str, output: &str) -> Finding {
    match Claim::parse(output) {
        Ok(claim) => Finding::ok(rule::ROLE, pod, claim.role),
        Err(why) => Finding::error(rule::ROLE, pod, shown(&why.to_string()), "correct the policy's `role`"),
    }
}

/// The lines of a `preflight` task that begin with `ok:`, `warning:` or `error:`.
pub(super) fn preflight(pod: &str, output: &str) -> Vec<Finding> {
    let finding = |line: Line<'_>| {
        let name =
            [rule::NEEDS_REPLICA, rule::RESERVE].into_iter().find(|rule| line.rule == Some(rule.name)).unwrap_or(rule::PREFLIGHT);
        Finding { severity: line.weight(), ..Finding::error(name, pod, shown(line.text), "") }
    };
    let findings: Vec<Finding> = output.lines().filter_map(parse_line).map(finding).collect();
    if findings.is_empty() {
        let remedy = "let it print lines that begin with `ok: `, `warning: ` or `error: `";
        return vec![Finding::error(rule::PREFLIGHT, pod, "the task has reported nothing", remedy)];
    }
    findings
}

/// The result for a command that has failed, or could not be started.
pub(super) fn not_run(name: &'static Rule, pod: &str, error: &ExecError, brings_shell: bool) -> Finding {
    let no_shell = "the image has no shell";
    match error.obstacle {
        Some(Obstacle::NotAShellScript) => Finding::note(name, pod, error.to_string(), "run it with `guardian run`"),
        Some(Obstacle::Forbidden) => {
            Finding::note(name, pod, "you may not run commands in this pod", "ask for the permission `create` on `pods/exec`")
        }
        Some(Obstacle::NoShell | Obstacle::NoProgram) if brings_shell => {
            Finding::note(name, pod, no_shell, "check again after the restart that adds the shell of `inject.shell`")
        }
        Some(Obstacle::NoShell) => Finding::error(name, pod, no_shell, "add `inject: {shell: busybox:1.37-musl}` to the policy"),
        Some(Obstacle::NoProgram) | None => Finding::error(name, pod, shown(&error.to_string()), ""),
    }
}

/// A command that fails before the pods have the programs of `inject.shell` must not prevent the restart that adds them.
pub(super) fn await_tools(check: &mut Finding) {
    if check.severity == Severity::Error && [rule::ROLE, rule::COMMAND].contains(&check.rule) {
        check.severity = Severity::Warning;
        AFTER_RESTART.clone_into(&mut check.remedy);
    }
}

/// Whether clients that write reach the primary. Only a Service that selects one pod or the primary's role is known to be meant for
/// them, and a Service for each pod is meant for the members.
pub(super) fn services(policy: &Policy, services: &[Endpoints], primaries: &[&String]) -> Vec<Finding> {
    let [primary] = primaries else { return Vec::new() };
    let is_pinned = |service: &&Endpoints| service.selector.contains_key(POD_NAME);
    let pinned: Vec<&Endpoints> = services.iter().filter(is_pinned).collect();
    let pinned = pinned.iter().copied().filter(|service| pinned.iter().all(|other| other.pods == service.pods));
    let by_role = services.iter().filter(|service| service.selector.get(names::ROLE).is_some_and(|role| policy.is_primary(role)));
    let check = |Endpoints { service, selector, pods }: &Endpoints| match pods.as_slice() {
        [only] if only == *primary => Finding::ok(rule::SERVICE, service, format!("it leads to the primary {primary}")),
        [] if !selector.contains_key(POD_NAME) => Finding {
            severity: Severity::Warning,
            ..Finding::error(
                rule::SERVICE,
                service,
                "it leads to no pod",
                format!("it will once {primary} is guarded, and has its role label"),
            )
        },
        _ => Finding::error(
            rule::SERVICE,
            service,
            format!("it does not lead to the primary {primary}, so writes through it fail"),
            "move the primary to the pod that it selects, or correct its selector",
        ),
    };
    pinned.chain(by_role).map(check).collect()
}

/// Joins the results that differ only in their pod.
pub(super) fn merged(checks: Vec<Finding>) -> Vec<Finding> {
    let mut merged: Vec<Finding> = Vec::new();
    for check in checks {
        let is_same =
            |other: &&mut Finding| (other.rule, other.severity, &other.message) == (check.rule, check.severity, &check.message);
        match merged.iter_mut().find(is_same) {
            Some(other) => other.subject.extend([", ", &check.subject]),
            None => merged.push(check),
        }
    }
    merged
}

/// A pod must not send control sequences or pages of text to the terminal.
pub(super) fn shown(text: &str) -> String {
    printable(text).chars().take(1000).collect()
}

#[cfg(test)]
mod tests {

    use super::*;

    fn states(checks: &[Finding]) -> Vec<(Severity, &str)> {
        checks.iter().map(|check| (check.severity, check.subject.as_str())).collect()
    }

    #[test]
    fn pods_that_say_the_same_share_a_line() {
        let said = [("db-0", "ok: Logs in.\nnoise: x\nerror: No volume."), ("db-1", "ok: Logs in.\nwarning: No \u{1b}[2Jlog.")];
        let checks = merged(said.into_iter().flat_map(|(pod, output)| preflight(pod, output)).collect());
        assert_eq!(states(&checks), [(Severity::Ok, "db-0, db-1"), (Severity::Error, "db-0"), (Severity::Warning, "db-1")]);
        assert_eq!(checks[2].message, "No  [2Jlog.");
    }

    #[test]
    fn a_rejected_password_is_an_error_and_other_warnings_stay_warnings() {
        let checks = preflight("db-0", "warning: No login. [password-rejected]\nwarning: No fsync. [loses-writes]");
        assert_eq!(states(&checks), [(Severity::Error, "db-0"), (Severity::Warning, "db-0")]);
        assert_eq!((checks[0].message.as_str(), checks[0].remedy.as_str()), ("No login.", ""));
        assert_eq!((checks[1].message.as_str(), checks[1].remedy.as_str()), ("No fsync.", ""));
    }

    #[test]
    fn a_task_that_reports_nothing_has_not_passed() {
        assert_eq!(states(&preflight("db-0", "done\n")), [(Severity::Error, "db-0")]);
    }

    #[test]
    fn a_service_that_is_pinned_to_a_replica_fails_unless_each_pod_has_one() {
        let text = format!("apiVersion: {}\nkind: {}\n", guardian_policy::API_VERSION, guardian_policy::KIND);
        let policy = guardian_policy::parse("db", &BTreeMap::from([(names::POLICY_KEY.to_owned(), text)])).unwrap();
        let pinned = |pod: &str| Endpoints {
            service: format!("to-{pod}"),
            selector: BTreeMap::from([(POD_NAME.to_owned(), pod.to_owned())]),
            pods: vec![pod.to_owned()],
        };
        let primary = "db-1".to_owned();
        assert_eq!(states(&services(&policy, &[pinned("db-0")], &[&primary])), [(Severity::Error, "to-db-0")]);
        assert_eq!(states(&services(&policy, &[pinned("db-1")], &[&primary])), [(Severity::Ok, "to-db-1")]);
        assert_eq!(states(&services(&policy, &[pinned("db-0"), pinned("db-1")], &[&primary])), []);
    }
}
