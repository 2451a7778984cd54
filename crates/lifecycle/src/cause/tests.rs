use reason::Start as R;

use super::*;
use crate::Node;

fn pod(uid: &str, revision: &str) -> Pod {
    Pod {
        name: "redis-1".into(),
        uid: uid.into(),
        version: "1".into(),
        revision: revision.into(),
        ready: true,
        first_container: "redis".into(),
        ..Pod::default()
    }
}

fn container(restarts: u32, last: Option<(&str, i32, Option<i32>)>) -> Container {
    Container {
        id: "containerd://c".into(),
        running_since: Some(Timestamp::UNIX_EPOCH),
        restarts,
        last: last.map(|(reason, exit_code, signal)| Terminated {
            reason: reason.into(),
            exit_code,
            signal,
            ..Terminated::default()
        }),
        ..Container::default()
    }
}

fn departed(uid: &str, disruption: Option<&str>, reason: Option<&str>) -> Departed {
    Departed { uid: uid.into(), disruption: disruption.map(Into::into), reason: reason.map(Into::into), ..Departed::default() }
}

fn seen<'a>(pod: &'a Pod, container: &'a Container, answered: Option<&'a Start>) -> Evidence<'a> {
    Evidence { pod, container, answered, departed: None, updated: false, scaled_out: false, volume_lost: false, emptied: None }
}

fn start(uid: &str, revision: &str) -> Start {
    let mut pod = pod(uid, revision);
    pod.containers.insert("redis".into(), container(0, None));
    pod.start("redis").unwrap()
}

#[test]
fn a_restarted_container_is_judged_by_the_word_of_the_kubelet() {
    let rows = [
        (1, Some(("OOMKilled", 137, None)), R::OOMKilled),
        (1, Some(("Error", 137, None)), R::Crash),
        (1, Some(("Error", 137, Some(9))), R::Crash),
        (1, Some(("Error", 1, None)), R::Crash),
        (1, Some(("Completed", 0, None)), R::Completed),
        (1, Some(("RestartingAllContainers", 137, None)), R::Crash),
        (1, Some(("ContainerStatusUnknown", 137, None)), R::Unknown),
        (1, Some(("", 137, None)), R::Unknown),
        (1, None, R::Unknown),
    ];
    let pod = pod("a", "r1");
    for (restarts, last, expected) in rows {
        let container = container(restarts, last);
        for answered in [None, Some(start("a", "r1"))] {
            let evidence = seen(&pod, &container, answered.as_ref());
            assert_eq!(classify(&evidence).reason, expected, "{last:?}");
        }
    }
}

/// The reason for a pod of this revision that replaced the pod with uid `a`.
fn of_another_pod(departed: &Departed, revision: &str) -> R {
    let (pod, container, answered) = (pod("b", revision), container(0, None), start("a", "r1"));
    let evidence = Evidence { departed: Some(departed), ..seen(&pod, &container, Some(&answered)) };
    classify(&evidence).reason
}

#[test]
fn a_replaced_pod_is_judged_by_what_was_seen_of_the_one_before() {
    let rows = [
        (departed("a", Some("PreemptionByScheduler"), None), "r1", R::Preempted),
        (departed("a", Some("EvictionByEvictionAPI"), None), "r1", R::Drained),
        (departed("a", Some("DeletionByTaintManager"), None), "r1", R::Evicted),
        (departed("a", Some("TerminationByKubelet"), Some("Evicted")), "r1", R::Evicted),
        (departed("a", Some("DeletionByPodGC"), None), "r1", R::NodeLost),
        (departed("a", None, Some("Evicted")), "r1", R::Evicted),
        (departed("a", None, None), "r1", R::Deleted),
        (departed("a", None, None), "r2", R::Updated),
        (departed("a", Some("EvictionByEvictionAPI"), None), "r2", R::Drained),
        (departed("a", Some("SomethingNew"), None), "r1", R::Deleted),
    ];
    for (departed, revision, expected) in rows {
        assert_eq!(of_another_pod(&departed, revision), expected, "{departed:?}");
    }
}

#[test]
fn a_pod_that_an_update_has_replaced_is_no_failure_although_it_has_the_revision_from_before() {
    let (pod, container, answered) = (pod("c", "r1"), container(0, None), start("a", "r1"));
    for (updated, expected) in [(true, R::Updated), (false, R::Unknown)] {
        let evidence = Evidence { updated, ..seen(&pod, &container, Some(&answered)) };
        assert_eq!(classify(&evidence).reason, expected);
    }
}

/// The kubelet ends it, for example to evict it, and does not always say so in its status.
#[test]
fn a_pod_that_had_ended_before_it_was_deleted_was_not_deleted_by_somebody() {
    for (reason, revision, expected) in [
        (None, "r1", R::Unknown),
        (Some("UnexpectedAdmissionError"), "r1", R::Unknown),
        (Some("Evicted"), "r1", R::Evicted),
        (None, "r2", R::Updated),
    ] {
        let departed = Departed { ended: true, ..departed("a", None, reason) };
        assert_eq!(of_another_pod(&departed, revision), expected, "{reason:?}");
    }
}

#[test]
fn a_pod_on_another_volume_or_back_from_zero_replicas_is_told_so_whatever_took_the_one_before() {
    let (pod, container, answered) = (pod("b", "r2"), container(0, None), start("a", "r1"));
    let departed = departed("a", Some("EvictionByEvictionAPI"), None);
    let second = |n| Timestamp::from_second(n).unwrap();
    let later = Pod { created: second(10), ..pod };
    for (volume_lost, emptied, expected) in [
        (false, None, R::Drained),
        (true, None, R::VolumeLost),
        (false, Some(second(5)), R::ClusterRestart),
        (true, Some(second(5)), R::VolumeLost),
        (false, Some(second(11)), R::Drained),
    ] {
        let seen = seen(&later, &container, Some(&answered));
        let evidence = Evidence { departed: Some(&departed), volume_lost, emptied, ..seen };
        assert_eq!(classify(&evidence).reason, expected, "{volume_lost} {emptied:?}");
    }
}

#[test]
fn a_pod_that_went_with_its_silent_node_was_lost_with_it_unless_it_was_sent_away_before() {
    let rows = [
        (Some("DeletionByTaintManager"), R::NodeLost),
        (None, R::NodeLost),
        (Some("EvictionByEvictionAPI"), R::Drained),
        (Some("PreemptionByScheduler"), R::Preempted),
    ];
    for (disruption, expected) in rows {
        let departed = Departed { node_lost: true, ..departed("a", disruption, None) };
        assert_eq!(of_another_pod(&departed, "r1"), expected, "{disruption:?}");
    }
}

#[test]
fn a_container_that_a_probe_has_ended_did_not_crash_however_it_ended() {
    for (last, expected) in [
        (("Error", 137, None), R::LivenessFailed),
        (("Error", 143, None), R::LivenessFailed),
        (("Completed", 0, None), R::LivenessFailed),
        (("OOMKilled", 137, None), R::OOMKilled),
    ] {
        let mut container = container(1, Some(last));
        container.last.as_mut().unwrap().by_probe = true;
        let (pod, answered) = (pod("a", "r1"), start("a", "r1"));
        let evidence = seen(&pod, &container, Some(&answered));
        assert_eq!(classify(&evidence).reason, expected, "{last:?}");
    }
}

#[test]
fn where_nobody_knows_whether_a_probe_has_ended_a_container_its_reason_is_unknown() {
    let mut container = container(1, Some(("Error", 137, None)));
    container.last.as_mut().unwrap().is_unclear = true;
    let (pod, answered) = (pod("a", "r1"), start("a", "r1"));
    let cause = classify(&seen(&pod, &container, Some(&answered)));
    assert_eq!(cause.reason, R::Unknown);
    assert!(cause.why.ends_with("(Error), and it is unknown whether a probe had failed"), "{}", cause.why);
}

#[test]
fn a_container_that_came_back_on_another_boot_of_its_node_was_restarted_with_it() {
    let container = container(1, Some(("Error", 255, None)));
    for (before, now, expected) in [
        ("boot-1", "boot-2", R::NodeRebooted),
        ("boot-1", "boot-1", R::Crash),
        ("", "boot-2", R::Crash),
        ("boot-1", "", R::Crash),
    ] {
        let mut pod = pod("a", "r1");
        pod.node = Some(Node { name: "node-1".into(), boot: now.into(), silent_since: None, cordoned: false, disk_bytes: 0 });
        let answered = Start { boot: before.into(), ..start("a", "r1") };
        let evidence = seen(&pod, &container, Some(&answered));
        assert_eq!(classify(&evidence).reason, expected, "{before} {now}");
    }
}

#[test]
fn a_pod_replaced_while_nobody_looked_is_unknown_unless_its_revision_tells() {
    for (before, revision, restarts, last, expected) in [
        ("r1", "r1", 0, None, R::Unknown),
        ("r1", "r1", 2, Some(("OOMKilled", 137, None)), R::Unknown),
        ("r1", "r2", 0, None, R::Updated),
        ("", "r2", 0, None, R::Unknown),
    ] {
        let (answered, pod, container) = (start("a", before), pod("b", revision), container(restarts, last));
        let evidence = seen(&pod, &container, Some(&answered));
        let cause = classify(&evidence);
        assert_eq!(cause.reason, expected);
        assert!(cause.why.contains("pod"), "not the end of a container of the new one: {}", cause.why);
    }
}

#[test]
fn the_first_sight_of_an_ordinal_is_a_first_start_only_without_a_restart() {
    let pod = pod("a", "r1");
    let fresh = container(0, None);
    let evidence = seen(&pod, &fresh, None);
    assert_eq!(classify(&evidence), Cause { reason: R::FirstStart, why: "first start seen by the guardian".into() });
}

#[test]
fn a_new_pod_beyond_the_former_replicas_is_a_scale_out_until_its_container_restarts() {
    let pod = pod("a", "r1");
    for (restarts, last, expected) in [(0, None, R::ScaleOut), (1, Some(("Error", 1, None)), R::Crash)] {
        let container = container(restarts, last);
        let evidence = Evidence { scaled_out: true, ..seen(&pod, &container, None) };
        assert_eq!(classify(&evidence).reason, expected);
    }
}

#[test]
fn the_sentence_names_what_the_reason_was_read_from() {
    let pod = pod("a", "r1");
    let container = container(1, Some(("Error", 137, None)));
    let evidence = seen(&pod, &container, None);
    assert_eq!(classify(&evidence).why, "the previous container exited with code 137 (Error)");
}
