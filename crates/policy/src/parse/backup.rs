//! Checks the key `backup`, and whether the rest of the policy can make such backups.

#[cfg(test)]
mod tests;

use std::time::Duration;

use guardian_objects::{is_dns_label, quantity};

use super::Check;
use super::scalars::whole;
use crate::problem::Problem;
use crate::schema::backup as schema;
use crate::tasks::{DUMP, LOAD, VERIFY};
use crate::written::value::{Scalar, Spanned};
use crate::{BACKUP_TIMEOUT, BackupPlan, Engine, Keep, Logic, Policy, Schedule};

const LONGEST_TIMEOUT: Duration = Duration::from_hours(7 * 24);
/// The bytes per second below which the guardian would take a dump for stalled.
const LEAST_RATE: u64 = 1_000_000;
/// The built-in policies whose first pod can load a backup alone.
const RESTORABLE: [&str; 5] = ["mongodb-basic", "mysql-basic", "postgres", "postgres-basic", "redis-basic"];

impl Check<'_> {
    /// `engine` is the built-in policy that the document names or copies.
    pub(super) fn backup(&mut self, written: Spanned<schema::Backup>, policy: &Policy, engine: Option<&Engine>) -> BackupPlan {
        self.require_tasks(&written, policy);
        self.require_database(&written.value, policy, engine);
        let backup = written.value;
        let skipped_proofs = backup.prove.filter(|prove| !prove.value);
        if skipped_proofs.is_some() {
            let keys = [
                ("proofSchedule", Spanned::place(&backup.proof_schedule)),
                ("keep", Spanned::place(&backup.keep)),
                ("pointInTime", Spanned::place(&backup.point_in_time)),
            ];
            self.not_here("backup", "prove: false", "nothing is deleted without a proof", &keys);
        }
        let timeout = self.duration("backup.timeout".to_owned(), backup.timeout, BACKUP_TIMEOUT, LONGEST_TIMEOUT);
        BackupPlan {
            repository: self.repository(backup.repository),
            schedule: backup.schedule.map(|text| self.backup_schedule("backup.schedule", text)),
            proof_schedule: backup.proof_schedule.map(|text| self.backup_schedule("backup.proofSchedule", text)),
            time_zone: backup.time_zone.map_or("UTC".to_owned(), |zone| self.time_zone("backup.timeZone".to_owned(), &zone)),
            skips_proofs: skipped_proofs.is_some(),
            keep: backup.keep.map(|keep| self.retention(keep.value)).unwrap_or_default(),
            point_in_time: self.backup_value("pointInTime", backup.point_in_time, "a number of days, such as 7d", days),
            restore_if_empty: backup.restore_if_empty.is_some_and(|wanted| wanted.value),
            timeout_seconds: timeout.as_secs().max(1),
            shrink_limit: self.backup_value("shrinkLimit", backup.shrink_limit, "a percentage from 0% to 99%", percentage),
            rate_limit: self.backup_value("rateLimit", backup.rate_limit, "at least 1M bytes per second, such as 20Mi", rate),
            without_volumes: self.volume_names("withoutVolumes", backup.without_volumes),
            data_volumes: self.volume_names("dataVolumes", backup.data_volumes),
        }
    }

    fn require_tasks(&mut self, written: &Spanned<schema::Backup>, policy: &Policy) {
        let has = |task| policy.tasks.contains_key(task);
        let at = written.referenced;
        self.needs("backup", at, has(DUMP), "backup", "the task `dump`. For a database without a dump, use a snapshot task");
        if has(DUMP) && written.value.prove.as_ref().is_none_or(|prove| prove.value) {
            self.needs("backup", at, has(LOAD) && has(VERIFY), "backup", "the tasks `load` and `verify`, or `prove: false`");
        }
    }

    fn require_database(&mut self, backup: &schema::Backup, policy: &Policy, engine: Option<&Engine>) {
        if let Some(at) = Spanned::place(&backup.point_in_time) {
            let is_postgres = engine.and_then(Engine::logic) == Some(Logic::Postgres);
            self.needs("backup.pointInTime", at, is_postgres, "pointInTime", "`from: postgres-basic` or `from: postgres`");
        }
        let Some(at) = backup.restore_if_empty.as_ref().filter(|key| key.value).map(|key| key.referenced) else { return };
        let mut needs = |is_there, needed| self.needs("backup.restoreIfEmpty", at, is_there, "restoreIfEmpty", needed);
        if !engine.is_some_and(|engine| RESTORABLE.contains(&engine.name)) {
            return needs(false, "`from` with postgres-basic, postgres, mysql-basic, mongodb-basic or redis-basic");
        }
        let hooks = &policy.hooks;
        let waits_if_empty = hooks.position.is_some() || hooks.start_wait().is_zero() && hooks.reports_empty_volume();
        needs(waits_if_empty, "the built-in hook `init`, which keeps an empty pod from starting");
        needs(hooks.bootstrap.is_none() && hooks.join.is_none(), "a policy without the hooks `bootstrap` and `join`");
        needs([LOAD, VERIFY].iter().all(|task| policy.tasks.contains_key(*task)), "the tasks `load` and `verify`");
    }

    fn repository(&mut self, text: Spanned<String>) -> String {
        if !text.value.split_once('/').is_some_and(|(namespace, name)| is_dns_label(namespace) && is_dns_label(name)) {
            let wanted = "the namespace and the name of the repository, such as backups/restic".to_owned();
            self.error("backup.repository", text.referenced, Problem::NotASetting { found: text.value.clone(), wanted });
        }
        text.value
    }

    fn backup_schedule(&mut self, path: &str, text: Spanned<String>) -> String {
        self.cron(path.to_owned(), text.referenced, &text.value);
        if Schedule::never_comes(&text.value) {
            let wanted = "a schedule that is due at some time".to_owned();
            self.error(path, text.referenced, Problem::NotASetting { found: text.value.clone(), wanted });
        }
        text.value
    }

    fn retention(&mut self, keep: schema::Keep) -> Keep {
        let mut count = |key: &str, number: Option<Spanned<u32>>| {
            let number = self.at_least_one(format!("backup.keep.{key}"), &number?);
            Some(u16::try_from(number).unwrap_or(u16::MAX))
        };
        Keep {
            days: count("days", keep.days),
            daily: count("daily", keep.daily),
            weekly: count("weekly", keep.weekly),
            monthly: count("monthly", keep.monthly),
        }
    }

    /// Reads the value of a key. `wanted` tells the author what `read` accepts.
    fn backup_value<T>(
        &mut self,
        key: &str,
        text: Option<Spanned<Scalar>>,
        wanted: &str,
        read: fn(&str) -> Option<T>,
    ) -> Option<T> {
        let text = text?;
        let value = read(&text.value.0);
        if value.is_none() {
            let problem = Problem::NotASetting { found: text.value.0, wanted: wanted.to_owned() };
            self.error(format!("backup.{key}"), text.referenced, problem);
        }
        value
    }

    fn volume_names(&mut self, key: &str, names: Option<Vec<Spanned<String>>>) -> Vec<String> {
        names.into_iter().flatten().enumerate().map(|(n, name)| self.label(format!("backup.{key}[{n}]"), name)).collect()
    }
}

fn days(text: &str) -> Option<u16> {
    u16::try_from(whole(text.strip_suffix('d')?)?).ok().filter(|days| *days > 0)
}

fn percentage(text: &str) -> Option<u8> {
    u8::try_from(whole(text.strip_suffix('%')?)?).ok().filter(|percent| *percent < 100)
}

fn rate(text: &str) -> Option<u64> {
    quantity::parse_bytes(text).filter(|bytes| *bytes >= LEAST_RATE)
}
