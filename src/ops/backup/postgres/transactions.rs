//! Lists the transactions of a period that may have been an accident.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use guardian_backup::postgres::transactions::{Catalogue, Finder, Transaction, UNSEEN};
use guardian_backup::postgres::{Archive, Facts};
use guardian_backup::stored::NOTE_FILE;
use jiff::Timestamp;
use serde::Serialize;

use super::repository::{InRestic, Repository, find_in_log};
use super::server::{InPod, Server as _, Step};
use super::source::{LONGEST, Source};
use crate::ops::backup::step::{interruptible, unless_stopped};
use crate::plumbing::failure::Failure;
use crate::plumbing::runner::Runner;

/// The transactions by their time, and sentences about what is not among them.
#[derive(Serialize)]
pub(crate) struct Listing {
    pub(crate) transactions: Vec<Transaction>,
    pub(crate) notes: Vec<String>,
}

/// `limit` counts for each kind of transaction.
pub(crate) async fn list(source: Source<'_>, period: RangeInclusive<Timestamp>, limit: usize) -> Result<Listing, Failure> {
    let listed = interruptible("search", LONGEST, async |stop| {
        let repository = source.repository(stop);
        let archive = source.archive_until(&repository, *period.end()).await?;
        let present = unless_stopped(stop, present_names(source, &repository)).await.ok();
        find(&repository, (&archive, source.installation), &period, limit, present.as_ref()).await
    });
    let listed = listed.await;
    if let Err(error) = &listed {
        source.report_damage(error).await;
    }
    listed
}

/// The tables that were created since the last base backup have their names only in the running server.
async fn present_names(source: Source<'_>, repository: &InRestic) -> Result<Facts, Failure> {
    let runner = Runner::of(source.original(repository).await?.ok_or("the database is gone")?).await?;
    InPod::primary(&runner).await?.ask(Step::new("catalogue")).await
}

pub(super) async fn find(
    repository: &impl Repository,
    (archive, installation): (&Archive, &str),
    period: &RangeInclusive<Timestamp>,
    limit: usize,
    present: Option<&Facts>,
) -> Result<Listing, Failure> {
    let (log, mut all) = (archive.log_of_period(installation, period), Vec::new());
    if log.is_empty() {
        return Err("the repository has no log of that period: `guardian backup list` shows what it has".into());
    }
    let mut notes = Vec::new();
    for history in BTreeSet::from_iter(log.iter().map(|stretch| &stretch.history)) {
        let mut catalogue = Catalogue::default();
        for id in archive.catalogues(history, period) {
            let mut text = Vec::new();
            repository.read(id, NOTE_FILE, &mut text, repository.stop()).await?;
            catalogue.add(&Facts(String::from_utf8_lossy(&text).into_owned()));
        }
        present
            .filter(|facts| facts.get("identity").as_ref() == Ok(&history.identity))
            .into_iter()
            .for_each(|facts| catalogue.add(facts));
        let mut finder = Finder::new(&catalogue, period.clone(), limit);
        for stretch in log.iter().filter(|stretch| stretch.history == *history) {
            finder.begin_anew();
            let take = |record| {
                finder.take(record, stretch.transaction);
                None::<()>
            };
            find_in_log(repository, stretch, take).await?;
        }
        let (found, omitted) = finder.found();
        notes.extend(omitted);
        all.extend(found);
    }
    all.sort_by_key(|transaction| transaction.time);
    notes.extend(archive.gaps_in(installation, period));
    notes.push(UNSEEN.to_owned());
    Ok(Listing { transactions: all, notes })
}
