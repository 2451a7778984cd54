//! Which pods do not have the current list of members, and why.

use std::collections::BTreeMap;

use guardian_cluster::mutex::Mutex;
use guardian_cluster::set_key::SetKey;
use guardian_hook::protocol::{MEMBERS, PUT_TAKES, RunResult, Sample};
use guardian_policy::probe::{End, Failure, output};

use super::query::{Container, ContainerQueries, Query};

/// The pods whose last update failed.
#[derive(Default)]
pub(super) struct MembersFiles(Mutex<Failures>);

/// By StatefulSet and UID of the pod: the pod's name and the reason.
type Failures = BTreeMap<SetKey, BTreeMap<String, (String, String)>>;

impl MembersFiles {
    /// Forgets the failures of pods that no longer get the list, or whose container is not running.
    pub(super) fn keep(&self, set: &SetKey, asked: &BTreeMap<Container, ContainerQueries>) {
        let is_told = |uid: &str| {
            asked.iter().any(|(container, asking)| {
                container.pod_uid == uid && asking.runs && asking.queries.iter().any(Query::is_members)
            })
        };
        let mut all = self.0.lock();
        if let Some(failed) = all.get_mut(set) {
            failed.retain(|uid, _| is_told(uid));
            if failed.is_empty() {
                all.remove(set);
            }
        }
    }

    /// Stores the result of writing the list. Returns whether that changes anything.
    pub(super) fn hear(&self, set: &SetKey, (pod_uid, pod): (&str, &str), answer: Result<&Sample, Failure>) -> bool {
        let failure = answer.and_then(written).err();
        let mut all = self.0.lock();
        let Some(Failure { why, .. }) = failure else {
            let was = all.get_mut(set).and_then(|failed| failed.remove(pod_uid));
            if was.is_some() {
                tracing::info!(namespace = set.namespace, set = set.name, pod, "the pod's list of members is current again");
            }
            return was.is_some();
        };
        let failed = all.entry(set.clone()).or_default();
        if failed.contains_key(pod_uid) {
            return false;
        }
        tracing::warn!(namespace = set.namespace, set = set.name, pod, why, "the pod's list of members cannot be updated");
        failed.insert(pod_uid.to_owned(), (pod.to_owned(), why));
        true
    }

    /// The reason for the first such pod by name. It is the first failure of that pod, because otherwise every change of wording would count
    /// as a change.
    pub(super) fn why_not(&self, set: &SetKey) -> Option<String> {
        let all = self.0.lock();
        let (pod, why) = all.get(set)?.values().min()?;
        Some(format!("{MEMBERS} of pod {pod} is not current: {why}"))
    }
}

/// Whether the list was written. A runner from before this subcommand exits with 2, as for anything that it does not know.
fn written(answer: &Sample) -> Result<(), Failure> {
    if answer.result == (RunResult::Exited { code: 2 }) && !answer.stderr.text.contains(PUT_TAKES) {
        let why = "the runner is too old to know the file: the next template change brings a newer one".to_owned();
        return Err(Failure { end: End::Unable, why });
    }
    output(answer).map(drop).map_err(|failure| Failure { why: format!("the command that writes it {}", failure.why), ..failure })
}
