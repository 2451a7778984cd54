use guardian_objects::names;
use guardian_policy::reason::WaitReason;
use guardian_policy::{Policy, Quorum, Requirement};
use jiff::SignedDuration;

use super::{Budget, BudgetChange, Limit, quorum};
use crate::Node;
use crate::tests::example::{Example, policy};

fn wanting(quorum: Quorum) -> Policy {
    let mut policy = policy();
    (policy.protect.disruption_budget, policy.protect.quorum) = (true, Some(quorum));
    policy
}

fn budget(is_ours: bool, max_unavailable: Option<u64>) -> Budget {
    let (uid, version) = ("b".into(), "7".into());
    Budget {
        name: "a-budget".into(),
        uid,
        version,
        is_ours,
        is_orphan: false,
        max_unavailable,
        part: Vec::new(),
        full_since: None,
    }
}

fn limit(max_unavailable: u64) -> Limit {
    Limit { max_unavailable, part: Vec::new() }
}

fn change(example: &Example) -> Option<BudgetChange> {
    example.decide().upkeep.budget
}

fn holds(example: &Example) -> Vec<(WaitReason, String)> {
    example.decide().holds.into_iter().map(|held| (held.reason, held.why)).collect()
}

#[test]
fn what_the_quorum_leaves_may_be_missing_and_never_nothing() {
    let cases = [
        (5, Quorum::Majority, 2),
        (3, Quorum::Majority, 1),
        (2, Quorum::Majority, 1),
        (1, Quorum::Majority, 1),
        (3, Quorum::Number(3), 1),
        (3, Quorum::Number(9), 1),
        (10, Quorum::Percent(50), 5),
        (10, Quorum::Percent(55), 4),
    ];
    for (replicas, quorum, max_unavailable) in cases {
        let mut example = Example::at_rest(replicas);
        example.policy = Some(wanting(quorum));
        assert_eq!(change(&example), Some(BudgetChange::Make(limit(max_unavailable))), "{quorum:?} of {replicas}");
        example.observed.budgets = vec![budget(true, Some(max_unavailable))];
        assert_eq!(change(&example), None);
    }
}

#[test]
fn a_set_that_was_scaled_gets_another_number() {
    let mut example = Example::at_rest(5);
    example.policy = Some(wanting(Quorum::Majority));
    for before in [Some(1), None] {
        let budget = budget(true, before);
        example.observed.budgets = vec![budget.clone()];
        assert_eq!(change(&example), Some(BudgetChange::Set(budget, limit(2))));
    }
}

#[test]
fn a_budget_of_somebody_else_for_all_pods_takes_the_place_of_ours_and_that_is_said() {
    let mut example = Example::at_rest(3);
    example.policy = Some(wanting(Quorum::Majority));
    example.observed.budgets = vec![budget(false, None)];
    assert_eq!(change(&example), None);
    let [(WaitReason::OtherBudget, why)] = &holds(&example)[..] else { panic!("{:?}", holds(&example)) };
    assert!(why.ends_with("the guardian has none here: whatever a-budget does not select or limit is not protected"), "{why}");
    example.observed.budgets.push(budget(true, Some(1)));
    assert_eq!(change(&example), Some(BudgetChange::Remove(budget(true, Some(1)))));
}

/// The primary has a budget of its own.
fn of_the_primary() -> Budget {
    let part = vec![Requirement::In(names::ROLE.to_owned(), ["primary".to_owned()].into())];
    Budget { name: "primary-only".into(), part, ..budget(false, None) }
}

#[test]
fn ours_protects_the_pods_that_no_other_budget_selects() {
    let mut example = Example::at_rest(3);
    example.policy = Some(wanting(Quorum::Majority));
    example.observed.budgets = vec![of_the_primary()];
    example.observed.pods.get_mut(&1).unwrap().role = Some("primary".into());
    let part = vec![Requirement::NotIn(names::ROLE.to_owned(), ["primary".to_owned()].into())];
    // Kubernetes subtracts from three replicas, but only two pods are selected: one of them must stay.
    assert_eq!(change(&example), Some(BudgetChange::Make(Limit { max_unavailable: 2, part: part.clone() })));
    assert_eq!(holds(&example), []);
    example.observed.pods.get_mut(&1).unwrap().ready = false;
    assert_eq!(change(&example), Some(BudgetChange::Make(Limit { max_unavailable: 1, part: part.clone() })), "two are needed");
    let ours = Budget { part, ..budget(true, Some(1)) };
    example.observed.budgets.push(ours.clone());
    assert_eq!(change(&example), None);
    example.observed.budgets.remove(0);
    assert_eq!(change(&example), Some(BudgetChange::Set(ours, limit(1))), "all pods are ours again");
}

#[test]
fn a_pod_that_two_budgets_of_others_select_is_named_because_it_can_never_be_evicted() {
    let mut example = Example::at_rest(3);
    example.observed.budgets = vec![of_the_primary(), budget(false, None)];
    assert_eq!(holds(&example), []);
    example.observed.pods.get_mut(&2).unwrap().role = Some("primary".into());
    let [(WaitReason::TwoBudgets, why)] = &holds(&example)[..] else { panic!("{:?}", holds(&example)) };
    assert!(why.starts_with("the PodDisruptionBudgets primary-only and a-budget both select pod redis-2, so"), "{why}");
}

#[test]
fn a_drain_that_a_budget_blocks_for_a_minute_is_reported_with_the_budget_and_its_time() {
    let mut example = Example::at_rest(3);
    let since = example.now;
    example.observed.budgets = vec![Budget { full_since: Some(since), ..budget(false, None) }];
    example.later(59);
    example.observed.pods.get_mut(&1).unwrap().node = Some(Node { name: "n1".into(), cordoned: true, ..Node::default() });
    assert_eq!((holds(&example), example.decide().wake), (vec![], Some(since + SignedDuration::from_secs(60))));
    example.later(1);
    let why = format!(
        "pod redis-1 cannot be evicted from node n1, which is cordoned: PodDisruptionBudget a-budget has permitted no eviction since {since}"
    );
    assert_eq!(holds(&example), [(WaitReason::Budget, why)]);
    example.observed.pods.get_mut(&1).unwrap().node.as_mut().unwrap().cordoned = false;
    assert_eq!(holds(&example), []);
    assert_eq!(example.decide().wake, Some(example.now + SignedDuration::from_secs(15)), "no event reports a drain");
}

#[test]
fn a_budget_that_nobody_asks_for_any_more_goes_and_on_hold_it_stays() {
    let mut example = Example::at_rest(3);
    example.observed.budgets = vec![budget(true, Some(1))];
    let gone = Some(BudgetChange::Remove(budget(true, Some(1))));
    assert_eq!(change(&example), gone, "the policy says nothing of it");
    example.policy = None;
    assert_eq!(change(&example), gone, "no policy");
    example.observed.set.hold = Some("incident".into());
    assert_eq!(change(&example), None, "on hold");
    example.observed.set.hold = None;
    example.observed.budgets = vec![budget(false, None)];
    assert_eq!(change(&example), None, "what is not ours stays");
}

#[test]
fn only_below_three_replicas_a_quorum_of_all_pods_lets_one_be_missing() {
    let cases = [
        (1, Quorum::Majority, 0),
        (2, Quorum::Majority, 1),
        (2, Quorum::Percent(100), 1),
        (3, Quorum::Majority, 2),
        (3, Quorum::Percent(100), 3),
        (4, Quorum::Number(4), 4),
    ];
    for (replicas, asked, expected) in cases {
        let mut policy = policy();
        policy.protect.quorum = Some(asked);
        assert_eq!(quorum(Some(&policy), &Example::at_rest(replicas).observed), expected, "{asked:?} of {replicas}");
    }
}

#[test]
fn a_budget_that_has_lost_its_owner_gets_it_back() {
    let mut example = Example::at_rest(3);
    example.policy = Some(wanting(Quorum::Majority));
    let orphan = Budget { is_orphan: true, ..budget(true, Some(1)) };
    example.observed.budgets = vec![orphan.clone()];
    assert_eq!(change(&example), Some(BudgetChange::Set(orphan, limit(1))));
}
