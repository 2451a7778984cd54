//! One backup: chooses a pod, streams its dump into restic, and stores the inventory beside it.

use std::time::Duration;

use guardian_backup::dump_source::{AS_IT_IS_VARIABLE, Choice};
use guardian_backup::inventory::Inventory;
use guardian_backup::loss::{self, LACKS_ROWS, compare_with_repository};
use guardian_backup::postgres::require_postgres;
use guardian_backup::stall::{self, has_blocked_too_often, note_blocking};
use guardian_backup::stored::{Backup, Hosts, Note};
use guardian_ledger::State;
use guardian_ledger::backup_steps::{BACKUP, PROOF};
use guardian_ledger::exclusion::Operation;
use guardian_ledger::loading::REPLACE_VARIABLE;
use guardian_lifecycle::command::{self, Command, Refused};
use guardian_policy::Policy;
use guardian_policy::tasks::{DUMP, INVENTORY};

use super::attempt::Maker;
use super::no_dump::NoDump;
use super::restic::Restic;
use super::step::{Settings, unless_stopped};
use super::{damage, dump, maintain, risks, source, task};
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::runner::{Runner, refused};
use crate::plumbing::set::Set;
use crate::plumbing::wait::{self, Found};

/// After this many failed dumps, the other replicas are skipped, so that time is left for the primary.
const TRIED_REPLICAS: usize = 2;
/// How long a backup waits while no pod is free.
const BUSY: Duration = Duration::from_hours(24);

/// Stores a backup and records the result. Returns a sentence about it. `cluster` is the name by which people know the cluster.
/// `pod` is dumped even if it is behind its primary, or has none.
pub(crate) async fn create(set: &Set, settings: &Settings, cluster: Option<&str>, pod: Option<&str>) -> Result<String, Failure> {
    if let Some(unknown) = pod.filter(|pod| set.pod_names().all(|name| name != *pod)) {
        return Err(refused(Refused::NotOfSet(unknown.to_owned())));
    }
    let before = set.ledger().await?.state;
    // A first attempt without the task must not leave a failure that only a backup could end.
    if settings.schedules.is_empty()
        && !before.backups.contains_key(BACKUP)
        && let Ok(runner) = settings.runner(set).await
    {
        task::own(&runner.policy, DUMP)?;
    }
    let is_by_schedule = !settings.schedules.is_empty();
    // This is not recorded, so that `status` goes on quoting the statement that has waited.
    if is_by_schedule && has_blocked_too_often(&before, now()) {
        return Err(
            "two dumps were ended for blocking the application, so the backup waits for its next schedule. A Job that you \
                    start ten minutes after the last of them runs again"
                .into(),
        );
    }
    let summary = settings.run(set, BACKUP, async |stop| {
        let (runner, restic, hosts) = (settings.runner(set).await?, Restic::new(stop), Hosts::of(&set.full_name()));
        let dump = if pod.is_some() { dump_as_it_is(&runner.policy)? } else { task::own(&runner.policy, DUMP)? };
        let inventory = source::inventory_task(&runner);
        let maker = Maker { runner: &runner, restic: &restic, dump, inventory, host: &hosts.backups, cluster, is_by_schedule };
        let sources = unless_stopped(stop, maker.sources(pod)).await?;
        // A check may have found damage during that wait.
        restic.share_damage(set).await?;
        let last_choice = if pod.is_some() { Choice::Named } else { Choice::Last };
        let (id, mut inventory) = maker.first_that_succeeds(&sources, last_choice).await?;
        // A proof must not expect objects that the dump of an early policy version never had.
        if !runner.policy.tasks.contains_key(INVENTORY) {
            inventory = inventory.only_warnings();
        }
        // A backup of a named pod is a single one, so no later backup might end its problem.
        let omissions = pod.is_none().then(|| inventory.warnings.clone());
        let lacks_rows = inventory.warnings.iter().any(|warning| warning.contains(LACKS_ROWS));
        inventory.warnings.extend(pod.map(|pod| format!("The dump may lack data, because --pod has taken {pod} as it was.")));
        let mut backups = restic.list(&hosts).await?;
        backups.iter_mut().filter(|backup| backup.id.starts_with(&id)).for_each(|new| new.lacks_rows = lacks_rows);
        let backup = find(&backups, &id)?;
        let state = review(&runner, &restic, (backup, &backups), omissions.as_deref(), settings).await?;
        let advice = state
            .advice_for_suspicion(&set.namespace, set.name())
            .or_else(|| state.advice_for_lost_data(&set.namespace, set.name()));
        advice.iter().for_each(|advice| say!("Warning: {advice}"));
        let note = if lacks_rows {
            Note::DescriptionOfLoss
        } else {
            Note::Description { is_suspect: state.content.suspicion.is_some() }
        };
        let described = restic.note(&hosts, backup, note, &inventory.to_string()).await;
        described.map_err(|error| damage::quoting(&error, format!("{backup} is stored, but its inventory is not: {error}")))?;
        Ok(summary(backup, &inventory))
    });
    let summary = summary.await?;
    // Without proofs, nothing else would check the repository. Its failure is recorded, and is no reason to repeat the backup.
    let is_scheduled = |step| settings.schedules.iter().any(|(scheduled, _)| *scheduled == step);
    let awaits_check = before.content.damage.is_some() && before.backups.get(PROOF).is_none_or(|run| run.schedule.is_empty());
    if (is_scheduled(BACKUP) || awaits_check) && !is_scheduled(PROOF) {
        maintain::check_if_due(set, settings).await.unwrap_or_else(|error| say!("Warning: {error}"));
    }
    Ok(summary)
}

/// Only the newest built-in `dump` can skip its checks of the replication.
fn dump_as_it_is(policy: &Policy) -> Result<Command, Failure> {
    let mut dump = task::newest(policy, DUMP)?;
    dump.hook.env.insert(AS_IT_IS_VARIABLE.to_owned(), "true".to_owned());
    Ok(dump)
}

/// Compares a new backup with the other ones. The first backup of a PostgreSQL's data is compared with its archive, too.
async fn review(
    runner: &Runner,
    restic: &Restic,
    (new, all): (&Backup, &[Backup]),
    omissions: Option<&[String]>,
    settings: &Settings,
) -> Result<State, Failure> {
    let (set, earlier) = (&runner.set, Vec::from_iter(all.iter().filter(|backup| backup.id != new.id).cloned()));
    let is_first = earlier.iter().all(|backup| backup.data.identity != new.data.identity);
    let compared = match &new.data.identity {
        Some(identity) if is_first && require_postgres(&runner.policy).is_ok() => {
            Some((identity, restic.archive(&set.full_name()).await?))
        }
        _ => None,
    };
    let risks = risks::find(runner, all).await?;
    let noted = set.note(|ledger| {
        ledger.state.content.note_risks(&risks, &runner.policy.accepted_omissions);
        loss::review(&mut ledger.state.content, all, set.uid(), settings.shrink_limit);
        if let Some(omissions) = omissions {
            ledger.state.content.note_omissions(omissions, &runner.policy.accepted_omissions);
        }
        compared.iter().for_each(|(identity, archive)| compare_with_repository(&mut ledger.state, identity, &earlier, archive));
    });
    Ok(noted.await?.state)
}

/// Stores what a restore is about to replace. It uses the primary and the newest built-in `dump`, which leaves nothing out in silence.
pub(super) async fn of_replaced_data(runner: &Runner, restic: &Restic, primary: u32) -> Result<Backup, Failure> {
    let (hosts, mut dump) = (Hosts::of(&runner.set.full_name()), task::newest(&runner.policy, DUMP)?);
    restic.share_damage(&runner.set).await?;
    dump.hook.env.insert(REPLACE_VARIABLE.to_owned(), "true".to_owned());
    let inventory = task::newest(&runner.policy, INVENTORY).ok();
    let maker = Maker { runner, restic, dump, inventory, host: &hosts.replaced, cluster: None, is_by_schedule: false };
    let (id, inventory) = maker.first_that_succeeds(&[vec![primary]], Choice::Named).await?;
    let backup = find(&restic.list(&hosts).await?, &id)?.clone();
    restic.note(&hosts, &backup, Note::Description { is_suspect: false }, &inventory.to_string()).await?;
    Ok(backup)
}

fn find<'b>(backups: &'b [Backup], id: &str) -> Result<&'b Backup, Failure> {
    let stored = backups.iter().find(|backup| backup.id.starts_with(id));
    stored.ok_or_else(|| "restic has succeeded, but the repository does not list the backup: run `restic check`".into())
}

fn summary(backup: &Backup, inventory: &Inventory) -> String {
    match inventory.warnings.as_slice() {
        [] => format!("stored {backup}"),
        [warning] => format!("stored {backup}, with a warning: {warning}"),
        all => format!("stored {backup}, with {} warnings: {}", all.len(), all.join(" ")),
    }
}

impl Maker<'_> {
    /// Where the dump can run, the best choice first. A choice has several pods only if the task's `target` is `all`.
    async fn sources(&self, pod: Option<&str>) -> Result<Vec<Vec<u32>>, Failure> {
        let Runner { set, policy, .. } = self.runner;
        wait::until("a pod for the dump", BUSY, async || {
            let (view, state) = (set.observe().await?, set.ledger().await?.state);
            set.admit(&state, Operation::Backup)?;
            if let Some(other) = state.running_dump() {
                return Ok(Found::Pending(format!("another dump has been running in {} since {:.0}", other.pod, other.opened)));
            }
            let sources = if pod.is_none() && command::has_alternatives(view.observed(), &self.dump) {
                let sources = command::dump_sources(view.observed(), policy, &state, &self.runner.asked(&self.dump));
                sources.map(|ordinals| ordinals.into_iter().map(|ordinal| vec![ordinal]).collect())
            } else {
                command::pods(view.observed(), policy, &self.dump, pod).map(|ordinals| vec![ordinals])
            };
            match sources {
                Err(why) if dump::is_passing(&why) => Ok(Found::Pending(set.with_bypass(policy, why.to_string()).await)),
                Err(why) if why.is_usage() => Err(refused(why)),
                Err(why) => Err(set.with_bypass(policy, why.to_string()).await.into()),
                Ok(sources) => Ok(Found::Done(sources)),
            }
        })
        .await
    }

    /// Returns how many dumps of this schedule were ended for blocking, also in earlier pods of its Job.
    async fn count_blocking_end(&self) -> usize {
        if !self.is_by_schedule {
            return 0;
        }
        let noted = self.runner.set.change_ledger(|ledger| Ok(note_blocking(&mut ledger.state, now()))).await;
        noted.map_or(0, |(_, count)| count)
    }

    /// Returns the ID of the backup, and its inventory.
    async fn first_that_succeeds(&self, sources: &[Vec<u32>], last_choice: Choice) -> Result<(String, Inventory), Failure> {
        let mut reasons = Vec::new();
        let mut failures = 0;
        let mut blocking_ends = 0;
        for (pods, left) in sources.iter().zip((0..sources.len()).rev()) {
            if failures >= TRIED_REPLICAS && left > 0 {
                continue;
            }
            let choice = if left > 0 { Choice::Preferred } else { last_choice };
            let no_dump = match self.attempt(pods, choice).await {
                Ok(stored) => return Ok(stored),
                Err(no_dump) => no_dump,
            };
            if stall::tells_of_blocking(&no_dump.failure().to_string()) {
                blocking_ends = self.count_blocking_end().await.max(blocking_ends + 1);
            }
            let reason = match no_dump {
                NoDump::Final(error) => return Err(error),
                NoDump::Failed(error) if blocking_ends >= stall::MOST_ENDS => return Err(error),
                NoDump::Declined(error) => error,
                NoDump::Failed(error) => {
                    failures += 1;
                    error
                }
            };
            if left > 0 {
                say!("{reason}\nThe dump is tried in another pod.");
            }
            reasons.push(reason.to_string());
        }
        // The last reason is the primary's, and the history keeps only the beginning of a long message.
        reasons.reverse();
        Err(reasons.join(". Before that, ").into())
    }
}
