//! The refusals that need no key in the policy, each with its harmless neighbours.

use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_ledger::{MemberData, RememberedSet, State};
use guardian_objects::{Object, StatefulSet, names};
use serde_json::{Value, json};

use super::{NOW, facts, policy};
use crate::succession::Surroundings;
use crate::{ClusterFacts, Decision, Members, Pod, Question, Reason, Review, StoredObject, Verdict, validate};

/// A guarded StatefulSet with data, and a request about it.
#[derive(Clone)]
struct Case {
    policy: String,
    set: Value,
    ledger: State,
    /// The role of each pod. A pod with the role `down` is not ready.
    roles: Vec<&'static str>,
    namespace: StoredObject,
    config_map: &'static str,
}

impl Case {
    fn of(from: &str, image: &str, replicas: u32) -> Self {
        let server = json!({"name": "db", "image": image, "volumeMounts": [{"name": "data", "mountPath": "/data"}]});
        let template = json!({"metadata": {"annotations": {(names::INJECTED): "{}"}}, "spec": {"containers": [server]}});
        let spec = json!({"replicas": replicas, "template": template, "volumeClaimTemplates": [{"metadata": {"name": "data"}}]});
        let mut ledger = State::new("own");
        ledger.data.remembered = Some(RememberedSet::default());
        ledger.data.topology.shared_service = Some("clients".to_owned());
        let set = json!({"kind": "StatefulSet", "metadata": {"name": "db", "uid": "own"}, "spec": spec});
        Self {
            policy: format!("from: {from}\n"),
            set,
            ledger,
            roles: Vec::new(),
            namespace: StoredObject::default(),
            config_map: "",
        }
    }

    fn with(mut self, change: impl FnOnce(&mut Self)) -> Self {
        change(&mut self);
        self
    }

    fn merged(self, change: &Value) -> Self {
        self.with(|case| json_patch::merge(&mut case.set, change))
    }

    fn annotated(self, key: &str, value: &str) -> Self {
        self.merged(&json!({"metadata": {"annotations": {key: value}}}))
    }

    fn with_arguments(self, arguments: &[&str]) -> Self {
        self.with(|case| case.set["spec"]["template"]["spec"]["containers"][0]["args"] = json!(arguments))
    }

    /// The cases in which nothing is at stake, or in which a person has taken over.
    fn harmless_neighbours(&self) -> [Self; 5] {
        [
            self.clone().with(|case| case.policy.push_str("cache: true")),
            self.clone().with(|case| case.ledger = State::new("own")),
            self.clone().with(|case| case.ledger.data.members = [(0, MemberData::default())].into()),
            self.clone().annotated(names::HOLD, "repair"),
            self.clone().with(|case| case.namespace.terminating = true),
        ]
    }

    fn scaled(&self, to: u32) -> Verdict {
        let new = self.clone().merged(&json!({"spec": {"replicas": to}}));
        let whole = self.ask("StatefulSet", &new.set, &self.set, &json!({}));
        let scale = |set: &Value| json!({"spec": {"replicas": set["spec"]["replicas"]}});
        let by_scale = self.ask("Scale", &scale(&new.set), &scale(&self.set), &json!({"subResource": "scale"}));
        assert_eq!(whole.decision, by_scale.decision, "both ways of scaling");
        whole
    }

    fn deleted(&self, request: &Value) -> Verdict {
        self.ask("StatefulSet", &Value::Null, &self.set, request)
    }

    /// Answers each question only after it was asked, as the webhook does.
    fn ask(&self, kind: &str, object: &Value, old: &Value, more: &Value) -> Verdict {
        let operation = if object.is_null() {
            "DELETE"
        } else if old.is_null() {
            "CREATE"
        } else {
            "UPDATE"
        };
        let mut request = json!({
            "uid": "u", "namespace": "redis", "name": "db", "operation": operation, "object": object, "oldObject": old,
            "kind": {"group": if kind == "Scale" { "autoscaling" } else { "apps" }, "version": "v1", "kind": kind},
            "resource": {"group": "apps", "version": "v1", "resource": "statefulsets"},
        });
        json_patch::merge(&mut request, more);
        let body = json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request}).to_string();
        let mut known = facts(Some(&policy(&self.policy)));
        let mut asked = Vec::new();
        loop {
            let verdict = validate(&Review::parse(&body).unwrap(), &known, NOW);
            let Some(question) = verdict.question.clone().filter(|question| !asked.contains(question)) else { return verdict };
            self.answer(&question, &mut known);
            asked.push(question);
        }
    }

    fn answer(&self, question: &Question, known: &mut ClusterFacts) {
        let ledger = Arc::new(self.ledger.clone());
        match question {
            Question::Ledger(_) => known.ledger = Some(ledger),
            Question::Namespace => known.namespaces = [("redis".to_owned(), self.namespace.clone())].into(),
            Question::Protection => known.protecting = Some(Vec::new()),
            Question::Surroundings => known.surroundings = Some(Surroundings::default()),
            Question::Set(name) => {
                let set = StatefulSet::from_json(self.set.clone());
                let stored = StoredObject {
                    annotations: set.annotations(),
                    guarded: true,
                    whole: Some(set.into()),
                    ..StoredObject::default()
                };
                known.sets = [("redis".to_owned(), [(name.clone(), stored)].into())].into();
            }
            Question::Members(_) => {
                assert!(!known.sets.is_empty(), "the webhook needs the selector");
                let pod = |role: &&str| {
                    let labels = BTreeMap::from([(names::ROLE.to_owned(), (*role).to_owned())]);
                    Pod { ready: *role != "down", labels, ..Pod::default() }
                };
                known.members = Some(Members { pods: (0..).zip(self.roles.iter().map(pod)).collect(), ledger });
            }
            Question::ConfigMaps(_) => {
                let map = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "conf"}, "data": {"a.conf": self.config_map}});
                known.config_maps = Some([Object::from_json(map)].into());
            }
            _ => {}
        }
    }
}

/// Returns the message. With another code or the word `immutable`, a GitOps tool could delete the StatefulSet and create it again.
#[track_caller]
fn refusal(verdict: Verdict, reason: Reason) -> String {
    assert_eq!(verdict.reason, reason, "{verdict:?}");
    let Decision::Denied { code: 403, message } = verdict.decision else { panic!("{verdict:?}") };
    assert!(!message.contains("immutable"), "{message}");
    message
}

#[track_caller]
fn passes(verdict: &Verdict) {
    assert_eq!(verdict.decision, Decision::Allowed);
}

fn deleting(occasion: &str) -> Case {
    Case::of("postgres-basic", "postgres:17", 2)
        .merged(&json!({"spec": {"persistentVolumeClaimRetentionPolicy": {occasion: "Delete"}}}))
}

fn with_config_map(case: Case, text: &'static str) -> Case {
    let volumes = json!([{"name": "conf", "configMap": {"name": "conf"}}]);
    case.merged(&json!({"spec": {"template": {"spec": {"volumes": volumes}}}})).with(|case| case.config_map = text)
}

#[test]
fn zero_replicas_may_not_delete_the_volumes() {
    let case = deleting("whenScaled");
    assert!(
        refusal(case.scaled(0), Reason::DeletesData).contains("annotate statefulset db stateful-guardian.io/allow-deletion=true")
    );
    passes(&case.scaled(1));
    passes(&deleting("whenDeleted").scaled(0));
    passes(&case.clone().annotated(names::ALLOW_DELETION, "true").scaled(0));
    passes(&case.clone().with(|case| case.ledger.data.has_only_replicas = true).scaled(0));
    case.harmless_neighbours().iter().for_each(|neighbour| passes(&neighbour.scaled(0)));
}

#[test]
fn another_first_ordinal_may_not_leave_the_volumes_behind() {
    let renumbered = |case: &Case| {
        let new = case.clone().merged(&json!({"spec": {"ordinals": {"start": 1}}}));
        case.ask("StatefulSet", &new.set, &case.set, &json!({}))
    };
    let case = deleting("whenScaled");
    refusal(renumbered(&case), Reason::FirstOrdinalChanged);
    case.harmless_neighbours().iter().for_each(|neighbour| passes(&renumbered(neighbour)));
}

#[test]
fn a_deletion_may_not_take_the_volumes_along() {
    let case = deleting("whenDeleted");
    let by_user = json!({});
    assert!(refusal(case.deleted(&by_user), Reason::DeletesData).contains("helm rollback"));
    passes(&deleting("whenScaled").deleted(&by_user));
    passes(&case.deleted(&json!({"options": {"propagationPolicy": "Orphan"}})));
    passes(&case.deleted(&json!({"userInfo": {"username": "system:serviceaccount:kube-system:generic-garbage-collector"}})));
    passes(&case.clone().annotated(names::ALLOW_DELETION, "true").deleted(&by_user));
    let allowed = [(names::ALLOW_DELETION.to_owned(), "true".to_owned())].into();
    passes(&case.clone().with(|case| case.namespace.annotations = allowed).deleted(&by_user));
    case.harmless_neighbours().iter().for_each(|neighbour| passes(&neighbour.deleted(&by_user)));
}

#[test]
fn a_scale_in_may_not_end_the_majority_of_any_database_that_needs_one() {
    for (from, image, needs_majority) in [
        ("etcd-basic", "etcd:3.5", true),
        ("mongodb-basic", "mongo:7.0", true),
        ("nats-basic", "nats:2.10", true),
        ("openbao-basic", "openbao:2.1", true),
        ("rabbitmq-basic", "rabbitmq:4.1", true),
        ("zookeeper-basic", "zookeeper:3.9", true),
        // Its members leave when they stop.
        ("galera-basic", "mariadb:11.4", false),
        // Its `leave` hook removes them.
        ("opensearch-basic", "opensearch:2.19.1", false),
        // Its Sentinels are in other pods.
        ("redis-sentinel", "redis:7", false),
        // The partitions of brokers count, and not their pods.
        ("kafka-basic", "kafka:3.9", false),
        // These have a primary that needs no votes.
        ("mysql-basic", "mysql:8.4", false),
        ("postgres-basic", "postgres:17", false),
        ("redis-basic", "redis:7", false),
    ] {
        let case = Case::of(from, image, 3).with(|case| case.roles = vec!["leader", "follower", "follower"]);
        assert_eq!(case.scaled(1).reason == Reason::LosesMajority, needs_majority, "{from}");
        passes(&case.scaled(2));
        passes(&case.scaled(0));
        case.harmless_neighbours().iter().for_each(|neighbour| passes(&neighbour.scaled(1)));
    }
}

#[test]
fn sentinels_and_the_controllers_of_kafka_need_their_majority_and_separate_servers_do_not() {
    let three = |from, image| Case::of(from, image, 3).with(|case| case.roles = vec!["primary", "replica", "replica"]);
    let sentinels = three("redis-sentinel", "redis:7")
        .with(|case| case.set["spec"]["template"]["spec"]["containers"][0]["ports"] = json!([{"containerPort": 26379}]));
    refusal(sentinels.scaled(1), Reason::LosesMajority);
    let kafka = three("kafka-basic", "kafka:3.9");
    refusal(with_config_map(kafka.clone(), "process.roles=broker,controller").scaled(1), Reason::LosesMajority);
    passes(&with_config_map(kafka, "process.roles=broker").scaled(1));
    passes(&three("mongodb-basic", "mongo:7.0").with(|case| case.roles = vec!["primary"; 3]).scaled(1));
}

#[test]
fn members_that_an_earlier_scale_in_has_taken_still_count() {
    let case = Case::of("etcd-basic", "etcd:3.5", 3).with(|case| case.roles = vec!["leader", "follower", "follower"]);
    let once_five = case.with(|case| case.ledger.data.topology.last_member = Some(4));
    assert!(refusal(once_five.scaled(2), Reason::LosesMajority).contains("2 of the 5 members"));
}

#[test]
fn members_that_were_removed_first_do_not_count_and_those_that_are_down_do() {
    for (roles, to, is_refused) in [
        (vec!["primary", "other", "other"], 1, false),
        (vec!["primary", "down", "down"], 1, false),
        (vec!["primary", "secondary", "other"], 1, true),
        (vec!["primary", "down", "secondary"], 2, true),
        (vec!["primary", "secondary"], 1, true),
        (vec!["primary", "secondary", "secondary", "secondary", "secondary"], 3, false),
    ] {
        let case =
            Case::of("mongodb-basic", "mongo:7.0", roles.len().try_into().unwrap()).with(|case| case.roles.clone_from(&roles));
        assert_eq!(case.scaled(to).reason == Reason::LosesMajority, is_refused, "{roles:?} to {to}");
    }
}

#[test]
fn a_scale_in_may_not_drop_a_shard() {
    for (from, image) in [("redis-basic", "redis:7"), ("kafka-basic", "kafka:3.9")] {
        let case = Case::of(from, image, 4)
            .with(|case| case.ledger.inspection.shards = [0, 2].map(|n| (n, "it has slots".to_owned())).into());
        assert!(refusal(case.scaled(2), Reason::LosesShard).contains("pod db-2, although it has slots"));
        passes(&case.scaled(3));
        passes(&case.scaled(0));
        passes(&case.clone().annotated(names::HOLD, "scale-in").scaled(2));
    }
}

#[test]
fn a_scale_out_may_not_put_a_separate_database_behind_the_service() {
    for (from, image, replication) in [
        ("postgres-basic", "postgres:17", ["-c", "primary_conninfo=host=db-0"]),
        ("mysql-basic", "mariadb:11.4", ["-e", "change master to master_host='db-0'"]),
        ("redis-basic", "redis:7", ["--replicaof", "db-0.db 6379"]),
        ("mongodb-basic", "mongo:7.0", ["--replSet", "rs0"]),
    ] {
        let case = Case::of(from, image, 1);
        assert!(refusal(case.scaled(2), Reason::SplitsData).contains("Service clients"), "{from}");
        let replicating = case.clone().with_arguments(&replication).merged(&json!({"spec": {"replicas": 2}}));
        passes(&case.ask("StatefulSet", &replicating.set, &case.set, &json!({})));
        passes(&Case::of(from, image, 0).scaled(2));
        passes(&case.clone().annotated(names::ALLOW_EMPTY_START, "db").scaled(2));
        passes(&case.clone().with(|case| case.ledger.data.topology.shared_service = None).scaled(2));
        passes(&case.clone().with(|case| case.ledger.data.topology.has_replicas = true).scaled(2));
        case.harmless_neighbours().iter().for_each(|neighbour| passes(&neighbour.scaled(2)));
    }
    let redis = Case::of("redis-basic", "redis:7", 1);
    refusal(with_config_map(redis.clone(), "maxmemory 1gb").scaled(2), Reason::SplitsData);
    passes(&with_config_map(redis.clone(), "replicaof db-0.db 6379").scaled(2));
    passes(&with_config_map(redis, "cluster-enabled yes").scaled(2));
    passes(&Case::of("postgres\nwith: {primaryService: db}", "postgres:17", 1).scaled(2));
}

#[test]
fn a_full_policy_gets_no_redis_that_would_lose_replicated_writes() {
    let created = |case: &Case| case.ask("StatefulSet", &case.set, &Value::Null, &json!({}));
    for from in ["redis", "redis-failover"] {
        let known = Case::of(from, "redis:7", 3);
        passes(&created(&known));
        let snapshots = known.with(|case| case.ledger = State::new("own"));
        passes(&created(&snapshots.clone().merged(&json!({"metadata": {"labels": {(names::TRIAL_COPY): "true"}}}))));
        let appends = snapshots.clone().with_arguments(&["--appendonly", "yes"]);
        assert!(refusal(created(&snapshots), Reason::CrashLosesWrites).contains("CONFIG SET"));
        refusal(appends.ask("StatefulSet", &snapshots.set, &appends.set, &json!({})), Reason::CrashLosesWrites);
        passes(&created(&appends));
        passes(&created(&snapshots.clone().with(|case| case.policy.push_str("cache: true"))));
        let edited = snapshots.clone().with_arguments(&["--maxclients", "100"]);
        passes(&snapshots.ask("StatefulSet", &edited.set, &snapshots.set, &json!({})));
    }
    passes(&created(&Case::of("redis-basic", "redis:7", 3)));
}
