//! `guardian rehearse --ledger`: what a policy would have done about everything that a ledger remembers.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::Path;

use guardian_core::kubernetes;
use guardian_core::ledger::{self, Ledger, Record, Verdict};
use guardian_core::quantity::counted;
use guardian_core::reason::Start;
use guardian_core::rehearse::{self, Fails, Line, Options, Rehearsal, RehearsalError, Report, Scenario, Script, What};
use jiff::Timestamp;
use serde::Serialize;
use serde_json::Value;

use super::super::table;
use crate::ops::failure::Failure;
use crate::ops::manifests::{self, stored};

/// Something that happened to a pod, and what follows from it.
#[derive(Debug, Serialize)]
pub(super) struct Event {
    at: Timestamp,
    pod: String,
    reason: String,
    /// The hooks that ran, with how they ended.
    recorded: Vec<String>,
    /// The same with the policy at hand.
    now: Vec<String>,
    /// Whether these are the same.
    same: bool,
    /// Whether something would be left to do.
    quiet: bool,
}

/// The records of one event.
struct Recorded {
    at: Timestamp,
    pod: String,
    reason: Start,
    hooks: Vec<(String, Verdict)>,
    /// How often each hook has failed before it succeeded, or that it never did.
    fails: BTreeMap<String, Fails>,
}

/// Reads the ledger in a saved ConfigMap.
pub(super) fn read(path: &Path) -> Result<Ledger, Failure> {
    let documents = manifests::read(&[path.to_owned()])?;
    let name = path.display().to_string();
    let is_ledger = |map: &Value| kubernetes::name(map).starts_with(ledger::NAME_PREFIX);
    let map = documents.iter().map(|document| stored(&document.value)).find(is_ledger);
    let data = map.as_ref().and_then(|map| map.get("data")).and_then(|data| serde_json::from_value(data.clone()).ok());
    let data: BTreeMap<String, String> = data.ok_or_else(|| {
        format!("{name} has no ledger: save one with `kubectl get configmap {}SET -o yaml`", ledger::NAME_PREFIX)
    })?;
    Ledger::read(&data).map_err(|error| format!("{name}: {error}").into())
}

/// Rehearses each event of the history, with the replicas and roles of these `options`. Those for which there is no scenario are left out.
///
/// # Errors
/// If none of the others can be rehearsed.
pub(super) fn replay(ledger: &Ledger, rehearsal: &Rehearsal<'_>, options: &Options) -> Result<Vec<Event>, Failure> {
    let mut events: Vec<Recorded> = Vec::new();
    for record in ledger.records() {
        add(&mut events, &record);
    }
    let (played, failed): (Vec<_>, Vec<_>) =
        events.iter().filter_map(|event| event.play(rehearsal, options)).partition(Result::is_ok);
    let (played, failed): (Vec<Event>, Vec<RehearsalError>) =
        (played.into_iter().flatten().collect(), failed.into_iter().filter_map(Result::err).collect());
    match failed.first() {
        Some(why) if played.is_empty() => Err(Failure::of(why.is_usage(), format!("no event can be rehearsed: {why}"))),
        Some(why) => {
            say!("Warning: left out: {}. The first one: {why}", counted(failed.len(), "event"));
            Ok(played)
        }
        None => Ok(played),
    }
}

/// Adds a record to its event, or begins another one.
fn add(events: &mut Vec<Recorded>, record: &Record) {
    let Ok(reason) = record.reason.parse::<Start>() else { return };
    let goes_on = |event: &&mut Recorded| {
        let ran = event.hooks.iter().find(|(hook, _)| *hook == record.hook);
        event.pod == record.pod && event.reason == reason && ran.is_none_or(|(_, verdict)| *verdict == Verdict::Retrying)
    };
    let index = match events.iter_mut().rposition(|event| goes_on(&event)) {
        Some(index) if events.iter().skip(index + 1).all(|later| later.pod != record.pod) => index,
        _ => {
            let (hooks, fails) = (Vec::new(), BTreeMap::new());
            events.push(Recorded { at: record.at, pod: record.pod.clone(), reason, hooks, fails });
            events.len() - 1
        }
    };
    let Some(event) = events.get_mut(index) else { return };
    event.hooks.retain(|(hook, _)| *hook != record.hook);
    event.hooks.push((record.hook.clone(), record.verdict));
    let failed = match (record.verdict, event.fails.get(&record.hook)) {
        (Verdict::Failed, _) => Some(Fails::Always),
        (Verdict::Retrying, Some(Fails::Times(times))) => Some(Fails::Times(times + 1)),
        (Verdict::Retrying, _) => Some(Fails::Times(1)),
        _ => None,
    };
    event.fails.extend(failed.map(|fails| (record.hook.clone(), fails)));
}

impl Recorded {
    fn play(&self, rehearsal: &Rehearsal<'_>, options: &Options) -> Option<Result<Event, RehearsalError>> {
        let scenario = scenario(self.reason)?;
        let has = |hook: &str| rehearsal.policy.run_by_controller(hook).is_some();
        let fails = self.fails.iter().filter(|(hook, _)| has(hook)).map(|(hook, fails)| (hook.clone(), *fails)).collect();
        let pods = if scenario.is_about_pods() { vec![self.pod.clone()] } else { Vec::new() };
        let script = Script { fails, times: BTreeMap::new() };
        let (replicas, roles) = (options.replicas, options.roles.clone());
        let report = match rehearse::rehearse(rehearsal, &Options { pods, script, replicas, roles, ..Options::new(scenario) }) {
            Ok(report) => report,
            Err(why) => return Some(Err(why)),
        };
        let recorded = told(self.hooks.iter().map(|(hook, verdict)| (hook.as_str(), *verdict)));
        let now = told(of(&report, &self.pod, self.reason).into_iter());
        let (same, quiet) = (recorded == now, report.is_quiet());
        Some(Ok(Event { at: self.at, pod: self.pod.clone(), reason: self.reason.to_string(), recorded, now, same, quiet }))
    }
}

/// The hooks that ran for a pod in a rehearsal for this reason, with how they ended in the end.
fn of<'r>(report: &'r Report, pod: &str, reason: Start) -> Vec<(&'r str, Verdict)> {
    let mut hooks: Vec<(&str, Verdict)> = Vec::new();
    let is_meant = |line: &&Line| line.pod.as_deref() == Some(pod) && line.reason.as_deref() == Some(reason.as_str());
    for line in report.lines.iter().filter(|line| line.what == What::Record).filter(is_meant) {
        let (Some(hook), Some(verdict)) = (line.hook.as_deref(), line.verdict) else { continue };
        hooks.retain(|(other, _)| *other != hook);
        hooks.push((hook, verdict));
    }
    hooks
}

/// Only what ran: that nothing was due, or that there is no hook, is no difference.
fn told<'h>(hooks: impl Iterator<Item = (&'h str, Verdict)>) -> Vec<String> {
    let ran = hooks.filter(|(_, verdict)| matches!(verdict, Verdict::Succeeded | Verdict::Failed));
    ran.map(|(hook, verdict)| format!("{hook} {}", verdict.as_str())).collect()
}

/// The scenario in which pods start for this reason.
const fn scenario(reason: Start) -> Option<Scenario> {
    Some(match reason {
        Start::Crash => Scenario::Crash,
        Start::OOMKilled => Scenario::Oom,
        Start::LivenessFailed => Scenario::Liveness,
        Start::Deleted => Scenario::Delete,
        Start::VolumeLost => Scenario::VolumeLost,
        Start::Drained => Scenario::Drain,
        Start::NodeLost => Scenario::NodeLost,
        Start::Updated => Scenario::Rollout,
        Start::ClusterRestart => Scenario::ScaleToZero,
        _ => return None,
    })
}

pub(super) fn text(out: &mut impl Write, events: &[Event]) -> io::Result<()> {
    let or_nothing = |hooks: &[String]| if hooks.is_empty() { "nothing".to_owned() } else { hooks.join(", ") };
    let rows = events.iter().map(|event| {
        let now = if event.same { "the same".to_owned() } else { or_nothing(&event.now) };
        [event.at.to_string(), event.pod.clone(), event.reason.clone(), or_nothing(&event.recorded), now]
    });
    table::write(out, ["TIME", "POD", "REASON", "RAN", "WITH THIS POLICY"], &rows.collect::<Vec<_>>())?;
    let changed = events.iter().filter(|event| !event.same).count();
    writeln!(out, "\n{changed} of {} would have been different.", counted(events.len(), "event"))
}
