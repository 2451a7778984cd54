//! What one pod template shows of its database's data: the server's version, its C library and its folder.

use std::path::{Path, PathBuf};

use guardian_objects::{Container, Object, PodSpec, PodTemplate};
use guardian_policy::{Description, Logic, Releases};

use super::folder::Folder;
use super::version::Version;
use crate::hardened::{Hardened, plain_name};
use crate::settings::Settings;
use crate::{Launch, database, support};

/// The C library of the images whose tag has [`ALPINE`].
pub(super) const MUSL: &str = "musl";

/// Each release of a distribution has its own version of glibc and ICU. These are the words for it in tags.
const DISTRIBUTIONS: [(&str, &[&str]); 12] = [
    ("Debian 9", &["stretch", "debian-9"]),
    ("Debian 10", &["buster", "debian-10"]),
    ("Debian 11", &["bullseye", "debian-11", "debian11"]),
    ("Debian 12", &["bookworm", "debian-12", "debian12"]),
    ("Debian 13", &["trixie", "debian-13", "debian13"]),
    ("Debian 14", &["forky", "debian-14", "debian14"]),
    ("Ubuntu 20.04", &["focal"]),
    ("Ubuntu 22.04", &["jammy"]),
    ("Ubuntu 24.04", &["noble"]),
    ("UBI 8", &["ubi8"]),
    ("UBI 9", &["ubi9"]),
    ("UBI 10", &["ubi10"]),
];
const ALPINE: &str = "alpine";
/// With a file of this kind on its command line, a server may have any data folder.
const CONFIGURATION_FILE: &str = ".conf";

/// The database of a pod template, as far as its data depends on it.
#[derive(Debug)]
pub struct StoredData<'t> {
    /// The container of the server.
    pub container: &'t Container,
    pub(super) description: &'static Description,
    pub(super) settings: Settings,
    /// Its exact settings, unless a script starts it.
    pub(super) launch: Option<Launch<'t>>,
    /// The rules for its image, if that is a well-known one.
    pub(super) rules: Option<&'static Releases>,
    pub(super) version: Option<Version>,
    pub(super) folder: Folder<'t>,
}

impl<'t> StoredData<'t> {
    /// `None` if the template runs no known database.
    pub fn of(template: &'t PodTemplate) -> Option<Self> {
        Self::with_files(template, &[])
    }

    /// Like [`of`](Self::of), with the configuration files that the next pod gets from the ConfigMaps among `others`.
    pub fn with_files(template: &'t PodTemplate, others: &[&'t Object]) -> Option<Self> {
        let pod = template.spec();
        let (database, container) = database::server(pod.containers())?;
        let description = database.server().description;
        let settings = settings_of(container);
        let rules = description.releases.iter().find(|rules| rules.images.iter().any(|image| image == plain_name(container)));
        let version = rules.and_then(|rules| Version::of_tag(rules, container.image_tag()));
        let only_folder = || rules.and_then(|rules| rules.folders.first().filter(|_| rules.folders.len() == 1));
        let of_image = version.as_ref().map_or_else(only_folder, Version::default_folder);
        let may_set_it = settings.has_unseen_variables
            || description.data_folder_keys.iter().any(|key| settings.contains(key))
            || of_image.is_some_and(|folder| folder.is_working_directory && settings.contains(CONFIGURATION_FILE));
        let usual = of_image.map(|folder| match container.working_dir() {
            own if folder.is_working_directory && !own.is_empty() => PathBuf::from(own),
            _ => folder.path.replace("MAJOR", &version.as_ref().and_then(Version::major).unwrap_or_default().to_string()).into(),
        });
        // An image of another publisher, such as Bitnami, has the same name and another folder.
        let may_follow_directory =
            container.working_dir_as_written().is_some() && of_image.is_none_or(|folder| folder.is_working_directory);
        let is_well_known = support::image_folder(database, container).is_some() && !may_follow_directory;
        let default = if is_well_known { support::default_folder(database, container, &settings) } else { usual };
        let launch = Launch::of(database, pod, container, others);
        // Without the files, a default folder stays a default one, which the answer of the server can correct.
        let given =
            launch.as_ref().and_then(Launch::folder).filter(|folder| !others.is_empty() || Some(folder) != default.as_ref());
        // The hardened images declare no volume.
        let declaring = if Hardened::of(container).is_some() { None } else { of_image };
        let declared = support::image_folder(database, container).and_then(|folder| folder.declares.as_deref());
        let folder = Folder {
            pod,
            container,
            named: given.or_else(|| settings.data_folder(database).map(PathBuf::from)),
            default: if may_set_it { None } else { default },
            is_well_known,
            declared: declaring.and_then(|folder| folder.declared_volume.as_deref()).or(declared).map(Path::new),
            parts: &description.parts_of_data,
        };
        let settings = if others.is_empty() { settings } else { Settings::of_pod(pod, container, others) };
        Some(Self { container, description, settings, launch, rules, version, folder })
    }

    /// Whether the data is on a PVC, as far as the template tells.
    pub fn is_on_claim(&self) -> bool {
        self.folder.has_data()
    }

    /// The folder of a hardened image, if the server certainly uses it, and it is on none of the PVCs that the container has.
    pub(crate) fn hardened_folder_beside_claims(template: &'t PodTemplate) -> Option<PathBuf> {
        template.spec().containers().iter().find_map(Hardened::of)?;
        let Self { container, folder, launch, settings, description, .. } = Self::of(template)?;
        // The other servers read configuration files by themselves, which may name any folder.
        let is_decided = description.logic == Some(Logic::Postgres) && launch.is_some() && !settings.contains(CONFIGURATION_FILE);
        let is_of_image = is_decided && folder.is_well_known && folder.named.is_none() && Hardened::of(container).is_some();
        let default = folder.default.clone()?;
        let has_claim = folder.claims().next().is_some();
        (is_of_image && has_claim && folder.locate(&default).is_none()).then_some(default)
    }

    /// The data folder, if the template shows it.
    pub fn path(&self) -> Option<&Path> {
        self.folder.path()
    }

    /// Whether a volume that the image declares hides the mount above the data folder.
    pub fn is_hidden(&self) -> bool {
        self.path().is_some_and(|path| self.folder.is_hidden(path))
    }

    /// Whether there are rules for the releases of its image.
    pub const fn has_known_image(&self) -> bool {
        self.rules.is_some()
    }

    /// Whether `new` looks for the data in another place.
    pub fn is_moved_by(&self, new: &StoredData<'_>) -> bool {
        self.folder.move_to(&new.folder).is_some()
    }

    pub(super) fn image(&self) -> &'t str {
        self.container.image()
    }

    /// The part of the image's name before its last slash.
    pub(super) fn source(&self) -> &'t str {
        self.image().rsplit_once('/').map_or("", |(source, _)| source)
    }

    /// The C library that the tag suggests. A digest suggests none.
    pub(super) fn libc(&self) -> Option<&'static str> {
        let usual = self.rules?.libc.as_deref()?;
        let tag = self.container.image_tag();
        (!tag.contains(':')).then_some(if tag.contains(ALPINE) { MUSL } else { usual })
    }

    /// The release of the distribution that the tag names, if the indexes depend on its C library.
    pub(super) fn distribution(&self) -> Option<&'static str> {
        self.rules?.libc.as_ref()?;
        let tag = format!("-{}-", self.container.image_tag());
        let is_named = |word: &&str| tag.contains(&format!("-{word}-"));
        DISTRIBUTIONS.into_iter().find(|(_, words)| words.iter().any(is_named)).map(|(title, _)| title)
    }

    /// The C library that the tag suggests, unless the image may be somebody's own one, which can be built on either.
    pub(super) fn certain_libc(&self) -> Option<&'static str> {
        let publisher = self.source().rsplit('/').next().unwrap_or_default();
        let is_official = publisher.is_empty() || publisher == "docker.io";
        let is_known = is_official
            || Hardened::of(self.container).is_some()
            || self.rules?.publishers.iter().any(|known| known == publisher);
        if is_known || self.container.image_tag().contains(ALPINE) { self.libc() } else { None }
    }
}

/// The folder of the data, if the command or the variables of this container name it.
pub fn named_folder(container: &Container) -> Option<String> {
    let (database, _) = database::server(std::slice::from_ref(container))?;
    settings_of(container).data_folder(database).map(str::to_owned)
}

fn settings_of(container: &Container) -> Settings {
    let mut alone = PodSpec::default();
    alone.containers_mut().push(container.clone());
    Settings::of_pod(&alone, container, &[])
}
