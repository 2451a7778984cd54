//! A guarded StatefulSet `redis` in the namespace `shop`, and what the kubelet does with its pods.

use std::collections::BTreeMap;

use guardian_objects::names;
use guardian_policy::digest;
use serde_json::{Value, json};

use crate::sim::{Key, Resource};
use crate::stage::{MAX_LEADERS, Stage, installation};

pub(crate) const NAMESPACE: &str = "shop";
pub(crate) const SET: &str = "redis";

/// The beginning of every policy on a stage. Tests write only what follows it.
const HEAD: &str = "\
apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector: {matchLabels: {app: redis}}
";

/// The complete text of a policy.
pub(crate) fn whole(policy: &str) -> String {
    format!("{HEAD}{policy}")
}

/// The key of an object in the namespace.
pub(crate) fn key(api_version: &str, plural: &str, name: &str) -> Key {
    Resource::new(api_version, plural).named(NAMESPACE, name)
}

/// The key with which a policy of this text, without scripts, is approved in a namespace.
#[must_use]
pub fn approval(namespace: &str, text: &str) -> String {
    let data = BTreeMap::from([(names::POLICY_KEY.to_owned(), text.to_owned())]);
    format!("{namespace}.{}", digest(&data))
}

impl Stage {
    /// Creates and enables the namespace.
    pub fn enable(&self) {
        let namespace = json!({
            "apiVersion": "v1", "kind": "Namespace", "metadata": {"labels": {(names::ENABLED): "true"}},
        });
        self.create(&Resource::new("v1", "namespaces").named("", NAMESPACE), namespace);
    }

    /// Applies and approves a policy, as if its author had the permission. Like everywhere on a stage, `text` starts after the `selector`.
    pub fn apply_policy(&self, text: &str) {
        self.approve_policy(text);
        self.sneak_policy(text);
    }

    /// Creates or edits a policy without the webhook, so that it is not approved.
    pub fn sneak_policy(&self, text: &str) {
        let map = json!({
            "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"labels": {(names::POLICY): "true"}},
            "data": {(names::POLICY_KEY): whole(text)},
        });
        let key = key("v1", "configmaps", "redis-policy");
        match self.get(&key) {
            Value::Null => self.create(&key, map),
            _ => self.edit(&key, |stored| stored["data"] = map["data"].clone()),
        }
    }

    /// Approves the policy with this text, as the webhook does, for all controllers.
    pub fn approve_policy(&self, text: &str) {
        let approval = approval(NAMESPACE, &whole(text));
        for map in self.approvals() {
            self.edit(&map, |map| map["data"][&approval] = json!(""));
        }
    }

    /// Like [`approve_policy`](Self::approve_policy), but the policy may also guard running pods.
    pub fn approve_policy_in_place(&self, text: &str) {
        let entry = json!({"policy": "redis-policy", "user": "jane", "time": self.now(), "inPlace": true});
        for map in self.approvals() {
            self.edit(&map, |map| map["data"][approval(NAMESPACE, &whole(text))] = json!(entry.to_string()));
        }
    }

    /// Revokes all approvals.
    pub fn revoke_approvals(&self) {
        for map in self.approvals() {
            self.edit(&map, |map| map["data"] = json!({}));
        }
    }

    /// The ConfigMaps with the approvals, one for each controller; created if missing.
    pub(crate) fn approvals(&self) -> Vec<Key> {
        let maps = (0..MAX_LEADERS).map(|n| Resource::new("v1", "configmaps").named(&installation(n), names::APPROVALS));
        let maps: Vec<Key> = maps.collect();
        for map in maps.iter().filter(|map| self.get(map).is_null()) {
            let metadata = json!({"annotations": {"stateful-guardian.io/approvals": "recorded"}});
            self.create(map, json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {}}));
        }
        maps
    }

    /// Creates the StatefulSet with running pods.
    pub fn apply_set(&self, replicas: u32) {
        self.create_set(replicas, &json!({}));
        for ordinal in 0..replicas {
            self.new_pod(ordinal, "r1");
        }
    }

    /// Creates the StatefulSet with a volume for each pod, and running pods. Existing PVCs are reused.
    pub fn apply_set_with_claims(&self, replicas: u32) {
        self.apply_set_with_volumes(replicas, &["data"]);
    }

    /// The same with these volumes for each pod.
    pub fn apply_set_with_volumes(&self, replicas: u32, volumes: &[&str]) {
        let templates: Vec<Value> = volumes.iter().map(|name| json!({"metadata": {"name": name}})).collect();
        self.create_set(replicas, &json!({"volumeClaimTemplates": templates}));
        let metadata = json!({"annotations": {"volume.kubernetes.io/storage-provisioner": "disk"}});
        for ordinal in 0..replicas {
            for volume in volumes {
                let claim = key("v1", "persistentvolumeclaims", &format!("{volume}-{SET}-{ordinal}"));
                if self.get(&claim).is_null() {
                    self.create(&claim, json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata}));
                }
            }
            self.new_pod(ordinal, "r1");
        }
    }

    fn create_set(&self, replicas: u32, more: &Value) {
        let labels = json!({"app": SET});
        let mut spec = json!({
            "replicas": replicas, "serviceName": SET,
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels, "annotations": {(names::INJECTED): "{}"}}},
        });
        json_patch::merge(&mut spec, more);
        let set = json!({
            "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"labels": {"app": SET}, "generation": 1}, "spec": spec,
        });
        self.create(&key("apps/v1", "statefulsets", SET), set);
    }

    /// Deletes the StatefulSet and leaves its pods to the garbage collector.
    pub fn delete_set_before_its_pods(&self) {
        self.api.world(|world| world.delete(&key("apps/v1", "statefulsets", SET))).expect("the set is there");
    }

    /// Deletes the StatefulSet and its pods. Its PVCs stay.
    pub fn delete_set(&self) {
        self.delete_set_before_its_pods();
        let pods = self.api.world(|world| world.list(&Resource::new("v1", "pods"), NAMESPACE).count());
        for ordinal in 0..u32::try_from(pods).expect("a few") {
            self.vanish(ordinal);
        }
    }

    /// Deletes the PVCs of the StatefulSet.
    pub fn delete_claims(&self) {
        let resource = Resource::new("v1", "persistentvolumeclaims");
        self.api.world(|world| {
            let names: Vec<String> = world
                .list(&resource, NAMESPACE)
                .filter_map(|claim| Some(claim["metadata"]["name"].as_str()?.to_owned()))
                .collect();
            names.iter().for_each(|name| drop(world.delete(&resource.named(NAMESPACE, name))));
        });
    }

    /// The PVCs with the guardian's annotation, by name, with its value.
    #[must_use]
    pub fn marks(&self) -> Vec<String> {
        let resource = Resource::new("v1", "persistentvolumeclaims");
        self.api.world(|world| {
            let marked = world.list(&resource, NAMESPACE).filter_map(|claim| {
                let mark = claim["metadata"]["annotations"][names::MEMBER].as_str()?;
                Some(format!("{} {mark}", claim["metadata"]["name"].as_str()?))
            });
            marked.collect()
        })
    }

    /// Waits until a pod is evicted, and removes it.
    pub async fn let_evicted_pod_go(&self, ordinal: u32) {
        self.until("the pod is evicted", |stage| stage.is_evicted(ordinal)).await;
        self.vanish(ordinal);
    }

    /// A namespace with a policy and a StatefulSet of two pods.
    pub fn usual(&self, policy: &str) {
        self.enable();
        self.apply_policy(policy);
        self.apply_set(2);
    }

    /// A namespace with a policy and a StatefulSet of two pods, after their first starts.
    pub async fn at_rest(&self, policy: &str) {
        self.usual(policy);
        self.until_settled().await;
    }

    /// Sets an annotation of the StatefulSet; `None` removes it.
    pub fn annotate_set(&self, name: &str, value: Option<&str>) {
        self.edit(&key("apps/v1", "statefulsets", SET), |set| {
            json_patch::merge(set, &json!({"metadata": {"annotations": {name: value}}}));
        });
    }

    /// Sets whether the webhook has written into the template of the StatefulSet.
    pub fn inject(&self, injected: bool) {
        let annotations = if injected { json!({(names::INJECTED): "{}"}) } else { Value::Null };
        self.edit(&key("apps/v1", "statefulsets", SET), |set| {
            set["spec"]["template"]["metadata"]["annotations"] = annotations;
            set["metadata"]["generation"] = json!(set["metadata"]["generation"].as_u64().unwrap_or_default() + 1);
        });
    }

    /// Creates and starts a pod.
    pub fn new_pod(&self, ordinal: u32, revision: &str) {
        self.create_pod(ordinal, revision);
        self.start_container(ordinal);
    }

    pub(crate) fn create_pod(&self, ordinal: u32, revision: &str) {
        let set = self.get(&key("apps/v1", "statefulsets", SET));
        let mut labels = set["spec"]["template"]["metadata"]["labels"].clone();
        json_patch::merge(&mut labels, &json!({(names::GUARDED): "true", "controller-revision-hash": revision}));
        let pod = json!({
            "apiVersion": "v1", "kind": "Pod",
            "metadata": {
                "labels": labels,
                "ownerReferences": [{
                    "apiVersion": "apps/v1", "kind": "StatefulSet", "name": SET, "uid": set["metadata"]["uid"], "controller": true,
                }],
            },
            "spec": {"subdomain": set["spec"]["serviceName"], "containers": [{"name": SET, "livenessProbe": {}}]},
            "status": {"phase": "Pending"},
        });
        self.create(&pod_key(ordinal), pod);
    }

    /// Makes a pod one that was created without the guardian.
    pub fn unguard_pod(&self, ordinal: u32) {
        self.edit(&pod_key(ordinal), |pod| {
            if let Some(labels) = pod["metadata"]["labels"].as_object_mut() {
                labels.remove(names::GUARDED);
            }
        });
    }

    /// Deletes a pod like `kubectl delete pod`; it is gone after a while.
    pub async fn delete_pod(&self, ordinal: u32) {
        let now = self.now();
        self.edit(&pod_key(ordinal), |pod| {
            pod["metadata"]["deletionTimestamp"] = json!(now);
            pod["metadata"]["deletionGracePeriodSeconds"] = json!(30);
        });
        tokio::time::sleep(std::time::Duration::from_secs(5)).await;
        self.vanish(ordinal);
    }

    /// Marks a pod for deletion, optionally with this reason in its condition `DisruptionTarget`. It does not end by itself.
    pub fn stop_pod(&self, ordinal: u32, disruption: Option<&str>) {
        let now = self.now();
        self.edit(&pod_key(ordinal), |pod| {
            pod["metadata"]["deletionTimestamp"] = json!(now);
            let condition = disruption.map(|reason| json!({"type": "DisruptionTarget", "status": "True", "reason": reason}));
            if let Some(conditions) = pod["status"]["conditions"].as_array_mut() {
                conditions.extend(condition);
            }
        });
    }

    /// Changes the StatefulSet: its replicas, and the revision that is being rolled out.
    pub fn change_set(&self, replicas: u32, update_revision: &str) {
        self.edit(&key("apps/v1", "statefulsets", SET), |set| {
            set["spec"]["replicas"] = json!(replicas);
            set["metadata"]["generation"] = json!(2);
            set["status"] = json!({"observedGeneration": 2, "updateRevision": update_revision});
        });
    }

    /// Pods start and stop without waiting for each other.
    pub fn run_parallel(&self) {
        self.edit(&key("apps/v1", "statefulsets", SET), |set| set["spec"]["podManagementPolicy"] = json!("Parallel"));
    }

    /// Removes a pod immediately.
    pub fn vanish(&self, ordinal: u32) {
        self.api.world(|world| world.delete(&pod_key(ordinal))).expect("the pod is there");
    }

    /// Changes the result of a pod's readiness probe.
    pub fn set_ready(&self, ordinal: u32, ready: bool) {
        let (status, now) = (if ready { "True" } else { "False" }, self.now());
        self.edit(&pod_key(ordinal), |pod| {
            pod["status"]["conditions"] = json!([{"type": "Ready", "status": status, "lastTransitionTime": now}]);
        });
    }

    /// Deletes the policy of [`apply_policy`](Self::apply_policy).
    pub fn delete_policy(&self) {
        self.api.world(|world| world.delete(&key("v1", "configmaps", "redis-policy"))).expect("there is a policy");
    }

    /// Whether the pod is marked for deletion.
    #[must_use]
    pub fn is_evicted(&self, ordinal: u32) -> bool {
        self.get(&pod_key(ordinal))["metadata"]["deletionTimestamp"].is_string()
    }

    /// The container ends, and the kubelet waits before it restarts it.
    pub fn stop_container(&self, ordinal: u32, reason: &str, exit_code: i32) {
        self.edit(&pod_key(ordinal), |pod| {
            let status = &mut pod["status"]["containerStatuses"][0];
            let began = status["state"]["running"]["startedAt"].clone();
            status["lastState"] = json!({"terminated": {"reason": reason, "exitCode": exit_code, "startedAt": began}});
            status["state"] = json!({"waiting": {"reason": "CrashLoopBackOff"}});
        });
    }

    /// The kubelet starts the container.
    pub fn start_container(&self, ordinal: u32) {
        let (id, now) = (self.next_container(), self.now());
        self.edit(&pod_key(ordinal), |pod| {
            let before = pod["status"]["containerStatuses"][0].clone();
            let restarts = before["restartCount"].as_u64().map_or(0, |n| n + 1);
            let sidecars = pod["status"]["initContainerStatuses"].take();
            pod["status"] = json!({
                "phase": "Running",
                "podIP": format!("10.0.0.{}", 10 + ordinal),
                "conditions": [{"type": "Ready", "status": "True"}],
                "containerStatuses": [{
                    "name": SET, "containerID": id, "restartCount": restarts,
                    "state": {"running": {"startedAt": now}},
                    "resources": pod["spec"]["containers"][0]["resources"],
                    "lastState": if before["lastState"].is_object() { before["lastState"].clone() } else { json!({}) },
                }],
                "initContainerStatuses": if sidecars.is_array() { sidecars } else { json!([]) },
            });
        });
    }

    /// The container ends and restarts at once.
    pub fn restart_container(&self, ordinal: u32, reason: &str, exit_code: i32) {
        self.stop_container(ordinal, reason, exit_code);
        self.start_container(ordinal);
    }

    /// The role label of each pod by ordinal; empty if it has none.
    #[must_use]
    pub fn roles(&self) -> Vec<String> {
        let pods = Resource::new("v1", "pods");
        let role = |pod: &Value| pod["metadata"]["labels"][names::ROLE].as_str().unwrap_or_default().to_owned();
        self.api.world(|world| world.list(&pods, NAMESPACE).map(role).collect())
    }

    /// Another client sets or removes a role label.
    pub fn set_role(&self, ordinal: u32, role: Option<&str>) {
        self.edit(&pod_key(ordinal), |pod| {
            let Some(labels) = pod["metadata"]["labels"].as_object_mut() else { return };
            match role {
                Some(role) => drop(labels.insert(names::ROLE.to_owned(), json!(role))),
                None => drop(labels.remove(names::ROLE)),
            }
        });
    }

    /// An eviction of this pod was requested and waits: creates the Lease of the webhook, for each of the controllers.
    pub fn hand_over(&self, ordinal: u32) {
        let (pod, now) = (self.get(&pod_key(ordinal)), self.micros());
        let lease = json!({
            "apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"labels": {(names::HAND_OVER): "true"}},
            "spec": {"holderIdentity": format!("{NAMESPACE}/{SET}-{ordinal}"), "acquireTime": now, "leaseDurationSeconds": 100},
        });
        let name = format!("{}{}", names::HAND_OVER_PREFIX, pod["metadata"]["uid"].as_str().unwrap_or_default());
        for n in 0..MAX_LEADERS {
            self.create(&Resource::new("coordination.k8s.io/v1", "leases").named(&installation(n), &name), lease.clone());
        }
    }

    /// Somebody scales in, and the webhook delays it: creates its Lease, for each of the controllers. `None`: the request is taken back.
    pub fn ask_scale_in(&self, replicas: Option<u32>) {
        let (set, now) = (self.get(&key("apps/v1", "statefulsets", SET)), self.micros());
        let name = format!("{}{}", names::SCALE_IN_PREFIX, set["metadata"]["uid"].as_str().unwrap_or_default());
        for n in 0..MAX_LEADERS {
            let lease = Resource::new("coordination.k8s.io/v1", "leases").named(&installation(n), &name);
            let Some(replicas) = replicas else {
                self.api.world(|world| world.delete(&lease)).expect("there is a request");
                continue;
            };
            let holder = format!("{NAMESPACE}/{SET}-{replicas}");
            let object = json!({
                "apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"labels": {(names::HAND_OVER): "true"}},
                "spec": {"holderIdentity": holder, "acquireTime": now},
            });
            self.create(&lease, object);
        }
    }

    /// `spec.replicas` of the StatefulSet.
    #[must_use]
    pub fn replicas(&self) -> u64 {
        self.get(&key("apps/v1", "statefulsets", SET))["spec"]["replicas"].as_u64().unwrap_or_default()
    }

    /// The number of evictions that wait, as the first controller sees it.
    #[must_use]
    pub fn hand_overs(&self) -> usize {
        let leases = Resource::new("coordination.k8s.io/v1", "leases");
        let waits = |lease: &&Value| lease["metadata"]["labels"][names::HAND_OVER] == "true";
        self.api.world(|world| world.list(&leases, &installation(0)).filter(waits).count())
    }

    /// What the Lease of a hand-over says about its latest attempt.
    #[must_use]
    pub fn setback(&self) -> String {
        let leases = Resource::new("coordination.k8s.io/v1", "leases");
        let said = |lease: &Value| lease["metadata"]["annotations"][names::SWITCHOVER].as_str().map(str::to_owned);
        self.api.world(|world| world.list(&leases, &installation(0)).find_map(said)).unwrap_or_default()
    }

    /// The state in the ledger; null if there is none.
    #[must_use]
    pub fn state(&self) -> Value {
        let ledger = self.get(&key("v1", "configmaps", "guardian-ledger-redis"));
        ledger["data"]["state"].as_str().map_or(Value::Null, |text| serde_json::from_str(text).expect("JSON"))
    }

    /// The reasons why the StatefulSet is held, from its ledger.
    #[must_use]
    pub fn held_by(&self) -> Vec<String> {
        reasons(&self.state())
    }

    /// Deletes the ledger.
    pub fn delete_ledger(&self) {
        self.api.world(|world| world.delete(&key("v1", "configmaps", "guardian-ledger-redis"))).expect("there is a ledger");
    }

    /// Another client writes the state in the ledger.
    pub fn set_state(&self, text: &str) {
        self.edit(&key("v1", "configmaps", "guardian-ledger-redis"), |map| map["data"]["state"] = json!(text));
    }

    /// The history in the ledger, oldest record first.
    #[must_use]
    pub fn history(&self) -> Vec<Value> {
        let ledger = self.get(&key("v1", "configmaps", "guardian-ledger-redis"));
        let text = ledger["data"]["history"].as_str().unwrap_or_default();
        text.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
    }

    /// Reason, verdict and attempt of each record, oldest first, without first starts.
    #[must_use]
    pub fn told(&self) -> Vec<String> {
        let word = |record: &Value, name: &str| record[name].as_str().unwrap_or_default().to_owned();
        let records = self.history().into_iter().filter(|r| r["verdict"] != "Noted");
        records.map(|r| format!("{} {} {}", word(&r, "reason"), word(&r, "verdict"), r["attempt"])).collect()
    }

    /// The Events: type, kind of the object, reason and note.
    #[must_use]
    pub fn events(&self) -> Vec<String> {
        self.events_in(NAMESPACE)
    }

    /// The number of Events that contain these words.
    #[must_use]
    pub fn said(&self, words: &str) -> usize {
        self.events().iter().filter(|event| event.contains(words)).count()
    }

    /// Waits for an Event that contains these words.
    pub async fn until_said(&self, words: &str) {
        self.until(words, |stage| stage.said(words) > 0).await;
    }

    /// The Events of another namespace.
    #[must_use]
    pub fn events_in(&self, namespace: &str) -> Vec<String> {
        let word = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        self.api.world(|world| {
            let resource = Resource::new("events.k8s.io/v1", "events");
            let events = world.list(&resource, namespace);
            let mut told: Vec<String> = events
                .map(|e| {
                    format!("{} {} {}: {}", word(&e["type"]), word(&e["regarding"]["kind"]), word(&e["reason"]), word(&e["note"]))
                })
                .collect();
            told.sort();
            told
        })
    }

    /// Whether every running container has been handled, and nothing is open.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        let state = self.state();
        let none = |name: &str| state[name].as_object().is_some_and(serde_json::Map::is_empty);
        let pods: Vec<Value> = self.api.world(|world| world.list(&Resource::new("v1", "pods"), NAMESPACE).cloned().collect());
        none("episodes")
            && none("runs")
            && pods.iter().all(|pod| {
                let name = pod["metadata"]["name"].as_str().unwrap_or_default();
                let answered = &state["answered"][name.rsplit('-').next().unwrap_or_default()];
                let status = &pod["status"]["containerStatuses"][0];
                !status["state"]["running"].is_object()
                    || (answered["podUid"] == pod["metadata"]["uid"] && answered["containerId"] == status["containerID"])
            })
    }
}

/// The reasons of the holds in the state of a ledger.
pub(crate) fn reasons(state: &Value) -> Vec<String> {
    let holds = state["holds"].as_array().into_iter().flatten();
    holds.map(|hold| hold["reason"].as_str().unwrap_or_default().to_owned()).collect()
}

pub(crate) fn pod_key(ordinal: u32) -> Key {
    key("v1", "pods", &format!("{SET}-{ordinal}"))
}
