//! Messages for people on standard error.

use std::fmt::{self, Display, Formatter};
use std::io::IsTerminal as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// Writes a line to standard error. If that is closed or full, the command continues.
macro_rules! say {
    ($($text:tt)*) => {{
        use std::io::Write as _;
        let _ = writeln!(anstream::stderr(), $($text)*);
    }};
}

/// Replaces control characters, which a terminal would execute. Much of the shown text was written by others.
pub(crate) fn printable(text: &str) -> String {
    text.chars().map(|c| if c.is_control() { ' ' } else { c }).collect()
}

/// What is added to messages about changes that are not stored.
pub(crate) const fn dry(is_dry_run: bool) -> &'static str {
    if is_dry_run { " (dry run)" } else { "" }
}

/// Shows on a terminal what is being read, if it takes long.
pub(crate) struct Progress {
    started: Instant,
    shown: bool,
    reported: Duration,
}

/// Time after which something is shown.
const PATIENCE: Duration = Duration::from_secs(2);

/// Whether a [`Progress`] has shown something since [`with_clock`] has last looked.
static HAS_SHOWN: AtomicBool = AtomicBool::new(false);

/// Runs a command, and shows on a terminal the seconds that have passed, unless the command shows its own progress.
pub(crate) async fn with_clock<T>(command: impl Future<Output = T>) -> T {
    let mut clock = Progress::start();
    let tick = async {
        loop {
            tokio::time::sleep(PATIENCE).await;
            if !HAS_SHOWN.load(Ordering::Relaxed) {
                clock.tick();
            }
            HAS_SHOWN.store(false, Ordering::Relaxed);
        }
    };
    tokio::select! {
        result = command => result,
        never = tick => never,
    }
}

impl Progress {
    pub(crate) fn start() -> Self {
        Self { started: Instant::now(), shown: false, reported: Duration::ZERO }
    }

    /// Shows how far long work has got: on a terminal each second in one line, and in a log as a new line every ten seconds.
    pub(crate) fn report(&mut self, what: impl FnOnce() -> String) {
        let is_terminal = std::io::stderr().is_terminal();
        if self.started.elapsed() >= self.reported + Duration::from_secs(if is_terminal { 1 } else { 10 }) {
            self.reported = self.started.elapsed();
            if is_terminal { self.say(&what()) } else { say!("{}", what()) }
        }
    }

    /// Replaces the previous message.
    pub(crate) fn say(&mut self, what: &str) {
        if self.started.elapsed() >= PATIENCE && std::io::stderr().is_terminal() {
            anstream::eprint!("\r\u{1b}[K{what}");
            self.shown = true;
            HAS_SHOWN.store(true, Ordering::Relaxed);
        }
    }

    /// Shows how long a wait has taken. The cursor stays at the beginning of the line, so that other output overwrites it.
    pub(crate) fn tick(&mut self) {
        self.say(&format!("[{} s]\r", self.started.elapsed().as_secs()));
    }

    /// Removes the message.
    pub(crate) fn clear(&mut self) {
        if std::mem::take(&mut self.shown) {
            anstream::eprint!("\r\u{1b}[K");
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.clear();
    }
}

/// The first and the last lines that a program has printed. The cause of a failure is usually among the first, and its summary the last.
#[derive(Debug, Default)]
pub(crate) struct Excerpt {
    lines: Vec<String>,
    is_shortened: bool,
}

/// How many lines an excerpt keeps at each end.
const ENDS: usize = 4;
/// How many characters it keeps of each.
const WIDTH: usize = 400;

impl Excerpt {
    pub(crate) fn push(&mut self, line: &str) {
        if line.is_empty() {
            return;
        }
        self.lines.push(line.chars().take(WIDTH).collect());
        if self.lines.len() > 2 * ENDS {
            self.lines.remove(ENDS);
            self.is_shortened = true;
        }
    }

    pub(crate) fn lines(&self) -> &[String] {
        &self.lines
    }
}

impl Display for Excerpt {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut lines: Vec<&str> = self.lines.iter().map(String::as_str).collect();
        if self.is_shortened {
            lines.insert(ENDS, "...");
        }
        f.write_str(&if lines.is_empty() { "it has printed no error".to_owned() } else { lines.join("; ") })
    }
}

#[cfg(test)]
mod tests {
    use super::Excerpt;

    #[test]
    fn an_excerpt_keeps_the_cause_and_the_summary() {
        let mut excerpt = Excerpt::default();
        (1..=1000).for_each(|n| excerpt.push(&n.to_string()));
        assert_eq!(excerpt.to_string(), "1; 2; 3; 4; ...; 997; 998; 999; 1000");
    }
}
