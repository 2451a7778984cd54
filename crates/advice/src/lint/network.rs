//! The Service that gives the pods their DNS names, and those through which clients reach them.

use guardian_objects::{Service, sends_to};
use guardian_policy::{Engine, HookKind, Policy, Program, StartedBy, nearest};
use guardian_recognition::rules::Rule;
use guardian_recognition::rules::objects::{Breach, Guarded, Objects, Subject};
use guardian_recognition::rules::rule::{
    HEADLESS_SERVICE_HIDES_UNREADY, SEPARATE_DATABASES, SERVICE_LEADS_TO_REPLICA, SERVICE_NOT_GIVEN, SERVICE_NOT_HEADLESS,
    TRAFFIC_NOT_SELECTED,
};
use guardian_recognition::{Arrangement, Recognised};

/// Variables with DNS names of pods, or a part of them.
const NAMES: [&str; 3] = ["GUARDIAN_PEERS", "GUARDIAN_PRIMARY", "GUARDIAN_SERVICE"];

pub(super) fn check(set: &Guarded<'_>, objects: &Objects<'_>) -> Option<Breach> {
    let wanted = Some(set.set.service_name()).filter(|name| !name.is_empty())?;
    let Some((at, service)) = objects.service(wanted) else {
        let message = format!("the Service {wanted} of StatefulSet {} is not among the files", set.name);
        return Some(set.find(SERVICE_NOT_GIVEN, &["spec", "serviceName"], message));
    };
    let find = |rule: &'static Rule, message| Some(rule.finding(Subject::Service(at), &["spec"], message));
    if !service.is_headless() {
        let is_in_template = set.set.template().keys_and_texts().into_iter().any(|text| names_pods(text, wanted));
        let who =
            if is_in_template { "its pod template".to_owned() } else { format!("the hook {}", hook_with_names(set, wanted)?) };
        let message =
            format!("{who} of StatefulSet {} uses DNS names of pods, but its Service {wanted} is not headless", set.name);
        return find(SERVICE_NOT_HEADLESS, message);
    }
    let finds_unready_pods = |engine: &Engine| engine.is_basic() || engine.card.finds_unready_pods;
    let publishes = service.publishes_not_ready_addresses();
    if publishes || set.policy.and_then(Policy::engine).is_some_and(finds_unready_pods) {
        return None;
    }
    let hook = hook_with_names(set, wanted)?;
    let message = format!(
        "the Service {wanted} does not publish pods that are not ready, but StatefulSet {} has the hook {hook}",
        set.name
    );
    find(HEADLESS_SERVICE_HIDES_UNREADY, message)
}

/// Reports a Service that sends writers to pods that cannot take their writes.
pub(super) fn clients(set: &Guarded<'_>) -> Option<Breach> {
    let found = set.recognised()?;
    let services: Vec<&Service> = set.services().map(|(_, service)| service).collect();
    let wanted = Recognised::service_to_all_pods(set.set, &services)?.name();
    let (at, _) = set.services().find(|(_, service)| service.name() == wanted)?;
    let joins_pods = set.policy.is_some_and(|policy| !policy.is_basic());
    let (rule, what) = if found.arrangement == Arrangement::FirstPod {
        (SERVICE_LEADS_TO_REPLICA, "the primary and the replicas")
    } else if found.runs_separate_servers(set.set) && !joins_pods && !set.policy.is_some_and(|policy| policy.cache) {
        (SEPARATE_DATABASES, "servers that do not replicate each other, namely the pods")
    } else {
        return None;
    };
    let message = format!("the Service {wanted} leads to {what} of StatefulSet {}", set.name);
    Some(rule.finding(Subject::Service(at), &["spec", "selector"], message))
}

/// Reports the Services in `traffic` that the guardian would leave as they are, because it cannot take a pod out of them.
pub(super) fn traffic(policy: &Policy, subject: Subject, objects: &Objects<'_>) -> Vec<Breach> {
    let sets: Vec<Guarded<'_>> = objects.guarded_by(policy).collect();
    if sets.is_empty() {
        return Vec::new();
    }
    let services = policy.traffic.iter().flat_map(|traffic| &traffic.services);
    let check = |wanted: &String| {
        let Some((at, service)) = objects.service(wanted) else {
            let message = format!("the Service {wanted} in traffic of policy {} is not among the files", policy.name);
            let (rule, message) = match nearest(wanted, objects.services.iter().map(|service| service.name())) {
                Some(meant) => (TRAFFIC_NOT_SELECTED, format!("{message}: did you mean {meant}?")),
                None => (SERVICE_NOT_GIVEN, message),
            };
            return Some(rule.finding(subject, &[], message));
        };
        let selector = service.selector();
        let governs = |set: &Guarded<'_>| set.set.service_name() == wanted;
        let why = if service.is_headless() {
            "is headless"
        } else if service.publishes_not_ready_addresses() {
            "also sends to pods that are not ready"
        } else if sets.iter().any(governs) {
            "gives the pods their DNS names"
        } else if !sets.iter().any(|set| sends_to(&selector, &set.pod_labels())) {
            "selects no pod that the policy guards"
        } else {
            return None;
        };
        let message = format!("the Service {wanted} in traffic of policy {} {why}", policy.name);
        Some(TRAFFIC_NOT_SELECTED.finding(Subject::Service(at), &["spec"], message))
    };
    services.filter_map(check).collect()
}

/// A hook of the policy that runs while its pod or its peers may not be ready, and calls pods by name. `bootstrap`, `join` and `rejoin` are there
/// to find the others, so a program whose text is not in the policy counts too.
fn hook_with_names(set: &Guarded<'_>, service: &str) -> Option<&'static str> {
    let is = |name: &str, holds: fn(HookKind) -> bool| HookKind::find(name).is_some_and(holds);
    let finds_others = |name: &str| is(name, |terms| terms.joins());
    let early = |name: &str| is(name, |terms| terms.joins() || matches!(terms.by, StartedBy::Start | StartedBy::Waiting));
    let has_names = |text: &str| NAMES.iter().any(|name| text.contains(name)) || names_pods(text, service);
    let mut hooks = set.policy?.hooks.all().into_iter().filter(|(name, _)| early(name));
    // A single pod has no peers.
    let hook = hooks.find(|(name, hook)| match &hook.program {
        Program::Script { text, .. } => has_names(text),
        Program::Command(argv) => finds_others(name) || has_names(&argv.join(" ")),
    });
    hook.filter(|_| set.replicas() > 1).map(|(name, _)| name)
}

/// Whether a text contains the DNS name of a pod, such as `redis-0.redis` or `$(POD_NAME).redis`.
fn names_pods(text: &str, service: &str) -> bool {
    let dotted = format!(".{service}");
    text.match_indices(&dotted).any(|(at, _)| {
        let before = text.get(..at).and_then(|before| before.chars().next_back());
        let after = text.get(at + dotted.len()..).and_then(|after| after.chars().next());
        let begins = before.is_some_and(|c| c.is_ascii_digit() || c.is_ascii_uppercase() || c == ')' || c == '}');
        begins && after.is_none_or(|c| !c.is_ascii_alphanumeric() && c != '-')
    })
}
