//! `guardian migrate`: rehearses the move of a database to another major version or another chart, and carries it out.

use std::io::{self, Write};
use std::path::PathBuf;
use std::time::Duration;

use guardian_backup::exchange::VolumeChoices;
use guardian_backup::exchange::migration::{Report, Room, Times};
use guardian_objects::quantity::{counted, in_units};
use serde_json::{Value, json};

use super::flags::schedule::moved;
use super::flags::target::Target;
use super::flags::{duration, set_name};
use super::output::Output;
use crate::ops::exchange::migration::{self, Change, Ended, Migration};
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::manifests;
use crate::plumbing::messages::printable;

/// Rehearse a major upgrade or a move to another chart with your real data, or carry it out
///
/// Starts the new image or chart as an isolated copy in a temporary namespace, loads a dump of the running database, and compares the two.
/// It prints how long the database would pause, the room that is needed, and what would differ. At the end it deletes the namespace,
/// also after Ctrl-C.
///
/// The database keeps running. It need not be guarded, and no bucket is used. You need permission to run commands in its pods, to read its
/// Secrets, and to create and manage a namespace.
///
/// With --execute, the real migration follows the rehearsal. It waits until you have upgraded the release, stops the pods, moves and compares
/// the data, and starts the new pods. The old files are kept until `discard`. The database has to be guarded.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("new").required(true), after_help = "\
Exit codes: 0 the migration would work, or is done; 1 the rehearsal cannot run, or the migration has not ended; 2 usage error; 3 the migration would fail or lose something; 130 or 143 the rehearsal was interrupted.

Examples:
  guardian migrate -n shop postgres --image postgres:17
  guardian migrate -n shop postgres --image postgres:17 --execute
  helm template db ./new-chart --namespace shop | guardian migrate -n shop db-postgresql -f -
  guardian migrate undo -n shop postgres")]
pub(super) struct Args {
    #[command(flatten)]
    target: Target,
    /// New image of the database's container
    #[arg(long, value_name = "IMAGE", group = "new", value_parser = super::flags::image)]
    image: Option<String>,
    /// File or directory with the rendered new release, or `-` for standard input; repeatable
    #[arg(short = 'f', long = "filename", value_name = "PATH", group = "new")]
    files: Vec<PathBuf>,
    /// StatefulSet of the new release that takes the data (default: the one that runs the same database)
    #[arg(long, value_name = "NAME", conflicts_with = "image", value_parser = set_name)]
    to: Option<String>,
    /// StorageClass of the copy's volumes (default: the one that the StatefulSet names)
    #[arg(long, value_name = "NAME")]
    storage_class: Option<String>,
    /// A volume without files of the database. It is left alone, and the copy gets an empty directory in its place; repeatable
    #[arg(long, value_name = "NAME")]
    without_volume: Vec<String>,
    /// With --execute: a volume whose files are all the database's, and are all set aside (default: only the server's folders); repeatable
    #[arg(long, value_name = "NAME", requires = "execute")]
    data_volume: Vec<String>,
    /// Go on although the load changes the content of this table, as the report names it; repeatable
    #[arg(long, value_name = "TABLE")]
    accept_changed: Vec<String>,
    /// Rehearse even if the copy can reach other pods, as in a cluster that does not enforce NetworkPolicies
    #[arg(long)]
    skip_isolation_test: bool,
    /// How long the new database may take to start
    #[arg(long, value_name = "DURATION", value_parser = duration(24), default_value = "10m")]
    timeout: Duration,
    /// Do not delete the copy at the end
    #[arg(long)]
    keep: bool,
    /// After a successful rehearsal, wait for your upgrade, and carry the migration out
    #[arg(long)]
    execute: bool,
    /// With --execute: go on although the dump cannot carry everything, as the report shows it
    #[arg(long, requires = "execute")]
    accept_omissions: bool,
    /// With --execute: how long to wait for your upgrade
    #[arg(long, value_name = "DURATION", value_parser = duration(24), default_value = "30m", requires = "execute")]
    wait: Duration,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

/// The exit code if the migration would fail.
const WOULD_FAIL: u8 = 3;
/// How many sentences of each list the text has.
const LISTED: usize = 40;

/// Returns the exit code.
pub(super) fn run(args: &Args, connection: &Connection) -> Result<u8, Failure> {
    let change = match &args.image {
        Some(image) => Change::Image(image),
        None => Change::Release(manifests::read(&args.files)?, args.to.as_deref()),
    };
    let migration = Migration {
        change,
        storage_class: args.storage_class.as_deref(),
        volumes: VolumeChoices { data: &args.data_volume, without: &args.without_volume },
        accepted_changes: &args.accept_changed,
        tests_isolation: !args.skip_isolation_test,
        timeout: args.timeout,
        keeps_namespace: args.keep,
        executes: args.execute,
    };
    args.target.open(connection, async |set| {
        let (namespace, old) = (set.namespace.clone(), args.target.set.as_str());
        match migration.rehearse(set).await? {
            Ended::Interrupted(signal) => Ok(128 + signal),
            Ended::Reported(new, report, prepared) => {
                args.output.print(|out| text(out, [old, &new], &report), || document(&namespace, [old, &new], &report))?;
                if let Some(prepared) = prepared.filter(|_| report.obstacles.is_empty()) {
                    report.require_fit_to_execute(args.accept_omissions)?;
                    let mut driver = Box::pin(prepared.begin(&report, migration.volumes, args.wait)).await?;
                    say!("{}", Box::pin(migration::resume(&mut driver)).await?);
                    moved::follow(&driver).await;
                }
                Ok(if report.obstacles.is_empty() { 0 } else { WOULD_FAIL })
            }
        }
    })
}

fn text(out: &mut impl Write, [old, new]: [&str; 2], report: &Report) -> io::Result<()> {
    let version = |version: &Option<String>| {
        version.as_ref().map(|version| format!(", version {}", printable(version))).unwrap_or_default()
    };
    writeln!(out, "From:   StatefulSet {old}{}", version(&report.old_version))?;
    writeln!(out, "To:     StatefulSet {new}{}", version(&report.new_version))?;
    if let Some(verified) = &report.verified {
        writeln!(out, "Loaded: {verified}")?;
    }
    if let Some(equal) = report.equal {
        writeln!(out, "Equal:  {} of tables, sequences and large objects", counted(equal, "digest"))?;
    }
    if let Some(times) = &report.times {
        let [pause, load, compare, restarts] =
            [times.pause(), times.load, 2 * times.compare, times.restarts()].map(|time| time.as_secs());
        writeln!(
            out,
            "Pause:  about {pause} s: {load} s to load the data, {compare} s to dump and compare it, and {restarts} s to stop and start pods"
        )?;
        let Room { dump, new_data, free, .. } = report.room;
        let [dump, new_data, free] = [dump, new_data, free].map(|bytes| bytes.map_or_else(|| "unknown".to_owned(), in_units));
        writeln!(out, "Room:   new data {new_data}, dump {dump}, free on the old volumes {free}")?;
    }
    for (title, sentences) in [
        ("What the dump cannot carry", &report.omissions),
        ("What would differ", &report.differences),
        ("Not checked", &report.unchecked),
        ("What would fail", &report.obstacles),
    ] {
        if !sentences.is_empty() {
            writeln!(out, "\n{title}:")?;
        }
        sentences.iter().take(LISTED).try_for_each(|sentence| writeln!(out, "  - {}", printable(sentence)))?;
        if sentences.len() > LISTED {
            writeln!(out, "  - -o json has {}.", counted(sentences.len() - LISTED, "further line"))?;
        }
    }
    let verdict = if report.obstacles.is_empty() { "The data can be moved" } else { "The migration would fail" };
    writeln!(out, "\n{verdict}. StatefulSet {old} was not changed.")
}

fn document(namespace: &str, [old, new]: [&str; 2], report: &Report) -> Value {
    let durations = |times: &Times| {
        let [start, load, compare, pause] = [times.start, times.load, times.compare, times.pause()].map(seconds);
        json!({"start": start, "load": load, "compare": compare, "pause": pause})
    };
    json!({
        "namespace": namespace,
        "from": {"set": old, "version": report.old_version},
        "to": {"set": new, "version": report.new_version},
        "failed": !report.obstacles.is_empty(),
        "verified": report.verified,
        "seconds": report.times.as_ref().map(durations),
        "bytes": {"dump": report.room.dump, "newData": report.room.new_data, "free": report.room.free},
        "obstacles": report.obstacles,
        "equalDigests": report.equal,
        "omissions": report.omissions,
        "differences": report.differences,
        "unchecked": report.unchecked,
    })
}

/// Rounded to a tenth.
fn seconds(time: Duration) -> f64 {
    (time.as_secs_f64() * 10.0).round() / 10.0
}
