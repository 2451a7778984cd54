//! The request: an `AdmissionReview` of `admission.k8s.io/v1`, read without copying the object.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Deserializer};

use super::json::{Document, Json, JsonError};
use super::object::Object;
use super::shape::{self, Shape, ShapeError, optional, required};
use super::stateful_set::StatefulSet;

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
    /// The parsed body.
    document: Document<'a>,
}

/// The user who sent the request, with everything that an authorizer may need.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Author {
    /// The user's name.
    pub user: String,
    /// Distinguishes users of the same name.
    pub uid: Option<String>,
    /// The user's groups.
    pub groups: Vec<String>,
    /// Further attributes from the authenticator.
    pub extra: BTreeMap<String, Vec<String>>,
}

/// The resource, in the API version that the webhook's rules name. With `matchPolicy: Equivalent` the user may have used another
/// version; then the API server has converted the objects, so `requestKind` and `requestResource` are not read.
#[derive(Debug, Default)]
pub struct Resource<'a> {
    /// API group; empty for the core group.
    pub group: Cow<'a, str>,
    /// Plural name, in lower case.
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
    /// Not JSON.
    #[error("the body is not an AdmissionReview: {0}")]
    Json(#[from] JsonError),
    /// JSON of another structure.
    #[error("the body is not an AdmissionReview: {0}")]
    Shape(#[from] ShapeError),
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

const REVIEW: Shape =
    Shape::Object(&[required("apiVersion", Shape::Text), required("kind", Shape::Text), optional("request", REQUEST)]);
const REQUEST: Shape = Shape::Object(&[
    optional("uid", Shape::Text),
    required(
        "kind",
        Shape::Object(&[required("group", Shape::Text), required("version", Shape::Text), required("kind", Shape::Text)]),
    ),
    optional("resource", Shape::Object(&[optional("group", Shape::Text), optional("resource", Shape::Text)])),
    optional("subResource", Shape::Text),
    required("operation", Shape::Text),
    optional("namespace", Shape::Text),
    optional("name", Shape::Text),
    optional("userInfo", Shape::Object(&[optional("username", Shape::Text), optional("uid", Shape::Text)])),
    optional("dryRun", Shape::Bool),
    optional("object", Shape::Any),
    optional("oldObject", Shape::Any),
    optional("options", Shape::Any),
]);

impl<'a> Review<'a> {
    /// Parses the body of a webhook call.
    ///
    /// # Errors
    /// If it is not a review of `admission.k8s.io/v1` with a uid.
    pub fn parse(body: &'a str) -> Result<Self, ReviewError> {
        let document = Document::read(body)?;
        let review = document.root();
        shape::check(review, &REVIEW)?;
        let text = |of: Option<Json<'_>>, member: &str| of.and_then(|of| document.content(of.get(member)?)).unwrap_or_default();
        let (version, kind) = (text(Some(review), "apiVersion"), text(Some(review), "kind"));
        if kind != "AdmissionReview" || version != "admission.k8s.io/v1" {
            return Err(ReviewError::Version(version.into_owned(), kind.into_owned()));
        }
        let request = review.get("request").ok_or(ReviewError::NoRequest)?;
        let of_request = |member: &str| text(Some(request), member);
        let uid = of_request("uid");
        if uid.is_empty() {
            return Err(ReviewError::NoUid);
        }
        let [group, version, kind] = ["group", "version", "kind"].map(|member| text(request.get("kind"), member));
        let [resource_group, plural] = ["group", "resource"].map(|member| text(request.get("resource"), member));
        let subresource = Some(of_request("subResource")).filter(|s| !s.is_empty());
        // The options of an eviction are in the object.
        let eviction = request.get("object").filter(|_| subresource.as_deref() == Some("eviction"));
        let dry_eviction = eviction.and_then(|eviction| eviction.get("deleteOptions")?.get("dryRun")?.items().next());
        Ok(Self {
            uid,
            kind: if group.is_empty() { format!("{version}/{kind}") } else { format!("{group}/{version}/{kind}") },
            resource: Resource { group: resource_group, plural },
            subresource,
            verb: Verb::read(&of_request("operation"))?,
            namespace: of_request("namespace"),
            name: of_request("name"),
            user: text(request.get("userInfo"), "username"),
            dry_run: dry_eviction.is_some() || request.get("dryRun").is_some_and(|dry| dry.text() == "true"),
            document,
        })
    }

    /// A member of the request; `None` if it is absent or `null`.
    pub(super) fn request(&self, member: &str) -> Option<Json<'_>> {
        self.document.root().get("request")?.get(member)
    }

    /// The user, parsed only on demand because most decisions need at most the name.
    ///
    /// # Errors
    /// If the groups or other attributes do not have the types that API servers send.
    pub fn author(&self) -> Result<Author, serde_json::Error> {
        let user = self.request("userInfo");
        let of_user = |member: &str| user.and_then(|user| user.get(member)).map(Json::text);
        Ok(Author {
            user: self.user.clone().into_owned(),
            uid: of_user("uid").map(serde_json::from_str).transpose()?,
            groups: of_user("groups").map(serde_json::from_str).transpose()?.unwrap_or_default(),
            extra: of_user("extra").map(serde_json::from_str).transpose()?.unwrap_or_default(),
        })
    }

    /// A member of the request, parsed as a whole.
    ///
    /// # Errors
    /// If a field has another type than in `T`.
    pub(super) fn parsed<T: DeserializeOwned>(&self, member: &str) -> Result<Option<T>, serde_json::Error> {
        self.request(member).map(|json| serde_json::from_str(json.text())).transpose()
    }

    /// The new object.
    ///
    /// # Errors
    /// If a field that is read has the wrong type.
    pub(super) fn object(&self) -> Result<Option<Object<'_>>, ShapeError> {
        self.request("object").map(Object::read).transpose()
    }

    /// The stored object.
    ///
    /// # Errors
    /// As for [`Self::object`].
    pub(super) fn old_object(&self) -> Result<Option<Object<'_>>, ShapeError> {
        self.request("oldObject").map(Object::read).transpose()
    }

    /// The new StatefulSet.
    ///
    /// # Errors
    /// If a field that is read has the wrong type.
    pub(super) fn set(&self) -> Result<Option<StatefulSet<'_>>, ShapeError> {
        self.request("object").map(StatefulSet::read).transpose()
    }

    /// The stored StatefulSet.
    ///
    /// # Errors
    /// As for [`Self::set`].
    pub(super) fn old_set(&self) -> Result<Option<StatefulSet<'_>>, ShapeError> {
        self.request("oldObject").map(StatefulSet::read).transpose()
    }

    /// Whether a deletion keeps the object's dependents. `orphanDependents` is the deprecated form. Unreadable options exempt nothing.
    pub(super) fn orphans(&self) -> bool {
        let option = |name: &str| self.request("options").and_then(|options| options.get(name));
        option("propagationPolicy").is_some_and(|policy| policy.is("Orphan"))
            || option("orphanDependents").is_some_and(|orphans| orphans.text() == "true")
    }

    /// Whether the stored object is being deleted. The new object is not consulted: users could set the field there to bypass the
    /// guards, because the API server clears it only afterwards.
    pub(super) fn is_terminating(&self) -> bool {
        self.old_object().is_ok_and(|old| old.is_some_and(Object::is_terminating))
    }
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
