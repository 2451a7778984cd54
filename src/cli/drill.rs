//! `guardian drill`: installs a copy of a StatefulSet in a new namespace, writes to it, and causes one incident after the other.
//!
//! | module | what |
//! |---|---|
//! | `incident` | what can happen to the copy, and how `--incident` names it |
//! | `original`, `copy`, `commands` | the manifests, what the drill adds to their [isolated copy](guardian_core::copy), and the policy's commands as files and as a client |
//! | `sandbox` | the namespace. Every request that changes something goes through it |
//! | `trial`, `cause`, `members` | one incident from its beginning to its row, how it is caused, and when it is over |
//! | `writes`, `report` | what was acknowledged and lost, and the output |

mod cause;
mod commands;
mod copy;
mod incident;
mod members;
mod original;
mod report;
mod sandbox;
mod trial;
mod writes;

use std::path::Path;
use std::time::Duration;

use fastrand::Rng;
use guardian_core::copy::ClusterInfo;
use guardian_core::policy::{self, Resource};
use guardian_core::quantity;
use tokio::time::Instant;

use super::connection::Connection;
use super::table;
use super::target::WithoutVolumes;
use crate::cli::files::Files;
use crate::ops::cluster::{self, Cluster};
use crate::ops::copy::cluster_info;
use crate::ops::failure::Failure;
use crate::ops::signals::Signals;
use cause::Options;
use copy::{Changes, Copy};
use incident::{Fault, Incident};
use original::Original;
use report::{Report, Row};
use sandbox::Sandbox;
use trial::Trials;

/// Test a policy on a copy of your StatefulSet: cause real incidents under writes, and count what is lost
///
/// Installs the manifests in a new namespace, writes continuously, and causes one incident at a time. After each one, it waits until the
/// StatefulSet has recovered, and compares every member with the acknowledged writes. At the end it deletes the namespace, also after Ctrl-C.
///
/// Manifests that could reach outside of that namespace are refused. You need permission to create a namespace, to enable it, and to manage it.
#[derive(Debug, clap::Args)]
#[command(after_help = "Incidents:
  crash, hang    the server is killed, or stopped for a while
  delete, evict  the pod is deleted, or evicted as by a drain
  lose-volume    the pod is deleted together with its volumes
  lag            the server is stopped while fresh data is written
These six take a target: crash:primary, crash:replica, crash:all, or an ordinal as in crash:2.
  switchover     the policy's switchover runs, and the former primary keeps running
  update         all pods are replaced by a change of their template
  scale-out[:N]  N pods are added (default: 1), and removed again
  scale-in[:N]   N pods are removed, and added again
  shutdown       the StatefulSet is scaled to zero, and back
  fill           fresh data is written
  manual         the drill waits while you cause something, such as the loss of a node
A plus joins faults that happen together: lag:replica+evict:primary.

Exit codes: 0 the policy has kept its promise; 1 the drill cannot run; 2 usage error; 3 a write was lost, or the StatefulSet has not recovered; 4 an incident of --incident was skipped, or all were; 130 or 143 the drill was interrupted.

Examples:
  guardian drill -f examples/postgres
  helm template cache ./valkey | guardian drill -f - -f policy.yaml
  guardian drill -f examples/postgres --fill 500Mi --incident evict:primary,hang:primary
  guardian drill -f examples/redis-failover --random 30m --seed 7 -o json")]
pub(super) struct Args {
    /// Name of the StatefulSet, if there are several among the manifests
    #[arg(value_parser = cluster::set_name)]
    set: Option<String>,
    #[command(flatten)]
    manifests: Files,
    /// Namespace for which the manifests were written (default: the one that they name). The drill never acts there
    #[arg(short, long)]
    namespace: Option<String>,
    /// Incidents in their order, separated by commas; repeatable (default: one of each usual kind)
    #[arg(long = "incident", value_name = "INCIDENT", value_delimiter = ',')]
    incidents: Vec<Incident>,
    /// Draw incidents at random for this time, from those of --incident if there are any
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    random: Option<Duration>,
    /// Seed for --random (default: a new one, which the report names)
    #[arg(long, value_name = "N", requires = "random")]
    seed: Option<u32>,
    /// Write this much data before the first incident, such as 500Mi
    #[arg(long, value_name = "SIZE", value_parser = megabytes)]
    fill: Option<u64>,
    /// Image to which `update` changes the database's container (default: the pods only restart)
    #[arg(long, value_name = "IMAGE")]
    update_to: Option<String>,
    /// Service through which the clients write (default: the one that leads to the primary)
    #[arg(long, value_name = "NAME")]
    service: Option<String>,
    /// Node of the clients, for a `manual` incident that hits another node
    #[arg(long, value_name = "NODE")]
    client_node: Option<String>,
    /// How long the StatefulSet may take to recover from an incident
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "10m")]
    timeout: Duration,
    /// Cause the incidents without the guardian, for comparison
    #[arg(long)]
    without_guardian: bool,
    /// Name of the namespace to create, which must not exist (default: guardian-drill- and five letters)
    #[arg(long, value_name = "NAME")]
    new_namespace: Option<String>,
    #[command(flatten)]
    without: WithoutVolumes,
    /// Do not delete the namespace at the end
    #[arg(long)]
    keep: bool,
    #[command(flatten)]
    report: table::Report,
}

/// The exit code if an incident has failed.
const BROKEN: u8 = 3;
/// The exit code if the drill has not tested what it was asked for.
const INCOMPLETE: u8 = 4;

fn duration(text: &str) -> Result<Duration, String> {
    let time = policy::duration(text).filter(|time| !time.is_zero() && *time <= Duration::from_hours(24));
    time.ok_or_else(|| "write a whole number and a unit, such as 90s, 30m or 1h30m, of at most 24h".to_owned())
}

fn megabytes(text: &str) -> Result<u64, String> {
    let bytes = quantity::parse(text.strip_suffix('B').unwrap_or(text), Resource::Memory).filter(|bytes| *bytes >= 1_000_000);
    bytes.map(|bytes| bytes.div_ceil(1_000_000)).ok_or_else(|| "write a size of at least 1M, such as 500Mi or 2G".to_owned())
}

/// Returns the exit code.
pub(super) fn run(args: &Args, connection: &Connection) -> Result<u8, Failure> {
    let original = Original::read(&args.manifests.files, &args.manifests.policy, args.set.as_deref(), args.namespace.as_deref())?;
    if args.fill.is_some() && original.commands.as_ref().is_none_or(|commands| commands.fill.is_none()) {
        return Err(Failure::usage(format!("--fill needs the command drill.fill in policy {}", original.policy.name)));
    }
    // What the manifests alone show is refused before a cluster is needed.
    let namespace = args.new_namespace.clone().unwrap_or_else(sandbox::new_name);
    args.changes(&namespace, &ClusterInfo::default()).plan(&original)?;
    connection.run(async |cluster| {
        let copy = Copy::of(original, &args.changes(&namespace, &cluster_info(&cluster).await))?;
        copy.notes.iter().for_each(|note| say!("Note: {note}"));
        copy.warnings.iter().for_each(|warning| say!("Warning: {warning}"));
        args.in_sandbox(cluster, &namespace, &copy).await
    })
}

impl Args {
    fn changes<'a>(&'a self, namespace: &'a str, cluster: &'a ClusterInfo) -> Changes<'a> {
        Changes {
            namespace,
            cluster,
            without_volumes: &self.without.volumes,
            service: self.service.as_deref(),
            client_node: self.client_node.as_deref(),
            sends_signals: self.candidates().iter().any(Incident::sends_signals),
            without_guardian: self.without_guardian,
        }
    }

    /// The incidents that run, or from which `--random` draws.
    fn candidates(&self) -> Vec<Incident> {
        match (self.incidents.is_empty(), self.random) {
            (false, _) => self.incidents.clone(),
            (true, None) => Incident::usual(),
            (true, Some(_)) => Incident::varied(),
        }
    }

    async fn in_sandbox(&self, cluster: Cluster, namespace: &str, copy: &Copy) -> Result<u8, Failure> {
        // A signal during the creation of the namespace is noticed after it, so that the namespace is deleted.
        let mut signals = Signals::new()?;
        let sandbox = Sandbox::create(cluster, namespace, copy.starts_guarded).await?;
        let seed = self.random.map(|_| self.seed.unwrap_or_else(|| fastrand::u32(..)));
        let mut report = Report::new(namespace, copy, !self.without_guardian, seed);
        report.needs_every_incident = !self.incidents.is_empty();
        let ended = tokio::select! {
            ended = Box::pin(self.drill(&sandbox, copy, &mut report)) => ended.map(|()| None),
            number = signals.recv() => Ok(Some(128 + number)),
        };
        let removed = if self.keep { sandbox.keep().await } else { sandbox.remove().await };
        if !report.rows.is_empty() {
            self.report.output.print(|out| report.text(out), || report.document())?;
        }
        if let (Err(_), Err(not_removed)) = (&ended, &removed) {
            say!("guardian: {not_removed}");
        }
        let interrupted = ended?;
        removed?;
        Ok(interrupted.unwrap_or(match (report.has_failed(), report.is_incomplete()) {
            (true, _) => BROKEN,
            (false, true) => INCOMPLETE,
            (false, false) => 0,
        }))
    }

    async fn drill(&self, sandbox: &Sandbox, copy: &Copy, report: &mut Report) -> Result<(), Failure> {
        let began = Instant::now();
        sandbox.install(copy, &self.report.installation).await?;
        let options = Options {
            timeout: self.timeout,
            update_to: self.update_to.as_deref(),
            installation: &self.report.installation,
            has_used_stdin: self.manifests.files.iter().chain(&self.manifests.policy).any(|path| path == Path::new("-")),
        };
        let mut trials = Trials::new(sandbox, copy, options, report.seed);
        report.add(trials.start(began).await?);
        let eject = (self.without_guardian && copy.starts_guarded).then_some(Fault::Eject);
        for preparation in eject.into_iter().chain(self.fill.map(Fault::Fill)) {
            report.add(trials.run(&Incident(vec![preparation])).await?);
        }
        report.preparations = report.rows.len();
        match self.random.zip(report.seed) {
            None => {
                for incident in self.candidates() {
                    report.add(trials.run(&incident).await?);
                }
            }
            Some((time, seed)) => {
                let (end, mut random, mut candidates) = (Instant::now() + time, Rng::with_seed(seed.into()), self.candidates());
                while Instant::now() < end && trials.has_recovered() && !candidates.is_empty() {
                    let incident = candidates.remove(random.usize(..candidates.len()));
                    let row: Row = trials.run(&incident).await?;
                    // An incident that does not apply is not drawn again.
                    candidates.extend((!row.is_skipped()).then_some(incident));
                    report.add(row);
                }
            }
        }
        Ok(())
    }
}
