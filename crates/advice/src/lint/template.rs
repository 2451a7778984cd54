//! The pod template, and what the policy would do with it.

use std::time::Duration;

use guardian_admission::{Reason, patience, ready_within};
use guardian_lifecycle::{ContainerSpec, obstacles};
use guardian_objects::{Container, Mount, Probe, Resources, names};
use guardian_policy::{Action, Condition, HookKind, InitOrder, Policy};
use guardian_recognition::rules::objects::{Breach, Guarded, as_shell, in_container};
use guardian_recognition::rules::rule::{
    INIT_TOO_EARLY, LIVENESS_UNDER_HOOK, MISSING_CONTAINER, NO_RESOURCES, OWN_STARTUP_PROBE_STAYS, PRIORITY_CLASS_NOT_GIVEN,
    RESERVED_NAME, RESERVED_PRIORITY_CLASS, RESIZE_OF_NO_USE, SEVERAL_POLICIES, STAYS_UNGUARDED,
};

use super::{readable, stopping};

/// `classes` are the names of the given PriorityClasses.
pub(super) fn check(set: &Guarded<'_>, classes: &[&str]) -> Vec<Breach> {
    let mut findings = Vec::new();
    let Some(policy) = set.policy else { return findings };
    findings.extend(several_policies(set, policy));
    findings.extend(reserved_priority_class(set, policy));
    findings.extend(priority_class_not_given(set, policy, classes));
    // Nothing is written into such a set, so the rest does not matter.
    if let Some(why) = missing_container(set, policy).or_else(|| reserved_names(set)).or_else(|| stays_unguarded(set)) {
        findings.push(why);
        return findings;
    }
    // The scripts of a built-in policy are small, and their timeouts are upper bounds during which the server answers its probes.
    let is_own = !set.has_built_in_policy();
    let watches_usage = policy.rules.iter().any(|rule| matches!(rule.when, Condition::Usage { .. }));
    findings.extend(no_resources(set).filter(|_| is_own || watches_usage));
    findings.extend(resize_of_no_use(set, policy));
    findings.extend(stopping::check(set, policy));
    findings.extend(init_too_early(set, policy));
    findings.extend(own_startup_probe(set, policy));
    findings.extend(liveness(set, policy).filter(|_| is_own));
    findings
}

/// Relays why the webhook cannot apply the policy, if no other rule has a better explanation.
fn stays_unguarded(set: &Guarded<'_>) -> Option<Breach> {
    let verdict = readable::ask(set).ok().filter(|verdict| verdict.reason == Reason::NotApplicable)?;
    let why = verdict.warnings.first()?;
    Some(set.find(STAYS_UNGUARDED, &["spec", "template", "spec"], format!("StatefulSet {}: {why}", set.name)))
}

fn several_policies(set: &Guarded<'_>, policy: &Policy) -> Option<Breach> {
    (!set.others.is_empty()).then(|| {
        let message =
            format!("policy {} guards StatefulSet {}; it is also selected by {}", policy.name, set.name, set.others.join(", "));
        set.find(SEVERAL_POLICIES, &["metadata", "labels"], message)
    })
}

fn reserved_names(set: &Guarded<'_>) -> Option<Breach> {
    let path = ["spec", "template", "spec", "volumes"];
    // The guardian's own volume is an emptyDir with this name, mounted at this path.
    let mut volumes = set.set.pod_spec().volumes().iter();
    if volumes.any(|volume| volume.name() == names::VOLUME && volume.empty_dir().is_none()) {
        return Some(set.find(RESERVED_NAME, &path, format!("StatefulSet {} has a volume named {}", set.name, names::VOLUME)));
    }
    set.containers().find_map(|(at, container)| {
        let is_taken = |mount: &Mount| {
            let path = mount.path();
            path.trim_end_matches('/') == names::MOUNT_PATH && mount.volume() != names::VOLUME
        };
        container.mounts().iter().any(is_taken).then(|| {
            let message = format!("the container {} mounts a volume of its own at {}", container.name(), names::MOUNT_PATH);
            set.find(RESERVED_NAME, &in_container(&at, &["volumeMounts"]), message)
        })
    })
}

fn reserved_priority_class(set: &Guarded<'_>, policy: &Policy) -> Option<Breach> {
    let class = policy.protect.priority_class_name.as_ref().filter(|class| class.starts_with("system-"))?;
    Some(set.find(
        RESERVED_PRIORITY_CLASS,
        &[],
        format!("policy {} sets the PriorityClass {class} for StatefulSet {}", policy.name, set.name),
    ))
}

/// The PriorityClass that the pods will have: the StatefulSet's own one is kept unless the policy has `override`.
fn priority_class_not_given(set: &Guarded<'_>, policy: &Policy, classes: &[&str]) -> Option<Breach> {
    let wanted = policy.protect.priority_class_name.as_deref();
    let wanted = wanted.filter(|class| !class.starts_with("system-") && *class != names::PRIORITY_CLASS);
    let own = set.set.pod_spec().priority_class();
    let (class, whose) = match (wanted, own) {
        (Some(wanted), None) => (wanted, format!("policy {}", policy.name)),
        (Some(wanted), Some(_)) if policy.protect.overrides => (wanted, format!("policy {}", policy.name)),
        (_, Some(own)) => (own, format!("StatefulSet {}", set.name)),
        (None, None) => return None,
    };
    if class.starts_with("system-") || classes.contains(&class) {
        return None;
    }
    let path: &[&str] = if own == Some(class) { &["spec", "template", "spec", "priorityClassName"] } else { &[] };
    Some(set.find(
        PRIORITY_CLASS_NOT_GIVEN,
        path,
        format!("{whose} names the PriorityClass {class}, which is not among the files"),
    ))
}

fn missing_container(set: &Guarded<'_>, policy: &Policy) -> Option<Breach> {
    let hooks = policy.hooks.all().into_values().filter_map(|hook| hook.container.as_ref());
    let missing = policy.container.iter().chain(hooks).find(|wanted| set.set.pod_spec().find_container(wanted).is_none())?;
    let there: Vec<&str> = set.containers().map(|(_, container)| container.name()).collect();
    let there = if there.is_empty() { "no containers".to_owned() } else { there.join(", ") };
    let message = format!("policy {} names the container {missing}, but StatefulSet {} has {there}", policy.name, set.name);
    Some(set.find(MISSING_CONTAINER, &["spec", "template", "spec", "containers"], message))
}

fn no_resources(set: &Guarded<'_>) -> Option<Breach> {
    let (at, container) = set.hook_container(None)?;
    let has_memory = |resources: &Resources| resources.request("memory").is_some() || resources.limit("memory").is_some();
    // The containers of a pod share the resources that the pod itself has.
    (!has_memory(container.resources()) && !has_memory(set.set.pod_spec().resources())).then(|| {
        let message =
            format!("the container {} of StatefulSet {} has neither a memory request nor a limit", container.name(), set.name);
        set.find(NO_RESOURCES, &in_container(&at, &[]), message)
    })
}

fn resize_of_no_use(set: &Guarded<'_>, policy: &Policy) -> Vec<Breach> {
    let Some((at, container)) = set.hook_container(None) else { return Vec::new() };
    // The container is parsed as the controller's cache parses it.
    let Ok(spec) = serde_json::from_value::<ContainerSpec>(container.as_json().clone()) else { return Vec::new() };
    let resources = spec.resources(spec.resources.limits);
    let mut findings = Vec::new();
    for rule in &policy.rules {
        let growths = rule.actions.iter().filter_map(|action| match action {
            Action::Resize(growths) => Some(growths),
            _ => None,
        });
        // Every `resize` of a rule has the same bounds.
        for why in growths.take(1).flat_map(|growths| obstacles(&resources, growths)) {
            let message = format!("rule {} of policy {} resizes StatefulSet {}, but {why}", rule.name, policy.name, set.name);
            findings.push(set.find(RESIZE_OF_NO_USE, &in_container(&at, &[]), message));
        }
    }
    findings
}

/// Reports an `init` that reads a configuration before an init container of the user has written it.
fn init_too_early(set: &Guarded<'_>, policy: &Policy) -> Option<Breach> {
    let hook = policy.hooks.init.as_ref().filter(|_| policy.inject.init_order == InitOrder::First)?;
    let (_, container) = set.hook_container(hook.container.as_ref())?;
    let command = as_shell(&hook.program);
    container.mounts().iter().find_map(|mount| {
        let volume = mount.volume();
        let path = mount.path().trim_end_matches('/');
        // Anything else may be there for the hook's own files, as `/tmp` is.
        let is_configuration = path.starts_with("/etc/") || path.contains("conf");
        if !is_configuration || !set.is_empty_dir(volume) || !command.lines().any(|line| reads(line, path)) {
            return None;
        }
        let writes = |init: &Container| init.mounts().iter().any(|mount| mount.volume() == volume && !mount.is_read_only());
        // In an object that was read from the API server, the guardian's own containers have the same volumes.
        let is_ours = |init: &Container| names::INIT_CONTAINERS.contains(&init.name());
        let mut inits = set.set.pod_spec().init_containers().iter().enumerate();
        let (at, init) = inits.find(|(_, init)| writes(init) && !is_ours(init))?;
        let message = format!(
            "init of policy {} reads from {path} before the init container {} of StatefulSet {} can write there",
            policy.name,
            init.name(),
            set.name
        );
        Some(set.find(INIT_TOO_EARLY, &["spec", "template", "spec", "initContainers", &at.to_string()], message))
    })
}

/// Whether this line of a command reads a file at this path or below it. A line that may write there does not count.
fn reads(line: &str, path: &str) -> bool {
    const WRITE: [&str; 10] = ["cp", "mv", "ln", "rm", "tee", "touch", "mkdir", "install", "chown", "chmod"];
    let line = line.trim();
    let may_write = line.contains('>') || line.split([' ', ';', '(', '&']).any(|word| WRITE.contains(&word));
    let is_name = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    let is_path = |at: usize| {
        let (before, rest) = line.split_at_checked(at).unwrap_or_default();
        let is_whole = !before.ends_with(|c: char| is_name(c) || c == '/' || c == '}');
        is_whole && !before.contains(" #") && !rest.get(path.len()..).unwrap_or_default().starts_with(is_name)
    };
    !line.starts_with('#') && !may_write && line.match_indices(path).any(|(at, _)| is_path(at))
}

fn own_startup_probe(set: &Guarded<'_>, policy: &Policy) -> Option<Breach> {
    let hook = policy.hooks.rejoin.as_ref().or(policy.hooks.join.as_ref());
    let (at, container) = set.hook_container(hook.and_then(|hook| hook.container.as_ref()))?;
    let probe = container.startup_probe().filter(|probe| !probe.is_empty())?;
    // The guardian's own probe was written for this policy, or for an earlier one.
    let is_ours = probe.program() == Some(names::RUNNER);
    (policy.ready_after.is_some() && !is_ours && !policy.protect.overrides).then(|| {
        let message = format!("the container {} has a startupProbe, and policy {} has readyAfter", container.name(), policy.name);
        set.find(OWN_STARTUP_PROBE_STAYS, &in_container(&at, &["startupProbe"]), message)
    })
}

/// Reports a liveness probe that would restart a pod while a hook may still be running.
fn liveness(set: &Guarded<'_>, policy: &Policy) -> Option<Breach> {
    let mut joining = policy.hooks.all().into_iter().filter(|(name, _)| HookKind::find(name).is_some_and(|terms| terms.joins()));
    joining.find_map(|(name, hook)| {
        let (at, container) = set.hook_container(hook.container.as_ref())?;
        let own = container.startup_probe().filter(|probe| !probe.is_empty());
        // `readyAfter` adds a startup probe that succeeds after some time. A command of the user's own comes after it.
        let waits = policy.ready_after.is_some() && (own.is_none() || policy.protect.overrides);
        let ours = if waits { ready_within(policy, own.unwrap_or(Probe::absent())) } else { Duration::ZERO };
        let own = own.filter(|probe| !waits || probe.exec().is_some()).map(patience).unwrap_or_default();
        let allowed = patience(container.liveness_probe()?).saturating_add(ours).saturating_add(own);
        (allowed < hook.timeout).then(|| {
            let message = format!(
                "the liveness probe of the container {} gives up after {} s, but hooks.{name} of policy {} may take {} s",
                container.name(),
                allowed.as_secs(),
                policy.name,
                hook.timeout.as_secs()
            );
            set.find(LIVENESS_UNDER_HOOK, &in_container(&at, &["livenessProbe"]), message)
        })
    })
}
