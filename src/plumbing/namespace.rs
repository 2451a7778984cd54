//! Enables a namespace: a label for the webhooks, and a RoleBinding that gives the controller its permissions there.

use std::collections::BTreeMap;

use guardian_objects::{names, priority};
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::api::rbac::v1::{ClusterRoleBinding, RoleBinding, RoleRef, Subject};
use k8s_openapi::api::scheduling::v1::PriorityClass;
use kube::Api;
use kube::api::{ObjectMeta, Patch, PatchParams, PostParams};
use serde_json::json;

use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::failure::Failure;

/// ClusterRole with the controller's permissions in an enabled namespace; part of the installation.
const ROLE: &str = "guardian-namespace";
/// The ClusterRoleBinding that binds it for all namespaces, if the installation has one.
const FOR_ALL: &str = "guardian-all-namespaces";
/// Name of the RoleBinding, and of the controller's ServiceAccount in the installation.
pub(crate) const CONTROLLER: &str = "guardian-controller";

/// The RoleBinding that gives the controller of this installation its permissions in a namespace.
pub(crate) fn controller_binding(installation: &str) -> RoleBinding {
    RoleBinding {
        metadata: ObjectMeta {
            name: Some(CONTROLLER.to_owned()),
            labels: Some(BTreeMap::from([("app.kubernetes.io/part-of".to_owned(), "stateful-guardian".to_owned())])),
            ..ObjectMeta::default()
        },
        role_ref: RoleRef {
            api_group: "rbac.authorization.k8s.io".to_owned(),
            kind: "ClusterRole".to_owned(),
            name: ROLE.to_owned(),
        },
        subjects: Some(vec![Subject {
            kind: "ServiceAccount".to_owned(),
            name: CONTROLLER.to_owned(),
            namespace: Some(installation.to_owned()),
            ..Subject::default()
        }]),
    }
}

/// Whether a RoleBinding gives the controller of this installation its permissions.
pub(crate) fn is_for(binding: &RoleBinding, installation: &str) -> bool {
    binds_controller(&binding.role_ref, binding.subjects.as_deref(), installation)
}

fn binds_controller(role: &RoleRef, subjects: Option<&[Subject]>, installation: &str) -> bool {
    let is_ours = |subject: &Subject| subject.name == CONTROLLER && subject.namespace.as_deref() == Some(installation);
    role.name == ROLE && subjects.unwrap_or_default().iter().any(is_ours)
}

/// Refuses the namespaces that cannot be enabled.
pub(crate) fn require_allowed(namespace: &str, installation: &str) -> Result<(), Failure> {
    if ["kube-system", "kube-node-lease", installation].contains(&namespace) {
        return Err(
            format!("{namespace} cannot be enabled: the webhooks ignore it, so that the cluster can always be repaired").into()
        );
    }
    Ok(())
}

pub(crate) async fn enable(cluster: &Cluster, namespace: &str, dry_run: bool) -> Result<(), Failure> {
    let (bindings, post) = (cluster.api::<RoleBinding>(namespace), PostParams { dry_run, ..PostParams::default() });
    let binding = controller_binding(&cluster.installation);
    match call(format!("create the RoleBinding {CONTROLLER} in {namespace}"), bindings.create(&post, &binding)).await {
        Err(error) if error.code() == Some(409) => {
            // If the binding was deleted in the meantime, the conflict is reported.
            require_ours(&cluster.find(namespace, CONTROLLER).await?.ok_or(error)?, namespace, &cluster.installation)?;
        }
        other => drop(other?),
    }
    if let Err(error) = create_priority_class(cluster, &post).await {
        let manifest = priority::manifest().into_json();
        say!(
            "Note: {error}. Unless it exists, guarded pods keep the ordinary priority until an administrator applies this:\n{manifest}"
        );
    }
    label(cluster, namespace, true, dry_run).await
}

/// Like [`enable`], but a tenant needs no right to enable a namespace that is enabled already.
pub(crate) async fn ensure_enabled(cluster: &Cluster, namespace: &str) -> Result<(), Failure> {
    match enable(cluster, namespace, false).await {
        Err(error) if error.code() == Some(403) && !is_enabled(cluster, namespace).await? => Err(format!(
            "you may not enable the namespace {namespace}. Ask an administrator to run `guardian enable {namespace}`"
        )
        .into()),
        Err(error) if error.code() == Some(403) => Ok(()),
        enabled => enabled,
    }
}

/// Whether the installation gives the controller its permissions in all enabled namespaces. A tenant may not be allowed to find out.
pub(crate) async fn is_label_enough(cluster: &Cluster) -> bool {
    let bindings = Api::<ClusterRoleBinding>::all(cluster.client.clone());
    let binding = call(format!("read the ClusterRoleBinding {FOR_ALL}"), bindings.get(FOR_ALL)).await;
    binding.is_ok_and(|binding| binds_controller(&binding.role_ref, binding.subjects.as_deref(), &cluster.installation))
}

/// Whether a namespace has the label, and the controller has its permissions there.
pub(crate) async fn is_enabled(cluster: &Cluster, namespace: &str) -> Result<bool, Failure> {
    let binding: Option<RoleBinding> = cluster.find(namespace, CONTROLLER).await?;
    let is_bound = binding.is_some_and(|binding| is_for(&binding, &cluster.installation)) || is_label_enough(cluster).await;
    Ok(cluster.namespace(namespace).await?.enabled && is_bound)
}

/// An existing class stays as it is, so an administrator can choose another value.
async fn create_priority_class(cluster: &Cluster, post: &PostParams) -> Result<(), Failure> {
    let classes = Api::<PriorityClass>::all(cluster.client.clone());
    if call("read the PriorityClass", classes.get_metadata(names::PRIORITY_CLASS)).await.is_ok() {
        return Ok(());
    }
    let class = serde_json::from_value(priority::manifest().into_json())?;
    match call(format!("create the PriorityClass {}", names::PRIORITY_CLASS), classes.create(post, &class)).await {
        Err(error) if error.code() == Some(409) => Ok(()),
        other => other.map(drop),
    }
}

/// What to commit, if a GitOps tool manages the namespace, and has not enabled it.
pub(crate) async fn advice_for_git(cluster: &Cluster, namespace: &str) -> Option<String> {
    let tool = cluster.namespace(namespace).await.ok().filter(|found| !found.enabled)?.gitops?;
    Some(format!(
        "{tool} manages this namespace, and may remove the label again, so commit `{}: \"true\"` to Git as well",
        names::ENABLED
    ))
}

pub(crate) async fn label(cluster: &Cluster, namespace: &str, is_enabled: bool, dry_run: bool) -> Result<(), Failure> {
    let (namespaces, params) = (Api::<Namespace>::all(cluster.client.clone()), PatchParams { dry_run, ..PatchParams::default() });
    let patch = Patch::Merge(json!({"metadata": {"labels": {names::ENABLED: is_enabled.then_some("true")}}}));
    call(format!("label the namespace {namespace}"), namespaces.patch(namespace, &params, &patch)).await.map(drop)
}

fn require_ours(binding: &RoleBinding, namespace: &str, installation: &str) -> Result<(), Failure> {
    if is_for(binding, installation) {
        return Ok(());
    }
    let subject = |subject: &Subject| match &subject.namespace {
        Some(namespace) => format!("{} in {namespace}", subject.name),
        None => subject.name.clone(),
    };
    let others: Vec<String> = binding.subjects.iter().flatten().map(subject).collect();
    let others = if others.is_empty() { "nobody".to_owned() } else { others.join(", ") };
    let others = if binding.role_ref.name == ROLE { others } else { format!("{others} (the role {})", binding.role_ref.name) };
    Err(format!(
        "the RoleBinding {CONTROLLER} in {namespace} gives its permissions to {others}, not to {CONTROLLER} in \
         {installation}: name that installation with --installation, or, if it no longer exists, first run `kubectl -n \
         {namespace} delete rolebinding {CONTROLLER}`"
    )
    .into())
}
