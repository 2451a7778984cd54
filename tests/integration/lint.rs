//! `guardian lint` as a user or a pipeline runs it.

use std::fs;

use serde_json::Value;

use super::command::guardian;

const DEADLY: &str = "tests/testdata/lint/deadly.yaml";

#[test]
fn each_finding_is_told_by_file_and_line_with_what_to_do() {
    let output = guardian(&["lint", "-f", DEADLY], "");
    assert_eq!(output.code, Some(1), "{}", output.stderr);
    let told: Vec<&str> = output.stdout.lines().take_while(|line| !line.is_empty()).collect();
    let places: Vec<String> = told.iter().map(|line| line.splitn(4, ": ").take(2).collect::<Vec<_>>().join(": ")).collect();
    let at = |line: u32, level: &str, rule: &str| format!("{DEADLY}:{line}: {level} {rule}");
    assert_eq!(
        places,
        [
            at(10, "note", "service-not-given"),
            at(23, "error", "ordered-ready-probe"),
            at(31, "error", "budget-allows-nothing"),
            at(49, "error", "invalid-policy"),
            at(51, "error", "bare-policy"),
        ],
        "{}",
        output.stdout
    );
    for words in [
        "db-2",
        "policy.yaml:6:14: hooks.rejoin.timeout",
        "  do:  ",
        "4 errors, 0 warnings, 1 note (valid policies: 0, StatefulSets: 1)",
    ] {
        assert!(output.stdout.contains(words), "{words}: {}", output.stdout);
    }
    assert!(!output.stdout.contains("docs/"), "the reader may have nothing but the program: {}", output.stdout);
    assert!(!output.stdout.contains('\u{1b}'), "no colours where there is no terminal");
}

#[test]
fn json_and_yaml_are_one_document_with_the_same_content() {
    let json = guardian(&["lint", "-f", DEADLY, "-o", "json"], "");
    let json: Value = serde_json::from_str(&json.stdout).expect("JSON");
    let yaml = guardian(&["lint", "-f", DEADLY, "-o", "yaml"], "");
    let yaml: Value = serde_saphyr::from_str(&yaml.stdout).expect("YAML");
    assert_eq!(yaml, json);
    assert_eq!((&json["errors"], &json["notes"]), (&Value::from(4), &Value::from(1)));
    let budget = &json["findings"][2];
    assert_eq!(budget["object"], "PodDisruptionBudget/db");
    assert_eq!((&budget["path"], &budget["line"]), (&Value::from("spec.maxUnavailable"), &Value::from(31)));
    let policy = &json["findings"][3];
    assert_eq!((&policy["path"], &policy["column"]), (&Value::from("policy.yaml: hooks.rejoin.timeout"), &Value::from(18)));
}

#[test]
fn the_examples_have_no_error_and_strict_counts_warnings() {
    for folder in ["examples/redis", "examples/redis-failover", "examples/postgres", "examples/etcd"] {
        let output = guardian(&["lint", "-f", folder], "");
        assert_eq!(output.code, Some(0), "{}{}", output.stdout, output.stderr);
        assert!(output.stdout.contains("0 errors"), "{}", output.stdout);
    }
    let warns = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: p}\ndata:\n  policy.yaml: |\n    apiVersion: stateful-guardian.io/v1alpha1\n    kind: GuardianPolicy\n";
    assert_eq!(guardian(&["lint", "-f", "-"], warns).code, Some(0));
    let strict = guardian(&["lint", "-f", "-", "--strict"], warns);
    assert_eq!(strict.code, Some(1));
    assert!(strict.stdout.contains("standard input:3: warning policy-without-label"), "{}", strict.stdout);
}

#[test]
fn a_policy_that_can_hardly_be_meant_is_a_warning_at_its_line() {
    let policy = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: p, labels: {stateful-guardian.io/policy: 'true'}}\ndata:\n  policy.yaml: |\n    \
                  apiVersion: stateful-guardian.io/v1alpha1\n    kind: GuardianPolicy\n    hooks:\n      preStop: {command: [redis-cli shutdown]}\n";
    let done = guardian(&["lint", "-f", "-"], policy);
    assert_eq!(done.code, Some(0), "{}", done.stdout);
    let told = "standard input:9: warning doubtful-policy: policy.yaml:4:22: hooks.preStop.command: no program is called `redis-cli shutdown`";
    assert!(done.stdout.contains(told), "{}", done.stdout);
}

#[test]
fn directories_are_read_with_all_below_and_a_broken_file_hides_no_other() {
    let folder = tempfile::tempdir().expect("a folder");
    let below = folder.path().join("a/b");
    fs::create_dir_all(&below).expect("folders");
    fs::write(folder.path().join("broken.yaml"), "a: 1\n---\nb: [1,\n").expect("a file");
    fs::write(below.join("policy.yml"), "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n").expect("a file");
    fs::write(below.join("list.json"), r#"{"kind": "List", "items": [{"kind": "GuardianPolicy"}]}"#).expect("a file");
    fs::write(below.join("readme.txt"), "kind: GuardianPolicy").expect("a file");
    fs::write(below.join("latin1.yaml"), b"kind: Service\nmetadata: {name: \xfc}\n").expect("a file");
    let output = guardian(&["lint", "-f", &folder.path().display().to_string()], "");
    assert_eq!(output.code, Some(1));
    for words in [
        "b/policy.yml:1: error bare-policy",
        "b/list.json:1: error bare-policy",
        "b/latin1.yaml:2: error not-readable",
        "broken.yaml:3: error not-readable",
        "4 errors",
    ] {
        assert!(output.stdout.contains(words), "{words}: {}", output.stdout);
    }
}

#[test]
fn objects_of_different_namespaces_have_nothing_to_do_with_each_other() {
    let set = |namespace: &str| {
        format!(
            "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {{name: s, namespace: {namespace}, labels: {{app: s}}}}\nspec: {{template: {{spec: {{containers: [{{name: s}}]}}}}}}\n---\n"
        )
    };
    let policy = "kind: ConfigMap\nmetadata: {name: p, namespace: one, labels: {stateful-guardian.io/policy: 'true'}}\ndata:\n  policy.yaml: |\n    \
                  apiVersion: stateful-guardian.io/v1alpha1\n    kind: GuardianPolicy\n    container: missing\n";
    let one = guardian(&["lint", "-f", "-"], &format!("{}{policy}", set("one")));
    assert!(one.stdout.contains("missing-container"), "{}", one.stdout);
    let unnamed = guardian(&["lint", "-f", "-"], &format!("{}{policy}", set("''")));
    assert!(unnamed.stdout.contains("missing-container"), "it is where all others are: {}", unnamed.stdout);
    let two = guardian(&["lint", "-f", "-"], &format!("{}{policy}", set("two")));
    assert!(
        two.code == Some(0) && two.stdout.contains("not-guarded") && !two.stdout.contains("missing-container"),
        "{}",
        two.stdout
    );
}

#[test]
fn input_without_an_object_is_an_error_and_the_others_say_how_much_was_checked() {
    let policy = "examples/redis/policy.yaml";
    let cases: [(&[&str], &str, i32, &str); 4] = [
        (&["-f", "-", "-f", policy], "", 1, "standard input contains no object"),
        (&["-f", "-"], "just a text", 1, "there is no object of Kubernetes in 1 file"),
        (&["-f", policy], "", 0, "(valid policies: 1, StatefulSets: 0)"),
        (&["-f", "examples/redis/statefulset.yaml"], "", 0, "no policy among the files guards StatefulSet redis-sts"),
    ];
    for (arguments, input, code, words) in cases {
        let done = guardian(&[&["lint"], arguments].concat(), input);
        assert_eq!(done.code, Some(code), "{arguments:?}: {}", done.stderr);
        assert!(format!("{}{}", done.stdout, done.stderr).contains(words), "{arguments:?}: {}{}", done.stdout, done.stderr);
    }
}

#[test]
fn an_object_that_is_defined_twice_is_one_finding_with_both_places() {
    let done = guardian(&["lint", "-f", "examples/redis", "-f", "examples/redis-failover"], "");
    assert_eq!(done.code, Some(0), "{}", done.stdout);
    let twice: Vec<&str> = done.stdout.lines().filter(|line| line.contains("warning defined-twice")).collect();
    assert!(twice.iter().any(|line| line.contains("StatefulSet/redis-sts is already defined at examples/")), "{}", done.stdout);
    assert!(!done.stdout.contains("several-policies"), "{}", done.stdout);
}

#[test]
fn wrong_usage_is_2_and_a_file_that_is_not_there_is_1() {
    assert_eq!(guardian(&["lint"], "").code, Some(2));
    assert_eq!(guardian(&["lint", "-f", DEADLY, "-o", "xml"], "").code, Some(2));
    let missing = guardian(&["lint", "-f", "no-such-file.yaml"], "");
    assert_eq!(missing.code, Some(1));
    assert!(missing.stderr.contains("no-such-file.yaml: cannot be read"), "{}", missing.stderr);
}

#[test]
fn a_kind_in_other_letters_and_binary_data_are_errors_as_for_the_api_server() {
    let policy =
        "kind: ConfigMap\nmetadata: {name: p, labels: {stateful-guardian.io/policy: 'true'}}\nbinaryData: {policy.yaml: /w==}\n";
    for (text, finding) in [
        (
            "kind: Statefulset\nmetadata: {name: s}\n".to_owned(),
            "standard input:1: error misspelt-kind: the kind Statefulset does not exist",
        ),
        (policy.replace("ConfigMap", "Configmap"), "standard input:1: error misspelt-kind"),
        (policy.to_owned(), "error invalid-policy: binaryData is not supported (policy.yaml): save the text as UTF-8"),
        (
            policy.replace("binaryData: {policy.yaml: /w==}", "data: {flag: yes}"),
            "error invalid-policy: data.flag is not a string",
        ),
    ] {
        let done = guardian(&["lint", "-f", "-"], &text);
        assert_eq!(done.code, Some(1), "{}", done.stdout);
        assert!(done.stdout.contains(finding), "{finding}: {}", done.stdout);
    }
}

#[test]
fn patches_of_kustomize_hide_no_object_and_its_generated_policies_count() {
    let folder = tempfile::tempdir().expect("a folder");
    let write = |name: &str, text: &str| {
        let path = folder.path().join(name);
        fs::create_dir_all(path.parent().expect("a folder")).expect("folders");
        fs::write(path, text).expect("a file");
    };
    let lint = || guardian(&["lint", "-f", &folder.path().display().to_string()], "");
    let set = "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: db}\nspec:\n  template:\n    spec:\n      terminationGracePeriodSeconds: 5\n      \
               containers: [{name: db, image: redis}]\n";
    write("base/set.yaml", set);
    write("overlay/kustomization.yaml", "resources: [../base]\npatches:\n- path: more.yaml\n");
    write("overlay/more.yaml", "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: db}\nspec: {replicas: 5}\n");
    write(
        "base/policy.yaml",
        "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nhooks:\n  preStop: {script: stop.sh}\n",
    );
    write("base/stop.sh", "#!/bin/sh\nsync\n");
    let generator = |label: &str| {
        format!(
            "configMapGenerator:\n- name: p\n  files: [policy.yaml, stop.sh]\n  options: {{labels: {{stateful-guardian.io/policy: {label}}}}}\n"
        )
    };

    write("base/kustomization.yaml", &generator("'true'"));
    let done = lint();
    assert!(done.stdout.contains("base/set.yaml:7: error grace-under-pre-stop"), "{}", done.stdout);
    assert!(done.stdout.contains("1 error, ") && done.stdout.contains("valid policies: 1, StatefulSets: 1"), "{}", done.stdout);
    assert!(done.stdout.contains("base/policy.yaml:1: warning generated-policy-name"), "{}", done.stdout);
    write("base/kustomization.yaml", &(generator("'true'") + "generatorOptions: {disableNameSuffixHash: true}\n"));
    assert!(!lint().stdout.contains("generated-policy-name"), "{}", lint().stdout);

    write(
        "base/policy.yaml",
        "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nhooks:\n  preStop: {script: start.sh}\n",
    );
    assert!(lint().stdout.contains("base/policy.yaml:4: error invalid-policy"), "{}", lint().stdout);
    write("base/kustomization.yaml", &generator("'false'"));
    assert!(lint().stdout.contains("base/policy.yaml:1: warning policy-without-label"), "{}", lint().stdout);
}

#[test]
fn a_set_inside_of_a_template_is_named() {
    let template = "apiVersion: template.openshift.io/v1\nkind: Template\nmetadata: {name: shop}\nobjects:\n- apiVersion: apps/v1\n  kind: StatefulSet\n  \
                    metadata: {name: db}\n  spec: {replicas: '${REPLICAS}'}\n";
    let done = guardian(&["lint", "-f", "-"], template);
    assert_eq!(done.code, Some(0), "{}", done.stdout);
    let told = "standard input:5: note inner-stateful-set: StatefulSet db is inside of the Template shop";
    assert!(done.stdout.contains(told), "{}", done.stdout);
    let injected = guardian(&["inject", "-f", "-", "--policy", "examples/redis/policy.yaml"], template);
    assert!(injected.stderr.contains("Warning: StatefulSet db is not read"), "{}", injected.stderr);
}

#[test]
fn a_policy_of_its_own_takes_the_place_of_those_among_the_manifests() {
    let done = guardian(&["lint", "-f", "examples/redis", "--policy", "examples/etcd/policy.yaml"], "");
    assert!(done.stdout.contains("no policy among the files guards StatefulSet redis-sts"), "{}", done.stdout);
    assert!(done.stdout.contains("(valid policies: 1, StatefulSets: 1)"), "{}", done.stdout);
}

#[test]
fn a_policy_label_without_quotes_is_said_to_need_them() {
    let policy = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: p, labels: {stateful-guardian.io/policy: true}}\ndata:\n  policy.yaml: |\n    \
                  apiVersion: stateful-guardian.io/v1alpha1\n    kind: GuardianPolicy\n";
    let done = guardian(&["lint", "-f", "-"], policy);
    let told =
        "standard input:3: error invalid-policy: metadata.labels.stateful-guardian.io/policy is not a string: write it in quotes";
    assert!(done.code == Some(1) && done.stdout.contains(told), "{}", done.stdout);
}

#[test]
fn a_syntax_error_is_found_and_nothing_of_a_script_runs() {
    let folder = tempfile::tempdir().expect("a directory");
    let mark = folder.path().join("mark");
    let text = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nhooks: {rejoin: {script: a.sh}}";
    for (first, last, is_wrong) in
        [("sh", "if true; then", true), ("sh", "function f { true; }", false), ("bash", "a=(1)", false), ("python3", "f(", false)]
    {
        let script = format!("#!/usr/bin/env {first}\ntouch {0}; : $(touch {0})\n{last}\n", mark.display());
        let metadata = serde_json::json!({"name": "a", "labels": {"stateful-guardian.io/policy": "true"}});
        let map = serde_json::json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"policy.yaml": text, "a.sh": script}});
        let said = guardian(&["lint", "-f", "-"], &map.to_string()).stdout;
        assert_eq!(said.contains("warning script-syntax") && said.contains("a.sh"), is_wrong, "{said}");
        assert!(!mark.exists());
    }
}
