//! A view of a StatefulSet's templates.

use std::fmt::Display;
use std::ops::Range;

use serde_json::{Value, json};

use super::claim::ClaimView;
use super::pod::PodSpecView;
use super::{StatefulSet, list, name, text, texts};

/// A StatefulSet, whether it is rendered or stored.
#[derive(Clone, Copy, Debug)]
pub struct SetView<'v>(pub &'v Value);

impl<'v> SetView<'v> {
    /// The StatefulSet with this name among others.
    pub fn find(sets: &'v [Value], name: &str) -> Option<Self> {
        sets.iter().map(Self).find(|set| set.name() == name)
    }

    /// Its name.
    pub fn name(self) -> &'v str {
        name(self.0)
    }

    /// Its namespace.
    pub fn namespace(self) -> &'v str {
        text(self.0, "/metadata/namespace")
    }

    /// Its UID.
    pub fn uid(self) -> &'v str {
        text(self.0, "/metadata/uid")
    }

    /// Its `serviceName`.
    pub fn service(self) -> &'v str {
        text(self.0, "/spec/serviceName")
    }

    /// The ordinals of its pods.
    pub fn ordinals(self) -> Range<u32> {
        StatefulSet::of(self.0).ordinals
    }

    /// The `spec` of its pod template.
    pub fn pod(self) -> PodSpecView<'v> {
        PodSpecView(self.0.pointer("/spec/template/spec").unwrap_or(&Value::Null))
    }

    /// Its `volumeClaimTemplates`.
    pub fn claim_templates(self) -> impl Iterator<Item = ClaimView<'v>> {
        list(self.0, "/spec/volumeClaimTemplates").iter().map(ClaimView)
    }

    /// The PVC behind a volume of the pod with this ordinal.
    pub fn claim_of(self, volume: &str, ordinal: impl Display) -> Option<String> {
        if self.claim_templates().any(|template| template.name() == volume) {
            return Some(format!("{volume}-{}-{ordinal}", self.name()));
        }
        self.pod().claims().find(|(name, _)| *name == volume).map(|(_, claim)| claim.to_owned())
    }

    /// The PVCs that Kubernetes would create for the pod with this ordinal.
    pub fn new_claims(self, ordinal: u32) -> Vec<Value> {
        let claim = |template: ClaimView<'_>| {
            let mut labels = texts(template.0, "/metadata/labels");
            labels.extend(texts(self.0, "/spec/selector/matchLabels"));
            let name = self.claim_of(template.name(), ordinal);
            let metadata = json!({"name": name, "labels": labels, "annotations": texts(template.0, "/metadata/annotations")});
            json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": template.0.get("spec")})
        };
        self.claim_templates().map(claim).collect()
    }

    /// The fields of `spec` in which another version differs, although Kubernetes lets nobody change them.
    pub fn fixed_fields_changed_in(self, other: SetView<'_>) -> Vec<&'static str> {
        let both = fixed_fields(self).into_iter().zip(fixed_fields(other));
        both.filter(|(own, other)| own != other).map(|((field, _), _)| field).collect()
    }
}

/// The values leave out what the API server adds by default.
fn fixed_fields(set: SetView<'_>) -> [(&'static str, Value); 4] {
    let claim = |claim: ClaimView<'_>| {
        let metadata = ["/metadata/labels", "/metadata/annotations"].map(|path| texts(claim.0, path));
        let others = ["/spec/accessModes", "/spec/selector", "/spec/dataSource"].map(|path| claim.0.pointer(path));
        json!([claim.name(), claim.class(), claim.requested_bytes(), metadata, others])
    };
    [
        ("selector", json!([texts(set.0, "/spec/selector/matchLabels"), list(set.0, "/spec/selector/matchExpressions")])),
        ("serviceName", json!(set.service())),
        ("podManagementPolicy", json!(StatefulSet::of(set.0).ordered)),
        ("volumeClaimTemplates", set.claim_templates().map(claim).collect()),
    ]
}
