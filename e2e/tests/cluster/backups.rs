//! Backups with restic and an S3 server. The generated CronJobs run in the cluster, with their generated permissions.

mod bucket;
mod faults;
mod jobs;
mod postgres;

use std::time::Duration;

use guardian_e2e::Outcome;

/// How long one of these tests may take.
const WITHIN: Duration = Duration::from_mins(13);

/// Waits as long as the test may take, because a Job can need longer than a single wait.
async fn patiently<T>(wait: impl AsyncFn() -> Outcome<T>) -> Outcome<T> {
    loop {
        match wait().await {
            Err(failure) if failure.is_timeout() => {}
            ended => return ended,
        }
    }
}
