//! `cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes`: lets nodes be scaled down despite the guardian's emptyDir.
//!
//! The Cluster Autoscaler does not remove a node with a pod that has local storage, unless this annotation of the pod names each such volume. A
//! StatefulSet with its data in PVCs has no other local storage.

use guardian_objects::names;
use serde_json::json;

use super::super::record::{Scalar, ScalarPath};
use super::draft::{Context, Draft};

const ANNOTATION: &str = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes";

/// Adds the guardian's volume to those that the user lists.
pub(super) fn change<'a>(cx: &Context<'a>, draft: &mut Draft) {
    let was = cx.was(&["metadata", "annotations", ANNOTATION]);
    let wrote = match was.as_str().filter(|own| !own.is_empty()) {
        Some(own) => json!(&format!("{own},{}", names::VOLUME)),
        None => json!(names::VOLUME),
    };
    draft.scalars.insert(ScalarPath::Annotation(ANNOTATION.into()), Scalar { was, wrote });
}
