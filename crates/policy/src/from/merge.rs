//! Applies the user's `without` and own keys to the document of a built-in policy.

use std::collections::BTreeSet;

use guardian_policy_text::shared;

use super::{OF_THE_EXAMPLE, error};
use crate::problem::{PolicyError, Problem};
use crate::tree::{Content, Node};

/// Removes the part at a path such as `rules.NAME.until`.
pub(super) fn take(node: &mut Node, path: &str) -> Option<Node> {
    match path.split_once('.') {
        Some((name, rest)) => take(node.get_mut(name)?, rest),
        None => node.remove(path),
    }
}

/// Removes the part that an item of `without` names: a hook, or a path.
pub(crate) fn take_part(policy: &mut Node, path: &str) -> Option<Node> {
    take(policy, &format!("hooks.{path}")).or_else(|| take(policy, path))
}

pub(super) fn leave_out(policy: &mut Node, without: &[Node]) -> Result<(), PolicyError> {
    for node in without {
        let path = node.text().unwrap_or_default();
        if take_part(policy, path).is_none() {
            let within = |(section, node): (&str, &Node)| -> Vec<String> {
                let path =
                    |(name, _): (&str, &Node)| if section == "hooks" { name.to_owned() } else { format!("{section}.{name}") };
                node.parts().into_iter().map(path).collect()
            };
            let known: Vec<String> = policy.parts().into_iter().flat_map(within).collect();
            return Err(error(node.place, "without", Problem::Variant { found: path.to_owned(), expected: known.join(", ") }));
        }
    }
    Ok(())
}

/// Removes each rule that the user has not mentioned, and whose metric or task is left out. So a rule that a built-in policy gains
/// makes no stored policy invalid.
pub(super) fn drop_rules_without_parts(policy: &mut Node, own: &Node) {
    let has = |section: &str, name: Option<&Node>| {
        name.and_then(Node::text).is_none_or(|name| policy.get(section).is_some_and(|parts| parts.get(name).is_some()))
    };
    let lacks_part = |(name, rule): &(&str, &Node)| {
        let is_mentioned = own.get("rules").is_some_and(|rules| rules.get(name).is_some());
        let has_tasks = || rule.get("do").into_iter().flat_map(Node::parts).all(|(_, action)| has("tasks", action.get("run")));
        !(is_mentioned || has("metrics", rule.at("when.metric")) && has_tasks())
    };
    let built_in_rules = policy.get("rules").into_iter().flat_map(Node::parts).filter(|(_, rule)| rule.place.is_none());
    let dropped: Vec<String> = built_in_rules.filter(lacks_part).map(|(name, _)| format!("rules.{name}")).collect();
    for path in dropped {
        take(policy, &path);
    }
}

/// The user's keys win, one by one. Lists are replaced, except that rules and metrics are matched by name.
pub(super) fn merge(policy: &mut Node, own: Node, is_root: bool) {
    let (Content::Map(members), Content::Map(_)) = (&own.content, &policy.content) else { return *policy = own };
    let mut first = 0;
    for (key, value) in members.clone() {
        let name = key.text().unwrap_or_default();
        for (one, other) in [("script", "command"), ("command", "script")] {
            if name == one && own.get(other).is_none() {
                policy.remove(other);
            }
        }
        match (policy.get_mut(name), &value.content) {
            (Some(list), Content::List(items)) if is_root => merge_by_name(list, items),
            (Some(part), _) => merge(part, value, false),
            (None, _) => {
                let Content::Map(members) = &mut policy.content else { return };
                let is_head = is_root && OF_THE_EXAMPLE.contains(&name);
                members.insert(if is_head { first } else { members.len() }, (key, value));
                first += usize::from(is_head);
            }
        }
    }
}

fn merge_by_name(list: &mut Node, own: &[Node]) {
    let Content::List(items) = &mut list.content else { return };
    // A name that the user has twice stays there twice, and is reported.
    let mut unmatched: Vec<usize> = (0..items.len()).collect();
    for item in own {
        let at = unmatched.iter().position(|at| items.get(*at).is_some_and(|other| other.name() == item.name()));
        match at.and_then(|at| items.get_mut(unmatched.remove(at))) {
            Some(other) => merge(other, item.clone(), false),
            None => items.push(item.clone()),
        }
    }
}

/// Each script that a document names, with the path of the command that runs it.
pub(super) fn script_uses(node: &Node, path: &str) -> BTreeSet<(String, String)> {
    let of = |(name, part): (&str, &Node)| match part.text() {
        Some(script) if name == "script" => BTreeSet::from([(script.to_owned(), path.to_owned())]),
        Some(_) if name == "sharedFunctions" => BTreeSet::from([(shared::KEY.to_owned(), name.to_owned())]),
        _ => script_uses(part, [path, name].join(".").trim_start_matches('.')),
    };
    node.parts().into_iter().flat_map(of).collect()
}
