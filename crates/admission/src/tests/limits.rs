//! The sidecar of `collect: agent` never makes a pod inadmissible, and neither do the small requests of `guardian-init`.

use std::collections::BTreeMap;

use guardian_objects::{Object, names};
use serde_json::{Value, json};

use super::{ask, body, facts, patched, policy, set};
use crate::{ClusterFacts, Limits, Question, Review, Verdict, foresee};

/// The verdict of a webhook that reads the namespace's limits only if the first verdict asks for them.
pub(super) fn ask_with_limits(body: &str, known: ClusterFacts, image: &str, limits: Limits) -> Verdict {
    let known = ClusterFacts { policies_asked: true, ..known };
    let verdict = ask(body, &known, image);
    if verdict.question != Some(Question::Limits) {
        return verdict;
    }
    ask(body, &ClusterFacts { limits: BTreeMap::from([("redis".to_owned(), limits)]), ..known }, image)
}

#[test]
fn a_changed_template_asks_for_its_policy_and_the_limits_at_once() {
    let known = facts(Some(&policy("collect: agent\nrole: {command: [role]}")));
    let old = set(&json!({"spec": {"containers": [{"name": "redis", "image": "redis:5"}]}})).to_string();
    let body = body("UPDATE", &old.replace("redis:5", "redis:8"), &old);
    assert_eq!(ask(&body, &known, "guardian:1").question, Some(Question::PoliciesAndLimits));
}

#[test]
fn the_question_of_a_new_or_changed_template_is_foreseen_and_other_requests_wait_for_no_read() {
    let known = facts(Some(&policy("hooks: {init: {command: [check]}}")));
    let foreseen = |body: &str, known: &ClusterFacts| foresee(&Review::parse(body).unwrap(), known);
    for (resources, question) in
        [(json!({}), Question::Policies), (json!({"requests": {"cpu": "1"}}), Question::PoliciesAndLimits)]
    {
        let manifest = set(&json!({"spec": container(&resources)}));
        let created = body("CREATE", &manifest.to_string(), "null");
        let stored = patched(&manifest, &ask(&created, &known, "guardian:1"));
        let update = |new: &Value| body("UPDATE", &new.to_string(), &stored.to_string());
        let mut changed = stored.clone();
        changed["spec"]["template"]["spec"]["containers"][0]["image"] = json!("redis:8");
        let verdict = ask(&update(&changed), &known, "guardian:1");
        assert_eq!((foreseen(&update(&changed), &known), &verdict.question), (Some(question.clone()), &Some(question)));
        assert_eq!(foreseen(&update(&changed), &facts(None)), None, "no policy");
        assert_eq!(foreseen(&created, &known), ask(&created, &known, "guardian:1").question);
        for body in [update(&stored), update(&patched(&changed, &verdict))] {
            assert_eq!(foreseen(&body, &known), None, "{body}");
        }
    }
}

/// What the webhook writes for a set of three pods in a namespace with these objects: the sidecar's resources, or the warning that it is left out.
fn sidecar(spec: &Value, objects: &[Value]) -> Result<Value, String> {
    let mut object = set(&json!({"spec": spec}));
    object["spec"]["replicas"] = json!(3);
    let known = facts(Some(&policy("collect: agent\nrole: {command: [role]}")));
    let body = body("CREATE", &object.to_string(), "null");
    let verdict = ask(&body, &known, "guardian:1");
    assert_eq!(verdict.question, Some(Question::Limits), "{verdict:?}");
    let limits = BTreeMap::from([("redis".to_owned(), Limits::read(objects.iter().map(Object::from_json_ref)))]);
    let verdict = ask(&body, &ClusterFacts { limits, ..known }, "guardian:1");
    assert_eq!(verdict.question, None);
    let after = patched(&object, &verdict);
    let inits = after["spec"]["template"]["spec"]["initContainers"].as_array().unwrap();
    let found = inits.iter().find(|container| container["name"] == names::AGENT);
    found.map(|container| container["resources"].clone()).ok_or_else(|| verdict.warnings.join("; "))
}

fn container(resources: &Value) -> Value {
    json!({"containers": [{"name": "redis", "image": "redis:7", "resources": resources}]})
}

fn range(limit: &Value) -> Value {
    json!({"kind": "LimitRange", "spec": {"limits": [limit]}})
}

fn quota(key: &str, hard: &str, used: &str) -> Value {
    json!({"kind": "ResourceQuota", "status": {"hard": {(key): hard}, "used": {(key): used}}})
}

#[test]
fn it_asks_for_as_much_as_a_limit_range_demands_and_for_no_more_than_it_allows() {
    let own = container(&json!({"requests": {"cpu": "1", "memory": "1Gi"}, "limits": {"memory": "1Gi"}}));
    let usual = json!({"requests": {"cpu": "50m", "memory": "64Mi"}, "limits": {"memory": "64Mi"}});
    assert_eq!(sidecar(&own, &[]), Ok(usual.clone()));
    let higher = json!({"requests": {"cpu": "100m", "memory": "128Mi"}, "limits": {"memory": "128Mi"}});
    assert_eq!(sidecar(&own, &[range(&json!({"type": "Container", "min": {"cpu": "100m", "memory": "128Mi"}}))]), Ok(higher));
    let lower = json!({"requests": {"cpu": "20m", "memory": "64Mi"}, "limits": {"memory": "64Mi"}});
    assert_eq!(sidecar(&own, &[range(&json!({"type": "Container", "max": {"cpu": "20m", "memory": "2Gi"}}))]), Ok(lower));
    let of_claims = range(&json!({"type": "PersistentVolumeClaim", "min": {"storage": "1Gi"}}));
    assert_eq!(sidecar(&own, &[of_claims]), Ok(usual));
}

#[test]
fn it_is_left_out_where_it_would_not_fit() {
    let own = container(&json!({"requests": {"memory": "1Gi"}}));
    let of_pods = |max: &str| range(&json!({"type": "Pod", "max": {"memory": max}}));
    assert!(sidecar(&own, &[of_pods("1088Mi")]).is_ok());
    let why = sidecar(&own, &[of_pods("1Gi")]).unwrap_err();
    assert!(why.contains("guardian-agent is not added: with it, the memory requests of a pod exceed"), "{why}");

    for key in ["memory", "requests.memory"] {
        assert!(sidecar(&own, &[quota(key, "4Gi", "3904Mi")]).is_ok(), "192 MiB are left");
        let why = sidecar(&own, &[quota(key, "4Gi", "3905Mi")]).unwrap_err();
        assert!(why.contains("a ResourceQuota does not leave 64Mi of memory requests"), "{why}");
    }
    for (scope, fits) in [("Terminating", true), ("BestEffort", true), ("NotTerminating", false)] {
        let mut full = quota("memory", "4Gi", "4Gi");
        full["spec"] = json!({"scopes": [scope]});
        assert_eq!(sidecar(&own, &[full]).is_ok(), fits, "{scope}");
    }
    assert!(sidecar(&own, &[quota("limits.memory", "1Gi", "1Gi"), quota("pods", "3", "3")]).is_ok(), "it has no limits here");
}

#[test]
fn it_shares_the_resources_that_a_pod_has_as_a_whole() {
    let mut pod = container(&json!({"requests": {"memory": "128Mi"}}));
    pod["resources"] = json!({"requests": {"memory": "128Mi"}});
    assert_eq!(sidecar(&pod, &[]), Ok(json!({})));
    let why = sidecar(&pod, &[range(&json!({"type": "Container", "defaultRequest": {"memory": "64Mi"}}))]).unwrap_err();
    assert!(why.contains("the defaults that a LimitRange gives it"), "{why}");
}

#[test]
fn a_sidecar_that_was_left_out_comes_with_the_first_template_change_after_its_obstacle_is_gone() {
    let known = facts(Some(&policy("collect: agent\nrole: {command: [role]}")));
    let store = |new: &Value, old: &Value, limits: &[Value]| {
        let body = body(if old.is_null() { "CREATE" } else { "UPDATE" }, &new.to_string(), &old.to_string());
        patched(new, &ask_with_limits(&body, known.clone(), "guardian:1", Limits::read(limits.iter().map(Object::from_json_ref))))
    };
    let has_sidecar = |set: &Value| set["spec"]["template"]["spec"]["initContainers"][1]["name"] == names::AGENT;
    // `kubectl apply` and `kubectl rollout restart` keep the guardian's part in the template.
    let changed = |old: &Value, port: u16, host_network: bool| {
        let mut new = old.clone();
        let template = &mut new["spec"]["template"];
        template["spec"]["containers"][0]["ports"] = json!([{"containerPort": port}]);
        template["spec"]["hostNetwork"] = json!(host_network);
        let restarted = &mut template["metadata"]["annotations"]["restarted"];
        *restarted = json!(if restarted.is_null() { "once" } else { "twice" });
        new
    };
    let own = set(&json!({"spec": container(&json!({"requests": {"memory": "16Mi"}}))}));
    for (port, host_network, limits) in [
        (9188, false, vec![]),
        (80, true, vec![]),
        (80, false, vec![quota("memory", "4Gi", "4Gi")]),
        (80, false, vec![range(&json!({"type": "Pod", "max": {"memory": "32Mi"}}))]),
    ] {
        let old = store(&changed(&own, port, host_network), &Value::Null, &limits);
        let case = format!("port {port}, hostNetwork {host_network}, {limits:?}");
        assert!(!has_sidecar(&store(&old, &old, &[])), "without a template change: {case}");
        assert!(!has_sidecar(&store(&changed(&old, port, host_network), &old, &limits)), "with the obstacle: {case}");
        assert!(has_sidecar(&store(&changed(&old, 80, false), &old, &[])), "without the obstacle: {case}");
    }
}

/// As `guardian status` does.
#[test]
fn without_the_limits_of_the_namespace_what_they_have_led_to_is_as_it_should_be() {
    let known = facts(Some(&policy("collect: agent\nrole: {command: [role]}")));
    let more = range(&json!({"type": "Container", "min": {"memory": "128Mi"}}));
    for object in [more, range(&json!({"type": "Pod", "max": {"memory": "1Gi"}}))] {
        let own = set(&json!({"spec": container(&json!({"requests": {"memory": "1Gi"}}))}));
        let limits = BTreeMap::from([("redis".to_owned(), Limits::read([Object::from_json_ref(&object)]))]);
        let verdict = ask(&body("CREATE", &own.to_string(), "null"), &ClusterFacts { limits, ..known.clone() }, "guardian:1");
        let stored = patched(&own, &verdict);
        let mut restarted = stored.clone();
        restarted["spec"]["template"]["metadata"]["annotations"]["restarted"] = json!("now");
        let verdict = ask(&body("UPDATE", &restarted.to_string(), &stored.to_string()), &known, "guardian:1");
        assert!(verdict.patch.is_empty(), "{}", verdict.patch.to_string());
    }
}

/// The StatefulSet as the webhook stores it. `limits` is `None` if it knows nothing about the namespace.
fn stored(object: &Value, old: &Value, limits: Option<Limits>) -> Value {
    let known = facts(Some(&policy("hooks: {rejoin: {command: [rejoin]}}")));
    let limits = limits.into_iter().map(|limits| ("redis".to_owned(), limits)).collect();
    let body = body(if old.is_null() { "CREATE" } else { "UPDATE" }, &object.to_string(), &old.to_string());
    patched(object, &ask(&body, &ClusterFacts { limits, ..known }, "guardian:1"))
}

fn of_init(set: &Value) -> &Value {
    &set["spec"]["template"]["spec"]["initContainers"][0]["resources"]
}

#[test]
fn the_init_container_requests_little_where_that_is_certainly_allowed() {
    let own = json!({"requests": {"cpu": "200m", "memory": "400Mi"}, "limits": {"memory": "1Gi"}});
    let small = json!({"requests": {"cpu": "10m", "memory": "16Mi"}, "limits": {"memory": "1Gi"}});
    let guaranteed = json!({"requests": {"cpu": "1", "memory": "1Gi"}, "limits": {"cpu": "1000m", "memory": "1Gi"}});
    let ratio = range(&json!({"type": "Container", "maxLimitRequestRatio": {"memory": "4"}}));
    for (resources, limits, expected) in [
        (&own, Some(Limits::read([])), &small),
        (&own, Some(Limits::read([Object::from_json_ref(&ratio)])), &own),
        (&own, Some(Limits::default()), &own),
        (&own, None, &own),
        (&guaranteed, Some(Limits::read([])), &guaranteed),
    ] {
        assert_eq!(of_init(&stored(&set(&json!({"spec": container(resources)})), &Value::Null, limits)), expected);
    }
    // `guardian status` knows no LimitRanges, and must not take the small requests for a pending change.
    let old = stored(&set(&json!({"spec": container(&own)})), &Value::Null, Some(Limits::read([])));
    let mut restarted = old.clone();
    restarted["spec"]["template"]["metadata"]["annotations"]["restarted"] = json!("now");
    assert_eq!(stored(&restarted, &old, None), restarted);
}
