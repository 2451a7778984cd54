//! Input that no API server sends, or that is made to break the webhook: it gets a clear answer and never causes a panic.

use serde_json::{Value, json};

use super::{ask, body, facts, patched, policy, set};
use crate::{Decision, Reason, Review, Verdict};

const TEMPLATE: &str = r#"{"spec":{"containers":[{"name":"redis","image":"redis:5"}]}}"#;

fn create(object: &str) -> Verdict {
    ask(&body("CREATE", object, "null"), &facts(Some(&policy("hooks: {init: {command: [a]}, preStop: {command: [b]}}"))), "g:1")
}

fn with_template(template: &str) -> Verdict {
    create(&format!(r#"{{"metadata":{{"name":"redis"}},"spec":{{"template":{template}}}}}"#))
}

/// Checks that the request is allowed unchanged, with one warning that contains `expected`.
#[track_caller]
fn let_through(verdict: &Verdict, expected: &str) {
    assert_eq!(verdict.decision, Decision::Allowed);
    let [warning] = verdict.warnings.as_slice() else { panic!("{:?}", verdict.warnings) };
    assert!(warning.contains(expected), "{warning}");
    assert!(warning.len() <= 200, "{warning}");
}

#[test]
fn a_template_of_another_shape_goes_through_with_the_path_of_what_is_wrong() {
    let cases = [
        (r#""a text""#, "the pod template cannot be read: expected an object, found a string"),
        ("5", "expected an object, found a number"),
        ("[]", "expected an object, found a list"),
        (r#"{"spec":[1]}"#, "cannot be read: spec: expected an object, found a list"),
        (r#"{"spec":{"containers":"redis"}}"#, "spec.containers: expected a list, found a string"),
        (r#"{"spec":{"containers":["redis"]}}"#, "spec.containers[0]: expected an object, found a string"),
        (r#"{"spec":{"containers":[{"image":"redis"}]}}"#, "spec.containers[0]: the field `name` is missing"),
        (r#"{"spec":{"containers":[{"name":null}]}}"#, "spec.containers[0].name: expected a valid string, found null"),
        (r#"{"spec":{"containers":[{"name":5}]}}"#, "spec.containers[0].name: expected a valid string, found a number"),
        (
            r#"{"spec":{"containers":[{"name":"a","volumeMounts":{}}]}}"#,
            "spec.containers[0].volumeMounts: expected a list, found an object",
        ),
        (r#"{"spec":{"containers":[{"name":"a","lifecycle":{"preStop":[]}}]}}"#, "spec.containers[0].lifecycle.preStop: "),
        (r#"{"spec":{"containers":[{"name":"a"}],"volumes":[[]]}}"#, "spec.volumes[0]"),
        (r#"{"spec":{"containers":[{"name":"a"}],"initContainers":"x"}}"#, "spec.initContainers: "),
        (r#"{"metadata":{"labels":[]},"spec":{"containers":[{"name":"a"}]}}"#, "metadata.labels: "),
        (r#"{"spec":{"containers":[{"name":"a"}],"terminationGracePeriodSeconds":"30"}}"#, "terminationGracePeriodSeconds: "),
        (r#"{"spec":{"containers":[]}}"#, "no container"),
        ("{}", "no container"),
        (r#"{"spec":null}"#, "no container"),
    ];
    for (template, expected) in cases {
        let_through(&with_template(template), expected);
    }
}

#[test]
fn deep_nesting_overflows_no_stack() {
    for (open, close) in [("[", "]"), (r#"{"a":"#, "}")] {
        let deep = format!("{}1{}", open.repeat(10_000), close.repeat(10_000));
        let_through(&with_template(&format!(r#"{{"x":{deep},"spec":{{"containers":[{{"name":"a"}}]}}}}"#)), "recursion limit");
        assert!(Review::parse(&deep).is_err());
    }
}

/// Their tree would take more memory than one review may use.
#[test]
fn objects_with_too_many_values_are_not_parsed() {
    let keys: String = (0..1_000_000).map(|n| format!("\"k{n}\":{n},")).collect();
    let small_objects = format!(r#""x":[{}{{}}],"#, r#"{"":1},"#.repeat(50_000));
    for members in [keys, small_objects] {
        let verdict = with_template(&format!(r#"{{{members}"spec":{{"containers":[{{"name":"a"}}]}}}}"#));
        let_through(&verdict, "MiB of memory; at most 20 MiB are allowed");
    }
}

#[test]
fn punctuation_in_a_string_does_not_count_as_values() {
    for punctuation in ["{", "[", ",", r#"\"{"#, r"\\{"] {
        let script = punctuation.repeat(200_000);
        let verdict = with_template(&format!(r#"{{"spec":{{"containers":[{{"name":"a","args":["{script}"]}}]}}}}"#));
        assert_eq!(verdict.reason, Reason::Injected, "{punctuation}");
    }
}

#[test]
fn a_template_with_twenty_thousand_variables_is_worked_on() {
    let variables = vec![r#"{"name":"A_VARIABLE","value":"of forty bytes"}"#; 20_000].join(",");
    let verdict = with_template(&format!(r#"{{"spec":{{"containers":[{{"name":"a","env":[{variables}]}}]}}}}"#));
    assert_eq!(verdict.reason, Reason::Injected);
}

#[test]
fn a_thousand_containers_are_all_mounted() {
    let containers: Vec<Value> = (0..1000).map(|n| json!({"name": format!("c{n}")})).collect();
    let object = set(&json!({"spec": {"containers": containers}}));
    let after = patched(&object, &create(&object.to_string()));
    let containers = after["spec"]["template"]["spec"]["containers"].as_array().unwrap();
    assert!(containers.iter().all(|c| c["volumeMounts"][0]["name"] == "guardian"));
}

#[test]
fn what_json_does_not_know_is_no_review() {
    for text in ["NaN", "Infinity", "01", "'a'", "\"\u{1}\""] {
        let object = format!(r#"{{"spec":{{"template":{{"spec":{{"containers":[{{"name":"a","x":{text}}}]}}}}}}}}"#);
        assert!(Review::parse(&body("CREATE", &object, "null")).is_err(), "{text}");
    }
}

#[test]
fn an_object_with_what_no_value_can_hold_is_left_as_it_came() {
    for text in [r#""\ud800""#, "1e999"] {
        let_through(&with_template(&format!(r#"{{"spec":{{"containers":[{{"name":"a","x":{text}}}]}}}}"#)), "cannot be read");
    }
}

/// The record, with its digests, does not depend on how the JSON of a template is written.
#[test]
fn the_order_of_members_and_the_spelling_of_values_do_not_matter() {
    let spellings = [
        r#"{"spec":{"containers":[{"env":[{"name":"A","value":"a/\u0001é"}],"image":"i","name":"a","securityContext":{"a":1,"b":[-0.0,1e2]}}]}}"#,
        r#"{ "spec" : {"containers":[ {"name":"\u0061","securityContext":{"b":[-0.0, 100.0],"a":1},
            "image":"\u0069","env":[{"value":"\u0061\/\u0001\u00e9","name":"A"}]}]}}"#,
    ];
    let records = spellings.map(|template| {
        let object: Value = serde_json::from_str(&format!(r#"{{"spec":{{"template":{template}}}}}"#)).unwrap();
        let after = patched(&object, &with_template(template));
        after["spec"]["template"]["metadata"]["annotations"].clone()
    });
    assert_eq!(records[0], records[1]);
    assert!(records[0].to_string().contains("guardian-init-hook"), "{records:?}");
}

#[test]
fn null_is_as_good_as_absent() {
    let nulls = r#"{"metadata":{"labels":null,"annotations":null},"spec":{"initContainers":null,"volumes":null,
        "terminationGracePeriodSeconds":null,"priorityClassName":null,
        "containers":[{"name":"a","volumeMounts":null,"lifecycle":null,"resources":null}]}}"#;
    let metadata = r#"{"name":"redis","labels":null,"annotations":null,"deletionTimestamp":null}"#;
    let object = format!(r#"{{"metadata":{metadata},"spec":{{"template":{nulls}}}}}"#);
    let verdict = create(&object);
    assert_eq!((verdict.reason, verdict.warnings.len()), (Reason::Injected, 0));
    let after = patched(&serde_json::from_str(&object).unwrap(), &verdict);
    assert_eq!(create(&after.to_string()).reason, Reason::AlreadyInjected);
    assert_eq!(create(r#"{"metadata":null,"spec":null}"#).reason, Reason::NotOurs);
}

#[test]
fn an_unreadable_set_goes_through_and_an_unreadable_policy_does_not() {
    let_through(&create("5"), "the StatefulSet cannot be read");
    let_through(&create(r#"{"metadata":{"labels":[]}}"#), "the StatefulSet cannot be read");
    let map = body("CREATE", r#"{"data":{"a":5}}"#, "null").replace("\"apps\"", "\"\"").replace("StatefulSet", "ConfigMap");
    let verdict = crate::validate(&Review::parse(&map).unwrap(), &facts(None), super::NOW);
    assert!(matches!(&verdict.decision, Decision::Denied { code: 422, message } if message.contains("cannot be read")));
}

/// Parser errors quote the value that they did not expect, however long it is.
#[test]
fn a_denial_quotes_no_more_of_an_object_than_a_person_reads() {
    let map = format!(r#"{{"data":"{}"}}"#, "é".repeat(1 << 19));
    let map = body("CREATE", &map, "null").replace("\"apps\"", "\"\"").replace("StatefulSet", "ConfigMap");
    let verdict = crate::validate(&Review::parse(&map).unwrap(), &facts(None), super::NOW);
    let Decision::Denied { message, .. } = &verdict.decision else { panic!("{:?}", verdict.decision) };
    assert!(message.len() <= 4096 && message.contains("cannot be read") && message.ends_with('…'), "{}", message.len());
    assert!(verdict.to_response("u").len() < 5000);
}

#[test]
fn an_update_without_its_old_object_changes_nothing() {
    let verdict =
        ask(&body("UPDATE", &format!(r#"{{"spec":{{"template":{TEMPLATE}}}}}"#), "null"), &facts(Some(&policy(""))), "g:1");
    let_through(&verdict, "does not contain the old object");
}

#[test]
fn what_is_no_review_is_refused_with_the_reason() {
    let review = |kind: &str, version: &str, request: &str| format!(r#"{{"kind":"{kind}","apiVersion":"{version}"{request}}}"#);
    let cases = [
        (String::new(), "EOF"),
        ("nonsense".to_owned(), "line 1 column 2"),
        ("[]".to_owned(), "invalid length 0"),
        ("{}".to_owned(), "missing field `apiVersion`"),
        (review("AdmissionReview", "admission.k8s.io/v1beta1", ""), "admission.k8s.io/v1beta1/AdmissionReview is not supported"),
        (review("Pod", "v1", ""), "v1/Pod is not supported"),
        (review("AdmissionReview", "admission.k8s.io/v1", ""), "no request"),
        (review("AdmissionReview", "admission.k8s.io/v1", r#","request":null"#), "no request"),
        (body("CREATE", "null", "null").replace(r#""uid":"u""#, r#""uid":"""#), "no uid"),
        (body("PATCH", "null", "null"), "unknown operation PATCH"),
        (body("CREATE", "null", "null").replace(r#""uid":"u""#, r#""uid":"u","uid":"v""#), "duplicate field `uid`"),
        (body("CREATE", "null", "null").replace(r#""uid":"u""#, r#""uid":"\ud800""#), "the body is not an AdmissionReview"),
    ];
    for (body, expected) in cases {
        let message = Review::parse(&body).unwrap_err().to_string();
        assert!(message.contains(expected), "{body}: {message}");
    }
}

#[test]
fn other_verbs_and_subresources_are_left_alone() {
    let object = format!(r#"{{"spec":{{"template":{TEMPLATE}}}}}"#);
    let asked = |body: &str| ask(body, &facts(Some(&policy("hooks: {}"))), "g:1").reason;
    for verb in ["DELETE", "CONNECT"] {
        assert_eq!(asked(&body(verb, &object, "null")), Reason::NotOurs);
    }
    let status = body("UPDATE", &object, &object).replace(r#""uid":"u""#, r#""uid":"u","subResource":"status""#);
    assert_eq!(asked(&status), Reason::NotOurs);
}

#[test]
fn long_names_do_not_make_long_warnings() {
    let long = "a".repeat(253);
    let body = body(
        "CREATE",
        &format!(
            r#"{{"metadata":{{"annotations":{{"stateful-guardian.io/policy":"{long}"}}}},"spec":{{"template":{TEMPLATE}}}}}"#
        ),
        "null",
    );
    let_through(&ask(&body, &facts(None), "g:1"), "stateful-guardian.io/policy names a");
}
