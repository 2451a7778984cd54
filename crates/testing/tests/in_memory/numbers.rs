//! The controller's metrics about itself, for alerts and dashboards: each series exists while its cause does, and ends with the StatefulSet.

use guardian_objects::names;
use guardian_testing::{Answer, Fault, POLICY, Stage, play, seconds};

/// A StatefulSet of two pods under the usual policy, after its first starts.
async fn at_rest(stage: &Stage) {
    stage.at_rest(POLICY).await;
    seconds(1).await;
}

#[test]
fn an_episode_is_shown_from_its_beginning_to_its_end_and_its_attempts_are_counted() {
    play(async |stage| {
        at_rest(&stage).await;
        assert_eq!(stage.counted("guardian_episodes"), [""; 0]);
        stage.runner.answer([Answer::exit(1)]);
        stage.restart_container(1, "Error", 137);
        // The first attempt failed after 2 s; the next one starts 5 s later.
        seconds(4).await;
        let of = r#"{namespace="shop",scenario="start",set="redis"}"#;
        assert_eq!(stage.counted("guardian_episodes"), [format!("{of} 1")]);
        let opened = stage.counted("guardian_episode_opened_timestamp_seconds");
        let since = |line: &String| line.strip_prefix(of)?.trim().parse::<i64>().ok();
        let opened = opened.iter().find_map(since).expect("the time of the episode");
        let age = stage.time().as_second() - opened;
        assert!((3..=5).contains(&age), "{age} s ago");
        stage.until_settled().await;
        seconds(1).await;
        assert_eq!(stage.counted("guardian_episodes"), [""; 0]);
        assert_eq!(stage.counted("guardian_episode_opened_timestamp_seconds"), [""; 0]);
        let runs =
            |verdict: &str| format!(r#"{{hook="rejoin",namespace="shop",reason="Crash",set="redis",verdict="{verdict}"}} 1"#);
        let counted = stage.counted("guardian_hook_runs_total");
        for verdict in ["Retrying", "Succeeded"] {
            assert!(counted.contains(&runs(verdict)), "{counted:?}");
        }
        assert_eq!(stage.counted("guardian_hook_duration_seconds_count"), [r#"{hook="rejoin"} 2"#]);
        assert_eq!(stage.counted("guardian_hook_duration_seconds_sum"), [r#"{hook="rejoin"} 4"#]);
        assert_eq!(stage.counted("guardian_hook_lateness_seconds_count"), [" 2"], "each attempt has begun once");
        let late: Vec<f64> =
            stage.counted("guardian_hook_lateness_seconds_sum").iter().filter_map(|sum| sum.trim().parse().ok()).collect();
        assert!(late[0] > 0.0 && late[0] < 0.1, "a few calls of milliseconds each, and not the pause of 5 s: {late:?}");
    });
}

/// The API server returns 504 if the requested version does not exist within 3 s.
#[test]
fn an_etcd_that_was_put_back_to_an_older_state_is_no_failure_of_a_pass_and_every_other_refusal_is() {
    for (code, failures) in [(504, 0), (500, 1)] {
        play(async |stage| {
            at_rest(&stage).await;
            stage.api.fail_next("GET configmaps", Fault::Status(code));
            stage.restart_container(1, "Error", 137);
            stage.until_settled().await;
            let failed = stage.counted("guardian_reconcile_errors_total");
            let failed: u32 = failed.iter().filter_map(|line| line.rsplit(' ').next()?.parse::<u32>().ok()).sum();
            assert_eq!(failed, failures, "{code}");
        });
    }
}

#[test]
fn what_holds_a_set_is_shown_for_as_long_as_it_does() {
    play(async |stage| {
        let held = r#"{namespace="shop",reason="OnHold",set="redis"} 1"#;
        at_rest(&stage).await;
        assert_eq!(stage.counted("guardian_held"), [""; 0]);
        stage.annotate_set(names::HOLD, Some("an incident"));
        seconds(1).await;
        assert_eq!(stage.counted("guardian_held"), [held]);
        seconds(3600).await;
        assert_eq!(stage.counted("guardian_held"), [held], "an hour later");
        stage.annotate_set(names::HOLD, None);
        seconds(1).await;
        assert_eq!(stage.counted("guardian_held"), [""; 0]);
        assert_eq!(stage.counted("guardian_holds_total"), [r#"{reason="OnHold"} 1"#], "that it was stays");
    });
}

#[test]
fn a_set_that_nothing_is_written_into_is_told_from_one_that_is_guarded_and_from_one_that_is_nobodys() {
    play(async |stage| {
        let shown = |value: u8| vec![format!(r#"{{namespace="shop",set="redis"}} {value}"#)];
        stage.enable();
        stage.apply_set(0);
        stage.inject(false);
        seconds(1).await;
        assert_eq!(stage.counted("guardian_set_guarded"), [""; 0], "there is no policy");
        stage.apply_policy(POLICY);
        seconds(1).await;
        assert_eq!(stage.counted("guardian_set_guarded"), shown(0), "without pods, too");
        stage.inject(true);
        seconds(1).await;
        assert_eq!(stage.counted("guardian_set_guarded"), shown(1));
        stage.change_set(1, "r1");
        stage.new_pod(0, "r1");
        seconds(1).await;
        assert_eq!(stage.counted("guardian_set_guarded"), shown(1), "with pods");
        stage.annotate_set(names::INJECT, Some("false"));
        seconds(1).await;
        assert_eq!(stage.counted("guardian_set_guarded"), [""; 0], "its owner wants none");
        stage.annotate_set(names::INJECT, None);
        stage.revoke_approvals();
        seconds(1).await;
        assert_eq!(stage.counted("guardian_set_guarded"), [""; 0], "nothing is in force");
    });
}

#[test]
fn a_set_that_is_gone_leaves_no_series() {
    play(async |stage| {
        at_rest(&stage).await;
        stage.runner.answer([Answer::exit(0)]);
        stage.restart_container(1, "Error", 137);
        stage.until_settled().await;
        stage.annotate_set(names::HOLD, Some("an incident"));
        seconds(1).await;
        for metric in ["guardian_hook_runs_total", "guardian_held", "guardian_set_guarded"] {
            assert!(!stage.counted(metric).is_empty(), "{metric}");
        }
        stage.delete_set();
        seconds(60).await;
        for metric in ["guardian_hook_runs_total", "guardian_held", "guardian_set_guarded", "guardian_episodes"] {
            assert_eq!(stage.counted(metric), [""; 0], "{metric}");
        }
    });
}

#[test]
fn passes_that_fail_are_counted_by_what_was_in_the_way() {
    play(async |stage| {
        let errors = |reason: &str, count: u32| format!(r#"{{reason="{reason}"}} {count}"#);
        at_rest(&stage).await;
        let none = ["conflict", "denied", "ledger", "unavailable"].map(|reason| errors(reason, 0));
        assert_eq!(stage.counted("guardian_reconcile_errors_total"), none, "each is there from the start");
        stage.set_state(r#"{"format": 99}"#);
        stage.restart_container(1, "Error", 137);
        seconds(10).await;
        let counted = stage.counted("guardian_reconcile_errors_total");
        let still = counted.iter().filter(|line| none.contains(line)).count();
        assert!(still == 3 && !counted.contains(&errors("ledger", 0)), "{counted:?}");
        assert!(stage.counted("guardian_held").contains(&r#"{namespace="shop",reason="LedgerTooNew",set="redis"} 1"#.to_owned()));
    });
}
