//! A line of the audit trail, and the filter for them.

use guardian_admission::Edit;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;

/// Selects decisions.
#[derive(Clone, Debug, Default)]
pub(crate) struct Filter {
    pub(crate) namespace: Option<String>,
    pub(crate) set: Option<String>,
    pub(crate) user: Option<String>,
    pub(crate) decision: Option<String>,
    pub(crate) reason: Option<String>,
    pub(crate) since: Option<Timestamp>,
}

/// A decision.
#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) time: Timestamp,
    /// The whole line, including fields that a later version has added.
    pub(crate) line: Value,
    pub(crate) fields: Fields,
}

/// The fields that are filtered and shown.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Fields {
    time: Timestamp,
    pub(crate) user: String,
    pub(crate) operation: String,
    pub(crate) kind: String,
    #[serde(default)]
    pub(crate) subresource: Option<String>,
    pub(crate) namespace: String,
    pub(crate) name: String,
    #[serde(default)]
    pub(crate) dry_run: bool,
    pub(crate) decision: String,
    pub(crate) reason: String,
    #[serde(default)]
    pub(crate) message: Option<String>,
    #[serde(default)]
    pub(crate) warnings: Vec<String>,
    #[serde(default)]
    pub(crate) changes: Vec<String>,
    #[serde(default)]
    pub(crate) edits: Vec<Edit>,
    #[serde(default)]
    pub(crate) more_edits: u64,
    #[serde(default)]
    pub(crate) dropped: u64,
    #[serde(default)]
    pub(crate) late: bool,
}

/// The kind of a log line.
pub(super) enum Read {
    /// A decision.
    Entry(Box<Entry>),
    /// Any other log line.
    Other,
    /// A line that is marked as an audit line but cannot be read.
    Malformed,
}

/// Reads a log line. Text in front of the JSON object, as written by `kubectl logs --prefix` and `--timestamps`, is skipped.
pub(super) fn read(line: &[u8]) -> Read {
    let text = String::from_utf8_lossy(line);
    let Some(at) = text.find('{') else { return Read::Other };
    let text = text.get(at..).unwrap_or_default();
    let looks_like_one = || if text.contains("\"log\":\"audit\"") { Read::Malformed } else { Read::Other };
    let Ok(line) = serde_json::from_str::<Value>(text) else { return looks_like_one() };
    if line.get("log").and_then(Value::as_str) != Some("audit") {
        return Read::Other;
    }
    match Fields::deserialize(&line) {
        Ok(fields) => Read::Entry(Box::new(Entry { time: fields.time, line, fields })),
        Err(_) => Read::Malformed,
    }
}

impl Filter {
    /// Whether the entry matches.
    pub(super) fn takes(&self, entry: &Entry) -> bool {
        let f = &entry.fields;
        let is = |wanted: &Option<String>, value: &str| wanted.as_ref().is_none_or(|wanted| wanted == value);
        let of_a_set = f.kind.ends_with("/StatefulSet") || f.subresource.as_deref() == Some("scale");
        is(&self.namespace, &f.namespace)
            && self.set.as_ref().is_none_or(|set| of_a_set && *set == f.name)
            && is(&self.user, &f.user)
            && is(&self.decision, &f.decision)
            && is(&self.reason, &f.reason)
            && self.since.is_none_or(|since| entry.time >= since)
    }
}
