//! init: what the controller knows, and what happens if no controller comes.

#![expect(clippy::unwrap_used, reason = "a helper that fails fails its test")]

use std::collections::BTreeMap;
use std::io::Write;
use std::process::{Child, Output, Stdio};
use std::time::{Duration, Instant};

use guardian_hook::protocol::{ALIVE, Collect, Collected, Facts, GATE, IF_EMPTY, Installed, Refusal, frame};
use rustix::process::{Pid, Signal, kill_process};

use crate::pod::proc::Proc;
use crate::pod::{Pod, UID, until, watches, with_hook};

fn init() -> Installed {
    with_hook("init", "set -u; echo $GUARDIAN_REASON $GUARDIAN_DATA $GUARDIAN_CLUSTER $GUARDIAN_PEERS $GUARDIAN_PRIMARY")
}

fn begin(pod: &Pod, life: &Proc, wait: &str) -> Child {
    life.command(pod, "init").args(["--wait", wait]).spawn().unwrap()
}

/// Brings these facts to the container, as the controller does.
fn tell(pod: &Pod, life: &Proc, cluster: &str) {
    let answer = tell_after(pod, life, cluster, None);
    assert!(matches!(answer, Collected::Usage(_)), "{answer:?}");
}

/// The same, if the container is the one in which this run took place.
fn tell_after(pod: &Pod, life: &Proc, cluster: &str, after: Option<&str>) -> Collected {
    let env = [("GUARDIAN_DATA", "new"), ("GUARDIAN_CLUSTER", cluster), ("GUARDIAN_PEERS", "redis-sts-0.redis")];
    let env = env.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    let start = Some(Facts { reason: "VolumeLost".into(), env, after: after.map(Into::into), ..Facts::default() });
    bring(pod, life, start)
}

fn bring(pod: &Pod, life: &Proc, start: Option<Facts>) -> Collected {
    let request = Collect { start, ..Collect::new(UID.into(), Vec::new()) };
    let mut child = life.command(pod, "collect").stdin(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(&frame(&request).unwrap()).unwrap();
    let answer = child.wait_with_output().unwrap().stdout;
    serde_json::from_slice(&answer).unwrap()
}

fn said(out: &Output) -> &str {
    assert!(out.status.success(), "{out:?}");
    std::str::from_utf8(&out.stdout).unwrap().trim_end()
}

#[test]
fn init_waits_until_it_is_told_and_each_run_of_its_container_anew() {
    let pod = Pod::with(&init());
    for (began, cluster) in [(100, "new"), (200, "exists")] {
        let life = Proc::container(began);
        let waiting = begin(&pod, &life, "forever");
        until("init waits", || watches(waiting.id()));
        tell(&pod, &life, cluster);
        let out = waiting.wait_with_output().unwrap();
        assert_eq!(said(&out), format!("VolumeLost new {cluster} redis-sts-0.redis"));
        assert_eq!(
            String::from_utf8(out.stderr).unwrap(),
            "guardian-hook: init waits for the guardian's controller. If this lasts, run `guardian check`\n"
        );
    }
}

#[test]
fn a_message_for_an_earlier_run_of_the_container_does_not_let_it_start() {
    let pod = Pod::with(&init());
    let [before, life] = [100, 200].map(Proc::container);
    before.run(&pod, &crate::pod::command("chosen", &["true"]));
    let waiting = begin(&pod, &life, "forever");
    until("init waits", || watches(waiting.id()));
    for outdated in ["chosen", "of-nobody"] {
        let answer = tell_after(&pod, &life, "new", Some(outdated));
        assert_eq!(answer, Collected::Refused { why: Refusal::Restarted }, "{outdated}");
    }
    life.run(&pod, &crate::pod::command("chosen-again", &["true"]));
    let answer = tell_after(&pod, &life, "exists", Some("chosen-again"));
    assert!(matches!(answer, Collected::Usage(_)), "{answer:?}");
    assert_eq!(said(&waiting.wait_with_output().unwrap()), "VolumeLost new exists redis-sts-0.redis");
}

#[test]
fn without_a_controller_init_goes_on_and_knows_that_it_knows_nothing() {
    let (pod, life) = (Pod::with(&init()), Proc::container(100));
    tell(&pod, &Proc::container(50), "new");
    assert_eq!(said(&begin(&pod, &life, "50ms").wait_with_output().unwrap()), "Unknown unknown unknown");
    assert_eq!(said(&pod.command("init").output().unwrap()), "Unknown unknown unknown");
}

/// There, the answer of a controller that lives takes longer, too.
#[test]
fn on_a_busy_machine_it_waits_four_times_as_long() {
    let (pod, life) = (Pod::with(&init()), Proc::container(100));
    life.wants_to_run(50_000);
    let begun = Instant::now();
    let waiting = begin(&pod, &life, "500ms");
    assert_eq!(said(&waiting.wait_with_output().unwrap()), "Unknown unknown unknown");
    assert!(begun.elapsed() >= Duration::from_millis(1950), "{:?}", begun.elapsed());
}

#[test]
fn a_pod_that_is_deleted_while_its_init_waits_runs_nothing() {
    let pod = Pod::with(&with_hook("init", "echo ran > ran"));
    let mut waiting = begin(&pod, &Proc::container(100), "forever");
    until("init waits", || watches(waiting.id()));
    kill_process(Pid::from_raw(waiting.id().try_into().unwrap()).unwrap(), Signal::TERM).unwrap();
    assert_eq!(waiting.wait().unwrap().code(), Some(143));
    assert!(!pod.path("ran").exists());
}

#[test]
fn a_wait_that_is_no_time_is_refused() {
    let out = Pod::with(&init()).command("init").args(["--wait", "soon"]).output().unwrap();
    assert_eq!(out.status.code(), Some(2));
    assert!(String::from_utf8(out.stderr).unwrap().contains("such as 60s or 1m30s, or `forever`"));
}

#[test]
fn a_message_that_brings_nothing_is_refused() {
    let request = Collect::new(UID.into(), Vec::new());
    assert_eq!(request.fault().as_deref(), Some("probes must be 1 to 64"));
    let start = |reason: &str| Some(Facts { reason: reason.into(), env: BTreeMap::new(), ..Facts::default() });
    assert_eq!(Collect { start: start("FirstStart"), ..request.clone() }.fault(), None);
    assert!(Collect { start: start("a b"), ..request }.fault().unwrap().contains("reason must be"));
}

#[test]
fn a_pod_whose_cluster_is_up_starts_without_a_controller() {
    let mut installed = init();
    let alive = with_hook("alive", "test $GUARDIAN_HOOK = position.alive").hooks.remove("alive").unwrap();
    installed.hooks.insert(ALIVE.into(), alive);
    let pod = Pod::with(&installed);
    let out = begin(&pod, &Proc::container(100), "forever").wait_with_output().unwrap();
    assert_eq!(said(&out), "Unknown unknown unknown");
}

#[test]
fn a_pod_without_an_init_hook_waits_all_the_same() {
    let pod = Pod::with(&with_hook("preStop", "true"));
    let life = Proc::container(100);
    let waiting = begin(&pod, &life, "forever");
    until("it waits", || watches(waiting.id()));
    tell(&pod, &life, "exists");
    assert_eq!(said(&waiting.wait_with_output().unwrap()), "");
}

/// Its time to wait for the controller is over at once, and the message about the failover may overtake the one about its end.
#[test]
fn a_pod_that_was_told_of_a_failover_waits_until_it_is_let_in() {
    let (pod, life) = (Pod::with(&init()), Proc::container(100));
    let closed = || bring(&pod, &life, Some(Facts { reason: "Deleted".into(), is_closed: true, ..Facts::default() }));
    closed();
    let waiting = life.command(&pod, "init").args(["--wait", "1ms", GATE]).spawn().unwrap();
    until("init waits", || watches(waiting.id()));
    tell(&pod, &life, "exists");
    closed();
    assert_eq!(said(&waiting.wait_with_output().unwrap()), "VolumeLost new exists redis-sts-0.redis");
}

#[test]
fn only_a_pod_without_data_asks_the_controller_and_it_waits_until_it_is_let_in() {
    let life = Proc::container(100);
    let start = |pod: &Pod| life.command(pod, "init").args([IF_EMPTY, "1ms"]).spawn().unwrap();
    let close = |pod: &Pod| bring(pod, &life, Some(Facts { reason: "VolumeLost".into(), is_closed: true, ..Facts::default() }));
    let with_data = Pod::with(&with_hook("init", "echo checked"));
    close(&with_data);
    assert_eq!(said(&start(&with_data).wait_with_output().unwrap()), "checked");

    let empty = Pod::with(&with_hook("init", "echo empty; exit $GUARDIAN_EXIT_IF_EMPTY"));
    assert_eq!(said(&start(&empty).wait_with_output().unwrap()), "empty", "without a controller");
    close(&empty);
    let mut waiting = start(&empty);
    until("init waits", || watches(waiting.id()));
    assert!(waiting.try_wait().unwrap().is_none());
    tell(&empty, &life, "exists");
    assert_eq!(said(&waiting.wait_with_output().unwrap()), "empty");
}
