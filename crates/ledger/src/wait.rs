//! A wait that a decision reports.

use guardian_policy::reason::WaitReason;

use crate::stored_sentences::lifecycle::before_changing_words;

/// Something that is due but not done.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ReportedWait {
    /// The scenario that wants it; empty for all of them.
    pub scenario: &'static str,
    /// The reason, as one word.
    pub reason: WaitReason,
    /// The reason, as a sentence.
    pub why: String,
}

impl ReportedWait {
    /// What waits, without the words that change while it does: each is reported once.
    #[must_use]
    pub fn subject(&self) -> &str {
        subject(self.reason.as_str(), &self.why)
    }
}

/// The part of the sentence `why` that tells two waits with this reason apart.
pub(crate) fn subject<'t>(reason: &str, why: &'t str) -> &'t str {
    let changes = [
        WaitReason::PodPending,
        WaitReason::PodTerminating,
        WaitReason::NoWrites,
        WaitReason::LoginFailed,
        WaitReason::VolumeGrowing,
    ]
    .iter()
    .any(|hold| hold.as_str() == reason);
    if changes { before_changing_words(why) } else { why }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_changes_while_a_pod_waits_is_no_new_report() {
        let held = |reason, why: &str| ReportedWait { scenario: "", reason, why: why.to_owned() };
        let waits =
            [held(WaitReason::PodPending, "pod a since 10:00: one: x"), held(WaitReason::PodPending, "pod a since 10:00: two")];
        assert_eq!(waits[0].subject(), waits[1].subject());
        assert_eq!(held(WaitReason::Quorum, "pod a: b").subject(), "pod a: b");
    }
}
