//! What holds for each built-in policy.

use std::collections::BTreeSet;
use std::{env, fs};

use guardian_objects::names::POLICY_KEY;
use serde_json::Value;

use crate::{Data, Engine, MAX_POLICY_BYTES, MAX_SCRIPT_BYTES, Program, parse, written_out};

/// Room for the metadata of a ConfigMap, and for the keys that a user adds to a written-out policy.
const OWN_KEYS: usize = 16 << 10;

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
fn each_example_gives_the_whole_policy() {
    for engine in Engine::all() {
        let mut example = example_of(engine);
        assert!(example[POLICY_KEY].contains(&format!("from: {}\n", engine.name)), "examples/{}", engine.name);
        for part in &engine.card.can_lose_writes {
            let (kept, rest) = example[POLICY_KEY].split_once(&format!("without: [{part}]")).expect("the example leaves it out");
            example.insert(POLICY_KEY.to_owned(), format!("{kept}{rest}"));
        }
        let comparable = |mut data: Data| {
            let mut policy: Value = serde_saphyr::from_str(&data.remove(POLICY_KEY).unwrap()).unwrap();
            remove_defaults(&mut policy, engine);
            // `from` lists the checks of the monitor, and only the user knows an image with a shell.
            policy["monitor"]["checks"] = Value::Null;
            policy["inject"]["shell"] = Value::Null;
            (policy, data)
        };
        let (policy, scripts) = comparable(written_out(&example).unwrap());
        let (whole_policy, all_scripts) = comparable(engine.data().clone());
        assert_eq!(policy, whole_policy, "{}", engine.name);
        assert!(scripts == all_scripts, "{}", engine.name);
    }
}

/// The names by which a user's policy can refer to the parts of a built-in one.
fn interface(engine: &Engine) -> Vec<String> {
    let policy = parse("db", engine.data()).unwrap();
    let parts = policy.programs().into_iter().map(|(path, _)| path);
    let rules = policy.rules.iter().map(|rule| format!("rules.{}", rule.name));
    let settings = engine.card.with.keys().map(|key| format!("with.{key}"));
    let scripts = policy.scripts().into_keys().map(str::to_owned);
    parts.chain(rules).chain(settings).chain(scripts).collect()
}

/// Users' policies name these parts, and get no migration. So `engines/interface.txt` only grows.
#[test]
fn no_name_of_a_hook_rule_task_script_or_setting_is_lost() {
    let file = format!("{}/engines/interface.txt", env::var("CARGO_MANIFEST_DIR").unwrap());
    let kept = fs::read_to_string(file).unwrap();
    let (mut lost, mut unlisted) = (Vec::new(), Vec::new());
    for engine in Engine::all() {
        let lines = kept.lines().filter_map(|line| line.strip_prefix(engine.name)?.strip_prefix(": "));
        let listed: BTreeSet<String> = lines.flat_map(str::split_whitespace).map(str::to_owned).collect();
        let present = BTreeSet::from_iter(interface(engine));
        lost.extend(listed.difference(&present).map(|name| format!("{}: {name}", engine.name)));
        unlisted.extend(present.difference(&listed).map(|name| format!("{}: {name}", engine.name)));
    }
    assert_eq!(lost, [""; 0]);
    assert!(unlisted.is_empty(), "add these lines to engines/interface.txt:\n{}", unlisted.join("\n"));
}

/// The last quarter of a script's limit is for corrections. A policy that is written out has to fit into the annotation in which
/// `kubectl apply` keeps a copy, which has the same limit as the policy.
#[test]
fn each_policy_can_be_applied_when_written_out_and_its_scripts_have_room_to_grow() {
    let mut too_large = Vec::new();
    for engine in Engine::all() {
        let data = written_out(&example_of(engine)).unwrap();
        let mut check = |what: &str, bytes: usize, limit: usize| {
            if bytes * 4 > limit * 3 {
                too_large.push(format!("{what} of {} has {bytes} of {limit} bytes", engine.name));
            }
        };
        for (_, program) in parse("db", &data).unwrap().programs() {
            if let Program::Script { name, text } = program {
                check(name, text.len(), MAX_SCRIPT_BYTES);
            }
        }
        let as_annotation = serde_json::to_string(&data).unwrap().len();
        too_large
            .extend((as_annotation + OWN_KEYS > MAX_POLICY_BYTES).then(|| format!("{} has {as_annotation} bytes", engine.name)));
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
