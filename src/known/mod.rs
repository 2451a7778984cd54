//! What is known about a StatefulSet. Shared by `guardian status` and the dashboard, so that both show the same.
//!
//! Pure: `guardian status` passes in objects that it has listed, the dashboard those that it watches.
//!
//! | module | what |
//! |---|---|
//! | `set` | a StatefulSet, with everything that is known about it |
//! | `namespace`, `pod`, `policies`, `ledger` | its namespace, its pods, the policies, and the content of its ledger |
//! | `operation` | what is done with it as a whole: a restart, a shutdown or an update |
//! | `capacity` | its use of disk space and memory |
//! | `task`, `backup`, `trouble`, `troubles` | its tasks, snapshots and backups, and what is wrong with it |

mod backup;
mod capacity;
mod damage;
mod ledger;
mod namespace;
mod operation;
mod pod;
mod policies;
mod set;
mod task;
mod trouble;
mod troubles;

use std::sync::Arc;

pub(crate) use backup::age;
use guardian_core::admission::Settings;
use guardian_core::guard_status::{self, GuardStatus, State};
use guardian_core::names;
use guardian_objects::{Container, StatefulSet};
use k8s_openapi::api::apps::v1::Deployment;
pub(crate) use ledger::{StoredLedger, outcome};
pub(crate) use namespace::{Namespace, time};
pub(crate) use operation::{Member, Operation, Phase};
pub(crate) use pod::{PodSummary, by_set, complaints, is_vague};
pub(crate) use policies::{Policies, stored};
pub(crate) use set::SetSummary;
pub(crate) use task::{Run, Task, of_snapshot};

/// What it means that an installation has no ConfigMap with approvals.
pub(crate) fn without_approvals() -> String {
    format!(
        "there is no ConfigMap {} in the guardian's namespace, so no policy is approved. The webhook recreates it within \
         seconds; if it does not, apply the guardian's manifests again, then run `guardian policy approve`",
        names::APPROVALS
    )
}

/// The image that the webhook writes into templates, according to its Deployment.
pub(crate) fn image(webhook: &Deployment) -> Option<String> {
    let containers = &webhook.spec.as_ref()?.template.spec.as_ref()?.containers;
    let mut variables = containers.iter().flat_map(|container| container.env.iter().flatten());
    variables.find(|variable| variable.name == "GUARDIAN_IMAGE")?.value.clone()
}

/// The webhook's settings: with the installation's image or, if that is unknown, the image in the StatefulSet's template.
pub(crate) fn settings(image: Option<&str>, set: &StatefulSet) -> Settings {
    let init = set.pod_spec().init_containers().iter().find(|container| container.name() == names::INIT);
    let written = init.map(Container::image);
    let image = image.or(written.filter(|image| !image.is_empty()));
    Settings { image: image.unwrap_or(concat!("stateful-guardian:", env!("CARGO_PKG_VERSION"))).to_owned() }
}

/// The state of a StatefulSet, as the API server returned it, with regard to the policies of its namespace.
pub(crate) fn guard(set: &StatefulSet, namespace: &Namespace, policies: &Policies, image: Option<&str>) -> Arc<GuardStatus> {
    let guard = guard_status::of_stored(set, &namespace.name, &policies.facts, &settings(image, set));
    let mut guard = guard.unwrap_or_else(|error| GuardStatus { error: error.to_string(), ..GuardStatus::default() });
    if !namespace.enabled && guard.state != State::Unreadable {
        guard.state = State::NotEnabled;
    }
    Arc::new(guard)
}
