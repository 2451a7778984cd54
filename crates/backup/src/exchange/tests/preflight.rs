//! What is known about disks, quotas, nodes and the release before anything stops.

use guardian_ledger::SideName;
use guardian_objects::{Claim, LimitRange, NamespaceLimits, Node, Object, PersistentVolume, Pod, ResourceQuota, Typed};
use serde_json::{Value, json};

use super::volumes::volume;
use super::{migration, set};
use crate::exchange::migration::Room;
use crate::exchange::room::plan_room;
use crate::exchange::{Allowance, Demand, HiddenPod, Placement, Server, Surroundings, SwapPod, recreation_steps, refuse_dropped};

fn pod(name: &str, cpu: &str) -> Pod {
    Pod::from_json(
        json!({"kind": "Pod", "metadata": {"name": name, "uid": name}, "spec": {"containers": [{"resources": {"requests": {"cpu": cpu}}}]}}),
    )
}

fn merged<K: Typed>(mut object: K, change: &Value) -> K {
    object.merge(change);
    object
}

fn used_up(amounts: &Value) -> NamespaceLimits {
    let quota =
        ResourceQuota::from_json(json!({"metadata": {"name": "team"}, "spec": {"hard": amounts}, "status": {"used": amounts}}));
    NamespaceLimits { quotas: vec![quota], ..NamespaceLimits::default() }
}

#[test]
fn a_used_up_quota_suffices_for_pods_that_take_the_place_of_the_database() {
    let limits = used_up(&json!({"pods": "1", "cpu": "100m", "persistentvolumeclaims": "1"}));
    let same = vec![pod("db-0", "100m")];
    let fitting = Demand { stopped: same.clone(), workers: vec![same.clone(); 3], started: same, ..Demand::default() };
    assert_eq!(fitting.require_quota(&limits), Ok(()));
    assert!(fitting.require_quota(&used_up(&json!({"count/pods": "1"}))).unwrap_err().ends_with("count/pods=2"));
    for (demand, needed) in [
        (Demand { started: vec![pod("db-0", "0.25")], ..fitting.clone() }, "team to cpu=250m"),
        (Demand { placeholders: vec![pod("pg-0", "0")], ..fitting.clone() }, "team to pods=2"),
        (
            Demand { objects: vec![Object::from_json(json!({"kind": "PersistentVolumeClaim"}))], ..fitting },
            "team to persistentvolumeclaims=2",
        ),
    ] {
        assert!(demand.require_quota(&limits).unwrap_err().ends_with(needed), "{needed}");
    }
}

#[test]
fn the_pods_of_the_pause_ask_for_no_more_than_the_database_had_and_keep_only_a_cpu_limit_that_is_demanded() {
    let [old, new] = [(999, "100m"), (70, "500m")].map(|(user, cpu)| {
        let mut set = set("db", "15");
        let change = json!({"securityContext": {"runAsUser": user}, "resources": {"limits": {"cpu": cpu}}});
        set.pod_spec_mut().or_create().edit_all_containers(|server| server.merge(&change));
        set
    });
    let [old, new] = [&old, &new].map(|set| Server::of(set, "db"));
    let with_range = NamespaceLimits {
        ranges: vec![LimitRange::from_json(json!({"spec": {"limits": [{"max": {"cpu": 1}}]}}))],
        ..NamespaceLimits::default()
    };
    for (limits, is_limited) in
        [(NamespaceLimits::default(), false), (used_up(&json!({"limits.cpu": "1"})), true), (with_range, true)]
    {
        let allowance = Allowance { limits: &limits, stopped: old, priority_class: Some("high") };
        let swap = SwapPod { old, new, image_side: SideName::New, beside: None, allowance }.manifest(&[], "id", "swap");
        for pod in [HiddenPod::of_server(new, "id", "new").within(&allowance).manifest, swap] {
            let spec = pod.spec();
            let amounts = limits.of_pod(spec);
            assert_eq!(
                (amounts.get("requests.cpu"), amounts.get("limits.cpu") > 0, spec.priority_class()),
                (100, is_limited, Some("high"))
            );
        }
    }
}

/// An ext4 of 8 GiB has 8.35 GB, and each side has up to 1 GB of log.
#[test]
fn three_gigabytes_fit_a_default_volume_with_a_pvc_for_the_dump() {
    let claims = ["data-db-0", "data-db-1"].map(|name| {
        Claim::from_json(
            json!({"metadata": {"name": name, "uid": name}, "spec": {"resources": {"requests": {"storage": "8Gi"}}}}),
        )
    });
    let plan = |gigabytes: u64| {
        let files = gigabytes * 1_000_000_000 + (1 << 30);
        let room = Room { new_data: Some(files), dump: Some(gigabytes * 1_000_000_000), ..Room::default() };
        let found = volume(&format!("writable; top {} 0 0 755", (8_353_000_000 - files) / 1024));
        plan_room(&migration("db"), Server::of(&set("db", "17"), "db"), room, &found, &claims, "shop")
    };
    assert!(plan(1).unwrap().is_none());
    assert_eq!(plan(3).unwrap().unwrap().claim.requested_bytes(), 4 << 30);
    assert!(plan(4).unwrap_err().contains("Enlarge it to 15Gi"), "{:?}", plan(4));
}

#[test]
fn a_pod_that_no_node_could_take_is_refused_and_a_rival_is_named() {
    let node = |name| {
        Node::from_json(json!({"metadata": {"name": name, "labels": {"zone": name}}, "status": {"allocatable": {"cpu": "1"}}}))
    };
    let terms =
        |zone| json!({"nodeSelectorTerms": [{"matchExpressions": [{"key": "zone", "operator": "In", "values": [zone]}]}]});
    let volume = |zone| {
        PersistentVolume::from_json(json!({"metadata": {"name": zone}, "spec": {"nodeAffinity": {"required": terms(zone)}}}))
    };
    let [old, filler] = [pod("db-0", "100m"), pod("filler", "900m")].map(|pod| merged(pod, &json!({"spec": {"nodeName": "a"}})));
    let in_other_zone = merged(pod("", "100m"), &json!({"spec": {"nodeSelector": {"zone": "b"}}}));
    for (zones, new, waiting, said) in [
        (["a", "a"], pod("", "100m"), "200m", "Ok([])"),
        (["a", "a"], pod("", "100m"), "100m", "Ok([\"Other pods wait for the room"),
        (["a", "a"], pod("", "250m"), "200m", "Err(\"the pod that would start requests 150m of cpu more"),
        (["a", "b"], pod("", "100m"), "200m", "Err(\"no node can mount"),
        (["a", "a"], in_other_zone, "200m", "Err(\"each node that can mount"),
    ] {
        let rival = merged(pod("rival", waiting), &json!({"status": {"conditions": [{"reason": "Unschedulable"}]}}));
        let pods = vec![old.clone(), filler.clone(), rival];
        let around = Surroundings {
            nodes: ["a", "b"].map(node).into(),
            volumes: ["a", "b"].map(volume).into(),
            classes: Vec::new(),
            pods,
        };
        let claims = zones.map(|zone| Claim::from_json(json!({"spec": {"volumeName": zone}})));
        let placement = Placement { old: &old, new: new.spec(), claims: claims.iter().collect() };
        let verdict = format!("{:?}", placement.check(&around, &NamespaceLimits::default()));
        assert!(verdict.starts_with(said), "{verdict}");
    }
}

#[test]
fn only_a_change_of_a_fixed_field_needs_a_new_stateful_set() {
    let with_size = |size: &str| json!([{"metadata": {"name": "data"}, "spec": {"resources": {"requests": {"storage": size}}}}]);
    let rendered = merged(set("db", "17"), &json!({"spec": {"volumeClaimTemplates": with_size("1024Mi")}}));
    for (spec, field) in [
        (json!({"podManagementPolicy": "OrderedReady", "volumeClaimTemplates": with_size("1Gi"), "replicas": 5}), None),
        (json!({"serviceName": "other"}), Some("serviceName")),
        (json!({"volumeClaimTemplates": with_size("2Gi")}), Some("volumeClaimTemplates")),
    ] {
        let steps = recreation_steps(&merged(rendered.clone(), &json!({"spec": spec})), &rendered);
        assert_eq!(steps.is_some(), field.is_some());
        assert!(steps.unwrap_or_default().contains(field.unwrap_or_default()));
    }
}

#[test]
fn a_needed_secret_of_the_old_release_has_to_be_kept() {
    let of = |release: &str, policy: &str| {
        let annotations = json!({"meta.helm.sh/release-name": release, "helm.sh/resource-policy": policy});
        Object::from_json(json!({"kind": "Secret", "metadata": {"name": "db", "annotations": annotations}}))
    };
    let mut old_set = set("db", "15");
    old_set.annotations_mut().insert("meta.helm.sh/release-name", "git");
    let refusal = |release: &[Object], needed| refuse_dropped(&old_set, release, &[needed]).err();
    assert!(refusal(&[], of("git", "")).unwrap().contains("annotate Secret db helm.sh/resource-policy=keep"));
    assert_eq!(refusal(&[of("git", "")], of("git", "")), None);
    assert_eq!(refusal(&[], of("git", "keep")), None);
    assert_eq!(refusal(&[], of("secrets", "")), None);
}
