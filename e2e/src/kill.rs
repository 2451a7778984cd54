//! Sends signals to the processes of a container without the kubelet's knowledge.
//!
//! The first process of a PID namespace cannot be killed from inside it, so `kubectl exec … kill -9 1` does nothing. Instead, a helper
//! pod on the same node uses the node's PID namespace. It recognises the container's processes by their cgroup, whose name contains the
//! container's id.

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::{DeleteParams, PostParams};
use serde_json::json;

use crate::{Failure, Namespace, Outcome, container_id, is_ready, node, restarts, until, until_gone};

/// The signal to send.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signal {
    /// SIGKILL.
    Kill,
    /// SIGSTOP: the process keeps its sockets but does not answer, as if it hung.
    Stop,
    /// SIGCONT, after a stop.
    Continue,
}

impl Signal {
    fn name(self) -> &'static str {
        match self {
            Self::Kill => "KILL",
            Self::Stop => "STOP",
            Self::Continue => "CONT",
        }
    }

    /// The script that sends this signal to the first container of a pod, and fails if it finds no process.
    fn script(self, pod: &Pod) -> Outcome<String> {
        let (container, signal) = (container_id(pod), self.name());
        if container.is_empty() {
            return Err(Failure::Unexpected(format!("{} has no container that runs", pod.name_any())));
        }
        Ok(format!(
            r#"found=; for p in /proc/[0-9]*; do grep -qs {container} $p/cgroup && kill -{signal} ${{p#/proc/}} && found=yes; done; [ -n "$found" ]"#
        ))
    }
}

impl Namespace {
    /// Kills the first container of a pod of this namespace, and waits until it runs again and the pod is Ready.
    ///
    /// # Errors
    /// If it was not killed, or does not come back.
    pub async fn kill_server(&self, pod: &str) -> Outcome<Pod> {
        let pods = self.api::<Pod>();
        let before = pods.get(pod).await?;
        self.signal(&before, Signal::Kill).await?;
        until(&pods, pod, "the server runs again", |now| {
            if restarts(now) <= restarts(&before) { Err(format!("{} restarts", restarts(now))) } else { is_ready(now) }
        })
        .await
    }

    /// Sends a signal to every process of the first container of a pod. The pod may be in any namespace; the helper pod runs in this one.
    ///
    /// # Errors
    /// If no process was found.
    pub async fn signal(&self, pod: &Pod, signal: Signal) -> Outcome {
        let helpers = self.api::<Pod>();
        let helper = self.start_helper(pod, signal, &signal.script(pod)?).await?;
        let done = until(&helpers, &helper, "the helper has ended", |helper| {
            let phase = helper.status.clone().unwrap_or_default().phase.unwrap_or_default();
            if phase == "Succeeded" || phase == "Failed" { Ok(()) } else { Err(format!("phase {phase}")) }
        })
        .await?;
        if done.status.and_then(|s| s.phase).as_deref() != Some("Succeeded") {
            return Err(Failure::Unexpected(format!("no process of {} was found on node {}", pod.name_any(), node(pod))));
        }
        helpers.delete(&helper, &DeleteParams::default().grace_period(0)).await?;
        until_gone(&helpers, &helper).await
    }

    /// Like [`signal`](Self::signal), for a test that has to hit a short moment. The helper pod starts now, and the returned future sends the signal.
    ///
    /// # Errors
    /// If the helper does not start. The future fails if no process was found.
    pub async fn prepare_signal(&self, pod: &Pod, signal: Signal) -> Outcome<impl Future<Output = Outcome>> {
        let script = signal.script(pod)?;
        let helper = self.start_helper(pod, signal, "sleep 600").await?;
        self.ready(&helper).await?;
        Ok(async move { self.kubectl.exec(&helper, &["sh", "-c", &script]).await.map(drop) })
    }

    /// Returns the name of the helper pod.
    async fn start_helper(&self, pod: &Pod, signal: Signal, script: &str) -> Outcome<String> {
        let name = format!("{}-{}", signal.name().to_lowercase(), pod.name_any());
        self.api::<Pod>().create(&PostParams::default(), &helper_pod(&name, &node(pod), script)?).await?;
        Ok(name)
    }
}

fn helper_pod(name: &str, node: &str, script: &str) -> Outcome<Pod> {
    Ok(serde_json::from_value(json!({
        "metadata": {"name": name},
        "spec": {
            "nodeName": node,
            "hostPID": true,
            "restartPolicy": "Never",
            "terminationGracePeriodSeconds": 0,
            "tolerations": [{"operator": "Exists"}],
            "containers": [{
                "name": "kill",
                "image": "busybox:1.35",
                "command": ["sh", "-c", script],
                "securityContext": {"privileged": true},
            }],
        },
    }))?)
}
