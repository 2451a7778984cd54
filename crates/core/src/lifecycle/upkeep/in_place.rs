//! Reports the pods that are guarded in place, and cannot take the runner.

use crate::in_place;
use crate::lifecycle::driver::view::{Decision, View};
use crate::reason::Hold;

pub(crate) fn report(view: &View<'_>, decision: &mut Decision) {
    let Some(policy) = view.policy else { return };
    let mut failures = view.observed.staying().flat_map(|(_, pod)| {
        let containers = in_place::containers(policy, &pod.first_container).into_iter();
        containers.filter_map(move |container| Some((&pod.name, container, pod.copy_failure(container)?)))
    });
    if let Some((pod, container, why)) = failures.next() {
        let command = format!("guardian guard -n {} {} --restart", view.observed.namespace, view.observed.set.name);
        let why = format!(
            "no check, hook or backup runs in container {container} of pod {pod}, because {why}. A restart with `{command}` guards the pod"
        );
        decision.hold("", Hold::NoRunner, why);
    }
}
