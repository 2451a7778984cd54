//! A StatefulSet in a request, read in place, and what its fields say about who has written them.

use std::borrow::Cow;
use std::ops::Deref;

use guardian_objects::names;
use guardian_policy::Labels;
use serde_json::Value;

use super::facts::StoredObject;
use super::json::Json;
use super::object::{METADATA, Object};
use super::shape::{Shape, ShapeError, optional};

/// A StatefulSet, or its Scale, which has the same fields.
#[derive(Clone, Copy, Debug)]
pub(super) struct StatefulSet<'r>(Object<'r>);

const SET: Shape = Shape::Object(&[
    METADATA,
    optional(
        "spec",
        Shape::Object(&[
            optional("template", Shape::Any),
            optional("serviceName", Shape::Text),
            optional("selector", Shape::Any),
            optional("replicas", Shape::Integer),
        ]),
    ),
]);

impl<'r> Deref for StatefulSet<'r> {
    type Target = Object<'r>;

    fn deref(&self) -> &Object<'r> {
        &self.0
    }
}

impl<'r> StatefulSet<'r> {
    pub(super) fn read(json: Json<'r>) -> Result<Self, ShapeError> {
        Object::of_shape(json, &SET).map(Self)
    }

    fn spec(self, field: &str) -> Option<Json<'r>> {
        self.at(&["spec", field])
    }

    /// The pod template, as the API server sent it.
    pub(super) fn template(self) -> Option<Json<'r>> {
        self.spec("template")
    }

    /// The labels of its pods, even if the rest of the template is invalid.
    pub(super) fn pod_labels(self) -> Option<Json<'r>> {
        self.template()?.get("metadata")?.get("labels")
    }

    /// The annotations of its pods.
    pub(super) fn pod_annotations(self) -> Option<Json<'r>> {
        self.template()?.get("metadata")?.get("annotations")
    }

    /// Name of the Service that gives the pods their DNS names; empty if there is none.
    pub(super) fn service(self) -> Cow<'r, str> {
        self.spec("serviceName").and_then(Json::as_str).unwrap_or_default()
    }

    /// The selector for its pods.
    pub(super) fn selector(self) -> Option<Json<'r>> {
        self.spec("selector")
    }

    /// `spec.replicas`; the API server defaults it to 1.
    pub(super) fn replicas(self) -> i64 {
        self.stated_replicas().unwrap_or(1)
    }

    /// The same of a Scale, which omits the field if it is 0.
    pub(super) fn scale(self) -> i64 {
        self.stated_replicas().unwrap_or_default()
    }

    fn stated_replicas(self) -> Option<i64> {
        self.spec("replicas")?.text().parse().ok()
    }

    /// Whether a rolling update lacks its partition, which the API server defaults only together with the type.
    pub(super) fn lacks_partition(self) -> bool {
        let strategy = self.spec("updateStrategy");
        let is_rolling = |strategy: Json<'_>| strategy.get("type").is_some_and(|kind| kind.is("RollingUpdate"));
        strategy.is_some_and(|strategy| is_rolling(strategy) && strategy.get("rollingUpdate").is_none_or(Json::is_null))
    }

    /// Whether Kubernetes replaces no pod by itself.
    pub(super) fn is_updated_on_delete(self) -> bool {
        self.spec("updateStrategy").and_then(|strategy| strategy.get("type")).is_some_and(|kind| kind.is("OnDelete"))
    }

    /// Whether Kubernetes deletes all pods before it creates one with a new template.
    pub(super) fn is_recreated(self) -> bool {
        self.spec("updateStrategy").and_then(|strategy| strategy.get("type")).is_some_and(|kind| kind.is("Recreate"))
    }

    /// Whether there is a partition although the type of the update strategy allows none.
    pub(super) fn has_idle_partition(self) -> bool {
        (self.is_updated_on_delete() || self.is_recreated()) && self.at(&["spec", "updateStrategy", "rollingUpdate"]).is_some()
    }

    /// `spec.ordinals.start`.
    pub(super) fn first_ordinal(self) -> i64 {
        self.at(&["spec", "ordinals", "start"]).and_then(|start| start.text().parse().ok()).unwrap_or_default()
    }

    /// `status.readyReplicas`, which is omitted if it is 0.
    pub(super) fn ready_replicas(self) -> i64 {
        self.at(&["status", "readyReplicas"]).and_then(|ready| ready.text().parse().ok()).unwrap_or_default()
    }

    /// `status.currentRevision`: the last one with which all pods have been ready, or else the first one.
    pub(super) fn current_revision(self) -> Option<Cow<'r, str>> {
        self.at(&["status", "currentRevision"])?.as_str()
    }

    /// The revision before an unfinished update, if pods still have it.
    pub(super) fn revision_left_behind(self) -> Option<Cow<'r, str>> {
        let has_pods = self.at(&["status", "currentReplicas"]).is_some_and(|number| number.text() != "0");
        let latest = self.at(&["status", "updateRevision"]).and_then(Json::as_str);
        self.current_revision().filter(|current| has_pods && Some(current) != latest.as_ref())
    }

    /// Whether the template has changed, and not all pods are ready with it yet.
    pub(super) fn is_rolling_out(self) -> bool {
        let number = |field| self.at(&["status", field]).and_then(|number| number.text().parse().ok()).unwrap_or_default();
        let is_unseen = self.generation().is_some_and(|generation| number("observedGeneration") < generation);
        let has_other = self.current_revision() != self.at(&["status", "updateRevision"]).and_then(Json::as_str);
        // With `OnDelete`, Kubernetes may never change `currentRevision`.
        let is_done = self.replicas() > 0 && self.ready_replicas().min(number("updatedReplicas")) >= self.replicas();
        is_unseen || has_other && !is_done
    }

    /// What the guards need to know.
    pub(super) fn known(self) -> StoredObject {
        let texts = |map: Option<Json<'_>>| {
            let members = map.into_iter().flat_map(Json::members);
            members.filter_map(|(key, value)| Some((key.as_str()?.into_owned(), value.as_str()?.into_owned()))).collect()
        };
        let (labels, annotations) = (texts(self.labels()), texts(self.annotations()));
        let is_in_place = self.annotations().value_of(names::IN_PLACE).is_some();
        let guarded = is_in_place || self.pod_annotations().value_of(names::INJECTED).is_some();
        let containers = self.at(&["spec", "template", "spec", "containers"]).filter(|_| !guarded);
        StoredObject {
            labels,
            annotations,
            generation: self.generation(),
            terminating: self.is_terminating(),
            guarded,
            unguarded_containers: containers.map(|containers| containers.text().to_owned()),
            ..StoredObject::default()
        }
    }

    /// Whether the request changes no field that cannot be changed.
    pub(super) fn keeps_fixed_fields(self, old: StatefulSet<'_>) -> bool {
        let fixed = ["selector", "serviceName", "podManagementPolicy", "volumeClaimTemplates"];
        fixed.iter().all(|field| self.spec(field).map(Json::text) == old.spec(field).map(Json::text))
    }

    /// Whether the request applies a changed manifest with this number of replicas (`kubectl apply`). Updates of other fields contain the present
    /// number too, and say nothing about it.
    #[expect(clippy::disallowed_methods, reason = "it is part of the webhook's parser")]
    pub(super) fn applies_replicas(self, old: StatefulSet<'_>, replicas: i64) -> bool {
        let (before, now) = (old.annotations(), self.annotations());
        let manifest = now.value_of(LAST_APPLIED).filter(|now| before.value_of(LAST_APPLIED).as_ref() != Some(now));
        let manifest = manifest.and_then(|json| serde_json::from_str::<Value>(&json).ok());
        manifest.is_some_and(|manifest| manifest.pointer("/spec/replicas").and_then(Value::as_i64) == Some(replicas))
    }

    /// The same for a server-side apply, which may change nothing at all. Webhooks see it as an update by a manager that applies the field.
    pub(super) fn is_applied_with_replicas(self, options: Option<Json<'_>>) -> bool {
        let Some(manager) = options.and_then(|options| options.get("fieldManager")?.as_str()) else { return false };
        let is = |managed: Json<'_>, field: &str, value: &str| managed.get(field).is_some_and(|found| found.is(value));
        self.managed_fields().any(|managed| {
            let replicas = managed.get("fieldsV1").and_then(|fields| fields.get("f:spec")?.get("f:replicas"));
            is(managed, "operation", "Apply") && is(managed, "manager", &manager) && replicas.is_some()
        })
    }

    /// Whether the applied manifest contains this field of the pods' `spec`. The value alone does not tell, because the API server fills in defaults
    /// before it calls webhooks.
    pub(super) fn states(self, field: &str) -> bool {
        let has_it = |pods: &Value| pods.get(field).is_some();
        self.is_applied_with(has_it, &[&format!("f:{field}")])
    }

    /// The same for the period of a container's startup probe.
    #[expect(clippy::disallowed_methods, reason = "it is part of the webhook's parser")]
    pub(super) fn states_period(self, container: &str) -> bool {
        let is_it = |own: &&Value| own.get("name").and_then(Value::as_str) == Some(container);
        let has_it = |pods: &Value| {
            let mut all = pods.get("containers").and_then(Value::as_array).into_iter().flatten().filter(is_it);
            all.any(|own| own.pointer("/startupProbe/periodSeconds").is_some())
        };
        let key = format!(r#"k:{{"name":"{container}"}}"#);
        self.is_applied_with(has_it, &["f:containers", &key, "f:startupProbe", "f:periodSeconds"])
    }

    /// `kubectl apply` keeps the manifest in an annotation; server-side apply keeps the names of its fields.
    #[expect(clippy::disallowed_methods, reason = "it is part of the webhook's parser")]
    fn is_applied_with(self, has_it: impl Fn(&Value) -> bool, fields: &[&str]) -> bool {
        let manifest = self.annotations().value_of(LAST_APPLIED).and_then(|json| serde_json::from_str::<Value>(&json).ok());
        if manifest.is_some_and(|manifest| manifest.pointer("/spec/template/spec").is_some_and(has_it)) {
            return true;
        }
        let path = ["f:spec", "f:template", "f:spec"].iter().chain(fields);
        self.managed_fields().any(|managed| {
            let is_applied = managed.get("operation").is_some_and(|operation| operation.is("Apply"));
            let fields = managed.get("fieldsV1").filter(|_| is_applied);
            fields.and_then(|fields| path.clone().try_fold(fields, |at, key| at.get(key))).is_some()
        })
    }
}

/// Annotation in which `kubectl apply` keeps the applied manifest.
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";
