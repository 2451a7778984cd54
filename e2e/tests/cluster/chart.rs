//! The Helm chart and the kustomize base are the same installation, and a value of the chart changes what an overlay would.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use guardian_e2e::{Failure, Kubectl, Outcome, helm, installation};
use serde_json::{Value, json};

/// By kind and name.
type Objects = BTreeMap<(String, String), Value>;

/// The values of each case, and the overlay with the same effect.
const CASES: &[(&str, &str)] = &[
    ("{}", "resources: [../../base]"),
    (
        "{image: {repository: registry.test/guardian, tag: edge}}",
        "resources: [../dev]
images: [{name: localhost/stateful-guardian, newName: registry.test/guardian, newTag: edge}]
patches:
- target: {kind: Deployment, name: guardian-webhook}
  patch: '- {op: replace, path: /spec/template/spec/containers/0/env/1/value, value: registry.test/guardian:edge}'",
    ),
    ("{certManager: {enabled: true}}", "resources: [../cert-manager]"),
    (
        "{certManager: {enabled: true, issuerRef: {kind: ClusterIssuer, name: company}}}",
        "resources: [../cert-manager]
patches:
- target: {kind: Issuer}
  patch: '{$patch: delete, kind: any, metadata: {name: any}}'
- target: {kind: Certificate, name: guardian-ca}
  patch: '{$patch: delete, kind: any, metadata: {name: any}}'
- target: {kind: Certificate, name: guardian-webhook}
  patch: '- {op: replace, path: /spec/issuerRef, value: {kind: ClusterIssuer, name: company}}'",
    ),
    (
        "{monitoring: {enabled: true, agents: true, labels: {release: monitoring}}}",
        "resources: [../../base]
components: [../../components/service-monitor, ../../components/agent-monitor, ../../monitoring]
patches:
- target: {group: monitoring.coreos.com}
  patch: '- {op: add, path: /metadata/labels/release, value: monitoring}'",
    ),
    (
        "{monitoring: {enabled: true, runbook: 'https://docs.test/runbook.md'}, annotations: {runbook: 'https://docs.test/runbook.md'}}",
        "resources: [../../base]
components: [../../components/service-monitor, ../../monitoring]
patches:
- target: {name: .*}
  patch: '{kind: any, metadata: {name: any, annotations: {runbook: \"https://docs.test/runbook.md\"}}}'
replacements:
- source: {kind: PrometheusRule, fieldPath: metadata.annotations.runbook}
  targets:
  - select: {kind: PrometheusRule}
    fieldPaths: [spec.groups.*.rules.*.annotations.runbook_url]
    options: {delimiter: '\"', index: 1}",
    ),
    (
        "{notifications: {secret: chat}}",
        "resources: [../../base]
patches:
- target: {kind: Deployment, name: guardian-controller}
  patch: |
    - {op: replace, path: /spec/template/spec/volumes/0/secret/secretName, value: chat}",
    ),
    ("{networkPolicies: {enabled: true}}", "resources: [../../base]\ncomponents: [../../components/network-policies]"),
    ("{webhook: {hostNetwork: {enabled: true}}}", "resources: [../../base]\ncomponents: [../../components/host-network]"),
    (
        "{webhook: {replicas: 3}, controller: {replicas: 1, resources: {limits: {memory: 1Gi}}}}",
        "resources: [../../base]
replicas: [{name: guardian-webhook, count: 3}, {name: guardian-controller, count: 1}]
patches:
- target: {kind: Deployment, name: guardian-controller}
  patch: '- {op: replace, path: /spec/template/spec/containers/0/resources/limits/memory, value: 1Gi}'",
    ),
    (
        "{priorityClassName: '', imagePullSecrets: [{name: registry}], nodeSelector: {pool: infra}, podLabels: {team: data},
tolerations: [{key: infra, operator: Exists}], affinity: {nodeAffinity: {}}, podAnnotations: {note: '1'}}",
        "resources: [../../base]
patches:
- target: {kind: Deployment}
  patch: |-
    kind: any
    metadata: {name: any}
    spec:
      template:
        metadata: {labels: {team: data}, annotations: {note: '1'}}
        spec:
          priorityClassName: null
          imagePullSecrets: [{name: registry}]
          nodeSelector: {pool: infra}
          tolerations: [{key: infra, operator: Exists}]
          affinity: {nodeAffinity: {}}",
    ),
    (
        "{labels: {team: data}, annotations: {note: '1'}}",
        "resources: [../../base]
patches:
- target: {name: .*}
  patch: '{kind: any, metadata: {name: any, labels: {team: data}, annotations: {note: \"1\"}}}'",
    ),
];

#[tokio::test]
async fn the_chart_and_an_overlay_with_the_same_settings_make_the_same_objects() -> Outcome {
    for (values, overlay) in CASES {
        let values: Value = serde_saphyr::from_str(values).expect("values");
        helm("stateful-guardian", &["lint", "--strict", &chart()], &values).await?.ok()?;
        let mut templated = templated("stateful-guardian", &values).await?;
        for kept in ["Namespace/stateful-guardian", "ConfigMap/guardian-approvals"] {
            let (kind, name) = kept.split_once('/').unwrap_or_default();
            let metadata = &mut templated.get_mut(&(kind.to_owned(), name.to_owned())).expect(kept)["metadata"];
            let annotations = metadata["annotations"].as_object_mut().expect(kept);
            assert_eq!(annotations.remove("helm.sh/resource-policy"), Some(json!("keep")), "{kept}");
            if annotations.is_empty() {
                metadata.as_object_mut().expect(kept).remove("annotations");
            }
        }
        let kustomized = kustomized(overlay).await?;
        assert_eq!(templated.keys().collect::<Vec<_>>(), kustomized.keys().collect::<Vec<_>>(), "{values}");
        for (key, object) in &kustomized {
            assert_eq!(&templated[key], object, "{key:?} with {values}");
        }
    }
    Ok(())
}

#[tokio::test]
async fn in_another_namespace_the_chart_names_that_one_everywhere() -> Outcome {
    let values = json!({"certManager": {"enabled": true}, "monitoring": {"enabled": true, "agents": true}});
    let usual = templated("stateful-guardian", &values).await?;
    let other = templated("platform", &values).await?;
    let namespace = |value: &Value| value.as_str().is_some_and(|text| text == "platform");
    for ((kind, name), object) in &other {
        let mut objects = vec![object];
        while let Some(value) = objects.pop() {
            for (key, value) in value.as_object().into_iter().flatten() {
                assert!(key != "namespace" || namespace(value), "{kind} {name}: {value}");
                if key == "matchExpressions" && value[0]["key"] == "kubernetes.io/metadata.name" {
                    assert_eq!(value[0]["values"], json!(["kube-system", "kube-node-lease", "platform"]), "{kind} {name}");
                }
            }
            objects.extend(value.as_object().into_iter().flat_map(|members| members.values()));
            objects.extend(value.as_array().into_iter().flatten());
        }
    }
    assert_eq!(usual.len(), other.len());
    let of = |kind: &str, name: &str| &other[&(kind.to_owned(), name.to_owned())];
    assert_eq!(of("Certificate", "guardian-webhook")["spec"]["dnsNames"], json!(["guardian-webhook.platform.svc"]));
    let injected = &of("MutatingWebhookConfiguration", "stateful-guardian")["metadata"]["annotations"];
    assert_eq!(injected["cert-manager.io/inject-ca-from"], "platform/guardian-webhook");
    assert_eq!(of("Namespace", "platform")["metadata"]["labels"]["pod-security.kubernetes.io/enforce"], "restricted");
    Ok(())
}

#[tokio::test]
async fn values_that_do_not_exist_are_refused_by_name() -> Outcome {
    for (values, named) in [
        (json!({"webhook": {"replicsa": 3}}), "replicsa"),
        (json!({"replicas": 3}), "replicas"),
        (json!({"controller": {"replicas": 0}}), "/controller/replicas"),
        (json!({"image": {"repository": "registry.test/guardian:0.1.0"}}), "/image/repository"),
    ] {
        let refused = helm("stateful-guardian", &["template", "guardian", &chart()], &values).await?;
        assert!(refused.code == Some(1) && refused.stderr.contains(named), "{refused:?}");
    }
    Ok(())
}

fn manifests() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../manifests")
}

fn chart() -> String {
    manifests().join("chart").display().to_string()
}

async fn templated(namespace: &str, values: &Value) -> Outcome<Objects> {
    objects(&helm(namespace, &["template", "guardian", &chart()], values).await?.ok()?.stdout)
}

async fn kustomized(overlay: &str) -> Outcome<Objects> {
    let unwritten = |error| Failure::Run("writing an overlay".to_owned(), error);
    let folder = tempfile::tempdir_in(manifests().join("overlays")).map_err(unwritten)?;
    std::fs::write(folder.path().join("kustomization.yaml"), overlay).map_err(unwritten)?;
    let kubectl = Kubectl { namespace: installation() };
    objects(&kubectl.run(&["kustomize", &folder.path().display().to_string()]).await?.ok()?.stdout)
}

fn objects(text: &str) -> Outcome<Objects> {
    let all: Vec<Value> = serde_saphyr::from_multiple(text).map_err(|error| Failure::Unexpected(error.to_string()))?;
    let key = |object: &Value| [&object["kind"], &object["metadata"]["name"]].map(|v| v.as_str().unwrap_or_default().to_owned());
    Ok(all.into_iter().map(|object| (key(&object).into(), object)).collect())
}

#[tokio::test]
async fn the_chart_and_install_print_the_same_network_policies() -> Outcome {
    let cases = [
        ("", json!({"enabled": true})),
        ("--api-servers konnectivity", json!({"enabled": true, "apiServers": ["konnectivity"]})),
        (
            "--egress-ports 3128,8065 --api-servers 10.0.0.0/28,fd00::/64",
            json!({"enabled": true, "egressPorts": [3128, 8065], "apiServers": ["10.0.0.0/28", "fd00::/64"]}),
        ),
    ];
    for (flags, values) in cases {
        let line = format!("install --image any -n own --network-policies {flags}");
        let printed = guardian_e2e::guardian(&Vec::from_iter(line.split_whitespace())).await?.ok()?.stdout;
        let mut printed: Vec<Value> = serde_saphyr::from_multiple(&printed).expect("manifests");
        printed.retain(|object| object["kind"] == "NetworkPolicy");
        assert_eq!(printed.len(), 3);
        let templated = templated("own", &json!({"networkPolicies": values})).await?;
        for policy in printed {
            let name = policy["metadata"]["name"].as_str().expect("a name").to_owned();
            assert_eq!(templated.get(&("NetworkPolicy".to_owned(), name)), Some(&policy), "{flags}");
        }
    }
    Ok(())
}
