//! One restore: chooses the backup, saves what it replaces, loads it, and checks the result.

use std::cell::Cell;
use std::time::Duration;

use guardian_backup::choice::{self, Wanted};
use guardian_backup::inventory::Inventory;
use guardian_backup::stored::{Backup, Hosts};
use guardian_ledger::{Fingerprint, Verdict, advice_to_set_aside};
use guardian_policy::tasks::INVENTORY;
use guardian_policy::{Policy, reason};
use tokio::io::{self, AsyncRead};

pub(crate) use super::load::Scope;
use super::load::{CrashLoop, Loader};
use super::restic::{Download, Restic};
use super::{create, damage, fingerprint, soundness, step, task};
use crate::plumbing::failure::Failure;
use crate::plumbing::ledger;
use crate::plumbing::messages::printable;
use crate::plumbing::runner::Runner;

const RESTORE: &str = "restore";
/// The tasks have their own timeouts, which end a restore sooner.
const LONGEST: Duration = Duration::from_hours(30 * 24);

/// What a user wants restored.
#[derive(Clone, Debug)]
pub(crate) struct Request {
    /// `latest`, or the beginning of an ID.
    pub(crate) id: String,
    /// `NAMESPACE/SET` of the backup, if that is another StatefulSet.
    pub(crate) of: Option<String>,
    pub(crate) scope: Scope,
    /// Whether the StatefulSet is a copy that was created for this restore, so that its data need not be backed up first.
    pub(crate) is_into_copy: bool,
}

/// A backup that has been found, with what it says about itself.
pub(crate) struct Chosen {
    pub(crate) backup: Backup,
    host: String,
    pub(crate) inventory: Inventory,
}

/// The present data that a restore would replace.
pub(crate) struct Replaced {
    /// One line about each database.
    pub(crate) lines: Vec<String>,
    inventory: Inventory,
}

impl Chosen {
    /// Reads the whole backup, and fails if it is damaged or incomplete.
    pub(crate) async fn require_sound(&self, policy: &Policy) -> Result<(), Failure> {
        say!("Reading {}, so that nothing stops if it is damaged or incomplete.", self.backup);
        let scope = Scope { database: None, replaces: true };
        step::interruptible(RESTORE, LONGEST, async |stop| {
            soundness::require_sound(&Restic::new(stop), policy, &self.backup, &self.inventory, &scope).await
        })
        .await
    }

    /// Gives the dump to `take`. It fails unless restic has read and checked all of it.
    pub(crate) async fn stream(
        &self,
        take: impl AsyncFnOnce(&mut (dyn AsyncRead + Unpin)) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let take_all = async |mut download: Download<'_>| {
            take(&mut download.data).await?;
            io::copy(&mut download.data, &mut io::sink()).await?;
            if download.is_complete.get() { Ok(()) } else { Err("restic has not read all of the backup".into()) }
        };
        step::interruptible(RESTORE, LONGEST, async |stop| Restic::new(stop).read(&self.backup, take_all).await).await
    }

    /// The present databases that this backup lacks. A backup without an inventory has to be read for that.
    pub(crate) async fn missing_databases(&self, present: &Replaced) -> Result<Vec<String>, Failure> {
        let unlisted = present.inventory.databases_missing_in(&self.inventory);
        if unlisted.is_empty() || self.inventory.is_comparable() {
            return Ok(unlisted);
        }
        say!("Reading {}, because it has no inventory that lists its databases.", self.backup);
        let contents = Box::pin(Restic::default().require_whole(&self.backup)).await?;
        Ok(contents.map(|contents| contents.missing_databases(&present.inventory)).unwrap_or_default())
    }
}

impl Request {
    /// Finds the backup. This changes nothing.
    pub(crate) async fn choose(&self, runner: &Runner) -> Result<Chosen, Failure> {
        let restic = Restic::default();
        Loader::new(runner, &restic, &self.scope)?;
        let state = runner.set.ledger().await?.state;
        state.refuse_running_load()?;
        let host = self.of.clone().unwrap_or_else(|| runner.set.full_name());
        let (backups, target) = (restic.list(&Hosts::of(&host)).await?, fingerprint(&runner.set).await?);
        let advised = state.content.last_good.as_ref();
        let wanted =
            Wanted { id: &self.id, of: &host, target: &target, replaces: self.scope.replaces || self.is_into_copy, advised };
        let backup = choice::choose(&backups, &wanted)?.clone();
        // A damaged note must not stand between a user and a sound backup.
        let inventory =
            restic.inventory(&backup).await.inspect_err(|error| say!("Warning: the inventory cannot be read: {error}"));
        let inventory = inventory.unwrap_or_default();
        self.scope.database.iter().try_for_each(|database| inventory.require(database)).map_err(|why| printable(&why))?;
        inventory.warnings.iter().for_each(|warning| say!("Warning of the backup: {}", printable(warning)));
        Ok(Chosen { backup, host, inventory })
    }

    /// What the restore would replace.
    pub(crate) async fn replaced(&self, runner: &Runner) -> Result<Replaced, Failure> {
        let Ok(command) = task::newest(&runner.policy, INVENTORY) else {
            let line = format!("all data: policy {} has no task `inventory` that could list it", runner.policy.name);
            return Ok(Replaced { lines: vec![line], inventory: Inventory::default() });
        };
        let primary = self.primary(&Loader::new(runner, &Restic::default(), &self.scope)?, runner).await?;
        let listed = task::inventory(runner, primary, &command).await;
        let all = listed.map_err(|error| self.with_way_out(runner, "the present data could not be listed", &error))?;
        let inventory = self.scope.database.iter().fold(all, |all, database| all.only(database));
        let mut lines = inventory.overview();
        if lines.is_empty() {
            lines.push(
                self.scope.database.as_ref().map_or("all data".to_owned(), |name| format!("database {name}, if it exists")),
            );
        }
        Ok(Replaced { lines: lines.iter().map(|line| printable(line)).collect(), inventory })
    }

    /// Waits for the pods, and returns the ordinal of the primary. It does not wait for a pod that keeps crashing.
    async fn primary(&self, loader: &Loader<'_>, runner: &Runner) -> Result<u32, Failure> {
        match loader.primary().await {
            Err(error) if !self.is_into_copy && error.cause::<CrashLoop>().is_some() => {
                Err(self.with_way_out(runner, "the database does not run", &error))
            }
            found => found,
        }
    }

    /// The failure of a restore that needs a healthy server, with the restore that needs none.
    fn with_way_out(&self, runner: &Runner, because: &str, error: &Failure) -> Failure {
        let of = self.of.as_ref().map(|of| format!(" --of {of}")).unwrap_or_default();
        let advice = advice_to_set_aside(&runner.set.namespace, runner.set.name(), &format!("{}{of}", self.id));
        damage::quoting(error, format!("nothing was replaced, because {because}: {error}\n{advice}"))
    }

    /// Restores the backup, and records that. Returns a sentence about the result.
    pub(crate) async fn restore(&self, runner: &Runner, chosen: Chosen) -> Result<String, Failure> {
        let (set, backup) = (&runner.set, chosen.backup.clone());
        let has_load_failed = Cell::new(false);
        let ended = step::interruptible(RESTORE, LONGEST, async |stop| {
            self.carry_out(runner, &Restic::new(stop), chosen, &has_load_failed).await
        })
        .await;
        let ended = ended.map(|summary| format!("restored {backup}: {summary}"));
        let record = step::record(RESTORE, reason::Start::Requested, &ended);
        let recorded = set
            .note(|ledger| {
                damage::note(&mut ledger.state, &ended, record.at);
                ledger.record(&record);
            })
            .await;
        let error = match (ended, &recorded) {
            (Ok(summary), Ok(_)) => return Ok(summary),
            (Ok(summary), Err(error)) => return Err(format!("{summary}, but that could not be recorded: {error}").into()),
            (Err(error), _) => error,
        };
        let advice = match recorded.as_ref().ok().and_then(|ledger| ledger.state.content.incomplete.as_ref()) {
            _ if self.is_into_copy => "",
            Some(_) => {
                "\nThe database may be half loaded, and is not backed up. When the cause is gone, repeat this restore with --replace."
            }
            // A `load` does not tell by its exit code why it has refused.
            None if !self.scope.replaces && has_load_failed.get() => {
                "\nIf the database has data that the backup is to replace, add --replace. It shows what will go, and backs that up first."
            }
            None => "",
        };
        Err(format!("{error}{advice}").into())
    }

    async fn carry_out(
        &self,
        runner: &Runner,
        restic: &Restic,
        Chosen { backup, host, inventory }: Chosen,
        has_load_failed: &Cell<bool>,
    ) -> Result<String, Failure> {
        let (set, loader) = (&runner.set, Loader::new(runner, restic, &self.scope)?);
        let primary = self.primary(&loader, runner).await?;
        let mut begins = format!("{} loads {backup} of {host}", runner.who);
        begins.extend(self.scope.database.iter().map(|database| format!(", only the database {database}")));
        let at_stake = Scope { replaces: self.scope.replaces && !self.is_into_copy, ..self.scope.clone() };
        if at_stake.replaces {
            say!("Reading {backup}, so that nothing is replaced if it is damaged or incomplete.");
        }
        let checked = soundness::require_sound(restic, &runner.policy, &backup, &inventory, &at_stake).await;
        checked.map_err(|error| damage::quoting(&error, format!("nothing was replaced: {error}")))?;
        if at_stake.replaces {
            let saved = create::of_replaced_data(runner, restic, primary).await;
            let saved = saved.map_err(|error| self.with_way_out(runner, "the present data could not be backed up", &error))?;
            say!("The present data is in {saved}. Retention never deletes it.");
            begins = format!("{begins}, in place of the data that is now in {saved}");
        }
        set.note(|ledger| ledger.record(&ledger::decision(RESTORE, &reason::Start::Requested, Verdict::Noted, begins.clone())))
            .await?;
        // The primary may have changed during the dump.
        let primary = if self.scope.replaces { loader.primary().await? } else { primary };
        loader.load(&backup, primary).await.inspect_err(|_| has_load_failed.set(true))?;
        say!("Checking the restored data.");
        let (summary, identity) = loader.check(inventory).await.map_err(|error| format!("{backup} is loaded, but {error}"))?;
        if self.scope.database.is_none() {
            let restored = Fingerprint { bytes: backup.data.bytes, identity, ..fingerprint(set).await? };
            let restored_from = self.of.is_none().then_some(&backup.data.installation);
            set.note(|ledger| {
                ledger.state.accept_restored(restored.clone());
                ledger.state.content.restored_from = restored_from.cloned();
            })
            .await?;
        }
        Ok(summary)
    }
}
