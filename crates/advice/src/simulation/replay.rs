//! What a policy would have done about everything that a ledger remembers.

use std::collections::BTreeMap;

use guardian_ledger::{Ledger, Record, Verdict};
use guardian_policy::reason::Start;
use jiff::Timestamp;
use serde::Serialize;

use super::{Fails, Line, Options, Report, Scenario, Script, Simulation, SimulationError, What};

/// Something that happened to a pod, and what follows from it.
#[derive(Debug, Serialize)]
pub struct Replayed {
    /// When it happened.
    pub at: Timestamp,
    /// The pod.
    pub pod: String,
    /// Why the pod started.
    pub reason: String,
    /// The hooks that ran, with how they ended.
    pub recorded: Vec<String>,
    /// The hooks that would run with this policy, with how they would end.
    pub now: Vec<String>,
    /// Whether both lists are equal.
    pub same: bool,
    /// Whether nothing would be left to do.
    pub quiet: bool,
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

/// Simulates each event of the history that has a scenario, with the replicas and roles of `options`. Returns the events, and an error for
/// each one that cannot be simulated.
#[must_use]
pub fn replay(ledger: &Ledger, simulation: &Simulation<'_>, options: &Options) -> (Vec<Replayed>, Vec<SimulationError>) {
    let mut events: Vec<Recorded> = Vec::new();
    for record in ledger.records() {
        add(&mut events, &record);
    }
    let (played, failed): (Vec<_>, Vec<_>) =
        events.iter().filter_map(|event| event.play(simulation, options)).partition(Result::is_ok);
    (played.into_iter().flatten().collect(), failed.into_iter().filter_map(Result::err).collect())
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
    fn play(&self, simulation: &Simulation<'_>, options: &Options) -> Option<Result<Replayed, SimulationError>> {
        let scenario = scenario(self.reason)?;
        let has = |hook: &str| simulation.policy.run_by_controller(hook).is_some();
        let fails = self.fails.iter().filter(|(hook, _)| has(hook)).map(|(hook, fails)| (hook.clone(), *fails)).collect();
        let pods = if scenario.is_about_pods() { vec![self.pod.clone()] } else { Vec::new() };
        let script = Script { fails, times: BTreeMap::new() };
        let (replicas, roles) = (options.replicas, options.roles.clone());
        let report = match super::simulate(simulation, &Options { pods, script, replicas, roles, ..Options::new(scenario) }) {
            Ok(report) => report,
            Err(why) => return Some(Err(why)),
        };
        let recorded = ran(self.hooks.iter().map(|(hook, verdict)| (hook.as_str(), *verdict)));
        let now = ran(of(&report, &self.pod, self.reason).into_iter());
        let (same, quiet) = (recorded == now, report.is_quiet());
        Some(Ok(Replayed { at: self.at, pod: self.pod.clone(), reason: self.reason.to_string(), recorded, now, same, quiet }))
    }
}

/// The hooks that ran for a pod in a simulation for this reason, with how they ended in the end.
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
fn ran<'h>(hooks: impl Iterator<Item = (&'h str, Verdict)>) -> Vec<String> {
    let ended = hooks.filter(|(_, verdict)| matches!(verdict, Verdict::Succeeded | Verdict::Failed));
    ended.map(|(hook, verdict)| format!("{hook} {}", verdict.as_str())).collect()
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
