//! One StatefulSet of the database, and what is found out about it.

use std::collections::BTreeMap;

use guardian_admission::{guard_status, in_place};
use guardian_lifecycle::request::restart_order::{self, Rank, ReportedRole};
use guardian_objects::names;
use guardian_policy::Policy;
use guardian_policy::finding::Severity;
use guardian_recognition::rules::Finding;
use jiff::SignedDuration;

use crate::ops::check;
use crate::plumbing::emptied::Outlook;
use crate::plumbing::failure::Failure;
use crate::plumbing::set::Set;

/// One StatefulSet of the database.
pub(crate) struct Member {
    pub(crate) set: Set,
    pub(crate) policy: Policy,
    /// The manifest of the policy, unless the cluster has it already.
    pub(crate) manifest: Option<String>,
    /// What the policy's commands have found in its pods.
    pub(crate) checks: Vec<Finding>,
    /// The pods that still have to restart, once it is checked.
    pub(crate) left: Vec<String>,
    /// What their restart does to the data.
    pub(crate) outlook: Outlook,
    /// The messages of the failed checks that say only that a restart loses data. `outlook` decides about those.
    explained: Vec<String>,
    /// The roles that its pods had during the last checks.
    roles: Vec<ReportedRole>,
    /// How long each primary that has to restart took for its last start, as far as that is known.
    pub(crate) last_starts: BTreeMap<String, SignedDuration>,
    /// Whether a quota leaves no room for the pod that tries the guardian's image.
    pub(crate) lacks_quota_for_trial: bool,
}

impl Member {
    pub(super) fn new(set: Set, policy: Policy, manifest: Option<String>) -> Self {
        Self {
            set,
            policy,
            manifest,
            checks: Vec::new(),
            left: Vec::new(),
            outlook: Outlook::default(),
            explained: Vec::new(),
            roles: Vec::new(),
            last_starts: BTreeMap::new(),
            lacks_quota_for_trial: false,
        }
    }

    /// Runs the policy's commands in its pods.
    pub(super) async fn run_checks(&mut self) -> Result<(), Failure> {
        let examination = check::examine(&self.set, &self.policy).await?;
        self.checks = examination.checks;
        self.roles = examination.roles;
        Ok(())
    }

    /// Takes note of what a restart does to the data, and of the failed checks that say no more than that.
    pub(super) fn set_outlook(&mut self, outlook: Outlook) {
        if outlook.explains_errors {
            let of_preflight = self.failures().filter(|check| check.rule.name == "preflight");
            self.explained = of_preflight.map(|check| check.message.clone()).collect();
        }
        self.outlook = outlook;
    }

    /// The checks that have failed, apart from those that say only that a restart loses data.
    pub(crate) fn failures(&self) -> impl Iterator<Item = &Finding> {
        self.checks.iter().filter(|check| check.severity == Severity::Error && !self.explained.contains(&check.message))
    }

    /// Why its running pods cannot be guarded without a restart, as a clause.
    pub(crate) fn obstacle_in_place(&self) -> Option<String> {
        in_place::obstacle(&self.set.object, &self.policy)
    }

    /// Whether its pods are neither guarded in place, nor made from a template with the guardian's part.
    pub(crate) fn is_unguarded(&self) -> bool {
        let is_excluded = self.set.object.annotation(names::UNGUARDED).is_some();
        is_excluded || !guard_status::is_guarded(&self.set.object)
    }

    /// Whether the controller can pace the restart that adds the guardian's part.
    pub(super) fn is_updated_by_controller(&self) -> bool {
        let is_guarded_update = self.policy.update.as_ref().is_some_and(|update| !update.recreate);
        is_guarded_update && self.set.object.strategy_type() != "Recreate" && self.obstacle_in_place().is_none()
    }

    pub(super) fn has_reported_role(&self, pod: &str) -> bool {
        self.roles.iter().any(|reported| reported.pod == pod)
    }

    /// Whether several pods restart, and no hook says when each has caught up.
    pub(crate) fn relies_on_readiness(&self) -> bool {
        self.left.len() > 1 && !self.policy.has_hook_for_first_start()
    }

    /// The pods that have said that they are primaries.
    pub(super) fn primaries(&self) -> Vec<&str> {
        restart_order::primaries(&self.policy, &self.roles)
    }

    /// Whether this pod has reported a role, and is no primary.
    pub(super) fn is_replica(&self, pod: &str) -> bool {
        self.roles.iter().any(|reported| reported.pod == pod && !self.policy.is_primary(&reported.role))
    }

    /// The primaries that still have to restart.
    pub(crate) fn primaries_left(&self) -> impl Iterator<Item = &str> {
        self.primaries().into_iter().filter(|primary| self.left.iter().any(|pod| pod == primary))
    }

    pub(super) fn restart_rank(&self) -> Rank {
        restart_order::rank(&self.policy, &self.roles)
    }
}
