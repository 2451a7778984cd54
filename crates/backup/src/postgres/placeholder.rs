//! What keeps a StatefulSet from starting while its first volume is restored, and what records how far that restore has come.

use guardian_objects::names::{RESTORE as LABEL, RESTORING};
use guardian_objects::{Pod, StatefulSet, entries, metadata};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{self, PodSchedulingGate, PodSpec};
use serde_json::json;

use crate::jobs::{self, Limits};

/// The value of the label [`LABEL`] for such a pod.
pub const PLACEHOLDER: &str = "placeholder";

/// A pod that never runs. While it has the name of a StatefulSet's first pod, Kubernetes cannot create that one.
#[must_use]
pub fn placeholder(name: &str, image: &str, limits: Limits) -> Pod {
    let spec = PodSpec {
        scheduling_gates: Some(vec![PodSchedulingGate { name: LABEL.to_owned() }]),
        containers: vec![jobs::container(PLACEHOLDER, image, &[], limits)],
        ..PodSpec::default()
    };
    let mut metadata = metadata(None, name);
    metadata.labels = Some(entries([(LABEL, PLACEHOLDER)]));
    Pod::from_json(json!(v1::Pod { metadata, spec: Some(spec), status: None }))
}

/// A restore of a whole StatefulSet that has not ended. The StatefulSet has it as an annotation, so that a repetition can go on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restoring {
    /// The placeholder exists, and the volume does not have the data of this moment yet.
    Filling(Timestamp),
    /// The volume has the data, but no pod has been seen to run on it.
    Starting(Timestamp),
}

impl Restoring {
    /// Reads the annotation of a StatefulSet.
    #[must_use]
    pub fn of(set: &StatefulSet) -> Option<Self> {
        match set.annotation(RESTORING)?.split_once(' ')? {
            ("filling", moment) => moment.parse().ok().map(Self::Filling),
            ("starting", moment) => moment.parse().ok().map(Self::Starting),
            _ => None,
        }
    }

    /// The value of the annotation.
    #[must_use]
    pub fn annotation(self) -> String {
        match self {
            Self::Filling(moment) => format!("filling {moment}"),
            Self::Starting(moment) => format!("starting {moment}"),
        }
    }

    /// What `guardian status` says while the StatefulSet lacks its pods.
    #[must_use]
    pub fn explanation(self) -> String {
        let (Self::Filling(moment) | Self::Starting(moment)) = self;
        format!(
            "a restore to {moment} has not ended, and its placeholder keeps the first pod from starting. If that `guardian restore` no \
             longer runs, repeat it"
        )
    }
}
