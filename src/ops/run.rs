//! Runs a task or a hook of the policy in the pods of its target, one after another, and passes its output on.

pub(crate) mod direct;
mod done;
mod output;
mod password;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

pub(crate) use done::{Done, End};
use guardian_backup::dump_source::Choice;
use guardian_cluster::mutex::Mutex;
use guardian_cluster::runner::Order;
use guardian_cluster::set_view::SetView;
use guardian_lifecycle::Observed;
use guardian_lifecycle::command::{self, Command};
use guardian_policy::Target;
use output::Relay;

use super::backup::source::{self, Examined};
use crate::plumbing::failure::Failure;
use crate::plumbing::manifests;
use crate::plumbing::runner::{Runner, refused};
use crate::plumbing::set::Set;
use crate::plumbing::signals::Signals;

/// A command, and the pods in which it runs.
pub(crate) struct Run {
    pub(crate) runner: Runner,
    pub(crate) command: Command,
    view: SetView,
    ordinals: Vec<u32>,
    /// Whether the command is a dump, which needs only the first pod that does not decline it.
    are_alternatives: bool,
    /// How the last of the pods was chosen for a dump.
    last_choice: Choice,
    /// Whether its policy is from a file. The ledger then does not learn of it, so that its result neither recreates a pod nor counts as a `rejoin`.
    is_trial: bool,
}

/// The runner for the policy in these files, or without files for the one in force.
pub(crate) async fn runner(set: Set, files: &[PathBuf]) -> Result<Runner, Failure> {
    if files.is_empty() {
        return Runner::of(set).await;
    }
    let policy = manifests::policy_among(&set.object, &manifests::policies(&manifests::read(files)?)?)?.clone();
    Ok(Runner::with(set, Arc::new(policy)).await)
}

impl Run {
    /// Finds the command with this name. `pod` and `timeout` replace those of the policy.
    pub(crate) async fn find(
        runner: Runner,
        name: &str,
        pod: Option<&str>,
        timeout: Option<Duration>,
        is_trial: bool,
    ) -> Result<Self, Failure> {
        let mut command = command::find(&runner.policy, name).map_err(refused)?;
        command.hook.timeout = timeout.unwrap_or(command.hook.timeout);
        let view = runner.set.observe().await?;
        let only_pod = password::only_pod(&runner.set, &command);
        let pod = pod.or(only_pod.as_deref());
        let are_alternatives = pod.is_none() && command::has_alternatives(view.observed(), &command);
        let ordinals = if are_alternatives {
            command::dump_sources(view.observed(), &runner.policy, &runner.set.ledger().await?.state, &runner.asked(&command))
        } else {
            command::pods(view.observed(), &runner.policy, &command, pod)
        };
        let ordinals = ordinals.map_err(refused)?;
        password::check(&runner, &command, &ordinals).await?;
        let last_choice = if pod.is_some() { Choice::Named } else { Choice::Last };
        Ok(Self { runner, command, view, ordinals, are_alternatives, last_choice, is_trial })
    }

    /// What the runner in each pod would be asked.
    pub(crate) async fn plan(&self) -> Result<Vec<Order>, Failure> {
        let ledger = self.runner.set.ledger().await?;
        let ordinals = self.ordinals.iter().take(if self.are_alternatives { 1 } else { usize::MAX });
        ordinals.map(|ordinal| self.runner.plan(self.view.observed(), &mut ledger.clone(), *ordinal, &self.command)).collect()
    }

    /// Runs the command in one pod after another, up to the first failure. `ended` gets each result. If a signal arrives in between, it
    /// returns the exit code for that. Unless `is_streamed`, the output is only in the results.
    pub(crate) async fn carry_out(&self, is_streamed: bool, mut ended: impl FnMut(Done)) -> Result<Option<u8>, Failure> {
        password::wait_for_turn(&self.runner, &self.command, &self.ordinals).await?;
        let mut signals = Signals::new()?;
        for (index, ordinal) in self.ordinals.iter().enumerate() {
            let prepared = tokio::select! {
                biased;
                number = signals.recv() => return Ok(Some(128 + number)),
                prepared = self.prepare(index, *ordinal) => prepared?,
            };
            let Some((command, warnings)) = prepared else { continue };
            // Earlier runs may have taken long.
            let fresh = if index == 0 { None } else { Some(self.runner.set.observe().await?) };
            let observed = fresh.as_ref().unwrap_or(&self.view).observed();
            let done = self.in_pod(observed, *ordinal, &command, is_streamed, &mut signals).await?;
            if done.exit_code() == 0 {
                warnings.iter().for_each(|warning| say!("Warning: {warning}"));
            }
            let goes_on = if self.are_alternatives { done.has_declined() } else { done.exit_code() == 0 };
            ended(done);
            if !goes_on {
                break;
            }
        }
        Ok(None)
    }

    /// The command for one of the pods, and the warnings about its output. Returns `None` if a dump passes this pod over.
    async fn prepare(&self, index: usize, ordinal: u32) -> Result<Option<(Command, Vec<String>)>, Failure> {
        if self.command.name != command::DUMP || self.command.hook.target == Some(Target::All) {
            return Ok(Some((self.command.clone(), Vec::new())));
        }
        let choice = if index + 1 < self.ordinals.len() { Choice::Preferred } else { self.last_choice };
        let inventory_task = source::inventory_task(&self.runner);
        match source::examine(&self.runner, ordinal, choice, &self.command, inventory_task.as_ref()).await? {
            Examined::Accepted(accepted) => Ok(Some((accepted.dump, accepted.warnings))),
            Examined::PassedOver(why) if choice == Choice::Preferred => {
                say!("guardian: {why}");
                Ok(None)
            }
            Examined::PassedOver(why) => Err(why.into()),
        }
    }

    async fn in_pod(
        &self,
        observed: &Observed,
        ordinal: u32,
        command: &Command,
        is_streamed: bool,
        signals: &mut Signals,
    ) -> Result<Done, Failure> {
        let mut order = if self.is_trial {
            self.runner.plan(observed, &mut self.runner.set.ledger().await?, ordinal, command)?
        } else {
            self.runner.claim(observed, ordinal, command, |_| Ok(())).await?.0
        };
        (order.request.stream, order.request.raw) = (is_streamed, is_streamed);
        let relay = Mutex::new(Relay::new(is_streamed, &self.command.name, &order, self.ordinals.len() > 1));
        let end = tokio::select! {
            ended = self.runner.wait(&order, &relay) => ended.map_or_else(End::Lost, End::Ended),
            number = signals.recv() => End::Interrupted(number),
        };
        let closed = match &end {
            End::Ended(outcome) if !self.is_trial => self.runner.close(observed, &order, outcome, |_| ()).await,
            End::Ended(_) | End::Lost(_) | End::Interrupted(_) => Ok(false),
        };
        let damage = relay.lock().end(&end);
        Ok(Done { order, end, damage, closed })
    }
}
