//! Decides which problems the controller posts, and when.
//!
//! The [`Outbox`] is stored after the receiver has accepted a message. So a problem arrives at least once, and a new leader repeats at
//! most the last message.
//!
//! | module | what |
//! |---|---|
//! | `observed` | the problems of a StatefulSet at one moment |
//! | `outbox`, `tracked` | what has been seen and posted of each problem |
//! | `news`, `ends` | the reports about open problems and about their ends that are due |
//! | `message`, `format` | the messages with these reports, and their bodies for each chat |
//! | `health`, `webhook` | whether messages arrive, and whether the API server reaches the webhook |

mod ends;
mod format;
mod health;
mod message;
mod news;
mod observed;
mod outbox;
mod tracked;
mod webhook;

pub use format::{Body, Change, Format, Message, is_about_message};
pub use health::{Failing, Health};
pub use message::{Batch, Report, Style};
pub use observed::{Absence, Observed};
pub use outbox::Outbox;
pub use webhook::{Reach, WebhookState};

#[cfg(test)]
mod tests;
