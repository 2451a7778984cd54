//! Chooses the backup that a user means, and refuses to guess.

use guardian_ledger::{Fingerprint, GoodBackup};
use guardian_objects::quantity::in_units;
use jiff::SignedDuration;

use super::loss::{self, SHRINK_LIMIT};
use super::stored::{Backup, regular};

/// The word for the newest backup.
pub const LATEST: &str = "latest";
/// `latest` is compared with the backups of this time before it, and always with the one before it.
const RECENT: SignedDuration = SignedDuration::from_hours(7 * 24);
/// How many backups an error offers of each origin, and how many origins.
const OFFERED: usize = 5;

/// A request for a backup.
#[derive(Clone, Copy, Debug)]
pub struct Wanted<'a> {
    /// [`LATEST`], or the beginning of an ID.
    pub id: &'a str,
    /// `NAMESPACE/SET` of the backups.
    pub of: &'a str,
    /// The database that is to be restored.
    pub target: &'a Fingerprint,
    /// Whether its data is to be replaced.
    pub replaces: bool,
    /// The backup that `guardian status` advises after a loss.
    pub advised: Option<&'a GoodBackup>,
}

/// Chooses among the backups of a StatefulSet, which are sorted by time.
///
/// # Errors
/// If no backup or more than one may be meant, with a list to choose from.
pub fn choose<'b>(backups: &'b [Backup], wanted: &Wanted<'_>) -> Result<&'b Backup, String> {
    let Wanted { id, of, .. } = wanted;
    if backups.is_empty() {
        return Err(format!(
            "the repository has no backup of {of}: `guardian backup list -A` shows the databases that you can name with --of"
        ));
    }
    let chosen = if *id == LATEST {
        latest(backups, wanted).map_err(|why| format!("`latest` is ambiguous, because {why}"))
    } else {
        match named(backups, wanted).as_slice() {
            [backup] => Ok(*backup),
            [] => Err(format!(
                "0 backups of {of} have the ID {id}. If restic has tagged, rewritten or copied that backup, find its new ID by its time"
            )),
            several => Err(format!("{} backups of {of} have the ID {id}", several.len())),
        }
    };
    chosen
        .map_err(|problem| format!("{problem}. Name one with --backup ID (`guardian backup list` shows all):{}", offer(backups)))
}

/// The backups that an ID can mean. `restic tag`, `rewrite` and `copy` give a backup a new ID, while people's notes and the ledger keep
/// the old one. restic remembers only one earlier ID, so the backup that the ledger names is also found by its time.
fn named<'b>(backups: &'b [Backup], Wanted { id, advised, .. }: &Wanted<'_>) -> Vec<&'b Backup> {
    let matches = |known: &String| !id.is_empty() && known.starts_with(id);
    let present = Vec::from_iter(backups.iter().filter(|backup| matches(&backup.id)));
    // The ledger has only the beginning of the ID.
    let advised_time = advised.filter(|good| matches(&good.id) || id.starts_with(&good.id)).map(|good| good.time);
    let had_it = |backup: &&Backup| backup.earlier_id.iter().any(matches) || advised_time == Some(backup.data.time);
    if present.is_empty() { backups.iter().filter(had_it).collect() } else { present }
}

pub(super) fn latest<'b>(backups: &'b [Backup], wanted: &Wanted<'_>) -> Result<&'b Backup, &'static str> {
    if backups.iter().rfind(|backup| !backup.is_of_replaced_data).is_some_and(|backup| backup.is_damaged) {
        return Err("the newest backup is damaged");
    }
    let mut newest_first = regular(backups).rev();
    let latest = newest_first.next().ok_or("all backups are of data that a restore has replaced")?;
    let is_recent = |(nth, backup): &(usize, &Backup)| *nth == 0 || latest.data.time.duration_since(backup.data.time) <= RECENT;
    let recent: Vec<&Backup> = newest_first.enumerate().take_while(is_recent).map(|(_, backup)| backup).collect();
    // Nobody has compared a backup of an earlier release with the others.
    let lacks_data =
        || latest.description.is_none() && loss::find(backups, &latest.data.installation, None, SHRINK_LIMIT).is_some();
    if !has_no_rival(latest, &recent) {
        Err("the recent backups are of several installations, or of different data")
    } else if recent.iter().any(|earlier| loss::has_shrunk(&earlier.data, &latest.data, SHRINK_LIMIT)) {
        Err("the newest backup is much smaller than a recent one")
    } else if latest.is_doubted() || lacks_data() {
        Err("the database seems to have lost data before the newest backup")
    } else if !wanted.replaces && have_same_origin(&latest.data, wanted.target) {
        Err(
            "the newest backup was made of the very database that you restore into, so it may be empty. To return to it, add --replace, or --to NAME for a copy",
        )
    } else {
        Ok(latest)
    }
}

/// Whether a backup has the same data as the earlier ones, which are given newest first. A restore has decided which data is the right
/// one, so the backups before the first one of restored data do not count.
fn has_no_rival(latest: &Backup, earlier: &[&Backup]) -> bool {
    let is_same = |backup: &&Backup| have_same_origin(&latest.data, &backup.data);
    let is_of_same_restore = |backup: &&Backup| is_same(backup) && backup.restored_from == latest.restored_from;
    let since_restore = earlier.iter().rposition(is_of_same_restore).unwrap_or_default();
    earlier.iter().take(if latest.restored_from.is_some() { since_restore } else { earlier.len() }).all(is_same)
}

fn have_same_origin(one: &Fingerprint, other: &Fingerprint) -> bool {
    one.installation == other.installation && one.difference(other).is_none()
}

/// The newest backups of each origin, so that many backups of an empty database cannot hide the last good one.
#[must_use]
pub fn offer(backups: &[Backup]) -> String {
    let mut groups: Vec<Vec<&Backup>> = Vec::new();
    for backup in backups.iter().rev() {
        let is_alike = |other: &&Backup| have_same_origin(&other.data, &backup.data) && other.is_doubted() == backup.is_doubted();
        match groups.iter_mut().take(OFFERED).find(|group| group.first().is_some_and(is_alike)) {
            Some(group) => group.push(backup),
            None => groups.push(vec![backup]),
        }
    }
    let line = |backup: &Backup| {
        let (id, size) = (backup.short_id(), in_units(backup.data.bytes));
        format!("\n  {id}  {:.0}  {size:>9}  {}  {}", backup.data.time, backup.origin(), backup.state())
    };
    groups.into_iter().take(OFFERED).flat_map(|group| group.into_iter().take(OFFERED)).map(line).collect()
}

impl Backup {
    /// How far it can be trusted, in a few words.
    #[must_use]
    pub const fn state(&self) -> &'static str {
        match self {
            Self { is_damaged: true, .. } => "damaged",
            Self { is_of_replaced_data: true, .. } => "replaced by a restore",
            Self { is_proven: true, .. } => "proven",
            Self { was_suspect: true, .. } => "suspect",
            _ => "not proven",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::stored::history;
    use super::*;

    /// Chooses for the installation `z` on the volume `v`.
    fn chosen(backups: &str, id: &str, replaces: bool) -> Result<String, String> {
        let target = history("99 z 0 volumes=v").remove(0).data;
        let advised = GoodBackup { id: "900d".to_owned(), time: history("2 a 0").remove(0).data.time };
        let wanted = Wanted { id, of: "shop/db", target: &target, replaces, advised: Some(&advised) };
        choose(&history(backups), &wanted).map(|backup| backup.id.clone())
    }

    #[test]
    fn latest_is_the_newest_backup_if_nothing_else_can_be_meant() {
        for (backups, id) in [
            ("1 a 100; 2 a 90", "a2"),
            ("1 a 100 released; 2 a 90 released", "a2"),
            ("1 b 900; 2 a 100; 20 a 100", "a20"),
            ("1 a 900; 2 a 100 suspect; 20 a 100 suspect proven", "a20"),
            ("1 a 100; 2 z 5 replaced", "a1"),
            ("1 z 100 volumes=x", "z1"),
            ("1 a 100; 2 b 100 from=a; 3 b 100 from=a; 4 c 100 from=b", "c4"),
            ("1 a 100; 2 b 100 from=a; 3 c 100 from=b; 4 c 100 identity=2 from=a", "c4"),
            ("1 a 100; 2 b 100 from=a; 3 c 100 from=a; 4 d 100 from=c", "d4"),
            ("1 a 100 identity=1; 2 b 5 suspect identity=2; 3 b 100 identity=3 from=a", "b3"),
        ] {
            assert_eq!(chosen(backups, LATEST, false).as_deref(), Ok(id), "{backups}");
        }
        assert_eq!(chosen("1 z 100 volumes=v", LATEST, true).as_deref(), Ok("z1"));
    }

    #[test]
    fn latest_is_refused_where_it_is_ambiguous() {
        for (backups, why) in [
            ("1 a 100; 2 b 100", "several installations"),
            ("1 a 100 released; 50 b 100 released", "several installations"),
            ("1 a 100 identity=1; 2 b 100 identity=1; 3 a 100 identity=1; 4 a 100 identity=1", "several installations"),
            ("1 a 100 identity=1; 2 a 100 identity=2", "different data"),
            ("1 a 100; 2 b 100 from=a; 3 a 100; 4 b 100 from=a", "several installations"),
            ("1 a 100; 2 b 10 from=a", "much smaller"),
            ("1 a 100; 2 a 10; 3 a 10", "much smaller"),
            ("1 a 100; 2 b 10 suspect; 20 b 10 suspect", "lost data"),
            ("1 a 100 released; 2 b 10 released; 20 b 10 released", "lost data"),
            ("1 z 100 volumes=v", "may be empty"),
            ("1 z 100 released", "may be empty"),
            ("1 a 100 replaced", "has replaced"),
            ("1 a 100; 2 a 100 damaged", "is damaged"),
        ] {
            let error = chosen(backups, LATEST, false).unwrap_err();
            assert!(error.contains(why) && error.contains("2027-01-01T03:00:00Z"), "{backups}: {error}");
        }
    }

    #[test]
    fn an_id_names_exactly_one_backup() {
        let backups = "1 a 100; 2 a 5 replaced";
        assert_eq!((chosen(backups, "a1", false).unwrap(), chosen(backups, "a2", false).unwrap()), ("a1".into(), "a2".into()));
        for (id, problem) in [("a", "2 backups"), ("b", "0 backups"), ("", "0 backups")] {
            assert!(chosen(backups, id, false).unwrap_err().contains(problem), "{id}");
        }
        assert!(chosen("", LATEST, false).unwrap_err().contains("--of"));
    }

    #[test]
    fn an_id_that_restic_has_replaced_still_names_its_backup() {
        // `restic rewrite` without --forget keeps the first snapshot beside the second.
        let backups = "1 a 100; 2 a 100 was=a1; 3 a 100 was=f00d";
        assert_eq!((chosen(backups, "a1", false).unwrap(), chosen(backups, "f0", false).unwrap()), ("a1".into(), "a3".into()));
        assert_eq!(["90", "900d", "900d1234"].map(|id| chosen(backups, id, false).unwrap()), ["a2"; 3]);
        assert!(chosen(backups, "beef", false).unwrap_err().contains("find its new ID by its time"));
    }

    #[test]
    fn the_last_good_backup_is_offered_after_many_suspect_ones() {
        let empty: String = (2..60).map(|day| format!("{day} a 10 suspect;")).collect();
        let error = chosen(&format!("1 a 773480 proven; {empty}"), LATEST, false).unwrap_err();
        assert!(error.ends_with("\n  a1  2027-01-01T03:00:00Z   773.4 kB  installation a  proven"), "{error}");
        assert_eq!(error.lines().count(), 1 + OFFERED + 1);
    }
}
