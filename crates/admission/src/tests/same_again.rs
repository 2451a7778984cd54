//! A user who applies again what is there already restarts no pod, and gets no warning: after an edit of the policy, an upgrade of the guardian, without the
//! StatefulSet's pods having been deleted, with `guardian inject`, and by server-side apply.

use guardian_objects::{PodTemplate, names};
use serde_json::{Value, json};

use super::{ask, body, facts, patched, policy, set};
use crate::{ClusterFacts, Reason, Verdict};

const BEFORE: &str = "hooks: {init: {command: [a]}, preStop: {command: [b], timeout: 60s}}";
const AFTER: &str = "hooks: {preStop: {command: [c], timeout: 90s}}";

fn own() -> Value {
    let save = json!({"preStop": {"exec": {"command": ["save"]}}});
    set(&json!({
        "metadata": {"labels": {"app": "redis"}},
        // As the API server defaults it before it calls webhooks.
        "spec": {"terminationGracePeriodSeconds": 30, "containers": [{"name": "redis", "image": "redis:7", "lifecycle": save}]},
    }))
}

fn known(text: &str) -> ClusterFacts {
    facts(Some(&policy(text)))
}

fn create(object: &Value, known: &ClusterFacts, image: &str) -> Verdict {
    ask(&body("CREATE", &object.to_string(), "null"), known, image)
}

fn update(old: &Value, new: &Value, known: &ClusterFacts) -> Verdict {
    ask(&body("UPDATE", &new.to_string(), &old.to_string()), known, "guardian:2")
}

fn stored(object: &Value) -> Value {
    patched(object, &create(object, &known(BEFORE), "guardian:1"))
}

/// With the template that pods carry which a new StatefulSet takes over.
fn carried(template: &Value, known: ClusterFacts) -> ClusterFacts {
    ClusterFacts { carried: Some(template.to_string()), ..known }
}

#[test]
fn a_set_that_is_recreated_without_its_pods_gets_the_template_that_they_carry() {
    let running = stored(&own())["spec"]["template"].clone();
    for now in [known(BEFORE), known(AFTER), facts(None)] {
        let verdict = create(&own(), &carried(&running, now), "guardian:2");
        assert_eq!((verdict.reason, verdict.warnings.as_slice()), (Reason::Restored, &[][..]));
        assert_eq!(patched(&own(), &verdict)["spec"]["template"], running);
    }
    let unguarded = own()["spec"]["template"].clone();
    let verdict = create(&own(), &carried(&unguarded, known(BEFORE)), "guardian:2");
    assert!(verdict.patch.is_empty(), "pods from before the guardian: {verdict:?}");
}

#[test]
fn a_set_that_is_recreated_with_another_template_is_written_as_a_new_one() {
    let running = stored(&own())["spec"]["template"].clone();
    let mut edited = own();
    edited["spec"]["template"]["spec"]["containers"][0]["image"] = json!("redis:8");
    // Its own value is the one that was written before.
    edited["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = json!(100);
    let (new, again) =
        (create(&edited, &known(AFTER), "guardian:2"), create(&edited, &carried(&running, known(AFTER)), "guardian:2"));
    assert_eq!((again.reason, again.patch.to_string()), (Reason::Injected, new.patch.to_string()));
}

#[test]
fn what_inject_prints_changes_nothing_over_what_the_webhook_wrote() {
    let stored = stored(&own());
    // `inject` sees the manifest before the API server has filled in the grace period.
    let mut manifest = own();
    manifest["spec"]["template"]["spec"].as_object_mut().unwrap().remove("terminationGracePeriodSeconds");
    let printed = patched(&manifest, &create(&manifest, &known(BEFORE), "guardian:1"));
    let template = |object: &Value| object["spec"]["template"].clone();
    assert_ne!(template(&printed), template(&stored), "it records another previous value");
    let verdict = update(&stored, &printed, &known(BEFORE));
    assert_eq!((verdict.reason, verdict.warnings.as_slice()), (Reason::Restored, &[][..]));
    assert_eq!(template(&patched(&printed, &verdict)), template(&stored));

    // And the other way round: the manifest alone, once `inject` is no longer used.
    let verdict = update(&printed, &own(), &known(AFTER));
    assert_eq!(template(&patched(&own(), &verdict)), template(&printed), "{verdict:?}");
}

#[test]
fn an_output_of_inject_that_says_more_is_taken_as_it_is() {
    let (printed, known) = (patched(&own(), &create(&own(), &known(AFTER), "guardian:1")), known(BEFORE));
    for old in [own(), stored(&own())] {
        let verdict = update(&old, &printed, &known);
        assert_eq!((verdict.reason, verdict.patch.is_empty()), (Reason::PinnedByRecord, true));
    }
}

#[test]
fn only_who_edits_the_guardians_part_is_told_that_it_was_restored() {
    let old = stored(&own());
    let warnings = |edit: &dyn Fn(&mut Value)| {
        let mut new = old.clone();
        edit(&mut new["spec"]["template"]);
        let verdict = update(&old, &new, &known(AFTER));
        assert_eq!(verdict.reason, Reason::Restored);
        assert_eq!(patched(&new, &verdict)["spec"]["template"], old["spec"]["template"]);
        verdict.warnings.len()
    };
    assert_eq!(warnings(&|template| *template = own()["spec"]["template"].clone()), 0, "replaced by the manifest");
    let save = own()["spec"]["template"]["spec"]["containers"][0]["lifecycle"].clone();
    assert_eq!(
        warnings(&|template| template["spec"]["containers"][0]["lifecycle"] = save.clone()),
        0,
        "merged by server-side apply"
    );
    assert_eq!(warnings(&|template| template["spec"]["initContainers"][0]["image"] = json!("other")), 1);
    assert_eq!(warnings(&|template| drop(template["spec"]["initContainers"].as_array_mut().unwrap().pop())), 1);
    assert_eq!(warnings(&|template| drop(template["metadata"]["labels"].as_object_mut().unwrap().remove(names::GUARDED))), 1);
}

fn restarted(set: &Value) -> Value {
    let mut set = set.clone();
    set["spec"]["template"]["metadata"]["annotations"][names::RESTARTED_AT] = json!("2027-01-01T00:00:00Z");
    set
}

/// As with `kubectl replace`, and Argo CD's `Replace=true`.
#[test]
fn a_manifest_that_replaces_a_restarted_set_does_not_restart_it_again() {
    let old = stored(&restarted(&own()));
    assert_eq!(patched(&own(), &update(&old, &own(), &known(AFTER))), old);
    // A restart itself is still a change.
    assert_eq!(update(&stored(&own()), &restarted(&own()), &known(AFTER)).reason, Reason::Injected);
}

#[test]
fn a_revert_returns_to_the_template_that_pods_still_have_although_the_policy_was_edited() {
    let with_image = |set: &Value, image: &str| {
        let mut set = set.clone();
        set["spec"]["template"]["spec"]["containers"][0]["image"] = json!(image);
        set
    };
    for first in [stored(&own()), stored(&restarted(&own()))] {
        let broken = with_image(&first, "redis:broken");
        let mut broken = patched(&broken, &update(&first, &broken, &known(AFTER)));
        let revision =
            crate::Revision { name: "first".to_owned(), template: PodTemplate::from_json(first["spec"]["template"].clone()) };
        let facts = ClusterFacts { revisions: Some(vec![revision]), ..known(AFTER) };
        // A manifest as it is, the same merged into the stored StatefulSet, another change, and a revert after the last old pod has gone.
        for (new, pods, is_return) in [
            (own(), 2, true),
            (with_image(&broken, "redis:7"), 2, true),
            (with_image(&broken, "redis:8"), 2, false),
            (own(), 0, false),
        ] {
            broken["status"] = json!({"currentRevision": "first", "updateRevision": "broken", "currentReplicas": pods});
            let after = patched(&new, &update(&broken, &new, &facts));
            assert_eq!(after["spec"]["template"] == first["spec"]["template"], is_return, "{after}");
            let asks = update(&broken, &new, &known(AFTER)).question == Some(crate::Question::Revisions);
            assert_eq!(asks, pods > 0);
        }
    }
}

#[test]
fn a_revert_of_the_first_update_returns_to_the_pods_that_are_guarded_in_place() {
    let mut first = own();
    first["metadata"]["annotations"][names::IN_PLACE] = json!("true");
    let mut broken = first.clone();
    broken["spec"]["template"]["spec"]["containers"][0]["image"] = json!("redis:broken");
    let mut broken = patched(&broken, &update(&first, &broken, &known(AFTER)));
    broken["status"] = json!({"currentRevision": "first", "updateRevision": "broken", "currentReplicas": 2});
    let template = PodTemplate::from_json(first["spec"]["template"].clone());
    let facts = ClusterFacts { revisions: Some(vec![crate::Revision { name: "first".to_owned(), template }]), ..known(AFTER) };
    let after = patched(&first, &update(&broken, &first, &facts));
    assert_eq!(after["spec"]["template"], first["spec"]["template"]);
}
