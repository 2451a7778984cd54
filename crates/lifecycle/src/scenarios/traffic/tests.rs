use guardian_policy::Policy;
use guardian_policy::reason::WaitReason;

use crate::tests::example::{Example, OK, policy_of};
use crate::{Reselect, Serve, Service, ShedRequest, Toggles, Upkeep};

fn policy(traffic: &str) -> Policy {
    policy_of(&format!("hooks: {{rejoin: {{command: [rejoin]}}}}\n{traffic}"))
}

fn service() -> Service {
    Service {
        name: "clients".into(),
        uid: "s".into(),
        version: "1".into(),
        selects: true,
        asks: false,
        ours: false,
        names_pods: false,
        is_headless: false,
        pod: None,
        moved_from: None,
        switch: None,
        role: None,
    }
}

/// A StatefulSet whose pods all have the label, behind one Service.
fn example(replicas: u32) -> Example {
    let mut example = Example::at_rest(replicas);
    example.policy = Some(policy("traffic: {services: [clients]}"));
    example.observed.set.serves = true;
    example.observed.services = vec![service()];
    example.observed.pods.values_mut().for_each(|pod| pod.serving = Some(true));
    example
}

impl Example {
    fn ask(&mut self, ordinal: u32, seconds: i64) {
        let until = self.now + jiff::SignedDuration::from_secs(seconds);
        self.observed.pods.get_mut(&ordinal).unwrap().shed = Some(ShedRequest { until, why: "too much".into() });
    }

    /// Applies the labels that were decided.
    fn relabel(&mut self) {
        self.observed.keep(&Upkeep { serving: self.decide().upkeep.serving, ..Upkeep::default() });
    }

    fn serving(&self) -> Vec<Option<bool>> {
        self.observed.pods.values().map(|pod| pod.serving).collect()
    }

    fn held(&self) -> Vec<WaitReason> {
        self.decide().holds.iter().map(|held| held.reason).collect()
    }
}

#[test]
fn a_service_asks_for_the_label_only_while_every_pod_and_the_template_have_it() {
    let asks = |example: &Example| example.decide().upkeep.selectors;
    let mut example = example(3);
    assert_eq!(asks(&example), [Reselect { service: service(), asks: true }]);

    let whole = example.observed.clone();
    type Change = fn(&mut crate::Observed);
    let not_yet: [(Change, &[WaitReason]); 4] = [
        (|o| o.pods.get_mut(&1).unwrap().serving = None, &[WaitReason::NotSelected]),
        (|o| o.set.serves = false, &[WaitReason::NotSelected]),
        (|o| o.services[0].names_pods = true, &[WaitReason::NotSelected]),
        // The Service would have no endpoints, but only for a while.
        (|o| o.pods.values_mut().for_each(|pod| pod.ready = false), &[]),
    ];
    for (n, (change, holds)) in not_yet.into_iter().enumerate() {
        example.observed = whole.clone();
        change(&mut example.observed);
        assert_eq!(asks(&example), [], "case {n}");
        assert_eq!(example.held(), holds, "case {n}");
    }

    example.observed = whole;
    example.observed.services[0].asks = true;
    assert_eq!(asks(&example), []);
    let no_longer: [Change; 3] =
        [|o| o.pods.get_mut(&2).unwrap().serving = None, |o| o.set.serves = false, |o| o.services[0].names_pods = true];
    let whole = example.observed.clone();
    let back = Reselect { service: Service { asks: true, ..service() }, asks: false };
    for (n, change) in no_longer.into_iter().enumerate() {
        example.observed = whole.clone();
        change(&mut example.observed);
        assert_eq!(asks(&example).iter().map(|change| change.asks).collect::<Vec<_>>(), [false], "case {n}");
    }
    example.observed = whole;
    example.policy = Some(policy(""));
    assert_eq!(asks(&example), [back], "the policy names it no more");
}

/// A guardian that changed it as any client does has left it so.
#[test]
fn a_selector_that_the_guardian_manages_is_given_back_whatever_it_selects() {
    let mut example = example(2);
    for asks in [true, false] {
        example.observed.services[0] = Service { asks, ours: true, names_pods: !asks, ..service() };
        assert_eq!(example.decide().upkeep.selectors.iter().map(|change| change.asks).collect::<Vec<_>>(), [asks]);
    }
}

#[test]
fn a_service_that_is_not_there_or_selects_no_pods_is_told() {
    let mut example = example(2);
    example.observed.services[0].selects = false;
    assert_eq!(example.held(), [WaitReason::NotSelected]);
    example.observed.services.clear();
    assert_eq!(example.held(), [WaitReason::NotSelected]);
}

#[test]
fn a_pod_is_shed_for_its_time_and_serves_again() {
    let mut example = example(3);
    example.ask(1, 300);
    example.pass();
    example.relabel();
    assert_eq!(example.serving(), [Some(true), Some(false), Some(true)]);
    assert_eq!(example.decide().wake, Some(example.now + jiff::SignedDuration::from_secs(300)));
    assert!(example.decide().steps.is_empty(), "once");
    example.later(301);
    example.pass();
    let restored = example.decide().upkeep.serving;
    assert_eq!(
        restored.iter().map(|Serve { pod, serving, .. }| (pod.as_str(), *serving)).collect::<Vec<_>>(),
        [("redis-1", true)]
    );
    example.relabel();
    assert_eq!(example.serving(), [Some(true); 3]);
    let told: Vec<String> =
        example.ledger.records().filter(|record| record.hook == "shed").map(|record| record.message).collect();
    assert!(told[0].starts_with("taken out of its Services until") && told[0].ends_with("too much"), "{told:?}");
    assert_eq!(told[1..], ["serving again: the requested time is over"]);
}

#[test]
fn a_shed_ends_when_nobody_asks_any_more_the_policy_says_no_more_or_the_pod_is_gone() {
    let shed = || {
        let mut example = example(2);
        example.ask(1, 300);
        example.pass();
        example.relabel();
        example
    };
    let mut withdrawn = shed();
    withdrawn.observed.pods.get_mut(&1).unwrap().shed = None;
    withdrawn.pass();
    assert!(withdrawn.ledger.state.sheds.is_empty());
    let mut edited = shed();
    edited.policy = Some(policy(""));
    edited.pass();
    assert!(edited.ledger.state.sheds.is_empty());
    let mut gone = shed();
    let told = gone.ledger.records().count();
    gone.observed.pods.remove(&1);
    gone.pass();
    assert!(gone.ledger.state.sheds.is_empty());
    assert_eq!(gone.ledger.records().count(), told, "there is no pod to tell of");
}

#[test]
fn the_last_pod_that_serves_is_never_shed_and_a_shed_one_comes_back_for_it() {
    let mut example = example(2);
    example.ask(0, 300);
    example.ask(1, 300);
    example.pass();
    example.relabel();
    assert_eq!(example.serving(), [Some(false), Some(true)], "one of two");
    assert_eq!(example.held(), [WaitReason::Quorum]);
    example.observed.pods.get_mut(&1).unwrap().ready = false;
    example.pass();
    example.relabel();
    assert_eq!(example.serving(), [Some(true), Some(false)], "the other, of which it was asked too, serves no client now");
}

#[test]
fn a_label_that_nobody_accounts_for_is_put_back_and_one_that_is_not_there_is_left() {
    let mut example = example(3);
    example.observed.pods.get_mut(&0).unwrap().serving = Some(false);
    example.observed.pods.get_mut(&1).unwrap().serving = None;
    let changed = example.decide().upkeep.serving;
    assert_eq!(changed.iter().map(|change| (change.pod.as_str(), change.serving)).collect::<Vec<_>>(), [("redis-0", true)]);
    example.ask(1, 60);
    assert!(example.held().contains(&WaitReason::NotSelected), "a pod without the label cannot be shed");
    example.policy = Some(policy(""));
    example.ask(2, 60);
    assert_eq!(example.held(), [WaitReason::NotSelected; 2], "nor one whose policy names no Service");
}

#[test]
fn the_drain_hook_runs_once_in_a_shed_pod() {
    let mut example = example(2);
    example.policy = Some(policy("traffic: {services: [clients], drain: {command: [kick], timeout: 5s}}"));
    example.ask(1, 300);
    example.pass();
    assert!(example.told_runs.is_empty(), "not before the label says so");
    example.relabel();
    example.pass();
    assert_eq!(example.told_runs, [("drain".to_owned(), "redis-1".to_owned())]);
    let episode = example.ledger.state.episodes.values().next().unwrap();
    assert_eq!((episode.reason.as_str(), episode.why.as_str()), ("Requested", "the pod was taken out of its Services"));
    example.end_all(&OK);
    example.pass();
    example.later(30);
    example.pass();
    assert_eq!(example.told_runs.len(), 1);
    assert!(example.ledger.state.episodes.is_empty() && example.ledger.state.sheds.values().all(|shed| shed.drained));
}

#[test]
fn a_new_controller_sheds_a_pod_although_the_others_have_just_restarted() {
    let mut example = example(3);
    let now = example.now;
    example.observed.pods.values_mut().for_each(|pod| pod.toggles = Some(Toggles::unwatched(now)));
    example.ask(1, 300);
    example.pass();
    example.relabel();
    assert_eq!(example.serving(), [Some(true), Some(false), Some(true)]);
}

#[test]
fn a_pod_is_shed_once_and_not_each_time_that_the_only_other_is_ready_for_a_moment() {
    let mut example = example(2);
    example.ask(0, 3600);
    example.pass();
    example.relabel();
    let mut labels = vec![example.serving()];
    let mut toggles = None;
    for change in 0..12 {
        example.later(20);
        toggles = Some(Toggles::changed(toggles.as_ref(), 1, example.now));
        let other = example.observed.pods.get_mut(&1).unwrap();
        (other.ready, other.toggles) = (change % 2 == 1, toggles.clone());
        // The request stays on the pod all the time.
        let asked = example.observed.pods[&0].shed.clone();
        example.pass();
        example.relabel();
        example.observed.pods.get_mut(&0).unwrap().shed = asked;
        labels.push(example.serving());
    }
    labels.dedup();
    let (shed, serves) = (vec![Some(false), Some(true)], vec![Some(true); 2]);
    assert_eq!(labels, [&shed[..], &serves, &shed, &serves, &shed, &serves], "until it is known to flap, and no more");
    assert_eq!(example.held(), [WaitReason::Flapping, WaitReason::Quorum]);
    example.now = example.decide().wake.expect("it looks again when the other may have settled");
    example.pass();
    example.relabel();
    assert_eq!(example.serving(), shed, "it is asked for still");
}

#[test]
fn the_drain_hook_of_a_pod_without_the_container_of_its_policy_waits() {
    let mut example = example(3);
    let mut policy = policy("traffic: {services: [clients], drain: {command: [drain]}}");
    policy.hooks.rejoin.as_mut().unwrap().container = Some("rediss".into());
    example.policy = Some(policy);
    example.ask(1, 300);
    example.pass();
    example.relabel();
    example.pass();
    assert!(example.ledger.state.episodes.is_empty(), "it could not be closed");
    example.policy.as_mut().unwrap().hooks.rejoin.as_mut().unwrap().container = None;
    assert_eq!(example.play(&OK), ["drain redis-1"]);
    assert!(example.ledger.state.episodes.is_empty());
}

#[test]
fn the_only_pod_with_the_role_that_a_service_selects_is_not_shed() {
    for (role, others, expected) in [("primary", "replica", Some(WaitReason::Quorum)), ("replica", "replica", None)] {
        let mut example = example(3);
        example.observed.services[0].role = Some(role.into());
        example.observed.pods.values_mut().for_each(|pod| pod.role = Some(others.into()));
        example.observed.pods.get_mut(&0).unwrap().role = Some(role.into());
        example.ask(0, 600);
        assert_eq!(example.held().into_iter().find(|held| *held == WaitReason::Quorum), expected, "{role}");
    }
}
