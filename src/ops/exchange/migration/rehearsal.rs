//! Loads a dump of the old database into the new one, and compares them.

use std::time::Duration;

use guardian_backup::exchange::DiskUsage;
use guardian_backup::exchange::migration::{Report, Times};
use guardian_cluster::exec::Usage;
use guardian_objects::quantity::in_units;
use guardian_policy::finding::Severity;
use guardian_policy::tasks::{DUMP, LOAD, VERIFY};
use guardian_recognition::rules::Finding;
use tokio::io::{self, duplex};
use tokio::time::Instant;
use tokio_util::io::InspectReader;

use super::{Migration, start};
use crate::ops::check;
use crate::ops::exchange::database::{Database, Task};
use crate::plumbing::exec::ExecError;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::{Progress, printable};

/// The least time that a check gets. The copy is still busy with what it has loaded.
const CHECKING: Duration = Duration::from_mins(5);

/// Why a rehearsal has ended early.
enum Stop {
    /// The migration would fail for this reason.
    Obstacle(String),
    /// The rehearsal itself has failed, which says nothing about the migration.
    Failed(Failure),
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

pub(super) async fn run(old: &Database, new: &Database, options: &Migration<'_>) -> Result<Report, Failure> {
    let mut report = Report::default();
    if old.set.name() != new.set.name() {
        let name = new.set.name();
        report.differences.push(format!(
            "The StatefulSet gets the name {name}. Check the Services that the application uses, also for reading."
        ));
    }
    match fill_and_compare(old, new, options, &mut report).await {
        Ok(()) => {}
        Err(Stop::Obstacle(why)) => report.obstacles.push(why),
        Err(Stop::Failed(failure)) => return Err(failure),
    }
    Ok(report)
}

async fn fill_and_compare(old: &Database, new: &Database, options: &Migration<'_>, report: &mut Report) -> Result<(), Stop> {
    let began = Instant::now();
    let to = start::primary(new, options.timeout).await?.map_err(Stop::Obstacle)?;
    let start = began.elapsed();

    let from = old.require_primary().await?;
    say!("Computing the digests of {}/{from}.", old.set.namespace);
    let before = old.inventory(&from, true).await?;
    report.old_version.clone_from(&before.version);
    let fresh = new.inventory(&to, false).await?;
    report.compare_first_start(&before, &fresh);
    report.room.free = old.look(&from, &before.survey.folders).await.iter().map(|usage| usage.free).min();
    report.new_folders = fresh.survey.folders;
    let volumes = new.look(&to, &report.new_folders).await;
    report.room.is_data_directory = volumes.iter().any(DiskUsage::is_data_directory);
    report.new_volume = volumes.into_iter().next();
    say!("Copying the data of {}/{from} into {}/{to}.", old.set.namespace, new.set.namespace);
    // The real migration loads from a file, too. A load from the stream would be timed with the way through the API server.
    let file = new.file_for_dump(&to, &report.new_folders).await?;
    let (bytes, omissions) = transfer(&old.task(DUMP, &from)?, &new.task(LOAD, &to)?.storing_input(&file)).await?;
    report.room.dump = Some(bytes);
    report.omissions.extend(omissions);
    let after = old.inventory(&from, true).await?;

    say!("Loading the dump.");
    let (began, task) = (Instant::now(), new.task(LOAD, &to)?.with_file(&file));
    report.differences.extend(task.read().await.map_err(|error| of_load(&task, &error))?.1);
    let load = began.elapsed();
    new.remove(&to, file).await?;

    say!("Reading all data of the new database.");
    let verify = new.task(VERIFY, &to)?;
    match verify.read().await {
        Ok((verified, warnings)) => {
            report.verified = verified.lines().last().map(printable);
            report.unchecked.extend(warnings);
        }
        Err(error) if error.has_exited => {
            report.add_failed_verification(&after, format!("The new database cannot be verified: {error}"));
        }
        Err(error) => return Err(verify.failure(&error).into()),
    }
    let began = Instant::now();
    let copy = new.inventory(&to, true).await?;
    report.times = Some(Times { start, load, compare: began.elapsed() });
    report.room.new_data = new.look(&to, &report.new_folders).await.iter().map(DiskUsage::used).reduce(u64::saturating_add);
    report.compare([&before, &after], &copy, options.accepted_changes);
    report.rehearsed.first_process = new.first_process(&to).await;
    Ok(check_new_database(new, report).await?)
}

/// Runs the checks of `guardian check`.
async fn check_new_database(new: &Database, report: &mut Report) -> Result<(), Failure> {
    let mut policy = new.policy.clone();
    policy.tasks.values_mut().for_each(|task| task.hook.timeout = task.hook.timeout.max(CHECKING));
    for Finding { rule, severity, message, remedy, .. } in check::against(&new.set, &policy).await? {
        // A command for the copy is of no use, because that is about to be deleted.
        let text = format!("{message} {remedy}");
        let text: String =
            text.split_inclusive(". ").filter(|sentence| !sentence.contains(&format!("-n {}", new.set.namespace))).collect();
        let finding = format!("The check `{}` in the new database says: {}", rule.name, text.trim_end());
        match severity {
            Severity::Error => report.obstacles.push(finding),
            Severity::Warning => say!("Warning: {}", printable(&finding)),
            Severity::Ok | Severity::Note => {}
        }
    }
    Ok(())
}

/// Passes the output of `dump` to the copy through a small buffer. Returns its size, and its warnings.
async fn transfer(dump: &Task<'_>, load: &Task<'_>) -> Result<(u64, Vec<String>), Stop> {
    let ((mut written, read), mut progress, mut bytes) = (duplex(Usage::BACKUP.buffer), Progress::start(), 0);
    let mut read = InspectReader::new(read, |piece| {
        bytes += piece.len() as u64;
        progress.report(|| format!("Copied {}.", in_units(bytes)));
    });
    // Both ends stay open until their task has succeeded, so the failure of one task never appears as a failure of the other.
    let dumped = async move {
        let warnings = dump.stream(None, &mut written).await.map_err(|error| Stop::Failed(dump.failure(&error)))?;
        drop(written);
        Ok(warnings)
    };
    let loaded = async {
        load.stream(Some(&mut read), &mut io::sink()).await.map_err(|error| of_load(load, &error))?;
        Ok::<_, Stop>(io::copy(&mut read, &mut io::sink()).await.map_err(Failure::from)?)
    };
    let (warnings, _) = tokio::try_join!(dumped, loaded)?;
    drop(read);
    Ok((bytes, warnings))
}

/// A load that has failed by itself shows a fault of the migration. One that could not run or was cut off does not.
fn of_load(task: &Task<'_>, error: &ExecError) -> Stop {
    if error.has_exited {
        Stop::Obstacle(format!("The new database does not take the dump: {error}"))
    } else {
        Stop::Failed(task.failure(error))
    }
}
