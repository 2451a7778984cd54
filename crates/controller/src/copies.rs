//! Copies the runner into the pods that are guarded in place, and removes it from those that no longer are.
//!
//! An exec can take long, so a pass only asks for this work. Its result arrives as a change of the pod's annotation.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::channel::mpsc;
use guardian_cluster::clock::Clock;
use guardian_cluster::in_place::{self, Runner, Target};
use guardian_cluster::mutex::Mutex;
use guardian_cluster::runner::Exec;
use guardian_cluster::set_key::SetKey;
use guardian_ledger::{ReportedWait, version};
use guardian_lifecycle::{Observed, Pod};
use guardian_policy::{Policy, reason};
use jiff::{SignedDuration, Timestamp};
use kube::Client;

/// The most pods that are worked on at a time. Each copy sends about 1 MB through the API server.
const AT_ONCE: usize = 8;

/// The pause after a connection has failed. It grows while the failure lasts, because each attempt writes to the pod's annotation.
const RETRY: SignedDuration = SignedDuration::from_secs(5);
const LONGEST_PAUSE: SignedDuration = SignedDuration::from_mins(5);

/// A container that has just started often refuses an exec, so only a failure that lasts this long is reported.
const PATIENCE: SignedDuration = SignedDuration::from_secs(30);

pub(crate) struct Copies {
    jobs: mpsc::UnboundedSender<Job>,
    /// The work on each pod, by its UID.
    pods: Mutex<BTreeMap<SetKey, BTreeMap<String, Work>>>,
}

pub(crate) struct Job {
    set: SetKey,
    target: Target,
    /// The containers that need a copy. If there are none, the pod is released.
    containers: Vec<String>,
}

#[derive(Default)]
struct Work {
    is_running: bool,
    /// The containers whose runner has vanished while they ran.
    vanished: BTreeSet<String>,
    failure: Option<Failure>,
}

struct Failure {
    since: Timestamp,
    next_attempt: Timestamp,
    why: String,
}

impl Copies {
    pub(crate) fn new() -> (Self, mpsc::UnboundedReceiver<Job>) {
        let (jobs, receiver) = mpsc::unbounded();
        (Self { jobs, pods: Mutex::default() }, receiver)
    }

    /// Asks for the copies that are due, and returns when the next one is. `vanished` has the UIDs of pods, and their containers.
    pub(super) fn keep(
        &self,
        set: &SetKey,
        observed: &Observed,
        policy: &Policy,
        vanished: &BTreeSet<(String, String)>,
        now: Timestamp,
    ) -> Option<Duration> {
        let mut all = self.pods.lock();
        let of_set = all.entry(set.clone()).or_default();
        of_set.retain(|uid, _| observed.pods.values().any(|pod| pod.uid == *uid));
        let mut wakes = Vec::new();
        for pod in observed.pods.values() {
            let Some(copies) = &pod.in_place else { continue };
            let work = of_set.entry(pod.uid.clone()).or_default();
            work.vanished.extend(vanished.iter().filter(|(uid, _)| *uid == pod.uid).map(|(_, container)| container.clone()));
            let mut containers = Vec::new();
            for name in policy.runner_containers(&pod.first_container) {
                let Some(status) = pod.containers.get(name).filter(|_| pod.runs(name)) else { continue };
                match copies.due(name, &status.id, version::PRESENT) {
                    Some(due) if now < due => wakes.push(due),
                    None if !work.vanished.contains(name) => {}
                    Some(_) | None => containers.push(name.to_owned()),
                }
            }
            if containers.is_empty() {
                work.failure = None;
            } else {
                wakes.push(self.start(work, Job { set: set.clone(), target: target(observed, pod), containers }, now));
            }
        }
        wakes.into_iter().min().map(|at| Duration::try_from(at.duration_since(now)).unwrap_or_default())
    }

    /// Asks for the removal of the runners and the labels, and returns when to look again.
    pub(crate) fn release(&self, set: &SetKey, observed: &Observed, now: Timestamp) -> Option<Timestamp> {
        let mut all = self.pods.lock();
        let of_set = all.entry(set.clone()).or_default();
        let release = |pod: &Pod| {
            let job = Job { set: set.clone(), target: target(observed, pod), containers: Vec::new() };
            self.start(of_set.entry(pod.uid.clone()).or_default(), job, now)
        };
        observed.pods.values().filter(|pod| pod.in_place.is_some()).map(release).min()
    }

    /// Starts a job unless the pod has one, or has just had a failure. It returns when to look again.
    fn start(&self, work: &mut Work, job: Job, now: Timestamp) -> Timestamp {
        if let Some(failure) = work.failure.as_ref().filter(|failure| now < failure.next_attempt) {
            return failure.next_attempt;
        }
        if !work.is_running {
            work.is_running = self.jobs.unbounded_send(job).is_ok();
        }
        now.saturating_add(RETRY).unwrap_or(now)
    }

    /// Says which pod of a StatefulSet cannot be reached.
    pub(crate) fn hold(&self, set: &SetKey, now: Timestamp) -> Option<ReportedWait> {
        let all = self.pods.lock();
        let mut failures = all.get(set)?.values().filter_map(|work| work.failure.as_ref());
        let failure = failures.find(|failure| now.duration_since(failure.since) >= PATIENCE)?;
        Some(ReportedWait { scenario: "", reason: reason::WaitReason::NoRunner, why: failure.why.clone() })
    }

    pub(crate) fn forget(&self, set: &SetKey) {
        self.pods.lock().remove(set);
    }

    /// Carries the jobs out.
    pub(crate) async fn drive(
        &self,
        jobs: mpsc::UnboundedReceiver<Job>,
        client: Client,
        exec: Arc<dyn Exec>,
        clock: Clock,
        program: Arc<[u8]>,
    ) {
        let runner = Runner { client: &client, exec: &*exec, program: &program, clock: &clock };
        let carry_out = async |job: Job| {
            let result = if job.containers.is_empty() {
                in_place::release(&client, &*exec, &job.target.namespace, &job.target.pod).await
            } else {
                let vanished = self.with_work(&job, |work| work.vanished.clone()).unwrap_or_default();
                runner.copy(&job.target, &job.containers, &vanished).await
            };
            let now = clock.now();
            self.with_work(&job, |work| work.end(&job.target.pod, result, now));
        };
        jobs.for_each_concurrent(AT_ONCE, carry_out).await;
    }

    fn with_work<T>(&self, job: &Job, change: impl FnOnce(&mut Work) -> T) -> Option<T> {
        self.pods.lock().get_mut(&job.set)?.get_mut(&job.target.pod_uid).map(change)
    }
}

impl Work {
    fn end(&mut self, pod: &str, result: Result<(), String>, now: Timestamp) {
        self.is_running = false;
        let since = self.failure.take().map_or(now, |earlier| earlier.since);
        match result {
            Ok(()) => self.vanished.clear(),
            Err(why) => {
                let why = format!("the runner cannot be copied into pod {pod}, or removed from it: {why}");
                let pause = (now.duration_since(since) / 2).clamp(RETRY, LONGEST_PAUSE);
                self.failure = Some(Failure { since, next_attempt: now.saturating_add(pause).unwrap_or(now), why });
            }
        }
    }
}

fn target(observed: &Observed, pod: &Pod) -> Target {
    Target {
        namespace: observed.namespace.clone(),
        set: observed.set.name.clone(),
        pod: pod.name.clone(),
        pod_uid: pod.uid.clone(),
    }
}
