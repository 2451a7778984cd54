//! `guardian restore`: loads a backup into an empty database, or writes the manifests of a copy on the volumes of a snapshot.

mod copy;
mod names;

use std::collections::BTreeSet;
use std::io::{self, Write as _};

pub(super) use copy::INSTANCE;
use copy::{Copy, Original, each_config_map};
use guardian_core::kubernetes::{self, sends_to, text, texts};
use guardian_core::{guard_status, names as labels};
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Service};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::api::{ApiResource, DynamicObject, GroupVersionKind, ListParams};
use kube::{Api, ResourceExt as _};
use serde_json::{Value, json};

use super::backup::database::Target;
use super::backup::load;
use super::cluster::{self, Cluster, call};
use super::connection::Connection;
use super::diff;
use super::failure::Failure;
use crate::controller::volume_snapshots;

/// Load a backup into an empty database, or write the manifests of a copy with the data of a snapshot
///
/// With --backup: first install the StatefulSet and its policy as usual. The command waits until the database runs, streams the backup from restic into
/// the policy's task `load`, and runs the task `verify`. `load` refuses a database that has data. You need restic with its usual variables, such as
/// RESTIC_REPOSITORY, and the permissions of `guardian run`.
///
/// With --from: prints a StatefulSet like the original, the PersistentVolumeClaims that are filled from the snapshot, and a copy of each Service. No Service of the
/// original sends traffic to the copy, and a NetworkPolicy lets its pods reach nothing but each other and DNS, so that they cannot join the original. Where
/// the original names its pods and Services in commands, arguments, variables, ConfigMaps and its policy, the copy names its own. Secrets are shared.
/// You need permission to read the StatefulSet, its Services, ConfigMaps and VolumeSnapshots.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian restore -n shop postgres --backup latest
  guardian restore -n staging postgres --backup 4f1c9a2e --of shop/postgres
  guardian restore -n shop redis --from 20261121-120000 --to redis-copy > copy.yaml
  guardian restore -n shop redis --from 20261121-120000 --to redis-copy | kubectl apply -f -")]
pub(super) struct Args {
    #[command(flatten)]
    target: Target,
    /// The backup to load: `latest`, or an ID that `restic snapshots` shows
    #[arg(long, value_name = "ID", conflicts_with_all = ["from", "to"])]
    backup: Option<String>,
    /// The StatefulSet of which the backup was made (default: this one)
    #[arg(long, value_name = "NAMESPACE/SET", conflicts_with = "from")]
    of: Option<String>,
    /// The snapshot, as `guardian status SET` names it
    #[arg(long, value_name = "SNAPSHOT", requires = "to")]
    from: Option<String>,
    /// Name of the copy
    #[arg(long, value_name = "NAME", value_parser = name, requires = "from")]
    to: Option<String>,
}

/// The copy `to` of the StatefulSet `set`, on the volumes of the snapshot `from`.
pub(super) struct FromSnapshot {
    pub(super) set: String,
    pub(super) from: String,
    pub(super) to: String,
}

/// A name that a StatefulSet, its pods and its Service can have.
pub(super) fn name(text: &str) -> Result<String, String> {
    let is_inner = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    let is_one = text.len() <= 52
        && text.chars().all(is_inner)
        && text.starts_with(|c: char| c.is_ascii_lowercase())
        && !text.ends_with('-');
    if is_one { Ok(text.to_owned()) } else { Err("write at most 52 of a-z, 0-9 and -, with a letter in front".to_owned()) }
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    let Args { target, backup, of, from, to } = args;
    match (backup, from.clone().zip(to.clone())) {
        (Some(id), _) => load::restore(target, id, of.as_deref(), connection),
        (None, Some((from, to))) => print_copy(&FromSnapshot { set: target.set.clone(), from, to }, target, connection),
        (None, None) => Err(Failure::usage("name a backup with --backup, or a snapshot with --from and --to")),
    }
}

fn print_copy(args: &FromSnapshot, target: &Target, connection: &Connection) -> Result<(), Failure> {
    if args.to == args.set {
        return Err(Failure::usage(format!("a copy needs another name than {}", args.to)));
    }
    cluster::run(connection, async |cluster| {
        let namespace = cluster.namespace_or_default(target.namespace.as_deref());
        let original = args.original(&cluster, &namespace).await?;
        let copy = Copy::new(args, &namespace, &original);
        let objects = copy.manifests()?;
        for object in &objects {
            is_free(&cluster, &namespace, object).await?;
        }
        let mut out = anstream::AutoStream::auto(io::stdout().lock());
        for object in &objects {
            write!(out, "---\n{}", diff::yaml(object)?)?;
        }
        copy.gaps().iter().for_each(|gap| say!("Warning: {gap}"));
        // Without the permission to list them, there is no warning.
        let all = cluster.list::<NetworkPolicy>("NetworkPolicies", &namespace, &ListParams::default()).await;
        for policy in all.unwrap_or_default() {
            if copy.is_let_out(&json!(policy)) {
                let name = policy.name_any();
                say!(
                    "Warning: NetworkPolicy {name} allows the copy more than its own one does, so it may reach the original: leave its pods out there"
                );
            }
        }
        Ok(())
    })
}

/// Refuses a name that is taken. A PVC could not be changed, so the copy would start on other data, and other objects would be overwritten.
async fn is_free(cluster: &Cluster, namespace: &str, object: &Value) -> Result<(), Failure> {
    let (kind, name) = (text(object, "/kind"), kubernetes::name(object));
    let (group, version) = text(object, "/apiVersion").rsplit_once('/').unwrap_or(("", text(object, "/apiVersion")));
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind));
    let api: Api<DynamicObject> = Api::namespaced_with(cluster.client.clone(), namespace, &resource);
    match api.get_metadata_opt(name).await {
        Ok(Some(_)) => Err(format!("{kind} {name} exists already: delete it, or name the copy otherwise with --to").into()),
        Ok(None) => Ok(()),
        // A user who may not read it may not overwrite it either.
        Err(kube::Error::Api(status)) if status.code == 403 => Ok(()),
        Err(error) => Err(error.into()),
    }
}

/// The governing Service, and all others that send traffic to the pods.
pub(super) async fn services(cluster: &Cluster, namespace: &str, set: &Value) -> Result<Vec<Service>, Failure> {
    let all: Vec<Service> = cluster.list("Services", namespace, &ListParams::default()).await?;
    let (governing, pods) = (text(set, "/spec/serviceName"), texts(set, "/spec/template/metadata/labels"));
    let sends = |service: &Service| {
        let selector = service.spec.as_ref().and_then(|spec| spec.selector.as_ref());
        selector.is_some_and(|selector| sends_to(selector, &pods))
    };
    Ok(all.into_iter().filter(|service| service.name_any() == governing || sends(service)).collect())
}

/// The ConfigMaps that the pods read, and the policy.
pub(super) async fn config(cluster: &Cluster, namespace: &str, set: &Value) -> Result<Vec<ConfigMap>, Failure> {
    let mut wanted: BTreeSet<String> = guard_status::record(set).map(|record| record.policy.into_owned()).into_iter().collect();
    each_config_map(&mut set.pointer("/spec/template/spec").cloned().unwrap_or_default(), &mut |name| {
        wanted.insert(name.clone());
    });
    let mut all = Vec::new();
    for name in wanted {
        all.extend(cluster.find(namespace, &name).await?);
    }
    Ok(all)
}

/// A VolumeSnapshot: its name, its PVC, and whether the storage system has taken it.
struct Volume {
    name: String,
    claim: String,
    /// What the storage system says that a volume needs for it, and what the original has.
    sizes: Vec<String>,
    taken: bool,
}

impl FromSnapshot {
    /// The objects of the copy.
    pub(super) async fn manifests(&self, cluster: &Cluster, namespace: &str) -> Result<Vec<Value>, Failure> {
        Copy::new(self, namespace, &self.original(cluster, namespace).await?).manifests()
    }

    async fn original(&self, cluster: &Cluster, namespace: &str) -> Result<Original, Failure> {
        let set = cluster.set(namespace, &self.set).await?;
        Ok(Original {
            volumes: self.volumes(cluster, namespace).await?,
            services: services(cluster, namespace, &set).await?,
            config: config(cluster, namespace, &set).await?,
            set,
        })
    }

    async fn volumes(&self, cluster: &Cluster, namespace: &str) -> Result<Vec<Volume>, Failure> {
        let api: Api<DynamicObject> = Api::namespaced_with(cluster.client.clone(), namespace, &volume_snapshots());
        let of_set = ListParams::default().labels(&format!("{}={}", labels::SNAPSHOT_OF, self.set));
        let all = call(format!("list the VolumeSnapshots in {namespace}"), api.list(&of_set)).await?.items;
        let snapshot = |object: &DynamicObject| object.labels().get(labels::SNAPSHOT).cloned().unwrap_or_default();
        let mut volumes: Vec<Volume> = all.iter().filter(|object| snapshot(object) == self.from).map(Volume::of).collect();
        if volumes.is_empty() {
            let there: BTreeSet<String> = all.iter().map(snapshot).collect();
            let there = if there.is_empty() { "none".to_owned() } else { Vec::from_iter(there).join(", ") };
            return Err(Failure::usage(format!("StatefulSet {} has no snapshot {}; it has {there}", self.set, self.from)));
        }
        let claims: Api<PersistentVolumeClaim> = cluster.api(namespace);
        for volume in &mut volumes {
            // It may be gone, and not every user may read it.
            let claim = claims.get_opt(&volume.claim).await.ok().flatten();
            let capacity = claim.and_then(|claim| claim.status?.capacity?.remove("storage"));
            volume.sizes.extend(capacity.map(|capacity| capacity.0));
        }
        Ok(volumes)
    }
}

impl Volume {
    fn of(object: &DynamicObject) -> Self {
        let size = text(&object.data, "/status/restoreSize");
        Self {
            name: object.name_any(),
            claim: text(&object.data, "/spec/source/persistentVolumeClaimName").to_owned(),
            sizes: Some(size.to_owned()).into_iter().filter(|size| !size.is_empty() && size != "0").collect(),
            taken: !text(&object.data, "/status/creationTime").is_empty(),
        }
    }
}
