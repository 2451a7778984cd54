//! The record of what was written into a template: an annotation of the template itself, so `kubectl rollout undo` restores both together.

use crate::json::Lookup as _;
use crate::json::NULL;
use std::borrow::Cow;
use std::collections::BTreeMap;

use guardian_objects::names;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::editor::PatchBuilder;
use super::shape;
use super::template::{container, is_named, is_our_handler, is_our_init, is_our_probe, items, list, owns_volume};

/// A field of the pod's `spec`, and the API server's default for it.
pub(super) const GRACE: &str = "terminationGracePeriodSeconds";
pub(super) const DEFAULT_GRACE: u64 = 30;

/// What was written into a template; stored in its annotation [`names::INJECTED`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct InjectionRecord {
    /// Name of the policy.
    pub policy: String,
    /// Its revision at that time.
    pub revision: String,
    /// The init containers that were written, each with a digest of its content. The record is needed to know which ones belong
    /// there, and to see that nothing has to be rewritten even if another webhook has changed them since, for example their images.
    #[serde(default)]
    pub(super) parts: BTreeMap<String, String>,
    /// Fields that users may set too: their previous values, and what was written. `null` means that the field was absent.
    #[serde(default)]
    pub(super) scalars: Scalars,
    /// The value of [`names::ALLOW_DATA_CHANGE`] that this template or an earlier one has used up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub allowed: Option<String>,
    /// Whether the label [`names::SERVING`] was written.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) serving: bool,
}

pub(super) type Scalars = BTreeMap<ScalarPath, Scalar>;

/// A field that users may set too.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Scalar {
    /// The previous value; `null` if there was none.
    pub(super) was: Value,
    /// What was written.
    pub(super) wrote: Value,
}

/// The path of such a field in the template. As text: `spec/priorityClassName`, `metadata/annotations/KEY`, or for the container `NAME`, wherever it
/// is in the list, `spec/containers/NAME/lifecycle/preStop` and `spec/containers/NAME/startupProbe`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(super) enum ScalarPath {
    /// An annotation of the pods.
    Annotation(Cow<'static, str>),
    /// A field of the pod's `spec`.
    Spec(Cow<'static, str>),
    /// `lifecycle.preStop` of the container with this name.
    PreStop(String),
    /// `startupProbe` of the container with this name.
    StartupProbe(String),
}

/// Name of the policy that was written into a template.
pub(super) fn policy(template: &Value) -> Option<String> {
    shape::TEMPLATE.check(template).ok()?;
    record(template).map(|record| record.policy)
}

/// The record in a template; `None` if there is none or it cannot be read.
pub(super) fn record(template: &Value) -> Option<InjectionRecord> {
    serde_json::from_str(text(template)?).ok()
}

/// The text of the record in a template.
pub(super) fn text(template: &Value) -> Option<&str> {
    template.at(&["metadata", "annotations", names::INJECTED])?.as_str()
}

/// Whether the template contains exactly what `record` says was written.
pub(super) fn complete(template: &Value, record: &InjectionRecord) -> bool {
    // The order matters: the hook needs the runner that the container before it installs, or the pod could never start.
    let ours = items(template, "initContainers").filter(|c| is_our_init(c)).filter_map(|c| c.get("name")?.as_str());
    let recorded = names::INIT_CONTAINERS.into_iter().filter(|name| record.parts.contains_key(*name));
    let parts = recorded.clone().count() == record.parts.len() && ours.eq(recorded);
    let volume = owns_volume(template) && items(template, "volumes").any(|v| is_named(v, names::VOLUME));
    let mounted = items(template, "containers").all(|c| list(c, "volumeMounts").any(|m| is_named(m, names::VOLUME)));
    let label = template.at(&["metadata", "labels", names::GUARDED]).and_then(Value::as_str).is_some_and(|value| value == "true");
    let serving = template.at(&["metadata", "labels", names::SERVING]).is_some() == record.serving;
    let scalars = record.scalars.iter().all(|(path, s)| path.find(template).unwrap_or(NULL) == &s.wrote);
    let recorded = |is_ours: fn(&Value) -> bool, path: fn(String) -> ScalarPath| {
        items(template, "containers").filter(|c| is_ours(c)).all(|c| {
            let name = c.get("name").and_then(Value::as_str).unwrap_or_default();
            record.scalars.contains_key(&path(name.to_owned()))
        })
    };
    let handlers = recorded(is_our_handler, ScalarPath::PreStop) && recorded(is_our_probe, ScalarPath::StartupProbe);
    // `kubectl set image '*=IMAGE'` means the init containers too, and the application's image has no runner to install.
    let image = |container: &Value| container.get("image").and_then(Value::as_str).map(str::to_owned);
    let runner = items(template, "initContainers").find(|c| is_named(c, names::INIT)).and_then(image);
    let installs = runner.is_none() || items(template, "containers").all(|c| image(c) != runner);
    parts && volume && mounted && label && serving && scalars && handlers && installs
}

impl InjectionRecord {
    /// The same with the previous values as the API server stores them. `None` if they are: only `guardian inject` records them as a manifest has them.
    pub(super) fn with_defaults(&self) -> Option<Self> {
        let mut record = self.clone();
        for (path, scalar) in &mut record.scalars {
            scalar.was = path.with_defaults(scalar.was.clone());
        }
        (record != *self).then_some(record)
    }

    /// The value of its annotation.
    pub(super) fn annotation(&self) -> Value {
        Value::String(serde_json::to_string(self).unwrap_or_default())
    }
}

impl ScalarPath {
    /// A value of this field with the API server's defaults.
    #[expect(clippy::disallowed_methods, reason = "it is part of the webhook's rewriting")]
    pub(super) fn with_defaults(&self, mut value: Value) -> Value {
        if value.is_null() && *self == Self::Spec(GRACE.into()) {
            return json!(DEFAULT_GRACE);
        }
        let mut fill = |pointer: &str, defaults: Value| {
            let (Some(Value::Object(fields)), Value::Object(defaults)) = (value.pointer_mut(pointer), defaults) else { return };
            for (name, default) in defaults {
                fields.entry(name).or_insert(default);
            }
        };
        if matches!(self, Self::PreStop(_) | Self::StartupProbe(_)) {
            fill("/httpGet", json!({"path": "/", "scheme": "HTTP"}));
        }
        if matches!(self, Self::StartupProbe(_)) {
            fill("/grpc", json!({"service": ""}));
            fill("", json!({"failureThreshold": 3, "periodSeconds": 10, "successThreshold": 1, "timeoutSeconds": 1}));
        }
        value
    }

    /// The value in the template.
    pub(super) fn find<'a>(&self, template: &'a Value) -> Option<&'a Value> {
        match self {
            Self::Annotation(key) => template.at(&["metadata", "annotations", key]),
            Self::Spec(field) => template.at(&["spec", field]),
            Self::PreStop(name) => container(template, name)?.at(&["lifecycle", "preStop"]),
            Self::StartupProbe(name) => container(template, name)?.get("startupProbe"),
        }
    }

    /// Sets the value; `null` or `None` removes it.
    pub(super) fn write(&self, editor: &mut PatchBuilder, value: Option<Value>) {
        let value = value.filter(|value| !value.is_null());
        let (at, found);
        let (parent, key, keep) = match self {
            Self::Annotation(key) => (&["metadata", "annotations"][..], key.as_ref(), 1),
            Self::Spec(field) => (&["spec"][..], field.as_ref(), 1),
            Self::PreStop(name) | Self::StartupProbe(name) => {
                let Some(place) = items(editor.document(), "containers").position(|c| is_named(c, name)) else { return };
                at = place.to_string();
                found = ["spec", "containers", &at, "lifecycle"];
                if matches!(self, Self::PreStop(_)) { (&found[..], "preStop", 3) } else { (&found[..3], "startupProbe", 3) }
            }
        };
        match value {
            Some(value) => editor.set(parent, key, value),
            None => editor.unset(parent, key, keep),
        }
    }
}

impl From<ScalarPath> for String {
    fn from(path: ScalarPath) -> Self {
        match path {
            ScalarPath::Annotation(key) => format!("metadata/annotations/{key}"),
            ScalarPath::Spec(field) => format!("spec/{field}"),
            ScalarPath::PreStop(container) => format!("spec/containers/{container}/lifecycle/preStop"),
            ScalarPath::StartupProbe(container) => format!("spec/containers/{container}/startupProbe"),
        }
    }
}

impl TryFrom<String> for ScalarPath {
    type Error = String;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        // Match prefix and suffix: a container's name can be anything until the API server has validated it.
        let of_container = |field: &str| text.strip_prefix("spec/containers/")?.strip_suffix(field).map(str::to_owned);
        if let Some(name) = of_container("/lifecycle/preStop") {
            return Ok(Self::PreStop(name));
        }
        if let Some(name) = of_container("/startupProbe") {
            return Ok(Self::StartupProbe(name));
        }
        if let Some(key) = text.strip_prefix("metadata/annotations/") {
            return Ok(Self::Annotation(key.to_owned().into()));
        }
        match text.strip_prefix("spec/").filter(|field| !field.contains('/')) {
            Some(field) => Ok(Self::Spec(field.to_owned().into())),
            None => Err(format!("`{text}` is not the path of a recorded field")),
        }
    }
}
