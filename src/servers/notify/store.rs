//! The Lease whose annotations keep the outbox across a change of the leader. The controller may write nothing else in its own namespace.

use std::time::Duration;

use guardian_status::notification::{Health, Outbox};
use k8s_openapi::api::coordination::v1::Lease;
use kube::ResourceExt as _;
use kube::api::{ObjectMeta, PostParams};

use crate::plumbing::alarm::{self, HEALTH, LEASE as NAME};
use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::failure::Failure;
use crate::plumbing::wait::{Found, Wait};

const OUTBOX: &str = "stateful-guardian.io/outbox";
/// A random word, with which a command asks for a test message.
const TEST_REQUEST: &str = "stateful-guardian.io/test-request";
/// That word, followed by the error if there was one.
const TEST_RESULT: &str = "stateful-guardian.io/test-result";
/// The kubelet takes up to 90 s to bring a new Secret into a running pod.
const TEST: Wait = Wait::within(Duration::from_secs(150));
/// A command and the controller may write at the same moment.
const ATTEMPTS: u32 = 3;

/// The Lease as it was when it was opened.
pub(super) struct Store<'a> {
    cluster: &'a Cluster,
    lease: Lease,
}

impl<'a> Store<'a> {
    /// Reads the Lease, or creates it.
    pub(super) async fn open(cluster: &'a Cluster) -> Result<Self, Failure> {
        if let Some(lease) = cluster.find(&cluster.installation, NAME).await? {
            return Ok(Self { cluster, lease });
        }
        let new = Lease { metadata: ObjectMeta { name: Some(NAME.to_owned()), ..ObjectMeta::default() }, spec: None };
        let leases = cluster.api(&cluster.installation);
        Ok(Self { cluster, lease: call(format!("create the Lease {NAME}"), leases.create(&PostParams::default(), &new)).await? })
    }

    /// If the outbox cannot be read, the present problems are posted again.
    pub(super) fn outbox(&self) -> Outbox {
        self.lease.annotations().get(OUTBOX).and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
    }

    pub(super) fn health(&self) -> Option<Health> {
        alarm::health(&self.lease)
    }

    pub(super) async fn save(cluster: &Cluster, outbox: &Outbox, health: &Health) -> Result<(), Failure> {
        annotate(cluster, &[(OUTBOX, serde_json::to_string(outbox)?), (HEALTH, serde_json::to_string(health)?)]).await
    }

    /// The request for a test that has no result yet.
    pub(super) fn test_request(&self) -> Option<&str> {
        let request = self.lease.annotations().get(TEST_REQUEST)?;
        self.test_result(request).is_none().then_some(request)
    }

    pub(super) async fn answer_test(&self, request: &str, result: Result<(), String>) -> Result<(), Failure> {
        annotate(self.cluster, &[(TEST_RESULT, format!("{request} {}", result.err().unwrap_or_default()))]).await
    }

    fn test_result(&self, request: &str) -> Option<&str> {
        self.lease.annotations().get(TEST_RESULT)?.strip_prefix(request)?.strip_prefix(' ')
    }
}

async fn annotate(cluster: &Cluster, annotations: &[(&str, String)]) -> Result<(), Failure> {
    let leases = cluster.api::<Lease>(&cluster.installation);
    let mut attempt = 1;
    loop {
        let mut lease = Store::open(cluster).await?.lease;
        lease.annotations_mut().extend(annotations.iter().map(|(key, value)| ((*key).to_owned(), value.clone())));
        match call(format!("write the Lease {NAME}"), leases.replace(NAME, &PostParams::default(), &lease)).await {
            Err(error) if error.code() == Some(409) && attempt < ATTEMPTS => attempt += 1,
            written => return written.map(drop),
        }
    }
}

/// Has the leading controller send a test message and a heartbeat, and waits for the result.
pub(crate) async fn request_test(cluster: &Cluster) -> Result<(), Failure> {
    let request = format!("{:016x}", fastrand::u64(..));
    annotate(cluster, &[(TEST_REQUEST, request.clone())]).await?;
    let look = async || {
        let store = Store::open(cluster).await?;
        Ok(store.test_result(&request).map_or(Found::Pending(String::new()), |error| Found::Done(error.to_owned())))
    };
    let silent = "no controller has answered. Create the Secret `notify` with the key `url` in the guardian's namespace, and see with \
                  `guardian check` whether a controller leads";
    let error = TEST.poll(|_| (), look).await?.or_fail(|_| silent.to_owned())?;
    if error.is_empty() { Ok(()) } else { Err(error.into()) }
}
