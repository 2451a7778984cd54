//! Creates the new data of a migration. The old server runs once more, hidden from its clients, and writes a dump to the new volume.
//! Then the new server creates its own files, and loads that dump. No data leaves the pods.

use std::time::Duration;

use guardian_core::backup::inventory::{Inventory, in_units};
use guardian_core::backup::{DUMP, LOAD};
use guardian_core::exchange::{self, Hidden};
use guardian_core::ledger::{Exchange, Toward};
use guardian_core::migration;
use guardian_core::quantity::counted;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::database::Database;
use super::plan::policy_for;
use crate::ops::check;
use crate::ops::exchange::templates::plain;
use crate::ops::exchange::worker::{self, Worker};
use crate::ops::exchange::{Driver, Filling};
use crate::ops::failure::Failure;
use crate::ops::messages::{Progress, printable};
use crate::ops::new::stored;
use crate::ops::set::Set;
use crate::ops::wait::Found;

/// How often the size of the dump or of the new data is shown.
const PROGRESS: Duration = Duration::from_secs(10);

/// Creates the new data from a dump.
pub(crate) struct Dumping;

/// A hidden server that accepts connections.
struct Server<'d> {
    worker: Worker<'d>,
    database: Database,
}

/// A StatefulSet with the policy that has its tasks. It has no replicas, so no script looks for peers.
async fn database(set: &Set, mut object: Value) -> Result<Database, Failure> {
    let live = stored::objects(&set.cluster, &set.namespace).await?;
    let approved = check::approved_policies(&set.cluster, &set.namespace).await.unwrap_or_default();
    let policy = policy_for(&object, &Vec::from_iter(&live), &[&approved])?;
    json_patch::merge(&mut object, &json!({"spec": {"replicas": 0}}));
    Ok(Database { set: Set { object, ..set.clone() }, policy, is_hidden: true })
}

impl Filling for Dumping {
    async fn fill(&self, driver: &Driver) -> Result<Option<String>, Failure> {
        let Driver { cluster, namespace, exchange: exchange @ Exchange { id, .. } } = driver;
        let (live, templates) = tokio::try_join!(Set::open(cluster, namespace, exchange.new.primary()), driver.templates())?;
        let (old_set, old_container) = templates.of(exchange, Toward::Old, 0)?;
        let (new_set, new_container) = (&plain(&live.object)?, templates.of(exchange, Toward::New, 0)?.1);
        let (old, new) = tokio::try_join!(database(&live, old_set.clone()), database(&live, new_set.clone()))?;
        let places = exchange::places(new_set, new_container, live.facts().ordinals.start, &exchange.without)?;
        for claim in exchange::new_claims(new_set) {
            cluster
                .create(namespace, &claim)
                .await
                .or_else(|error| if error.code() == Some(409) { Ok(()) } else { Err(error) })?;
        }
        let file = format!("{}/dump", Hidden::folder(id));

        let pod = Hidden::of_set(old_set, old_container, id, &driver.pod_name("old")).with_places(&places).preparing();
        let old = Server::start(driver, pod, old).await?;
        say!("Dumping the old data, and computing its digests.");
        let (omissions, original) = tokio::try_join!(old.run(DUMP, &file, &file), old.inventory())?;
        migration::require_accepted(&omissions, &exchange.accepted)?;
        if original.identity != exchange.old.identity {
            return Err("the hidden old server has other data than the one that was rehearsed".into());
        }
        old.worker.stop().await?;

        let mut pod = Hidden::of_set(new_set, new_container, id, &driver.pod_name(worker::NEW_SERVER));
        if let Some(hook) = new.policy.hooks.init.as_ref().filter(|_| new.policy.prepares_data()) {
            pod = pod.creating(new_set, hook);
        }
        let new = Server::start(driver, pod.on_new_data(&places).with_places(&places), new).await?;
        say!("Loading the dump into the new server.");
        let warnings = new.run(LOAD, &file, &format!("{}/new", Hidden::folder(id))).await?;
        warnings.iter().for_each(|warning| say!("Warning: {}", printable(warning)));
        say!("Comparing the new data with the old.");
        let copy = new.inventory().await?;
        say!("{} are equal.", counted(migration::require_equal(&original, &copy, &exchange.accepted)?, "digest"));
        new.worker.on_volumes(new_container, "drop-dump", Hidden::step("drop-dump", id, Toward::New, Toward::Old), 1).await?;
        new.worker.stop().await?;
        Ok(copy.identity)
    }

    async fn confirm(&self, exchange: &Exchange, set: &Set) -> Result<Found<()>, Failure> {
        let live = Database { set: set.clone(), is_hidden: false, ..database(set, set.object.clone()).await? };
        let Ok(pod) = live.primary().await else { return Ok(Found::when(false)) };
        let Ok(inventory) = live.inventory(&pod, false).await else { return Ok(Found::when(false)) };
        if inventory.identity != exchange.side(exchange.toward).identity {
            return Err(format!("{pod} runs on other data than the {} one", exchange.toward.as_str()).into());
        }
        Ok(Found::Done(()))
    }
}

impl<'d> Server<'d> {
    async fn start(driver: &'d Driver, pod: Hidden, database: Database) -> Result<Self, Failure> {
        let worker = driver.start(pod.manifest).await?;
        let pod = worker.name();
        worker::until(&format!("the server in {pod}"), async || {
            worker.look().await?;
            // The temporary server of a first start does not listen, so the role is asked afterwards.
            Ok(Found::when(database.is_listening(pod).await.unwrap_or(false) && database.is_primary(pod).await.is_ok()))
        })
        .await?;
        Ok(Self { worker, database })
    }

    /// Runs `dump` into a file, or `load` from it, and shows how the path `watched` grows. Returns the warnings of the task.
    async fn run(&self, name: &'static str, file: &str, watched: &str) -> Result<Vec<String>, Failure> {
        let (pod, mut progress) = (self.worker.name(), Progress::start());
        let task = self.database.task(name, pod)?.with_file(file);
        let watch = async {
            loop {
                sleep(PROGRESS).await;
                if let Some(bytes) = self.database.size(pod, watched).await {
                    progress.say(&format!("`{name}` has written {}.", in_units(bytes)));
                }
            }
        };
        let ended = tokio::select! {
            ended = task.read() => ended,
            never = watch => never,
        };
        match ended {
            Ok((_, warnings)) => Ok(warnings),
            Err(error) => Err(self.worker.explain_exec(&format!("`{name}`"), &error).await),
        }
    }

    async fn inventory(&self) -> Result<Inventory, Failure> {
        match self.database.inventory(self.worker.name(), true).await {
            Err(error) => Err(self.worker.explain(error).await),
            read => read,
        }
    }
}
