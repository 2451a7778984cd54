//! `guardian backup prove`: restores the latest backup or snapshot into an isolated copy, and verifies it.

use std::sync::Arc;
use std::time::Duration;

use guardian_core::policy::Policy;
use serde_json::Value;

use super::database::{Database, LOAD, Target, VERIFY};
use super::job::{self, BACKUP, Job, PROOF};
use super::place::Place;
use super::restic::{self, Backup};
use super::{live, load, source, unreachable};
use crate::cli::connection::Connection;
use crate::cli::failure::Failure;
use crate::cli::process;
use crate::cli::restore::{self, FromSnapshot};

/// Prove now that the latest backup or snapshot restores
///
/// Starts an isolated copy of the StatefulSet, loads the latest backup, runs the policy's task `verify`, records the result for `guardian status`, and
/// deletes the copy. An empty, old or damaged backup fails the proof.
///
/// The output of `guardian backup schedule` must have been applied, because it prepares the place for the copy.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    proof: Proof,
    #[command(flatten)]
    job: Job,
}

// The flags that `schedule` passes on.
#[derive(Debug, clap::Args)]
pub(super) struct Proof {
    /// Prove the latest volume snapshot instead of a backup
    #[arg(long)]
    pub(super) snapshots: bool,
    /// Fail the proof if the backup is older (default: if its schedule has been due twice since, or 48h without a schedule)
    #[arg(long, value_name = "DURATION", value_parser = job::duration)]
    max_age: Option<Duration>,
    /// After a successful proof, delete the backups that are this many days older than the proven one (default: keep all)
    #[arg(long, value_name = "N", conflicts_with = "snapshots", value_parser = clap::value_parser!(u16).range(1..))]
    keep_days: Option<u16>,
    /// Start the copy even if it can reach the original, as in a cluster that does not enforce NetworkPolicies
    #[arg(long)]
    skip_isolation_test: bool,
    /// Beginning of the names of the CronJobs and of the copy's namespace (default: NAMESPACE-SET)
    #[arg(long, value_parser = restore::name)]
    pub(super) name: Option<String>,
    /// The guardian's image (default: that of the installation)
    #[arg(long)]
    pub(super) image: Option<String>,
}

impl Proof {
    /// The flags of this proof for a CronJob, which may not read the installation's image.
    pub(super) fn flags(&self, image: &str) -> Vec<String> {
        let flags = [
            self.snapshots.then(|| "--snapshots".to_owned()),
            self.max_age.map(|age| format!("--max-age={}s", age.as_secs())),
            self.keep_days.map(|days| format!("--keep-days={days}")),
            self.name.as_ref().map(|name| format!("--name={name}")),
            Some(if self.skip_isolation_test { "--skip-isolation-test".to_owned() } else { format!("--image={image}") }),
        ];
        flags.into_iter().flatten().collect()
    }

    pub(super) fn place<'d>(&self, database: &'d Database) -> Place<'d> {
        if self.snapshots { Place::for_snapshots(database) } else { Place::for_backups(database, self.name.as_ref()) }
    }
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    args.target.open(connection, async |database| {
        let place = args.proof.place(database);
        let mut proven = None;
        let work = async {
            if args.proof.snapshots {
                return args.prove_snapshot(&place).await;
            }
            let (backup, summary) = args.prove_backup(&place).await?;
            Ok(format!("{} restores: {summary}", proven.insert(backup)))
        };
        let ended = args.job.run(database, PROOF, work).await;
        ended.and(place.remove().await)?;
        match proven.zip(args.proof.keep_days) {
            Some((proven, days)) => prune(database, &proven, days).await,
            None => Ok(()),
        }
    })
}

impl Args {
    /// Returns the backup, and the output of `verify`.
    async fn prove_backup(&self, place: &Place<'_>) -> Result<(Backup, String), Failure> {
        let database = place.original;
        let policy = database.policy_with(&[LOAD, VERIFY]).await?;
        let backup = source::backups(database).await?.pop();
        let backup =
            backup.ok_or_else(|| format!("no backup of {} has been stored since it was installed", database.full_name()))?;
        let state = database.ledger().await?.state;
        source::check_age(&backup.to_string(), backup.time, self.proof.max_age, state.backups.get(BACKUP), process::now())?;
        let copy = self.install(place, &policy, live::empty_copy(database, &place.namespace).await?).await?;
        let summary = load::load(&copy, &*copy.policy_with(&[]).await?, &backup).await;
        let summary = summary.map_err(|error| format!("{backup} is not proven: {error}"))?;
        Ok((backup, summary))
    }

    async fn prove_snapshot(&self, place: &Place<'_>) -> Result<String, Failure> {
        let database = place.original;
        let (policy, state) = (policy_for_snapshots(database).await?, database.ledger().await?.state);
        let (time, from) = source::snapshot(database).await?;
        let schedules = policy.tasks.iter().filter(|(_, task)| task.snapshot).filter_map(|(name, _)| state.ticks.get(name));
        let snapshot = format!("snapshot {from}");
        source::check_age(&snapshot, time, self.proof.max_age, schedules, process::now())?;
        let wanted = FromSnapshot { set: database.name().to_owned(), from, to: place.set.clone() };
        let objects = live::copy_beside(database, &wanted).await?;
        let copy = self.install(place, &policy, objects).await?;
        let summary = load::verify(&copy, &*copy.policy_with(&[]).await?).await;
        Ok(format!("{snapshot} restores: {}", summary.map_err(|error| format!("{snapshot} is not proven: {error}"))?))
    }

    async fn install(&self, place: &Place<'_>, policy: &Policy, mut objects: Vec<Value>) -> Result<Database, Failure> {
        if !self.proof.skip_isolation_test {
            let image = place.original.image(self.proof.image.as_ref()).await?;
            unreachable::add(&unreachable::container(place.original, &image).await?, policy, &mut objects)?;
        }
        place.install(objects, self.job.timeout).await
    }
}

/// The policy of a StatefulSet whose snapshots can be proven.
pub(super) async fn policy_for_snapshots(database: &Database) -> Result<Arc<Policy>, Failure> {
    let policy = database.policy_with(&[VERIFY]).await?;
    if policy.hooks.bootstrap.is_some() || policy.hooks.join.is_some() {
        let why = "has a `bootstrap` or `join` hook, so a copy of a snapshot would wait for `guardian adopt`";
        return Err(format!("policy {} {why}: make and prove backups instead", policy.name).into());
    }
    live::check_copy_beside(database).await?;
    Ok(policy)
}

async fn prune(database: &Database, proven: &Backup, days: u16) -> Result<(), Failure> {
    let backups = source::backups(database).await?;
    let expired = source::expired(&backups, proven, days);
    if !expired.is_empty() {
        restic::delete(&expired).await?;
        expired.iter().for_each(|backup| anstream::println!("deleted {backup}"));
    }
    Ok(())
}
