//! Writes out a policy that says `from`. Its errors are those of the text that is written out, at the places of the user's text.

mod document;
mod merge;
mod replaced;
mod resolved;
mod settings;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use crate::tree::{Content, Node};
use document::Place;
use guardian_objects::names::{POLICY_KEY, PRIORITY_CLASS};
use guardian_policy_text::shared::{self, SharedFunctions};
pub(super) use merge::take_part;
use merge::{drop_rules_without_parts, leave_out, merge, script_uses, take};
pub(super) use resolved::Resolved;

use super::limits::MAX_POLICY_BYTES;
use super::numbered::Text;
use super::problem::{PolicyError, Problem};
use super::{Data, Engine, size};

/// What an example says about its own StatefulSet and cluster, and not about the database.
const OF_THE_EXAMPLE: [&str; 4] = ["apiVersion", "kind", "selector", "container"];

/// A policy with `from`, as its user has written it.
#[derive(Clone)]
pub(super) struct ShortForm<'d> {
    pub(super) engine: &'static Engine,
    /// The text that `from` names, if it has a number.
    pub(super) numbered: Option<&'static Text>,
    /// The values of `with`.
    pub(super) with: BTreeMap<String, String>,
    /// The items of `without`.
    pub(super) without: Vec<Node>,
    /// The document without these three keys.
    own: Node,
    /// The user's ConfigMap.
    pub(super) data: &'d Data,
    from: Place,
}

/// The text of a built-in policy, and how a short form is merged into it.
pub(super) struct Base<'t> {
    /// The built-in ConfigMap.
    pub(super) data: &'t Data,
    /// A comment for the first line of the result.
    pub(super) heading: Option<String>,
    /// Whether `role` and the metrics also get the values of `with` that the scripts cannot find by themselves.
    pub(super) probes_get_all_settings: bool,
    /// Whether `without` also removes the rules that need what it names.
    pub(super) drops_rules_without_parts: bool,
    /// The ConfigMap with the functions that the user's scripts may include. With `None`, all scripts share one key, and the user's
    /// replaces the built-in one.
    pub(super) functions_of_user: Option<&'t Data>,
}

impl<'t> Base<'t> {
    /// The text of the engine that a policy names.
    pub(super) fn present(short: &ShortForm<'t>) -> Self {
        Self {
            data: short.engine.data(),
            heading: None,
            probes_get_all_settings: true,
            drops_rules_without_parts: true,
            functions_of_user: Some(short.data),
        }
    }

    /// A numbered text, as 0.4.0 merged a policy into it. Approvals depend on each of these values.
    pub(super) fn numbered(text: &'t Text) -> Self {
        Self {
            data: text.data(),
            heading: Some(format!("# {}@{}, written out", text.engine, text.version)),
            probes_get_all_settings: text.version > 1,
            drops_rules_without_parts: false,
            functions_of_user: None,
        }
    }

    /// Its document, without what belongs to the example.
    pub(super) fn document(&self) -> Option<Node> {
        let mut policy = Node::read(self.data.get(POLICY_KEY)?, false)?;
        for path in OF_THE_EXAMPLE {
            take(&mut policy, path);
        }
        // Any other class than the guardian's own belongs to the example, too.
        if policy.at("protect.priorityClassName").and_then(Node::text) != Some(PRIORITY_CLASS) {
            take(&mut policy, "protect.priorityClassName");
        }
        Some(policy)
    }
}

/// A policy with `from`, written out.
pub(super) struct WrittenOut {
    pub(super) data: Data,
    /// The engine's scripts that do not run, because the policy has others in their place.
    pub(super) replaced: Vec<String>,
    /// Each script of the user's ConfigMap that runs, with the path of its command.
    pub(super) uses_of_own_scripts: BTreeSet<(String, String)>,
    /// For each line: its indentation, and the places of its key and its value in the user's text.
    lines: Vec<(usize, [Place; 2])>,
    from: Place,
}

impl<'d> ShortForm<'d> {
    /// `None` if the policy has no `from`, is too large, or is not YAML.
    pub(super) fn read(data: &'d Data) -> Result<Option<Self>, PolicyError> {
        if size(data) > MAX_POLICY_BYTES {
            return Ok(None);
        }
        let own = data.get(POLICY_KEY).filter(|text| text.contains("from")).and_then(|text| Node::read(text, true));
        let Some(mut own) = own.filter(|own| matches!(own.content, Content::Map(_))) else { return Ok(None) };
        let Some(from) = own.remove("from") else { return Ok(None) };
        has_values(&own, "")?;
        if let Some(copy_of) = own.get("copyOf") {
            return Err(error(copy_of.place, "copyOf", Problem::CopyWithFrom));
        }
        let (engine, numbered) = named_by(&from)?;
        let without = own.remove("without").map_or(Ok(Vec::new()), items_of_without)?;
        let with = settings::values(engine, own.remove("with").as_ref())?;
        Ok(Some(Self { engine, numbered, with, without, own, data, from: from.place }))
    }

    /// Merges it into the text of a built-in policy.
    pub(super) fn write_out(&self, base: &Base<'_>) -> Result<WrittenOut, PolicyError> {
        let mut policy = base.document().ok_or_else(|| error(self.from, "from", Problem::Empty))?;
        leave_out(&mut policy, &self.without)?;
        let built_in_scripts = scripts_of(&script_uses(&policy, ""));
        replaced::limit_monitor(&mut policy, &self.own, self.data);
        replaced::withdraw_only_checks(&mut policy, &self.own, self.data);
        merge(&mut policy, self.own.clone(), true);
        if base.drops_rules_without_parts {
            drop_rules_without_parts(&mut policy, &self.own);
        }
        let mut uses = script_uses(&policy, "");
        let used_scripts = scripts_of(&uses);
        // Up to 0.3.0, one script of this name had all backup tasks.
        if self.data.contains_key("backup.sh") && !used_scripts.contains("backup.sh") && base.data.contains_key("backup-dump.sh")
        {
            return Err(error(self.from, "from", Problem::SplitBackupScript(self.engine.name)));
        }
        let mut data = self.scripts(base, &used_scripts)?;
        settings::apply(self, base, &mut policy, &data)?;

        let mut lines = Vec::from_iter(base.heading.clone().map(|heading| (heading, [None; 2])));
        policy.write(0, &mut lines);
        data.insert(POLICY_KEY.to_owned(), lines.iter().flat_map(|(line, _)| [line.as_str(), "\n"]).collect());
        let indent = |line: &str| line.len() - line.trim_start_matches([' ', '-']).len();
        let lines = lines.into_iter().map(|(line, places)| (indent(&line), places)).collect();

        let is_own = |script: &String| self.data.contains_key(script) && script != shared::KEY;
        let replaced = built_in_scripts.into_iter().filter(|script| is_own(script) || !used_scripts.contains(script)).collect();
        uses.retain(|(script, _)| is_own(script));
        Ok(WrittenOut { data, replaced, uses_of_own_scripts: uses, lines, from: self.from })
    }

    /// The built-in scripts that are used, and all keys of the user's ConfigMap.
    fn scripts(&self, base: &Base<'_>, used: &BTreeSet<String>) -> Result<Data, PolicyError> {
        let copy = |(key, text): (&String, &String)| (key.clone(), text.clone());
        let mut data: Data = base.data.iter().filter(|(key, _)| used.contains(*key)).map(copy).collect();
        let Some(functions) = base.functions_of_user else {
            data.extend(self.data.clone());
            return Ok(data);
        };
        let invalid = |problem| error(self.from, "from", problem);
        let functions = SharedFunctions::of(functions).map_err(|why| invalid(Problem::SharedFunctions(why)))?;
        let own_keys = || self.data.iter().filter(|(key, _)| *key != shared::KEY);
        data.extend(own_keys().map(copy));
        let own_scripts = own_keys().filter(|(key, _)| used.contains(*key)).map(|(key, text)| (key.as_str(), text.as_str()));
        shared::add_private_functions(&mut data, own_scripts, &functions).map_err(|(script, function)| {
            invalid(Problem::NoSuchFunction { script: script.to_owned(), function: function.to_owned() })
        })?;
        Ok(data)
    }
}

impl WrittenOut {
    /// Moves an error to what the user has written, or else to `from`.
    pub(super) fn relocate(&self, error: &mut PolicyError) {
        let own = |(line, column): (u64, u64)| {
            let (indent, [key, value]) = self.lines.get(usize::try_from(line).ok()?.checked_sub(1)?)?;
            if column > *indent as u64 + 1 { *value } else { *key }
        };
        error.place = error.place.and_then(|place| own(place).or(self.from));
    }
}

fn error(place: Place, path: &str, problem: Problem) -> PolicyError {
    PolicyError { place, path: path.to_owned(), problem }
}

fn scripts_of(uses: &BTreeSet<(String, String)>) -> BTreeSet<String> {
    uses.iter().map(|(script, _)| script.clone()).collect()
}

/// An empty value is also what a template gives whose value is missing, so it must not remove a part in silence.
fn has_values(node: &Node, path: &str) -> Result<(), PolicyError> {
    node.parts().into_iter().try_for_each(|(name, part)| {
        let name: String = name.chars().take(63).flat_map(char::escape_debug).collect();
        let path = [path, &name].join(".").trim_matches('.').to_owned();
        if part.is_null() { Err(error(part.place, &path, Problem::NoValue)) } else { has_values(part, &path) }
    })
}

/// The engine that the value of `from` names, and the released text if the value has a number.
fn named_by(from: &Node) -> Result<(&'static Engine, Option<&'static Text>), PolicyError> {
    let value = from.text().unwrap_or_default();
    let numbered = Text::named(value);
    match Engine::find(numbered.map_or(value, |text| text.engine)) {
        Some(engine) => Ok((engine, numbered)),
        None => Err(error(from.place, "from", Problem::Variant { found: value.to_owned(), expected: Engine::listed() })),
    }
}

fn items_of_without(without: Node) -> Result<Vec<Node>, PolicyError> {
    let Content::List(items) = without.content else {
        let expected = "a list, such as [fence, failover]".to_owned();
        return Err(error(without.place, "without", Problem::Type { expected, found: None }));
    };
    Ok(items)
}

/// What `guardian explain --full` of 0.4.0 has printed for a numbered policy. The tests of stored policies need that text.
#[doc(hidden)]
#[must_use]
pub fn copy_by_0_4(short: &Data) -> Option<Data> {
    let short = ShortForm::read(short).ok()??;
    Some(short.write_out(&Base::numbered(short.numbered?)).ok()?.data)
}
