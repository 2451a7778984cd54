//! A StatefulSet, with everything that is known about it.

use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_admission::allowed_tag;
use guardian_admission::guard_status::{GuardStatus, State};
use guardian_backup::copy::FirstPod;
use guardian_backup::postgres::placeholder::Restoring;
use guardian_hook::protocol::GATE;
use guardian_ledger::{Record, Snapshot, StoredWait};
use guardian_objects::gitops::{Advice, GitOps};
use guardian_objects::{Object, StatefulSet, names};
use guardian_policy::{Outdated, Policy, Remedies, Target};
use guardian_restart::emptied::Subject;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::ledger::StoredLedger;
use super::namespace::Namespace;
use super::pod::PodSummary;
use super::policies::Policies;

/// What `guardian status`, the notifications and the dashboard show of a StatefulSet.
#[derive(Clone, Debug)]
pub struct SetSummary {
    /// Its namespace.
    pub namespace: Namespace,
    /// What Kubernetes says about it, without its templates, annotations and managed fields.
    pub object: StatefulSet,
    /// The GitOps tool that manages it.
    pub(super) gitops: Option<GitOps>,
    /// Its state with regard to its policy.
    pub guard: Arc<GuardStatus>,
    /// Its annotation `stateful-guardian.io/health`.
    pub published_health: Option<String>,
    /// Why its last missing pod could not be created, according to Kubernetes.
    pub refused: Option<String>,
    /// The end of the log of each pod that has crashed, if it has been read.
    pub last_logs: BTreeMap<String, String>,
    /// Whether it is guarded, but has not got the PriorityClass of the built-in policies.
    pub(super) lacks_priority: bool,
    /// Whether it is the copy of a drill, a proof or the like.
    pub(super) is_trial_copy: bool,
    /// Whether `guardian guard` has begun to restart its pods, and has not ended.
    pub(super) is_in_first_restart: bool,
    /// Whether a command has excluded it from all policies.
    pub(super) is_unguarded: bool,
    /// Whether `guardian guard` takes its policy.
    suits_guard: bool,
    /// Why a restart would empty its database according to its manifest, in a sentence.
    pub(super) forgets: Option<String>,
    /// Whether the hook `init` of its policy keeps a primary without data from starting.
    pub(super) holds_empty_primary: bool,
    /// Whether its policy puts it into a group with other StatefulSets.
    pub(super) is_in_group: bool,
    /// Where it has the annotation `allow-data-change` with the tag of one of its images.
    pub(super) allowance: Option<Allowance>,
    /// Whether it has no manager that would refuse restored files.
    pub(super) takes_restored_files: bool,
    /// Whether `restore dump` refuses `--replace` with its policy.
    pub(super) cannot_replace: bool,
    /// The advice that is particular to its database.
    pub(super) remedies: Option<&'static Remedies>,
    /// Whether its template is that of a policy which chooses the primary.
    pub(super) needs_failover: bool,
    /// Why its policy gets no fixes.
    pub(super) outdated_policy: Option<Outdated>,
    /// The restore to a moment that has begun, and has not ended.
    pub(super) restoring: Option<Restoring>,
    /// The role that one of its pods should have.
    pub(super) role: Option<String>,
    /// The pods that the guardian updates first, and those that it updates last. `None` if it does not update them.
    pub(super) updated: Option<(Option<Target>, Vec<Target>)>,
    /// The names in its `volumeClaimTemplates`.
    pub(super) claim_templates: Vec<String>,
    /// Its guarded pods, by ordinal.
    pub pods: Vec<Arc<PodSummary>>,
    /// The content of its ledger, or why that cannot be read. `None` if there is none.
    pub stored: Option<Arc<Result<StoredLedger, String>>>,
}

/// The place of the annotation `allow-data-change`.
#[derive(Clone, Copy, Debug)]
pub(super) enum Allowance {
    OfSet,
    OfTemplate,
}

impl Allowance {
    /// Once it is used up, the annotation has no effect. With another tag, it is meant for a change that is still to come.
    fn of(set: &StatefulSet) -> Option<Self> {
        let used = guardian_admission::guard_status::record(set).and_then(|record| record.allowed);
        let has_tag =
            |value: &str| set.pod_spec().containers().iter().any(|container| container.image_tag() == allowed_tag(value));
        let is_open = |value: &str| has_tag(value) && used.as_deref() != Some(value);
        let is_in = |place: &Object| place.annotation(names::ALLOW_DATA_CHANGE).is_some_and(is_open);
        if is_in(set) { Some(Self::OfSet) } else { is_in(set.template()).then_some(Self::OfTemplate) }
    }
}

/// The summaries of a whole cluster are in memory at once, also in the controller.
fn without_large_fields(set: &StatefulSet) -> StatefulSet {
    let mut slim = set.clone();
    slim.template_mut().remove();
    slim.claim_templates_mut().remove();
    slim.annotations_mut().remove();
    slim.managed_fields_mut().remove();
    slim
}

impl SetSummary {
    /// Its name.
    pub fn name(&self) -> &str {
        self.object.name()
    }

    /// How its owner changes it.
    pub(super) fn advice(&self) -> Advice<'_> {
        Advice { gitops: self.gitops, namespace: &self.namespace.name, set: self.name() }
    }

    /// Combines the StatefulSet, as the API server returned it, with what was found about it.
    pub fn of(
        namespace: &Namespace,
        set: &StatefulSet,
        mut guard: Arc<GuardStatus>,
        policies: &Policies,
        pods: &BTreeMap<String, Vec<Arc<PodSummary>>>,
        ledger: Option<Arc<Result<StoredLedger, String>>>,
    ) -> Self {
        // The rewritten object would take more memory than all the rest.
        Arc::make_mut(&mut guard).after = StatefulSet::default();
        let policy = guard.policy.as_ref().map(|(policy, _)| policy);
        let in_force = policy.and_then(|policy| policies.in_force(&namespace.name, policy));
        let must_last = in_force.filter(|policy| !policy.cache && policy.engine().is_some());
        let wants_priority = policy.is_some_and(|policy| policies.has_default_priority(&namespace.name, policy));
        Self {
            takes_restored_files: FirstPod::of(set).map_or(true, |first| first.require_unmanaged().is_ok()),
            lacks_priority: wants_priority && guard.state == State::Guarded && set.pod_spec().priority_class().is_none(),
            is_trial_copy: set.label(names::TRIAL_COPY).is_some(),
            last_logs: BTreeMap::new(),
            forgets: must_last.and_then(|_| Subject::new(set, &[]).forgets_for_certain()),
            holds_empty_primary: must_last.is_some_and(Policy::holds_empty_primary),
            is_in_group: in_force.is_some_and(|policy| policy.group.is_some()),
            role: policy.and_then(|policy| policies.moved_role(&namespace.name, policy)).map(str::to_owned),
            updated: policy.and_then(|policy| policies.updated(&namespace.name, policy)),
            cannot_replace: policy.is_some_and(|policy| policies.cannot_replace(&namespace.name, policy)),
            outdated_policy: policy.and_then(|policy| policies.outdated(&namespace.name, policy)),
            remedies: policy.and_then(|policy| policies.remedies(&namespace.name, policy)),
            needs_failover: set
                .pod_spec()
                .init_containers()
                .iter()
                .any(|init| init.name() == names::INIT_HOOK && init.command().contains(&GATE)),
            suits_guard: policy.is_some_and(|policy| policies.suits_guard(&namespace.name, policy)),
            pods: pods.get(set.uid()).cloned().unwrap_or_default(),
            claim_templates: set.claim_templates().iter().map(|template| template.name().to_owned()).collect(),
            namespace: namespace.clone(),
            object: without_large_fields(set),
            gitops: set.gitops(),
            guard,
            published_health: set.annotation(names::HEALTH).map(str::to_owned),
            refused: None,
            allowance: Allowance::of(set),
            restoring: Restoring::of(set),
            is_in_first_restart: guardian_restart::first_restart::unfinished(set).is_some(),
            is_unguarded: set.annotation(names::UNGUARDED).is_some(),
            stored: ledger,
        }
    }

    /// The reason of its own hold, or of its namespace's.
    pub fn hold(&self) -> Option<&String> {
        self.guard.hold.as_ref().or(self.namespace.hold.as_ref())
    }

    /// Why it has its state. `kubectl rollout restart` would not wait for the replicas, so `guard` is named where that can do the restart.
    pub fn because(&self) -> String {
        if self.guard.state != State::Unguarded || !self.suits_guard {
            return self.guard.because();
        }
        let command = format!("guardian guard -n {} {}", self.namespace.name, self.name());
        match &self.guard.obstacle {
            Some(why) => format!(
                "its pods are guarded only after a restart, because {why}. The next template change does that, and `{command} --restart` does so safely"
            ),
            None => format!(
                "the controller has not guarded its running pods. If the policy was stored before the guardian's upgrade, run `{command}`"
            ),
        }
    }

    /// Whether something takes effect with its next template change.
    fn is_pending(&self) -> bool {
        matches!(self.guard.state, State::Pending | State::InPlace | State::Unguarded | State::Leaving)
    }

    /// Ready pods and replicas, such as `2/3`.
    pub fn readiness(&self) -> String {
        format!("{}/{}", self.object.ready_replicas(), self.object.replicas())
    }

    /// The name of the policy that applies to it, that would apply once approved, or that did when the template was written.
    pub fn policy(&self) -> Option<&str> {
        let guards = self.guard.policy.as_ref().or(self.guard.awaits.as_ref());
        guards.map(|(name, _)| name.as_str()).or(self.guard.record.as_ref().map(|record| record.policy.as_ref()))
    }

    /// The revision of the policy that is in its template.
    pub fn written(&self) -> Option<&str> {
        Some(&self.guard.record.as_ref()?.revision)
    }

    /// The revision of the policy that is in force.
    pub fn in_force(&self) -> Option<&str> {
        Some(&self.guard.policy.as_ref()?.1)
    }

    /// The content of its ledger, if that can be read.
    pub fn ledger(&self) -> Option<&StoredLedger> {
        self.stored.as_ref()?.as_ref().as_ref().ok()
    }

    /// Why the ledger cannot be read.
    pub fn ledger_error(&self) -> Option<&String> {
        self.stored.as_ref()?.as_ref().as_ref().err()
    }

    /// The newest record of a failure: of the container, or of a hook.
    pub fn last_failure(&self) -> Option<&Record> {
        self.ledger()?.last_failure()
    }

    /// Whether Kubernetes has created fewer pods than it should.
    pub fn lacks_pods(&self) -> bool {
        self.object.existing_replicas() < self.object.replicas()
    }

    /// Whether it is scaled to zero.
    pub(super) fn is_scaled_to_zero(&self) -> bool {
        self.object.replicas() == 0
    }

    /// The names of the pods that it should have.
    pub(super) fn wanted_pods(&self) -> impl Iterator<Item = String> {
        (self.object.first_ordinal()..).take(self.object.replicas() as usize).map(|ordinal| self.pod_name(ordinal))
    }

    /// What is due but waits.
    pub fn holds(&self) -> &[StoredWait] {
        self.ledger().map(|ledger| ledger.state.holds.as_slice()).unwrap_or_default()
    }

    /// What is worth knowing, and needs no action.
    pub fn notes(&self) -> Vec<String> {
        let of_ledger = self.ledger().into_iter().flat_map(|ledger| ledger.notes.clone());
        let about_reserves = self.notes_about_reserves().chain(self.notes_about_crash_loops()).chain(self.note_about_damage());
        of_ledger.chain(self.note_about_priority()).chain(self.note_about_pause()).chain(about_reserves).collect()
    }

    /// The latest snapshot of its volumes.
    pub fn snapshot(&self) -> Option<&Snapshot> {
        self.ledger()?.state.snapshot.as_ref()
    }

    /// As a document for scripts.
    pub fn document(&self, now: Timestamp) -> Value {
        let guard = &self.guard;
        let problems = self.problems(now);
        let listed = problems.iter().filter(|problem| problem.is_open() && !problem.kind.has_own_key());
        json!({
            "namespace": self.namespace.name,
            "name": self.name(),
            "state": guard.state,
            "because": self.because(),
            "problems": listed.map(|problem| &problem.details).collect::<Vec<_>>(),
            "problemList": problems,
            "notChecked": self.unchecked(),
            "policy": guard.policy.as_ref().map(|(name, _)| name),
            "revision": self.in_force(),
            "awaits": guard.awaits.as_ref().map(|(name, revision)| json!({"policy": name, "revision": revision})),
            "recorded": guard.record.as_ref().map(|record| json!({"policy": record.policy, "revision": record.revision})),
            "hold": self.hold(),
            "pending": self.is_pending(),
            "warnings": guard.warnings,
            "replicas": self.object.replicas(),
            "ready": self.object.ready_replicas(),
            "pods": self.pods.iter().map(|pod| self.pod_document(pod)).collect::<Vec<_>>(),
            "lastFailure": self.last_failure(),
            "holds": self.holds(),
            "notes": self.notes(),
            "operations": self.operations(),
            "tasks": self.tasks(now).iter().map(|task| (task.name, task.document())).collect::<BTreeMap<_, _>>(),
            "backups": self.backups(now).iter().map(|job| (job.name, job.document())).collect::<BTreeMap<_, _>>(),
            "restorable": self.restorable(),
            "snapshot": self.snapshot(),
            "open": self.ledger().map(|ledger| &ledger.state.episodes).cloned().unwrap_or_default(),
        })
    }

    fn pod_document(&self, pod: &PodSummary) -> Value {
        json!({
            "name": pod.name,
            "ready": pod.ready,
            "role": pod.role,
            "restarts": pod.restarts,
            "node": pod.node,
            "revision": pod.revision,
            "shed": self.shed(pod),
            "stopping": self.stop(pod),
            "usage": self.used_by(pod),
        })
    }
}
