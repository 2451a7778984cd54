//! A restore to a moment: what both kinds begin with, and the one into a pod beside the StatefulSet.

use guardian_backup::copy::{self, FirstPod, Purpose, Replay};
use guardian_backup::postgres::placeholder::Restoring;
use guardian_backup::postgres::{Archive, Recovery};
use guardian_objects::{Pod, Refusal};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Namespace;
use kube::Api;

use super::first_claims;
use super::in_place::InPlace;
use super::pod::ReplayPod;
use super::replay::{Replayer, Target};
use super::repository::{InRestic, Repository as _};
use super::source::{LONGEST, Source, moment_before};
use crate::ops::backup::damage;
use crate::ops::backup::step::{interruptible, unless_stopped};
use crate::plumbing::cluster::call;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::set::Set;

/// Where a restore stops.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Until {
    Moment(Timestamp),
    /// As far as the log goes.
    Latest,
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

    /// Refuses a StorageClass that would give the restore the folder of its original. A Job may not read the classes itself.
    pub(crate) async fn check_class(&self, beside: Option<&str>, class: Option<&str>) -> Result<(), Failure> {
        let Ok(Some(set)) = self.source.find_set().await else { return Ok(()) };
        let Some(name) = beside else { return first_claims::refuse_shared_folder(self.source, &set).await };
        let replay = Replay { namespace: &set.namespace, name, user: "", least_size: 0 };
        ReplayPod::of_request(&set, &set.namespace, &copy::Request::for_replay(Purpose::Restore, replay, class)).await.map(drop)
    }

    /// Restores into a new pod that has a volume of its own. `image` replaces that of the server. Returns a sentence about the result.
    pub(crate) async fn beside(&self, name: &str, image: Option<&str>, class: Option<&str>) -> Result<String, Failure> {
        let Source { cluster, namespace, set, .. } = self.source;
        if cluster.read::<Pod>(namespace, name).await?.is_some() {
            return Err(format!("there is already a pod {name} in {namespace}: choose another name with --to").into());
        }
        let (recovery, set) = (self.recovery().await?, Set::open(cluster, namespace, set).await?);
        let mut pod = ReplayPod::plan(&set, Purpose::Restore, (namespace, name), &recovery, class).await?;
        let first = FirstPod::of(&set.object)?;
        let reported = set.ledger().await.ok().and_then(|ledger| ledger.state.inspection.server?.version);
        let present = first.major_version().or_else(|| reported?.split([' ', '.']).find_map(|word| word.parse().ok()));
        if let Some(image) = image.or(recovery.base.other_image(present)).filter(|image| *image != first.image()) {
            say!(
                "That moment is from PostgreSQL {}, and is restored with the image {}.",
                recovery.base.version,
                printable(image)
            );
            pod.use_image(image);
        }
        let restored = interruptible("restore", LONGEST, async |stop| {
            let (repository, keeps_subscriptions) = (&self.source.repository(stop), self.keeps_subscriptions);
            let is_needless = stop.child_token();
            let find = async { Ok(Target::find(repository, recovery).await?.read_ahead(repository, &is_needless).await) };
            let create = async { unless_stopped(stop, pod.create()).await.inspect_err(|_| is_needless.cancel()) };
            let (target, created) = tokio::join!(Box::pin(find), create);
            let target = &created.and(target)?;
            match (Replayer { repository, shell: &pod, target, keeps_subscriptions }).restore().await {
                Err(error) => Err(pod.helper().explain(error).await),
                Ok(()) => Ok(target.data()),
            }
        });
        let delete =
            format!("To delete the pod and its volume, run: kubectl delete pod -n {namespace} {name} --ignore-not-found");
        let restored = restored.await;
        let lacks_pod = matches!(cluster.read::<Pod>(namespace, name).await, Ok(None));
        let with_advice = |error: &Failure| match error.refusal() {
            Some(Refusal::Quota) => format!(
                "{error}\nRaise the quota for one pod and its PVC. Or apply the StatefulSet with 0 replicas in another namespace, \
                 and restore there with --of {}",
                set.full_name()
            ),
            _ if lacks_pod => error.to_string(),
            _ => format!("{error}\n{delete}"),
        };
        let data = restored.map_err(|error| damage::quoting(&error, with_advice(&error)))?;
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
                Until::Latest => Box::pin(self.latest(repository)).await?,
                Until::Transaction(id) => {
                    let mut archive = repository.archive().await?.with_rescued_logs();
                    if archive.log_from_transaction(source.installation, id).is_empty() {
                        archive = source.archive_until(repository, Timestamp::MAX).await?;
                    }
                    let moment = moment_before(repository, &archive, source.installation, id).await?;
                    (archive, moment)
                }
            };
            Ok(self.find_in(&archive, |archive| archive.recovery(moment, source.installation))?)
        });
        found.await
    }

    /// Tries what has failed a proof only if the user allows that, and the rest of the archive is not enough.
    fn find_in<T>(&self, archive: &Archive, find: impl Fn(&Archive) -> Result<T, String>) -> Result<T, String> {
        match find(archive) {
            Err(_) if self.ignores_failed_proofs => find(&archive.without_failed_replays().with_rescued_logs()),
            found => found,
        }
    }

    /// The archive with the newest log, and its last moment. A restore that was interrupted keeps the moment that it had.
    async fn latest(&self, repository: &InRestic) -> Result<(Archive, Timestamp), Failure> {
        if let Some(set) = self.source.find_set().await?
            && let Some(Restoring::Starting(moment)) = Restoring::of(&set.object)
        {
            say!("A restore to {moment} has not ended, so that is the moment.");
            return Ok((repository.archive().await?.with_rescued_logs(), moment));
        }
        let (archive, lack) = self.source.completed(repository, Timestamp::MAX).await?;
        let moment = self.find_in(&archive, |archive| archive.latest(self.source.installation))?;
        self.find_in(&archive, |archive| archive.recovery(moment, self.source.installation))?;
        if let Some(error) = lack {
            let advice = format!("Later writes may be only on the volumes. To restore without them, use --to-time {moment}");
            return Err(damage::quoting(&error, format!("{error}\n{advice}")));
        }
        say!("The log goes as far as {moment}.");
        Ok((archive, moment))
    }
}
