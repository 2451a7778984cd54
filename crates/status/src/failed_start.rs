//! Finds the line of a server's log that says why it has not started. The last error is usually only a consequence, such as `Aborting`.

use serde_json::Value;

/// How many lines at the end of a log are searched. A stack trace can follow the cause.
pub const LINES: u16 = 400;

/// What a server logs when it has started. Errors before such a line have not kept it from that.
const STARTED: [&str; 4] =
    ["ready for connections", "ready to accept connections", "Ready to accept connections", "Waiting for connections"];

/// Errors that follow from an earlier one, or that only concern a client or a probe.
const NO_CAUSE: [&str; 18] = [
    "Aborting",
    "init function returned error",
    "registration as a STORAGE ENGINE failed",
    "Plugin initialization aborted",
    "Failed to initialize plugins",
    "Failed to initialize DD Storage Engine",
    "Data Dictionary initialization failed",
    "Unknown/unsupported storage engine",
    "Incorrect definition of table",
    "the database system is",
    "terminating connection",
    "authentication failed",
    "no pg_hba.conf entry",
    "\" does not exist",
    "too many clients",
    "Fatal assertion",
    "aborting after",
    "FATAL CONFIG FILE ERROR",
];

/// The line that names the cause. If no line has the format of a known server, it is the last one that mentions an error, or else the last one.
#[must_use]
pub fn cause(log: &str) -> Option<String> {
    let lines: Vec<&str> = log.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    let since_start = lines.rsplit(|line| STARTED.iter().any(|words| line.contains(words))).next().unwrap_or_default();
    // PostgreSQL logs the errors of its clients too, but only a fault of its own as a panic.
    let panic = since_start.iter().find(|line| line.contains("PANIC: ")).map(ToString::to_string);
    let first_error = || since_start.iter().filter(|line| is_cause(line)).find_map(|line| as_error(line));
    let mentions_error = |line: &&&str| ["error", "fatal", "panic"].iter().any(|word| line.to_lowercase().contains(word));
    let last_error = || lines.iter().rfind(mentions_error).or(lines.last()).map(ToString::to_string);
    panic.or_else(|| wrong_directive(since_start)).or_else(first_error).or_else(last_error)
}

fn is_cause(line: &str) -> bool {
    let is_missing_directory = line.contains("directory \"");
    is_missing_directory || !NO_CAUSE.iter().any(|words| line.contains(words))
}

/// The line, if it is an error of PostgreSQL, MySQL, MariaDB, Redis or MongoDB.
fn as_error(line: &str) -> Option<String> {
    if line.starts_with('{') {
        return error_of_mongodb(line);
    }
    let is_error = line.contains("[ERROR]") || line.contains("FATAL: ") || is_error_of_redis(line);
    is_error.then(|| line.to_owned())
}

/// Redis marks its errors and its warnings with the same sign.
fn is_error_of_redis(line: &str) -> bool {
    const WORDS: [&str; 9] = ["error", "wrong", "bad ", "can't", "unable", "failed", "invalid", "short read", "unexpected end"];
    let Some((_, message)) = line.split_once(" # ").filter(|(start, _)| start.contains(":M ") || start.contains(":S ")) else {
        return false;
    };
    let message = message.to_lowercase();
    !message.starts_with("warning") && WORDS.iter().any(|word| message.contains(word))
}

/// Redis quotes a wrong line of its configuration, and gives the reason on the next one. Its values may be a password.
fn wrong_directive(lines: &[&str]) -> Option<String> {
    lines.iter().zip(lines.iter().skip(1)).find_map(|(line, reason)| {
        let directive = line.strip_prefix(">>> '")?.split([' ', '\'']).next()?;
        Some(format!("{directive}: {reason}"))
    })
}

/// A line of MongoDB is long, and has what matters at its end.
fn error_of_mongodb(line: &str) -> Option<String> {
    let entry: Value = serde_json::from_str(line).ok()?;
    let message = entry.get("msg")?.as_str().filter(|_| matches!(entry.get("s").and_then(Value::as_str), Some("E" | "F")))?;
    let attribute = |name: &str| entry.get("attr")?.get(name);
    let nested = || attribute("message")?.get("msg");
    let detail = nested().or_else(|| ["message", "error", "reason"].into_iter().find_map(attribute));
    Some(match detail {
        Some(Value::String(detail)) => format!("{message}: {detail}"),
        Some(detail) => format!("{message}: {detail}"),
        None => message.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each file is the end of the log of a real server whose files or settings were damaged. Its first line has words of the cause.
    #[test]
    fn the_cause_is_found_in_the_logs_of_real_servers() {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/src/failed_start");
        let logs = Vec::from_iter(std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()));
        assert!(logs.len() >= 5);
        for path in logs {
            let text = std::fs::read_to_string(&path).unwrap();
            let (expected, log) = text.split_once('\n').unwrap();
            let found = cause(log).unwrap();
            assert!(found.contains(expected), "{}: {found}", path.display());
        }
    }

    #[test]
    fn errors_of_clients_and_of_a_run_that_has_started_are_no_cause() {
        let log = "[ERROR] Missing system table\nmysqld: ready for connections.\n[ERROR] InnoDB: Database page corruption\n[ERROR] Aborting";
        assert_eq!(cause(log).unwrap(), "[ERROR] InnoDB: Database page corruption");
        let log = "FATAL:  the database system is starting up\nFATAL:  role \"root\" does not exist\nFATAL:  could not open file\nLOG:  shut down";
        assert_eq!(cause(log).unwrap(), "FATAL:  could not open file");
    }

    #[test]
    fn a_wrong_directive_of_redis_is_named_without_its_value() {
        let log = "*** FATAL CONFIG FILE ERROR ***\nReading the configuration file, at line 2\n>>> 'requirepas \"secret\"'\nBad directive";
        assert_eq!(cause(log).unwrap(), "requirepas: Bad directive");
    }

    #[test]
    fn another_program_is_quoted_with_its_last_error_or_else_its_last_line() {
        assert_eq!(cause("error: one\nerror: two\nbye\n").unwrap(), "error: two");
        assert_eq!(cause("hello\nbye\n\n").unwrap(), "bye");
        assert_eq!(cause("\n"), None);
    }
}
