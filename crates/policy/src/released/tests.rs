//! `tests/integration/released.rs` compares the digests with those that the releases themselves have stored.

use std::collections::BTreeSet;

use guardian_hook::protocol::Program;
use guardian_objects::names::POLICY_KEY;
use guardian_policy_text::shared;
use serde_json::Value;

use super::harm::HARMS;
use super::language::NEWER_KEYS;
use super::{Text, is_readable_by_0_4};
use crate::copy_by_0_4;
use crate::tasks::{DUMP, INVENTORY, LOAD, VERIFY};
use crate::{Approvals, Data, Engine, Policies, Policy, checksum, digest, json_schema, parse, written_out};

const MINE: &str = "#!/bin/sh\nmine\n";

fn data(body: &str, scripts: &[(&str, &str)]) -> Data {
    let text = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{body}\n");
    scripts.iter().chain([&(POLICY_KEY, text.as_str())]).map(|(key, text)| ((*key).to_owned(), (*text).to_owned())).collect()
}

fn policy(body: &str, scripts: &[(&str, &str)]) -> Policy {
    parse("db", &data(body, scripts)).unwrap_or_else(|invalid| panic!("{body}: {invalid}"))
}

/// `from`, and `with` with the example of each key.
fn with_examples(from: &str) -> String {
    let engine = Engine::find(from.split('@').next().unwrap()).unwrap();
    let with: Vec<String> = engine.card.with.iter().map(|(key, setting)| format!("{key}: {}", setting.example)).collect();
    format!("from: {from}\nwith: {{{}}}", with.join(", "))
}

#[test]
fn every_number_runs_the_present_text_and_decides_only_about_the_reserve() {
    let mut kept = Vec::new();
    for text in Text::all() {
        let numbered = data(&with_examples(&format!("{text:?}")), &[]);
        if parse("db", &numbered).unwrap().outdated().is_some() {
            kept.push(format!("{text:?}"));
            continue;
        }
        let has_reserve = |data: &Data| data[POLICY_KEY].contains("\nreserve:");
        let gains_reserve = has_reserve(Engine::find(text.engine).unwrap().data()) && !has_reserve(text.data());
        let without = if gains_reserve { "\nwithout: [reserve]" } else { "" };
        let bare = data(&(with_examples(text.engine) + without), &[]);
        assert!(written_out(&numbered).unwrap() == written_out(&bare).unwrap(), "{text:?}");
    }
    assert_eq!(kept, ["kafka@1", "mongodb@1"]);
    assert_eq!([3, 4].map(|version| policy(&format!("from: postgres-basic@{version}"), &[]).reserve.is_some()), [false, true]);
}

#[test]
fn a_policy_keeps_its_text_if_the_present_one_would_change_what_its_owner_has_written() {
    let functions = Text::named("postgres-basic@5").unwrap().data()[shared::KEY].as_str();
    for (body, scripts, why) in [
        ("from: postgres-basic@3", &[("backup.sh", MINE)][..], "the key `backup.sh` of this ConfigMap would not run"),
        ("from: postgres-basic@3\ntasks: {nightly: {script: backup.sh}}", &[], "the present ones give an error"),
        ("from: redis-failover@2", &[("save.sh", MINE)], "its script save.sh would no longer run as hooks.preStop"),
        ("from: postgres-basic@3\ntasks: {watch: {script: monitor.sh}}", &[("monitor.sh", MINE)], "would also run as monitor"),
        ("from: postgres-basic@5", &[(shared::KEY, functions)], "replaces the built-in functions"),
        ("from: kafka@1", &[], "rely on `with.dataFolder`"),
    ] {
        let short = data(body, scripts);
        let outdated = policy(body, scripts).outdated().unwrap_or_else(|| panic!("{body} is not reported")).to_string();
        assert!(outdated.contains(why) && outdated.contains("and write `from: "), "{outdated}");
        assert!(written_out(&short).unwrap() == copy_by_0_4(&short).unwrap(), "{body}");
    }
}

#[test]
fn other_changes_of_the_owner_are_made_to_the_present_text() {
    for (body, scripts) in [
        ("from: postgres-basic@3", &[("caught-up.sh", MINE)][..]),
        ("from: postgres-basic@3\nwithout: [reserve, tasks, metrics]", &[]),
        ("from: postgres@5\nwith: {primaryService: rw}\nwithout: [tasks, rules.renewed-certificate]", &[]),
        ("from: redis-failover@1\nwithout: [rejoin.retries]", &[]),
    ] {
        let policy = policy(body, scripts);
        assert_eq!(policy.outdated(), None, "{body}");
        assert!(policy.identity.is_some(), "{body} lacks a newer part");
    }
    let misspelt = parse("db", &data("from: postgres-basic@3\nwithout: [rejoyn]", &[])).unwrap_err();
    assert!(misspelt.to_string().contains("`rejoyn` is not one of"), "{misspelt}");
}

#[test]
fn a_script_of_the_owner_gets_the_functions_with_which_it_was_approved() {
    let named = Text::named("postgres-basic@4").unwrap();
    // This one includes a function that later texts have lost.
    let copied = named.data()["reserve.sh"].clone();
    assert!(copied.contains("#guardian:include is_full\n"));
    let policy = policy("from: postgres-basic@4", &[("reserve.sh", &copied)]);
    assert_eq!(policy.scripts()["reserve.sh"], named.whole_script("reserve.sh").unwrap());
    let present = self::policy("from: postgres-basic", &[]);
    assert_eq!((policy.outdated(), policy.scripts()["check-data.sh"]), (None, present.scripts()["check-data.sh"]));
}

#[test]
fn only_a_policy_that_0_4_could_read_has_the_digest_of_its_numbered_text() {
    for (body, is_readable) in [
        ("from: postgres-basic@4", true),
        ("from: postgres-basic@4\nhooks: {init: {timeout: 1m}}", true),
        ("from: postgres-basic", false),
        ("from: postgres-basic@4\nhooks: {init: {onlyChecks: false}}", false),
        ("from: postgres-basic@3\nwithout: [reserve]", false),
    ] {
        let short = data(body, &[]);
        assert_eq!(is_readable_by_0_4(&short), is_readable, "{body}");
        let identified_by = if is_readable { copy_by_0_4(&short).unwrap() } else { short.clone() };
        assert_eq!(digest(&short), checksum(&identified_by), "{body}");
        assert_eq!(policy(body, &[]).digest, digest(&short), "{body}");
    }
    assert!(is_readable_by_0_4(&data("hooks: {init: {command: [check]}}", &[])));
    assert!(!is_readable_by_0_4(&written_out(&data("from: postgres-basic@4", &[])).unwrap()));
    assert!(!is_readable_by_0_4(&data("from: postgres-basic@3\nmonitor: {checks: [role]}", &[])));
}

#[test]
fn a_switch_between_a_numbered_policy_and_its_copy_takes_effect_although_both_have_one_digest() {
    let short = data("from: postgres-basic@4", &[]);
    let mut policies = Policies::default();
    policies.approve(Approvals::of("shop", [digest(&short).as_str()]));
    for (stored, is_old) in [(&short, false), (&copy_by_0_4(&short).unwrap(), true), (&short, false)] {
        policies.put("shop", "db", stored).unwrap();
        assert_eq!(policies.in_force()["shop"]["db"].outdated().is_some(), is_old);
    }
}

#[test]
fn a_copy_is_recognised_and_reported_only_if_its_text_has_a_known_fault() {
    let copy = |from: &str| parse("db", &copy_by_0_4(&data(&with_examples(from), &[])).unwrap()).unwrap();
    let harmful = copy("postgres@1").outdated().unwrap().to_string();
    assert!(harmful.contains("logs the superuser's password") && harmful.contains("`from: postgres`"), "{harmful}");
    let sound = copy("postgres-basic@5");
    assert_eq!((sound.outdated(), sound.is_basic()), (None, true));
    assert!(sound.hooks.init.unwrap().only_checks);
}

#[test]
fn each_known_fault_is_gone_from_the_last_release_and_fits_into_a_warning() {
    for harm in &HARMS {
        let last = Text::all().iter().rfind(|text| text.engine == harm.engine).unwrap();
        let sound = parse("db", last.data()).unwrap();
        for version in harm.versions.clone() {
            let old = parse("db", Text::find(harm.engine, version).unwrap().data()).unwrap();
            assert!(old.outdated().unwrap().sentences().all(|sentence| sentence.len() <= 200), "{}@{version}", harm.engine);
            assert!(harm.part.program(&old).unwrap() != harm.part.program(&sound).unwrap(), "{}@{version}", harm.engine);
        }
    }
}

#[test]
fn a_script_with_a_known_fault_is_reported_if_it_is_left_in_a_policy_with_from() {
    let mut reported = BTreeSet::new();
    for harm in &HARMS {
        for version in harm.versions.clone() {
            let old = Text::find(harm.engine, version).unwrap();
            let mut applied_over_it = old.data().clone();
            applied_over_it.extend(data(&with_examples(harm.engine), &[]));
            // A policy that is invalid gets its errors, and a script with another name than the present one does not run.
            let Ok(policy) = parse("db", &applied_over_it) else { continue };
            if policy.is_own(harm.part.program(&policy).unwrap()) {
                let outdated = policy.outdated().unwrap_or_else(|| panic!("{old:?} is not reported"));
                assert!(outdated.sentences().all(|sentence| sentence.len() <= 200), "{old:?}");
                reported.insert(format!("{old:?}"));
            }
        }
    }
    assert!(reported.contains("postgres@1"), "{reported:?}");
    assert_eq!(policy(&with_examples("postgres"), &[("follow.sh", MINE)]).outdated(), None);
}

#[test]
fn a_copy_of_any_text_restores_with_the_present_tasks_and_watches_the_programs_of_its_dump_once() {
    for text in Text::all() {
        let present = policy(&with_examples(text.engine), &[]);
        if !present.tasks.contains_key(LOAD) {
            continue;
        }
        let copy = parse("db", &copy_by_0_4(&data(&with_examples(&format!("{text:?}")), &[])).unwrap()).unwrap();
        for task in [DUMP, LOAD, VERIFY, INVENTORY] {
            assert!(copy.newest_task(task).unwrap().program == present.tasks[task].hook.program, "{text:?} {task}");
        }
        assert!(copy.newest_task(INVENTORY).unwrap().is_built_in_backup_task(), "{text:?}");
        if let Some(Program::Script { text: script, .. }) = copy.tasks.get(DUMP).map(|task| &task.hook.program) {
            assert_eq!(script.matches("\nuse_programs '").count(), 1, "{text:?}");
        }
    }
}

#[test]
fn a_restore_with_a_kept_text_has_the_settings_and_the_own_tasks_of_the_user() {
    let kept = |keys: &str| policy(&format!("from: postgres-basic@1\n{keys}"), &[("monitor.sh", MINE)]);
    let tuned = kept("tasks: {load: {timeout: 1m, env: {PGUSER: admin}}}");
    let load = tuned.newest_task(LOAD).unwrap();
    assert!(load.program != tuned.tasks[LOAD].hook.program && load.timeout.as_secs() == 60);
    assert_eq!(tuned.newest_task(INVENTORY).unwrap().env["PGUSER"], "admin");
    let own = kept("tasks: {load: {command: [mine]}}");
    assert_eq!((own.newest_task(LOAD).as_ref(), own.newest_task(INVENTORY)), (Some(&own.tasks[LOAD].hook), None));
    assert_eq!(kept("without: [tasks.load]").newest_task(LOAD), None);
    assert_eq!(policy("tasks: {dump: {command: [mine]}}", &[]).newest_task(LOAD), None);
    let with_folder = policy("from: mongodb@1\nwith: {dataFolder: /files}", &[]);
    assert_eq!(with_folder.newest_task(LOAD).unwrap().env["DATA_FOLDER"], "/files");
}

/// Adds the path of each key that this part of the schema allows. `*` stands for a name of the user's, or for an item of a list.
fn add_key_paths(part: &Value, path: &str, schema: &Value, paths: &mut BTreeSet<String>) {
    if let Some(name) = part["$ref"].as_str().and_then(|reference| reference.strip_prefix("#/$defs/")) {
        return add_key_paths(&schema["$defs"][name], path, schema, paths);
    }
    for alternative in ["anyOf", "oneOf"].into_iter().filter_map(|list| part[list].as_array()).flatten() {
        add_key_paths(alternative, path, schema, paths);
    }
    for item in [&part["items"], &part["additionalProperties"]].into_iter().filter(|item| item.is_object()) {
        add_key_paths(item, &format!("{path}*."), schema, paths);
    }
    for (key, value) in part["properties"].as_object().into_iter().flatten() {
        paths.insert(format!("{path}{key}"));
        add_key_paths(value, &format!("{path}{key}."), schema, paths);
    }
}

#[test]
fn the_language_is_that_of_0_4_with_the_newer_keys() {
    let schema = json_schema();
    let mut paths = BTreeSet::new();
    add_key_paths(&schema, "", &schema, &mut paths);
    paths.extend(Engine::all().iter().flat_map(|engine| engine.card.with.keys()).map(|key| format!("with.{key}")));
    paths.retain(|path| !NEWER_KEYS.iter().any(|newer| path == newer || path.starts_with(&format!("{newer}."))));
    let released: BTreeSet<String> = include_str!("keys.txt").lines().map(str::to_owned).collect();
    assert_eq!(Vec::from_iter(paths.difference(&released)), [""; 0], "add these keys to NEWER_KEYS");
    assert_eq!(Vec::from_iter(released.difference(&paths)), [""; 0], "stored policies may have these keys");
}
