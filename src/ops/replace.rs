//! Deletes the volumes of one member, and waits until it has joined again.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use guardian_cluster::if_unchanged;
use guardian_ledger::exclusion::Operation;
use guardian_ledger::{Exchange, Ledger, Record, Replacement, State, StoredWait, Verdict};
use guardian_lifecycle::replace::{self, OtherMember};
use guardian_lifecycle::request::replace as request;
use guardian_lifecycle::{Observed, Pod};
use guardian_objects::{self as objects, Claim, PersistentVolume, names};
use guardian_policy::{Policy, reason};
use k8s_openapi::api::core::v1 as core;
use kube::Api;
use kube::api::DeleteParams;
use serde_json::json;

use crate::ops::new::stored;
use crate::plumbing::cluster::{Namespaced, call};
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::set::Set;
use crate::plumbing::wait::{self, Found, Wait};

/// How long the controller has to acknowledge the request. After a crash, another controller takes over within 20 s.
const ACKNOWLEDGED: Wait = Wait::within(Duration::from_secs(45));

/// The member to replace, with its StatefulSet as it was at one moment.
pub(crate) struct Member {
    pub(crate) set: Set,
    pub(crate) policy: Arc<Policy>,
    name: String,
    observed: Observed,
    ordinal: u32,
    /// The ready pods of the database's other StatefulSets.
    pub(crate) others: Vec<OtherMember>,
}

/// A replacement that is safe, and for which the caller has the permissions.
pub(crate) struct Plan<'m> {
    replacement: Replacement,
    pub(crate) volumes: Vec<Volume>,
    pub(crate) in_sync: Vec<&'m Pod>,
}

/// A volume that is going to be deleted.
pub(crate) struct Volume {
    pub(crate) claim: String,
    pub(crate) bytes: u64,
    /// Many users may not read PersistentVolumes.
    pub(crate) reclaim_policy: Option<String>,
    /// The migrations and restores that have set files aside on it.
    pub(crate) set_aside_by: Vec<String>,
}

/// Finds the ready pods in the other StatefulSets of a database.
async fn other_members(own: &Set) -> Result<Vec<OtherMember>, Failure> {
    let objects = stored::objects(&own.cluster, &own.namespace).await?;
    let around = Vec::from_iter(&objects);
    let mut others = Vec::new();
    for name in stored::database_of(&own.object, &around).into_iter().filter(|name| *name != own.name()) {
        let set = Set::open(&own.cluster, &own.namespace, name).await?;
        let view = set.view().await?;
        let Ok(policy) = set.policy(&set.observe().await?).await else { continue };
        let is_sound = view.ledger.as_ref().is_some_and(|ledger| !ledger.state.doubts_data());
        let primaries = view.labelled_primaries(&policy);
        let ready = view.pods.iter().filter(|(_, pod)| pod.is_ready() && !pod.is_deleted());
        others.extend(ready.map(|(ordinal, pod)| OtherMember {
            set: name.to_owned(),
            pod: pod.name().to_owned(),
            is_primary: is_sound && primaries.contains(ordinal),
        }));
    }
    Ok(others)
}

impl Member {
    pub(crate) async fn find(set: Set, pod: &str) -> Result<Self, Failure> {
        let view = set.observe().await?;
        let policy = set.policy(&view).await?;
        let observed = view.observed().clone();
        let name = set.name();
        let ordinal = objects::ordinal(name, pod)
            .filter(|ordinal| observed.set.ordinals.contains(ordinal) && observed.pod_name(*ordinal) == pod)
            .ok_or_else(|| Failure::usage(format!("StatefulSet {name} has no pod {pod}: `guardian status` lists its pods")))?;
        let stored = set.cluster.read::<objects::Pod>(&set.namespace, pod).await?;
        if stored.is_some_and(|stored| stored.label(names::GUARDED).is_none()) {
            return Err(format!("pod {pod} is not guarded, so its role is unknown: `guardian status` says why").into());
        }
        let others = other_members(&set).await?;
        Ok(Self { set, policy, name: pod.to_owned(), observed, ordinal, others })
    }

    pub(crate) fn pod(&self) -> Option<&Pod> {
        self.observed.pods.get(&self.ordinal)
    }

    fn check(&self, state: &State) -> Result<Vec<&Pod>, Failure> {
        let checked = self.set.admit(state, Operation::ReplaceVolumes).and_then(|()| {
            let in_sync = replace::check(&self.observed, &self.policy, state, self.ordinal, &self.others)?;
            state.advice_for_lost_data(&self.set.namespace, self.set.name()).map_or(Ok(in_sync), Err)
        });
        checked.map_err(|why| format!("cannot replace the volumes of pod {}: {why}", self.name).into())
    }

    /// What would be deleted. `None` if the member already has new volumes, and only has to join.
    pub(crate) async fn plan(&self) -> Result<Option<Plan<'_>>, Failure> {
        let state = self.set.ledger().await?.state;
        let Some(replacement) = request::to_delete(&self.observed, &state, self.ordinal)? else { return Ok(None) };
        let in_sync = self.check(&state)?;
        // A missing permission has to show before the first deletion.
        self.delete_all(&replacement, true, &|_| ()).await?;
        let mut volumes = Vec::new();
        for disk in replace::remaining(&self.observed, &replacement) {
            let reclaim_policy = self.reclaim_policy(&disk.claim).await;
            let exchanges = state.exchanges.iter().filter(|exchange| exchange.new.claims.contains(&disk.claim));
            let set_aside_by = exchanges.map(Exchange::noun).collect();
            volumes.push(Volume {
                set_aside_by,
                claim: disk.claim.clone(),
                bytes: disk.capacity.unwrap_or(disk.request),
                reclaim_policy,
            });
        }
        Ok(Some(Plan { replacement, volumes, in_sync }))
    }

    async fn reclaim_policy(&self, claim: &str) -> Option<String> {
        let claim: Claim = self.set.cluster.read(&self.set.namespace, claim).await.ok()??;
        if claim.volume().is_empty() {
            return None;
        }
        let volumes: Api<core::PersistentVolume> = Api::all(self.set.cluster.client.clone());
        let volume = call("read the PersistentVolume", volumes.get(claim.volume())).await.ok()?;
        PersistentVolume::from_json(json!(volume)).reclaim_policy().map(str::to_owned)
    }

    /// Records the request, checks it again, and deletes the volumes and the pod. `deleted` gets the kind and the name of each object.
    pub(crate) async fn replace(&self, plan: &Plan<'_>, deleted: impl Fn(&str)) -> Result<(), Failure> {
        self.record(&plan.replacement).await?;
        let state = self.until_acknowledged().await?;
        // Roles may have moved while the user was asked.
        let current = Self::find(self.set.reread().await?, &self.name).await?;
        current.check(&state)?;
        current.delete_all(&plan.replacement, false, &deleted).await
    }

    /// Writes the request to the ledger. The compare-and-swap keeps two users from replacing two members at once.
    async fn record(&self, replacement: &Replacement) -> Result<(), Failure> {
        let (user, ahead) = (self.set.cluster.whoami().await, self.set.cluster.ahead().await);
        let requested = now().saturating_add(ahead)?;
        let claims = replacement.claims.keys().map(String::as_str).collect::<Vec<_>>().join(", ");
        let message = format!("{user} requested new volumes in place of {claims}");
        let record = Record::new(replace::NAME, &reason::Start::Requested, Verdict::Noted, message, requested)
            .about(&self.name, self.pod().map_or("", |pod| pod.uid.as_str()));
        let write = |ledger: &mut Ledger| {
            self.check(&ledger.state)?;
            ledger.state.replacement = Some(Replacement { requested, acknowledged: false, ..replacement.clone() });
            ledger.record(&record);
            Ok(())
        };
        self.set.change_ledger(write).await.map(drop)
    }

    /// Without a controller, the role labels may be outdated, and no hook would fill the new volume.
    async fn until_acknowledged(&self) -> Result<State, Failure> {
        let look = async || {
            let state = self.set.ledger().await?.state;
            let is_acknowledged = request::open(&state, self.ordinal).is_some_and(|open| open.acknowledged);
            Ok(if is_acknowledged { Found::Done(state) } else { Found::Pending(String::new()) })
        };
        let silent = "the controller has not acknowledged the request, so nothing was deleted: run `guardian check`";
        ACKNOWLEDGED.poll(|_| (), look).await?.or_fail(|_| silent.to_owned())
    }

    /// Deletes the PVCs before the pod, whose successor would otherwise use them again. The pod is not deleted by force: on an unreachable node, it stays
    /// until it is fenced, and Kubernetes keeps its PVCs for as long.
    async fn delete_all(&self, replacement: &Replacement, dry_run: bool, deleted: &impl Fn(&str)) -> Result<(), Failure> {
        let old: Vec<_> = replace::remaining(&self.observed, replacement).collect();
        for disk in &old {
            self.delete::<core::PersistentVolumeClaim>(&disk.claim, &disk.uid, dry_run, deleted).await?;
        }
        match self.pod().filter(|_| !old.is_empty()) {
            Some(pod) => self.delete::<core::Pod>(&pod.name, &pod.uid, dry_run, deleted).await,
            None => Ok(()),
        }
    }

    async fn delete<K: Namespaced>(&self, name: &str, uid: &str, dry_run: bool, deleted: &impl Fn(&str)) -> Result<(), Failure> {
        let (api, kind) = (self.set.cluster.api::<K>(&self.observed.namespace), K::kind(&()));
        let params = DeleteParams { dry_run, ..if_unchanged(Some(uid.to_owned()), None) };
        match call(format!("delete the {kind} {name}"), api.delete(name, &params)).await {
            // 404 and 409 mean that the object with this UID is already gone.
            Err(error) if !matches!(error.code(), Some(404 | 409)) => return Err(error),
            Ok(_) => deleted(&format!("{kind} {name}")),
            Err(_) => {}
        }
        Ok(())
    }

    /// Waits until the controller has ended the replacement, and returns its result. `report` gets each obstacle once.
    pub(crate) async fn until_joined(&self, report: impl Fn(&StoredWait)) -> Result<String, Failure> {
        let mut reported = BTreeSet::new();
        let look = async || {
            let ledger = self.set.ledger().await?;
            if request::open(&ledger.state, self.ordinal).is_none() {
                return Ok(Found::Done(request::outcome(&ledger, &self.name)?));
            }
            let obstacles = ledger.state.holds.iter().filter(|hold| hold.scenario != replace::NAME);
            obstacles.filter(|hold| reported.insert(hold.why.clone())).for_each(&report);
            Ok(Found::Pending(String::new()))
        };
        wait::follow(|_| (), look).await
    }
}
