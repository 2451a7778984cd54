//! Checks the values of `with`, and hands them to the commands as variables. A value never becomes text of a script.

use std::collections::{BTreeMap, BTreeSet};

use guardian_objects::is_dns_label;
use guardian_policy_text::shared::SharedFunctions;

use super::merge::merge;
use super::{Base, ShortForm, error};
use crate::problem::{PolicyError, Problem};
use crate::tree::{Content, Node};
use crate::yaml::nearest;
use crate::{Data, Engine, Kind, Setting};

/// Adds the values of `with` to the merged policy, which has these scripts.
pub(super) fn apply(short: &ShortForm<'_>, base: &Base<'_>, policy: &mut Node, scripts: &Data) -> Result<(), PolicyError> {
    // The parser reports what is wrong with these functions.
    let shared = SharedFunctions::of(scripts).unwrap_or_default();
    for (key, setting) in &short.engine.card.with {
        let value = short.with.get(key);
        if value.is_none() && !setting.is_required() {
            continue;
        }
        let probes_get_it = base.probes_get_all_settings || setting.found;
        if probes_get_it && let Some(value) = value {
            give_to_probes(policy, base.data, &shared, &setting.variable, value);
        }
        let is_used = give(policy, scripts, &shared, &setting.variable, value);
        if is_used && value.is_none() {
            return Err(error(short.from, "with", Problem::NoSetting { key: key.clone(), wanted: setting.wanted() }));
        }
    }
    Ok(())
}

impl Setting {
    /// Whether a policy has to give a value.
    #[must_use]
    pub fn is_required(&self) -> bool {
        self.is == Kind::Service && !self.found
    }

    /// What to write as its value.
    fn wanted(&self) -> String {
        let example = &self.example;
        match (self.is, &self.role) {
            (Kind::Service, Some(role)) => format!("the name of a Service that selects the role {role}, such as {example}"),
            (Kind::Service, None) => format!("the name of a Service that selects the ready pods, such as {example}"),
            (Kind::Folder, _) => format!("the path of the data, of letters, digits, `/`, `-`, `_` and `.`, such as {example}"),
            (Kind::File, _) => {
                format!("the absolute path of a file, of letters, digits, `/`, `-`, `_` and `.`, such as {example}")
            }
            (Kind::Port, _) => format!("a port number from 1 to 65535, such as {example}"),
            (Kind::Name, _) => format!("a name of up to 63 letters, digits, `-`, `_` and `.`, such as {example}"),
        }
    }

    pub(super) fn allows(&self, value: &str) -> bool {
        let is_name =
            |part: &str| part.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c)) && !["", ".", ".."].contains(&part);
        match self.is {
            Kind::Service => value.len() <= 63 && is_dns_label(value),
            Kind::Folder | Kind::File => value.strip_prefix('/').is_some_and(|path| path.split('/').all(is_name)),
            // A shell would read a number with a leading zero as octal.
            Kind::Port => value.parse::<u16>().is_ok() && !value.starts_with(['0', '+']),
            // A program would read a name with a leading dash as an option.
            Kind::Name => value.len() <= 63 && is_name(value) && !value.starts_with('-'),
        }
    }
}

/// The values of `with`, each checked by its type.
pub(super) fn values(engine: &Engine, with: Option<&Node>) -> Result<BTreeMap<String, String>, PolicyError> {
    let Some(with) = with else { return Ok(BTreeMap::new()) };
    let Content::Map(members) = &with.content else {
        return Err(error(with.place, "with", Problem::Type { expected: "a mapping".to_owned(), found: None }));
    };
    let value = |(key, value): &(Node, Node)| {
        let (name, text) = (key.text().unwrap_or_default(), value.text().unwrap_or_default());
        let known = || engine.card.with.keys().map(String::as_str);
        match engine.card.with.get(name) {
            Some(setting) if setting.allows(text) => Ok((name.to_owned(), text.to_owned())),
            Some(setting) => Err(error(
                value.place,
                &format!("with.{name}"),
                Problem::NotASetting { found: text.to_owned(), wanted: setting.wanted() },
            )),
            None => {
                let possible = known().map(str::to_owned).reduce(|all, one| format!("{all}, {one}")).unwrap_or("none".to_owned());
                Err(error(
                    key.place,
                    "with",
                    Problem::UnknownKey { key: name.to_owned(), nearest: nearest(name, known()), possible },
                ))
            }
        }
    };
    members.iter().map(value).collect()
}

/// Adds a variable to the `env` of each hook, task, write check and drill that names it, and returns whether there is one.
fn give(policy: &mut Node, scripts: &Data, shared: &SharedFunctions, variable: &str, value: Option<&String>) -> bool {
    fn names(node: &Node, naming: &BTreeSet<&str>, variable: &str) -> bool {
        node.text().is_some_and(|text| text.contains(variable) || naming.contains(text))
            || node.parts().into_iter().any(|(_, part)| names(part, naming, variable))
    }
    let names_variable = shared.search(variable);
    let naming = scripts.iter().filter(|(_, text)| names_variable(text)).map(|(name, _)| name.as_str()).collect();
    let mut is_used = false;
    for section in ["hooks", "tasks", "writes", "identity", "inspect", "reserve", "monitor", "drill"] {
        let Some(node) = policy.get_mut(section) else { continue };
        for hook in if matches!(section, "hooks" | "tasks") { node.parts_mut() } else { vec![node] } {
            if !sets(hook, variable) && names(hook, &naming, variable) {
                is_used = true;
                value.into_iter().for_each(|value| set(hook, variable, value));
            }
        }
    }
    is_used
}

/// Adds a variable to `role` and to each metric whose built-in script names it. The user's own commands there do not count.
fn give_to_probes(policy: &mut Node, built_in: &Data, shared: &SharedFunctions, variable: &str, value: &str) {
    let names_variable = shared.search(variable);
    for section in ["role", "metrics"] {
        let Some(node) = policy.get_mut(section) else { continue };
        for probe in if section == "role" { vec![node] } else { node.parts_mut() } {
            let script = probe.get("script").and_then(Node::text).and_then(|name| built_in.get(name));
            if script.is_some_and(|text| names_variable(text)) && !sets(probe, variable) {
                set(probe, variable, value);
            }
        }
    }
}

/// Whether the user's `env` of a command has the variable, or is not a mapping.
fn sets(command: &Node, variable: &str) -> bool {
    command.get("env").is_some_and(|env| env.get(variable).is_some() || env.text().is_some())
}

fn set(command: &mut Node, variable: &str, value: &str) {
    let map = |key: &str, value: Node| Node { place: None, content: Content::Map(vec![(Node::of(key, true), value)]) };
    merge(command, map("env", map(variable, Node::of(value, false))), false);
}
