//! The version of a server, as its image or the server itself names it, and whether it can open the data of another one.

use std::cmp::Ordering;
use std::fmt::{self, Display, Formatter};

use guardian_policy::{DefaultFolder, Releases};

use super::objection::{Doubt, Objection};

/// A larger number in a tag is a date or a build number.
pub(super) const HIGHEST_MAJOR: u32 = 99;

/// A version such as MySQL 8.4.3. A tag such as `8` has only its first number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Version {
    pub(super) rules: &'static Releases,
    numbers: Vec<u32>,
}

impl Version {
    pub(super) fn of_tag(rules: &'static Releases, tag: &str) -> Option<Self> {
        let mut words = tag.trim_start_matches('v').split('-');
        let numbers = numbers(words.find_map(|word| word.strip_prefix(&rules.tag_prefix))?);
        (rules.oldest..=HIGHEST_MAJOR).contains(numbers.first()?).then_some(Self { rules, numbers })
    }

    /// Reads what a server has said, such as `PostgreSQL 17.6`.
    pub(super) fn of_answer(all: &'static [Releases], answer: &str) -> Option<Self> {
        let (title, version) = answer.rsplit_once(' ')?;
        let numbers = numbers(version.split('-').next()?);
        let rules = all.iter().find(|rules| rules.title == title).filter(|_| !numbers.is_empty())?;
        Some(Self { rules, numbers })
    }

    /// Whether this may be the version that a shorter tag stands for.
    pub(super) fn is_within(&self, tag: &Self) -> bool {
        self.rules.title == tag.rules.title && self.numbers.starts_with(&tag.numbers)
    }

    pub(super) fn major(&self) -> Option<u32> {
        self.numbers.first().copied()
    }

    pub(super) fn default_folder(&self) -> Option<&'static DefaultFolder> {
        self.rules.folders.iter().rfind(|folder| self.major().is_some_and(|major| folder.since <= major))
    }

    /// Compares this version with a release such as `8.4`, as far as both have numbers.
    pub(super) fn compare_with(&self, release: &str) -> Ordering {
        compare(&self.numbers, &numbers(release))
    }

    /// Whether it is this release or a later one for certain. The tag `8` may be older than 8.1.
    pub(super) fn is_at_least(&self, release: &str) -> bool {
        compare(&[&self.numbers[..], &[0, 0]].concat(), &numbers(release)).is_ge()
    }

    /// Whether both belong to the same release series, as far as their numbers tell.
    pub(super) fn has_series_of(&self, other: &Self) -> bool {
        self.rules.title == other.rules.title && compare(self.series(), other.series()).is_eq()
    }

    fn series(&self) -> &[u32] {
        self.numbers.get(..self.rules.numbers).unwrap_or(&self.numbers)
    }

    /// The series that a moving tag such as `mysql:8` has reached.
    fn newest(&self) -> Option<Self> {
        let [major] = self.numbers[..] else { return None };
        let numbers =
            self.rules.moving_tags.iter().map(|series| numbers(series)).find(|series| series.first() == Some(&major))?;
        Some(Self { rules: self.rules, numbers })
    }

    /// What a node gets that pulls this tag now. A moving tag is no older than a version of its own major release that has run already.
    pub(super) fn as_pulled_after(&self, before: &Self) -> Self {
        match self.newest() {
            Some(newest) if before.is_within(self) && before.numbers > newest.numbers => before.clone(),
            newest => newest.unwrap_or_else(|| self.clone()),
        }
    }

    /// The oldest and the newest series that a moving tag may have been when a node pulled it. Any other tag is only itself.
    fn candidates(&self) -> Vec<Self> {
        let oldest = || Self { rules: self.rules, numbers: [&self.numbers[..], &[0]].concat() };
        self.newest().map_or_else(|| vec![self.clone()], |newest| vec![oldest(), newest])
    }

    /// Why `new` cannot open the data, whichever version this tag stands for.
    pub(super) fn objection_to(&self, new: &Self) -> Option<Objection> {
        let objections: Option<Vec<Objection>> = self.candidates().iter().map(|one| one.exact_objection_to(new)).collect();
        objections?.pop()
    }

    /// Why `new` may not be able to open the data.
    pub(super) fn doubt_about(&self, new: &Self) -> Option<Doubt> {
        if self.candidates().iter().any(|one| one.exact_objection_to(new).is_some()) {
            return Some(Doubt::OldVersion { to: new.to_string() });
        }
        let is_unknown = self.rules.formats.last().is_some_and(|newest| self.compare_with(&newest.since).is_gt());
        let goes_back = self.rules.title == new.rules.title && compare(self.series(), new.series()).is_gt();
        (is_unknown && goes_back).then(|| Doubt::Format { from: self.to_string(), to: new.to_string() })
    }

    fn exact_objection_to(&self, new: &Self) -> Option<Objection> {
        let (rules, from, to) = (self.rules, self.to_string(), new.to_string());
        if rules.title != new.rules.title {
            return self.format_objection_to(new);
        }
        let direction = compare(self.series(), new.series());
        let is_between = |stop: &&String| [self.compare_with(stop), new.compare_with(stop).reverse()] == [direction; 2];
        let mut skipped = rules.stops.iter().filter(is_between);
        let of_series = match direction {
            Ordering::Equal => self.patch_objection_to(new),
            Ordering::Less if !rules.upgrades => Some(Objection::Upgrade { from, to }),
            Ordering::Greater if !rules.downgrades => Some(Objection::Downgrade { from, to }),
            Ordering::Less => skipped.next().map(|stop| Objection::Skips { from, to, stop }),
            Ordering::Greater => skipped.next_back().map(|stop| Objection::Skips { from, to, stop }),
        };
        of_series.or_else(|| self.format_objection_to(new))
    }

    fn patch_objection_to(&self, new: &Self) -> Option<Objection> {
        let oldest = self.rules.oldest_patch.as_deref()?;
        let is_too_old = numbers(oldest).starts_with(new.series()) && new.compare_with(oldest).is_lt();
        let exact = |version: &Self| dotted(&version.numbers);
        (is_too_old && compare(&self.numbers, &new.numbers).is_gt()).then(|| Objection::Patch {
            title: &self.rules.title,
            from: exact(self),
            to: exact(new),
            oldest,
        })
    }

    fn format_objection_to(&self, new: &Self) -> Option<Objection> {
        let known = |version: &Self| {
            let formats = version.rules.formats.iter();
            formats
                .filter(|format| version.compare_with(&format.since).is_ge())
                .map(|format| format.name.as_str())
                .collect::<Vec<_>>()
        };
        let (format, read) = (known(self).pop()?, known(new));
        (!read.is_empty() && !read.contains(&format)).then(|| Objection::Format {
            from: self.to_string(),
            to: new.to_string(),
            format,
        })
    }
}

pub(super) fn numbers(version: &str) -> Vec<u32> {
    version.split('.').map_while(|number| number.parse().ok()).collect()
}

fn dotted(numbers: &[u32]) -> String {
    numbers.iter().map(u32::to_string).collect::<Vec<_>>().join(".")
}

/// Compares only the numbers that both have, because `8` may be 8.0 or 8.4.
pub(super) fn compare(one: &[u32], other: &[u32]) -> Ordering {
    one.iter().zip(other).map(|(one, other)| one.cmp(other)).find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
}

impl Display for Version {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.rules.title, dotted(self.series()))
    }
}
