//! `guardian history`: what happened to a StatefulSet and what was done about it, from its ledger.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::pin::pin;

use futures::TryStreamExt as _;
use guardian_core::kubernetes::ordinal;
use guardian_core::ledger::{self, Episode, Ledger, Record, State};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::runtime::{WatchStreamExt as _, watcher};
use serde_json::{Value, json};

use super::connection::Connection;
use super::status;
use super::table::{self, Output, or_dash};
use crate::errors;
use crate::known::{Operation, Set, time};
use crate::ops::cluster::{self, Cluster};
use crate::ops::failure::Failure;
use crate::ops::ledger::parse;
use crate::ops::messages::printable;

/// Show what happened to a StatefulSet, and what the guardian did about it
///
/// Shows the last 200 records, oldest first, and operations in progress. The history is kept when the StatefulSet is deleted, as long as its volumes exist.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian history -n shop redis
  guardian history -n shop redis --pod redis-1 -o json
  guardian history -n shop redis --follow")]
pub(super) struct Args {
    /// The StatefulSet
    #[arg(value_parser = cluster::set_name)]
    set: String,
    /// Namespace (default: the current namespace)
    #[arg(short, long)]
    namespace: Option<String>,
    /// Show only this pod
    #[arg(long)]
    pod: Option<String>,
    /// Keep printing new records until interrupted
    #[arg(long)]
    follow: bool,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    args.output.follows(args.follow)?;
    connection.run(async |cluster| {
        let namespace = cluster.namespace_or_default(args.namespace.as_deref());
        if args.follow {
            return follow(args, &cluster, &namespace, &mut anstream::AutoStream::auto(io::stdout().lock())).await;
        }
        let ledger = read(args, &cluster, &namespace).await?;
        let operations = operations(args, &cluster, &namespace, &ledger.state).await;
        let document = || document(args, &namespace, &ledger, &operations);
        Ok(args.output.print(|out| text(args, &ledger, &operations, out), document)?)
    })
}

async fn read(args: &Args, cluster: &Cluster, namespace: &str) -> Result<Ledger, Failure> {
    let (set, name) = (&args.set, ledger::name_for(&args.set));
    let found: Option<ConfigMap> = cluster.find(namespace, &name).await?;
    let nothing = || {
        format!(
            "nothing is recorded for StatefulSet {set} in {namespace}: there is no ConfigMap {name}. The controller creates it when \
             it first sees a guarded pod start: `guardian status -n {namespace} {set}` shows whether the StatefulSet is guarded"
        )
    };
    parse(set, found.ok_or_else(nothing)?.data.as_ref())
}

/// Prints the existing records, then each new one as it is written.
async fn follow(args: &Args, cluster: &Cluster, namespace: &str, out: &mut impl Write) -> Result<(), Failure> {
    let this = watcher::Config::default().fields(&format!("metadata.name={}", ledger::name_for(&args.set)));
    let mut changes = pin!(watcher(cluster.api::<ConfigMap>(namespace), this).default_backoff().applied_objects());
    let mut printed = BTreeSet::new();
    writeln!(out, "{}", HEADINGS.join("  "))?;
    out.flush()?;
    let ended = |error| format!("the watch of the ledger ended: {}", errors::watch(&error));
    while let Some(map) = changes.try_next().await.map_err(ended)? {
        let ledger = parse(&args.set, map.data.as_ref())?;
        for record in ledger.records().filter(|record| args.shows(&record.pod)) {
            let row = printable(&cells(&record).join("  "));
            // Every change brings the whole ledger with its last 200 records. Lines that were already printed are skipped.
            if printed.insert(row.clone()) {
                writeln!(out, "{row}")?;
            }
        }
        out.flush()?;
    }
    Ok(())
}

const HEADINGS: [&str; 7] = ["TIME", "POD", "REASON", "HOOK", "ATTEMPT", "VERDICT", "MESSAGE"];

/// What is done with the StatefulSet as a whole, as `guardian status` says it. Nothing if it is gone, or the caller may not read enough.
async fn operations(args: &Args, cluster: &Cluster, namespace: &str, state: &State) -> Vec<Operation> {
    if state.restart.is_none() && state.shutdown.is_none() && state.holds.is_empty() && state.episodes.is_empty() {
        return Vec::new(); // at rest, the ledger is all that has to be read
    }
    let Ok(namespace) = cluster.namespace(namespace).await else { return Vec::new() };
    let (sets, _) = status::read(cluster, &namespace, Some(&args.set), (None, None)).await.unwrap_or_default();
    sets.iter().flat_map(Set::operations).collect()
}

fn text(args: &Args, ledger: &Ledger, operations: &[Operation], out: &mut impl Write) -> io::Result<()> {
    let records = ledger.records().filter(|record| args.shows(&record.pod));
    let mut rows: Vec<[String; 7]> = records.map(|record| cells(&record)).collect();
    let open = ledger.state.episodes.values().filter(|episode| args.shows(&episode.pod));
    rows.extend(open.map(going_on));
    rows.extend(operations.iter().filter_map(|operation| args.about(operation)));
    if rows.is_empty() {
        say!("nothing is recorded");
        return Ok(());
    }
    table::write(out, HEADINGS, &rows)
}

/// Writes records as `guardian history` does.
pub(super) fn table(out: &mut impl Write, records: &[Record]) -> io::Result<()> {
    table::write(out, HEADINGS, &records.iter().map(cells).collect::<Vec<_>>())
}

fn cells(record: &Record) -> [String; 7] {
    [
        time(record.at),
        record.pod.clone(),
        record.reason.clone(),
        record.hook.clone(),
        or_dash(record.attempt),
        record.verdict.as_str().to_owned(),
        record.message.clone(),
    ]
}

/// The row of an operation in progress, which has no record yet.
fn going_on(episode: &Episode) -> [String; 7] {
    [
        time(episode.opened),
        episode.pod.clone(),
        episode.reason.clone(),
        episode.hook.clone(),
        episode.attempts.to_string(),
        "Open".to_owned(),
        match episode.next {
            Some(next) => format!("{}: next attempt at {}", episode.why, time(next)),
            None => episode.why.clone(),
        },
    ]
}

fn document(args: &Args, namespace: &str, ledger: &Ledger, operations: &[Operation]) -> Value {
    let records: Vec<Record> = ledger.records().filter(|record| args.shows(&record.pod)).collect();
    let open = ledger.state.episodes.iter().filter(|(_, episode)| args.shows(&episode.pod));
    let open: serde_json::Map<String, Value> = open.map(|(id, episode)| (id.clone(), json!(episode))).collect();
    json!({
        "namespace": namespace,
        "set": args.set,
        "bootstrapped": ledger.state.bootstrapped,
        "records": records,
        "open": open,
        "operations": operations.iter().filter(|operation| args.about(operation).is_some()).collect::<Vec<_>>(),
        "givenUp": ledger.state.given_up,
    })
}

impl Args {
    /// The row of something that is done with the whole StatefulSet, or how it stands with the requested pod.
    fn about(&self, operation: &Operation) -> Option<[String; 7]> {
        let message = match &self.pod {
            Some(pod) => operation.pods.get(&ordinal(&self.set, pod)?)?.clone(),
            None => operation.text(),
        };
        Some([
            or_dash(operation.since.map(time)),
            self.pod.clone().unwrap_or_default(),
            operation.reason.to_owned(),
            operation.name.to_owned(),
            "-".to_owned(),
            operation.phase.as_str().to_owned(),
            message,
        ])
    }

    fn shows(&self, pod: &str) -> bool {
        self.pod.as_deref().is_none_or(|wanted| wanted == pod)
    }
}
