//! The pods of a restore to a moment. None has a label that a Service selects, and the server in them listens on no port.

use k8s_openapi::api::core::v1::{Pod, PodSchedulingGate, PodSpec};
use serde_json::{Map, Value, json};

use super::entry::Base;
use crate::backup::jobs::{self, Limits};
use crate::kubernetes::{self, StatefulSet, entries, list, metadata, name, name_of, text};
use crate::names;
use crate::policy::Logic;
use crate::quantity::parse_bytes;
use crate::recognition::{self, Arrangement};

/// The label of these pods. Its value says what the pod is for.
pub const LABEL: &str = "stateful-guardian.io/restore";
/// The value of that label for the pod that keeps the database from starting.
pub const PLACEHOLDER: &str = "placeholder";
/// The value for a pod that replays the log.
pub const REPLAY: &str = "replay";
/// The name of the container in which the log is replayed.
pub const CONTAINER: &str = "postgres";
/// The directory of the private server's socket and configuration.
const SCRATCH: &str = "/guardian-restore";
/// Where a pod with its own volume mounts it.
const OWN_VOLUME: &str = "/restored";

/// A pod that never runs. While it has the name of a StatefulSet's first pod, Kubernetes cannot create that one.
#[must_use]
pub fn placeholder(name: &str, image: &str) -> Value {
    let spec = PodSpec {
        scheduling_gates: Some(vec![PodSchedulingGate { name: LABEL.to_owned() }]),
        containers: vec![jobs::container(PLACEHOLDER, image, &[], Limits::SMALL)],
        ..PodSpec::default()
    };
    let mut metadata = metadata(None, name);
    metadata.labels = Some(entries([(LABEL, PLACEHOLDER)]));
    json!(Pod { metadata, spec: Some(spec), status: None })
}

/// A pod in which the log is replayed.
#[derive(Clone, Debug)]
pub struct Replay {
    /// Its manifest.
    pub pod: Value,
    /// The paths at which it mounts persistent volumes.
    pub volumes: Vec<String>,
}

/// A StatefulSet of PostgreSQL.
#[derive(Clone, Debug)]
pub struct Template<'s> {
    set: &'s Value,
    container: &'s Value,
    manager: Option<&'static str>,
}

impl<'s> Template<'s> {
    /// Finds the server's container.
    ///
    /// # Errors
    /// If the StatefulSet runs something else.
    pub fn of(set: &'s Value) -> Result<Self, String> {
        let found = recognition::recognise(set, &[]).ok().filter(|found| found.database.has(Logic::Postgres));
        let found = found.ok_or_else(|| format!("StatefulSet {} has no container with PostgreSQL", name(set)))?;
        let manager = if let Arrangement::Manager(manager) = found.arrangement { Some(manager) } else { None };
        Ok(Self { set, container: found.container, manager })
    }

    /// The PVCs of the first pod, as Kubernetes would create them.
    #[must_use]
    pub fn claims(&self) -> Vec<Value> {
        let claim = |template: &Value| {
            let mut labels = kubernetes::texts(template, "/metadata/labels");
            labels.extend(kubernetes::texts(self.set, "/spec/selector/matchLabels"));
            let annotations = kubernetes::texts(template, "/metadata/annotations");
            let metadata = json!({"name": self.claim_name(template), "labels": labels, "annotations": annotations});
            json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": template.get("spec")})
        };
        self.claim_templates().iter().map(claim).collect()
    }

    /// Whether a PVC belongs to another pod than the first.
    #[must_use]
    pub fn is_of_replica(&self, claim: &str) -> bool {
        let ordinal = |template| kubernetes::ordinal(&format!("{}-{}", name(template), name(self.set)), claim);
        self.claim_templates().iter().filter_map(ordinal).any(|ordinal| ordinal != self.first())
    }

    /// A pod with the volumes and the variables of the first pod, so that it finds the data directory and the passwords.
    ///
    /// # Errors
    /// If a manager would not accept data that it has not created.
    pub fn on_first_volume(&self, pod: &str) -> Result<Replay, String> {
        if let Some(manager) = self.manager {
            return Err(format!(
                "{manager} manages the members of {}, and would not accept restored files. Restore beside it with --to NAME, and load \
                 a dump of that pod",
                name(self.set)
            ));
        }
        let volumes = self.volumes();
        let is_persistent = |mount: &&Value| {
            volumes.iter().any(|volume| name_of(volume) == name_of(mount) && volume.get("persistentVolumeClaim").is_some())
        };
        let mounts = list(self.container, "/volumeMounts");
        let paths = mounts.iter().filter(is_persistent).map(|mount| text(mount, "/mountPath").to_owned()).collect();
        let mut spec = self.spec(pod, volumes.clone(), mounts.to_vec(), &members(Some(self.container), &["env", "envFrom"]));
        let account = members(self.set.pointer("/spec/template/spec"), &["serviceAccountName"]);
        json_patch::merge(&mut spec, &json!({"spec": account}));
        Ok(Replay { pod: spec, volumes: paths })
    }

    /// A pod that shares nothing with the StatefulSet. Its volume is like the largest of the first pod among `claims`, and ends with it.
    ///
    /// # Errors
    /// If the first pod has no PVC.
    pub fn on_own_volume(&self, pod: &str, base: &Base, claims: &[Value], class: Option<&str>) -> Result<Replay, String> {
        let (volumes, planned) = (self.volumes(), self.claims());
        let is_mounted = |claim: &&Value| volumes.iter().any(|one| text(one, "/persistentVolumeClaim/claimName") == name(claim));
        let size = |claim: &&Value| parse_bytes(text(claim, "/spec/resources/requests/storage"));
        let largest = planned.iter().chain(claims).filter(is_mounted).max_by_key(size);
        let largest = largest.ok_or_else(|| format!("StatefulSet {} has no PVC", name(self.set)))?;
        let mut claim = json!({"spec": members(largest.get("spec"), &["resources", "storageClassName"])});
        json_patch::merge(&mut claim, &json!({"spec": {"accessModes": ["ReadWriteOnce"]}}));
        class.iter().for_each(|class| json_patch::merge(&mut claim, &json!({"spec": {"storageClassName": class}})));
        let variables =
            [("PGDATA", &*format!("{OWN_VOLUME}/data")), ("PGHOST", SCRATCH), ("PGUSER", &base.user), ("PGDATABASE", "postgres")]
                .map(|(name, value)| json!({"name": name, "value": value.replace('$', "$$")}));
        let volumes = vec![json!({"name": "data", "ephemeral": {"volumeClaimTemplate": claim}})];
        let mounts = vec![json!({"name": "data", "mountPath": OWN_VOLUME})];
        let pod = self.spec(pod, volumes, mounts, &json!({"env": variables}));
        Ok(Replay { pod, volumes: vec![OWN_VOLUME.to_owned()] })
    }

    fn spec(&self, pod: &str, mut volumes: Vec<Value>, mut mounts: Vec<Value>, more: &Value) -> Value {
        volumes.push(json!({"name": "guardian-restore", "emptyDir": {}}));
        mounts.push(json!({"name": "guardian-restore", "mountPath": SCRATCH}));
        let mut container = members(Some(self.container), &["image", "imagePullPolicy", "resources", "securityContext"]);
        let wait = ["sh", "-c", "trap 'exit 0' TERM; while :; do sleep 3600 & wait; done"];
        json_patch::merge(&mut container, &json!({"name": CONTAINER, "command": wait, "volumeMounts": mounts}));
        json_patch::merge(&mut container, more);
        let template = self.set.pointer("/spec/template/spec");
        let mut spec =
            members(template, &["securityContext", "imagePullSecrets", "nodeSelector", "tolerations", "runtimeClassName"]);
        let own = json!({
            "affinity": members(self.set.pointer("/spec/template/spec/affinity"), &["nodeAffinity"]),
            "automountServiceAccountToken": false,
            "enableServiceLinks": false,
            "restartPolicy": "Never",
            "containers": [container],
            "volumes": volumes,
        });
        json_patch::merge(&mut spec, &own);
        json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": pod, "labels": {LABEL: REPLAY}}, "spec": spec})
    }

    /// The volumes of the first pod.
    fn volumes(&self) -> Vec<Value> {
        let claimed =
            |template| json!({"name": name(template), "persistentVolumeClaim": {"claimName": self.claim_name(template)}});
        let is_replaced = |volume: &Value| self.claim_templates().iter().any(|template| name(template) == name_of(volume));
        let own = list(self.set, "/spec/template/spec/volumes").iter().filter(|volume| !is_replaced(volume)).cloned();
        own.chain(self.claim_templates().iter().map(claimed)).collect()
    }

    fn claim_templates(&self) -> &'s [Value] {
        list(self.set, "/spec/volumeClaimTemplates")
    }

    fn claim_name(&self, template: &Value) -> String {
        format!("{}-{}", name(template), names::pod(name(self.set), self.first()))
    }

    fn first(&self) -> u32 {
        StatefulSet::of(self.set).ordinals.start
    }
}

/// An object with only these members of another.
fn members(object: Option<&Value>, keys: &[&str]) -> Value {
    let member = |key: &&str| Some(((*key).to_owned(), object?.get(key)?.clone()));
    Value::Object(keys.iter().filter_map(member).collect::<Map<_, _>>())
}
