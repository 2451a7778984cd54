//! The binary as the plugin `kubectl guardian`, for which kubectl runs a file named kubectl-guardian.

use std::os::unix::fs::symlink;
use std::process::Command;

use super::command;

/// The completions that kubectl gets for these words, without their descriptions, and the instruction for the shell.
fn completed(words: &[&str]) -> (Vec<String>, String) {
    let folder = tempfile::tempdir().expect("a folder");
    let completer = folder.path().join("kubectl_complete-guardian");
    symlink(env!("CARGO_BIN_EXE_guardian"), &completer).expect("a link");
    let done = command::run(Command::new(&completer).args(words), "");
    assert_eq!(done.code, Some(0), "{}", done.stderr);
    let mut lines: Vec<&str> = done.stdout.lines().collect();
    let then = lines.pop().expect("what to do with them").to_owned();
    let words = lines.iter().map(|line| line.split_once('\t').expect("a word and its meaning").0.to_owned());
    (words.collect(), then)
}

#[test]
fn kubectl_is_told_subcommands_flags_and_values() {
    let only = |words: &[&str], expected: &[&str]| {
        assert_eq!(completed(words), (expected.iter().map(ToString::to_string).collect(), ":4".to_owned()), "{words:?}");
    };
    only(&["au"], &["audit"]);
    only(&["enable", "--appr"], &["--approve"]);
    only(&["lint", "-o", ""], &["table", "json", "yaml"]);
    only(&["audit", "--follow", "--output", "t"], &["table"]);
    only(&["simulate", "--scenario", "cr"], &["crash"]);
    only(&["completion", "ba"], &["bash"]);
    only(&["enable", "sh"], &[]);
    only(&["status", "--cont"], &["--context"]);
    only(&["--context", "prod", "stat"], &["status"]);
    assert_eq!(completed(&["status", "--kubeconfig", ""]), (vec![], ":0".to_owned()));
    assert_eq!(completed(&["lint", "-f", "ex"]), (vec![], ":0".to_owned()), "a shell knows the names of files");
    let (all, _) = completed(&[""]);
    for subcommand in ["enable", "disable", "policy", "status", "explain", "volume", "lint", "audit", "check"] {
        assert!(all.iter().any(|word| word == subcommand), "{subcommand} is among {all:?}");
    }
}

#[test]
fn a_completion_script_offers_no_hidden_command() {
    let script = command::guardian(&["completion", "fish"], "").stdout;
    let offers = |name| script.contains(&format!("-a \"{name}\""));
    assert_eq!(["status", "webhook", "exchange"].map(offers), [true, false, false]);
}

#[test]
fn help_errors_and_completion_show_the_name_that_was_typed() {
    let folder = tempfile::tempdir().expect("a folder");
    let plugin = folder.path().join("kubectl-guardian");
    symlink(env!("CARGO_BIN_EXE_guardian"), &plugin).expect("a link");
    let run = |arguments: &[&str]| command::run(Command::new(&plugin).args(arguments), "");

    let help = run(&["enable", "--help"]);
    assert_eq!(help.code, Some(0));
    assert!(help.stdout.contains("Usage: kubectl guardian enable"), "{}", help.stdout);
    assert!(help.stdout.contains("\n  kubectl guardian enable shop"), "the examples too: {}", help.stdout);
    let wrong = run(&["enable"]);
    assert_eq!(wrong.code, Some(2));
    assert!(wrong.stderr.contains("Usage: kubectl guardian enable"), "{}", wrong.stderr);
    assert!(run(&["completion", "bash"]).stdout.contains("-o default kubectl-guardian\n"), "for the file's own name");

    let plain = command::guardian(&["enable", "--help"], "");
    assert!(
        plain.stdout.contains("Usage: guardian enable") && plain.stdout.contains("\n  guardian enable shop"),
        "{}",
        plain.stdout
    );
}

#[test]
fn the_short_help_fits_a_terminal_and_the_long_one_has_the_other_commands() {
    let short = command::guardian(&["-h"], "").stdout;
    assert!(short.lines().count() <= 24 && short.lines().all(|line| line.chars().count() <= 80), "{short}");
    assert!(short.contains("  guard ") && !short.contains("simulate"), "{short}");
    assert!(command::guardian(&["--help"], "").stdout.contains("simulate"));
    assert!(command::guardian(&["guard", "-h"], "").stdout.contains("--restart"));
}
