//! Reports a database that does not accept writes, with the reason as far as it is known.

use guardian_ledger::stored_sentences::{says_connections_are_used_up, says_login_was_refused};
use guardian_policy::reason::WaitReason;
use guardian_policy::{Policy, Poll};
use guardian_recognition::Database;
use jiff::SignedDuration;

use super::roles;
use crate::driver::view::{Decision, View, later, signed};
use crate::observed::{Pod, ScaleIn, WriteReport, WriteResult};

const NAME: &str = "writes";

/// A switchover or a restart interrupts writes for less than this.
const SHORTEST_OUTAGE: SignedDuration = SignedDuration::from_secs(15);
/// Replicas take less than this to notice that their primary has restarted, and to connect again.
const RECONNECTING: SignedDuration = SignedDuration::from_mins(2);
/// The time that the second check after the last success may take.
const SECOND_CHECK: SignedDuration = SignedDuration::from_secs(2);

pub(crate) fn report(view: &View<'_>, decision: &mut Decision) {
    let Some(policy) = view.policy.filter(|_| is_meant_to_serve(view)) else { return };
    let Some((check, report)) = policy.writes.as_deref().zip(view.observed.writes.as_ref()) else { return };
    // Only an accepted write ends an outage. A new controller, or one that cannot reach the pod, has no result at all.
    let is_accepted = report.results.values().any(|result| *result == WriteResult::Accepted);
    let outage = view.ledger.holds.iter().find(|hold| hold.reason == WaitReason::NoWrites.as_str()).filter(|_| !is_accepted);
    let keep_outage =
        |decision: &mut Decision| outage.iter().for_each(|hold| decision.hold(NAME, WaitReason::NoWrites, hold.why.clone()));
    let why = match refusal(view, report).or_else(|| absence(view, check)) {
        Some(why) => {
            // One failed check is no outage.
            let shortest = if has_primary_elsewhere(view) { RECONNECTING } else { SHORTEST_OUTAGE };
            let due = later(report.accepted, shortest.max(signed(check.every.saturating_mul(2)) + SECOND_CHECK));
            if view.now < due {
                keep_outage(decision);
                return decision.look_again(due);
            }
            Some(why)
        }
        None => misdirected_service(view, policy),
    };
    match why {
        Some(why) if says_connections_are_used_up(&why) => {
            let effect = "Clients that are connected may still write";
            decision.hold(
                NAME,
                WaitReason::LoginFailed,
                format!("all connections are in use, so writes are not checked. {effect}: {why}"),
            );
        }
        Some(why) if is_about_login(policy, &why) => {
            let advice = "If the Secret has changed, give the database the same password";
            decision.hold(
                NAME,
                WaitReason::LoginFailed,
                format!("the hooks cannot log in, so writes are not checked. {advice}: {why}"),
            );
        }
        Some(why) if has_primary_elsewhere(view) => {
            decision.hold(
                NAME,
                WaitReason::NoWrites,
                format!("these replicas do not reach a primary that accepts writes: {why}"),
            );
        }
        Some(why) => decision.hold(NAME, WaitReason::NoWrites, format!("the database does not accept writes: {why}")),
        None => keep_outage(decision),
    }
}

/// Whether another StatefulSet of the group has the primary. That one reports an outage of the database itself.
fn has_primary_elsewhere(view: &View<'_>) -> bool {
    let has_own =
        view.policy.is_some_and(|policy| roles::primary(view.observed, policy).is_some()) || roles::holder(view).is_some();
    !has_own && view.observed.group.others.iter().any(|other| other.rank.1)
}

/// Whether the server runs, and has only refused the check's own login. That says nothing about the application's.
fn is_about_login(policy: &Policy, why: &str) -> bool {
    let database = policy.engine().and_then(|engine| Database::of_engine(engine.name));
    says_login_was_refused(why) || database.is_some_and(|database| database.has_refused_login(why))
}

/// Whether the write check has failed in a pod, and succeeds in none.
pub(crate) fn are_refused(view: &View<'_>) -> bool {
    view.observed.writes.as_ref().is_some_and(|report| refusal(view, report).is_some())
}

/// A database that has never started, or is shut down on purpose, has no outage.
fn is_meant_to_serve(view: &View<'_>) -> bool {
    let shuts_down = view.observed.set.ordinals.is_empty() || view.observed.scale_in.as_ref().is_some_and(ScaleIn::is_shutdown);
    !shuts_down && !view.ledger.answered.is_empty()
}

/// The reason that the first refusing pod gives, unless another pod accepts writes.
fn refusal(view: &View<'_>, report: &WriteReport) -> Option<String> {
    let mut first = None;
    for pod in view.observed.pods.values().filter(|pod| pod.is_heard_of()) {
        match report.results.get(&pod.uid) {
            Some(WriteResult::Accepted) => return None,
            Some(WriteResult::Refused(why)) => first = first.or_else(|| Some(format!("in pod {}, {why}", pod.name))),
            None => {}
        }
    }
    first
}

/// Why there is no pod in which the check could run. A pod that runs and cannot be asked may well accept writes.
fn absence(view: &View<'_>, check: &Poll) -> Option<String> {
    let asked: Vec<&Pod> = view.observed.pods.values().filter(|pod| check.on.is_none() || check.on == pod.role).collect();
    let container = view.policy.and_then(|policy| policy.container.as_ref());
    let cannot_be_asked = |pod: &Pod| pod.is_up() && !pod.has_runner(container.unwrap_or(&pod.first_container));
    if asked.iter().any(|pod| pod.is_up()) || view.observed.pods.values().any(cannot_be_asked) {
        return None;
    }
    Some(match (&check.on, asked.first()) {
        (None, _) => "no pod runs".to_owned(),
        (Some(role), None) => format!("no pod has the role {role}"),
        (Some(role), Some(pod)) if pod.is_heard_of() => format!("pod {} has the role {role}, but does not run", pod.name),
        (Some(role), Some(pod)) => format!("pod {} has the role {role}, but its node does not respond", pod.name),
    })
}

/// Finds a Service that selects a replica by its name while no Service leads to the primary. Many charts select their first pod so.
fn misdirected_service(view: &View<'_>, policy: &Policy) -> Option<String> {
    let observed = view.observed;
    let primary = observed.pods.get(&roles::primary(observed, policy)?)?;
    let services = || observed.services.iter().filter(|service| service.selects);
    if services().any(|service| service.role == primary.role || service.pod.as_ref() == Some(&primary.name)) {
        return None;
    }
    let (service, pod) = services().find_map(|service| Some((&service.name, service.pod.as_ref()?)))?;
    Some(format!(
        "the Service {service} leads to pod {pod}, but the primary is {}. Select the label `{}: {}` in that Service in place of the pod, or set `role.pinned: move` in the policy",
        primary.name,
        guardian_objects::names::ROLE,
        primary.role.as_deref()?
    ))
}

#[cfg(test)]
mod tests;
