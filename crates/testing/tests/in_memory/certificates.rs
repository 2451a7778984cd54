//! The certificates of the webhooks: one Secret, two webhook configurations, and several replicas that look after them.
#![expect(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test ends where it fails")]

use std::collections::BTreeSet;
use std::time::Duration;

use guardian_cluster::clock::Clock;
use guardian_testing::sim::{Key, Resource};
use guardian_testing::{Api, Fault};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::ByteString;
use kube::Client;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;
use webhook_certs::{Config, Error, Lives, Pass, Published, ensure_once};

const MUTATING: &str = "mutatingwebhookconfigurations";
const VALIDATING: &str = "validatingwebhookconfigurations";

/// A cluster with both webhook configurations, which have two webhooks and one.
struct Cluster(Api);

impl Cluster {
    fn new() -> Self {
        let webhook =
            |name: &str| json!({"name": name, "clientConfig": {"service": {"name": "guardian", "namespace": "guardian-system"}}});
        let api = Api::new(Clock::simulated(now()));
        put(&api, &configuration(MUTATING), &json!({"webhooks": [webhook("sets"), webhook("pods")]}));
        put(&api, &configuration(VALIDATING), &json!({"webhooks": [webhook("policies")]}));
        Self(api)
    }

    fn client(&self) -> Client {
        self.0.process("webhook").client()
    }

    async fn pass(&self) -> Result<Pass, Error> {
        ensure_once(self.client(), config(), now()).await
    }

    fn get(&self, key: &Key) -> Value {
        get(&self.0, key)
    }

    fn lose_secret(&self) {
        self.0.world(|world| world.delete(&secret())).unwrap();
    }

    /// A key of the Secret.
    fn text(&self, key: &str) -> String {
        text(&self.get(&secret())["data"][key])
    }

    fn bundles(&self) -> Vec<String> {
        let of = |plural| self.get(&configuration(plural))["webhooks"].as_array().unwrap().clone();
        let webhooks = [MUTATING, VALIDATING].into_iter().flat_map(of);
        webhooks.map(|webhook| text(&webhook["clientConfig"]["caBundle"])).collect()
    }

    fn calls(&self) -> Vec<String> {
        self.0.calls().into_iter().map(|call| call.kind).collect()
    }

    fn writes(&self) -> Vec<String> {
        self.calls().into_iter().filter(|call| !call.starts_with("GET")).collect()
    }
}

fn configuration(plural: &str) -> Key {
    Resource::new("admissionregistration.k8s.io/v1", plural).named("", "guardian")
}

fn secret() -> Key {
    Resource::new("v1", "secrets").named("guardian-system", "guardian-certs")
}

fn put(api: &Api, Key { resource, namespace, name }: &Key, object: &Value) {
    api.put(&resource.api_version, &resource.plural, namespace, name, object);
}

fn get(api: &Api, key: &Key) -> Value {
    api.world(|world| world.get(key).cloned()).unwrap()
}

fn text(encoded: &Value) -> String {
    let bytes: ByteString = serde_json::from_value(encoded.clone()).unwrap();
    String::from_utf8(bytes.0).unwrap()
}

fn config() -> Config {
    Config {
        namespace: "guardian-system".into(),
        secret: "guardian-certs".into(),
        service: "guardian".into(),
        mutating: "guardian".into(),
        validating: "guardian".into(),
        lives: Lives::default(),
    }
}

fn now() -> Timestamp {
    "2026-01-01T00:00:00Z".parse().unwrap()
}

/// Keeps the certificates while a story happens.
async fn run(cluster: &Cluster, config: Config, story: impl Future<Output = ()>) {
    let (clock, shutdown) = (Clock::simulated(now()), CancellationToken::new());
    let story = async {
        story.await;
        shutdown.cancel();
    };
    tokio::join!(story, webhook_certs::run(cluster.client(), config, || clock.now(), shutdown.clone()));
}

async fn seconds(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

#[tokio::test(start_paused = true)]
async fn the_first_pass_makes_all_and_the_second_writes_nothing() {
    let cluster = Cluster::new();
    let first = cluster.pass().await.unwrap();
    assert_eq!((first.mutating, first.validating), (Published::Patched, Published::Patched));
    assert_eq!(first.not_after, "2026-04-01T00:00:00Z".parse().unwrap());
    let writes = ["POST secrets".to_owned(), format!("PATCH {MUTATING}"), format!("PATCH {VALIDATING}")];
    assert_eq!(cluster.writes(), writes);
    assert_eq!(cluster.get(&secret())["type"], "kubernetes.io/tls");
    assert_eq!(cluster.bundles(), vec![cluster.text("ca.crt"); 3]);
    let calls = cluster.calls().len();
    let second = cluster.pass().await.unwrap();
    assert_eq!((second.renewed.len(), second.mutating, second.validating), (0, Published::Unchanged, Published::Unchanged));
    assert_eq!(cluster.writes(), writes);
    assert_eq!(cluster.calls().len(), calls + 3, "three reads");
}

#[tokio::test(start_paused = true)]
async fn two_replicas_that_start_at_once_agree_on_one_pair() {
    let cluster = Cluster::new();
    let (one, other) = tokio::join!(cluster.pass(), cluster.pass());
    let (one, other) = (one.unwrap(), other.unwrap());
    assert_eq!([one.renewed.is_empty(), other.renewed.is_empty()].iter().filter(|reads| **reads).count(), 1);
    assert_eq!(cluster.calls().iter().filter(|call| *call == "POST secrets").count(), 2, "both have tried");
    assert_eq!(cluster.bundles(), vec![cluster.text("ca.crt"); 3]);
}

#[tokio::test(start_paused = true)]
async fn a_secret_that_was_written_in_between_is_read_again_and_kept() {
    let (theirs, cluster) = (Cluster::new(), Cluster::new());
    theirs.pass().await.unwrap();
    let filled = theirs.get(&secret());
    // The Secret was installed empty; another replica fills it between the read and the write.
    put(&cluster.0, &secret(), &json!({"type": "Opaque"}));
    let by_other = filled.clone();
    cluster.0.before_next("PUT secrets", move |api| put(api, &secret(), &by_other));
    assert_eq!(cluster.pass().await.unwrap().renewed, [""; 0]);
    assert_eq!(cluster.get(&secret())["data"], filled["data"]);
}

#[tokio::test(start_paused = true)]
async fn a_half_written_secret_is_repaired_and_what_else_it_holds_stays() {
    let cluster = Cluster::new();
    cluster.pass().await.unwrap();
    let mut damaged = cluster.get(&secret());
    damaged["data"].as_object_mut().unwrap().remove("tls.key");
    damaged["data"]["note"] = "bm90ZQ==".into();
    put(&cluster.0, &secret(), &damaged);
    let bundle = cluster.text("ca.crt");
    assert_eq!(cluster.pass().await.unwrap().renewed, ["there was no leaf that clients would accept"]);
    assert_eq!(cluster.text("ca.crt"), bundle, "the CA is kept");
    assert_eq!(cluster.text("note"), "note");
}

#[tokio::test(start_paused = true)]
async fn a_secret_of_somebody_else_is_refused_and_left_alone() {
    let cluster = Cluster::new();
    put(&cluster.0, &secret(), &json!({"data": {"password": "aHVudGVyMg=="}}));
    let error = cluster.pass().await.unwrap_err().to_string();
    assert!(error.starts_with("Secret guardian-system/guardian-certs holds data of somebody else"), "{error}");
    assert!(error.contains("app.kubernetes.io/managed-by=stateful-guardian"), "{error}");
    assert_eq!(cluster.writes(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn webhook_configurations_that_are_not_there_yet_are_no_error() {
    let cluster = Cluster::new();
    cluster.0.world(|world| world.delete(&configuration(MUTATING))).unwrap();
    let done = cluster.pass().await.unwrap();
    assert_eq!((done.mutating, done.validating), (Published::Missing, Published::Patched));
}

#[tokio::test(start_paused = true)]
async fn only_a_bundle_that_differs_is_patched_and_only_in_the_version_that_was_read() {
    let cluster = Cluster::new();
    cluster.pass().await.unwrap();
    let mut changed = cluster.get(&configuration(MUTATING));
    changed["webhooks"][1]["clientConfig"]["caBundle"] = "b3RoZXI=".into();
    put(&cluster.0, &configuration(MUTATING), &changed);
    let writes = cluster.writes().len();
    // Another webhook is inserted at the front between the read and the patch.
    cluster.0.before_next(&format!("PATCH {MUTATING}"), |api| {
        let mut changed = get(api, &configuration(MUTATING));
        let new = json!({"name": "new", "clientConfig": {"caBundle": "bmV3"}});
        changed["webhooks"].as_array_mut().unwrap().insert(0, new);
        put(api, &configuration(MUTATING), &changed);
    });
    let done = cluster.pass().await.unwrap();
    assert_eq!((done.mutating, done.validating), (Published::Patched, Published::Unchanged));
    assert_eq!(cluster.writes().split_off(writes), vec![format!("PATCH {MUTATING}"); 2], "the first was refused");
    assert_eq!(cluster.bundles(), vec![cluster.text("ca.crt"); 4]);
}

#[tokio::test(start_paused = true)]
async fn a_missing_right_and_a_writer_that_never_rests_are_named() {
    let cluster = Cluster::new();
    cluster.0.fail_next("POST secrets", Fault::Status(403));
    let error = cluster.pass().await.unwrap_err().to_string();
    assert_eq!(error, "cannot create Secret guardian-system/guardian-certs: as the test asked for (403)");

    let touch = |api: &Api| put(api, &secret(), &json!({"data": {}}));
    touch(&cluster.0);
    (0..5).for_each(|_| cluster.0.before_next("PUT secrets", touch));
    let error = cluster.pass().await.unwrap_err().to_string();
    assert_eq!(error, "Secret guardian-system/guardian-certs was changed by another writer 5 times in a row");
}

#[tokio::test(start_paused = true)]
async fn an_api_server_that_does_not_answer_is_given_up_after_ten_seconds() {
    let cluster = Cluster::new();
    cluster.0.fail_next("GET secrets", Fault::Silence);
    let began = tokio::time::Instant::now();
    let error = cluster.pass().await.unwrap_err().to_string();
    assert_eq!(error, "cannot read Secret guardian-system/guardian-certs: the API server gave no answer within 10s");
    assert_eq!(began.elapsed().as_secs(), 10);
}

/// The webhooks present the old certificate until the kubelet updates their volume.
#[tokio::test(start_paused = true)]
async fn what_was_trusted_when_the_secret_was_lost_stays_trusted_until_servers_have_the_new_pair() {
    let (cluster, expired) = (Cluster::new(), Cluster::new());
    ensure_once(expired.client(), config(), now() - SignedDuration::from_hours(24 * 400)).await.unwrap();
    let expired = expired.text("ca.crt");
    let story = async {
        seconds(65).await;
        cluster.lose_secret();
        let before = cluster.bundles()[0].clone();
        let mut both = cluster.get(&configuration(VALIDATING));
        both["webhooks"][0]["clientConfig"]["caBundle"] = json!(ByteString(format!("{before}{expired}").into_bytes()));
        put(&cluster.0, &configuration(VALIDATING), &both);
        seconds(65).await;
        let after = cluster.text("ca.crt");
        assert_ne!(after, before);
        assert_eq!(cluster.bundles(), vec![format!("{after}{before}"); 3], "and not what has expired");
        seconds(650).await;
        assert_eq!(cluster.bundles(), vec![after; 3], "all of them have it");
    };
    run(&cluster, config(), story).await;
}

#[tokio::test(start_paused = true)]
async fn a_single_pass_leaves_what_was_trusted_only_where_it_has_made_a_pair() {
    let cluster = Cluster::new();
    cluster.pass().await.unwrap();
    let before = cluster.bundles()[0].clone();
    cluster.lose_secret();
    for others in [before, String::new()] {
        cluster.pass().await.unwrap();
        assert_eq!(cluster.bundles(), vec![format!("{}{others}", cluster.text("ca.crt")); 3]);
    }
}

/// As `helm upgrade --force`, `kubectl replace` and Argo CD's `Replace=true` do.
#[tokio::test(start_paused = true)]
async fn a_configuration_that_is_replaced_by_its_manifest_is_whole_again_within_a_second() {
    let cluster = Cluster::new();
    let manifests = [MUTATING, VALIDATING].map(|plural| cluster.get(&configuration(plural)));
    let story = async {
        for pause in [1, 65, 1, 1] {
            seconds(pause).await;
            for (plural, manifest) in [MUTATING, VALIDATING].into_iter().zip(&manifests) {
                put(&cluster.0, &configuration(plural), manifest);
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
            tokio::time::sleep(Duration::from_millis(900)).await;
            assert_eq!(cluster.bundles(), vec![cluster.text("ca.crt"); 3], "after {pause} s");
        }
        let calls = cluster.calls().len();
        seconds(600).await;
        let passes = cluster.calls().split_off(calls).iter().filter(|call| *call == "GET secrets").count();
        assert!((10..=11).contains(&passes), "once a minute while nothing changes: {passes}");
    };
    run(&cluster, config(), story).await;
}

/// For example the CA injector of cert-manager, on which the annotation was left.
#[tokio::test(start_paused = true)]
async fn another_writer_that_insists_on_its_own_bundle_is_met_less_and_less_often() {
    let cluster = Cluster::new();
    let insists = async {
        loop {
            cluster.0.changed().await;
            let mut theirs = cluster.get(&configuration(VALIDATING));
            if theirs["webhooks"][0]["clientConfig"]["caBundle"] != "b3RoZXI=" {
                theirs["webhooks"][0]["clientConfig"]["caBundle"] = "b3RoZXI=".into();
                put(&cluster.0, &configuration(VALIDATING), &theirs);
            }
        }
    };
    let story = async {
        tokio::select! {
            () = insists => {}
            () = seconds(600) => {}
        }
    };
    run(&cluster, config(), story).await;
    let patches = cluster.calls().iter().filter(|call| **call == format!("PATCH {VALIDATING}")).count();
    assert!((10..30).contains(&patches), "{patches}");
}

/// Lifetimes of minutes over three simulated hours: the loop rotates CA and leaf certificate, and updates every `caBundle`.
#[tokio::test(start_paused = true)]
async fn the_loop_rotates_the_ca_and_the_leaf_without_a_gap() {
    let (cluster, minutes) = (Cluster::new(), SignedDuration::from_mins);
    let config = Config { lives: Lives { ca: minutes(60), leaf: minutes(15), settle: minutes(2) }, ..config() };
    let (mut bundles, mut leaves) = (BTreeSet::new(), BTreeSet::new());
    let story = async {
        for _ in 0..180 {
            seconds(60).await;
            let bundle = cluster.text("ca.crt");
            assert!(cluster.bundles().iter().all(|published| *published == bundle), "published with the Secret");
            bundles.insert(bundle);
            leaves.insert(cluster.text("tls.crt"));
        }
    };
    run(&cluster, config, story).await;
    assert!((18..=26).contains(&leaves.len()), "a leaf every ten minutes and at each switch: {}", leaves.len());
    assert!((8..=10).contains(&bundles.len()), "each CA comes and goes once: {}", bundles.len());
}

/// Somebody has changed the lifetimes from a minute to months. What is left has still the short one.
#[tokio::test(start_paused = true)]
async fn the_loop_renews_in_time_what_an_earlier_setting_made_short() {
    let (cluster, of) = (Cluster::new(), SignedDuration::from_secs);
    let short = Config { lives: Lives { ca: of(135), leaf: of(45), settle: of(5) }, ..config() };
    ensure_once(cluster.client(), short, now()).await.unwrap();
    let before = cluster.text("tls.crt");
    let story = async {
        seconds(44).await;
        assert_ne!(cluster.text("tls.crt"), before, "it expires in a second");
    };
    run(&cluster, config(), story).await;
}
