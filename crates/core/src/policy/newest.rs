//! The newest versions of the built-in tasks that restore a backup, and of the command that removes a reserve.
//!
//! A user who keeps a released policy version must not keep a `load` that can destroy data. These tasks run only on request, with the
//! permissions of whoever asks, so they need no approval.

use super::tasks::LOAD;
use super::{Engine, Hook, Policy, Poll, Program, parse};
use crate::names::REMOVE_RESERVE_VARIABLE;

impl Policy {
    /// A task for a restore or a proof. If the policy has the built-in one, or its version has none, this is the newest built-in one,
    /// with the user's settings. A task that the user has written or removed stays as it is.
    #[must_use]
    pub fn newest_task(&self, name: &str) -> Option<Hook> {
        let own = self.tasks.get(name).filter(|task| !task.snapshot).map(|task| &task.hook);
        self.upgraded(name, own).or_else(|| own.cloned())
    }

    /// The command that removes the reserve. A built-in policy has one also after its owner has left `reserve` out, or has gone back
    /// to an earlier version. It only takes back what an approved policy has done.
    #[must_use]
    pub fn reserve_removal(&self) -> Option<Poll> {
        let built_in = || {
            let engine = Engine::find(self.engine()?.0)?;
            parse(&self.name, engine.data(engine.card.versions.len())?).ok()?.reserve
        };
        let mut command = Poll::clone(&*self.reserve.clone().or_else(built_in)?);
        command.env.insert(REMOVE_RESERVE_VARIABLE.to_owned(), "true".to_owned());
        Some(command)
    }

    fn upgraded(&self, name: &str, own: Option<&Hook>) -> Option<Hook> {
        let (engine, version) = self.engine().and_then(|(name, version)| Some((Engine::find(name)?, version)))?;
        let built_in = |version| parse(&self.name, engine.data(version)?).ok();
        let (released, newest) = (built_in(version)?, built_in(engine.card.versions.len())?);
        let program = |policy: &Self, name: &str| -> Option<Program> { Some(policy.tasks.get(name)?.hook.program.clone()) };
        let is_unchanged = |name| program(self, name) == program(&released, name);
        // The built-in inventory would not describe what a user's own `load` restores.
        if !is_unchanged(name) || own.is_none() && !is_unchanged(LOAD) {
            return None;
        }
        let task = newest.tasks.get(name)?.hook.clone();
        let mut hook = match (own, self.tasks.get(LOAD)) {
            (Some(own), _) => Hook { program: task.program, ..own.clone() },
            (None, Some(load)) => Hook { container: load.hook.container.clone(), env: load.hook.env.clone(), ..task },
            (None, None) => task,
        };
        let values = self.origin.iter().flat_map(|origin| &origin.with);
        for (setting, value) in values.filter_map(|(key, value)| Some((engine.card.with.get(key)?, value))) {
            hook.env.entry(setting.variable.clone()).or_insert_with(|| value.clone());
        }
        Some(hook)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::backup::{DUMP, INVENTORY, VERIFY};
    use crate::names::POLICY_KEY;
    use crate::policy::written_out;

    fn data(body: &str) -> BTreeMap<String, String> {
        BTreeMap::from([(
            POLICY_KEY.to_owned(),
            format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{body}\n"),
        )])
    }

    fn policy(body: &str) -> Policy {
        parse("db", &data(body)).unwrap()
    }

    #[test]
    fn every_version_and_its_written_out_copy_restore_with_the_newest_tasks() {
        for engine in Engine::all() {
            let with: Vec<String> = engine.card.with.iter().map(|(key, setting)| format!("{key}: {}", setting.example)).collect();
            let body = |version: usize| format!("from: {}@{version}\nwith: {{{}}}", engine.name, with.join(", "));
            let newest = policy(&body(engine.card.versions.len()));
            let Some(expected) = newest.tasks.get(LOAD) else { continue };
            for version in 1..engine.card.versions.len() {
                let (short, long) = (policy(&body(version)), parse("db", &written_out(&data(&body(version))).unwrap()).unwrap());
                for task in [DUMP, LOAD, VERIFY, INVENTORY] {
                    let hook = short.newest_task(task).unwrap();
                    assert_eq!(hook.program, newest.tasks[task].hook.program, "{}@{version} {task}", engine.name);
                    assert!(expected.hook.env.iter().all(|(name, value)| hook.env.get(name) == Some(value)), "{}", engine.name);
                }
                assert_eq!(long.newest_task(LOAD).unwrap().program, expected.hook.program, "{}@{version}", engine.name);
            }
        }
    }

    #[test]
    fn what_the_user_has_written_stays() {
        let tuned = policy("from: postgres-basic@1\ntasks: {load: {timeout: 1m, env: {PGUSER: admin}}}");
        assert_eq!(tuned.newest_task(LOAD).unwrap().timeout.as_secs(), 60);
        assert_eq!(tuned.newest_task(INVENTORY).unwrap().env["PGUSER"], "admin");
        let own = policy("from: postgres-basic@1\ntasks: {load: {command: [mine]}}");
        assert_eq!((own.newest_task(LOAD).as_ref(), own.newest_task(INVENTORY)), (Some(&own.tasks[LOAD].hook), None));
        assert_eq!(policy("from: postgres-basic@1\nwithout: [tasks.load]").newest_task(LOAD), None);
        assert_eq!(policy("tasks: {dump: {command: [mine]}}").newest_task(LOAD), None);
    }
}
