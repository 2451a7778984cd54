//! Reading clocks and durations, and waiting.

use rustix::event::{Timespec, poll};
use rustix::time::{ClockId, clock_gettime};

use crate::protocol::{self, MAX_TIMEOUT_MS};

/// Milliseconds of a clock that never goes back, for deadlines and durations.
pub(super) fn monotonic_ms() -> u64 {
    read(ClockId::Monotonic)
}

/// Milliseconds since the kernel started, including suspend. Start times in `/proc` use this clock.
pub(super) fn boottime_ms() -> u64 {
    read(ClockId::Boottime)
}

/// Milliseconds since 1970, for times that other processes read.
pub(super) fn realtime_ms() -> u64 {
    read(ClockId::Realtime)
}

/// Sleeps for this many milliseconds.
pub(super) fn pause(ms: u64) {
    let _ = poll(&mut [], Some(&timespec(ms)));
}

/// A duration in the kernel's format.
pub(super) fn timespec(ms: u64) -> Timespec {
    Timespec { tv_sec: i64::try_from(ms / 1000).unwrap_or(i64::MAX), tv_nsec: i64::try_from(ms % 1000 * 1_000_000).unwrap_or(0) }
}

fn read(clock: ClockId) -> u64 {
    let t = clock_gettime(clock);
    let ms = t.tv_sec.saturating_mul(1000).saturating_add(t.tv_nsec / 1_000_000);
    u64::try_from(ms).unwrap_or(0)
}

/// A duration in an argument, as policies write it; at most [`MAX_TIMEOUT_MS`].
pub(super) fn duration_ms(text: &[u8]) -> Option<u64> {
    protocol::duration_ms(core::str::from_utf8(text).ok()?).filter(|ms| (1..=MAX_TIMEOUT_MS).contains(ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_those_of_policies() {
        let table = [
            ("60s", Some(60_000)),
            ("1m30s", Some(90_000)),
            ("500ms", Some(500)),
            ("24h", Some(MAX_TIMEOUT_MS)),
            ("24h1ms", None),
            ("0s", None),
            ("", None),
            ("60", None),
            ("s", None),
            ("-5s", None),
            ("5 s", None),
            ("99999999999999999999h", None),
        ];
        for (text, expected) in table {
            assert_eq!(duration_ms(text.as_bytes()), expected, "{text:?}");
        }
    }
}
