//! The guardian's version as one number, by which a command notices an older controller or older CronJobs.

/// The version of this program.
pub const PRESENT: &str = env!("CARGO_PKG_VERSION");

/// The key of the annotation in which the leading controller states its version, on its Lease.
pub const ANNOTATION: &str = "stateful-guardian.io/version";

/// A version as a number, such as 5,002 for `0.5.2` or `0.5.2-dev`. It is 0 for any other text.
#[must_use]
pub fn number(version: &str) -> u32 {
    let release = version.split_once('-').map_or(version, |(release, _)| release);
    let add_part = |number: u32, part: &str| number.checked_mul(1000)?.checked_add(part.parse().ok()?);
    release.split('.').try_fold(0, add_part).unwrap_or(0)
}

/// The value of the [`ANNOTATION`]. It names the holder, because a controller of 0.4.0 takes the Lease over and leaves the annotation in place.
#[must_use]
pub fn announcement(holder: &str) -> String {
    format!("{holder} {PRESENT}")
}

/// Whether the holder of the Lease is older than this program. A patch release adds nothing that a controller has to know.
#[must_use]
pub fn is_older_controller(holder: &str, announcement: &str) -> bool {
    let version = announcement.strip_prefix(holder).and_then(|rest| rest.strip_prefix(' ')).unwrap_or_default();
    number(version) / 1000 < number(PRESENT) / 1000
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_ordered_by_their_numbers() {
        let numbers = ["", "soon", "0.4.0", "0.5.0-dev", "0.5.2", "0.10.0", "1.0.0"].map(number);
        assert_eq!(numbers, [0, 0, 4_000, 5_000, 5_002, 10_000, 1_000_000]);
    }

    #[test]
    fn only_the_holders_own_version_counts() {
        for (said, is_older) in [
            (announcement("leader"), false),
            ("leader 99.0.0".to_owned(), false),
            ("leader 0.4.9".to_owned(), true),
            (announcement("leader-2"), true),
            (String::new(), true),
        ] {
            assert_eq!(is_older_controller("leader", &said), is_older, "{said}");
        }
    }
}
