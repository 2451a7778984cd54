//! What the pods of backups and proofs may do.

use std::collections::BTreeMap;

use guardian_core::{ledger, names};
use serde_json::{Value, json};

use super::database::Database;
use super::live;
use super::place::Place;

const RBAC: &str = "rbac.authorization.k8s.io";

/// The rules of a ServiceAccount, by namespace. Those under `None` are about cluster-wide objects.
#[derive(Default)]
pub(super) struct Rights(BTreeMap<Option<String>, Vec<Value>>);

impl Rights {
    /// What it takes to run a task, and to record its result.
    pub(super) fn of_backup(database: &Database) -> Self {
        let mut rights = Self::default();
        rights.run_tasks(&database.namespace, database.name());
        rights.allow(Some(&database.namespace), "update", "configmaps", &[&ledger::name_for(database.name())]);
        rights.allow(Some(&database.installation), "get", "configmaps", &[names::APPROVALS]);
        rights
    }

    /// A proof also reads what it copies, and creates the copy.
    pub(super) fn of_proof(place: &Place<'_>) -> Self {
        let mut rights = Self::of_backup(place.original);
        let (original, copy) = (Some(place.original.namespace.as_str()), Some(place.namespace.as_str()));
        rights.run_tasks(&place.namespace, &place.set);
        rights.allow(original, "list", "services", &[]);
        for resource in ["statefulsets.apps", "services", "configmaps", "persistentvolumeclaims"] {
            rights.allow(copy, "create", resource, &[]);
        }
        rights.allow(copy, "get", "networkpolicies.networking.k8s.io", &[&place.name()]);
        rights.allow(copy, "delete", "configmaps", &[&place.name()]);
        // Some clusters require this of whoever sets `blockOwnerDeletion`.
        rights.allow(copy, "update", "configmaps/finalizers", &[&place.name()]);
        if place.is_beside_original() {
            rights.allow(original, "list", "volumesnapshots.snapshot.storage.k8s.io", &[]);
            rights.allow(original, "get", "persistentvolumeclaims", &[]);
        } else {
            rights.allow(copy, "create", "serviceaccounts", &[]);
            for secret in live::secrets(&place.original.set) {
                rights.allow(original, "get", "secrets", &[secret]);
                rights.allow(copy, "create", "secrets", &[]);
            }
        }
        rights
    }

    fn run_tasks(&mut self, namespace: &str, set: &str) {
        self.allow(None, "get", "namespaces", &[namespace]);
        self.allow(Some(namespace), "get", "statefulsets.apps", &[set]);
        self.allow(Some(namespace), "list", "pods", &[]);
        self.allow(Some(namespace), "list", "persistentvolumeclaims", &[]);
        self.allow(Some(namespace), "get list", "configmaps", &[]);
        // It cannot be limited to some pods, because only a user with this permission in the whole namespace may write a ledger.
        self.allow(Some(namespace), "get create", "pods/exec", &[]);
    }

    /// Without `names`, the rule is about all objects of the resource.
    fn allow(&mut self, namespace: Option<&str>, verbs: &str, resource: &str, names: &[&str]) {
        let (resource, group) = resource.split_once('.').unwrap_or((resource, ""));
        let (verbs, names) = (Vec::from_iter(verbs.split(' ')), Some(names).filter(|names| !names.is_empty()));
        let rule = json!({"apiGroups": [group], "resources": [resource], "verbs": verbs, "resourceNames": names});
        let rules = self.0.entry(namespace.map(str::to_owned)).or_default();
        if !rules.contains(&rule) {
            rules.push(rule);
        }
    }

    /// The ServiceAccount with its roles and their bindings.
    pub(super) fn manifests(&self, home: &str, account: &str) -> Vec<Value> {
        let (version, name) = (format!("{RBAC}/v1"), format!("guardian:{home}:{account}"));
        let mut all =
            vec![json!({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": account, "namespace": home}})];
        for (namespace, rules) in &self.0 {
            let kind = if namespace.is_some() { "Role" } else { "ClusterRole" };
            let metadata = json!({"name": name, "namespace": namespace});
            all.push(json!({"apiVersion": version, "kind": kind, "metadata": metadata, "rules": rules}));
            all.push(json!({
                "apiVersion": version,
                "kind": format!("{kind}Binding"),
                "metadata": metadata,
                "roleRef": {"apiGroup": RBAC, "kind": kind, "name": name},
                "subjects": [{"kind": "ServiceAccount", "name": account, "namespace": home}],
            }));
        }
        all
    }
}
