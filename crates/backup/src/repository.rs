//! Reads from restic's messages whether the repository still works.
//!
//! restic repeats a failed request for 15 minutes. Before version 0.19, it then waits for ever for the command whose output it stores.
//! A dump would hold its transaction all that time, so the guardian ends restic sooner.

use std::collections::BTreeMap;
use std::time::Duration;

/// How long a request may keep failing. With the time that restic gets to stop, a backup fails within a minute.
pub const PATIENCE: Duration = Duration::from_secs(20);

/// The requests that restic is repeating.
#[derive(Clone, Debug, Default)]
pub struct Requests {
    /// When each has first failed, counted from the start of restic, and its last message.
    failing: BTreeMap<String, (Duration, String)>,
    /// A write that restic has given up.
    refused: Option<String>,
    has_failed_to_lock: bool,
    /// Whether the last message about a request was about a pack. Azure's answer follows in further lines.
    is_about_pack: bool,
    has_seen_damage: bool,
}

/// How a folder, S3, GCS, Azure and B2 say that a file is missing or cut short.
const FILE_IS_GONE: [&str; 7] =
    ["no such file", "does not exist", "doesn't exist", "BlobNotFound", ": 404: ", "too short", "restic-file-too-short"];

/// How restic says that stored data is missing or wrong. A request that has failed says nothing about the data.
const DAMAGE: [&str; 7] = [
    "ciphertext verification failed",
    "decrypting blob",
    "wrong data",
    "not found in repository",
    "not found in index",
    "invalid data returned",
    "repository contains errors",
];

/// What `restic snapshots` has left out. It succeeds all the same, and says so only in a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Omission {
    /// A snapshot that is damaged, or that was deleted after restic had listed its name.
    One,
    /// Any number of snapshots.
    Unknown,
}

impl Omission {
    /// Reads a line of restic's standard error.
    #[must_use]
    pub fn of(line: &str) -> Option<Self> {
        line.contains("could not load snapshots").then_some(Self::Unknown).or(line.starts_with("Ignoring ").then_some(Self::One))
    }
}

impl Requests {
    /// Takes a line of restic's standard error.
    pub fn hear(&mut self, line: &str, at: Duration) {
        if line.contains("(<") || line.contains("<data/") {
            self.is_about_pack = line.contains("<data/") && !line.starts_with("Save(");
        }
        let has_any = |signs: &[&str]| signs.iter().any(|sign| line.contains(sign));
        self.has_seen_damage |= has_any(&DAMAGE) || self.is_about_pack && has_any(&FILE_IS_GONE);
        self.has_failed_to_lock |= line.starts_with("Save(<lock/") || line.contains("unable to create lock in backend");
        if let Some((request, _)) = line.split_once(" returned error, retrying after ") {
            line.clone_into(&mut self.failing.entry(request.to_owned()).or_insert((at, String::new())).1);
        } else if let Some((request, _)) = line.split_once(" operation successful after ") {
            self.failing.remove(request);
        } else if let Some((request, _)) = line.split_once(" failed: ") {
            // Some reads fail in a sound repository, such as that of a lock which has just been removed.
            self.failing.remove(request);
            if request.starts_with("Save(") && !request.starts_with("Save(<lock/") {
                self.refused.get_or_insert_with(|| line.to_owned());
            }
        }
    }

    /// The message of a request that has failed for good, or for longer than [`PATIENCE`].
    #[must_use]
    pub fn hopeless(&self, at: Duration) -> Option<&str> {
        let mut too_long = self.failing.values().filter(|(since, _)| at.saturating_sub(*since) >= PATIENCE);
        self.refused.as_deref().or_else(|| too_long.next().map(|(_, message)| message.as_str()))
    }

    /// Whether restic has said that stored data is missing or wrong.
    #[must_use]
    pub const fn has_seen_damage(&self) -> bool {
        self.has_seen_damage
    }

    /// Whether restic could not write its lock, as in a repository that is read-only.
    #[must_use]
    pub const fn has_failed_to_lock(&self) -> bool {
        self.has_failed_to_lock
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RETRY: &str = "Save(<data/4f1c9a2e00>) returned error, retrying after 1.1s: client.PutObject: quota exceeded";

    /// Hears one line in each second, and returns whether restic is ended after this many seconds.
    fn is_ended(lines: &[&str], seconds: u64) -> bool {
        let mut requests = Requests::default();
        (0..).zip(lines).for_each(|(second, line)| requests.hear(line, Duration::from_secs(second)));
        requests.hopeless(Duration::from_secs(seconds)).is_some()
    }

    #[test]
    fn a_write_that_is_refused_or_keeps_failing_ends_restic() {
        assert!(is_ended(&["Save(<data/4f1c9a2e00>) failed: client.PutObject: Access Denied"], 0));
        assert_eq!([19, 20].map(|seconds| is_ended(&[RETRY, RETRY, RETRY], seconds)), [false, true]);
        assert!(is_ended(&[RETRY, "Save(<data/ffffffff00>) operation successful after 1 retries"], 30));
    }

    fn tells_of_damage(lines: &str) -> bool {
        let mut requests = Requests::default();
        lines.lines().for_each(|line| requests.hear(line, Duration::ZERO));
        requests.has_seen_damage()
    }

    #[test]
    fn only_missing_or_wrong_data_counts_as_damage() {
        for answer in [
            "storage: object doesn't exist",
            "GET https://account.example/data/4f\n-----\nRESPONSE 404\nERROR CODE: BlobNotFound",
            "b2_download_file_by_name: 404: ",
            "restic-file-too-short",
        ] {
            assert!(tells_of_damage(&format!("Load(<data/4f1c9a2e00>, 512, 0) failed: {answer}")), "{answer}");
            assert!(!tells_of_damage(&format!("{RETRY}\nLoad(<lock/4f1c9a2e00>, 0, 0) failed: {answer}")), "{answer}");
        }
        assert!(tells_of_damage("Load(<data/4f1c9a2e00>, 512, 0) failed: The specified key does not exist."));
        assert!(tells_of_damage(
            "Fatal: cannot dump file: decrypting blob <data/0a1b> from 4f1c failed: ciphertext verification failed"
        ));
        for line in ["Load(<data/4f1c9a2e00>, 512, 0) failed: Access Denied", "Fatal: wrong password or no key found", RETRY] {
            assert!(!tells_of_damage(line), "{line}");
        }
    }

    #[test]
    fn a_failure_that_passes_does_not() {
        let gone =
            ["Load(<lock/1>, 0, 0) returned error, retrying after 1s: timeout", "Load(<lock/1>, 0, 0) failed: no such key"];
        for lines in
            [&[RETRY, "Save(<data/4f1c9a2e00>) operation successful after 1 retries"][..], &gone, &["repo already locked"]]
        {
            assert!(!is_ended(lines, 1000), "{lines:?}");
        }
    }
}
