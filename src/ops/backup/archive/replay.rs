//! A pod with the database's image, in which a base backup is unpacked and the log is replayed. It gets all files through exec, and
//! never the credentials of the repository.

use std::time::Duration;

use guardian_core::backup::archive::pods::{self, CONTAINER, REPLAY, Replay};
use guardian_core::backup::archive::{BASE_FILE, Recovery};
use guardian_core::kubernetes::name;
use guardian_core::quantity::counted;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader};

use super::files::Framing;
use super::store::send_log;
use super::{FIND_SETTING, script};
use crate::cluster::if_unchanged;
use crate::ops::backup::restic::Restic;
use crate::ops::backup::step::unless_stopped;
use crate::ops::backup::upload::Upload;
use crate::ops::cluster::{Cluster, call};
use crate::ops::failure::Failure;
use crate::ops::messages::{Excerpt, printable};
use crate::ops::settled::container_status;
use crate::ops::wait::{self, Found};

/// How long a pod may take to start, or to go.
const START: Duration = Duration::from_mins(30);
/// The line with which a step says that it needs no more input.
const ENDED: &str = "ended";

/// What a step reads.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Input {
    Nothing,
    Files,
    Log,
}

/// One restore in one pod.
pub(crate) struct Replayer<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) namespace: &'a str,
    pub(crate) restic: &'a Restic,
    pub(crate) recovery: &'a Recovery,
    pub(crate) replay: Replay,
}

impl Replayer<'_> {
    pub(crate) fn pod(&self) -> &str {
        name(&self.replay.pod)
    }

    /// Starts the pod, and leaves a private server in it that has the data of the moment.
    pub(crate) async fn restore(&self) -> Result<(), Failure> {
        let Recovery { base, pieces, moment, .. } = self.recovery;
        unless_stopped(&self.restic.stop, self.start()).await?;
        self.step("prepare", "", Input::Nothing).await?;
        say!("Unpacking the base backup of {:.0} in {}/{}.", base.time, self.namespace, self.pod());
        self.step("unpack", "", Input::Files).await?;
        let segments = pieces.iter().map(|piece| piece.names.len()).sum::<usize>();
        say!("Replaying up to {} of the log, until {moment}.", counted(segments, "segment"));
        self.step("replay", "", Input::Log).await.map(drop)
    }

    /// Asks the private server.
    pub(crate) async fn query(&self, query: &str) -> Result<String, Failure> {
        self.step("query", query, Input::Nothing).await
    }

    /// Sets the pod's passwords, stops the private server, and moves the data to where the chart expects it.
    pub(super) async fn install(&self) -> Result<(), Failure> {
        self.step("install", "", Input::Nothing).await?.lines().for_each(|line| say!("{}", printable(line)));
        Ok(())
    }

    /// Deletes the pod, also one that an earlier restore has left, and waits until it is gone.
    pub(super) async fn remove(&self) -> Result<(), Failure> {
        wait::until("the end of the pod", START, async || delete(self.cluster, self.namespace, self.pod(), REPLAY).await).await
    }

    async fn start(&self) -> Result<(), Failure> {
        create(self.cluster, self.namespace, &self.replay.pod).await?;
        wait::until(&format!("the pod {}", self.pod()), START, async || {
            let pod: Pod = self.cluster.find(self.namespace, self.pod()).await?.ok_or("the pod of the restore was deleted")?;
            let state = container_status(&pod, CONTAINER).and_then(|status| status.state.clone()).unwrap_or_default();
            if state.terminated.is_some() {
                return Err(format!("the pod {} has ended. Its image needs sh and sleep", self.pod()).into());
            }
            let mut conditions = pod.status.into_iter().flat_map(|status| status.conditions).flatten();
            let unscheduled = conditions.find(|one| one.type_ == "PodScheduled").and_then(|one| one.message);
            let why = state.waiting.and_then(|waiting| waiting.message).or(unscheduled).unwrap_or_default();
            Ok(state.running.map_or(Found::Pending(why), |_| Found::Done(())))
        })
        .await
    }

    fn command(&self, step: &str, query: &str, input: Input) -> Vec<String> {
        let Recovery { base, mark, moment, .. } = self.recovery;
        let (history_file, history) = mark.lineage.history_file();
        let variables = [
            ("STEP", step.to_owned()),
            ("QUERY", query.to_owned()),
            ("HAS_INPUT", if input == Input::Nothing { "" } else { "yes" }.to_owned()),
            ("VOLUMES", self.replay.volumes.join("\n")),
            ("FOLDER", base.folder.clone()),
            ("VERSION", base.version.to_string()),
            ("USER", base.user.clone()),
            ("LIBRARIES", base.libraries.clone()),
            ("MOMENT", moment.strftime("%Y-%m-%d %H:%M:%S%.6f+00").to_string()),
            ("TIMELINE", mark.lineage.timeline.to_string()),
            ("HISTORY_FILE", history_file),
            ("HISTORY", history),
        ];
        let shell = ["sh".to_owned(), "-c".to_owned(), script(&[FIND_SETTING, include_str!("replay.sh")])];
        ["env".to_owned()]
            .into_iter()
            .chain(variables.map(|(key, value)| format!("GUARDIAN_{key}={value}")))
            .chain(shell)
            .collect()
    }

    /// Runs a step of `replay.sh`, and returns its output.
    async fn step(&self, step: &str, query: &str, input: Input) -> Result<String, Failure> {
        let (pod, command) = (self.pod(), self.command(step, query, input));
        let started = Upload::start(self.cluster, (self.namespace, pod, CONTAINER), command, input != Input::Nothing);
        let Upload { mut stdin, stdout, mut stderr, has_succeeded } = started.await?;
        let (has_ended, mut errors) = (self.restic.stop.child_token(), Vec::new());
        let send = async {
            let sent = self.send(&self.restic.until(&has_ended), input, &mut stdin).await;
            // Recovery needs only the log up to the moment.
            let sent = if has_ended.is_cancelled() { Ok(()) } else { sent };
            drop(stdin.shutdown().await);
            sent
        };
        let listen = async {
            let (_ends_the_input, mut lines, mut output) =
                (has_ended.drop_guard_ref(), BufReader::new(stdout).lines(), String::new());
            while let Ok(Some(line)) = lines.next_line().await {
                if input != Input::Nothing && line == ENDED { has_ended.cancel() } else { output += &(line + "\n") }
            }
            output
        };
        let outputs = async { Ok(tokio::join!(listen, stderr.read_to_end(&mut errors), has_succeeded)) };
        let (sent, outputs) = tokio::join!(send, unless_stopped(&self.restic.stop, outputs));
        let (output, _, has_succeeded) = sent.and(outputs)?;
        match has_succeeded {
            Some(true) => Ok(output),
            Some(false) => {
                let mut excerpt = Excerpt::default();
                String::from_utf8_lossy(&errors).lines().for_each(|line| excerpt.push(&printable(line)));
                Err(format!("the step `{step}` in {pod} has failed: {excerpt}").into())
            }
            None => Err(format!("the connection to {pod} has ended during the step `{step}`").into()),
        }
    }

    async fn send(&self, restic: &Restic, input: Input, to: &mut (impl AsyncWrite + Unpin)) -> Result<(), Failure> {
        match input {
            Input::Nothing => Ok(()),
            Input::Files => restic.read_to(&self.recovery.files, BASE_FILE, to).await,
            Input::Log => send_log(restic, &self.recovery.pieces, Framing::Line, to).await,
        }
    }
}

/// Kubernetes refuses pods until their ServiceAccount exists.
pub(super) async fn create(cluster: &Cluster, namespace: &str, pod: &Value) -> Result<(), Failure> {
    wait::until("the pod's ServiceAccount", Duration::from_mins(2), async || match cluster.create(namespace, pod).await {
        Err(error) if error.to_string().contains("serviceaccount \"") => Ok(Found::Pending(error.to_string())),
        created => created.map(Found::Done),
    })
    .await
}

/// Deletes a pod of a restore that has this purpose, and no other pod. It is done once the pod is gone.
pub(super) async fn delete(cluster: &Cluster, namespace: &str, name: &str, purpose: &str) -> Result<Found<()>, Failure> {
    let Some(pod) = cluster.find::<Pod>(namespace, name).await? else { return Ok(Found::Done(())) };
    if pod.labels().get(pods::LABEL).is_none_or(|label| label != purpose) {
        return Err(format!("the pod {name} in {namespace} does not belong to a restore, and is left alone").into());
    }
    let (api, only_this) = (cluster.api::<Pod>(namespace), if_unchanged(pod.uid(), None));
    match call(format!("delete the pod {name}"), api.delete(name, &only_this)).await {
        Err(error) if !matches!(error.code(), Some(404 | 409)) => Err(error),
        _ => Ok(Found::when(false)),
    }
}
