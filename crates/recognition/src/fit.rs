//! Which built-in policy suits a StatefulSet, and which would work against it.
//!
//! Creating the data, managing the members and choosing the primary belong either to the chart or to the policy, and never to both. A full
//! policy does these jobs, and a basic one leaves them to the chart.

use guardian_objects::{Container, StatefulSet};
use guardian_policy::Policy;
use guardian_policy::{Engine, Logic};

use super::arrangement::{Arrangement, fixed_role, is_primary};
use super::container::names_a_tool;
use super::database::{self, Database, Unsupported, is_sentinel};
use super::{MissingPrograms, Recognised, kafka};

/// The key of `with` that names a Sentinel outside of the pods.
pub const SENTINEL_HOST: &str = "sentinelHost";

const SENTINEL: &str = "redis-sentinel";
const FAILOVER: &str = "redis-failover";

/// The name of the database that a StatefulSet runs, if nothing in any of its containers points to that of the built-in policy.
#[must_use]
pub fn another_database(engine: &str, set: &StatefulSet) -> Option<&'static str> {
    let wanted = Database::of_engine(engine)?;
    let containers = set.pod_spec().containers();
    // Sentinel has the image of the server, and an exporter beside it has the server's variables.
    let has_sentinel = containers.iter().any(is_sentinel);
    let may_serve = |container: &Container| !has_sentinel || !is_sentinel(container) && !names_a_tool(container.image_name());
    if containers.iter().any(|container| may_serve(container) && wanted.may_run_in(container)) {
        return None;
    }
    let unsupported = || containers.iter().find_map(Unsupported::of).map(|other| other.title);
    database::server(containers).map(|(database, _)| database.title()).or_else(unsupported)
}

/// Whether another pod of this StatefulSet can become the primary while the present one restarts.
#[must_use]
pub fn may_move_primary(policy: &Policy, set: &StatefulSet) -> bool {
    let elects = |found: Recognised<'_>| {
        let is_fixed =
            matches!(found.arrangement, Arrangement::Single | Arrangement::Nobody | Arrangement::FirstPod | Arrangement::TwoSets);
        found.database.description.elects || !is_fixed
    };
    let has_hook = policy.hooks.switchover.is_some() || policy.hooks.failover.is_some();
    set.replicas() > 1 && (has_hook || super::recognise(set, &[]).map_or(true, elects))
}

impl Recognised<'_> {
    /// The policy that leaves the cluster to the chart.
    ///
    /// # Errors
    /// The reason, as a clause, if there is none.
    pub fn basic(&self) -> Result<&'static Engine, String> {
        if kafka::rejects_hooks(self) {
            return Err(kafka::NO_LOGIN.to_owned());
        }
        if let Some(missing) = MissingPrograms::of(self.container).filter(MissingPrograms::prevents_guarding) {
            return Err(format!("the scripts cannot run in an image without {missing}: {}", missing.remedy()));
        }
        match self.arrangement {
            Arrangement::WithoutData(_) => Err(self.arrangement.to_string()),
            Arrangement::Sentinel { .. } => {
                Engine::find(SENTINEL).ok_or_else(|| format!("there is no built-in policy {SENTINEL}"))
            }
            _ => Ok(self.database.engine),
        }
    }

    /// The policy that would form the cluster, or add a failover, if the chart leaves that job to it.
    #[must_use]
    pub fn full(&self) -> Option<&'static Engine> {
        let is_redis = self.database.has(Logic::Redis);
        match self.arrangement {
            Arrangement::FirstPod if is_redis => Engine::find(FAILOVER),
            Arrangement::Nobody if is_redis && self.settings.says("min-replicas-to-write") => Engine::find(FAILOVER),
            Arrangement::Nobody => self.database.engines().find(|engine| !engine.is_basic()),
            _ => None,
        }
    }

    /// Whether all its pods are replicas of a primary in another StatefulSet.
    #[must_use]
    pub fn has_only_replicas(&self) -> bool {
        self.arrangement == Arrangement::TwoSets && !fixed_role(&self.settings).is_some_and(is_primary)
    }

    /// Whether it is a replica set of MongoDB, which may also have a single member.
    pub fn is_replica_set(&self) -> bool {
        self.database.has(Logic::MongoDb) && self.settings.says_any(&super::arrangement::REPLICA_SET)
    }

    /// The parts of a built-in policy that have no use or cannot work in this StatefulSet, or can lose writes, for `without`.
    #[must_use]
    pub fn unused_parts(&self, engine: &'static Engine) -> Vec<&'static str> {
        let unusable = engine.card.unusable.iter().filter(|unusable| self.settings.says_any(&unusable.given));
        let mut parts: Vec<&str> = unusable.flat_map(|unusable| &unusable.parts).map(String::as_str).collect();
        parts.extend(engine.card.can_lose_writes.iter().map(String::as_str));
        if self.database.has(Logic::Redis) && engine.name == self.database.engine.name {
            let is_no_cluster = self.arrangement != Arrangement::RedisCluster && self.settings.is_complete();
            parts.extend(is_no_cluster.then_some("preStop"));
            parts.extend(self.has_only_replicas().then_some("writes"));
        }
        parts
    }

    /// Why a built-in policy for this database would work against the StatefulSet, as a clause about the StatefulSet.
    #[must_use]
    pub fn conflict(&self, engine: &str) -> Option<String> {
        let wanted = Database::of_engine(engine).filter(|wanted| wanted.server() == self.database.server())?;
        let (is_all_seen, is_basic) = (self.settings.is_complete(), Engine::find(engine)?.is_basic());
        if wanted != self.database {
            return if wanted == wanted.server() {
                Some(format!("it is a {} cluster", self.database.title()))
            } else {
                is_all_seen.then(|| format!("it has no settings for {}", wanted.title()))
            };
        }
        if is_basic && kafka::rejects_hooks(self) {
            return Some(kafka::NO_LOGIN.to_owned());
        }
        let fits = match &self.arrangement {
            Arrangement::Sentinel { .. } => engine == SENTINEL,
            Arrangement::WithoutData(_) => false,
            _ if engine == SENTINEL => return Some("no Sentinel is found in its pods or the manifests".to_owned()),
            _ if is_basic => true,
            Arrangement::Single | Arrangement::Nobody | Arrangement::Itself => true,
            // The policies for Redis correct the role after each start. Those for the other databases create the replicas themselves.
            Arrangement::FirstPod => self.database.has(Logic::Redis),
            Arrangement::TwoSets | Arrangement::RedisCluster | Arrangement::Manager(_) | Arrangement::Chart(_) => false,
        };
        (!fits).then(|| self.arrangement.to_string())
    }
}
