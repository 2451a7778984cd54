//! The beginning of a hold.

use guardian_hook::protocol::MAX_TAIL;

/// The line with which a command says that it holds; without one, its first output says so.
pub(super) struct Awaited<'a> {
    line: Option<&'a str>,
    /// The last line, as long as it is not complete.
    pub(super) printed: Vec<u8>,
    has_come: bool,
}

impl<'a> Awaited<'a> {
    pub(super) const fn new(line: Option<&'a str>) -> Self {
        Self { line, printed: Vec::new(), has_come: false }
    }

    /// Whether it comes with this output. Nothing that was printed is kept then: a command may hold, and print, for hours.
    pub(super) fn comes_with(&mut self, bytes: &[u8]) -> bool {
        if self.has_come {
            return false;
        }
        self.printed.extend(bytes);
        let end = self.printed.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1);
        let whole: Vec<u8> = self.printed.drain(..end).collect();
        self.printed.truncate(MAX_TAIL);
        let is_it = |line: &str| String::from_utf8_lossy(&whole).lines().any(|printed| printed.trim() == line.trim());
        self.has_come = self.line.is_none_or(is_it);
        self.has_come
    }
}
