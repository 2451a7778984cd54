//! Roles: what a pod reports about itself, and which pod gets which role as its label.
//!
//! A probe prints one line, `ROLE` or `ROLE VERSION`. With a version, only one pod can have the role: if two claim it, the one with the higher
//! version (a term, an epoch, a timeline) gets it, and the other, which has not noticed yet, loses its label. A role without a version belongs
//! to every pod that reports it, as for replicas. If the claims cannot be decided, labels do not change.
//!
//! A pod that is away keeps its place: another one gets the role only with a higher version. And a database that has just started often believes
//! that it is the primary until it is told otherwise, so until its `join` or `rejoin` has ended, a pod cannot take the role from another one.
//!
//! A pod that says nothing says nothing about its role: a changed password makes the probe fail in all pods at once, and their Services must not lose
//! them. So it keeps its label, unless another pod takes over or it is not ready for a while.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_hook::protocol::Sample;
use jiff::{SignedDuration, Timestamp};

use crate::{probe, reason};

/// Usual names for the role of the pod that accepts writes, if the policy does not name it.
pub const USUAL_PRIMARY: [&str; 2] = ["primary", "master"];

/// Whether a server with this role is a voting member of its cluster.
pub fn votes(role: &str) -> bool {
    !["other", "learner", "observer"].contains(&role)
}

/// Whether this is a usual role of a pod that has only a copy of the data.
pub fn is_replica(role: &str) -> bool {
    ["replica", "standby", "secondary", "slave", "follower", "member"].contains(&role)
}

/// A pod counts as silent if it has not reported a role for three intervals of the probe, but not earlier than this: one failed probe is not
/// silence, and a node that is busy for some seconds is not gone.
const LEAST_SILENCE: SignedDuration = SignedDuration::from_secs(15);

/// Pods that contradict each other are reported after two intervals of the probe, but not earlier than this.
const LEAST_PATIENCE: SignedDuration = SignedDuration::from_secs(10);

/// What a pod reports about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The role: 1 to 63 letters, digits, `-`, `_` and `.`, beginning and ending with a letter or digit, as a label value must be.
    pub role: String,
    /// Ranks claims of the same role.
    pub version: Option<u64>,
}

/// Why the output of a role probe is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Malformed {
    /// Empty output.
    #[error("it printed nothing: one line `ROLE` or `ROLE VERSION` is expected")]
    Nothing,
    /// More than one line.
    #[error("it printed {0} lines: one line `ROLE` or `ROLE VERSION` is expected")]
    Lines(usize),
    /// More than two words.
    #[error("it printed {0} words: `ROLE` or `ROLE VERSION` is expected")]
    Words(usize),
    /// A role that cannot be the value of a label.
    #[error("{0:?} is not a valid role: use 1 to 63 letters, digits, `-`, `_` and `.`, with a letter or digit at both ends")]
    Role(String),
    /// A version that is not a number.
    #[error("{0:?} is not a valid version: use a whole number from 0 to {max}", max = u64::MAX)]
    Version(String),
}

impl Claim {
    /// Parses the standard output of a role probe.
    ///
    /// # Errors
    /// If it is not exactly one claim.
    pub fn parse(output: &str) -> Result<Self, Malformed> {
        let mut lines = output.lines().map(str::trim).filter(|line| !line.is_empty());
        let line = lines.next().ok_or(Malformed::Nothing)?;
        match lines.count() {
            0 => {}
            more => return Err(Malformed::Lines(more + 1)),
        }
        let words: Vec<&str> = line.split_whitespace().collect();
        let (role, version) = match words[..] {
            [role] => (role, None),
            [role, version] => (role, Some(version)),
            _ => return Err(Malformed::Words(words.len())),
        };
        if !is_label_value(role) {
            return Err(Malformed::Role(cut(role)));
        }
        let number = |text: &str| {
            let digits = text.bytes().all(|b| b.is_ascii_digit());
            text.parse().ok().filter(|_| digits).ok_or_else(|| Malformed::Version(cut(text)))
        };
        Ok(Self { role: role.to_owned(), version: version.map(number).transpose()? })
    }
}

/// The beginning of a word, short enough for a message.
fn cut(word: &str) -> String {
    word.chars().take(64).collect()
}

/// Whether this is a valid label value that is not empty.
#[must_use]
pub fn is_label_value(text: &str) -> bool {
    let inner = text.bytes().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b'.'));
    let ends = |c: char| c.is_ascii_alphanumeric();
    (1..=63).contains(&text.len()) && inner && text.starts_with(ends) && text.ends_with(ends)
}

/// What is known about the role of one pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoleReport {
    /// When observation started; silence before that does not count.
    pub since: Timestamp,
    /// The last claim, and its time.
    pub claim: Option<(Claim, Timestamp)>,
    /// Since when it has made this claim; if there is none, the same as `since`.
    pub steady: Timestamp,
    /// `None` if the last claim is current, or if there was no time to ask.
    pub silence: Option<Silence>,
}

/// The silence of a pod whose probe gives no valid answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Silence {
    /// When the first probe failed, or when the pod could no longer be probed.
    pub since: Timestamp,
    /// What happened instead of an answer; `None` if the container is not running.
    pub why: Option<String>,
    /// What is at fault.
    pub fault: Fault,
}

/// What keeps a pod from reporting its role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The command has run and failed, or its output is invalid.
    Command,
    /// The pod could not be asked.
    Connection,
    /// The runner in the container was killed, and no other one can be started there. This shows a crash up to a second before the
    /// kubelet reports it. It only shortens a wait, and never proves that a server has stopped.
    Container,
}

/// What follows from everything that is known about the roles of a StatefulSet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Assignment {
    /// Labels to change, by ordinal; `None` removes the label.
    pub changes: BTreeMap<u32, Option<String>>,
    /// Problems, each with a reason and a sentence.
    pub holds: Vec<(reason::WaitReason, String)>,
    /// Pods whose claim does not count, because their `join` or `rejoin` has not ended: what they say afterwards does.
    pub early: Vec<u32>,
    /// Pods that still claim a role that another one has had with a higher version for a while.
    pub outdated: Vec<u32>,
    /// When a silent pod loses its role, or a contradiction has lasted too long, if nothing happens before.
    pub wake: Option<Timestamp>,
}

/// A pod for which [`rule`] decides.
#[derive(Clone, Copy, Debug)]
pub struct Candidate<'a> {
    /// Its name.
    pub name: &'a str,
    /// Its current role label.
    pub label: Option<&'a str>,
    /// Since when it has not been ready; `None` if it is ready.
    pub unready: Option<Timestamp>,
    /// Whether its `join` or `rejoin` has not ended yet.
    pub joins: bool,
    /// What is known about its role; `None` if nothing is known yet, and then its label stays.
    pub report: Option<&'a RoleReport>,
}

/// What is known about roles that only one pod has at a time.
#[derive(Clone, Debug, Default)]
pub struct Single<'a> {
    /// Names of the primary's role, which only one pod has even if claims have no versions.
    pub names: Vec<&'a str>,
    /// Who had each role last.
    pub last: BTreeMap<&'a str, Last>,
}

/// The pod that had a role last, if only one pod has it at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Last {
    /// Its ordinal; `None` if its data is gone, so that it cannot come back with the role.
    pub ordinal: Option<u32>,
    /// The version of its last claim.
    pub version: Option<u64>,
    /// When that was written down, maybe by another controller.
    pub at: Timestamp,
}

/// How long a pod that is asked at this interval can be silent before that counts, and not ready before its label goes: three intervals, but at least
/// 15 s.
#[must_use]
pub fn silence(every: Duration) -> SignedDuration {
    let three = SignedDuration::try_from(every.saturating_mul(3)).unwrap_or(SignedDuration::MAX);
    three.max(LEAST_SILENCE)
}

/// How long two pods may contradict each other: a primary that has lost its role notices that within two of its own intervals.
fn patience(every: Duration) -> SignedDuration {
    let two = SignedDuration::try_from(every.saturating_mul(2)).unwrap_or(SignedDuration::MAX);
    two.max(LEAST_PATIENCE)
}

/// Decides which label each pod of a StatefulSet should have.
#[must_use]
pub fn rule(pods: &BTreeMap<u32, Candidate<'_>>, single: &Single<'_>, every: Duration, now: Timestamp) -> Assignment {
    let (claims, labels, assignment) = (BTreeMap::new(), BTreeMap::new(), Assignment::default());
    let mut election = RoleElection { pods, single, every, now, claims, silent: Vec::new(), labels, assignment };
    election.collect();
    election.leave_out();
    election.assign();
    election.decide_silent();
    election.decide_unheard();
    let RoleElection { labels, mut assignment, .. } = election;
    let differs = |(n, label): &(u32, Option<&str>)| pods.get(n).is_some_and(|pod| pod.label != *label);
    assignment.changes = labels.into_iter().filter(differs).map(|(n, label)| (n, label.map(str::to_owned))).collect();
    assignment
}

/// What [`rule`] works on.
struct RoleElection<'a> {
    pods: &'a BTreeMap<u32, Candidate<'a>>,
    single: &'a Single<'a>,
    every: Duration,
    now: Timestamp,
    /// The claims that count.
    claims: BTreeMap<u32, &'a Claim>,
    /// The pods that have been silent for too long for their last claim to count.
    silent: Vec<(u32, &'a Silence)>,
    /// The labels that were decided.
    labels: BTreeMap<u32, Option<&'a str>>,
    assignment: Assignment,
}

impl<'a> RoleElection<'a> {
    /// Collects the claims, and the pods that have none any more.
    fn collect(&mut self) {
        for (ordinal, pod) in self.pods {
            let Some(report) = pod.report else { continue };
            match (report.counts_until(self.every), &report.silence) {
                (Some(until), Some(silence)) if self.now >= until => self.silent.push((*ordinal, silence)),
                (until, _) => {
                    self.wake(until);
                    self.claims.extend(report.claim.as_ref().map(|(claim, _)| (*ordinal, claim)));
                }
            }
        }
    }

    /// Decides about the labels of silent pods, now that those of all others are known.
    fn decide_silent(&mut self) {
        for (ordinal, silence) in std::mem::take(&mut self.silent) {
            let Some(pod) = self.pods.get(&ordinal) else { continue };
            let gone = pod.unready.map(|since| since.saturating_add(self::silence(self.every)).unwrap_or(Timestamp::MAX));
            let keeps = pod.label.is_some_and(|role| !self.has_successor(role, silence)) && gone.is_none_or(|at| self.now < at);
            if keeps {
                self.wake(gone);
            } else {
                self.labels.insert(ordinal, None);
            }
            let stays = if keeps { ", and keeps its label until it is no longer ready or another pod is promoted" } else { "" };
            let told =
                |why| (reason::WaitReason::RoleUnknown, format!("pod {} does not report its role{stays}: {why}", pod.name));
            self.assignment.holds.extend(silence.why.as_ref().map(told));
        }
    }

    /// A controller that has just started may hear the new primary before the old one, and the Service must not lead to both.
    fn decide_unheard(&mut self) {
        for (ordinal, pod) in self.pods {
            let is_unheard = pod.report.is_some_and(|report| report.claim.is_none());
            let Some(role) = pod.label.filter(|role| is_unheard && self.single.last.contains_key(role)) else { continue };
            let gets_it = |(other, claim): (&u32, &&Claim)| {
                claim.version.is_some() && !self.has(*other, claim) && self.labels.get(other) == Some(&Some(role))
            };
            if self.claims.iter().any(gets_it) {
                self.labels.insert(*ordinal, None);
            }
        }
    }

    /// Whether another pod has taken over this role from one that is silent. A role that every pod may have is not taken from it.
    fn has_successor(&self, role: &str, silence: &Silence) -> bool {
        self.labels.iter().filter(|(_, label)| **label == Some(role)).any(|(other, _)| {
            let is_versioned = self.claims.get(other).is_some_and(|claim| claim.version.is_some());
            let report = self.pods.get(other).and_then(|pod| pod.report);
            let is_newer = report.is_some_and(|report| report.steady > silence.since);
            is_versioned || is_newer && self.single.names.contains(&role)
        })
    }

    fn wake(&mut self, at: Option<Timestamp>) {
        self.assignment.wake = self.assignment.wake.into_iter().chain(at).min();
    }

    /// Leaves out the claims that may not take a role from the pod that had it last. A version above that pod's always may.
    fn leave_out(&mut self) {
        let heard = self.claims.clone();
        for (ordinal, claim) in &heard {
            let Some(last) = self.single.last.get(claim.role.as_str()) else { continue };
            let joins = self.joins(*ordinal);
            if last.ordinal == Some(*ordinal) {
                let takes_over = |(other, rival): (&u32, &&Claim)| rival.role == claim.role && !self.joins(*other);
                if joins && claim.version.is_none() && heard.iter().any(takes_over) {
                    self.claims.remove(ordinal);
                    self.labels.insert(*ordinal, None);
                }
            } else if claim.version.zip(last.version).is_some_and(|(version, before)| version > before) {
            } else if joins {
                self.claims.remove(ordinal);
                self.assignment.early.push(*ordinal);
                // A former primary that comes back may still have its label.
                if claim.version.is_some() && claim.version < last.version {
                    self.labels.insert(*ordinal, None);
                }
            } else if self.is_away(*last, claim, &heard) && !self.has(*ordinal, claim) {
                self.claims.remove(ordinal);
                self.report_contested(*ordinal, claim, *last);
            }
        }
    }

    /// Whether the pod that had the role last is away, and has more right to it than this claim. Without versions, every pod that claims a role has it.
    fn is_away(&self, last: Last, claim: &Claim, heard: &BTreeMap<u32, &Claim>) -> bool {
        let Some(ordinal) = last.ordinal.filter(|_| last.version.is_some() && claim.version <= last.version) else {
            return false;
        };
        // A controller that was paused may still have the answer of that pod from before it took over.
        let said = self.pods.get(&ordinal).and_then(|pod| pod.report?.claim.as_ref());
        let is_stale = claim.version < last.version && said.is_some_and(|(_, at)| *at <= last.at);
        !heard.get(&ordinal).is_some_and(|own| own.role == claim.role || !self.joins(ordinal) && !is_stale)
    }

    /// Reports a claim that stays without effect because the pod that had the role last is away.
    fn report_contested(&mut self, ordinal: u32, claim: &Claim, last: Last) {
        if !self.lasts(&[ordinal]) {
            return;
        }
        let name = |n: u32| self.pods.get(&n).map_or_else(|| format!("the pod with ordinal {n}"), |pod| pod.name.to_owned());
        let version = |version: Option<u64>| version.map_or_else(|| "no version".to_owned(), |v| format!("version {v}"));
        let why = format!(
            "{} claims the role {} with {}, but {} had it last, with {}, and is down: that pod keeps the role until another pod claims it \
             with a higher version",
            name(ordinal),
            claim.role,
            version(claim.version),
            last.ordinal.map(name).unwrap_or_default(),
            version(last.version),
        );
        self.assignment.holds.push((reason::WaitReason::RoleContested, why));
    }

    /// Gives each role to the pods that claim it, or, if they have versions, to the one with the highest.
    fn assign(&mut self) {
        for (ordinal, claim) in self.claims.clone() {
            let rivals: Vec<u32> = self.claims.iter().filter(|(_, other)| other.role == claim.role).map(|(n, _)| *n).collect();
            let version = |n: &u32| self.claims.get(n).and_then(|claim| claim.version);
            let top = rivals.iter().filter_map(version).max();
            let equals: Vec<u32> = rivals.into_iter().filter(|n| version(n) == top).collect();
            if claim.version != top {
                self.labels.insert(ordinal, None);
                self.report_outdated(ordinal, claim, &equals);
            } else if top.is_none() || equals.len() == 1 {
                self.labels.insert(ordinal, Some(&claim.role));
            } else if equals.first() == Some(&ordinal) {
                let names: Vec<&str> = equals.iter().filter_map(|n| Some(self.pods.get(n)?.name)).collect();
                let (role, version) = (&claim.role, top.unwrap_or_default());
                let why = format!(
                    "{} claim the role {role} with the same version {version}: their labels are not changed",
                    names.join(" and ")
                );
                self.assignment.holds.push((reason::WaitReason::RoleContested, why));
            }
        }
    }

    /// Reports a pod that has lost its role to another one, and has not noticed that for long.
    fn report_outdated(&mut self, ordinal: u32, claim: &Claim, winners: &[u32]) {
        let Some((pod, winner)) = self.pods.get(&ordinal).zip(winners.first().and_then(|n| self.pods.get(n))) else { return };
        let is_silent = pod.report.is_some_and(|report| report.silence.is_some());
        if is_silent || pod.joins || !self.lasts(&[ordinal, winners.first().copied().unwrap_or(ordinal)]) {
            return;
        }
        let why = format!(
            "pod {} still claims the role {}, which {} has with a higher version: it may be accepting writes that no other pod gets",
            pod.name, claim.role, winner.name
        );
        self.assignment.holds.push((reason::WaitReason::RoleOutdated, why));
        self.assignment.outdated.push(ordinal);
    }

    /// Whether these pods have made their claims for longer than a cluster may need to agree. If not, it is looked at again.
    fn lasts(&mut self, pods: &[u32]) -> bool {
        let since = pods.iter().filter_map(|n| Some(self.pods.get(n)?.report?.steady)).max().unwrap_or(self.now);
        let until = since.saturating_add(patience(self.every)).unwrap_or(Timestamp::MAX);
        if self.now < until {
            self.wake(Some(until));
        }
        self.now >= until
    }

    fn joins(&self, ordinal: u32) -> bool {
        self.pods.get(&ordinal).is_some_and(|pod| pod.joins)
    }

    fn has(&self, ordinal: u32, claim: &Claim) -> bool {
        self.pods.get(&ordinal).is_some_and(|pod| pod.label == Some(&claim.role))
    }
}

impl RoleReport {
    /// Until when its last claim counts while it is silent: for [`silence`], but at least one interval after the first failed probe.
    fn counts_until(&self, every: Duration) -> Option<Timestamp> {
        let asked = self.silence.as_ref()?.since;
        let heard = self.claim.as_ref().map_or(self.since, |(_, at)| *at);
        let interval = SignedDuration::try_from(every).unwrap_or(SignedDuration::MAX);
        let later = |at: Timestamp, pause| at.saturating_add(pause).unwrap_or(Timestamp::MAX);
        Some(later(heard, silence(every)).max(later(asked, interval)))
    }
}

/// Evaluates the answer to a role probe. The text of an error does not change while the probe fails in the same way.
///
/// # Errors
/// If the answer is not a valid claim.
pub fn judge(answer: &Sample) -> Result<Claim, String> {
    let text = probe::output(answer).map_err(|failure| format!("its role probe {}", failure.why))?;
    Claim::parse(text).map_err(|why| why.to_string())
}

#[cfg(test)]
mod tests;
