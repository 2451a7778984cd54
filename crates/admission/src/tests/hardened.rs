//! An `init` that cannot run in its image keeps no database down.

use std::collections::BTreeMap;

use guardian_hook::protocol::{Installed, SPEC_VARIABLE};
use guardian_test_json::{list, text};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::{ask, body, facts, patched, policy, set};
use crate::{ClusterFacts, Reason, Review, StoredObject, Verdict, validate};

const FULL: &str = "from: postgres\nwith: {primaryService: primary}";
const SHELL: &str = "inject: {shell: 'busybox:1.37-musl'}";

/// The verdict about a new StatefulSet with this image, and what is stored.
fn create(image: &str, policy_text: &str) -> (Verdict, Value) {
    let object =
        set(&json!({"metadata": {"labels": {"app": "db"}}, "spec": {"containers": [{"name": "server", "image": image}]}}));
    let verdict = ask(&body("CREATE", &object.to_string(), "null"), &facts(Some(&policy(policy_text))), "guardian:1");
    let stored = patched(&object, &verdict);
    (verdict, stored)
}

#[test]
fn a_full_policy_is_not_written_into_an_image_in_which_its_init_fails() {
    let (verdict, _) = create("dhi.io/postgres:17", FULL);
    assert!(verdict.reason == Reason::NotApplicable && verdict.patch.is_empty(), "{verdict:?}");
    assert!(verdict.warnings[0].contains("without sed, grep and tar: write `inject: {shell:"), "{verdict:?}");
    assert_eq!(create("dhi.io/postgres:17", &format!("{FULL}\n{SHELL}")).0.reason, Reason::Injected);
    assert_eq!(create("dhi.io/postgres:17-dev", FULL).0.reason, Reason::Injected);
    assert_eq!(create("dhi.io/postgres@sha256:0a", FULL).0.reason, Reason::Injected);
}

#[test]
fn a_guarded_set_moves_to_such_an_image_only_with_a_shell() {
    for (policy_text, is_denied) in [(FULL.to_owned(), true), (format!("{FULL}\n{SHELL}"), false)] {
        let (_, old) = create("postgres:17", FULL);
        let mut new = old.clone();
        new["spec"]["template"]["spec"]["containers"][0]["image"] = json!("dhi.io/postgres:17");
        let namespaces = BTreeMap::from([("redis".to_owned(), StoredObject::default())]);
        let facts = ClusterFacts { namespaces, ..facts(Some(&policy(&policy_text))) };
        let mut review: Value = serde_json::from_str(&body("UPDATE", &new.to_string(), &old.to_string())).unwrap();
        review["request"]["resource"] = json!({"group": "apps", "version": "v1", "resource": "statefulsets"});
        let request = review.to_string();
        let verdict = validate(&Review::parse(&request).unwrap(), &facts, Timestamp::UNIX_EPOCH);
        assert_eq!(verdict.reason == Reason::InitCannotRun, is_denied, "{verdict:?}");
    }
}

#[test]
fn the_runner_may_skip_only_the_built_in_check_of_the_data() {
    let own_init = "from: mongodb-basic\nhooks: {init: {command: [prepare, $GUARDIAN_FOLDER]}}";
    for (image, policy_text, may_skip) in
        [("mongo:8", "from: mongodb-basic", true), ("mongo:8", own_init, false), ("postgres:17", FULL, false)]
    {
        let (_, stored) = create(image, policy_text);
        let variables = list(&stored, "/spec/template/spec/initContainers/0/env");
        let spec = variables.iter().find(|variable| variable["name"] == SPEC_VARIABLE).unwrap();
        assert_eq!(
            Installed::decode(text(spec, "/value").as_bytes()).unwrap().hooks["init"].only_checks,
            may_skip,
            "{policy_text}"
        );
    }
}

#[test]
fn the_webhook_says_which_image_cannot_be_guarded() {
    let (verdict, _) = create("dhi.io/mongodb:8.0", "from: mongodb-basic");
    assert!(verdict.warnings.iter().any(|warning| warning.contains("cannot be guarded")), "{verdict:?}");
}
