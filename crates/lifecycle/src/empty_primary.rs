//! Keeps a primary that has lost its data from starting, because its replicas would copy the empty database, or be cut off from it.
//!
//! Only the pod can tell that its volume is empty, and only the controller that another member has the data. So the `init` of an empty pod
//! waits for the controller, and a pod with data starts without asking.

#[cfg(test)]
mod tests;

use guardian_ledger::{ReportedWait, State};
use guardian_policy::Policy;
use guardian_policy::reason::WaitReason;
use guardian_policy::tasks::DUMP;
use jiff::{SignedDuration, Timestamp};

use super::driver::view::{View, later};
use super::observed::Observed;
use super::upkeep::roles;

/// The check of a volume with data has ended after this time, so an `init` that still runs has found none.
pub(crate) const CHECKED_WITHIN: SignedDuration = SignedDuration::from_secs(20);

/// A former primary that must not start if it has no data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EmptyPrimary {
    /// What `status` says.
    pub held: ReportedWait,
    /// Whether its PVC is another one than the one with which it was the primary.
    has_new_volume: bool,
}

impl EmptyPrimary {
    /// Returns `None` if the pod of this ordinal may start empty.
    #[must_use]
    pub fn of(observed: &Observed, policy: Option<&Policy>, ledger: &State, ordinal: u32) -> Option<Self> {
        let view = View::timeless(observed, policy, ledger);
        let policy = policy.filter(|policy| !policy.cache && observed.set.hold.is_none())?;
        let (role, holder) = roles::holder(&view).filter(|(_, holder)| holder.ordinal == ordinal)?;
        let pod = observed.pods.get(&ordinal)?;
        let is_allowed = ledger.data.empty_start_allowed.is_some_and(|until| pod.created <= until);
        let has_other_primary = observed.staying().any(|(other, pod)| other != ordinal && pod.role.as_deref() == Some(role))
            || observed.group.others.iter().any(|other| other.rank.1);
        let is_sharded = ledger.inspection.server.as_ref().is_some_and(|server| server.has_several_primaries);
        if is_allowed || has_other_primary || is_sharded || !ledger.has_own_data() || ledger.open_exchange().is_some() {
            return None;
        }
        let in_group = || observed.group.others.iter().find_map(|other| Some((&other.name, other.replica_with_data.clone()?)));
        let (set, replica) = member_with_data(&view, Some(ordinal)).map(|pod| (&observed.set.name, pod)).or_else(in_group)?;
        let namespace = &observed.namespace;
        let target = format!("-n {namespace} {}", observed.set.name);
        // With `OrderedReady`, Kubernetes creates no later pod while this one waits.
        let is_down = *set == observed.set.name && !observed.pods.values().any(|pod| pod.name == replica && pod.is_up());
        let remedy = if is_down {
            format!(
                "That pod does not run, so copy the files from its PVC to that of {} while no server runs, and delete pod {0}. To give up \
                 the data instead, run `guardian data accept {target}`",
                pod.name
            )
        } else if policy.tasks.contains_key(DUMP) {
            let of = if *set == observed.set.name { String::new() } else { format!(" --of {namespace}/{set}") };
            format!(
                "To keep that data, run `guardian backup create -n {namespace} {set} --pod {replica}`, and then `guardian restore dump \
                 {target}{of} --backup ID --set-aside --accept-data-loss`. Both need a restic repository, which may be a local folder. To give up the \
                 data, run `guardian data accept {target}`"
            )
        } else {
            format!("Save that data first. `guardian data accept {target}` then lets the pod start empty")
        };
        let why = format!(
            "pod {} was the primary and has no data, so it does not start while {replica} has the data. {remedy}",
            pod.name
        );
        let held = ReportedWait { scenario: "init", reason: WaitReason::EmptyPrimary, why };
        Some(Self { held, has_new_volume: !roles::holder_has_volume(observed, holder) })
    }

    /// The time from which it is certain that the pod waits, if its `init` began at this time and still runs.
    #[must_use]
    pub fn is_certain_from(&self, init_began: Timestamp) -> Timestamp {
        if self.has_new_volume { Timestamp::UNIX_EPOCH } else { later(init_began, CHECKED_WITHIN) }
    }
}

/// The name of a pod that still has the volume on which it was a member, and was not empty when it answered last. Ready pods come first.
pub(super) fn member_with_data(view: &View<'_>, except: Option<u32>) -> Option<String> {
    let observed = view.observed;
    let has_data = |ordinal: &u32| {
        let start = view.ledger.answered.get(ordinal).filter(|start| !start.lacks_join());
        let volume = observed.volumes.get(ordinal);
        let has_same_volume = start.zip(volume).is_some_and(|(start, volume)| start.volume.as_ref() == Some(&volume.uid));
        has_same_volume && view.ledger.data.members.get(ordinal).is_none_or(|member| member.filled.is_some())
    };
    let members = observed.set.ordinals.clone().filter(|ordinal| Some(*ordinal) != except).filter(has_data);
    let is_down = |ordinal: &u32| !observed.pods.get(ordinal).is_some_and(|pod| pod.ready);
    members.min_by_key(is_down).map(|ordinal| observed.pod_name(ordinal))
}
