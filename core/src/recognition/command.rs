//! The command line of a container, as text.

use serde_json::Value;

use crate::kubernetes::list;

/// The command and the arguments of a container as a script.
pub(super) fn command_line(container: &Value) -> String {
    joined(list(container, "/command").iter().chain(list(container, "/args")))
}

/// Joins arguments. The script after a shell's `-c` begins a new line.
pub(super) fn joined<'v>(arguments: impl Iterator<Item = &'v Value>) -> String {
    let is_script_option = |word: &str| word.len() <= 5 && word.starts_with('-') && !word.starts_with("--") && word.contains('c');
    arguments.filter_map(Value::as_str).flat_map(|word| [word, if is_script_option(word) { "\n" } else { " " }]).collect()
}
