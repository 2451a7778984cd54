//! Generates the built-in policies, and compiles them into the crate in their packed form. The links `engines` and `examples` lead to
//! the folders of the repository, so that the packaged crate has their files.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::{env, fs};

use guardian_generator::{Engine, manifest, standalone_script};

fn main() {
    if let Err(error) = write_engines() {
        error.to_string().lines().for_each(|line| println!("cargo::error={line}"));
    }
}

fn write_engines() -> Result<(), Box<dyn Error>> {
    let output = PathBuf::from(env::var_os("OUT_DIR").unwrap_or_default());
    // A new engine has a new example. Watching all of `engines` would rebuild the crate for each edited test.
    watch(Path::new("examples"));
    watch(Path::new("engines/shared"));
    let exchange_script = Path::new("src/exchange/volumes.sh");
    watch(exchange_script);
    fs::write(output.join("volumes.sh"), standalone_script(exchange_script)?)?;
    let mut folders = Vec::new();
    // The paths are relative, because checkouts that share a target directory also share the output of this script.
    for engine in Engine::all(Path::new(""))? {
        for entry in fs::read_dir(&engine.sources)? {
            let path = entry?.path();
            if !path.ends_with("tests") {
                watch(&path);
            }
        }
        for (file, script) in engine.commands()? {
            fs::write(output.join(format!("{}-{file}", engine.name)), script)?;
        }
        folders.push(folder(&engine, &output)?);
    }
    Ok(fs::write(output.join("engines.rs"), format!("&[{}]", folders.join(",\n")))?)
}

fn watch(path: &Path) {
    println!("cargo::rerun-if-changed={}", path.display());
}

/// The code of an engine's `Folder`.
fn folder(engine: &Engine, output: &Path) -> Result<String, Box<dyn Error>> {
    let name = &engine.name;
    let text_of = |file: String| format!(r#"include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/{file}"))"#);
    let card = text_of(format!("engines/{name}/engine.yaml"));
    let set = text_of(format!("examples/{name}/statefulset.yaml"));
    let policies: Vec<String> = (1..=engine.newest()).map(|version| packed(engine, version, output)).collect::<Result<_, _>>()?;
    Ok(format!("Folder {{ name: {name:?}, card: {card}, set: {set}, policies: &[{}] }}", policies.join(", ")))
}

/// Writes the packed manifest of a version, and returns the code of its `Packed`.
fn packed(engine: &Engine, version: usize, output: &Path) -> Result<String, Box<dyn Error>> {
    let text = engine.manifest(version)?;
    let file = format!("{}@{version}.yaml.gz", engine.name);
    fs::write(output.join(&file), engine.packed(version, &text)?)?;
    let scripts = manifest::data(&text).into_iter().filter(|(key, _)| key != manifest::POLICY_KEY);
    let sizes: Vec<(String, usize)> = scripts.map(|(key, script)| (key, script.len())).collect();
    Ok(format!(r#"Packed {{ gzip: include_bytes!(concat!(env!("OUT_DIR"), "/{file}")), script_sizes: &{sizes:?} }}"#))
}
