//! The pod in which a restore to a moment replays the log. It has no label that a Service selects, and its server listens on no port.

use std::path::Path;

use guardian_objects::names::copies::restored_claim;
use guardian_objects::pod_template::{self, fix_variables, with_only};
use guardian_objects::{Claim, Container, EnvVar, Mount, Object, Pod, PodSpec, StatefulSet, Volume, names, ordinal, quantity};
use guardian_policy::Logic;
use guardian_recognition::Arrangement;
use guardian_recognition::image_programs::{add_busybox, busybox_image};
use serde_json::json;

use super::Request;
use super::source::{Manifest, Source};

/// The value of the label [`names::RESTORE`] for this pod.
pub const REPLAY: &str = "replay";
/// The name of the container in which the log is replayed.
pub const REPLAY_CONTAINER: &str = "postgres";
/// The directory of the private server's socket and configuration.
pub const SCRATCH: &str = "/guardian-restore";
/// Where a pod with its own volume mounts it.
const OWN_VOLUME: &str = "/restored";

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
    set: &'s StatefulSet,
    container: &'s Container,
    manager: Option<&'static str>,
}

/// The source as that one pod, after its PVC if it gets a new one.
pub(super) fn as_pod(source: &Source, request: &Request<'_>, replay: Replay<'_>) -> Result<Source, String> {
    let first = FirstPod::of(source.stateful_set())?;
    let rules = request.purpose.rules();
    let stored = source.claims.as_deref().unwrap_or_default();
    let claim = if rules.keeps_storage { None } else { Some(first.new_claim(replay, stored, request.storage_class)?) };
    let mut spec = match &claim {
        Some(claim) => first.on_new_volume(replay, claim.name()),
        None => first.on_its_volumes()?,
    };
    first.add_change_of_owner(&mut spec);
    if let Some(image) = busybox_image(first.set.pod_spec()) {
        add_busybox(&mut spec, REPLAY_CONTAINER, image);
    }
    if !rules.keeps_node_access {
        spec.edit_all_containers(|container| container.merge(&json!({"securityContext": {"privileged": null}})));
    }
    let metadata = json!({"name": replay.name, "labels": {(names::RESTORE): REPLAY}});
    let pod = Object::from_json(json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}));
    let objects = claim.map(Object::from).into_iter().chain([pod]);
    let manifests = objects.map(|object| Manifest { object, location: source.namespace.clone() }).collect();
    Ok(Source { manifests, claims: None, ..source.clone() })
}

/// The paths at which the server's container of a planned pod mounts persistent volumes.
#[must_use]
pub fn persistent_mounts(pod: &Pod) -> Vec<&str> {
    persistent(pod.spec()).map(Mount::path).collect()
}

fn persistent(spec: &PodSpec) -> impl Iterator<Item = &Mount> {
    let is_claim = |volume: &&Volume| volume.persistent_volume_claim().is_some() || volume.ephemeral().is_some();
    let claims: Vec<&str> = spec.volumes().iter().filter(is_claim).map(Volume::name).collect();
    let server = spec.containers().first().unwrap_or(Container::absent());
    server.mounts().iter().filter(move |mount| claims.contains(&mount.volume()))
}

impl<'s> FirstPod<'s> {
    /// Finds the server's container.
    ///
    /// # Errors
    /// If the StatefulSet runs something else.
    pub fn of(set: &'s StatefulSet) -> Result<Self, String> {
        let found = guardian_recognition::recognise(set, &[]).ok().filter(|found| found.database.has(Logic::Postgres));
        let found = found.ok_or_else(|| format!("StatefulSet {} has no container with PostgreSQL", set.name()))?;
        let manager = if let Arrangement::Manager(manager) = found.arrangement { Some(manager) } else { None };
        Ok(Self { set, container: found.container, manager })
    }

    /// Its name.
    #[must_use]
    pub fn name(&self) -> String {
        names::pod(self.set.name(), self.ordinal())
    }

    /// The name of the server's container.
    #[must_use]
    pub fn container(&self) -> &str {
        self.container.name()
    }

    /// The image of the server.
    #[must_use]
    pub fn image(&self) -> &'s str {
        self.container.image()
    }

    /// The major version of PostgreSQL, if the name of the image tells it.
    #[must_use]
    pub fn major_version(&self) -> Option<u32> {
        if !["postgres", "postgresql"].contains(&self.container.image_name()) {
            return None;
        }
        let digits = self.container.image_tag().split(|c: char| !c.is_ascii_digit()).next()?;
        digits.parse().ok()
    }

    /// Its PVCs, as Kubernetes would create them.
    #[must_use]
    pub fn claims(&self) -> Vec<Claim> {
        self.set.new_claims(self.ordinal())
    }

    /// The largest of its PVCs among these, with the bytes that it requests.
    pub fn largest<'c>(&self, claims: impl IntoIterator<Item = &'c Claim>) -> Option<(&'c Claim, u64)> {
        let volumes = self.volumes();
        let is_mounted = |claim: &&Claim| volumes.iter().any(|volume| volume.claim_name() == Some(claim.name()));
        claims.into_iter().filter(is_mounted).map(|claim| (claim, claim.requested_bytes())).max_by_key(|(_, size)| *size)
    }

    /// The bytes that the largest PVC of any pod of the StatefulSet requests.
    #[must_use]
    pub fn largest_of_any_pod(&self, claims: &[Claim]) -> u64 {
        let of_replicas = claims.iter().filter(|claim| self.is_of_replica(claim.name())).map(Claim::requested_bytes);
        of_replicas.chain(self.largest(claims).map(|(_, size)| size)).max().unwrap_or_default()
    }

    /// Whether a PVC belongs to another pod of the StatefulSet.
    #[must_use]
    pub fn is_of_replica(&self, claim: &str) -> bool {
        let ordinal_for = |template: &Claim| ordinal(&format!("{}-{}", template.name(), self.set.name()), claim);
        self.set.claim_templates().iter().filter_map(ordinal_for).any(|ordinal| ordinal != self.ordinal())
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
                self.set.name()
            ))
        })
    }

    /// Checks that a base backup with this data directory and major version can take the place of the present files. Returns the data
    /// directory that the server uses.
    ///
    /// # Errors
    /// With the other way to restore.
    pub fn require_replaceable(&self, folder: &str, version: u32) -> Result<String, String> {
        let set = self.set.name();
        let folder = guardian_recognition::named_folder(self.container).unwrap_or_else(|| folder.to_owned());
        if let Some(tag) = self.major_version().filter(|tag| *tag != version) {
            return Err(format!(
                "that moment is from PostgreSQL {version}, and StatefulSet {set} runs version {tag}. Restore beside it with --to NAME"
            ));
        }
        let mut of_claims = self.container.mounts().iter().filter(|mount| self.is_of_claim(mount));
        if let Some(mount) = of_claims.find(|mount| Path::new(mount.path()).starts_with(&folder)) {
            return Err(format!(
                "the data directory of StatefulSet {set} includes the top of the volume {}, so the present files cannot be kept beside the \
                 restored ones. Restore beside it with --to NAME, or into another namespace with --of",
                mount.volume()
            ));
        }
        Ok(folder)
    }

    /// A pod with the same volumes and variables, so that it finds the data directory and the passwords.
    fn on_its_volumes(&self) -> Result<PodSpec, String> {
        self.require_unmanaged()?;
        let mut variables = with_only(self.container, &["env", "envFrom"]);
        // `subPathExpr` and PGDATA may have the name of the pod, which has to be that of the first one here.
        fix_variables(&mut variables, self.set, self.ordinal());
        let mut spec = self.spec(self.volumes(), self.container.mounts().to_vec(), &variables);
        spec.merge(with_only(self.set.pod_spec(), &["serviceAccountName"]).as_json());
        Ok(spec)
    }

    /// A PVC like the largest one of the pod among `claims`.
    fn new_claim(&self, replay: Replay<'_>, claims: &[Claim], class: Option<&str>) -> Result<Claim, String> {
        let metadata = json!({"name": restored_claim(replay.namespace, replay.name, class)});
        let planned = self.claims();
        let largest = self.largest(planned.iter().chain(claims));
        let (largest, size) = largest.ok_or_else(|| format!("StatefulSet {} has no PVC", self.set.name()))?;
        let mut claim = Claim::from_json(json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata}));
        claim.access_modes_mut().set(["ReadWriteOnce"]);
        claim.requested_size_mut().set(quantity::size(size.max(replay.least_size)));
        // An empty class would bind an existing volume.
        claim.class_mut().set(class.or(largest.class()).filter(|class| !class.is_empty()));
        Ok(claim)
    }

    /// A pod on this PVC, which shares nothing with the StatefulSet.
    fn on_new_volume(&self, replay: Replay<'_>, claim: &str) -> PodSpec {
        let variables = [
            ("PGDATA", &*format!("{OWN_VOLUME}/data")),
            ("PGHOST", SCRATCH),
            ("PGUSER", replay.user),
            ("PGDATABASE", "postgres"),
        ]
        .map(|(name, value)| EnvVar::new(name, &value.replace('$', "$$")));
        let volume = Volume::from_json(json!({"name": "data", "persistentVolumeClaim": {"claimName": claim}}));
        let mount = Mount::from_json(json!({"name": "data", "mountPath": OWN_VOLUME}));
        self.spec(vec![volume], vec![mount], &Container::from_json(json!({"env": variables})))
    }

    fn spec(&self, mut volumes: Vec<Volume>, mut mounts: Vec<Mount>, variables: &Container) -> PodSpec {
        volumes.push(Volume::from_json(json!({"name": "guardian-restore", "emptyDir": {}})));
        mounts.push(Mount::from_json(json!({"name": "guardian-restore", "mountPath": SCRATCH})));
        let mut container = with_only(self.container, &["image", "imagePullPolicy", "resources", "securityContext"]);
        let wait = ["sh", "-c", "trap 'exit 0' TERM; while :; do sleep 3600 & wait; done"];
        container.merge(&json!({"name": REPLAY_CONTAINER, "command": wait, "volumeMounts": mounts}));
        container.merge(variables.as_json());
        let original = self.set.pod_spec();
        let mut spec =
            with_only(original, &["securityContext", "imagePullSecrets", "nodeSelector", "tolerations", "runtimeClassName"]);
        let own = json!({
            "affinity": {"nodeAffinity": original.node_affinity()},
            "automountServiceAccountToken": false,
            "enableServiceLinks": false,
            "restartPolicy": "Never",
            "containers": [container],
            "volumes": volumes,
        });
        spec.merge(&own);
        spec
    }

    /// A new volume belongs to root. If the chart has no `fsGroup`, an init container may give it to the server's user. That container
    /// could also create a database, so the pod gets only its privileges, for a `chown` to whichever user the server runs as.
    fn add_change_of_owner(&self, spec: &mut PodSpec) {
        let Some(chart) = self.container_of_root() else { return };
        let Some(server) = spec.containers().first() else { return };
        let step = |name: &str, script: String, arguments: Vec<&str>| {
            let mut container = server.clone();
            container.merge(&json!({"name": name, "command": ["sh", "-ec", script, "sh"], "args": arguments}));
            container
        };
        let paths = persistent(spec).filter(|mount| !mount.is_read_only()).map(Mount::path).collect();
        let find = step("find-owner", format!("echo `id -u`:`id -g` > {SCRATCH}/owner"), Vec::new());
        let mut change = step("change-owner", format!(r#"read -r owner < {SCRATCH}/owner; chown "$owner" "$@""#), paths);
        change.security_context_mut().remove();
        change.merge(&json!({"securityContext": chart.security_context()}));
        change.security_context_mut().or_create().run_as_user_mut().set(0);
        spec.init_containers_mut().set([find, change]);
    }

    /// An init container of the chart that may run as root and mounts a PVC, unless the kubelet opens the volumes by `fsGroup`.
    fn container_of_root(&self) -> Option<&'s Container> {
        let pod = self.set.pod_spec();
        let defaults = pod.security_context();
        if defaults.fs_group().is_some() {
            return None;
        }
        let may_be_root = |container: &Container| {
            let user = container.security_context().run_as_user().or(defaults.run_as_user());
            let forbids_root = container.security_context().run_as_non_root().or(defaults.run_as_non_root());
            matches!(user, None | Some(0)) && forbids_root != Some(true)
        };
        let mut of_chart = pod.init_containers().iter().filter(|container| !names::INIT_CONTAINERS.contains(&container.name()));
        of_chart.find(|container| may_be_root(container) && container.mounts().iter().any(|mount| self.is_of_claim(mount)))
    }

    fn is_of_claim(&self, mount: &Mount) -> bool {
        self.volumes().iter().any(|volume| volume.name() == mount.volume() && volume.persistent_volume_claim().is_some())
    }

    fn volumes(&self) -> Vec<Volume> {
        pod_template::volumes(self.set, self.ordinal())
    }

    fn ordinal(&self) -> u32 {
        self.set.first_ordinal()
    }
}

#[cfg(test)]
mod tests {
    use guardian_test_json::text;
    use serde_json::Value;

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
        let set = StatefulSet::from_json(json!({"kind": "StatefulSet", "metadata": {"name": "db"}, "spec": spec}));
        let first = FirstPod::of(&set).unwrap();
        assert!(first.is_of_replica("data-db-1") && !first.is_of_replica("data-db-0"));
        let claims = [claim("data-db-0", "5Gi"), claim("other", "9Gi")].map(Claim::from_json).into();
        let running = Running { set, claims, ..Running::default() };
        let request = Request::for_replay(purpose, Replay { namespace: "shop", name: "old", user: "postgres", least_size }, None);
        let objects = plan(&Source::of_running("shop", running), &request, &ClusterInfo::default()).unwrap().objects;
        objects.into_iter().map(Object::into_json).collect()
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
        assert_eq!(
            (persistent_mounts(Pod::from_json_ref(&pod)), text(&pod, "/spec/containers/0/env/1/value")),
            (vec!["/data"], "db-0")
        );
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
