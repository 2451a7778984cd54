//! Gives a YAML tree the meaning that `kubectl` gives it. What `kubectl` would drop or replace without a word is an error.

use std::collections::BTreeSet;

use guardian_policy::tree::{Content, Node, Problem, Style};
use serde_json::{Map, Value};

use super::scalar;

/// If `is_damaged`, the text contains `U+FFFD` where the file was not readable. In a comment, that does no harm.
pub(super) fn to_json(node: Node, is_damaged: bool) -> Result<Value, Problem> {
    let place = node.place.unwrap_or_default();
    match node.content {
        Content::Text(text, _) if is_damaged && text.contains(char::REPLACEMENT_CHARACTER) => {
            Err(Problem { place, message: NOT_UTF_8.to_owned() })
        }
        Content::Text(text, style) => {
            scalar::read(text, &style).map(scalar::sent).map_err(|message| Problem { place, message: message.to_owned() })
        }
        Content::List(items) => items.into_iter().map(|item| to_json(item, is_damaged)).collect(),
        Content::Map(members) => object(members, is_damaged).map(Value::Object),
    }
}

pub(super) const NOT_UTF_8: &str = "this is not UTF-8: save the file in this encoding";

pub(super) fn is_merge_key(key: &Node) -> bool {
    match &key.content {
        Content::Text(text, Style::Plain) => text == "<<",
        Content::Text(text, Style::Tagged(tag)) => text == "<<" && **tag == *"merge",
        _ => false,
    }
}

fn object(pairs: Vec<(Node, Node)>, is_damaged: bool) -> Result<Map<String, Value>, Problem> {
    let mut members = Map::new();
    let mut merged = BTreeSet::new();
    for (key, value) in pairs {
        let place = key.place.unwrap_or_default();
        let problem = |message: &str| Problem { place, message: message.to_owned() };
        if is_merge_key(&key) {
            let more = to_merge(to_json(value, is_damaged)?).ok_or_else(|| problem("<< needs a mapping, or a list of them"))?;
            merged.extend(more.keys().cloned());
            members.extend(more);
            continue;
        }
        let Content::Text(text, style) = key.content else {
            return Err(problem("a key must be a text. If this is a template of Helm, render it first"));
        };
        if is_damaged && text.contains(char::REPLACEMENT_CHARACTER) {
            return Err(problem(NOT_UTF_8));
        }
        let key = scalar::key(scalar::read(text, &style).map_err(problem)?);
        let key = key.ok_or_else(|| problem("this key is empty: write \"\" if you mean an empty text"))?;
        if members.contains_key(&key) && !merged.remove(&key) {
            return Err(problem(&format!("the key {key} appears twice: remove one, or write --- between two documents")));
        }
        members.insert(key, to_json(value, is_damaged)?);
    }
    Ok(members)
}

/// The members that `<<` adds. The first mapping of a list counts most.
fn to_merge(value: Value) -> Option<Map<String, Value>> {
    let maps = if let Value::Array(items) = value { items } else { vec![value] };
    let mut all = Map::new();
    for map in maps.into_iter().rev() {
        let Value::Object(members) = map else { return None };
        all.extend(members);
    }
    Some(all)
}
