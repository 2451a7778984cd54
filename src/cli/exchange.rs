//! `guardian exchange`: continues or undoes a migration or a restore that replaces the data, and deletes the files that it has set aside.

use std::time::Duration;

use guardian_core::ledger::{Exchange, ExchangeStage, Toward};

use super::flags::duration;
use super::flags::schedule::moved;
use super::flags::target::Target;
use super::output::confirm::confirm;
use crate::ops::backup::postgres::replace;
use crate::ops::cluster::Cluster;
use crate::ops::connection::Connection;
use crate::ops::exchange::{Driver, begin, deadline, files, record};
use crate::ops::failure::Failure;
use crate::ops::migrate;

/// Continue or undo a migration or a restore with --replace, or delete the old files
///
/// `migrate --execute` and `restore --to-time --replace` exchange the data of a running database, and keep its old files on the volumes.
/// `guardian status` shows how far they have come, and which of these actions applies. A command that still runs ends when another
/// one takes over.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian exchange continue -n shop postgres
  guardian exchange undo -n shop postgres
  guardian exchange discard -n shop postgres")]
pub(super) struct Args {
    /// What to do
    #[arg(value_enum)]
    action: Action,
    #[command(flatten)]
    target: Target,
    /// How long to wait until you have applied the release of a migration, or rolled it back
    #[arg(long, value_name = "DURATION", value_parser = duration(24), default_value = "30m")]
    wait: Duration,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Action {
    /// Go on after the command was killed, or has failed
    Continue,
    /// Return to the old files. After a migration, roll the release back when the command asks you to
    Undo,
    /// Delete the files that are set aside, and the PVCs that only they have used
    Discard,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    connection.run(async |cluster| {
        let (namespace, set) = (&cluster.namespace_or_default(args.target.namespace.as_deref()), &args.target.set);
        let all = record::find(&cluster, namespace, set).await?;
        let last = all
            .last()
            .ok_or_else(|| format!("StatefulSet {set} in {namespace} has no migration or restore that has set files aside"))?;
        let next = match args.action {
            Action::Discard => return Box::pin(args.discard(&cluster, namespace, &all)).await,
            Action::Continue => Exchange { until: deadline(args.wait), failure: None, ..last.clone() },
            Action::Undo => args.undoing(&cluster, namespace, last).await?,
        };
        if next.replay.is_some() && next.toward == Toward::New && next.stage < ExchangeStage::Swapping {
            Box::pin(replace::require_archive(&cluster, namespace, &next)).await?;
        }
        let mut driver = Driver::take_over(&cluster, namespace, next).await?;
        if driver.exchange.replay.is_some() {
            anstream::println!("{}", Box::pin(replace::resume(driver)).await?);
        } else {
            anstream::println!("{}", Box::pin(migrate::resume(&mut driver)).await?);
            moved::follow(&cluster, namespace, &driver.exchange).await;
        }
        Ok(())
    })
}

impl Args {
    async fn undoing(&self, cluster: &Cluster, namespace: &str, exchange: &Exchange) -> Result<Exchange, Failure> {
        let undoing = begin::undoing(cluster, namespace, exchange, self.wait).await?;
        if let Some(opened) = exchange.opened.filter(|_| exchange.toward == Toward::New) {
            let what = format!(
                "The old files lack every write since {opened:.0}. The present files are set aside in their turn, and no command returns to them."
            );
            if self.yes {
                say!("{what}");
            } else {
                confirm(cluster, &format!("the database would lose every write since {opened:.0}"), &[], &what)?;
            }
        }
        Ok(undoing)
    }

    async fn discard(&self, cluster: &Cluster, namespace: &str, all: &[Exchange]) -> Result<(), Failure> {
        if let Some(open) = all.iter().find(|exchange| exchange.is_open()) {
            return Err(format!("nothing was deleted, because {}: {}", open.progress(), open.advice(namespace)).into());
        }
        for exchange in all {
            let claims = files::unused_claims(cluster, namespace, exchange).await?;
            let mut lines = vec![format!("Note that {}.", exchange.progress())];
            let places = exchange.new.claims.iter().filter(|claim| !claims.contains(claim));
            lines.extend(
                places.map(|claim| format!("The folder .guardian-exchange/{} on the PVC {claim} will be deleted.", exchange.id)),
            );
            lines.extend(claims.iter().map(|claim| format!("The PVC {claim} will be deleted.")));
            if exchange.toward == Toward::Old || exchange.replay.is_some() {
                lines.push("Those files have writes that the running database lacks.".to_owned());
            }
            if self.yes {
                lines.iter().for_each(|line| say!("{line}"));
            } else {
                confirm(cluster, "`discard` deletes data", &lines, "These files are deleted for good.")?;
            }
            Driver::take_over(cluster, namespace, exchange.clone()).await?.discard(&claims).await?;
            anstream::println!("The {} files of the {} are deleted.", exchange.toward.other().as_str(), exchange.noun());
        }
        Ok(())
    }
}
