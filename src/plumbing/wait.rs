//! The one way in which a command waits for something in the cluster.
//!
//! An error of the API server that may pass never ends a wait. It is printed, and counts as the reason for which the wait goes on.

use std::time::Duration;

use guardian_lifecycle::request::Progress;
use tokio::time::{Instant, sleep};

use super::failure::Failure;
use super::messages;

/// What one look at the cluster has found.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Found<T> {
    Done(T),
    /// What is still missing, as a clause. An empty one is not reported.
    Pending(String),
}

impl<T> Found<T> {
    /// The result, or the error that `gave_up` makes of what was still missing.
    pub(crate) fn or_fail(self, gave_up: impl FnOnce(String) -> String) -> Result<T, Failure> {
        match self {
            Self::Done(value) => Ok(value),
            Self::Pending(why) => Err(gave_up(why).into()),
        }
    }
}

impl Found<()> {
    /// A look that has nothing to report.
    pub(crate) const fn when(is_done: bool) -> Self {
        if is_done { Self::Done(()) } else { Self::Pending(String::new()) }
    }

    /// What the core has concluded about a request.
    pub(crate) fn of(progress: Progress) -> Result<Self, Failure> {
        match progress {
            Progress::Done => Ok(Self::Done(())),
            Progress::Pending(why) => Ok(Self::Pending(why)),
            Progress::Failed(why) => Err(why.into()),
        }
    }
}

/// How long and how often to look.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wait {
    within: Duration,
    /// The pause between two looks, or `None` if it grows with the time that has passed.
    every: Option<Duration>,
}

impl Wait {
    /// Looks every second for this time.
    pub(crate) const fn within(within: Duration) -> Self {
        Self { within, every: Some(Duration::from_secs(1)) }
    }

    /// Looks often at first, and every second after 40 s. It is for a cheap look at something that usually takes a few seconds.
    pub(crate) const fn eagerly_within(within: Duration) -> Self {
        Self { within, every: None }
    }

    pub(crate) const fn every(self, every: Duration) -> Self {
        Self { every: Some(every), ..self }
    }

    /// Looks until the wait is done or its time is over, and returns what the last look has found. `report` gets each new reason once.
    /// A terminal also shows the seconds that have passed.
    pub(crate) async fn poll<T>(
        self,
        mut report: impl FnMut(&str),
        mut look: impl AsyncFnMut() -> Result<Found<T>, Failure>,
    ) -> Result<Found<T>, Failure> {
        let (began, mut reported) = (Instant::now(), String::new());
        let mut clock = messages::Progress::start();
        loop {
            let (why, is_error) = match look().await {
                Ok(Found::Pending(why)) => (why, false),
                Err(error) if error.is_passing() => (error.to_string(), true),
                ended => return ended,
            };
            if began.elapsed() >= self.within {
                return Ok(Found::Pending(why));
            }
            if why != reported && !why.is_empty() {
                clock.clear();
                if is_error {
                    say!("guardian: {why}; trying again");
                } else {
                    report(&why);
                }
                reported = why;
            }
            clock.tick();
            let growing = (began.elapsed() / 40).clamp(Duration::from_millis(50), Duration::from_secs(1));
            sleep(self.every.unwrap_or(growing)).await;
        }
    }

    /// Whether `is_done` becomes true in time.
    pub(crate) async fn is_met(self, mut is_done: impl AsyncFnMut() -> Result<bool, Failure>) -> Result<bool, Failure> {
        Ok(self.poll(|_| (), async || is_done().await.map(Found::when)).await? == Found::Done(()))
    }
}

/// Waits for `what` for at most `within`, and prints each new reason on standard error.
pub(crate) async fn until<T>(
    what: &str,
    within: Duration,
    look: impl AsyncFnMut() -> Result<Found<T>, Failure>,
) -> Result<T, Failure> {
    let found = Wait::within(within).poll(|why| say!("Waiting for {what}: {why}"), look).await?;
    found.or_fail(|why| format!("gave up waiting for {what} after {} s: {why}", within.as_secs()))
}

/// Waits without a time limit for something that goes on if the user interrupts the command.
pub(crate) async fn follow<T>(
    report: impl FnMut(&str),
    look: impl AsyncFnMut() -> Result<Found<T>, Failure>,
) -> Result<T, Failure> {
    Wait::within(Duration::MAX).poll(report, look).await?.or_fail(|why| why)
}

#[cfg(test)]
mod tests {
    use guardian_cluster::ApiError;
    use kube::core::Status;

    use super::*;

    /// Waits ten seconds with these answers, of which the last one repeats. A number is an error with that HTTP status.
    async fn waited(answers: &[&str]) -> (Result<Found<()>, Option<u16>>, Vec<String>) {
        let (mut left, mut reported) = (answers.iter(), Vec::new());
        let look = async || match left.next().or(answers.last()).copied().unwrap() {
            "done" => Ok(Found::Done(())),
            answer => answer.parse().map_or(Ok(Found::Pending(answer.to_owned())), |code| {
                let status = Box::new(Status { code, ..Status::default() });
                Err(ApiError::Failed { what: "look".into(), source: kube::Error::Api(status) }.into())
            }),
        };
        let found = Wait::within(Duration::from_secs(10)).poll(|why| reported.push(why.to_owned()), look).await;
        (found.map_err(|error| error.code()), reported)
    }

    #[tokio::test(start_paused = true)]
    async fn only_an_error_that_will_not_pass_ends_a_wait() {
        assert_eq!(waited(&["500", "429", "503", "done"]).await.0, Ok(Found::Done(())));
        assert_eq!(waited(&["403", "done"]).await.0, Err(Some(403)));
        assert!(matches!(waited(&["500"]).await.0, Ok(Found::Pending(why)) if why.contains("look")));
    }

    #[tokio::test(start_paused = true)]
    async fn each_reason_is_reported_once_and_the_last_one_is_the_result() {
        let (found, reported) = waited(&["a", "a", "", "a", "b"]).await;
        assert_eq!((found, reported), (Ok(Found::Pending("b".to_owned())), vec!["a".to_owned(), "b".to_owned()]));
    }
}
