use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_objects::StatefulSet;
use serde_json::{Value, json};

use super::{GuardStatus, State, facts, of_new, of_stored};
use crate::{ClusterFacts, Settings, eject};

const NAMESPACE: &str = "shop";

fn with_policies(texts: &[(&str, &str)]) -> ClusterFacts {
    let policies = texts.iter().map(|(name, rest)| {
        let text = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{rest}\n");
        let data = BTreeMap::from([("policy.yaml".to_owned(), text)]);
        ((*name).to_owned(), Arc::new(guardian_policy::parse(name, &data).unwrap()))
    });
    facts(NAMESPACE, policies.collect())
}

fn settings(image: &str) -> Settings {
    Settings { image: image.to_owned() }
}

fn set() -> StatefulSet {
    StatefulSet::from_json(json!({
        "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"},
        "spec": {"template": {"spec": {"containers": [{"name": "db", "image": "db:1"}]}}},
    }))
}

const STOP: &str = "hooks: {preStop: {command: [stop], timeout: 60s}}";

fn stored(set: &StatefulSet, facts: &ClusterFacts) -> GuardStatus {
    of_stored(set, NAMESPACE, facts, &settings("guardian:1")).unwrap()
}

#[test]
fn a_new_set_is_told_every_field_with_the_key_that_wants_it() {
    let cluster = with_policies(&[("p", &format!("protect: {{priorityClassName: high}}\n{STOP}"))]);
    let guard = of_new(&set(), NAMESPACE, &cluster, &settings("guardian:1")).unwrap();
    let told: Vec<(&str, Option<&str>)> = guard.next.iter().map(|c| (c.path.as_str(), c.key)).collect();
    let mut sorted = told.clone();
    sorted.sort_unstable();
    assert_eq!(
        sorted,
        [
            ("spec.template.metadata.annotations.cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes", None),
            ("spec.template.metadata.annotations.stateful-guardian.io/injected", None),
            ("spec.template.metadata.labels.stateful-guardian.io/guarded", None),
            ("spec.template.spec.containers[db].lifecycle.preStop", Some("hooks.preStop")),
            ("spec.template.spec.containers[db].volumeMounts[guardian]", None),
            ("spec.template.spec.initContainers[guardian-init]", None),
            ("spec.template.spec.priorityClassName", Some("protect.priorityClassName")),
            ("spec.template.spec.terminationGracePeriodSeconds", Some("hooks.preStop.timeout")),
            ("spec.template.spec.volumes[guardian]", None),
        ]
    );
    let grace = guard.next.iter().find(|c| c.path.ends_with("Seconds")).unwrap();
    assert_eq!((&grace.before, &grace.after), (&Value::Null, &json!(70)));
    assert!(grace.reason.contains("60 s") && grace.reason.contains("10 s"), "{}", grace.reason);
}

#[test]
fn a_change_tells_the_value_before_and_after_and_why() {
    let mut own = set().into_json();
    own["spec"]["selector"] = json!({"matchLabels": {"app": "db"}});
    own["spec"]["template"]["spec"]["initContainers"] = json!([{"name": "own", "image": "own:1"}]);
    let own = StatefulSet::from_json(own);
    let protect = "protect: {priorityClassName: high, spread: [kubernetes.io/hostname]}";
    let new = of_new(&own, NAMESPACE, &with_policies(&[("p", &format!("{protect}\n{STOP}"))]), &settings("guardian:1")).unwrap();
    let edited = stored(&new.after, &with_policies(&[("p", "hooks: {preStop: {command: [stop], timeout: 80s}}")]));
    let told = |guard: &GuardStatus, field: &str| {
        let change = guard.next.iter().find(|c| c.path == format!("spec.template.spec.{field}"));
        change.unwrap_or_else(|| panic!("{field}: {:?}", guard.next)).clone()
    };
    let init = told(&new, "initContainers[guardian-init]");
    assert_eq!(init.before, Value::Null, "the user's own one moves, it is not replaced");
    let spread = told(&new, "topologySpreadConstraints");
    assert_eq!(spread.after.as_array().map(Vec::len), Some(1), "items without names are told together");
    let grace = told(&edited, "terminationGracePeriodSeconds");
    assert_eq!((grace.before, grace.after), (json!(70), json!(90)));
    let class = told(&edited, "priorityClassName");
    assert_eq!((class.before, class.after, class.key), (json!("high"), Value::Null, Some("protect.priorityClassName")));
    assert!(class.reason.starts_with("no longer needed"), "{}", class.reason);
}

/// On a busy machine, the API server gives up on the webhook after 2 s and stores what it was sent: the new image beside what is written for the old one.
#[test]
fn a_part_that_was_written_for_another_template_is_named_and_follows_with_the_next_change() {
    let cluster = with_policies(&[("p", "hooks: {init: {command: [check]}}")]);
    let guarded = of_new(&set(), NAMESPACE, &cluster, &settings("guardian:1")).unwrap().after;
    let late = |change: &dyn Fn(&mut Value)| {
        let mut set = guarded.as_json().clone();
        change(&mut set["spec"]["template"]["spec"]["containers"]);
        stored(&StatefulSet::from_json(set), &cluster)
    };
    let image = late(&|containers| containers[0]["image"] = json!("db:2"));
    let added = late(&|containers| containers.as_array_mut().unwrap().push(json!({"name": "log", "image": "log:1"})));
    for guard in [&image, &added] {
        assert_eq!(guard.state, State::Pending);
        assert!(guard.because().contains("the webhook did not answer in time"), "{}", guard.because());
    }
    let inits = image.after.as_json()["spec"]["template"]["spec"]["initContainers"].as_array().unwrap();
    assert!(inits.iter().any(|init| init["name"] == "guardian-init-hook" && init["image"] == "db:2"), "{inits:?}");
    let newer = of_stored(&guarded, NAMESPACE, &cluster, &settings("guardian:2")).unwrap();
    assert!(newer.because().contains("this version of the guardian"), "{}", newer.because());
}

#[test]
fn a_set_stands_as_its_record_and_the_policy_in_force_say() {
    let cluster = with_policies(&[("p", STOP)]);
    let guarded = of_new(&set(), NAMESPACE, &cluster, &settings("guardian:1")).unwrap().after;
    let edited = with_policies(&[("p", "hooks: {preStop: {command: [halt], timeout: 60s}}")]);
    let renamed = with_policies(&[("q", "hooks: {preStop: {command: [halt], timeout: 60s}}")]);
    let broken = with_policies(&[("p", "container: web")]);
    let none = with_policies(&[]);
    let cases = [
        (&guarded, &cluster, State::Guarded, ""),
        (&guarded, &edited, State::Pending, "edited"),
        (&guarded, &renamed, State::Pending, "policy q applies now, p did before"),
        (&guarded, &broken, State::NotApplicable, "the container web"),
        (&guarded, &none, State::Leaving, "no policy guards it any more"),
        (&set(), &cluster, State::Unguarded, "while the webhook was down"),
        (&set(), &broken, State::NotApplicable, "the container web"),
        (&set(), &none, State::NoPolicy, "no policy selects it"),
    ];
    for (set, cluster, state, words) in cases {
        let guard = stored(set, cluster);
        assert_eq!(guard.state, state, "{}", guard.because());
        assert!(guard.because().contains(words), "{state:?}: {}", guard.because());
        assert_eq!(
            guard.next.is_empty(),
            matches!(state, State::Guarded | State::NoPolicy) || (*set == self::set() && state == State::NotApplicable),
            "{:?}",
            guard.next
        );
    }
}

#[test]
fn a_policy_that_awaits_approval_is_told_with_what_it_would_write() {
    let cluster = with_policies(&[("p", STOP)]);
    let waiting = |of: ClusterFacts| ClusterFacts { waiting: of.policies, ..ClusterFacts::default() };
    let guarded = of_new(&set(), NAMESPACE, &cluster, &settings("guardian:1")).unwrap().after;
    let edited = with_policies(&[("p", "hooks: {preStop: {command: [stop], timeout: 80s}}")]);
    for (set, approved) in [(&set(), cluster.clone()), (&guarded, edited), (&guarded, cluster)] {
        let once = stored(set, &approved);
        let awaits = stored(set, &waiting(approved));
        assert_eq!((awaits.state, awaits.policy.as_ref()), (State::AwaitsApproval, None));
        assert_eq!(awaits.awaits, once.policy);
        assert_eq!(awaits.warnings.get(1..), Some(once.warnings.as_slice()), "only the missing approval is added");
        assert!(awaits.because().contains("run `guardian policy approve -n shop p`"), "{}", awaits.because());
        assert_eq!((awaits.after, awaits.next.len()), (once.after, once.next.len()));
    }
}

#[test]
fn another_form_of_the_same_revision_is_pending_and_says_so() {
    let cluster = with_policies(&[("p", STOP)]);
    let guarded = of_new(&set(), NAMESPACE, &cluster, &settings("guardian:1")).unwrap().after;
    let guard = of_stored(&guarded, NAMESPACE, &cluster, &settings("guardian:2")).unwrap();
    assert_eq!(guard.state, State::Pending);
    assert!(guard.because().contains("differently"), "{}", guard.because());
    let paths: Vec<&str> = guard.next.iter().map(|c| c.path.as_str()).collect();
    assert!(paths.contains(&"spec.template.spec.initContainers[guardian-init]"), "{paths:?}");
}

#[test]
fn an_edit_that_concerns_only_the_controller_waits_for_nothing() {
    let guarded = of_new(&set(), NAMESPACE, &with_policies(&[("p", STOP)]), &settings("guardian:1")).unwrap().after;
    for more in ["protect: {quorum: majority}", "metrics: [{name: lag, type: gauge, help: h, command: [lag]}]", "members: true"] {
        let edited = with_policies(&[("p", &format!("{more}\n{STOP}"))]);
        let guard = stored(&guarded, &edited);
        assert_eq!((guard.state, guard.next.as_slice(), &guard.after), (State::Guarded, &[][..], &guarded), "{more}");
        assert_eq!(guard.record.map(|record| record.revision), guard.policy.map(|(_, revision)| revision));

        let upgraded = of_stored(&guarded, NAMESPACE, &edited, &settings("guardian:2")).unwrap();
        assert_eq!(upgraded.state, State::Pending);
        assert!(upgraded.because().contains("this version of the guardian"), "{}", upgraded.because());
    }
}

#[test]
fn the_rehearsal_leaves_no_mark() {
    let cluster = with_policies(&[("p", STOP)]);
    let guarded = of_new(&set(), NAMESPACE, &cluster, &settings("guardian:1")).unwrap().after;
    assert_eq!(stored(&guarded, &cluster).after, guarded);
    let mut restarted = guarded;
    restarted.pod_annotations_mut().insert("kubectl.kubernetes.io/restartedAt", "monday");
    assert_eq!(stored(&restarted, &cluster).after, restarted, "the user's own mark stays");
}

#[test]
fn a_hold_is_told_and_what_is_no_set_is_an_error() {
    let mut held = set();
    held.annotations_mut().insert("stateful-guardian.io/hold", "night shift");
    assert_eq!(stored(&held, &with_policies(&[])).hold.as_deref(), Some("night shift"));
    held.pod_spec_mut().or_create().containers_mut().set(7);
    assert!(of_stored(&held, NAMESPACE, &with_policies(&[("p", STOP)]), &settings("g")).is_err());
}

#[test]
fn what_is_ejected_leaves_the_set_as_its_owner_wrote_it() {
    let cluster = with_policies(&[("p", &format!("protect: {{priorityClassName: high, override: true}}\n{STOP}"))]);
    let mut own = set().into_json();
    own["spec"]["template"]["metadata"] = json!({"labels": {"app": "db"}});
    own["spec"]["template"]["spec"]["priorityClassName"] = json!("low");
    own["spec"]["template"]["spec"]["containers"][0]["lifecycle"] = json!({"preStop": {"exec": {"command": ["mine"]}}});
    let own = StatefulSet::from_json(own);
    let guarded = of_new(&own, NAMESPACE, &cluster, &settings("guardian:1")).unwrap().after;
    assert_ne!(guarded, own);
    let patch: json_patch::Patch = serde_json::from_value(json!(eject(&guarded))).unwrap();
    let mut ejected = guarded.into_json();
    json_patch::patch(&mut ejected, &patch).unwrap();
    assert_eq!(own, ejected);
    assert!(eject(&own).is_empty(), "nothing of ours, nothing to do");
}

#[test]
fn a_harmful_hook_of_a_released_text_is_named_until_the_template_changes() {
    let keys = |version| format!("from: postgres@{version}\nwith: {{primaryService: rw}}");
    let written_by_0_4 = |version| {
        let text = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{}\n", keys(version));
        let copy = guardian_policy::copy_by_0_4(&BTreeMap::from([("policy.yaml".to_owned(), text)])).unwrap();
        let old = facts(NAMESPACE, BTreeMap::from([("p".to_owned(), Arc::new(guardian_policy::parse("p", &copy).unwrap()))]));
        let set = of_new(&set(), NAMESPACE, &old, &settings("guardian:0")).unwrap().after;
        assert_eq!(stored(&set, &old).harmful_hook, None, "a restart would bring the same hook");
        set
    };
    for (version, harm) in [(1, Some("password")), (4, None), (5, Some("nearly full volume")), (6, None)] {
        let upgraded = with_policies(&[("p", &keys(version))]);
        let before = stored(&written_by_0_4(version), &upgraded);
        assert_eq!((before.state, before.harmful_hook.is_some()), (State::Pending, harm.is_some()), "{version}");
        assert!(before.harmful_hook.iter().zip(harm).all(|(said, harm)| said.contains(harm)), "{:?}", before.harmful_hook);
        let after = stored(&before.after, &upgraded);
        assert_eq!((after.state, after.harmful_hook), (State::Guarded, None));
    }
}
