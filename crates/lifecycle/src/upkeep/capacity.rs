//! Keeps in the ledger how much disk space and memory the pods use, and what is running out.

use std::collections::BTreeMap;

use guardian_ledger::{Capacity, Place, PodUse, Reported, ReserveState};
use guardian_policy::reason::WaitReason;
use guardian_policy::{Policy, Rule};

use super::inspection;
use crate::capacity::{Shortage, place_of};
use crate::driver::change::Change;
use crate::driver::step::Step;
use crate::driver::view::{Decision, View};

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
    let problems = problems(view, policy, &pods);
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
        let node = view.observed.pods.get(ordinal).and_then(|pod| pod.node.as_ref());
        let place = |volume: &str, measured: u64| {
            let storage = view.observed.storage.get(&(*ordinal, volume.to_owned()))?;
            Some(place_of(measured, *storage, node?.disk_bytes))
        };
        let used = pods.entry(*ordinal).or_default();
        metered.update(used, place, warned_since, view.now);
        if let Some(node) = node {
            used.node = used.volumes.values().any(|volume| volume.place == Place::NodeDisk).then(|| node.name.clone());
        }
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

fn problems(view: &View<'_>, policy: &Policy, pods: &BTreeMap<u32, PodUse>) -> Vec<Reported> {
    let mut found: BTreeMap<(Shortage, String), Reported> = BTreeMap::new();
    for (ordinal, pod) in pods {
        let earlier = |shortage| reported(view, *ordinal, shortage);
        let pod = as_reported(view, policy, *ordinal, pod.clone());
        for warning in Shortage::of(&pod, &view.observed.set.claims, policy.warn_at, |shortage| earlier(shortage).is_some()) {
            let new = Reported {
                rule: warning.shortage.rule().to_owned(),
                text: warning.text.clone(),
                since: earlier(warning.shortage).map_or(view.now, |problem| problem.since),
                volume: warning.volume,
                remedy: warning.remedy,
                ..Reported::default()
            };
            found.entry((warning.shortage, warning.text)).or_insert(new).pods.insert(*ordinal);
        }
    }
    found.into_values().take(MOST_PROBLEMS).collect()
}

/// Leaves out the forecast for a volume that grows by itself, and the advice of a server that no longer runs.
fn as_reported(view: &View<'_>, policy: &Policy, ordinal: u32, mut used: PodUse) -> PodUse {
    for (name, volume) in &mut used.volumes {
        let is_enlarged = volume.place == Place::Ordinary && policy.rules.iter().any(|rule| can_grow(view, rule, ordinal, name));
        volume.fills_soon &= !is_enlarged;
    }
    let has_crashed = view.observed.pods.get(&ordinal).is_some_and(|pod| view.has_crashed(pod));
    if let Some(reserve) = used.reserve.as_mut().filter(|_| has_crashed) {
        "The server has stopped, and its reserve may be used up.".clone_into(&mut reserve.text);
    }
    used
}

fn can_grow(view: &View<'_>, rule: &Rule, ordinal: u32, volume: &str) -> bool {
    let Some(growth) = rule.expansion() else { return false };
    let data_volume =
        || Some(view.observed.set.mounts.find(view.start_container(view.observed.pods.get(&ordinal)?), None)?.volume.as_str());
    let is_refused = view.ledger.holds.iter().any(|hold| hold.reason == WaitReason::VolumeCannotGrow.as_str());
    let disk = view.observed.disks.iter().find(|disk| disk.ordinal == ordinal && disk.volume == volume);
    rule.volume().or_else(data_volume) == Some(volume) && !is_refused && disk.is_some_and(|disk| disk.request < growth.max)
}

fn reported<'v>(view: &View<'v>, ordinal: u32, shortage: Shortage) -> Option<&'v Reported> {
    view.ledger.capacity.problems.iter().find(|problem| problem.rule == shortage.rule() && problem.pods.contains(&ordinal))
}

#[cfg(test)]
mod tests {
    use guardian_hook::protocol::FileSystem;
    use guardian_ledger::VolumeUse;

    use crate::capacity::{Meter, Storage};
    use crate::tests::example::{Example, policy_of};
    use crate::{Disk, Mount, Node};

    fn measure(example: &mut Example, percent: u64) {
        let mut meter = Meter::default();
        let reading = FileSystem { bytes: percent << 30, limit_bytes: 100 << 30, ..FileSystem::default() };
        meter.read_volume("data", &reading, example.now);
        example.observed.metered = [(1, meter.result().clone())].into();
        example.pass();
        assert_eq!(example.decide().steps, []);
    }

    #[test]
    fn a_forecast_is_no_problem_while_a_rule_can_grow_the_volume() {
        for (max, problems) in [("200Gi", 0), ("100Gi", 1)] {
            let mut example = Example::at_rest(1);
            let rule = format!("name: grow, when: {{usage: disk, above: 80%}}, do: [resize], resize: {{disk: {{max: {max}}}}}");
            example.policy = Some(policy_of(&format!("rules: [{{{rule}}}]")));
            let container = example.observed.pods[&0].first_container.clone();
            example.observed.set.mounts.0.push(Mount { container, volume: "data".into(), path: "/data".into() });
            example.observed.disks.push(Disk { volume: "data".into(), request: 100 << 30, ..Disk::default() });
            let volume = VolumeUse { used: 50 << 30, size: 100 << 30, fills_soon: true, ..VolumeUse::default() };
            example.ledger.state.capacity.pods.entry(0).or_default().volumes.insert("data".into(), volume);
            example.pass();
            assert_eq!(example.ledger.state.capacity.problems.len(), problems, "{max}");
        }
    }

    #[test]
    fn the_threshold_and_the_advice_fit_the_storage() {
        for (claim_size, is_fixed, node_disk, policy, percent, expected) in [
            (2, true, 105, "", 74, None),
            (2, true, 105, "", 75, Some("is a folder on the disk of the node node-1, which is 75 % full")),
            (2, true, 105, "warnAt: {volume: 92%}", 91, None),
            (2, true, 30, "", 84, None),
            (2, true, 30, "", 85, Some("a larger PVC does not help")),
            (100, true, 105, "", 85, Some("Its StorageClass cannot expand it")),
            (100, false, 105, "warnAt: {volume: 60%}", 60, Some("Enlarge its PVC")),
        ] {
            let mut example = Example::at_rest(2);
            example.policy = Some(policy_of(policy));
            example.observed.set.other_claims.0.push(Mount {
                container: "db".into(),
                volume: "data".into(),
                path: "/data".into(),
            });
            example.observed.storage.insert((1, "data".into()), Storage { request: 0, capacity: claim_size << 30, is_fixed });
            let node = Node {
                name: "node-1".into(),
                boot: String::new(),
                silent_since: None,
                cordoned: false,
                disk_bytes: node_disk << 30,
            };
            example.observed.pods.get_mut(&1).unwrap().node = Some(node);
            measure(&mut example, percent);
            let text = example.ledger.state.capacity.problems.first().map(|problem| problem.text.clone());
            assert_eq!(text.is_some(), expected.is_some(), "{text:?}");
            assert!(text.iter().all(|text| text.contains(expected.unwrap())), "{text:?}");
        }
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
