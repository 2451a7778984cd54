//! ControllerRevisions, in which Kubernetes keeps the templates of a StatefulSet.

use guardian_objects::PodTemplate;
pub use guardian_objects::names::REVISION;
use serde_json::Value;

/// The template in a ControllerRevision, which is a patch that replaces it.
pub fn template(mut patch: Value) -> Option<PodTemplate> {
    let template = patch.get_mut("spec")?.get_mut("template")?;
    template.as_object_mut()?.remove("$patch");
    Some(PodTemplate::from_json(template.take()))
}
