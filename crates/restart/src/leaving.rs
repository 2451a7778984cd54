//! The ways out: `guardian unguard` and `guardian disable`.
//!
//! The restart of `unguard` is a [first restart](super::first_restart) with a template that has lost the guardian's part.

use std::collections::BTreeMap;

use guardian_admission::{guard_status, in_place};
use guardian_objects::pinned::{Pin, Selector};
use guardian_objects::switching::{Switch, usual_selector};
use guardian_objects::{Container, EnvVar, Pod, Service, StatefulSet, names, sends_to};
use guardian_policy::{Policy, opt_out};
use serde_json::{Value, json};

use super::first_restart::{self, Annotations, Step};

/// The page with the changes that let a database serve without the guardian.
const PAGE: &str = "docs/leaving.md";

/// Words in a command line that leave the start of a cluster to the guardian, with what is not done without it, and the remedy.
const STARTED_BY_GUARDIAN: [(&str, &str, &str); 2] = [
    (
        "--group-replication-start-on-boot=OFF",
        "starts their Group Replication",
        "Let MySQL join at its start, with `group_replication_start_on_boot`, and start the group by hand after all pods were down",
    ),
    (
        "/run/mysqld/first",
        "chooses the first member after all were down",
        "Let the command line start the cluster in the pod whose grastate.dat has `safe_to_bootstrap: 1`",
    ),
];
/// The built-in policies that tell a Redis its primary, and that keep a key and a file of their own in it.
const FULL_REDIS: [&str; 2] = ["redis", "redis-failover"];

/// A part of the manifests that works only with the guardian.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dependence {
    /// What fails without the guardian, as a clause.
    pub harm: String,
    /// The change that ends this, as a sentence without its period.
    pub remedy: String,
}

/// Why the writes of a database would stop without the guardian. `primary` is the pod that accepts them now, if that is known.
#[must_use]
pub fn dependences(set: &StatefulSet, policy: Option<&Policy>, services: &[Service], primary: Option<&str>) -> Vec<Dependence> {
    let name = set.name();
    let fails_over = policy.is_some_and(|policy| policy.take_over().is_some());
    let misdirected = primary.filter(|_| fails_over).and_then(|primary| misdirected(set, services, primary));
    let primary = primary.unwrap_or("PRIMARY");
    let of_service = |(service, role): (&Service, String)| Dependence {
        harm: format!("Service {} selects the role {role} of StatefulSet {name}, which only the guardian sets", service.name()),
        remedy: format!(
            "In its selector, replace `{}: {role}` by `{}: POD`, with a pod that has this role. The primary is {primary}",
            names::ROLE,
            names::POD_NAME
        ),
    };
    let mut all: Vec<Dependence> = services_of_roles(set, services).map(of_service).chain(misdirected).collect();
    let own = guard_status::ejected(set).unwrap_or_else(|_| set.clone());
    let words: Vec<&str> = own.pod_spec().all_containers().flat_map(Container::command_and_args).collect();
    let line = words.join(" ");
    // A chart names the primary in a script or a configuration file.
    let has_files = own.pod_spec().volumes().iter().any(|volume| volume.config_map().is_some());
    let is_connected_by_us = (FULL_REDIS.contains(&engine(policy)) && !has_files) || waits_for_replica(&line);
    if set.replicas() > 1 && is_connected_by_us && !names_redis_primary(&line) {
        all.push(Dependence {
            harm: format!("only the guardian connects the replicas of StatefulSet {name} to their primary"),
            remedy: format!("Start all pods but {primary} with `--replicaof`, as {PAGE} shows"),
        });
    }
    for (_, task, remedy) in STARTED_BY_GUARDIAN.iter().filter(|(words, ..)| line.contains(words)) {
        let harm = format!("the pods of StatefulSet {name} wait for the guardian, which {task}");
        all.push(Dependence { harm, remedy: (*remedy).to_owned() });
    }
    if own.pod_spec().all_containers().any(mentions_our_files) {
        all.push(Dependence {
            harm: format!("the pods of StatefulSet {name} use files in {}, which only the guardian writes", names::MOUNT_PATH),
            remedy: "Give the containers these files from a ConfigMap, or from an init container of your own".to_owned(),
        });
    }
    all
}

fn engine(policy: Option<&Policy>) -> &'static str {
    policy.and_then(Policy::engine).map(|engine| engine.name).unwrap_or_default()
}

/// What the hooks of a built-in policy have written into the database, as a sentence.
#[must_use]
pub fn traces(policy: Option<&Policy>) -> Option<&'static str> {
    match engine(policy) {
        "postgres" => Some(
            "The settings `primary_conninfo` and `restore_command`, and a line for replication in pg_hba.conf, which the standbys need.",
        ),
        name if FULL_REDIS.contains(&name) => {
            Some("The key `guardian` in Redis, and a file guardian-epoch beside its data. You can delete both.")
        }
        _ => None,
    }
}

/// The Services whose author selects a role of this StatefulSet, with that role. One that the guardian has moved there is moved back instead.
pub fn services_of_roles<'s>(set: &StatefulSet, services: &'s [Service]) -> impl Iterator<Item = (&'s Service, String)> {
    let own = services_of(set, services).filter(|(service, _)| service.annotation(names::PINNED).is_none());
    own.filter_map(|(service, mut selector)| Some((service, selector.remove(names::ROLE)?)))
}

/// The pods of this StatefulSet that a Service selects by name, now or after it is moved back. No role may move away from them.
#[must_use]
pub fn pinned_pods(set: &StatefulSet, services: &[Service]) -> Vec<String> {
    let pin = |(service, selector): (&Service, Selector)| {
        service.annotation(names::PINNED).and_then(Pin::parse).or_else(|| Pin::of(&selector))
    };
    services_of(set, services).filter_map(pin).map(|pin| pin.pod(set.name())).collect()
}

/// The user has replaced a role by the name of a pod, and a failover has moved the primary since.
fn misdirected(set: &StatefulSet, services: &[Service], primary: &str) -> Option<Dependence> {
    let is_moved = services_of(set, services).any(|(service, _)| service.annotation(names::PINNED).is_some());
    let pinned = pinned_pods(set, services);
    let first = pinned.first().filter(|_| !is_moved && pinned.iter().all(|pod| pod != primary))?;
    Some(Dependence {
        harm: format!("a Service selects {first} by name, but the primary is {primary}"),
        remedy: format!("Write `{}: {primary}` into its selector", names::POD_NAME),
    })
}

/// The Services that can lead to pods of this StatefulSet, with the selector that they have outside of a switchover.
pub fn services_of<'s>(set: &StatefulSet, services: &'s [Service]) -> impl Iterator<Item = (&'s Service, Selector)> {
    let labels = set.pod_labels();
    let with_selector =
        |service: &'s Service| (service, usual_selector(Switch::of(&service.annotations()).as_ref(), service.selector()));
    services.iter().map(with_selector).filter(move |(_, selector)| sends_to(selector, &labels))
}

fn waits_for_replica(line: &str) -> bool {
    let words: Vec<&str> = line.split_whitespace().collect();
    words.windows(2).any(|pair| matches!(pair, ["--min-replicas-to-write", count] if *count != "0"))
}

/// Redis has no replica after a restart, unless its command line names a primary.
fn names_redis_primary(line: &str) -> bool {
    ["replicaof", "slaveof", "cluster-enabled"].iter().any(|word| line.contains(word))
}

fn mentions_our_files(container: &Container) -> bool {
    let folder = format!("{}/", names::MOUNT_PATH);
    let begins_path =
        |text: &str| text.split(|c: char| c.is_whitespace() || "='\":<(".contains(c)).any(|word| word.starts_with(&folder));
    let values = container.env().iter().filter_map(EnvVar::value);
    let is_own_mount = container.mounts().iter().any(|mount| mount.path().starts_with(names::MOUNT_PATH));
    !is_own_mount && container.command_and_args().into_iter().chain(values).any(begins_path)
}

/// The error of a command that refuses because of these.
#[must_use]
pub fn refusal(dependences: &[Dependence]) -> String {
    let lines: String = dependences.iter().map(|it| format!("\n  - {}. {}.", it.harm, it.remedy)).collect();
    format!(
        "writes would stop without the guardian:{lines}\nNothing was changed. {PAGE} has the order of these changes. To go on without \
         them, add --accept-outage"
    )
}

/// The merge patch that excludes a StatefulSet from all policies, and leaves its template alone.
#[must_use]
pub fn exclude(set: &StatefulSet) -> Value {
    json!({"metadata": {"annotations": exclusion(set)}})
}

/// The StatefulSet as its policy would select it, whoever has excluded it.
#[must_use]
pub fn without_exclusion(set: &StatefulSet) -> StatefulSet {
    let mut included = set.clone();
    included.annotations_mut().retain(|key| key != names::INJECT);
    included
}

/// An exclusion that the user has written stays the user's.
fn exclusion(set: &StatefulSet) -> Annotations {
    if opt_out::is_out(&set.annotations()) {
        return Annotations::new();
    }
    Annotations::from([(names::INJECT, Some("false".to_owned())), (names::UNGUARDED, Some("true".to_owned()))])
}

/// The merge patch that excludes a StatefulSet and has the webhook remove the guardian's part, while no pod is replaced yet.
#[must_use]
pub fn begin(set: &StatefulSet, now: &str) -> Value {
    first_restart::with_changed_template(set, exclusion(set), Some(now))
}

/// The merge patch for a template that has lost the guardian's part in another way, while some pods still have it.
#[must_use]
pub fn resume(set: &StatefulSet) -> Value {
    first_restart::with_changed_template(set, exclusion(set), set.template().annotation(names::RESTARTED_AT))
}

/// Whether the runner is the `preStop` of this container.
#[must_use]
pub fn stops_through_runner(container: &Container) -> bool {
    container.pre_stop().is_some_and(|handler| handler.program() == Some(names::RUNNER))
}

/// The merge patch that ends a first restart whose pods cannot start. With the restart mark of the `earlier` pod, that keeps running.
#[must_use]
pub fn take_back(set: &StatefulSet, earlier: Option<&Pod>) -> Value {
    first_restart::with_changed_template(set, exclusion(set), earlier.and_then(|pod| pod.annotation(names::RESTARTED_AT)))
}

/// Whether [`take_back`] gives the StatefulSet the template of this pod again, so that the pod keeps running. That holds for a pod
/// without the guardian's part that a restart has not reached, unless its owner has changed the template, too.
#[must_use]
pub fn returns_to(set: &StatefulSet, pod: &Pod) -> bool {
    let is_before_restart = pod.annotation(names::RESTARTED_AT) != set.template().annotation(names::RESTARTED_AT);
    let starts_alike = |own: &Container| {
        let running = pod.spec().container(own.name());
        let has_same_program = running.image() == own.image() && running.command_and_args() == own.command_and_args();
        has_same_program && own.env().iter().all(|variable| running.env().contains(variable))
    };
    is_before_restart && set.pod_spec().containers().iter().all(starts_alike) && !in_place::has_runner_volume(pod)
}

/// Whether a pod does not come up by itself, so that waiting for it is useless, and replacing it interrupts nothing.
#[must_use]
pub fn is_down(pod: &Pod) -> bool {
    let keeps_crashing = pod.statuses().iter().any(|status| status.waiting_reason() == "CrashLoopBackOff");
    !pod.is_deleted() && !pod.is_ready() && (pod.phase() == "Pending" || keeps_crashing)
}

/// The next step of the restart. The `down` pods that still have the guardian's part come first, because they may be waiting for it.
#[must_use]
pub fn next(set: &StatefulSet, pods: &BTreeMap<u32, first_restart::Pod>, down: &[u32]) -> Step {
    let is_left = |ordinal: &u32| pods.get(ordinal).is_some_and(|pod| !pod.is_updated) && first_restart::reaches(set, *ordinal);
    let Some(ordinal) = down.iter().copied().filter(is_left).min().filter(|_| set.present_revision().is_some()) else {
        return first_restart::next(set, pods);
    };
    let partition = ordinal.saturating_sub(set.first_ordinal());
    if partition >= set.partition() {
        return Step::Delete(ordinal);
    }
    // Below the partition, Kubernetes would create the pod from its old template again. A lower partition also releases the pods above
    // this one, which may be the last ones that run.
    let would_release_others = pods.range(ordinal + 1..).any(|(_, pod)| !pod.is_updated);
    if would_release_others { Step::TakeOver } else { Step::Lower { partition, ordinal } }
}

/// The refusal if the user's own partition would leave the guardian's part in some of these pods.
#[must_use]
pub fn held_by_partition(set: &StatefulSet, pods: &BTreeMap<u32, Pod>) -> Option<String> {
    let is_held = |(ordinal, pod): &(&u32, &Pod)| in_place::has_runner_volume(pod) && !first_restart::reaches(set, **ordinal);
    let held: Vec<&str> = pods.iter().filter(is_held).map(|(_, pod)| pod.name()).collect();
    (!held.is_empty()).then(|| {
        format!(
            "the partition of StatefulSet {} would keep the guardian's part in {}. Finish that update first, by setting \
             `updateStrategy.rollingUpdate.partition` to 0",
            set.name(),
            held.join(", ")
        )
    })
}

/// Why a database is not whole after its restart, given the primaries that a StatefulSet had before, and those that it has now.
#[must_use]
pub fn broken_roles(before: &[String], now: &[String]) -> Option<String> {
    match (before, now) {
        ([_, ..], []) => Some("no pod is a primary".to_owned()),
        ([_], [_, _, ..]) => Some(format!("several pods are primaries: {}", now.join(", "))),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
