//! Generates `docs/commands.md` from the help. `UPDATE_EXPECT=1 cargo test --workspace --lib cli::reference` rewrites it.

use std::collections::BTreeMap;

use clap::{Arg, Command};
use expect_test::expect_file;

const INTRODUCTION: &str = "\
# Commands

<!-- src/cli/reference.rs generates this page. -->

The commands use your kubeconfig and your permissions. The `--help` of each one has a longer description, and examples.
[Connections and output](output.md) has the exit codes and the keys of JSON.

On your `PATH` as `kubectl-guardian`, the command is the plugin `kubectl guardian`. A link named `kubectl_complete-guardian` completes the plugin's arguments.
";

/// An argument that so many commands have is explained only once.
const COMMON_FROM: usize = 3;

fn row(argument: &Arg) -> String {
    let short = argument.get_short().map(|short| format!("-{short}, ")).unwrap_or_default();
    let help = argument.get_help().map(ToString::to_string).unwrap_or_default();
    let takes_value = argument.get_action().takes_values();
    let defaults = argument.get_default_values().iter().filter(|_| takes_value && !argument.is_hide_default_value_set());
    let defaults: String = defaults.map(|value| format!(" (default: {})", value.display())).collect();
    let cells = [format!("`{short}{argument}`"), format!("{}{defaults}", help.replace('\n', " "))];
    format!("| {} |\n", cells.map(|cell| cell.replace('|', "\\|")).join(" | "))
}

fn table(rows: impl Iterator<Item = String>) -> String {
    let rows: String = rows.collect();
    if rows.is_empty() { rows } else { format!("\n| argument | meaning |\n|---|---|\n{rows}") }
}

fn is_shown(argument: &Arg) -> bool {
    !argument.is_hide_set() && !["help", "version"].contains(&argument.get_id().as_str())
}

fn own_arguments(command: &Command) -> impl Iterator<Item = &Arg> {
    command.get_arguments().filter(|argument| is_shown(argument) && !argument.is_global_set())
}

/// Each command below this one, with the words that start it.
fn commands<'c>(parent: &'c Command, words: &str) -> Vec<(String, &'c Command)> {
    let shown = parent.get_subcommands().filter(|command| !command.is_hide_set() && command.get_name() != "help");
    let with_children = |command: &'c Command| {
        let words = format!("{words} {}", command.get_name());
        [vec![(words.clone(), command)], commands(command, &words)].concat()
    };
    shown.flat_map(with_children).collect()
}

fn name(argument: &Arg) -> String {
    argument.get_long().map_or_else(|| format!("`{argument}`"), |long| format!("`--{long}`"))
}

/// The rows of the common arguments, by their names. Of several meanings of one name, only the most frequent one can be common.
fn common_rows<'c>(commands: impl Iterator<Item = &'c Command>) -> BTreeMap<String, String> {
    let mut counts = BTreeMap::<_, usize>::new();
    for argument in commands.flat_map(own_arguments) {
        *counts.entry((name(argument), row(argument))).or_default() += 1;
    }
    let mut frequent = Vec::from_iter(counts.into_iter().filter(|(_, count)| *count >= COMMON_FROM));
    frequent.sort_by_key(|(_, count)| *count);
    frequent.into_iter().map(|(named_row, _)| named_row).collect()
}

fn section(words: &str, command: &Command, common: &BTreeMap<String, String>) -> String {
    let about = command.get_about().map(ToString::to_string).unwrap_or_default();
    let is_common = |argument: &&Arg| common.get(&name(argument)) == Some(&row(argument));
    let (shared, own): (Vec<_>, Vec<_>) = own_arguments(command).partition(is_common);
    let names = Vec::from_iter(shared.into_iter().map(name)).join(", ");
    let takes = if names.is_empty() { names } else { format!(" It takes {names}.") };
    format!("\n## {words}\n\n{}.{takes}\n{}", about.trim_end_matches('.'), table(own.into_iter().map(row)))
}

#[test]
fn the_page_has_every_command_with_its_arguments() {
    let mut guardian = super::whole_command();
    guardian.build();
    let commands = commands(&guardian, "guardian");
    let common = common_rows(commands.iter().map(|(_, command)| *command));
    let page = format!(
        "{INTRODUCTION}\nEvery command has these options:\n{}\nSeveral commands share these arguments:\n{}{}",
        table(guardian.get_arguments().filter(|argument| is_shown(argument)).map(row)),
        table(common.values().cloned()),
        commands.iter().map(|(words, command)| section(words, command, &common)).collect::<String>()
    );
    expect_file!["../../docs/commands.md"].assert_eq(&page);
}
