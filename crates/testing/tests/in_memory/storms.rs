//! Many failures at the same time: who waits for whom, and how it is reported.

use std::time::Duration;

use guardian_testing::{Answer, Fault, POLICY, Stage, play, seconds};
use tokio::time::{Instant, sleep};

/// Number of StatefulSets in a namespace that fail together.
const MANY: usize = 300;
/// Number of StatefulSets that are reconciled at the same time.
const PLACES: usize = 16;

/// Creates the StatefulSets and waits until all first starts are recorded.
async fn at_rest(stage: &Stage, crowds: &[(&str, usize)]) {
    crowds.iter().for_each(|(namespace, sets)| stage.crowd(namespace, POLICY, *sets));
    stage.until("all are noted", |s| crowds.iter().all(|(namespace, sets)| s.is_crowd_settled(namespace, *sets))).await;
}

#[test]
fn a_set_of_another_namespace_has_its_pass_while_hundreds_wait_for_theirs() {
    let stage = play(async |stage| {
        at_rest(&stage, &[("storm", MANY), ("aside", 1)]).await;
        // Hooks that end almost at once, so that nothing waits for them.
        stage.runner.answer((0..=MANY).map(|_| Answer { takes: Duration::from_millis(10), ..Answer::exit(0) }));
        let (version, calls) = (stage.api.world(|world| world.version()), stage.api.calls().len());
        (0..MANY).for_each(|n| stage.restart_in_crowd("storm", n));
        stage.restart_in_crowd("aside", 0);
        let claims = |s: &Stage| {
            let changes = s.api.world(|world| world.changes_since(version).expect("nobody forgets").to_vec());
            let ledgers = changes.into_iter().map(|change| change.key).filter(|key| key.resource.plural == "configmaps");
            ledgers.map(|key| key.namespace).collect::<Vec<_>>()
        };
        stage
            .until("the one of the other namespace is claimed", |s| claims(s).iter().any(|namespace| namespace == "aside"))
            .await;
        let before = claims(&stage).iter().filter(|namespace| *namespace == "storm").count();
        assert!(before <= 2 * PLACES, "those under way, and one more for each place: {before}");
        stage.until("all are answered", |s| s.is_crowd_settled("storm", MANY) && s.is_crowd_settled("aside", 1)).await;
        stage.assert_silence().await;
        // No ledger is read or written more often than that of a StatefulSet that did not have to wait.
        let calls = stage.api.calls().split_off(calls);
        let of = |name: &str| calls.iter().filter(|call| call.name == name && call.kind.ends_with(" configmaps")).count();
        // Both namespaces have a StatefulSet of this name, and neither of the two had to wait.
        let alone = of("guardian-ledger-redis-0") / 2;
        assert!((1..MANY).all(|n| of(&format!("guardian-ledger-redis-{n}")) == alone), "{alone}: {calls:#?}");
    });
    assert_eq!(stage.runner.started().len(), MANY + 1, "each once");
}

/// The Events in a namespace that report waiting hooks.
fn braked(stage: &Stage, namespace: &str) -> Vec<String> {
    stage.events_in(namespace).into_iter().filter(|event| event.contains(" Braked: ")).collect()
}

/// The reasons why StatefulSets of a namespace are held, from their ledgers.
fn held(stage: &Stage, namespace: &str, sets: usize) -> Vec<String> {
    (0..sets).flat_map(|n| stage.holds_in_crowd(namespace, n)).collect()
}

/// The metrics for waiting runs and for namespaces with waiting hooks.
fn counted(stage: &Stage) -> [String; 2] {
    ["guardian_waiting_runs", "guardian_braked_namespaces"].map(|metric| stage.counted(metric).concat().trim().to_owned())
}

/// Eight hooks of two seconds run at a time, so the last of sixty starts after 14 s.
#[test]
fn a_storm_is_said_once_when_it_begins_and_once_when_it_is_over_and_each_set_that_waits_says_what_for() {
    const SETS: usize = 60;
    let stage = play(async |stage| {
        at_rest(&stage, &[("storm", SETS), ("aside", 1)]).await;
        (0..SETS).for_each(|n| stage.restart_in_crowd("storm", n));
        seconds(9).await;
        assert_eq!((braked(&stage, "storm").len(), held(&stage, "storm", SETS).len()), (0, 0), "they may be done in a moment");
        sleep(Duration::from_millis(2500)).await;
        let why = "more hooks are due in namespace storm than can run at a time (8, and 32 in total), so some are waiting; other namespaces are not affected";
        assert_eq!(braked(&stage, "storm"), [format!("Warning StatefulSet Braked: {why}")]);
        let [waiting, namespaces] = counted(&stage);
        assert_eq!(namespaces, "1");
        let holds = held(&stage, "storm", SETS);
        assert!(holds.iter().all(|reason| reason == "Braked"), "{holds:?}");
        assert_eq!(holds.len().to_string(), waiting, "of each set that waits one");
        assert!(!holds.is_empty() && stage.counted("guardian_held").len() == holds.len());
        // Another namespace is not affected.
        let started = stage.runner.started().len();
        stage.restart_in_crowd("aside", 0);
        sleep(Duration::from_millis(200)).await;
        assert!(stage.runner.started()[started..].iter().any(|order| order.namespace == "aside"));
        stage.until("all are answered", |s| s.is_crowd_settled("storm", SETS)).await;
        seconds(1).await;
        assert_eq!(
            (held(&stage, "storm", SETS).len(), counted(&stage)),
            (0, ["0".to_owned(), "1".to_owned()]),
            "it may come back"
        );
        seconds(60).await;
        let told = braked(&stage, "storm");
        assert_eq!(told.len(), 2, "{told:?}");
        assert!(
            told[0].starts_with("Normal StatefulSet Braked: hooks in namespace storm are no longer waiting for each other"),
            "{told:?}"
        );
        assert_eq!((braked(&stage, "aside").len(), counted(&stage)), (0, ["0".to_owned(), "0".to_owned()]));
        stage.assert_silence().await;
    });
    assert_eq!(stage.runner.started().len(), SETS + 1, "each once");
}

/// The last of forty starts after 8 s.
#[test]
fn failures_that_are_dealt_with_in_a_moment_are_no_storm_and_nothing_is_said() {
    play(async |stage| {
        at_rest(&stage, &[("storm", 40)]).await;
        (0..40).for_each(|n| stage.restart_in_crowd("storm", n));
        for _ in 0..40 {
            seconds(1).await;
            assert_eq!((braked(&stage, "storm").len(), held(&stage, "storm", 40).len()), (0, 0));
        }
        assert!(stage.is_crowd_settled("storm", 40));
        stage.assert_silence().await;
    });
}

/// Many backups begin at the same hour, and take their time.
#[test]
fn tasks_that_wait_for_each_other_are_no_storm() {
    const SETS: usize = 20;
    play(async |stage| {
        stage.runner.answer((0..SETS).map(|_| Answer::after(25)));
        stage.crowd("storm", "tasks: {backup: {command: [backup], schedule: '* * * * *'}}\n", SETS);
        stage.until("they are due", |s| !s.runner.started().is_empty()).await;
        seconds(15).await;
        assert_eq!(counted(&stage), ["12".to_owned(), "0".to_owned()]);
        assert_eq!((braked(&stage, "storm").len(), held(&stage, "storm", SETS).len()), (0, 0));
    });
}

/// A user notices that a hook does harm, and has to stop the hundreds that are due.
#[test]
fn hooks_that_wait_for_a_place_are_not_begun_on_hold_or_without_an_approved_policy_and_are_begun_afterwards() {
    const SETS: usize = 60;
    type Change = fn(&Stage);
    let table: [(&str, Change, Change); 3] = [
        ("on hold", |s| s.hold_crowd("storm", Some("it does harm")), |s| s.hold_crowd("storm", None)),
        ("approval revoked", Stage::revoke_approvals, |s| s.approve_in_crowd("storm", POLICY)),
        ("disabled", |s| s.enable_crowd("storm", false), |s| s.enable_crowd("storm", true)),
    ];
    for (how, stop, go_on) in table {
        let stage = play(async |stage| {
            at_rest(&stage, &[("storm", SETS)]).await;
            (0..SETS).for_each(|n| stage.restart_in_crowd("storm", n));
            seconds(1).await;
            assert_eq!(stage.runner.started().len(), 8, "{how}: the others wait");
            stop(&stage);
            seconds(300).await;
            assert_eq!(stage.runner.started().len(), 8, "{how}");
            go_on(&stage);
            stage.until("all are answered", |s| s.is_crowd_settled("storm", SETS)).await;
        });
        assert_eq!(stage.runner.started().len(), SETS, "{how}: each once");
    }
}

/// The primary may be another one by then.
#[test]
fn a_hook_that_waited_for_a_place_is_told_how_things_are_now() {
    const SETS: usize = 20;
    let stage = play(async |stage| {
        at_rest(&stage, &[("storm", SETS)]).await;
        (0..SETS).for_each(|n| stage.restart_in_crowd("storm", n));
        seconds(1).await;
        assert_eq!(stage.runner.started().len(), 8, "the others wait");
        (0..SETS).for_each(|n| stage.scale_in_crowd("storm", n, 2));
        stage.until("all are answered", |s| s.is_crowd_settled("storm", SETS)).await;
    });
    let started = stage.runner.started();
    let told = started.iter().filter(|order| order.request.env["GUARDIAN_REPLICAS"] == "2").count();
    assert_eq!((started.len(), told), (SETS, SETS - 8));
}

/// A hundred pods of as many StatefulSets start, and then stop, on machines that are busy with them.
const TOGETHER: usize = 100;

/// Each request takes 2 s, and an exec 4 s. An `init` waits for 30 s.
#[test]
fn when_the_pods_of_a_hundred_new_sets_start_at_once_each_is_told_before_it_gives_up() {
    play(async |stage| {
        stage.api.slow_down(Duration::from_secs(1));
        seconds(60).await;
        stage.crowd_in_init("storm", "hooks: {init: {command: [sh, -c, 'echo $GUARDIAN_DATA']}}\n", TOGETHER);
        seconds(29).await;
        assert_eq!(stage.runner.begun().len(), TOGETHER);
        assert!(stage.runner.begun().iter().all(|told| told.ends_with(" FirstStart new new")), "{:?}", stage.runner.begun());
    });
}

/// Each request takes 0.8 s, and an exec 1.6 s. A `preStop` waits for 2 s.
#[test]
fn when_the_pods_of_a_hundred_sets_stop_at_once_each_is_told_before_it_gives_up() {
    play(async |stage| {
        stage.crowd("storm", "hooks: {preStop: {command: [sh, -c, 'echo $GUARDIAN_REASON']}}\n", TOGETHER);
        stage.until("all are noted", |s| s.is_crowd_settled("storm", TOGETHER)).await;
        stage.api.slow_down(Duration::from_millis(400));
        stage.stop_crowd("storm", TOGETHER);
        sleep(Duration::from_millis(1900)).await;
        assert_eq!(stage.runner.stops().len(), TOGETHER);
    });
}

/// As if Events were rate-limited, or their separate etcd were down.
#[test]
fn an_api_server_that_is_silent_about_events_keeps_no_hook_waiting() {
    play(async |stage| {
        stage.at_rest(POLICY).await;
        for _ in 0..4 {
            stage.api.fail_next("POST events", Fault::Silence);
        }
        let since = Instant::now();
        stage.restart_container(0, "Error", 137);
        stage.restart_container(1, "Error", 137);
        stage.until("both have rejoined", |s| s.runner.started().len() == 2 && s.is_settled()).await;
        assert!(
            since.elapsed() < Duration::from_secs(8),
            "two hooks of 2 s, and a second of patience each: {:?}",
            since.elapsed()
        );
        seconds(15).await;
        assert_eq!(stage.events(), [""; 0]);
        assert_eq!(stage.counted("guardian_events_total"), ["{result=\"failed\"} 4"]);
    });
}
