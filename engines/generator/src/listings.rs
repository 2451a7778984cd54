//! The files outside of `engines/` and `examples/` that list all built-in policies: test modules and the manual's table.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use crate::card::Level;
use crate::engine::Engine;
use crate::error::{Error, read, write};

const GENERATED: &str = "`make listings` writes this file from the folders in engines/.";

/// A generated file, and the text that it must have.
pub struct Listing {
    /// The file.
    pub path: PathBuf,
    text: String,
}

impl Listing {
    /// Writes the file.
    pub fn write(&self) -> Result<(), Error> {
        write(&self.path, &self.text)
    }
}

/// The files that are missing or differ from the cards.
pub fn outdated(repository: &Path) -> Result<Vec<Listing>, Error> {
    let mut listings = all(repository, &Engine::all(repository)?)?;
    listings.retain(|listing| !fs::read_to_string(&listing.path).is_ok_and(|text| text == listing.text));
    Ok(listings)
}

fn all(repository: &Path, engines: &[Engine]) -> Result<Vec<Listing>, Error> {
    let file = |path: &str, text| Listing { path: repository.join(path), text };
    Ok(vec![
        file("crates/testing/scripts/tests/scripts/engines.rs", script_tests(engines)),
        file("e2e/tests/cluster/charts/fixtures.rs", fixtures(engines)),
        between_marks(&repository.join("docs/databases.md"), &table(engines))?,
    ])
}

fn script_tests(engines: &[Engine]) -> String {
    let mut text = format!("//! {GENERATED}\n\n");
    for Engine { name, .. } in engines.iter().filter(|engine| engine.sources.join("tests/scripts.rs").exists()) {
        let _ = writeln!(text, "#[path = \"../../../../../engines/{name}/tests/scripts.rs\"]\nmod {};", identifier(name));
    }
    text
}

/// The example of a basic policy behaves like a chart, and so does each file in `tests/charts`.
fn fixtures(engines: &[Engine]) -> String {
    let mut text = format!("// {GENERATED}\nfixtures! {{\n");
    for engine in engines {
        let files = fs::read_dir(engine.sources.join("tests/charts")).into_iter().flatten().flatten();
        let mut kinds: Vec<String> =
            files.filter_map(|file| Some(identifier(file.file_name().to_str()?.strip_suffix(".yaml")?))).collect();
        kinds.sort();
        if engine.card.level == Level::Basic {
            kinds.insert(0, "example".to_owned());
        }
        if !kinds.is_empty() {
            let _ = writeln!(text, "    {}: {};", identifier(&engine.name), kinds.join(", "));
        }
    }
    text + "}\n"
}

fn identifier(name: &str) -> String {
    name.replace('-', "_")
}

fn table(engines: &[Engine]) -> String {
    let row = |described: &Engine| {
        let manual = &described.card.database.as_ref()?.manual;
        let names = |level: Level| {
            let is_for_it = |engine: &&Engine| *engine.card.same_database_as.as_ref().unwrap_or(&engine.name) == described.name;
            let found = engines.iter().filter(is_for_it).filter(|engine| engine.card.level == level);
            found.map(|engine| format!(" `{}`", engine.name)).collect::<Vec<_>>().join(",")
        };
        Some(format!("| [{}](databases/{}) |{} |{} |\n", manual.title, manual.page, names(Level::Basic), names(Level::Full)))
    };
    format!("| database | basic policy | full policy |\n|---|---|---|\n{}", engines.iter().filter_map(row).collect::<String>())
}

/// The page with this text between its two marks.
fn between_marks(path: &Path, text: &str) -> Result<Listing, Error> {
    let (begin, end) = ("<!-- generated: databases -->\n", "<!-- generated: end -->\n");
    let page = read(path)?;
    let parts = page.split_once(begin).and_then(|(before, rest)| Some((before, rest.split_once(end)?.1)));
    let (before, after) = parts.ok_or_else(|| Error::NoMarks(path.to_owned()))?;
    Ok(Listing { path: path.to_owned(), text: format!("{before}{begin}\n{text}\n{end}{after}") })
}
