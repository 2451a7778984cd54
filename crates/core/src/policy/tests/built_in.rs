//! What holds for each built-in policy.

use std::collections::BTreeMap;
use std::{env, fs};

use serde_json::Value;

use crate::names::POLICY_KEY;
use crate::policy::{Engine, MAX_POLICY_BYTES, MAX_SCRIPT_BYTES, Program, parse, written_out};

type Data = BTreeMap<String, String>;

fn example_of(engine: &Engine) -> Data {
    let file = format!("{}/examples/{}/policy.yaml", env::var("CARGO_MANIFEST_DIR").unwrap(), engine.name);
    let mut manifest: Value = serde_saphyr::from_str(&fs::read_to_string(file).unwrap()).unwrap();
    serde_json::from_value(manifest["data"].take()).unwrap()
}

/// Removes the variables that only repeat a default of the scripts.
fn remove_defaults(policy: &mut Value, engine: &Engine) {
    let is_default = |name: &str, value: &Value| engine.card.with.values().any(|it| it.variable == name && *value == it.example);
    match policy {
        Value::Array(items) => items.iter_mut().for_each(|item| remove_defaults(item, engine)),
        Value::Object(members) => members.retain(|name, value| {
            remove_defaults(value, engine);
            let is_emptied = name == "env" && value.as_object().is_some_and(serde_json::Map::is_empty);
            !is_default(name, value) && !is_emptied
        }),
        _ => {}
    }
}

#[test]
fn each_example_gives_the_whole_newest_policy() {
    for engine in Engine::all() {
        let example = example_of(engine);
        assert!(example[POLICY_KEY].contains(&format!("from: {}\n", engine.newest())), "examples/{}", engine.name);
        let comparable = |mut data: Data| {
            let mut policy: Value = serde_saphyr::from_str(&data.remove(POLICY_KEY).unwrap()).unwrap();
            remove_defaults(&mut policy, engine);
            // `from` lists the checks of the monitor, and only the user knows an image with a shell.
            policy["monitor"]["checks"] = Value::Null;
            policy["inject"]["shell"] = Value::Null;
            (policy, data)
        };
        let (policy, scripts) = comparable(written_out(&example).unwrap());
        let (whole_policy, all_scripts) = comparable(engine.data(engine.card.versions.len()).unwrap().clone());
        assert_eq!(policy, whole_policy, "{}", engine.name);
        assert!(scripts == all_scripts, "{}", engine.name);
    }
}

/// The last quarter is for corrections, and for what users add.
#[test]
fn a_policy_that_shares_its_functions_uses_at_most_three_quarters_of_each_limit() {
    let mut too_large = Vec::new();
    for engine in Engine::all() {
        if !engine.data(engine.card.versions.len()).unwrap()[POLICY_KEY].contains("sharedFunctions: true") {
            continue;
        }
        let data = written_out(&example_of(engine)).unwrap();
        let mut check = |what: &str, bytes: usize, limit: usize| {
            if bytes * 4 > limit * 3 {
                too_large.push(format!("{what} of {} has {bytes} of {limit} bytes", engine.name));
            }
        };
        check("the ConfigMap", data.iter().map(|(key, text)| key.len() + text.len()).sum(), MAX_POLICY_BYTES);
        for (_, program) in parse("db", &data).unwrap().programs() {
            if let Program::Script { name, text } = program {
                check(name, text.len(), MAX_SCRIPT_BYTES);
            }
        }
        // The hooks in the pod template have limits of their own, which the parser checks.
        let mut grown = guardian_policy_text::shared::pasted_into_all(&data);
        let policy = parse("db", &data).unwrap();
        let hook_scripts: Vec<&String> = policy.hooks.all().into_values().filter_map(|hook| script_name(&hook.program)).collect();
        for (name, text) in grown.iter_mut().filter(|(name, _)| *name != POLICY_KEY) {
            let bytes = if hook_scripts.contains(&name) { text.len() * 4 / 3 } else { text.find('\n').unwrap() };
            *text = text.chars().cycle().take(bytes).collect();
        }
        too_large.extend(parse("db", &grown).err().map(|invalid| format!("{} with a third more: {invalid}", engine.name)));
    }
    assert_eq!(too_large, [""; 0]);
}

fn script_name(program: &Program) -> Option<&String> {
    match program {
        Program::Script { name, .. } => Some(name),
        Program::Command(_) => None,
    }
}
