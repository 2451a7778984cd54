//! The pod templates of the golden files, edited at random positions: the patch applies, the result is complete and stable, and it can
//! be removed again.
//!
//! The input consists of edits, so that every input leads to valid JSON: two bytes select the template and the policy, and each edit
//! takes four.
#![no_main]

use std::sync::LazyLock;

use guardian_admission::{Decision, Reason, ClusterFacts};
use guardian_fuzz::{created, reviews, facts};
use libfuzzer_sys::fuzz_target;
use serde_json::{Value, json};

static SNAPSHOTS: LazyLock<[ClusterFacts; 3]> = LazyLock::new(|| [facts(0), facts(1), facts(2)]);
static SETS: LazyLock<Vec<Value>> = LazyLock::new(sets);

/// The StatefulSets in the golden cases, sorted by case.
fn sets() -> Vec<Value> {
    let objects = reviews().into_values().map(|review| review["request"]["object"].clone());
    objects.filter(|object| object["spec"]["template"].is_object()).collect()
}

fuzz_target!(|data: &[u8]| {
    let [first, second, edits @ ..] = data else { return };
    let mut set = SETS[usize::from(*first) * SETS.len() / 256].clone();
    // Without annotations and labels that might exclude the StatefulSet, so that each edit is rewritten.
    set["metadata"] = json!({"name": "redis"});
    for edit in edits.chunks_exact(4) {
        let mut nodes = count(&set["spec"]["template"]);
        nodes = (usize::from(edit[0]) << 8 | usize::from(edit[1])) % nodes.max(1);
        let material = SETS[usize::from(edit[3]) % SETS.len()]["spec"]["template"]["spec"].clone();
        change(&mut set["spec"]["template"], &mut nodes, edit[2], &material);
    }
    if names_one_twice(&set) {
        return;
    }
    let facts = &SNAPSHOTS[usize::from(*second) % SNAPSHOTS.len()];
    let (verdict, injected) = created(&set, facts);
    match verdict.decision {
        Decision::Patched => {}
        Decision::Allowed => return,
        Decision::Denied { .. } => panic!("denied: {verdict:?}"),
    }
    let (again, _) = created(&injected, facts);
    assert!(again.patch.is_empty(), "its own output is changed: {again:?}");
    if verdict.reason != Reason::Injected {
        return;
    }
    let (removed, without) = created(&injected, &ClusterFacts::default());
    assert_eq!(removed.reason, Reason::Removed);
    let (twice, _) = created(&without, &ClusterFacts::default());
    assert!(twice.patch.is_empty(), "not all of it was taken out: {twice:?}");
    let template = without["spec"]["template"].to_string();
    assert!(!template.contains("/guardian/guardian-hook\",\"joined") && !template.contains("guardian-init\""), "{template}");
});

/// Whether two containers have the same name. What is written into such a StatefulSet cannot be assigned to one of them, and API servers reject it.
fn names_one_twice(set: &Value) -> bool {
    let spec = &set["spec"]["template"]["spec"];
    let lists = ["containers", "initContainers"].into_iter().filter_map(|list| spec[list].as_array());
    let mut names: Vec<String> = lists.flatten().map(|container| container["name"].to_string()).collect();
    let all = names.len();
    names.sort();
    names.dedup();
    names.len() < all
}

/// The number of values, including nested ones.
fn count(value: &Value) -> usize {
    1 + match value {
        Value::Array(items) => items.iter().map(count).sum(),
        Value::Object(members) => members.values().map(count).sum(),
        _ => 0,
    }
}

/// Changes the `n`th value.
fn change(value: &mut Value, n: &mut usize, how: u8, material: &Value) {
    if *n == 0 {
        *n = usize::MAX;
        return edit(value, how, material);
    }
    *n -= 1;
    let inner: Box<dyn Iterator<Item = &mut Value>> = match value {
        Value::Array(items) => Box::new(items.iter_mut()),
        Value::Object(members) => Box::new(members.values_mut()),
        _ => return,
    };
    for value in inner {
        change(value, n, how, material);
        if *n == usize::MAX {
            return;
        }
    }
}

fn edit(value: &mut Value, how: u8, material: &Value) {
    match (how % 16, value) {
        (0, value) => *value = Value::Null,
        (1, value) => *value = json!([]),
        (2, value) => *value = json!({}),
        (3, value) => *value = json!(""),
        (4, value) => *value = json!(u64::MAX),
        (5, value) => *value = json!(-1),
        (6, Value::Array(items)) => items.reverse(),
        (7, Value::Array(items)) => drop(items.pop()),
        (8, Value::Array(items)) => items.extend(items.first().cloned()),
        (9, Value::Object(members)) => {
            let key = members.keys().next().cloned();
            key.into_iter().for_each(|key| drop(members.remove(&key)));
        }
        (10, Value::Object(members)) => drop(members.insert("stateful-guardian.io/injected".to_owned(), json!("{}"))),
        (11, Value::Object(members)) => drop(members.insert("a/~b".to_owned(), json!({"-": [null]}))),
        (12, Value::String(text)) => "guardian".clone_into(text),
        (13, Value::String(text)) => "/guardian".clone_into(text),
        (14, Value::String(text)) => "guardian-init-hook".clone_into(text),
        // Replaces values by those that another StatefulSet has under the same keys.
        (_, Value::Object(members)) => {
            for (key, value) in members.iter_mut() {
                material.get(key).into_iter().for_each(|other| other.clone_into(value));
            }
        }
        _ => {}
    }
}
