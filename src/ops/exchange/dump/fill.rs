//! Creates the new data from a dump. The chart's first start creates an empty database in a hidden pod, which then loads the dump.

use guardian_backup::exchange::migration::{self, FirstStart};
use guardian_backup::exchange::{self, HiddenPod, Server};
use guardian_backup::inventory::Inventory;
use guardian_ledger::{Exchange, SideName};
use guardian_objects::{Pod, StatefulSet};
use guardian_policy::Policy;
use guardian_policy::tasks::{LOAD, VERIFY};
use tokio::io;

use super::find_backup;
use crate::ops::backup::restore::Chosen;
use crate::ops::exchange::database::Database;
use crate::ops::exchange::hidden_server::HiddenServer;
use crate::ops::exchange::{Driver, Filling, worker};
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::set::Set;
use crate::plumbing::wait::Found;

/// Loads this backup. Without one, it is looked up when it is needed.
pub(super) struct Loading(pub(super) Option<Chosen>);

/// The pod of the server, which sees the folder for the new data in the place of its volume. `stored` has the guardian's additions.
pub(super) fn hidden_pod(driver: &Driver, server: Server<'_>, policy: &Policy, stored: &StatefulSet) -> HiddenPod {
    let exchange = &driver.exchange;
    let pod = HiddenPod::of_new_server(server, policy, exchange, &driver.pod_name(worker::NEW_SERVER));
    let mounts = exchange::first_data_mounts(exchange, server);
    let allowance = driver.allowance(server, std::slice::from_ref(stored));
    pod.with_mounts(&mounts).preparing(exchange, &mounts).within(&allowance)
}

async fn database_of(set: &Set) -> Result<Database, Failure> {
    let policy = set.policy(&set.observe().await?).await?;
    Ok(Database::for_restore(set.clone(), &policy))
}

impl Filling for Loading {
    async fn fill(&self, driver: &Driver) -> Result<Exchange, Failure> {
        let Driver { cluster, namespace, exchange, .. } = driver;
        let set = Set::open(cluster, namespace, exchange.new.primary()).await?;
        let chosen = match &self.0 {
            Some(chosen) => chosen,
            None => &find_backup(set.clone(), exchange).await?,
        };
        let templates = driver.templates().await?;
        let server = templates.server(exchange, SideName::New, 0)?;
        let database = database_of(&set).await?.hidden(server.set.clone());
        let pod = hidden_pod(driver, server, &database.policy, &set.object);
        let hidden = HiddenServer::start(driver, pod, database, FirstStart::Unknown).await?;

        let mut filled = exchange.clone();
        exchange::add_reported_folders(&mut filled, server, &hidden.inventory(false).await?.survey.folders)?;
        load(&hidden, chosen).await?;
        let restored = check(&hidden, &chosen.inventory).await?;
        carry_settings(&hidden).await?;
        hidden.shut_down(&restored).await?;
        migration::note_identity(&mut filled, SideName::New, &restored);
        Ok(filled)
    }

    async fn confirm(&self, exchange: &Exchange, set: &Set) -> Result<Found<()>, Failure> {
        let first = exchange::first_pod(exchange.side(exchange.target));
        let pod = set.cluster.read::<Pod>(&set.namespace, &first).await?.filter(|pod| !pod.is_deleted());
        if exchange.returns_to_damaged_files() {
            return Ok(Found::when(pod.is_some()));
        }
        let database = database_of(set).await?;
        if !pod.is_some_and(|pod| pod.runs(database.container())) {
            return Ok(Found::Pending(format!("the database is down until {first} has started")));
        }
        let asked = async { database.inventory(&database.primary().await?, false).await };
        match asked.await {
            Ok(inventory) => Ok(Found::Done(exchange::require_restored(exchange, &inventory)?)),
            Err(error) => Ok(Found::Pending(format!("the database may be down: {error}"))),
        }
    }

    async fn confirm_replicas(&self, driver: &Driver) -> Result<Found<()>, Failure> {
        let Driver { cluster, namespace, exchange, .. } = driver;
        let mut databases = Vec::new();
        for layout in &exchange.new.sets {
            databases.push(database_of(&Set::open(cluster, namespace, &layout.name).await?).await?);
        }
        let of_primary = databases.first().ok_or("the restore has no StatefulSet")?;
        let primary = match of_primary.primary().await {
            Ok(primary) => primary,
            Err(answers) => return Ok(Found::Pending(answers)),
        };
        for database in &databases {
            for replica in database.set.pod_names().filter(|pod| *pod != primary) {
                if let Some(why) = shortfall((database, &replica), (of_primary, &primary)).await {
                    return Ok(Found::Pending(why));
                }
                say!("The replica {replica} has the restored data.");
            }
        }
        Ok(Found::Done(()))
    }
}

/// Why a replica does not count as a copy of its primary yet. Each is given as its database and the name of its pod.
async fn shortfall((database, replica): (&Database, &str), (of_primary, primary): (&Database, &str)) -> Option<String> {
    if database.policy.role.is_some() && database.is_primary(replica).await.is_ok() {
        return Some(format!("{replica} is a primary of its own, and does not follow {primary}"));
    }
    let read =
        async { Ok::<_, Failure>((of_primary.inventory(primary, false).await?, database.inventory(replica, false).await?)) };
    match read.await {
        Ok((expected, found)) => expected.lack_of_replica(&found).map(|lack| printable(&format!("{replica} {lack}"))),
        Err(error) => Some(error.to_string()),
    }
}

async fn load(hidden: &HiddenServer<'_>, chosen: &Chosen) -> Result<(), Failure> {
    let driver = hidden.worker.driver;
    driver.tell(&format!("Loading {} into new files.", chosen.backup));
    let task = hidden.database.task(LOAD, hidden.worker.name())?;
    let new_files = format!("{}/new", HiddenPod::folder(&driver.exchange.id));
    chosen
        .stream(async |dump| {
            let warnings = hidden.watch(LOAD, &new_files, task.stream(Some(dump), &mut io::sink())).await?;
            warnings.iter().for_each(|warning| driver.tell(&format!("Warning: {}", printable(warning))));
            Ok(())
        })
        .await
}

/// A dump has no configuration files. Without those of the old data, the server would admit clients that it has rejected before.
async fn carry_settings(hidden: &HiddenServer<'_>) -> Result<(), Failure> {
    let driver = hidden.worker.driver;
    let new_files = format!("{}/new", HiddenPod::folder(&driver.exchange.id));
    let differences = hidden.database.carry_settings(hidden.worker.name(), HiddenPod::first_volume(), new_files).await?;
    differences.lines().for_each(|sentence| driver.tell(&format!("Warning: {}", printable(sentence))));
    Ok(())
}

/// Runs `verify`, and compares the new data with the backup's inventory. Returns the inventory of the new data.
async fn check(hidden: &HiddenServer<'_>, expected: &Inventory) -> Result<Inventory, Failure> {
    let driver = hidden.worker.driver;
    driver.tell("Checking the restored data.");
    let verified = match hidden.database.task(VERIFY, hidden.worker.name())?.read().await {
        Ok((output, _)) => output.lines().last().unwrap_or_default().to_owned(),
        // `verify` takes an empty database for a failure, but the application may not have written anything before the loss.
        Err(_) if driver.exchange.is_automatic && !expected.has_rows() && !hidden.inventory(false).await?.has_rows() => {
            "a database without rows".to_owned()
        }
        Err(error) => return Err(hidden.worker.explain_exec("`verify`", &error).await),
    };
    let restored = hidden.inventory(false).await?;
    let compared = match expected.is_comparable() {
        true => expected.compare(&restored).map_err(|why| printable(&why))?,
        false => "nothing was compared, because there is no inventory with objects".to_owned(),
    };
    driver.tell(&printable(&format!("Restored {verified}; {compared}.")));
    Ok(restored)
}
