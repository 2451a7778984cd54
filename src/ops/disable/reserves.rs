//! Removes the reserves of a namespace, because nothing would end the read-only mode of a database without the controller.

use std::sync::Arc;

use guardian_core::guard_status;
use guardian_core::ledger::Reserve;
use guardian_core::policy::Policy;

use crate::plumbing::cluster::Cluster;
use crate::plumbing::emptied::container;
use crate::plumbing::exec::{self, Direct};
use crate::plumbing::failure::Failure;
use crate::plumbing::set::Set;

/// The StatefulSets with a reserve, and their policies.
pub(crate) struct Reserves(Vec<(Set, Arc<Policy>)>);

impl Reserves {
    /// Finds them while the namespace is still enabled. A user who may not read them can still disable it.
    pub(crate) async fn find(cluster: &Cluster, namespace: &str) -> Self {
        let mut found = Vec::new();
        let sets = cluster.sets(namespace).await.unwrap_or_default();
        for guarded in sets.iter().filter(|set| guard_status::record(set).is_some()) {
            let Ok(set) = Set::open(cluster, namespace, guarded.name()).await else { continue };
            if set.ledger().await.is_ok_and(|ledger| ledger.state.capacity.has_reserve()) {
                match async { set.policy(&set.observe().await?).await }.await {
                    Ok(policy) => found.push((set, policy)),
                    Err(error) => warn(set.name(), &error),
                }
            }
        }
        Self(found)
    }

    /// Removes them. The controller must have stopped, or it would create them again.
    pub(crate) async fn remove(&self) {
        for (set, policy) in &self.0 {
            let Some(removal) = policy.reserve_removal() else { continue };
            let probe = &removal.probe;
            let container = container(set, policy, probe.container.as_ref());
            let command =
                Direct { name: "reserve", program: &probe.program, container, env: &removal.env, timeout: probe.timeout };
            for pod in set.pod_names() {
                match command.run(set, &pod, exec::tools_of(set, &pod).await).await {
                    Ok(output) if Reserve::parse(&output, "").is_some() => say!("The reserve of {pod} is removed."),
                    Ok(_) => warn(&pod, &"the command `reserve` has printed no result".into()),
                    Err(error) => warn(&pod, &error.to_string().into()),
                }
            }
        }
    }
}

fn warn(name: &str, error: &Failure) {
    say!("Warning: the reserve of {name} is not removed: {error}. docs/running-out.md shows how to do that by hand");
}
