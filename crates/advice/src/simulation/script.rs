//! How the hooks of a simulation end. None is executed: each takes its time, and ends as specified.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_hook::protocol::{Outcome, RunResult};
use guardian_policy::{Policy, nearest};
use jiff::SignedDuration;

use super::assumptions::HOOK;
use super::error::SimulationError;

/// What is specified for hooks, by their names in the policy. All others succeed after [`HOOK`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Script {
    /// The hooks that fail.
    pub fails: BTreeMap<String, Fails>,
    /// How long hooks take.
    pub times: BTreeMap<String, Duration>,
}

/// How often a hook fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fails {
    /// Every time.
    Always,
    /// This many times, and then no more.
    Times(u32),
}

impl Script {
    /// The same with the names that the core uses, if the policy has all of them.
    pub(super) fn resolved(&self, policy: &Policy) -> Result<Self, SimulationError> {
        let name = |name: &String| resolve(policy, name);
        Ok(Self {
            fails: self.fails.iter().map(|(hook, fails)| Ok((name(hook)?, *fails))).collect::<Result<_, SimulationError>>()?,
            times: self.times.iter().map(|(hook, time)| Ok((name(hook)?, *time))).collect::<Result<_, SimulationError>>()?,
        })
    }

    /// Whether no run of this hook succeeds.
    pub(super) fn always_fails(&self, hook: &str, timeout: Duration) -> bool {
        self.fails.get(hook) == Some(&Fails::Always) || self.times.get(hook).is_some_and(|takes| *takes >= timeout)
    }

    /// How a run of this hook ends, and after how long.
    pub(super) fn play(&mut self, hook: &str, timeout: Duration) -> Outcome {
        let takes = self.times.get(hook).copied().unwrap_or(HOOK);
        if takes >= timeout {
            return outcome(RunResult::TimedOut, timeout);
        }
        let fails = match self.fails.get_mut(hook) {
            Some(Fails::Always) => true,
            Some(Fails::Times(0)) | None => false,
            Some(Fails::Times(left)) => {
                *left -= 1;
                true
            }
        };
        outcome(RunResult::Exited { code: i32::from(fails) }, takes)
    }
}

pub(super) fn outcome(result: RunResult, took: Duration) -> Outcome {
    Outcome { duration_ms: u64::try_from(took.as_millis()).unwrap_or(u64::MAX), ..Outcome::of("", result) }
}

pub(super) fn took(outcome: &Outcome) -> SignedDuration {
    SignedDuration::from_millis(i64::try_from(outcome.duration_ms).unwrap_or(i64::MAX))
}

/// Finds a hook or task by its name. A task can be given without `tasks.` if no hook has the same name.
pub(super) fn resolve(policy: &Policy, name: &str) -> Result<String, SimulationError> {
    let mut known: Vec<String> = policy.hooks.all().into_keys().map(str::to_owned).collect();
    known.extend(policy.traffic.iter().filter_map(|traffic| traffic.drain.as_ref()).map(|_| "drain".to_owned()));
    known.extend(policy.tasks.keys().map(|task| format!("tasks.{task}")));
    let task = format!("tasks.{name}");
    if let Some(found) = [name, task.as_str()].into_iter().find(|name| known.iter().any(|known| known == name)) {
        return Ok(found.to_owned());
    }
    let nearest = nearest(name, known.iter().map(String::as_str));
    Err(SimulationError::NoHook { policy: policy.name.clone(), hook: name.to_owned(), nearest, known })
}
