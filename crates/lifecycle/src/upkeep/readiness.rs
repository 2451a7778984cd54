//! Reports pods whose readiness keeps changing.

use guardian_policy::reason;

use crate::driver::view::{Decision, View};
use crate::observed::toggles::SETTLED;

const NAME: &str = "readiness";

/// Reports which pods flap, and schedules another pass for when one may have settled.
pub(crate) fn report(view: &View<'_>, decision: &mut Decision) {
    if view.policy.is_none() || view.observed.set.hold.is_some() {
        return;
    }
    for pod in view.observed.pods.values().filter(|pod| !pod.terminating()) {
        let Some(toggles) = pod.toggles.as_ref().filter(|toggles| !toggles.is_over(view.now)) else { continue };
        if toggles.flaps(view.now) {
            let (since, seconds) = (toggles.began.strftime("%Y-%m-%dT%H:%M:%SZ"), SETTLED.as_secs());
            let why = format!(
                "the readiness of pod {} has kept changing since {since}: until it has been stable for {seconds} s, the pod \
                 counts as not ready in decisions about other pods",
                pod.name
            );
            decision.hold(NAME, reason::WaitReason::Flapping, why);
        }
        if toggles.flaps(view.now) || !toggles.whole {
            decision.look_again(toggles.effect());
        }
    }
}

#[cfg(test)]
mod tests;
