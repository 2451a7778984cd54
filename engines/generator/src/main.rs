//! The command behind `make listings` and `make unpack`.

#![expect(clippy::print_stdout, clippy::print_stderr, reason = "it is a command")]

use std::env;
use std::path::Path;
use std::process::ExitCode;

use guardian_generator::{Engine, Error, Released, listings, repository};

fn main() -> ExitCode {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let result = match arguments.as_slice() {
        [command] if command == "listings" => write_listings(),
        [command, folder] if command == "unpack" => unpack(Path::new(folder)),
        _ => {
            eprintln!("usage: guardian-generator listings | unpack FOLDER");
            return ExitCode::from(2);
        }
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn write_listings() -> Result<(), Error> {
    for listing in listings::outdated(&repository())? {
        listing.write()?;
        println!("wrote {}", listing.path.display());
    }
    Ok(())
}

fn unpack(folder: &Path) -> Result<(), Error> {
    Engine::all(&repository())?.iter().try_for_each(|engine| engine.unpack_into(folder))?;
    Released::all(&repository())?.iter().try_for_each(|text| text.unpack_into(folder))
}
