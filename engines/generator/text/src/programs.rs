//! Finds the programs that a script calls, and makes the script end when one of them is missing or fails.
//!
//! The search is no shell parser. It looks for known names where a command can begin. The stage `programs` takes each program away that a
//! script really starts, and so reveals a name that is missing here. A call that is written as `command NAME` is left to the script.

use std::collections::BTreeSet;

use crate::{functions, trim};

/// The shell functions that test for programs and watch them.
const FUNCTIONS: &str = include_str!("programs.sh");

/// The general programs, all of which BusyBox has.
const UTILITIES: &str = "awk base64 basename cat chmod chown cmp cp cut date dd df dirname du env find grep gunzip head id ln ls md5sum \
    mkdir mkfifo mktemp mv od readlink rm rmdir sed seq setsid sha256sum sleep sort stat sync tail tar tee timeout touch tr uniq wc xargs";
/// The programs that come with a database. A slash separates two names of one program, and scripts look for the first with `command -v`.
const OF_DATABASES: &str = "psql pg_dump pg_dumpall pg_isready initdb pg_basebackup pg_controldata pg_ctl pg_rewind pg_waldump \
    mariadb/mysql mariadb-dump/mysqldump redis-cli/valkey-cli";
/// The programs that only a rare branch calls, or whose folder a script adds to `PATH` itself.
const OCCASIONAL: &str = "find gunzip initdb pg_basebackup pg_controldata pg_ctl pg_rewind pg_waldump";
/// The words after which a command begins.
const BEFORE_COMMAND: [&str; 13] =
    ["if", "elif", "then", "else", "while", "until", "do", "exec", "nohup", "as_server", "in_c_locale", "start_client", "--"];

/// A watched program is a function, and dash before 0.5.11 does not export the variables in front of a function's call. These are such
/// calls in the released dumps, each with a form that works. `env` must not get a password.
const RELEASED_CALLS_WITH_VARIABLES: [(&str, &str); 3] = [
    ("LINE=$line awk ", "env LINE=\"$line\" awk "),
    ("=$given_port awk ", "=$given_port command awk "),
    ("=$endpoint awk ", "=$endpoint command awk "),
];

/// A program of the image.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ImageProgram(pub &'static str);

impl ImageProgram {
    /// Whether `inject.shell` brings it.
    pub fn is_in_busybox(self) -> bool {
        self.0 == "sh" || UTILITIES.split(' ').any(|name| name == self.0)
    }

    /// Whether a script starts without it, and fails only when it comes to the call.
    pub fn is_occasional(self) -> bool {
        OCCASIONAL.split(' ').any(|name| name == self.0)
    }

    fn is_called_in(self, code: &str) -> bool {
        if let Some((first_name, _)) = self.0.split_once('/') {
            return code.contains(&format!("command -v {first_name} "));
        }
        code.match_indices(self.0).any(|(start, name)| {
            let (before, from_name) = code.split_at(start);
            from_name.strip_prefix(name).is_some_and(follows_command) && before.rsplit('\n').next().is_some_and(precedes_command)
        })
    }
}

fn precedes_command(text: &str) -> bool {
    let trimmed = text.trim_end();
    if trimmed.is_empty() || trimmed.ends_with(['|', ';', '&', '(', '!']) {
        return true;
    }
    let mut words = trimmed.rsplit([' ', '(']);
    let last_word = words.next().unwrap_or_default();
    let is_assignment = last_word.contains('=') && !last_word.ends_with('=');
    let is_after_timeout = words.next() == Some("timeout");
    let ends_argument_or_pattern = last_word.ends_with(['{', ')', '\'', '"']);
    text.ends_with(' ') && (BEFORE_COMMAND.contains(&last_word) || is_assignment || is_after_timeout || ends_argument_or_pattern)
}

/// Variables of awk and columns in SQL can have the name of a program.
fn follows_command(text: &str) -> bool {
    let is_variable = [" = ", " in ", " == "].iter().any(|operator| text.starts_with(operator));
    text.starts_with([' ', ';', ')', '\n']) && !is_variable
}

/// The programs that a whole script calls, in any version of a built-in policy.
pub fn called_by(script: &str) -> BTreeSet<ImageProgram> {
    let own_functions: BTreeSet<&str> = functions::split(FUNCTIONS).iter().filter_map(|part| part.function).collect();
    let used = trim::without_unused_functions(script);
    let mut parts = functions::split(&used);
    parts.retain(|part| part.function.is_none_or(|name| !own_functions.contains(name)));
    let code: String = parts.iter().map(|part| trim::without_comments(&part.text)).collect();
    let known = UTILITIES.split(' ').chain(OF_DATABASES.split(' ')).map(ImageProgram);
    known.filter(|program| program.is_called_in(&code)).collect()
}

/// The programs for which a generated script tests at its start.
pub fn required_by(script: &str) -> impl Iterator<Item = &str> {
    let arguments = script.lines().find_map(|line| line.strip_prefix("use_programs '")).unwrap_or_default();
    arguments.split('\'').next().unwrap_or_default().split_whitespace()
}

/// The functions of `programs.sh`, without their comments.
pub fn shell_functions() -> String {
    trim::without_comments(FUNCTIONS)
}

/// What a script does when a program is missing or fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnFault {
    /// The script fails at once.
    Fail,
    /// The script is the check before a server's start, which must keep no database down for lack of a utility.
    Warn,
    /// The script fails only when it comes to the call, so that it keeps working wherever it has worked before.
    FailAtCall,
}

/// Makes a script of a released version fail when a program that it calls is missing or fails. A newer script stays as it is.
pub fn watched(script: &str) -> String {
    if script.contains("\nuse_programs '") {
        return script.to_owned();
    }
    let exporting = RELEASED_CALLS_WITH_VARIABLES.iter().fold(script.to_owned(), |text, (call, safe)| text.replace(call, safe));
    checked(&exporting, OnFault::FailAtCall)
}

/// Inserts the test of its programs after the heading of a script.
pub fn checked(script: &str, on_fault: OnFault) -> String {
    let called = called_by(script);
    if called.is_empty() {
        return script.to_owned();
    }
    let is_required = |program: &ImageProgram| on_fault == OnFault::Fail && !program.is_occasional();
    let (required, others): (Vec<_>, Vec<_>) = called.into_iter().partition(is_required);
    let names = |programs: &[ImageProgram]| Vec::from_iter(programs.iter().map(|program| program.0)).join(" ");
    let consequence = match on_fault {
        OnFault::Fail | OnFault::FailAtCall => "",
        OnFault::Warn => " 'The data was not checked before this start.'",
    };
    let heading_length = script.split_inclusive('\n').take_while(|line| line.starts_with('#')).map(str::len).sum();
    let (heading, body) = script.split_at(heading_length);
    // Without the empty line, the heading would count as the comment of the first function.
    format!("{heading}\n{}use_programs '{}' '{}'{consequence}\n{body}", shell_functions(), names(&required), names(&others))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found_in(script: &str) -> Vec<&'static str> {
        called_by(script).into_iter().map(|program| program.0).collect()
    }

    #[test]
    fn a_call_is_found_wherever_a_command_can_begin() {
        let lines = [
            "sed p",
            "a | sed p",
            "x=$(sed p)",
            "if ! sed p; then :; fi",
            "LC_ALL=C sed p",
            "A='b c' sed p",
            "case $a in b) sed p;; esac",
            "f() { sed p; }\nf",
        ];
        for line in lines {
            assert_eq!(found_in(line), ["sed"], "{line}");
        }
        assert_eq!(found_in("x=$(timeout 5 psql -c a)"), ["psql", "timeout"]);
        assert_eq!(found_in("if command -v mariadb > /dev/null; then :; fi"), ["mariadb/mysql"]);
    }

    #[test]
    fn other_uses_of_a_name_are_no_calls() {
        let lines =
            ["# sed p", "echo the hooks find nothing", "id=1", "{ id = 2 }", "for id in a", "command grep a", "f() { sed p; }"];
        for line in lines {
            assert_eq!(found_in(line), [""; 0], "{line}");
        }
    }

    #[test]
    fn the_inserted_test_adds_no_program() {
        assert_eq!(found_in(&checked("#!/bin/sh\nsed p | find .\n", OnFault::Fail)), ["find", "sed"]);
    }
}
