//! A pod is not evicted while another member is not back, and never waits for one that waits for it.

use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_ledger::{Episode, Start, State, Unfinished};
use guardian_objects::names;
use jiff::SignedDuration;
use serde_json::json;

use super::hand_overs::{ask, eviction};
use super::{NOW, facts, policy};
use crate::{ClusterFacts, Decision, Members, Pod, Question, Reason, StoredObject, Verdict, Wait};

const REJOIN: &str = "hooks: {rejoin: {command: [rejoin]}}\n";
const LEASE: &str = "sync-uid-0";
const MOST: SignedDuration = SignedDuration::from_mins(10);

fn pod(ordinal: u32) -> Pod {
    Pod {
        uid: format!("uid-{ordinal}"),
        labels: [(names::GUARDED.to_owned(), "true".to_owned())].into(),
        ready: true,
        set: Some("redis".to_owned()),
        containers: [("redis".to_owned(), format!("id-{ordinal}"))].into(),
        ..Pod::default()
    }
}

fn start(ordinal: u32) -> Start {
    Start {
        pod_uid: format!("uid-{ordinal}"),
        container_id: format!("id-{ordinal}"),
        container: "redis".to_owned(),
        ..Start::default()
    }
}

/// Three pods that are back. All that may be asked is known, and nothing waits yet.
fn at_rest() -> ClusterFacts {
    let in_redis = |name: &str| BTreeMap::from([("redis".to_owned(), name.to_owned())]);
    let mut known = facts(Some(&policy(REJOIN)));
    let set = StoredObject { replicas: Some(3), ..StoredObject::default() };
    known.sets = in_redis("redis").into_iter().map(|(namespace, name)| (namespace, [(name, set.clone())].into())).collect();
    known.namespaces = [("redis".to_owned(), StoredObject::default())].into();
    known.pods = [("redis".to_owned(), [("redis-0".to_owned(), pod(0))].into())].into();
    known.controller = Some(NOW);
    known.waits = [(LEASE.to_owned(), None)].into();
    let ledger = State { answered: (0..3).map(|ordinal| (ordinal, start(ordinal))).collect(), ..State::default() };
    known.members = Some(Members { pods: (0..3).map(|ordinal| (ordinal, pod(ordinal))).collect(), ledger: Arc::new(ledger) });
    known
}

fn evicted(facts: &ClusterFacts) -> Verdict {
    ask(&eviction(), facts, NOW)
}

/// A change to what [`at_rest`] returns.
type Change = fn(&mut ClusterFacts);

fn members(facts: &mut ClusterFacts) -> &mut Members {
    facts.members.as_mut().unwrap()
}

fn ledger(facts: &mut ClusterFacts) -> &mut State {
    Arc::make_mut(&mut members(facts).ledger)
}

fn other(facts: &mut ClusterFacts) -> &mut Pod {
    members(facts).pods.get_mut(&2).unwrap()
}

/// Ways in which pod 2 is not back, and what is said about it.
const AWAY: [(&str, Change, &str); 7] = [
    ("its pod is new", |s| other(s).uid = "new".into(), "whose `join` or `rejoin` has not ended"),
    ("its container has restarted", |s| drop(other(s).containers.insert("redis".into(), "new".into())), "whose `join`"),
    ("its hook has failed", |s| ledger(s).answered.get_mut(&2).unwrap().unfinished = Some(Unfinished::default()), "whose `join`"),
    (
        "its hook runs again",
        |s| {
            let episode = Episode { hook: "rejoin".into(), ..Episode::about("redis-2", 2, start(2), NOW) };
            ledger(s).episodes.insert("start".into(), episode);
        },
        "whose `join`",
    ),
    ("it is stopping", |s| other(s).terminating = true, "which is stopping"),
    ("it has not been created again", |s| drop(members(s).pods.remove(&2)), "which does not exist yet"),
    ("it has never joined", |s| drop(ledger(s).answered.remove(&2)), "whose `join`"),
];

#[test]
fn a_pod_waits_while_another_member_is_not_back() {
    assert_eq!(evicted(&at_rest()).decision, Decision::Allowed);
    for (what, change, why) in AWAY {
        let mut facts = at_rest();
        change(&mut facts);
        let verdict = evicted(&facts);
        let Decision::Denied { code: 429, message } = &verdict.decision else { panic!("{what}: {:?}", verdict.decision) };
        assert!(message.starts_with(&format!("pod redis-0 waits for pod redis-2, {why}")), "{what}: {message}");
        assert!(message.contains("From 2026-05-28T20:36:40Z on, redis-0 can be evicted in any case"), "{message}");
        let wait = Wait { lease: LEASE.into(), holder: "redis/redis-0".into(), most: MOST, change: "wait" };
        assert_eq!((verdict.reason, verdict.wait), (Reason::MembersRejoin, Some(wait)));
    }
}

/// Each of these lets the pod go, whatever the other one lacks.
const FREE: [(&str, Change); 9] = [
    ("pod 2 finds no node, perhaps because this one is drained", |s| other(s).homeless = true),
    ("pod 0 is not back itself", |s| drop(ledger(s).answered.remove(&0))),
    ("no controller runs the hook", |s| s.controller = Some(NOW - SignedDuration::from_mins(2))),
    ("it has waited long enough", |s| s.waits = [(LEASE.to_owned(), Some(NOW - MOST))].into()),
    ("the policy says so", |s| s.policies = facts(Some(&policy(&format!("{REJOIN}protect: {{evictionsWait: 0s}}")))).policies),
    ("nothing joins", |s| s.policies = facts(Some(&policy("hooks: {preStop: {command: [a]}}"))).policies),
    ("pod 2 is scaled away", |s| s.sets.get_mut("redis").unwrap().get_mut("redis").unwrap().replicas = Some(2)),
    ("the set is held", |s| {
        let set = s.sets.get_mut("redis").unwrap().get_mut("redis").unwrap();
        set.annotations.insert(names::HOLD.into(), String::new());
    }),
    ("pod 2 is older than the guardian", |s| {
        other(s).labels.clear();
        ledger(s).answered.remove(&2);
    }),
];

#[test]
fn a_new_pod_that_the_controller_has_not_labelled_yet_is_not_back() {
    let mut facts = at_rest();
    other(&mut facts).labels.clear();
    other(&mut facts).uid = "new".into();
    assert_eq!(evicted(&facts).reason, Reason::MembersRejoin);
}

#[test]
fn no_member_that_is_away_holds_a_pod_that_has_a_reason_to_go() {
    for (free, lets_go) in FREE {
        for (what, change, _) in AWAY {
            // A pod that does not exist, or goes first, has no node or labels yet.
            if ["it has not been created again", "it is stopping"].contains(&what)
                && free.contains("pod 2 is older") | free.contains("no node")
            {
                continue;
            }
            let mut facts = at_rest();
            change(&mut facts);
            lets_go(&mut facts);
            assert_eq!(evicted(&facts).decision, Decision::Allowed, "{free}, {what}");
        }
    }
}

/// The two are drained at once, and both still copy.
#[test]
fn two_pods_that_are_not_back_do_not_wait_for_each_other() {
    let mut facts = at_rest();
    ledger(&mut facts).answered.retain(|ordinal, _| *ordinal == 1);
    assert_eq!(evicted(&facts).decision, Decision::Allowed);
    let mut of_pod_2 = eviction();
    of_pod_2["request"]["name"] = json!("redis-2");
    facts.pods.get_mut("redis").unwrap().insert("redis-2".into(), pod(2));
    assert_eq!(ask(&of_pod_2, &facts, NOW).decision, Decision::Allowed);
}

#[test]
fn the_guardians_own_evictions_have_their_own_order() {
    let mut facts = at_rest();
    other(&mut facts).uid = "new".into();
    let mut own = eviction();
    own["request"]["userInfo"] = json!({"username": "system:serviceaccount:guardian:guardian-controller"});
    assert_eq!(ask(&own, &facts, NOW).decision, Decision::Allowed);
}

#[test]
fn what_is_not_known_is_asked_for_and_lets_the_pod_go_without_an_answer() {
    let forget: [(Change, Question); 3] = [
        (|s| s.waits.clear(), Question::Wait(LEASE.into())),
        (|s| s.members = None, Question::Members("redis".into())),
        (|s| s.controller = None, Question::Controller),
    ];
    let mut facts = at_rest();
    other(&mut facts).uid = "new".into();
    for (change, question) in forget {
        change(&mut facts);
        let verdict = evicted(&facts);
        assert_eq!((verdict.decision, verdict.question, verdict.wait), (Decision::Allowed, Some(question), None));
    }
}

/// A role moves to a pod that is back, so the others come first. Without an answer about them, the role is handed over all the same.
#[test]
fn a_primary_waits_for_the_others_before_its_role_moves() {
    let both = format!(
        "role: {{command: [role]}}\n{}",
        REJOIN.replace("}}", "}, switchover: {command: [move], target: 'role:primary'}}")
    );
    let mut facts = ClusterFacts { policies: facts(Some(&policy(&both))).policies, ..at_rest() };
    facts.waits.insert("evict-uid-0".into(), None);
    let primary = facts.pods.get_mut("redis").unwrap().get_mut("redis-0").unwrap();
    primary.labels.insert(names::ROLE.into(), "primary".into());
    assert_eq!(evicted(&facts).reason, Reason::HandingOver);
    other(&mut facts).uid = "new".into();
    let verdict = evicted(&facts);
    assert_eq!((verdict.reason, verdict.wait.unwrap().lease.as_str()), (Reason::MembersRejoin, LEASE));
    facts.members = None;
    assert_eq!(evicted(&facts).reason, Reason::HandingOver);
}

/// The StatefulSet `redis` is in a group with `read`, whose only pod is back. The eviction of pod 0 was announced a moment ago.
fn in_group() -> ClusterFacts {
    let mut known = at_rest();
    known.policies = facts(Some(&policy("group: {name: db}\nupdate: {strategy: guarded}"))).policies;
    let ledger = Arc::new(State { answered: [(0, start(9))].into(), ..State::default() });
    let read = (StoredObject::default(), Members { pods: [(0, pod(9))].into(), ledger });
    let own = (known.sets["redis"]["redis"].clone(), members(&mut known).clone());
    known.group = Some([("read".to_owned(), read), ("redis".to_owned(), own)].into());
    known.waits.insert(LEASE.to_owned(), Some(NOW - SignedDuration::from_secs(3)));
    known
}

#[test]
fn a_drain_takes_one_pod_of_a_group_at_a_time_and_the_primary_last() {
    fn read(facts: &mut ClusterFacts) -> &mut Pod {
        facts.group.as_mut().unwrap().get_mut("read").unwrap().1.pods.get_mut(&0).unwrap()
    }
    fn asked_before(facts: &mut ClusterFacts, seconds: i64) {
        facts.waits.insert("sync-uid-9".to_owned(), Some(NOW - SignedDuration::from_secs(seconds)));
    }
    fn make_primary(pod: &mut Pod) {
        pod.labels.insert(names::ROLE.to_owned(), "primary".to_owned());
    }
    let cases: [(Change, &str); 11] = [
        (|_| (), ""),
        (|s| s.waits.extend([(LEASE.to_owned(), None)]), "other evictions in group db"),
        (|s| s.waits.extend([(LEASE.to_owned(), Some(NOW))]), "other evictions in group db"),
        (|s| read(s).terminating = true, "pod read-0 of group db, which is stopping"),
        (|s| read(s).ready = false, "pod read-0 of group db, which is not ready"),
        (|s| (read(s).ready, read(s).homeless) = (false, true), ""),
        (|s| asked_before(s, 4), "pod read-0 of group db, which is evicted first"),
        (|s| asked_before(s, 1), ""),
        (|s| asked_before(s, 601), ""),
        (
            |s| {
                asked_before(s, 4);
                make_primary(read(s));
            },
            "",
        ),
        (
            |s| {
                asked_before(s, 1);
                make_primary(s.pods.get_mut("redis").unwrap().get_mut("redis-0").unwrap());
            },
            "which is evicted first",
        ),
    ];
    for (nth, (change, why)) in cases.into_iter().enumerate() {
        let mut facts = in_group();
        change(&mut facts);
        let said = if let Decision::Denied { code: 429, message } = evicted(&facts).decision { message } else { String::new() };
        assert!(said.contains(why) && said.is_empty() == why.is_empty(), "{nth}: {said}");
    }
    assert_eq!(evicted(&ClusterFacts { group: None, ..in_group() }).question, Some(Question::Group("db".to_owned())));
}
