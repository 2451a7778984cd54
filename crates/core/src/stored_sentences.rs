//! Reads the sentences that released versions have stored, or that their scripts and webhooks print.
//!
//! A ledger has some facts only inside a message for people. No other module takes such a message apart. Whoever rewords one has to keep
//! these functions working for the old and the new wording, because ledgers outlast an upgrade.

pub mod backups;
pub(crate) mod lifecycle;

use crate::ledger::{Hold, Record, Reserve};

/// Why a restart of the whole cluster misses this pod. Its hold names each missing pod, with the reason in parentheses.
#[must_use]
pub fn why_pod_is_missing<'h>(restart: &'h Hold, pod: &str) -> Option<&'h str> {
    let (_, after_name) = restart.why.split_once(&format!("{pod} ("))?;
    let (reason, _) = after_name.split_once(')')?;
    Some(reason)
}

/// What the hook `position` has printed. Its record ends with that in backquotes.
#[must_use]
pub fn reported_position(position: &Record) -> Option<&str> {
    position.message.rsplit('`').nth(1)
}

/// What a hold waits for, and what a person can do about it. The advice begins at the last colon before the first command, and may be empty.
#[must_use]
pub fn situation_and_advice(hold: &Hold) -> (&str, &str) {
    let first_command = ["`guardian ", "`kubectl "].iter().filter_map(|program| hold.why.find(program)).min();
    let colon = first_command.and_then(|command| hold.why.get(..command)?.rfind(": "));
    match colon.and_then(|colon| hold.why.split_at_checked(colon)) {
        Some((situation, advice)) => (situation, advice.trim_start_matches(": ")),
        None => (&hold.why, ""),
    }
}

/// The text of a shortage without its end, if that quotes what the command `reserve` has printed in one of the pods.
pub fn shortage_without_quotation<'t, 'r>(shortage: &'t str, mut reserves: impl Iterator<Item = &'r Reserve>) -> &'t str {
    reserves.find_map(|reserve| shortage.strip_suffix(&reserve.text)).unwrap_or(shortage).trim_end()
}

/// The folder that a line of `preflight` is about. Released scripts never change, and have no other place for it than their text.
pub(crate) fn first_path(line: &str) -> Option<&str> {
    line.split(' ').find(|word| word.starts_with('/')).map(|word| word.trim_end_matches([',', '.']))
}

/// The webhooks of released versions tell only in their message which key of a policy they reject.
#[must_use]
pub fn names_newer_key(rejection: &str) -> bool {
    [" from: ", "statefulSets"].iter().any(|key| rejection.contains(key))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn hold(why: &str) -> Hold {
        serde_json::from_value(json!({"scenario": "restart", "reason": "R", "why": why, "since": "2026-11-21T02:20:00Z"}))
            .unwrap()
    }

    #[test]
    fn each_missing_pod_has_its_own_reason_unless_the_sentence_is_cut() {
        let restart = hold("it waits for db-10 (has no pod), db-1 (is not scheduled), db-2 (has no");
        let reasons = ["db-0", "db-1", "db-2", "db-10"].map(|pod| why_pod_is_missing(&restart, pod));
        assert_eq!(reasons, [None, Some("is not scheduled"), None, Some("has no pod")]);
    }

    #[test]
    fn only_a_command_after_a_colon_is_advice() {
        for (why, expected) in [
            ("it waits: db-1 fails: run `guardian start`: it helps", ("it waits: db-1 fails", "run `guardian start`: it helps")),
            ("it waits: db-1 fails", ("it waits: db-1 fails", "")),
            ("run `kubectl get pods`: it helps", ("run `kubectl get pods`: it helps", "")),
        ] {
            assert_eq!(situation_and_advice(&hold(why)), expected);
        }
    }
}
