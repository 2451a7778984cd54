//! Generates the lists of lint rules and of metrics. `UPDATE_EXPECT=1 cargo test --workspace --test integration reference::` rewrites them.

use std::collections::BTreeMap;
use std::path::Path;

use expect_test::expect_file;
use guardian_recognition::rules::{Command, rule};

use super::monitoring::{is_metric, product_code};

const GENERATED: &str = "<!-- tests/integration/reference.rs generates the rest of this page. -->\n";

/// Compares what follows the mark on a page.
fn assert_ends_with(page: &str, generated: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(page);
    let stored = std::fs::read_to_string(&path).expect("a page");
    let (written, _) = stored.split_once(GENERATED).expect("the mark");
    expect_file![path].assert_eq(&format!("{written}{GENERATED}{generated}"));
}

#[test]
fn the_page_on_lint_has_every_rule() {
    let sections =
        rule::of(Command::Lint).map(|rule| format!("\n## {}\n\n*{}.* {}\n", rule.name, rule.level.as_str(), rule.reason));
    assert_ends_with("docs/lint.md", &sections.collect::<String>());
}

/// The help and the labels of a metric are the texts that follow its name within the same call. `rest` begins after the name, and has
/// code and texts in turns.
fn help_and_labels<'a>(rest: &[&'a str]) -> (&'a str, Vec<&'a str>) {
    let mut help = "";
    let mut labels = Vec::new();
    for [code, text] in rest.as_chunks().0 {
        if code.contains([';', '?', '(']) || (code.contains(')') && !help.is_empty()) {
            break;
        }
        if text.contains(' ') {
            help = text;
        } else {
            labels.push(*text);
        }
    }
    (help, labels)
}

/// A registry lists only the metrics that have a series, so this reads the calls that register them.
#[test]
fn the_page_on_metrics_has_every_metric_with_its_help() {
    let mut rows = BTreeMap::new();
    for code in product_code() {
        let code = Vec::from_iter(code.split_whitespace().filter(|word| *word != "\\")).join(" ");
        let parts: Vec<&str> = code.split('"').collect();
        for (index, name) in parts.iter().enumerate().filter(|(_, part)| is_metric(part)) {
            let (help, labels) = help_and_labels(&parts[index + 1..]);
            assert!(!help.is_empty(), "no help follows {name}");
            let labels = Vec::from_iter(labels.iter().map(|label| format!("`{label}`"))).join(", ");
            rows.insert((*name).to_owned(), format!("| `{name}` | {labels} | {} |\n", help.trim_end_matches('.')));
        }
    }
    let rows: String = rows.into_values().collect();
    assert_ends_with("docs/metrics.md", &format!("\n| series | further labels | meaning |\n|---|---|---|\n{rows}"));
}
