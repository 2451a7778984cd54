//! Reads the objects for a scan, from files or with the caller's permissions, and asks the pods if that is wanted. It changes nothing.

mod ask;

use std::collections::BTreeSet;
use std::path::PathBuf;

use futures::{StreamExt as _, stream};
use guardian_advice::scan::{self, Inventory, Kind, Report};
use guardian_objects::Object;
use jiff::civil::Date;
use jiff::tz::TimeZone;

use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::manifests;
use crate::plumbing::messages::Progress;

/// How many lists are requested at a time.
const AT_ONCE: usize = 8;

pub(crate) fn of_files(files: &[PathBuf]) -> Result<Report, Failure> {
    let (documents, unreadable) = manifests::read_readable(files)?;
    if documents.is_empty() && unreadable.is_empty() {
        return Err("the files contain no object: has the command that wrote them failed?".into());
    }
    let mut inventory = Inventory::default();
    inventory.policies = manifests::policies(&documents).unwrap_or_default();
    let unnamed = manifests::namespace_of_unnamed(&documents);
    for document in documents.iter().filter(|document| document.value.kind() != "Secret") {
        inventory.add(document.namespace(unnamed), document.value.clone());
    }
    let mut report = scan::scan(&inventory, today(), false);
    report.not_checked.extend(unreadable.iter().map(|error| format!("A file is no manifest that can be read: {error}")));
    Ok(report)
}

/// Scans one namespace, or all that the caller may read.
pub(crate) async fn of_cluster(cluster: &Cluster, namespace: Option<&str>, asks_pods: bool) -> Result<Report, Failure> {
    let mut reader = Reader { cluster, inventory: Inventory::default() };
    reader.inventory.is_cluster = true;
    let sets = reader.workloads(Kind::STATEFUL_SET, namespace).await?;
    let mut deployments = match reader.workloads(Kind::DEPLOYMENT, namespace).await {
        Err(error) if error.code() == Some(403) => {
            reader.inventory.add_unread(Kind::DEPLOYMENT, namespace);
            Vec::new()
        }
        deployments => deployments?,
    };
    if let Some(name) = namespace.filter(|_| sets.is_empty() && deployments.is_empty()) {
        cluster.refuse_unknown_namespace(name).await?;
    }
    let databases = sets.iter().chain(deployments.iter().filter(|deployment| scan::may_run_database(deployment)));
    let namespaces: BTreeSet<String> = databases.map(|set| set.namespace().to_owned()).collect();
    deployments.retain(|deployment| namespaces.contains(deployment.namespace()));
    reader.add(sets);
    reader.add(deployments);
    let each = |kind| namespaces.iter().map(move |namespace| (kind, Some(namespace.as_str())));
    let refused = reader.read(Kind::ELSEWHERE.into_iter().chain(Kind::ANYWHERE).map(|kind| (kind, None)).collect()).await?;
    // A user who may not look everywhere may still see the backups beside a database.
    let nearby = Kind::ANYWHERE.into_iter().filter(|kind| refused.contains(kind));
    reader.read(Kind::BESIDE.into_iter().chain(nearby).flat_map(each).collect()).await?;
    let mut report = scan::scan(&reader.inventory, today(), asks_pods);
    report.cluster = Some(cluster.name.to_string());
    if asks_pods {
        report.add_answers(ask::pods(cluster, &reader.inventory, &report.databases).await);
    }
    Ok(report)
}

fn today() -> Date {
    crate::plumbing::now().to_zoned(TimeZone::UTC).date()
}

struct Reader<'c> {
    cluster: &'c Cluster,
    inventory: Inventory,
}

impl Reader<'_> {
    fn add(&mut self, objects: Vec<Object>) {
        for object in objects {
            let namespace = object.namespace().to_owned();
            self.inventory.add(&namespace, object);
        }
    }

    /// The StatefulSets or the Deployments. Without the permission for the whole cluster, each namespace is tried, or else the current one.
    async fn workloads(&mut self, kind: Kind, namespace: Option<&str>) -> Result<Vec<Object>, Failure> {
        let cluster = self.cluster;
        let refusal = match cluster.objects(kind, namespace).await {
            Err(error) if error.code() == Some(403) && namespace.is_none() => error,
            sets => return sets,
        };
        let namespaces = cluster.namespace_names().await.unwrap_or_else(|_| vec![cluster.namespace_or_default(None)]);
        let lists = stream::iter(&namespaces).map(|namespace| cluster.objects(kind, Some(namespace))).buffered(AT_ONCE);
        let readable: Vec<Vec<Object>> = lists.collect::<Vec<_>>().await.into_iter().flatten().collect();
        if readable.is_empty() && kind == Kind::STATEFUL_SET {
            return Err(format!("{refusal}. Name a namespace that you may read with -n").into());
        }
        self.inventory.add_unread(kind, None);
        Ok(readable.concat())
    }

    /// Adds each kind in a namespace or in the whole cluster, and returns the kinds that the caller may not list.
    async fn read(&mut self, wanted: Vec<(Kind, Option<&str>)>) -> Result<BTreeSet<Kind>, Failure> {
        let (cluster, count) = (self.cluster, wanted.len());
        let list = async |(kind, namespace)| (kind, namespace, cluster.objects(kind, namespace).await);
        let mut lists = stream::iter(wanted).map(list).buffered(AT_ONCE).enumerate();
        let (mut refused, mut progress) = (BTreeSet::new(), Progress::start());
        while let Some((number, (kind, namespace, objects))) = lists.next().await {
            progress.say(&format!("reading list {number} of {count}"));
            match objects {
                Ok(objects) => self.add(objects),
                // The API of another program can be unavailable.
                Err(error) if matches!(error.code(), Some(403 | 500..)) => {
                    self.inventory.add_unread(kind, namespace);
                    refused.insert(kind);
                }
                Err(error) => return Err(error),
            }
        }
        Ok(refused)
    }
}
