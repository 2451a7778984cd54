//! The mark on a PVC that holds the data of a member: the name of the StatefulSet, and the UID of the PVC. Backup tools and files write PVCs anew with all of
//! their annotations, so a mark counts only on the PVC for which it was written.

use guardian_lifecycle::Volume;
use guardian_objects::names;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde_json::{Value, json};

use crate::managers;

/// The StatefulSet whose member's data a PVC holds, if its mark counts.
pub fn member_of(claim: &ObjectMeta) -> Option<&str> {
    let counts = match annotation(claim, names::MEMBER_CLAIM) {
        Some(uid) => claim.uid.as_deref() == Some(uid),
        None => is_written_here(claim),
    };
    annotation(claim, names::MEMBER).filter(|_| counts)
}

/// The annotations that mark a PVC as that of a member of this StatefulSet.
pub fn annotations(set: &str, uid: &str) -> Value {
    json!({(names::MEMBER): set, (names::MEMBER_CLAIM): uid})
}

/// Lets a mark that does not count name no StatefulSet, before what shows that is dropped.
pub fn settle(claim: &mut ObjectMeta) {
    if member_of(claim).is_none()
        && let Some(mark) = claim.annotations.as_mut().and_then(|all| all.get_mut(names::MEMBER))
    {
        mark.clear();
    }
}

/// A PVC with the mark of another one was restored, whatever it contains now.
pub fn judged(claim: &ObjectMeta, volume: Volume) -> Volume {
    let is_restored = annotation(claim, names::MEMBER).is_some() && !volume.is_member;
    Volume { is_copy: volume.is_copy || is_restored, ..volume }
}

/// Earlier releases wrote no UID. Such a mark counts if the guardian has written it since the PVC was created, and if it was not part of the PVC from the beginning.
fn is_written_here(claim: &ObjectMeta) -> bool {
    let path = ["metadata", "annotations", names::MEMBER];
    let created = claim.creation_timestamp.as_ref();
    claim.managed_fields.is_none() || managers::ours(claim, &path).any(|entry| entry.time.as_ref() >= created)
}

fn annotation<'m>(claim: &'m ObjectMeta, name: &str) -> Option<&'m str> {
    claim.annotations.as_ref()?.get(name).map(String::as_str)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn claim(uid: Option<&str>, managers: &Value) -> ObjectMeta {
        let mut annotations = json!({(names::MEMBER): "redis"});
        json_patch::merge(&mut annotations, &json!({(names::MEMBER_CLAIM): uid}));
        let created = "2027-01-15T08:00:00Z";
        let claim = json!({"uid": "u", "creationTimestamp": created, "annotations": annotations, "managedFields": managers});
        serde_json::from_value(claim).unwrap()
    }

    #[test]
    fn a_mark_counts_only_on_the_claim_for_which_it_was_written() {
        let by = |manager: &str, time: &str| {
            let fields = json!({"f:metadata": {"f:annotations": {(format!("f:{}", names::MEMBER)): {}}}});
            json!([{"manager": manager, "operation": "Update", "time": time, "fieldsType": "FieldsV1", "fieldsV1": fields}])
        };
        let (before, later) = ("2027-01-15T07:00:00Z", "2027-01-15T08:00:09Z");
        for (uid, managers, counts) in [
            (Some("u"), by("kubectl-create", later), true),
            (Some("other"), by("guardian", later), false),
            // As earlier releases wrote it.
            (None, by("guardian", later), true),
            (None, Value::Null, true),
            // Written by a file, and by a backup tool that restores the managers, too.
            (None, by("kubectl-create", later), false),
            (None, by("guardian", before), false),
        ] {
            let mut claim = claim(uid, &managers);
            assert_eq!(member_of(&claim), counts.then_some("redis"), "{uid:?} {managers}");
            settle(&mut claim);
            assert_eq!(annotation(&claim, names::MEMBER), Some(if counts { "redis" } else { "" }));
        }
    }
}
