//! `guardian scan` with manifests.

use serde_json::{Value, json};

use super::command::guardian;

fn set(name: &str, image: &str) -> Value {
    let container = json!({"name": "db", "image": image, "volumeMounts": [{"name": "data", "mountPath": "/var/lib/postgresql"}]});
    let spec =
        json!({"template": {"spec": {"containers": [container]}}, "volumeClaimTemplates": [{"metadata": {"name": "data"}}]});
    json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name, "namespace": "shop"}, "spec": spec})
}

fn manifests() -> String {
    // No end of life is known for this version, so the test does not depend on the date.
    let sets = [set("fine", "postgres:99.1"), set("<script>alert(1)</script>", "postgres"), set("web", "nginx")];
    let velero = json!({"apiVersion": "velero.io/v1", "kind": "Schedule", "metadata": {"name": "all", "namespace": "velero"}});
    sets.iter().chain([&velero]).map(Value::to_string).collect::<Vec<_>>().join("\n---\n")
}

#[test]
fn the_worst_database_comes_first_and_the_exit_code_follows_the_severity() {
    let scan = |arguments: &[&str]| guardian(&[&["scan", "-f", "-"], arguments].concat(), &manifests());
    let report: Value = serde_json::from_str(&scan(&["-o", "json"]).stdout).expect("JSON");
    assert_eq!(report["databases"][0]["risks"][0]["rule"], "floating-tag");
    assert_eq!((&report["databases"][1]["set"], &report["databases"][1]["risks"]), (&json!("fine"), &json!([])));
    let keys: Vec<&String> = report["databases"][0]["risks"][0].as_object().expect("a risk").keys().collect();
    assert!(["rule", "severity", "consequence", "remedy"].iter().all(|key| keys.iter().any(|own| own == key)), "{keys:?}");
    assert_eq!(report["leftOut"][0]["set"], "web");
    assert_eq!(["never", "high", "medium", "low"].map(|level| scan(&["--fail-on", level]).code), [0, 0, 3, 3].map(Some));
    let text = scan(&[]).stdout;
    assert!(text.lines().all(|line| line.chars().count() <= 120) && text.ends_with("Next: guardian scan\n"), "{text}");
}

#[test]
fn names_stay_text_in_the_web_page() {
    let page = guardian(&["scan", "-f", "-", "-o", "html"], &manifests()).stdout;
    assert!(page.contains("shop/&lt;script&gt;alert(1)") && !page.contains("<script"), "{page}");
    assert!(page.contains("<h1>Risks of databases in manifests</h1>"), "{page}");
}

#[test]
fn a_file_that_cannot_be_read_is_listed_and_ends_the_scan_only_if_it_was_named() {
    let folder = tempfile::tempdir().expect("a directory");
    let template = folder.path().join("template.yaml");
    std::fs::write(&template, "metadata:\n  name: {{ .Release.Name }}\n").expect("a file");
    std::fs::write(folder.path().join("all.yaml"), manifests()).expect("a file");
    let scan =
        |path: &std::path::Path| guardian(&["scan", "--fail-on", "never", "-o", "json", "-f", &path.display().to_string()], "");
    let report: Value = serde_json::from_str(&scan(folder.path()).stdout).expect("JSON");
    assert!(report["databases"][1]["set"] == "fine" && report["notChecked"].to_string().contains("template.yaml:2"), "{report}");
    assert_eq!(scan(&template).code, Some(1));
}

#[test]
fn a_schedule_of_velero_does_not_draw_a_database_into_its_namespace() {
    let schedule = "{apiVersion: velero.io/v1, kind: Schedule, metadata: {name: nightly, namespace: velero}}";
    let manifests = format!("{}\n---\n{schedule}", include_str!("../../examples/quickstart/statefulset.yaml"));
    let scanned = guardian(&["scan", "--fail-on", "never", "-o", "json", "-f", "-"], &manifests);
    let report: Value = serde_json::from_str(&scanned.stdout).expect("JSON");
    assert_eq!(report["databases"][0]["namespace"], "default", "{report}");
}
