//! Finds an image in which the `init` of a full policy cannot run, so that no pod would start.
//!
//! That hook creates the data or chooses the role, so the runner must not skip it. A new StatefulSet therefore stays unguarded, and a guarded
//! one cannot move to such an image.

use crate::stateful_set::template_of;
use guardian_hook::protocol::Program;
use guardian_objects::Container;
use guardian_policy::{OnFailure, Policy};
use guardian_recognition::MissingPrograms;

use super::record::record;
use super::review::{Review, Verb};
use super::shape;
use super::template::{is_named, items};
use guardian_objects::StatefulSet;

/// Why the pods of this StatefulSet would not start with the policy, and what to do.
pub(super) fn of_set(policy: &Policy, set: &StatefulSet) -> Option<String> {
    let init = BlockingInit::of(policy)?;
    let mut containers = items(template_of(set)?, "containers");
    let container = containers.find(|container| init.container.is_none_or(|name| is_named(container, name)))?;
    init.obstacle(Container::from_json_ref(container))
}

/// Why the blocking `init` of a policy cannot run with the containers of a stored StatefulSet.
pub(super) fn of_containers(policy: &Policy, containers: &[Container]) -> Option<String> {
    let init = BlockingInit::of(policy)?;
    init.obstacle(containers.iter().find(|container| init.container.is_none_or(|name| container.name() == name))?)
}

/// The message if this request would move a guarded StatefulSet to such an image.
pub(super) fn denial(review: &Review<'_>, policy: &Policy) -> Option<String> {
    let is_update = review.verb == Verb::Update && review.subresource.is_none();
    let old = review.old_set().ok().filter(|_| is_update)??;
    let new = review.set().ok()??;
    let why = of_set(policy, new).filter(|_| of_set(policy, old).is_none())?;
    let template = template_of(old).filter(|template| shape::TEMPLATE.check(template).is_ok())?;
    let is_guarded = record(template).is_some();
    is_guarded.then(|| format!("no new pod of StatefulSet {} would start, because {why}", new.name()))
}

/// The `init` of a full built-in policy, as long as its owner has replaced neither the script nor `onFailure: block`.
struct BlockingInit<'p> {
    policy: &'p Policy,
    script: &'p str,
    container: Option<&'p str>,
}

impl<'p> BlockingInit<'p> {
    fn of(policy: &'p Policy) -> Option<Self> {
        policy.engine().filter(|engine| !engine.is_basic())?;
        let hook = policy.hooks.init.as_ref().filter(|hook| hook.on_failure == OnFailure::Block)?;
        let Program::Script { text, .. } = &hook.program else { return None };
        let is_built_in = !policy.is_own(&hook.program);
        let container = hook.container.as_deref().or(policy.container.as_deref());
        is_built_in.then_some(Self { policy, script: text, container })
    }

    fn obstacle(&self, container: &Container) -> Option<String> {
        let missing = MissingPrograms::despite(self.policy, container).filter(|missing| missing.is_certain)?;
        let mut words = self.script.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        let is_called = words.any(|word| missing.includes(word));
        is_called.then(|| format!("the hook init cannot run in an image without {missing}: {}", missing.remedy()))
    }
}
