//! An object as the API server stores it.

use guardian_objects::Model;
use serde_json::{Map, Value};

/// The maps of texts in which a key without a value has an empty text. Anywhere else, it counts as not written.
const TEXTS: [&str; 5] = ["labels", "annotations", "matchLabels", "nodeSelector", "data"];

/// The object without keys that have no value, such as the `resources:` that charts print.
pub(crate) fn stored<M: Model>(object: &M) -> M {
    M::wrap(without_nulls(M::peel_ref(object)))
}

fn without_nulls(json: &Value) -> Value {
    match json {
        Value::Object(members) => Value::Object(members.iter().filter_map(member).collect()),
        Value::Array(items) => items.iter().map(without_nulls).collect(),
        other => other.clone(),
    }
}

fn member((key, value): (&String, &Value)) -> Option<(String, Value)> {
    let value = match value {
        Value::Null => return None,
        Value::Object(texts) if TEXTS.contains(&key.as_str()) => texts.iter().map(text).collect::<Map<_, _>>().into(),
        value => without_nulls(value),
    };
    Some((key.clone(), value))
}

fn text((key, value): (&String, &Value)) -> (String, Value) {
    (key.clone(), if value.is_null() { "".into() } else { value.clone() })
}

#[cfg(test)]
mod tests {
    use guardian_objects::Object;
    use serde_json::json;

    #[test]
    fn keys_without_a_value_are_not_written_or_an_empty_text() {
        let written = json!({
            "metadata": {"labels": {"app": null, "a": "b"}, "annotations": null},
            "spec": {"containers": [{"resources": null, "args": [null]}]},
        });
        let stored = json!({"metadata": {"labels": {"app": "", "a": "b"}}, "spec": {"containers": [{"args": [null]}]}});
        assert_eq!(super::stored(&Object::from_json(written)), stored);
    }
}
