//! The sources of one built-in policy, and the manifests that they give.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use sha2::{Digest as _, Sha256};

use crate::card::{Card, Manifest, Version};
use crate::error::{Error, read};
use crate::script;

impl Version {
    fn allows(&self, manifest: &str) -> bool {
        self.released.as_ref().is_none_or(|released| *released == checksum(manifest))
    }
}

/// A generated file, and the text that it must have.
pub(crate) struct Output {
    pub(crate) path: PathBuf,
    pub(crate) text: String,
}

pub(crate) struct Engine {
    pub(crate) name: String,
    pub(crate) sources: PathBuf,
    example: PathBuf,
    pub(crate) card: Card,
}

impl Engine {
    /// Reads each folder of `engines/` that has an `engine.yaml`.
    pub(crate) fn all(repository: &Path) -> Result<Vec<Self>, Error> {
        let folder = repository.join("engines");
        let unreadable = |error| Error::File(folder.clone(), error);
        let mut engines = Vec::new();
        for entry in fs::read_dir(&folder).map_err(unreadable)? {
            let entry = entry.map_err(unreadable)?;
            let (name, file) = (entry.file_name().display().to_string(), entry.path().join("engine.yaml"));
            if file.exists() {
                let card = serde_saphyr::from_str(&read(&file)?).map_err(|error| Error::Card(file, error.to_string()))?;
                engines.push(Self { sources: entry.path(), example: repository.join("examples").join(&name), name, card });
            }
        }
        engines.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(engines)
    }

    /// The manifest of each version, the oldest one first. Only the newest is generated; the others keep their text.
    pub(crate) fn outputs(&self) -> Result<Vec<Output>, Error> {
        let Some((newest, older)) = self.card.versions.split_last() else {
            return Err(Error::Card(self.sources.join("engine.yaml"), "`versions` needs at least one entry".to_owned()));
        };
        let current = self.example.join("policy.yaml");
        let mut outputs = Vec::new();
        for (number, version) in (1..).zip(older) {
            let path = self.sources.join(format!("released/{number}.yaml"));
            // When a version has just been added, `policy.yaml` still has the text of the one before it.
            let kept_in = if number == older.len() && !path.exists() { &current } else { &path };
            let text = read(kept_in)?;
            if !version.allows(&text) {
                return Err(Error::TextOfReleased(kept_in.clone()));
            }
            outputs.push(Output { path, text });
        }
        if self.card.manifest.keeps_unused_functions && newest.released.is_none() {
            return Err(Error::Card(
                self.sources.join("engine.yaml"),
                "remove `keepsUnusedFunctions` for a new version".to_owned(),
            ));
        }
        let text = self.manifest()?;
        if !newest.allows(&text) {
            return Err(Error::SourcesOfReleased { name: self.name.clone(), version: self.card.versions.len() });
        }
        outputs.push(Output { path: current, text });
        Ok(outputs)
    }

    /// The scripts that are in no policy, each as one file. They have no comments, because they are sent with each call.
    pub(crate) fn commands(&self) -> Result<Vec<Output>, Error> {
        let command = |file: &PathBuf| {
            let script = script::without_unused_functions(&script::assemble(&self.sources.join(file))?);
            let is_code = |line: &&str| !line.is_empty() && !line.trim_start().starts_with('#');
            let code: String = script.lines().filter(is_code).flat_map(|line| [line, "\n"]).collect();
            let text = format!("#!/bin/sh\n# `make examples` writes this file from ../{}.\n{code}", file.display());
            Ok(Output {
                path: self.sources.join("generated").join(file.file_name().unwrap_or_default()).with_extension(""),
                text,
            })
        };
        self.card.commands.iter().map(command).collect()
    }

    fn manifest(&self) -> Result<String, Error> {
        let Card { supports, notes, manifest: Manifest { name, stateful_set, scripts, keeps_unused_functions }, .. } = &self.card;
        let mut text =
            format!("# Policy for the StatefulSet {stateful_set}, with {supports}. Apply it before the StatefulSet.\n");
        text.push_str(&prefixed("# ", notes));
        let _ = write!(text, "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {name}\n");
        // Flux would replace `${...}` in the scripts.
        text.push_str("  annotations:\n    kustomize.toolkit.fluxcd.io/substitute: disabled\n");
        text.push_str("  labels:\n    stateful-guardian.io/policy: \"true\"\ndata:\n");
        let _ = write!(text, "  policy.yaml: |\n{}", prefixed("    ", &read(&self.sources.join("policy.yaml"))?));
        for file in scripts {
            let (key, script) = (file.file_name().unwrap_or_default(), script::assemble(&self.sources.join(file))?);
            let script = if *keeps_unused_functions { script } else { script::without_unused_functions(&script) };
            let _ = write!(text, "  {}: |\n{}", key.display(), prefixed("    ", &script));
        }
        Ok(text)
    }
}

/// Puts a prefix before each line. An empty line gets no trailing spaces.
fn prefixed(prefix: &str, text: &str) -> String {
    text.lines().map(|line| format!("{}{line}\n", if line.is_empty() { prefix.trim_end() } else { prefix })).collect()
}

/// The SHA-256 of a text, as `sha256sum` prints it.
pub(crate) fn checksum(text: &str) -> String {
    Sha256::digest(text).iter().map(|byte| format!("{byte:02x}")).collect()
}
