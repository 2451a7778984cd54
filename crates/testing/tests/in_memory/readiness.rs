//! Pods that do not become ready, or do not stay so: how that is reported, and what does not rely on them.

use guardian_testing::{Answer, POLICY, Stage, play, seconds};

/// Changes the readiness of a pod this many times, every 20 s, starting with "not ready".
async fn toggle(stage: &Stage, ordinal: u32, changes: u32) {
    for change in 0..changes {
        seconds(20).await;
        stage.set_ready(ordinal, change % 2 == 1);
    }
    seconds(1).await;
}

fn told(stage: &Stage) -> Vec<String> {
    stage.events().into_iter().filter(|event| event.contains(" Flapping: ")).collect()
}

#[tokio::test(start_paused = true)]
async fn a_pod_that_flaps_is_told_once_counts_for_nothing_until_it_has_settled_and_a_new_controller_does_not_count_on_it_either()
{
    let stage = Stage::new();
    let policy = POLICY.replace("retries: 2, backoff: 5s", "retries: 0, onFailure: recreate");
    stage.runner.answer([Answer::exit(1)]);
    let script = async {
        stage.enable();
        stage.apply_policy(&policy);
        stage.apply_set(3);
        stage.until_settled().await;
        toggle(&stage, 0, 5).await;
        assert_eq!((told(&stage).len(), stage.held_by().len()), (0, 0), "that may be anything");
        seconds(1).await;
        stage.set_ready(0, true);
        stage.until("it is held", |s| s.held_by() == ["Flapping"]).await;

        // Another pod is to be recreated while it is ready. Two pods must stay ready, and without it only one stable pod would be left.
        stage.restart_container(1, "Error", 1);
        stage.until("its hook has failed, and it waits", |s| s.held_by() == ["Flapping", "Quorum"]).await;
        toggle(&stage, 0, 4).await;
        assert_eq!(stage.held_by(), ["Flapping", "Quorum"]);
        let events = told(&stage);
        assert!(
            events.len() == 1
                && events[0].starts_with("Warning StatefulSet Flapping: the readiness of pod redis-0 has kept changing"),
            "{events:?}"
        );

        // It has been ready for a second, and the next controller has seen none of the changes before.
        stage.kill("controller-0-0");
        seconds(110).await;
        assert_eq!((stage.is_evicted(1), stage.held_by()), (false, vec!["Quorum".to_owned()]));
        seconds(12).await;
        stage.let_evicted_pod_go(1).await;
        stage.new_pod(1, "r1");
        stage.until("it is back", |s| s.runner.started().len() == 2).await;
        stage.until_settled().await;
        stage.assert_silence().await;
        assert_eq!((told(&stage).len(), stage.held_by().len()), (1, 0));
    };
    stage.play(1, script).await;
}

#[test]
fn it_is_over_by_itself_and_told_again_only_when_it_begins_again() {
    play(async |stage| {
        stage.at_rest(POLICY).await;
        toggle(&stage, 0, 6).await;
        assert_eq!((told(&stage).len(), stage.held_by()), (1, vec!["Flapping".to_owned()]));
        seconds(118).await;
        assert_eq!(stage.held_by().len(), 1);
        seconds(3).await;
        assert_eq!((told(&stage).len(), stage.held_by().len()), (1, 0));
        stage.assert_silence().await;
        toggle(&stage, 0, 4).await;
        assert_eq!((told(&stage).len(), stage.held_by().len()), (1, 0), "what was before counts no more");
        toggle(&stage, 0, 4).await;
        assert_eq!((told(&stage).len(), stage.held_by().len()), (2, 1));
    });
}

#[test]
fn a_pod_that_does_not_start_is_told_once_in_the_words_of_the_kubelet() {
    play(async |stage| {
        stage.at_rest(POLICY).await;
        let read = stage.called("LIST events");
        stage.vanish(1);
        stage.new_pod_that_hangs(1, "MountVolume.SetUp failed for volume \"tls\" : secret \"app-tls\" not found");
        seconds(115).await;
        assert_eq!((stage.held_by().len(), stage.called("LIST events")), (0, read), "that may be anything");
        stage.until("it is held", |s| s.held_by() == ["PodPending"]).await;
        seconds(100).await;
        let told: Vec<String> = stage.events().into_iter().filter(|event| event.contains(" PodPending: ")).collect();
        assert!(told.len() == 1 && told[0].contains("pod redis-1 has not started since"), "{told:?}");
        assert!(told[0].contains("secret \"app-tls\" not found"), "{told:?}");
        assert_eq!(stage.called("LIST events"), read + 1, "its Events are read when they matter");
        stage.start_container(1);
        stage.until("it is over", |s| s.held_by().is_empty()).await;
    });
}
