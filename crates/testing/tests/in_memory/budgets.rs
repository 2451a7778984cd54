//! The PodDisruptionBudget of a StatefulSet follows its policy, its replicas, and the budgets of other owners.

use guardian_testing::{Fault, Stage, play, seconds};
use serde_json::json;

const POLICY: &str = "\
protect: {quorum: 2, disruptionBudget: true}
hooks: {rejoin: {command: [rejoin]}}
";
const WITHOUT: &str = "hooks: {rejoin: {command: [rejoin]}}\n";

/// A StatefulSet of three pods with its budget.
async fn guarded(stage: &Stage) {
    stage.enable();
    stage.apply_policy(POLICY);
    stage.apply_set(3);
    stage.until("there is a budget", |s| s.budgets() == ["guardian-redis 1"]).await;
}

#[test]
fn a_set_gets_a_budget_that_follows_its_replicas_and_goes_with_its_policy() {
    play(async |stage| {
        guarded(&stage).await;
        stage.until_settled().await;
        stage.assert_silence().await;
        stage.change_set(5, "r1");
        stage.until("it lets more pods go", |s| s.budgets() == ["guardian-redis 3"]).await;
        stage.apply_policy(WITHOUT);
        stage.until("it is gone", |s| s.budgets().is_empty()).await;
        stage.assert_silence().await;
    });
}

#[test]
fn a_budget_of_somebody_else_takes_its_place_for_as_long_as_it_is_there() {
    play(async |stage| {
        guarded(&stage).await;
        stage.apply_budget("elsewhere", &json!({"maxUnavailable": 1, "selector": {"matchLabels": {"app": "other"}}}));
        stage.apply_budget("nothing", &json!({"maxUnavailable": 1}));
        stage.assert_silence().await;
        stage.apply_budget("own", &json!({"minAvailable": 1, "selector": {"matchLabels": {"app": "redis"}}}));
        stage.until("ours goes", |s| s.budgets() == ["elsewhere 1", "nothing 1", "own null"]).await;
        stage.until_said("OtherBudget").await;
        stage.assert_silence().await;
        stage.delete_budget("own");
        stage.until("ours is back", |s| s.budgets() == ["elsewhere 1", "guardian-redis 1", "nothing 1"]).await;
    });
}

#[test]
fn a_budget_for_the_primary_alone_leaves_the_other_pods_to_ours() {
    let stage = play(async |stage| {
        guarded(&stage).await;
        let of_primary = json!({"matchLabels": {"stateful-guardian.io/role": "primary"}});
        stage.apply_budget("primary-only", &json!({"minAvailable": 1, "selector": of_primary}));
        let others = json!([{"key": "stateful-guardian.io/role", "operator": "NotIn", "values": ["primary"]}]);
        stage
            .until("ours leaves the primary out", |s| s.selector_of_budget("guardian-redis")["matchExpressions"] == others)
            .await;
        stage.until_settled().await;
        stage.assert_silence().await;
        assert_eq!(stage.selector_of_budget("guardian-redis")["matchLabels"], json!({"app": "redis"}));
        stage.delete_budget("primary-only");
        stage.until("ours selects all", |s| s.selector_of_budget("guardian-redis")["matchExpressions"] == json!([])).await;
    });
    assert_eq!(stage.events(), [""; 0]);
}

/// Despite faults and several controllers, there is exactly one correct budget in the end.
#[tokio::test(start_paused = true)]
async fn several_controllers_and_refusals_end_with_one_budget() {
    for (leaders, fault) in
        [(3, None), (1, Some(Fault::Status(409))), (1, Some(Fault::Status(500))), (1, Some(Fault::AnswerLost))]
    {
        let stage = Stage::new();
        if let Some(fault) = fault {
            stage.api.fail_next("POST poddisruptionbudgets", fault);
        }
        let script = async {
            guarded(&stage).await;
            stage.until_settled().await;
            // Errors are logged, and the call is repeated.
            seconds(10).await;
            stage.assert_silence().await;
            assert_eq!(stage.budgets(), ["guardian-redis 1"]);
        };
        stage.play(leaders, script).await;
    }
}
