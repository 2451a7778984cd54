//! Why a manifest cannot be generated.

use std::path::{Path, PathBuf};
use std::{fs, io};

/// A problem with the sources. Its message names the file, and says what to do.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the message of each variant describes it")]
pub enum Error {
    #[error("{0}: {1}")]
    File(PathBuf, io::Error),
    #[error("{0}: {1}")]
    Card(PathBuf, String),
    #[error("{0} includes itself, directly or through another file")]
    IncludesItself(PathBuf),
    #[error("{0} lacks the two comments that mark its generated table: restore them from git")]
    NoMarks(PathBuf),
}

/// Reads a text file, and names it in the error.
pub(crate) fn read(path: &Path) -> Result<String, Error> {
    fs::read_to_string(path).map_err(|error| Error::File(path.to_owned(), error))
}

/// Writes a file, creates its folder if that is missing, and names the file in the error.
pub(crate) fn write(path: &Path, content: impl AsRef<[u8]>) -> Result<(), Error> {
    let failed = |error| Error::File(path.to_owned(), error);
    fs::create_dir_all(path.with_file_name("")).map_err(failed)?;
    fs::write(path, content).map_err(failed)
}
