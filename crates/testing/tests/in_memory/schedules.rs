//! Tasks on a schedule, whatever happens to the controller.

use guardian_ledger::announcement::Announcement;
use guardian_testing::{KILLED, Stage, Wrong, each_call, play, seconds};

/// It is 08:00.
const POLICY: &str = "tasks: {backup: {command: [backup], schedule: '* * * * *', target: 'ordinal:0'}}\n";

async fn until(stage: &Stage, end: u64) {
    stage.usual(POLICY);
    seconds(end).await;
}

#[test]
fn a_task_runs_at_each_time_of_its_schedule_and_its_last_success_is_counted() {
    let stage = play(async |stage| {
        until(&stage, 200).await;
        let counted = stage.counted("guardian_task_succeeded_timestamp_seconds");
        assert_eq!(counted, ["{namespace=\"shop\",set=\"redis\",task=\"backup\"} 1800000182"], "2 s after 08:03");
    });
    assert_eq!(stage.hooks(), ["tasks.backup redis-0"; 3]);
    assert_eq!(stage.told(), ["Scheduled Succeeded 1"; 3]);
}

#[tokio::test(start_paused = true)]
async fn each_time_counts_once_wherever_the_controller_is_killed() {
    let ends = async |stage: &Stage, wrong: Wrong<'_>| {
        assert_eq!((stage.hooks().len(), stage.told().len()), (1, 1), "{wrong}: {:#?}", stage.history());
    };
    each_call(&KILLED, async |stage| until(stage, 100).await, ends).await;
}

#[tokio::test(start_paused = true)]
async fn several_controllers_run_it_once() {
    let stage = Stage::new();
    stage.play(3, until(&stage, 200)).await;
    assert_eq!((stage.hooks().len(), stage.told().len()), (3, 3), "{:#?}", stage.history());
}

#[test]
fn backups_that_are_announced_and_never_run_become_overdue() {
    play(async |stage| {
        stage.at_rest("").await;
        let schedules = [("backup".to_owned(), "0 9 * * * UTC".to_owned())].into();
        let map = Announcement { schedules, generation: 1, ..Announcement::default() }.manifest("shop", "redis");
        stage.api.put("v1", "configmaps", "shop", "guardian-backups-redis", map.as_json());
        stage
            .until("the ledger expects backups", |stage| {
                guardian_test_json::at(&stage.state(), "/backups/backup/since").is_some()
            })
            .await;
        seconds(5).await;
        let overdue = stage.counted("guardian_backup_overdue_timestamp_seconds");
        assert_eq!(overdue, ["{namespace=\"shop\",set=\"redis\",step=\"backup\"} 1800090000"], "at 09:00 of the next day");
        stage.assert_silence().await;
    });
}
