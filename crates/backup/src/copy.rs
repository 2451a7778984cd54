//! Plans every copy of a StatefulSet: that of a drill, those of proofs and rehearsals, that of `restore --from`, and the pod in which
//! PostgreSQL replays its log.
//!
//! A copy shares no selector and no host network with its original, and only a [recovery](Purpose::Recovery) shares its storage.
//! [`plan`] is the only way to one, so a new safeguard is one edit, in `refuse` or `detach`.
//!
//! | module | what |
//! |---|---|
//! | `purpose` | the table of what each purpose may keep |
//! | `source`, `running` | the original from manifests, and from a cluster |
//! | `refuse` | what would be shared, or could reach outside of the copy |
//! | `detach` | what is removed from each object |
//! | `own_claims`, `folders`, `first_look` | the three precautions against a shared folder: unique names, a check of the StorageClass, and a look into each PVC |
//! | `earlier_proofs` | which CronJobs of earlier versions would delete their original |
//! | `hosts` | host names, for a copy in another namespace |
//! | `beside`, `names` | the objects and their names, for a copy on a snapshot in the same namespace |
//! | `replay` | the pod in which the log is replayed |
//! | `isolate` | the NetworkPolicy, and the test that it is enforced |

mod beside;
mod detach;
pub mod earlier_proofs;
pub mod first_look;
mod folders;
mod hosts;
mod isolate;
mod names;
mod own_claims;
mod purpose;
mod refuse;
mod replay;
mod running;
mod source;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

pub use beside::{INSTANCE, Snapshot, Volume, config_maps};
pub use detach::edit_policy;
pub use folders::ClaimsIn;
use guardian_objects::Object;
pub use isolate::{TEST_CONTAINER, UNTESTED};
use k8s_openapi::api::core::v1::Container;
pub use own_claims::possible_claims;
pub use purpose::Purpose;
pub use replay::{FirstPod, REPLAY, REPLAY_CONTAINER, Replay, SCRATCH, persistent_mounts};
pub use running::{Running, secrets};
pub use source::{ClusterInfo, Manifest, Source, claims};

/// How the user of most commands avoids a StorageClass.
pub const OTHER_CLASS: &str = "Choose a class that gives each PVC its own folder with --storage-class";
/// How the user avoids a StorageClass in proofs.
pub const OTHER_CLASS_FOR_PROOFS: &str = "Choose a class that gives each PVC its own folder with --proof-storage-class";

/// Where a copy runs, and with which data.
#[derive(Clone, Copy, Debug)]
pub enum Destination<'a> {
    /// In this other namespace, on empty volumes, and under the same names except for the PVCs.
    Namespace(&'a str),
    /// In the original's namespace, because a VolumeSnapshot belongs to that, and so under another name.
    Beside {
        /// The name of its StatefulSet.
        name: &'a str,
        /// Its data.
        snapshot: &'a Snapshot,
    },
    /// In a single pod that listens on no port, and in which a restore to a moment replays the log.
    Replay(Replay<'a>),
}

/// The copy that is wanted.
#[derive(Clone, Debug)]
pub struct Request<'a> {
    /// What it is for.
    pub purpose: Purpose,
    /// Where it runs.
    pub destination: Destination<'a>,
    /// The name of its NetworkPolicy.
    pub network_policy: &'a str,
    /// The namespace of the guardian, which may connect to it.
    pub installation: &'a str,
    /// The volumes of the pods in whose place it gets empty directories.
    pub without_volumes: &'a [String],
    /// The StorageClass of its PVCs, if it is not that of the original.
    pub storage_class: Option<&'a str>,
    /// The sentence that says how the user chooses that class.
    pub class_remedy: &'a str,
    /// A text that only this copy has. The names of its PVCs depend on it, unless it is a restore.
    pub seed: &'a str,
    /// The init container that keeps a pod from starting if it can reach the original.
    pub isolation_test: Option<Container>,
}

/// The manifests of a copy.
#[derive(Clone, Debug)]
pub struct Plan {
    /// It has to exist before the pods, and to outlast them. It is absent for a replay, which opens no connection.
    pub network_policy: Object,
    /// The other objects, in the order in which they are created.
    pub objects: Vec<Object>,
    /// Sentences about what differs from the original.
    pub notes: Vec<String>,
    /// Sentences about what the copy lacks, or may still reach.
    pub warnings: Vec<String>,
}

/// Plans a copy.
///
/// # Errors
/// With everything that the copy would share with its original or could reach, and the way to go on in each case.
pub fn plan(source: &Source, request: &Request<'_>, cluster: &ClusterInfo) -> Result<Plan, String> {
    let mut notes: BTreeSet<String> = source.left_out.iter().cloned().collect();
    let originals = possible_claims(source.objects(), source.claims.as_deref().unwrap_or_default());
    let source = &match request.destination {
        Destination::Replay(replay) => replay::as_pod(source, request, replay)?,
        _ => detach::from_shared(source, request, &mut notes)?,
    };
    let mut as_manifests = running::as_manifests(source, request);
    if let Some(class) = request.storage_class {
        as_manifests.manifests.iter_mut().for_each(|manifest| detach::use_class(&mut manifest.object, class));
    }
    refuse::check(&as_manifests, request, cluster)?;
    let (manifests, mut warnings) = match request.destination {
        Destination::Namespace(_) | Destination::Replay(_) => (as_manifests.manifests, Vec::new()),
        Destination::Beside { name, snapshot } => {
            let copy = beside::Beside::new(source, name, snapshot);
            (copy.manifests()?, copy.gaps())
        }
    };
    let mut detached = Vec::new();
    for manifest in manifests {
        let mut object = detach::from_cluster(manifest, request, cluster, &mut notes)?;
        request.move_hosts(source, cluster, &mut object);
        detached.push(object);
    }
    detached.sort_by_key(refuse::creation_order);
    if request.purpose.rules().renames_claims {
        own_claims::rename(&mut detached, request.seed)?;
    }
    warnings.extend(refuse::shared_folders(
        &detached,
        ClaimsIn { namespace: &source.namespace, claims: &originals },
        request,
        cluster,
    )?);
    isolate::add_test(request, &mut detached)?;
    warnings.extend(isolate::warnings(request, cluster));
    let network_policy = isolate::network_policy(source, request, cluster);
    Ok(Plan { network_policy, objects: detached, notes: notes.into_iter().collect(), warnings })
}

impl<'a> Request<'a> {
    /// The request for a pod in which the log is replayed.
    #[must_use]
    pub const fn for_replay(purpose: Purpose, replay: Replay<'a>, storage_class: Option<&'a str>) -> Self {
        let destination = Destination::Replay(replay);
        Self {
            purpose,
            destination,
            network_policy: "",
            installation: "",
            without_volumes: &[],
            storage_class,
            class_remedy: if matches!(purpose, Purpose::Proof) { OTHER_CLASS_FOR_PROOFS } else { OTHER_CLASS },
            seed: "",
            isolation_test: None,
        }
    }

    /// Writes the copy's namespace into each text of an object that names the original's.
    pub fn move_hosts(&self, source: &Source, cluster: &ClusterInfo, object: &mut Object) {
        if let Destination::Namespace(to) = self.destination {
            source.moving(to, cluster).apply(object);
        }
    }
}
