//! Recreates a pod with a reserve whose server no longer starts, so that its `init` can release the reserve.
//!
//! A container in a crash loop cannot be entered, and Kubernetes does not repeat its init containers. So that takes a new pod, which
//! would also end a repair that the owner has begun in the old one.

use std::path::Path;

use guardian_ledger::Episode;
use guardian_ledger::names::RECREATE;
use guardian_policy::reason;

use super::recreate;
use crate::capacity::needs_reserve;
use crate::driver::effect::Effect;
use crate::driver::repeats;
use crate::driver::scenario::{OpenEpisode, Scenario};
use crate::driver::step::Step;
use crate::driver::view::{Next, View, step};
use crate::observed::Pod;

const NAME: &str = "reserve";

/// No hook can run in the container, so an open one is no reason to wait.
pub(crate) const SCENARIO: Scenario =
    Scenario { advance, begin, shares_pod: |_, open, _| open.hook != RECREATE, ..Scenario::of(NAME) };

fn begin(view: &View<'_>, open: &[OpenEpisode<'_>], all: &mut Vec<Next>) {
    if view.policy.is_none_or(|policy| policy.reserve.is_none()) || view.ledger.open_exchange().is_some() {
        return;
    }
    for (ordinal, pod) in view.observed.staying() {
        let is_due = open.iter().all(|current| current.ordinal != ordinal) && may_need_reserve(view, ordinal, pod);
        let Some(start) = is_due.then(|| view.start(ordinal, pod)).flatten() else { continue };
        let episode_id = format!("{NAME}-{}", start.short());
        let why = "the server does not start on a full volume, and a new pod releases the reserve";
        let episode = Episode::about(&pod.name, ordinal, start, view.now).of(NAME, RECREATE).because(&reason::Start::Crash, why);
        all.push(step(Step::Open { episode_id, episode: Box::new(episode) }));
    }
}

fn may_need_reserve(view: &View<'_>, ordinal: u32, pod: &Pod) -> bool {
    let Some(used) = view.ledger.capacity.pods.get(&ordinal) else { return false };
    let can_help = needs_reserve(used, pod.last_words, view.now) && !pod.is_debugged;
    let has_budget = || view.ledger.left(&repeats::recreated(&pod.name), &repeats::RECREATED_BY_RULES, view.now) > 0;
    can_help && pod.is_heard_of() && gives_up_at_start(view, pod) && keeps_data(view) && has_budget()
}

/// Whether the data is on a PVC, and so outlives its pod.
fn keeps_data(view: &View<'_>) -> bool {
    let folder = view.ledger.inspection.server.as_ref().and_then(|server| server.folder.as_deref());
    view.observed.set.claim_mounts().any(|mount| folder.is_none_or(|folder| Path::new(folder).starts_with(&mount.path)))
}

/// Whether the container has ended twice, and has exited with an error of its own rather than by a signal.
fn gives_up_at_start(view: &View<'_>, pod: &Pod) -> bool {
    let restarted = pod.containers.get(view.start_container(pod)).filter(|container| container.restarts > 0);
    let last = restarted.and_then(|container| container.last.as_ref());
    view.has_crashed(pod) && last.is_some_and(|last| (1..126).contains(&last.exit_code) && last.reason != "OOMKilled")
}

/// The pod serves nobody, so it waits for no quorum. The volumes of replicas tend to fill up together.
fn advance(current: &OpenEpisode<'_>) -> Option<Next> {
    match current.pod() {
        Some(pod) if pod.is_debugged && !pod.terminating() && !current.is_lost() && !current.is_replaced() => None,
        Some(pod) if current.view.has_crashed(pod) && !current.is_lost() && !current.is_replaced() => {
            Some(recreate::evict(current, pod, true))
        }
        _ => {
            let recreated = Effect::RecreatedByRule { rule: NAME.to_owned(), at: current.view.now };
            recreate::advance(current, recreated, Effect::Nothing)
        }
    }
}

#[cfg(test)]
mod tests {
    use guardian_ledger::{Reserve, Server};

    use crate::capacity::LastWords;
    use crate::tests::example::{Example, policy_of};
    use crate::{Mount, Step};

    fn with_reserve(answer: &str) -> Example {
        let mut example = Example::at_rest(1);
        example.policy = Some(policy_of("reserve: {command: [reserve]}\ninspect: {command: [inspect]}"));
        example.ledger.state.capacity.pods.entry(0).or_default().reserve = Reserve::parse(answer, &example.observed.pods[&0].uid);
        example.observed.set.mounts.0.push(Mount { container: "db".into(), volume: "data".into(), path: "/data".into() });
        example.observed.pods.get_mut(&0).unwrap().last_words = LastWords::NoSpace;
        example
    }

    fn is_recreated_after(example: &mut Example, reason: &str, exit_code: i32) -> bool {
        example.stop(0, reason, exit_code);
        (0..3).any(|_| example.pass().steps.iter().any(|step| matches!(step, Step::Recreate { .. })))
    }

    #[test]
    fn only_a_server_with_a_reserve_that_gives_up_at_its_start_gets_a_new_pod() {
        for (answer, reason, exit_code, expected) in [
            ("held: 64 MiB", "Error", 1, true),
            ("released: read-only", "Error", 1, true),
            ("none: shared", "Error", 1, false),
            ("held: 64 MiB", "OOMKilled", 137, false),
            ("held: 64 MiB", "Error", 137, false),
        ] {
            let mut example = with_reserve(answer);
            assert!(!is_recreated_after(&mut example, reason, exit_code), "the first crash");
            example.run_again(0);
            assert_eq!(is_recreated_after(&mut example, reason, exit_code), expected, "{answer} {reason} {exit_code}");
        }
    }

    #[test]
    fn a_pod_whose_data_would_end_with_it_stays() {
        for (folder, expected) in [("/data/pg", true), ("/data-in-memory", false)] {
            let mut example = with_reserve("held: 64 MiB");
            example.ledger.state.inspection.server = Some(Server { folder: Some(folder.to_owned()), ..Server::default() });
            example.crash(0);
            assert_eq!(is_recreated_after(&mut example, "Error", 1), expected, "{folder}");
        }
    }

    #[test]
    fn a_pod_stays_without_evidence_of_a_full_disk_and_during_a_repair() {
        for (last_words, is_debugged) in [(LastWords::Unknown, false), (LastWords::NoSpace, true)] {
            let mut example = with_reserve("held: 64 MiB");
            example.crash(0);
            let pod = example.observed.pods.get_mut(&0).unwrap();
            pod.last_words = last_words;
            pod.is_debugged = is_debugged;
            assert!(!is_recreated_after(&mut example, "Error", 1), "{last_words:?} {is_debugged}");
        }
    }
}
