//! The objects that a drill creates: the user's manifests in another namespace, without what could disturb the rest of the cluster.

use std::collections::BTreeSet;
use std::time::Duration;

use guardian_backup::copy::{self, ClusterInfo, Destination, Plan, Purpose, Request};
use guardian_objects::names::{self, POD_NAME};
use guardian_objects::{Object, Pod, PodSpec, Service, StatefulSet, of_kind};
use guardian_policy::{Drill, Loss, Policy};
use serde_json::json;

use super::commands::{self, Variables};
use super::original::{Original, Partner};
use super::writers::service_for_writers;
use crate::plumbing::copy::planned;
use crate::plumbing::failure::Failure;
use crate::plumbing::manifests::is_set;

/// How the copy differs from the manifests.
pub(super) struct Changes<'a> {
    pub(super) namespace: &'a str,
    pub(super) cluster: &'a ClusterInfo,
    pub(super) without_volumes: &'a [String],
    pub(super) storage_class: Option<&'a str>,
    /// It makes the names of the PVCs unique.
    pub(super) seed: String,
    pub(super) service: Option<&'a str>,
    pub(super) client_node: Option<&'a str>,
    /// It replaces the timeouts of `drill.write` and `drill.session`.
    pub(super) write_timeout: Option<Duration>,
    /// Whether an incident sends signals to the server.
    pub(super) sends_signals: bool,
    pub(super) without_guardian: bool,
}

impl Changes<'_> {
    fn request(&self) -> Request<'_> {
        Request {
            purpose: Purpose::Drill,
            destination: Destination::Namespace(self.namespace),
            network_policy: commands::NAME,
            installation: "",
            without_volumes: self.without_volumes,
            storage_class: self.storage_class,
            class_remedy: copy::OTHER_CLASS,
            seed: &self.seed,
            isolation_test: None,
        }
    }

    /// The isolated copy, without what the drill adds to it.
    pub(super) fn plan(&self, original: &Original) -> Result<Plan, Failure> {
        planned(&original.source, &self.request(), self.cluster)
    }
}

/// The copy of a StatefulSet, with everything that it needs.
pub(super) struct Copy {
    /// The objects, in the order in which they are created. The first one is the NetworkPolicy.
    pub(super) objects: Vec<Object>,
    /// The pod that writes, if the policy has commands for that.
    pub(super) client: Option<Pod>,
    /// Sentences about what differs from the manifests.
    pub(super) notes: Vec<String>,
    /// Whether the guardian is needed at the start. Even without it, the policy has to create a database that nothing else creates.
    pub(super) starts_guarded: bool,
    pub(super) variables: Variables,
    pub(super) container: String,
    pub(super) policy: Policy,
    pub(super) commands: Option<Drill>,
    /// The other StatefulSets of its group, whose objects are among its own. They have commands only if they run the same servers.
    pub(super) partners: Vec<Self>,
}

impl Copy {
    pub(super) fn of(mut original: Original, changes: &Changes<'_>) -> Result<Self, Failure> {
        for probe in original.commands.iter_mut().flat_map(|commands| [&mut commands.write, &mut commands.session]).flatten() {
            probe.timeout = changes.write_timeout.unwrap_or(probe.timeout);
        }
        let Plan { network_policy, objects: planned, notes, warnings } = changes.plan(&original)?;
        let starts_guarded =
            !changes.without_guardian || original.policy.prepares_data() || original.policy.hooks.bootstrap.is_some();
        let variables = Variables {
            namespace: changes.namespace.to_owned(),
            set: original.source.stateful_set().name().to_owned(),
            governing: original.source.stateful_set().service_name().to_owned(),
            host: service_for_writers(&original, changes.service)?,
            own: original.commands.iter().flat_map(|commands| commands.env.clone()).collect(),
            of_role: original.policy.role.iter().flat_map(|role| role.env.clone()).collect(),
            has_shell: original.policy.inject.shell.is_some(),
        };
        let mut files = commands::files(&original.policy, original.commands.as_ref());
        changes.request().move_hosts(&original.source, changes.cluster, &mut files);
        let mut editor =
            Editor { original: &original, changes, starts_guarded, notes: notes.into_iter().chain(warnings).collect() };
        let mut objects = vec![network_policy, files];
        for object in planned.into_iter().filter(|object| starts_guarded || object.label(names::POLICY).is_none()) {
            objects.push(editor.edited(object)?);
        }
        let set = of_kind::<StatefulSet>(&objects).find(|set| is_set(set) && set.name() == variables.set);
        let client = set
            .zip(original.commands.as_ref())
            .map(|(set, commands)| commands::client(set, &original.container, commands, &variables, changes.client_node));
        let notes = editor.notes.into_iter().collect();
        let partners =
            original.partners.iter().map(|partner| Self::of_partner(partner, &original, &variables, starts_guarded)).collect();
        let Original { container, policy, commands, .. } = original;
        Ok(Self { objects, client, notes, starts_guarded, variables, container, policy, commands, partners })
    }

    fn of_partner(partner: &Partner, original: &Original, variables: &Variables, starts_guarded: bool) -> Self {
        let set = partner.set.name().to_owned();
        let governing = partner.set.service_name().to_owned();
        Self {
            objects: Vec::new(),
            client: None,
            notes: Vec::new(),
            starts_guarded,
            variables: Variables { set, governing, ..variables.clone() },
            container: partner.container.clone(),
            policy: partner.policy.clone(),
            commands: if has_same_servers(partner, original) { original.commands.clone() } else { None },
            partners: Vec::new(),
        }
    }

    /// This StatefulSet and the others of its group.
    pub(super) fn with_partners(&self) -> impl Iterator<Item = &Self> {
        [self].into_iter().chain(&self.partners)
    }

    /// The name of the StatefulSet.
    pub(super) fn set(&self) -> &str {
        &self.variables.set
    }

    /// Whether the policy says that an unplanned incident may lose the latest writes.
    pub(super) fn may_lose(&self) -> bool {
        let own = self.commands.as_ref().and_then(|commands| commands.loss);
        own.or_else(|| Some(self.policy.take_over()?.loss)).unwrap_or_default() != Loss::None
    }
}

fn has_same_servers(partner: &Partner, original: &Original) -> bool {
    partner
        .policy
        .drill_commands()
        .zip(original.commands.as_ref())
        .is_some_and(|(theirs, ours)| theirs.list.program == ours.list.program)
}

struct Editor<'a> {
    original: &'a Original,
    changes: &'a Changes<'a>,
    starts_guarded: bool,
    notes: BTreeSet<String>,
}

impl Editor<'_> {
    fn edited(&mut self, mut object: Object) -> Result<Object, Failure> {
        if let Some(set) = object.as_kind_mut::<StatefulSet>().filter(|set| is_set(set)) {
            self.edit_set(set);
        }
        if let Some(service) = object.as_kind_mut() {
            self.edit_service(service);
        }
        // A Service that was moved to the role label would lead nowhere once the guardian has been removed.
        let policy = &self.original.policy;
        if self.changes.without_guardian && object.name() == policy.name && policy.moves_pinned_services() {
            copy::edit_policy(&mut object, |policy| json_patch::merge(policy, &json!({"role": {"pinned": "report"}})))?;
        }
        Ok(object)
    }

    fn edit_set(&mut self, set: &mut StatefulSet) {
        if let Some(server) = self.server_in(set.name())
            && let Some(pod) = set.pod_spec_mut().get()
        {
            self.prepare_for_incidents(pod, server);
        }
        // With `OnDelete`, a guarded update waits for a person's approval, and an unguarded one never happens.
        if set.strategy_type() == "OnDelete" {
            self.notes.insert(format!("StatefulSet {} gets RollingUpdate, so that its update needs no approval", set.name()));
            set.strategy_type_mut().set("RollingUpdate");
        }
    }

    /// The name of the server's container, if this StatefulSet runs the database of the drill.
    fn server_in(&self, set: &str) -> Option<&str> {
        let original = self.original;
        match original.partners.iter().find(|partner| partner.set.name() == set && has_same_servers(partner, original)) {
            Some(partner) => Some(&partner.container),
            None if set == original.source.set => Some(&original.container),
            None => None,
        }
    }

    fn prepare_for_incidents(&self, pod: &mut PodSpec, server: &str) {
        if self.changes.sends_signals {
            // The server is then not process 1, so an ordinary exec can kill and stop it.
            pod.shares_processes_mut().set(true);
        }
        pod.add_volume(commands::volume());
        let mut mounts = vec![commands::mount()];
        if !self.starts_guarded {
            let (volume, mount) = commands::scratch();
            pod.add_volume(volume);
            mounts.push(mount);
        }
        if let Some(image) = &self.original.policy.inject.shell
            && let Some(database) = pod.find_container(server)
        {
            let (init, volume, mount) = commands::shell(image, pod, database);
            pod.add_init_container(init);
            pod.add_volume(volume);
            mounts.push(mount);
        }
        for container in pod.containers_mut().items().filter(|container| container.name() == server) {
            mounts.iter().for_each(|mount| container.add_mount(mount.clone()));
        }
    }

    fn edit_service(&mut self, service: &mut Service) {
        if self.changes.without_guardian && service.selector().contains_key(names::ROLE) {
            let set = self.original.source.stateful_set();
            let first = names::pod(set.name(), set.first_ordinal());
            let name = service.name();
            self.notes.insert(format!("Service {name} selects {first}, because only the guardian labels pods with roles"));
            service.selector_mut().retain(|key| key != names::ROLE);
            service.selector_mut().insert(POD_NAME, &first);
        }
    }
}

#[cfg(test)]
mod tests {
    use guardian_policy::Engine;
    use guardian_test_json::{list, text, texts};
    use serde_json::Value;

    use super::super::original::{example, parsed};
    use super::*;

    fn copied(original: Original, without_guardian: bool) -> Copy {
        copied_with(original, without_guardian, None)
    }

    fn copied_with(original: Original, without_guardian: bool, write_timeout: Option<Duration>) -> Copy {
        let cluster = &ClusterInfo::default();
        let changes = Changes {
            namespace: "drill",
            cluster,
            without_volumes: &[],
            storage_class: None,
            seed: String::new(),
            service: None,
            client_node: None,
            write_timeout,
            sends_signals: true,
            without_guardian,
        };
        Copy::of(original, &changes).unwrap()
    }

    fn find<'c>(copy: &'c Copy, kind: &str, name: &str) -> Option<&'c Value> {
        copy.objects.iter().map(Object::as_json).find(|object| object["kind"] == kind && object["metadata"]["name"] == name)
    }

    fn built_in(name: &str) -> Original {
        let engine = Engine::find(name).unwrap();
        parsed(&format!("{}\n---\n{}", engine.set, engine.example())).unwrap()
    }

    #[test]
    fn the_copy_is_isolated_before_its_pods_exist_and_names_only_its_own_namespace() {
        let others = "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: open}}
---
{apiVersion: batch/v1, kind: CronJob, metadata: {name: upload}}
---
{apiVersion: v1, kind: Pod, metadata: {name: test, annotations: {helm.sh/hook: test}}}
---
{apiVersion: v1, kind: Service, metadata: {name: dns, uid: a, annotations: {external-dns.alpha.kubernetes.io/hostname: db.example}}}";
        let copy = copied(example("initContainers: [{name: a, args: [db-0.db.shop.svc]}]", others), false);
        let kinds: Vec<&str> = copy.objects.iter().map(|object| text(object, "/kind")).collect();
        assert_eq!(kinds, ["NetworkPolicy", "ConfigMap", "ConfigMap", "Service", "Service", "StatefulSet"]);
        assert_eq!(copy.objects[0].as_json()["spec"]["podSelector"], json!({}));
        let all = json!([copy.objects, copy.client]).to_string();
        assert!(
            all.contains("db-0.db.drill.svc") && !["shop", "db.example", "\"uid\""].iter().any(|word| all.contains(word)),
            "{all}"
        );
    }

    #[test]
    fn both_clients_get_the_timeout_of_the_flag_or_else_that_of_the_policy() {
        for (flag, seconds) in [(None, "5"), (Some(Duration::from_secs(2)), "2")] {
            let client = copied_with(built_in("postgres"), false, flag).client.unwrap();
            for name in ["WRITE_TIMEOUT", "SESSION_TIMEOUT"] {
                assert!(list(&client, "/spec/containers/0/env").contains(&json!({"name": name, "value": seconds})));
            }
        }
    }

    #[test]
    fn the_copy_has_no_schedule_and_no_priority_and_its_update_does_not_wait() {
        let copy = copied(example("priorityClassName: critical", ""), false);
        assert!(!json!(copy.objects).to_string().contains("critical"));
        let policy = guardian_policy::parse("policy", &texts(find(&copy, "ConfigMap", "policy").unwrap(), "/data")).unwrap();
        assert_eq!(
            policy.tasks.iter().map(|(name, task)| (name.as_str(), task.schedule.is_some())).collect::<Vec<_>>(),
            [("upload", false)]
        );
        assert_eq!(policy.update, Some(guardian_policy::Update::default()));
    }

    #[test]
    fn the_clients_write_through_the_service_for_writers() {
        for (engine, host) in [("postgres", "postgres-primary"), ("galera", "galera-client"), ("kafka", "kafka")] {
            assert_eq!(copied(built_in(engine), false).variables.host, host);
        }
        let service = |name, more| {
            format!("{{apiVersion: v1, kind: Service, metadata: {{name: {name}}}, spec: {{selector: {{app: db{more}}}}}}}\n---\n")
        };
        let chart =
            service("db-read", "") + &service("db-all", "") + &service("db-write", ", statefulset.kubernetes.io/pod-name: db-0");
        assert_eq!(copied(example("", &chart), false).variables.host, "db-write");
        let patroni = service("leader", ", spilo-role: master") + &service("followers", ", spilo-role: replica");
        let manifests = Engine::find("postgres-basic").unwrap().example().to_owned()
            + "\n---\n"
            + &patroni.replace("app: db", "app: postgres");
        let original = parsed(&format!("{}\n---\n{manifests}", Engine::find("postgres-basic").unwrap().set)).unwrap();
        assert_eq!(copied(original, false).variables.host, "leader");
    }

    #[test]
    fn without_the_guardian_it_only_creates_a_database_that_nothing_else_creates() {
        let plain = copied(example("", ""), true);
        assert!(!plain.starts_guarded && find(&plain, "ConfigMap", "policy").is_none());
        let postgres = copied(built_in("postgres"), true);
        let selector = &find(&postgres, "Service", "postgres-primary").unwrap()["spec"]["selector"];
        assert!(postgres.starts_guarded);
        assert_eq!(*selector, json!({"app": "postgres", (POD_NAME): "postgres-0"}));
    }

    #[test]
    fn without_the_guardian_no_policy_makes_a_service_depend_on_role_labels() {
        let moves = |engine, without_guardian| {
            let copy = copied(built_in(engine), without_guardian);
            let stored = find(&copy, "ConfigMap", &copy.policy.name);
            let role = stored.and_then(|map| guardian_policy::parse("policy", &texts(map, "/data")).unwrap().role);
            role.is_some_and(|role| role.moves_pinned)
        };
        assert!(moves("redis-failover", false));
        for engine in Engine::all() {
            assert!(!moves(engine.name, true), "{}", engine.name);
        }
    }

    #[test]
    fn the_commands_have_one_scratch_directory_in_each_pod_that_the_webhook_does_not_change() {
        let count = |pod: &Value| pod.to_string().matches(r#""mountPath":"/guardian""#).count();
        for (engine, without_guardian) in Engine::all().iter().flat_map(|engine| [(engine.name, false), (engine.name, true)]) {
            let copy = copied(built_in(engine), without_guardian);
            assert_eq!(count(find(&copy, "StatefulSet", copy.set()).unwrap()), usize::from(!copy.starts_guarded), "{engine}");
            assert_eq!(count(copy.client.unwrap().as_json()), 1, "{engine}");
        }
    }

    #[test]
    fn a_group_is_drilled_through_its_primary_and_its_replicas_are_prepared_too() {
        let policy = |set: &str| {
            let text = format!(
                "{{apiVersion: stateful-guardian.io/v1alpha1, kind: GuardianPolicy, from: postgres-basic, statefulSets: [{set}], group: {{name: db}}}}"
            );
            let metadata = json!({"name": set, "labels": {names::POLICY: "true"}});
            json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"policy.yaml": text}})
        };
        let release = include_str!("../../../engines/postgres-basic/tests/charts/primary-and-read-set.yaml");
        let copy =
            copied(parsed(&format!("{release}\n---\n{}\n---\n{}", policy("db-read"), policy("db-primary"))).unwrap(), false);
        assert_eq!(copy.with_partners().map(Copy::set).collect::<Vec<_>>(), ["db-primary", "db-read"]);
        assert_eq!(copy.variables.host, "db-primary");
        assert_eq!(find(&copy, "StatefulSet", "db-read").unwrap()["spec"]["template"]["spec"]["shareProcessNamespace"], true);
    }

    #[test]
    fn each_built_in_policy_has_commands_for_a_drill() {
        assert!(Engine::all().iter().all(|engine| built_in(engine.name).commands.is_some()));
    }

    #[test]
    fn only_a_policy_that_says_so_may_lose_writes() {
        let lossy: Vec<&str> =
            Engine::all().iter().map(|engine| engine.name).filter(|name| copied(built_in(name), false).may_lose()).collect();
        let is_lossy = |name| lossy.contains(&name);
        assert!(["redis", "redis-failover"].into_iter().all(is_lossy), "{lossy:?}");
        assert!(
            !["etcd", "galera", "kafka", "mongodb", "mysql", "postgres", "rabbitmq", "zookeeper"].into_iter().any(is_lossy),
            "{lossy:?}"
        );
    }
}
