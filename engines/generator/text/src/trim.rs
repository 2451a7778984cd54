//! Removes comments and unused functions from a script.

use std::collections::BTreeSet;

use crate::functions::{self, Part, is_in_name};

fn is_code(line: &str) -> bool {
    !line.is_empty() && !line.trim_start().starts_with('#')
}

/// The script without its comments and empty lines.
pub fn without_comments(script: &str) -> String {
    script.lines().filter(|line| is_code(line)).flat_map(|line| [line, "\n"]).collect()
}

/// The script with its first line, which names the shell, and without comments.
pub fn only_code(script: &str) -> String {
    let shebang = script.split_inclusive('\n').next().filter(|line| line.starts_with("#!"));
    shebang.unwrap_or_default().to_owned() + &without_comments(script)
}

/// The script without the functions that it never names, except in comments and in other such functions.
pub fn without_unused_functions(script: &str) -> String {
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
