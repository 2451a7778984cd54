//! The command line, with one file per subcommand. Each turns its flags into a typed configuration, runs, and returns an exit code: 0
//! success, 1 failure (the reason is on standard error), 2 usage error. `run` returns the exit code of the command that it ran,
//! `simulate` returns 3 if something is left to do, `drill` if an incident has failed, `migrate` if the migration would fail, `scan` if it has found a risk, and `status --fail-on` if there is a problem.
//!
//! A command has only its flags and its printing, and calls [`ops`](crate::ops) for the work. It imports no other command: what several of
//! them have is in `flags` and `output`.

mod adopt;
mod approve;
mod audit;
mod backup;
mod certs;
mod check;
mod completion;
mod controller;
mod dashboard;
mod disable;
mod drill;
mod enable;
mod exchange;
mod explain;
mod flags;
mod guard;
mod help;
mod history;
mod inject;
mod install;
mod lint;
mod migrate;
mod new;
mod output;
#[cfg(test)]
mod reference;
mod replace;
mod restore;
mod run;
mod scan;
mod scheduler;
mod shed;
mod shutdown;
mod simulate;
mod snapshot;
mod start;
pub(crate) mod status;
mod unguard;
mod update;
mod webhook;

use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::process::{ExitCode, Termination};

use clap::error::ErrorKind;
use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use flags::cluster::ClusterFlags;

use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;

/// Keeps databases in StatefulSets healthy through crashes, updates and node drains.
///
/// A policy is a ConfigMap with commands for your database. The guardian runs them when pods start, fail or stop. To begin, `scan`
/// your cluster. Then `install` the guardian, and `guard` a database.
#[derive(Debug, Parser)]
#[command(name = "guardian", version, propagate_version = true, max_term_width = 110)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    cluster: ClusterFlags,
}

#[derive(Debug, Subcommand)]
enum Command {
    Scan(scan::Args),
    Install(install::Args),
    Guard(guard::Args),
    Unguard(unguard::Args),
    New(new::Args),
    Inject(inject::Args),
    Lint(lint::Args),
    Simulate(simulate::Args),
    Drill(drill::Args),
    Explain(explain::Args),
    Status(status::Args),
    History(history::Args),
    Dashboard(dashboard::Args),
    Audit(audit::Args),
    Check(check::Args),
    Enable(enable::Args),
    Disable(disable::Args),
    #[command(subcommand)]
    Policy(approve::Command),
    Adopt(adopt::Args),
    Shutdown(shutdown::Args),
    Start(start::Args),
    Update(update::Args),
    Snapshot(snapshot::Args),
    #[command(subcommand)]
    Backup(backup::Command),
    #[command(subcommand)]
    Restore(Box<restore::Source>),
    Migrate(migrate::Args),
    #[command(skip)]
    Exchange(exchange::Args),
    #[command(subcommand)]
    Data(backup::data::Command),
    #[command(subcommand)]
    Volume(replace::Command),
    Shed(shed::Args),
    Run(run::Args),
    #[command(hide = true)]
    Webhook(webhook::Args),
    #[command(hide = true)]
    Controller(controller::Args),
    #[command(hide = true)]
    Certs(certs::Args),
    #[command(hide = true)]
    Scheduler(scheduler::Args),
    Completion(completion::Args),
    /// Not a command: it names the ways out, where clap would suggest `install` or `inject`
    #[command(hide = true, alias = "eject")]
    Uninstall {
        #[arg(hide = true, allow_hyphen_values = true)]
        ignored: Vec<OsString>,
    },
}

impl Command {
    /// Whether it passes on output as that arrives, or runs until it is stopped.
    const fn streams(&self) -> bool {
        matches!(
            self,
            Self::Run(_)
                | Self::Audit(_)
                | Self::History(_)
                | Self::Dashboard(_)
                | Self::Webhook(_)
                | Self::Controller(_)
                | Self::Certs(_)
                | Self::Scheduler(_)
        )
    }
}

const WAYS_OUT: &str = "there is no such command. `guardian unguard -n NAMESPACE SET` gives one database back, and `guardian disable \
    NAMESPACE` ends the work in a namespace. Then `guardian install | kubectl delete -f -` removes the guardian. See docs/leaving.md";

/// Name of the binary when `kubectl` runs it as the plugin `kubectl guardian`.
const PLUGIN: &str = "kubectl-guardian";

/// Name under which the binary was started.
fn called() -> String {
    let path = std::env::args_os().next().map(PathBuf::from);
    path.as_deref().and_then(Path::file_stem).and_then(OsStr::to_str).unwrap_or("guardian").to_owned()
}

/// The command line with the actions of `migrate` and `restore`.
fn whole_command() -> clap::Command {
    exchange::with_actions(Cli::command())
}

/// The command line with the name that the user typed, for help and errors.
fn command(called: &str) -> clap::Command {
    let command = help::grouped(whole_command());
    if called == PLUGIN { as_plugin(command.bin_name("kubectl guardian")) } else { command }
}

/// Changes the examples of all subcommands to `kubectl guardian`.
fn as_plugin(mut command: clap::Command) -> clap::Command {
    if let Some(examples) = command.get_after_help().map(ToString::to_string) {
        command = command
            .after_help(examples.replace("  guardian ", "  kubectl guardian ").replace("| guardian ", "| kubectl guardian "));
    }
    command.mut_subcommands(as_plugin)
}

impl Cli {
    /// Parses the command line. Exits after printing an error, the help, or the requested completions.
    #[must_use]
    pub fn from_command_line() -> Self {
        // The completion of a command line already asks the cluster.
        crate::plumbing::name_service::use_only_built_in_modules();
        let called = called();
        if called == completion::COMPLETER {
            let words: Vec<_> = std::env::args_os().skip(1).collect();
            std::process::exit(i32::from(completion::answer(&words).is_err()));
        }
        Self::from_words(&called, &Vec::from_iter(std::env::args_os())).unwrap_or_else(|error| error.exit())
    }

    fn from_words(called: &str, words: &[OsString]) -> Result<Self, clap::Error> {
        let wants_all = words.iter().any(|word| word == "--help" || word == "help");
        let command = if wants_all { command(called) } else { help::usual(command(called)) };
        let matches = match command.try_get_matches_from(words) {
            // A StatefulSet may have the name of an action, as in `guardian migrate undo --image IMAGE`.
            Err(error) if error.kind() == ErrorKind::UnknownArgument => return Self::try_parse_from(words).map_err(|_| error),
            matches => matches?,
        };
        match exchange::Args::of_action(&matches).map(Command::Exchange) {
            Some(command) => Ok(Self { command, cluster: ClusterFlags::from_arg_matches(&matches)? }),
            None => Self::from_arg_matches(&matches),
        }
    }

    /// Runs the subcommand. `published` is the image with which this command was published.
    pub fn run(self, published: Option<&str>) -> ExitCode {
        let connection = &Connection { shows_clock: !self.command.streams(), ..Connection::from(self.cluster) };
        match self.command {
            Command::Scan(args) => finish(scan::run(&args, connection).map(ExitCode::from)),
            Command::Install(args) => finish(install::run(&args, published, connection)),
            Command::Guard(args) => finish(guard::run(&args, connection)),
            Command::Unguard(args) => finish(unguard::run(&args, connection)),
            Command::Uninstall { .. } => Failure::usage(WAYS_OUT).exit(),
            Command::New(args) => finish_printing(new::run(&args, connection)),
            Command::Inject(args) => finish(inject::run(&args, published)),
            Command::Lint(args) => finish(lint::run(&args)),
            Command::Simulate(args) => finish(simulate::run(&args).map(ExitCode::from)),
            Command::Drill(args) => finish(drill::run(&args, connection).map(ExitCode::from)),
            Command::Explain(args) => finish_printing(explain::run(&args, published, connection)),
            Command::Status(args) => finish(status::run(&args, connection)),
            Command::History(args) => finish_printing(history::run(&args, connection)),
            Command::Dashboard(args) => finish_printing(dashboard::run(&args, connection)),
            Command::Check(args) => finish(check::run(&args, connection)),
            Command::Audit(args) => finish_printing(audit::run(&args, connection)),
            Command::Enable(args) => finish(enable::run(&args, connection)),
            Command::Disable(args) => finish(disable::run(&args, connection)),
            Command::Policy(approve::Command::Approve(args)) => finish(approve::run(&args, connection)),
            Command::Adopt(args) => finish(adopt::run(&args, connection)),
            Command::Shutdown(args) => finish(shutdown::run(&args, connection)),
            Command::Start(args) => finish(start::run(&args, connection)),
            Command::Update(args) => finish(update::run(&args, connection)),
            Command::Snapshot(args) => finish(snapshot::run(&args, connection)),
            Command::Backup(command) => finish(backup::run(&command, connection)),
            Command::Restore(source) => finish(source.run(connection)),
            Command::Exchange(args) => finish(exchange::run(&args, connection).map(|()| ExitCode::SUCCESS)),
            Command::Migrate(args) => finish(migrate::run(&args, connection).map(ExitCode::from)),
            Command::Data(backup::data::Command::Accept(target)) => finish(backup::data::accept(&target, connection)),
            Command::Volume(replace::Command::Replace(args)) => finish(replace::run(&args, connection)),
            Command::Shed(args) => finish(shed::run(&args, connection)),
            Command::Run(args) => finish(run::run(&args, connection).map(ExitCode::from)),
            Command::Webhook(args) => finish(webhook::run(&args, connection)),
            Command::Controller(args) => finish(controller::run(&args, connection)),
            Command::Certs(args) => finish(certs::run(&args, connection)),
            Command::Scheduler(args) => finish(scheduler::run(&args, connection)),
            Command::Completion(args) => finish_printing(completion::run(&args).map_err(Failure::from)),
        }
    }
}

/// The exit code: that of the result, or of the failure after it was printed.
fn finish(result: Result<impl Termination, Failure>) -> ExitCode {
    result.map_or_else(|failure| failure.exit(), Termination::report)
}

/// Like [`finish`], for a command that changes nothing and gives no verdict. Its work is done when its reader has seen enough.
fn finish_printing(result: Result<(), Failure>) -> ExitCode {
    finish(result.or_else(|failure| if failure.is_broken_pipe() { Ok(()) } else { Err(failure) }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_help_lists_each_command_once() {
        let help = command("guardian").render_help().to_string();
        for command in Cli::command().get_subcommands().filter(|command| !command.is_hide_set()) {
            assert_eq!(help.matches(&format!("\n  {} ", command.get_name())).count(), 1, "{}: {help}", command.get_name());
        }
    }

    /// The webhook gets the image in which it runs.
    #[test]
    fn every_flag_for_an_image_refuses_a_cut_digest() {
        let guardian = whole_command();
        let mut commands: Vec<_> = guardian.get_subcommands().filter(|command| command.get_name() != "webhook").collect();
        while let Some(command) = commands.pop() {
            commands.extend(command.get_subcommands());
            for flag in command.get_arguments().filter_map(clap::Arg::get_long).filter(|flag| flag.ends_with("image")) {
                let words = [command.get_name(), &format!("--{flag}=team/db@sha256:abc")];
                let parsed = command.clone().try_get_matches_from(words);
                assert!(parsed.is_err_and(|error| error.to_string().contains("digest")), "{words:?}");
            }
        }
    }

    #[test]
    fn a_stateful_set_may_have_the_name_of_an_action() {
        for (line, command) in [
            ("migrate undo --image postgres:17", "Migrate"),
            ("migrate undo -n shop --wait 5m --execute -f -", "Migrate"),
            ("migrate -n shop undo --image postgres:17", "Migrate"),
            ("restore dump undo --yes --replace --backup latest", "Restore"),
            ("migrate undo -n shop undo --context other", "Exchange"),
            ("restore discard undo --yes", "Exchange"),
        ] {
            let words: Vec<OsString> = ["guardian"].into_iter().chain(line.split(' ')).map(OsString::from).collect();
            let parsed = Cli::from_words("guardian", &words).unwrap();
            let shown = format!("{:?}", parsed.command);
            assert!(shown.starts_with(command) && shown.contains(r#"set: "undo""#), "{line}: {shown}");
            assert_eq!(format!("{:?}", parsed.cluster).contains("other"), line.contains("other"));
        }
    }

    /// clap would give both the same value.
    #[test]
    fn no_argument_of_a_subcommand_has_the_id_of_a_global_one() {
        let cli = Cli::command();
        let global: Vec<_> = cli.get_arguments().filter(|arg| arg.is_global_set()).map(clap::Arg::get_id).collect();
        assert!(!global.is_empty());
        for command in cli.get_subcommands() {
            let shared: Vec<_> = command.get_arguments().map(clap::Arg::get_id).filter(|id| global.contains(id)).collect();
            assert!(shared.is_empty(), "{}: {shared:?}", command.get_name());
        }
    }
}
