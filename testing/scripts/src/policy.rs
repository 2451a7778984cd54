//! Reads the scripts from the policies in `examples/`, and from their earlier versions in `engines/`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::{env, fs};

#[derive(serde::Deserialize)]
struct ConfigMap {
    data: BTreeMap<String, String>,
}

/// Cargo sets the variable for each run, so a test program reads the policies of the checkout from which it is started.
fn repository() -> PathBuf {
    let package = env::var_os("CARGO_MANIFEST_DIR").unwrap_or_else(|| env!("CARGO_MANIFEST_DIR").into());
    Path::new(&package).join("../..")
}

fn released(name: &str, version: &str) -> PathBuf {
    repository().join(format!("engines/{name}/released/{version}.yaml"))
}

/// Lists every policy: `NAME` for the newest version, and `NAME@N` for each older one.
pub fn policies() -> Vec<String> {
    let mut found = Vec::new();
    for folder in fs::read_dir(repository().join("examples")).expect("the folder examples/") {
        let name = folder.expect("an entry of examples/").file_name().display().to_string();
        let earlier = (1..).take_while(|version: &u32| released(&name, &version.to_string()).exists());
        found.extend(earlier.map(|version| format!("{name}@{version}")));
        found.push(name);
    }
    found.sort();
    found
}

/// Returns the scripts of a policy by their names. `NAME` is the newest version, and `NAME@N` pins a version.
pub fn scripts(policy: &str) -> BTreeMap<String, String> {
    static PARSED: Mutex<BTreeMap<String, BTreeMap<String, String>>> = Mutex::new(BTreeMap::new());
    PARSED.lock().unwrap_or_else(PoisonError::into_inner).entry(policy.to_owned()).or_insert_with(|| parse(policy)).clone()
}

fn parse(policy: &str) -> BTreeMap<String, String> {
    let (name, version) = policy.split_once('@').unwrap_or((policy, ""));
    let pinned = released(name, version);
    let file = if pinned.exists() { pinned } else { repository().join(format!("examples/{name}/policy.yaml")) };
    let text = fs::read_to_string(&file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    let mut map: ConfigMap = serde_saphyr::from_str(&text).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    map.data.retain(|key, _| key.ends_with(".sh"));
    map.data
}
