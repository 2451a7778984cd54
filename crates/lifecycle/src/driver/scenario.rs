//! What a scenario is: one kind of event to act on. Its file says in `SCENARIO` what holds for its episodes, so nothing else has to know its name.

use guardian_ledger::{Episode, Record, Run, Start, Verdict};
use jiff::SignedDuration;

use super::effect::Effect;
use super::step::Step;
use super::view::{Next, View, later, step};
use crate::observed::{Observed, Pod};

/// Pause before the API server is asked again for what it has refused, or what has not happened yet: a PodDisruptionBudget may permit an eviction once
/// another pod is ready.
pub(crate) const ASK_AGAIN: SignedDuration = SignedDuration::from_secs(10);

/// One kind of event to act on. It sees the whole StatefulSet and proposes steps; the [`ScopeLocks`](super::scope_locks::ScopeLocks) decide which of them can
/// run at the same time.
pub(crate) struct Scenario {
    /// Its name in the ledger, which never changes.
    pub(crate) name: &'static str,
    /// What one of its open episodes needs next; `None` if nothing until the next event.
    pub(crate) advance: fn(&OpenEpisode<'_>) -> Option<Next>,
    /// Adds what is due beside its open episodes, which have already added theirs.
    pub(crate) begin: fn(&View<'_>, &[OpenEpisode<'_>], &mut Vec<Next>),
    /// The hold for a hook that has failed and is still due, also while it is tried again. It is left out if another hold says more.
    pub(crate) failure: fn(&View<'_>) -> Option<Next>,
    /// Where the hook of an open episode runs.
    pub(crate) runs_in: RunsIn,
    /// Whether a hook is of use as long as its pod runs, however late. Then it waits for a connection to the pod, because nothing started in its place would
    /// get there sooner. Hooks for a drain, a fence or a rule have limited time, and something else follows them.
    pub(crate) waits_for_connection: bool,
    /// Whether an episode goes on when its pod or container is replaced.
    pub(crate) outlives_pod: bool,
    /// Whether an episode goes on when its pod is [lost](View::is_lost).
    pub(crate) outlives_node: bool,
    /// Whether a new episode may begin in a pod that an open one of any scenario holds. The open one comes first.
    pub(crate) shares_pod: fn(&Observed, &Episode, &Episode) -> bool,
}

/// The pod in which the hook of an open episode runs.
pub(crate) enum RunsIn {
    /// The one that its `target` selects.
    Target,
    /// The one that the episode is about: the target has chosen it.
    Chosen,
    /// Another one than that which the episode is about.
    Peer,
}

/// An open episode that is about one pod.
#[derive(Clone, Copy)]
pub(crate) struct OpenEpisode<'a> {
    pub(crate) view: &'a View<'a>,
    pub(crate) scenario: &'static Scenario,
    pub(crate) id: &'a str,
    pub(crate) episode: &'a Episode,
    /// Ordinal of the pod that the episode is about.
    pub(crate) ordinal: u32,
    /// The start of that pod that the episode is about.
    pub(crate) start: &'a Start,
}

impl Scenario {
    /// A scenario without episodes of its own.
    pub(crate) const fn of(name: &'static str) -> Self {
        Self {
            name,
            advance: |_| None,
            begin: |_, _, _| {},
            failure: |_| None,
            runs_in: RunsIn::Target,
            waits_for_connection: false,
            outlives_pod: false,
            outlives_node: false,
            shares_pod: |_, _, _| false,
        }
    }

    /// Its open episodes.
    pub(crate) fn open<'a>(&'static self, view: &'a View<'a>) -> impl Iterator<Item = OpenEpisode<'a>> {
        view.ledger.episodes.iter().filter(move |(_, episode)| episode.scenario == self.name).filter_map(move |(id, episode)| {
            let (ordinal, start) = (episode.ordinal?, episode.start.as_ref()?);
            Some(OpenEpisode { view, scenario: self, id, episode, ordinal, start })
        })
    }

    /// Goes on with the open episodes, and begins what else is due.
    pub(crate) fn next(&'static self, view: &View<'_>) -> Vec<Next> {
        let open: Vec<OpenEpisode<'_>> = self.open(view).collect();
        let mut all: Vec<Next> = open.iter().filter_map(self.advance).collect();
        (self.begin)(view, &open, &mut all);
        if !all.iter().any(|next| matches!(next, Next::Hold { .. })) {
            all.extend((self.failure)(view));
        }
        all
    }
}

/// Whether one of these episodes is about this pod.
pub(crate) fn holds(open: &[OpenEpisode<'_>], pod_uid: &str) -> bool {
    open.iter().any(|current| current.start.pod_uid == pod_uid)
}

impl<'a> OpenEpisode<'a> {
    /// The pod that the episode is about, unless it is gone.
    pub(crate) fn pod(&self) -> Option<&'a Pod> {
        self.view.observed.pods.get(&self.ordinal).filter(|pod| pod.uid == self.start.pod_uid)
    }

    /// The claimed attempt with its id, if there is one.
    pub(crate) fn run(&self) -> Option<(&'a str, &'a Run)> {
        let mut runs = self.view.ledger.runs.iter();
        runs.find(|(_, run)| run.episode == self.id).map(|(run_id, run)| (run_id.as_str(), run))
    }

    /// Whether the pod that the episode is about is gone, or the pod or its container has been replaced, and the episode ends with it.
    pub(crate) fn is_replaced(&self) -> bool {
        if self.scenario.outlives_pod {
            return false;
        }
        let Some(pod) = self.view.observed.pods.get(&self.ordinal) else {
            return true;
        };
        match pod.start(&self.start.container) {
            Some(now) => !now.is(self.start) && !now.is_older_than(self.start),
            None => pod.uid != self.start.pod_uid && pod.created >= self.start.created,
        }
    }

    /// Whether the pod that the episode is about is [lost](View::is_lost). Then the episode ends, so that the pod is free for its fence. Nothing
    /// more is started in that pod, so no attempt can be made twice. What still runs there unseen is cut off by the fence, or ended by the
    /// kubelet once its node responds again.
    pub(crate) fn is_lost(&self) -> bool {
        !self.scenario.outlives_node && self.pod().is_some_and(|pod| self.view.is_lost(pod))
    }

    /// Asks the API server for something, again after a pause as long as the episode is at this.
    pub(crate) fn request(&self, ask: impl FnOnce(String, jiff::Timestamp) -> Step) -> Next {
        match self.view.waits_until(self.episode.next) {
            Some(until) => Next::Wait { until },
            None => step(ask(self.id.to_owned(), later(self.view.now, ASK_AGAIN))),
        }
    }

    /// Ends the episode without a run.
    pub(crate) fn close(&self, verdict: Verdict, message: &str) -> Next {
        self.end(self.record(None, verdict, message), Effect::Nothing)
    }

    /// Ends the episode.
    pub(crate) fn end(&self, record: Record, effect: Effect) -> Next {
        step(Step::Close { episode_id: self.id.to_owned(), record, effect })
    }

    /// Goes on with another hook or action.
    pub(crate) fn proceed(&self, hook: &str, record: Record) -> Next {
        step(Step::Proceed { episode_id: self.id.to_owned(), hook: hook.to_owned(), unfinished: None, record })
    }

    /// The record of how an attempt ended, or of what has happened without one.
    pub(crate) fn record(&self, run: Option<(&str, &Run)>, verdict: Verdict, message: &str) -> Record {
        let Episode { hook, reason, why, pod, .. } = self.episode;
        let record =
            Record::new(hook, reason, verdict, format!("{why}: {message}"), self.view.now).about(pod, &self.start.pod_uid);
        // Without a run, the episode makes the record unique. The name of its Event depends on this.
        let run_id = run.map_or(self.id, |(id, _)| id);
        Record { attempt: run.map(|(_, run)| run.attempt), ..record.of(run_id) }
    }
}
