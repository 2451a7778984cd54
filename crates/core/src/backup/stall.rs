//! How long a dump waits for a repository that takes nothing.

use std::time::Duration;

use crate::policy::{Hook, Logic, Policy};
use crate::recognition::Database;

/// The variable of the task `dump` with the seconds for which it may block the application.
pub const MAY_BLOCK_VARIABLE: &str = "DUMP_MAY_BLOCK";

/// The limit for a dump behind whose locks the application can wait.
const WITH_LOCKS: Duration = Duration::from_mins(1);
/// restic takes nothing while it uploads up to 80 MiB, which takes this long at 1 Mbit/s.
const WITHOUT_LOCKS: Duration = Duration::from_mins(11);

/// The time after which the dump is ended. The built-in dump of PostgreSQL ends by itself when it blocks a statement.
#[must_use]
pub fn patience(policy: &Policy, dump: &Hook) -> Duration {
    let database = policy.engine().and_then(|engine| Database::of_engine(engine.name)).filter(|_| dump.is_built_in_backup_task());
    let may_block = database.is_none_or(|database| database.has(Logic::MySql) || database.has(Logic::Galera));
    let allowed = dump.env.get(MAY_BLOCK_VARIABLE).and_then(|seconds| seconds.parse().ok()).map(Duration::from_secs);
    allowed.unwrap_or_default().max(if may_block { WITH_LOCKS } else { WITHOUT_LOCKS })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dump_that_can_block_the_application_waits_a_minute_unless_its_policy_allows_more() {
        for (text, seconds) in [
            ("from: mysql-basic", 60),
            ("from: galera-basic", 60),
            ("tasks: {dump: {command: [own]}}", 60),
            ("from: mysql-basic\ntasks: {dump: {env: {DUMP_MAY_BLOCK: '600'}}}", 600),
            ("from: postgres-basic", 660),
            ("from: redis-basic", 660),
        ] {
            let document = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{text}");
            let policy = crate::policy::parse("db", &[("policy.yaml".to_owned(), document)].into()).unwrap();
            assert_eq!(patience(&policy, &policy.tasks["dump"].hook).as_secs(), seconds, "{text}");
        }
    }
}
