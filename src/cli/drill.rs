//! `guardian drill`: installs a copy of a StatefulSet in a new namespace, writes to it, and causes one incident after the other.

mod report;

use std::path::Path;
use std::time::Duration;

use guardian_advice::drill::incident::Incident;
use guardian_objects::quantity;
use guardian_policy::Resource;

use super::flags::files::Files;
use super::flags::target::WithoutVolumes;
use super::flags::{duration, set_name};
use super::output::Output;
use crate::ops::drill::{Drill, Ended, Original};
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::sandbox::Usage;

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
  full-disk      the volume is full for a minute. It is skipped if the volume shares its file system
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
  { helm get manifest db; helm get hooks db; } | guardian drill -f - -f policy.yaml
  guardian drill -f examples/postgres --fill 500Mi --incident evict:primary,hang:primary
  guardian drill -f examples/redis-failover --random 30m --seed 7 -o json")]
pub(super) struct Args {
    /// Name of the StatefulSet, if the manifests have several that are not one group
    #[arg(value_parser = set_name)]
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
    #[arg(long, value_name = "DURATION", value_parser = duration(24))]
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
    /// Whole seconds after which a client gives up a write and connects again (default: the policy's, usually 5s)
    #[arg(long, value_name = "DURATION", value_parser = duration(1))]
    write_timeout: Option<Duration>,
    /// How long the StatefulSet may take to recover from an incident
    #[arg(long, value_name = "DURATION", value_parser = duration(24), default_value = "10m")]
    timeout: Duration,
    /// Cause the incidents without the guardian, for comparison
    #[arg(long)]
    without_guardian: bool,
    /// Start a copy that has Secrets although this cluster is not shown to enforce NetworkPolicies
    #[arg(long)]
    skip_isolation_test: bool,
    /// For PostgreSQL: archive the copy into a temporary repository, and restore it to a moment after the incidents. It needs restic
    #[arg(long, conflicts_with = "without_guardian")]
    point_in_time: bool,
    /// Name of the namespace to create, which must not exist (default: guardian-drill- and five letters)
    #[arg(long, value_name = "NAME")]
    new_namespace: Option<String>,
    #[command(flatten)]
    without: WithoutVolumes,
    /// The StorageClass of the copy's volumes (default: that of the original)
    #[arg(long, value_name = "CLASS")]
    storage_class: Option<String>,
    /// Do not delete the namespace at the end
    #[arg(long)]
    keep: bool,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

/// The exit code if an incident has failed.
const BROKEN: u8 = 3;
/// The exit code if the drill has not tested what it was asked for.
const INCOMPLETE: u8 = 4;

fn megabytes(text: &str) -> Result<u64, String> {
    let bytes = quantity::parse(text.strip_suffix('B').unwrap_or(text), Resource::Memory).filter(|bytes| *bytes >= 1_000_000);
    bytes.map(|bytes| bytes.div_ceil(1_000_000)).ok_or_else(|| "write a size of at least 1M, such as 500Mi or 2G".to_owned())
}

/// Returns the exit code.
pub(super) fn run(args: &Args, connection: &Connection) -> Result<u8, Failure> {
    let original = Original::read(&args.manifests.files, &args.manifests.policy, args.set.as_deref(), args.namespace.as_deref())?;
    let drill = args.drill();
    drill.check(&original)?;
    connection.run_with_controller(async |cluster| {
        let Ended { report, interrupted } = drill.run(cluster, original, report::progress).await?;
        if !report.rows.is_empty() {
            args.output.print(|out| report::text(out, &report), || report::document(&report))?;
        }
        Ok(match interrupted? {
            Some(signal) => 128 + signal,
            None if report.has_failed() => BROKEN,
            None if report.is_incomplete() => INCOMPLETE,
            None => 0,
        })
    })
}

impl Args {
    fn drill(&self) -> Drill<'_> {
        Drill {
            namespace: self.new_namespace.clone().unwrap_or_else(|| Usage::DRILL.new_namespace()),
            incidents: &self.incidents,
            random: self.random.map(|time| (time, self.seed.unwrap_or_else(|| fastrand::u32(..)))),
            fill: self.fill,
            update_to: self.update_to.as_deref(),
            service: self.service.as_deref(),
            client_node: self.client_node.as_deref(),
            write_timeout: self.write_timeout,
            timeout: self.timeout,
            without_guardian: self.without_guardian,
            point_in_time: self.point_in_time,
            tests_isolation: !self.skip_isolation_test,
            without_volumes: &self.without.volumes,
            storage_class: self.storage_class.as_deref(),
            keeps_namespace: self.keep,
            has_used_stdin: self.manifests.files.iter().chain(&self.manifests.policy).any(|path| path == Path::new("-")),
        }
    }
}
