//! A Redis StatefulSet for the tests of this module: what happens to it, and what the guardian does about it.

use std::collections::BTreeMap;

use guardian_hook::protocol::{Outcome, RunResult, Tail, valid_run_id};
use guardian_ledger::{Ledger, Record};
use guardian_objects::names::{POLICY_KEY, SCALE_IN_PREFIX};
use guardian_objects::quantity;
use guardian_policy::{API_VERSION, KIND, Policy, reason};
use jiff::{SignedDuration, Timestamp};

use crate::{Container, Decision, Departed, Observed, Pod, RunEnd, ScaleIn, Set, Step, Terminated, Upkeep, command, decide};

pub(crate) const OK: RunResult = RunResult::Exited { code: 0 };
pub(crate) const EXIT_1: RunResult = RunResult::Exited { code: 1 };

/// A StatefulSet, its ledger and the time, which only the tests change.
#[derive(Clone)]
pub(crate) struct Example {
    pub(crate) observed: Observed,
    pub(crate) policy: Option<Policy>,
    pub(crate) ledger: Ledger,
    pub(crate) now: Timestamp,
    /// Every claimed run, in order.
    pub(crate) claimed: Vec<String>,
    /// Hook of each of them, and the pod in which it runs.
    pub(crate) told_runs: Vec<(String, String)>,
    /// Every pod that was evicted, in order.
    pub(crate) evicted: Vec<String>,
    /// Every limit that was requested, in order.
    pub(crate) resized: Vec<String>,
    born: u32,
}

pub(crate) fn policy() -> Policy {
    policy_with("rejoin: {command: [rejoin], timeout: 30s, retries: 2, backoff: 5s}")
}

/// A policy with these hooks, in YAML.
pub(crate) fn policy_with(hooks: &str) -> Policy {
    policy_of(&format!("hooks: {{{hooks}}}"))
}

/// A policy with this text.
pub(crate) fn policy_of(text: &str) -> Policy {
    let text = format!("apiVersion: {API_VERSION}\nkind: {KIND}\n{text}");
    let parsed = guardian_policy::parse("redis", &BTreeMap::from([(POLICY_KEY.to_owned(), text)])).unwrap();
    Policy { revision: "0123456789abcdef".into(), ..parsed }
}

pub(crate) fn outcome(result: RunResult) -> RunEnd {
    let stderr = Tail { text: "connecting\nno route to \u{1b}[31mpeer\n\n".into(), dropped: 0 };
    RunEnd::Outcome(Box::new(Outcome { duration_ms: 1234, stderr, ..Outcome::of("", result) }))
}

/// When the StatefulSet is created and the example starts.
fn born() -> Timestamp {
    Timestamp::from_second(1_800_000_000).unwrap()
}

impl Example {
    /// `replicas` running pods whose starts are all answered.
    pub(crate) fn at_rest(replicas: u32) -> Self {
        let set = Set {
            name: "redis".into(),
            uid: "set".into(),
            created: born(),
            unchanged: true,
            ordered: true,
            service: "redis".into(),
            ordinals: 0..replicas,
            revision: Some("r1".into()),
            guarded: true,
            partition: Some(0),
            ..Set::default()
        };
        let mut example = Self {
            observed: Observed { namespace: "shop".into(), set, watched: born(), ..Observed::default() },
            policy: Some(policy()),
            ledger: Ledger::new("set"),
            now: born(),
            claimed: Vec::new(),
            told_runs: Vec::new(),
            evicted: Vec::new(),
            resized: Vec::new(),
            born: 0,
        };
        for ordinal in 0..replicas {
            example.new_pod(ordinal);
        }
        example.pass();
        example
    }

    fn next_id(&mut self) -> String {
        self.born += 1;
        format!("{:04}", self.born)
    }

    /// Replaces the pod of this ordinal by a new one.
    pub(crate) fn new_pod(&mut self, ordinal: u32) {
        let (uid, id) = (self.next_id(), self.next_id());
        let container = Container { id, running_since: Some(self.now), ..Container::default() };
        let pod = Pod {
            ip: Some(format!("10.0.0.{}", self.born)),
            ready: true,
            first_container: "redis".into(),
            containers: BTreeMap::from([("redis".into(), container)]),
            ..self.observed.new_pod(ordinal, uid, "r1".into(), self.now)
        };
        if let Some(old) = self.observed.pods.insert(ordinal, pod) {
            self.observed.departed.insert(ordinal, Departed { uid: old.uid, ..Departed::default() });
        }
    }

    pub(crate) fn container(&mut self, ordinal: u32) -> &mut Container {
        self.observed.pods.get_mut(&ordinal).unwrap().containers.get_mut("redis").unwrap()
    }

    /// Replaces the volume of this ordinal by one that is created now.
    pub(crate) fn new_volume(&mut self, ordinal: u32) {
        let uid = self.next_id();
        self.observed.volumes.insert(ordinal, self.observed.new_volume("data", ordinal, uid, self.now));
    }

    /// Marks the volumes as decided.
    pub(crate) fn mark_volumes(&mut self) {
        self.observed.keep(&Upkeep { marks: self.decide().upkeep.marks, ..Upkeep::default() });
    }

    /// Makes a pass, and sets the role labels as decided.
    pub(crate) fn label(&mut self) -> Decision {
        let decision = self.pass();
        self.observed.keep(&Upkeep { roles: decision.upkeep.roles.clone(), ..Upkeep::default() });
        decision
    }

    /// Deletes the StatefulSet with its pods, and creates it again with the same name. Its volumes stay.
    pub(crate) fn made_again(&mut self, uid: &str) {
        self.later(3600);
        self.observed.set.uid = uid.into();
        self.observed.set.created = self.now;
        self.observed.pods.clear();
    }

    /// Ends its container without starting it again.
    pub(crate) fn stop(&mut self, ordinal: u32, reason: &str, exit_code: i32) {
        self.container(ordinal).end(Terminated { reason: reason.into(), exit_code, ..Terminated::default() });
    }

    /// Starts its container again.
    pub(crate) fn run_again(&mut self, ordinal: u32) {
        let (id, now) = (self.next_id(), self.now);
        self.container(ordinal).run(id, now);
    }

    pub(crate) fn crash(&mut self, ordinal: u32) {
        self.stop(ordinal, "Error", 137);
        self.run_again(ordinal);
    }

    pub(crate) fn later(&mut self, seconds: i64) {
        self.now += SignedDuration::from_secs(seconds);
    }

    /// Ends the run with this id.
    pub(crate) fn end(&mut self, run: &str, end: RunEnd) {
        assert!(self.observed.end_run(run, end), "{run} is not running");
    }

    /// Ends everything that runs.
    pub(crate) fn end_all(&mut self, result: &RunResult) {
        for run in self.observed.running.clone() {
            self.end(&run, outcome(result.clone()));
        }
    }

    pub(crate) fn decide(&self) -> Decision {
        decide(&self.observed, self.policy.as_ref(), &self.ledger.state, self.now)
    }

    /// Makes a pass, and notes what it does.
    pub(crate) fn pass(&mut self) -> Decision {
        let decision = self.observed.pass(self.policy.as_ref(), &mut self.ledger, self.now);
        for step in &decision.steps {
            if let Step::Recreate { pod, .. } = step {
                self.evicted.push(pod.clone());
            }
            if let Step::Resize { pod, resize, .. } = step {
                let limits =
                    resize.limits.iter().map(|(of, amount)| format!("{pod} {} {}", of.as_str(), quantity::text(*amount, *of)));
                self.resized.extend(limits);
            }
            if let Step::Run { run, run_id, .. } = step {
                assert!(valid_run_id(run_id), "a runner refuses {run_id}");
                self.told_runs.push((run.hook.clone(), run.pod.clone()));
            }
            let Some(run) = step.starts() else { continue };
            let known = self.claimed.iter().any(|known| known == run);
            match step {
                Step::Attach { .. } => assert!(known, "{run} was never claimed"),
                _ => {
                    assert!(!known, "{run} is claimed twice");
                    self.claimed.push(run.into());
                }
            }
        }
        decision
    }

    /// Ends the current runs with this result, and those that follow, until no more are started. A hook that has failed for the last time that its `retries`
    /// allow is not waited for. Returns hook and pod of every run so far.
    pub(crate) fn play(&mut self, result: &RunResult) -> Vec<String> {
        for _ in 0..20 {
            self.pass();
            if *result != OK && self.ledger.state.episodes.is_empty() && self.has_failed() {
                break;
            }
            self.end_all(result);
            self.later(60);
        }
        self.runs()
    }

    /// Whether a hook has failed for the last time that its `retries` allow, and is still due.
    fn has_failed(&self) -> bool {
        let failures = [reason::WaitReason::HookFailed, reason::WaitReason::BootstrapFailed, reason::WaitReason::BreakerOpen];
        self.held_by().iter().any(|held| failures.contains(held))
    }

    /// A user scales in, and the webhook delays it.
    pub(crate) fn ask_replicas(&mut self, replicas: usize) {
        let (lease, uid, version) = (format!("{SCALE_IN_PREFIX}set"), format!("lease-{}", self.now), "1".into());
        let from = Some(self.observed.set.ordinals.len());
        self.observed.scale_in = Some(ScaleIn { lease, uid, version, replicas, from, refused: false, began: self.now });
    }

    /// Makes passes until nothing more is decided. Hooks end like this, and the API server does what it is asked to.
    pub(crate) fn scale(&mut self, result: &RunResult) {
        for _ in 0..30 {
            let decision = self.pass();
            if *result != OK && self.ledger.state.episodes.is_empty() && self.has_failed() {
                break;
            }
            self.end_all(result);
            if let Some(Step::Lower { from, to, .. }) = decision.steps.iter().find(|step| matches!(step, Step::Lower { .. })) {
                assert_eq!(self.observed.set.ordinals.len(), *from);
                self.observed.scale(*to);
                self.observed.pods.retain(|ordinal, _| self.observed.set.ordinals.contains(ordinal));
            }
            self.observed.keep(&Upkeep { scale_in: decision.upkeep.scale_in, ..Upkeep::default() });
            self.later(5);
        }
    }

    /// A user runs a hook or task by hand in the pod of this ordinal. Returns the id of the run.
    pub(crate) fn by_hand(&mut self, name: &str, ordinal: u32) -> String {
        let policy = self.policy.clone().unwrap();
        let command = command::find(&policy, name).unwrap();
        let asked = command::Asked { command: &command, who: "ann", now: self.now };
        let step = command::claim(&self.observed, &policy, &self.ledger.state, ordinal, &asked).unwrap();
        step.apply(&mut self.ledger);
        step.starts().unwrap().to_owned()
    }

    /// Hook and pod of every run so far.
    pub(crate) fn runs(&self) -> Vec<String> {
        self.told_runs.iter().map(|(hook, pod)| format!("{hook} {pod}")).collect()
    }

    /// Why something is held now.
    pub(crate) fn held_by(&self) -> Vec<reason::WaitReason> {
        self.decide().holds.iter().map(|held| held.reason).collect()
    }

    /// Asserts that everything is answered, nothing is open, and nothing more is decided. Hooks may have failed for good.
    pub(crate) fn assert_at_rest(&self) {
        let state = &self.ledger.state;
        assert_eq!((state.episodes.len(), state.runs.len()), (0, 0), "{state:?}");
        for (ordinal, pod) in self.observed.pods.iter().filter(|(_, pod)| pod.takes_hooks("redis")) {
            assert!(state.answered[ordinal].is(&pod.start("redis").unwrap()), "ordinal {ordinal}");
        }
        let mut decision = self.decide();
        decision.wake = decision.wake.filter(|_| !self.has_failed());
        decision.holds.retain(|held| held.reason != reason::WaitReason::HookFailed);
        assert_eq!(decision, Decision::default());
    }

    /// The same, except that volumes still have to be marked.
    pub(crate) fn assert_at_rest_but_for_marks(&mut self) {
        let volumes = self.observed.volumes.clone();
        self.mark_volumes();
        self.assert_at_rest();
        self.observed.volumes = volumes;
    }

    pub(crate) fn last_record(&self) -> Record {
        self.ledger.records().last().unwrap()
    }
}
