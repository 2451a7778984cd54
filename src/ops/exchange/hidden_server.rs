//! The server of a StatefulSet, alone in a pod that no Service selects. It writes or loads the dump of an exchange.

use std::time::Duration;

use guardian_backup::exchange::HiddenPod;
use guardian_backup::exchange::migration::FirstStart;
use guardian_backup::inventory::Inventory;
use guardian_objects::quantity::in_units;
use tokio::time::{Instant, sleep};

use super::database::Database;
use super::worker::Worker;
use super::{DOWN, Driver};
use crate::plumbing::exec::ExecError;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::Progress;
use crate::plumbing::wait::{Found, Wait};

/// How often the size of the dump or of the new data is shown.
const PROGRESS: Duration = Duration::from_secs(10);
/// How long the kubelet may take to report the end of a container.
const REPORTING: Wait = Wait::within(Duration::from_mins(1)).every(Duration::from_millis(200));
/// A volume with fewer free bytes is full.
const LEAST_ROOM: u64 = 1 << 20;

/// A hidden server that accepts connections.
pub(super) struct HiddenServer<'d> {
    pub(super) worker: Worker<'d>,
    pub(super) database: Database,
}

impl<'d> HiddenServer<'d> {
    /// Starts the pod, and waits for the server that follows the temporary one of a first start.
    pub(super) async fn start(
        driver: &'d Driver,
        pod: HiddenPod,
        database: Database,
        first_start: FirstStart<'_>,
    ) -> Result<Self, Failure> {
        let worker = driver.start(pod.manifest).await?;
        let pod = worker.name();
        let mut listens_since = None;
        driver
            .until(&format!("the server in {pod}"), async || {
                worker.helper().require_alive().await?;
                // Most temporary servers of a first start do not listen, so the role is asked afterwards.
                match database.is_listening(pod).await {
                    Ok(true) => {}
                    Ok(false) => return Ok(Found::when(false)),
                    Err(error) => return Ok(Found::Pending(error.to_string())),
                }
                let may_be_temporary = listens_since.get_or_insert_with(Instant::now).elapsed() < first_start.patience();
                if may_be_temporary && !database.first_process(pod).await.is_some_and(|name| first_start.has_ended_with(&name)) {
                    return Ok(Found::Pending("the chart's first start has not ended".to_owned()));
                }
                Ok(database.is_primary(pod).await.map_or_else(Found::Pending, Found::Done))
            })
            .await?;
        Ok(Self { worker, database })
    }

    /// Fails unless the server has shut down cleanly. A server that is killed loses its unlogged tables, although they were compared.
    pub(super) async fn shut_down(&self, inventory: &Inventory) -> Result<(), Failure> {
        let pod = self.worker.name();
        if let Err(error) = self.database.shut_down(pod, inventory).await
            && !REPORTING.is_met(async || self.worker.helper().has_succeeded(self.database.container()).await).await?
        {
            return Err(format!("the server in {pod} has not shut down cleanly: {error}").into());
        }
        self.worker.stop().await?;
        self.worker.driver.remove_workers().await
    }

    /// Waits for the task `name`, and shows how the path `watched` grows. MySQL would wait for room for ever, so a full volume ends it.
    pub(super) async fn watch<T>(
        &self,
        name: &str,
        watched: &str,
        task: impl Future<Output = Result<T, ExecError>>,
    ) -> Result<T, Failure> {
        let pod = self.worker.name();
        let until_full = async {
            let mut progress = Progress::start();
            loop {
                sleep(PROGRESS).await;
                if let Some(bytes) = self.database.size(pod, watched).await {
                    progress.say(&format!("{DOWN}`{name}` has written {}.", in_units(bytes)));
                }
                if self.database.free_bytes(pod, watched).await.is_some_and(|free| free < LEAST_ROOM) {
                    return format!("`{name}` has filled the volume. Enlarge its PVC first");
                }
            }
        };
        let ended = tokio::select! {
            ended = task => ended,
            why = until_full => return Err(why.into()),
        };
        match ended {
            Ok(result) => Ok(result),
            Err(error) => Err(self.worker.explain_exec(&format!("`{name}`"), &error).await),
        }
    }

    pub(super) async fn inventory(&self, has_digests: bool) -> Result<Inventory, Failure> {
        match self.database.inventory(self.worker.name(), has_digests).await {
            Err(error) => Err(self.worker.helper().explain(error).await),
            read => read,
        }
    }
}
