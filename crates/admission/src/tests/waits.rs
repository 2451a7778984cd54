use serde_json::json;

use super::{ask, body, facts, patched, policy, set};

#[test]
fn the_init_container_says_how_long_it_waits_for_the_controller() {
    let rows: &[(&str, &[&str])] = &[
        ("init: {command: [prepare]}", &[]),
        ("init: {command: [sh, -c, 'echo $GUARDIAN_CLUSTER']}", &["--wait", "30s"]),
        ("init: {command: [prepare], wait: 1m30s}", &["--wait", "90s"]),
        ("init: {command: [prepare], wait: 1500ms}", &["--wait", "1500ms"]),
        ("init: {command: [prepare], wait: forever}", &["--wait", "forever"]),
        ("position: {command: [say]}", &["--wait", "forever"]),
        ("position: {command: [say], container: missing}, init: {command: [prepare], wait: 5s}", &["--wait", "forever"]),
    ];
    for (hooks, waits) in rows {
        let object = set(&json!({"spec": {"containers": [{"name": "redis", "image": "redis"}]}}));
        let policy = policy(&format!("hooks: {{{hooks}}}"));
        let verdict = ask(&body("CREATE", &object.to_string(), "null"), &facts(Some(&policy)), "guardian:1");
        let command = [&["/guardian/guardian-hook", "init"], *waits].concat();
        assert_eq!(
            patched(&object, &verdict)["spec"]["template"]["spec"]["initContainers"][1]["command"],
            json!(command),
            "{hooks}"
        );
    }
}

/// Such a policy may have been there before the guardian knew what to do with it.
#[test]
fn a_position_hook_comes_into_templates_only_with_their_next_change() {
    let object = set(&json!({"spec": {"containers": [{"name": "redis", "image": "redis"}]}}));
    let [before, after] = ["", "position: {command: [say], alive: {command: [ping]}}, "]
        .map(|position| policy(&format!("hooks: {{{position}preStop: {{command: [stop]}}}}")));
    let stored = patched(&object, &ask(&body("CREATE", &object.to_string(), "null"), &facts(Some(&before)), "guardian:1"));
    let update = |new: &serde_json::Value| {
        let verdict = ask(&body("UPDATE", &new.to_string(), &stored.to_string()), &facts(Some(&after)), "guardian:2");
        patched(new, &verdict)["spec"]["template"].clone()
    };
    assert_eq!(update(&stored), stored["spec"]["template"]);
    assert_eq!(update(&object), stored["spec"]["template"], "applied again");
    let mut changed = stored.clone();
    changed["spec"]["template"]["spec"]["containers"][0]["image"] = json!("redis:8");
    assert_eq!(update(&changed)["spec"]["initContainers"][1]["name"], "guardian-init-hook");
}
