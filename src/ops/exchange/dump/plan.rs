//! Plans the restore of a dump, and refuses what would fail after the pods have stopped.

use std::time::Duration;

use futures::future::join_all;
use guardian_backup::exchange::{self, DumpRestore, MemberPod, NeededRoom, Server, VolumeFiles};
use guardian_backup::inventory::Inventory;
use guardian_ledger::{Exchange, Replay, RestoredBackup, SideName, State};
use guardian_objects::{Claim, Pod, StorageClass, named, names};
use tokio::time::timeout;

use super::fill::{Loading, hidden_pod};
use super::{Request, choose};
use crate::ops::backup::restore::Chosen;
use crate::ops::backup::step::{interruptible, unless_stopped};
use crate::ops::exchange::begin::{self, Member, container};
use crate::ops::exchange::database::Database;
use crate::ops::exchange::templates::Templates;
use crate::ops::exchange::volumes::PodVolumes;
use crate::ops::exchange::{Driver, PATIENCE, deadline, pods};
use crate::ops::new::stored;
use crate::plumbing::copy::storage_classes;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::runner::Runner;
use crate::plumbing::set::Set;

/// How long a server that runs on damaged files may take to name its folders.
const ASKING: Duration = Duration::from_secs(20);
/// How long the look at all volumes may take.
const LOOKING: Duration = Duration::from_hours(1);

/// A restore that is checked, and has not changed anything yet.
pub(crate) struct Plan {
    set: Set,
    exchange: Exchange,
    chosen: Chosen,
    /// What it will do, in sentences.
    pub(crate) description: Vec<String>,
}

impl Plan {
    pub(crate) async fn of(runner: &Runner, request: &Request<'_>) -> Result<Self, Failure> {
        let Runner { set, policy, .. } = runner;
        let Set { cluster, namespace, .. } = set;
        let own_name = set.full_name();
        let objects = stored::objects(cluster, namespace).await?;
        let restore = DumpRestore {
            server: Server::of(&set.object, container(&set.object, policy)),
            policy,
            around: &Vec::from_iter(&objects),
            of: request.of.unwrap_or(&own_name),
            backup: request.backup,
        };
        restore.require_suitable()?;
        restore.require_known_volumes(request.volumes)?;
        if set.object.replicas() == 0 {
            return Err(format!(
                "StatefulSet {} has 0 replicas, so its pods could not start: {}",
                set.name(),
                set.advice().scale(1)
            )
            .into());
        }
        let members = begin::members(set).await?;
        let pods = pods(cluster, namespace).await?;
        if !request.accepts_loss {
            let has_one_pod = members.iter().map(|member| member.set.object.replicas()).sum::<u32>() == 1;
            restore.refuse_running_members(&member_pods(&members, &pods), has_one_pod, now())?;
        }
        let state = set.ledger().await?.state;
        let folders = match reported_folders(runner, &pods).await {
            Some(reported) => reported,
            None => restore.known_folders(state.inspection.server.as_ref()),
        };
        let mut exchange = begin::planned(&members, &folders, request.volumes)?;
        let sets = members.iter().map(|member| (&member.set.object, &*member.policy));
        begin::add_side(&mut exchange, SideName::New, sets, &folders, request.volumes)?;
        exchange.old.identity.clone_from(&state.data.identity);
        restore.require_place_for_old_files(&exchange)?;

        let chosen = choose(runner, request.backup, request.of).await?;
        let backup = &chosen.backup;
        exchange.replay = Some(Replay { moment: backup.data.time, of: request.of.map(str::to_owned), ..Replay::default() });
        exchange.backup = Some(RestoredBackup { id: backup.id.clone(), has_rows: chosen.inventory.has_rows() });
        exchange.restored_from = request.of.is_none().then(|| backup.data.installation.clone());
        let mut driver = Driver::new(cluster, namespace, exchange).await?;
        let needed = restore.needed_room(backup.data.bytes, &chosen.inventory);
        let volumes = Box::pin(check(&mut driver, &restore, needed)).await?;
        chosen.require_sound(policy).await?;
        let description = describe(set, &driver.exchange, &chosen, &state, volumes);
        Ok(Self { set: set.clone(), exchange: driver.exchange, chosen, description })
    }

    /// Marks the restore as that of an empty database, which the scheduler's Job continues after an interruption.
    pub(crate) fn automatic(self) -> Self {
        Self { exchange: Exchange { is_automatic: true, ..self.exchange }, ..self }
    }

    /// Returns a sentence about the result.
    pub(crate) async fn run(self) -> Result<String, Failure> {
        let exchange = Exchange { until: deadline(PATIENCE), ..self.exchange };
        let mut driver = Driver::take_over(&self.set.cluster, &self.set.namespace, exchange).await?;
        driver.run(&Loading(Some(self.chosen))).await
    }
}

fn member_pods<'a>(members: &'a [Member], pods: &'a [Pod]) -> Vec<MemberPod<'a>> {
    let of_member = |Member { set, policy }: &'a Member| {
        set.pod_names().filter_map(move |name| {
            let pod = named(pods, &name)?;
            let is_primary = pod.label(names::ROLE).is_some_and(|role| policy.is_primary(role));
            Some(MemberPod { set: set.name(), container: container(&set.object, policy), pod, is_primary })
        })
    };
    members.iter().flat_map(of_member).collect()
}

/// The folders that the first server names, if it still answers.
async fn reported_folders(runner: &Runner, pods: &[Pod]) -> Option<Vec<String>> {
    let first = named(pods, &runner.set.pod_names().next()?).filter(|pod| pod.is_ready())?;
    let database = Database::for_restore(runner.set.clone(), &runner.policy);
    let Inventory { survey, .. } = timeout(ASKING, database.inventory(first.name(), false)).await.ok()?.ok()?;
    (!survey.folders.is_empty()).then_some(survey.folders)
}

/// Checks the namespace, the nodes and the volumes. Returns what happens to each volume, in sentences.
async fn check(driver: &mut Driver, restore: &DumpRestore<'_>, needed: NeededRoom) -> Result<Vec<String>, Failure> {
    let templates = driver.templates().await?;
    let server = templates.server(&driver.exchange, SideName::New, 0)?;
    let pod = hidden_pod(driver, server, restore.policy, restore.server.set);
    driver.check_namespace(&templates, vec![pod.manifest], Vec::new()).await?;
    let mounted = Vec::from_iter(exchange::first_data_mounts(&driver.exchange, server).into_iter().map(|mount| mount.claim));
    driver.check_nodes(&templates, &mounted, &[]).await?;

    let found = look_at_volumes(driver, &templates).await?;
    let claims = driver.cluster.claims(&driver.namespace).await?;
    let cluster_info = storage_classes(&driver.cluster).await;
    for volume @ VolumeFiles { mount, usage, .. } in &found {
        usage.require_movable(mount)?;
        let Some(claim): Option<&Claim> = named(&claims, &mount.claim) else { continue };
        let class = claim.class().and_then(|name| named(&cluster_info.storage_classes, name));
        if let Some(warning) = restore.check_room(claim, volume, needed, class.map(StorageClass::allows_expansion))? {
            say!("Warning: {warning}.");
        }
    }
    exchange::note_files_in_place(&mut driver.exchange, &found);
    let servers = templates.servers(&driver.exchange, SideName::Old);
    Ok(exchange::volume_plan(&driver.exchange, &servers, &servers, &found))
}

/// Looks at the volumes through each running server, or else through a small pod beside it.
async fn look_at_volumes(driver: &Driver, templates: &Templates) -> Result<Vec<VolumeFiles>, Failure> {
    let all = driver.swap_pods(templates, SideName::Old, true).await?;
    let looks = join_all(all.into_iter().map(|volumes| look_at(driver, volumes)));
    let found =
        interruptible("restore", LOOKING, async |stop| unless_stopped(stop, async { Ok(looks.await.concat()) }).await).await;
    driver.remove_workers().await?;
    found
}

async fn look_at(driver: &Driver, mut volumes: PodVolumes) -> Vec<VolumeFiles> {
    // A command that is killed now has left no record by which another one could find this pod.
    volumes.manifest.spec_mut().or_create().active_deadline_seconds_mut().set(LOOKING.as_secs());
    let mut found = driver.look_beside(&volumes, SideName::Old).await;
    // The server may have ended meanwhile.
    if found.is_err() && volumes.server.take().is_some() {
        found = driver.look_beside(&volumes, SideName::Old).await;
    }
    found
        .inspect_err(|error| say!("Warning: the room on the volumes of {} is not checked: {error}.", volumes.pod))
        .unwrap_or_default()
}

fn describe(set: &Set, exchange: &Exchange, chosen: &Chosen, state: &State, volumes: Vec<String>) -> Vec<String> {
    let sets = Vec::from_iter(exchange.sets()).join(" and ");
    let mut lines = vec![
        format!("All pods of {sets} stop, until {} has {}.", set.full_name(), chosen.backup),
        "Every later write is missing there, in all databases of the server. Replicas copy the data again.".to_owned(),
    ];
    if state.restorable.is_some() {
        let target = format!("-n {} {}", set.namespace, set.name());
        lines.push(format!(
            "The archive may have later writes, which `guardian restore time {target} --to-time latest --replace` restores."
        ));
    }
    lines.extend(volumes);
    lines.push(format!("{} returns to the files that are set aside.", exchange.command("undo", &set.namespace)));
    if set.object.is_ordered() && set.object.replicas() > 1 {
        let first = exchange::first_pod(&exchange.old);
        lines.push(format!(
            "Warning: after an undo or a failed load, the other pods start only if {first} does (OrderedReady). Dump any of them first \
             whose data you may need."
        ));
    }
    lines
}
