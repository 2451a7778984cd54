//! An object in a request, read in place.

use std::borrow::Cow;

use guardian_objects::gitops::GitOps;
use guardian_policy::Labels;

use super::json::Json;
use super::shape::{self, Field, Shape, ShapeError, TEXTS, optional};

/// What is read of the metadata of every object.
pub(super) const METADATA: Field = optional(
    "metadata",
    Shape::Object(&[optional("name", Shape::Text), optional("labels", TEXTS), optional("annotations", TEXTS)]),
);

/// An object of any kind.
#[derive(Clone, Copy, Debug)]
pub(super) struct Object<'r>(Json<'r>);

/// Labels or annotations.
impl Labels for Json<'_> {
    fn value_of(&self, key: &str) -> Option<Cow<'_, str>> {
        self.get(key)?.as_str()
    }
}

impl<'r> Object<'r> {
    /// # Errors
    /// If a field that is read has the wrong type.
    pub(super) fn read(json: Json<'r>) -> Result<Self, ShapeError> {
        const OBJECT: Shape = Shape::Object(&[METADATA]);
        Self::of_shape(json, &OBJECT)
    }

    /// The same for an object of which more is read.
    pub(super) fn of_shape(json: Json<'r>, shape: &Shape) -> Result<Self, ShapeError> {
        shape::check(json, shape)?;
        Ok(Self(json))
    }

    /// The value at this path; `null` counts as absent.
    pub(super) fn at(self, path: &[&str]) -> Option<Json<'r>> {
        path.iter().try_fold(self.0, |at, key| at.get(key))
    }

    fn metadata(self, field: &str) -> Option<Json<'r>> {
        self.0.get("metadata")?.get(field)
    }

    pub(super) fn name(self) -> Cow<'r, str> {
        self.metadata("name").and_then(Json::as_str).unwrap_or_default()
    }

    pub(super) fn uid(self) -> Cow<'r, str> {
        self.metadata("uid").and_then(Json::as_str).unwrap_or_default()
    }

    pub(super) fn generation(self) -> Option<i64> {
        self.metadata("generation")?.text().parse().ok()
    }

    pub(super) fn labels(self) -> Option<Json<'r>> {
        self.metadata("labels")
    }

    pub(super) fn annotations(self) -> Option<Json<'r>> {
        self.metadata("annotations")
    }

    /// Whether it is being deleted.
    pub(super) fn is_terminating(self) -> bool {
        self.metadata("deletionTimestamp").is_some()
    }

    /// The GitOps tool that manages it. This parses all of its metadata.
    pub(super) fn gitops(self) -> Option<GitOps> {
        let metadata: serde_json::Value = serde_json::from_str(self.0.get("metadata")?.text()).ok()?;
        GitOps::of(&guardian_objects::Object::from_json(serde_json::json!({"metadata": metadata})))
    }

    /// Who has written which fields.
    pub(super) fn managed_fields(self) -> impl Iterator<Item = Json<'r>> {
        self.metadata("managedFields").into_iter().flat_map(Json::items)
    }
}
