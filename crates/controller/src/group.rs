//! Collects what a StatefulSet has to know about the others of its group.

use guardian_cluster::errors;
use guardian_cluster::set_key::SetKey;
use guardian_ledger::Turn;
use guardian_lifecycle::{Group, GroupMember, group_member};
use guardian_policy::Policy;

use super::Context;
use super::action::grant;

/// It never fails, because a pass may have a failover to carry out. What cannot be read only keeps an update waiting.
pub(super) async fn observe(context: &Context, key: &SetKey, policy: &Policy) -> Group {
    let Some(group) = &policy.group else { return Group::default() };
    let mut members = Vec::new();
    for other in context.cluster.sets_of(&key.namespace).iter().filter(|other| *other != key) {
        members.extend(member(context, other, policy).await);
    }
    let waits = context.ledgers.remembered(key).is_none_or(|state| state.turn.as_ref().is_some_and(Turn::is_awaited));
    let grant = if waits { grant::read(&context.actions.client, &key.namespace, &group.name).await } else { Ok(None) };
    let grant = grant.unwrap_or_else(|error| {
        tracing::warn!(
            namespace = key.namespace,
            group = group.name,
            error = errors::chain(&error),
            "the turn could not be read"
        );
        None
    });
    let others = members.into_iter().map(|member| member.unwrap_or_else(|name| GroupMember::unreadable(&name, grant.as_ref())));
    Group { others: others.collect(), grant }
}

/// `None` if the StatefulSet is not in the group of this policy. The error is the name of one whose ledger cannot be read.
async fn member(context: &Context, key: &SetKey, policy: &Policy) -> Option<Result<GroupMember, String>> {
    let set = context.cluster.set(key).filter(|set| set.metadata.deletion_timestamp.is_none())?;
    let guard = context.cluster.guard(&set);
    let own = guard.policy().filter(|own| own.shares_group(policy))?;
    let observed = context.cluster.look(&set, &context.runs)?;
    let state = context.ledgers.look(key, &observed.set.uid).await;
    Some(state.map(|state| group_member(&observed, own, &state, context.clock.now())).map_err(|_| key.name.clone()))
}
