//! Keeps in the ledger how much disk space and memory the pods use, and what is running out.

use std::collections::BTreeMap;

use super::inspection;
use crate::capacity::Shortage;
use crate::ledger::{Capacity, PodUse, Reported, ReserveState};
use crate::lifecycle::driver::change::Change;
use crate::lifecycle::driver::step::Step;
use crate::lifecycle::driver::view::{Decision, View};
use crate::policy::Policy;

/// The name in the history.
const NAME: &str = "capacity";
/// The ledger has room for this many problems, and for the measurements of this many pods without a problem.
const MOST_PROBLEMS: usize = 16;
const MOST_PODS: u32 = 64;

pub(crate) fn store(view: &View<'_>, decision: &mut Decision) {
    // A write of the ledger would delay a failover.
    let Some(policy) = view.policy.filter(|_| view.ledger.outage.failover.is_none()) else { return };
    let before = &view.ledger.capacity;
    let mut pods = measurements(view, policy);
    let problems = problems(view, &pods);
    let has_problem = |ordinal: &u32| problems.iter().any(|problem| problem.pods.contains(ordinal));
    pods.retain(|ordinal, _| ordinal - view.observed.set.ordinals.start < MOST_PODS || has_problem(ordinal));
    if pods != before.pods || problems != before.problems {
        let record = inspection::record(view, NAME, &Vec::from_iter(&before.problems), &Vec::from_iter(&problems));
        let change = Change::Capacity(Box::new(Capacity { pods, problems, rest: before.rest.clone() }));
        decision.steps.push(Step::Note { change, record });
    }
}

fn measurements(view: &View<'_>, policy: &Policy) -> BTreeMap<u32, PodUse> {
    let set = &view.observed.set;
    let mut pods = view.ledger.capacity.pods.clone();
    for (ordinal, metered) in &view.observed.metered {
        let warned_since = reported(view, *ordinal, Shortage::VolumeFilling).map(|problem| problem.since);
        metered.update(pods.entry(*ordinal).or_default(), warned_since, view.now);
    }
    for (ordinal, pod) in &mut pods {
        pod.volumes.retain(|name, _| set.claim_mounts().any(|mount| mount.volume == *name));
        let inspected = view.observed.inspected.get(ordinal).filter(|inspected| !inspected.is_partial);
        if let Some((memory, inspected)) = pod.memory.as_mut().zip(inspected) {
            memory.own_limit = inspected.memory_limit;
        }
        // A reserve that the policy no longer has is remembered until the pod has removed it.
        pod.reserve.take_if(|reserve| {
            policy.reserve.is_none() && (reserve.state == ReserveState::None || policy.reserve_removal().is_none())
        });
    }
    pods.retain(|ordinal, pod| set.ordinals.contains(ordinal) && *pod != PodUse::default());
    pods
}

fn problems(view: &View<'_>, pods: &BTreeMap<u32, PodUse>) -> Vec<Reported> {
    let mut found: BTreeMap<(Shortage, String), Reported> = BTreeMap::new();
    for (ordinal, pod) in pods {
        let earlier = |shortage| reported(view, *ordinal, shortage);
        for (shortage, text) in Shortage::of(pod, &view.observed.set.claims, |shortage| earlier(shortage).is_some()) {
            let since = earlier(shortage).map_or(view.now, |problem| problem.since);
            let new = Reported { rule: shortage.rule().to_owned(), text: text.clone(), since, ..Reported::default() };
            found.entry((shortage, text)).or_insert(new).pods.insert(*ordinal);
        }
    }
    found.into_values().take(MOST_PROBLEMS).collect()
}

fn reported<'v>(view: &View<'v>, ordinal: u32, shortage: Shortage) -> Option<&'v Reported> {
    view.ledger.capacity.problems.iter().find(|problem| problem.rule == shortage.rule() && problem.pods.contains(&ordinal))
}

#[cfg(test)]
mod tests {
    use guardian_hook::protocol::FileSystem;

    use crate::capacity::Meter;
    use crate::lifecycle::Mount;
    use crate::lifecycle::tests::example::Example;

    fn measure(example: &mut Example, percent: u64) {
        let mut meter = Meter::default();
        let reading = FileSystem { bytes: percent << 30, limit_bytes: 100 << 30, ..FileSystem::default() };
        meter.read_volume("data", &reading, example.now);
        example.observed.metered = [(1, meter.result().clone())].into();
        example.pass();
        assert_eq!(example.decide().steps, []);
    }

    #[test]
    fn a_warning_is_recorded_and_lasts_while_its_pod_is_not_measured() {
        let mut example = Example::at_rest(2);
        example.observed.set.other_claims.0.push(Mount { container: "db".into(), volume: "data".into(), path: "/data".into() });
        measure(&mut example, 91);
        assert_eq!(example.last_record().reason, "ProblemFound");
        example.observed.metered.clear();
        example.pass();
        let expected = "db-1: The volume data is 91 % full, with 9.0 GiB free. Enlarge its PVC, for example to 150Gi.";
        assert_eq!(example.ledger.state.capacity.problems[0].describe("db"), expected);
        measure(&mut example, 50);
        assert_eq!(example.last_record().reason, "ProblemGone");
    }
}
