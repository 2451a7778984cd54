//! `topologySpreadConstraints`: spreads the pods of a StatefulSet, if possible.

use serde_json::{Value, json};

use super::super::record::ScalarPath;
use super::super::tree::Tree;
use super::draft::{Context, Draft};

const FIELD: &str = "topologySpreadConstraints";

/// Writes a constraint for each topology key of the policy if the user has set none at all: nothing is added to the user's own.
///
/// The constraint counts the pods that the StatefulSet selects. `ScheduleAnyway` never prevents a pod from being scheduled.
pub(super) fn change<'a>(cx: &Context<'a>, draft: &mut Draft<'a>) {
    let keys = &cx.policy.protect.spread;
    let selector = cx.set.selector().filter(|_| !keys.is_empty()).and_then(|s| serde_json::from_str::<Value>(s.text()).ok());
    let Some(selector) = selector.filter(|s| s.as_object().is_some_and(|s| !s.is_empty())) else { return };
    let was = cx.was(&["spec", FIELD]);
    if !was.view().is_empty() {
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
    let wrote = Tree::from(&keys.iter().map(constraint).collect::<Value>());
    draft.write(ScalarPath::Spec(FIELD.into()), was, wrote, FIELD);
}
