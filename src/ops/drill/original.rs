//! The user's manifests: the StatefulSet to copy, its policy, and the objects around them.

use std::path::{Path, PathBuf};

use guardian_core::copy::{Object, Source};
use guardian_core::kubernetes::{self, list, name_of, text};
use guardian_core::policy::{Drill, Policy};

use crate::ops::failure::Failure;
use crate::ops::manifests::{self, Document, stored, the_set};

/// The manifests from which a copy is made.
pub(crate) struct Original {
    pub(super) source: Source,
    /// The container of its template in which commands run.
    pub(super) container: String,
    pub(super) policy: Policy,
    pub(super) commands: Option<Drill>,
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

    pub(super) fn of(documents: &[Document], set: Option<&str>, namespace: Option<&str>) -> Result<Self, Failure> {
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
        let documents = documents.iter().filter(|document| text(&document.value, "/kind") != "Kustomization");
        let objects =
            documents.map(|document| Object { value: stored(&document.value), location: document.file_and_line() }).collect();
        let source =
            Source::of_manifests(namespace.unwrap_or_else(|| set_document.namespace(unnamed)), kubernetes::name(&set), objects);
        Ok(Self { source, container, commands: policy.drill_commands(), policy })
    }
}

/// Reads manifests from a text, as the tests write them.
#[cfg(test)]
pub(super) fn parsed(text: &str) -> Result<Original, Failure> {
    Original::of(&manifests::documents("set.yaml", text.as_bytes())?, None, None)
}

/// A StatefulSet in the namespace `shop` with a policy. `pod` has further lines of the pod's `spec`, and `others` further documents.
#[cfg(test)]
pub(super) fn example(pod: &str, others: &str) -> Original {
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
