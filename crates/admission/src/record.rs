//! The record of what was written into a template: an annotation of the template itself, so `kubectl rollout undo` restores both together.

use std::borrow::Cow;
use std::collections::BTreeMap;

use guardian_objects::names;
use serde::Deserialize;
use serde_json::{Value, json};

use super::editor::PatchBuilder;
use super::json::Json;
use super::shape;
use super::template::{container, is_named, is_our_handler, is_our_init, is_our_probe, items, list, owns_volume};
use super::tree::{self, Tree, View, push_escaped};

/// A field of the pod's `spec`, and the API server's default for it.
pub(super) const GRACE: &str = "terminationGracePeriodSeconds";
pub(super) const DEFAULT_GRACE: u64 = 30;

/// What was written into a template; stored in its annotation [`names::INJECTED`].
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct InjectionRecord<'a> {
    /// Name of the policy.
    pub policy: Cow<'a, str>,
    /// Its revision at that time.
    pub revision: Cow<'a, str>,
    /// The init containers that were written, each with a digest of its content. The record is needed to know which ones belong
    /// there, and to see that nothing has to be rewritten even if another webhook has changed them since, for example their images.
    #[serde(default)]
    pub(super) parts: BTreeMap<Cow<'a, str>, String>,
    /// Fields that users may set too: their previous values, and what was written. `null` means that the field was absent.
    #[serde(default)]
    pub(super) scalars: Scalars<'a>,
    /// Whether the label [`names::SERVING`] was written.
    #[serde(default)]
    pub(super) serving: bool,
    /// The value of [`names::ALLOW_DATA_CHANGE`] that this template or an earlier one has used up.
    #[serde(default)]
    pub allowed: Option<String>,
}

pub(super) type Scalars<'a> = BTreeMap<ScalarPath, Scalar<'a>>;

/// A field that users may set too.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub(super) struct Scalar<'a> {
    /// The previous value; `null` if there was none.
    pub(super) was: Tree<'a>,
    /// What was written.
    pub(super) wrote: Tree<'a>,
}

/// The path of such a field in the template. As text: `spec/priorityClassName`, `metadata/annotations/KEY`, or for the container `NAME`, wherever it
/// is in the list, `spec/containers/NAME/lifecycle/preStop` and `spec/containers/NAME/startupProbe`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "String")]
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
pub(super) fn policy(template: Json<'_>) -> Option<String> {
    shape::template(template).ok()?;
    record(View::Original(template)).map(|record| record.policy.into_owned())
}

/// The record in a template; `None` if there is none or it cannot be read.
pub(super) fn record(template: View<'_>) -> Option<InjectionRecord<'static>> {
    let text = template.at(&["metadata", "annotations", names::INJECTED])?.as_str()?;
    serde_json::from_str(&text).ok()
}

/// The annotation of a template as it stands in the request, which costs no parsing.
pub(super) fn text(template: Json<'_>) -> Option<&str> {
    Some(template.get("metadata")?.get("annotations")?.get(names::INJECTED)?.text())
}

/// Whether the template contains exactly what `record` says was written.
pub(super) fn complete(template: View<'_>, record: &InjectionRecord<'_>) -> bool {
    // The order matters: the hook needs the runner that the container before it installs, or the pod could never start.
    let ours = items(template, "initContainers").filter(|c| is_our_init(*c)).filter_map(|c| c.get("name")?.as_str());
    let recorded = names::INIT_CONTAINERS.into_iter().filter(|name| record.parts.contains_key(*name));
    let parts = recorded.clone().count() == record.parts.len() && ours.eq(recorded.map(Cow::Borrowed));
    let volume = owns_volume(template) && items(template, "volumes").any(|v| is_named(v, names::VOLUME));
    let mounted = items(template, "containers").all(|c| list(c, "volumeMounts").any(|m| is_named(m, names::VOLUME)));
    let label = template.at(&["metadata", "labels", names::GUARDED]).and_then(View::as_str).is_some_and(|value| value == "true");
    let serving = template.at(&["metadata", "labels", names::SERVING]).is_some() == record.serving;
    let scalars = record.scalars.iter().all(|(path, s)| path.find(template).unwrap_or(View::NULL) == s.wrote.view());
    let recorded = |is_ours: fn(View<'_>) -> bool, path: fn(String) -> ScalarPath| {
        items(template, "containers").filter(|c| is_ours(*c)).all(|c| {
            let name = c.get("name").and_then(View::as_str).unwrap_or_default();
            record.scalars.contains_key(&path(name.into_owned()))
        })
    };
    let handlers = recorded(is_our_handler, ScalarPath::PreStop) && recorded(is_our_probe, ScalarPath::StartupProbe);
    // `kubectl set image '*=IMAGE'` means the init containers too, and the application's image has no runner to install.
    let image = |container: View<'_>| container.get("image").and_then(View::as_str).map(Cow::into_owned);
    let runner = items(template, "initContainers").find(|c| is_named(*c, names::INIT)).and_then(image);
    let installs = runner.is_none() || items(template, "containers").all(|c| image(c) != runner);
    parts && volume && mounted && label && serving && scalars && handlers && installs
}

impl InjectionRecord<'_> {
    /// The same with the previous values as the API server stores them. `None` if they are: only `guardian inject` records them as a manifest has them.
    pub(super) fn with_defaults(&self) -> Option<Self> {
        let mut record = self.clone();
        for (path, scalar) in &mut record.scalars {
            scalar.was = Tree::from(&path.with_defaults(scalar.was.view().value()));
        }
        (record != *self).then_some(record)
    }

    /// The value of its annotation: JSON in a JSON string. Most of its characters are quotes, so they are written with their backslash at once.
    pub(super) fn annotation(&self) -> Tree<'static> {
        let mut out = String::with_capacity(2 << 10);
        out.push_str(r#""{\"policy\":"#);
        push_escaped(&tree::json(&self.policy), &mut out);
        out.push_str(r#",\"revision\":"#);
        push_escaped(&tree::json(&self.revision), &mut out);
        out.push_str(r#",\"parts\":{"#);
        for (at, (name, digest)) in self.parts.iter().enumerate() {
            out.extend([if at == 0 { r#"\""# } else { r#",\""# }, name, r#"\":\""#, digest, r#"\""#]);
        }
        out.push_str(r#"},\"scalars\":{"#);
        for (at, (path, Scalar { was, wrote })) in self.scalars.iter().enumerate() {
            out.push_str(if at == 0 { "" } else { "," });
            push_escaped(&tree::json(&path.text().concat()), &mut out);
            for (name, value) in [(r#":{\"was\":"#, was), (r#",\"wrote\":"#, wrote)] {
                out.push_str(name);
                match value.view().as_text() {
                    Some(text) => push_escaped(text, &mut out),
                    None => push_escaped(&value.view().to_json(), &mut out),
                }
            }
            out.push('}');
        }
        out.push('}');
        if let Some(allowed) = &self.allowed {
            out.push_str(r#",\"allowed\":"#);
            push_escaped(&tree::json(allowed), &mut out);
        }
        out.push_str(if self.serving { r#",\"serving\":true}""# } else { r#"}""# });
        Tree::text(out)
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
    pub(super) fn find<'a>(&self, template: View<'a>) -> Option<View<'a>> {
        match self {
            Self::Annotation(key) => template.at(&["metadata", "annotations", key]),
            Self::Spec(field) => template.at(&["spec", field]),
            Self::PreStop(name) => container(template, name)?.at(&["lifecycle", "preStop"]),
            Self::StartupProbe(name) => container(template, name)?.get("startupProbe"),
        }
    }

    /// Sets the value; `null` or `None` removes it.
    pub(super) fn write<'a>(&self, editor: &mut PatchBuilder<'a>, value: Option<Tree<'a>>) {
        let value = value.filter(|value| !value.view().is_null());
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

    /// Its text, in three pieces.
    fn text(&self) -> [&str; 3] {
        match self {
            Self::Annotation(key) => ["metadata/annotations/", key, ""],
            Self::Spec(field) => ["spec/", field, ""],
            Self::PreStop(container) => ["spec/containers/", container, "/lifecycle/preStop"],
            Self::StartupProbe(container) => ["spec/containers/", container, "/startupProbe"],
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
