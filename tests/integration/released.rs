//! What released versions have stored, and what scripts rely on, stays. `tests/testdata/released/` was written by their own code, in a folder for each,
//! which `e2e/released/record.sh` makes. Its lists may only grow.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use guardian_admission::{ClusterFacts, Review, Settings, judge};
use guardian_backup::rescheduling;
use guardian_hook::protocol::Installed;
use guardian_ledger::announcement::{self, Announcement};
use guardian_ledger::{Ledger, Outage};
use guardian_objects::{ConfigMap, CronJob, Object, of_kind};
use guardian_policy::Approvals;
use guardian_policy_text::manifest;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use syn::buffer::{Cursor, TokenBuffer};
use syn::visit::{self, Visit};
use webhook_certs::{Content, Lives};

use super::command::guardian;
use super::imports::is_test;

/// The commits that were released.
const RELEASED: [&str; 8] = ["3e0d602", "c257024", "aa0d1973", "53dbf333", "5a9bc43a", "b30d0a09", "ed325d3e", "f954b2c8"];

fn read(path: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).expect("a file of the project")
}

fn fixture(name: &str) -> String {
    read(&format!("tests/testdata/released/{name}"))
}

/// One JSON document per line, of every version. These files are packed, so that a search for a line of a script finds only its source.
fn lines<T: DeserializeOwned>(name: &str) -> Vec<T> {
    let unpacked = |version| {
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/testdata/released/{version}/{name}.gz"));
        manifest::unpack(&std::fs::read(file).expect("a fixture")).expect("gzip")
    };
    RELEASED.map(unpacked).concat().lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
}

/// What `after` does not have of `before`, by its path.
fn lost(before: &Value, after: &Value, path: &str) -> Vec<String> {
    match (before, after) {
        (Value::Object(members), Value::Object(_)) => {
            members.iter().flat_map(|(key, value)| lost(value, &after[key], &format!("{path}/{key}"))).collect()
        }
        (Value::Array(items), Value::Array(others)) if items.len() == others.len() => {
            items.iter().zip(others).enumerate().flat_map(|(at, (a, b))| lost(a, b, &format!("{path}/{at}"))).collect()
        }
        _ if before == after => Vec::new(),
        _ => vec![format!("{path}: {before} has become {after}")],
    }
}

#[test]
fn a_ledger_is_read_whole_and_written_back_whole() {
    for version in RELEASED {
        let before: BTreeMap<String, String> =
            serde_json::from_str(&fixture(&format!("{version}/ledger.json"))).expect("the data of a ConfigMap");
        let ledger = Ledger::read(&before).expect("a ledger");
        assert_eq!(ledger.records().count(), before["history"].lines().count(), "every record is understood");
        let mut after = BTreeMap::new();
        ledger.write(&mut after).expect("it fits");
        let state = |data: &BTreeMap<String, String>| serde_json::from_str::<Value>(&data["state"]).expect("JSON");
        assert_eq!(lost(&state(&before), &state(&after), ""), Vec::<String>::new(), "{version}");
        assert_eq!(after["history"], before["history"], "{version}");
    }
}

/// The ledger of `aa0d1973` is from the middle of a failover, so it lacks the reason why one was aborted.
#[test]
fn the_reason_for_an_aborted_failover_keeps_its_stored_name() {
    let stored = json!({"inVain": {"at": "2026-12-20T10:00:00Z", "why": "the primary answers"}});
    let outage: Outage = serde_json::from_value(stored.clone()).expect("an outage");
    assert_eq!(lost(&stored, &serde_json::to_value(outage).expect("JSON"), ""), Vec::<String>::new());
}

/// A policy that was accepted, with the digest under which it was approved.
#[derive(serde::Deserialize)]
struct Accepted {
    data: BTreeMap<String, String>,
    digest: String,
}

#[test]
fn a_policy_that_was_accepted_stays_accepted_and_approved() {
    for Accepted { data, digest } in lines("policies.jsonl") {
        let text = &data["policy.yaml"];
        let policy = guardian_policy::parse("redis", &data).unwrap_or_else(|invalid| panic!("{invalid}\n{text}"));
        let approvals = BTreeMap::from([(
            format!("shop.{digest}"),
            r#"{"policy":"redis","user":"ann","time":"2026-12-20T10:00:00Z"}"#.to_owned(),
        )]);
        assert!(Approvals::read(&approvals).contains("shop", &policy.digest), "it would have to be approved again:\n{text}");
    }
}

#[test]
fn the_schedule_of_each_release_is_recognised_as_old_and_can_be_repeated() {
    for version in RELEASED.into_iter().skip_while(|version| *version != "53dbf333") {
        let documents: Vec<Value> = serde_saphyr::from_multiple(&fixture(&format!("{version}/schedule.yaml"))).expect("YAML");
        let objects: Vec<Object> = documents.into_iter().map(Object::from_json).collect();
        let cron_jobs: Vec<CronJob> = of_kind(&objects).cloned().collect();
        assert!(cron_jobs.iter().all(|job| rescheduling::is_for(job, "shop", "postgres")), "{version}");
        let flags = rescheduling::flags(&cron_jobs);
        assert!(flags.contains(&"--secret=unguarded/restic".to_owned()), "{version}: {flags:?}");
        assert_eq!(flags.iter().any(|flag| flag.starts_with("--point-in-time")), version != "53dbf333", "{version}: {flags:?}");
        let announced = of_kind::<ConfigMap>(&objects).filter(|map| map.label(announcement::LABEL).is_some());
        let announced = Announcement::read(&Vec::from_iter(announced.map(ConfigMap::data)));
        assert_eq!(announced.map(|announced| announced.is_of_0_4()), (version != "53dbf333").then_some(true), "{version}");
    }
}

/// A StatefulSet as its user wrote it, its policy, and the template that was stored.
#[derive(serde::Deserialize)]
struct Stored {
    case: String,
    policy: Value,
    set: Value,
    stored: Value,
}

impl Stored {
    fn as_stored(&self) -> Value {
        let mut set = self.set.clone();
        set["spec"]["template"] = self.stored.clone();
        set
    }

    /// The template after `new` was sent as an update, with an edited policy and another image of the guardian.
    fn updated(&self, new: &Value) -> Value {
        let mut data: BTreeMap<String, String> = serde_json::from_value(self.policy["data"].clone()).expect("texts");
        data.insert("another.sh".to_owned(), "#!/bin/sh\n".to_owned());
        let (namespace, name) = ("shop", self.policy["metadata"]["name"].as_str().expect("a name"));
        let edited = Arc::new(guardian_policy::parse(name, &data).expect("a policy"));
        let policies = BTreeMap::from([(namespace.to_owned(), BTreeMap::from([(name.to_owned(), edited)]))]);
        let facts = ClusterFacts { policies, ..ClusterFacts::default() };

        let kind = json!({"group": "apps", "version": "v1", "kind": "StatefulSet"});
        let resource = json!({"group": "apps", "version": "v1", "resource": "statefulsets"});
        let body = json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {
            "uid": "5f8d0c1e-0000-4000-8000-000000000001", "kind": kind, "resource": resource, "requestKind": kind, "requestResource": resource,
            "namespace": namespace, "name": new["metadata"]["name"], "operation": "UPDATE", "userInfo": {"username": "ann"},
            "object": new, "oldObject": self.as_stored(), "dryRun": false,
        }})
        .to_string();
        let review = Review::parse(&body).expect("a review");
        let verdict = judge(&review, &facts, &Settings { image: "registry.example/another:1".to_owned() });
        let response: Value = serde_json::from_slice(&verdict.to_response(&review.uid)).expect("JSON");
        let mut after = new.clone();
        if let Some(patch) = response["response"]["patch"].as_str() {
            let patch = STANDARD.decode(patch).expect("base64");
            json_patch::patch(&mut after, &serde_json::from_slice::<json_patch::Patch>(&patch).expect("a patch"))
                .expect("it applies");
        }
        after["spec"]["template"].take()
    }
}

#[test]
fn a_template_that_was_written_stays_so_that_no_pod_restarts() {
    for stored in lines::<Stored>("sets.jsonl") {
        let mut labelled = stored.as_stored();
        labelled["metadata"]["labels"]["team"] = json!("shop");
        assert_eq!(stored.updated(&labelled), stored.stored, "{}: a change beside the template", stored.case);
        // `kubectl replace` and some pipelines send the manifest as it is in the repository.
        assert_eq!(stored.updated(&stored.set), stored.stored, "{}: without the guardian's parts", stored.case);
    }
}

#[test]
fn the_hooks_in_a_template_are_read_whole() {
    for stored in lines::<Stored>("sets.jsonl") {
        let install = &stored.stored["spec"]["initContainers"];
        let install = install.as_array().expect("init containers").iter().find(|c| c["name"] == "guardian-init").expect("ours");
        let spec =
            install["env"].as_array().expect("variables").iter().find(|v| v["name"] == "GUARDIAN_SPEC").expect("the hooks");
        let spec = spec["value"].as_str().expect("a text");
        let read = Installed::decode(spec.as_bytes()).expect("hooks");
        let before: Value = serde_json::from_slice(&STANDARD.decode(spec).expect("base64")).expect("JSON");
        let after = serde_json::to_value(read).expect("JSON");
        assert_eq!(lost(&before, &after, ""), Vec::<String>::new(), "{}", stored.case);
    }
}

#[test]
fn the_certificate_in_a_secret_is_kept() {
    let secret: Value = serde_json::from_str(&fixture("secret.json")).expect("a Secret");
    let text = |key: &str| {
        let value = STANDARD.decode(secret["data"][key].as_str().expect(key)).expect("base64");
        String::from_utf8(value).expect("PEM")
    };
    let content = Content { tls_crt: text("tls.crt"), tls_key: text("tls.key"), ca_crt: text("ca.crt"), ca_key: text("ca.key") };
    let names = webhook_certs::names("guardian-webhook", "stateful-guardian");
    let made = secret["metadata"]["creationTimestamp"].as_str().expect("a time").parse().expect("a time");
    let next = webhook_certs::next(&content, &names, &Lives::default(), Some(made), made).expect("certificates");
    assert_eq!((next.reasons, next.content), (Vec::new(), content));
}

#[test]
fn every_flag_is_still_there() {
    for line in fixture("flags.txt").lines() {
        let (command, flags) = line.split_once(' ').expect("a command and its flags");
        let words: Vec<&str> = command.split('/').chain(["--help"]).collect();
        let help = guardian(&words, "").stdout;
        let now: BTreeSet<&str> = help.split(|c: char| c.is_whitespace() || ",=[]<>`".contains(c)).collect();
        let gone: Vec<&str> = flags.split(' ').filter(|flag| !now.contains(flag)).collect();
        assert!(gone.is_empty(), "guardian {command} no longer has {gone:?}");
    }
}

/// Each line is a row of a table in `docs/output.md`: a command or a field of the audit trail, and what belongs to it.
#[test]
fn every_documented_key_of_the_output_is_still_there() {
    let page = read("docs/output.md");
    for line in fixture("output.txt").lines() {
        let mut words = line.split(' ');
        let name = &words.next().expect("a name").replace('/', " ");
        let mut rows = page.lines().filter(|row| row.starts_with(&format!("| `{name}`")));
        let is_whole =
            |row: &str| words.clone().all(|word| row.contains(&format!("`{word}`")) || row.contains(&format!("`{word}[]`")));
        let is_documented = match name.as_str() {
            "reason" => words.clone().all(|word| super::docs::audit_reasons().contains(word)),
            "simulate" => is_whole(&rows.collect::<String>()),
            _ => rows.any(is_whole),
        };
        assert!(is_documented, "no row of docs/output.md has all of: {line}");
    }
}

/// The string literals of Rust code, without those in comments, attributes and tests.
#[derive(Default)]
struct Literals(String);

impl Literals {
    fn add_from_macro(&mut self, mut tokens: Cursor<'_>) {
        while let Some((_, rest)) = tokens.token_tree() {
            if let Some((inner, ..)) = tokens.any_group() {
                self.add_from_macro(inner);
            } else if let Some((literal, _)) = tokens.literal() {
                self.0 += &literal.to_string();
            }
            tokens = rest;
        }
    }
}

impl Visit<'_> for Literals {
    fn visit_attribute(&mut self, _: &syn::Attribute) {}

    fn visit_item_mod(&mut self, module: &syn::ItemMod) {
        if !is_test(&module.attrs) {
            visit::visit_item_mod(self, module);
        }
    }

    fn visit_lit_str(&mut self, literal: &syn::LitStr) {
        self.0 += &literal.token().to_string();
    }

    fn visit_macro(&mut self, call: &syn::Macro) {
        self.add_from_macro(TokenBuffer::new2(call.tokens.clone()).begin());
    }
}

/// The names that are no string literal of this code. A longer name, or a sentence about it, does not count.
fn unused(names: &str, sources: impl IntoIterator<Item = String>) -> Vec<&str> {
    let mut literals = Literals::default();
    sources.into_iter().for_each(|source| literals.visit_file(&syn::parse_file(&source).expect("code that compiles")));
    // A name that ends with a hyphen is the prefix of names.
    let is_used =
        |name: &str| literals.0.contains(&if name.ends_with('-') { format!("\"{name}") } else { format!("\"{name}\"") });
    names.lines().filter(|name| !is_used(name)).collect()
}

/// Labels, annotations, objects, metrics and rules of `guardian lint`, by which others find what is the guardian's.
#[test]
fn every_name_is_still_used() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let files = super::imports::PRODUCT.iter().flat_map(|folder| super::docs::sources(&root.join(folder)));
    let is_product =
        |file: &PathBuf| !file.strip_prefix(root).expect("a file of the project").to_string_lossy().contains("tests");
    let sources = files.filter(is_product).map(|file| std::fs::read_to_string(file).expect("a source"));
    assert_eq!(unused(&fixture("names.txt"), sources), [""; 0]);
}

#[test]
fn a_name_in_a_comment_a_test_or_a_longer_name_is_not_used() {
    let source = r#"/// "a"
        const B: [&str; 2] = ["b", "cc"]; // "d"
        fn e() -> String { format!("{}", ("e")) }
        #[cfg(test)] mod tests { const F: &str = "f"; }"#;
    assert_eq!(unused("a\nb\nc\nd\ne\nf", [source.to_owned()]), ["a", "c", "d", "f"]);
}
