//! Recognises the built-in scripts for backups, and protects those of released policy versions from a missing program.

use guardian_policy_text::programs;

use super::contents::HEADER;
use super::{DUMP, INVENTORY};
use crate::policy::{Hook, Program};

/// A function that only PostgreSQL's `inventory` has. That script lacks the header of a dump, which all other built-in ones define.
const IN_POSTGRES_INVENTORY: &str = "list_comparable_properties() {";

/// Whether a backup task runs a built-in script, or a copy of one.
#[must_use]
pub fn is_built_in(task: &Hook) -> bool {
    task.mentions(&[&format!("HEADER='{HEADER}'"), IN_POSTGRES_INVENTORY])
}

/// Makes a built-in `dump` or `inventory` fail when it calls a program that is missing or fails. The scripts of earlier policy versions
/// go on with an empty answer, and some discard the shell's complaint. The policy itself stays as it is.
#[must_use]
pub fn with_watched_programs(name: &str, mut task: Hook) -> Hook {
    if [DUMP, INVENTORY].contains(&name)
        && is_built_in(&task)
        && let Program::Script { text, .. } = &mut task.program
    {
        *text = programs::watched(text);
    }
    task
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::{Engine, parse};

    #[test]
    fn the_dump_of_each_version_watches_its_programs_once() {
        for name in ["postgres-basic", "mysql-basic", "galera-basic", "mongodb-basic", "redis-basic"] {
            let engine = Engine::find(name).unwrap();
            for version in 1..=engine.card.versions.len() {
                let policy = parse(name, engine.data(version).unwrap()).unwrap();
                assert!(is_built_in(&policy.newest_task(INVENTORY).unwrap()), "{name}@{version}");
                let dump = with_watched_programs(DUMP, policy.tasks[DUMP].hook.clone());
                let Program::Script { text, .. } = dump.program else { panic!("{name}@{version} has no script") };
                assert_eq!(text.matches("\nuse_programs '").count(), 1, "{name}@{version}");
            }
        }
    }
}
