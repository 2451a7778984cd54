//! How fast the webhook answers, compared with the least that any webhook does (a bare echo) and with a typical webhook in Go.
//!
//! Each round runs the same reviews and load against all three, one after the other. Other work on the machine slows all three, so the
//! ratios hold even where the figures themselves do not. Results go to standard output, progress to standard error.

mod bare;
mod certificates;
mod cluster;
mod create;
mod echo;
mod load;
mod report;
mod server;
mod stop;
mod verify;
mod versions;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{ExitCode, ExitStatus};
use std::sync::Arc;
use std::time::{Duration, Instant};

use clap::Parser as _;
use guardian_bench_core::{Case, SetupError, case, names};
use hyper::body::Bytes;
use rustls::ClientConfig;
use rustls::pki_types::InvalidDnsNameError;

use cluster::Cluster;
use load::{Call, Connection};
use report::{Row, Sample};
use server::{Kind, Server, Setup};
use verify::Expected;

/// A server that does not answer within this time after its start is considered broken.
const START: Duration = Duration::from_secs(20);
/// The interval between two attempts.
const RETRY: Duration = Duration::from_millis(10);
/// The guardian judges reviews above this size one at a time, and they are by far the most work for the other servers too.
const LARGE: usize = 64 << 10;
/// The longest that an answer may take if no other request is ahead of it, on any machine that is fit for measurements.
const ANSWER: Duration = Duration::from_secs(30);
/// The additional time for each large review that may be ahead in the queue. 1 MiB takes 25 to 60 ms of CPU, so 64 of them take 4 s; 1 s each allows
/// for a machine with a lot of other work.
const TURN: Duration = Duration::from_secs(1);
/// Bytes of requests that the guardian holds at once by default. It refuses requests beyond that.
const IN_FLIGHT: usize = 12 << 20;

/// Measure the webhook
#[derive(Debug, clap::Parser)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    Admission(Args),
    Create(create::Args),
    Stop(stop::Args),
    Versions(versions::Args),
    #[command(hide = true)]
    Echo(echo::Args),
    #[command(hide = true)]
    Bare(bare::Args),
}

/// The webhook beside an echo and a webhook in Go, on this machine alone
#[derive(Debug, clap::Args)]
struct Args {
    /// The guardian's binary, of a release build
    #[arg(long, value_name = "FILE")]
    guardian: PathBuf,
    /// The webhook in Go
    #[arg(long, value_name = "FILE")]
    peer: PathBuf,
    /// Rounds: each measures every case on every server
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Requests of a measurement, as a multiple of the usual
    #[arg(long, default_value_t = 1.0)]
    scale: f64,
    /// Only reviews in whose name this stands
    #[arg(long, default_value = "")]
    case: String,
    /// Connections at once
    #[arg(long, value_delimiter = ',', default_values_t = [1, 8, 64])]
    connections: Vec<usize>,
    /// Write the tables for a document there too
    #[arg(long, value_name = "FILE")]
    markdown: Option<PathBuf>,
}

fn main() -> ExitCode {
    let cli = Cli::parse();
    let run = async {
        match &cli.command {
            Command::Admission(args) => admission(args).await,
            Command::Create(args) => create::run(args).await,
            Command::Stop(args) => stop::run(args).await,
            Command::Versions(args) => versions::run(args).await,
            Command::Echo(args) => echo::run(args).await,
            Command::Bare(args) => bare::run(args).await,
        }
    };
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(BenchError::from);
    match runtime.and_then(|runtime| runtime.block_on(run)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            progress(&format!("bench: {error}"));
            ExitCode::FAILURE
        }
    }
}

async fn admission(args: &Args) -> Result<(), BenchError> {
    let directory = tempfile::tempdir()?;
    let cluster = Cluster::start()?;
    let cases: Vec<Case> = names().filter(|name| name.contains(&args.case)).filter_map(case).collect();
    let mut bench = Bench::new(directory.path(), &cluster, &args.guardian)?;
    bench.setup.peer.clone_from(&args.peer);
    bench.scale = args.scale;
    bench.check(&cases).await?;

    let mut rows: Vec<Row> = Vec::new();
    for case in &cases {
        rows.extend(args.connections.iter().map(|n| Row { case: case.name, connections: *n, samples: BTreeMap::new() }));
    }
    let started = Instant::now();
    for round in 1..=args.rounds {
        for row in &mut rows {
            let Some(case) = cases.iter().find(|case| case.name == row.case) else { continue };
            for kind in [Kind::Echo, Kind::Ours, Kind::Go] {
                let sample = bench.measure(kind, case, row.connections).await?;
                row.samples.entry(kind).or_default().push(sample);
            }
            progress(&format!("{:4} s  round {round}/{}  {}", started.elapsed().as_secs(), args.rounds, row.line()));
        }
    }
    if let Some(path) = &args.markdown {
        std::fs::write(path, report::markdown(&rows))?;
    }
    rows.iter().for_each(|row| result(&row.line()));
    Ok(())
}

/// State shared by all measurements.
struct Bench {
    setup: Setup,
    tls: Arc<ClientConfig>,
    scale: f64,
    /// The guardian's answers, by case.
    answers: BTreeMap<&'static str, Bytes>,
}

impl Bench {
    /// Writes the files that the servers need into the directory. The benchmark has no peer yet.
    fn new(directory: &Path, cluster: &Cluster, guardian: &Path) -> Result<Self, BenchError> {
        let tls = certificates::client(certificates::write(directory, certificates::NAME)?)?;
        let answers = directory.join("answers");
        std::fs::create_dir(&answers)?;
        let setup = Setup {
            directory: directory.to_owned(),
            answers,
            kubeconfig: cluster.kubeconfig(directory),
            guardian: guardian.to_owned(),
            peer: PathBuf::new(),
        };
        Ok(Self { setup, tls, scale: 1.0, answers: BTreeMap::new() })
    }

    /// Sends each case to the guardian and the Go webhook once, verifies the answers in full, and keeps the guardian's for the echo.
    async fn check(&mut self, cases: &[Case]) -> Result<(), BenchError> {
        for kind in [Kind::Ours, Kind::Go] {
            let mut server = Server::start(kind, &self.setup)?;
            for case in cases {
                let (_, answer) = self.first(kind, &mut server, case).await?;
                verify::rewrite(&case.review, &answer)?;
                if kind == Kind::Ours {
                    std::fs::write(self.setup.answers.join(case.name), &answer)?;
                    self.answers.insert(case.name, answer);
                }
            }
        }
        progress(&format!("both webhooks rewrite all {} reviews in full", cases.len()));
        Ok(())
    }

    /// Each measurement starts its own server, so that the memory is that of this load only.
    async fn measure(&self, kind: Kind, case: &Case, connections: usize) -> Result<Sample, BenchError> {
        let mut server = Server::start(kind, &self.setup)?;
        let (first, _) = self.first(kind, &mut server, case).await?;
        drop(first);
        let requests = ((usual(case) as f64 * self.scale) as usize).max(least(case, connections));
        let call = self.call(kind, &server, case, connections);
        let (warm, before) = call.warm(connections, requests / 10).await?;
        let cpu = server.cpu()?;
        let (_open, load) = load::drive(warm, requests).await?;
        let (cpu, memory) = (server.cpu()? - cpu, server.memory()?);
        server.alive()?;
        server.audited(1 + before.latencies.len() + load.latencies.len()).await?;
        if load.latencies.is_empty() || (load.refused > 0 && connections * case.review.len() <= IN_FLIGHT) {
            return Err(BenchError::Refused);
        }
        Ok(Sample::new(&load, cpu, memory))
    }

    /// Retries until the server gives its first answer.
    async fn first(&self, kind: Kind, server: &mut Server, case: &Case) -> Result<(Connection, Bytes), BenchError> {
        let call = self.call(kind, server, case, 1);
        let mut last = String::new();
        let tries = async {
            loop {
                server.alive()?;
                match call.connect().await {
                    Ok(mut connection) => match connection.once().await {
                        Ok(answer) => return Ok((connection, answer)),
                        Err(BenchError::Refused) => last = "it refuses".to_owned(),
                        Err(error) => return Err(error),
                    },
                    Err(error) => last = error.to_string(),
                }
                tokio::time::sleep(RETRY).await;
            }
        };
        let in_time = tokio::time::timeout(START, tries).await;
        in_time.unwrap_or_else(|_elapsed| Err(BenchError::NotReady { server: kind.name(), last }))
    }

    fn call(&self, kind: Kind, server: &Server, case: &Case, connections: usize) -> Call {
        let expected = match (kind, self.answers.get(case.name)) {
            (Kind::Go, Some(_)) => Expected::Patch,
            (_, Some(answer)) => Expected::Exactly(answer.clone()),
            (_, None) => Expected::Any,
        };
        Call {
            server: kind.name(),
            address: server.address,
            tls: Arc::clone(&self.tls),
            path: kind.path(case.name),
            body: Bytes::from(case.review.clone()),
            expected,
            deadline: deadline(case, connections),
        }
    }
}

/// The usual number of requests per measurement: some seconds of work for the slowest server, and enough for a 99th percentile. There are
/// fewer large ones: at 60 ms each, one at a time, they take 4 s, and their 99th percentile is the slowest.
fn usual(case: &Case) -> usize {
    match case.review.len() {
        0..=5_000 => 8_000,
        5_001..=20_000 => 4_000,
        _ => 60,
    }
}

/// The minimum number of requests, at which every connection is used. With 64 connections, large ones take 4 s to warm up and 4 s to measure.
fn least(case: &Case, connections: usize) -> usize {
    if case.review.len() > LARGE { connections } else { 2 * connections }
}

/// How long an answer may take while every connection has a request in flight. For large reviews on 64 connections: 30 s plus 64 times 1
/// s, of which 4 s are needed. The guardian itself refuses a review after 10 s.
fn deadline(case: &Case, connections: usize) -> Duration {
    let turns = if case.review.len() > LARGE { connections } else { 0 };
    ANSWER + TURN.saturating_mul(u32::try_from(turns).unwrap_or(u32::MAX))
}

/// Prints a line of the result.
fn result(line: &str) {
    // If the reader has closed the pipe, it does not want the rest.
    let _ = writeln!(std::io::stdout(), "{line}");
}

/// Prints a line of progress.
fn progress(line: &str) {
    let _ = writeln!(std::io::stderr(), "{line}");
}

/// Why a benchmark failed.
#[derive(Debug, thiserror::Error)]
enum BenchError {
    #[error(transparent)]
    Setup(#[from] SetupError),
    #[error("{0}")]
    Io(#[from] std::io::Error),
    #[error("no certificate can be made: {0}")]
    Certificate(#[from] rcgen::Error),
    #[error("TLS: {0}")]
    Tls(#[from] rustls::Error),
    #[error("a certificate file: {0}")]
    Pem(#[from] rustls::pki_types::pem::Error),
    #[error("the name of the servers: {0}")]
    Name(#[from] InvalidDnsNameError),
    #[error("HTTP: {0}")]
    Http(#[from] hyper::Error),
    #[error("a request cannot be made: {0}")]
    Request(#[from] hyper::http::Error),
    #[error("JSON: {0}")]
    Json(#[from] serde_json::Error),
    #[error("a part of the load has panicked: {0}")]
    Join(#[from] tokio::task::JoinError),
    #[error("{} cannot be started: {source}", program.display())]
    Start { program: OsString, source: std::io::Error },
    #[error("a server has ended with {status}; its log:\n{log}")]
    Ended { status: ExitStatus, log: String },
    #[error("the {server} server does not answer within {START:?}: {last}")]
    NotReady { server: &'static str, last: String },
    #[error("the kernel does not tell what a process uses")]
    Proc,
    #[error("the {server} server has not answered a request within {deadline:?}")]
    NoAnswer { server: &'static str, deadline: Duration },
    #[error("a request was refused that fits the bounds")]
    Refused,
    #[error("status {0}: {1}")]
    Status(u16, String),
    #[error("a wrong answer: {0}")]
    Wrong(String),
    #[error("the audit trail has {lines} lines for {requests} requests")]
    Audit { requests: usize, lines: u64 },
    #[error("the cluster: {0}")]
    Cluster(#[from] kube::Error),
    #[error("{0}")]
    Unfit(String),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_reviews_one_after_the_other_stay_within_the_deadline() {
        // A review of 1 MiB takes 60 ms at most. Here, other processes use seven eighths of the CPU.
        let turn = 8 * Duration::from_millis(60);
        for case in names().filter_map(case) {
            for connections in [1, 8, 64] {
                let queue = if case.name.ends_with("-1m") { turn * u32::try_from(connections).unwrap() } else { Duration::ZERO };
                let deadline = deadline(&case, connections);
                assert!(deadline >= ANSWER + queue, "{}/{connections}: {deadline:?}", case.name);
                assert!(least(&case, connections) >= connections, "{}: a connection without a request", case.name);
            }
        }
    }
}
