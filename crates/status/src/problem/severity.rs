//! How urgent a problem is, and how long it has to last before it needs a person.

use jiff::SignedDuration;
use serde::Serialize;

/// How long a problem has to last before it is posted, if a restart can cause it.
pub const AFTER_RESTART: SignedDuration = SignedDuration::from_mins(1);
/// How long a problem has to last before it is posted, if the guardian often mends it.
pub const AFTER_REPAIR: SignedDuration = SignedDuration::from_mins(5);
/// How long a problem has to last before it is posted, if it usually ends by itself.
pub const AFTER_WAIT: SignedDuration = SignedDuration::from_mins(30);

/// How urgent a problem is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Severity {
    /// The application works, but somebody has to act.
    #[default]
    Warning,
    /// The application is affected, or data is at risk.
    Critical,
}
