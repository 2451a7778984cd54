//! The body that each chat takes, and how a text stays text in it.

use jiff::Timestamp;
use serde::Serialize;
use serde_json::{Value, json};

/// A zero-width space. It breaks up markup for which a chat has no escape.
const BREAK: char = '\u{200b}';
/// Discord's flag that keeps it from showing previews of links.
const SUPPRESS_EMBEDS: u8 = 1 << 2;

/// A kind of receiver.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Format {
    /// Slack, Mattermost, or a server of the user. Only this body has the list `problems`.
    #[default]
    Slack,
    /// A webhook of a Discord channel.
    Discord,
    /// A workflow of Microsoft Teams that posts an Adaptive Card.
    Teams,
    /// A webhook of a space in Google Chat.
    GoogleChat,
    /// A topic of ntfy.
    Ntfy,
}

/// One message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Message {
    /// The text for people, escaped for its format.
    pub text: String,
    /// Each problem that has begun, changed or ended, for programs.
    pub problems: Vec<Change>,
    /// Whether it reports a critical problem.
    #[serde(skip)]
    pub is_critical: bool,
}

/// The beginning, a change or the end of a problem.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Change {
    /// `NAMESPACE/SET/KIND`.
    pub id: String,
    /// When the problem was first seen.
    pub since: Timestamp,
    /// Whether this is its end.
    #[serde(rename = "resolved")]
    pub has_ended: bool,
    /// What is wrong.
    pub text: String,
}

/// The headers and the content of a request.
#[derive(Debug)]
pub struct Body {
    /// The headers, among them `content-type`.
    pub headers: Vec<(&'static str, &'static str)>,
    /// The content.
    pub content: String,
}

impl Format {
    const NAMES: [(&str, Self); 6] = [
        ("slack", Self::Slack),
        ("mattermost", Self::Slack),
        ("discord", Self::Discord),
        ("teams", Self::Teams),
        ("google-chat", Self::GoogleChat),
        ("ntfy", Self::Ntfy),
    ];

    /// The format with this name.
    ///
    /// # Errors
    /// If there is none. The message does not repeat the name, because that is from a Secret.
    pub fn named(name: &str) -> Result<Self, String> {
        let found = Self::NAMES.iter().find(|(known, _)| known.eq_ignore_ascii_case(name));
        let names = Self::NAMES.map(|(name, _)| name).join(", ");
        found.map(|(_, format)| *format).ok_or_else(|| format!("`format` in the Secret has to be one of {names}"))
    }

    /// The format of a well-known service. An address that makes Discord or ntfy read the default body keeps getting that.
    #[must_use]
    pub fn of_address(host: &str, path: &str, query: &str) -> Self {
        let is_in = |domain: &str| host.strip_suffix(domain).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'));
        let has_template =
            query.split('&').any(|pair| ["tpl=", "template=", "x-template="].iter().any(|key| pair.starts_with(key)));
        if (is_in("discord.com") || is_in("discordapp.com")) && !path.trim_end_matches('/').ends_with("/slack") {
            Self::Discord
        } else if is_in("chat.googleapis.com") {
            Self::GoogleChat
        } else if is_in("api.powerplatform.com") || is_in("logic.azure.com") {
            Self::Teams
        } else if is_in("ntfy.sh") && !has_template {
            Self::Ntfy
        } else {
            Self::Slack
        }
    }

    /// The query of the address for a message. Without `wait`, Discord reports no error for a message that it has not saved.
    #[must_use]
    pub fn query(self, given: &str) -> String {
        let mut pairs = Vec::from_iter(given.split('&').filter(|pair| !pair.is_empty()));
        if self == Self::Discord && !pairs.iter().any(|pair| pair.starts_with("wait=")) {
            pairs.push("wait=true");
        }
        pairs.join("&")
    }

    /// The request that posts a message.
    #[must_use]
    pub fn body(self, message: &Message) -> Body {
        let document = match self {
            Self::Slack => serde_json::to_string(message).unwrap_or_default(),
            Self::Discord => {
                json!({"content": message.text, "allowed_mentions": {"parse": []}, "flags": SUPPRESS_EMBEDS}).to_string()
            }
            Self::Teams => adaptive_card(&message.text).to_string(),
            Self::GoogleChat => json!({"text": message.text}).to_string(),
            Self::Ntfy => {
                let priority = if message.is_critical { "high" } else { "default" };
                let headers = vec![("content-type", "text/plain; charset=utf-8"), ("x-priority", priority)];
                return Body { headers, content: message.text.clone() };
            }
        };
        Body { headers: vec![("content-type", "application/json")], content: document }
    }

    /// Escapes one line. What is between backticks stays code, and nothing else becomes a mention, a link or other markup.
    pub(super) fn as_text(self, line: &str) -> String {
        let line = line.replace(char::is_control, " ");
        match self {
            // Slack reads mentions and links between angle brackets. Mattermost reads them after `@` and in `](`.
            Self::Slack => {
                let entities = line.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
                entities.replace('@', &format!("@{BREAK}")).replace("](", &format!("]{BREAK}("))
            }
            Self::Discord => outside_of_code(&line, |text| {
                let escape = |letter: char| "\\*_~|[]<>".contains(letter).then_some('\\').into_iter().chain([letter]);
                text.chars().flat_map(escape).collect()
            }),
            // A card replaces `{{DATE(...)}}` also in plain text.
            Self::Teams => line.replace("{{", &format!("{{{BREAK}{{{BREAK}")),
            Self::GoogleChat => line.replace('<', "‹").replace('>', "›"),
            Self::Ntfy => line,
        }
    }
}

fn outside_of_code(line: &str, escape: impl Fn(&str) -> String) -> String {
    let parts: Vec<&str> = line.split('`').collect();
    let is_code = |index: usize| index % 2 == 1 && index + 1 < parts.len();
    let escaped = parts.iter().enumerate().map(|(index, part)| if is_code(index) { (*part).to_owned() } else { escape(part) });
    escaped.collect::<Vec<_>>().join("`")
}

/// A `TextRun` is the element of a card that reads no Markdown.
fn adaptive_card(text: &str) -> Value {
    let run = |(index, part): (usize, &str)| {
        let font = if index % 2 == 1 { "monospace" } else { "default" };
        (!part.is_empty()).then(|| json!({"type": "TextRun", "text": part, "fontType": font}))
    };
    let block =
        |line: &str| json!({"type": "RichTextBlock", "inlines": Vec::from_iter(line.split('`').enumerate().filter_map(run))});
    let blocks: Vec<Value> = text.lines().filter(|line| !line.is_empty()).map(block).collect();
    let card = json!({"type": "AdaptiveCard", "version": "1.2", "body": blocks, "msteams": {"width": "Full"}});
    json!({"type": "message", "attachments": [{"contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": null, "content": card}]})
}

/// Whether this status of a response can mean that the receiver will never accept that message, although it accepts others.
/// A server error counts only when the delivery has kept failing.
#[must_use]
pub const fn is_about_message(status: u16, keeps_failing: bool) -> bool {
    match status {
        401 | 404 | 408 | 410 | 429 => false,
        400..500 => true,
        500 => keeps_failing,
        _ => false,
    }
}
