//! One pass over a StatefulSet: collects what is known about it, and has a [`Pass`] decide and act.
//!
//! The facts have seven owners. They are asked in this order, because each needs what the ones before it have found:
//!
//! | | owner | fact |
//! |---|---|---|
//! | 1 | `cluster` | the watched objects, and the runs of hooks. Without guarded pods, there is nothing to do |
//! | 2 | `cluster` | the policy. One that was deleted a moment ago may come back, so whatever needs it waits |
//! | 3 | `runs` | which runs go on. If the StatefulSet is on hold or has no policy, those that have not begun are withdrawn first |
//! | 4 | `collector` | the roles and metrics of the pods. It first learns which pods there are, and what the policy asks them |
//! | 5 | `actions` | what the API server has refused for good |
//! | 6 | `ledgers` | what was done before, also in the other StatefulSets of a group: it shows which restarts are new |
//! | 7 | `evidence` | the reasons of new restarts, and of pods that do not start, which only Events contain |

use std::time::Duration;

use futures::StreamExt as _;
use futures::channel::mpsc;
use guardian_cluster::errors;
use guardian_cluster::guard::Guard;
use guardian_cluster::ledger::StoredLedger;
use guardian_cluster::observed::StatefulSet;
use guardian_cluster::set_key::SetKey;
use guardian_ledger::{MAX_RECORDS, Record, ReportedWait};
use guardian_lifecycle::{Observed, decide, snapshot};
use guardian_policy::reason;
use tokio::time::Instant;

use super::in_place::{self, Standing};
use super::ledger::StoreError;
use super::pass::Pass;
use super::stops::AT_ONCE;
use super::{Context, action, group, successors, update_labels};

/// Reconciles one StatefulSet, which has been due since `since`. Returns the time until the next reconciliation, if nothing happens before;
/// after an error, the caller repeats it after a pause. The queue never reconciles the same StatefulSet twice at a time, and nothing here
/// waits for a hook.
pub(super) async fn reconcile(
    key: &SetKey,
    set: &StatefulSet,
    since: Instant,
    context: &Context,
) -> Result<Option<Duration>, StoreError> {
    let of_successor = successors::notice(key, set, context).await?;
    let of_running_pods = match in_place::keep(key, set, context).await {
        Standing::Settled(again) => again,
        Standing::Changing(again) => return Ok(Some(again)),
    };
    let again = pass(key, set, since, context).await?.into_iter().chain(of_running_pods);
    record_own_failures(key, set, context).await?;
    Ok(again.chain(of_successor).chain(finish_snapshot(key, set, context).await?).min())
}

async fn pass(key: &SetKey, set: &StatefulSet, since: Instant, context: &Context) -> Result<Option<Duration>, StoreError> {
    let Some(mut observed) = context.cluster.observe(set, &context.runs) else {
        rest(key, set, context);
        return Ok(None);
    };
    context.recorder.metrics.guards(key, context.cluster.is_guarded(set));

    let now = context.clock.now();
    // Pods that are no longer guarded in place keep their label until their Services and their budget are as before.
    let is_left = in_place::is_released(&observed) && !observed.set.guarded && observed.set.hold.is_none();
    let guard = if is_left { Guard::NoPolicy } else { context.cluster.guard(set) };
    if matches!(guard, Guard::NoPolicy | Guard::Policy(..))
        && let Some(until) = context.cluster.replaced.until(set, guard.policy(), now)
        && context.needs_policy(key, &observed)
    {
        return Ok(Some(Duration::try_from(until.duration_since(now)).unwrap_or_default()));
    }

    let relabel = update_labels::correct(&context.actions.client, &mut observed, guard.policy()).await;

    if observed.set.hold.is_some() || guard.policy().is_none() {
        context.runs.withdraw(key);
        (observed.running, observed.ends) = context.runs.of(key);
    }

    let remembered = context.ledgers.remembered(key);
    context.collector.keep(key, guard.policy(), action::queries(&observed, guard.policy(), remembered.as_deref(), now));
    context.complete(key, guard.policy(), &mut observed);

    let held = |(reason, why)| ReportedWait { scenario: "", reason, why };
    let (policy, edited) = match guard {
        Guard::Policy(policy, edited) => (Some(policy), edited.map(held)),
        Guard::NoPolicy => (None, None),
        Guard::Held(reason, why) => {
            context.recorder.held(key, &observed, &[held((reason, why))]);
            return Ok(relabel);
        }
    };

    if let Some(policy) = &policy {
        observed.group = group::observe(context, key, policy).await;
        context.evidence.add_last_words(&mut observed, policy).await;
    }
    let read = judge_restarts(key, &mut observed, context).await;
    context.evidence.explain(&mut observed, now).await;

    let pass = Pass { context, key, since, observed: &observed, policy: policy.as_deref(), edited };
    let done = pass.run(read).await;
    if let Err(error) = &done {
        pass.explain(error);
    }
    context.recorder.metrics.open_runs.set(i64::try_from(context.runs.open()).unwrap_or(i64::MAX));
    done.map(|again| again.into_iter().chain(relabel).min())
}

/// There are no guarded pods, or the namespace is not enabled.
fn rest(key: &SetKey, set: &StatefulSet, context: &Context) {
    context.rest(key);
    context.recorder.metrics.guards(key, context.cluster.is_guarded(set));
    if context.cluster.is_enabled(&key.namespace) {
        // New pods may wait until the policy is approved.
        let waits = matches!(context.cluster.guard(set), Guard::Held(reason::WaitReason::PolicyNotApproved, _));
        let waits = waits.then_some(reason::WaitReason::PolicyNotApproved.as_str());
        context.recorder.metrics.held(key, waits.into_iter(), std::iter::empty());
        // A successor often has no policy, and so no guarded pods.
        if let Some(state) = context.ledgers.remembered(key).filter(|state| state.data.succession.is_some()) {
            context.recorder.metrics.loss(key, &state);
        }
    } else {
        // After disabling a namespace, users may delete its ledgers for good.
        context.ledgers.forget(key);
    }
}

/// Finds out why containers have restarted where only Events contain the reason. Returns the ledger if it had to be read for this.
async fn judge_restarts(key: &SetKey, observed: &mut Observed, context: &Context) -> Option<Result<StoredLedger, StoreError>> {
    let Context { ledgers, evidence, .. } = context;
    let remembered = ledgers.remembered(key);
    if !evidence.is_to_be_read(observed, remembered.as_deref()) {
        evidence.complete(observed, remembered.as_deref()).await;
        return None;
    }
    let set_uid = observed.set.uid.clone();
    if remembered.is_some() {
        // The unclear restart will most likely need an action, so the ledger is read at the same time.
        let complete = evidence.complete(observed, remembered.as_deref());
        return Some(tokio::join!(complete, ledgers.load(key, &set_uid)).1);
    }
    // For a controller that has just started, every restart is new. The ledger says which ones were already handled.
    let read = ledgers.load(key, &set_uid).await;
    if let Ok(stored) = &read {
        evidence.complete(observed, Some(&stored.ledger.state)).await;
    }
    Some(read)
}

/// Records the failures of hooks that the pods of a StatefulSet have run by themselves, unless an earlier controller has done so.
async fn record_own_failures(key: &SetKey, set: &StatefulSet, context: &Context) -> Result<(), StoreError> {
    let failures = context.cluster.own_failures.fresh(key);
    if failures.is_empty() {
        return Ok(());
    }
    let Some(observed) = context.cluster.look(set, &context.runs) else { return Ok(()) };
    let mut stored = context.ledgers.load(key, &observed.set.uid).await?;
    let kept: Vec<Record> = stored.ledger.records().collect();
    let oldest = kept.first().filter(|_| kept.len() >= MAX_RECORDS);
    let is_new = |failure: &&Record| {
        oldest.is_none_or(|oldest| failure.at >= oldest.at) && !kept.iter().any(|record| record.run == failure.run)
    };
    let new: Vec<&Record> = failures.iter().filter(is_new).collect();
    if !new.is_empty() {
        new.iter().for_each(|failure| stored.ledger.record(failure));
        context.recorder.announce(&observed, new.iter().copied()).await;
        context.ledgers.save(key, stored).await?;
        new.iter().for_each(|failure| context.recorder.written(key, &observed, failure));
    }
    context.cluster.own_failures.recorded(key, failures);
    Ok(())
}

/// Ends a snapshot that only waits until it is ready to use. VolumeSnapshots are not watched, so this returns when to look again.
async fn finish_snapshot(key: &SetKey, set: &StatefulSet, context: &Context) -> Result<Option<Duration>, StoreError> {
    let Some(state) = context.ledgers.remembered(key) else { return Ok(None) };
    let Some((pending, since)) = state.snapshot.as_ref().and_then(|latest| Some((latest, latest.pending?))) else {
        return Ok(None);
    };
    let Some(observed) = context.cluster.look(set, &context.runs).filter(|observed| observed.set.hold.is_none()) else {
        return Ok(None);
    };
    let (guard, now) = (context.cluster.guard(set), context.clock.now());
    // An error must not slow down the passes over this StatefulSet, which may have a failover to carry out.
    let finished = action::snapshot::finish(&context.actions.client, key, guard.policy(), &state, pending, now)
        .await
        .unwrap_or_else(|error| {
            tracing::warn!(
                namespace = key.namespace,
                set = key.name,
                error = errors::chain(&error),
                "the snapshot could not be checked"
            );
            None
        });
    let Some(finished) = finished else {
        let waited = Duration::try_from(now.duration_since(since)).unwrap_or_default();
        return Ok(Some((waited / 10).clamp(Duration::from_secs(1), Duration::from_secs(30))));
    };
    let mut stored = context.ledgers.load(key, &observed.set.uid).await?;
    if stored.ledger.state.snapshot.as_ref() == Some(pending) {
        let record = snapshot::stored::record(&mut stored.ledger, &finished.snapshot, finished.pruning.as_deref(), now);
        context.recorder.announce(&observed, [&record].into_iter()).await;
        context.ledgers.save(key, stored).await?;
        context.recorder.written(key, &observed, &record);
    }
    Ok(Some(Duration::ZERO))
}

/// Tells the starting pods of the StatefulSets that [`Starts::hurry`](super::starts::Starts::hurry) names, without waiting for a pass.
pub(super) async fn tell_starting(context: &Context, hurried: mpsc::UnboundedReceiver<SetKey>) {
    hurried.for_each_concurrent(AT_ONCE, async |set| tell_at_once(context, &set).await).await;
}

/// Collects the same facts as a pass, without anything that a pass changes. If something has to be written first, the pods are told by the pass.
async fn tell_at_once(context: &Context, key: &SetKey) {
    let Some(set) = context.cluster.set(key) else { return };
    let Some(mut observed) = context.cluster.observe(&set, &context.runs) else { return };
    let guard = context.cluster.guard(&set);
    // With `position`, it matters who starts first; with `failover`, what the ledger says at this moment.
    let Some(policy) = guard.policy().filter(|policy| !policy.has_start_gate()) else { return };
    // If it cannot be read, the reconciliation says why.
    let Ok(state) = context.ledgers.look(key, &observed.set.uid).await else { return };
    context.evidence.complete(&mut observed, Some(&state)).await;
    context.complete(key, Some(policy), &mut observed);
    observed.group = group::observe(context, key, policy).await;
    let starting = context.cluster.starting(key, &observed);
    if decide(&observed, Some(policy), &state, context.clock.now()).steps.is_empty() {
        context.starts.tell(key, &starting, (&observed, Some(policy), &state));
    }
}
