//! The ConfigMap of a built-in policy, as a text and packed with gzip.

use std::collections::BTreeMap;
use std::io::{self, Read as _};

use flate2::Compression;
use flate2::bufread::{GzDecoder, GzEncoder};

/// The key of the ConfigMap that has the policy itself.
pub const POLICY_KEY: &str = "policy.yaml";

/// Packs a manifest. The same text always gives the same bytes.
pub fn pack(manifest: &str) -> io::Result<Vec<u8>> {
    let mut packed = Vec::new();
    GzEncoder::new(manifest.as_bytes(), Compression::best()).read_to_end(&mut packed)?;
    Ok(packed)
}

/// The text of a packed manifest.
///
/// # Errors
/// If the bytes are damaged.
pub fn unpack(packed: &[u8]) -> io::Result<String> {
    io::read_to_string(GzDecoder::new(packed))
}

/// One key of `data`, as a literal block.
pub fn block(key: &str, text: &str) -> String {
    format!("  {key}: |\n{}", prefixed("    ", text))
}

/// Puts a prefix before each line. An empty line gets no trailing spaces.
pub fn prefixed(prefix: &str, text: &str) -> String {
    text.lines().map(|line| format!("{}{line}\n", if line.is_empty() { prefix.trim_end() } else { prefix })).collect()
}

/// The `data` of a generated manifest. It has only literal blocks, so the webhook need not wait for a YAML parser. A test shows that
/// such a parser reads the same from each manifest.
pub fn data(manifest: &str) -> BTreeMap<String, String> {
    let mut blocks: Vec<(String, String)> = Vec::new();
    for line in manifest.lines().skip_while(|line| *line != "data:") {
        let content = if line.is_empty() { Some(line) } else { line.strip_prefix("    ") };
        if let Some((content, (_, text))) = content.zip(blocks.last_mut()) {
            text.extend([content, "\n"]);
        } else if let Some(key) = line.strip_suffix(": |") {
            blocks.push((key.trim_start().to_owned(), String::new()));
        }
    }
    // YAML drops the empty lines at the end of a block.
    blocks.into_iter().map(|(key, text)| (key, [text.trim_end_matches('\n'), "\n"].concat())).collect()
}
