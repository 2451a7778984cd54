//! What is wrong with a StatefulSet at the moment, in sentences.

use std::collections::BTreeMap;

use guardian_core::backup::postgres::placeholder::Restoring;
use guardian_core::capacity::Shortage;
use guardian_core::guard_status::State;
use guardian_core::ledger::{self, ExchangeStage, Record, Verdict};
use guardian_core::notification::{self, AFTER_REPAIR, AFTER_RESTART, AFTER_WAIT, Problem};
use guardian_core::pending::{is_stranded, stranded_advice};
use guardian_core::reason::Hold;
use guardian_core::request::leaving;
use guardian_objects::{Service, StatefulSet};
use jiff::Timestamp;

use super::pod::PodSummary;
use super::set::{Allowance, SetSummary};
use super::trouble::Trouble;

/// Maximum number of sentences. One cause often affects all pods.
const MOST: usize = 5;

impl SetSummary {
    /// What is wrong with it, as far as its state, its holds and what is in progress do not tell it.
    pub(crate) fn troubles(&self, now: Timestamp) -> Vec<String> {
        let mut all: Vec<String> = self.all_troubles(now).into_iter().map(|trouble| trouble.text).collect();
        if all.len() > MOST {
            let more = all.split_off(MOST - 1).len();
            all.push(format!("and {more} more"));
        }
        all
    }

    /// The same, its overdue backups and its holds, as the controller posts them.
    pub(crate) fn notifications(&self, now: Timestamp) -> Vec<Problem> {
        if self.is_trial_copy || self.policy().is_none() && self.doubts_about_data().is_empty() {
            return Vec::new();
        }
        let mut all = self.all_troubles(now);
        all.extend(of_kind("backup-overdue", self.overdue_backups(now)));
        all.extend(self.holds().iter().filter_map(of_hold));
        all.extend(self.ledger_error().map(|_| Trouble::new("ledger-unreadable", "Its ledger cannot be read.".to_owned())));
        if matches!(self.guard.state, State::AwaitsApproval | State::Unguarded | State::NotApplicable) {
            all.push(Trouble::new("not-guarded", format!("Its state is {:?}.", self.guard.state)).after(AFTER_WAIT));
        }
        let namespace = &self.namespace.name;
        let set = self.name();
        let problem = |trouble: Trouble| Problem {
            id: format!("{namespace}/{set}/{}", trouble.kind),
            text: format!("{}. See `guardian status -n {namespace} {set}`.", trouble.summary.trim_end_matches('.')),
            patience: trouble.patience,
        };
        all.into_iter().map(problem).collect()
    }

    /// Whether it has a problem or is on hold.
    pub(crate) fn needs_attention(&self, now: Timestamp) -> bool {
        !self.notifications(now).is_empty() || self.policy().is_some() && self.hold().is_some()
    }

    /// The beginning of the IDs of problems that are not listed, and have not ended either: a worse one hides them.
    pub(crate) fn hidden_problems(&self) -> Option<String> {
        let all = format!("{}/{}/", self.namespace.name, self.name());
        let is_full = self.shortages().any(|shortage| shortage.kind == Shortage::VolumeFull.rule());
        if is_full { Some(all + Shortage::VolumeFilling.rule()) } else { self.ledger_error().map(|_| all) }
    }

    /// The most urgent come first, and a cause comes before its effects.
    fn all_troubles(&self, now: Timestamp) -> Vec<Trouble> {
        let unless_repaired = |summary: &'static str| move |trouble: Trouble| trouble.with_summary(summary).after(AFTER_REPAIR);
        let unless_over = |trouble: Trouble| trouble.after(AFTER_WAIT);
        let stuck = self.pods.iter().filter_map(|pod| self.stuck(pod));
        let missing = self.unfinished_restore().or_else(|| self.not_created());
        let doubts = of_kind("data-in-doubt", self.doubts_about_data());
        let mut all = Vec::from_iter(doubts.map(|doubt| doubt.with_summary("Its data may be lost or incomplete.")));
        all.extend(of_kind("reserve-unattended", self.unattended_reserve()));
        all.extend(self.shortages());
        all.extend(self.causes_of_crashes(now).chain(self.killed_processes(now)));
        all.extend([Hold::NoWrites, Hold::LoginFailed].into_iter().filter_map(|reason| of_hold(self.hold_for(reason)?)));
        all.extend(of_kind("repository-damaged", self.damaged_repository()));
        all.extend(of_kind("no-server-starts", self.advice_to_restore(now)).map(|trouble| trouble.after(AFTER_REPAIR)));
        all.extend(self.findings());
        all.extend(self.failing_checks());
        all.extend(of_kind("first-restart", self.first_restart()).map(unless_over));
        all.extend(of_kind("pod-missing", missing).map(unless_repaired("A pod is not created.")));
        all.extend(of_kind("role-vacant", self.vacant_role()).map(|trouble| trouble.after(AFTER_REPAIR)));
        all.extend(of_kind("hook-failed", self.failed_hooks()).map(unless_repaired("A hook or a task has failed.")));
        all.extend(of_kind("task-interrupted", self.interrupted_tasks()));
        all.extend(of_kind("backup-failed", self.failed_backups()));
        all.extend(of_kind("pod-stuck", stuck).map(unless_repaired("A pod does not start.")));
        all.extend(of_kind("pod-shed", self.out_of_services()).map(unless_over));
        all.extend(of_kind("data-checks-off", self.forgotten_allowance()).map(unless_over));
        all.extend(of_kind("cron-jobs-outdated", self.outdated_cron_jobs()).map(unless_over));
        all
    }

    /// What waits for a guardian that does not act on this StatefulSet. `set` is the whole object.
    pub(crate) fn abandoned(&self, set: &StatefulSet, services: &[Service]) -> Vec<String> {
        let namespace = &self.namespace.name;
        let name = self.name();
        let back = match self.guard.state {
            State::Guarded | State::Pending | State::Unreadable => return Vec::new(),
            // An earlier revision of the policy may still be in force.
            State::AwaitsApproval if self.pods.iter().any(|pod| pod.role.is_some()) => return Vec::new(),
            State::NotEnabled => format!("Run `guardian enable {namespace} --approve`"),
            State::AwaitsApproval => format!("Run `guardian policy approve -n {namespace}`"),
            State::Unguarded | State::NotApplicable => format!("Guard it, as `guardian explain -n {namespace} {name}` says"),
            State::Leaving | State::NoPolicy => "Guard it again".to_owned(),
        };
        let remedy = format!("{back}, or let it serve alone as docs/leaving.md shows");
        let of_service = |(service, role): (&Service, String)| {
            format!(
                "Service {} in {namespace} selects the role {role}, which nothing sets in the pods of {name}. {remedy}",
                service.name()
            )
        };
        let mut all: Vec<String> = leaving::services_of_roles(set, services).map(of_service).collect();
        // Its partition keeps updates from the pods, and no policy makes that a problem.
        all.extend(
            self.first_restart().filter(|_| self.is_unguarded).map(|text| format!("StatefulSet {name} in {namespace}: {text}")),
        );
        for pod in self.pods.iter().filter(|pod| pod.waits.is_some()) {
            all.push(format!(
                "{} in {namespace} waits in its init container for the guardian, which does not act on it. {remedy}",
                pod.name
            ));
        }
        all
    }

    /// What the policy's command `inspect` has found.
    fn findings(&self) -> impl Iterator<Item = Trouble> {
        self.ledger().into_iter().flat_map(|ledger| ledger.state.inspection.problems()).map(|finding| {
            let summary = format!("The database reports the problem {}.", finding.rule);
            Trouble::new(&finding.rule, finding.describe(self.name())).with_summary(&summary).after(AFTER_RESTART)
        })
    }

    fn failing_checks(&self) -> impl Iterator<Item = Trouble> {
        self.ledger().into_iter().flat_map(|ledger| &ledger.state.inspection.failing).map(|check| {
            let summary = format!("The policy's command {} keeps failing.", check.rule);
            Trouble::new("check-fails", check.describe(self.name())).with_summary(&summary).after(AFTER_REPAIR)
        })
    }

    /// What `inspect` could not check.
    pub(crate) fn unchecked(&self) -> Vec<String> {
        let findings = self.ledger().into_iter().flat_map(|ledger| ledger.state.inspection.unchecked());
        findings.map(|finding| finding.describe(self.name())).collect()
    }

    /// The annotation stays if a user gives the restore up, so it counts only while the first pod is missing.
    fn unfinished_restore(&self) -> Option<String> {
        let first = guardian_core::names::pod(self.name(), self.object.first_ordinal());
        let has_first_pod = self.pods.iter().any(|pod| pod.name == first);
        if has_first_pod { None } else { self.restoring.map(Restoring::explanation) }
    }

    fn first_restart(&self) -> Option<String> {
        let namespace = &self.namespace.name;
        let set = &self.object;
        let command = if self.is_unguarded { "unguard" } else { "guard" };
        let which = if self.is_unguarded { "restart without the guardian" } else { "first restart" };
        self.is_in_first_restart.then(|| {
            let left = match set.replicas().saturating_sub(set.updated_replicas()) {
                0 => String::new(),
                count => format!(", with {} left, and updates stop there", guardian_core::quantity::counted(count, "pod")),
            };
            format!(
                "the {which} has not ended{left}. Unless it is running, continue it with `guardian {command} -n {namespace} {}`",
                set.name()
            )
        })
    }

    /// The annotation that allows a change of the data, once all pods run with the image that it names.
    fn forgotten_allowance(&self) -> Option<String> {
        let set = &self.object;
        let key = guardian_core::names::ALLOW_DATA_CHANGE;
        let is_done =
            set.is_observed() && set.replicas() > 0 && set.updated_replicas().min(set.ready_replicas()) >= set.replicas();
        if !is_done || self.in_force().is_none() {
            return None;
        }
        let remedy = match self.allowance? {
            Allowance::OfSet if self.gitops.is_some() => "remove it from the StatefulSet in Git".to_owned(),
            Allowance::OfSet => format!("run `kubectl -n {} annotate statefulset {} {key}-`", self.namespace.name, set.name()),
            Allowance::OfTemplate => "remove it from the pod template".to_owned(),
        };
        Some(format!(
            "the annotation {key} switches off the checks of the data for the running image. If the change is done, {remedy}"
        ))
    }

    /// Why the database does not accept writes, if that is so.
    pub(crate) fn no_writes(&self) -> Option<&String> {
        self.hold_for(Hold::NoWrites).map(|hold| &hold.why)
    }

    fn hold_for(&self, reason: Hold) -> Option<&ledger::Hold> {
        self.holds().iter().find(|hold| hold.reason == reason.as_str())
    }

    /// Why a pod does not start.
    fn stuck(&self, pod: &PodSummary) -> Option<String> {
        let what = pod.stuck.as_ref()?;
        let has_other_copy = self.pods.iter().any(|other| other.ready);
        let advice = is_stranded(what)
            .then(|| format!("; {}", stranded_advice(&self.namespace.name, self.name(), &pod.name, has_other_copy)));
        let quotation = || self.last_message(pod).map(|line| format!(". Its log says: {line}"));
        Some(format!("{}: {what}{}", pod.name, advice.or_else(quotation).unwrap_or_default()))
    }

    /// Why it has fewer pods than it should.
    fn not_created(&self) -> Option<String> {
        let exchange = self.ledger().and_then(|ledger| ledger.state.open_exchange());
        if !self.lacks_pods() || exchange.is_some_and(|exchange| exchange.stage != ExchangeStage::Opening) {
            return None;
        }
        let waits_for = self.pods.iter().find(|pod| self.object.is_ordered() && !pod.ready && !pod.stopping);
        let waits_for = waits_for.map(|pod| format!("{} is not ready, so no further pod is created (OrderedReady)", pod.name));
        let refused = self.refused.as_ref().filter(|refused| self.pods.iter().all(|pod| !is_about(refused, pod)));
        // Before that, the StatefulSet and the pod are named, which the rest does too.
        let refused =
            refused.map(|refused| refused.split_once(" failed error: ").map_or(refused.as_str(), |(_, why)| why).to_owned());
        refused.or(waits_for)
    }

    /// The pods that are taken out of their Services.
    fn out_of_services(&self) -> Vec<String> {
        self.pods.iter().filter_map(|pod| Some(format!("{} is {}", pod.name, self.shed(pod)?))).collect()
    }

    /// Pods are ready, but none has the role that the policy moves, such as that of the primary.
    fn vacant_role(&self) -> Option<String> {
        let role = self.role.as_ref().filter(|role| !self.pods.iter().any(|pod| pod.role.as_ref() == Some(role)))?;
        self.pods.iter().any(|pod| pod.ready).then(|| format!("no pod has the role {role}"))
    }

    /// The scheduled tasks whose last run has failed in a pod that is gone since.
    fn interrupted_tasks(&self) -> Vec<String> {
        let Some(ledger) = self.ledger() else { return Vec::new() };
        let failed = ledger.state.ticks.iter().filter(|(_, tick)| tick.failed).filter_map(|(task, _)| {
            let hook = format!("tasks.{task}");
            ledger.records.iter().rfind(|record| record.hook == hook && record.verdict == Verdict::Failed)
        });
        let is_gone = |record: &&Record| self.pods.iter().all(|pod| pod.uid != record.pod_uid);
        failed.filter(is_gone).map(|record| format!("{} failed in {}", record.hook, record.pod)).collect()
    }

    /// The hooks and tasks whose last run in a pod has failed for good.
    fn failed_hooks(&self) -> Vec<String> {
        let records = self.ledger().map(|ledger| ledger.records.as_slice()).unwrap_or_default();
        let mut last: BTreeMap<(&str, &str), &Record> = BTreeMap::new();
        for record in records.iter().filter(|record| matches!(record.verdict, Verdict::Succeeded | Verdict::Failed)) {
            last.insert((&record.pod_uid, &record.hook), record);
        }
        // A `preStop` is over: the pod has started again, or is gone.
        // A refused `load` is no problem, and one that has changed the database is reported with its remedy.
        let is_over = |record: &Record| ["preStop", "tasks.load"].contains(&record.hook.as_str());
        let is_there = |record: &&Record| !is_over(record) && self.pods.iter().any(|pod| pod.uid == record.pod_uid);
        let is_made_good = |record: &Record| self.ledger().is_some_and(|ledger| ledger.is_made_good(record));
        let failed =
            last.into_values().filter(|record| record.verdict == Verdict::Failed && !is_made_good(record)).filter(is_there);
        // A pod that does not start is reported with the words of its `init`.
        let is_stuck = |record: &Record| self.pods.iter().any(|pod| pod.uid == record.pod_uid && pod.stuck.is_some());
        let told = |record: &Record| match record.message.as_str() {
            message if message.is_empty() || record.hook == "init" && is_stuck(record) => {
                format!("{} failed in {}", record.hook, record.pod)
            }
            message => format!("{} failed in {}: {message}", record.hook, record.pod),
        };
        failed.map(told).collect()
    }
}

fn of_kind(kind: &'static str, texts: impl IntoIterator<Item = String>) -> impl Iterator<Item = Trouble> {
    texts.into_iter().map(move |text| Trouble::new(kind, text))
}

/// The text of a hold can quote a script.
fn of_hold(hold: &ledger::Hold) -> Option<Trouble> {
    let reason = hold.reason.parse().ok()?;
    let summary = match reason {
        Hold::NoWrites => "The database does not accept writes.".to_owned(),
        other => format!("The guardian waits, with the reason {other}."),
    };
    Some(Trouble::new(&hold.reason, hold.why.clone()).with_summary(&summary).after(notification::patience(reason)?))
}

/// Whether a refusal to create a pod is about this one. If it exists, that is over.
fn is_about(refused: &str, pod: &PodSummary) -> bool {
    refused.split(|c: char| !(c.is_ascii_alphanumeric() || matches!(c, '-' | '.'))).any(|word| word == pod.name)
}
