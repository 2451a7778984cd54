use guardian_hook::protocol::{RunResult, Tail};
use proptest::prelude::*;

use super::*;

const EVERY: Duration = Duration::from_secs(5);

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(1_800_000_000 + second).unwrap()
}

#[test]
fn a_role_and_perhaps_its_version_are_read() {
    let claim = |role: &str, version| Ok(Claim { role: role.into(), version });
    for (output, expected) in [
        ("primary", claim("primary", None)),
        ("primary\n", claim("primary", None)),
        ("\r\n  primary \t17 \r\n\n", claim("primary", Some(17))),
        ("replica 0", claim("replica", Some(0))),
        ("x 18446744073709551615", claim("x", Some(u64::MAX))),
        ("x 18446744073709551616", Err(Malformed::Version("18446744073709551616".into()))),
        ("x +1", Err(Malformed::Version("+1".into()))),
        ("x -1", Err(Malformed::Version("-1".into()))),
        ("x 1.5", Err(Malformed::Version("1.5".into()))),
        ("", Err(Malformed::Nothing)),
        (" \n\t\n", Err(Malformed::Nothing)),
        ("primary\nreplica", Err(Malformed::Lines(2))),
        ("primary 17 now", Err(Malformed::Words(3))),
        ("primär", Err(Malformed::Role("primär".into()))),
        ("primary:17", Err(Malformed::Role("primary:17".into()))),
        ("-primary", Err(Malformed::Role("-primary".into()))),
        ("primary.", Err(Malformed::Role("primary.".into()))),
        (&"r".repeat(63), claim(&"r".repeat(63), None)),
        (&"r".repeat(64), Err(Malformed::Role("r".repeat(64)))),
        (&"r".repeat(4096), Err(Malformed::Role("r".repeat(64)))),
    ] {
        assert_eq!(Claim::parse(output), expected, "{output:?}");
    }
    assert_eq!(
        Claim::parse("b\u{1b}[31m").unwrap_err().to_string(),
        r#""b\u{1b}[31m" is not a valid role: use 1 to 63 letters, digits, `-`, `_` and `.`, with a letter or digit at both ends"#
    );
}

#[test]
fn silence_lasts_three_intervals_and_at_least_15_seconds() {
    for (every, seconds) in [(0, 15), (1, 15), (5, 15), (6, 18), (60, 180)] {
        assert_eq!(silence(Duration::from_secs(every)), SignedDuration::from_secs(seconds), "{every}");
    }
    assert_eq!(silence(Duration::MAX), SignedDuration::MAX);
}

/// A pod: its label, its last claim with the time in seconds, and since when it has not answered.
type Told<'a> = (&'a str, &'a str, i64, Option<i64>);

fn report((_, word, heard, unanswered): &Told<'_>) -> RoleReport {
    RoleReport {
        since: at(0),
        claim: Claim::parse(word).ok().map(|claim| (claim, at(*heard))),
        steady: at(*heard),
        silence: unanswered.map(|second| Silence { since: at(second), why: Some("it hangs".to_owned()), fault: Fault::Command }),
    }
}

/// A ready pod that has joined.
fn candidate<'a>(name: &'a str, label: Option<&'a str>, report: Option<&'a RoleReport>) -> Candidate<'a> {
    Candidate { name, label, unready: None, joins: false, report }
}

/// The labels after the decision, `-` for none; the holds; and the time of the wake-up in seconds.
fn ruled(pods: &[Told<'_>], now: i64) -> (String, String, Option<i64>) {
    let reports: Vec<RoleReport> = pods.iter().map(report).collect();
    let names: Vec<String> = (0..pods.len()).map(|n| format!("redis-{n}")).collect();
    let pods: Vec<Option<String>> = pods.iter().map(|pod| (!pod.0.is_empty()).then(|| pod.0.to_owned())).collect();
    let candidates = names.iter().zip(&pods).zip(&reports).enumerate();
    let candidates = candidates
        .map(|(n, ((name, label), report))| (u32::try_from(n).unwrap(), candidate(name, label.as_deref(), Some(report))));
    let assignment = rule(&candidates.collect(), &Single::default(), EVERY, at(now));
    let after = pods.iter().enumerate().map(|(n, before)| {
        let change = assignment.changes.get(&u32::try_from(n).unwrap());
        assert_ne!(change, Some(before), "what is as it should be is not changed");
        change.unwrap_or(before).clone().unwrap_or("-".into())
    });
    let after = after.collect::<Vec<_>>().join(" ");
    let holds: Vec<String> = assignment.holds.into_iter().map(|(word, why)| format!("{word}: {why}")).collect();
    (after, holds.join("; "), assignment.wake.map(|wake| wake.duration_since(at(0)).as_secs()))
}

#[test]
fn the_arbiter_gives_a_role_to_whom_it_belongs() {
    let table: [(&[Told<'_>], &str, &str); 13] = [
        // (label, last claim, when, unanswered since); the time is 100 s.
        (&[("", "primary", 99, None), ("", "replica", 99, None)], "primary replica", ""),
        (&[("primary", "replica", 99, None), ("replica", "primary", 99, None)], "replica primary", ""),
        // Without versions, every pod that reports a role has it.
        (&[("", "replica", 99, None), ("replica", "replica", 99, None)], "replica replica", ""),
        (&[("primary", "primary", 99, None), ("", "primary", 99, None)], "primary primary", ""),
        // The higher version wins, regardless of who had the role before and who reported last.
        (&[("primary", "primary 16", 99, None), ("replica", "primary 17", 90, None)], "- primary", ""),
        (&[("", "primary 9", 99, None), ("", "primary 10", 99, None)], "- primary", ""),
        // A claim without a version loses against one with a version.
        (&[("primary", "primary", 99, None), ("", "primary 0", 99, None)], "- primary", ""),
        // Versions of other roles do not matter.
        (&[("", "primary 3", 99, None), ("", "standby 4", 99, None), ("", "replica", 99, None)], "primary standby replica", ""),
        // With equal versions, no label changes.
        (
            &[("primary", "primary 17", 99, None), ("replica", "primary 17", 99, None), ("primary", "primary 16", 99, None)],
            "primary replica -",
            "RoleContested: redis-0 and redis-1 claim the role primary with the same version 17: their labels are not changed",
        ),
        // However many claim it, that is said once.
        (
            &[("", "primary 1", 99, None), ("", "primary 1", 99, None), ("", "primary 1", 99, None)],
            "- - -",
            "RoleContested: redis-0 and redis-1 and redis-2 claim the role primary with the same version 1: \
             their labels are not changed",
        ),
        // A pod that has never reported a role keeps its label until it has been asked.
        (&[("primary", "", 0, None)], "primary", ""),
        // The last claim counts if there was no time to ask again.
        (&[("primary", "primary", 1, None)], "primary", ""),
        (
            &[("primary", "primary 17", 80, Some(85)), ("replica", "primary 16", 99, None)],
            "- primary",
            "RoleUnknown: pod redis-0 does not report its role: it hangs",
        ),
    ];
    for (pods, labels, holds) in table {
        let (after, told, _) = ruled(pods, 100);
        assert_eq!((after.as_str(), told.as_str()), (labels, holds), "{pods:?}");
    }
}

/// What a silent pod keeps, and how that is said.
const STAYS: &str =
    "does not report its role, and keeps its label until it is no longer ready or another pod is promoted: it hangs";

#[test]
fn silence_is_reported_after_the_bound_and_costs_a_ready_pod_nothing() {
    let silent = [("primary", "primary", 50, Some(55))];
    for now in [55, 64] {
        assert_eq!(ruled(&silent, now), ("primary".into(), String::new(), Some(65)));
    }
    assert_eq!(ruled(&silent, 65), ("primary".into(), format!("RoleUnknown: pod redis-0 {STAYS}"), None));
    // Probed late: silence counts only after one whole interval.
    assert_eq!(ruled(&[("primary", "primary", 50, Some(70))], 72), ("primary".into(), String::new(), Some(75)));
    // A new controller waits for the whole time.
    let unheard = [("primary", "", 0, Some(1))];
    assert_eq!(ruled(&unheard, 14), ("primary".into(), String::new(), Some(15)));
    assert_eq!(ruled(&unheard, 15).0, "primary");
    // A pod without a role has none to keep.
    assert_eq!(ruled(&[("", "", 0, Some(1))], 15).1, "RoleUnknown: pod redis-0 does not report its role: it hangs");
}

/// As after a changed password, which the pods that have restarted since know.
#[test]
fn however_many_role_commands_fail_the_labels_stay() {
    let told = |fail: [bool; 3]| {
        let pods = ["primary", "replica", "replica"].into_iter().zip(fail);
        let pods: Vec<Told<'_>> = pods.map(|(role, fails)| (role, role, 50, fails.then_some(55))).collect();
        ruled(&pods, 3600).0
    };
    for fail in [[true, true, true], [true, true, false], [false, true, true], [true, false, false], [false, false, true]] {
        assert_eq!(told(fail), "primary replica replica", "{fail:?}");
    }
}

/// Pod 0 has been the primary, and has not answered since 55 s; the time is 100 s.
#[test]
fn a_silent_primary_loses_its_label_to_a_successor_and_when_it_is_not_ready() {
    for (unready, other, since, label) in [
        (None, "replica", 99, Some("primary")),
        (None, "primary", 56, None),
        (None, "primary 5", 40, None),
        // Both had the role before.
        (None, "primary", 55, Some("primary")),
        (Some(86), "replica", 50, Some("primary")),
        (Some(85), "replica", 50, None),
    ] {
        let silent = report(&("", "primary", 50, Some(55)));
        let rival = report(&("", other, since, None));
        let first = Candidate { unready: unready.map(at), ..candidate("redis-0", Some("primary"), Some(&silent)) };
        let pods = [(0, first), (1, candidate("redis-1", None, Some(&rival)))];
        let single = Single { names: vec!["primary"], ..Single::default() };
        let assignment = rule(&pods.into(), &single, EVERY, at(100));
        let after = assignment.changes.get(&0).map_or(Some("primary"), Option::as_deref);
        assert_eq!(after, label, "{unready:?} {other} {since}");
        assert_eq!(assignment.holds.len(), 1, "it is said");
        assert_eq!(assignment.wake, unready.filter(|_| label.is_some()).map(|since| at(since + 15)));
    }
}

/// Pod 0 had the role primary last, with this version.
fn had(version: Option<u64>) -> Single<'static> {
    Single { names: vec!["primary"], last: [("primary", Last { ordinal: Some(0), version, at: at(10) })].into() }
}

/// Pod 0 had the role primary last, with version 3 or without one. Pod 1 claims it; pod 0 says nothing, or this.
#[test]
fn nobody_takes_the_role_of_a_primary_that_is_away_without_a_higher_version() {
    let contested = "RoleContested: redis-1 claims the role primary with version 3, but redis-0 had it last, with version 3, \
     and is down: that pod keeps the role until another pod claims it with a higher version";
    for (last, claims, joins, first, label, holds) in [
        (Some(3), "primary 3", true, None, None, ""),
        (Some(3), "primary 3", false, None, None, contested),
        (Some(3), "primary 4", false, None, Some("primary"), ""),
        // It was promoted while it came back.
        (Some(3), "primary 4", true, None, Some("primary"), ""),
        // The pod that had it is back, and does not have it any more.
        (Some(3), "primary 3", false, Some("replica"), Some("primary"), ""),
        (Some(3), "primary 3", true, Some("replica"), None, ""),
        // Without versions, every pod that claims it has it, but not before it has joined.
        (None, "primary", false, None, Some("primary"), ""),
        (None, "primary", true, None, None, ""),
        // A role that every pod may have is taken from none.
        (Some(3), "replica", true, None, Some("replica"), ""),
    ] {
        let reports = [report(&("", first.unwrap_or_default(), 50, None)), report(&("", claims, 50, None))];
        let pods = [
            (0, candidate("redis-0", None, first.map(|_| &reports[0]))),
            (1, Candidate { joins, ..candidate("redis-1", None, Some(&reports[1])) }),
        ];
        let assignment = rule(&pods.into(), &had(last), EVERY, at(100));
        let told: Vec<String> = assignment.holds.iter().map(|(word, why)| format!("{word}: {why}")).collect();
        let case = format!("{claims} {joins} {first:?}");
        assert_eq!((assignment.changes.get(&1).and_then(Option::as_deref), told.join("; ").as_str()), (label, holds), "{case}");
        assert_eq!(assignment.early == [1], joins && label.is_none(), "{case}");
    }
}

#[test]
fn an_answer_from_before_the_primary_took_over_does_not_give_the_role_back_to_the_former_one() {
    for (answered, label) in [(9, None), (10, None), (11, Some("primary"))] {
        let said =
            |words| RoleReport { claim: Some((Claim::parse(words).unwrap(), at(answered))), ..report(&("", words, 0, None)) };
        let reports = [said("replica"), said("primary 2")];
        let pods = [(0, candidate("redis-0", None, Some(&reports[0]))), (1, candidate("redis-1", None, Some(&reports[1])))];
        let assignment = rule(&pods.into(), &had(Some(3)), EVERY, at(12));
        assert_eq!(assignment.changes.get(&1).and_then(Option::as_deref), label, "{answered}");
    }
}

#[test]
fn a_primary_that_comes_back_has_its_role_at_once_unless_another_pod_has_it() {
    for (own, other, expected) in [
        ("primary 3", "replica", [Some("primary"), Some("replica")]),
        ("primary", "replica", [Some("primary"), Some("replica")]),
        ("primary 3", "primary 4", [None, Some("primary")]),
        ("primary", "primary", [None, Some("primary")]),
    ] {
        let reports = [report(&("", own, 99, None)), report(&("", other, 99, None))];
        let pods = [
            (0, Candidate { joins: true, ..candidate("redis-0", None, Some(&reports[0])) }),
            (1, candidate("redis-1", None, Some(&reports[1]))),
        ];
        let version = Claim::parse(own).unwrap().version;
        let assignment = rule(&pods.into(), &had(version), EVERY, at(100));
        let label = |n| assignment.changes.get(&n).and_then(Option::as_deref);
        assert_eq!([label(0), label(1)], expected, "{own}, {other}");
    }
}

#[test]
fn a_pod_that_does_not_notice_the_loss_of_its_role_is_named_after_ten_seconds() {
    let pods = [("primary", "primary 1", 50, None), ("replica", "primary 2", 60, None)];
    assert_eq!(ruled(&pods, 69), ("- primary".into(), String::new(), Some(70)));
    let why = "RoleOutdated: pod redis-0 still claims the role primary, which redis-1 has with a higher version: it may be accepting \
               writes that no other pod gets";
    assert_eq!(ruled(&pods, 70), ("- primary".into(), why.into(), None));
}

#[test]
fn a_pod_that_nobody_knows_of_yet_is_left_alone() {
    let pods = [(0, candidate("redis-0", Some("primary"), None))].into();
    assert_eq!(rule(&pods, &Single::default(), EVERY, at(0)), Assignment::default());
}

#[test]
fn a_pod_that_does_not_run_loses_its_role_without_a_word() {
    let silence = Some(Silence { since: at(0), why: None, fault: Fault::Connection });
    let report = RoleReport { since: at(0), claim: None, steady: at(0), silence };
    let pods = [(0, Candidate { unready: Some(at(0)), ..candidate("redis-0", Some("primary"), Some(&report)) })].into();
    let expected = Assignment { changes: [(0, None)].into(), ..Assignment::default() };
    assert_eq!(rule(&pods, &Single::default(), EVERY, at(15)), expected);
}

#[test]
fn an_answer_is_a_claim_or_says_what_it_is_instead() {
    let answer = |result, stdout: &str, stderr: &str| {
        let tail = |text: &str| Tail { text: text.into(), dropped: 0 };
        Sample { name: "role".into(), result, duration_ms: 1, stdout: tail(stdout), stderr: tail(stderr), age_ms: None }
    };
    let exited = |code| RunResult::Exited { code };
    for (answer, expected) in [
        (answer(exited(0), "primary 17\n", "a warning\n"), "primary Some(17)"),
        (answer(exited(0), "", ""), "it printed nothing: one line `ROLE` or `ROLE VERSION` is expected"),
        (answer(exited(1), "primary\n", "first\nno\troute\n\n"), "its role probe exited with code 1, last output: no route"),
        (answer(RunResult::TimedOut, "primary\n", ""), "its role probe was killed at its timeout"),
        (answer(RunResult::NotFound { what: "/x".into() }, "", ""), "its role probe was not started: cannot find /x"),
    ] {
        let is = judge(&answer).map(|claim| format!("{} {:?}", claim.role, claim.version));
        assert_eq!(is.unwrap_or_else(|why| why), expected);
    }
}

proptest! {
    #[test]
    fn whatever_is_printed_is_a_claim_that_fits_a_label_or_a_sentence(output in "\\PC{0,80}|[a-c \n]{0,12}|[a-z.-]{1,66} [0-9]{0,22}") {
        match Claim::parse(&output) {
            Ok(claim) => {
                prop_assert!(is_label_value(&claim.role));
                let again = claim.version.map_or_else(|| claim.role.clone(), |v| format!("{} {v}", claim.role));
                prop_assert_eq!(Claim::parse(&again), Ok(claim));
            }
            Err(why) => prop_assert!(why.to_string().len() < 700 && !why.to_string().contains('\n')),
        }
    }

    /// At most one pod gets the label of a role with versions, and it has the highest version. Deciding again changes nothing. No pod gets
    /// a label that it did not claim.
    #[test]
    fn rulings_are_stable_and_a_role_with_a_version_has_one_holder(
        pods in prop::collection::vec((0..3_usize, 0..3_usize, prop::option::of(0..3_u64), 0..40_i64, prop::option::of(0..40_i64)), 1..5),
        fault in prop::sample::select(&[Fault::Command, Fault::Connection, Fault::Container]),
    ) {
        let roles = ["", "primary", "replica"];
        let reports: Vec<RoleReport> = pods.iter().map(|(_, role, version, heard, unanswered)| RoleReport {
            since: at(0),
            claim: (*role > 0).then(|| (Claim { role: roles[*role].into(), version: *version }, at(*heard))),
            steady: at(*heard),
            silence: unanswered.map(|second| Silence { since: at(second), why: Some("no".to_owned()), fault }),
        }).collect();
        let mut labels: Vec<Option<String>> = pods.iter().map(|pod| (pod.0 > 0).then(|| roles[pod.0].to_owned())).collect();
        let before = labels.clone();
        let judge = |labels: &[Option<String>]| {
            let candidates = labels.iter().zip(&reports).enumerate().map(|(n, (label, report))| {
                (u32::try_from(n).unwrap(), candidate("pod", label.as_deref(), Some(report)))
            });
            rule(&candidates.collect(), &Single::default(), EVERY, at(40))
        };
        let assignment = judge(&labels);
        for (n, label) in &assignment.changes {
            labels[*n as usize].clone_from(label);
        }
        prop_assert_eq!(judge(&labels), Assignment { changes: BTreeMap::new(), ..assignment.clone() });
        let contested = assignment.holds.iter().any(|(word, _)| *word == reason::WaitReason::RoleContested);
        for role in &roles[1..] {
            let highest = reports.iter().filter(|w| w.counts_until(EVERY).is_none_or(|lost| at(40) < lost))
                .filter_map(|w| w.claim.as_ref()).filter(|(c, _)| c.role == *role).filter_map(|(c, _)| c.version).max();
            let gained: Vec<usize> = (0..labels.len()).filter(|n| labels[*n].as_deref() == Some(role) && before[*n] != labels[*n]).collect();
            for n in &gained {
                let (claim, _) = reports[*n].claim.as_ref().unwrap();
                prop_assert_eq!((claim.role.as_str(), claim.version), (*role, highest));
            }
            prop_assert!(highest.is_none() || contested || gained.len() <= 1);
        }
    }
}
