//! The numbered texts of the releases up to 0.4.0, such as `postgres@5`. They are packed in `engines/released`, to which nobody adds.
//!
//! Together they have several megabytes, and the webhook compares every policy with them. So a text is unpacked only when a policy
//! names it, or when the sizes of its scripts show that it can match.

use std::fmt;
use std::sync::OnceLock;

use guardian_objects::names::POLICY_KEY;
use guardian_policy_text::manifest;
use guardian_policy_text::shared::SharedFunctions;

use super::Data;

// `build.rs` writes the array `TEXTS`.
include!(concat!(env!("OUT_DIR"), "/released.rs"));

/// One numbered text of a built-in policy.
pub(super) struct Text {
    pub(super) engine: &'static str,
    pub(super) version: usize,
    packed: &'static [u8],
    /// The name of each script, with its bytes in the ConfigMap.
    script_sizes: &'static [(&'static str, usize)],
    data: OnceLock<Data>,
}

impl Text {
    const fn new(
        engine: &'static str,
        version: usize,
        packed: &'static [u8],
        script_sizes: &'static [(&'static str, usize)],
    ) -> Self {
        Self { engine, version, packed, script_sizes, data: OnceLock::new() }
    }

    pub(super) fn all() -> &'static [Self] {
        &TEXTS
    }

    /// The text that a value of `from` such as `postgres@5` names.
    pub(super) fn named(from: &str) -> Option<&'static Self> {
        let (engine, version) = from.split_once('@')?;
        Self::find(engine, version.parse().ok()?)
    }

    pub(super) fn find(engine: &str, version: usize) -> Option<&'static Self> {
        Self::all().iter().find(|text| text.engine == engine && text.version == version)
    }

    /// The text of which `data` has more than half of the scripts unchanged. Of several, it is the one with the most, and then the newest.
    pub(super) fn copied_in(data: &Data) -> Option<&'static Self> {
        let candidates = Self::all().iter().filter(|text| text.may_be_mostly_in(data));
        let counted = candidates.map(|text| (text.count_scripts_in(data), text));
        let copied = counted.filter(|(same, text)| same * 2 > text.script_sizes.len());
        copied.max_by_key(|(same, text)| (*same, text.version, text.engine)).map(|(_, text)| text)
    }

    /// The `data` of its ConfigMap.
    pub(super) fn data(&self) -> &Data {
        // The build has unpacked these bytes too, so this cannot fail.
        self.data.get_or_init(|| manifest::data(&manifest::unpack(self.packed).unwrap_or_default()))
    }

    /// One of its scripts, as a pod gets it.
    pub(super) fn whole_script(&self, name: &str) -> Option<String> {
        let stored = self.data().get(name)?;
        Some(SharedFunctions::of(self.data()).unwrap_or_default().pieces(stored).collect())
    }

    fn may_be_mostly_in(&self, data: &Data) -> bool {
        let of_same_size =
            self.script_sizes.iter().filter(|(name, size)| data.get(*name).is_some_and(|text| text.len() == *size));
        of_same_size.count() * 2 > self.script_sizes.len()
    }

    fn count_scripts_in(&self, data: &Data) -> usize {
        self.data().iter().filter(|(key, text)| *key != POLICY_KEY && data.get(*key) == Some(text)).count()
    }
}

impl fmt::Debug for Text {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}@{}", self.engine, self.version)
    }
}

impl PartialEq for Text {
    fn eq(&self, other: &Self) -> bool {
        self.engine == other.engine && self.version == other.version
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_that_only_have_the_names_of_built_in_ones_get_no_text_unpacked() {
        let built_in = Text::named("postgres-basic@5").unwrap();
        let fresh = Text::new(built_in.engine, built_in.version, built_in.packed, built_in.script_sizes);
        let own: Data = built_in.data().keys().map(|name| (name.clone(), "true\n".to_owned())).collect();
        assert!(!fresh.may_be_mostly_in(&own));
        assert!(fresh.may_be_mostly_in(built_in.data()));
        assert!(fresh.data.get().is_none());
    }
}
