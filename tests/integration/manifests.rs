//! Checks that the manifests fit together: every object that one refers to exists.

use std::collections::BTreeSet;
use std::path::Path;

use guardian_backup::rights::Original;
use guardian_backup::rights::ProofCopy;
use guardian_backup::rights::Rights;
use guardian_objects::Object;
use serde_json::{Value, json};

const NAMESPACE: &str = "stateful-guardian";

/// All documents of a file below `manifests/`.
fn read(path: &str) -> Vec<Value> {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("manifests").join(path);
    let text = std::fs::read_to_string(&file).expect("a manifest");
    serde_saphyr::from_multiple(&text).expect("YAML")
}

fn base() -> Vec<Value> {
    let files = read("base/kustomization.yaml").remove(0)["resources"].take();
    let files = files.as_array().expect("a list").iter().map(|file| format!("base/{}", file.as_str().expect("a file")));
    files.flat_map(|file| read(&file)).collect()
}

fn of_kind<'o>(objects: &'o [Value], kind: &str) -> Vec<&'o Value> {
    objects.iter().filter(|object| object["kind"] == kind).collect()
}

fn named<'o>(objects: &'o [Value], kind: &str, name: &Value) -> &'o Value {
    let mut found = of_kind(objects, kind).into_iter().filter(|object| object["metadata"]["name"] == *name);
    found.next().unwrap_or_else(|| panic!("no {kind} {name}"))
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

fn webhooks(objects: &[Value]) -> Vec<&Value> {
    let configurations = objects.iter().filter(|o| o["kind"].as_str().is_some_and(|kind| kind.ends_with("WebhookConfiguration")));
    configurations.flat_map(|configuration| list(&configuration["webhooks"])).collect()
}

#[test]
fn every_binding_leads_from_an_account_of_ours_to_rights_of_ours() {
    let base = base();
    for kind in ["RoleBinding", "ClusterRoleBinding"] {
        for binding in of_kind(&base, kind) {
            let role = &binding["roleRef"];
            named(&base, role["kind"].as_str().expect("a kind"), &role["name"]);
            for subject in list(&binding["subjects"]) {
                assert_eq!(subject["namespace"], NAMESPACE);
                named(&base, "ServiceAccount", &subject["name"]);
            }
        }
    }
    for deployment in of_kind(&base, "Deployment") {
        named(&base, "ServiceAccount", &deployment["spec"]["template"]["spec"]["serviceAccountName"]);
    }
}

#[test]
fn every_webhook_calls_our_service_and_only_the_one_of_policies_can_hold_anything_up() {
    let base = base();
    for webhook in webhooks(&base) {
        let name = webhook["name"].as_str().expect("a name");
        let service = &webhook["clientConfig"]["service"];
        assert_eq!(service["namespace"], NAMESPACE, "{name}");
        assert!(service["path"].is_null(), "{name}: applying it again must not take the secret path out");
        named(&base, "Service", &service["name"]);
        let (policy, most) = if name.starts_with("policies.") {
            ("Fail", 5)
        } else if name.starts_with("required-") {
            ("Fail", 10)
        } else {
            ("Ignore", 2)
        };
        assert_eq!(webhook["failurePolicy"], policy, "{name}");
        assert!(webhook["timeoutSeconds"].as_i64().is_some_and(|seconds| seconds <= most), "{name}");
        let selector = if webhook["namespaceSelector"].is_null() { "objectSelector" } else { "namespaceSelector" };
        assert_eq!(webhook[selector]["matchLabels"]["stateful-guardian.io/enabled"], "true", "{name}");
        let never = json!(["kube-system", "kube-node-lease", NAMESPACE]);
        assert_eq!(webhook[selector]["matchExpressions"][0]["values"], never, "{name}");
    }
    let names: BTreeSet<&str> = webhooks(&base).into_iter().filter_map(|webhook| webhook["name"].as_str()).collect();
    assert_eq!(names.len(), webhooks(&base).len(), "one name each");
}

/// The API server itself refuses changes by others, so nobody depends on the webhook for them, and no namespace keeps a ledger for ever.
#[test]
fn who_changes_a_ledger_needs_the_right_that_the_controller_has_and_who_deletes_one_needs_none() {
    let base = base();
    let policy = named(&base, "ValidatingAdmissionPolicy", &json!("guardian-ledgers"));
    let binding = named(&base, "ValidatingAdmissionPolicyBinding", &policy["metadata"]["name"]);
    assert_eq!(
        binding["spec"],
        json!({"policyName": policy["metadata"]["name"], "validationActions": ["Deny"]}),
        "in every namespace"
    );
    let rules = list(&policy["spec"]["matchConstraints"]["resourceRules"]);
    assert_eq!((&rules[0]["resources"], &rules[0]["operations"]), (&json!(["configmaps"]), &json!(["CREATE", "UPDATE"])));
    let text = |value: &Value| value.as_str().expect("a text").to_owned();
    let ours = text(&policy["spec"]["matchConditions"][0]["expression"]);
    assert!(ours.contains(&format!("startsWith('{}')", guardian_ledger::NAME_PREFIX)), "{ours}");
    assert!(ours.contains(&format!("== '{}'", guardian_objects::names::APPROVALS)), "{ours}");

    let (asked, rest) =
        (text(&policy["spec"]["validations"][0]["expression"]), "authorizer.group('').resource('pods').subresource('exec')");
    assert!(asked.starts_with(rest) && asked.contains(".check('create').allowed()"), "{asked}");
    let rights = named(&base, "ClusterRole", &json!("guardian-namespace"));
    let grants =
        |rule: &Value| list(&rule["resources"]).contains(&json!("pods/exec")) && list(&rule["verbs"]).contains(&json!("create"));
    assert!(list(&rights["rules"]).iter().any(grants), "the controller writes ledgers");
}

#[test]
fn who_looks_at_the_dashboard_may_change_nothing() {
    let viewer = read("viewer.yaml");
    for binding in viewer.iter().filter(|object| object["roleRef"].is_object()) {
        named(&viewer, binding["roleRef"]["kind"].as_str().expect("a kind"), &binding["roleRef"]["name"]);
    }
    let rules = viewer.iter().flat_map(|role| list(&role["rules"]));
    let verbs = rules.flat_map(|rule| list(&rule["verbs"])).filter_map(Value::as_str);
    assert_eq!(verbs.collect::<BTreeSet<_>>(), BTreeSet::from(["get", "list", "watch"]));
}

/// The API server adds the version, so whoever applies a manifest without it later has a conflict over a field that nobody has written.
#[test]
fn a_field_reference_is_written_as_the_api_server_stores_it() {
    let base = base();
    let containers = of_kind(&base, "Deployment").into_iter().flat_map(|d| list(&d["spec"]["template"]["spec"]["containers"]));
    let references = containers.flat_map(|c| list(&c["env"])).map(|variable| &variable["valueFrom"]["fieldRef"]);
    let references: Vec<&Value> = references.filter(|reference| !reference.is_null()).collect();
    assert!(references.len() >= 4 && references.iter().all(|reference| reference["apiVersion"] == "v1"), "{references:?}");
}

/// The webhook creates a Lease while it handles an eviction, so it must recognise dry runs and have the permission.
#[test]
fn an_eviction_is_asked_about_with_the_rights_to_make_its_lease() {
    let base = base();
    let webhook = webhooks(&base).into_iter().find(|webhook| webhook["name"] == "evictions.stateful-guardian.io");
    let webhook = webhook.expect("the webhook of evictions");
    assert_eq!((&webhook["sideEffects"], &webhook["rules"][0]["resources"]), (&json!("NoneOnDryRun"), &json!(["pods/eviction"])));
    let rights = |kind: &str, resource: &str| {
        let role = named(&base, kind, &json!("guardian-webhook"));
        let rules = list(&role["rules"]).iter().filter(|rule| list(&rule["resources"]).contains(&json!(resource)));
        rules.flat_map(|rule| list(&rule["verbs"])).filter_map(Value::as_str).collect::<BTreeSet<_>>()
    };
    assert_eq!(rights("Role", "leases"), BTreeSet::from(["get", "list", "create", "delete"]));
    assert_eq!(rights("ClusterRole", "pods"), BTreeSet::from(["get", "list"]));
    assert_eq!(rights("ClusterRole", "leases"), BTreeSet::new(), "in our own namespace alone");
}

#[test]
fn the_cert_manager_overlay_makes_the_pair_that_the_webhook_reads_and_leaves_us_no_right_to_secrets() {
    let base = base();
    let own = read("overlays/cert-manager/certificates.yaml");
    let overlay = read("overlays/cert-manager/kustomization.yaml").remove(0);

    let deployment = named(&base, "Deployment", &json!("guardian-webhook"));
    let volume = &list(&deployment["spec"]["template"]["spec"]["volumes"])[0]["secret"];
    let mut certificates = of_kind(&own, "Certificate").into_iter();
    let certificate =
        certificates.find(|c| c["spec"]["secretName"] == volume["secretName"]).expect("a certificate for its Secret");
    let service = &webhooks(&base)[0]["clientConfig"]["service"]["name"];
    let dns = format!("{}.{NAMESPACE}.svc", service.as_str().expect("a name"));
    assert_eq!(certificate["spec"]["dnsNames"], json!([dns]));

    let issuer = named(&own, "Issuer", &certificate["spec"]["issuerRef"]["name"]);
    let ca = of_kind(&own, "Certificate").into_iter().find(|c| c["spec"]["secretName"] == issuer["spec"]["ca"]["secretName"]);
    assert_eq!(ca.expect("the CA of the issuer")["spec"]["isCA"], true);
    named(&own, "Issuer", &ca.expect("the CA of the issuer")["spec"]["issuerRef"]["name"]);
    assert!(own.iter().all(|object| object["metadata"]["namespace"] == NAMESPACE));

    let patch = |target: Value| {
        let found = list(&overlay["patches"]).iter().find(|patch| patch["target"] == target).expect("a patch");
        serde_saphyr::from_str::<Value>(found["patch"].as_str().expect("a text")).expect("YAML")
    };
    assert_eq!(patch(json!({"kind": "Role|RoleBinding", "name": "guardian-certs"}))["$patch"], "delete");
    let keeps = patch(json!({"kind": "Deployment", "name": "guardian-certs"}));
    assert_eq!(keeps[0]["value"], json!(["certs", "--only-paths"]));
    let injected = patch(json!({"group": "admissionregistration.k8s.io", "name": "stateful-guardian"}));
    let from = &injected["metadata"]["annotations"]["cert-manager.io/inject-ca-from"];
    assert_eq!(*from, format!("{NAMESPACE}/{}", certificate["metadata"]["name"].as_str().expect("a name")));

    // Of the roles that the installation binds, only the one with this name grants access to Secrets.
    let of_secrets =
        |object: &&Value| list(&object["rules"]).iter().any(|rule| list(&rule["resources"]).contains(&json!("secrets")));
    let is_bound = |role: &&Value| base.iter().any(|binding| binding["roleRef"]["name"] == role["metadata"]["name"]);
    let roles: Vec<_> =
        base.iter().filter(of_secrets).filter(is_bound).map(|role| (&role["kind"], &role["metadata"]["name"])).collect();
    assert_eq!(roles, [(&json!("Role"), &json!("guardian-certs"))]);
    let configurations = base.iter().filter(|o| o["kind"].as_str().is_some_and(|kind| kind.ends_with("WebhookConfiguration")));
    assert!(configurations.into_iter().all(|configuration| configuration["metadata"]["name"] == "stateful-guardian"));
}

/// The pod template of a Deployment, and its port with this name.
fn template_with_port<'b>(base: &'b [Value], deployment: &str, port: &str) -> (&'b Value, &'b Value) {
    let template = &named(base, "Deployment", &json!(deployment))["spec"]["template"];
    let ports = list(&list(&template["spec"]["containers"])[0]["ports"]);
    (template, ports.iter().find(|own| own["name"] == port).expect("the port"))
}

#[test]
fn the_metrics_of_webhook_and_controller_are_found_by_their_annotations() {
    let base = base();
    for deployment in ["guardian-webhook", "guardian-controller"] {
        let (template, port) = template_with_port(&base, deployment, "probe");
        let expected = json!({
            "prometheus.io/scrape": "true", "prometheus.io/port": port["containerPort"].to_string(), "prometheus.io/path": "/metrics",
        });
        assert_eq!(template["metadata"]["annotations"], expected, "{deployment}");
    }
}

#[test]
fn the_metrics_of_webhook_and_controller_are_found_by_the_prometheus_operator() {
    let base = base();
    let component = read("components/service-monitor/kustomization.yaml").remove(0);
    assert_eq!((&component["kind"], &component["resources"]), (&json!("Component"), &json!(["service-monitor.yaml"])));
    let own = read("components/service-monitor/service-monitor.yaml");
    assert!(own.iter().all(|object| object["metadata"]["namespace"] == NAMESPACE));
    assert!(own.iter().all(|object| {
        base.iter().all(|o| (&o["kind"], &o["metadata"]["name"]) != (&object["kind"], &object["metadata"]["name"]))
    }));

    let (template, port) = template_with_port(&base, "guardian-controller", "probe");
    let service = named(&own, "Service", &json!("guardian-controller"));
    let monitor = named(&own, "ServiceMonitor", &json!("guardian-controller"));
    assert_eq!(service["spec"]["selector"], template["metadata"]["labels"], "the Service selects the controller");
    let selected = monitor["spec"]["selector"]["matchLabels"].as_object().expect("labels");
    assert!(!selected.is_empty() && selected.iter().all(|(key, value)| service["metadata"]["labels"][key] == *value));
    let endpoint = &list(&monitor["spec"]["endpoints"])[0];
    let of_service =
        list(&service["spec"]["ports"]).iter().find(|p| p["name"] == endpoint["port"]).expect("the port of the monitor");
    assert_eq!(of_service["targetPort"], port["name"]);
    assert_eq!((&endpoint["path"], &endpoint["honorLabels"]), (&json!("/metrics"), &json!(true)));

    let (template, port) = template_with_port(&base, "guardian-webhook", "probe");
    let monitor = named(&own, "PodMonitor", &json!("guardian-webhook"));
    assert_eq!(monitor["spec"]["selector"]["matchLabels"], template["metadata"]["labels"]);
    let endpoint = &list(&monitor["spec"]["podMetricsEndpoints"])[0];
    assert_eq!((&endpoint["port"], &endpoint["path"]), (&port["name"], &json!("/metrics")));
}

#[test]
fn the_agents_of_pods_are_found_by_their_label_and_their_port() {
    let component = read("components/agent-monitor/kustomization.yaml").remove(0);
    assert_eq!((&component["kind"], &component["resources"]), (&json!("Component"), &json!(["agent-monitor.yaml"])));
    let own = read("components/agent-monitor/agent-monitor.yaml");
    let monitor = named(&own, "PodMonitor", &json!("guardian-agent"));
    assert_eq!(monitor["metadata"]["namespace"], NAMESPACE);
    assert_eq!(monitor["spec"]["selector"]["matchLabels"], json!({(guardian_objects::names::GUARDED): "true"}));
    let endpoint = &list(&monitor["spec"]["podMetricsEndpoints"])[0];
    assert_eq!((&endpoint["port"], &endpoint["path"]), (&json!(guardian_objects::names::AGENT), &json!("/metrics")));
    assert_eq!((&endpoint["honorLabels"], &monitor["spec"]["namespaceSelector"]), (&json!(true), &json!({"any": true})));
}

#[test]
fn install_prints_the_base_with_the_image_and_the_namespace_everywhere() {
    let printed = super::command::guardian(&["install", "--image", "example.com/guard:7", "-n", "no"], "");
    let objects: Vec<Value> = serde_saphyr::from_multiple(&printed.stdout).expect("YAML");
    let names = |objects: &[Value]| -> Vec<String> {
        let own = objects.iter().filter(|object| object["kind"] != "Namespace");
        own.map(|object| format!("{} {}", object["kind"], object["metadata"]["name"])).collect()
    };
    assert_eq!(names(&objects), names(&base()));
    assert_eq!(named(&objects, "Deployment", &json!("guardian-webhook"))["metadata"]["namespace"], "no");
    named(&objects, "Namespace", &json!("no"));
    assert_eq!(printed.stdout.matches("example.com/guard:7").count(), 5, "four Deployments, and GUARDIAN_IMAGE");

    // What is left of the default name are labels, and the name of the webhook configurations.
    let left =
        printed.stdout.lines().map(str::trim).filter(|line| line.ends_with(NAMESPACE) || line.contains("stateful-guardian:"));
    let left: BTreeSet<&str> = left.collect();
    assert_eq!(
        Vec::from_iter(left),
        ["- stateful-guardian", "app.kubernetes.io/part-of: stateful-guardian", "name: stateful-guardian"]
    );
    assert_eq!(printed.stdout.matches("- stateful-guardian\n").count(), 2, "the resourceNames of two roles");
    assert_eq!(super::command::guardian(&["install", "--image", "a", "-n", "kube-system"], "").code, Some(2));
    assert_eq!(super::command::guardian(&["install"], "").code, Some(2), "only a published command knows an image");
}

#[test]
fn install_refuses_a_digest_that_no_node_can_pull() {
    let install = |digest: &str| super::command::guardian(&["install", "--image", &format!("example.com/guard:7@{digest}")], "");
    let digits = "0123456789abcdef".repeat(4);
    for whole in [format!("sha256:{digits}"), format!("sha512:{digits}{digits}")] {
        assert_eq!(install(&whole).stdout.matches(&whole).count(), 5, "{whole}");
    }
    let damaged = [&digits[..12], &digits[1..], &format!("{digits}0"), &digits.to_uppercase(), &digits.replace('f', "g"), ""];
    for digest in damaged.map(|digits| format!("sha256:{digits}")).into_iter().chain([digits.clone(), String::new()]) {
        let refused = install(&digest);
        assert_eq!((refused.code, refused.stdout.as_str()), (Some(2), ""), "{digest}");
        assert!(refused.stderr.contains("64 hexadecimal digits"), "{}", refused.stderr);
    }
}

/// The Jobs of declared backups get no Roles of their own, so the ClusterRoles have to allow all that these would.
#[test]
fn the_roles_for_declared_backups_allow_what_each_job_needs() {
    let original = Original { namespace: "shop", set: "db", installation: NAMESPACE };
    let copy = ProofCopy { namespace: "shop-proofs", set: "db", owner: "guardian-proof", secrets: &["db"] };
    let of_proof = Rights::of_proof(original, copy).with_replay(copy.namespace, "db-replay");
    let base = base();
    for rights in [of_proof, Rights::of_replacement(original), Rights::of_recovery(original, None, None)] {
        for role in rights.roles("backups", "job", "restic").iter().map(Object::as_json) {
            let name = match role["metadata"]["namespace"].as_str() {
                Some("shop") => "guardian-backups",
                Some("shop-proofs") => "guardian-proofs",
                _ => "guardian-repository",
            };
            let granted = list(&named(&base, "ClusterRole", &json!(name))["rules"]);
            for (rule, verb) in
                list(&role["rules"]).iter().flat_map(|rule| list(&rule["verbs"]).iter().map(move |verb| (rule, verb)))
            {
                let has = |own: &Value| {
                    own["apiGroups"] == rule["apiGroups"] && list(&own["resources"]).contains(&rule["resources"][0])
                };
                assert!(
                    granted.iter().any(|own| has(own) && list(&own["verbs"]).contains(verb)),
                    "{name} lacks {verb} of {rule}"
                );
            }
        }
    }
}
