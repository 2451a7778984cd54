//! Traffic: which pods the Services in `traffic` send to.
//!
//! The label `serving` comes with the template, so a pod serves from its start without the guardian. A Service selects by it only while the
//! template and every pod of the StatefulSet have it, so it loses no pod by that, whatever happens to the guardian. A pod is shed, that is taken
//! out of its Services, for a limited time: its label is `"false"`, and the ledger says until when. The last serving pod is never shed.

use std::collections::{BTreeMap, BTreeSet};

use guardian_ledger::{Episode, Record, Shed, TriggeredRule, Verdict};
use guardian_policy::{Action, Policy, reason};

use crate::driver::attempt;
use crate::driver::change::Change;
use crate::driver::effect::Effect;
use crate::driver::scenario::{OpenEpisode, Scenario};
use crate::driver::view::{Decision, Next, View, note};
use crate::observed::Pod;
use crate::observed::around::{Reselect, Serve, ShedRequest};

pub(crate) const SCENARIO: Scenario = Scenario { advance, begin, ..Scenario::of(NAME) };

const NAME: &str = "shed";
const LAST: &str = "no other pod is serving";
/// The hook that closes the remaining connections of a shed pod.
pub(crate) const DRAIN: &str = "drain";

/// Which labels and selectors have to change.
pub(crate) fn correct(view: &View<'_>, decision: &mut Decision) {
    let (observed, sheds) = (view.observed, &view.ledger.sheds);
    let relabel = |pod: &Pod| {
        let serving = !sheds.contains_key(&pod.uid);
        let differs = pod.serving.is_some_and(|now| now != serving) && !pod.terminating();
        differs.then(|| Serve { pod: pod.name.clone(), pod_uid: pod.uid.clone(), serving })
    };
    decision.upkeep.serving = observed.pods.values().filter_map(relabel).collect();

    let wanted: BTreeSet<&str> = named(view.policy).collect();
    let (mut labelled, mut serves) = (observed.set.serves, false);
    for pod in observed.pods.values().filter(|pod| !pod.terminating()) {
        labelled &= pod.serving.is_some();
        serves |= pod.ready && pod.serving == Some(true);
    }
    for service in &observed.services {
        // A Service that has been pointed at other pods would send nowhere if it required the label.
        let asks = service.selects && wanted.contains(service.name.as_str()) && !service.names_pods && labelled;
        // While no pod is serving, the label would leave the Service without endpoints.
        let asks = if serves { asks } else { asks && service.asks };
        if asks != service.asks || service.ours {
            decision.upkeep.selectors.push(Reselect { service: service.clone(), asks });
        }
    }
    for name in wanted {
        let why = match observed.services.iter().find(|service| service.selects && service.name == name) {
            None => format!("there is no Service {name} that selects pods of the StatefulSet"),
            Some(service) if service.names_pods => {
                format!(
                    "Service {name} is left as it is: it is headless, gives the pods their DNS names, or also sends to pods \
                     that are not ready"
                )
            }
            Some(_) if !labelled => format!(
                "Service {name} sends to all pods until each of them has the label {}, which is added with the next template \
                 change",
                guardian_objects::names::SERVING
            ),
            Some(_) => continue,
        };
        decision.hold(NAME, reason::WaitReason::NotSelected, why);
    }
}

fn named(policy: Option<&Policy>) -> impl Iterator<Item = &str> {
    policy.and_then(|policy| policy.traffic.as_ref()).into_iter().flat_map(|t| &t.services).map(String::as_str)
}

fn begin(view: &View<'_>, _: &[OpenEpisode<'_>], all: &mut Vec<Next>) {
    let pods: BTreeMap<&str, &Pod> = view.observed.pods.values().map(|pod| (pod.uid.as_str(), pod)).collect();
    let mut serving = serving(view);
    for (uid, shed) in &view.ledger.sheds {
        let pod = pods.get(uid.as_str()).copied();
        let is_last = pod.is_some_and(|pod| is_needed(view, pod, |other| serving.contains(other.uid.as_str())));
        match over(view, shed, pod, is_last) {
            Some(why) => {
                serving.extend(pod.filter(|pod| pod.serves()).map(|pod| pod.uid.as_str()));
                let record = pod.map(|_| record(view, shed, uid, "serving again", &why));
                all.push(note(Change::Restore { pod_uid: uid.clone() }, record));
            }
            None => {
                all.extend(shed.until.map(|until| Next::Wait { until }));
                all.extend(pod.filter(|pod| pod.serving == Some(false)).and_then(|pod| drain(view, shed, pod)));
            }
        }
    }
    let asked = pods.values().filter_map(|pod| Some((*pod, pod.shed.as_ref()?)));
    for (pod, asked) in asked.filter(|(pod, asked)| asked.until > view.now && !view.ledger.sheds.contains_key(&pod.uid)) {
        all.push(take_out(view, pod, asked, &mut serving));
    }
}

/// The ledger's entry for a pod that is shed as long as a rule is active.
///
/// # Errors
/// Why the pod cannot be shed.
pub(super) fn shed_for(view: &View<'_>, pod: &Pod, rule: &str, why: &str) -> Result<Shed, String> {
    may_shed(view, pod, &serving(view)).map_err(|(_, why)| why)?;
    Ok(Shed { by: Some(rule.to_owned()), ..shed(view, pod, why) })
}

/// The pods that Services send to, by uid.
fn serving<'v>(view: &View<'v>) -> BTreeSet<&'v str> {
    let serving = view.observed.pods.values().filter(|pod| pod.serves() && !view.ledger.sheds.contains_key(&pod.uid));
    serving.map(|pod| pod.uid.as_str()).collect()
}

fn may_shed(view: &View<'_>, pod: &Pod, serving: &BTreeSet<&str>) -> Result<(), (reason::WaitReason, String)> {
    let name = &pod.name;
    if named(view.policy).next().is_none() || pod.serving.is_none() {
        let why = "its policy names no Service in `traffic`, or the pod was created before that setting";
        return Err((reason::WaitReason::NotSelected, format!("pod {name} cannot be shed: {why}")));
    }
    // Each change of a flapping pod would start or end the shedding of this one.
    if is_needed(view, pod, |other| serving.contains(other.uid.as_str()) && !view.flaps(other)) {
        return Err((reason::WaitReason::Quorum, format!("pod {name} is not shed: {LAST}")));
    }
    Ok(())
}

/// Whether one of its Services would send nowhere without the pod, because no other one `serves` or has the role that the Service selects.
fn is_needed(view: &View<'_>, pod: &Pod, serves: impl Fn(&Pod) -> bool) -> bool {
    let others = || view.observed.staying().map(|(_, other)| other).filter(|other| other.uid != pod.uid && serves(other));
    let is_named = |name: &str| named(view.policy).any(|named| named == name);
    let mut roles = view.observed.services.iter().filter(|service| service.selects && is_named(&service.name));
    others().next().is_none()
        || roles.any(|service| service.role.is_some() && service.role == pod.role && others().all(|other| other.role != pod.role))
}

fn shed(view: &View<'_>, pod: &Pod, why: &str) -> Shed {
    let (pod, why) = (pod.name.clone(), why.to_owned());
    Shed { pod, since: view.now, until: None, by: None, why, drained: false, ..Shed::default() }
}

/// Sheds a pod at a user's request.
fn take_out<'v>(view: &View<'_>, pod: &'v Pod, asked: &ShedRequest, serving: &mut BTreeSet<&'v str>) -> Next {
    let shed = match may_shed(view, pod, serving) {
        Ok(()) => Shed { until: Some(asked.until), ..shed(view, pod, &asked.why) },
        Err((reason, why)) => return Next::Hold { until: Some(asked.until), reason, why },
    };
    serving.remove(pod.uid.as_str());
    let why = if asked.why.is_empty() { "on request" } else { &asked.why };
    let record = record(view, &shed, &pod.uid, &format!("taken out of its Services until {}", asked.until), why);
    note(Change::Shed { pod_uid: pod.uid.clone(), shed: Box::new(shed) }, Some(record))
}

/// Why a shed pod should serve again; `None` if it should not yet.
fn over(view: &View<'_>, shed: &Shed, pod: Option<&Pod>, is_last: bool) -> Option<String> {
    let Some(pod) = pod else { return Some("the pod is gone".to_owned()) };
    if named(view.policy).next().is_none() {
        Some("its policy no longer names a Service".to_owned())
    } else if shed.until.is_some_and(|until| view.now >= until) {
        Some("the requested time is over".to_owned())
    } else if shed.by.is_some() {
        // A user, or another rule, may have taken it out as well.
        let is_asked = pod.shed.as_ref().is_some_and(|asked| view.now < asked.until);
        let lasts = is_asked || view.ledger.rules.values().any(|triggered| sheds(view, triggered, pod));
        (!lasts).then(|| "its rule has ended".to_owned()).or_else(|| (is_last && pod.serves()).then(|| LAST.to_owned()))
    } else if pod.shed.is_none() {
        Some("the request was withdrawn".to_owned())
    } else if is_last && pod.serves() {
        Some(LAST.to_owned())
    } else {
        None
    }
}

/// Whether a triggered rule has taken the pod out, and has not ended.
pub(super) fn sheds(view: &View<'_>, triggered: &TriggeredRule, pod: &Pod) -> bool {
    let taken = usize::try_from(triggered.actions).unwrap_or(usize::MAX);
    let rule = view.policy.and_then(|policy| policy.rules.iter().find(|rule| rule.name == triggered.rule));
    let has_shed = rule.is_some_and(|rule| rule.actions.iter().take(taken).any(|action| *action == Action::Shed));
    triggered.pod_uid == pod.uid && triggered.over.is_none() && has_shed
}

fn record(view: &View<'_>, shed: &Shed, pod_uid: &str, what: &str, why: &str) -> Record {
    let record = Record::new(NAME, &reason::Start::Requested, Verdict::Succeeded, format!("{what}: {why}"), view.now);
    // Distinguishes the records of the start and the end of each shedding.
    record.about(&shed.pod, pod_uid).of(format!("{NAME}-{}-{what}", shed.since.as_millisecond()))
}

/// Runs the `drain` hook of a shed pod, once.
fn drain(view: &View<'_>, shed: &Shed, pod: &Pod) -> Option<Next> {
    let hook = view.policy?.run_by_controller(DRAIN)?;
    let (ordinal, id) = (view.observed.ordinal_of(pod)?, format!("{NAME}-{}-{}", pod.uid, shed.since.as_millisecond()));
    if shed.drained || view.ledger.episodes.contains_key(&id) || !view.takes(hook, pod) {
        return None;
    }
    let episode = Episode::about(&pod.name, ordinal, view.start(ordinal, pod)?, view.now).of(NAME, DRAIN);
    let episode = episode.because(&reason::Start::Requested, "the pod was taken out of its Services");
    Some(attempt::claim(view, &id, &episode, hook, pod))
}

fn advance(current: &OpenEpisode<'_>) -> Option<Next> {
    current.then(|over| current.end(over.record, Effect::Drained { pod_uid: current.start.pod_uid.clone() }))
}

#[cfg(test)]
mod tests;
