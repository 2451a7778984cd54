//! Leader election by a Lease in the guardian's own namespace.
//!
//! The holder renews the Lease. A candidate takes it over after it has seen no renewal for the whole duration of the Lease, measured by its
//! own monotonic clock, so differing clocks do not matter. A holder that cannot renew gives up before a candidate can take over. Two controllers
//! can still act for a short time, until the old one's last requests have been answered; the ledger's compare-and-swap and the runner's claim
//! make that safe.

use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use guardian_cluster::clock::Clock;
use guardian_cluster::{ApiError, call, errors};
use guardian_ledger::version;
use guardian_objects::names::LEASE;
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{MicroTime, ObjectMeta};
use kube::api::PostParams;
use kube::{Api, Client};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

/// A Lease that has not been renewed for this long can be taken over.
const DURATION: Duration = Duration::from_secs(12);
/// Interval of renewals: it leaves a slow API server 7 s for each.
const RENEW: Duration = Duration::from_secs(3);
/// A holder that could not renew for this long gives up, 2 s before a candidate can take over.
const GIVE_UP: Duration = Duration::from_secs(10);
/// Interval between attempts to acquire or renew it. If the leader is lost together with a primary, twice this can add to the failover.
const RETRY: Duration = Duration::from_secs(1);
/// Upper limit for the duration of another holder's Lease. A longer one is an error.
const MAX_DURATION: Duration = Duration::from_secs(60);

/// The Lease, held by this process.
pub(super) struct Leadership {
    candidate: Candidate,
    lease: Lease,
    renewed: Instant,
}

struct Candidate {
    api: Api<Lease>,
    identity: String,
    clock: Clock,
}

/// Waits until this process holds the Lease.
pub(super) async fn acquire(client: Client, namespace: &str, identity: &str, clock: Clock) -> Leadership {
    let api = Api::namespaced(client, namespace);
    let candidate = Candidate { api, identity: identity.to_owned(), clock };
    let mut seen = None;
    loop {
        let asked = Instant::now();
        match candidate.attempt(&mut seen).await {
            Ok(Some(lease)) => {
                tracing::info!(identity, "leading");
                return Leadership { candidate, lease, renewed: asked };
            }
            Ok(None) => {}
            Err(error) if error.is_conflict() => tracing::debug!("another candidate was first"),
            Err(error) => tracing::warn!(error = errors::chain(&error), "cannot acquire the Lease"),
        }
        sleep(RETRY).await;
    }
}

/// The version of the Lease that a candidate saw last, and since when it has not changed.
struct Seen {
    version: Option<String>,
    since: Instant,
}

impl Candidate {
    async fn attempt(&self, seen: &mut Option<Seen>) -> Result<Option<Lease>, ApiError> {
        let mut lease = match call("read the Lease", self.api.get(LEASE)).await {
            Ok(lease) => lease,
            Err(error) if error.code() == Some(404) => {
                let first = self.renewed(Lease { metadata: named(), spec: None });
                return call("create the Lease", self.api.create(&PostParams::default(), &first)).await.map(Some);
            }
            Err(error) => return Err(error),
        };
        if !self.may_take(&lease, seen) {
            return Ok(None);
        }
        // Commands read from this time that no controller has acted for a while, also if the same one leads again.
        lease.spec.get_or_insert_default().acquire_time = Some(MicroTime(self.clock.now()));
        call("acquire the Lease", self.api.replace(LEASE, &PostParams::default(), &self.renewed(lease))).await.map(Some)
    }

    fn may_take(&self, lease: &Lease, seen: &mut Option<Seen>) -> bool {
        let spec = lease.spec.as_ref();
        let holder = spec.and_then(|s| s.holder_identity.as_deref()).unwrap_or_default();
        if holder.is_empty() || holder == self.identity {
            return true;
        }
        let version = lease.metadata.resource_version.clone();
        let since = match seen {
            Some(seen) if seen.version == version => seen.since,
            _ => seen.insert(Seen { version, since: Instant::now() }).since,
        };
        let seconds = spec.and_then(|s| s.lease_duration_seconds).and_then(|s| u64::try_from(s).ok());
        since.elapsed() >= seconds.map_or(DURATION, Duration::from_secs).min(MAX_DURATION)
    }

    /// The Lease with this candidate as its holder. The resource version stays, so that only one of two candidates succeeds.
    fn renewed(&self, mut lease: Lease) -> Lease {
        let now = MicroTime(self.clock.now());
        let spec = lease.spec.get_or_insert_with(LeaseSpec::default);
        if spec.holder_identity.as_ref() != Some(&self.identity) {
            spec.holder_identity = Some(self.identity.clone());
            spec.lease_transitions = Some(spec.lease_transitions.map_or(0, |n| n.saturating_add(1)));
            spec.acquire_time = Some(now.clone());
        }
        spec.lease_duration_seconds = i32::try_from(DURATION.as_secs()).ok();
        spec.renew_time = Some(now);
        let announcement = version::announcement(&self.identity);
        lease.metadata.annotations.get_or_insert_default().insert(version::ANNOTATION.to_owned(), announcement);
        lease
    }
}

impl Leadership {
    /// Does the work while this process leads, and then releases the Lease. The renewals have a task of their own, so that the work cannot
    /// delay them.
    ///
    /// # Errors
    /// Why the Lease was lost. The work has been dropped by then.
    pub(super) async fn during<T>(mut self, work: impl Future<Output = T>) -> Result<T, String> {
        let (renewals, renewed) = watch::channel(self.renewed);
        let done = CancellationToken::new();
        let is_done = done.clone();
        let mut renewer = JoinSet::new();
        renewer.spawn(async move {
            let lost = is_done.run_until_cancelled(self.keep(renewals)).await;
            if lost.is_none() {
                self.release().await;
            }
            lost
        });
        let while_leading = async {
            let mut work = pin!(work);
            // After the process was frozen, the work must not take a step before the renewer has noticed that.
            std::future::poll_fn(|context| {
                let has_expired = renewed.borrow().elapsed() > GIVE_UP;
                if has_expired { Poll::Ready(None) } else { work.as_mut().poll(context).map(Some) }
            })
            .await
        };
        let expired = || format!("the Lease was not renewed for {} s", GIVE_UP.as_secs());
        let result = tokio::select! {
            biased;
            lost = renewer.join_next() => return Err(lost.and_then(|lost| lost.ok()?).unwrap_or_else(expired)),
            result = while_leading => result.ok_or_else(expired)?,
        };
        done.cancel();
        renewer.join_next().await;
        Ok(result)
    }

    /// Keeps renewing the Lease, and tells when it did so last. Returns when it is lost, with the reason.
    async fn keep(&mut self, renewals: watch::Sender<Instant>) -> String {
        loop {
            renewals.send_replace(self.renewed);
            sleep(RENEW.saturating_sub(self.renewed.elapsed())).await;
            while let Err(why) = self.renew().await {
                let left = GIVE_UP.saturating_sub(self.renewed.elapsed());
                match why {
                    NotRenewed::Taken(holder) => return format!("{holder} has acquired the Lease"),
                    NotRenewed::Failed(error) if left.is_zero() => {
                        return format!("the Lease could not be renewed for {} s: {}", GIVE_UP.as_secs(), errors::chain(&error));
                    }
                    NotRenewed::Failed(error) => {
                        tracing::warn!(error = errors::chain(&error), "cannot renew the Lease");
                        sleep(RETRY.min(left)).await;
                    }
                }
            }
        }
    }

    /// Releases the Lease, so that the next candidate does not have to wait.
    async fn release(mut self) {
        if let Some(spec) = self.lease.spec.as_mut() {
            spec.holder_identity = None;
        }
        let released = call("release the Lease", self.candidate.api.replace(LEASE, &PostParams::default(), &self.lease)).await;
        if let Err(error) = released {
            tracing::warn!(error = errors::chain(&error), "the next controller has to wait until the Lease expires");
        }
    }

    async fn renew(&mut self) -> Result<(), NotRenewed> {
        let asked = Instant::now();
        let left = GIVE_UP.saturating_sub(self.renewed.elapsed());
        let api = &self.candidate.api;
        let next = self.candidate.renewed(self.lease.clone());
        let answer = timeout(left, call("renew the Lease", api.replace(LEASE, &PostParams::default(), &next))).await;
        match answer.unwrap_or(Err(ApiError::Silent { what: "renew the Lease".into() })) {
            Ok(lease) => {
                self.lease = lease;
                self.renewed = asked;
                Ok(())
            }
            // The conflict may be with an earlier renewal of this process whose answer was lost. Then it still holds the Lease, in a newer version.
            Err(error) if error.code() == Some(409) => {
                let Ok(there) = timeout(left, call("read the Lease", api.get(LEASE))).await else {
                    return Err(NotRenewed::Failed(error));
                };
                let there = there.map_err(NotRenewed::Failed)?;
                let holder = there.spec.as_ref().and_then(|s| s.holder_identity.clone()).unwrap_or_default();
                if holder != self.candidate.identity {
                    return Err(NotRenewed::Taken(holder));
                }
                self.lease = there;
                Err(NotRenewed::Failed(error))
            }
            Err(error) => Err(NotRenewed::Failed(error)),
        }
    }
}

enum NotRenewed {
    Taken(String),
    Failed(ApiError),
}

fn named() -> ObjectMeta {
    ObjectMeta { name: Some(LEASE.to_owned()), ..ObjectMeta::default() }
}
