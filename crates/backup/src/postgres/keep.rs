//! How much of its log a server keeps until the next run has stored it.
//!
//! `wal_keep_size` needs only a reload, works on standbys too, and is bounded. A replication slot or an archiver would fill the disk
//! while the bucket is down.

use super::facts::Facts;

/// The share of the space that is free or used by the log, in percent.
pub const SHARE: u64 = 20;
/// The fewest megabytes and the fewest segments with which a run may be late.
const LEAST: u64 = 256;
const LEAST_SEGMENTS: u64 = 4;
/// The guardian's values are one megabyte above a multiple of this. PostgreSQL keeps whole segments, so that has no effect, but it
/// tells them from a user's values, also in a standby that has copied them.
const STEP: u64 = 16;
/// The value for a nearly full volume. The inspection warns for as long as it is set, or one that the hook `reserve` has lowered.
const WHEN_NEARLY_FULL: u64 = 2 * STEP + 1;

/// The settings and the disk of one server. Sizes are megabytes.
#[derive(Clone, Debug)]
pub struct Server {
    /// PostgreSQL's system identifier.
    pub identity: String,
    kept: u64,
    /// What the server would keep without the guardian.
    owners: u64,
    was_lowered: bool,
    source: String,
    allows_alter_system: bool,
    space: u64,
    least: u64,
    obstacle: Option<String>,
}

impl Server {
    /// Reads the server's answer.
    ///
    /// # Errors
    /// If something is missing.
    pub fn read(facts: &Facts) -> Result<Self, String> {
        Ok(Self {
            identity: facts.get("identity")?,
            allows_alter_system: facts.get::<String>("alter-system")? == "on",
            least: LEAST.max(LEAST_SEGMENTS * (facts.get::<u64>("segment-size")? >> 20)),
            kept: facts.get("kept")?,
            source: facts.get("source")?,
            owners: facts.get("owners")?,
            was_lowered: facts.get::<String>("lowered").is_ok(),
            space: facts.get::<u64>("free")? + facts.get::<u64>("log")? + facts.get::<u64>("temporary").unwrap_or_default(),
            obstacle: facts.get("obstacle").ok(),
        })
    }

    /// Limits the space to a PVC of so many bytes, which may be a folder on a much larger disk. The least that is needed stays possible.
    #[must_use]
    pub fn within_claim(self, bytes: Option<u64>) -> Self {
        let most = bytes.map_or(u64::MAX, |bytes| (bytes >> 20).max(self.least * 100 / SHARE));
        Self { space: self.space.min(most), ..self }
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
        let share = share.max(WHEN_NEARLY_FULL).max(self.owners.saturating_sub(1).next_multiple_of(STEP) + 1);
        let is_due = if !self.is_set_by_guardian() {
            self.kept + STEP < share
        } else if self.kept < self.owners {
            true
        } else if self.was_lowered || self.kept == WHEN_NEARLY_FULL {
            share > WHEN_NEARLY_FULL
        } else {
            self.kept > 2 * share || share > 2 * self.kept
        };
        (is_due && self.fixed_by().is_none()).then_some(share)
    }

    /// How much the server will keep.
    ///
    /// # Errors
    /// If that is too little, or the server cannot be archived at all, with the remedy.
    pub fn check(&self) -> Result<u64, String> {
        let least = self.least;
        match (&self.obstacle, self.change().unwrap_or(self.kept), self.fixed_by()) {
            (Some(obstacle), ..) => Err(obstacle.clone()),
            (None, kept, _) if kept >= least => Ok(kept),
            (None, kept, Some(cause)) => Err(format!(
                "{cause} fixes wal_keep_size at {kept} MB, which a short outage of the bucket would use up. Remove it there, or raise \
                 wal_keep_size to at least {least}MB"
            )),
            (None, ..) => Err(format!(
                "the server may keep {SHARE} % of its free disk for the log, and that is less than {least} MB. Grow the volume by at \
                 least {} MB, or set wal_keep_size to {least}MB yourself",
                (least * 100 / SHARE).saturating_sub(self.space)
            )),
        }
    }

    /// What keeps the guardian from changing the value.
    fn fixed_by(&self) -> Option<&'static str> {
        let forbidden = (!self.allows_alter_system).then_some("`allow_alter_system = off` in the configuration");
        (self.source == "command line").then_some("the command line of the server").or(forbidden)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(kept: u64, source: &str, free: u64) -> Server {
        server_with("", kept, source, free)
    }

    fn server_with(first: &str, kept: u64, source: &str, free: u64) -> Server {
        let usual = "owners 0\nlog 100\nidentity 7\nalter-system on\nsegment-size 16777216";
        Server::read(&Facts(format!("{first}\nkept {kept}\nsource {source}\nfree {free}\n{usual}"))).unwrap()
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
    fn the_value_for_a_nearly_full_volume_stays_exactly_until_there_is_room_for_more() {
        for free in 0..2000 {
            let change = server(WHEN_NEARLY_FULL, "alter system", free).change();
            assert_eq!(change.is_some(), free >= 140, "{free} MB are free");
        }
        assert_eq!(server(1601, "alter system", 0).change(), Some(WHEN_NEARLY_FULL));
    }

    #[test]
    fn neither_a_temporary_file_nor_a_tight_volume_takes_it_below_the_value_of_the_owner() {
        assert_eq!(server_with("temporary 7000", 1601, "alter system", 700).change(), None);
        assert_eq!(server_with("owners 256", 1601, "alter system", 0).change(), Some(257));
        assert_eq!(server_with("owners 2000", 1601, "alter system", 7900).change(), Some(2001));
        assert_eq!(server_with("owners 256", 256, "configuration file", 0).change(), None);
        assert_eq!(server_with("lowered on", 801, "alter system", 3900).change(), Some(801));
    }

    #[test]
    fn a_folder_on_a_large_disk_counts_with_the_size_of_its_claim() {
        let kept = |claim_gib: u64| server(11_457, "alter system", 57_000).within_claim(Some(claim_gib << 30)).check();
        assert_eq!([1, 5, 100].map(kept), [Ok(257), Ok(1025), Ok(11_457)]);
    }

    #[test]
    fn too_little_is_refused_with_its_remedy() {
        assert!(server(128, "command line", 7900).check().unwrap_err().contains("Remove it there"));
        assert!(server(0, "default", 900).check().unwrap_err().contains("Grow the volume by at least 280 MB"));
        assert!(server(0, "default", 900 + 280).check().is_ok());
        let forbidden = server_with("alter-system off", 0, "default", 7900);
        assert!(forbidden.change().is_none() && forbidden.check().unwrap_err().contains("allow_alter_system"));
        assert!(server_with("segment-size 268435456", 512, "command line", 7900).check().unwrap_err().contains("1024MB"));
        assert_eq!(server(1024, "configuration file", 900).check(), Ok(1024));
    }
}
