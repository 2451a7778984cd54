//! Keeps the ledger's records of backups in step with the policy and the cluster. The backups themselves run in CronJobs.

#[cfg(test)]
mod tests;

use guardian_ledger::announcement::{self, Announcement};
use guardian_ledger::backup_steps::BACKUP;
use guardian_ledger::{DeclaredBackups, Fingerprint};
use guardian_policy::reason::WaitReason;
use jiff::SignedDuration;

use crate::driver::change::Change;
use crate::driver::step::Step;
use crate::driver::view::{Decision, View, later};

/// How long the scheduler may take to answer.
const ANSWERS_WITHIN: SignedDuration = SignedDuration::from_mins(1);

pub(crate) fn correct(view: &View<'_>, decision: &mut Decision) {
    let declaration = declaration(view);
    if declaration.is_none() {
        report_obstacle(view, decision);
    }
    let changes = [declaration.or_else(|| announcement(view)), forgotten_load(view)];
    decision.steps.extend(changes.into_iter().flatten().map(|change| Step::Note { change, record: None }));
}

/// The backups of a policy that is deleted or invalid stay declared.
fn declaration(view: &View<'_>) -> Option<Change> {
    let wanted = view.policy.filter(|_| view.ledger.leaving.is_none())?.backup.as_ref();
    let stored = view.ledger.declared.as_ref();
    let scheduled = view.observed.announcement.as_ref().filter(|answer| answer.repository.is_some());
    let Some(plan) = wanted else {
        let has_cron_jobs = stored.is_some() || scheduled.is_some() && !view.ledger.declines_backups;
        return has_cron_jobs.then_some(Change::Declared(None));
    };
    let source =
        scheduled.filter(|answer| answer.repository.as_ref() == Some(&plan.repository)).and_then(|answer| answer.source.clone());
    // Under another source, the repository has no backup of this database yet.
    let keeps_source = |stored: &DeclaredBackups| source.is_none() || stored.source.is_none() || stored.source == source;
    let declared = match stored.filter(|stored| stored.plan.repository == plan.repository && keeps_source(stored)) {
        Some(stored) => DeclaredBackups { plan: plan.clone(), source: source.or(stored.source.clone()), ..stored.clone() },
        None => DeclaredBackups { plan: plan.clone(), since: view.now, source, ..DeclaredBackups::default() },
    };
    (stored != Some(&declared)).then(|| Change::Declared(Some(Box::new(declared))))
}

fn announcement(view: &View<'_>) -> Option<Change> {
    // The scheduler deletes its ConfigMap a moment after the backups have left the policy.
    let is_current = |found: &&Announcement| found.repository.is_none() || view.ledger.declared.is_some();
    let announcement = view.observed.announcement.as_ref().filter(is_current)?;
    let is_new = view.ledger.announced != Some(announcement.digest());
    is_new.then(|| Change::Announced { announcement: announcement.clone(), at: view.now })
}

/// A failed load is forgotten once all of its volumes have been replaced.
fn forgotten_load(view: &View<'_>) -> Option<Change> {
    let into = &view.ledger.failed_load()?.into;
    let present = Vec::from_iter(view.observed.volumes.values().map(|volume| Fingerprint::short(&volume.uid)));
    let all_exist = !into.volumes.is_empty() && present.len() >= view.observed.set.ordinals.len().max(1);
    (all_exist && !present.iter().any(|volume| into.volumes.contains(volume))).then_some(Change::LoadForgotten)
}

/// Says what keeps the declared backups from running.
fn report_obstacle(view: &View<'_>, decision: &mut Decision) {
    let Some(declared) = &view.ledger.declared else { return };
    let namespace = &view.observed.namespace;
    let set = &view.observed.set.name;
    let late = later(declared.since.max(view.observed.set.created), ANSWERS_WITHIN);
    let why = match &view.observed.announcement {
        Some(answer) if answer.repository.as_ref() == Some(&declared.plan.repository) => answer.problem.clone(),
        Some(other) if other.repository.is_none() && other.schedules.contains_key(BACKUP) => {
            let [map, _] = announcement::names(set);
            Some(format!(
                "the database also has the manifests of `guardian backup schedule`, so the policy's key `backup` has no effect. Delete \
                 those manifests, which have the ConfigMap {map} and, by default, the CronJobs {namespace}-{set}-*"
            ))
        }
        _ if view.now < late => return decision.look_again(late),
        _ => Some(
            "the scheduler has not answered, so the policy's backups may not run. The log of the Deployment guardian-scheduler in the \
             guardian's namespace says why"
                .to_owned(),
        ),
    };
    if let Some(why) = why {
        decision.hold("backup", WaitReason::BackupsBlocked, why);
    }
}
