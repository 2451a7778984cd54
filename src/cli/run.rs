//! `guardian run`: runs a task or a hook of the policy on demand.
//!
//! Read the StatefulSet, its policy and its pods → find the command and its pods → claim the run in the ledger → start it in the pod, with
//! the caller's permissions → pass on its output → write the outcome to the ledger. If this process ends before the last step, the controller
//! does it.

mod printer;
mod report;
mod wait;

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use guardian_core::ledger::{Ledger, State};
use guardian_core::lifecycle::command::{self, Asked, Command, Refused};
use guardian_core::lifecycle::{Observed, Step};
use guardian_core::policy::{self, MAX_TIMEOUT, Policy};
use guardian_hook::protocol::Outcome;
use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::cluster::{self, Cluster};
use super::connection::Connection;
use super::failure::Failure;
use super::ledger::{self, change};
use super::process;
use super::signals::Signals;
use super::table::Output;
use crate::controller::{Guard, Order, PodExec, SetView, prepared};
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

fn refused(refused: Refused) -> Failure {
    Failure::of(refused.is_usage(), refused)
}

/// Returns the exit code.
pub(super) fn run(args: &Args, connection: &Connection) -> Result<u8, Failure> {
    cluster::run(connection, async |cluster| {
        let mut caller = Caller::new(args, cluster).await?;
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

/// Runs a hook in the pods of its target without printing its output, and returns the exit code.
pub(super) async fn quietly(cluster: Cluster, namespace: &str, set: &str, hook: &str, installation: &str) -> Result<u8, Failure> {
    let (namespace, [set, name, installation]) = (Some(namespace.to_owned()), [set, hook, installation].map(str::to_owned));
    let args = Args { set, name, pod: None, namespace, timeout: None, dry_run: false, output: Output::Json, installation };
    let mut caller = Caller::new(&args, cluster).await?;
    let ordinals = command::pods(caller.view.observed(), &caller.policy, &caller.command, None).map_err(refused)?;
    let mut done = Vec::new();
    let stopped = caller.run_all(&ordinals, &mut done).await?;
    Ok(stopped.unwrap_or_else(|| done.last().map_or(1, Done::exit_code)))
}

/// The caller's request and everything that it needs.
struct Caller<'a> {
    args: &'a Args,
    cluster: Cluster,
    namespace: String,
    who: String,
    /// How far the API server's clock is ahead of this machine's.
    ahead: SignedDuration,
    view: SetView,
    policy: Arc<Policy>,
    command: Command,
}

impl<'a> Caller<'a> {
    async fn new(args: &'a Args, cluster: Cluster) -> Result<Self, Failure> {
        let namespace = cluster.namespace_or_default(args.namespace.as_deref());
        let view = look(&args.set, &cluster, &namespace).await?;
        let policy = in_force(&view, &cluster, &namespace, &args.installation).await?;
        let command = command::find(&policy, &args.name).map_err(refused)?;
        let who = cluster.whoami().await;
        let ahead = cluster.ahead().await;
        Ok(Self { args, namespace, who, ahead, view, policy, command, cluster })
    }

    fn observed(&self) -> &Observed {
        self.view.observed()
    }

    fn now(&self) -> Timestamp {
        process::now().saturating_add(self.ahead).unwrap_or(Timestamp::MAX)
    }

    /// Whether the command is a dump for which neither the user nor the policy has chosen among several pods.
    fn chooses_source(&self) -> bool {
        let is_open = self.args.pod.is_none() && self.command.hook.target.is_none();
        self.command.name == command::DUMP && is_open && self.observed().set.ordinals.len() > 1
    }

    /// The ordinals of the pods in which the command runs. For a dump, they are alternatives.
    async fn pods(&self) -> Result<Vec<u32>, Failure> {
        if !self.chooses_source() {
            return command::pods(self.observed(), &self.policy, &self.command, self.args.pod.as_deref()).map_err(refused);
        }
        let state = ledger::read(&self.cluster, self.key()).await?.state;
        let mut sources = command::dump_sources(self.observed(), &self.policy, &state, &self.asked()).map_err(refused)?;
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
                self.view = look(&self.args.set, &self.cluster, &self.namespace).await?;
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
        let (state, run_id) = self.claim(ordinal).await?;
        let order = self.order(&state, &run_id)?;
        let mut printer = Printer::new(self.args.output == Output::Table, &self.command.name, &order, is_one_of_several);
        let end = wait::wait(&PodExec::new(self.cluster.client.clone()), &order, &mut printer, signals).await;
        let closed = match &end {
            End::Ended(outcome) => self.close(&run_id, outcome).await,
            End::Lost(_) | End::Interrupted(_) => Ok(false),
        };
        let damage = printer.end(&end);
        let done = Done { order, end, damage };
        report::complain(self, &done, &closed);
        Ok(done)
    }

    fn asked(&self) -> Asked<'_> {
        Asked { command: &self.command, who: &self.who, timeout: self.args.timeout, now: self.now() }
    }

    /// Records the run in the ledger before it starts.
    async fn claim(&self, ordinal: u32) -> Result<(State, String), Failure> {
        let claim = |ledger: &mut Ledger| self.claimed(ledger, ordinal);
        let (ledger, run_id) = change(&self.cluster, self.key(), false, claim).await?;
        Ok((ledger.state, run_id))
    }

    /// Adds the run to the ledger, and returns its ID.
    fn claimed(&self, ledger: &mut Ledger, ordinal: u32) -> Result<String, Failure> {
        let step = command::claim(self.observed(), &self.policy, &ledger.state, ordinal, &self.asked()).map_err(refused)?;
        step.apply(ledger);
        Ok(step.starts().unwrap_or_default().to_owned())
    }

    /// The namespace, name and UID of the StatefulSet.
    fn key(&self) -> (&str, &str, &str) {
        (&self.namespace, &self.args.set, &self.observed().set.uid)
    }

    fn order(&self, state: &State, run_id: &str) -> Result<Order, Failure> {
        let order = prepared(self.observed(), &self.policy, state, run_id, &self.command.hook);
        let mut order = order.ok_or_else(|| refused(Refused::NotThere(run_id.to_owned())))?;
        order.request.stream = self.args.output == Output::Table;
        order.request.raw = order.request.stream;
        Ok(order)
    }

    /// Records the outcome in the ledger, unless the controller has already done so. Returns whether the controller recreates the pod because of it.
    async fn close(&self, run_id: &str, outcome: &Outcome) -> Result<bool, Failure> {
        let close = |ledger: &mut Ledger| {
            let step = command::close(self.observed(), &self.policy, &ledger.state, run_id, outcome, self.now());
            step.iter().for_each(|step| step.apply(ledger));
            Ok(matches!(step, Some(Step::Proceed { .. })))
        };
        change(&self.cluster, self.key(), false, close).await.map(|(_, recreates)| recreates)
    }

    /// Shows what would run and where, or why it cannot.
    async fn rehearse(&self, ordinals: &[u32]) -> Result<u8, Failure> {
        let mut orders = Vec::new();
        let present = ledger::read(&self.cluster, self.key()).await?;
        for ordinal in ordinals {
            let mut ledger = present.clone();
            let run_id = self.claimed(&mut ledger, *ordinal)?;
            orders.push(self.order(&ledger.state, &run_id)?);
        }
        report::rehearsed(self, &orders)?;
        Ok(0)
    }
}

/// The current state of the StatefulSet. Fails if the namespace is not enabled.
pub(super) async fn look(name: &str, cluster: &Cluster, namespace: &str) -> Result<SetView, Failure> {
    let found = cluster.namespace(namespace).await?;
    if !found.enabled {
        return Err(format!(
            "namespace {namespace} is not enabled, so nothing can be run there: enable it with `guardian enable {namespace}`"
        )
        .into());
    }
    let set: Value = cluster.set(namespace, name).await?;
    let pods = cluster.guarded_pods(namespace).await?;
    let claims = match cluster.claims(namespace).await {
        Err(error) if error.code() == Some(403) => {
            say!("guardian: GUARDIAN_DATA, GUARDIAN_CLUSTER and the peers are not known to the hook: {error}");
            Vec::new()
        }
        claims => claims?,
    };
    let view = SetView::of(namespace, found.hold.as_deref(), &set, pods, claims);
    let what = format!("the API server's response for StatefulSet {name} and its pods");
    view.map_err(|error| format!("{what} cannot be read: {error}").into())
}

/// The policy that guards it.
pub(super) async fn in_force(
    view: &SetView,
    cluster: &Cluster,
    namespace: &str,
    installation: &str,
) -> Result<Arc<Policy>, Failure> {
    let approvals = cluster.known_approvals(installation).await?;
    let (policies, _) = cluster.stored_policies(namespace, approvals).await?;
    match view.guard(&policies) {
        Guard::Policy(policy, _) => Ok(policy),
        Guard::NoPolicy => {
            let set = &view.observed().set.name;
            Err(format!("no policy guards StatefulSet {set}: `guardian status` shows which StatefulSets are guarded").into())
        }
        Guard::Held(_, why) => Err(why.into()),
    }
}

fn timeout(text: &str) -> Result<Duration, String> {
    match policy::duration(text) {
        Some(time) if time.is_zero() || time > MAX_TIMEOUT => Err("must be more than 0 and at most 24h".to_owned()),
        Some(time) => Ok(time),
        None => Err("write a whole number and a unit, such as 300ms, 30s, 5m or 1h30m".to_owned()),
    }
}
