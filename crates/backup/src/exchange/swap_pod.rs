//! The pod that renames or removes the files on the volumes of one pod of the database.

use guardian_ledger::SideName;
use guardian_objects::pod_template::with_only;
use guardian_objects::{Container, Pod, PodSecurityContext, PodSpec, SecurityContext};
use serde_json::{Value, json};

use super::pods::HiddenPod;
use super::resources::Allowance;
use super::volumes::{DataMount, Server};

/// Only its owner may move a data directory. So the pod has a container for each side, unless both run as the same user.
#[derive(Clone, Copy, Debug)]
pub struct SwapPod<'a> {
    /// The server of the old side.
    pub old: Server<'a>,
    /// The server of the new side.
    pub new: Server<'a>,
    /// The side whose image and scheduling it has, and to whose group the volumes are given.
    pub image_side: SideName,
    /// The node of a running pod that has the same volumes. Their group is then left alone.
    pub beside: Option<&'a str>,
    /// What it may ask for.
    pub allowance: Allowance<'a>,
}

impl<'a> SwapPod<'a> {
    /// The name of the container that runs as the user of a side.
    pub fn container_for(&self, side: SideName) -> &'static str {
        let user_of = |side| self.server(side).set.pod_spec().user_of(self.server(side).container);
        let is_same_user = user_of(SideName::Old) == user_of(SideName::New);
        if is_same_user { self.image_side.as_str() } else { side.as_str() }
    }

    /// Plans it for these mounts.
    pub fn manifest(&self, mounts: &[DataMount], id: &str, name: &str) -> Pod {
        let mut planned = HiddenPod::of_spec(&self.spec(), id, name).with_mounts(mounts);
        let mut sides = vec![SideName::Old, SideName::New];
        sides.retain(|side| self.container_for(*side) == side.as_str());
        let resources = if self.beside.is_some() { self.allowance.small() } else { self.allowance.share(sides.len() as u64) };
        let image = with_only(self.server(self.image_side).container(), &["image", "imagePullPolicy"]);
        let container = |side: SideName| {
            let mut container = planned.server();
            container.merge(image.as_json());
            let wait = ["sh", "-c", "trap 'exit 0' TERM; while :; do sleep 3600 & wait; done"];
            let context = self.security_context(side);
            container.merge(&json!({"name": side.as_str(), "command": wait, "securityContext": context, "resources": resources}));
            container
        };
        let containers: Vec<Container> = sides.into_iter().map(container).collect();
        planned.manifest.spec_mut().or_create().containers_mut().set(containers);
        planned.within(&self.allowance).manifest
    }

    const fn server(&self, side: SideName) -> Server<'a> {
        match side {
            SideName::Old => self.old,
            SideName::New => self.new,
        }
    }

    fn security_context(&self, side: SideName) -> SecurityContext {
        let server = self.server(side);
        server.set.pod_spec().effective_security_context(server.container)
    }

    fn spec(&self) -> PodSpec {
        let template = self.server(self.image_side).set.pod_spec();
        let mut spec =
            with_only(template, &["imagePullSecrets", "nodeSelector", "tolerations", "runtimeClassName", "serviceAccountName"]);
        let mut context = match self.beside {
            None => with_only(template.security_context(), &["fsGroup", "fsGroupChangePolicy"]),
            Some(_) => PodSecurityContext::default(),
        };
        let groups: Vec<u64> =
            [self.old, self.new].iter().filter_map(|server| server.set.pod_spec().security_context().fs_group()).collect();
        context.supplemental_groups_mut().set(groups);
        let affinity = self.beside.map(affinity_to).or_else(|| template.node_affinity().cloned());
        let own = json!({
            "securityContext": context, "affinity": {"nodeAffinity": affinity}, "automountServiceAccountToken": false,
            "enableServiceLinks": false, "restartPolicy": "Never", "terminationGracePeriodSeconds": 5, "containers": [{}],
        });
        spec.merge(&own);
        spec
    }
}

fn affinity_to(node: &str) -> Value {
    let terms = json!([{"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node]}]}]);
    json!({"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}})
}
