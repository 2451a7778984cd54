//! A volume is known by what it is, whatever its PVC is named, and whichever annotations that has.

use guardian_objects::names;
use guardian_testing::{Stage, play};
use serde_json::{Value, json};

const POLICY: &str = "hooks: {bootstrap: {command: [bootstrap]}, join: {command: [join]}}\n";

/// Applies a StatefulSet whose first PVC is already there, as one file with both would do.
fn applied_with(stage: &Stage, claim: &Value) {
    stage.enable();
    stage.apply_policy(POLICY);
    stage.api.put("v1", "persistentvolumeclaims", "shop", "data-redis-0", claim);
    stage.apply_set_with_claims(2);
}

#[test]
fn no_hook_runs_on_a_volume_with_the_mark_of_another_one_before_a_person_has_said_whose_data_it_has() {
    let by_file = json!([{"manager": "kubectl-create", "operation": "Update", "fieldsType": "FieldsV1", "fieldsV1": {}}]);
    for metadata in [
        json!({"annotations": {(names::MEMBER): "redis", (names::MEMBER_CLAIM): "another"}}),
        json!({"annotations": {(names::MEMBER): "redis"}, "managedFields": by_file}),
    ] {
        let stage = play(async |stage| {
            applied_with(&stage, &json!({"metadata": metadata}));
            stage.until_said("UnknownHistory").await;
            stage.assert_silence().await;
        });
        assert_eq!(stage.hooks(), [""; 0], "{metadata}");
    }
}
