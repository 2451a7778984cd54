//! Takes a running database from unguarded to guarded: its policies, the namespace, and the first restart.

mod backups;
mod restart;

use std::time::Duration;

use guardian_core::draft::{self, Objects, Wishes};
use guardian_core::kubernetes::{self, texts};
use guardian_core::policy::{self, Policy};
use guardian_core::request::first_restart;
use guardian_core::{gitops, names, recognition};
use serde_json::{Value, json};

use super::check::{self, Check, State};
use super::cluster::Cluster;
use super::emptied::{self, Outlook};
use super::failure::Failure;
use super::manifests::is_set;
use super::new::stored;
use super::set::Set;
use super::wait::{Found, Wait};
use super::{approve, namespace};
pub(crate) use backups::Backups;
pub(super) use restart::end as end_restart;
pub(crate) use restart::{has_begun, is_needed, last_start};

/// How long replicas may take to find their restarted primary. By default, Redis tries the former address for a minute.
const RECONNECTED: Wait = Wait::within(Duration::from_secs(90)).every(Duration::from_secs(2));

/// One StatefulSet of the database.
pub(crate) struct Member {
    pub(crate) set: Set,
    pub(crate) policy: Policy,
    /// The manifest of the policy, unless the cluster has it already.
    pub(crate) manifest: Option<String>,
    /// What the policy's commands have found in its pods.
    pub(crate) checks: Vec<Check>,
    /// The pods that still have to restart, once it is checked.
    pub(crate) left: Vec<String>,
    /// What their restart does to the data.
    pub(crate) outlook: Outlook,
    /// The messages of the failed checks that say only that a restart loses data. `outlook` decides about those.
    explained: Vec<String>,
}

/// The StatefulSets of the database to which this one belongs, with their policies. It changes nothing.
/// With `grow_to`, the volumes may grow up to that many bytes. Pods that lack a program get BusyBox from the image `shell`.
pub(crate) async fn plan(named: &Set, grow_to: Option<u64>, shell: &str) -> Result<Vec<Member>, Failure> {
    let Set { cluster, namespace, .. } = named;
    let objects = stored::objects(cluster, namespace).await?;
    let around: Vec<&Value> = objects.iter().collect();
    let find = |name: &str| objects.iter().find(|set| is_set(set) && kubernetes::name(set) == name);
    let group = recognition::group(&named.object, &around);
    let existing = check::approved_policies(cluster, namespace).await.unwrap_or_default();
    let mut members = Vec::new();
    for name in if group.is_empty() { vec![named.name()] } else { group } {
        let set = Set::open(cluster, namespace, name).await?;
        let objects = Objects::new(find(name).unwrap_or(&set.object), around.clone());
        // Another member of the group, such as an arbiter, may have no volume.
        let rules = grow_to.map(|most| draft::growth_rules(&objects, most)).filter(|rules| rules.is_ok() || name == named.name());
        let rules = rules.transpose()?;
        let (policy, manifest) = match Policy::choose_for(&existing, &set.object) {
            Some((policy, _)) if rules.is_some() && largest_volume(policy) != grow_to => {
                let rules = rules.unwrap_or_default();
                return Err(
                    format!("--grow-to does not change the existing policy {}. Put this into it:\n{rules}", policy.name).into()
                );
            }
            Some((policy, _)) => (policy.clone(), None),
            None => {
                let mut wishes = Wishes { rules: rules.as_deref(), ..Wishes::default() };
                let (usual, _) = write(&objects, &[], wishes)?;
                if usual.inject.shell.is_some() || check::needs_busybox(&set, &usual).await? {
                    wishes.shell = Some(shell);
                }
                write(&objects, &around, wishes).map(|(policy, manifest)| (policy, Some(manifest)))?
            }
        };
        if policy.prepares_data() {
            let page = "follow \"A database that already runs\" in docs/databases.md";
            return Err(format!(
                "policy {} creates the cluster itself, so its first restart needs more steps: {page}",
                policy.name
            )
            .into());
        }
        members.push(Member {
            set,
            policy,
            manifest,
            checks: Vec::new(),
            left: Vec::new(),
            outlook: Outlook::default(),
            explained: Vec::new(),
        });
    }
    Ok(members)
}

/// The bytes up to which the rules of a policy let a volume grow.
pub(crate) fn largest_volume(policy: &Policy) -> Option<u64> {
    policy.rules.iter().filter_map(|rule| Some(rule.expansion()?.max)).max()
}

/// Writes the policy for a StatefulSet. It never replaces a ConfigMap among `around` that has other contents.
fn write(objects: &Objects<'_>, around: &[&Value], wishes: Wishes<'_>) -> Result<(Policy, String), Failure> {
    let draft = draft::write(objects, wishes)?;
    if let Some(warning) = draft.warning {
        return Err(format!("{warning}. `guardian new` prints that policy").into());
    }
    let map: Value = serde_saphyr::from_str(&draft.manifest)?;
    let (name, data) = (kubernetes::name(&map), texts(&map, "/data"));
    let is_other = |other: &&Value| {
        kubernetes::text(other, "/kind") == "ConfigMap" && kubernetes::name(other) == name && texts(other, "/data") != data
    };
    if around.iter().any(is_other) {
        return Err(format!("there is already a ConfigMap {name}, which is no approved policy for it: approve it with `guardian policy approve`, or delete it").into());
    }
    Ok((policy::parse(name, &data).map_err(|invalid| invalid.to_string())?, draft.manifest))
}

/// Tests each policy in the running pods, asks what a restart does to their data, and puts the StatefulSet with the primary last.
pub(crate) async fn check(named: &Set, members: &mut [Member]) -> Result<(), Failure> {
    let around = stored::objects(&named.cluster, &named.namespace).await?;
    for member in members.iter_mut() {
        if let Some(obstacle) = first_restart::obstacle(&member.set.object).filter(|_| is_needed(&member.set)) {
            return Err(format!("{obstacle}. Nothing was changed").into());
        }
        let (set, pods) = (&member.set, member.set.view().await?.pods);
        let is_left = |ordinal: u32| {
            set.facts().ordinals.contains(&ordinal) && pods.get(&ordinal).is_some_and(|pod| restart::is_left(set, ordinal, pod))
        };
        member.left = pods.keys().filter(|ordinal| is_left(**ordinal)).map(|ordinal| names::pod(set.name(), ordinal)).collect();
        member.checks = check::against(set, &member.policy).await?;
        member.outlook = emptied::outlook(set, Some(&member.policy), &around, is_left).await?;
        member.explain_failures();
    }
    members.sort_by_key(|member| (member.policy.group.as_ref().map(|group| group.order), !member.primaries().is_empty()));
    Ok(())
}

/// Tests the policies of a database that is guarded already.
pub(crate) async fn check_guarded(named: &Set, members: &mut [Member]) -> Result<(), Failure> {
    repeat_checks(members).await?;
    for member in members.iter_mut().filter(|member| member.failures().next().is_some()) {
        let around = stored::objects(&named.cluster, &named.namespace).await?;
        member.outlook = emptied::outlook(&member.set, Some(&member.policy), &around, |_| false).await?;
        member.explain_failures();
    }
    Ok(())
}

impl Member {
    fn explain_failures(&mut self) {
        if self.outlook.explains_errors {
            self.explained =
                self.failures().filter(|check| check.name == "preflight").map(|check| check.message.clone()).collect();
        }
    }

    /// The checks that have failed, apart from those that say only that a restart loses data.
    pub(crate) fn failures(&self) -> impl Iterator<Item = &Check> {
        self.checks.iter().filter(|check| check.state == State::Failed && !self.explained.contains(&check.message))
    }

    /// Whether several pods restart, and no hook says when each has caught up.
    pub(crate) fn relies_on_readiness(&self) -> bool {
        self.left.len() > 1 && !self.policy.has_hook_for_first_start()
    }

    /// The pods that have said that they are primaries.
    pub(crate) fn primaries(&self) -> Vec<&str> {
        let is_primary =
            |check: &&Check| check.name == "role" && check.state == State::Ok && self.policy.is_primary(&check.message);
        self.checks.iter().filter(is_primary).flat_map(|check| check.subject.split(", ")).collect()
    }
}

/// Fails unless the guardian is installed.
pub(crate) async fn require_installation(cluster: &Cluster) -> Result<(), Failure> {
    if matches!(cluster.webhook().await, Ok(None)) {
        let remedy =
            "install it with `guardian install --image IMAGE | kubectl apply -f -`, or name its namespace with --installation";
        return Err(format!("there is no guardian in namespace {}: {remedy}", cluster.installation).into());
    }
    Ok(())
}

/// Enables the namespace, stores the policies, and restarts the pods. Each step can be repeated.
pub(crate) async fn carry_out(named: &Set, members: &[Member], mut report: impl FnMut(&str)) -> Result<(), Failure> {
    let Set { cluster, namespace, .. } = named;
    namespace::enable(cluster, namespace, false).await?;
    if !approve::is_webhook_called(cluster, namespace).await? {
        return Err(approve::webhook_not_called(namespace));
    }
    report(&format!("namespace {namespace} is enabled"));
    for (member, manifest) in members.iter().filter_map(|member| Some((member, member.manifest.as_ref()?))) {
        cluster.apply(&serde_saphyr::from_str(manifest)?).await?;
        let stored = approve::policies(cluster, namespace).await?;
        let waiting: Vec<_> = stored.iter().filter(|stored| stored.waits && stored.digest == member.policy.digest).collect();
        approve::approve(cluster, namespace, &waiting, false).await.into_iter().try_for_each(|(_, result)| result)?;
        report(&format!("policy {} is stored", member.policy.name));
    }
    for member in members {
        restart::pods(member, &mut report).await?;
    }
    Ok(())
}

/// Runs the checks in each StatefulSet that has pods.
async fn repeat_checks(members: &mut [Member]) -> Result<(), Failure> {
    for member in members.iter_mut().filter(|member| member.set.facts().replicas() > 0) {
        member.checks = check::against(&member.set, &member.policy).await?;
    }
    Ok(())
}

/// Repeats the checks until they pass, because the primary has restarted last, and no hook waits for its replicas to reconnect.
pub(crate) async fn check_after_restart(members: &mut [Member], mut report: impl FnMut(&str)) -> Result<(), Failure> {
    let look = async || {
        repeat_checks(members).await?;
        let failed = members.iter().flat_map(Member::failures).next();
        Ok(failed.map_or(Found::Done(()), |check| Found::Pending(format!("{} {}", check.name, check.subject))))
    };
    let found = RECONNECTED.poll(|check| report(&format!("waiting for this check to pass again: {check}")), look).await?;
    found.or_fail(|why| why)
}

/// The Namespace for a GitOps repository. Without its present labels, applying it could remove them.
pub(crate) async fn namespace_manifest(set: &Set) -> Result<Value, Failure> {
    let mut labels = set.cluster.namespace(&set.namespace).await?.labels;
    labels.remove("kubernetes.io/metadata.name");
    labels.insert(names::ENABLED.to_owned(), "true".to_owned());
    let mut manifest = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": set.namespace, "labels": labels}});
    gitops::keep_data(&mut manifest);
    Ok(manifest)
}

/// The RoleBinding that gives the controller its permissions, for a GitOps repository.
pub(crate) fn binding_manifest(set: &Set) -> Value {
    let mut binding = namespace::controller_binding(&set.cluster.installation);
    binding.metadata.namespace = Some(set.namespace.clone());
    json!(binding)
}
