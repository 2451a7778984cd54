//! Single values: times, names, amounts, and texts with a format of their own.

use std::time::Duration;

use guardian_hook::protocol::duration_ms;
use guardian_objects::is_dns_label;
use guardian_objects::quantity::{self, Resource};
use jiff::tz::TimeZone;

use super::Check;
use crate::hook::Target;
use crate::parts::{InitOrder, Quorum, Window};
use crate::problem::Problem;
use crate::role::is_label_value;
use crate::rule::{Amount, LEAST_BYTES, Usage};
use crate::written::value::{Scalar, Spanned, Time};

impl Check<'_> {
    pub(super) fn duration(
        &mut self,
        path: String,
        text: Option<Spanned<Time>>,
        default: Duration,
        longest: Duration,
    ) -> Duration {
        let Some(text) = text else { return default };
        let problem = match duration(&text.value.0) {
            None => Problem::NotADuration(text.value.0),
            Some(d) if d.is_zero() => Problem::ZeroDuration(text.value.0),
            Some(d) if d > longest => Problem::TooLong(text.value.0, longest),
            Some(d) => return d,
        };
        self.error(path, text.referenced, problem);
        default
    }

    /// The same where `0s` means that nothing is waited for.
    pub(super) fn duration_or_none(
        &mut self,
        path: String,
        text: Option<Spanned<Time>>,
        default: Duration,
        most: Duration,
    ) -> Duration {
        match text {
            Some(none) if duration(&none.value.0) == Some(Duration::ZERO) => Duration::ZERO,
            text => self.duration(path, text, default, most),
        }
    }

    pub(super) fn label(&mut self, path: String, name: Spanned<String>) -> String {
        self.name(path, name, "", 63)
    }

    pub(super) fn subdomain(&mut self, path: String, name: Spanned<String>) -> String {
        self.name(path, name, " and `.`", 253)
    }

    /// Checks an RFC 1123 label or subdomain, as the API server does.
    fn name(&mut self, path: String, name: Spanned<String>, also: &'static str, longest: usize) -> String {
        let value = &name.value;
        let is_name = if also.is_empty() { is_dns_label(value) } else { value.split('.').all(is_dns_label) };
        let right = is_name && value.len() <= longest;
        if !right {
            self.error(path, name.referenced, Problem::NotAName { name: name.value.clone(), also, longest });
        }
        name.value
    }

    pub(super) fn at_least_one(&mut self, path: String, number: &Spanned<u32>) -> u32 {
        if number.value == 0 {
            self.error(path, number.referenced, Problem::Zero);
        }
        number.value
    }

    pub(super) fn not_empty<T>(&mut self, path: &str, list: &Spanned<Vec<T>>) {
        if list.value.is_empty() {
            self.error(path, list.referenced, Problem::EmptyList);
        }
    }

    pub(super) fn quorum(&mut self, path: &str, text: &Spanned<Scalar>) -> Option<Quorum> {
        let quorum = match text.value.0.as_str() {
            "majority" => Some(Quorum::Majority),
            "all-but-one" => Some(Quorum::AllButOne),
            other => match other.strip_suffix('%') {
                Some(percent) => whole(percent).filter(|n| (1..=100).contains(n)).map(Quorum::Percent),
                None => whole(other).filter(|n| *n > 0).map(Quorum::Number),
            },
        };
        if quorum.is_none() {
            self.error(path, text.referenced, Problem::NotAQuorum(text.value.0.clone()));
        }
        quorum
    }

    pub(super) fn init_order(&mut self, path: &str, text: &Spanned<String>) -> InitOrder {
        let named = |name: &str| Spanned { value: name.to_owned(), referenced: text.referenced };
        match (text.value.as_str(), text.value.split_once(':')) {
            ("first", _) => InitOrder::First,
            ("last", _) => InitOrder::Last,
            (_, Some(("before", name))) => InitOrder::Before(self.label(path.to_owned(), named(name))),
            (_, Some(("after", name))) => InitOrder::After(self.label(path.to_owned(), named(name))),
            _ => {
                let expected = "first, last, before:NAME, after:NAME".to_owned();
                self.error(path, text.referenced, Problem::Variant { found: text.value.clone(), expected });
                InitOrder::First
            }
        }
    }

    /// The name of an image. A StatefulSet with any other text there would be refused, or its pods would never start.
    pub(super) fn image(&mut self, path: &str, text: Spanned<String>) -> String {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._-/:@".contains(c);
        if !text.value.starts_with(|c: char| c.is_ascii_alphanumeric()) || !text.value.chars().all(is_allowed) {
            let wanted = "the name of an image, such as busybox:1.37-musl".to_owned();
            self.error(path, text.referenced, Problem::NotASetting { found: text.value.clone(), wanted });
        }
        text.value
    }

    /// `self`, `any`, `all`, `ordinal:N` or `role:NAME`.
    pub(super) fn target(&mut self, path: &str, text: &Spanned<String>) -> Option<Target> {
        let target = match (text.value.as_str(), text.value.split_once(':')) {
            ("self", _) => Some(Target::Itself),
            ("any", _) => Some(Target::Any),
            ("all", _) => Some(Target::All),
            (_, Some(("ordinal", n))) => whole(n).map(Target::Ordinal),
            (_, Some(("role", name))) if is_label_value(name) => Some(Target::Role(name.to_owned())),
            _ => None,
        };
        if let Some(Target::Role(_)) = target {
            let needed = "`role`: a command that prints the role of its pod";
            self.needs(path, text.referenced, self.declared.role, &text.value, needed);
        }
        if target.is_none() {
            let expected = "self, any, all, ordinal:N, role:NAME".to_owned();
            self.error(path, text.referenced, Problem::Variant { found: text.value.clone(), expected });
        }
        target
    }

    pub(super) fn time_zone(&mut self, path: String, zone: &Spanned<String>) -> String {
        if TimeZone::get(&zone.value).is_err() {
            self.error(path, zone.referenced, Problem::NoSuchZone(zone.value.clone()));
        }
        zone.value.clone()
    }

    pub(super) fn window(&mut self, path: &str, text: &Spanned<String>) -> Option<Window> {
        let window = window(&text.value);
        match &window {
            None => self.error(path, text.referenced, Problem::NotAWindow(text.value.clone())),
            Some(w) if TimeZone::get(&w.time_zone).is_err() => {
                self.error(path, text.referenced, Problem::NoSuchZone(w.time_zone.clone()));
            }
            Some(_) => {}
        }
        window
    }
}

/// Parses a duration as policies write it. Too large values saturate.
#[must_use]
pub fn duration(text: &str) -> Option<Duration> {
    duration_ms(text).map(Duration::from_millis)
}

/// A number of digits only, without sign or spaces.
pub(super) fn whole(text: &str) -> Option<u32> {
    text.bytes().all(|b| b.is_ascii_digit()).then(|| text.parse().ok())?
}

/// A decimal number: digits, optionally with a minus sign and a fraction; no exponent, no infinity.
pub(super) fn number(text: &str) -> Option<f64> {
    let digits = text.strip_prefix('-').unwrap_or(text);
    let plain = digits.bytes().all(|b| b.is_ascii_digit() || b == b'.') && digits.starts_with(|c: char| c.is_ascii_digit());
    plain.then(|| text.parse().ok())?.filter(|n: &f64| n.is_finite())
}

/// A percentage of the limit, or a Kubernetes quantity.
pub(super) fn amount(text: &str, of: Usage) -> Option<Amount> {
    if let Some(percent) = text.strip_suffix('%') {
        return number(percent).filter(|n| *n > 0.0 && *n <= 1000.0).map(Amount::Percent);
    }
    let amount = match of {
        Usage::Cpu => match text.strip_suffix('m') {
            Some(thousandths) => number(thousandths)? / 1000.0,
            None => number(text)?,
        },
        Usage::Memory | Usage::Disk => quantity::parse(text, Resource::Memory)? as f64,
        Usage::Throttling => return None,
    };
    (amount > 0.0).then_some(Amount::Absolute(amount))
}

/// A number that is an amount, but was hardly meant as one: a percentage without its sign, or a number of mebibytes.
pub(super) fn doubt_about_amount(text: &str, amount: Amount, of: Usage) -> Option<Problem> {
    let Amount::Absolute(absolute) = amount else { return None };
    let found = text.to_owned();
    match (of, number(text)) {
        (Usage::Memory | Usage::Disk, written) if absolute < LEAST_BYTES => {
            let meant = match written {
                Some(share) if share < 1.0 => format!("{}%", share * 100.0),
                Some(percent) if percent <= 100.0 => format!("{text}%"),
                Some(_) => format!("{text}Mi"),
                None => "85%".to_owned(),
            };
            Some(Problem::FewBytes { found, bytes: absolute, meant })
        }
        (Usage::Cpu, Some(50.0..=100.0)) => Some(Problem::ManyCores(found)),
        _ => None,
    }
}

/// `[DAYS ]HH:MM-HH:MM ZONE`, with days such as `Sat`, `Mon-Fri` or `Sat,Sun`. Default: every day.
fn window(text: &str) -> Option<Window> {
    let parts: Vec<&str> = text.split_ascii_whitespace().collect();
    let (days, hours, zone) = match parts.as_slice() {
        [hours, zone] => ((0..7).collect(), hours, zone),
        [days, hours, zone] => (week_days(days)?, hours, zone),
        _ => return None,
    };
    let (start, end) = hours.split_once('-')?;
    let (start, end) = (minute(start)?, minute(end)?);
    (start != end && start < DAY).then(|| Window { days, start, end, time_zone: (*zone).to_owned() })
}

/// Minutes of a day.
const DAY: u16 = 24 * 60;

/// `HH:MM`, up to `24:00`.
fn minute(text: &str) -> Option<u16> {
    let (hours, minutes) = text.split_once(':').filter(|(h, m)| h.len() == 2 && m.len() == 2)?;
    let (hours, minutes) = (u16::try_from(whole(hours)?).ok()?, u16::try_from(whole(minutes)?).ok()?);
    Some(hours * 60 + minutes).filter(|all| minutes < 60 && *all <= DAY)
}

fn week_days(text: &str) -> Option<Vec<u8>> {
    const DAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
    let day = |name: &str| DAYS.iter().position(|d| *d == name).and_then(|n| u8::try_from(n).ok());
    let mut days = Vec::new();
    for part in text.split(',') {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        let (first, last) = (day(first)?, day(last)?);
        let length = (last + 7 - first) % 7;
        days.extend((0..=length).map(|n| (first + n) % 7));
    }
    days.sort_unstable();
    days.dedup();
    Some(days)
}

/// Whether this is a label key: a name, optionally after a DNS subdomain and `/`.
pub(super) fn is_qualified_name(text: &str) -> bool {
    let (prefix, name) = text.split_once('/').map_or((None, text), |(prefix, name)| (Some(prefix), name));
    is_label_value(name) && prefix.is_none_or(|p| p.len() <= 253 && p.split('.').all(is_dns_label))
}
