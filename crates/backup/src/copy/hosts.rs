//! Finds the names of namespaces in the texts of manifests. A chart writes its own namespace into host names, so an unchanged copy
//! would join the original.

use std::collections::BTreeSet;

use base64_simd::STANDARD;
use guardian_objects::{Object, Secret, Typed as _};
use serde_json::{Value, json};

/// Moves manifests from one namespace to another.
pub(super) struct Move<'a> {
    pub(super) from: &'a str,
    pub(super) to: &'a str,
    /// The Services among the manifests.
    pub(super) services: BTreeSet<&'a str>,
    /// The namespaces of the cluster, as far as they are known. Only they tell `db.prod` from a domain.
    pub(super) namespaces: &'a BTreeSet<String>,
}

/// A namespace that a field names, other than that of the manifests.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Foreign {
    pub(super) path: String,
    pub(super) namespace: String,
}

impl Move<'_> {
    /// Writes the new namespace into every field of the object that names the old one, and returns the fields that name others.
    pub(super) fn apply(&self, object: &mut Object) -> Vec<Foreign> {
        let mut foreign = Vec::new();
        let is_secret = object.kind() == Secret::KIND;
        // A host can be in any text of any kind, also in a field that the guardian does not know.
        let mut fields = std::mem::take(object).into_json();
        for (key, value) in fields.as_object_mut().into_iter().flatten() {
            match (key.as_str(), value) {
                ("data", Value::Object(data)) if is_secret => {
                    data.iter_mut().for_each(|(key, value)| self.in_base64(key, value, &mut foreign));
                }
                (_, value) => self.in_value(key, key, value, &mut foreign),
            }
        }
        *object = Object::from_json(fields);
        foreign
    }

    fn in_base64(&self, key: &str, value: &mut Value, foreign: &mut Vec<Foreign>) {
        let bytes = value.as_str().and_then(|encoded| STANDARD.decode_to_vec(encoded).ok());
        let Some(mut text) = bytes.and_then(|bytes| String::from_utf8(bytes).ok()) else { return };
        self.in_field(&format!("data.{key}"), key, &mut text, foreign);
        *value = json!(STANDARD.encode_to_string(text));
    }

    /// `name` says what the value is: its key, or the name of its variable.
    fn in_value(&self, path: &str, name: &str, value: &mut Value, foreign: &mut Vec<Foreign>) {
        match value {
            Value::String(text) => self.in_field(path, name, text, foreign),
            Value::Array(items) => {
                for (at, item) in items.iter_mut().enumerate() {
                    self.in_value(&format!("{path}[{at}]"), "", item, foreign);
                }
            }
            Value::Object(fields) => {
                let variable = fields.get("name").and_then(Value::as_str).unwrap_or_default().to_owned();
                for (key, value) in fields {
                    self.in_value(&format!("{path}.{key}"), if key == "value" { &variable } else { key }, value, foreign);
                }
            }
            _ => {}
        }
    }

    fn in_field(&self, path: &str, name: &str, text: &mut String, foreign: &mut Vec<Foreign>) {
        let mut others = BTreeSet::new();
        let is_namespace = name.to_ascii_lowercase().ends_with("namespace");
        let is_reference = name == "namespace" && (path.starts_with("metadata.") || path.starts_with("subjects["));
        if is_namespace && text == self.from {
            self.to.clone_into(text);
        } else if is_reference && !text.is_empty() || is_namespace && self.namespaces.contains(text) {
            others.insert(text.clone());
        } else {
            let is_comment = |line: &str| line.trim_start().starts_with('#');
            let moved = |line: &str| if is_comment(line) { line.to_owned() } else { self.in_line(line, &mut others) };
            *text = text.split_inclusive('\n').map(moved).collect();
        }
        foreign.extend(others.into_iter().map(|namespace| Foreign { path: path.to_owned(), namespace }));
    }

    fn in_line(&self, text: &str, others: &mut BTreeSet<String>) -> String {
        let is_of_host = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '.' | '_');
        let (mut moved, mut rest) = (String::with_capacity(text.len()), text);
        while let Some(start) = rest.find(is_of_host) {
            let (before, from_word) = rest.split_at(start);
            let (word, after) = from_word.split_at(from_word.find(|c| !is_of_host(c)).unwrap_or(from_word.len()));
            moved.push_str(before);
            let mut labels: Vec<&str> = word.split('.').collect();
            if let Some(label) = self.namespace_in(&labels, &moved, after).and_then(|at| labels.get_mut(at)) {
                if *label == self.from {
                    *label = self.to;
                } else {
                    others.insert((*label).to_owned());
                }
            }
            moved.push_str(&labels.join("."));
            rest = after;
        }
        moved + rest
    }

    /// Which label of a word is a namespace, given the text around the word.
    fn namespace_in(&self, labels: &[&str], before: &str, after: &str) -> Option<usize> {
        let is_known = |label: &str| label == self.from || self.namespaces.contains(label);
        if labels.starts_with(&["kubernetes", "default"]) {
            return None;
        }
        if let Some(at) = labels.iter().position(|label| *label == "svc").and_then(|at| at.checked_sub(1)) {
            // In front of the first dot, there may be a variable: `$NAMESPACE.svc`.
            let label = labels.get(at)?;
            return (if at == 0 { is_known(label) && !before.ends_with('$') } else { !label.is_empty() }).then_some(at);
        }
        let is_namespace = match labels {
            [word] => {
                let setting = before.trim_end_matches([' ', '=', ':', '"', '\'']).as_bytes().last_chunk::<9>();
                *word == self.from && setting.is_some_and(|setting| setting.eq_ignore_ascii_case(b"namespace"))
            }
            [.., service, last] if self.services.contains(service) && *last == self.from => true,
            // `db-0.db` is a pod behind its Service, even if a namespace has the name of that Service.
            [.., last] => {
                let has_port = after.strip_prefix(':').is_some_and(|port| port.starts_with(|c: char| c.is_ascii_digit()));
                let is_host = has_port || ["//", "@", "host="].iter().any(|prefix| before.ends_with(prefix));
                is_host && is_known(last) && !self.services.contains(last)
            }
            [] => false,
        };
        is_namespace.then(|| labels.len() - 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn moved(json: Value) -> (Value, Vec<String>) {
        let mut object = Object::from_json(json);
        let namespaces = ["shop", "prod", "db", "default"].map(str::to_owned).into();
        let foreign = Move { from: "shop", to: "drill", services: ["db"].into(), namespaces: &namespaces }.apply(&mut object);
        (object.into_json(), foreign.iter().map(|found| format!("{} {}", found.path, found.namespace)).collect())
    }

    #[test]
    fn the_own_namespace_becomes_that_of_the_drill() {
        for (text, expected) in [
            ("db-0.db.shop.svc.cluster.local:5432,db-1.db.shop.svc", "db-0.db.drill.svc.cluster.local:5432,db-1.db.drill.svc"),
            ("$(POD).db.shop.svc *.shop.svc", "$(POD).db.drill.svc *.drill.svc"),
            ("replicaof db-0.db.shop 6379", "replicaof db-0.db.drill 6379"),
            ("redis://cache.shop/0 ${NAME}.shop:80", "redis://cache.drill/0 ${NAME}.drill:80"),
            ("DOMAIN=shop.svc.cluster.local", "DOMAIN=drill.svc.cluster.local"),
            ("ä --namespace=shop; NAMESPACE=\"shop\"", "ä --namespace=drill; NAMESPACE=\"drill\""),
        ] {
            assert_eq!(moved(json!({"a": text})), (json!({"a": expected}), vec![]));
        }
    }

    #[test]
    fn other_texts_stay() {
        for text in [
            "shop",
            "create database shop; select * from shop.orders",
            "db-0.db:5432",
            "db.$(POD_NAMESPACE).svc db.$POD_NAMESPACE.svc db.${NS}.svc db.$prod.svc",
            "https://kubernetes.default.svc:443 https://example.com:443",
            "/etc/db.prod",
            "start\n  # such as db-0.db.ns.svc\n",
        ] {
            assert_eq!(moved(json!({"a": text})), (json!({"a": text}), vec![]));
        }
    }

    #[test]
    fn another_namespace_is_found_with_its_field() {
        let env = json!([{"name": "A", "value": "db.unknown.svc"}, {"name": "B", "value": "x@db.prod"}, {"name": "DB_NAMESPACE", "value": "prod"}]);
        let (_, found) = moved(json!({"env": env, "subjects": [{"namespace": "other"}]}));
        assert_eq!(found, ["env[0].value unknown", "env[1].value prod", "env[2].value prod", "subjects[0].namespace other"]);
    }

    #[test]
    fn secrets_are_decoded_and_binary_ones_stay() {
        let encoded = |bytes: &[u8]| json!(STANDARD.encode_to_string(bytes));
        let secret = |url: &str| json!({"kind": "Secret", "data": {"url": encoded(url.as_bytes()), "key": encoded(&[0xff, 0])}});
        assert_eq!(moved(secret("pg://a:b@db.shop.svc/x")), (secret("pg://a:b@db.drill.svc/x"), vec![]));
        assert_eq!(moved(secret("pg://a:b@db.prod.svc/x")).1, ["data.url prod"]);
    }
}
