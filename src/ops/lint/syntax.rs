//! Lets a shell of this machine test the syntax of a policy's own scripts. Without that shell, nothing is tested.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::process::{Command, Output, Stdio};
use std::{env, thread};

use guardian_advice::authoring::Source;
use guardian_objects::names;
use guardian_recognition::rules::rule::SCRIPT_SYNTAX;

use super::read::{Item, Located};
use crate::plumbing::messages::printable;

pub(super) fn check(item: &Item) -> Vec<Located> {
    let Some(policy) = &item.policy else { return Vec::new() };
    let mut tested = BTreeSet::new();
    let mut found = Vec::new();
    for (path, program, _) in policy.own_programs() {
        let Some(source) = Source::of(program).filter(|source| tested.insert(*source)) else { continue };
        if let Some(complaint) = complaint(source) {
            let key = ["data", source.key.unwrap_or(names::POLICY_KEY)].map(str::to_owned);
            let message = format!("{} of policy {}: {complaint}", source.key.unwrap_or(&path), policy.name);
            found.push(item.locate(SCRIPT_SYNTAX, &key, message));
        }
    }
    found
}

/// In many images, `sh` is BusyBox or bash, which accept more than dash does. So bash has the last word.
fn complaint(source: Source<'_>) -> Option<String> {
    let shell = source.shell()?;
    let parsed = parse("bash", source).filter(|_| shell != "dash").or_else(|| parse(shell, source))?;
    String::from_utf8_lossy(&parsed.stderr).lines().next().filter(|_| !parsed.status.success()).map(printable)
}

fn parse(shell: &str, source: Source<'_>) -> Option<Output> {
    let mut command = Command::new(shell);
    command.args(source.syntax_options()).env_clear().envs(env::var_os("PATH").map(|path| ("PATH", path)));
    let mut shell = command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn().ok()?;
    let mut input = shell.stdin.take()?;
    let ended = thread::scope(|scope| {
        // The shell stops reading at the first error.
        scope.spawn(move || input.write_all(source.text.as_bytes()));
        shell.wait_with_output()
    });
    ended.ok()
}
