//! How a StatefulSet is excluded from all policies: by its annotation [`names::INJECT`].

use guardian_objects::names;

use super::Labels;

/// What YAML and people write for `false`.
const FALSE: [&str; 6] = ["false", "no", "off", "n", "0", "disabled"];
/// What they write for `true`, which is the default.
const TRUE: [&str; 6] = ["true", "yes", "on", "y", "1", "enabled"];

/// Whether these annotations of a StatefulSet exclude it.
pub fn is_out(annotations: &impl Labels) -> bool {
    annotations.value_of(names::INJECT).is_some_and(|value| is_one_of(&value, FALSE))
}

/// Why a StatefulSet is guarded although its owner has probably wanted to exclude it.
pub fn in_vain(annotations: &impl Labels, others: [(&str, &dyn Labels); 3]) -> Option<String> {
    let key = names::INJECT;
    if let Some(value) = annotations.value_of(key) {
        let is_known = is_one_of(&value, FALSE) || is_one_of(&value, TRUE);
        return (!is_known)
            .then(|| format!("the annotation {key} has no effect with this value: write \"false\" to exclude the StatefulSet"));
    }
    let (place, _) = others.into_iter().find(|(_, texts)| texts.value_of(key).is_some_and(|value| is_one_of(&value, FALSE)))?;
    Some(format!("{key} has no effect as {place}: to exclude the StatefulSet, write it into its own annotations"))
}

fn is_one_of(value: &str, words: [&str; 6]) -> bool {
    words.iter().any(|word| value.trim().eq_ignore_ascii_case(word))
}
