//! Gives a policy that runs a released text the present commands where the old ones could destroy data, or are missing.
//!
//! These commands run only on request, with the permissions of whoever asks, so they need no approval.

use guardian_policy_text::programs;

use crate::parse::parse_whole;
use crate::tasks::{DUMP, INVENTORY, LOAD};
use crate::{Drill, Hook, Policy, Program};

impl Policy {
    /// A task for a restore or a proof. If the policy has a released built-in one, or its text has none, this is the present built-in
    /// one, with the user's settings. A task that the user has written or removed stays as it is.
    #[must_use]
    pub fn newest_task(&self, name: &str) -> Option<Hook> {
        let own = self.tasks.get(name).filter(|task| !task.snapshot).map(|task| &task.hook);
        self.upgraded(name, own).or_else(|| own.cloned())
    }

    /// The commands of `guardian drill`. The first released texts have none, so they get the present ones.
    #[must_use]
    pub fn drill_commands(&self) -> Option<Drill> {
        if let Some(own) = &self.drill {
            return Some(Drill::clone(own));
        }
        if self.origin.as_ref()?.old_text.as_ref()?.text.version > 1 {
            return None;
        }
        let mut drill = Drill::clone(self.present_built_in()?.drill.as_deref()?);
        drill.env.extend(self.settings_as_variables());
        Some(drill)
    }

    fn upgraded(&self, name: &str, own: Option<&Hook>) -> Option<Hook> {
        let old_text = self.origin.as_ref()?.old_text.as_ref()?;
        let mut released = parse_whole(&self.name, old_text.text.data()).ok()?;
        watch_programs(&mut released);
        let program = |policy: &Self, name: &str| -> Option<Program> { Some(policy.tasks.get(name)?.hook.program.clone()) };
        let is_unchanged = |name| program(self, name) == program(&released, name);
        // The built-in inventory would not describe what a user's own `load` restores.
        if !is_unchanged(name) || own.is_none() && !is_unchanged(LOAD) {
            return None;
        }
        let mut present = self.present_built_in()?;
        watch_programs(&mut present);
        let task = present.tasks.remove(name)?.hook;
        let mut hook = match (own, self.tasks.get(LOAD)) {
            (Some(own), _) => Hook { program: task.program, ..own.clone() },
            (None, Some(load)) => Hook { container: load.hook.container.clone(), env: load.hook.env.clone(), ..task },
            (None, None) => task,
        };
        for (variable, value) in self.settings_as_variables() {
            hook.env.entry(variable).or_insert(value);
        }
        Some(hook)
    }

    fn settings_as_variables(&self) -> Vec<(String, String)> {
        let Some((origin, engine)) = self.origin.as_ref().zip(self.engine()) else { return Vec::new() };
        origin.with.iter().filter_map(|(key, value)| Some((engine.card.with.get(key)?.variable.clone(), value.clone()))).collect()
    }
}

/// Makes a released `dump` or `inventory`, or an edited copy of one, fail when it calls a program that is missing or fails. Such a
/// script would go on with an empty answer.
pub(crate) fn watch_programs(policy: &mut Policy) {
    for name in [DUMP, INVENTORY] {
        if let Some(task) = policy.tasks.get_mut(name)
            && task.hook.is_built_in_backup_task()
            && let Program::Script { text, .. } = &mut task.hook.program
        {
            *text = programs::watched(text).into();
        }
    }
}
