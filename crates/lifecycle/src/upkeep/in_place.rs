//! Reports the pods that are guarded in place, and cannot take the runner.

use guardian_policy::reason::WaitReason;

use crate::driver::view::{Decision, View};

pub(crate) fn report(view: &View<'_>, decision: &mut Decision) {
    let Some(policy) = view.policy else { return };
    let mut failures = view.observed.staying().flat_map(|(_, pod)| {
        let containers = policy.runner_containers(&pod.first_container).into_iter();
        containers.filter_map(move |container| Some((&pod.name, container, pod.copy_failure(container)?)))
    });
    if let Some((pod, container, why)) = failures.next() {
        let command = format!("guardian guard -n {} {} --restart", view.observed.namespace, view.observed.set.name);
        let why = format!(
            "no check, hook or backup runs in container {container} of pod {pod}, because {why}. A restart with `{command}` guards the pod"
        );
        decision.hold("", WaitReason::NoRunner, why);
    }
}
