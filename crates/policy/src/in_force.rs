//! Which revision of each policy is in force: the last one that is valid and approved.
//!
//! An edit that is invalid or not approved does not change what is in force. A revision stays in force until it loses its approval or
//! the policy is deleted.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::approval::Approvals;
use super::checksum;
use super::limits::MAX_WAITING_BYTES;
use super::problem::{Invalid, PolicyError, Problem};
use super::{Policy, parse};

/// Policies by namespace, then by name.
pub type ByNamespace = BTreeMap<String, BTreeMap<String, Arc<Policy>>>;

/// All stored policies, and the approvals.
#[derive(Clone, Debug, Default)]
pub struct Policies {
    stored: BTreeMap<String, BTreeMap<String, Revisions>>,
    /// `None` until they are known. Until then, everything is kept.
    approvals: Option<Approvals>,
}

/// The revisions of one policy.
#[derive(Clone, Debug)]
pub struct Revisions {
    /// The stored revision, or why it is invalid.
    pub stored: Result<Arc<Policy>, String>,
    /// The revision in force.
    pub in_force: Option<Arc<Policy>>,
    /// The checksum of the stored ConfigMap. Its digest is not enough: a numbered policy shares that with a copy of its text.
    checksum: String,
}

impl Revisions {
    /// The stored revision, if it is valid but not in force because it is not approved.
    #[must_use]
    pub fn waiting(&self) -> Option<&Arc<Policy>> {
        self.stored.as_ref().ok().filter(|stored| self.in_force.as_ref().is_none_or(|known| known.digest != stored.digest))
    }

    fn settle(&mut self, namespace: &str, approvals: Option<&Approvals>) {
        let is_approved = |policy: &&Arc<Policy>| approvals.is_some_and(|known| known.contains(namespace, &policy.digest));
        let stored = self.stored.as_ref().ok().filter(is_approved);
        self.in_force = stored.or(self.in_force.as_ref().filter(is_approved)).cloned();
    }
}

impl Policies {
    /// Stores the data of a policy ConfigMap. What is known already is not parsed again, because the webhook reads all policies of a namespace while an
    /// API server waits.
    ///
    /// # Errors
    /// If it is invalid. This is remembered, too.
    pub fn put(&mut self, namespace: &str, name: &str, data: &BTreeMap<String, String>) -> Result<(), Invalid> {
        let known = self.stored.get(namespace).and_then(|of_namespace| of_namespace.get(name));
        let checksum = checksum(data);
        if known.is_some_and(|known| known.stored.is_ok() && known.checksum == checksum) {
            return Ok(());
        }
        let before = self.stored.get_mut(namespace).and_then(|of_namespace| of_namespace.remove(name));
        let parsed = parse(name, data).and_then(|policy| {
            let waits = self.approvals.is_some() && !self.is_approved(namespace, &policy.digest);
            let fits = !waits || self.waiting_bytes() + policy.size <= MAX_WAITING_BYTES;
            if fits { Ok(policy) } else { Err(PolicyError::of_map(Problem::TooManyWaiting).into()) }
        });
        let stored = parsed.as_ref().map(|policy| Arc::new(policy.clone())).map_err(ToString::to_string);
        let mut revisions = Revisions { stored, in_force: before.and_then(|before| before.in_force), checksum };
        revisions.settle(namespace, self.approvals.as_ref());
        self.stored.entry(namespace.to_owned()).or_default().insert(name.to_owned(), revisions);
        parsed.map(drop)
    }

    /// Removes a policy whose ConfigMap was deleted or lost its label.
    pub fn remove(&mut self, namespace: &str, name: &str) {
        if let Some(of_namespace) = self.stored.get_mut(namespace) {
            of_namespace.remove(name);
            if of_namespace.is_empty() {
                self.stored.remove(namespace);
            }
        }
    }

    /// Keeps only these policies, and returns the namespaces that have lost one.
    pub fn retain(&mut self, is_there: impl Fn(&str, &str) -> bool) -> Vec<String> {
        let mut concerned = Vec::new();
        for (namespace, of_namespace) in &mut self.stored {
            let before = of_namespace.len();
            of_namespace.retain(|name, _| is_there(namespace, name));
            if of_namespace.len() < before {
                concerned.push(namespace.clone());
            }
        }
        self.stored.retain(|_, of_namespace| !of_namespace.is_empty());
        concerned
    }

    /// Replaces all approvals, and returns the namespaces in which another revision is in force now, or may guard pods in place.
    pub fn approve(&mut self, approvals: Approvals) -> Vec<String> {
        let earlier = self.approvals.replace(approvals);
        let standing = |namespace: &str, revisions: &Revisions, approvals: Option<&Approvals>| {
            let digest = revisions.in_force.as_ref()?.digest.clone();
            Some((approvals.is_some_and(|known| known.allows_in_place(namespace, &digest)), digest))
        };
        let mut concerned = Vec::new();
        for (namespace, of_namespace) in &mut self.stored {
            let mut changed = false;
            for revisions in of_namespace.values_mut() {
                let before = standing(namespace, revisions, earlier.as_ref());
                revisions.settle(namespace, self.approvals.as_ref());
                changed |= standing(namespace, revisions, self.approvals.as_ref()) != before;
            }
            if changed {
                concerned.push(namespace.clone());
            }
        }
        concerned
    }

    /// Whether this content of a policy is approved in this namespace.
    #[must_use]
    pub fn is_approved(&self, namespace: &str, digest: &str) -> bool {
        self.approvals.as_ref().is_some_and(|known| known.contains(namespace, digest))
    }

    /// Whether this content of a policy may guard running pods in this namespace.
    #[must_use]
    pub fn allows_in_place(&self, namespace: &str, digest: &str) -> bool {
        self.approvals.as_ref().is_some_and(|known| known.allows_in_place(namespace, digest))
    }

    /// Whether a policy with this content is stored or in force in this namespace.
    #[must_use]
    pub fn is_in_use(&self, namespace: &str, digest: &str) -> bool {
        let both = |r: &Revisions| r.stored.as_ref().ok().into_iter().chain(&r.in_force).any(|policy| policy.digest == digest);
        self.stored.get(namespace).is_some_and(|of_namespace| of_namespace.values().any(both))
    }

    /// The policies of a namespace, by name.
    pub fn of(&self, namespace: &str) -> impl Iterator<Item = (&str, &Revisions)> {
        self.stored.get(namespace).into_iter().flatten().map(|(name, revisions)| (name.as_str(), revisions))
    }

    /// A copy with only the policies of this namespace.
    #[must_use]
    pub fn only(&self, namespace: &str) -> Self {
        let of_namespace = self.stored.get_key_value(namespace);
        let stored = of_namespace.map(|(namespace, policies)| (namespace.clone(), policies.clone())).into_iter().collect();
        Self { stored, approvals: self.approvals.clone() }
    }

    /// The numbers of policies that are in force and that wait for approval.
    #[must_use]
    pub fn count(&self) -> (usize, usize) {
        let all = || self.stored.values().flat_map(BTreeMap::values);
        (all().filter(|r| r.in_force.is_some()).count(), all().filter(|r| r.waiting().is_some()).count())
    }

    /// All policies in force.
    #[must_use]
    pub fn in_force(&self) -> ByNamespace {
        self.select(|revisions| revisions.in_force.as_ref())
    }

    /// All policies that wait for approval.
    #[must_use]
    pub fn waiting(&self) -> ByNamespace {
        self.select(Revisions::waiting)
    }

    /// Names of invalid policies of which no revision is in force, by namespace: it is unknown which StatefulSets they guard.
    #[must_use]
    pub fn unreadable(&self) -> BTreeMap<String, BTreeSet<String>> {
        let is_unreadable = |revisions: &Revisions| revisions.stored.is_err() && revisions.in_force.is_none();
        let of_one = |policies: &BTreeMap<String, Revisions>| -> BTreeSet<String> {
            policies.iter().filter(|(_, revisions)| is_unreadable(revisions)).map(|(name, _)| name.clone()).collect()
        };
        let all = self.stored.iter().map(|(namespace, policies)| (namespace.clone(), of_one(policies)));
        all.filter(|(_, names)| !names.is_empty()).collect()
    }

    fn waiting_bytes(&self) -> usize {
        self.stored.values().flat_map(BTreeMap::values).filter_map(Revisions::waiting).map(|policy| policy.size).sum()
    }

    fn select(&self, which: impl Fn(&Revisions) -> Option<&Arc<Policy>>) -> ByNamespace {
        let of_one = |policies: &BTreeMap<String, Revisions>| -> BTreeMap<_, _> {
            policies.iter().filter_map(|(name, revisions)| Some((name.clone(), Arc::clone(which(revisions)?)))).collect()
        };
        let all = self.stored.iter().map(|(namespace, policies)| (namespace.clone(), of_one(policies)));
        all.filter(|(_, policies)| !policies.is_empty()).collect()
    }
}

#[cfg(test)]
mod tests {
    use guardian_objects::names::POLICY_KEY;

    use super::*;

    /// The data of a policy with this content; only `0` is invalid.
    fn data(content: char) -> BTreeMap<String, String> {
        let head = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n";
        let text = if content == '0' { "nonsense".to_owned() } else { format!("{head}protect: {{minReplicas: {content}}}\n") };
        BTreeMap::from([(POLICY_KEY.to_owned(), text)])
    }

    fn digest(content: char) -> String {
        super::super::digest(&data(content))
    }

    fn approvals(contents: &str) -> Approvals {
        Approvals::read(&contents.chars().map(|content| (format!("shop.{}", digest(content)), String::new())).collect())
    }

    fn content(policy: Option<&Arc<Policy>>) -> String {
        policy.and_then(|policy| policy.protect.min_replicas).map_or("-".to_owned(), |n| n.to_string())
    }

    /// What is in force and what waits, such as `1 2`.
    fn standing(policies: &Policies) -> String {
        let of = |all: &ByNamespace| content(all.get("shop").and_then(|shop| shop.get("redis")));
        format!("{} {}", of(&policies.in_force()), of(&policies.waiting()))
    }

    /// Plays events in order: `=1` stores content 1, `+12` approves only the contents 1 and 2, `x` deletes the policy.
    fn play(story: &str) -> String {
        let mut policies = Policies::default();
        for happens in story.split(' ') {
            let (what, contents) = happens.split_at(1);
            match what {
                "=" => drop(policies.put("shop", "redis", &data(contents.chars().next().unwrap()))),
                "+" => drop(policies.approve(approvals(contents))),
                _ => policies.remove("shop", "redis"),
            }
        }
        standing(&policies)
    }

    #[test]
    fn the_last_revision_that_is_readable_and_approved_is_in_force() {
        for (story, expected) in [
            // The order of policy and approval does not matter.
            ("+1 =1", "1 -"),
            ("=1 +1", "1 -"),
            ("=1", "- 1"),
            ("=0", "- -"),
            ("+0 =0", "- -"),
            // An unapproved edit waits, and the previous revision stays in force.
            ("+1 =1 =2", "1 2"),
            ("+1 =1 =2 +12", "2 -"),
            ("+1 =1 =2 =1", "1 -"),
            ("+1 =1 =2 =3 +13", "3 -"),
            ("+1 =1 =0", "1 -"),
            ("+1 =1 =0 =2", "1 2"),
            ("+12 =1 =2", "2 -"),
            ("+12 =1 =2 =0", "2 -"),
            // Revoked approvals.
            ("+1 =1 +", "- 1"),
            ("+1 =1 =2 +", "- 2"),
            ("+1 =1 =0 +", "- -"),
            ("+12 =1 =2 +1", "- 2"),
            ("+1 =1 + +1", "1 -"),
            // A deleted policy leaves nothing behind.
            ("+1 =1 x", "- -"),
            ("+1 =1 x =2", "- 2"),
            ("+1 =1 x =1", "1 -"),
        ] {
            assert_eq!(play(story), expected, "{story}");
        }
    }

    #[test]
    fn a_policy_that_is_known_already_is_not_parsed_again() {
        let mut policies = Policies::default();
        policies.approve(approvals("12"));
        let mut in_force = |content| {
            policies.put("shop", "redis", &data(content)).unwrap();
            Arc::clone(&policies.in_force()["shop"]["redis"])
        };
        let first = in_force('1');
        assert!(Arc::ptr_eq(&first, &in_force('1')));
        assert!(!Arc::ptr_eq(&first, &in_force('2')));
    }

    #[test]
    fn a_policy_that_cannot_be_read_is_known_by_name_unless_an_earlier_revision_is_in_force() {
        let unreadable = |contents: &[char]| {
            let mut policies = Policies::default();
            policies.approve(approvals("1"));
            contents.iter().for_each(|content| drop(policies.put("shop", "redis", &data(*content))));
            policies.unreadable()
        };
        assert_eq!(unreadable(&['0']), BTreeMap::from([("shop".to_owned(), BTreeSet::from(["redis".to_owned()]))]));
        assert!(unreadable(&['1', '0']).is_empty() && unreadable(&['0', '2']).is_empty());
    }

    #[test]
    fn policies_that_nobody_approved_take_a_limited_amount_of_memory() {
        let mut policies = Policies::default();
        policies.approve(Approvals::default());
        let large = |n: usize| {
            let mut data = data('1');
            data.insert("padding".to_owned(), format!("{n}{}", " ".repeat(200_000)));
            data
        };
        let kept = (0..100).filter(|n| policies.put("elsewhere", &n.to_string(), &large(*n)).is_ok()).count();
        assert_eq!(kept, MAX_WAITING_BYTES / parse("redis", &large(0)).unwrap().size);

        let full = policies.put("shop", "redis", &large(0)).unwrap_err().to_string();
        assert!(full.contains("not approved") && full.contains("16 MiB"), "{full}");
        policies.put("elsewhere", "0", &large(0)).expect("it does not count twice");
        let approved = format!("shop.{}", super::super::digest(&large(0)));
        policies.approve(Approvals::read(&BTreeMap::from([(approved, String::new())])));
        policies.put("shop", "redis", &large(0)).expect("what is approved is always kept");
        assert_eq!(standing(&policies), "1 -");
    }

    #[test]
    fn a_namespace_is_copied_with_its_approvals_and_without_the_others() {
        let mut policies = Policies::default();
        policies.approve(approvals("1"));
        for (namespace, content) in [("shop", '1'), ("shop", '2'), ("bank", '1')] {
            policies.put(namespace, "redis", &data(content)).unwrap();
        }
        assert_eq!(policies.count(), (1, 2), "an edit that waits counts beside what is in force");
        let shop = policies.only("shop");
        assert_eq!((shop.count(), standing(&shop)), ((1, 1), "1 2".to_owned()));
        assert!(shop.is_approved("shop", &digest('1')) && !shop.is_approved("shop", &digest('2')));
        assert_eq!(policies.only("elsewhere").count(), (0, 0));
    }

    #[test]
    fn an_approval_counts_in_its_namespace_alone() {
        let mut policies = Policies::default();
        policies.approve(approvals("1"));
        policies.put("bank", "redis", &data('1')).unwrap();
        assert!(policies.in_force().is_empty());
        assert_eq!(policies.of("bank").filter_map(|(_, revisions)| revisions.waiting()).count(), 1);
    }

    #[test]
    fn whoever_is_concerned_by_a_change_of_the_approvals_is_told() {
        let mut policies = Policies::default();
        policies.put("shop", "redis", &data('1')).unwrap();
        policies.put("bank", "redis", &data('1')).unwrap();
        assert_eq!(policies.approve(approvals("1")), ["shop"]);
        assert!(policies.approve(approvals("12")).is_empty());
        assert_eq!(policies.approve(approvals("2")), ["shop"]);
    }

    #[test]
    fn in_use_is_what_is_stored_and_what_is_in_force() {
        let mut policies = Policies::default();
        policies.approve(approvals("1"));
        policies.put("shop", "redis", &data('1')).unwrap();
        policies.put("shop", "redis", &data('2')).unwrap();
        let in_use = |namespace| ['1', '2', '3'].map(|content| policies.is_in_use(namespace, &digest(content)));
        assert_eq!(in_use("shop"), [true, true, false]);
        assert_eq!(in_use("bank"), [false, false, false]);
    }

    #[test]
    fn what_a_list_does_not_show_is_gone() {
        let mut policies = Policies::default();
        policies.approve(approvals("1"));
        policies.put("shop", "redis", &data('1')).unwrap();
        assert!(policies.retain(|_, _| true).is_empty());
        assert_eq!(policies.retain(|_, name| name != "redis"), ["shop"]);
        assert_eq!(standing(&policies), "- -");
    }
}
