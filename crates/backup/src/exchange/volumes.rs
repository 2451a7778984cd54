//! Which files are the database's. One rule holds for migrations and restores: only the folders in which a server keeps its data are
//! exchanged. Further volumes stay as they are, and so do other files beside such a folder.

use std::collections::BTreeSet;
use std::path::Path;

use guardian_admission::layout::ANY_ORDINAL;
use guardian_ledger::{DataFolders, Exchange};
use guardian_objects::{Claim, Container, Mount, Pod, StatefulSet};
use guardian_policy::Policy;

/// The container of a StatefulSet in which the database runs.
#[derive(Clone, Copy, Debug)]
pub struct Server<'s> {
    /// The StatefulSet.
    pub set: &'s StatefulSet,
    /// The name of the container.
    pub container: &'s str,
}

/// A PVC with files of the database, or the folder on it that the server mounts.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct DataMount {
    /// The name of the PVC.
    pub claim: String,
    /// The folder on it that is mounted, or empty.
    pub sub_path: String,
    /// Where the server mounts it.
    pub mount_path: String,
    /// The folders within the mount that are exchanged. An empty path stands for all its files.
    pub folders: BTreeSet<String>,
}

/// What the user has said about the volumes of the pod template.
#[derive(Clone, Copy, Debug, Default)]
pub struct VolumeChoices<'c> {
    /// All files on these volumes are the database's.
    pub data: &'c [String],
    /// No file on these volumes is the database's.
    pub without: &'c [String],
}

impl<'s> Server<'s> {
    /// The container with this name in a StatefulSet.
    pub const fn of(set: &'s StatefulSet, container: &'s str) -> Self {
        Self { set, container }
    }

    pub(super) fn container(self) -> &'s Container {
        self.set.pod_spec().container(self.container)
    }

    /// Its folders, if it is a replica of a server with these: the same ones, unless its template names another data directory.
    pub fn folders_as_replica(self, of_primary: &[String]) -> Vec<String> {
        match guardian_recognition::named_folder(self.container()) {
            Some(own) if !of_primary.contains(&own) => vec![own],
            _ => of_primary.to_vec(),
        }
    }

    /// The mounts through which it can write to PVCs, each with the name of that PVC in the pod with this ordinal.
    pub fn claim_mounts(self, ordinal: impl std::fmt::Display) -> Vec<(&'s Mount, String)> {
        let writable = self.container().mounts().iter().filter(|mount| !mount.is_read_only());
        writable.filter_map(|mount| Some((mount, self.set.claim_of(mount.volume(), &ordinal)?))).collect()
    }
}

/// Finds the database's folders on the PVCs of a server. `reported` has the paths that the running server has named, its data directory first.
///
/// # Errors
/// If the data is on no PVC, or if only the user can tell whose files a volume has.
pub fn data_folders(server: Server<'_>, reported: &[String], choices: VolumeChoices<'_>) -> Result<DataFolders, String> {
    let set = server.set.name();
    let is_among = |volumes: &[String], mount: &Mount| volumes.iter().any(|volume| volume == mount.volume());
    let ask_about = |volume: &str| {
        format!(
            "it is not known whether all files on the volume {volume} of StatefulSet {set} are the database's. If they are, add \
         --data-volume {volume}. If none is, add --without-volume {volume}"
        )
    };
    let mounts = server.claim_mounts(ANY_ORDINAL);
    let offered: Vec<_> = mounts.iter().filter(|(mount, _)| !is_among(choices.without, mount)).collect();
    let paths = if reported.is_empty() {
        Vec::from_iter(guardian_recognition::named_folder(server.container()))
    } else {
        reported.to_vec()
    };
    let mut found: Vec<_> = offered.iter().filter(|(mount, _)| is_among(choices.data, mount)).map(|it| (*it, "")).collect();
    for (index, path) in paths.iter().enumerate() {
        let around = mounts.iter().filter_map(|it| Some((it, path_within(path, it.0.path())?)));
        let Some((innermost @ (mount, _), rest)) = around.min_by_key(|(_, rest)| rest.len()) else { continue };
        if is_among(choices.without, mount) {
            return Err(format!(
                "the server of StatefulSet {set} keeps files in {path}, so remove --without-volume {}",
                mount.volume()
            ));
        }
        // A folder for logs may be the top of a volume that also has backups.
        if index > 0 && rest.is_empty() && paths.first() != Some(path) && !is_among(choices.data, mount) {
            return Err(ask_about(mount.volume()));
        }
        found.push((innermost, rest));
    }
    if paths.is_empty() && found.is_empty() {
        match offered.as_slice() {
            [.., _, (last, _)] => return Err(ask_about(last.volume())),
            at_most_one => found.extend(at_most_one.iter().map(|it| (*it, ""))),
        }
    }
    let mut folders = DataFolders::new();
    for ((mount, claim), rest) in found {
        if !mount.sub_path_expression().is_empty() {
            return Err(format!(
                "StatefulSet {set} mounts the volume {} with `subPathExpr`, which is not supported",
                mount.volume()
            ));
        }
        let path = format!("{}/{rest}", mount.sub_path().trim_matches('/'));
        folders.entry(claim.clone()).or_default().insert(path.trim_matches('/').to_owned());
    }
    if folders.is_empty() { Err(format!("the server of StatefulSet {set} keeps its data on no PVC")) } else { Ok(folders) }
}

/// Adds what a policy that creates the data keeps beside its data directory: unfinished copies and marks.
pub fn with_files_of(policy: &Policy, mut folders: DataFolders) -> DataFolders {
    for paths in folders.values_mut().filter(|_| policy.prepares_data()) {
        let beside = paths.iter().flat_map(|path| [".new", ".old", ".half", ".first"].map(|ending| format!("{path}{ending}")));
        paths.extend(beside.collect::<Vec<_>>());
    }
    folders
}

/// The rest of a path, if it is this folder or lies within it.
pub(super) fn path_within<'p>(path: &'p str, folder: &str) -> Option<&'p str> {
    Path::new(path).strip_prefix(folder).ok()?.to_str()
}

impl DataMount {
    /// The rest of a path on a PVC, if it lies within this mount.
    pub(super) fn contains<'p>(&self, claim: &str, path: &'p str) -> Option<&'p str> {
        path_within(path, &self.sub_path).filter(|_| self.claim == claim)
    }

    /// Returns this mount with the path at which a running container can write to it, if that container can.
    pub fn as_seen_by(&self, pod: &Pod, container: &str) -> Option<Self> {
        if !pod.runs(container) {
            return None;
        }
        let (volume, _) = pod.spec().claims().find(|(_, claim)| *claim == self.claim)?;
        let mut mounts =
            pod.spec().container(container).mounts().iter().filter(|mount| mount.volume() == volume && !mount.is_read_only());
        let path =
            mounts.find_map(|mount| Some(format!("{}/{}", mount.path(), path_within(&self.sub_path, mount.sub_path())?)))?;
        Some(Self { mount_path: path.trim_end_matches('/').to_owned(), ..self.clone() })
    }

    /// Whether all its files are exchanged.
    pub fn is_whole(&self) -> bool {
        self.folders.contains("")
    }
}

/// The mounts of one pod whose files are exchanged.
pub fn data_mounts(exchange: &Exchange, server: Server<'_>, ordinal: u32) -> Vec<DataMount> {
    let mut outermost: Vec<DataMount> = Vec::new();
    for ((mount, claim), (_, pattern)) in server.claim_mounts(ordinal).into_iter().zip(server.claim_mounts(ANY_ORDINAL)) {
        let sub_path = mount.sub_path().trim_matches('/');
        let folders = folders_within(exchange, mount, &pattern);
        if !folders.is_empty() && outermost.iter().all(|outer| outer.contains(&claim, sub_path).is_none()) {
            let next = DataMount { claim, sub_path: sub_path.to_owned(), mount_path: mount.path().to_owned(), folders };
            outermost.retain(|inner| next.contains(&inner.claim, &inner.sub_path).is_none());
            outermost.push(next);
        }
    }
    outermost
}

/// The mounts in which the first pod has its data.
pub fn first_data_mounts(exchange: &Exchange, server: Server<'_>) -> Vec<DataMount> {
    data_mounts(exchange, server, server.set.first_ordinal())
}

fn folders_within(exchange: &Exchange, mount: &Mount, claim: &str) -> BTreeSet<String> {
    match &exchange.data_folders {
        Some(all) => {
            let on_claim = all.get(claim).into_iter().flatten();
            on_claim.filter_map(|path| path_within(path, mount.sub_path().trim_matches('/'))).map(str::to_owned).collect()
        }
        None if exchange.without.iter().any(|volume| volume == mount.volume()) => BTreeSet::new(),
        None => BTreeSet::from([String::new()]),
    }
}

/// The data mounts of each pod that a StatefulSet has or had, as far as their PVCs are bound. The first pod comes first.
pub fn data_mounts_by_pod(exchange: &Exchange, server: Server<'_>, claims: &[Claim]) -> Vec<(u32, Vec<DataMount>)> {
    let bound: BTreeSet<&str> = claims.iter().filter(|claim| claim.is_usable()).map(|claim| claim.name()).collect();
    let first = server.set.first_ordinal();
    let mut ordinals: BTreeSet<u32> = bound.iter().filter_map(|claim| claim.rsplit_once('-')?.1.parse().ok()).collect();
    ordinals.remove(&first);
    let mut all: Vec<(u32, Vec<DataMount>)> = Vec::new();
    for ordinal in [first].into_iter().chain(ordinals) {
        let mut own = data_mounts(exchange, server, ordinal);
        // An ordinary PVC is the same in each pod.
        own.retain(|mount| bound.contains(mount.claim.as_str()) && all.iter().all(|(_, others)| !others.contains(mount)));
        all.extend((!own.is_empty()).then_some((ordinal, own)));
    }
    all
}
