//! Who forms the cluster of a database and chooses its primary.

use std::fmt::{self, Display, Formatter};

use guardian_objects::{Container, Object, StatefulSet};
use guardian_policy::{Description, Logic};

use super::container::{has_port, has_word};
use super::containers;
use super::database::{self, is_sentinel};
use super::group::{group, names_set};
use super::settings::Settings;

/// Who forms the cluster and chooses the primary. A text in a variant is the evidence, for messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Arrangement {
    /// There is one pod, and no cluster.
    Single,
    /// There are several pods, and nothing makes them a cluster. That is the job of a full policy.
    Nobody,
    /// The start script makes pod 0 the primary, and the others its replicas.
    FirstPod,
    /// The template fixes the role: one StatefulSet has the primary, and another one the replicas.
    TwoSets,
    /// Sentinel chooses the primary.
    Sentinel {
        /// Whether it runs in the pods of the servers.
        is_in_pod: bool,
    },
    /// Redis runs in cluster mode.
    RedisCluster,
    /// A program beside PostgreSQL, such as Patroni, chooses the primary.
    Manager(&'static str),
    /// The chart or its image forms the cluster, and the database elects.
    Chart(&'static str),
    /// The database forms its cluster from its configuration, and no script adds or removes members.
    Itself,
    /// The pods have no data: they are MongoDB's arbiters or routers.
    WithoutData(&'static str),
}

/// As a clause about the StatefulSet.
impl Display for Arrangement {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Single => f.write_str("it has a single pod"),
            Self::Nobody => f.write_str("nothing in its manifests makes the pods a cluster"),
            Self::FirstPod => f.write_str("its start script makes pod 0 the primary"),
            Self::TwoSets => f.write_str("the primary and the replicas are in different StatefulSets"),
            Self::Sentinel { .. } => f.write_str("Sentinel chooses the primary"),
            Self::RedisCluster => f.write_str("it runs in cluster mode (Redis Cluster)"),
            Self::Manager(manager) => write!(f, "{manager} chooses the primary"),
            Self::Chart(evidence) => write!(f, "it forms its cluster itself ({evidence})"),
            Self::Itself => f.write_str("it forms its cluster from its configuration"),
            Self::WithoutData(what) => write!(f, "its pods are {what}, which have no data"),
        }
    }
}

/// All that is known about a StatefulSet.
pub(super) struct Evidence<'a> {
    pub(super) database: &'static Description,
    pub(super) set: &'a StatefulSet,
    pub(super) container: &'a Container,
    pub(super) settings: &'a Settings,
    pub(super) others: &'a [&'a Object],
}

pub(super) fn of(evidence: &Evidence<'_>) -> Arrangement {
    let found = match evidence.database.logic {
        Some(Logic::Redis) => redis(evidence),
        Some(Logic::Postgres) => postgres(evidence),
        Some(Logic::MySql) => mysql(evidence),
        Some(Logic::Galera) => galera(evidence),
        Some(Logic::MongoDb) => mongodb(evidence),
        Some(Logic::Kafka) => kafka(evidence),
        Some(Logic::Etcd) => etcd(evidence),
        None if evidence.database.forms_itself => Some(Arrangement::Itself),
        None => evidence.formed_by_chart().or_else(|| evidence.replication(evidence.follows())),
    };
    match found {
        None | Some(Arrangement::FirstPod | Arrangement::Itself) if evidence.replicas() == 1 => Arrangement::Single,
        found => found.unwrap_or(Arrangement::Nobody),
    }
}

fn redis(evidence: &Evidence<'_>) -> Option<Arrangement> {
    let Evidence { set, container, settings, .. } = evidence;
    let lists_nodes = ["REDIS_NODES", "VALKEY_NODES"].iter().any(|variable| settings.variables().contains_key(*variable));
    if settings.says("cluster-enabled yes") || lists_nodes || has_port(container, 16379) {
        return Some(Arrangement::RedisCluster);
    }
    if containers(set).iter().any(is_sentinel) || has_port(container, 26379) {
        return Some(Arrangement::Sentinel { is_in_pod: true });
    }
    let is_named_by_sentinel = |set: &StatefulSet| {
        Evidence { set, ..*evidence }.workloads_that_name_it().any(|(workload, _)| containers(workload).iter().any(is_sentinel))
    };
    // Sentinel is told only the primary, and finds the replicas in other StatefulSets by itself.
    let is_watched = || {
        let sets = || evidence.others.iter().filter_map(|other| other.as_kind::<StatefulSet>());
        let has_sentinel = evidence.others.iter().any(|other| containers(other).iter().any(is_sentinel));
        if !has_sentinel {
            return false;
        }
        let group = group(set, evidence.others);
        is_named_by_sentinel(set) || sets().filter(|other| group.contains(&other.name())).any(is_named_by_sentinel)
    };
    if settings.says("get-master-addr-by-name") && fixed_role(settings).is_none() || is_watched() {
        return Some(Arrangement::Sentinel { is_in_pod: false });
    }
    evidence.replication(evidence.follows())
}

fn postgres(evidence: &Evidence<'_>) -> Option<Arrangement> {
    let settings = evidence.settings;
    let manager = evidence.database.managers.iter().find(|manager| settings.says(&manager.word));
    let follows = evidence.follows()
        // Without this option, pg_basebackup makes a backup, and no standby.
        || settings.lines().any(|line| line.contains("pg_basebackup") && line.split(' ').any(is_standby_option));
    manager.map(|manager| Arrangement::Manager(&manager.title)).or_else(|| evidence.replication(follows))
}

/// Whether this is `-R`, alone or among other options without a value, as in `-PRv`.
fn is_standby_option(word: &str) -> bool {
    word.strip_prefix('-').is_some_and(|options| options.contains('R') && options.chars().all(|c| "RPvwC".contains(c)))
}

fn mysql(evidence: &Evidence<'_>) -> Option<Arrangement> {
    if evidence.settings.says("group_replication_") {
        evidence.formed_by_chart()
    } else {
        evidence.replication(evidence.follows())
    }
}

/// Whether a MySQL or MariaDB server is a member of a Galera cluster.
pub(super) fn is_galera(container: &Container, settings: &Settings) -> bool {
    let is_configured = settings.says_any(&["gcomm://", "wsrep_on=ON", "wsrep-new-cluster", "wsrep-node-address"]);
    let is_off = settings.says("wsrep_on=OFF") && !settings.says("wsrep_on=ON");
    is_configured && !is_off || has_word(container.image_name(), &["galera", "xtradb"]) || has_port(container, 4567)
}

fn galera(evidence: &Evidence<'_>) -> Option<Arrangement> {
    // The full policy creates this file where the cluster is to start.
    if evidence.settings.contains("/run/mysqld/first") {
        return None;
    }
    evidence.formed_by_chart()
}

/// The phrases that make MongoDB a member of a replica set.
pub(super) const REPLICA_SET: [&str; 3] = ["--replSet ", "replSetName", "MONGODB_REPLICA_SET_NAME"];

fn mongodb(evidence: &Evidence<'_>) -> Option<Arrangement> {
    let settings = evidence.settings;
    let mode = |variable: &str| settings.variables().get(variable).map(String::as_str);
    if mode("MONGODB_REPLICA_SET_MODE") == Some("arbiter") {
        return Some(Arrangement::WithoutData("arbiters"));
    }
    if mode("MONGODB_SHARDING_MODE") == Some("mongos") || settings.says("--configdb ") {
        return Some(Arrangement::WithoutData("mongos routers"));
    }
    // Charts bring the script for a replica set also to a server that is none.
    if evidence.replicas() == 1 && !settings.says_any(&REPLICA_SET) {
        return None;
    }
    evidence.formed_by_chart()
}

fn kafka(evidence: &Evidence<'_>) -> Option<Arrangement> {
    let settings = evidence.settings;
    // The full policy expects what its example does: the first three pods are controllers, and further ones come and go.
    let leaves_room = settings.says("roles=broker") && settings.says_any(&["< 3))", "-lt 3 "]);
    let own = evidence.formed_by_chart();
    own.or((!leaves_room).then_some(Arrangement::Itself))
}

fn etcd(evidence: &Evidence<'_>) -> Option<Arrangement> {
    let settings = evidence.settings;
    let names_several = |members: &&str| members.split(" __").next().is_some_and(|members| members.matches("://").count() > 1);
    if settings.after("initial-cluster=").iter().any(names_several) {
        let is_variable = settings.variables().contains_key("ETCD_INITIAL_CLUSTER");
        let evidence = if is_variable { "ETCD_INITIAL_CLUSTER names all members" } else { "--initial-cluster names all members" };
        return Some(Arrangement::Chart(evidence));
    }
    evidence.formed_by_chart()
}

/// The role that a variable such as `REDIS_REPLICATION_MODE` gives to every pod.
pub(super) fn fixed_role(settings: &Settings) -> Option<&str> {
    let mut modes = settings.variables().iter().filter(|(name, value)| name.ends_with("_REPLICATION_MODE") && !value.is_empty());
    modes.next().map(|(_, role)| role.as_str())
}

pub(super) fn is_primary(role: &str) -> bool {
    ["master", "primary"].contains(&role)
}

/// What a script has that treats pod 0 in another way than the others.
const BY_ORDINAL: [&str; 8] = ["ordinal", "pod_index", "##*-", "*-0)", "*-0 ]", "-eq 0 ", "BASH_REMATCH", "-0$"];

impl Evidence<'_> {
    fn replicas(&self) -> u64 {
        self.set.declared_replicas().unwrap_or(1).into()
    }

    /// Whether the settings make a server a replica.
    fn follows(&self) -> bool {
        self.settings.says_any(&self.database.replica_with)
    }

    /// The chart forms the cluster if the pods, or a Job for them, have one of the database's phrases for that.
    fn formed_by_chart(&self) -> Option<Arrangement> {
        let phrases = &self.database.formed_by;
        let mut jobs = self.workloads_that_name_it().filter(|(workload, _)| workload.kind() == "Job");
        let found = self.settings.first_of(phrases).or_else(|| jobs.find_map(|(_, settings)| settings.first_of(phrases)));
        found.map(|phrase| Arrangement::Chart(phrase.trim_end_matches('=')))
    }

    /// The arrangement of a primary with replicas. `follows` is whether the settings make a server a replica.
    fn replication(&self, follows: bool) -> Option<Arrangement> {
        match fixed_role(self.settings) {
            Some(role) if is_primary(role) && self.replicas() == 1 => {
                self.has_replicas_elsewhere().then_some(Arrangement::TwoSets)
            }
            Some(_) => Some(Arrangement::TwoSets),
            None if follows => {
                let names_first = self.settings.says(&format!("{}-0", self.set.name()));
                // Replicas of another StatefulSet also use their ordinal, for example as their server ID.
                let may_tell_apart = !self.settings.is_complete() || self.settings.says_any(&BY_ORDINAL);
                let tells_apart = names_first || may_tell_apart && !self.names_another_set();
                Some(if tells_apart { Arrangement::FirstPod } else { Arrangement::TwoSets })
            }
            None => None,
        }
    }

    fn names_another_set(&self) -> bool {
        let group = group(self.set, self.others);
        let mut others = self.others.iter().filter(|other| other.name() != self.set.name() && group.contains(&other.name()));
        others.any(|other| other.kind() == "StatefulSet" && names_set(self.settings, self.set, other, self.others))
    }

    fn has_replicas_elsewhere(&self) -> bool {
        self.workloads_that_name_it().any(|(_, settings)| fixed_role(&settings).is_some_and(|role| !is_primary(role)))
    }

    /// The other workloads whose settings have the name of the StatefulSet, of one of its pods, or of its Service.
    fn workloads_that_name_it(&self) -> impl Iterator<Item = (&Object, Settings)> {
        let is_other = |object: &&Object| (object.kind(), object.name()) != (self.set.kind(), self.set.name());
        let workloads = self.others.iter().copied().filter(is_other).filter_map(|workload| {
            let containers = containers(workload);
            let server = database::server(containers).map(|(_, server)| server).or(containers.first())?;
            Some((workload, Settings::of(workload, server, self.others)))
        });
        workloads.filter(|(workload, settings)| self.is_named_by(workload, settings))
    }

    fn is_named_by(&self, workload: &Object, settings: &Settings) -> bool {
        let set = self.set.name();
        let service = self.set.service_name();
        let first_pod = format!("{set}-0");
        let is_service = |label: &str| !label.is_empty() && label == service;
        let is_pod = |host: &str| host.split('.').next() == Some(&first_pod) || host.split('.').nth(1).is_some_and(is_service);
        // A Job often builds the names of the pods in a loop, from those of the StatefulSet and its Service.
        let is_job = workload.kind() == "Job";
        let is_part = |word: &str| is_job && (word.trim_end_matches('-') == set || word.split('.').any(is_service));
        settings.words().any(|word| !word.is_empty() && (is_pod(word) || is_part(word)))
            || settings.variables().values().any(|value| value.split('.').next() == Some(set))
    }
}
