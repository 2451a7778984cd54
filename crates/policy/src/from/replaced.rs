//! Takes back what a built-in policy promises about its own commands, where the user has replaced them.

use super::merge::take;
use crate::Data;
use crate::tree::{Content, Node};

/// The keys of a check on which its answer depends.
const OF_THE_COMMAND: [&str; 4] = ["script", "command", "env", "container"];

/// The user's own `init` may do something without which the server must not start, so it does not inherit `onlyChecks`.
pub(super) fn withdraw_only_checks(built_in: &mut Node, own: &Node, own_scripts: &Data) {
    let script = built_in.at("hooks.init.script").and_then(Node::text);
    let own_script = own.at("hooks.init.script").and_then(Node::text);
    let has_other_program = own.at("hooks.init.command").is_some() || own_script.is_some() && own_script != script;
    if has_other_program || script.is_some_and(|script| own_scripts.contains_key(script)) {
        take(built_in, "hooks.init.onlyChecks");
    }
}

/// Gives the monitor of the `built_in` policy a list of the checks that the user's policy and scripts leave as they are. It knows only
/// what the built-in commands would print.
pub(super) fn limit_monitor(built_in: &mut Node, own: &Node, own_scripts: &Data) {
    let own_checks = checks(own);
    let is_changed = |(name, check): &(String, &Node)| {
        let has_own_script = check.get("script").and_then(Node::text).is_some_and(|script| own_scripts.contains_key(script));
        let changes = own_checks.iter().find(|(own_name, _)| own_name == name);
        has_own_script || changes.is_some_and(|(_, changes)| OF_THE_COMMAND.iter().any(|key| changes.get(key).is_some()))
    };
    let unchanged = checks(built_in).into_iter().filter(|check| !is_changed(check));
    let names: Vec<Node> = unchanged.map(|(name, _)| Node::of(&name, true)).collect();
    if names.is_empty() && own.get("monitor").is_none() {
        built_in.remove("monitor");
    } else if let Some(Node { content: Content::Map(keys), .. }) = built_in.get_mut("monitor") {
        keys.push((Node::of("checks", true), Node { place: None, content: Content::List(names) }));
    }
}

fn checks(policy: &Node) -> Vec<(String, &Node)> {
    let single = ["role", "writes", "identity", "inspect", "reserve", "stop"]
        .into_iter()
        .filter_map(|name| Some((name.to_owned(), policy.get(name)?)));
    let metrics = policy.get("metrics").into_iter().flat_map(Node::parts);
    single.chain(metrics.map(|(name, metric)| (format!("metrics.{name}"), metric))).collect()
}
