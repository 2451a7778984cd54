//! The order in which `guardian guard` restarts the StatefulSets of one database.

use guardian_policy::Policy;

/// What the policy's command `role` has printed in a pod. A pod that is not guarded yet has no label with its role.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReportedRole {
    /// The name of the pod.
    pub pod: String,
    /// Its role, such as `replica`.
    pub role: String,
}

/// The pods that have said that they are primaries. As in the output of `guardian check`, pods with the same role stand together.
#[must_use]
pub fn primaries<'r>(policy: &Policy, roles: &'r [ReportedRole]) -> Vec<&'r str> {
    let mut primaries: Vec<&ReportedRole> = roles.iter().filter(|reported| policy.is_primary(&reported.role)).collect();
    primaries.sort_by_key(|primary| roles.iter().position(|first| first.role == primary.role));
    primaries.into_iter().map(|primary| primary.pod.as_str()).collect()
}

/// The StatefulSet with the lowest rank restarts first. The fields are compared from the top.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rank {
    order_in_group: Option<u32>,
    has_primary: bool,
}

/// The order that the policies give to their group decides. Among equals, the StatefulSet with a primary restarts last.
#[must_use]
pub fn rank(policy: &Policy, roles: &[ReportedRole]) -> Rank {
    Rank { order_in_group: policy.group.as_ref().map(|group| group.order), has_primary: !primaries(policy, roles).is_empty() }
}

#[cfg(test)]
mod tests {
    use guardian_objects::{entries, names};
    use guardian_policy::Group;

    use super::*;

    fn policy_with(order: Option<u32>) -> Policy {
        let text = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nselector: {}\n";
        let mut policy = guardian_policy::parse("db", &entries([(names::POLICY_KEY, text)])).unwrap();
        policy.group = order.map(|order| Group { name: "db".to_owned(), order });
        policy
    }

    fn reported(pod: &str, role: &str) -> ReportedRole {
        ReportedRole { pod: pod.to_owned(), role: role.to_owned() }
    }

    #[test]
    fn the_primary_restarts_last_unless_the_group_has_another_order() {
        let in_order = [(None, "replica"), (None, "primary"), (Some(1), "replica"), (Some(1), "primary"), (Some(2), "replica")];
        let ranks = in_order.map(|(order, role)| rank(&policy_with(order), &[reported("db-0", role)]));
        assert!(ranks.is_sorted_by(|earlier, later| earlier < later), "{ranks:?}");
    }

    #[test]
    fn several_primaries_keep_the_order_of_their_ordinals() {
        let roles = [reported("db-2", "primary"), reported("db-3", "replica"), reported("db-10", "primary")];
        assert_eq!(primaries(&policy_with(None), &roles), ["db-2", "db-10"]);
    }
}
