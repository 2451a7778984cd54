//! The pod in which a restore to a moment replays the log. It has no label that a Service selects, and its server listens on no port.

use std::path::Path;

use serde_json::{Value, json};

use super::Request;
use super::source::{Object, Source, is_given};
use crate::image_programs::{add_busybox, busybox_image};
use crate::kubernetes::{self, SetView, StatefulSet, list, name, name_of, text};
use crate::names;
use crate::names::copies::restored_claim;
use crate::pod_template::{self, fix_variables, items, members};
use crate::policy::Logic;
use crate::quantity::{self, parse_bytes};
use crate::recognition::{self, Arrangement};

/// The value of the label [`names::RESTORE`] for this pod.
pub const REPLAY: &str = "replay";
/// The name of the container in which the log is replayed.
pub const REPLAY_CONTAINER: &str = "postgres";
/// The directory of the private server's socket and configuration.
const SCRATCH: &str = "/guardian-restore";
/// Where a pod with its own volume mounts it.
const OWN_VOLUME: &str = "/restored";
const POD: &str = "/spec/template/spec";

/// The pod that is wanted.
#[derive(Clone, Copy, Debug)]
pub struct Replay<'a> {
    /// Its namespace.
    pub namespace: &'a str,
    /// Its name.
    pub name: &'a str,
    /// The superuser of the restored database.
    pub user: &'a str,
    /// The fewest bytes of a volume of its own.
    pub least_size: u64,
}

/// The first pod of a StatefulSet of PostgreSQL, which need not exist.
#[derive(Clone, Debug)]
pub struct FirstPod<'s> {
    set: &'s Value,
    container: &'s Value,
    manager: Option<&'static str>,
}

/// The source as that one pod, after its PVC if it gets a new one.
pub(super) fn as_pod(source: &Source, request: &Request<'_>, replay: Replay<'_>) -> Result<Source, String> {
    let (first, rules) = (FirstPod::of(source.stateful_set())?, request.purpose.rules());
    let stored = source.claims.as_deref().unwrap_or_default();
    let claim = (!rules.keeps_storage).then(|| first.new_claim(replay, stored, request.storage_class)).transpose()?;
    let mut spec = match &claim {
        Some(claim) => first.on_new_volume(replay, name(claim)),
        None => first.on_its_volumes()?,
    };
    first.add_change_of_owner(&mut spec);
    if let Some(image) = busybox_image(SetView(first.set).pod()) {
        add_busybox(&mut spec, REPLAY_CONTAINER, image);
    }
    if !rules.keeps_node_access {
        let no_privileges = json!({"securityContext": {"privileged": null}});
        for containers in ["/initContainers", "/containers"] {
            items(&mut spec, containers).for_each(|container| json_patch::merge(container, &no_privileges));
        }
    }
    let metadata = json!({"name": replay.name, "labels": {(names::RESTORE): REPLAY}});
    let value = json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec});
    let objects = claim.into_iter().chain([value]).map(|value| Object { value, location: source.namespace.clone() }).collect();
    Ok(Source { objects, claims: None, ..source.clone() })
}

/// The paths at which the server's container of a planned pod mounts persistent volumes.
#[must_use]
pub fn persistent_mounts(pod: &Value) -> Vec<&str> {
    persistent(pod.get("spec").unwrap_or(&Value::Null)).map(|mount| text(mount, "/mountPath")).collect()
}

fn persistent(spec: &Value) -> impl Iterator<Item = &Value> {
    let is_claim = |volume: &&Value| volume.get("persistentVolumeClaim").or_else(|| volume.get("ephemeral")).is_some();
    let claims = list(spec, "/volumes").iter().filter(is_claim);
    list(spec, "/containers/0/volumeMounts")
        .iter()
        .filter(move |mount| claims.clone().any(|volume| name_of(volume) == name_of(mount)))
}

impl<'s> FirstPod<'s> {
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

    /// Its name.
    #[must_use]
    pub fn name(&self) -> String {
        names::pod(name(self.set), self.ordinal())
    }

    /// The name of the server's container.
    #[must_use]
    pub fn container(&self) -> &str {
        name_of(self.container)
    }

    /// The image of the server.
    #[must_use]
    pub fn image(&self) -> &'s str {
        text(self.container, "/image")
    }

    /// The major version of PostgreSQL, if the name of the image tells it.
    #[must_use]
    pub fn major_version(&self) -> Option<u32> {
        let digits = kubernetes::image_tag(self.container).split(|c: char| !c.is_ascii_digit()).next()?;
        digits.parse().ok().filter(|_| ["postgres", "postgresql"].contains(&kubernetes::image_name(self.container)))
    }

    /// Its PVCs, as Kubernetes would create them.
    #[must_use]
    pub fn claims(&self) -> Vec<Value> {
        SetView(self.set).new_claims(self.ordinal())
    }

    /// The largest of its PVCs among these, with the bytes that it requests.
    pub fn largest<'c>(&self, claims: impl IntoIterator<Item = &'c Value>) -> Option<(&'c Value, u64)> {
        let volumes = self.volumes();
        let is_mounted = |claim: &&Value| volumes.iter().any(|one| text(one, "/persistentVolumeClaim/claimName") == name(claim));
        claims.into_iter().filter(is_mounted).map(|claim| (claim, requested(claim))).max_by_key(|(_, size)| *size)
    }

    /// The bytes that the largest PVC of any pod of the StatefulSet requests.
    #[must_use]
    pub fn largest_of_any_pod(&self, claims: &[Value]) -> u64 {
        let of_replicas = claims.iter().filter(|claim| self.is_of_replica(name(claim))).map(requested);
        of_replicas.chain(self.largest(claims).map(|(_, size)| size)).max().unwrap_or_default()
    }

    /// Whether a PVC belongs to another pod of the StatefulSet.
    #[must_use]
    pub fn is_of_replica(&self, claim: &str) -> bool {
        let ordinal = |template| kubernetes::ordinal(&format!("{}-{}", name(template), name(self.set)), claim);
        self.claim_templates().iter().filter_map(ordinal).any(|ordinal| ordinal != self.ordinal())
    }

    /// Fails if a manager would not accept data that it has not created.
    ///
    /// # Errors
    /// With the other way to restore.
    pub fn require_unmanaged(&self) -> Result<(), String> {
        self.manager.map_or(Ok(()), |manager| {
            Err(format!(
                "{manager} manages the members of {}, and would not accept restored files. Restore beside it with --to NAME, and load \
                 a dump of that pod",
                name(self.set)
            ))
        })
    }

    /// Checks that a base backup with this data directory and major version can take the place of the present files. Returns the data
    /// directory that the server uses.
    ///
    /// # Errors
    /// With the other way to restore.
    pub fn require_replaceable(&self, folder: &str, version: u32) -> Result<String, String> {
        let (set, mounts) = (name(self.set), list(self.container, "/volumeMounts"));
        let folder = recognition::named_folder(self.container).unwrap_or_else(|| folder.to_owned());
        let is_claim = |mount: &&Value| {
            self.volumes().iter().any(|one| name_of(one) == name_of(mount) && one.get("persistentVolumeClaim").is_some())
        };
        if let Some(tag) = self.major_version().filter(|tag| *tag != version) {
            return Err(format!(
                "that moment is from PostgreSQL {version}, and StatefulSet {set} runs version {tag}. Restore beside it with --to NAME"
            ));
        }
        if let Some(mount) =
            mounts.iter().filter(is_claim).find(|mount| Path::new(text(mount, "/mountPath")).starts_with(&folder))
        {
            return Err(format!(
                "the data directory of StatefulSet {set} includes the top of the volume {}, so the present files cannot be kept beside the \
                 restored ones. Restore beside it with --to NAME, or into another namespace with --of",
                name_of(mount)
            ));
        }
        Ok(folder)
    }

    /// A pod with the same volumes and variables, so that it finds the data directory and the passwords.
    fn on_its_volumes(&self) -> Result<Value, String> {
        self.require_unmanaged()?;
        let mut settings = members(self.container, &["env", "envFrom"]);
        // `subPathExpr` and PGDATA may have the name of the pod, which has to be that of the first one here.
        fix_variables(&mut settings, self.set, self.ordinal());
        let mut spec = self.spec(self.volumes(), list(self.container, "/volumeMounts").to_vec(), &settings);
        json_patch::merge(&mut spec, &members(self.set.pointer(POD), &["serviceAccountName"]));
        Ok(spec)
    }

    /// A PVC like the largest one of the pod among `claims`.
    fn new_claim(&self, replay: Replay<'_>, claims: &[Value], class: Option<&str>) -> Result<Value, String> {
        let metadata = json!({"name": restored_claim(replay.namespace, replay.name, class)});
        let planned = self.claims();
        let largest = self.largest(planned.iter().chain(claims));
        let (largest, size) = largest.ok_or_else(|| format!("StatefulSet {} has no PVC", name(self.set)))?;
        let storage = quantity::size(size.max(replay.least_size));
        let mut claim = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": storage}}});
        // An empty class would bind an existing volume.
        let class = class.or(Some(text(largest, "/spec/storageClassName"))).filter(|class| !class.is_empty());
        json_patch::merge(&mut claim, &json!({"storageClassName": class}));
        Ok(json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": claim}))
    }

    /// A pod on this PVC, which shares nothing with the StatefulSet.
    fn on_new_volume(&self, replay: Replay<'_>, claim: &str) -> Value {
        let variables = [
            ("PGDATA", &*format!("{OWN_VOLUME}/data")),
            ("PGHOST", SCRATCH),
            ("PGUSER", replay.user),
            ("PGDATABASE", "postgres"),
        ]
        .map(|(name, value)| json!({"name": name, "value": value.replace('$', "$$")}));
        let volumes = vec![json!({"name": "data", "persistentVolumeClaim": {"claimName": claim}})];
        self.spec(volumes, vec![json!({"name": "data", "mountPath": OWN_VOLUME})], &json!({"env": variables}))
    }

    fn spec(&self, mut volumes: Vec<Value>, mut mounts: Vec<Value>, more: &Value) -> Value {
        volumes.push(json!({"name": "guardian-restore", "emptyDir": {}}));
        mounts.push(json!({"name": "guardian-restore", "mountPath": SCRATCH}));
        let mut container = members(self.container, &["image", "imagePullPolicy", "resources", "securityContext"]);
        let wait = ["sh", "-c", "trap 'exit 0' TERM; while :; do sleep 3600 & wait; done"];
        json_patch::merge(&mut container, &json!({"name": REPLAY_CONTAINER, "command": wait, "volumeMounts": mounts}));
        json_patch::merge(&mut container, more);
        let mut spec = members(
            self.set.pointer(POD),
            &["securityContext", "imagePullSecrets", "nodeSelector", "tolerations", "runtimeClassName"],
        );
        let own = json!({
            "affinity": members(self.set.pointer("/spec/template/spec/affinity"), &["nodeAffinity"]),
            "automountServiceAccountToken": false,
            "enableServiceLinks": false,
            "restartPolicy": "Never",
            "containers": [container],
            "volumes": volumes,
        });
        json_patch::merge(&mut spec, &own);
        spec
    }

    /// A new volume belongs to root. If the chart has no `fsGroup`, an init container may give it to the server's user. That container
    /// could also create a database, so the pod gets only its privileges, for a `chown` to whichever user the server runs as.
    fn add_change_of_owner(&self, spec: &mut Value) {
        let (Some(chart), Some(server)) = (self.container_of_root(), spec.pointer("/containers/0")) else { return };
        let step = |name: &str, script: String, arguments: Vec<&str>| {
            let mut container = server.clone();
            json_patch::merge(&mut container, &json!({"name": name, "command": ["sh", "-ec", script, "sh"], "args": arguments}));
            container
        };
        let is_writable = |mount: &&Value| !mount.get("readOnly").is_some_and(is_given);
        let paths = persistent(spec).filter(is_writable).map(|mount| text(mount, "/mountPath")).collect();
        let find = step("find-owner", format!("echo `id -u`:`id -g` > {SCRATCH}/owner"), Vec::new());
        let mut change = step("change-owner", format!(r#"read -r owner < {SCRATCH}/owner; chown "$owner" "$@""#), paths);
        json_patch::merge(&mut change, &json!({"securityContext": null}));
        json_patch::merge(&mut change, &members(chart, &["securityContext"]));
        json_patch::merge(&mut change, &json!({"securityContext": {"runAsUser": 0}}));
        json_patch::merge(spec, &json!({"initContainers": [find, change]}));
    }

    /// An init container of the chart that may run as root and mounts a PVC, unless the kubelet opens the volumes by `fsGroup`.
    fn container_of_root(&self) -> Option<&'s Value> {
        let (pod, volumes) = (self.set.pointer(POD)?, self.volumes());
        let setting = |container: &'s Value, key: &str| {
            [container, pod].into_iter().find_map(|of| of.get("securityContext")?.get(key)).is_some_and(is_given)
        };
        let is_claim = |mount: &Value| {
            volumes.iter().any(|one| name_of(one) == name_of(mount) && one.get("persistentVolumeClaim").is_some())
        };
        let mut own =
            list(pod, "/initContainers").iter().filter(|container| !names::INIT_CONTAINERS.contains(&name_of(container)));
        let may_be_root = |container: &'s Value| !setting(container, "runAsUser") && !setting(container, "runAsNonRoot");
        own.find(|container| may_be_root(container) && list(container, "/volumeMounts").iter().any(is_claim))
            .filter(|_| pod.pointer("/securityContext/fsGroup").is_none())
    }

    fn volumes(&self) -> Vec<Value> {
        pod_template::volumes(self.set, self.ordinal())
    }

    fn claim_templates(&self) -> &'s [Value] {
        list(self.set, "/spec/volumeClaimTemplates")
    }

    fn ordinal(&self) -> u32 {
        StatefulSet::of(self.set).ordinals.start
    }
}

fn requested(claim: &Value) -> u64 {
    parse_bytes(text(claim, "/spec/resources/requests/storage")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::super::{ClusterInfo, Purpose, Running, plan};
    use super::*;

    fn planned(purpose: Purpose, least_size: u64, change: &Value) -> Vec<Value> {
        let secret = json!({"name": "POSTGRES_PASSWORD", "valueFrom": {"secretKeyRef": {"name": "shared", "key": "password"}}});
        let own_name = json!({"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}});
        let mounts =
            json!([{"name": "data", "mountPath": "/data", "subPathExpr": "$(POD)"}, {"name": "files", "mountPath": "/files"}]);
        let container = json!({
            "name": "db", "image": "postgres:17", "env": [secret, own_name], "volumeMounts": mounts,
            "securityContext": {"privileged": true, "runAsUser": 999},
        });
        let volumes = json!([{"name": "files", "hostPath": {"path": "/shared"}}]);
        let mut pod = json!({"hostNetwork": true, "containers": [container], "volumes": volumes});
        json_patch::merge(&mut pod, change);
        let claim = |name, size| json!({"metadata": {"name": name}, "spec": {"volumeName": "shared", "resources": {"requests": {"storage": size}}}});
        let spec = json!({"template": {"metadata": {"labels": {"app": "shared"}}, "spec": pod}, "volumeClaimTemplates": [claim("data", "1Gi")]});
        let set = json!({"kind": "StatefulSet", "metadata": {"name": "db"}, "spec": spec});
        let first = FirstPod::of(&set).unwrap();
        assert!(first.is_of_replica("data-db-1") && !first.is_of_replica("data-db-0"));
        let running = Running { set, claims: vec![claim("data-db-0", "5Gi"), claim("other", "9Gi")], ..Running::default() };
        let request = Request::for_replay(purpose, Replay { namespace: "shop", name: "old", user: "postgres", least_size }, None);
        plan(&Source::of_running("shop", running), &request, &ClusterInfo::default()).unwrap().objects
    }

    #[test]
    fn only_a_recovery_shares_the_volumes_and_a_proof_has_no_privileges() {
        for (purpose, is_privileged) in [(Purpose::Drill, false), (Purpose::Proof, false), (Purpose::Restore, true)] {
            let pod = json!(planned(purpose, 0, &json!({}))).to_string();
            assert!(!pod.contains("shared") && !pod.contains("hostNetwork") && pod.contains("5Gi"), "{pod}");
            assert_eq!(pod.contains("privileged"), is_privileged, "{pod}");
        }
        assert!(planned(Purpose::Proof, 7 << 30, &json!({}))[0].to_string().contains("7Gi"));
        let pod = planned(Purpose::Recovery, 0, &json!({})).remove(0);
        assert_eq!((persistent_mounts(&pod), text(&pod, "/spec/containers/0/env/1/value")), (vec!["/data"], "db-0"));
        assert!(!pod.to_string().contains("hostNetwork") && pod["metadata"]["labels"].get("app").is_none(), "{pod}");
    }

    #[test]
    fn the_volume_gets_its_owner_only_if_the_chart_does_that_as_root() {
        let init = |user: Value, volume| json!([{"name": "own", "securityContext": {"runAsUser": user}, "volumeMounts": [{"name": volume}]}]);
        for (change, changes_owner) in [
            (json!({"initContainers": init(json!(0), "data"), "securityContext": {"runAsUser": 999}}), true),
            (json!({"initContainers": init(Value::Null, "data")}), true),
            (json!({"initContainers": init(json!(0), "data"), "securityContext": {"fsGroup": 999}}), false),
            (json!({"initContainers": init(json!(999), "data")}), false),
            (json!({"initContainers": init(json!(0), "files")}), false),
        ] {
            for (purpose, path) in [(Purpose::Recovery, "/data"), (Purpose::Proof, OWN_VOLUME)] {
                let pod = planned(purpose, 0, &change).pop().unwrap();
                assert_eq!(text(&pod, "/spec/initContainers/1/args/0") == path, changes_owner, "{change}");
            }
        }
    }
}
