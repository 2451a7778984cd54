//! The container of a database, as far as the scripts of a full policy depend on it.

use std::collections::BTreeMap;

use guardian_objects::{Container, ContainerPort, Mount, StatefulSet};

pub(super) struct Port<'s> {
    /// It is empty if the port has none.
    pub(super) name: &'s str,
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
    pub(super) fn of(set: &'s StatefulSet, recognised: Option<&'s Container>, example: Option<&Server<'_>>) -> Self {
        let containers = set.pod_spec().containers();
        let differs = |container: &&Container| {
            let name = container.name();
            let image = container.image_name();
            let is_same = |example: &Server<'_>| name == example.name || image == example.image;
            let is_like = |example: &Server<'_>| image.contains(example.name) || image.contains(example.image);
            (volumes(set, container).is_empty(), !example.is_some_and(is_same), !example.is_some_and(is_like))
        };
        let container = recognised.or_else(|| containers.iter().min_by_key(differs)).unwrap_or(Container::absent());
        let port = |port: &'s ContainerPort| Some(Port { name: port.name(), number: port.number()? });
        let name = container.name();
        Self {
            name,
            image: container.image_name(),
            others: containers.iter().map(Container::name).filter(|other| *other != name).collect(),
            ports: container.ports().iter().filter_map(port).collect(),
            volumes: volumes(set, container),
            environment: container.env().iter().map(|variable| (variable.name(), variable.value().unwrap_or_default())).collect(),
            mounts: container.mounts().iter().map(Mount::path).collect(),
            has_more: !container.env_from().is_empty(),
            starts_together: !set.is_ordered(),
        }
    }

    /// The port with the same purpose.
    pub(super) fn port(&self, wanted: &Port<'_>, theirs: &Server<'_>) -> Option<u64> {
        let same = |port: &&Port<'_>| port.number == wanted.number || !wanted.name.is_empty() && port.name == wanted.name;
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

/// The volumeClaimTemplates that a container mounts, in their order, and then its other persistent volumes.
fn volumes<'s>(set: &'s StatefulSet, container: &'s Container) -> Vec<Volume<'s>> {
    let claims = set.claim_templates().iter().map(|claim| claim.name());
    let others = set.pod_spec().volumes().iter().filter(|volume| guardian_recognition::persistence::outlives_pod(volume));
    let claims = claims.chain(others.map(guardian_objects::Volume::name));
    let mounted = |name| {
        let mount = container.mounts().iter().find(|mount| mount.volume() == name && !mount.is_read_only())?;
        Some(Volume { name, path: mount.path() })
    };
    claims.filter_map(mounted).collect()
}
