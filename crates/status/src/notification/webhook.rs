//! Whether the API server reaches the webhook. Without it, no refusal protects a database.

use guardian_objects::WebhookRefusal;
use guardian_objects::names::POLICY_WEBHOOK;
use jiff::Timestamp;

use super::observed::{Absence, Observed};
use crate::problem::{Kind, Problem};

pub(super) const REMEDY: &str =
    "check its pods and its certificate, and whether a NetworkPolicy or a firewall blocks the API server";

/// What a test of the webhook has shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Reach {
    /// The webhook has answered.
    Reached,
    /// The API server does not call it, or gets no answer.
    Unreachable,
    /// There is no StatefulSet that it could protect.
    NothingGuarded,
    /// The test has not run, or has failed for another reason.
    #[default]
    Unknown,
}

impl Reach {
    /// Reads the error with which the API server has answered an invalid policy, if there was one.
    #[must_use]
    pub fn of(error: Option<&str>) -> Self {
        match error {
            Some(error) if !error.contains(POLICY_WEBHOOK) => Self::Unknown,
            Some(error) if WebhookRefusal::of(error, POLICY_WEBHOOK) == Some(WebhookRefusal::Denied) => Self::Reached,
            _ => Self::Unreachable,
        }
    }
}

/// The webhook, as the controller's last test has shown it.
pub struct WebhookState {
    installation: String,
    reach: Reach,
    problems: Vec<Problem>,
}

impl WebhookState {
    /// The webhook of the guardian in this namespace.
    #[must_use]
    pub fn new(installation: &str, reach: Reach) -> Self {
        let problem = Problem::new(Kind::WebhookUnreachable, "The API server does not reach the guardian's webhook");
        let problems = Vec::from_iter((reach == Reach::Unreachable).then(|| problem.with_remedy(REMEDY)));
        Self { installation: installation.to_owned(), reach, problems }
    }
}

impl Observed for WebhookState {
    fn name(&self) -> String {
        format!("{}/guardian-webhook", self.installation)
    }

    fn command(&self) -> String {
        format!("guardian check --installation {}", self.installation)
    }

    fn problems(&self) -> &[Problem] {
        &self.problems
    }

    fn absence(&self, _: &Kind, _: Option<&str>, _: Timestamp) -> Absence {
        match self.reach {
            Reach::Reached => Absence::Ended,
            Reach::NothingGuarded => Absence::Vanished,
            Reach::Unreachable | Reach::Unknown => Absence::NotObserved,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_guardians_own_webhook_counts() {
        for (error, expected) in [
            (Some(format!(r#"admission webhook "{POLICY_WEBHOOK}" denied the request"#)), Reach::Reached),
            (Some(format!(r#"failed calling webhook "{POLICY_WEBHOOK}": context deadline exceeded"#)), Reach::Unreachable),
            (Some(r#"failed calling webhook "mutate.kyverno.svc": connection refused"#.to_owned()), Reach::Unknown),
            (None, Reach::Unreachable),
        ] {
            assert_eq!(Reach::of(error.as_deref()), expected, "{error:?}");
        }
    }
}
