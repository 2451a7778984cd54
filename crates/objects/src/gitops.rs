//! Which GitOps tool manages an object. Such a tool undoes a change that is made with `kubectl`, and deletes what leaves Git.

use std::fmt::{self, Display, Formatter};

use crate::{ManagedFields, Object, StatefulSet};

/// A tool that keeps the cluster equal to a Git repository.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GitOps {
    /// Argo CD.
    ArgoCd,
    /// Flux, with a Kustomization or a HelmRelease.
    Flux,
}

/// The annotations with which Argo CD and Flux leave an object in the cluster when it leaves Git, or when its Application is deleted.
const KEEP: [(&str, &str); 2] =
    [("argocd.argoproj.io/sync-options", "Prune=false,Delete=false"), ("kustomize.toolkit.fluxcd.io/prune", "disabled")];

impl GitOps {
    /// The tool that has applied this object.
    #[must_use]
    pub fn of(object: &Object) -> Option<Self> {
        // The ID ends with the name of its object. An operator may have copied it from another one.
        let id = object.annotation("argocd.argoproj.io/tracking-id").and_then(|id| id.rsplit_once('/'));
        let is_tracked = id.is_some_and(|(_, name)| name == object.name());
        // Before version 3, Argo CD uses a label that most charts have anyway, so only its manager of fields shows it.
        let mut managers = object.managed_fields().iter().map(ManagedFields::manager);
        if is_tracked || managers.any(|manager| matches!(manager, "argocd-controller" | "argocd-application-controller")) {
            return Some(Self::ArgoCd);
        }
        let labels = ["kustomize.toolkit.fluxcd.io/name", "helm.toolkit.fluxcd.io/name"];
        labels.iter().any(|label| object.label(label).is_some()).then_some(Self::Flux)
    }
}

impl StatefulSet {
    /// The GitOps tool that manages it.
    pub fn gitops(&self) -> Option<GitOps> {
        GitOps::of(self)
    }
}

impl Display for GitOps {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::ArgoCd => "Argo CD",
            Self::Flux => "Flux",
        })
    }
}

/// Changes a manifest so that no data is deleted when it leaves Git.
pub fn keep_data(manifest: &mut Object) {
    if matches!(manifest.kind(), "Namespace" | "PersistentVolumeClaim" | "PriorityClass") {
        for (key, value) in KEEP {
            manifest.annotations_mut().insert(key, value);
        }
    }
    // Kubernetes itself would delete the PVCs of a StatefulSet, whatever their annotations.
    if let Some(set) = manifest.as_kind_mut::<StatefulSet>()
        && set.retention_policy().is_some()
    {
        set.retention_when_deleted_mut().set("Retain");
    }
}

/// Advice on how to change a StatefulSet, in the imperative. It names a commit where a command would be undone.
#[derive(Clone, Copy, Debug)]
pub struct Advice<'a> {
    /// The tool that manages the StatefulSet.
    pub gitops: Option<GitOps>,
    /// Its namespace.
    pub namespace: &'a str,
    /// Its name.
    pub set: &'a str,
}

impl Advice<'_> {
    /// How to get this number of replicas.
    #[must_use]
    pub fn scale(&self, replicas: impl Display) -> String {
        match self.gitops {
            Some(_) => format!("commit `replicas: {replicas}` to Git"),
            None => format!("run `kubectl scale -n {} sts {} --replicas {replicas}`", self.namespace, self.set),
        }
    }

    /// How to cancel a scale-in or shutdown that the webhook delays, with `command` as the request for these replicas. A commit alone would
    /// not do that: the StatefulSet still has them, so the tool sees nothing to apply.
    #[must_use]
    pub fn cancel(&self, replicas: impl Display, command: &str) -> String {
        match self.gitops {
            Some(_) => format!("a commit with `replicas: {replicas}` and then {command}"),
            None => command.to_owned(),
        }
    }

    /// The command that adds an annotation which is not meant for Git.
    #[must_use]
    pub fn annotate_for_now(&self, key: &str, value: &str) -> String {
        // Flux removes the fields of every other manager whose name begins with `kubectl`.
        let manager = if self.gitops == Some(GitOps::Flux) { " --field-manager=flux-client-side-apply" } else { "" };
        format!("`kubectl -n {} annotate statefulset {} {key}={value}{manager}`", self.namespace, self.set)
    }

    /// How to return to the template before a guarded update.
    #[must_use]
    pub fn roll_back(&self) -> String {
        match self.gitops {
            Some(_) => "revert the change in Git".to_owned(),
            None => format!("roll back with `guardian update abort -n {} {}`", self.namespace, self.set),
        }
    }

    /// How to add an annotation.
    #[must_use]
    pub fn annotate(&self, key: &str, value: &str) -> String {
        match self.gitops {
            Some(_) => format!("commit the annotation `{key}: \"{value}\"` for the StatefulSet or its pod template to Git"),
            None => format!("run `kubectl -n {} annotate statefulset {} --overwrite {key}={value}`", self.namespace, self.set),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_marks_of_a_tool_on_this_very_object_count() {
        let tracked = |id: &str| json!({"annotations": {"argocd.argoproj.io/tracking-id": id}});
        for (mut metadata, expected) in [
            (tracked("shop:apps/StatefulSet:shop/db"), Some(GitOps::ArgoCd)),
            (tracked("shop:example.com/Database:shop/parent"), None),
            (json!({"managedFields": [{"manager": "kubectl"}, {"manager": "argocd-controller"}]}), Some(GitOps::ArgoCd)),
            (json!({"labels": {"helm.toolkit.fluxcd.io/name": "shop"}}), Some(GitOps::Flux)),
            (json!({"labels": {"kustomize.toolkit.fluxcd.io/name": "shop"}}), Some(GitOps::Flux)),
            (json!({"labels": {"app.kubernetes.io/instance": "shop"}, "managedFields": [{"manager": "helm"}]}), None),
        ] {
            metadata["name"] = json!("db");
            assert_eq!(GitOps::of(&Object::from_json(json!({"metadata": metadata}))), expected, "{metadata}");
        }
    }

    #[test]
    fn whatever_would_take_data_with_it_is_kept() {
        let retention =
            |when: &str| json!({"persistentVolumeClaimRetentionPolicy": {"whenDeleted": when, "whenScaled": "Delete"}});
        let mut all = ["Namespace", "PersistentVolumeClaim", "Service"].map(|kind| Object::from_json(json!({"kind": kind})));
        all.iter_mut().for_each(keep_data);
        assert_eq!(all.map(|manifest| manifest.as_json().to_string().contains("Prune=false,Delete=false")), [true, true, false]);
        let mut set = Object::from_json(json!({"kind": "StatefulSet", "spec": retention("Delete")}));
        keep_data(&mut set);
        assert_eq!(set.as_json()["spec"], retention("Retain"));
    }

    #[test]
    fn advice_under_gitops_names_no_command() {
        let all = |gitops| {
            let advice = Advice { gitops, namespace: "shop", set: "db" };
            [advice.scale(2), advice.roll_back(), advice.annotate("key", "value")]
        };
        assert!(all(None).iter().all(|advice| advice.contains("-n shop ") && !advice.contains("Git")));
        assert!(all(Some(GitOps::Flux)).iter().all(|advice| !advice.contains("-n shop ") && advice.contains("Git")));
    }
}
