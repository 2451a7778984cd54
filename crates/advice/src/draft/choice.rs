//! Chooses the built-in policy for a StatefulSet, or checks the one that `--for` names.

use guardian_objects::{StatefulSet, names};
use guardian_policy::Engine;
use guardian_recognition::{Arrangement, Recognised};

use super::{Choice, Objects, short};

/// Chooses the full policy only where nothing else forms the cluster, and the StatefulSet has all that it needs. A basic policy changes no data,
/// so it is the choice in every doubt. The error is a clause that says why none fits.
pub(super) fn automatic(objects: &Objects<'_>) -> Result<Choice, String> {
    let found = objects.recognised().map_err(|unknown| unknown.to_string())?;
    // A full policy would make a database of its own out of a part of one.
    let full = found.full().filter(|_| objects.group().is_empty());
    let is_part = found.arrangement == Arrangement::Nobody && !objects.group().is_empty();
    let arrangement = if is_part { String::new() } else { format!(", and {}", found.arrangement) };
    let mut remarks = vec![format!("It runs {}{arrangement}.", found.database.title())];
    match (full, &found.arrangement) {
        (Some(full), Arrangement::Nobody) => match doubt(full, &found, objects) {
            None => return Ok(Choice { engine: full, remarks: vec![forms_cluster(&found)] }),
            Some(doubt) => remarks = vec![format!("{doubt} To have the guardian form the cluster, use `--for {}`.", full.name)],
        },
        (Some(full), _) => {
            remarks.push(format!("This policy has no failover. `guardian new --for {}` writes one that has.", full.name));
        }
        (None, _) => {}
    }
    Ok(Choice { engine: found.basic()?, remarks })
}

/// A full policy makes the other pods copies of the first one, which the manifests cannot show to be wanted.
fn forms_cluster(found: &Recognised<'_>) -> String {
    let basic = found.basic().map(|basic| format!(" If the pods are meant to be independent, use `--for {}`.", basic.name));
    format!("Nothing in the manifests makes the pods a cluster, so this policy does.{}", basic.unwrap_or_default())
}

/// Why the full policy is not chosen, although nothing is seen to form the cluster.
fn doubt(full: &'static Engine, found: &Recognised<'_>, objects: &Objects<'_>) -> Option<String> {
    if let Some(map) = found.settings.unseen.first() {
        return Some(format!(
            "The ConfigMap {map} was not found, so this policy assumes that the pods form their cluster themselves."
        ));
    }
    if objects.has_pods() && !has_full_policy(objects.set) {
        return Some("The pods are running and may have different data, so this policy does not connect them.".to_owned());
    }
    let is_wanted = !full.card.frozen || has_full_policy(objects.set);
    (!is_wanted || !short::fits(full, objects))
        .then(|| "Nothing in the manifests is seen to make the pods a cluster, and this policy does not either.".to_owned())
}

fn has_full_policy(set: &StatefulSet) -> bool {
    let mut init_containers = set.pod_spec().init_containers().iter();
    // The `init` of a basic policy does not wait for the controller.
    init_containers.any(|container| container.name() == names::INIT_HOOK && container.command().contains(&"--wait"))
}

/// Checks the policy that the user has named. Who asks for all scripts (`is_full`) can adapt them, and is only told of a conflict.
pub(super) fn named(engine: &'static Engine, objects: &Objects<'_>, is_full: bool) -> Result<Choice, String> {
    let refusal = |why: &str| format!("{} does not fit StatefulSet {}, because {why}", engine.name, objects.set.name());
    if let Some(runs) = guardian_recognition::another_database(engine.name, objects.set) {
        return Err(format!("{}{}", refusal(&format!("it runs {runs}")), instead(objects)));
    }
    let conflict = objects.recognised().ok().and_then(|found| found.conflict(engine.name));
    let remarks = match conflict {
        Some(why) if is_full => vec![format!("Adapt the scripts before you apply them: {}.", refusal(&why))],
        Some(why) => return Err(format!("{}{}", refusal(&why), instead(objects))),
        None => {
            let other = automatic(objects).ok().filter(|other| other.engine.name != engine.name);
            let other = other.filter(|other| !short::fits(engine, objects) && short::fits(other.engine, objects));
            other
                .map(|other| format!("`--for {}` fits this StatefulSet without a change.", other.engine.name))
                .into_iter()
                .collect()
        }
    };
    Ok(Choice { engine, remarks })
}

/// The end of a refusal: what would fit.
fn instead(objects: &Objects<'_>) -> String {
    let Ok(choice) = automatic(objects) else { return String::new() };
    let shell = if objects.lacks_shell() { ", and adds the shell that the image lacks" } else { "" };
    format!(". Without --for, `guardian new` chooses {}{shell}", choice.engine.name)
}
