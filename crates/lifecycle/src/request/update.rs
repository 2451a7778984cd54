//! `guardian update`: a person pauses, allows or rolls back a guarded update, or waits for it.

use guardian_ledger::{Ledger, State, Verdict};
use guardian_objects::{StatefulSet, ordinal};
use guardian_policy::reason;

use super::{Progress, Requester, holds};

/// The name of the scenario.
const UPDATE: &str = "update";
/// The hooks without whose end a new pod is not back.
const JOINS: [&str; 2] = ["join", "rejoin"];
/// How many looks in a row may find a stopped update. The controller may not have seen the latest change yet.
const STOPPED: u32 = 5;

/// What happens to an update.
#[derive(Clone, Copy, Debug)]
pub enum Decision<'a> {
    /// No further pod is replaced.
    Pause,
    /// It continues after a pause or a failed hook.
    Resume(Order<'a>),
    /// It may begin without waiting for its window.
    Approve(Order<'a>),
}

/// The order in which the remaining pods are replaced.
#[derive(Clone, Copy, Debug)]
pub enum Order<'a> {
    /// One pod at a time, each when the others have recovered.
    Usual,
    /// The pod with this name comes next, whatever the state of the others.
    First(&'a str),
    /// All pods are replaced at once.
    AtOnce,
}

/// Writes the decision into the ledger, and returns what becomes of the update, such as `is paused`.
///
/// # Errors
/// If the decision names a pod that does not exist, or needs a revision that Kubernetes has not seen yet.
pub fn decide(ledger: &mut Ledger, set: &StatefulSet, decision: Decision<'_>, by: &Requester) -> Result<String, String> {
    let unseen = || format!("Kubernetes has not seen the latest change of StatefulSet {} yet: try again", set.name());
    let revision = set.present_revision().ok_or_else(unseen);
    let state = &mut ledger.state;
    let (mut result, order) = match decision {
        Decision::Pause => {
            state.update.get_or_insert_default().paused = true;
            ("is paused".to_owned(), Order::Usual)
        }
        Decision::Resume(order) => {
            state.resume_update();
            ("goes on".to_owned(), order)
        }
        Decision::Approve(order) => {
            let revision = revision.clone()?;
            state.update.get_or_insert_default().approved = Some(revision.to_owned());
            (format!("to revision {revision} may begin"), order)
        }
    };
    let exception = match order {
        Order::Usual => None,
        Order::AtOnce => Some((None, "all pods at once".to_owned())),
        Order::First(pod) => {
            let ordinal = ordinal(set.name(), pod).filter(|ordinal| set.ordinals().contains(ordinal));
            Some((Some(ordinal.ok_or_else(|| format!("StatefulSet {} has no pod {pod}", set.name()))?), format!("pod {pod}")))
        }
    };
    if let Some((first, pods)) = exception {
        let update = state.update.get_or_insert_default();
        update.at_once = Some(revision?.to_owned());
        update.first = first;
        result = format!("{result} with {pods}");
    }
    record(ledger, &result, by);
    Ok(result)
}

/// A ControllerRevision of a StatefulSet.
#[derive(Clone, Copy, Debug)]
pub struct Revision<'a> {
    /// Its name.
    pub name: &'a str,
    /// A higher number has been the template more recently.
    pub number: i64,
    /// When it was first the template.
    pub created: Option<jiff::Timestamp>,
    /// Whether a pod has it.
    pub has_pods: bool,
    /// Whether it is the last one with which all pods were ready.
    pub was_complete: bool,
}

/// The revision to which an update is taken back: the oldest that pods still have, or the one before an update whose last pod is not back.
///
/// # Errors
/// If no update is in progress, or it is a rollback already.
pub fn way_back<'a>(set: &StatefulSet, ledger: &Ledger, revisions: &[Revision<'a>]) -> Result<&'a str, String> {
    let name = set.name();
    let latest = set.update_revision();
    let earlier = || revisions.iter().filter(|revision| revision.name != latest);
    let of_pods = earlier().filter(|revision| revision.has_pods).min_by_key(|revision| revision.number);
    if of_pods.is_none() && !set.is_observed() {
        return Err(format!("Kubernetes has not seen the latest change of StatefulSet {name} yet: try again"));
    }
    let state = &ledger.state;
    let is_open = state.episodes.values().any(|episode| episode.scenario == UPDATE)
        || holds(Some(state), reason::WaitReason::UpdateStopped).next().is_some();
    // A pod without a readiness probe is ready for a moment before it crashes, which completes the update for Kubernetes.
    // If the present template is the older one, the update is a rollback, and the previous template is the broken one.
    let present = revisions.iter().find(|revision| revision.name == latest).and_then(|revision| revision.created);
    let previous = || earlier().max_by_key(|revision| revision.number).filter(|previous| is_open && previous.created <= present);
    let target = of_pods.or_else(|| earlier().find(|revision| revision.was_complete)).or_else(previous).ok_or_else(|| {
        format!("all pods of StatefulSet {name} have its present template: there is no update to take back. `kubectl rollout undo` returns to the previous one")
    })?;
    if state.update.as_ref().is_some_and(|update| update.rolled_back_at == Some(set.generation())) {
        return Err(format!("the update of StatefulSet {name} is being taken back already: `guardian update wait` follows that"));
    }
    Ok(target.name)
}

/// Approves the way back to an earlier revision, so that it waits for no window, and returns what becomes of the update. A pause stays
/// until the template has changed.
pub fn roll_back(ledger: &mut Ledger, revision: &str, by: &Requester) -> String {
    ledger.state.update.get_or_insert_default().approved = Some(revision.to_owned());
    let result = format!("is taken back to revision {revision}");
    record(ledger, &result, by);
    result
}

/// Why a rollback has not lasted, if the StatefulSet has changed again since `before`, to the revision that it had then.
#[must_use]
pub fn undone(before: &StatefulSet, now: &StatefulSet) -> Option<String> {
    let is_back = now.generation() >= before.generation() + 2 && now.present_revision() == Some(before.update_revision());
    if !is_back {
        return None;
    }
    let tool = now.gitops()?;
    Some(format!(
        "the rollback of StatefulSet {} was undone. {tool} restores the template that is in Git, so revert the change there",
        now.name()
    ))
}

fn record(ledger: &mut Ledger, result: &str, by: &Requester) {
    by.record(ledger, UPDATE, &reason::Stop::Update, Verdict::Noted, &format!("the update {result}"));
}

/// Follows an update from one look to the next.
#[derive(Debug, Default)]
pub struct Watch {
    /// How many looks in a row have found that it has stopped.
    stopped: u32,
}

impl Watch {
    /// How far the update is. There is no state if the user may not read the ledger.
    pub fn progress(&mut self, set: &StatefulSet, state: Option<&State>) -> Progress {
        // Until Kubernetes has seen the change, it counts the pods that have the previous template.
        if set.present_revision().is_none() {
            return Progress::Pending("the update begins".to_owned());
        }
        // Kubernetes counts the last pod as soon as it is ready, before its `rejoin` and its `afterUpdate`.
        let is_open = state.is_some_and(|state| {
            state.episodes.values().any(|episode| episode.scenario == UPDATE || JOINS.contains(&episode.hook.as_str()))
        });
        let to_update = set.replicas().saturating_sub(set.partition());
        if set.updated_replicas() >= to_update && set.ready_replicas() >= set.replicas() && !is_open {
            return Progress::Done;
        }
        let held = |reason| {
            holds(state, reason).find(|hold| hold.scenario.is_empty() || hold.scenario == UPDATE).map(|hold| hold.why.clone())
        };
        let stop = held(reason::WaitReason::UpdateStopped);
        self.stopped = if stop.is_some() { self.stopped + 1 } else { 0 };
        if self.stopped > STOPPED
            && let Some(why) = stop
        {
            return Progress::Failed(why);
        }
        let hold =
            [reason::WaitReason::UpdateWaits, reason::WaitReason::Quorum, reason::WaitReason::OnHold].into_iter().find_map(held);
        Progress::Pending(hold.unwrap_or_else(|| {
            format!("{} of {to_update} pods are updated, and {} are ready", set.updated_replicas(), set.ready_replicas())
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{held, jane, set};
    use super::*;

    #[test]
    fn a_decision_about_one_revision_waits_until_kubernetes_has_seen_it() {
        let mut unseen = set(0..2);
        unseen.generation_mut().set(1);
        for (decision, is_allowed) in [
            (Decision::Pause, true),
            (Decision::Resume(Order::Usual), true),
            (Decision::Resume(Order::AtOnce), false),
            (Decision::Resume(Order::First("db-1")), false),
            (Decision::Approve(Order::Usual), false),
        ] {
            assert_eq!(decide(&mut Ledger::new("uid"), &unseen, decision, &jane()).is_ok(), is_allowed, "{decision:?}");
            assert!(decide(&mut Ledger::new("uid"), &set(0..2), decision, &jane()).is_ok(), "{decision:?}");
        }
    }

    #[test]
    fn the_way_back_needs_no_pod_with_the_old_template() {
        let mut set = set(0..1);
        set.update_revision_mut().set("c");
        let at_rest = Ledger::new("uid");
        let mut stopped = Ledger::new("uid");
        stopped.state = held(UPDATE, reason::WaitReason::UpdateStopped);
        let mut returning = stopped.clone();
        returning.state.update.get_or_insert_default().rolled_back_at = Some(set.generation());
        for (of_pods, complete, ledger, expected) in [
            ("bc", "b", &at_rest, Some("b")),
            ("c", "a", &stopped, Some("a")),
            ("c", "c", &stopped, Some("b")),
            ("c", "c", &at_rest, None),
            ("b", "c", &returning, None),
        ] {
            let revision = |(number, name)| Revision {
                name,
                number,
                created: None,
                has_pods: of_pods.contains(name),
                was_complete: name == complete,
            };
            let revisions = [(1, "a"), (2, "b"), (3, "c")].map(revision);
            assert_eq!(way_back(&set, ledger, &revisions).ok(), expected, "{of_pods} {complete}");
        }
        let broken = Revision { name: "b", number: 2, created: Some(jiff::Timestamp::MAX), has_pods: false, was_complete: false };
        let restored = Revision { name: "c", number: 3, created: Some(jiff::Timestamp::MIN), has_pods: true, was_complete: true };
        assert!(way_back(&set, &stopped, &[broken, restored]).is_err());
    }

    #[test]
    fn a_rollback_is_undone_only_if_the_revision_comes_back() {
        let at = |generation: u64, revision: &str| {
            let mut set = set(0..2);
            set.annotations_mut().insert("argocd.argoproj.io/tracking-id", "shop:apps/StatefulSet:shop/db");
            set.generation_mut().set(generation);
            set.observed_generation_mut().set(generation);
            set.update_revision_mut().set(revision);
            set
        };
        for (now, is_undone) in [(at(1, "bad"), false), (at(2, "good"), false), (at(3, "fixed"), false), (at(3, "bad"), true)] {
            assert_eq!(undone(&at(1, "bad"), &now).is_some(), is_undone, "{now:?}");
        }
    }

    #[test]
    fn the_wait_fails_only_if_the_update_stays_stopped() {
        let (mut watch, stopped) = (Watch::default(), held(UPDATE, reason::WaitReason::UpdateStopped));
        let mut fails_after = |looks, state| (0..looks).any(|_| matches!(watch.progress(&set(0..2), state), Progress::Failed(_)));
        assert!(!fails_after(STOPPED, Some(&stopped)) && !fails_after(1, None) && !fails_after(STOPPED, Some(&stopped)));
        assert!(fails_after(1, Some(&stopped)));
    }
}
