//! Checks that the documentation agrees with the code.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

use guardian_objects::names;
use guardian_recognition::rules::{self, rule};
use serde_json::{Value, json};

use super::command::{guardian, run};

fn read(path: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).expect("a file of the project")
}

/// The names of the variants of an enum.
fn variants(source: &str, name: &str) -> BTreeSet<String> {
    let source = read(source);
    let begin = format!("pub enum {name} {{");
    let body = source.split(&begin).nth(1).and_then(|rest| rest.split('}').next()).expect("the enum");
    body.lines().filter_map(|line| line.trim().strip_suffix(',')).map(str::to_owned).collect()
}

/// The reasons of the audit trail, from the first column of their table.
pub(super) fn audit_reasons() -> BTreeSet<String> {
    let page = read("docs/output.md");
    let (_, table) = page.split_once("| reasons | meaning |\n|---|---|\n").expect("the table of the reasons");
    let cells = table.lines().map_while(|row| row.strip_prefix("| ")?.split(" | ").next());
    cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)).map(str::to_owned).collect()
}

#[test]
fn every_reason_of_the_audit_trail_and_every_verdict_is_documented() {
    let page = read("docs/output.md");
    assert_eq!(audit_reasons(), variants("crates/admission/src/verdict.rs", "Reason"));
    let section = page.split("\n## ").find(|section| section.starts_with("Verdicts")).expect("the section");
    let rows = section.lines().filter_map(|line| line.strip_prefix("| `")?.split('`').next());
    assert_eq!(rows.map(str::to_owned).collect::<BTreeSet<_>>(), variants("crates/ledger/src/history.rs", "Verdict"));
}

/// Every page, by its path in the repository.
pub(super) fn pages() -> BTreeMap<String, String> {
    let docs = ["docs", "docs/databases", "docs/guide", "docs/tasks"].into_iter().flat_map(|folder| {
        let entries = std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(folder)).expect("a folder");
        let names = entries.map(|entry| entry.expect("an entry").file_name().into_string().expect("UTF-8"));
        names.filter(|name| name.ends_with(".md")).map(move |name| format!("{folder}/{name}"))
    });
    let others =
        ["README.md", "CHANGELOG.md", "benches/README.md", "e2e/cluster/README.md", "engines/README.md", "engines/frozen.md"]
            .map(str::to_owned);
    docs.chain(others).map(|page| (page.clone(), read(&page))).collect()
}

/// The page without its code blocks.
fn prose(page: &str) -> String {
    let mut code = false;
    let lines = page.lines().filter(|line| {
        let fence = line.trim_start().starts_with("```");
        code ^= fence;
        !fence && !code
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// The anchors of the headings, as GitHub makes them.
fn anchors(page: &str) -> BTreeSet<String> {
    let text = prose(page);
    let headings = text.lines().filter_map(|line| line.strip_prefix('#')).map(|line| line.trim_start_matches('#').trim());
    let kept = |c: &char| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_');
    headings.map(|heading| heading.to_lowercase().chars().filter(kept).collect::<String>().replace(' ', "-")).collect()
}

#[test]
fn every_link_of_a_page_leads_to_a_file_and_a_heading() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    for (page, text) in pages() {
        let here = root.join(&page);
        let links = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        for link in links.filter(|link| !link.starts_with("https://")) {
            let (file, heading) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { here.clone() } else { here.with_file_name("").join(file) };
            assert!(target.exists(), "{page} links to {link}, which is not there");
            let found = heading.is_empty() || anchors(&std::fs::read_to_string(&target).expect("a page")).contains(heading);
            assert!(found, "{page} links to {link}, but there is no such heading");
        }
    }
}

/// As an expression in Lua.
fn lua(value: &Value) -> String {
    match value {
        Value::Object(members) => {
            let members: Vec<String> = members.iter().map(|(key, value)| format!("[{key:?}] = {}", lua(value))).collect();
            format!("{{{}}}", members.join(", "))
        }
        other => other.to_string(),
    }
}

/// Argo CD runs it without the library for strings. `make unit` installs the same version of Lua.
#[test]
fn in_lua_the_health_check_for_argo_cd_tells_an_update_that_waits_from_one_that_is_stuck() {
    let page = read("docs/gitops.md");
    let check = page.split("apps_StatefulSet: |\n").nth(1).and_then(|rest| rest.split("```").next()).expect("the check");
    assert!(check.contains(&format!("{:?}", names::UPDATE)) && check.contains(&format!("{:?}", names::UPDATE_WHY)));
    let cases = [
        (None, 3, 3, "Healthy"),
        (Some("UpdateWaits"), 3, 0, "Suspended"),
        (Some("UpdateStopped"), 2, 1, "Degraded"),
        (Some("Updating"), 2, 1, "Progressing"),
        // Nobody has removed the annotation, but the pods are updated.
        (Some("UpdateWaits"), 3, 3, "Healthy"),
    ];
    for (state, ready, updated, expected) in cases {
        let annotations: Value = state.map_or(json!({}), |state| json!({(names::UPDATE): state, (names::UPDATE_WHY): "why"}));
        let set = json!({
            "metadata": {"generation": 2, "annotations": annotations},
            "spec": {"replicas": 3, "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}},
            "status": {"observedGeneration": 2, "readyReplicas": ready, "updatedReplicas": updated},
        });
        let script = format!("obj = {}\nstring = nil\nlocal function check()\n{check}\nend\nio.write(check().status)", lua(&set));
        let done = Command::new("lua5.1").args(["-e", &script]).output().expect("lua5.1 on the PATH");
        assert_eq!(String::from_utf8_lossy(&done.stdout), expected, "{state:?}: {}", String::from_utf8_lossy(&done.stderr));
    }
}

/// The ConfigMap of a policy that a page shows without its head and its scripts.
fn with_scripts(policy: &str) -> Value {
    let scripts = policy.split("script: ").skip(1).filter_map(|rest| rest.split([',', '}', '\n']).next());
    let scripts = scripts.map(|name| (name.to_owned(), Value::from("#!/bin/sh\n")));
    let text = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{policy}");
    let data: serde_json::Map<String, Value> = scripts.chain([("policy.yaml".to_owned(), text.into())]).collect();
    json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "shown", "labels": {"stateful-guardian.io/policy": "true"}},
        "data": data,
    })
}

#[test]
fn every_policy_on_a_page_is_accepted() {
    let schema: Value = serde_json::from_str(&read("docs/policy.schema.json")).expect("JSON");
    let keys = schema["properties"].as_object().expect("the keys of a policy");
    let mut accepted = 0;
    for (page, text) in pages() {
        for block in text.split("```yaml\n").skip(1).filter_map(|rest| rest.split("```").next()) {
            let shown: Value = serde_saphyr::from_str(block).unwrap_or_default();
            let is_policy = shown.as_object().is_some_and(|shown| shown.keys().all(|key| keys.contains_key(key)));
            let map = if shown["kind"] == "ConfigMap" {
                shown
            } else if is_policy {
                with_scripts(block)
            } else {
                continue; // another object, or a fragment
            };
            let done = guardian(&["lint", "-f", "-"], &map.to_string());
            assert_eq!(done.code, Some(0), "{page}: {map}: {}", done.stdout);
            accepted += 1;
        }
    }
    assert!(accepted >= 10, "{accepted} policies");
}

/// The commands in code blocks and in the text that begin with the given words, without what follows them in a pipe or a comment.
fn commands(page: &str, begin: &str) -> BTreeSet<String> {
    let blocks = page.split("```console\n").skip(1).filter_map(|rest| rest.split("```").next());
    let shown = blocks.flat_map(str::lines).filter_map(|line| line.trim_start().strip_prefix("$ "));
    let text = prose(page);
    let found = shown.chain(text.split('`').skip(1).step_by(2)).filter_map(|command| command.strip_prefix(begin));
    found.map(|command| command.split(['|', '#', '>', '&']).next().unwrap_or_default().trim().to_owned()).collect()
}

#[test]
fn every_command_of_ours_on_a_page_is_understood() {
    let mut seen = BTreeSet::new();
    for (page, text) in pages() {
        for command in commands(&text, "guardian ") {
            // With `--help`, nothing is executed, but unknown arguments before it are rejected.
            let script = format!("\"$0\" {command} --help");
            let done = run(Command::new("sh").args(["-c", &script, env!("CARGO_BIN_EXE_guardian")]), "");
            assert_eq!(done.code, Some(0), "{page}: guardian {command}: {}", done.stderr);
            seen.insert(command);
        }
    }
    assert!(seen.len() >= 60, "{seen:?}");
}

/// The commands of ours on a page that read our examples, and what the page shows of their output.
fn on_examples(page: &str) -> Vec<(String, String)> {
    let blocks = page.split("```console\n").skip(1).filter_map(|rest| rest.split("```").next());
    let runs = blocks.flat_map(|block| format!("\n{block}").split("\n$ ").skip(1).map(str::to_owned).collect::<Vec<_>>());
    runs.filter_map(|run| {
        let (command, output) = run.split_once('\n').unwrap_or((&run, ""));
        let arguments = ["guardian ", "cargo run -q -- "].iter().find_map(|begin| command.strip_prefix(begin))?;
        // A drill needs a cluster, and its figures differ each time.
        (arguments.contains("-f examples/") && !arguments.starts_with("drill "))
            .then(|| (arguments.to_owned(), output.trim_end().to_owned()))
    })
    .collect()
}

#[test]
fn every_page_shows_what_its_commands_print() {
    let mut compared = 0;
    for (page, text) in pages() {
        for (command, shown) in on_examples(&text) {
            let done = guardian(&command.split_whitespace().collect::<Vec<_>>(), "");
            let left = done.stdout.contains("this is left:");
            assert_eq!((done.code, done.stderr.as_str()), (Some(if left { 3 } else { 0 }), ""), "{page}: {command}");
            let printed = match shown.strip_suffix("\n...") {
                Some(begin) => done.stdout.lines().take(begin.lines().count()).chain(["..."]).collect::<Vec<_>>().join("\n"),
                None => done.stdout.trim_end().to_owned(),
            };
            assert!(shown.is_empty() || shown == printed, "{page}: `{command}` prints something else:\n{printed}");
            compared += usize::from(!shown.is_empty());
        }
    }
    assert!(compared >= 2, "{compared} outputs");
}

#[test]
fn every_target_of_make_on_a_page_is_there() {
    let rules = read("Makefile") + &read("e2e/cluster.mk");
    let targets: BTreeSet<&str> = rules.lines().filter_map(|line| line.split_once(':')).map(|(target, _)| target).collect();
    for (page, text) in pages() {
        for command in commands(&text, "make ") {
            let target = command.split(' ').next().unwrap_or_default();
            assert!(targets.contains(target), "{page}: there is no `make {target}`");
        }
    }
}

/// All Rust files below a directory.
pub(super) fn sources(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path());
    entries
        .flat_map(|path| if path.is_dir() { sources(&path) } else { vec![path] })
        .filter(|p| p.extension().is_some_and(|e| e == "rs"))
        .collect()
}

#[test]
fn every_rule_of_scan_has_its_row() {
    let page = read("docs/scan.md");
    let rows = page.lines().filter_map(|line| line.strip_prefix("| `")?.split_once("` | "));
    let documented = rows.filter(|(_, rest)| ["high", "medium", "low"].iter().any(|word| rest.starts_with(word)));
    let names: BTreeSet<&str> = documented.map(|(name, _)| name).collect();
    assert_eq!(names, rule::of(rules::Command::Scan).map(|rule| rule.name).collect());
}
