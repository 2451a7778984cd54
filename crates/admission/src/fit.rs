//! Keeps a built-in policy out of a StatefulSet of another database or with an image in which it cannot start, and warns of what `guardian lint` would reject.
//!
//! Both need the StatefulSet as parsed JSON, which takes longer than the rest of an admission. So each first looks for a cheap reason to skip that.

use crate::stateful_set::template_of;
use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_objects::Container;
use guardian_policy::{Logic, Policy, Quorum};
use guardian_recognition::{Database, rules};
use serde_json::json;

use super::facts::StoredObject;
use super::pin::Before;
use super::record::record;
use super::template::items;
use super::verdict::{Reason, Verdict};
use super::{blocked_start, shape};
use guardian_objects::StatefulSet;

/// `kubectl` prints each warning on a line, and `guardian lint` has the rest.
const MOST_ERRORS: usize = 3;

/// A built-in policy that selects a StatefulSet of another database, or one whose pods would not start with it.
pub(super) struct Mismatch<'a> {
    policy: &'a Policy,
    set: &'a StatefulSet,
    /// What is wrong, and what to do.
    why: String,
}

impl<'a> Mismatch<'a> {
    pub(super) fn of(policy: &'a Policy, set: &'a StatefulSet) -> Option<Self> {
        Self::of_database(policy, set).or_else(|| Some(Self { policy, set, why: blocked_start::of_set(policy, set)? }))
    }

    fn of_database(policy: &'a Policy, set: &'a StatefulSet) -> Option<Self> {
        let engine = policy.engine()?.name;
        let wanted = Database::of_engine(engine)?;
        let mut images = items(template_of(set)?, "containers").filter_map(|it| it.get("image")?.as_str());
        let may_be_sentinel = || {
            let text = set.template().as_json().to_string();
            ["entinel", "26379"].iter().any(|sign| text.contains(sign))
        };
        if images.any(|image| guardian_recognition::image_names(image, wanted))
            && !(wanted.has(Logic::Redis) && may_be_sentinel())
        {
            return None;
        }
        let runs = guardian_recognition::another_database(engine, set)?;
        let why =
            format!("policy {} is for {}, but this StatefulSet runs {runs}: correct its selector", policy.name, wanted.title());
        Some(Self { policy, set, why })
    }

    /// Nothing of the policy is written. A StatefulSet that is guarded already keeps its hooks, because their loss could cost data.
    pub(super) fn verdict<E>(
        &self,
        before: Option<Before<'_>>,
        policies: Option<&'a BTreeMap<String, Arc<Policy>>>,
        rewrite: impl Fn(Option<&'a Policy>) -> Result<Verdict, E>,
    ) -> Result<Verdict, E> {
        let old = before.map(|(Before::Stored(old) | Before::Carried(old))| old);
        let Some(written) = old.filter(|old| shape::TEMPLATE.check(old).is_ok()).and_then(record) else {
            return Ok(refused(rewrite(None)?, format!("not guarded: {}", self.why)));
        };
        let is_same = |former: &Policy| former.name == self.policy.name && former.revision == written.revision;
        let former = policies.and_then(|policies| policies.get(&written.policy)).map(Arc::as_ref);
        let former = former.filter(|former| is_same(former) || Mismatch::of(former, self.set).is_none());
        let verdict = rewrite(former)?;
        let verdict = if verdict.reason == Reason::Removed { Verdict::untouched(Reason::NoPolicy) } else { verdict };
        Ok(refused(verdict, format!("the hooks in the pods stay, but {}", self.why)))
    }
}

/// Whether a built-in policy was kept out of a stored StatefulSet because of a [`Mismatch`]. Its guards do not apply either.
pub(super) fn is_kept_out(policy: &Policy, stored: &StoredObject) -> bool {
    let (Some(engine), Some(containers)) = (policy.engine(), &stored.unguarded_containers) else { return false };
    let containers: Vec<Container> = serde_json::from_str(containers).unwrap_or_default();
    let set = StatefulSet::from_json(json!({"spec": {"template": {"spec": {"containers": containers}}}}));
    blocked_start::of_containers(policy, &containers).is_some()
        || guardian_recognition::another_database(engine.name, &set).is_some()
}

fn refused(mut verdict: Verdict, warning: String) -> Verdict {
    if verdict.reason == Reason::NoPolicy {
        verdict.reason = Reason::NotApplicable;
    }
    verdict.warnings.insert(0, warning);
    verdict
}

/// Adds a warning for each error that lint finds in the StatefulSet alone.
pub(super) fn with_lint_errors(mut verdict: Verdict, policy: Option<&Policy>, set: &StatefulSet) -> Verdict {
    let policy = policy.filter(|policy| verdict.reason != Reason::NotApplicable && depends_on_the_set(policy));
    let errors = policy.map(|policy| rules::errors_of(set, policy)).unwrap_or_default();
    // A warning is cut at 200 bytes, and half of an advice could do harm. So it has only the problem.
    let warning = |error: &rules::objects::Breach| {
        format!("`guardian lint` reports {}: {}", error.rule.name, error.message.split(": ").next().unwrap_or_default())
    };
    verdict.warnings.extend(errors.iter().take(MOST_ERRORS).map(warning));
    verdict
}

/// Whether the policy has a part for which lint can find an error in the StatefulSet.
fn depends_on_the_set(policy: &Policy) -> bool {
    policy.unadapted_origin().is_some()
        || policy.hooks.failover.is_some()
        || policy.hooks.bootstrap.is_some() && policy.ready_after.is_some()
        || matches!(policy.protect.quorum, Some(Quorum::Number(_)))
}
