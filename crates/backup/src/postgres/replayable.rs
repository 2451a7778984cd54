//! What the records of the log mean for a replay: where it cannot pass, and where it has to stop.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::wal::{Event, Record};

/// Why no replay can pass this record, if none can.
#[must_use]
pub const fn obstacle(record: &Record) -> Option<&'static str> {
    match record.event {
        Event::LevelMinimal => Some("the server has run with wal_level set to minimal"),
        Event::TablespaceChanged => Some("the server has had a tablespace, which base backups cannot include"),
        _ => None,
    }
}

/// Where a replay stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stop {
    /// The position of the record at which it stops.
    pub position: u64,
    /// Whether it still applies that record, which it does only at the end of a rescued log.
    pub is_inclusive: bool,
    /// The time of the first commit that it leaves out although that is not after the moment. Such a commit lies between the
    /// removal of a database's files and the commit of that `DROP DATABASE`.
    pub left_out_from: Option<Timestamp>,
}

/// Finds the place at which a replay gives the data of a moment.
///
/// That is before the first commit after the moment. But `DROP DATABASE` removes its files before it commits, so if such a
/// transaction is open there, the replay stops before that removal.
#[derive(Clone, Debug)]
pub struct Search {
    moment: Timestamp,
    /// The position from which on the base backup is consistent. No replay can stop before it.
    earliest: u64,
    /// The place before each removal whose transaction is open.
    removals: BTreeMap<u32, Stop>,
    found: Option<Stop>,
}

impl Search {
    pub(super) const fn new(moment: Timestamp, earliest: u64) -> Self {
        Self { moment, earliest, removals: BTreeMap::new(), found: None }
    }

    /// Takes the next record of the log.
    pub fn take(&mut self, record: &Record) {
        if self.found.is_some() || record.position < self.earliest {
            return;
        }
        let here = Stop { position: record.position, is_inclusive: false, left_out_from: None };
        match &record.event {
            Event::Committed(commit) if commit.time > self.moment => {
                self.found = self.removals.values().copied().chain([here]).min_by_key(|stop| stop.position);
            }
            Event::Committed(commit) => {
                self.removals.remove(&commit.id);
                self.removals.values_mut().for_each(|stop| stop.left_out_from = stop.left_out_from.or(Some(commit.time)));
            }
            // Without a transaction, it is the end of an `ALTER DATABASE ... SET TABLESPACE` that has committed.
            Event::DatabaseRemoved(_) if record.transaction != 0 => drop(self.removals.entry(record.transaction).or_insert(here)),
            Event::RolledBack(ids) => self.removals.retain(|id, _| !ids.contains(id)),
            Event::Restarted => self.removals.clear(),
            _ => {}
        }
    }

    /// The place if the log ends with the commit at this position, and that is not after the moment.
    #[must_use]
    pub fn at_end(&self, position: u64) -> Stop {
        let after_it = Stop { position, is_inclusive: true, left_out_from: None };
        self.removals.values().copied().min_by_key(|stop| stop.position).unwrap_or(after_it)
    }

    /// The place, once a commit after the moment has been read.
    #[must_use]
    pub const fn found(&self) -> Option<Stop> {
        self.found
    }
}

#[cfg(test)]
mod tests {
    use super::super::wal::Commit;
    use super::*;

    fn second(number: i64) -> Timestamp {
        Timestamp::from_second(number).unwrap()
    }

    /// The stop for the second 10. A record's position is its place, from 0. `commit 7 9` is a commit of transaction 7 in the second 9.
    fn stop(log: &str) -> Option<(u64, Option<Timestamp>)> {
        let mut search = Search::new(second(10), 1);
        for (position, record) in (0..).zip(log.split("; ")) {
            let words = Vec::from_iter(record.split(' '));
            let id = words[1].parse().unwrap();
            let event = match words[0] {
                "commit" => {
                    let time = second(words[2].parse().unwrap());
                    Event::Committed(Commit { time, id, children: Vec::new(), removed_files: Vec::new(), dropped: None })
                }
                "remove" => Event::DatabaseRemoved(16384),
                "rollback" => Event::RolledBack(vec![id]),
                _ => Event::Restarted,
            };
            search.take(&Record { position, transaction: id, event });
        }
        search.found().map(|stop| (stop.position, stop.left_out_from))
    }

    #[test]
    fn a_replay_stops_before_the_files_of_a_database_are_removed_unless_that_had_ended_by_the_moment() {
        for (log, position, left_out_from) in [
            ("commit 1 1; commit 2 10; commit 3 11; commit 4 12", 2, None),
            ("commit 1 1; remove 2; commit 2 11", 1, None),
            ("commit 1 1; remove 2; commit 3 8; commit 4 9; commit 5 11; commit 2 12", 1, Some(8)),
            ("commit 1 1; remove 2; remove 3; commit 2 9; commit 3 11", 2, Some(9)),
            ("commit 1 1; remove 2; commit 2 9; commit 3 11", 3, None),
            ("commit 1 1; remove 2; rollback 2; commit 3 11", 3, None),
            ("commit 1 1; remove 2; restart 0; commit 3 11", 3, None),
            ("commit 1 1; remove 0; commit 3 11", 2, None),
            ("remove 2; commit 2 11", 1, None),
        ] {
            assert_eq!(stop(log), Some((position, left_out_from.map(second))), "{log}");
        }
        assert_eq!(stop("commit 1 1; commit 2 10"), None);
    }
}
