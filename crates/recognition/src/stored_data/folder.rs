//! Where on its PVCs a pod template keeps the data, and whether another template looks in the same place.

use std::fmt::{self, Display, Formatter};
use std::path::{Path, PathBuf};

use guardian_objects::{Container, Mount, PodSpec};

use super::objection::{Doubt, Objection};

/// The data folder of a pod template.
#[derive(Clone, Debug)]
pub(super) struct Folder<'t> {
    pub(super) pod: &'t PodSpec,
    pub(super) container: &'t Container,
    /// The folder that the container names.
    pub(super) named: Option<PathBuf>,
    /// The folder of the image, unless the container may set another one.
    pub(super) default: Option<PathBuf>,
    /// Whether the whole name of the image is known, so that `default` is no guess.
    pub(super) is_well_known: bool,
    /// The volume that the image declares. The container runtime mounts a temporary folder there, unless the pod has a mount at that very path.
    pub(super) declared: Option<&'static Path>,
    /// The subfolders without which the data is damaged, and which may have a volume of their own.
    pub(super) parts: &'static [String],
}

/// A folder on a PVC.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Location<'t> {
    /// The name in `volumeClaimTemplates`, or that of the PVC.
    pub(super) volume: &'t str,
    pub(super) path: PathBuf,
}

impl<'t> Folder<'t> {
    /// Whether the data is on a PVC, as far as the template tells.
    pub(super) fn has_data(&self) -> bool {
        self.path().map_or_else(|| self.claims().next().is_some(), |folder| self.locate(folder).is_some())
    }

    /// Takes the folder in which the server has said that it runs. A new template that names none either keeps that folder.
    pub(super) fn learn(&mut self, running: &Path, new: &mut Folder<'_>, is_same_image: bool) {
        if self.named.is_none() && self.locate(running).is_some() {
            if new.named.is_none() && (is_same_image || new.default == self.default) {
                new.default = Some(running.to_owned());
            }
            self.default = Some(running.to_owned());
        }
    }

    pub(super) fn move_to(&self, new: &Folder<'_>) -> Option<Objection> {
        let falls_back = self.named.is_some() || new.is_well_known && new.default != self.default;
        let theirs = new.path().or(new.default.as_deref().filter(|_| falls_back));
        let Some((ours, theirs)) = self.path().zip(theirs) else { return self.move_of_mount(new) };
        let of_part = |part: &String| self.move_between(&ours.join(part), new, &theirs.join(part));
        let of_access = || (new.is_read_only(theirs) && !self.is_read_only(ours)).then_some(Objection::ReadOnly);
        self.move_between(ours, new, theirs).or_else(|| self.parts.iter().find_map(of_part)).or_else(of_access)
    }

    fn move_between(&self, ours: &Path, new: &Folder<'_>, theirs: &Path) -> Option<Objection> {
        let (from, to) = (self.locate(ours)?, new.locate(theirs));
        let to = match to {
            None => format!("{}, which is on no PVC", theirs.display()),
            Some(to) if to != from => to.to_string(),
            Some(_) if new.is_hidden(theirs) && !self.is_hidden(ours) => {
                format!("{}, where a temporary volume that the image declares hides the PVC", theirs.display())
            }
            Some(_) => return None,
        };
        Some(Objection::Moves { from: from.to_string(), to })
    }

    /// The doubt about a template that no longer names the folder, and may get it from a ConfigMap.
    pub(super) fn doubt_about(&self, new: &Folder<'_>) -> Option<Doubt> {
        let folder = self.named.as_deref().filter(|_| new.named.is_none() && new.default.is_none())?;
        Some(Doubt::Folder { folder: folder.display().to_string() })
    }

    /// Without both folders, only the mount of the data tells. Of several PVCs, that one is known only by its folder.
    fn move_of_mount(&self, new: &Folder<'_>) -> Option<Objection> {
        let holds_data = |(at, _): &(&Path, Location<'_>)| self.path().is_none_or(|folder| folder.starts_with(at));
        let [(at, from)]: [_; 1] = self.claims().filter(holds_data).collect::<Vec<_>>().try_into().ok()?;
        let is_named_there = new.named.as_deref().is_some_and(|folder| new.locate(folder).is_some_and(|to| to == from));
        (new.locate(at).as_ref() != Some(&from) && !is_named_there).then(|| Objection::Moves {
            from: from.to_string(),
            to: format!("{}, where that is no longer mounted", at.display()),
        })
    }

    /// Another image with the same name may have another folder, so that of the image counts only if it is on a PVC.
    pub(super) fn path(&self) -> Option<&Path> {
        self.named.as_deref().or(self.default.as_deref().filter(|folder| self.locate(folder).is_some()))
    }

    /// The container's mounts of PVCs, each with its path in the container.
    pub(super) fn claims(&self) -> impl Iterator<Item = (&'t Path, Location<'t>)> {
        let mounts = self.container.mounts().iter().map(mount_path);
        mounts.filter_map(|at| Some((at, self.locate(at)?)))
    }

    pub(super) fn is_read_only(&self, folder: &Path) -> bool {
        self.mount_of(folder).is_some_and(Mount::is_read_only)
    }

    fn mount_of(&self, folder: &Path) -> Option<&'t Mount> {
        let mounts = self.container.mounts().iter().filter(|mount| folder.starts_with(mount_path(mount)));
        mounts.max_by_key(|mount| mount_path(mount).components().count())
    }

    /// Whether the volume that the image declares lies between this folder and its mount.
    pub(super) fn is_hidden(&self, folder: &Path) -> bool {
        let between = self.declared.zip(self.mount_of(folder));
        between.is_some_and(|(declared, mount)| folder.starts_with(declared) && !mount_path(mount).starts_with(declared))
    }

    /// Where a folder of the container is stored. `None` if that is no PVC.
    pub(super) fn locate(&self, folder: &Path) -> Option<Location<'t>> {
        let mount = self.mount_of(folder)?;
        // A volume that the template does not list is one of `volumeClaimTemplates`.
        let volume = match self.pod.volume(mount.volume()) {
            Some(listed) => listed.claim_name()?,
            None => mount.volume(),
        };
        let part = Path::new("/").join(mount.sub_path()).join(mount.sub_path_expression());
        Some(Location { volume, path: part.join(folder.strip_prefix(mount_path(mount)).ok()?).components().collect() })
    }
}

fn mount_path(mount: &Mount) -> &Path {
    Path::new(mount.path())
}

impl Display for Location<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self.path.strip_prefix("/").ok().filter(|path| !path.as_os_str().is_empty()) {
            Some(path) => write!(f, "the folder `{}` on the volume `{}`", path.display(), self.volume),
            None => write!(f, "the top folder of the volume `{}`", self.volume),
        }
    }
}
