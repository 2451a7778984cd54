//! Where the copy of a proof runs.
//!
//! One ConfigMap owns every object of the copy, and Kubernetes deletes them with it. So a proof needs no permission to delete or change
//! a StatefulSet or a volume beside the original. The NetworkPolicy stays, because it must outlast the pods. So does a PVC that was not
//! seen empty.

use std::cell::OnceCell;
use std::time::Duration;

use guardian_admission::guard_status;
use guardian_backup::copy::first_look::LookingPod;
use guardian_backup::copy::{OTHER_CLASS_FOR_PROOFS, possible_claims};
use guardian_backup::definition::proofs_of;
use guardian_cluster::if_unchanged;
use guardian_objects::names::PROOF_OF;
use guardian_objects::{Claim, Object, StatefulSet, entries, metadata, named, names};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{ConfigMap, Namespace};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::api::{DeleteParams, PostParams, PropagationPolicy};
use kube::{Api, Resource as _, ResourceExt as _};
use serde_json::json;

use crate::plumbing::cluster::call;
use crate::plumbing::failure::Failure;
use crate::plumbing::new_claims::NewClaims;
use crate::plumbing::now;
use crate::plumbing::set::Set;
use crate::plumbing::wait::{self, Found};

/// The key of the owner with the name of the original.
const OF: &str = "of";
/// The key of the owner with the time at which its proof has ended at the latest.
const UNTIL: &str = "until";
/// How long the deletion of the previous copy may take.
const DELETION: Duration = Duration::from_hours(1);

pub(super) struct ProofSite<'d> {
    pub(super) original: &'d Set,
    pub(super) namespace: String,
    /// The name of the copy's StatefulSet.
    pub(super) set: String,
    /// Whether the other databases of the original's namespace are proven there too, one after the other.
    is_shared: bool,
    /// The UID of the owner, once this process has created it.
    owner: OnceCell<String>,
}

impl<'d> ProofSite<'d> {
    /// A backup is restored in a namespace of its own. `stem` replaces `NAMESPACE-SET` in its name.
    pub(super) fn for_backups(original: &'d Set, stem: Option<&str>) -> Self {
        let namespace = format!("{}-proof", Self::stem(original, stem));
        Self { original, namespace, set: original.name().to_owned(), is_shared: false, owner: OnceCell::new() }
    }

    /// The namespace that an administrator has set up for the backups that policies declare.
    pub(super) fn shared(original: &'d Set) -> Self {
        Self { namespace: proofs_of(&original.namespace), is_shared: true, ..Self::for_backups(original, None) }
    }

    /// A VolumeSnapshot can only be restored in its own namespace.
    pub(super) fn for_snapshots(original: &'d Set) -> Self {
        Self {
            original,
            namespace: original.namespace.clone(),
            set: format!("{}-proof", original.name()),
            is_shared: false,
            owner: OnceCell::new(),
        }
    }

    pub(super) fn stem(original: &Set, named: Option<&str>) -> String {
        named.map_or_else(|| format!("{}-{}", original.namespace, original.name()), str::to_owned)
    }

    pub(super) fn is_beside_original(&self) -> bool {
        self.namespace == self.original.namespace
    }

    /// The copies in a shared namespace may need objects with the same names, so they have one owner in turn.
    fn owner_name(&self) -> String {
        if self.is_shared { "guardian-proof".to_owned() } else { self.name() }
    }

    /// Applies the NetworkPolicy in a shared namespace. The copy has the original's Secrets, so the namespace has to say whose it is.
    pub(super) async fn isolate(&self, network_policy: Object) -> Result<(), Failure> {
        let Set { cluster, namespace, .. } = self.original;
        let name = &self.namespace;
        let all = Api::<Namespace>::all(cluster.client.clone());
        let stored = call(format!("read the namespace {name}"), all.get_metadata(name)).await?;
        if stored.annotations().get(PROOF_OF) != Some(namespace) {
            return Err(
                format!("the namespace {name} lacks the annotation {PROOF_OF}={namespace}, so no copy is started there").into()
            );
        }
        cluster.apply(&self.marked(network_policy)).await
    }

    /// The name of the NetworkPolicy, and of the owner unless the namespace is shared.
    pub(super) fn name(&self) -> String {
        format!("guardian-proof-{}", self.original.name())
    }

    /// Marks a NetworkPolicy as that of this proof.
    pub(super) fn marked(&self, mut network_policy: Object) -> Object {
        network_policy.annotations_mut().insert(PROOF_OF, &self.original.full_name());
        network_policy
    }

    /// Creates the copy for at most this time.
    pub(super) async fn install(&self, mut objects: Vec<Object>, time: Duration) -> Result<Set, Failure> {
        let namespace = &self.namespace;
        let cluster = &self.original.cluster;
        let isolation: Option<NetworkPolicy> = cluster.find(namespace, &self.name()).await?;
        if isolation.is_none_or(|policy| policy.annotations().get(PROOF_OF) != Some(&self.original.full_name())) {
            return Err(
                format!("{namespace} is not prepared for this proof: apply the output of `guardian backup schedule`").into()
            );
        }
        let owner = loop {
            self.remove_previous(time).await?;
            match self.create_owner(time).await {
                Err(error) if self.is_shared && error.code() == Some(409) => {}
                created => break created?,
            }
        };
        self.check_before_creating(&possible_claims(&objects, &[])).await?;
        for object in &mut objects {
            object.owners_mut().set([&owner]);
            if let Some(set) = object.as_kind_mut::<StatefulSet>() {
                set.annotations_mut().insert(names::ALLOW_DELETION, "true");
                set.retention_when_deleted_mut().set("Delete");
            }
        }
        if self.is_beside_original() {
            // The PVCs have the files of a snapshot, so a look would show nothing.
            for object in &objects {
                cluster.create(namespace, object).await?;
            }
        } else {
            Box::pin(self.new_claims().install(&objects, &json!([owner]))).await?;
        }
        // The copy has brought the Secrets with which the image of a looking pod is pulled.
        self.remove_unchecked_claims().await;
        let copy = Set::open(cluster, namespace, &self.set).await?;
        if guard_status::record(&copy.object).is_none() {
            return Err(format!("the webhook has not guarded the copy in {namespace}: `guardian check` says why").into());
        }
        Ok(copy)
    }

    /// Deletes what a killed proof has left, and waits until the previous copy is gone.
    async fn remove_previous(&self, time: Duration) -> Result<(), Failure> {
        let namespace = &self.namespace;
        let name = self.owner_name();
        wait::until(&format!("the previous copy in {namespace}"), DELETION.max(time), async || {
            let Some(owner) = self.original.cluster.find::<ConfigMap>(namespace, &name).await? else {
                return Ok(Found::Done(()));
            };
            if owner.metadata.deletion_timestamp.is_none() {
                self.refuse_copy_of_earlier_version().await?;
                let until: Option<Timestamp> = owner.data.as_ref().and_then(|data| data.get(UNTIL)?.parse().ok());
                if until.is_none_or(|until| now() < until) {
                    if let Some(other) =
                        owner.data.as_ref().and_then(|data| data.get(OF)).filter(|of| *of != self.original.name())
                    {
                        return Ok(Found::Pending(format!("the backup of {other} is being proven")));
                    }
                    let command = format!("kubectl delete configmap -n {namespace} {name} --cascade=foreground");
                    return Err(format!("another proof may still be running. If it was killed, run: {command}").into());
                }
                self.delete(owner.uid()).await?;
            }
            Ok(Found::Pending("it is being deleted".to_owned()))
        })
        .await
    }

    fn new_claims(&self) -> NewClaims<'_> {
        NewClaims {
            cluster: &self.original.cluster,
            namespace: &self.namespace,
            name: "guardian",
            remedy: OTHER_CLASS_FOR_PROOFS,
        }
    }

    /// Up to version 0.3.0, a copy had PVCs with the names of the original's, and nobody has looked into them.
    async fn refuse_copy_of_earlier_version(&self) -> Result<(), Failure> {
        if self.is_beside_original() {
            return Ok(());
        }
        let stored = self.original.cluster.claims(&self.namespace).await?;
        let like_originals = possible_claims([&*self.original.object], &stored);
        let is_earlier = |claim: &&Claim| claim.is_usable() && named(&like_originals, claim.name()).is_some();
        let Some(claim) = stored.iter().find(is_earlier) else { return Ok(()) };
        let warning = self.new_claims().warning(claim);
        Err(format!("the copy of an earlier guardian's proof is still there, and its PVCs were not seen empty. {warning}").into())
    }

    /// Fails if these PVCs would only be left behind: for lack of rights, or because an earlier proof has found files with their class.
    pub(super) async fn check_before_creating(&self, planned: &[Claim]) -> Result<(), Failure> {
        let claims = self.new_claims();
        if !planned.is_empty() && !self.is_beside_original() && claims.lacks_rights().await {
            let advice = "If an earlier guardian has written its Role, repeat `guardian backup schedule`, and apply the output";
            return Err(format!("the proof may not change PVCs in {}. {advice}", self.namespace).into());
        }
        let is_planned = |class| planned.iter().any(|claim| claim.class().is_none_or(|own| Some(own) == class));
        let unchecked = claims.unchecked().await?;
        let kept = unchecked.iter().find(|claim| claim.has_foreign_files() && is_planned(claim.class()));
        kept.map_or(Ok(()), |claim| Err(claims.refusal(claim)))
    }

    /// Deletes the PVCs that a proof has left before it could look into them, if they are empty.
    async fn remove_unchecked_claims(&self) {
        if !self.is_beside_original() {
            let mut model = LookingPod::like(self.original.object.pod_spec());
            // The copy's own ServiceAccount may be gone.
            model.model.spec_mut().or_create().service_account_name_mut().remove();
            self.new_claims().abandon(&model, |_| true).await;
        }
    }

    /// Creates the ConfigMap that owns the copy, and returns the ownerReference to it.
    async fn create_owner(&self, time: Duration) -> Result<OwnerReference, Failure> {
        let until = now().checked_add(time)?;
        let data = Some(entries([(UNTIL, &until.to_string()), (OF, self.original.name())]));
        let owner = ConfigMap { metadata: metadata(None, &self.owner_name()), data, ..ConfigMap::default() };
        let maps = self.original.cluster.api(&self.namespace);
        let created =
            call(format!("create the ConfigMap {}", self.owner_name()), maps.create(&PostParams::default(), &owner)).await?;
        let reference = created.owner_ref(&()).ok_or("the API server has returned a ConfigMap without a UID")?;
        self.owner.get_or_init(|| reference.uid.clone());
        Ok(OwnerReference { block_owner_deletion: Some(true), ..reference })
    }

    /// Begins the deletion of the copy, if this process has created one.
    pub(super) async fn remove(&self) -> Result<(), Failure> {
        let Some(uid) = self.owner.get() else { return Ok(()) };
        self.delete(Some(uid.clone())).await?;
        self.remove_unchecked_claims().await;
        Ok(())
    }

    async fn delete(&self, uid: Option<String>) -> Result<(), Failure> {
        let with_dependents = DeleteParams { propagation_policy: Some(PropagationPolicy::Foreground), ..if_unchanged(uid, None) };
        let maps = self.original.cluster.api::<ConfigMap>(&self.namespace);
        match call(format!("delete the copy in {}", self.namespace), maps.delete(&self.owner_name(), &with_dependents)).await {
            Err(error) if !matches!(error.code(), Some(404 | 409)) => Err(error),
            _ => Ok(()),
        }
    }
}
