//! What belongs to others stays unchanged, and the guardian's part ends up where it belongs, whatever other webhooks do in between.

use guardian_objects::names;
use guardian_policy::Policy;
use guardian_test_json::at_mut;
use serde_json::{Value, json};

use super::{NOW, ask, body, facts, patched, policy, set, settings};
use crate::editor::PatchBuilder;
use crate::{Decision, Reason, Review, Verdict, judge, validate};

const IMAGE: &str = "guardian:1";

/// A policy that writes everything that policies can write.
fn everything() -> Policy {
    policy(
        "container: redis\nreadyAfter: join\nprotect: {priorityClassName: critical, spread: [zone], minReplicas: 9, deletion: deny}\n\
         hooks: {init: {command: [a]}, preStop: {command: [b], timeout: 60s}, rejoin: {command: [c]}, leave: {command: [d]}}\n",
    )
}

fn plain() -> Value {
    json!({"spec": {"containers": [{"name": "redis", "image": "redis:5"}]}})
}

fn create(object: &Value) -> Verdict {
    ask(&body("CREATE", &object.to_string(), "null"), &facts(Some(&everything())), IMAGE)
}

fn update(old: &Value, new: &Value) -> Verdict {
    ask(&body("UPDATE", &new.to_string(), &old.to_string()), &facts(Some(&everything())), IMAGE)
}

/// The StatefulSet as it is stored.
fn stored() -> Value {
    let object = set(&plain());
    patched(&object, &create(&object))
}

fn paths(verdict: &Verdict) -> Vec<String> {
    let patch: Value = serde_json::from_value(json!(verdict.patch)).unwrap();
    patch.as_array().unwrap().iter().map(|operation| operation["path"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn kinds_versions_verbs_and_subresources_that_are_not_ours_are_neither_changed_nor_denied() {
    let facts = facts(Some(&everything()));
    let set = set(&plain()).to_string();
    let of = |group: &str, version: &str, kind: &str, plural: &str, subresource: &str, verb: &str| {
        format!(
            r#"{{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","request":{{"uid":"u","namespace":"redis","name":"redis",
            "kind":{{"group":"{group}","version":"{version}","kind":"{kind}"}},"subResource":"{subresource}",
            "resource":{{"group":"{group}","version":"{version}","resource":"{plural}"}},"operation":"{verb}",
            "object":{set},"oldObject":{set}}}}}"#
        )
    };
    let cases = [
        ("apps", "v1beta1", "StatefulSet", "statefulsets", "", "UPDATE"),
        ("apps", "v1beta2", "StatefulSet", "statefulsets", "", "CREATE"),
        ("example.com", "v1", "StatefulSet", "statefulsets", "", "UPDATE"),
        ("", "v1", "StatefulSet", "statefulsets", "", "CREATE"),
        ("apps", "v1", "Deployment", "deployments", "", "UPDATE"),
        ("apps", "v1", "StatefulSet", "statefulsets", "status", "UPDATE"),
        ("apps", "v1", "StatefulSet", "statefulsets", "another", "UPDATE"),
        ("apps", "v1", "StatefulSet", "statefulsets", "", "CONNECT"),
        ("", "v1", "Pod", "pods", "", "CREATE"),
        ("", "v1", "Pod", "pods", "ephemeralcontainers", "UPDATE"),
        ("", "v1", "Pod", "pods", "exec", "CONNECT"),
        ("policy", "v1", "Eviction", "pods", "eviction", "DELETE"),
        ("autoscaling", "v1", "Scale", "deployments", "scale", "UPDATE"),
        ("autoscaling", "v2", "Scale", "statefulsets", "scale", "UPDATE"),
    ];
    for (group, version, kind, plural, subresource, verb) in cases {
        let body = of(group, version, kind, plural, subresource, verb);
        let review = Review::parse(&body).unwrap();
        for verdict in [judge(&review, &facts, &settings(IMAGE)), validate(&review, &facts, NOW)] {
            let seen = (&verdict.decision, verdict.reason, verdict.warnings.len());
            assert_eq!(seen, (&Decision::Allowed, Reason::NotOurs, 0), "{group}/{version} {kind}/{subresource} {verb}");
        }
    }
}

#[test]
fn missing_parents_are_made_once_and_in_the_same_patch() {
    // The template has no list of init containers: the first one creates it, and the second is appended.
    let verdict = create(&set(&plain()));
    let paths = paths(&verdict);
    assert!(paths.iter().all(|path| !path.contains("/-/")), "{paths:?}");
    let made = |path: &str| paths.iter().filter(|p| *p == path).count();
    for parent in ["/spec/template/metadata", "/spec/template/spec/initContainers", "/spec/template/spec/containers/0/lifecycle"]
    {
        assert_eq!(made(parent), 1, "{parent} in {paths:?}");
    }
    assert_eq!(made("/spec/template/spec/initContainers/-"), 1, "{paths:?}");
    let names: Vec<Value> =
        stored()["spec"]["template"]["spec"]["initContainers"].as_array().unwrap().iter().map(|c| c["name"].clone()).collect();
    assert_eq!(names, ["guardian-init", "guardian-init-hook"]);
}

#[test]
fn keys_that_json_pointers_escape_or_take_for_an_index_are_addressed_rightly() {
    let keys = ["a/b~c", "~1", "~0", "", "-", "0", "é"];
    let mut editor = PatchBuilder::new(&["root"], json!({"map": {"a": {}}, "~/": {}}));
    for key in keys {
        editor.set(&["map"], key, json!(1));
        editor.set(&["~/", key], key, json!([]));
        editor.ensure(&["~/", key], key, (key, json!({"name": key})), None);
    }
    editor.unset(&["map"], "~0", 1);
    let (edited, patch) = editor.finish();
    let mut document = json!({"root": {"map": {"a": {}}, "~/": {}}});
    let patch: json_patch::Patch = serde_json::from_value(json!(patch)).unwrap();
    json_patch::patch(&mut document, &patch).unwrap();
    assert_eq!(document["root"], edited, "what the API server makes of it is what was meant");
    assert_eq!(edited["map"].as_object().unwrap().len(), keys.len());

    let template = json!({"metadata": {"labels": {"-": "a", "0": "b"}, "annotations": {"a/b~c": "1", "": "2", "~1": "3"}},
        "spec": {"containers": [{"name": "redis", "~/": {"-": ["x"]}}]}});
    let object = set(&template);
    let after = patched(&object, &create(&object));
    for map in ["labels", "annotations"] {
        for (key, value) in template["metadata"][map].as_object().unwrap() {
            assert_eq!(&after["spec"]["template"]["metadata"][map][key], value, "{key:?}");
        }
    }
    assert_eq!(after["spec"]["template"]["spec"]["containers"][0]["~/"], json!({"-": ["x"]}));
}

#[test]
fn the_same_review_gets_the_same_bytes_and_its_own_output_gets_none() {
    let facts = facts(Some(&everything()));
    let answer = |object: &Value, dry: bool| {
        let body = body("CREATE", &object.to_string(), "null").replace(r#""uid":"u""#, &format!(r#""uid":"u","dryRun":{dry}"#));
        ask(&body, &facts, IMAGE).to_response("u")
    };
    let object = set(&plain());
    let first = answer(&object, false);
    assert_eq!((&answer(&object, false), &answer(&object, true)), (&first, &first), "a dry run is shown what would be");
    assert!(String::from_utf8(first).unwrap().contains("patchType"));
    let fed_back = String::from_utf8(answer(&stored(), false)).unwrap();
    assert!(!fed_back.contains("patch"), "{fed_back}");
}

#[test]
fn applying_the_same_manifest_again_changes_nothing() {
    let old = stored();
    // Both kinds of apply merge the manifest into the stored object; only the managed fields change.
    let mut new = old.clone();
    new["metadata"]["managedFields"] = json!([{"manager": "another", "operation": "Apply"}]);
    new["metadata"]["annotations"] = json!({"kubectl.kubernetes.io/last-applied-configuration": "{}"});
    let verdict = update(&old, &new);
    assert_eq!((verdict.reason, verdict.patch.is_empty(), verdict.warnings.len()), (Reason::TemplateUnchanged, true, 0));
}

#[test]
fn what_another_webhook_did_between_two_calls_of_one_admission_is_made_good() {
    type Meddle = fn(&mut Value);
    let meddlers: [(&str, Meddle); 5] = [
        ("adds a container in front", |spec| {
            spec["containers"].as_array_mut().unwrap().insert(0, json!({"name": "proxy", "image": "proxy:1"}));
        }),
        ("reorders", |spec| {
            spec["initContainers"].as_array_mut().unwrap().reverse();
            spec["volumes"].as_array_mut().unwrap().insert(0, json!({"name": "certs", "emptyDir": {}}));
        }),
        ("removes our container", |spec| drop(spec["initContainers"].as_array_mut().unwrap().remove(0))),
        ("removes our mount", |spec| spec["containers"][0]["volumeMounts"] = json!([])),
        ("removes our handler", |spec| drop(spec["containers"][0].as_object_mut().unwrap().remove("lifecycle"))),
    ];
    for (what, meddle) in meddlers {
        let mut again = stored();
        meddle(&mut again["spec"]["template"]["spec"]);
        let after = patched(&again, &create(&again));
        let spec = &after["spec"]["template"]["spec"];
        let names = |list: &str| spec[list].as_array().unwrap().iter().map(|i| i["name"].as_str().unwrap()).collect::<Vec<_>>();
        assert_eq!(names("initContainers"), ["guardian-init", "guardian-init-hook"], "{what}");
        for container in spec["containers"].as_array().unwrap() {
            assert_eq!(container["volumeMounts"], json!([{"name": "guardian", "mountPath": "/guardian"}]), "{what}: {container}");
        }
        assert_eq!(names("volumes").iter().filter(|name| **name == "guardian").count(), 1, "{what}");
        let redis = spec["containers"].as_array().unwrap().iter().find(|c| c["name"] == "redis").unwrap();
        assert_eq!(redis["lifecycle"]["preStop"]["exec"]["command"][1], "stop", "{what}");
        assert!(create(&after).patch.is_empty(), "{what}: no third call is needed");
    }
}

#[test]
fn our_volume_joins_those_that_the_cluster_autoscaler_may_evict_and_leaves_them_with_us() {
    let key = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes";
    for (own, expected) in [(None, "guardian"), (Some("cache"), "cache,guardian")] {
        let mut template = plain();
        if let Some(own) = own {
            template["metadata"]["annotations"][key] = json!(own);
        }
        let object = set(&template);
        let after = patched(&object, &create(&object));
        assert_eq!(after["spec"]["template"]["metadata"]["annotations"][key], expected);
        let removed = ask(&body("CREATE", &after.to_string(), "null"), &facts(None), IMAGE);
        let left = &patched(&after, &removed)["spec"]["template"]["metadata"]["annotations"][key];
        assert_eq!(left.as_str(), own);
    }
}

/// The API server defaults the field to 30; the manifest shows whether the user has set it.
#[test]
fn a_grace_period_that_a_manifest_names_stays_although_it_is_the_default() {
    let field = "terminationGracePeriodSeconds";
    let applied = json!({"spec": {"template": {"spec": {field: 30}}}}).to_string();
    let managed = |operation: &str| json!([{"operation": operation, "fieldsV1": {"f:spec": {"f:template": {"f:spec": {(format!("f:{field}")): {}}}}}}]);
    let cases = [
        (json!({"annotations": {"kubectl.kubernetes.io/last-applied-configuration": applied}}), 30),
        (json!({"annotations": {"kubectl.kubernetes.io/last-applied-configuration": "{\"spec\":{}}"}}), 70),
        (json!({"managedFields": managed("Apply")}), 30),
        // A client that creates an object without apply also manages the defaulted fields.
        (json!({"managedFields": managed("Update")}), 70),
    ];
    for (metadata, expected) in cases {
        let mut template = plain();
        template["spec"][field] = json!(30);
        let mut object = set(&template);
        object["metadata"] = metadata;
        let verdict = create(&object);
        assert_eq!(patched(&object, &verdict)["spec"]["template"]["spec"][field], expected, "{}", object["metadata"]);
        assert_eq!(verdict.warnings.iter().any(|warning| warning.contains("keeps your value 30")), expected == 30);
    }
}

/// How long a command of the user's own takes is unknown. A warning that always adds the time allowed for it would never end.
#[test]
fn the_grace_period_that_a_warning_asks_for_can_be_given() {
    let field = "terminationGracePeriodSeconds";
    let asked = |grace: u64, own: &Value| {
        let mut template = plain();
        template["spec"][field] = json!(grace);
        template["spec"]["containers"][0]["lifecycle"] = own.clone();
        let object = set(&template);
        let verdict = create(&object);
        assert_eq!(patched(&object, &verdict)["spec"]["template"]["spec"][field], grace);
        let start =
            format!("{field} keeps your value {grace}: raise it, or a slow hook is killed, because stopping the pod may take ");
        verdict.warnings.iter().find_map(|warning| warning.strip_prefix(&start)?.strip_suffix(" s")?.parse::<u64>().ok())
    };
    // The policy's hook takes 60 s, and the application 10 s.
    let command = json!({"preStop": {"exec": {"command": ["drain"]}}});
    for (own, grace, enough) in [
        (&Value::Null, 40, Some(70)),
        (&Value::Null, 70, None),
        (&json!({"preStop": {"sleep": {"seconds": 50}}}), 119, Some(120)),
        (&command, 40, Some(140)),
        (&command, 70, Some(140)),
        (&command, 120, Some(190)),
        (&command, 140, None),
        (&command, 300, None),
        (&command, 600, None),
    ] {
        assert_eq!(asked(grace, own), enough, "{grace}: {own}");
        assert_eq!(enough.and_then(|enough| asked(enough, own)), None, "{grace}: {own}");
    }
}

/// A manifest that `guardian inject` has printed names the value, and so may one that was copied from the cluster.
#[test]
fn a_grace_period_that_the_guardian_has_written_stays_when_it_is_applied() {
    let applied = |object: &Value| {
        let mut applied = object.clone();
        applied["metadata"]["annotations"] = json!({"kubectl.kubernetes.io/last-applied-configuration": object.to_string()});
        applied
    };
    for own in [Value::Null, json!(30)] {
        let mut template = plain();
        template["spec"]["terminationGracePeriodSeconds"] = own;
        let object = set(&template);
        let written = applied(&patched(&object, &create(&object)));
        assert_eq!(create(&written).reason, Reason::AlreadyInjected);

        let mut changed = written.clone();
        changed["spec"]["template"]["spec"]["containers"][0]["image"] = json!("redis:6");
        let changed = applied(&changed);
        let after = patched(&changed, &update(&written, &changed));
        assert_eq!(after["spec"]["template"]["spec"]["terminationGracePeriodSeconds"], 70);
    }
}

#[test]
fn an_opt_out_counts_as_its_author_plainly_means_it_and_one_without_effect_is_named() {
    let with = |pointer: &str, value: &str| {
        let mut object = set(&plain());
        object["metadata"] = json!({"name": "redis", "labels": {}, "annotations": {}});
        object["spec"]["template"]["metadata"] = json!({"labels": {}, "annotations": {}});
        at_mut(&mut object, pointer).unwrap()[names::INJECT] = json!(value);
        create(&object)
    };
    for value in ["false", "False", "no", "OFF"] {
        let verdict = with("/metadata/annotations", value);
        assert_eq!((verdict.reason, verdict.warnings.len()), (Reason::NoPolicy, 0), "{value}");
    }
    for (pointer, value, words) in [
        ("/metadata/annotations", "flase", "write \"false\""),
        ("/metadata/labels", "false", "no effect as a label:"),
        ("/spec/template/metadata/annotations", "false", "no effect as an annotation of the pod template:"),
        ("/spec/template/metadata/labels", "no", "no effect as a label of the pod template:"),
    ] {
        let verdict = with(pointer, value);
        assert_eq!(verdict.reason, Reason::Injected, "{pointer}");
        assert!(verdict.warnings.iter().any(|warning| warning.contains(words) && warning.len() <= 200), "{:?}", verdict.warnings);
    }
    let meant = with("/metadata/annotations", "true");
    assert!(!meant.warnings.iter().any(|warning| warning.contains(names::INJECT)), "{:?}", meant.warnings);
}

#[test]
fn pods_of_windows_nodes_get_nothing_that_runs_on_linux_alone() {
    let options = json!({"windowsOptions": {"runAsUserName": "ContainerUser"}});
    let on = |terms: Value| json!({"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}}});
    let one_of = |key: &str, values: &[&str]| json!({"key": key, "operator": "In", "values": values});
    let os = "kubernetes.io/os";
    let (windows, linux) = (one_of(os, &["windows"]), one_of(os, &["linux"]));
    let arch = one_of("kubernetes.io/arch", &["amd64"]);
    let container = |context: &Value| json!({"containers": [{"name": "redis"}, {"name": "log", "securityContext": context}]});
    for (spec, is_windows) in [
        (json!({"os": {"name": "windows"}}), true),
        (json!({"nodeSelector": {(os): "windows"}}), true),
        (json!({"nodeSelector": {"beta.kubernetes.io/os": "windows"}}), true),
        (json!({"securityContext": options}), true),
        (container(&options), true),
        (on(json!([{"matchExpressions": [arch, windows]}])), true),
        (on(json!([{"matchExpressions": [one_of("beta.kubernetes.io/os", &["windows"])]}])), true),
        (on(json!([{"matchExpressions": [windows]}, {"matchExpressions": [windows, arch]}])), true),
        (json!({"os": {"name": "linux"}, "nodeSelector": {(os): "linux"}}), false),
        (json!({"securityContext": {"windowsOptions": {}}}), false),
        (container(&json!({"windowsOptions": {}})), false),
        // Any of the terms is enough, and any of the values.
        (on(json!([{"matchExpressions": [windows]}, {"matchExpressions": [linux]}])), false),
        (on(json!([{"matchExpressions": [windows]}, {"matchFields": []}])), false),
        (on(json!([{"matchExpressions": [one_of(os, &["windows", "linux"])]}])), false),
        (on(json!([{"matchExpressions": [{"key": os, "operator": "NotIn", "values": ["windows"]}]}])), false),
        (on(json!([{"matchExpressions": [one_of("team", &["windows"])]}])), false),
        (on(json!([])), false),
    ] {
        let mut template = plain();
        template["spec"].as_object_mut().unwrap().extend(spec.as_object().unwrap().clone());
        let verdict = create(&set(&template));
        let expected = if is_windows { Reason::NotApplicable } else { Reason::Injected };
        assert_eq!((verdict.reason, verdict.patch.is_empty()), (expected, is_windows), "{spec}");
        assert_eq!(verdict.warnings.iter().any(|warning| warning.contains("Windows")), is_windows, "{spec}");
    }
}

#[test]
fn whoever_takes_our_parts_out_of_a_set_that_opted_out_is_told_what_does_it() {
    let mut out = stored();
    out["metadata"]["annotations"] = json!({(names::INJECT): "false"});
    let mut edited = out.clone();
    edited["spec"]["template"]["spec"].as_object_mut().unwrap().remove("initContainers");
    let verdict = update(&out, &edited);
    assert_eq!(verdict.reason, Reason::Restored, "no pod restarts before the user changes their own part");
    assert!(verdict.warnings.iter().any(|warning| warning.contains("kubectl rollout restart")), "{:?}", verdict.warnings);
}

#[test]
fn fields_of_a_newer_kubernetes_and_native_sidecars_stay_byte_for_byte() {
    let unknown = r#"{"a/b":[1,null,{"~":""}],"number":1.0e2,"big":123456789012345678901234567890,"dup":1,"dup":2,"text":"\u00e9\ud83d\ude00"}"#;
    let sidecar = r#"{"name":"proxy","image":"proxy:1","restartPolicy":"Always","startupProbe":{"tcpSocket":{"port":1}}}"#;
    let template = format!(
        r#"{{"future":{unknown},"spec":{{"future":{unknown},"initContainers":[{sidecar}],"ephemeralContainers":[{{"name":"debug"}}],
        "containers":[{{"name":"redis","future":{unknown}}}]}}}}"#
    );
    let object =
        format!(r#"{{"future":{unknown},"metadata":{{"name":"redis"}},"spec":{{"future":{unknown},"template":{template}}}}}"#);
    let verdict = ask(&body("CREATE", &object, "null"), &facts(Some(&everything())), IMAGE);
    assert_eq!(verdict.reason, Reason::Injected);
    // A patch operation changes only what it names, so none of this may appear in a path or a value.
    for operation in serde_json::from_value::<Vec<Value>>(json!(verdict.patch)).unwrap() {
        let path = operation["path"].as_str().unwrap();
        assert!(!path.contains("future") && !path.contains("phemeral"), "{operation}");
        assert!(!operation.to_string().contains("proxy"), "{operation}");
        assert_ne!((path, operation["op"].as_str()), ("/spec/template/spec/initContainers", Some("replace")));
    }
}

#[test]
fn two_handlers_or_two_probes_never_come_of_two_owners() {
    let own = |c: &mut Value| {
        c["lifecycle"] = json!({"preStop": {"httpGet": {"port": 1}}});
        c["startupProbe"] = json!({"grpc": {"port": 1}, "failureThreshold": 3});
    };
    let mut template = plain();
    own(&mut template["spec"]["containers"][0]);
    let object = set(&template);
    let verdict = create(&object);
    assert_eq!(verdict.warnings.len(), 2, "each field that is kept is named: {:?}", verdict.warnings);
    let container = |object: &Value| object["spec"]["template"]["spec"]["containers"][0].clone();
    let kept = container(&patched(&object, &verdict));
    assert_eq!(
        (&kept["lifecycle"], &kept["startupProbe"]),
        (&container(&object)["lifecycle"], &container(&object)["startupProbe"])
    );

    // A merge of a later manifest into the stored object leaves the user's handlers next to the guardian's.
    let mut merged = stored();
    let fields = &mut merged["spec"]["template"]["spec"]["containers"][0];
    fields["lifecycle"]["preStop"]["httpGet"] = json!({"port": 1});
    fields["startupProbe"]["grpc"] = json!({"port": 1});
    let after = container(&patched(&merged, &update(&stored(), &merged)));
    assert_eq!(after["lifecycle"]["preStop"], json!({"httpGet": {"port": 1}}));
    assert_eq!(after["startupProbe"], json!({"grpc": {"port": 1}}));
}

#[test]
fn a_container_name_that_the_api_server_will_refuse_is_written_once_too() {
    for name in ["/guardian", "", "a/lifecycle/preStop", "~1"] {
        let mut template = plain();
        template["spec"]["containers"][0]["name"] = json!(name);
        let anywhere = policy("readyAfter: join\nhooks: {preStop: {command: [b]}, rejoin: {command: [c]}}\n");
        let ask = |object: &Value| ask(&body("CREATE", &object.to_string(), "null"), &facts(Some(&anywhere)), IMAGE);
        let object = set(&template);
        let after = patched(&object, &ask(&object));
        assert!(ask(&after).patch.is_empty(), "{name:?}");
    }
}

/// As in a manifest that was exported and cleaned of annotations. Without the record, the guardian's parts are known by their names.
#[test]
fn parts_without_their_record_are_replaced_and_not_added_again() {
    let mut object = stored();
    object["spec"]["template"]["metadata"]["annotations"] = json!({});
    let containers = object["spec"]["template"]["spec"]["initContainers"].as_array_mut().unwrap();
    containers.swap(0, 1);
    containers.push(json!({"name": "own", "image": "redis:5"}));
    let verdict = create(&object);
    assert_eq!(verdict.reason, Reason::Injected, "{:?}", verdict.warnings);
    let after = patched(&object, &verdict);
    let names: Vec<&str> = after["spec"]["template"]["spec"]["initContainers"]
        .as_array()
        .unwrap()
        .iter()
        .filter_map(|c| c["name"].as_str())
        .collect();
    assert_eq!(names, ["guardian-init", "guardian-init-hook", "own"]);
}

#[test]
fn a_warning_about_a_field_that_stays_is_repeated_each_time() {
    let mut object = set(&plain());
    object["spec"]["template"]["spec"]["priorityClassName"] = json!("mine");
    let (first, again) = (create(&object), create(&patched(&object, &create(&object))));
    assert_eq!((again.reason, &again.warnings), (Reason::AlreadyInjected, &first.warnings));
    assert!(first.warnings.iter().any(|warning| warning.contains("priorityClassName keeps your value mine")), "{first:?}");
}

#[test]
fn the_outermost_object_stays_even_if_it_is_emptied() {
    let mut editor = PatchBuilder::new(&[], json!({"metadata": {"annotations": {"a": "b"}}}));
    editor.unset(&["metadata", "annotations"], "a", 1);
    let (edited, patch) = editor.finish();
    assert_eq!(edited.to_string(), r#"{"metadata":{}}"#);
    assert!(patch.to_string().ends_with(r#"{"op":"remove","path":"/metadata/annotations"}]"#), "{}", patch.to_string());
}

/// `kubectl apply`, server-side apply and Helm merge a probe into the stored one field by field.
#[test]
fn a_startup_probe_that_is_merged_into_ours_keeps_none_of_our_times() {
    let after = |fields: Value| {
        let mut merged = stored();
        let probe = &mut merged["spec"]["template"]["spec"]["containers"][0]["startupProbe"];
        probe.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        patched(&merged, &update(&stored(), &merged))["spec"]["template"]["spec"]["containers"][0]["startupProbe"].clone()
    };
    let taken = after(json!({"exec": {"command": ["redis-cli", "ping"]}}));
    assert_eq!(taken["exec"]["command"][0], "redis-cli");
    for time in ["failureThreshold", "periodSeconds", "timeoutSeconds"] {
        assert!(taken[time].is_null(), "the API server's default applies: {taken}");
    }
    assert_eq!(after(json!({"failureThreshold": 5}))["exec"]["command"][1], "joined", "no probe without a handler");
}

/// If the API server set another one, the next apply of the same manifest would restart all pods.
#[test]
fn a_period_that_the_manifest_states_stays_although_it_is_that_of_our_startup_probe() {
    let probe = json!({"exec": {"command": ["redis-cli", "ping"]}, "periodSeconds": 1, "failureThreshold": 60});
    let manifest = json!({"spec": {"template": {"spec": {"containers": [{"name": "redis", "startupProbe": probe}]}}}});
    let mut merged = stored();
    merged["metadata"]["annotations"] = json!({"kubectl.kubernetes.io/last-applied-configuration": manifest.to_string()});
    let there = merged["spec"]["template"]["spec"]["containers"][0]["startupProbe"].as_object_mut().unwrap();
    there.extend(probe.as_object().unwrap().clone());
    let after = patched(&merged, &update(&stored(), &merged));
    assert_eq!(after["spec"]["template"]["spec"]["containers"][0]["startupProbe"]["periodSeconds"], 1);
}

#[test]
fn a_startup_probe_that_the_policy_overrides_restarts_no_pod_when_it_is_applied_again() {
    let known = facts(Some(&policy("readyAfter: join\nprotect: {override: true}\nhooks: {rejoin: {command: [a]}}")));
    for handler in [json!({"tcpSocket": {"port": 1}}), json!({"exec": {"command": ["up"]}})] {
        let state = |object: &mut Value| {
            let probe = object["spec"]["template"]["spec"]["containers"][0]["startupProbe"].as_object_mut().unwrap();
            probe.extend(handler.as_object().unwrap().clone());
            probe.insert("failureThreshold".to_owned(), json!(30));
        };
        let mut object = set(&plain());
        let defaults = json!({"periodSeconds": 10, "successThreshold": 1, "timeoutSeconds": 1});
        object["spec"]["template"]["spec"]["containers"][0]["startupProbe"] = defaults;
        state(&mut object);
        let old = patched(&object, &ask(&body("CREATE", &object.to_string(), "null"), &known, IMAGE));
        let mut new = old.clone();
        state(&mut new);
        let verdict = ask(&body("UPDATE", &new.to_string(), &old.to_string()), &known, IMAGE);
        assert_eq!(patched(&new, &verdict)["spec"]["template"], old["spec"]["template"], "{handler}");
    }
}

#[test]
fn a_slow_start_has_the_time_that_its_own_startup_probe_allows() {
    let known = facts(Some(&policy("readyAfter: join\nprotect: {override: true}\nhooks: {rejoin: {command: [a]}}")));
    let after = |handler: Value| {
        let mut object = set(&plain());
        let container = &mut object["spec"]["template"]["spec"]["containers"][0];
        container["livenessProbe"] = json!({"tcpSocket": {"port": 1}});
        container["startupProbe"] = handler;
        container["startupProbe"]["failureThreshold"] = json!(180);
        let verdict = ask(&body("CREATE", &object.to_string(), "null"), &known, IMAGE);
        let written = patched(&object, &verdict);
        let mut bare = written.clone();
        bare["spec"]["template"]["metadata"]["annotations"] = json!({});
        let again = patched(&bare, &ask(&body("CREATE", &bare.to_string(), "null"), &known, IMAGE));
        let probe = |object: &Value| object["spec"]["template"]["spec"]["containers"][0]["startupProbe"].clone();
        (probe(&written), probe(&again), verdict.warnings.join("\n"))
    };
    let (written, again, warnings) = after(json!({"exec": {"command": ["up", "--", "now"]}, "timeoutSeconds": 5}));
    let command = [names::RUNNER, "joined", "--within", "60s", "--", "up", "--", "now"];
    let expected = json!({
        "exec": {"command": command}, "failureThreshold": 180, "periodSeconds": 10, "successThreshold": 1, "timeoutSeconds": 75,
    });
    assert_eq!((&written, &again), (&expected, &expected), "also if the record of the user's own is lost");
    assert!(!warnings.contains("startupProbe"), "{warnings}");

    let (written, _, warnings) = after(json!({"httpGet": {"port": 1}}));
    assert_eq!(written["exec"]["command"], json!([names::RUNNER, "joined", "--within", "1800s"]), "only the kubelet can run it");
    assert!(warnings.contains("startupProbe") && warnings.contains("livenessProbe"), "{warnings}");
}

/// `kubectl set image statefulset redis '*=redis:8'` changes all init containers, too.
#[test]
fn an_image_for_all_containers_does_not_replace_the_one_with_the_runner() {
    let known = facts(Some(&policy("hooks: {preStop: {command: [b]}}")));
    let object = set(&plain());
    let old = patched(&object, &ask(&body("CREATE", &object.to_string(), "null"), &known, IMAGE));
    let mut new = old.clone();
    for list in ["initContainers", "containers"] {
        new["spec"]["template"]["spec"][list][0]["image"] = json!("redis:8");
    }
    let after = patched(&new, &ask(&body("UPDATE", &new.to_string(), &old.to_string()), &known, IMAGE));
    let image = |list: &str| after["spec"]["template"]["spec"][list][0]["image"].clone();
    assert_eq!((image("initContainers"), image("containers")), (json!(IMAGE), json!("redis:8")));
}
