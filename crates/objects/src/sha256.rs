//! SHA-256 as text.

use sha2::{Digest as _, Sha256};

/// The first `bytes` bytes of the digest of all parts together, as hexadecimal digits.
pub fn digits<P: AsRef<[u8]>>(parts: impl IntoIterator<Item = P>, bytes: usize) -> String {
    let digest = parts.into_iter().fold(Sha256::new(), Sha256::chain_update);
    digest.finalize().iter().take(bytes).map(|byte| format!("{byte:02x}")).collect()
}
