//! Asks the runner in a pod to run a command, and waits for its outcome.
//!
//! | module | what |
//! |---|---|
//! | `order`, `error` | what the runner is asked for, and why there is no outcome |
//! | `session` | the runner's output over one exec |
//! | `connections` | connections that stay open for the next queries |
//! | `copy` | copies the runner into a running container, and starts it there |
//! | `awaited` | notices that a command holds the data |
//! | `page` | reads the results that a pod's agent serves |

mod awaited;
mod connections;
mod copy;
mod error;
mod order;
mod page;
mod session;

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use awaited::Awaited;
use connections::{OpenConnections, Place};
pub use copy::{Installation, Installed, Removal};
use error::CONNECT;
pub use error::ExecError;
use futures::future::{BoxFuture, Either, pending, select};
use guardian_hook::protocol::{Collect, Collected, Outcome, Request, RunResult, Streamed, frame};
use guardian_ledger::copied_runners::RunnerPlace;
use guardian_objects::names;
use kube::Client;
use order::Container;
pub use order::{HeldFor, OnAnswer, Order, Queries, Snapshots};
use session::{RunnerOutput, Session};
use tokio::sync::{Notify, watch};
use tokio::time::timeout;

use crate::exec::{Process, Usage};

/// Time beyond the hook's own timeout in which the runner kills what it started, reaps it and answers.
const SLACK: Duration = Duration::from_secs(20);
/// How long a connection that was made in advance is of use: half the time for which the runner waits for its first message.
const IN_ADVANCE: Duration = Duration::from_secs(5);

/// Runs commands in pods. A run with the same ID can be requested repeatedly; it is started only once.
pub trait Exec: Send + Sync {
    /// Requests one run and waits for its outcome.
    fn run<'a>(&'a self, order: &'a Order) -> BoxFuture<'a, Result<Outcome, ExecError>>;

    /// Requests one run that holds something, with `ready` as the line that says so. `meanwhile` goes on for as long as it does; once that is over, it is
    /// let go.
    fn hold<'a>(
        &'a self,
        order: &'a Order,
        ready: Option<&'a str>,
        meanwhile: BoxFuture<'a, ()>,
    ) -> BoxFuture<'a, Result<Outcome, ExecError>>;

    /// Runs the queries once, passes each answer on as it arrives, and returns when all have arrived. If a connection is open, it is used.
    fn collect<'a>(&'a self, queries: &'a Queries, heard: OnAnswer<'a>) -> BoxFuture<'a, Result<(), ExecError>>;

    /// Connects to the container in advance, while the caller still finds out what to ask or to say there.
    fn connect<'a>(&'a self, queries: &'a Queries) -> BoxFuture<'a, ()> {
        let _ = queries;
        Box::pin(async {})
    }

    /// Whether an open connection is waiting for these queries. They then cost a tenth of a new exec.
    fn is_open(&self, queries: &Queries) -> bool {
        let _ = queries;
        false
    }

    /// Completes when the open connection to a container ends, and says whether its runner was killed. It is `None` without such a connection.
    fn is_killed(&self, namespace: &str, pod_uid: &str, container: &str) -> Option<BoxFuture<'static, bool>> {
        let _ = (namespace, pod_uid, container);
        None
    }

    /// Reads what the agent at this address serves, and passes each line on. The first line identifies the agent.
    fn read<'a>(&'a self, agent: SocketAddr, heard: OnAnswer<'a>) -> BoxFuture<'a, Result<(), ExecError>>;

    /// Copies the runner into one folder of a running container.
    fn install<'a>(&'a self, installation: &'a Installation<'_>) -> BoxFuture<'a, Result<Installed, ExecError>>;

    /// Deletes a copied runner with its folder.
    fn remove<'a>(&'a self, removal: &'a Removal<'_>) -> BoxFuture<'a, Result<(), ExecError>>;
}

/// The runner in a real pod, reached through `pods/exec`.
pub struct PodExec {
    client: Client,
    /// Connections that stay open for the next queries.
    connections: OpenConnections,
}

impl PodExec {
    /// Uses this client.
    #[must_use]
    pub fn new(client: Client) -> Self {
        Self { client, connections: OpenConnections::default() }
    }

    /// Like [`Exec::run`], but also passes on the command's output as it arrives, if the request has `stream`. `raw` gets the
    /// standard output that the runner sends without encoding, and `heard` all other output.
    ///
    /// # Errors
    /// Like [`Exec::run`].
    pub async fn run_heard(
        &self,
        order: &Order,
        heard: &mut (dyn FnMut(&Streamed) + Send),
        raw: &mut (dyn FnMut(&[u8]) + Send),
    ) -> Result<Outcome, ExecError> {
        let request = &order.request;
        let limit = CONNECT + Duration::from_millis(request.timeout_ms) + SLACK;
        let message = frame(request)?;
        let usage = if request.receipts { Usage::RECEIPTS } else { Usage::COMMAND };
        let mut session = open_for(usage, &self.client, order.container(), order.runner.as_ref(), RUN).await?;
        let ended = Notify::new();
        let mut outcome: Option<Outcome> = None;
        let mut listener = |line: &[u8]| {
            if let Ok(streamed) = serde_json::from_slice::<Streamed>(line) {
                heard(&streamed);
                return false;
            }
            if let Some(own) = serde_json::from_slice::<Outcome>(line).ok().filter(|said| said.run_id == request.run_id) {
                outcome = Some(own);
                ended.notify_one();
            }
            true
        };
        let output = timeout(limit, session.converse_raw(&message, &mut listener, raw, ended.notified())).await;
        // The outcome is the last line. Dropping the session closes the connection, for which the runner waits.
        match outcome {
            Some(outcome) => Ok(outcome),
            None => output.unwrap_or(Err(ExecError::Silent(limit)))?.ok_or(ExecError::Cut)?.outcome(&request.run_id),
        }
    }

    /// Makes an exec for the command. Over a connection that is open for queries, it starts a tenth of a second earlier. The exec is made in any case, finds
    /// the command running, and waits for its outcome, too.
    async fn carry_out(&self, order: &Order) -> Result<Outcome, ExecError> {
        let limit = CONNECT + Duration::from_millis(order.request.timeout_ms) + SLACK;
        let Order { namespace, container, request, .. } = order;
        let message = frame(request)?;
        let exec = async {
            let converse = async {
                let mut session = open(&self.client, order.container(), order.runner.as_ref(), RUN).await?;
                session.converse(&message, &mut |_| true, pending()).await?.ok_or(ExecError::Cut)
            };
            timeout(limit, converse).await.unwrap_or(Err(ExecError::Silent(limit)))?.outcome(&request.run_id)
        };
        let place = Place::new(namespace, &request.pod_uid, container);
        match self.connections.take(&place).filter(|_| !order.only_asks()) {
            Some(session) => first_outcome(pin!(exec), pin!(over(session, request))).await,
            None => exec.await,
        }
    }
}

impl Exec for PodExec {
    fn run<'a>(&'a self, order: &'a Order) -> BoxFuture<'a, Result<Outcome, ExecError>> {
        Box::pin(self.carry_out(order))
    }

    fn hold<'a>(
        &'a self,
        order: &'a Order,
        ready: Option<&'a str>,
        meanwhile: BoxFuture<'a, ()>,
    ) -> BoxFuture<'a, Result<Outcome, ExecError>> {
        Box::pin(async move {
            let request = &order.request;
            let longest = request.timeout_ms.max(request.undo_timeout_ms.unwrap_or_default());
            let limit = CONNECT + Duration::from_millis(longest) + SLACK;
            let mut session = open(&self.client, order.container(), order.runner.as_ref(), HOLD).await?;
            let (begun, mut awaited) = (Notify::new(), Awaited::new(ready));
            let mut listener = |line: &[u8]| {
                let Ok(streamed) = serde_json::from_slice::<Streamed>(line) else { return true };
                if streamed.bytes().is_some_and(|(is_stderr, bytes)| !is_stderr && awaited.comes_with(&bytes)) {
                    begun.notify_one();
                }
                false
            };
            let message = frame(request)?;
            let stages: [(&[u8], BoxFuture<'_, ()>); 3] =
                [(&message, Box::pin(begun.notified())), (&[], meanwhile), (LET_GO, Box::pin(pending()))];
            for (message, enough) in stages {
                let output = timeout(limit, session.converse(message, &mut listener, enough)).await;
                if let Some(output) = output.unwrap_or(Err(ExecError::Silent(limit)))? {
                    return output.outcome(&request.run_id);
                }
            }
            Err(ExecError::Cut)
        })
    }

    fn collect<'a>(&'a self, queries: &'a Queries, heard: OnAnswer<'a>) -> BoxFuture<'a, Result<(), ExecError>> {
        Box::pin(async move {
            let (place, message) = (Place::of(queries), frame(&queries.request)?);
            let answered = AtomicBool::new(false);
            let mut heard = |line| {
                answered.store(true, Ordering::Relaxed);
                heard(line);
            };
            // Slow queries end their connection, and must leave the open one, with its monitor, to the quick ones.
            let mut kept = if may_use_open(queries) { self.connections.take(&place) } else { None };
            loop {
                let is_kept = kept.is_some();
                let mut session = match kept.take() {
                    Some(session) => session,
                    None => open(&self.client, queries.container(), queries.runner.as_ref(), COLLECT).await?,
                };
                match ask(&mut session, queries, &message, &mut heard).await {
                    Ok(None) => {
                        self.connections.put(place, session, Duration::from_millis(queries.request.wait_ms));
                        return Ok(());
                    }
                    // The runner or the connection had already ended, so nothing was run. A new connection shows at once what is wrong.
                    Ok(Some(_)) | Err(ExecError::Cut) if is_kept && !answered.load(Ordering::Relaxed) => {}
                    Ok(Some(output)) => return output.collected(),
                    Err(error) => return Err(error),
                }
            }
        })
    }

    fn connect<'a>(&'a self, queries: &'a Queries) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let place = Place::of(queries);
            // What keeps it from connecting is said by the queries themselves.
            if self.connections.takes(&place)
                && let Ok(session) = open(&self.client, queries.container(), queries.runner.as_ref(), COLLECT).await
            {
                self.connections.put(place, session, IN_ADVANCE);
            }
        })
    }

    fn read<'a>(&'a self, agent: SocketAddr, heard: OnAnswer<'a>) -> BoxFuture<'a, Result<(), ExecError>> {
        Box::pin(page::read(agent, heard))
    }

    fn install<'a>(&'a self, installation: &'a Installation<'_>) -> BoxFuture<'a, Result<Installed, ExecError>> {
        Box::pin(installation.carry_out(&self.client))
    }

    fn remove<'a>(&'a self, removal: &'a Removal<'_>) -> BoxFuture<'a, Result<(), ExecError>> {
        Box::pin(removal.carry_out(&self.client))
    }

    fn is_open(&self, queries: &Queries) -> bool {
        may_use_open(queries) && self.connections.has(&Place::of(queries))
    }

    fn is_killed(&self, namespace: &str, pod_uid: &str, container: &str) -> Option<BoxFuture<'static, bool>> {
        self.connections.is_killed(&Place::new(namespace, pod_uid, container))
    }
}

const fn may_use_open(queries: &Queries) -> bool {
    queries.request.wait_ms > 0 || queries.request.probes.is_empty()
}

/// What has become of a command that was sent over an open connection.
enum RecordedOutcome {
    Ended(Outcome),
    /// The runner is too old for this, or was gone, and has started nothing.
    NotTaken,
    /// The connection was lost.
    Unknown,
}

async fn over(mut session: Session, request: &Request) -> RecordedOutcome {
    let asked = Collect { run: Some(Box::new(request.clone())), ..Collect::new(request.pod_uid.clone(), Vec::new()) };
    let Ok(message) = frame(&asked) else { return RecordedOutcome::NotTaken };
    match session.converse(&message, &mut |_| true, pending()).await {
        Ok(Some(output)) => match output.outcome(&request.run_id) {
            Ok(outcome) => RecordedOutcome::Ended(outcome),
            Err(_) if matches!(output.collected(), Err(ExecError::Refused(_))) => RecordedOutcome::NotTaken,
            Err(_) => RecordedOutcome::Unknown,
        },
        _ => RecordedOutcome::Unknown,
    }
}

/// The outcome that arrives first. A command that could not be recorded in the pod reports its outcome only over the connection that has started it. If that is
/// lost, the command may have run.
async fn first_outcome(
    exec: impl Future<Output = Result<Outcome, ExecError>> + Unpin,
    sooner: impl Future<Output = RecordedOutcome> + Unpin,
) -> Result<Outcome, ExecError> {
    let (told, sooner) = match select(exec, sooner).await {
        Either::Left((Ok(outcome), _)) if !matches!(outcome.result, RunResult::Interrupted | RunResult::Refused { .. }) => {
            return Ok(outcome);
        }
        Either::Left((told, sooner)) => (told, timeout(SLACK, sooner).await.unwrap_or(RecordedOutcome::Unknown)),
        Either::Right((RecordedOutcome::Ended(outcome), _)) => return Ok(outcome),
        Either::Right((sooner, exec)) => (exec.await, sooner),
    };
    match (told, sooner) {
        (_, RecordedOutcome::Ended(outcome)) => Ok(outcome),
        (Err(error), RecordedOutcome::Unknown) if error.is_before_the_request() => Err(ExecError::Cut),
        (told, _) => told,
    }
}

/// The runner's subcommand for a run.
const RUN: &str = "run";
/// The same for queries.
const COLLECT: &str = "collect";
/// The same for a run that holds something, and what lets it go.
const HOLD: &str = "hold";
const LET_GO: &[u8] = b"\n";

/// Sends the queries over a connection. Returns the runner's output if the runner has ended, and `None` if it waits for more. Answers arrive
/// one by one, so a dead connection is noticed as soon as one of them is overdue.
async fn ask(
    session: &mut Session,
    queries: &Queries,
    message: &[u8],
    heard: OnAnswer<'_>,
) -> Result<Option<RunnerOutput>, ExecError> {
    let times = || queries.request.probes.iter().map(|probe| Duration::from_millis(probe.timeout_ms));
    let limit = CONNECT + times().sum::<Duration>() + SLACK;
    // Each answer has only its own time, without the slack: a failover waits until a pod behind a cut network counts as silent.
    let silence = |answered: usize| CONNECT + times().nth(answered).or(times().max()).unwrap_or(SLACK);
    let (answered, mut answers) = watch::channel(0);
    let all = Notify::new();
    let mut listener = |line: &[u8]| {
        if let Ok(line) = serde_json::from_slice(line) {
            answered.send_modify(|count| *count += usize::from(matches!(line, Collected::Probe(_))));
            // The runner reports the resource usage last.
            let is_last = matches!(line, Collected::Usage(_));
            heard(line);
            if is_last {
                all.notify_one();
            }
        }
        true
    };
    let output = timeout(limit, session.converse(message, &mut listener, all.notified()));
    let overdue = async {
        loop {
            let silence = silence(*answers.borrow_and_update());
            if !matches!(timeout(silence, answers.changed()).await, Ok(Ok(()))) {
                return silence;
            }
        }
    };
    tokio::select! {
        output = output => output.unwrap_or(Err(ExecError::Silent(limit))),
        silence = overdue => Err(ExecError::Silent(silence)),
    }
}

/// Starts a subcommand of the runner.
async fn open(
    client: &Client,
    container: Container<'_>,
    runner: Option<&RunnerPlace>,
    command: &str,
) -> Result<Session, ExecError> {
    open_for(if command == COLLECT { Usage::QUERIES } else { Usage::COMMAND }, client, container, runner, command).await
}

async fn open_for(
    usage: Usage,
    client: &Client,
    container: Container<'_>,
    runner: Option<&RunnerPlace>,
    command: &str,
) -> Result<Session, ExecError> {
    let words = match runner {
        Some(place) => copy::launcher(place, command),
        None => vec![names::RUNNER.to_owned(), command.to_owned()],
    };
    let connecting = Process::start(client, container, words, true, usage);
    match timeout(CONNECT, connecting).await {
        Ok(Ok(process)) => Ok(Session::new(process)),
        Ok(Err(error)) => Err(refused(error)),
        Err(_) => Err(ExecError::Silent(CONNECT)),
    }
}

fn refused(error: kube::Error) -> ExecError {
    match &error {
        kube::Error::Api(status) if status.code == 403 => ExecError::Denied(error),
        _ => ExecError::Unreachable(error),
    }
}

#[cfg(test)]
mod tests;
