//! Whether the image of a running pod has the programs that the built-in scripts of a policy call. This also works for released
//! versions, whose scripts do not test for them.

mod busybox;

use std::collections::{BTreeMap, BTreeSet};

pub use busybox::shell_container;
pub use busybox::{add_busybox, busybox_image};
use guardian_policy::finding::Severity;
use guardian_policy::{Policy, Program};
use guardian_policy_text::programs::{self, ImageProgram};

use crate::rules::{Finding, rule};

/// The remedy for a pod that has yet to get the programs of `inject.shell`.
pub const AFTER_RESTART: &str = "check again after the restart that adds the programs of `inject.shell`";

const SHELL: ImageProgram = ImageProgram("sh");
const BASH: ImageProgram = ImageProgram("bash");

/// Prints a line with the state of each program in its arguments. Debian has most of PostgreSQL's programs outside of `PATH`.
const PROBE: &str = r#"for folder in /usr/lib/postgresql/*/bin; do PATH=$PATH:$folder; done
for names; do
  state=missing
  for name in "${names%/*}" "${names#*/}"; do
    command -v "$name" > /dev/null || continue
    if program_works "$name"; then state=works; else state=fails; fi
    break
  done
  echo "$state $names"
done"#;

/// The programs that a policy needs, each with how serious its lack is.
#[derive(Debug)]
pub struct Needs(BTreeMap<ImageProgram, Severity>);

/// The needed programs that an image does not provide.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Faults {
    missing: BTreeSet<ImageProgram>,
    failing: BTreeSet<ImageProgram>,
}

/// Whether a pod has the BusyBox of `inject.shell`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BusyBox {
    /// The policy does not ask for it.
    Absent,
    /// The policy asks for it, but the pod has not restarted since.
    Pending,
    /// The pod has it.
    Present,
}

impl Needs {
    /// Searches the built-in scripts of a policy. Returns `None` if it has none.
    #[must_use]
    pub fn of_policy(policy: &Policy) -> Option<Self> {
        let mut needs = BTreeMap::new();
        for (path, program) in policy.programs().into_iter().filter(|(_, program)| !policy.is_own(program)) {
            let Program::Script { text, .. } = program else { continue };
            let interpreter = text.starts_with("#!/bin/bash").then_some(BASH);
            for called in programs::called_by(text).into_iter().chain(interpreter) {
                // A database without backups is still better off guarded.
                if path.starts_with("tasks.") || called.is_occasional() {
                    needs.entry(called).or_insert(Severity::Warning);
                } else {
                    needs.insert(called, Severity::Error);
                }
            }
        }
        (!needs.is_empty()).then_some(Self(needs))
    }

    /// The command that tries the programs in a pod.
    #[must_use]
    pub fn probe(&self) -> Program {
        let script = programs::shell_functions() + PROBE;
        let words = ["sh", "-c", &script, "sh"].into_iter().chain(self.0.keys().map(|program| program.0));
        Program::Command(words.map(str::to_owned).collect())
    }

    /// Reads the output of the [probe](Self::probe). Returns `None` unless that has a line for each program.
    #[must_use]
    pub fn faults_in(&self, output: &str) -> Option<Faults> {
        let mut faults = Faults::default();
        for program in self.0.keys() {
            match output.lines().find_map(|line| line.strip_suffix(program.0)?.strip_suffix(' '))? {
                "works" => {}
                "missing" => faults.missing.extend([program]),
                _ => faults.failing.extend([program]),
            }
        }
        Some(faults)
    }

    /// What is known of an image in which the probe cannot start.
    #[must_use]
    pub fn faults_without_shell(&self) -> Faults {
        let bash = self.0.contains_key(&BASH).then_some(BASH);
        Faults { missing: [SHELL].into_iter().chain(bash).collect(), failing: BTreeSet::new() }
    }

    /// The results of the check in one pod. An image that has all programs gives none.
    #[must_use]
    pub fn findings(&self, pod: &str, faults: &Faults, busybox: BusyBox) -> Vec<Finding> {
        let can_be_added = |program: &ImageProgram| program.is_in_busybox() && busybox != BusyBox::Present;
        let (addable, others): (BTreeSet<_>, BTreeSet<_>) = faults.missing.iter().copied().partition(can_be_added);
        let mut findings = Vec::new();
        if !addable.is_empty() {
            let message = format!("the image lacks {}", names(&addable));
            findings.push(if busybox == BusyBox::Pending {
                Finding::note(rule::PROGRAMS, pod, message, AFTER_RESTART)
            } else {
                let remedy = "add `inject: {shell: busybox:1.37-musl}` to the policy, and restart the pods";
                let severity =
                    if addable.iter().all(|program| program.is_occasional()) { Severity::Warning } else { Severity::Error };
                Finding { severity, ..Finding::error(rule::PROGRAMS, pod, message + ", which the policy's scripts need", remedy) }
            });
        }
        for (programs, problem) in [(&others, "the image lacks"), (&faults.failing, "the container cannot run")] {
            let is_essential = programs.iter().any(|program| self.0.get(program) != Some(&Severity::Warning));
            let (severity, scripts) =
                if is_essential { (Severity::Error, "the policy's hooks") } else { (Severity::Warning, "backups or repairs") };
            let message = format!("{problem} {}, which {scripts} need", names(programs));
            let finding = Finding {
                severity,
                ..Finding::error(rule::PROGRAMS, pod, message, "use another image, because `inject.shell` does not help")
            };
            findings.extend((!programs.is_empty()).then_some(finding));
        }
        findings
    }
}

impl Faults {
    /// Whether `inject.shell` would bring a missing program.
    #[must_use]
    pub fn need_busybox(&self) -> bool {
        self.missing.iter().any(|program| program.is_in_busybox())
    }
}

fn names(programs: &BTreeSet<ImageProgram>) -> String {
    Vec::from_iter(programs.iter().map(|program| program.0.replace('/', " or "))).join(", ")
}

#[cfg(test)]
mod tests {
    use guardian_objects::names::POLICY_KEY;

    use super::*;
    use guardian_policy::parse;

    fn needs_of(body: &str) -> Option<Needs> {
        let text = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{body}\n");
        Needs::of_policy(&parse("db", &BTreeMap::from([(POLICY_KEY.to_owned(), text)])).unwrap())
    }

    /// The only finding for an image in which one program is in this state.
    fn finding(from: &str, line: &str, busybox: BusyBox) -> Finding {
        let needs = needs_of(&format!("from: {from}")).unwrap();
        let others: Vec<String> = needs.0.keys().map(|program| format!("works {}", program.0)).collect();
        let faults = needs.faults_in(&format!("{line}\n{}", others.join("\n"))).unwrap();
        let [finding] = needs.findings("db-0", &faults, busybox).try_into().unwrap();
        finding
    }

    #[test]
    fn a_missing_utility_is_an_error_until_the_policy_brings_it_also_for_a_released_version() {
        for from in ["postgres-basic", "mysql-basic", "redis-sentinel"] {
            let lack = finding(from, "missing sed", BusyBox::Absent);
            assert!(lack.severity == Severity::Error && lack.message.contains("lacks sed") && lack.remedy.contains("inject: {"));
            assert_eq!(finding(from, "missing sed", BusyBox::Pending).severity, Severity::Note);
        }
    }

    #[test]
    fn busybox_is_not_advised_where_it_cannot_help() {
        for (from, line, busybox, severity) in [
            ("postgres-basic", "missing psql", BusyBox::Pending, Severity::Error),
            ("postgres-basic", "missing pg_dump", BusyBox::Absent, Severity::Warning),
            ("postgres-basic", "fails awk", BusyBox::Absent, Severity::Error),
            ("postgres-basic", "missing awk", BusyBox::Present, Severity::Error),
            ("mongodb-basic", "missing bash", BusyBox::Pending, Severity::Error),
        ] {
            let found = finding(from, line, busybox);
            assert!(found.severity == severity && found.remedy.starts_with("use another image"), "{found:?}");
        }
    }

    #[test]
    fn an_incomplete_answer_proves_nothing() {
        assert_eq!(needs_of("from: postgres-basic").unwrap().faults_in("works awk\n"), None);
    }

    #[test]
    fn the_commands_of_a_user_are_not_searched() {
        assert!(needs_of("hooks: {rejoin: {command: [sh, -c, 'sed p']}}").is_none());
    }
}
