//! Collects the objects around StatefulSets, from files or from a cluster, and has the core write a policy for each.

pub(super) mod stored;

use std::collections::BTreeMap;
use std::path::PathBuf;

use guardian_advice::draft::{self, Draft, Objects, Wishes};
use guardian_objects::{Object, StatefulSet};
use guardian_recognition::Neighbours;

use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::manifests::{self, Document, is_set, the_set};
use crate::plumbing::outage;

/// The policy for the StatefulSet with this name, or one for each StatefulSet in the files.
pub(crate) fn of_files(files: &[PathBuf], name: Option<&str>, wishes: Wishes<'_>) -> Result<Vec<Draft>, Failure> {
    let documents = manifests::read(files)?;
    let mut sets: Vec<&Document> = documents.iter().filter(|document| is_set(&document.value)).collect();
    if name.is_some() || wishes.engine.is_some() || sets.is_empty() {
        sets = vec![the_set(name, &documents)?];
    }
    let unnamed = manifests::namespace_of_unnamed(&documents);
    let mut namespaces: BTreeMap<&str, Vec<&Object>> = BTreeMap::new();
    for document in &documents {
        namespaces.entry(document.namespace(unnamed)).or_default().push(&document.value);
    }
    let neighbours: BTreeMap<&str, _> = namespaces.into_iter().map(|(name, objects)| (name, Neighbours::of(objects))).collect();
    let around = |set: &Document| neighbours.get(set.namespace(unnamed)).map(|all| all.around(&set.value)).unwrap_or_default();
    let all: Vec<Objects<'_>> =
        sets.into_iter().filter_map(|set| Some(Objects::new(set.value.as_kind()?, around(set)))).collect();
    write_each(&all, wishes)
}

/// The policy for the StatefulSet with this name, or one for each StatefulSet in the namespace.
pub(crate) async fn of_cluster(
    cluster: &Cluster,
    namespace: &str,
    name: Option<&str>,
    wishes: Wishes<'_>,
) -> Result<Vec<Draft>, Failure> {
    let sets = match name {
        Some(name) => vec![cluster.set(namespace, name).await?],
        None => cluster.sets(namespace).await?,
    };
    if sets.is_empty() {
        return Err(
            format!("there is no StatefulSet in {namespace}: name another namespace with -n, or manifests with -f").into()
        );
    }
    let others = stored::objects(cluster, namespace).await?;
    let neighbours = Neighbours::of(others.iter().collect());
    let around = |set: &StatefulSet| if name.is_some() { others.iter().collect() } else { neighbours.around(set) };
    let all: Vec<Objects<'_>> = sets.iter().map(|set| Objects::new(set, around(set))).collect();
    let drafts = write_each(&all, wishes)?;
    if outage::has_older_controller(cluster).await {
        say!("Warning: the guardian in this cluster is older than this command, and may refuse this policy: upgrade it first");
    }
    Ok(drafts)
}

/// Writes a policy for each StatefulSet that one fits, and says why none fits the others.
fn write_each(all: &[Objects<'_>], wishes: Wishes<'_>) -> Result<Vec<Draft>, Failure> {
    let drafts: Vec<Draft> = match all {
        [only] => vec![draft::write(only, wishes)?],
        _ => {
            let write = |objects| draft::write(objects, Wishes { is_one_of_several: true, ..wishes });
            all.iter().filter_map(|objects| write(objects).inspect_err(|why| say!("Note: {why}")).ok()).collect()
        }
    };
    if drafts.is_empty() {
        return Err(format!("no built-in policy fits any of the {} StatefulSets", all.len()).into());
    }
    for warning in drafts.iter().filter_map(|draft| draft.warning.as_ref()) {
        say!("Warning: {warning}");
    }
    Ok(drafts)
}
