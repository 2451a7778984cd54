//! How much is tried. `SWEEP_ONE_IN` asks for a quick answer, as in `make test`.

use std::time::Duration;

/// How long nothing may happen after each of the hundreds of repetitions: longer than any pause after one failed call.
pub const SILENCE: Duration = Duration::from_secs(120);

/// One in how many calls has a fault. It is another one for each kind of fault.
#[must_use]
pub fn one_in() -> usize {
    let asked = std::env::var("SWEEP_ONE_IN").ok();
    asked.map_or(1, |asked| asked.parse().ok().filter(|n| *n > 0).expect("SWEEP_ONE_IN is a whole number above 0"))
}

/// How long nothing may happen at the end of a story. Half an hour is longer than any pause of the controller, and renews its Lease 900 times.
pub(crate) fn last_silence() -> Duration {
    if one_in() == 1 { Duration::from_secs(1800) } else { SILENCE }
}
