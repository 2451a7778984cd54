//! What the runner in a pod is asked for.

use guardian_hook::protocol::{Collect, Collected, Program, Request};
use guardian_ledger::VolumeSnapshot;
use guardian_ledger::copied_runners::RunnerPlace;

/// One run of a command in a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Order {
    /// Namespace of the pod.
    pub namespace: String,
    /// Name of the pod. The request contains the UID of the intended pod.
    pub pod: String,
    /// Container in which it runs.
    pub container: String,
    /// Where the runner is, if the pod is guarded in place.
    pub runner: Option<RunnerPlace>,
    /// The request to the runner.
    pub request: Request,
    /// What the command holds the data for; `None` if it ends by itself.
    pub held_for: Option<HeldFor>,
}

/// What data is held for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HeldFor {
    /// VolumeSnapshots, until they are taken.
    Snapshots(Box<Snapshots>),
    /// A rule, until it [thaws](guardian_lifecycle::thaws).
    Rule {
        /// Line of the command's output that means that it holds.
        ready: Option<String>,
    },
}

/// Queries to a pod, which change nothing, or the reason why it is being stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Queries {
    /// Namespace of the pod.
    pub namespace: String,
    /// Name of the pod. The request contains the UID of the intended pod.
    pub pod: String,
    /// Container in which they run.
    pub container: String,
    /// Where the runner is, if the pod is guarded in place.
    pub runner: Option<RunnerPlace>,
    /// The request to the runner. If it tells the runner to wait for another request, the connection is kept open.
    pub request: Collect,
}

/// Callback that receives the lines of an answer.
pub type OnAnswer<'a> = &'a mut (dyn FnMut(Collected) + Send);

/// The VolumeSnapshots of a pod's volumes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshots {
    /// The StatefulSet.
    pub set: String,
    /// The snapshot to which they belong.
    pub name: String,
    /// The series in which `keep` counts that snapshot.
    pub series: Option<String>,
    /// Their VolumeSnapshotClass; `None` for the default one.
    pub class: Option<String>,
    /// One for each volume, before anything is known about them.
    pub cuts: Vec<VolumeSnapshot>,
    /// Line of the freeze's output that means that it is in effect.
    pub ready: Option<String>,
}

/// Namespace and name of a pod, and the name of one of its containers.
pub(super) type Container<'a> = (&'a str, &'a str, &'a str);

impl Queries {
    pub(super) fn container(&self) -> Container<'_> {
        (&self.namespace, &self.pod, &self.container)
    }
}

impl Order {
    pub(super) fn container(&self) -> Container<'_> {
        (&self.namespace, &self.pod, &self.container)
    }

    /// Whether this starts nothing, and only asks for the outcome of a command that another program has started. See
    /// [`EMPTY_COMMAND`](guardian_hook::protocol::EMPTY_COMMAND).
    pub fn only_asks(&self) -> bool {
        self.request.program == Program::Command(Vec::new())
    }
}
