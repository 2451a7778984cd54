//! Posts the problems of `guardian status` to a receiver, and calls a heartbeat address, while this controller leads.
//!
//! It shares nothing with the controller but the client, so a slow receiver delays no hook.
//!
//! | module | what |
//! |---|---|
//! | `receiver` | the addresses in the mounted Secret, and the requests to them |
//! | `store` | the Lease with the outbox, through which a command also asks for a test message |

mod receiver;
mod store;

use std::path::PathBuf;
use std::time::Duration;

use guardian_core::names::LEASE;
use guardian_core::notification::{Message, Problem};
use jiff::SignedDuration;
use k8s_openapi::api::coordination::v1::Lease;
use receiver::{HEARTBEAT_URL, Receiver, URL};
use store::Store;
pub(crate) use store::request_test;
use tokio::time::{Instant, sleep};

use crate::known::SetSummary;
use crate::ops::status;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;

/// How often a controller looks whether it leads, and whether a test is requested.
const LOOK_EVERY: Duration = Duration::from_secs(5);
/// The pause between two readings of the problems. It is longer if a reading takes more than one part in [`REST_FACTOR`] of that.
const READ_EVERY: Duration = Duration::from_secs(30);
const REST_FACTOR: u32 = 10;
const LONGEST_PAUSE: Duration = Duration::from_mins(5);
const HEARTBEAT_EVERY: Duration = Duration::from_secs(60);
/// A controller that has not renewed its Lease for this long has stopped leading.
const RENEWED_WITHIN: SignedDuration = SignedDuration::from_secs(10);

struct Notifier {
    cluster: Cluster,
    /// The name of this process in the Lease.
    identity: String,
    receiver: Receiver,
}

/// Runs for ever. `secret` is the folder in which the Secret is mounted.
pub(crate) async fn run(cluster: Cluster, identity: String, secret: PathBuf) {
    let notifier = Notifier { cluster, identity, receiver: Receiver { secret } };
    tokio::join!(notifier.post_problems(), notifier.beat());
}

impl Notifier {
    async fn until_leading(&self) {
        loop {
            let lease = self.cluster.find::<Lease>(&self.cluster.installation, LEASE).await;
            let spec = lease.ok().flatten().and_then(|lease| lease.spec).unwrap_or_default();
            let is_renewed = spec.renew_time.is_some_and(|time| now().duration_since(time.0) < RENEWED_WITHIN);
            if is_renewed && spec.holder_identity.as_ref() == Some(&self.identity) {
                return;
            }
            sleep(LOOK_EVERY).await;
        }
    }

    async fn beat(&self) {
        loop {
            self.until_leading().await;
            if self.receiver.has(HEARTBEAT_URL)
                && let Err(why) = self.receiver.beat().await
            {
                tracing::warn!(why, "the heartbeat was not delivered");
            }
            sleep(HEARTBEAT_EVERY).await;
        }
    }

    async fn post_problems(&self) {
        let mut next_reading = Instant::now();
        loop {
            self.until_leading().await;
            if let Err(error) = self.round(&mut next_reading).await {
                tracing::warn!(why = error.to_string(), "notifications are delayed");
            }
            sleep(LOOK_EVERY).await;
        }
    }

    async fn round(&self, next_reading: &mut Instant) -> Result<(), Failure> {
        let store = Store::open(&self.cluster).await?;
        if let Some(request) = store.test_request() {
            store.answer_test(request, self.test().await).await?;
        }
        let began = Instant::now();
        if began < *next_reading || self.has_only_heartbeat() {
            return Ok(());
        }
        let read = self.problems().await;
        *next_reading = Instant::now() + (began.elapsed() * REST_FACTOR).clamp(READ_EVERY, LONGEST_PAUSE);
        let (problems, unread) = read?;
        let mut outbox = store.outbox();
        let mut posted = Ok(());
        if let Some(message) = outbox.update(&problems, &unread, now()) {
            posted = self.receiver.post(&message).await.inspect(|()| outbox.posted(&message));
        }
        store.save(&outbox).await?;
        Ok(posted?)
    }

    fn has_only_heartbeat(&self) -> bool {
        self.receiver.has(HEARTBEAT_URL) && !self.receiver.has(URL)
    }

    async fn test(&self) -> Result<(), String> {
        if !self.has_only_heartbeat() {
            self.receiver.post(&Message::test()).await?;
        }
        if self.receiver.has(HEARTBEAT_URL) { self.receiver.beat().await } else { Ok(()) }
    }

    /// The problems of all enabled namespaces, and the beginnings of the IDs of those whose state is unknown.
    async fn problems(&self) -> Result<(Vec<Problem>, Vec<String>), Failure> {
        let approvals = self.cluster.known_approvals().await?;
        let mut problems = Vec::new();
        let mut unread = Vec::new();
        for namespace in self.cluster.enabled().await? {
            match status::of_namespace(&self.cluster, &namespace, None, (Some(&approvals), None)).await {
                Ok(status) => {
                    problems.extend(status.sets.iter().flat_map(|set| set.notifications(now())));
                    unread.extend(status.sets.iter().filter_map(SetSummary::hidden_problems));
                }
                Err(error) => {
                    tracing::warn!(namespace = namespace.name, why = error.to_string(), "its problems cannot be read");
                    unread.push(format!("{}/", namespace.name));
                }
            }
        }
        Ok((problems, unread))
    }
}
