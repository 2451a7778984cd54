//! Whether messages arrive, and whether the API server reaches the webhook. The controller stores that for `guardian check` and `status`.

use guardian_recognition::rules::{Finding, rule};
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use super::webhook::{self, Reach};
use crate::problem::AFTER_RESTART;

/// A delivery counts as failing after this time. A restart of the receiver is over before.
const PATIENCE: SignedDuration = SignedDuration::from_mins(2);
/// The controller stores a fault again after this time, so that an old one is not reported after notifications were turned off.
const CONFIRM_EVERY: SignedDuration = SignedDuration::from_mins(5);
const OUTDATED_AFTER: SignedDuration = SignedDuration::from_mins(15);

/// What is wrong with the alarm itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Health {
    /// When it was stored.
    pub at: Timestamp,
    /// Why the problems cannot be read, or a message is not delivered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delivery: Option<Failing>,
    /// Since when the API server does not reach the webhook.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub webhook_unreachable: Option<Timestamp>,
}

/// A failure that has lasted since some time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failing {
    /// When it began.
    pub since: Timestamp,
    /// Its latest reason, without any part of the receiver's address.
    pub why: String,
}

impl Health {
    /// Takes the result of a round that has read the problems, and has posted what was due.
    pub fn note_round(&mut self, result: Result<(), String>, now: Timestamp) {
        let since = self.delivery.as_ref().map_or(now, |failing| failing.since);
        self.delivery = result.err().map(|why| Failing { since, why });
    }

    /// Takes the result of a test of the webhook.
    pub fn note_webhook(&mut self, reach: Reach, now: Timestamp) {
        match reach {
            Reach::Unreachable => self.webhook_unreachable = self.webhook_unreachable.or(Some(now)),
            Reach::Reached | Reach::NothingGuarded => self.webhook_unreachable = None,
            Reach::Unknown => {}
        }
    }

    /// Whether the delivery has failed for so long that the heartbeat stops.
    #[must_use]
    pub fn keeps_failing(&self, now: Timestamp) -> bool {
        self.delivery.as_ref().is_some_and(|failing| now.duration_since(failing.since) >= PATIENCE)
    }

    /// Whether this has to replace what is stored.
    #[must_use]
    pub fn differs_from(&self, stored: &Self, now: Timestamp) -> bool {
        let has_fault = self.delivery.is_some() || self.webhook_unreachable.is_some();
        let is_same = self.delivery == stored.delivery && self.webhook_unreachable == stored.webhook_unreachable;
        !is_same || has_fault && now.duration_since(stored.at) >= CONFIRM_EVERY
    }

    /// Whether a controller that still posts has stored it.
    #[must_use]
    pub fn is_current(&self, now: Timestamp) -> bool {
        now.duration_since(self.at) < OUTDATED_AFTER
    }

    /// The faults that have lasted.
    #[must_use]
    pub fn findings(&self, installation: &str, now: Timestamp) -> Vec<Finding> {
        let delivery = self.delivery.as_ref().filter(|_| self.keeps_failing(now)).map(|Failing { since, why }| {
            let message = format!("notifications have failed since {since:.0}, so the heartbeat has stopped: {why}");
            Finding::error(
                rule::NOTIFICATIONS,
                format!("{installation}/guardian-controller"),
                message,
                "correct the Secret, or allow the receiver's port with `install --egress-ports` if a NetworkPolicy blocks it. Then test it: \
                 guardian check --notify",
            )
        });
        let webhook = self.webhook_unreachable.filter(|since| now.duration_since(*since) >= AFTER_RESTART).map(|since| {
            let message = format!("the API server has not reached it since {since:.0}, so nothing is refused");
            Finding::error(rule::WEBHOOK_IS_CALLED, format!("{installation}/guardian-webhook"), message, webhook::REMEDY)
        });
        delivery.into_iter().chain(webhook).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minute(number: i64) -> Timestamp {
        Timestamp::UNIX_EPOCH + SignedDuration::from_mins(number)
    }

    #[test]
    fn only_a_failure_that_lasts_is_reported_and_one_success_ends_it() {
        let mut health = Health::default();
        let mut found = Vec::new();
        for (now, has_failed) in (0..).zip([true, false, true, true, true, false]) {
            health.note_round(if has_failed { Err("404".to_owned()) } else { Ok(()) }, minute(now));
            found.push(health.findings("guardian", minute(now)).len());
        }
        assert_eq!(found, [0, 0, 0, 0, 1, 0]);
    }

    #[test]
    fn only_a_change_or_a_lasting_fault_is_stored() {
        let mut health = Health::default();
        assert!(!health.differs_from(&Health::default(), minute(60)));
        health.note_webhook(Reach::Unreachable, minute(60));
        assert!(health.differs_from(&Health::default(), minute(60)));
        let stored = Health { at: minute(60), ..health.clone() };
        assert_eq!([64, 65].map(|now| health.differs_from(&stored, minute(now))), [false, true]);
        assert_eq!([74, 75].map(|now| stored.is_current(minute(now))), [true, false]);
    }
}
