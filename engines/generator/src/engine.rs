//! The sources of one built-in policy, and the manifests that they give.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use sha2::{Digest as _, Sha256};

use crate::card::{Card, Manifest};
use crate::error::{Error, read, write};
use crate::manifest::{self, POLICY_KEY};
use crate::script::IncludedComments;
use crate::{programs, script, shared, trim};

/// The line of `policy.yaml` that lets a policy store its shared functions once.
const SHARES_FUNCTIONS: &str = "sharedFunctions: true";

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
        let invalid = |problem: &str| Error::Card(file.clone(), problem.to_owned());
        let card: Card = serde_saphyr::from_str(&read(&file)?).map_err(|error| invalid(&error.to_string()))?;
        let (newest, older) = card.versions.split_last().ok_or_else(|| invalid("`versions` needs at least one entry"))?;
        if older.iter().any(|version| version.released.is_none()) {
            return Err(invalid("only the last entry of `versions` may lack `released`: change that version, and add no other"));
        }
        if card.manifest.keeps_unused_functions && newest.released.is_none() {
            return Err(invalid("remove `keepsUnusedFunctions` for a new version"));
        }
        Ok(Self { name: name.to_owned(), sources, card })
    }

    /// The number of the newest version. The first one is 1.
    pub fn newest(&self) -> usize {
        self.card.versions.len()
    }

    /// The manifest of a version. The newest one is generated, and the others are unpacked. A released one must have its checksum.
    pub fn manifest(&self, version: usize) -> Result<String, Error> {
        if version != self.newest() {
            return self.released_manifest(version);
        }
        let generated = self.generate()?;
        if self.checksum_of(version).is_some() && generated != self.released_manifest(version)? {
            return Err(Error::SourcesOfReleased { name: self.name.clone(), version });
        }
        Ok(generated)
    }

    /// The packed form of the [manifest](Self::manifest) of a version.
    pub fn packed(&self, version: usize, manifest: &str) -> Result<Vec<u8>, Error> {
        let file = self.packed_file(version);
        let packed = if self.checksum_of(version).is_some() { fs::read(&file) } else { manifest::pack(manifest) };
        packed.map_err(|error| Error::File(file, error))
    }

    /// Keeps the newest version in `released/`, unless it is released already. Returns the checksum that makes it a released one.
    pub fn pack_newest(&self) -> Result<Option<String>, Error> {
        let version = self.newest();
        if self.checksum_of(version).is_some() {
            return Ok(None);
        }
        let manifest = self.manifest(version)?;
        write(&self.packed_file(version), self.packed(version, &manifest)?)?;
        Ok(Some(checksum(&manifest)))
    }

    /// Writes the manifest of each version as `NAME@N.yaml`, and its policy and whole scripts into the folder `NAME@N`. The newest
    /// version is also there as `NAME`, and the scripts that are in no policy are in `NAME-commands`.
    pub fn unpack_into(&self, folder: &Path) -> Result<(), Error> {
        let numbered = (1..=self.newest()).map(|version| (format!("{}@{version}", self.name), version));
        for (name, version) in numbered.chain([(self.name.clone(), self.newest())]) {
            let manifest = self.manifest(version)?;
            write(&folder.join(format!("{name}.yaml")), &manifest)?;
            for (key, text) in shared::pasted_into_all(&manifest::data(&manifest)) {
                write(&folder.join(&name).join(key), text)?;
            }
        }
        let commands_folder = folder.join(format!("{}-commands", self.name));
        self.commands()?.iter().try_for_each(|(file, text)| write(&commands_folder.join(file), text))
    }

    /// The scripts that are in no policy, by their file names.
    pub fn commands(&self) -> Result<BTreeMap<String, String>, Error> {
        let command = |file: &PathBuf| Ok((file_name(file), script::standalone_script(&self.sources.join(file))?));
        self.card.commands.iter().map(command).collect()
    }

    fn checksum_of(&self, version: usize) -> Option<&str> {
        self.card.versions.get(version.checked_sub(1)?)?.released.as_deref()
    }

    fn packed_file(&self, version: usize) -> PathBuf {
        self.sources.join(format!("released/{version}.yaml.gz"))
    }

    fn released_manifest(&self, version: usize) -> Result<String, Error> {
        let file = self.packed_file(version);
        let packed = fs::read(&file).map_err(|error| Error::File(file.clone(), error))?;
        let is_released = |text: &String| self.checksum_of(version) == Some(&checksum(text));
        manifest::unpack(&packed).ok().filter(is_released).ok_or(Error::TextOfReleased(file))
    }

    /// The scripts of the newest version as a pod gets them, with their keys, in the order of the card.
    pub(crate) fn whole_scripts(&self) -> Result<Vec<(String, String)>, Error> {
        let Manifest { scripts, keeps_unused_functions, omits_comments, checks_programs_in, .. } = &self.card.manifest;
        let comments = if self.shares_functions()? { IncludedComments::Omit } else { IncludedComments::Keep };
        let whole = |file: &PathBuf| {
            let key = file_name(file);
            let mut text = script::assemble(&self.sources.join(file), comments)?;
            if !keeps_unused_functions {
                text = trim::without_unused_functions(&text);
            }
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

    fn shares_functions(&self) -> Result<bool, Error> {
        Ok(read(&self.sources.join(POLICY_KEY))?.lines().any(|line| line == SHARES_FUNCTIONS))
    }

    fn generate(&self) -> Result<String, Error> {
        let Card { supports, notes, manifest: Manifest { name, stateful_set, .. }, .. } = &self.card;
        let policy_file = self.sources.join(POLICY_KEY);
        let policy = read(&policy_file)?;
        let mut scripts = self.whole_scripts()?;
        if self.shares_functions()? {
            scripts = shared::extract(&scripts);
        } else if self.checksum_of(self.newest()).is_none() {
            return Err(Error::Card(policy_file, format!("add the line `{SHARES_FUNCTIONS}` for a new version")));
        }
        let mut text =
            format!("# Policy for the StatefulSet {stateful_set}, with {supports}. Apply it before the StatefulSet.\n");
        text.push_str(&manifest::prefixed("# ", notes));
        let _ = write!(text, "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {name}\n");
        // Flux would replace `${...}` in the scripts.
        text.push_str("  annotations:\n    kustomize.toolkit.fluxcd.io/substitute: disabled\n");
        text.push_str("  labels:\n    stateful-guardian.io/policy: \"true\"\ndata:\n");
        text.push_str(&manifest::block(POLICY_KEY, &policy));
        text.extend(scripts.iter().map(|(key, script)| manifest::block(key, script)));
        Ok(text)
    }
}

fn file_name(file: &Path) -> String {
    file.file_name().unwrap_or_default().display().to_string()
}

/// The SHA-256 of a text, as `sha256sum` prints it.
fn checksum(text: &str) -> String {
    Sha256::digest(text).iter().map(|byte| format!("{byte:02x}")).collect()
}
