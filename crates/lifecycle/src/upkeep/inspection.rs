//! Keeps what the policy's command `inspect` has printed in the ledger, where `status`, the metrics and the webhook read it.
//!
//! A finding stays until its pod answers without it, so a restart of the pod or of the controller does not hide it.

mod failing;

use std::collections::{BTreeMap, BTreeSet};

use guardian_ledger::{Inspected, Inspection, Record, Reported, Server, Verdict};
use guardian_policy::Policy;
use guardian_policy::finding::{
    DATA_NOT_ON_VOLUME, LOSES_WRITES, NO_STOP_SIGNAL, NOT_CHECKED, NOT_PERSISTENT, PASSWORD_REJECTED,
};
use guardian_recognition::PreStop;

use super::{roles, stop_signal};
use crate::driver::change::Change;
use crate::driver::step::Step;
use crate::driver::view::{Decision, View};

/// The name in the history.
const NAME: &str = "inspect";
/// The most findings of all pods that the ledger keeps.
const MOST_FINDINGS: usize = 16;

pub(crate) fn store(view: &View<'_>, decision: &mut Decision) {
    let (Some(policy), before) = (view.policy, &view.ledger.inspection) else { return };
    let answers = answers(view);
    let mut now = match policy.inspect {
        Some(_) => Inspection {
            server: server(&answers, view, policy).or_else(|| before.server.clone()),
            findings: findings(&answers, view),
            shards: shards(&answers, view),
            ..before.clone()
        },
        None => Inspection::default(),
    };
    now.failing = failing::checks(view, policy);
    if now != *before {
        let record = record(view, NAME, &recorded(before), &recorded(&now));
        decision.steps.push(Step::Note { change: Change::Inspection(Box::new(now)), record });
    }
}

fn recorded(inspection: &Inspection) -> Vec<&Reported> {
    inspection.problems().chain(&inspection.failing).collect()
}

type Answers<'v> = BTreeMap<u32, &'v Inspected>;

/// A pod that is not ready counts only if it has run on its volume before. Its probe may fail for a rejected password, whereas a new
/// volume has no accounts yet.
fn answers<'v>(view: &View<'v>) -> Answers<'v> {
    let observed = view.observed;
    let counts = |ordinal: u32| {
        let volume = observed.volumes.get(&ordinal).map(|volume| &volume.uid);
        let has_run = volume.is_some() && view.ledger.answered.get(&ordinal).is_some_and(|start| start.volume.as_ref() == volume);
        has_run || observed.pods.get(&ordinal).is_some_and(|pod| pod.ready)
    };
    observed.inspected.iter().filter(|(ordinal, _)| counts(**ordinal)).map(|(ordinal, answer)| (*ordinal, answer)).collect()
}

/// What the primary has said. Without a single one, as in Redis Cluster or in a StatefulSet of replicas, the limits of all pods count.
fn server(answers: &Answers<'_>, view: &View<'_>, policy: &Policy) -> Option<Server> {
    let primary = roles::primary(view.observed, policy);
    let leading = answers.iter().filter(|(ordinal, _)| primary.is_none_or(|primary| primary == **ordinal));
    // A server that rejects the login has said nothing about itself.
    let servers = leading.map(|(_, answer)| answer.server.clone()).filter(|server| *server != Server::default());
    servers.reduce(|mut all, other| {
        all.settings.extend(other.settings);
        let known: BTreeSet<String> = all.blocks.iter().map(|limit| limit.release.clone()).collect();
        all.blocks.extend(other.blocks.into_iter().filter(|limit| !known.contains(&limit.release)));
        all
    })
}

/// A pod that does not answer keeps its shard, because its data has not moved.
fn shards(answers: &Answers<'_>, view: &View<'_>) -> BTreeMap<u32, String> {
    let mut shards = view.ledger.inspection.shards.clone();
    for (ordinal, answer) in answers {
        if let Some(shard) = &answer.shard {
            shards.insert(*ordinal, shard.clone());
        } else if !answer.is_partial {
            shards.remove(ordinal);
        }
    }
    let ordinals = &view.observed.set.ordinals;
    shards.retain(|ordinal, _| ordinals.contains(ordinal) || ordinals.is_empty());
    shards
}

fn findings(answers: &Answers<'_>, view: &View<'_>) -> Vec<Reported> {
    let ordinals = &view.observed.set.ordinals;
    let mut all = view.ledger.inspection.findings.clone();
    let may_hold = |rule: &str, ordinal: &u32| answers.get(ordinal).is_none_or(|answer| leaves_open(answer, rule));
    for finding in &mut all {
        // At zero replicas, the data and its problems are still there.
        finding.pods.retain(|ordinal| may_hold(&finding.rule, ordinal) && (ordinals.contains(ordinal) || ordinals.is_empty()));
    }
    for (ordinal, answer) in answers.iter().filter(|(ordinal, _)| ordinals.contains(ordinal)) {
        for (rule, text) in &findings_of_pod(*ordinal, answer, view) {
            match all.iter_mut().find(|known| known.rule == *rule && known.text == *text) {
                Some(known) => drop(known.pods.insert(*ordinal)),
                None => all.push(Reported {
                    rule: rule.clone(),
                    text: text.clone(),
                    pods: [*ordinal].into(),
                    since: view.now,
                    ..Reported::default()
                }),
            }
        }
    }
    all.retain(|finding| !finding.pods.is_empty());
    all.truncate(MOST_FINDINGS);
    all
}

/// Whether an answer says nothing about a rule. A script that has found the server's folder has also checked the volume and the passwords.
fn leaves_open(answer: &Inspected, rule: &str) -> bool {
    let is_checked = answer.server.folder.is_some() && [DATA_NOT_ON_VOLUME, PASSWORD_REJECTED, NOT_CHECKED].contains(&rule);
    let is_reported_anew = rule != NOT_CHECKED && answer.findings.iter().any(|(reported, _)| reported == rule);
    answer.is_partial && !is_checked && !is_reported_anew
}

/// What a pod has reported, and what its `spec` says about its data folder. A cache needs no volume, and neither
/// does a replica of a StatefulSet without PVCs, which copies the data again.
fn findings_of_pod(ordinal: u32, answer: &Inspected, view: &View<'_>) -> Vec<(String, String)> {
    let mut findings = Vec::from_iter(answer.findings.iter().cloned());
    let (Some(policy), Some(pod)) = (view.policy, view.observed.pods.get(&ordinal)) else { return findings };
    let is_built_in = policy.engine().is_some();
    // An entry point may run a temporary server under its shell before the pod is ready.
    let is_starting = !pod.ready && !stop_signal::lacks_signal(view.ledger, ordinal);
    if is_starting || view.observed.set.pre_stop == PreStop::Own {
        findings.retain(|(rule, _)| rule != NO_STOP_SIGNAL);
    }
    if policy.cache {
        findings.retain(|(rule, _)| !is_built_in || rule != LOSES_WRITES);
    }
    let may_be_replica = policy.role.is_some() && pod.role.as_deref().is_none_or(|role| !policy.is_primary(role));
    if policy.cache || may_be_replica {
        findings.retain(|(rule, _)| !is_built_in || rule != NOT_PERSISTENT);
    }
    if policy.cache || may_be_replica && view.observed.set.claim_mounts().next().is_none() {
        findings.retain(|(rule, _)| !is_built_in || rule != DATA_NOT_ON_VOLUME);
    } else if findings.iter().all(|(rule, _)| rule != DATA_NOT_ON_VOLUME) {
        let container = policy.container.as_ref().unwrap_or(&pod.first_container);
        // A built-in script may print a symbolic link of the image, which is below no mount.
        let folders = answer.server.folders().filter(|folder| !is_built_in || pod.volumes.keeps(container, folder).is_some());
        findings.extend(pod.volumes.folder_outside(container, folders).map(|text| (DATA_NOT_ON_VOLUME.to_owned(), text)));
    }
    findings
}

/// The record of the first rule that is newly broken, or else of those that no longer are.
pub(super) fn record(view: &View<'_>, name: &str, before: &[&Reported], now: &[&Reported]) -> Option<Record> {
    let lacks = |other: &[&Reported], finding: &Reported| other.iter().all(|known| known.rule != finding.rule);
    if let Some(new) = now.iter().find(|finding| lacks(before, finding)) {
        return Some(Record::new(name, &"ProblemFound", Verdict::Noted, new.text.clone(), view.now));
    }
    let gone: BTreeSet<&str> = before.iter().filter(|finding| lacks(now, finding)).map(|finding| finding.rule.as_str()).collect();
    let message = format!("no pod reports this any more: {}", Vec::from_iter(gone.iter().copied()).join(", "));
    (!gone.is_empty()).then(|| Record::new(name, &"ProblemGone", Verdict::Noted, message, view.now))
}

#[cfg(test)]
mod tests {
    use guardian_ledger::Inspected;
    use serde_json::json;

    use crate::tests::example::{Example, policy_of};

    const REJECTED: &str = "version: MySQL 8.0.40\nerror: The server rejects app. [password-rejected]";
    const WELL: &str = "version: MySQL 8.0.40";

    fn cluster() -> Example {
        let mut example = Example::at_rest(2);
        example.policy = Some(policy_of("role: {command: [role]}\ninspect: {command: [inspect]}"));
        for (ordinal, pod) in &mut example.observed.pods {
            pod.role = Some(if *ordinal == 1 { "primary" } else { "replica" }.to_owned());
        }
        example
    }

    /// Returns the problems as `status` shows them.
    fn hear(example: &mut Example, heard: &[(u32, &str)]) -> Vec<String> {
        example.later(30);
        example.observed.inspected =
            heard.iter().map(|(ordinal, output)| (*ordinal, Inspected::parse(output).unwrap())).collect();
        example.pass();
        example.ledger.state.inspection.problems().map(|problem| problem.describe("db")).collect()
    }

    #[test]
    fn a_problem_stays_until_its_pod_answers_without_it() {
        let mut example = cluster();
        let both = hear(&mut example, &[(0, REJECTED), (1, REJECTED)]);
        assert_eq!(both, ["db-0, db-1: The server rejects app."]);
        assert_eq!(hear(&mut example, &[]), both);
        assert!(hear(&mut example, &[(0, WELL)])[0].starts_with("db-1: "));
        assert_eq!(hear(&mut example, &[(1, WELL)]), [""; 0]);
    }

    #[test]
    fn a_partial_answer_ends_only_what_it_has_checked() {
        let mut example = cluster();
        hear(&mut example, &[(0, "warning: It fails. [archive-fails]\nerror: It rejects app. [password-rejected]")]);
        assert_eq!(hear(&mut example, &[(0, "folder: /data\npartial: it has just started")]), ["db-0: It fails."]);
        assert_eq!(
            hear(&mut example, &[(0, "warning: It hangs. [archive-fails]\npartial: a query has failed")]),
            ["db-0: It hangs."]
        );
        assert_eq!(hear(&mut example, &[(0, "folder: /data")]), [""; 0]);
    }

    #[test]
    fn a_folder_beside_the_volume_is_a_problem() {
        let mut example = cluster();
        example.observed.set.mounts.0.push(crate::Mount { container: "db".into(), volume: "data".into(), path: "/data".into() });
        let mounts = [json!({"name": "data", "mountPath": "/data"}), json!({"name": "scratch", "mountPath": "/data/tmp"})];
        let volumes = [json!({"name": "data", "persistentVolumeClaim": {}}), json!({"name": "scratch", "emptyDir": {}})];
        let mounts = mounts.map(guardian_objects::Mount::from_json);
        let volumes = volumes.map(guardian_objects::Volume::from_json);
        for pod in example.observed.pods.values_mut() {
            pod.volumes.add(&pod.first_container, &mounts, &volumes);
        }
        assert_eq!(hear(&mut example, &[(0, "folder: /data/tmp/a")]).len(), 1);
        let problems = hear(&mut example, &[(0, "folder: /data2\nfolder: /data/a"), (1, "folder: /data/a")]);
        assert!(problems.concat().starts_with("db-0: The folder /data2 is on no PVC"), "{problems:?}");
    }

    #[test]
    fn a_timeout_is_named_and_ends_no_problem() {
        let mut example = cluster();
        hear(&mut example, &[(1, REJECTED)]);
        example.observed.inspected = [(1, Inspected::with_timeout(None, "inspect"))].into();
        example.pass();
        let inspection = &example.ledger.state.inspection;
        assert!(inspection.problems().count() == 1 && inspection.server.is_some());
        assert!(inspection.unchecked().any(|note| note.text.contains("`inspect` was killed at its timeout")));
        hear(&mut example, &[(1, WELL)]);
        assert_eq!(example.ledger.state.inspection.findings, []);
    }

    #[test]
    fn the_same_answers_write_nothing_and_what_was_not_checked_is_no_problem() {
        let mut example = cluster();
        let answers = [(0, "warning: Everybody is trusted. [not-checked]"), (1, REJECTED)];
        assert_eq!(hear(&mut example, &answers).len(), 1);
        let stored = example.ledger.clone();
        hear(&mut example, &answers);
        assert_eq!((&example.ledger, stored.state.inspection.unchecked().count()), (&stored, 1));
    }

    #[test]
    fn the_facts_are_the_primarys_and_go_with_the_command() {
        let mut example = cluster();
        let version = |example: &Example| example.ledger.state.inspection.server.clone().and_then(|server| server.version);
        hear(&mut example, &[(0, "version: MySQL 8.4.3"), (1, WELL)]);
        hear(&mut example, &[(0, "version: MySQL 8.4.3")]);
        hear(&mut example, &[(1, "error: It rejects root. [password-rejected]")]);
        assert_eq!(version(&example).as_deref(), Some("MySQL 8.0.40"));
        example.policy = Some(policy_of("role: {command: [role]}"));
        example.pass();
        assert_eq!(version(&example), None);
    }

    #[test]
    fn a_pod_that_is_not_ready_is_heard_only_on_a_volume_on_which_it_has_run() {
        for has_run in [true, false] {
            let mut example = cluster();
            example.observed.set.has_volumes = true;
            example.new_volume(0);
            let volume = example.observed.volumes[&0].uid.clone();
            example.ledger.state.answered.get_mut(&0).unwrap().volume = Some(if has_run { volume } else { "other".to_owned() });
            example.observed.pods.get_mut(&0).unwrap().ready = false;
            assert_eq!(hear(&mut example, &[(0, REJECTED)]).len(), usize::from(has_run));
        }
    }

    #[test]
    fn without_a_single_primary_the_settings_of_every_pod_count() {
        let mut example = cluster();
        example.observed.pods.values_mut().for_each(|pod| pod.role = None);
        hear(&mut example, &[(0, "setting: appendonly yes"), (1, "setting: appendonly no")]);
        assert_eq!(example.ledger.state.inspection.server.unwrap().settings.len(), 2);
    }
}
