//! Checks that apply to each script of each version of each policy.

use guardian_script_tests::{policies, redirect, scripts, syntax_errors};

fn every_script() -> Vec<(String, String)> {
    let of_policy = |policy: String| scripts(&policy).into_iter().map(move |(name, text)| (format!("{policy}: {name}"), text));
    let all: Vec<_> = policies().into_iter().flat_map(of_policy).collect();
    assert!(all.len() >= 52, "the first versions of the policies have 52 scripts, but only {} were found", all.len());
    all
}

#[test]
fn has_valid_syntax_under_its_shells() {
    for (name, text) in every_script() {
        assert_eq!(syntax_errors(&text), [""; 0], "{name}");
    }
}

/// This harness never runs `backup.sh` or `compare.sh`. The tests in `e2e/dumps` run them with real servers, in a root file system of their own.
#[test]
fn names_only_absolute_paths_that_the_harness_redirects() {
    for (name, text) in
        every_script().into_iter().filter(|(name, _)| !name.ends_with("backup.sh") && !name.ends_with("compare.sh"))
    {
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
