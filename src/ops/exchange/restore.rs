//! A restore to a moment that replaces the data of a running StatefulSet. The old files stay on the volumes.

use guardian_backup::copy::{self, FirstPod, Purpose};
use guardian_backup::exchange::{self, HiddenPod, Server, VolumeChoices, VolumeFiles};
use guardian_ledger::{Exchange, Replay, RestoreRequest, SideName};
use guardian_objects::{named, names};
use jiff::Timestamp;

use super::worker::Worker;
use super::{Driver, Filling, PATIENCE, begin, deadline, record};
use crate::ops::backup::postgres::in_place;
use crate::ops::backup::postgres::pod::{ReplayPod, peer};
use crate::ops::backup::postgres::replay::{Replayer, Shell, Target};
use crate::ops::backup::postgres::repository::Repository as _;
use crate::ops::backup::postgres::restore::{Request, Until};
use crate::ops::backup::postgres::source::{LONGEST, Source};
use crate::ops::backup::step::interruptible;
use crate::ops::backup::upload::Upload;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::set::Set;
use crate::plumbing::wait::Found;

/// A restore that is checked, and has not changed anything yet.
pub(crate) struct Replacement {
    set: Set,
    exchange: Exchange,
    target: Target,
    /// What happens to each volume, in sentences.
    volumes: Vec<String>,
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
        if set.object.replicas() == 0 {
            return Err(format!(
                "StatefulSet {} has 0 replicas, and --replace is for one that runs: {}",
                set.name(),
                set.advice().scale(1)
            )
            .into());
        }
        let members = begin::members(&set).await?;
        // The last writes of the data that is replaced can then be restored, too.
        if !matches!(request.until, Until::Latest) {
            interruptible("restore", LONGEST, async |stop| source.archive_until(&source.repository(stop), Timestamp::MAX).await)
                .await?;
        }
        let target = request.target().await?;
        let base = &target.recovery.base;
        let folders = [first.require_replaceable(&base.folder, base.version)?];
        let mut exchange = begin::planned(&members, &folders, VolumeChoices::default())?;
        let sets = members.iter().map(|member| (&member.set.object, &*member.policy));
        begin::add_side(&mut exchange, SideName::New, sets, &folders, VolumeChoices::default())?;
        exchange.old.identity = set.ledger().await?.state.data.identity;
        let replay = Replay {
            moment: target.recovery.moment,
            mark: target.recovery.name(),
            of: source.of.map(str::to_owned),
            installation: source.installation.to_owned(),
            keeps_subscriptions: request.keeps_subscriptions,
        };
        let RestoreRequest { before_transaction, to_latest, .. } = asked_for(request);
        let restored_from = source.of.is_none().then(|| base.history.installation.clone());
        let exchange = Exchange { replay: Some(replay), before_transaction, to_latest, restored_from, ..exchange };
        let bytes = interruptible("restore", LONGEST, async |stop| {
            let repository = source.repository(stop);
            repository.restic.size(&repository.of, &target.recovery.files).await
        });
        let bytes = bytes.await?;
        let mut driver = Driver::new(cluster, namespace, exchange).await?;
        let volumes = Box::pin(check(&mut driver, &set, &target, bytes.saturating_add(target.recovery.room_for_log()))).await?;
        Ok(Self { set, exchange: driver.exchange, target, volumes })
    }

    /// What it will do, in sentences.
    pub(crate) fn description(&self) -> Vec<String> {
        let Self { set, exchange, target, volumes } = self;
        let mut lines = vec![
            format!(
                "All pods of {} stop, until {} has {}.",
                Vec::from_iter(exchange.sets()).join(" and "),
                set.full_name(),
                target.data()
            ),
            "Every later write is missing there, in all databases of the server. Replicas copy the data again.".to_owned(),
        ];
        lines.extend_from_slice(volumes);
        lines.push(format!("{} returns to the files that are set aside.", exchange.command("undo", &set.namespace)));
        lines
    }

    /// Marks the restore as that of an empty database, which the scheduler's Job continues after an interruption.
    pub(crate) fn automatic(self) -> Self {
        Self { exchange: Exchange { is_automatic: true, ..self.exchange }, ..self }
    }

    /// Returns a sentence about the result.
    pub(crate) async fn run(self) -> Result<String, Failure> {
        let exchange = Exchange { until: deadline(PATIENCE), ..self.exchange };
        let mut driver = Driver::take_over(&self.set.cluster, &self.set.namespace, exchange).await?;
        driver.run(&Replaying(Some(self.target))).await
    }
}

/// Refuses what would fail after the pods have stopped. Returns what happens to each volume.
async fn check(driver: &mut Driver, set: &Set, target: &Target, needed: u64) -> Result<Vec<String>, Failure> {
    let (templates, claims, found) =
        tokio::try_join!(driver.templates(), set.cluster.claims(&set.namespace), driver.look_at_running_pods())?;
    for VolumeFiles { mount, usage, .. } in &found {
        usage.require_movable(mount)?;
        if let Some(claim) = named(&claims, &mount.claim) {
            exchange::require_room(claim, usage.free, needed, &set.namespace)?;
        }
    }
    exchange::note_files_in_place(&mut driver.exchange, &found);
    driver.check_namespace(&templates, vec![pod(driver, set, target).await?.manifest], Vec::new()).await?;
    let exchange = &driver.exchange;
    let mounted = exchange::first_data_mounts(exchange, templates.server(exchange, SideName::Old, 0)?);
    driver.check_nodes(&templates, &Vec::from_iter(mounted.into_iter().map(|mount| mount.claim)), &[]).await?;
    let servers = templates.servers(exchange, SideName::Old);
    Ok(exchange::volume_plan(exchange, &servers, &servers, &found))
}

fn asked_for<'r>(request: &Request<'r>) -> RestoreRequest<'r> {
    let Source { of, installation, .. } = request.source;
    let asked =
        RestoreRequest { of, installation, keeps_subscriptions: request.keeps_subscriptions, ..RestoreRequest::default() };
    match request.until {
        Until::Moment(moment) => RestoreRequest { moment: Some(moment), ..asked },
        Until::Latest => RestoreRequest { to_latest: true, ..asked },
        Until::Transaction(id) => RestoreRequest { before_transaction: Some(id), ..asked },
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
    let is_same = |open: &Exchange| open.is_repeated_by(&asked_for(request));
    let Some(open) = record::find(cluster, namespace, set).await?.pop().filter(is_same) else { return Ok(None) };
    say!("Going on with the {}.", open.noun());
    let mut driver = Driver::take_over(cluster, namespace, Exchange { until: deadline(PATIENCE), failure: None, ..open }).await?;
    resume(&mut driver).await.map(Some)
}

/// Continues or undoes a restore.
pub(crate) async fn resume(driver: &mut Driver) -> Result<String, Failure> {
    driver.run(&Replaying(None)).await
}

/// The pod of the replay, which sees the folder for the new data in the place of the volume.
async fn pod(driver: &Driver, set: &Set, target: &Target) -> Result<HiddenPod, Failure> {
    let exchange = &driver.exchange;
    let name = driver.pod_name("replay");
    let first = FirstPod::of(&set.object)?;
    let server = Server::of(&set.object, first.container());
    let mounts = exchange::first_data_mounts(exchange, server);
    let planned = ReplayPod::plan(set, Purpose::Recovery, (&set.namespace, &name), &target.recovery, None).await?;
    let hidden = HiddenPod::of_pod(planned.manifest, &exchange.id, &name).on_new_data(&mounts).with_mounts(&mounts);
    Ok(hidden.preparing(exchange, &mounts).within(&driver.allowance(server, std::slice::from_ref(&set.object))))
}

impl Filling for Replaying {
    async fn fill(&self, driver: &Driver) -> Result<Exchange, Failure> {
        let Driver { cluster, namespace, exchange, .. } = driver;
        let request @ Request { source, keeps_subscriptions, .. } = request(cluster, namespace, exchange)?;
        let target = match &self.0 {
            Some(target) => target,
            None => &request.target().await?,
        };
        let set = Set::open(cluster, namespace, source.set).await?;
        let worker = &driver.start(pod(driver, &set, target).await?.manifest).await?;
        let installed = interruptible("restore", LONGEST, async |stop| {
            Replayer { repository: &source.repository(stop), shell: worker, target, keeps_subscriptions }.install().await
        });
        match installed.await {
            Ok(()) => {
                let mut filled = exchange.clone();
                filled.new.identity = Some(target.recovery.base.history.identity.clone());
                Ok(filled)
            }
            Err(error) => Err(worker.helper().explain(error).await),
        }
    }

    async fn confirm(&self, exchange: &Exchange, set: &Set) -> Result<Found<()>, Failure> {
        let first = names::pod(set.name(), set.object.first_ordinal());
        let container = FirstPod::of(&set.object)?.container().to_owned();
        let Some((folder, mark)) = in_place::started(&set.cluster, (&set.namespace, &first, &container)).await else {
            return Ok(Found::Pending(format!("the database is down until {first} has started")));
        };
        let is_restored = exchange.replay.as_ref().is_some_and(|replay| replay.mark == mark);
        if exchange.target == SideName::New && !is_restored {
            return Err(format!("{first} runs on other data than the restored one, in {folder}").into());
        }
        Ok(Found::Done(()))
    }
}

impl Shell for Worker<'_> {
    fn tell(&self, sentence: &str) {
        self.driver.tell(sentence);
    }

    fn name(&self) -> &str {
        Worker::name(self)
    }

    fn volumes(&self) -> Vec<&str> {
        copy::persistent_mounts(&self.manifest)
    }

    async fn start(&self, command: Vec<String>, input: Option<u64>) -> Result<Upload, Failure> {
        peer(&self.driver.cluster, &self.driver.namespace, Worker::name(self)).start(command, input).await
    }
}
