//! The part of the plan that names what the guardian will do without being asked.

use guardian_objects::quantity;
use guardian_policy::Policy;
use guardian_policy::finding::RESERVE;

use crate::ops::guard::{self, Member};

pub(super) fn show(member: &Member) {
    let Member { set, policy, .. } = member;
    anstream::println!("  - Warn before the volumes or the memory of {} run out.", set.name());
    if let Some(most) = guard::largest_volume(policy) {
        anstream::println!(
            "    Its volumes grow up to {}, if their StorageClass has allowVolumeExpansion.",
            quantity::size(most)
        );
    }
    anstream::println!("  - From then on, do this without being asked. docs/costs.md has the keys that turn it off.");
    for action in automatic_actions(policy) {
        anstream::println!("    {action}");
    }
}

/// Names what the pods get from their template. `when` begins the sentence.
pub(super) fn show_template(member: &Member, when: &str) {
    let Member { set, policy, .. } = member;
    anstream::println!("  - {when}, the pods of {} get the runner from their template, and:", set.name());
    if policy.hooks.init.is_some() {
        anstream::println!(
            "    The hook init, which runs before each start, and can refuse it, as for data that the server cannot open."
        );
    }
    if policy.hooks.pre_stop.is_some() {
        anstream::println!("    The hook preStop before each stop.");
    }
    let has_own_class = set.object.pod_spec().priority_class().is_some();
    if !has_own_class && let Some(class) = &policy.protect.priority_class_name {
        anstream::println!("    The PriorityClass {class}, if the cluster and its quotas allow that.");
    }
    if policy.reserve.is_some() {
        anstream::println!(
            "    A reserve of disk space. On a full volume, the server then turns read-only, and its pod is recreated if it has crashed there."
        );
        show_reserve(member);
    }
}

/// Only the task `preflight` knows whether a reserve fits.
fn show_reserve(member: &Member) {
    let answers = member.checks.iter().filter(|check| check.rule.name == RESERVE);
    for answer in answers {
        anstream::println!("    {}", answer.message);
    }
}

fn automatic_actions(policy: &Policy) -> Vec<String> {
    let hooks = &policy.hooks;
    let fixed = [
        (true, "Refuse a change that would separate the database from its data."),
        (hooks.rejoin.is_some(), "Let updates and drains wait until each pod has caught up."),
        (policy.protect.disruption_budget, "Keep a PodDisruptionBudget."),
        (hooks.switchover.is_some(), "Hand the role of a primary over before it stops, where that is possible."),
    ];
    let applying = fixed.into_iter().filter(|(applies, _)| *applies).map(|(_, action)| action.to_owned());
    let rules = policy.rules.iter().map(|rule| match rule.name.as_str() {
        "renewed-certificate" => "Reload the server when its TLS certificate is renewed.".to_owned(),
        "dead-sentinels" => "Have the Sentinels forget those of former pods.".to_owned(),
        name => format!("Follow the rule {name}."),
    });
    applying.chain(rules).collect()
}
