//! The state and the problems of a StatefulSet. `guardian status`, the dashboard and the notifications share them, so that they show the same.
//!
//! `guardian status` passes in objects that it has listed, and the other two those that they watch.
//!
//! | module | what |
//! |---|---|
//! | `set` | a StatefulSet, with everything that is known about it |
//! | `namespace`, `pod`, `policies`, `ledger` | its namespace, its pods, the policies, and the content of its ledger |
//! | `operation` | what is done with it as a whole: a restart, a shutdown or an update |
//! | `capacity`, `damage` | its use of disk space and memory, and the advice for a server that keeps crashing |
//! | `task`, `backup` | its tasks, snapshots and backups |
//! | `problems`, `observation` | what is wrong with it, and whether an earlier problem has ended |
//! | `leaving` | what waits for a guardian that no longer acts on it |
//! | `problem`, `failed_start` | the kinds of problems with their severities, and the cause in the log of a server that does not start |
//! | `bulletin` | which Events and which annotation show the problems to kubectl |
//! | `notification` | when the controller posts a problem, and in which words and format |

mod backup;
pub mod bulletin;
mod capacity;
mod damage;
pub mod failed_start;
mod leaving;
mod ledger;
mod namespace;
pub mod notification;
mod observation;
mod operation;
mod pod;
mod policies;
pub mod problem;
mod problems;
mod set;
mod task;

use std::sync::Arc;

pub use backup::age;
use guardian_objects::{Container, StatefulSet, names};
use k8s_openapi::api::apps::v1::Deployment;
pub use ledger::{StoredLedger, outcome};
pub use namespace::{Namespace, time};
pub use observation::Observation;
pub use operation::{Member, Operation, Phase};
pub use pod::{Crash, PodSummary, by_set};
pub use policies::{Policies, stored};
pub use set::SetSummary;
pub use task::{Run, Task, of_snapshot};

use guardian_admission::Settings;
use guardian_admission::guard_status::{self, GuardStatus, State};

/// What it means that an installation has no ConfigMap with approvals.
pub fn without_approvals() -> String {
    format!(
        "there is no ConfigMap {} in the guardian's namespace, so no policy is approved. The webhook recreates it within \
         seconds; if it does not, apply the guardian's manifests again, then run `guardian policy approve`",
        names::APPROVALS
    )
}

/// The image that the webhook writes into templates, according to its Deployment.
pub fn image(webhook: &Deployment) -> Option<String> {
    let containers = &webhook.spec.as_ref()?.template.spec.as_ref()?.containers;
    let mut variables = containers.iter().flat_map(|container| container.env.iter().flatten());
    variables.find(|variable| variable.name == "GUARDIAN_IMAGE")?.value.clone()
}

/// The webhook's settings: with the installation's image or, if that is unknown, the image in the StatefulSet's template.
pub fn settings(image: Option<&str>, set: &StatefulSet) -> Settings {
    let init = set.pod_spec().init_containers().iter().find(|container| container.name() == names::INIT);
    let written = init.map(Container::image);
    let image = image.or(written.filter(|image| !image.is_empty()));
    Settings { image: image.unwrap_or(concat!("stateful-guardian:", env!("CARGO_PKG_VERSION"))).to_owned() }
}

/// The state of a StatefulSet, as the API server returned it, with regard to the policies of its namespace.
pub fn guard(set: &StatefulSet, namespace: &Namespace, policies: &Policies, image: Option<&str>) -> Arc<GuardStatus> {
    let guard = guard_status::of_stored(set, &namespace.name, &policies.facts, &settings(image, set));
    let mut guard = guard.unwrap_or_else(|error| GuardStatus { error: error.to_string(), ..GuardStatus::default() });
    if !namespace.enabled && guard.state != State::Unreadable {
        guard.state = State::NotEnabled;
    }
    Arc::new(guard)
}
