//! Which databases stop without a majority of their members.

use guardian_policy::{Logic, Policy, Quorum};

use super::{Database, Recognised};

/// Whether a member still counts for the majority after its pod is gone. A member of Galera that stops cleanly leaves its cluster.
pub fn may_need_majority(policy: &Policy) -> bool {
    let has_quorum = policy.protect.quorum == Some(Quorum::Majority);
    let Some(database) = policy.engine().and_then(|engine| Database::of_engine(engine.name)) else { return has_quorum };
    (has_quorum || database.description.elects) && !database.has(Logic::Galera)
}

impl Recognised<'_> {
    /// Whether the settings make each pod a controller of Kafka, which may be a broker too.
    pub fn has_only_kafka_controllers(&self) -> bool {
        let roles = [self.settings.after("process.roles="), self.settings.after("process_roles=")].concat();
        !roles.is_empty() && roles.iter().all(|rest| rest.split(' ').next().is_some_and(|roles| roles.contains("controller")))
    }
}
