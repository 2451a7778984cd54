//! Keeps point-in-time recovery going when a database gets other data. The data is safe either way, so a failure is only a warning.

use std::env;
use std::time::Duration;

use guardian_backup::rescheduling;
use guardian_ledger::SideName;

use super::Driver;
use crate::ops::backup::postgres::source::LONGEST;
use crate::ops::backup::postgres::store;
use crate::ops::backup::step::Settings;
use crate::ops::backup::{remote, schedule};
use crate::plumbing::failure::Failure;
use crate::plumbing::set::Set;
use crate::plumbing::wait::Wait;

/// How long the controller may take to label a primary that has started.
const LABELLING: Wait = Wait::within(Duration::from_mins(10));

/// A subcommand of `guardian backup`.
#[derive(Clone, Copy)]
enum Step {
    Log,
    Base,
}

/// Stores the newest log of the data that an undo is about to set aside.
pub(super) async fn store_newest_log(driver: &Driver) {
    let set = driver.exchange.new.primary();
    if is_archived(driver, set).await {
        say!("Storing the newest log first, so that the writes until now can be restored.");
        if let Err(error) = Box::pin(run(driver, set, Step::Log)).await {
            say!("Warning: the newest writes will be only in the files that are set aside: {error}");
        }
    }
}

/// Makes a base backup of the data that has just been opened. A StatefulSet with another name first needs its CronJobs.
pub(super) async fn resume(driver: &Driver) {
    if driver.exchange.old.primary() == driver.exchange.new.primary() {
        make_base(driver).await;
    }
}

/// Makes a base backup if the former data was archived.
pub(crate) async fn make_base(driver: &Driver) {
    let exchange = &driver.exchange;
    let replay = exchange.replay.as_ref().filter(|_| exchange.backup.is_none());
    let is_from_own_archive = exchange.target == SideName::New && replay.is_some_and(|replay| replay.of.is_none());
    let former = exchange.side(exchange.target.other()).primary();
    if exchange.opened.is_some() && (is_from_own_archive || is_archived(driver, former).await) {
        say!("Making a base backup, so that new writes can be restored.");
        if let Err(error) = Box::pin(base_of_new_primary(driver, exchange.side(exchange.target).primary())).await {
            say!(
                "Warning: {error}\nThe CronJob for base backups makes one at its next run. Until then, new writes cannot be restored."
            );
        }
    }
}

/// A backup finds the primary by its label, which a pod gets only after its server has started. If that never comes, the backup says so.
async fn base_of_new_primary(driver: &Driver, name: &str) -> Result<(), Failure> {
    let set = Set::open(&driver.cluster, &driver.namespace, name).await?;
    let policy = set.policy(&set.observe().await?).await?;
    if policy.role.is_some() {
        LABELLING.is_met(async || Ok(!set.view().await?.labelled_primaries(&policy).is_empty())).await?;
    }
    Box::pin(run(driver, name, Step::Base)).await
}

async fn is_archived(driver: &Driver, set: &str) -> bool {
    driver.ledger_of(set).await.is_ok_and(|state| state.restorable.is_some())
}

/// Runs the CronJob of a step. Without one, it uses the repository that the variables of this process name.
async fn run(driver: &Driver, set: &str, step: Step) -> Result<(), Failure> {
    let Driver { cluster, namespace, .. } = driver;
    let subcommand = match step {
        Step::Log => "log",
        Step::Base => "base",
    };
    let cron_jobs = schedule::cron_jobs(cluster, namespace, set).await.unwrap_or_default();
    if let Some(cron_job) = cron_jobs.iter().find_map(|cron_job| rescheduling::unconditional(cron_job, subcommand)) {
        match remote::run_now(cluster, serde_json::from_value(cron_job.into_json())?, |line| say!("{line}")).await {
            Err(error) if error.code() == Some(403) => {}
            ended => return ended,
        }
    }
    let has_repository = ["RESTIC_REPOSITORY", "RESTIC_REPOSITORY_FILE"].iter().any(|name| env::var_os(name).is_some());
    let is_of_other_set = driver.exchange.replay.as_ref().is_some_and(|replay| replay.of.is_some());
    if !has_repository || is_of_other_set {
        return Err(format!("no CronJob can be started for that. Run `guardian backup {subcommand} -n {namespace} {set}`").into());
    }
    let set = Set::open(cluster, namespace, set).await?;
    let settings = Settings::within(LONGEST);
    match step {
        Step::Log => Box::pin(store::log(&set, &settings)).await.map(drop),
        Step::Base => Box::pin(store::base(&set, &settings, None)).await.map(drop),
    }
}
