//! How much of its log a server keeps until the next run has stored it.
//!
//! `wal_keep_size` needs only a reload, works on standbys too, and is bounded. A replication slot or an archiver would fill the disk
//! while the bucket is down.

use super::facts::Facts;

/// The share of the space that is free or used by the log, in percent.
pub const SHARE: u64 = 20;
/// The fewest megabytes with which a run may be late: each run closes a segment of 16 MB.
const LEAST: u64 = 256;
/// The guardian's values are one megabyte above a multiple of this. PostgreSQL keeps whole segments, so that has no effect, but it
/// tells them from a user's values, also in a standby that has copied them.
const STEP: u64 = 16;

/// The settings and the disk of one server. Sizes are megabytes.
#[derive(Clone, Debug)]
pub struct Server {
    kept: u64,
    source: String,
    space: u64,
    obstacle: Option<String>,
}

impl Server {
    /// Reads the server's answer.
    ///
    /// # Errors
    /// If something is missing.
    pub fn read(facts: &Facts) -> Result<Self, String> {
        Ok(Self {
            kept: facts.get("kept")?,
            source: facts.get("source")?,
            space: facts.get::<u64>("free")? + facts.get::<u64>("log")?,
            obstacle: facts.get("obstacle").ok(),
        })
    }

    /// Whether the guardian has set the present value.
    #[must_use]
    pub fn is_set_by_guardian(&self) -> bool {
        self.source == "alter system" && self.kept % STEP == 1
    }

    /// The new value, if one is due. The guardian never lowers a user's value, and changes its own when the space has halved or doubled.
    #[must_use]
    pub fn change(&self) -> Option<u64> {
        let share = self.space * SHARE / 100 / STEP * STEP + 1;
        let is_due =
            if self.is_set_by_guardian() { self.kept > 2 * share || share > 2 * self.kept } else { self.kept + STEP < share };
        (is_due && !self.is_fixed()).then_some(share)
    }

    /// How much the server will keep.
    ///
    /// # Errors
    /// If that is too little, or the server cannot be archived at all, with the remedy.
    pub fn check(&self) -> Result<u64, String> {
        match (&self.obstacle, self.change().unwrap_or(self.kept)) {
            (Some(obstacle), _) => Err(obstacle.clone()),
            (None, kept @ LEAST..) => Ok(kept),
            (None, kept) if self.is_fixed() => Err(format!(
                "the command line of the server fixes wal_keep_size at {kept} MB, which a short outage of the bucket would use up. \
                 Remove it there, or raise it to at least {LEAST}MB"
            )),
            (None, _) => Err(format!(
                "the server may keep {SHARE} % of its free disk for the log, and that is less than {LEAST} MB. Grow the volume"
            )),
        }
    }

    fn is_fixed(&self) -> bool {
        self.source == "command line"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(kept: u64, source: &str, free: u64) -> Server {
        Server::read(&Facts(format!("kept {kept}\nsource {source}\nfree {free}\nlog 100\n"))).unwrap()
    }

    #[test]
    fn a_fifth_of_the_disk_is_kept_and_only_the_guardians_own_value_is_lowered() {
        assert_eq!(server(0, "default", 7900).change(), Some(1601));
        assert_eq!(server(1601, "alter system", 6000).change(), None);
        assert_eq!(server(1601, "alter system", 700).change(), Some(161));
        assert_eq!(server(1600, "alter system", 700).change(), None);
        assert_eq!(server(1024, "command line", 90_000).change(), None);
    }

    #[test]
    fn too_little_is_refused_with_its_remedy() {
        assert!(server(128, "command line", 7900).check().unwrap_err().contains("Remove it there"));
        assert!(server(0, "default", 900).check().unwrap_err().contains("Grow the volume"));
        assert_eq!(server(1024, "configuration file", 900).check(), Ok(1024));
    }
}
