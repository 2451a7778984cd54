//! The built-in policy that a policy names in `from`, or of which it is a copy.

use std::collections::{BTreeMap, BTreeSet};

use guardian_objects::names::POLICY_KEY;
use guardian_policy_text::shared::SharedFunctions;

use super::numbered::Text;
use super::{Data, Engine, Policy, Program};

/// What a policy is made from.
#[derive(Clone, Debug, PartialEq)]
pub struct Origin {
    /// The name of the [`Engine`].
    pub engine: &'static str,
    /// The values of `with`. A copy has them as variables of its commands.
    pub with: BTreeMap<String, String>,
    /// With `from`: the engine's scripts that do not run, because the policy has others in their place.
    pub replaced: Vec<String>,
    /// The scripts that have the built-in text.
    pub(super) unchanged: BTreeSet<String>,
    /// Whether it is a copy from before `copyOf` whose scripts differ from the released ones. Its owner may have adapted them to a chart.
    pub(super) is_adapted_copy: bool,
    /// The released text that it runs, if it does not run the present one.
    pub(super) old_text: Option<OldText>,
}

/// A released text that a policy still runs.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct OldText {
    pub(super) text: &'static Text,
    /// Why a policy with `from` cannot run the present text. A copy has no such reason.
    pub(super) obstacle: Option<Obstacle>,
}

/// What keeps a numbered policy from running the present text.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Obstacle {
    /// The reason, as a clause.
    pub(super) why: String,
    /// What the policy's owner has to change, as a sentence without its full stop.
    pub(super) change: String,
}

impl Origin {
    /// Compares the scripts of a policy with those of the engine's ConfigMap `built_in`.
    pub(super) fn of(engine: &'static str, policy: &Policy, built_in: &Data) -> Self {
        let functions = SharedFunctions::of(built_in).unwrap_or_default();
        let is_unchanged = |(name, text): &(&str, &str)| {
            built_in.get(*name).is_some_and(|stored| functions.pieces(stored).collect::<String>() == *text)
        };
        let unchanged = policy.scripts().into_iter().filter(is_unchanged).map(|(name, _)| name.to_owned()).collect();
        Self { engine, with: BTreeMap::new(), replaced: Vec::new(), unchanged, is_adapted_copy: false, old_text: None }
    }

    /// The origin of a policy that says `copyOf`.
    pub(super) fn of_copy(engine: &'static Engine, policy: &Policy) -> Self {
        let mut origin = Self::of(engine.name, policy, engine.data());
        for (key, setting) in &engine.card.with {
            origin.with.extend(policy.variable(&setting.variable).map(|value| (key.clone(), value.clone())));
        }
        origin
    }

    /// Whether the policy runs a text of an earlier release.
    #[must_use]
    pub const fn has_old_text(&self) -> bool {
        self.old_text.is_some()
    }
}

impl Policy {
    /// The built-in policy that it is, or copies.
    #[must_use]
    pub fn engine(&self) -> Option<&'static Engine> {
        Engine::find(self.origin.as_ref()?.engine)
    }

    /// Its origin, if what the engine expects of a StatefulSet holds for this policy too. That is unknown for an adapted copy.
    #[must_use]
    pub fn unadapted_origin(&self) -> Option<&Origin> {
        self.origin.as_ref().filter(|origin| !origin.is_adapted_copy)
    }

    /// Whether it is, or copies, a built-in policy that leaves the cluster to the chart.
    #[must_use]
    pub fn is_basic(&self) -> bool {
        self.engine().is_some_and(Engine::is_basic)
    }

    /// Whether a program is not an unchanged script of the built-in policy.
    #[must_use]
    pub fn is_own(&self, program: &Program) -> bool {
        let Program::Script { name, .. } = program else { return true };
        self.origin.as_ref().is_none_or(|origin| !origin.unchanged.contains(name))
    }

    /// Whether the document of the built-in policy that it runs contains these words, before the user's changes.
    pub fn built_in_text_contains(&self, words: &str) -> bool {
        let Some(engine) = self.engine() else { return false };
        let old_text = self.origin.as_ref().and_then(|origin| origin.old_text.as_ref());
        let data = old_text.map_or_else(|| engine.data(), |old| old.text.data());
        data.get(POLICY_KEY).is_some_and(|document| document.contains(words))
    }

    /// The first value that a hook, a task or `role` has for a variable.
    fn variable(&self, name: &str) -> Option<&String> {
        let hooks = self.hooks.all().into_values().chain(self.tasks.values().map(|task| &task.hook));
        let mut environments = hooks.map(|hook| &hook.env).chain(self.role.iter().map(|role| &role.env));
        environments.find_map(|environment| environment.get(name))
    }
}
