use guardian_ledger::{Shed, TriggeredRule};

use super::*;
use crate::command::find;
use crate::tests::example::{Example, policy_of};

const POLICY: &str = "role: {command: [role]}\ntraffic: {services: [readers]}\ntasks: {dump: {command: [dump]}}\n\
    metrics: [{name: lag, type: gauge, help: Lag, command: [lag]}]\nrules: [{name: stale, when: {metric: lag, above: 9}, do: [shed]}]";

/// Each pod is a role, and then perhaps `:shed`, `:shed-by-hand`, `:unready` or `:busy`.
fn example(pods: &str) -> Example {
    let mut example = Example::at_rest(u32::try_from(pods.split(' ').count()).unwrap());
    for (ordinal, words) in (0..).zip(pods.split(' ')) {
        let (role, state) = words.split_once(':').unwrap_or((words, ""));
        let pod = example.observed.pods.get_mut(&ordinal).unwrap();
        pod.role = Some(role.to_owned());
        pod.ready = state != "unready";
        let uid = pod.uid.clone();
        match state {
            "shed" => {
                let rule = TriggeredRule { rule: "stale".into(), pod_uid: uid.clone(), actions: 1, ..TriggeredRule::default() };
                example.ledger.state.rules.insert(uid, rule);
            }
            "shed-by-hand" => drop(example.ledger.state.sheds.insert(uid, Shed::default())),
            "busy" => {
                let policy = policy_of(POLICY);
                let asked = Asked { command: &find(&policy, "dump").unwrap(), who: "bob", now: example.now };
                claim(&example.observed, &policy, &example.ledger.state, ordinal, &asked).unwrap().apply(&mut example.ledger);
            }
            _ => {}
        }
    }
    example
}

fn sources(pods: &str, target: Option<Target>) -> Result<Vec<u32>, Refused> {
    let example = example(pods);
    let policy = policy_of(POLICY);
    let mut command = find(&policy, "dump").unwrap();
    command.hook.target = target;
    dump_sources(&example.observed, &policy, &example.ledger.state, &Asked { command: &command, who: "alice", now: example.now })
}

#[test]
fn a_replica_that_a_rule_has_shed_makes_a_dump_only_if_no_other_pod_can() {
    let replicas = || Some(Target::Role("replica".to_owned()));
    let rows = [
        ("primary replica replica", None, vec![2, 1, 0]),
        ("primary replica replica:shed", None, vec![1, 0]),
        ("primary:shed replica:shed-by-hand", None, vec![1, 0]),
        ("primary:unready replica:shed", None, vec![1]),
        ("primary replica:shed replica", replicas(), vec![2]),
        ("primary replica:unready", replicas(), vec![1]),
        ("replica:shed primary", Some(Target::Any), vec![1]),
    ];
    for (pods, target, expected) in rows {
        assert_eq!(sources(pods, target), Ok(expected), "{pods}");
    }
    assert!(matches!(sources("primary:busy replica:shed", None), Err(Refused::HeldBy { .. })));
}

#[test]
fn a_source_is_compared_with_another_ready_primary() {
    let rows = [
        ("primary replica", false, None),
        ("standalone", false, None),
        ("replica", true, None),
        ("replica:shed primary:unready", true, None),
        ("replica primary", true, Some(1)),
        ("primary primary", false, Some(1)),
    ];
    for (pods, is_replica, reference) in rows {
        let example = example(pods);
        let source = DumpSource::of(&example.observed, &policy_of(POLICY), &example.ledger.state, 0);
        assert_eq!((source.is_replica, source.reference), (is_replica, reference), "{pods}");
        assert_eq!(source.shed_by.is_some(), pods.contains(":shed"), "{pods}");
    }
}
