//! Whether the manifests show that a crash loses acknowledged writes.

use guardian_objects::{Object, StatefulSet, Volume};
use guardian_policy::{Logic, Policy};

use super::{Launch, Recognised};

/// What to do about a Redis without an append-only file, as a sentence without its full stop.
pub const TURN_ON_APPEND_ONLY: &str = "Add `appendonly yes` to its configuration. If its pods have data, first run `CONFIG SET appendonly \
     yes` in each of them, or they restart empty";

impl Recognised<'_> {
    /// Whether the manifests have all that configures the server. A configuration file can also be in a Secret or in the image.
    pub fn sees_configuration(&self, set: &StatefulSet) -> bool {
        let volumes = set.pod_spec().volumes();
        let has_map = volumes.iter().any(|volume| volume.config_map().is_some());
        let is_configuration = |volume: &Volume| volume.secret().is_some() && volume.name().contains("conf");
        self.settings.is_complete() && (has_map || !self.settings.contains(".conf")) && !volumes.iter().any(is_configuration)
    }

    /// Whether a crash loses acknowledged writes. `others` are the objects of the namespace. In any doubt, the answer is no.
    pub fn lacks_durability(&self, set: &StatefulSet, others: &[&Object]) -> bool {
        if let Some(appends) =
            Launch::of(self.database, set.pod_spec(), self.container, others).and_then(|launch| launch.appends())
        {
            return !appends;
        }
        let Some(rules) = &self.database.description.durability else { return false };
        let says = |phrases: &[String]| self.settings.says_any(phrases);
        let image = self.container.image();
        let has_default = !rules.off_unless.is_empty()
            && !says(&rules.off_unless)
            && !rules.off_unless.iter().any(|word| image.contains(word))
            && self.sees_configuration(set);
        has_default || self.settings.unseen.is_empty() && says(&rules.off_with) && !says(&rules.on_with)
    }
}

/// Whether it is a full policy for Redis, which keeps the writes that a replica has only with an append-only file.
pub fn needs_append_only_file(policy: &Policy) -> bool {
    let full = policy.unadapted_origin().filter(|_| !policy.is_basic() && !policy.cache);
    full.and_then(|origin| super::Database::of_engine(origin.engine)).is_some_and(|database| database.has(Logic::Redis))
}
