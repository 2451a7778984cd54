//! The changes that the controller makes to pods and related objects. A refused change does not fail the reconciliation: it is reported as a hold and
//! tried again.
//!
//! | module | what |
//! |---|---|
//! | `pods` | labels a pod, evicts, deletes or resizes it |
//! | `set` | annotates a StatefulSet, scales it in, and marks and expands its PVCs |
//! | `budget`, `service` | the PodDisruptionBudget of a StatefulSet, and the selectors of its Services |
//! | `grant` | the ConfigMap with the turn of a group |
//! | `lease` | the Leases of evictions and scale-ins that wait |
//! | `snapshot` | marks a snapshot that is ready to use, and deletes older ones |
//! | `refusal` | what a refused change means |
//! | `ask` | changes nothing by itself: the queries for the runner in a pod |

mod ask;
mod budget;
pub(super) mod grant;
mod lease;
mod pods;
mod refusal;
mod service;
mod set;
pub(super) mod snapshot;

use std::collections::BTreeMap;

pub(super) use ask::queries;
use guardian_cluster::mutex::Mutex;
pub(super) use guardian_cluster::run_hook::{order, surroundings};
use guardian_cluster::set_key::SetKey;
use guardian_cluster::{ApiError, errors};
use guardian_ledger::ReportedWait;
use guardian_lifecycle::{Decision, Observed, Step, Upkeep, setback};
use guardian_policy::reason;
use jiff::SignedDuration;
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::Pod;
use kube::{Api, Client};
use refusal::{DENIED_PAUSE, held, pause};

/// The changes that were refused.
#[derive(Default)]
pub(super) struct Refused {
    /// Holds to report.
    pub(super) holds: Vec<ReportedWait>,
    /// When to try again.
    pub(super) again: Option<SignedDuration>,
}

impl Refused {
    fn ask_again(&mut self, pause: SignedDuration) {
        self.again = self.again.into_iter().chain([pause]).min();
    }

    /// Adds a hold for a failed change, and a time to try again.
    fn take(&mut self, scenario: &'static str, asked: Result<(), ApiError>) {
        if let Err(error) = asked {
            self.ask_again(pause(&error));
            self.holds.extend(held(scenario, &error));
        }
    }
}

/// Makes the changes.
pub(super) struct Actions {
    pub(super) client: Client,
    /// Those of evictions and scale-ins that wait, in the guardian's own namespace.
    leases: Api<Lease>,
    /// Refused actions by StatefulSet and episode, from the last attempt of each.
    refused: Mutex<BTreeMap<SetKey, BTreeMap<String, Refusal>>>,
}

/// The API server's refusal.
enum Refusal {
    /// Trying again is useless; the core ends the episode.
    ForGood(String),
    /// The next attempt may succeed.
    ForNow(ReportedWait),
}

impl Actions {
    pub(super) fn new(client: Client, installation: &str) -> Self {
        Self { leases: Api::namespaced(client.clone(), installation), client, refused: Mutex::default() }
    }

    /// The final refusals for a StatefulSet, by episode.
    pub(super) fn refused(&self, set: &SetKey) -> BTreeMap<String, String> {
        let all = self.refused.lock();
        let for_good = |(episode, refusal): (&String, &Refusal)| match refusal {
            Refusal::ForGood(why) => Some((episode.clone(), why.clone())),
            Refusal::ForNow(_) => None,
        };
        all.get(set).into_iter().flatten().filter_map(for_good).collect()
    }

    /// The temporary refusals for a StatefulSet, until the next attempt.
    pub(super) fn holds(&self, set: &SetKey) -> Vec<ReportedWait> {
        let all = self.refused.lock();
        let for_now = |refusal: &Refusal| match refusal {
            Refusal::ForNow(held) => Some(held.clone()),
            Refusal::ForGood(_) => None,
        };
        all.get(set).into_iter().flat_map(BTreeMap::values).filter_map(for_now).collect()
    }

    /// Forgets refusals whose episode is no longer in the ledger.
    pub(super) fn keep_only(&self, set: &SetKey, is_open: impl Fn(&str) -> bool) {
        let mut refused = self.refused.lock();
        if let Some(of_set) = refused.get_mut(set) {
            of_set.retain(|episode, _| is_open(episode));
            if of_set.is_empty() {
                refused.remove(set);
            }
        }
    }

    /// Applies the levels of a decision: marks, labels, budgets, selectors and Leases.
    pub(super) async fn keep(&self, observed: &Observed, upkeep: &Upkeep) -> Refused {
        let (mut refused, pods) = (Refused::default(), self.pods(observed));
        for volume in &upkeep.marks {
            refused.holds.extend(set::mark(&self.client, observed, volume).await.err().and_then(|error| held("mark", &error)));
        }
        refused.again = (!refused.holds.is_empty()).then_some(DENIED_PAUSE);
        for change in &upkeep.switches {
            let changed = service::switch(&self.client, observed, change).await;
            // Without the beginning, the labels alone move the Service.
            if change.to.is_none() {
                refused.take("role", changed);
            }
        }
        let mut not_given_up: Vec<&String> = Vec::new();
        for change in &upkeep.roles {
            if change.role.as_ref().is_some_and(|role| not_given_up.contains(&role)) {
                continue;
            }
            let Err(error) = pods::label_role(&pods, change).await else { continue };
            not_given_up.extend(observed.pods.values().find(|pod| pod.uid == change.pod_uid).and_then(|pod| pod.role.as_ref()));
            tracing::warn!(
                namespace = observed.namespace,
                pod = change.pod,
                error = errors::chain(&error),
                "the pod's role label could not be updated"
            );
            refused.ask_again(pause(&error));
            refused.holds.extend(held("role", &error).filter(|_| error.is_denied()));
        }
        if let Some(change) = &upkeep.budget {
            refused.take("disruptionBudget", budget::keep(&self.client, observed, change).await);
        }
        if let Some(change) = &upkeep.grant {
            refused.take("update", grant::change(&self.client, observed, change).await);
        }
        for change in &upkeep.serving {
            refused.take("shed", pods::label_serving(&pods, change).await);
        }
        for change in &upkeep.pins {
            refused.take("role", service::repin(&self.client, observed, change).await);
        }
        for change in &upkeep.selectors {
            match service::select_serving(&self.client, observed, change).await {
                Ok(None) => {}
                Ok(Some(why)) => {
                    refused.holds.push(ReportedWait { scenario: "shed", reason: reason::WaitReason::NotSelected, why });
                    refused.ask_again(DENIED_PAUSE);
                }
                Err(error) => refused.take("shed", Err(error)),
            }
        }
        for (disk, bytes) in &upkeep.expansions {
            if let Err(error) = set::expand(&self.client, observed, disk, *bytes).await {
                refused.ask_again(pause(&error));
                refused.holds.extend(refusal::of_expansion(&disk.claim, &error));
            }
        }
        let hand_overs = upkeep.hand_overs.iter().map(|over| (&over.lease, &over.uid, &over.version));
        let scale_in = upkeep.scale_in.iter().map(|over| (&over.lease, &over.uid, &over.version));
        for (lease, uid, version) in hand_overs.chain(scale_in) {
            // Nothing depends on it: evictions check the pod's role first, and the webhook deletes old Leases.
            if let Err(error) = lease::end(&self.leases, lease, (uid, version)).await {
                tracing::warn!(
                    lease,
                    error = errors::chain(&error),
                    "the Lease of a finished hand-over could not be deleted yet"
                );
            }
        }
        refused
    }

    /// Has the StatefulSet say how its update stands.
    pub(super) async fn announce(
        &self,
        observed: &Observed,
        says: &BTreeMap<&'static str, Option<String>>,
        refused: &mut Refused,
    ) {
        refused.take("update", set::announce(&self.client, observed, says).await);
    }

    /// Carries out a decision that is in the ledger: evicts pods to recreate them, deletes fenced pods, and resizes containers.
    pub(super) async fn carry_out(&self, set: &SetKey, observed: &Observed, decision: &Decision) {
        let pods = self.pods(observed);
        for step in &decision.steps {
            self.tell_setback(observed, step).await;
            let (episode_id, refusal) = match step {
                Step::Recreate { episode_id, pod, pod_uid, pod_version, repairs, .. } => {
                    let evicted = pods::evict(&pods, pod, (pod_uid, pod_version), *repairs).await;
                    (episode_id, for_now("recreate", evicted))
                }
                Step::Release { episode_id, pod, pod_uid, .. } => {
                    (episode_id, for_now("fence", pods::release(&pods, pod, pod_uid).await))
                }
                // The next pass asks again, and the core gives up in the end.
                Step::Stop { pod, pod_uid, pod_version, .. } => {
                    if let Err(error) = pods::stop(&pods, pod, (pod_uid, pod_version)).await {
                        tracing::warn!(namespace = set.namespace, pod, error = errors::chain(&error), "the pod was not stopped");
                    }
                    continue;
                }
                Step::Resize { episode_id, pod, pod_uid, resize, .. } => {
                    let asked = pods::resize(&pods, pod, pod_uid, resize).await;
                    let for_good = asked.as_ref().err().and_then(|error| refusal::for_good(error, pod)).map(Refusal::ForGood);
                    (episode_id, for_good.or_else(|| for_now("resize", asked)))
                }
                Step::Lower { episode_id, from, to, .. } => {
                    let lowered = set::lower(&self.client, &self.leases, observed, (*from, *to)).await;
                    (episode_id, for_now("scaleIn", lowered))
                }
                // The ledger is all that they change. A hook is run by `runs`.
                Step::Run { .. } | Step::Attach { .. } | Step::Retry { .. } => continue,
                Step::Open { .. } | Step::Proceed { .. } | Step::Close { .. } | Step::Note { .. } => continue,
            };
            let mut all = self.refused.lock();
            let of_set = all.entry(set.clone()).or_default();
            match refusal {
                Some(refusal) => drop(of_set.insert(episode_id.clone(), refusal)),
                None => drop(of_set.remove(episode_id)),
            }
        }
    }

    fn pods(&self, observed: &Observed) -> Api<Pod> {
        Api::namespaced(self.client.clone(), &observed.namespace)
    }

    /// Tells the client that waits for an eviction why it still does. Nothing depends on it.
    async fn tell_setback(&self, observed: &Observed, step: &Step) {
        let Some((pod_uid, setback)) = setback(step) else { return };
        let Some(hand_over) = observed.hand_overs.iter().find(|hand_over| hand_over.pod_uid == pod_uid) else { return };
        if let Err(error) = lease::tell_setback(&self.leases, hand_over, setback).await {
            tracing::warn!(
                lease = hand_over.lease,
                error = errors::chain(&error),
                "the Lease does not say why the role has not moved"
            );
        }
    }
}

fn for_now(scenario: &'static str, asked: Result<(), ApiError>) -> Option<Refusal> {
    asked.err().and_then(|error| held(scenario, &error)).map(Refusal::ForNow)
}
