//! The rules of each chat, from its documentation. A request that breaks one is refused, and so is a text that would become markup.

use axum::http::{HeaderMap, StatusCode};
use serde_json::{Value, json};

type Shown = Result<String, StatusCode>;

fn require(rule: bool) -> Result<(), StatusCode> {
    if rule { Ok(()) } else { Err(StatusCode::BAD_REQUEST) }
}

fn document(headers: &HeaderMap, body: &str) -> Result<Value, StatusCode> {
    require(headers["content-type"] == "application/json")?;
    serde_json::from_str(body).map_err(|_| StatusCode::BAD_REQUEST)
}

fn text(value: &Value, most_characters: usize) -> Shown {
    let text = value.as_str().unwrap_or_default();
    require((1..=most_characters).contains(&text.chars().count()))?;
    Ok(text.to_owned())
}

fn has_only(document: &Value, keys: &[&str]) -> bool {
    document.as_object().is_some_and(|object| object.keys().all(|key| keys.contains(&key.as_str())))
}

/// Slack splits a text above 4,000 characters, and reads mentions and links between angle brackets.
pub(super) fn slack(headers: &HeaderMap, body: &str) -> Shown {
    let text = text(&document(headers, body)?["text"], 4000)?;
    require(!text.contains(['<', '>'])).map(|()| text)
}

pub(super) fn mattermost(headers: &HeaderMap, body: &str) -> Shown {
    let text = text(&document(headers, body)?["text"], 16_383)?;
    let has_mention = text.split('@').skip(1).any(|rest| rest.starts_with(char::is_alphanumeric));
    require(!has_mention && !text.contains("](") && !text.contains("\n#")).map(|()| text)
}

pub(super) fn discord(headers: &HeaderMap, body: &str) -> Shown {
    let document = document(headers, body)?;
    require(
        has_only(&document, &["content", "allowed_mentions", "flags"]) && document["allowed_mentions"] == json!({"parse": []}),
    )?;
    let text = text(&document["content"], 2000)?;
    let prose: String = text.lines().flat_map(|line| line.split('`').step_by(2)).collect();
    let is_unescaped = |(at, _): (usize, &str)| !prose[..at].ends_with('\\');
    require(!prose.match_indices(['*', '[', '<']).any(is_unescaped) && !text.contains("\n#")).map(|()| text)
}

/// A workflow posts the Adaptive Card in `attachments`, up to 28 KB. Only a `TextRun` reads no Markdown, but it still has date functions.
pub(super) fn teams(headers: &HeaderMap, body: &str) -> Shown {
    let document = document(headers, body)?;
    let attachment = &document["attachments"][0];
    require(body.len() <= 28_000 && document["type"] == "message")?;
    require(
        attachment["contentType"] == "application/vnd.microsoft.card.adaptive" && attachment["content"]["type"] == "AdaptiveCard",
    )?;
    let mut shown = String::new();
    for block in attachment["content"]["body"].as_array().ok_or(StatusCode::BAD_REQUEST)? {
        for run in block["inlines"].as_array().ok_or(StatusCode::BAD_REQUEST)? {
            require(block["type"] == "RichTextBlock" && run["type"] == "TextRun")?;
            shown += &text(&run["text"], 28_000)?;
        }
    }
    require(!shown.contains("{{")).map(|()| shown)
}

/// Google Chat refuses unknown fields, and reads mentions and links between angle brackets.
pub(super) fn google_chat(headers: &HeaderMap, body: &str) -> Shown {
    let document = document(headers, body)?;
    let text = text(&document["text"], 4096)?;
    require(has_only(&document, &["text"]) && !text.contains('<')).map(|()| text)
}

/// ntfy shows the body as it is, and turns one above 4,096 bytes into an attachment.
pub(super) fn ntfy(headers: &HeaderMap, body: &str) -> Shown {
    let is_plain = headers["content-type"].as_bytes().starts_with(b"text/plain") && !body.starts_with('{');
    let has_priority = ["min", "low", "default", "high", "max"].iter().any(|priority| headers["x-priority"] == priority);
    require(is_plain && has_priority && body.len() <= 4096).map(|()| body.to_owned())
}
