//! Functions that a policy stores once, although several of its scripts use them.
//!
//! A script has the line `#guardian:include NAME` in the place of such a function. The function is pasted there when the policy is
//! parsed, so a pod gets a whole script, whichever runner it has.

use std::collections::{BTreeMap, BTreeSet};

use crate::functions::{self, Part};

/// The key of the ConfigMap that has the functions.
pub const KEY: &str = "shared-functions.sh";
/// The beginning of a line that stands for a function.
pub const INCLUDE: &str = "#guardian:include ";

/// The functions in the key [`KEY`], by what an include calls them: `NAME`, or `NAME 2` for the second one with that name.
#[derive(Debug, Default)]
pub struct SharedFunctions(BTreeMap<String, String>);

/// What is wrong with the text of [`KEY`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Invalid {
    /// No script would get the line with this number.
    #[error(
        "line {0} of {KEY} belongs to no function: begin each with `NAME() {{` and end it with `}}`, both without indentation"
    )]
    OutsideOfFunctions(usize),
    /// The line with this number is an include.
    #[error("line {0} of {KEY} includes a function: include it in each script instead")]
    NestedInclude(usize),
}

impl SharedFunctions {
    /// Reads the functions of a policy's ConfigMap. It need not have any.
    ///
    /// # Errors
    /// If the key has anything but functions, comments and empty lines.
    pub fn of(data: &BTreeMap<String, String>) -> Result<Self, Invalid> {
        let (text, _) = &encoding_rs::UTF_8.decode_with_bom_removal(data.get(KEY).map_or("", String::as_str).as_bytes());
        if let Some(index) = text.lines().position(|line| included_by(line).is_some()) {
            return Err(Invalid::NestedInclude(index + 1));
        }
        let mut by_name = BTreeMap::new();
        let mut labels = Labels::default();
        let mut next_line = 1;
        for Part { function, text } in functions::split(text) {
            let line = next_line;
            next_line += text.lines().count();
            match function {
                Some(name) => drop(by_name.insert(labels.next_for(name), if text.ends_with('\n') { text } else { text + "\n" })),
                None if text.trim().is_empty() || text.trim_start().starts_with('#') => {}
                None => return Err(Invalid::OutsideOfFunctions(line)),
            }
        }
        Ok(Self(by_name))
    }

    /// The first function that a script includes, but that is not among these.
    pub fn missing_for<'s>(&self, script: &'s str) -> Option<&'s str> {
        script.lines().filter_map(included_by).find(|name| !self.0.contains_key(*name))
    }

    /// The lines and functions that make up a script in a pod. So the caller can check its size before it exists.
    pub fn pieces<'s>(&'s self, script: &'s str) -> impl Iterator<Item = &'s str> {
        let function_for = |line| self.0.get(included_by(line)?);
        script.split_inclusive('\n').map(move |line| function_for(line).map_or(line, String::as_str))
    }

    /// Returns a test of whether a script, or a function that it includes, contains this word.
    pub fn search<'s>(&'s self, word: &'s str) -> impl Fn(&str) -> bool + 's {
        let with_word: BTreeSet<&str> =
            self.0.iter().filter(|(_, text)| text.contains(word)).map(|(name, _)| name.as_str()).collect();
        move |script| {
            let mut included = script.lines().filter_map(included_by);
            script.contains(word) || !with_word.is_empty() && included.any(|name| with_word.contains(name))
        }
    }
}

/// Makes the `functions` available to the `scripts`, beside the other functions in the key [`KEY`] of `data`. Each function that a
/// script includes is appended to that key, and the include is renumbered. So no script gets a function that was meant for another one.
///
/// # Errors
/// The script and the name of a function that it includes, if `functions` lacks that one.
pub fn add_private_functions<'s>(
    data: &mut BTreeMap<String, String>,
    scripts: impl IntoIterator<Item = (&'s str, &'s str)>,
    functions: &SharedFunctions,
) -> Result<(), (&'s str, &'s str)> {
    let stored = data.get(KEY).cloned().unwrap_or_default();
    let mut labels = Labels::default();
    for name in functions::split(&stored).iter().filter_map(|part| part.function) {
        labels.next_for(name);
    }
    let mut new_labels: BTreeMap<&str, String> = BTreeMap::new();
    let mut appended = String::new();
    for (key, script) in scripts {
        let mut renumbered = String::new();
        for line in script.split_inclusive('\n') {
            let Some(label) = included_by(line) else {
                renumbered.push_str(line);
                continue;
            };
            let function = functions.0.get(label).ok_or((key, label))?;
            let new_label = new_labels.entry(label).or_insert_with(|| {
                appended.extend(["\n", function]);
                labels.next_for(label.split(' ').next().unwrap_or_default())
            });
            renumbered.extend([INCLUDE, new_label, "\n"]);
        }
        data.insert(key.to_owned(), renumbered);
    }
    if !appended.is_empty() {
        data.insert(KEY.to_owned(), stored + &appended);
    }
    Ok(())
}

/// Counts the functions with each name.
#[derive(Default)]
struct Labels<'n>(BTreeMap<&'n str, usize>);

impl<'n> Labels<'n> {
    fn next_for(&mut self, name: &'n str) -> String {
        let count = self.0.entry(name).or_default();
        *count += 1;
        if *count == 1 { name.to_owned() } else { format!("{name} {count}") }
    }
}

fn included_by(line: &str) -> Option<&str> {
    line.trim_ascii_start().strip_prefix(INCLUDE).map(str::trim)
}

/// The data of a valid policy with whole scripts, and without [`KEY`] if they include anything from it.
pub fn pasted_into_all(data: &BTreeMap<String, String>) -> BTreeMap<String, String> {
    let shared = SharedFunctions::of(data).unwrap_or_default();
    let mut pasted: BTreeMap<String, String> =
        data.iter().map(|(key, text)| (key.clone(), shared.pieces(text).collect())).collect();
    if pasted != *data {
        pasted.remove(KEY);
    }
    pasted
}

/// Takes the functions that occur more than once out of these scripts. Returns the keys of the ConfigMap, of which [`KEY`] is the first.
pub fn extract(scripts: &[(String, String)]) -> Vec<(String, String)> {
    let parts: Vec<Vec<Part<'_>>> = scripts.iter().map(|(_, text)| functions::split(text)).collect();
    let repeated = functions::repeated(parts.iter().flatten());
    let texts: Vec<&str> = repeated.iter().map(|part| part.text.as_str()).collect();
    let mut labels = Labels::default();
    let includes: BTreeMap<&String, String> = repeated
        .iter()
        .filter_map(|part| Some((&part.text, format!("{INCLUDE}{}\n", labels.next_for(part.function?)))))
        .collect();
    let stored = |part: &Part<'_>| includes.get(&part.text).unwrap_or(&part.text).clone();
    let heading = "# The guardian pastes each of these functions into the scripts that include it.\n\n";
    let mut keys = vec![(KEY.to_owned(), heading.to_owned() + &texts.join("\n"))];
    keys.extend(scripts.iter().zip(&parts).map(|((key, _), parts)| (key.clone(), parts.iter().map(stored).collect())));
    keys
}
