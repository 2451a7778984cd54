//! The sentences about the starts of pods, and about the runs of hooks.

/// It is appended to the cause of a start. Kubernetes does not record who has deleted a pod.
pub const OUT_OF_TURN: &str = ", and was deleted outside the guarded update: by a person, by a failover, or by Kubernetes while the \
    guardian's webhook or controller did not answer";

/// Whether the cause of an episode, or the message of one of its records, says that the pod was deleted out of turn.
pub fn says_out_of_turn(sentence: &str) -> bool {
    sentence.contains(OUT_OF_TURN)
}

/// Whether the explanation of a hold has the name of this pod as a word. A hold has no field for the pods that it is about.
pub fn names_pod(explanation: &str, pod: &str) -> bool {
    let is_part_of_name = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '-' | '.');
    explanation.split(|letter| !is_part_of_name(letter)).any(|word| word.trim_end_matches('.') == pod)
}

/// What the message of a record says about the run of a hook. It follows the cause of the episode and a colon.
pub fn result_of_run(message: &str) -> &str {
    message.split_once(": ").map_or(message, |(_, result)| result)
}

/// Like [`result_of_run`] for a known cause, which may itself have a colon.
pub fn result_after<'m>(cause: &str, message: &'m str) -> &'m str {
    message.strip_prefix(&format!("{cause}: ")).unwrap_or(message)
}

/// What waits, if the explanation of a hold goes on after a colon with words that change during the wait.
pub(crate) fn before_changing_words(explanation: &str) -> &str {
    explanation.split_once(": ").map_or(explanation, |(subject, _)| subject)
}
