//! The user's part of a template. Comparing those of two templates shows whether the *user* changed anything.

use crate::json::Lookup as _;
use crate::json::NULL;
use guardian_objects::names;
use serde_json::Value;

use super::editor::PatchBuilder;
use super::record::{InjectionRecord, Scalar, ScalarPath};
use super::template::{
    CONTAINERS, container, is_named, is_our_handler, is_our_init, is_our_probe, items, our_keys, own_part, owns_volume,
};

/// The user's part of a template: without everything that is the guardian's by name, and with the previous values of the fields
/// that it wrote. A value that differs from what was written is the user's. Empty lists and maps are dropped, see [`drop_empties`].
pub(super) fn strip(template: &Value, record: Option<&InjectionRecord>) -> Value {
    let mut editor = PatchBuilder::new(&[], template.clone());
    editor.drop_items(&["spec"], "initContainers", is_our_init);
    drop_volume(&mut editor);
    for map in ["labels", "annotations"] {
        for key in our_keys(editor.document(), map) {
            editor.unset(&["metadata", map], &key, 1);
        }
    }
    let is_merged = template.at(&["metadata", "annotations", names::INJECTED]).is_some();
    for (path, scalar) in record.iter().flat_map(|r| &r.scalars) {
        let renamed = record.and_then(|record| renamed(path, editor.document(), record));
        let path = renamed.as_ref().unwrap_or(path);
        if path.find(editor.document()).unwrap_or(NULL) == &scalar.wrote {
            path.write(&mut editor, Some(scalar.was.clone()));
        } else if is_merged && matches!(path, ScalarPath::StartupProbe(_)) {
            separate(path, scalar, &mut editor);
        }
    }
    strip_pre_stops(&mut editor);
    strip_probes(&mut editor);
    let (mut user, _) = editor.finish();
    drop_empties(&mut user);
    user
}

/// Takes apart a startup probe into which a merge has put fields of the user: times that are still the guardian's get their previous values. Without a
/// handler of the user's own, all of it is the guardian's.
fn separate(path: &ScalarPath, scalar: &Scalar, editor: &mut PatchBuilder) {
    let Value::Object(mut probe) = path.find(editor.document()).cloned().unwrap_or_default() else { return };
    let (was, wrote) = (scalar.was.clone(), scalar.wrote.clone());
    let is_ours = |key: &str, value: &Value| wrote.get(key) == Some(value);
    if !probe.iter().any(|(key, value)| value.is_object() && !is_ours(key, value)) {
        return path.write(editor, Some(scalar.was.clone()));
    }
    for key in ["failureThreshold", "periodSeconds", "timeoutSeconds"] {
        if probe.get(key).is_some_and(|value| is_ours(key, value)) {
            match was.get(key) {
                Some(before) => probe.insert(key.to_owned(), before.clone()),
                None => probe.remove(key),
            };
        }
    }
    if was.is_object() && probe.get("exec").is_some_and(|exec| is_ours("exec", exec)) {
        probe.remove("exec");
    }
    path.write(editor, Some(Value::Object(probe)));
}

/// The path of a recorded handler or probe whose container was renamed, together with what the guardian had written into it: that of the only
/// container that has such a value without a record.
fn renamed(path: &ScalarPath, template: &Value, record: &InjectionRecord) -> Option<ScalarPath> {
    let (name, path_in): (_, fn(String) -> ScalarPath) = match path {
        ScalarPath::PreStop(name) => (name, ScalarPath::PreStop),
        ScalarPath::StartupProbe(name) => (name, ScalarPath::StartupProbe),
        ScalarPath::Annotation(_) | ScalarPath::Spec(_) => return None,
    };
    let is_ours = if matches!(path, ScalarPath::PreStop(_)) { is_our_handler } else { is_our_probe };
    if container(template, name).is_some() {
        return None;
    }
    let ours = items(template, "containers").filter(|c| is_ours(c));
    let paths = ours.filter_map(|c| Some(path_in(c.get("name")?.as_str()?.to_owned())));
    let mut unrecorded = paths.filter(|path| !record.scalars.contains_key(path));
    unrecorded.next().filter(|_| unrecorded.next().is_none())
}

/// Removes the volume and its mounts, if they are the guardian's.
pub(super) fn drop_volume(editor: &mut PatchBuilder) {
    if !owns_volume(editor.document()) {
        return;
    }
    editor.drop_items(&["spec"], "volumes", |v| is_named(v, names::VOLUME));
    for list in CONTAINERS {
        for at in 0..items(editor.document(), list).count() {
            editor.drop_items(&["spec", list, &at.to_string()], "volumeMounts", |m| is_named(m, names::VOLUME));
        }
    }
}

/// Drops empty values that stripping may leave behind, so that a template compares equal whether or not it was ever guarded.
pub(super) fn drop_empties(template: &mut Value) {
    let of_container = ["volumeMounts", "lifecycle", "startupProbe"];
    let needs_work = |container: &Value| {
        container.get("lifecycle").is_some_and(|lifecycle| has_empty(lifecycle, &["preStop"]))
            || has_empty(container, &of_container)
    };
    for list in CONTAINERS {
        let found = items(template, list).enumerate().filter(|(_, container)| needs_work(container));
        let found: Vec<String> = found.map(|(at, _)| at.to_string()).collect();
        for at in found {
            drop_empty_members(template, &["spec", list, &at, "lifecycle"], &["preStop"]);
            drop_empty_members(template, &["spec", list, &at], &of_container);
        }
    }
    let of_spec =
        ["initContainers", "volumes", "terminationGracePeriodSeconds", "priorityClassName", "topologySpreadConstraints"];
    drop_empty_members(template, &["spec"], &of_spec);
    // API servers before Kubernetes 1.34 add an empty time.
    drop_empty_members(template, &["metadata"], &["labels", "annotations", "creationTimestamp"]);
    drop_empty_members(template, &[], &["metadata"]);
}

fn has_empty(object: &Value, keys: &[&str]) -> bool {
    keys.iter().any(|key| object.get(key).is_some_and(Value::is_empty))
}

fn drop_empty_members(template: &mut Value, path: &[&str], keys: &[&str]) {
    if template.at(path).is_some_and(|object| has_empty(object, keys))
        && let Some(members) = template.at_mut(path).and_then(Value::as_object_mut)
    {
        members.retain(|key, value| !keys.contains(&key.as_str()) || !value.is_empty());
    }
}

/// Removes a guardian's preStop handler that the record does not contain. If a merge has combined it with another handler, that
/// one stays.
fn strip_pre_stops(editor: &mut PatchBuilder) {
    for at in 0..items(editor.document(), "containers").count() {
        if items(editor.document(), "containers").nth(at).is_some_and(is_our_handler) {
            editor.unset(&["spec", "containers", &at.to_string(), "lifecycle", "preStop"], "exec", 3);
        }
    }
}

/// The same for the startup probe.
fn strip_probes(editor: &mut PatchBuilder) {
    for at in 0..items(editor.document(), "containers").count() {
        let Some(container) = items(editor.document(), "containers").nth(at).filter(|c| is_our_probe(c)) else { continue };
        let own = own_part(&container.get("startupProbe").cloned().unwrap_or_default());
        let (at, probe) = (at.to_string(), "startupProbe");
        match own.as_object() {
            Some(fields) if !fields.is_empty() => editor.set(&["spec", "containers", &at], probe, own),
            _ => editor.unset(&["spec", "containers", &at], probe, 3),
        }
    }
}
