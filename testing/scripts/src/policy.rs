//! Reads the scripts from the policies in `examples/`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::{env, fs};

#[derive(serde::Deserialize)]
struct ConfigMap {
    data: BTreeMap<String, String>,
}

/// Cargo sets the variable for each run, so a test program reads the policies of the checkout from which it is started.
fn examples() -> PathBuf {
    let package = env::var_os("CARGO_MANIFEST_DIR").unwrap_or_else(|| env!("CARGO_MANIFEST_DIR").into());
    Path::new(&package).join("../../examples")
}

/// Lists every policy: `NAME` for the newest version, and `NAME@N` for each older one.
pub fn policies() -> Vec<String> {
    let mut found = Vec::new();
    for folder in fs::read_dir(examples()).expect("the folder examples/") {
        let folder = folder.expect("an entry of examples/");
        for file in fs::read_dir(folder.path()).into_iter().flatten() {
            let file = file.expect("a file of an example").file_name();
            if let Some(version) = file.to_string_lossy().strip_prefix("policy.yaml") {
                found.push(format!("{}{version}", folder.file_name().display()));
            }
        }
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
    let pinned = examples().join(format!("{name}/policy.yaml@{version}"));
    let file = if pinned.exists() { pinned } else { examples().join(name).join("policy.yaml") };
    let text = fs::read_to_string(&file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    let mut map: ConfigMap = serde_saphyr::from_str(&text).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    map.data.retain(|key, _| key.ends_with(".sh"));
    map.data
}
