//! Services that lead clients to the wrong pod: to a server with other data, or to a replica that refuses their writes.

use guardian_objects::{Service, StatefulSet, names, sends_to};
use guardian_policy::Logic;

use super::arrangement::{fixed_role, is_primary};
use super::container::has_word;
use super::{Arrangement, Recognised, image_names};

/// Words in the name of a Service whose clients only read, or are no clients of the database.
const NOT_FOR_WRITERS: [&str; 12] =
    ["read", "reader", "readers", "readonly", "ro", "r", "replica", "replicas", "slave", "any", "metrics", "exporter"];

impl Recognised<'_> {
    /// Whether each pod of the StatefulSet would be a database of its own. An image that the user has built may join a cluster by itself.
    pub fn runs_separate_servers(&self, set: &StatefulSet) -> bool {
        let database = self.database;
        let can_stand_alone =
            !database.description.replica_with.is_empty() || database.has(Logic::MongoDb) && !self.is_replica_set();
        let has_no_replicas = match self.arrangement {
            Arrangement::Nobody => true,
            Arrangement::TwoSets => fixed_role(&self.settings).is_some_and(is_primary),
            _ => false,
        };
        set.replicas() > 1
            && can_stand_alone
            && has_no_replicas
            && self.settings.unseen.is_empty()
            && !self.settings.says("group_replication_")
            && image_names(self.container.image(), database)
    }

    /// The Service that sends writers to every pod, if they have no Service that leads only to the primary.
    pub fn service_to_all_pods<'s>(set: &StatefulSet, services: &[&'s Service]) -> Option<&'s Service> {
        let labels = set.pod_labels();
        let selecting = || services.iter().copied().filter(|service| sends_to(&service.selector(), &labels));
        let chooses_pods = |service: &Service| {
            [names::POD_NAME, names::POD_INDEX, names::ROLE].iter().any(|key| service.selector().contains_key(*key))
        };
        let is_for_writers = |service: &&Service| !service.is_headless() && !has_word(service.name(), &NOT_FOR_WRITERS);
        selecting().find(is_for_writers).filter(|_| set.replicas() > 1 && !selecting().any(chooses_pods))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::recognise;

    #[test]
    fn a_service_to_all_pods_leads_writers_to_a_replica() {
        for (image, follow) in [
            ("postgres:17", "pg_basebackup -R -h db-0.db"),
            ("mysql:8.4", "change replication source to source_host='db-0.db'"),
            ("redis:7", "redis-server --replicaof db-0.db 6379"),
        ] {
            let server = json!({"name": "db", "image": image, "command": ["sh", "-c", follow]});
            let template = json!({"metadata": {"labels": {"app": "db"}}, "spec": {"containers": [server]}});
            let set = StatefulSet::from_json(json!({"metadata": {"name": "db"}, "spec": {"replicas": 2, "template": template}}));
            assert_eq!(recognise(&set, &[]).unwrap().arrangement, Arrangement::FirstPod, "{image}");
            for (name, is_wrong) in [("db", true), ("db-read", false)] {
                let service = Service::from_json(json!({"metadata": {"name": name}, "spec": {"selector": {"app": "db"}}}));
                assert_eq!(Recognised::service_to_all_pods(&set, &[&service]).is_some(), is_wrong, "{image}, {name}");
            }
        }
    }
}
