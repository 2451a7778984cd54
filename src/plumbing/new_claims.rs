//! The one way in which a command creates PVCs. A StorageClass may give a new PVC the folder of another one, and deletes that folder
//! with either of them.
//!
//! So a PVC begins without an owner, and with a label that calls it unchecked. It loses the label when a pod has seen it empty. If it has
//! files, it gets a finalizer, which also keeps it through the deletion of its namespace.

mod pods;

use std::time::Duration;

use guardian_backup::copy::first_look::{Content, FirstLook, LookingPod, is_sample};
use guardian_cluster::if_unchanged;
use guardian_objects::{Claim, Object, Refusal, Typed as _, named, names};
use kube::api::{Patch, PatchParams};
use pods::Pods;
pub(crate) use pods::answer_for;
use serde_json::{Value, json};

use super::cluster::{Cluster, call};
use super::failure::Failure;
use super::manifests::is_set;
use super::wait::Wait;

/// How long the pods may take to get their volumes and their image.
const LOOK: Duration = Duration::from_mins(10);
/// How long a command that only cleans up waits for those pods.
const LAST_LOOK: Duration = Duration::from_mins(1);
/// A provisioner that is at work may bind a PVC even after its deletion has begun.
const PROVISIONING: Wait = Wait::within(Duration::from_secs(15));

/// The PVCs that a command adds to a namespace.
#[derive(Clone, Copy)]
pub(crate) struct NewClaims<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) namespace: &'a str,
    /// The beginning of the names of the pods that look into them.
    pub(crate) name: &'a str,
    /// A sentence about how the user chooses another StorageClass.
    pub(crate) remedy: &'a str,
}

impl NewClaims<'_> {
    /// Creates the objects of a copy. Nothing of the chart runs before all PVCs were seen empty. Only then do they get the `owners`.
    pub(crate) async fn install(&self, objects: &[Object], owners: &Value) -> Result<(), Failure> {
        let Self { cluster, namespace, .. } = *self;
        let claims = FirstLook::of(objects).claims;
        let needs_look = |object: &Object| object.kind() == Claim::KIND && named(&claims, object.name()).is_some();
        for object in objects.iter().filter(|object| !object.has_pods() && !needs_look(object)) {
            cluster.create(namespace, object).await?;
        }
        if !claims.is_empty() {
            // The webhook may add rules for the scheduler, and a shell.
            let mut guarded = objects.to_vec();
            for set in guarded.iter_mut().filter(|object| is_set(object)) {
                *set = cluster.admit(namespace, set).await?;
            }
            for claim in self.create(&FirstLook::of(&guarded)).await? {
                if is_sample(objects, claim.name()) {
                    self.delete(&claim, None).await?;
                    continue;
                }
                let annotations = json!({(names::SEEN_EMPTY): claim.uid()});
                self.release(&claim, json!({"annotations": annotations, "ownerReferences": owners})).await?;
            }
        }
        for object in objects.iter().filter(|object| object.has_pods()) {
            cluster.create(namespace, object).await?;
        }
        Ok(())
    }

    /// Creates those of the PVCs that are missing, and fails unless all are empty. Returns the stored PVCs, for [`Self::release`].
    pub(crate) async fn create(&self, look: &FirstLook) -> Result<Vec<Claim>, Failure> {
        if look.claims.is_empty() {
            return Ok(Vec::new());
        }
        let pods = self.pods().admit(&look.pods).await?;
        self.create_unchecked(&look.claims).await?;
        let contents = self.pods().look(pods, LOOK).await?;
        let mut stored = self.cluster.claims(self.namespace).await?;
        stored.retain(|claim| named(&look.claims, claim.name()).is_some());
        let may_have_files =
            |claim: &&Claim| matches!(contents.get(claim.name()), Some(Ok(Content::Files | Content::Unreadable)));
        let with_files: Vec<&Claim> = stored.iter().filter(may_have_files).collect();
        for claim in &with_files {
            self.protect(claim).await.unwrap_or_else(|error| say!("Warning: {error}"));
        }
        if let Some(claim) = with_files.first() {
            return Err(self.refusal(claim));
        }
        for claim in look.claims.iter().map(|claim| claim.name()) {
            let why = match contents.get(claim) {
                Some(Ok(Content::Empty)) => continue,
                Some(Err(why)) => why,
                _ => "it was deleted",
            };
            return Err(format!("the new PVC {claim} is not used, because no pod could check that it is empty: {why}").into());
        }
        Ok(stored)
    }

    /// Creates those of the PVCs that are missing, without looking into them yet.
    pub(crate) async fn create_unchecked(&self, claims: &[Claim]) -> Result<(), Failure> {
        let existing = self.cluster.claims(self.namespace).await?;
        for claim in claims.iter().filter(|claim| named(&existing, claim.name()).is_none()) {
            let mut claim = claim.clone();
            if claim.should_be_empty() {
                claim.labels_mut().insert(names::UNCHECKED, "true");
                claim.owners_mut().remove();
            }
            // The StatefulSet of a restore may create the same PVC meanwhile.
            match self.cluster.create(self.namespace, &claim).await {
                Err(error) if error.refusal() != Some(Refusal::Exists) => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }

    /// Lets a PVC be deleted that was seen empty, and adds this to its `metadata`.
    pub(crate) async fn release(&self, claim: &Claim, mut metadata: Value) -> Result<(), Failure> {
        if let Some(fields) = metadata.as_object_mut() {
            fields.insert("uid".to_owned(), claim.uid().into());
            fields.insert("labels".to_owned(), json!({(names::UNCHECKED): null}));
        }
        self.patch(claim.name(), &Patch::Merge(json!({"metadata": metadata}))).await
    }

    /// Whether the caller may not change PVCs. The API server checks that before it looks for the PVC.
    pub(crate) async fn lacks_rights(&self) -> bool {
        let api = self.cluster.api_for::<Claim>(self.namespace);
        let dry_run = PatchParams { dry_run: true, ..PatchParams::default() };
        let answer = call("try to change a PVC", api.patch(self.name, &dry_run, &Patch::Merge(json!({})))).await;
        answer.is_err_and(|error| error.code() == Some(403))
    }

    /// The error about a PVC that had files when it was new.
    pub(crate) fn refusal(&self, claim: &Claim) -> Failure {
        let class = claim.class().unwrap_or_default();
        let cause = format!(
            "the new PVC {} already had files or could not be listed, so StorageClass {class} may have given it the folder of another PVC",
            claim.name()
        );
        format!("{cause}. Nothing was started on it. {}.\n{}", self.remedy, self.warning(claim)).into()
    }

    /// The sentences about a PVC that has to stay.
    pub(crate) fn warning(&self, claim: &Claim) -> String {
        format!(
            "Keep the PVC {} and the namespace {}, because the files of a database may be lost with them. docs/copies.md says how to go on",
            claim.name(),
            self.namespace
        )
    }

    /// The PVCs of the namespace that were not seen empty.
    pub(crate) async fn unchecked(&self) -> Result<Vec<Claim>, Failure> {
        let mut claims = self.cluster.claims(self.namespace).await?;
        claims.retain(Claim::is_unchecked);
        Ok(claims)
    }

    /// Deletes the unchecked PVCs that `is_own` selects, if they have no volume or a pod like `model` finds them empty. Returns the others.
    pub(crate) async fn clean_up(&self, model: &LookingPod, is_own: impl Fn(&str) -> bool) -> Result<Vec<Claim>, Failure> {
        let own = async || {
            let mut claims = self.unchecked().await?;
            claims.retain(|claim| is_own(claim.name()));
            Ok::<_, Failure>(claims)
        };
        if own().await?.is_empty() {
            return Ok(Vec::new());
        }
        self.pods().remove().await?;
        PROVISIONING.is_met(async || Ok(!own().await?.iter().any(Claim::awaits_provisioner))).await?;
        let mut kept = Vec::new();
        for claim in own().await? {
            if !self.delete_if_harmless(&claim, model).await? {
                kept.push(claim.name().to_owned());
            }
        }
        Ok(own().await?.into_iter().filter(|claim| kept.iter().any(|kept| kept == claim.name())).collect())
    }

    /// Cleans up after a failure, and only warns of what stays.
    pub(crate) async fn abandon(&self, model: &LookingPod, is_own: impl Fn(&str) -> bool) {
        match Box::pin(self.clean_up(model, is_own)).await {
            Ok(kept) => {
                kept.iter().for_each(|claim| say!("Warning: a PVC was not seen empty. {}.", self.warning(claim)));
            }
            Err(error) => say!("Warning: PVCs with the label {} may be left in {}: {error}", names::UNCHECKED, self.namespace),
        }
    }

    /// Returns whether the PVC is being deleted.
    async fn delete_if_harmless(&self, claim: &Claim, model: &LookingPod) -> Result<bool, Failure> {
        if claim.has_foreign_files() || claim.is_deleted() {
            return Ok(!claim.has_foreign_files());
        }
        let is_bound = !claim.volume().is_empty();
        if is_bound {
            let pod = LookingPod { claims: vec![claim.name().to_owned()], ..LookingPod::like(model.spec()) };
            let pods = self.pods().admit(&[pod.without_requests()]).await?;
            match self.pods().look(pods, LAST_LOOK).await?.remove(claim.name()) {
                Some(Ok(Content::Empty)) => {}
                Some(Ok(Content::Files | Content::Unreadable)) => return self.protect(claim).await.map(|()| false),
                _ => return Ok(false),
            }
        }
        let version = (!is_bound).then(|| claim.resource_version().to_owned());
        self.delete(claim, version).await.map(|()| true)
    }

    async fn delete(&self, claim: &Claim, version: Option<String>) -> Result<(), Failure> {
        let as_seen = if_unchanged(Some(claim.uid().to_owned()), version);
        let api = self.cluster.api_for::<Claim>(self.namespace);
        call(format!("delete the empty PVC {}", claim.name()), api.delete(claim.name(), &as_seen)).await.map(drop)
    }

    async fn protect(&self, claim: &Claim) -> Result<(), Failure> {
        let metadata = json!({"labels": {(names::UNCHECKED): "true"}, "finalizers": [names::FOREIGN_FILES]});
        self.patch(claim.name(), &Patch::Strategic(json!({"metadata": metadata}))).await
    }

    async fn patch(&self, claim: &str, patch: &Patch<Value>) -> Result<(), Failure> {
        let api = self.cluster.api_for::<Claim>(self.namespace);
        call(format!("mark the PVC {claim}"), api.patch(claim, &PatchParams::default(), patch)).await.map(drop)
    }

    const fn pods(&self) -> Pods<'_> {
        Pods { cluster: self.cluster, namespace: self.namespace, name: self.name }
    }
}
