//! A policy as a text to read, which has each function that several scripts share only once.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use guardian_objects::names::POLICY_KEY;
use guardian_policy_text::functions::{self, Part};
use guardian_policy_text::shared;

/// The keys of a policy's ConfigMap as one text. A script has a comment in the place of the functions that it shares.
#[must_use]
pub fn condensed(data: &BTreeMap<String, String>) -> String {
    let data = shared::pasted_into_all(data);
    let scripts = data.iter().filter(|(key, _)| *key != POLICY_KEY).map(|(key, text)| (key, functions::split(text)));
    let scripts: Vec<(&String, Vec<Part<'_>>)> = scripts.collect();
    let mut shared = functions::repeated(scripts.iter().flat_map(|(_, parts)| parts));
    // A name has to be enough to find a function.
    let mut seen = std::collections::BTreeSet::new();
    shared.retain(|part| seen.insert(part.function));
    let mut out = format!("=== {POLICY_KEY}\n{}", data.get(POLICY_KEY).map_or("", String::as_str));
    if !shared.is_empty() {
        let texts: Vec<&str> = shared.iter().map(|part| part.text.as_str()).collect();
        let _ = write!(out, "\n=== functions that several scripts share\n{}", texts.join("\n"));
    }
    for (key, parts) in &scripts {
        let _ = write!(out, "\n=== {key}\n{}", without(parts, &shared));
    }
    out
}

/// A script in which one comment names each row of shared functions.
fn without(parts: &[Part<'_>], shared: &[&Part<'_>]) -> String {
    let is_shared = |part: &Part<'_>| shared.iter().any(|other| other.text == part.text);
    let is_in_row = |part: &Part<'_>| is_shared(part) || part.text == "\n";
    let mut texts: Vec<String> = Vec::new();
    for row in parts.chunk_by(|one, next| is_in_row(one) && is_in_row(next)) {
        let names: Vec<&str> = row.iter().filter(|part| is_shared(part)).filter_map(|part| part.function).collect();
        if names.is_empty() {
            texts.extend(row.iter().map(|part| part.text.clone()));
        } else {
            texts.push(format!("# [shared functions: {}]\n", names.join(", ")));
        }
    }
    functions::join(texts.iter().map(String::as_str))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Engine;

    #[test]
    fn only_a_function_with_the_same_text_is_shared() {
        let (ask, fail) = ("# Asks the server.\nask() {\n  db \"$1\"\n}\n", "fail() { exit 1; }\n");
        let data = [
            (POLICY_KEY, "hooks: {}\n".to_owned()),
            ("a.sh", format!("#!/bin/sh\n{ask}\n{fail}ask a\n")),
            ("b.sh", format!("#!/bin/sh\n{ask}{fail}ask b\n")),
            ("c.sh", format!("#!/bin/sh\nask() {{ rm -r data; }}\n{fail}ask c\n")),
        ];
        let expected = format!(
            "=== policy.yaml\nhooks: {{}}\n\n=== functions that several scripts share\n{ask}\n{fail}\n\
             === a.sh\n#!/bin/sh\n# [shared functions: ask, fail]\nask a\n\n\
             === b.sh\n#!/bin/sh\n# [shared functions: ask, fail]\nask b\n\n\
             === c.sh\n#!/bin/sh\nask() {{ rm -r data; }}\n# [shared functions: fail]\nask c\n"
        );
        assert_eq!(condensed(&data.map(|(key, text)| (key.to_owned(), text)).into()), expected);
    }

    #[test]
    fn no_line_of_a_built_in_policy_is_lost() {
        for engine in Engine::all() {
            let data = engine.data();
            let text = condensed(data);
            let shown: std::collections::BTreeSet<&str> = text.lines().collect();
            let data = shared::pasted_into_all(data);
            assert_eq!(data.values().flat_map(|text| text.lines()).find(|line| !shown.contains(line)), None, "{}", engine.name);
        }
    }
}
