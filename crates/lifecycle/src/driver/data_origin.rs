//! Whether the data of a pod is new, or belongs to a member of a cluster that existed before. This depends on its volume: a StatefulSet that is
//! deleted and recreated on its old volumes continues where it was. `bootstrap` and `join` are for new data only.
//!
//! Three sources say what a volume contains: the ledger, which has no owner and outlives the StatefulSet; the mark on the PVC, which outlives the
//! ledger; and the answer of a person (`guardian adopt`). Without them, only its age is known, and whether it was restored or cloned. Never guess
//! with data: if another pod may have used the volume, its history is unknown.

use guardian_ledger::names::REINIT;
use guardian_ledger::{Adopted, Episode, Start, Unfinished};
use jiff::SignedDuration;

use super::view::View;
use crate::observed::{Pod, Volume};

/// How long after its PVC a pod may have been created and still count as the first one on it. The StatefulSet controller creates the PVC and then
/// the pod, in the same second; a quota or an unavailable admission webhook may delay the pod by a few retries.
const FIRST_POD_WITHIN: SignedDuration = SignedDuration::from_secs(60);
/// The shorter limit for a pod whose template may have changed since its PVC was created. An unguarded pod may then have used the PVC, but no pod
/// is stopped, deleted and recreated within this time.
const FIRST_POD_OF_CHANGED_SET_WITHIN: SignedDuration = SignedDuration::from_secs(1);

/// Whose data a pod has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DataOrigin {
    /// A member's: the pod continues where it was.
    GoesOn,
    /// It has none yet: the volume is new.
    New,
    /// Half a copy, none, or that of a member that has left: `join` or `reinit` is due and has not succeeded there.
    Joining,
    /// The pod is running, but its PVC has not been observed yet. It will be.
    Unseen,
    /// Unknown, with a sentence that says why.
    Unknown(String),
}

/// Determines whose data the pod of an ordinal has. If nothing depends on that, it goes on whenever there was a pod before it.
pub(crate) fn of(view: &View<'_>, ordinal: u32, pod: &Pod) -> DataOrigin {
    if !view.ledger.answered.contains_key(&ordinal) && !matters(view) && has_predecessor(view, ordinal, pod) {
        return DataOrigin::GoesOn;
    }
    of_data(view, ordinal, pod)
}

/// Determines whose data the pod of an ordinal has.
pub(crate) fn of_data(view: &View<'_>, ordinal: u32, pod: &Pod) -> DataOrigin {
    let (set, ledger) = (&view.observed.set, view.ledger);
    if is_joining(view, ordinal) {
        return DataOrigin::Joining;
    }
    let is_whole = |answered: &&Start| !answered.lacks_join() || has_taken_over(view, ordinal);
    let answered = ledger.answered.get(&ordinal).filter(is_whole);
    if !set.has_volumes {
        return of_a_set_without_volumes(view, answered, pod);
    }
    let Some(volume) = view.observed.volumes.get(&ordinal) else {
        return DataOrigin::Unseen;
    };
    let is_known = answered.is_some_and(|a| match &a.volume {
        Some(uid) => *uid == volume.uid,
        // Answered before volumes were recorded, or while the StatefulSet had none.
        None => ledger.set_uid == set.uid,
    });
    let within = if has_first_template(view, ordinal, pod, volume) { FIRST_POD_WITHIN } else { FIRST_POD_OF_CHANGED_SET_WITHIN };
    match ledger.volumes.get(&volume.uid) {
        _ if is_known || volume.is_member => DataOrigin::GoesOn,
        Some(Adopted::Member) => DataOrigin::GoesOn,
        Some(Adopted::New) => DataOrigin::New,
        None if volume.was_seen_empty => DataOrigin::New,
        None if volume.is_copy => DataOrigin::Unknown(format!("PVC {} was restored or cloned", volume.claim)),
        None if volume.is_reused => {
            DataOrigin::Unknown(format!("the volume of PVC {} existed before, and may have data", volume.claim))
        }
        None if volume.created < set.created => {
            DataOrigin::Unknown(format!("PVC {} is older than the StatefulSet", volume.claim))
        }
        // Kubernetes creates the new PVC of a pending pod at once, which may be long before `guardian volume replace` deletes that pod.
        None if ledger.replacement.as_ref().is_some_and(|open| open.ordinal == ordinal && !open.deletes(&volume.uid)) => {
            DataOrigin::New
        }
        None if pod.created.duration_since(volume.created) > within => {
            DataOrigin::Unknown(format!("PVC {} is older than pod {}, so another pod may have used it", volume.claim, pod.name))
        }
        None => DataOrigin::New,
    }
}

/// Whether a pod has the template that was in force when its PVC was created. A scale-out changes the StatefulSet but not its template, which an
/// older pod with the same revision shows. Only a lower ordinal counts, because a partition gives a new template to the higher ones first.
fn has_first_template(view: &View<'_>, ordinal: u32, pod: &Pod, volume: &Volume) -> bool {
    let shows_it = |other: &Pod| other.revision == pod.revision && other.created < volume.created;
    view.observed.set.unchanged || view.observed.pods.range(..ordinal).any(|(_, other)| shows_it(other))
}

/// Whether an ordinal may have the data of a member.
pub(crate) fn may_have_member_data(view: &View<'_>, ordinal: u32) -> bool {
    let (set, volume) = (&view.observed.set, view.observed.volumes.get(&ordinal));
    let Some(pod) = view.observed.pods.get(&ordinal) else {
        return match volume {
            Some(volume) if volume.was_seen_empty && !volume.is_member && !view.ledger.answered.contains_key(&ordinal) => false,
            Some(volume) => !view.ledger.has_left(ordinal, Some(&volume.uid)),
            // Its pod is about to be created.
            None => !set.has_volumes && !set.ordered && view.ledger.answered.contains_key(&ordinal),
        };
    };
    // What `reinit` has wiped is recorded only once the container has started again.
    let is_wiped = |episode: &Episode| {
        let is_of_pod = episode.start.as_ref().is_some_and(|start| start.pod_uid == pod.uid);
        episode.hook == REINIT && episode.attempts > 0 && is_of_pod
    };
    if view.ledger.episodes.values().any(is_wiped) {
        return false;
    }
    match of_data(view, ordinal, pod) {
        // The guardian may not have seen that it has become a member.
        DataOrigin::New => pod.has_run(),
        DataOrigin::Joining => false,
        DataOrigin::GoesOn | DataOrigin::Unseen | DataOrigin::Unknown(_) => true,
    }
}

/// Whether `join` or `reinit` is due on the data of an ordinal, and has not succeeded there. A mark is newer than a `join` that failed, and the answer of a
/// person is newer than both.
pub(crate) fn is_joining(view: &View<'_>, ordinal: u32) -> bool {
    let (set, ledger) = (&view.observed.set, view.ledger);
    let volume = view.observed.volumes.get(&ordinal);
    let can_join = || view.policy.is_some_and(|policy| policy.hooks.join.is_some());
    if ledger.has_left(ordinal, volume.map(|volume| volume.uid.as_str())) && can_join() {
        return true;
    }
    let data = volume.map_or(&set.uid, |volume| &volume.uid);
    let is_on_it = |answered: &&Start| answered.volume.as_ref() == volume.map(|volume| &volume.uid);
    let unfinished = ledger.answered.get(&ordinal).filter(is_on_it).and_then(|answered| answered.unfinished.as_ref());
    unfinished.is_some_and(|unfinished| {
        unfinished.is_half_a_copy() && (unfinished.has_wiped() || volume.is_none_or(|volume| !volume.is_member))
    }) && !ledger.volumes.contains_key(data)
        && !has_taken_over(view, ordinal)
}

/// Whether a pod has got a role since its `reinit` failed that only one pod has, such as that of the primary. Then the others copy from it.
fn has_taken_over(view: &View<'_>, ordinal: u32) -> bool {
    let volume = view.observed.volumes.get(&ordinal).map(|volume| &volume.uid);
    let has_wiped =
        view.ledger.answered.get(&ordinal).and_then(|start| start.unfinished.as_ref()).is_some_and(Unfinished::has_wiped);
    has_wiped && view.ledger.holders.values().any(|holder| holder.ordinal == ordinal && holder.volume.as_ref() == volume)
}

/// Whether this process has seen an earlier pod with the same data. If the ledger was lost, nothing else says so.
fn has_predecessor(view: &View<'_>, ordinal: u32, pod: &Pod) -> bool {
    let created = view.observed.set.created;
    let since = view.observed.volumes.get(&ordinal).map_or(created, |volume| volume.created.max(created));
    let departed = view.observed.departed.get(&ordinal).filter(|departed| departed.uid != pod.uid);
    departed.is_some_and(|departed| departed.created >= Some(since))
}

/// Without volumes, data exists as long as there are members that copy it from each other: in one StatefulSet, or in pods that outlive
/// theirs (`--cascade=orphan`).
fn of_a_set_without_volumes(view: &View<'_>, answered: Option<&Start>, pod: &Pod) -> DataOrigin {
    let (set, ledger) = (&view.observed.set, view.ledger);
    match ledger.volumes.get(&set.uid) {
        _ if answered.is_some_and(|start| start.pod_uid == pod.uid || ledger.set_uid == set.uid) => DataOrigin::GoesOn,
        Some(Adopted::Member) => DataOrigin::GoesOn,
        Some(Adopted::New) => DataOrigin::New,
        None if set.unchanged || ledger.bootstrapped && ledger.set_uid == set.uid => DataOrigin::New,
        None => DataOrigin::Unknown(
            "the StatefulSet has been changed since it was created, so it may have run before the guardian saw it".to_owned(),
        ),
    }
}

/// Whether the ledger applies to the current StatefulSet. It may be the ledger of an older one with the same name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LedgerOwner {
    /// It applies: the StatefulSet is the same, or has data of the older one.
    Holds,
    /// It does not apply: none of the older data is left.
    Lost,
    /// Unclear: no pod shows it yet, or a person has to say.
    Unclear,
}

/// Determines whether the ledger applies to this StatefulSet.
pub(crate) fn owner(view: &View<'_>) -> LedgerOwner {
    let observed = view.observed;
    if view.ledger.set_uid == observed.set.uid {
        return LedgerOwner::Holds;
    }
    let origins: Vec<DataOrigin> = observed.staying().map(|(ordinal, pod)| of(view, ordinal, pod)).collect();
    let is_asked = origins.iter().any(|origin| matches!(origin, DataOrigin::Unknown(_)));
    if origins.contains(&DataOrigin::GoesOn) || origins.contains(&DataOrigin::Joining) || is_asked && !matters(view) {
        LedgerOwner::Holds
    } else if origins.is_empty() || origins.contains(&DataOrigin::Unseen) || is_asked {
        LedgerOwner::Unclear
    } else {
        LedgerOwner::Lost
    }
}

/// Why a person has to say whether the ledger applies to this StatefulSet.
pub(crate) fn unclear(view: &View<'_>) -> Option<String> {
    let origins = || view.observed.staying().map(|(ordinal, pod)| of(view, ordinal, pod));
    let why = || origins().find_map(|origin| if let DataOrigin::Unknown(why) = origin { Some(why) } else { None });
    (owner(view) == LedgerOwner::Unclear).then(why).flatten()
}

/// Whether a hook depends on whose data a pod has. If not, no person is asked.
pub(crate) fn matters(view: &View<'_>) -> bool {
    view.policy.is_some_and(|policy| policy.hooks.bootstrap.is_some() || policy.hooks.join.is_some())
}
