//! The policies of a namespace, and which are in force, as far as that can be seen from outside the webhook.

use std::collections::{BTreeMap, BTreeSet};

use guardian_admission::ClusterFacts;
use guardian_ledger::loading::REPLACE_VARIABLE;
use guardian_objects::{StatefulSet, names};
use guardian_policy::role::USUAL_PRIMARY;
use guardian_policy::tasks::LOAD;
use guardian_policy::{Approvals, Outdated, Policy, Remedies, Target};
use guardian_recognition::Database;
use k8s_openapi::api::core::v1::ConfigMap;

/// The policies of a namespace.
pub struct Policies {
    /// Policies in force and unapproved ones, according to the approvals. If those are unknown, all policies are assumed to be in force.
    pub facts: ClusterFacts,
    /// Errors of policies that cannot be parsed. Their last valid revision is in force, but only the webhook knows it.
    pub problems: Vec<String>,
}

/// Parses the policies in these ConfigMaps, given these approvals. Also returns the errors of those that cannot be parsed.
pub fn stored<'m>(
    namespace: &str,
    maps: impl IntoIterator<Item = &'m ConfigMap>,
    approvals: Approvals,
) -> (guardian_policy::Policies, Vec<String>) {
    let mut policies = guardian_policy::Policies::default();
    policies.approve(approvals);
    let mut problems = Vec::new();
    for map in maps {
        let name = map.metadata.name.clone().unwrap_or_default();
        if let Err(invalid) = policies.put(namespace, &name, map.data.as_ref().unwrap_or(&BTreeMap::new())) {
            problems.push(format!("policy {name} of {namespace}: {invalid}"));
        }
    }
    (policies, problems)
}

impl Policies {
    /// Parses these ConfigMaps. `classes` are the existing PriorityClasses, if known.
    pub fn of<'m>(
        namespace: &str,
        maps: impl IntoIterator<Item = &'m ConfigMap>,
        approvals: Option<&Approvals>,
        classes: Option<BTreeSet<String>>,
    ) -> Self {
        let (policies, problems) = stored(namespace, maps, approvals.cloned().unwrap_or_default());
        let (in_force, waiting) = match approvals {
            Some(_) => (policies.in_force(), policies.waiting()),
            // Without approvals, all policies count as unapproved here.
            None => (policies.waiting(), BTreeMap::new()),
        };
        let facts = ClusterFacts { policies: in_force, waiting, priority_classes: classes, ..ClusterFacts::default() };
        Self { facts, problems }
    }

    /// The policy with this name, if it is in force.
    pub(super) fn in_force(&self, namespace: &str, policy: &str) -> Option<&Policy> {
        self.facts.policies.get(namespace)?.get(policy).map(AsRef::as_ref)
    }

    /// Says that the policy in force runs a text of an earlier release, and what to do.
    pub(super) fn outdated(&self, namespace: &str, policy: &str) -> Option<Outdated> {
        self.facts.policies.get(namespace)?.get(policy)?.outdated()
    }

    /// What a person has to do for the database of the policy in force, if that leaves the cluster to the chart.
    pub(super) fn remedies(&self, namespace: &str, policy: &str) -> Option<&'static Remedies> {
        let engine = self.facts.policies.get(namespace)?.get(policy)?.engine().filter(|engine| engine.is_basic())?;
        Some(&Database::of_engine(engine.name)?.description.remedies)
    }

    /// A warning if several policies in force select this StatefulSet.
    pub fn shadowed(&self, namespace: &str, set: &StatefulSet) -> Option<String> {
        let policies = self.facts.policies.get(namespace)?.values().map(AsRef::as_ref);
        let (policy, others) = Policy::choose_for(policies, set)?;
        (!others.is_empty()).then(|| {
            format!(
                "policy {} applies to StatefulSet {} of {namespace}, because it names it or sorts first. These policies also select \
                 it, and have no effect: {}. Delete the outdated policies, or name one in the annotation {}",
                policy.name,
                set.name(),
                others.join(", "),
                names::POLICY
            )
        })
    }

    /// The pods that the policy in force updates first, and those that it updates last: the primary, if it names none. `None` if it does not update pods.
    pub(super) fn updated(&self, namespace: &str, policy: &str) -> Option<(Option<Target>, Vec<Target>)> {
        let update = self.facts.policies.get(namespace)?.get(policy)?.update.as_ref()?;
        let primary = || self.moved_role(namespace, policy).map_or_else(|| USUAL_PRIMARY.to_vec(), |role| vec![role]);
        let roles = || primary().into_iter().map(|role| Target::Role(role.to_owned())).collect();
        Some((update.first.clone(), update.last.clone().map_or_else(roles, |last| vec![last])))
    }

    /// Whether `guardian guard` can do the first restart with the policy in force.
    pub(super) fn suits_guard(&self, namespace: &str, policy: &str) -> bool {
        self.facts.policies.get(namespace).and_then(|all| all.get(policy)).is_some_and(|policy| !policy.prepares_data())
    }

    /// Whether the policy in force has its own `load`, which cannot replace data.
    pub(super) fn cannot_replace(&self, namespace: &str, policy: &str) -> bool {
        let policy =
            self.facts.policies.get(namespace).and_then(|all| all.get(policy)).filter(|policy| policy.engine().is_none());
        policy.and_then(|policy| policy.tasks.get(LOAD)).is_some_and(|load| !load.hook.mentions(&[REPLACE_VARIABLE]))
    }

    /// Whether the policy in force names the PriorityClass of the built-in policies.
    pub(super) fn has_default_priority(&self, namespace: &str, policy: &str) -> bool {
        let policy = self.facts.policies.get(namespace).and_then(|all| all.get(policy));
        policy.and_then(|policy| policy.protect.priority_class_name.as_deref()) == Some(names::PRIORITY_CLASS)
    }

    /// The role that the policy in force moves before an eviction, so that one pod always has it.
    pub(super) fn moved_role(&self, namespace: &str, policy: &str) -> Option<&str> {
        self.facts.policies.get(namespace)?.get(policy)?.hooks.switchover.as_ref()?.role()
    }
}
