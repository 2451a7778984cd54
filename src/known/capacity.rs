//! How much disk space and memory the pods of a StatefulSet use, and which of them have crashed for lack of either.

use guardian_core::ledger::{PodUse, ReserveState};
use guardian_core::quantity::rounded;
use guardian_core::stored_sentences::shortage_without_quotation;
use guardian_core::{failed_start, names};
use jiff::{SignedDuration, Timestamp};

use super::namespace::time;
use super::pod::{Crash, PodSummary};
use super::set::SetSummary;
use super::trouble::Trouble;

/// How long a kill for lack of memory is reported after the container has started again.
const KILL_IS_REPORTED_FOR: SignedDuration = SignedDuration::from_hours(1);
const KILLED: &str = "killed-for-memory";
const MORE_MEMORY: &str = "Raise `resources.limits.memory`, or configure the server to use less";

impl SetSummary {
    /// What a pod uses, if it has been measured.
    pub(super) fn used_by(&self, pod: &PodSummary) -> Option<&PodUse> {
        self.ledger()?.state.capacity.pods.get(&pod.ordinal())
    }

    /// For each volume and each container: the pod, what is measured, how much is used, its size, and when it will be full.
    pub(crate) fn capacity_rows(&self) -> Vec<[String; 5]> {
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
    pub(crate) fn shortages(&self) -> impl Iterator<Item = Trouble> {
        let capacity = self.ledger().map(|ledger| &ledger.state.capacity);
        capacity.into_iter().flat_map(|capacity| &capacity.problems).map(move |problem| {
            let text = problem.describe(self.name());
            let reserves = problem.pods.iter().filter_map(|ordinal| capacity?.pods.get(ordinal)?.reserve.as_ref());
            let summary = shortage_without_quotation(&text, reserves.map(|reserve| reserve.text.as_str())).to_owned();
            Trouble::new(&problem.rule, text).with_summary(&summary)
        })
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
    pub(crate) fn crashes(&self, now: Timestamp) -> impl Iterator<Item = (&PodSummary, &Crash)> {
        let is_recent_kill = move |crash: &Crash| crash.is_oom_kill && now.duration_since(crash.at) < KILL_IS_REPORTED_FOR;
        let all = self.pods.iter().filter_map(|pod| Some((pod.as_ref(), pod.crash.as_ref()?)));
        all.filter(move |(pod, crash)| !pod.stopping && (!pod.ready && crash.lasts(now) || is_recent_kill(crash)))
    }

    /// The kills that a container has survived. PostgreSQL then ends all sessions, and Kubernetes notices nothing.
    pub(super) fn killed_processes(&self, now: Timestamp) -> impl Iterator<Item = Trouble> {
        self.pods.iter().filter_map(move |pod| {
            let at = self.used_by(pod)?.process_killed.filter(|at| now.duration_since(*at) < KILL_IS_REPORTED_FOR)?;
            let has_ended_since = pod.crash.as_ref().is_some_and(|crash| crash.is_oom_kill && crash.at >= at);
            let text = format!("{}: A process was killed for lack of memory at {}. {MORE_MEMORY}.", pod.name, time(at));
            (!has_ended_since).then(|| Trouble::new(KILLED, text))
        })
    }

    /// The line in the log of a crashed pod that names the cause. After a kill, that is its last line.
    pub(super) fn last_message(&self, pod: &PodSummary) -> Option<String> {
        let log = self.last_logs.get(&pod.name)?;
        if pod.crash.as_ref().is_some_and(|crash| crash.is_oom_kill) {
            return log.lines().rfind(|line| !line.trim().is_empty()).map(excerpt);
        }
        failed_start::cause(log).as_deref().map(excerpt)
    }

    pub(super) fn causes_of_crashes(&self, now: Timestamp) -> impl Iterator<Item = Trouble> {
        self.crashes(now).filter_map(|(pod, crash)| {
            let log = self.last_logs.get(&pod.name).map_or("", String::as_str);
            let about_disk = log.lines().rfind(|line| line.to_lowercase().contains("no space left on device"));
            let was_full = self.used_by(pod).is_some_and(|used| used.volumes.values().any(|volume| volume.percent() >= 99));
            // With cgroup v1, a container counts as killed if any of its processes ever was.
            let (kind, cause, remedy) = if crash.is_oom_kill && about_disk.is_none() {
                (KILLED, "was killed for lack of memory", MORE_MEMORY)
            } else if about_disk.is_some() || was_full {
                (
                    "crashed-on-full-volume",
                    "has crashed on a full disk",
                    "Enlarge the volume with `volumes` in the policy, or in its PVC",
                )
            } else {
                return None;
            };
            let summary = format!("{}: The container {} {cause} at {}. {remedy}.", pod.name, crash.container, time(crash.at));
            let message = about_disk.map(excerpt).or_else(|| self.last_message(pod));
            let quotation = message.map(|line| format!(" Its last message was: {line}")).unwrap_or_default();
            Some(Trouble::new(kind, format!("{summary}{quotation}")).with_summary(&summary))
        })
    }
}

/// A line of a log for a terminal. Backticks would make a part of it look like a command that the guardian advises.
fn excerpt(line: &str) -> String {
    line.trim().chars().filter(|letter| !letter.is_control() && *letter != '`').take(300).collect()
}
