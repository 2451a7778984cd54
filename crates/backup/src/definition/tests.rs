use serde_json::json;

use super::*;

fn read(text: &str) -> Result<Definition, String> {
    Definition::read("backups", "restic", &[(KEY.to_owned(), format!("source: production\nnamespaces: [shop]\n{text}"))].into())
}

fn pod(text: &str) -> Value {
    json!(read(text).unwrap().worker("c1", "guardian:1", "job", Vec::new()).job())["spec"]["template"].take()
}

#[test]
fn a_job_gets_the_identity_and_the_files_of_its_repository() {
    let pod = pod("podLabels: {azure.workload.identity/use: 'true'}\ncpu: 2\nresticImage: mirror/restic:1");
    assert_eq!(pod["spec"]["serviceAccountName"], "restic");
    assert_eq!(pod["metadata"]["labels"]["azure.workload.identity/use"], "true");
    let container = &pod["spec"]["containers"][0];
    assert_eq!((&container["image"], &container["resources"]["limits"]["cpu"]), (&json!("mirror/restic:1"), &json!("2")));
    assert!(container["volumeMounts"].to_string().contains("/etc/restic"), "{container}");
    assert!(container["env"].to_string().contains(r#"{"name":"GUARDIAN_SOURCE","value":"production"}"#), "{container}");
}

#[test]
fn a_volume_is_mounted_so_that_the_job_can_write_to_it() {
    for source in ["nfs: {server: files, path: /backups}", "persistentVolumeClaim: {claimName: backups}"] {
        let pod = pod(&format!("volume: {{{source}}}"));
        assert!(pod["spec"]["containers"][0]["volumeMounts"].to_string().contains("/repository"), "{pod}");
        assert_eq!(pod["spec"]["securityContext"]["fsGroup"], 65532);
    }
}

#[test]
fn a_wrong_definition_is_refused_with_its_key() {
    for (text, words) in [
        ("volume: {emptyDir: {}}", "`volume` must"),
        ("volume: {persistentVolumClaim: {claimName: a}}", "`volume` must"),
        ("memory: 512", "`memory` must"),
        ("keepAtLeast: {yearly: 1}", "yearly"),
        ("prooves: {}", "line 3"),
    ] {
        let error = read(text).unwrap_err();
        assert!(error.contains("backups/restic") && error.contains(words), "{text}: {error}");
    }
}
