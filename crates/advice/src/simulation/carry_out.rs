//! Carries out the guardian's decisions on the simulated cluster, in the same order as the controller: writes them to the ledger, hands over
//! runs, evicts pods, and corrects what is kept as it should be.

use guardian_hook::protocol::RunResult;
use guardian_ledger::{Resize, Run};
use guardian_lifecycle::{BudgetChange, Decision, Loss, RunEnd, Step, Upkeep, budget_name, thaws};
use guardian_objects::quantity;
use guardian_policy::reason;
use jiff::{SignedDuration, Timestamp};

use super::assumptions::{MAX_PASSES, POSITION};
use super::line::{Line, What, seconds};
use super::script::{self, took};
use super::world::{Id, World};

/// How long an exec into a pod that cannot be reached takes until it counts as lost.
const UNREACHED: SignedDuration = SignedDuration::from_secs(10);

impl World<'_> {
    /// Makes passes over the StatefulSet until one changes nothing.
    pub(super) fn settle(&mut self) -> Decision {
        loop {
            self.passes += 1;
            self.measure();
            let decision = self.observed.pass(Some(self.policy), &mut self.ledger, self.now);
            decision.steps.iter().for_each(|step| self.tell_step(step));
            self.thaw();
            decision.steps.iter().for_each(|step| self.carry_out(step));
            self.observed.keep(&decision.upkeep);
            self.tell_upkeep(&decision.upkeep);
            if decision.steps.is_empty() && decision.upkeep == Upkeep::default() || self.passes >= MAX_PASSES {
                self.transcript.hold(self.now, &decision.holds);
                return decision;
            }
            self.changed = self.now;
        }
    }

    fn tell_step(&mut self, step: &Step) {
        if let Step::Run { episode, run, .. } = step {
            let attempts = self.policy.run_by_controller(&run.hook).map_or(run.attempt, |hook| hook.retries + 1);
            // Then it is tried until it succeeds.
            let attempts = if run.attempt > attempts { String::new() } else { format!(" of {attempts}") };
            let about = if episode.pod == run.pod { String::new() } else { format!(", about {}", episode.pod) };
            let (hook, reason) = (&run.hook, &episode.reason);
            let timeout = SignedDuration::from_millis(i64::try_from(run.timeout_ms).unwrap_or(i64::MAX));
            let message =
                format!("{hook} starts: {reason}{about}, attempt {}{attempts}, timeout {}", run.attempt, seconds(timeout));
            let attempt = Some(run.attempt);
            let line = Line::plain(What::Run, Some(&run.pod), message);
            return self.line(Line { hook: Some(hook.clone()), reason: Some(reason.clone()), attempt, ..line });
        }
        if let Step::Open { episode, .. } = step {
            // The switchover comes first, and has lines of its own.
            if episode.hand_over.is_some() {
                return;
            }
            let (hook, reason) = (&episode.hook, &episode.reason);
            let line = Line::plain(What::Run, Some(&episode.pod), format!("{hook} starts: {reason}, {}", episode.why));
            return self.line(Line { hook: Some(hook.clone()), reason: Some(reason.clone()), ..line });
        }
        let Some(record) = step.record() else { return };
        match record.verdict {
            guardian_ledger::Verdict::Failed => self.transcript.ended(&record.pod, &record.hook, Err(record.message.clone())),
            guardian_ledger::Verdict::Succeeded => self.transcript.ended(&record.pod, &record.hook, Ok(())),
            _ => {}
        }
        let mut line = Line::of_record(record);
        if let Step::Retry { next, .. } = step {
            line.message.push_str(&format!("; next attempt in {}", seconds(next.duration_since(self.now))));
        }
        self.line(line);
    }

    /// Ends the freezes whose time is over.
    fn thaw(&mut self) {
        let state = &self.ledger.state;
        let over: Vec<_> =
            state.runs.iter().filter(|(id, _)| thaws(state, id)).map(|(id, run)| (id.clone(), run.claimed)).collect();
        for (run_id, since) in over {
            let held = std::time::Duration::try_from(self.now.duration_since(since)).unwrap_or_default();
            let end = RunEnd::Outcome(Box::new(script::outcome(RunResult::Released, held)));
            self.run_ends_after(SignedDuration::ZERO, &run_id, end);
        }
    }

    fn carry_out(&mut self, step: &Step) {
        match step {
            Step::Run { run_id, run, .. } => self.start(run_id, run),
            Step::Attach { run_id } => self.attach(run_id),
            Step::Release { pod_uid, .. } => {
                if let Some(id) = self.find(pod_uid) {
                    self.removed(&id, "the pod is deleted without waiting for its node".to_owned());
                }
            }
            Step::Stop { pod_uid, .. } => self.find(pod_uid).into_iter().for_each(|id| self.goes(id.ordinal, None)),
            Step::Lower { to, .. } => {
                self.observed.scale(*to);
                self.observed.set.unchanged = false;
                self.tell(What::Cluster, None, format!("the StatefulSet is scaled to {to}"));
            }
            Step::Resize { pod_uid, resize, .. } => self.resize(pod_uid, resize),
            Step::Recreate { pod, pod_uid, .. } => {
                let Some(Id { ordinal, .. }) = self.find(pod_uid) else { return };
                match self.evict(ordinal) {
                    Ok(_) => {
                        self.tell(What::Cluster, Some(pod), "its eviction is allowed".to_owned());
                        self.goes(ordinal, Some("EvictionByEvictionAPI"));
                    }
                    Err(denied) => {
                        let why = format!("pod {pod} is not evicted: {}", denied.message);
                        self.line(Line::of_hold(What::Hold, reason::WaitReason::Budget, why));
                    }
                }
            }
            // The ledger is all that they change.
            Step::Open { .. } | Step::Retry { .. } | Step::Proceed { .. } | Step::Close { .. } | Step::Note { .. } => {}
        }
    }

    fn resize(&mut self, pod_uid: &str, resize: &Resize) {
        let Some(name) = self.observed.resize(pod_uid, resize) else { return };
        let told: Vec<String> =
            resize.limits.iter().map(|(of, limit)| format!("{} of {}", quantity::text(*limit, *of), of.as_str())).collect();
        self.tell(What::Cluster, Some(&name), format!("container {} may now use {}", resize.container, told.join(" and ")));
    }

    /// Hands a run to a runner.
    fn start(&mut self, run_id: &str, run: &Run) {
        let timeout = std::time::Duration::from_millis(run.timeout_ms);
        let (pause, end) = if self.reaches(run) {
            let mut outcome = self.script.play(&run.hook, timeout);
            match run.hook.as_str() {
                "position" | "fence" => outcome.stdout.text = self.position(run),
                // It lasts until its rule has ended.
                "freeze" if outcome.result == (RunResult::Exited { code: 0 }) => {
                    outcome = script::outcome(RunResult::TimedOut, timeout);
                }
                _ => {}
            }
            (took(&outcome), RunEnd::Outcome(Box::new(outcome)))
        } else {
            (UNREACHED, self.unreached())
        };
        self.run_ends_after(pause, run_id, end);
    }

    /// What the `position` hook of a pod prints.
    fn position(&self, run: &Run) -> String {
        self.find(&run.pod_uid).and_then(|id| self.positions.get(&id.ordinal)).map_or(POSITION, String::as_str).to_owned()
    }

    /// Asks a runner again about a run whose connection was lost. Its process has ended with its container.
    fn attach(&mut self, run_id: &str) {
        let reached = self.ledger.state.runs.get(run_id).is_some_and(|run| self.reaches(run));
        let (pause, end) = if reached { (SignedDuration::ZERO, Self::interrupted()) } else { (UNREACHED, self.unreached()) };
        self.run_ends_after(pause, run_id, end);
    }

    fn reaches(&self, run: &Run) -> bool {
        let mut pods = self.observed.pods.values();
        pods.any(|pod| pod.uid == run.pod_uid && pod.takes_hooks(&run.container)) && !self.lost.contains(&run.pod_uid)
    }

    fn unreached(&self) -> RunEnd {
        let at = self.now.saturating_add(UNREACHED).unwrap_or(Timestamp::MAX);
        RunEnd::Lost { since: self.now, at, loss: Loss::NoConnection, why: "the pod cannot be reached".to_owned() }
    }

    fn tell_upkeep(&mut self, upkeep: &Upkeep) {
        for mark in &upkeep.marks {
            let pod =
                self.observed.volumes.iter().find(|(_, volume)| volume.uid == mark.uid).map(|(ordinal, _)| self.name(*ordinal));
            self.tell(What::Level, pod.as_deref(), format!("PVC {} is marked as holding the data of a member", mark.claim));
        }
        for change in &upkeep.roles {
            let told = change.role.as_ref().map(|role| format!("is labelled with the role {role}"));
            self.tell(What::Level, Some(&change.pod), told.unwrap_or("its role label is removed".to_owned()));
        }
        if let Some(change) = &upkeep.budget {
            let told = match change {
                BudgetChange::Remove(_) => "deleted".to_owned(),
                BudgetChange::Make(limit) | BudgetChange::Set(_, limit) => {
                    format!("set to maxUnavailable: {}", limit.max_unavailable)
                }
            };
            self.tell(What::Level, None, format!("PodDisruptionBudget {} is {told}", budget_name(&self.observed.set.name)));
        }
        for change in &upkeep.serving {
            let told = if change.serving { "Services send to it again" } else { "Services send no new connections to it" };
            self.tell(What::Level, Some(&change.pod), told.to_owned());
        }
        for change in &upkeep.selectors {
            let to = if change.asks { "only to serving pods" } else { "to all ready pods of the StatefulSet" };
            self.tell(What::Level, None, format!("Service {} sends {to}", change.service.name));
        }
        if let Some(over) = &upkeep.scale_in {
            let what = if over.is_shutdown() { "shutdown" } else { "scale-in" };
            self.tell(What::Level, None, format!("the {what} is complete"));
        }
        for over in &upkeep.hand_overs {
            let told = if self.find(&over.pod_uid).is_none() { "the pod has been replaced" } else { "its role has moved" };
            self.tell(What::Level, Some(&over.pod), format!("{told}: its eviction no longer has to wait"));
        }
    }

    /// Whether anything is in progress that ends, or is undone, by itself.
    pub(super) fn is_open(&self) -> bool {
        let state = &self.ledger.state;
        !state.episodes.is_empty() || !state.runs.is_empty() || !state.rules.is_empty() || !state.sheds.is_empty()
    }
}
