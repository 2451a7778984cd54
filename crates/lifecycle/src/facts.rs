//! What a command in a pod cannot find out there: whose data the pod has, and whether there is a cluster. An `init` that sees an empty directory would
//! otherwise have to guess whether it is the first of a new cluster, or the member of an old one that has lost its volume.

use guardian_ledger::{Adopted, Start, State};
use guardian_policy::Policy;
use jiff::SignedDuration;

use super::driver::data_origin::{self, DataOrigin};
use super::driver::view::View;
use super::observed::{Observed, Pod, Volume};
use super::scenarios::{bootstrap, start};
use crate::cause::Cause;

/// How much older than a pod the volume of another ordinal may be if both are of a new cluster, whose pods are created together.
const CREATED_TOGETHER: SignedDuration = SignedDuration::from_secs(60);

/// Whose data a pod has: `GUARDIAN_DATA`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Data {
    /// It has none yet: the volume is new, or holds a part of a copy.
    New,
    /// A member's.
    Member,
    /// That of a member that has left the cluster.
    Left,
    /// A copy of data that may be in use elsewhere: the volume was restored from a snapshot, or cloned.
    Copy,
    /// This is unknown.
    Unknown,
}

/// Whether there is a cluster that has data: `GUARDIAN_CLUSTER`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cluster {
    /// No member has data.
    New,
    /// At least one member has.
    Exists,
    /// This is unknown.
    Unknown,
}

impl Data {
    /// As commands see it.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Member => "member",
            Self::Left => "left",
            Self::Copy => "copy",
            Self::Unknown => "unknown",
        }
    }
}

impl Cluster {
    /// As commands see it.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Exists => "exists",
            Self::Unknown => "unknown",
        }
    }
}

/// Whose data the pod of an ordinal has, and whether there is a cluster. `None` if the pod or its PVC has not been observed yet.
#[must_use]
pub fn facts(observed: &Observed, policy: Option<&Policy>, ledger: &State, ordinal: u32) -> Option<(Data, Cluster)> {
    let view = View::timeless(observed, policy, ledger);
    let pod = observed.pods.get(&ordinal)?;
    Some((data(&view, ordinal, pod)?, cluster(&view, pod)))
}

/// Whether the pod of an ordinal is there, and has no data yet. Of a member, this means that its data is lost.
#[must_use]
pub fn is_new(observed: &Observed, policy: Option<&Policy>, ledger: &State, ordinal: u32) -> bool {
    let view = View::timeless(observed, policy, ledger);
    observed.pods.get(&ordinal).and_then(|pod| data(&view, ordinal, pod)) == Some(Data::New)
}

fn data(view: &View<'_>, ordinal: u32, pod: &Pod) -> Option<Data> {
    let there = view.observed.volumes.get(&ordinal);
    let volume = there.map(|volume| volume.uid.as_str());
    Some(match origin(view, ordinal, pod) {
        DataOrigin::Unseen => return None,
        _ if volume.is_some() && view.ledger.has_left(ordinal, volume) => Data::Left,
        // The pod is new, and what it has instead of a PVC may be so too.
        DataOrigin::GoesOn if !view.observed.set.has_volumes => Data::Unknown,
        DataOrigin::GoesOn => Data::Member,
        DataOrigin::New | DataOrigin::Joining => Data::New,
        DataOrigin::Unknown(_) if there.is_some_and(|volume| volume.is_copy) => Data::Copy,
        DataOrigin::Unknown(_) => Data::Unknown,
    })
}

/// Why a pod starts whose containers are still waiting for its `init`.
#[must_use]
pub fn start_reason(observed: &Observed, policy: Option<&Policy>, ledger: &State, ordinal: u32) -> Option<Cause> {
    let view = View::timeless(observed, policy, ledger);
    let pod = observed.pods.get(&ordinal)?;
    start::cause(&view, ordinal, pod, Some(&data_origin::of(&view, ordinal, pod)))
}

/// What a person has to answer if it is unknown whose data the pod of an ordinal has.
#[must_use]
pub fn question(observed: &Observed, policy: Option<&Policy>, ledger: &State, ordinal: u32) -> Option<String> {
    let view = View::timeless(observed, policy, ledger);
    match origin(&view, ordinal, observed.pods.get(&ordinal)?) {
        DataOrigin::Unknown(why) => Some(bootstrap::adopt(&view, &why)),
        _ => None,
    }
}

/// Like [`data_origin::of_data`], also for starts that are not answered, because the StatefulSet is on hold or has no policy: where no pod has to join, the
/// first start makes it a member.
fn origin(view: &View<'_>, ordinal: u32, pod: &Pod) -> DataOrigin {
    let has_run = || pod.containers.values().any(|container| !container.id.is_empty());
    match data_origin::of_data(view, ordinal, pod) {
        DataOrigin::New if !data_origin::matters(view) && has_run() => DataOrigin::GoesOn,
        origin => origin,
    }
}

fn cluster(view: &View<'_>, asking: &Pod) -> Cluster {
    let (Observed { set, pods, volumes, .. }, ledger) = (view.observed, view.ledger);
    if !set.has_volumes {
        let has_data = |(ordinal, pod): (&u32, &Pod)| {
            let answered = ledger.answered.get(ordinal);
            answered.is_some_and(|start| start.pod_uid == pod.uid && !start.lacks_join())
        };
        return match ledger.bootstrapped {
            _ if pods.iter().filter(|(_, pod)| pod.uid != asking.uid).any(has_data) => Cluster::Exists,
            true => Cluster::Unknown,
            false => Cluster::New,
        };
    }
    let of_volume = |(ordinal, volume): (&u32, &Volume)| match pods.get(ordinal).map(|pod| origin(view, *ordinal, pod)) {
        _ if ledger.has_left(*ordinal, Some(&volume.uid)) => Cluster::New,
        Some(DataOrigin::GoesOn) => Cluster::Exists,
        Some(DataOrigin::Unknown(_)) => Cluster::Unknown,
        Some(DataOrigin::New | DataOrigin::Joining | DataOrigin::Unseen) => Cluster::New,
        None if is_member(ledger, *ordinal, volume) => Cluster::Exists,
        None if volume.was_seen_empty => Cluster::New,
        None if volume.is_copy || volume.is_reused || asking.created.duration_since(volume.created) > CREATED_TOGETHER => {
            Cluster::Unknown
        }
        None => Cluster::New,
    };
    // The volumes of a larger StatefulSet are not observed.
    let is_member =
        |(ordinal, start): (&u32, &Start)| start.volume.is_some() && !ledger.has_left(*ordinal, start.volume.as_deref());
    let is_beyond = ledger.answered.iter().any(|entry| !set.ordinals.contains(entry.0) && is_member(entry));
    let all: Vec<Cluster> = volumes.iter().map(of_volume).chain(is_beyond.then_some(Cluster::Unknown)).collect();
    let first = [Cluster::Exists, Cluster::Unknown].into_iter().find(|found| all.contains(found));
    first.unwrap_or(Cluster::New)
}

/// Whether the volume of an ordinal without a pod belongs to a member.
fn is_member(ledger: &State, ordinal: u32, volume: &Volume) -> bool {
    let answered = ledger.answered.get(&ordinal).filter(|start| start.volume.as_ref() == Some(&volume.uid));
    let is_adopted = ledger.volumes.get(&volume.uid) == Some(&Adopted::Member);
    volume.is_member || is_adopted || answered.is_some_and(|start| !start.lacks_join())
}

#[cfg(test)]
mod tests;
