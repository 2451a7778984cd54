//! `guardian audit`: the webhook's decisions, from its log.

mod entry;
mod source;

use std::io::{self, Write};
use std::path::PathBuf;

use futures::StreamExt as _;
use futures::stream::select_all;
use guardian_core::yaml;
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::connection::Connection;
use super::table::{Output, Report};
use crate::known;
use crate::ops::cluster::Cluster;
use crate::ops::failure::Failure;
use crate::ops::now;
use entry::{Entry, Filter};
use source::Source;

/// Show what the webhook decided, from the audit trail in its log
///
/// Reads the logs of all webhook replicas, or the given files, and sorts the decisions by time. Other log lines are skipped, and
/// invalid lines are counted on standard error. Nodes keep only the newest part of a log. If older decisions may be missing,
/// standard error names the time from which the list is complete.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian audit --since 1h --decision denied
  guardian audit -n shop --set redis -o json
  guardian audit --follow
  kubectl logs -n stateful-guardian POD | guardian audit -f -")]
pub(super) struct Args {
    #[command(flatten)]
    filter: Filter,
    /// Only decisions newer than this duration or time, such as 90m or 2027-01-31T12:00:00Z
    #[arg(long, value_name = "TIME", value_parser = since)]
    since: Option<Since>,
    /// Read this file instead of the webhook's logs; `-` for standard input; repeatable
    #[arg(short = 'f', long = "filename", value_name = "PATH")]
    files: Vec<PathBuf>,
    /// Print decisions as they arrive, until interrupted
    #[arg(long)]
    follow: bool,
    /// Include the logs of containers before their last restart
    #[arg(long, conflicts_with = "files")]
    previous: bool,
    #[command(flatten)]
    report: Report,
}

/// The reasons of all decisions, in the order of `docs/commands.md`.
const REASONS: &str = "\
    Injected, AlreadyInjected, PinnedByRecord, Restored, Removed, TemplateUnchanged, NoPolicy, NotApplicable, NotOurs, \
    Terminating, Unreadable, ValidPolicy, InvalidPolicy, NotApproved, NotAnswered, NotRecorded, AwaitsApproval, \
    PolicyUnreadable, NotAPolicy, NothingToGuard, BelowMinReplicas, FirstOrdinalChanged, ScaleInByMany, MembersLeave, ShutsDown, DeletionDenied, \
    Held, Exempt, UnknownSet, SwitchChanged, NotGuarded, NotReady, WithoutRole, OnlyReplica, UnknownPod, MembersRejoin, HandingOver, \
    HandOverExpired, HandOverUnknown, GuardedUpdate, ControllerAway, VolumeSized";

/// Start of the period.
#[derive(Clone, Copy, Debug)]
enum Since {
    Ago(SignedDuration),
    Time(Timestamp),
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    args.report.output.follows(args.follow)?;
    let since = args.since.map(|since| match since {
        Since::Time(time) => time,
        Since::Ago(ago) => now().checked_sub(ago).unwrap_or(Timestamp::MIN),
    });
    let mut filter = args.filter.clone();
    filter.since = since;
    let out = anstream::AutoStream::auto(io::stdout().lock());
    let mut out = Printer { out, output: args.report.output, printed: 0, complete_from: None };
    let malformed = if args.files.is_empty() {
        connection.run(async |cluster| {
            let sources = from_cluster(args, since, &cluster).await?;
            out.complete_from = complete_from(args, &cluster).await?;
            if let Some(from) = out.complete_from.filter(|from| since.is_none_or(|since| since < *from)) {
                say!(
                    "guardian: complete only since {}: earlier decisions may be missing, because nodes keep only the newest part of a log, and \
                     none of pods that are gone. To keep them all, collect the webhook's log",
                    known::time(from)
                );
            }
            print(args, sources, &filter, &mut out).await
        })?
    } else {
        let sources = args.files.iter().map(|path| Source::file(path)).collect::<Result<Vec<_>, _>>()?;
        super::connection::runtime()?.block_on(print(args, sources, &filter, &mut out))?
    };
    if malformed > 0 {
        say!("guardian: audit lines that could not be read: {malformed}");
    }
    if out.printed == 0 && args.report.output == Output::Table {
        let unknown = filter.reason.as_deref().filter(|reason| REASONS.split(", ").all(|known| known != *reason));
        let hint = unknown.map(|reason| format!(": {reason} is none of the reasons {REASONS}")).unwrap_or_default();
        say!("no decisions found{hint}");
    }
    Ok(())
}

/// The log of each replica. With --previous, preceded by the log of its container before the last restart, if there is one.
async fn from_cluster(args: &Args, since: Option<Timestamp>, cluster: &Cluster) -> Result<Vec<Source>, Failure> {
    let pods = cluster.webhook_pods(&args.report.installation).await?;
    if pods.is_empty() {
        let help = "if the guardian is installed in another one, name it with --installation";
        return Err(format!("there are no webhook pods in namespace {}: {help}", args.report.installation).into());
    }
    let mut sources = Vec::new();
    for pod in &pods {
        if args.previous {
            sources.extend(Source::previous(cluster, &args.report.installation, pod, since).await?);
        }
        match Source::log(cluster, &args.report.installation, pod, since, args.follow).await {
            Ok(source) => sources.push(source),
            // A replica that has not started yet, or whose node is gone, must not hide the others.
            Err(error) if pods.len() > 1 && !matches!(error.code(), Some(401 | 403)) => {
                say!("guardian: {error}");
            }
            Err(error) => return Err(error),
        }
    }
    if sources.is_empty() { Err("the log of no webhook can be read".into()) } else { Ok(sources) }
}

/// The time since which the log of each replica is there. Before that, one of them was not running yet, or has lost lines.
async fn complete_from(args: &Args, cluster: &Cluster) -> Result<Option<Timestamp>, Failure> {
    let mut from = None;
    for pod in cluster.webhook_pods(&args.report.installation).await? {
        let mut oldest = None;
        for previous in [true, false] {
            if oldest.is_none() && (args.previous || !previous) {
                oldest = match Source::oldest(cluster, &args.report.installation, &pod, previous).await {
                    // The container has not restarted, or not started yet.
                    Err(error) if matches!(error.code(), Some(400 | 404)) => None,
                    // Its node may be gone, with all that was logged there.
                    Err(error) if !matches!(error.code(), Some(401 | 403)) => Some(now()),
                    oldest => oldest?,
                };
            }
        }
        from = from.max(oldest);
    }
    Ok(from)
}

/// Prints the entries of all sources. Returns the number of audit lines that could not be read.
async fn print(args: &Args, sources: Vec<Source>, filter: &Filter, out: &mut Printer<impl Write>) -> Result<u64, Failure> {
    if args.follow { follow(sources, filter, out).await } else { sorted(sources, filter, out).await }
}

/// Prints them in order of time. Within a file they may be in any order, such as one replica after the other.
async fn sorted(mut sources: Vec<Source>, filter: &Filter, out: &mut Printer<impl Write>) -> Result<u64, Failure> {
    let mut entries = Vec::new();
    for source in &mut sources {
        while let Some(entry) = source.next(filter).await? {
            entries.push(entry);
        }
    }
    entries.sort_by_key(|entry| entry.time);
    out.begin()?;
    entries.iter().try_for_each(|entry| out.print(entry))?;
    let malformed = sources.iter().map(|source| source.malformed).sum();
    out.end(malformed)?;
    Ok(malformed)
}

/// Prints them as they arrive.
async fn follow(sources: Vec<Source>, filter: &Filter, out: &mut Printer<impl Write>) -> Result<u64, Failure> {
    out.begin()?;
    let streams = sources.into_iter().map(|source| {
        let entries = futures::stream::unfold(source, |mut source| async move {
            match source.next(filter).await {
                Ok(entry) => entry.map(|entry| (Ok(entry), source)),
                Err(error) => Some((Err(error), source)),
            }
        });
        entries.boxed_local()
    });
    let mut entries = select_all(streams);
    while let Some(entry) = entries.next().await {
        out.print(&entry?)?;
    }
    Ok(0)
}

struct Printer<W> {
    out: W,
    output: Output,
    printed: usize,
    /// The time since which no decision is missing, if the logs were read from the cluster.
    complete_from: Option<Timestamp>,
}

impl<W: Write> Printer<W> {
    fn begin(&mut self) -> io::Result<()> {
        match self.output {
            Output::Table => writeln!(self.out, "{}", entry::HEADINGS),
            Output::Json => write!(self.out, "{{\"entries\": ["),
            Output::Yaml => write!(self.out, "entries:"),
        }
    }

    fn print(&mut self, entry: &Entry) -> io::Result<()> {
        match self.output {
            Output::Table => writeln!(self.out, "{}", entry.row())?,
            Output::Json => write!(self.out, "{}\n  {}", if self.printed == 0 { "" } else { "," }, entry.line)?,
            // A list with one item, which continues the previous one.
            Output::Yaml => write!(self.out, "\n{}", yaml::text(&json!([entry.line]))?.trim_end())?,
        }
        self.printed += 1;
        self.out.flush()
    }

    fn end(&mut self, malformed: u64) -> io::Result<()> {
        let from = json!(self.complete_from);
        match self.output {
            Output::Table => Ok(()),
            Output::Json => writeln!(self.out, "\n], \"malformed\": {malformed}, \"completeFrom\": {from}}}"),
            Output::Yaml => {
                writeln!(self.out, "{}\nmalformed: {malformed}\ncompleteFrom: {from}", if self.printed == 0 { " []" } else { "" })
            }
        }
    }
}

fn since(text: &str) -> Result<Since, String> {
    if let Ok(time) = text.parse::<Timestamp>() {
        return Ok(Since::Time(time));
    }
    match text.parse::<SignedDuration>() {
        Ok(ago) if !ago.is_negative() => Ok(Since::Ago(ago)),
        _ => Err("neither a duration such as 90m nor a time such as 2027-01-31T12:00:00Z".to_owned()),
    }
}
