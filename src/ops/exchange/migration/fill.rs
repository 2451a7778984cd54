//! Creates the new data of a migration. The old server runs once more, hidden from its clients, and writes a dump to the new volume.
//! Then the new server creates its own files, and loads that dump. No data leaves the pods.

use guardian_backup::copy::first_look::{FirstLook, LookingPod};
use guardian_backup::exchange::migration::{self, FirstStart};
use guardian_backup::exchange::{self, HiddenPod, Server, VolumeStep};
use guardian_backup::inventory::Inventory;
use guardian_ledger::{Exchange, SideName};
use guardian_objects::quantity::counted;
use guardian_objects::{Claim, ContainerStatus, Pod, StatefulSet, named};
use guardian_policy::Policy;
use guardian_policy::tasks::{DUMP, LOAD};
use serde_json::json;

use super::plan::policy_for;
use crate::ops::check;
use crate::ops::exchange::database::Database;
use crate::ops::exchange::hidden_server::HiddenServer;
use crate::ops::exchange::templates::plain;
use crate::ops::exchange::{Driver, Filling, worker};
use crate::ops::new::stored;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::new_claims::NewClaims;
use crate::plumbing::set::Set;
use crate::plumbing::wait::Found;

/// Creates the new data from a dump.
pub(crate) struct Dumping;

/// A StatefulSet with the policy that has its tasks.
async fn database(set: &Set, object: &StatefulSet) -> Result<Database, Failure> {
    let live = stored::objects(&set.cluster, &set.namespace).await?;
    let approved = check::approved_policies(&set.cluster, &set.namespace).await.unwrap_or_default();
    Ok(Database::for_migration(set.clone(), policy_for(object, &Vec::from_iter(&live), &[&approved])?))
}

/// The pods of the old and of the new hidden server. `sets` has the stored StatefulSets.
pub(super) fn hidden_pods(
    driver: &Driver,
    [old, new]: [Server<'_>; 2],
    [old_policy, new_policy]: [&Policy; 2],
    sets: &[StatefulSet],
) -> [HiddenPod; 2] {
    let exchange = &driver.exchange;
    let mounts = exchange::first_data_mounts(exchange, new);
    let dumping = HiddenPod::of_server(old, &exchange.id, &driver.pod_name("old")).scheduled_like(new.set.pod_spec());
    let loading = HiddenPod::of_new_server(new, new_policy, exchange, &driver.pod_name(worker::NEW_SERVER));
    let pods = [dumping.with_programs_for(old_policy), loading];
    pods.map(|pod| pod.with_mounts(&mounts).with_dump_claim(exchange).within(&driver.allowance(old, sets)))
}

/// The PVCs of a server's pod that Kubernetes has yet to create. A quota would refuse even one that exists.
pub(super) fn missing_claims(server: Server<'_>, ordinal: u32, existing: &[Claim]) -> Vec<Claim> {
    let mut claims = server.set.new_claims(ordinal);
    claims.retain(|claim| named(existing, claim.name()).is_none());
    claims
}

/// How the user of a real migration avoids a StorageClass. `--storage-class` is only for the rehearsal.
pub(super) const REMEDY: &str = "Give the new release a `storageClassName` that gives each PVC its own folder. A dump needs no PVC of its \
    own if the database's volume has room for it";

/// Creates the PVCs of the new server again that have gone since the migration began. Their class was checked then.
async fn recreate_claims(driver: &Driver, server: Server<'_>, mut existing: Vec<Claim>) -> Result<(), Failure> {
    let Driver { cluster, namespace, exchange, .. } = driver;
    existing.retain(|claim| !claim.is_unchecked());
    let missing = missing_claims(server, server.set.first_ordinal(), &existing);
    let old_pod = format!("-{}", exchange::first_pod(&exchange.old));
    let nearby_claims = exchange.old.claims.iter().filter(|claim| claim.ends_with(&old_pod)).cloned().collect();
    let pod = LookingPod { nearby_claims, ..LookingPod::like(server.set.pod_spec()) };
    let claims = NewClaims { cluster, namespace, name: &driver.object_name(), remedy: REMEDY };
    claims.create_unchecked(&missing).await?;
    for claim in claims.create(&FirstLook::with_one_pod(missing, pod)).await? {
        claims.release(&claim, json!({})).await?;
    }
    Ok(())
}

impl Filling for Dumping {
    async fn fill(&self, driver: &Driver) -> Result<Exchange, Failure> {
        let Driver { cluster, namespace, exchange, .. } = driver;
        let (live, templates, claims) = tokio::try_join!(
            Set::open(cluster, namespace, exchange.new.primary()),
            driver.templates(),
            cluster.claims(namespace)
        )?;
        let new_set = plain(&live.object)?;
        let old_server = templates.server(exchange, SideName::Old, 0)?;
        let new_server = Server::of(&new_set, templates.server(exchange, SideName::New, 0)?.container);
        let (old, new) = tokio::try_join!(database(&live, old_server.set), database(&live, &new_set))?;
        let old = old.hidden(old_server.set.clone());
        let new = new.hidden(new_set.clone());
        Box::pin(recreate_claims(driver, new_server, claims)).await?;
        let [old_pod, new_pod] =
            hidden_pods(driver, [old_server, new_server], [&old.policy, &new.policy], std::slice::from_ref(&live.object));
        let original = HiddenServer::start(driver, old_pod, old, FirstStart::None).await?.dump(new_server).await?;
        let first_process = exchange.rehearsed.as_ref().and_then(|rehearsed| rehearsed.first_process.as_deref());
        let first_start = first_process.map_or(FirstStart::None, FirstStart::EndsWith);
        let copy = HiddenServer::start(driver, new_pod, new, first_start).await?.load(&original).await?;
        let mut filled = exchange.clone();
        migration::note_identity(&mut filled, SideName::Old, &original);
        migration::note_identity(&mut filled, SideName::New, &copy);
        Ok(filled)
    }

    async fn confirm(&self, exchange: &Exchange, set: &Set) -> Result<Found<()>, Failure> {
        let first = set
            .cluster
            .read::<Pod>(&set.namespace, &exchange::first_pod(exchange.side(exchange.target)))
            .await?
            .unwrap_or_default();
        if !first.statuses().iter().any(ContainerStatus::is_running) {
            let why = first.why_unschedulable().map(|why| format!(". {why}")).unwrap_or_default();
            return Ok(Found::Pending(format!("the database is down until its pod has started{why}")));
        }
        let live = database(set, &set.object).await?;
        let asked = async { live.inventory(&live.primary().await?, false).await };
        let inventory = match asked.await {
            Ok(inventory) => inventory,
            Err(error) => return Ok(Found::Pending(format!("the database may be down: {error}"))),
        };
        match migration::is_data_of(exchange, exchange.target, &inventory) {
            Some(true) => {}
            Some(false) => {
                return Err(
                    format!("StatefulSet {} runs on other data than the {} one", set.name(), exchange.target.as_str()).into()
                );
            }
            None => say!(
                "Warning: the policy's inventory prints no identity, so only the place of the files shows which data the primary has."
            ),
        }
        Ok(Found::Done(()))
    }
}

impl HiddenServer<'_> {
    /// Writes the dump of the old server, and stops it. Returns its inventory.
    async fn dump(self, new: Server<'_>) -> Result<Inventory, Failure> {
        let driver @ Driver { cluster, namespace, exchange, .. } = self.worker.driver;
        let prepare = VolumeStep::Prepare.command(
            exchange,
            SideName::New,
            &HiddenPod::own_mounts(&exchange::first_data_mounts(exchange, new)),
        );
        if let Err(error) = worker::on_volumes(cluster, (namespace, self.worker.name(), self.database.container()), prepare).await
        {
            return Err(self.worker.explain_exec("the step `prepare`", &error).await);
        }
        driver.tell("Dumping the old data, and computing its digests.");
        let file = HiddenPod::dump_file(exchange);
        let (omissions, original) = tokio::try_join!(self.run(DUMP, &file, &file), self.inventory(true))?;
        migration::require_accepted(&omissions, &exchange.accepted)?;
        if migration::is_data_of(exchange, SideName::Old, &original) == Some(false) {
            return Err("the hidden old server has other data than the one that was rehearsed".into());
        }
        // The next pod needs its room, and an undo its unlogged tables.
        self.shut_down(&original).await?;
        Ok(original)
    }

    /// Loads the dump into the new server, compares the data, and stops the server. Returns its inventory.
    async fn load(self, original: &Inventory) -> Result<Inventory, Failure> {
        let driver @ Driver { exchange, .. } = self.worker.driver;
        driver.tell("Loading the dump into the new server.");
        let file = HiddenPod::dump_file(exchange);
        for warning in self.run(LOAD, &file, &format!("{}/new", HiddenPod::folder(&exchange.id))).await? {
            driver.tell(&format!("Warning: {}", printable(&warning)));
        }
        driver.tell("Comparing the new data with the old.");
        let remove_dump =
            async { if exchange.dump_claim.is_some() { Ok(()) } else { self.database.remove(self.worker.name(), file).await } };
        let (copy, removed) = tokio::join!(self.inventory(true), remove_dump);
        let copy = copy?;
        removed?;
        driver.tell(&format!("{} are equal.", counted(migration::require_equal(exchange, original, &copy)?, "digest")));
        let rehearsed = exchange.rehearsed.clone().unwrap_or_default().differences;
        for difference in
            migration::differences(original, &copy).iter().filter(|difference| !rehearsed.contains(&difference.hash()))
        {
            driver.tell(&format!("Warning: this was not rehearsed. {}", printable(&difference.to_string())));
        }
        self.shut_down(&copy).await?;
        Ok(copy)
    }

    /// Runs `dump` into a file, or `load` from it, and shows how the path `watched` grows. Returns the warnings of the task.
    async fn run(&self, name: &'static str, file: &str, watched: &str) -> Result<Vec<String>, Failure> {
        let task = self.database.task(name, self.worker.name())?.with_file(file);
        Ok(self.watch(name, watched, task.read()).await?.1)
    }
}
