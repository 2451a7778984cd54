//! Reads the sentences that released versions have stored, or that their scripts print.
//!
//! A ledger has some facts only inside a message for people. No other module takes such a message apart. Whoever rewords one has to keep
//! these functions working for the old and the new wording, because ledgers outlast an upgrade.

pub mod backups;
pub mod lifecycle;
pub mod runner;

/// Why a restart of the whole cluster misses this pod. Its hold names each missing pod, with the reason in parentheses.
#[must_use]
pub fn why_pod_is_missing<'h>(explanation: &'h str, pod: &str) -> Option<&'h str> {
    let (_, after_name) = explanation.split_once(&format!("{pod} ("))?;
    let (reason, _) = after_name.split_once(')')?;
    Some(reason)
}

/// What the hook `position` has printed. The message of its record ends with that in backquotes.
#[must_use]
pub fn reported_position(message: &str) -> Option<&str> {
    message.rsplit('`').nth(1)
}

/// What a hold waits for, and what a person can do about it. The advice begins at the last colon before the first command, and may be empty.
#[must_use]
pub fn situation_and_advice(explanation: &str) -> (&str, &str) {
    let first_command = ["`guardian ", "`kubectl "].iter().filter_map(|program| explanation.find(program)).min();
    let colon = first_command.and_then(|command| explanation.get(..command)?.rfind(": "));
    match colon.and_then(|colon| explanation.split_at_checked(colon)) {
        Some((situation, advice)) => (situation, advice.trim_start_matches(": ")),
        None => (explanation, ""),
    }
}

/// The text of a shortage without its end, if that quotes what the command `reserve` has printed in one of the pods.
pub fn shortage_without_quotation<'t, 'r>(shortage: &'t str, mut printed: impl Iterator<Item = &'r str>) -> &'t str {
    printed.find_map(|text| shortage.strip_suffix(text)).unwrap_or(shortage).trim_end()
}

/// The folder that a line of `preflight` is about. The released scripts have no other place for it than their text.
pub fn first_path(line: &str) -> Option<&str> {
    line.split(' ').find(|word| word.starts_with('/')).map(|word| word.trim_end_matches([',', '.']))
}

/// The consequence and the remedy in a line of `preflight`. The remedy begins with its second sentence, and may be empty.
pub fn consequence_and_remedy(text: &str) -> (&str, &str) {
    text.split_once(". ").unwrap_or((text.trim_end_matches('.'), ""))
}

/// Whether the output of a write check has the words by which any policy can say that its login was refused.
pub fn says_login_was_refused(output: &str) -> bool {
    output.contains("cannot log in")
}

/// Whether the output of a write check quotes PostgreSQL, MySQL or Redis with the error for a server that has no free connection.
pub fn says_connections_are_used_up(output: &str) -> bool {
    let errors = ["too many clients", "remaining connection slots", "too many connections", "max number of clients"];
    let output = output.to_lowercase();
    errors.iter().any(|error| output.contains(error))
}

/// Whether the command `reserve` says that it has made the database read-only.
pub fn says_read_only(printed: &str) -> bool {
    printed.contains("read-only")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_missing_pod_has_its_own_reason_unless_the_sentence_is_cut() {
        let restart = "it waits for db-10 (has no pod), db-1 (is not scheduled), db-2 (has no";
        let reasons = ["db-0", "db-1", "db-2", "db-10"].map(|pod| why_pod_is_missing(restart, pod));
        assert_eq!(reasons, [None, Some("is not scheduled"), None, Some("has no pod")]);
    }

    #[test]
    fn only_a_command_after_a_colon_is_advice() {
        for (why, expected) in [
            ("it waits: db-1 fails: run `guardian start`: it helps", ("it waits: db-1 fails", "run `guardian start`: it helps")),
            ("it waits: db-1 fails", ("it waits: db-1 fails", "")),
            ("run `kubectl get pods`: it helps", ("run `kubectl get pods`: it helps", "")),
        ] {
            assert_eq!(situation_and_advice(why), expected);
        }
    }
}
