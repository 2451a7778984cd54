//! `guardian completion`, and the completion of the plugin `kubectl guardian`.

use std::ffi::OsString;
use std::io::{self, Write as _};

use clap::{Arg, Command, ValueHint};
use clap_complete::Shell;

/// Print a completion script for a shell
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  guardian completion bash > /etc/bash_completion.d/guardian")]
pub(super) struct Args {
    /// Shell
    shell: Shell,
}

/// The program that kubectl runs to complete `kubectl guardian`. Its arguments are the words after that; the last one is incomplete.
pub(super) const COMPLETER: &str = "kubectl_complete-guardian";

/// What the shell does with the result, as numbers of cobra, the library that kubectl uses: offer only these words, or file names.
const WORDS_ALONE: u32 = 4;
const FILES: u32 = 0;

pub(super) fn run(args: &Args) -> io::Result<()> {
    let mut script = Vec::new();
    // Completes the name of this file. For `kubectl guardian`, kubectl runs [`COMPLETER`] instead.
    let called = super::called();
    clap_complete::generate(args.shell, &mut without_hidden(&super::whole_command()), called, &mut script);
    io::stdout().lock().write_all(&script)
}

/// The generated scripts would also offer hidden commands.
fn without_hidden(command: &Command) -> Command {
    let shown = command.get_subcommands().filter(|subcommand| !subcommand.is_hide_set());
    Command::new("guardian")
        .version(env!("CARGO_PKG_VERSION"))
        .propagate_version(true)
        .args(command.get_arguments())
        .subcommands(shown)
}

/// Answers kubectl: one line per word with its description, then what the shell does with them.
pub(super) fn answer(words: &[OsString]) -> io::Result<()> {
    let words: Vec<String> = words.iter().map(|word| word.to_string_lossy().into_owned()).collect();
    let mut command = super::whole_command();
    command.build();
    let (possible, then) = possible(&command, &words);
    let mut out = io::stdout().lock();
    for (word, meaning) in possible {
        writeln!(out, "{word}\t{meaning}")?;
    }
    writeln!(out, ":{then}")
}

/// The possible completions of the last word.
fn possible(command: &Command, words: &[String]) -> (Vec<(String, String)>, u32) {
    let (last, before) = words.split_last().map_or(("", words), |(last, before)| (last.as_str(), before));
    let (mut command, mut option) = (command, None);
    for word in before {
        option = option_of(command, word).filter(|arg| arg.get_action().takes_values());
        command = command.find_subcommand(word).unwrap_or(command);
    }
    if let Some(option) = option {
        return values(option, last);
    }
    if last.starts_with('-') {
        let flags = command.get_arguments().filter(|arg| !arg.is_hide_set()).filter_map(|arg| {
            let help = arg.get_help().map(ToString::to_string).unwrap_or_default();
            Some((format!("--{}", arg.get_long()?), help))
        });
        return (beginning_with(last, flags), WORDS_ALONE);
    }
    let subcommands = command.get_subcommands().filter(|sub| !sub.is_hide_set());
    let subcommands =
        subcommands.map(|sub| (sub.get_name().to_owned(), sub.get_about().map(ToString::to_string).unwrap_or_default()));
    let found = beginning_with(last, subcommands);
    match command.get_positionals().next() {
        Some(positional) if found.is_empty() => values(positional, last),
        _ => (found, WORDS_ALONE),
    }
}

/// The option that `word` names, such as `--namespace` or `-n`, if its value is the next word.
fn option_of<'c>(command: &'c Command, word: &str) -> Option<&'c Arg> {
    let (long, short) = (word.strip_prefix("--"), word.strip_prefix('-').and_then(|rest| rest.chars().last()));
    command.get_arguments().find(|arg| match long {
        Some(long) => arg.get_long() == Some(long),
        None => short.is_some() && arg.get_short() == short,
    })
}

fn values(arg: &Arg, last: &str) -> (Vec<(String, String)>, u32) {
    let is_path = matches!(arg.get_value_hint(), ValueHint::AnyPath | ValueHint::FilePath | ValueHint::DirPath);
    let values = arg.get_possible_values().into_iter().filter(|value| !value.is_hide_set());
    let values = values.map(|value| (value.get_name().to_owned(), value.get_help().map(ToString::to_string).unwrap_or_default()));
    (beginning_with(last, values), if is_path { FILES } else { WORDS_ALONE })
}

fn beginning_with(start: &str, words: impl Iterator<Item = (String, String)>) -> Vec<(String, String)> {
    words.filter(|(word, _)| word.starts_with(start)).collect()
}
