//! Drops what is never read.

use std::collections::BTreeMap;

use kube::api::ObjectMeta;

/// Reduces the metadata to what identifies the object, and these labels and annotations.
pub(super) fn keep(metadata: &mut ObjectMeta, labels: &[&str], annotations: &[&str]) {
    metadata.managed_fields = None;
    metadata.finalizers = None;
    metadata.generate_name = None;
    metadata.self_link = None;
    for (map, wanted) in [(&mut metadata.labels, labels), (&mut metadata.annotations, annotations)] {
        if let Some(map) = map {
            map.retain(|key, _| wanted.contains(&key.as_str()));
        }
        if map.as_ref().is_some_and(BTreeMap::is_empty) {
            *map = None;
        }
    }
}
