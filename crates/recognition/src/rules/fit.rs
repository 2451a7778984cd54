//! A policy that does not suit the database, the chart or the image of its StatefulSet.
//!
//! The webhook repeats each message up to its first colon, so that part has to make sense alone.

use guardian_objects::{Service, names, sends_to};

use super::objects::{Breach, Guarded, Subject, in_container};
use super::rule::{ENGINE_CONFLICT, PINNED_SERVICE, WRONG_DATABASE};
use crate::{Database, SENTINEL_HOST};

/// Reports a built-in policy that cannot be used at all. Nothing else about such a pair is of interest.
pub fn check(set: &Guarded<'_>) -> Option<Breach> {
    wrong_database(set).or_else(|| wrong_container(set)).or_else(|| conflict(set))
}

fn wrong_database(set: &Guarded<'_>) -> Option<Breach> {
    let policy = set.policy?;
    let engine = policy.engine()?.name;
    let (wanted, runs) = (Database::of_engine(engine)?.title(), crate::another_database(engine, set.set)?);
    let message = format!("policy {} is for {wanted}, but StatefulSet {} runs {runs}", policy.name, set.name);
    Some(set.find(WRONG_DATABASE, &["metadata", "labels"], message))
}

fn wrong_container(set: &Guarded<'_>) -> Option<Breach> {
    let policy = set.policy?;
    let found = set.recognised()?;
    let wanted = Database::of_engine(policy.unadapted_origin()?.engine)?;
    let (at, container) = set.hook_container(None)?;
    let own = container.name();
    let right = found.container.name();
    (wanted.may_run_in(found.container) && !wanted.may_run_in(container)).then(|| {
        let message = format!(
            "the hooks of policy {} run in the container {own}, but {} runs in {right}: write `container: {right}`",
            policy.name,
            wanted.title()
        );
        set.find(WRONG_DATABASE, &in_container(&at, &[]), message)
    })
}

/// A copy without `copyOf` whose scripts were changed is not judged, because its owner may have adapted it to the chart.
fn conflict(set: &Guarded<'_>) -> Option<Breach> {
    let (origin, found) = (set.policy?.unadapted_origin()?, set.recognised()?);
    let why = found.conflict(origin.engine).filter(|_| !origin.with.contains_key(SENTINEL_HOST))?;
    let instead = found.basic().map_or_else(|_| "exclude it from the policy".to_owned(), |it| format!("use {}", it.name));
    let message = format!("{} does not fit StatefulSet {}, because {why}: {instead}", origin.engine, set.name);
    Some(set.find(ENGINE_CONFLICT, &["spec"], message))
}

/// Reports a Service for writers that stays with the first pod when the policy moves the primary away from it.
pub fn pinned_service(set: &Guarded<'_>) -> Option<Breach> {
    let moves_role = set.policy.filter(|policy| policy.hooks.switchover.is_some() || policy.hooks.failover.is_some());
    // The clients of the other databases find the primary themselves, and a basic policy only asks the chart's own manager.
    let needs_primary = !set.recognised()?.database.description.replica_with.is_empty();
    let policy = moves_role.filter(|policy| needs_primary && !set.has_basic_policy() && !policy.moves_pinned_services())?;
    let first = set.first_ordinal();
    let pinned_to = |ordinal: u64| set.services().find(|(_, service)| is_pinned(service, set, ordinal));
    let (at, service) = pinned_to(first)?;
    // A chart can have one Service for each pod.
    if set.replicas() <= 1 || pinned_to(first + 1).is_some() {
        return None;
    }
    let message = format!(
        "the Service {} selects only the pod {}-{first}, but policy {} moves the primary to other pods",
        service.name(),
        set.name,
        policy.name
    );
    Some(PINNED_SERVICE.finding(Subject::Service(at), &["spec", "selector"], message))
}

fn is_pinned(service: &Service, set: &Guarded<'_>, ordinal: u64) -> bool {
    let selector = service.selector();
    let [by_name, by_index, ..] = names::PER_POD;
    let is_selected =
        selector.get(by_name) == Some(&format!("{}-{ordinal}", set.name)) || selector.get(by_index) == Some(&ordinal.to_string());
    is_selected && sends_to(&selector, &set.pod_labels())
}
