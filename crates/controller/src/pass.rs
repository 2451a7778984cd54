//! Decides what a StatefulSet needs, writes that to the ledger, and carries it out.

use std::sync::Arc;
use std::time::Duration;

use guardian_cluster::errors;
use guardian_cluster::ledger::StoredLedger;
use guardian_cluster::set_key::SetKey;
use guardian_ledger::{LedgerError, ReportedWait, State};
use guardian_lifecycle::{Decision, Observed, Step, decide, thaws};
use guardian_policy::{Policy, reason};
use jiff::Timestamp;
use tokio::time::Instant;

use super::ledger::StoreError;
use super::runs::Wait;
use super::{Context, action, in_place, starts};

/// One pass over a StatefulSet of which everything is known but its ledger.
pub(super) struct Pass<'a> {
    pub(super) context: &'a Context,
    pub(super) key: &'a SetKey,
    /// When the reconciliation became due.
    pub(super) since: Instant,
    pub(super) observed: &'a Observed,
    pub(super) policy: Option<&'a Policy>,
    /// A later edit of the policy that is not in force.
    pub(super) edited: Option<ReportedWait>,
}

impl Pass<'_> {
    /// Reconciles. `read` is the ledger, if it has already been read.
    pub(super) async fn run(&self, read: Option<Result<StoredLedger, StoreError>>) -> Result<Option<Duration>, StoreError> {
        let now = self.context.clock.now();
        let is_lost = self.context.ledgers.is_lost(self.key);
        // Another controller may have begun a failover, during which a pod must not be let in.
        let is_gated = self.policy.is_some_and(Policy::has_failover_gate);
        let lets_in = is_gated && self.context.cluster.starting(self.key, self.observed).iter().any(|(_, pod)| pod.is_running);
        if let Some(remembered) = self.context.ledgers.remembered(self.key).filter(|_| !is_lost && !lets_in) {
            let decision = decide(self.observed, self.policy, &remembered, now);
            if decision.steps.is_empty() && !decision.asks_person() {
                self.context.recorder.metrics.open(self.key, &remembered);
                self.context.runs.refresh(self.key, |id| action::order(self.observed, self.policy, &remembered, id));
                return Ok(self.rest(&decision, &remembered, now).await);
            }
        }
        let stored = match read {
            Some(read) => read?,
            None => self.context.ledgers.load(self.key, &self.observed.set.uid).await?,
        };
        let decision = decide(self.observed, self.policy, &stored.ledger.state, now);
        let state = if decision.is_written() || is_lost {
            self.write(stored, &decision).await?
        } else {
            self.context.recorder.metrics.remembers(self.key, stored.ledger.records());
            stored.ledger.state
        };
        self.context.recorder.metrics.open(self.key, &state);
        self.context.runs.keep_only(self.key, |id| state.runs.contains_key(id));
        self.context.runs.refresh(self.key, |id| action::order(self.observed, self.policy, &state, id));
        self.context.actions.keep_only(self.key, |id| state.episodes.contains_key(id));
        for run_id in decision.steps.iter().filter_map(Step::starts) {
            let order = action::order(self.observed, self.policy, &state, run_id);
            order.into_iter().for_each(|order| self.context.runs.enqueue(self.key, self.since, order));
        }
        self.context.actions.carry_out(self.key, self.observed, &decision).await;
        let rest = self.rest(&decision, &state, now).await;
        Ok(if decision.steps.is_empty() { rest } else { Some(Duration::ZERO) })
    }

    /// Writes all steps of the decision in one compare-and-swap. Their Events are sent first; if the write fails, they are sent again next time.
    async fn write(&self, mut stored: StoredLedger, decision: &Decision) -> Result<State, StoreError> {
        let records = decision.steps.iter().filter_map(Step::record);
        let news: Vec<_> = records.filter(|record| !stored.ledger.repeats(record)).collect();
        decision.write(self.observed, &mut stored.ledger);
        self.context.recorder.metrics.remembers(self.key, stored.ledger.records());
        self.context.recorder.announce(self.observed, news.into_iter()).await;
        let state = self.context.ledgers.save(self.key, stored).await?;
        for record in decision.steps.iter().filter_map(Step::record) {
            self.context.recorder.written(self.key, self.observed, record);
        }
        Ok(state)
    }

    /// Nothing is left to write: corrects labels, budgets and selectors, tells starting pods, reports what is on hold, and returns the time until the next
    /// reconciliation.
    async fn rest(&self, decision: &Decision, state: &State, now: Timestamp) -> Option<Duration> {
        let Self { context, key, observed, policy, ref edited, .. } = *self;
        let starting = context.cluster.starting(key, observed);
        let are_told = decision.steps.is_empty() && !context.starts.tell(key, &starting, (observed, policy, state));
        context.runs.thaw(key, |id| thaws(state, id));
        context.retries.forget(key);
        context.collector.roles().forget(key, &decision.early_claims);

        let mut refused = context.actions.keep(observed, &decision.upkeep).await;
        let says = decision.update_annotations(observed, policy, state, now);
        if context.cluster.set(key).is_some_and(|set| !set.says(&says)) {
            context.actions.announce(observed, &says, &mut refused).await;
        }

        let held = |reason, why| ReportedWait { scenario: "", reason, why };
        let (mut holds, mut wakes) = (decision.holds.clone(), Vec::from_iter(decision.wake));
        wakes.extend((!are_told).then(|| now.checked_add(starts::TELL_AGAIN).ok()).flatten());
        wakes.extend(refused.again.and_then(|pause| now.checked_add(pause).ok()));
        let is_quiet = decision.steps.is_empty() && refused.again.is_none() && observed.running.is_empty();
        if is_quiet && observed.set.hold.is_none() && in_place::is_released(observed) {
            wakes.extend(context.copies.release(key, observed, now));
        }
        holds.extend(context.copies.hold(key, now));
        holds.extend(edited.clone());
        holds.extend(refused.holds);
        holds.extend(context.actions.holds(key));
        match context.runs.wait_of(key) {
            Some(Wait::Short(late)) => wakes.extend(now.checked_add(late.duration_since(Instant::now())).ok()),
            Some(Wait::Long(why)) => holds.push(held(reason::WaitReason::Braked, why)),
            None => {}
        }
        holds.extend(context.collector.members_files(key).map(|why| held(reason::WaitReason::MembersNotCurrent, why)));
        holds.extend(starts::holds(observed, policy, state, &starting));
        match starts::hold_of_empty_primary(observed, policy, state, &starting) {
            Some((from, _)) if now < from => wakes.push(from),
            Some((_, held)) => {
                holds.push(held);
                wakes.extend(now.checked_add(starts::LOOK_AGAIN).ok());
            }
            None => {}
        }
        self.keep_holds(&holds, now).await;
        context.recorder.held(key, observed, &holds);
        wakes.into_iter().min().map(|at| Duration::try_from(at.duration_since(now)).unwrap_or_default())
    }

    /// Writes the holds to the ledger too, where `guardian status` reads them. If that fails, the next reconciliation tries again.
    async fn keep_holds(&self, holds: &[ReportedWait], now: Timestamp) {
        let ledgers = &self.context.ledgers;
        let is_kept = |state: Arc<State>| !State::clone(&state).keep_holds(holds, now);
        if ledgers.remembered(self.key).is_none_or(is_kept) {
            return;
        }
        let written = async {
            let mut stored = ledgers.load(self.key, &self.observed.set.uid).await?;
            if stored.ledger.state.keep_holds(holds, now) {
                ledgers.save(self.key, stored).await?;
            }
            Ok::<_, StoreError>(())
        };
        if let Err(error) = written.await {
            tracing::warn!(
                namespace = self.key.namespace,
                set = self.key.name,
                error = errors::chain(&error),
                "the holds could not be written to the ledger"
            );
        }
    }

    /// Reports an error that only a person can fix as a hold.
    pub(super) fn explain(&self, error: &StoreError) {
        let reason = match error {
            StoreError::Ledger(LedgerError::TooNew { .. }) => reason::WaitReason::LedgerTooNew,
            StoreError::Ledger(LedgerError::Full { .. }) => reason::WaitReason::LedgerFull,
            StoreError::Ledger(_) => reason::WaitReason::LedgerUnreadable,
            StoreError::Api(error) if error.is_denied() => reason::WaitReason::Forbidden,
            StoreError::Api(_) => return,
        };
        let held = ReportedWait { scenario: "", reason, why: errors::chain(error) };
        self.context.recorder.held(self.key, self.observed, &[held]);
    }
}
