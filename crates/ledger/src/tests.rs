use std::collections::BTreeMap;
use std::time::Duration;

use guardian_policy::{Budget, reason};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::*;
use crate::ReportedWait;

fn start(uid: &str, id: &str, restarts: u32, started: i64) -> Start {
    Start {
        pod_uid: uid.into(),
        container_id: format!("containerd://{id}"),
        container: "redis".into(),
        restarts,
        created: Timestamp::UNIX_EPOCH,
        started: Some(Timestamp::from_second(started).unwrap()),
        revision: "redis-6f".into(),
        ip: Some("10.0.0.7".into()),
        boot: String::new(),
        volume: Some("v".into()),
        disruption: None,
        unfinished: None,
        rest: Rest::new(),
    }
}

fn record(message: &str) -> Record {
    Record {
        at: Timestamp::UNIX_EPOCH,
        hook: "rejoin".into(),
        reason: "Crash".into(),
        verdict: Verdict::Succeeded,
        pod: "redis-1".into(),
        pod_uid: "a".into(),
        run: None,
        attempt: None,
        message: message.into(),
        rest: Rest::new(),
    }
}

fn data(state: &Value) -> BTreeMap<String, String> {
    BTreeMap::from([(STATE_KEY.to_owned(), state.to_string())])
}

/// A document with every field of the format, and with a field of a newer guardian in each object.
fn full() -> Value {
    let start = json!({
        "podUid": "a", "containerId": "containerd://1", "container": "redis", "restarts": 1, "created": "2026-01-01T00:00:00Z",
        "started": "2026-01-01T00:00:01Z", "revision": "redis-6f", "ip": "10.0.0.7", "volume": "v", "later": 1
    });
    json!({
        "format": 1, "setUid": "u", "bootstrapped": true, "volumes": {"v": "member", "w": "new"}, "replicas": 1,
        "givenUp": {"bootstrap": {"revision": "r", "unknown": true, "why": "w", "about": "l", "later": 3}}, "recreated": {"0": 2}, "answered": {"0": start},
        "episodes": {
            "rejoin-a-1": {"scenario": "start", "hook": "postMortem", "then": "rejoin", "scope": {"pod": "a"}, "reason": "Crash", "why": "w", "pod": "redis-0", "ordinal": 0,
                "start": start, "oldIp": "10.0.0.6", "opened": "2026-01-01T00:00:02Z", "attempts": 1, "next": "2026-01-01T00:00:07Z",
                "cutShort": 2, "later": [2]},
            "update": {"scenario": "update", "hook": "beforeUpdate", "scope": "set", "reason": "Updated", "why": "", "opened": "2026-01-01T00:00:02Z",
                "attempts": 0, "phase": "drain"}
        },
        "runs": {"rejoin-a-1-1": {"episode": "rejoin-a-1", "hook": "rejoin", "pod": "redis-0", "podUid": "a", "container": "redis",
            "attempt": 1, "claimed": "2026-01-01T00:00:02Z", "timeoutMs": 30000, "later": {}}},
        "rules": {"memory-pressure/u": {
            "rule": "memory-pressure", "pod": "redis-0", "podUid": "u", "since": "2026-01-01T00:00:00Z", "actions": 1, "undo": ["unthrottle"],
            "undone": 0, "ran": true, "later": "kept",
        }},
        "sheds": {"u": {
            "pod": "redis-0", "since": "2026-01-01T00:00:00Z", "by": "memory-pressure/u", "why": "", "drained": false, "later": "kept",
        }},
        "holders": {"primary": {"ordinal": 0, "version": 7, "volume": "v", "at": "2026-01-01T00:00:00Z", "later": 1}},
        "former": {"1": {"podUid": "b", "volume": "w", "at": "2026-01-01T00:00:00Z", "later": 1}},
        "released": {"0": {"node": "n", "at": "2026-01-01T00:00:00Z", "later": 1}},
        "data": {
            "members": {"0": {"created": "a", "isPrimary": true, "later": 1}}, "elsewhere": ["e"], "later": 1,
            "earlier": {"members": {}, "ordinal": 0, "place": "p", "isRefilled": false, "later": 1},
            "home": {"database": "d", "selector": {}, "service": "s", "claims": {"c": "v"}, "since": "2026-01-01T00:00:00Z", "later": 1},
            "succession": {"successor": "u", "predecessors": ["t"], "later": 1},
        },
        "breaker": {"open": true}, "budgets": {"memory-pressure": ["2026-01-01T00:00:00Z"]}, "later": "kept"
    })
}

#[test]
fn what_a_newer_guardian_added_survives_a_read_and_a_write() {
    let mut before = data(&full());
    before.insert(HISTORY_KEY.to_owned(), "{\"newer\":true}\nnot even json".to_owned());
    before.insert("own-key".to_owned(), "of another program".to_owned());
    let mut after = before.clone();
    Ledger::read(&before).unwrap().write(&mut after).unwrap();
    assert_eq!(serde_json::from_str::<Value>(&after[STATE_KEY]).unwrap(), full());
    assert_eq!(after[HISTORY_KEY], before[HISTORY_KEY]);
    assert_eq!(after["own-key"], "of another program");
}

#[test]
fn a_newer_format_is_refused_whatever_else_it_holds() {
    let error = Ledger::read(&data(&json!({"format": 2, "answered": "not what we know"}))).unwrap_err();
    assert!(matches!(error, LedgerError::TooNew { found: 2 }), "{error}");
    assert_eq!(error.to_string(), "the ledger has format 2, but this guardian supports 1: run the newer version that wrote it");
}

#[test]
fn a_damaged_ledger_is_an_error_not_a_fresh_start() {
    assert!(matches!(Ledger::read(&BTreeMap::new()), Err(LedgerError::Missing)));
    for text in ["", "{", "[]", "{}", r#"{"format":1}"#, r#"{"format":1,"setUid":"u","answered":{"zero":{}}}"#] {
        let data = BTreeMap::from([(STATE_KEY.to_owned(), text.to_owned())]);
        assert!(matches!(Ledger::read(&data), Err(LedgerError::Unreadable(_))), "{text}");
    }
}

#[test]
fn a_record_is_cut_to_its_bound_and_stays_one_line_that_reads_back() {
    for message in ["\u{7}".repeat(5000), "é".repeat(5000), "\n".repeat(5000)] {
        let line = record(&message).line();
        assert!(line.len() <= MAX_RECORD && line.len() > MAX_RECORD - 16, "{} bytes", line.len());
        assert!(!line.contains('\n'));
        let read: Record = serde_json::from_str(&line).unwrap();
        assert!(message.starts_with(&read.message));
    }
}

#[test]
fn the_history_keeps_the_newest_records_within_count_and_size() {
    let mut ledger = Ledger::new("u");
    for n in 0..MAX_RECORDS + 50 {
        ledger.record(&record(&format!("{n}{}", "\u{1}".repeat(3000))));
    }
    let mut data = BTreeMap::new();
    ledger.write(&mut data).unwrap();
    let all: Vec<Record> = Ledger::read(&data).unwrap().records().collect();
    assert_eq!(all.len(), MAX_RECORDS);
    assert!(all[0].message.starts_with("50\u{1}") && all[199].message.starts_with("249\u{1}"));
    assert!(data[STATE_KEY].len() + data[HISTORY_KEY].len() <= MAX_BYTES);
}

#[test]
fn the_newest_records_stay_that_fit_with_the_ends_of_their_lines() {
    let lines = ["a", "b", "c"].map(str::to_owned);
    for (room, expected) in [(1, ""), (3, "c"), (4, "b\nc"), (5, "b\nc"), (6, "a\nb\nc")] {
        assert_eq!(history::join_newest(&lines, room), expected, "{room}");
    }
}

#[test]
fn old_records_give_way_to_the_state_and_a_state_without_room_is_an_error() {
    let mut ledger = Ledger::new("u");
    for _ in 0..MAX_RECORDS {
        ledger.record(&record(&"x".repeat(3000)));
    }
    // Ordinals with four digits, so that all entries have the same size, including key, quotes, colon and comma.
    let each = serde_json::to_string(&start("a", "1", 0, 1)).unwrap().len() + "\"1000\":,".len();
    let mut ordinals = 1000..;
    for ordinal in ordinals.by_ref().take((MAX_STATE - 1000) / each) {
        ledger.state.answered.insert(ordinal, start("a", "1", 0, 1));
    }
    let mut data = BTreeMap::new();
    ledger.write(&mut data).unwrap();
    let bytes = data[STATE_KEY].len() + data[HISTORY_KEY].len();
    assert!(bytes <= MAX_BYTES && bytes > MAX_BYTES - MAX_RECORD - 1, "{bytes}");
    assert!(data[HISTORY_KEY].lines().count() < MAX_RECORDS);

    for ordinal in ordinals.take(10) {
        ledger.state.answered.insert(ordinal, start("a", "1", 0, 1));
    }
    let error = ledger.write(&mut data).unwrap_err();
    assert!(matches!(error, LedgerError::Full { bytes } if bytes > MAX_STATE), "{error}");
}

#[test]
fn a_start_is_named_by_pod_and_container_and_older_only_by_count_and_time_together() {
    let first = start("a", "1", 0, 100);
    assert!(first.is(&start("a", "1", 0, 100)) && !first.is(&start("a", "2", 0, 100)) && !first.is(&start("b", "1", 0, 100)));

    assert!(first.is_older_than(&start("a", "2", 1, 101)));
    assert!(!start("a", "2", 1, 101).is_older_than(&first));
    assert!(!start("a", "2", 0, 200).is_older_than(&start("a", "1", 3, 100)), "the count fell back");
    assert!(!start("a", "2", 4, 50).is_older_than(&start("a", "1", 3, 100)), "the clock was set back");

    let mut later = start("b", "1", 0, 1);
    later.created = Timestamp::from_second(10).unwrap();
    assert!(first.is_older_than(&later) && !later.is_older_than(&first), "of two pods, the creation tells");
    assert!(!first.is_older_than(&start("b", "1", 0, 1)), "it has no fractions of a second");
}

#[test]
fn the_short_name_of_a_start_can_name_a_run() {
    let mut start = start("0b2c9d1e-1111-2222", "9f8e7d6c5b4a39281706", 1, 1);
    assert_eq!(start.short(), "0b2c9d1e-9f8e7d6c5b4a");
    start.container_id = "weird scheme/..%2f..".into();
    assert!(guardian_hook::protocol::valid_run_id(&format!("rejoin-{}-1", start.short())));
}

#[test]
fn a_hold_keeps_its_time_stands_once_and_of_many_there_are_twenty() {
    let held = |why: &str| ReportedWait { scenario: "start", reason: reason::WaitReason::OnHold, why: why.to_owned() };
    let at = |second| Timestamp::from_second(second).unwrap();
    let mut state = State::new("set");
    assert!(!state.keep_holds(&[], at(1)), "nothing is held, and nothing was");

    assert!(state.keep_holds(&[held("a"), held("a"), held("b")], at(2)));
    let kept = |state: &State| state.holds.iter().map(|hold| (hold.why.clone(), hold.since)).collect::<Vec<_>>();
    assert_eq!(kept(&state), [("a".to_owned(), at(2)), ("b".to_owned(), at(2))]);
    assert!(!state.keep_holds(&[held("b"), held("a")], at(3)), "the same in another order is no change");
    assert!(state.keep_holds(&[held("b"), held("c")], at(4)));
    assert_eq!(kept(&state), [("b".to_owned(), at(2)), ("c".to_owned(), at(4))]);

    let many: Vec<ReportedWait> = (0..30).map(|n| held(&n.to_string())).collect();
    assert!(state.keep_holds(&many, at(5)));
    assert_eq!(state.holds.len(), 20);
    assert!(state.keep_holds(&[held(&"é".repeat(600))], at(6)));
    assert_eq!(state.holds[0].why.len(), 1024, "cut between two characters");
    assert!(state.keep_holds(&[], at(7)) && state.holds.is_empty());
}

/// `guardian-ledger-SET` is what people delete to start over.
#[test]
fn a_ledger_has_the_name_of_its_set() {
    assert_eq!(name_for("redis"), "guardian-ledger-redis");
}

#[test]
fn a_hand_over_is_remembered_for_an_hour() {
    let mut state = State::new("set");
    for (pod_uid, began) in [("a", 0), ("b", 3599), ("c", 3600)] {
        state.hand_over(pod_uid, Timestamp::from_second(began).unwrap());
    }
    assert_eq!(state.handed_over.keys().collect::<Vec<_>>(), ["b", "c"]);
}

#[test]
fn a_set_with_new_data_keeps_only_what_people_and_newer_guardians_said() {
    let mut state = Ledger::read(&data(&full())).unwrap().state;
    let before = state.clone();
    state.begin_anew();
    assert!(!state.bootstrapped && state.answered.is_empty() && state.episodes.is_empty() && state.runs.is_empty());
    assert_eq!((state.volumes, state.rest), (before.volumes, before.rest));
}

#[test]
fn a_budget_is_whole_again_after_its_period_and_when_the_clock_was_set_back_by_as_much() {
    let (budget, at) = (Budget { pods: 1, every: Duration::from_secs(60) }, |second| Timestamp::from_second(second).unwrap());
    let mut state = State::new("set");
    state.spend("rule", budget.every, at(1000));
    for (second, left) in [(940, 1), (941, 0), (1000, 0), (1059, 0), (1060, 1)] {
        assert_eq!(state.left("rule", &budget, at(second)), left, "{second}");
    }
}

#[test]
fn a_snapshot_is_complete_once_every_volume_of_every_pod_was_taken_as_it_should_be() {
    let at = Timestamp::from_second(1_780_000_000).unwrap();
    assert_eq!(Snapshot::name_at(at), "20260528-202640");
    let cut = VolumeSnapshot { at: Some(at), ..VolumeSnapshot::default() };
    let whole = Snapshot { cuts: vec![cut.clone()], ..Snapshot::default() };
    assert!(whole.is_complete() && !whole.is_open());
    let under_way = Snapshot { left: vec![1], ..whole.clone() };
    assert!(!under_way.is_complete() && under_way.is_open());
    let lacks_a_pod = Snapshot { failed: BTreeMap::from([("redis-1".to_owned(), "it is away".to_owned())]), ..whole.clone() };
    let not_taken = Snapshot { cuts: vec![cut.clone(), VolumeSnapshot::default()], ..whole.clone() };
    let not_frozen =
        Snapshot { cuts: vec![VolumeSnapshot { problem: Some("the freeze did not last".to_owned()), ..cut }], ..whole };
    for partial in [lacks_a_pod, not_taken, not_frozen] {
        assert!(!partial.is_complete() && !partial.is_open(), "{partial:?}");
    }
}

#[test]
fn resuming_an_update_leaves_what_is_held_for_other_reasons() {
    let hold = |reason: reason::WaitReason| StoredWait {
        scenario: String::new(),
        reason: reason.as_str().to_owned(),
        why: String::new(),
        since: Timestamp::UNIX_EPOCH,
        rest: Rest::new(),
    };
    let reasons = [reason::WaitReason::UpdateStopped, reason::WaitReason::Quorum, reason::WaitReason::UpdateWaits];
    let mut state = State { holds: reasons.map(hold).into(), ..State::default() };
    state.resume_update();
    assert_eq!(state.holds, [hold(reason::WaitReason::Quorum)]);
}
