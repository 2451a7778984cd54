//! Whether a server that no longer starts has stopped for lack of disk space, so that the `init` of a new pod can help it.

use guardian_ledger::{PodUse, ReserveState, VolumeUse};
use jiff::{SignedDuration, Timestamp};

/// A volume with fewer free bytes can have filled up since its last measurement. The ledger also ignores changes below 1 %.
const LITTLE: u64 = 64 << 20;
/// The ledger ignores a smaller change of a forecast.
const SOON: SignedDuration = SignedDuration::from_mins(2);

/// What the end of its log says about a container that has exited.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LastWords {
    /// The log cannot be read, or names neither of the other causes.
    #[default]
    Unknown,
    /// A write has failed for lack of space.
    NoSpace,
    /// The server has refused its configuration.
    Misconfigured,
}

impl LastWords {
    /// The number of lines that are worth reading.
    pub const LINES: u8 = 40;

    /// Reads the last lines of a log. The latest line that names a cause counts.
    #[must_use]
    pub fn of(log: &str) -> Self {
        log.lines().rev().take(Self::LINES.into()).find_map(Self::of_line).unwrap_or_default()
    }

    fn of_line(line: &str) -> Option<Self> {
        let line = line.to_lowercase();
        if line.contains("no space left on device") {
            return Some(Self::NoSpace);
        }
        // A reload reports errors too, but goes on.
        let is_refusal = line.ends_with("contains errors") || line.contains("could not load") && line.ends_with("pg_hba.conf");
        is_refusal.then_some(Self::Misconfigured)
    }
}

/// Whether the pod has a reserve, and there is evidence of a full disk.
#[must_use]
pub fn needs_reserve(used: &PodUse, last_words: LastWords, now: Timestamp) -> bool {
    let state = used.reserve.as_ref().map(|reserve| reserve.state).unwrap_or_default();
    match (state, last_words) {
        (ReserveState::None, _) | (_, LastWords::Misconfigured) => false,
        (ReserveState::Released, _) | (_, LastWords::NoSpace) => true,
        (ReserveState::Held, LastWords::Unknown) => used.volumes.values().any(|volume| may_be_full(volume, now)),
    }
}

fn may_be_full(volume: &VolumeUse, now: Timestamp) -> bool {
    volume.free() < LITTLE + volume.size / 100 || volume.full_at.is_some_and(|at| at.duration_since(now).abs() < SOON)
}

#[cfg(test)]
mod tests {
    use guardian_ledger::Reserve;

    use super::*;

    const TYPO: &str = "FATAL:  configuration file \"/data/postgresql.conf\" contains errors";
    const FULL: &str = "FATAL:  could not write to file \"pg_wal/xlogtemp.9\": No space left on device\nLOG:  aborting startup";

    #[test]
    fn only_evidence_of_a_full_disk_counts() {
        let now = Timestamp::UNIX_EPOCH;
        for (answer, free_mib, full_in_seconds, log, expected) in [
            ("held:", 900, None, "", false),
            ("held:", 200, None, "FATAL:  could not access file \"vector\"", false),
            ("held:", 900, None, FULL, true),
            ("held:", 40, None, "", true),
            ("held:", 40, None, TYPO, false),
            ("held:", 40, None, "LOG:  configuration file \"a.conf\" contains errors; unaffected changes were applied", true),
            ("held:", 500, Some(30), "", true),
            ("held:", 500, Some(3600), "", false),
            ("released:", 900, None, "", true),
            ("released:", 20, None, &format!("{FULL}\n{TYPO}"), false),
            ("none:", 0, None, FULL, false),
        ] {
            let full_at = full_in_seconds.map(|seconds| now + SignedDuration::from_secs(seconds));
            let volume = VolumeUse { used: (1024 - free_mib) << 20, size: 1 << 30, full_at, ..VolumeUse::default() };
            let volumes = [("data".to_owned(), volume)].into();
            let used = PodUse { volumes, reserve: Reserve::parse(answer, ""), ..PodUse::default() };
            assert_eq!(needs_reserve(&used, LastWords::of(log), now), expected, "{answer} {free_mib} {log}");
        }
    }
}
