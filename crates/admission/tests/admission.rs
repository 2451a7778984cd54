//! Golden reviews: what admission answers to requests as an API server sends them.
//!
//! A case of `src/testdata` is three files:
//!
//! - `NAME.review.json`: the body of the webhook call; or `NAME.changes.json`, if it is like that of another case but for some changes (a JSON Patch)
//! - `NAME.policy.yaml`: the ConfigMaps with policies and the PriorityClasses of the namespace's cluster, and what it knows of
//!   StatefulSets, pods, Leases and the namespace itself, and whether the author may create `pods/exec` (a SubjectAccessReview). Without it,
//!   there is nothing of that, or what the other case has. An empty one says that there is nothing all the same
//! - `NAME.expected.json`: the response with its patch decoded, and the reason and changes of the audit line; for a validating webhook
//!   also what it would ask the cluster, and have recorded
//!
//! Cases `eviction-*`, `guard-*` and `policy-*` are calls of the validating webhooks, all others of the mutating one.
//!
//! `UPDATE_GOLDENS=1 cargo test -p guardian-admission --test admission` regenerates the expected files; review the diff.

#![expect(clippy::indexing_slicing, reason = "a missing member of a JSON value reads as null, and a test may fail on it")]

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use base64_simd::STANDARD;
use guardian_admission::{ClusterFacts, Pod, Reason, Review, Settings, StoredObject, Verdict, judge, validate};
use guardian_policy::Approval;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::{Value, json};

datatest_stable::harness! {
    { test = golden, root = "src/testdata", pattern = r"\.(review|changes)\.json$" },
}

/// The time at which every review is judged: 2026-05-28T20:26:40Z.
const NOW: Timestamp = Timestamp::constant(1_780_000_000, 0);

fn golden(path: &Path) -> datatest_stable::Result<()> {
    let case = path.to_str().and_then(|p| p.strip_suffix(".review.json").or_else(|| p.strip_suffix(".changes.json")));
    let case = case.ok_or("a path in UTF-8")?;
    let (review, facts) = read(path)?;
    let file = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let validates = ["eviction-", "guard-", "policy-"].iter().any(|prefix| file.starts_with(prefix));
    let ask = if validates { validated } else { judged };
    let (verdict, response) = ask(&review, &facts)?;

    let mut actual = response.clone();
    actual["patch"] = patch(&response)?;
    actual["reason"] = json!(verdict.reason);
    actual["changes"] = json!(verdict.changes);
    if let Some(question) = verdict.question.as_ref().filter(|_| validates) {
        actual["question"] = json!(format!("{question:?}"));
    }
    if let Some(Approval { namespace, policy, digest, user }) = &verdict.approval {
        actual["approval"] = json!({"namespace": namespace, "policy": policy, "digest": digest, "user": user});
    }
    let actual = pretty(&actual, 0, 0) + "\n";
    let expected_path = format!("{case}.expected.json");
    if std::env::var_os("UPDATE_GOLDENS").is_some() {
        std::fs::write(&expected_path, &actual)?;
    }
    let expected = std::fs::read_to_string(&expected_path)?;
    if actual != expected {
        return Err(format!("{expected_path} is stale (UPDATE_GOLDENS=1 rewrites it); now it is\n{actual}").into());
    }
    if verdict.warnings.iter().any(|w| w.len() > 200) {
        return Err("a warning is longer than 200 bytes".into());
    }
    if validates {
        return holds_of_a_validation(&review, &response, &facts);
    }
    holds(&review, &response, verdict.reason, &facts)
}

/// A request that is like that of another case.
#[derive(Deserialize)]
struct Alike {
    like: String,
    changes: json_patch::Patch,
}

/// Reads the body of the webhook call, and what the webhook knows.
fn read(path: &Path) -> datatest_stable::Result<(Value, ClusterFacts)> {
    let text = std::fs::read_to_string(path)?;
    let known = path.with_extension("").with_extension("policy.yaml");
    if path.to_str().is_some_and(|path| path.ends_with(".review.json")) {
        return Ok((serde_json::from_str(&text)?, facts(&known)?));
    }
    let Alike { like, changes } = serde_json::from_str(&text)?;
    let other = ["review", "changes"].map(|kind| path.with_file_name(format!("{like}.{kind}.json")));
    let other = other.iter().find(|other| other.exists()).ok_or_else(|| format!("there is no case {like}"))?;
    let (mut review, of_the_other) = read(other)?;
    json_patch::patch(&mut review, &changes)?;
    Ok((review, if known.exists() { facts(&known)? } else { of_the_other }))
}

/// Longest line of an expected file, unless a text is longer.
const WIDTH: usize = 120;

/// JSON in which each value is on one line if it fits there, so that a diff shows what it belongs to. `before`: the length of its key.
fn pretty(value: &Value, indent: usize, before: usize) -> String {
    let line = on_one_line(value);
    let is_whole = value.as_object().is_none_or(serde_json::Map::is_empty) && value.as_array().is_none_or(Vec::is_empty);
    if is_whole || indent + before + line.chars().count() <= WIDTH {
        return line;
    }
    let (pad, end) = (" ".repeat(indent + 2), " ".repeat(indent));
    let member = |(key, value): (&String, &Value)| {
        let key = format!("{}: ", json!(key));
        format!("{pad}{key}{}", pretty(value, indent + 2, key.chars().count()))
    };
    match value {
        Value::Object(members) => format!("{{\n{}\n{end}}}", members.iter().map(member).collect::<Vec<_>>().join(",\n")),
        _ => {
            let items = value.as_array().into_iter().flatten().map(|item| format!("{pad}{}", pretty(item, indent + 2, 0)));
            format!("[\n{}\n{end}]", items.collect::<Vec<_>>().join(",\n"))
        }
    }
}

fn on_one_line(value: &Value) -> String {
    match value {
        Value::Object(members) => {
            let members = members.iter().map(|(key, value)| format!("{}: {}", json!(key), on_one_line(value)));
            format!("{{{}}}", members.collect::<Vec<_>>().join(", "))
        }
        Value::Array(items) => format!("[{}]", items.iter().map(on_one_line).collect::<Vec<_>>().join(", ")),
        _ => value.to_string(),
    }
}

/// What is true of every answer of a validating webhook: it has no patch, and a dry run gets the same answer.
fn holds_of_a_validation(review: &Value, response: &Value, facts: &ClusterFacts) -> datatest_stable::Result<()> {
    let mut dry = review.clone();
    dry["request"]["dryRun"] = json!(true);
    assert_eq!(&validated(&dry, facts)?.1, response);
    assert!(response.get("patch").is_none() && response.get("patchType").is_none(), "{response}");
    let message = response["status"]["message"].as_str();
    assert_eq!(message.is_some(), response["allowed"] == json!(false), "a denial says why");
    Ok(())
}

/// What is true of every answer of the mutating webhook.
fn holds(review: &Value, response: &Value, reason: Reason, facts: &ClusterFacts) -> datatest_stable::Result<()> {
    let before = &review["request"]["object"];
    let mut after = before.clone();
    json_patch::patch(&mut after, &serde_json::from_value::<json_patch::Patch>(patch(response)?)?)?;

    // Only the template may change: other fields of a StatefulSet are immutable or not a policy's business.
    for operation in patch(response)?.as_array().into_iter().flatten() {
        let path = operation["path"].as_str().unwrap_or_default();
        assert!(path == "/spec/template" || path.starts_with("/spec/template/"), "{operation}");
    }

    let own = |path: &str| path.contains("guardian") || SCALARS.iter().any(|scalar| path.ends_with(scalar));
    if !matches!(reason, Reason::Restored | Reason::Removed) {
        survives(before, &after, "", &own)?;
    }

    let mut again = review.clone();
    again["request"]["object"] = after.clone();
    let mut create = again.clone();
    create["request"]["operation"] = json!("CREATE");
    create["request"]["oldObject"] = Value::Null;
    let mut update = again.clone();
    update["request"]["operation"] = json!("UPDATE");
    let created = review["request"]["oldObject"].is_null();
    if created {
        update["request"]["oldObject"] = before.clone();
    }
    // What an older policy wrote stays only until the user changes the template. So a StatefulSet that was created without a policy, from a
    // copy with the guardian's parts, cannot be sent back as an update of that copy: the parts would be restored.
    let pinned = matches!(reason, Reason::Restored | Reason::PinnedByRecord | Reason::TemplateUnchanged | Reason::Terminating);
    for (name, repeated, skipped) in
        [("the same", again, false), ("a CREATE", create, pinned), ("an UPDATE", update, created && reason == Reason::Removed)]
    {
        let (_, response) = judged(&repeated, facts)?;
        let silent = response.get("patch").is_none() && response.get("patchType").is_none();
        if !skipped && !silent {
            return Err(format!("its own output, sent back as {name}, is changed: {}", patch(&response)?).into());
        }
    }
    Ok(())
}

/// Fields that both the user and the guardian may write.
const SCALARS: [&str; 6] = [
    "/cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes",
    "/terminationGracePeriodSeconds",
    "/priorityClassName",
    "/lifecycle/preStop",
    "/startupProbe",
    "/topologySpreadConstraints",
];

/// Whether `after` contains all of `before` except the guardian's parts. Items of lists are matched by name.
fn survives(before: &Value, after: &Value, path: &str, own: &impl Fn(&str) -> bool) -> Result<(), String> {
    if own(path) || before == after {
        return Ok(());
    }
    match (before, after) {
        (Value::Object(before), Value::Object(after)) => before
            .iter()
            .try_for_each(|(key, value)| survives(value, after.get(key).unwrap_or(&Value::Null), &format!("{path}/{key}"), own)),
        (Value::Array(before), Value::Array(after)) => before.iter().try_for_each(|item| {
            let name = item["name"].as_str().ok_or(format!("{path}: an item without a name has changed"))?;
            let found = after.iter().find(|other| other["name"] == item["name"]).unwrap_or(&Value::Null);
            survives(item, found, &format!("{path}/{name}"), own)
        }),
        _ => Err(format!("{path}: {before} has become {after}")),
    }
}

type Answer = (Verdict, Value);

fn judged(review: &Value, facts: &ClusterFacts) -> datatest_stable::Result<Answer> {
    let settings = Settings { image: "stateful-guardian/guardian:0.1.0".to_owned() };
    answer(review, |review| judge(review, facts, &settings))
}

fn validated(review: &Value, facts: &ClusterFacts) -> datatest_stable::Result<Answer> {
    answer(review, |review| validate(review, facts, NOW))
}

fn answer(review: &Value, decide: impl FnOnce(&Review<'_>) -> Verdict) -> datatest_stable::Result<Answer> {
    let body = review.to_string();
    let review = Review::parse(&body)?;
    let verdict = decide(&review);
    let response: Value = serde_json::from_slice(&verdict.to_response(&review.uid))?;
    assert_eq!((&response["apiVersion"], &response["kind"]), (&json!("admission.k8s.io/v1"), &json!("AdmissionReview")));
    assert_eq!(response["response"]["uid"].as_str(), Some(review.uid.as_ref()));
    Ok((verdict, response["response"].clone()))
}

fn patch(response: &Value) -> datatest_stable::Result<Value> {
    let Some(patch) = response["patch"].as_str() else { return Ok(json!([])) };
    assert_eq!(response["patchType"], "JSONPatch");
    Ok(serde_json::from_slice(&STANDARD.decode_to_vec(patch)?)?)
}

fn facts(path: &Path) -> datatest_stable::Result<ClusterFacts> {
    let mut facts = ClusterFacts { priority_classes: Some(BTreeSet::new()), ..ClusterFacts::default() };
    let text = if path.exists() { std::fs::read_to_string(path)? } else { String::new() };
    for document in serde_saphyr::from_multiple::<Document>(&text)? {
        let Document { kind, metadata, data, spec, status } = document;
        let Metadata { name, uid, namespace, labels, annotations, deletion_timestamp } = metadata;
        let terminating = deletion_timestamp.is_some();
        let known =
            StoredObject { labels, annotations, terminating, replicas: spec.replicas, guarded: true, ..StoredObject::default() };
        match kind.as_str() {
            "PriorityClass" => drop(facts.priority_classes.get_or_insert_default().insert(name)),
            "StatefulSet" => drop(facts.sets.entry(namespace).or_default().insert(name, known)),
            "Pod" => {
                let pod = Pod {
                    uid,
                    labels: known.labels,
                    terminating,
                    ready: true,
                    set: Some("redis-sts".to_owned()),
                    ..Pod::default()
                };
                facts.pods.entry(namespace).or_default().insert(name, pod);
            }
            "Lease" => facts.waits.extend([(name, spec.acquire_time)]),
            "SubjectAccessReview" => facts.may_exec = Some(status.allowed),
            "Namespace" => drop(facts.namespaces.insert(name, known)),
            "ConfigMap" => {
                let policy = guardian_policy::parse(&name, &data)?;
                facts.policies.entry(namespace).or_default().insert(name, Arc::new(policy));
            }
            other => return Err(format!("{}: a {other} is nothing that admission knows", path.display()).into()),
        }
    }
    Ok(facts)
}

#[derive(Deserialize)]
struct Document {
    kind: String,
    metadata: Metadata,
    #[serde(default)]
    data: BTreeMap<String, String>,
    #[serde(default)]
    spec: Spec,
    #[serde(default)]
    status: Status,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Spec {
    replicas: Option<i64>,
    /// Of a Lease; one without says that there is none.
    acquire_time: Option<Timestamp>,
}

#[derive(Default, Deserialize)]
struct Status {
    allowed: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Metadata {
    name: String,
    #[serde(default = "redis")]
    namespace: String,
    #[serde(default)]
    uid: String,
    #[serde(default)]
    labels: BTreeMap<String, String>,
    #[serde(default)]
    annotations: BTreeMap<String, String>,
    #[serde(default)]
    deletion_timestamp: Option<String>,
}

/// The namespace of all but a few cases.
fn redis() -> String {
    "redis".to_owned()
}
