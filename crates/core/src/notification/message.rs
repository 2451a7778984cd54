//! The body of a notification, as Slack and Mattermost take it.

use jiff::Timestamp;
use serde::Serialize;

/// From this many bytes on, `text` has only the IDs of the problems, and from twice as many only their number. Mattermost takes 16,383 characters.
const DETAILED_BYTES: usize = 6000;

/// One message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Message {
    /// The text for people.
    pub text: String,
    /// Each problem that has begun or ended, for programs.
    pub problems: Vec<Change>,
}

/// The beginning or the end of a problem.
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

impl Message {
    /// The message with which a person tests the receiver.
    #[must_use]
    pub fn test() -> Self {
        Self { text: "This is a test message from stateful-guardian.".to_owned(), problems: Vec::new() }
    }

    pub(super) fn of(mut problems: Vec<Change>) -> Self {
        problems.sort_by_key(|change| change.has_ended);
        let mut text = String::from("stateful-guardian reports:");
        for (shown, change) in problems.iter().enumerate() {
            if text.len() >= 2 * DETAILED_BYTES {
                text += &format!("\nAnd {} more. See `guardian status -A`.", problems.len() - shown);
                break;
            }
            text += &format!("\n{} `{}`", if change.has_ended { "Resolved" } else { "Problem" }, as_text(&change.id));
            if text.len() < DETAILED_BYTES {
                text += &format!(": {}", as_text(&change.text));
            }
        }
        Self { text, problems }
    }
}

/// Slack reads mentions and links between angle brackets. Mattermost reads them after `@` and in `](`, which a zero-width space breaks up.
fn as_text(text: &str) -> String {
    let replacements = [("&", "&amp;"), ("<", "&lt;"), (">", "&gt;"), ("@", "@\u{200b}"), ("](", "]\u{200b}("), ("\n", " ")];
    replacements.into_iter().fold(text.to_owned(), |text, (special, plain)| text.replace(special, plain))
}
