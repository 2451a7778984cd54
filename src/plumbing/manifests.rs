//! Reads manifests from files, directories or standard input, as `kubectl` reads them.
//!
//! | module | what |
//! |---|---|
//! | `yaml`, `scalar` | what `kubectl` takes a document for |
//! | `limits` | how much one command reads |
//! | `place` | the position of a value in a file, for messages |
//! | `stored` | an object as the API server stores it |
//! | `wrong_type` | a value whose type the API server would refuse |
//! | `policy` | the policies among the objects |
//! | `select` | the StatefulSet that is meant |

mod limits;
mod place;
mod policy;
mod scalar;
mod select;
mod stored;
#[cfg(test)]
mod tests;
mod wrong_type;
mod yaml;

use std::cell::OnceCell;
use std::fs;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use guardian_objects::Object;
use guardian_policy::tree::{self, Node, Problem};
pub(crate) use limits::Budget;
pub(crate) use policy::{Found, Wrong};
pub(crate) use select::{is_set, policies, policy_among, the_set};
use serde::de::IgnoredAny;
use serde_json::Value;
pub(crate) use stored::stored;

/// An object: a document, or an item of a `List`.
#[derive(Debug)]
pub(crate) struct Document {
    source: Rc<Source>,
    /// The path of an item in its list; empty for a document.
    within: Vec<String>,
    /// The parsed content.
    pub(crate) value: Object,
}

/// The text of a document.
#[derive(Debug)]
struct Source {
    /// The file that contains it.
    file: String,
    /// Number of lines before it in the file.
    first_line: u64,
    /// Its lines including comments, without the surrounding `---`.
    text: String,
    /// Its values with their positions, once one is needed.
    tree: OnceCell<Option<Node>>,
}

/// Why a manifest could not be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ManifestError {
    #[error("{0}: cannot be read: {1}")]
    Unreadable(String, #[source] io::Error),
    #[error("{0}: contains no *.yaml, *.yml or *.json file")]
    EmptyDirectory(String),
    #[error("standard input contains no object: has the command in front of the pipe failed?")]
    EmptyInput,
    #[error("{file}:{line}:{column}: {problem}")]
    Syntax { file: String, line: u64, column: u64, problem: String },
    /// Unlike an error in one file, it ends a survey of many.
    #[error("{0}: {1}")]
    TooLarge(String, String),
}

impl Document {
    pub(crate) fn file(&self) -> &str {
        &self.source.file
    }

    /// Where it is, for messages.
    pub(crate) fn file_and_line(&self) -> String {
        format!("{}:{}", self.source.file, self.place(&[]).0)
    }

    /// Its YAML including comments. An item of a list has none of its own, and JSON has escapes that `kubectl` does not know in YAML.
    pub(crate) fn text(&self) -> Option<&str> {
        let text = &self.source.text;
        let is_yaml = !text.trim_start().starts_with('{') || serde_json::from_str::<IgnoredAny>(text).is_err();
        (self.within.is_empty() && is_yaml).then_some(text)
    }

    /// Whether it is a kustomization that does more than to name the files.
    pub(crate) fn is_changing_others(&self) -> bool {
        let is_more = |key: &String| !["apiVersion", "kind", "metadata", "resources", "namespace"].contains(&key.as_str());
        let is_one = Path::new(self.file()).file_stem().is_some_and(|name| name == "kustomization");
        is_one && self.value.as_json().as_object().is_some_and(|object| object.keys().any(is_more))
    }

    /// Fails at a value of the wrong type. A policy has its own checks.
    fn require_types(&self) -> Result<(), ManifestError> {
        let Some((path, problem)) = wrong_type::wrong(&self.value).filter(|_| self.policy().is_none()) else { return Ok(()) };
        let (line, column) = self.place(&path);
        Err(ManifestError::Syntax { file: self.file().to_owned(), line, column, problem })
    }

    /// The namespace that it names.
    fn own_namespace(&self) -> Option<&str> {
        Some(self.value.namespace()).filter(|namespace| !namespace.is_empty())
    }

    /// Its namespace, if [`namespace_of_unnamed`] is `unnamed`.
    pub(crate) fn namespace<'a>(&'a self, unnamed: &'a str) -> &'a str {
        self.own_namespace().unwrap_or(unnamed)
    }
}

/// The namespace of documents that do not name one: that of all others if there is only one, otherwise `default`.
pub(crate) fn namespace_of_unnamed<'d>(documents: impl IntoIterator<Item = &'d Document>) -> &'d str {
    // These backup programs keep their schedules in their own namespace.
    let is_central = |document: &&Document| {
        ["velero.io/", "longhorn.io/", "config.kio.kasten.io/"]
            .iter()
            .any(|group| document.value.api_version().starts_with(group))
    };
    let mut named = documents.into_iter().filter(|document| !is_central(document)).filter_map(Document::own_namespace);
    match named.next() {
        Some(first) if named.all(|namespace| namespace == first) => first,
        _ => "default",
    }
}

/// Reads all objects of these files, of all manifests below these directories, or of standard input (`-`). Like the API server,
/// it refuses a value of the wrong type.
pub(crate) fn read(paths: &[PathBuf]) -> Result<Vec<Document>, ManifestError> {
    let mut all = Vec::new();
    let mut budget = Budget::default();
    for path in paths {
        for file in files(path)? {
            all.extend(read_file(&file, &mut budget)?);
        }
    }
    with_right_types(all)
}

fn with_right_types(documents: Vec<Document>) -> Result<Vec<Document>, ManifestError> {
    documents.iter().try_for_each(Document::require_types)?;
    Ok(documents)
}

/// Like [`read`], for a survey of a whole repository, which also has templates and other files. It returns the error of each file in a
/// directory that cannot be read, and goes on.
pub(crate) fn read_readable(paths: &[PathBuf]) -> Result<(Vec<Document>, Vec<ManifestError>), ManifestError> {
    let mut all = Vec::new();
    let mut errors = Vec::new();
    let mut budget = Budget::default();
    for path in paths {
        for file in files(path)? {
            match read_file(&file, &mut budget).and_then(with_right_types) {
                Ok(documents) => all.extend(documents),
                Err(error) if path.is_dir() && !matches!(error, ManifestError::TooLarge(..)) => errors.push(error),
                Err(error) => return Err(error),
            }
        }
    }
    Ok((all, errors))
}

/// The path itself, or all manifests below it, sorted by name. Symbolic links to directories are not followed, because they may form a loop.
pub(crate) fn files(path: &Path) -> Result<Vec<PathBuf>, ManifestError> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let mut files = Vec::new();
    let mut folders = vec![path.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in entries(&folder)? {
            if entry.is_dir() && !entry.is_symlink() {
                folders.push(entry);
            } else if is_manifest(&entry) {
                files.push(entry);
            }
        }
    }
    files.sort();
    if files.is_empty() { Err(ManifestError::EmptyDirectory(path.display().to_string())) } else { Ok(files) }
}

/// Reads all objects of a file, or of standard input (`-`).
pub(crate) fn read_file(path: &Path, budget: &mut Budget) -> Result<Vec<Document>, ManifestError> {
    let is_input = path == Path::new("-");
    let name = if is_input { "standard input".to_owned() } else { path.display().to_string() };
    let unreadable = |error| ManifestError::Unreadable(name.clone(), error);
    let file: Box<dyn io::Read> =
        if is_input { Box::new(io::stdin()) } else { Box::new(fs::File::open(path).map_err(unreadable)?) };
    let mut bytes = Vec::new();
    let length = file.take(limits::MAX_FILE_BYTES + 1).read_to_end(&mut bytes).map_err(unreadable)?;
    if length as u64 > limits::MAX_FILE_BYTES {
        return Err(ManifestError::Syntax { file: name, line: 1, column: 1, problem: limits::FILE_TOO_LARGE.to_owned() });
    }
    let documents = documents(&name, &bytes, budget)?;
    // A directory may contain files with comments alone, but what is piped in is meant to be used.
    if documents.is_empty() && is_input { Err(ManifestError::EmptyInput) } else { Ok(documents) }
}

/// The entries of a directory, sorted by name.
fn entries(folder: &Path) -> Result<Vec<PathBuf>, ManifestError> {
    let unreadable = |e| ManifestError::Unreadable(folder.display().to_string(), e);
    let entries = fs::read_dir(folder).map_err(unreadable)?;
    let mut paths = entries.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<PathBuf>>>().map_err(unreadable)?;
    paths.sort();
    Ok(paths)
}

fn is_manifest(path: &Path) -> bool {
    path.is_file() && path.extension().is_some_and(|e| e == "yaml" || e == "yml" || e == "json")
}

/// Decodes a file, and splits it into documents, and lists into their items.
pub(crate) fn documents(file: &str, bytes: &[u8], budget: &mut Budget) -> Result<Vec<Document>, ManifestError> {
    // UTF-8, or what its byte order mark says, such as the UTF-16 of Windows.
    let (text, _, damaged) = encoding_rs::UTF_8.decode(bytes);
    let mut documents = Vec::new();
    for (first_line, text) in split(&text) {
        let located = |Problem { place: (line, column), message }| {
            if limits::is_spent_by(&message) {
                return ManifestError::TooLarge(format!("{file}:{}", first_line + line), message);
            }
            let (line, column) = if message == yaml::NOT_UTF_8 { first_damage(&text, line) } else { (line, column) };
            ManifestError::Syntax { file: file.to_owned(), line: first_line + line, column, problem: message }
        };
        let (node, size) = tree::read(&text, budget.limits()).map_err(located)?;
        budget.spend(size + text.len());
        let value = node.map(|node| yaml::to_json(node, damaged)).transpose().map_err(located)?.filter(|value| !value.is_null());
        let source = Rc::new(Source { file: file.to_owned(), first_line, text, tree: OnceCell::new() });
        documents.extend(value.into_iter().flat_map(|value| unlisted(&source, Vec::new(), value)));
    }
    Ok(documents)
}

/// The position of the first character that could not be decoded, from this line on.
fn first_damage(text: &str, from_line: u64) -> (u64, u64) {
    let column = |line: &str| (1..).zip(line.chars()).find(|(_, character)| *character == char::REPLACEMENT_CHARACTER);
    let mut lines = (1..).zip(text.lines()).skip_while(|(number, _)| *number < from_line);
    lines.find_map(|(number, line)| Some((number, column(line)?.0))).unwrap_or((from_line, 1))
}

/// The text of each document, with the number of lines before it.
fn split(text: &str) -> Vec<(u64, String)> {
    let mut parts = vec![(0, String::new())];
    for (number, line) in (0..).zip(text.lines()) {
        let after = after_marker(line);
        match after {
            Some("") => parts.push((number + 1, String::new())),
            Some(_) => parts.push((number, String::new())),
            None => {}
        }
        if let (Some((_, part)), false) = (parts.last_mut(), after == Some("")) {
            part.push_str(after.unwrap_or(line));
            part.push('\n');
        }
    }
    parts.retain(|(_, part)| !is_directive(part));
    parts.iter().flat_map(|(first_line, part)| objects(*first_line, part)).collect()
}

/// What follows the marker between two documents on its line. `None` if the line has no such marker.
fn after_marker(line: &str) -> Option<&str> {
    let rest = line.strip_prefix("---")?;
    (rest.is_empty() || rest.starts_with([' ', '\t'])).then(|| rest.trim())
}

/// Whether this is only the head of the next document, such as `%YAML 1.2`.
fn is_directive(text: &str) -> bool {
    text.starts_with('%') && text.lines().all(|line| line.trim().is_empty() || line.starts_with(['#', '%']))
}

/// JSON objects may follow each other without a marker, as `jq` prints them.
fn objects(mut first_line: u64, mut text: &str) -> Vec<(u64, String)> {
    let mut objects = Vec::new();
    while text.trim_start().starts_with('{') {
        let mut json = serde_json::Deserializer::from_str(text).into_iter::<IgnoredAny>();
        let Some(Ok(_)) = json.next() else { break };
        let (object, rest) = text.split_at(json.byte_offset());
        objects.push((first_line, object.to_owned()));
        first_line += object.matches('\n').count() as u64;
        text = rest;
    }
    objects.push((first_line, text.to_owned()));
    objects
}

/// The items of a list, as `kubectl get -o yaml` or `jq .items` prints it, or else the value itself. `within` is its path in the document.
fn unlisted(source: &Rc<Source>, within: Vec<String>, mut value: Value) -> Vec<Document> {
    let document = Object::from_json_ref(&value);
    let item_kind = document.kind().strip_suffix("List").map(str::to_owned);
    let version = document.api_version().to_owned();
    if let Value::Array(items) = &mut value
        && items.iter().all(|item| !Object::from_json_ref(item).kind().is_empty())
    {
        return each_unlisted(source, &within, std::mem::take(items));
    }
    let (kind, mut items) = match (item_kind, value.get_mut("items")) {
        (Some(kind), Some(Value::Array(items))) => (kind, std::mem::take(items)),
        (Some(_), Some(Value::Null)) => return Vec::new(),
        _ => return vec![Document { source: Rc::clone(source), within, value: Object::from_json(value) }],
    };
    // The items of a list of one kind, such as a StatefulSetList, need not repeat it.
    for members in items.iter_mut().filter_map(Value::as_object_mut).filter(|_| !kind.is_empty()) {
        members.entry("kind").or_insert_with(|| kind.as_str().into());
        members.entry("apiVersion").or_insert_with(|| version.as_str().into());
    }
    each_unlisted(source, &[within, vec!["items".to_owned()]].concat(), items)
}

fn each_unlisted(source: &Rc<Source>, list: &[String], items: Vec<Value>) -> Vec<Document> {
    let of_item = |(at, item): (usize, Value)| unlisted(source, [list, &[at.to_string()]].concat(), item);
    items.into_iter().enumerate().flat_map(of_item).collect()
}
