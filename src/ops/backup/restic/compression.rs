//! Chooses how restic compresses new data. Compression takes most of the processor time of a backup.

use std::env;

use tokio::process::Command;

/// The first version that has the level `fastest`. Earlier ones reject that word, but read the data.
const FIRST_WITH_FASTEST: (u32, u32) = (0, 19);

/// The flag for `restic backup`. There is none if the user has chosen a level, or if restic has no faster one than its default.
pub(super) async fn flag() -> Option<&'static str> {
    if env::var_os("RESTIC_COMPRESSION").is_some() {
        return None;
    }
    // If restic cannot be started, the backup itself reports that.
    let printed = Command::new("restic").arg("version").kill_on_drop(true).output().await.ok()?;
    flag_for(&String::from_utf8_lossy(&printed.stdout))
}

/// The flag for the restic that has printed this as its version.
fn flag_for(printed: &str) -> Option<&'static str> {
    let mut numbers = printed.strip_prefix("restic ")?.split('.').map(str::parse::<u32>);
    let version = (numbers.next()?.ok()?, numbers.next()?.ok()?);
    (version >= FIRST_WITH_FASTEST).then_some("--compression=fastest")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_restic_that_knows_the_fastest_level_gets_it() {
        for (version, is_known) in [("0.17.3", false), ("0.18.1", false), ("0.19.0-dev", true), ("0.20.0", true), ("1.0.0", true)]
        {
            let printed = format!("restic {version} compiled with go1.27.0 on linux/amd64\n");
            assert_eq!(flag_for(&printed).is_some(), is_known, "{version}");
        }
        assert_eq!(flag_for(""), None);
    }
}
