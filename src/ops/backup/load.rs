//! Loads a backup into a database, and checks the result. A restore and a proof run the same code.

use std::time::Duration;

use guardian_backup::exchange::crash_loop::crash_loop;
use guardian_backup::inventory::Inventory;
use guardian_backup::stored::Backup;
use guardian_cluster::mutex::Mutex;
use guardian_cluster::runner::Order;
use guardian_hook::protocol::{Outcome, RunResult};
use guardian_ledger::exclusion::Operation;
use guardian_ledger::loading::{BEGUN, DATABASE_VARIABLE, LoadEnd, REPLACE_VARIABLE};
use guardian_ledger::{Load, State};
use guardian_lifecycle::command::Command;
use guardian_objects::names;
use guardian_objects::quantity::in_units;
use guardian_policy::tasks::{INVENTORY, LOAD, VERIFY};
use guardian_policy::{Policy, Program};

use super::restic::{Download, Restic};
use super::step::unless_stopped;
use super::task::{self, Transcript};
use super::{fingerprint, input};
use crate::plumbing::failure::Failure;
use crate::plumbing::isolation;
use crate::plumbing::messages::printable;
use crate::plumbing::runner::{Runner, not_started};
use crate::plumbing::script::Script;
use crate::plumbing::set::Set;
use crate::plumbing::settled::View;
use crate::plumbing::wait::{self, Found};

/// How long the pods may take to start, or to catch up after `load`.
const START: Duration = Duration::from_hours(1);
/// The file with which a built-in `load` marks its pod until it has succeeded.
const REMOVE_MARK: &str = r#"PATH=$PATH:/guardian/shell; rm -f "${GUARDIAN_DIR:-/guardian}/load-is-incomplete""#;

/// What is loaded, and how.
#[derive(Clone, Debug, Default)]
pub(crate) struct Scope {
    /// The one database to load, or `None` for all.
    pub(crate) database: Option<String>,
    /// Whether existing data is replaced.
    pub(crate) replaces: bool,
}

/// A pod keeps crashing, so that waiting for it is of no use.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct CrashLoop(String);

/// The tasks that load a backup into one StatefulSet.
pub(super) struct Loader<'a> {
    runner: &'a Runner,
    restic: &'a Restic,
    scope: &'a Scope,
    load: Command,
    verify: Command,
}

impl<'a> Loader<'a> {
    /// Fails if the policy lacks a task, or if its `load` would ignore the scope.
    pub(super) fn new(runner: &'a Runner, restic: &'a Restic, scope: &'a Scope) -> Result<Self, Failure> {
        let (mut load, verify) = (task::newest(&runner.policy, LOAD)?, task::newest(&runner.policy, VERIFY)?);
        let replaces = scope.replaces.then(|| "true".to_owned());
        for (flag, variable, value) in
            [("--database", DATABASE_VARIABLE, scope.database.clone()), ("--replace", REPLACE_VARIABLE, replaces)]
        {
            if value.is_some() && !load.hook.mentions(&[variable]) {
                return Err(format!(
                    "{flag} needs a task `load` that reads {variable}, and policy {} has none. Without {flag}, the whole backup \
                     is restored into an empty database",
                    runner.policy.name
                )
                .into());
            }
            // An empty value also overrides a variable of the container that happens to have this name.
            load.hook.env.insert(variable.to_owned(), value.unwrap_or_default());
        }
        Ok(Self { runner, restic, scope, load, verify })
    }

    /// Waits until Kubernetes and the guardian have finished with the pods. Returns the ordinal of the primary, or else the first one.
    pub(super) async fn primary(&self) -> Result<u32, Failure> {
        let policy = &self.runner.policy;
        unless_stopped(
            &self.restic.stop,
            wait_for(self.runner, |view| view.unsettled(policy).or_else(|| without_role(view, policy))),
        )
        .await
    }

    /// Loads a backup as a recorded run, so that no dump, update or second load can meet it.
    pub(super) async fn load(&self, backup: &Backup, primary: u32) -> Result<(), Failure> {
        let Self { runner, scope, .. } = self;
        let take = async |download: Download<'_>| {
            let load =
                Load { backup: backup.short_id(), database: scope.database.clone(), into: fingerprint(&runner.set).await? };
            let view = runner.set.observe().await?;
            // The database may have left the guardian while the backup was read.
            runner.set.policy(&view).await?;
            let begin = |state: &mut State| runner.set.admit(state, Operation::Load).map(|()| state.begin_load(load.clone()));
            let (order, earlier) = runner.claim(view.observed(), primary, &self.load, begin).await?;
            let (ended, outcome, has_begun) = self.feed(order.clone(), backup, download).await;
            let Some(outcome) = outcome else { return ended };
            let end_load = |state: &mut State| {
                let end = match &outcome.result {
                    _ if ended.is_ok() => LoadEnd::Loaded,
                    RunResult::NotStarted { .. } | RunResult::NotFound { .. } | RunResult::NotExecutable { .. } => {
                        LoadEnd::Unchanged
                    }
                    RunResult::Exited { code: 1.. } => state.after_failed_load(self.load.hook.mentions(&[BEGUN]), has_begun),
                    _ => LoadEnd::Incomplete,
                };
                state.end_load(&load, earlier.as_ref(), &end);
            };
            let closed = runner.close(view.observed(), &order, &outcome, end_load).await;
            ended.and(closed.map(drop))
        };
        self.restic.read(backup, take).await
    }

    /// Loads a backup into the copy of a proof, whose ledger the proof may not write.
    pub(super) async fn load_into_copy(&self, backup: &Backup, primary: u32) -> Result<(), Failure> {
        let take = async |download: Download<'_>| {
            self.feed(self.runner.unrecorded(primary, &self.load).await?, backup, download).await.0
        };
        self.restic.read(backup, take).await
    }

    /// Runs `load`. Returns its result, its outcome if that is known, and whether it has said that it begins to change the database.
    async fn feed(
        &self,
        mut order: Order,
        backup: &Backup,
        download: Download<'_>,
    ) -> (Result<(), Failure>, Option<Outcome>, bool) {
        say!("Loading {backup} into {}/{}.", order.namespace, order.pod);
        let pipe = match input::open(self.runner, &mut order, backup.data.bytes).await {
            Ok(pipe) => pipe,
            Err(error) => {
                let outcome = not_started(&order, error.to_string());
                return (Err(error), Some(outcome), false);
            }
        };
        let (transcript, stop) = (Mutex::new(Transcript::default()), self.restic.stop.child_token());
        let run = async {
            let ended = self.runner.wait(&order, &transcript).await;
            let result = transcript.lock().end(&order, &ended);
            result.is_err().then(|| stop.cancel());
            (result, ended.ok())
        };
        let progress = |sent: u64| {
            let percent = (sent * 100).checked_div(backup.data.bytes).unwrap_or_default();
            format!("Loaded {} of {} ({percent} %).", in_units(sent), in_units(backup.data.bytes))
        };
        let ((loaded, outcome), sent) = tokio::join!(run, unless_stopped(&stop, pipe.send(download, progress)));
        let has_begun = transcript.lock().has_begun;
        (loaded.and(sent), outcome, has_begun)
    }

    /// Runs `verify`, and compares the database with the backup's inventory. Returns a sentence about both, and the database's identity.
    pub(super) async fn check(&self, expected: Inventory) -> Result<(String, Option<String>), Failure> {
        let (Self { runner, restic, .. }, primary) = (self, self.primary().await?);
        let verified = one_line(&unless_stopped(&restic.stop, task::read(runner, primary, &self.verify)).await?);
        let expected = self.scope.database.iter().fold(expected, |all, database| all.only(database));
        let (compared, identity) = match task::newest(&runner.policy, INVENTORY) {
            Ok(command) => {
                let found = unless_stopped(&restic.stop, task::inventory(runner, primary, &command)).await?;
                let compared = expected.is_comparable().then(|| expected.compare(&found)).transpose();
                (compared.map_err(|why| printable(&why))?, found.identity)
            }
            Err(_) => (None, None),
        };
        let compared = compared.unwrap_or_else(|| "nothing was compared, because there is no inventory with objects".to_owned());
        Ok((format!("{verified}; {compared}"), identity))
    }
}

/// Verifies a database that starts with its data. It may consist of replicas only, so it need not have a primary.
pub(super) async fn verify(runner: &Runner) -> Result<String, Failure> {
    let unready = |view: &View| {
        let is_ready = |ordinal: &u32| view.pods.get(ordinal).is_some_and(guardian_objects::Pod::is_ready);
        let ordinal = view.set.ordinals().find(|ordinal| !is_ready(ordinal))?;
        Some(format!("{} is not ready", names::pod(view.set.name(), ordinal)))
    };
    let verify = task::own(&runner.policy, VERIFY)?;
    Ok(one_line(&task::read(runner, wait_for(runner, unready).await?, &verify).await?))
}

/// Removes the file with which a failed built-in `load` keeps its pod from making dumps. A pod without `rm` has no such `load`.
pub(super) async fn remove_marks(set: &Set) -> Result<(), Failure> {
    let Ok(runner) = Runner::of(set.clone()).await else { return Ok(()) };
    let Ok(load) = task::newest(&runner.policy, LOAD) else { return Ok(()) };
    for ordinal in set.view().await?.pods.into_keys() {
        let Ok(Order { pod, container, .. }) = runner.unrecorded(ordinal, &load).await else { continue };
        let program = Program::Command(["sh", "-c", REMOVE_MARK].map(str::to_owned).into());
        drop(set.run(&Script::tool("accept", &program, Some(&container), Duration::from_secs(30)), &pod).await);
    }
    Ok(())
}

/// The last lines of a task's output as one.
fn one_line(output: &str) -> String {
    let end = output.get(output.ceil_char_boundary(output.len().saturating_sub(1000))..).unwrap_or_default();
    printable(&Vec::from_iter(end.lines().map(str::trim).filter(|line| !line.is_empty())).join("; "))
}

fn without_role(view: &View, policy: &Policy) -> Option<String> {
    let pod = view.pods.values().find(|pod| !pod.labels().contains_key(names::ROLE))?;
    (policy.role.is_some() && view.pods.len() > 1).then(|| format!("{} has no role", pod.name()))
}

/// Waits until there is no obstacle. Returns the ordinal of the primary, or else the first one.
async fn wait_for(Runner { set, policy, .. }: &Runner, obstacle: impl Fn(&View) -> Option<String>) -> Result<u32, Failure> {
    wait::until(&set.full_name(), START, async || {
        let view = set.view().await?;
        view.pods.values().try_for_each(isolation::require_passed)?;
        if let Some(why) = crash_loop(view.pods.values()) {
            return Err(CrashLoop(why).into());
        }
        let primary = || Found::Done(view.labelled_primaries(policy).first().copied().unwrap_or(view.set.first_ordinal()));
        Ok(obstacle(&view).map_or_else(primary, Found::Pending))
    })
    .await
}
