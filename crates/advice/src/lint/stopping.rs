//! What runs when a pod stops: the policy's hook, the user's own handler, and the time for both.

use guardian_admission::{guard_status, stop_seconds};
use guardian_objects::{Handler, names};
use guardian_policy::{OwnPreStop, Policy};
use guardian_recognition::rules::objects::{Breach, Guarded, as_shell, in_container};
use guardian_recognition::rules::rule::{
    DEFAULT_GRACE_STAYS, GRACE_UNDER_PRE_STOP, OWN_PRE_STOP_STAYS, PRE_STOP_ENDS_SERVER, PRE_STOP_LEAVES_CLUSTER,
};

const GRACE: &str = "terminationGracePeriodSeconds";
/// The default of the API server. In an object that was read from it, this does not count as the user's choice.
const DEFAULT_GRACE: u64 = 30;

/// Commands that stop a server: the program, and a word behind it.
const STOPS: [(&str, &str); 15] = [
    ("redis-cli", "shutdown"),
    ("valkey-cli", "shutdown"),
    ("keydb-cli", "shutdown"),
    ("mysqladmin", "shutdown"),
    ("mariadb-admin", "shutdown"),
    ("mongosh", "shutdownServer"),
    ("mongo", "shutdownServer"),
    ("pg_ctl", "stop"),
    ("rabbitmqctl", "stop"),
    ("rabbitmqctl", "shutdown"),
    ("nodetool", "stopdaemon"),
    ("zkServer", "stop"),
    ("nginx", "quit"),
    ("nginx", "stop"),
    ("kill", "1"),
];

/// Commands that take a member out of its cluster for good, in the same form. `consul leave` is none: the server joins again when it starts.
const LEAVES: [(&str, &str); 5] = [
    ("nodetool", "decommission"),
    ("etcdctl", "remove"),
    ("rs", "remove"),
    ("cockroach", "decommission"),
    ("rabbitmqctl", "forget_cluster_node"),
];

pub(super) fn check(set: &Guarded<'_>, policy: &Policy) -> Vec<Breach> {
    pre_stop(set, policy).unwrap_or_default()
}

fn pre_stop(set: &Guarded<'_>, policy: &Policy) -> Option<Vec<Breach>> {
    let hook = policy.hooks.pre_stop.as_ref()?;
    let (at, container) = set.hook_container(hook.container.as_ref())?;
    let path = in_container(&at, &["lifecycle", "preStop"]);
    let own = policy.own_pre_stop();
    // In an object that was read from the API server, the handler may be the guardian's.
    let handler = container.pre_stop().filter(|handler| handler.program() != Some(names::RUNNER));
    let mut findings = Vec::new();
    let sleep = match handler.and_then(Handler::action) {
        Some(kind) if own == OwnPreStop::Keep || (own != OwnPreStop::Replace && kind != "exec" && kind != "sleep") => {
            let message = format!(
                "the container {} keeps its {kind} preStop, so the hook of policy {} does not run",
                container.name(),
                policy.name
            );
            return Some(vec![set.find(OWN_PRE_STOP_STAYS, &path, message)]);
        }
        Some(kind) if own != OwnPreStop::Replace => {
            if own == OwnPreStop::Chain
                && let Some(command) = runs(&as_shell(&hook.program), &STOPS)
            {
                let container = container.name();
                let policy = &policy.name;
                let message = format!(
                    "hooks.preStop of policy {policy} runs `{command}`, so the preStop of container {container} never runs"
                );
                findings.push(set.find(PRE_STOP_ENDS_SERVER, &path, message));
            }
            if kind == "sleep" { handler.and_then(Handler::sleep_seconds).unwrap_or_default() } else { 0 }
        }
        _ => 0,
    };
    let needed = stop_seconds(&policy.hooks, sleep);
    if let Some(grace) = own_grace(set).filter(|grace| needed > *grace && !policy.protect.overrides) {
        let message = format!("{GRACE} of StatefulSet {} is {grace}, but stopping a pod may take {needed} s", set.name);
        let rule = if grace == DEFAULT_GRACE { DEFAULT_GRACE_STAYS } else { GRACE_UNDER_PRE_STOP };
        findings.push(set.find(rule, &["spec", "template", "spec", GRACE], message));
    }
    Some(findings)
}

/// The grace period, if the user has set it. The guardian may have raised it since.
fn own_grace(set: &Guarded<'_>) -> Option<u64> {
    let is_stored = set.set.uid_as_written().is_some();
    let own = guard_status::ejected(set.set).ok()?;
    let grace = own.pod_spec().grace_period_seconds()?;
    (grace != DEFAULT_GRACE || !is_stored).then_some(grace)
}

/// Reports what leaves the cluster at every stop: the policy's hook, or a handler of the user's own. Without a volume that stays, a member has no data
/// to come back with, so it may.
pub(super) fn leaves_cluster(set: &Guarded<'_>) -> Option<Breach> {
    if set.set.claim_templates().is_empty() {
        return None;
    }
    let find = |path: &[&str], who: String, text: &str| {
        // MongoDB's `replicaSet` is no number.
        let asks_why = text.contains("GUARDIAN_REASON") || text.to_lowercase().replace("replicaset", "").contains("replicas");
        if asks_why {
            return None;
        }
        let command = runs(text, &LEAVES)?;
        let message = format!("{who} runs `{command}` whenever a pod of StatefulSet {} stops", set.name);
        Some(set.find(PRE_STOP_LEAVES_CLUSTER, path, message))
    };
    let policy = set.policy.and_then(|policy| Some((policy, policy.hooks.pre_stop.as_ref()?)));
    let of_policy =
        policy.and_then(|(policy, hook)| find(&[], format!("hooks.preStop of policy {}", policy.name), &as_shell(&hook.program)));
    let replaced = policy.filter(|(policy, _)| policy.own_pre_stop() == OwnPreStop::Replace);
    let replaced = replaced.and_then(|(_, hook)| set.hook_container(hook.container.as_ref())).map(|(at, _)| at);
    let own = || {
        set.containers().filter(|(at, _)| replaced.as_ref() != Some(at)).find_map(|(at, container)| {
            let words = container.pre_stop()?.command();
            let who = format!("the preStop of container {}", container.name());
            find(&in_container(&at, &["lifecycle", "preStop"]), who, &words.join(" "))
        })
    };
    of_policy.or_else(own)
}

/// The first line that runs one of these commands.
pub(super) fn runs(text: &str, commands: &[(&str, &str)]) -> Option<String> {
    let is_run = |line: &&str| {
        let words: Vec<&str> = line.split(|c: char| !c.is_ascii_alphanumeric() && c != '-' && c != '_').collect();
        let is_in =
            |(program, then): &(&str, &str)| words.iter().skip_while(|word| *word != program).skip(1).any(|word| word == then);
        commands.iter().any(is_in)
    };
    let without_comment = |line| str::split(line, " #").next().unwrap_or_default().trim();
    text.lines().map(without_comment).filter(|line| !line.starts_with('#')).find(is_run).map(str::to_owned)
}
