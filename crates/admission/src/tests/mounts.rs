//! The containers that run with the application's volumes do not keep its pods from starting.

use guardian_test_json::{at, at_mut};
use serde_json::{Value, json};

use super::{ask, body, facts, patched, policy, set};

/// The mounts of `guardian-init-hook`, by their paths, if the application has `mounts` and the pod has `init` containers. Those of `guardian-agent` are
/// the same.
fn copied(mounts: &Value, init: &Value, order: &str) -> Vec<String> {
    let policy = policy(&format!("collect: agent\ninject: {{initOrder: '{order}'}}\nhooks: {{init: {{command: [a]}}}}\n"));
    let object = set(&json!({"spec": {
        "initContainers": init,
        "containers": [{"name": "search", "image": "search:1", "volumeMounts": mounts}],
        "volumes": [
            {"name": "config", "emptyDir": {}},
            {"name": "scratch", "ephemeral": {"volumeClaimTemplate": {"spec": {}}}},
            {"name": "settings", "configMap": {"name": "settings"}},
        ],
    }}));
    let after = patched(&object, &ask(&body("CREATE", &object.to_string(), "null"), &facts(Some(&policy)), "guardian:1"));
    let containers = after["spec"]["template"]["spec"]["initContainers"].as_array().unwrap();
    let [hook, agent] = ["guardian-init-hook", "guardian-agent"].map(|name| {
        let container = containers.iter().find(|container| container["name"] == name).unwrap();
        let paths = container["volumeMounts"].as_array().unwrap().iter().map(|mount| mount["mountPath"].as_str().unwrap());
        paths.filter(|path| *path != "/guardian").map(str::to_owned).collect::<Vec<_>>()
    });
    assert_eq!(hook, agent);
    hook
}

/// An init container that mounts a volume, or one directory of it.
fn init(name: &str, volume: &str, directory: Option<&str>) -> Value {
    json!({"name": name, "volumeMounts": [{"name": volume, "mountPath": "/out", "subPath": directory}]})
}

/// If it is missing, the kubelet creates a directory of its name.
#[test]
fn a_file_that_an_init_container_has_yet_to_write_is_not_mounted_before() {
    let file = |volume: &str, field: &str, path: &str| json!([{"name": volume, "mountPath": "/file", (field): path}]);
    for (mounts, writer) in [
        (file("config", "subPath", "search.yml"), init("write", "config", None)),
        (file("config", "subPathExpr", "$(POD_NAME).yml"), init("write", "config", None)),
        (file("config", "subPath", "conf/search.yml"), init("write", "config", Some("conf"))),
        (file("scratch", "subPath", "search.yml"), init("write", "scratch", None)),
    ] {
        let other = init("prepare", "settings", None);
        let after = init("change", mounts[0]["name"].as_str().unwrap(), None);
        let all = json!([other, writer, after]);
        for (order, is_there) in
            [("first", false), ("before:write", false), ("after:prepare", false), ("after:write", true), ("last", true)]
        {
            assert_eq!(copied(&mounts, &all, order).len(), usize::from(is_there), "{order}: {mounts}");
        }
    }
}

#[test]
fn everything_else_that_the_application_mounts_is_there() {
    let mounts = json!([
        {"name": "data", "mountPath": "/data", "subPath": "search"},
        {"name": "settings", "mountPath": "/etc/search.yml", "subPath": "search.yml"},
        {"name": "config", "mountPath": "/config"},
        {"name": "config", "mountPath": "/plugins", "subPath": "plugins"},
        {"name": "config", "mountPath": "/tmp", "subPath": "tmp"},
    ]);
    let all = ["/data", "/etc/search.yml", "/config", "/plugins", "/tmp"];
    let of_other_directories =
        json!([init("a", "data", None), init("b", "config", Some("plug")), init("c", "config", Some("plugins"))]);
    assert_eq!(copied(&mounts, &json!([]), "first"), all);
    assert_eq!(copied(&mounts, &of_other_directories, "first"), all);
    // Commands may need `/tmp` where the image cannot be written to, and it is a directory in any case.
    assert_eq!(copied(&mounts, &json!([init("a", "config", None)]), "first"), ["/data", "/etc/search.yml", "/config", "/tmp"]);
}

#[test]
fn a_template_that_was_written_with_such_a_mount_keeps_it_until_its_user_changes_the_template() {
    let mount = json!({"name": "config", "mountPath": "/file", "subPath": "search.yml"});
    let object = set(&json!({"spec": {
        "initContainers": [init("write", "config", None)],
        "containers": [{"name": "search", "image": "search:1", "volumeMounts": [mount]}],
        "volumes": [{"name": "config", "emptyDir": {}}],
    }}));
    let known = facts(Some(&policy("hooks: {init: {command: [a]}}")));
    let mut stored = patched(&object, &ask(&body("CREATE", &object.to_string(), "null"), &known, "guardian:1"));
    let hook = "/spec/template/spec/initContainers/1/volumeMounts";
    at_mut(&mut stored, hook).unwrap().as_array_mut().unwrap().insert(0, mount.clone());
    let update = |new: &Value| patched(new, &ask(&body("UPDATE", &new.to_string(), &stored.to_string()), &known, "guardian:2"));

    let mut labelled = stored.clone();
    labelled["metadata"]["labels"] = json!({"team": "shop"});
    assert_eq!(update(&labelled)["spec"]["template"], stored["spec"]["template"]);
    assert_eq!(update(&object)["spec"]["template"], stored["spec"]["template"], "the manifest is applied again");

    let mut changed = stored.clone();
    changed["spec"]["template"]["spec"]["containers"][0]["image"] = json!("search:2");
    assert!(!at(&update(&changed), hook).unwrap().as_array().unwrap().contains(&mount));
}
