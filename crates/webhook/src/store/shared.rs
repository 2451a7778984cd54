//! Reviews that wait at the same time share one read of the API server. That read has begun after each of them asked for it, so no
//! review gets older facts than a read of its own would give.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use guardian_cluster::mutex::Mutex;
use tokio::sync::OnceCell;
use tokio::time::sleep;

/// While other reads are in progress, a new one waits so long for further reviews. To wait for the end of those reads would cost each
/// review the time of two.
const GATHER: Duration = Duration::from_millis(1);

/// The reads of one kind.
pub(super) struct SharedReads<T> {
    /// By namespace, the result of the read that has not begun yet.
    next: Mutex<BTreeMap<String, Arc<OnceCell<Arc<T>>>>>,
    /// Each read in progress holds a clone.
    reading: Arc<()>,
}

impl<T> SharedReads<T> {
    pub(super) fn new() -> Self {
        Self { next: Mutex::default(), reading: Arc::default() }
    }

    /// The result of `read`, or that of another review's read which begins after this call.
    pub(super) async fn get(&self, namespace: &str, read: impl Future<Output = T>) -> Arc<T> {
        let result = Arc::clone(self.next.lock().entry(namespace.to_owned()).or_default());
        let begin = async || {
            if Arc::strong_count(&self.reading) > 1 {
                sleep(GATHER).await;
            }
            self.next.lock().retain(|_, next| !Arc::ptr_eq(next, &result));
            let _in_progress = Arc::clone(&self.reading);
            Arc::new(read.await)
        };
        Arc::clone(result.get_or_init(begin).await)
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;
    use tokio::time::{Instant, timeout};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_read_is_shared_only_by_reviews_of_its_namespace_that_arrived_before_it() {
        let (reads, start) = (SharedReads::new(), Instant::now());
        let read = async |review: usize| {
            let began = start.elapsed().as_millis();
            sleep(Duration::from_millis(10)).await;
            (review, began)
        };
        let review = async |(review, (namespace, at)): (usize, (&str, u64))| {
            sleep(Duration::from_millis(at)).await;
            *reads.get(namespace, read(review)).await
        };
        let arrivals = [("shop", 0), ("shop", 2), ("shop", 2), ("other", 2), ("shop", 4), ("shop", 50)];
        let results = join_all(arrivals.into_iter().enumerate().map(review)).await;
        assert_eq!(results, [(0, 0), (1, 3), (1, 3), (3, 3), (4, 5), (5, 50)]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_review_reads_by_itself_if_the_one_that_read_for_it_gives_up() {
        let reads = SharedReads::new();
        let within = |milliseconds, read| timeout(Duration::from_millis(milliseconds), reads.get("shop", read));
        let takes = async |milliseconds| {
            sleep(Duration::from_millis(milliseconds)).await;
            milliseconds
        };
        let (_, gave_up, last) = tokio::join!(biased; within(50, takes(20)), within(5, takes(30)), within(50, takes(10)));
        assert_eq!((gave_up.is_err(), *last.unwrap()), (true, 10));
    }
}
