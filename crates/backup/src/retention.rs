//! Which backups are deleted after a successful proof.

use std::collections::BTreeMap;

use guardian_ledger::State;
use guardian_policy::Keep;
use jiff::SignedDuration;
use jiff::civil::Date;
use jiff::tz::TimeZone;

use super::stored::{Backup, regular};

/// Gives all dates of a day, week or month the same numbers.
type Period = fn(Date) -> (i16, i16);

/// The backups that are deleted now that `proven` is proven. These are never among them: the proven backup and newer ones, the backups of
/// other installations and of replaced data, and any backup while the database may have lost data.
#[must_use]
pub fn expired<'b>(backups: &'b [Backup], proven: &Backup, keep: Keep, state: &State) -> Vec<&'b Backup> {
    if keep == Keep::default() || state.doubts_data() {
        return Vec::new();
    }
    let is_candidate =
        |backup: &&Backup| backup.data.installation == proven.data.installation && backup.data.time <= proven.data.time;
    let mut expired: Vec<&Backup> = regular(backups).filter(is_candidate).collect();
    let periods: [(Option<u16>, Period); 3] = [
        (keep.daily, |date| (date.year(), date.day_of_year())),
        (keep.weekly, |date| (date.iso_week_date().year(), date.iso_week_date().week().into())),
        (keep.monthly, |date| (date.year(), date.month().into())),
    ];
    let kept: Vec<&Backup> = periods.into_iter().flat_map(|(count, period)| one_of_each(&expired, period, count)).collect();
    let whole_days = SignedDuration::from_hours(24 * i64::from(keep.days.unwrap_or_default()));
    expired.retain(|backup| proven.data.time.duration_since(backup.data.time) > whole_days && !kept.contains(backup));
    expired
}

/// For each of the last periods, its last proven backup, or else its last one.
fn one_of_each<'b>(backups: &[&'b Backup], period: Period, count: Option<u16>) -> Vec<&'b Backup> {
    let mut best: BTreeMap<(i16, i16), &Backup> = BTreeMap::new();
    for backup in backups {
        let so_far = best.entry(period(backup.data.time.to_zoned(TimeZone::UTC).date())).or_insert(backup);
        let trust = |backup: &Backup| (backup.is_proven, !backup.was_suspect);
        if trust(backup) >= trust(so_far) {
            *so_far = backup;
        }
    }
    best.into_values().rev().take(count.unwrap_or_default().into()).collect()
}

#[cfg(test)]
mod tests {
    use guardian_ledger::{DataLoss, Load, Suspicion};

    use super::super::stored::history;
    use super::*;

    const WEEK: Keep = Keep { days: Some(7), daily: None, weekly: None, monthly: None };

    /// The backups that stay, after a proof of the last one with the word `proven`.
    fn kept(backups: &str, keep: Keep, state: &State) -> String {
        let backups = history(backups);
        let expired = expired(&backups, backups.iter().rfind(|backup| backup.is_proven).unwrap(), keep, state);
        Vec::from_iter(backups.iter().filter(|backup| !expired.contains(backup)).map(|backup| backup.id.as_str())).join(" ")
    }

    #[test]
    fn only_older_regular_backups_of_the_same_installation_expire() {
        let backups = "1 b 1; 1.5 a 1 replaced; 2 a 1; 3 a 1; 10 a 1 proven; 30 a 1";
        assert_eq!(kept(backups, WEEK, &State::default()), "b1 a1.5 a3 a10 a30");
        assert_eq!(kept(backups, Keep { daily: Some(1), ..Keep::default() }, &State::default()), "b1 a1.5 a10 a30");
    }

    #[test]
    fn nothing_expires_without_a_rule_or_while_data_may_be_lost() {
        let [mut suspect, mut incomplete, mut lost] = [(); 3].map(|()| State::default());
        suspect.content.suspicion = Some(Suspicion::default());
        incomplete.content.incomplete = Some(Load::default());
        lost.data.loss = Some(DataLoss::default());
        for (keep, state) in [(Keep::default(), State::default()), (WEEK, suspect), (WEEK, incomplete), (WEEK, lost)] {
            assert_eq!(kept("1 a 1; 30 a 1 proven", keep, &state), "a1 a30", "{state:?}");
        }
    }

    #[test]
    fn days_weeks_and_months_keep_their_last_backup_also_when_retention_runs_every_day() {
        let keep = Keep { days: None, daily: Some(3), weekly: Some(3), monthly: Some(3) };
        let mut backups = Vec::new();
        for day in 1..=100 {
            backups.extend(history(&format!("{day} a 1; {day}.5 a 1 proven")));
            let expired: Vec<Backup> =
                expired(&backups, backups.last().unwrap(), keep, &State::default()).into_iter().cloned().collect();
            backups.retain(|backup| !expired.contains(backup));
        }
        let dates: Vec<String> = backups.iter().map(|backup| backup.data.time.strftime("%a %m-%d %H").to_string()).collect();
        let expected = ["Sun 02-28", "Sun 03-28", "Wed 03-31", "Sun 04-04", "Thu 04-08", "Fri 04-09", "Sat 04-10"];
        assert_eq!(dates, expected.map(|date| format!("{date} 15")));
    }

    #[test]
    fn a_period_keeps_a_proven_backup_rather_than_a_later_one() {
        let keep = Keep { monthly: Some(3), ..Keep::default() };
        let backups = "5 a 1 proven; 20 a 1; 35 a 1; 40 a 1 suspect; 70 a 1 proven";
        assert_eq!(kept(backups, keep, &State::default()), "a5 a35 a70");
    }
}
