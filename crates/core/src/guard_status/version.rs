//! A StatefulSet between two versions of a built-in policy. The controller's hooks change at once, and those in the pods later.

use guardian_hook::protocol::{Installed, Program, SPEC_VARIABLE};
use guardian_objects::StatefulSet;

use crate::names;
use crate::policy::{Engine, Policy};

/// Says which hooks are of which version. Returns `None` if the template has those of the version that `from` names.
pub(super) fn mixed(set: &StatefulSet, policy: &Policy) -> Option<String> {
    let origin = policy.origin.as_ref()?;
    let init = set.pod_spec().init_containers().iter().find(|container| container.name() == names::INIT)?;
    let spec = init.env().iter().find(|variable| variable.name() == SPEC_VARIABLE)?;
    let installed = Installed::decode(spec.value().unwrap_or_default().as_bytes()).ok()?;
    let scripts = installed.hooks.iter().filter_map(|(hook, installed)| match &installed.program {
        Program::Script { name, text } => Some((hook.as_str(), (name.as_str(), text.as_str()))),
        Program::Command(_) => None,
    });
    let (hooks, scripts): (Vec<&str>, Vec<(&str, &str)>) = scripts.unzip();
    let is_current = |(name, text): &(&str, &str)| {
        let is_it =
            |program: &Program| matches!(program, Program::Script { name: own, text: same } if own == name && same == text);
        policy.programs().into_iter().any(|(_, program)| is_it(program))
    };
    if scripts.iter().all(is_current) {
        return None;
    }
    let name = origin.engine;
    let written = Engine::find(name)?.version_with(&scripts)?;
    (written != origin.version).then(|| {
        format!(
            "the controller runs the hooks of {name}@{}, but the pods still have {} of {name}@{written}",
            origin.version,
            hooks.join(" and ")
        )
    })
}
