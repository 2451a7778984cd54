//! Begins to replace a pod, with `beforeUpdate` in it first. Also the names and times that all parts of an update share.

use guardian_ledger::names::{RECREATE, UPDATE};
use guardian_ledger::{Episode, Start};
use guardian_policy::reason;
use jiff::SignedDuration;

use crate::driver::attempt;
use crate::driver::step::Step;
use crate::driver::view::{Next, View, step};
use crate::observed::Pod;

pub(super) const BEFORE: &str = "beforeUpdate";
pub(super) const AFTER: &str = "afterUpdate";

/// How long a pod may take to come back before the update has stopped: the deadline that a Deployment has by default.
pub(super) const PATIENCE: SignedDuration = SignedDuration::from_mins(10);
/// Restarts of a new pod after which the update does not wait that long.
pub(super) const RESTARTS: u32 = 3;
/// How long a pod that was ready may fail its probe before that counts as more than a moment.
pub(super) const LAPSE: SignedDuration = SignedDuration::from_mins(1);

/// What is said of an update that the policy leaves to Kubernetes.
pub(super) const LEFT: &str = "the guardian does not update these pods any more";

/// Opens the episode of a pod.
pub(super) fn replaced(view: &View<'_>, (ordinal, pod): (u32, &Pod)) -> Option<Next> {
    let hooks = view.policy.map(|policy| &policy.hooks).filter(|_| view.updates().is_some());
    let hook = hooks.and_then(|hooks| hooks.before_update.as_ref()).filter(|hook| pod.ready && view.takes(hook, pod));
    // A container that keeps restarting is replaced all the same, so its start does not count.
    let start = pod.start(view.start_container(pod)).filter(|_| pod.ready);
    let start = start.unwrap_or_else(|| Start { pod_uid: pod.uid.clone(), created: pod.created, ..Start::default() });
    let first = if hook.is_some() { BEFORE } else { RECREATE };
    let why = format!("the pod is updated to revision {}", view.observed.set.revision.as_deref()?);
    let episode = Episode::about(&pod.name, ordinal, start, view.now).of(UPDATE, first).because(&reason::Stop::Update, why);
    Some(match hook {
        Some(hook) => attempt::first(view, &episode, hook, pod),
        None => step(Step::Open { episode_id: episode.new_id(), episode: Box::new(episode) }),
    })
}
