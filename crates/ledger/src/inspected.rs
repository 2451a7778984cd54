//! What one pod has printed for the policy's command `inspect`.

use crate::{Limit, Server};
use guardian_policy::finding::{self, NOT_CHECKED, Severity};
use guardian_policy::nearest;

/// The keys on which the webhook relies.
const KEYS: [&str; 4] = ["folder", "blocks", "needs", "version"];
/// The rule of a finding whose script names none.
const UNNAMED: &str = "unnamed";
/// The most characters of a text that are kept, because the ledger has little room.
const LONGEST: usize = 800;
/// Each pod may have a shard, so this text is shorter.
const LONGEST_SHARD: usize = 60;
/// The most findings, settings or limits of one answer that are kept.
const MOST: usize = 8;
/// The limits for the names of the options in configuration files.
const MOST_OPTIONS: usize = 300;
const LONGEST_OPTION: usize = 64;
/// A rule's name becomes the label of a metric.
const LONGEST_RULE: usize = 40;

/// The answer of one pod.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inspected {
    /// What it says about the server and its data.
    pub server: Server,
    /// The rule and the text of each warning and error.
    pub findings: Vec<(String, String)>,
    /// The part of the data that has to move to other pods before a scale-in removes this one.
    pub shard: Option<String>,
    /// The bytes of memory to which the server restricts itself.
    pub memory_limit: Option<u64>,
    /// Whether `inspect` has not answered, or has printed `partial`, so that its earlier findings may still hold.
    pub is_partial: bool,
}

impl Inspected {
    /// Reads the lines of the command. `None` if it has printed nothing, which means that the server does not answer.
    #[must_use]
    pub fn parse(output: &str) -> Option<Self> {
        let mut answer = Self::default();
        output.lines().for_each(|line| answer.read(line));
        (!output.trim().is_empty()).then_some(answer)
    }

    /// Why the output, or a line with a known key, would have no effect.
    #[must_use]
    pub fn fault(output: &str) -> Option<String> {
        let is_release = |word: &str| {
            word.trim_start_matches("RELEASE.").trim_start_matches('v').starts_with(|first: char| first.is_ascii_digit())
        };
        for (key, value) in output.lines().filter_map(|line| line.split_once(':')) {
            let value = value.strip_prefix(' ').unwrap_or_default().trim();
            let expected = match key {
                "blocks" | "needs" if value.split_once(' ').is_none_or(|(release, _)| !is_release(release)) => {
                    "a release and a sentence"
                }
                "folder" if !value.starts_with('/') => "an absolute path",
                "memory" if value.parse::<u64>().is_err() => "a number of bytes",
                _ => match nearest(key, KEYS.into_iter()).filter(|meant| meant != key) {
                    Some(meant) => return Some(format!("it has printed `{}:`, where `{meant}:` may be meant", kept(key))),
                    None => continue,
                },
            };
            return Some(format!("it has to print {expected} after `{key}: `"));
        }
        let says_nothing =
            Self::parse(output)? == Self::default() && output.lines().all(|line| finding::parse_line(line).is_none());
        says_nothing.then(|| {
            format!("it has to print lines such as `folder: PATH` or `ok: TEXT`{}", guardian_policy::probe::last_words(output))
        })
    }

    /// Adds a note that a check has timed out.
    #[must_use]
    pub fn with_timeout(answer: Option<Self>, check: &str) -> Self {
        let mut answer = answer.unwrap_or(Self { is_partial: true, ..Self::default() });
        let text = format!(
            "The check `{check}` was killed at its timeout, and runs less often until it answers. See whether the container has enough CPU, or raise `{check}.timeout`."
        );
        answer.findings.push((NOT_CHECKED.to_owned(), text));
        answer
    }

    fn read(&mut self, line: &str) {
        if let Some(line) = finding::parse_line(line) {
            if line.severity != Severity::Ok && self.findings.len() < MOST {
                let rule = line.rule.filter(|rule| rule.len() <= LONGEST_RULE).unwrap_or(UNNAMED);
                self.findings.push((rule.to_owned(), kept(line.text)));
            }
            return;
        }
        let Some((key, value)) = line.split_once(": ") else { return };
        if key == "options" {
            let names = value.split_whitespace().filter(|name| name.len() <= LONGEST_OPTION).map(kept);
            self.server.options = names.take(MOST_OPTIONS).collect();
        }
        let (server, value) = (&mut self.server, kept(value));
        let limit = value.split_once(' ').map(|(release, why)| Limit { release: release.to_owned(), why: why.to_owned() });
        match key {
            "version" => server.version = Some(value),
            "memory" => self.memory_limit = value.parse().ok(),
            "shard" => self.shard = Some(value.chars().take(LONGEST_SHARD).collect()),
            "primaries" => server.has_several_primaries = value == "several",
            "collations" => server.sorts_without_libc = value == "independent",
            "partial" => self.is_partial = true,
            "libc" => server.libc = Some(value),
            "folder" if server.other_folders.len() < MOST => server.other_folders.extend(server.folder.replace(value)),
            "limits" => server.has_unknown_limits = value == "unknown",
            "setting" if server.settings.len() < MOST => drop(server.settings.insert(value)),
            "blocks" if server.blocks.len() < MOST => server.blocks.extend(limit),
            "needs" if server.needs.len() < MOST => server.needs.extend(limit),
            _ => {}
        }
    }
}

/// The text without control characters, because it is shown in terminals.
fn kept(text: &str) -> String {
    text.trim().chars().filter(|letter| !letter.is_control()).take(LONGEST).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn facts_and_findings_are_read_and_other_lines_are_ignored() {
        let output = "version: MySQL 8.0.40\nblocks: 8.4 Two accounts would be locked out.\nblocks: 9\nok: It logs in.\nnoise\n\
                      colour: blue\nerror: It is \u{1b}wrong. [password-rejected]\nwarning: Look at this.\n";
        let answer = Inspected::parse(output).unwrap();
        let blocks = [Limit { release: "8.4".into(), why: "Two accounts would be locked out.".into() }].into();
        assert_eq!(answer.server, Server { version: Some("MySQL 8.0.40".into()), blocks, ..Server::default() });
        let findings = [("password-rejected", "It is wrong."), (UNNAMED, "Look at this.")];
        assert_eq!(answer.findings, findings.map(|(rule, text)| (rule.to_owned(), text.to_owned())));
    }

    #[test]
    fn silence_is_no_answer_and_a_flood_is_cut() {
        assert_eq!(Inspected::parse(" \n"), None);
        assert_eq!(Inspected::parse("ok: All is well."), Some(Inspected::default()));
        let flood = Inspected::parse(&format!("error: {} [{}]\n", "ä".repeat(900), "a".repeat(41)).repeat(20)).unwrap();
        assert_eq!(flood.findings, vec![(UNNAMED.to_owned(), "ä".repeat(LONGEST)); MOST]);
    }
}
