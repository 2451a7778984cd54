//! What the generator's test of programs does in each shell, and that the script of an exchange has it.

#![expect(clippy::expect_used, reason = "a test ends where its fixture is wrong")]

use std::fs;

use guardian_generator::programs::called_by;
use guardian_generator::{repository, standalone_script};
use guardian_script_tests::{Script, command, policies, scripts};

fn generated(body: &str) -> Script {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    fs::write(&file, format!("#!/bin/sh\n{body}\necho finished > /data/after\n")).expect("the script is written");
    Script::from_text(&standalone_script(file.path()).expect("the script is generated")).folder("/data")
}

#[test]
fn a_failure_that_the_shell_would_hide_ends_the_script() {
    for body in [
        "echo a | sed '(' | cat",
        "if echo a | grep -E '('; then :; fi",
        "for word in $(echo a | cut -d a); do :; done",
        "answer=$(echo \"$(echo a | head -n x)\") || true",
    ] {
        generated(body).run_with_faulty_program().fails().says("has failed with exit code").lacks("/data/after");
    }
}

#[test]
fn a_missing_program_is_named_even_if_its_errors_are_discarded() {
    let script = generated("version=$(pg_controldata -V 2> /dev/null | cat)");
    script.run_with_faulty_program().fails().says("The image lacks the program pg_controldata.").lacks("/data/after");
}

#[test]
fn an_exit_code_that_is_an_answer_reaches_the_script() {
    for body in [
        "echo a | grep b",
        "grep -qs a /data/none",
        "echo a | awk '{ exit 1 }'",
        "cat /data/none",
        "head -n 1 /data/none 2> /dev/null",
        "! seq 1000000 | tr 1 2 | grep -q 2",
    ] {
        generated(&format!("{body} || echo no")).run().prints("no").creates("/data/after");
    }
}

/// A watched program is a function, and dash before 0.5.11 does not export the variables in front of a function's call.
#[test]
fn no_watched_program_is_called_with_a_variable_in_front() {
    let is_assignment = |word: &str| {
        let (name, value) = word.rsplit('(').next().unwrap().split_once('=').unwrap_or_default();
        !name.is_empty() && name.chars().all(|c| c.is_ascii_alphabetic() || c == '_') && !value.ends_with(';')
    };
    let newest = policies().into_iter().flat_map(|policy| scripts(&policy).into_values());
    for text in newest.chain([command("postgres", "replay.sh")]).filter(|text| text.contains("\nuse_programs ")) {
        let mut watched: Vec<&str> = called_by(&text).iter().map(|program| program.0).collect();
        watched.retain(|name| *name != "psql" && !name.starts_with("pg_dump"));
        for line in text.lines() {
            let words: Vec<&str> = line.split(' ').collect();
            assert!(!words.windows(2).any(|pair| is_assignment(pair[0]) && watched.contains(&pair[1])), "{line}");
        }
    }
}

/// The stage `programs` repeats these steps with each fault.
#[test]
fn the_steps_of_an_exchange_check_their_programs() {
    let text = standalone_script(&repository().join("crates/backup/src/exchange/volumes.sh")).unwrap();
    let step = |arguments: &str| {
        Script::from_text(&text.replacen('\n', &format!("\nset -- {arguments} old /data pg\n"), 1))
            .stub("sync", "")
            .stub("id", "echo 999")
            .stub("df", "echo disk 900 400 500")
            .file("/data/notes/monday", "text")
            .file("/data/.guardian-exchange/x/new/pg/new-rows", "new")
    };
    let with_data = |arguments| step(arguments).file("/data/pg/rows", "old");
    with_data("look x old").run().succeeds().says("top 500 ").says(" 1 pg").says(" 1 notes");
    with_data("prepare y new").run().succeeds().creates("/data/.guardian-exchange/y/new");
    with_data("set-aside x old").run().succeeds().has("/data/.guardian-exchange/x/old/pg/rows", "old");
    with_data("remove-folder x new").run().succeeds().lacks("/data/.guardian-exchange").keeps("/data/pg");
    step("put-in-place x new").file("/data/.guardian-exchange/x/state", "none").run().succeeds().has("/data/pg/new-rows", "new");
}
