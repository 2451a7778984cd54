//! The lines of the task `inventory` that describe the server to a migration. Each of them is optional.

use std::collections::{BTreeMap, BTreeSet};

/// The comment of each field names the first field of its lines.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Survey {
    /// `folder`: the paths in which the server keeps its files. The data directory is the first.
    pub folders: Vec<String>,
    /// `stray`: the paths in the data directory that are not the server's.
    pub strays: Vec<String>,
    /// `creation`: a token that names the creation of the data, for a database without an identity.
    pub creation: Option<String>,
    /// `process`: the signal that shuts the server down, and the file that has its process ID until it has done so.
    pub process: Option<(String, String)>,
    /// `capability`: what this server has or allows, and another one may lack, such as a rule for logins.
    pub capabilities: BTreeSet<String>,
    /// `rows`: the number of rows of each table whose content differs between versions, such as one of an extension.
    pub row_counts: BTreeMap<String, u64>,
    /// `minor`: the beginning of the names of the properties that matter least.
    pub minor_properties: Vec<String>,
}

impl Survey {
    pub(super) fn read(&mut self, fields: &[&str]) {
        match *fields {
            ["folder", path] if path.starts_with('/') => self.folders.push(path.trim_end_matches('/').to_owned()),
            ["stray", path] => self.strays.push(path.to_owned()),
            ["creation", token] if !token.is_empty() => self.creation = Some(token.to_owned()),
            ["process", signal, file] => self.process = Some((signal.to_owned(), file.to_owned())),
            ["capability", what] => drop(self.capabilities.insert(what.to_owned())),
            ["rows", table, count] => self.row_counts.extend(count.parse().map(|count| (table.to_owned(), count))),
            ["minor", prefix] => self.minor_properties.push(prefix.to_owned()),
            _ => {}
        }
    }
}
