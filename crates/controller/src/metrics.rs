//! The controller's own metrics. A series about a StatefulSet is removed when the StatefulSet is gone or the series no longer applies.

mod of_sets;

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_cluster::registered::{counters, gauge, histogram, histograms, registered};
use guardian_cluster::set_key::SetKey;
use guardian_ledger::{Record, State, TaskRun};
use of_sets::OfSets;
use prometheus::proto::MetricType::{COUNTER, GAUGE};
use prometheus::{Histogram, HistogramVec, IntCounterVec, IntGauge, Registry};

/// All of them. Clones share the same data.
#[derive(Clone)]
pub(super) struct Metrics {
    pub(super) leader: IntGauge,
    pub(super) open_runs: IntGauge,
    pub(super) waiting_runs: IntGauge,
    pub(super) braked_namespaces: IntGauge,
    pub(super) hook_lateness: Histogram,
    pub(super) collect_lateness: Histogram,
    pub(super) collect_skipped: IntCounterVec,
    pub(super) role_answers: IntCounterVec,
    pub(super) stops: IntCounterVec,
    pub(super) events: IntCounterVec,
    errors: IntCounterVec,
    durations: HistogramVec,
    holds: IntCounterVec,
    /// By hook, reason and verdict.
    runs: OfSets,
    /// By reason.
    held: OfSets,
    /// By scenario.
    episodes: OfSets,
    /// By scenario.
    opened: OfSets,
    /// By task.
    succeeded: OfSets,
    overdue: OfSets,
    /// By step.
    backup_succeeded: OfSets,
    backup_overdue: OfSets,
    /// By problem.
    backup_problems: OfSets,
    /// By the backup that brings the data back.
    data_lost: OfSets,
    /// By the rule of `inspect`.
    database_problems: OfSets,
    /// By the kind of shortage.
    running_out: OfSets,
    /// By pod and volume.
    volume_used: OfSets,
    volume_full_at: OfSets,
    /// By hook.
    failures: OfSets,
    guarded: OfSets,
}

/// Why a reconciliation failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trouble {
    /// The ledger cannot be used.
    Ledger,
    /// Another program has written the ledger in the meantime.
    Conflict,
    /// The controller has no permission.
    Denied,
    /// The API server did not answer, or answered with an error.
    Unavailable,
}

impl Trouble {
    const ALL: [Self; 4] = [Self::Ledger, Self::Conflict, Self::Denied, Self::Unavailable];

    const fn as_str(self) -> &'static str {
        match self {
            Self::Ledger => "ledger",
            Self::Conflict => "conflict",
            Self::Denied => "denied",
            Self::Unavailable => "unavailable",
        }
    }
}

impl Metrics {
    pub(super) fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        let gauge = |name: &str, help: &str| gauge(registry, name, help);
        let counters = |name: &str, help: &str, labels: &[&str]| counters(registry, name, help, labels);
        let histogram = |name: &str, help: &str, buckets: &[f64]| histogram(registry, name, help, buckets.to_vec());
        let of_sets = |name: &str, help: &str, kind, labels| registered(registry, OfSets::new(name, help, kind, labels)?);
        let metrics = Self {
            leader: gauge("guardian_leader", "1 in the controller that leads")?,
            open_runs: gauge("guardian_open_runs", "Hooks that are running or waiting")?,
            waiting_runs: gauge("guardian_waiting_runs", "Hooks that wait because as many as allowed are running")?,
            braked_namespaces: gauge(
                "guardian_braked_namespaces",
                "Namespaces in which a hook has waited for more than 10 s, until none has for 30 s",
            )?,
            hook_lateness: histogram(
                "guardian_hook_lateness_seconds",
                "Time from the change that made a hook due to its start",
                // From the fastest possible reconciliation to an outage with thousands of pods.
                &[0.003, 0.005, 0.007, 0.01, 0.015, 0.02, 0.03, 0.05, 0.1, 0.3, 1.0, 3.0, 10.0, 30.0, 100.0],
            )?,
            collect_lateness: histogram(
                "guardian_collect_lateness_seconds",
                "Delay between the time when a command was due and its start",
                &[0.01, 0.03, 0.1, 0.3, 1.0, 3.0, 10.0, 30.0],
            )?,
            collect_skipped: counters(
                "guardian_collect_skipped_total",
                "Intervals of checks and metrics that were skipped because too much was due",
                &["probe"],
            )?,
            role_answers: counters("guardian_role_answers_total", "Results of the role command", &["answer"])?,
            stops: counters(
                "guardian_stops_total",
                "Stopping pods whose preStop waited for its reason, by reason and whether they got it in time",
                &["reason", "told"],
            )?,
            events: counters(
                "guardian_events_total",
                "Events about StatefulSets and pods: made, failed, or dropped because too many were being sent",
                &["result"],
            )?,
            errors: counters("guardian_reconcile_errors_total", "Failed reconciliations, which are retried", &["reason"])?,
            durations: histograms(
                registry,
                ("guardian_hook_duration_seconds", "hook"),
                "Duration of hooks",
                // From 0.1 s, about one exec, to an hour, for a backup. The longest timeout of a hook is a day.
                vec![0.1, 0.3, 1.0, 3.0, 10.0, 30.0, 100.0, 300.0, 1000.0, 3600.0],
            )?,
            holds: counters(
                "guardian_holds_total",
                "Actions that were due but had to wait, each counted once when the wait started",
                &["reason"],
            )?,
            runs: of_sets(
                "guardian_hook_runs_total",
                "Records in the history, by hook, reason and result",
                COUNTER,
                &["hook", "reason", "verdict"],
            )?,
            held: of_sets("guardian_held", "Actions that are due but wait", GAUGE, &["reason"])?,
            episodes: of_sets("guardian_episodes", "Operations in progress", GAUGE, &["scenario"])?,
            opened: of_sets(
                "guardian_episode_opened_timestamp_seconds",
                "Start time of the oldest operation in progress",
                GAUGE,
                &["scenario"],
            )?,
            succeeded: of_sets(
                "guardian_task_succeeded_timestamp_seconds",
                "When a task on a schedule last succeeded",
                GAUGE,
                &["task"],
            )?,
            overdue: of_sets(
                "guardian_task_overdue_timestamp_seconds",
                "When a task becomes overdue: its second scheduled time after the last success",
                GAUGE,
                &["task"],
            )?,
            backup_succeeded: of_sets(
                "guardian_backup_succeeded_timestamp_seconds",
                "When the last successful run of a step of the backups began",
                GAUGE,
                &["step"],
            )?,
            backup_overdue: of_sets(
                "guardian_backup_overdue_timestamp_seconds",
                "When a step of the backups becomes overdue: its second scheduled time after the last success",
                GAUGE,
                &["step"],
            )?,
            backup_problems: of_sets(
                "guardian_backup_problem",
                "1 while backups suggest a loss of data, a restore is incomplete, or a base backup, retention or the repository's check has failed",
                GAUGE,
                &["problem"],
            )?,
            data_lost: of_sets(
                "guardian_data_lost",
                "1 while the database has other data than before, with the newest backup before that, and the end of a newer archive",
                GAUGE,
                &["backup", "archived_until"],
            )?,
            running_out: of_sets(
                "guardian_running_out",
                "1 while a pod is short of disk space, inodes or memory",
                GAUGE,
                &["rule"],
            )?,
            volume_used: of_sets(
                "guardian_volume_used_percent",
                "How full the file system of a PVC is",
                GAUGE,
                &["pod", "volume"],
            )?,
            volume_full_at: of_sets(
                "guardian_volume_full_timestamp_seconds",
                "When a PVC will be full at its present growth",
                GAUGE,
                &["pod", "volume"],
            )?,
            database_problems: of_sets(
                "guardian_database_problem",
                "1 while the policy's command `inspect` reports a problem with this rule",
                GAUGE,
                &["rule"],
            )?,
            failures: of_sets(
                "guardian_hook_failed_timestamp_seconds",
                "When a hook last failed for good in a pod in which it has not succeeded since",
                GAUGE,
                &["hook"],
            )?,
            guarded: of_sets(
                "guardian_set_guarded",
                "1 if a StatefulSet that a policy selects is guarded, and otherwise 0",
                GAUGE,
                &[],
            )?,
        };
        for trouble in Trouble::ALL {
            let _ = metrics.errors.with_label_values(&[trouble.as_str()]);
        }
        Ok(metrics)
    }

    /// Counts a failed reconciliation.
    pub(super) fn failed(&self, trouble: Trouble) {
        self.errors.with_label_values(&[trouble.as_str()]).inc();
    }

    /// Counts a record that was written, with the duration of its run if one has ended.
    pub(super) fn written(&self, set: &SetKey, record: &Record, took: Option<Duration>) {
        self.runs.add(set, [record.hook.as_str(), &record.reason, record.verdict.as_str()]);
        if let Some(took) = took {
            self.durations.with_label_values(&[&record.hook]).observe(took.as_secs_f64());
        }
    }

    /// Sets the current holds of a StatefulSet, and counts those in `fresh`, which are new.
    pub(super) fn held<'r>(&self, set: &SetKey, now: impl Iterator<Item = &'r str>, fresh: impl Iterator<Item = &'r str>) {
        let mut counts = BTreeMap::new();
        for reason in now {
            *counts.entry([reason]).or_default() += 1;
        }
        self.held.show(set, counts);
        for reason in fresh {
            self.holds.with_label_values(&[reason]).inc();
        }
    }

    /// Sets the operations in progress of a StatefulSet.
    pub(super) fn open<'s>(&self, set: &SetKey, state: &'s State) {
        let (mut counts, mut opened) = (BTreeMap::new(), BTreeMap::new());
        for episode in state.episodes.values() {
            let scenario = [episode.scenario.as_str()];
            *counts.entry(scenario).or_default() += 1;
            let at = episode.opened.as_second();
            opened.entry(scenario).and_modify(|oldest: &mut i64| *oldest = at.min(*oldest)).or_insert(at);
        }
        self.episodes.show(set, counts);
        self.opened.show(set, opened);
        let succeeded = |(task, tick): (&'s String, &'s TaskRun)| Some(([task.as_str()], tick.succeeded?.as_second()));
        self.succeeded.show(set, state.ticks.iter().filter_map(succeeded));
        self.backup_succeeded.show(set, state.backups.iter().filter_map(succeeded));
        let overdue = |(task, tick): (&'s String, &'s TaskRun)| Some(([task.as_str()], tick.overdue()?.as_second()));
        self.overdue.show(set, state.ticks.iter().filter_map(overdue));
        self.backup_overdue.show(set, state.backups.iter().filter_map(overdue));
        self.backup_problems.show(set, state.backup_problems().map(|problem| ([problem], 1)));
        self.database_problems.show(set, state.inspection.problems().map(|problem| ([problem.rule.as_str()], 1)));
        self.capacity(set, state);
        self.loss(set, state);
    }

    fn capacity(&self, set: &SetKey, state: &State) {
        self.running_out.show(set, state.capacity.problems.iter().map(|problem| ([problem.rule.as_str()], 1)));
        let pods: Vec<_> =
            state.capacity.pods.iter().map(|(ordinal, used)| (guardian_objects::names::pod(&set.name, *ordinal), used)).collect();
        let volumes = pods
            .iter()
            .flat_map(|(pod, used)| used.volumes.iter().map(move |(name, volume)| ([pod.as_str(), name.as_str()], volume)));
        self.volume_used.show(set, volumes.clone().map(|(labels, volume)| (labels, volume.percent().cast_signed())));
        self.volume_full_at.show(set, volumes.filter_map(|(labels, volume)| Some((labels, volume.full_at?.as_second()))));
    }

    /// Sets whether the data of a StatefulSet is gone.
    pub(super) fn loss(&self, set: &SetKey, state: &State) {
        let backup = state.backup_before_loss().map_or("", |backup| &backup.id);
        let archived = state.archived_before_loss().map(|moment| moment.to_string()).unwrap_or_default();
        self.data_lost.show(set, state.data.loss.as_ref().map(|_| ([backup, &archived], 1)));
    }

    /// Sets the latest failures of a StatefulSet according to its history, which a new leader knows too.
    pub(super) fn remembers(&self, set: &SetKey, history: impl Iterator<Item = Record>) {
        let failed: Vec<Record> = guardian_ledger::failures(history).collect();
        let mut latest = BTreeMap::new();
        for record in &failed {
            let at = record.at.as_second();
            latest.entry([record.hook.as_str()]).and_modify(|latest: &mut i64| *latest = at.max(*latest)).or_insert(at);
        }
        self.failures.show(set, latest);
    }

    /// Sets whether a StatefulSet is guarded. `None`: no policy applies to it.
    pub(super) fn guards(&self, set: &SetKey, guarded: Option<bool>) {
        self.guarded.show(set, guarded.map(|guarded| ([], i64::from(guarded))));
    }

    /// Removes the gauges of a StatefulSet that has no pods or is no longer guarded. Its counters stay, and so do its failures.
    pub(super) fn rests(&self, set: &SetKey) {
        for gauges in [
            &self.held,
            &self.episodes,
            &self.opened,
            &self.succeeded,
            &self.overdue,
            &self.backup_succeeded,
            &self.backup_overdue,
            &self.backup_problems,
            &self.data_lost,
            &self.database_problems,
            &self.running_out,
            &self.volume_used,
            &self.volume_full_at,
            &self.guarded,
        ] {
            gauges.forget(set);
        }
    }

    /// Removes all series of a StatefulSet that is gone.
    pub(super) fn forget(&self, set: &SetKey) {
        self.rests(set);
        self.failures.forget(set);
        self.runs.forget(set);
    }
}
