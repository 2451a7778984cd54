//! The ConfigMap of one version of a built-in policy.
//!
//! All versions together have several megabytes, and the webhook compares every policy with them. So a manifest is unpacked only when
//! a policy names it, or when the sizes of its scripts show that it can match.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use guardian_policy_text::manifest;

/// A manifest as `build.rs` compiles it in.
#[derive(Debug)]
pub(super) struct Packed {
    pub(super) gzip: &'static [u8],
    /// The name of each script, with its bytes in the ConfigMap.
    pub(super) script_sizes: &'static [(&'static str, usize)],
}

#[derive(Debug)]
pub(super) struct Manifest {
    packed: &'static Packed,
    text: OnceLock<String>,
    data: OnceLock<BTreeMap<String, String>>,
}

impl Manifest {
    pub(super) const fn new(packed: &'static Packed) -> Self {
        Self { packed, text: OnceLock::new(), data: OnceLock::new() }
    }

    pub(super) fn text(&self) -> &str {
        self.text.get_or_init(|| self.unpack())
    }

    pub(super) fn data(&self) -> &BTreeMap<String, String> {
        self.data.get_or_init(|| manifest::data(&self.unpack()))
    }

    /// The build has checked these bytes, so this cannot fail.
    fn unpack(&self) -> String {
        manifest::unpack(self.packed.gzip).unwrap_or_default()
    }

    pub(super) fn has_script(&self, name: &str) -> bool {
        self.packed.script_sizes.iter().any(|(own, _)| *own == name)
    }

    /// Whether a policy with this data can have more than half of the manifest's scripts.
    pub(super) fn may_be_mostly_in(&self, data: &BTreeMap<String, String>) -> bool {
        let sizes = self.packed.script_sizes;
        let of_same_size = sizes.iter().filter(|(name, size)| data.get(*name).is_some_and(|text| text.len() == *size));
        of_same_size.count() * 2 > sizes.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::Engine;

    #[test]
    fn each_released_version_in_the_program_has_its_checksum() {
        for engine in Engine::all() {
            for (manifest, version) in engine.policies.iter().zip(&engine.card.versions) {
                let checksum = crate::sha256::digits([manifest.text().as_bytes()], 32);
                assert!(version.released.as_ref().is_none_or(|released| *released == checksum), "{}", engine.name);
            }
        }
    }

    #[test]
    fn scripts_that_only_have_the_names_of_built_in_ones_get_no_manifest_unpacked() {
        let built_in = Engine::find("postgres-basic").unwrap().policies.last().unwrap();
        let fresh = Manifest::new(built_in.packed);
        let own: BTreeMap<String, String> = built_in.data().keys().map(|name| (name.clone(), "true\n".to_owned())).collect();
        assert!(!fresh.may_be_mostly_in(&own));
        assert!(fresh.may_be_mostly_in(built_in.data()));
        assert!(fresh.data.get().is_none());
    }
}
