//! Admission, from a review to a verdict:
//!
//! ```text
//! bytes -> Review -> Policy -> Plan -> Patch -> Verdict -> bytes
//! ```
//!
//! [`judge`] does this for objects that may be changed. [`validate`] decides about requests that are only allowed or denied:
//! policies, and what the guards check. Both are pure: everything that they know about the cluster is in the [`ClusterFacts`]. What is missing there comes
//! back as the verdict's [`Question`]; the webhook asks the cluster, and calls them again.
//!
//! | files | what |
//! |---|---|
//! | `review`, `lazy_object`, `stateful_set` | what is requested: the request, an object in it, and who has written the fields of a StatefulSet |
//! | `facts`, `limits` | what is known about the cluster, and what its namespaces allow |
//! | `verdict`, `edit`, `edits` | what is answered, with all reasons, and what the user has changed |
//! | `rewrite`, `pin` | a StatefulSet: which policy guards it, and whether its template changes at all |
//! | `fit` | a policy for another database, and warnings of what lint would reject |
//! | `plan`, `record`, `template`, `strip` | what is written into a template, the record of that, how it is told from the user's part, and the user's part alone |
//! | `delay` | requests that wait: evictions, scale-ins, updates |
//! | `guard`, `validate`, `serving` | scale-ins and deletions that a policy denies, policies themselves, and selectors of Services |
//! | `refusal` | what a guard answers: a denial, or the question that comes first |
//! | `scaling`, `deletion` | numbers of replicas and deletions that would lose data, a shard or the majority |
//! | `data_change`, `allowance` | a version, a data folder or a setting that the data cannot follow, and the annotation that allows it once |
//! | `durability` | a Redis under a full policy that would lose replicated writes in a crash |
//! | `blocked_start` | an image in which the `init` of a full policy cannot run |
//! | `successor`, `named_policy` | a new StatefulSet that would start empty beside the data of its predecessor, or before its policy |
//! | `protection` | deletions of a protected namespace, and of its PVCs |
//! | `recreation` | an update that would stop all pods at once |
//! | `volumes`, `fixed_fields` | the size of a new PVC, and warnings about changes that Kubernetes refuses |
//! | `json`, `shape`, `digest`, `editor` | look-ups in a template, the types of its fields, a digest of values, and edits that become a patch |
//! | `layout`, `succession` | which templates fit an exchange of the data, and whether a new StatefulSet takes the place of another one |
//! | `guard_status`, `in_place` | how a StatefulSet is guarded now, and whether its running pods can be guarded |

mod allowance;
mod blocked_start;
mod data_change;
mod delay;
mod deletion;
mod digest;
mod durability;
mod edit;
mod editor;
mod edits;
mod facts;
mod fit;
mod fixed_fields;
mod guard;
pub mod guard_status;
pub mod in_place;
mod json;
pub mod layout;
mod lazy_object;
mod limits;
mod managers;
mod named_policy;
mod pin;
mod plan;
mod protection;
mod record;
mod recreation;
mod refusal;
mod review;
mod rewrite;
mod scaling;
mod schedules;
mod serving;
mod shape;
mod stateful_set;
mod strip;
pub mod succession;
mod successor;
mod template;
#[cfg(test)]
mod tests;
mod validate;
mod verdict;
mod volumes;

pub use allowance::allowed_tag;
pub use delay::STATEFUL_SET_CONTROLLER;
pub use delay::{sync_lease, unrecorded};
pub use edit::{Edit, EditAction, Edits};
pub use facts::{ClusterFacts, Members, Pod, Revision, Setback, Settings, StoredObject};
use jiff::Timestamp;
use json_patch::Patch;
pub use lazy_object::MAX_TREE;
pub use limits::Limits;
pub use plan::stop_seconds;
pub use plan::{patience, ready_within};
pub use record::InjectionRecord;
pub use review::{Author, Resource, Review, ReviewError, Verb};
pub use shape::ShapeError;
pub use successor::identity;
pub use verdict::{Decision, Question, Reason, ScaleIn, Verdict, Wait};

/// Decides how an object is changed: the mutating webhook.
#[must_use]
pub fn judge(review: &Review<'_>, facts: &ClusterFacts, settings: &Settings) -> Verdict {
    let verdict = match (review.kind.as_str(), review.subresource.as_deref().unwrap_or_default(), review.verb) {
        ("apps/v1/StatefulSet", "", Verb::Create | Verb::Update) => {
            fixed_fields::warn(review, rewrite::judge(review, facts, settings))
        }
        ("v1/PersistentVolumeClaim", "", Verb::Create) => volumes::size_new_claim(review, facts),
        ("autoscaling/v1/Scale", "scale", Verb::Update)
            if (review.resource.group.as_ref(), review.resource.plural.as_ref()) == ("apps", "statefulsets") =>
        {
            delay::scale(review, facts)
        }
        ("v1/Service", "", Verb::Update) => serving::judge(review, facts),
        _ => Verdict::untouched(Reason::NotOurs),
    };
    // The validation of a delayed scale-in sees only the replicas that have stayed.
    let is_delayed = matches!(verdict.reason, Reason::MembersLeave | Reason::ShutsDown);
    let edits = if is_delayed { edits::of(review) } else { Edits::default() };
    Verdict { edits, ..verdict.with_short_warnings() }
}

/// A question that [`judge`] will most likely raise. If it is answered first, the review is judged only once.
#[must_use]
pub fn foresee(review: &Review<'_>, facts: &ClusterFacts) -> Option<Question> {
    let changes_set = review.kind == "apps/v1/StatefulSet" && matches!(review.verb, Verb::Create | Verb::Update);
    let is_whole = review.subresource.as_deref().unwrap_or_default().is_empty();
    (changes_set && is_whole).then(|| rewrite::foresee(review, facts))?
}

/// Decides whether a request is allowed: the validating webhooks.
#[must_use]
pub fn validate(review: &Review<'_>, facts: &ClusterFacts, now: Timestamp) -> Verdict {
    let resource = (review.resource.group.as_ref(), review.resource.plural.as_ref());
    let (of_a_set, of_a_pod) = (resource == ("apps", "statefulsets"), resource == ("", "pods"));
    let verdict = match (review.kind.as_str(), review.subresource.as_deref().unwrap_or_default(), review.verb) {
        ("v1/ConfigMap", "", Verb::Create | Verb::Update) => match review.config_map() {
            Ok(Some(map)) if !review.is_terminating() => validate::policy(review, &map, facts),
            Ok(Some(_)) => Verdict::untouched(Reason::Terminating),
            Ok(None) => Verdict::untouched(Reason::NotOurs),
            Err(error) => Verdict::deny(Reason::InvalidPolicy, 422, format!("the ConfigMap cannot be read: {error}")),
        },
        ("apps/v1/StatefulSet", "", Verb::Update | Verb::Delete) | ("autoscaling/v1/Scale", "scale", Verb::Update)
            if of_a_set =>
        {
            let verdict = durability::or_denied(review, facts, guard::judge(review, facts, now));
            delay::warn_of_delay(review, facts, now, verdict)
        }
        ("apps/v1/StatefulSet", "", Verb::Create) if of_a_set => named_policy::denial(review, facts)
            .unwrap_or_else(|| durability::or_denied(review, facts, successor::judge(review, facts))),
        // Requests in older API versions arrive converted.
        ("policy/v1/Eviction", "eviction", Verb::Create) if of_a_pod => delay::evict(review, facts, now),
        ("v1/Pod", "", Verb::Delete) if of_a_pod => delay::delete_pod(review, facts, now),
        ("v1/Namespace", "", Verb::Create | Verb::Update) => guard::namespace(review),
        ("v1/Namespace", "", Verb::Delete) => protection::namespace(review, facts),
        ("v1/PersistentVolumeClaim", "", Verb::Delete) => protection::claim(review, facts),
        ("v1/ConfigMap", "", Verb::Delete) => validate::deletion(review, facts),
        _ => Verdict::untouched(Reason::NotOurs),
    };
    Verdict { edits: edits::of(review), ..verdict.with_short_warnings() }
}

/// The selector, as JSON, for the pods of the StatefulSet in a request; `None` if it has no replicas.
#[must_use]
pub fn selector(review: &Review<'_>) -> Option<String> {
    let set = review.set().ok()?.filter(|set| set.replicas() > 0 || review.verb == Verb::Update)?;
    (!set.selector().is_absent()).then(|| set.selector().as_json().to_string())
}

/// The patch that removes the guardian's part from a stored StatefulSet and restores the user's fields; empty if there is none.
#[must_use]
pub fn eject(set: &guardian_objects::StatefulSet) -> Patch {
    let template = set.template();
    if template.is_absent() { Patch::default() } else { pin::eject(template.as_json()) }
}
