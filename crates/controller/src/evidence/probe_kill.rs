//! What the Events of a pod say about the end of a container.
//!
//! A kubelet sends at most 25 Events of each type (`Normal`, `Warning`) about a pod, and then one every five minutes (client-go,
//! `EventSourceObjectSpamFilter`). So a missing Event means something only while others of its type arrive.

use guardian_lifecycle::Container;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Event;

/// What the kubelet writes into the Event `Killing` before it restarts a container (`computePodActions` in `kuberuntime_manager.go`).
const KILLED: [&str; 2] = ["failed liveness probe", "failed startup probe"];
/// What it writes into the Event `Unhealthy` each time such a probe fails (`probe` in `prober.go`).
const FAILED: [&str; 2] = ["Liveness probe", "Startup probe"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProbeKill {
    Yes,
    No,
    /// The Event that would tell may be missing.
    Unclear,
}

/// Whether a probe has ended the previous run of a container.
pub(super) fn find(found: &[&Event], name: &str, status: &Container) -> ProbeKill {
    let path = format!("spec.containers{{{name}}}");
    let own: Vec<&Event> =
        found.iter().copied().filter(|event| event.involved_object.field_path.as_deref() == Some(&path)).collect();
    let began = status.last.as_ref().and_then(|last| last.began);
    // Both times are in whole seconds. A probe fails at the earliest one second after the start, so an Event in the same second belongs to
    // the run before.
    let in_its_time = |event: &Event| last(event).zip(began).is_some_and(|(last, began)| last > began);
    let says = |event: &Event, reason: &str, words: &[&str]| {
        let message = event.message.as_deref().unwrap_or_default();
        event.reason.as_deref() == Some(reason) && words.iter().any(|words| message.contains(words))
    };
    if own.iter().any(|event| says(event, "Killing", &KILLED) && in_its_time(event)) {
        return ProbeKill::Yes;
    }
    let failures: Vec<&Event> = own.iter().copied().filter(|event| says(event, "Unhealthy", &FAILED)).collect();
    // The Events of the next run are of the same type as `Killing`, and are sent after it. `Started` alone would not do, because it can
    // arrive later than the pod's status.
    let is_heard = |event: &&Event| match event.reason.as_deref() {
        Some("Pulling" | "Pulled" | "Created") => in_its_time(event),
        Some("Started") => last(event) >= status.running_since,
        _ => false,
    };
    if failures.is_empty() || own.iter().any(is_heard) {
        ProbeKill::No
    } else if failures.into_iter().any(in_its_time) {
        ProbeKill::Yes
    } else {
        ProbeKill::Unclear
    }
}

fn last(event: &Event) -> Option<Timestamp> {
    event.last_timestamp.as_ref().map(|time| time.0).or(event.event_time.as_ref().map(|time| time.0))
}

#[cfg(test)]
mod tests {
    use guardian_lifecycle::Terminated;
    use serde_json::json;

    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(1_800_000_000 + second).unwrap()
    }

    fn event(reason: &str, message: &str, second: i64) -> Event {
        let about = json!({"fieldPath": "spec.containers{redis}"});
        let time = at(second).to_string();
        serde_json::from_value(
            json!({"metadata": {}, "involvedObject": about, "reason": reason, "message": message, "lastTimestamp": time}),
        )
        .unwrap()
    }

    #[test]
    fn a_missing_event_means_something_only_while_the_kubelet_sends_others() {
        let killing = |second| event("Killing", "Container redis failed liveness probe, will be restarted", second);
        let unhealthy = |second| event("Unhealthy", "Liveness probe failed: no answer", second);
        let unready = |second| event("Unhealthy", "Readiness probe failed: no answer", second);
        let started = |second| event("Started", "Container started", second);
        let created = |second| event("Created", "Container created", second);
        let pulled = |second| event("Pulled", "Container image is already present on machine", second);
        // The previous run lasted from second 100 to 150, and this one began in second 151.
        for (found, expected) in [
            (vec![], ProbeKill::No),
            (vec![killing(150)], ProbeKill::Yes),
            (vec![killing(90)], ProbeKill::No),
            (vec![unready(150)], ProbeKill::No),
            (vec![unhealthy(149), killing(150), started(151)], ProbeKill::Yes),
            (vec![unhealthy(149), started(151)], ProbeKill::No),
            // A probe has failed because the container crashed, and `Started` is still on its way.
            (vec![killing(90), started(100), unhealthy(150), pulled(150)], ProbeKill::No),
            (vec![killing(90), started(100), unhealthy(150), created(151)], ProbeKill::No),
            (vec![pulled(99), created(100), started(101), unhealthy(149)], ProbeKill::Yes),
            (vec![unhealthy(149), killing(90), started(100)], ProbeKill::Yes),
            (vec![unhealthy(90), killing(90), started(91)], ProbeKill::Unclear),
        ] {
            let last = Terminated { reason: "Error".into(), exit_code: 137, began: Some(at(100)), ..Terminated::default() };
            let status = Container { running_since: Some(at(151)), last: Some(last), ..Container::default() };
            let told = find(&found.iter().collect::<Vec<_>>(), "redis", &status);
            assert_eq!(told, expected, "{found:#?}");
        }
    }
}
