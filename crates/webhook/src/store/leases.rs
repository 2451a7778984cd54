//! What waits for the controller: Leases for each pod whose eviction waits until its role has moved or other members are back, and one for each
//! StatefulSet that is scaled in once members have left, in the guardian's namespace.
//!
//! The Lease is not deleted together with the pod's wait, because a drain that something else blocks tries again and must not wait from
//! the start. Instead, every replica regularly deletes Leases that are older than [`KEPT`]. If 3,000 pods with a role are drained at once, there
//! are 3,000 Leases of 1 KiB.

use std::time::Duration;

use guardian_admission::{ScaleIn, Setback, Wait};
use guardian_cluster::lease::{self, began, number};
use guardian_cluster::{errors, if_unchanged};
use guardian_objects::names::{self, LEASE};
use guardian_policy::HAND_OVER;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{MicroTime, ObjectMeta};
use kube::api::{ListParams, PostParams};
use kube::{Api, ResourceExt as _};
use tokio::time::{Instant, timeout_at};

use super::Store;

/// How long a Lease is kept after the wait that it is for. The pod can be evicted during that time. After it, an eviction waits anew, because the role may
/// have come back in the meantime.
const KEPT: SignedDuration = SignedDuration::from_secs(500);
/// The same for a scale-in. The controller deletes its Lease when it is over, unless the StatefulSet is gone. One that has stopped waits for a person.
const SCALE_IN_KEPT: SignedDuration = SignedDuration::from_hours(30 * 24);
/// Time between two calls for one update of a StatefulSet, which the API server makes if another webhook changes it (`reinvocationPolicy`): at most the
/// timeout of a webhook.
const CALLED_AGAIN_WITHIN: SignedDuration = SignedDuration::from_secs(2);
/// Interval between sweeps.
const SWEEP: Duration = Duration::from_secs(60);
/// Leases that are read at a time.
const PAGE: u32 = 500;
/// Longest time for a sweep. Nothing waits for it.
const SWEEP_DEADLINE: Duration = Duration::from_secs(30);

impl Store {
    fn leases(&self) -> Api<Lease> {
        Api::namespaced(self.client.clone(), &self.installation)
    }

    /// When the wait started for which this Lease is, and the latest failure of a hand-over; `None` if there is none.
    pub(super) async fn wait(&self, lease: &str) -> kube::Result<Option<(Timestamp, Option<Setback>)>> {
        let lease = self.leases().get_opt(lease).await?;
        let setback = |lease: &Lease| Setback::parse(lease.annotations().get(names::SWITCHOVER)?);
        Ok(lease.map(|lease| (began(&lease), setback(&lease))))
    }

    /// When the controller last renewed its Lease.
    pub(super) async fn controller(&self) -> kube::Result<Option<Timestamp>> {
        let lease = self.leases().get_opt(LEASE).await?;
        Ok(lease.and_then(|lease| lease.spec?.renew_time).map(|time| time.0))
    }

    /// Records the start of a wait. Returns whether this call did, rather than another one at the same time; `None` if it failed or was not done by
    /// `deadline`.
    pub async fn begin(&self, wait: &Wait, now: Timestamp, deadline: Instant) -> Option<bool> {
        let lease = new_lease(wait.lease.clone(), wait.holder.clone(), wait.most, now);
        match timeout_at(deadline, self.leases().create(&PostParams::default(), &lease)).await {
            Ok(Ok(_)) => return Some(true),
            // Another replica was faster, or the answer to an earlier call was lost: the wait has just started in any case.
            Ok(Err(kube::Error::Api(status))) if status.code == 409 => return Some(false),
            Ok(Err(error)) => tracing::warn!(holder = wait.holder, %error, "the Lease of an eviction cannot be made"),
            Err(_) => tracing::warn!(holder = wait.holder, "creating the Lease of an eviction took too long"),
        }
        None
    }

    /// Records the requested number of replicas, or that an earlier request was taken back. Returns whether this was done by `deadline`.
    pub async fn record_scale_in(&self, scale_in: &ScaleIn, now: Timestamp, deadline: Instant) -> bool {
        match timeout_at(deadline, self.scale_in(scale_in, now)).await {
            Ok(Ok(())) => return true,
            Ok(Err(error)) => tracing::warn!(set = scale_in.set, %error, "the Lease of a scale-in cannot be written"),
            Err(_) => tracing::warn!(set = scale_in.set, "writing the Lease of a scale-in took too long"),
        }
        false
    }

    /// The same request again changes nothing, because clients such as autoscalers repeat it, unless the StatefulSet has been scaled out since, which the
    /// webhook has missed.
    async fn scale_in(&self, scale_in: &ScaleIn, now: Timestamp) -> kube::Result<()> {
        let name = format!("{}{}", names::SCALE_IN_PREFIX, scale_in.set_uid);
        let before = self.leases().get_opt(&name).await?;
        let holder = scale_in.replicas.map(|replicas| format!("{}-{replicas}", scale_in.set));
        let from = |lease: &Lease| number(lease, names::REPLICAS);
        // The API server may have refused the earlier one, unless the StatefulSet has changed since. Then this one does not depend on it.
        let is_doubtful = |lease: &Lease| {
            let is_alike = |before| scale_in.may_be_refused && scale_in.generation == Some(before);
            number(lease, names::GENERATION)
                .is_some_and(|before| scale_in.generation.is_none_or(|now| now <= before) && !is_alike(before))
        };
        let is_same = |lease: &Lease| {
            let is_outdated = from(lease).is_some_and(|from| from < scale_in.from);
            !is_outdated && !is_doubtful(lease) && lease::holder(lease) == holder.as_deref()
        };
        // Then the present number is the one that the first call has restored.
        let is_called_again = |lease: &Lease| {
            let is_soon = now.duration_since(began(lease)) < CALLED_AGAIN_WITHIN;
            scale_in.may_repeat && scale_in.replicas.is_none() && from(lease) == Some(scale_in.from) && is_soon
        };
        if before.as_ref().is_some_and(|lease| is_same(lease) || is_called_again(lease)) {
            return Ok(());
        }
        if let Some(before) = &before {
            self.delete_lease(before).await?;
        }
        let Some(holder) = holder else { return Ok(()) };
        let mut lease = new_lease(name, holder, HAND_OVER, now);
        lease.annotations_mut().insert(names::REPLICAS.to_owned(), scale_in.from.to_string());
        let generation = scale_in.generation.filter(|_| scale_in.may_be_refused);
        let generation = generation.map(|generation| (names::GENERATION.to_owned(), generation.to_string()));
        lease.annotations_mut().extend(generation);
        match self.leases().create(&PostParams::default(), &lease).await {
            // Another replica has just recorded a request of the same moment.
            Err(kube::Error::Api(status)) if status.code == 409 => Ok(()),
            created => created.map(drop),
        }
    }

    /// Deletes the Leases of old waits regularly, for ever.
    pub async fn sweep(&self, clock: impl Fn() -> Timestamp) {
        let mut round = tokio::time::interval(SWEEP);
        round.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            round.tick().await;
            match tokio::time::timeout(SWEEP_DEADLINE, self.sweep_once(clock())).await {
                Ok(Ok(0)) => {}
                Ok(Ok(swept)) => tracing::info!(swept, "old Leases of hand-overs are gone"),
                Ok(Err(error)) => {
                    tracing::warn!(error = errors::chain(&error), "old Leases of hand-overs are left for the next sweep");
                }
                Err(_) => tracing::warn!(seconds = SWEEP_DEADLINE.as_secs(), "a sweep of old Leases took too long"),
            }
        }
    }

    /// Deletes old Leases, and returns their number.
    async fn sweep_once(&self, now: Timestamp) -> kube::Result<usize> {
        let mut wanted = ListParams::default().labels(&format!("{}=true", names::HAND_OVER)).limit(PAGE);
        let mut swept = 0;
        loop {
            let page = self.leases().list(&wanted).await?;
            for lease in page.items.iter().filter(|lease| now.duration_since(began(lease)) >= kept(lease)) {
                swept += usize::from(self.delete_lease(lease).await?);
            }
            match page.metadata.continue_.filter(|token| !token.is_empty()) {
                Some(token) => wanted = wanted.continue_token(&token),
                None => return Ok(swept),
            }
        }
    }

    /// Deletes a Lease unless it has changed; returns whether it did, and not another replica.
    async fn delete_lease(&self, lease: &Lease) -> kube::Result<bool> {
        match self.leases().delete(&lease.name_any(), &if_unchanged(lease.uid(), lease.resource_version())).await {
            Ok(_) => Ok(true),
            Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => Ok(false),
            Err(error) => Err(error),
        }
    }
}

fn kept(lease: &Lease) -> SignedDuration {
    if lease.name_any().starts_with(names::SCALE_IN_PREFIX) {
        return SCALE_IN_KEPT;
    }
    let most = lease.spec.as_ref().and_then(|spec| spec.lease_duration_seconds).unwrap_or_default();
    SignedDuration::from_secs(most.into()) + KEPT
}

fn new_lease(name: String, holder: String, most: SignedDuration, now: Timestamp) -> Lease {
    let metadata = ObjectMeta {
        name: Some(name),
        labels: Some([(names::HAND_OVER.to_owned(), "true".to_owned())].into()),
        ..ObjectMeta::default()
    };
    let spec = LeaseSpec {
        acquire_time: Some(MicroTime(now)),
        holder_identity: Some(holder),
        lease_duration_seconds: Some(i32::try_from(most.as_secs()).unwrap_or(i32::MAX)),
        ..LeaseSpec::default()
    };
    Lease { metadata, spec: Some(spec) }
}
