//! When the runs that store the log begin, try again, and give up.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;

use super::Unrestorable;
use crate::ops::backup::{damage, restic};
use crate::plumbing::failure::Failure;
use crate::plumbing::signals::Signals;

/// How long a scheduled run tries again. That outlasts a switchover, a restart, and a failover with the default wait.
const PERSISTENCE: Duration = Duration::from_secs(45);
const BETWEEN_ATTEMPTS: Duration = Duration::from_secs(2);
/// How often a long attempt looks whether its pod is still the primary.
const LOOK_FOR_SUCCESSOR: Duration = Duration::from_secs(3);

/// Begins a run now, and one each minute for the rest of the period. A failure or a signal ends that.
pub(crate) async fn each_minute(period: Duration, run: impl AsyncFn() -> Result<(), Failure>) -> Result<(), Failure> {
    let mut signals = Signals::new()?;
    let end = Instant::now() + period;
    loop {
        let next = Instant::now() + Duration::from_mins(1);
        Box::pin(run()).await?;
        if next.max(Instant::now()) >= end {
            return Ok(());
        }
        tokio::select! {
            biased;
            _ = signals.recv() => return Ok(()),
            () = sleep_until(next) => {}
        }
    }
}

/// Repeats an attempt for a while, if its server has failed. A switchover, a failover or an update ends the sessions of the run that it
/// meets. That must neither raise an alarm, nor leave the log to the next run.
pub(super) async fn persistently<T>(
    stop: &CancellationToken,
    attempt: impl AsyncFn() -> Result<T, Failure>,
) -> Result<T, Failure> {
    let is_lasting =
        |error: &Failure| restic::has_caused(error) || damage::has_caused(error) || Unrestorable::reason_for(error).is_some();
    let mut deadline = None;
    loop {
        let is_last = deadline.is_some_and(|deadline| Instant::now() >= deadline);
        let error = match Box::pin(attempt()).await {
            Err(error) if !is_last && !is_lasting(&error) && !stop.is_cancelled() => error,
            ended => return ended,
        };
        if deadline.is_none() {
            say!("Trying again for {} s: {error}", PERSISTENCE.as_secs());
            deadline = Some(Instant::now() + PERSISTENCE);
        }
        stop.run_until_cancelled(sleep(BETWEEN_ATTEMPTS)).await.ok_or(error)?;
    }
}

/// Runs `work`, and cancels `stop` once other pods have taken the place of the `primaries`. A step on a lost node would otherwise wait
/// for its timeout.
pub(super) async fn until_replaced<T>(
    primaries: impl AsyncFn() -> BTreeSet<String>,
    stop: &CancellationToken,
    work: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    let replacement = async {
        let before = primaries().await;
        loop {
            sleep(LOOK_FOR_SUCCESSOR).await;
            let now = primaries().await;
            if !before.is_empty() && !now.is_empty() && now.is_disjoint(&before) {
                break;
            }
        }
    };
    let mut work = Box::pin(work);
    tokio::select! {
        ended = &mut work => return ended,
        () = Box::pin(replacement) => stop.cancel(),
    }
    work.await.map_err(|error| format!("the primary has changed during the run: {error}").into())
}

#[cfg(test)]
mod tests {
    use std::cell::{Cell, RefCell};

    use super::*;
    use crate::ops::backup::step::unless_stopped;

    #[tokio::test(start_paused = true)]
    async fn runs_begin_a_minute_apart_or_after_a_slow_one_until_the_period_ends_or_one_fails() {
        for (minutes, seconds_each, failing, expected) in
            [(0, 5, 9, &[0][..]), (3, 5, 9, &[0, 60, 120]), (3, 100, 9, &[0, 100]), (3, 5, 2, &[0, 60])]
        {
            let began = Instant::now();
            let starts = RefCell::new(Vec::new());
            let run = async || {
                starts.borrow_mut().push(began.elapsed().as_secs());
                sleep(Duration::from_secs(seconds_each)).await;
                if starts.borrow().len() == failing { Err("it has failed".into()) } else { Ok(()) }
            };
            assert_eq!(each_minute(Duration::from_mins(minutes), run).await.is_err(), failing == 2);
            assert_eq!(*starts.borrow(), expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_failing_server_is_tried_again_at_once_and_for_a_while_but_a_damaged_repository_is_not() {
        for (failures, is_damage, expected) in [
            (0, false, (true, 0)),
            (1, false, (true, 2)),
            (16, false, (true, 32)),
            (99, false, (false, 46)),
            (1, true, (false, 0)),
        ] {
            let began = Instant::now();
            let attempts = Cell::new(0);
            let attempt = async || {
                attempts.update(|count| count + 1);
                if attempts.get() > failures { Ok(()) } else { Err(damage::failure(is_damage, "it has failed".to_owned())) }
            };
            let ended = persistently(&CancellationToken::new(), attempt).await;
            assert_eq!((ended.is_ok(), began.elapsed().as_secs()), expected, "{failures} failures");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn an_attempt_that_has_begun_in_time_is_followed_by_another_however_long_it_takes() {
        let attempts = Cell::new(0);
        let attempt = async || {
            attempts.update(|count| count + 1);
            sleep(Duration::from_secs(50)).await;
            if attempts.get() > 2 { Ok(()) } else { Err("the primary has changed".into()) }
        };
        assert!(persistently(&CancellationToken::new(), attempt).await.is_ok());
    }

    #[tokio::test(start_paused = true)]
    async fn work_is_stopped_only_when_other_pods_have_taken_the_place_of_its_primary() {
        for (before, after, is_stopped) in
            [("a", "b", true), ("a", "a", false), ("a", "", false), ("a", "a b", false), ("a b", "a b", false), ("", "a", false)]
        {
            let (began, stop) = (Instant::now(), CancellationToken::new());
            let primaries = async || {
                let pods = if began.elapsed().as_secs() < 7 { before } else { after };
                pods.split_whitespace().map(str::to_owned).collect()
            };
            let work = unless_stopped(&stop, async {
                sleep(Duration::from_mins(1)).await;
                Ok(())
            });
            let ended = until_replaced(primaries, &stop, work).await;
            let expected = if is_stopped { (false, 9) } else { (true, 60) };
            assert_eq!((ended.is_ok(), began.elapsed().as_secs()), expected, "from {before:?} to {after:?}");
        }
    }
}
