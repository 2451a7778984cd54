//! One StatefulSet in a cluster, with its pods, its policy and its ledger.

use std::sync::Arc;
use std::time::Duration;

use guardian_cluster::guard::Guard;
use guardian_cluster::managers;
use guardian_cluster::set_view::SetView;
use guardian_ledger::exclusion::Operation;
use guardian_ledger::{Ledger, State};
use guardian_lifecycle::request::{Progress, Requester};
use guardian_objects::gitops::Advice;
use guardian_objects::{StatefulSet, names};
use guardian_policy::Policy;
use serde_json::Value;

use super::cluster::{Cluster, call};
use super::failure::Failure;
use super::settled::View;
use super::wait::{self, Found, Wait};
use super::{in_force, ledger};

/// Argo CD usually restores what is in Git within a few seconds. Flux does so at its next interval, for which no command waits.
const SELF_HEAL: Wait = Wait::within(Duration::from_secs(15));

/// A StatefulSet in a cluster.
#[derive(Clone)]
pub(crate) struct Set {
    pub(crate) cluster: Cluster,
    pub(crate) namespace: String,
    /// The StatefulSet as the API server returned it when this handle was made.
    pub(crate) object: StatefulSet,
    /// Whether the API server only validates the changes that are made through this handle.
    pub(crate) is_dry_run: bool,
}

impl Set {
    pub(crate) async fn open(cluster: &Cluster, namespace: &str, name: &str) -> Result<Self, Failure> {
        let object = cluster.set(namespace, name).await?;
        Ok(Self { cluster: cluster.clone(), namespace: namespace.to_owned(), object, is_dry_run: false })
    }

    pub(crate) fn with_dry_run(self, is_dry_run: bool) -> Self {
        Self { is_dry_run, ..self }
    }

    /// Reads the StatefulSet again.
    pub(crate) async fn reread(&self) -> Result<Self, Failure> {
        Ok(Self::open(&self.cluster, &self.namespace, self.name()).await?.with_dry_run(self.is_dry_run))
    }

    pub(crate) fn name(&self) -> &str {
        self.object.name()
    }

    /// `NAMESPACE/SET`.
    pub(crate) fn full_name(&self) -> String {
        format!("{}/{}", self.namespace, self.name())
    }

    pub(crate) fn uid(&self) -> &str {
        self.object.uid()
    }

    /// How its owner changes it.
    pub(crate) fn advice(&self) -> Advice<'_> {
        Advice { gitops: self.object.gitops(), namespace: &self.namespace, set: self.name() }
    }

    /// Fails if a GitOps tool takes a change back within seconds. `undone` says why it has not lasted, given the StatefulSet as it is then.
    pub(crate) async fn require_lasting(&self, mut undone: impl FnMut(&StatefulSet) -> Option<String>) -> Result<(), Failure> {
        if self.is_dry_run || self.advice().gitops.is_none() {
            return Ok(());
        }
        let look = async || undone(&self.reread().await?.object).map_or(Ok(false), |why| Err(why.into()));
        SELF_HEAL.is_met(look).await.map(drop)
    }

    /// The names of the pods that it should have.
    pub(crate) fn pod_names(&self) -> impl Iterator<Item = String> {
        self.object.ordinals().map(|ordinal| names::pod(self.name(), ordinal))
    }

    /// The StatefulSet with its pods and its ledger, as Kubernetes has them now.
    pub(crate) async fn view(&self) -> Result<View, Failure> {
        View::read(&self.cluster, &self.namespace, self.name()).await
    }

    /// As [`View::with_bypass`]. The reason stays as it is if the StatefulSet cannot be read.
    pub(crate) async fn with_bypass(&self, policy: &Policy, why: String) -> String {
        match self.view().await {
            Ok(view) => view.with_bypass(policy, why),
            Err(_) => why,
        }
    }

    /// The StatefulSet as the controller would see it now. Fails if the namespace is not enabled.
    pub(crate) async fn observe(&self) -> Result<SetView, Failure> {
        let Self { cluster, namespace, .. } = self;
        let name = self.name();
        let found = cluster.namespace(namespace).await?;
        if !found.enabled {
            let remedy = format!("enable it with `guardian enable {namespace}`");
            return Err(format!("namespace {namespace} is not enabled, so nothing can be run there: {remedy}").into());
        }
        let set = cluster.set(namespace, name).await?;
        let pods = cluster.guarded_pods(namespace).await?;
        let claims = match cluster.claims(namespace).await {
            Err(error) if error.code() == Some(403) => {
                say!("guardian: GUARDIAN_DATA, GUARDIAN_CLUSTER and the peers are not known to the hook: {error}");
                Vec::new()
            }
            claims => claims?,
        };
        let view = SetView::of(namespace, found.hold.as_deref(), &set, pods, claims);
        let what = format!("the API server's response for StatefulSet {name} and its pods");
        view.map_err(|error| format!("{what} cannot be read: {error}").into())
    }

    /// The approved policy that guards it.
    pub(crate) async fn policy(&self, view: &SetView) -> Result<Arc<Policy>, Failure> {
        let approvals = in_force::approvals(&self.cluster, &self.namespace).await?;
        let (policies, _) = self.cluster.stored_policies(&self.namespace, approvals).await?;
        match view.guard(&policies) {
            Guard::Policy(policy, _) => Ok(policy),
            Guard::NoPolicy => {
                let set = self.name();
                let guard = format!("guardian guard -n {} {set}", self.namespace);
                Err(format!("no policy guards StatefulSet {set}: `guardian status` says why, and `{guard}` guards it").into())
            }
            Guard::Held(_, why) => Err(why.into()),
        }
    }

    /// The guardian's image: the named one, that of the installation, or for a tenant who cannot see that, the one in the template.
    pub(crate) async fn image(&self, named: Option<&str>) -> Result<String, Failure> {
        let written = self.object.pod_spec().init_containers().iter().find(|init| init.name() == names::INIT);
        self.cluster.image_or(named).await.or_else(|error| written.map(|init| init.image().to_owned()).ok_or(error))
    }

    /// Applies a merge patch, and returns the changed StatefulSet. `None` if it has changed since the version that the patch names.
    pub(crate) async fn merge(&self, change: &Value) -> Result<Option<StatefulSet>, Failure> {
        match self.cluster.merge(&self.namespace, self.name(), change, self.is_dry_run).await {
            Err(error) if error.code() == Some(409) => Ok(None),
            changed => changed.map(Some),
        }
    }

    /// Like [`merge`](Self::merge), for a StatefulSet that was `stored` like this. The changed fields keep their managers, so that Helm and
    /// the GitOps tools can still change and remove them.
    pub(crate) async fn merge_as_owner(&self, stored: &StatefulSet, change: &Value) -> Result<Option<StatefulSet>, Failure> {
        let Some(changed) = self.merge(change).await? else { return Ok(None) };
        if self.is_dry_run {
            return Ok(Some(changed));
        }
        let api = self.cluster.api_for::<StatefulSet>(&self.namespace);
        let metadata = changed.object_meta();
        let restored = managers::restore(&api, &metadata, managers::others(&stored.object_meta()));
        call(format!("give the fields of StatefulSet {} back", self.name()), restored).await?;
        self.cluster.set(&self.namespace, self.name()).await.map(Some)
    }

    /// The caller, for the history.
    pub(crate) async fn requester(&self) -> Requester {
        Requester { name: self.cluster.whoami().await, now: super::now() }
    }

    /// Waits until `progress` says that a request has ended, and returns the StatefulSet as it is then. It gets no state if the caller may not read the ledger.
    pub(crate) async fn follow(
        &self,
        report: impl FnMut(&str),
        mut progress: impl FnMut(&StatefulSet, Option<&State>) -> Progress,
    ) -> Result<StatefulSet, Failure> {
        let mut latest = self.object.clone();
        wait::follow(report, async || {
            let set = self.reread().await?;
            let ledger = match set.ledger().await {
                Err(error) if error.is_passing() => return Err(error),
                ledger => ledger.ok(),
            };
            latest = set.object;
            Found::of(progress(&latest, ledger.as_ref().map(|ledger| &ledger.state)))
        })
        .await?;
        Ok(latest)
    }

    pub(crate) async fn ledger(&self) -> Result<Ledger, Failure> {
        ledger::read(&self.cluster, (&self.namespace, self.name(), self.uid())).await
    }

    /// Fails if this state of the ledger excludes an operation. The error is a clause.
    pub(crate) fn admit(&self, state: &State, next: Operation) -> Result<(), String> {
        state.admit(next, &self.namespace, self.name(), super::now())
    }

    /// Asks before a command plans, or asks its user. Not every user may read the ledger, and the operation asks again when it begins.
    pub(crate) async fn look_ahead(&self, next: Operation) -> Result<(), String> {
        self.ledger().await.map_or(Ok(()), |ledger| self.admit(&ledger.state, next))
    }

    /// Changes the ledger by compare-and-swap, and returns what is stored now, with the result of `change`.
    pub(crate) async fn change_ledger<T>(
        &self,
        change: impl Fn(&mut Ledger) -> Result<T, Failure>,
    ) -> Result<(Ledger, T), Failure> {
        ledger::change(&self.cluster, (&self.namespace, self.name(), self.uid()), self.is_dry_run, change).await
    }

    /// Makes a change of the ledger that cannot be refused.
    pub(crate) async fn note(&self, change: impl Fn(&mut Ledger)) -> Result<Ledger, Failure> {
        let change = |ledger: &mut Ledger| {
            change(ledger);
            Ok(())
        };
        Ok(self.change_ledger(change).await?.0)
    }
}
