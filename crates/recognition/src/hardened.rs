//! Hardened images, and the programs that they lack. The profiles are in `engines/hardened.yaml`.

use std::sync::LazyLock;

use guardian_objects::Container;
use serde::Deserialize;

use super::container::has_word;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Publisher {
    name: String,
    folders: Vec<String>,
    prefix: String,
    profiles: Vec<Profile>,
}

/// What a variant of some images lacks.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Profile {
    images: Vec<String>,
    variant: Option<String>,
    /// The programs that `inject.shell` adds.
    pub(super) lacks: Vec<String>,
    /// The programs that it cannot add.
    pub(super) needs: Vec<String>,
    /// The image that has those.
    pub(super) instead: String,
    pub(super) uncertain: bool,
}

// The tests of `new` and `lint` show that the file can be read.
static PUBLISHERS: LazyLock<Vec<Publisher>> =
    LazyLock::new(|| serde_saphyr::from_str(include_str!("../engines/hardened.yaml")).unwrap_or_default());

/// An image of a publisher of hardened images, from its own registry or from a mirror.
pub(super) struct Hardened<'c> {
    publisher: &'static Publisher,
    name: &'c str,
    tag: &'c str,
}

impl<'c> Hardened<'c> {
    pub(super) fn of(container: &'c Container) -> Option<Self> {
        let name = container.image_name();
        let folders = || container.image().rsplit('/').skip(1);
        let has_published = |publisher: &&Publisher| {
            name.starts_with(&publisher.prefix) || folders().any(|folder| publisher.folders.iter().any(|own| own == folder))
        };
        let publisher = PUBLISHERS.iter().find(has_published)?;
        let name = name.trim_start_matches(publisher.prefix.as_str()).trim_end_matches("-fips");
        Some(Self { publisher, name, tag: container.image_tag() })
    }

    /// Its name in `engines/support.yaml`.
    pub(super) fn repository(&self) -> String {
        format!("{}/{}", self.publisher.name, self.name)
    }

    pub(super) fn profile(&self) -> Option<&'static Profile> {
        let mut named = self.publisher.profiles.iter().filter(|profile| profile.images.iter().any(|image| image == self.name));
        named.find(|profile| profile.variant.as_ref().is_none_or(|variant| has_word(self.tag, &[variant])))
    }

    /// A digest may be that of any variant. An underscore marks a tag to which its owner may have added packages.
    pub(super) fn shows_variant(&self) -> bool {
        !self.tag.contains([':', '_'])
    }
}

/// The name of an image without what a hardened one adds to it: `postgres` for `shop/dhi-postgres`.
pub(super) fn plain_name(container: &Container) -> &str {
    Hardened::of(container).map_or_else(|| container.image_name(), |hardened| hardened.name)
}
