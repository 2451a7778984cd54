//! The policies of a namespace, and which are in force, as far as that can be seen from outside the webhook.

use std::collections::{BTreeMap, BTreeSet};

use crate::admission::ClusterFacts;
use crate::backup::LOAD;
use crate::backup::loading::REPLACE_VARIABLE;
use crate::names;
use crate::policy::{self, Approvals, Origin, Policy, Target};
use crate::role::USUAL_PRIMARY;
use guardian_objects::StatefulSet;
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
) -> (policy::Policies, Vec<String>) {
    let mut policies = policy::Policies::default();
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

    /// What newer versions of their engines correct in the policies in force, and how the present versions can do harm.
    pub fn corrections(&self, namespace: &str) -> Vec<String> {
        let policies = self.facts.policies.get(namespace).into_iter().flat_map(BTreeMap::values);
        let of_policy = |policy: &Policy| {
            let name = format!("policy {} of {namespace}", policy.name);
            let lacks = policy.origin.iter().flat_map(Origin::corrections).map(|what| format!("{name} {what}"));
            lacks.chain(policy.harm().map(|harm| format!("{name}: {harm}"))).collect::<Vec<_>>()
        };
        policies.map(AsRef::as_ref).flat_map(of_policy).collect()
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

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn a_policy_of_an_earlier_version_is_told_what_it_lacks() {
        let text = format!("apiVersion: {}\nkind: {}\nfrom: etcd@1", policy::API_VERSION, policy::KIND);
        let mut parsed = policy::parse("db", &BTreeMap::from([("policy.yaml".to_owned(), text)])).unwrap();
        let told = |policy: &Policy| {
            let mut policies = Policies::of("shop", [], None, None);
            policies.facts.policies.insert("shop".into(), BTreeMap::from([("db".into(), Arc::new(policy.clone()))]));
            policies.corrections("shop")
        };
        let newest = policy::Engine::find("etcd").unwrap().card.versions.len();
        parsed.origin.as_mut().unwrap().version = newest;
        assert_eq!(told(&parsed), [""; 0]);
        parsed.origin.as_mut().unwrap().version = newest - 1;
        assert!(told(&parsed).concat().starts_with(&format!("policy db of shop lacks what etcd@{newest} corrects: ")));
    }
}
