//! Prepares a simulation from manifests, and from a saved ledger.

use std::path::Path;

use guardian_admission::guard_status::{self, GuardStatus, State};
use guardian_advice::simulation::{self, Options, Replayed, Report, Simulation};
use guardian_ledger::Ledger;
use guardian_objects::quantity::counted;
use guardian_objects::{ConfigMap, Object, StatefulSet, of_kind};
use guardian_policy::Policy;

use super::inject::{Manifests, applied};
use crate::plumbing::failure::Failure;
use crate::plumbing::manifests::{self, stored, the_set};

/// Simulates one scenario. `set` names the StatefulSet, if there are several.
pub(crate) fn scenario(manifests: &Manifests, set: Option<&str>, options: &Options) -> Result<Report, Failure> {
    with_simulation(manifests, set, |simulation| {
        simulation::simulate(simulation, options).map_err(|error| Failure::of(error.is_usage(), error))
    })
}

/// Simulates the events in the file with a ledger. It fails only if none of them can be simulated.
pub(crate) fn replay(manifests: &Manifests, set: Option<&str>, path: &Path, options: &Options) -> Result<Vec<Replayed>, Failure> {
    let ledger = read_ledger(path)?;
    let (played, failed) = with_simulation(manifests, set, |simulation| Ok(simulation::replay(&ledger, simulation, options)))?;
    match failed.first() {
        Some(why) if played.is_empty() => return Err(Failure::of(why.is_usage(), format!("no event can be simulated: {why}"))),
        Some(why) => say!("Warning: left out: {}. The first one: {why}", counted(failed.len(), "event")),
        None => {}
    }
    Ok(played)
}

/// Reads the ledger in a saved ConfigMap.
fn read_ledger(path: &Path) -> Result<Ledger, Failure> {
    let documents = manifests::read(&[path.to_owned()])?;
    let name = path.display().to_string();
    let is_ledger = |map: &Object| map.name().starts_with(guardian_ledger::NAME_PREFIX);
    let map = documents.iter().map(|document| stored(&document.value)).find(is_ledger);
    let data = map.map(|map| ConfigMap::from_json(map.into_json()).data());
    let data = data.filter(|data| !data.is_empty()).ok_or_else(|| {
        format!("{name} has no ledger: save one with `kubectl get configmap {}SET -o yaml`", guardian_ledger::NAME_PREFIX)
    })?;
    Ledger::read(&data).map_err(|error| format!("{name}: {error}").into())
}

/// Reads the StatefulSet as it would be admitted, with its policy and what is around it.
fn with_simulation<T>(
    manifests: &Manifests,
    set: Option<&str>,
    play: impl FnOnce(&Simulation<'_>) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let document = the_set(set, &manifests.documents)?;
    let set = applied(stored(&document.value).into_kind().unwrap_or_default());
    let namespace = manifests.namespace(document);
    let name = set.name();
    let settings = guardian_status::settings(None, StatefulSet::absent());
    let status = guard_status::of_new(&set, namespace, &manifests.facts, &settings);
    let status = status.map_err(|error| format!("StatefulSet {name}: {error}"))?;
    for warning in &status.warnings {
        say!("Warning: {name}: {warning}");
    }
    let nearby = manifests.documents.iter().filter(|document| manifests.namespace(document) == namespace);
    let nearby: Vec<Object> = nearby.map(|document| stored(&document.value)).collect();
    let services: Vec<_> = of_kind(&nearby).cloned().collect();
    let budgets: Vec<_> = of_kind(&nearby).cloned().collect();
    let others: Vec<_> = of_kind::<StatefulSet>(&nearby).filter(|other| other.name() != name).cloned().collect();
    let simulation = Simulation {
        set: &status.after,
        namespace,
        policy: guard(name, &status, manifests.policies(namespace).collect())?,
        services: &services,
        budgets: &budgets,
        others: &others,
    };
    play(&simulation)
}

/// The policy that applies to the StatefulSet.
fn guard<'p>(set: &str, status: &GuardStatus, policies: Vec<&'p Policy>) -> Result<&'p Policy, Failure> {
    let not = |because: String| Failure::from(format!("no policy guards StatefulSet {set}: {because}"));
    let Some((name, _)) = &status.policy else {
        let names: Vec<&str> = policies.iter().map(|policy| policy.name.as_str()).collect();
        return Err(not(if names.is_empty() {
            "there is no policy in its namespace".to_owned()
        } else {
            format!("compare its labels with the selector of {}", names.join(", "))
        }));
    };
    if status.state == State::NotApplicable {
        return Err(not(status.because()));
    }
    policies.into_iter().find(|policy| policy.name == *name).ok_or_else(|| not(status.because()))
}
