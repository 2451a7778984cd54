//! What `guardian scan --exec` asks the running pods, and what their answers mean.

use std::collections::{BTreeMap, BTreeSet};

use guardian_ledger::stored_sentences::consequence_and_remedy;
use guardian_objects::{Pod, names};
use guardian_policy::finding::{
    self, CANNOT_BE_BACKED_UP, DATA_NOT_ON_VOLUME, LOSES_WRITES, Line, NOT_CHECKED, NOT_PERSISTENT, Severity,
};
use guardian_policy::{Logic, Policy};
use guardian_recognition::rules::rule;

use super::data::IN_THAT_ORDER;
use super::risk::risk_of;
use super::risk::{HIGH, MEDIUM, Risk, for_a_cache};
use super::subject::Subject;
use super::{Database, Report, storage};
use crate::draft::{self, Objects, Wishes};

/// From these percentages on, a disk is reported.
const FULL: [(u8, Severity); 2] = [(90, HIGH), (80, MEDIUM)];

/// What the pods of a database can be asked.
#[derive(Debug)]
pub struct Questions {
    /// The built-in basic policy, for its commands `role` and `preflight`. No command of a policy in the cluster is run.
    pub policy: Option<Policy>,
    /// The container of the server.
    pub container: String,
    /// The paths of its persistent volumes.
    pub folders: Vec<String>,
    /// The running pods, each with the folder of a shell that the guardian has copied into it.
    pub pods: Vec<(String, Option<&'static str>)>,
    is_redis: bool,
}

impl Questions {
    pub(super) fn for_pods_of(subject: &Subject<'_>) -> Self {
        let policy = || {
            let wishes = Wishes { engine: Some(subject.found.basic().ok()?), ..Wishes::default() };
            let text = draft::write(&Objects::new(subject.set, subject.around.clone()), wishes).ok()?.text?;
            guardian_policy::parse("scan", &BTreeMap::from([(names::POLICY_KEY.to_owned(), text)])).ok()
        };
        let shell = |pod: &Pod| {
            let has_one = pod.spec().init_containers().iter().any(|init| init.name() == names::INIT_SHELL);
            has_one.then_some(names::SHELL_PATH)
        };
        let running = subject.pods(subject.set).into_iter().filter(|pod| pod.phase() == "Running");
        Self {
            policy: policy(),
            is_redis: subject.found.database.has(Logic::Redis),
            container: subject.found.container.name().to_owned(),
            folders: storage::mounts(subject).iter().filter(|mount| mount.lasts).map(|mount| mount.path.to_owned()).collect(),
            pods: running.map(|pod| (pod.name().to_owned(), shell(pod))).collect(),
        }
    }
}

/// What one pod has printed for each command, or why that has failed. `None` if there is no such command.
#[derive(Debug, Default)]
pub struct Answer {
    /// The name of the pod.
    pub pod: String,
    /// For `role`.
    pub role: Option<Result<String, String>>,
    /// For `preflight`.
    pub preflight: Option<Result<String, String>>,
    /// For `df -P` with the [folders](Questions::folders).
    pub disks: Option<Result<String, String>>,
}

impl Report {
    /// Adds the answers of the pods. There is one list for each of the `databases`, in their order.
    pub fn add_answers(&mut self, answers: Vec<Vec<Answer>>) {
        for (database, answers) in self.databases.iter_mut().zip(answers) {
            let gaps = database.add_answers(&answers);
            self.not_checked.extend(gaps.into_iter().map(|gap| format!("{}: {gap}", database.full_name())));
        }
        self.sort();
    }
}

/// The pods that have said each sentence.
type Said<K> = BTreeMap<K, BTreeSet<String>>;

impl Database {
    /// Returns what could not be checked.
    fn add_answers(&mut self, answers: &[Answer]) -> Vec<String> {
        let (mut findings, mut gaps): (Said<Line<'_>>, Said<&str>) = Default::default();
        for answer in answers {
            let failures =
                [&answer.role, &answer.preflight, &answer.disks].into_iter().flatten().filter_map(|result| result.as_ref().err());
            let (risks, mut doubts) = lines(printed(answer.preflight.as_ref()));
            // One cause usually makes several commands fail.
            doubts.extend(failures.map(String::as_str).take(usize::from(doubts.is_empty())));
            for doubt in doubts {
                gaps.entry(doubt).or_default().insert(answer.pod.clone());
            }
            for line in risks {
                findings.entry(line).or_default().insert(answer.pod.clone());
            }
            let role = printed(answer.role.as_ref()).split_whitespace().next();
            self.roles.extend(role.map(|role| (answer.pod.clone(), role.to_owned())));
        }
        if gaps.is_empty() && !answers.is_empty() && answers.iter().all(|answer| answer.preflight.is_some()) {
            // The servers know their settings better than the manifests do.
            self.risks.retain(|risk| ![rule::CRASH_LOSES_WRITES, rule::NOT_PERSISTENT].contains(&risk.rule));
            self.restart_empties = self.risks.iter().any(|risk| risk.rule == rule::DATA_NOT_ON_VOLUME);
        }
        for (line, pods) in findings {
            self.add_line(line, &pods);
        }
        self.risks.extend(fullest_disk(answers));
        if self.questions.is_none() {
            return vec!["The pods of a Deployment are not asked.".to_owned()];
        }
        let missing = usize::try_from(self.replicas).unwrap_or(usize::MAX).saturating_sub(answers.len());
        let not_running =
            (missing > 0).then(|| format!("{missing} of its pods do not run, or could not be listed, so they were not asked."));
        gaps.into_iter()
            .map(|(gap, pods)| format!("{} could not be asked everything: {gap}", listed(&pods)))
            .chain(not_running)
            .collect()
    }

    fn add_line(&mut self, line: Line<'_>, pods: &BTreeSet<String>) {
        let rule = line.rule.unwrap_or_default();
        if rule == CANNOT_BE_BACKED_UP {
            // It matters only if nothing else makes backups.
            let unprotected = self.risks.iter_mut().filter(|risk| risk.rule == rule::NO_BACKUP_FOUND);
            unprotected.for_each(|risk| line.text.clone_into(&mut risk.remedy));
            return;
        }
        let is_loss = [DATA_NOT_ON_VOLUME, NOT_PERSISTENT, LOSES_WRITES].contains(&rule);
        self.restart_empties |= [DATA_NOT_ON_VOLUME, NOT_PERSISTENT].contains(&rule);
        if is_loss && self.risks.iter().any(|risk| risk.rule == rule::DATA_NOT_ON_VOLUME) {
            return;
        }
        let severity = if is_loss && self.cache { for_a_cache(line.weight()) } else { line.weight() };
        let (consequence, remedy) = consequence_and_remedy(line.text);
        let is_redis = self.questions.as_ref().is_some_and(|questions| questions.is_redis);
        let more = if is_redis && [NOT_PERSISTENT, LOSES_WRITES].contains(&rule) { IN_THAT_ORDER } else { "" };
        let remedy = format!("{remedy} {more}");
        self.risks.push(risk_of(severity, rule::PREFLIGHT, format!("{}: {consequence}.", listed(pods)), remedy.trim()));
    }
}

fn printed(result: Option<&Result<String, String>>) -> &str {
    result.and_then(|result| result.as_deref().ok()).unwrap_or_default()
}

fn listed(pods: &BTreeSet<String>) -> String {
    pods.iter().map(String::as_str).collect::<Vec<_>>().join(", ")
}

/// The risks in the output of `preflight`, and its complaints about what it could not do.
fn lines(output: &str) -> (Vec<Line<'_>>, Vec<&str>) {
    let findings = output.lines().filter_map(finding::parse_line).filter(|line| line.severity != Severity::Ok);
    let (doubts, risks): (Vec<_>, Vec<_>) = findings.partition(|line| line.rule == Some(NOT_CHECKED));
    (risks, doubts.into_iter().map(|line| line.text).collect())
}

fn fullest_disk(answers: &[Answer]) -> Option<Risk> {
    let disk = |line: &str| {
        let (before, path) = line.split_once("% ")?;
        Some((before.rsplit(' ').next()?.parse::<u8>().ok()?, path.trim().to_owned()))
    };
    let disks =
        answers.iter().flat_map(|answer| printed(answer.disks.as_ref()).lines().filter_map(disk).map(|disk| (disk, &answer.pod)));
    let ((percent, path), pod) = disks.max()?;
    let (_, severity) = FULL.into_iter().find(|(from, _)| percent >= *from)?;
    let consequence = format!("Writes fail when the disk is full, and {path} in {pod} is {percent} % full.");
    Some(risk_of(severity, rule::DISK_NEARLY_FULL, consequence, "Enlarge the PVC, or delete data."))
}
