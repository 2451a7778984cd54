//! Compares the members of a database with what it has acknowledged.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::pin::Pin;
use std::time::Duration;

use futures::future::join_all;
use k8s_openapi::api::apps::v1::StatefulSet;
use tokio::time::{Instant, sleep, timeout};

use super::{Database, FIRST_OF_POOL};
use crate::{Failure, Outcome, Violation, eventually, until};

/// How long a replica may take to replay the newest writes.
const REPLICATION_LAG: Duration = Duration::from_secs(10);

impl Database<'_> {
    /// Runs the steps of a test within a time limit. After a timeout, it looks for the harm that may have caused it, because a
    /// test that has only timed out is retried. The steps are boxed because they would not fit on the stack.
    ///
    /// # Errors
    /// A [`Violation`] if one is found, and otherwise the error of the steps.
    pub async fn audited(&self, within: Duration, steps: Pin<Box<impl Future<Output = Outcome>>>) -> Outcome {
        let late = |_| Failure::NotInTime { what: "the test".to_owned(), within, last: "it was still running".to_owned() };
        match timeout(within, steps).await.map_err(late).flatten() {
            Err(failure) if failure.is_timeout() => Err(match self.find_violation().await {
                Some(violation) => Failure::from(violation).during(format!("after a timeout ({failure})")),
                None => failure,
            }),
            other => other,
        }
    }

    /// Waits until all members are back and writes are acknowledged. Then the members must be the pods, each with every write.
    ///
    /// # Errors
    /// If that takes too long, or a write is lost.
    pub async fn is_whole(&self, replicas: u32) -> Outcome {
        self.has(replicas).await?;
        let acknowledged = self.writer.goes_on(0).await?;
        let pods: BTreeSet<String> = (0..replicas).map(|ordinal| self.pod(ordinal)).collect();
        eventually("the members are the pods", async || {
            let members: BTreeSet<String> = self.ask(&self.pod(0), "members").await?.into_iter().collect();
            if members == pods { Ok(()) } else { Err(Failure::Unexpected(format!("the members are {members:?}"))) }
        })
        .await?;
        for pod in &pods {
            self.has_writes(pod, 0..=acknowledged).await?;
        }
        if let Some(pool) = &self.pool {
            let acknowledged =
                pool.goes_on(0).await.map_err(|failure| failure.during("in the client that keeps its connection".to_owned()))?;
            for pod in &pods {
                self.has_writes(pod, FIRST_OF_POOL..=acknowledged).await?;
            }
        }
        Ok(())
    }

    /// Waits until the StatefulSet has this number of pods, and all are ready.
    ///
    /// # Errors
    /// If that takes too long.
    pub async fn has(&self, replicas: u32) -> Outcome {
        until(&self.ns.api::<StatefulSet>(), &self.set, &format!("it has {replicas} pods"), |set| {
            let wanted = set.spec.as_ref().and_then(|spec| spec.replicas);
            let status = set.status.clone().unwrap_or_default();
            let is_there = [wanted, Some(status.replicas)].iter().all(|count| *count == i32::try_from(replicas).ok());
            if is_there { Ok(()) } else { Err(format!("{wanted:?} wanted, {status:?}")) }
        })
        .await?;
        // Where members copy data one after the other, each of them may take as long as a whole set elsewhere.
        for _ in 1..replicas {
            if self.ns.settled(&self.set).await.is_ok() {
                return Ok(());
            }
        }
        self.ns.settled(&self.set).await.map(drop)
    }

    /// Checks that a member has these acknowledged numbers, and returns all that it has.
    ///
    /// # Errors
    /// [`Violation::LostWrite`] if it lacks one.
    pub async fn has_writes(&self, pod: &str, acknowledged: RangeInclusive<u64>) -> Outcome<BTreeSet<u64>> {
        let end = Instant::now() + REPLICATION_LAG;
        loop {
            let is_last_try = Instant::now() >= end;
            let stored = eventually("the member lists its writes", async || self.numbers(pod).await).await?;
            let lost = missing(&stored, acknowledged.clone());
            if lost.is_empty() {
                return Ok(stored);
            }
            if is_last_try || has_gap(&stored, &acknowledged) {
                return Err(Violation::LostWrite { member: pod.to_owned(), lost }.into());
            }
            sleep(Duration::from_secs(1)).await;
        }
    }

    /// Asks the members that answer, while the database is not whole.
    async fn find_violation(&self) -> Option<Violation> {
        let pods = [0, 1, 2].map(|ordinal| self.pod(ordinal));
        if self.engine.settings.single_primary {
            let answers = join_all(pods.iter().map(|pod| self.ask(pod, "accepts_writes"))).await;
            let primaries: Vec<String> =
                pods.iter().zip(answers).filter(|(_, said)| said.is_ok()).map(|(pod, _)| pod.clone()).collect();
            if primaries.len() > 1 {
                return Some(Violation::TwoPrimaries(primaries));
            }
        }
        let acknowledged = 0..=self.writer.acknowledged().await.ok()?;
        let answers = join_all(pods.iter().map(|pod| self.numbers(pod))).await;
        let members: Vec<_> = pods.into_iter().zip(answers.into_iter().map(Result::ok)).collect();
        certainly_lost(&members, &acknowledged)
    }

    async fn numbers(&self, pod: &str) -> Outcome<BTreeSet<u64>> {
        Ok(self.ask(pod, "numbers").await?.iter().flat_map(|line| line.parse()).collect())
    }
}

fn missing(stored: &BTreeSet<u64>, acknowledged: RangeInclusive<u64>) -> Vec<u64> {
    acknowledged.filter(|number| !stored.contains(number)).collect()
}

/// A writer goes on only after an acknowledgement. So a replica that lags lacks the last numbers, and never one in between.
fn has_gap(stored: &BTreeSet<u64>, acknowledged: &RangeInclusive<u64>) -> bool {
    let first_missing = acknowledged.clone().find(|number| !stored.contains(number));
    first_missing.is_some_and(|first| stored.range(first..=acknowledged.end() + 1).next().is_some())
}

/// Finds a loss that neither a lagging nor a silent member (`None`) explains: a gap, or a write that no member has.
fn certainly_lost(members: &[(String, Option<BTreeSet<u64>>)], acknowledged: &RangeInclusive<u64>) -> Option<Violation> {
    let answered = members.iter().filter_map(|(member, stored)| Some((member, stored.as_ref()?)));
    if let Some((member, stored)) = answered.clone().find(|(_, stored)| has_gap(stored, acknowledged)) {
        return Some(Violation::LostWrite { member: member.clone(), lost: missing(stored, acknowledged.clone()) });
    }
    let anywhere = answered.clone().flat_map(|(_, stored)| stored.iter().copied()).collect();
    let lost = missing(&anywhere, acknowledged.clone());
    (answered.count() == members.len() && !lost.is_empty())
        .then(|| Violation::LostWrite { member: "every member".to_owned(), lost })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The numbers that are certainly lost, of the acknowledged numbers 0 to 3.
    fn lost(members: &[Option<&[u64]>]) -> Vec<u64> {
        let named = |stored: &Option<&[u64]>| ("db".to_owned(), stored.map(|stored| stored.iter().copied().collect()));
        match certainly_lost(&members.iter().map(named).collect::<Vec<_>>(), &(0..=3)) {
            Some(Violation::LostWrite { lost, .. }) => lost,
            _ => Vec::new(),
        }
    }

    #[test]
    fn a_member_that_lags_or_is_silent_has_lost_nothing() {
        assert_eq!(lost(&[Some(&[0, 1, 2, 3]), Some(&[0, 1]), Some(&[])]), [0; 0]);
        assert_eq!(lost(&[None, Some(&[0, 1])]), [0; 0]);
    }

    #[test]
    fn a_gap_in_one_member_is_a_lost_write() {
        assert_eq!(lost(&[Some(&[0, 1, 2, 3]), Some(&[0, 2, 3]), None]), [1]);
        assert_eq!(lost(&[None, Some(&[0, 1, 2, 4])]), [3]);
    }

    #[test]
    fn a_write_that_no_member_has_is_lost() {
        assert_eq!(lost(&[Some(&[0, 1]), Some(&[])]), [2, 3]);
    }
}
