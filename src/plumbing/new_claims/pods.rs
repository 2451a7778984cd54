//! Runs the pods that look into new PVCs.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use guardian_backup::copy::first_look::{self, ANSWER_FILE, Content, IGNORED, LookingPod};
use guardian_backup::exchange::migration::{StartFailure, start_failure};
use guardian_backup::jobs::Limits;
use guardian_objects::{Pod, named, names};
use kube::api::ListParams;
use tokio::time::Instant;

use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::helper_pod::{HelperPod, USUAL_START};
use crate::plumbing::messages::printable;
use crate::plumbing::wait::{Found, Wait};

/// How long Kubernetes may take to end a pod.
const SOON: Wait = Wait::eagerly_within(Duration::from_mins(2));

/// What each PVC has, or why that is unknown.
type Contents = BTreeMap<String, Result<Content, String>>;

/// How one pod has fared.
enum Outcome {
    Answered(Vec<Content>),
    /// Its image cannot be pulled or has no shell, for example.
    Failed(String),
    Waiting(String),
}

pub(super) struct Pods<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) namespace: &'a str,
    /// The beginning of their names.
    pub(super) name: &'a str,
}

impl Pods<'_> {
    /// Returns the pods with resources that the namespace accepts. It fails before any PVC exists that nothing could look into.
    pub(super) async fn admit(&self, pods: &[LookingPod]) -> Result<Vec<LookingPod>, Failure> {
        self.remove().await?;
        let mut accepted = Vec::new();
        for pod in pods {
            accepted.push(self.with_accepted_limits(pod).await?);
        }
        Ok(accepted)
    }

    async fn with_accepted_limits(&self, pod: &LookingPod) -> Result<LookingPod, Failure> {
        let name = names::copies::looking_pod(self.name, 0);
        let sizes = [pod.limits, Some(Limits::NOTHING), Some(Limits::SMALL), None];
        let manifests = sizes.map(|limits| LookingPod { limits, ..pod.clone() }.manifest(&name));
        let accepted = self.pod(&name).admit(&manifests.each_ref().map(|manifest| &**manifest)).await?;
        Ok(LookingPod { limits: sizes.into_iter().nth(accepted).flatten(), ..pod.clone() })
    }

    const fn pod<'p>(&'p self, name: &'p str) -> HelperPod<'p> {
        HelperPod { cluster: self.cluster, namespace: self.namespace, name }
    }

    /// Runs the pods. One that cannot tell gets another attempt with the guardian's image, or in the group 0.
    pub(super) async fn look(&self, mut pods: Vec<LookingPod>, within: Duration) -> Result<Contents, Failure> {
        let mut contents = Contents::new();
        while !pods.is_empty() {
            let outcomes = self.run(&pods, within).await;
            self.remove().await?;
            for (pod, outcome) in std::mem::take(&mut pods).into_iter().zip(outcomes?) {
                match &outcome {
                    Outcome::Answered(found) => contents.extend(pod.claims.iter().cloned().zip(found.iter().copied().map(Ok))),
                    Outcome::Failed(why) | Outcome::Waiting(why) => {
                        for claim in &pod.claims {
                            contents.entry(claim.clone()).or_insert_with(|| Err(printable(why)));
                        }
                    }
                }
                pods.extend(self.next_attempt(pod, &outcome).await);
            }
            if contents.values().any(|content| *content == Ok(Content::Files)) {
                break;
            }
        }
        Ok(contents)
    }

    async fn next_attempt(&self, pod: LookingPod, outcome: &Outcome) -> Option<LookingPod> {
        match outcome {
            Outcome::Answered(found) if found.contains(&Content::Unreadable) && !pod.joins_root_group => {
                Some(LookingPod { joins_root_group: true, ..pod })
            }
            Outcome::Failed(_) if pod.guardian_image.is_none() => {
                let image = self.cluster.image().await.or_else(|| pod.image_of_runner())?;
                Some(LookingPod { guardian_image: Some(image), ..pod })
            }
            _ => None,
        }
    }

    async fn run(&self, pods: &[LookingPod], within: Duration) -> Result<Vec<Outcome>, Failure> {
        let names: Vec<String> = (0..pods.len()).map(|number| names::copies::looking_pod(self.name, number)).collect();
        for (pod, name) in pods.iter().zip(&names) {
            self.pod(name).create(&[&pod.manifest(name), &pod.clone().without_requests().manifest(name)]).await?;
        }
        let began = Instant::now();
        let mut outcomes = Vec::new();
        let observe = async || {
            let stored = self.stored().await?;
            outcomes = pods.iter().zip(&names).map(|(pod, name)| Outcome::of(pod, name, &stored)).collect();
            let waiting = outcomes.iter().find_map(|outcome| if let Outcome::Waiting(why) = outcome { Some(why) } else { None });
            Ok(match waiting {
                Some(why) if began.elapsed() > USUAL_START => Found::Pending(printable(why)),
                _ => Found::when(waiting.is_none()),
            })
        };
        Wait::eagerly_within(within).poll(|why| say!("Waiting for a look into the new PVCs: {why}"), observe).await?;
        Ok(outcomes)
    }

    /// Deletes the pods, also those of a command that was killed, and waits until they are gone.
    pub(super) async fn remove(&self) -> Result<(), Failure> {
        let delete = async || {
            let stored = self.stored().await?;
            for pod in stored.iter().filter(|pod| !pod.is_deleted()) {
                self.cluster.delete(pod).await?;
            }
            Ok(Found::when(stored.is_empty()))
        };
        let late = |_| format!("the pods with the label {} in {} do not end", names::FIRST_LOOK, self.namespace);
        SOON.poll(|_| (), delete).await?.or_fail(late)
    }

    async fn stored(&self) -> Result<Vec<Pod>, Failure> {
        let labelled = ListParams::default().labels(&format!("{}=true", names::FIRST_LOOK));
        let mut pods: Vec<Pod> = self.cluster.read_all("pods", self.namespace, &labelled).await?;
        pods.retain(|pod| first_look::is_pod_of(self.name, pod.name()));
        Ok(pods)
    }
}

impl Outcome {
    fn of(planned: &LookingPod, name: &str, stored: &[Pod]) -> Self {
        let Some(pod) = named(stored, name) else {
            return Self::Failed(format!("the pod {name} was deleted"));
        };
        if first_look::is_over(pod) {
            let silent = || {
                Self::Failed(format!("the pod {name} has ended without an answer. If its image has no `sh`, set `inject.shell`"))
            };
            return planned.answer(pod).map_or_else(silent, Self::Answered);
        }
        match start_failure(pod) {
            Some(StartFailure::NotCreated(why) | StartFailure::Crashes(why, _)) => Self::Failed(why),
            None => Self::Waiting(format!(
                "the pod {name} has not started. {}",
                pod.why_unschedulable().unwrap_or("Its events say why")
            )),
        }
    }
}

/// Answers in a pod with the guardian's image, as the script does in the others.
pub(crate) fn answer_for(folders: &[PathBuf]) -> Result<(), Failure> {
    let words: Vec<&str> = folders.iter().map(|folder| content_of(folder).unwrap_or(Content::Unreadable).word()).collect();
    Ok(fs::write(ANSWER_FILE, words.join("\n"))?)
}

fn content_of(folder: &Path) -> io::Result<Content> {
    for entry in fs::read_dir(folder)? {
        let name = entry?.file_name();
        if !IGNORED.iter().any(|ignored| name == *ignored) {
            return Ok(Content::Files);
        }
    }
    Ok(Content::Empty)
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use guardian_test_json::text;

    use super::*;

    #[test]
    fn the_script_without_any_program_and_the_guardian_find_the_same() {
        let manifest = LookingPod::default().manifest("pod");
        let container = &manifest.as_json()["spec"]["initContainers"][0];
        for (path, expected) in [
            ("volume", Content::Empty),
            ("volume/lost+found", Content::Empty),
            ("volume/pg", Content::Files),
            ("volume/.guardian-exchange", Content::Files),
            ("volume/*", Content::Files),
            ("elsewhere", Content::Unreadable),
        ] {
            let root = tempfile::tempdir().unwrap();
            let [volume, answer] = ["volume", "answer"].map(|name| root.path().join(name));
            fs::create_dir_all(root.path().join(path)).unwrap();
            let mut script = Command::new("/bin/sh");
            script.args(["-c", text(container, "/command/2"), "sh"]).arg(&volume);
            script
                .env("PATH", root.path())
                .env("GUARDIAN_IGNORED", text(container, "/env/0/value"))
                .env("GUARDIAN_ANSWER", &answer);
            assert!(script.status().unwrap().success());
            assert_eq!(fs::read_to_string(answer).unwrap().trim(), expected.word(), "{path}");
            assert_eq!(content_of(&volume).unwrap_or(Content::Unreadable), expected, "{path}");
        }
    }
}
