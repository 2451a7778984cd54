//! Loads a backup into a freshly installed database, and verifies the result. A restore and its proof run the same code.

use std::time::Duration;

use guardian_core::ledger::Verdict;
use guardian_core::policy::Policy;
use guardian_core::{names, reason};
use kube::ResourceExt as _;
use tokio::time::{Instant, sleep};

use super::database::{Database, LOAD, Target, VERIFY};
use super::restic::{self, Backup};
use super::{job, task, unreachable};
use crate::cli::connection::Connection;
use crate::cli::failure::Failure;
use crate::cli::ledger;
use crate::cli::settled::{View, has_condition};

const RESTORE: &str = "restore";
/// How long the pods may take to start, or to catch up after `load`.
const START: Duration = Duration::from_hours(1);
const POLL: Duration = Duration::from_secs(1);
/// How many backups an error offers.
const OFFERED: usize = 10;

/// `guardian restore --backup`.
pub(in crate::cli) fn restore(target: &Target, id: &str, of: Option<&str>, connection: &Connection) -> Result<(), Failure> {
    target.open(connection, async |database| {
        let policy = database.policy_with(&[LOAD, VERIFY]).await?;
        let host = of.map_or_else(|| database.full_name(), str::to_owned);
        let backups = restic::list(&host).await?;
        let backup = choose(&backups, id, &host, database.uid())?;
        let begins = format!("{} loads {backup} of {host}", database.cluster.whoami().await);
        let begins = ledger::decision(RESTORE, &reason::Start::Requested, Verdict::Noted, begins);
        database.change_ledger(|ledger| ledger.record(&begins)).await?;
        let ended = load(database, &policy, backup).await.map(|summary| format!("restored {backup}: {summary}"));
        let record = job::record(RESTORE, reason::Start::Requested, &ended);
        let recorded = database.change_ledger(|ledger| ledger.record(&record)).await;
        let advice =
            "A restore needs an empty database. If this one has data or a part of the backup, install another one on new volumes.";
        anstream::println!("{}", ended.map_err(|error| format!("{error}\n{advice}"))?);
        recorded
    })
}

/// Chooses among the backups of a host, for the StatefulSet with this UID.
fn choose<'b>(backups: &'b [Backup], id: &str, host: &str, uid: &str) -> Result<&'b Backup, String> {
    let latest = backups.last().ok_or_else(|| {
        format!("the repository has no backup of {host}: `restic snapshots` shows the hosts that you can name with --of")
    })?;
    let named: Vec<&Backup> = backups.iter().filter(|backup| !id.is_empty() && backup.id.starts_with(id)).collect();
    let problem = match (id, named.as_slice()) {
        // The CronJob may have run between the new installation and this restore.
        ("latest", _) if latest.is_of(uid) => {
            "the latest backup was made of this very installation, so it may be empty".to_owned()
        }
        ("latest", _) => return Ok(latest),
        (_, [backup]) => return Ok(backup),
        _ => format!("{} backups of {host} have the ID {id}", named.len()),
    };
    let offered: String = backups.iter().rev().take(OFFERED).map(|backup| format!("\n  {backup}")).collect();
    Err(format!("{problem}. Name one by its ID:{offered}"))
}

/// Returns the output of `verify`.
pub(super) async fn load(database: &Database, policy: &Policy, backup: &Backup) -> Result<String, Failure> {
    let unsettled = |view: &View| view.unsettled(policy).or_else(|| without_role(view, policy));
    let primary = wait(database, policy, unsettled).await?;
    say!("Loading {backup} into {}.", names::pod(&database.full_name(), primary));
    task::run(database, policy, LOAD, primary, Some(backup)).await?;
    task::run(database, policy, VERIFY, wait(database, policy, unsettled).await?, None).await
}

/// Verifies a database that starts with its data. It may consist of replicas only, so it need not have a primary.
pub(super) async fn verify(database: &Database, policy: &Policy) -> Result<String, Failure> {
    let unready = |view: &View| {
        let is_ready = |ordinal: &u32| view.pods.get(ordinal).is_some_and(|pod| has_condition(pod, "Ready", "True"));
        let ordinal = view.set.ordinals.clone().find(|ordinal| !is_ready(ordinal))?;
        Some(format!("{} is not ready", names::pod(&view.set.name, ordinal)))
    };
    task::run(database, policy, VERIFY, wait(database, policy, unready).await?, None).await
}

fn without_role(view: &View, policy: &Policy) -> Option<String> {
    let pod = view.pods.values().find(|pod| !pod.labels().contains_key(names::ROLE))?;
    (policy.role.is_some() && view.pods.len() > 1).then(|| format!("{} has no role", pod.name_any()))
}

/// Waits until there is no obstacle. Returns the ordinal of the primary, or else the first one.
async fn wait(database: &Database, policy: &Policy, obstacle: impl Fn(&View) -> Option<String>) -> Result<u32, Failure> {
    let (end, mut said) = (Instant::now() + START, String::new());
    while Instant::now() < end {
        let why = match View::read(&database.cluster, &database.namespace, database.name()).await {
            Err(error) if error.is_passing() => error.to_string(),
            Err(error) => return Err(error),
            Ok(view) => {
                view.pods.values().try_for_each(unreachable::has_held)?;
                let Some(why) = obstacle(&view) else {
                    return Ok(view.labelled_primaries(policy).first().copied().unwrap_or(view.set.ordinals.start));
                };
                why
            }
        };
        if why != said {
            say!("Waiting for {}: {why}", database.full_name());
            said = why;
        }
        sleep(POLL).await;
    }
    Err(format!("{} has not become ready within an hour: {said}", database.full_name()).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_is_never_guessed() {
        let backup = |id: &str, uid: &str| Backup { id: id.to_owned(), tags: vec![uid.to_owned()], ..Backup::default() };
        let backups = [backup("a1", "lost"), backup("a2", "new")];
        let chosen = |id, uid| choose(&backups, id, "shop/db", uid).map(|backup| backup.id.as_str());
        assert_eq!((chosen("latest", "third"), chosen("a1", "new"), chosen("a2", "new")), (Ok("a2"), Ok("a1"), Ok("a2")));
        for (id, problem) in [("latest", "may be empty"), ("a", "2 backups"), ("b", "0 backups"), ("", "0 backups")] {
            let error = chosen(id, "new").unwrap_err();
            assert!(error.contains(problem) && error.contains("backup a1"), "{error}");
        }
        assert!(choose(&[], "latest", "shop/db", "new").unwrap_err().contains("--of"));
    }
}
