//! The lists of commands in `guardian -h` and `guardian --help`. clap has headings only for options.

use clap::Command;
use clap::builder::Styles;

use super::output::paragraph::wrapped;

/// What most people need, with descriptions that fit into a terminal of 80 columns.
const USUAL: [(&str, &str); 12] = [
    ("scan", "List the databases of a cluster with their risks"),
    ("install", "Print the manifests that install or upgrade the guardian"),
    ("guard", "Guard a running database without a restart"),
    ("new", "Write a first policy for a StatefulSet"),
    ("lint", "Find mistakes in policies and StatefulSets, without a cluster"),
    ("check", "Check the installation, or whether a policy fits"),
    ("status", "Show the state of StatefulSets and their pods"),
    ("history", "Show what happened, and what the guardian did about it"),
    ("backup", "Back up a database, and prove that the backups restore"),
    ("restore", "Restore a dump, a moment of PostgreSQL, or a volume snapshot"),
    ("migrate", "Rehearse or carry out a major upgrade"),
    ("unguard", "Give one database back"),
];

const GROUPS: [(&str, &[&str]); 6] = [
    ("Begin", &["scan", "install", "guard"]),
    ("Write and test a policy", &["new", "lint", "check", "explain", "inject", "simulate", "drill"]),
    ("See what happens", &["status", "history", "dashboard", "audit"]),
    ("Operate a database", &["update", "run", "shed", "shutdown", "start", "volume", "adopt", "migrate"]),
    ("Back up and restore", &["backup", "restore", "snapshot", "data"]),
    ("Run the guardian", &["enable", "unguard", "disable", "policy", "completion"]),
];

pub(super) fn grouped(command: Command) -> Command {
    let styles = Styles::styled();
    let (heading, literal) = (styles.get_header(), styles.get_literal());
    let line = |name: &&str| {
        let about = command.find_subcommand(name).and_then(Command::get_about).map(ToString::to_string).unwrap_or_default();
        format!("  {literal}{name:12}{literal:#}{}\n", wrapped(&about, 14))
    };
    let groups = GROUPS
        .map(|(title, names)| format!("{heading}{title}:{heading:#}\n{}", names.iter().map(line).collect::<Vec<_>>().concat()));
    let groups = groups.join("\n");
    command.help_template(format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{groups}\n{heading}Options:{heading:#}\n{{options}}"
    ))
}

/// The short help.
pub(super) fn usual(command: Command) -> Command {
    let styles = Styles::styled();
    let (heading, literal) = (styles.get_header(), styles.get_literal());
    let lines = USUAL.map(|(name, about)| format!("  {literal}{name:10}{literal:#}{about}\n")).concat();
    let name = command.get_bin_name().unwrap_or(command.get_name()).to_owned();
    command.help_template(format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{heading}Usual commands:{heading:#}\n{lines}\n\
         `{name} --help` lists all commands and options.\n`{name} COMMAND --help` explains one command."
    ))
}
