//! The pods that take part: the affected ones, and those with a role.

use std::collections::BTreeMap;

use guardian_policy::role::Claim;
use guardian_policy::{Condition, Hook, Policy, Rule, nearest};

use super::error::SimulationError;
use super::options::Options;
use super::scenario::Scenario;
use super::script;
use super::subject::{Subject, few};

/// What a pod reports for which nothing else is specified.
const REPLICA: &str = "replica";

/// The pods that take part.
#[derive(Clone, Debug, Default)]
pub(super) struct Participants {
    /// Ordinals of the affected pods.
    pub(super) pods: Vec<u32>,
    /// What each ordinal reports as its role.
    pub(super) claims: BTreeMap<u32, Claim>,
    /// The role that one pod must have although the request does not name it.
    pub(super) believed: Option<String>,
    /// What each ordinal prints as its position.
    pub(super) positions: BTreeMap<u32, String>,
    /// Replicas after scaling.
    pub(super) to: u32,
    /// The simulated rule.
    pub(super) rule: Option<Rule>,
}

impl Participants {
    pub(super) fn new(options: &Options, subject: &Subject, policy: &Policy) -> Result<Self, SimulationError> {
        let scenario = &options.scenario;
        if !options.pods.is_empty() && !scenario.is_about_pods() {
            return Err(SimulationError::NoPods { scenario: scenario.clone() });
        }
        if options.to.is_some() && !scenario.scales() {
            return Err(SimulationError::NotScaled { scenario: scenario.clone() });
        }
        if options.lasts.is_some() && !matches!(scenario, Scenario::Rule(_)) {
            return Err(SimulationError::NotLasting { scenario: scenario.clone() });
        }
        if (options.times.is_some() || options.every.is_some()) && !scenario.repeats() {
            return Err(SimulationError::NotRepeated { scenario: scenario.clone() });
        }
        let (claims, believed) = claims(options, subject, policy)?;
        let mut participants = Self { claims, believed, rule: rule(scenario, policy)?, ..Self::default() };
        participants.to = to(options, subject)?;
        if !options.positions.is_empty() {
            script::resolve(policy, if policy.hooks.failover.is_some() { "fence" } else { "position" })?;
        }
        let position = |(pod, said): &(String, String)| Ok((ordinal(subject, pod)?, said.clone()));
        participants.positions = options.positions.iter().map(position).collect::<Result<_, SimulationError>>()?;
        if *scenario == Scenario::TotalOutage {
            participants.pods = subject.set.ordinals.clone().collect();
        }
        if scenario.is_about_pods() {
            participants.pods = pods(options, subject, policy, &participants.claims)?;
        }
        Ok(participants)
    }
}

/// The role that `switchover` or `failover` moves.
fn moved(policy: &Policy) -> Option<&str> {
    policy.hooks.switchover.as_ref().and_then(Hook::role).or(policy.hooks.failover.as_ref().map(|_| "primary"))
}

/// A role that only one pod holds has a version, like the term of a primary.
fn claims(
    options: &Options,
    subject: &Subject,
    policy: &Policy,
) -> Result<(BTreeMap<u32, Claim>, Option<String>), SimulationError> {
    if policy.role.is_none() {
        let no_role = || SimulationError::NoRole { policy: policy.name.clone() };
        return if options.roles.is_empty() { Ok((BTreeMap::new(), None)) } else { Err(no_role()) };
    }
    let mut claims = BTreeMap::new();
    for (role, ordinals) in &options.roles {
        let version = (ordinals.len() == 1).then_some(1);
        for ordinal in ordinals {
            there(subject, *ordinal, &ordinal.to_string())?;
            claims.insert(*ordinal, Claim { role: role.clone(), version });
        }
    }
    let first = subject.set.ordinals.clone().next();
    let believed = moved(policy).filter(|role| options.roles.iter().all(|(said, _)| said != role)).zip(first);
    if let Some((role, first)) = believed {
        claims.entry(first).or_insert_with(|| Claim { role: role.to_owned(), version: Some(1) });
    }
    // Only a pod that reports its role takes part in a failover, also one that is added.
    let end = subject.set.ordinals.end.max(subject.set.ordinals.start.saturating_add(to(options, subject)?));
    for ordinal in (subject.set.ordinals.start..end).filter(|_| policy.hooks.failover.is_some()) {
        claims.entry(ordinal).or_insert_with(|| Claim { role: REPLICA.to_owned(), version: None });
    }
    Ok((claims, believed.map(|(role, _)| role.to_owned())))
}

fn rule(scenario: &Scenario, policy: &Policy) -> Result<Option<Rule>, SimulationError> {
    let Scenario::Rule(name) = scenario else { return Ok(None) };
    let known: Vec<String> = policy.rules.iter().map(|rule| rule.name.clone()).collect();
    let Some(rule) = policy.rules.iter().find(|rule| rule.name == *name) else {
        let nearest = nearest(name, known.iter().map(String::as_str));
        return Err(SimulationError::NoRule { policy: policy.name.clone(), rule: name.clone(), nearest, known });
    };
    if let Condition::Cause { causes, .. } = &rule.when {
        let causes: Vec<&str> = causes.iter().map(|cause| cause.as_str()).collect();
        return Err(SimulationError::RuleByCause { rule: name.clone(), causes: causes.join(" or ") });
    }
    Ok(Some(rule.clone()))
}

fn to(options: &Options, subject: &Subject) -> Result<u32, SimulationError> {
    let replicas = u32::try_from(subject.replicas()).unwrap_or(u32::MAX);
    let more = options.scenario == Scenario::ScaleOut;
    let default = if more { replicas.saturating_add(1) } else { replicas.saturating_sub(1) };
    let to = few(options.to.unwrap_or(default))?;
    let is_that_way = if more { to > replicas } else { to < replicas };
    if options.scenario.scales() && !is_that_way {
        return Err(SimulationError::NotThatWay { to, replicas: subject.replicas(), more });
    }
    Ok(to)
}

/// The named pods. By default, for a zone the upper half, for a drain the one with the role that `switchover` moves, else the last one.
fn pods(
    options: &Options,
    subject: &Subject,
    policy: &Policy,
    claims: &BTreeMap<u32, Claim>,
) -> Result<Vec<u32>, SimulationError> {
    let mut pods: Vec<u32> = options.pods.iter().map(|named| ordinal(subject, named)).collect::<Result<_, _>>()?;
    let ordinals = subject.set.ordinals.clone();
    if ordinals.is_empty() {
        return Err(SimulationError::Empty { set: subject.set.name.clone() });
    }
    if pods.is_empty() {
        let holder = moved(policy).and_then(|role| claims.iter().find(|(_, claim)| claim.role == role)).map(|(n, _)| *n);
        let last = ordinals.clone().next_back();
        pods = match options.scenario {
            Scenario::ZoneOutage => ordinals.skip(subject.replicas() / 2).collect(),
            Scenario::Drain | Scenario::Failover => holder.or(last).into_iter().collect(),
            _ => last.into_iter().collect(),
        };
    }
    pods.sort_unstable();
    pods.dedup();
    Ok(pods)
}

/// Reads `1` or `redis-1`.
fn ordinal(subject: &Subject, named: &str) -> Result<u32, SimulationError> {
    let number = named.strip_prefix(&format!("{}-", subject.set.name)).unwrap_or(named);
    there(subject, number.parse().unwrap_or(u32::MAX), named)
}

fn there(subject: &Subject, ordinal: u32, named: &str) -> Result<u32, SimulationError> {
    let ordinals = &subject.set.ordinals;
    if ordinals.contains(&ordinal) {
        return Ok(ordinal);
    }
    let set = subject.set.name.clone();
    let Some(last) = ordinals.clone().next_back() else { return Err(SimulationError::Empty { set }) };
    Err(SimulationError::NoPod { set, pod: named.to_owned(), first: ordinals.start, last })
}
