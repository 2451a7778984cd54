//! Variables of the guardian that a command uses, and does not get.

use std::collections::BTreeSet;

use guardian_backup::dump_source::AS_IT_IS_VARIABLE;
use guardian_backup::exchange::migration::{FILE_VARIABLE, HIDDEN_VARIABLE, MIGRATION_VARIABLE};
use guardian_backup::inventory::{DIGESTS_VARIABLE, PROPERTIES_VARIABLE};
use guardian_hook::protocol::{EXIT_IF_EMPTY, FACTS};
use guardian_ledger::loading::{DATABASE_VARIABLE, REPLACE_VARIABLE};
use guardian_objects::names::{ALLOW_DATA_CHANGE_VARIABLE, DATA_FOLDER_VARIABLE};
use guardian_policy::{HookKind, Policy, Program, StartedBy, nearest};
use guardian_recognition::rules::objects::{Breach, Objects, Subject};
use guardian_recognition::rules::rule::MISSING_VARIABLE;

const PREFIX: &str = "GUARDIAN_";
/// What every command gets: where it runs.
const PLACE: [&str; 6] =
    ["GUARDIAN_HOOK", "GUARDIAN_NAMESPACE", "GUARDIAN_SET", "GUARDIAN_POD", "GUARDIAN_ORDINAL", "GUARDIAN_SERVICE"];
/// What only the hooks and tasks get that the controller starts.
const RUN: [&str; 10] = [
    guardian_recognition::persistence::VARIABLE,
    "GUARDIAN_RUN_ID",
    "GUARDIAN_ATTEMPT",
    "GUARDIAN_ABOUT",
    "GUARDIAN_NODE",
    "GUARDIAN_NEW_IP",
    "GUARDIAN_OUTDATED",
    "GUARDIAN_VERSION",
    "GUARDIAN_WITHOUT",
    "GUARDIAN_ROLE",
];

/// Only the commands of a drill and the backup tasks get these variables. They can share a script with hooks.
const OF_COMMANDS: [&str; 4] = ["GUARDIAN_HOST", DATABASE_VARIABLE, REPLACE_VARIABLE, AS_IT_IS_VARIABLE];
/// Variables that only `guardian migrate` gives to a task.
const OF_MIGRATIONS: [&str; 5] = [DIGESTS_VARIABLE, PROPERTIES_VARIABLE, MIGRATION_VARIABLE, HIDDEN_VARIABLE, FILE_VARIABLE];

/// Reports each variable that a shell would find empty, once for each command.
pub(super) fn check(policy: &Policy, subject: Subject, objects: &Objects<'_>) -> Vec<Breach> {
    let mut findings = Vec::new();
    for (path, program) in policy.programs() {
        let given = given(&path);
        for (name, has_default) in used(program) {
            let exists =
                OF_COMMANDS.contains(&name) || OF_MIGRATIONS.contains(&name) || given_by_controller().any(|other| other == name);
            // A script that several hooks share may ask which one it is.
            let is_meant = exists && (has_default || mentions(program, "GUARDIAN_HOOK"));
            // Only a pod that is guarded in place has this variable.
            let is_folder = name == "GUARDIAN_DIR" && has_default;
            if is_meant || is_folder || given.contains(&name) || is_set_elsewhere(program, name, objects) {
                continue;
            }
            let likely = || nearest(name.get(PREFIX.len()..)?, given.iter().filter_map(|other| other.strip_prefix(PREFIX)));
            let why = match likely().filter(|_| !exists) {
                Some(likely) => format!("which does not exist: did you mean {PREFIX}{likely}?"),
                None => {
                    format!("which {}; it gets {}", if exists { "it does not get" } else { "does not exist" }, given.join(", "))
                }
            };
            let message = format!("{path} of policy {} uses {name}, {why}", policy.name);
            findings.push(MISSING_VARIABLE.finding(subject, &[], message));
        }
    }
    findings
}

/// The variables that the command at this path of a policy gets, as the tables in `docs/policy.md` say.
fn given(path: &str) -> Vec<&'static str> {
    let by = path.strip_prefix("hooks.").and_then(HookKind::find).map(|terms| terms.by);
    if path == "reserve" {
        PLACE.into_iter().chain([guardian_objects::names::REMOVE_RESERVE_VARIABLE]).collect()
    } else if ["identity", "inspect"].contains(&path) {
        PLACE.into_iter().chain([guardian_recognition::persistence::VARIABLE]).collect()
    } else if ["role", "writes", "monitor", "hooks.position.alive"].contains(&path) || path.starts_with("metrics.") {
        PLACE.to_vec()
    } else if path == "hooks.init" {
        PLACE
            .into_iter()
            .chain(FACTS.map(|(name, _)| name))
            .chain([ALLOW_DATA_CHANGE_VARIABLE, DATA_FOLDER_VARIABLE, EXIT_IF_EMPTY])
            .collect()
    } else if matches!(by, Some(StartedBy::Start | StartedBy::Stop)) {
        PLACE.into_iter().chain(FACTS.map(|(name, _)| name)).collect()
    } else if path == "tasks.load" {
        given_by_controller().chain([DATABASE_VARIABLE, REPLACE_VARIABLE]).collect()
    } else {
        given_by_controller().collect()
    }
}

fn given_by_controller() -> impl Iterator<Item = &'static str> {
    PLACE.into_iter().chain(FACTS.map(|(name, _)| name)).chain(RUN)
}

/// The variables of the guardian that a shell would expand in this program, and whether it has a default for them, as in `${GUARDIAN_ROLE:-}`.
fn used(program: &Program) -> BTreeSet<(&str, bool)> {
    let is_shell = match program {
        Program::Command(_) => true,
        Program::Script { text, .. } => text.lines().next().is_some_and(|first| first.contains("sh")),
    };
    let lines = texts(program).into_iter().filter(|_| is_shell).flat_map(str::lines);
    let lines = lines.filter(|line| !line.trim_start().starts_with('#'));
    let all: BTreeSet<(&str, bool)> =
        lines.flat_map(|line| line.match_indices(PREFIX).filter_map(|(at, _)| expanded(line, at))).collect();
    // With a default in one place, others may rely on it.
    all.iter().copied().filter(|(name, has_default)| *has_default || !all.contains(&(*name, true))).collect()
}

/// The variable whose name begins here, if a shell would expand it.
fn expanded(line: &str, at: usize) -> Option<(&str, bool)> {
    let (before, rest) = line.split_at_checked(at)?;
    let braced = before.strip_suffix("${");
    if braced.or_else(|| before.strip_suffix('$'))?.ends_with('\\') {
        return None;
    }
    let end = rest.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(rest.len());
    let (name, behind) = rest.split_at_checked(end)?;
    let has_default = braced.is_some() && behind.trim_start_matches(':').starts_with(['-', '+', '=']);
    (name != PREFIX).then_some((name, has_default))
}

/// Whether the script itself or the container of a StatefulSet sets this variable.
fn is_set_elsewhere(program: &Program, name: &str, objects: &Objects<'_>) -> bool {
    let mut containers = objects.sets.iter().flat_map(|set| set.pod_spec().containers());
    mentions(program, &format!("{name}="))
        || mentions(program, &format!("for {name} "))
        || mentions(program, &format!("read {name}"))
        || containers.any(|container| container.env().iter().any(|variable| variable.name() == name))
}

fn mentions(program: &Program, word: &str) -> bool {
    texts(program).into_iter().any(|text| text.contains(word))
}

fn texts(program: &Program) -> Vec<&str> {
    match program {
        Program::Command(argv) => argv.iter().map(String::as_str).collect(),
        Program::Script { text, .. } => vec![text],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_command_gets_the_variables_that_the_page_about_policies_says() {
        let page = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/policy.md")).unwrap();
        let section = page.split("\n## ").find(|section| section.starts_with("Environment\n")).unwrap();
        let tables: Vec<Vec<&str>> = section
            .split("\n|---|---|\n")
            .skip(1)
            .map(|table| {
                table.lines().take_while(|line| line.starts_with('|')).filter_map(|row| row.split(" |").next()).collect()
            })
            .collect();
        // Each table adds to those before it.
        let paths: [&[&str]; 3] = [&["role", "writes", "metrics.a"], &["hooks.preStop"], &["hooks.restart", "tasks.a"]];
        assert_eq!(tables.len(), paths.len());
        for (last, path) in paths.iter().enumerate().flat_map(|(last, paths)| paths.iter().map(move |path| (last, path))) {
            let names = tables.iter().take(last + 1).flatten().flat_map(|names| names.split('`'));
            let told: BTreeSet<&str> = names.filter(|name| name.starts_with(PREFIX)).collect();
            assert_eq!(given(path).into_iter().collect::<BTreeSet<_>>(), told, "{path}");
        }
        assert!(given("hooks.init").iter().all(|name| section.contains(&format!("`{name}`"))));
    }

    #[test]
    fn a_variable_counts_if_a_shell_expands_it_and_has_no_default() {
        let used = |text: &str| {
            let program = Program::Script { name: "a.sh".to_owned(), text: format!("#!/bin/sh\n{text}").into() };
            used(&program).into_iter().map(|(name, has_default)| format!("{name} {has_default}")).collect::<Vec<_>>()
        };
        for text in
            ["$GUARDIAN_A", "${GUARDIAN_A}", "${GUARDIAN_A%%.*}", "${GUARDIAN_A:?}", "$GUARDIAN_A-0", "a \"$GUARDIAN_A\" b"]
        {
            assert_eq!(used(text), ["GUARDIAN_A false"], "{text}");
        }
        for text in ["${GUARDIAN_A:-}", "${GUARDIAN_A-b}", "${GUARDIAN_A:+b}", "a=${GUARDIAN_A:-}; echo $GUARDIAN_A"] {
            assert_eq!(used(text), ["GUARDIAN_A true"], "{text}");
        }
        for text in ["# $GUARDIAN_A", "\\$GUARDIAN_A", "env | grep GUARDIAN_A", "echo $GUARDIAN_"] {
            assert_eq!(used(text), [""; 0], "{text}");
        }
        let python = Program::Script { name: "a.py".to_owned(), text: "#!/usr/bin/env python3\n'$GUARDIAN_A'".into() };
        assert_eq!(super::used(&python), BTreeSet::new());
    }
}
