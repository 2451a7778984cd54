//! Lint: combinations of a StatefulSet, its policy and the objects around them that are known to cause trouble.
//!
//! [`check`] examines all objects of one namespace together. Each finding belongs to a [`Rule`], whose name never changes: people search for it
//! and suppress findings by it, and `docs/lint.md` has a section for each. A rule is an error if it is certain, a warning if it depends on
//! something that manifests do not show, and a note if nothing is wrong but something could not be checked.
//!
//! The rules of which the webhook also warns are in `checks`. The others are here, and some of them ask the webhook:
//!
//! | module | what |
//! |---|---|
//! | `policies`, `variables` | the policies themselves |
//! | `readable`, `template` | whether the webhook can read a StatefulSet, and write into its pods |
//! | `stopping` | how pods stop |
//! | `data`, `network` | volumes and Services |

mod data;
mod network;
mod policies;
mod readable;
mod stopping;
mod template;
#[cfg(test)]
mod tests;
mod variables;

use guardian_recognition::rules::{Breach, Objects};
use guardian_recognition::rules::{availability, engine, failover, fit, ordering};

/// All findings of all rules about these objects, in the order of the objects.
#[must_use]
pub fn check(objects: &Objects<'_>) -> Vec<Breach> {
    let mut findings = policies::check(objects);
    for guarded in objects.guarded() {
        if let Some(finding) = readable::check(&guarded).or_else(|| fit::check(&guarded)) {
            findings.push(finding);
            continue;
        }
        findings.extend(policies::not_guarded(&guarded, objects));
        findings.extend(policies::opt_out_in_vain(&guarded));
        findings.extend(engine::check(&guarded, objects));
        findings.extend(engine::server_too_old(&guarded));
        findings.extend(fit::pinned_service(&guarded));
        findings.extend(ordering::check(&guarded));
        findings.extend(network::check(&guarded, objects));
        findings.extend(network::clients(&guarded));
        findings.extend(data::check(&guarded));
        findings.extend(failover::check(&guarded));
        findings.extend(template::check(&guarded, &objects.classes));
        findings.extend(stopping::leaves_cluster(&guarded));
        findings.extend(availability::check(&guarded));
    }
    findings.sort_by_key(|finding| finding.subject.object);
    findings
}
