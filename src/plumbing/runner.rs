//! Runs a task or hook of the policy through the runner in a pod, with the caller's permissions.
//!
//! A run is claimed in the ledger, started in the pod, and closed in the ledger. If this process ends before the last step, the
//! controller takes it.

use std::convert::Infallible;
use std::num::NonZeroU64;
use std::sync::Arc;
use std::time::Duration;

use guardian_cluster::errors;
use guardian_cluster::mutex::Mutex;
use guardian_cluster::run_hook::prepared;
use guardian_cluster::runner::{Exec as _, Order, PodExec};
use guardian_hook::protocol::{Outcome, Program, Refusal, RunResult, Streamed};
use guardian_ledger::{Ledger, State};
use guardian_lifecycle::command::{self, Asked, Command, Refused};
use guardian_lifecycle::{Observed, Step, in_words, refusal};
use guardian_policy::Policy;
use jiff::{SignedDuration, Timestamp};
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};

use super::failure::Failure;
use super::now;
use super::set::Set;

/// How often the runner is asked again, with the same run ID, after the connection was lost. This is enough while API servers are replaced
/// one after another; after that, the controller takes over.
const ASK_AGAIN: u32 = 3;
/// Pause before asking again.
const PAUSE: Duration = Duration::from_secs(2);
/// Interval at which the listener can update its status line.
const TICK: Duration = Duration::from_secs(1);
/// How long a run whose connection was closed may take to end. The runner kills it after 5 s.
const ABANDONED: Duration = Duration::from_secs(10);

/// Receives the output of a run.
pub(crate) trait Listener: Send {
    /// Takes output that has arrived as a line of the protocol.
    fn take(&mut self, streamed: &Streamed);
    /// Takes standard output that has arrived without encoding.
    fn take_raw(&mut self, bytes: &[u8]);
    /// The connection was lost, and will be opened again. Output is missing from here on.
    fn lost(&mut self, why: &str);
    /// Is called once a second.
    fn tick(&mut self) {}
}

struct Deaf;

impl Listener for Deaf {
    fn take(&mut self, _: &Streamed) {}
    fn take_raw(&mut self, _: &[u8]) {}
    fn lost(&mut self, _: &str) {}
}

/// Runs commands in the pods of one StatefulSet.
pub(crate) struct Runner {
    pub(crate) set: Set,
    pub(crate) policy: Arc<Policy>,
    /// The caller's name.
    pub(crate) who: String,
    /// How far the API server's clock is ahead of this machine's.
    ahead: SignedDuration,
    /// The most bytes per second that a backup reads.
    pub(crate) rate_limit: Option<NonZeroU64>,
}

/// Keeps the exit code of a usage error.
pub(crate) fn refused(refused: Refused) -> Failure {
    Failure::of(refused.is_usage(), refused)
}

impl Runner {
    /// Fails unless the StatefulSet has an approved policy.
    pub(crate) async fn of(set: Set) -> Result<Self, Failure> {
        let policy = set.policy(&set.observe().await?).await?;
        Ok(Self::with(set, policy).await)
    }

    /// Takes the commands from a policy that need not be stored.
    pub(crate) async fn with(set: Set, policy: Arc<Policy>) -> Self {
        let (who, ahead) = (set.cluster.whoami().await, set.cluster.ahead().await);
        Self { set, policy, who, ahead, rate_limit: None }
    }

    /// The time by the API server's clock.
    pub(crate) fn now(&self) -> Timestamp {
        now().saturating_add(self.ahead).unwrap_or(Timestamp::MAX)
    }

    pub(crate) fn asked<'a>(&'a self, command: &'a Command) -> Asked<'a> {
        Asked { command, who: &self.who, now: self.now() }
    }

    /// Adds a run to a ledger in memory, and returns what the runner has to be asked.
    pub(crate) fn plan(
        &self,
        observed: &Observed,
        ledger: &mut Ledger,
        ordinal: u32,
        command: &Command,
    ) -> Result<Order, Failure> {
        let step = command::claim(observed, &self.policy, &ledger.state, ordinal, &self.asked(command)).map_err(refused)?;
        step.apply(ledger);
        let run_id = step.starts().unwrap_or_default();
        let order = prepared(observed, &self.policy, &ledger.state, run_id, &command.hook);
        let mut order = order.ok_or_else(|| refused(Refused::NotThere(run_id.to_owned())))?;
        (order.request.stream, order.request.raw) = (true, true);
        Ok(order)
    }

    /// Records a run in the ledger before it starts. `first` can refuse it, or change the ledger in the same write.
    pub(crate) async fn claim<T>(
        &self,
        observed: &Observed,
        ordinal: u32,
        command: &Command,
        first: impl Fn(&mut State) -> Result<T, String>,
    ) -> Result<(Order, T), Failure> {
        let claim = |ledger: &mut Ledger| {
            let result = first(&mut ledger.state)?;
            Ok((self.plan(observed, ledger, ordinal, command)?, result))
        };
        Ok(self.set.change_ledger(claim).await?.1)
    }

    /// A run that is not recorded and waits for no other, because it only reads, or runs in a copy that nobody else uses.
    pub(crate) async fn unrecorded(&self, ordinal: u32, command: &Command) -> Result<Order, Failure> {
        let (view, mut ledger) = (self.set.observe().await?, self.set.ledger().await?);
        ledger.state.episodes.clear();
        self.plan(view.observed(), &mut ledger, ordinal, command)
    }

    /// Starts a run, and waits for its outcome. The error says why that is unknown.
    pub(crate) async fn wait(&self, order: &Order, listener: &Mutex<impl Listener>) -> Result<Outcome, String> {
        let (exec, mut tries_left) = (PodExec::new(self.set.cluster.client.clone()), ASK_AGAIN);
        loop {
            let mut heard = |streamed: &Streamed| listener.lock().take(streamed);
            let mut raw = |bytes: &[u8]| listener.lock().take_raw(bytes);
            let asked = tokio::select! {
                asked = exec.run_heard(order, &mut heard, &mut raw) => asked,
                never = tick(listener) => match never {},
            };
            let lost = match asked {
                Ok(Outcome { result: RunResult::Refused { why: why @ Refusal::StillRunning }, .. }) => refusal(&why),
                // The earlier request may have started the run, in a container that has been replaced since.
                Ok(outcome @ Outcome { result: RunResult::NotStarted { .. } | RunResult::NotFound { .. }, .. })
                    if tries_left < ASK_AGAIN =>
                {
                    return Err(format!("the connection was lost, and afterwards {}", in_words("the runner", &outcome)));
                }
                Ok(outcome) => return Ok(outcome),
                Err(error) if tries_left == ASK_AGAIN && error.is_before_the_request() => {
                    return Ok(not_started(order, errors::chain(&error)));
                }
                Err(error) => errors::chain(&error),
            };
            if tries_left == 0 {
                return Err(lost);
            }
            tries_left -= 1;
            listener.lock().lost(&lost);
            sleep(PAUSE).await;
        }
    }

    /// Runs a task or hook in the pods of its target without its output, up to the first failure.
    pub(crate) async fn run_quietly(&self, name: &str) -> Result<(), Failure> {
        let (command, view) = (command::find(&self.policy, name).map_err(refused)?, self.set.observe().await?);
        for ordinal in command::pods(view.observed(), &self.policy, &command, None).map_err(refused)? {
            let (mut order, ()) = self.claim(view.observed(), ordinal, &command, |_| Ok(())).await?;
            (order.request.stream, order.request.raw) = (false, false);
            let outcome = self.wait(&order, &Mutex::new(Deaf)).await;
            let outcome = outcome.map_err(|why| format!("the outcome of {name} in pod {} is unknown: {why}", order.pod))?;
            // The controller records the outcome if this fails.
            drop(self.close(view.observed(), &order, &outcome, |_| ()).await);
            if outcome.result != (RunResult::Exited { code: 0 }) {
                return Err(format!("pod {}: {}", order.pod, in_words(&command.name, &outcome)).into());
            }
        }
        Ok(())
    }

    /// The outcome of a run whose connection the caller has closed, if it ends within a few seconds.
    pub(crate) async fn abandoned(&self, order: &Order) -> Option<Outcome> {
        let mut question = order.clone();
        // The runner answers an empty command with the outcome of the run that has its ID.
        (question.request.program, question.request.stream) = (Program::Command(Vec::new()), false);
        let outcome = timeout(ABANDONED, PodExec::new(self.set.cluster.client.clone()).run(&question)).await.ok()?.ok()?;
        (!matches!(outcome.result, RunResult::Refused { .. })).then_some(outcome)
    }

    /// Records the outcome in the ledger, unless the controller has already done so, and applies `also` in the same write. Returns whether
    /// the controller recreates the pod because of the outcome.
    pub(crate) async fn close(
        &self,
        observed: &Observed,
        order: &Order,
        outcome: &Outcome,
        also: impl Fn(&mut State),
    ) -> Result<bool, Failure> {
        let close = |ledger: &mut Ledger| {
            let step = command::close(observed, &self.policy, &ledger.state, &order.request.run_id, outcome, self.now());
            step.iter().for_each(|step| step.apply(ledger));
            also(&mut ledger.state);
            Ok(matches!(step, Some(Step::Proceed { .. })))
        };
        Ok(self.set.change_ledger(close).await?.1)
    }
}

/// The outcome of a claimed run that the runner was never asked for.
pub(crate) fn not_started(order: &Order, message: String) -> Outcome {
    Outcome::of(&order.request.run_id, RunResult::NotStarted { message })
}

async fn tick(listener: &Mutex<impl Listener>) -> Infallible {
    let mut ticks = interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        listener.lock().tick();
    }
}
