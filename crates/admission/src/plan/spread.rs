//! `topologySpreadConstraints`: spreads the pods of a StatefulSet, if possible.

use serde_json::json;

use super::super::record::ScalarPath;
use super::draft::{Context, Draft};
use crate::json::Lookup as _;

const FIELD: &str = "topologySpreadConstraints";

/// Writes a constraint for each topology key of the policy if the user has set none at all: nothing is added to the user's own.
///
/// The constraint counts the pods that the StatefulSet selects. `ScheduleAnyway` never prevents a pod from being scheduled.
pub(super) fn change<'a>(cx: &Context<'a>, draft: &mut Draft) {
    let keys = &cx.policy.protect.spread;
    let selector = cx.set.selector().as_json();
    if keys.is_empty() || !selector.is_object() || selector.is_empty() {
        return;
    }
    let was = cx.was(&["spec", FIELD]);
    if !was.is_empty() {
        draft.warn(format!("{FIELD} keeps your own constraints; the policy would spread the pods over {}", keys.join(", ")));
        return;
    }
    let constraint = |key| {
        json!({
            "labelSelector": selector,
            "maxSkew": 1,
            "topologyKey": key,
            "whenUnsatisfiable": "ScheduleAnyway",
        })
    };
    let wrote = keys.iter().map(constraint).collect();
    draft.write(ScalarPath::Spec(FIELD.into()), was, wrote, FIELD);
}
