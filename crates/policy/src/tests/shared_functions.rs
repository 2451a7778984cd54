//! Functions that a policy stores once.

use std::collections::BTreeMap;

use guardian_objects::names::POLICY_KEY;
use guardian_policy_text::shared;

use crate::{Engine, Policy, Program, parse, written_out};

const SHARING: &str = "sharedFunctions: true\nhooks: {init: {script: a.sh}}";
const SCRIPT: &str = "#!/bin/sh\n#guardian:include ask\nask\n";
const ASK: &str = "# Asks.\nask() {\n  db\n}\n";

fn data(body: &str, keys: &[(&str, &str)]) -> BTreeMap<String, String> {
    let policy = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{body}\n");
    keys.iter().chain([&(POLICY_KEY, policy.as_str())]).map(|(key, text)| ((*key).to_owned(), (*text).to_owned())).collect()
}

fn parsed(body: &str, keys: &[(&str, &str)]) -> Result<Policy, String> {
    parse("db", &data(body, keys)).map_err(|invalid| invalid.to_string())
}

#[test]
fn a_pod_gets_a_whole_script_however_the_functions_were_saved() {
    for functions in [ASK, ASK.trim_end(), &format!("\u{feff}#!/bin/sh\nother() {{ :; }}\n\n{ASK}")] {
        let policy = parsed(SHARING, &[("a.sh", SCRIPT), (shared::KEY, functions)]).unwrap();
        let whole = Program::Script { name: "a.sh".to_owned(), text: format!("#!/bin/sh\n{ASK}ask\n").into() };
        assert_eq!(*policy.programs()[0].1, whole);
    }
}

#[test]
fn a_script_that_would_lack_something_or_be_too_large_is_refused() {
    let large = format!("ask() {{\n{}}}\n", "  db\n".repeat(14_000));
    for (body, functions, said) in [
        ("hooks: {init: {script: a.sh}}", ASK, "add `sharedFunctions: true`"),
        (SHARING, "other() { :; }\n", "includes the function `ask`: define it"),
        (SHARING, &format!("{ASK}port=1\n"), "line 5 of shared-functions.sh belongs to no function"),
        (SHARING, "ask() {\n  #guardian:include ask\n}\n", "line 2 of shared-functions.sh includes a function"),
        (SHARING, &large, "the script `a.sh` holds 70024 bytes"),
    ] {
        let error = parsed(body, &[("a.sh", SCRIPT), (shared::KEY, functions)]).unwrap_err();
        assert!(error.contains(said), "{error}");
    }
}

#[test]
fn a_key_with_that_name_means_nothing_to_a_policy_that_shares_no_functions() {
    parsed("hooks: {init: {script: shared-functions.sh}}", &[(shared::KEY, "#!/bin/sh\ndb\n")]).unwrap();
}

#[test]
fn a_value_of_with_reaches_each_command_whose_whole_script_names_it() {
    fn check(node: &serde_json::Value, scripts: &BTreeMap<String, String>, variable: &str) {
        if let Some(script) = node["script"].as_str() {
            assert!(!scripts[script].contains(variable) || node["env"].get(variable).is_some(), "{script} lacks {variable}");
            return;
        }
        // The commands of a drill have one `env` together.
        let members = node.as_object().into_iter().flatten().filter(|(key, _)| *key != "drill").map(|(_, value)| value);
        members.chain(node.as_array().into_iter().flatten()).for_each(|part| check(part, scripts, variable));
    }
    for engine in Engine::all() {
        let with: Vec<String> = engine.card.with.iter().map(|(key, setting)| format!("{key}: {}", setting.example)).collect();
        let short = data(&format!("from: {}\nwith: {{{}}}", engine.name, with.join(", ")), &[]);
        let whole = shared::pasted_into_all(&written_out(&short).unwrap());
        let policy = serde_saphyr::from_str(&whole[POLICY_KEY]).unwrap();
        engine.card.with.values().for_each(|setting| check(&policy, &whole, &setting.variable));
    }
}

#[test]
fn a_users_own_backup_script_is_not_ignored_by_a_policy_with_one_script_for_each_task() {
    let own = [("backup.sh", "#!/bin/sh\nmine\n")];
    assert!(parsed("from: postgres-basic", &own).unwrap_err().contains("would not run"));
    parsed("from: postgres-basic\ntasks: {dump: {script: backup.sh}}", &own).unwrap();
}

#[test]
fn with_from_the_built_in_functions_and_those_of_the_user_stay_apart() {
    let body = "from: postgres-basic\ntasks: {mine: {script: a.sh}}";
    let script = "#!/bin/sh\n#guardian:include fail\n#guardian:include fail 2\n";
    assert!(parsed(body, &[("a.sh", script)]).unwrap_err().contains("includes the function `fail`: define it"));
    let functions = "fail() { exit 7; }\nfail() { exit 8; }\n";
    let short = data(body, &[("a.sh", script), (shared::KEY, functions)]);
    let built_in = parsed("from: postgres-basic", &[]).unwrap();
    assert!(Engine::find("postgres-basic").unwrap().data()[shared::KEY].contains("\nfail() {"));
    for data in [written_out(&short).unwrap(), short] {
        let policy = parse("db", &data).unwrap();
        let mut scripts = policy.scripts();
        assert_eq!(scripts.remove("a.sh").unwrap(), format!("#!/bin/sh\n{functions}"));
        assert!(scripts == built_in.scripts());
    }
}
