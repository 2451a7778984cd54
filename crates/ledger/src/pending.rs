//! Why a pod does not start, in the words of Kubernetes, and what ends that. The status of the pod says it, or an Event does, such as of a missing Secret.

use jiff::Timestamp;

use crate::stored_sentences::runner::hook_failures;

/// Maximum bytes of a message of Kubernetes that are quoted. That of an image or a network may contain a whole answer of another program.
const MAX_QUOTED: usize = 400;
/// Fewer hexadecimal digits than in the id of a sandbox, which is another one in each attempt.
const MAX_HEX: usize = 11;

/// A container that a pod has or will have.
#[derive(Clone, Copy, Debug, Default)]
pub struct Container<'a> {
    /// Its name.
    pub name: &'a str,
    /// Whether it is an init container.
    pub is_init: bool,
    /// Reason and message of `state.waiting`.
    pub waits: Option<(&'a str, &'a str)>,
    /// Whether it is running.
    pub runs: bool,
    /// Whether it is a sidecar, which runs as long as the pod does. Other init containers are ready only when they have ended.
    pub is_sidecar: bool,
    /// The exit code of its last end, if it has ended.
    pub exit_code: Option<i32>,
}

/// What keeps a pod from starting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obstacle {
    /// What it is, as the rest of a sentence that begins with the pod.
    pub what: String,
    /// What ends it.
    pub then: String,
    /// What is known about it.
    pub kind: Kind,
}

/// What is known about an obstacle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// It is wrong, and the status says why.
    Explained,
    /// Only an Event says what it is.
    Vague,
    /// An init container is at work.
    Progress,
}

/// Says what keeps a pod from starting. `unscheduled` are reason and message of its condition `PodScheduled` if that is false.
#[must_use]
pub fn obstacle(unscheduled: Option<(&str, &str)>, containers: &[Container<'_>]) -> Option<Obstacle> {
    if let Some((reason, message)) = unscheduled {
        let gated = reason == "SchedulingGated";
        let then = if gated {
            "it is scheduled once its schedulingGates are removed"
        } else {
            "it starts once a node has room for it and its volumes"
        };
        return Some(Obstacle::new(format!("has no node: {}", quoted(message)), then));
    }
    let waits = |container: &&Container<'_>| container.waits.is_some_and(|(reason, _)| !is_vague(reason));
    let failed =
        |container: &&Container<'_>| container.exit_code.is_some_and(|code| code != 0) && (container.is_init || !container.runs);
    let specific = containers.iter().find(|container| waits(container) || failed(container));
    if let Some(container) = specific {
        return Some(container.obstacle());
    }
    if let Some(current) = containers.iter().find(|container| container.is_init && container.runs && !container.is_sidecar) {
        let what = format!("init container {} is still running", current.name);
        let then = "the pod starts once that container has finished; see its log";
        return Some(Obstacle { kind: Kind::Progress, ..Obstacle::new(what, then) });
    }
    let vague = containers.iter().find_map(|container| container.waits)?;
    Some(Obstacle { kind: Kind::Vague, ..Obstacle::new(vague.0.to_owned(), "`kubectl describe` shows its Events") })
}

/// The last output of the hook `init`, if the runner has written its failure into this termination message.
#[must_use]
pub fn why_init_failed(message: &str) -> Option<String> {
    let of_init = hook_failures(message).find(|failure| failure.stop_reason.is_none())?;
    Some(of_init.last_output.trim().replace(char::is_control, " ")).filter(|output| !output.is_empty())
}

/// Whether the scheduler has ruled out nodes because the pod's volume is bound to another one. Its words differ between versions of Kubernetes.
#[must_use]
pub fn is_stranded(what: &str) -> bool {
    ["PersistentVolume's node affinity", "volume node affinity conflict"].iter().any(|words| what.contains(words))
}

/// What to do about such a pod. The scheduler says the same if the volume's node is only cordoned or full, so a person has to check.
#[must_use]
pub fn stranded_advice(namespace: &str, set: &str, pod: &str, has_other_copy: bool) -> String {
    if !has_other_copy {
        return "the pod can only run where its volume is, which may have the only copy of the data. Make room there, or bring that node back".to_owned();
    }
    let command = replace_command(namespace, set, pod);
    format!("the pod can only run where its volume is. If that node or zone is gone for good, replace its PVCs: `{command}`")
}

/// The command that gives a pod new volumes.
#[must_use]
pub fn replace_command(namespace: &str, set: &str, pod: &str) -> String {
    format!("guardian volume replace -n {namespace} {set} --pod {pod}")
}

impl Obstacle {
    fn new(what: String, then: &str) -> Self {
        Self { what, then: then.to_owned(), kind: Kind::Explained }
    }

    /// The same in the words of the Event that explains it.
    #[must_use]
    pub fn explained(self, message: &str) -> Self {
        let then = "Kubernetes keeps retrying until the cause is fixed".to_owned();
        Self { what: message.to_owned(), then, ..self }
    }
}

impl Container<'_> {
    fn obstacle(&self) -> Obstacle {
        let Self { name, waits, exit_code, .. } = *self;
        let (reason, message) = waits.filter(|(reason, _)| !is_vague(reason)).unwrap_or_default();
        match reason {
            // The two follow each other.
            "ErrImagePull" | "ImagePullBackOff" | "ErrImageNeverPull" | "InvalidImageName" => {
                let reason = if reason == "ErrImagePull" { "ImagePullBackOff" } else { reason };
                let what = format!("container {name}: {reason}: {}", quoted(message));
                Obstacle::new(
                    what,
                    "it starts once the image can be pulled: correct its name in the template, or the credentials",
                )
            }
            "" | "CrashLoopBackOff" => {
                let code = exit_code.map(|code| code.to_string()).unwrap_or_default();
                let what = if reason.is_empty() {
                    format!("ended with exit code {code}")
                } else {
                    format!("{reason} (exit code {code})")
                };
                let then = format!("it is repeated until it succeeds, and `kubectl logs -c {name}` says why it fails");
                Obstacle::new(format!("container {name}: {what}"), &then)
            }
            _ => Obstacle::new(format!("container {name}: {reason}: {}", quoted(message)), "it starts once the cause is fixed"),
        }
    }
}

/// Whether a container waits for what comes before it, and no reason is given.
fn is_vague(reason: &str) -> bool {
    matches!(reason, "ContainerCreating" | "PodInitializing")
}

/// The Event of type `Warning` that explains why the containers of a pod are not created: the latest one. Each has its reason, its message and its time.
#[must_use]
pub fn complaint<'e>(events: impl IntoIterator<Item = (&'e str, &'e str, Option<Timestamp>)>) -> Option<String> {
    // The scheduler's are about the time before the pod had a node.
    let about = events.into_iter().filter(|(reason, ..)| !matches!(*reason, "FailedScheduling" | "BackOff" | "Unhealthy"));
    // The kubelet sums up after two minutes which volumes are missing, but not why.
    let is_summary = |message: &str| message.starts_with("Unable to attach or mount volumes");
    let latest = about.max_by_key(|(_, message, at)| (!is_summary(message), *at))?;
    Some(without_ids(&quoted(latest.1)))
}

/// On one line, and not too long.
fn quoted(message: &str) -> String {
    let mut text = message.split_whitespace().collect::<Vec<_>>().join(" ");
    text.truncate(text.floor_char_boundary(MAX_QUOTED));
    text
}

/// Without the ids that are different in each attempt.
fn without_ids(message: &str) -> String {
    let mut ids: Vec<&str> = message.split(|c: char| !c.is_ascii_hexdigit()).filter(|word| word.len() > MAX_HEX).collect();
    ids.sort_by_key(|id| std::cmp::Reverse(id.len()));
    ids.iter().fold(message.to_owned(), |text, id| text.replace(id, "..."))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn what(unscheduled: Option<(&str, &str)>, containers: &[Container<'_>]) -> String {
        obstacle(unscheduled, containers)
            .map(|found| if found.kind == Kind::Vague { format!("vague: {}", found.what) } else { found.what })
            .unwrap_or_default()
    }

    #[test]
    fn the_first_container_that_keeps_the_pod_from_starting_is_named() {
        let next = ("PodInitializing", "");
        let init = Container { name: "make", is_init: true, ..Container::default() };
        let (done, runs) = (Container { exit_code: Some(0), ..init }, Container { runs: true, ..init });
        let app = Container { name: "redis", waits: Some(next), ..Container::default() };
        let says = |reason, message| Container { waits: Some((reason, message)), ..app };
        for (containers, expected) in [
            (&[done, app][..], "vague: PodInitializing"),
            (&[runs, app], "init container make is still running"),
            (&[Container { is_sidecar: true, ..runs }, app], "vague: PodInitializing"),
            (&[Container { exit_code: Some(3), ..runs }, app], "container make: ended with exit code 3"),
            (
                &[Container { exit_code: Some(3), waits: Some(("CrashLoopBackOff", "back-off 40s")), ..init }, app],
                "container make: CrashLoopBackOff (exit code 3)",
            ),
            (&[done, says("ErrImagePull", "no such\nimage")], "container redis: ImagePullBackOff: no such image"),
            (
                &[done, says("CreateContainerConfigError", "secret \"a\" not found")],
                "container redis: CreateContainerConfigError: secret \"a\" not found",
            ),
            (&[Container { runs: true, exit_code: Some(1), ..app }][..], "vague: PodInitializing"),
            (&[Container { runs: true, waits: None, ..app }], ""),
        ] {
            assert_eq!(what(None, containers), expected, "{containers:?}");
        }
        assert_eq!(what(Some(("Unschedulable", "0/3 nodes are available")), &[app]), "has no node: 0/3 nodes are available");
        assert!(obstacle(Some(("SchedulingGated", "gates")), &[]).unwrap().then.contains("schedulingGates"));
    }

    #[test]
    fn the_event_that_names_the_reason_counts_and_not_the_summary_after_it() {
        let at = |second| Timestamp::from_second(second).ok();
        let volume = "MountVolume.SetUp failed for volume \"tls\" : secret \"app-tls\" not found";
        let events = [
            ("FailedScheduling", "0/3 nodes are available", at(9)),
            ("FailedMount", volume, at(5)),
            ("FailedMount", "Unable to attach or mount volumes: unmounted volumes=[tls]", at(7)),
            ("FailedCreatePodSandBox", "an earlier one", at(3)),
        ];
        assert_eq!(complaint(events).as_deref(), Some(volume));
        assert_eq!(complaint(events.into_iter().take(1)), None);
        let sandbox = "failed to setup network for sandbox \"0123456789abcdef0123\": no IP";
        let told = complaint([("FailedCreatePodSandBox", sandbox, None)]);
        assert_eq!(told.as_deref(), Some("failed to setup network for sandbox \"...\": no IP"), "the same in each attempt");
    }
}
