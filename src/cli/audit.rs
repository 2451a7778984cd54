//! `guardian audit`: the webhook's decisions, from its log.

use std::io::{self, Write};
use std::path::PathBuf;

use futures::StreamExt as _;
use guardian_objects::yaml;
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::flags::set_name;
use super::output::Output;
use crate::ops::audit::{self, Entry, Filter, Source};
use crate::plumbing::connection::{Connection, runtime};
use crate::plumbing::failure::Failure;
use crate::plumbing::now;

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
    /// Only in this namespace
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Option<String>,
    /// Only about this StatefulSet
    #[arg(long, value_name = "NAME", value_parser = set_name)]
    set: Option<String>,
    /// Only what this user asked for
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Only with this decision
    #[arg(long, value_parser = ["allowed", "patched", "denied"])]
    decision: Option<String>,
    /// Only for this reason, such as DeletionDenied
    #[arg(long, value_name = "REASON")]
    reason: Option<String>,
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
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

/// The reasons of all decisions, which `docs/output.md` explains.
const REASONS: &str = "\
    Injected, AlreadyInjected, PinnedByRecord, Restored, Removed, TemplateUnchanged, NoPolicy, NotApplicable, NotOurs, \
    Terminating, Unreadable, ValidPolicy, InvalidPolicy, NotApproved, NotAnswered, NotRecorded, BackupsCannotRead, AwaitsApproval, \
    PolicyNotInForce, PolicyUnreadable, PolicyDeleted, NotAPolicy, NothingToGuard, \
    BelowMinReplicas, FirstOrdinalChanged, ScaleInByMany, MembersLeave, ShutsDown, DeletionDenied, \
    DeletesData, LosesMajority, LosesShard, SplitsData, CrashLosesWrites, DataCannotFollow, EmptySuccessor, StopsAllPods, InitCannotRun, \
    Held, Exempt, UnknownSet, SwitchChanged, NotGuarded, NotReady, WithoutRole, OnlyReplica, UnknownPod, MembersRejoin, HandingOver, \
    HandOverExpired, HandOverUnknown, GuardedUpdate, ControllerAway, VolumeSized, TooLate";

/// Start of the period.
#[derive(Clone, Copy, Debug)]
enum Since {
    Ago(SignedDuration),
    Time(Timestamp),
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    args.output.follows(args.follow)?;
    let since = args.since.map(|since| match since {
        Since::Time(time) => time,
        Since::Ago(ago) => now().checked_sub(ago).unwrap_or(Timestamp::MIN),
    });
    let [namespace, set, user, decision, reason] =
        [&args.namespace, &args.set, &args.user, &args.decision, &args.reason].map(Clone::clone);
    let filter = Filter { namespace, set, user, decision, reason, since };
    let out = anstream::AutoStream::auto(io::stdout().lock());
    let mut out = Printer { out, output: args.output, printed: 0, complete_from: None };
    let malformed = if args.files.is_empty() {
        connection.run(async |cluster| {
            let sources = audit::logs(&cluster, since, args.previous, args.follow).await?;
            out.complete_from = audit::complete_from(&cluster, args.previous).await?;
            if let Some(from) = out.complete_from.filter(|from| since.is_none_or(|since| since < *from)) {
                say!(
                    "guardian: complete only since {}: earlier decisions may be missing, because nodes keep only the newest part of a log, and \
                     none of pods that are gone. To keep them all, collect the webhook's log",
                    guardian_status::time(from)
                );
            }
            print(args, sources, &filter, &mut out).await
        })?
    } else {
        let sources = args.files.iter().map(|path| Source::file(path)).collect::<Result<Vec<_>, _>>()?;
        runtime()?.block_on(print(args, sources, &filter, &mut out))?
    };
    if malformed > 0 {
        say!("guardian: audit lines that could not be read: {malformed}");
    }
    if out.printed == 0 && args.output == Output::Table {
        let unknown = filter.reason.as_deref().filter(|reason| REASONS.split(", ").all(|known| known != *reason));
        let hint = unknown.map(|reason| format!(": {reason} is none of the reasons {REASONS}")).unwrap_or_default();
        say!("no decisions found{hint}");
    }
    Ok(())
}

/// Prints the entries of all sources. Returns the number of audit lines that could not be read.
async fn print(args: &Args, sources: Vec<Source>, filter: &Filter, out: &mut Printer<impl Write>) -> Result<u64, Failure> {
    if args.follow {
        out.begin()?;
        let mut entries = audit::follow(sources, filter);
        while let Some(entry) = entries.next().await {
            out.print(&entry?)?;
        }
        return Ok(0);
    }
    let (entries, malformed) = audit::sorted(sources, filter).await?;
    out.begin()?;
    entries.iter().try_for_each(|entry| out.print(entry))?;
    out.end(malformed)?;
    Ok(malformed)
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
            Output::Table => writeln!(self.out, "{HEADINGS}"),
            Output::Json => write!(self.out, "{{\"entries\": ["),
            Output::Yaml => write!(self.out, "entries:"),
        }
    }

    fn print(&mut self, entry: &Entry) -> io::Result<()> {
        match self.output {
            Output::Table => writeln!(self.out, "{}", row(entry))?,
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

/// Headings of the columns of [`row`]. The columns have fixed widths, because the longest value is not known in advance.
const HEADINGS: &str =
    "TIME                   DECISION   REASON              OPERATION   OBJECT                                     USER   MESSAGE";

/// One line of text. Control characters in names and messages are escaped.
fn row(entry: &Entry) -> String {
    let f = &entry.fields;
    let kind = f.kind.rsplit('/').next().unwrap_or_default();
    let subresource = f.subresource.as_ref().map(|s| format!("/{s}")).unwrap_or_default();
    let namespace = if f.namespace.is_empty() || kind == "Namespace" { String::new() } else { format!("{}/", f.namespace) };
    let object = format!("{kind}{subresource} {namespace}{}", f.name);
    let mut said: Vec<String> = f.message.iter().chain(&f.warnings).cloned().collect();
    if f.dry_run && f.name.starts_with(guardian_objects::names::PROBE_PREFIX) {
        said = vec!["a command of the guardian has tested whether the webhook is called".to_owned()];
    }
    if f.late {
        said.insert(0, "TOO LATE: the API server has gone on without this answer".to_owned());
    }
    said.extend(f.edits.iter().map(ToString::to_string));
    if f.more_edits > 0 {
        said.push(format!("{} further edits", f.more_edits));
    }
    if !f.changes.is_empty() {
        said.push(format!("changed {}", f.changes.join(", ")));
    }
    if f.dropped > 0 {
        said.push(format!("{} lines before this one were lost", f.dropped));
    }
    let operation = if f.dry_run { format!("{} dry", f.operation) } else { f.operation.clone() };
    let time = guardian_status::time(entry.time);
    let row = format!(
        "{time:<20}   {:<8}   {:<17}   {operation:<10}  {object:<40}   {}   {}",
        f.decision,
        f.reason,
        f.user,
        said.join("; ")
    );
    row.trim_end().chars().flat_map(|c| if c.is_control() { c.escape_default().collect() } else { vec![c] }).collect()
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
