//! What an Event says.

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Event;

/// The reason, the message and the time of an Event.
pub fn in_words(event: &Event) -> (&str, &str, Option<Timestamp>) {
    let last = event.last_timestamp.as_ref().map(|time| time.0).or(event.event_time.as_ref().map(|time| time.0));
    (event.reason.as_deref().unwrap_or_default(), event.message.as_deref().unwrap_or_default(), last)
}
