//! What is found out and checked while the database still serves, before an exchange or its undoing.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use guardian_core::exchange::{self, Hidden, Look, Place};
use guardian_core::kubernetes::{self, list, name_of, text};
use guardian_core::ledger::{Exchange, ExchangeStage, Side, Toward};
use guardian_core::policy::Policy;
use guardian_core::{guard_status, names, recognition};
use k8s_openapi::api::authorization::v1::SelfSubjectAccessReview;
use k8s_openapi::api::core::v1::{ConfigMap, Service};
use kube::Api;
use kube::api::{ListParams, PostParams};
use serde_json::{Value, json};

use super::templates::named;
use super::{deadline, pods, record, worker};
use crate::ops::cluster::{Cluster, call};
use crate::ops::failure::Failure;
use crate::ops::now;
use crate::ops::set::Set;

/// What the command does after the pods have stopped. It must not find out only then that it may not.
const RIGHTS: [(&str, &str, &str); 7] = [
    ("", "pods", "create"),
    ("", "pods", "patch"),
    ("", "pods", "delete"),
    ("", "persistentvolumeclaims", "create"),
    ("", "persistentvolumeclaims", "patch"),
    ("", "configmaps", "update"),
    ("apps", "statefulsets", "patch"),
];

/// What a migration does besides, when it has ended.
const RIGHTS_OF_MIGRATION: [(&str, &str, &str); 3] = [
    ("", "secrets", "deletecollection"),
    ("", "configmaps", "deletecollection"),
    ("networking.k8s.io", "networkpolicies", "deletecollection"),
];

/// A guarded StatefulSet of the running database.
pub(crate) struct Member {
    pub(crate) set: Set,
    pub(crate) policy: Arc<Policy>,
}

/// The container of the server.
pub(crate) fn container<'a>(set: &'a Value, policy: &'a Policy) -> &'a str {
    let first = list(set, "/spec/template/spec/containers").first().map(name_of).unwrap_or_default();
    policy.container.as_deref().unwrap_or(first)
}

/// The StatefulSet of the primary, followed by those of its replicas. All have to be guarded, and none may be in an exchange.
pub(crate) async fn members(primary: &Set) -> Result<Vec<Member>, Failure> {
    let (Set { cluster, namespace, .. }, all) = (primary, ListParams::default());
    let (sets, services, maps) = tokio::try_join!(
        cluster.sets(namespace),
        cluster.list::<Service>("Services", namespace, &all),
        cluster.list::<ConfigMap>("ConfigMaps", namespace, &all)
    )?;
    let with_kind = |mut set: Value| {
        json_patch::merge(&mut set, &json!({"apiVersion": "apps/v1", "kind": "StatefulSet"}));
        set
    };
    let others = services.iter().map(|service| json!(service)).chain(maps.iter().map(|map| json!(map)));
    let objects: Vec<Value> = sets.into_iter().map(with_kind).chain(others).collect();
    let group = recognition::group(&primary.object, &Vec::from_iter(&objects));
    let mut members = Vec::new();
    for name in [primary.name()].into_iter().chain(group.into_iter().filter(|name| *name != primary.name())) {
        let set = Set::open(cluster, namespace, name).await?;
        let is_guarded =
            |pod: &k8s_openapi::api::core::v1::Pod| pod.metadata.labels.iter().any(|labels| labels.contains_key(names::GUARDED));
        let view = set.view().await?;
        if guard_status::record(&set.object).is_none() || !view.pods.values().all(is_guarded) {
            return Err(format!("StatefulSet {name} is not guarded: run `guardian guard -n {namespace} {name}` first").into());
        }
        if let Some(open) = view.ledger.as_ref().and_then(|ledger| ledger.state.open_exchange()) {
            return Err(format!("nothing was changed, because {}: {}", open.progress(), open.advice(namespace)).into());
        }
        if name == primary.name() && view.ledger.is_some_and(|ledger| ledger.state.data.has_only_replicas) {
            return Err(format!("StatefulSet {name} has only replicas. Name the one with the primary").into());
        }
        members.push(Member { policy: set.policy(&set.observe().await?).await?, set });
    }
    Ok(members)
}

/// Describes the running database.
pub(crate) fn side(members: &[Member], without: &[String]) -> Result<Side, Failure> {
    let sets = members.iter().map(|Member { set, policy }| (&set.object, container(&set.object, policy)));
    Ok(exchange::side(&Vec::from_iter(sets), without)?)
}

/// A new exchange, which waits for the user's release for this time.
pub(crate) fn planned([old, new]: [Side; 2], without: Vec<String>, within: Duration) -> Exchange {
    Exchange { id: record::word(10), old, new, without, since: now(), until: deadline(within), ..Exchange::default() }
}

/// Looks at the volumes of the pods that serve, and records their size. Returns what the running ones have shown.
pub(crate) async fn measure(
    cluster: &Cluster,
    namespace: &str,
    exchange: &mut Exchange,
) -> Result<BTreeMap<Place, Look>, Failure> {
    let (present, mut looks) = (exchange.present(), BTreeMap::new());
    let words = Hidden::step("look", &exchange.id, present, present);
    for part in &exchange.side(present).sets {
        let set = Set::open(cluster, namespace, &part.name).await?;
        for ordinal in set.facts().ordinals {
            let (pod, places) =
                (names::pod(&part.name, ordinal), exchange::places(&set.object, &part.container, ordinal, &exchange.without)?);
            let paths = places.iter().map(|place| place.mount_path.clone());
            match worker::on_volumes(&set, (&pod, &part.container), words.clone(), paths).await {
                Ok(output) => looks.extend(places.into_iter().zip(Look::parse(&output))),
                Err(error) => say!("Warning: the room on the volumes of {pod} is not checked: {error}"),
            }
        }
    }
    exchange.side_mut(present).bytes = looks.values().map(|look| look.used).reduce(u64::saturating_add);
    Ok(looks)
}

/// Refuses what would fail after the pods have stopped, whatever the data is.
pub(crate) async fn check(cluster: &Cluster, namespace: &str, exchange: &Exchange) -> Result<(), Failure> {
    exchange::refuse_shared(exchange, &pods(cluster, namespace).await?)?;
    let reviews: Api<SelfSubjectAccessReview> = Api::all(cluster.client.clone());
    for (group, resource, verb) in RIGHTS.into_iter().chain(RIGHTS_OF_MIGRATION.into_iter().filter(|_| exchange.replay.is_none()))
    {
        let attributes = json!({"namespace": namespace, "group": group, "resource": resource, "verb": verb});
        let review = serde_json::from_value(json!({"metadata": {}, "spec": {"resourceAttributes": attributes}}))?;
        let answer = call("check your permissions", reviews.create(&PostParams::default(), &review)).await?;
        if !answer.status.is_some_and(|status| status.allowed) {
            return Err(format!("you may not {verb} {resource} in {namespace}, which the exchange of the data needs").into());
        }
    }
    Ok(())
}

/// Fails if the API server would refuse a pod, as for a Pod Security Standard. The present pods may use up the quota, so that does not count.
pub(crate) async fn require_admitted(cluster: &Cluster, namespace: &str, pod: &Value) -> Result<(), Failure> {
    let (api, dry_run) = (cluster.api_of(namespace, pod), PostParams { dry_run: true, ..PostParams::default() });
    match call("create the pods of the exchange", api.create(&dry_run, &serde_json::from_value(pod.clone())?)).await {
        Err(error) if !["exceeded quota", "serviceaccount \""].iter().any(|words| error.to_string().contains(words)) => {
            Err(error)
        }
        _ => Ok(()),
    }
}

/// The exchange with which a database returns to its old files. Fails if they are gone.
pub(crate) async fn undoing(
    cluster: &Cluster,
    namespace: &str,
    exchange: &Exchange,
    within: Duration,
) -> Result<Exchange, Failure> {
    let mut undone = Exchange { until: deadline(within), ..exchange.undone(now())? };
    if undone.opened.is_none() || undone.stage != ExchangeStage::Awaiting {
        return Ok(undone);
    }
    let (sets, claims) = tokio::try_join!(cluster.sets(namespace), cluster.claims(namespace))?;
    let exists =
        |name: &&String| claims.iter().any(|claim| kubernetes::name(claim) == *name && text(claim, "/status/phase") == "Bound");
    if let Some(gone) = undone.old.claims.iter().find(|name| !undone.new.claims.contains(*name) && !exists(name)) {
        return Err(format!("the PVC {gone} with the old files is gone. Restore a backup instead").into());
    }
    if exchange.misfit(Toward::Old, &sets).is_some() || exchange.replay.is_some() {
        // The release may have been updated since.
        for part in &mut undone.new.sets {
            *part = named(&sets, &part.name).map_or_else(|| part.clone(), |set| exchange::part(set, &part.container));
        }
        drop(measure(cluster, namespace, &mut undone).await);
        require_old_files(cluster, namespace, &undone, &sets).await?;
    }
    check(cluster, namespace, &undone).await.map(|()| undone)
}

async fn require_old_files(cluster: &Cluster, namespace: &str, exchange: &Exchange, sets: &[Value]) -> Result<(), Failure> {
    let Some((part, object)) = exchange.new.sets.first().zip(named(sets, exchange.new.primary())) else { return Ok(()) };
    let set = Set { cluster: cluster.clone(), namespace: namespace.to_owned(), object: object.clone(), is_dry_run: false };
    let (pod, words) =
        (names::pod(&part.name, part.ordinals.start), Hidden::step("require", &exchange.id, Toward::Old, Toward::New));
    let paths = exchange::places(object, &part.container, part.ordinals.start, &exchange.without)?
        .into_iter()
        .map(|place| place.mount_path);
    match worker::on_volumes(&set, (&pod, &part.container), words, paths).await {
        Err(error) if error.has_exited => Err(format!("in {pod}: {error} Restore a backup instead").into()),
        _ => Ok(()),
    }
}
