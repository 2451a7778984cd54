//! What the policy's command `identity` has printed in a pod.

use guardian_policy::probe::last_words;
use jiff::Timestamp;

/// A longer word is no identity.
const LONGEST: usize = 128;

/// The answer of a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IdentityReport {
    /// What it says now.
    pub identity: Identity,
    /// Since when the present container has named the same data.
    pub since: Timestamp,
}

/// Which data a pod has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Identity {
    /// One word that all members share, such as PostgreSQL's system identifier.
    Shared(String),
    /// The facts of a database that has no such word.
    Own(OwnData),
}

/// What a pod says about its own data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnData {
    /// `created`: names the creation of this data. Without it, the server has found its data or has copied it.
    pub created: Option<String>,
    /// Whether `size` is not 0. The number is dropped, so that only a transition is a change.
    pub has_data: bool,
    /// `emptied`: when the empty file was written that the server has loaded.
    pub emptied: Option<Timestamp>,
    /// `outdated: yes`: the server has loaded data that lacks writes which its replicas had.
    pub is_outdated: bool,
    /// `persistence: none`: the server keeps nothing across a restart.
    pub is_volatile: bool,
    /// Whether the same container has printed another token before. Then a client has replaced it, as the import of a full dump does in MySQL.
    pub is_imported: bool,
}

impl Identity {
    /// Why this output of the command `identity` is ignored, as a clause.
    #[must_use]
    pub fn fault(output: &str) -> Option<String> {
        let is_ignored = !output.trim().is_empty() && Self::parse(output).is_none();
        is_ignored.then(|| format!("it has to print one word, or lines such as `created: TOKEN`{}", last_words(output)))
    }

    /// Reads the output of the command. `None` if it says nothing, or if a known key has an invalid value.
    #[must_use]
    pub fn parse(output: &str) -> Option<Self> {
        if let Some(word) = word(output.trim()).filter(|word| !word.ends_with(':')) {
            return Some(Self::Shared(word));
        }
        let mut own =
            OwnData { created: None, has_data: true, emptied: None, is_outdated: false, is_volatile: false, is_imported: false };
        let mut says_something = false;
        for (key, value) in output.lines().filter_map(|line| line.split_once(':')) {
            match (key.trim(), value.trim()) {
                ("created", token) => own.created = Some(word(token)?),
                ("size", size) => own.has_data = size.parse::<u64>().ok()? > 0,
                ("emptied", seconds) => own.emptied = Some(Timestamp::from_second(seconds.parse().ok()?).ok()?),
                ("outdated", answer) => own.is_outdated = answer == "yes",
                ("persistence", kind) => own.is_volatile = kind == "none",
                _ => continue,
            }
            says_something = true;
        }
        says_something.then_some(Self::Own(own))
    }

    /// The word or the token that names the data.
    #[must_use]
    pub fn name(&self) -> Option<&str> {
        match self {
            Self::Shared(word) => Some(word),
            Self::Own(own) => own.created.as_deref(),
        }
    }
}

fn word(text: &str) -> Option<String> {
    ((1..=LONGEST).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_graphic())).then(|| text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_a_word_or_lines_and_a_damaged_one_says_nothing() {
        assert_eq!(Identity::parse("7:a\n"), Some(Identity::Shared("7:a".into())));
        let (created, emptied) = (Some("a".to_owned()), Timestamp::from_second(9).ok());
        assert_eq!(
            Identity::parse("created: a\r\nlater: key\nsize: 0\nemptied: 9\npersistence: none\n"),
            Some(Identity::Own(OwnData {
                created,
                has_data: false,
                emptied,
                is_outdated: false,
                is_volatile: true,
                is_imported: false
            }))
        );
        assert_eq!(Identity::parse("created: a\nsize: 1"), Identity::parse("created: a"), "without a size, it has data");
        let long = "a".repeat(LONGEST + 1);
        for output in ["", "\n", "two words", &long, "later: key", "created:", "created: a b", "created: a\nsize: ", "size: -1"] {
            assert_eq!(Identity::parse(output), None, "{output}");
        }
    }
}
