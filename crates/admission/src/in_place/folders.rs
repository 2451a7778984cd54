//! Where the runner may be stored in a running container. A persistent volume is never such a place.

use std::path::Path;

use guardian_objects::{Container, Mount, PodTemplate, quantity};
use guardian_recognition::StoredData;
use serde_json::Value;

/// The folders of an image in which an ordinary user, or else root, can create one.
const IMAGE_FOLDERS: [&str; 3] = ["/tmp", "/var/tmp", "/"];

/// The kubelet evicts a pod that exceeds a limit, so a smaller one leaves too little room for the runner and its records.
const SMALLEST_LIMIT: u64 = 32 << 20;

/// The folders in which the controller tries to create the runner's own, the best one first. An emptyDir for temporary files comes first,
/// because it keeps the records when the container restarts.
#[must_use]
pub fn parent_folders(template: &PodTemplate, container: &str) -> Vec<String> {
    let container = template.spec().container(container);
    if has_little_storage(container) {
        return Vec::new();
    }
    let data_folder = StoredData::of(template).and_then(|stored| Some(stored.path()?.to_owned()));
    let has_data =
        |mount: &Mount| is_named_for_data(mount) || data_folder.as_ref().is_some_and(|folder| folder.starts_with(mount.path()));
    let empty_dirs = container.mounts().iter().filter(|mount| is_roomy_empty_dir(template, mount) && !has_data(mount));
    let (temporary, others): (Vec<&str>, Vec<&str>) = empty_dirs.map(Mount::path).partition(|path| path.contains("tmp"));
    let folders = temporary.into_iter().chain(folders_of_image(container)).chain(others);
    folders.map(|path| format!("/{}", path.trim_matches('/'))).collect()
}

/// The shell that starts the runner. dash drops variables such as `node.name`, and bash passes them on.
#[must_use]
pub fn shell_for(container: &Container) -> &'static str {
    let has_unusual_name = container.env().iter().any(|variable| variable.name().contains(['.', '-']));
    if has_unusual_name { "bash" } else { "sh" }
}

pub(super) fn has_little_storage(container: &Container) -> bool {
    container.resources().limit("ephemeral-storage").and_then(Value::as_str).is_some_and(is_too_small)
}

fn folders_of_image(container: &Container) -> Vec<&'static str> {
    if container.security_context().has_read_only_root() {
        return Vec::new();
    }
    let is_mounted = |folder: &str| container.mounts().iter().any(|mount| Path::new(folder).starts_with(mount.path()));
    IMAGE_FOLDERS.into_iter().filter(|folder| !is_mounted(folder)).collect()
}

fn is_roomy_empty_dir(template: &PodTemplate, mount: &Mount) -> bool {
    let Some(volume) = template.spec().volume(mount.volume()) else { return false };
    let is_on_disk = volume.empty_dir().is_some() && volume.empty_dir_medium().is_empty();
    is_on_disk && !mount.is_read_only() && !is_too_small(volume.empty_dir_size_limit())
}

/// Kubernetes takes a limit of 0 for none.
fn is_too_small(limit: &str) -> bool {
    quantity::parse_bytes(limit).is_some_and(|bytes| bytes > 0 && bytes < SMALLEST_LIMIT)
}

fn is_named_for_data(mount: &Mount) -> bool {
    let names = [mount.volume(), mount.sub_path(), mount.path()];
    let mut words = names.into_iter().flat_map(|name| name.split(['/', '-', '_']));
    words.any(|word| ["data", "datadir", "db"].contains(&word))
}
