//! Manifests for the tests: the tutorial's example and a minimal application.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use guardian_generator::Released;
use guardian_objects::names;
use guardian_policy::Engine;
use serde_json::{Value, json};

use crate::page::root;
use crate::{Failure, Outcome};

/// The path of a file in `examples/redis`.
#[must_use]
pub fn example(file: &str) -> PathBuf {
    root().join("examples/redis").join(file)
}

/// The text of a file in `examples/redis`.
///
/// # Errors
/// If it cannot be read.
pub fn manifest(file: &str) -> Outcome<String> {
    let path = example(file);
    fs::read_to_string(&path).map_err(|e| Failure::Run(format!("reading {}", path.display()), e))
}

/// The ConfigMap of a policy with this text and these scripts.
#[must_use]
pub fn policy(name: &str, text: &str, scripts: &[(&str, &str)]) -> Value {
    let mut data: BTreeMap<&str, &str> = scripts.iter().copied().collect();
    data.insert(names::POLICY_KEY, text);
    json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": name, "labels": {names::POLICY: "true"}},
        "data": data,
    })
}

/// A StatefulSet that does nothing, with a volume at `/data`. It exits at once on SIGTERM, and runs as nobody, as the `restricted`
/// Pod Security Standard requires.
#[must_use]
pub fn application(name: &str, replicas: u32) -> Value {
    json!({
        "apiVersion": "apps/v1",
        "kind": "StatefulSet",
        "metadata": {"name": name, "labels": {"app": name}},
        "spec": {
            "serviceName": name,
            "replicas": replicas,
            "podManagementPolicy": "Parallel",
            "selector": {"matchLabels": {"app": name}},
            "template": {
                "metadata": {"labels": {"app": name}},
                "spec": {
                    "securityContext": {
                        "runAsUser": 65534, "runAsGroup": 65534, "fsGroup": 65534, "runAsNonRoot": true,
                        "seccompProfile": {"type": "RuntimeDefault"},
                    },
                    "containers": [{
                        "name": "app",
                        "image": "busybox:1.35",
                        "command": ["sh", "-c", "trap 'exit 0' TERM; sleep 86400 & wait"],
                        // runc starts an exec within the container's memory limit, and two at once do not fit into 32 MiB.
                        "resources": {
                            "requests": {"cpu": "5m", "memory": "16Mi"},
                            "limits": {"cpu": "500m", "memory": "64Mi"},
                        },
                        "securityContext": {"allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}},
                        "volumeMounts": [{"name": "data", "mountPath": "/data"}],
                    }],
                },
            },
            "volumeClaimTemplates": [{
                "metadata": {"name": "data"},
                "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Mi"}}},
            }],
        },
    })
}

/// The policy of an example with all its hooks and scripts, as `guardian new --full` writes it. A test can edit this text.
#[must_use]
pub fn whole_policy(example: &str) -> &'static str {
    Engine::find(example).map_or("", Engine::example)
}

/// The ConfigMap of a policy for one StatefulSet, with all scripts of a released text such as `postgres-basic@4`.
///
/// # Errors
/// If there is no such text.
pub fn released_copy(name: &str, set: &str, from: &str) -> Outcome<Value> {
    let unreadable = |error: guardian_generator::Error| Failure::Unexpected(error.to_string());
    let released = Released::all(&root()).map_err(unreadable)?.into_iter().find(|text| text.name() == from);
    let released = released.ok_or_else(|| Failure::Unexpected(format!("{from} was not released")))?;
    let mut data = guardian_generator::manifest::data(&released.manifest().map_err(unreadable)?);
    let text = data.remove(names::POLICY_KEY).unwrap_or_default();
    let is_of_example = |line: &&str| {
        ["selector:", "  matchLabels:", "    app: ", "container: "].iter().any(|beginning| line.starts_with(beginning))
    };
    let text =
        Vec::from_iter(text.lines().filter(|line| !is_of_example(line))).join("\n") + &format!("\nstatefulSets: [{set}]\n");
    let scripts: Vec<(&str, &str)> = data.iter().map(|(key, script)| (key.as_str(), script.as_str())).collect();
    Ok(policy(name, &text, &scripts))
}
