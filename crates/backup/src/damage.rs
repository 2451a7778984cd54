//! What is known about missing or changed files in a repository.
//!
//! restic uploads nothing that its index lists, so a new backup can refer to a file that is lost. Once damage is known, each new
//! snapshot is therefore stored as [`UNREAD`], and counts only after it has been read back. The findings are snapshots of the host
//! [`HOST`], so all users of the repository see them, also without a cluster. A check of all data removes them, or
//! ends them with a further finding if the repository is append-only.

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::stored::Snapshot;

/// restic's host for the findings.
pub const HOST: &str = "stateful-guardian:damage";
/// The tag of a snapshot that was stored in a damaged repository.
pub const UNREAD: &str = "unread=true";
/// The sentence in each message about damage.
pub const ADVICE: &str = "The backup repository is damaged. Repair it with `restic repair index` and the further steps in \
                          docs/runbook.md#repair-a-damaged-repository";

/// Whether a snapshot is a finding about damage.
#[must_use]
pub fn is_finding(snapshot: &Snapshot) -> bool {
    snapshot.hostname == HOST
}

/// What the reading of a snapshot or a check has shown.
#[derive(Clone, Copy, Debug)]
pub enum Finding<'a> {
    /// The snapshot with this ID cannot be read.
    Damaged(&'a str),
    /// The snapshot with this ID was read back.
    Whole(&'a str),
    /// A check has found errors.
    FailedCheck,
    /// A check has read all data after the findings up to this time.
    Repaired(Timestamp),
}

impl Finding<'_> {
    /// The finding that ends these findings.
    #[must_use]
    pub fn repair_of(findings: &[Snapshot]) -> Self {
        Self::Repaired(findings.iter().map(|finding| finding.time).max().unwrap_or_default())
    }

    /// The tag of its snapshot.
    #[must_use]
    pub fn tag(self) -> String {
        match self {
            Self::Damaged(id) => format!("damaged={id}"),
            Self::Whole(id) => format!("whole={id}"),
            Self::FailedCheck => "damaged=repository".to_owned(),
            Self::Repaired(until) => format!("repaired-until={until}"),
        }
    }
}

/// Marks the snapshots that do not count. Returns whether the repository is known to be damaged.
pub fn mark(snapshots: &mut [Snapshot]) -> bool {
    let repaired: Option<Timestamp> = snapshots.iter().filter_map(|snapshot| snapshot.tag("repaired-until")?.parse().ok()).max();
    let since_repair = || snapshots.iter().filter(|snapshot| Some(snapshot.time) > repaired);
    let named = |key| BTreeSet::from_iter(since_repair().filter_map(|snapshot| snapshot.tag(key)).map(str::to_owned));
    let damaged = named("damaged");
    let whole = named("whole");
    // Only a check of all data removes findings. So what was stored during an earlier damage has been read by such a check.
    let findings = since_repair().filter(|snapshot| snapshot.tag("damaged").or(snapshot.tag("whole")).is_some());
    let known_since = findings.map(|finding| finding.time).min().filter(|_| !damaged.is_empty());
    for snapshot in snapshots {
        let is_of_this_damage = known_since.is_some_and(|since| snapshot.time >= since);
        let is_unread = is_of_this_damage && snapshot.has_tag(UNREAD) && !whole.contains(&snapshot.id);
        let is_named = snapshot.original.iter().chain([&snapshot.id]).any(|id| damaged.contains(id));
        // `restic repair snapshots` cuts the lost parts out of a file, and gives the result this tag.
        snapshot.is_damaged = is_unread || is_named || snapshot.has_tag("repaired");
    }
    !damaged.is_empty()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn uncounted(findings: &[Finding<'_>]) -> String {
        let snapshot = |id: &str, tag: &str| serde_json::from_value::<Snapshot>(json!({"id": id, "tags": [tag]})).unwrap();
        let mut all = vec![snapshot("old", ""), snapshot("new", UNREAD), snapshot("cut", "repaired")];
        all.extend(findings.iter().map(|finding| snapshot("finding", &finding.tag())));
        assert_eq!(mark(&mut all), !findings.is_empty());
        Vec::from_iter(all.into_iter().filter(|one| one.is_damaged).map(|one| one.id)).join(" ")
    }

    #[test]
    fn a_second_damage_spares_what_the_check_after_the_first_one_has_read() {
        let history = [
            ("checked", UNREAD.to_owned()),
            ("lost", UNREAD.to_owned()),
            ("finding", Finding::Damaged("lost").tag()),
            ("new", UNREAD.to_owned()),
            ("finding", Finding::FailedCheck.tag()),
        ];
        let on_day = |(day, (id, tag))| json!({"id": id, "tags": [tag], "time": format!("2027-01-0{day}T03:00:00Z")});
        let mut all: Vec<Snapshot> = serde_json::from_value((1..).zip(history).map(on_day).collect()).unwrap();
        assert!(mark(&mut all));
        assert_eq!(Vec::from_iter(all.into_iter().filter(|one| one.is_damaged).map(|one| one.id)), ["lost", "new"]);
    }

    #[test]
    fn a_repair_ends_the_findings_that_its_check_has_seen_and_no_later_one() {
        let on_day = |day: u8, tag: String| json!({"id": "finding", "tags": [tag], "time": format!("2027-01-0{day}T03:00:00Z")});
        let repair = on_day(3, Finding::Repaired("2027-01-01T03:00:00Z".parse().unwrap()).tag());
        for (day, is_damaged) in [(1, false), (2, true)] {
            let mut all: Vec<Snapshot> =
                serde_json::from_value(json!([on_day(day, Finding::FailedCheck.tag()), repair])).unwrap();
            assert_eq!(mark(&mut all), is_damaged);
        }
    }

    #[test]
    fn in_a_damaged_repository_a_new_snapshot_counts_only_after_it_was_read_back() {
        assert_eq!(uncounted(&[]), "cut");
        assert_eq!(uncounted(&[Finding::FailedCheck]), "new cut");
        assert_eq!(uncounted(&[Finding::Damaged("old"), Finding::Whole("new")]), "old cut");
        assert_eq!(uncounted(&[Finding::Whole("new"), Finding::Damaged("new")]), "new cut");
    }
}
