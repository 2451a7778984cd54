//! Reads the failure of an `init` or `preStop` hook from the termination message of a container.

use guardian_ledger::stored_sentences::runner::{HookFailure, hook_failures};
use guardian_policy::reason;
use serde::{Deserialize as _, Deserializer};

/// What a termination message says about a hook.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct HookReport {
    pub(super) hook: &'static str,
    /// Why the pod stopped, as its `preStop` was told. An `init` is told nothing.
    pub(super) reason: String,
    pub(super) message: String,
}

/// Reads a termination message. Everything else in it is the application's, and is dropped.
pub(super) fn report<'de, D: Deserializer<'de>>(message: D) -> Result<Option<HookReport>, D::Error> {
    Ok(Option::<String>::deserialize(message)?.and_then(|message| hook_failures(&message).next().map(HookReport::from)))
}

impl From<HookFailure<'_>> for HookReport {
    fn from(failure: HookFailure<'_>) -> Self {
        let (hook, reason) = match failure.stop_reason {
            Some(reason) => ("preStop", reason.to_owned()),
            None => ("init", reason::Start::Unknown.to_string()),
        };
        Self { hook, reason, message: format!("{hook} {}", failure.report) }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn a_failure_is_found_among_the_words_of_the_application_and_of_its_log() {
        let failed =
            |hook, reason: &str, message: &str| Some(HookReport { hook, reason: reason.into(), message: message.into() });
        let rows = [
            (
                json!("guardian-hook: init exited with 1; so it goes on, last output: no (disk)\n"),
                failed("init", "Unknown", "init exited with 1; so it goes on, last output: no (disk)"),
            ),
            (
                json!("bye\nguardian-hook: preStop (ScaleIn) exited with 3, last output: x\nbye"),
                failed("preStop", "ScaleIn", "preStop exited with 3, last output: x"),
            ),
            (json!("guardian-hook: preStop (ScaleIn) exited with 0 after 12 ms\nguardian-hook: preStop stdout: OK"), None),
            (json!("guardian-hook: something newer, last output: x"), None),
            (json!("init exited with 1, last output: x"), None),
            (json!(""), None),
            (Value::Null, None),
        ];
        for (message, expected) in rows {
            assert_eq!(report(&message).unwrap(), expected, "{message}");
        }
    }
}
