//! The container of a database, as far as the scripts of a full policy depend on it.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::kubernetes::{self, image_name, list, text};

pub(super) struct Port<'s> {
    pub(super) name: Option<&'s str>,
    pub(super) number: u64,
}

pub(super) struct Volume<'s> {
    pub(super) name: &'s str,
    /// Where it is mounted.
    pub(super) path: &'s str,
}

/// What the scripts of a policy depend on.
pub(super) struct Server<'s> {
    /// Its container.
    pub(super) name: &'s str,
    /// The name of its image, without registry and tag.
    pub(super) image: &'s str,
    /// The other containers.
    pub(super) others: Vec<&'s str>,
    pub(super) ports: Vec<Port<'s>>,
    /// Its volumeClaimTemplates, of which the first one is the data.
    pub(super) volumes: Vec<Volume<'s>>,
    pub(super) environment: BTreeMap<&'s str, &'s str>,
    /// Where it mounts volumes, of whatever kind.
    pub(super) mounts: Vec<&'s str>,
    /// Whether there are more variables, from a ConfigMap or a Secret.
    pub(super) has_more: bool,
    pub(super) starts_together: bool,
}

impl<'s> Server<'s> {
    /// The server of a StatefulSet: the recognised container, or else the one with a volume, or else the one most like that of `example`.
    pub(super) fn of(set: &'s Value, recognised: Option<&'s Value>, example: Option<&Server<'_>>) -> Self {
        let containers = list(set, "/spec/template/spec/containers");
        let differs = |container: &&Value| {
            let (name, image) = (text(container, "/name"), image_name(container));
            let is_same = |example: &Server<'_>| name == example.name || image == example.image;
            let is_like = |example: &Server<'_>| image.contains(example.name) || image.contains(example.image);
            (volumes(set, container).is_empty(), !example.is_some_and(is_same), !example.is_some_and(is_like))
        };
        let container = recognised.or_else(|| containers.iter().min_by_key(differs)).unwrap_or(&Value::Null);
        let port = |port: &'s Value| {
            Some(Port { name: port.get("name").and_then(Value::as_str), number: port.get("containerPort")?.as_u64()? })
        };
        let name = text(container, "/name");
        Self {
            name,
            image: image_name(container),
            others: containers.iter().map(|container| text(container, "/name")).filter(|other| *other != name).collect(),
            ports: list(container, "/ports").iter().filter_map(port).collect(),
            volumes: volumes(set, container),
            environment: list(container, "/env")
                .iter()
                .map(|variable| (text(variable, "/name"), text(variable, "/value")))
                .collect(),
            mounts: list(container, "/volumeMounts").iter().map(|mount| text(mount, "/mountPath")).collect(),
            has_more: !list(container, "/envFrom").is_empty(),
            starts_together: text(set, "/spec/podManagementPolicy") == "Parallel",
        }
    }

    /// The port with the same purpose.
    pub(super) fn port(&self, wanted: &Port<'_>, theirs: &Server<'_>) -> Option<u64> {
        let same = |port: &&Port<'_>| port.number == wanted.number || wanted.name.is_some() && port.name == wanted.name;
        match (self.ports.iter().find(same), self.ports.as_slice()) {
            (Some(port), _) => Some(port.number),
            (None, [only]) if theirs.ports.len() == 1 => Some(only.number),
            _ => None,
        }
    }

    /// Whether the policy names its container.
    pub(super) fn is_named(&self, policy: &str) -> bool {
        policy.contains(&format!("\n    container: {}\n", self.name))
    }
}

/// The volumeClaimTemplates that a container mounts, in their order, and then its other PVCs.
fn volumes<'s>(set: &'s Value, container: &'s Value) -> Vec<Volume<'s>> {
    let claims = list(set, "/spec/volumeClaimTemplates").iter().map(|claim| text(claim, "/metadata/name"));
    let others = list(set, "/spec/template/spec/volumes").iter().filter(|volume| volume.get("persistentVolumeClaim").is_some());
    let claims = claims.chain(others.map(kubernetes::name_of));
    let mounted = |name| {
        let mount = list(container, "/volumeMounts").iter().find(|mount| text(mount, "/name") == name)?;
        Some(Volume { name, path: text(mount, "/mountPath") })
    };
    claims.filter_map(mounted).collect()
}
