//! Prepares the real migration while the database still serves, and refuses what would fail after its pods have stopped.

use std::time::Duration;

use guardian_core::exchange::{self, Hidden, Toolbox};
use guardian_core::kubernetes::{self, text};
use guardian_core::ledger::{Exchange, Toward};
use guardian_core::migration::{self, Report};
use guardian_core::policy::Policy;
use guardian_core::{quantity, recognition};
use serde_json::Value;

use super::Change;
use super::plan::Plan;
use crate::ops::exchange::begin::{self, Member, container};
use crate::ops::exchange::templates::{Templates, plain};
use crate::ops::exchange::{Driver, deadline};
use crate::ops::failure::Failure;
use crate::ops::set::Set;

/// A migration that nothing speaks against so far.
pub(crate) struct Prepared {
    set: Set,
    exchange: Exchange,
    templates: Templates,
    /// The PVCs of the namespace and of the new release.
    claims: Vec<Value>,
}

impl Prepared {
    /// Checks everything that needs no rehearsal.
    pub(super) async fn of(plan: &Plan, change: &Change<'_>, without: &[String]) -> Result<Self, Failure> {
        let set @ Set { cluster, namespace, .. } = &plan.old.set;
        let members = begin::members(set).await?;
        for Member { set, policy } in &members {
            if let Some(why) = set.view().await?.unsettled(policy) {
                return Err(format!("StatefulSet {} is not at rest: {why}", set.name()).into());
            }
        }
        let (primary, first) = (plan.old.require_primary().await?, set.pod_names().next().unwrap_or_default());
        if primary != first {
            return Err(format!(
                "{primary} is the primary, and a migration reads the volume of {first}. Switch over to that pod first"
            )
            .into());
        }
        let old: Vec<Value> = members.iter().map(|member| plain(&member.set.object)).collect::<Result<_, _>>()?;
        let new = new_sets(plan, change, &members, &old)?;
        let policies: Vec<&Policy> = new.iter().map(|set| policy_of(set, &plan.policies, namespace)).collect::<Result<_, _>>()?;
        let sets = new.iter().zip(&policies).map(|(set, policy)| (set, container(set, policy)));
        let sides = [begin::side(&members, without)?, exchange::side(&Vec::from_iter(sets), without)?];
        let exchange = begin::planned(sides, without.to_vec(), Duration::ZERO);
        let (mut claims, release) =
            (cluster.claims(namespace).await?, matches!(change, Change::Release(..)).then_some(&*plan.release));
        exchange::refuse_migration(&exchange, [&plan.old.policy, &plan.policy], &old, &claims, release)?;
        claims.extend(plan.release.iter().filter(|object| text(object, "/kind") == "PersistentVolumeClaim").cloned());
        claims.extend(new.iter().take(1).flat_map(exchange::new_claims));
        let prepared = Self { set: set.clone(), exchange, templates: Templates { old, new }, claims };
        begin::check(cluster, namespace, &prepared.exchange).await?;
        for pod in prepared.pods()? {
            begin::require_admitted(cluster, namespace, &pod).await?;
        }
        Ok(prepared)
    }

    /// Pods like those that the migration creates.
    fn pods(&self) -> Result<[Value; 3], Failure> {
        let Self { exchange: exchange @ Exchange { id, .. }, templates, .. } = self;
        let (old, new) = (templates.of(exchange, Toward::Old, 0)?, templates.of(exchange, Toward::New, 0)?);
        let (places, name) = (self.places()?, "guardian-migration");
        Ok([
            Hidden::of_set(old.0, old.1, id, name).with_places(&places).preparing().manifest,
            Hidden::of_set(new.0, new.1, id, name).on_new_data(&places).with_places(&places).manifest,
            Toolbox { old, new, like: Toward::New, beside: None }.pod(&places, id, name),
        ])
    }

    /// Where the new data is created.
    fn places(&self) -> Result<Vec<exchange::Place>, Failure> {
        let (set, container) = self.templates.of(&self.exchange, Toward::New, 0)?;
        Ok(exchange::places(set, container, kubernetes::StatefulSet::of(set).ordinals.start, &self.exchange.without)?)
    }

    /// Checks what the rehearsal has found, and has the webhook admit the new release for the time `within`.
    pub(crate) async fn begin(mut self, report: &Report, accepts_omissions: bool, within: Duration) -> Result<Driver, Failure> {
        let Set { cluster, namespace, .. } = &self.set;
        report.require_fit_to_execute(accepts_omissions)?;
        let (looks, new_data) =
            (begin::measure(cluster, namespace, &mut self.exchange).await?, report.room.new_data.unwrap_or_default());
        let places = self.places()?;
        let needed = |claim: &str| {
            let has_dump = places.first().is_some_and(|place| place.claim == claim);
            new_data.saturating_add(report.room.dump.filter(|_| has_dump).unwrap_or_default())
        };
        for (place, look) in looks.iter().filter(|(place, _)| self.exchange.new.claims.contains(&place.claim)) {
            look.require_room(&place.claim, needed(&place.claim))?;
        }
        if let Some(claim) = places.first().map(|place| &place.claim).filter(|claim| !self.exchange.old.claims.contains(*claim)) {
            let manifest = self.claims.iter().find(|other| kubernetes::name(other) == claim);
            let size = manifest.and_then(|manifest| quantity::parse_bytes(text(manifest, "/spec/resources/requests/storage")));
            let free =
                size.ok_or_else(|| format!("the new release mounts the PVC {claim}, which neither it nor the namespace has"))?;
            exchange::Look { free, is_writable: true, ..exchange::Look::default() }.require_room(claim, needed(claim))?;
        }
        let mut exchange =
            Exchange { accepted: report.omissions.iter().cloned().collect(), until: deadline(within), ..self.exchange };
        exchange.old.identity.clone_from(&report.old_identity);
        let unrecorded = Driver { cluster: cluster.clone(), namespace: namespace.clone(), exchange: exchange.clone() };
        let begun = async {
            unrecorded.store_templates(self.templates).await?;
            Driver::take_over(cluster, namespace, exchange).await
        };
        let begun = begun.await;
        if begun.is_err() {
            drop(unrecorded.remove_templates().await);
        }
        begun
    }
}

/// The StatefulSets of the new side. That of the primary comes first.
fn new_sets(plan: &Plan, change: &Change<'_>, members: &[Member], old: &[Value]) -> Result<Vec<Value>, Failure> {
    if let Change::Image(image) = change {
        return Ok(old
            .iter()
            .zip(members)
            .map(|(set, member)| migration::with_image(set, container(set, &member.policy), image))
            .collect());
    }
    let release = Vec::from_iter(&plan.release);
    let find = |name: &str| {
        release.iter().copied().find(|object| text(object, "/kind") == "StatefulSet" && kubernetes::name(object) == name)
    };
    let primary = find(&plan.set).ok_or("the release lacks the new StatefulSet")?;
    let replicas = recognition::group(primary, &release).into_iter().filter(|name| *name != plan.set).filter_map(find);
    Ok([primary].into_iter().chain(replicas).cloned().collect())
}

/// The policy that will guard a new StatefulSet.
fn policy_of<'p>(set: &Value, policies: &'p [Policy], namespace: &str) -> Result<&'p Policy, Failure> {
    let (policy, _) = Policy::choose_for(policies, set).ok_or_else(|| {
        format!(
            "no policy would guard the new StatefulSet {}. Run `guardian new -f RELEASE | kubectl apply -n {namespace} -f -`, or add that policy to the release",
            kubernetes::name(set)
        )
    })?;
    Ok(policy)
}
