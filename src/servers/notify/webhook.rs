//! Tests whether the API server reaches the webhook. Only the API server can tell, so it is given an invalid policy as a dry run.

use std::time::Duration;

use guardian_cluster::mutex::Mutex;
use guardian_status::notification::Reach;
use tokio::time::sleep;

use crate::plumbing::approve::submit_invalid_policy;
use crate::plumbing::cluster::Cluster;
use crate::watched::Watched;

const EVERY: Duration = Duration::from_secs(60);
/// The pause before the first test, and after one that the webhook has not answered.
const SOON: Duration = Duration::from_secs(15);

/// Runs for ever, and keeps the latest result in `reach`.
pub(super) async fn test(cluster: &Cluster, watched: &Watched, reach: &Mutex<Reach>) {
    let mut turn = 0;
    let mut pause = SOON;
    loop {
        sleep(pause).await;
        let result = match watched.namespaces_with_ledgers().iter().cycle().nth(turn) {
            Some(namespace) => {
                Reach::of(submit_invalid_policy(cluster, namespace).await.err().map(|error| error.to_string()).as_deref())
            }
            None if watched.has_listed_all() => Reach::NothingGuarded,
            None => Reach::Unknown,
        };
        *reach.lock() = result;
        // The fault may be that of one namespace.
        turn += usize::from(matches!(result, Reach::Unreachable | Reach::Unknown));
        pause = if result == Reach::Unreachable { SOON } else { EVERY };
    }
}
