//! Which policy applies to a StatefulSet.

use std::sync::Arc;

use guardian_objects::names;
use guardian_policy::{Policies, Policy, Revisions, opt_out, reason};
use kube::ResourceExt as _;

use super::observed::StatefulSet;

/// The result of looking for a StatefulSet's policy.
pub enum Guard {
    /// The policy in force; and if there is a later edit that is not in force, the reason.
    Policy(Arc<Policy>, Option<(reason::WaitReason, String)>),
    /// Nothing is guarded.
    NoPolicy,
    /// Nothing is done, because a policy that may apply is not approved or cannot be read: which, and what to do about it.
    Held(reason::WaitReason, String),
}

impl Guard {
    /// The policy in force.
    pub fn policy(&self) -> Option<&Policy> {
        match self {
            Self::Policy(policy, _) => Some(policy),
            _ => None,
        }
    }

    /// Finds the policy of `set` among all policies.
    pub fn of(set: &StatefulSet, policies: &Policies) -> Self {
        if opt_out::is_out(set.annotations()) {
            return Self::NoPolicy;
        }
        let namespace = set.metadata.namespace.as_deref().unwrap_or_default();
        let choose = |revision: for<'r> fn(&'r Revisions) -> Option<&'r Arc<Policy>>| {
            let candidates = policies.of(namespace).filter_map(|(_, revisions)| revision(revisions)).map(Arc::as_ref);
            let (chosen, _) = Policy::choose(candidates, &set.name_any(), set.labels(), set.annotations())?;
            policies.of(namespace).find(|(name, _)| *name == chosen.name).map(|(_, revisions)| revisions)
        };
        let approve = |name: &str| format!("run `guardian policy approve -n {namespace} {name}`");
        if let Some(revisions) = choose(|revisions| revisions.in_force.as_ref())
            && let Some(policy) = &revisions.in_force
        {
            let (name, revision) = (&policy.name, &policy.revision);
            let edited = match &revisions.stored {
                Err(error) => Some((reason::WaitReason::PolicyInvalid, "cannot be read", error.clone())),
                Ok(_) => revisions.waiting().map(|_| (reason::WaitReason::PolicyNotApproved, "is not approved", approve(name))),
            };
            let edited = edited.map(|(reason, is, then)| {
                (reason, format!("the last edit of policy {name} {is}, so revision {revision} stays active: {then}"))
            });
            return Self::Policy(Arc::clone(policy), edited);
        }
        if let Some(policy) = choose(Revisions::waiting).and_then(Revisions::waiting) {
            let why = format!("policy {} is not approved: {}", policy.name, approve(&policy.name));
            return Self::Held(reason::WaitReason::PolicyNotApproved, why);
        }
        let named = set.annotations().get(names::POLICY);
        let mut bad = policies.of(namespace).filter_map(|(name, revisions)| Some((name, revisions.stored.as_ref().err()?)));
        let bad = bad.find(|(name, _)| named.is_none_or(|named| named == *name));
        bad.map_or(Self::NoPolicy, |(name, error)| {
            Self::Held(reason::WaitReason::PolicyInvalid, format!("policy {name} cannot be read: {error}"))
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use guardian_objects::names::POLICY_KEY;
    use guardian_policy::{Approvals, digest};
    use serde_json::json;

    use super::*;

    /// A policy for the StatefulSets of an application. `word` makes the revisions differ.
    fn data(app: &str, word: &str) -> BTreeMap<String, String> {
        let head = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n";
        let text =
            if app.is_empty() { "nonsense: [".to_owned() } else { format!("{head}selector: {{matchLabels: {{app: {app}}}}}\n") };
        BTreeMap::from([(POLICY_KEY.to_owned(), text), ("word".to_owned(), word.to_owned())])
    }

    /// A policy that is stored: its name, application and word.
    type Written<'t> = (&'t str, &'t str, &'t str);

    /// Stores the policies one after the other. Those with the word `ok` are approved.
    fn guard(written: &[Written<'_>], named: Option<&str>) -> String {
        guard_with(written, named.map(|name| (names::POLICY, name)))
    }

    fn guard_with(written: &[Written<'_>], annotation: Option<(&str, &str)>) -> String {
        let mut policies = Policies::default();
        let approved = written.iter().filter(|(_, _, word)| *word == "ok");
        let keys = approved.map(|(_, app, word)| (format!("shop.{}", digest(&data(app, word))), String::new()));
        policies.approve(Approvals::read(&keys.collect()));
        for (name, app, word) in written {
            let _ = policies.put("shop", name, &data(app, word));
        }
        let annotations: BTreeMap<&str, &str> = annotation.into_iter().collect();
        let metadata = json!({"name": "redis", "namespace": "shop", "labels": {"app": "redis"}, "annotations": annotations});
        match Guard::of(&serde_json::from_value(json!({"metadata": metadata})).unwrap(), &policies) {
            Guard::Policy(policy, edited) => {
                format!("{}{}", policy.name, edited.map_or(String::new(), |(reason, why)| format!(", {reason}: {why}")))
            }
            Guard::NoPolicy => "none".into(),
            Guard::Held(_, why) => why,
        }
    }

    #[test]
    fn the_approved_policy_guards_and_whatever_else_may_be_meant_is_named() {
        let named = Some("b");
        let waits = "policy b is not approved: run `guardian policy approve -n shop b`";
        let cases: [(&[Written<'_>], Option<&str>, &str); 11] = [
            (&[], None, "none"),
            (&[("a", "other", "ok"), ("b", "other", "new")], None, "none"),
            (&[("a", "redis", "ok")], None, "a"),
            (&[("b", "redis", "new")], None, waits),
            (&[("a", "redis", "ok"), ("b", "redis", "new")], None, "a"),
            (&[("a", "redis", "new"), ("b", "redis", "ok")], None, "b"),
            (&[("a", "redis", "ok"), ("b", "other", "new")], named, waits),
            (&[("a", "redis", "ok"), ("b", "other", "ok")], named, "b"),
            (&[("a", "", "ok")], None, "policy a cannot be read: "),
            (&[("a", "", "ok")], named, "none"),
            // An edit that would select the StatefulSet, unlike the revision in force.
            (&[("b", "other", "ok"), ("b", "redis", "new")], None, waits),
        ];
        for (written, named, expected) in cases {
            let is = guard(written, named);
            assert!(is == expected || (expected.ends_with(": ") && is.starts_with(expected)), "{written:?}: {is}");
        }
    }

    #[test]
    fn an_excluded_stateful_set_has_no_policy_whatever_is_written() {
        for written in [("a", "redis", "ok"), ("a", "redis", "new"), ("a", "", "ok")] {
            assert_eq!(guard_with(&[written], Some((names::INJECT, "false"))), "none", "{written:?}");
            assert_ne!(guard_with(&[written], Some((names::INJECT, "true"))), "none", "{written:?}");
        }
    }

    #[test]
    fn an_edit_that_is_not_approved_or_cannot_be_read_is_told_beside_the_revision_that_stays_in_force() {
        for (app, word, expected) in [
            ("redis", "new", "b, PolicyNotApproved: the last edit of policy b is not approved, so revision "),
            ("", "ok", "b, PolicyInvalid: the last edit of policy b cannot be read, so revision "),
            ("", "new", "b, PolicyInvalid: the last edit of policy b cannot be read, so revision "),
        ] {
            let edited = guard(&[("b", "redis", "ok"), ("b", app, word)], None);
            assert!(edited.starts_with(expected) && edited.contains(" stays active: "), "{edited}");
        }
    }
}
