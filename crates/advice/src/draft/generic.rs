//! Writes a policy without scripts, for a StatefulSet that no built-in policy fits.

use guardian_objects::{names, yaml};
use guardian_policy::{API_VERSION, KIND};
use serde::Serialize;
use serde_json::{Value, json};
use serde_saphyr::FlowMap;

use super::selection::Selection;
use super::{Draft, Objects, config_map};

const ABOUT: &str = "\
This policy has no scripts. It updates and drains one pod at a time, broken pods first, and `guardian history` shows why pods have crashed.
It waits only for the readiness probe, so it does not know whether a member has caught up, or which one is the primary.
It makes no backups, and protects neither a PVC nor the namespace from deletion. To add hooks, see docs/guide/write-a-policy.md.";

/// What a user can switch on by removing the `#` in front of the lines that have no space after it.
const GROWTH: &str = r#"# The volume grows when it is 80 % full. That needs a StorageClass with allowVolumeExpansion, and costs money up to `max`.
#rules:
#- name: grow-the-disk
#  when: {usage: disk, above: 80%, for: 1m}
#  do: [resize]
#  resize: {disk: {max: 100Gi}}
"#;
/// The last of the skeleton's tasks.
const SNAPSHOTS: &str = r#"# Snapshots of the volumes need a VolumeSnapshotClass, and cost money, too. They have the data as a crash would leave it.
#  nightly: {snapshot: true, schedule: "0 3 * * *", keep: 7}
"#;

/// The commands that a policy can get, in the order in which to add them.
const SKELETON: &str = include_str!("skeleton.txt");

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Text<'a> {
    api_version: &'a str,
    kind: &'a str,
    #[serde(flatten)]
    selection: Selection<'a>,
    update: FlowMap<Value>,
    protect: Value,
}

/// `why` says why no built-in policy fits.
pub(super) fn draft(objects: &Objects<'_>, why: &str, rules: Option<&str>) -> Result<Draft, String> {
    let protect = json!({"priorityClassName": names::PRIORITY_CLASS, "quorum": "all-but-one", "disruptionBudget": true});
    let mut about = vec![format!("No built-in policy fits, because {why}.")];
    about.extend(ABOUT.lines().map(str::to_owned));
    about.extend(objects.remarks());
    let selection = Selection::of(objects);
    let update = FlowMap(json!({"strategy": "guarded"}));
    let mut text = yaml::of(&Text { api_version: API_VERSION, kind: KIND, selection, update, protect })
        .map_err(|error| error.to_string())?;
    if objects.set.claim_templates().is_empty() {
        text.push_str(SKELETON);
    } else {
        text.extend([rules.unwrap_or(GROWTH), SKELETON, SNAPSHOTS]);
    }
    let comments: String = about.iter().map(|line| format!("# {line}\n")).collect();
    let set = objects.set.name();
    let manifest = format!(
        "# Policy for the StatefulSet {set}. {}\n{comments}{}",
        objects.when_to_apply(true),
        config_map(objects.set, &text)?
    );
    Ok(Draft { engine: None, manifest, text: Some(text), warning: None })
}
