//! Finds the StatefulSets of the running database, with which an exchange begins.

use std::sync::Arc;

use guardian_admission::guard_status;
use guardian_backup::exchange::{self, Server, VolumeChoices};
use guardian_ledger::exclusion::Operation;
use guardian_ledger::{Exchange, SideName};
use guardian_objects::{ConfigMap, Container, Object, Service, StatefulSet, names};
use guardian_policy::Policy;
use kube::api::ListParams;

use super::random_id;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::set::Set;

/// A guarded StatefulSet of the running database.
pub(crate) struct Member {
    pub(crate) set: Set,
    pub(crate) policy: Arc<Policy>,
}

/// The container of the server.
pub(crate) fn container<'a>(set: &'a StatefulSet, policy: &'a Policy) -> &'a str {
    let first = set.pod_spec().containers().first().map(Container::name).unwrap_or_default();
    policy.container.as_deref().unwrap_or(first)
}

/// The StatefulSet of the primary, followed by those of its replicas. All have to be guarded, and no other operation may exclude the exchange.
pub(crate) async fn members(primary: &Set) -> Result<Vec<Member>, Failure> {
    let Set { cluster, namespace, .. } = primary;
    let all = ListParams::default();
    let (sets, services, maps) = tokio::try_join!(
        cluster.sets(namespace),
        cluster.read_all::<Service>("Services", namespace, &all),
        cluster.read_all::<ConfigMap>("ConfigMaps", namespace, &all)
    )?;
    let mut objects: Vec<Object> = sets.into_iter().map(Object::from).collect();
    objects.extend(services.into_iter().map(Object::from));
    objects.extend(maps.into_iter().map(Object::from));
    let group = guardian_recognition::group(&primary.object, &Vec::from_iter(&objects));
    let mut members = Vec::new();
    for name in [primary.name()].into_iter().chain(group.into_iter().filter(|name| *name != primary.name())) {
        let set = Set::open(cluster, namespace, name).await?;
        let view = set.view().await?;
        look_ahead(&set).await?;
        require_guarded(&set.object, namespace)?;
        if view.pods.values().any(|pod| pod.label(names::GUARDED).is_none()) {
            return Err(not_guarded(namespace, name));
        }
        if name == primary.name() && view.ledger.is_some_and(|ledger| ledger.state.data.has_only_replicas) {
            return Err(format!("StatefulSet {name} has only replicas. Name the one with the primary").into());
        }
        members.push(Member { policy: set.policy(&set.observe().await?).await?, set });
    }
    Ok(members)
}

/// Fails if another operation excludes an exchange. That explains more than what a stopped or half-loaded server answers.
pub(crate) async fn look_ahead(set: &Set) -> Result<(), Failure> {
    Ok(set.look_ahead(Operation::Exchange).await.map_err(|why| format!("nothing was changed, because {why}"))?)
}

/// Fails unless the StatefulSet is guarded, and no command has begun to end that.
pub(crate) fn require_guarded(set: &StatefulSet, namespace: &str) -> Result<(), Failure> {
    if !guard_status::is_guarded(set) || set.annotation(names::INJECT) == Some("false") {
        return Err(not_guarded(namespace, set.name()));
    }
    Ok(())
}

fn not_guarded(namespace: &str, set: &str) -> Failure {
    format!("StatefulSet {set} is not guarded: run `guardian guard -n {namespace} {set}` first, also if its server crashes")
        .into()
}

/// A new exchange that has only its old side. `folders` has the paths of the primary's files.
pub(super) fn planned(members: &[Member], folders: &[String], choices: VolumeChoices<'_>) -> Result<Exchange, Failure> {
    let primary_role = members.first().and_then(|member| member.policy.primary_role()).map(str::to_owned);
    let mut exchange = Exchange { id: random_id(10), since: now(), primary_role, ..Exchange::default() };
    add_side(&mut exchange, SideName::Old, members.iter().map(|member| (&member.set.object, &*member.policy)), folders, choices)?;
    Ok(exchange)
}

/// Adds the StatefulSets of a side, that of the primary first.
pub(super) fn add_side<'s>(
    exchange: &mut Exchange,
    side: SideName,
    sets: impl Iterator<Item = (&'s StatefulSet, &'s Policy)>,
    folders: &[String],
    choices: VolumeChoices<'_>,
) -> Result<(), Failure> {
    for (index, (set, policy)) in sets.enumerate() {
        let server = Server::of(set, container(set, policy));
        let own = if index == 0 { folders.to_vec() } else { server.folders_as_replica(folders) };
        exchange::add_server(
            exchange,
            side,
            server,
            exchange::with_files_of(policy, exchange::data_folders(server, &own, choices)?),
        );
    }
    Ok(())
}
