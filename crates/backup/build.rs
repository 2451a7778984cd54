//! Generates the scripts that backups and restores run in pods. The links `engines` and `examples` lead to the folders of the
//! repository, so that the packaged crate has their files.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::{env, fs};

use guardian_generator::{Engine, standalone_script};

const EXCHANGE_SCRIPT: &str = "src/exchange/volumes.sh";

fn main() {
    if let Err(error) = write_scripts(&PathBuf::from(env::var_os("OUT_DIR").unwrap_or_default())) {
        error.to_string().lines().for_each(|line| println!("cargo::error={line}"));
    }
}

fn write_scripts(output: &Path) -> Result<(), Box<dyn Error>> {
    let sources = ["engines/postgres/archive", "engines/postgres/scripts", "engines/postgres-basic/scripts", "engines/shared"];
    for source in sources.into_iter().chain([EXCHANGE_SCRIPT]) {
        println!("cargo::rerun-if-changed={source}");
    }
    fs::write(output.join("volumes.sh"), standalone_script(Path::new(EXCHANGE_SCRIPT))?)?;
    for engine in Engine::all(Path::new(""))? {
        for (file, script) in engine.commands()? {
            fs::write(output.join(format!("{}-{file}", engine.name)), script)?;
        }
    }
    Ok(())
}
