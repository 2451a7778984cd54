//! Reconciles the StatefulSets that are due, in turn, never the same one twice at a time, and with a pause after a failure.

use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::{Stream, StreamExt as _, poll};
use guardian_cluster::set_key::SetKey;
use tokio::time::{Instant, sleep_until};

use super::Context;
use super::due::Due;
use super::reconcile::reconcile;

/// Concurrent reconciliations. With 5 ms per request they make 3,000 requests per second, which is more than the API server should get. A
/// reconciliation that changes something takes about four requests, so a StatefulSet waits up to 20 ms for a slot, and another 20 ms if 16
/// other namespaces have something due. One namespace gets at most a quarter of them.
const MAX_PASSES: usize = 16;

/// Reconciles every StatefulSet that `changes` names, and again when a reconciliation asks for it. Returns when `changes` ends.
pub(super) async fn work(changes: impl Stream<Item = SetKey>, context: Arc<Context>) {
    let (mut due, mut passes) = (Due::default(), FuturesUnordered::new());
    let mut changes = std::pin::pin!(changes);
    // Until everything has been listed, a missing object means nothing. Only this task waits for it, because a store wakes only the last of
    // several waiting tasks.
    let (mut listed, mut is_listed) = (std::pin::pin!(context.cluster.listed()), false);
    loop {
        // Takes all changes that have arrived before starting a reconciliation, so that one reconciliation handles them together.
        while let Poll::Ready(change) = poll!(changes.next()) {
            let Some(set) = change else { return };
            name(set, &mut due, &context);
        }
        let now = Instant::now();
        while is_listed && passes.len() < MAX_PASSES {
            let Some((set, since)) = due.next(now) else { break };
            passes.push(Box::pin(pass(set, since, Arc::clone(&context))));
        }
        // Without a free slot, only the end of a reconciliation matters.
        let later = due.first().filter(|_| passes.len() < MAX_PASSES);
        tokio::select! {
            change = changes.next() => match change {
                Some(set) => name(set, &mut due, &context),
                None => return,
            },
            Some((set, again)) = passes.next() => due.ended(set, again.and_then(|pause| Instant::now().checked_add(pause))),
            () = sleep_until(later.unwrap_or(now)), if later.is_some() => {}
            result = &mut listed, if !is_listed => match result {
                Ok(()) => {
                    is_listed = true;
                    due.waiting().filter(|set| context.cluster.has_waiting_init(set)).for_each(|set| context.starts.hurry(set.clone()));
                    // A leader that cannot list everything does nothing, so it does not count as one.
                    context.recorder.metrics.leader.set(1);
                }
                // The watches have ended.
                Err(_) => return,
            },
        }
    }
}

/// Makes a StatefulSet due. If an `init` waits there, it is told meanwhile.
fn name(set: SetKey, due: &mut Due, context: &Context) {
    if context.cluster.is_complete() && context.cluster.has_waiting_init(&set) {
        context.starts.hurry(set.clone());
    }
    // One of the others may be the successor of a StatefulSet that is gone.
    if context.cluster.set(&set).is_none() && context.ledgers.exists(&set) && context.cluster.is_enabled(&set.namespace) {
        let has_database = |other: &SetKey| context.cluster.set(other).is_some_and(|other| other.identity().database.is_some());
        for other in context.cluster.sets_of(&set.namespace).into_iter().filter(has_database) {
            due.name(other, Instant::now());
        }
    }
    due.name(set, Instant::now());
}

/// Reconciles a StatefulSet that has been due since `since`. Returns the pause until the next time, if nothing happens before.
async fn pass(key: SetKey, since: Instant, context: Arc<Context>) -> (SetKey, Option<Duration>) {
    let Some(set) = context.cluster.set(&key) else {
        context.forget(&key);
        return (key, None);
    };
    let done = reconcile(&key, &set, since, &context).await;
    let again = done.unwrap_or_else(|error| Some(context.retries.pause(&key, &error, &context.recorder.metrics)));
    (key, again)
}
