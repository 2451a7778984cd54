//! Generates the built-in policies, and compiles them into the crate in their packed form. The links `engines` and `examples` lead to
//! the folders of the repository, so that the packaged crate has their files.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::{env, fs};

use guardian_generator::{Engine, Released, manifest};

fn main() {
    let output = PathBuf::from(env::var_os("OUT_DIR").unwrap_or_default());
    if let Err(error) = write_engines(&output).and_then(|()| write_released(&output)) {
        error.to_string().lines().for_each(|line| println!("cargo::error={line}"));
    }
}

fn write_engines(output: &Path) -> Result<(), Box<dyn Error>> {
    // A new engine has a new example. Watching all of `engines` would rebuild the crate for each edited test.
    watch(Path::new("examples"));
    watch(Path::new("engines/shared"));
    let mut folders = Vec::new();
    // The paths are relative, because checkouts that share a target directory also share the output of this script.
    for engine in Engine::all(Path::new(""))? {
        for entry in fs::read_dir(&engine.sources)? {
            let path = entry?.path();
            if !path.ends_with("tests") {
                watch(&path);
            }
        }
        folders.push(folder(&engine, output)?);
    }
    Ok(fs::write(output.join("engines.rs"), format!("&[{}]", folders.join(",\n")))?)
}

fn watch(path: &Path) {
    println!("cargo::rerun-if-changed={}", path.display());
}

/// Packs the manifest of an engine, and returns the code of its `Folder`.
fn folder(engine: &Engine, output: &Path) -> Result<String, Box<dyn Error>> {
    let name = &engine.name;
    fs::write(output.join(format!("{name}.yaml.gz")), manifest::pack(&engine.manifest()?)?)?;
    let text_of = |file: String| format!(r#"include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/{file}"))"#);
    let card = text_of(format!("engines/{name}/engine.yaml"));
    let set = text_of(format!("examples/{name}/statefulset.yaml"));
    let packed = format!(r#"include_bytes!(concat!(env!("OUT_DIR"), "/{name}.yaml.gz"))"#);
    Ok(format!("Folder {{ name: {name:?}, card: {card}, set: {set}, packed: {packed} }}"))
}

/// Writes the code of a `Text` for each file in `engines/released`.
fn write_released(output: &Path) -> Result<(), Box<dyn Error>> {
    let mut texts = Vec::new();
    for released in Released::all(Path::new(""))? {
        let scripts = manifest::data(&released.manifest()?).into_iter().filter(|(key, _)| key != manifest::POLICY_KEY);
        let sizes: Vec<(String, usize)> = scripts.map(|(key, script)| (key, script.len())).collect();
        let packed = format!(r#"include_bytes!(concat!(env!("CARGO_MANIFEST_DIR"), "/{}"))"#, released.file.display());
        texts.push(format!("Text::new({:?}, {}, {packed}, &{sizes:?})", released.engine, released.version));
    }
    let code = format!("static TEXTS: [Text; {}] = [{}];", texts.len(), texts.join(",\n"));
    Ok(fs::write(output.join("released.rs"), code)?)
}
