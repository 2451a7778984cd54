//! A new StatefulSet that names its policy is refused until that policy is in force.

use guardian_objects::names;
use serde_json::json;

use super::{NOW, body, facts, policy, set};
use crate::{Reason, Review, validate};

#[test]
fn a_new_stateful_set_waits_for_the_policy_that_it_names() {
    let in_force = policy("hooks: {preStop: {command: [save]}}");
    let naming = |name: &str| {
        let mut object = set(&json!({"spec": {"containers": [{"name": "redis", "image": "redis:5"}]}}));
        object["metadata"]["annotations"] = json!({names::POLICY: name});
        object.to_string()
    };
    let reason = |request: String| {
        let request = request
            .replace(r#""operation""#, r#""resource":{"group":"apps","version":"v1","resource":"statefulsets"},"operation""#);
        validate(&Review::parse(&request).unwrap(), &facts(Some(&in_force)), NOW).reason
    };
    assert_eq!(reason(body("CREATE", &naming("missing"), "null")), Reason::PolicyNotInForce);
    assert_ne!(reason(body("CREATE", &naming(&in_force.name), "null")), Reason::PolicyNotInForce);
    assert_ne!(reason(body("UPDATE", &naming("missing"), &naming("missing"))), Reason::PolicyNotInForce);
}
