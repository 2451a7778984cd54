//! A hook `failover` that cannot keep its promise with this StatefulSet.

use guardian_policy::{Loss, Policy, TakeOver};

use super::objects::{Breach, Guarded};
use super::rule::{FAILOVER_IMPOSSIBLE, FAILOVER_WEAK, SECOND_FAILOVER};
use crate::durability::needs_append_only_file;
use crate::{Arrangement, Database, TURN_ON_APPEND_ONLY};

const STANDBYS: &str = "synchronous_standby_names";
const MIN_REPLICAS: &str = "min-replicas-to-write";

/// Finds what would keep a replica from taking over.
pub fn check(set: &Guarded<'_>) -> Vec<Breach> {
    let Some(rules) = set.policy.and_then(Policy::take_over) else { return Vec::new() };
    let name = set.name;
    let words = words(set);
    if let Some(what) = decider(set, &words) {
        return vec![set.find(SECOND_FAILOVER, &[], format!("in StatefulSet {name}, {what} chooses the primary by itself"))];
    }
    let mut errors = Vec::new();
    let mut warnings = Vec::new();
    match set.replicas() {
        1 => errors.push("has no replica".to_owned()),
        2 => warnings.push("has one replica: once that replica is promoted, no replica is left to acknowledge writes".to_owned()),
        _ => {}
    }
    if words.contains("postgres") {
        postgres(set, rules, &words, (&mut errors, &mut warnings));
    } else if words.contains("redis") || words.contains("valkey") {
        errors.extend(
            (rules.loss == Loss::None)
                .then(|| "is a Redis, whose replication is asynchronous: write `loss: unreplicated`".to_owned()),
        );
        warnings.extend(redis(set));
    }
    let pod = set.set.pod_spec();
    let is_spread = pod.pod_anti_affinity().is_some() || pod.topology_spread_constraints_as_written().is_some();
    if !is_spread && set.policy.is_some_and(|policy| policy.protect.spread.is_empty()) {
        warnings.push("may have its primary and a replica on one node: set protect.spread".to_owned());
    }
    let find = |rule, what: String| set.find(rule, &["spec"], format!("StatefulSet {name} {what}"));
    let errors = errors.into_iter().map(|what| find(FAILOVER_IMPOSSIBLE, what));
    errors.chain(warnings.into_iter().map(|what| find(FAILOVER_WEAK, what))).collect()
}

/// What chooses the primary by itself. A start script can name Sentinel without using it, so words count only for an unknown database.
fn decider(set: &Guarded<'_>, words: &str) -> Option<&'static str> {
    let words = words.replace('-', "_");
    let named = |database: Database| {
        let manager = database.description.managers.iter().find(|manager| words.contains(&manager.word.replace('-', "_")));
        manager.map(|manager| manager.title.as_str())
    };
    let Some(found) = set.recognised() else {
        return Database::all().find_map(named).or(words.contains("sentinel").then_some("Sentinel"));
    };
    match found.arrangement {
        Arrangement::Sentinel { .. } => Some("Sentinel"),
        Arrangement::RedisCluster => Some("Redis Cluster"),
        Arrangement::Manager(manager) => Some(manager),
        _ if found.database.description.elects => Some(found.database.title()),
        _ => named(found.database),
    }
}

/// Settings without which a failover of Redis loses more. They can be in any file, so nothing is said while one is missing.
fn redis(set: &Guarded<'_>) -> Vec<String> {
    let Some(found) = set.recognised().filter(|found| found.settings.is_complete()) else { return Vec::new() };
    let lacks = "lacks min-replicas-to-write, so no replica is promoted after the loss of a node until that node is tainted out-of-service";
    let mut warnings = Vec::from_iter((!found.settings.says(MIN_REPLICAS)).then(|| lacks.to_owned()));
    // For a built-in policy, that is an error.
    if !found.settings.says("appendonly yes") && !set.policy.is_some_and(needs_append_only_file) {
        warnings.push(format!("lacks `appendonly yes`, so a crashed primary can return with its last snapshot, and the replicas copy that. {TURN_ON_APPEND_ONLY}"));
    }
    warnings
}

/// The setting has to be on the command line: a reload can empty it in a file, which acknowledges every commit that waits.
fn postgres(set: &Guarded<'_>, rules: TakeOver<'_>, words: &str, (errors, warnings): (&mut Vec<String>, &mut Vec<String>)) {
    let Some(value) = words.split_once(STANDBYS).and_then(|(_, rest)| rest.lines().next()) else {
        let names: Vec<String> = pods(set).take(9).map(|pod| format!("\"{pod}\"")).collect();
        let lacks =
            format!("replicates asynchronously: add the argument --{STANDBYS}=ANY 1 ({}), or write `loss: lag`", names.join(","));
        return errors.extend((rules.loss == Loss::None).then_some(lacks));
    };
    let commit = words.replace('-', "_");
    let commit = commit.split("synchronous_commit=").nth(1).and_then(|rest| rest.split_whitespace().next());
    if let Some(level) = commit.filter(|level| rules.loss == Loss::None && ["off", "local", "false", "no", "0"].contains(level)) {
        warnings
            .push(format!("has synchronous_commit={level}, so no commit waits for a replica: remove it, or write `loss: lag`"));
    }
    let (method, names) = value.split_once('(').unwrap_or(("", value));
    let acks = method.split(|c: char| !c.is_ascii_digit()).find_map(|number| number.parse().ok()).unwrap_or(1);
    if rules.acks > acks {
        errors.push(format!("has {acks} of its replicas acknowledge a write, but `acks` is {}", rules.acks));
    }
    let names = names.split(')').next().unwrap_or_default();
    if names.contains('*') {
        warnings.push(format!("has `*` in {STANDBYS}, so pg_basebackup counts as a replica"));
    } else if (names.split(',').count() as u64) < set.replicas() {
        warnings.push(format!("does not name all of its pods in {STANDBYS}, so writes can stop although a replica runs"));
    } else if !names.contains('$')
        && let Some(pod) = pods(set).find(|pod| names.split(',').all(|name| name.trim_matches([' ', '"', '\'']) != pod))
    {
        warnings.push(format!("does not name {pod} in {STANDBYS}, so that pod confirms no write, and commits can hang"));
    }
}

fn pods(set: &Guarded<'_>) -> impl Iterator<Item = String> {
    let first = set.first_ordinal();
    (first..first.saturating_add(set.replicas())).map(|ordinal| format!("{}-{ordinal}", set.name))
}

/// The images, commands and arguments of its containers in small letters, one on each line.
fn words(set: &Guarded<'_>) -> String {
    let mut lines = Vec::new();
    for container in set.set.pod_spec().containers() {
        lines.extend(container.image().rsplit('/').next());
        lines.extend(container.command_and_args());
    }
    lines.join("\n").to_lowercase()
}
