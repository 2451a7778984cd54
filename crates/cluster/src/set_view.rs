//! A single StatefulSet as the controller would see it, for the command line: `guardian run` claims its run on the same view and sends the
//! same request.

use guardian_lifecycle::Observed;
use guardian_objects as objects;
use guardian_policy::Policies;
use serde::Deserialize as _;

use super::guard::Guard;
use super::observed::{Claim, Pod, StatefulSet};
use crate::marks;

/// A StatefulSet and its guarded pods.
pub struct SetView {
    set: StatefulSet,
    observed: Observed,
}

impl SetView {
    /// From the StatefulSet, and the guarded pods and the PVCs of its namespace, as the API server returned them. `hold` is the namespace's annotation.
    ///
    /// # Errors
    /// If one of them does not have the expected format.
    pub fn of(
        namespace: &str,
        hold: Option<&str>,
        set: &objects::StatefulSet,
        pods: Vec<objects::Pod>,
        claims: Vec<objects::Claim>,
    ) -> Result<Self, serde_json::Error> {
        let set = StatefulSet::deserialize(set.as_json())?;
        let mut pods: Vec<Pod> = pods.into_iter().map(|pod| Pod::deserialize(pod.into_json())).collect::<Result<_, _>>()?;
        pods.iter_mut().for_each(Pod::slim);
        let of_set = set.observed(hold);
        let by_ordinal = |pod: &Pod| -> Option<(u32, guardian_lifecycle::Pod)> {
            let pod = pod.observed(&of_set.uid)?;
            let ordinal = pod.name.strip_prefix(&of_set.name)?.strip_prefix('-')?.parse().ok()?;
            of_set.ordinals.contains(&ordinal).then_some((ordinal, pod))
        };
        let pods = pods.iter().filter_map(by_ordinal).collect();
        let mut claims: Vec<Claim> =
            claims.into_iter().map(|claim| Claim::deserialize(claim.into_json())).collect::<Result<_, _>>()?;
        claims.iter_mut().for_each(|claim| marks::settle(&mut claim.metadata));
        let find = |name: &str| claims.iter().find(|claim| claim.metadata.name.as_deref() == Some(name));
        let (volumes, disks) = (set.volumes(find), set.disks(find));
        let observed = Observed { namespace: namespace.to_owned(), set: of_set, pods, volumes, disks, ..Observed::default() };
        Ok(Self { set, observed })
    }

    /// As the core sees it, without its runs and evictions.
    pub const fn observed(&self) -> &Observed {
        &self.observed
    }

    /// The policy that applies to it.
    pub fn guard(&self, policies: &Policies) -> Guard {
        Guard::of(&self.set, policies)
    }
}
