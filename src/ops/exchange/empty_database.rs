//! The Job that restores a database whose pods wait without data. It can be killed and repeated at any time.

use std::time::Duration;

use guardian_backup::empty_database::{self, Stored};
use guardian_backup::exchange::VolumeChoices;
use guardian_backup::postgres;
use guardian_backup::stored::Hosts;
use guardian_hook::protocol::FOUND_NO_DATA;
use guardian_ledger::{Exchange, SideName, Verdict};
use guardian_objects::{Pod, names};
use guardian_policy::reason;
use kube::api::LogParams;

use super::restore::Replacement;
use super::{Driver, PATIENCE, deadline, dump, record, restore};
use crate::ops::backup::postgres::restore::{Request, Until};
use crate::ops::backup::postgres::source::Source;
use crate::ops::backup::restic::{self, Restic};
use crate::plumbing::cluster::call;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::runner::Runner;
use crate::plumbing::set::Set;
use crate::plumbing::wait::{Found, Wait};
use crate::plumbing::{ledger, now};

/// How long the hook `init` may take to look at the volumes.
const CHECKING: Wait = Wait::within(Duration::from_mins(10));
/// How many characters of a failure the ledger keeps.
const LONGEST_OBSTACLE: usize = 450;
const NOT_WANTED: &str = "The database no longer waits for a restore.";

/// Returns a sentence about the result. The controller reports the cause of a failure while the pods go on waiting.
pub(crate) async fn restore(set: &Set, volumes: VolumeChoices<'_>) -> Result<String, Failure> {
    let result = Box::pin(attempt(set, volumes)).await;
    if let Err(error) = &result {
        let obstacle: String = printable(&error.to_string().replace('\n', " ")).chars().take(LONGEST_OBSTACLE).collect();
        set.note(|ledger| ledger.state.content.empty.iter_mut().for_each(|empty| empty.obstacle = Some(obstacle.clone())))
            .await?;
    }
    result
}

async fn attempt(set: &Set, volumes: VolumeChoices<'_>) -> Result<String, Failure> {
    let result = match record::find(&set.cluster, &set.namespace, set.name()).await?.pop().filter(Exchange::is_open) {
        Some(open) => Box::pin(resume(set, open)).await?,
        None => Box::pin(begin(set, volumes)).await?,
    };
    let last = record::find(&set.cluster, &set.namespace, set.name()).await?.pop();
    let Some(done) = last.filter(|last| last.is_own_automatic_restore() && !last.is_open() && last.target == SideName::New)
    else {
        return Ok(result);
    };
    let summary = format!("the database was empty, and the {} has succeeded", done.noun());
    let discarded = Driver::take_over(&set.cluster, &set.namespace, done).await?.discard_if_empty().await;
    discarded.unwrap_or_else(|error| say!("Warning: the empty folders are not removed: {error}"));
    set.note(|ledger| {
        ledger.record(&ledger::decision("restore", &reason::Start::Requested, Verdict::Succeeded, summary.clone()));
    })
    .await?;
    Ok(summary)
}

async fn resume(set: &Set, open: Exchange) -> Result<String, Failure> {
    if !open.is_own_automatic_restore() {
        return Ok(NOT_WANTED.to_owned());
    }
    say!("Going on with the {}.", open.noun());
    let is_dump = open.backup.is_some();
    let open = Exchange { until: deadline(PATIENCE), failure: None, ..open };
    let mut driver = Driver::take_over(&set.cluster, &set.namespace, open).await?;
    if is_dump { dump::resume(&mut driver).await } else { restore::resume(&mut driver).await }
}

async fn begin(set: &Set, volumes: VolumeChoices<'_>) -> Result<String, Failure> {
    let runner = Runner::of(set.clone()).await?;
    if !waits_without_data(&runner).await? {
        return Ok(NOT_WANTED.to_owned());
    }
    // A plan reads the whole backup, and a person may let the database start meanwhile.
    match newest_data(set).await? {
        Stored::Nothing => start_empty(set).await,
        Stored::Dump(id) => {
            let request = dump::Request { backup: &id, of: None, volumes, accepts_loss: true };
            let plan = Box::pin(dump::Plan::of(&runner, &request)).await?;
            if waits_without_data(&runner).await? { Box::pin(plan.automatic().run()).await } else { Ok(NOT_WANTED.to_owned()) }
        }
        Stored::Archive(installation, end) => {
            let source = Source {
                cluster: &set.cluster,
                namespace: &set.namespace,
                set: set.name(),
                of: None,
                installation: &installation,
            };
            let request = Request { source, until: Until::Moment(end), keeps_subscriptions: false, ignores_failed_proofs: false };
            let plan = Box::pin(Replacement::plan(&request)).await?;
            if waits_without_data(&runner).await? { Box::pin(plan.automatic().run()).await } else { Ok(NOT_WANTED.to_owned()) }
        }
    }
}

async fn newest_data(set: &Set) -> Result<Stored, Failure> {
    let database = set.full_name();
    let hosts = Hosts::of(&database);
    let archive = postgres::host(&database);
    let repository = Restic::default();
    let snapshots = repository.snapshots(&[&hosts.all()[..], &[&archive]].concat()).await?;
    if repository.has_left_out_snapshot.get() {
        return Err("a snapshot in the repository cannot be read, and it may be the newest backup. Run `restic check`".into());
    }
    let source = restic::source().ok_or("this Job has no source, which only the definition of a repository gives it")?;
    Ok(empty_database::choose(&snapshots, &database, &source, now())?)
}

async fn start_empty(set: &Set) -> Result<String, Failure> {
    let source = restic::source().unwrap_or_default().name;
    let result = format!("the repository has no backup of this database from the source `{source}`, so it starts empty");
    let created = set.view().await?.pods.values().filter_map(|pod| pod.object_meta().creation_timestamp).map(|time| time.0).max();
    set.note(|ledger| {
        if ledger.state.needs_automatic_restore() {
            ledger.state.allow_empty_start(created.unwrap_or_default());
            ledger.record(&ledger::decision("restore", &reason::Start::FirstStart, Verdict::Noted, result.clone()));
        }
    })
    .await?;
    Ok(result)
}

/// Whether the controller wants the restore, and each pod has found its volumes empty.
async fn waits_without_data(Runner { set, policy, .. }: &Runner) -> Result<bool, Failure> {
    let look = async || {
        let pods = set.view().await?.pods;
        let has_started = |pod: &Pod| pod.spec().containers().iter().any(|container| pod.runs(container.name()));
        if !set.ledger().await?.state.needs_automatic_restore() || pods.values().any(has_started) {
            return Ok(Found::Done(false));
        }
        // With the hook `position`, the controller has judged the volumes.
        for pod in pods.values().filter(|_| policy.hooks.position.is_none()) {
            if !has_found_no_data(set, pod).await {
                return Ok(Found::Pending(format!("{} has not looked at its volumes yet", pod.name())));
            }
        }
        Ok(if pods.is_empty() { Found::Pending("the StatefulSet has no pod".to_owned()) } else { Found::Done(true) })
    };
    CHECKING.poll(|why| say!("Waiting: {why}."), look).await?.or_fail(|why| why)
}

async fn has_found_no_data(set: &Set, pod: &Pod) -> bool {
    let of_init = LogParams { container: Some(names::INIT_HOOK.to_owned()), tail_lines: Some(5), ..LogParams::default() };
    let pods = set.cluster.api_for::<Pod>(&set.namespace);
    call("read the log of the hook `init`", pods.logs(pod.name(), &of_init)).await.is_ok_and(|log| log.contains(FOUND_NO_DATA))
}
