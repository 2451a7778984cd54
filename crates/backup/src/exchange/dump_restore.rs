//! What a restore of a dump has to know when it sets the present files aside. It asks no server, because that may not start.

use guardian_admission::layout::ANY_ORDINAL;
use guardian_ledger::{Exchange, SideName};
use guardian_objects::quantity::in_units;
use guardian_objects::{Claim, Object, Pod};
use guardian_policy::{Logic, Policy};
use guardian_recognition::{Arrangement, Recognised, StoredData, recognise};
use jiff::Timestamp;

use super::crash_loop::runs_steadily;
use super::room::require_room;
use super::swap::VolumeFiles;
use super::top_of_volume::refuse_files_at_top;
use super::volumes::{Server, VolumeChoices, path_within};
use crate::exchange::migration::comparison::is_data_of;
use crate::exchange::volumes::first_data_mounts;
use crate::inventory::Inventory;

/// The bytes that a server needs without any data, at least.
const EMPTY_SERVERS: [(Logic, u64); 4] =
    [(Logic::Postgres, 40_000_000), (Logic::MySql, 60_000_000), (Logic::MongoDb, 100_000_000), (Logic::Redis, 0)];

/// A restore that is about to set the files of a StatefulSet aside.
#[derive(Clone, Copy, Debug)]
pub struct DumpRestore<'a> {
    /// The server of the StatefulSet with the primary.
    pub server: Server<'a>,
    /// Its policy.
    pub policy: &'a Policy,
    /// The other objects of its namespace.
    pub around: &'a [&'a Object],
    /// `NAMESPACE/SET` of the backup.
    pub of: &'a str,
    /// The backup, as the user has named it.
    pub backup: &'a str,
}

/// A pod of the database.
#[derive(Clone, Copy, Debug)]
pub struct MemberPod<'a> {
    /// The name of its StatefulSet.
    pub set: &'a str,
    /// The name of its server's container.
    pub container: &'a str,
    /// The pod.
    pub pod: &'a Pod,
    /// Whether it has the role of the primary.
    pub is_primary: bool,
}

/// How many bytes the restored files take. A dump does not tell that exactly.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NeededRoom {
    /// With less, the load cannot succeed.
    least: u64,
    /// This also covers the indexes, and the log that the load writes.
    likely: u64,
}

impl DumpRestore<'_> {
    fn found(&self) -> Option<Recognised<'_>> {
        recognise(self.server.set, self.around).ok()
    }

    /// The way that works for every setup, as sentences.
    #[must_use]
    pub fn restore_elsewhere(&self) -> String {
        let Self { of, backup, .. } = self;
        format!(
            "Install the database and its policy once more, under another name or in another namespace, and load the backup there: \
             `guardian restore dump -n NAMESPACE STATEFULSET --of {of} --backup {backup}`. Then point the application to it. The present \
             volumes stay as they are"
        )
    }

    /// Refuses a database whose first pod cannot load the dump alone, or whose replicas would not get the data.
    ///
    /// # Errors
    /// With the reason, and with what to do instead.
    pub fn require_suitable(&self) -> Result<(), String> {
        self.obstacle().map_or(Ok(()), |why| Err(self.refusal(&why)))
    }

    fn refusal(&self, why: &str) -> String {
        format!(
            "the files of StatefulSet {} cannot be set aside, because {why}. {}",
            self.server.set.name(),
            self.restore_elsewhere()
        )
    }

    /// Why the files cannot be set aside, as a clause.
    #[must_use]
    pub fn obstacle(&self) -> Option<String> {
        let hooks = &self.policy.hooks;
        let is_supported = |found: &Recognised<'_>| EMPTY_SERVERS.iter().any(|(logic, _)| found.database.has(*logic));
        let Some(found) = self.found().filter(is_supported) else {
            return Some("that works only for PostgreSQL, MySQL, MariaDB without Galera, a single MongoDB, and Redis".to_owned());
        };
        if hooks.bootstrap.is_some() || hooks.join.is_some() {
            return Some(format!("policy {} forms a cluster, so one pod alone cannot load the dump", self.policy.name));
        }
        if found.is_replica_set() {
            return Some("it is a replica set, so one pod alone cannot load the dump".to_owned());
        }
        match &found.arrangement {
            Arrangement::Single | Arrangement::FirstPod | Arrangement::TwoSets => None,
            Arrangement::Nobody if self.policy.prepares_data() => None,
            Arrangement::Nobody => Some("nothing in its manifests would copy the restored data to its other pods".to_owned()),
            other => Some(format!("{other}, so one pod alone cannot load the dump")),
        }
    }

    /// Refuses the name of a volume that the pods do not have.
    ///
    /// # Errors
    /// With the volumes that they have.
    pub fn require_known_volumes(&self, choices: VolumeChoices<'_>) -> Result<(), String> {
        let known = Vec::from_iter(self.server.claim_mounts(ANY_ORDINAL).into_iter().map(|(mount, _)| mount.volume()));
        match choices.data.iter().chain(choices.without).find(|name| !known.contains(&name.as_str())) {
            Some(name) => Err(format!("the server writes to no PVC in a volume {name}. It has: {}", known.join(", "))),
            None => Ok(()),
        }
    }

    /// The folders of the server's files, its data directory first. `answer` is what the server has said when it last ran.
    #[must_use]
    pub fn known_folders(&self, answer: Option<&guardian_ledger::Server>) -> Vec<String> {
        let of_template = || {
            let stored = StoredData::with_files(self.server.set.template(), self.around)?;
            Some(stored.path()?.to_str()?.to_owned())
        };
        let of_answer = || answer?.folder.clone();
        Vec::from_iter(guardian_recognition::named_folder(self.server.container()).or_else(of_answer).or_else(of_template))
    }

    /// Refuses to keep the old files within the data directory, if that would harm them or the server.
    ///
    /// # Errors
    /// With what to do instead.
    pub fn require_place_for_old_files(&self, exchange: &Exchange) -> Result<(), String> {
        let is_at_top = first_data_mounts(exchange, self.server).first().is_some_and(super::DataMount::is_whole);
        if !is_at_top {
            return Ok(());
        }
        refuse_files_at_top(self.server.set, self.around).map_err(|why| self.refusal(&why))
    }

    /// Refuses while a member runs, because that has newer data than the dump. The only pod of a database may run.
    ///
    /// # Errors
    /// With the ways to keep that data.
    pub fn refuse_running_members(&self, members: &[MemberPod<'_>], has_one_pod: bool, now: Timestamp) -> Result<(), String> {
        let (running, down): (Vec<&MemberPod<'_>>, Vec<_>) =
            members.iter().partition(|member| runs_steadily(member.pod, member.container, now));
        let best = running.iter().max_by_key(|member| (member.pod.is_ready(), member.is_primary));
        let Some(source) = best.filter(|_| !has_one_pod) else { return Ok(()) };
        let namespace = self.server.set.namespace();
        let has_primary = running.iter().any(|member| member.is_primary);
        let mut ways = Vec::new();
        if let [MemberPod { set, pod, .. }] = down.as_slice()
            && has_primary
            && running.iter().all(|member| member.pod.is_ready())
        {
            let pod = pod.name();
            ways.push(format!("To repair only {pod}, run `guardian volume replace -n {namespace} {set} --pod {pod}`."));
        }
        if !has_primary && self.policy.hooks.failover.is_some() {
            ways.push("A failover promotes a replica, and `guardian status` shows what that waits for.".to_owned());
        }
        let MemberPod { set, pod, .. } = source;
        let pod = pod.name();
        ways.push(format!(
            "To keep the data of {pod}, run `guardian backup create -n {namespace} {set} --pod {pod}`, and restore that backup with \
             `--of {namespace}/{set} --backup ID --set-aside --accept-data-loss`."
        ));
        let others = Vec::from_iter(running.iter().map(|member| member.pod.name()).filter(|other| *other != pod));
        ways.extend((!others.is_empty()).then(|| format!("If its data is wrong, take that of {}.", others.join(" or "))));
        Err(format!(
            "{pod} still runs, so it has newer data than the backup. {} To give those writes up, add --accept-data-loss",
            ways.join(" ")
        ))
    }

    /// Estimates the room for a dump of so many bytes.
    #[must_use]
    pub fn needed_room(&self, dump_bytes: u64, inventory: &Inventory) -> NeededRoom {
        let found = self.found();
        let is_found = |logic: Logic| found.as_ref().is_some_and(|found| found.database.has(logic));
        let empty = EMPTY_SERVERS.iter().find(|(logic, _)| is_found(*logic)).map_or(0, |(_, bytes)| *bytes);
        let listed_bytes = inventory.databases.values().filter_map(|estimate| estimate.bytes).reduce(u64::saturating_add);
        let stored_bytes = listed_bytes.unwrap_or(dump_bytes);
        // MongoDB compresses its files.
        let shrinks_by = if is_found(Logic::MongoDb) { 8 } else { 2 };
        NeededRoom {
            least: empty + dump_bytes.min(stored_bytes) / shrinks_by,
            likely: (empty + dump_bytes.max(stored_bytes)).saturating_mul(2),
        }
    }

    /// Fails if the restored files cannot fit beside the old ones. Returns a warning if they may not. `can_expand` is `None` if the
    /// StorageClass is unknown.
    ///
    /// # Errors
    /// With the remedy that the StorageClass allows.
    pub fn check_room(
        &self,
        claim: &Claim,
        volume: &VolumeFiles,
        needed: NeededRoom,
        can_expand: Option<bool>,
    ) -> Result<Option<String>, String> {
        let name = claim.name();
        let free = volume.usage.free;
        let enlarge = require_room(claim, free, needed.likely, claim.namespace()).err();
        let has = format!("the PVC {name} has {} free, and may need {}", in_units(free), in_units(needed.likely));
        let elsewhere = self.restore_elsewhere();
        match (enlarge, can_expand) {
            (None, _) => Ok(None),
            (Some(_), _) if free >= needed.least => Ok(Some(format!("{has}. If it fills up, the old files stay in place"))),
            (Some(enlarge), Some(true)) => Err(enlarge),
            (Some(enlarge), None) => {
                Err(format!("{enlarge}. If its StorageClass cannot expand volumes, do this instead. {elsewhere}"))
            }
            (Some(_), Some(false)) => {
                Err(format!("{has} beside the old files. Its StorageClass cannot expand volumes. {elsewhere}"))
            }
        }
    }
}

/// Fails unless this is the inventory of a server that runs on the restored dump.
///
/// # Errors
/// With what shows that it does not.
pub fn require_restored(exchange: &Exchange, inventory: &Inventory) -> Result<(), String> {
    let set = exchange.new.primary();
    let has_lost_rows = exchange.backup.as_ref().is_some_and(|backup| backup.has_rows) && !inventory.has_rows();
    match is_data_of(exchange, SideName::New, inventory) {
        Some(false) => Err(format!("StatefulSet {set} runs on other data than the restored one")),
        None if has_lost_rows => Err(format!("StatefulSet {set} has started empty, so its server does not load its files")),
        _ => Ok(()),
    }
}

/// Adds the folders that a server has named besides those that were known, such as one for its logs. The new data must not meet
/// their old files.
///
/// # Errors
/// If a folder is on a volume that does not take part.
pub fn add_reported_folders(exchange: &mut Exchange, server: Server<'_>, reported: &[String]) -> Result<(), String> {
    let mounts = server.claim_mounts(ANY_ORDINAL);
    for path in reported {
        let around = mounts.iter().filter_map(|(mount, claim)| Some((mount, claim, path_within(path, mount.path())?)));
        let Some((mount, claim, rest)) = around.min_by_key(|(_, _, rest)| rest.len()) else { continue };
        let on_claim = format!("{}/{rest}", mount.sub_path().trim_matches('/')).trim_matches('/').to_owned();
        let known = exchange.data_folders.get_or_insert_default().get_mut(claim);
        let is_covered = known.iter().flat_map(|folders| folders.iter()).any(|folder| path_within(&on_claim, folder).is_some());
        match known {
            _ if is_covered => {}
            Some(folders) if !rest.is_empty() && mount.sub_path().is_empty() => drop(folders.insert(on_claim)),
            _ => {
                return Err(format!(
                    "the server also keeps files in {path}. If all files on that volume are the database's, add --data-volume {}",
                    mount.volume()
                ));
            }
        }
    }
    Ok(())
}
