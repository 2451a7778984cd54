//! A simulated primary whose log has contents, so that the test sees whether a restore reads what the server has written.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use proptest::prelude::*;

use super::super::{Entry, Facts, Log, Piece, Position, Segment};
use super::{SIZE, World, base};

/// The records in one segment. All have the same length.
const RECORDS: usize = 8;
const LENGTH: u64 = SIZE / RECORDS as u64;
const HEADER: u64 = 40;

/// The records of some segments, by their names.
type Files = BTreeMap<String, Vec<u32>>;

#[derive(Clone, Copy, Debug)]
enum Step {
    Write(usize),
    Log,
    /// A run of a version that has closed the segment.
    ClosingLog,
    Base,
    Merge,
    /// A standby is promoted that lacks so many records.
    Failover(usize),
    /// The volume goes back by so many records.
    PutBack(usize),
    Recycle,
    /// The snapshot with so many later ones is lost.
    Lose(usize),
}

struct Primary {
    world: World,
    /// Each record has a number of its own, also after the server has gone back.
    log: Vec<u32>,
    written: u32,
    /// The files of each snapshot.
    stored: BTreeMap<String, Files>,
    /// The log at the time of each mark, and at the end of each base backup.
    truth: BTreeMap<Timestamp, Vec<u32>>,
}

impl Primary {
    fn new() -> Self {
        let world = World { oldest: 0, ..World::new() };
        let mut primary = Self { world, log: Vec::new(), written: 0, stored: BTreeMap::new(), truth: BTreeMap::new() };
        primary.act(Step::Base);
        primary
    }

    fn position(&self) -> u64 {
        self.log.len() as u64 * LENGTH + HEADER
    }

    fn write(&mut self, count: usize) {
        self.log.extend((self.written..).take(count));
        self.written += count as u32;
    }

    fn switch(&mut self) {
        self.write(RECORDS - self.log.len() % RECORDS);
    }

    fn go_back(&mut self, count: usize) {
        let fork = self.world.lineage.forks.last().map_or(0, |(_, position)| position / LENGTH);
        self.log.truncate(self.log.len().saturating_sub(count).max(fork as usize).max(1));
        self.world.oldest = self.world.oldest.min(self.position() / SIZE);
    }

    fn mark(&mut self) -> Position {
        self.write(1);
        let time = self.world.wait(1);
        let lineage = &self.world.lineage;
        let name = |number| lineage.segment(number, SIZE).name(SIZE);
        let on_disk = self.world.oldest..=self.position() / SIZE;
        let mut facts = format!("identity 7\nsegment-size {SIZE}\ntime {time}\nbefore 1\nafter 2\nprepared 0\n");
        facts += &format!("position {}\ntimeline {}\n", self.position(), lineage.timeline);
        facts.extend(lineage.history_file().1.lines().map(|line| format!("history {line}\n")));
        facts.extend(on_disk.clone().map(|number| format!("file {}\n", name(number))));
        for (count, record) in (1..).zip(&self.log) {
            let end = count * LENGTH + HEADER;
            facts.extend(on_disk.contains(&(end / SIZE)).then(|| format!("tail {}:{} {record}\n", name(end / SIZE), end % SIZE)));
        }
        self.truth.insert(time, self.log.clone());
        Position::read(&Facts(facts), 0).unwrap()
    }

    fn store_log(&mut self, closes: bool) {
        let position = self.mark();
        let mut log = self.world.archive().next_log(self.world.uid, position);
        if closes {
            log.mark.is_open = false;
            self.switch();
        }
        let records =
            |segment: Segment| Vec::from_iter(self.log.iter().copied().skip(segment.number as usize * RECORDS).take(RECORDS));
        let files = log.segments().map(|segment| (segment.name(SIZE), records(segment))).collect();
        self.store(log, files);
    }

    fn store(&mut self, log: Log, files: Files) {
        let id = self.world.store(&Entry::Log(log));
        self.stored.insert(id, files);
    }

    fn read(&self, pieces: &[Piece]) -> Vec<(String, Vec<u32>)> {
        let of_piece =
            |piece: &Piece| Vec::from_iter(piece.names.iter().map(|name| (name.clone(), self.stored[&piece.id][name].clone())));
        pieces.iter().flat_map(of_piece).collect()
    }

    fn base(&mut self) {
        self.store_log(false);
        let history = self.world.archive().present(self.world.uid).unwrap().1.history.clone();
        self.switch();
        let start = self.position();
        self.switch();
        let tree = self.world.store(&Entry::Files { installation: self.world.uid.to_owned() });
        let time = self.world.wait(1);
        self.world.store(&Entry::Base(base(history, tree, self.world.lineage.timeline, start, time)));
        self.truth.insert(time, self.log.clone());
        self.store_log(false);
    }

    fn act(&mut self, step: Step) {
        match step {
            Step::Write(count) => self.write(count),
            Step::Log => self.store_log(false),
            Step::ClosingLog => self.store_log(true),
            Step::Base => self.base(),
            Step::Merge => {
                let tomorrow = self.world.wait(24 * 60);
                self.store_log(false);
                for merge in self.world.archive().merges(self.world.uid, tomorrow) {
                    let files = self.read(&merge.pieces).into_iter().collect();
                    self.store(merge.log, files);
                    self.world.delete(&merge.replaced);
                }
            }
            Step::Failover(lag) => {
                self.go_back(lag);
                let fork = (self.world.lineage.timeline, self.position());
                self.world.lineage.forks.push(fork);
                self.world.lineage.timeline += 1;
            }
            Step::PutBack(count) => self.go_back(count),
            Step::Recycle => self.world.oldest = self.position() / SIZE,
            Step::Lose(later) => {
                let lost = self.world.snapshots.iter_mut().nth_back(later);
                lost.into_iter().for_each(|snapshot| snapshot.is_damaged = true);
            }
        }
    }

    /// Checks each moment that a window has. Returns the number of the others.
    fn check(&self) -> usize {
        let archive = self.world.archive();
        let is_inside = |moment| archive.windows().iter().any(|(_, window)| (window.from..=window.to).contains(moment));
        let (inside, outside): (Vec<&Timestamp>, Vec<_>) = self.truth.keys().partition(|moment| is_inside(*moment));
        for moment in inside {
            let recovery = archive.recovery(*moment, "").unwrap();
            let of_base = &self.truth[&recovery.base.time];
            let of_mark = &self.truth[&recovery.mark.time];
            let mut replayed = of_base[..(recovery.base.start / LENGTH) as usize].to_vec();
            replayed.extend(self.read(&recovery.log.pieces).into_iter().flat_map(|(_, records)| records));
            assert!(replayed.starts_with(of_mark) && replayed.starts_with(of_base), "{moment}: {replayed:?} lacks {of_mark:?}");
        }
        outside.len()
    }
}

fn harmless_step() -> impl Strategy<Value = Step> {
    prop_oneof![
        3 => (1..12_usize).prop_map(Step::Write),
        5 => Just(Step::Log),
        1 => prop::sample::select(vec![Step::ClosingLog, Step::Base, Step::Merge, Step::Failover(0)]),
    ]
}

fn fault() -> impl Strategy<Value = Step> {
    prop_oneof![
        (0..12_usize).prop_map(Step::Failover),
        (1..12_usize).prop_map(Step::PutBack),
        (0..4_usize).prop_map(Step::Lose),
        Just(Step::Recycle),
        Just(Step::Base),
    ]
}

fn after(steps: Vec<Step>) -> Primary {
    let mut primary = Primary::new();
    steps.into_iter().chain([Step::Log]).for_each(|step| primary.act(step));
    primary
}

proptest! {
    #[test]
    fn without_a_fault_the_window_has_all_moments_and_a_search_reads_each_segment_once(steps in prop::collection::vec(harmless_step(), 0..30)) {
        let primary = after(steps);
        prop_assert_eq!(primary.check(), 1, "only the mark before the first base backup is outside");
        let archive = primary.world.archive();
        let window = archive.growing_window("one").unwrap();
        let stretches = archive.log_of_period("", &(Timestamp::UNIX_EPOCH..=window.to));
        let searched = Vec::from_iter(stretches.iter().flat_map(|stretch| primary.read(&stretch.pieces)).flat_map(|(_, records)| records));
        prop_assert_eq!((stretches.len(), searched), (1, primary.log));
        let first = archive.chains.values().next().unwrap().logs[0].1.mark.time;
        prop_assert_eq!(archive.gaps_in("", &(first + SignedDuration::from_secs(1)..=window.to)), [""; 0]);
    }

    #[test]
    fn whatever_happens_a_moment_in_a_window_gets_the_log_that_the_server_had(
        steps in prop::collection::vec(prop_oneof![4 => harmless_step(), 1 => fault()], 0..40),
    ) {
        after(steps).check();
    }
}

#[test]
fn a_guardian_that_knows_only_closed_segments_sees_no_open_one() {
    let primary = after(vec![Step::ClosingLog]);
    let keys = primary.world.snapshots.iter().map(|snapshot| snapshot.tag("archive1").is_some());
    assert_eq!(Vec::from_iter(keys), [false, true, true, false, true, false]);
}
