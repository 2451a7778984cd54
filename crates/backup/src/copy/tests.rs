//! Each safeguard is tested for every kind of copy. `UPDATE_EXPECT=1` rewrites the golden files.

use expect_test::expect_file;
use guardian_objects::{StatefulSet, StorageClass, Typed, yaml};
use guardian_policy::Engine;
use guardian_test_json::{list, text, texts};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::*;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Kind {
    Drill,
    BackupProof,
    SnapshotProof,
    Restore,
}

const ALL: [Kind; 4] = [Kind::Drill, Kind::BackupProof, Kind::SnapshotProof, Kind::Restore];

/// The release in `testdata/chart.yaml`, and what is wanted of it.
struct Case {
    objects: Vec<Value>,
    cluster: ClusterInfo,
    name: &'static str,
    seed: &'static str,
    without_volumes: Vec<String>,
    snapshot: Snapshot,
}

fn parsed<T: DeserializeOwned>(text: &str) -> T {
    serde_saphyr::from_str(text).unwrap()
}

impl Case {
    /// `pod` is merged into the pod's `spec`.
    fn with_pod(pod: &str) -> Self {
        let mut objects: Vec<Value> = serde_saphyr::from_str(include_str!("testdata/chart.yaml")).unwrap();
        json_patch::merge(&mut objects.last_mut().unwrap()["spec"]["template"]["spec"], &parsed(&format!("{{{pod}}}")));
        let volume = |n| Volume {
            name: format!("data-db-{n}-now"),
            claim: format!("data-db-{n}"),
            sizes: vec!["2Gi".into()],
            is_taken: true,
        };
        let snapshot = Snapshot { name: "now".to_owned(), volumes: vec![volume(0), volume(1)] };
        let storage_classes = vec![parsed("{metadata: {name: local}, provisioner: kubernetes.io/no-provisioner}")];
        let cluster =
            ClusterInfo { storage_classes, api_servers: vec!["192.0.2.1:6443".parse().unwrap()], ..ClusterInfo::default() };
        Self { objects, cluster, name: "copy", seed: "one", without_volumes: Vec::new(), snapshot }
    }

    fn with_object(object: &str) -> Self {
        let mut case = Self::with_pod("");
        case.objects.insert(0, parsed(object));
        case
    }

    fn all<K: Typed>(&self) -> Vec<K> {
        self.objects.iter().cloned().map(Object::from_json).filter_map(Object::into_kind).collect()
    }

    fn source(&self, kind: Kind) -> Source {
        if kind == Kind::Drill {
            let manifest = |json| Manifest { object: Object::from_json(json), location: "chart.yaml:1".to_owned() };
            return Source::of_manifests("shop", "db", self.objects.iter().cloned().map(manifest).collect());
        }
        let set = self.all::<StatefulSet>().remove(0);
        let mut running = Running { set, services: self.all(), config_maps: self.all(), ..Running::default() };
        if kind == Kind::BackupProof {
            running.secrets = self.all();
            running.claims = self.all();
        }
        Source::of_running("shop", running)
    }

    fn plan(&self, kind: Kind) -> Result<Plan, String> {
        let beside = Destination::Beside { name: self.name, snapshot: &self.snapshot };
        let (purpose, destination) = match kind {
            Kind::Drill => (Purpose::Drill, Destination::Namespace("elsewhere")),
            Kind::BackupProof => (Purpose::Proof, Destination::Namespace("elsewhere")),
            Kind::SnapshotProof => (Purpose::Proof, beside),
            Kind::Restore => (Purpose::Restore, beside),
        };
        let request = Request {
            purpose,
            destination,
            network_policy: "isolation",
            installation: "guardian",
            without_volumes: &self.without_volumes,
            storage_class: None,
            class_remedy: OTHER_CLASS,
            seed: self.seed,
            isolation_test: (purpose == Purpose::Proof)
                .then(|| Container { name: TEST_CONTAINER.to_owned(), ..Container::default() }),
        };
        plan(&self.source(kind), &request, &self.cluster)
    }

    fn refusal(&self, kind: Kind) -> String {
        self.plan(kind).err().unwrap_or_default()
    }
}

#[test]
fn each_kind_of_copy_is_as_in_its_golden_file() {
    let files = [
        expect_file!["testdata/drill.golden"],
        expect_file!["testdata/backup-proof.golden"],
        expect_file!["testdata/snapshot-proof.golden"],
        expect_file!["testdata/restore.golden"],
    ];
    for (kind, file) in ALL.into_iter().zip(files) {
        let Plan { network_policy, objects, notes, warnings } = Case::with_pod("").plan(kind).unwrap();
        let said: String = notes.iter().chain(&warnings).map(|sentence| format!("# {sentence}\n")).collect();
        let documents =
            [network_policy].into_iter().chain(objects).map(|object| format!("---\n{}", yaml::text(object.as_json()).unwrap()));
        file.assert_eq(&(said + &documents.collect::<String>()));
    }
}

#[test]
fn only_a_restore_gets_the_priority_of_a_built_in_policy() {
    for (keys, has_class) in [
        ("from: postgres-basic@4", true),
        ("from: postgres-basic@5\nwithout: [reserve]", true),
        ("from: postgres-basic@5\nwithout: [protect.priorityClassName]", false),
        ("from: postgres-basic@3", true),
        ("from: postgres-basic", true),
        ("from: postgres-basic@3\ntasks: {nightly: {script: backup.sh}}", false),
    ] {
        let has_policy = |object: &Value| object["data"]["policy.yaml"].is_string();
        let head = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nselector: {matchLabels: {app: db}}";
        let mut case = Case::with_pod("");
        case.objects.iter_mut().find(|object| has_policy(object)).unwrap()["data"]["policy.yaml"] =
            json!(format!("{head}\n{keys}"));
        for kind in ALL {
            let copied = case.plan(kind).unwrap().objects.into_iter().map(Object::into_json).find(has_policy).unwrap();
            let policy = guardian_policy::parse("db", &texts(&copied, "/data")).unwrap();
            assert_eq!(policy.protect.priority_class_name.is_some(), has_class && kind == Kind::Restore, "{kind:?} {keys}");
        }
    }
}

#[test]
fn no_copy_shares_storage_and_the_refusal_names_the_way_to_go_on() {
    for volume in [
        "hostPath: {path: /wal}",
        "nfs: {server: nas, path: /wal}",
        "csi: {driver: s3}",
        "persistentVolumeClaim: {claimName: wal}",
    ] {
        let mut case = Case::with_pod(&format!("volumes: [{{name: archive, {volume}}}]"));
        for kind in ALL {
            assert!(case.refusal(kind).contains("--without-volume archive"), "{kind:?} {volume}: {}", case.refusal(kind));
        }
        case.without_volumes = vec!["archive".to_owned()];
        for kind in ALL {
            let objects = case.plan(kind).unwrap().objects;
            assert_eq!(
                objects.last().unwrap().as_json()["spec"]["template"]["spec"]["volumes"],
                json!([{"name": "archive", "emptyDir": {}}])
            );
        }
        case.without_volumes.push("archiv".to_owned());
        assert!(case.refusal(Kind::Restore).contains("names archiv,"));
    }
}

#[test]
fn a_copy_in_another_namespace_gets_its_own_empty_version_of_a_shared_claim() {
    let mut case = Case::with_pod("volumes: [{name: archive, persistentVolumeClaim: {claimName: wal}}]");
    case.objects
        .insert(0, parsed("{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: wal}, spec: {volumeName: pv-7}}"));
    let copy = json!(case.plan(Kind::BackupProof).unwrap().objects).to_string();
    assert!(copy.contains("PersistentVolumeClaim") && !copy.contains("pv-7"), "{copy}");
}

#[test]
fn no_claim_template_leads_to_an_existing_volume() {
    for (key, value) in [
        ("volumeName", json!("pv-7")),
        ("selector", json!({"matchLabels": {"disk": "pv-7"}})),
        ("dataSource", json!({"name": "pv-7"})),
    ] {
        let mut case = Case::with_pod("");
        case.objects.last_mut().unwrap()["spec"]["volumeClaimTemplates"][0]["spec"][key] = value;
        assert!(case.refusal(Kind::Drill).contains(&format!("`{key}` of a claim")));
        for kind in [Kind::BackupProof, Kind::SnapshotProof, Kind::Restore] {
            assert!(!json!(case.plan(kind).unwrap().objects).to_string().contains("pv-7"), "{kind:?} {key}");
        }
    }
}

#[test]
fn no_copy_has_the_hosts_network() {
    for (pod, word) in [("hostNetwork: true", "hostNetwork"), ("initContainers: [{name: a, ports: [{hostPort: 1}]}]", "hostPort")]
    {
        let case = Case::with_pod(pod);
        assert!(
            [Kind::Drill, Kind::BackupProof, Kind::SnapshotProof].iter().all(|kind| case.refusal(*kind).contains(word)),
            "{pod}"
        );
        let restore = case.plan(Kind::Restore).unwrap();
        assert!(!json!(restore.objects).to_string().contains(word) && restore.notes[0].contains(word), "{restore:?}");
    }
}

#[test]
fn only_a_restore_keeps_access_to_the_node_and_names_of_other_namespaces() {
    for (pod, why) in [
        ("hostPID: true", "`hostPID` reaches into the node"),
        ("initContainers: [{name: a, securityContext: {privileged: true}}]", "container a is privileged"),
        ("initContainers: [{name: a, args: [db.prod.svc]}]", "names the namespace prod"),
    ] {
        assert_eq!(ALL.map(|kind| Case::with_pod(pod).refusal(kind).contains(why)), [true, true, true, false], "{pod}");
    }
}

#[test]
fn a_copy_beside_its_original_takes_no_label_that_is_in_use() {
    let labels = format!("{{{INSTANCE}: copy}}");
    for neighbour in [
        format!("{{kind: Pod, metadata: {{name: web, labels: {labels}}}}}"),
        format!("{{kind: Deployment, metadata: {{name: web}}, spec: {{template: {{metadata: {{labels: {labels}}}}}}}}}"),
        format!("{{kind: Service, metadata: {{name: web}}, spec: {{selector: {labels}}}}}"),
    ] {
        let mut case = Case::with_pod("");
        case.cluster.neighbours.push(parsed(&neighbour));
        assert!([Kind::SnapshotProof, Kind::Restore].iter().all(|kind| case.refusal(*kind).contains(" web ")), "{neighbour}");
        // What the previous proof has left is being deleted.
        let owners = json!([{"kind": "ConfigMap", "name": "isolation"}]);
        case.cluster.neighbours[0].merge(&json!({"metadata": {"ownerReferences": owners}}));
        assert_eq!(case.refusal(Kind::SnapshotProof), "");
    }
    let own_release = Case { name: "store", ..Case::with_pod("") };
    assert!(own_release.refusal(Kind::Restore).contains("StatefulSet db already uses the label"));
}

#[test]
fn a_drill_with_a_role_binding_reaches_only_the_port_of_the_api_server() {
    let case = Case::with_object("{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: a}}");
    let rule = json!({"to": [{"ipBlock": {"cidr": "192.0.2.1/32"}}], "ports": [{"port": 6443, "protocol": "TCP"}]});
    assert_eq!(
        ALL.map(|kind| list(&case.plan(kind).unwrap().network_policy, "/spec/egress").contains(&rule)),
        [true, false, false, false]
    );
}

#[test]
fn a_restore_warns_of_what_its_snapshot_lacks_and_of_network_policies_that_allow_more() {
    let mut case = Case::with_pod("");
    case.snapshot.volumes.remove(0);
    case.snapshot.volumes[0].is_taken = false;
    case.cluster.neighbours = [
        "{kind: NetworkPolicy, metadata: {name: open}, spec: {podSelector: {}, egress: [{}]}}",
        "{kind: NetworkPolicy, metadata: {name: web}, spec: {podSelector: {matchLabels: {app: web}}, egress: [{}]}}",
        "{kind: NetworkPolicy, metadata: {name: closed}, spec: {podSelector: {}, policyTypes: [Egress]}}",
    ]
    .map(parsed)
    .into();
    let warnings = case.plan(Kind::Restore).unwrap().warnings;
    let expected = [
        "has no data of db-0, so the copy has fewer pods (1)",
        "has not taken data-db-1-now",
        "is not tested",
        "NetworkPolicy open",
    ];
    assert!(
        warnings.len() == expected.len() && warnings.iter().zip(expected).all(|(said, words)| said.contains(words)),
        "{warnings:?}"
    );
}

#[test]
fn an_object_of_the_manifests_that_could_reach_outside_is_refused() {
    let object = |kind: &str, rest: &str| format!("{{apiVersion: v1, kind: {kind}, metadata: {{name: x}}, {rest}}}");
    let binding = |subject| format!("{{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, subjects: [{subject}]}}");
    for (other, why) in [
        (object("ClusterRoleBinding", ""), "it is cluster-wide"),
        (object("PersistentVolume", ""), "it is cluster-wide"),
        (object("Endpoints", ""), "cannot tell what this kind reaches"),
        ("{apiVersion: serving.knative.dev/v1, kind: Service}".to_owned(), "cannot tell what this kind reaches"),
        (object("Service", "spec: {type: LoadBalancer}"), "it is a load balancer"),
        (object("Service", "spec: {type: NodePort}"), "a port on every node"),
        (object("Service", "spec: {type: ExternalName}"), "a host outside"),
        (object("Service", "spec: {externalIPs: [192.0.2.1]}"), "`externalIPs`"),
        (object("PersistentVolumeClaim", "spec: {dataSource: {name: data}}"), "`dataSource` of a claim"),
        (object("PersistentVolumeClaim", "spec: {storageClassName: ''}"), "would bind an existing volume"),
        (object("PersistentVolumeClaim", "spec: {storageClassName: local}"), "would bind an existing volume"),
        (object("Pod", "spec: {hostIPC: true}"), "`hostIPC`"),
        (object("Pod", "spec: {serviceAccountName: app}"), "need the ServiceAccount app"),
        (object("Pod", "spec: {volumes: [{name: a, secret: {secretName: tls}}]}"), "need the Secret tls"),
        (
            object("Pod", "spec: {volumes: [{name: a, ephemeral: {volumeClaimTemplate: {spec: {volumeName: a}}}}]}"),
            "`volumeName` of a claim",
        ),
        ("{apiVersion: v1, kind: Secret, metadata: {name: x, namespace: prod}}".to_owned(), "names the namespace prod"),
        (binding("{kind: ServiceAccount, name: a, namespace: prod}"), "names the namespace prod"),
        (binding("{kind: Group, name: everyone}"), "gives rights to the Group everyone"),
    ] {
        let message = Case::with_object(&other).refusal(Kind::Drill);
        assert!(message.contains("\n  chart.yaml:1: ") && message.contains(why), "{other}: {message}");
    }
}

#[test]
fn the_defaults_that_charts_print_are_accepted() {
    let mut case = Case::with_pod(
        "hostNetwork: false, volumes: [{name: a, secret: {secretName: a, optional: true}}, {name: b, persistentVolumeClaim: {claimName: x}}]",
    );
    let claim =
        "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: x}, spec: {selector: {matchLabels: {}}, volumeName: ''}}";
    case.objects.push(parsed(claim));
    assert_eq!(case.refusal(Kind::Drill), "");
}

#[test]
fn a_refusal_does_not_quote_a_secret() {
    let secret = "{apiVersion: v1, kind: Secret, metadata: {name: x}, stringData: {url: 'pg://app:hunter2@db.prod.svc/app'}}";
    let message = Case::with_object(secret).refusal(Kind::Drill);
    assert!(message.contains("stringData.url names the namespace prod") && !message.contains("hunter2"), "{message}");
}

#[test]
fn each_example_can_be_copied_for_each_purpose() {
    for engine in Engine::all() {
        let documents = format!("{}\n---\n{}", engine.set, engine.example());
        let mut objects: Vec<Value> = documents.split("\n---\n").map(parsed).filter(Value::is_object).collect();
        let set = objects.iter_mut().find(|object| object["kind"] == "StatefulSet").unwrap();
        let name = text(set, "/metadata/name").to_owned();
        set["metadata"]["name"] = json!("db");
        let case = Case { objects, snapshot: Snapshot::default(), ..Case::with_pod("") };
        assert_eq!(ALL.map(|kind| case.refusal(kind)), [""; 4], "{} {name}", engine.name);
    }
}

#[test]
fn the_claims_of_each_copy_have_short_names_of_their_own_also_in_its_mounts_and_its_policy() {
    let mut case = Case::with_pod("initContainers: [{name: a, volumeMounts: [{name: data, mountPath: /data}]}]");
    let keys = "volumes: {data: {size: 9Gi}}\nrules: [{name: a, when: {usage: disk, volume: data, above: 80%}, do: [resize], resize: {disk: {max: 20Gi}}}]";
    case.objects[2]["data"]["policy.yaml"] = json!(format!("{}{keys}", text(&case.objects[2], "/data/policy.yaml")));
    case.name = "a-name-with-all-of-the-52-characters-that-it-may-use";
    for kind in [Kind::Drill, Kind::BackupProof, Kind::SnapshotProof] {
        let mut names = BTreeSet::from(["data-db-0".to_owned(), "data-db-1".to_owned()]);
        for seed in ["one", "two"] {
            case.seed = seed;
            let objects = case.plan(kind).unwrap().objects;
            names.extend(possible_claims(&objects, &[]).iter().map(|claim| claim.name().to_owned()));
            let set = objects.last().unwrap();
            let volume = text(set, "/spec/volumeClaimTemplates/0/metadata/name");
            assert_eq!(list(set, "/spec/template/spec/initContainers").last().unwrap()["volumeMounts"][0]["name"], volume);
            let map = objects.iter().find(|object| source::is_policy(object)).unwrap();
            let policy = guardian_policy::parse("policy", &texts(map, "/data")).unwrap();
            assert!(policy.volumes.contains_key(volume) && policy.rules[0].volume() == Some(volume), "{map:?}");
        }
        assert!(names.len() == 6 && names.iter().all(|name| name.len() <= 63), "{kind:?} {names:?}");
    }
}

#[test]
fn no_copy_is_planned_with_a_class_that_would_give_it_the_folder_of_its_original() {
    for (pattern, expected) in
        [("all", [true; 4]), ("${pvc.metadata.name}", [false; 4]), ("${pvc.metadata.namespace}", [false, false, true, true])]
    {
        let mut case = Case::with_pod("");
        let metadata = json!({"name": "share", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}});
        case.cluster
            .storage_classes
            .push(StorageClass::from_json(json!({"metadata": metadata, "parameters": {"subDir": pattern}})));
        // A schedule is checked before any snapshot exists.
        for snapshot in [case.snapshot.clone(), Snapshot::default()] {
            case.snapshot = snapshot;
            assert_eq!(ALL.map(|kind| case.refusal(kind).contains("--storage-class")), expected, "{pattern}");
        }
    }
}

#[test]
fn a_pod_that_changes_nothing_looks_into_every_kind_of_claim() {
    let volumes = "[{name: a, persistentVolumeClaim: {claimName: wal}}, {name: b, ephemeral: {volumeClaimTemplate: {spec: {}}}}]";
    let mut case = Case::with_pod(&format!("securityContext: {{fsGroup: 7}}, volumes: {volumes}"));
    for claim in ["wal", "unmounted"] {
        case.objects.push(json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": claim}, "spec": {}}));
    }
    let look = first_look::FirstLook::of(&case.plan(Kind::Drill).unwrap().objects);
    assert_eq!((look.claims.len(), Vec::from_iter(look.pods.iter().map(|pod| pod.claims.len()))), (5, vec![4, 2]));
    let spec = &look.pods[0].manifest("pod").into_json()["spec"];
    assert_eq!((spec["securityContext"].get("fsGroup"), &spec["securityContext"]["supplementalGroups"]), (None, &json!([7])));
    assert!(list(spec, "/initContainers/0/volumeMounts").iter().all(|mount| mount["readOnly"] == true));
    assert!(first_look::FirstLook::of(&Case::with_pod("").plan(Kind::SnapshotProof).unwrap().objects).claims.is_empty());
}
