//! Which databases the built-in policies cannot dump, although they have that task.

use guardian_policy::Logic;

use super::support::Release;
use super::{Arrangement, Recognised};

/// The oldest release of each server whose tools the task `dump` can use.
const OLDEST: [(&str, &str); 2] = [("MongoDB", "5.0"), ("Redis", "7.0")];

impl Recognised<'_> {
    /// Why the guardian cannot back it up, as far as its manifests show that, and what to use instead. The text has whole sentences.
    #[must_use]
    pub fn backup_obstacle(&self) -> Option<String> {
        let is_shard = self.database.has(Logic::MongoDb) && self.settings.says_any(&["--shardsvr", "--configsvr", "clusterRole"]);
        let what = if self.arrangement == Arrangement::RedisCluster {
            "Redis Cluster".to_owned()
        } else if is_shard {
            "a part of a sharded cluster".to_owned()
        } else {
            let release = Release::of(self.database, self.container)?;
            let (_, oldest) = OLDEST.iter().find(|(title, oldest)| release.is_older_than(title, oldest))?;
            format!("{release}, because its dumps need {oldest} or later")
        };
        Some(format!("The guardian cannot back up {what}. Use volume snapshots, or the tools of the database."))
    }
}

#[cfg(test)]
mod tests {
    use guardian_objects::Object;
    use serde_json::json;

    use crate::recognise;

    #[test]
    fn old_releases_and_shards_cannot_be_dumped() {
        for (image, argument, expected) in [
            ("mongo:4.4.29", "mongod", "MongoDB 4.4"),
            ("mongo:7.0", "--shardsvr", "sharded cluster"),
            ("redis:6.2", "redis-server", "Redis 6.2"),
            ("redis:7.4", "--cluster-enabled yes", "Redis Cluster"),
            ("mongo:7.0", "mongod", ""),
            ("redis:7-alpine", "redis-server", ""),
            ("valkey/valkey:8.1", "valkey-server", ""),
            ("postgres:13", "postgres", ""),
        ] {
            let template = json!({"spec": {"containers": [{"name": "db", "image": image, "args": [argument]}]}});
            let set = Object::from_json(json!({"kind": "StatefulSet", "spec": {"template": template}}));
            let said = recognise(&set, &[]).unwrap().backup_obstacle().unwrap_or_default();
            assert!(said.contains(expected) && said.is_empty() == expected.is_empty(), "{image}: {said}");
        }
    }
}
