//! Reaches the volumes of each pod: through the running server, or through a pod of the exchange.

use futures::future::try_join_all;
use guardian_backup::exchange::crash_loop::runs_steadily;
use guardian_backup::exchange::{self, DataMount, HiddenPod, Server, SwapPod, VolumeFiles, VolumeStep};
use guardian_ledger::SideName;
use guardian_objects::{Pod, named, names};

use super::templates::Templates;
use super::worker::{self, Worker};
use super::{Driver, pods};
use crate::plumbing::failure::Failure;
use crate::plumbing::now;

/// The data mounts of one pod of the database, and the ways to reach them.
pub(super) struct PodVolumes {
    /// The name of the database's pod.
    pub(super) pod: String,
    pub(super) mounts: Vec<DataMount>,
    /// The pod of the exchange that mounts them.
    pub(super) manifest: Pod,
    /// Its containers that run as the old and as the new server's user.
    containers: [&'static str; 2],
    /// The server that has them mounted. While this is set, the steps run there.
    pub(super) server: Option<RunningServer>,
}

pub(super) struct RunningServer {
    pod: String,
    container: String,
    mounts: Vec<DataMount>,
}

impl Driver {
    /// Plans a pod for the volumes of each pod of the new side. With `is_beside`, the database keeps running meanwhile.
    pub(super) async fn swap_pods(
        &self,
        templates: &Templates,
        image_side: SideName,
        is_beside: bool,
    ) -> Result<Vec<PodVolumes>, Failure> {
        self.pods_for_volumes_of(SideName::New, templates, image_side, is_beside).await
    }

    /// Plans a pod for the volumes of each pod of the side `owner`.
    pub(super) async fn pods_for_volumes_of(
        &self,
        owner: SideName,
        templates: &Templates,
        image_side: SideName,
        is_beside: bool,
    ) -> Result<Vec<PodVolumes>, Failure> {
        let Self { cluster, namespace, exchange, .. } = self;
        let (claims, sets, pods) =
            tokio::try_join!(cluster.claims(namespace), cluster.sets(namespace), pods(cluster, namespace))?;
        let release_matches = is_beside || exchange::mismatch(exchange, image_side, &sets).is_none();
        let mut all = Vec::new();
        for (set_index, stored) in templates.servers(exchange, owner).into_iter().enumerate() {
            // The present image and pull secrets may be the only ones that still exist.
            let layout = if release_matches { exchange.side(image_side).sets.get(set_index) } else { None };
            let live = layout.and_then(|layout| Some(Server { set: named(&sets, &layout.name)?, container: &layout.container }));
            let server_of = |side| match live {
                Some(live) if side == image_side => Ok(live),
                _ => templates.server(exchange, side, set_index),
            };
            let allowance = self.allowance(server_of(exchange.side_on_volumes())?, &sets);
            for (ordinal, mounts) in exchange::data_mounts_by_pod(exchange, stored, &claims) {
                let uses_them = |pod: &&Pod| {
                    exchange::has_pod(exchange, pod.name()) && mounts.iter().any(|mount| pod.uses_claim(&mount.claim))
                };
                let user = if is_beside { pods.iter().find(uses_them) } else { None };
                let beside = user.and_then(Pod::node);
                let planned =
                    SwapPod { old: server_of(SideName::Old)?, new: server_of(SideName::New)?, image_side, beside, allowance };
                all.push(PodVolumes {
                    pod: names::pod(stored.set.name(), ordinal),
                    manifest: planned.manifest(&mounts, &exchange.id, &self.pod_name(&format!("files{}", all.len()))),
                    containers: [SideName::Old, SideName::New].map(|side| planned.container_for(side)),
                    server: user.zip(live).and_then(|(pod, live)| RunningServer::of(pod, live.container, &mounts)),
                    mounts,
                });
            }
        }
        Ok(all)
    }

    /// Starts the pods for the volumes that no running server reaches.
    pub(super) async fn start_swap_pods(&self, all: &[PodVolumes]) -> Result<(), Failure> {
        let unreached = all.iter().filter(|volumes| volumes.server.is_none());
        try_join_all(unreached.map(|volumes| self.start(volumes.manifest.clone()))).await.map(drop)
    }

    /// Runs a step on the volumes of all pods at once, and returns what it has found.
    pub(super) async fn run_step(
        &self,
        all: &[PodVolumes],
        step: VolumeStep,
        side: SideName,
    ) -> Result<Vec<VolumeFiles>, Failure> {
        Ok(try_join_all(all.iter().map(|volumes| self.run_step_on(volumes, step, side))).await?.concat())
    }

    pub(super) async fn run_step_on(
        &self,
        volumes: &PodVolumes,
        step: VolumeStep,
        side: SideName,
    ) -> Result<Vec<VolumeFiles>, Failure> {
        let [of_old, of_new] = volumes.containers;
        let (pod, container, mounts) = match &volumes.server {
            Some(server) => (server.pod.as_str(), server.container.as_str(), server.mounts.clone()),
            None => (
                volumes.manifest.name(),
                if side == SideName::Old { of_old } else { of_new },
                HiddenPod::own_mounts(&volumes.mounts),
            ),
        };
        let what = format!("the step `{}`", step.name());
        let usages = match worker::on_volumes(
            &self.cluster,
            (&self.namespace, pod, container),
            step.command(&self.exchange, side, &mounts),
        )
        .await
        {
            Ok(usages) => usages,
            Err(error) if volumes.server.is_some() => return Err(format!("{what} in {pod} has failed: {error}").into()),
            Err(error) => {
                return Err(Worker { driver: self, manifest: volumes.manifest.clone() }.explain_exec(&what, &error).await);
            }
        };
        Ok(volumes
            .mounts
            .iter()
            .cloned()
            .zip(usages)
            .map(|(mount, usage)| VolumeFiles { pod: volumes.pod.clone(), mount, usage })
            .collect())
    }

    /// Looks at the volumes of the pods that serve. A restore may also replace a database that does not run.
    pub(super) async fn look_at_running_pods(&self) -> Result<Vec<VolumeFiles>, Failure> {
        let Self { cluster, namespace, exchange, .. } = self;
        let side = exchange.side_on_volumes();
        let mut all = Vec::new();
        for layout in &exchange.side(side).sets {
            let set = cluster.set(namespace, &layout.name).await?;
            let server = Server::of(&set, &layout.container);
            for ordinal in server.set.ordinals() {
                let pod = names::pod(&layout.name, ordinal);
                let mounts = exchange::data_mounts(exchange, server, ordinal);
                match worker::on_volumes(
                    cluster,
                    (namespace, &pod, server.container),
                    VolumeStep::Look.command(exchange, side, &mounts),
                )
                .await
                {
                    Ok(usages) => all.extend(mounts.into_iter().zip(usages).map(|(mount, usage)| VolumeFiles {
                        pod: pod.clone(),
                        mount,
                        usage,
                    })),
                    Err(error) if exchange.kind().copies_old_data() => {
                        return Err(format!("cannot look at the volumes of {pod}: {error}").into());
                    }
                    Err(error) => say!("Warning: the room on the volumes of {pod} is not checked: {error}"),
                }
            }
        }
        Ok(all)
    }
}

impl RunningServer {
    fn of(pod: &Pod, container: &str, mounts: &[DataMount]) -> Option<Self> {
        if !runs_steadily(pod, container, now()) {
            return None;
        }
        let mounts = mounts.iter().map(|mount| mount.as_seen_by(pod, container)).collect::<Option<_>>()?;
        Some(Self { pod: pod.name().to_owned(), container: container.to_owned(), mounts })
    }
}
