//! What every pass uses. Each part knows something about all StatefulSets, so all of them have to forget one that is gone.

use std::sync::Arc;

use guardian_cluster::clock::Clock;
use guardian_cluster::set_key::SetKey;
use guardian_ledger::State;
use guardian_lifecycle::{Observed, Pod};
use guardian_policy::Policy;

use super::action::Actions;
use super::collect::Collector;
use super::copies::Copies;
use super::evidence::Evidence;
use super::fits::Fits;
use super::ledger::Ledgers;
use super::queue_delays::ReportedDelay;
use super::record::Recorder;
use super::retries::Retries;
use super::runs::Runs;
use super::starts::Starts;
use super::suspects::Suspects;
use super::watch::Cluster;

pub(super) struct Context {
    pub(super) cluster: Arc<Cluster>,
    pub(super) collector: Collector,
    pub(super) runs: Runs,
    pub(super) ledgers: Arc<Ledgers>,
    pub(super) evidence: Evidence,
    pub(super) actions: Actions,
    pub(super) starts: Starts,
    pub(super) recorder: Recorder,
    pub(super) clock: Clock,
    pub(super) retries: Retries,
    pub(super) suspects: Suspects,
    pub(super) fits: Fits,
    pub(super) copies: Copies,
}

impl Context {
    /// Ends what goes on for a StatefulSet without guarded pods. Commands that run in a pod are still awaited.
    pub(super) fn rest(&self, set: &SetKey) {
        self.runs.withdraw(set);
        self.recorder.rest(set);
        self.collector.forget(set);
        self.copies.forget(set);
        self.actions.keep_only(set, |_| false);
    }

    /// Forgets a StatefulSet that is gone. Its ledger stays in the cluster.
    pub(super) fn forget(&self, set: &SetKey) {
        self.rest(set);
        self.runs.keep_only(set, |_| false);
        self.recorder.forget(set);
        self.ledgers.forget(set);
        self.retries.forget(set);
        self.starts.forget(set);
        self.suspects.forget(set);
        self.fits.forget(set);
        self.cluster.own_failures.forget(set);
    }

    /// Adds what the pods have said so far, and what the API server has refused.
    pub(super) fn complete(&self, key: &SetKey, policy: Option<&Policy>, observed: &mut Observed) {
        observed.roles = self.collector.roles().of(key, &observed.pods);
        observed.vacant = self.collector.roles().vacant(key, &observed.pods);
        observed.writes = self.collector.writes().of(key);
        observed.identities = self.collector.identities().of(key, &observed.pods);
        observed.inspected = self.collector.inspections().of(key, &observed.pods);
        observed.failing = self.collector.failures().of(key, &observed.pods);
        observed.metered = self.collector.meters().of(key, &observed.pods);
        observed.refused = self.actions.refused(key);
        (observed.gauges, observed.watched) = self.collector.samples().gauges(key, &observed.pods, policy);
    }

    /// Whether something is in progress in a StatefulSet, or about to begin, that would go wrong without its policy.
    pub(super) fn needs_policy(&self, key: &SetKey, observed: &Observed) -> bool {
        let is_new = |state: &State, ordinal: &u32, pod: &Pod| {
            let answered = state.answered.get(ordinal);
            answered.is_none_or(|answered| pod.start(&answered.container).is_none_or(|start| !start.is(answered)))
        };
        let is_busy = |state: &State| {
            let is_scaled_in = state.replicas.is_some_and(|before| before > observed.set.ordinals.end);
            let has_started = observed.pods.iter().any(|(ordinal, pod)| is_new(state, ordinal, pod));
            !state.episodes.is_empty() || state.restart.is_some() || is_scaled_in || has_started
        };
        let is_starting = observed.pods.values().any(|pod| pod.init.is_some());
        is_starting || observed.scale_in.is_some() || self.ledgers.remembered(key).is_none_or(|state| is_busy(&state))
    }

    /// Reports that hooks of a namespace have been waiting for long, or no longer do.
    pub(super) fn report_delay(&self, delay: &ReportedDelay) {
        let set = self.cluster.set(&delay.set);
        let uid = set.as_ref().and_then(|set| set.metadata.uid.as_deref());
        self.recorder.braked(delay, uid, self.runs.bounds());
    }
}
