//! Whether a node can take the pods of an exchange, and the database's first pod afterwards.

use guardian_objects::{Amounts, Claim, NamespaceLimits, Node, PersistentVolume, Pod, PodSpec, StorageClass, named};

/// The resources for which pods usually wait.
const SCARCE: [&str; 2] = ["cpu", "memory"];

/// The objects outside of the namespace that decide where a pod can run.
#[derive(Clone, Debug, Default)]
pub struct Surroundings {
    /// All nodes.
    pub nodes: Vec<Node>,
    /// The PersistentVolumes of the database.
    pub volumes: Vec<PersistentVolume>,
    /// All StorageClasses.
    pub classes: Vec<StorageClass>,
    /// The pods on the database's node, and those that have no node.
    pub pods: Vec<Pod>,
}

/// The first pod of a database, before and after an exchange.
#[derive(Clone, Debug)]
pub struct Placement<'p> {
    /// The pod that stops.
    pub old: &'p Pod,
    /// The template of the pod that starts.
    pub new: &'p PodSpec,
    /// The PVCs that one pod has to mount together during the pause.
    pub claims: Vec<&'p Claim>,
}

impl Surroundings {
    /// The StorageClass that creates the volume of a PVC.
    pub fn class_of(&self, claim: &Claim) -> Option<&StorageClass> {
        StorageClass::choose(&self.classes, claim.class())
    }

    /// Whether a PVC gets its volume without a pod, and so in any zone.
    pub fn binds_at_once(&self, claim: &Claim) -> bool {
        self.class_of(claim).is_none_or(|class| class.volume_binding_mode() != "WaitForFirstConsumer")
    }

    fn can_mount(&self, node: &Node, claim: &Claim) -> bool {
        match named(&self.volumes, claim.volume()) {
            Some(volume) => node.reaches(volume),
            None => self.class_of(claim).is_none_or(|class| node.is_served_by(class)),
        }
    }
}

impl Placement<'_> {
    /// Returns warnings, as sentences.
    ///
    /// # Errors
    /// If a pod would wait for a node while the database is down.
    pub fn check(&self, around: &Surroundings, limits: &NamespaceLimits) -> Result<Vec<String>, String> {
        let with_volumes: Vec<_> =
            around.nodes.iter().filter(|node| self.claims.iter().all(|claim| around.can_mount(node, claim))).collect();
        let claims = Vec::from_iter(self.claims.iter().map(|claim| claim.name())).join(" and ");
        if with_volumes.is_empty() {
            return Err(format!(
                "no node can mount the PVCs {claims} together, because they are in different zones or on different nodes. Use a \
                 StorageClass with `volumeBindingMode: WaitForFirstConsumer` that serves the zone of the old data"
            ));
        }
        let possible: Vec<_> = with_volumes.into_iter().filter(|node| node.suits(self.new) && !node.is_cordoned()).collect();
        if possible.is_empty() {
            return Err(format!(
                "each node that can mount {claims} is cordoned, or is ruled out by the nodeSelector, the affinity or the tolerations \
                 of the pod that would start. Allow one of those nodes"
            ));
        }
        let Some(node) = around.nodes.iter().find(|node| Some(node.name()) == self.old.node()) else { return Ok(Vec::new()) };
        let on_node = around.pods.iter().filter(|pod| pod.node() == Some(node.name()) && !pod.has_ended());
        let taken: Amounts = on_node.filter(|pod| pod.uid() != self.old.uid()).map(requests_of).sum();
        let mut warnings = Vec::from_iter(self.rivals(node, &taken, around));
        if let Some(lacking) = lacking(node, &[&taken, &limits.of_pod(self.new)]) {
            let problem = format!("the pod that would start requests {lacking} more than the node {} has left", node.name());
            if possible.iter().all(|other| other.name() == node.name()) {
                return Err(format!("{problem}, and it can run on no other. Lower its requests, or move other pods away"));
            }
            warnings.push(format!("Another node has to have room, because {problem}."));
        }
        Ok(warnings)
    }

    /// Names the waiting pods that would take the room which the database frees.
    fn rivals(&self, node: &Node, taken: &Amounts, around: &Surroundings) -> Option<String> {
        let own = requests_of(self.old);
        let is_rival = |pod: &&Pod| {
            let wanted = requests_of(pod);
            let fits_only_instead =
                lacking(node, &[taken, &wanted]).is_none() && lacking(node, &[taken, &wanted, &own]).is_some();
            pod.why_unschedulable().is_some() && node.suits(pod.spec()) && fits_only_instead
        };
        let rivals = around.pods.iter().filter(is_rival).take(5);
        let names: Vec<String> = rivals.map(|pod| format!("{}/{}", pod.namespace(), pod.name())).collect();
        (!names.is_empty()).then(|| format!(
            "Other pods wait for the room that the database frees on the node {}: {}. If one takes it, the database stays down until \
             there is room again. Make room first, or give the database a PriorityClass that preempts them.",
            node.name(), names.join(", ")
        ))
    }
}

/// A stored pod has its defaults already.
fn requests_of(pod: &Pod) -> Amounts {
    NamespaceLimits::default().of_pod(pod.spec())
}

/// What a node lacks for all these requests together.
fn lacking(node: &Node, requests: &[&Amounts]) -> Option<String> {
    SCARCE.into_iter().find_map(|resource| {
        let wanted = requests.iter().map(|amounts| amounts.get(&format!("requests.{resource}"))).fold(0, u64::saturating_add);
        let lacking = wanted.checked_sub(node.allocatable(resource)?).filter(|lacking| *lacking > 0)?;
        Some(format!("{} of {resource}", Amounts::written(resource, lacking)))
    })
}
