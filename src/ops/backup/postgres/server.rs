//! The steps of `server.sh` in a running server. They are not recorded as runs, so they wait for no dump, and no update waits for them.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::join_all;
use guardian_backup::postgres::keep::{self, SHARE};
use guardian_backup::postgres::{self, Facts};
use guardian_cluster::set_view::SetView;
use guardian_lifecycle::command::{self, Command, Refused};
use guardian_objects::names;
use guardian_policy::tasks::DUMP;
use guardian_policy::{Hook, Policy, Program, Target, When};
use tokio::io::DuplexStream;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::ops::backup::{dump, task};
use crate::plumbing::failure::Failure;
use crate::plumbing::runner::{Runner, refused};
use crate::plumbing::wait::Wait;

pub(super) const SCRIPT: &str = postgres::scripts::SERVER;
/// How long a step may take that copies nothing.
const QUESTION: Duration = Duration::from_mins(1);

/// A pod that has just become ready gets its role some seconds later.
const LABELLING: Wait = Wait::within(Duration::from_secs(30));
/// How long the standbys may take to answer. One that hangs must not delay the next run.
const STANDBYS: Duration = Duration::from_secs(20);

/// A step of the script, as the variables with which it runs.
pub(crate) struct Step(pub(super) Vec<(&'static str, String)>);

impl Step {
    pub(super) fn new(name: &str) -> Self {
        Self(vec![("GUARDIAN_STEP", name.to_owned())])
    }

    pub(super) fn with(mut self, variable: &'static str, value: String) -> Self {
        self.0.push((variable, value));
        self
    }

    fn name(&self) -> &str {
        self.0.first().map_or("", |(_, name)| name)
    }

    /// It runs in the container and with the variables of the task `dump`.
    fn command(self, policy: &Policy, timeout: Option<Duration>) -> Result<Command, Failure> {
        postgres::require_postgres(policy)?;
        let mut hook = Hook {
            program: Program::Script { name: "archive.sh".to_owned(), text: SCRIPT.into() },
            target: Some(Target::Role("primary".to_owned())),
            when: When::Running,
            ..task::own(policy, DUMP)?.hook
        };
        hook.timeout = timeout.unwrap_or(hook.timeout);
        let name = format!("tasks.{}", self.name());
        hook.env.extend(self.0.into_iter().map(|(key, value)| (key.to_owned(), value)));
        Ok(Command { name, hook })
    }
}

/// One running server.
pub(crate) trait Server {
    /// Runs a step that prints facts.
    async fn ask(&self, step: Step) -> Result<Facts, Failure>;

    /// Runs a step that sends files. Returns `false` if `stop` or a failure of `to` has ended it.
    async fn stream(&self, step: Step, to: &mut DuplexStream, stop: &CancellationToken) -> Result<bool, Failure>;
}

/// The server in a pod of a guarded StatefulSet.
#[derive(Clone, Copy)]
pub(crate) struct InPod<'r> {
    runner: &'r Runner,
    ordinal: u32,
}

impl<'r> InPod<'r> {
    pub(crate) async fn primary(runner: &'r Runner) -> Result<Self, Failure> {
        let is_decided = async || {
            let view = runner.set.observe().await?;
            let pods = &view.observed().pods;
            Ok(pods.values().any(|pod| pod.role.as_deref() == Some("primary")) || pods.values().all(|pod| !pod.ready))
        };
        LABELLING.is_met(is_decided).await?;
        let (view, any) = (runner.set.observe().await?, Step::new("mark").command(&runner.policy, None)?);
        let why = "no pod is known to be the primary. If no server starts, docs/point-in-time.md#if-the-server-cannot-start has the way to its log";
        let pods = command::pods(view.observed(), &runner.policy, &any, None).map_err(|refusal| match refusal {
            Refused::NoRole(_) => Failure::of(refusal.is_usage(), why),
            other => refused(other),
        })?;
        Ok(Self { runner, ordinal: *pods.first().ok_or(why)? })
    }

    pub(super) const fn runner(self) -> &'r Runner {
        self.runner
    }

    async fn describe(self, view: &SetView) -> Result<keep::Server, Failure> {
        let disks = view.observed().disks.iter().filter(|disk| disk.ordinal == self.ordinal);
        let largest = disks.map(|disk| disk.capacity.unwrap_or(disk.request)).max();
        Ok(keep::Server::read(&self.ask(Step::new("describe")).await?)?.within_claim(largest))
    }

    /// Has this server keep its share of the log. Returns its system identifier, if it has answered.
    pub(super) async fn keep_log(self) -> Option<String> {
        let server = async { self.describe(&self.runner.set.observe().await?).await };
        let server = server.await.inspect_err(warn_of_kept_log).ok()?;
        if let Some(megabytes) = server.change() {
            self.keep(Some(megabytes)).await.unwrap_or_else(|error| warn_of_kept_log(&error));
        }
        Some(server.identity)
    }

    async fn keep(self, megabytes: Option<u64>) -> Result<(), Failure> {
        let value = megabytes.map(|megabytes| megabytes.to_string()).unwrap_or_default();
        self.ask(Step::new("keep").with("GUARDIAN_MEGABYTES", value)).await.map(drop)
    }
}

fn warn_of_kept_log(error: &Failure) {
    say!("Warning: wal_keep_size may be too low: {error}");
}

impl Server for InPod<'_> {
    async fn ask(&self, step: Step) -> Result<Facts, Failure> {
        task::read(self.runner, self.ordinal, &step.command(&self.runner.policy, Some(QUESTION))?).await.map(Facts)
    }

    async fn stream(&self, step: Step, to: &mut DuplexStream, stop: &CancellationToken) -> Result<bool, Failure> {
        let prints_all_data = step.name() == "copy_base";
        dump::unrecorded(self.runner, self.ordinal, &step.command(&self.runner.policy, None)?, prints_all_data, to, stop).await
    }
}

/// The settings of each pod, or why they are unknown.
async fn servers(runner: &Runner) -> Result<Vec<(InPod<'_>, Result<keep::Server, Failure>)>, Failure> {
    postgres::require_postgres(&runner.policy)?;
    let view = runner.set.observe().await?;
    let pods = runner.set.object.ordinals().map(|ordinal| InPod { runner, ordinal });
    Ok(join_all(pods.map(async |pod| (pod, pod.describe(&view).await))).await)
}

/// Fails unless every server can be archived, and says how much log each will keep. It changes nothing.
pub(crate) async fn check(runner: &Runner) -> Result<(), Failure> {
    for (InPod { ordinal, .. }, server) in servers(runner).await? {
        let (server, pod) = (server?, names::pod(runner.set.name(), ordinal));
        let kept = server.check().map_err(|why| format!("pod {pod}: {why}"))?;
        match server.change() {
            Some(_) => say!("Note: the first run sets wal_keep_size in {pod} to {kept} MB, which is {SHARE} % of its free space"),
            None => say!("Note: {pod} keeps {kept} MB of its log"),
        }
    }
    Ok(())
}

/// A standby has to keep its log too, because it may be the primary of the next run.
pub(crate) async fn keep_log_in_standbys(runner: &Runner) {
    let Ok(view) = runner.set.observe().await.inspect_err(warn_of_kept_log) else { return };
    let standbys = view.observed().pods.iter().filter(|(_, pod)| pod.role.as_deref() != Some("primary") && pod.deleted.is_none());
    let kept = join_all(standbys.map(|(&ordinal, _)| InPod { runner, ordinal }.keep_log()));
    if timeout(STANDBYS, kept).await.is_err() {
        warn_of_kept_log(&format!("a standby has not answered within {} s", STANDBYS.as_secs()).into());
    }
}

/// The UIDs of the pods with the role of the primary. There are none if the pods cannot be read.
pub(super) async fn primaries(runner: &Runner) -> BTreeSet<String> {
    let Ok(view) = runner.set.observe().await else { return BTreeSet::new() };
    view.observed().pods.values().filter(|pod| pod.role.as_deref() == Some("primary")).map(|pod| pod.uid.clone()).collect()
}

/// Resets what `keep_log` has set.
pub(crate) async fn release_log(runner: &Runner) -> Result<(), Failure> {
    for (pod, server) in servers(runner).await? {
        if server?.is_set_by_guardian() {
            pod.keep(None).await?;
        }
    }
    Ok(())
}
