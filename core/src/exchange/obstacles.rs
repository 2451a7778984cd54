//! What is refused before anything stops.

use serde_json::Value;

use super::volumes::{claim_of, mounts_claim};
use crate::kubernetes::{self, list, name_of, text, texts};
use crate::ledger::Exchange;
use crate::names;
use crate::policy::Policy;
use crate::retention::{WHEN_DELETED, WHEN_SCALED, deletes_claims};

/// Refuses a migration that could not be carried out, or could not be undone. `old` has the running StatefulSets, and `release` the
/// rendered objects, if there are any.
///
/// # Errors
/// With the reason and the remedy.
pub fn refuse_migration(
    exchange: &Exchange,
    policies: [&Policy; 2],
    old: &[Value],
    claims: &[Value],
    release: Option<&[Value]>,
) -> Result<(), String> {
    let (from, to) = (exchange.old.primary(), exchange.new.primary());
    let is_same = |part: &crate::ledger::Part| {
        exchange.old.part(&part.name).is_some_and(|old| (&old.layout, &old.settings) == (&part.layout, &part.settings))
    };
    if exchange.new.sets.first().is_some_and(is_same) {
        return Err(format!(
            "the server of StatefulSet {to} would keep its image, user, mounts, arguments and variables, so there is nothing to migrate"
        ));
    }
    if exchange.new.sets.first().is_none_or(|part| part.ordinals.is_empty()) {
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
    let is_lost = |set: &&Value| {
        exchange.new.part(kubernetes::name(set)).is_none()
            && [WHEN_DELETED, WHEN_SCALED].iter().any(|when| deletes_claims(set, when))
    };
    if let Some(set) = old.iter().find(is_lost) {
        return Err(format!(
            "Kubernetes would delete the PVCs of StatefulSet {} together with it. First set \
             `whenDeleted` and `whenScaled` in `persistentVolumeClaimRetentionPolicy` to Retain in the present release",
            kubernetes::name(set)
        ));
    }
    let is_foreign = |claim: &&Value| {
        let name = kubernetes::name(claim);
        let is_of_template =
            names::set_and_ordinal(name).is_some_and(|(rest, _)| exchange.sets().iter().any(|set| rest.ends_with(set)));
        exchange.new.claims.len() > 1
            && exchange.new.claims.contains(name)
            && !exchange.old.claims.contains(name)
            && !is_of_template
    };
    if let Some(claim) = claims.iter().find(is_foreign) {
        return Err(format!(
            "the new server mounts the existing PVC {}, whose files would be set aside. If it is not for the database's files, name its \
             volume in --without-volume",
            kubernetes::name(claim)
        ));
    }
    let Some(release) = release else { return Ok(()) };
    let is_rendered =
        |name| release.iter().any(|object| text(object, "/kind") == "PersistentVolumeClaim" && kubernetes::name(object) == name);
    let mut ordinary = old.iter().flat_map(ordinary_claims).filter(|name| exchange.old.claims.contains(name));
    let pruned = ordinary.find_map(|name| {
        let claim = claims.iter().find(|claim| kubernetes::name(claim) == name)?;
        Some((kubernetes::name(claim), keeps_it(claim)?)).filter(|(name, _)| !is_rendered(*name))
    });
    pruned.map_or(Ok(()), |(claim, annotation)| {
        Err(format!(
            "the upgrade would delete the PVC {claim}, which has the old data. First add the annotation {annotation} to it in the present release, and apply that"
        ))
    })
}

/// The PVCs of a StatefulSet that Kubernetes has not created for it.
fn ordinary_claims(set: &Value) -> impl Iterator<Item = String> {
    list(set, "/spec/template/spec/volumes").iter().filter_map(|volume| claim_of(set, name_of(volume), 0))
}

/// The annotation that a PVC needs to outlast its release.
fn keeps_it(claim: &Value) -> Option<&'static str> {
    let (annotations, labels) = (texts(claim, "/metadata/annotations"), texts(claim, "/metadata/labels"));
    let is_of_argo =
        annotations.contains_key("argocd.argoproj.io/tracking-id") || labels.contains_key("argocd.argoproj.io/instance");
    let lacks = |annotation: &&str| {
        annotation.split_once('=').is_some_and(|(key, value)| {
            annotations.get(key).is_none_or(|own| !value.split(',').all(|option| own.contains(option)))
        })
    };
    let needed = [
        annotations.contains_key("meta.helm.sh/release-name").then_some("helm.sh/resource-policy=keep"),
        is_of_argo.then_some("argocd.argoproj.io/sync-options=Prune=false,Delete=false"),
        labels.contains_key("kustomize.toolkit.fluxcd.io/name").then_some("kustomize.toolkit.fluxcd.io/prune=disabled"),
    ];
    needed.into_iter().flatten().find(lacks)
}

/// Refuses an exchange of PVCs that another pod uses.
///
/// # Errors
/// With that pod.
pub fn refuse_shared(exchange: &Exchange, pods: &[Value]) -> Result<(), String> {
    let sets = exchange.sets();
    let is_foreign = |pod: &&Value| {
        !texts(pod, "/metadata/labels").contains_key(names::EXCHANGE)
            && names::set_and_ordinal(kubernetes::name(pod)).is_none_or(|(set, _)| !sets.contains(set))
    };
    let claims = || exchange.old.claims.iter().chain(&exchange.new.claims);
    let shared = pods.iter().filter(is_foreign).find_map(|pod| Some((pod, claims().find(|claim| mounts_claim(pod, claim))?)));
    shared.map_or(Ok(()), |(pod, claim)| {
        Err(format!(
            "the pod {} uses the PVC {claim} too, whose files would be moved. Stop that pod first",
            kubernetes::name(pod)
        ))
    })
}
