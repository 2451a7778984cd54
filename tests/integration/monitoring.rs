//! Checks that alerts, Grafana dashboard, runbook and code agree.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use guardian_policy::reason::WaitReason;
use serde_json::Value;

const ALERTS: &str = "manifests/monitoring/alerts.yaml";
const RULE: &str = "manifests/monitoring/prometheus-rule.yaml";
const TESTS: &str = "manifests/monitoring/alerts.test.yaml";
const DASHBOARD: &str = "manifests/monitoring/dashboard.json";
const RUNBOOK: &str = "docs/runbook.md";

/// What precedes the alerts in the object for the Prometheus operator.
const RULE_HEAD: &str = "\
# Generated from alerts.yaml for the Prometheus operator: UPDATE_GOLDENS=1 cargo test --test integration monitoring
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: stateful-guardian
  namespace: stateful-guardian
  labels:
    app.kubernetes.io/part-of: stateful-guardian
spec:
";

fn path(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(file)
}

fn read(file: &str) -> String {
    std::fs::read_to_string(path(file)).expect("a file of the project")
}

fn yaml(file: &str) -> Value {
    serde_saphyr::from_str(&read(file)).expect("YAML")
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a text")
}

/// All alerts, in order.
fn rules() -> Vec<Value> {
    let file = yaml(ALERTS);
    list(&file["groups"]).iter().flat_map(|group| list(&group["rules"]).to_vec()).collect()
}

/// Name and text of each section of the runbook.
fn sections(page: &str) -> Vec<(&str, &str)> {
    page.split("\n## ").skip(1).filter_map(|section| section.split_once('\n')).collect()
}

/// All PromQL expressions of the dashboard, with the titles of their panels.
fn dashboard_expressions() -> Vec<(String, String)> {
    let dashboard: Value = serde_json::from_str(&read(DASHBOARD)).expect("JSON");
    let of = |panel: &Value| {
        let title = text(&panel["title"]).to_owned();
        list(&panel["targets"]).iter().map(move |target| (title.clone(), text(&target["expr"]).to_owned())).collect::<Vec<_>>()
    };
    list(&dashboard["panels"]).iter().flat_map(of).collect()
}

/// All words that look like a metric of the guardian.
fn names(text: &str) -> BTreeSet<String> {
    let words = text.split(|c: char| !(c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_'));
    words.filter(|word| word.starts_with("guardian_") && !word.ends_with('_')).map(str::to_owned).collect()
}

/// All Rust files below a directory, except for tests.
fn sources(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path());
    let entries = entries.filter(|path| path.file_stem().is_some_and(|name| name != "tests"));
    entries
        .flat_map(|path| if path.is_dir() { sources(&path) } else { vec![path] })
        .filter(|p| p.extension().is_some_and(|e| e == "rs"))
        .collect()
}

pub(super) fn is_metric(text: &str) -> bool {
    names(text) == BTreeSet::from([text.to_owned()])
}

/// The text of each source file that can export a metric, without its tests.
pub(super) fn product_code() -> impl Iterator<Item = String> {
    // `guardian dashboard` only reads metrics, and the filter of the log names crates.
    let files = super::imports::PRODUCT.iter().flat_map(|folder| sources(&path(folder)));
    let files = files.filter(|file| !file.starts_with(path("src/dashboard")) && !file.ends_with("servers/log_filter.rs"));
    files.map(|file| {
        let source = std::fs::read_to_string(file).expect("a source");
        source.split("#[cfg(test)]").next().unwrap_or_default().to_owned()
    })
}

/// The metrics that the code exports. A histogram has three series.
fn exported() -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    for code in product_code() {
        let product: String = code.split_whitespace().collect();
        let mut before = "";
        for part in product.split('"') {
            // The call that the name is in: `HistogramOpts::new(`, or a function of ours.
            let call = before.get(before.len().saturating_sub(28)..).unwrap_or(before);
            let is_histogram = call.to_lowercase().contains("histogram");
            before = part;
            if !is_metric(part) {
                continue;
            }
            let endings: &[&str] = if is_histogram { &["_bucket", "_sum", "_count"] } else { &[""] };
            all.extend(endings.iter().map(|ending| format!("{part}{ending}")));
        }
    }
    all
}

#[test]
fn the_rule_of_the_prometheus_operator_holds_the_alerts_of_the_file() {
    let alerts = read(ALERTS);
    let groups = alerts.find("groups:").and_then(|at| alerts.get(at..)).expect("groups");
    let made: String = std::iter::once(RULE_HEAD.to_owned()).chain(groups.lines().map(|line| format!("  {line}\n"))).collect();
    if std::env::var_os("UPDATE_GOLDENS").is_some() {
        std::fs::write(path(RULE), &made).expect("the rule is written");
    }
    assert_eq!(read(RULE), made, "UPDATE_GOLDENS=1 cargo test --test integration monitoring");
    assert_eq!(yaml(RULE)["spec"], yaml(ALERTS));
}

#[test]
fn every_alert_says_how_bad_it_is_what_it_is_and_where_to_read_on() {
    assert!(rules().len() >= 12);
    for rule in rules() {
        let name = text(&rule["alert"]);
        assert!(["critical", "warning"].contains(&text(&rule["labels"]["severity"])), "{name}");
        for annotation in ["summary", "description"] {
            assert!(text(&rule["annotations"][annotation]).ends_with('.'), "{name}: {annotation} is a sentence");
        }
        let anchor = name.to_lowercase();
        assert_eq!(text(&rule["annotations"]["runbook"]), format!("{RUNBOOK}#{anchor}"));
        // It is empty until the installation puts an address between the quotes.
        let link = format!("{{{{ with \"\" }}}}{{{{ . }}}}#{anchor}{{{{ end }}}}");
        assert_eq!(text(&rule["annotations"]["runbook_url"]), link);
    }
}

#[test]
fn every_alert_has_its_section_in_the_runbook_and_every_section_its_alert() {
    let page = read(RUNBOOK);
    let mut alerts: Vec<String> = rules().iter().map(|rule| text(&rule["alert"]).to_owned()).collect();
    alerts.dedup();
    let of_alerts: BTreeMap<&str, &str> = sections(&page).into_iter().filter(|(name, _)| name.starts_with("Guardian")).collect();
    let in_order = sections(&page).into_iter().map(|(name, _)| name).filter(|name| of_alerts.contains_key(name));
    assert_eq!(in_order.collect::<Vec<_>>(), alerts, "in the same order");
    for rule in rules() {
        let name = text(&rule["alert"]);
        let section = of_alerts[name];
        assert!(section.trim().split("\n\n").count() > 1, "{name} has to say what it means, and what to do");
        let command = text(&rule["annotations"]["command"]);
        let command = command.replace("{{ $labels.namespace }}", "shop").replace("{{ $labels.set }}", "redis");
        let shown = section.split_once("```console\n$ ").map_or("guardian status -n shop redis", |(_, block)| block);
        assert!(shown.starts_with(&command), "{name} names another command than its section: {command}");
    }
}

#[test]
fn every_alert_is_seen_to_fire_and_not_to_fire() {
    let tests = yaml(TESTS);
    let mut seen = BTreeMap::<String, [bool; 2]>::new();
    for case in list(&tests["tests"]).iter().flat_map(|test| list(&test["promql_expr_test"])) {
        let name = text(&case["expr"]).split('"').nth(1).unwrap_or_default().to_owned();
        seen.entry(name).or_default()[usize::from(!list(&case["exp_samples"]).is_empty())] = true;
    }
    for rule in rules() {
        let name = text(&rule["alert"]);
        assert_eq!(seen.get(name), Some(&[true, true]), "{TESTS}: {name} neither fires nor does not");
    }
}

#[test]
fn alerts_dashboard_and_pages_name_no_metric_that_is_not_exported() {
    let exported = exported();
    assert!(exported.len() >= 40, "{exported:?}");
    let families: BTreeSet<String> =
        exported.iter().map(|name| name.strip_suffix("_bucket").unwrap_or(name).to_owned()).collect();
    let files = [ALERTS, RULE, TESTS, DASHBOARD].map(|file| (file.to_owned(), read(file)));
    for (file, text) in files.into_iter().chain(super::docs::pages()) {
        for name in names(&text) {
            assert!(exported.contains(&name) || families.contains(&name), "{file}: nothing exports {name}");
        }
    }
    for (title, expression) in dashboard_expressions() {
        assert!(!names(&expression).is_empty() && names(&expression).is_subset(&exported), "{title}: {expression}");
    }
    for rule in rules() {
        let expression = text(&rule["expr"]);
        assert!(!names(expression).is_empty() && names(expression).is_subset(&exported), "{expression}");
    }
}

/// Every new reason for a hold must be reported to somebody.
#[test]
fn every_reason_that_can_hold_a_set_has_an_alert() {
    let mut covered = BTreeMap::<String, Vec<String>>::new();
    for rule in rules() {
        let expression = text(&rule["expr"]);
        let Some((_, matcher)) = expression.split_once("guardian_held{reason=") else { continue };
        for word in matcher.split('"').nth(1).expect("a matcher").split('|') {
            let held = WaitReason::ALL.iter().filter(|hold| match word.strip_suffix(".*") {
                Some(start) => hold.as_str().starts_with(start),
                None => hold.as_str() == word,
            });
            let held: Vec<&WaitReason> = held.collect();
            assert!(!held.is_empty(), "{word} is no reason");
            for hold in held {
                covered.entry(hold.to_string()).or_default().push(text(&rule["alert"]).to_owned());
            }
        }
    }
    for hold in WaitReason::ALL {
        let alerts = covered.get(hold.as_str()).map_or(0, Vec::len);
        // These hold nothing: two only occur in records, and the last one is a note.
        let told = matches!(hold, WaitReason::NoPolicy | WaitReason::NoHook | WaitReason::OtherBudget);
        assert_eq!(alerts, usize::from(!told), "{hold}: {covered:?}");
    }
}

#[test]
fn the_dashboard_is_whole() {
    let dashboard: Value = serde_json::from_str(&read(DASHBOARD)).expect("JSON");
    let variables: BTreeSet<&str> = list(&dashboard["templating"]["list"]).iter().map(|v| text(&v["name"])).collect();
    assert_eq!(variables, BTreeSet::from(["datasource", "namespace", "set"]));
    let (mut ids, mut covered) = (BTreeSet::new(), BTreeSet::new());
    for panel in list(&dashboard["panels"]) {
        let title = text(&panel["title"]);
        assert!(ids.insert(panel["id"].to_string()), "{title}: its id is another's");
        let at = |key: &str| panel["gridPos"][key].as_u64().expect("a place");
        assert!(at("x") + at("w") <= 24, "{title} is wider than the page");
        for cell in (at("x")..at("x") + at("w")).flat_map(|x| (at("y")..at("y") + at("h")).map(move |y| (x, y))) {
            assert!(covered.insert(cell), "{title} lies on another");
        }
        assert!(panel["type"] == "row" || !list(&panel["targets"]).is_empty(), "{title} shows nothing");
        for target in list(&panel["targets"]) {
            assert_eq!(target["datasource"]["uid"], "${datasource}", "{title}");
            let used = text(&target["expr"]).split('$').skip(1).filter_map(|rest| rest.split(['"', ']']).next());
            for variable in used {
                assert!(variables.contains(variable) || variable == "__rate_interval", "{title}: ${variable}");
            }
        }
    }
}

#[test]
fn the_component_brings_the_rule_and_the_dashboard() {
    let component = yaml("manifests/monitoring/kustomization.yaml");
    assert_eq!(component["kind"], "Component");
    let files = list(&component["resources"]).iter().chain(list(&component["configMapGenerator"][0]["files"]));
    let files: Vec<&str> = files.map(text).collect();
    assert_eq!(files, ["prometheus-rule.yaml", "dashboard.json"]);
    assert_eq!(component["configMapGenerator"][0]["namespace"], yaml(RULE)["metadata"]["namespace"]);
}

#[test]
fn the_scrape_configurations_keep_the_labels_of_the_application() {
    for file in ["manifests/monitoring/scrape.yaml", "manifests/monitoring/scrape-agents.yaml"] {
        let job = &yaml(file)["scrape_configs"][0];
        assert_eq!(job["honor_labels"], true, "`namespace` and `pod` are the application's");
    }
}
