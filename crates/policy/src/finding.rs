//! How serious a finding or a problem is, and the lines in which the scripts of a policy report their findings.

/// The line is about what the hooks could do or see, and is no risk of the database.
pub const NOT_CHECKED: &str = "not-checked";
/// The data is on no PersistentVolume, so a restart of the pod empties the database.
pub const DATA_NOT_ON_VOLUME: &str = "data-not-on-volume";
/// The server writes no file from which it could restart, so a restart of the pod empties the database.
pub const NOT_PERSISTENT: &str = "not-persistent";
/// The signal with which Kubernetes stops the container does not reach the server, so every restart kills it.
pub const NO_STOP_SIGNAL: &str = "no-stop-signal";

/// The other members know the server by the IP address of its pod, so the next pod is no member.
pub const NAMED_BY_ADDRESS: &str = "named-by-address";

/// A crash loses writes that the server has acknowledged.
pub const LOSES_WRITES: &str = "loses-writes";
/// The image lacks a program that a dump needs.
pub const CANNOT_BE_BACKED_UP: &str = "cannot-be-backed-up";
/// The primary accepts no writes without a replica. The line says when a restart pauses them.
pub const NEEDS_REPLICA: &str = "needs-replica";
/// The line says which reserve of disk space the pod gets, or why it gets none.
pub const RESERVE: &str = "reserve";
/// The server rejects a password that its pod has.
pub const PASSWORD_REJECTED: &str = "password-rejected";
/// The C library sorts text differently than when the indexes were built.
pub const COLLATION_CHANGED: &str = "collation-changed";

/// How serious a finding or a problem is. The worst is the first. Each command has its own words for these.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// Something is certainly wrong, or the database can be lost.
    Error,
    /// It works, but data or availability is at risk.
    Warning,
    /// It is worth knowing, or it could not be checked.
    Note,
    /// It was checked, and is right.
    Ok,
}

impl Severity {
    /// Its name in the output of `lint`, and in the lines of scripts.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Error => "error",
            Self::Warning => "warning",
            Self::Note => "note",
            Self::Ok => "ok",
        }
    }
}

/// One finding in the output of the task `preflight` or of the command `inspect`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Line<'a> {
    /// What its first word says. It is never [`Severity::Note`].
    pub severity: Severity,
    /// The name in brackets at its end. Older policies and those of users print none.
    pub rule: Option<&'a str>,
    /// Its sentences, without the first word and the rule.
    pub text: &'a str,
}

impl Line<'_> {
    /// How serious it is for the database. A rejected password locks clients out, whatever the script has called it.
    #[must_use]
    pub fn weight(&self) -> Severity {
        if self.rule == Some(PASSWORD_REJECTED) { Severity::Error } else { self.severity }
    }
}

/// Reads `ok: TEXT`, `warning: TEXT [rule-name]` or `error: TEXT [rule-name]`. The rule is optional. Other lines are no findings.
#[must_use]
pub fn parse_line(line: &str) -> Option<Line<'_>> {
    let (word, rest) = line.split_once(": ")?;
    let severity = match word {
        "ok" => Severity::Ok,
        "warning" => Severity::Warning,
        "error" => Severity::Error,
        _ => return None,
    };
    let rest = rest.trim();
    let named = rest.strip_suffix(']').and_then(|rest| rest.rsplit_once(" [")).filter(|(_, rule)| is_rule_name(rule));
    Some(Line { severity, rule: named.map(|(_, rule)| rule), text: named.map_or(rest, |(text, _)| text.trim_end()) })
}

fn is_rule_name(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_lowercase())
        && text.chars().all(|letter| letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == '-')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_has_a_severity_a_text_and_perhaps_a_rule() {
        let cases = [
            ("ok: It logs in.", Severity::Ok, None, "It logs in."),
            ("warning: fsync: off. [loses-writes]\r", Severity::Warning, Some(LOSES_WRITES), "fsync: off."),
            ("error: Set [mysqld] first. [not-checked]", Severity::Error, Some(NOT_CHECKED), "Set [mysqld] first."),
            // Other brackets are part of the text.
            ("error: It listens on [::1]", Severity::Error, None, "It listens on [::1]"),
            ("error: The voters are [1]", Severity::Error, None, "The voters are [1]"),
            ("error: It reads argv[x]", Severity::Error, None, "It reads argv[x]"),
        ];
        for (line, severity, rule, text) in cases {
            assert_eq!(parse_line(line), Some(Line { severity, rule, text }));
        }
    }

    #[test]
    fn other_lines_are_no_findings() {
        for line in ["", "done", "version: PostgreSQL 17.6", "ERROR: from a client", "error:"] {
            assert_eq!(parse_line(line), None);
        }
    }
}
