//! What `guardian guard` and `guardian disable` do about restarts that lose data, and about one that was interrupted.

use guardian_objects::names;
use guardian_testing::Fault;
use guardian_testing::sim::Resource;
use serde_json::{Value, json};

use super::World;

/// The guarded StatefulSet `db` with one pod, after this merge patch.
fn world(patch: &Value) -> World {
    let world = World::new();
    world.guarded("db");
    let mut set = world.stored("db");
    json_patch::merge(&mut set, patch);
    world.put("apps/v1", "statefulsets", "shop", "db", set);
    world.put("v1", "pods", "shop", "db-0", json!({"spec": {"containers": [{"name": "db"}]}, "status": {"phase": "Running"}}));
    // The pod cannot be asked, so the manifests decide.
    (0..20).for_each(|_| world.api.fail_next("EXEC", Fault::Status(403)));
    world
}

/// Makes `db` a Cassandra, whose data is on this volume.
fn with_data(world: &World, mut volume: Value) {
    let mut set = world.stored("db");
    let pod = &mut set["spec"]["template"]["spec"];
    volume["name"] = json!("data");
    pod["containers"][0]["image"] = json!("cassandra:5");
    pod["containers"][0]["volumeMounts"].as_array_mut().expect("mounts").push(json!({"name": "data", "mountPath": "/data"}));
    pod["volumes"].as_array_mut().expect("volumes").push(volume);
    world.put("apps/v1", "statefulsets", "shop", "db", set);
}

fn interrupted() -> Value {
    let strategy = json!({"rollingUpdate": {"partition": 1}});
    json!({"metadata": {"annotations": {(names::FIRST_RESTART): "0"}}, "spec": {"updateStrategy": strategy}})
}

fn is_enabled(world: &World) -> bool {
    let key = Resource::new("v1", "namespaces").named("", "shop");
    world.api.world(|world| world.get(&key).cloned()).expect("the namespace")["metadata"]["labels"][names::ENABLED] == "true"
}

#[test]
fn a_restart_that_empties_a_database_needs_its_own_flag() {
    for command in [&["guard", "db", "--restart", "--yes", "--dry-run"][..], &["disable", "shop", "--eject", "--yes"]] {
        let world = world(&interrupted());
        with_data(&world, json!({"emptyDir": {}}));
        let (before, refused) = (world.stored("db"), world.guardian(command));
        assert_eq!(refused.code, Some(1), "{command:?}: {}", refused.stderr);
        assert!(refused.stderr.contains("a restart empties StatefulSet db") && refused.stderr.contains("--accept-data-loss"));
        assert!(world.stored("db") == before && is_enabled(&world), "{command:?}");
        let accepted = world.guardian(&[command, &["--accept-data-loss"]].concat());
        assert_eq!(accepted.code, Some(0), "{command:?}: {}", accepted.stderr);
        assert!((accepted.stdout + &accepted.stderr).contains("You have accepted that a restart empties"), "{command:?}");

        let world = self::world(&interrupted());
        with_data(&world, json!({"persistentVolumeClaim": {"claimName": "data"}}));
        let done = world.guardian(command);
        assert_eq!(done.code, Some(0), "{command:?}: {}", done.stderr);
    }
}

#[test]
fn eject_ends_an_interrupted_first_restart_also_if_it_was_interrupted_itself() {
    let world = world(&interrupted());
    for _ in 0..2 {
        let done = world.guardian(&["disable", "shop", "--eject", "--yes"]);
        assert_eq!(done.code, Some(0), "{}", done.stderr);
        let mut set = world.stored("db");
        assert_eq!(set["spec"]["updateStrategy"]["rollingUpdate"]["partition"], 0);
        assert!(!set.to_string().contains(names::FIRST_RESTART), "{set}");
        json_patch::merge(&mut set, &interrupted());
        world.put("apps/v1", "statefulsets", "shop", "db", set);
    }
}

#[test]
fn without_eject_the_partition_stays_and_is_named() {
    let world = world(&interrupted());
    let before = world.stored("db");
    for (flags, code) in [(&[][..], 2), (&["--yes"], 0)] {
        let done = world.guardian(&[&["disable", "shop"], flags].concat());
        assert!(done.code == Some(code) && done.stderr.contains("its partition keeps updates"), "{}", done.stderr);
    }
    assert_eq!(world.stored("db"), before);
}
