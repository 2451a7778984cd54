//! `guardian enable` and `guardian disable` for a namespace.

use std::time::Duration;

use guardian_core::kubernetes::{self, list, name_of};
use guardian_core::names;
use guardian_hook::protocol::FOREVER;
use k8s_openapi::api::core::v1::{Namespace, Service};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::api::rbac::v1::{RoleBinding, Subject};
use kube::api::{DeleteParams, ListParams, Patch, PatchParams, PostParams};
use kube::{Api, ResourceExt as _};
use serde_json::{Value, json};

use super::confirm::confirm;
use super::connection::Connection;
use super::eject::Ejection;
use super::{approve, unpin};
use crate::managers;
use crate::ops::cluster::{Cluster, call, dry};
use crate::ops::failure::Failure;
use crate::ops::namespace::{CONTROLLER, ROLE, controller_binding, is_for};

/// Interval between attempts to change something that the webhook restores as long as an API server still calls it, and their maximum number.
/// An API server notices a changed label within milliseconds; this allows 10 s for a slow one.
const MOMENT: Duration = Duration::from_millis(200);
const ATTEMPTS: u32 = 50;

/// Enable a namespace, so that policies can guard its StatefulSets
///
/// Creates a RoleBinding with the controller's permissions (you need `bind` on the ClusterRole guardian-namespace), labels the namespace for the
/// webhooks, and waits until the API server has noticed the label. Running pods are not touched.
///
/// A running StatefulSet becomes guarded at the next change of its pod template. Policies that already exist do nothing until a
/// user who may run commands in the namespace's pods approves them. The command lists them, and on a terminal asks you to approve
/// each one.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  guardian enable shop\n  guardian enable shop --approve\n  guardian enable shop --dry-run")]
pub(super) struct EnableArgs {
    #[command(flatten)]
    target: Target,
    /// Approve existing policies without asking
    #[arg(long)]
    approve: bool,
}

/// Disable a namespace: the controller runs no hooks there, and the webhook changes nothing
///
/// The guardian's additions to pod templates stay. Most work without the controller, but some pods wait for it when they start.
/// The command lists those StatefulSets, and asks before it continues. With --eject, it removes the additions, which restarts the
/// pods of every guarded StatefulSet.
///
/// If the guardian has pointed a Service from the first pod to the primary, the original selector is restored. If another pod is
/// the primary, `switchover` runs first.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Examples:\n  guardian disable shop\n  guardian disable shop --eject --dry-run\n  guardian disable shop --eject --yes"
)]
pub(super) struct DisableArgs {
    #[command(flatten)]
    target: Target,
    /// Also remove the guardian from pod templates, which restarts the pods of each guarded StatefulSet
    #[arg(long)]
    eject: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

#[derive(Debug, clap::Args)]
struct Target {
    /// The namespace
    namespace: String,
    /// Only validate the changes on the server, without storing them
    #[arg(long)]
    dry_run: bool,
    /// Namespace in which the guardian is installed
    #[arg(long, env = "GUARDIAN_INSTALLATION", default_value = "stateful-guardian", value_name = "NAMESPACE")]
    installation: String,
}

pub(super) fn enable(args: &EnableArgs, connection: &Connection) -> Result<(), Failure> {
    let target = &args.target;
    if ["kube-system", "kube-node-lease", target.installation.as_str()].contains(&target.namespace.as_str()) {
        let why = "the webhooks ignore it, so that the cluster can always be repaired";
        return Err(format!("{} cannot be enabled: {why}", target.namespace).into());
    }
    connection.run(async |cluster| {
        let post = PostParams { dry_run: target.dry_run, ..PostParams::default() };
        let bindings: Api<RoleBinding> = cluster.api(&target.namespace);
        let what = format!("create the RoleBinding {CONTROLLER} in {}", target.namespace);
        match call(what, bindings.create(&post, &controller_binding(&target.installation))).await {
            Err(error) if error.code() == Some(409) => {
                // If it was deleted in the meantime, report the conflict.
                target.belongs(&cluster.find(&target.namespace, CONTROLLER).await?.ok_or(error)?)?;
            }
            other => drop(other?),
        }
        target.label(&cluster, json!("true")).await?;
        target.say("enabled");
        approve::offer(cluster, &target.namespace, &target.installation, args.approve, target.dry_run).await
    })
}

pub(super) fn disable(args: &DisableArgs, connection: &Connection) -> Result<(), Failure> {
    let target = &args.target;
    connection.run(async |cluster| {
        // Asks before anything is changed, because pods will be restarted, or may never start again.
        let ejection = match args.eject {
            true => Some(Ejection::confirmed(&cluster, &target.namespace, args.yes, target.dry_run).await?),
            false => {
                target.confirm_waiting(&cluster, args.yes).await?;
                None
            }
        };
        unpin::hand_back(&cluster, &target.namespace, &target.installation, target.dry_run, args.yes).await?;
        // Removes the label first: from then on the guardian does nothing there, even if it still has its permissions.
        target.label(&cluster, json!(null)).await?;
        let delete = DeleteParams { dry_run: target.dry_run, ..DeleteParams::default() };
        let bindings: Api<RoleBinding> = cluster.api(&target.namespace);
        let what = format!("delete the RoleBinding {CONTROLLER} in {}", target.namespace);
        match call(what, bindings.delete(CONTROLLER, &delete)).await {
            Err(error) if error.code() == Some(404) => {}
            other => drop(other?),
        }
        // Without its permissions, the controller cannot create new ones.
        let budgets: Api<PodDisruptionBudget> = cluster.api(&target.namespace);
        let ours = ListParams::default().labels(names::BUDGET);
        let what = format!("delete the guardian's PodDisruptionBudgets in {}", target.namespace);
        call(what, budgets.delete_collection(&delete, &ours)).await?;
        target.restore_selectors(&cluster).await?;
        target.say("disabled");
        match ejection {
            Some(ejection) => ejection.carry_out(&cluster, target.dry_run).await,
            None => Ok(()),
        }
    })
}

/// The merge patch that takes the guardian's labels out of the selector of a Service.
fn without_guardian(service: &Service) -> Value {
    let mut patch = unpin::moved_back(service).unwrap_or_else(|| json!({}));
    json_patch::merge(&mut patch, &json!({"metadata": {"uid": service.uid()}, "spec": {"selector": {}}}));
    if let Some(selector) = patch.pointer_mut("/spec/selector").and_then(Value::as_object_mut) {
        selector.insert(names::SERVING.to_owned(), Value::Null);
    }
    patch
}

/// Whether the pods of a StatefulSet wait for the controller when they start, however long that takes.
fn waits_forever(set: &Value) -> bool {
    let mut inits = list(set, "/spec/template/spec/initContainers").iter();
    let hook = inits.find(|container| name_of(container) == names::INIT_HOOK);
    hook.is_some_and(|hook| list(hook, "/command").windows(2).any(|pair| *pair == ["--wait", FOREVER]))
}

impl Target {
    fn belongs(&self, binding: &RoleBinding) -> Result<(), Failure> {
        if is_for(binding, &self.installation) {
            return Ok(());
        }
        let subject = |subject: &Subject| match &subject.namespace {
            Some(namespace) => format!("{} in {namespace}", subject.name),
            None => subject.name.clone(),
        };
        let others: Vec<String> = binding.subjects.iter().flatten().map(subject).collect();
        let others = if others.is_empty() { "nobody".to_owned() } else { others.join(", ") };
        let others =
            if binding.role_ref.name == ROLE { others } else { format!("{others} (the role {})", binding.role_ref.name) };
        let Self { namespace, installation, .. } = self;
        Err(format!(
            "the RoleBinding {CONTROLLER} in {namespace} gives its permissions to {others}, not to {CONTROLLER} in \
             {installation}: name that installation with --installation, or, if it no longer exists, first run `kubectl -n \
             {namespace} delete rolebinding {CONTROLLER}`"
        )
        .into())
    }

    async fn label(&self, cluster: &Cluster, value: Value) -> Result<(), Failure> {
        let namespaces: Api<Namespace> = Api::all(cluster.client.clone());
        let patch = json!({"metadata": {"labels": {names::ENABLED: value}}});
        let params = PatchParams { dry_run: self.dry_run, ..PatchParams::default() };
        call(format!("label the namespace {}", self.namespace), namespaces.patch(&self.namespace, &params, &Patch::Merge(patch)))
            .await
            .map(drop)
    }

    /// Removes the guardian's label from the selectors of Services, so that they send traffic to every pod again. Otherwise a pod that was
    /// taken out would stay out. A Service that was moved to a role selects its pod again.
    async fn restore_selectors(&self, cluster: &Cluster) -> Result<(), Failure> {
        let services: Api<Service> = cluster.api(&self.namespace);
        let all: Vec<Service> = cluster.list("Services", &self.namespace, &ListParams::default()).await?;
        let asks = |service: &&Service| {
            let selector = service.spec.as_ref().and_then(|spec| spec.selector.as_ref());
            selector.is_some_and(|selector| selector.contains_key(names::SERVING)) || unpin::moved_back(service).is_some()
        };
        let mut kept = Vec::new();
        for service in all.iter().filter(asks) {
            let name = service.name_any();
            let patch = without_guardian(service);
            let params = PatchParams { dry_run: self.dry_run, ..PatchParams::default() };
            let patch = Patch::Merge(patch);
            let before = managers::others(&service.metadata);
            // The webhook restores the label until every API server has noticed that the namespace is disabled.
            let mut restored = false;
            for _ in 0..ATTEMPTS {
                let what = format!("change the selector of the Service {name} in {}", self.namespace);
                let stored = call(what, services.patch(&name, &params, &patch)).await?;
                restored = self.dry_run || !asks(&&stored);
                if restored {
                    if !self.dry_run {
                        let what = format!("give the selector of the Service {name} back");
                        call(what, managers::restore(&services, &stored.metadata, before)).await?;
                    }
                    break;
                }
                tokio::time::sleep(MOMENT).await;
            }
            if !restored {
                kept.push(name);
            }
        }
        if kept.is_empty() {
            return Ok(());
        }
        Err(format!(
            "the webhook keeps restoring the guardian's labels in the selectors of these Services: {}. Run `guardian disable {}` again",
            kept.join(", "),
            self.namespace
        )
        .into())
    }

    /// Names the StatefulSets whose pods wait for the controller, which ignores a disabled namespace, and asks.
    async fn confirm_waiting(&self, cluster: &Cluster, yes: bool) -> Result<(), Failure> {
        let mut sets = cluster.sets(&self.namespace).await?;
        sets.retain(waits_forever);
        if sets.is_empty() {
            return Ok(());
        }
        let sets: Vec<&str> = sets.iter().map(kubernetes::name).collect();
        let lines: Vec<String> =
            sets.iter().map(|set| format!("StatefulSet {set}: its pods wait for the controller when they start")).collect();
        let what = format!(
            "In a disabled namespace they may never start again. Use `guardian disable {} --eject`, which removes what waits.",
            self.namespace
        );
        if yes || self.dry_run {
            lines.iter().chain([&what]).for_each(|line| say!("{line}"));
            return Ok(());
        }
        let danger = format!("without --eject, the pods of {} may never start again", sets.join(", "));
        confirm(cluster, &danger, &lines, &what)
    }

    fn say(&self, done: &str) {
        anstream::println!("namespace {} {done}{}", self.namespace, dry(self.dry_run));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_pods_that_wait_without_an_end_need_the_controller_to_start() {
        let set = |name: &str, command: &[&str]| {
            let inits = json!([{"name": "own"}, {"name": name, "command": command}]);
            json!({"spec": {"template": {"spec": {"initContainers": inits}}}})
        };
        for (name, command, waits) in [
            (names::INIT_HOOK, ["/guardian/guardian-hook", "init", "--wait", "forever"], true),
            (names::INIT_HOOK, ["/guardian/guardian-hook", "init", "--wait", "30s"], false),
            (names::INIT_HOOK, ["/guardian/guardian-hook", "init", "--", "forever"], false),
            ("own-too", ["tool", "init", "--wait", "forever"], false),
        ] {
            assert_eq!(waits_forever(&set(name, &command)), waits, "{name} {command:?}");
        }
        assert!(!waits_forever(&json!({})));
    }
}
