//! The pod that renames or removes the files on the volumes of one pod of the database.

use serde_json::{Value, json};

use super::pods::HiddenPod;
use super::resources::Allowance;
use super::volumes::{DataMount, Server};
use crate::ledger::SideName;
use crate::pod_template::members;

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
        let user_of = |side| self.server(side).set.pod().user_of(self.server(side).container);
        let is_same_user = user_of(SideName::Old) == user_of(SideName::New);
        if is_same_user { self.image_side.as_str() } else { side.as_str() }
    }

    /// Plans it for these mounts.
    pub fn manifest(&self, mounts: &[DataMount], id: &str, name: &str) -> Value {
        let mut planned = HiddenPod::of_pod(json!({"spec": self.spec()}), id, name).with_mounts(mounts);
        let mut sides = vec![SideName::Old, SideName::New];
        sides.retain(|side| self.container_for(*side) == side.as_str());
        let resources = if self.beside.is_some() { self.allowance.small() } else { self.allowance.share(sides.len() as u64) };
        let container = |side: SideName| {
            let mut container = planned.server();
            json_patch::merge(&mut container, &members(self.server(self.image_side).view().0, &["image", "imagePullPolicy"]));
            let wait = ["sh", "-c", "trap 'exit 0' TERM; while :; do sleep 3600 & wait; done"];
            let context = self.security_context(side);
            json_patch::merge(
                &mut container,
                &json!({"name": side.as_str(), "command": wait, "securityContext": context, "resources": resources}),
            );
            container
        };
        let containers: Vec<Value> = sides.into_iter().map(container).collect();
        json_patch::merge(&mut planned.manifest, &json!({"spec": {"containers": containers}}));
        planned.within(&self.allowance).manifest
    }

    const fn server(&self, side: SideName) -> Server<'a> {
        match side {
            SideName::Old => self.old,
            SideName::New => self.new,
        }
    }

    fn security_context(&self, side: SideName) -> Value {
        let server = self.server(side);
        let of_pod = server.set.pod().security_context();
        let mut context = members(of_pod, &["runAsUser", "runAsGroup", "runAsNonRoot", "seccompProfile", "seLinuxOptions"]);
        if server.view().security_context().is_object() {
            json_patch::merge(&mut context, server.view().security_context());
        }
        context
    }

    fn spec(&self) -> Value {
        let template = self.server(self.image_side).set.pod();
        let mut spec =
            members(template.0, &["imagePullSecrets", "nodeSelector", "tolerations", "runtimeClassName", "serviceAccountName"]);
        let mut context = match self.beside {
            None => members(template.security_context(), &["fsGroup", "fsGroupChangePolicy"]),
            Some(_) => json!({}),
        };
        let groups: Vec<u64> = [self.old, self.new].iter().filter_map(|server| server.set.pod().fs_group()).collect();
        json_patch::merge(&mut context, &json!({"supplementalGroups": groups}));
        let affinity = self.beside.map(affinity_to).or_else(|| template.node_affinity().cloned());
        let own = json!({
            "securityContext": context, "affinity": {"nodeAffinity": affinity}, "automountServiceAccountToken": false,
            "enableServiceLinks": false, "restartPolicy": "Never", "terminationGracePeriodSeconds": 5, "containers": [{}],
        });
        json_patch::merge(&mut spec, &own);
        spec
    }
}

fn affinity_to(node: &str) -> Value {
    let terms = json!([{"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node]}]}]);
    json!({"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}})
}
