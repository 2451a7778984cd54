//! Schedules, as a CronJob understands them.

use croner::Cron;
use croner::parser::{CronParser, Seconds, Year};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use serde_saphyr::Location;

use super::Check;
use super::scalars::duration;
use crate::hook::Schedule;
use crate::problem::Problem;

/// The last minute, hour, day of a month, month and day of a week.
const LAST: [u8; 5] = [59, 23, 31, 12, 6];

/// The times of a schedule.
enum Times {
    /// Those of a clock and a calendar.
    Clock(Box<Cron>),
    /// One after the other, with so many seconds between them.
    Every(i64),
}

impl Times {
    /// Reads a schedule, or says what is wrong with it.
    fn read(text: &str) -> Result<Self, String> {
        if let Some(every) = text.trim().strip_prefix("@every ") {
            let seconds = duration(every.trim()).and_then(|every| i64::try_from(every.as_secs()).ok()).filter(|every| *every > 0);
            return seconds
                .map(Self::Every)
                .ok_or_else(|| "`@every` needs a time of at least 1s, such as `@every 5m`".to_owned());
        }
        let parser = CronParser::builder().seconds(Seconds::Disallowed).year(Year::Disallowed).build();
        parser.parse(&plain(text)).map(|cron| Self::Clock(Box::new(cron))).map_err(|error| error.to_string())
    }
}

/// The same schedule in words that `croner` understands as Kubernetes does: `*/1` and `?` are `*`, and `5/15` begins at 5.
fn plain(text: &str) -> String {
    let fields: Vec<&str> = text.split_whitespace().collect();
    if fields == ["@midnight"] {
        return "@daily".to_owned();
    }
    if fields.len() != LAST.len() {
        return text.to_owned();
    }
    let part = |part: &str, last: u8| match part.split_once('/') {
        Some((first, step)) if !first.is_empty() && !first.contains(['-', '*', '?']) => format!("{first}-{last}/{step}"),
        _ => part.replace('?', "*"),
    };
    let field = |(field, last): (&str, u8)| {
        let parts: Vec<String> = field.split(',').map(|text| part(text, last)).collect();
        if parts.iter().any(|part| part == "*" || part == "*/1") { "*".to_owned() } else { parts.join(",") }
    };
    fields.into_iter().zip(LAST).map(field).collect::<Vec<_>>().join(" ")
}

impl Schedule {
    /// Whether a valid schedule has no time at all. People write the 31st of February for a job that they only start by hand.
    pub fn never_comes(text: &str) -> bool {
        let start = Timestamp::UNIX_EPOCH.to_zoned(TimeZone::UTC);
        matches!(Times::read(text), Ok(Times::Clock(cron)) if cron.find_next_occurrence(&start, false).is_err())
    }

    /// Its first time after `after`, and the latest one up to `now` if that has passed. `None` if there is no such time, such as the 30th of February.
    pub fn times(&self, after: Timestamp, now: Timestamp) -> Option<(Timestamp, Timestamp)> {
        let cron = match Times::read(&self.cron).ok()? {
            Times::Clock(cron) => cron,
            Times::Every(every) => {
                let passed = now.duration_since(after).as_secs().checked_div(every)?;
                let at = |times: i64| after.checked_add(SignedDuration::from_secs(times.checked_mul(every)?)).ok();
                return Some((at(1)?, at(passed.max(1))?));
            }
        };
        let zone = TimeZone::get(&self.time_zone).ok()?;
        let first = cron.find_next_occurrence(&after.to_zoned(zone.clone()), false).ok()?.timestamp();
        if now < first {
            return Some((first, first));
        }
        let latest = cron.find_previous_occurrence(&now.to_zoned(zone), true).map_or(first, |at| at.timestamp());
        Some((first, latest.max(first)))
    }
}

impl Check<'_> {
    pub(super) fn cron(&mut self, path: String, at: Location, text: &str) {
        if let Err(error) = Times::read(text) {
            self.error(path, at, Problem::NotASchedule(text.to_owned(), error));
        }
    }
}
