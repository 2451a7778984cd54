//! A restore of a dump that sets the present files aside. It needs no running server, so it also works for a damaged database.
//!
//! | module | what |
//! |---|---|
//! | `plan` | what is checked before any pod stops |
//! | `fill` | the hidden server that loads the dump, and the checks of the restored pods |

mod fill;
mod plan;

use guardian_backup::choice::LATEST;
use guardian_backup::exchange::VolumeChoices;
use guardian_ledger::Exchange;
pub(crate) use plan::Plan;

use super::{Driver, PATIENCE, deadline, record};
use crate::ops::backup::restore::{self, Chosen, Scope};
use crate::plumbing::failure::Failure;
use crate::plumbing::runner::Runner;
use crate::plumbing::set::Set;

/// What a user has asked for. The flags of `guardian restore dump` describe it.
pub(crate) struct Request<'a> {
    pub(crate) backup: &'a str,
    pub(crate) of: Option<&'a str>,
    pub(crate) volumes: VolumeChoices<'a>,
    pub(crate) accepts_loss: bool,
}

/// Finds a backup for the StatefulSet of this runner.
async fn choose(runner: &Runner, id: &str, of: Option<&str>) -> Result<Chosen, Failure> {
    let scope = Scope { database: None, replaces: true };
    restore::Request { id: id.to_owned(), of: of.map(str::to_owned), scope, is_into_copy: false }.choose(runner).await
}

/// Finds the backup with which a restore has begun. It fails if this process cannot read the repository.
pub(crate) async fn find_backup(set: Set, exchange: &Exchange) -> Result<Chosen, Failure> {
    let (backup, replay) = exchange.backup.as_ref().zip(exchange.replay.as_ref()).ok_or("this is no restore of a dump")?;
    let chosen = choose(&Runner::of(set).await?, &backup.id, replay.of.as_deref()).await;
    chosen
        .map_err(|error| format!("{error}\nTo go on in a Job, repeat `guardian restore dump` with its flags and --secret").into())
}

/// Goes on with the restore of this backup, if one has not ended.
pub(crate) async fn repeat(set: &Set, request: &Request<'_>) -> Result<Option<String>, Failure> {
    let Set { cluster, namespace, .. } = set;
    let id = if request.backup == LATEST { "" } else { request.backup };
    let is_same = |open: &Exchange| open.restores_dump(id, request.of);
    let Some(open) = record::find(cluster, namespace, set.name()).await?.pop().filter(is_same) else { return Ok(None) };
    say!("Going on with the {}.", open.noun());
    let mut driver = Driver::take_over(cluster, namespace, Exchange { until: deadline(PATIENCE), failure: None, ..open }).await?;
    resume(&mut driver).await.map(Some)
}

/// Continues or undoes a restore.
pub(crate) async fn resume(driver: &mut Driver) -> Result<String, Failure> {
    driver.run(&fill::Loading(None)).await
}
