//! What the pods of backups, proofs and restores may do.

use std::collections::BTreeMap;

use guardian_objects::names::copies::{looking_pod, restored_claim};
use guardian_objects::{Object, metadata, names};
use k8s_openapi::api::core::v1::ServiceAccount;
use k8s_openapi::api::rbac::v1::{ClusterRole, ClusterRoleBinding, PolicyRule, Role, RoleBinding, RoleRef, Subject};
use serde_json::json;

use super::jobs::Worker;
use super::postgres::rescue;

const RBAC: &str = "rbac.authorization.k8s.io";
/// Stands for the namespace in a rule about objects that have none.
const CLUSTER: &str = "";

/// A guarded StatefulSet.
#[derive(Clone, Copy, Debug)]
pub struct Original<'a> {
    /// Its namespace.
    pub namespace: &'a str,
    /// Its name.
    pub set: &'a str,
    /// The namespace of the guardian.
    pub installation: &'a str,
}

impl Original<'_> {
    /// The arguments with which another `guardian` process means this StatefulSet.
    #[must_use]
    pub fn arguments(&self) -> Vec<String> {
        vec![self.set.to_owned(), format!("--namespace={}", self.namespace), format!("--installation={}", self.installation)]
    }
}

/// The copy in which a proof restores.
#[derive(Clone, Copy, Debug)]
pub struct ProofCopy<'a> {
    /// Its namespace. That of a snapshot's copy is the original's.
    pub namespace: &'a str,
    /// The name of its StatefulSet.
    pub set: &'a str,
    /// The name of the ConfigMap that owns it, and of its NetworkPolicy.
    pub owner: &'a str,
    /// The Secrets that its pods need.
    pub secrets: &'a [&'a str],
}

/// The rules of a ServiceAccount, by namespace.
#[derive(Clone, Debug, Default)]
pub struct Rights(BTreeMap<String, Vec<PolicyRule>>);

impl Rights {
    /// What it takes to run a task, and to record its result. A restore needs no more.
    #[must_use]
    pub fn of_backup(original: Original<'_>) -> Self {
        let mut rights = Self::default();
        rights.run_tasks(original.namespace, original.set);
        rights.allow(original.namespace, "update", "configmaps", &[&guardian_ledger::name_for(original.set)]);
        rights.allow(original.installation, "get", "configmaps", &[names::APPROVALS]);
        rights
    }

    /// A proof also reads what it copies, and creates the copy.
    #[must_use]
    pub fn of_proof(original: Original<'_>, copy: ProofCopy<'_>) -> Self {
        let mut rights = Self::of_backup(original);
        rights.run_tasks(copy.namespace, copy.set);
        rights.check_storage_classes();
        rights.allow(original.namespace, "list", "services", &[]);
        for resource in ["statefulsets.apps", "services", "configmaps", "persistentvolumeclaims"] {
            rights.allow(copy.namespace, "create", resource, &[]);
        }
        rights.allow(copy.namespace, "get", "networkpolicies.networking.k8s.io", &[copy.owner]);
        rights.allow(copy.namespace, "delete", "configmaps", &[copy.owner]);
        // Some clusters require this of whoever sets `blockOwnerDeletion`.
        rights.allow(copy.namespace, "update", "configmaps/finalizers", &[copy.owner]);
        if copy.namespace == original.namespace {
            rights.allow(original.namespace, "list", "volumesnapshots.snapshot.storage.k8s.io", &[]);
            rights.allow(original.namespace, "get", "persistentvolumeclaims", &[]);
        } else {
            rights.allow(copy.namespace, "create", "serviceaccounts", &[]);
            // Pods look into the new PVCs, which only then get their owner.
            rights.allow(copy.namespace, "create delete", "pods", &[]);
            rights.allow(copy.namespace, "patch delete", "persistentvolumeclaims", &[]);
            for secret in copy.secrets {
                rights.allow(original.namespace, "get", "secrets", &[secret]);
                rights.allow(copy.namespace, "create", "secrets", &[]);
            }
        }
        rights
    }

    /// Adds what it takes to replay a log in the pod with this name.
    #[must_use]
    pub fn with_replay(mut self, namespace: &str, pod: &str) -> Self {
        self.allow(namespace, "create", "pods", &[]);
        self.allow(namespace, "get delete", "pods", &[pod]);
        self.allow(namespace, "get create", "pods/exec", &[pod]);
        self
    }

    /// What it takes to store the newest log, also from the volume of a server that does not run.
    #[must_use]
    pub fn of_newest_log(original: Original<'_>) -> Self {
        Self::of_backup(original).with_replay(original.namespace, &rescue::pod_name(original.set))
    }

    /// Adds what it takes to store the newest log of another StatefulSet, whose archive is restored.
    #[must_use]
    pub fn with_newest_log_of(mut self, source: Original<'_>) -> Self {
        for (namespace, rules) in Self::of_newest_log(source).0 {
            let own = self.0.entry(namespace).or_default();
            let missing: Vec<PolicyRule> = rules.into_iter().filter(|rule| !own.contains(rule)).collect();
            own.extend(missing);
        }
        self
    }

    /// What a restore to a moment takes: into the pod `beside` with a PVC of this `class`, or else onto the volume of the first pod. It stores the newest log
    /// first, as a backup does.
    #[must_use]
    pub fn of_recovery(original: Original<'_>, beside: Option<&str>, class: Option<&str>) -> Self {
        let Original { namespace, set, .. } = original;
        let replay = beside.map_or_else(|| format!("{set}-restore"), str::to_owned);
        let mut rights = Self::of_newest_log(original).with_replay(namespace, &replay);
        rights.check_storage_classes();
        rights.allow(namespace, "delete", "pods", &[&looking_pod(&replay, 0)]);
        if let Some(pod) = beside {
            rights.allow(namespace, "create", "persistentvolumeclaims", &[]);
            rights.allow(namespace, "patch delete", "persistentvolumeclaims", &[&restored_claim(namespace, pod, class)]);
        } else {
            rights.allow(namespace, "get delete", "pods", &[&names::pod(set, 0), &format!("{replay}-recount")]);
            rights.allow(namespace, "patch", "statefulsets.apps", &[set]);
            // The names of the PVCs are unknown until the user has installed the StatefulSet.
            rights.allow(namespace, "create patch", "persistentvolumeclaims", &[]);
            // A StatefulSet that has had no pod may have no ledger yet.
            rights.allow(namespace, "create", "configmaps", &[]);
        }
        rights
    }

    /// What a restore takes that replaces the data of a running StatefulSet. The names of its pods are random, and StatefulSets with
    /// replicas take part.
    #[must_use]
    pub fn of_replacement(original: Original<'_>) -> Self {
        let (mut rights, namespace) = (Self::of_backup(original), original.namespace);
        rights.check_storage_classes();
        rights.allow(namespace, "get create patch delete", "pods", &[]);
        rights.allow(namespace, "get", "pods/log", &[]);
        rights.allow(namespace, "get list patch", "statefulsets.apps", &[]);
        rights.allow(namespace, "list", "services", &[]);
        // They show whether a manager or a Job takes part in the database.
        for resource in ["deployments.apps", "jobs.batch", "poddisruptionbudgets.policy"] {
            rights.allow(namespace, "list", resource, &[]);
        }
        rights.allow(namespace, "list", "resourcequotas", &[]);
        rights.allow(namespace, "list", "limitranges", &[]);
        rights.allow(namespace, "create patch", "persistentvolumeclaims", &[]);
        rights.allow(namespace, "create update", "configmaps", &[]);
        rights
    }

    /// A StorageClass shows whether a new PVC would get the folder of an old one, and whether a volume can grow.
    fn check_storage_classes(&mut self) {
        self.allow(CLUSTER, "list", "storageclasses.storage.k8s.io", &[]);
    }

    fn run_tasks(&mut self, namespace: &str, set: &str) {
        // A Role can allow its own namespace to be read, so no ClusterRole is needed.
        self.allow(namespace, "get", "namespaces", &[namespace]);
        self.allow(namespace, "get", "statefulsets.apps", &[set]);
        self.allow(namespace, "get list", "pods", &[]);
        self.allow(namespace, "list", "persistentvolumeclaims", &[]);
        self.allow(namespace, "get list", "configmaps", &[]);
        // It cannot be limited to some pods, because only a user with this permission in the whole namespace may write a ledger.
        self.allow(namespace, "get create", "pods/exec", &[]);
    }

    /// Without `names`, the rule is about all objects of the resource.
    fn allow(&mut self, namespace: &str, verbs: &str, resource: &str, names: &[&str]) {
        let (resource, group) = resource.split_once('.').unwrap_or((resource, ""));
        let rule = PolicyRule {
            api_groups: Some(vec![group.to_owned()]),
            resources: Some(vec![resource.to_owned()]),
            verbs: verbs.split(' ').map(str::to_owned).collect(),
            resource_names: (!names.is_empty()).then(|| names.iter().map(ToString::to_string).collect()),
            ..PolicyRule::default()
        };
        let rules = self.0.entry(namespace.to_owned()).or_default();
        if !rules.contains(&rule) {
            rules.push(rule);
        }
    }

    /// The objects that [`Self::manifests`] can have for a ServiceAccount with rules in these namespaces, for their deletion.
    #[must_use]
    pub fn all_objects(home: &str, account: &str, namespaces: &[&str]) -> Vec<Object> {
        let places = namespaces.iter().chain([&CLUSTER]).map(|namespace| ((*namespace).to_owned(), Vec::new()));
        Self(places.collect()).manifests(home, account)
    }

    /// The ServiceAccount `account` in the namespace `home`, with its Roles and their bindings.
    #[must_use]
    pub fn manifests(&self, home: &str, account: &str) -> Vec<Object> {
        let own = ServiceAccount { metadata: metadata(Some(home), account), ..ServiceAccount::default() };
        [vec![Object::from_json(json!(own))], self.roles(home, account, account)].concat()
    }

    /// The objects that give a pod these rights. A cloud identity belongs to the ServiceAccount of a definition, so that one is used.
    #[must_use]
    pub fn for_worker(&self, worker: &Worker) -> Vec<Object> {
        match worker.placement() {
            Some(placement) => self.roles(&worker.namespace, &worker.name, &placement.account),
            None => self.manifests(&worker.namespace, &worker.name),
        }
    }

    /// The Roles of the Job `job` in the namespace `home`, with their bindings to the ServiceAccount `account`.
    #[must_use]
    pub fn roles(&self, home: &str, job: &str, account: &str) -> Vec<Object> {
        let name = format!("guardian:{home}:{job}");
        let role = |kind: &str| RoleRef { api_group: RBAC.to_owned(), kind: kind.to_owned(), name: name.clone() };
        let subject = Subject {
            kind: "ServiceAccount".to_owned(),
            name: account.to_owned(),
            namespace: Some(home.to_owned()),
            api_group: None,
        };
        let mut all = Vec::new();
        for (namespace, rules) in &self.0 {
            let rules = Some(rules.clone());
            let subjects = Some(vec![subject.clone()]);
            if namespace == CLUSTER {
                let metadata = metadata(None, &name);
                all.push(json!(ClusterRole { metadata: metadata.clone(), rules, aggregation_rule: None }));
                all.push(json!(ClusterRoleBinding { metadata, role_ref: role("ClusterRole"), subjects }));
            } else {
                let metadata = metadata(Some(namespace), &name);
                all.push(json!(Role { metadata: metadata.clone(), rules }));
                all.push(json!(RoleBinding { metadata, role_ref: role("Role"), subjects }));
            }
        }
        all.into_iter().map(Object::from_json).collect()
    }
}

#[cfg(test)]
mod tests {
    use guardian_test_json::list;
    use serde_json::Value;

    use super::*;

    const SHOP: Original<'_> = Original { namespace: "shop", set: "db", installation: "guardian" };

    /// Whether the manifests allow a request such as `shop get secrets login`.
    fn allows(rights: &Rights, request: &str) -> bool {
        let words: Vec<&str> = request.split(' ').collect();
        let has = |rule: &Value, key: &str, word: &str| list(rule, key).iter().any(|item| item == word || item == "*");
        let manifests = rights.manifests("backups", "job");
        let roles = manifests.iter().filter(|object| [words[0], CLUSTER].contains(&object.namespace()));
        roles.flat_map(|role| list(role.as_json(), "/rules")).any(|rule| {
            let is_named =
                rule.get("resourceNames").is_none() || words.get(3).is_some_and(|name| has(rule, "/resourceNames", name));
            has(rule, "/verbs", words[1]) && has(rule, "/resources", words[2]) && is_named
        })
    }

    #[test]
    fn each_job_may_do_its_work_and_none_may_change_the_original() {
        let copy = ProofCopy { namespace: "proof", set: "db", owner: "owner", secrets: &["login"] };
        let beside = ProofCopy { namespace: "shop", set: "db-proof", ..copy };
        let jobs = [Rights::of_backup(SHOP), Rights::of_proof(SHOP, copy), Rights::of_proof(SHOP, beside)];
        let ledger = guardian_ledger::name_for("db");
        // Whether a backup or restore, the proof of a backup, and the proof of a snapshot may do it.
        for (request, expected) in [
            ("shop create pods/exec", [true, true, true]),
            (&format!("shop update configmaps {ledger}"), [true, true, true]),
            (&format!("proof update configmaps {ledger}"), [false; 3]),
            ("shop get secrets login", [false, true, false]),
            ("proof create statefulsets", [false, true, false]),
            ("shop create statefulsets", [false, false, true]),
            ("shop delete configmaps owner", [false, false, true]),
            ("anywhere list storageclasses", [false, true, true]),
            ("anywhere list pods", [false; 3]),
            ("shop get secrets other", [false; 3]),
            ("shop list secrets", [false; 3]),
            ("shop create pods", [false; 3]),
            ("shop update configmaps policy", [false; 3]),
            ("shop delete configmaps policy", [false; 3]),
            ("backups get secrets restic", [false; 3]),
            (&format!("guardian update configmaps {}", names::APPROVALS), [false; 3]),
        ] {
            assert_eq!(jobs.each_ref().map(|rights| allows(rights, request)), expected, "{request}");
        }
        for verb in ["update", "patch", "delete", "deletecollection"] {
            for object in ["statefulsets db", "persistentvolumeclaims data-db-0", "pods db-0", "services db", "secrets login"] {
                assert!(!jobs.iter().any(|rights| allows(rights, &format!("shop {verb} {object}"))), "{verb} {object}");
            }
        }
    }
}
