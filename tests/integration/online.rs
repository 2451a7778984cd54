//! The commands that use a cluster, with an API server in memory.

mod approvals;
mod closed_output;
mod dashboard;
mod decisions;
mod drill;
mod history;
mod leaving;
mod logs;
mod pairs;
mod restarts;
mod run;
mod start;
mod status;
mod unpin;

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use guardian_cluster::clock::Clock;
use guardian_objects::names;
use guardian_testing::sim::{Key, Resource};
use guardian_testing::{Api, Fault, Served};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::command::{self, Done};

const POLICY: &str = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nselector: {matchLabels: {app: db}}\n\
                      hooks: {preStop: {command: [stop], timeout: 60s}}\n";

/// A cluster in memory, and the command line of a user with all permissions.
struct World {
    api: Api,
    _served: Served,
    folder: TempDir,
}

impl World {
    /// Has the enabled namespace `shop` with a policy.
    fn new() -> Self {
        let api = Api::new(Clock::system());
        let served = Served::start(&api);
        let folder = tempfile::tempdir().expect("a folder");
        served.write_kubeconfig(&folder.path().join("config"), "shop");
        let world = Self { api, _served: served, folder };
        world.put("v1", "namespaces", "", "shop", json!({"metadata": {"labels": {(names::ENABLED): "true"}}}));
        world.policy(POLICY);
        world
    }

    #[expect(clippy::needless_pass_by_value, reason = "a literal is read best as it is")]
    fn put(&self, api_version: &str, plural: &str, namespace: &str, name: &str, object: Value) {
        self.api.put(api_version, plural, namespace, name, &object);
    }

    /// Stores an approved policy.
    fn policy(&self, text: &str) {
        self.unapproved(text);
        let digest = guardian_policy::digest(&BTreeMap::from([(names::POLICY_KEY.to_owned(), text.to_owned())]));
        self.approvals(&json!({format!("shop.{digest}"): ""}));
    }

    /// Replaces all approvals.
    fn approvals(&self, data: &Value) {
        self.put("v1", "configmaps", "stateful-guardian", names::APPROVALS, json!({"data": data}));
    }

    fn unapproved(&self, text: &str) {
        let map = json!({
            "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"labels": {(names::POLICY): "true"}}, "data": {(names::POLICY_KEY): text},
        });
        self.put("v1", "configmaps", "shop", "db-policy", map);
    }

    /// Stores a StatefulSet as the webhook would admit it.
    fn guarded(&self, name: &str) {
        self.guarded_by(POLICY, &set(name));
    }

    fn guarded_by(&self, text: &str, set: &Value) {
        let name = set["metadata"]["name"].as_str().expect("a name");
        let policy = self.folder.path().join("policy.yaml");
        let map = json!({"kind": "ConfigMap", "metadata": {"name": "db-policy", "labels": {(names::POLICY): "true"}}, "data": {(names::POLICY_KEY): text}});
        std::fs::write(&policy, map.to_string()).expect("a file");
        let done =
            command::guardian(&["inject", "-f", "-", "--policy", &policy.display().to_string(), "-o", "json"], &set.to_string());
        self.put("apps/v1", "statefulsets", "shop", name, serde_json::from_str(&done.stdout).expect("JSON"));
    }

    /// A Deployment of the guardian with so many running replicas of 2.
    fn part(&self, name: &str, available: u32) {
        let deployment =
            json!({"spec": {"replicas": 2, "selector": {}, "template": {}}, "status": {"availableReplicas": available}});
        self.put("apps/v1", "deployments", "stateful-guardian", name, deployment);
    }

    fn stored(&self, name: &str) -> Value {
        let key: Key = Resource::new("apps/v1", "statefulsets").named("shop", name);
        self.api.world(|world| world.get(&key).cloned()).expect("the set")
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_guardian"));
        command.args(arguments).env("KUBECONFIG", self.folder.path().join("config"));
        command
    }

    fn guardian(&self, arguments: &[&str]) -> Done {
        command::run(&mut self.command(arguments), "")
    }

    fn json(&self, arguments: &[&str]) -> Value {
        let done = self.guardian(arguments);
        assert_eq!(done.code, Some(0), "{arguments:?}: {}", done.stderr);
        serde_json::from_str(&done.stdout).expect("one JSON document")
    }
}

fn set(name: &str) -> Value {
    json!({
        "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name, "labels": {"app": "db"}},
        "spec": {"replicas": 1, "serviceName": name, "template": {
            "metadata": {"labels": {"app": "db"}}, "spec": {"containers": [{"name": "db", "image": "db:1"}]},
        }},
    })
}

#[test]
fn status_tells_what_waits_for_the_next_change_of_each_template() {
    let world = World::new();
    world.guarded("kept");
    world.put("apps/v1", "statefulsets", "shop", "late", set("late"));
    let states = |document: &Value| -> Vec<String> {
        let sets = document["sets"].as_array().expect("sets").iter();
        sets.map(|s| {
            format!("{} {} {}", s["name"].as_str().unwrap_or_default(), s["state"].as_str().unwrap_or_default(), s["pending"])
        })
        .collect()
    };
    let before = world.json(&["status", "-o", "json"]);
    assert_eq!(states(&before), ["kept Guarded false", "late Unguarded true"]);
    assert_eq!(before["sets"][0]["recorded"]["revision"], before["sets"][0]["revision"]);

    world.policy(&POLICY.replace("60s", "61s"));
    let after = world.json(&["status", "-A", "-o", "json"]);
    assert_eq!(states(&after), ["kept Pending true", "late Unguarded true"]);
    assert_ne!(after["sets"][0]["recorded"]["revision"], after["sets"][0]["revision"]);
    let table = world.guardian(&["status", "-n", "shop", "kept"]).stdout;
    assert!(table.starts_with("NAMESPACE   SET    STATE     READY   POLICY"), "{table}");
    assert!(table.contains("the policy was edited") && !table.contains("shop        late"), "{table}");
}

#[test]
fn status_tells_a_hold_a_broken_policy_and_a_namespace_that_is_not_enabled() {
    let world = World::new();
    world.guarded("db");
    world.put("v1", "namespaces", "", "shop", json!({"metadata": {"labels": {}, "annotations": {(names::HOLD): "night shift"}}}));
    world.policy("this: is no policy");
    let status = world.json(&["status", "-o", "json"]);
    assert_eq!((&status["sets"][0]["state"], &status["sets"][0]["hold"]), (&json!("NotEnabled"), &json!("night shift")));
    assert!(status["problems"][0].as_str().is_some_and(|p| p.contains("db-policy")), "{status}");
    let nowhere = world.guardian(&["status", "-n", "nowhere"]);
    assert_eq!(nowhere.code, Some(1));
    assert!(nowhere.stderr.contains("there is no namespace nowhere"), "{}", nowhere.stderr);
}

#[test]
fn explain_of_a_stored_set_says_that_it_is_pinned_and_what_its_next_change_takes_up() {
    let world = World::new();
    world.guarded("db");
    let told = world.guardian(&["explain", "db"]).stdout;
    assert!(told.contains("Guarded\nNothing is written now or with the next template change"), "{told}");

    world.policy(&POLICY.replace("60s", "80s"));
    let told = world.guardian(&["explain", "-n", "shop", "db"]).stdout;
    for words in [
        "Pending: the policy was edited",
        "the template is pinned",
        "terminationGracePeriodSeconds: 70 -> 90",
        "-      terminationGracePeriodSeconds: 70",
    ] {
        assert!(told.contains(words), "{words}: {told}");
    }
    let before = world.stored("db");
    let explained = world.json(&["explain", "db", "-o", "json"]);
    assert_eq!(explained["sets"][0]["appliesAt"], "nextTemplateChange");
    assert_eq!(world.stored("db"), before, "nothing is written");
    let missing = world.guardian(&["explain", "none"]);
    assert!(missing.code == Some(1) && missing.stderr.contains("there is no StatefulSet none in shop"), "{}", missing.stderr);
}

#[test]
fn status_warns_of_a_guardian_that_does_not_work() {
    let world = World::new();
    world.guarded("db");
    world.part("guardian-webhook", 2);
    world.part("guardian-controller", 0);
    let problems = world.json(&["status", "-o", "json"])["problems"].to_string();
    for words in [
        "guardian-controller: 0 of 2 replicas are available: no hooks run",
        "MutatingWebhookConfiguration/stateful-guardian: it does not exist, so the API server does not call the guardian; apply",
        "ValidatingWebhookConfiguration/stateful-guardian: it does not exist",
        "shop: the RoleBinding guardian-controller is missing, so no hooks run there; run: guardian enable shop",
    ] {
        assert!(problems.contains(words), "{words}: {problems}");
    }
    assert!(!problems.contains("guardian-webhook:"), "{problems}");
    for _ in 0..4 {
        world.api.fail_next("GET deployments", Fault::Status(403));
    }
    assert_eq!(world.json(&["status", "-o", "json"])["problems"], json!([]), "whoever may not look is not bothered");
}

#[test]
fn eject_takes_out_what_was_written_after_the_namespace_is_opted_out() {
    let world = World::new();
    world.guarded("one");
    world.guarded("two");
    world.put("apps/v1", "statefulsets", "shop", "own", set("own"));
    let before = world.stored("one");
    let enabled = || {
        let key = Resource::new("v1", "namespaces").named("", "shop");
        world.api.world(|world| world.get(&key).cloned()).expect("the namespace")["metadata"]["labels"][names::ENABLED] == "true"
    };

    let asked = world.guardian(&["disable", "shop", "--eject"]);
    assert_eq!(asked.code, Some(2), "{}", asked.stderr);
    assert!(asked.stderr.contains("--yes"), "{}", asked.stderr);
    assert!(enabled(), "asked before anything is done");

    let rehearsed = world.guardian(&["disable", "shop", "--eject", "--dry-run"]);
    assert_eq!(rehearsed.code, Some(0), "{}", rehearsed.stderr);
    assert!(
        rehearsed.stdout.contains("StatefulSet one: ") && !rehearsed.stdout.contains("StatefulSet own"),
        "{}",
        rehearsed.stdout
    );
    assert_eq!(world.stored("one"), before);
    assert!(enabled());

    let done = world.guardian(&["disable", "shop", "--eject", "--yes"]);
    assert_eq!(done.code, Some(0), "{}", done.stderr);
    assert!(!enabled());
    for name in ["one", "two", "own"] {
        assert_eq!(world.stored(name)["spec"], set(name)["spec"], "{name}");
    }
    assert!(done.stdout.contains("StatefulSet two: ") && done.stdout.contains("1 pod is restarted"), "{}", done.stdout);
    let again = world.guardian(&["disable", "shop", "--eject"]);
    assert!(again.code == Some(0) && again.stdout.contains("no pod template in shop"), "{}{}", again.stdout, again.stderr);
}

#[test]
fn a_namespace_that_another_installation_has_its_rights_in_is_not_called_enabled() {
    let world = World::new();
    let theirs = world.guardian(&["enable", "shop", "--installation", "elsewhere"]);
    assert_eq!(theirs.code, Some(0), "{}", theirs.stderr);
    let again = world.guardian(&["enable", "shop", "--installation", "elsewhere"]);
    assert_eq!(again.code, Some(0), "what is there is its own: {}", again.stderr);
    let ours = world.guardian(&["enable", "shop"]);
    assert_eq!((ours.code, ours.stdout.as_str()), (Some(1), ""), "{}", ours.stderr);
    for words in [
        "to guardian-controller in elsewhere, not to guardian-controller in stateful-guardian",
        "kubectl -n shop delete rolebinding",
    ] {
        assert!(ours.stderr.contains(words), "{}", ours.stderr);
    }
}

#[test]
fn the_cluster_can_be_named_and_no_other_is_used_instead() {
    let world = World::new();
    let kubeconfig = world.folder.path().join("config").display().to_string();
    let status = |arguments: &[&str]| command::guardian(arguments, "");
    for arguments in [
        &["status", "--kubeconfig", &kubeconfig, "--context", "c"][..],
        &["--kubeconfig", &kubeconfig, "--context", "c", "status"],
    ] {
        let done = status(arguments);
        assert!(done.code == Some(0) && done.stderr.contains("no StatefulSet"), "{arguments:?}: {}", done.stderr);
    }
    let other = world.guardian(&["status", "--context", "other"]);
    assert!(other.code == Some(1) && other.stderr.contains("no context other"), "{}", other.stderr);
    let missing = world.guardian(&["status", "--kubeconfig", "no-such-file"]);
    assert!(missing.code == Some(1) && missing.stderr.contains("no-such-file"), "{}", missing.stderr);
}

/// A process whose liveness probe cannot work must say so at once.
#[test]
fn a_part_whose_probe_port_is_taken_says_so_and_ends() {
    let world = World::new();
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = taken.local_addr().expect("an address").to_string();
    for part in [&["certs"][..], &["webhook", "--image", "guardian:dev"], &["controller", "--identity", "one"]] {
        let done = world.guardian(&[part, &["--probe-listen", &address]].concat());
        assert!(done.code == Some(1) && done.stderr.contains(&address), "{part:?} {:?}: {}", done.code, done.stderr);
    }
}

#[test]
fn check_names_what_is_missing_and_what_to_do() {
    let world = World::new();
    let checked = world.guardian(&["check", "-o", "json"]);
    assert_eq!(checked.code, Some(1));
    let document: Value = serde_json::from_str(&checked.stdout).expect("one JSON document");
    let checks = document["checks"].as_array().expect("checks");
    let failed: Vec<&str> = checks.iter().filter(|c| c["state"] == "failed").filter_map(|c| c["name"].as_str()).collect();
    // Four Deployments, the endpoints, two webhook configurations, the permissions of three ServiceAccounts (one of them also in the
    // namespace), four admission policies, the RoleBinding; and this API server accepts an invalid policy.
    let expected = [
        "deployment",
        "deployment",
        "deployment",
        "deployment",
        "endpoints",
        "webhooks",
        "webhooks",
        "permissions",
        "permissions",
        "permissions",
        "permissions",
        "permissions",
        "permissions",
        "permissions",
        "permissions",
        "namespace",
        "webhook is called",
    ];
    assert_eq!(failed, expected, "{document:#}");
    assert_eq!(document["failed"], expected.len());
    assert!(
        checks.iter().filter(|c| c["state"] != "ok").all(|c| c["remedy"].as_str().is_some_and(|r| !r.is_empty())),
        "{document:#}"
    );

    for name in ["guardian-certs", "guardian-webhook", "guardian-controller", "guardian-scheduler"] {
        world.part(name, 1);
    }
    let enabled = world.guardian(&["enable", "shop"]);
    assert_eq!(enabled.code, Some(0), "{}", enabled.stderr);
    let text = world.guardian(&["check"]);
    assert_eq!(text.code, Some(1));
    for words in [
        "ok       deployment stateful-guardian/guardian-webhook: 1 of 2 replicas are available",
        "ok       namespace shop: enabled, and the controller has its permissions",
        "FAILED   webhooks MutatingWebhookConfiguration/stateful-guardian: it does not exist",
        "guardian install | kubectl apply -f -",
        "guardian: 12 checks failed",
    ] {
        assert!(text.stdout.contains(words) || text.stderr.contains(words), "{words}: {}{}", text.stdout, text.stderr);
    }
}

/// The overlay for cert-manager removes `guardian-certs`. Installing it again would add a second writer.
#[test]
fn check_asks_for_nothing_that_makes_certificates_where_cert_manager_does() {
    let world = World::new();
    let certs = |world: &World| {
        let text = world.guardian(&["check"]).stdout;
        text.lines().find(|line| line.contains("deployment stateful-guardian/guardian-certs")).expect("a line").to_owned()
    };
    assert!(certs(&world).starts_with("FAILED   "), "{}", certs(&world));
    let annotated =
        json!({"metadata": {"annotations": {"cert-manager.io/inject-ca-from": "stateful-guardian/guardian-webhook"}}});
    world.put("admissionregistration.k8s.io/v1", "validatingwebhookconfigurations", "", "stateful-guardian", annotated);
    assert!(certs(&world).starts_with("skipped  ") && certs(&world).contains("cert-manager"), "{}", certs(&world));
    world.api.fail_next("GET validatingwebhookconfigurations", Fault::Status(403));
    assert!(certs(&world).contains("cannot be read"));
}

#[test]
fn the_keys_of_each_json_document_are_the_documented_ones() {
    let world = World::new();
    world.guarded("db");
    world.policy(&POLICY.replace("60s", "61s"));
    let log = json!({
        "log": "audit", "time": "2027-01-01T10:00:00Z", "user": "u", "operation": "CREATE", "kind": "k", "namespace": "n", "name": "n",
        "decision": "allowed", "reason": "NoPolicy",
    });
    let file = world.folder.path().join("log");
    std::fs::write(&file, format!("{log}\n")).expect("a file");
    let file = file.display().to_string();
    for (command, arguments) in [
        ("lint", &["-f", "tests/testdata/lint/deadly.yaml"][..]),
        ("explain", &["db"]),
        ("status", &[]),
        ("audit", &["-f", &file]),
        ("check", &[]),
    ] {
        let [json, yaml] =
            ["json", "yaml"].map(|format| world.guardian(&[&[command], arguments, &["-o", format]].concat()).stdout);
        let document: Value = serde_json::from_str(&json).expect("one JSON document");
        assert_documented(command, &document);
        assert_eq!(serde_saphyr::from_str::<Value>(&yaml).expect("one YAML document"), document, "{command}");
    }
}

/// Checks that a command's document has exactly the keys that the documentation lists.
fn assert_documented(command: &str, document: &Value) {
    let page = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/output.md")).expect("the page");
    // These are values in a document, not keys.
    let no_keys = ["ok", "failed", "skipped", "warning"];
    let row = page.lines().find(|line| line.starts_with(&format!("| `{command}` |"))).expect("its row");
    let words = row.split('`').skip(3).step_by(2).map(|word| word.trim_end_matches("[]"));
    let documented: BTreeSet<&str> = words.collect();
    let mut keys: BTreeSet<&str> = document.as_object().expect("an object").keys().map(String::as_str).collect();
    if command != "audit" {
        let items = document.as_object().into_iter().flat_map(|o| o.values()).filter_map(|list| list.get(0));
        let changes = items.clone().filter_map(|item| item["changes"].get(0));
        keys.extend(items.chain(changes).filter_map(Value::as_object).flat_map(|item| item.keys()).map(String::as_str));
    }
    let undocumented: Vec<&&str> = keys.iter().filter(|key| !documented.contains(**key)).collect();
    let invented: Vec<&&str> = documented.iter().filter(|word| !keys.contains(**word) && !no_keys.contains(word)).collect();
    assert!(undocumented.is_empty() && invented.is_empty(), "{command}: not documented {undocumented:?}, not there {invented:?}");
}
