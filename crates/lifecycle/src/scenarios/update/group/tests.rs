use super::super::password::tests::{REJECTED, end_hooks};
use super::super::tests::{change, replace};
use super::group_member;
use crate::tests::example::{Example, policy_of};
use crate::{Grant, GrantChange, Group, GroupMember};

/// The StatefulSet `a` has the primary, and `b` two replicas. Both have a new template.
struct Release {
    sets: [Example; 2],
    grant: Option<Grant>,
    evicted: Vec<String>,
    /// The error of the replicas' `rejoin` while the primary has the old template.
    error: Option<&'static str>,
}

impl Release {
    fn new(rest_of_b: &str) -> Self {
        let set = |name: &str, replicas, rest: &str| {
            let mut set = Example::at_rest(replicas);
            let policy = "group: {name: db}\nupdate: {strategy: guarded}\nhooks: {rejoin: {command: [rejoin]}}";
            set.policy = Some(policy_of(&rest.split_once("=>").map_or(policy.to_owned(), |(from, to)| policy.replace(from, to))));
            name.clone_into(&mut set.observed.set.name);
            change(&mut set, "r2");
            set
        };
        let mut sets = [set("a", 1, ""), set("b", 2, rest_of_b)];
        sets[0].observed.pods.get_mut(&0).unwrap().role = Some("primary".into());
        Self { sets, grant: None, evicted: Vec::new(), error: None }
    }

    fn pass(&mut self, at: usize, is_ready: bool) {
        let other = &self.sets[1 - at];
        let others = vec![group_member(&other.observed, other.policy.as_ref().unwrap(), &other.ledger.state, other.now)];
        let error = self.error.filter(|_| at == 1 && other.observed.pods[&0].revision == "r1");
        let set = &mut self.sets[at];
        set.observed.group = Group { others, grant: self.grant.clone() };
        let decision = set.pass();
        end_hooks(set, error);
        decision.steps.iter().for_each(|step| replace(set, step, is_ready));
        let holder = set.observed.set.name.clone();
        self.evicted.extend(set.evicted.drain(..).map(|_| holder.clone()));
        match decision.upkeep.grant {
            Some(GrantChange::Take { ticket, .. }) => {
                self.grant.get_or_insert(Grant { uid: format!("{holder}{ticket}"), created: set.now, holder, ticket });
            }
            Some(GrantChange::Free { uid, .. }) => self.grant = self.grant.take().filter(|grant| grant.uid != uid),
            None => {}
        }
        set.later(2);
    }

    /// Returns the StatefulSet of each pod that was evicted so far.
    fn roll(&mut self, is_ready: bool) -> String {
        [0, 1].repeat(60).into_iter().for_each(|at| self.pass(at, is_ready));
        self.evicted.concat()
    }

    fn hold_of(&mut self, at: usize) -> String {
        self.sets[at].pass().holds.into_iter().map(|held| held.why).collect()
    }
}

#[test]
fn the_set_with_the_primary_is_the_last_unless_the_policies_have_an_order() {
    let mut release = Release::new("");
    assert_eq!(release.roll(true), "bba");
    assert_eq!(release.grant, None);
    assert_eq!(Release::new("db}=>db, order: 1}").roll(true), "abb");
}

#[test]
fn a_template_that_breaks_a_replica_never_reaches_the_primary() {
    let mut release = Release::new("");
    assert_eq!(release.roll(false), "b");
    assert!(release.hold_of(0).contains("StatefulSet b, which has the turn in group db"));
}

#[test]
fn the_primary_waits_for_replicas_whose_update_is_not_approved_and_nobody_has_the_turn() {
    let mut release = Release::new("guarded}=>guarded, approval: true}");
    assert_eq!((release.roll(true), release.grant.take()), (String::new(), None));
    assert!(release.hold_of(0).contains("StatefulSet b, which comes first"));
}

#[test]
fn no_pod_goes_while_one_of_another_set_is_away_but_a_broken_one_needs_no_turn() {
    let mut release = Release::new("");
    change(&mut release.sets[0], &Example::at_rest(1).observed.pods[&0].revision);
    release.sets[0].observed.pods.get_mut(&0).unwrap().ready = false;
    assert_eq!(release.roll(true), "");
    assert!(release.hold_of(1).contains("has the turn in group db, and waits for pod redis-0, which is not ready"));
    change(&mut release.sets[0], "r3");
    release.sets[0].stop(0, "Error", 1);
    assert_eq!(release.roll(true), "abb");
}

#[test]
fn a_holder_that_is_gone_loses_the_turn() {
    let mut release = Release::new("");
    release.grant = Some(Grant { uid: "old".into(), created: release.sets[0].now, holder: "gone".into(), ticket: 4 });
    assert_eq!(release.roll(true), "bba");
}

#[test]
fn the_primary_needs_no_turn_if_it_rejects_the_password_of_an_updated_replica() {
    let mut release = Release { error: Some(REJECTED), ..Release::new("") };
    assert_eq!(release.roll(true), "bab");
    assert_eq!((release.hold_of(0), release.hold_of(1), release.grant), (String::new(), String::new(), None));
    let mut release = Release { error: Some("FATAL: password authentication failed"), ..Release::new("") };
    assert_eq!(release.roll(true), "b");
}

#[test]
fn a_holder_whose_ledger_cannot_be_read_keeps_the_turn() {
    for (holder, is_freed) in [("b", false), ("gone", true)] {
        let [mut set, _] = Release::new("").sets;
        let grant = Grant { uid: "old".into(), created: set.now, holder: holder.into(), ticket: 4 };
        set.observed.group = Group { others: vec![GroupMember::unreadable("b", Some(&grant))], grant: Some(grant) };
        set.pass();
        set.later(3600);
        assert_eq!(matches!(set.pass().upkeep.grant, Some(GrantChange::Free { .. })), is_freed, "{holder}");
    }
}
