//! `guardian run`: runs a task or a hook of the policy on demand.
//!
//! Read the StatefulSet, its policy and its pods → find the command and its pods → claim the run in the ledger → start it in the pod, with
//! the caller's permissions → pass on its output → write the outcome to the ledger. If this process ends before the last step, the controller
//! does it.

mod printer;
mod report;

use std::time::Duration;

use futures::FutureExt as _;
use guardian_core::lifecycle::command::{self, Command};
use guardian_core::policy::{self, MAX_TIMEOUT};

use super::connection::Connection;
use super::table::Output;
use crate::controller::SetView;
use crate::mutex::Mutex;
use crate::ops::cluster::{self, Cluster};
use crate::ops::failure::Failure;
use crate::ops::runner::{Runner, refused};
use crate::ops::set::Set;
use crate::ops::signals::Signals;
use printer::Printer;
use report::{Done, End};

/// Run a task or hook of the policy now, and return its output and exit code
///
/// Runs in the pod that its `target` selects, or in --pod; with `target: all` in one pod after another, up to the first failure. It runs once, without
/// `retries`, and with GUARDIAN_REASON=Requested. `guardian history` records who ran it. While it runs, the guardian starts nothing else in that pod.
/// It is refused if the guardian is already running something there, or if the StatefulSet is on hold.
///
/// A task named `dump` without a `target` runs in a replica that has caught up, or else in the primary. If it exits with code 75 and
/// no standard output, the next pod is tried.
///
/// Interrupting `guardian run` does not stop the command: it continues in the pod until it ends or its timeout is reached.
///
/// You need permission to exec into the pods, to read the StatefulSet, its pods, the policies and their approvals, and to write ConfigMaps in the
/// namespace.
#[derive(Debug, clap::Args)]
#[command(after_help = "Exit codes: that of the command; 128 + N if signal N ended it; 124 if it reached its timeout;
126 if it cannot be executed; 127 if it does not exist; 130 or 143 if `guardian run` itself was
interrupted; 1 if its standard output is incomplete, and for other failures; 2 for usage errors.
Messages of `guardian run` on standard error begin with `guardian:`. With -o json, `exit` is the
exit code of the command.

Examples:
  guardian run -n shop redis nightly
  guardian run -n shop redis rejoin --pod redis-1
  guardian run -n shop redis dump --timeout 1h > dump.rdb
  guardian run -n shop redis nightly --dry-run")]
pub(super) struct Args {
    /// The StatefulSet
    #[arg(value_parser = cluster::set_name)]
    set: String,
    /// Task or hook of its policy; `tasks.NAME` or `hooks.NAME` if both exist
    #[arg(value_name = "TASK|HOOK")]
    name: String,
    /// Run in this pod, overriding the target
    #[arg(long)]
    pod: Option<String>,
    /// Namespace (default: the current namespace)
    #[arg(short, long)]
    namespace: Option<String>,
    /// Override the policy's timeout
    #[arg(long, value_name = "DURATION", value_parser = timeout)]
    timeout: Option<Duration>,
    /// Only show what would run, and where
    #[arg(long)]
    dry_run: bool,
    /// Output format; by default, the command's output is passed on as it is written
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
    /// Namespace in which the guardian is installed
    #[arg(long, env = "GUARDIAN_INSTALLATION", default_value = "stateful-guardian", value_name = "NAMESPACE")]
    installation: String,
}

/// Returns the exit code.
pub(super) fn run(args: &Args, connection: &Connection) -> Result<u8, Failure> {
    connection.run(async |cluster| {
        let mut caller = Caller::new(args, &cluster).await?;
        let ordinals = caller.pods().await?;
        if args.dry_run {
            return caller.rehearse(&ordinals).await;
        }
        let mut done = Vec::new();
        let stopped = caller.run_all(&ordinals, &mut done).await;
        // Prints the results of the commands that ran, even if there was an error afterwards.
        report::print(&caller, &done)?;
        Ok(stopped?.unwrap_or_else(|| done.last().map_or(1, Done::exit_code)))
    })
}

/// The caller's request and everything that it needs.
struct Caller<'a> {
    args: &'a Args,
    runner: Runner,
    view: SetView,
    command: Command,
}

impl<'a> Caller<'a> {
    async fn new(args: &'a Args, cluster: &Cluster) -> Result<Self, Failure> {
        let namespace = cluster.namespace_or_default(args.namespace.as_deref());
        let runner = Runner::of(Set::open(cluster, &args.installation, &namespace, &args.set).await?).await?;
        let mut command = command::find(&runner.policy, &args.name).map_err(refused)?;
        command.hook.timeout = args.timeout.unwrap_or(command.hook.timeout);
        Ok(Self { args, view: runner.set.observe().await?, runner, command })
    }

    /// Whether the command is a dump for which neither the user nor the policy has chosen among several pods.
    fn chooses_source(&self) -> bool {
        self.args.pod.is_none() && command::has_alternatives(self.view.observed(), &self.command)
    }

    /// The ordinals of the pods in which the command runs. For a dump, they are alternatives.
    async fn pods(&self) -> Result<Vec<u32>, Failure> {
        let (Runner { set, policy, .. }, observed) = (&self.runner, self.view.observed());
        if !self.chooses_source() {
            return command::pods(observed, policy, &self.command, self.args.pod.as_deref()).map_err(refused);
        }
        let state = set.ledger().await?.state;
        let mut sources = command::dump_sources(observed, policy, &state, &self.runner.asked(&self.command)).map_err(refused)?;
        if self.args.dry_run {
            sources.truncate(1);
        }
        Ok(sources)
    }

    /// Runs the command in one pod after another, up to the first failure. If a signal arrives in between, returns the exit code for it.
    async fn run_all(&mut self, ordinals: &[u32], done: &mut Vec<Done>) -> Result<Option<u8>, Failure> {
        let mut signals = Signals::new()?;
        let are_alternatives = self.chooses_source();
        for ordinal in ordinals {
            if let Some(number) = signals.recv().now_or_never() {
                return Ok(Some(128 + number));
            }
            if !done.is_empty() {
                // Reads the pods again, because earlier runs may have taken long.
                self.view = self.runner.set.observe().await?;
            }
            let ended = self.carry_out(*ordinal, ordinals.len() > 1, &mut signals).await?;
            let goes_on = if are_alternatives { ended.has_declined() } else { ended.exit_code() == 0 };
            done.push(ended);
            if !goes_on {
                break;
            }
        }
        Ok(None)
    }

    async fn carry_out(&self, ordinal: u32, is_one_of_several: bool, signals: &mut Signals) -> Result<Done, Failure> {
        let (observed, is_streamed) = (self.view.observed(), self.args.output == Output::Table);
        let (mut order, ()) = self.runner.claim(observed, ordinal, &self.command, |_| Ok(())).await?;
        (order.request.stream, order.request.raw) = (is_streamed, is_streamed);
        let printer = Mutex::new(Printer::new(is_streamed, &self.command.name, &order, is_one_of_several));
        let end = tokio::select! {
            ended = self.runner.wait(&order, &printer) => ended.map_or_else(End::Lost, End::Ended),
            number = signals.recv() => End::Interrupted(number),
        };
        let closed = match &end {
            End::Ended(outcome) => self.runner.close(observed, &order, outcome, |_| ()).await,
            End::Lost(_) | End::Interrupted(_) => Ok(false),
        };
        let damage = printer.lock().end(&end);
        let done = Done { order, end, damage };
        report::complain(self, &done, &closed);
        Ok(done)
    }

    /// Shows what would run and where, or why it cannot.
    async fn rehearse(&self, ordinals: &[u32]) -> Result<u8, Failure> {
        let ledger = self.runner.set.ledger().await?;
        let plan = |ordinal: &u32| self.runner.plan(self.view.observed(), &mut ledger.clone(), *ordinal, &self.command);
        report::rehearsed(self, &ordinals.iter().map(plan).collect::<Result<Vec<_>, _>>()?)?;
        Ok(0)
    }
}

fn timeout(text: &str) -> Result<Duration, String> {
    match policy::duration(text) {
        Some(time) if time.is_zero() || time > MAX_TIMEOUT => Err("must be more than 0 and at most 24h".to_owned()),
        Some(time) => Ok(time),
        None => Err("write a whole number and a unit, such as 300ms, 30s, 5m or 1h30m".to_owned()),
    }
}
