//! Shows the problems of each StatefulSet to kubectl, as Warning Events and in an annotation.

use std::collections::BTreeMap;

use guardian_controller::events::{self, EventContent};
use guardian_objects::{StatefulSet, names};
use guardian_status::SetSummary;
use guardian_status::bulletin::{Bulletin, Due, Warning};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::events::v1::Event;
use kube::api::{Patch, PatchParams, PostParams};
use serde_json::json;

use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::failure::Failure;

/// A round writes to this many StatefulSets, so that the first one in a large cluster delays no notification.
const SETS_IN_ROUND: usize = 20;
/// The pause for a StatefulSet after a failed request, as in a namespace without the controller's RoleBinding.
const RETRY_AFTER: SignedDuration = SignedDuration::from_mins(1);

pub(super) struct Publisher<'a> {
    cluster: &'a Cluster,
    /// The name of this controller.
    identity: &'a str,
    /// By the UID of the StatefulSet.
    sets: BTreeMap<String, Published>,
}

#[derive(Default)]
struct Published {
    bulletin: Bulletin,
    retry_at: Timestamp,
}

impl<'a> Publisher<'a> {
    pub(super) const fn new(cluster: &'a Cluster, identity: &'a str) -> Self {
        Self { cluster, identity, sets: BTreeMap::new() }
    }

    pub(super) async fn publish(&mut self, sets: impl Iterator<Item = &SetSummary>, now: Timestamp) {
        let mut before = std::mem::take(&mut self.sets);
        let mut written = 0;
        for set in sets {
            let mut published = before.remove(set.object.uid()).unwrap_or_default();
            let due = published.bulletin.update(set, now);
            let has_news = !due.warnings.is_empty() || due.health != set.published_health;
            if has_news && written < SETS_IN_ROUND && now >= published.retry_at {
                written += 1;
                if let Err(error) = self.write(set, &due, &mut published.bulletin, now).await {
                    let why = error.to_string();
                    tracing::warn!(namespace = set.namespace.name, set = set.name(), why, "kubectl does not show its health");
                    published.retry_at = now + RETRY_AFTER;
                }
            }
            self.sets.insert(set.object.uid().to_owned(), published);
        }
    }

    /// The annotation comes first, because a quota can refuse Events.
    async fn write(&self, set: &SetSummary, due: &Due, bulletin: &mut Bulletin, now: Timestamp) -> Result<(), Failure> {
        if due.health != set.published_health {
            let patch =
                Patch::Merge(json!({"metadata": {"uid": set.object.uid(), "annotations": {(names::HEALTH): due.health}}}));
            let sets = self.cluster.api_for::<StatefulSet>(&set.namespace.name);
            call("annotate the StatefulSet", sets.patch_status(set.name(), &PatchParams::default(), &patch)).await?;
        }
        for warning in &due.warnings {
            self.warn(set, warning, now).await?;
            bulletin.warned(warning, now);
        }
        Ok(())
    }

    async fn warn(&self, set: &SetSummary, warning: &Warning, now: Timestamp) -> Result<(), Failure> {
        let namespace = &set.namespace.name;
        let regarding = events::object("apps/v1", "StatefulSet", set.name(), set.object.uid());
        let content =
            EventContent { warning: true, reason: &warning.reason, action: "report", note: &warning.note, id: fastrand::u64(..) };
        let event = content.event(namespace, &regarding, self.identity, now);
        call("create an Event", self.cluster.api::<Event>(namespace).create(&PostParams::default(), &event)).await.map(drop)
    }
}
