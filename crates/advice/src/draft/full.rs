//! Writes a policy with all its scripts, for `guardian new --full`. The text of the example is edited, so that its comments stay.

use std::collections::BTreeSet;

use guardian_objects::{StatefulSet, mentions, yaml};
use serde_json::json;

use super::fit::Fit;
use super::selection::Selection;
use super::server::Server;
use super::words::{has_word, is_word, replaced};
use super::{Choice, Metadata, Objects, failover, head};

/// The built-in policy was made for the StatefulSet of `example`, and becomes one for that of `objects`. Comments in front say what a person has to decide.
pub(super) fn manifest(choice: &Choice, example: &Objects<'_>, objects: &Objects<'_>) -> std::io::Result<String> {
    let policy = choice.engine.example();
    let fit = Fit::of(choice.engine, example, objects);
    let Fit { theirs, ours, .. } = &fit;
    let lacks = failover::lacks(policy, example.set, objects.set);
    let policy = &if lacks.is_some() { failover::commented_out(policy) } else { policy.to_owned() };
    let mut all = fit.about_the_set();
    // The last script runs only in a drill, so nothing about it has to be decided now.
    let hooks = policy.split("\n  drill.sh: |").next().unwrap_or_default();
    if !fit.is_basic {
        all.extend(decisions(hooks, theirs, ours));
        all.extend(lacks);
        all.extend(paths(hooks, (example.set, theirs), (objects.set, ours)));
    }
    if objects.lacks_shell() && !policy.contains(" shell: ") {
        all.push(
            "the image has no shell, or lacks utilities: add `inject: {shell: \"busybox:1.37-musl\"}` to the policy".to_owned(),
        );
    }

    let before = example.set.name();
    let name = objects.set.name();
    let named = ["StatefulSet", "guardian run"].map(|words| (format!("{words} {before}"), format!("{words} {name}")));
    let policy = replaced(&fit.here(policy), &named);
    let (about, rest) = policy.split_once("apiVersion:").unwrap_or(("", &policy));
    let remarks: String = choice.remarks.iter().chain(&objects.remarks()).map(|remark| format!("# {remark}\n")).collect();
    let mut out = format!("{about}{remarks}{}apiVersion:", head(&all));
    let mut selected = false;
    for line in rest.split_inclusive('\n') {
        let depth = line.len() - line.trim_start().len();
        match line.trim() {
            text if depth == 2 && text.starts_with("name:") => out.push_str(&indented(2, &yaml::of(&Metadata::of(objects.set))?)),
            // The selector, and the container after it, are written anew.
            "selector:" if depth == 4 => {
                selected = true;
                out.push_str(&indented(4, &yaml::of(&Selection::of(objects))?));
                if theirs.is_named(&policy) || !ours.others.is_empty() {
                    out.push_str(&indented(4, &yaml::text(&json!({"container": ours.name}))?));
                }
            }
            _ if selected && depth > 4 => {}
            text if depth == 4 && text.starts_with("container:") => selected = false,
            _ => {
                selected = false;
                out.push_str(line);
            }
        }
    }
    Ok(out)
}

fn indented(spaces: usize, text: &str) -> String {
    text.lines().map(|line| format!("{:spaces$}{line}\n", "")).collect()
}

/// What a person has to decide about the server.
fn decisions(policy: &str, theirs: &Server<'_>, ours: &Server<'_>) -> Vec<String> {
    let mut all = Vec::new();
    for (n, port) in theirs.ports.iter().enumerate() {
        let number = port.number;
        match ours.port(port, theirs) {
            Some(same) if same == number => {}
            Some(other) => all
                .push(format!("the port is {other} here. Programs that take {number} unless they are told need an option for it")),
            // Programs take the first one unless they are told.
            None if n == 0 || has_word(policy, &number.to_string()) => all.push(format!(
                "the scripts and their programs use the port {number}, which the container does not list: if it is another one, write that"
            )),
            None => {}
        }
    }
    let missing: Vec<&str> = theirs.environment.keys().filter(|name| !ours.environment.contains_key(*name)).copied().collect();
    if !missing.is_empty() {
        let unless = if ours.has_more { ", unless envFrom sets them" } else { "" };
        all.push(format!(
            "the scripts and their programs read variables that the container does not set{unless}: {}",
            missing.join(", ")
        ));
    }
    if let Some((_, class)) =
        policy.split_once("priorityClassName: ").filter(|(_, class)| !class.starts_with(guardian_objects::names::PRIORITY_CLASS))
    {
        let class = class.lines().next().unwrap_or_default();
        all.push(format!("the cluster needs a PriorityClass {class}, or `priorityClassName` has to go"));
    }
    let is_for_failover = policy.contains("# failover:") && !policy.contains("\n      position:");
    if theirs.starts_together && !ours.starts_together && !is_for_failover {
        all.push(
            "the scripts need `podManagementPolicy: Parallel`: otherwise a pod is created only once all before it are ready"
                .to_owned(),
        );
    }
    all
}

/// What a person has to decide about the folders that the scripts use.
fn paths(policy: &str, (example, theirs): (&StatefulSet, &Server<'_>), (set, ours): (&StatefulSet, &Server<'_>)) -> Vec<String> {
    let mut all = Vec::new();
    let Some((from, to)) = theirs.volumes.first().zip(ours.volumes.first()).map(|(from, to)| (from.path, to.path)) else {
        return all;
    };
    let folder = |rest: &str| rest.split(|c: char| !is_word(c) && c != '.').next().map(str::to_owned);
    let used: BTreeSet<String> = policy.split(&format!("{from}/")).skip(1).filter_map(folder).collect();
    for folder in used {
        // Others are the database's own choice, such as `dump.rdb`.
        if mentions(example, &format!("{from}/{folder}")) && !mentions(set, &format!("{to}/{folder}")) {
            all.push(format!("the scripts take {to}/{folder} for the folder of the data: if it is another one, write that"));
        }
    }
    for (name, value) in &ours.environment {
        if *value == to && theirs.environment.get(name).is_some_and(|value| value.starts_with(&format!("{from}/"))) {
            all.push(format!(
                "{name} is where the volume is mounted, and the scripts have to replace it: set it to a folder there"
            ));
        }
    }
    for path in theirs.mounts.iter().filter(|path| **path != from && policy.contains(**path) && !ours.mounts.contains(path)) {
        all.push(format!("the scripts use a volume at {path}, which the container does not mount: see that of the example"));
    }
    all
}
