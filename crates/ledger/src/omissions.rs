//! What the newest backup lacks, unless the policy accepts that. It is a problem, but no doubt about the data, so retention goes on.

use crate::Content;

/// How many warnings the ledger keeps, and how many characters of each.
const MOST: usize = 5;
const LONGEST: usize = 300;

impl Content {
    /// Records the warnings of a new backup in the place of the earlier ones.
    pub fn note_omissions(&mut self, warnings: &[String], accepted: &[String]) {
        self.omissions = not_accepted(warnings, accepted);
    }

    /// Records the risks that a new backup has found in the place of the earlier ones.
    pub fn note_risks(&mut self, risks: &[String], accepted: &[String]) {
        self.risks = not_accepted(risks, accepted);
    }
}

fn not_accepted(warnings: &[String], accepted: &[String]) -> Vec<String> {
    let is_accepted = |warning: &&String| accepted.iter().any(|name| !name.is_empty() && warning.contains(name));
    let open = warnings.iter().filter(|warning| !is_accepted(warning));
    open.take(MOST).map(|warning| warning.chars().take(LONGEST).collect()).collect()
}

#[cfg(test)]
mod tests {
    use crate::State;

    #[test]
    fn an_omission_is_a_problem_until_the_policy_names_it_and_never_a_doubt() {
        let warnings = ["The dump lacks the subscription \"orders\".", "The dump lacks the plugin audit."].map(str::to_owned);
        let mut state = State::default();
        for (accepted, left) in [(["", "other"], 2), (["subscription \"orders\"", ""], 1), (["subscription", "plugin audit"], 0)]
        {
            state.content.note_omissions(&warnings, &accepted.map(str::to_owned));
            assert_eq!(state.content.omissions.len(), left, "{accepted:?}");
            assert_eq!((state.backup_problems().count(), state.doubts_data()), (left.min(1), false));
        }
    }
}
