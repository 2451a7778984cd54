//! Simulations: what a policy would do, played on a simulated StatefulSet with a simulated clock, before anything is applied.
//!
//! ```text
//! scenario -> event -> world -> Observed -> decide -> Decision -> ledger, runners, labels -> world ...
//! ```
//!
//! The guardian's part is the real code: [`decide`](guardian_lifecycle::decide) decides, its steps are written to a [`Ledger`](guardian_ledger::Ledger),
//! evictions and scaling are requested from the webhook's own [`validate`](guardian_admission::validate), and the reasons come from
//! [`cause`](guardian_lifecycle::cause) and [`stop`](guardian_lifecycle::stop). Only the cluster is simulated, with figures that each simulation states.
//!
//! | module | what |
//! |---|---|
//! | `options`, `scenario`, `script` | what is asked for: what happens, and how hooks end |
//! | `subject`, `participants`, `error` | the StatefulSet with the objects around it, the pods to which it happens, and why that cannot be |
//! | `world` | the simulated cluster: its clock, what is due, and its containers |
//! | `kubernetes`, `requests` | what Kubernetes does with pods, and how the API server answers |
//! | `carry_out`, `measure` | what the guardian does, and the values of its rules |
//! | `line`, `transcript`, `report` | what is told, what is counted, and the result |
//! | `replay` | one simulation for each event in a ledger |
//! | `assumptions`, `assumed` | what is assumed, in figures and in sentences |

mod assumed;
mod assumptions;
mod carry_out;
mod error;
mod kubernetes;
mod line;
mod measure;
mod options;
mod participants;
mod replay;
mod report;
mod requests;
mod scenario;
mod script;
mod subject;
#[cfg(test)]
mod tests;
mod transcript;
mod world;

use assumptions::{CALM, MAX_PASSES, MAX_START, MAX_TIME};
use jiff::{SignedDuration, Timestamp};
use measure::CrossedThreshold;
use options::BEGINS;
use participants::Participants;
use subject::Subject;
use transcript::Transcript;
use world::{End, Id, World};

pub use error::SimulationError;
pub use line::{Line, What};
pub use options::{EVERY, MAX_TIMES, Options, Simulation};
pub use replay::{Replayed, replay};
pub use report::{Ended, Failed, LeftHeld, LeftOpen, Report};
pub use scenario::{NoScenario, Scenario};
pub use script::{Fails, Script};

/// Runs a simulation.
///
/// # Errors
/// If that is not possible, with these manifests or at all.
pub fn simulate(simulation: &Simulation<'_>, options: &Options) -> Result<Report, SimulationError> {
    let Simulation { set, namespace, policy, .. } = *simulation;
    let begins: Timestamp = BEGINS.parse().unwrap_or(Timestamp::UNIX_EPOCH);
    let is_new = options.scenario == Scenario::FirstStart;
    let created = if is_new { begins } else { begins.saturating_sub(MAX_START).unwrap_or(begins) };
    let subject = Subject::read(set, options.replicas, created)?.among(simulation);
    let participants = Participants::new(options, &subject, policy)?;
    let script = options.script.resolved(policy)?;
    let mut unscheduled = policy.clone();
    unscheduled.tasks.values_mut().for_each(|task| task.schedule = None);
    let mut world = World::new(&unscheduled, subject, namespace, participants.claims.clone());
    if !is_new {
        world.come_to_rest(begins)?;
    }
    (world.script, world.positions) = (script, participants.positions.clone());
    world.begin(options, &participants);
    // Without replicas, no pod is expected to be ready.
    let is_emptied = matches!(options.scenario, Scenario::Shutdown | Scenario::ScaleToZero);
    let before = if is_emptied { 0 } else { world.observed.set.ordinals.len() };
    let ended = world.play(MAX_TIME);
    Ok(report::report(world, options, &participants, (ended, before)))
}

impl World<'_> {
    /// Creates the StatefulSet and waits until nothing more is due. The scenario then starts at `begins`, with what has been learned.
    fn come_to_rest(&mut self, begins: Timestamp) -> Result<(), SimulationError> {
        // A StatefulSet is put on hold after it has started.
        let hold = self.observed.set.hold.take();
        self.soon(Self::created);
        let ended = self.play(MAX_START);
        self.observed.set.hold = hold;
        let is_whole = self.transcript.whole.is_some();
        if ended != Ended::Quiet || self.is_open() || !is_whole {
            let held = self.transcript.held.iter().map(|(reason, why)| format!("{reason}: {why}")).next();
            return Err(SimulationError::NoRest { why: held.unwrap_or_else(|| "not all of its pods become ready".to_owned()) });
        }
        self.now = begins;
        self.passes = 0;
        self.changed = begins;
        self.transcript = Transcript::new(begins);
        Ok(())
    }

    fn created(&mut self) {
        self.tell(What::Cluster, None, format!("StatefulSet {} is created", self.observed.set.name));
    }

    /// Schedules the events of the scenario.
    fn begin(&mut self, options: &Options, participants: &Participants) {
        let pods = &participants.pods;
        match &options.scenario {
            Scenario::FirstStart => self.soon(Self::created),
            Scenario::Crash => self.end_again(options, pods, End { reason: "Error", exit_code: 1, by_probe: false }),
            Scenario::Oom => self.end_again(options, pods, End { reason: "OOMKilled", exit_code: 137, by_probe: false }),
            Scenario::Liveness => self.end_again(options, pods, End { reason: "Error", exit_code: 137, by_probe: true }),
            Scenario::Delete => self.each(pods, |world, ordinal| world.goes(ordinal, None)),
            Scenario::VolumeLost => self.each(pods, Self::loses_volume),
            Scenario::Drain => {
                for pod in self.ids(pods) {
                    self.soon(move |world| world.asks_eviction(pod, ""));
                }
            }
            Scenario::NodeLost => self.each(pods, Self::node_lost),
            Scenario::Failover | Scenario::ZoneOutage | Scenario::TotalOutage => {
                self.each(pods, Self::node_lost);
                for pod in self.ids(pods) {
                    self.after(assumptions::OUTAGE, move |world| world.node_back(pod));
                }
            }
            Scenario::ScaleOut | Scenario::ScaleIn => {
                let to = participants.to;
                self.soon(move |world| world.asks_scale(to));
            }
            Scenario::Shutdown => self.soon(|world| world.asks_scale(0)),
            Scenario::ScaleToZero => {
                let to = u32::try_from(self.observed.set.ordinals.len()).unwrap_or(u32::MAX);
                self.soon(|world| world.asks_scale(0));
                self.after(assumptions::NIGHT, move |world| world.asks_scale(to));
            }
            Scenario::Rollout => self.soon(Self::rollout),
            Scenario::Rule(_) => {
                self.crossed = participants.rule.as_ref().map(|rule| {
                    let lasts = SignedDuration::try_from(options.lasts(rule)).unwrap_or(SignedDuration::MAX);
                    CrossedThreshold::new(rule, pods.clone(), lasts)
                });
                self.soon(|world| world.crosses(false));
            }
        }
    }

    /// Schedules the same for each of these pods.
    fn each(&mut self, ordinals: &[u32], event: fn(&mut Self, u32)) {
        for ordinal in ordinals.iter().copied() {
            self.soon(move |world| event(world, ordinal));
        }
    }

    fn ids(&self, ordinals: &[u32]) -> Vec<Id> {
        ordinals.iter().filter_map(|ordinal| self.id(*ordinal)).collect()
    }

    /// Ends the applications of the pods in this way, as often as requested.
    fn end_again(&mut self, options: &Options, ordinals: &[u32], how: End) {
        let every = SignedDuration::try_from(options.every.unwrap_or(EVERY)).unwrap_or(SignedDuration::MAX);
        for time in 0..options.times.unwrap_or(1) {
            let pause = every.saturating_mul(i32::try_from(time).unwrap_or(i32::MAX));
            for ordinal in ordinals.iter().copied() {
                self.after(pause, move |world| world.ends(ordinal, how));
            }
        }
    }

    /// When the next attempt is made of a hook that fails every time.
    fn fails_again(&self) -> Option<Timestamp> {
        let state = &self.ledger.state;
        let of_starts = state.answered.values().filter_map(|start| start.unfinished.as_ref());
        let of_starts = of_starts.map(|unfinished| (&unfinished.hook, &unfinished.overdue));
        let all = of_starts.chain(state.given_up.iter().map(|(scenario, given_up)| (scenario, &given_up.overdue)));
        let always_fails =
            |name: &str| self.policy.hooks.get(name).is_some_and(|hook| self.script.always_fails(name, hook.timeout));
        all.filter(|(hook, _)| always_fails(hook)).filter_map(|(_, overdue)| overdue.as_ref()?.next).min()
    }

    /// Lets everything happen until nothing more is due, for `most` at most.
    fn play(&mut self, most: SignedDuration) -> Ended {
        let end = self.now.saturating_add(most).unwrap_or(Timestamp::MAX);
        loop {
            if self.happen() {
                self.changed = self.now;
            }
            self.own();
            self.transcript.count(self.now, &self.observed);
            let decision = self.settle();
            self.own();
            self.transcript.count(self.now, &self.observed);
            if self.passes >= MAX_PASSES {
                return Ended::Passes;
            }
            let (event, wake) = (self.next(), decision.wake);
            let is_calm = self.now.duration_since(self.changed) >= CALM;
            let is_in_vain = self.fails_again().is_some_and(|again| wake >= Some(again));
            let is_over = event.is_none() && (wake.is_none() || !self.is_open() && (is_calm || is_in_vain));
            let Some(next) = event.into_iter().chain(wake).min().filter(|_| !is_over) else { return Ended::Quiet };
            if next > end {
                return Ended::Time;
            }
            // If the next time has already passed, the clock still advances.
            self.now = next.max(self.now.saturating_add(SignedDuration::from_millis(1)).unwrap_or(next));
        }
    }
}
