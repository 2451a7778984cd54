//! Which archive and which moment a user means.

use std::collections::BTreeSet;
use std::time::Duration;

use guardian_backup::postgres::Archive;
use guardian_backup::postgres::transactions::whole_id;
use guardian_backup::postgres::wal::{Event, Record};
use guardian_objects::StatefulSet;
use jiff::{SignedDuration, Timestamp};
use tokio_util::sync::CancellationToken;

use super::repository::{InRestic, Repository, find_in_log};
use super::{rescue, store};
use crate::ops::backup::damage;
use crate::ops::backup::step::Settings;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::set::Set;

/// A restore has no time limit of its own.
pub(crate) const LONGEST: Duration = Duration::from_hours(30 * 24);

/// A StatefulSet, which need not exist, and the archive that a user has named for it.
#[derive(Clone, Copy)]
pub(crate) struct Source<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) namespace: &'a str,
    pub(crate) set: &'a str,
    /// `NAMESPACE/SET` of the archive, if that is another StatefulSet.
    pub(crate) of: Option<&'a str>,
    /// The beginning of the UID of the StatefulSet that has stored it, or empty.
    pub(crate) installation: &'a str,
}

impl Source<'_> {
    pub(crate) fn repository(&self, stop: &CancellationToken) -> InRestic {
        InRestic::new(self.of.map_or_else(|| format!("{}/{}", self.namespace, self.set), str::to_owned), stop)
    }

    pub(super) async fn find_set(&self) -> Result<Option<Set>, Failure> {
        match self.cluster.read::<StatefulSet>(self.namespace, self.set).await? {
            Some(_) => Set::open(self.cluster, self.namespace, self.set).await.map(Some),
            None => Ok(None),
        }
    }

    /// The StatefulSet that adds to the archive, if it exists.
    pub(super) async fn original(&self, repository: &InRestic) -> Result<Option<Set>, Failure> {
        let (namespace, set) = repository.of.split_once('/').unwrap_or((self.namespace, self.set));
        Ok(Source { namespace, set, ..*self }.find_set().await?.filter(|set| set.uid().starts_with(self.installation)))
    }

    /// Lists the archive. If that ends before this moment and its database still exists, the newest log is stored first.
    pub(crate) async fn archive_until(&self, repository: &InRestic, moment: Timestamp) -> Result<Archive, Failure> {
        let (archive, lack) = self.completed(repository, moment).await?;
        if let Some(error) = lack {
            say!("Warning: {error}\nThe newest writes may be only on the database's volumes, so keep those.");
        }
        Ok(archive)
    }

    /// Like [`Self::archive_until`], but it returns why the newest log may be missing.
    pub(super) async fn completed(
        &self,
        repository: &InRestic,
        moment: Timestamp,
    ) -> Result<(Archive, Option<Failure>), Failure> {
        let archive = repository.archive().await?.with_rescued_logs();
        let original = match self.original(repository).await {
            Ok(original) => original,
            Err(error) => {
                let lack =
                    format!("only the log that is stored already can be used, because {} cannot be read: {error}", repository.of);
                if moment == Timestamp::MAX {
                    return Ok((archive, Some(lack.into())));
                }
                say!("Note: {lack}");
                None
            }
        };
        let Some(set) = original.filter(|set| archive.ends_before(set.uid(), moment)) else {
            return Ok((archive, None));
        };
        say!("Storing the newest log of {} first.", set.full_name());
        let mut stored = Box::pin(store::log(&set, &Settings::within(LONGEST))).await.map(drop);
        if let Err(error) = &stored {
            say!("The log is read from the volumes, because the server has not given it: {error}");
            repository.restic.share_damage(&set).await?;
            stored = Box::pin(rescue::from_volumes(&set, repository)).await;
        }
        Ok((repository.archive().await?.with_rescued_logs(), stored.err()))
    }

    /// Has `guardian status` report it if a command has failed for a damaged repository.
    pub(crate) async fn report_damage(&self, error: &Failure) {
        if damage::has_caused(error)
            && let Ok(Some(set)) = self.original(&self.repository(&CancellationToken::new())).await
        {
            drop(set.note(|ledger| ledger.state.note_damage(now())).await);
        }
    }
}

/// The last moment before a transaction has committed.
pub(super) async fn moment_before(
    repository: &impl Repository,
    archive: &Archive,
    installation: &str,
    id: u64,
) -> Result<Timestamp, Failure> {
    let mut moments = BTreeSet::new();
    for log in archive.log_from_transaction(installation, id) {
        let commit = |record: Record| match record.event {
            Event::Committed(commit) if whole_id(commit.id, log.transaction) == id => Some(commit.time),
            _ => None,
        };
        moments.extend(
            find_in_log(repository, &log, commit).await?.and_then(|time| time.checked_sub(SignedDuration::from_micros(1)).ok()),
        );
    }
    match Vec::from_iter(moments).as_slice() {
        [moment] => Ok(*moment),
        [] => Err(format!("the archive has no commit of transaction {id}: `guardian backup transactions` lists some").into()),
        several => {
            let times = Vec::from_iter(several.iter().map(Timestamp::to_string)).join(", ");
            Err(format!(
                "several transactions in the archive have the ID {id}. Name the moment before one with --to-time: {times}"
            )
            .into())
        }
    }
}
