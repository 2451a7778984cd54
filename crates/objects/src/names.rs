//! Names that the guardian uses in other people's objects. They are a contract: running pods were written with them, so they are
//! never changed or removed. Also the names of pods, which Kubernetes prescribes.

pub mod copies;

use std::collections::BTreeMap;
use std::fmt::Display;

/// Prefix of all of the guardian's labels and annotations.
pub const PREFIX: &str = "stateful-guardian.io/";

/// Namespace label: enables the guardian there. The webhooks' `namespaceSelector` uses it.
pub const ENABLED: &str = "stateful-guardian.io/enabled";
/// Annotation of a policy: setting it to a new value requests approval of the policy, with the permissions of the user who sets it.
pub const APPROVE: &str = "stateful-guardian.io/approve";
/// ConfigMap in the guardian's namespace that lists the approved contents of policies.
pub const APPROVALS: &str = "guardian-approvals";
/// Lease in the guardian's namespace that the leading controller holds.
pub const LEASE: &str = "guardian-controller";
/// `reportingController` of the guardian's Events.
pub const REPORTER: &str = "stateful-guardian.io/controller";
/// The webhook without whose answer a policy is refused.
pub const POLICY_WEBHOOK: &str = "policies.stateful-guardian.io";
/// The webhooks without whose answer a request is refused that can destroy data.
pub const REQUIRED_WEBHOOKS: [&str; 3] = [
    "required-statefulsets.stateful-guardian.io",
    "required-guards.stateful-guardian.io",
    "required-scales.stateful-guardian.io",
];
/// Namespace label: the API server does not require the answers of [`REQUIRED_WEBHOOKS`] there.
pub const FAIL_OPEN: &str = "stateful-guardian.io/fail-open";
/// ConfigMap label: the ConfigMap contains a policy.
pub const POLICY: &str = "stateful-guardian.io/policy";
/// Key of the policy in its ConfigMap; the other keys are scripts.
pub const POLICY_KEY: &str = "policy.yaml";
/// Pod label: the controller watches pods with it. It is part of the template, or the controller sets it to guard a pod in place.
pub const GUARDED: &str = "stateful-guardian.io/guarded";
/// Pod label: the role that the policy's `role` command printed.
pub const ROLE: &str = "stateful-guardian.io/role";
/// Pod label, part of the template if the policy has `traffic`: `"true"` if its Services may send traffic to the pod.
pub const SERVING: &str = "stateful-guardian.io/serving";
/// Pod label: a guarded update replaces this pod, so the API server denies the StatefulSet controller its deletion while it is ready.
pub const AWAITS_UPDATE: &str = "stateful-guardian.io/awaits-update";
/// Service annotation: the entries of its selector that chose one pod, before [`ROLE`] took their place.
pub const PINNED: &str = "stateful-guardian.io/pinned";
/// Service annotation: the role that it usually selects, while it selects the new primary by name after a switchover.
pub const SWITCHING: &str = "stateful-guardian.io/switching";
/// Kubernetes' pod label with the name of the pod.
pub const POD_NAME: &str = "statefulset.kubernetes.io/pod-name";
/// Kubernetes' pod label with the ordinal of the pod.
pub const POD_INDEX: &str = "apps.kubernetes.io/pod-index";
/// Template annotation with which `kubectl rollout restart` and `guardian guard` restart the pods.
pub const RESTARTED_AT: &str = "kubectl.kubernetes.io/restartedAt";
/// Labels that differ between the pods of one StatefulSet.
pub const PER_POD: [&str; 5] = [POD_NAME, POD_INDEX, REVISION, ROLE, SERVING];
/// Label of a StatefulSet's pods with the name of their ControllerRevision.
pub const REVISION: &str = "controller-revision-hash";
/// The beginning of the name of the invalid policy whose dry run tests whether the API server calls the webhook.
pub const PROBE_PREFIX: &str = "guardian-probe-";
/// Pod annotation: until when the Services of `traffic` send nothing to the pod, and why: `2026-11-21T12:00:00Z too many connections`.
pub const SHED: &str = "stateful-guardian.io/shed";
/// Template annotation: the record of what was written, with the previous values.
pub const INJECTED: &str = "stateful-guardian.io/injected";

/// StatefulSet annotation, with the name of a policy: the controller guards the pods that lack the guardian's part in their template.
pub const IN_PLACE: &str = "stateful-guardian.io/guarded-in-place";

/// Annotation of a pod that is guarded in place. Its JSON says where the runner is in each container, or why it is not there.
pub const COPIED_RUNNERS: &str = "stateful-guardian.io/runners";
/// StatefulSet annotation: `"false"` opts the StatefulSet out; the next template change removes what was written.
pub const INJECT: &str = "stateful-guardian.io/inject";
/// Annotation of a StatefulSet or namespace, with a reason as its value: the guardian does nothing and denies nothing there.
pub const HOLD: &str = "stateful-guardian.io/hold";
/// Annotation of a StatefulSet while `guardian guard` restarts its pods. Its value is the partition that the StatefulSet had before.
pub const FIRST_RESTART: &str = "stateful-guardian.io/first-restart";
/// Annotation of a StatefulSet while a command has replaced its update strategy by `OnDelete`. Its value is the earlier strategy, as JSON.
pub const OWN_STRATEGY: &str = "stateful-guardian.io/own-update-strategy";
/// Annotation of a StatefulSet whose [`INJECT`] a command has set, and which a later `guard` may therefore remove. A Service has it while a
/// command restores its selector.
pub const UNGUARDED: &str = "stateful-guardian.io/unguarded";
/// StatefulSet annotation: how its update stands, as one word. Health checks read it.
pub const UPDATE: &str = "stateful-guardian.io/update";
/// Another one: for what the update waits, or why it has stopped.
pub const UPDATE_WHY: &str = "stateful-guardian.io/update-why";
/// Another one: its health, the names of its problems and the time of its last backup, as JSON.
pub const HEALTH: &str = "stateful-guardian.io/health";
/// StatefulSet annotation, with the UID of the primary's pod: a person asks for a switchover.
pub const SWITCHOVER_FROM: &str = "stateful-guardian.io/switchover-from";
/// StatefulSet annotation, with the name of a revision: a person approves the update to it.
pub const APPROVE_UPDATE: &str = "stateful-guardian.io/approve-update";
/// StatefulSet annotation, with the ID of a doubt about the data: a person accepts the present data.
pub const ACCEPT_DATA: &str = "stateful-guardian.io/accept-data";
/// The annotations with which a person asks the controller for something.
pub const REQUESTS: [&str; 3] = [SWITCHOVER_FROM, APPROVE_UPDATE, ACCEPT_DATA];
/// Annotation of a StatefulSet or its pod template, with the tag of the database's image as its value: that image may start although the data does
/// not seem to fit it.
pub const ALLOW_DATA_CHANGE: &str = "stateful-guardian.io/allow-data-change";
/// Annotation of a new StatefulSet or its pod template, with the names of its predecessors, separated by commas: it may start without their data.
pub const ALLOW_EMPTY_START: &str = "stateful-guardian.io/allow-empty-start";
/// Variable of the `init` hook: `true` if [`ALLOW_DATA_CHANGE`] names the tag of its image.
pub const ALLOW_DATA_CHANGE_VARIABLE: &str = "GUARDIAN_ALLOW_DATA_CHANGE";
/// Variable of the `init` hook: the folder of the data, if the command or the variables of the database's container name it.
pub const DATA_FOLDER_VARIABLE: &str = "GUARDIAN_FOLDER";
/// Tells the command `reserve` to remove the reserve and everything that belongs to it.
pub const REMOVE_RESERVE_VARIABLE: &str = "GUARDIAN_REMOVE_RESERVE";
/// The PriorityClass that the built-in policies name, and that `guardian enable` creates.
pub const PRIORITY_CLASS: &str = "stateful-guardian-database";
/// PVC annotation with the name of a StatefulSet: the volume holds the data of a member of that StatefulSet's cluster.
pub const MEMBER: &str = "stateful-guardian.io/member";
/// The UID of the PVC for which [`MEMBER`] was written. On another one, which a backup tool or a file has written with all annotations, it does not count.
pub const MEMBER_CLAIM: &str = "stateful-guardian.io/member-claim";
/// Annotation of a StatefulSet, a namespace or a PVC: `"true"` allows its deletion even if a policy protects it.
pub const ALLOW_DELETION: &str = "stateful-guardian.io/allow-deletion";

/// VolumeSnapshot label: the snapshot of a StatefulSet to which it belongs.
pub const SNAPSHOT: &str = "stateful-guardian.io/snapshot";
/// VolumeSnapshot label: the name of that StatefulSet.
pub const SNAPSHOT_OF: &str = "stateful-guardian.io/snapshot-of";
/// The label of the StatefulSet of a drill, a proof, a rehearsal or `restore dump --to`. Its problems are not posted.
pub const TRIAL_COPY: &str = "stateful-guardian.io/trial-copy";
/// The label of the pods of a restore to a moment. Its value says what the pod is for.
pub const RESTORE: &str = "stateful-guardian.io/restore";
/// Label of a PVC that a command has created, and has not seen empty. It may have the folder of another PVC.
pub const UNCHECKED: &str = "stateful-guardian.io/unchecked";
/// Annotation of a copy's PVC that was empty before the copy started. Its value is the PVC's UID, so it does not count on a clone.
pub const SEEN_EMPTY: &str = "stateful-guardian.io/seen-empty";
/// Finalizer of a PVC that had files when it was new.
pub const FOREIGN_FILES: &str = "stateful-guardian.io/foreign-files";
/// Label of a pod that looks into new PVCs.
pub const FIRST_LOOK: &str = "stateful-guardian.io/first-look";
/// The annotation of a StatefulSet whose restore to a moment has not ended.
pub const RESTORING: &str = "stateful-guardian.io/restoring";
/// The finalizer that keeps the name of a stopped pod taken during an exchange of the data. As an annotation, it says that the command has
/// stopped the pod.
pub const PARKED: &str = "stateful-guardian.io/parked";
/// The label of the objects that an exchange of the data creates. Its value is the ID of that exchange.
pub const EXCHANGE: &str = "stateful-guardian.io/exchange";
/// The label of the pods of backup Jobs, by which a NetworkPolicy selects them. It names the Secret of their repository.
pub const JOB_FOR: &str = "stateful-guardian.io/job-for";
/// ConfigMap label: the ConfigMap defines a repository of backups.
pub const REPOSITORY: &str = "stateful-guardian.io/repository";
/// The label of the objects that the scheduler keeps in the namespace of a repository.
pub const SCHEDULED: &str = "stateful-guardian.io/scheduled";
/// The annotation of such an object, with `NAMESPACE/SET` of its database, or with the name of its repository.
pub const SCHEDULED_FOR: &str = "stateful-guardian.io/scheduled-for";
/// The annotation of a namespace for proofs, and of their NetworkPolicies. It has `NAMESPACE/SET` of the original, or only the namespace if
/// all its databases are proven there.
pub const PROOF_OF: &str = "stateful-guardian.io/proof-of";
/// The annotation of a CronJob whose schedule has a NetworkPolicy. It lists the further ports that the user has allowed.
pub const EGRESS_PORTS: &str = "stateful-guardian.io/egress-ports";
/// VolumeSnapshot label: the task that has requested it, or `before.update`. The guardian deletes only VolumeSnapshots that have this label.
pub const SNAPSHOT_SERIES: &str = "stateful-guardian.io/snapshot-series";
/// VolumeSnapshot annotation: its snapshot has succeeded, and had this number of VolumeSnapshots.
pub const SNAPSHOT_COMPLETE: &str = "stateful-guardian.io/snapshot-complete";

/// PVC label with the name of a pod: its volume. A VolumeGroupSnapshot selects the volumes of one pod by it.
pub const CLAIM_OF: &str = "stateful-guardian.io/volume-of";

/// PodDisruptionBudget label: created by the guardian, with the name `guardian-SET`.
pub const BUDGET: &str = "stateful-guardian.io/budget";

/// Lease label, in the guardian's namespace: the eviction of a pod waits until its role has moved.
pub const HAND_OVER: &str = "stateful-guardian.io/hand-over";
/// Annotation of such a Lease: what became of the latest attempt to move the role, as `Retrying: WHY` or `Failed: WHY`.
pub const SWITCHOVER: &str = "stateful-guardian.io/switchover";
/// Annotation of the Lease of a scale-in: how many replicas there were when it was requested.
pub const REPLICAS: &str = "stateful-guardian.io/replicas";
/// Another one: `metadata.generation` of the StatefulSet at that time, if the request also changes the template. The API server may still refuse it, and only a
/// later generation shows that it has not.
pub const GENERATION: &str = "stateful-guardian.io/generation";
/// Prefix of such a Lease's name; the pod's UID follows.
pub const HAND_OVER_PREFIX: &str = "evict-";
/// Prefix of the name of a Lease with the same label that keeps a requested number of replicas until members have left; the UID of the StatefulSet
/// follows.
pub const SCALE_IN_PREFIX: &str = "scale-in-";

/// Whether an object with these annotations is on hold.
pub fn is_held(annotations: &BTreeMap<String, String>) -> bool {
    annotations.contains_key(HOLD)
}

/// The name of a StatefulSet's pod.
#[must_use]
pub fn pod(set: &str, ordinal: impl Display) -> String {
    format!("{set}-{ordinal}")
}

/// The StatefulSet and the ordinal in the name of a pod.
#[must_use]
pub fn set_and_ordinal(pod: &str) -> Option<(&str, u32)> {
    let (set, ordinal) = pod.rsplit_once('-')?;
    Some((set, ordinal.parse().ok()?))
}

/// Whether this user is the controller's ServiceAccount, in whatever namespace the guardian is installed.
pub fn is_controller(user: &str) -> bool {
    user.strip_prefix("system:serviceaccount:").is_some_and(|account| account.ends_with(":guardian-controller"))
}

/// Init container that copies a shell into the pod, for images without one.
pub const INIT_SHELL: &str = "guardian-init-shell";
/// Init container that does the same for the commands of a drill.
pub const DRILL_SHELL: &str = "guardian-drill-shell";
/// The directory of that shell and its tools.
pub const SHELL_PATH: &str = "/guardian/shell";
/// The image from which `inject.shell` takes BusyBox, unless the user names another one.
pub const BUSYBOX_IMAGE: &str = "busybox:1.37-musl";
/// Init container that installs the runner in the pod.
pub const INIT: &str = "guardian-init";
/// Init container that runs the policy's `init` hook, with the application's image.
pub const INIT_HOOK: &str = "guardian-init-hook";
/// Sidecar that polls the policy's role and metrics, with the application's image; also the name of its port.
pub const AGENT: &str = "guardian-agent";
/// The guardian's init containers in their order: the last two need the runner that `guardian-init` installs.
pub const INIT_CONTAINERS: [&str; 4] = [INIT_SHELL, INIT, INIT_HOOK, AGENT];
/// The emptyDir with the runner; also the name of its mount.
pub const VOLUME: &str = "guardian";
/// Mount path of the emptyDir.
pub const MOUNT_PATH: &str = "/guardian";
/// Path of the runner in a container.
pub const RUNNER: &str = "/guardian/guardian-hook";
