//! The user's manifests: the StatefulSet to copy, its policy, and the objects around them.

use std::path::{Path, PathBuf};

use guardian_backup::copy::{Manifest, Source};
use guardian_objects::{Container, Object, StatefulSet};
use guardian_policy::{Drill, Policy};

use crate::plumbing::failure::Failure;
use crate::plumbing::manifests::{self, Document, is_set, stored, the_set};

/// The manifests from which a copy is made.
pub(crate) struct Original {
    pub(super) source: Source,
    /// The container of its template in which commands run.
    pub(super) container: String,
    pub(super) policy: Policy,
    pub(super) commands: Option<Drill>,
    /// The other StatefulSets of its group.
    pub(super) partners: Vec<Partner>,
}

/// Another StatefulSet of the same database.
pub(super) struct Partner {
    pub(super) set: StatefulSet,
    pub(super) container: String,
    pub(super) policy: Policy,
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
        let policies = manifests::policies(documents)?;
        let sets = documents.iter().filter_map(|document| document.value.as_kind::<StatefulSet>()).filter(|set| is_set(set));
        let guarded: Vec<(&StatefulSet, &Policy)> =
            sets.filter_map(|set| Some((set, Policy::choose_for(&policies, set)?.0))).collect();
        let set_document = the_set(set.or_else(|| main_set(&guarded, documents)), documents)?;
        let unnamed = manifests::namespace_of_unnamed(documents);
        let set = stored(set_document.value.as_workload());
        let policy = manifests::policy_among(&set, &policies)?.clone();
        let container = container_of(&set, &policy)?;
        let others = guarded.into_iter().filter(|(other, own)| other.name() != set.name() && own.shares_group(&policy));
        let partner = |(set, policy): (&StatefulSet, &Policy)| {
            Ok(Partner { set: stored(set), container: container_of(set, policy)?, policy: policy.clone() })
        };
        let partners = others.map(partner).collect::<Result<_, Failure>>()?;
        let documents = documents.iter().filter(|document| document.value.kind() != "Kustomization");
        let objects =
            documents.map(|document| Manifest { object: stored(&document.value), location: document.file_and_line() }).collect();
        let source = Source::of_manifests(namespace.unwrap_or_else(|| set_document.namespace(unnamed)), set.name(), objects);
        Ok(Self { source, container, commands: policy.drill_commands(), policy, partners })
    }
}

/// The StatefulSet through which the clients write, if all that have a policy are one database.
fn main_set<'d>(guarded: &[(&'d StatefulSet, &Policy)], documents: &[Document]) -> Option<&'d str> {
    let ((_, first), others) = guarded.split_first()?;
    if !others.iter().all(|(_, policy)| policy.shares_group(first)) {
        return None;
    }
    let objects: Vec<&Object> = documents.iter().map(|document| &document.value).collect();
    let has_only_replicas =
        |set: &StatefulSet| guardian_recognition::recognise(set, &objects).is_ok_and(|found| found.has_only_replicas());
    let main = guarded.iter().min_by_key(|(set, policy)| (policy.drill_commands().is_none(), has_only_replicas(set)));
    main.map(|(set, _)| set.name())
}

fn container_of(set: &StatefulSet, policy: &Policy) -> Result<String, Failure> {
    let mut containers = set.pod_spec().containers().iter().map(Container::name);
    let container = containers.find(|name| policy.container.as_deref().is_none_or(|own| own == *name));
    container.map(str::to_owned).ok_or_else(|| {
        format!("StatefulSet {} lacks the container in which policy {} runs its commands", set.name(), policy.name).into()
    })
}

/// Reads manifests from a text, as the tests write them.
#[cfg(test)]
pub(super) fn parsed(text: &str) -> Result<Original, Failure> {
    Original::of(&manifests::documents("set.yaml", text.as_bytes(), &mut manifests::Budget::default())?, None, None)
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
