//! Generates `docs/commands.md` from the help. `UPDATE_EXPECT=1 cargo test --workspace --lib cli::reference` rewrites it.

use clap::{Arg, Command};
use expect_test::expect_file;

const INTRODUCTION: &str = "\
# Commands

<!-- src/cli/reference.rs generates this page. -->

The commands use your kubeconfig and your permissions. The `--help` of each one has a longer description, and examples.
[Connections and output](output.md) has the exit codes and the keys of JSON.

On your `PATH` as `kubectl-guardian`, the command is the plugin `kubectl guardian`. A link named `kubectl_complete-guardian` completes the plugin's arguments.
";

fn row(argument: &Arg) -> String {
    let short = argument.get_short().map(|short| format!("-{short}, ")).unwrap_or_default();
    let help = argument.get_help().map(ToString::to_string).unwrap_or_default();
    let takes_value = argument.get_action().takes_values();
    let defaults = argument.get_default_values().iter().filter(|_| takes_value && !argument.is_hide_default_value_set());
    let defaults: String = defaults.map(|value| format!(" (default: {})", value.display())).collect();
    let cells = [format!("`{short}{argument}`"), format!("{}{defaults}", help.replace('\n', " "))];
    format!("| {} |\n", cells.map(|cell| cell.replace('|', "\\|")).join(" | "))
}

fn table<'a>(arguments: impl Iterator<Item = &'a Arg>) -> String {
    let is_shown = |argument: &&Arg| !argument.is_hide_set() && !["help", "version"].contains(&argument.get_id().as_str());
    let rows: String = arguments.filter(is_shown).map(row).collect();
    if rows.is_empty() { rows } else { format!("\n| argument | meaning |\n|---|---|\n{rows}") }
}

/// A section for each command below this one.
fn sections(parent: &Command, words: &str) -> String {
    let shown = parent.get_subcommands().filter(|command| !command.is_hide_set() && command.get_name() != "help");
    let section = |command: &Command| {
        let words = format!("{words} {}", command.get_name());
        let about = command.get_about().map(ToString::to_string).unwrap_or_default();
        let arguments = table(command.get_arguments().filter(|argument| !argument.is_global_set()));
        format!("\n## {words}\n\n{}.\n{arguments}{}", about.trim_end_matches('.'), sections(command, &words))
    };
    shown.map(section).collect()
}

#[test]
fn the_page_has_every_command_with_its_arguments() {
    let mut guardian = super::whole_command();
    guardian.build();
    let shared = table(guardian.get_arguments());
    let page = format!("{INTRODUCTION}\nEvery command has these options:\n{shared}{}", sections(&guardian, "guardian"));
    expect_file!["../../docs/commands.md"].assert_eq(&page);
}
