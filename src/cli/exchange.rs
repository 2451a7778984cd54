//! The actions `continue`, `undo` and `discard` of `guardian migrate` and `guardian restore`.

use std::time::Duration;

use clap::{ArgMatches, Args as _, FromArgMatches as _, ValueEnum};
use guardian_backup::exchange;
use guardian_ledger::{Exchange, ExchangeKind, ExchangeStage, SideName};

use super::flags::duration;
use super::flags::schedule::moved;
use super::flags::target::Target;
use super::output::confirm::confirm;
use crate::ops::exchange::{Driver, begin, deadline, dump, migration, record, restore};
use crate::plumbing::cluster::Cluster;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::set::Set;

const KINDS: [ExchangeKind; 2] = [ExchangeKind::Migration, ExchangeKind::Restore];

#[derive(Debug)]
pub(super) struct Args {
    kind: ExchangeKind,
    action: Action,
    flags: Flags,
}

#[derive(Debug, clap::Args)]
struct Flags {
    #[command(flatten)]
    target: Target,
    /// How long to wait until you have applied the release of a migration, or rolled it back
    #[arg(long, value_name = "DURATION", value_parser = duration(24), default_value = "30m")]
    wait: Duration,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Action {
    /// Go on after the command was killed, or has failed. A command that still runs ends
    Continue,
    /// Return to the old files. After a migration, roll the release back when the command asks you to
    Undo,
    /// Delete the files that are set aside, and the PVCs that only they have used
    Discard,
}

/// Gives `migrate` and `restore` a subcommand for each action.
pub(super) fn with_actions(guardian: clap::Command) -> clap::Command {
    let add = |command: clap::Command| {
        let actions = ["continue", "undo", "discard"].map(|name| {
            let help = Action::from_str(name, false).ok().and_then(|action| action.to_possible_value()?.get_help().cloned());
            let example = format!("Examples:\n  guardian {} {name} -n shop postgres", command.get_name());
            Flags::augment_args(clap::Command::new(name)).about(help.unwrap_or_default()).after_help(example)
        });
        command.subcommands(actions).args_conflicts_with_subcommands(true).disable_help_subcommand(true)
    };
    KINDS.into_iter().fold(guardian, |guardian, kind| guardian.mut_subcommand(kind.command(), add))
}

impl Args {
    /// Reads a command line that has one of those subcommands.
    pub(super) fn of_action(guardian: &ArgMatches) -> Option<Self> {
        let (command, matches) = guardian.subcommand()?;
        let kind = KINDS.into_iter().find(|kind| kind.command() == command)?;
        let (action, flags) = matches.subcommand()?;
        Some(Self { kind, action: Action::from_str(action, false).ok()?, flags: Flags::from_arg_matches(flags).ok()? })
    }
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    let Args { action, flags, kind } = args;
    connection.run_with_controller(async |cluster| {
        let namespace = &cluster.namespace_or_default(flags.target.namespace.as_deref());
        let set = &flags.target.set;
        let all = record::find(&cluster, namespace, set).await?;
        let last = all
            .last()
            .ok_or_else(|| format!("StatefulSet {set} in {namespace} has no migration or restore that has set files aside"))?;
        let mut driver = match action {
            Action::Discard => {
                return Box::pin(flags.discard(&cluster, namespace, exchange::to_discard(&all, *kind, namespace)?)).await;
            }
            _ if *kind != last.kind() => {
                return Err(format!("nothing was changed, because {}: {}", last.progress(), last.advice(namespace)).into());
            }
            Action::Continue => Box::pin(flags.take_over(&cluster, namespace, last)).await?,
            Action::Undo => Box::pin(flags.turn_back(&cluster, namespace, last)).await?,
        };
        let result = match last.kind() {
            ExchangeKind::Migration => Box::pin(migration::resume(&mut driver)).await?,
            ExchangeKind::Restore if last.backup.is_some() => Box::pin(dump::resume(&mut driver)).await?,
            ExchangeKind::Restore => Box::pin(restore::resume(&mut driver)).await?,
        };
        anstream::println!("{result}");
        Box::pin(moved::follow(&driver)).await;
        Ok(())
    })
}

impl Flags {
    async fn take_over(&self, cluster: &Cluster, namespace: &str, exchange: &Exchange) -> Result<Driver, Failure> {
        if exchange.kind() == ExchangeKind::Restore
            && exchange.target == SideName::New
            && exchange.stage < ExchangeStage::Swapping
        {
            match exchange.backup {
                Some(_) => drop(dump::find_backup(Set::open(cluster, namespace, exchange.new.primary()).await?, exchange).await?),
                None => restore::require_archive(cluster, namespace, exchange).await?,
            }
        }
        Driver::take_over(cluster, namespace, Exchange { until: deadline(self.wait), failure: None, ..exchange.clone() }).await
    }

    async fn turn_back(&self, cluster: &Cluster, namespace: &str, exchange: &Exchange) -> Result<Driver, Failure> {
        // What cannot be undone is refused before the question.
        exchange::undone(exchange, now())?;
        if !exchange.is_open()
            && let Ok(set) = Set::open(cluster, namespace, &self.target.set).await
        {
            begin::look_ahead(&set).await?;
        }
        if let Some(opened) = exchange.opened.filter(|_| exchange.target == SideName::New) {
            let what = format!(
                "The old files lack every write since {opened:.0}. The present files are set aside in their turn, and no command returns to them."
            );
            if self.yes {
                say!("{what}");
            } else {
                confirm(cluster, &format!("the database would lose every write since {opened:.0}"), &[], &what)?;
            }
        }
        let mut driver = Driver::take_over(cluster, namespace, exchange.clone()).await?;
        driver.turn_back(self.wait).await?;
        Ok(driver)
    }

    async fn discard(&self, cluster: &Cluster, namespace: &str, exchanges: Vec<&Exchange>) -> Result<(), Failure> {
        let ask = |lines: &[String]| {
            lines.iter().for_each(|line| say!("{line}"));
            if self.yes { Ok(()) } else { confirm(cluster, "`discard` deletes data", &[], "These files are deleted for good.") }
        };
        if exchanges.len() > 1 {
            say!("This deletes {} sets of files, and asks for each one unless you add --yes:", exchanges.len());
            exchanges.iter().for_each(|exchange| say!("  {}", exchange.progress()));
        }
        for exchange in exchanges {
            Driver::take_over(cluster, namespace, exchange.clone()).await?.discard(ask).await?;
            anstream::println!("The {} files of the {} are deleted.", exchange.target.other().as_str(), exchange.noun());
        }
        Ok(())
    }
}
