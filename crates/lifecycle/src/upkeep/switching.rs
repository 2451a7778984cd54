//! Moves the Services of the primary with one change of their endpoints: they [select the new primary by name](guardian_objects::switching) while
//! the role labels move.

use guardian_objects::names;
use guardian_objects::switching::Switch;
use jiff::SignedDuration;

use super::roles;
use crate::driver::view::{Decision, Relabel, View, later};
use crate::observed::Pod;
use crate::observed::around::{Service, SwitchChange};

/// How long a Service selects the pod by name. Kubernetes must have seen the new label before it sees the usual selector again.
const BY_NAME: SignedDuration = SignedDuration::from_secs(3);
/// When the switchover of another StatefulSet counts as abandoned.
const ABANDONED: SignedDuration = SignedDuration::from_mins(1);
/// How long a primary that has stepped down keeps its label, so that the answer of its successor can arrive.
const SUCCESSOR: SignedDuration = SignedDuration::from_secs(1);

/// It follows [`roles::correct`], whose changes it reads.
pub(crate) fn correct(view: &View<'_>, decision: &mut Decision) {
    for service in view.observed.services.iter().filter(|service| service.selects) {
        if service.switch.as_ref().is_some_and(|switch| is_over(view, switch, decision)) {
            decision.upkeep.switches.push(SwitchChange { service: service.clone(), to: None });
        }
    }
    begin(view, decision);
}

fn begin(view: &View<'_>, decision: &mut Decision) -> Option<()> {
    let observed = view.observed;
    let ordinal = roles::primary(observed, view.policy?).filter(|_| view.ledger.outage.failover.is_none())?;
    let old = observed.pods.get(&ordinal).filter(|pod| label_after(pod, &decision.upkeep.roles) != pod.role.as_ref())?;
    let role = old.role.as_ref()?;
    let follows_role = |service: &&Service| {
        service.selects && !service.names_pods && service.role.as_ref() == Some(role) && service.pod.is_none()
    };
    let services: Vec<&Service> = observed.services.iter().filter(follows_role).filter(|it| it.switch.is_none()).collect();
    let successors = observed.pods.values().filter(|pod| label_after(pod, &decision.upkeep.roles) == Some(role));
    match successors.collect::<Vec<_>>()[..] {
        [new] if !new.terminating() => {
            let switch = Switch { role: role.clone(), pod: new.name.clone(), since: view.now };
            let change = |service: &Service| SwitchChange { service: service.clone(), to: Some(switch.clone()) };
            decision.upkeep.switches.extend(services.into_iter().map(change));
        }
        [] if !services.is_empty() => {
            let report = observed.roles.get(&ordinal).filter(|report| report.silence.is_none())?;
            decision.look_again(view.waits_until(Some(later(report.steady, SUCCESSOR)))?);
            decision.upkeep.roles.retain(|change| change.pod_uid != old.uid);
        }
        _ => {}
    }
    Some(())
}

/// Whether the Service has to select the role again. Unlike a label, a name would also match the next pod, which may be a replica.
fn is_over(view: &View<'_>, switch: &Switch, decision: &mut Decision) -> bool {
    let observed = view.observed;
    let Some((_, ordinal)) = names::set_and_ordinal(&switch.pod).filter(|(set, _)| *set == observed.set.name) else {
        return has_passed(view, switch, ABANDONED, decision);
    };
    let pod = observed.pods.get(&ordinal).filter(|pod| !pod.terminating());
    let report = observed.roles.get(&ordinal).filter(|report| report.silence.is_none());
    let Some((pod, report)) = pod.zip(report) else { return true };
    if label_after(pod, &decision.upkeep.roles) != Some(&switch.role) {
        // A controller that has just taken over asks the pod first.
        return report.claim.is_some();
    }
    pod.role.as_ref() == Some(&switch.role) && has_passed(view, switch, BY_NAME, decision)
}

fn has_passed(view: &View<'_>, switch: &Switch, time: SignedDuration, decision: &mut Decision) -> bool {
    view.waits_until(Some(later(switch.since, time))).map(|until| decision.look_again(until)).is_none()
}

/// The role label that a pod has after these changes.
fn label_after<'a>(pod: &'a Pod, changes: &'a [Relabel]) -> Option<&'a String> {
    changes.iter().find(|change| change.pod_uid == pod.uid).map_or(pod.role.as_ref(), |change| change.role.as_ref())
}

#[cfg(test)]
mod tests;
