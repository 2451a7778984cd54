//! Checks that apply to each script of each built-in policy.

use std::collections::BTreeSet;

use guardian_script_tests::{policies, redirect, scripts, syntax_errors};

fn every_script() -> Vec<(String, String)> {
    let of_policy = |policy: String| scripts(&policy).into_iter().map(move |(name, text)| (format!("{policy}: {name}"), text));
    let all: Vec<_> = policies().into_iter().flat_map(of_policy).collect();
    assert!(all.len() >= 52, "only {} scripts were found", all.len());
    all
}

#[test]
fn has_valid_syntax_under_its_shells() {
    for (name, text) in every_script() {
        assert_eq!(syntax_errors(&text), [""; 0], "{name}");
    }
}

/// This harness never runs the scripts of the backup tasks. The tests in `e2e/dumps` run them with real servers, in a root file system of their own.
#[test]
fn names_only_absolute_paths_that_the_harness_redirects() {
    let makes_dumps = |name: &str| name.contains(": backup") || name.ends_with("compare.sh") || name.ends_with("copy-source.sh");
    for (name, text) in every_script().into_iter().filter(|(name, _)| !makes_dumps(name)) {
        let redirected = redirect(&text, "/pod");
        assert!(!redirected.lines().any(|line| line.contains("/dev/tcp/") && !line.trim_start().starts_with('#')), "{name}");
    }
}

/// mongosh waits for a call to the server only when its result is used, so the error of `try { return call(); }` is not caught.
/// The stub of mongosh answers at once, and would not show that.
#[test]
fn no_program_for_mongosh_returns_a_call_from_a_try_block() {
    for (name, text) in every_script() {
        for block in text.split("try {").skip(1).filter_map(|rest| rest.split("} catch").next()) {
            let mut returned = block.split("return ").skip(1).filter_map(|rest| rest.split(';').next());
            // `transfer` reads or writes a file, and does not call the server.
            assert_eq!(returned.find(|value| value.ends_with(')') && *value != "transfer()"), None, "{name}");
        }
    }
}

/// Each backup task includes only the files that it needs. A file that it lacks would show only when a rare branch runs.
#[test]
fn a_backup_task_defines_each_function_and_constant_of_the_other_tasks_that_it_uses() {
    let is_in_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let mut lacking = BTreeSet::new();
    for policy in policies() {
        let mut tasks = scripts(&policy);
        tasks.retain(|name, _| name.starts_with("backup-") || name == "compare.sh" || name == "copy-source.sh");
        let lines = || tasks.values().flat_map(|text| text.lines());
        // A name without an underscore is also a word of messages and queries.
        let functions: BTreeSet<&str> = lines().filter_map(|line| line.split_once("() ")).map(|it| it.0).collect();
        let constants: BTreeSet<&str> = lines().filter_map(|line| line.split_once('=')).map(|it| it.0).collect();
        for (name, text) in &tasks {
            let code = text.lines().filter(|line| !line.trim_start().starts_with('#'));
            let words: BTreeSet<&str> = code.flat_map(|line| line.split(|c| !is_in_name(c) && c != '$')).collect();
            let is_undefined = |word: &&str| match word.strip_prefix('$') {
                Some(constant) => constants.contains(constant) && !text.contains(&format!("{constant}=")),
                None => word.contains('_') && functions.contains(word) && !text.contains(&format!("\n{word}() ")),
            };
            lacking.extend(words.into_iter().filter(is_undefined).map(|word| format!("{policy}: {name} lacks {word}")));
        }
    }
    assert_eq!(lacking, BTreeSet::new());
}
