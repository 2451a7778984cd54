//! Lists the engines: each folder of `examples/` with a file `ENGINE`. `engines` links to it, so that the packaged crate has them.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

fn main() -> io::Result<()> {
    let folder = |name| env::var_os(name).map(PathBuf::from).unwrap_or_default();
    println!("cargo::rerun-if-changed=engines");
    let mut engines: Vec<PathBuf> =
        fs::read_dir(folder("CARGO_MANIFEST_DIR").join("engines"))?.map(|entry| Ok(entry?.path())).collect::<io::Result<_>>()?;
    engines.retain(|engine| engine.join("ENGINE").exists());
    engines.sort();
    let mut code = String::new();
    for engine in engines {
        let text = |file: &Path| format!("include_str!({file:?})");
        let older = (1..).map(|version| engine.join(format!("policy.yaml@{version}"))).take_while(|file| file.exists());
        let policies: Vec<String> = older.chain([engine.join("policy.yaml")]).map(|file| text(&file)).collect();
        let _ = writeln!(
            code,
            "Folder {{ name: {:?}, card: {}, set: {}, policies: &[{}] }},",
            engine.file_name().unwrap_or_default(),
            text(&engine.join("ENGINE")),
            text(&engine.join("statefulset.yaml")),
            policies.join(", ")
        );
    }
    fs::write(folder("OUT_DIR").join("engines.rs"), format!("&[\n{code}]"))
}
