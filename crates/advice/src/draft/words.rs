//! Finds and replaces whole words in the text of a policy.

pub(super) fn has_word(text: &str, word: &str) -> bool {
    text.split(|c| !is_word(c)).any(|part| part == word)
}

pub(super) fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_' || c == '-'
}

/// Replaces whole words. What was replaced is not looked at again.
pub(super) fn replaced(text: &str, words: &[(String, String)]) -> String {
    let (mut out, mut rest, mut before) = (String::with_capacity(text.len()), text, ' ');
    while let Some(c) = rest.chars().next() {
        let found = words.iter().find_map(|(from, to)| {
            let after = rest.strip_prefix(from.as_str())?;
            (!is_word(before) && !after.starts_with(is_word)).then_some((to, after))
        });
        if let Some((to, after)) = found {
            out.push_str(to);
            (rest, before) = (after, 'x');
        } else {
            out.push(c);
            rest = rest.get(c.len_utf8()..).unwrap_or_default();
            before = c;
        }
    }
    out
}
