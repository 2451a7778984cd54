//! Each rule, with what it should find and with similar cases that are correct.

use std::collections::{BTreeMap, BTreeSet};

use guardian_objects::{DisruptionBudget, Object, Service, StatefulSet};
use guardian_policy::Policy;
use guardian_policy::finding::Severity;
use guardian_recognition::rules::{Command, Objects, rule};
use serde::Deserialize;
use serde_json::{Value, json};

use super::check;

/// What is changed, and what is found then.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Case {
    case: String,
    /// The names of the policies, and what they say.
    policies: Vec<String>,
    policy: Value,
    unusable: bool,
    sets: usize,
    /// Values by their paths in the StatefulSet.
    set: BTreeMap<String, Value>,
    /// The same for a second StatefulSet, which is there only if it differs.
    second: BTreeMap<String, Value>,
    service: BTreeMap<String, Value>,
    /// What each says in its `spec`, and its `labels`.
    budgets: Vec<Value>,
    /// ConfigMaps and other objects.
    others: Vec<Object>,
    finds: Vec<String>,
}

impl Default for Case {
    fn default() -> Self {
        Self {
            case: String::new(),
            policies: vec!["db".to_owned()],
            policy: json!({"hooks": {"rejoin": {"command": ["rejoin"]}, "preStop": {"command": ["stop"], "timeout": "30s"}}}),
            unusable: false,
            sets: 1,
            set: BTreeMap::new(),
            second: BTreeMap::new(),
            service: BTreeMap::new(),
            budgets: Vec::new(),
            others: Vec::new(),
            finds: Vec::new(),
        }
    }
}

impl Case {
    /// A StatefulSet without any finding, except for this change.
    fn of(path: &str, value: Value) -> Self {
        Self { set: BTreeMap::from([(path.to_owned(), value)]), ..Self::default() }
    }

    fn check(&self) -> Vec<guardian_recognition::rules::Breach> {
        let mut set = json!({
            "apiVersion": "apps/v1", "kind": "StatefulSet",
            "metadata": {"name": "db", "labels": {"app": "db"}},
            "spec": {
                "replicas": 3,
                "serviceName": "db",
                "template": {
                    "metadata": {"labels": {"app": "db"}},
                    "spec": {"containers": [{
                        "name": "db",
                        "resources": {"requests": {"memory": "64Mi"}},
                        "volumeMounts": [{"name": "data", "mountPath": "/data"}],
                    }]},
                },
                "volumeClaimTemplates": [{"metadata": {"name": "data"}}],
            },
        });
        let mut service = json!({"metadata": {"name": "db"}, "spec": {"clusterIP": "None", "publishNotReadyAddresses": true}});
        self.set.iter().for_each(|(path, value)| put(&mut set, path, value));
        let mut second = set.clone();
        self.second.iter().for_each(|(path, value)| put(&mut second, path, value));
        self.service.iter().for_each(|(path, value)| put(&mut service, path, value));
        let selector = json!({"matchExpressions": [{"key": "app", "operator": "In", "values": ["db"]}]});
        let budget = |(at, spec): (usize, &Value)| {
            let mut budget = json!({"kind": "PodDisruptionBudget", "metadata": {"name": format!("pdb-{at}"), "labels": spec["labels"]}, "spec": spec});
            put(&mut budget, "spec.selector", &selector);
            budget
        };
        let budgets: Vec<Value> = self.budgets.iter().enumerate().map(budget).collect();
        let policies: Vec<Policy> = self.policies.iter().map(|name| policy(name, &self.policy)).collect();
        let sets = [&set].into_iter().take(self.sets).chain((!self.second.is_empty()).then_some(&second));
        check(&Objects {
            policies: policies.iter().collect(),
            sets: sets.map(StatefulSet::from_json_ref).collect(),
            services: vec![Service::from_json_ref(&service)],
            budgets: budgets.iter().map(DisruptionBudget::from_json_ref).collect(),
            others: self.others.iter().collect(),
            classes: vec!["critical"],
            has_unusable_policy: self.unusable,
            ..Objects::default()
        })
    }

    fn findings(&self) -> Vec<String> {
        let text = |f: guardian_recognition::rules::Breach| {
            format!("{} {:?} {}", f.rule.name, f.subject.object, f.subject.path.join(".")).trim_end().to_owned()
        };
        self.check().into_iter().map(text).collect()
    }
}

/// Writes a value into an object, in place of what was there. `pod` and `container` are short for their paths in a StatefulSet.
fn put(object: &mut Value, path: &str, value: &Value) {
    let path = path.replace("container.", "pod.containers.0.").replace("pod.", "spec.template.spec.");
    let place = path.split('.').fold(object, |at, key| match key.parse::<usize>() {
        Ok(index) => &mut at[index],
        Err(_) => &mut at[key],
    });
    *place = value.clone();
}

fn policy(name: &str, rest: &Value) -> Policy {
    let mut text = json!({
        "apiVersion": "stateful-guardian.io/v1alpha1", "kind": "GuardianPolicy", "selector": {"matchLabels": {"app": "db"}},
    });
    rest.as_object().unwrap().iter().for_each(|(key, value)| text[key] = value.clone());
    guardian_policy::parse(name, &BTreeMap::from([("policy.yaml".to_owned(), text.to_string())])).unwrap()
}

#[test]
fn a_policy_that_selects_nothing_says_why() {
    let told = |path, value| Case::of(path, value).check().into_iter().map(|finding| finding.message).collect::<Vec<_>>();
    let slip = [
        "policy db selects none of the given StatefulSets: the pods of db have these labels, but the StatefulSet itself does not",
        "no policy among the files guards StatefulSet db",
    ];
    assert_eq!(told("metadata.labels", json!({})), slip);
    let excluded =
        "policy db selects none of the given StatefulSets: db is excluded by its annotation stateful-guardian.io/inject";
    assert_eq!(told("metadata.annotations", json!({"stateful-guardian.io/inject": "false"})), [excluded]);
}

#[test]
fn each_rule_finds_what_it_is_for_and_nothing_close_to_it() {
    let cases: Vec<Case> = serde_saphyr::from_str(include_str!("testdata/rules.yaml")).unwrap();
    for case in &cases {
        assert_eq!(case.findings(), case.finds, "{}", case.case);
    }
    // Reported by the reader of the manifests, not by these rules.
    let elsewhere = [
        "not-readable",
        "misspelt-kind",
        "defined-twice",
        "inner-stateful-set",
        "invalid-policy",
        "bare-policy",
        "script-syntax",
        "generated-policy-name",
        "policy-without-label",
    ];
    let tried: BTreeSet<&str> = cases.iter().flat_map(|case| &case.finds).filter_map(|found| found.split(' ').next()).collect();
    let all: BTreeSet<&str> = rule::of(Command::Lint).map(|rule| rule.name).filter(|name| !elsewhere.contains(name)).collect();
    assert_eq!(tried, all, "each rule is seen to fire");
}

#[test]
fn a_policy_with_every_key_has_no_error() {
    let whole = include_str!("../../../policy/src/testdata/whole.yaml").to_owned();
    let data = [("policy.yaml", whole), ("rejoin.sh", "#!/bin/sh\nredis-cli ping\n".to_owned())];
    let policy = guardian_policy::parse("redis", &data.map(|(key, text)| (key.to_owned(), text)).into()).unwrap();
    let mut set = json!({
        "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "redis", "labels": {"app": "redis"}},
        "spec": {"replicas": 3, "podManagementPolicy": "Parallel"},
    });
    put(&mut set, "pod.initContainers", &json!([{"name": "prepare"}]));
    put(&mut set, "pod.containers", &json!([{"name": "redis"}]));
    let found = check(&Objects { policies: vec![&policy], sets: vec![StatefulSet::from_json_ref(&set)], ..Objects::default() });
    assert!(found.iter().all(|finding| finding.severity != Severity::Error), "{found:?}");
    assert!(found.iter().all(|finding| finding.rule.name != "policy-selects-nothing"), "{found:?}");
}

#[test]
fn data_is_known_by_the_usual_names_of_its_directories() {
    let paths = [
        ("/var/lib/redis", true),
        ("/data/redis", true),
        ("/srv/mysql-data", true),
        ("/srv/pg_data", true),
        ("/home/postgres/pgdata", true),
        ("/var/log", false),
        ("/database", false),
    ];
    for (path, is_data) in paths {
        let mut case = Case::of("container.volumeMounts.0.mountPath", json!(path));
        case.set.insert("spec.volumeClaimTemplates".to_owned(), json!([]));
        case.set.insert("pod.volumes".to_owned(), json!([{"name": "data", "emptyDir": {}}]));
        assert_eq!(case.findings().len(), usize::from(is_data), "{path}");
    }
}

#[test]
fn a_rule_tells_its_level_in_a_word_and_where_to_read_more() {
    for (name, level) in [("two-budgets", "error"), ("several-policies", "warning"), ("not-guarded", "note")] {
        let rule = rule::of(Command::Lint).find(|rule| rule.name == name).unwrap();
        assert_eq!((rule.level.as_str(), rule.link()), (level, format!("docs/lint.md#{name}")));
    }
}

#[test]
fn objects_that_make_no_sense_are_looked_at_without_a_panic() {
    let strange = [
        json!(null),
        json!([]),
        json!({"metadata": 1, "spec": []}),
        json!({"spec": {"replicas": -1, "template": {"spec": {"containers": 7}}}}),
    ];
    let policies = [policy("db", &json!({}))];
    for object in &strange {
        let objects = Objects {
            policies: policies.iter().collect(),
            sets: vec![StatefulSet::from_json_ref(object)],
            services: vec![Service::from_json_ref(object)],
            budgets: vec![DisruptionBudget::from_json_ref(object); 2],
            others: vec![Object::from_json_ref(object)],
            classes: Vec::new(),
            ..Objects::default()
        };
        let _ = check(&objects);
    }
}
