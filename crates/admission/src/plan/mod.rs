//! The plan: everything that a policy wants in a pod template, with one file per change.
//!
//! | file | writes |
//! |---|---|
//! | `shell`, `init`, `init_hook`, `agent` | the guardian's init containers; `init_order` is their place among the user's |
//! | `data_check` | the variables with which `init` checks the data |
//! | `pre_stop`, `grace` | the preStop handler, and time enough for it |
//! | `ready_after` | the startup probe that waits for `join` or `rejoin` |
//! | `priority`, `spread`, `local_volume` | PriorityClass, topology spread constraints, an annotation for the Cluster Autoscaler |
//! | `draft` | what each change is computed from, and what it adds to |
//!
//! [`make`] plans it from the user's part of the template. [`write`] changes a template accordingly, with as few operations as possible:
//! none if it is already as planned.

mod agent;
mod data_check;
mod draft;
mod grace;
mod init;
mod init_hook;
mod init_order;
mod local_volume;
mod pre_stop;
mod priority;
mod ready_after;
mod shell;
mod spread;

use crate::json::Lookup as _;
use crate::json::NULL;
use serde_json::Value;
use serde_json::json;

pub(super) use agent::can_add_agent;
pub(super) use draft::{Agent, Context};
use draft::{Draft, InitContainer, mount};
pub use grace::stop_seconds;
use guardian_objects::names;
pub(super) use init::can_request_less;
pub use ready_after::{patience, ready_within};

use super::editor::PatchBuilder;
use super::record::{InjectionRecord, ScalarPath, Scalars};
use super::strip;
use super::template::{self, is_named, items, list};

/// What a policy wants in a template, with warnings for the user.
#[derive(Default)]
pub(super) struct Plan {
    /// `None` if the policy cannot be applied to this template; the warnings say why.
    pub(super) wanted: Option<Wanted>,
    pub(super) warnings: Vec<String>,
    pub(super) changes: Vec<&'static str>,
}

/// The guardian's part of a template.
pub(super) struct Wanted {
    init_containers: Vec<InitContainer>,
    /// The number of the user's init containers before them.
    place: usize,
    /// The emptyDir.
    volume: Value,
    record: InjectionRecord,
}

impl Plan {
    /// What is recorded if the plan is carried out.
    pub(super) fn record(&self) -> Option<&InjectionRecord> {
        self.wanted.as_ref().map(|wanted| &wanted.record)
    }
}

/// Plans what the policy wants: nothing at all if the template lacks a container that the policy names.
pub(super) fn make<'a>(cx: &Context<'a>) -> Plan {
    let mut draft = Draft::default();
    match change(cx, &mut draft) {
        Ok(wanted) => Plan { wanted: Some(wanted), warnings: draft.warnings, changes: draft.changes },
        Err(warning) => {
            draft.warn(warning);
            Plan { wanted: None, warnings: draft.warnings, changes: Vec::new() }
        }
    }
}

/// All changes, in order.
fn change<'a>(cx: &Context<'a>, draft: &mut Draft) -> Result<Wanted, String> {
    check(cx)?;
    let place = init_order::place(cx, draft);
    let mut installed = pre_stop::change(cx, draft);
    data_check::change(cx, &mut installed);
    shell::change(cx, draft);
    init::change(cx, &installed, draft)?;
    init_hook::change(cx, place, draft);
    agent::change(cx, place, draft);
    local_volume::change(cx, draft);
    ready_after::change(cx, draft);
    grace::change(cx, &installed, draft);
    priority::change(cx, draft);
    spread::change(cx, draft);
    if cx.policy.traffic.is_some() {
        draft.changes.push("serving");
    }

    let init_containers = std::mem::take(&mut draft.init_containers);
    let record = InjectionRecord {
        policy: cx.policy.name.clone(),
        revision: cx.policy.revision.clone(),
        parts: init_containers.iter().map(|c| (c.name.into(), format!("{:016x}", c.digest))).collect(),
        scalars: std::mem::take(&mut draft.scalars),
        serving: cx.policy.traffic.is_some(),
        allowed: data_check::used_allowance(cx),
    };
    let empty_dir = if cx.policy.inject.in_memory { json!({"medium": "Memory"}) } else { json!({}) };
    let volume = json!({"emptyDir": empty_dir, "name": names::VOLUME});
    Ok(Wanted { init_containers, place, volume, record })
}

/// Whether the policy can be applied to this template at all.
fn check(cx: &Context<'_>) -> Result<(), String> {
    let hooks = &cx.policy.hooks;
    let containers = items(cx.template, "containers");
    let named =
        [&hooks.init, &hooks.join, &hooks.rejoin, &hooks.pre_stop].into_iter().flatten().filter_map(|h| h.container.as_ref());
    if let Some(missing) = named.chain(&cx.policy.container).find(|name| !containers.clone().any(|c| is_named(c, name))) {
        let policy = &cx.policy.name;
        return Err(format!("not guarded: policy {policy} names the container {missing}, which the pod template does not have"));
    }
    if containers.clone().next().is_none() {
        return Err("not guarded: the pod template has no containers".to_owned());
    }
    let mounts = template::CONTAINERS.iter().flat_map(|l| items(cx.template, l)).flat_map(|c| list(c, "volumeMounts"));
    if items(cx.template, "volumes").chain(mounts.clone()).any(|item| is_named(item, names::VOLUME)) {
        return Err(format!("not guarded: the volume name {} is reserved: rename your volume", names::VOLUME));
    }
    let mut paths = mounts.filter_map(|m| m.get("mountPath")?.as_str());
    if paths.any(|path| path.trim_end_matches('/') == names::MOUNT_PATH) {
        return Err(format!("not guarded: the mount path {} is reserved: mount your volume elsewhere", names::MOUNT_PATH));
    }
    if runs_on_windows(cx.template) {
        return Err("not guarded: the runner is a Linux program, and these pods run on Windows".to_owned());
    }
    Ok(())
}

/// Labels of nodes with their operating system; the second one is that of older manifests.
const OS: [&str; 2] = ["kubernetes.io/os", "beta.kubernetes.io/os"];

/// Whether the pods can only run on Windows. `spec.os` is optional, so their options and the nodes that they select tell it too.
fn runs_on_windows(template: &Value) -> bool {
    let Some(spec) = template.get("spec") else { return false };
    let is_windows = |value: &Value| value.as_str().is_some_and(|value| value == "windows");
    let has_options = |of: &Value| of.at(&["securityContext", "windowsOptions"]).is_some_and(|options| !options.is_empty());
    let selects = |nodes: &Value| OS.iter().any(|label| nodes.get(label).is_some_and(is_windows));
    // A node has to fulfil all expressions of one of the terms.
    let requires = |term: &Value| {
        list(term, "matchExpressions").any(|expression| {
            let text = |field| expression.get(field).and_then(Value::as_str).unwrap_or_default();
            let mut values = list(expression, "values").peekable();
            OS.contains(&text("key")) && text("operator") == "In" && values.peek().is_some() && values.all(is_windows)
        })
    };
    let affinity = spec.at(&["affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution"]);
    let mut terms = affinity.into_iter().flat_map(|nodes| list(nodes, "nodeSelectorTerms")).peekable();
    spec.at(&["os", "name"]).is_some_and(is_windows)
        || spec.get("nodeSelector").is_some_and(selects)
        || has_options(spec)
        || list(spec, "containers").any(has_options)
        || terms.peek().is_some() && terms.all(requires)
}

/// Changes the template in `editor`, which contains what `record` says, to `user` (the user's part of it) plus what is `wanted`.
pub(super) fn write(editor: &mut PatchBuilder, user: &Value, record: Option<&InjectionRecord>, wanted: Option<Wanted>) {
    let guarded = wanted.is_some();
    let volume = wanted.as_ref().map(|wanted| wanted.volume.clone());
    let (inits, place, wanted) = wanted.map_or((Vec::new(), 0, None), |w| (w.init_containers, w.place, Some(w.record)));
    let serving = wanted.as_ref().is_some_and(|record| record.serving);
    let annotation = wanted.as_ref().map(InjectionRecord::annotation);
    init_order::write(editor, inits, place);
    write_volume(editor, volume);
    write_scalars(editor, user, record, wanted.map(|record| record.scalars).unwrap_or_default());
    let label = |is_wanted: bool| is_wanted.then(|| json!("true"));
    write_keys(editor, "annotations", [(names::INJECTED, annotation)]);
    write_keys(editor, "labels", [(names::GUARDED, label(guarded)), (names::SERVING, label(serving))]);
}

/// The emptyDir and its mount in every container, so that a hook can move to another container without a change of the template.
fn write_volume(editor: &mut PatchBuilder, wanted: Option<Value>) {
    let Some(volume) = wanted else { return strip::drop_volume(editor) };
    editor.ensure(&["spec"], "volumes", (names::VOLUME, volume), None);
    for at in 0..items(editor.document(), "containers").count() {
        editor.ensure(&["spec", "containers", &at.to_string()], "volumeMounts", (names::VOLUME, mount()), None);
    }
}

/// Sets the recorded fields to what is wanted; fields that are no longer wanted get the user's values back.
fn write_scalars(editor: &mut PatchBuilder, user: &Value, record: Option<&InjectionRecord>, mut wanted: Scalars) {
    let written = record.into_iter().flat_map(|record| record.scalars.keys());
    let mut paths: Vec<ScalarPath> = written.chain(wanted.keys()).cloned().collect();
    // A field that no record contains was still the guardian's if the user's part has another value there.
    for (now, own) in items(editor.document(), "containers").zip(items(user, "containers")) {
        let name = || now.get("name").and_then(Value::as_str).unwrap_or_default().to_owned();
        let differs = |path: &[&str]| now.at(path).unwrap_or(NULL) != own.at(path).unwrap_or(NULL);
        paths.extend(differs(&["lifecycle", "preStop"]).then(|| ScalarPath::PreStop(name())));
        paths.extend(differs(&["startupProbe"]).then(|| ScalarPath::StartupProbe(name())));
    }
    paths.sort();
    paths.dedup();
    for path in paths {
        let ours = wanted.remove(&path).map(|scalar| scalar.wrote);
        path.write(editor, ours.or_else(|| path.find(user).cloned()));
    }
}

/// Sets the wanted keys with the guardian's prefix in a map of the template's metadata, and removes all others.
fn write_keys<const N: usize>(editor: &mut PatchBuilder, map: &'static str, keys: [(&str, Option<Value>); N]) {
    for key in template::our_keys(editor.document(), map) {
        if !keys.iter().any(|(name, value)| *name == key && value.is_some()) {
            editor.unset(&["metadata", map], &key, 1);
        }
    }
    for (key, value) in keys {
        value.into_iter().for_each(|value| editor.set(&["metadata", map], key, value));
    }
}
