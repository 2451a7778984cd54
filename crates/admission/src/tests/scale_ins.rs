//! A scale-in waits until members have left, if the policy has a `leave` hook, whichever way the number of replicas is changed.

use std::collections::BTreeMap;

use guardian_objects::names;
use serde_json::{Value, json};

use super::{ask, facts, patched, policy};
use crate::{ClusterFacts, Decision, Question, Reason, StoredObject, Verdict};

const CONTROLLER: &str = "system:serviceaccount:guardian:guardian-controller";

/// A snapshot in which nothing is left to ask.
fn known(rest: &str) -> ClusterFacts {
    let set = StoredObject { guarded: true, ..StoredObject::default() };
    let sets = BTreeMap::from([("redis".to_owned(), BTreeMap::from([("sts".to_owned(), set)]))]);
    let namespaces = BTreeMap::from([("redis".to_owned(), StoredObject::default())]);
    ClusterFacts { sets, namespaces, ..facts(Some(&policy(rest))) }
}

const LEAVE: &str = "hooks: {leave: {command: [leave]}}\nprotect: {minReplicas: 2}";

fn object(kind: &str, replicas: i64) -> Value {
    let metadata = json!({"name": "sts", "uid": "set-uid"});
    let template = json!({"metadata": {"annotations": {(names::INJECTED): "{}"}}, "spec": {"containers": []}});
    match kind {
        "Scale" => json!({"metadata": metadata, "spec": {"replicas": replicas}}),
        _ => json!({"metadata": metadata, "spec": {"replicas": replicas, "template": template}}),
    }
}

fn updated(kind: &str, user: &str, change: (&Value, &Value), known: &ClusterFacts) -> Verdict {
    updated_with(&json!({}), kind, user, change, known)
}

fn updated_with(options: &Value, kind: &str, user: &str, (old, new): (&Value, &Value), known: &ClusterFacts) -> Verdict {
    let (group, version) = if kind == "Scale" { ("autoscaling", "v1") } else { ("apps", "v1") };
    let subresource = if kind == "Scale" { "scale" } else { "" };
    let body = json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {
        "uid": "u", "namespace": "redis", "name": "sts", "operation": "UPDATE", "object": new, "oldObject": old, "subResource": subresource,
        "kind": {"group": group, "version": version, "kind": kind},
        "resource": {"group": "apps", "version": "v1", "resource": "statefulsets"}, "userInfo": {"username": user},
        "options": options,
    }});
    ask(&body.to_string(), known, "guardian:1")
}

#[test]
fn the_replicas_stay_and_the_requested_number_is_recorded_whichever_way_it_is_lowered() {
    // From, to, and what is recorded: nothing, that an earlier request is taken back, or the number.
    let cases = [
        (5, 3, Some(Some(3))),
        (5, 4, Some(Some(4))),
        (5, 6, Some(None)),
        (5, 0, Some(None)),
        (5, 1, None), // fewer than `minReplicas`: the guard denies it
    ];
    for kind in ["Scale", "StatefulSet"] {
        for (from, to, expected) in cases {
            let (old, new) = (object(kind, from), object(kind, to));
            let verdict = updated(kind, "ann", (&old, &new), &known(LEAVE));
            assert_eq!(verdict.scale_in.as_ref().map(|asked| asked.replicas), expected, "{kind}: {from} -> {to}");
            let stays = matches!(expected, Some(Some(_)));
            assert_eq!(patched(&new, &verdict), if stays { old } else { new }, "{kind}: {from} -> {to}");
            assert_eq!((verdict.decision == Decision::Patched, verdict.warnings.len()), (stays, usize::from(stays)));
            if let Some(asked) = verdict.scale_in {
                assert_eq!((asked.set.as_str(), asked.set_uid.as_str()), ("redis/sts", "set-uid"));
            }
        }
    }
}

#[test]
fn nothing_waits_without_the_hook_on_hold_or_where_no_hook_can_run() {
    fn set(known: &mut ClusterFacts) -> &mut StoredObject {
        known.sets.get_mut("redis").unwrap().get_mut("sts").unwrap()
    }
    fn namespace(known: &mut ClusterFacts) -> &mut StoredObject {
        known.namespaces.get_mut("redis").unwrap()
    }
    let held = |annotations: &[&str]| annotations.iter().map(|key| ((*key).to_owned(), "repair".to_owned())).collect();
    let change = |of: fn(&mut ClusterFacts) -> &mut StoredObject, to: StoredObject| {
        let mut known = known(LEAVE);
        *of(&mut known) = to;
        known
    };
    let cases = [
        ("no hook", known("hooks: {rejoin: {command: [a]}}")),
        ("not guarded", change(set, StoredObject::default())),
        ("on hold", change(set, StoredObject { guarded: true, annotations: held(&[names::HOLD]), ..StoredObject::default() })),
        ("namespace on hold", change(namespace, StoredObject { annotations: held(&[names::HOLD]), ..StoredObject::default() })),
        ("namespace deleted", change(namespace, StoredObject { terminating: true, ..StoredObject::default() })),
    ];
    for (what, known) in cases {
        let verdict = updated("Scale", "ann", (&object("Scale", 5), &object("Scale", 3)), &known);
        let recorded = verdict.scale_in.and_then(|asked| asked.replicas);
        assert!(verdict.patch.is_empty() && recorded.is_none() && verdict.question.is_none(), "{what}");
    }
}

#[test]
fn each_hook_delays_its_own_kind_of_request() {
    let cases = [("leave", 3, true), ("leave", 0, false), ("shutdown", 3, false), ("shutdown", 0, true)];
    for kind in ["Scale", "StatefulSet"] {
        for (hook, to, stays) in cases {
            let known = known(&format!("hooks: {{{hook}: {{command: [a]}}}}"));
            let (old, new) = (object(kind, 5), object(kind, to));
            let mut verdict = updated(kind, "ann", (&old, &new), &known);
            assert_eq!(patched(&new, &verdict), if stays { old } else { new.clone() }, "{kind}, {hook}: to {to}");
            let asked = verdict.scale_in.take().unwrap();
            assert_eq!(asked.replicas, stays.then_some(to), "what is done at once takes back what was asked before");
            if hook == "shutdown" && stays {
                assert!(verdict.warnings[0].ends_with("until its shutdown hook has succeeded; see `guardian status`"));
                assert_eq!(verdict.reason, Reason::ShutsDown);
                let verdict = verdict.scaled_in_at_once(asked);
                assert_eq!(patched(&new, &verdict), new);
                assert!(verdict.warnings[0].ends_with("so the shutdown hook does not run"), "{:?}", verdict.warnings);
            }
        }
    }
}

#[test]
fn what_is_not_known_is_asked() {
    let change = (&object("Scale", 5), &object("Scale", 3));
    let mut known = known(LEAVE);
    known.namespaces.clear();
    assert_eq!(updated("Scale", "ann", change, &known).question, Some(Question::Namespace));
    known.sets.clear();
    assert_eq!(updated("Scale", "ann", change, &known).question, Some(Question::Set("sts".to_owned())));
}

/// An update of something else contains the present number of replicas too.
#[test]
fn the_present_number_takes_a_request_back_if_somebody_asks_for_it() {
    let scaled = updated("Scale", "ann", (&object("Scale", 5), &object("Scale", 5)), &known(LEAVE));
    assert!(scaled.scale_in.is_some_and(|asked| asked.replicas.is_none()));
    let old = object("StatefulSet", 5);
    let edited = updated("StatefulSet", "ann", (&old, &old), &known(LEAVE));
    assert!(edited.scale_in.is_none());
    for (replicas, takes_back) in [(5, true), (3, false)] {
        let mut new = old.clone();
        let manifest = json!({"spec": {"replicas": replicas}}).to_string();
        new["metadata"]["annotations"] = json!({"kubectl.kubernetes.io/last-applied-configuration": manifest});
        let applied = updated("StatefulSet", "ann", (&old, &new), &known(LEAVE));
        assert_eq!(applied.scale_in.is_some(), takes_back, "{replicas}");
    }
}

/// Tools for GitOps do so every few minutes, and nothing in the object changes.
#[test]
fn a_server_side_apply_of_the_present_number_takes_a_request_back() {
    let managed =
        |operation: &str, field: &str| json!({"manager": "flux", "operation": operation, "fieldsV1": {"f:spec": {field: {}}}});
    let cases = [
        (json!({"fieldManager": "flux"}), managed("Apply", "f:replicas"), true),
        (json!({"fieldManager": "flux"}), managed("Apply", "f:template"), false),
        (json!({"fieldManager": "flux"}), managed("Update", "f:replicas"), false),
        (json!({"fieldManager": "kubectl-edit"}), managed("Apply", "f:replicas"), false),
        (json!({}), managed("Apply", "f:replicas"), false),
    ];
    for (options, managed, takes_back) in cases {
        let mut set = object("StatefulSet", 5);
        set["metadata"]["managedFields"] = json!([managed]);
        let applied = updated_with(&options, "StatefulSet", "ann", (&set, &set), &known(LEAVE));
        assert_eq!(applied.scale_in.map(|asked| asked.replicas), takes_back.then_some(None), "{options} {managed}");
    }
}

#[test]
fn the_controller_lowers_the_number_and_its_field_stays_with_its_managers() {
    let (mut old, mut new) = (object("Scale", 5), object("Scale", 4));
    old["metadata"]["managedFields"] = json!([{"manager": "helm"}]);
    new["metadata"]["managedFields"] = json!([{"manager": "guardian"}]);
    let verdict = updated("Scale", CONTROLLER, (&old, &new), &known(LEAVE));
    let after = patched(&new, &verdict);
    assert_eq!((&after["spec"]["replicas"], &after["metadata"]), (&json!(4), &old["metadata"]));
    assert!(verdict.scale_in.is_none() && verdict.warnings.is_empty());
}

#[test]
fn a_request_that_cannot_be_recorded_is_let_through_with_all_else_that_it_needs() {
    let (old, new) = (object("Scale", 5), object("Scale", 3));
    let mut verdict = updated("Scale", "ann", (&old, &new), &known(LEAVE));
    assert_eq!(verdict.reason, Reason::MembersLeave);
    let asked = verdict.scale_in.take().unwrap();
    let verdict = verdict.scaled_in_at_once(asked);
    assert_eq!((patched(&new, &verdict), &verdict.decision), (new, &Decision::Allowed));
    assert!(verdict.warnings[0].starts_with("scaled in to 3 at once"), "{:?}", verdict.warnings);
}

/// The API server validates an update after this webhook.
#[test]
fn nobody_leaves_for_an_update_that_the_api_server_will_refuse() {
    let (old, mut new) = (object("StatefulSet", 5), object("StatefulSet", 3));
    new["spec"]["volumeClaimTemplates"] = json!([{"metadata": {"name": "data"}}]);
    let verdict = updated("StatefulSet", "ann", (&old, &new), &known(LEAVE));
    assert_eq!((patched(&new, &verdict)["spec"]["replicas"].clone(), verdict.scale_in.is_none()), (json!(5), true));
}

/// It may also refuse what is wrong with the template. Only a later generation shows that it has not.
#[test]
fn a_request_that_changes_the_template_too_may_still_be_refused() {
    let known = known(LEAVE);
    let mut new = object("StatefulSet", 5);
    new["spec"]["template"] = json!({"metadata": {}, "spec": {"containers": [{"name": "redis", "image": "redis:5"}]}});
    // As it is stored. An apply, an edit or Helm merges into that.
    let mut old = patched(&new, &ask(&super::body("CREATE", &new.to_string(), "null"), &known, "guardian:1"));
    old["metadata"]["generation"] = json!(7);
    for (image, expected) in [("redis:8", true), ("redis:5", false)] {
        let mut new = old.clone();
        new["spec"]["replicas"] = json!(3);
        new["spec"]["template"]["spec"]["containers"][0]["image"] = json!(image);
        let asked = updated("StatefulSet", "ann", (&old, &new), &known).scale_in.unwrap();
        assert_eq!((asked.may_be_refused, asked.generation), (expected, Some(7)), "{image}");
    }
}

/// Otherwise they would take the request for one that changes nothing, and never send it.
#[test]
fn a_dry_run_shows_the_requested_number_to_flux_and_argo_cd() {
    let (old, new) = (object("StatefulSet", 5), object("StatefulSet", 3));
    let review = json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {
        "uid": "u", "namespace": "redis", "name": "sts", "operation": "UPDATE", "object": new, "oldObject": old, "dryRun": true,
        "kind": {"group": "apps", "version": "v1", "kind": "StatefulSet"}, "userInfo": {"username": "flux"},
    }});
    let verdict = ask(&review.to_string(), &known(LEAVE), "guardian:1");
    assert!(verdict.scale_in.is_none() && verdict.patch.is_empty(), "{verdict:?}");
}

/// With a hook that delays the request, and without one.
#[test]
fn a_request_for_zero_replicas_is_told_what_would_be_lost() {
    let claims = json!([{"metadata": {"name": "data"}}]);
    let spec = json!({"volumeClaimTemplates": claims, "persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"}});
    for (hook, is_cache) in [("shutdown", true), ("rejoin", true), ("shutdown", false)] {
        let mut known = known(&format!("hooks: {{{hook}: {{command: [a]}}}}\ncache: {is_cache}"));
        let stored = guardian_objects::StatefulSet::from_json(json!({"spec": spec}));
        known.sets.get_mut("redis").unwrap().get_mut("sts").unwrap().whole = Some(stored.into());
        for (kind, to) in [("Scale", 0), ("Scale", 1), ("StatefulSet", 0), ("StatefulSet", 1)] {
            let [mut old, mut new] = [5, to].map(|replicas| object(kind, replicas));
            for set in [&mut old, &mut new].into_iter().filter(|_| kind == "StatefulSet") {
                json_patch::merge(set, &json!({"spec": spec}));
            }
            let verdict = updated(kind, "ann", (&old, &new), &known);
            let is_told = verdict.warnings.iter().any(|warning| warning.contains("whenScaled` is Delete"));
            assert_eq!(is_told, to == 0 && is_cache, "{hook}, {kind}: to {to}");
            // The guard refuses the zero of a database, so it must see that zero.
            assert!(is_cache || patched(&new, &verdict)["spec"]["replicas"] == to, "{kind}: to {to}");
        }
    }
}

#[test]
fn an_autoscaler_has_to_ask_again_for_each_member() {
    let user = "system:serviceaccount:kube-system:horizontal-pod-autoscaler";
    let verdict = updated("Scale", user, (&object("Scale", 5), &object("Scale", 2)), &known(LEAVE));
    assert_eq!(verdict.scale_in.unwrap().replicas, Some(4));
}

#[test]
fn nobody_leaves_for_a_request_that_also_changes_the_first_ordinal() {
    let mut new = object("StatefulSet", 3);
    new["spec"]["ordinals"] = json!({"start": 2});
    assert!(updated("StatefulSet", "ann", (&object("StatefulSet", 5), &new), &known(LEAVE)).scale_in.is_none());
}

#[test]
fn the_partition_goes_when_the_update_strategy_becomes_recreate() {
    let mut new = object("StatefulSet", 3);
    new["spec"]["updateStrategy"] = json!({"type": "Recreate", "rollingUpdate": {"partition": 0}});
    let verdict = updated("StatefulSet", "ann", (&object("StatefulSet", 3), &new), &known(LEAVE));
    assert_eq!(patched(&new, &verdict)["spec"]["updateStrategy"], json!({"type": "Recreate"}));
}
