//! Generates the scripts of the built-in policies from `engines/`, and unpacks those of their earlier versions.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use guardian_generator::{Engine, Error, manifest, repository, shared};

fn or_panic<T>(result: Result<T, Error>) -> T {
    result.unwrap_or_else(|error| panic!("{error}"))
}

/// Lists every policy: `NAME` for the newest version, and `NAME@N` for each older one.
pub fn policies() -> Vec<String> {
    let mut found = Vec::new();
    for engine in or_panic(Engine::all(&repository())) {
        found.extend((1..engine.newest()).map(|version| format!("{}@{version}", engine.name)));
        found.push(engine.name);
    }
    found.sort();
    found
}

/// Returns one of the scripts that an engine lists under `commands`.
pub fn command(engine: &str, file: &str) -> String {
    let engine = or_panic(Engine::read(&repository(), engine));
    or_panic(engine.commands()).remove(file).expect("a file in `commands`")
}

/// Returns the scripts of a policy by their names. `NAME` is the newest version, and `NAME@N` pins a version.
pub fn scripts(policy: &str) -> BTreeMap<String, String> {
    static PARSED: Mutex<BTreeMap<String, BTreeMap<String, String>>> = Mutex::new(BTreeMap::new());
    PARSED.lock().unwrap_or_else(PoisonError::into_inner).entry(policy.to_owned()).or_insert_with(|| parse(policy)).clone()
}

fn parse(policy: &str) -> BTreeMap<String, String> {
    let (name, version) = policy.split_once('@').unwrap_or((policy, ""));
    let engine = or_panic(Engine::read(&repository(), name));
    let text = or_panic(engine.manifest(version.parse().unwrap_or(engine.newest())));
    let mut scripts = shared::pasted_into_all(&manifest::data(&text));
    scripts.retain(|key, _| key.ends_with(".sh"));
    scripts
}
