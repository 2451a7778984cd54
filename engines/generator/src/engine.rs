//! The sources of one built-in policy, and the manifest that they give.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use crate::card::{Card, Manifest};
use crate::error::{Error, read, write};
use crate::manifest::{self, POLICY_KEY};
use crate::{programs, script, shared, trim};

/// The line of `policy.yaml` after which the generated policy names its engine.
const KIND_LINE: &str = "kind: GuardianPolicy\n";

/// A folder of `engines/`.
pub struct Engine {
    /// The name of the folder, and of the policy.
    pub name: String,
    /// The path of the folder.
    pub sources: PathBuf,
    pub(crate) card: Card,
}

impl Engine {
    /// Reads each folder of `engines/` that has an `engine.yaml`.
    pub fn all(repository: &Path) -> Result<Vec<Self>, Error> {
        let folder = repository.join("engines");
        let unreadable = |error| Error::File(folder.clone(), error);
        let mut engines = Vec::new();
        for entry in fs::read_dir(&folder).map_err(unreadable)? {
            let entry = entry.map_err(unreadable)?;
            if entry.path().join("engine.yaml").exists() {
                engines.push(Self::read(repository, &entry.file_name().to_string_lossy())?);
            }
        }
        engines.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(engines)
    }

    /// Reads the folder with this name.
    pub fn read(repository: &Path, name: &str) -> Result<Self, Error> {
        let sources = repository.join("engines").join(name);
        let file = sources.join("engine.yaml");
        let card = serde_saphyr::from_str(&read(&file)?).map_err(|error| Error::Card(file, error.to_string()))?;
        Ok(Self { name: name.to_owned(), sources, card })
    }

    /// Generates the ConfigMap with the policy and its scripts.
    pub fn manifest(&self) -> Result<String, Error> {
        let Card { supports, notes, manifest: Manifest { name, stateful_set, .. }, .. } = &self.card;
        let source = read(&self.sources.join(POLICY_KEY))?;
        let policy = source.replacen(KIND_LINE, &format!("{KIND_LINE}copyOf: {}\n", self.name), 1) + "sharedFunctions: true\n";
        let mut text =
            format!("# Policy for the StatefulSet {stateful_set}, with {supports}. Apply it before the StatefulSet.\n");
        text.push_str(&manifest::prefixed("# ", notes));
        let _ = write!(text, "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {name}\n");
        // Flux would replace `${...}` in the scripts.
        text.push_str("  annotations:\n    kustomize.toolkit.fluxcd.io/substitute: disabled\n");
        text.push_str("  labels:\n    stateful-guardian.io/policy: \"true\"\ndata:\n");
        text.push_str(&manifest::block(POLICY_KEY, &policy));
        text.extend(shared::extract(&self.whole_scripts()?).iter().map(|(key, script)| manifest::block(key, script)));
        Ok(text)
    }

    /// Writes the manifest as `NAME.yaml`, its policy and whole scripts into the folder `NAME`, and the scripts that are in no policy
    /// into `NAME-commands`.
    pub fn unpack_into(&self, folder: &Path) -> Result<(), Error> {
        unpack_manifest(&self.manifest()?, &self.name, folder)?;
        let commands_folder = folder.join(format!("{}-commands", self.name));
        self.commands()?.iter().try_for_each(|(file, text)| write(&commands_folder.join(file), text))
    }

    /// The scripts that are in no policy, by their file names.
    pub fn commands(&self) -> Result<BTreeMap<String, String>, Error> {
        let command = |file: &PathBuf| Ok((file_name(file), script::standalone_script(&self.sources.join(file))?));
        self.card.commands.iter().map(command).collect()
    }

    /// The scripts as a pod gets them, with their keys, in the order of the card.
    pub(crate) fn whole_scripts(&self) -> Result<Vec<(String, String)>, Error> {
        let Manifest { scripts, omits_comments, checks_programs_in, .. } = &self.card.manifest;
        let whole = |file: &PathBuf| {
            let key = file_name(file);
            let mut text = trim::without_unused_functions(&script::assemble(&self.sources.join(file))?);
            if *omits_comments {
                text = trim::only_code(&text);
            }
            if let Some(on_fault) = checks_programs_in.and_then(|scripts| scripts.on_fault(&key)) {
                text = programs::checked(&text, on_fault);
            }
            Ok((key, text))
        };
        scripts.iter().map(whole).collect()
    }
}

/// Writes a manifest as `NAME.yaml`, and its policy and whole scripts into the folder `NAME`.
pub(crate) fn unpack_manifest(text: &str, name: &str, folder: &Path) -> Result<(), Error> {
    write(&folder.join(format!("{name}.yaml")), text)?;
    let data = shared::pasted_into_all(&manifest::data(text));
    data.iter().try_for_each(|(key, text)| write(&folder.join(name).join(key), text))
}

fn file_name(file: &Path) -> String {
    file.file_name().unwrap_or_default().display().to_string()
}
