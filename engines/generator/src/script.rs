//! Turns a script file into the text that runs in a pod.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use crate::error::{Error, read};
use crate::functions::{self, Part, is_in_name};
use crate::programs::{self, OnFault};

/// Whether a script gets the comments of the files that it includes. They would be a fifth of the larger policies.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum IncludedComments {
    Keep,
    Omit,
}

/// The script with its included files pasted in, and without its directives for ShellCheck.
///
/// A line `. ./FILE` or `. ../FILE`, without indentation, includes a file. It is ordinary shell syntax, so ShellCheck follows it.
pub(crate) fn assemble(path: &Path, comments: IncludedComments) -> Result<String, Error> {
    expand(path, &[], comments)
}

fn expand(path: &Path, included_by: &[PathBuf], comments: IncludedComments) -> Result<String, Error> {
    let text = read(path)?;
    let path = path.canonicalize().map_err(|error| Error::File(path.to_owned(), error))?;
    if included_by.contains(&path) {
        return Err(Error::IncludesItself(path));
    }
    let chain = [included_by, std::slice::from_ref(&path)].concat();
    let has_unwanted_shebang = !included_by.is_empty() && text.starts_with("#!");
    let omits_comments = comments == IncludedComments::Omit && !included_by.is_empty();
    let is_omitted = |line: &str| {
        line.trim_start().starts_with("# shellcheck ") || omits_comments && (line == "#" || line.trim_start().starts_with("# "))
    };
    let mut script = String::new();
    for line in text.lines().skip(usize::from(has_unwanted_shebang)) {
        if let Some(file) = included_file(line) {
            script.push_str(&expand(&path.with_file_name("").join(file), &chain, comments)?);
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
    let whole = without_unused_functions(&assemble(path, IncludedComments::Omit)?);
    Ok(format!("#!/bin/sh\n{}", without_comments(&programs::checked(&whole, OnFault::Fail))))
}

fn is_code(line: &str) -> bool {
    !line.is_empty() && !line.trim_start().starts_with('#')
}

pub(crate) fn without_comments(script: &str) -> String {
    script.lines().filter(|line| is_code(line)).flat_map(|line| [line, "\n"]).collect()
}

/// The script with its first line, which names the shell, and without comments.
pub(crate) fn only_code(script: &str) -> String {
    let shebang = script.split_inclusive('\n').next().filter(|line| line.starts_with("#!"));
    shebang.unwrap_or_default().to_owned() + &without_comments(script)
}

/// The script without the functions that it never names, except in comments and in other such functions.
pub(crate) fn without_unused_functions(script: &str) -> String {
    let parts = functions::split(script);
    let (mut unused, mut to_search): (Vec<&Part<'_>>, Vec<&Part<'_>>) = parts.iter().partition(|part| part.function.is_some());
    let mut named = BTreeSet::new();
    let is_kept = |part: &Part<'_>, named: &BTreeSet<&str>| part.function.is_none_or(|name| named.contains(name));
    while !to_search.is_empty() {
        named.extend(to_search.into_iter().flat_map(|part| words(&part.text)));
        (to_search, unused) = unused.into_iter().partition(|part| is_kept(part, &named));
    }
    functions::join(parts.iter().filter(|part| is_kept(part, &named)).map(|part| part.text.as_str()))
}

/// The words of a text that can be calls. The name of a variable is none, where it is read or set.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let code = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    let words = code.flat_map(|line| line.split_inclusive(|c| !is_in_name(c) && c != '$'));
    words.filter(|word| !word.ends_with('=')).map(|word| word.trim_end_matches(|c| !is_in_name(c)))
}
