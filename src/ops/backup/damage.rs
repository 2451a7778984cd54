//! Which failures come from a damaged repository. The ledger has to learn of those, so a failure keeps that cause when it is quoted.

use guardian_ledger::State;
use guardian_ledger::stored_sentences::backups::names_damage;
use jiff::Timestamp;

use super::restic;
use crate::plumbing::failure::Failure;

/// A failure because stored data is missing or wrong, with its message.
#[derive(Debug, thiserror::Error)]
pub(super) enum Damage {
    /// A file of an archive could not be read or stored, so a repetition cannot help.
    #[error("{0}")]
    InArchive(String),
    /// The message quotes another one about damage.
    #[error("{0}")]
    Quoted(String),
}

/// Whether a damaged repository has caused a failure.
pub(super) fn has_caused(error: &Failure) -> bool {
    restic::is_damage(error) || error.cause::<Damage>().is_some()
}

/// A failure with a message that quotes others. `is_damaged` says whether damage has caused one of those.
pub(super) fn failure(is_damaged: bool, message: String) -> Failure {
    if is_damaged { Damage::Quoted(message).into() } else { message.into() }
}

/// A failure with a message that quotes `error`.
pub(super) fn quoting(error: &Failure, message: String) -> Failure {
    failure(has_caused(error), message)
}

/// A failure with a message that quotes a reason from the ledger or the archive. Those store only its text.
pub(crate) fn quoting_stored(reason: &str, message: String) -> Failure {
    failure(names_damage(reason), message)
}

/// Has the ledger remember it if a step has failed for a damaged repository.
pub(super) fn note(state: &mut State, ended: &Result<String, Failure>, at: Timestamp) {
    if ended.as_ref().is_err_and(has_caused) {
        state.note_damage(at);
    }
}

#[cfg(test)]
mod tests {
    use guardian_backup::damage::ADVICE;

    use super::*;

    #[test]
    fn the_ledger_learns_only_of_damage_even_if_that_is_quoted() {
        for (error, is_noted) in [
            (Damage::InArchive("a file is gone".to_owned()).into(), true),
            (quoting_stored(&format!("the log has a gap. {ADVICE}"), "it is useless".to_owned()), true),
            (quoting_stored("the log has a gap", "it is useless".to_owned()), false),
            (Failure::from("the bucket does not answer"), false),
        ] {
            let mut state = State::new("uid");
            note(&mut state, &Err(quoting(&error, format!("it is not proven: {error}"))), Timestamp::UNIX_EPOCH);
            assert_eq!(state.content.damage.is_some(), is_noted, "{error}");
        }
    }
}
