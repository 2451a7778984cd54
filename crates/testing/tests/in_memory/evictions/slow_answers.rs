//! Evictions while the API server answers the webhook too late.

use std::time::Duration;

use guardian_testing::Fault;
use tokio::time::{Instant, advance};

use super::{Cluster, QUESTIONS, goes, waits};

#[tokio::test(start_paused = true)]
async fn a_slow_answer_does_not_end_a_wait_but_half_a_minute_of_them_does() {
    for kind in QUESTIONS {
        let mut cluster = Cluster::new();
        let replica = cluster.replica("webhook").await;
        waits(&replica.evict("redis-0").await, "pod redis-0 holds the role primary");
        cluster.api.fail_next(kind, Fault::Silence);
        waits(&replica.evict("redis-0").await, "pod redis-0 holds the role primary");
        advance(Duration::from_secs(30)).await;
        cluster.api.fail_next(kind, Fault::Silence);
        goes(&replica.evict("redis-0").await, "could not be read");
    }
}

#[tokio::test(start_paused = true)]
async fn a_slow_answer_to_the_first_request_lets_no_primary_go_but_half_a_minute_of_them_does() {
    for kind in QUESTIONS.into_iter().chain(["POST leases"]) {
        let mut cluster = Cluster::new();
        let replica = cluster.replica("webhook").await;
        for _ in 0..2 {
            cluster.api.fail_next(kind, Fault::Silence);
            let asked = Instant::now();
            waits(&replica.evict("redis-0").await, "the guardian could not read in time whether pod redis-0 can be evicted");
            assert!(asked.elapsed() < Duration::from_secs(2), "{kind}: {:?}", asked.elapsed());
            advance(Duration::from_secs(15)).await;
        }
        cluster.api.fail_next(kind, Fault::Silence);
        goes(&replica.evict("redis-0").await, "could not be re");
    }
}

#[tokio::test(start_paused = true)]
async fn a_later_drain_of_a_pod_with_the_same_name_waits_again_and_a_client_that_rarely_asks_gets_through() {
    let mut cluster = Cluster::new();
    let replica = cluster.replica("webhook").await;
    waits(&replica.evict("redis-0").await, "pod redis-0 holds the role primary");
    for _ in 0..2 {
        advance(Duration::from_mins(2)).await;
        cluster.api.fail_next("GET pods", Fault::Silence);
        waits(&replica.evict("redis-0").await, "could not read in time");
        advance(Duration::from_mins(2)).await;
        cluster.api.fail_next("GET pods", Fault::Silence);
        goes(&replica.evict("redis-0").await, "could not be read");
    }
}

#[tokio::test(start_paused = true)]
async fn a_slow_answer_does_not_hold_the_pod_of_a_deployment() {
    let mut cluster = Cluster::new();
    let replica = cluster.replica("webhook").await;
    cluster.api.fail_next("GET pods", Fault::Silence);
    goes(&replica.evict("web-7d4b9c6f5d-x2k8q").await, "could not be read");
}
