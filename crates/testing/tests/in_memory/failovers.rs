//! A primary that is lost: what the controller does, with several of them, and when it is killed at any call.

use guardian_testing::{Answer, Fault, Stage, Wrong, each_call, play, seconds};

const POLICY: &str = "\
role: {command: [role], every: 5s, timeout: 1s}
hooks:
  rejoin: {command: [rejoin], timeout: 30s}
  fence: {command: [let-go], target: all, timeout: 60s}
  failover: {command: [take-over], after: 10s}
";

/// A primary and two replicas, of which the second one has the newer data.
async fn cluster(stage: &Stage) {
    stage.enable();
    stage.apply_policy(POLICY);
    stage.apply_set_with_claims(3);
    stage.run_parallel();
    for (ordinal, role, position) in [(0, "primary 1", ""), (1, "replica", "one 8"), (2, "replica", "one 9")] {
        stage.gate_pod(ordinal);
        stage.runner.prints(&format!("redis-{ordinal}"), role);
        stage.runner.says_position(&format!("redis-{ordinal}"), position);
    }
    stage.until("the roles are known", |stage| stage.is_settled() && stage.roles() == ["primary", "replica", "replica"]).await;
    stage.until("the primary is known", |stage| guardian_test_json::at(&stage.state(), "/holders/primary").is_some()).await;
}

/// The primary crashes, and does not come back. Then the second replica takes over.
async fn replaced(stage: &Stage) {
    cluster(stage).await;
    stage.stop_container(0, "Error", 1);
    stage.until("the primary is deleted", |stage| !stage.has_pod(0)).await;
    stage.new_pod_in_init(0, &["--wait", "45s", "--gate"]);
    stage.until("a replica takes over", |stage| stage.hooks().iter().any(|hook| hook.starts_with("failover"))).await;
    assert!(stage.runner.begun().is_empty(), "the next pod of the primary has not waited: {:#?}", stage.history());
    stage.runner.prints("redis-2", "primary 2");
    stage.until("all follow", |stage| stage.is_settled() && stage.state().get("outage").is_none()).await;
    stage.until("the next pod starts", |stage| !stage.runner.begun().is_empty()).await;
}

/// The hooks without `fence`, which is asked again if an answer comes too late.
fn decisive(stage: &Stage) -> Vec<String> {
    stage.hooks().into_iter().filter(|hook| !hook.starts_with("fence")).collect()
}

#[test]
fn the_hooks_of_a_failover_are_told_about_the_lost_primary_and_the_next_version() {
    let stage = play(async |stage| replaced(&stage).await);
    let told = stage.runner.started().into_iter().map(|order| {
        let env = ["GUARDIAN_REASON", "GUARDIAN_ABOUT", "GUARDIAN_NEW_IP", "GUARDIAN_VERSION"]
            .map(|name| order.request.env[name].clone());
        format!("{} {}: {}", order.request.hook, order.pod, env.join(" ").trim_end())
    });
    assert_eq!(
        told.collect::<Vec<_>>(),
        [
            "fence redis-1: Failover redis-0 10.0.0.10 2",
            "fence redis-2: Failover redis-0 10.0.0.10 2",
            // The object of the pod is gone, and its kubelet has not confirmed a stop.
            "fence redis-1: NodeLost redis-0  2",
            "fence redis-2: NodeLost redis-0  2",
            "failover redis-2: Failover redis-0  2",
            "rejoin redis-1: Failover redis-1 10.0.0.11",
        ]
    );
    assert_eq!(stage.roles(), ["", "replica", "primary"]);
}

#[test]
fn a_node_that_is_declared_to_be_off_needs_no_other_proof() {
    for is_declared in [true, false] {
        let stage = play(async |stage| {
            cluster(&stage).await;
            stage.spread(3);
            if is_declared {
                stage.taint_out_of_service(0);
            }
            stage.runner.probe("redis-0", Answer::exit(1));
            stage.lose_node(0);
            stage.until("a replica takes over", |stage| stage.hooks().iter().any(|hook| hook.starts_with("failover"))).await;
        });
        let proves = stage.runner.started().iter().any(|order| order.request.env["GUARDIAN_REASON"] == "NodeLost");
        assert_eq!(proves, !is_declared, "{:#?}", stage.history());
    }
}

/// With synchronous replication, the new primary acknowledges nothing until that replica follows it.
#[test]
fn a_fenced_replica_rejoins_and_retries_while_a_backup_runs_in_it() {
    play(async |stage| {
        cluster(&stage).await;
        let backup = "tasks: {backup: {command: [backup], target: 'ordinal:1', schedule: '* * * * *', timeout: 1h}}\n";
        stage.runner.answer([Answer::after(3000)]);
        stage.apply_policy(&format!("{}{backup}", POLICY.replace("timeout: 30s", "timeout: 30s, retries: 2")));
        stage.until("the backup runs", |stage| stage.hooks().contains(&"tasks.backup redis-1".to_owned())).await;
        stage.stop_container(0, "Error", 1);
        stage.until("the primary is deleted", |stage| !stage.has_pod(0)).await;
        stage.until("a replica takes over", |stage| stage.hooks().iter().any(|hook| hook.starts_with("failover"))).await;
        stage.runner.prints("redis-2", "primary 2");
        stage.runner.answer([Answer::exit(1)]);
        seconds(60).await;
        let expected = ["tasks.backup redis-1", "failover redis-2", "rejoin redis-1", "rejoin redis-1"];
        assert_eq!(decisive(&stage), expected, "{:#?}", stage.history());
        assert_eq!(stage.state()["runs"].as_object().map(serde_json::Map::len), Some(1), "the backup still runs");
    });
}

#[test]
fn a_role_command_that_fails_everywhere_starts_no_failover() {
    play(async |stage| {
        replaced(&stage).await;
        let before = stage.hooks();
        (1..3).for_each(|ordinal| stage.runner.probe(&format!("redis-{ordinal}"), Answer::exit(1)));
        seconds(600).await;
        assert_eq!((stage.hooks(), stage.roles()[2].as_str()), (before, "primary"));
        assert!(stage.held_by().contains(&"NoFailover".to_owned()), "{:?}", stage.holds());
    });
}

#[tokio::test(start_paused = true)]
async fn a_controller_killed_at_any_call_of_a_failover_promotes_one_pod_once() {
    let ends = async |stage: &Stage, wrong: Wrong<'_>| {
        let promoted: Vec<String> = decisive(stage).into_iter().filter(|hook| hook.starts_with("failover")).collect();
        assert_eq!(promoted, ["failover redis-2"], "{wrong}: {:#?}", stage.history());
        assert!(stage.has_pod(2), "{wrong}: the new primary was stopped");
        assert_eq!(decisive(stage).last().map(String::as_str), Some("rejoin redis-1"), "{wrong}");
    };
    each_call(&[Fault::CrashBefore, Fault::CrashAfter, Fault::AnswerLost], replaced, ends).await;
}

#[tokio::test(start_paused = true)]
async fn several_controllers_promote_one_pod_once() {
    for leaders in [2, 3] {
        let stage = Stage::new();
        stage.play(leaders, replaced(&stage)).await;
        assert_eq!(decisive(&stage), ["failover redis-2", "rejoin redis-1"], "{leaders}");
    }
}
