use std::collections::BTreeMap;
use std::fs;
use std::process::Command;

use tempfile::TempDir;

use crate::{Engine, functions, listings, manifest, repository, script, shared, trim};

#[test]
fn the_committed_listings_are_what_the_cards_give() {
    let outdated = listings::outdated(&repository()).unwrap_or_else(|error| panic!("{error}"));
    let paths: Vec<_> = outdated.iter().map(|listing| &listing.path).collect();
    assert!(paths.is_empty(), "run `make listings`: {paths:?}");
}

#[test]
fn each_version_has_its_checksum_and_the_data_that_a_yaml_parser_reads() {
    #[derive(serde::Deserialize)]
    struct ConfigMap {
        data: BTreeMap<String, String>,
    }
    for engine in Engine::all(&repository()).unwrap() {
        for version in 1..=engine.newest() {
            let text = engine.manifest(version).unwrap_or_else(|error| panic!("{error}"));
            let parsed: ConfigMap = serde_saphyr::from_str(&text).unwrap();
            assert!(manifest::data(&text) == parsed.data, "{}@{version}", engine.name);
        }
    }
}

#[test]
fn a_shared_function_is_stored_once_and_pasting_gives_the_whole_scripts_back() {
    for engine in Engine::all(&repository()).unwrap() {
        let data = manifest::data(&engine.manifest(engine.newest()).unwrap());
        if !data.contains_key(shared::KEY) {
            continue;
        }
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
        repository.set_versions("[{}]");
        repository.write("docs/databases.md", "<!-- generated: databases -->\n<!-- generated: end -->\n");
        repository.write("engines/db/policy.yaml", "sharedFunctions: true\n");
        repository.write("engines/db/scripts/start.sh", "#!/bin/sh\necho start\n");
        repository.write("engines/db/scripts/stop.sh", "#!/bin/sh\necho stop\n");
        repository
    }

    /// A repository in which version 1 is released, with these further entries of `versions`. Also returns the released manifest.
    fn released(further_versions: &str) -> (Self, String) {
        let repository = Self::new();
        let manifest = repository.manifest(1).unwrap();
        let checksum = repository.engine().pack_newest().unwrap().unwrap();
        repository.set_versions(&format!("[{{released: '{checksum}'}}, {further_versions}]"));
        (repository, manifest)
    }

    fn set_versions(&self, versions: &str) {
        let manifest = "{name: db-policy, statefulSet: db, scripts: [scripts/start.sh, scripts/stop.sh]}";
        self.write(
            "engines/db/engine.yaml",
            &format!("supports: DB 1\nnotes: A note.\nlevel: basic\nmanifest: {manifest}\nversions: {versions}\n"),
        );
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

    fn manifest(&self, version: usize) -> Result<String, String> {
        self.engine().manifest(version).map_err(|error| error.to_string())
    }

    /// A script of the newest version, as `make unpack` writes it.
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
    assert!(repository.manifest(1).unwrap_err().contains("client.sh: No such file"));
    repository.write("engines/db/scripts/client.sh", ". ./start.sh\n");
    assert!(repository.manifest(1).unwrap_err().contains("start.sh includes itself"));
}

#[test]
fn a_change_to_a_released_version_is_refused() {
    let (repository, released) = Repository::released("");
    assert_eq!(repository.manifest(1), Ok(released));
    repository.write("engines/db/scripts/stop.sh", "#!/bin/sh\necho corrected\n");
    assert!(repository.manifest(1).unwrap_err().starts_with("db@1 is released"));
    assert_eq!(repository.engine().pack_newest().unwrap(), None);
}

#[test]
fn a_new_version_leaves_the_one_before_it_alone() {
    let (repository, released) = Repository::released("{}");
    repository.write("engines/db/scripts/stop.sh", "#!/bin/sh\necho corrected\n");
    assert_eq!(repository.script("stop.sh"), "#!/bin/sh\necho corrected\n");
    assert_eq!(repository.manifest(1), Ok(released));
}

#[test]
fn a_packed_version_that_was_changed_or_cut_is_refused() {
    for further_versions in ["", "{}"] {
        let (repository, released) = Repository::released(further_versions);
        let changed = manifest::pack(&released.replace("stop\n", "halt\n")).unwrap();
        for packed in [&changed[..], &changed[..40]] {
            fs::write(repository.0.path().join("engines/db/released/1.yaml.gz"), packed).unwrap();
            assert!(repository.manifest(1).unwrap_err().contains("1.yaml.gz does not have the text that was released"));
        }
    }
}

#[test]
fn a_folder_brings_its_stages_its_tests_and_its_row_in_the_manual() {
    let repository = Repository::new();
    let more = "database: {manual: {title: Our DB, page: db.md}}\nstages: {charts: {seconds: 90}, dumps: {db-2: {seconds: 5, onRequest: true}}}\n";
    repository.write("engines/db/engine.yaml", &(repository.read("engines/db/engine.yaml") + more));
    fs::create_dir_all(repository.0.path().join("engines/db/tests/charts")).unwrap();
    repository.write("engines/db/tests/charts/two-sets.yaml", "");
    repository.write("engines/db/tests/scripts.rs", "");
    listings::outdated(repository.0.path()).unwrap().iter().for_each(|listing| listing.write().unwrap());
    for (file, lines) in [
        (".ci/engine-stages.sh", "\ndumps db 5 request db-2\ncharts db 90 -\n"),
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
            let text = script::assemble(&engine.sources.join(file), script::IncludedComments::Keep).unwrap();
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
