//! Keeps the role labels of the pods equal to what the pods report, and remembers who has the roles that only one pod has at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use guardian_ledger::names::SWITCHOVER;
use guardian_ledger::{Holder, Start, State};
use guardian_policy::role::{self, Assignment, Candidate, Claim, Last, Single};
use guardian_policy::{Hook, Policy, reason};
use jiff::{SignedDuration, Timestamp};

use crate::driver::change::Change;
use crate::driver::data_origin::{self, DataOrigin};
use crate::driver::step::Step;
use crate::driver::view::{Decision, Relabel, View, later};
use crate::observed::{Observed, Pod};

const NAME: &str = "role";

/// How long a role may be missing: a primary that restarts or is handed over takes less.
const MISSING: SignedDuration = SignedDuration::from_secs(60);

/// How often a holder is written again if only its version grows.
const SELDOM: SignedDuration = SignedDuration::from_secs(60);

/// Determines which labels have to change. Without a policy, and on hold, all stay. If the policy has no `role`, they are removed.
pub(crate) fn correct(view: &View<'_>, decision: &mut Decision) {
    let observed = view.observed;
    let Some(policy) = view.policy.filter(|_| observed.set.hold.is_none()) else { return };
    let relabel = |pod: &Pod, role| Relabel { pod: pod.name.clone(), pod_uid: pod.uid.clone(), role };
    let Some(asked) = &policy.role else {
        let labelled = observed.pods.values().filter(|pod| pod.role.is_some());
        decision.upkeep.roles = labelled.map(|pod| relabel(pod, None)).collect();
        return;
    };
    let mut assignment = assignment(view, policy, asked.every);
    let deposed = view.ledger.outage.deposed().filter(|ordinal| observed.pods.get(ordinal).is_some_and(|pod| pod.role.is_some()));
    assignment.changes.extend(deposed.map(|ordinal| (ordinal, None)));
    remember(view, policy, &assignment.changes, decision);
    let changes = assignment.changes.into_iter().filter_map(|(ordinal, role)| Some(relabel(observed.pods.get(&ordinal)?, role)));
    decision.upkeep.roles = changes.collect();
    // The former primary loses its label first, so that no Service leads to two.
    decision.upkeep.roles.sort_by_key(|change| change.role.as_deref().is_some_and(|role| names(policy).contains(&role)));
    decision.early_claims = assignment.early.iter().filter_map(|n| Some(observed.pods.get(n)?.uid.clone())).collect();
    assignment.holds.into_iter().for_each(|(reason, why)| decision.hold(NAME, reason, why));
    assignment.wake.into_iter().for_each(|at| decision.look_again(at));
    report_missing(view, policy, decision);
    report_unknown(view, policy, decision);
}

/// The ordinals of the pods that still claim a role that another one got with a higher version.
pub(crate) fn outdated(view: &View<'_>, policy: &Policy) -> Vec<u32> {
    policy.role.as_ref().map(|asked| assignment(view, policy, asked.every).outdated).unwrap_or_default()
}

/// The primary that has taken over from another pod, with its role. `None` while its label has not moved, too: then commands would be told another one.
pub(crate) fn successor<'v>(view: &'v View<'_>, policy: &Policy) -> Option<(&'v str, &'v Holder)> {
    let primary = primary(view.observed, policy)?;
    let mut holders = view.ledger.holders.iter().filter(|(_, holder)| holder.ordinal == primary && holder.since.is_some());
    let (role, holder) = holders.find(|(role, _)| names(policy).contains(&role.as_str()))?;
    Some((role, holder))
}

/// The role of the primary, and the pod that has it or had it last, unless the StatefulSet was scaled in below that.
pub(crate) fn holder<'v>(view: &View<'v>) -> Option<(&'v str, &'v Holder)> {
    let found = names(view.policy?).into_iter().find_map(|role| view.ledger.holders.get_key_value(role));
    found.filter(|(_, holder)| view.observed.set.ordinals.contains(&holder.ordinal)).map(|(role, holder)| (role.as_str(), holder))
}

/// Whether another pod than this one is the only primary, and is not ready or does not report its role.
pub(crate) fn is_primary_away(view: &View<'_>, ordinal: u32) -> bool {
    let Some((role, holder)) = holder(view).filter(|(_, holder)| holder.ordinal != ordinal && holder.version.is_some()) else {
        return false;
    };
    let serves = view.observed.pods.get(&holder.ordinal).is_some_and(Pod::serves);
    !serves || claimants(view, role).all(|(claimant, _)| claimant != holder.ordinal)
}

/// The ordinals of the pods whose latest answer claims a role with a version, each with that.
pub(crate) fn claimants<'v>(view: &View<'v>, role: &'v str) -> impl Iterator<Item = (u32, u64)> + use<'v> {
    view.observed.roles.iter().filter(|(_, report)| report.silence.is_none()).filter_map(move |(ordinal, report)| {
        let (claim, _) = report.claim.as_ref().filter(|(claim, _)| claim.role == role)?;
        Some((*ordinal, claim.version?))
    })
}

fn assignment(view: &View<'_>, policy: &Policy, every: Duration) -> Assignment {
    let observed = view.observed;
    let pods = observed.pods.iter().filter(|(ordinal, _)| view.ledger.outage.deposed() != Some(**ordinal));
    let candidates = pods.map(|(ordinal, pod)| {
        let (report, joins) = (observed.roles.get(ordinal), is_joining(view, *ordinal, pod));
        let changed = pod.toggles.as_ref().map_or(Timestamp::UNIX_EPOCH, |toggles| toggles.last);
        let unready = (!pod.ready).then_some(changed);
        (*ordinal, Candidate { name: &pod.name, label: pod.role.as_deref(), unready, joins, report })
    });
    let last = view.ledger.holders.iter().filter_map(|(role, holder)| Some((role.as_str(), last(observed, holder)?)));
    role::rule(&candidates.collect(), &Single { names: names(policy), last: last.collect() }, every, view.now)
}

/// Reports roles that no pod has had for a while, although `switchover` or a Service relies on them.
fn report_missing(view: &View<'_>, policy: &Policy, decision: &mut Decision) {
    let observed = view.observed;
    let asked = observed.roles.values().map(|report| report.since).min();
    let Some(asked) = asked.filter(|_| view.ledger.outage.failover.is_none()) else { return };
    let moved = policy.hooks.switchover.as_ref().and_then(Hook::role).map(|role| (role, "the hook switchover".to_owned()));
    let selected = observed.services.iter().filter(|service| service.selects);
    let selected = selected.filter_map(|service| Some((service.role.as_deref()?, format!("the Service {}", service.name))));
    let relied_on: BTreeMap<&str, String> = moved.into_iter().chain(selected).collect();
    for (role, by) in
        relied_on.into_iter().filter(|(role, _)| observed.pods.values().all(|pod| pod.role.as_deref() != Some(*role)))
    {
        let since = observed.vacant.get(role).copied().unwrap_or(asked);
        let late = later(since, MISSING);
        if view.now < late {
            decision.look_again(late);
            continue;
        }
        let before =
            view.ledger.holders.get(role).map(|holder| format!(". The last one was {}-{}", observed.set.name, holder.ordinal));
        let why = format!(
            "{by} needs a pod with the role {role}, and there has been none since {since:.0}{}",
            before.unwrap_or_default()
        );
        decision.hold(NAME, reason::WaitReason::RoleMissing, why);
    }
}

/// Reports roles that the policy names although no pod has ever had them, such as misspelt ones. With a single pod, some roles are missing.
fn report_unknown(view: &View<'_>, policy: &Policy, decision: &mut Decision) {
    let observed = view.observed;
    let said = observed.set.ordinals.clone().map(|ordinal| {
        let report = observed.roles.get(&ordinal)?;
        Some((report.claim.as_ref()?.0.role.as_str(), report.since))
    });
    let Some(said) = said.collect::<Option<Vec<_>>>().filter(|said| said.len() > 1) else { return };
    let known: BTreeSet<&str> = said.iter().map(|(role, _)| *role).collect();
    let is_known =
        |role: &str| known.contains(role) || observed.vacant.contains_key(role) || view.ledger.holders.contains_key(role);
    let late = said.iter().map(|(_, since)| later(*since, MISSING)).max().unwrap_or(view.now);
    // A basic policy also fits a StatefulSet whose primary is in another one.
    let basic = policy.engine().filter(|engine| engine.is_basic());
    let is_built_in = |role: &str| basic.is_some_and(|engine| engine.policy_contains(&format!("\"role:{role}\"")));
    for (place, role) in named(policy).into_iter().filter(|(_, role)| !is_known(role) && !is_built_in(role)) {
        if view.now < late {
            return decision.look_again(late);
        }
        let known = known.iter().copied().collect::<Vec<_>>().join(", ");
        let why = format!("`{place}` names the role {role}, which no pod has had yet. The pods report: {known}");
        decision.hold(NAME, reason::WaitReason::NoSuchRole, why);
    }
}

/// The roles that the policy names, with the place where it does.
fn named(policy: &Policy) -> Vec<(String, &str)> {
    let update =
        policy.update.as_ref().and_then(|update| update.last.as_ref()?.role()).map(|role| ("update.last".to_owned(), role));
    let metrics = policy.metrics.iter().filter_map(|metric| Some((format!("metrics.{}.on", metric.name), metric.on.as_deref()?)));
    let writes = policy.writes.iter().filter_map(|check| Some(("writes.on".to_owned(), check.on.as_deref()?)));
    // That of `switchover` is missed in any case.
    let hooks = policy.hooks.all().into_iter().filter(|(name, _)| *name != SWITCHOVER);
    let hooks = hooks.filter_map(|(name, hook)| Some((format!("hooks.{name}.target"), hook.role()?)));
    let tasks = policy.tasks.iter().filter_map(|(name, task)| Some((format!("tasks.{name}.target"), task.hook.role()?)));
    let identity = policy.identity.iter().filter_map(|poll| Some(("identity.on".to_owned(), poll.on.as_deref()?)));
    let inspect = policy.inspect.iter().filter_map(|poll| Some(("inspect.on".to_owned(), poll.on.as_deref()?)));
    update.into_iter().chain(writes).chain(identity).chain(inspect).chain(metrics).chain(hooks).chain(tasks).collect()
}

/// Whether the pod of an ordinal is there, and may not have all data yet.
#[must_use]
pub fn joins(observed: &Observed, policy: &Policy, ledger: &State, ordinal: u32) -> bool {
    let view = View::timeless(observed, Some(policy), ledger);
    observed.pods.get(&ordinal).is_some_and(|pod| is_joining(&view, ordinal, pod))
}

/// Whether the `join` or `rejoin` for the latest start of a pod has not ended, or the pod has no member's data. If its data has an unknown history, neither
/// will run.
pub(crate) fn is_joining(view: &View<'_>, ordinal: u32, pod: &Pod) -> bool {
    let answered = view.ledger.answered.get(&ordinal);
    let is_due = |start: Start| answered.is_none_or(|answered| !answered.is(&start) && !start.is_older_than(answered));
    let runs = view.policy.is_some_and(|policy| policy.hooks.join.is_some() || policy.hooks.rejoin.is_some());
    let origin = || data_origin::of(view, ordinal, pod);
    runs && (view.start(ordinal, pod).is_some_and(is_due) && !matches!(origin(), DataOrigin::Unknown(_))
        || data_origin::is_joining(view, ordinal))
}

/// What a holder in the ledger means now. `None` if the StatefulSet was scaled in below it.
fn last(observed: &Observed, holder: &Holder) -> Option<Last> {
    let set = &observed.set;
    let is_same = set.ordinals.len() == 1 || holder_has_volume(observed, holder);
    let ordinal = is_same.then_some(holder.ordinal);
    set.ordinals.contains(&holder.ordinal).then_some(Last { ordinal, version: holder.version, at: holder.at })
}

/// Whether the holder of a role still has the volume with which it held the role.
pub(crate) fn holder_has_volume(observed: &Observed, holder: &Holder) -> bool {
    // The command line does not read the volumes.
    observed.volumes.is_empty() || holder.volume.as_ref() == observed.volumes.get(&holder.ordinal).map(|volume| &volume.uid)
}

/// Writes down who has the roles that only one pod has at a time: those with a version, and that of the primary.
fn remember(view: &View<'_>, policy: &Policy, changes: &BTreeMap<u32, Option<String>>, decision: &mut Decision) {
    let observed = view.observed;
    let mut holders: BTreeMap<&str, Vec<u32>> = BTreeMap::new();
    for (ordinal, pod) in &observed.pods {
        if let Some(role) = changes.get(ordinal).map_or(pod.role.as_deref(), Option::as_deref) {
            holders.entry(role).or_default().push(*ordinal);
        }
    }
    let claim = |ordinal: &u32| observed.roles.get(ordinal)?.claim.as_ref().map(|(claim, _)| claim);
    for (role, pods) in holders {
        let known = view.ledger.holders.get(role);
        let remembers = |holder| Step::Note { change: Change::Holder { role: role.to_owned(), holder }, record: None };
        let is_primary = names(policy).contains(&role);
        let [ordinal] = pods[..] else {
            // Every pod may have this role. Without versions, two have that of the primary while it is moved by hand.
            let moves = is_primary && known.is_some_and(|known| known.version.is_none());
            decision.steps.extend(known.filter(|_| !moves).map(|_| remembers(None)));
            continue;
        };
        let Some(Claim { version, .. }) = claim(&ordinal).filter(|claim| claim.role == role) else { continue };
        if version.is_none() && !is_primary {
            continue;
        }
        let volume = observed.volumes.get(&ordinal).map(|volume| volume.uid.clone());
        let (from, since, told) = match known {
            Some(known) if known.ordinal == ordinal => (known.from, known.since, known.told.clone()),
            other => (other.map(|other| other.ordinal), other.map(|_| view.now), BTreeMap::new()),
        };
        let holder = Holder { ordinal, version: *version, volume, at: view.now, from, since, told, ..Holder::default() };
        match known.filter(|known| (known.ordinal, &known.volume) == (holder.ordinal, &holder.volume)) {
            Some(known) if known.version == holder.version => {}
            // A failover needs the highest version that was ever heard.
            known => {
                match view.waits_until(known.filter(|_| policy.hooks.failover.is_none()).map(|known| later(known.at, SELDOM))) {
                    Some(until) => decision.look_again(until),
                    None => decision.steps.push(remembers(Some(Box::new(holder)))),
                }
            }
        }
    }
}

/// Whether this is the role of the primary.
pub(crate) fn is_primary(policy: &Policy, role: &str) -> bool {
    names(policy).contains(&role)
}

/// The names of the primary's role: the role that `switchover` moves, else the one in `update.last`, else the usual ones.
fn names(policy: &Policy) -> Vec<&str> {
    let moved = policy.hooks.switchover.as_ref().and_then(Hook::role);
    let last = policy.update.as_ref().and_then(|update| update.last.as_ref()?.role());
    moved.or(last).map_or_else(|| role::USUAL_PRIMARY.to_vec(), |role| vec![role])
}

/// Ordinal of the primary: the only pod with the role that `switchover` moves, else with the role in `update.last`, else with `primary` or
/// `master`. `None` if there is none, or several.
#[must_use]
pub fn primary(observed: &Observed, policy: &Policy) -> Option<u32> {
    let only = |role: &str| {
        let mut holders = observed.pods.iter().filter(|(_, pod)| pod.role.as_deref() == Some(role)).map(|(ordinal, _)| *ordinal);
        holders.next().filter(|_| holders.next().is_none())
    };
    names(policy).into_iter().find_map(only)
}

/// The same, or while no pod has the role, the one that had it last, unless it has given the role up or lost its data.
#[must_use]
pub fn last_primary(observed: &Observed, policy: &Policy, ledger: &State) -> Option<u32> {
    let Observed { set, pods, roles, .. } = observed;
    let is_settled = |ordinal: u32| {
        let answered = ledger.answered.get(&ordinal);
        answered
            .is_some_and(|start| pods.get(&ordinal).and_then(|pod| pod.start(&start.container)).is_some_and(|now| now.is(start)))
    };
    let claims_other = |ordinal: u32, role: &str| {
        roles.get(&ordinal).and_then(|report| report.claim.as_ref()).is_some_and(|(claim, _)| claim.role != role)
    };
    let last = |role: &str| {
        let holder = ledger
            .holders
            .get(role)
            .filter(|holder| set.ordinals.contains(&holder.ordinal) && holder_has_volume(observed, holder))?;
        let is_free = pods.values().all(|pod| pod.role.as_deref() != Some(role));
        let gave_up = is_settled(holder.ordinal) && claims_other(holder.ordinal, role);
        (is_free && !gave_up).then_some(holder.ordinal)
    };
    primary(observed, policy).or_else(|| names(policy).into_iter().find_map(last))
}

#[cfg(test)]
mod tests;
