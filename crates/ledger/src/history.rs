//! The history: one record per line, for people.

use std::borrow::Borrow;
use std::collections::BTreeMap;

use guardian_hook::protocol::JOINING;
use guardian_policy::{HookKind, reason};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::Rest;
use super::names::{AFTER_LEAVE, FENCE, LEAVE, RECREATE, SHUTDOWN};

/// Maximum number of records that are kept.
pub const MAX_RECORDS: usize = 200;

/// Maximum bytes of one record. 200 of them take 400 KiB, which leaves 112 KiB of the ledger for the state before old records are dropped.
pub const MAX_RECORD: usize = 2 * 1024;

/// Beside those that [join](JOINING), the hooks and actions that are tried until they succeed.
const LASTING: [&str; 5] = [LEAVE, AFTER_LEAVE, SHUTDOWN, FENCE, RECREATE];

/// Something that the guardian did, or found unnecessary.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Record {
    /// When.
    pub at: Timestamp,
    /// The hook.
    pub hook: String,
    /// Why it was due, as one word.
    pub reason: String,
    /// The result.
    pub verdict: Verdict,
    /// Name of the pod.
    pub pod: String,
    /// `metadata.uid` of the pod.
    pub pod_uid: String,
    /// Id of the run, if there was one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<String>,
    /// 1 for the first attempt, if there was one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attempt: Option<u32>,
    /// A sentence.
    pub message: String,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// The result of a start or an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Verdict {
    /// The hook ended with exit code 0.
    Succeeded,
    /// An attempt failed, and there will be another.
    Retrying,
    /// The last attempt failed.
    Failed,
    /// The pod or its container was replaced in the meantime, which is a new start with its own answer.
    Superseded,
    /// The policy has nothing to run.
    Skipped,
    /// Nothing was due, as at a first start.
    Noted,
}

impl Verdict {
    /// The word.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Succeeded => "Succeeded",
            Self::Retrying => "Retrying",
            Self::Failed => "Failed",
            Self::Superseded => "Superseded",
            Self::Skipped => "Skipped",
            Self::Noted => "Noted",
        }
    }
}

/// The latest failure of each hook in each pod, unless it has been made up for since. The records are given oldest first.
pub fn failures<R: Borrow<Record>>(records: impl IntoIterator<Item = R>) -> impl Iterator<Item = R> {
    let mut failed: BTreeMap<(String, String), R> = BTreeMap::new();
    for found in records {
        let record = found.borrow();
        match record.verdict {
            Verdict::Failed => drop(failed.insert((record.pod.clone(), record.hook.clone()), found)),
            Verdict::Succeeded => {
                // A dump is as good from one pod as from another.
                let is_elsewhere = |pod: &String| *pod != record.pod && record.hook != super::names::DUMP;
                failed.retain(|(pod, hook), _| is_elsewhere(pod) || !HookKind::makes_good(&record.hook, hook));
            }
            _ => {}
        }
    }
    failed.into_values()
}

impl Record {
    /// What has become of a hook or an action, for this reason, without a pod and a run.
    #[must_use]
    pub fn new(hook: &str, reason: &impl ToString, verdict: Verdict, message: String, at: Timestamp) -> Self {
        Self {
            at,
            hook: hook.to_owned(),
            reason: reason.to_string(),
            verdict,
            pod: String::new(),
            pod_uid: String::new(),
            run: None,
            attempt: None,
            message,
            rest: Rest::new(),
        }
    }

    /// The same about a pod, given with its `metadata.uid`.
    #[must_use]
    pub fn about(self, pod: &str, pod_uid: &str) -> Self {
        Self { pod: pod.to_owned(), pod_uid: pod_uid.to_owned(), ..self }
    }

    /// The same with the id of the run. Whatever else distinguishes it from other records will do, because the name of its Event depends on this.
    #[must_use]
    pub fn of(self, run: impl Into<String>) -> Self {
        Self { run: Some(run.into()), ..self }
    }

    /// Whether the guardian goes on trying after it.
    pub(super) fn may_repeat(&self) -> bool {
        let hook = self.hook.as_str();
        let is_lasting = JOINING.contains(&hook) || LASTING.contains(&hook);
        let is_over = !matches!(self.verdict, Verdict::Failed | Verdict::Superseded);
        is_lasting && !is_over && self.reason != reason::Start::Requested.as_str()
    }

    pub(super) fn is_about_hook_of(&self, other: &Self) -> bool {
        (&self.pod_uid, &self.hook) == (&other.pod_uid, &other.hook)
    }

    /// Whether the same has happened again as in `before`, for the same reason and start.
    pub(super) fn repeats(&self, before: &Self) -> bool {
        let is_same = (&self.reason, self.verdict) == (&before.reason, before.verdict);
        is_same && self.may_repeat() && self.start().is_some() && self.start() == before.start()
    }

    /// The start of the pod that it is about, as it is in the id of the run after the name of the hook: see [`Start::short`](super::Start::short).
    fn start(&self) -> Option<Vec<&str>> {
        Some(self.run.as_ref()?.split('-').skip(1).take(2).collect())
    }

    /// One line of JSON with at most [`MAX_RECORD`] bytes. The message is cut until it fits.
    pub(super) fn line(&self) -> String {
        let mut record = self.clone();
        loop {
            let line = serde_json::to_string(&record).unwrap_or_default();
            if line.len() <= MAX_RECORD || record.message.is_empty() {
                return line;
            }
            // One byte of the message takes at most six in JSON, so a few rounds are enough for any surplus.
            let surplus = (line.len() - MAX_RECORD).div_ceil(6).max(1);
            let keep = record.message.floor_char_boundary(record.message.len().saturating_sub(surplus));
            record.message.truncate(keep);
        }
    }
}

/// The newest lines that fit into `room` bytes, oldest first.
pub(super) fn join_newest(lines: &[String], room: usize) -> String {
    let mut used = 0;
    let fitting = lines.iter().rev().take_while(|line| {
        used += line.len() + 1;
        used <= room
    });
    let first = lines.len() - fitting.count();
    lines.get(first..).unwrap_or_default().join("\n")
}
