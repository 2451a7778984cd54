//! Collects the rows of `tests/cluster/engines.rs`: one for each `engines/NAME/tests/cluster.yaml`.

use std::error::Error;
use std::path::PathBuf;
use std::{env, fs};

/// The key of `cluster.yaml` that decides which tests exist. `database::Settings` has all keys.
#[derive(serde::Deserialize)]
#[serde(rename_all = "camelCase")]
struct Settings {
    #[serde(default)]
    can_be_copied: bool,
}

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=../engines");
    let mut rows = Vec::new();
    for folder in fs::read_dir("../engines")? {
        let folder = folder?;
        let (name, file) = (folder.file_name().display().to_string(), folder.path().join("tests/cluster.yaml"));
        if file.exists() {
            let settings: Settings =
                serde_saphyr::from_str(&fs::read_to_string(&file)?).map_err(|error| format!("{}: {error}", file.display()))?;
            let copied = if settings.can_be_copied { ", copied" } else { "" };
            rows.push(format!("{}: {name:?}{copied};\n", name.replace('-', "_")));
        }
    }
    rows.sort();
    let out = env::var_os("OUT_DIR").map(PathBuf::from).unwrap_or_default();
    Ok(fs::write(out.join("engines.rs"), format!("engines! {{\n{}}}", rows.concat()))?)
}
