//! What is refused before anything stops.

use guardian_ledger::{Exchange, SetLayout, State};
use guardian_objects::retention::{WHEN_DELETED, WHEN_SCALED, deletes_claims};
use guardian_objects::{Claim, Object, Pod, StatefulSet, named, names, of_kind};
use guardian_policy::Policy;

use super::disk::DiskUsage;
use super::swap::VolumeFiles;
use super::volumes::Server;
use crate::exchange::swap::has_pod;

/// The annotation with the name of the Helm release that has an object.
const HELM_RELEASE: &str = "meta.helm.sh/release-name";

/// Refuses a migration that could not be carried out, or could not be undone. `old` has the running StatefulSets, and `release` the
/// rendered objects, if there are any.
///
/// # Errors
/// With the reason and the remedy.
pub fn refuse_migration(
    exchange: &Exchange,
    policies: [&Policy; 2],
    old: &[StatefulSet],
    claims: &[Claim],
    release: Option<&[Object]>,
) -> Result<(), String> {
    let from = exchange.old.primary();
    let to = exchange.new.primary();
    let is_same = |layout: &SetLayout| {
        exchange.old.layout_of(&layout.name).is_some_and(|old| (&old.layout, &old.settings) == (&layout.layout, &layout.settings))
    };
    if exchange.new.sets.first().is_some_and(is_same) {
        return Err(format!(
            "the server of StatefulSet {to} would keep its image, user, mounts, arguments and variables, so there is nothing to migrate. To \
             move the data to another StorageClass, also give the StatefulSet another name, so that it gets new PVCs"
        ));
    }
    if exchange.new.sets.first().is_none_or(|layout| layout.ordinals.is_empty()) {
        return Err(format!("the new StatefulSet {to} has 0 replicas"));
    }
    let [of_old, of_new] = policies;
    if of_new.hooks.bootstrap.is_some() || of_new.hooks.join.is_some() {
        return Err(format!(
            "policy {} forms a cluster with `bootstrap` or `join`, so one pod alone cannot load the data",
            of_new.name
        ));
    }
    if from != to && of_old.hooks.switchover.is_some() {
        return Err(format!(
            "policy {} moves the primary when its pod is deleted, so the new StatefulSet has to keep the name {from}",
            of_old.name
        ));
    }
    let is_lost = |set: &&StatefulSet| {
        exchange.new.layout_of(set.name()).is_none()
            && [WHEN_DELETED, WHEN_SCALED].into_iter().any(|when| deletes_claims(set, when))
    };
    if let Some(set) = old.iter().find(is_lost) {
        return Err(format!(
            "Kubernetes would delete the PVCs of StatefulSet {} together with it. First set \
             `whenDeleted` and `whenScaled` in `persistentVolumeClaimRetentionPolicy` to Retain in the present release",
            set.name()
        ));
    }
    release.map_or(Ok(()), |release| refuse_pruned_claims(exchange, old, claims, release))
}

fn refuse_pruned_claims(exchange: &Exchange, old: &[StatefulSet], claims: &[Claim], release: &[Object]) -> Result<(), String> {
    for name in old.iter().flat_map(ordinary_claims).filter(|name| exchange.old.claims.contains(name)) {
        let is_rendered = named(of_kind::<Claim>(release), &name).is_some();
        if !is_rendered
            && let Some(claim) = named(claims, &name)
            && let Some(annotation) = lacking_annotation(claim)
        {
            return Err(format!(
                "the upgrade would delete the PVC {name}, which has the old data. First add the annotation {annotation} to it in the present release, and apply that"
            ));
        }
    }
    Ok(())
}

/// The PVCs of a StatefulSet that Kubernetes has not created for it.
fn ordinary_claims(set: &StatefulSet) -> impl Iterator<Item = String> {
    set.pod_spec().claims().map(|(_, claim)| claim.to_owned())
}

/// The annotation that an object needs to outlast its release.
fn lacking_annotation(object: &Object) -> Option<&'static str> {
    let annotations = object.annotations();
    let labels = object.labels();
    let is_of_argo =
        annotations.contains_key("argocd.argoproj.io/tracking-id") || labels.contains_key("argocd.argoproj.io/instance");
    let lacks = |annotation: &&str| {
        annotation.split_once('=').is_some_and(|(key, value)| {
            annotations.get(key).is_none_or(|own| !value.split(',').all(|option| own.contains(option)))
        })
    };
    let needed = [
        annotations.contains_key(HELM_RELEASE).then_some("helm.sh/resource-policy=keep"),
        is_of_argo.then_some("argocd.argoproj.io/sync-options=Prune=false,Delete=false"),
        labels.contains_key("kustomize.toolkit.fluxcd.io/name").then_some("kustomize.toolkit.fluxcd.io/prune=disabled"),
    ];
    needed.into_iter().flatten().find(lacks)
}

/// Refuses a Helm upgrade that would delete a Secret or a ConfigMap which the new pods need, such as that of a subchart that goes.
///
/// # Errors
/// With the command that keeps it.
pub fn refuse_dropped(old_set: &StatefulSet, release: &[Object], needed: &[Object]) -> Result<(), String> {
    let Some(old_release) = old_set.annotation(HELM_RELEASE) else { return Ok(()) };
    let of_old_release = needed.iter().filter(|object| object.annotation(HELM_RELEASE) == Some(old_release));
    let mut dropped = of_old_release.filter(|object| !release.contains(object));
    let Some((object, annotation)) = dropped.find_map(|object| Some((object, lacking_annotation(object)?))) else {
        return Ok(());
    };
    let kind = object.kind();
    let namespace = object.namespace();
    let name = object.name();
    Err(format!(
        "the new pods need the {kind} {name}, which the new release lacks, so Helm would delete it. To keep it, run \
         `kubectl -n {namespace} annotate {kind} {name} {annotation}`"
    ))
}

/// Refuses an exchange of PVCs that another pod uses.
///
/// # Errors
/// With that pod.
pub fn refuse_shared(exchange: &Exchange, pods: &[Pod]) -> Result<(), String> {
    let is_foreign = |pod: &&Pod| pod.label(names::EXCHANGE).is_none() && !has_pod(exchange, pod.name());
    let claims = || exchange.old.claims.iter().chain(&exchange.new.claims);
    let shared = pods.iter().filter(is_foreign).find_map(|pod| Some((pod, claims().find(|claim| pod.uses_claim(claim))?)));
    shared.map_or(Ok(()), |(pod, claim)| {
        Err(format!("the pod {} uses the PVC {claim} too, whose files would be moved. Stop that pod first", pod.name()))
    })
}

/// Refuses to migrate data that may not be the right one.
///
/// # Errors
/// With what ends the doubt.
pub fn refuse_doubted(state: &State, namespace: &str, set: &str) -> Result<(), String> {
    if !state.doubts_data() {
        return Ok(());
    }
    let unfinished = || format!("a restore has not succeeded. Repeat it, or run `guardian data accept -n {namespace} {set}`");
    let advice = state.advice_for_lost_data(namespace, set).unwrap_or_else(unfinished);
    Err(format!("StatefulSet {set} is not migrated while its data is in doubt: {advice}"))
}

/// Refuses a migration whose new data folder is taken, or in which a pod has its data elsewhere than the primary. `of_old` has what the
/// volumes show with only the old server's folders, and `of_both` with those of the new one too.
///
/// # Errors
/// With the remedy.
pub fn refuse_foreign_files(of_old: &[VolumeFiles], of_both: &[VolumeFiles]) -> Result<(), String> {
    for old @ VolumeFiles { pod, mount, .. } in of_old {
        if old.usage.data.is_empty() {
            return Err(format!(
                "{pod} keeps its data in another folder of the PVC {} than the primary does. If all files on that volume are the \
                 database's, name it in --data-volume",
                mount.claim
            ));
        }
        let same = of_both.iter().filter(|both| (&both.pod, &both.mount.mount_path) == (pod, &mount.mount_path));
        let mut exchanged = same.flat_map(|both| &both.usage.data);
        if let Some(entry) = exchanged.find(|entry| old.usage.others.iter().any(|other| other.name == entry.name)) {
            return Err(format!(
                "the new server needs the folder {}/{} in {pod}, which has other files. Rename it first",
                mount.mount_path, entry.name
            ));
        }
    }
    Ok(())
}

/// Refuses a migration in which one server's user could not write to a volume of the other. `fresh` is what the new server has seen in
/// the rehearsal.
///
/// # Errors
/// With the remedy.
pub fn refuse_closed_volumes(
    exchange: &Exchange,
    [old, new]: [Server<'_>; 2],
    volumes: &[VolumeFiles],
    fresh: &DiskUsage,
) -> Result<(), String> {
    let [old_group, new_group] = [old, new].map(|server| server.set.pod_spec().security_context().fs_group());
    let mut kept = volumes.iter().filter(|volume| exchange.new.claims.contains(&volume.mount.claim));
    if let Some(closed) = kept.find(|volume| !volume.usage.admits(&fresh.account, old_group, new_group)) {
        return Err(format!(
            "the new server's user {} could not write to the top of the PVC {}. Set fsGroup in the new release, or keep the user",
            fresh.account.user, closed.mount.claim
        ));
    }
    let writes_to_new_claim = exchange.dump_claim.is_some() || exchange.new.claims.is_disjoint(&exchange.old.claims);
    match volumes.first().map(|volume| &volume.usage.account) {
        Some(account) if writes_to_new_claim && !fresh.admits(account, new_group, old_group) => Err(format!(
            "the old server's user {} could not write its dump to a new PVC. First set fsGroup in the present release",
            account.user
        )),
        _ => Ok(()),
    }
}
