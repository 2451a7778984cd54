//! The times to which a database can be restored.

use std::fmt::{self, Display, Formatter};

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

/// Every moment from one time to another, both included.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Window {
    /// The end of its oldest base backup.
    pub from: Timestamp,
    /// Its last mark in the log.
    pub to: Timestamp,
}

/// In whole seconds, and so that both times can be given to a restore.
impl Display for Window {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let from = self.from.saturating_add(SignedDuration::from_nanos(999_999_999)).unwrap_or(self.from);
        if from > self.to {
            write!(f, "from {} to {}", self.from, self.to)
        } else {
            write!(f, "from {from:.0} to {:.0}", self.to)
        }
    }
}
