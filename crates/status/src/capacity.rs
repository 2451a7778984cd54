//! How much disk space and memory the pods of a StatefulSet use, and which of them have crashed for lack of either.

use std::collections::BTreeMap;

use guardian_ledger::stored_sentences::{says_read_only, shortage_without_quotation};
use guardian_ledger::{Capacity, Place, PodUse, Reported, ReserveState};
use guardian_lifecycle::capacity::{MORE_MEMORY, Shortage, how_to_make_room};
use guardian_objects::names;
use guardian_objects::quantity::{counted, rounded};
use guardian_policy::reason::Start;
use jiff::{SignedDuration, Timestamp};

use super::namespace::time;
use super::pod::{Crash, PodSummary};
use super::set::SetSummary;
use crate::failed_start;
use crate::problem::{Kind, Problem, Subject};

/// How long a kill for lack of memory is reported after the container has started again.
const KILL_IS_REPORTED_FOR: SignedDuration = SignedDuration::from_hours(1);
/// How long a kill is reported if its pod has been replaced. The new pod may have a higher limit.
const KILL_OUTLASTS_POD_FOR: SignedDuration = SignedDuration::from_mins(15);
const READ_ONLY: &str =
    "The guardian has released its reserve, and made the database read-only. Writes return by themselves when there is room.";
const EVICTION: &str =
    "The kubelet evicts pods when the disk is 85 % full, by default. The database cannot start on another node.";

impl SetSummary {
    /// What a pod uses, if it has been measured.
    pub(super) fn used_by(&self, pod: &PodSummary) -> Option<&PodUse> {
        self.ledger()?.state.capacity.pods.get(&pod.ordinal())
    }

    /// For each volume and each container: the pod, what is measured, how much is used, its size, and when it will be full.
    pub fn capacity_rows(&self) -> Vec<[String; 5]> {
        let mut rows = Vec::new();
        for (pod, used) in self.pods.iter().filter_map(|pod| Some((pod, self.used_by(pod)?))) {
            let row = |what: String, percent: u64, size: u64, full_at: Option<Timestamp>| {
                [pod.name.clone(), what, format!("{percent} %"), rounded(size), full_at.map_or("-".to_owned(), time)]
            };
            rows.extend(used.volumes.iter().map(|(name, it)| row(format!("volume {name}"), it.percent(), it.size, it.full_at)));
            rows.extend(used.memory.map(|memory| row("memory".to_owned(), memory.percent(), memory.limit, None)));
        }
        rows
    }

    /// Which pods hold a reserve, and why the others have none.
    pub(super) fn notes_about_reserves(&self) -> impl Iterator<Item = String> {
        self.pods.iter().filter_map(|pod| {
            let reserve = self.used_by(pod)?.reserve.as_ref()?;
            match reserve.state {
                ReserveState::Held => Some(format!("{} holds a reserve for a full volume: {}", pod.name, reserve.text)),
                ReserveState::None => Some(format!("{} has no reserve for a full volume: {}", pod.name, reserve.text)),
                ReserveState::Released => None,
            }
        })
    }

    /// The controller recreates a pod only with evidence of a full disk, and never during a repair.
    pub(super) fn notes_about_crash_loops(&self) -> impl Iterator<Item = String> {
        let has_reserve = |pod: &PodSummary| {
            self.used_by(pod).and_then(|used| used.reserve.as_ref()).is_some_and(|reserve| reserve.state != ReserveState::None)
        };
        let stopped = self.pods.iter().filter(move |pod| pod.crash.is_some() && !pod.ready && !pod.stopping && has_reserve(pod));
        stopped.map(|pod| {
            let command = format!("kubectl -n {} delete pod {}", self.namespace.name, pod.name);
            format!("if {} does not start because its volume is full, `{command}` releases its reserve", pod.name)
        })
    }

    pub(super) fn note_about_priority(&self) -> Option<String> {
        self.lacks_priority.then(|| {
            format!(
                "its pods lack the PriorityClass {}, which `guardian enable {}` creates. The next template change writes it, unless a \
                 quota depends on the class, the cluster's default priority is as high, or another class is below that",
                names::PRIORITY_CLASS,
                self.namespace.name
            )
        })
    }

    /// What the controller has found to be running out.
    pub(super) fn shortages(&self) -> impl Iterator<Item = Problem> {
        let capacity = self.ledger().map(|ledger| &ledger.state.capacity);
        capacity.into_iter().flat_map(|capacity| capacity.problems.iter().map(|reported| self.shortage(reported, capacity)))
    }

    fn shortage(&self, reported: &Reported, capacity: &Capacity) -> Problem {
        let uses: Vec<&PodUse> = reported.pods.iter().filter_map(|ordinal| capacity.pods.get(ordinal)).collect();
        let reserves = uses.iter().filter_map(|used| used.reserve.as_ref()).map(|reserve| reserve.text.as_str());
        let own_words = shortage_without_quotation(&reported.text, reserves);
        let quotation = reported.text.strip_prefix(own_words).unwrap_or_default();
        let is_on_node =
            |used: &&&PodUse| used.volumes.get(&reported.volume).is_some_and(|volume| volume.place == Place::NodeDisk);
        let unless_empty = |text: &String| Some(text.clone()).filter(|text| !text.is_empty());
        let mut problem = Problem {
            subject: Subject {
                pods: self.pods_of(reported),
                part: unless_empty(&reported.volume),
                node: uses.iter().find(is_on_node).and_then(|used| used.node.clone()),
            },
            remedy: unless_empty(&reported.remedy),
            ..Problem::quoting(Kind::named(&reported.rule), reported.describe(self.name()))
        };
        let is_full = problem.kind == Kind::Shortage(Shortage::VolumeFull);
        if is_full && says_read_only(quotation) {
            problem.is_read_only = true;
            problem.done = Some(READ_ONLY.to_owned());
            problem.impact = Some("Writes of the application fail, and reads still work.");
        } else if is_full && problem.subject.pods.iter().all(|pod| self.replicas().contains(pod)) {
            problem.impact = Some("This replica falls behind or stops. If commits wait for it, writes stop too.");
        } else if !is_full && problem.subject.node.is_some() {
            problem.impact = Some(EVICTION);
        }
        let facts =
            problem.remedy.as_ref().map_or_else(|| own_words.to_owned(), |remedy| own_words.replace(&format!(" {remedy}"), ""));
        problem.with_facts(&facts)
    }

    /// What gives the fullest volume of a pod more room.
    fn how_to_make_room(&self, pod: &PodSummary) -> String {
        let fullest = self.used_by(pod).and_then(|used| used.volumes.iter().min_by_key(|(_, volume)| volume.free()));
        match fullest {
            Some((name, volume)) => how_to_make_room(name, volume, self.claim_templates.contains(name)),
            None => "Make room on its volume, or enlarge that.".to_owned(),
        }
    }

    /// Nothing runs in the pods during a hold or without a policy, so nothing notices that a full volume has room again.
    pub(super) fn unattended_reserve(&self) -> Option<String> {
        let mut reserves = self.ledger()?.state.capacity.pods.values().filter_map(|pod| pod.reserve.as_ref());
        reserves.find(|reserve| reserve.state == ReserveState::Released)?;
        let remedy = match (self.hold(), self.in_force()) {
            (Some(_), _) => "end the hold",
            (None, None) => "apply its policy again",
            (None, Some(_)) => return None,
        };
        Some(format!("Its volume was full, and is not measured now. The guardian ends a read-only mode only after you {remedy}."))
    }

    /// The crashes whose causes are reported, if they are known.
    pub fn crashes(&self, now: Timestamp) -> impl Iterator<Item = (&PodSummary, &Crash)> {
        let is_recent_kill = move |crash: &Crash| crash.is_oom_kill && now.duration_since(crash.at) < KILL_IS_REPORTED_FOR;
        let all = self.pods.iter().filter_map(|pod| Some((pod.as_ref(), pod.crash.as_ref()?)));
        all.filter(move |(pod, crash)| !pod.stopping && (!pod.ready && crash.lasts(now) || is_recent_kill(crash)))
    }

    /// The kills that a container has survived. PostgreSQL then ends all sessions, and Kubernetes notices nothing.
    pub(super) fn killed_processes(&self, now: Timestamp) -> impl Iterator<Item = Problem> {
        self.pods.iter().filter_map(move |pod| {
            let at = self.used_by(pod)?.process_killed.filter(|at| now.duration_since(*at) < KILL_IS_REPORTED_FOR)?;
            let has_ended_since = pod.crash.as_ref().is_some_and(|crash| crash.is_oom_kill && crash.at >= at);
            let facts = format!("A process was killed for lack of memory at {}.", time(at));
            let problem = Problem::quoting(Kind::KilledForMemory, format!("{}: {facts} {MORE_MEMORY}", pod.name));
            let problem = problem.in_pods([&pod.name]).with_facts(&facts).with_remedy(MORE_MEMORY);
            (!has_ended_since).then_some(Problem { happened: Some(at), ..problem })
        })
    }

    /// A new pod does not show the kills of its predecessor, but the history does.
    pub(super) fn kills_of_replaced_pods(&self, now: Timestamp) -> Vec<Problem> {
        let records = self.ledger().filter(|_| !self.is_scaled_to_zero()).into_iter().flat_map(|ledger| &ledger.records);
        let kills = records
            .filter(|record| record.reason == Start::OOMKilled.as_str() && now.duration_since(record.at) < KILL_OUTLASTS_POD_FOR);
        let of_replaced = kills.filter(|record| self.pods.iter().all(|pod| pod.uid != record.pod_uid || pod.stopping));
        let last_kills: BTreeMap<&str, Timestamp> = of_replaced.map(|record| (record.pod.as_str(), record.at)).collect();
        let problem = |(pod, at): (&str, Timestamp)| {
            let facts = format!("The pod was killed for lack of memory at about {}, and has been deleted since.", time(at));
            let problem = Problem::quoting(Kind::KilledForMemory, format!("{pod}: {facts} {MORE_MEMORY}"));
            problem.in_pods([pod]).with_facts(&facts).with_remedy(MORE_MEMORY)
        };
        last_kills.into_iter().map(problem).collect()
    }

    /// The line in the log of a crashed pod that names the cause. After a kill, that is its last line.
    pub(super) fn last_message(&self, pod: &PodSummary) -> Option<String> {
        let log = self.last_logs.get(&pod.name)?;
        if pod.crash.as_ref().is_some_and(|crash| crash.is_oom_kill) {
            return log.lines().rfind(|line| !line.trim().is_empty()).map(excerpt);
        }
        failed_start::cause(log).as_deref().map(excerpt)
    }

    pub(super) fn causes_of_crashes(&self, now: Timestamp) -> impl Iterator<Item = Problem> {
        self.crashes(now).filter_map(|(pod, crash)| {
            let log = self.last_logs.get(&pod.name).map_or("", String::as_str);
            let about_disk = log.lines().rfind(|line| line.to_lowercase().contains("no space left on device"));
            let was_full = self.used_by(pod).is_some_and(|used| used.volumes.values().any(|volume| volume.percent() >= 99));
            // With cgroup v1, a container counts as killed if any of its processes ever was.
            let (kind, cause, remedy) = if crash.is_oom_kill && about_disk.is_none() {
                (Kind::KilledForMemory, "was killed for lack of memory", MORE_MEMORY.to_owned())
            } else if about_disk.is_some() || was_full {
                (Kind::CrashedOnFullVolume, "has crashed on a full disk", self.how_to_make_room(pod))
            } else {
                return None;
            };
            let restarts =
                (crash.earlier_restarts > 0).then(|| format!(", after {}", counted(crash.earlier_restarts, "earlier restart")));
            let restarts = restarts.unwrap_or_default();
            let facts = format!("The container {} {cause} at {}{restarts}.", crash.container, time(crash.at));
            let message = about_disk.map(excerpt).or_else(|| self.last_message(pod));
            let quotation = message.map(|line| format!(" Its last message was: {line}")).unwrap_or_default();
            let happened = (kind == Kind::KilledForMemory).then_some(crash.at);
            let problem = Problem::quoting(kind, format!("{}: {facts} {remedy}{quotation}", pod.name));
            Some(Problem { happened, ..problem.in_pods([&pod.name]).with_facts(&facts).with_remedy(&remedy) })
        })
    }
}

/// A line of a log for a terminal. Backticks would make a part of it look like a command that the guardian advises.
fn excerpt(line: &str) -> String {
    line.trim().chars().filter(|letter| !letter.is_control() && *letter != '`').take(300).collect()
}
