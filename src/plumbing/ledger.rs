//! Reads and writes the ledger of a StatefulSet for the command line, by compare-and-swap like the controller.

use std::collections::BTreeMap;

use guardian_cluster::errors;
use guardian_cluster::ledger::metadata as ledger_metadata;
use guardian_ledger::{Ledger, Record, Verdict};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::PostParams;

use super::cluster::{Cluster, call};
use super::failure::Failure;
use super::now;

/// A decision that the user has made with a command, for the history.
pub(crate) fn decision(command: &str, reason: &impl ToString, verdict: Verdict, message: String) -> Record {
    Record::new(command, reason, verdict, message, now())
}

/// Namespace, name and UID of a StatefulSet.
type Key<'a> = (&'a str, &'a str, &'a str);

/// How often a change is made again because the ledger was written meanwhile.
const TRIES: u32 = 5;

/// Reads the ledger. It is a new one if there is none.
pub(crate) async fn read(cluster: &Cluster, key: Key<'_>) -> Result<Ledger, Failure> {
    Ok(stored(cluster, key).await?.0)
}

/// The ledger of a StatefulSet in the data of its ConfigMap.
pub(crate) fn parse(set: &str, data: Option<&BTreeMap<String, String>>) -> Result<Ledger, Failure> {
    let ledger = Ledger::read(data.unwrap_or(&BTreeMap::new()));
    ledger.map_err(|error| format!("the ledger of {set}: {}", errors::chain(&error)).into())
}

/// Changes the ledger, again if it is written meanwhile, and returns what is stored now. Nothing is written if `change` changes nothing.
pub(crate) async fn change<T>(
    cluster: &Cluster,
    key: Key<'_>,
    dry_run: bool,
    change: impl Fn(&mut Ledger) -> Result<T, Failure>,
) -> Result<(Ledger, T), Failure> {
    for _ in 0..TRIES {
        let (mut ledger, map) = stored(cluster, key).await?;
        let before = ledger.clone();
        let result = change(&mut ledger)?;
        if ledger == before || write(cluster, key, &ledger, map, dry_run).await? {
            return Ok((ledger, result));
        }
    }
    Err(format!("the ledger of {} was changed at the same time: check it, and try again", key.1).into())
}

/// The ledger, and the ConfigMap to write it into.
async fn stored(cluster: &Cluster, (namespace, set, set_uid): Key<'_>) -> Result<(Ledger, ConfigMap), Failure> {
    let name = guardian_ledger::name_for(set);
    let map = cluster
        .find(namespace, &name)
        .await?
        .unwrap_or_else(|| ConfigMap { metadata: ledger_metadata(&name), ..ConfigMap::default() });
    let ledger = match map.data.as_ref().filter(|data| !data.is_empty()) {
        None => Ledger::new(set_uid),
        data => parse(set, data)?,
    };
    Ok((ledger, map))
}

/// Writes the ledger, and returns whether that was possible: not if it was written since it was read.
async fn write(
    cluster: &Cluster,
    (namespace, set, _): Key<'_>,
    ledger: &Ledger,
    mut map: ConfigMap,
    dry_run: bool,
) -> Result<bool, Failure> {
    let written = ledger.write(map.data.get_or_insert_default());
    written.map_err(|error| format!("the ledger of {set}: {}", errors::chain(&error)))?;
    let (maps, name) = (cluster.api(namespace), guardian_ledger::name_for(set));
    let post = PostParams { dry_run, ..PostParams::default() };
    let what = format!("write the ConfigMap {name} in {namespace}");
    let written = if map.metadata.resource_version.is_none() {
        call(what, maps.create(&post, &map)).await
    } else {
        call(what, maps.replace(&name, &post, &map)).await
    };
    match written {
        Err(error) if error.code() == Some(409) => Ok(false),
        written => written.map(|_| true),
    }
}
