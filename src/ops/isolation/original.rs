//! The user's manifests: the StatefulSet to copy, its policy, and the objects around them.

use std::path::Path;
use std::path::PathBuf;

use guardian_core::kubernetes::{self, list, name_of, text};
use guardian_core::policy::{Drill, Policy};
use serde_json::Value;

use crate::ops::failure::Failure;
use crate::ops::manifests::{self, Document, Found, stored, the_set};

/// Kinds that the copy does without, and why.
const LEFT_OUT: [(&[&str], &str); 5] = [
    (&["NetworkPolicy"], "the copy gets a stricter one"),
    (&["CronJob"], "schedules are off"),
    (&["HorizontalPodAutoscaler", "VerticalPodAutoscaler"], "only the drill changes the copy"),
    (&["ServiceMonitor", "PodMonitor", "PrometheusRule"], "the copy must cause no alerts"),
    (&["Ingress", "HTTPRoute", "TCPRoute", "TLSRoute", "Route"], "no traffic from outside must reach the copy"),
];

/// The manifests from which a copy is made.
pub(crate) struct Original {
    /// The namespace for which they were written.
    pub(crate) namespace: String,
    /// The objects to copy, including the StatefulSet and the policy.
    pub(crate) objects: Vec<Object>,
    /// A sentence for each object that is left out.
    pub(crate) left_out: Vec<String>,
    /// The StatefulSet to copy.
    pub(crate) set: Value,
    /// The container of its template in which commands run.
    pub(crate) container: String,
    pub(crate) policy: Policy,
    pub(crate) commands: Option<Drill>,
}

/// An object of the manifests.
pub(crate) struct Object {
    pub(crate) value: Value,
    /// Its file and line.
    pub(crate) place: String,
    pub(crate) is_policy: bool,
}

impl Object {
    pub(crate) fn kind(&self) -> &str {
        text(&self.value, "/kind")
    }

    pub(crate) fn name(&self) -> &str {
        kubernetes::name(&self.value)
    }
}

impl Original {
    pub(crate) fn read(
        files: &[PathBuf],
        policy: &[PathBuf],
        set: Option<&str>,
        namespace: Option<&str>,
    ) -> Result<Self, Failure> {
        let (mut documents, policies) = (manifests::read(files)?, manifests::read(policy)?);
        if !policy.is_empty() {
            documents.retain(|document| document.policy().is_none());
            documents.extend(policies.into_iter().filter(|document| document.policy().is_some()));
        }
        Self::of(&documents, set, namespace)
    }

    pub(crate) fn of(documents: &[Document], set: Option<&str>, namespace: Option<&str>) -> Result<Self, Failure> {
        if let Some(kustomization) = documents.iter().find(|document| document.is_changing_others()) {
            let folder = Path::new(kustomization.file()).with_file_name(".");
            let instead = format!("run `kubectl kustomize {} | guardian drill -f -`", folder.display());
            return Err(format!("{} changes the other manifests: {instead}", kustomization.file()).into());
        }
        let set_document = the_set(set, documents)?;
        let unnamed = manifests::namespace_of_unnamed(documents);
        let set = stored(&set_document.value);
        let policy = manifests::policy_of(&set, documents)?;
        let containers = list(&set, "/spec/template/spec/containers");
        let container = containers.iter().map(name_of).find(|name| policy.container.as_deref().is_none_or(|own| own == *name));
        let container = container.map(str::to_owned).ok_or_else(|| {
            format!(
                "StatefulSet {} lacks the container in which policy {} runs its commands",
                kubernetes::name(&set),
                policy.name
            )
        })?;
        let (mut objects, mut left_out) = (Vec::new(), Vec::new());
        for document in documents.iter().filter(|document| text(&document.value, "/kind") != "Kustomization") {
            let is_policy = matches!(document.policy(), Some(Found::Policy(_)));
            let object = Object { value: stored(&document.value), place: document.file_and_line(), is_policy };
            match why_left_out(&object) {
                Some(why) => left_out.push(format!("{} {} is left out, because {why}", object.kind(), object.name())),
                None => objects.push(object),
            }
        }
        let namespace = namespace.unwrap_or_else(|| set_document.namespace(unnamed)).to_owned();
        Ok(Self { namespace, objects, left_out, set, container, commands: policy.drill_commands(), policy })
    }

    /// The objects of a kind.
    pub(crate) fn of_kind<'o>(&'o self, kind: &'o str) -> impl Iterator<Item = &'o Object> {
        self.objects.iter().filter(move |object| object.kind() == kind)
    }
}

fn why_left_out(object: &Object) -> Option<&'static str> {
    let helm_hook = text(&object.value, "/metadata/annotations/helm.sh~1hook");
    if !helm_hook.is_empty() && !helm_hook.contains("install") {
        return Some("Helm does not create it at an installation");
    }
    LEFT_OUT.iter().find(|(kinds, _)| kinds.contains(&object.kind())).map(|(_, why)| *why)
}

/// The path of the pod's `spec` in an object that has one.
pub(crate) fn pod_spec(object: &Value) -> Option<&'static str> {
    match text(object, "/kind") {
        "Pod" => Some("/spec"),
        "StatefulSet" | "Deployment" | "Job" => Some("/spec/template/spec"),
        _ => None,
    }
}

/// Reads manifests from a text, as the tests write them.
#[cfg(test)]
pub(crate) fn parsed(text: &str) -> Result<Original, Failure> {
    Original::of(&manifests::documents("set.yaml", text.as_bytes())?, None, None)
}

/// A StatefulSet in the namespace `shop` with a policy. `pod` has further lines of the pod's `spec`, and `others` further documents.
#[cfg(test)]
pub(crate) fn example(pod: &str, others: &str) -> Original {
    let text = format!(
        "apiVersion: apps/v1
kind: StatefulSet
metadata: {{name: db, namespace: shop}}
spec:
  serviceName: db
  template:
    metadata: {{labels: {{app: db}}}}
    spec:
      containers: [{{name: db, image: db}}]
      {pod}
---
{{apiVersion: v1, kind: Service, metadata: {{name: db}}, spec: {{clusterIP: None, selector: {{app: db}}}}}}
---
apiVersion: v1
kind: ConfigMap
metadata: {{name: policy, labels: {{stateful-guardian.io/policy: 'true'}}}}
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    protect: {{priorityClassName: critical}}
    update: {{strategy: guarded, approval: true, window: Sat 02:00-05:00 UTC}}
    tasks:
      upload: {{command: [upload], schedule: 0 3 * * *}}
      snapshot: {{snapshot: true, schedule: 0 4 * * *}}
    drill:
      write: {{command: [put, \"it's $1\"]}}
      list: {{command: [list]}}
---
{others}"
    );
    parsed(&text).unwrap()
}
