//! The webhook as the API server sees it: through its real socket, with a cluster in memory.
#![expect(clippy::expect_used, clippy::indexing_slicing, reason = "a test ends where it fails")]

mod approvals;
mod hostile;
mod recreated;
mod successors;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures::future::join_all;
use guardian_admission::Settings;
use guardian_cluster::clock::Clock;
use guardian_objects::names;
use guardian_testing::sim::{Key, Resource};
use guardian_testing::{Api, Fault, approval};
use guardian_webhook::Webhook;
use guardian_webhook::audit::Audit;
use guardian_webhook::configured::Configured;
use guardian_webhook::paths::{Kind, Paths};
use guardian_webhook::server::tls::{self, Certificates, Oldest};
use guardian_webhook::server::{self, Bounds, Metrics};
use guardian_webhook::store::Store;
use http_body_util::{BodyExt as _, Full};
use hyper::Request;
use hyper::body::Bytes;
use hyper_util::rt::TokioIo;
use jiff::Timestamp;
use prometheus::Registry;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, RootCertStore};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio_rustls::TlsConnector;
use tokio_util::sync::CancellationToken;

const NAME: &str = "guardian-webhook.stateful-guardian.svc";
const INSTALLATION: &str = "stateful-guardian";
const CONFIGURATIONS: &str = "stateful-guardian";
const POLICY: &str = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nhooks:\n  preStop: {command: [save]}\n";

/// A running webhook with its cluster, and a connection to it.
struct Served {
    api: Api,
    store: Arc<Store>,
    connection: hyper::client::conn::http1::SendRequest<Full<Bytes>>,
    _directory: tempfile::TempDir,
    _tasks: JoinSet<()>,
}

impl Served {
    async fn start(api: Api) -> Self {
        let registry = Registry::new();
        let store = Store::new(api.process("webhook").client(), INSTALLATION, &registry).expect("a store");
        let audit = Audit::start(std::io::sink(), &registry).expect("an audit trail");
        let settings = Settings { image: "guardian:1".to_owned() };
        let paths = Arc::new(Paths::new(api.process("webhook").client(), CONFIGURATIONS));
        let webhook =
            Webhook::new(paths, Arc::clone(&store), settings, audit, || Timestamp::UNIX_EPOCH, &registry).expect("a webhook");

        let directory = tempfile::tempdir().expect("a directory");
        let root = write_certificates(directory.path());
        let certificates = Certificates::new(directory.path(), &[NAME.to_owned()], &registry).expect("certificates");
        certificates.look(Clock::system().now()).expect("a pair");
        let tls = tls::config(certificates, Oldest::Tls13, None).expect("TLS");
        let listener = server::bind("127.0.0.1:0".parse().expect("an address")).expect("a port");
        let address = listener.local_addr().expect("bound");
        let metrics = Metrics::new(&registry, "webhook").expect("metrics");

        let mut tasks = JoinSet::new();
        tasks.spawn(server::serve(listener, tls, Arc::new(webhook), Bounds::default(), metrics, CancellationToken::new()));
        let tcp = TcpStream::connect(address).await.expect("a connection");
        let name = ServerName::try_from(NAME).expect("a name");
        let stream = TlsConnector::from(client(root)).connect(name, tcp).await.expect("TLS");
        let (connection, driver) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.expect("HTTP");
        tasks.spawn(async move { drop(driver.await) });
        Self { api, store, connection, _directory: directory, _tasks: tasks }
    }

    /// Starts the webhook and waits until it has listed everything.
    async fn ready(api: Api) -> Self {
        let mut served = Self::start(api).await;
        let store = Arc::clone(&served.store);
        served._tasks.spawn(async move { store.watch().await });
        while served.store.ready().is_err() {
            tokio::task::yield_now().await;
        }
        served
    }

    async fn post(&mut self, path: &str, body: impl Into<Bytes>) -> (u16, Value) {
        let request = Request::post(path).header("host", NAME).header("content-type", "application/json");
        self.connection.ready().await.expect("the connection is kept");
        let answer =
            self.connection.send_request(request.body(Full::new(body.into())).expect("a request")).await.expect("an answer");
        let status = answer.status().as_u16();
        let body = answer.into_body().collect().await.expect("a body").to_bytes();
        (status, serde_json::from_slice(&body).expect("JSON"))
    }
}

fn client(root: rustls::pki_types::CertificateDer<'static>) -> Arc<ClientConfig> {
    let mut roots = RootCertStore::empty();
    roots.add(root).expect("a root");
    let builder = ClientConfig::builder_with_provider(Arc::new(guardian_cluster::tls::provider()));
    let builder = builder.with_protocol_versions(&[&rustls::version::TLS13]).expect("versions");
    Arc::new(builder.with_root_certificates(roots).with_no_client_auth())
}

fn write_certificates(directory: &Path) -> rustls::pki_types::CertificateDer<'static> {
    let mut authority = CertificateParams::default();
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = CertifiedIssuer::self_signed(authority, KeyPair::generate().expect("a key")).expect("a CA");
    let key = KeyPair::generate().expect("a key");
    let leaf = CertificateParams::new(vec![NAME.to_owned()]).expect("a name").signed_by(&key, &authority).expect("a leaf");
    for (file, text) in [("tls.crt", leaf.pem()), ("tls.key", key.serialize_pem()), ("ca.crt", authority.pem())] {
        std::fs::write(directory.join(file), text).expect("written");
    }
    authority.der().clone()
}

fn review(uid: &str, operation: &str, kind: &str, object: &Value) -> String {
    let (group, resource) = if kind == "StatefulSet" { ("apps", "statefulsets") } else { ("", "configmaps") };
    json!({
        "apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview",
        "request": {
            "uid": uid, "operation": operation, "namespace": "shop", "name": "redis", "dryRun": false,
            "kind": {"group": group, "version": "v1", "kind": kind},
            "resource": {"group": group, "version": "v1", "resource": resource},
            "userInfo": {"username": "somebody"}, "object": object, "oldObject": null,
        },
    })
    .to_string()
}

fn set() -> Value {
    let template =
        json!({"metadata": {"labels": {"app": "redis"}}, "spec": {"containers": [{"name": "redis", "image": "redis:5"}]}});
    json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "redis"}, "spec": {"serviceName": "redis", "template": template}})
}

fn policy(text: &str) -> Value {
    json!({
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "redis", "labels": {(names::POLICY): "true"}},
        "data": {(names::POLICY_KEY): text},
    })
}

fn policy_key() -> Key {
    Resource::new("v1", "configmaps").named("shop", "redis")
}

/// A cluster in which the guardian is installed, and whose user may run commands in pods.
fn cluster() -> Api {
    let (api, now) = (Api::new(Clock::system()), Clock::system().now());
    let map = json!({"apiVersion": "v1", "kind": "ConfigMap"});
    api.world(|world| world.create(&approvals_key(), map, now).map(drop)).expect("created");
    for (kind, path, resource) in [("mutating", "/mutate", "statefulsets"), ("validating", "/validate", "configmaps")] {
        let service = json!({"name": "guardian-webhook", "path": path});
        let webhook = json!({"name": "one", "clientConfig": {"service": service}, "rules": [{"resources": [resource]}]});
        api.world(|world| world.create(&configuration(kind), json!({"webhooks": [webhook]}), now).map(drop)).expect("created");
    }
    api.allow_exec("somebody", "shop");
    api
}

fn configuration(kind: &str) -> Key {
    Resource::new("admissionregistration.k8s.io/v1", &format!("{kind}webhookconfigurations")).named("", CONFIGURATIONS)
}

fn approvals_key() -> Key {
    Resource::new("v1", "configmaps").named(INSTALLATION, names::APPROVALS)
}

/// Stores a policy without the webhook.
fn sneak(api: &Api, key: &Key, text: &str) {
    let now = Clock::system().now();
    api.world(|world| world.create(key, policy(text), now).map(drop)).expect("created");
}

/// Approves the policy with this text.
fn approve(api: &Api, text: &str) {
    let approval = approval("shop", text);
    api.world(|world| world.edit(&approvals_key(), |map| map["data"][&approval] = json!("")));
}

fn patch(answer: &Value) -> Option<Value> {
    let patch = STANDARD.decode(answer["response"]["patch"].as_str()?).expect("base64");
    Some(serde_json::from_slice(&patch).expect("JSON"))
}

#[tokio::test]
async fn every_answer_carries_the_uid_of_its_request() {
    let mut served = Served::ready(cluster()).await;
    let cases = [
        ("/mutate", review("u-set", "CREATE", "StatefulSet", &set()), "u-set", true),
        ("/mutate", review("u-delete", "DELETE", "StatefulSet", &Value::Null), "u-delete", true),
        ("/mutate", review("u-odd", "CREATE", "StatefulSet", &json!({"spec": {"template": 7}})), "u-odd", true),
        ("/validate", review("u-good", "CREATE", "ConfigMap", &policy(POLICY)), "u-good", true),
        ("/validate", review("u-bad", "CREATE", "ConfigMap", &policy("nonsense")), "u-bad", false),
    ];
    for (path, body, uid, allowed) in cases {
        let (status, answer) = served.post(path, body).await;
        assert_eq!(status, 200, "{uid}");
        assert_eq!(answer["response"]["uid"], uid);
        assert_eq!(answer["response"]["allowed"], allowed, "{answer}");
    }
}

#[tokio::test]
async fn what_is_no_review_is_refused_and_the_next_one_is_served() {
    let mut served = Served::ready(cluster()).await;
    let good = review("u", "CREATE", "StatefulSet", &set());
    let cases = [
        ("not JSON", "AdmissionReview"),
        ("{}", "AdmissionReview"),
        (&good.replace("admission.k8s.io/v1", "admission.k8s.io/v1beta1"), "admission.k8s.io/v1"),
        (r#"{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview"}"#, "request"),
        (&good.replace("\"u\"", "\"\""), "uid"),
    ];
    for (body, said) in cases {
        let (status, answer) = served.post("/mutate", body.to_owned()).await;
        assert_eq!(status, 400, "{body}");
        assert!(answer["error"].as_str().is_some_and(|error| error.contains(said)), "{body}: {answer}");
        let (status, _) = served.post("/mutate", good.clone()).await;
        assert_eq!(status, 200, "after {body}");
    }
}

#[tokio::test]
async fn a_webhook_that_has_not_listed_the_policies_says_that_it_is_not_there() {
    let api = cluster();
    let mut served = Served::start(api).await;
    let (status, answer) = served.post("/mutate", review("u", "CREATE", "StatefulSet", &set())).await;
    assert_eq!(status, 503, "{answer}");
}

#[tokio::test]
async fn a_policy_that_the_watch_has_not_brought_yet_is_asked_for() {
    let api = cluster();
    // Everything is listed once; then the watch is stopped.
    let mut served = Served::start(api.clone()).await;
    let stop = CancellationToken::new();
    let watching = stop.run_until_cancelled(served.store.watch());
    let until_ready = async {
        while served.store.ready().is_err() {
            tokio::task::yield_now().await;
        }
        stop.cancel();
    };
    tokio::join!(watching, until_ready);
    let (_, answer) = served.post("/mutate", review("u", "CREATE", "StatefulSet", &set())).await;
    assert_eq!(patch(&answer), None, "there is no policy");
    approve(&served.api, POLICY);
    sneak(&served.api, &policy_key(), POLICY);
    let (_, answer) = served.post("/mutate", review("u", "CREATE", "StatefulSet", &set())).await;
    assert!(patch(&answer).is_some(), "{answer}");
}

#[tokio::test]
async fn a_policy_that_went_bad_leaves_its_last_good_revision_in_force() {
    let api = cluster();
    approve(&api, POLICY);
    sneak(&api, &policy_key(), POLICY);
    let mut served = Served::ready(api).await;
    let (_, good) = served.post("/mutate", review("u", "CREATE", "StatefulSet", &set())).await;
    assert!(patch(&good).is_some(), "{good}");
    let other = Resource::new("v1", "configmaps").named("shop", "other");
    served.api.world(|world| world.edit(&policy_key(), |map| map["data"][names::POLICY_KEY] = json!("nonsense")));
    sneak(&served.api, &other, POLICY);
    // The watch reports the second policy after the invalid one, so when it is there, the invalid one has been read.
    while served.store.facts().policies["shop"].len() < 2 {
        tokio::task::yield_now().await;
    }
    let (_, answer) = served.post("/mutate", review("u", "CREATE", "StatefulSet", &set())).await;
    assert!(patch(&answer).is_some(), "{answer}");
    assert!(answer["response"]["warnings"].to_string().contains("other"), "both are in force: {answer}");
}

/// Anybody who can reach the port could send a review in the name of any user.
#[tokio::test(start_paused = true)]
async fn only_the_paths_that_its_own_configurations_name_lead_to_the_webhook() {
    let api = cluster();
    let paths = Paths::new(api.process("webhook").client(), CONFIGURATIONS);
    let kind = async |path| paths.find(path).await.map(|entrance| entrance.kind);
    assert_eq!(kind("/mutate").await, Some(Kind::Mutate));
    assert_eq!(kind("/validate").await, Some(Kind::Validate));

    let rename = |map: &mut Value| map["webhooks"][0]["clientConfig"]["service"]["path"] = json!("/mutate/5ec2e7");
    assert!(api.world(|world| world.edit(&configuration("mutating"), rename)));
    assert_eq!(kind("/mutate/5ec2e7").await, Some(Kind::Mutate), "a new path is known with its first call");
    assert_eq!(paths.find("/mutate").await, None);

    let before = api.calls().len();
    let guesses: Vec<String> = (0..1000).map(|guess| format!("/mutate/{guess}")).collect();
    assert!(join_all(guesses.iter().map(|guess| paths.find(guess))).await.iter().all(Option::is_none));
    assert_eq!(api.calls().len() - before, 2, "both configurations are read once, however many guess");
}

#[tokio::test(start_paused = true)]
async fn the_paths_are_learned_from_a_slow_api_server() {
    let api = cluster();
    api.slow_down(Duration::from_secs(2));
    let paths = Paths::new(api.process("webhook").client(), CONFIGURATIONS);
    paths.find("").await;
    assert_eq!(paths.ready(), Ok(()));
}

/// The API server shows the path of a webhook that it cannot reach to whoever applies a policy.
#[tokio::test]
async fn a_path_is_of_no_use_for_other_resources_than_those_of_its_webhook() {
    let mut served = Served::ready(cluster()).await;
    let (status, answer) = served.post("/validate", review("u", "CREATE", "StatefulSet", &set())).await;
    assert_eq!((status, answer["error"].as_str()), (400, Some("this path is for reviews of other resources")));
}

#[tokio::test(start_paused = true)]
async fn paths_that_were_removed_for_a_while_are_found_again_without_a_call() {
    let api = cluster();
    let paths = Paths::new(api.process("webhook").client(), CONFIGURATIONS);
    let become_ready = async |wanted: bool| {
        while paths.ready().is_ok() != wanted {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    let replaced = async {
        become_ready(true).await;
        let kinds = ["mutating", "validating"];
        let webhooks = kinds.map(|kind| {
            let mut taken = Value::Null;
            api.world(|world| world.edit(&configuration(kind), |map| taken = map["webhooks"].take()));
            taken
        });
        assert_eq!(paths.find("/").await, None);
        become_ready(false).await;
        for (kind, webhooks) in kinds.into_iter().zip(webhooks) {
            api.world(|world| world.edit(&configuration(kind), |map| map["webhooks"] = webhooks));
        }
        become_ready(true).await;
    };
    tokio::select! {
        () = replaced => {}
        () = paths.learn() => unreachable!("it reads on"),
    }
}

/// Nothing else fails when the API server does not call the webhook any more.
#[tokio::test(start_paused = true)]
async fn a_webhook_configuration_that_was_deleted_is_reported_until_it_is_back() {
    let (api, registry) = (cluster(), Registry::new());
    let configured =
        Configured::new(api.process("webhook").client(), CONFIGURATIONS, INSTALLATION, &registry).expect("fresh metrics");
    let there = |kind: &str| {
        let text = prometheus::TextEncoder::new().encode_to_string(&registry.gather()).expect("text");
        let start = format!("guardian_webhook_configured{{configuration=\"{kind}WebhookConfiguration\"}} ");
        text.lines().find_map(|line| line.strip_prefix(&start)).map(str::to_owned)
    };
    let told = || {
        api.world(|world| {
            let events = Resource::new("events.k8s.io/v1", "events");
            let notes = world.list(&events, INSTALLATION).map(|event| event["note"].as_str().unwrap_or_default().to_owned());
            notes.collect::<Vec<_>>()
        })
    };
    let until = async |mutating: &str| {
        while there("Mutating").as_deref() != Some(mutating) || there("Validating").as_deref() != Some("1") {
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    };
    let story = async {
        until("1").await;
        assert!(told().is_empty());
        let deleted = api.world(|world| world.delete(&configuration("mutating"))).expect("it was there");
        until("0").await;
        tokio::time::sleep(Duration::from_secs(300)).await;
        let [note] = told().try_into().expect("one Event that counts");
        assert!(note.contains("no MutatingWebhookConfiguration") && note.contains("Apply the guardian's manifests"), "{note}");
        api.world(|world| world.create(&configuration("mutating"), deleted, Clock::system().now()).map(drop)).expect("created");
        until("1").await;
    };
    tokio::select! {
        () = story => {}
        () = configured.watch() => unreachable!("it looks on"),
    }
}

/// Nothing shows it until the webhook is down, and then requests are refused.
#[tokio::test(start_paused = true)]
async fn a_webhook_that_would_block_requests_is_reported_once() {
    let api = cluster();
    let configured =
        Configured::new(api.process("webhook").client(), CONFIGURATIONS, INSTALLATION, &Registry::new()).expect("fresh metrics");
    let fails = |name: &str| json!({"name": name, "failurePolicy": "Fail", "clientConfig": {}});
    let webhooks = json!({"webhooks": [fails("policies.stateful-guardian.io"), fails("evictions.stateful-guardian.io")]});
    api.put("admissionregistration.k8s.io/v1", "validatingwebhookconfigurations", "", CONFIGURATIONS, &webhooks);
    let looks = tokio::time::timeout(Duration::from_secs(300), configured.watch()).await;
    assert!(looks.is_err(), "it looks on");
    let events = Resource::new("events.k8s.io/v1", "events");
    let notes: Vec<String> =
        api.world(|world| world.list(&events, INSTALLATION).map(|event| event["note"].to_string()).collect());
    let [note] = notes.try_into().expect("one Event that counts");
    assert!(note.contains(", evictions.stateful-guardian.io has failurePolicy: Fail") && !note.contains("policies."), "{note}");
}

/// As if the API server had died: its connection stays open.
#[tokio::test(start_paused = true)]
async fn a_list_that_is_never_answered_is_requested_again() {
    let api = cluster();
    let store = Store::new(api.process("webhook").client(), INSTALLATION, &Registry::new()).expect("a store");
    api.fail_next("LIST priorityclasses", Fault::Silence);
    let watching = store.watch();
    let ready = async {
        while store.ready().is_err() {
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    };
    let began = tokio::time::Instant::now();
    tokio::select! {
        () = ready => assert!(began.elapsed() > Duration::from_secs(10), "a list was silent"),
        _ = watching => unreachable!(),
    }
}
