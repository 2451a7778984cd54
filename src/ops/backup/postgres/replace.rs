//! A restore to a moment that replaces the data of a running StatefulSet. The old files stay on the volumes.

use guardian_core::copy::{self, FirstPod, Purpose, REPLAY_CONTAINER};
use guardian_core::exchange::{self, Hidden, Place, Toolbox};
use guardian_core::ledger::{Exchange, Replay, Toward};
use guardian_core::names;
use jiff::Timestamp;

use super::direct::DirectPath;
use super::in_place;
use super::pod::ReplayPod;
use super::replay::{Replayer, Shell, Target};
use super::repository::Repository as _;
use super::restore::{Request, Until};
use super::source::{LONGEST, Source};
use super::store;
use crate::ops::backup::step::{Settings, interruptible};
use crate::ops::backup::upload::Upload;
use crate::ops::cluster::Cluster;
use crate::ops::exchange::worker::Worker;
use crate::ops::exchange::{Driver, Filling, PATIENCE, begin, deadline, record};
use crate::ops::failure::Failure;
use crate::ops::set::Set;
use crate::ops::wait::Found;

/// The most that the private server of a replay keeps of the log.
const ROOM_FOR_LOG: u64 = 320 << 20;

/// A restore that is checked, and has not changed anything yet.
pub(crate) struct Replacement {
    set: Set,
    exchange: Exchange,
    target: Target,
}

/// Creates the new data from the archive. Without a target, it is looked up when it is needed.
struct Replaying(Option<Target>);

impl Replacement {
    /// Stores the newest log, finds the moment, and refuses what would fail later.
    pub(crate) async fn plan(request: &Request<'_>) -> Result<Self, Failure> {
        let source @ Source { cluster, namespace, .. } = request.source;
        let set = Set::open(cluster, namespace, source.set).await?;
        let first = FirstPod::of(&set.object)?;
        first.require_unmanaged()?;
        if set.facts().replicas() == 0 {
            return Err(format!(
                "StatefulSet {} has 0 replicas, and --replace is for one that runs: {}",
                set.name(),
                set.advice().scale(1)
            )
            .into());
        }
        let members = begin::members(&set).await?;
        // The last writes of the data that is replaced can then be restored, too.
        interruptible("restore", LONGEST, async |stop| source.archive_until(&source.repository(stop), Timestamp::MAX).await)
            .await?;
        let target = request.target().await?;
        let base = &target.recovery.base;
        let without = first.require_replaceable(&base.folder, base.version)?;
        let mut side = begin::side(&members, &without)?;
        side.identity = set.ledger().await?.state.data.identity;
        let replay = Replay {
            moment: target.recovery.moment,
            mark: target.recovery.name(),
            of: source.of.map(str::to_owned),
            installation: source.installation.to_owned(),
            keeps_subscriptions: request.keeps_subscriptions,
        };
        let mut exchange = Exchange { replay: Some(replay), ..begin::planned([side.clone(), side], without, PATIENCE) };
        let bytes = interruptible("restore", LONGEST, async |stop| {
            let repository = source.repository(stop);
            repository.restic.size(&repository.of, &target.recovery.files).await
        });
        let bytes = bytes.await?;
        for (place, look) in begin::measure(cluster, namespace, &mut exchange).await? {
            look.require_room(&place.claim, bytes.saturating_add(ROOM_FOR_LOG))?;
        }
        begin::check(cluster, namespace, &exchange).await?;
        begin::require_admitted(cluster, namespace, &pod(&set, &exchange, &target, "guardian-restore").await?.manifest).await?;
        let (own, places) =
            ((&set.object, first.container()), exchange::places(&set.object, first.container(), 0, &exchange.without)?);
        let toolbox =
            Toolbox { old: own, new: own, like: Toward::New, beside: None }.pod(&places, &exchange.id, "guardian-restore");
        begin::require_admitted(cluster, namespace, &toolbox).await?;
        Ok(Self { set, exchange, target })
    }

    /// What it will do, in sentences.
    pub(crate) fn description(&self) -> Vec<String> {
        let Self { set, exchange, target } = self;
        let (sets, claims) = (Vec::from_iter(exchange.sets()), Vec::from_iter(exchange.old.claims.iter().map(String::as_str)));
        vec![
            format!("All pods of {} stop, until {} has {}.", sets.join(" and "), set.full_name(), target.data()),
            "Every later write is missing there, in all databases of the server. Replicas copy the data again.".to_owned(),
            format!(
                "All present files on {} are set aside, and {} returns to them.",
                claims.join(", "),
                exchange.command("undo", &set.namespace)
            ),
        ]
    }

    /// Returns a sentence about the result.
    pub(crate) async fn run(self) -> Result<String, Failure> {
        let exchange = Exchange { until: deadline(PATIENCE), ..self.exchange };
        let driver = Driver::take_over(&self.set.cluster, &self.set.namespace, exchange).await?;
        finish(driver, &Replaying(Some(self.target))).await
    }
}

/// The request with which a restore has begun.
fn request<'a>(cluster: &'a Cluster, namespace: &'a str, exchange: &'a Exchange) -> Result<Request<'a>, Failure> {
    let Replay { moment, of, installation, keeps_subscriptions, .. } = exchange.replay.as_ref().ok_or("this is no restore")?;
    let source = Source { cluster, namespace, set: exchange.new.primary(), of: of.as_deref(), installation };
    Ok(Request { source, until: Until::Moment(*moment), keeps_subscriptions: *keeps_subscriptions, ignores_failed_proofs: true })
}

/// Fails if this process cannot read the archive from which a restore is to go on.
pub(crate) async fn require_archive(cluster: &Cluster, namespace: &str, exchange: &Exchange) -> Result<(), Failure> {
    let source = request(cluster, namespace, exchange)?.source;
    let listed = interruptible("restore", LONGEST, async |stop| source.repository(stop).archive().await).await;
    listed
        .map(drop)
        .map_err(|error| format!("{error}\nTo go on in a Job, repeat `guardian restore` with its flags and --secret").into())
}

/// Goes on with the restore to this moment, if one has not ended.
pub(crate) async fn repeat(request: &Request<'_>) -> Result<Option<String>, Failure> {
    let Source { cluster, namespace, set, .. } = request.source;
    let is_same = |open: &Exchange| {
        let is_meant = |replay: &Replay| !matches!(request.until, Until::Moment(moment) if moment != replay.moment);
        open.is_open() && open.toward == Toward::New && open.replay.as_ref().is_some_and(is_meant)
    };
    let Some(open) = record::find(cluster, namespace, set).await?.pop().filter(is_same) else { return Ok(None) };
    say!("Going on with the {}.", open.noun());
    let driver = Driver::take_over(cluster, namespace, Exchange { until: deadline(PATIENCE), failure: None, ..open }).await?;
    resume(driver).await.map(Some)
}

/// Continues or undoes a restore.
pub(crate) async fn resume(driver: Driver) -> Result<String, Failure> {
    finish(driver, &Replaying(None)).await
}

async fn finish(mut driver: Driver, replaying: &Replaying) -> Result<String, Failure> {
    let result = driver.run(replaying).await?;
    let Driver { cluster, namespace, exchange } = &driver;
    if exchange.toward == Toward::New && exchange.replay.as_ref().is_some_and(|replay| replay.of.is_none()) {
        say!("Making a base backup, so that new writes can be restored.");
        if let Err(error) = make_base(cluster, namespace, exchange.new.primary()).await {
            say!(
                "Warning: {error}\nThe CronJob for base backups makes one at its next run. Until then, new writes cannot be restored."
            );
        }
    }
    Ok(result)
}

async fn make_base(cluster: &Cluster, namespace: &str, set: &str) -> Result<String, Failure> {
    let settings = Settings::within(LONGEST);
    Box::pin(store::base(&Set::open(cluster, namespace, set).await?, &settings, None)).await
}

/// The pod of the replay, which sees the folder for the new data in the place of the volume.
async fn pod(set: &Set, exchange: &Exchange, target: &Target, name: &str) -> Result<Hidden, Failure> {
    let container = FirstPod::of(&set.object)?.container().to_owned();
    let places: Vec<Place> = exchange::places(&set.object, &container, set.facts().ordinals.start, &exchange.without)?;
    let planned = ReplayPod::plan(set, Purpose::Recovery, (&set.namespace, name), &target.recovery, None).await?;
    Ok(Hidden::of_pod(planned.manifest, &exchange.id, name).on_new_data(&places).with_places(&places).preparing())
}

impl Filling for Replaying {
    async fn fill(&self, driver: &Driver) -> Result<Option<String>, Failure> {
        let Driver { cluster, namespace, exchange } = driver;
        let request @ Request { source, keeps_subscriptions, .. } = request(cluster, namespace, exchange)?;
        let target = match &self.0 {
            Some(target) => target,
            None => &request.target().await?,
        };
        let set = Set::open(cluster, namespace, source.set).await?;
        let worker = &driver.start(pod(&set, exchange, target, &driver.pod_name("replay")).await?.manifest).await?;
        let installed = interruptible("restore", LONGEST, async |stop| {
            let shell = &DirectPath::to(worker, cluster, namespace);
            Replayer { repository: &source.repository(stop), shell, target, keeps_subscriptions }.install().await
        });
        match installed.await {
            Ok(()) => Ok(Some(target.recovery.base.history.identity.clone())),
            Err(error) => Err(worker.explain(error).await),
        }
    }

    async fn confirm(&self, exchange: &Exchange, set: &Set) -> Result<Found<()>, Failure> {
        let (first, container) =
            (names::pod(set.name(), set.facts().ordinals.start), FirstPod::of(&set.object)?.container().to_owned());
        let Some((folder, mark)) = in_place::started(&set.cluster, (&set.namespace, &first, &container)).await else {
            return Ok(Found::when(false));
        };
        let is_restored = exchange.replay.as_ref().is_some_and(|replay| replay.mark == mark);
        if exchange.toward == Toward::New && !is_restored {
            return Err(format!("{first} runs on other data than the restored one, in {folder}").into());
        }
        Ok(Found::Done(()))
    }
}

impl Shell for Worker<'_> {
    fn name(&self) -> &str {
        Worker::name(self)
    }

    fn volumes(&self) -> Vec<&str> {
        copy::persistent_mounts(&self.manifest)
    }

    async fn start(&self, command: Vec<String>, has_input: bool) -> Result<Upload, Failure> {
        Upload::start(&self.driver.cluster, (&self.driver.namespace, Worker::name(self), REPLAY_CONTAINER), command, has_input)
            .await
    }
}
