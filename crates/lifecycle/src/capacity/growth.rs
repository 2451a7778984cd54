//! Estimates when a volume will be full.
//!
//! Only steady growth counts: of three periods in a row, the one with the least growth gives the rate. So a nightly import, which is
//! over within two periods, predicts nothing. The longer the periods are, the further ahead their estimate is believed.

use std::collections::VecDeque;

use jiff::{SignedDuration, Timestamp};

const PERIODS: usize = 3;
const TWO_DAYS: SignedDuration = SignedDuration::from_hours(48);
/// An estimate is shown if it lies at most this many periods ahead.
const SHOWN_PERIODS: i32 = 360;

/// The length of a period, and how soon the volume has to be full for a warning.
const SCALES: [(SignedDuration, SignedDuration); 4] = [
    (SignedDuration::from_mins(1), SignedDuration::from_mins(15)),
    (SignedDuration::from_mins(10), SignedDuration::from_mins(90)),
    (SignedDuration::from_hours(2), TWO_DAYS),
    (SignedDuration::from_hours(24), TWO_DAYS),
];

/// The readings at the ends of the last periods, for each scale.
#[derive(Debug, Default)]
pub(super) struct Growth([VecDeque<Mark>; SCALES.len()]);

#[derive(Debug)]
struct Mark {
    at: Timestamp,
    used: u64,
    free: u64,
}

/// How long the free space lasts.
pub(super) struct Estimate {
    pub(super) left: SignedDuration,
    pub(super) is_soon: bool,
}

impl Growth {
    pub(super) fn take(&mut self, used: u64, free: u64, now: Timestamp) {
        for (marks, (period, _)) in self.0.iter_mut().zip(SCALES) {
            if marks.back().is_some_and(|last| now.duration_since(last.at).abs() < period) {
                continue;
            }
            if marks.len() > PERIODS {
                marks.pop_front();
            }
            marks.push_back(Mark { at: now, used, free });
        }
    }

    /// The most urgent estimate. A warning that has begun ends only if the space lasts half as long again.
    pub(super) fn estimate(&self, free: u64, was_soon: bool) -> Option<Estimate> {
        let of_scales = self.0.iter().zip(SCALES).filter_map(|(marks, (period, soon))| {
            let left = time_left(marks, free).filter(|left| *left <= period * SHOWN_PERIODS)?;
            let soon = if was_soon { soon * 3 / 2 } else { soon };
            Some(Estimate { left, is_soon: left <= soon })
        });
        of_scales.min_by_key(|estimate| (!estimate.is_soon, estimate.left))
    }
}

fn time_left(marks: &VecDeque<Mark>, free: u64) -> Option<SignedDuration> {
    let mut longest = 0;
    for (before, after) in marks.iter().zip(marks.iter().skip(1)) {
        let seconds = u128::try_from(after.at.duration_since(before.at).as_secs()).ok()?;
        // On ZFS, snapshots and neighbours take free space without counting as used.
        let grown = u128::from(after.used.saturating_sub(before.used).max(before.free.saturating_sub(after.free)));
        longest = longest.max((u128::from(free) * seconds).checked_div(grown)?);
    }
    i64::try_from(longest).ok().filter(|_| marks.len() > PERIODS).map(SignedDuration::from_secs)
}
