//! The request: an `AdmissionReview` of `admission.k8s.io/v1`.

use std::borrow::Cow;
use std::collections::BTreeMap;

use guardian_objects::{Object, StatefulSet};
use serde::de::IgnoredAny;
use serde::{Deserialize, Deserializer};
use serde_json::Value;
use serde_json::value::RawValue;

use super::lazy_object::{LazyObject, MAX_TREE};
use super::shape::{self, Shape, ShapeError};

/// An admission request. Borrows from the body.
#[derive(Debug)]
pub struct Review<'a> {
    /// Identifies the request; the response repeats it.
    pub uid: Cow<'a, str>,
    /// `group/version/Kind`, without the group for the core group.
    pub kind: String,
    /// Group and plural name. They distinguish the scale of a StatefulSet from that of a Deployment.
    pub resource: Resource<'a>,
    /// `scale`, `status` and so on.
    pub subresource: Option<Cow<'a, str>>,
    /// The operation.
    pub verb: Verb,
    /// Namespace of the object.
    pub namespace: Cow<'a, str>,
    /// Name of the object; empty if the API server generates it.
    pub name: Cow<'a, str>,
    /// Name of the user. [`Review::author`] has the rest.
    pub user: Cow<'a, str>,
    /// Whether this is a dry run: nothing is stored.
    pub dry_run: bool,
    user_info: Option<&'a RawValue>,
    pub(super) options: Options,
    object: Option<LazyObject<'a>>,
    old_object: Option<LazyObject<'a>>,
}

/// The user who sent the request, with everything that an authorizer may need.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct Author {
    /// The user's name.
    #[serde(rename = "username", deserialize_with = "or_default")]
    pub user: String,
    /// Distinguishes users of the same name.
    pub uid: Option<String>,
    /// The user's groups.
    #[serde(deserialize_with = "or_default")]
    pub groups: Vec<String>,
    /// Further attributes from the authenticator.
    #[serde(deserialize_with = "or_default")]
    pub extra: BTreeMap<String, Vec<String>>,
}

/// The resource, in the API version that the webhook's rules name. With `matchPolicy: Equivalent` the user may have used another
/// version; then the API server has converted the objects, so `requestKind` and `requestResource` are not read.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Resource<'a> {
    /// API group; empty for the core group.
    #[serde(borrow)]
    pub group: Cow<'a, str>,
    /// Plural name, in lower case.
    #[serde(borrow, rename = "resource")]
    pub plural: Cow<'a, str>,
}

/// The operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum Verb {
    /// An object is created.
    Create,
    /// An object is changed.
    Update,
    /// An object is deleted.
    Delete,
    /// A connection, such as `exec`.
    Connect,
}

/// Why a body is not a valid review.
#[derive(Debug, thiserror::Error)]
pub enum ReviewError {
    /// It is no JSON, or has another structure.
    #[error("the body is not an AdmissionReview: {0}")]
    Json(#[from] serde_json::Error),
    /// Another kind or API version.
    #[error("{0}/{1} is not supported: send an AdmissionReview of admission.k8s.io/v1")]
    Version(String, String),
    /// A review without a request.
    #[error("the AdmissionReview has no request")]
    NoRequest,
    /// A request without a uid, to which no response can refer.
    #[error("the request has no uid")]
    NoUid,
    /// An unknown operation, for example of a newer Kubernetes.
    #[error("unknown operation {0}")]
    Verb(String),
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Body<'a> {
    api_version: String,
    kind: String,
    #[serde(borrow)]
    request: Option<Request<'a>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Request<'a> {
    uid: Option<Cow<'a, str>>,
    kind: GroupVersionKind,
    #[serde(borrow)]
    resource: Option<Resource<'a>>,
    sub_resource: Option<Cow<'a, str>>,
    operation: String,
    namespace: Option<Cow<'a, str>>,
    name: Option<Cow<'a, str>>,
    #[serde(borrow)]
    user_info: Option<&'a RawValue>,
    dry_run: Option<bool>,
    #[serde(borrow)]
    object: Option<&'a RawValue>,
    #[serde(borrow)]
    old_object: Option<&'a RawValue>,
    #[serde(borrow)]
    options: Option<&'a RawValue>,
}

#[derive(Deserialize)]
struct GroupVersionKind {
    group: String,
    version: String,
    kind: String,
}

#[derive(Deserialize)]
struct UserName<'a> {
    username: Option<Cow<'a, str>>,
}

/// The options of a request that admission reads.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Options {
    pub(super) field_manager: Option<String>,
    propagation_policy: Option<String>,
    orphan_dependents: Option<bool>,
}

impl<'a> Review<'a> {
    /// Parses the body of a webhook call.
    ///
    /// # Errors
    /// If it is not a review of `admission.k8s.io/v1` with a uid.
    pub fn parse(body: &'a str) -> Result<Self, ReviewError> {
        let Body { api_version, kind, request } = serde_json::from_str(body)?;
        if kind != "AdmissionReview" || api_version != "admission.k8s.io/v1" {
            return Err(ReviewError::Version(api_version, kind));
        }
        let request = request.ok_or(ReviewError::NoRequest)?;
        let GroupVersionKind { group, version, kind } = request.kind;
        let user: Option<UserName<'_>> = request.user_info.map(|user| serde_json::from_str(user.get())).transpose()?;
        let mut review = Self {
            uid: request.uid.filter(|uid| !uid.is_empty()).ok_or(ReviewError::NoUid)?,
            kind: if group.is_empty() { format!("{version}/{kind}") } else { format!("{group}/{version}/{kind}") },
            resource: request.resource.unwrap_or_default(),
            subresource: request.sub_resource.filter(|subresource| !subresource.is_empty()),
            verb: Verb::read(&request.operation)?,
            namespace: request.namespace.unwrap_or_default(),
            name: request.name.unwrap_or_default(),
            user: user.and_then(|user| user.username).unwrap_or_default(),
            dry_run: request.dry_run.unwrap_or_default(),
            user_info: request.user_info,
            // Options that cannot be read exempt nothing.
            options: request.options.and_then(|options| serde_json::from_str(options.get()).ok()).unwrap_or_default(),
            object: request.object.map(LazyObject::new),
            old_object: request.old_object.map(LazyObject::new),
        };
        review.dry_run |= review.is_dry_eviction();
        Ok(review)
    }

    /// The options of an eviction are in its object.
    fn is_dry_eviction(&self) -> bool {
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct Eviction {
            delete_options: DeleteOptions,
        }
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct DeleteOptions {
            dry_run: Vec<IgnoredAny>,
        }
        let object = self.object.as_ref().filter(|_| self.subresource.as_deref() == Some("eviction"));
        let eviction = object.and_then(|object| serde_json::from_str::<Eviction>(object.text).ok());
        eviction.is_some_and(|eviction| !eviction.delete_options.dry_run.is_empty())
    }

    /// The most memory that its objects take when they are parsed, in bytes.
    #[must_use]
    pub fn tree_size(&self) -> usize {
        self.object.iter().chain(&self.old_object).map(|object| object.tree_size.min(MAX_TREE)).sum()
    }

    /// The user, parsed only on demand because most decisions need at most the name.
    ///
    /// # Errors
    /// If the groups or other attributes do not have the types that API servers send.
    pub fn author(&self) -> Result<Author, serde_json::Error> {
        self.user_info.map_or_else(|| Ok(Author::default()), |user| serde_json::from_str(user.get()))
    }

    /// The new ConfigMap. It is read without a tree.
    pub(super) fn config_map(&self) -> Result<Option<ConfigMap>, serde_json::Error> {
        self.object.as_ref().map(|object| serde_json::from_str(object.text)).transpose()
    }

    pub(super) fn old_config_map(&self) -> Result<Option<ConfigMap>, serde_json::Error> {
        self.old_object.as_ref().map(|object| serde_json::from_str(object.text)).transpose()
    }

    /// The new object. It fails if that is too large, or if a field that is read has the wrong type.
    pub(super) fn object(&self) -> Result<Option<&Object>, ShapeError> {
        Ok(checked(self.object.as_ref(), &shape::OBJECT)?.map(Object::from_json_ref))
    }

    /// The stored object.
    pub(super) fn old_object(&self) -> Result<Option<&Object>, ShapeError> {
        Ok(checked(self.old_object.as_ref(), &shape::OBJECT)?.map(Object::from_json_ref))
    }

    /// The new StatefulSet, or its Scale.
    pub(super) fn set(&self) -> Result<Option<&StatefulSet>, ShapeError> {
        Ok(checked(self.object.as_ref(), &shape::SET)?.map(StatefulSet::from_json_ref))
    }

    /// The stored StatefulSet, or its Scale.
    pub(super) fn old_set(&self) -> Result<Option<&StatefulSet>, ShapeError> {
        Ok(checked(self.old_object.as_ref(), &shape::SET)?.map(StatefulSet::from_json_ref))
    }

    /// The stored and the new object of an update.
    pub(super) fn both_objects(&self) -> Option<(&Value, &Value)> {
        Some((self.old_object.as_ref()?.tree().ok()?, self.object.as_ref()?.tree().ok()?))
    }

    /// Whether a deletion keeps the object's dependents. `orphanDependents` is the deprecated form.
    pub(super) fn orphans(&self) -> bool {
        self.options.propagation_policy.as_deref() == Some("Orphan") || self.options.orphan_dependents == Some(true)
    }

    /// Whether the stored object is being deleted. The new object is not consulted: users could set the field there to bypass the
    /// guards, because the API server clears it only afterwards.
    pub(super) fn is_terminating(&self) -> bool {
        self.old_object().is_ok_and(|old| old.is_some_and(Object::is_deleted))
    }
}

fn checked<'o>(object: Option<&'o LazyObject<'_>>, shape: &Shape) -> Result<Option<&'o Value>, ShapeError> {
    let Some(object) = object else { return Ok(None) };
    let tree = object.tree()?;
    shape.check(tree).map(|()| Some(tree))
}

impl Verb {
    fn read(operation: &str) -> Result<Self, ReviewError> {
        Ok(match operation {
            "CREATE" => Self::Create,
            "UPDATE" => Self::Update,
            "DELETE" => Self::Delete,
            "CONNECT" => Self::Connect,
            other => return Err(ReviewError::Verb(other.to_owned())),
        })
    }
}

/// The fields of a ConfigMap that admission reads.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ConfigMap {
    #[serde(default, deserialize_with = "or_default")]
    pub(super) metadata: Metadata,
    #[serde(default, deserialize_with = "or_default")]
    pub(super) data: BTreeMap<String, String>,
    #[serde(default, deserialize_with = "or_default")]
    pub(super) binary_data: BTreeMap<String, IgnoredAny>,
}

/// The fields of its metadata that admission reads.
#[derive(Debug, Default, Deserialize)]
pub(super) struct Metadata {
    #[serde(default, deserialize_with = "or_default")]
    pub(super) name: String,
    #[serde(default, deserialize_with = "or_default")]
    pub(super) labels: BTreeMap<String, String>,
    #[serde(default, deserialize_with = "or_default")]
    pub(super) annotations: BTreeMap<String, String>,
}

/// `null` counts as absent, as for the API server.
fn or_default<'de, D: Deserializer<'de>, T: Default + Deserialize<'de>>(deserializer: D) -> Result<T, D::Error> {
    Ok(Option::deserialize(deserializer)?.unwrap_or_default())
}
