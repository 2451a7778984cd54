//! `guardian restore job`: the command of the Jobs that restore a database whose policy declares its backups.

use std::time::Duration;

use guardian_backup::choice;
use guardian_backup::exchange::VolumeChoices;
use guardian_backup::stored::Hosts;

use super::time::until;
use crate::cli::flags::target::{Target, WithoutVolumes};
use crate::ops::backup::postgres::restore::{Request, Until};
use crate::ops::backup::postgres::source::Source;
use crate::ops::backup::restic::Restic;
use crate::ops::exchange::dump::{self, Plan};
use crate::ops::exchange::empty_database;
use crate::ops::exchange::restore::{self, Replacement};
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::runner::Runner;
use crate::plumbing::set::Set;
use crate::plumbing::wait::{Found, Wait};

/// The flags that messages name, each with the variable that a user of the Job has in its place.
const VARIABLES: [(&str, &str); 3] =
    [("--backup ID", "BACKUP=ID"), ("with --to-time", "with TO_TIME"), ("--accept-data-loss", "ACCEPT_DATA_LOSS=true")];

/// Restore in place of the present files, which are set aside. Without a backup or a moment, list what can be restored
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    #[command(flatten)]
    target: Target,
    /// The dump to load: `latest`, or its ID
    #[arg(long, env = "BACKUP", conflicts_with = "to_time")]
    backup: Option<String>,
    /// The moment to which PostgreSQL returns, or `latest`
    #[arg(long, env = "TO_TIME", value_parser = until)]
    to_time: Option<Until>,
    /// Load the dump although a member still runs, which has newer data
    #[arg(long, env = "ACCEPT_DATA_LOSS")]
    accept_data_loss: bool,
    /// Restore the newest backup, but only if the database waits without data
    #[arg(long)]
    if_empty: bool,
    /// A further volume of the pods whose files are all the database's
    #[arg(long = "data-volume", value_name = "NAME")]
    data_volumes: Vec<String>,
    #[command(flatten)]
    without: WithoutVolumes,
}

impl Args {
    pub(super) fn run(&self, connection: &Connection) -> Result<(), Failure> {
        let volumes = VolumeChoices { data: &self.data_volumes, without: &self.without.volumes };
        let result = self.target.open(connection, async |set| match (&self.backup, self.to_time) {
            _ if self.if_empty => Box::pin(empty_database::restore(&set, volumes)).await,
            (Some(backup), _) => {
                let request = dump::Request { backup, of: None, volumes, accepts_loss: self.accept_data_loss };
                between_dumps(&set, async || load(set.clone(), &request).await).await
            }
            (None, Some(until)) => between_dumps(&set, async || replay(&set, until).await).await,
            (None, None) => list(&set).await,
        });
        let result =
            result.map_err(|error| VARIABLES.iter().fold(error.to_string(), |text, (flag, name)| text.replace(flag, name)))?;
        result.lines().for_each(|line| anstream::println!("{}", printable(line)));
        Ok(())
    }
}

async fn load(set: Set, request: &dump::Request<'_>) -> Result<String, Failure> {
    if let Some(result) = dump::repeat(&set, request).await? {
        return Ok(result);
    }
    let plan = Plan::of(&Runner::of(set).await?, request).await?;
    plan.description.iter().for_each(|line| say!("{line}"));
    plan.run().await
}

async fn replay(set: &Set, until: Until) -> Result<String, Failure> {
    let source = Source { cluster: &set.cluster, namespace: &set.namespace, set: set.name(), of: None, installation: "" };
    let request = Request { source, until, keeps_subscriptions: false, ignores_failed_proofs: false };
    if let Some(result) = restore::repeat(&request).await? {
        return Ok(result);
    }
    let replacement = Replacement::plan(&request).await?;
    replacement.description().iter().for_each(|line| say!("{line}"));
    replacement.run().await
}

/// The scheduler starts dumps by itself, so a Job waits where a command would refuse. A dump can also begin while a restore is planned.
async fn between_dumps(set: &Set, restore: impl AsyncFn() -> Result<String, Failure>) -> Result<String, Failure> {
    let running_dump = async || Ok::<_, Failure>(set.ledger().await?.state.running_dump().map(|dump| dump.pod.clone()));
    let attempt = async || {
        if let Some(pod) = running_dump().await? {
            return Ok(Found::Pending(format!("a dump is running in pod {pod}")));
        }
        match Box::pin(restore()).await {
            Err(_) if running_dump().await?.is_some() => Ok(Found::Pending("a dump has begun".to_owned())),
            ended => ended.map(Found::Done),
        }
    };
    Wait::within(Duration::from_hours(1)).poll(|why| say!("Waiting: {why}."), attempt).await?.or_fail(|why| why)
}

async fn list(set: &Set) -> Result<String, Failure> {
    let restic = Restic::default();
    let dumps = choice::offer(&restic.list(&Hosts::of(&set.full_name())).await?);
    let windows = restic.archive(&set.full_name()).await?.with_rescued_logs().window_lines();
    let or_none = |lines: String| if lines.is_empty() { " none".to_owned() } else { lines };
    Ok(format!("The newest dumps, for BACKUP:{}\nThe moments, for TO_TIME:{}", or_none(dumps), or_none(windows)))
}
