//! Keeps a database without data from starting if its policy has `backup.restoreIfEmpty`, and asks the scheduler for the restore.
//!
//! With a basic policy, only the pod can tell that its volume is empty. A pod with data starts without asking, so the others simply wait
//! until one runs. With the hook `position`, every pod asks, and the controller judges the volumes.

#[cfg(test)]
pub(crate) mod tests;

use guardian_ledger::{Adopted, EmptyDatabase};
use guardian_objects::names;
use guardian_policy::Policy;
use guardian_policy::reason::WaitReason;
use jiff::{SignedDuration, Timestamp};

use crate::driver::change::Change;
use crate::driver::data_origin::{self, DataOrigin};
use crate::driver::step::Step;
use crate::driver::view::{Decision, View, later};
use crate::empty_primary::CHECKED_WITHIN;
use crate::observed::Pod;

/// The pause between two looks at the ledger, into which the Job and a person write their answers.
const LOOK_AGAIN: SignedDuration = SignedDuration::from_secs(2);
/// How long the set-up of the repository may be incomplete, because a rebuilt cluster gets its manifests in any order.
const BEGINS_WITHIN: SignedDuration = SignedDuration::from_mins(1);

/// Whether the pod of this ordinal must not start unless it has data.
pub(crate) fn holds(view: &View<'_>, ordinal: u32) -> bool {
    let observed = view.observed;
    // A policy that is deleted or invalid must not let a waiting database start.
    let still_waits = view.ledger.content.empty.is_some() && view.ledger.leaving.is_none();
    if !view.policy.map_or(still_waits, Policy::restores_if_empty) {
        return false;
    }
    let is_allowed = |pod: &Pod| view.ledger.data.empty_start_allowed.is_some_and(|until| pod.created <= until);
    if observed.pods.get(&ordinal).is_some_and(|pod| pod.init.is_none() || is_allowed(pod)) || has_running_member(view) {
        return false;
    }
    has_reported_no_data(view, ordinal) || !may_have_data(view)
}

/// Whether the controller has to assume that a volume has data. Without the hook `position`, such a pod starts by itself.
fn may_have_data(view: &View<'_>) -> bool {
    let is_unchecked = |ordinal| data_origin::may_have_member_data(view, ordinal) && !has_reported_no_data(view, ordinal);
    view.policy.is_some_and(|policy| policy.hooks.position.is_some()) && view.observed.set.ordinals.clone().any(is_unchecked)
}

/// Whether the hook `position` has found no data in the pod that waits now.
fn has_reported_no_data(view: &View<'_>, ordinal: u32) -> bool {
    let init = view.observed.pods.get(&ordinal).and_then(|pod| pod.init.as_ref());
    let answer = view.ledger.restart.as_ref().and_then(|restart| restart.answers.get(&ordinal));
    answer.zip(init).is_some_and(|(answer, init)| answer.container_id == init.id && answer.position.is_none())
}

/// An empty pod then starts as a replica. A pod that is being deleted may have lost its volume too.
fn has_running_member(view: &View<'_>) -> bool {
    view.observed.staying().any(|(_, pod)| pod.has_run() && !pod.terminating())
}

/// Records that the database is empty or no longer is, and says what it waits for.
pub(crate) fn correct(view: &View<'_>, decision: &mut Decision) {
    if view.ledger.open_exchange().is_some() {
        return;
    }
    let stored = view.ledger.content.empty.as_ref();
    let Some(certain_from) = certainly_empty_from(view) else {
        // While its pods are being replaced, the database is still empty.
        let has_ended = has_running_member(view) || view.policy.is_some_and(|policy| !policy.restores_if_empty());
        if stored.is_some() && has_ended {
            decision.steps.push(Step::Note { change: Change::Empty { database: None, new_volumes: Vec::new() }, record: None });
        }
        return;
    };
    if stored.is_none() && view.now < certain_from {
        return decision.look_again(certain_from);
    }
    let had_data = !view.ledger.answered.is_empty() && view.ledger.has_seen_data() || view.ledger.doubts_data();
    let mut empty = stored.cloned().unwrap_or(EmptyDatabase { since: view.now, had_data, ..EmptyDatabase::default() });
    let needs_person = reason_to_ask(view, &empty);
    empty.wants_restore = needs_person.is_none();
    if stored != Some(&empty) {
        let change = Change::Empty { database: Some(Box::new(empty)), new_volumes: new_volumes(view) };
        return decision.steps.push(Step::Note { change, record: None });
    }
    let is_late = view.now >= later(empty.since, BEGINS_WITHIN);
    let of_scheduler = view.observed.announcement.as_ref().and_then(|answer| answer.problem.clone()).filter(|_| is_late);
    report(view, needs_person.or(empty.obstacle).or(of_scheduler), decision);
}

/// The time from which it is certain that the first pod waits without data.
fn certainly_empty_from(view: &View<'_>) -> Option<Timestamp> {
    let (ordinal, pod) = view.observed.staying().next().filter(|(ordinal, pod)| holds(view, *ordinal) && !pod.terminating())?;
    let began = pod.init.as_ref()?.running_since.filter(|_| !may_have_data(view))?;
    let is_new = view.observed.set.has_volumes && data_origin::of_data(view, ordinal, pod) == DataOrigin::New;
    Some(if is_new { began } else { later(began, CHECKED_WITHIN) })
}

/// The UIDs of the PVCs that no server has used. Their age would no longer show that after a waiting pod was replaced.
fn new_volumes(view: &View<'_>) -> Vec<String> {
    let unused = view.observed.staying().filter(|(ordinal, pod)| data_origin::of_data(view, *ordinal, pod) == DataOrigin::New);
    unused.filter_map(|(ordinal, _)| Some(view.observed.volumes.get(&ordinal)?.uid.clone())).collect()
}

/// Why no backup is restored without a person, as a clause.
fn reason_to_ask(view: &View<'_>, empty: &EmptyDatabase) -> Option<String> {
    let observed = view.observed;
    if empty.had_data {
        return Some("it has had data in this namespace, which may be newer than its backups".to_owned());
    }
    if let Some(other) = observed.group.others.iter().find(|other| other.rank.1) {
        return Some(format!(
            "the StatefulSet {} of its group has a primary, whose data may be newer than the backups",
            other.name
        ));
    }
    if view.policy.is_none() {
        return Some("its policy is not in force".to_owned());
    }
    if let Some(replica) = observed.group.others.iter().find_map(|other| other.replica_with_data.as_ref()) {
        return Some(format!("the replica {replica} has data, which may be newer than the backups"));
    }
    // Kubernetes creates the PVC of a new pod just before that pod.
    let mut unchecked = observed.volumes.iter().filter(|(ordinal, volume)| {
        let is_new = volume.created >= observed.set.created && !(volume.is_copy || volume.is_reused || volume.is_member);
        !observed.pods.contains_key(ordinal) && !is_new && view.ledger.volumes.get(&volume.uid) != Some(&Adopted::New)
    });
    unchecked.next().map(|(_, volume)| format!("the PVC {} may have data, and no pod has looked into it", volume.claim))
}

fn report(view: &View<'_>, obstacle: Option<String>, decision: &mut Decision) {
    decision.look_again(later(view.now, LOOK_AGAIN));
    let Some(obstacle) = obstacle else {
        let why = "the database has no data, so it starts when its newest backup is restored, or the repository has answered that it has none";
        return decision.hold("init", WaitReason::AwaitsBackup, why.to_owned());
    };
    let target = format!("-n {} {}", view.observed.namespace, view.observed.set.name);
    let accept = format!(
        "kubectl annotate --overwrite statefulset {target} {}={}",
        names::ACCEPT_DATA,
        view.ledger.doubt_id().unwrap_or_default()
    );
    let repository = view.ledger.declared.as_ref().map_or("REPOSITORY", |declared| &declared.plan.repository);
    let why = format!(
        "the database has no data, and does not start. It is not restored by itself, because {}. To choose a backup, create the Job of \
         docs/guide/kubectl.md#restore-a-backup, or run `guardian restore dump {target} --backup ID --set-aside --secret {repository}`. To \
         start it empty, run `{accept}`",
        obstacle.trim_end_matches('.')
    );
    decision.hold("init", WaitReason::EmptyDatabase, why);
}
