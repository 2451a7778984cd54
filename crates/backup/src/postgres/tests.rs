//! A simulated primary writes, fails over and recycles its log, while runs store it. Here, each run closes a segment, as it has before
//! version 0.5.0.

mod open_segments;

use guardian_ledger::State;
use jiff::{SignedDuration, Timestamp};
use proptest::prelude::*;
use serde_json::json;

use super::*;
use crate::stored::Snapshot;

const SIZE: u64 = 16 << 20;
/// The bytes of each base backup.
const FILES: u64 = 200 * SIZE;
const WEEKLY: BaseSchedule<'_> = BaseSchedule { times: "0 3 * * * UTC", is_weekly: true };

/// A base backup during which one segment was written.
fn base(history: History, tree: String, timeline: u32, start: u64, time: Timestamp) -> Base {
    Base {
        history,
        tree,
        timeline,
        start,
        stop: start + SIZE,
        time,
        version: 17,
        folder: "/a;b,c".to_owned(),
        user: "postgres".to_owned(),
        libraries: String::new(),
        pgdata: String::new(),
        invalid: Vec::new(),
        image: String::new(),
    }
}

#[derive(Clone)]
struct World {
    now: Timestamp,
    uid: &'static str,
    lineage: Lineage,
    /// The segment that is being written, and the oldest one on the disk.
    current: u64,
    oldest: u64,
    snapshots: Vec<Snapshot>,
    stored: usize,
    /// The first segment that a volume from a snapshot has written anew.
    rewritten_from: u64,
}

impl World {
    fn new() -> Self {
        let (now, lineage) = ("2026-01-01T00:00:00Z".parse().unwrap(), Lineage { timeline: 1, forks: Vec::new() });
        Self { now, uid: "one", lineage, current: 254, oldest: 250, snapshots: Vec::new(), stored: 0, rewritten_from: u64::MAX }
    }

    fn wait(&mut self, minutes: i64) -> Timestamp {
        self.now += SignedDuration::from_mins(minutes);
        self.now
    }

    fn archive(&self) -> Archive {
        Archive::of(&self.snapshots)
    }

    fn store(&mut self, entry: &Entry) -> String {
        self.stored += 1;
        let (id, tag) = (format!("s{}.", self.stored), entry.tag());
        assert!(!tag.contains(','));
        let snapshot =
            json!({"id": id, "tree": id, "time": self.now, "tags": [tag], "summary": {"total_bytes_processed": FILES}});
        self.snapshots.push(serde_json::from_value(snapshot).unwrap());
        id
    }

    fn mark(&mut self) -> Position {
        // The disk also has files that are prepared for later, and the incomplete last file of each former timeline.
        let partial = self.lineage.forks.iter().map(|(timeline, end)| Segment { number: end / SIZE, timeline: *timeline });
        let files = (self.oldest..self.current + 3).map(|number| self.lineage.segment(number, SIZE)).chain(partial);
        let mut facts =
            format!("identity 7\nsegment-size {SIZE}\ntime {}\nbefore 1\nafter 2\n", self.now + SignedDuration::from_mins(1));
        facts += &format!("position {}\ntimeline {}\n", self.current * SIZE + 500, self.lineage.timeline);
        facts.extend(self.lineage.history_file().1.lines().map(|line| format!("history {line}\n")));
        facts.extend(files.map(|file| format!("file {}\n", file.name(SIZE))));
        for number in self.oldest..=self.current {
            facts += &format!(
                "prepared 0\ntail {}:500 {}\n",
                self.lineage.segment(number, SIZE).name(SIZE),
                number < self.rewritten_from
            );
        }
        self.wait(2);
        self.current += 1;
        Position::read(&Facts(facts), 0).unwrap()
    }

    fn log(&mut self) -> Log {
        self.log_with(|position| position, |_| ())
    }

    fn log_with(&mut self, position: impl FnOnce(Position) -> Position, edit: impl FnOnce(&mut Log)) -> Log {
        let position = position(self.mark());
        let mut log = self.archive().next_log(self.uid, position);
        log.mark.is_open = false;
        edit(&mut log);
        self.store(&Entry::Log(log.clone()));
        log
    }

    /// Makes a base backup, without the log after it.
    fn copy(&mut self) {
        let (history, start) = (self.log().history, self.current * SIZE + 40);
        let tree = self.store(&Entry::Files { installation: self.uid.to_owned() });
        let time = self.wait(1);
        self.store(&Entry::Base(base(history, tree, self.lineage.timeline, start, time)));
        self.current += 2;
    }

    fn base(&mut self) {
        self.copy();
        self.log();
    }

    /// A standby is promoted that lags by so many segments.
    fn fail_over(&mut self, lag: u64) {
        self.current = (self.current - lag).max(self.lineage.forks.last().map_or(0, |(_, end)| end / SIZE));
        self.lineage.forks.push((self.lineage.timeline, self.current * SIZE + 100 + u64::from(self.lineage.timeline)));
        self.lineage.timeline += 1;
        self.oldest = self.oldest.min(self.current);
    }

    fn outrun(&mut self) {
        self.current += 10;
        self.oldest = self.current - 2;
    }

    fn delete(&mut self, ids: &[String]) {
        self.snapshots.retain(|snapshot| !ids.contains(&snapshot.id));
    }

    fn merge(&mut self) {
        for merge in self.archive().merges(self.uid, self.now) {
            assert_eq!(merge.log.names(), Vec::from_iter(merge.pieces.iter().flat_map(|piece| piece.names.clone())));
            self.store(&Entry::Log(merge.log));
            self.delete(&merge.replaced);
        }
    }

    fn names(&self, moment: Timestamp) -> Result<Vec<String>, String> {
        Ok(self.archive().recovery(moment, "")?.log.pieces.into_iter().flat_map(|piece| piece.names).collect())
    }
}

#[test]
fn recovery_reads_the_segment_with_the_fork_from_the_new_timeline() {
    let mut world = World::new();
    world.base();
    world.current += 1;
    world.fail_over(0);
    let moment = world.wait(1);
    assert_eq!(world.log().names(), ["000000010000000100000002", "000000020000000100000003"]);
    let names = world.names(moment).unwrap();
    assert_eq!((names[0].as_str(), names.len()), ("0000000100000000000000FF", 5));
    assert_eq!(world.archive().recovery(moment, "").unwrap().base.folder, "/a;b,c");
}

#[test]
fn a_moment_before_an_asynchronous_failover_has_the_writes_that_it_lost() {
    let mut world = World::new();
    world.base();
    let moment = world.wait(1);
    world.log();
    world.fail_over(1);
    world.log();
    assert_eq!(world.archive().recovery(moment, "").unwrap().mark.lineage.timeline, 1);
    assert_eq!(world.archive().windows().len(), 1);
}

#[test]
fn a_failover_in_the_middle_of_the_segments_of_one_run_continues_the_history_unless_the_log_before_it_differs() {
    for (lag, is_rewritten) in [(1, false), (3, false), (1, true)] {
        let mut world = World::new();
        world.base();
        let first = world.log();
        world.current += 4;
        world.log();
        world.fail_over(lag);
        world.rewritten_from = if is_rewritten { first.mark.segment } else { u64::MAX };
        assert_eq!(world.log().history != first.history, is_rewritten, "{lag}");
    }
}

#[test]
fn a_gap_and_a_failover_during_a_base_backup_are_reported_until_the_next_one() {
    type Fault = fn(&mut World);
    let cases: [(Fault, &str); 4] = [
        (World::outrun, "segment 00000001000000010000000A is missing"),
        (|world| world.fail_over(2), "has abandoned"),
        (
            |world| drop(world.log_with(|position| position.after_gap("of a tablespace".to_owned()), |_| ())),
            "because of a tablespace",
        ),
        (|world| world.rewritten_from = world.log().mark.segment, "does not continue the stored one"),
    ];
    for (fault, words) in cases {
        let mut world = World::new();
        world.copy();
        fault(&mut world);
        world.log();
        assert!(world.archive().growing_window("one").unwrap_err().contains(words));
        assert!(world.archive().proof("one", None).is_err() && world.archive().is_base_due("one", WEEKLY, world.now));
        world.base();
        assert!(world.archive().proof("one", None).is_ok() && !world.archive().is_base_due("one", WEEKLY, world.now));
    }
}

#[test]
fn a_database_that_was_restored_to_just_before_a_failover_is_on_its_new_timeline_at_once() {
    let lineage = Lineage { timeline: 3, forks: vec![(1, 18 * SIZE + 9), (2, 11 * SIZE + 9)] };
    assert_eq!([10, 11, 17, 18].map(|number| lineage.segment(number, SIZE).timeline), [1, 3, 3, 3]);
    assert!(lineage.first_like(19, SIZE) == 11 && !lineage.contains(1, 12 * SIZE));
}

#[test]
fn a_failed_proof_shrinks_the_window_but_its_moments_can_be_tried_and_do_not_expire() {
    let (mut world, state) = (World::new(), State::new("one"));
    world.base();
    let moment = world.wait(600);
    world.log();
    world.store(&world.archive().proof("one", None).unwrap().failed());
    assert!(world.archive().growing_window("one").unwrap_err().contains("a proof could not replay"));
    assert!(world.archive().windows().is_empty() && world.archive().is_base_due("one", WEEKLY, world.now));
    world.base();
    assert!(world.archive().growing_window("one").unwrap().from > moment);
    world.delete(&world.archive().expired("one", 1, &state));
    assert!(world.names(moment).unwrap_err().contains("--ignore-failed-proofs"));
    assert!(world.archive().without_failed_replays().recovery(moment, "").is_ok());
}

#[test]
fn the_log_of_an_earlier_guardian_is_continued_and_stays_marked_as_unchecked_after_a_merge() {
    let mut world = World::new();
    world.base();
    let lacks = |world: &World| world.archive().growing_window("one").unwrap().lacking_checks().unwrap_or_default();
    assert_eq!(lacks(&world), "");
    world.log_with(|position| position, |log| log.mark.tail = None);
    world.log();
    world.wait(24 * 60);
    world.merge();
    assert!(lacks(&world).starts_with("These moments"), "{}", lacks(&world));
    world.base();
    assert!(lacks(&world).starts_with("The moments before 2026-01-02T00:"), "{}", lacks(&world));
}

#[test]
fn a_restore_finds_its_segments_again_after_a_merge_and_searches_only_the_end_of_its_log() {
    let mut world = World::new();
    world.base();
    for _ in 0..20 {
        world.log();
    }
    let Recovery { log, last_part, .. } = world.archive().proof("one", None).unwrap();
    assert_eq!((log.pieces.len(), last_part.pieces.len()), (21, 6));
    world.wait(24 * 60);
    world.merge();
    let [merged] = world.archive().relocate(&log.history, &log.pieces).unwrap().try_into().unwrap();
    assert_eq!(merged.names, Vec::from_iter(log.pieces.into_iter().flat_map(|piece| piece.names)));
}

#[test]
fn a_base_backup_is_due_with_the_dumps_but_at_most_daily() {
    let mut world = World::new();
    world.base();
    let is_due = |times, hours| {
        world.archive().is_base_due(
            "one",
            BaseSchedule { times, is_weekly: false },
            world.now + SignedDuration::from_hours(hours),
        )
    };
    assert_eq!([4, 26, 28].map(|hours| is_due("0 3 * * * UTC", hours)), [false, false, true]);
    assert_eq!([2, 14].map(|hours| is_due("0 * * * * UTC", hours)), [false, true]);
}

/// Runs the CronJobs for 22 days, with so many segments in each of them beside the 24 that the runs close. Returns the days and hours of the base backups.
fn weekly_base_backups(segments: u64) -> Vec<String> {
    let (mut world, mut state, mut made) = (World::new(), State::new("one"), Vec::new());
    for hour in 0..22 * 24 {
        world.now = Timestamp::from_second(1_767_225_600 + hour * 3600 + 60).unwrap();
        world.current += if hour % 24 == 12 { segments } else { 0 };
        world.log();
        if world.archive().is_base_due("one", WEEKLY, world.now) {
            made.push(world.now.strftime("%d %H").to_string());
            world.base();
        }
        if WEEKLY.is_merge_due(&state, world.now) {
            state.end_step(guardian_ledger::backup_steps::MERGE, world.now, true);
            world.merge();
            world.delete(&world.archive().expired("one", 7, &state));
        }
        let window = world.archive().growing_window("one").unwrap();
        assert!(hour < 8 * 24 || window.to.duration_since(window.from) >= SignedDuration::from_hours(7 * 24), "{window}");
        assert!(world.snapshots.len() < 80, "{hour}");
    }
    made
}

#[test]
fn base_backups_are_weekly_unless_the_log_outgrows_them_and_the_window_keeps_its_length() {
    assert_eq!(weekly_base_backups(0), ["01 00", "08 03", "15 03", "22 03"]);
    assert_eq!(weekly_base_backups(50)[..3], ["01 00", "04 03", "07 03"]);
    let busy = weekly_base_backups(201);
    assert!(busy.len() == 22 && busy[1..].iter().all(|time| time.ends_with(" 03")), "{busy:?}");
}

#[test]
fn a_proof_replays_from_the_newest_base_backup_once_the_log_before_that_is_proven() {
    let mut world = World::new();
    world.base();
    let between = world.wait(60);
    world.base();
    let (at_once, later) = (world.now, world.wait(120));
    let is_newest = |last_proof| world.archive().proof("one", last_proof).unwrap().base.time > between;
    assert_eq!([None, Some(between), Some(at_once), Some(later)].map(is_newest), [false, false, false, true]);
}

#[test]
fn a_server_that_has_gone_back_and_another_installation_never_continue_a_history() {
    let mut world = World::new();
    world.base();
    let (history, mut other) = (world.log().history, world.clone());
    world.current -= 3;
    assert_ne!(world.log().history, history);

    other.uid = "two";
    other.base();
    let moment = other.wait(1);
    other.log();
    other.uid = "one";
    other.log();
    assert!(other.names(moment).unwrap_err().contains("--of-installation"));
    assert_eq!(other.archive().recovery(moment, "tw").unwrap().base.history.installation, "two");
}

#[test]
fn a_month_leaves_few_snapshots_and_nothing_expires_while_the_data_is_in_doubt() {
    let (mut world, mut state) = (World::new(), State::new("one"));
    for _ in 0..30 {
        world.base();
        world.merge();
        world.delete(&world.archive().expired("one", 7, &state));
        for _ in 0..4 {
            world.wait(357);
            world.log();
        }
    }
    assert!(world.snapshots.len() <= 8 * 3 + 12, "{}", world.snapshots.len());
    assert!(!world.archive().expired("one", 1, &state).is_empty() && world.archive().expired("two", 1, &state).is_empty());
    state.content.suspicion = Some(guardian_ledger::Suspicion::default());
    assert!(world.archive().expired("one", 1, &state).is_empty());
}

proptest! {
    #[test]
    fn a_moment_restores_if_a_window_has_it_and_upkeep_loses_no_recent_one(steps in prop::collection::vec(0..9_u64, 1..25)) {
        let (mut world, mut moments) = (World::new(), Vec::new());
        for step in steps {
            match step {
                0 => world.base(),
                1 => world.copy(),
                2 => world.outrun(),
                3 | 4 => world.fail_over((step - 3) * 2),
                _ => drop(world.log()),
            }
            moments.extend([world.now - SignedDuration::from_secs(90), world.wait(300)]);
        }
        let (archive, oldest) = (world.archive(), world.now - SignedDuration::from_hours(24));
        world.merge();
        world.delete(&world.archive().expired("one", 1, &State::new("one")));
        for moment in moments {
            let is_inside = archive.windows().iter().any(|(_, window)| (window.from..=window.to).contains(&moment));
            prop_assert_eq!(archive.recovery(moment, "").is_ok(), is_inside);
            prop_assert!(!is_inside || moment < oldest || world.names(moment).is_ok());
        }
    }
}

#[test]
fn a_period_before_the_archive_has_no_log() {
    let mut world = World::new();
    let before = world.wait(1);
    world.base();
    let has_log = |end| !world.archive().log_of_period("", &(Timestamp::UNIX_EPOCH..=end)).is_empty();
    assert_eq!([before, world.now].map(has_log), [false, true]);
}

#[test]
fn a_moment_needs_its_zone() {
    assert_eq!(moment("2026-11-21 18:00:00+01"), moment("2026-11-21T17:00:00Z"));
    assert!(["2026-11-21T17:00:00", "2026-11-21 17:00 CET", "17:00Z"].iter().all(|text| moment(text).is_err()));
}

#[test]
fn latest_is_the_last_mark_unless_that_is_behind_a_gap_or_another_installation_runs() {
    let mut world = World::new();
    world.base();
    let time = world.log().mark.time;
    assert_eq!(world.archive().latest(""), Ok(time));
    assert_eq!(world.archive().gaps_in("", &(time - SignedDuration::from_mins(2)..=time)), [""; 0]);
    let mut other = World { uid: "two", ..world.clone() };
    other.base();
    assert!(other.archive().latest("").unwrap_err().contains("several installations"));
    assert_eq!(other.archive().latest("one"), Ok(time));
    world.outrun();
    let after_gap = world.log().mark.time;
    assert!(world.archive().latest("").unwrap_err().contains("cannot be replayed"));
    assert!(world.archive().gaps_in("", &(time..=after_gap))[0].contains("incomplete"));
}
