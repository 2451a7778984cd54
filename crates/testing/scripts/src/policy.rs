//! Generates the scripts of the built-in policies from `engines/`, and unpacks those that earlier releases have shipped.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use guardian_generator::{Engine, Error, Released, manifest, repository, shared};

fn or_panic<T>(result: Result<T, Error>) -> T {
    result.unwrap_or_else(|error| panic!("{error}"))
}

/// Lists the names of the built-in policies.
pub fn policies() -> Vec<String> {
    or_panic(Engine::all(&repository())).into_iter().map(|engine| engine.name).collect()
}

/// Returns one of the scripts that an engine lists under `commands`.
pub fn command(engine: &str, file: &str) -> String {
    let engine = or_panic(Engine::read(&repository(), engine));
    or_panic(engine.commands()).remove(file).expect("a file in `commands`")
}

/// Returns the scripts of a policy by their names. `NAME` is the present text, and `NAME@N` a released one, whose hooks a pod may still have.
pub fn scripts(policy: &str) -> BTreeMap<String, String> {
    static PARSED: Mutex<BTreeMap<String, BTreeMap<String, String>>> = Mutex::new(BTreeMap::new());
    PARSED.lock().unwrap_or_else(PoisonError::into_inner).entry(policy.to_owned()).or_insert_with(|| parse(policy)).clone()
}

fn parse(policy: &str) -> BTreeMap<String, String> {
    let released = or_panic(Released::all(&repository())).into_iter().find(|text| text.name() == policy);
    let text = or_panic(match released {
        Some(released) => released.manifest(),
        None => or_panic(Engine::read(&repository(), policy)).manifest(),
    });
    let mut scripts = shared::pasted_into_all(&manifest::data(&text));
    scripts.retain(|key, _| key.ends_with(".sh"));
    scripts
}
