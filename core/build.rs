//! Compiles the built-in policies into the crate. The links `engines` and `examples` lead to the folders of the repository, so that
//! the packaged crate has their files.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

fn main() -> io::Result<()> {
    // A new engine or version changes a file in `examples`. Watching `engines` would rebuild the crate for each edited test helper.
    println!("cargo::rerun-if-changed=examples");
    let mut names: Vec<_> = fs::read_dir("examples")?.map(|entry| Ok(entry?.file_name())).collect::<io::Result<_>>()?;
    names.sort();
    let mut code = String::new();
    for name in names {
        let (card, example) = (Path::new("engines").join(&name).join("engine.yaml"), Path::new("examples").join(&name));
        if !card.exists() {
            continue;
        }
        // The paths are relative, because checkouts that share a target directory also share the output of this script.
        let text = |file: &Path| format!(r#"include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/", {file:?}))"#);
        let older = (1..).map(|version| card.with_file_name(format!("released/{version}.yaml"))).take_while(|file| file.exists());
        let policies: Vec<String> = older.chain([example.join("policy.yaml")]).map(|file| text(&file)).collect();
        let _ = writeln!(
            code,
            "Folder {{ name: {name:?}, card: {}, set: {}, policies: &[{}] }},",
            text(&card),
            text(&example.join("statefulset.yaml")),
            policies.join(", ")
        );
    }
    let output = env::var_os("OUT_DIR").map(PathBuf::from).unwrap_or_default();
    fs::write(output.join("engines.rs"), format!("&[\n{code}]"))
}
