//! What a scan finds: findings with the keys and words of its report.

use guardian_policy::finding::Severity;
use guardian_recognition::rules::{Finding, Rule};
use serde::Serializer;
use serde_json::json;

/// The database can be lost, or does not work now.
pub const HIGH: Severity = Severity::Error;
/// Recent writes can be lost, or the database can become unavailable.
pub const MEDIUM: Severity = Severity::Warning;
/// It makes an incident longer or more likely.
pub const LOW: Severity = Severity::Note;
/// The severities of risks, the worst first.
pub const SEVERITIES: [Severity; 3] = [HIGH, MEDIUM, LOW];

/// A risk of one database. Its message says what can happen, and why.
pub type Risk = Finding<()>;

/// The name of a severity in a report.
#[must_use]
pub const fn word(severity: Severity) -> &'static str {
    match severity {
        Severity::Error => "high",
        Severity::Warning => "medium",
        Severity::Note | Severity::Ok => "low",
    }
}

/// A risk with the severity of its rule.
pub(super) fn risk(rule: &'static Rule, consequence: impl Into<String>, remedy: impl Into<String>) -> Risk {
    risk_of(rule.level, rule, consequence, remedy)
}

/// A risk whose severity depends on the database.
pub(super) fn risk_of(
    severity: Severity,
    rule: &'static Rule,
    consequence: impl Into<String>,
    remedy: impl Into<String>,
) -> Risk {
    Risk { rule, severity, subject: (), message: consequence.into(), remedy: remedy.into() }
}

/// The severity that a loss of data has for a cache.
pub(super) const fn for_a_cache(severity: Severity) -> Severity {
    if matches!(severity, HIGH) { MEDIUM } else { LOW }
}

pub(super) fn serialize<S: Serializer>(risks: &[Risk], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(risks.iter().map(
        |risk| json!({"rule": risk.rule.name, "severity": word(risk.severity), "consequence": risk.message, "remedy": risk.remedy}),
    ))
}
