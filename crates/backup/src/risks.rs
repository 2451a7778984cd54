//! What could keep a successful backup from bringing its database back. Each function returns a sentence for `guardian status`.

use guardian_ledger::{Capacity, Place};
use jiff::{SignedDuration, Timestamp};

use crate::empty_database;
use crate::stored::{Backup, regular};

/// Another installation that has stored no dump for this long has stopped.
const RECENT: SignedDuration = SignedDuration::from_hours(48);

/// Notices that another StatefulSet of this name has stored a dump after the first one of this installation.
#[must_use]
pub fn second_cluster(backups: &[Backup], installation: &str, now: Timestamp) -> Option<String> {
    let since_first = regular(backups).skip_while(|backup| backup.data.installation != installation);
    let other = since_first.filter(|backup| backup.data.installation != installation).last()?;
    (now.duration_since(other.data.time) < RECENT).then(|| {
        format!(
            "Another cluster stores backups under the same name, last at {:.0}, so neither would be restored by itself. Give each \
             cluster its own `source`.",
            other.data.time
        )
    })
}

/// Notices that an empty database would not be restored from these backups without a person.
#[must_use]
pub fn ambiguous_backups(backups: &[Backup]) -> Option<String> {
    // The newest backup has just been compared with the others, and gets its description next.
    let mut described = backups.to_vec();
    described.last_mut()?.description.get_or_insert_default();
    let why = empty_database::latest(&described).err()?;
    Some(format!("After a loss, `restoreIfEmpty` would wait until you choose a backup, because {why}."))
}

/// `node` has the repository on its own disk.
#[must_use]
pub fn shared_disk(capacity: &Capacity, node: &str) -> Option<String> {
    let mut on_node = capacity.pods.values().filter(|pod| pod.node.as_deref() == Some(node));
    on_node
        .any(|pod| pod.volumes.values().any(|volume| volume.place == Place::NodeDisk))
        .then(|| format!("The repository is on the same disk as the database, in the node {node}, so both can be lost at once."))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stored::history;

    #[test]
    fn backups_are_ambiguous_only_if_no_restore_connects_them() {
        let is_risk = |backups| ambiguous_backups(&history(backups)).is_some();
        assert!(is_risk("1 a 100 identity=1; 2 b 100 identity=2 released"));
        assert!(!is_risk("1 a 100 identity=1; 2 b 100 identity=2 from=a released"));
    }

    #[test]
    fn only_an_installation_that_goes_on_beside_this_one_is_a_risk() {
        let now = "2027-01-05T00:00:00Z".parse().unwrap();
        let is_risk = |backups| second_cluster(&history(backups), "b", now).is_some();
        assert!(is_risk("2 a 9; 3 b 9; 4 a 9; 4.5 b 9"));
        assert!(!is_risk("2 a 9; 3 a 9; 4 b 9") && !is_risk("1 b 9; 2 a 9; 4 b 9"));
    }
}
