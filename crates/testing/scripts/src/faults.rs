//! Repeats a test with one program at a time missing or failing. The script then has to fail, or to give the same result.

use std::collections::BTreeSet;
use std::env;

use guardian_generator::programs::required_by;

use crate::script::Script;
use crate::shell::Shell;
use crate::stage::Stage;
use crate::stage::{Programs, Run};

/// The variable that turns the repetitions on. They take many times as long as the tests themselves.
const SWITCH: &str = "WITH_FAULTY_PROGRAMS";

/// `connect` stands for no program, and `sh` is the script's own shell. Without the image's entry point, `init` creates the database itself.
const NEVER_FAULTY: [&str; 3] = ["connect", "sh", "docker-ensure-initdb.sh"];

/// Does nothing for a script that does not check its programs, such as one of an earlier version.
pub(crate) fn repeat_with_each_fault(script: &Script) {
    if env::var_os(SWITCH).is_none() || !script.text.contains("\nuse_programs ") {
        return;
    }
    // A static BusyBox would run its applets whatever PATH says.
    let shell = *Shell::all_for(&script.text).iter().find(|shell| **shell != Shell::BusyBox).expect("dash or bash");
    let usual = Stage::new().run(script, shell, Programs::Traced);
    let started = usual.stage.record("started");
    let programs: BTreeSet<&str> = started.lines().filter(|program| !NEVER_FAULTY.contains(program)).collect();
    let mut wrong_results = Vec::new();
    // One loop at the start of a script tests for all its required programs, so one of them stands for the others.
    let (required, others): (Vec<&str>, Vec<&str>) =
        programs.iter().partition(|program| required_by(&script.text).any(|name| name == **program));
    let missing = required.last().into_iter().chain(&others).copied().map(Programs::Without);
    for fault in missing.chain(programs.iter().copied().map(Programs::Failing)) {
        let faulty = Stage::new().run(script, shell, fault);
        if let Some(why) = objection(script, &usual, &faulty, fault) {
            wrong_results.push(format!("{fault:?}: {why}. Its output: {}", faulty.output()));
        }
    }
    assert!(wrong_results.is_empty(), "{}\nThe usual output: {}", wrong_results.join("\n"), usual.output());
}

fn objection(script: &Script, usual: &Run, faulty: &Run, fault: Programs<'_>) -> Option<String> {
    let is_lost = |(path, text): &(&String, &String)| usual.file(path).as_ref() == Some(text) && !faulty.stage.has_anywhere(path);
    if let Some((path, _)) = script.files.iter().find(is_lost) {
        return Some(format!("the script has deleted {path}"));
    }
    if result_of(faulty) == result_of(usual) {
        return None;
    }
    let output = faulty.output();
    let reports_error = output.lines().any(|line| line.starts_with("error: ") || line.contains("not checked"));
    let is_unknown_identity = script.hook == "identity" && faulty.stage.record("stdout").is_empty();
    if faulty.status.success() && !reports_error && !is_unknown_identity {
        return Some("the script has succeeded with another result".to_owned());
    }
    match fault {
        Programs::Without(program) if !output.contains(program) => Some("the error does not name the program".to_owned()),
        _ => None,
    }
}

/// Whether a run has succeeded, and if so, its answer and the files that it has left on the volume.
fn result_of(run: &Run) -> Option<(String, BTreeSet<String>)> {
    run.status.success().then(|| (run.stage.record("stdout"), &run.stage.files_below("/data") | &run.stage.files_below("/var")))
}
