//! Data that is lost sooner than its owner may think.

use guardian_objects::EnvVar;
use guardian_objects::retention::{self, ShortLived};
use guardian_policy::{Hook, OnFailure, Policy};
use guardian_recognition::TURN_ON_APPEND_ONLY;
use guardian_recognition::rules::objects::{Breach, Guarded, Objects, Subject, as_shell, in_container};
use guardian_recognition::rules::ordering::pods;
use guardian_recognition::rules::rule::{
    BLIND_INIT, CLAIMS_DELETED, CRASH_LOSES_WRITES, DATA_ON_EMPTY_DIR, FIRST_POD_LEADS, JOIN_TOO_LATE, REINIT_WITHOUT_ROLE,
};

use super::stopping::runs;

pub(super) fn check(set: &Guarded<'_>) -> impl Iterator<Item = Breach> {
    data_on_empty_dir(set).into_iter().chain(claims_deleted(set)).chain(blind_init(set)).chain(crash_loses_writes(set))
}

fn crash_loses_writes(set: &Guarded<'_>) -> Option<Breach> {
    let policy = set.policy.filter(|policy| guardian_recognition::needs_append_only_file(policy))?;
    let message =
        format!("StatefulSet {} has no append-only file, which policy {} needs. {TURN_ON_APPEND_ONLY}", set.name, policy.name);
    set.recognised()?.lacks_durability(set.set, &set.around()).then(|| set.find(CRASH_LOSES_WRITES, &["spec"], message))
}

/// Commands that create a database, of PostgreSQL, MySQL and MariaDB.
const MAKES: [&str; 4] = ["initdb", "--initialize", "mysql_install_db", "mariadb-install-db"];
/// Commands that copy one.
const COPIES: [&str; 4] = ["pg_basebackup", "mariabackup", "mariadb-backup", "xtrabackup"];
/// The same as the first for Kafka and etcd, whose programs do other things, too: the program, and a word behind it.
const CREATES: [(&str, &str); 3] = [("kafka-storage", "format"), ("etcdctl", "restore"), ("etcdutl", "restore")];
/// With it, Kafka's controller does not vote before it has copied the metadata.
const WITHOUT_VOTE: &str = "--no-initial-controllers";
/// With these, it votes at once.
const WITH_VOTE: [&str; 2] = ["--standalone", "--initial-controllers"];

/// Reports an `init` that fills an empty directory, and does not ask whether there is a cluster.
fn blind_init(set: &Guarded<'_>) -> Option<Breach> {
    if set.replicas() <= 1 {
        return None;
    }
    let policy = set.policy?;
    let init = policy.hooks.init.as_ref()?;
    // Kafka's brokers have nothing to lose: only its controllers vote, and a broker copies from the others.
    let says_broker = |variable: &EnvVar| variable.name().ends_with("PROCESS_ROLES") && variable.value() == Some("broker");
    let is_broker = set.containers().any(|(_, container)| container.env().iter().any(says_broker));
    let has_vote = !is_broker && (!init.mentions(&[WITHOUT_VOTE]) || init.mentions(&WITH_VOTE));
    let creates = || has_vote && runs(&as_shell(&init.program), &CREATES).is_some();
    // The official images have a directory `docker-entrypoint-initdb.d`, for scripts.
    let makes = || MAKES.iter().any(|command| as_shell(&init.program).replace("initdb.d", "").contains(command));
    // `GUARDIAN_DATA` is `new` in both cases.
    let makes_blindly = (makes() || creates()) && !init.mentions(&["GUARDIAN_CLUSTER"]);
    let is_blind = makes_blindly || init.mentions(&COPIES) && !init.mentions(&["GUARDIAN_CLUSTER", "GUARDIAN_DATA"]);
    let message = format!(
        "init of policy {} fills an empty directory, and does not ask whether StatefulSet {} already has a cluster",
        policy.name, set.name
    );
    is_blind.then(|| set.find(BLIND_INIT, &[], message))
}

/// Reports a `join` that makes etcd add its member: without that, the server does not start, and `join` waits for its start.
pub(super) fn join_too_late(policy: &Policy, subject: Subject) -> Option<Breach> {
    let join = policy.hooks.join.as_ref()?;
    let message = format!(
        "join of policy {} adds a member to etcd too late, because etcd starts only after it has been added",
        policy.name
    );
    let adds = join.mentions(&["etcdctl"]) && join.mentions(&["member add"]);
    adds.then(|| JOIN_TOO_LATE.finding(subject, &[], message))
}

/// Reports a `reinit` that may wipe the primary.
pub(super) fn reinit_without_role(policy: &Policy, subject: Subject) -> Option<Breach> {
    let wipes = policy.hooks.rejoin.as_ref().is_some_and(|rejoin| rejoin.on_failure == OnFailure::Reinit);
    let message = format!("policy {} wipes a pod whose rejoin has failed, even if it was the primary", policy.name);
    (wipes && policy.role.is_none()).then(|| REINIT_WITHOUT_ROLE.finding(subject, &[], message))
}

/// Reports a `join`, `rejoin` or `reinit` that names the first pod, and does not ask who the primary is.
pub(super) fn first_pod_leads(policy: &Policy, subject: Subject, objects: &Objects<'_>) -> Option<Breach> {
    let sets: Vec<&str> = objects.guarded_by(policy).map(|set| set.name).collect();
    let leads = |hook: &Hook| {
        let asks = ["GUARDIAN_PRIMARY", "GUARDIAN_PEERS", "GUARDIAN_READY_PEERS"];
        let text = as_shell(&hook.program);
        let is_first_alone = |set: &&str| pods(&text, set).into_iter().max() == Some(0);
        let names_first = hook.mentions(&["$GUARDIAN_SET-0", "${GUARDIAN_SET}-0"]) || sets.iter().any(is_first_alone);
        names_first && !hook.mentions(&asks)
    };
    let name =
        ["reinit", "join", "rejoin"].into_iter().find(|name| policy.hooks.started_by_controller(name).is_some_and(leads))?;
    let message = format!("{name} of policy {} relies on the first pod, whichever pod is the primary", policy.name);
    Some(FIRST_POD_LEADS.finding(subject, &[], message))
}

/// Reports PVCs that Kubernetes deletes by itself.
fn claims_deleted(set: &Guarded<'_>) -> Option<Breach> {
    let deletes = |when| retention::deletes_claims(set.set, when);
    let when = match (deletes(retention::WHEN_DELETED), deletes(retention::WHEN_SCALED)) {
        (true, true) => "whenever it is deleted or scaled in",
        (true, false) => "when it is deleted",
        (false, true) => "when it is scaled in",
        (false, false) => return None,
    };
    Some(set.find(CLAIMS_DELETED, &retention::POLICY, format!("StatefulSet {} loses PVCs with their data {when}", set.name)))
}

/// Reports data on a volume that is deleted with its pod.
fn data_on_empty_dir(set: &Guarded<'_>) -> Option<Breach> {
    let ShortLived { container, mount, path, volume, kind } = retention::short_lived(set.set)?;
    let message =
        format!("StatefulSet {} stores {path} in the {kind} volume {volume}, and has no volumeClaimTemplates", set.name);
    let (container, mount) = (container.to_string(), mount.to_string());
    Some(set.find(DATA_ON_EMPTY_DIR, &in_container(&container, &["volumeMounts", &mount]), message))
}
