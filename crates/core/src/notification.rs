//! Decides which problems the controller posts, and when.
//!
//! The [`Outbox`] is stored after the receiver has accepted a message. So a problem arrives at least once, and a new leader repeats at
//! most the last message.
//!
//! | module | what |
//! |---|---|
//! | `outbox` | what has been seen and posted of each problem |
//! | `news`, `ends` | the reports about open problems and about their ends that are due |
//! | `message`, `format` | the messages with these reports, and their bodies for each chat |
//! | `health` | whether messages arrive, and whether the API server reaches the webhook |

mod ends;
mod format;
mod health;
mod message;
mod news;
mod outbox;

pub use format::{Body, Format, is_about_message};
pub use health::{Failing, Health, WebhookState};
pub use message::{Batch, Change, Message, Report, Style};
pub use outbox::Outbox;

use crate::problem::{Kind, Problem};

/// A StatefulSet, or a part of the installation, at one moment.
pub trait Observed {
    /// `NAMESPACE/NAME`, with which the IDs of its problems begin.
    fn name(&self) -> String;

    /// The command that shows the details.
    fn command(&self) -> String;

    /// Its problems.
    fn problems(&self) -> &[Problem];

    /// What it means that the list lacks a problem of this kind, in this pod.
    fn absence(&self, kind: &Kind, pod: Option<&str>) -> Absence;
}

/// Why a problem is no longer listed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Absence {
    /// An observation shows that it has ended.
    Ended,
    /// Nothing shows whether it is still there.
    NotObserved,
    /// A worse problem has taken its place.
    ReplacedBy(Kind),
    /// The database is shut down.
    ShutDown,
    /// The StatefulSet is deleted, or no longer guarded.
    Vanished,
}

#[cfg(test)]
mod tests;
