//! Prepares the real migration while the database still serves, and refuses what would fail after its pods have stopped.

use std::ops::Deref;
use std::time::Duration;

use guardian_backup::copy::first_look::{FirstLook, LookingPod};
use guardian_backup::copy::{ClaimsIn, possible_claims};
use guardian_backup::exchange::migration::{self, Report};
use guardian_backup::exchange::{self, Server, VolumeChoices, VolumeFiles};
use guardian_ledger::{Exchange, SideName};
use guardian_objects::{Claim, Object, Pod, StatefulSet, named, of_kind};
use guardian_policy::Policy;
use serde_json::json;

use super::fill::{REMEDY, hidden_pods, missing_claims};
use super::plan::Plan;
use super::{Change, Migration};
use crate::ops::exchange::begin::{self, Member, container};
use crate::ops::exchange::templates::{Templates, plain};
use crate::ops::exchange::{Driver, deadline};
use crate::ops::new::stored;
use crate::plumbing::copy::storage_classes;
use crate::plumbing::failure::Failure;
use crate::plumbing::new_claims::NewClaims;
use crate::plumbing::set::Set;

/// A migration that nothing speaks against so far.
pub(crate) struct Prepared {
    set: Set,
    /// The record with only its old side. The rehearsal shows where the new server keeps its files.
    old_side: Exchange,
    templates: Templates,
    old_policy: Policy,
    /// The policy of each new StatefulSet.
    new_policies: Vec<Policy>,
    /// The rendered objects, unless only the image changes.
    release: Option<Vec<Object>>,
}

impl Prepared {
    /// Checks everything that needs no rehearsal.
    pub(super) async fn of(plan: &Plan, options: &Migration<'_>) -> Result<Self, Failure> {
        let set @ Set { cluster, namespace, .. } = &plan.old.set;
        let members = begin::members(set).await?;
        require_at_rest(plan, &members).await?;
        let old: Vec<StatefulSet> = members.iter().map(|member| plain(&member.set.object)).collect::<Result<_, _>>()?;
        let new = new_sets(plan, &options.change, &members, &old)?;
        let new_policies = new.iter().map(|set| policy_of(set, &plan.policies, namespace).cloned()).collect::<Result<_, _>>()?;
        let mut old_side = begin::planned(&members, &plan.inventory.survey.folders, options.volumes)?;
        migration::note_identity(&mut old_side, SideName::Old, &plan.inventory);
        let release = matches!(options.change, Change::Release(..)).then(|| plan.release.clone());
        if let Some(release) = &release {
            exchange::refuse_dropped(&set.object, release, &plan.needed)?;
        }
        let prepared = Self {
            set: set.clone(),
            old_side,
            templates: Templates { old, new },
            old_policy: plan.old.policy.clone(),
            new_policies,
            release,
        };
        // Most templates name their data folder, and then a refusal need not wait for the rehearsal.
        if let Ok(guessed) = prepared.with_new_side(&[], options.volumes) {
            prepared.check(&Driver::new(cluster, namespace, guessed).await?, None).await?;
        }
        Ok(prepared)
    }

    fn with_new_side(&self, folders: &[String], choices: VolumeChoices<'_>) -> Result<Exchange, Failure> {
        let mut exchange = self.old_side.clone();
        begin::add_side(&mut exchange, SideName::New, self.templates.new.iter().zip(&self.new_policies), folders, choices)?;
        Ok(exchange)
    }

    /// The servers of the old and of the new primary.
    fn primaries<'p>(&'p self, exchange: &'p Exchange) -> Result<[Server<'p>; 2], Failure> {
        Ok([self.templates.server(exchange, SideName::Old, 0)?, self.templates.server(exchange, SideName::New, 0)?])
    }

    /// The PVCs that the new release adds: its own, and those that Kubernetes creates for its pods.
    fn added_claims(&self, exchange: &Exchange, existing: &[Claim]) -> Vec<Claim> {
        let rendered = of_kind::<Claim>(self.release.as_deref().unwrap_or_default());
        let of_release = rendered.filter(|claim| named(existing, claim.name()).is_none());
        let servers = self.templates.servers(exchange, SideName::New).into_iter();
        let of_pods =
            servers.flat_map(|server| server.set.ordinals().flat_map(move |ordinal| missing_claims(server, ordinal, existing)));
        of_release.cloned().chain(of_pods).collect()
    }

    /// Checks the release and the namespace.
    async fn check(&self, driver: &Driver, dump_claim: Option<Claim>) -> Result<(), Failure> {
        let Driver { cluster, namespace, exchange, .. } = driver;
        let (claims, mut objects) = tokio::try_join!(cluster.claims(namespace), driver.template_objects(self.templates.clone()))?;
        let new_policy = self.new_policies.first().unwrap_or(&self.old_policy);
        exchange::refuse_migration(
            exchange,
            [&self.old_policy, new_policy],
            &self.templates.old,
            &claims,
            self.release.as_deref(),
        )?;
        let added = Vec::from_iter(self.added_claims(exchange, &claims).into_iter().chain(dump_claim));
        let originals = ClaimsIn { namespace, claims: &possible_claims(self.templates.old.iter().map(Deref::deref), &claims) };
        if let Some(why) = storage_classes(cluster).await.shared_folder(ClaimsIn { namespace, claims: &added }, originals) {
            return Err(format!("{why}. {REMEDY}").into());
        }
        objects.extend(added.into_iter().map(Object::from));
        let servers = hidden_pods(
            driver,
            self.primaries(exchange)?,
            [&self.old_policy, new_policy],
            std::slice::from_ref(&self.set.object),
        );
        Box::pin(driver.check_namespace(&self.templates, servers.map(|pod| pod.manifest).into(), objects)).await
    }

    /// Checks the real place with what the rehearsal has found, and has the webhook admit the new release for the time `within`.
    pub(crate) async fn begin(self, report: &Report, choices: VolumeChoices<'_>, within: Duration) -> Result<Driver, Failure> {
        let Set { cluster, namespace, .. } = &self.set;
        exchange::refuse_doubted(&self.set.ledger().await?.state, namespace, self.set.name())?;
        self.refuse_files_at_top(report).await?;
        let mut driver = Driver::new(cluster, namespace, self.old_side.clone()).await?;
        let of_old = driver.look_at_running_pods().await?;
        driver.exchange = Exchange {
            driver: driver.exchange.driver,
            accepted: report.omissions.iter().cloned().collect(),
            accepted_changes: report.accepted_changes.clone(),
            rehearsed: Some(report.rehearsed.clone()),
            ..self.with_new_side(&report.new_folders, choices)?
        };
        let found = driver.look_at_running_pods().await?;
        exchange::refuse_foreign_files(&of_old, &found)?;
        exchange::note_files_in_place(&mut driver.exchange, &found);
        let dump_claim = self.check_volumes(&mut driver, report, &found).await?;
        let begun = async {
            self.create_claims(&mut driver, dump_claim).await?;
            for object in driver.template_objects(self.templates.clone()).await? {
                cluster.create(namespace, &object).await?;
            }
            let [old, new] = [SideName::Old, SideName::New].map(|side| self.templates.servers(&driver.exchange, side));
            exchange::volume_plan(&driver.exchange, &old, &new, &found).iter().for_each(|line| say!("{line}"));
            Driver::take_over(cluster, namespace, Exchange { until: deadline(within), ..driver.exchange.clone() }).await
        };
        let begun = Box::pin(begun).await;
        if begun.is_err() {
            drop(driver.remove_templates().await);
        }
        begun
    }

    /// Fails if the new server cannot live with the old files in its data directory.
    async fn refuse_files_at_top(&self, report: &Report) -> Result<(), Failure> {
        let Some(new) = self.templates.new.first().filter(|_| report.room.is_data_directory) else { return Ok(()) };
        let live = stored::objects(&self.set.cluster, &self.set.namespace).await?;
        let around = Vec::from_iter(self.release.iter().flatten().chain(&live));
        let remedy = "Give the new server a folder within the volume, with PGDATA or --datadir";
        Ok(exchange::refuse_files_at_top(new, &around).map_err(|why| format!("{why}. {remedy}"))?)
    }

    /// Checks the room, the owners and the modes, and then the namespace. Returns a PVC for the dump, if that needs one of its own.
    async fn check_volumes(&self, driver: &mut Driver, report: &Report, found: &[VolumeFiles]) -> Result<Option<Claim>, Failure> {
        let Set { cluster, namespace, .. } = &self.set;
        let mut claims = cluster.claims(namespace).await?;
        exchange::note_existing_claims(&mut driver.exchange, &claims);
        claims.extend(self.added_claims(&driver.exchange, &claims));
        let [_, new] = self.primaries(&driver.exchange)?;
        let spill = exchange::plan_room(&driver.exchange, new, report.room, found, &claims, namespace)?;
        self.check(driver, None).await?;
        if let Some(spill) = &spill {
            driver.exchange.dump_claim = Some(spill.claim.name().to_owned());
            let instead = |error| format!("{}. A temporary PVC for the dump would also do, but {error}", spill.lack);
            self.check(driver, Some(spill.claim.clone())).await.map_err(instead)?;
        }
        if let Some(fresh) = &report.new_volume {
            exchange::refuse_closed_volumes(&driver.exchange, self.primaries(&driver.exchange)?, found, fresh)?;
        }
        Ok(spill.map(|spill| spill.claim))
    }

    /// Creates the PVCs that the hidden servers need, and checks that they are empty, and that a node can mount them beside the old ones.
    async fn create_claims(&self, driver: &mut Driver, dump_claim: Option<Claim>) -> Result<(), Failure> {
        let Set { cluster, namespace, .. } = &self.set;
        let exchange = driver.exchange.clone();
        let servers @ [_, new] = self.primaries(&exchange)?;
        let mut existing = cluster.claims(namespace).await?;
        // What an earlier attempt has not seen empty is still new.
        existing.retain(|claim| !claim.is_unchecked());
        let wanted = Vec::from_iter(missing_claims(new, new.set.first_ordinal(), &existing).into_iter().chain(dump_claim));
        let mounts = servers.into_iter().flat_map(|server| exchange::first_data_mounts(&exchange, server));
        let mut mounted: Vec<String> = mounts.map(|mount| mount.claim).chain(exchange.dump_claim.clone()).collect();
        mounted.dedup();
        let server = cluster.read::<Pod>(namespace, &exchange::first_pod(&exchange.old)).await?.unwrap_or_default();
        let look = FirstLook::with_one_pod(wanted.clone(), LookingPod::beside(&server, new.set.pod_spec(), &existing));
        let claims = NewClaims { cluster, namespace, name: &format!("{}-migration", self.set.name()), remedy: REMEDY };
        driver.exchange.created_claims.extend(wanted.iter().map(|claim| claim.name().to_owned()));
        let create = async {
            claims.create_unchecked(&wanted).await?;
            driver.check_nodes(&self.templates, &mounted, &self.added_claims(&exchange, &existing)).await?;
            for claim in claims.create(&look).await? {
                claims.release(&claim, json!({})).await?;
            }
            Ok(())
        };
        let created: Result<(), Failure> = Box::pin(create).await;
        if created.is_err() {
            claims.abandon(&LookingPod::like(server.spec()), |name| named(&wanted, name).is_some()).await;
        }
        created
    }
}

async fn require_at_rest(plan: &Plan, members: &[Member]) -> Result<(), Failure> {
    for Member { set, policy } in members {
        exchange::refuse_doubted(&set.ledger().await?.state, &set.namespace, set.name())?;
        if let Some(why) = set.view().await?.unsettled(policy) {
            return Err(format!("StatefulSet {} is not at rest: {why}", set.name()).into());
        }
    }
    let primary = plan.old.require_primary().await?;
    let first = plan.old.set.pod_names().next().unwrap_or_default();
    if primary != first {
        return Err(format!(
            "{primary} is the primary, and a migration reads the volume of {first}. Switch over to that pod first"
        )
        .into());
    }
    Ok(())
}

/// The StatefulSets of the new side. That of the primary comes first.
fn new_sets(plan: &Plan, change: &Change<'_>, members: &[Member], old: &[StatefulSet]) -> Result<Vec<StatefulSet>, Failure> {
    if let Change::Image(image) = change {
        return Ok(old
            .iter()
            .zip(members)
            .map(|(set, member)| migration::with_image(set, container(set, &member.policy), image))
            .collect());
    }
    let release = Vec::from_iter(&plan.release);
    let find = |name: &str| named(of_kind::<StatefulSet>(&plan.release), name);
    let primary = find(&plan.set).ok_or("the release lacks the new StatefulSet")?;
    let replicas = guardian_recognition::group(primary, &release).into_iter().filter(|name| *name != plan.set).filter_map(find);
    Ok([primary].into_iter().chain(replicas).cloned().collect())
}

/// The policy that will guard a new StatefulSet.
fn policy_of<'p>(set: &StatefulSet, policies: &'p [Policy], namespace: &str) -> Result<&'p Policy, Failure> {
    let (policy, _) = Policy::choose_for(policies, set).ok_or_else(|| {
        format!(
            "no policy would guard the new StatefulSet {}. Run `guardian new -f RELEASE | kubectl apply -n {namespace} -f -`, or add that policy to the release",
            set.name()
        )
    })?;
    Ok(policy)
}
