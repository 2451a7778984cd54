//! Follows whether this controller leads.

use std::time::Duration;

use guardian_objects::names::LEASE;
use jiff::SignedDuration;
use k8s_openapi::api::coordination::v1::Lease;
use tokio::sync::watch;
use tokio::time::sleep;

use crate::plumbing::cluster::Cluster;
use crate::plumbing::now;

/// How often a controller looks whether it leads, and whether a test is requested.
pub(super) const LOOK_EVERY: Duration = Duration::from_secs(5);
/// A controller that has not renewed its Lease for this long may have stopped leading.
const RENEWED_WITHIN: SignedDuration = SignedDuration::from_secs(10);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Standing {
    Leads,
    /// The Lease cannot be read, or was not renewed. Nothing is posted, but the watches go on.
    Unsure,
    StandsBy,
}

pub(super) struct Leadership {
    /// The name of this process in the Lease.
    pub(super) identity: String,
    standing: watch::Sender<Standing>,
}

impl Leadership {
    pub(super) fn new(identity: String) -> Self {
        Self { identity, standing: watch::Sender::new(Standing::StandsBy) }
    }

    /// Runs for ever.
    pub(super) async fn follow(&self, cluster: &Cluster) {
        loop {
            let lease = cluster.find::<Lease>(&cluster.installation, LEASE).await;
            self.standing.send_replace(lease.map_or(Standing::Unsure, |lease| self.standing_in(lease.unwrap_or_default())));
            sleep(LOOK_EVERY).await;
        }
    }

    pub(super) async fn until(&self, wanted: Standing) {
        // `self` owns the sender, so this cannot fail.
        let _ = self.standing.subscribe().wait_for(|standing| *standing == wanted).await;
    }

    fn standing_in(&self, lease: Lease) -> Standing {
        let spec = lease.spec.unwrap_or_default();
        let is_renewed = spec.renew_time.is_some_and(|time| now().duration_since(time.0) < RENEWED_WITHIN);
        match (spec.holder_identity.as_ref() == Some(&self.identity), is_renewed) {
            (true, true) => Standing::Leads,
            (true, false) => Standing::Unsure,
            (false, _) => Standing::StandsBy,
        }
    }
}
