use std::collections::BTreeMap;
use std::fs;
use std::process::Command;

use tempfile::TempDir;

use crate::{Engine, Released, functions, listings, manifest, repository, script, shared, trim};

#[test]
fn the_committed_listings_are_what_the_cards_give() {
    let outdated = listings::outdated(&repository()).unwrap_or_else(|error| panic!("{error}"));
    let paths: Vec<_> = outdated.iter().map(|listing| &listing.path).collect();
    assert!(paths.is_empty(), "run `make listings`: {paths:?}");
}

#[test]
fn each_manifest_has_the_data_that_a_yaml_parser_reads() {
    #[derive(serde::Deserialize)]
    struct ConfigMap {
        data: BTreeMap<String, String>,
    }
    let present = Engine::all(&repository()).unwrap().into_iter().map(|engine| (engine.manifest(), engine.name));
    let released = Released::all(&repository()).unwrap().into_iter().map(|text| (text.manifest(), text.name()));
    for (text, name) in present.chain(released) {
        let text = text.unwrap_or_else(|error| panic!("{error}"));
        let parsed: ConfigMap = serde_saphyr::from_str(&text).unwrap();
        assert!(manifest::data(&text) == parsed.data, "{name}");
    }
}

#[test]
fn a_shared_function_is_stored_once_and_pasting_gives_the_whole_scripts_back() {
    for engine in Engine::all(&repository()).unwrap() {
        let data = manifest::data(&engine.manifest().unwrap());
        let parts: Vec<_> = data.values().flat_map(|text| functions::split(text)).collect();
        let repeated: Vec<_> = functions::repeated(parts.iter()).iter().filter_map(|part| part.function).collect();
        assert_eq!(repeated, [""; 0], "{}", engine.name);
        let pasted = shared::pasted_into_all(&data);
        for (key, whole) in engine.whole_scripts().unwrap() {
            assert!(pasted[&key] == whole, "{key} of {}", engine.name);
        }
    }
}

/// A repository with one engine, `db`, which has the scripts `start.sh` and `stop.sh`.
struct Repository(TempDir);

impl Repository {
    fn new() -> Self {
        let repository = Self(tempfile::tempdir().unwrap());
        for folder in ["engines/db/scripts", "docs"] {
            fs::create_dir_all(repository.0.path().join(folder)).unwrap();
        }
        let manifest = "{name: db-policy, statefulSet: db, scripts: [scripts/start.sh, scripts/stop.sh]}";
        let card = format!("supports: DB 1\nnotes: A note.\nlevel: basic\nmanifest: {manifest}\n");
        repository.write("engines/db/engine.yaml", &card);
        repository.write("docs/databases.md", "<!-- generated: databases -->\n<!-- generated: end -->\n");
        repository.write("engines/db/policy.yaml", "kind: GuardianPolicy\n");
        repository.write("engines/db/scripts/start.sh", "#!/bin/sh\necho start\n");
        repository.write("engines/db/scripts/stop.sh", "#!/bin/sh\necho stop\n");
        repository
    }

    fn write(&self, path: &str, text: &str) {
        fs::write(self.0.path().join(path), text).unwrap();
    }

    fn read(&self, path: &str) -> String {
        fs::read_to_string(self.0.path().join(path)).unwrap()
    }

    fn engine(&self) -> Engine {
        Engine::read(self.0.path(), "db").unwrap()
    }

    fn manifest(&self) -> Result<String, String> {
        self.engine().manifest().map_err(|error| error.to_string())
    }

    /// A script, as `make unpack` writes it.
    fn script(&self, key: &str) -> String {
        self.engine().unpack_into(&self.0.path().join("unpacked")).unwrap();
        self.read(&format!("unpacked/db/{key}"))
    }
}

#[test]
fn scripts_that_include_one_client_file_run_without_it() {
    let repository = Repository::new();
    repository.write("engines/db/scripts/client.sh", "#!/bin/sh\n. ./port.sh\nsql() { echo \"$1 on $port\"; }\n");
    repository.write("engines/db/scripts/port.sh", "# shellcheck shell=sh\nport=5432");
    repository.write("engines/db/scripts/start.sh", "#!/bin/sh\n. ./client.sh\nsql start\n");
    repository.write("engines/db/scripts/stop.sh", "#!/bin/sh\n. ../scripts/client.sh\nsql stop\n");
    assert_eq!(repository.script("start.sh"), "#!/bin/sh\nport=5432\nsql() { echo \"$1 on $port\"; }\nsql start\n");
    let output = Command::new("sh").args(["-c", &repository.script("stop.sh")]).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stdout), "stop on 5432\n");
}

#[test]
fn a_script_keeps_its_text_except_for_the_directives_of_shellcheck() {
    let repository = Repository::new();
    let kept = "#!/bin/sh\n. /etc/profile\n\ncat <<EOF\n\tkey: 'value' # shellcheck \nEOF\n";
    repository.write("engines/db/scripts/start.sh", &format!("{kept}  # shellcheck disable=SC2086\n").replace('\n', "\r\n"));
    assert_eq!(repository.script("start.sh"), kept);
}

#[test]
fn an_included_file_that_is_missing_or_includes_itself_is_named() {
    let repository = Repository::new();
    repository.write("engines/db/scripts/start.sh", "#!/bin/sh\n. ./client.sh\n");
    assert!(repository.manifest().unwrap_err().contains("client.sh: No such file"));
    repository.write("engines/db/scripts/client.sh", ". ./start.sh\n");
    assert!(repository.manifest().unwrap_err().contains("start.sh includes itself"));
}

#[test]
fn a_folder_brings_its_tests_and_its_row_in_the_manual() {
    let repository = Repository::new();
    let more = "database: {manual: {title: Our DB, page: db.md}}\n";
    repository.write("engines/db/engine.yaml", &(repository.read("engines/db/engine.yaml") + more));
    fs::create_dir_all(repository.0.path().join("engines/db/tests/charts")).unwrap();
    repository.write("engines/db/tests/charts/two-sets.yaml", "");
    repository.write("engines/db/tests/scripts.rs", "");
    listings::outdated(repository.0.path()).unwrap().iter().for_each(|listing| listing.write().unwrap());
    for (file, lines) in [
        ("crates/testing/scripts/tests/scripts/engines.rs", "engines/db/tests/scripts.rs\"]\nmod db;\n"),
        ("e2e/tests/cluster/charts/fixtures.rs", " db: example, two_sets;\n"),
        ("docs/databases.md", "\n| [Our DB](databases/db.md) | `db` | |\n"),
    ] {
        assert!(repository.read(file).contains(lines), "{}", repository.read(file));
    }
}

#[test]
fn a_script_loses_the_functions_that_it_never_calls() {
    let kept = "#!/bin/sh\n# Runs a query.\nsql() {\n  connect\n}\n\nconnect() (\n  port=1\n)\nclean() { :; }\n\n";
    let unused = "# Calls port.\nrole() {\n  port\n}\n\nport() { role; } # a circle\n";
    let main = "# This comment names role.\ntrap 'clean' EXIT\necho \"$(sql $port)\"\n";
    assert_eq!(trim::without_unused_functions(&format!("{kept}{unused}{main}")), format!("{kept}{main}"));
}

/// A here-document with a line that begins with `}` would end a function too early, and only a part of it would be removed.
#[test]
fn bash_finds_the_same_functions_in_each_built_in_script() {
    for engine in Engine::all(&repository()).unwrap() {
        for file in &engine.card.manifest.scripts {
            let text = script::assemble(&engine.sources.join(file)).unwrap();
            let parts = functions::split(&text);
            let found = parts.iter().filter_map(|part| Some((part.function?, part.text.as_str())));
            let (mut names, texts): (Vec<&str>, Vec<&str>) = found.unzip();
            // Each text is evaluated alone, and has to define its function without running anything.
            let define = r#"PATH=; for text; do eval "$text"; done; declare -F"#;
            let output = Command::new("bash").args(["-O", "extglob", "-c", define, "bash"]).args(texts).output().unwrap();
            names.sort_unstable();
            names.dedup();
            let printed = String::from_utf8_lossy(&output.stdout).replace("declare -f ", "");
            let errors = String::from_utf8_lossy(&output.stderr);
            assert_eq!((printed.lines().collect(), &*errors), (names, ""), "{} of {}", file.display(), engine.name);
        }
    }
}
