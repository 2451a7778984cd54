//! A temporary namespace for the copy of a drill, a rehearsal or a restore. Every change to the copy goes through this type, so it cannot reach
//! another namespace.

use std::sync::OnceLock;
use std::time::Duration;

use guardian_backup::copy::OTHER_CLASS;
use guardian_backup::copy::first_look::{FirstLook, LookingPod};
use guardian_cluster::if_unchanged;
use guardian_objects::{Object, Typed, names};
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::api::rbac::v1::RoleBinding;
use kube::api::{Patch, PatchParams, PostParams};
use kube::{Api, ResourceExt as _};
use serde_json::{Value, json};

use super::cluster::{Cluster, Namespaced, call};
use super::failure::Failure;
use super::new_claims::NewClaims;
use super::wait::{Found, Wait};
use crate::plumbing::approve;
use crate::plumbing::namespace::controller_binding;

/// How a request is repeated that may fail for a moment.
const REPEAT: Wait = Wait::within(Duration::from_secs(10)).every(Duration::from_millis(500));

/// What a sandbox is for.
#[derive(Clone, Copy)]
pub(crate) struct Usage {
    /// The word for it in names and messages.
    pub(crate) noun: &'static str,
    /// The label of the namespace, by which a person finds what a killed command has left.
    label: &'static str,
}

impl Usage {
    pub(crate) const DRILL: Self = Self { noun: "drill", label: "stateful-guardian.io/drill" };
    pub(crate) const RESTORE: Self = Self { noun: "restore", label: "stateful-guardian.io/restored-copy" };
    pub(crate) const REHEARSAL: Self = Self { noun: "rehearsal", label: "stateful-guardian.io/rehearsal" };

    pub(crate) fn new_namespace(self) -> String {
        format!("guardian-{}-{}", self.noun, (0..5).map(|_| fastrand::lowercase()).collect::<String>())
    }
}

/// A namespace that this process has created.
pub(crate) struct Sandbox {
    pub(crate) cluster: Cluster,
    pub(crate) namespace: String,
    pub(crate) usage: Usage,
    uid: Option<String>,
    /// A pod that can look into the PVCs of the copy, once that may have any.
    looking_pod: OnceLock<LookingPod>,
}

impl Sandbox {
    pub(crate) async fn create(cluster: Cluster, name: &str, usage: Usage, is_enabled: bool) -> Result<Self, Failure> {
        let mut wanted = Namespace::default();
        wanted.metadata.name = Some(name.to_owned());
        let labels = [usage.label].into_iter().chain(is_enabled.then_some(names::ENABLED));
        wanted.labels_mut().extend(labels.map(|label| (label.to_owned(), "true".to_owned())));
        // The copied policy may protect its namespace.
        wanted.annotations_mut().insert(names::ALLOW_DELETION.to_owned(), "true".to_owned());
        let namespaces: Api<Namespace> = Api::all(cluster.client.clone());
        let created = call(format!("create the namespace {name}"), namespaces.create(&PostParams::default(), &wanted)).await;
        let created = created.map_err(|error| match error.code() {
            Some(409) => {
                format!("the namespace {name} exists, and a {} acts only in one that it has created: name another", usage.noun)
                    .into()
            }
            _ => error,
        })?;
        say!("Created the namespace {name} in {}.", cluster.name);
        Ok(Self { cluster, namespace: name.to_owned(), usage, uid: created.uid(), looking_pod: OnceLock::new() })
    }

    pub(crate) fn api<K: Typed<Schema: Namespaced>>(&self) -> Api<K::Schema> {
        self.cluster.api_for::<K>(&self.namespace)
    }

    /// Gives the controller its permissions in an enabled sandbox, and waits until the webhook is called there.
    pub(crate) async fn admit_guardian(&self) -> Result<(), Failure> {
        let bindings = self.cluster.api::<RoleBinding>(&self.namespace);
        let binding = controller_binding(&self.cluster.installation);
        call("give the guardian its permissions in the namespace", bindings.create(&PostParams::default(), &binding)).await?;
        if !approve::is_webhook_called(&self.cluster, &self.namespace).await? {
            let advice = "`guardian check` says whether it is installed";
            return Err(format!("the API server does not call the guardian's webhook in {}: {advice}", self.namespace).into());
        }
        Ok(())
    }

    /// Creates the objects of the copy.
    pub(crate) async fn create_copy(&self, objects: &[Object]) -> Result<(), Failure> {
        if let Some(pod) = FirstLook::of(objects).pods.pop() {
            // A user who may not list PVCs fails here, while the namespace can still be deleted without that.
            self.new_claims().unchecked().await?;
            self.looking_pod.get_or_init(|| pod);
        }
        Box::pin(self.new_claims().install(objects, &Value::Null)).await
    }

    fn new_claims(&self) -> NewClaims<'_> {
        NewClaims { cluster: &self.cluster, namespace: &self.namespace, name: "guardian", remedy: OTHER_CLASS }
    }

    /// Fails if the namespace has a PVC that may have the folder of another one.
    async fn require_deletable(&self) -> Result<(), Failure> {
        let Some(pod) = self.looking_pod.get() else { return Ok(()) };
        let claims = self.new_claims();
        let clean_up = async || Box::pin(claims.clean_up(pod, |_| true)).await.map(Found::Done);
        let kept = REPEAT.poll(|_| (), clean_up).await.and_then(|kept| kept.or_fail(|why| why));
        let why = match kept.as_deref() {
            Ok([]) => return Ok(()),
            Ok([claim, ..]) => format!("a PVC in it was not seen empty. {}", claims.warning(claim)),
            Err(error) => format!("its PVCs could not be checked: {error}. docs/copies.md says how to go on"),
        };
        Err(format!("the namespace {} is not deleted, because {why}", self.namespace).into())
    }

    /// Tells the user that the namespace stays.
    pub(crate) async fn keep(&self) {
        match self.require_deletable().await {
            Ok(()) => say!("The namespace {0} is kept. To delete it, run: kubectl delete namespace {0}", self.namespace),
            Err(error) => say!("Warning: {error}"),
        }
    }

    /// Deletes the namespace, unless another one has taken its name, or one of its PVCs was not seen empty.
    pub(crate) async fn remove(&self) -> Result<(), Failure> {
        self.require_deletable().await?;
        let (name, namespaces) = (&self.namespace, Api::<Namespace>::all(self.cluster.client.clone()));
        // On hold, no hook delays the end of the pods. Without the permission for that, the deletion only takes longer.
        let why = format!("the {} has ended", self.usage.noun);
        let hold = Patch::Merge(json!({"metadata": {"uid": self.uid, "annotations": {(names::HOLD): why}}}));
        drop(call("put the namespace on hold", namespaces.patch(name, &PatchParams::default(), &hold)).await);
        let only_ours = if_unchanged(self.uid.clone(), None);
        let delete = async || call(format!("delete the namespace {name}"), namespaces.delete(name, &only_ours)).await.map(drop);
        let deleted = REPEAT.poll(|_| (), async || delete().await.map(Found::Done)).await;
        match deleted.and_then(|deleted| deleted.or_fail(|why| why)) {
            Err(error) if matches!(error.code(), Some(404 | 409)) => Ok(()),
            Err(error) => Err(format!("{error}. Run: kubectl delete namespace {name}").into()),
            Ok(()) => {
                say!("The namespace {name} is being deleted.");
                Ok(())
            }
        }
    }
}
