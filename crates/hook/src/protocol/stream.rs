//! Output that a run sends while it runs, in lines before the outcome.

use alloc::string::String;
use alloc::vec::Vec;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};

/// After so many bytes of output, the runner asks for a [`Streamed::Receipt`].
pub const RECEIPT_BYTES: usize = 256 * 1024;
/// The runner stops reading from the program while so many receipts are missing.
pub const OPEN_RECEIPTS: usize = 16;

/// A line of `guardian-hook run` before the outcome, if the request has `stream`. Older runners print none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Streamed {
    /// Part of standard output.
    Stdout {
        /// In base64, because it may not be text.
        data: String,
    },
    /// Part of standard output follows this line without any encoding. It replaces `Stdout` if the request has `raw`.
    Raw {
        /// The number of bytes that follow.
        length: u64,
    },
    /// The client writes one byte to standard input when it reads this line. It is only sent if the request has `receipts`.
    Receipt,
    /// Part of standard error.
    Stderr {
        /// In base64.
        data: String,
    },
    /// Bytes are missing here because they were not read in time. The outcome contains the end of each stream in any case.
    Dropped {
        /// Missing bytes of standard output.
        #[serde(default)]
        stdout: u64,
        /// Missing bytes of standard error.
        #[serde(default)]
        stderr: u64,
    },
    /// A line that only newer runners print.
    #[serde(other)]
    Unknown,
}

impl Streamed {
    /// A line with some bytes of standard output or standard error.
    #[must_use]
    pub fn of(is_stderr: bool, bytes: &[u8]) -> Self {
        let data = STANDARD.encode(bytes);
        if is_stderr { Self::Stderr { data } } else { Self::Stdout { data } }
    }

    /// The bytes, and whether they are from standard error; `None` if the line has none or they are invalid.
    #[must_use]
    pub fn bytes(&self) -> Option<(bool, Vec<u8>)> {
        let (is_stderr, data) = match self {
            Self::Stdout { data } => (false, data),
            Self::Stderr { data } => (true, data),
            Self::Raw { .. } | Self::Receipt | Self::Dropped { .. } | Self::Unknown => return None,
        };
        Some((is_stderr, STANDARD.decode(data).ok()?))
    }
}
