//! Failures of the hooks that pods run by themselves, which only the status of the pod contains.

use guardian_testing::{Stage, seconds};
use serde_json::Value;

/// What is recorded when `happens` acts on a StatefulSet of two pods: hook, pod, reason, verdict and message of each failure.
async fn recorded(happens: impl AsyncFnOnce(&Stage)) -> Vec<String> {
    let stage = Stage::new();
    let script = async {
        stage.usual("hooks: {init: {command: [check]}, preStop: {command: [save]}}\n");
        stage.until_settled().await;
        happens(&stage).await;
        stage.assert_silence().await;
    };
    stage.play(1, script).await;
    let failed = stage.history().into_iter().filter(|record| record["verdict"] == "Failed" || record["verdict"] == "Retrying");
    let word = |record: &Value, name: &str| record[name].as_str().unwrap_or_default().to_owned();
    failed.map(|r| ["hook", "pod", "reason", "verdict", "message"].map(|name| word(&r, name)).join(" ")).collect()
}

/// The status contains it as long as the pod exists, and each controller sees it anew.
#[tokio::test(start_paused = true)]
async fn a_failed_init_is_recorded_once_whatever_becomes_of_the_controller() {
    let happens = async |stage: &Stage| {
        stage.end_init(1, 0, "guardian-hook: init exited with 1; so the pod goes on, last output: no space\n");
        stage.until_said("no space").await;
        stage.set_ready(1, false);
        stage.kill(&stage.leader());
        seconds(60).await;
        stage.set_ready(1, true);
        seconds(60).await;
        assert_eq!(stage.said("no space"), 2, "of the pod and of its StatefulSet: {:?}", stage.events());
    };
    let expected = "init redis-1 Unknown Failed init exited with 1; so the pod goes on, last output: no space";
    assert_eq!(recorded(happens).await, [expected]);
}

#[tokio::test(start_paused = true)]
async fn an_init_that_blocks_its_pod_is_recorded_once_though_the_kubelet_repeats_it() {
    let happens = async |stage: &Stage| {
        for _ in 0..3 {
            stage.end_init(1, 1, "guardian-hook: init exited with 1; so the pod does not start, last output: no space\n");
            seconds(10).await;
        }
    };
    let expected = "init redis-1 Unknown Retrying init exited with 1; so the pod does not start, last output: no space";
    assert_eq!(recorded(happens).await, [expected]);
}

#[tokio::test(start_paused = true)]
async fn a_failed_prestop_is_recorded_though_its_pod_is_gone_at_once() {
    let happens = async |stage: &Stage| {
        stage.stop_pod(1, None);
        stage.end_pod(1, "saved 3 keys\nguardian-hook: preStop (Delete) exited with 3, last output: disk full\n");
        stage.until("it is recorded", |stage| stage.history().iter().any(|record| record["hook"] == "preStop")).await;
    };
    assert_eq!(recorded(happens).await, ["preStop redis-1 Delete Failed preStop exited with 3, last output: disk full"]);
}
