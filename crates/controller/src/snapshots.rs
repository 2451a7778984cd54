//! Freezes the data of a pod, has its volumes snapshotted, and thaws it.

mod group;

use std::collections::BTreeMap;
use std::time::Duration;

use group::Group;
pub(super) use group::group_snapshots;
use guardian_cluster::runner::{Exec, ExecError, Order, Snapshots};
use guardian_cluster::snapshot::{SnapshotFields, volume_snapshots};
use guardian_cluster::{ApiError, call, errors};
use guardian_hook::protocol::{Outcome, Program, RunResult};
use guardian_ledger::VolumeSnapshot;
use guardian_lifecycle::snapshot::Taken;
use guardian_objects::names;
use jiff::Timestamp;
use kube::api::{DynamicObject, PostParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::json;
use tokio::time::{sleep, timeout};

/// Pause between two looks at VolumeSnapshots, during which writes may be frozen.
const LOOK_AGAIN: Duration = Duration::from_millis(100);
/// How many looks in a row may find an error before the data is thawed. Errors may pass, but no client can write meanwhile.
const REFUSALS: u32 = 100;
/// How long the storage system may take if nothing is frozen meanwhile.
const STORAGE_LIMIT: Duration = Duration::from_secs(10 * 60);
/// How often the runner is asked how a freeze has ended if the connection was lost when it was let go.
const MOST_QUESTIONS: u32 = 5;

/// Where the snapshots of a pod's volumes are requested.
struct Storage {
    api: Api<DynamicObject>,
    /// For all of them at once, where that is possible.
    group: Option<Group>,
}

/// Takes the snapshots while the order's command holds the data; an empty command holds nothing.
pub(super) async fn take(snapshots: &Snapshots, client: &Client, exec: &dyn Exec, order: &Order) -> Taken {
    let group = Group::of(client, &order.namespace, snapshots).await.unwrap_or_else(|error| {
        tracing::warn!(set = snapshots.set, error = errors::chain(&error), "volumes are snapshotted one after the other");
        None
    });
    let storage = Storage { api: Api::namespaced_with(client.clone(), &order.namespace, &volume_snapshots()), group };
    let (mut cuts, mut freeze) = (Vec::new(), None);
    if order.only_asks() {
        cuts.clone_from(&snapshots.cuts);
    } else {
        let meanwhile = Box::pin(async {
            cuts.clone_from(&snapshots.cuts);
            cut(snapshots, &storage, &mut cuts, REFUSALS).await;
        });
        let mut ended = exec.hold(order, snapshots.ready.as_deref(), meanwhile).await;
        if cuts.is_empty() && has_begun(snapshots, &storage).await {
            // An earlier controller has frozen the data, and ended before it could say more.
            cuts.clone_from(&snapshots.cuts);
            look_at(snapshots, &storage, &mut cuts).await;
        }
        if ended.is_err() && !cuts.is_empty() {
            ended = end_of(exec, order, ended).await;
        }
        let has_stood = matches!(&ended, Ok(outcome) if outcome.result == RunResult::Released);
        cuts.iter_mut().for_each(|cut| cut.frozen = has_stood && cut.at.is_some());
        freeze = Some(ended.map_err(|error| errors::chain(&error)));
    }
    // What is taken later is crash-consistent, and more than nothing.
    let _ = timeout(STORAGE_LIMIT, async {
        cut(snapshots, &storage, &mut cuts, u32::MAX).await;
        if let Some(group) = &storage.group {
            while group.complete(&storage.api, &mut cuts).await {
                sleep(LOOK_AGAIN).await;
            }
        }
    })
    .await;
    if let Some(group) = &storage.group {
        group.give_up(&mut cuts);
    }
    Taken { cuts, freeze }
}

/// Creates the VolumeSnapshots that do not exist, and waits until the storage system has taken all that it can, or has said so many times in a row that
/// it cannot.
async fn cut(snapshots: &Snapshots, storage: &Storage, cuts: &mut [VolumeSnapshot], most: u32) {
    let mut refusals = 0;
    while look_at(snapshots, storage, cuts).await && refusals < most {
        refusals = if cuts.iter().any(|cut| cut.problem.is_some()) { refusals + 1 } else { 0 };
        sleep(LOOK_AGAIN).await;
    }
}

/// Brings up to date what is known about those that are not taken. Returns whether to look again.
async fn look_at(snapshots: &Snapshots, storage: &Storage, cuts: &mut [VolumeSnapshot]) -> bool {
    let mut waits = false;
    if let Some(group) = &storage.group {
        if cuts.iter().any(|cut| cut.at.is_none()) {
            let seen;
            (seen, waits) = look(&group.api, &group.object).await;
            cuts.iter_mut().for_each(|cut| (cut.at, cut.problem) = seen.clone());
        }
        return waits;
    }
    for cut in cuts {
        if cut.at.is_none() {
            let (seen, again) = look(&storage.api, &object(snapshots, cut)).await;
            (cut.at, cut.problem) = seen;
            waits |= again;
        }
    }
    waits
}

/// Whether one of them exists.
async fn has_begun(snapshots: &Snapshots, storage: &Storage) -> bool {
    let is_there = async |api: &Api<DynamicObject>, name: &str| {
        !matches!(call("read the VolumeSnapshot", api.get_opt(name)).await, Ok(None))
    };
    if let Some(group) = &storage.group {
        return is_there(&group.api, &group.object.name_any()).await;
    }
    for cut in &snapshots.cuts {
        if is_there(&storage.api, &cut.name).await {
            return true;
        }
    }
    false
}

fn labels(snapshots: &Snapshots) -> BTreeMap<String, String> {
    let labels = [(names::SNAPSHOT, &snapshots.name), (names::SNAPSHOT_OF, &snapshots.set)];
    let series = snapshots.series.iter().map(|series| (names::SNAPSHOT_SERIES, series));
    labels.into_iter().chain(series).map(|(name, value)| (name.to_owned(), value.clone())).collect()
}

fn object(snapshots: &Snapshots, cut: &VolumeSnapshot) -> DynamicObject {
    let mut spec = json!({"source": {"persistentVolumeClaimName": cut.claim}});
    if let (Some(class), Some(spec)) = (&snapshots.class, spec.as_object_mut()) {
        spec.insert("volumeSnapshotClassName".to_owned(), json!(class));
    }
    let mut object = DynamicObject::new(&cut.name, &volume_snapshots()).data(json!({"spec": spec}));
    object.metadata.labels = Some(labels(snapshots));
    object
}

/// Requests a snapshot that does not exist. Returns when it was taken or why it is not, and whether to look again.
async fn look(api: &Api<DynamicObject>, object: &DynamicObject) -> ((Option<Timestamp>, Option<String>), bool) {
    let found = match call("read the VolumeSnapshot", api.get_opt(&object.name_any())).await {
        Ok(None) => call("create the VolumeSnapshot", api.create(&PostParams::default(), object)).await.map(Some),
        found => found,
    };
    match found {
        Ok(found) => {
            let fields = found.as_ref().map(SnapshotFields::read).unwrap_or_default();
            let at = fields.taken_at.and_then(|time| time.parse::<Timestamp>().ok());
            let problem = if at.is_none() { fields.error.map(str::to_owned) } else { None };
            ((at, problem), at.is_none())
        }
        Err(error) => ((None, Some(problem(&error))), !matches!(error.code(), Some(400 | 403 | 404 | 422))),
    }
}

fn problem(error: &ApiError) -> String {
    match error.code() {
        Some(404) => {
            "this cluster has no VolumeSnapshots: install the CRDs and the controller of external-snapshotter".to_owned()
        }
        _ => errors::chain(error),
    }
}

/// Asks how the freeze has ended. This starts nothing.
async fn end_of(exec: &dyn Exec, order: &Order, lost: Result<Outcome, ExecError>) -> Result<Outcome, ExecError> {
    let mut question = order.clone();
    question.request.program = Program::Command(Vec::new());
    for _ in 0..MOST_QUESTIONS {
        if let Ok(outcome) = exec.run(&question).await {
            return Ok(outcome);
        }
        sleep(Duration::from_secs(1)).await;
    }
    lost
}
