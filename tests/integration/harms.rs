//! The table of harms in `engines/harms.yaml` has a test or a reason for each basic policy.

use std::collections::BTreeMap;
use std::process::Command;

use guardian_policy::Engine;
use serde::Deserialize;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Cell {
    policies: Vec<String>,
    test: Option<String>,
    reason: Option<String>,
}

fn exists(test: &str) -> bool {
    let mut grep = Command::new("grep");
    grep.args(["-rqF", "--include=*.rs", &format!("fn {test}()"), "crates", "engines", "e2e/tests"]);
    grep.current_dir(env!("CARGO_MANIFEST_DIR")).status().expect("grep").success()
}

#[test]
fn each_harm_has_a_test_or_a_reason_for_each_basic_policy() {
    let table: BTreeMap<String, Vec<Cell>> = serde_saphyr::from_str(include_str!("../../engines/harms.yaml")).expect("the table");
    let mut basic: Vec<&str> =
        Engine::all().iter().filter(|engine| engine.is_basic()).map(|engine| engine.name.trim_end_matches("-basic")).collect();
    basic.sort_unstable();
    for (harm, cells) in table {
        let mut covered: Vec<&str> = cells.iter().flat_map(|cell| &cell.policies).map(String::as_str).collect();
        covered.sort_unstable();
        assert_eq!(covered, basic, "{harm}");
        for cell in &cells {
            assert!(cell.test.as_deref().map_or(cell.reason.is_some(), exists), "{harm}: {:?}", cell.policies);
        }
    }
}
