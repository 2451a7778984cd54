//! Evictions of pods with a role, and scale-ins: what the webhook asks the API server, what it records, and how long it delays them.
#![expect(clippy::expect_used, clippy::indexing_slicing, reason = "a test ends where it fails")]

mod deletions;
mod slow_answers;

use std::sync::Arc;
use std::time::Duration;

use guardian_admission::Settings;
use guardian_cluster::clock::Clock;
use guardian_objects::names;
use guardian_testing::sim::{Key, Resource, World};
use guardian_testing::{Api, Fault, approval};
use guardian_webhook::Webhook;
use guardian_webhook::audit::Audit;
use guardian_webhook::paths::{Kind, Paths, WebhookPath};
use guardian_webhook::server::Handler as _;
use guardian_webhook::store::Store;
use hyper::body::Bytes;
use jiff::Timestamp;
use prometheus::Registry;
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::{Instant, advance, sleep};

const INSTALLATION: &str = "stateful-guardian";
const POLICY: &str = r#"
apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
role: {command: [role]}
hooks: {switchover: {command: [move], target: "role:primary"}, leave: {command: [leave]}}
"#;
const REJOINS: &str = r#"
apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks: {rejoin: {command: [rejoin]}}
"#;
/// The calls for an eviction of the primary, in this order.
const QUESTIONS: [&str; 4] = ["GET pods", "GET statefulsets", "GET namespaces", "GET leases"];

/// A cluster with a StatefulSet `redis` of two pods, the first of them the primary, and replicas of the webhook.
struct Cluster {
    api: Api,
    clock: Clock,
    tasks: JoinSet<()>,
}

struct Replica {
    webhook: Webhook,
    store: Arc<Store>,
}

impl Cluster {
    fn new() -> Self {
        Self::at(Timestamp::constant(1_780_000_000, 0))
    }

    fn at(now: Timestamp) -> Self {
        Self::with(now, POLICY)
    }

    fn with(now: Timestamp, text: &str) -> Self {
        let clock = Clock::simulated(now);
        let api = Api::new(clock.clone());
        let now = clock.now();
        api.world(|world| {
            let mut make = |key: Key, object: Value| world.create(&key, object, now).map(drop).expect("made");
            make(Resource::new("v1", "namespaces").named("", "shop"), json!({}));
            let policy = json!({"metadata": {"labels": {(names::POLICY): "true"}}, "data": {(names::POLICY_KEY): text}});
            make(Resource::new("v1", "configmaps").named("shop", "redis"), policy);
            let recorded = json!({"annotations": {"stateful-guardian.io/approvals": "recorded", "stateful-guardian.io/approvals-written": "1"}});
            let approvals = json!({"metadata": recorded, "data": {approval("shop", text): ""}});
            make(Resource::new("v1", "configmaps").named(INSTALLATION, names::APPROVALS), approvals);
            let guarded = json!({"metadata": {"annotations": {(names::INJECTED): "{}"}}});
            make(
                Resource::new("apps/v1", "statefulsets").named("shop", "redis"),
                json!({"spec": {"replicas": 2, "template": guarded, "selector": {"matchLabels": {(names::GUARDED): "true"}}}}),
            );
            make(pod_key("redis-0"), pod("primary"));
            make(pod_key("redis-1"), pod("replica"));
        });
        Self { api, clock, tasks: JoinSet::new() }
    }

    /// Starts a replica of the webhook that has listed everything, and that does not delete old Leases.
    async fn replica(&mut self, name: &str) -> Replica {
        let registry = Registry::new();
        let store = Store::new(self.api.process(name).client(), INSTALLATION, &registry).expect("a store");
        let audit = Audit::start(std::io::sink(), &registry).expect("an audit trail");
        let settings = Settings { image: "guardian:1".to_owned() };
        let clock = self.clock.clone();
        let paths = Arc::new(Paths::new(self.api.process(name).client(), "stateful-guardian"));
        let webhook =
            Webhook::new(paths, Arc::clone(&store), settings, audit, move || clock.now(), &registry).expect("a webhook");
        let watched = Arc::clone(&store);
        self.tasks.spawn(async move { watched.watch().await });
        while store.ready().is_err() {
            sleep(Duration::from_millis(1)).await;
        }
        Replica { webhook, store }
    }

    fn leases(&self) -> Vec<Value> {
        let resource = Resource::new("coordination.k8s.io/v1", "leases");
        self.api.world(|world| world.list(&resource, INSTALLATION).cloned().collect())
    }

    /// The calls of `replica` after the first `many` calls, without watches.
    fn calls_since(&self, replica: &str, many: usize) -> Vec<String> {
        let calls = self.api.calls().into_iter().skip(many).filter(|call| call.process == replica);
        calls.map(|call| call.kind).filter(|kind| !kind.starts_with("WATCH")).collect()
    }

    fn edit(&self, key: &Key, change: impl FnOnce(&mut Value)) {
        assert!(self.api.world(|world: &mut World| world.edit(key, change)), "{key:?}");
    }
}

impl Replica {
    /// Somebody applies `redis` with this number of replicas by a server-side apply.
    async fn applied(&self, from: u32, to: u32) {
        let managed = json!([{"manager": "flux", "operation": "Apply", "fieldsV1": {"f:spec": {"f:replicas": {}}}}]);
        let guarded = json!({"metadata": {"annotations": {(names::INJECTED): "{}"}}, "spec": {"containers": []}});
        let set = |replicas| {
            let metadata = json!({"name": "redis", "uid": "set-uid", "managedFields": managed});
            json!({"metadata": metadata, "spec": {"replicas": replicas, "template": guarded}})
        };
        let review = json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {
            "uid": "u", "operation": "UPDATE", "namespace": "shop", "name": "redis", "options": {"fieldManager": "flux"},
            "kind": {"group": "apps", "version": "v1", "kind": "StatefulSet"}, "object": set(to), "oldObject": set(from),
            "resource": {"group": "apps", "version": "v1", "resource": "statefulsets"},
        }});
        let called = WebhookPath { kind: Kind::Mutate, resources: Arc::new(["statefulsets".to_owned()]), is_required: false };
        assert_eq!(self.webhook.handle(called, Bytes::from(review.to_string())).await.status, 200);
    }

    /// The answer to a request to scale `redis`, and whether the number of replicas stays.
    async fn scaled(&self, from: u32, to: u32, dry_run: bool) -> bool {
        let scale = |replicas| json!({"metadata": {"name": "redis", "uid": "set-uid"}, "spec": {"replicas": replicas}});
        let review = json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {
            "uid": "u", "operation": "UPDATE", "namespace": "shop", "name": "redis", "subResource": "scale", "dryRun": dry_run,
            "kind": {"group": "autoscaling", "version": "v1", "kind": "Scale"}, "object": scale(to), "oldObject": scale(from),
            "resource": {"group": "apps", "version": "v1", "resource": "statefulsets"},
        }});
        let called =
            WebhookPath { kind: Kind::Mutate, resources: Arc::new(["statefulsets/scale".to_owned()]), is_required: false };
        let answer = self.webhook.handle(called, Bytes::from(review.to_string())).await;
        let answer: Value = serde_json::from_slice(&answer.body).expect("JSON");
        assert_eq!(answer["response"]["allowed"], true);
        answer["response"]["patch"].is_string()
    }

    async fn asked(&self, review: &Value) -> Value {
        let called = WebhookPath { kind: Kind::Validate, resources: Arc::new(["pods/eviction".to_owned()]), is_required: false };
        let answer = self.webhook.handle(called, Bytes::from(review.to_string())).await;
        assert_eq!(answer.status, 200);
        serde_json::from_slice::<Value>(&answer.body).expect("JSON")["response"].take()
    }

    async fn evict(&self, pod: &str) -> Value {
        self.asked(&eviction(pod)).await
    }
}

fn pod_key(name: &str) -> Key {
    Resource::new("v1", "pods").named("shop", name)
}

fn pod(role: &str) -> Value {
    json!({
        "metadata": {
            "labels": {(names::GUARDED): "true", (names::ROLE): role},
            "ownerReferences": [{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "redis", "uid": "s", "controller": true}],
        },
        "status": {
            "phase": "Running",
            "conditions": [{"type": "Ready", "status": "True"}],
            "containerStatuses": [{"name": "redis", "containerID": "containerd://1"}],
        },
    })
}

fn eviction(pod: &str) -> Value {
    json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {
        "uid": "u", "namespace": "shop", "name": pod, "operation": "CREATE", "subResource": "eviction",
        "kind": {"group": "policy", "version": "v1", "kind": "Eviction"}, "resource": {"group": "", "version": "v1", "resource": "pods"},
        "object": {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod, "namespace": "shop"}},
    }})
}

#[track_caller]
fn waits(answer: &Value, words: &str) {
    assert_eq!((&answer["allowed"], &answer["status"]["code"]), (&json!(false), &json!(429)), "{answer}");
    assert!(answer["status"]["message"].to_string().contains(words), "{answer}");
}

#[track_caller]
fn goes(answer: &Value, words: &str) {
    assert_eq!(answer["allowed"], true, "{answer}");
    assert!(answer["warnings"].to_string().contains(words), "{answer}");
}

#[tokio::test(start_paused = true)]
async fn the_primary_waits_until_the_time_of_its_hand_over_is_over_and_no_longer() {
    let mut cluster = Cluster::new();
    let replica = cluster.replica("webhook").await;
    let before = cluster.api.calls().len();
    waits(&replica.evict("redis-0").await, "pod redis-0 holds the role primary");
    assert_eq!(cluster.calls_since("webhook", before), [&QUESTIONS[..], &["POST leases"]].concat());
    let [lease] = &cluster.leases()[..] else { panic!("one Lease") };
    let uid = cluster.api.world(|world| world.get(&pod_key("redis-0")).expect("a pod")["metadata"]["uid"].clone());
    assert_eq!(lease["metadata"]["name"], format!("evict-{}", uid.as_str().expect("a uid")));
    assert_eq!(lease["metadata"]["labels"][names::HAND_OVER], "true");
    assert_eq!((&lease["spec"]["holderIdentity"], &lease["spec"]["leaseDurationSeconds"]), (&json!("shop/redis-0"), &json!(100)));

    let other = cluster.replica("other").await;
    advance(Duration::from_secs(95)).await;
    let before = cluster.api.calls().len();
    waits(&other.evict("redis-0").await, "can be evicted in any case");
    advance(Duration::from_secs(5)).await;
    goes(&other.evict("redis-0").await, "no switchover succeeded within 100 s");
    // If something else blocks the eviction, it does not wait a second time.
    advance(Duration::from_secs(60)).await;
    goes(&other.evict("redis-0").await, "no switchover succeeded within 100 s");
    assert_eq!(cluster.calls_since("other", before), [QUESTIONS, QUESTIONS, QUESTIONS].concat(), "nothing is written");
    assert_eq!(cluster.leases().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_hand_over_that_the_released_version_has_begun_goes_on() {
    let lease: Value = serde_json::from_str(include_str!("../../../../tests/testdata/released/lease.json")).expect("a Lease");
    let name = lease["metadata"]["name"].as_str().expect("a name");
    let began = lease["spec"]["acquireTime"].as_str().expect("a time").parse().expect("a time");
    let mut cluster = Cluster::at(began);
    cluster.edit(&pod_key("redis-0"), |pod| pod["metadata"]["uid"] = json!(name.replace("evict-", "")));
    cluster.api.put("coordination.k8s.io/v1", "leases", INSTALLATION, name, &lease);
    let replica = cluster.replica("webhook").await;
    advance(Duration::from_secs(95)).await;
    waits(&replica.evict("redis-0").await, "from 2026-12-20T13:39:2");
    advance(Duration::from_secs(5)).await;
    goes(&replica.evict("redis-0").await, "no switchover succeeded within 100 s");
    assert_eq!(cluster.leases().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_denial_says_why_the_role_has_not_moved_yet_and_what_to_do_once_nothing_is_tried_any_more() {
    let mut cluster = Cluster::new();
    let replica = cluster.replica("webhook").await;
    waits(&replica.evict("redis-0").await, "try again until the role has moved");
    let name = cluster.leases()[0]["metadata"]["name"].as_str().expect("a name").to_owned();
    let lease = Resource::new("coordination.k8s.io/v1", "leases").named(INSTALLATION, &name);
    let say = |setback: &str| {
        cluster.edit(&lease, |lease| lease["metadata"]["annotations"] = json!({(names::SWITCHOVER): setback}));
    };
    say("Retrying: no replica is connected; it is tried again while the eviction waits");
    waits(
        &replica.evict("redis-0").await,
        "The last attempt has failed (no replica is connected; it is tried again while the eviction waits); from 2026-",
    );
    say("Failed: cannot find move");
    let answer = replica.evict("redis-0").await;
    waits(&answer, "is not retried (cannot find move). Move the role with the application's own tools, or wait; from 2026-");
    assert_eq!(answer["status"]["details"]["causes"][0]["reason"], "DisruptionBudget", "as from a PodDisruptionBudget");
}

#[tokio::test(start_paused = true)]
async fn two_replicas_that_are_asked_at_the_same_moment_make_one_lease_and_answer_alike() {
    let mut cluster = Cluster::new();
    let (one, other) = (cluster.replica("one").await, cluster.replica("other").await);
    let (first, second) = tokio::join!(one.evict("redis-0"), other.evict("redis-0"));
    waits(&first, "from 2026-05-28T20:28:2");
    waits(&second, "from 2026-05-28T20:28:2");
    assert_eq!(cluster.leases().len(), 1);
    let made = cluster.api.calls().iter().filter(|call| call.kind == "POST leases").count();
    assert_eq!(made, 2, "each of them has found none");
}

#[tokio::test(start_paused = true)]
async fn a_dry_run_is_answered_alike_and_writes_nothing() {
    let mut cluster = Cluster::new();
    let replica = cluster.replica("webhook").await;
    let mut of_the_request = eviction("redis-0");
    of_the_request["request"]["dryRun"] = json!(true);
    let mut of_the_options = eviction("redis-0");
    of_the_options["request"]["object"]["deleteOptions"] = json!({"dryRun": ["All"]});
    for review in [of_the_request, of_the_options] {
        let before = cluster.api.calls().len();
        waits(&replica.asked(&review).await, "pod redis-0 holds the role primary");
        assert_eq!(cluster.calls_since("webhook", before), QUESTIONS);
    }
    assert_eq!(cluster.leases(), Vec::<Value>::new());
}

#[tokio::test(start_paused = true)]
async fn a_pod_that_is_not_or_no_longer_the_primary_goes_at_once() {
    let mut cluster = Cluster::new();
    let replica = cluster.replica("webhook").await;
    goes(&replica.evict("redis-1").await, "null");
    waits(&replica.evict("redis-0").await, "pod redis-0 holds the role primary");
    cluster.edit(&pod_key("redis-0"), |pod| pod["metadata"]["labels"][names::ROLE] = json!("replica"));
    let before = cluster.api.calls().len();
    goes(&replica.evict("redis-0").await, "null");
    assert_eq!(cluster.calls_since("webhook", before), QUESTIONS[..2]);
}

/// Writes the ledger as if the start of these pods had been answered.
fn answer(cluster: &Cluster, pods: &[&str]) {
    let answered = pods.iter().map(|name| {
        let uid = cluster.api.world(|world| world.get(&pod_key(name)).expect("a pod")["metadata"]["uid"].clone());
        let start = json!({"podUid": uid, "containerId": "containerd://1", "container": "redis", "restarts": 0, "created": "2026-01-01T00:00:00Z"});
        (name.replace("redis-", ""), start)
    });
    let state = json!({"format": 1, "setUid": "s", "answered": answered.collect::<serde_json::Map<_, _>>()});
    cluster.api.put("v1", "configmaps", "shop", "guardian-ledger-redis", &json!({"data": {"state": state.to_string()}}));
}

#[tokio::test(start_paused = true)]
async fn a_pod_waits_until_the_rejoin_of_another_one_is_in_the_ledger_and_goes_if_that_cannot_be_read() {
    let mut cluster = Cluster::with(Timestamp::constant(1_780_000_000, 0), REJOINS);
    let replica = cluster.replica("webhook").await;
    answer(&cluster, &["redis-0"]);
    goes(&replica.evict("redis-0").await, "null");
    let renewed = json!({"spec": {"holderIdentity": "x", "renewTime": "2026-05-28T20:26:40.000000Z"}});
    cluster.api.put("coordination.k8s.io/v1", "leases", INSTALLATION, "guardian-controller", &renewed);
    for call in ["LIST pods", "LIST configmaps"] {
        cluster.api.fail_next(call, Fault::Status(500));
        goes(&replica.evict("redis-0").await, "null");
    }
    for _ in 0..2 {
        waits(&replica.evict("redis-0").await, "pod redis-0 waits for pod redis-1, whose `join` or `rejoin` has not ended");
    }
    let waiting = cluster.leases().into_iter().find(|lease| lease["metadata"]["name"] != "guardian-controller").expect("a Lease");
    assert_eq!(
        (&waiting["spec"]["holderIdentity"], &waiting["spec"]["leaseDurationSeconds"]),
        (&json!("shop/redis-0"), &json!(600))
    );
    answer(&cluster, &["redis-0", "redis-1"]);
    goes(&replica.evict("redis-0").await, "null");
}

#[tokio::test(start_paused = true)]
async fn a_hold_lets_the_primary_go() {
    let mut cluster = Cluster::new();
    let replica = cluster.replica("webhook").await;
    let set = Resource::new("apps/v1", "statefulsets").named("shop", "redis");
    let namespace = Resource::new("v1", "namespaces").named("", "shop");
    for key in [set, namespace] {
        cluster.edit(&key, |object| object["metadata"]["annotations"] = json!({(names::HOLD): "incident"}));
        goes(&replica.evict("redis-0").await, "on hold");
        cluster.edit(&key, |object| object["metadata"]["annotations"] = json!({}));
    }
    waits(&replica.evict("redis-0").await, "pod redis-0 holds the role primary");
}

/// Whatever error any of the calls has, the pod can be evicted, and the answer arrives in time.
#[tokio::test(start_paused = true)]
async fn a_cluster_that_answers_with_errors_never_holds_a_pod() {
    for kind in QUESTIONS.into_iter().chain(["POST leases"]) {
        for fault in [Fault::Status(403), Fault::Status(404), Fault::Status(500), Fault::Status(429), Fault::Cut] {
            if (kind, fault) == ("GET leases", Fault::Status(404)) {
                continue; // this is the normal answer if there is no Lease
            }
            let mut cluster = Cluster::new();
            let replica = cluster.replica("webhook").await;
            cluster.api.fail_next(kind, fault);
            let asked = Instant::now();
            let answer = replica.evict("redis-0").await;
            assert_eq!(answer["allowed"], true, "{kind} {fault:?}: {answer}");
            assert_eq!(answer["warnings"].as_array().map(Vec::len), Some(1), "{kind} {fault:?}: {answer}");
            assert!(asked.elapsed() < Duration::from_secs(2), "{kind} {fault:?}: {:?}", asked.elapsed());
            assert_eq!(cluster.leases(), Vec::<Value>::new());
        }
    }
}

/// Names that are not valid in Kubernetes must not become part of a URL.
#[tokio::test(start_paused = true)]
async fn a_name_that_is_a_path_is_not_asked_for() {
    let mut cluster = Cluster::new();
    let replica = cluster.replica("webhook").await;
    let before = cluster.api.calls().len();
    for name in ["", "..", "../secrets/key", "a/b", "a%2fb", "a?b", "a#b", "A", "a b", "a\nb"] {
        goes(&replica.evict(name).await, "could not be read");
        let mut elsewhere = eviction("redis-0");
        elsewhere["request"]["namespace"] = json!(name);
        goes(&replica.asked(&elsewhere).await, "could not be read");
    }
    assert_eq!(cluster.calls_since("webhook", before), Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn leases_of_the_past_are_swept_and_no_other() {
    let mut cluster = Cluster::new();
    let replica = cluster.replica("webhook").await;
    let controllers = Resource::new("coordination.k8s.io/v1", "leases").named(INSTALLATION, "guardian-controller");
    cluster.api.world(|world| world.create(&controllers, json!({}), Timestamp::UNIX_EPOCH).map(drop)).expect("made");
    waits(&replica.evict("redis-0").await, "pod redis-0 holds the role primary");
    for sweeper in [&replica.store, &cluster.replica("other").await.store] {
        let (store, clock) = (Arc::clone(sweeper), cluster.clock.clone());
        cluster.tasks.spawn(async move { store.sweep(move || clock.now()).await });
    }

    sleep(Duration::from_secs(9 * 60)).await;
    assert_eq!(cluster.leases().len(), 2, "a drain that goes on is not held up again");
    goes(&replica.evict("redis-0").await, "no switchover succeeded within 100 s");
    sleep(Duration::from_secs(2 * 60)).await;
    let names: Vec<Value> = cluster.leases().iter().map(|lease| lease["metadata"]["name"].clone()).collect();
    assert_eq!(names, ["guardian-controller"]);
    waits(&replica.evict("redis-0").await, "from 2026-05-28T20:39:2");
}

#[tokio::test(start_paused = true)]
async fn a_scale_in_is_recorded_once_by_all_replicas_until_it_is_taken_back() {
    let mut cluster = Cluster::new();
    let (one, other) = (cluster.replica("one").await, cluster.replica("other").await);
    assert!(
        !one.scaled(5, 3, true).await && cluster.leases().is_empty(),
        "a dry run shows the requested number, and records nothing"
    );
    assert!(one.scaled(5, 3, false).await);
    let recorded = cluster.leases();
    assert_eq!(recorded[0]["metadata"]["name"], "scale-in-set-uid");
    assert_eq!(recorded[0]["spec"]["holderIdentity"], "shop/redis-3");
    assert!(other.scaled(5, 3, false).await);
    assert_eq!(cluster.leases(), recorded, "autoscalers repeat themselves");
    assert!(other.scaled(5, 4, false).await);
    assert_eq!(cluster.leases()[0]["spec"]["holderIdentity"], "shop/redis-4");
    assert!(!one.scaled(5, 5, false).await);
    assert!(cluster.leases().is_empty(), "it is taken back");
}

/// The second call sees the number that the first one has restored.
#[tokio::test(start_paused = true)]
async fn a_scale_in_lasts_although_another_webhook_has_the_request_judged_again() {
    let mut cluster = Cluster::new();
    let (one, other) = (cluster.replica("one").await, cluster.replica("other").await);
    one.applied(5, 3).await;
    other.applied(5, 5).await;
    assert_eq!(cluster.leases().len(), 1);
    sleep(Duration::from_secs(60)).await;
    other.applied(5, 5).await;
    assert!(cluster.leases().is_empty(), "it is taken back");
}

#[tokio::test(start_paused = true)]
async fn a_scale_in_that_cannot_be_recorded_happens_at_once() {
    let mut cluster = Cluster::new();
    let replica = cluster.replica("one").await;
    cluster.api.fail_next("POST leases", Fault::Status(500));
    assert!(!replica.scaled(5, 3, false).await);
}
