//! Checks the real place while the database still serves: permissions, admission, quotas and nodes. `guardian_backup::exchange` judges them.

use std::time::Duration;

use guardian_advice::scan::Kind;
use guardian_backup::exchange::{self, Demand, Placement, Surroundings};
use guardian_objects::{Claim, NamespaceLimits, Object, PersistentVolume, Pod, Refusal, StatefulSet, named, names};
use k8s_openapi::api::authorization::v1::SelfSubjectAccessReview;
use k8s_openapi::api::core::v1;
use kube::Api;
use kube::api::{ListParams, PostParams};
use serde_json::json;

use super::templates::Templates;
use super::{Driver, all_of_kind, pods};
use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::failure::Failure;
use crate::plumbing::wait::{self, Found};

/// How long a StorageClass may take to create a volume.
const PROVISIONING: Duration = Duration::from_mins(3);

/// What the command does after the pods have stopped. It must not find out only then that it may not.
const RIGHTS: [(&str, &str, &str); 7] = [
    ("", "pods", "create"),
    ("", "pods", "patch"),
    ("", "pods", "delete"),
    ("", "persistentvolumeclaims", "create"),
    ("", "persistentvolumeclaims", "patch"),
    ("", "configmaps", "update"),
    ("apps", "statefulsets", "patch"),
];

/// What a migration does besides, when it has ended.
const RIGHTS_OF_MIGRATION: [(&str, &str, &str); 3] = [
    ("", "secrets", "deletecollection"),
    ("", "configmaps", "deletecollection"),
    ("networking.k8s.io", "networkpolicies", "deletecollection"),
];

const fn kind(api_version: &'static str, kind: &'static str, resource: &'static str) -> Kind {
    Kind { api_version, kind, resource, title: resource }
}

fn dry_run() -> PostParams {
    PostParams { dry_run: true, ..PostParams::default() }
}

/// Reads the ResourceQuotas and LimitRanges of a namespace, if the caller may.
pub(super) async fn limits(cluster: &Cluster, namespace: &str) -> Result<NamespaceLimits, Failure> {
    let quotas = all_of_kind(cluster, kind("v1", "ResourceQuota", "resourcequotas"), Some(namespace));
    let ranges = all_of_kind(cluster, kind("v1", "LimitRange", "limitranges"), Some(namespace));
    match tokio::try_join!(quotas, ranges) {
        Ok((quotas, ranges)) => {
            let limits = NamespaceLimits { quotas, ranges, ..NamespaceLimits::default() };
            Ok(NamespaceLimits {
                admission_demands_cpu_limit: refuses_unlimited_pod(cluster, namespace, &limits).await?,
                ..limits
            })
        }
        Err(error) if error.code() == Some(403) => Ok(NamespaceLimits { is_unknown: true, ..NamespaceLimits::default() }),
        Err(error) => Err(error),
    }
}

/// Whether an admission policy refuses a pod without a CPU limit, as a dry run shows.
async fn refuses_unlimited_pod(cluster: &Cluster, namespace: &str, limits: &NamespaceLimits) -> Result<bool, Failure> {
    let mut pod = exchange::placeholder("probe", "guardian-probe", limits);
    for container in pod.spec_mut().or_create().containers_mut().items() {
        container.merge(&json!({"resources": {"limits": {"cpu": null}}}));
    }
    let api = cluster.api_of(namespace, &pod);
    let answer = call("try a pod without a CPU limit", api.create(&dry_run(), &serde_json::from_value(pod.into_json())?)).await;
    Ok(answer.is_err_and(|error| error.refusal().is_none()))
}

impl Driver {
    /// Refuses what the namespace would not allow after the pods have stopped. `servers` are the hidden pods, which run one after the
    /// other, and `objects` is what else the exchange adds.
    pub(super) async fn check_namespace(
        &self,
        templates: &Templates,
        servers: Vec<Pod>,
        objects: Vec<Object>,
    ) -> Result<(), Failure> {
        let Self { cluster, namespace, exchange, limits } = self;
        let (mut stopped, swaps, ()) =
            tokio::try_join!(pods(cluster, namespace), self.swap_pods(templates, exchange.target, false), self.require_rights())?;
        exchange::refuse_shared(exchange, &stopped)?;
        stopped.retain(|pod| exchange::has_pod(exchange, pod.name()) && !pod.has_ended());
        let mut demand =
            Demand { objects, stopped, workers: servers.into_iter().map(|pod| vec![pod]).collect(), ..Demand::default() };
        demand.workers.push(swaps.into_iter().map(|swap| swap.manifest).collect());
        for server in templates.servers(exchange, exchange.target) {
            let sized =
                exchange::sized_like(exchange::placeholder(&exchange.id, "guardian-probe", limits), server.set.pod_spec());
            self.require_admitted(&sized)
                .await
                .map_err(|error| format!("StatefulSet {} could not start: {error}", server.set.name()))?;
            for name in server.set.ordinals().map(|ordinal| names::pod(server.set.name(), ordinal)) {
                demand.started.push(Pod::from_json(json!({"kind": "Pod", "spec": server.set.pod_spec()})));
                if named(&demand.stopped, &name).is_none() {
                    demand.placeholders.push(exchange::placeholder(&exchange.id, &name, limits));
                }
            }
        }
        if limits.is_unknown {
            say!(
                "Warning: the quotas of {namespace} are not checked, because you may not list its ResourceQuotas and LimitRanges."
            );
        }
        demand.require_quota(limits)?;
        for pod in demand.workers.iter().flatten().chain(&demand.placeholders) {
            self.require_admitted(pod).await?;
        }
        Ok(())
    }

    async fn require_rights(&self) -> Result<(), Failure> {
        let Self { namespace, exchange, .. } = self;
        let further = RIGHTS_OF_MIGRATION.into_iter().filter(|_| exchange.kind().changes_release());
        for (group, resource, verb) in RIGHTS.into_iter().chain(further) {
            if !self.is_allowed(group, resource, verb).await? {
                return Err(format!("you may not {verb} {resource} in {namespace}, which the {} needs", exchange.noun()).into());
            }
        }
        Ok(())
    }

    async fn is_allowed(&self, group: &str, resource: &str, verb: &str) -> Result<bool, Failure> {
        let reviews: Api<SelfSubjectAccessReview> = Api::all(self.cluster.client.clone());
        let attributes = json!({"namespace": self.namespace, "group": group, "resource": resource, "verb": verb});
        let review = serde_json::from_value(json!({"metadata": {}, "spec": {"resourceAttributes": attributes}}))?;
        let answer = call("check your permissions", reviews.create(&PostParams::default(), &review)).await?;
        Ok(answer.status.is_some_and(|status| status.allowed))
    }

    /// Fails if the API server would refuse a pod, as for a Pod Security Standard. The present pods may use up the quota, so that does not count.
    async fn require_admitted(&self, pod: &Pod) -> Result<(), Failure> {
        // The new release may bring its ServiceAccount, and the API server would check nothing else without it.
        let mut pod = pod.clone();
        let mut answer = self.cluster.admit(&self.namespace, &pod).await;
        if answer.as_ref().is_err_and(|error| error.refusal() == Some(Refusal::ServiceAccount)) {
            pod.use_default_account();
            answer = self.cluster.admit(&self.namespace, &pod).await;
        }
        match answer {
            Err(error) if error.refusal().is_none() => Err(error),
            _ => Ok(()),
        }
    }

    /// Fails if Kubernetes or a webhook would refuse a StatefulSet of the new release, even after the stored one was deleted.
    pub(super) async fn require_accepted(&self, stored: Option<&StatefulSet>, wanted: &StatefulSet) -> Result<(), Failure> {
        let mut set = wanted.clone();
        let anew = json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"resourceVersion": null, "uid": null}});
        set.merge(&anew);
        let api = self.cluster.api_of(&self.namespace, &set);
        let what = format!("apply the new StatefulSet {}, as a dry run shows", wanted.name());
        let object = serde_json::from_value(set.into_json())?;
        let is_update = stored.is_some_and(|stored| stored.fixed_fields_changed_in(wanted).is_empty());
        let verb = if is_update { "update" } else { "create" };
        if !self.is_allowed("apps", "statefulsets", verb).await? {
            say!("Warning: you may not {verb} StatefulSets, so it is not checked whether Kubernetes accepts {}.", wanted.name());
            return Ok(());
        }
        let answer = if is_update {
            call(what, api.replace(wanted.name(), &dry_run(), &object)).await
        } else {
            call(what, api.create(&dry_run(), &object)).await
        };
        match answer {
            // The API server looks at the quota and for the name only after it has found the object valid.
            Err(error) if error.refusal().is_none() || stored.is_none() && error.refusal() == Some(Refusal::Quota) => Err(error),
            _ => Ok(()),
        }
    }

    /// Fails if no node could take the pod that mounts these PVCs, or the first pod afterwards. `rendered` has those that a release brings.
    pub(super) async fn check_nodes(&self, templates: &Templates, mounted: &[String], rendered: &[Claim]) -> Result<(), Failure> {
        let Self { cluster, namespace, exchange, limits } = self;
        let old = cluster
            .read::<Pod>(namespace, &exchange::first_pod(exchange.side(exchange.side_on_volumes())))
            .await?
            .unwrap_or_default();
        let (around, mut claims) = match self.surroundings(&old, mounted).await {
            Err(error) if error.code() == Some(403) => {
                // The pods of a restore use the server's own volumes and resources. Its Job is not given the pods of the whole cluster for this.
                if exchange.kind().changes_release() {
                    say!("Note: the zones of the volumes and the room on the node are not checked: {error}");
                }
                return Ok(());
            }
            found => found?,
        };
        claims.extend_from_slice(rendered);
        let claims: Vec<_> = mounted.iter().filter_map(|name| named(&claims, name)).collect();
        let placement = Placement { old: &old, new: templates.server(exchange, exchange.target, 0)?.set.pod_spec(), claims };
        placement.check(&around, limits)?.iter().for_each(|warning| say!("Warning: {warning}"));
        // The minimum of a LimitRange can make this pod larger than the server's.
        if let Some(swap) = self.swap_pods(templates, exchange.target, false).await?.first() {
            Placement { new: swap.manifest.spec(), ..placement }.check(&around, limits)?;
        }
        Ok(())
    }

    /// Also returns the PVCs of the namespace, once those have their volumes that get them without a pod.
    async fn surroundings(&self, old: &Pod, mounted: &[String]) -> Result<(Surroundings, Vec<Claim>), Failure> {
        let Self { cluster, namespace, .. } = self;
        let (nodes, classes) = tokio::try_join!(
            all_of_kind(cluster, kind("v1", "Node", "nodes"), None),
            all_of_kind(cluster, kind("storage.k8s.io/v1", "StorageClass", "storageclasses"), None)
        )?;
        let mut around = Surroundings { nodes, classes, ..Surroundings::default() };
        let claims = wait::until("the new PVCs", PROVISIONING, async || {
            let claims = cluster.claims(namespace).await?;
            let mut own = mounted.iter().filter_map(|name| named(&claims, name));
            let pending = own
                .find(|claim| !claim.is_usable() && around.binds_at_once(claim))
                .map(|claim| format!("{} has no volume", claim.name()));
            Ok(pending.map_or(Found::Done(claims), Found::Pending))
        })
        .await?;
        let volumes: Api<v1::PersistentVolume> = Api::all(cluster.client.clone());
        for claim in mounted.iter().filter_map(|name| named(&claims, name)).filter(|claim| claim.is_usable()) {
            let volume = call("read a PersistentVolume", volumes.get(claim.volume())).await?;
            around.volumes.push(PersistentVolume::from_json(json!(volume)));
        }
        let pods: Api<v1::Pod> = Api::all(cluster.client.clone());
        for node in old.node().into_iter().chain([""]) {
            let on_node = ListParams::default().fields(&format!("spec.nodeName={node}"));
            let found = call("list the pods of the cluster", pods.list(&on_node)).await?;
            around.pods.extend(found.iter().map(|pod| Pod::from_json(json!(pod))));
        }
        Ok((around, claims))
    }
}
