//! The hook `failover`, and what it needs of the rest of the policy.

use std::time::Duration;

use serde_saphyr::Location;

use super::Check;
use crate::Policy;
use crate::hook::{FailoverTerms, Hook, Target};
use crate::limits::MAX_TIMEOUT;
use crate::written::hook::Failover;
use crate::written::value::Spanned;

const PATH: &str = "hooks.failover";

/// Default of `after`, as in Patroni and Sentinel: a virtual machine that is moved is silent for nearly as long.
const AFTER: Duration = Duration::from_secs(30);
/// Default of `recovery`, as in Patroni.
const RECOVERY: Duration = Duration::from_secs(300);
/// Default of `role.timeout` beside this hook: a command that hangs is a silence only once it is killed.
pub(super) const ROLE_TIMEOUT: Duration = Duration::from_secs(3);

impl Check<'_> {
    pub(super) fn failover(&mut self, at: Location, mut failover: Failover) -> Hook {
        let mut hook = failover.hook();
        let keys = [
            ("retries", Spanned::place(&hook.retries.take())),
            ("backoff", Spanned::place(&hook.backoff.take())),
            ("idempotent", Spanned::place(&hook.idempotent.take())),
            ("onFailure", Spanned::place(&hook.on_failure.take())),
            ("target", Spanned::place(&hook.target.take())),
            ("when", Spanned::place(&hook.when.take())),
        ];
        self.not_here(
            PATH,
            "failover",
            "it runs once in the pod with the newest data, and after a failure in the next one",
            &keys,
        );
        if let Some(acks) = &failover.acks {
            self.needs(format!("{PATH}.acks"), acks.referenced, acks.value > 0, "acks", "a number above 0");
        }
        let terms = FailoverTerms {
            after: self.duration(format!("{PATH}.after"), failover.after, AFTER, MAX_TIMEOUT),
            recovery: self.duration_or_none(format!("{PATH}.recovery"), failover.recovery, RECOVERY, MAX_TIMEOUT),
            acks: failover.acks.map_or(1, |acks| acks.value),
            loss: failover.loss.unwrap_or_default(),
        };
        self.failover_at = Some(at);
        Hook { terms: Some(Box::new(terms)), ..self.named("failover", at, hook) }
    }

    /// Reports what the hook lacks elsewhere in the policy.
    pub(super) fn around_failover(&mut self, policy: &Policy) {
        let Some(at) = self.failover_at else { return };
        self.needs(PATH, at, policy.role.is_some(), "failover", "the section `role`, which says whether the primary answers");
        let is_in_all = policy.hooks.fence.as_ref().is_some_and(|fence| fence.target == Some(Target::All));
        let needed = "`hooks.fence` with `target: all`: any replica may be the one that lets the lost primary write";
        self.needs(PATH, at, is_in_all, "failover", needed);
        let is_hasty = policy.take_over().is_some_and(|it| it.role.every.saturating_add(it.role.probe.timeout) >= it.after);
        let needed = "a longer time than `role.every` and `role.timeout` together: one question that fails is no silence";
        self.needs(format!("{PATH}.after"), at, !is_hasty, "after", needed);
    }
}
