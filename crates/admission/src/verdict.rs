//! The answer to a review.

use base64_simd::STANDARD;
use guardian_policy::Approval;
use jiff::SignedDuration;
use json_patch::Patch;
use serde::Serialize;

use super::edit::Edits;

/// Longest warning, in bytes. The API server truncates each warning to 256 bytes if all warnings of a response exceed 4 KiB, and
/// `kubectl` prints each on one line: this length is always shown in full, and still readable.
const MAX_WARNING: usize = 200;
/// Longest message of a denial, in bytes. Ten errors of a policy with their positions take at most 3 KiB, but the part of an unreadable
/// object that a parser quotes has no limit.
const MAX_MESSAGE: usize = 4 << 10;
/// Seconds after which a client may retry if it gets 429. Clients based on client-go retry ten times before they show the message,
/// that is for 10 s. If the role moves faster, the user sees nothing.
const RETRY_AFTER: u32 = 1;

/// The decision about a request, before it becomes JSON.
#[derive(Clone, Debug)]
pub struct Verdict {
    /// The decision.
    pub decision: Decision,
    /// The reason, from a fixed list.
    pub reason: Reason,
    /// The changes; empty unless the decision is [`Decision::Patched`].
    pub patch: Patch,
    /// Shown to the user by `kubectl`.
    pub warnings: Vec<String>,
    /// Names of the changes, for the audit trail.
    pub changes: Vec<&'static str>,
    /// What the user changes with this request, for the audit trail.
    pub edits: Edits,
    /// Name and revision of the policy that applied.
    pub policy: Option<(String, String)>,
    /// Something that the snapshot lacks. It may just be outdated, because policy, PriorityClass and StatefulSet are often applied
    /// together: a caller that can ask the cluster does so and decides again.
    pub question: Option<Question>,
    /// A wait to record before this denial is returned, unless the request is a dry run.
    pub wait: Option<Wait>,
    /// A requested number of replicas to record before the answer is returned, unless the request is a dry run.
    pub scale_in: Option<ScaleIn>,
    /// An approval to record before the answer is returned; if that fails, the request is denied.
    pub approval: Option<Approval>,
}

/// The wait of an eviction that starts with this request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    /// Name of its Lease.
    pub lease: String,
    /// The pod as `NAMESPACE/NAME`.
    pub holder: String,
    /// How long it lasts at most.
    pub most: SignedDuration,
    /// Its name in the audit trail.
    pub change: &'static str,
}

/// A number of replicas that was requested, to be recorded before the request is answered.
#[derive(Clone, Debug)]
pub struct ScaleIn {
    /// `metadata.uid` of the StatefulSet.
    pub set_uid: String,
    /// The StatefulSet as `NAMESPACE/NAME`.
    pub set: String,
    /// The number; `None` if an earlier request is taken back.
    pub replicas: Option<i64>,
    /// The number before.
    pub from: i64,
    /// `metadata.generation` of the stored StatefulSet.
    pub generation: Option<i64>,
    /// Whether the request also changes the template, which the API server has not validated yet.
    pub may_be_refused: bool,
    /// Whether the API server may ask again about the same request (`reinvocationPolicy`).
    pub may_repeat: bool,
    /// What else the request needs if this cannot be recorded.
    pub(super) rest: Patch,
}

/// A question that the cluster can answer if the snapshot cannot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Question {
    /// Is there a policy in the namespace that guards the StatefulSet, and is it approved?
    Policies,
    /// Is there a PriorityClass of this name?
    PriorityClass(String),
    /// What do the LimitRanges and ResourceQuotas of the request's namespace allow?
    Limits,
    /// Both of these at once. The limits are needed unless the policies have changed.
    PoliciesAndLimits,
    /// What is stored of the StatefulSet with this name? A request to scale contains only its replicas.
    Set(String),
    /// For which StatefulSet, and from which of its `volumeClaimTemplates`, is the request's PVC created?
    Claimant,
    /// Is the request's namespace being deleted, or on hold?
    Namespace,
    /// What is stored of the pod with this name?
    Pod(String),
    /// Has the wait begun for which this Lease is, and when?
    Wait(String),
    /// Which pods does the StatefulSet with this name have, and what does its ledger say?
    Members(String),
    /// Which StatefulSets does the group with this name have, with which members, and which of these wait for their eviction?
    Group(String),
    /// Which templates has the request's StatefulSet had?
    Revisions,
    /// What does the ledger of the StatefulSet with this name say?
    Ledger(String),
    /// What is in the ConfigMaps with these names, which configure the request's StatefulSet?
    ConfigMaps(Vec<String>),
    /// Which StatefulSets, PVCs and ledgers are beside the StatefulSet that the request creates or deletes?
    Surroundings,
    /// Which ledgers protect the request's namespace from deletion?
    Protection,
    /// Which StatefulSets of the namespace have CronJobs for backups that 0.4.0 or an earlier release has written?
    OldCronJobs,
    /// Is the guardian's controller there?
    Controller,
    /// May the user run commands in the pods of the request's namespace?
    MayExec,
}

/// The decision about a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// Allowed unchanged.
    Allowed,
    /// Allowed with changes.
    Patched,
    /// Denied.
    Denied {
        /// HTTP status that the API server returns to its client.
        code: u16,
        /// What is wrong, and what to do about it.
        message: String,
    },
}

/// The reason for a decision. Part of the audit trail's schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub enum Reason {
    /// A kind, operation or subresource that the guardian does not handle.
    NotOurs,
    /// No policy of the namespace guards this StatefulSet, and none did before.
    NoPolicy,
    /// The object is being deleted; for an eviction, its StatefulSet or namespace.
    Terminating,
    /// The object could not be read, and was allowed.
    Unreadable,
    /// The template has not changed, so nothing in it is changed.
    TemplateUnchanged,
    /// The template already contains everything that would be written.
    AlreadyInjected,
    /// The template contains everything of another revision: after an undo, or in a second call of the same admission.
    PinnedByRecord,
    /// The user's part of the template has not changed, and the guardian's part was restored. For a Service: the label in its selector was restored.
    Restored,
    /// The guardian's part was written into the template.
    Injected,
    /// No policy guards the StatefulSet any more, and the guardian's part was removed.
    Removed,
    /// The policy cannot be applied to this StatefulSet; the warnings say why.
    NotApplicable,
    /// A valid policy.
    ValidPolicy,
    /// A policy is deleted. That is never denied.
    PolicyDeleted,
    /// A ConfigMap without the policy label.
    NotAPolicy,
    /// An invalid policy.
    InvalidPolicy,
    /// A policy by a user who may not run commands in the pods of its namespace.
    NotApproved,
    /// A policy, an eviction, or a request that can destroy data, could not be checked in time.
    NotAnswered,
    /// A policy whose approval could not be recorded.
    NotRecorded,
    /// A policy that the CronJobs of a StatefulSet's backups could not read.
    BackupsCannotRead,
    /// The policy that would guard the StatefulSet is not approved; the StatefulSet is allowed unchanged.
    AwaitsApproval,
    /// The policy that was written into the StatefulSet cannot be read; what was written stays.
    PolicyUnreadable,
    /// No guard of the policy objects.
    NothingToGuard,
    /// The request scales below the policy's `minReplicas`.
    BelowMinReplicas,
    /// The request changes `spec.ordinals.start`, which would remove members without their `leave` hook.
    FirstOrdinalChanged,
    /// Only in trails of versions that let no more than one member leave at a time: the request was denied.
    ScaleInByMany,
    /// The number of replicas stays as it is until the members that a scale-in removes have left.
    MembersLeave,
    /// The number of replicas stays as it is until the `shutdown` hook has succeeded.
    ShutsDown,
    /// The policy denies the deletion of its StatefulSet, of its namespace, or of a PVC.
    DeletionDenied,
    /// The new pod template has a version or a data folder that the data cannot follow.
    DataCannotFollow,
    /// Kubernetes would delete the PVCs with the only copy of the data.
    DeletesData,
    /// A scale-in would leave no majority of the members.
    LosesMajority,
    /// A scale-in would remove a pod that has its own part of the data.
    LosesShard,
    /// A scale-out would put a separate, empty database behind the Service.
    SplitsData,
    /// A crash of the Redis would lose writes that its replicas have.
    CrashLosesWrites,
    /// A new StatefulSet would start empty in the place of its predecessor, or that would be deleted while its successor is empty.
    EmptySuccessor,
    /// A new StatefulSet names a policy that is not in force.
    PolicyNotInForce,
    /// The update strategy `Recreate` would stop all pods at once, although the policy updates them one at a time.
    StopsAllPods,
    /// The new image lacks programs without which the `init` of a full policy keeps each pod from starting.
    InitCannotRun,
    /// Would be denied if the StatefulSet or its namespace were not on hold.
    Held,
    /// A deletion that policies never deny: the pods stay, or Kubernetes itself deletes the dependents of a deleted owner.
    Exempt,
    /// A scale-in or eviction that was allowed because the stored StatefulSet could not be read.
    UnknownSet,
    /// An annotation that switches guards, or the label that enables a namespace, was added, changed or removed; `changes` says which.
    SwitchChanged,
    /// Eviction of a pod that does not belong to a guarded StatefulSet.
    NotGuarded,
    /// Eviction of a pod that is not ready, so it has no clients to protect.
    NotReady,
    /// Eviction of a pod without the role that the policy's `switchover` hook moves.
    WithoutRole,
    /// Eviction of a pod with the role, but without another replica that could take it over.
    OnlyReplica,
    /// Eviction of a pod that is gone or could not be read.
    UnknownPod,
    /// The eviction waits until the role has moved.
    HandingOver,
    /// The role did not move in time, and the pod is evicted with it.
    HandOverExpired,
    /// The hand-over could not be read or recorded, and the pod is evicted with its role.
    HandOverUnknown,
    /// The eviction waits until the `join` or `rejoin` of another member has ended.
    MembersRejoin,
    /// Kubernetes would replace a pod for an update, which the guardian does in its own order.
    GuardedUpdate,
    /// The same, but the guardian's controller is not there to do it.
    ControllerAway,
    /// A new PVC was given a larger size than its template has.
    VolumeSized,
    /// The API server has stopped waiting before there was a verdict.
    TooLate,
}

impl Verdict {
    /// Allowed unchanged.
    #[must_use]
    pub fn untouched(reason: Reason) -> Self {
        Self {
            decision: Decision::Allowed,
            reason,
            patch: Patch::default(),
            warnings: Vec::new(),
            changes: Vec::new(),
            edits: Edits::default(),
            policy: None,
            question: None,
            wait: None,
            scale_in: None,
            approval: None,
        }
    }

    /// Allowed with these changes, if there are any.
    pub(super) fn patched(reason: Reason, patch: Patch, changes: Vec<&'static str>) -> Self {
        let decision = if patch.is_empty() { Decision::Allowed } else { Decision::Patched };
        Self { decision, patch, changes, ..Self::untouched(reason) }
    }

    /// Denied, with an HTTP status for the client and a message that says what to do.
    #[must_use]
    pub fn deny(reason: Reason, code: u16, mut message: String) -> Self {
        cut(&mut message, MAX_MESSAGE);
        Self { decision: Decision::Denied { code, message }, ..Self::untouched(reason) }
    }

    /// Adds a warning.
    #[must_use]
    pub fn warn(mut self, warning: String) -> Self {
        self.warnings.push(warning);
        self
    }

    /// Truncates the warnings to [`MAX_WARNING`].
    pub(super) fn with_short_warnings(mut self) -> Self {
        self.warnings.iter_mut().for_each(|warning| cut(warning, MAX_WARNING));
        self
    }

    /// The `AdmissionReview` that answers the request `uid`.
    #[must_use]
    pub fn to_response(&self, uid: &str) -> Vec<u8> {
        let status = match &self.decision {
            Decision::Denied { code, message } => {
                let causes = [Cause { reason: "DisruptionBudget", message }];
                let details = (*code == 429).then_some(Details { retry_after_seconds: RETRY_AFTER, causes });
                Some(Status { code: *code, message, reason: status_reason(*code), details })
            }
            _ => None,
        };
        let encoded = || STANDARD.encode_to_string(serde_json::to_vec(&self.patch).unwrap_or_default());
        let patch = (!self.patch.is_empty()).then(|| EncodedPatch { patch_type: "JSONPatch", patch: encoded() });
        let response = Response { uid, allowed: status.is_none(), patch, status, warnings: &self.warnings };
        serde_json::to_vec(&Answer { api_version: "admission.k8s.io/v1", kind: "AdmissionReview", response }).unwrap_or_default()
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Answer<'a> {
    api_version: &'static str,
    kind: &'static str,
    response: Response<'a>,
}

#[derive(Serialize)]
struct Response<'a> {
    uid: &'a str,
    allowed: bool,
    #[serde(flatten)]
    patch: Option<EncodedPatch>,
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<Status<'a>>,
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    warnings: &'a [String],
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct EncodedPatch {
    patch_type: &'static str,
    patch: String,
}

/// Truncates a text to this many bytes and marks that with an ellipsis.
pub(super) fn cut(text: &mut String, most: usize) {
    if text.len() > most {
        text.truncate(text.floor_char_boundary(most - '…'.len_utf8()));
        text.push('…');
    }
}

/// The `metav1.StatusReason` for a code, so that clients handle the denial correctly.
fn status_reason(code: u16) -> &'static str {
    match code {
        422 => "Invalid",
        429 => "TooManyRequests",
        503 => "ServiceUnavailable",
        _ => "Forbidden",
    }
}

#[derive(Serialize)]
struct Status<'a> {
    code: u16,
    message: &'a str,
    reason: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    details: Option<Details<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Details<'a> {
    retry_after_seconds: u32,
    causes: [Cause<'a>; 1],
}

/// The cause that the API server itself gives if a PodDisruptionBudget forbids an eviction. Some autoscalers tell by it whether to try again.
#[derive(Serialize)]
struct Cause<'a> {
    reason: &'static str,
    message: &'a str,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::editor;

    #[test]
    fn a_text_is_cut_only_if_it_is_too_long() {
        for (length, end) in [(MAX_WARNING, "a"), (MAX_WARNING + 1, "…")] {
            let verdict = Verdict::untouched(Reason::NoPolicy).warn("a".repeat(length)).with_short_warnings();
            assert!(verdict.warnings[0].len() <= MAX_WARNING && verdict.warnings[0].ends_with(end), "{length}");
        }
    }

    #[test]
    fn an_answer_has_what_was_decided_and_nothing_else() {
        let answer = |verdict: &Verdict| String::from_utf8(verdict.to_response("u\"1")).unwrap();
        let start = r#"{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","response":{"uid":"u\"1","allowed":"#;
        let allowed = Verdict::untouched(Reason::NoPolicy);
        assert_eq!(answer(&allowed), format!("{start}true}}}}"));

        let mut patched = allowed.warn("one\n".to_owned()).warn("two".to_owned());
        patched.patch.0.push(editor::add(&["spec"], serde_json::json!(1)));
        let patch = STANDARD.encode_to_string(r#"[{"op":"add","path":"/spec","value":1}]"#);
        let warnings = r#""warnings":["one\n","two"]"#;
        assert_eq!(answer(&patched), format!(r#"{start}true,"patchType":"JSONPatch","patch":"{patch}",{warnings}}}}}"#));

        let denied = Verdict::deny(Reason::HandingOver, 429, "\"later\"".to_owned()).warn("why".to_owned());
        let cause = r#"{"reason":"DisruptionBudget","message":"\"later\""}"#;
        let details = format!(r#"{{"retryAfterSeconds":1,"causes":[{cause}]}}"#);
        let status = format!(r#"{{"code":429,"message":"\"later\"","reason":"TooManyRequests","details":{details}}}"#);
        assert_eq!(answer(&denied), format!(r#"{start}false,"status":{status},"warnings":["why"]}}}}"#));
    }
}
