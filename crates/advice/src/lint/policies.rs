//! The policies themselves, and which StatefulSets they guard.

use guardian_objects::names;
use guardian_policy::{Collect, Labels, Policy, Program, Selector, opt_out};
use guardian_recognition::rules::engine;
use guardian_recognition::rules::objects::{Breach, Guarded, Objects, Subject};
use guardian_recognition::rules::rule::{
    DOUBTFUL_POLICY, NOT_GUARDED, OPT_OUT_IN_VAIN, POLICY_SELECTS_NOTHING, POLICY_WITHOUT_SELECTOR,
};

use super::{data, network, variables};

pub(super) fn check(objects: &Objects<'_>) -> Vec<Breach> {
    let mut findings = Vec::new();
    for (at, policy) in objects.policies.iter().enumerate() {
        let subject = Subject::Policy(at);
        findings.extend(doubtful(policy, subject));
        findings.extend(engine::changed(policy, subject));
        findings.extend(data::first_pod_leads(policy, subject, objects));
        findings.extend(data::join_too_late(policy, subject));
        findings.extend(data::reinit_without_role(policy, subject));
        findings.extend(variables::check(policy, subject, objects));
        findings.extend(without_selector(policy, subject, objects));
        findings.extend(network::traffic(policy, subject, objects));
        let name = &policy.name;
        // If another policy takes precedence, that is reported for the StatefulSet.
        if !objects.sets.is_empty() && objects.selected_by(policy).next().is_none() {
            let why = why_nothing(policy, objects);
            let message = format!("policy {name} selects none of the given StatefulSets{why}");
            findings.push(POLICY_SELECTS_NOTHING.finding(subject, &[], message));
        }
    }
    findings
}

/// Reports what is valid as a whole, but hardly meant. The policy's own doubts have a place in its text, and are reported by the reader of that.
fn doubtful(policy: &Policy, subject: Subject) -> Vec<Breach> {
    // That a sidecar cannot collect everything is nothing to mend.
    let rest = Policy { doubts: Vec::new(), collect: Collect::Exec, ..policy.clone() };
    let never = ["beforeUpdate", "afterUpdate"]
        .into_iter()
        .filter(|name| policy.update.is_none() && policy.hooks.get(name).is_some())
        .map(|name| format!("without `update: {{strategy: guarded}}`, hooks.{name} never runs by itself"));
    let found = |message| DOUBTFUL_POLICY.finding(subject, &[], format!("policy {}: {message}", policy.name));
    rest.warnings().chain(never).map(found).collect()
}

/// Reports a policy that guards different applications because it selects everything.
fn without_selector(policy: &Policy, subject: Subject, objects: &Objects<'_>) -> Option<Breach> {
    // To wait before a stop is right for any application.
    let waits =
        |program: &Program| matches!(program, Program::Command(argv) if argv.iter().any(|word| word.starts_with("sleep")));
    let is_special = policy.programs().into_iter().any(|(_, program)| !waits(program));
    if policy.selector != Selector::default() || !policy.sets.is_empty() || !is_special {
        return None;
    }
    let is_named = |set: &Guarded<'_>| set.set.annotations().contains_key(names::POLICY);
    let mut applications = objects.guarded_by(policy).filter(|set| !is_named(set)).filter_map(|set| {
        let (_, container) = set.hook_container(None)?;
        Some((set.name, container.image_name())).filter(|(_, image)| !image.is_empty())
    });
    let (first, one) = applications.next()?;
    // The same application may come as `redis` and as `redis-stack-server`.
    let (second, other) = applications.find(|(_, other)| !one.contains(other) && !other.contains(one))?;
    let message =
        format!("policy {} has no selector, so it guards both StatefulSet {first} ({one}) and {second} ({other})", policy.name);
    Some(POLICY_WITHOUT_SELECTOR.finding(subject, &[], message))
}

/// Reports that no policy guards the StatefulSet. A policy that cannot be used has a finding of its own, and may be the one that is meant.
pub(super) fn not_guarded(set: &Guarded<'_>, objects: &Objects<'_>) -> Option<Breach> {
    let message = || format!("no policy among the files guards StatefulSet {}", set.name);
    let is_left = set.policy.is_none() && !set.is_out && !objects.has_unusable_policy;
    is_left.then(|| set.find(NOT_GUARDED, &[], message()))
}

/// Reports that the owner has tried to exclude the StatefulSet, which is guarded all the same.
pub(super) fn opt_out_in_vain(set: &Guarded<'_>) -> Option<Breach> {
    set.policy?;
    let others: [(&str, &dyn Labels); 3] = [
        ("a label", &set.labels()),
        ("an annotation of the pod template", &set.set.pod_annotations()),
        ("a label of the pod template", &set.pod_labels()),
    ];
    let why = opt_out::in_vain(&set.set.annotations(), others)?;
    Some(set.find(OPT_OUT_IN_VAIN, &["metadata"], format!("StatefulSet {}: {why}", set.name)))
}

/// Why a policy selects nothing, if that is plain: its StatefulSet is excluded, or only the pods have the labels.
fn why_nothing(policy: &Policy, objects: &Objects<'_>) -> String {
    if let Some(set) = objects.guarded().find(|set| set.is_out && policy.selects(set.name, &set.labels())) {
        return format!(": {} is excluded by its annotation {}", set.name, names::INJECT);
    }
    match objects.guarded().find(|set| policy.selects(set.name, &set.pod_labels()) && !policy.selects(set.name, &set.labels())) {
        Some(set) => format!(": the pods of {} have these labels, but the StatefulSet itself does not", set.name),
        None => String::new(),
    }
}
