use guardian_hook::protocol::{Outcome, Tail};

use super::super::tests::{change, replace};
use crate::RunEnd;
use crate::tests::example::{EXIT_1, Example, OK, outcome, policy_of};

pub(in super::super) const REJECTED: &str = "The primary rejects the password. [primary-has-other-password]";

/// The end of a hook: with this error, or successfully.
fn ended(error: Option<&str>) -> RunEnd {
    let Some(error) = error else { return outcome(OK) };
    let stderr = Tail { text: format!("{error}\n"), dropped: 0 };
    RunEnd::Outcome(Box::new(Outcome { stderr, ..Outcome::of("", EXIT_1) }))
}

/// Ends all hooks that run like that.
pub(in super::super) fn end_hooks(example: &mut Example, error: Option<&str>) {
    for run in example.observed.running.clone() {
        example.end(&run, ended(error));
    }
}

/// Pods with these roles, and a new template.
fn updated(roles: &[&str], update: &str) -> Example {
    let mut example = Example::at_rest(roles.len().try_into().unwrap());
    let hooks = "hooks: {rejoin: {command: [rejoin], retries: 3, backoff: 2s}}";
    example.policy = Some(policy_of(&format!("update: {{strategy: guarded, {update}}}\n{hooks}")));
    example.observed.pods.values_mut().zip(roles).for_each(|(pod, role)| pod.role = Some((*role).to_owned()));
    change(&mut example, "r2");
    example
}

/// A replica fails with `error` while a primary has the old template, or for ever. With `has_probes`, it is not ready
/// meanwhile, and its container is restarted after every few passes.
fn roll(example: &mut Example, error: &str, is_for_ever: bool, has_probes: bool) -> String {
    for pass in 0..200 {
        let decision = example.pass();
        let is_primary = |pod: &crate::Pod| pod.role.as_deref() == Some("primary");
        let fails = is_for_ever || example.observed.pods.values().any(|pod| is_primary(pod) && pod.revision == "r1");
        for run in example.observed.running.clone() {
            let name = &example.ledger.state.runs[&run].pod;
            let in_primary = example.observed.pods.values().any(|pod| pod.name == *name && is_primary(pod));
            example.end(&run, ended((fails && !in_primary).then_some(error)));
        }
        decision.steps.iter().for_each(|step| replace(example, step, true));
        for (ordinal, pod) in example.observed.pods.clone() {
            if has_probes && pod.revision == "r2" && !is_primary(&pod) {
                example.observed.pods.get_mut(&ordinal).unwrap().ready = !fails;
                if fails && pass % 3 == 0 {
                    example.crash(ordinal);
                }
            }
        }
        example.later(2);
    }
    example.evicted.join(" ").replace("redis-", "")
}

fn holds(example: &Example) -> String {
    example.decide().holds.into_iter().map(|held| held.why).collect()
}

const ROLES: [&str; 3] = ["primary", "replica", "replica"];

#[test]
fn the_primary_follows_the_first_replica_whose_password_it_rejects() {
    for has_probes in [false, true] {
        let mut example = updated(&ROLES, "");
        assert_eq!(roll(&mut example, REJECTED, false, has_probes), "2 0 1", "{has_probes}");
        assert_eq!((holds(&example), example.ledger.state.episodes.len()), (String::new(), 0));
    }
}

#[test]
fn a_replica_that_fails_in_another_way_stops_the_update() {
    for error in ["FATAL: password authentication failed", "[primary-has-other-password] is not the end of this line"] {
        for has_probes in [false, true] {
            assert_eq!(roll(&mut updated(&ROLES, ""), error, false, has_probes), "2", "{error}");
        }
    }
}

#[test]
fn a_password_that_the_updated_primary_rejects_too_stops_the_update_and_is_named() {
    let mut example = updated(&ROLES, "");
    assert_eq!(roll(&mut example, REJECTED, true, false), "2 0");
    assert!(holds(&example).contains("pod redis-2, because the primary rejects its password"), "{}", holds(&example));
}

#[test]
fn several_primaries_go_one_at_a_time() {
    let mut example = updated(&["primary", "primary", "replica"], "");
    for _ in 0..40 {
        if example.evicted.len() == 2 {
            break;
        }
        let decision = example.pass();
        end_hooks(&mut example, Some(REJECTED));
        let is_replica = example.evicted.len() < 2;
        decision.steps.iter().for_each(|step| replace(&mut example, step, is_replica));
    }
    example.observed.set.ordered = false;
    assert_eq!(roll(&mut example, REJECTED, false, false), "2 0", "the first one is not ready");
    example.observed.pods.get_mut(&0).unwrap().ready = true;
    assert_eq!(roll(&mut example, REJECTED, false, false), "2 0 1");
}

#[test]
fn the_primary_stays_without_approval_or_if_kubernetes_would_not_create_it_again() {
    let mut example = updated(&ROLES, "approval: true");
    example.new_pod(2);
    example.observed.pods.get_mut(&2).unwrap().revision = "r2".into();
    assert_eq!(roll(&mut example, REJECTED, false, false), "");
    assert_eq!(roll(&mut updated(&["replica", "primary"], ""), REJECTED, false, true), "0");
}
