//! Any bytes as the body of a webhook call: parsed, handled by both webhooks, and answered.
#![no_main]

use std::path::Path;
use std::sync::LazyLock;

use guardian_admission::{Decision, Review, ClusterFacts, judge, validate};
use guardian_fuzz::{patched, reviews, settings, facts};
use jiff::Timestamp;
use libfuzzer_sys::fuzz_target;
use serde_json::Value;

static SNAPSHOTS: LazyLock<[ClusterFacts; 3]> = LazyLock::new(|| [facts(0), facts(1), facts(2)]);

/// Writes the golden cases into the directory in `SEEDS`, before the fuzzer reads it.
fn write_seeds() {
    let Some(directory) = std::env::var_os("SEEDS") else { return };
    for (case, review) in reviews() {
        std::fs::write(Path::new(&directory).join(case), review.to_string()).expect("a seed");
    }
}

fuzz_target!(init: write_seeds(), |data: &[u8]| {
    let Ok(body) = std::str::from_utf8(data) else { return };
    let Ok(review) = Review::parse(body) else { return };
    assert!(!review.uid.is_empty(), "an answer needs a uid");
    let facts = &SNAPSHOTS[data.len() % SNAPSHOTS.len()];
    let judged = judge(&review, facts, &settings());
    for verdict in [&judged, &validate(&review, facts, Timestamp::UNIX_EPOCH)] {
        let response: Value = serde_json::from_slice(&verdict.to_response(&review.uid)).expect("an answer is JSON");
        let response = &response["response"];
        assert_eq!(response["uid"].as_str(), Some(review.uid.as_ref()));
        assert_eq!(response["patch"].is_null(), response["patchType"].is_null());
        assert_eq!(response["allowed"] == false, matches!(verdict.decision, Decision::Denied { .. }));
        assert!(verdict.warnings.iter().all(|warning| warning.len() <= 200));
    }
    assert!(!matches!(judged.decision, Decision::Denied { .. }), "the mutating webhook denies nothing");
    if matches!(judged.decision, Decision::Patched)
        && let Ok(whole) = serde_json::from_str::<Value>(body)
    {
        let _ = patched(&whole["request"]["object"], &judged);
    }
});
