//! Waits for something in the cluster, and says what is still missing.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::failure::Failure;

const POLL: Duration = Duration::from_secs(1);

/// What one look at the cluster has found.
pub(crate) enum Found<T> {
    Done(T),
    /// What is still missing, as a clause.
    Pending(String),
}

/// Looks every second until `what` is there, for at most `within`. Each new reason is printed once. An error of the API server that may
/// pass counts as such a reason; any other error ends the wait.
pub(crate) async fn until<T>(
    what: &str,
    within: Duration,
    mut look: impl AsyncFnMut() -> Result<Found<T>, Failure>,
) -> Result<T, Failure> {
    let (began, mut said) = (Instant::now(), String::new());
    loop {
        let why = match look().await {
            Ok(Found::Done(value)) => return Ok(value),
            Ok(Found::Pending(why)) => why,
            Err(error) if error.is_passing() => error.to_string(),
            Err(error) => return Err(error),
        };
        if began.elapsed() >= within {
            return Err(format!("gave up waiting for {what} after {} s: {why}", within.as_secs()).into());
        }
        if why != said {
            say!("Waiting for {what}: {why}");
            said = why;
        }
        sleep(POLL).await;
    }
}
