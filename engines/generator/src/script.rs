//! Turns a script file into the text that runs in a pod.

use std::path::{Path, PathBuf};

use crate::error::{Error, read};
use crate::programs::{self, OnFault};
use crate::trim::{without_comments, without_unused_functions};

/// The script with its included files pasted in, and without its directives for ShellCheck. The comments of included files are left
/// out, because they would be a fifth of the larger policies.
///
/// A line `. ./FILE` or `. ../FILE`, without indentation, includes a file. It is ordinary shell syntax, so ShellCheck follows it.
pub(crate) fn assemble(path: &Path) -> Result<String, Error> {
    expand(path, &[])
}

fn expand(path: &Path, included_by: &[PathBuf]) -> Result<String, Error> {
    let text = read(path)?;
    let path = path.canonicalize().map_err(|error| Error::File(path.to_owned(), error))?;
    if included_by.contains(&path) {
        return Err(Error::IncludesItself(path));
    }
    let chain = [included_by, std::slice::from_ref(&path)].concat();
    let has_unwanted_shebang = !included_by.is_empty() && text.starts_with("#!");
    let omits_comments = !included_by.is_empty();
    let is_omitted = |line: &str| {
        line.trim_start().starts_with("# shellcheck ") || omits_comments && (line == "#" || line.trim_start().starts_with("# "))
    };
    let mut script = String::new();
    for line in text.lines().skip(usize::from(has_unwanted_shebang)) {
        if let Some(file) = included_file(line) {
            script.push_str(&expand(&path.with_file_name("").join(file), &chain)?);
        } else if !is_omitted(line) {
            script.push_str(line);
            script.push('\n');
        }
    }
    Ok(script)
}

fn included_file(line: &str) -> Option<&str> {
    line.strip_prefix(". ").map(str::trim).filter(|file| file.starts_with("./") || file.starts_with("../"))
}

/// A script that is in no policy, with the test of its programs. It has no comments, because it is sent with each call.
///
/// # Errors
/// If the file, or one that it includes, cannot be read.
pub fn standalone_script(path: &Path) -> Result<String, Error> {
    let whole = without_unused_functions(&assemble(path)?);
    Ok(format!("#!/bin/sh\n{}", without_comments(&programs::checked(&whole, OnFault::Fail))))
}
