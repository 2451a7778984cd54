//! The table of rules, and the checks of a StatefulSet and its policy that both the webhook and `lint` make.
//!
//! | module | what |
//! |---|---|
//! | `rule`, `finding` | the rules of `lint`, `scan` and `check`, and what a rule finds |
//! | `objects` | what is checked together, and what is found |
//! | `fit` | whether the policy suits the database, the chart and the image |
//! | `engine`, `login` | what a policy with `from` expects of the StatefulSet |
//! | `ordering` | how pods start |
//! | `failover`, `availability` | whether a replica could take over, and how many pods may be away |

pub mod availability;
pub mod engine;
pub mod failover;
mod finding;
pub mod fit;
mod index;
mod login;
pub mod objects;
pub mod ordering;
pub mod rule;

pub use finding::{Command, Finding, Rule};
use guardian_objects::{Object, StatefulSet};
use guardian_policy::Policy;
use guardian_policy::finding::Severity;
pub use objects::{Breach, Objects, Place, Subject};

/// Why the hooks of a policy plainly cannot work in a StatefulSet. `others` are the objects of its namespace.
#[must_use]
pub fn misfit(set: &StatefulSet, policy: &Policy, others: &[&Object]) -> Option<String> {
    let objects = Objects { policies: vec![policy], sets: vec![set], others: others.to_vec(), ..Objects::default() };
    objects.guarded().find_map(|guarded| fit::check(&guarded)).map(|finding| finding.message)
}

/// The errors that show in a StatefulSet alone, and of which the webhook does not warn by itself.
pub fn errors_of(set: &StatefulSet, policy: &Policy) -> Vec<Breach> {
    let objects = Objects { policies: vec![policy], sets: vec![set], ..Objects::default() };
    let Some(guarded) = objects.guarded().next() else { return Vec::new() };
    if let Some(finding) = fit::check(&guarded) {
        return vec![finding];
    }
    let all =
        [engine::check(&guarded, &objects), ordering::check(&guarded), failover::check(&guarded), availability::check(&guarded)];
    all.into_iter().flatten().filter(|finding| finding.severity == Severity::Error).collect()
}
