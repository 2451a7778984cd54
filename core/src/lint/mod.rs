//! Lint: combinations of a StatefulSet, its policy and the objects around them that are known to cause trouble.
//!
//! [`check`] examines all objects of one namespace together. Each finding belongs to a [`Rule`], whose name never changes: people search for it
//! and suppress findings by it, and `docs/lint.md` has a section for each. A rule is an error if it is certain, a warning if it depends on
//! something that manifests do not show, and a note if nothing is wrong but something could not be checked.
//!
//! | module | what |
//! |---|---|
//! | [`rule`] | all rules, with their texts |
//! | `objects` | what is checked together, and what is found |
//! | `policies`, `variables` | the policies themselves |
//! | `readable`, `template` | whether the webhook can read a StatefulSet, and write into its pods |
//! | `ordering`, `stopping` | how pods start and stop |
//! | `fit` | whether the policy suits the database, the chart and the image |
//! | `engine` | what a policy with `from` expects of the StatefulSet |
//! | `failover` | whether a replica could take over |
//! | `data`, `network`, `availability` | volumes, Services, and how many pods may be away |

mod availability;
mod data;
mod engine;
mod failover;
mod fit;
mod login;
mod network;
mod objects;
mod ordering;
mod policies;
mod readable;
pub mod rule;
mod stopping;
mod template;
#[cfg(test)]
mod tests;
mod variables;

use serde_json::Value;

use crate::policy::Policy;

pub use objects::{Finding, Objects, Subject};
pub use rule::{Level, RULES, Rule};

/// All findings of all rules about these objects, in the order of the objects.
#[must_use]
pub fn check(objects: &Objects<'_>) -> Vec<Finding> {
    let mut findings = policies::check(objects);
    for guarded in objects.guarded() {
        if let Some(finding) = readable::check(&guarded).or_else(|| fit::check(&guarded)) {
            findings.push(finding);
            continue;
        }
        findings.extend(policies::not_guarded(&guarded, objects));
        findings.extend(policies::opt_out_in_vain(&guarded));
        findings.extend(engine::check(&guarded, objects));
        findings.extend(fit::pinned_service(&guarded, objects));
        findings.extend(ordering::check(&guarded));
        findings.extend(network::check(&guarded, objects));
        findings.extend(data::check(&guarded));
        findings.extend(failover::check(&guarded));
        findings.extend(template::check(&guarded, &objects.classes));
        findings.extend(stopping::leaves_cluster(&guarded));
        findings.extend(availability::check(&guarded, objects));
    }
    findings.sort_by_key(|finding| finding.subject);
    findings
}

/// The errors that show in a StatefulSet alone, and of which the webhook does not warn by itself. These rules do not ask the webhook.
pub(crate) fn errors_of(set: &Value, policy: &Policy) -> Vec<Finding> {
    let objects = Objects { policies: vec![policy], sets: vec![set], ..Objects::default() };
    let Some(guarded) = objects.guarded().next() else { return Vec::new() };
    if let Some(finding) = fit::check(&guarded) {
        return vec![finding];
    }
    let all = [
        engine::check(&guarded, &objects),
        ordering::check(&guarded),
        failover::check(&guarded),
        availability::check(&guarded, &objects),
    ];
    all.into_iter().flatten().filter(|finding| finding.rule.level == Level::Error).collect()
}
