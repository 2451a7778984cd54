//! How much one command reads from manifests. `docs/output.md` states these limits.

use guardian_policy::tree::Limits;

/// The most bytes of one file.
pub(super) const MAX_FILE_BYTES: u64 = 32 << 20;
pub(super) const FILE_TOO_LARGE: &str = "the file is larger than 32 MiB: split it";

/// The memory for the texts and values of all files together.
const MAX_SIZE: usize = 512 << 20;
const TOO_LARGE: &str = "the manifests up to here take more than 512 MiB of memory: name fewer files at a time";

/// The memory that a command may still use for manifests.
pub(crate) struct Budget(usize);

impl Default for Budget {
    fn default() -> Self {
        Self(MAX_SIZE)
    }
}

impl Budget {
    /// The limits for the next document.
    pub(super) const fn limits(&self) -> Limits {
        Limits { size: self.0, when_too_large: TOO_LARGE, copied: 32 << 20, depth: 256 }
    }

    pub(super) const fn spend(&mut self, size: usize) {
        self.0 = self.0.saturating_sub(size);
    }
}

/// Whether this problem has used the budget up, so that no further file could be read.
pub(super) fn is_spent_by(problem: &str) -> bool {
    problem == TOO_LARGE
}
