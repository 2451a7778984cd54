//! The mark with which a command's output ends. It has the exit code.

use memchr::memmem::Finder;
use tokio::io::{AsyncWriteExt as _, DuplexStream};

/// The number of digits of the exit code.
const CODE_DIGITS: usize = 3;

/// What a command reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stdin {
    /// It reads nothing.
    Empty,
    /// It reads what the caller sends. The caller keeps the input open until the command has ended.
    KeptOpen,
    /// It reads until the caller closes the input. Its output has to be small.
    ClosedByCaller,
}

/// A control character and a random number. The command line has the character only as an escape, so no list of processes contains the mark.
#[derive(Clone, Copy)]
pub(super) struct EndMark(u128);

impl EndMark {
    pub(super) fn new() -> Self {
        Self(fastrand::u128(..))
    }

    pub(super) fn text(self) -> String {
        format!("\u{1e}{:032x}", self.0)
    }

    /// The words that run the command after them, and then print the mark on both outputs.
    ///
    /// Kubernetes can discard output that is still in transit when an exec ends, so the shell stays until its input is closed. It prints in
    /// the background, because a container runtime neither reads nor closes the output of a client that is gone. Its own exit code is 0,
    /// so any other one means that it was killed or never started.
    pub(super) fn wrapper(self, shell: &str, stdin: Stdin) -> [String; 4] {
        let print = format!(r"printf '\036{:032x}%0{CODE_DIGITS}d' $code", self.0);
        let input = if stdin == Stdin::Empty { " < /dev/null" } else { "" };
        let stay = if stdin == Stdin::ClosedByCaller { "" } else { " & while read -r _; do :; done; kill $! 2> /dev/null; wait" };
        let script = format!(r#"(exec "$@"){input}; code=$?; {{ {print} >&2; {print}; }}{stay}; exit 0"#);
        [shell, "-c", &script, "sh"].map(str::to_owned)
    }
}

/// Passes one output of a command on, up to the mark. It delays only bytes that may be the beginning of the mark.
pub(super) struct UntilMark {
    mark: Finder<'static>,
    to: DuplexStream,
    held: Vec<u8>,
    /// The exit code, once the whole mark has arrived.
    pub(super) code: Option<u8>,
}

impl UntilMark {
    pub(super) fn new(mark: EndMark, to: DuplexStream) -> Self {
        Self { mark: Finder::new(&mark.text()).into_owned(), to, held: Vec::new(), code: None }
    }

    pub(super) async fn take(&mut self, piece: &[u8]) {
        if self.code.is_some() {
            return;
        }
        let mut joined = std::mem::take(&mut self.held);
        let bytes = if joined.is_empty() {
            piece
        } else {
            joined.extend_from_slice(piece);
            &joined
        };
        let (output, rest) = bytes.split_at(self.start_of_mark(bytes));
        let mark_length = self.mark.needle().len();
        let digits = rest.get(mark_length..mark_length + CODE_DIGITS);
        self.code = digits.and_then(|digits| str::from_utf8(digits).ok()?.parse().ok());
        self.held.extend(rest.iter().take(mark_length + CODE_DIGITS));
        // The caller drops an output that it does not want.
        drop(self.to.write_all(output).await);
    }

    /// Where the mark begins, also if only a part of it has arrived. Without one, this is the end.
    fn start_of_mark(&self, bytes: &[u8]) -> usize {
        let mark = self.mark.needle();
        let mut near_end = bytes.len().saturating_sub(mark.len())..bytes.len();
        let partial = || near_end.find(|start| mark.starts_with(bytes.split_at(*start).1));
        self.mark.find(bytes).or_else(partial).unwrap_or(bytes.len())
    }
}
