//! Computes the list of the problems of a StatefulSet.

mod hooks;
mod pods;
mod restart;

use guardian_admission::guard_status::State;
use guardian_backup::postgres::placeholder::Restoring;
use guardian_ledger::names::FAILOVER;
use guardian_ledger::{Record, Reported, Verdict};
use guardian_policy::finding::Severity;
use guardian_policy::reason::WaitReason;
use jiff::{SignedDuration, Timestamp};

use super::namespace::time;
use super::operation::Operation;
use super::set::{Allowance, SetSummary};
use crate::problem::{self, Kind, Problem};

/// An action of the guardian is named with a problem for this long.
const RECENT: SignedDuration = SignedDuration::from_mins(30);

impl SetSummary {
    /// What is wrong with it, and a failover that has just ended. The most urgent problems come first.
    #[must_use]
    pub fn problems(&self, now: Timestamp) -> Vec<Problem> {
        let mut all = self.problems_of_data();
        all.extend(self.unattended_reserve().map(|text| Problem::new(Kind::ReserveUnattended, text)));
        all.extend(self.shortages());
        all.extend(self.causes_of_crashes(now).chain(self.killed_processes(now)).chain(self.kills_of_replaced_pods(now)));
        all.extend(self.problem_of_failover(now));
        all.extend(self.damaged_repository().map(|text| Problem::new(Kind::RepositoryDamaged, text)));
        all.extend(self.advice_to_restore(now).map(|text| Problem::new(Kind::NoServerStarts, text)));
        all.extend(self.holds().iter().filter_map(of_hold));
        all.extend(self.findings().chain(self.failing_checks()));
        all.extend(self.first_restart().map(|text| Problem::new(Kind::FirstRestart, text)));
        all.extend(self.missing_pod());
        all.extend(self.vacant_role().map(|text| Problem::new(Kind::RoleVacant, text)));
        all.extend(self.failed_hooks().into_iter().chain(self.interrupted_tasks()));
        all.extend(self.failed_backups().chain(self.incomplete_backup()).chain(self.backups_at_risk()));
        all.extend(self.pods.iter().filter_map(|pod| self.stuck(pod)).chain(self.out_of_services()));
        all.extend(self.forgotten_allowance().map(|text| Problem::new(Kind::DataChecksOff, text)));
        all.extend(self.outdated_cron_jobs().map(|text| Problem::new(Kind::CronJobsOutdated, text)));
        all.extend(self.outdated_policy().into_iter().chain(self.harmful_hook()));
        all.extend(self.emptied_by_restart().into_iter().chain(self.unchecked_start()));
        all.extend(self.overdue_backups(now));
        all.extend(self.ledger_error().map(|error| Problem::quoting(Kind::LedgerUnreadable, error)));
        all.extend(self.missing_ledger());
        all.extend(self.missing_guard().into_iter().chain(self.deleted_policy()));
        for problem in all.iter_mut().filter(|problem| problem.done.is_none()) {
            problem.done = self.last_repair(problem, now);
        }
        if !self.is_measured() {
            all.iter_mut()
                .filter(|problem| problem.kind.is_measurement())
                .for_each(|problem| problem.state = problem::State::NotObserved);
        }
        all.sort_by_key(|problem| problem.severity);
        problem::link(&mut all, &self.replicas());
        all
    }

    /// Whether it has a problem or is on hold.
    #[must_use]
    pub fn needs_attention(&self, now: Timestamp) -> bool {
        let has_problem = self.is_watched() && self.problems(now).iter().any(Problem::is_open);
        has_problem || self.policy().is_some() && self.hold().is_some()
    }

    /// Whether one of these operations says the same as a problem.
    #[must_use]
    pub fn is_told_by(&self, operations: &[Operation], problem: &Problem) -> bool {
        let is_shown = |scenario: &str| operations.iter().any(|operation| operation.name == scenario);
        let is_its_hold = |hold: &guardian_ledger::StoredWait| is_shown(&hold.scenario) && hold.describe() == problem.details;
        problem.kind == Kind::Failover && is_shown(FAILOVER) || self.holds().iter().any(is_its_hold)
    }

    /// The holds that are no problems, and belong to none of these operations.
    #[must_use]
    pub fn harmless_holds(&self, operations: &[Operation]) -> Vec<&guardian_ledger::StoredWait> {
        self.other_holds(operations).into_iter().filter(|hold| of_hold(hold).is_none()).collect()
    }

    /// Whether the controller runs the checks of a policy in it. The last valid revision of an invalid policy stays in force.
    pub(super) fn is_measured(&self) -> bool {
        let is_invalid = self.holds().iter().any(|hold| hold.reason == WaitReason::PolicyInvalid.as_str());
        self.in_force().is_some() || self.guard.awaits.is_some() || is_invalid
    }

    /// A problem that leaves no pod ready is an outage.
    fn unless_another_serves(&self, problem: Problem) -> Problem {
        if self.pods.iter().any(|pod| pod.ready) {
            return problem;
        }
        Problem { severity: Severity::Error, impact: Some("No pod is ready, so the application cannot connect."), ..problem }
    }

    /// The pods beside the primary, if one is known.
    pub(super) fn replicas(&self) -> Vec<String> {
        let has_primary = self.pods.iter().any(|pod| pod.is_primary());
        self.pods.iter().filter(|pod| has_primary && !pod.is_primary()).map(|pod| pod.name.clone()).collect()
    }

    /// Whether it lacks pods, and only an Event could say why.
    #[must_use]
    pub fn lacks_pods_without_reason(&self) -> bool {
        self.lacks_pods() && self.missing_pod().is_none()
    }

    fn last_repair(&self, problem: &Problem, now: Timestamp) -> Option<String> {
        let began = problem.happened.unwrap_or(now - RECENT);
        let recent = self.ledger()?.records.iter().rev().take_while(|record| record.at >= began);
        let is_repair = |record: &&Record| {
            repairs(&problem.kind).contains(&record.hook.as_str()) && problem.subject.pods.contains(&record.pod)
        };
        let mut repairs = recent.filter(is_repair);
        let repair = repairs.find(|record| matches!(record.verdict, Verdict::Succeeded | Verdict::Failed))?;
        let result = if repair.verdict == Verdict::Succeeded { "succeeded" } else { "failed" };
        Some(format!("The guardian has run `{}` for {} at {}, which has {result}.", repair.hook, repair.pod, time(repair.at)))
    }

    /// The controller records each pod that it finds running, and starts no hook that it cannot record.
    fn missing_ledger(&self) -> Option<Problem> {
        let is_attended = matches!(self.guard.state, State::Guarded | State::Pending | State::InPlace) && self.hold().is_none();
        if !is_attended || self.stored.is_some() || !self.pods.iter().any(|pod| pod.ready) {
            return None;
        }
        let facts =
            format!("The controller has not created the ConfigMap {}, so no hook runs", guardian_ledger::name_for(self.name()));
        let remedy = format!(
            "`kubectl describe -n {} statefulset {}` shows a refusal, such as that of a ResourceQuota. Otherwise run `guardian check`",
            self.namespace.name,
            self.name()
        );
        Some(Problem::quoting(Kind::LedgerMissing, format!("{facts}. {remedy}")).with_facts(&facts).with_remedy(&remedy))
    }

    fn missing_guard(&self) -> Option<Problem> {
        let facts = match self.guard.state {
            State::AwaitsApproval => "Its policy is not approved, so it has no effect",
            State::Unguarded => "Its policy does not guard its running pods",
            State::NotApplicable => "Its policy cannot be applied to it",
            _ => return None,
        };
        Some(Problem::quoting(Kind::NotGuarded, self.because()).with_facts(facts))
    }

    /// Nothing but its policy chooses the primary of such a StatefulSet.
    fn deleted_policy(&self) -> Option<Problem> {
        let is_deleted = self.guard.state == State::Leaving && !self.is_unguarded && self.object.replicas() > 0;
        let policy = self.policy().filter(|_| is_deleted && self.needs_failover)?;
        let remedy = format!("Apply that policy again, or run `guardian unguard -n {} {}`", self.namespace.name, self.name());
        let facts = format!("Policy {policy} no longer applies to it, so nothing chooses its primary");
        Some(Problem::quoting(Kind::PolicyDeleted, format!("{facts}. {remedy}")).with_facts(&facts).with_remedy(&remedy))
    }

    fn outdated_policy(&self) -> Option<Problem> {
        let outdated = self.outdated_policy.as_ref()?;
        Some(Problem::quoting(Kind::PolicyOutdated, outdated.to_string()))
    }

    fn harmful_hook(&self) -> Option<Problem> {
        let harm = self.guard.harmful_hook.as_ref()?;
        let remedy =
            format!("Restart them with `kubectl -n {} rollout restart statefulset {}`", self.namespace.name, self.name());
        Some(Problem::quoting(Kind::HookHarmful, format!("{harm}. {remedy}")).with_facts(harm).with_remedy(&remedy))
    }

    /// The names of the pods that report a finding.
    pub(super) fn pods_of(&self, reported: &Reported) -> Vec<String> {
        reported.pods.iter().map(|ordinal| self.pod_name(*ordinal)).collect()
    }

    /// What the policy's command `inspect` has found.
    fn findings(&self) -> impl Iterator<Item = Problem> {
        self.ledger().into_iter().flat_map(|ledger| ledger.state.inspection.problems()).map(|finding| {
            let details = restart::with_outlook(&finding.rule, finding.describe(self.name()));
            Problem::quoting(Kind::Finding(finding.rule.clone()), details).in_pods(self.pods_of(finding))
        })
    }

    fn failing_checks(&self) -> impl Iterator<Item = Problem> {
        self.ledger().into_iter().flat_map(|ledger| &ledger.state.inspection.failing).map(|check| {
            let problem = Problem::quoting(Kind::CheckFails, check.describe(self.name())).in_pods(self.pods_of(check));
            problem.of_part(&check.rule).with_facts(&format!("The policy's command `{}` keeps failing", check.rule))
        })
    }

    /// What `inspect` could not check.
    pub fn unchecked(&self) -> Vec<String> {
        let findings = self.ledger().into_iter().flat_map(|ledger| ledger.state.inspection.unchecked());
        findings.map(|finding| finding.describe(self.name())).collect()
    }

    /// The annotation stays if a user gives the restore up, so it counts only while the first pod is missing.
    fn unfinished_restore(&self) -> Option<String> {
        let first = guardian_objects::names::pod(self.name(), self.object.first_ordinal());
        let has_first_pod = self.pods.iter().any(|pod| pod.name == first);
        if has_first_pod { None } else { self.restoring.map(Restoring::explanation) }
    }

    pub(super) fn first_restart(&self) -> Option<String> {
        let namespace = &self.namespace.name;
        let set = &self.object;
        let command = if self.is_unguarded { "unguard" } else { "guard --restart" };
        let which = if self.is_unguarded { "restart without the guardian" } else { "first restart" };
        self.is_in_first_restart.then(|| {
            let left = match set.replicas().saturating_sub(set.updated_replicas()) {
                0 => String::new(),
                count => format!(", with {} left, and updates stop there", guardian_objects::quantity::counted(count, "pod")),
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
        let key = guardian_objects::names::ALLOW_DATA_CHANGE;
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
            "the annotation {key} would let the next change of the template pass the checks of the data. If none is planned, {remedy}"
        ))
    }
}

/// The hooks and actions that can help against a problem.
const fn repairs(kind: &Kind) -> &'static [&'static str] {
    match kind {
        Kind::Shortage(_) => &["resize"],
        Kind::KilledForMemory => &["resize", "recreate", "rejoin", "reinit"],
        Kind::CrashedOnFullVolume | Kind::PodStuck | Kind::HookFailed | Kind::PodShed => &["recreate", "reinit"],
        _ => &[],
    }
}

fn of_hold(hold: &guardian_ledger::StoredWait) -> Option<Problem> {
    let kind = Kind::Wait(hold.reason.parse().ok()?);
    kind.patience().map(|_| Problem::quoting(kind, hold.describe()))
}
