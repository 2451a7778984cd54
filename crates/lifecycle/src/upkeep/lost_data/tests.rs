use guardian_ledger::KnownData;
use guardian_policy::role::{Claim, RoleReport};
use jiff::Timestamp;

use crate::GroupMember;
use crate::observed::{Identity, IdentityReport};
use crate::tests::example::{Example, OK, policy_of};

fn with_volumes(replicas: u32) -> Example {
    let mut example = Example::at_rest(replicas);
    example.observed.set.has_volumes = true;
    (0..replicas).for_each(|ordinal| lose_volume(&mut example, ordinal));
    example.play(&OK);
    assert_eq!(loss(&example), None);
    example
}

fn lose_volume(example: &mut Example, ordinal: u32) {
    example.later(5);
    example.new_volume(ordinal);
    example.new_pod(ordinal);
}

fn loss(example: &Example) -> Option<&str> {
    example.ledger.state.data.loss.as_ref().map(|loss| loss.why.as_str())
}

#[test]
fn the_loss_of_the_only_volume_is_reported_until_it_is_accepted_and_then_not_again() {
    let mut example = with_volumes(1);
    lose_volume(&mut example, 0);
    example.pass();
    assert!(loss(&example).unwrap().contains("the only copy"));
    let mut accepted_early = example.clone();
    example.play(&OK);
    assert!(loss(&example).is_some());
    accepted_early.ledger.state.data.accept();
    accepted_early.play(&OK);
    assert_eq!(loss(&accepted_early), None);
    lose_volume(&mut accepted_early, 0);
    accepted_early.pass();
    assert!(loss(&accepted_early).is_some());
}

#[test]
fn members_may_lose_their_volumes_in_turn_but_not_at_once() {
    let mut example = with_volumes(3);
    for ordinal in 0..3 {
        lose_volume(&mut example, ordinal);
        example.play(&OK);
    }
    assert_eq!(loss(&example), None);
    (0..3).for_each(|ordinal| lose_volume(&mut example, ordinal));
    example.pass();
    assert_eq!(loss(&example), Some("the volumes of all members are lost"));
}

#[test]
fn a_restart_a_restored_volume_and_a_new_replica_of_another_set_are_no_loss() {
    let stories: [fn(&mut Example); 3] = [
        |example| example.new_pod(0),
        |example| {
            lose_volume(example, 0);
            example.observed.volumes.get_mut(&0).unwrap().is_copy = true;
        },
        |example| {
            example.observed.pods.get_mut(&0).unwrap().role = Some("replica".into());
            example.pass();
            lose_volume(example, 0);
        },
    ];
    for story in stories {
        let mut example = with_volumes(1);
        story(&mut example);
        example.play(&OK);
        assert_eq!(loss(&example), None);
    }
}

#[test]
fn another_identity_is_a_loss_until_the_earlier_one_is_back_or_it_is_accepted() {
    let mut example = Example::at_rest(2);
    let hear = |example: &mut Example, heard: &[(u32, &str)]| {
        let report = |word: &str| IdentityReport { identity: Identity::Shared(word.into()), since: Timestamp::UNIX_EPOCH };
        example.observed.identities = heard.iter().map(|(ordinal, word)| (*ordinal, report(word))).collect();
        example.pass();
        loss(example).map(str::to_owned)
    };
    // The first answer, a silence, and a failover.
    for heard in [&[(0, "7")][..], &[], &[(1, "7")]] {
        assert_eq!(hear(&mut example, heard), None);
    }
    assert_eq!(hear(&mut example, &[(0, "9"), (1, "7")]).unwrap(), "the identity of the data in pod redis-0 is 9 instead of 7");
    assert!(hear(&mut example, &[]).is_some() && hear(&mut example, &[(0, "7")]).is_none());
    assert!(hear(&mut example, &[(0, "9")]).is_some());
    example.ledger.state.data.accept();
    assert!(hear(&mut example, &[(0, "9")]).is_none() && hear(&mut example, &[(0, "7")]).is_some());
}

const POLICY: &str = "role: {command: [role]}\nidentity: {command: [identity]}\n";

/// Plays a story, and returns after which of its parts a loss was open, as `.` and `!`.
///
/// A part says what the pods answer from then on, for a minute or for the seconds after `@`. `P` is a primary, `R` a replica, and `-` a pod
/// that is down. Then follow the token, `+` for data or `0`, `e` for a file that was emptied just now, `E` for one that was emptied long
/// ago, `v` for no persistence, `I` for a token that has changed in a running server, and `^` for another template.
fn story(text: &str) -> (String, Example) {
    let mut example =
        Example::at_rest(text.split([';', '@']).map(|part| part.split_whitespace().count()).max().unwrap().try_into().unwrap());
    example.policy = Some(policy_of(POLICY));
    let mut losses = String::new();
    for part in text.split(';') {
        let (pods, seconds) = part.split_once('@').unwrap_or((part, "60"));
        (0..).zip(pods.split_whitespace()).for_each(|(ordinal, pod)| answer(&mut example, ordinal, pod));
        let mut was_lost = false;
        for _ in 0..seconds.trim().parse::<i64>().unwrap() / 5 {
            example.label();
            example.later(5);
            was_lost = loss(&example).is_some();
        }
        losses.push(if was_lost { '!' } else { '.' });
    }
    (losses, example)
}

fn answer(example: &mut Example, ordinal: u32, text: &str) {
    let (now, observed) = (example.now, &mut example.observed);
    let pod = observed.pods.get_mut(&ordinal).unwrap();
    (pod.ready, pod.revision) = (text != "-", if text.contains('^') { "r2" } else { "r1" }.into());
    let before = observed.identities.remove(&ordinal);
    if text == "-" {
        observed.roles.remove(&ordinal);
        return;
    }
    let (role, rest) = text.split_at(1);
    let lines = rest.chars().map(|sign| match sign {
        '+' => "size: 7".to_owned(),
        '0' => "size: 0".to_owned(),
        'e' => format!("emptied: {}", now.as_second()),
        'E' => "emptied: 1".to_owned(),
        'v' => "persistence: none".to_owned(),
        '^' | 'I' => String::new(),
        token => format!("created: {token}"),
    });
    let mut identity = Identity::parse(&lines.collect::<Vec<_>>().join("\n")).unwrap();
    if let Identity::Own(own) = &mut identity {
        own.is_imported = text.contains('I');
    }
    let since = before.filter(|before| before.identity.name() == identity.name()).map_or(now, |before| before.since);
    observed.identities.insert(ordinal, IdentityReport { identity, since });
    let claim = Claim { role: if role == "P" { "primary" } else { "replica" }.into(), version: None };
    observed.roles.insert(ordinal, RoleReport { since: now, claim: Some((claim, now)), steady: now, silence: None });
}

#[test]
fn a_primary_that_starts_empty_is_a_loss_and_its_neighbours_are_not() {
    for (what, text, expected) in [
        ("the only pod", "Pa+; Pb0 @5", ".!"),
        ("clients fill it at once", "P+; Pb+ @5", ".!"),
        ("a restart", "Pa+; -; Pa+; -; P+", "....."),
        ("the import of a full dump", "Pa+; Pb+I; -; Pb+", "...."),
        ("it never had data", "Pa0; Pb0", ".."),
        ("a queue that was seen to drain", "Pa+; Pa0; Pb0", "..."),
        ("a queue that has drained unseen", "Pa+; Pb0e; Pb+e; Pc0E", "...!"),
        ("a cache", "Pa+v; Pb0v; Pb+v; Pc0", "...."),
        ("it becomes a cache while it runs", "Pa+; Pa+v; Pb0v", "..."),
        ("its folder leaves the volume", "Pa+; Pb0v", ".!"),
        ("the replicas copy the empty primary", "Pa+ R+; Pb0 R0 @20; Pb+ R+ @20", "..!"),
        ("a failover", "Pa+ R+; - P+; Pb0 P+; R+ P+; R+ Pc0", "....!"),
        ("a failover that comes late", "Pa+ R+; Pb0 R+ @20; Pb0 P+; R+ P+", "...."),
        ("a replica is a primary only while it starts", "Pa+ R+; - -; - P+; Pb0 P+ @10; Pb0 R0", "....!"),
        ("a new replica that is promoted", "Pa+ -; Pa+ Pb0; Pa+ Rb+; - Pb+; Ra+ Pb+", "....."),
        ("a replica with a new volume", "Pa+ Rb+; Pa+ Pc0; Pa+ Rc+; Ra+ Pc+", "...."),
        ("the same while the primary restarts", "Pa+ Rb+; - Pc0 @20; Pa+ Rc+", "..."),
        ("a replica is the first to start, and empty", "Pa+ R+; - Pb0", ".!"),
        ("a primary is read-only while it starts", "Pa+; Rb0; Pb0", "..!"),
        ("the primary is in another StatefulSet", "Pa0 @10; Ra+; Pb0; Rb+", "...."),
        ("a volume of another member", "Pa+ Rb+; Pb+ Rb+", ".."),
        ("a shard", "Pa+ Pb+; Pa+ Pc0; Pa+ -; Pa+ Pc+", ".!!!"),
        ("a shard without keys, and a new one", "Pa+ Pb0 -; Pa+ Pc0 -; Pa+ Pc0 Pd0", "..."),
        ("the failover of a shard", "Pa+ Pb+ R+; Pa+ - P+; Pa+ Pc0 P+; Pd0 R+ P+", "...!"),
    ] {
        assert_eq!(story(text).0, expected, "{what}");
    }
}

#[test]
fn only_a_replica_with_data_from_elsewhere_has_replicated() {
    for (text, expected) in [("Pa0; Ra+; Pa+", true), ("R0 R0; Pa+ R+", false), ("Pa+", false)] {
        assert_eq!(story(text).1.ledger.state.data.has_replicated, expected, "{text}");
    }
}

#[test]
fn a_loss_ends_only_with_evidence_of_the_earlier_data() {
    for (what, text, expected) in [
        ("the earlier token", "Pa+; Pb+; Pc+; Pa+; Pb+", ".!!.!"),
        ("the previous template", "Pa+; Pb0^; P+", ".!."),
        ("the previous template without keys", "Pa+; Pb0^; Pc0e", ".!!"),
        ("keys that clients have written since", "Pa+; Pb0^; Pb+^; P+", ".!!!"),
        ("a mere restart", "Pa+; Pb0; P+", ".!!"),
        ("a promoted replica", "Pa+ Rb+; Pc0 Rb+; Pc0 Pb+; Rc+ Pb+; Pc+ Rb+", ".!!.."),
        ("a promoted replica that has copied nothing", "Pa+ R+; Pb0 R0; - P0", ".!!"),
    ] {
        assert_eq!(story(text).0, expected, "{what}");
    }
}

#[test]
fn an_accepted_loss_is_not_reported_again_also_if_an_earlier_release_has_accepted_it() {
    let ways: [fn(&mut KnownData); 2] = [|data| drop(data.accept()), |data| data.loss = None];
    for accept in ways {
        let (_, mut example) = story("Pa+; Pb+");
        accept(&mut example.ledger.state.data);
        example.pass();
        assert_eq!((loss(&example), example.ledger.state.data.earlier.as_ref()), (None, None));
        answer(&mut example, 0, "Pc0");
        example.pass();
        assert!(loss(&example).is_some());
    }
}

#[test]
fn the_advice_says_where_the_data_may_still_be() {
    let advice = |text| story(text).1.ledger.state.advice_for_lost_data("shop", "redis").unwrap();
    let both = advice("Pa+ R+ R+; Pb0^ R+ R0");
    assert!(both.contains("pod redis-0 has started empty") && both.contains("folder that revision r1 has used"), "{both}");
    assert!(both.contains("the new primary: redis-1. The guardian knows no backup"), "{both}");
    let neither = advice("Pa+; Pb0");
    assert!(!neither.contains("template") && !neither.contains("replica"), "{neither}");
}

#[test]
fn a_role_from_before_the_answer_teaches_nothing() {
    let (_, mut example) = story("Pa+ Rb+");
    let stale = example.observed.roles[&1].clone();
    answer(&mut example, 1, "Rc0");
    example.observed.roles.insert(1, stale);
    assert!(example.pass().wake.is_some());
    assert_eq!(example.ledger.state.data.members[&1].created.as_deref(), Some("b"));
}

#[test]
fn a_cache_and_a_policy_that_was_without_the_command_report_nothing() {
    let of_cache = format!("{POLICY}cache: true\n");
    for (meanwhile, afterwards) in [("role: {command: [role]}\n", POLICY), (POLICY, of_cache.as_str())] {
        let (_, mut example) = story("Pa+");
        for (policy, pod) in [(meanwhile, "-"), (afterwards, "Pb0")] {
            example.policy = Some(policy_of(policy));
            answer(&mut example, 0, pod);
            example.pass();
        }
        assert_eq!(loss(&example), None);
    }
    let mut example = with_volumes(1);
    example.policy = Some(policy_of("cache: true"));
    lose_volume(&mut example, 0);
    example.pass();
    assert_eq!(loss(&example), None);
}

#[test]
fn a_new_replica_may_have_an_identity_of_its_own_for_a_moment() {
    let mut example = Example::at_rest(2);
    for (ordinal, word) in [(0, "7"), (1, "9")] {
        example
            .observed
            .identities
            .insert(ordinal, IdentityReport { identity: Identity::Shared(word.into()), since: example.now });
        example.pass();
    }
    assert_eq!(loss(&example), None);
    example.now = example.decide().wake.unwrap();
    example.pass();
    assert!(loss(&example).is_some());
}

#[test]
fn after_a_lost_volume_the_replicas_of_another_stateful_set_are_named_before_the_backup() {
    let mut example = with_volumes(1);
    example.observed.group.others = vec![GroupMember { name: "read".into(), ..GroupMember::default() }];
    lose_volume(&mut example, 0);
    example.pass();
    let advice = example.ledger.state.advice_for_lost_data("shop", "db").unwrap();
    assert!(advice.contains("copied the new primary: StatefulSet read. The guardian knows no backup"), "{advice}");
}
