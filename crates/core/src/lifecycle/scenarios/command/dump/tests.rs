use super::*;
use crate::backup::inventory::Inventory;
use crate::dump_source::{Choice, Comparison, Source};
use crate::ledger::{Shed, TriggeredRule};
use crate::lifecycle::command::find;
use crate::lifecycle::tests::example::{Example, policy_of};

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

/// The first of these pods.
fn source(pods: &str) -> Source {
    let example = example(pods);
    Source::of(&example.observed, &policy_of(POLICY), &example.ledger.state, 0)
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
fn a_dump_that_is_not_compared_with_a_primary_warns_unless_it_is_of_one() {
    let rows = [
        ("primary replica", 0),
        ("standalone", 0),
        ("replica", 1),
        ("replica primary:unready", 1),
        ("replica:shed primary:unready", 2),
    ];
    for (pods, warnings) in rows {
        assert_eq!(source(pods).reference, None, "{pods}");
        assert_eq!(source(pods).judge(&Comparison::NoReference, Choice::Last).unwrap().len(), warnings, "{pods}");
    }
    for comparison in [Comparison::NoTask, Comparison::ReferenceUnreadable("no login".to_owned())] {
        assert_eq!(source("replica primary").judge(&comparison, Choice::Preferred).unwrap().len(), 1);
    }
}

#[test]
fn a_pod_that_lacks_something_is_passed_over_or_warns() {
    let rows = [
        ("replica primary", "database\tblog", "refused refused warns"),
        ("replica primary", "object\tshop\ttable\torders", "refused refused warns"),
        ("replica primary", "object\tshop\tindex\torders.id", "refused warns warns"),
        ("replica primary", "object\t\taccount\treplicator", "warns warns warns"),
        ("replica primary", "object\tshop\tenabled event\tnightly", "silent silent silent"),
        ("primary primary", "database\tblog", "refused warns warns"),
    ];
    for (pods, missing, expected) in rows {
        let source = source(pods);
        assert_eq!(source.reference, Some(1));
        let shortfall = Inventory::parse(&format!("database\tshop\n{missing}")).shortfall_of(&Inventory::parse("database\tshop"));
        let comparison = Comparison::Done { with: "db-1".to_owned(), shortfall };
        let results = [Choice::Preferred, Choice::Last, Choice::Named].map(|choice| match source.judge(&comparison, choice) {
            Ok(warnings) if warnings.is_empty() => "silent",
            Ok(_) => "warns",
            Err(_) => "refused",
        });
        assert_eq!(results.join(" "), expected, "{pods}: {missing}");
    }
}
