//! Standard output for a command that has to finish its work even if its reader has gone, as `head` does early.

use std::io::{self, ErrorKind, Write};

/// Drops what is written to a closed pipe, so that the exit code still says what the command has done or found.
pub(in crate::cli) struct Stdout<W>(W);

/// Standard output that shows colours only on a terminal.
pub(in crate::cli) type Styled = Stdout<anstream::Stdout>;

pub(in crate::cli) fn styled() -> Styled {
    Stdout(anstream::stdout())
}

/// Standard output that passes every byte on.
pub(in crate::cli) fn verbatim() -> Stdout<io::Stdout> {
    Stdout(io::stdout())
}

impl<W: Write> Write for Stdout<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        unless_closed(self.0.write_all(bytes)).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        unless_closed(self.0.flush())
    }
}

fn unless_closed(written: io::Result<()>) -> io::Result<()> {
    written.or_else(|error| if error.kind() == ErrorKind::BrokenPipe { Ok(()) } else { Err(error) })
}
