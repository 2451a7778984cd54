//! How long a problem has to last before it needs a person.

use jiff::SignedDuration;

/// How long a problem has to last before it is posted, if a restart can cause it.
pub const AFTER_RESTART: SignedDuration = SignedDuration::from_mins(1);
/// How long a problem has to last before it is posted, if the guardian often mends it.
pub const AFTER_REPAIR: SignedDuration = SignedDuration::from_mins(5);
/// How long a problem has to last before it is posted, if it usually ends by itself.
pub const AFTER_WAIT: SignedDuration = SignedDuration::from_mins(30);
