//! The ConfigMap of one version of a built-in policy.
//!
//! All versions together have several megabytes, and the webhook compares every policy with them. So a manifest is parsed only when
//! its outline shows that it can match.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use serde::Deserialize;

use crate::names::POLICY_KEY;

#[derive(Debug)]
pub(super) struct Manifest {
    pub(super) text: &'static str,
    outline: OnceLock<Outline<'static>>,
    data: OnceLock<BTreeMap<String, String>>,
}

/// The name of each script of a policy, with the number of its lines that are not empty.
#[derive(Debug, PartialEq)]
pub(super) struct Outline<'d>(BTreeMap<&'d str, usize>);

impl Manifest {
    pub(super) const fn new(text: &'static str) -> Self {
        Self { text, outline: OnceLock::new(), data: OnceLock::new() }
    }

    pub(super) fn data(&self) -> &BTreeMap<String, String> {
        #[derive(Default, Deserialize)]
        struct ConfigMap {
            data: BTreeMap<String, String>,
        }
        self.data.get_or_init(|| serde_saphyr::from_str::<ConfigMap>(self.text).unwrap_or_default().data)
    }

    /// Whether a policy with this outline can have more than half of the manifest's scripts.
    pub(super) fn may_be_mostly_in(&self, other: &Outline<'_>) -> bool {
        !other.0.is_empty() && {
            let own = &self.outline.get_or_init(|| Outline::of_manifest(self.text)).0;
            own.iter().filter(|(name, lines)| other.0.get(**name) == Some(lines)).count() * 2 > own.len()
        }
    }
}

impl<'d> Outline<'d> {
    pub(super) fn of(data: &'d BTreeMap<String, String>) -> Self {
        let scripts = data.iter().filter(|(key, _)| *key != POLICY_KEY);
        Self(scripts.map(|(key, text)| (key.as_str(), text.lines().filter(|line| !line.is_empty()).count())).collect())
    }

    /// The generator writes each script as a literal block, and a test shows that this gives the outline of the parsed data.
    fn of_manifest(text: &'d str) -> Self {
        let mut keys: Vec<(&str, usize)> = Vec::new();
        for line in text.lines() {
            if !line.starts_with("    ") {
                keys.extend(line.strip_suffix(": |").map(|key| (key.trim_start(), 0)));
            } else if let Some((_, lines)) = keys.last_mut() {
                *lines += 1;
            }
        }
        Self(keys.into_iter().filter(|(key, _)| *key != POLICY_KEY).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::Engine;

    #[test]
    fn the_outline_of_each_manifest_is_that_of_its_data() {
        for engine in Engine::all() {
            for (version, manifest) in (1..).zip(&engine.policies) {
                assert_eq!(Outline::of_manifest(manifest.text), Outline::of(manifest.data()), "{}@{version}", engine.name);
            }
        }
    }

    #[test]
    fn scripts_that_only_have_the_names_of_built_in_ones_get_no_manifest_parsed() {
        let built_in = Engine::find("postgres-basic").unwrap().policies.last().unwrap();
        let fresh = Manifest::new(built_in.text);
        let own: BTreeMap<String, String> = built_in.data().keys().map(|name| (name.clone(), "true\n".to_owned())).collect();
        assert!(!fresh.may_be_mostly_in(&Outline::of(&own)));
        assert!(fresh.may_be_mostly_in(&Outline::of(built_in.data())));
        assert!(fresh.data.get().is_none());
    }
}
