//! One attempt at a backup: examines a pod, streams its dump into restic, and checks the dump before restic may keep it.

use guardian_backup::contents::{Contents, Scanner};
use guardian_backup::dump_source::Choice;
use guardian_backup::inventory::Inventory;
use guardian_backup::stored::{self, DUMP_FILE};
use guardian_ledger::Fingerprint;
use guardian_lifecycle::command::Command;
use guardian_objects::names;
use tokio_util::io::InspectWriter;

use super::no_dump::NoDump;
use super::restic::Restic;
use super::source::{self, Accepted, Examined};
use super::step::unless_stopped;
use super::{dump, fingerprint, task};
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::runner::Runner;

/// The tasks that make a backup, and where it is stored.
pub(super) struct Maker<'a> {
    pub(super) runner: &'a Runner,
    pub(super) restic: &'a Restic,
    pub(super) dump: Command,
    pub(super) inventory: Option<Command>,
    pub(super) host: &'a str,
    pub(super) cluster: Option<&'a str>,
    /// Whether a CronJob runs it.
    pub(super) is_by_schedule: bool,
}

impl Maker<'_> {
    /// Returns the ID of the backup, and its inventory. There are several pods only if the task's `target` is `all`.
    pub(super) async fn attempt(&self, pods: &[u32], choice: Choice) -> Result<(String, Inventory), NoDump> {
        match pods {
            [ordinal] => Box::pin(self.in_one_pod(*ordinal, choice)).await,
            _ => Box::pin(self.in_each_pod(pods)).await,
        }
    }

    async fn in_one_pod(&self, ordinal: u32, choice: Choice) -> Result<(String, Inventory), NoDump> {
        let examination = source::examine(self.runner, ordinal, choice, &self.dump, self.inventory.as_ref());
        let Accepted { dump, mut warnings, inventory } = match unless_stopped(&self.restic.stop, examination).await? {
            Examined::Accepted(accepted) => *accepted,
            Examined::PassedOver(why) => return Err(NoDump::Declined(why.into())),
        };
        let before = match inventory {
            Some(inventory) => Ok(inventory),
            None => self.inventory_in(ordinal).await,
        };
        let mut data = fingerprint(&self.runner.set).await?;
        data.identity = before.as_ref().ok().and_then(|inventory| inventory.identity.clone());
        let tags = self.tags(&data).await?;
        let stored = self.restic.store(self.host, &tags, DUMP_FILE, async |sink, stop| {
            let mut scanner = Scanner::default();
            let mut scanned = InspectWriter::new(sink, |piece: &[u8]| scanner.take(piece));
            let warnings_of_task = dump::run(self.runner, ordinal, &dump, &mut scanned, stop).await?;
            // A backup without an inventory is better than none.
            let mut inventory = match (before, self.inventory_in(ordinal).await) {
                (Ok(before), Ok(after)) => before.common(&after),
                (Err(error), _) | (_, Err(error)) => {
                    warnings.push(format!("The backup has no inventory: {error}"));
                    Inventory::default()
                }
            };
            if let Some(contents) = scanner.finish() {
                warnings.extend(self.check(ordinal, &contents, &inventory).map_err(NoDump::Failed)?);
            }
            warnings.iter().for_each(|warning| say!("Warning: {warning}"));
            inventory.warnings.extend(warnings.into_iter().chain(warnings_of_task));
            Ok(inventory)
        });
        stored.await
    }

    /// Fails if the dump lacks a database. Returns a warning if it lacks a table.
    fn check(&self, ordinal: u32, contents: &Contents, inventory: &Inventory) -> Result<Option<String>, Failure> {
        // A user's own inventory may call other things a database than the dump does.
        let is_comparable = self.inventory.as_ref().is_some_and(|task| task.hook.is_built_in_backup_task());
        let expected = if is_comparable { inventory } else { &Inventory::default() };
        if let Err(defect) = contents.require_whole(expected, None) {
            let pod = names::pod(self.runner.set.name(), ordinal);
            let advice = "Repeat the backup. If it fails again, run `guardian check`, and use the newest version of the policy";
            return Err(printable(&format!("the dump of {pod} is not stored, because it {defect}. {advice}")).into());
        }
        Ok(contents.warning_about_tables(expected).map(|warning| printable(&warning)))
    }

    /// Each pod has a part of the data, so nothing is compared.
    async fn in_each_pod(&self, pods: &[u32]) -> Result<(String, Inventory), NoDump> {
        let tags = self.tags(&fingerprint(&self.runner.set).await?).await?;
        let stored = self.restic.store(self.host, &tags, DUMP_FILE, async |sink, stop| {
            let mut inventory = Inventory::default();
            for ordinal in pods {
                inventory.warnings.extend(dump::run(self.runner, *ordinal, &self.dump, sink, stop).await?);
            }
            Ok(inventory)
        });
        stored.await
    }

    async fn tags(&self, data: &Fingerprint) -> Result<Vec<String>, Failure> {
        let state = self.runner.set.ledger().await?.state;
        let restored_from = state.content.restored_from.as_deref().filter(|_| state.data.loss.is_none());
        Ok(stored::tags(data, self.cluster, restored_from))
    }

    async fn inventory_in(&self, ordinal: u32) -> Result<Inventory, Failure> {
        let Some(command) = &self.inventory else { return Ok(Inventory::default()) };
        unless_stopped(&self.restic.stop, task::inventory(self.runner, ordinal, command)).await
    }
}
