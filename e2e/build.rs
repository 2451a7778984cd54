//! Collects the rows of `tests/cluster/engines.rs` from the folders of `engines/`.

use std::path::PathBuf;
use std::{env, fs, io};

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=../engines");
    let mut rows = Vec::new();
    for folder in fs::read_dir("../engines")? {
        let folder = folder?;
        let (name, text) = (folder.file_name().display().to_string(), fs::read_to_string(folder.path().join("tests/workload.sh")));
        let row = text.as_ref().ok().and_then(|text| text.lines().find_map(|line| line.strip_prefix("# row: ")));
        rows.extend(row.map(|row| format!("{}: {name:?}, {row};\n", name.replace('-', "_"))));
    }
    rows.sort();
    let out = env::var_os("OUT_DIR").map(PathBuf::from).unwrap_or_default();
    fs::write(out.join("engines.rs"), format!("engines! {{\n{}}}", rows.concat()))
}
