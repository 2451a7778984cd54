//! Notices that a database runs on other data than before: its identity has changed, a primary has started empty, or no member has its
//! volume any more.
//!
//! The loss stays in the ledger until a person accepts it, a restore ends, or the earlier data is back.

mod creations;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use guardian_ledger::{DataLoss, Fingerprint, KnownData};
use guardian_policy::role::is_replica;
use jiff::SignedDuration;

use super::topology;
use crate::driver::change::Change;
use crate::driver::step::Step;
use crate::driver::view::{Decision, View};
use crate::observed::{Identity, IdentityReport};

/// How long one of several pods may be a primary with other data. Sentinel and the scripts of charts need a moment to make it a replica.
const SETTLES_WITHIN: SignedDuration = SignedDuration::from_secs(30);

/// What shows a loss.
struct Sign {
    /// A clause that says what was seen.
    why: String,
    /// The pod that has other data; `None` if it concerns all.
    ordinal: Option<u32>,
}

pub(crate) fn notice(view: &View<'_>, decision: &mut Decision) {
    let (before, mut data) = (&view.ledger.data, view.ledger.data.clone());
    let Some(policy) = view.policy else { return };
    data.is_cache = policy.cache;
    data.topology = topology::learn(view);
    data.has_only_replicas = has_only_replicas(view).unwrap_or(data.has_only_replicas);
    data.has_replicated |= copies_another_set(view);
    if policy.identity.is_none() {
        // They would be out of date if the policy got the command back.
        (data.members, data.is_volatile) = Default::default();
    }
    if policy.cache {
        data.accept();
    } else {
        let of_volumes = compare_volumes(view, &mut data).map(|why| Sign { why, ordinal: None });
        let of_identity = compare_identity(view, &mut data, decision);
        let of_creations = creations::compare(view, &mut data, decision);
        let sign = of_volumes.filter(|_| !data.is_volatile).or(of_identity).or(of_creations);
        match sign.filter(|_| data.loss.is_none()) {
            Some(sign) => {
                data.earlier = creations::earlier(view, &before.members, sign.ordinal);
                data.elsewhere = elsewhere(view, sign.ordinal);
                data.loss = Some(DataLoss { since: view.now, why: sign.why });
            }
            None if data.loss.is_none() => (data.earlier, data.elsewhere) = Default::default(),
            None => {}
        }
    }
    if data != *before {
        let record = data.record_since(before, view.now);
        decision.steps.push(Step::Note { change: Change::Data(Box::new(data)), record });
    }
}

/// Says which volumes are lost, if no member has the one with which it has last joined. The ledger has those until the next start is answered.
fn compare_volumes(view: &View<'_>, data: &mut KnownData) -> Option<String> {
    let (volumes, ordinals) = (&view.observed.volumes, &view.observed.set.ordinals);
    let members = view.ledger.answered.iter().filter(|(ordinal, start)| ordinals.contains(ordinal) && !start.lacks_join());
    let known: BTreeSet<String> = members.filter_map(|(_, start)| start.volume.as_deref()).map(Fingerprint::short).collect();
    // A PVC that was restored, or bound to an existing volume, is somebody's way to bring the data back.
    let may_have_data = volumes
        .values()
        .any(|volume| known.contains(&Fingerprint::short(&volume.uid)) || volume.is_copy || volume.is_reused || volume.is_member);
    let first = volumes
        .values()
        .next()
        .filter(|_| !may_have_data && !view.ledger.data.has_only_replicas && !known.is_subset(&data.lost_volumes))?;
    data.lost_volumes = known;
    Some(if ordinals.len() == 1 {
        format!("the only copy was on a volume that is lost, and PVC {} is a new one", first.claim)
    } else {
        "the volumes of all members are lost".to_owned()
    })
}

/// Learns the identity that all members share, ends a loss if it is back, or says how it has changed.
fn compare_identity(view: &View<'_>, data: &mut KnownData, decision: &mut Decision) -> Option<Sign> {
    let mut words = view.observed.identities.iter().filter_map(|(ordinal, report)| match &report.identity {
        Identity::Shared(word) => Some((*ordinal, word, report)),
        Identity::Own(_) => None,
    });
    let (first, word, _) = words.clone().next()?;
    // Pods that disagree teach nothing.
    if data.identity.is_none() && data.loss.is_none() && words.clone().all(|(_, other, _)| other == word) {
        data.identity = Some(word.clone());
    }
    let known = data.identity.as_ref()?;
    let Some((ordinal, other, report)) = words.find(|(_, other, _)| *other != known) else {
        data.loss = None;
        confirm(view, data, first);
        return None;
    };
    let why = format!("the identity of the data in pod {} is {other} instead of {known}", view.observed.pod_name(ordinal));
    is_settled(view, report, decision).then_some(Sign { why, ordinal: Some(ordinal) })
}

/// Whether a pod has had other data for so long that it is no new replica. If not, the decision is made again at that time.
fn is_settled(view: &View<'_>, report: &IdentityReport, decision: &mut Decision) -> bool {
    let is_alone = view.observed.set.ordinals.len() == 1 && view.observed.group.others.is_empty();
    let settles = report.since.saturating_add(SETTLES_WITHIN).ok().filter(|at| !is_alone && view.now < *at);
    settles.inspect(|at| decision.look_again(*at)).is_none()
}

/// Notes the template with which a pod runs on the right data.
fn confirm(view: &View<'_>, data: &mut KnownData, ordinal: u32) {
    if let Some(pod) = view.observed.pods.get(&ordinal).filter(|_| data.loss.is_none()) {
        data.revision.clone_from(&pod.revision);
    }
}

/// Sentences that say where the data may still be which this pod lacks. Without an ordinal, all pods of the StatefulSet lack it.
fn elsewhere(view: &View<'_>, ordinal: Option<u32>) -> Vec<String> {
    let (observed, revision) = (view.observed, &view.ledger.data.revision);
    let pod = ordinal.and_then(|ordinal| observed.pods.get(&ordinal));
    let is_changed = !revision.is_empty() && pod.is_some_and(|pod| pod.revision != *revision);
    let of_template = is_changed.then(|| {
        format!("The pod template has changed, so the old files may still be in the folder that revision {revision} has used.")
    });
    let is_empty = |report: &IdentityReport| matches!(&report.identity, Identity::Own(own) if !own.has_data);
    let others = observed
        .staying()
        .filter(|(other, _)| ordinal.is_some_and(|own| own != *other) && !observed.identities.get(other).is_some_and(is_empty));
    let replicas = others.filter(|(_, pod)| pod.role.as_deref().is_some_and(is_replica)).map(|(_, pod)| pod.name.clone());
    let sets = observed.group.others.iter().map(|other| format!("StatefulSet {}", other.name));
    let replicas: Vec<String> = replicas.chain(sets).take(3).collect();
    let of_replicas = (!replicas.is_empty())
        .then(|| format!("A replica may still have the data, unless it has copied the new primary: {}.", replicas.join(", ")));
    let can_dump = view.policy.is_some_and(|policy| policy.tasks.contains_key(guardian_policy::tasks::DUMP));
    let rescue = (can_dump && !replicas.is_empty()).then(|| {
        "A restore would replace that data too. To keep it, dump that replica with `guardian backup create --pod`, and restore that \
         backup with `--set-aside --accept-data-loss`.".to_owned()
    });
    of_template.into_iter().chain(of_replicas).chain(rescue).collect()
}

/// `None` while a pod has no role. A StatefulSet that has had a primary does not count, because its replicas only wait for the next one.
fn has_only_replicas(view: &View<'_>) -> Option<bool> {
    let role = |ordinal| view.observed.pods.get(&ordinal)?.role.as_deref();
    let roles = view.observed.set.ordinals.clone().map(role).collect::<Option<Vec<&str>>>().filter(|roles| !roles.is_empty())?;
    Some(view.ledger.holders.is_empty() && roles.iter().all(|role| is_replica(role)))
}

/// Whether its pods have data from a primary in another StatefulSet. The replicas of several pods may also just wait for a failover.
fn copies_another_set(view: &View<'_>) -> bool {
    let observed = view.observed;
    let has_data = |report: &IdentityReport| matches!(&report.identity, Identity::Own(own) if own.has_data);
    // A pod's label follows what it says only later.
    let claim = |ordinal| observed.roles.get(&ordinal)?.claim.as_ref();
    let are_replicas =
        observed.set.ordinals.clone().all(|ordinal| claim(ordinal).is_some_and(|(claim, _)| is_replica(&claim.role)));
    let has_no_primary = observed.set.ordinals.len() == 1 || view.ledger.holders.is_empty();
    are_replicas && has_no_primary && observed.identities.values().any(has_data)
}
