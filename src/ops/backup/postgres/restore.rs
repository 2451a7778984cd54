//! A restore to a moment: what both kinds begin with, and the one into a pod beside the StatefulSet.

use guardian_core::backup::postgres::Recovery;
use guardian_core::copy::Purpose;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Namespace, Pod};
use kube::Api;

use super::direct::DirectPath;
use super::in_place::InPlace;
use super::pod::ReplayPod;
use super::replay::{Replayer, Target};
use super::repository::Repository as _;
use super::source::{LONGEST, Source, moment_before};
use crate::ops::backup::step::{interruptible, unless_stopped};
use crate::ops::cluster::call;
use crate::ops::failure::Failure;
use crate::ops::set::Set;

/// Where a restore stops.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Until {
    Moment(Timestamp),
    /// Just before the commit of the transaction with this ID.
    Transaction(u64),
}

/// What a user wants restored.
#[derive(Clone, Copy)]
pub(crate) struct Request<'a> {
    pub(crate) source: Source<'a>,
    pub(crate) until: Until,
    pub(crate) keeps_subscriptions: bool,
    pub(crate) ignores_failed_proofs: bool,
}

impl Request<'_> {
    /// Fails if the namespace is known to be missing, as after its deletion.
    pub(crate) async fn require_namespace(&self) -> Result<(), Failure> {
        let Source { cluster, namespace, .. } = self.source;
        match call(format!("read the namespace {namespace}"), Api::<Namespace>::all(cluster.client.clone()).get_opt(namespace)).await {
            Ok(None) => Err(format!(
                "there is no namespace {namespace}. Run `kubectl create namespace {namespace}` and `guardian enable {namespace}` first"
            )
            .into()),
            _ => Ok(()),
        }
    }

    /// Restores into a new pod that has a volume of its own. Returns a sentence about the result.
    pub(crate) async fn beside(&self, name: &str) -> Result<String, Failure> {
        let Source { cluster, namespace, set, .. } = self.source;
        if cluster.find::<Pod>(namespace, name).await?.is_some() {
            return Err(format!("there is already a pod {name} in {namespace}: choose another name with --to").into());
        }
        let (recovery, set) = (self.recovery().await?, Set::open(cluster, namespace, set).await?);
        let pod = ReplayPod::plan(&set, Purpose::Restore, (namespace, name), &recovery, None).await?;
        let restored = interruptible("restore", LONGEST, async |stop| {
            let (repository, keeps_subscriptions) = (&self.source.repository(stop), self.keeps_subscriptions);
            let (target, created) = tokio::join!(Target::find(repository, recovery), unless_stopped(stop, pod.create()));
            let (target, shell) = (&created.and(target)?, &DirectPath::to(&pod, cluster, namespace));
            match (Replayer { repository, shell, target, keeps_subscriptions }).restore().await {
                Err(error) => Err(pod.explain(error).await),
                Ok(()) => Ok(target.data()),
            }
        });
        let delete =
            format!("To delete the pod and its volume, run: kubectl delete pod -n {namespace} {name} --ignore-not-found");
        let data = restored.await.map_err(|error| format!("{error}\n{delete}"))?;
        let fetch = format!(
            "To fetch a table, run: kubectl exec -n {namespace} {name} -- psql -d DATABASE -c 'copy (table TABLE) to stdout'"
        );
        Ok(format!("The pod {name} has {data}.\n{fetch}\n{delete}"))
    }

    /// Restores onto the volume of the first pod. Returns a sentence about the result.
    pub(crate) async fn in_place(&self) -> Result<String, Failure> {
        InPlace { source: self.source, target: &self.target().await?, keeps_subscriptions: self.keeps_subscriptions }.run().await
    }

    pub(crate) async fn target(&self) -> Result<Target, Failure> {
        let recovery = self.recovery().await?;
        interruptible("restore", LONGEST, async |stop| Target::find(&self.source.repository(stop), recovery).await).await
    }

    /// Refuses a moment that the archive lacks, before anything is created.
    async fn recovery(&self) -> Result<Recovery, Failure> {
        let found = interruptible("restore", LONGEST, async |stop| {
            let (source, repository) = (&self.source, &self.source.repository(stop));
            let (archive, moment) = match self.until {
                Until::Moment(moment) => (source.archive_until(repository, moment).await?, moment),
                Until::Transaction(id) => {
                    let mut archive = repository.archive().await?;
                    if archive.log_from_transaction(source.installation, id).is_empty() {
                        archive = source.archive_until(repository, Timestamp::MAX).await?;
                    }
                    let moment = moment_before(repository, &archive, source.installation, id).await?;
                    (archive, moment)
                }
            };
            let archive = if self.ignores_failed_proofs { archive.without_failed_replays() } else { archive };
            Ok(archive.recovery(moment, source.installation)?)
        });
        found.await
    }
}
