//! Reads the numbered texts in `engines/released`, which the releases up to 0.4.0 have shipped.

use std::fs;
use std::path::{Path, PathBuf};

use crate::engine::unpack_manifest;
use crate::error::Error;
use crate::manifest;

/// A file `engines/released/NAME@N.yaml.gz`.
pub struct Released {
    /// The name of the built-in policy.
    pub engine: String,
    /// The number after the `@`.
    pub version: usize,
    /// The path of the file.
    pub file: PathBuf,
}

impl Released {
    /// Lists all texts, sorted by policy and version.
    pub fn all(repository: &Path) -> Result<Vec<Self>, Error> {
        let folder = repository.join("engines/released");
        let unreadable = |error| Error::File(folder.clone(), error);
        let mut texts = Vec::new();
        for entry in fs::read_dir(&folder).map_err(unreadable)? {
            texts.extend(Self::at(&entry.map_err(unreadable)?.path()));
        }
        texts.sort_by(|one, other| (&one.engine, one.version).cmp(&(&other.engine, other.version)));
        Ok(texts)
    }

    fn at(file: &Path) -> Option<Self> {
        let (engine, version) = file.file_name()?.to_str()?.strip_suffix(".yaml.gz")?.split_once('@')?;
        Some(Self { engine: engine.to_owned(), version: version.parse().ok()?, file: file.to_owned() })
    }

    /// Its name, as in `from`.
    pub fn name(&self) -> String {
        format!("{}@{}", self.engine, self.version)
    }

    /// Unpacks its ConfigMap.
    pub fn manifest(&self) -> Result<String, Error> {
        let unpacked = fs::read(&self.file).and_then(|packed| manifest::unpack(&packed));
        unpacked.map_err(|error| Error::File(self.file.clone(), error))
    }

    /// Writes the manifest as `NAME@N.yaml`, and its policy and whole scripts into the folder `NAME@N`.
    pub fn unpack_into(&self, folder: &Path) -> Result<(), Error> {
        unpack_manifest(&self.manifest()?, &self.name(), folder)
    }
}
