//! What a simulation assumes, in sentences.

use std::time::Duration;

use guardian_policy::{Action, Rule};
use jiff::SignedDuration;

use super::assumptions::{HOOK, MEASURED, NODE_DELETED, NOT_READY, OUTAGE, POSITION, READY, RESTART, START, STOP, TOLERATED};
use super::line::seconds;
use super::options::{BEGINS, Options};
use super::participants::Participants;
use super::scenario::Scenario;
use super::world::World;

/// The assumptions of this simulation, the most important first.
pub(super) fn assumed(world: &World<'_>, options: &Options, participants: &Participants) -> Vec<String> {
    let mut all =
        vec![format!("no hook is executed: each succeeds after {}, unless --fail or --hook-time say otherwise", of(HOOK))];
    all.extend(roles(participants, world));
    all.extend(
        world
            .policy
            .hooks
            .position
            .is_some()
            .then(|| format!("position prints `{POSITION}` in every pod, unless --position says otherwise")),
    );
    all.extend(world.subject.believed.iter().map(|service| {
        format!(
            "there is a Service {service} that selects the pods of the StatefulSet, although it is not among the \
                     manifests"
        )
    }));
    all.push(format!(
        "a container restarts after {}, and starts {} after its pod was created; it is ready {} later",
        seconds(RESTART),
        seconds(START),
        seconds(READY)
    ));
    all.extend(world.subject.waits_for_join.then(|| {
        format!(
            "with readyAfter, it is not ready until join or rejoin has succeeded, for at most {}",
            of(world.policy.ready_within)
        )
    }));
    all.push(format!("a pod is gone {} after its preStop, and its replacement is created immediately", seconds(STOP)));
    let resizes = |rule: &Rule| rule.actions.iter().any(|action| matches!(action, Action::Resize(_)));
    all.extend(
        world.policy.rules.iter().any(resizes).then(|| "nodes have room for every resize, and apply it immediately".to_owned()),
    );
    all.extend(of_scenario(options, participants));
    all.push(format!(
        "the guardian sees every change immediately, nobody else changes anything, and the clock starts at {BEGINS}"
    ));
    all
}

fn of(time: Duration) -> String {
    seconds(SignedDuration::try_from(time).unwrap_or(SignedDuration::MAX))
}

fn roles(participants: &Participants, world: &World<'_>) -> Vec<String> {
    if participants.claims.is_empty() {
        return Vec::new();
    }
    let mut all = Vec::new();
    if let Some(role) = &participants.believed {
        let first = world.name(world.subject.set.ordinals.start);
        all.push(format!("{first} has the role {role} at the start, unless --role says otherwise"));
    }
    let hooks = if world.policy.hooks.failover.is_some() { "switchover or failover" } else { "switchover" };
    all.push(format!(
        "a role stays with its pod, and with the pod's replacement, unless {hooks} moves it: the application does not fail over by itself"
    ));
    all
}

fn of_scenario(options: &Options, participants: &Participants) -> Option<String> {
    match &options.scenario {
        Scenario::NodeLost => Some(format!(
            "the pods of a node that does not respond become not ready after {}, are evicted {} later, and are deleted with the \
             Node object after {}",
            seconds(NOT_READY),
            seconds(TOLERATED),
            seconds(NODE_DELETED)
        )),
        Scenario::Failover | Scenario::ZoneOutage | Scenario::TotalOutage => Some(format!(
            "the nodes are back after {}, before their pods are evicted; a pod becomes not ready when its node has not \
             responded for {}",
            seconds(OUTAGE),
            seconds(NOT_READY)
        )),
        Scenario::Rule(_) => Some(format!(
            "the value of the rule is measured every {}, and stays beyond its threshold for {} (--lasts), whatever is done \
             about it",
            seconds(MEASURED),
            of(participants.rule.as_ref().map_or(Duration::ZERO, |rule| options.lasts(rule)))
        )),
        _ => None,
    }
}
