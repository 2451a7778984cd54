//! What the policy has an update wait for: approval, or a weekly period of time.

use jiff::civil::{DateTime, Time};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp, ToSpan as _};

use crate::{Update, Window};

/// What an update waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Waits {
    /// A person has to allow it.
    Approval,
    /// Its window opens at this time.
    Window(Timestamp),
}

impl Update {
    /// Whether an update would now wait for an approval or for its window.
    #[must_use]
    pub fn needs_approval(&self, on_delete: bool, now: Timestamp) -> bool {
        self.waits(on_delete, now).is_some()
    }

    /// What an update waits for that no person has allowed. With `OnDelete`, the user wants nothing to happen by itself.
    pub fn waits(&self, on_delete: bool, now: Timestamp) -> Option<Waits> {
        if self.approval || on_delete {
            return Some(Waits::Approval);
        }
        self.window.as_ref()?.opens(now).map(Waits::Window)
    }
}

impl Waits {
    /// The command that ends it.
    pub fn command(namespace: &str, set: &str) -> String {
        format!("`guardian update approve -n {namespace} {set}`")
    }

    /// What to tell the author of a change. The change may also take another one back, and then no pod has another template.
    pub fn warning(self, namespace: &str, set: &str) -> String {
        let approve = Self::command(namespace, set);
        match self {
            Self::Approval => format!("outdated pods wait for approval: {approve}"),
            Self::Window(opens) => {
                format!("outdated pods wait for the window, which opens at {opens}: {approve} starts the update now")
            }
        }
    }
}

impl Window {
    /// When it opens next; `None` if it is open now. In a night in which the clocks change, it begins and ends by the clock on the wall.
    fn opens(&self, now: Timestamp) -> Option<Timestamp> {
        let zone = TimeZone::get(&self.time_zone).ok()?;
        let today = now.to_zoned(zone.clone()).date();
        let at = |day: DateTime, minute: u16| {
            let time = day.checked_add(SignedDuration::from_mins(minute.into())).ok()?;
            zone.to_zoned(time).ok().map(|zoned| zoned.timestamp())
        };
        let mut next: Option<Timestamp> = None;
        // One that began yesterday may still be open, and the next one is at most a week away.
        for offset in -1..=7 {
            let date = today.checked_add(offset.days()).ok()?;
            let weekday = date.weekday().to_monday_zero_offset();
            if !self.days.iter().any(|day| i8::try_from(*day) == Ok(weekday)) {
                continue;
            }
            let day = date.to_datetime(Time::midnight());
            let last = if self.end > self.start { day } else { day.checked_add(1.day()).ok()? };
            let (opens, closes) = (at(day, self.start)?, at(last, self.end)?);
            if opens <= now && now < closes {
                return None;
            }
            next = next.or((now < opens).then_some(opens));
        }
        next
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn window(days: &[u8], start: u16, end: u16, time_zone: &str) -> Window {
        Window { days: days.to_vec(), start, end, time_zone: time_zone.to_owned() }
    }

    #[test]
    fn a_window_is_open_from_its_first_minute_to_its_last_one_and_then_names_the_next() {
        let saturday = window(&[5], 22 * 60, 2 * 60, "Europe/Paris");
        let whole_days = window(&[0, 6], 0, 24 * 60, "UTC");
        // The 28th of March 2026 is a Saturday; that night, clocks go from 02:00 to 03:00.
        let cases = [
            (&saturday, "2026-03-28T20:59:59Z", Some("2026-03-28T21:00:00Z")),
            (&saturday, "2026-03-28T21:00:00Z", None),
            (&saturday, "2026-03-29T00:59:59Z", None),
            (&saturday, "2026-03-29T01:00:00Z", Some("2026-04-04T20:00:00Z")),
            (&whole_days, "2026-03-28T23:59:59Z", Some("2026-03-29T00:00:00Z")),
            (&whole_days, "2026-03-29T23:59:59Z", None),
            (&whole_days, "2026-03-30T23:59:59Z", None),
            (&whole_days, "2026-03-31T00:00:00Z", Some("2026-04-05T00:00:00Z")),
        ];
        for (window, now, expected) in cases {
            assert_eq!(window.opens(now.parse().unwrap()), expected.map(|at| at.parse().unwrap()), "{now}");
        }
    }
}
