//! Invalid policies as files, each with the message that its author gets.
//!
//! `testdata/bad/NAME.yaml` is the key `policy.yaml` of a ConfigMap with some scripts, or a whole ConfigMap (if it has `kind: ConfigMap`)
//! as the validating webhook receives it. `{{repeat 3 x}}` stands for `xxx`. `NAME.expected` is the message. `UPDATE_GOLDENS=1 cargo test
//! -p guardian-admission bad_policies::` regenerates the messages; check that they are still easy to understand.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use guardian_policy::parse;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::{ClusterFacts, Decision, Review, validate};

/// The time of the requests; no message depends on it.
const NOW: Timestamp = Timestamp::UNIX_EPOCH;

/// Longest message that fits on a terminal: ten errors of two lines each.
const MAX_MESSAGE: usize = 2_000;

#[test]
fn each_bad_policy_gets_its_message() {
    let update = std::env::var_os("UPDATE_GOLDENS").is_some();
    let mut stale = Vec::new();
    for input in inputs() {
        let current = format!("{}\n", told(&input));
        let expected = input.with_extension("expected");
        if update {
            std::fs::write(&expected, &current).unwrap();
        }
        let golden = std::fs::read_to_string(&expected).unwrap_or_default();
        if golden != current {
            stale.push(format!("{}\n  expected: {golden}  now:      {current}", input.display()));
        }
    }
    assert!(stale.is_empty(), "UPDATE_GOLDENS=1 rewrites what is stale:\n{}", stale.join("\n"));
}

#[test]
fn each_message_says_where_and_fits_on_a_screen() {
    for input in inputs() {
        let message = told(&input);
        let place = message.strip_prefix("policy.yaml:").and_then(|rest| rest.split_once(": ")).map(|(place, _)| place);
        let of_the_whole = ["the ConfigMap ", "binaryData ", "hooks: "].iter().any(|whole| message.starts_with(whole));
        let line_and_column = place.is_some_and(|p| p.split(':').all(|n| n.parse::<u64>().is_ok_and(|n| n > 0)));
        assert!(of_the_whole || line_and_column, "{}: {message}", input.display());
        assert!(message.len() < MAX_MESSAGE && !message.contains('\n'), "{}: {message}", input.display());
    }
}

#[test]
fn every_file_belongs_to_a_bad_policy_and_no_two_are_the_same() {
    let files: BTreeSet<PathBuf> = std::fs::read_dir(directory()).unwrap().map(|entry| entry.unwrap().path()).collect();
    let inputs = inputs();
    let known: BTreeSet<PathBuf> = inputs.iter().flat_map(|input| [input.clone(), input.with_extension("expected")]).collect();
    let odd: Vec<&PathBuf> = files.symmetric_difference(&known).collect();
    assert!(odd.is_empty(), "each NAME.yaml has its NAME.expected, and there is nothing else: {odd:?}");
    let mut texts: BTreeMap<String, &Path> = BTreeMap::new();
    for input in &inputs {
        let same = texts.insert(read(input), input);
        assert_eq!(same, None, "the same as {}", input.display());
    }
    assert!(inputs.len() >= 100, "{}", inputs.len());
}

fn directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src/tests/bad_policies")
}

fn inputs() -> Vec<PathBuf> {
    let files = std::fs::read_dir(directory()).unwrap().map(|entry| entry.unwrap().path());
    let mut inputs: Vec<PathBuf> = files.filter(|path| path.extension().is_some_and(|e| e == "yaml")).collect();
    inputs.sort();
    inputs
}

fn read(input: &Path) -> String {
    let text = std::fs::read_to_string(input).unwrap();
    let mut parts = text.split("{{repeat ");
    let mut whole = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (repeat, rest) = part.split_once("}}").unwrap();
        let (times, what) = repeat.split_once(' ').unwrap();
        whole.push_str(&what.repeat(times.parse().unwrap()));
        whole.push_str(rest);
    }
    whole
}

/// The message for the author.
fn told(input: &Path) -> String {
    let text = read(input);
    let map = serde_saphyr::from_str::<Value>(&text).ok().filter(|value| value["kind"] == "ConfigMap");
    let message = match map {
        Some(map) => denial(&map),
        None => parse("redis", &data(&text)).err().map(|invalid| invalid.to_string()),
    };
    message.unwrap_or_else(|| panic!("accepted: {}", input.display()))
}

/// The message of the validating webhook.
fn denial(map: &Value) -> Option<String> {
    let kind = json!({"group": "", "version": "v1", "kind": "ConfigMap"});
    let review = json!({
        "apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview",
        "request": {"uid": "u", "kind": kind, "operation": "CREATE", "namespace": "redis", "name": "redis", "object": map},
    });
    let body = review.to_string();
    match validate(&Review::parse(&body).unwrap(), &ClusterFacts::default(), NOW).decision {
        Decision::Denied { code: 422, message } => Some(message),
        _ => None,
    }
}

/// A ConfigMap with the policy, and with scripts that have each fault.
fn data(policy: &str) -> BTreeMap<String, String> {
    let scripts = [
        ("policy.yaml", policy.to_owned()),
        ("rejoin.sh", "#!/bin/sh\nredis-cli ping\n".to_owned()),
        ("plain.sh", "redis-cli ping\n".to_owned()),
        ("windows.sh", "#!/bin/sh\r\nredis-cli ping\r\n".to_owned()),
        ("huge.sh", format!("#!/bin/sh\n{}", "x".repeat(64 * 1024))),
        ("quotes.sh", format!("#!/bin/sh\n{}", "\"".repeat(60 * 1024))),
    ];
    scripts.into_iter().map(|(key, text)| (key.to_owned(), text)).collect()
}
