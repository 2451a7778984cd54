//! The volumes that hold the data of a database, and their PVCs.

use std::path::{Path, PathBuf};

use guardian_objects::{Claim, Mount, StorageClass, Texts, named};
use guardian_recognition::persistence::outlives_pod;
use guardian_recognition::support;

use super::inventory::Inventory;
use super::subject::{Subject, command_words, starts_as_its_image_does};
use super::workload::{Workload, pod_names};

/// With one of these in its path, a volume beside others is not taken for that of the data.
const BESIDE_THE_DATA: [&str; 6] = ["backup", "dump", "/log", "conf", "init", "/etc/"];

/// Where a workload has its data.
pub(super) struct Storage<'a> {
    /// The volumes with the data. If its folder is unknown, they are those that outlive the pod.
    pub(super) volumes: Vec<Volume<'a>>,
    /// Why the data is lost with the pod, as a clause.
    pub(super) lost: Option<String>,
    pub(super) folder: Folder,
}

/// What the manifests show of the data folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Folder {
    Certain,
    /// A script or a file decides, and the folder that it seems to choose is on a volume.
    Likely,
    Unknown,
}

/// A mount of the server.
pub(super) struct Volume<'a> {
    /// Its name in the pod.
    pub(super) name: &'a str,
    pub(super) path: &'a str,
    /// Whether it outlives the pod.
    pub(super) lasts: bool,
    pub(super) is_host_path: bool,
    /// Its PVC for each pod, or the one that all share.
    pub(super) claims: Vec<DataClaim<'a>>,
}

/// A PVC, which need not exist yet.
pub(super) struct DataClaim<'a> {
    pub(super) name: String,
    /// The PVC, or else its template, or an absent one.
    pub(super) object: &'a Claim,
    pub(super) labels: Texts,
}

impl<'a> DataClaim<'a> {
    pub(super) fn annotation(&self, key: &str) -> Option<&'a str> {
        self.object.annotation(key)
    }

    pub(super) fn has_mode(&self, mode: &str) -> bool {
        self.object.access_modes().contains(&mode)
    }

    pub(super) fn class_name(&self) -> Option<&'a str> {
        self.object.class()
    }

    pub(super) fn class<'i>(&self, inventory: &'i Inventory) -> Option<&'i StorageClass> {
        if self.object.is_absent() { None } else { inventory.class(self.class_name()) }
    }

    /// Whether its provisioner is known to make no snapshots.
    pub(super) fn lacks_snapshots(&self, inventory: &Inventory) -> bool {
        let provisioner = self.provisioner(inventory);
        self.is_folder_of_node(inventory)
            || ["nfs-subdir", "nfs-client", "no-provisioner"].iter().any(|word| provisioner.contains(word))
    }

    /// Without the StorageClass, its name has to do.
    fn provisioner<'s>(&'s self, inventory: &'s Inventory) -> &'s str {
        self.class(inventory).map_or(self.class_name().unwrap_or_default(), StorageClass::provisioner)
    }

    /// Whether its provisioner only gives a folder of the node, which has no size of its own and no snapshots.
    pub(super) fn is_folder_of_node(&self, inventory: &Inventory) -> bool {
        let provisioner = self.provisioner(inventory);
        ["local-path", "hostpath", "host-path"].iter().any(|word| provisioner.contains(word)) && !provisioner.contains("csi")
    }
}

impl<'a> Storage<'a> {
    pub(super) fn of(subject: &Subject<'a>) -> Self {
        let mut volumes = mounts(subject);
        let has_none = !volumes.iter().any(|volume| volume.lasts);
        let none = has_none.then(|| "the server has no persistent volume".to_owned());
        let (database, container, settings) = (subject.found.database, subject.found.container, &subject.found.settings);
        let declared = support::image_folder(database, container).and_then(|folder| folder.declares.as_deref());
        let default = support::default_folder(database, container, settings);
        let Some(folder) = folder(subject, default.as_deref()) else {
            volumes.retain(|volume| volume.lasts);
            let is_beside = |volume: &Volume<'_>| BESIDE_THE_DATA.iter().any(|word| volume.path.contains(word));
            if !volumes.iter().all(is_beside) {
                volumes.retain(|volume| !is_beside(volume));
            }
            let likely = settings.data_folder(database).map(Path::new).or(default.as_deref());
            let is_likely = likely.is_some_and(|folder| volumes.iter().any(|volume| folder.starts_with(volume.path)));
            return Self { volumes, lost: none, folder: if is_likely { Folder::Likely } else { Folder::Unknown } };
        };
        let is_above = |path: &str| folder.starts_with(path);
        let nearest = volumes.iter().map(|volume| volume.path).filter(|path| is_above(path)).max_by_key(|path| path.len());
        // The container runtime mounts a temporary folder where the image declares a volume, unless the pod mounts something there.
        let hiding =
            declared.filter(|declared| is_above(declared) && nearest.is_some_and(|path| !Path::new(path).starts_with(declared)));
        let has_folder = |volume: &Volume<'_>| Some(volume.path) == nearest && hiding.is_none();
        let is_kept = volumes.iter().any(|volume| volume.lasts && has_folder(volume));
        // A volume inside of the folder has only a part of the data.
        volumes.retain(|volume| has_folder(volume) || is_kept && volume.lasts && Path::new(volume.path).starts_with(&folder));
        let why = || match hiding.zip(nearest) {
            Some((declared, mount)) => format!(
                "the image declares a volume at {declared}, for which containerd mounts a temporary folder over the volume at {mount}"
            ),
            None => format!("{} is on no persistent volume", folder.display()),
        };
        Self { lost: none.or_else(|| (!is_kept).then(why)), volumes, folder: Folder::Certain }
    }

    pub(super) fn claims(&self) -> impl Iterator<Item = &DataClaim<'a>> {
        self.volumes.iter().flat_map(|volume| &volume.claims)
    }

    /// Whether each volume with data meets a condition. Without such volumes, none does.
    pub(super) fn each(&self, is_taken: impl Fn(&Volume<'a>) -> bool) -> bool {
        !self.volumes.is_empty() && self.volumes.iter().all(is_taken)
    }

    /// Whether each volume with data has a PVC that meets a condition. That of one pod is enough.
    pub(super) fn each_has(&self, is_taken: impl Fn(&DataClaim<'a>) -> bool) -> bool {
        self.each(|volume| volume.claims.iter().any(&is_taken))
    }
}

/// The folder of the data, if that is certain. A ConfigMap may have the settings of other cases, too.
fn folder(subject: &Subject<'_>, default: Option<&Path>) -> Option<PathBuf> {
    if let Some(folder) = subject.launch().and_then(|launch| launch.folder()) {
        return Some(folder);
    }
    let settings = &subject.found.settings;
    let container = subject.found.container;
    let words = command_words(container);
    if let Some(folder) = settings.data_folder(subject.found.database) {
        let mut values = settings.variables().values().map(String::as_str).chain(words);
        return values.any(|value| value.trim_end_matches('/') == folder).then(|| folder.into());
    }
    let description = support::server_of(subject.found.database).description;
    let mut keys = description.data_folder_keys.iter();
    let may_name_one = !subject.sees_configuration() || keys.any(|key| settings.contains(key));
    // A script, or a working directory, can lead the server elsewhere.
    let is_server = words.first().is_some_and(|program| description.signs.servers.iter().any(|server| server == program));
    let has_script = !is_server && !starts_as_its_image_does(container);
    if may_name_one || has_script || container.working_dir_as_written().is_some() {
        return None;
    }
    default.map(Path::to_owned)
}

/// All mounts of the server.
pub(super) fn mounts<'a>(subject: &Workload<'a>) -> Vec<Volume<'a>> {
    // Many pods mount the time zone of their node.
    let writable = subject.container.mounts().iter().filter(|mount| !mount.is_read_only());
    writable.map(|mount| volume_behind(subject, mount)).collect()
}

fn volume_behind<'a>(subject: &Workload<'a>, mount: &'a Mount) -> Volume<'a> {
    let name = mount.volume();
    let template = named(subject.set.claim_templates(), name);
    let listed = subject.set.pod_spec().volume(name);
    let claim_names = match (template, listed) {
        (Some(_), _) => pod_names(subject.set).map(|pod| format!("{name}-{pod}")).collect(),
        (None, Some(listed)) if listed.persistent_volume_claim().is_some() => {
            vec![listed.claim_name().unwrap_or_default().to_owned()]
        }
        (None, _) => Vec::new(),
    };
    Volume {
        name,
        path: mount.path(),
        lasts: template.is_some() || listed.is_some_and(outlives_pod),
        is_host_path: listed.is_some_and(|listed| listed.host_path().is_some()),
        claims: claim_names.into_iter().map(|name| claim_named(subject, name, template)).collect(),
    }
}

fn claim_named<'a>(subject: &Workload<'a>, name: String, template: Option<&'a Claim>) -> DataClaim<'a> {
    let existing = subject.inventory.get::<Claim>(subject.namespace, &name);
    let object = existing.or(template).unwrap_or(Claim::absent());
    // Kubernetes adds the labels of the selector to a PVC that it makes from a template.
    let mut labels = if template.is_some() { subject.set.selector().match_labels() } else { Texts::new() };
    labels.extend(object.labels());
    DataClaim { name, object, labels }
}
