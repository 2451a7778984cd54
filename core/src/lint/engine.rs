//! A policy with `from`: what the scripts of its engine expect of the StatefulSet, and what the user has of them.

use serde_json::Value;

use super::objects::{Finding, Guarded, Objects, Subject};
use super::rule::{ENGINE_CHANGED, ENGINE_NEEDS, ENGINE_UNSAFE};
use crate::kubernetes::{list, name, name_of, sends_to, text, texts};
use crate::names;
use crate::policy::{Engine, Kind, Need, Policy, Setting};

/// Reports what keeps corrections from reaching the policy.
pub(super) fn changed(policy: &Policy, subject: Subject) -> Vec<Finding> {
    let harm = policy.harm().map(|harm| Finding::new(ENGINE_UNSAFE, subject, &[], format!("policy {}: {harm}", policy.name)));
    let Some(origin) = &policy.origin else { return harm.into_iter().collect() };
    let (engine, version) = (origin.engine, origin.version);
    let replaced =
        origin.replaced.iter().map(|script| format!("runs its own command in place of {script} of {engine}@{version}"));
    let all = replaced.chain(origin.corrections());
    all.map(|what| Finding::new(ENGINE_CHANGED, subject, &[], format!("policy {} {what}", policy.name))).chain(harm).collect()
}

pub(super) fn check(set: &Guarded<'_>, objects: &Objects<'_>) -> Vec<Finding> {
    let origin = set.policy.and_then(|policy| policy.origin.as_ref());
    let (Some(origin), Some((_, container))) = (origin, set.hook_container(None)) else { return Vec::new() };
    let Some(engine) = Engine::find(origin.engine) else { return Vec::new() };
    let spec = set.set.get("spec").map(Value::to_string).unwrap_or_default();
    let needs = engine.card.needs.iter().filter(|need| need.versions.is_empty() || need.versions.contains(&origin.version));
    let needs = needs.filter_map(|need| Some(format!("{}: {}", lacks(need, container, &spec)?, need.write)));
    let values = engine.card.with.iter().filter_map(|(key, setting)| match (setting.is, origin.with.get(key)) {
        (Kind::Service, value) => service(set, objects, setting, value?),
        (Kind::Folder, None) if setting.found => None,
        (Kind::Folder, value) => folder(set, container, key, value.unwrap_or(&setting.example)),
        (Kind::Port | Kind::File | Kind::Name, _) => None,
    });
    let found = |what| {
        set.find(ENGINE_NEEDS, &["spec"], format!("for {}@{}, StatefulSet {} {what}", engine.name, origin.version, set.name))
    };
    needs.chain(values).map(found).collect()
}

fn lacks(need: &Need, container: &Value, spec: &str) -> Option<String> {
    if !need.given.is_empty() && !need.given.iter().any(|word| spec.contains(word)) {
        return None;
    }
    let has = |items: &str, key: &str, value: Value| list(container, items).iter().any(|item| item.get(key) == Some(&value));
    let unless = if list(container, "/envFrom").is_empty() { "" } else { ", unless envFrom sets it" };
    let variable = need.variable.as_deref().filter(|variable| !has("/env", "name", (*variable).into()));
    let port = need.port.filter(|port| !list(container, "/ports").is_empty() && !has("/ports", "containerPort", (*port).into()));
    let mount = need.mount.as_deref().filter(|path| !has("/volumeMounts", "mountPath", (*path).into()));
    let word = need.word.as_deref().filter(|word| !spec.contains(word));
    (variable.map(|variable| format!("lacks the variable {variable}{unless}")))
        .or(port.map(|port| format!("lacks the port {port}")))
        .or(mount.map(|path| format!("lacks a volume at {path}")))
        .or(word.map(|word| format!("lacks `{word}`")))
        .or(need.not.as_ref().filter(|word| spec.contains(*word)).map(|word| format!("has `{word}`")))
}

/// A Service that is not among the files may be in the cluster, unless others are there.
fn service(set: &Guarded<'_>, objects: &Objects<'_>, setting: &Setting, wanted: &str) -> Option<String> {
    let mut selector = texts(set.set, "/spec/selector/matchLabels");
    selector.extend(setting.role.clone().map(|role| (names::ROLE.to_owned(), role)));
    let like = serde_json::to_string(&selector).unwrap_or_default();
    let Some(service) = objects.services.iter().find(|service| name(service) == wanted) else {
        return (!objects.services.is_empty()).then(|| format!("lacks the Service {wanted}: create it with the selector {like}"));
    };
    let own = texts(service, "/spec/selector");
    let fits = sends_to(&own, &set.pod_labels()) && own.get(names::ROLE) == setting.role.as_ref();
    let is_for_ready = service.pointer("/spec/publishNotReadyAddresses") != Some(&Value::Bool(true));
    (!fits || !is_for_ready).then(|| format!("needs the Service {wanted} with the selector {like}, and for ready pods only"))
}

fn folder(set: &Guarded<'_>, container: &Value, key: &str, path: &str) -> Option<String> {
    let claim = list(set.set, "/spec/volumeClaimTemplates").first().map(name)?;
    let mount = text(list(container, "/volumeMounts").iter().find(|mount| name_of(mount) == claim)?, "/mountPath");
    let is_there = format!("{path}/").starts_with(&format!("{}/", mount.trim_end_matches('/')));
    (!is_there).then(|| {
        format!("has its volume at {mount}, but the scripts look in {path}: write the folder of the data as `with.{key}`")
    })
}
