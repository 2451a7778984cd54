//! Removes reserves, because nothing would end the read-only mode of a database without the controller.

use guardian_ledger::{Capacity, ReserveState};
use guardian_objects::{Object, StatefulSet, names};
use guardian_policy::{Policy, Poll};
use guardian_restart::leaving;

use crate::ops::check;
use crate::ops::new::stored;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::script::Script;
use crate::plumbing::set::Set;

/// A StatefulSet whose pods may have a reserve.
pub(crate) struct Reserve {
    set: Set,
    policy: Policy,
    removal: Poll,
}

/// The StatefulSets of a namespace whose ledger knows of a reserve, also if their template or their policy is gone. A user who may not
/// read them can still disable the namespace.
pub(crate) async fn find(cluster: &Cluster, namespace: &str) -> Vec<Reserve> {
    let mut holders = Vec::new();
    for object in cluster.sets(namespace).await.unwrap_or_default() {
        let set = Set { cluster: cluster.clone(), namespace: namespace.to_owned(), object, is_dry_run: false };
        if set.ledger().await.is_ok_and(|ledger| ledger.state.capacity.has_reserve()) {
            holders.push(set);
        }
    }
    if holders.is_empty() {
        return Vec::new();
    }
    let policies = check::approved_policies(cluster, namespace).await.unwrap_or_default();
    let objects = stored::objects(cluster, namespace).await.unwrap_or_default();
    let of_holder = |set: &Set| {
        let reserve = policy_or_basic(&set.object, &policies, &objects).and_then(|policy| Reserve::of(set, policy));
        if reserve.is_none() {
            warn(set.name(), &"no policy has a command `reserve` for it".into());
        }
        reserve
    };
    holders.iter().filter_map(of_holder).collect()
}

/// The policy that selects a StatefulSet, even an excluded one. If that is deleted, the commands of its database's basic policy serve.
pub(in crate::ops) fn policy_or_basic(set: &StatefulSet, approved: &[Policy], objects: &[Object]) -> Option<Policy> {
    let own = Policy::choose_for(approved, &leaving::without_exclusion(set)).map(|(policy, _)| policy.clone());
    own.or_else(|| crate::plumbing::emptied::basic_policy(set, &Vec::from_iter(objects)))
}

impl Reserve {
    /// `None` if the policy knows no reserve.
    pub(in crate::ops) fn of(set: &Set, policy: Policy) -> Option<Self> {
        Some(Self { set: set.clone(), removal: policy.reserve_removal()?, policy })
    }

    /// Fails if a volume is full, where only the read-only mode keeps the server running. A dry run relies on the last measurement.
    pub(crate) async fn require_room(&self, is_dry_run: bool) -> Result<(), Failure> {
        let Ok(ledger) = self.set.ledger().await else { return Ok(()) };
        let is_released = |reserve: &guardian_ledger::Reserve| reserve.state == ReserveState::Released;
        let mut measurement = self.removal.clone();
        measurement.env.remove(names::REMOVE_RESERVE_VARIABLE);
        for (ordinal, _) in ledger.state.capacity.pods.iter().filter(|(_, used)| used.reserve.as_ref().is_some_and(is_released)) {
            let pod = names::pod(self.set.name(), ordinal);
            if is_dry_run || self.run(&measurement, &pod).await.as_ref().map_or(true, is_released) {
                return Err(format!(
                    "the volume of {pod} is full, and without its read-only mode the server would crash. Nothing was changed. First make \
                     room as `guardian status -n {} {}` says. To go on without that, add --accept-outage",
                    self.set.namespace,
                    self.set.name()
                )
                .into());
            }
        }
        Ok(())
    }

    /// Removes the reserve of each pod, and returns whether all are gone. The controller must have stopped, or it would create them again.
    pub(crate) async fn remove(&self) -> bool {
        if self.set.object.replicas() == 0 {
            warn(self.set.name(), &"it has no pod".into());
            return false;
        }
        let mut are_all_gone = true;
        for pod in self.set.pod_names() {
            match self.run(&self.removal, &pod).await {
                Ok(_) => say!("{pod} has no reserve and no read-only mode of the guardian any more."),
                Err(error) => {
                    warn(&pod, &error);
                    are_all_gone = false;
                }
            }
        }
        if are_all_gone && self.set.ledger().await.is_ok_and(|ledger| ledger.state.capacity.has_reserve()) {
            // If this fails, `status` only goes on naming the reserve.
            drop(self.set.note(|ledger| ledger.state.capacity = Capacity::default()).await);
        }
        are_all_gone
    }

    /// Like [`Self::remove`], but silently. It ends a read-only mode before a restart, after which the removal is repeated.
    pub(in crate::ops) async fn try_to_remove(&self) {
        for pod in self.set.pod_names() {
            drop(self.run(&self.removal, &pod).await);
        }
    }

    async fn run(&self, command: &Poll, pod: &str) -> Result<guardian_ledger::Reserve, Failure> {
        let output =
            self.set.run(&Script::poll(&self.policy, "reserve", command), pod).await.map_err(|error| error.to_string())?;
        guardian_ledger::Reserve::parse(&output, "").ok_or_else(|| "the command `reserve` has printed no result".into())
    }
}

fn warn(name: &str, error: &Failure) {
    say!(
        "Warning: the reserve of {name} and its read-only mode are not removed: {error}. docs/running-out.md shows how to do that by hand"
    );
}
