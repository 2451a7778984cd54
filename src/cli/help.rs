//! The list of commands in `guardian --help`, in groups. clap has headings only for options.

use clap::Command;
use clap::builder::Styles;

use super::output::paragraph::wrapped;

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
