//! Writes out a policy that says `from`. That text is the policy: its digest, its limits and its errors are those of that text.

mod monitor;
mod tree;

use std::collections::{BTreeMap, BTreeSet};

use guardian_objects::is_dns_label;
use guardian_policy_text::shared::{self, SharedFunctions};
use tree::{Content, Node, Place};

use super::engine::{Engine, Kind, Setting, Version};
use super::problem::{PolicyError, Problem};
use super::yaml::nearest;
use crate::names::{POLICY_KEY, PRIORITY_CLASS};

/// What an example says about its own StatefulSet and cluster, and not about the database.
const OF_THE_EXAMPLE: [&str; 4] = ["apiVersion", "kind", "selector", "container"];

type Data = BTreeMap<String, String>;

/// What a policy is made from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    /// The name of the [`Engine`].
    pub engine: &'static str,
    /// The version of its policy.
    pub version: usize,
    /// The values of `with`.
    pub with: BTreeMap<String, String>,
    /// The engine's scripts that do not run, because the policy has others in their place.
    pub replaced: Vec<String>,
}

impl Origin {
    /// What each newer version corrects, as the end of a sentence about the policy.
    #[must_use]
    pub fn corrections(&self) -> Vec<String> {
        let engine = Engine::find(self.engine);
        let versions = engine.map(|engine| engine.card.versions.as_slice()).unwrap_or_default();
        // A CronJob keeps its image, and that guardian does not know a newer version.
        let has_backups = engine.is_some_and(|engine| engine.has_dumps(self.version));
        let first =
            if has_backups { ". If it has backups, repeat `guardian backup schedule` before you change `from`" } else { "" };
        let lacks =
            |(n, version): (usize, &Version)| format!("lacks what {}@{n} corrects: {}{first}", self.engine, version.corrects);
        (1..).zip(versions).skip(self.version).map(lacks).collect()
    }
}

/// A policy with `from`, written out.
pub(super) struct WrittenOut {
    pub(super) data: Data,
    pub(super) origin: Origin,
    /// For each line: its indentation, and the places of its key and its value in the user's text.
    lines: Vec<(usize, [Place; 2])>,
    from: Place,
}

impl WrittenOut {
    /// `None` if the policy has no `from`, or is not YAML.
    pub(super) fn of(data: &Data) -> Result<Option<Self>, PolicyError> {
        let own = data.get(POLICY_KEY).filter(|text| text.contains("from")).and_then(|text| Node::read(text, true));
        let Some(mut own) = own.filter(|own| matches!(own.content, Content::Map(_))) else { return Ok(None) };
        let Some(from) = own.remove("from") else { return Ok(None) };
        has_values(&own, "")?;
        let (engine, version, scripts) = engine(&from)?;
        let text = scripts.get(POLICY_KEY).and_then(|text| Node::read(text, false));
        let mut policy = text.ok_or_else(|| error(from.place, "from", Problem::Empty))?;
        OF_THE_EXAMPLE.iter().for_each(|path| drop(take(&mut policy, path)));
        // Any other class than the guardian's own belongs to the example, too.
        if policy.get("protect").and_then(|protect| protect.get("priorityClassName")?.text()) != Some(PRIORITY_CLASS) {
            take(&mut policy, "protect.priorityClassName");
        }
        own.remove("without").map_or(Ok(()), |without| leave_out(&mut policy, &without))?;
        let (with, before) = (own.remove("with"), named_scripts(&policy));
        monitor::limit_to_built_in_checks(&mut policy, &own, data);
        merge(&mut policy, own, true);
        let after = named_scripts(&policy);
        if has_backup_script_without_use(engine, version, data, &after) {
            return Err(error(from.place, "from", Problem::SplitBackupScript(format!("{}@{version}", engine.name))));
        }
        let mut all: Data =
            scripts.iter().filter(|(name, _)| after.contains(*name)).map(|(a, b)| (a.clone(), b.clone())).collect();
        let replaced = before.into_iter().filter(|name| !after.contains(name) || data.contains_key(name)).collect();
        all.extend(data.clone());
        let with = values(engine, with.as_ref())?;
        // The parser reports what is wrong with these functions.
        let shared = SharedFunctions::of(&all).unwrap_or_default();
        for (key, setting) in engine.card.with.iter().filter(|(key, setting)| setting.is_required() || with.contains_key(*key)) {
            // The first versions of the full policies were released without that, and their digests must not change.
            let for_probes = with.get(key).filter(|_| version > 1 || setting.found);
            for_probes.into_iter().for_each(|value| give_to_probes(&mut policy, scripts, &shared, &setting.variable, value));
            if give(&mut policy, &all, &shared, &setting.variable, with.get(key))
                && setting.is_required()
                && !with.contains_key(key)
            {
                let problem = Problem::NoSetting { key: key.clone(), wanted: setting.wanted() };
                return Err(error(from.place, "with", problem));
            }
        }
        let mut lines = vec![(format!("# {}@{version}, written out", engine.name), [None; 2])];
        policy.write(0, &mut lines);
        all.insert(POLICY_KEY.to_owned(), lines.iter().flat_map(|(line, _)| [line.as_str(), "\n"]).collect());
        let indent = |line: &str| line.len() - line.trim_start_matches([' ', '-']).len();
        let lines = lines.into_iter().map(|(line, places)| (indent(&line), places)).collect();
        Ok(Some(Self { data: all, origin: Origin { engine: engine.name, version, with, replaced }, lines, from: from.place }))
    }

    /// Moves an error to what the user has written, or else to `from`.
    pub(super) fn relocate(&self, error: &mut PolicyError) {
        let own = |(line, column): (u64, u64)| {
            let (indent, [key, value]) = self.lines.get(usize::try_from(line).ok()?.checked_sub(1)?)?;
            if column > *indent as u64 + 1 { *value } else { *key }
        };
        error.place = error.place.and_then(|place| own(place).or(self.from));
    }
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

    fn allows(&self, value: &str) -> bool {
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

fn error(place: Place, path: &str, problem: Problem) -> PolicyError {
    PolicyError { place, path: path.to_owned(), problem }
}

/// An empty value is also what a template gives whose value is missing, so it must not remove a part in silence.
fn has_values(node: &Node, path: &str) -> Result<(), PolicyError> {
    node.parts().into_iter().try_for_each(|(name, part)| {
        let name: String = name.chars().take(63).flat_map(char::escape_debug).collect();
        let path = [path, &name].join(".").trim_matches('.').to_owned();
        if part.is_null() { Err(error(part.place, &path, Problem::NoValue)) } else { has_values(part, &path) }
    })
}

fn engine(from: &Node) -> Result<(&'static Engine, usize, &'static Data), PolicyError> {
    let found = from.text().unwrap_or_default();
    let named = found.split_once('@').and_then(|(name, version)| {
        let (engine, version) = (Engine::find(name)?, version.parse().ok()?);
        Some((engine, version, engine.data(version)?))
    });
    named.ok_or_else(|| {
        let known: Vec<String> = Engine::all().iter().map(Engine::newest).collect();
        error(from.place, "from", Problem::Variant { found: found.to_owned(), expected: known.join(", ") })
    })
}

/// Whether the user's script replaced the built-in backup tasks of earlier versions, and would be ignored in this one.
fn has_backup_script_without_use(engine: &Engine, version: usize, own: &Data, named: &BTreeSet<String>) -> bool {
    own.contains_key("backup.sh") && !named.contains("backup.sh") && engine.has_script(version, "backup-dump.sh")
}

/// Removes the part at a path such as `rules.NAME.until`.
fn take(node: &mut Node, path: &str) -> Option<Node> {
    match path.split_once('.') {
        Some((name, rest)) => take(node.get_mut(name)?, rest),
        None => node.remove(path),
    }
}

fn leave_out(policy: &mut Node, without: &Node) -> Result<(), PolicyError> {
    let Content::List(paths) = &without.content else {
        let expected = "a list, such as [fence, failover]".to_owned();
        return Err(error(without.place, "without", Problem::Type { expected, found: None }));
    };
    for node in paths {
        let path = node.text().unwrap_or_default();
        if take(policy, &format!("hooks.{path}")).or_else(|| take(policy, path)).is_none() {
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

/// The user's keys win, one by one. Lists are replaced, except that rules and metrics are matched by name.
fn merge(policy: &mut Node, own: Node, is_root: bool) {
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

fn named_scripts(node: &Node) -> BTreeSet<String> {
    let of = |(name, part): (&str, &Node)| match part.text() {
        Some(script) if name == "script" => BTreeSet::from([script.to_owned()]),
        Some(_) if name == "sharedFunctions" => BTreeSet::from([shared::KEY.to_owned()]),
        _ => named_scripts(part),
    };
    node.parts().into_iter().flat_map(of).collect()
}

/// The values of `with`, each checked by its type.
fn values(engine: &Engine, with: Option<&Node>) -> Result<BTreeMap<String, String>, PolicyError> {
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

/// Adds a variable to the `env` of each hook, task, write check and drill that names it, and returns whether there is one. Values never become text of a script.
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

/// Adds a variable to `role` and to each metric whose built-in script names it. The user's own commands there do not count: the
/// digest of a policy that an earlier release has approved must not change.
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

#[cfg(test)]
mod tests;
