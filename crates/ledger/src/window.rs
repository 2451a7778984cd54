//! The times to which a database can be restored.

use std::fmt::{self, Display, Formatter};

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

/// Every moment from one time to another, both included.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Window {
    /// The end of its oldest base backup.
    pub from: Timestamp,
    /// Its last mark in the log.
    pub to: Timestamp,
    /// The time from which on its log was checked when it was stored. The CronJobs of earlier releases compare only the names of segments.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checked_from: Option<Timestamp>,
}

impl Window {
    /// Which checks some of its moments lack, as a sentence.
    #[must_use]
    pub fn lacking_checks(&self) -> Option<String> {
        let (moments, remedy) = match self.checked_from {
            Some(checked) if checked <= self.from => return None,
            Some(checked) => (format!("The moments before {checked:.0}"), ""),
            None => ("These moments".to_owned(), " Repeat `guardian backup schedule`, and make a base backup."),
        };
        Some(format!(
            "{moments} need log that an earlier guardian has stored. It was not checked for a volume that was put back, for \
             wal_level=minimal, or for tablespaces.{remedy}"
        ))
    }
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
