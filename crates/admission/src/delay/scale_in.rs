//! Keeps the number of replicas when a StatefulSet is scaled in whose policy has a hook for that. First the hook runs, and then the controller lowers the
//! number, one by one. The requested number is recorded in a Lease, because a request to `/scale` can store nothing else.
//!
//! The hook is `leave` if some replicas stay. A scale-in to zero is a shutdown, with a hook of that name: no member leaves the cluster.

use crate::editor;
use crate::stateful_set;
use json_patch::Patch;
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_objects::{names, retention};
use guardian_policy::Policy;

use crate::facts::{ClusterFacts, StoredObject};
use crate::managers::keeps_managers;
use crate::review::Review;
use crate::verdict::{Decision, Question, Reason, ScaleIn, Verdict};
use crate::{guard, scaling};
use guardian_objects::StatefulSet;

const REPLICAS: &[&str] = &["spec", "replicas"];
/// The user of HorizontalPodAutoscalers, with and without the controller manager's flag `--use-service-account-credentials`.
const AUTOSCALERS: [&str; 2] = ["system:serviceaccount:kube-system:horizontal-pod-autoscaler", "system:kube-controller-manager"];

/// Decides about a request to `/scale`.
pub(crate) fn judge(review: &Review<'_>, facts: &ClusterFacts) -> Verdict {
    let (Ok(Some(old)), Ok(Some(new))) = (review.old_set(), review.set()) else {
        return Verdict::untouched(Reason::Unreadable);
    };
    if names::is_controller(&review.user) {
        return keeps_managers(review);
    }
    let name = review.name.as_ref();
    let set = match facts.set(&review.namespace, name) {
        Ok(set) => set,
        Err(unknown) => return *unknown,
    };
    let mut verdict = Verdict::untouched(Reason::NothingToGuard);
    let scaling = Scaling {
        name,
        uid: old.uid(),
        from: stateful_set::of_scale(old),
        to: stateful_set::of_scale(new),
        annotations: &set.annotations,
    };
    scaling.decide(set, review, facts, &mut verdict);
    verdict
}

/// Adds to the verdict about an update of a StatefulSet what follows from its replicas.
pub(crate) fn of_set(review: &Review<'_>, old: &StatefulSet, new: &StatefulSet, facts: &ClusterFacts, verdict: &mut Verdict) {
    let (from, to) = (i64::from(old.replicas()), i64::from(new.replicas()));
    let shuts_down = to == 0 && from > 0;
    let policies = facts.policies.get(review.namespace.as_ref());
    if !shuts_down && !policies.is_some_and(|policies| policies.values().any(|policy| delays(policy))) {
        return;
    }
    if from == to
        && !stateful_set::applies_replicas(new, old, to)
        && !stateful_set::is_applied_with_replicas(new, review.options.field_manager.as_deref())
    {
        return;
    }
    let (name, uid, annotations) = (new.name(), old.uid(), new.annotations());
    let scaling = Scaling { name, uid, from, to, annotations: &annotations };
    let is_template_new = !matches!(verdict.reason, Reason::TemplateUnchanged | Reason::Restored);
    scaling.decide(
        &StoredObject { whole: shuts_down.then(|| Arc::new(new.clone())), ..stateful_set::stored_object(old) },
        review,
        facts,
        verdict,
    );
    // The API server refuses such an update, but only after this webhook: no member may leave because of it.
    verdict.scale_in = verdict.scale_in.take().filter(|_| stateful_set::keeps_fixed_fields(new, old));
    // The guard denies another first ordinal.
    verdict.scale_in = verdict
        .scale_in
        .take()
        .filter(|asked| asked.replicas.is_none_or(|to| to == 0) || old.first_ordinal() == new.first_ordinal());
    if let Some(asked) = &mut verdict.scale_in {
        asked.may_repeat = true;
        asked.may_be_refused = is_template_new;
    }
}

/// Whether a policy has a hook that runs before the number is lowered.
const fn delays(policy: &Policy) -> bool {
    policy.hooks.leave.is_some() || policy.hooks.shutdown.is_some()
}

/// A requested number of replicas.
struct Scaling<'a> {
    name: &'a str,
    uid: &'a str,
    from: i64,
    to: i64,
    /// The annotations of the StatefulSet after the request.
    annotations: &'a BTreeMap<String, String>,
}

impl Scaling<'_> {
    fn decide(&self, stored: &StoredObject, review: &Review<'_>, facts: &ClusterFacts, verdict: &mut Verdict) {
        let Self { name, from, to, .. } = *self;
        let namespace = review.namespace.as_ref();
        let Some((policy, _others)) = facts.choose(namespace, name, &stored.labels, &stored.annotations) else { return };
        if stored.terminating {
            return;
        }
        if let Some(set) = stored.whole.as_ref().filter(|_| to == 0 && from > 0) {
            // The guard has to see the zero.
            if scaling::deletes_data_at_zero(set, self.annotations, policy) {
                return;
            }
            let lost = retention::lost_at_zero(set);
            verdict.warnings.extend(lost.map(|lost| format!("StatefulSet {name} loses its data at zero replicas: {lost}")));
        }
        // Without the guardian's part in the template, no hook can run in the pods.
        if !stored.guarded || !delays(policy) {
            return;
        }
        let record = |replicas, rest| {
            Some(ScaleIn {
                set_uid: self.uid.to_owned(),
                set: format!("{namespace}/{name}"),
                replicas,
                from,
                generation: stored.generation,
                may_be_refused: false,
                may_repeat: false,
                rest,
            })
        };
        let hook = if to > 0 { &policy.hooks.leave } else { &policy.hooks.shutdown };
        // A request that is carried out at once takes back an earlier one.
        if to >= from || hook.is_none() || names::is_held(self.annotations) {
            verdict.scale_in = record(None, Patch::default());
            return;
        }
        // The guard denies it.
        if guard::is_too_few(policy, to) {
            return;
        }
        let Some(there) = facts.namespaces.get(namespace) else {
            verdict.question.get_or_insert(Question::Namespace);
            return;
        };
        if there.terminating || names::is_held(&there.annotations) {
            verdict.scale_in = record(None, Patch::default());
            return;
        }
        // Flux applies only what a dry run shows to be a change.
        if review.dry_run {
            return;
        }
        // An autoscaler that changes its mind sends nothing, because the number is still the old one. So each member leaves only
        // if the autoscaler has asked again.
        let next = if to > 0 && AUTOSCALERS.contains(&review.user.as_ref()) { from - 1 } else { to };
        verdict.scale_in = record(Some(next), verdict.patch.clone());
        verdict.patch.0.push(editor::add(REPLICAS, json!(from)));
        verdict.changes.push("replicas");
        if verdict.decision == Decision::Allowed {
            let reason = if to > 0 { Reason::MembersLeave } else { Reason::ShutsDown };
            (verdict.decision, verdict.reason) = (Decision::Patched, reason);
        }
        verdict.policy = Some(policy.version());
        let until = if to > 0 { "the `leave` hook has removed each extra member" } else { "its shutdown hook has succeeded" };
        verdict.warnings.push(format!(
            "not scaled in to {to} yet: StatefulSet {name} keeps {from} replicas until {until}; see `guardian status`"
        ));
    }
}

impl Verdict {
    /// Lets the request through as it is, because the number could not be recorded, and would not be lowered later. Members leave afterwards.
    #[must_use]
    pub fn scaled_in_at_once(mut self, unrecorded: ScaleIn) -> Self {
        let Some(replicas) = unrecorded.replicas else {
            let what = "any pending scale-in or shutdown of this StatefulSet continues, because it could not be cancelled in time: try again";
            return self.warn(what.to_owned());
        };
        self.patch = unrecorded.rest;
        self.changes.retain(|change| *change != "replicas");
        if self.patch.is_empty() {
            self.decision = Decision::Allowed;
        }
        self.warnings.pop();
        let then = if replicas > 0 { "the members leave afterwards" } else { "the shutdown hook does not run" };
        self.warn(format!("scaled in to {replicas} at once: the request could not be recorded in time, so {then}"))
    }
}
