//! The way out, for `unguard` and `disable --eject`. Both refuse in the same cases, and exclude other operations while they work.
//!
//! `unguard` gives one database back: it ends what needs a running guardian, removes the guardian's part, and restarts the pods that have it.
//!
//! Each step follows from what the cluster has, so the command can be interrupted and repeated. None needs the controller or the policy.

mod member;
mod remains;
mod restart;
pub(crate) mod template;

use guardian_objects::{Object, Service, StatefulSet, names};
use guardian_restart::leaving;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::ResourceExt as _;
use kube::api::{DeleteParams, ListParams};
pub(crate) use member::Member;
use member::{Restarter, Writes};

use super::disable::reserves::policy_or_basic;
use super::disable::unpin::{self, Consent};
use super::new::stored;
use super::{check, disable};
use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::failure::Failure;
use crate::plumbing::leaving::Accepted;
use crate::plumbing::set::Set;
use crate::plumbing::{emptied, leaving as claim, removal, trial};

/// What it takes to give StatefulSets back.
pub(crate) struct Plan {
    cluster: Cluster,
    namespace: String,
    /// The StatefulSets, in the order of their restart.
    pub(crate) members: Vec<Member>,
    /// The Services that lead to their pods.
    services: Vec<Service>,
}

impl Plan {
    /// Plans for the database to which this StatefulSet belongs. It changes nothing.
    pub(crate) async fn of_database(named: &Set) -> Result<Self, Failure> {
        let Set { cluster, namespace, .. } = named;
        let objects = stored::objects(cluster, namespace).await?;
        let mut sets = Vec::new();
        for name in stored::database_of(&named.object, &Vec::from_iter(&objects)) {
            sets.push(cluster.set(namespace, name).await?);
        }
        Self::new(cluster, namespace, sets, &objects, Restarter::Command).await
    }

    /// Plans for all templates of a namespace that have the guardian's part. It changes nothing.
    pub(crate) async fn of_namespace(cluster: &Cluster, namespace: &str) -> Result<Self, Failure> {
        let sets = disable::guarded_sets(cluster, namespace).await?;
        let objects = if sets.is_empty() { Vec::new() } else { stored::objects(cluster, namespace).await? };
        Self::new(cluster, namespace, sets, &objects, Restarter::Kubernetes).await
    }

    async fn new(
        cluster: &Cluster,
        namespace: &str,
        sets: Vec<StatefulSet>,
        objects: &[Object],
        restarter: Restarter,
    ) -> Result<Self, Failure> {
        // The guardian may be uninstalled by now, and its approvals with it.
        let approved = check::approved_policies(cluster, namespace).await.unwrap_or_default();
        let mut members = Vec::new();
        for object in sets {
            let policy = policy_or_basic(&object, &approved, objects);
            let set = Set { cluster: cluster.clone(), namespace: namespace.to_owned(), object, is_dry_run: false };
            members.push(Member::examine(set, policy, objects, restarter).await?);
        }
        members.sort_by_key(|member| {
            (member.policy.as_ref().and_then(|policy| Some(policy.group.as_ref()?.order)), !member.primaries.is_empty())
        });
        let all = cluster.services(namespace).await?;
        let leads_here = |service: &&Service| {
            members.iter().any(|member| leaving::services_of(&member.set.object, std::slice::from_ref(*service)).next().is_some())
        };
        let services = all.iter().filter(leads_here).cloned().collect();
        Ok(Self { cluster: cluster.clone(), namespace: namespace.to_owned(), members, services })
    }

    /// Fails if the database would be worse off afterwards in a way that the user has not accepted.
    pub(crate) async fn require_safe(&self, accepted: Accepted, is_dry_run: bool) -> Result<(), Failure> {
        for member in &self.members {
            claim::look_ahead(&member.set, accepted).await?;
            if !accepted.outage {
                member.require_no_crash_loop().await?;
            }
            if let Some(obstacle) = &member.obstacle {
                return Err(format!("{obstacle}. Nothing was changed").into());
            }
        }
        emptied::refuse(self.members.iter().map(|member| &member.outlook), accepted)?;
        if accepted.outage {
            return Ok(());
        }
        let dependences: Vec<_> = self.members.iter().flat_map(|member| member.dependences(&self.services)).collect();
        if !dependences.is_empty() {
            return Err(leaving::refusal(&dependences).into());
        }
        for reserve in self.members.iter().filter_map(Member::reserve) {
            reserve.require_room(is_dry_run).await?;
        }
        Ok(())
    }

    /// Proves that the pods would get their images again, and then does the work while no other operation can begin.
    pub(crate) async fn with_claim<T>(
        &self,
        accepted: Accepted,
        work: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        if !accepted.outage {
            for member in &self.members {
                trial::require_images(&member.set, &member.left, &mut |progress| say!("{progress}")).await?;
            }
        }
        let sets = Vec::from_iter(self.members.iter().map(|member| member.set.clone()));
        claim::around(&sets, accepted, Box::pin(work)).await
    }

    /// Does what is left to do for one database, and returns what remains of the guardian, in sentences.
    pub(crate) async fn unguard(&self, accepted: Accepted, mut report: impl FnMut(&str)) -> Result<Vec<String>, Failure> {
        let Self { cluster, namespace, .. } = self;
        let mut remains = Vec::new();
        let consent = if accepted.outage { Consent::Given } else { Consent::Needs("--accept-outage") };
        // Without the controller, a moved Service leads to a replica from here until it has its selector back.
        unpin::hand_back(cluster, namespace, &self.services, false, consent).await?;
        for member in &self.members {
            restart::exclude(&member.set).await?;
            report(&format!("StatefulSet {} is excluded from all policies", member.set.name()));
        }
        // A new pod lacks the labels by which the guardian has had these Services select.
        let mut services = cluster.services(namespace).await?;
        services.retain(|service| self.services.iter().any(|own| own.uid() == service.uid()));
        disable::restore_selectors(cluster, namespace, &services, false).await?;
        for member in &self.members {
            remains.extend(remains::after_ending_backups(member).await);
        }
        for member in &self.members {
            if let Some(reserve) = member.reserve() {
                reserve.try_to_remove().await;
            }
            removal::keep_roles(&member.set, &services, accepted.outage).await?;
            removal::release_pods(&member.set).await?;
            restart::pods(member, accepted.outage, &mut report).await?;
            delete_budgets(&member.set).await?;
        }
        for member in &self.members {
            remains.extend(remains::after_removing_reserve(member).await);
            remains.extend(remains::objects(member).await);
        }
        self.check_writes(report).await.map_err(|why| format!("the guardian's part is removed, but {why}"))?;
        Ok(remains)
    }

    /// The pods that have to become primaries again, because a Service will select them.
    pub(crate) async fn switchovers(&self) -> Result<Vec<String>, Failure> {
        unpin::pods_without_their_role(&self.cluster, &self.namespace, &self.services).await
    }

    /// An error is a clause.
    async fn check_writes(&self, mut report: impl FnMut(&str)) -> Result<(), String> {
        let mut without_primary = 0;
        for member in &self.members {
            match member.check_writes().await? {
                Writes::Accepted(pod) => report(&format!("{pod} accepts writes")),
                Writes::Unchecked(why) => report(&format!("the writes of {} are not checked: {why}", member.set.name())),
                Writes::NoPrimary => without_primary += 1,
            }
        }
        if without_primary == self.members.len() { Err("no pod of the database is a primary".to_owned()) } else { Ok(()) }
    }
}

/// The controller does the same, unless it is down.
async fn delete_budgets(set: &Set) -> Result<(), Failure> {
    let ours = ListParams::default().labels(names::BUDGET);
    let budgets: Vec<PodDisruptionBudget> = set.cluster.list("PodDisruptionBudgets", &set.namespace, &ours).await?;
    let api = set.cluster.api::<PodDisruptionBudget>(&set.namespace);
    for budget in budgets.iter().filter(|budget| budget.owner_references().iter().any(|owner| owner.uid == set.uid())) {
        let name = budget.name_any();
        match call(format!("delete the PodDisruptionBudget {name}"), api.delete(&name, &DeleteParams::default())).await {
            Err(error) if error.code() != Some(404) => return Err(error),
            _ => {}
        }
    }
    Ok(())
}
