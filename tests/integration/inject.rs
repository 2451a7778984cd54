//! `guardian inject` as a user or a pipeline runs it.

use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use serde_json::{Value, json};

use super::command::guardian;

fn inject(arguments: &[&str], input: &str) -> Output {
    let mut child = Command::new(env!("CARGO_BIN_EXE_guardian"))
        .arg("inject")
        .args(arguments)
        .current_dir(Path::new(env!("CARGO_MANIFEST_DIR")))
        .env_remove("GUARDIAN_IMAGE")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the binary runs");
    child.stdin.take().expect("a pipe").write_all(input.as_bytes()).expect("it reads");
    child.wait_with_output().expect("it ends")
}

fn stdout(output: &Output) -> String {
    String::from_utf8(output.stdout.clone()).expect("UTF-8")
}

fn stderr(output: &Output) -> String {
    String::from_utf8(output.stderr.clone()).expect("UTF-8")
}

/// A StatefulSet that the policy of the example guards, with these lines in its pod template.
fn set(lines: &str) -> String {
    format!(
        "apiVersion: apps/v1\nkind: StatefulSet\nmetadata:\n  name: s\n  labels:\n    app: redis\nspec:\n  template:\n    spec:\n      \
         containers:\n      - name: redis\n        image: redis\n{lines}"
    )
}

#[test]
fn what_is_not_a_guarded_set_is_printed_as_it_stands_with_its_comments_and_blank_lines() {
    let text = "# ours\napiVersion: v1\nkind: Service # headless\nmetadata:\n  name: s\n---\nkind: Secret\nstringData:\n  a: |+\n    b  \n\n\n---\nkind: Secret\nstringData:\n  a: \"b \"  \n";
    let output = inject(&["-f", "-", "--policy", "examples/redis/policy.yaml"], text);
    assert!(output.status.success(), "{}", stderr(&output));
    assert_eq!(stdout(&output), text);
}

#[test]
fn a_guarded_set_keeps_the_values_that_kubectl_reads_in_it() {
    let mode = "      volumes:\n      - name: key\n        secret: {secretName: key, defaultMode: 0400}\n      shareProcessNamespace: yes\n  replicas: 3.0\n";
    let output = inject(&["-f", "-", "-o", "json", "--policy", "examples/redis/policy.yaml"], &set(mode));
    let printed: Value = serde_json::from_str(&stdout(&output)).expect("one object");
    let pod = &printed["spec"]["template"]["spec"];
    assert!(pod["initContainers"].is_array(), "{}", stderr(&output));
    let volume = pod["volumes"].as_array().expect("volumes").iter().find(|volume| volume["name"] == "key");
    assert_eq!(volume.expect("the volume")["secret"]["defaultMode"], 0o400);
    assert_eq!((&pod["shareProcessNamespace"], &printed["spec"]["replicas"]), (&json!(true), &json!(3)));
}

#[test]
fn what_looks_like_a_set_but_is_not_guarded_is_named() {
    let cases = [("apps/v1\n", "apps/v1beta1\n", "write apps/v1"), ("StatefulSet", "Statefulset", "write StatefulSet")];
    for (right, wrong, words) in cases {
        let text = set("").replace(right, wrong);
        let output = inject(&["-f", "-", "--policy", "examples/redis/policy.yaml"], &text);
        assert_eq!(stdout(&output), text);
        assert!(stderr(&output).contains(words), "{}", stderr(&output));
    }
}

#[test]
fn a_policy_without_effect_is_told_from_none() {
    let policy = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n";
    let map = format!("kind: ConfigMap\nmetadata: {{name: p}}\ndata:\n  policy.yaml: |\n    {}", policy.replace('\n', "\n    "));
    for (policy, words) in [
        (policy, "standard input:1 is a policy, but not in a ConfigMap"),
        (&map, "the ConfigMap at standard input:1 contains a policy, but has no effect: add the label"),
        ("kind: Secret\n", "there is no policy"),
    ] {
        let output = inject(&["-f", "examples/redis/statefulset.yaml", "--policy", "-"], policy);
        assert_eq!(output.status.code(), Some(1));
        assert!(stderr(&output).contains(words), "{}", stderr(&output));
    }
}

#[test]
fn its_own_output_is_not_changed_again() {
    let once = inject(&["-f", "examples/redis/statefulset.yaml", "--policy", "examples/redis/policy.yaml"], "");
    assert!(once.status.success(), "{}", stderr(&once));
    let twice = inject(&["-f", "-", "--policy", "examples/redis/policy.yaml"], &stdout(&once));
    assert_eq!(stdout(&twice), stdout(&once));
}

/// As with `kubectl apply`, which tells the webhook what the manifest contains.
#[test]
fn a_grace_period_that_is_in_the_file_stays_although_it_is_the_default() {
    let field = "terminationGracePeriodSeconds";
    for (lines, grace) in
        [("", 40), ("      terminationGracePeriodSeconds:\n", 40), ("      terminationGracePeriodSeconds: 30\n", 30)]
    {
        let text = set(lines);
        let output = inject(&["-f", "-", "-o", "json", "--policy", "examples/redis/policy.yaml"], &text);
        let printed: Value = serde_json::from_str(&stdout(&output)).expect("one object");
        assert_eq!(printed["spec"]["template"]["spec"][field], grace, "{lines:?}");
        assert!(printed["metadata"].get("managedFields").is_none());
        let warning =
            format!("{field} keeps your value 30: raise it, or a slow hook is killed, because stopping the pod may take 40 s");
        assert_eq!(stderr(&output).contains(&warning), grace == 30, "{}", stderr(&output));

        let told = guardian(&["explain", "-f", "-", "--policy", "examples/redis/policy.yaml"], &text).stdout;
        assert_eq!(told.contains(&warning), grace == 30, "{told}");
        assert_eq!(told.contains(&format!("{field}: nothing -> 40")), grace == 40, "{told}");
        assert!(!told.contains("managedFields"), "{told}");
    }
}

#[test]
fn the_sets_in_a_list_are_guarded_like_those_in_documents() {
    let manifest = std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/redis/statefulset.yaml"));
    let documents: Vec<Value> = serde_saphyr::from_multiple(&manifest.expect("an example")).expect("YAML");
    let list = json!({"apiVersion": "v1", "kind": "List", "items": documents}).to_string();
    let policy = ["-o", "patch", "--policy", "examples/redis/policy.yaml"];
    let alone = inject(&[&["-f", "examples/redis/statefulset.yaml"], &policy[..]].concat(), "");
    let listed = inject(&[&["-f", "-"], &policy[..]].concat(), &list);
    assert!(stdout(&listed).contains("guardian-init"), "{}", stderr(&listed));
    assert_eq!(stdout(&listed), stdout(&alone));
    let printed = stdout(&inject(&["-f", "-", "--policy", "examples/redis/policy.yaml"], &list));
    let printed: Vec<Value> = serde_saphyr::from_multiple(&printed).expect("YAML");
    assert_eq!(printed.len(), documents.len(), "each item is a document");
}

#[test]
fn a_policy_guards_only_sets_of_its_own_namespace() {
    let set = |namespace: &str| {
        format!(
            "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {{name: s, namespace: {namespace}, labels: {{app: s}}}}\nspec: {{template: {{spec: {{containers: [{{name: c}}]}}}}}}\n---\n"
        )
    };
    let policy = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: p, namespace: one, labels: {stateful-guardian.io/policy: 'true'}}\ndata:\n  \
                  policy.yaml: |\n    apiVersion: stateful-guardian.io/v1alpha1\n    kind: GuardianPolicy\n    hooks: {preStop: {command: [a]}}\n---\n";
    let output = |text: String| inject(&["-f", "-", "-o", "diff"], &text);
    assert!(!output(format!("{policy}{}", set("one"))).stdout.is_empty());
    assert!(!output(format!("{policy}{}", set("''"))).stdout.is_empty(), "without a namespace, it is where all others are");
    let other = output(format!("{policy}{}", set("two")));
    assert!(other.stdout.is_empty() && stderr(&other).contains("there is no policy in its namespace two"), "{}", stderr(&other));
    let twice = output(format!("{policy}{policy}{}", set("one")));
    assert!(stderr(&twice).contains("policy p is defined twice, at standard input:1 and standard input:"), "{}", stderr(&twice));
}

#[test]
fn bad_input_is_told_by_file_line_and_column_with_exit_code_1() {
    let policy = ["--policy", "examples/redis/policy.yaml"];
    let cases: [(&[&str], &str, &str); 4] = [
        (&["-f", "no-such-file.yaml"], "", "no-such-file.yaml: cannot be read"),
        (&["-f", "-"], "a: [1,\n", "standard input:"),
        (&["-f", "src"], "", "src: contains no *.yaml"),
        (&["-f", "-"], "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: s, labels: 7}\n", "input:3:29: StatefulSet s"),
    ];
    for (arguments, input, expected) in cases {
        let output = inject(&[arguments, policy.as_slice()].concat(), input);
        assert!(stderr(&output).contains(expected), "{arguments:?}: {}", stderr(&output));
    }
    let output = inject(&["-f", "examples/redis/statefulset.yaml"], "");
    assert_eq!(output.status.code(), Some(1));
    assert!(stderr(&output).contains("no policy"), "{}", stderr(&output));
}

#[test]
fn a_policy_with_errors_is_told_by_line_and_column() {
    let policy = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: p\n  labels: {stateful-guardian.io/policy: \"true\"}\ndata:\n  policy.yaml: |\n    \
                  apiVersion: stateful-guardian.io/v1alpha1\n    kind: GuardianPolicy\n    hoks: {}\n";
    let output = inject(&["-f", "-"], policy);
    assert_eq!(output.status.code(), Some(1));
    let message = stderr(&output);
    assert!(message.contains("policy.yaml:3:1") && message.contains("did you mean `hooks`"), "{message}");
}
